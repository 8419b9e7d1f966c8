//! Agents that leave a node whose disk has failed (invariant D10 in `data_folders`).
//!
//! The node stays online, so the failure detector sees nothing. The node itself therefore *steps
//! down* for each agent that another member can continue: it writes a shared value, which stops the
//! agent and excludes the node. If the last snapshot succeeds, the rest is an ordinary move.
//! Otherwise the node counts as lost for that agent's data, and the rules of a takeover apply.
//!
//! The value outlasts a restart of the node, because the other members store it. Only a person
//! deletes it, because a disk that has failed once is likely to fail again.

use covey_types::{
    disk_fault::DiskFault,
    ids::{Name, NodeId},
};

use crate::{
    gossip::GossipState,
    records::{DataRecord, NodeRecord, NodeRecordKey, SharedKey, SharedValue, StepDown},
    supervision::{desired_state, status_of},
};

/// Returns the failing disks that `node` reports.
pub(crate) fn disk_faults(gossip: &GossipState, node: NodeId) -> &[DiskFault] {
    match gossip.record_of(node, &NodeRecordKey::DiskFaults) {
        Some(NodeRecord::DiskFaults(faults)) => faults,
        _ => &[],
    }
}

/// Returns the decision by which the agent `name` stays off `node`.
pub(crate) fn step_down<'a>(
    gossip: &'a GossipState,
    node: NodeId,
    name: &Name,
) -> Option<&'a StepDown> {
    let SharedValue::StepDown(step_down) =
        gossip.shared().get(&SharedKey::StepDown(node, name.clone()))?
    else {
        return None;
    };
    let is_current = desired_state(gossip, name)?.intent.data_set == step_down.set;
    (is_current && !step_down.is_fence).then_some(step_down)
}

/// Iterates over the agents that stay off a node, each with that node and the decision.
pub(crate) fn step_downs(gossip: &GossipState) -> impl Iterator<Item = (NodeId, &Name, &StepDown)> {
    // The keys of step-downs follow those of drills.
    let values = gossip.shared().range(SharedKey::Drill(NodeId([u8::MAX; 32]))..);
    values.filter_map(|(key, _)| match key {
        SharedKey::StepDown(node, name) => Some((*node, name, step_down(gossip, *node, name)?)),
        _ => None,
    })
}

/// Returns `true` if the online member `node` counts as offline for the data of `name`, of which it
/// publishes `record`.
pub(super) fn is_out_of_order(
    gossip: &GossipState,
    node: NodeId,
    name: &Name,
    record: &DataRecord,
    primary: Option<NodeId>,
) -> bool {
    if primary != Some(node) {
        return disk_faults(gossip, node).iter().any(|fault| fault.has_snapshots);
    }

    // A primary must have stopped the agent, and tried its last snapshot.
    record.failure.is_some()
        && record.folder.as_ref().is_some_and(|folder| folder.is_open())
        && step_down(gossip, node, name).is_some()
        && status_of(gossip, node, name).is_none_or(|status| !status.phase.is_active())
}
