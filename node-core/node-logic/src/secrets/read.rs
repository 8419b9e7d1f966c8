//! Reads of secrets and of their keys.

use covey_types::{
    Name,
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
    /// Names of former readers that could read the value, which should be changed therefore.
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
pub fn views(local: LocalView<'_>) -> Vec<SecretView> {
    let gossip = local.gossip;
    let rights = local.secret_rights();
    let specs: Vec<_> = specs(gossip).filter(|spec| !spec.secrets.is_empty()).collect();
    let view = |(name, secret): (&SecretName, &SealedSecret)| {
        let keys = wrapped_keys(name, gossip).filter(|(_, key)| key.version == secret.version);
        let (former_readers, members): (Vec<_>, Vec<_>) =
            keys.partition(|(node, _)| rights.denies_reading(name, *node));
        let readers = members.into_iter().filter(|(_, key)| key.sealed.is_some());
        SecretView {
            name: name.clone(),
            owner: secret.owner,
            at: secret.at,
            audience: rights.audience(name).map_or_else(
                || Audience::Only([secret.owner].into()),
                |(_, audience)| audience.clone(),
            ),
            readers: readers.map(|(node, _)| node).collect(),
            exposed_to: former_readers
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

/// Returns the secrets whose present values a former reader could read.
#[must_use]
pub fn exposed(view: LocalView<'_>) -> Vec<SecretName> {
    let rights = view.secret_rights();
    let is_exposed = |(name, secret): &(&SecretName, &SealedSecret)| {
        wrapped_keys(name, view.gossip)
            .any(|(node, key)| key.version == secret.version && rights.denies_reading(name, node))
    };
    secrets(view.gossip).filter(is_exposed).map(|(name, _)| name.clone()).collect()
}

/// Returns the value of a secret; `None` if the holder of `identity` cannot read it.
#[must_use]
pub fn open(name: &SecretName, identity: &SigningKey, gossip: &GossipState) -> Option<SecretValue> {
    open_values(name, identity, gossip).map(|values| values.present)
}

/// Returns the values of a secret; `None` if the holder of `identity` cannot read them.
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

/// Returns the key of a secret's value; `None` if the holder of `identity` has no copy.
pub(super) fn content_key(
    name: &SecretName,
    secret: &SealedSecret,
    identity: &SigningKey,
    gossip: &GossipState,
) -> Option<[u8; 32]> {
    let reader = NodeId(identity.verifying_key().to_bytes());
    let value = gossip.shared().get(&SharedKey::WrappedKey(name.clone(), reader))?;
    let SharedValue::WrappedKey(wrapped) = value else { return None };
    let label = cipher::label(name, secret.owner, secret.version);
    cipher::unwrap(identity, &label, wrapped.sealed.as_ref()?)
}

pub(super) fn secrets(gossip: &GossipState) -> impl Iterator<Item = (&SecretName, &SealedSecret)> {
    gossip.shared().iter().filter_map(|(key, value)| match (key, value) {
        (SharedKey::Secret(name), SharedValue::Secret(secret)) => Some((name, &**secret)),
        _ => None,
    })
}

fn find<'a>(name: &SecretName, gossip: &'a GossipState) -> Option<&'a SealedSecret> {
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

/// Returns the lists of readers under a name, each with the owner for which it was written.
pub(super) fn reader_lists<'a>(
    name: &SecretName,
    gossip: &'a GossipState,
) -> impl Iterator<Item = (NodeId, &'a Audience)> + use<'a> {
    let [first, last] =
        [0, u8::MAX].map(|byte| SharedKey::SecretReaders(name.clone(), NodeId([byte; 32])));
    gossip.shared().range(first..=last).filter_map(|(key, value)| match (key, value) {
        (SharedKey::SecretReaders(_, owner), SharedValue::SecretReaders(audience)) => {
            Some((*owner, &**audience))
        }
        _ => None,
    })
}

fn node_name(node: NodeId, gossip: &GossipState) -> String {
    match gossip.shared().get(&SharedKey::NodeName(node)) {
        Some(SharedValue::NodeName(name)) => name.clone(),
        Some(_) | None => node.short(),
    }
}
