//! State transitions of the migration service.
//!
//! The node passes messages, internal events and timeouts to [`Migration`], which forwards them to
//! its parts: hand-offs in both directions, and the conversion of checkpoints. New moves start only
//! in [`Migration::advance`].
//!
//! A *hand-off* moves one running agent to another node. During an *evacuation*, the node gives up
//! its agents and accepts none. That happens when a user drains it, when it leaves gracefully, and
//! in a *hand-over*, which prepares it for a sleep, a shutdown or a change of cluster. An *epoch*
//! identifies one instance of an agent, and `is_present` means that a member is online.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_types::{
    agent::{AgentPhase, AgentState},
    event::{EventKind, MoveCause},
    ids::{Epoch, Name, NodeId},
    time::{Instant, Now},
};

use crate::{
    gossip::GossipState,
    membership::Membership,
    message::MigrationMessage,
    migration::{
        MigrationContext,
        conversion::Conversions,
        drain::{Evacuation, EvacuationDeadline, HandOverReason},
        incoming::{HandOffOffer, IncomingHandOffs},
        outgoing::{EndedHandOff, HandOffCause, OutgoingHandOffs},
        queue::{NewNodeChecks, PlannedMoves},
        returns::Returns,
        senders::is_authorised,
        transfer::{Chunk, send},
    },
    outbox::{InternalEvent, Liveness, Outbox},
    records::{
        ForwardingRecord, MigrationStatus, NodeRecord, NodeRecordKey, Scheduling, SharedKey,
        SharedValue, Snapshot,
    },
    supervision::{
        LocalView, Update, conversion::may_be_old, desired_state, freeze_of, move_trial, status_of,
    },
};

/// All migrations of agents and conversions of their state that involve this node.
#[derive(Debug)]
pub struct Migration {
    me: NodeId,
    outgoing: OutgoingHandOffs,
    incoming: IncomingHandOffs,
    conversions: Conversions,
    /// Agents on this node that wait for their hand-off to the node to which they are pinned.
    pinned_elsewhere: BTreeMap<Name, NodeId>,
    /// Drain, leave or hand-over in progress.
    evacuation: Option<Evacuation>,
    /// Moves to nodes that have just become available.
    new_node_checks: NewNodeChecks,
    /// Moves back to nodes that have recovered from an outage.
    returns: Returns,
    /// This node's part of the rebalance plan.
    planned: PlannedMoves,
    /// Last published status.
    published: MigrationStatus,
    /// `true` if [`Self::advance`] has changes to process.
    dirty: bool,
}

impl Migration {
    /// Time for hand-offs during a graceful leave; the remaining agents are then stopped.
    pub const LEAVE_TIMEOUT: Duration = Duration::from_secs(10);
    /// Maximum duration of a drain: a week.
    pub const MAX_DRAIN: Duration = Duration::from_hours(7 * 24);

    /// Creates the service with the checkpoints in the database.
    #[must_use]
    pub fn new(now: Now, me: NodeId, checkpoints: Vec<(Name, Snapshot)>) -> Self {
        Self {
            me,
            outgoing: OutgoingHandOffs::new(me),
            incoming: IncomingHandOffs::new(me),
            conversions: Conversions::new(now, me, checkpoints),
            pinned_elsewhere: BTreeMap::new(),
            evacuation: None,
            new_node_checks: NewNodeChecks::default(),
            returns: Returns::new(me),
            planned: PlannedMoves::default(),
            published: MigrationStatus::default(),
            dirty: true,
        }
    }

    /// Publishes the versions of the checkpoints, and continues a drain.
    pub fn begin(&mut self, now: Now, view: LocalView<'_>, out: &mut Outbox) {
        self.conversions.begin(view, out);
        self.returns.begin(view);
        self.on_scheduling(now, self.me, view, out);
    }

    /// Returns the node that hands an agent over to the local instance with this epoch.
    #[must_use]
    pub fn hand_off_source(&self, name: &Name, epoch: Epoch) -> Option<NodeId> {
        self.incoming.source(name, epoch)
    }

    /// Returns the node that takes an agent over from this node.
    #[must_use]
    pub fn hand_off_target(&self, name: &Name) -> Option<NodeId> {
        self.outgoing.get(name).map(|outgoing| outgoing.to)
    }

