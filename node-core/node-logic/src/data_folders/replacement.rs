//! Replacement of an agent's files, as desired state.
//!
//! When a person restores or replaces files, their node (the *signer*) publishes an *order* through
//! the gossip. The order names an *executor*, usually the *primary*, the node that used the folder
//! last. The executor then works in three steps:
//!
//! 1. It fetches the new files, while the agent keeps running.
//! 2. Once supervision has stopped the agent and the old files are in a snapshot, it applies them.
//! 3. It overwrites the order with the outcome, which lets the agent start again.
//!
//! In identifiers, *present* means online.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{
        AgentPhase, Catalog, DataOperation, DataStart, Replacement, ReplacementStage,
        ReplacementStep, SnapshotCause,
    },
    event::{EventKind, Excerpt},
    ids::{Name, NodeId},
    time::Wall,
};

use crate::{
    data_folders::{DataError, DataService, local::LocalData, rollback},
    migration::may_have_state,
    outbox::{Effect, Outbox},
    records::{ReplacementOrder, ReplacementRecord, SharedKey, SharedValue},
    supervision::{
        DataGate, DesiredState, Lineage, LocalView, Update, check_exec, data_record, desired_state,
        has_lapsed, name_of, open_order, replacement_of, status_of,
    },
};

/// A snapshot that the signer did not know may be this old before the order counts as delayed.
/// Gossip normally takes only seconds.
const MAX_UNKNOWN_AGE: Duration = Duration::from_mins(1);
/// Number of snapshots that may be taken, at one per second, during a normal delivery of an order.
const MAX_UNKNOWN_SNAPSHOTS: usize = 3;

/// Progress of a replacement, for the client that waits for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplacementProgress {
    /// The executor is online, and has not finished.
    Pending,
    /// The agent continues with the new files.
    Done,
    /// The files stay as they are, for this reason.
    Failed(String),
    /// This node cannot learn the outcome now, for this reason.
    Unknown(String),
}

impl DataService {
    /// Orders a replacement. The primary executes it if online, otherwise a node that may store the
    /// agent's data.
    pub(crate) fn order_replacement(
        actor: NodeId,
        name: Name,
        replacement: Replacement,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), DataError> {
        let order = Self::plan_replacement(actor, name.clone(), replacement, view)?;
        Self::submit_replacement(name, order, out);
        Ok(())
    }

    /// Publishes an order that [`Self::plan_replacement`] returned.
    pub(crate) fn submit_replacement(name: Name, order: ReplacementOrder, out: &mut Outbox) {
        publish_record(name, ReplacementRecord::Ordered(Box::new(order)), out);
    }

    /// Returns the order of a replacement without writing it.
    pub(crate) fn plan_replacement(
        actor: NodeId,
        name: Name,
        replacement: Replacement,
        view: LocalView<'_>,
    ) -> Result<ReplacementOrder, DataError> {
        let lineage = Lineage::of(&name, view);
        let (Some(desired), Some(head)) =
            (desired_state(view.gossip, &name), lineage.head_version())
        else {
            return Err(DataError::NoFolder { name });
        };
        if let DataGate::Awaits(node) = lineage.gate() {
            return Err(DataError::PrimaryAbsent { name, node: display_name(node, view) });
        }

        // An order whose executor has vanished does not block a new order.
        if let Some((_, order)) = open_order(view.gossip, &name)
            && is_present_member(order.executor, view)
        {
            return Err(DataError::InProgress { name });
        }

        let Some(executor) = choose_executor(actor, &desired, &lineage, view) else {
            return Err(DataError::NoKeeper { name });
        };
        check_permission(&name, executor, actor, view)?;

        let primary = lineage.primary().map(|primary| (primary.node, primary.term));
        Ok(ReplacementOrder { replacement, executor, head, primary })
    }

