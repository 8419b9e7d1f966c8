//! Rollback of an agent together with its data.
//!
//! Such a rollback has two parts: an update to the earlier version, followed by a *replacement*
//! that restores the earlier files. The earlier version may run only on those files, so the
//! functions here fail each part when the other part has failed.
//!
//! Like any update, a rollback is *on trial* until its first run has succeeded. It is cancelled by
//! publishing a *verdict*, the reason why it has failed.

use std::time::Duration;

use covey_types::{
    agent::{Change, DataStart, Version},
    ids::Name,
};

use super::local::LocalData;
use crate::{
    outbox::Outbox,
    records::{ReplacementRecord, SharedKey},
    supervision::{
        Lineage, LocalView, Supervision, Update, passed_rollback, preceding_update, replacement_of,
        rollback_without_files,
    },
};

/// Time that the node with the restored files gets to come online, once its rollback is known.
/// After a partition this takes a few seconds, and longer on a slow network.
const RETURN_TIMEOUT: Duration = Duration::from_secs(30);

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

    // Even a rollback that has passed its trial fails if the agent continues from newer files: its
    // own have lost a conflict, or were lost with their computer before they were copied.
    if let Some((update, change)) = passed_rollback(name, view)
        && let Some(head) = &start.snapshot
        && has_newer_files(name, &head.version, change, lineage, view)
    {
        fail_after_pass(name, &update, out);
        return true;
    }

    if has_passed_elsewhere(name, &update, start, view) {
        fail_after_pass(name, &update, out);
        return true;
    }

    false
}

/// Returns `true` if a rollback has passed its trial on other files than those of `start`, and the
/// news of that has overtaken the outcome of the replacement.
fn has_passed_elsewhere(
    name: &Name,
    update: &Update<'_>,
    start: &DataStart,
    view: LocalView<'_>,
) -> bool {
    let Some((_, ReplacementRecord::Ordered(order))) = replacement_of(view.gossip, name) else {
        return false;
    };

    let pass = view.gossip.shared().stamp(&SharedKey::UpdatePass(name.clone()));
    let has_passed =
        update.has_passed(name) && pass.is_some_and(|pass| pass.node == order.executor);
    let may_fall_back = update.failure().is_none() && update.fallback().is_some();
    let has_other_files = start
        .snapshot
        .as_ref()
        .is_some_and(|head| head.node != order.executor);

    order.replacement.fork.is_some() && has_passed && may_fall_back && has_other_files
}

/// Fails a rollback whose files stay out of reach while the newer version still runs here.
pub(super) fn cancel_if_overdue(
    name: &Name,
    local: &mut LocalData,
    supervision: &Supervision,
    view: LocalView<'_>,
    out: &mut Outbox,
) {
    let update = rollback_without_files(name, view);
    let Some(update) = update.filter(|it| supervision.runs_other_version(name, it.spec)) else {
        local.awaits_rollback_since = None;
        return;
    };

    let since = *local.awaits_rollback_since.get_or_insert(view.now.at);
    if view.now.at.since(since) >= RETURN_TIMEOUT {
        fail_after_pass(name, &update, out);
    }
}

fn fail_after_pass(name: &Name, update: &Update<'_>, out: &mut Outbox) {
    let reason = "the data of another computer continues, which was not rolled back";
    update.verdict(name, reason).overriding_pass().publish(out);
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

/// Returns `true` if `version` is known to continue the files that the rollback with `change` has
/// replaced. Data that began anew, as after the loss of all copies, lacks that change too, but fits
/// the earlier version.
fn has_newer_files(
    name: &Name,
    version: &Version,
    change: Change,
    lineage: &Lineage<'_>,
    view: LocalView<'_>,
) -> bool {
    if version.may_contain(change) {
        return false;
    }

    let has_won_conflict = lineage.conflicts().any(|conflict| conflict.version.contains(change));
    let has_passed_fork = match replacement_of(view.gossip, name) {
        Some((_, ReplacementRecord::Done { fork: Some(fork), .. })) => version.contains(*fork),
        _ => false,
    };
    has_won_conflict || has_passed_fork
}
