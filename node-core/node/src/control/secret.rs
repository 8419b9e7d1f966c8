//! Commands about secrets. No command returns a value.

use covey_core::{Command, Node, secrets::SecretView};
use covey_types::{
    audience::Audience,
    secret::{SecretName, SecretValue},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ListSecrets};

/// Sets or changes a secret; agents get the new value at their next start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetSecret {
    /// Name of the environment variable, of letters, digits and `_`; a scope such as `db/` may
    /// precede it.
    pub name: SecretName,
    /// Value of at most [`SecretValue::MAX_LEN`] bytes.
    pub value: SecretValue,
    /// Readers; default: the present ones, or all operators and admins for a new secret.
    #[ts(optional)]
    pub audience: Option<Audience>,
}

/// Chooses the readers of a secret. Only its owner and admins may.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ShareSecret {
    pub name: SecretName,
    pub audience: Audience,
}

/// Removes a secret; running agents keep their variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RemoveSecret {
    pub name: SecretName,
}

pub(super) async fn set(control: &Control, request: SetSecret) -> ApiResult<()> {
    let SetSecret { name, value, audience } = request;
    control.execute(Command::SetSecret { name, value, audience }).await
}

pub(super) async fn share(control: &Control, request: ShareSecret) -> ApiResult<()> {
    let ShareSecret { name, audience } = request;
    control.execute(Command::ShareSecret { name, audience }).await
}

pub(super) async fn list(control: &Control, _: ListSecrets) -> ApiResult<Vec<SecretView>> {
    Ok(control.node.read(Node::secrets).await?)
}

pub(super) async fn remove(control: &Control, request: RemoveSecret) -> ApiResult<()> {
    control.execute(Command::RemoveSecret { name: request.name }).await
}