    /// Records that an operation has failed after its client disconnected.
    ///
    /// Failures and orders are stored under the same key. If an order is in progress, the failure
    /// is only logged as an event, so that it does not overwrite the order.
    pub(crate) fn report_failure(name: Name, reason: &str, view: LocalView<'_>, out: &mut Outbox) {
        if open_order(view.gossip, &name).is_none() {
            let order_id = None;
            record_failure(name, order_id, reason, out);
        } else {
            out.event(EventKind::DataOperationFailed { name, reason: Excerpt::new(reason) });
        }
    }

    /// Deletes the record of a failure, so that it is no longer shown as a problem.
    pub(crate) fn dismiss_failure(name: Name, view: LocalView<'_>, out: &mut Outbox) {
        if let Some((_, ReplacementRecord::Failed { .. })) = replacement_of(view.gossip, &name) {
            out.write_shared(SharedKey::Replacement(name), SharedValue::Deleted);
        }
    }

    /// Returns the progress of the replacement with the id `order_id`.
    pub(crate) fn progress(name: &Name, order_id: u64, view: LocalView<'_>) -> ReplacementProgress {
        let is_applied = view
            .roster
            .iter()
            .filter_map(|(node, _)| data_record(view.gossip, node, name))
            .any(|record| record.replacement == Some(ReplacementStage::Applied { id: order_id }));

        let executor = match replacement_of(view.gossip, name) {
            Some((_, ReplacementRecord::Ordered(order))) if order.replacement.id == order_id => {
                order.executor
            }
            _ if is_applied => return ReplacementProgress::Done,
            // The executor has finished, but its record of the new files has not arrived here yet.
            // The replacement counts as pending until it does.
            Some((stamp, ReplacementRecord::Done { id, .. })) if *id == order_id => stamp.node,
            Some((_, ReplacementRecord::Failed { id, reason })) if *id == Some(order_id) => {
                return ReplacementProgress::Failed(reason.as_str().to_owned());
            }
            _ => {
                return ReplacementProgress::Unknown("another command came in between".to_owned());
            }
        };

        if view.membership.is_present(executor) {
            return ReplacementProgress::Pending;
        }
        ReplacementProgress::Unknown(format!(
            "{} is no longer reachable",
            display_name(executor, view)
        ))
    }
}

/// Returns the first online member among the primary, the pinned node, `actor` and the other
/// members. Apart from the primary, a node qualifies only if it may store the agent's data.
fn choose_executor(
    actor: NodeId,
    desired: &DesiredState<'_>,
    lineage: &Lineage<'_>,
    view: LocalView<'_>,
) -> Option<NodeId> {
    if let Some(primary) = lineage.primary()
        && is_present_member(primary.node, view)
    {
        return Some(primary.node);
    }

    let members = view.roster.iter().map(|(node, _)| node);
    let mut candidates = desired.intent.pin.into_iter().chain([actor]).chain(members);
    candidates.find(|node| may_have_state(desired, *node, view) && is_present_member(*node, view))
}

fn is_present_member(node: NodeId, view: LocalView<'_>) -> bool {
    view.roster.role(node).is_some() && view.membership.is_present(node)
}

