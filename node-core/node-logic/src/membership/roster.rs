//! Members and their roles: valid certificates, within the limits set by admins.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use covey_types::{
    alert::AlertRule,
    certificate::{Certificate, Link, Revocation, Revocations, Role, VerifiedLinks},
    hlc::Stamp,
    ids::{ClusterId, NodeId},
    time::Wall,
    wire::OpenEnum as _,
};

use crate::{
    gossip::shared::SharedValues,
    records::{SharedKey, SharedValue, write_id},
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
        // A succession counts if the user of this node confirmed it, or joined under it.
        let confirmed = own_certificate.node().map_or(&[][..], |me| successors_of(shared, me));
        for certificate in confirmed.iter().chain([own_certificate]) {
            revoked.accept_successions(certificate);
        }
        for (key, value) in shared.iter() {
            if let (SharedKey::Revoked(node), SharedValue::Revoked(limit)) = (key, value) {
                let lifts_limit =
                    |link: &Link| link.node == *node && link.serial == limit_serial(shared, *node);
                let limit = if limit.role.is_some() && revoked.successions().any(lifts_limit) {
                    Arc::new(Revocation { role: Some(Role::Admin), ..Revocation::clone(limit) })
                } else {
                    Arc::clone(limit)
                };
                revoked.insert(*node, limit);
            }
            // Departures sort after all revocations. A node that leaves remains a member in its own
            // view until it has founded its next cluster.
            if let (SharedKey::Left(node, admission), SharedValue::Left(departure)) = (key, value)
                && *admission == revoked.admission(*node)
                && own_certificate.node() != Some(*node)
            {
                revoked.insert_departure(*node, Arc::clone(departure));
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

    /// Returns `true` if a write is valid, provided that the node in its stamp signed it: the role
    /// of the writer permits it, or a limit on the writer keeps it.
    ///
    /// The answer depends on the members and their limits alone, and not on the time of arrival.
    pub fn permits(&mut self, key: &SharedKey, stamp: Stamp, value: &SharedValue) -> bool {
        let writer = stamp.node;
        let is_kept = |revoked: &Revocations, role: Role| {
            revoked.keeps(writer, role, &write_id(key, stamp, value))
        };
        match (key, value.known()) {
            // Any node may pass a certificate on, with a stamp that replaces no write of an admin.
            // Otherwise it could replace the certificate of a member with an earlier one.
            (SharedKey::Member(node), SharedValue::Member(certificate)) => {
                let mut links = certificate.links.iter();
                let is_issuer = links.any(|link| link.node == writer && link.role == Role::Admin)
                    && (self.revoked.is_unlimited(writer) || is_kept(&self.revoked, Role::Admin));
                (is_issuer || stamp == Stamp::oldest(writer))
                    && self.revoked.role(certificate).is_some()
                    && self.is_certificate_of(*node, certificate)
            }
            // The tombstone only records what a limit has done.
            (SharedKey::Member(node), SharedValue::Deleted) => {
                self.revoked.is_revoked(*node) || self.revoked.has_left(*node)
            }
            (SharedKey::Left(node, admission), SharedValue::Left(departure)) => {
                *node == writer
                    && *admission == self.revoked.admission(writer)
                    && self.revoked.role_before_departure(&departure.certificate).is_some()
                    && self.is_certificate_of(writer, &departure.certificate)
            }
            (_, known_value) => {
                is_under_own_key(key, known_value)
                    && required_role(writer, key, known_value).is_some_and(|role| {
                        self.role(writer) >= Some(role) || is_kept(&self.revoked, role)
                    })
            }
        }
    }

    /// Returns `true` if the chain of `certificate` leads from the cluster key to `node`, expired
    /// or not.
    fn is_certificate_of(&mut self, node: NodeId, certificate: &Certificate) -> bool {
        let holder = certificate.verify_with(&mut self.verified_links, self.cluster, Wall(0));
        holder.is_ok_and(|(holder, _)| holder == node)
    }
}

/// Returns the certificates of the successors that the user of `node` has confirmed, oldest first.
pub(crate) fn successors_of(shared: &SharedValues, node: NodeId) -> &[Certificate] {
    match shared.get(&SharedKey::Successors(node)) {
        Some(SharedValue::Successors(certificates)) => certificates.as_slice(),
        Some(_) | None => &[],
    }
}

/// Returns the serial number of a succession that lifts the present limit on `node`, and no later
/// one; 0 if there is no limit.
pub(crate) fn limit_serial(shared: &SharedValues, node: NodeId) -> u64 {
    let key = SharedKey::Revoked(node);
    shared.stamp(&key).zip(shared.get(&key)).map_or(0, |(stamp, value)| {
        let id = write_id(&key, stamp, value);
        id.iter().take(8).fold(0, |serial, byte| (serial << 8) | u64::from(*byte))
    })
}

/// Returns `false` for a value that its readers would recognize under a key that requires less.
fn is_under_own_key(key: &SharedKey, value: &SharedValue) -> bool {
    if let SharedValue::Spec(spec) = value {
        return matches!(key, SharedKey::Spec(name) if *name == spec.name);
    }
    if let SharedValue::SpecVersion(version) = value {
        return matches!(key, SharedKey::SpecVersion(name, _) if *name == version.spec.name);
    }
    !matches!(value, SharedValue::Member(_) | SharedValue::Left(_))
}

/// Returns the least role with which `node` may write `value` under `key`; `None` if no role
/// suffices.
fn required_role(node: NodeId, key: &SharedKey, value: &SharedValue) -> Option<Role> {
    Some(match key {
        // Certificates and departures are their own proof: see `Roster::permits`.
        SharedKey::Member(_) | SharedKey::Left(..) => return None,
        SharedKey::Revoked(subject) if *subject == node => return None,
        // An invite in the name of another admin would outlast the role of its writer.
        SharedKey::Invite(_) if matches!(value, SharedValue::Invite(invite) if invite.creator != node) =>
        {
            return None;
        }
        SharedKey::Revoked(_) | SharedKey::Generation | SharedKey::Invite(_) => Role::Admin,
        // Devices install the certificate of the authority, and then believe all that it signs.
        SharedKey::TlsAuthority | SharedKey::TlsKeyHolder(..) => Role::Admin,
        // Only an admin writes a secret, or chooses its readers, in the name of another owner.
        SharedKey::Secret(_) if matches!(value, SharedValue::Secret(secret) if secret.owner != node) => {
            Role::Admin
        }
        SharedKey::SecretReaders(_, owner) if *owner != node => Role::Admin,
        SharedKey::ModelKey(_) | SharedKey::ModelBudget(_) => {
            let SharedValue::ModelKey(record) = value else { return Some(Role::Operator) };
            record.required_role(node)
        }
        SharedKey::Edit(_, editor) => (*editor == node).then_some(Role::Operator)?,
        SharedKey::ModelKeyUsage(subject) => (*subject == node).then_some(Role::Worker)?,
        SharedKey::Spec(_)
        | SharedKey::SpecVersion(..)
        | SharedKey::Update(_)
        | SharedKey::RemovedData(_)
        | SharedKey::Intent(_)
        | SharedKey::Scheduling(_)
        | SharedKey::Namespace(_)
        | SharedKey::Cleanup(_)
        | SharedKey::Dismissal(..)
        | SharedKey::Secret(_)
        | SharedKey::SecretReaders(..)
        | SharedKey::WrappedKey(..)
        | SharedKey::Freeze
        | SharedKey::Discarded(_)
        | SharedKey::Rebalance => Role::Operator,
        // Every member reports the problems of its own computer.
        SharedKey::Alert(rule, subject)
            if subject.node() == Some(node) && *rule != AlertRule::NodeLost =>
        {
            Role::Observer
        }
        SharedKey::ProblemReceipt(..) | SharedKey::QuestionReceipts(_) => Role::Worker,
        // Workers write these keys in normal operation. The host of an agent amends its intent at
        // its end and in a planned move, and stewards write assignments and alerts.
        SharedKey::Amendment(_) | SharedKey::Assignment(_) | SharedKey::Alert(..) => Role::Worker,
        // The executor writes the outcome, and checks the rights of the signer of an order.
        SharedKey::Replacement(_) => Role::Worker,
        // The host of an instance judges its trial, and whether it runs well.
        SharedKey::UpdatePass(_)
        | SharedKey::UpdateFailure(_)
        | SharedKey::ProvenHost(_)
        | SharedKey::StoppedServices(_) => Role::Worker,
        SharedKey::NodeName(subject)
        | SharedKey::LanAddresses(subject)
        | SharedKey::Portable(subject)
        | SharedKey::Successors(subject)
            if *subject == node =>
        {
            Role::Observer
        }
        SharedKey::NodeName(_)
        | SharedKey::LanAddresses(_)
        | SharedKey::Portable(_)
        | SharedKey::Successors(_) => {
            return None;
        }
        // Unknown key: the nodes that support the key check the role.
        SharedKey::Later(_) => Role::Worker,
        SharedKey::Tally(_, writer) | SharedKey::Variable(_, writer) => {
            (writer.node == node).then_some(Role::Worker)?
        }
    })
}
