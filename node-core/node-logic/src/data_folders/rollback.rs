//! Rollback of an agent together with its data.
//!
//! Such a rollback has two parts: an update to the earlier version, followed by a *replacement*
//! that restores the earlier files. The earlier version may run only on those files, so the
//! functions here fail each part when the other part has failed.
//!
//! Like any update, a rollback is *on trial* until its first run has succeeded. It is cancelled by
//! publishing a *verdict*, the reason why it has failed.

use covey_types::{agent::DataStart, ids::Name};

use crate::{
    outbox::Outbox,
    records::{ReplacementRecord, SharedKey},
    supervision::{Lineage, LocalView, Update, desired_state, replacement_of},
};

/// Cancels a rollback whose files cannot be restored, so that the current version keeps running on
/// the current files.
pub(super) fn cancel(name: &Name, view: LocalView<'_>, out: &mut Outbox) {
    if let Some(update) = preceding_update(name, view)
        && update.is_on_trial(name)
    {
        update
            .verdict(name, "not started, because its data could not be restored")
            .publish(out);
    }
}

/// Cancels a rollback if the agent is about to start without the restored files. Returns `true` in
/// that case.
///
/// The replacement's record is left alone. The node that restores the files may merely be cut off
/// by a partition, and its outcome is needed once the partition heals.
pub(super) fn cancel_if_lost(
    name: &Name,
    start: &DataStart,
    lineage: &Lineage<'_>,
    view: LocalView<'_>,
    out: &mut Outbox,
) -> bool {
    let Some(update) = preceding_update(name, view) else {
        return false;
    };

    if update.is_on_trial(name) && lacks_restored_files(name, start, view) {
        cancel(name, view, out);
        return true;
    }

    // Even a rollback that has passed its trial fails if its files have since lost a conflict.
    let may_fall_back = update.failure().is_none() && update.fallback().is_some();
    if may_fall_back && update.has_passed(name) && has_lost_conflict(name, start, lineage, view) {
        let reason = "the data of another computer continues, which was not rolled back";
        update.verdict(name, reason).overriding_pass().publish(out);
        return true;
    }

    false
}

/// Returns `true` if the update has failed after the replacement was ordered.
pub(super) fn has_failed(name: &Name, view: LocalView<'_>) -> bool {
    let Some(update) = preceding_update(name, view) else {
        return false;
    };

    let shared = view.gossip.shared();
    let failed_at = shared.stamp(&SharedKey::UpdateFailure(update.spec.name.clone()));
    let ordered_at = shared.stamp(&SharedKey::Replacement(name.clone()));
    update.failure().is_some() && failed_at > ordered_at
}

/// Returns the agent's update if it is older than the replacement's record. A newer update cannot
/// be part of the same rollback.
fn preceding_update<'a>(name: &Name, view: LocalView<'a>) -> Option<Update<'a>> {
    let (stamp, _) = replacement_of(view.gossip, name)?;
    let desired = desired_state(view.gossip, name)?;
    Update::of(view.gossip, &desired.spec.name).filter(|update| update.id < stamp)
}

/// Returns `true` if the replacement belongs to a rollback, and `start` does not have its result.
fn lacks_restored_files(name: &Name, start: &DataStart, view: LocalView<'_>) -> bool {
    let Some((_, record)) = replacement_of(view.gossip, name) else {
        return false;
    };

    match record {
        ReplacementRecord::Ordered(order) => order.replacement.fork.is_some(),
        ReplacementRecord::Done { rollback, .. } => {
            rollback.is_some_and(|change| !start.version().contains(change))
        }
        ReplacementRecord::Failed { .. } => false,
    }
}

/// Returns `true` if the rollback passed its trial, but another node's data has won since: `start`
/// lacks the restored files, which survive only as a conflict.
fn has_lost_conflict(
    name: &Name,
    start: &DataStart,
    lineage: &Lineage<'_>,
    view: LocalView<'_>,
) -> bool {
    let Some((done, ReplacementRecord::Done { rollback: Some(change), .. })) =
        replacement_of(view.gossip, name)
    else {
        return false;
    };

    // Only a trial on the node that restored the files (the executor) counts. A trial that passed
    // elsewhere may belong to a later update, which the executor did not know about.
    let pass = view.gossip.shared().stamp(&SharedKey::UpdatePass(name.clone()));
    let passed_on_executor = pass.is_some_and(|pass| pass.node == done.node);
    let start_lacks_rollback = start
        .snapshot
        .as_ref()
        .is_some_and(|head| !head.version.may_contain(*change));

    passed_on_executor
        && start_lacks_rollback
        && lineage.conflicts().any(|conflict| conflict.version.contains(*change))
}
