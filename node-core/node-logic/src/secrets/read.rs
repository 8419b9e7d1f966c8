//! Reads of secrets and of their keys.
//!
//! Every member stores all secrets in encrypted form, so any member can list them. Opening a secret
//! takes two steps. Each reader has a *wrapped key*: the secret's key, encrypted for that reader.
//! The node decrypts it with its own private key (`identity`), and then uses it to decrypt the
//! value.

use std::sync::Arc;

use covey_types::{
    Name,
    agent::AgentSpec,
    audience::Audience,
    ids::NodeId,
    secret::{SecretName, SecretValue},
    time::Wall,
};
use ed25519_dalek::SigningKey;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{SecretValues, cipher};
use crate::{
    gossip::GossipState,
    records::{SealedSecret, SharedKey, SharedValue, WrappedKey},
    supervision::{LocalView, specs},
};

/// Secret without its value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SecretView {
    pub name: SecretName,
    /// Node whose user may change the secret and its audience, besides the admins.
    pub owner: NodeId,
    /// Time of the last change.
    pub at: Wall,
    /// Members that may read the value.
    pub audience: Audience,
    /// Members of the audience that have the key.
    pub readers: Vec<NodeId>,
    /// Names of former readers that may know the value. If there are any, it should be changed.
    pub exposed_to: Vec<String>,
    /// Agents whose specifications use the secret.
    pub agents: Vec<Name>,
    /// `true` if the secret has a previous value that this computer can read.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub can_revert: bool,
}

/// Secret that this node cannot read: no user set it, or its key has not arrived.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the secret {0} is not set, or has not reached this computer")]
pub struct MissingSecret(pub SecretName);

/// Returns all secrets, ordered by name.
#[must_use]
pub fn views(local: LocalView<'_>) -> Vec<SecretView> {
    let specs_with_secrets: Vec<_> =
        specs(local.gossip).filter(|spec| !spec.secrets.is_empty()).collect();
    secrets(local.gossip)
        .map(|(name, secret)| secret_view(name, secret, &specs_with_secrets, local))
        .collect()
}

/// Describes one secret. `specs` are searched for the agents that use it.
fn secret_view(
    name: &SecretName,
    secret: &SealedSecret,
    specs: &[&Arc<AgentSpec>],
    local: LocalView<'_>,
) -> SecretView {
    let rights = local.secret_rights();

    let mut readers = Vec::new();
    let mut exposed_to = Vec::new();
    for (node, key) in wrapped_keys(name, local.gossip) {
        if key.version != secret.version {
            continue;
        }

        // Even a withdrawn key shows that the node was once able to read this value.
        if rights.denies_reading(name, node) {
            exposed_to.push(node_name(node, local.gossip));
        } else if key.sealed.is_some() {
            readers.push(node);
        }
    }

    let audience = match rights.audience(name) {
        Some((_, audience)) => audience.clone(),
        // The list of readers has not reached this node yet, so only the owner is certain.
        None => Audience::Only([secret.owner].into()),
    };
    let agents = specs
        .iter()
        .filter(|spec| spec.secrets.contains(name))
        .map(|spec| spec.name.clone())
        .collect();

    SecretView {
        name: name.clone(),
        owner: secret.owner,
        at: secret.at,
        audience,
        readers,
        exposed_to,
        agents,
        // Finding out takes the node's private key, so `Node::secrets` fills this in.
        can_revert: false,
    }
}

/// Returns the secrets that have not been changed since one of their readers lost access.
#[must_use]
pub fn exposed(view: LocalView<'_>) -> Vec<SecretName> {
    let rights = view.secret_rights();

    let mut names = Vec::new();
    for (name, secret) in secrets(view.gossip) {
        let is_exposed = wrapped_keys(name, view.gossip)
            .any(|(node, key)| key.version == secret.version && rights.denies_reading(name, node));
        if is_exposed {
            names.push(name.clone());
        }
    }

    names
}

/// Returns the value of a secret; `None` if the owner of `identity` cannot read it.
#[must_use]
pub fn open(name: &SecretName, identity: &SigningKey, gossip: &GossipState) -> Option<SecretValue> {
    open_values(name, identity, gossip).map(|values| values.present)
}

/// Returns the current and the previous value of a secret; `None` if `identity` cannot read them.
#[must_use]
pub fn open_values(
    name: &SecretName,
    identity: &SigningKey,
    gossip: &GossipState,
) -> Option<SecretValues> {
    let secret = find(name, gossip)?;
    let key = content_key(name, secret, identity, gossip)?;
    let label = cipher::label(name, secret.owner, secret.version);
    SecretValues::decode(cipher::decrypt(key, &label, &secret.sealed)?)
}

/// Returns the key of a secret's value; `None` if the owner of `identity` has no copy.
pub(super) fn content_key(
    name: &SecretName,
    secret: &SealedSecret,
    identity: &SigningKey,
    gossip: &GossipState,
) -> Option<[u8; 32]> {
    let reader = NodeId(identity.verifying_key().to_bytes());
    let value = gossip.shared().get(&SharedKey::WrappedKey(name.clone(), reader))?;
    let SharedValue::WrappedKey(wrapped) = value else {
        return None;
    };

    let label = cipher::label(name, secret.owner, secret.version);
    cipher::unwrap(identity, &label, wrapped.sealed.as_ref()?)
}

pub(super) fn secrets(gossip: &GossipState) -> impl Iterator<Item = (&SecretName, &SealedSecret)> {
    gossip
        .shared()
        .without_crdts()
        .filter_map(|(key, value)| match (key, value) {
            (SharedKey::Secret(name), SharedValue::Secret(secret)) => Some((name, &**secret)),
            _ => None,
        })
}

fn find<'a>(name: &SecretName, gossip: &'a GossipState) -> Option<&'a SealedSecret> {
    match gossip.shared().get(&SharedKey::Secret(name.clone()))? {
        SharedValue::Secret(secret) => Some(secret),
        _ => None,
    }
}

/// Returns the wrapped keys of a secret, including the keys of earlier values.
pub(super) fn wrapped_keys<'a>(
    name: &SecretName,
    gossip: &'a GossipState,
) -> impl Iterator<Item = (NodeId, &'a WrappedKey)> + use<'a> {
    let first = SharedKey::WrappedKey(name.clone(), NodeId([0; 32]));
    let last = SharedKey::WrappedKey(name.clone(), NodeId([u8::MAX; 32]));

    gossip
        .shared()
        .range(first..=last)
        .filter_map(|(key, value)| match (key, value) {
            (SharedKey::WrappedKey(_, node), SharedValue::WrappedKey(wrapped)) => {
                Some((*node, &**wrapped))
            }
            _ => None,
        })
}

/// Returns every list of readers for the secret `name`, each with its current or former owner.
pub(super) fn reader_lists<'a>(
    name: &SecretName,
    gossip: &'a GossipState,
) -> impl Iterator<Item = (NodeId, &'a Audience)> + use<'a> {
    let first = SharedKey::SecretReaders(name.clone(), NodeId([0; 32]));
    let last = SharedKey::SecretReaders(name.clone(), NodeId([u8::MAX; 32]));

    gossip
        .shared()
        .range(first..=last)
        .filter_map(|(key, value)| match (key, value) {
            (SharedKey::SecretReaders(_, owner), SharedValue::SecretReaders(audience)) => {
                Some((*owner, &**audience))
            }
            _ => None,
        })
}

fn node_name(node: NodeId, gossip: &GossipState) -> String {
    match gossip.shared().get(&SharedKey::NodeName(node)) {
        Some(SharedValue::NodeName(name)) => name.clone(),
        _ => node.short(),
    }
}
