//! State of a replacement of an agent's files, as every node derives it.
//!
//! A restore or a rollback *replaces* the files in an agent's data folder. The order is a shared
//! value, which the executing node overwrites with the outcome. An order *lapses* if another node
//! takes over the data first, or if the agent is recreated with new data. Executing it that late
//! would undo work that the user did not know about.

use covey_types::{
    agent::Change,
    hlc::Stamp,
    ids::{Name, NodeId},
};

use crate::{
    gossip::GossipState,
    records::{ReplacementOrder, ReplacementRecord, SharedKey, SharedValue},
    supervision::{Lineage, LocalView, Update, desired_state},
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

/// Returns the agent's update if it is older than the replacement's record. A newer update cannot
/// be part of the same rollback.
pub(crate) fn preceding_update<'a>(name: &Name, view: LocalView<'a>) -> Option<Update<'a>> {
    let (stamp, _) = replacement_of(view.gossip, name)?;
    let desired = desired_state(view.gossip, name)?;
    Update::of(view.gossip, &desired.spec.name).filter(|update| update.id < stamp)
}

/// Returns the rollback that is in effect and has passed its trial, with the change that restored
/// its files. Returns `None` if there is no version to fall back to.
pub(crate) fn passed_rollback<'a>(
    name: &Name,
    view: LocalView<'a>,
) -> Option<(Update<'a>, Change)> {
    let (done, ReplacementRecord::Done { rollback: Some(change), .. }) =
        replacement_of(view.gossip, name)?
    else {
        return None;
    };
    let update = preceding_update(name, view)?;

    // Only a trial on the node that restored the files (the executor) counts. A trial that passed
    // elsewhere may belong to a later update, which the executor did not know about.
    let pass = view.gossip.shared().stamp(&SharedKey::UpdatePass(name.clone()))?;
    let has_passed = pass.node == done.node && update.has_passed(name);

    let may_fall_back = update.failure().is_none() && update.fallback().is_some();
    (has_passed && may_fall_back).then_some((update, *change))
}

/// Returns a rollback that has passed its trial, if no online node has its files.
///
/// After a partition, a node may hear of the rollback before its executor counts as online again.
/// Until then, it cannot tell whose data continues, and so which version fits.
pub(crate) fn rollback_without_files<'a>(name: &Name, view: LocalView<'a>) -> Option<Update<'a>> {
    let (update, change) = passed_rollback(name, view)?;

    let lineage = Lineage::of(name, view);
    let mut tips = lineage.head().into_iter().chain(lineage.conflicts());
    (!tips.any(|tip| tip.version.may_contain(change))).then_some(update)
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
