//! Outputs of a step: effects and replies for the shell, internal events for the services.
//!
//! A *step* is the handling of one input or timeout by the node. Services do no I/O and never call
//! each other, so they put everything that should happen into the [`Outbox`]. The node then offers
//! the internal events to all services, and the shell (`covey-node`) executes the effects.

mod data_error;
mod effect;
mod entrance;
mod exported_state;
mod name_error;
mod outcome;
mod reason;
mod route;

pub use data_error::DataError;
pub use effect::{DialFailure, Effect, Expiry, StoreRecord};
pub use entrance::{Entrance, Site, StackPort, WebPortUse};
pub use exported_state::ExportedState;
pub use name_error::{NameError, QueryError};
pub use outcome::{
    CommandError, CommandOutcome, CrdtOutcome, NameOutcome, Receipt, SuccessionError,
};
pub use reason::{LogEntry, PlacementRule, StartReason, StopReason, TakeoverDelay, TakeoverReason};
pub use route::{Detours, Route};

use std::{collections::VecDeque, sync::Arc};

use covey_types::{
    agent::{AgentExit, AgentSpec},
    event::EventKind,
    hlc::{Clock, EventClock, Stamp},
    ids::{Epoch, Incarnation, Name, NodeId, Ticket},
    name_claim::NameClaimRecord,
    time::{Now, Wall},
};
use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

use crate::records::{NodeRecord, NodeRecordKey, SharedKey, SharedValue};

/// Number of low bits of an epoch that hold a counter.
///
/// An *epoch* is a hybrid-clock timestamp (a `Stamp`) packed into 64 bits, which orders the
/// instances of an agent. The counter orders up to a million instances within one millisecond. The
/// other 44 bits hold the milliseconds, and last until the year 2527.
const EPOCH_COUNTER_BITS: u32 = 20;
const EPOCH_COUNTER_MASK: u64 = (1 << EPOCH_COUNTER_BITS) - 1;

/// Internal event of a step, offered to every service in turn.
///
/// Many events concern the gossip state, which has two parts: a *node record* is what one node
/// publishes about itself, and *shared values* belong to the whole cluster. The *local replica* is
/// this node's copy of both.
#[derive(Clone, Debug)]
pub enum InternalEvent {
    /// This node publishes an entry of its node record, or withdraws the entry with `None`.
    PublishRecord(NodeRecordKey, Option<NodeRecord>),
    /// This node writes a shared value.
    WriteShared(SharedKey, SharedValue),
    /// An entry of a node record changed in the local replica.
    RecordChanged(NodeId, NodeRecordKey),
    /// A shared value changed in the local replica.
    SharedChanged(SharedKey),
    /// Digests were compared with a member: the local replica is as recent as the member's.
    Synced(NodeId),
    /// The local replica lacks entries of a peer's node record: a digest comparison is due.
    Outdated(NodeId),
    /// Members or their roles changed.
    MembersChanged,
    /// An absent member is about to come back with this incarnation, the number of its latest
    /// start. What it published before that start no longer counts.
    IncarnationSeen(NodeId, Incarnation),
    /// A member became present (alive or suspect) or absent (down, left or asleep).
    LivenessChanged(NodeId, Liveness),
    /// Local timers were paused: the local replica may be outdated.
    Stalled,
    /// The machine resumed from sleep: nothing is started or claimed until [`Self::Awake`].
    Resumed,
    /// The grace period after a resume has ended.
    Awake,
    /// The owner of a name changed; `None` if the name is free.
    OwnerChanged(Name, Option<NameOwner>),
    /// This node's claim on a name lost.
    ClaimLost {
        name: Name,
        /// Epoch of the agent instance that claimed the name.
        epoch: Epoch,
        winner: NodeId,
    },
    /// This node claims a name in its process-local registry, or releases the name with `None`.
    WriteLocalClaim(Name, Option<Arc<NameClaimRecord>>),
    /// An agent of this node accepts messages.
    AgentRunning(Arc<AgentSpec>, Epoch),
    /// An instance of this node ends for a restart, update or move; [`Self::AgentGone`] follows.
    AgentMakesWay(Name, Epoch),
    /// An agent of this node no longer accepts messages.
    AgentGone(Name, Epoch),
    /// The conversion of an agent's state waits for an offline member.
    ConversionWaits(Name),
    /// An agent instance with a state or a data folder started and waits for its data.
    AgentAwaitsData(Arc<AgentSpec>, Epoch),
    /// Progress of the hand-off of an agent instance from this node to a remote node.
    HandOff(Name, Epoch, HandOffStep),
    /// This node is to start an instance that receives the state of an instance on a remote node.
    /// The `u64` is the serial number of the agent's intent.
    Arrives(Name, Epoch, u64),
    /// The state of an arriving instance was received: the instance runs once the state is loaded.
    Arrived(Name, Epoch),
    /// An arriving instance is no longer needed.
    ArrivalCancelled(Name, Epoch),
    /// An arriving instance ended before it ran, with the reason.
    ArrivalFailed(Name, Epoch, String),
    /// This node releases an agent, so that the agent starts elsewhere.
    AgentReleased(Name, StopReason),
    /// The last agent of this node stopped after a leave request.
    AllStopped,
    /// No agent is left that a hand-over would move.
    HandedOver,
    /// Event for the event store, and the node whose user caused the event.
    Event(Option<NodeId>, EventKind),
}

