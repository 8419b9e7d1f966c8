//! Target side of hand-offs.
//!
//! A hand-off moves a running agent from a source node to this node. If this node accepts the
//! offer, it starts a second instance, asks for the state once that instance is ready, and confirms
//! the move when the instance runs. The source polls for the status throughout, so a lost reply is
//! simply sent again. The source side is in `outgoing`.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use covey_types::{
    DurationExt as _,
    event::{EventKind, MoveCause},
    ids::{Epoch, Name, NodeId},
    time::{Instant, Now},
};

use crate::{
    message::{MigrationMessage, TransferId},
    migration::{
        MigrationContext,
        plan::supports_hand_off,
        transfer::{Chunk, ChunkResult, IncomingTransfer, send},
    },
    outbox::{Effect, InternalEvent, LogEntry, Outbox},
    records::RecordVersion,
    supervision::{Update, conversion::may_be_old, desired_state, exclusions_of, status_of},
};

/// Offer of another node to hand an agent over.
#[derive(Debug)]
pub(super) struct HandOffOffer {
    pub(super) id: TransferId,
    pub(super) name: Name,
    /// Epoch (instance number) of the instance at the source. A later instance has a higher one.
    pub(super) epoch: Epoch,
    /// Restart counter of the agent's desired state when that instance started. If the counter has
    /// grown since, the instance is outdated.
    pub(super) serial: u64,
    pub(super) cause: MoveCause,
}

/// Identifies a hand-off. The id alone is not enough, because each source chooses its own ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct HandOffKey {
    from: NodeId,
    id: TransferId,
}

/// Incoming hand-off of an agent.
#[derive(Debug)]
struct IncomingHandOff {
    from: NodeId,
    name: Name,
    /// Epoch of the instance on this node.
    epoch: Epoch,
    /// `false` for a service, which runs without a state.
    restores_state: bool,
    cause: MoveCause,
    /// Time at which this node asked for the state, upon which the source suspends the agent.
    ready_at: Option<Instant>,
    stage: IncomingStage,
    /// Time of the last message from the source.
    last_message: Instant,
}

impl IncomingHandOff {
    fn is_for(&self, name: &Name, epoch: Epoch) -> bool {
        self.name == *name && self.epoch == epoch
    }

    /// Whether some of the state is still missing. Only then can the hand-off be cancelled.
    fn awaits_state(&self) -> bool {
        !matches!(self.stage, IncomingStage::Restoring)
    }
}

#[derive(Debug)]
enum IncomingStage {
    /// The runner is starting the instance.
    Starting,
    /// The instance waits for the state.
    AwaitingState(IncomingTransfer),
    /// The instance restores the state and is about to run.
    Restoring,
}

/// Incoming hand-offs, and the results of recent ones.
#[derive(Debug)]
pub(super) struct IncomingHandOffs {
    me: NodeId,
    hand_offs: BTreeMap<HandOffKey, IncomingHandOff>,
    /// Final messages of recent hand-offs, the oldest first. They are sent again if the source asks
    /// for the status.
    ended: VecDeque<(HandOffKey, MigrationMessage)>,
}

impl IncomingHandOffs {
    /// Timeout for a silent source while the instance waits for its state; a source sends twice a
    /// second.
    const SOURCE_TIMEOUT: Duration = Duration::from_secs(5);
    /// Number of remembered results. Few are needed, because a source polls twice a second until it
    /// has its result.
    const ENDED_CAPACITY: usize = 4_096;
    /// Maximum number of concurrent hand-offs; further offers are rejected and repeated later.
    const CAPACITY: usize = 64;

    pub(super) fn new(me: NodeId) -> Self {
        Self { me, hand_offs: BTreeMap::new(), ended: VecDeque::new() }
    }

    /// Returns the node that hands an agent over to the instance with this epoch.
    pub(super) fn source(&self, name: &Name, epoch: Epoch) -> Option<NodeId> {
        let incoming = self
            .hand_offs
            .values()
            .find(|incoming| incoming.is_for(name, epoch))?;
        Some(incoming.from)
    }

