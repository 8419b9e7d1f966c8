//! Membership certificates: chains of signatures that grant a node its role.
//!
//! The cluster key signs the founder's link; an admin signs the links of the nodes it admits. The
//! cluster id is enough to verify a certificate, without a directory, and any admin can admit a
//! node while the founder is offline.
//!
//! If all admins are lost, a member can make itself an admin by signing a link for itself. Any
//! member can do that, so such a **succession** grants nothing until
//! [`Revocations::accept_successions`] is called for it.
//!
//! A role is taken away again by a [`Revocation`], which an admin sets, or by the [`Departure`] of
//! a node that leaves by itself. The **subject** of a certificate is the node in its last link.

mod role;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ed25519_dalek::{Signature, Signer as _, SigningKey, VerifyingKey};
use serde::{Deserialize, Serialize};

pub use self::role::Role;
use self::role::StoredRole;
use crate::{
    ids::{ClusterId, NodeId},
    time::Wall,
};

/// Link of a certificate chain: the role that an issuer grants to a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// Subject of the link.
    pub node: NodeId,
    role: StoredRole,
    /// Serial number, unique per issuer. In a succession, it instead identifies the revocation that
    /// capped the node's role, and that the succession overrides.
    pub serial: u64,
    /// Start of validity.
    pub issued: Wall,
    /// End of validity; `None` if unlimited.
    pub expires: Option<Wall>,
    /// Public key of the signer: the cluster key or an admin.
    pub issuer: [u8; 32],
    /// Ed25519 signature (RFC 8032) over the cluster id and the fields above.
    pub signature: NodeSignature,
}

/// Proof of membership: chain of links from the cluster key to the node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    pub cluster: ClusterId,
    /// Chain, from the link signed by the cluster key to the link of the subject.
    pub links: Vec<Link>,
}

/// Cache of verified links, keyed by the hash of link and signature. Verifying a signature takes
/// fifty times as long as hashing it, and every membership change presents the same links again.
#[derive(Clone, Debug, Default)]
pub struct VerifiedLinks(BTreeSet<[u8; 32]>);

/// Identifies a link: first half of the hash over the signed bytes and the signature.
pub type LinkId = [u8; 16];

/// Identifies a write of a *shared value*, an entry in the cluster's gossiped key-value store:
/// first half of the hash over key, stamp and value.
pub type WriteId = [u8; 16];

/// Removal of a node or limit on its role, set by an admin.
///
/// Certificates cannot be recalled, because a node keeps a copy of each one that it received. A
/// revocation therefore applies to the node, not to a certificate.
///
/// The links that the node had signed for the members at that time stay valid, and are listed in
/// `valid_links`. Without them, revoking the founder would void every chain, including that of the
/// revoking admin.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revocation {
    /// Highest role that the node's certificates still grant; `None` if the node was removed.
    pub role: Option<Role>,
    /// Links signed by the node that stay valid after the node lost the admin role.
    pub valid_links: BTreeSet<LinkId>,
    /// Shared values written by the node that stay valid, whatever role they require.
    pub valid_writes: BTreeSet<WriteId>,
    /// Number of times that the node was admitted again after leaving. A [`Departure`] applies to
    /// one admission only, so that an old departure does not remove a node that has come back.
    pub admission: u32,
}

/// A node's own statement that it has left its cluster.
///
/// An admin's [`Revocation`] takes precedence: a departure cannot undo it, nor invalidate the links
/// and writes that it keeps valid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Departure {
    /// Last certificate of the node; only the writes that its role permitted stay valid.
    pub certificate: Certificate,
    /// Links signed by the node that stay valid.
    pub valid_links: BTreeSet<LinkId>,
    /// Shared values written by the node that stay valid.
    pub valid_writes: BTreeSet<WriteId>,
    /// `true` if the node takes no agents and no secrets along.
    #[serde(default)]
    pub is_retirement: bool,
}

/// Revocations and departures by node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Revocations {
    /// Revocations by admins, each of which limits a node's role or removes the node.
    limits: BTreeMap<NodeId, Arc<Revocation>>,
    departures: BTreeMap<NodeId, Arc<Departure>>,
    /// Accepted successions.
    successions: BTreeMap<LinkId, Link>,
}

/// An Ed25519 signature.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct NodeSignature(pub [u8; 64]);