/// Liveness of a node; the record of an absent node is ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Liveness {
    /// Alive or suspect.
    Present,
    /// Down, left or asleep.
    Absent,
}

/// Owner of a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NameOwner {
    pub node: NodeId,
    /// Epoch of the agent instance; zero if the name belongs to no agent.
    pub epoch: Epoch,
    /// Fencing token of a name granted by consensus.
    pub token: Option<u64>,
}

/// Stage of an agent's hand-off, on the source node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HandOffStep {
    /// The agent is suspended.
    Begins,
    /// The whole state was sent: the target may run the agent.
    Sent,
    /// The target does not run the agent and will not: the agent resumes here.
    Fails,
    /// The target runs the agent.
    Done,
}

/// Report about an agent from the runner, which starts and watches the agents' processes.
#[derive(Clone, Debug)]
pub enum HostReport {
    /// The agent accepts messages.
    Started,
    /// The agent ended.
    Exited(AgentExit),
}

/// Collects the outputs of a step, and issues stamps, tickets and random numbers.
#[derive(Debug)]
pub struct Outbox {
    effects: VecDeque<Effect>,
    internal_events: VecDeque<InternalEvent>,
    /// Records that go to the disk at the end of the step.
    records: Vec<StoreRecord>,
    /// Hybrid clock that orders writes and epochs.
    clock: Clock,
    /// Clock for events, which stays close to the wall clock because people read its stamps.
    event_clock: EventClock,
    /// `true` after this node issued an epoch far ahead of the wall clock, until
    /// `take_leading_epoch` is called.
    has_leading_epoch: bool,
    rng: ChaCha8Rng,
    /// Latest randomness of the operating system; `None` in a simulation.
    entropy: Option<[u8; 32]>,
    /// Number of issued tickets.
    tickets: u64,
}

impl Outbox {
    /// Creates an empty outbox with the clock and the random seed of the node.
    #[must_use]
    pub fn new(clock: Clock, seed: [u8; 32]) -> Self {
        Self {
            effects: VecDeque::new(),
            internal_events: VecDeque::new(),
            records: Vec::new(),
            event_clock: EventClock::new(clock.last().node, clock.last().wall),
            has_leading_epoch: false,
            clock,
            rng: ChaCha8Rng::from_seed(seed),
            entropy: None,
            tickets: 0,
        }
    }

    /// Queues an effect for the shell.
    pub fn effect(&mut self, effect: Effect) {
        self.effects.push_back(effect);
    }

    /// Queues an entry for the node's log.
    pub fn log(&mut self, entry: LogEntry) {
        self.effect(Effect::Log(entry));
    }

    /// Queues an internal event for the services.
    pub fn internal_event(&mut self, event: InternalEvent) {
        self.internal_events.push_back(event);
    }

    /// Removes the pending internal events, so that the caller can queue others before them.
    pub(crate) fn take_internal_events(&mut self) -> VecDeque<InternalEvent> {
        std::mem::take(&mut self.internal_events)
    }

    /// Writes a shared value.
    pub fn write_shared(&mut self, key: SharedKey, value: SharedValue) {
        self.internal_event(InternalEvent::WriteShared(key, value));
    }

    /// Publishes an entry of the node record, or withdraws the entry with `None`.
    pub fn publish_record(&mut self, key: NodeRecordKey, value: Option<NodeRecord>) {
        self.internal_event(InternalEvent::PublishRecord(key, value));
    }

    /// Queues an event for the event store that no user caused.
    pub fn event(&mut self, kind: EventKind) {
        self.internal_event(InternalEvent::Event(None, kind));
    }

