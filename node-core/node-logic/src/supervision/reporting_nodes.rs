//! Index from each agent to the nodes that report it.
//!
//! Several nodes may report one agent: during a move, after a partition, or because the record of
//! an offline node remains. The host is the one online node whose report counts. The index also
//! remembers agents whose new records are still in transit, so that they are not started twice.

use std::collections::BTreeMap;

use covey_types::{
    agent::{AgentPhase, AgentStatus},
    ids::{Name, NodeId},
    time::Instant,
};

use crate::{
    gossip::GossipState,
    records::{ForwardingRecord, NodeRecord, NodeRecordKey},
    supervision::{LocalView, desired_state},
};

/// Nodes that report agents, online or not.
#[derive(Debug, Default)]
pub struct ReportingNodes {
    /// Hosting nodes, rarely more than one per agent.
    nodes: BTreeMap<Name, Vec<NodeId>>,
    /// Number of agents that each node reports.
    counts: BTreeMap<NodeId, u32>,
    /// Forwarding records of moved agents. They are copied here because the source node loses its
    /// records when it restarts.
    moved: BTreeMap<Name, Forwarding>,
    /// Stacks of containers whose node has just restarted, and has not yet reported whether they
    /// still run.
    returning: BTreeMap<Name, ReturningHost>,
}

#[derive(Debug)]
struct Forwarding {
    record: ForwardingRecord,
    received_at: Instant,
}

#[derive(Debug)]
struct ReturningHost {
    node: NodeId,
    returned_at: Instant,
}

impl ReportingNodes {
    /// Records whether `node` hosts `name`; returns the number of agents on `node`, before and
    /// after.
    pub fn record_hosting(&mut self, node: NodeId, name: &Name, is_hosted: bool) -> (u32, u32) {
        let count = self.counts.entry(node).or_default();
        let before = *count;

        let hosts = self.nodes.entry(name.clone()).or_default();
        match hosts.iter().position(|host| *host == node) {
            Some(index) if !is_hosted => {
                hosts.swap_remove(index);
                *count = before.saturating_sub(1);
            }
            None if is_hosted => {
                hosts.push(node);
                *count = before + 1;
            }
            _ => {}
        }
        if hosts.is_empty() {
            self.nodes.remove(name);
        }

        (before, *count)
    }

    /// Records the target of a moved agent, as reported by its source.
    pub fn record_target(&mut self, origin: NodeId, name: &Name, view: LocalView<'_>) {
        let key = NodeRecordKey::Forwarding(name.clone());
        if let Some(NodeRecord::Forwarding(record)) = view.gossip.record_of(origin, &key) {
            let forwarding = Forwarding { record: *record, received_at: view.now.at };
            self.moved.insert(name.clone(), forwarding);
        }
    }

    /// Stops waiting for moved agents and restarted nodes that have reported, or should have.
    pub fn sweep(&mut self, view: LocalView<'_>) {
        self.moved.retain(|_, forwarding| forwarding.is_under_way(view));
        self.returning
            .retain(|_, host| view.now.at.since(host.returned_at) < ForwardingRecord::LIFETIME);
    }

    /// Handles the disappearance of an agent from the records of `node`.
    ///
    /// A node that restarts begins with empty records, although the containers of its stacks may
    /// still be running. We remember such stacks, so that they are not started a second time.
    pub(super) fn record_withdrawal(&mut self, node: NodeId, name: &Name, view: LocalView<'_>) {
        if !has_no_records_yet(node, view) {
            return;
        }

        if let Some(desired) = desired_state(view.gossip, name)
            && desired.spec.outlives_node()
        {
            self.returning
                .insert(name.clone(), ReturningHost { node, returned_at: view.now.at });
        }
    }

    /// Forgets the stacks that `record_withdrawal` remembered for a restarted `node`. Called once
    /// its new records have arrived, because they say which stacks still run.
    pub(super) fn forget_returning_stacks(&mut self, node: NodeId) {
        self.returning.retain(|_, host| host.node != node);
    }

