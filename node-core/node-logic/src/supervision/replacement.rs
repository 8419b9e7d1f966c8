//! State of a replacement of an agent's files, as every node derives it.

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
    !lineage.is_current(&order.head)
        || lineage.holder().map(|holder| (holder.node, holder.term)) != order.holder
}

/// Returns the present node that has prepared a replacement, and not published its snapshot yet.
/// A rollback counts from its order.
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
    (is_prepared && view.membership.is_present(node)).then_some(node)
}