    /// Queues an event for the event store that a user of `actor` caused.
    pub fn event_by(&mut self, actor: NodeId, kind: EventKind) {
        self.internal_event(InternalEvent::Event(Some(actor), kind));
    }

    /// Queues a record; all records of a step are written together.
    pub fn record(&mut self, record: StoreRecord) {
        self.records.push(record);
    }

    /// Returns the next effect for the shell.
    pub fn poll_effect(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    /// Returns the next internal event.
    pub fn poll_internal_event(&mut self) -> Option<InternalEvent> {
        self.internal_events.pop_front()
    }

    /// Returns `true` if no internal event is pending.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        self.internal_events.is_empty()
    }

    /// Takes the records of the step.
    pub fn take_records(&mut self) -> Vec<StoreRecord> {
        std::mem::take(&mut self.records)
    }

    /// Returns a stamp greater than all before.
    pub fn stamp(&mut self, now: Now) -> Stamp {
        let stamp = self.clock.stamp(now);
        self.event_clock.observe(now.wall, stamp);
        stamp
    }

    /// Returns the stamp for a new event; the stamp is also the date shown for the event.
    pub fn event_stamp(&mut self, now: Now) -> Stamp {
        let stamp = self.event_clock.stamp(now.wall);
        self.follow(now, stamp);
        stamp
    }

    /// Returns `true` once after this node issued an epoch that is far ahead of the wall clock.
    ///
    /// The caller must then write a shared value. After a restart, the clock continues from the
    /// newest stamp on disk, and it must not fall behind this epoch. Storing an event would not
    /// help, because the stamps of events stay close to the wall clock.
    pub fn take_leading_epoch(&mut self) -> bool {
        std::mem::take(&mut self.has_leading_epoch)
    }

    /// Returns an epoch higher than every epoch issued or observed by this node.
    pub fn epoch(&mut self, now: Now) -> Epoch {
        let stamp = self.stamp(now);
        self.has_leading_epoch |= now.wall.is_far_behind(stamp.wall);

        let counter = u64::from(stamp.counter) & EPOCH_COUNTER_MASK;
        Epoch((stamp.wall.0 << EPOCH_COUNTER_BITS) | counter)
    }

    /// Advances the clocks past a remote stamp; returns `false`, and changes nothing, if the stamp
    /// is implausible.
    #[must_use]
    pub fn observe(&mut self, now: Now, stamp: Stamp) -> bool {
        if !self.clock.observe(now, stamp) {
            return false;
        }

        self.event_clock.observe(now.wall, stamp);
        true
    }

    /// Advances the clocks past a remote stamp, and ignores an implausible one.
    pub fn follow(&mut self, now: Now, stamp: Stamp) {
        let _is_plausible = self.observe(now, stamp);
    }

    /// Advances the clocks past the time in a remote epoch, and ignores an implausible one.
    pub fn observe_epoch(&mut self, now: Now, epoch: Epoch, node: NodeId) {
        let stamp = Stamp {
            wall: Wall(epoch.0 >> EPOCH_COUNTER_BITS),
            counter: u32::try_from(epoch.0 & EPOCH_COUNTER_MASK).unwrap_or(u32::MAX),
            node,
        };
        self.follow(now, stamp);
    }

    /// Returns a new ticket, by which the node matches an answer to its effect.
    pub fn ticket(&mut self) -> Ticket {
        self.tickets += 1;
        Ticket(self.tickets)
    }

    /// Returns a random number below `bound`; zero if `bound` is zero.
    pub fn random_below(&mut self, bound: u64) -> u64 {
        // The largest bounds in use are a few million (seconds, counted in microseconds), so the
        // modulo bias is below 2^-40.
        self.rng.next_u64().checked_rem(bound).unwrap_or(0)
    }

    /// Replaces the randomness of the operating system that [`Self::seed`] mixes in.
    pub fn set_entropy(&mut self, entropy: [u8; 32]) {
        self.entropy = Some(entropy);
    }

    /// Returns a key, or a seed for a separate generator.
    ///
    /// The result depends on the entropy of the current step, so two copies of a running virtual
    /// machine do not make the same key.
    pub fn seed(&mut self) -> [u8; 32] {
        let mut seed = [0; 32];
        self.rng.fill_bytes(&mut seed);

        match &self.entropy {
            Some(entropy) => *blake3::keyed_hash(entropy, &seed).as_bytes(),
            None => seed,
        }
    }
}