    /// Returns the reason why this node rejects an agent; `None` if it accepts.
    fn refusal(
        &self,
        from: NodeId,
        name: &Name,
        serial: u64,
        cause: MoveCause,
        is_evacuating: bool,
        context: MigrationContext<'_>,
    ) -> Option<String> {
        let view = context.view;
        let Some(desired) = desired_state(view.gossip, name) else {
            return Some("the computer does not know the agent yet".to_owned());
        };
        if is_evacuating {
            return Some("the computer accepts no agents".to_owned());
        }

        if desired.spec.handoff.state && may_be_old(view.gossip, from) {
            return Some(
                "the computer has a newer Covey, so the agent moves by a restart".to_owned(),
            );
        }

        let intent = &desired.intent;
        let is_movable = desired.spec.hands_over_state() || desired.spec.may_overlap();
        if !intent.run || intent.serial > serial || !is_movable {
            return Some("a newer request replaced the move".to_owned());
        }

        // An update that is still on trial may have to be undone. A hand-off would give the data to
        // the new version without keeping a snapshot to roll back to.
        let update = Update::of(view.gossip, &desired.spec.name);
        if desired.spec.data.is_some() && update.is_some_and(|update| update.is_on_trial(name)) {
            return Some("the agent is being updated".to_owned());
        }

        if self.hand_offs.len() >= Self::CAPACITY {
            return Some("too many agents are moving to the computer".to_owned());
        }

        let is_arriving = self.hand_offs.values().any(|incoming| incoming.name == *name);
        if is_arriving || status_of(view.gossip, self.me, name).is_some() {
            return Some("the computer already runs the agent".to_owned());
        }

        let candidates = context.candidates();
        let mut own_candidate = *candidates.iter().find(|candidate| candidate.node == self.me)?;
        // The offer may arrive before the user's request, which withdraws an earlier start failure.
        own_candidate.is_retried = cause == MoveCause::Requested;
        let exclusions = exclusions_of(view, &desired, &own_candidate);
        if exclusions.is_empty() {
            return None;
        }

        let reasons: Vec<String> = exclusions.iter().map(ToString::to_string).collect();
        Some(reasons.join("; "))
    }

    /// Accepts or rejects the offer of an agent. `is_evacuating` is `true` while this node is
    /// draining or leaving.
    pub(super) fn on_offer(
        &mut self,
        from: NodeId,
        offer: HandOffOffer,
        is_evacuating: bool,
        context: MigrationContext<'_>,
        out: &mut Outbox,
    ) {
        let HandOffOffer { id, name, epoch, serial, cause } = offer;
        let now = context.view.now;
        let key = HandOffKey { from, id };

        // The source repeats its offer until the instance is ready, as a request for the status.
        if self.hand_offs.contains_key(&key) || self.final_message(key).is_some() {
            self.on_ask(now, from, id, out);
            return;
        }
        if let Some(reason) = self.refusal(from, &name, serial, cause, is_evacuating, context) {
            self.send_result(key, MigrationMessage::Failed { id, reason }, out);
            return;
        }

        // The new instance needs a higher epoch than the instance at the source to win the name.
        out.observe_epoch(now, epoch, from);
        let epoch = out.epoch(now);
        out.log(LogEntry::HandOff { name: name.clone(), from, to: self.me, cause });
        out.internal_event(InternalEvent::Arrives(name.clone(), epoch, serial));

        let incoming = IncomingHandOff {
            from,
            restores_state: supports_hand_off(&name, context.view),
            name,
            epoch,
            cause,
            ready_at: None,
            stage: IncomingStage::Starting,
            last_message: now.at,
        };
        self.hand_offs.insert(key, incoming);
        send(from, MigrationMessage::Accept { id }, out);
    }

