//! Nodes on which the agents would continue after the loss of their hosts.
//!
//! These are forecasts for display; supervision decides about real takeovers. A node is named only
//! if it has the agent's images, and the agent's data would survive the loss.

use std::collections::BTreeMap;

use covey_types::ids::{Name, NodeId};

use crate::{
    node::{Node, TakeoverView},
    records::ReplicationStatus,
    supervision::{FailoverTarget, Lineage, data_record, desired_state},
};

impl Node {
    /// Returns the node that would take over each hosted agent, as [`Self::failover_targets`] does
    /// for one host.
    ///
    /// This runs placement once for every agent, so callers keep the result.
    #[must_use]
    pub fn takeovers(&self) -> BTreeMap<Name, NodeId> {
        let nodes = self.nodes();
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);

        let mut takeovers = BTreeMap::new();
        for host in nodes.iter().map(|node| node.id) {
            for FailoverTarget { name, to, .. } in inputs.failover_targets(host) {
                let Some(to) = to else { continue };

                let status = self.data_status(&name);
                let data_at_risk =
                    status.and_then(|status| self.stake_on(host, &name, &status, &nodes));
                if data_at_risk.is_none()
                    && self.has_images(&name, to)
                    && self.has_copy(&name, host)
                {
                    takeovers.insert(name, to);
                }
            }
        }

        takeovers
    }

    /// Returns `true` if an online member other than `host` has a recent enough snapshot of an
    /// agent, or if the agent has no data.
    pub(super) fn has_copy(&self, name: &Name, host: NodeId) -> bool {
        if self.spec(name).is_none_or(|spec| spec.data.is_none()) {
            return true;
        }

        let lineage = Lineage::of(name, self.local_view());
        if lineage.is_synchronous() {
            let status = lineage.replication().map(|record| &record.status);
            return matches!(status, Some(ReplicationStatus::InSync { .. }));
        }

        let Some(record) = lineage.record(host) else {
            return false;
        };
        let Some(head) = lineage.head_version() else {
            return false;
        };
        if head.is_empty() {
            // There is nothing to copy, provided that the host has just checked that the folder is
            // still empty.
            return !record.is_unverified;
        }

        // A copy may lag behind, but no further than the version that the host names as acceptable.
        // A copy of the empty folder with which the agent began never counts.
        let oldest_acceptable = record.current.as_ref().unwrap_or(&head);
        lineage
            .present()
            .filter(|(node, _)| *node != host)
            .flat_map(|(_, other)| other.intact_tips())
            .any(|tip| !tip.version.is_empty() && tip.version.descends_from(oldest_acceptable))
    }

    /// Returns the takeover of an agent by `node`.
    #[must_use]
    pub fn takeover_view(&self, name: &Name, node: NodeId) -> TakeoverView {
        // The record may also hold snapshots of a removed agent of the same name.
        let has_copy = data_record(&self.gossip, node, name).is_some_and(|record| {
            let set = desired_state(&self.gossip, name).map(|desired| desired.intent.data_set);
            record.tips.iter().any(|tip| Some(tip.version.set) == set)
        });

        TakeoverView { node, has_copy }
    }
}
