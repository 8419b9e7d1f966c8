//! Source side of hand-offs.
//!
//! A hand-off moves a running agent from this node to a target node in three stages: the target
//! prepares a second instance, the agent here is suspended, and its state is sent. Until the last
//! chunk has left, this node may give up and resume the agent. After that it has to wait for the
//! target, which may already run the agent; resuming it here could leave two instances running
//! (invariant V1 in `migration`). The target side is in `incoming`.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use covey_types::{
    agent::{AgentPhase, AgentState},
    event::{EventKind, MoveCause},
    ids::{Epoch, Name, NodeId},
    time::{Instant, Now},
};

use crate::{
    message::{MigrationMessage, TransferId},
    migration::transfer::{OutgoingTransfer, new_transfer_id, send},
    outbox::{Effect, HandOffStep, InternalEvent, LogEntry, Outbox},
    records::{ForwardingRecord, NodeRecord, NodeRecordKey, RecordVersion},
    supervision::{LocalView, data_record, desired_state, moves_by_hand_off, status_of},
};

/// Reason of a hand-off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HandOffCause {
    /// Requested by a user.
    Requested,
    /// The node gives up all its agents, for this reason.
    Evacuated(MoveCause),
    /// Placement prefers a node that joined.
    Joined,
    /// The agent belongs on a node that returned.
    Returned,
    /// Part of the rebalance plan.
    Planned,
}

impl HandOffCause {
    /// Returns the cause that the target records.
    fn for_target(self) -> MoveCause {
        match self {
            Self::Requested => MoveCause::Requested,
            Self::Evacuated(cause) => cause,
            Self::Joined | Self::Planned => MoveCause::Rebalance,
            Self::Returned => MoveCause::Return,
        }
    }

    fn is_evacuation(self) -> bool {
        matches!(self, Self::Evacuated(_))
    }
}

/// Outgoing hand-off of an agent.
#[derive(Debug)]
pub(super) struct OutgoingHandOff {
    id: TransferId,
    pub(super) to: NodeId,
    /// Epoch (instance number) of the instance on this node.
    epoch: Epoch,
    pub(super) cause: HandOffCause,
    state: HandedState,
    stage: OutgoingStage,
    /// `true` once the instance on this node has ended. Only the target can have the state of the
    /// agent then.
    has_instance_ended: bool,
    /// Time of the next status request to the target.
    query_at: Instant,
}

impl OutgoingHandOff {
    fn is_preparing(&self) -> bool {
        matches!(self.stage, OutgoingStage::Preparing(_))
    }

    /// Whether the whole state has been sent, so that the target may be running the agent.
    fn may_run_at_target(&self) -> bool {
        matches!(&self.stage, OutgoingStage::Sending(sending) if sending.may_be_complete())
    }

    /// Returns the time of the next status request, or the deadline of the stage if it is earlier.
    fn next_timeout(&self) -> Instant {
        match self.stage {
            OutgoingStage::Preparing(until) | OutgoingStage::Suspending(until) => {
                until.min(self.query_at)
            }
            OutgoingStage::Sending(_) => self.query_at,
        }
    }

    /// Returns the reason for giving up, if the deadline of the current stage has passed.
    fn timeout_reason(&self, now: Instant) -> Option<&'static str> {
        match self.stage {
            OutgoingStage::Preparing(until) if until <= now => {
                Some("the other computer did not prepare the agent in time")
            }
            OutgoingStage::Suspending(until) if until <= now => {
                Some("the agent did not finish its calls in time")
            }
            OutgoingStage::Preparing(_)
            | OutgoingStage::Suspending(_)
            | OutgoingStage::Sending(_) => None,
        }
    }
}

/// State that an agent hands over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum HandedState {
    /// No state: a service runs here until the second instance runs.
    Nothing,
    /// Snapshot of the state or the data folder, taken after the end of the program.
    Folder,
}

