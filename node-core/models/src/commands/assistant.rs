//! Commands about the keys of assistants that connect by HTTP.
//!
//! An assistant is an AI client that uses the cluster's tools through the Model Context Protocol at
//! `/mcp`. Its key is stored in a file of the node, and is valid only on that node.

use covey_node::{
    client_keys::KeyFileError,
    control::{ApiResult, Control, ErrorCode},
};
use covey_os::task::spawn_blocking;
use covey_types::{Name, Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    mcp::{McpKey, McpKeys, McpScope},
    state::ModelsState,
};

/// Lists the keys of the assistants of this node, without their secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ListAssistantKeys {}

/// Creates a key for `/mcp`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct AddAssistantKey {
    /// Name of the assistant, unique on this node.
    pub name: Name,
    /// Servers and tools that the key gives access to.
    pub scope: McpScope,
}

/// Replaces a key with a new one of the same scope, and ends calls that use the old key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReplaceAssistantKey {
    pub name: Name,
}

/// Revokes a key, and ends the calls that use it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RevokeAssistantKey {
    pub name: Name,
}

/// A new key. It is shown only this once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NewAssistantKey {
    /// Bearer token of 64 hexadecimal digits.
    pub key: String,
}

/// Key of an assistant, without its secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AssistantKeyView {
    pub name: Name,
    pub scope: McpScope,
    /// Time of the creation or the latest replacement, in milliseconds since the Unix epoch.
    pub created: Wall,
}

pub(super) async fn keys(
    control: &Control,
    _: ListAssistantKeys,
) -> ApiResult<Vec<AssistantKeyView>> {
    let keys = with_keys(control, McpKeys::list).await?;

    let mut views = Vec::new();
    for McpKey { name, scope, created, .. } in keys {
        views.push(AssistantKeyView { name, scope, created });
    }
    Ok(views)
}

pub(super) async fn add_key(
    control: &Control,
    request: AddAssistantKey,
) -> ApiResult<NewAssistantKey> {
    let AddAssistantKey { name, scope } = request;
    scope
        .check()
        .map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;

    let key = with_keys(control, move |keys| keys.add(name, scope)).await?;
    Ok(NewAssistantKey { key })
}

pub(super) async fn replace_key(
    control: &Control,
    request: ReplaceAssistantKey,
) -> ApiResult<NewAssistantKey> {
    let key = with_keys(control, move |keys| keys.replace(&request.name)).await?;
    Ok(NewAssistantKey { key })
}

pub(super) async fn revoke_key(control: &Control, request: RevokeAssistantKey) -> ApiResult<()> {
    with_keys(control, move |keys| keys.revoke(&request.name)).await
}

/// Runs an operation on the keys, on a thread that may block.
async fn with_keys<T: Send + 'static>(
    control: &Control,
    operation: impl FnOnce(&McpKeys) -> Result<T, KeyFileError> + Send + 'static,
) -> ApiResult<T> {
    let keys = control.state::<ModelsState>()?.mcp_keys.clone();
    let result = spawn_blocking(move || operation(&keys))
        .await
        .map_err(|_| ErrorCode::Stopping)?;
    Ok(result?)
}
