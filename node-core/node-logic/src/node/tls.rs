//! Certificate authority for HTTPS as a shared value, and the record of the holders of its key.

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
        let [first, last] =
            [0, u8::MAX].map(|byte| SharedKey::TlsKeyHolder(authority.id, NodeId([byte; 32])));
        let holders = self.gossip.shared().range(first..=last).filter_map(|entry| match entry {
            (SharedKey::TlsKeyHolder(_, node), SharedValue::TlsKeyHolder) => Some(*node),
            _ => None,
        });
        holders.collect()
    }

    pub(super) fn set_tls_authority(&mut self, now: Now, authority: Option<Box<TlsAuthority>>) {
        if let Some(authority) = &authority {
            self.add_tls_key_holder(now, authority.id, self.me);
        }
        let value =
            authority.map(Arc::from).map_or(SharedValue::Deleted, SharedValue::TlsAuthority);
        self.gossip.share(now, SharedKey::TlsAuthority, value, &mut self.out);
    }

    pub(super) fn add_tls_key_holder(&mut self, now: Now, authority: u64, node: NodeId) {
        let key = SharedKey::TlsKeyHolder(authority, node);
        self.gossip.share(now, key, SharedValue::TlsKeyHolder, &mut self.out);
    }

    /// Returns the problem of an authority whose key a former admin had.
    pub(super) fn tls_problem(&self) -> Option<ProblemView> {
        let is_admin = |node: &NodeId| self.roster.role(*node) == Some(Role::Admin);
        if self.tls_key_holders().iter().all(is_admin) {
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
