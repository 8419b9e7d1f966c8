//! Members and their roles: valid certificates, within the limits set by admins.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use covey_types::{
    certificate::{Certificate, Revocations, Role, VerifiedLinks},
    ids::{ClusterId, NodeId},
    time::Wall,
};

use crate::{
    gossip::shared::SharedValues,
    records::{SharedKey, SharedValue},
};

/// Members and their roles, derived from the shared values.
#[derive(Clone, Debug)]
pub struct Roster {
    cluster: ClusterId,
    roles: BTreeMap<NodeId, Role>,
    revoked: Revocations,
    /// Cache of the certificate links whose signatures were verified already.
    verified_links: VerifiedLinks,
}

impl Roster {
    /// Derives the members from `shared` and from the certificate of this node.
    ///
    /// A member counts if its certificate is valid and not revoked. Later signatures of a removed
    /// admin are void; otherwise the admin could readmit itself under a different key.
    #[must_use]
    pub fn new(own_certificate: &Certificate, shared: &SharedValues, now: Wall) -> Self {
        Self::derive(VerifiedLinks::default(), own_certificate, shared, now)
    }

    /// Derives the next roster from the current shared values.
    #[must_use]
    pub fn next(&self, own_certificate: &Certificate, shared: &SharedValues, now: Wall) -> Self {
        Self::derive(self.verified_links.clone(), own_certificate, shared, now)
    }

    fn derive(
        mut verified_links: VerifiedLinks,
        own_certificate: &Certificate,
        shared: &SharedValues,
        now: Wall,
    ) -> Self {
        let cluster = own_certificate.cluster;
        let mut revoked = Revocations::default();
        for (key, value) in shared.iter() {
            if let (SharedKey::Revoked(node), SharedValue::Revoked(limit)) = (key, value) {
                revoked.insert(*node, Arc::clone(limit));
            }
        }
        let certificates = shared.iter().filter_map(|(key, value)| match (key, value) {
            (SharedKey::Member(node), SharedValue::Member(certificate)) => {
                Some((*node, &**certificate))
            }
            _ => None,
        });
        let own_entry = own_certificate.node().map(|node| (node, own_certificate));
        let roles = certificates
            .chain(own_entry)
            .filter_map(|(node, certificate)| {
                let (holder, _) =
                    certificate.verify_with(&mut verified_links, cluster, now).ok()?;
                let role = revoked.role(certificate)?;
                (holder == node).then_some((node, role))
            })
            .collect();
        Self { cluster, roles, revoked, verified_links }
    }

    /// Returns the cluster.
    #[must_use]
    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// Returns the role of a node; `None` if the node is not a member.
    #[must_use]
    pub fn role(&self, node: NodeId) -> Option<Role> {
        self.roles.get(&node).copied()
    }

    /// Returns every member with its role.
    pub fn iter(&self) -> impl Iterator<Item = (NodeId, Role)> + '_ {
        self.roles.iter().map(|(node, role)| (*node, *role))
    }

    /// Returns all members.
    #[must_use]
    pub fn members(&self) -> BTreeSet<NodeId> {
        self.roles.keys().copied().collect()
    }

    /// Returns the revocations of removed and demoted nodes.
    #[must_use]
    pub fn revoked(&self) -> &Revocations {
        &self.revoked
    }

    /// Returns `true` if the role of `node` permits writing `value` under `key`.
    #[must_use]
    pub fn may_write(&self, node: NodeId, key: &SharedKey, value: &SharedValue) -> bool {
        let role = self.role(node);
        required_role(node, key, value).is_none_or(|min_role| role >= Some(min_role))
    }
}

/// Returns the least role with which `node` may write `value` under `key`; `None` if no role is
/// required.
pub(crate) fn required_role(node: NodeId, key: &SharedKey, value: &SharedValue) -> Option<Role> {
    Some(match key {
        // Any node may write a certificate, because a certificate can be verified regardless of its
        // sender. A deletion carries no such proof, so deleting the certificate of another node
        // requires an admin.
        SharedKey::Member(subject) if *value == SharedValue::Deleted && *subject != node => {
            Role::Admin
        }
        SharedKey::Member(_) => return None,
        SharedKey::Revoked(_) | SharedKey::Generation => Role::Admin,
        // Only an admin writes a secret, or chooses its readers, in the name of another owner.
        SharedKey::Secret(_) if matches!(value, SharedValue::Secret(secret) if secret.owner != node) => {
            Role::Admin
        }
        SharedKey::SecretReaders(_, owner) if *owner != node => Role::Admin,
        SharedKey::Spec(_)
        | SharedKey::Scheduling(_)
        | SharedKey::Namespace(_)
        | SharedKey::Cleanup(_)
        | SharedKey::AlertSilence(..)
        | SharedKey::Secret(_)
        | SharedKey::SecretReaders(..)
        | SharedKey::WrappedKey(..)
        | SharedKey::Freeze
        | SharedKey::Discarded(_)
        | SharedKey::Rebalance => Role::Operator,
        // Workers write these keys in normal operation. The host of a finished agent updates its
        // intent, and stewards write assignments and alerts.
        SharedKey::Intent(_) | SharedKey::Assignment(_) | SharedKey::Alert(..) => Role::Worker,
        SharedKey::NodeName(subject) | SharedKey::LanAddresses(subject) if *subject == node => {
            Role::Observer
        }
        SharedKey::NodeName(_) | SharedKey::LanAddresses(_) => Role::Admin,
        // Unknown key: the nodes that support the key check the role.
        SharedKey::Later(_) => Role::Worker,
        // An admin who removes a node takes over the values that the node wrote.
        SharedKey::Tally(_, writer) | SharedKey::Variable(_, writer) => {
            if writer.node == node {
                Role::Worker
            } else {
                Role::Admin
            }
        }
    })
}
