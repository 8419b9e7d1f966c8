//! Commands about secrets, the values that only the programs of agents may see.
//!
//! No command returns the value of a secret. The *audience* of a secret is the set of members that
//! can read it. This module also turns passwords in settings into secrets, because every member
//! stores the settings.

use std::time::Duration;

use covey_cluster_logic::settings::{conceal_credentials, credential_secrets};
use covey_node_logic::{
    Command, Node,
    secrets::{SecretView, is_credential},
};
use covey_os::entropy;
use covey_types::{
    Name,
    audience::Audience,
    ids::hex,
    secret::{SecretName, SecretValue},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiError, ApiResult, Control, ErrorCode, ListSecrets};
use crate::{operations::stack_text, unused_secrets::used_by_settings};

/// Sets or changes a secret; agents get the new value at their next start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetSecret {
    /// Name of the environment variable, of letters, digits and `_`; a scope such as `db/` may
    /// precede it.
    pub name: SecretName,
    /// Value of at most [`SecretValue::MAX_LEN`] bytes.
    pub value: SecretValue,
    /// Members that may read the secret; default: unchanged, or all admins if it is
    /// new.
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

/// Gives a secret the value that it had before its last change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RevertSecret {
    pub name: SecretName,
}

pub(super) async fn set(control: &Control, request: SetSecret) -> ApiResult<()> {
    let SetSecret { name, value, audience } = request;
    let sets_readers = audience.is_some();

    control
        .execute(Command::SetSecret { name: name.clone(), value, audience })
        .await?;
    if sets_readers {
        // A stack's stored compose text can contain the secret's value, so its readers must follow.
        stack_text::update_readers(&control.node, &name).await?;
    }

    Ok(())
}

pub(super) async fn revert(control: &Control, request: RevertSecret) -> ApiResult<()> {
    let name = request.name.clone();
    let previous = control
        .node
        .read(move |node| node.secret_values(&request.name)?.previous)
        .await?;

    let Some(value) = previous else {
        let reason = format!("{name} has no previous value that this computer can read");
        return Err(ApiError {
            why: format!("{reason}.").into(),
            next: "Set the value that you want instead.".into(),
            ..ErrorCode::BadArguments { reason }.into()
        });
    };

    control
        .execute(Command::SetSecret { name, value, audience: None })
        .await
}

pub(super) async fn share(control: &Control, request: ShareSecret) -> ApiResult<()> {
    let ShareSecret { name, audience } = request;
    control
        .execute(Command::ShareSecret { name: name.clone(), audience })
        .await?;

    // A stack's stored compose text can contain the secret's value, so its readers must follow.
    Ok(stack_text::update_readers(&control.node, &name).await?)
}

pub(super) async fn list(control: &Control, _: ListSecrets) -> ApiResult<Vec<SecretView>> {
    let mut secrets = control.node.read(Node::secrets).await?;

    // The credential of a removed address only waits for a rollback, and then goes by itself.
    let in_effect = used_by_settings(control.node.settings(), Duration::ZERO);
    secrets.retain(|secret| !is_credential(&secret.name) || in_effect.contains(&secret.name));
    Ok(secrets)
}

pub(super) async fn remove(control: &Control, request: RemoveSecret) -> ApiResult<()> {
    control.execute(Command::RemoveSecret { name: request.name }).await
}

/// Moves any credentials in `value`, the new value of the setting `key`, into secrets. Returns the
/// value with references to these secrets in place of the credentials, and adds the secrets that
/// have yet to be stored to `new_secrets`.
///
/// A changed credential gets a new secret instead of overwriting the old one. That way the current
/// setting keeps working if the change fails, and earlier versions can still be restored.
pub(super) async fn conceal(
    control: &Control,
    key: &Name,
    value: &str,
    new_secrets: &mut Vec<(SecretName, SecretValue)>,
) -> ApiResult<String> {
    check_references(control, key, value).await?;

    // First check whether there is any credential at all. This callback fails as soon as it is
    // called for one, so a success means that there is none.
    if let Ok(plain_value) = conceal_credentials(key, value, |_| Err(())) {
        return Ok(plain_value);
    }

    let scope = format!("{key}/");
    let mut known = control.node.read(move |node| readable_secrets(node, &scope)).await?;
    let stored_count = known.len();

    let concealed = conceal_credentials(key, value, |credential| {
        find_or_add_secret(&mut known, key, credential)
    })
    .map_err(|reason| ErrorCode::BadArguments { reason })?;

    // `find_or_add_secret` has appended the secrets that don't exist yet.
    new_secrets.extend(known.split_off(stored_count));
    Ok(concealed)
}

/// Fails if a value of the setting `key` would bring back a credential that no longer exists.
pub(super) async fn check_references(control: &Control, key: &Name, value: &str) -> ApiResult<()> {
    let in_effect = used_by_settings(control.node.settings(), Duration::ZERO);
    let mut returning = credential_secrets(key.as_str(), value);
    returning.retain(|name| !in_effect.contains(name));
    if returning.is_empty() {
        return Ok(());
    }

    let existing = control.node.read(Node::secrets).await?;
    if returning
        .iter()
        .all(|name| existing.iter().any(|secret| secret.name == *name))
    {
        return Ok(());
    }

    let reason =
        format!("that value of {key} needs an address or a password that Covey has deleted");
    Err(ApiError {
        why: format!("{reason}.").into(),
        next: "Set the values that you want one by one, and enter that address again.".into(),
        ..ErrorCode::BadArguments { reason }.into()
    })
}

/// Returns the secrets whose names start with `scope`, as far as this node can read them.
fn readable_secrets(node: &Node, scope: &str) -> Vec<(SecretName, SecretValue)> {
    let mut readable = Vec::new();
    for secret in node.secrets() {
        if secret.name.as_str().starts_with(scope)
            && let Ok(opened) = node.open_secrets(&[secret.name])
        {
            readable.extend(opened);
        }
    }
    readable
}

/// Returns the name of the secret in `known` that holds `credential`. If there is none, appends a
/// secret with a random name in the scope of the setting `key`.
fn find_or_add_secret(
    known: &mut Vec<(SecretName, SecretValue)>,
    key: &Name,
    credential: &str,
) -> Result<SecretName, String> {
    if let Some((name, _)) = known.iter().find(|(_, secret)| secret.reveal() == credential) {
        return Ok(name.clone());
    }

    let id = entropy::bytes::<4>().map_err(|error| error.to_string())?;
    let name = SecretName::new(&format!("{key}/CREDENTIAL_{}", hex(&id)))
        .map_err(|error| error.to_string())?;
    let secret = SecretValue::new(credential.to_owned()).map_err(|error| error.to_string())?;

    known.push((name.clone(), secret));
    Ok(name)
}
