//! Source side of hand-offs.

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
    outbox::{Effect, HandOffStep, InternalEvent, Outbox},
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
    epoch: Epoch,
    pub(super) cause: HandOffCause,
    state: HandedState,
    stage: OutgoingStage,
    /// `true` once the instance on this node has ended. Only the target can have the state of the
    /// agent then.
    is_over: bool,
    /// Time of the next status request to the target.
    query_at: Instant,
}

/// State that an agent hands over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum HandedState {
    /// No state: a service runs here until the second instance runs.
    Nothing,
    /// State that the program exports when it is suspended.
    Exported,
    /// Snapshot of the data folder, taken after the end of the program.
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
    pub(super) cause: HandOffCause,
    pub(super) failure: Option<String>,
}

/// All outgoing hand-offs.
#[derive(Debug)]
pub(super) struct OutgoingHandOffs {
    pub(super) me: NodeId,
    hand_offs: BTreeMap<Name, OutgoingHandOff>,
    ended: Vec<EndedHandOff>,
    /// Expiry and agent name of each published forwarding record, the oldest first. Such a record
    /// names the new node of an agent (V6).
    forwarded: VecDeque<(Instant, Name)>,
}

impl OutgoingHandOffs {
    /// Number of forwarding records above which a timer removes the expired ones. Up to this number
    /// they are removed only at the next hand-off, so that an idle cluster sends nothing.
    const MAX_FORWARDING_RECORDS: usize = 64;
    /// Maximum time for the target to start the second instance; the start of the program itself is
    /// limited to ten seconds.
    const PREPARE_TIMEOUT: Duration = Duration::from_secs(15);
    /// Maximum time for the target to start a service, which runs here meanwhile. The target limits
    /// the start of the program, but may have to pull an image of some GiB first.
    const SERVICE_TIMEOUT: Duration = Duration::from_hours(1);
    /// Maximum time for calls in progress and the export of the state; callers wait meanwhile.
    const SUSPEND_TIMEOUT: Duration = Duration::from_secs(15);
    /// Timeout for each of the stages `Preparing` and `Suspending` of an agent with a data folder.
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
        self.hand_offs.values().filter(|outgoing| outgoing.cause == cause).count()
    }

    /// Returns the number of hand-offs of an evacuation.
    pub(super) fn evacuation_count(&self) -> usize {
        self.hand_offs.values().filter(|outgoing| outgoing.cause.is_evacuation()).count()
    }

    /// Returns `true` if the target may have the whole state, and may therefore run the agent. From
    /// then on only the target can declare the hand-off failed (V1).
    pub(super) fn may_run_at_target(&self, name: &Name) -> bool {
        let stage = self.hand_offs.get(name).map(|outgoing| &outgoing.stage);
        matches!(stage, Some(OutgoingStage::Sending(sending)) if sending.may_be_complete())
    }

    /// Returns the hand-offs that completed since the last call.
    pub(super) fn take_ended(&mut self) -> Vec<EndedHandOff> {
        std::mem::take(&mut self.ended)
    }

    /// Starts a hand-off; returns `false` if the agent does not run here or cannot be handed off.
    pub(super) fn begin(
        &mut self,
        now: Now,
        name: &Name,
        to: NodeId,
        cause: HandOffCause,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> bool {
        let desired = desired_state(view.gossip, name).filter(|desired| desired.intent.run);
        let status = status_of(view.gossip, self.me, name);
        let Some((desired, status)) = desired.zip(status) else { return false };
        let supports_hand_off = moves_by_hand_off(name, self.me, to, view);
        let runs = status.phase == AgentPhase::Running;
        let can_begin = !self.hand_offs.contains_key(name) && to != self.me;
        if !supports_hand_off || !runs || !can_begin || !view.membership.is_present(to) {
            return false;
        }
        if let Some(reason) = snapshot_failure(self.me, name, view) {
            // An evacuation repeats the attempt, and reports the reason with its progress.
            if !cause.is_evacuation() {
                out.event(EventKind::HandOverFailed {
                    name: name.clone(),
                    to,
                    reason: reason.clone(),
                });
            }
            self.ended.push(EndedHandOff { name: name.clone(), cause, failure: Some(reason) });
            return true;
        }
        let (state, timeout) = if desired.spec.data.is_some() {
            (HandedState::Folder, Self::FOLDER_TIMEOUT)
        } else if desired.spec.handoff.state {
            (HandedState::Exported, Self::PREPARE_TIMEOUT)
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
            is_over: false,
            query_at: now.at + Self::STATUS_INTERVAL,
        };
        let OutgoingHandOff { id, epoch, .. } = outgoing;
        let offer = MigrationMessage::Offer {
            id,
            name: name.clone(),
            epoch,
            generation: status.generation,
            cause: Some(cause.for_target()),
        };
        send(to, offer, out);
        debug_assert!(!self.hand_offs.contains_key(name), "V1: {name} has two hand-offs");
        self.hand_offs.insert(name.clone(), outgoing);
        true
    }

    /// Ends a requested hand-off if a user has chosen a different node since, and the agent still
    /// runs here.
    pub(super) fn on_pinned(&mut self, name: &Name, to: NodeId, out: &mut Outbox) {
        let is_outdated = |outgoing: &OutgoingHandOff| {
            let is_preparing = matches!(outgoing.stage, OutgoingStage::Preparing(_));
            outgoing.cause == HandOffCause::Requested && outgoing.to != to && is_preparing
        };
        if self.hand_offs.get(name).is_some_and(is_outdated) {
            self.fail(name, "a newer request replaced the move".to_owned(), out);
        }
    }

    /// Handles a message of the target; returns `false` if it belongs to no outgoing hand-off.
    pub(super) fn on_move(
        &mut self,
        now: Now,
        from: NodeId,
        message: &MigrationMessage,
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
        let is_addressee = |(_, outgoing): &(&Name, &mut OutgoingHandOff)| {
            outgoing.id == *id && outgoing.to == from
        };
        let Some((name, outgoing)) = self.hand_offs.iter_mut().find(is_addressee) else {
            return false;
        };
        let name = name.clone();
        outgoing.query_at = now.at + Self::STATUS_INTERVAL;
        match message {
            MigrationMessage::Ready { .. }
                if matches!(outgoing.stage, OutgoingStage::Preparing(_)) =>
            {
                let OutgoingHandOff { epoch, state, .. } = *outgoing;
                let timeout = match state {
                    HandedState::Folder => Self::FOLDER_TIMEOUT,
                    HandedState::Exported | HandedState::Nothing => Self::SUSPEND_TIMEOUT,
                };
                outgoing.stage = OutgoingStage::Suspending(now.at + timeout);
                out.internal_event(InternalEvent::HandOff(
                    name.clone(),
                    epoch,
                    HandOffStep::Begins,
                ));
                if state == HandedState::Nothing {
                    let empty_state = AgentState::from(Vec::new());
                    self.on_suspended(now, &name, epoch, Ok(empty_state), out);
                } else {
                    out.effect(Effect::SuspendAgent { name, epoch });
                }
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
                self.complete(now, &name, Some(*version), out);
            }
            MigrationMessage::Failed { reason, .. } => self.fail(&name, reason.clone(), out),
            _ => {}
        }
        true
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
        let Some(outgoing) = self.hand_offs.get_mut(name) else { return };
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
        if let Some(outgoing) = self.hand_offs.get(name).filter(|_| self.may_run_at_target(name)) {
            let step = HandOffStep::Sent;
            out.internal_event(InternalEvent::HandOff(name.clone(), outgoing.epoch, step));
        }
    }

    /// Handles the end of the instance for another reason than the hand-off.
    pub(super) fn on_instance_end(&mut self, name: &Name, epoch: Epoch, out: &mut Outbox) {
        if self.hand_offs.get(name).is_none_or(|outgoing| outgoing.epoch != epoch) {
            return;
        }
        if self.may_run_at_target(name) {
            return self.mark_ended(name);
        }
        let Some(outgoing) = self.hand_offs.remove(name) else { return };
        send(outgoing.to, MigrationMessage::Cancel { id: outgoing.id }, out);
        let failure = Some("the agent stopped before the hand-off".to_owned());
        self.ended.push(EndedHandOff { name: name.clone(), cause: outgoing.cause, failure });
    }

    /// Handles a later instance on another node, seen before the confirmation of the target.
    pub(super) fn on_overtaken(&mut self, name: &Name, view: LocalView<'_>, out: &mut Outbox) {
        let Some(outgoing) = self.hand_offs.get(name).filter(|_| self.may_run_at_target(name))
        else {
            return;
        };
        if outgoing.is_over {
            return;
        }
        let OutgoingHandOff { to, epoch, .. } = *outgoing;
        if let Some(known_version) = view.gossip.agent_records_version(to) {
            let runs = status_of(view.gossip, to, name)
                .is_some_and(|status| status.phase == AgentPhase::Running);
            // A claim proves that the agent runs, but only the target's confirmation tells which
            // version of its records contains the agent. Until those records show the agent,
            // `u64::MAX` stands for a version that no node has received yet.
            let version = if runs { known_version.version } else { u64::MAX };
            self.publish_target(
                view.now,
                name,
                to,
                RecordVersion { version, ..known_version },
                out,
            );
        }
        out.internal_event(InternalEvent::HandOff(name.clone(), epoch, HandOffStep::Done));
        self.mark_ended(name);
    }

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
    fn publish_target(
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
        self.forwarded.push_back((now.at + ForwardingRecord::LIFETIME, name.clone()));
    }

    fn mark_ended(&mut self, name: &Name) {
        if let Some(outgoing) = self.hand_offs.get_mut(name) {
            outgoing.is_over = true;
        }
    }

    /// Ends the hand-offs to a node that is down.
    ///
    /// `has_newer_snapshot` returns `true` if a live node stores a snapshot with a higher epoch
    /// than the instance here. The target has then run the agent, and the hand-off counts as
    /// complete.
    pub(super) fn on_node_down(
        &mut self,
        now: Now,
        node: NodeId,
        has_newer_snapshot: impl Fn(&Name, Epoch) -> bool,
        out: &mut Outbox,
    ) {
        let affected_agents = self.hand_offs.iter().filter(|(_, outgoing)| outgoing.to == node);
        let affected_agents: Vec<(Name, Epoch)> =
            affected_agents.map(|(name, outgoing)| (name.clone(), outgoing.epoch)).collect();
        for (name, epoch) in affected_agents {
            if self.may_run_at_target(&name) && has_newer_snapshot(&name, epoch) {
                self.complete(now, &name, None, out);
            } else {
                self.fail(&name, "the other computer went offline".to_owned(), out);
            }
        }
    }

    /// Sends status requests, and ends hand-offs that exceed their deadline.
    pub(super) fn on_timeout(&mut self, now: Now, view: LocalView<'_>, out: &mut Outbox) {
        let mut timed_out_agents = Vec::new();
        for (name, outgoing) in &mut self.hand_offs {
            let until = match outgoing.stage {
                OutgoingStage::Preparing(until) => {
                    Some((until, "the other computer did not prepare the agent in time"))
                }
                OutgoingStage::Suspending(until) => {
                    Some((until, "the agent did not finish its calls in time"))
                }
                OutgoingStage::Sending(_) => None,
            };
            if let Some((until, reason)) = until
                && until <= now.at
            {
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
        let due_time = |outgoing: &OutgoingHandOff| match outgoing.stage {
            OutgoingStage::Preparing(until) | OutgoingStage::Suspending(until) => {
                until.min(outgoing.query_at)
            }
            OutgoingStage::Sending(_) => outgoing.query_at,
        };
        let oldest_excess_record =
            self.forwarded.front().filter(|_| self.forwarded.len() > Self::MAX_FORWARDING_RECORDS);
        self.hand_offs
            .values()
            .map(due_time)
            .chain(oldest_excess_record.map(|(until, _)| *until))
            .min()
    }

    /// Completes a hand-off; `version` is the version of the target's records that contains the agent.
    fn complete(
        &mut self,
        now: Now,
        name: &Name,
        version: Option<RecordVersion>,
        out: &mut Outbox,
    ) {
        let Some(outgoing) = self.hand_offs.remove(name) else { return };
        let OutgoingHandOff { to, epoch, cause, is_over, .. } = outgoing;
        if let Some(version) = version {
            self.publish_target(now, name, to, version, out);
        }
        if !is_over {
            out.internal_event(InternalEvent::HandOff(name.clone(), epoch, HandOffStep::Done));
        }
        out.event(EventKind::AgentHandedOver { name: name.clone(), to });
        self.ended.push(EndedHandOff { name: name.clone(), cause, failure: None });
    }

    /// Ends a hand-off as failed, and resumes the agent here if it was suspended (V2).
    fn fail(&mut self, name: &Name, reason: String, out: &mut Outbox) {
        let was_state_sent = self.may_run_at_target(name);
        let Some(outgoing) = self.hand_offs.remove(name) else { return };
        let OutgoingHandOff { id, to, epoch, cause, stage, is_over, .. } = outgoing;
        if is_over {
            // The instance here has ended: there is no agent to resume.
            return self.ended.push(EndedHandOff { name: name.clone(), cause, failure: None });
        }
        if !matches!(stage, OutgoingStage::Preparing(_)) {
            out.effect(Effect::ResumeAgent { name: name.clone(), epoch });
            out.internal_event(InternalEvent::HandOff(name.clone(), epoch, HandOffStep::Fails));
        }
        if !was_state_sent {
            send(to, MigrationMessage::Cancel { id }, out);
        }
        let kind = EventKind::HandOverFailed { name: name.clone(), to, reason: reason.clone() };
        out.event(kind);
        self.ended.push(EndedHandOff { name: name.clone(), cause, failure: Some(reason) });
    }
}

/// Returns the reason why the data of an agent cannot leave `node`, if its snapshots fail there.
pub(super) fn snapshot_failure(node: NodeId, name: &Name, view: LocalView<'_>) -> Option<String> {
    let failure = data_record(view.gossip, node, name)?.failure.as_ref()?;
    Some(format!("snapshots of its data fail: {failure}"))
}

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
    let offered_status = match outgoing.stage {
        OutgoingStage::Preparing(_) => status_of(view.gossip, me, name),
        OutgoingStage::Suspending(_) | OutgoingStage::Sending(_) => None,
    };
    let request =
        offered_status.map_or(MigrationMessage::Ask { id }, |status| MigrationMessage::Offer {
            id,
            name: name.clone(),
            epoch,
            generation: status.generation,
            cause: Some(outgoing.cause.for_target()),
        });
    send(to, request, out);
}