/// Takes the next step of the order that `me` executes, or writes its outcome.
pub(super) fn advance(
    me: NodeId,
    name: &Name,
    local: &mut LocalData,
    lineage: &Lineage<'_>,
    view: LocalView<'_>,
    out: &mut Outbox,
) {
    if local.is_replacing {
        return;
    }

    let stage = local.catalog.replacement;
    let own_order = open_order(view.gossip, name).filter(|(_, order)| order.executor == me);
    let Some((signer, order)) = own_order else {
        // Files that were prepared for an earlier order are no longer needed.
        if let Some(ReplacementStage::Prepared { id, .. }) = stage {
            let operation = DataOperation::AbandonReplacement(id);
            if local.begin_operation(view.now.at, &operation) {
                out.effect(Effect::Data { name: name.clone(), operation });
            }
        }
        return;
    };

    let id = order.replacement.id;
    let is_rollback = order.replacement.fork.is_some();
    if stage == Some(ReplacementStage::Applied { id }) {
        let restored = order.replacement.cause == SnapshotCause::Restored;
        out.event_by(signer, EventKind::DataReplaced { name: name.clone(), by: signer, restored });

        // A rollback records which snapshot it produced. Before the earlier version of the agent
        // starts, its node can then check that it really has the restored files.
        let result = local
            .catalog
            .snapshots
            .iter()
            .rfind(|snapshot| snapshot.node == me && snapshot.cause == SnapshotCause::Restored);
        let rollback = if is_rollback {
            result.map(|snapshot| snapshot.change)
        } else {
            None
        };

        // Position 0 is the empty folder, with which data that begins anew starts too.
        let fork = order
            .replacement
            .fork
            .and_then(|position| order.head.change_at(position.max(1)));
        publish_record(name.clone(), ReplacementRecord::Done { id, rollback, fork }, out);
        return;
    }

    let next = match check_permission(name, me, signer, view) {
        Ok(()) => next_step(name, order, local, lineage, view),
        Err(error) => Err(error.to_string()),
    };

    match next {
        Ok(None) => {}
        Ok(Some(step)) => {
            local.is_replacing = true;
            let operation = DataOperation::Replace(Box::new(order.replacement.clone()), step);
            out.effect(Effect::Data { name: name.clone(), operation });
        }
        Err(reason) => {
            if is_rollback {
                rollback::cancel(name, view, out);
            }
            record_failure(name.clone(), Some(id), &reason, out);
        }
    }
}

/// Returns the next step for the runner, or `Ok(None)` if the order has to wait for the agent to
/// stop. An error means that the order has failed, and holds the reason to show to the user.
fn next_step(
    name: &Name,
    order: &ReplacementOrder,
    local: &LocalData,
    lineage: &Lineage<'_>,
    view: LocalView<'_>,
) -> Result<Option<ReplacementStep>, String> {
    let id = order.replacement.id;
    if let Some((failed_id, reason)) = &local.replacement_failure
        && *failed_id == id
    {
        return Err(reason.clone());
    }
    if has_lapsed(order, lineage) {
        return Err("the agent has continued on another computer meanwhile".to_owned());
    }
    if order.replacement.fork.is_some() && rollback::has_failed(name, view) {
        return Err("the rollback has failed meanwhile".to_owned());
    }
    if keeps_untried_changes(name, &order.replacement, &local.catalog, view) {
        return Err("an update of the agent is not finished: let the agent run until the update \
                    has passed or is undone, or restore a whole snapshot from before it"
            .to_owned());
    }

    // The first step fetches the new files, while the agent keeps running.
    let is_prepared = local.catalog.replacement.is_some_and(|stage| stage.id() == id);
    if !is_prepared {
        if is_late(order, &local.catalog, view.now.wall) {
            return Err("the command was delayed, and the agent has newer changes".to_owned());
        }
        return Ok(Some(ReplacementStep::Prepare));
    }

    // The second step waits until every instance has stopped and the old files are in a snapshot.
    let is_in_use = view.roster.iter().any(|(node, _)| {
        let phase = status_of(view.gossip, node, name).map(|status| status.phase);
        view.membership.is_present(node)
            && phase.is_some_and(|phase| phase.is_active() || phase == AgentPhase::Arriving)
    });
    if is_in_use {
        return Ok(None);
    }

    let apply = || {
        let base = DataStart { fork: order.replacement.fork, ..lineage.start()? };
        Some(ReplacementStep::Apply(Box::new(base)))
    };
    match lineage.primary_gate() {
        DataGate::Open => Ok(apply()),
        DataGate::Only(node) if order.replacement.discards_unsaved && node == order.executor => {
            Ok(apply())
        }
        DataGate::Closing(_) => Ok(None),
        DataGate::Only(node) => {
            let reason = lineage.record(node).and_then(|record| record.failure.as_deref());
            Err(format!(
                "the present files are in no snapshot (to lose their changes, restore with \
                 --discard-unsaved): {}",
                reason.unwrap_or_default()
            ))
        }
        DataGate::Awaits(node) => {
            Err(DataError::PrimaryAbsent { name: name.clone(), node: display_name(node, view) }
                .to_string())
        }
    }
}

