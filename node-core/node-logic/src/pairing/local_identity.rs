//! Identity of a node during pairing: name, cluster and certificate.
//!
//! Pairing has no access to the list of members, so the node passes it this summary whenever
//! something in it changes. It is all that pairing needs to introduce the node, and to issue and
//! check certificates.

use std::collections::BTreeSet;

use covey_types::{
    certificate::{Certificate, Revocations, Role},
    ids::{ClusterId, NodeId},
    time::Wall,
};
use ed25519_dalek::SigningKey;

use crate::message::{Hello, LogVersion, Refusal};

/// Identity of this node and its cluster, as provided by membership.
#[derive(Clone)]
pub struct LocalIdentity {
    /// Name of the node, chosen by a user.
    pub name: String,
    pub cluster_name: String,
    /// Time of the cluster's foundation.
    pub founded: Wall,
    pub version: String,
    /// `linux`, `macos`, `windows`.
    pub os: String,
    pub log: LogVersion,
    /// Proof of membership; names the cluster.
    pub certificate: Certificate,
    /// Private key of the node, which signs the certificates that it issues.
    pub key: SigningKey,
    /// Addresses of the node on the fabric, the network that only members may enter.
    pub addresses: Vec<String>,
    /// Every member of the cluster, including the node.
    pub members: BTreeSet<NodeId>,
    /// Revocations of removed and demoted nodes.
    pub revoked: Revocations,
}

impl LocalIdentity {
    pub(super) const fn cluster(&self) -> ClusterId {
        self.certificate.cluster
    }

    /// Returns the message by which this node introduces itself to nearby nodes.
    pub(super) fn hello(&self) -> Hello {
        Hello {
            name: self.name.clone(),
            cluster: self.cluster(),
            cluster_name: self.cluster_name.clone(),
            founded: self.founded,
            members: u16::try_from(self.members.len()).unwrap_or(u16::MAX).max(1),
            admits: self.admits(),
            version: self.version.clone(),
            os: self.os.clone(),
            log: self.log,
        }
    }

    /// Returns `true` if this node may issue certificates at `wall`.
    pub(super) fn may_admit(&self, wall: Wall) -> bool {
        self.admits() && self.certificate.verify(self.cluster(), wall).is_ok()
    }

    /// Whether this node is an admin, and its certificate chain is short enough to be extended by
    /// one more link for a new member.
    fn admits(&self) -> bool {
        let has_room = self.certificate.links.len() < Certificate::MAX_LINKS;
        has_room && self.revoked.role(&self.certificate) == Some(Role::Admin)
    }

    /// Checks that `certificate` makes `node` a member of this cluster.
    pub(super) fn check_member(
        &self,
        wall: Wall,
        node: NodeId,
        certificate: &Certificate,
    ) -> Result<(), Refusal> {
        let (subject, _) = certificate
            .verify(self.cluster(), wall)
            .map_err(|_| Refusal::BadCertificate)?;
        if subject != node {
            return Err(Refusal::BadCertificate);
        }
        if self.revoked.valid_part(certificate).is_none() {
            return Err(Refusal::Revoked);
        }

        Ok(())
    }
}

impl std::fmt::Debug for LocalIdentity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LocalIdentity")
            .field("name", &self.name)
            .field("certificate", &self.certificate)
            .field("members", &self.members)
            .field("revoked", &self.revoked)
            .finish_non_exhaustive()
    }
}