/// Error of certificate verification.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CertificateError {
    /// Empty chain, or more than [`Certificate::MAX_LINKS`] links.
    #[error("a chain of {0} links")]
    Length(usize),
    /// Certificate of a different cluster.
    #[error("it is for cluster {0:?}")]
    OtherCluster(ClusterId),
    /// Link not signed by the subject of the preceding link, or first link not signed by the
    /// cluster key.
    #[error("a link does not lead back to the cluster key")]
    BrokenChain,
    /// Link signed by a node without the admin role.
    #[error("{0:?} may not admit members")]
    IssuerNotAdmin(NodeId),
    /// Invalid signature.
    #[error("a signature is false")]
    BadSignature,
    /// Expired certificate: request a new certificate.
    #[error("it expired")]
    Expired,
}

impl Certificate {
    /// Maximum chain length; every link is an admin who admitted the next.
    pub const MAX_LINKS: usize = 8;

    /// Creates the certificate of the founder of `cluster_key`'s cluster.
    #[must_use]
    pub fn for_founder(cluster_key: &SigningKey, node: NodeId, now: Wall) -> Self {
        let cluster = ClusterId(cluster_key.verifying_key().to_bytes());
        let serial = 1;
        let expires = None;
        let link = Link::sign(cluster_key, cluster, node, Role::Admin, serial, now, expires);
        Self { cluster, links: vec![link] }
    }

    /// Issues a certificate for `node`, signed with `key`, the key of this certificate's subject.
    #[must_use]
    pub fn issue(
        &self,
        key: &SigningKey,
        node: NodeId,
        role: Role,
        serial: u64,
        issued: Wall,
        expires: Option<Wall>,
    ) -> Self {
        let link = Link::sign(key, self.cluster, node, role, serial, issued, expires);
        let mut links = self.links.clone();
        links.push(link);

        Self { cluster: self.cluster, links }
    }

    /// Extends the chain by a succession, which the subject signs with `key`.
    ///
    /// The new link keeps the old time of issue. Any certificate that an admin has issued since
    /// then therefore counts as newer, and replaces this one.
    #[must_use]
    pub fn with_succession(&self, key: &SigningKey, serial: u64) -> Self {
        let node = NodeId(key.verifying_key().to_bytes());
        let expires = None;
        self.issue(key, node, Role::Admin, serial, self.issued().unwrap_or_default(), expires)
    }

    /// Returns the last link if it is a succession.
    #[must_use]
    pub fn succession(&self) -> Option<&Link> {
        self.links.last().filter(|link| link.is_succession())
    }

    /// Returns the certificate that the subject had before its own successions.
    #[must_use]
    pub fn before_succession(&self) -> Self {
        let mut certificate = self.clone();
        while certificate.succession().is_some() {
            certificate.links.pop();
        }
        certificate
    }

    /// Returns the subject; `None` if the chain is empty.
    #[must_use]
    pub fn node(&self) -> Option<NodeId> {
        self.links.last().map(|link| link.node)
    }

    /// Returns the granted role; `None` if the chain is empty.
    #[must_use]
    pub fn role(&self) -> Option<Role> {
        self.links.last().map(Link::role)
    }

    /// Returns the time of issue; `None` if the chain is empty.
    #[must_use]
    pub fn issued(&self) -> Option<Wall> {
        self.links.last().map(|link| link.issued)
    }

    /// Returns the nodes of the chain except the subject.
    pub fn issuers(&self) -> impl Iterator<Item = NodeId> + '_ {
        let count = self.links.len().saturating_sub(1);
        self.links.iter().take(count).map(|link| link.node)
    }

    /// Returns the ids of the links signed by `issuer`.
    pub fn signed_by(&self, issuer: NodeId) -> impl Iterator<Item = LinkId> + '_ {
        self.issued_links()
            .filter(move |(signer, _)| *signer == issuer)
            .map(|(_, link)| link.id(self.cluster))
    }

    /// Returns the links after the first, with their issuers.
    fn issued_links(&self) -> impl Iterator<Item = (NodeId, &Link)> + '_ {
        self.issuers().zip(self.links.iter().skip(1))
    }

    /// Verifies the chain against `cluster` and returns the subject and the role that it claims.
    /// This ignores revocations; [`Revocations::role`] returns the effective role.
    ///
    /// # Errors
    ///
    /// Returns the first error in the chain, from the cluster key outwards.
    pub fn verify(
        &self,
        cluster: ClusterId,
        now: Wall,
    ) -> Result<(NodeId, Role), CertificateError> {
        self.verify_with(&mut VerifiedLinks::default(), cluster, now)
    }

    /// Verifies the chain like [`Self::verify`], but skips the signatures in `verified_links`.
    ///
    /// # Errors
    ///
    /// Returns the first error in the chain, from the cluster key outwards.
    pub fn verify_with(
        &self,
        verified_links: &mut VerifiedLinks,
        cluster: ClusterId,
        now: Wall,
    ) -> Result<(NodeId, Role), CertificateError> {
        if self.cluster != cluster {
            return Err(CertificateError::OtherCluster(self.cluster));
        }
        if self.links.is_empty() || self.links.len() > Self::MAX_LINKS {
            return Err(CertificateError::Length(self.links.len()));
        }

        // Each link must be signed by the subject of the previous link, and the first link by the
        // cluster key.
        let mut issuer = cluster.0;
        let mut subject = None;
        for link in &self.links {
            if link.issuer != issuer {
                return Err(CertificateError::BrokenChain);
            }
            if let Some((node, role)) = subject
                && role != Role::Admin
                && !link.is_succession()
            {
                return Err(CertificateError::IssuerNotAdmin(node));
            }

            link.verify(verified_links, cluster)?;
            if link.expires.is_some_and(|expires| now > expires) {
                return Err(CertificateError::Expired);
            }

            issuer = link.node.0;
            subject = Some((link.node, link.role()));
        }

        subject.ok_or(CertificateError::Length(0))
    }
}

