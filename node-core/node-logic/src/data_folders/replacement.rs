//! Replacement of an agent's files, as desired state.
//!
//! A person writes an order, and leaves the intent alone. The executor fetches the new files while
//! the agent runs. Only then does supervision stop the agent, until the order has an outcome.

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
        DataGate, Lineage, LocalView, Update, check_exec, data_record, desired_state, has_lapsed,
        name_of, open_order, replacement_of, status_of,
    },
};

/// Age of a snapshot from which the signer of an order must have known it. Gossip takes seconds.
const MAX_UNKNOWN_AGE: Duration = Duration::from_mins(1);
/// Number of snapshots that an agent may take while an order travels: one per second at most.
const MAX_UNKNOWN_SNAPSHOTS: usize = 3;

/// Progress of a replacement, for the client that waits for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplacementProgress {
    /// The executor is present, and has not finished.
    Pending,
    /// The agent continues with the new files.
    Done,
    /// The files stay as they are, for this reason.
    Failed(String),
    /// This node cannot learn the outcome now, for this reason.
    Unknown(String),
}

impl DataService {
    /// Orders a replacement from the holder, or without one from a node that may run the agent.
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

    /// Writes an order of [`Self::plan_replacement`].
    pub(crate) fn submit_replacement(name: Name, order: ReplacementOrder, out: &mut Outbox) {
        write(name, ReplacementRecord::Ordered(Box::new(order)), out);
    }

    /// Returns the order of a replacement without writing it.
    pub(crate) fn plan_replacement(
        actor: NodeId,
        name: Name,
        replacement: Replacement,
        view: LocalView<'_>,
    ) -> Result<ReplacementOrder, DataError> {
        let lineage = Lineage::of(&name, view);
        let Some((desired, head)) = desired_state(view.gossip, &name).zip(lineage.head_version())
        else {
            return Err(DataError::NoFolder { name });
        };
        if let DataGate::Awaits(node) = lineage.gate() {
            return Err(DataError::HolderAbsent { name, node: title(node, view) });
        }
        let is_present =
            |node: &NodeId| view.roster.role(*node).is_some() && view.membership.is_present(*node);
        if open_order(view.gossip, &name).is_some_and(|(_, order)| is_present(&order.executor)) {
            return Err(DataError::InProgress { name });
        }

        let holder = lineage.holder().map(|holder| (holder.node, holder.term));
        let members = view.roster.iter().map(|(node, _)| node);
        let keepers = desired.intent.pin.into_iter().chain([actor]).chain(members);
        let keepers = keepers.filter(|node| may_have_state(&desired, *node, view));
        let Some(executor) =
            holder.map(|(node, _)| node).into_iter().chain(keepers).find(is_present)
        else {
            return Err(DataError::NoKeeper { name });
        };
        check_right(&name, executor, actor, view)?;

        Ok(ReplacementOrder { replacement, executor, head, holder })
    }

    /// Records the failure of an operation whose client has left. An open order stays.
    pub(crate) fn report_failure(name: Name, reason: &str, view: LocalView<'_>, out: &mut Outbox) {
        if open_order(view.gossip, &name).is_none() {
            fail(name, None, reason, out);
        } else {
            out.event(EventKind::DataOperationFailed { name, reason: Excerpt::new(reason) });
        }
    }

    /// Deletes the record of a failure, and with it the problem.
    pub(crate) fn dismiss_failure(name: Name, view: LocalView<'_>, out: &mut Outbox) {
        if let Some((_, ReplacementRecord::Failed { .. })) = replacement_of(view.gossip, &name) {
            out.write_shared(SharedKey::Replacement(name), SharedValue::Deleted);
        }
    }

    /// Returns the progress of the replacement with the id `wanted`.
    pub(crate) fn progress(name: &Name, wanted: u64, view: LocalView<'_>) -> ReplacementProgress {
        let stage_on = |node| data_record(view.gossip, node, name)?.replacement;
        let applied = Some(ReplacementStage::Applied { id: wanted });
        let is_applied = view.roster.iter().any(|(node, _)| stage_on(node) == applied);

        let executor = match replacement_of(view.gossip, name) {
            Some((_, ReplacementRecord::Ordered(order))) if order.replacement.id == wanted => {
                order.executor
            }
            _ if is_applied => return ReplacementProgress::Done,
            Some((stamp, ReplacementRecord::Done { id, .. })) if *id == wanted => stamp.node,
            Some((_, ReplacementRecord::Failed { id, reason })) if *id == Some(wanted) => {
                return ReplacementProgress::Failed(reason.as_str().to_owned());
            }
            Some(_) | None => {
                return ReplacementProgress::Unknown("another command came in between".to_owned());
            }
        };
        if view.membership.is_present(executor) {
            return ReplacementProgress::Pending;
        }
        ReplacementProgress::Unknown(format!("{} is no longer reachable", title(executor, view)))
    }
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
        if let Some(ReplacementStage::Prepared { id, .. }) = stage {
            let operation = DataOperation::AbandonReplacement(id);
            if local.begin_operation(view.now.at, &operation) {
                out.effect(Effect::Data { name: name.clone(), operation });
            }
        }
        return;
    };

    let id = order.replacement.id;
    let restored = order.replacement.cause == SnapshotCause::Restored;
    if stage == Some(ReplacementStage::Applied { id }) {
        out.event_by(signer, EventKind::DataReplaced { name: name.clone(), by: signer, restored });
        let mut snapshots = local.catalog.snapshots.iter();
        let result = snapshots.rfind(|own| own.node == me && own.cause == SnapshotCause::Restored);
        let rollback = order.replacement.fork.and(result).map(|snapshot| snapshot.change);
        return write(name.clone(), ReplacementRecord::Done { id, rollback }, out);
    }

    let right = check_right(name, me, signer, view).map_err(|error| error.to_string());
    match right.and_then(|()| next_step(name, order, local, lineage, view)) {
        Ok(None) => {}
        Ok(Some(step)) => {
            local.is_replacing = true;
            let operation = DataOperation::Replace(Box::new(order.replacement.clone()), step);
            out.effect(Effect::Data { name: name.clone(), operation });
        }
        Err(reason) => {
            if order.replacement.fork.is_some() {
                rollback::cancel(name, view, out);
            }
            fail(name.clone(), Some(id), &reason, out);
        }
    }
}