    /// Replies with the status of a hand-off.
    pub(super) fn on_ask(&mut self, now: Now, from: NodeId, id: TransferId, out: &mut Outbox) {
        let key = HandOffKey { from, id };
        if let Some(incoming) = self.hand_offs.get_mut(&key) {
            incoming.last_message = now.at;
            let response = match &incoming.stage {
                IncomingStage::Starting => MigrationMessage::Accept { id },
                IncomingStage::AwaitingState(state) if state.received_bytes() > 0 => {
                    MigrationMessage::Resend { id, after: state.received_bytes() }
                }
                IncomingStage::AwaitingState(_) => MigrationMessage::Ready { id },
                // The result follows as soon as it is known.
                IncomingStage::Restoring => return,
            };
            send(from, response, out);
            return;
        }

        let response = match self.final_message(key) {
            Some(message) => message.clone(),
            None => MigrationMessage::Failed {
                id,
                reason: "Covey restarted there and has no record of this transfer".to_owned(),
            },
        };
        send(from, response, out);
    }

    /// Handles a chunk of a state, and passes the state to the instance once it is complete.
    /// Returns `false` if the chunk belongs to no hand-off.
    pub(super) fn on_chunk(
        &mut self,
        now: Now,
        from: NodeId,
        id: TransferId,
        chunk: Chunk<'_>,
        out: &mut Outbox,
    ) -> bool {
        let key = HandOffKey { from, id };
        let Some(incoming) = self.hand_offs.get_mut(&key) else {
            return false;
        };
        incoming.last_message = now.at;
        let IncomingStage::AwaitingState(receiving) = &mut incoming.stage else {
            return true;
        };

        let state = match receiving.append_chunk(chunk.at, chunk.total, chunk.bytes) {
            ChunkResult::Whole(state) => state,
            ChunkResult::Part(bytes) => {
                send(from, MigrationMessage::Ack { id, bytes }, out);
                return true;
            }
            ChunkResult::TooLong => {
                self.cancel(key, "the state is too large", out);
                return true;
            }
        };

        incoming.stage = IncomingStage::Restoring;
        let name = incoming.name.clone();
        let epoch = incoming.epoch;
        out.internal_event(InternalEvent::Arrived(name.clone(), epoch));
        if incoming.restores_state {
            out.effect(Effect::RestoreAgent { name, epoch, state: Some(state) });
        }
        true
    }

    /// Tells the source that the instance has started, and now waits for its state.
    pub(super) fn on_ready(&mut self, now: Now, name: &Name, epoch: Epoch, out: &mut Outbox) {
        if let Some((HandOffKey { from, id }, incoming)) = self.find(name, epoch)
            && matches!(incoming.stage, IncomingStage::Starting)
        {
            incoming.ready_at = Some(now.at);
            incoming.stage = IncomingStage::AwaitingState(IncomingTransfer::default());
            send(from, MigrationMessage::Ready { id }, out);
        }
    }

    /// Completes the hand-off of an instance that runs now, and records the move.
    ///
    /// `version` is the version of this node's records that contains the agent.
    pub(super) fn on_instance_running(
        &mut self,
        now: Now,
        name: &Name,
        epoch: Epoch,
        version: Option<RecordVersion>,
        out: &mut Outbox,
    ) {
        let to = self.me;
        let Some((key, incoming)) = self.find(name, epoch) else {
            return;
        };
        let Some(version) = version else { return };

        let downtime_ms = if incoming.restores_state {
            incoming.ready_at.map(|at| now.at.since(at).saturating_millis())
        } else {
            // A service without a state runs at the source until this instance does.
            Some(0)
        };
        out.event(EventKind::AgentMoved {
            name: name.clone(),
            from: key.from,
            to,
            cause: incoming.cause,
            downtime_ms,
        });

        self.hand_offs.remove(&key);
        self.send_result(key, MigrationMessage::Done { id: key.id, version }, out);
    }

