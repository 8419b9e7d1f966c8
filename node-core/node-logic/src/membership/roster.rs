//! Members and their roles: valid certificates, within the limits set by admins.
//!
//! The node derives the roster from the gossip's shared values, and asks it whether a write is
//! permitted.
//!
//! # Terms
//!
//! - A *limit* reduces a member's rights. It is either a *revocation*, by which an admin removes or
//!   demotes the member, or a *departure*, by which the member leaves on its own.
//! - A limit lists the member's earlier writes that stay valid. It is said to *keep* them.
//! - By a *succession*, a member makes itself an admin after all admins were lost.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use covey_types::{
    alert::AlertRule,
    certificate::{Certificate, Revocation, Revocations, Role, VerifiedLinks},
    hlc::Stamp,
    ids::{ClusterId, NodeId},
    time::Wall,
    wire::OpenEnum as _,
};

use crate::{
    gossip::shared::SharedValues,
    records::{SharedKey, SharedValue, WriteSignature, original_id, write_id},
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

    /// Derives the roster again after a change, without verifying known signatures a second time.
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
        let revoked = collect_limits(own_certificate, shared);

        let certificates = shared.without_crdts().filter_map(|(key, value)| match (key, value) {
            (SharedKey::Member(node), SharedValue::Member(certificate)) => {
                Some((*node, &**certificate))
            }
            _ => None,
        });
        let own_entry = own_certificate.node().map(|node| (node, own_certificate));

        let mut roles = BTreeMap::new();
        for (node, certificate) in certificates.chain(own_entry) {
            if let Ok((subject, _)) = certificate.verify_with(&mut verified_links, cluster, now)
                && subject == node
                && let Some(role) = revoked.role(certificate)
            {
                roles.insert(node, role);
            }
        }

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

    /// Returns `true` if the writer's role permits a write, or a limit on the writer keeps it. The
    /// writer is the node in the stamp; its signature is not checked here.
    ///
    /// The answer depends on the members and their limits alone, and not on the time of arrival.
    pub fn permits(&mut self, key: &SharedKey, stamp: Stamp, value: &SharedValue) -> bool {
        self.permits_write(key, stamp, value, None)
    }

    /// Does the same as [`Self::permits`], also for a redacted write, which only its `signature`
    /// identifies.
    pub(crate) fn permits_write(
        &mut self,
        key: &SharedKey,
        stamp: Stamp,
        value: &SharedValue,
        signature: Option<&WriteSignature>,
    ) -> bool {
        let writer = stamp.node;
        let id = || original_id(key, stamp, value, signature);

        match (key, value.known()) {
            // An admin in the certificate's chain may write it normally. Any other node may pass it
            // on, but only with the oldest possible stamp, which loses against an admin's write.
            // Otherwise that node could replace a member's certificate with an outdated one.
            (SharedKey::Member(node), SharedValue::Member(certificate)) => {
                let is_issuer = certificate
                    .links
                    .iter()
                    .any(|link| link.node == writer && link.role() == Role::Admin);
                let is_valid_issuer = is_issuer
                    && (self.revoked.is_unlimited(writer)
                        || self.revoked.keeps(writer, Role::Admin, &id()));
                let is_passed_on = stamp == Stamp::oldest(writer);

                (is_valid_issuer || is_passed_on)
                    && self.revoked.role(certificate).is_some()
                    && self.is_certificate_of(*node, certificate)
            }
            // Anyone may delete the certificate of a node that is already removed or has left.
            (SharedKey::Member(node), SharedValue::Deleted) => {
                self.revoked.is_revoked(*node) || self.revoked.has_left(*node)
            }
            // A node can announce only its own departure. If it has been admitted again since, the
            // old departure no longer counts.
            (SharedKey::Left(node, admission), SharedValue::Left(departure)) => {
                *node == writer
                    && *admission == self.revoked.admission(writer)
                    && self.revoked.role_before_departure(&departure.certificate).is_some()
                    && self.is_certificate_of(writer, &departure.certificate)
            }
            (_, known_value) => {
                if !is_under_own_key(key, known_value) {
                    return false;
                }

                let Some(role) = required_role(writer, key, known_value) else {
                    return false;
                };
                self.role(writer) >= Some(role) || self.revoked.keeps(writer, role, &id())
            }
        }
    }

    /// Returns `true` if the chain of `certificate` leads from the cluster key to `node`, expired
    /// or not.
    fn is_certificate_of(&mut self, node: NodeId, certificate: &Certificate) -> bool {
        let before_any_expiry = Wall(0);
        let verified =
            certificate.verify_with(&mut self.verified_links, self.cluster, before_any_expiry);
        verified.is_ok_and(|(subject, _)| subject == node)
    }
}

