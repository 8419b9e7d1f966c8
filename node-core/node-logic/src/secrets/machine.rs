//! Distribution of keys to members that become readers.
//!
//! Each reader of a secret needs a wrapped key: the secret's key, encrypted for that reader. The
//! readers change with the members, their roles and the owner's choice. After such a change, one
//! node that has the key wraps it for the new readers, and withdraws it from the former ones.

use std::{collections::BTreeMap, sync::Arc};

use covey_types::{audience::Audience, certificate::Role, ids::NodeId, secret::SecretName};
use ed25519_dalek::SigningKey;

use super::{
    command::wrap,
    read::{content_key, secrets, wrapped_keys},
};
use crate::{
    outbox::{InternalEvent, Outbox},
    records::{SealedSecret, SharedKey, SharedValue, WrappedKey},
    supervision::LocalView,
};

/// Distribution of the secrets' keys to their readers.
#[derive(Debug)]
pub struct Secrets {
    me: NodeId,
    /// `true` after a change of secrets or members since the last distribution.
    is_outdated: bool,
}

impl Secrets {
    /// Creates the state; the first distribution considers all secrets.
    #[must_use]
    pub fn new(me: NodeId) -> Self {
        Self { me, is_outdated: true }
    }

    /// Handles an internal event.
    pub fn on_internal_event(&mut self, event: &InternalEvent) {
        self.is_outdated |= matches!(
            event,
            InternalEvent::MembersChanged
                | InternalEvent::LivenessChanged(..)
                | InternalEvent::SharedChanged(
                    SharedKey::Secret(_)
                        | SharedKey::SecretReaders(..)
                        | SharedKey::WrappedKey(..)
                        | SharedKey::BackupConfig
                        | SharedKey::BackupAccess(..)
                        | SharedKey::DomainConfig
                        | SharedKey::DomainAccess(..)
                        | SharedKey::DomainCertificate
                        | SharedKey::DomainKey(..)
                )
        );
    }

    /// Returns `true` once after each change that may leave a member without a key.
    pub fn take_outdated(&mut self) -> bool {
        std::mem::take(&mut self.is_outdated)
    }

    /// Wraps the keys that readers lack, and withdraws the keys of former readers, for each secret
    /// that this node is responsible for. `identity` is the signing key of this node.
    pub fn distribute(&self, identity: &SigningKey, view: LocalView<'_>, out: &mut Outbox) {
        for (name, secret) in secrets(view.gossip) {
            self.distribute_key(name, secret, identity, view, out);
        }
    }

    /// Brings the wrapped keys of one secret up to date, if this node is its distributor.
    fn distribute_key(
        &self,
        name: &SecretName,
        secret: &SealedSecret,
        identity: &SigningKey,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let Some((owner, audience)) = view.secret_rights().audience(name) else {
            return;
        };
        let version = secret.version;
        let keys: BTreeMap<NodeId, &WrappedKey> = wrapped_keys(name, view.gossip)
            .filter(|(_, key)| key.version == version)
            .collect();
        let has_key = |node: &NodeId| keys.get(node).is_some_and(|key| key.sealed.is_some());
        let is_reader = |node: &NodeId| audience.includes(owner, *node, view.roster.role(*node));

        // One node distributes: the owner if it can, or else the reader with the lowest id.
        let mut candidates = std::iter::once(owner).chain(keys.keys().copied());
        let distributor = candidates.find(|node| {
            let may_write = view.roster.role(*node) == Some(Role::Admin);
            has_key(node) && is_reader(node) && may_write && view.membership.is_present(*node)
        });
        if distributor != Some(self.me) {
            return;
        }

        // Withdraw the keys of former readers. We empty their entries instead of deleting them, so
        // that users can still be warned that these nodes may know the value.
        for node in keys.keys().filter(|node| has_key(node) && !is_reader(node)) {
            let key = SharedKey::WrappedKey(name.clone(), *node);
            let empty_key = SharedValue::WrappedKey(Arc::new(WrappedKey { version, sealed: None }));
            out.write_shared(key, empty_key);
        }

        let new_readers: Vec<NodeId> =
            readers(owner, audience, view).filter(|node| !has_key(node)).collect();
        if new_readers.is_empty() {
            return;
        }

        let Some(content_key) = content_key(name, secret, identity, view.gossip) else {
            return;
        };
        for reader in new_readers {
            if let Some((key, value)) = wrap(name, secret, content_key, reader, out) {
                out.write_shared(key, value);
            }
        }
    }
}

/// Returns the members in the audience of `owner`.
pub(super) fn readers(
    owner: NodeId,
    audience: &Audience,
    view: LocalView<'_>,
) -> impl Iterator<Item = NodeId> {
    view.roster
        .iter()
        .filter(move |(node, role)| audience.includes(owner, *node, Some(*role)))
        .map(|(node, _)| node)
}
