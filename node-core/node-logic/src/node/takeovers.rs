//! Nodes on which the agents would continue after the loss of their hosts.

use std::collections::BTreeMap;

use covey_types::ids::{Name, NodeId};

use crate::{
    node::{Node, TakeoverView},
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
                let status = self.data_status(&name);
                let stake = status.and_then(|status| self.stake_on(host, &name, &status, &nodes));
                let to = to.filter(|to| self.has_images(&name, *to));
                if let Some(to) = to.filter(|_| stake.is_none() && self.has_copy(&name, host)) {
                    takeovers.insert(name, to);
                }
            }
        }
        takeovers
    }

    /// Returns `true` unless an agent has data of which no present member besides `host` has a
    /// current snapshot. The empty folder of a first start does not stand for later files.
    pub(super) fn has_copy(&self, name: &Name, host: NodeId) -> bool {
        if self.spec(name).is_none_or(|spec| spec.data.is_none()) {
            return true;
        }
        let lineage = Lineage::of(name, self.local_view());
        let Some(record) = lineage.record(host) else { return false };
        let Some(head) = lineage.head_version() else { return false };
        if head.is_empty() {
            return !record.is_unverified;
        }

        let oldest = record.current.as_ref().unwrap_or(&head);
        let others = lineage.present().filter(|(node, _)| *node != host);
        let mut copies = others.flat_map(|(_, other)| other.intact_tips()).map(|tip| &tip.version);
        copies.any(|copy| !copy.is_empty() && copy.descends_from(oldest))
    }

    /// Returns the takeover of an agent by `node`, with the newest snapshot there.
    #[must_use]
    pub fn takeover_view(&self, name: &Name, node: NodeId) -> TakeoverView {
        let snapshot_at = data_record(&self.gossip, node, name).and_then(|record| {
            let set = desired_state(&self.gossip, name)?.intent.data_set;
            record.tips.iter().filter(|tip| tip.version.set == set).map(|tip| tip.taken).max()
        });
        TakeoverView { node, snapshot_at }
    }
}
