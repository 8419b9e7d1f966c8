//! Storage of compose texts as secrets.
//!
//! A stack's *text* is its compose files together with their variables. It contains the stack's
//! passwords, so only members that may read all of those may read the text. A secret is limited in
//! size, so the text is split into *parts*, one secret each. The parts are written first, and then
//! the version of the specification that lists them.

use std::sync::Arc;

use covey_import::{ImportedSecret, StackSources};
use covey_node_logic::{Command, Node};
use covey_os::entropy;
use covey_types::{
    agent::{AgentSpec, ProjectDocument},
    audience::Audience,
    certificate::Role,
    ids::hex,
    secret::{SecretError, SecretName, SecretValue},
};

use crate::{NodeHandle, base::requests::AskError};

/// Reason why a text was not stored. The parts that were written are removed later.
#[derive(Debug, thiserror::Error)]
pub enum WriteTextError {
    #[error(transparent)]
    Secret(#[from] SecretError),
    #[error(transparent)]
    Entropy(#[from] entropy::EntropyError),
    #[error(transparent)]
    Ask(#[from] AskError),
}

/// Returns the text of a stack; `None` if it has none, or if this node cannot read it.
///
/// # Errors
///
/// If the node has stopped.
pub async fn load(node: &NodeHandle, spec: &AgentSpec) -> Result<Option<StackSources>, AskError> {
    let Some(document) = spec.document().cloned() else {
        return Ok(None);
    };
    let Ok(parts) = node.read(move |node| node.open_secrets(&document.parts)).await? else {
        return Ok(None);
    };

    let text: String = parts.iter().map(|(_, part)| part.reveal()).collect();
    Ok(serde_json::from_str(&text).ok())
}

/// Stores `text` as secrets under a new random revision, and returns their names in order.
///
/// # Errors
///
/// If a secret cannot be stored.
pub async fn write_parts(
    node: &NodeHandle,
    spec: &AgentSpec,
    mut text: &str,
) -> Result<Vec<SecretName>, WriteTextError> {
    let audience = audience_of(node, spec).await?;
    let revision = hex(&entropy::bytes::<6>()?);

    let mut parts = Vec::new();
    while !text.is_empty() {
        let (part, rest) = text.split_at(text.floor_char_boundary(SecretValue::MAX_LEN));
        let variable = format!("{}{revision}_{}", ProjectDocument::PART_PREFIX, parts.len());
        let name = SecretName::new(&format!("{}/{variable}", spec.name))?;
        let value = SecretValue::new(part.to_owned())?;

        parts.push(name.clone());
        node.execute(Command::SetSecret { name, value, audience: Some(audience.clone()) })
            .await?;
        text = rest;
    }

    Ok(parts)
}

/// Returns the members that may read a stack's text. The text contains the values of the stack's
/// secrets, so these are the admins that may read every one of those secrets.
async fn audience_of(node: &NodeHandle, spec: &AgentSpec) -> Result<Audience, AskError> {
    let mut restricted = node.read(Node::secrets).await?;
    restricted.retain(|secret| {
        spec.secrets.contains(&secret.name) && secret.audience != Audience::Admins
    });
    if restricted.is_empty() {
        return Ok(Audience::Admins);
    }

    let views = node.view_now().await?;
    let readers = views
        .nodes
        .iter()
        .filter(|member| member.role == Role::Admin)
        .filter(|member| {
            restricted
                .iter()
                .all(|secret| secret.audience.includes(secret.owner, member.id, Some(member.role)))
        })
        .map(|member| member.id)
        .collect();
    Ok(Audience::Only(readers))
}

/// Updates the readers of every text that contains the value of `secret`. Called after the
/// secret's own readers have changed.
pub(crate) async fn update_readers(node: &NodeHandle, secret: &SecretName) -> Result<(), AskError> {
    let mut specs = node.read(kept_specs).await?;
    specs.retain(|spec| spec.secrets.contains(secret));

    for spec in specs {
        let Some(document) = spec.document() else { continue };

        let audience = audience_of(node, &spec).await?;
        for part in node.read(Node::text_parts).await? {
            if document.parts.contains(&part.name) && part.audience != audience {
                let audience = audience.clone();
                node.execute(Command::ShareSecret { name: part.name, audience })
                    .await?;
            }
        }
    }

    Ok(())
}

/// Returns every version in the history of every agent.
fn kept_specs(node: &Node) -> Vec<Arc<AgentSpec>> {
    node.specs().flat_map(|spec| node.kept_specs(&spec.name)).collect()
}

/// Returns the secrets that a rollback to `target` has to set, with their values from its text.
///
/// A secret that no longer has the value from the current text was set by hand, and is left alone.
pub(crate) async fn secrets_for_rollback(
    node: &NodeHandle,
    target: &AgentSpec,
) -> Result<Vec<(SecretName, SecretValue)>, AskError> {
    let name = target.name.clone();
    let Some(current) = node.read(move |node| node.spec(&name).cloned()).await? else {
        return Ok(Vec::new());
    };
    let current_text = load(node, &current).await?;
    let target_text = load(node, target).await?;

    let current_secrets = current_text.and_then(|text| secrets_in_text(&text, &current));
    let target_secrets = target_text.and_then(|text| secrets_in_text(&text, target));
    let (Some(current_secrets), Some(target_secrets)) = (current_secrets, target_secrets) else {
        return Ok(Vec::new());
    };

    let mut secrets = Vec::new();
    for secret in target_secrets {
        let name = secret.name.clone();
        let actual_value = node
            .read(move |node| Some(node.secret_values(&name)?.present))
            .await?;

        let in_current_text = current_secrets.iter().find(|current| current.name == secret.name);
        let matches_current_text =
            in_current_text.is_none_or(|current| actual_value.as_ref() == Some(&current.value));
        if matches_current_text && actual_value.as_ref() != Some(&secret.value) {
            secrets.push((secret.name, secret.value));
        }
    }

    Ok(secrets)
}

/// Returns the secrets to which the text of `spec` gives values; `None` if it describes no stack.
fn secrets_in_text(text: &StackSources, spec: &AgentSpec) -> Option<Vec<ImportedSecret>> {
    let mut stack = text.stack()?;
    stack.keep_secrets(spec);
    Some(stack.secrets)
}