impl Revocations {
    /// Returns the role that `certificate` grants after revocations, assuming valid signatures;
    /// `None` if the certificate is void.
    #[must_use]
    pub fn role(&self, certificate: &Certificate) -> Option<Role> {
        if self.has_left(certificate.node()?) {
            return None;
        }
        self.role_before_departure(certificate)
    }

    /// Returns the role like [`Self::role`], as if the subject had not left.
    #[must_use]
    pub fn role_before_departure(&self, certificate: &Certificate) -> Option<Role> {
        for (issuer, link) in certificate.issued_links() {
            // If the issuer is no longer an admin, its links are void, except those that its
            // revocation or departure lists.
            if let Some(valid_ids) = self.valid_links(issuer)
                && !valid_ids.contains(&link.id(certificate.cluster))
            {
                return None;
            }
            if link.is_succession() && !self.is_accepted(issuer, &link.id(certificate.cluster)) {
                return None;
            }
        }

        let subject_link = certificate.links.last()?;
        match self.limits.get(&subject_link.node) {
            Some(revocation) => revocation.role.map(|max_role| max_role.min(subject_link.role())),
            None => Some(subject_link.role()),
        }
    }

    /// Returns the part of `certificate` that this node accepts; `None` if the subject is no
    /// member.
    ///
    /// A succession that is not accepted yet is cut off, so the subject keeps its former role.
    #[must_use]
    pub fn valid_part(&self, certificate: &Certificate) -> Option<Certificate> {
        let parts = [certificate.clone(), certificate.before_succession()];
        parts.into_iter().find(|part| self.role(part).is_some())
    }

    /// Returns `true` if this node has accepted the succession `id`, or if an admin has vouched for
    /// it by listing it as valid in the successor's revocation.
    fn is_accepted(&self, successor: NodeId, id: &LinkId) -> bool {
        self.successions.contains_key(id)
            || self
                .limits
                .get(&successor)
                .is_some_and(|limit| limit.valid_links.contains(id))
    }

    /// Accepts the successions in the chain of `certificate`.
    pub fn accept_successions(&mut self, certificate: &Certificate) {
        for link in &certificate.links {
            if link.is_succession() {
                self.successions.insert(link.id(certificate.cluster), link.clone());
            }
        }
    }

    /// Returns the successions that were accepted here.
    pub fn successions(&self) -> impl Iterator<Item = &Link> {
        self.successions.values()
    }

    /// Returns the links of `issuer` that stay valid; `None` if all do.
    fn valid_links(&self, issuer: NodeId) -> Option<&BTreeSet<LinkId>> {
        if let Some(limit) = self.limits.get(&issuer)
            && limit.role != Some(Role::Admin)
        {
            return Some(&limit.valid_links);
        }

        self.departures.get(&issuer).map(|departure| &departure.valid_links)
    }

    /// Returns `true` unless a revocation or a departure keeps the node from being an admin.
    #[must_use]
    pub fn is_unlimited(&self, node: NodeId) -> bool {
        self.valid_links(node).is_none()
    }

