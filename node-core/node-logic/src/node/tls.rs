//! Certificate authority for HTTPS as a shared value, and the record of the holders of its key.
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
        let SharedValue::TlsAuthority(authority) = value else { return None };
        Some(Arc::clone(authority))
    }

    /// Returns the nodes that were given the key of the present authority.
    #[must_use]
    pub fn tls_key_holders(&self) -> Vec<NodeId> {
        let Some(authority) = self.tls_authority() else { return Vec::new() };
        let first = SharedKey::TlsKeyHolder(authority.id, NodeId([0; 32]));
        let last = SharedKey::TlsKeyHolder(authority.id, NodeId([u8::MAX; 32]));

        let mut holders = Vec::new();
        for entry in self.gossip.shared().range(first..=last) {
            if let (SharedKey::TlsKeyHolder(_, node), SharedValue::TlsKeyHolder) = entry {
                holders.push(*node);
            }
        }
        holders
    }

    /// Shares an authority whose key this node holds, or deletes the authority for `None`.
    pub(super) fn set_tls_authority(&mut self, now: Now, authority: Option<Box<TlsAuthority>>) {
        let value = match authority {
            Some(authority) => {
                self.add_tls_key_holder(now, authority.id, self.me);
                SharedValue::TlsAuthority(Arc::from(authority))
            }
            None => SharedValue::Deleted,
        };

        self.gossip.share(now, SharedKey::TlsAuthority, value, &mut self.out);
    }

    pub(super) fn add_tls_key_holder(&mut self, now: Now, authority: u64, node: NodeId) {
        let key = SharedKey::TlsKeyHolder(authority, node);
        self.gossip.share(now, key, SharedValue::TlsKeyHolder, &mut self.out);
    }

    /// Returns the problem of an authority whose key a former admin had.
    pub(super) fn tls_problem(&self) -> Option<ProblemView> {
        if self.tls_key_holders().iter().all(|node| self.roster.role(*node) == Some(Role::Admin)) {
            return None;
        }

        let text = "The certificate of the cluster should be replaced";
        let subject = Subject::Cluster(self.cluster());
        let problem = ProblemView::new(ProblemKind::TlsKeyExposed, subject, text).detail(
            "A computer that is no longer an admin had its key, and could pose as your agents and \
             as the panel.",
        );
        Some(problem.remedy(Remedy::view_https()))
    }
}
