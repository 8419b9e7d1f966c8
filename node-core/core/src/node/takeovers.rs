//! Nodes on which the agents would continue after the loss of their hosts.

use std::collections::BTreeMap;

use covey_types::ids::{Name, NodeId};

use crate::{
    node::{Node, TakeoverView},
    supervision::{FailoverTarget, data_record, desired_state},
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
                if let Some(to) = to.filter(|_| stake.is_none()) {
                    takeovers.insert(name, to);
                }
            }
        }
        takeovers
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