/// Collects the successions, revocations and departures that count on this node.
fn collect_limits(own_certificate: &Certificate, shared: &SharedValues) -> Revocations {
    let me = own_certificate.node();
    let mut revoked = Revocations::default();

    // A succession counts if this node's user has confirmed it, or if it is part of this node's own
    // certificate chain.
    if let Some(me) = me {
        for certificate in successors_of(shared, me) {
            revoked.accept_successions(certificate);
        }
    }
    revoked.accept_successions(own_certificate);

    for (key, value) in shared.without_crdts() {
        if let (SharedKey::Revoked(node), SharedValue::Revoked(limit)) = (key, value) {
            // A succession can undo a demotion, but not a removal. Only a demotion has a `role`.
            let is_lifted = limit.role.is_some()
                && revoked
                    .successions()
                    .any(|link| link.node == *node && link.serial == limit_serial(shared, *node));
            let limit = if is_lifted {
                Arc::new(Revocation { role: Some(Role::Admin), ..Revocation::clone(limit) })
            } else {
                Arc::clone(limit)
            };
            revoked.insert(*node, limit);
        }

        // The keys of departures sort after those of revocations, so `revoked` already has every
        // revocation here. This node's own departure is skipped, because it has to see itself as a
        // member until it has founded its next cluster.
        if let (SharedKey::Left(node, admission), SharedValue::Left(departure)) = (key, value)
            && *admission == revoked.admission(*node)
            && me != Some(*node)
        {
            revoked.insert_departure(*node, Arc::clone(departure));
        }
    }

    revoked
}

/// Returns the certificates of the successors that the user of `node` has confirmed, oldest first.
pub(crate) fn successors_of(shared: &SharedValues, node: NodeId) -> &[Certificate] {
    match shared.get(&SharedKey::Successors(node)) {
        Some(SharedValue::Successors(certificates)) => certificates.as_slice(),
        _ => &[],
    }
}

/// Returns the serial number that a succession needs in order to lift the current limit on `node`;
/// 0 if there is no limit.
pub(crate) fn limit_serial(shared: &SharedValues, node: NodeId) -> u64 {
    let key = SharedKey::Revoked(node);
    let (Some(stamp), Some(value)) = (shared.stamp(&key), shared.get(&key)) else {
        return 0;
    };

    // The number is the first eight bytes of the limit's id, so an old succession cannot be reused
    // against a later limit.
    let id = write_id(&key, stamp, value);
    id.iter()
        .take(8)
        .fold(0, |serial, byte| (serial << 8) | u64::from(*byte))
}

/// Returns `false` for a value that is stored under the wrong key.
///
/// Permissions depend on the key. Without this check, a member could store an agent's specification
/// under a key that needs a lower role, and code that scans all values might still pick it up.
fn is_under_own_key(key: &SharedKey, value: &SharedValue) -> bool {
    match value {
        SharedValue::Spec(spec) => matches!(key, SharedKey::Spec(name) if *name == spec.name),
        SharedValue::SpecVersion(version) => {
            matches!(key, SharedKey::SpecVersion(name, _) if *name == version.spec.name)
        }
        // Under their own keys, these values are handled by `Roster::permits`.
        SharedValue::Member(_) | SharedValue::Left(_) => false,
        _ => true,
    }
}