/// Returns the next step of the host; `None` while the agent stops. The error is the reason why the
/// order fails.
fn next_step(
    name: &Name,
    order: &ReplacementOrder,
    local: &LocalData,
    lineage: &Lineage<'_>,
    view: LocalView<'_>,
) -> Result<Option<ReplacementStep>, String> {
    let id = order.replacement.id;
    if let Some((_, reason)) = local.replacement_failure.as_ref().filter(|(of, _)| *of == id) {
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
    if local.catalog.replacement.is_none_or(|stage| stage.id() != id) {
        if is_late(order, &local.catalog, view.now.wall) {
            return Err("the command was delayed, and the agent has newer changes".to_owned());
        }
        return Ok(Some(ReplacementStep::Prepare));
    }

    let uses_data = |node| {
        let phase = status_of(view.gossip, node, name).map(|status| status.phase);
        view.membership.is_present(node)
            && phase.is_some_and(|phase| phase.is_active() || phase == AgentPhase::Arriving)
    };
    if view.roster.iter().any(|(node, _)| uses_data(node)) {
        return Ok(None);
    }
    match lineage.holder_gate() {
        DataGate::Open => {
            let base =
                lineage.start().map(|base| DataStart { fork: order.replacement.fork, ..base });
            Ok(base.map(|base| ReplacementStep::Apply(Box::new(base))))
        }
        DataGate::Closing(_) => Ok(None),
        DataGate::Only(node) => {
            let reason = lineage.record(node).and_then(|record| record.failure.as_deref());
            Err(format!("the present files are in no snapshot: {}", reason.unwrap_or_default()))
        }
        DataGate::Awaits(node) => {
            Err(DataError::HolderAbsent { name: name.clone(), node: title(node, view) }.to_string())
        }
    }
}

/// Returns `true` if the result would contain changes of a trial that has not passed. The result
/// belongs to no trial, so the previous version could later start on those changes.
fn keeps_untried_changes(
    name: &Name,
    replacement: &Replacement,
    catalog: &Catalog,
    view: LocalView<'_>,
) -> bool {
    let desired = desired_state(view.gossip, name);
    let update = desired.and_then(|desired| Update::of(view.gossip, &desired.spec.name));
    let Some((update, trial)) = update.zip(catalog.trial) else { return false };
    let is_open = trial.update == update.id && update.is_on_trial(name);

    if replacement.paths.is_empty() {
        let mut snapshots = catalog.snapshots.iter();
        let source = snapshots.find(|snapshot| snapshot.files.content == replacement.content);
        is_open && source.is_some_and(|source| source.trial == Some(trial))
    } else {
        is_open || update.undoes(name, trial.update)
    }
}

/// Returns `true` if the order would undo work that its signer did not know, as when it has stayed on
/// a laptop for days. The clock of the signer plays no part.
fn is_late(order: &ReplacementOrder, catalog: &Catalog, now: Wall) -> bool {
    let mut unknown = catalog.snapshots.iter().filter(|snapshot| {
        snapshot.version != order.head && snapshot.version.descends_from(&order.head)
    });

    // The history of a busy agent may have dropped the first of these snapshots.
    let is_busy = unknown.clone().count() > MAX_UNKNOWN_SNAPSHOTS;
    unknown.any(|snapshot| {
        now.since(snapshot.taken) > MAX_UNKNOWN_AGE
            || is_busy && snapshot.version.work_beyond(&order.head) > MAX_UNKNOWN_AGE.as_secs()
    })
}

/// Checks that `member` may run commands in the agent on `host`, because files can be code.
fn check_right(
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

fn fail(name: Name, id: Option<u64>, reason: &str, out: &mut Outbox) {
    let reason = Excerpt::new(reason);
    out.event(EventKind::DataOperationFailed { name: name.clone(), reason: reason.clone() });
    write(name, ReplacementRecord::Failed { id, reason }, out);
}

fn write(name: Name, record: ReplacementRecord, out: &mut Outbox) {
    out.write_shared(SharedKey::Replacement(name), SharedValue::Replacement(Arc::new(record)));
}

fn title(node: NodeId, view: LocalView<'_>) -> String {
    name_of(view.gossip, node).map_or_else(|| node.short(), str::to_owned)
}
