//! Secrets that only admins can read.
//!
//! These are not secrets of agents, which any admin could replace. Each admin has an envelope
//! among the shared values, and an admin that is online seals one for a new admin. The envelope of
//! a former admin stays, as evidence that it knows the secret.

use std::{ops::RangeInclusive, sync::Arc};

use covey_types::{NodeId, certificate::Role, wire};
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    node::Node,
    records::{Envelope, SharedKey, SharedValue},
};

/// Kind of a secret of the admins. Each value of it has a random version, so that a delayed write
/// cannot replace the envelope of a later value.
#[derive(Clone, Copy, Debug)]
pub(super) enum AdminSecret {
    BackupAccess,
    DomainAccess,
    DomainKey,
}

impl AdminSecret {
    pub(super) fn key(self, version: u64, reader: NodeId) -> SharedKey {
        match self {
            Self::BackupAccess => SharedKey::BackupAccess(version, reader),
            Self::DomainAccess => SharedKey::DomainAccess(version, reader),
            Self::DomainKey => SharedKey::DomainKey(version, reader),
        }
    }

    /// Returns the keys of all versions and readers.
    pub(super) fn keys(self) -> RangeInclusive<SharedKey> {
        self.key(0, NodeId([0; 32]))..=self.key(u64::MAX, NodeId([u8::MAX; 32]))
    }

    /// Returns the context of an envelope, which keeps other features from opening it.
    fn context(self, version: u64) -> Vec<u8> {
        let label = match self {
            Self::BackupAccess => "backup access",
            Self::DomainAccess => "domain access",
            Self::DomainKey => "domain key",
        };
        format!("{label} {version}").into_bytes()
    }
}

impl Node {
    pub(super) fn is_admin(&self, node: NodeId) -> bool {
        self.roster.role(node) == Some(Role::Admin)
    }

    pub(super) fn is_present_admin(&self, node: NodeId) -> bool {
        self.is_admin(node) && self.membership.is_present(node)
    }

    pub(super) fn admins(&self) -> Vec<NodeId> {
        let members = self.roster.iter().map(|(node, _)| node);
        members.filter(|node| self.is_admin(*node)).collect()
    }

    /// Returns the version and the reader of each envelope.
    pub(super) fn admin_envelopes(&self, secret: AdminSecret) -> Vec<(u64, NodeId)> {
        let mut envelopes = Vec::new();
        for (key, value) in self.gossip.shared().range(secret.keys()) {
            if let SharedKey::BackupAccess(version, node)
            | SharedKey::DomainAccess(version, node)
            | SharedKey::DomainKey(version, node) = key
                && matches!(value, SharedValue::AdminEnvelope(_))
            {
                envelopes.push((*version, *node));
            }
        }
        envelopes
    }

    /// Returns the nodes that were given a secret, including former admins, sorted by id.
    pub(super) fn admin_secret_readers(&self, secret: AdminSecret, version: u64) -> Vec<NodeId> {
        let envelopes = self.admin_envelopes(secret).into_iter();
        envelopes
            .filter(|(sealed, _)| *sealed == version)
            .map(|(_, node)| node)
            .collect()
    }

    /// Returns a secret; `None` unless this node is an admin and has an envelope.
    pub(super) fn open_admin_secret<T: DeserializeOwned>(
        &self,
        secret: AdminSecret,
        version: u64,
    ) -> Option<T> {
        wire::decode(&self.open_own_envelope(secret, version)?).ok()
    }

    /// Seals `value` for every admin.
    pub(super) fn seal_admin_secret(
        &mut self,
        secret: AdminSecret,
        version: u64,
        value: &impl Serialize,
    ) {
        self.seal_envelopes(secret, version, &wire::encode(value), self.admins());
    }

    /// Gives a secret to the admins that lack it, if this node is the first that can.
    pub(super) fn distribute_admin_secret(&mut self, secret: AdminSecret, version: u64) {
        let readers = self.admin_secret_readers(secret, version);
        let mut new_admins = self.admins();
        new_admins.retain(|node| !readers.contains(node));

        if !new_admins.is_empty()
            && readers.iter().find(|node| self.is_present_admin(**node)) == Some(&self.me)
            && let Some(text) = self.open_own_envelope(secret, version)
        {
            self.seal_envelopes(secret, version, &text, new_admins);
        }
    }

    /// Deletes the envelopes of all versions except `kept`.
    pub(super) fn delete_admin_envelopes(&mut self, secret: AdminSecret, kept: Option<u64>) {
        for (version, reader) in self.admin_envelopes(secret) {
            if Some(version) != kept {
                self.out
                    .write_shared(secret.key(version, reader), SharedValue::Deleted);
            }
        }
    }

    fn open_own_envelope(&self, secret: AdminSecret, version: u64) -> Option<Vec<u8>> {
        match self.gossip.shared().get(&secret.key(version, self.me))? {
            SharedValue::AdminEnvelope(envelope) if self.is_admin(self.me) => {
                self.open_envelope(envelope, &secret.context(version))
            }
            _ => None,
        }
    }

    fn seal_envelopes(
        &mut self,
        secret: AdminSecret,
        version: u64,
        text: &[u8],
        readers: Vec<NodeId>,
    ) {
        let context = secret.context(version);

        for reader in readers {
            let entropy = [self.out.seed(), self.out.seed()];
            if let Some(envelope) = Envelope::seal(entropy, reader, &context, text) {
                let value = SharedValue::AdminEnvelope(Arc::new(envelope));
                self.gossip
                    .share(self.now, secret.key(version, reader), value, &mut self.out);
            }
        }
    }
}
