//! Undoing of a failed move (invariant S18 in `supervision`).
//!
//! A user moves an agent by giving it a new pin. The intent keeps the former placement, and the
//! move is *on trial* until the agent has run well on its target for a while. The source or the
//! target writes the outcome as an amendment, so no client has to stay connected.
//!
//! A failure only restores the pin. The ordinary rules of placement then bring the agent back, with
//! all that it has written on the target.

use std::time::Duration;

use covey_types::{
    agent::{AgentPhase, ExitReason, MoveOrigin, RuntimeKind},
    event::Excerpt,
    ids::{Name, NodeId},
    time::Wall,
};

use crate::{
    gossip::GossipState,
    outbox::Outbox,
    records::MoveOutcome,
    supervision::{
        FailoverGroups, HostedAgent, LocalView, Supervision, Update,
        desired::{amend, amendment_of, chosen_pin, requested_intent},
        desired_state,
        proven_host::lasting_fault,
    },
};

/// Move that was undone.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FailedMove<'a> {
    /// Node that hosted the agent before; `None` after a move during an outage.
    pub(crate) from: Option<NodeId>,
    pub(crate) to: NodeId,
    pub(crate) at: Wall,
    pub(crate) reason: &'a str,
}

impl Supervision {
    /// Returns the placement to restore if a move of `name` to `to` fails. Returns `None` if no
    /// single agent or replica is going to move.
    pub(super) fn move_origin(
        &self,
        name: &Name,
        to: NodeId,
        view: LocalView<'_>,
    ) -> Option<MoveOrigin> {
        let intent = desired_state(view.gossip, name)?.intent;
        let hosting = self.host_of(name, view);
        let host = hosting.map(|(node, _)| node);
        if !intent.run || host == Some(to) {
            return None;
        }

        // The target of an earlier move that has not arrived is no place to return to.
        if intent.moved_from.is_some() && host != intent.pin {
            return intent.moved_from;
        }

        let was_failing = hosting.is_some_and(|(_, status)| {
            status.service_fault.is_some() || !status.exit_times.is_empty()
        });
        Some(MoveOrigin { pin: chosen_pin(view.gossip, name), host, was_failing })
    }
}

/// Returns the former placement of an agent whose move to `to` is on trial.
pub(super) fn on_trial(gossip: &GossipState, name: &Name, to: NodeId) -> Option<MoveOrigin> {
    let intent = desired_state(gossip, name)?.intent;
    intent.moved_from.filter(|_| intent.pin == Some(to))
}

/// Returns the latest move of an agent if it has failed, and no user has given a command since.
pub(crate) fn failed_move<'a>(gossip: &'a GossipState, name: &Name) -> Option<FailedMove<'a>> {
    let Some(MoveOutcome::Failed { at, reason }) = &amendment_of(gossip, name)?.move_outcome else {
        return None;
    };

    let (_, intent) = requested_intent(gossip, name)?;
    let from = intent.moved_from?.host;
    Some(FailedMove { from, to: intent.pin?, at: *at, reason: reason.as_str() })
}

/// Ends the trial of a move to `me` once the local instance has shown whether it works here.
pub(super) fn judge(me: NodeId, hosted: &HostedAgent, view: LocalView<'_>, out: &mut Outbox) {
    let name = &hosted.spec.name;
    let Some(origin) = on_trial(view.gossip, name, me) else {
        return;
    };

    // A built-in agent runs equally well on every computer.
    let do_crashes_count =
        !origin.was_failing && hosted.spec.runtime.kind() != RuntimeKind::Builtin;
    let has_passed = if do_crashes_count {
        hosted.has_run_for(HostedAgent::RECOVERY_TIME, view.now.at)
    } else {
        hosted.status.phase == AgentPhase::Running
    };

    if has_passed {
        amend(
            view.gossip,
            name,
            |amendment| amendment.move_outcome = Some(MoveOutcome::Passed),
            out,
        );
    } else if do_crashes_count && let Some(fault) = fault_after_move(hosted, view.gossip) {
        fail(name, me, hosted.status.serial, &fault, view, out);
    }
}

/// Undoes the move of a stack, even after its trial, if the same move has failed for a stack that
/// it is tied to. Its pin would otherwise draw the others there again one day.
pub(super) fn follow_failure(
    name: &Name,
    groups: &FailoverGroups,
    view: LocalView<'_>,
    out: &mut Outbox,
) {
    let gossip = view.gossip;
    let Some((request, intent)) = requested_intent(gossip, name) else {
        return;
    };
    if intent.moved_from.is_none() || failed_move(gossip, name).is_some() {
        return;
    }

    for (other, _) in groups.neighbours_of(name, gossip) {
        if let Some(failed) = failed_move(gossip, other)
            && Some(failed.to) == intent.pin
            && failed.at >= request.wall
        {
            let reason = Excerpt::new(&format!("{other}, which it is tied to, could not move"));
            let outcome = MoveOutcome::Failed { at: failed.at, reason };
            amend(gossip, name, |amendment| amendment.move_outcome = Some(outcome), out);
            return;
        }
    }
}

/// Describes why an agent does not work on the target of its move. One start that has timed out is
/// enough, because each attempt of a stack takes minutes.
pub(super) fn fault_after_move(hosted: &HostedAgent, gossip: &GossipState) -> Option<String> {
    if let Some(fault) = lasting_fault(hosted) {
        return Some(fault);
    }

    let status = &hosted.status;
    let exit = status.last_exit.as_ref()?;
    let (request, _) = requested_intent(gossip, &hosted.spec.name)?;
    let has_timed_out = matches!(exit.reason, ExitReason::NotStarted { .. })
        && status.last_exit_at?.since(request.wall)
            >= Duration::from_millis(hosted.spec.limits.start_ms);
    let has_never_run = hosted.crashes > 0 && hosted.running_since.is_none();
    (has_timed_out && has_never_run).then(|| exit.cause())
}

/// Undoes the move of `name` to `to`, if it is on trial. `serial` is the serial number of the
/// instance that has failed to move or to run.
pub(crate) fn fail(
    name: &Name,
    to: NodeId,
    serial: u64,
    reason: &str,
    view: LocalView<'_>,
    out: &mut Outbox,
) {
    let gossip = view.gossip;
    let (Some(origin), Some(desired)) = (on_trial(gossip, name, to), desired_state(gossip, name))
    else {
        return;
    };

    // A restart makes another attempt, and an update has its own way back.
    let is_updating = Update::of(gossip, &desired.spec.name).is_some_and(|it| it.is_on_trial(name));
    let is_origin_usable = match origin.pin {
        Some(node) => view.roster.role(node).is_some(),
        None => !desired.spec.is_pinned(),
    };
    if serial != desired.intent.serial || is_updating || !is_origin_usable {
        return;
    }

    let outcome = MoveOutcome::Failed { at: view.now.wall, reason: Excerpt::new(reason) };
    amend(gossip, name, |amendment| amendment.move_outcome = Some(outcome), out);
}
