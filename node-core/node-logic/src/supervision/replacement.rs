//! State of a replacement of an agent's files, as every node derives it.
//!
//! A restore or a rollback *replaces* the files in an agent's data folder. The order is a shared
//! value, which the executing node overwrites with the outcome. An order is valid only for the data
//! set and the *holder* (the node that used the folder last) that it was written for.

use covey_types::{
    hlc::Stamp,
    ids::{Name, NodeId},
};

use crate::{
    gossip::GossipState,
    records::{ReplacementOrder, ReplacementRecord, SharedKey, SharedValue},
    supervision::{Lineage, LocalView},
};

/// Returns the latest replacement of an agent's files, with its stamp.
pub(crate) fn replacement_of<'a>(
    gossip: &'a GossipState,
    name: &Name,
) -> Option<(Stamp, &'a ReplacementRecord)> {
    let key = SharedKey::Replacement(name.clone());
    let SharedValue::Replacement(record) = gossip.shared().get(&key)? else { return None };
    Some((gossip.shared().stamp(&key)?, &**record))
}

/// Returns the order that has no outcome yet, with its signer.
pub(crate) fn open_order<'a>(
    gossip: &'a GossipState,
    name: &Name,
) -> Option<(NodeId, &'a ReplacementOrder)> {
    let (stamp, ReplacementRecord::Ordered(order)) = replacement_of(gossip, name)? else {
        return None;
    };
    Some((stamp.node, &**order))
}

/// Returns `true` if the agent has had another holder or data set since the order.
pub(crate) fn has_lapsed(order: &ReplacementOrder, lineage: &Lineage<'_>) -> bool {
    let holder = lineage.holder().map(|holder| (holder.node, holder.term));
    !lineage.is_current(&order.head) || holder != order.holder
}

/// Returns the present node that has prepared a replacement, but not published its snapshot yet.
/// For a rollback, the executor is returned as soon as the order exists.
pub(super) fn replacing_node(
    name: &Name,
    lineage: &Lineage<'_>,
    view: LocalView<'_>,
) -> Option<NodeId> {
    let (stamp, record) = replacement_of(view.gossip, name)?;
    let (node, id) = match record {
        ReplacementRecord::Ordered(order) if !has_lapsed(order, lineage) => {
            // The earlier version of a rollback must not start on the present files.
            if order.replacement.fork.is_some() && view.membership.is_present(order.executor) {
                return Some(order.executor);
            }
            (order.executor, order.replacement.id)
        }
        // The outcome may arrive before the record with the snapshot.
        ReplacementRecord::Done { id, .. } => (stamp.node, *id),
        ReplacementRecord::Ordered(_) | ReplacementRecord::Failed { .. } => return None,
    };

    let stage = lineage.record(node)?.replacement?;
    let is_prepared = stage.id() == id && stage.prepared_tree().is_some();
    if is_prepared && view.membership.is_present(node) { Some(node) } else { None }
}