#[derive(Debug)]
enum OutgoingStage {
    /// The agent runs here while the target starts the second instance, until this deadline.
    Preparing(Instant),
    /// The agent finishes its calls, until this deadline.
    Suspending(Instant),
    /// The state is in transfer, or complete.
    Sending(OutgoingTransfer),
}

/// Completed hand-off.
#[derive(Debug)]
pub(super) struct EndedHandOff {
    pub(super) name: Name,
    pub(super) to: NodeId,
    pub(super) cause: HandOffCause,
    /// Reason why the agent did not move, if it did not.
    pub(super) failure: Option<String>,
}

/// All outgoing hand-offs.
#[derive(Debug)]
pub(super) struct OutgoingHandOffs {
    pub(super) me: NodeId,
    hand_offs: BTreeMap<Name, OutgoingHandOff>,
    /// Results that `take_ended` has yet to return.
    ended: Vec<EndedHandOff>,
    /// Expiry and agent name of each published *forwarding record*, the oldest first.
    ///
    /// Other members may see an agent disappear here before they see it appear on the target. The
    /// record tells them where it went, so that they do not start it again.
    forwarded: VecDeque<(Instant, Name)>,
}

impl OutgoingHandOffs {
    /// Number of forwarding records above which a timer removes the expired ones. Up to this number
    /// they are removed only at the next hand-off, so that an idle cluster sends nothing.
    const MAX_FORWARDING_RECORDS: usize = 64;
    /// Maximum time for the target to start a service, which runs here meanwhile. The target limits
    /// the start of the program, but may have to pull an image of some GiB first.
    const SERVICE_TIMEOUT: Duration = Duration::from_hours(1);
    /// Timeout for each of the stages `Preparing` and `Suspending` of an agent with a data set.
    ///
    /// In the first stage the target fetches the last snapshot. A gigabit link transfers 400 GB in
    /// this time.
    const FOLDER_TIMEOUT: Duration = Duration::from_hours(1);
    /// Interval of status requests; only a lost connection loses messages.
    const STATUS_INTERVAL: Duration = Duration::from_millis(500);

    pub(super) fn new(me: NodeId) -> Self {
        Self { me, hand_offs: BTreeMap::new(), ended: Vec::new(), forwarded: VecDeque::new() }
    }

    pub(super) fn get(&self, name: &Name) -> Option<&OutgoingHandOff> {
        self.hand_offs.get(name)
    }

    pub(super) fn len(&self) -> usize {
        self.hand_offs.len()
    }

    /// Returns the number of hand-offs with this cause.
    pub(super) fn count(&self, cause: HandOffCause) -> usize {
        self.hand_offs
            .values()
            .filter(|outgoing| outgoing.cause == cause)
            .count()
    }

    /// Returns the number of hand-offs of an evacuation.
    pub(super) fn evacuation_count(&self) -> usize {
        self.hand_offs
            .values()
            .filter(|outgoing| outgoing.cause.is_evacuation())
            .count()
    }

    /// Returns `true` if the target may have the whole state, and may therefore run the agent. From
    /// then on only the target can declare the hand-off failed.
    pub(super) fn may_run_at_target(&self, name: &Name) -> bool {
        self.hand_offs
            .get(name)
            .is_some_and(OutgoingHandOff::may_run_at_target)
    }

    /// Returns the hand-offs that completed since the last call.
    pub(super) fn take_ended(&mut self) -> Vec<EndedHandOff> {
        std::mem::take(&mut self.ended)
    }