/// Returns the least role with which `node` may write `value` under `key`; `None` if no role
/// suffices.
fn required_role(node: NodeId, key: &SharedKey, value: &SharedValue) -> Option<Role> {
    let role = match key {
        // Certificates and departures are their own proof: see `Roster::permits`.
        SharedKey::Member(_) | SharedKey::Left(..) => return None,

        SharedKey::Revoked(subject) if *subject == node => return None,
        SharedKey::Revoked(_) | SharedKey::Generation => Role::Admin,
        SharedKey::Invite(_) => match value {
            // An invite in the name of another admin would outlast the role of its writer.
            SharedValue::Invite(invite) if invite.creator != node => return None,
            _ => Role::Admin,
        },
        SharedKey::Device(_) => match value {
            // The same holds for a pairing code.
            SharedValue::Device(device) if !device.is_paired && device.creator != node => {
                return None;
            }
            _ => Role::Admin,
        },
        SharedKey::DeviceRevoked(_, admin) => match value {
            SharedValue::DeviceRevoked if *admin == node => Role::Admin,
            _ => return None,
        },
        // Devices install the certificate of the authority, and then believe all that it signs.
        SharedKey::TlsAuthority | SharedKey::TlsKeyCustodian(..) => Role::Admin,
        // The settings decide where the DNS provider's token is sent.
        SharedKey::DomainConfig
        | SharedKey::DomainAccess(..)
        | SharedKey::DomainCertificate
        | SharedKey::DomainKey(..)
        | SharedKey::DomainAttempts => Role::Admin,
        // The holder of an address receives the traffic of all its clients.
        SharedKey::Address(_) => Role::Admin,
        // The value can open a service to the internet.
        SharedKey::ServiceAccess(_) => Role::Admin,
        // A backup holds every secret, and a forged result would hide that it has stopped.
        SharedKey::FormerBackup(subject) if *subject == node => Role::Observer,
        SharedKey::BackupConfig
        | SharedKey::BackupPlan
        | SharedKey::BackupAccess(..)
        | SharedKey::BackupHistory
        | SharedKey::AgentBackup(_)
        | SharedKey::FormerBackup(_) => Role::Admin,

        // Every member names its own people.
        SharedKey::PersonName(subject, _) if *subject == node => Role::Observer,
        SharedKey::PersonName(..) => Role::Admin,

        SharedKey::Spec(_)
        | SharedKey::SpecVersion(..)
        | SharedKey::Update(_)
        | SharedKey::UpdateDecision(_)
        | SharedKey::RemovedData(_)
        | SharedKey::Intent(_)
        | SharedKey::Scheduling(_)
        | SharedKey::Namespace(_)
        | SharedKey::Cleanup(_)
        | SharedKey::Dismissal(..)
        | SharedKey::Secret(_)
        | SharedKey::SecretReaders(..)
        | SharedKey::ModelKey(_)
        | SharedKey::ModelBudget(_)
        | SharedKey::WrappedKey(..)
        | SharedKey::Freeze
        | SharedKey::Drill(_)
        | SharedKey::Discarded(_)
        | SharedKey::UnattendedData(_)
        | SharedKey::UnattendedNode(_)
        | SharedKey::Rebalance => Role::Admin,

        // Every member reports the problems of its own computer.
        SharedKey::Alert(rule, subject)
            if subject.node() == Some(node) && *rule != AlertRule::NodeLost =>
        {
            Role::Observer
        }
        SharedKey::ProblemReceipt(..) | SharedKey::QuestionReceipts(_) => Role::Worker,
        // Workers write these keys in normal operation. A node amends an agent's desired state when
        // the agent ends or moves, and any worker may be chosen to write assignments and alerts.
        SharedKey::Amendment(_) | SharedKey::Assignment(_) | SharedKey::Alert(..) => Role::Worker,
        // The worker that replaces an agent's files writes the outcome here. It checks for itself
        // whether the member who ordered the replacement was allowed to.
        SharedKey::Replacement(_) => Role::Worker,
        // The node that runs an instance reports whether its update worked, and how well it runs.
        SharedKey::UpdatePass(_)
        | SharedKey::UpdateFailure(_)
        | SharedKey::UnusedTrials(_)
        | SharedKey::ProvenHost(_)
        | SharedKey::LearnedAnswers(_)
        | SharedKey::StoppedServices(_) => Role::Worker,

        // A node steps down by itself. A person makes it do so, and lets its agents return.
        SharedKey::StepDown(subject, _) if *subject == node => Role::Worker,
        SharedKey::StepDown(..) => Role::Admin,
        // Any member that may keep an agent's state can be its importer.
        SharedKey::Conversion(_) => Role::Worker,

        // These keys name the only node that may write them.
        SharedKey::Edit(_, editor) if *editor == node => Role::Admin,
        SharedKey::ModelKeyUsage(subject) | SharedKey::Converted(subject) if *subject == node => {
            Role::Worker
        }
        SharedKey::Tally(_, writer) | SharedKey::Variable(_, writer) if writer.node == node => {
            Role::Worker
        }
        SharedKey::NodeName(subject)
        | SharedKey::LanAddresses(subject)
        | SharedKey::Portable(subject)
        | SharedKey::Successors(subject)
            if *subject == node =>
        {
            Role::Observer
        }
        SharedKey::Edit(..)
        | SharedKey::ModelKeyUsage(_)
        | SharedKey::Converted(_)
        | SharedKey::Tally(..)
        | SharedKey::Variable(..)
        | SharedKey::NodeName(_)
        | SharedKey::LanAddresses(_)
        | SharedKey::Portable(_)
        | SharedKey::Successors(_) => return None,

        // The key is from a later version, and the nodes that know it check the role.
        SharedKey::Later(_) => Role::Worker,
    };

    Some(role)
}
