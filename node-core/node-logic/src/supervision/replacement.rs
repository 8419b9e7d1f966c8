//! State of a replacement of an agent's files, as every node derives it.
//!
//! A restore or a rollback *replaces* the files in an agent's data folder. The order is a shared
//! value, which the executing node overwrites with the outcome. An order *lapses* if another node
//! takes over the data first, or if the agent is recreated with new data. Executing it that late
//! would undo work that the user did not know about.

use covey_types::{
    hlc::Stamp,
    ids::{Name, NodeId},
};

use crate::{
    gossip::GossipState,
    records::{ReplacementOrder, ReplacementRecord, SharedKey, SharedValue},
    supervision::{Lineage, LocalView},
};

/// Returns the latest replacement of an agent's files, with the time and author of that record.
pub(crate) fn replacement_of<'a>(
    gossip: &'a GossipState,
    name: &Name,
) -> Option<(Stamp, &'a ReplacementRecord)> {
    let key = SharedKey::Replacement(name.clone());
    let SharedValue::Replacement(record) = gossip.shared().get(&key)? else {
        return None;
    };
    Some((gossip.shared().stamp(&key)?, &**record))
}

/// Returns the order that has no outcome yet, with the node that gave it.
pub(crate) fn open_order<'a>(
    gossip: &'a GossipState,
    name: &Name,
) -> Option<(NodeId, &'a ReplacementOrder)> {
    let (stamp, ReplacementRecord::Ordered(order)) = replacement_of(gossip, name)? else {
        return None;
    };
    Some((stamp.node, &**order))
}

/// Whether the agent's data has been taken over or recreated since the order was given.
pub(crate) fn has_lapsed(order: &ReplacementOrder, lineage: &Lineage<'_>) -> bool {
    let primary = lineage.primary().map(|primary| (primary.node, primary.term));
    !lineage.is_current(&order.head) || primary != order.primary
}

/// Returns the online node that has prepared a replacement, but not published its snapshot yet.
/// For a rollback, the executor is returned as soon as the order exists.
pub(super) fn replacing_node(
    name: &Name,
    lineage: &Lineage<'_>,
    view: LocalView<'_>,
) -> Option<NodeId> {
    let (stamp, record) = replacement_of(view.gossip, name)?;
    let (node, id) = match record {
        ReplacementRecord::Ordered(order) if !has_lapsed(order, lineage) => {
            // A rollback also brings back an older program, which must not start on the newer
            // files. The agent is therefore held back even before the replacement is prepared.
            let is_rollback = order.replacement.fork.is_some();
            if is_rollback && view.membership.is_present(order.executor) {
                return Some(order.executor);
            }
            (order.executor, order.replacement.id)
        }
        // We may hear of the success before we hear of the resulting snapshot. The agent has to
        // wait for that snapshot, so check the executor's own record below.
        ReplacementRecord::Done { id, .. } => (stamp.node, *id),
        ReplacementRecord::Ordered(_) | ReplacementRecord::Failed { .. } => return None,
    };

    let stage = lineage.record(node)?.replacement?;
    let is_prepared = stage.id() == id && stage.prepared_tree().is_some();
    if is_prepared && view.membership.is_present(node) {
        Some(node)
    } else {
        None
    }
}