    /// Returns `true` if the write `id`, which requires `role`, stays valid although `writer` was
    /// revoked or has left.
    #[must_use]
    pub fn keeps(&self, writer: NodeId, role: Role, id: &WriteId) -> bool {
        if self
            .limits
            .get(&writer)
            .is_some_and(|limit| limit.valid_writes.contains(id))
        {
            return true;
        }

        // A leaving node makes this list itself, and could put any write on it. So we also check
        // that its role permitted the write.
        let Some(departure) = self.departures.get(&writer) else {
            return false;
        };
        departure.valid_writes.contains(id)
            && self.role_before_departure(&departure.certificate) >= Some(role)
    }

    /// Returns `true` if the node was removed from the cluster.
    #[must_use]
    pub fn is_revoked(&self, node: NodeId) -> bool {
        self.limits
            .get(&node)
            .is_some_and(|revocation| revocation.role.is_none())
    }

    /// Returns `true` if the node left the cluster by itself; it may be admitted again.
    #[must_use]
    pub fn has_left(&self, node: NodeId) -> bool {
        self.departures.contains_key(&node)
    }

    /// Returns the [`Revocation::admission`] of a node.
    #[must_use]
    pub fn admission(&self, node: NodeId) -> u32 {
        self.limits.get(&node).map_or(0, |limit| limit.admission)
    }

    /// Sets the revocation of a node.
    pub fn insert(&mut self, node: NodeId, revocation: Arc<Revocation>) {
        self.limits.insert(node, revocation);
    }

    /// Sets the departure of a node.
    pub fn insert_departure(&mut self, node: NodeId, departure: Arc<Departure>) {
        self.departures.insert(node, departure);
    }
}

impl Link {
    /// Returns the granted role.
    #[must_use]
    pub fn role(&self) -> Role {
        self.role.into()
    }

    /// Returns `true` if the subject signed this link itself, to become an admin.
    #[must_use]
    pub fn is_succession(&self) -> bool {
        self.issuer == self.node.0 && self.role == StoredRole::Admin
    }

    fn id(&self, cluster: ClusterId) -> LinkId {
        let hash = blake3::Hasher::new()
            .update(&self.signed_bytes(cluster))
            .update(&self.signature.0)
            .finalize();

        // The default is never used, because the hash is twice as long as an id.
        hash.as_bytes().first_chunk().copied().unwrap_or_default()
    }

    fn sign(
        key: &SigningKey,
        cluster: ClusterId,
        node: NodeId,
        role: Role,
        serial: u64,
        issued: Wall,
        expires: Option<Wall>,
    ) -> Self {
        let issuer = key.verifying_key().to_bytes();
        // The signed bytes do not include this placeholder.
        let signature = NodeSignature([0; 64]);
        let role = role.into();
        let mut link = Self { node, role, serial, issued, expires, issuer, signature };

        link.signature = NodeSignature(key.sign(&link.signed_bytes(cluster)).to_bytes());
        link
    }

    fn verify(
        &self,
        verified_links: &mut VerifiedLinks,
        cluster: ClusterId,
    ) -> Result<(), CertificateError> {
        let signed_bytes = self.signed_bytes(cluster);
        let link_hash = blake3::Hasher::new()
            .update(&signed_bytes)
            .update(&self.signature.0)
            .finalize();
        if verified_links.0.contains(link_hash.as_bytes()) {
            return Ok(());
        }

        let signature = Signature::from_bytes(&self.signature.0);
        VerifyingKey::from_bytes(&self.issuer)
            .and_then(|key| key.verify_strict(&signed_bytes, &signature))
            .map_err(|_| CertificateError::BadSignature)?;

        verified_links.0.insert(*link_hash.as_bytes());
        Ok(())
    }

    fn signed_bytes(&self, cluster: ClusterId) -> Vec<u8> {
        let mut bytes = b"covey certificate 1".to_vec();
        bytes.extend(cluster.0);
        bytes.extend(self.node.0);
        bytes.push(self.role as u8);
        bytes.extend(self.serial.to_be_bytes());
        bytes.extend(self.issued.0.to_be_bytes());
        bytes.extend(self.expires.map_or(u64::MAX, |wall| wall.0).to_be_bytes());
        bytes.extend(self.issuer);
        bytes
    }
}

impl std::fmt::Debug for NodeSignature {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("NodeSignature(..)")
    }
}

impl Serialize for NodeSignature {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for NodeSignature {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        use serde::de::Error as _;

