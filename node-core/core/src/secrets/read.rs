//! Reads of secrets and of their keys.

use covey_types::{
    Name,
    ids::NodeId,
    secret::{SecretName, SecretValue},
    time::Wall,
};
use ed25519_dalek::SigningKey;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::cipher;
use crate::{
    gossip::GossipState,
    records::{SealedSecret, SharedKey, SharedValue, WrappedKey},
};

/// Secret without its value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SecretView {
    pub name: SecretName,
    /// Node whose user set the value.
    pub owner: NodeId,
    /// Time of the last change.
    pub at: Wall,
    /// Members that can read the value.
    pub readers: Vec<NodeId>,
    /// Names of former members that could read the value, which should be changed therefore.
    pub exposed_to: Vec<String>,
    /// Agents whose specifications use the secret.
    pub agents: Vec<Name>,
}

/// Secret that this node cannot read: no user set it, or its key has not arrived.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the secret {0} is not set, or has not reached this computer")]
pub struct MissingSecret(pub SecretName);

/// Returns all secrets, ordered by name.
#[must_use]
pub fn views(gossip: &GossipState) -> Vec<SecretView> {
    let specs = gossip.shared().iter().filter_map(|(_, value)| {
        if let SharedValue::Spec(spec) = value { Some(spec) } else { None }
    });
    let specs: Vec<_> = specs.filter(|spec| !spec.secrets.is_empty()).collect();
    let view = |(name, secret): (&SecretName, &SealedSecret)| {
        let keys = wrapped_keys(name, gossip).filter(|(_, key)| key.version == secret.version);
        let (removed_members, members): (Vec<_>, Vec<_>) =
            keys.partition(|(node, _)| was_removed(*node, gossip));
        let readers = members.into_iter().filter(|(_, key)| key.sealed.is_some());
        SecretView {
            name: name.clone(),
            owner: secret.owner,
            at: secret.at,
            readers: readers.map(|(node, _)| node).collect(),
            exposed_to: removed_members
                .into_iter()
                .map(|(node, _)| node_name(node, gossip))
                .collect(),
            agents: specs
                .iter()
                .filter(|spec| spec.secrets.contains(name))
                .map(|spec| spec.name.clone())
                .collect(),
        }
    };
    secrets(gossip).map(view).collect()
}

/// Returns the value of a secret; `None` if the holder of `identity` cannot read it.
#[must_use]
pub fn open(name: &SecretName, identity: &SigningKey, gossip: &GossipState) -> Option<SecretValue> {
    let secret = find(name, gossip)?;
    let key = content_key(name, secret.version, identity, gossip)?;
    let text = cipher::decrypt(key, &cipher::label(name, secret.version), &secret.sealed)?;
    SecretValue::new(String::from_utf8(text).ok()?).ok()
}

/// Returns the key of a secret's value; `None` if the holder of `identity` has no copy.
pub(super) fn content_key(
    name: &SecretName,
    version: u64,
    identity: &SigningKey,
    gossip: &GossipState,
) -> Option<[u8; 32]> {
    let reader = NodeId(identity.verifying_key().to_bytes());
    let value = gossip.shared().get(&SharedKey::WrappedKey(name.clone(), reader))?;
    let SharedValue::WrappedKey(wrapped) = value else { return None };
    cipher::unwrap(identity, &cipher::label(name, version), wrapped.sealed.as_ref()?)
}

pub(super) fn secrets(gossip: &GossipState) -> impl Iterator<Item = (&SecretName, &SealedSecret)> {
    gossip.shared().iter().filter_map(|(key, value)| match (key, value) {
        (SharedKey::Secret(name), SharedValue::Secret(secret)) => Some((name, &**secret)),
        _ => None,
    })
}

pub(super) fn find<'a>(name: &SecretName, gossip: &'a GossipState) -> Option<&'a SealedSecret> {
    let value = gossip.shared().get(&SharedKey::Secret(name.clone()))?;
    if let SharedValue::Secret(secret) = value { Some(secret) } else { None }
}

/// Returns the wrapped keys of a secret, also those of earlier values.
pub(super) fn wrapped_keys<'a>(
    name: &SecretName,
    gossip: &'a GossipState,
) -> impl Iterator<Item = (NodeId, &'a WrappedKey)> + use<'a> {
    let [first, last] =
        [0, u8::MAX].map(|byte| SharedKey::WrappedKey(name.clone(), NodeId([byte; 32])));
    gossip.shared().range(first..=last).filter_map(|(key, value)| match (key, value) {
        (SharedKey::WrappedKey(_, node), SharedValue::WrappedKey(wrapped)) => {
            Some((*node, &**wrapped))
        }
        _ => None,
    })
}

/// Returns `true` if `node` left the cluster permanently, or was removed.
pub(super) fn was_removed(node: NodeId, gossip: &GossipState) -> bool {
    let membership = gossip.shared().entry(&SharedKey::Member(node));
    matches!(membership, Some((_, SharedValue::Deleted)))
}

fn node_name(node: NodeId, gossip: &GossipState) -> String {
    match gossip.shared().get(&SharedKey::NodeName(node)) {
        Some(SharedValue::NodeName(name)) => name.clone(),
        Some(_) | None => node.short(),
    }
}