/// Returns `true` if the replacement would keep changes from an update that has not passed its
/// *trial*, the first run of the new version.
///
/// Such changes must be undone if the update fails. But the snapshot that a replacement produces is
/// not marked as part of the trial, so the old version would end up running on them.
fn keeps_untried_changes(
    name: &Name,
    replacement: &Replacement,
    catalog: &Catalog,
    view: LocalView<'_>,
) -> bool {
    let Some(desired) = desired_state(view.gossip, name) else {
        return false;
    };
    let Some(update) = Update::of(view.gossip, &desired.spec.name) else {
        return false;
    };
    let Some(trial) = catalog.trial else { return false };
    let is_trial_open = trial.update == update.id && update.is_on_trial(name);

    // Replacing only some paths keeps the trial's changes to all other paths.
    if !replacement.paths.is_empty() {
        return is_trial_open || update.undoes(name, trial.update);
    }

    // A whole snapshot contains such changes only if it was taken during the trial.
    let source = catalog
        .snapshots
        .iter()
        .find(|snapshot| snapshot.files.content == replacement.content);
    is_trial_open && source.is_some_and(|source| source.trial == Some(trial))
}

/// Returns `true` if the order would undo work that its signer did not know about, for example
/// because it sat on an offline laptop for days. This does not rely on the signer's clock.
fn is_late(order: &ReplacementOrder, catalog: &Catalog, now: Wall) -> bool {
    let mut unknown = catalog.snapshots.iter().filter(|snapshot| {
        snapshot.version != order.head && snapshot.version.descends_from(&order.head)
    });

    // A busy agent's history is thinned out, so the oldest of these snapshots may be gone. The
    // seconds of work that the remaining versions record still reveal the delay.
    let is_busy = unknown.clone().count() > MAX_UNKNOWN_SNAPSHOTS;
    unknown.any(|snapshot| {
        let is_old = now.since(snapshot.taken) > MAX_UNKNOWN_AGE;
        let has_much_work = snapshot.version.work_beyond(&order.head) > MAX_UNKNOWN_AGE.as_secs();
        is_old || (is_busy && has_much_work)
    })
}

/// Checks that `member` may run commands in the agent on `host`. Replacing files needs the same
/// permission, because the agent may execute them.
fn check_permission(
    name: &Name,
    host: NodeId,
    member: NodeId,
    view: LocalView<'_>,
) -> Result<(), DataError> {
    let name = name.clone();
    let Some(desired) = desired_state(view.gossip, &name) else {
        return Err(DataError::NoFolder { name });
    };

    check_exec(&desired.instance_spec(), host, member, view)
        .map_err(|reason| DataError::NoRight { name, reason })
}

/// Records a failure, both as an event and as the outcome of the order with this `id`.
fn record_failure(name: Name, id: Option<u64>, reason: &str, out: &mut Outbox) {
    let reason = Excerpt::new(reason);
    out.event(EventKind::DataOperationFailed { name: name.clone(), reason: reason.clone() });
    publish_record(name, ReplacementRecord::Failed { id, reason }, out);
}

fn publish_record(name: Name, record: ReplacementRecord, out: &mut Outbox) {
    out.write_shared(SharedKey::Replacement(name), SharedValue::Replacement(Arc::new(record)));
}

/// Returns the name of a node for messages, or its short id if the name is unknown.
fn display_name(node: NodeId, view: LocalView<'_>) -> String {
    match name_of(view.gossip, node) {
        Some(name) => name.to_owned(),
        None => node.short(),
    }
}