    /// Returns the restarted node on which the stack `name` may still be running.
    pub(super) fn returning_host(&self, name: &Name) -> Option<NodeId> {
        self.returning.get(name).map(|host| host.node)
    }

    /// Returns `true` if `name` was moved to an online node that has not reported since.
    #[must_use]
    pub fn is_moving(&self, name: &Name, view: LocalView<'_>) -> bool {
        self.moved
            .get(name)
            .is_some_and(|forwarding| forwarding.is_under_way(view))
    }

    /// Returns the number of agents on `node`.
    #[must_use]
    pub fn count(&self, node: NodeId) -> u32 {
        self.counts.get(&node).copied().unwrap_or(0)
    }

    /// Returns every node that reports `name`, with the status.
    pub fn all<'a>(
        &self,
        name: &Name,
        gossip: &'a GossipState,
    ) -> impl Iterator<Item = (NodeId, &'a AgentStatus)> {
        let nodes = self.nodes.get(name).map(Vec::as_slice).unwrap_or_default();
        nodes
            .iter()
            .filter_map(|node| Some((*node, status_of(gossip, *node, name)?)))
    }

    /// Returns the online host of `name`, with the status. If several nodes report the agent, an
    /// active instance ranks first, then the higher epoch.
    #[must_use]
    pub fn host_of<'a>(
        &self,
        name: &Name,
        view: LocalView<'a>,
    ) -> Option<(NodeId, &'a AgentStatus)> {
        self.all(name, view.gossip)
            .filter(|(node, _)| view.membership.is_present(*node))
            .max_by_key(|(node, status)| (rank(status.phase), status.epoch, *node))
    }

    /// Returns the online node that prepares to receive the state of `name`.
    #[must_use]
    pub fn migration_target(&self, name: &Name, view: LocalView<'_>) -> Option<NodeId> {
        self.all(name, view.gossip)
            .filter(|(_, status)| status.phase == AgentPhase::Arriving)
            .map(|(node, _)| node)
            .find(|node| view.membership.is_present(*node))
    }
}

impl Forwarding {
    /// Whether we are still waiting for the target to report the agent. The wait also ends if the
    /// target goes offline or takes too long.
    fn is_under_way(&self, view: LocalView<'_>) -> bool {
        let ForwardingRecord { to, version: awaited_version } = self.record;
        let has_reported = view
            .gossip
            .agent_records_version(to)
            .is_some_and(|version| version >= awaited_version);

        view.now.at.since(self.received_at) < ForwardingRecord::LIFETIME
            && view.membership.is_present(to)
            && !has_reported
    }
}

/// Returns `true` for a member of which no record about agents has arrived since it started.
pub(super) fn has_no_records_yet(node: NodeId, view: LocalView<'_>) -> bool {
    let records = view.gossip.agent_records_version(node);
    view.roster.role(node).is_some() && records.is_none_or(|records| records.version == 0)
}

/// Returns the status of an agent, as reported by `node`.
#[must_use]
pub fn status_of<'a>(
    gossip: &'a GossipState,
    node: NodeId,
    name: &Name,
) -> Option<&'a AgentStatus> {
    match gossip.record_of(node, &NodeRecordKey::Agent(name.clone()))? {
        NodeRecord::Agent(status) => Some(status),
        _ => None,
    }
}

/// Ranks nodes that report the same agent: a moving agent counts at its source until it runs at its
/// target.
fn rank(phase: AgentPhase) -> u8 {
    match phase {
        AgentPhase::Running | AgentPhase::Migrating => 2,
        AgentPhase::Starting | AgentPhase::Stopping => 1,
        AgentPhase::Arriving
        | AgentPhase::BackingOff
        | AgentPhase::Finished
        | AgentPhase::Failed => 0,
    }
}

/// Returns `true` if a node has published that it is shutting down.
#[must_use]
pub(crate) fn is_leaving(view: LocalView<'_>, node: NodeId) -> bool {
    let record = view.gossip.record_of(node, &NodeRecordKey::Migration);
    matches!(record, Some(NodeRecord::Migration(moves)) if moves.leaving)
}