        let bytes = Vec::<u8>::deserialize(deserializer)?;
        let length = bytes.len();
        bytes
            .try_into()
            .map(Self)
            .map_err(|_| D::Error::invalid_length(length, &"64 bytes"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(seed: u8) -> SigningKey {
        SigningKey::from_bytes(&[seed; 32])
    }

    fn node(seed: u8) -> NodeId {
        NodeId(key(seed).verifying_key().to_bytes())
    }

    #[test]
    fn stored_operator_is_an_admin_with_a_valid_signature() {
        let (cluster, founder) = found_cluster();
        let mut operator = founder.issue(&key(2), node(3), Role::Worker, 7, Wall(20), None);
        let link = operator.links.last_mut().unwrap();
        link.role = StoredRole::Operator;
        link.signature = NodeSignature(key(2).sign(&link.signed_bytes(cluster)).to_bytes());
        let stored = crate::wire::to_bytes(&operator).unwrap();

        let operator: Certificate = crate::wire::from_bytes(&stored).unwrap();
        let admitted = operator.issue(&key(3), node(4), Role::Worker, 8, Wall(30), None);

        assert_eq!(operator.verify(cluster, Wall(40)), Ok((node(3), Role::Admin)));
        assert_eq!(admitted.verify(cluster, Wall(40)), Ok((node(4), Role::Worker)));
        assert_eq!(serde_json::from_str::<Role>("\"operator\"").unwrap(), Role::Admin);
    }

    fn found_cluster() -> (ClusterId, Certificate) {
        let certificate = Certificate::for_founder(&key(1), node(2), Wall(10));
        (certificate.cluster, certificate)
    }

    #[test]
    fn chain_of_admins_leads_back_to_the_cluster_key() {
        let (cluster, founder) = found_cluster();
        let second = founder.issue(&key(2), node(3), Role::Admin, 7, Wall(20), None);
        let third = second.issue(&key(3), node(4), Role::Worker, 8, Wall(30), None);

        assert_eq!(third.verify(cluster, Wall(40)), Ok((node(4), Role::Worker)));
    }

    #[test]
    fn worker_cannot_admit_anyone() {
        let (cluster, founder) = found_cluster();
        let worker = founder.issue(&key(2), node(3), Role::Worker, 7, Wall(20), None);
        let forged = worker.issue(&key(3), node(4), Role::Admin, 8, Wall(30), None);

        assert_eq!(
            forged.verify(cluster, Wall(40)),
            Err(CertificateError::IssuerNotAdmin(node(3)))
        );
    }

    #[test]
    fn succession_grants_nothing_until_it_is_accepted() {
        let (cluster, founder) = found_cluster();
        let worker = founder.issue(&key(2), node(3), Role::Worker, 7, Wall(20), None);
        let successor = worker.with_succession(&key(3), 0);
        let admitted = successor.issue(&key(3), node(4), Role::Worker, 8, Wall(30), None);
        let mut revocations = Revocations::default();
        let roles = |revocations: &Revocations| {
            [&successor, &admitted].map(|certificate| revocations.role(certificate))
        };
        assert_eq!(roles(&revocations), [None, None]);

        revocations.accept_successions(&successor);

        assert_eq!(roles(&revocations), [Some(Role::Admin), Some(Role::Worker)]);
        assert_eq!(admitted.verify(cluster, Wall(40)), Ok((node(4), Role::Worker)));
        assert_eq!(successor.before_succession(), worker);
    }

    #[test]
    fn successor_is_a_member_by_its_former_certificate_until_it_is_accepted() {
        let (_, founder) = found_cluster();
        let worker = founder.issue(&key(2), node(3), Role::Worker, 7, Wall(20), None);
        let successor = worker.with_succession(&key(3), 0);
        let admitted = successor.issue(&key(3), node(4), Role::Worker, 8, Wall(30), None);
        let mut revocations = Revocations::default();
        assert_eq!(revocations.valid_part(&successor), Some(worker));
        assert_eq!(revocations.valid_part(&admitted), None);

        revocations.accept_successions(&successor);

        assert_eq!(revocations.valid_part(&successor), Some(successor));
    }

    #[test]
    fn stranger_cannot_extend_the_chain_of_a_member_by_a_succession() {
        let (cluster, founder) = found_cluster();

        let forged = founder.with_succession(&key(9), 0);

        assert_eq!(forged.verify(cluster, Wall(40)), Err(CertificateError::BrokenChain));
    }

    #[test]
    fn changed_role_breaks_the_signature() {
        let (cluster, mut founder) = found_cluster();
        founder.links[0].role = StoredRole::Observer;

        assert_eq!(founder.verify(cluster, Wall(40)), Err(CertificateError::BadSignature));
    }

    #[test]
    fn revoked_admin_vouches_only_for_its_existing_members() {
        let (_, founder) = found_cluster();
        let second = founder.issue(&key(2), node(3), Role::Admin, 7, Wall(20), None);
        let third = second.issue(&key(3), node(4), Role::Worker, 8, Wall(30), None);
        let forged = founder.issue(&key(2), node(5), Role::Admin, 9, Wall(20), None);
        let mut revocations = Revocations::default();

        let valid_links = second.signed_by(node(2)).collect();
        revocations.insert(node(2), Arc::new(Revocation { valid_links, ..Revocation::default() }));

        assert_eq!(revocations.role(&founder), None);
        assert_eq!(revocations.role(&second), Some(Role::Admin));
        assert_eq!(revocations.role(&third), Some(Role::Worker));
        assert_eq!(revocations.role(&forged), None);
    }

    #[test]
    fn lowered_role_holds_for_every_certificate_that_the_node_ever_had() {
        let (_, founder) = found_cluster();
        let second = founder.issue(&key(2), node(3), Role::Admin, 7, Wall(20), None);
        let forged = second.issue(&key(3), node(5), Role::Admin, 9, Wall(20), None);
        let mut revocations = Revocations::default();

        let worker = Revocation { role: Some(Role::Worker), ..Revocation::default() };
        revocations.insert(node(3), Arc::new(worker));

        assert_eq!(revocations.role(&second), Some(Role::Worker));
        assert_eq!(revocations.role(&forged), None);
        let admin = Revocation { role: Some(Role::Admin), ..Revocation::default() };
        revocations.insert(node(3), Arc::new(admin));
        assert_eq!(revocations.role(&second), Some(Role::Admin));
    }

    #[test]
    fn backup_of_an_admin_that_left_admits_nobody() {
        let (_, founder) = found_cluster();
        let earlier = founder.issue(&key(2), node(3), Role::Admin, 7, Wall(20), None);
        let departure = Departure {
            certificate: founder.clone(),
            valid_links: earlier.signed_by(node(2)).collect(),
            valid_writes: BTreeSet::new(),
            is_retirement: false,
        };
        let mut revocations = Revocations::default();
        revocations.insert_departure(node(2), Arc::new(departure));

        let later = founder.issue(&key(2), node(5), Role::Admin, 9, Wall(30), None);

        let roles = [&founder, &earlier, &later].map(|certificate| revocations.role(certificate));
        assert_eq!(roles, [None, Some(Role::Admin), None]);
    }

    #[test]
    fn departure_neither_lifts_nor_narrows_the_limit_of_an_admin() {
        let (_, founder) = found_cluster();
        let second = founder.issue(&key(2), node(3), Role::Admin, 7, Wall(20), None);
        let forged = founder.issue(&key(2), node(5), Role::Admin, 9, Wall(20), None);
        let mut revocations = Revocations::default();
        let limit = Revocation {
            role: Some(Role::Worker),
            valid_links: second.signed_by(node(2)).collect(),
            valid_writes: [[1; 16]].into(),
            admission: 0,
        };
        revocations.insert(node(2), Arc::new(limit));

        let departure = Departure {
            certificate: founder.clone(),
            valid_links: forged.signed_by(node(2)).collect(),
            valid_writes: [[2; 16]].into(),
            is_retirement: false,
        };
        revocations.insert_departure(node(2), Arc::new(departure));

        let roles = [&founder, &second, &forged].map(|certificate| revocations.role(certificate));
        assert_eq!(roles, [None, Some(Role::Admin), None]);
        assert!(revocations.keeps(node(2), Role::Admin, &[1; 16]));
        assert!(revocations.keeps(node(2), Role::Worker, &[2; 16]));
        assert!(!revocations.keeps(node(2), Role::Admin, &[2; 16]));
    }

    #[test]
    fn certificate_ends_at_its_expiry() {
        let (cluster, founder) = found_cluster();
        let guest = founder.issue(&key(2), node(3), Role::Worker, 7, Wall(20), Some(Wall(30)));

        assert!(guest.verify(cluster, Wall(30)).is_ok());
        assert_eq!(guest.verify(cluster, Wall(31)), Err(CertificateError::Expired));
    }

    #[test]
    fn certificate_of_another_cluster_is_refused() {
        let (_, founder) = found_cluster();
        let other_cluster = ClusterId(key(9).verifying_key().to_bytes());

        assert_eq!(
            founder.verify(other_cluster, Wall(40)),
            Err(CertificateError::OtherCluster(founder.cluster))
        );
    }
}
