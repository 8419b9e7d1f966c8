//! The cluster's certificate authority for HTTPS, and the list of nodes that have its private key.
//!
//! Every member knows the authority, but only admins get its private key. A key cannot be taken
//! back, so the cluster records who was given it, and asks for a new authority when one of these
//! nodes is no longer an admin.

use std::sync::Arc;

use covey_types::{alert::Subject, certificate::Role, ids::NodeId, time::Now};

use crate::{
    node::Node,
    problems::{ProblemKind, ProblemView, Remedy},
    records::{SharedKey, SharedValue, TlsAuthority},
};

impl Node {
    /// Returns the certificate authority of the cluster.
    #[must_use]
    pub fn tls_authority(&self) -> Option<Arc<TlsAuthority>> {
        let value = self.gossip.shared().get(&SharedKey::TlsAuthority)?;
        let SharedValue::TlsAuthority(authority) = value else {
            return None;
        };
        Some(Arc::clone(authority))
    }

    /// Returns the nodes that were given the key of the current authority.
    #[must_use]
    pub fn tls_key_custodians(&self) -> Vec<NodeId> {
        let Some(authority) = self.tls_authority() else {
            return Vec::new();
        };

        // Shared values are sorted, so this range covers all nodes for this authority.
        let first = SharedKey::TlsKeyCustodian(authority.id, NodeId([0; 32]));
        let last = SharedKey::TlsKeyCustodian(authority.id, NodeId([u8::MAX; 32]));

        let mut custodians = Vec::new();
        for entry in self.gossip.shared().range(first..=last) {
            if let (SharedKey::TlsKeyCustodian(_, node), SharedValue::TlsKeyCustodian) = entry {
                custodians.push(*node);
            }
        }
        custodians
    }

    /// Shares an authority whose key this node holds, or deletes the authority for `None`.
    pub(super) fn set_tls_authority(&mut self, now: Now, authority: Option<Box<TlsAuthority>>) {
        let value = match authority {
            Some(authority) => {
                self.add_tls_key_custodian(now, authority.id, self.me);
                SharedValue::TlsAuthority(Arc::from(authority))
            }
            None => SharedValue::Deleted,
        };

        self.gossip.share(now, SharedKey::TlsAuthority, value, &mut self.out);
    }

    pub(super) fn add_tls_key_custodian(&mut self, now: Now, authority: u64, node: NodeId) {
        let key = SharedKey::TlsKeyCustodian(authority, node);
        self.gossip
            .share(now, key, SharedValue::TlsKeyCustodian, &mut self.out);
    }

    /// Returns a problem if a node that has the authority's key is no longer an admin.
    pub(super) fn tls_problem(&self) -> Option<ProblemView> {
        if self
            .tls_key_custodians()
            .iter()
            .all(|node| self.roster.role(*node) == Some(Role::Admin))
        {
            return None;
        }

        let text = "The cluster's certificate should be replaced";
        let subject = Subject::Cluster(self.cluster());
        let problem = ProblemView::new(ProblemKind::SecretExposed, subject, text).detail(
            "A computer that is no longer an admin had its key, so it could pretend to be your \
             agents or the panel.",
        );
        Some(problem.remedy(Remedy::view_https()))
    }
}