    /// Fails the hand-off of an instance that ended, or was told to stop, before it ran.
    pub(super) fn on_failed(&mut self, name: &Name, epoch: Epoch, reason: &str, out: &mut Outbox) {
        let Some((key, _)) = self.find(name, epoch) else { return };

        self.hand_offs.remove(&key);
        self.send_result(
            key,
            MigrationMessage::Failed { id: key.id, reason: reason.to_owned() },
            out,
        );
    }

    /// Ends a hand-off that the source withdrew.
    pub(super) fn on_cancel(&mut self, from: NodeId, id: TransferId, out: &mut Outbox) {
        self.cancel(HandOffKey { from, id }, "the move was cancelled", out);
    }

    /// Ends the incomplete hand-offs from a node that is down.
    pub(super) fn on_node_down(&mut self, node: NodeId, out: &mut Outbox) {
        self.cancel_where(
            |incoming| incoming.from == node,
            "the source computer went offline",
            out,
        );
    }

    /// Ends all incomplete hand-offs, because this node is draining or leaving.
    pub(super) fn close(&mut self, out: &mut Outbox) {
        self.cancel_where(|_| true, "the computer accepts no agents", out);
    }

    /// Ends incomplete hand-offs whose source is silent.
    pub(super) fn on_timeout(&mut self, now: Now, out: &mut Outbox) {
        self.cancel_where(
            |incoming| now.at.since(incoming.last_message) >= Self::SOURCE_TIMEOUT,
            "the state did not arrive in time",
            out,
        );
    }

    /// Returns the time at which [`Self::on_timeout`] is due.
    pub(super) fn next_timeout(&self) -> Option<Instant> {
        self.hand_offs
            .values()
            .filter(|incoming| incoming.awaits_state())
            .map(|incoming| incoming.last_message + Self::SOURCE_TIMEOUT)
            .min()
    }

    /// Cancels the incomplete hand-offs that match `predicate`.
    fn cancel_where(
        &mut self,
        predicate: impl Fn(&IncomingHandOff) -> bool,
        reason: &str,
        out: &mut Outbox,
    ) {
        let keys: Vec<HandOffKey> = self
            .hand_offs
            .iter()
            .filter(|(_, incoming)| predicate(incoming))
            .map(|(key, _)| *key)
            .collect();

        for key in keys {
            self.cancel(key, reason, out);
        }
    }

    /// Cancels a hand-off, unless the instance has received its whole state already.
    fn cancel(&mut self, key: HandOffKey, reason: &str, out: &mut Outbox) {
        let Some(incoming) = self.hand_offs.get(&key) else {
            return;
        };
        if !incoming.awaits_state() {
            return;
        }

        out.internal_event(InternalEvent::ArrivalCancelled(incoming.name.clone(), incoming.epoch));
        self.hand_offs.remove(&key);
        self.send_result(
            key,
            MigrationMessage::Failed { id: key.id, reason: reason.to_owned() },
            out,
        );
    }

    /// Sends the final message of a hand-off, and remembers it for later status requests.
    fn send_result(&mut self, key: HandOffKey, final_message: MigrationMessage, out: &mut Outbox) {
        send(key.from, final_message.clone(), out);

        self.ended.push_back((key, final_message));
        if self.ended.len() > Self::ENDED_CAPACITY {
            self.ended.pop_front();
        }
    }

    /// Returns the message with which a recent hand-off ended.
    fn final_message(&self, key: HandOffKey) -> Option<&MigrationMessage> {
        let (_, message) = self.ended.iter().rev().find(|(ended_key, _)| *ended_key == key)?;
        Some(message)
    }

    /// Returns the hand-off that started the local instance with this epoch.
    fn find(&mut self, name: &Name, epoch: Epoch) -> Option<(HandOffKey, &mut IncomingHandOff)> {
        let (key, incoming) = self
            .hand_offs
            .iter_mut()
            .find(|(_, incoming)| incoming.is_for(name, epoch))?;
        Some((*key, incoming))
    }
}
