//! Commands about secrets. No command returns a value.

use covey_core::{Command, Node, secrets::SecretView};
use covey_types::secret::{SecretName, SecretValue};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ListSecrets};

/// Sets or changes a secret; agents get the new value at their next start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetSecret {
    /// Name of the secret and of the environment variable: letters, digits and `_`.
    pub name: SecretName,
    /// Value of at most [`SecretValue::MAX_LEN`] bytes.
    pub value: SecretValue,
}

/// Removes a secret; running agents keep their variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RemoveSecret {
    pub name: SecretName,
}

pub(super) async fn set(control: &Control, request: SetSecret) -> ApiResult<()> {
    let SetSecret { name, value } = request;
    control.execute(Command::SetSecret { name, value }).await
}

pub(super) async fn list(control: &Control, _: ListSecrets) -> ApiResult<Vec<SecretView>> {
    Ok(control.node.read(Node::secrets).await?)
}

pub(super) async fn remove(control: &Control, request: RemoveSecret) -> ApiResult<()> {
    control.execute(Command::RemoveSecret { name: request.name }).await
}