    /// Starts a hand-off; returns `false` if the agent does not run here or cannot be handed off.
    ///
    /// `true` means that `take_ended` will report the result, which may be an immediate failure.
    pub(super) fn begin(
        &mut self,
        now: Now,
        name: &Name,
        to: NodeId,
        cause: HandOffCause,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> bool {
        let Some(desired) = desired_state(view.gossip, name) else {
            return false;
        };
        let Some(status) = status_of(view.gossip, self.me, name) else {
            return false;
        };

        let runs = desired.intent.run && status.phase == AgentPhase::Running;
        let is_moving = self.hand_offs.contains_key(name);
        let is_target_available = to != self.me && view.membership.is_present(to);
        if !runs || is_moving || !is_target_available || !moves_by_hand_off(name, self.me, to, view)
        {
            return false;
        }

        // Data moves as a snapshot, so the hand-off fails at once if no snapshot can be taken.
        if let Some(reason) = snapshot_failure(self.me, name, view) {
            // An evacuation repeats the attempt, and reports the reason with its progress.
            if !cause.is_evacuation() {
                out.event(EventKind::HandOverFailed {
                    name: name.clone(),
                    to,
                    reason: reason.clone(),
                });
            }
            self.ended
                .push(EndedHandOff { name: name.clone(), to, cause, failure: Some(reason) });
            return true;
        }

        let (state, timeout) = if desired.spec.keeps_state() {
            (HandedState::Folder, Self::FOLDER_TIMEOUT)
        } else {
            (HandedState::Nothing, Self::SERVICE_TIMEOUT)
        };
        let outgoing = OutgoingHandOff {
            id: new_transfer_id(out),
            to,
            epoch: status.epoch,
            cause,
            state,
            stage: OutgoingStage::Preparing(now.at + timeout),
            has_instance_ended: false,
            query_at: now.at + Self::STATUS_INTERVAL,
        };

        let offer = MigrationMessage::Offer {
            id: outgoing.id,
            name: name.clone(),
            epoch: outgoing.epoch,
            serial: status.serial,
            cause: Some(cause.for_target()),
        };
        send(to, offer, out);
        out.log(LogEntry::HandOff {
            name: name.clone(),
            from: self.me,
            to,
            cause: cause.for_target(),
        });

        debug_assert!(!self.hand_offs.contains_key(name), "V1: {name} has two hand-offs");
        self.hand_offs.insert(name.clone(), outgoing);
        true
    }

    /// Ends a requested hand-off if a user has chosen a different node since, and the agent still
    /// runs here.
    pub(super) fn on_pinned(&mut self, name: &Name, to: NodeId, out: &mut Outbox) {
        if let Some(outgoing) = self.hand_offs.get(name)
            && outgoing.cause == HandOffCause::Requested
            && outgoing.to != to
            && outgoing.is_preparing()
        {
            self.fail(name, "a newer request replaced the move".to_owned(), out);
        }
    }

    /// Handles a message of the target; returns `false` if it belongs to no outgoing hand-off.
    pub(super) fn on_move(
        &mut self,
        now: Now,
        from: NodeId,
        message: &MigrationMessage,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> bool {
        let (MigrationMessage::Accept { id }
        | MigrationMessage::Ready { id }
        | MigrationMessage::Ack { id, .. }
        | MigrationMessage::Resend { id, .. }
        | MigrationMessage::Done { id, .. }
        | MigrationMessage::Failed { id, .. }) = message
        else {
            return false;
        };

        let Some((name, outgoing)) = self
            .hand_offs
            .iter_mut()
            .find(|(_, outgoing)| outgoing.id == *id && outgoing.to == from)
        else {
            return false;
        };
        let name = name.clone();
        outgoing.query_at = now.at + Self::STATUS_INTERVAL;

        match message {
            // If the hand-off has to wait, the target repeats this message at each status request.
            MigrationMessage::Ready { .. }
                if outgoing.is_preparing() && may_hand_over(self.me, from, &name, view) =>
            {
                self.suspend(now, name, out);
            }
            MigrationMessage::Ready { .. } => {
                // The second instance has received nothing: send the state again.
                if let OutgoingStage::Sending(sending) = &mut outgoing.stage {
                    sending.resend_from(0, out);
                }
            }
            MigrationMessage::Ack { bytes, .. } => {
                if let OutgoingStage::Sending(sending) = &mut outgoing.stage {
                    sending.on_ack(*bytes, out);
                }
                self.report_sent_state(&name, out);
            }
            MigrationMessage::Resend { after, .. } => {
                if let OutgoingStage::Sending(sending) = &mut outgoing.stage {
                    sending.resend_from(*after, out);
                }
                self.report_sent_state(&name, out);
            }
            MigrationMessage::Done { version, .. } => {
                self.complete(now, &name, *version, out);
            }
            MigrationMessage::Failed { reason, .. } => self.fail(&name, reason.clone(), out),
            _ => {}
        }

        true
    }

    /// Suspends an agent whose second instance is ready for the state.
    fn suspend(&mut self, now: Now, name: Name, out: &mut Outbox) {
        let Some(outgoing) = self.hand_offs.get_mut(&name) else {
            return;
        };
        let OutgoingHandOff { epoch, state, .. } = *outgoing;

        outgoing.stage = OutgoingStage::Suspending(now.at + Self::FOLDER_TIMEOUT);
        out.internal_event(InternalEvent::HandOff(name.clone(), epoch, HandOffStep::Begins));

        if state == HandedState::Nothing {
            // A service keeps running here, so that clients see no gap. The target still waits for
            // a state before it goes ahead, so it gets an empty one.
            let empty_state = AgentState::from(Vec::new());
            self.on_suspended(now, &name, epoch, Ok(empty_state), out);
        } else {
            out.effect(Effect::SuspendAgent { name, epoch });
        }
    }

    /// Handles the state of a suspended agent, or the failure to suspend it.
    pub(super) fn on_suspended(
        &mut self,
        now: Now,
        name: &Name,
        epoch: Epoch,
        result: Result<AgentState, String>,
        out: &mut Outbox,
    ) {
        let Some(outgoing) = self.hand_offs.get_mut(name) else {
            return;
        };
        if outgoing.epoch != epoch || !matches!(outgoing.stage, OutgoingStage::Suspending(_)) {
            return;
        }

        match result {
            Ok(state) if state.len() <= AgentState::MAX_LEN => {
                let mut sending = OutgoingTransfer::new(outgoing.to, outgoing.id, state);
                sending.advance(out);
                outgoing.stage = OutgoingStage::Sending(sending);
                outgoing.query_at = now.at + Self::STATUS_INTERVAL;
                self.report_sent_state(name, out);
            }
            Ok(state) => {
                let reason = format!(
                    "the state has {} bytes, and the limit is {}",
                    state.len(),
                    AgentState::MAX_LEN
                );
                self.fail(name, reason, out);
            }
            Err(reason) => self.fail(name, reason, out),
        }
    }

    /// Reports `HandOffStep::Sent` once the whole state of the agent has been sent.
    fn report_sent_state(&self, name: &Name, out: &mut Outbox) {
        if let Some(outgoing) = self.hand_offs.get(name)
            && outgoing.may_run_at_target()
        {
            let step = HandOffStep::Sent;
            out.internal_event(InternalEvent::HandOff(name.clone(), outgoing.epoch, step));
        }
    }

    /// Handles the end of the instance for another reason than the hand-off.
    pub(super) fn on_instance_end(&mut self, name: &Name, epoch: Epoch, out: &mut Outbox) {
        if self
            .hand_offs
            .get(name)
            .is_none_or(|outgoing| outgoing.epoch != epoch)
        {
            return;
        }

        // It is too late to cancel once the target may have the whole state.
        if self.may_run_at_target(name) {
            self.mark_instance_ended(name);
            return;
        }

        let Some(outgoing) = self.hand_offs.remove(name) else {
            return;
        };
        send(outgoing.to, MigrationMessage::Cancel { id: outgoing.id }, out);
        let failure = Some("the agent stopped before the hand-off".to_owned());
        self.ended.push(EndedHandOff {
            name: name.clone(),
            to: outgoing.to,
            cause: outgoing.cause,
            failure,
        });
    }

    /// Handles the news that a later instance runs on another node, when that news arrives by
    /// gossip before the target's confirmation.
    pub(super) fn on_overtaken(&mut self, name: &Name, view: LocalView<'_>, out: &mut Outbox) {
        let Some(outgoing) = self.hand_offs.get(name) else {
            return;
        };
        if !outgoing.may_run_at_target() || outgoing.has_instance_ended {
            return;
        }

        let OutgoingHandOff { to, epoch, .. } = *outgoing;
        if let Some(known_version) = view.gossip.agent_records_version(to) {
            let runs = status_of(view.gossip, to, name)
                .is_some_and(|status| status.phase == AgentPhase::Running);

            // The forwarding record names the version of the target's records that first shows the
            // agent. If the target has only taken over the agent's name so far, that version is not
            // known yet. `u64::MAX` then stands in for it, as a version that no node has received.
            let version = if runs { known_version.version } else { u64::MAX };
            self.publish_forwarding_record(
                view.now,
                name,
                to,
                RecordVersion { version, ..known_version },
                out,
            );
        }

        out.internal_event(InternalEvent::HandOff(name.clone(), epoch, HandOffStep::Done));
        self.mark_instance_ended(name);
    }

    /// Withdraws the forwarding records whose lifetime has ended.
    fn expire_forwarding_records(&mut self, now: Now, out: &mut Outbox) {
        while let Some((_, name)) = self.forwarded.pop_front_if(|(until, _)| *until <= now.at) {
            // An agent that returned and left again has a second entry; its record stays published
            // until that entry expires.
            if self.forwarded.iter().all(|(_, later_name)| *later_name != name) {
                out.publish_record(NodeRecordKey::Forwarding(name), None);
            }
        }
    }

    /// Publishes the new node of an agent.
    fn publish_forwarding_record(
        &mut self,
        now: Now,
        name: &Name,
        to: NodeId,
        version: RecordVersion,
        out: &mut Outbox,
    ) {
        self.expire_forwarding_records(now, out);

        let record = NodeRecord::Forwarding(ForwardingRecord { to, version });
        out.publish_record(NodeRecordKey::Forwarding(name.clone()), Some(record));
        self.forwarded
            .push_back((now.at + ForwardingRecord::LIFETIME, name.clone()));
    }

    /// Records that the instance on this node has ended, while its hand-off awaits the target.
    fn mark_instance_ended(&mut self, name: &Name) {
        if let Some(outgoing) = self.hand_offs.get_mut(name) {
            outgoing.has_instance_ended = true;
        }
    }

    /// Ends the hand-offs to a node that is down.
    pub(super) fn on_node_down(&mut self, node: NodeId, out: &mut Outbox) {
        let affected_agents: Vec<Name> = self
            .hand_offs
            .iter()
            .filter(|(_, outgoing)| outgoing.to == node)
            .map(|(name, _)| name.clone())
            .collect();

        for name in affected_agents {
            self.fail(&name, "the other computer went offline".to_owned(), out);
        }
    }

    /// Sends status requests, and ends hand-offs that exceed their deadline.
    pub(super) fn on_timeout(&mut self, now: Now, view: LocalView<'_>, out: &mut Outbox) {
        let mut timed_out_agents = Vec::new();
        for (name, outgoing) in &mut self.hand_offs {
            if let Some(reason) = outgoing.timeout_reason(now.at) {
                timed_out_agents.push((name.clone(), reason));
            } else if outgoing.query_at <= now.at {
                outgoing.query_at = now.at + Self::STATUS_INTERVAL;
                request_status(self.me, name, outgoing, view, out);
            }
        }

        for (name, reason) in timed_out_agents {
            self.fail(&name, reason.to_owned(), out);
        }

        if self.forwarded.len() > Self::MAX_FORWARDING_RECORDS {
            self.expire_forwarding_records(now, out);
        }
    }

    /// Returns the time at which [`Self::on_timeout`] is due.
    pub(super) fn next_timeout(&self) -> Option<Instant> {
        let next_expiry = if self.forwarded.len() > Self::MAX_FORWARDING_RECORDS {
            self.forwarded.front().map(|(until, _)| *until)
        } else {
            None
        };

        self.hand_offs
            .values()
            .map(OutgoingHandOff::next_timeout)
            .chain(next_expiry)
            .min()
    }

    /// Completes a hand-off. `version` is the version of the target's records that contains the
    /// agent.
    fn complete(&mut self, now: Now, name: &Name, version: RecordVersion, out: &mut Outbox) {
        let Some(outgoing) = self.hand_offs.remove(name) else {
            return;
        };
        let OutgoingHandOff { to, epoch, cause, has_instance_ended, .. } = outgoing;

        self.publish_forwarding_record(now, name, to, version, out);
        if !has_instance_ended {
            out.internal_event(InternalEvent::HandOff(name.clone(), epoch, HandOffStep::Done));
        }

        out.event(EventKind::AgentHandedOver { name: name.clone(), to });
        self.ended
            .push(EndedHandOff { name: name.clone(), to, cause, failure: None });
    }

    /// Ends a hand-off as failed. An agent that was suspended ends, and restarts here.
    fn fail(&mut self, name: &Name, reason: String, out: &mut Outbox) {
        let was_state_sent = self.may_run_at_target(name);
        let Some(outgoing) = self.hand_offs.remove(name) else {
            return;
        };
        let OutgoingHandOff { id, to, epoch, cause, stage, has_instance_ended, .. } = outgoing;

        if has_instance_ended {
            // The instance here has ended: there is no agent to resume.
            self.ended
                .push(EndedHandOff { name: name.clone(), to, cause, failure: None });
            return;
        }

        let was_suspended = !matches!(stage, OutgoingStage::Preparing(_));
        if was_suspended {
            out.internal_event(InternalEvent::HandOff(name.clone(), epoch, HandOffStep::Fails));
        }

        if !was_state_sent {
            send(to, MigrationMessage::Cancel { id }, out);
        }

        out.event(EventKind::HandOverFailed { name: name.clone(), to, reason: reason.clone() });
        self.ended
            .push(EndedHandOff { name: name.clone(), to, cause, failure: Some(reason) });
    }
}

/// Returns the reason why the data of an agent cannot leave `node`, if its snapshots fail there.
pub(super) fn snapshot_failure(node: NodeId, name: &Name, view: LocalView<'_>) -> Option<String> {
    // The fault of an agent with a state is that it cannot save that state.
    if desired_state(view.gossip, name).is_some_and(|desired| desired.spec.handoff.state)
        && let Some(fault) = &status_of(view.gossip, node, name)?.service_fault
    {
        return Some(fault.clone());
    }

    let failure = data_record(view.gossip, node, name)?.failure.as_ref()?;
    Some(format!("snapshots of its data fail: {failure}"))
}

/// Returns `false` while an agent with synchronous replication has another standby than `target`.
/// After a restart, this node asks only its standby whether the agent has run elsewhere.
fn may_hand_over(me: NodeId, target: NodeId, name: &Name, view: LocalView<'_>) -> bool {
    if !desired_state(view.gossip, name).is_some_and(|desired| desired.spec.is_synchronous()) {
        return true;
    }

    data_record(view.gossip, me, name)
        .and_then(|record| record.replication.as_ref())
        .is_some_and(|replication| replication.standby == target && !replication.is_unheard)
}

/// Asks the target how far a hand-off has come.
fn request_status(
    me: NodeId,
    name: &Name,
    outgoing: &OutgoingHandOff,
    view: LocalView<'_>,
    out: &mut Outbox,
) {
    let OutgoingHandOff { id, to, epoch, .. } = *outgoing;

    // While the target prepares, the offer is repeated in case it was lost. A target that knows the
    // offer responds as to `Ask`.
    let request = if outgoing.is_preparing()
        && let Some(status) = status_of(view.gossip, me, name)
    {
        MigrationMessage::Offer {
            id,
            name: name.clone(),
            epoch,
            serial: status.serial,
            cause: Some(outgoing.cause.for_target()),
        }
    } else {
        MigrationMessage::Ask { id }
    };
    send(to, request, out);
}