    /// Returns `true` if the node is draining or leaving.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.evacuation.is_some()
    }

    /// Returns `true` if a hand-off is in progress, or an agent has left since this node began to
    /// drain or leave.
    ///
    /// A hand-off in progress counts too, because this node may have stopped its instance already,
    /// before the new node has announced that it runs the agent.
    #[must_use]
    pub fn has_handed_off_agents(&self) -> bool {
        self.outgoing.len() > 0
            || self.evacuation.as_ref().is_some_and(Evacuation::has_moved_agents)
    }

    /// Returns `true` if every online node that recently took an agent from this node has announced
    /// it in the gossip.
    #[must_use]
    pub fn all_targets_published(&self, gossip: &GossipState, membership: &Membership) -> bool {
        if self.outgoing.len() > 0 {
            return false;
        }

        for (_, record) in gossip.records_of(self.me) {
            let NodeRecord::Forwarding(ForwardingRecord { to, version }) = record else {
                continue;
            };
            let has_published = gossip.agent_records_version(*to) >= Some(*version);
            if membership.is_present(*to) && !has_published {
                return false;
            }
        }

        true
    }

    /// Handles an event of another service.
    pub fn on_internal_event(
        &mut self,
        now: Now,
        event: &InternalEvent,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        self.dirty = true;

        match event {
            InternalEvent::AgentRunning(spec, epoch) => {
                let version = view.gossip.agent_records_version(self.me);
                self.incoming
                    .on_instance_running(now, &spec.name, *epoch, version, out);
            }
            InternalEvent::ArrivalFailed(name, epoch, reason) => {
                self.incoming.on_failed(name, *epoch, reason, out);
            }
            InternalEvent::AgentGone(name, epoch) => {
                self.outgoing.on_instance_end(name, *epoch, out);
                self.incoming
                    .on_failed(name, *epoch, "the agent stopped before it ran", out);
            }
            InternalEvent::ClaimLost { name, .. } => self.outgoing.on_overtaken(name, view, out),
            InternalEvent::RecordChanged(node, NodeRecordKey::Agent(name)) if *node != self.me => {
                self.end_if_running_at_target(*node, name, view, out);
                self.conversions.on_status(*node, name, view);
            }
            InternalEvent::LivenessChanged(node, Liveness::Present) => {
                self.new_node_checks.on_node_available(now, *node);
                self.returns.on_node_available(*node, view);
            }
            InternalEvent::LivenessChanged(node, Liveness::Absent) => {
                self.on_node_down(*node, out);
            }
            InternalEvent::SharedChanged(SharedKey::Intent(name) | SharedKey::Amendment(name)) => {
                self.on_intent(name, view, out);
            }
            InternalEvent::Synced(node) => self.conversions.on_synced(*node),
            InternalEvent::SharedChanged(SharedKey::Freeze) => self.on_freeze(now, view),
            InternalEvent::SharedChanged(SharedKey::Scheduling(node)) => {
                self.on_scheduling(now, *node, view, out);
            }
            _ => {}
        }
    }

    /// Ends a hand-off if the gossip shows the agent running on the target. The target's own
    /// confirmation may have been lost.
    fn end_if_running_at_target(
        &mut self,
        node: NodeId,
        name: &Name,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        if self.hand_off_target(name) != Some(node) {
            return;
        }

        if let Some(status) = status_of(view.gossip, node, name)
            && status.phase == AgentPhase::Running
        {
            self.outgoing.on_overtaken(name, view, out);
        }
    }

    fn on_node_down(&mut self, node: NodeId, out: &mut Outbox) {
        self.new_node_checks.on_node_down(node);
        self.returns.on_node_down(node);
        self.conversions.on_node_down(node);
        self.incoming.on_node_down(node, out);
        self.outgoing.on_node_down(node, out);
    }

    /// Handles a change of an agent's desired state (its *intent*). If the agent is now pinned to
    /// another node, a hand-off is queued, in place of any that was queued for an earlier pin.
    fn on_intent(&mut self, name: &Name, view: LocalView<'_>, out: &mut Outbox) {
        let status = status_of(view.gossip, self.me, name);
        let desired = status.and_then(|_| desired_state(view.gossip, name));
        let (Some(status), Some(desired)) = (status, desired) else {
            self.pinned_elsewhere.remove(name);
            return;
        };

        let intent = &desired.intent;
        if let Some(pin) = intent.pin {
            self.outgoing.on_pinned(name, pin, out);
        }

        let is_movable = desired.spec.hands_over_state() || desired.spec.may_overlap();
        let is_current = intent.run && status.serial == intent.serial;
        // A pin that a failed move has restored is no request. Supervision and `returns` follow it.
        let is_restored = move_trial::failed_move(view.gossip, name).is_some();
        if let Some(to) = intent.pin
            && to != self.me
            && is_movable
            && is_current
            && !is_restored
        {
            self.pinned_elsewhere.insert(name.clone(), to);
        } else {
            self.pinned_elsewhere.remove(name);
        }
    }

    /// Lets agents move to nodes that joined during a freeze, once placement resumes.
    fn on_freeze(&mut self, now: Now, view: LocalView<'_>) {
        if freeze_of(view.gossip).is_some() {
            return;
        }

        for (node, _) in view.roster.iter() {
            if node != self.me && view.membership.is_present(node) {
                self.new_node_checks.on_node_available(now, node);
                self.returns.on_node_available(node, view);
            }
        }
    }

    /// Handles a change of the cordon or drain of `node`: starts or ends the drain of this node, or
    /// lets agents move to another node that accepts them.
    fn on_scheduling(&mut self, now: Now, node: NodeId, view: LocalView<'_>, out: &mut Outbox) {
        let Scheduling { cordoned, drain_until } = scheduling_of(view, node);
        if node != self.me {
            if !cordoned && view.membership.is_present(node) {
                self.new_node_checks.on_node_available(now, node);
                self.returns.on_node_available(node, view);
            }
            return;
        }

        // A leave or a hand-over takes precedence over a drain.
        if self.is_leaving_or_handing_over() {
            return;
        }

        let until = if cordoned {
            drain_until.map(EvacuationDeadline::Drain)
        } else {
            None
        };
        if until == self.evacuation_deadline() {
            return;
        }

        self.evacuation = until.map(Evacuation::new);
        if until.is_some() {
            self.incoming.close(out);
        }
    }

    /// Begins a graceful leave: hands agents off within [`Self::LEAVE_TIMEOUT`], and stops the
    /// rest.
    pub fn leave(&mut self, now: Now, out: &mut Outbox) {
        self.evacuation =
            Some(Evacuation::new(EvacuationDeadline::Leave(now.at + Self::LEAVE_TIMEOUT)));
        self.incoming.close(out);
        self.dirty = true;
    }

    /// Begins to hand agents over, and accepts none until [`Self::end_hand_over`].
    pub fn hand_over(&mut self, reason: HandOverReason, until: Instant, out: &mut Outbox) {
        self.evacuation = Some(Evacuation::new(EvacuationDeadline::HandOver(reason, until)));
        self.incoming.close(out);
        // The members must learn that this node accepts no agents before the first agent is
        // released.
        self.publish_status(out);
        self.dirty = true;
    }

    /// Returns `true` from [`Self::hand_over`] to [`Self::end_hand_over`].
    fn is_handing_over(&self) -> bool {
        matches!(self.evacuation_deadline(), Some(EvacuationDeadline::HandOver(..)))
    }

    /// Returns `true` during any evacuation other than a drain.
    fn is_leaving_or_handing_over(&self) -> bool {
        self.evacuation_deadline()
            .is_some_and(|deadline| !matches!(deadline, EvacuationDeadline::Drain(_)))
    }

    /// Returns the kind and the deadline of the evacuation in progress.
    fn evacuation_deadline(&self) -> Option<EvacuationDeadline> {
        self.evacuation.as_ref().map(Evacuation::until)
    }

    /// Accepts agents again after a hand-over, or continues the drain that it interrupted.
    pub fn end_hand_over(&mut self, view: LocalView<'_>, out: &mut Outbox) {
        if self.is_handing_over() {
            self.evacuation = None;
            self.on_scheduling(view.now, self.me, view, out);
            self.publish_status(out);
        }
    }

    /// Handles a migration message of another member.
    pub fn on_move(
        &mut self,
        now: Now,
        from: NodeId,
        message: MigrationMessage,
        context: MigrationContext<'_>,
        out: &mut Outbox,
    ) {
        let view = context.view;
        if !is_authorised(from, self.me, &message, view) {
            return;
        }

        self.dirty = true;
        let is_reply_to_hand_off = self.outgoing.on_move(now, from, &message, view, out);
        if is_reply_to_hand_off {
            return;
        }

        match message {
            MigrationMessage::Offer { id, name, epoch, serial, cause } => {
                let cause = cause.unwrap_or(MoveCause::Placement);

                // The source sends a requested move only after an update has passed its trial, but
                // the offer can get here before that news does. Refusing would fail the move, so
                // ignore the offer for now; the source repeats it.
                let is_early = cause == MoveCause::Requested
                    && is_on_trial(&name, view)
                    && status_of(view.gossip, self.me, &name).is_none();
                if is_early {
                    return;
                }

                if may_be_old(view.gossip, from) && !self.is_closed() {
                    self.conversions.on_offer(now, &name);
                }

                let offer = HandOffOffer { id, name, epoch, serial, cause };
                self.incoming.on_offer(from, offer, self.is_closed(), context, out);
            }
            MigrationMessage::Chunk { id, at, total, bytes } => {
                let chunk = Chunk { at, total, bytes: &bytes.0 };
                if !self.incoming.on_chunk(now, from, id, chunk, out) {
                    self.conversions.on_chunk(now, from, id, chunk, out);
                }
            }
            MigrationMessage::Ask { id } => self.incoming.on_ask(now, from, id, out),
            MigrationMessage::Cancel { id } => self.incoming.on_cancel(from, id, out),
            MigrationMessage::StoreSnapshot { name, .. } => {
                send(from, MigrationMessage::NoRoom { name }, out);
            }
            MigrationMessage::Fetch { id, name } => {
                self.conversions.checkpoints.on_fetch(from, id, name, out);
            }
            MigrationMessage::Ack { id, bytes } => {
                self.conversions.checkpoints.on_ack(from, id, bytes, out);
            }
            MigrationMessage::Failed { id, .. } => self.conversions.on_failed(from, id),
            // No outgoing hand-off has this id any more, so the target must stop its second
            // instance.
            MigrationMessage::Accept { id } | MigrationMessage::Ready { id } => {
                send(from, MigrationMessage::Cancel { id }, out);
            }
            MigrationMessage::Resend { .. }
            | MigrationMessage::Done { .. }
            | MigrationMessage::Merge { .. }
            | MigrationMessage::NoRoom { .. } => {}
        }
    }

    /// Handles the runner's report that an arriving instance is ready for its state.
    pub fn on_ready(&mut self, now: Now, name: &Name, epoch: Epoch, out: &mut Outbox) {
        self.incoming.on_ready(now, name, epoch, out);
    }

    /// Handles the state of a suspended agent, or the failure to suspend it.
    pub fn on_suspended(
        &mut self,
        now: Now,
        name: &Name,
        epoch: Epoch,
        result: Result<AgentState, String>,
        out: &mut Outbox,
    ) {
        self.dirty = true;
        self.outgoing.on_suspended(now, name, epoch, result, out);
    }

    /// Discards the data of the old cluster when this node joins another one.
    pub fn reset_for_new_cluster(&mut self, out: &mut Outbox) {
        self.conversions.clear(out);
        self.pinned_elsewhere.clear();
    }

    /// Runs expired timers.
    pub fn on_timeout(&mut self, now: Now, context: MigrationContext<'_>, out: &mut Outbox) {
        let view = context.view;
        self.outgoing.on_timeout(now, view, out);
        self.incoming.on_timeout(now, out);

        self.dirty = true;
        self.advance(now, context, out);
    }

    /// Returns the time at which [`Self::on_timeout`] is due.
    #[must_use]
    pub fn next_timeout(&self, view: LocalView<'_>) -> Instant {
        // Automatic moves pause during an evacuation, and so do their timers.
        let next_move = match &self.evacuation {
            Some(evacuation) => evacuation.next_timeout(view.now),
            None => {
                let timeouts = [
                    self.new_node_checks.next_timeout(),
                    self.returns.next_timeout(),
                    self.planned.next_timeout(&self.outgoing, view),
                ];
                timeouts.into_iter().flatten().min()
            }
        };

        let timeouts = [next_move, self.outgoing.next_timeout(), self.incoming.next_timeout()];
        timeouts
            .into_iter()
            .flatten()
            .fold(self.conversions.next_timeout(), Instant::min)
    }

    /// Starts the migrations that are due, and publishes their progress.
    pub fn advance(&mut self, now: Now, context: MigrationContext<'_>, out: &mut Outbox) {
        let view = context.view;
        if !std::mem::take(&mut self.dirty) {
            return;
        }

        for ended in self.outgoing.take_ended() {
            self.on_hand_off_ended(now, ended, view, out);
        }

        self.conversions.advance(context, out);
        self.start_requested_moves(now, view, out);
        if let Some(evacuation) = &mut self.evacuation {
            evacuation.advance(now, self.me, &mut self.outgoing, context, out);
        } else {
            self.new_node_checks.advance(
                now,
                self.me,
                &mut self.outgoing,
                &mut self.planned,
                context,
                out,
            );
            self.returns.advance(now, &mut self.outgoing, context, out);
            self.planned.advance(now, self.me, &mut self.outgoing, context, out);
        }

        self.publish_status(out);
    }

    /// Reports the result of an outgoing hand-off to the part that started it.
    fn on_hand_off_ended(
        &mut self,
        now: Now,
        ended: EndedHandOff,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        match ended.cause {
            HandOffCause::Evacuated(_) => {
                if let Some(evacuation) = &mut self.evacuation {
                    evacuation.on_ended(now, ended);
                }
            }
            HandOffCause::Planned => {
                if let Some(reason) = ended.failure {
                    self.planned.on_failed(ended.name, reason);
                }
            }
            // An update has replaced the instance that was to move, so the move is queued again.
            HandOffCause::Requested
                if ended.failure.is_some() && is_on_trial(&ended.name, view) =>
            {
                self.on_intent(&ended.name, view, out);
            }
            HandOffCause::Requested => {
                if let Some(reason) = &ended.failure
                    && let Some(status) = status_of(view.gossip, self.me, &ended.name)
                {
                    move_trial::fail(&ended.name, ended.to, status.serial, reason, view, out);
                }
            }
            HandOffCause::Joined | HandOffCause::Returned => {}
        }
    }

    /// Starts the hand-offs of the agents that a user pinned to another node.
    fn start_requested_moves(&mut self, now: Now, view: LocalView<'_>, out: &mut Outbox) {
        for (name, to) in std::mem::take(&mut self.pinned_elsewhere) {
            // An agent that has exited is dropped from the queue, because supervision places it on
            // the pinned node.
            let Some(status) = status_of(view.gossip, self.me, &name) else {
                continue;
            };

            // The move waits until the agent runs, its update and an earlier hand-off have ended,
            // and the pinned node has no earlier instance.
            let runs = status.phase == AgentPhase::Running && !is_on_trial(&name, view);
            let is_moving = self.outgoing.get(&name).is_some();
            let target_has_instance =
                view.membership.is_present(to) && status_of(view.gossip, to, &name).is_some();
            if !runs || is_moving || target_has_instance {
                self.pinned_elsewhere.insert(name, to);
                continue;
            }

            if !self
                .outgoing
                .begin(now, &name, to, HandOffCause::Requested, view, out)
            {
                let reason = if view.membership.is_present(to) {
                    "the agent was stopped, or cannot move while it runs".to_owned()
                } else {
                    "the other computer is offline".to_owned()
                };
                move_trial::fail(&name, to, status.serial, &reason, view, out);
                out.event(EventKind::HandOverFailed { name, to, reason });
            }
        }
    }

    /// Publishes the progress of the evacuation and of the rebalance plan, if it has changed.
    fn publish_status(&mut self, out: &mut Outbox) {
        let deadline = self.evacuation_deadline();
        let status = MigrationStatus {
            leaving: self.is_leaving_or_handing_over(),
            drained: self.evacuation.as_ref().and_then(Evacuation::progress),
            plan: self.planned.progress(),
            departing: matches!(
                deadline,
                Some(EvacuationDeadline::HandOver(HandOverReason::Departure, _))
            ),
            cause: deadline.map(EvacuationDeadline::cause),
        };
        if status == self.published {
            return;
        }
        self.published = status.clone();

        // A node with nothing to report has no record.
        let record = if status == MigrationStatus::default() {
            None
        } else {
            Some(NodeRecord::Migration(Arc::new(status)))
        };
        out.publish_record(NodeRecordKey::Migration, record);
    }
}

/// Returns `true` if the agent was updated, and the new version has yet to prove that it runs.
fn is_on_trial(name: &Name, view: LocalView<'_>) -> bool {
    let Some(desired) = desired_state(view.gossip, name) else {
        return false;
    };
    Update::of(view.gossip, &desired.spec.name).is_some_and(|update| update.is_on_trial(name))
}

/// Returns whether a node is cordoned or being drained.
#[must_use]
pub(crate) fn scheduling_of(view: LocalView<'_>, node: NodeId) -> Scheduling {
    match view.gossip.shared().get(&SharedKey::Scheduling(node)) {
        Some(SharedValue::Scheduling(scheduling)) => **scheduling,
        _ => Scheduling::default(),
    }
}
