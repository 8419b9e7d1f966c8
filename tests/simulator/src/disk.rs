//! Simulated disk: appends become durable in order, after a delay, each atomically.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use covey_node_logic::{
    event_store::EventStore,
    message::SeqRange,
    outbox::{Expiry, StoreRecord},
    records::{LocalVariable, Profile, SharedKey, SharedValue, SharedWrite, Snapshot},
};
use covey_types::{
    Incarnation, Name, NodeId, Ticket, Wall,
    event::{EventKind, EventRecord},
    hlc::Stamp,
};

/// Persistent state of one machine.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    /// Last incarnation written; durable before the node uses it.
    pub incarnation: Incarnation,
    /// Profile of the node.
    pub profile: Option<Profile>,
    /// Latest write of each key, among `writes`.
    pub shared: BTreeMap<SharedKey, (Stamp, SharedValue)>,
    /// Writes of shared values, by key and writer.
    writes: BTreeMap<(SharedKey, NodeId), SharedWrite>,
    /// Events in write order.
    pub events: Vec<Arc<EventRecord>>,
    /// Snapshots of agent states.
    pub snapshots: BTreeMap<Name, Snapshot>,
    /// Time from which the node has written to CRDT counters and variables.
    pub writes_since: Option<(Wall, u32)>,
    /// Node-local variables.
    pub locals: BTreeMap<Name, LocalVariable>,
    /// Range of stored events by origin.
    pub event_extents: BTreeMap<NodeId, SeqRange>,
    event_bytes: u64,
    /// Rejects every write if `true`.
    pub full: bool,
    /// Maximum duration of a write, in microseconds.
    pub sync_micros: u64,
    /// Stacks whose containers the next process finds running.
    pub running_stacks: Vec<Name>,
    /// `true` if the next process is a node that runs only to release stacks.
    pub boots_temporary_node: bool,
    /// `true` if the disk has returned to an image.
    pub(crate) is_restored: bool,
    /// Set by the first rejected write of this process. All later writes are rejected too, because
    /// they would leave a gap in the events.
    broken: bool,
    pending: VecDeque<(Ticket, Vec<StoreRecord>)>,
    busy_until: u64,
}

impl Disk {
    /// Duration of an `fsync` on an SSD with a queue.
    pub const CALM_SYNC_MICROS: u64 = 4_000;

    /// Maximum number of events that one call of `expire` deletes.
    const MAX_DELETIONS: usize = 200;

    /// Returns an empty disk.
    #[must_use]
    pub fn new() -> Self {
        Self { sync_micros: Self::CALM_SYNC_MICROS, ..Self::default() }
    }

    /// Queues a write and returns the time at which it becomes durable.
    pub(crate) fn append(
        &mut self,
        now: u64,
        delay: u64,
        ticket: Ticket,
        records: Vec<StoreRecord>,
    ) -> u64 {
        self.pending.push_back((ticket, records));
        self.busy_until = self.busy_until.max(now + delay);
        self.busy_until
    }

    /// Completes the oldest write and returns its ticket; `None` if no write is in flight.
    ///
    /// # Errors
    ///
    /// A full disk rejects the write with this ticket.
    ///
    /// # Panics
    ///
    /// If the events of an origin are not written in order and without gaps.
    pub(crate) fn sync(&mut self) -> Option<Result<Ticket, Ticket>> {
        let (ticket, records) = self.pending.pop_front()?;
        self.broken |= self.full;
        if self.broken {
            return Some(Err(ticket));
        }
        records.into_iter().for_each(|record| self.write(record));
        Some(Ok(ticket))
    }

    /// Handles the end of a process: the first `durable_count` writes in flight become durable, and
    /// the others are lost.
    pub(crate) fn crash(&mut self, durable_count: usize) {
        for _ in 0..durable_count {
            self.sync();
        }
        self.pending.clear();
        self.broken = false;
        self.busy_until = 0;
    }

    /// Number of writes in flight.
    #[must_use]
    pub fn in_flight(&self) -> usize {
        self.pending.len()
    }

    /// Newest events, oldest first, as many as a node loads at its start.
    pub(crate) fn recent(&self) -> Vec<Arc<EventRecord>> {
        let skip = self.events.len().saturating_sub(EventStore::RECENT_CAPACITY);
        self.events.iter().skip(skip).cloned().collect()
    }

    /// Returns up to `limit` events of `origin` from sequence number `from`, or none if event
    /// `from` has been deleted.
    pub(crate) fn load(&self, origin: NodeId, from: u64, limit: u32) -> Vec<Arc<EventRecord>> {
        let limit = usize::try_from(limit).unwrap_or(usize::MAX);
        let is_stored = self
            .event_extents
            .get(&origin)
            .is_some_and(|range| range.first <= from);
        let is_requested =
            |event: &&Arc<EventRecord>| is_stored && event.origin == origin && event.seq >= from;
        self.events.iter().filter(is_requested).take(limit).cloned().collect()
    }

    /// Size of all events in bytes, as the simulator counts them.
    #[must_use]
    pub fn event_bytes(&self) -> u64 {
        self.event_bytes
    }

    /// Deletes expired events, at most [`Self::MAX_DELETIONS`]. Returns the first remaining sequence number
    /// by origin, and `true` if more events may have expired.
    pub(crate) fn expire(&mut self, expiry: Expiry) -> (Vec<(NodeId, u64)>, bool) {
        let mut firsts = BTreeMap::new();
        for _ in 0..Self::MAX_DELETIONS {
            // Only the oldest event of an origin may be deleted, so that no gap arises. The node's
            // own events are deleted only up to the limit in `expiry`.
            let is_deletable = |event: &&Arc<EventRecord>| {
                let first = self.event_extents.get(&event.origin).map(|range| range.first);
                let (own_id, own_limit) = expiry.own;
                first == Some(event.seq) && (event.origin != own_id || event.seq <= own_limit)
            };
            let is_over_limit = self.event_bytes > expiry.bytes;
            let is_expired =
                |event: &&Arc<EventRecord>| is_over_limit || event.stamp.wall < expiry.before;
            let oldest = self.events.iter().filter(is_deletable).filter(is_expired);
            let Some(oldest) = oldest.min_by_key(|event| event.stamp) else {
                return (firsts.into_iter().collect(), false);
            };
            let origin = oldest.origin;
            let seq = oldest.seq;
            let size = size(oldest);
            self.events.retain(|event| event.origin != origin || event.seq != seq);
            self.event_bytes = self.event_bytes.saturating_sub(size);
            self.event_extents.entry(origin).or_default().first = seq + 1;
            firsts.insert(origin, seq + 1);
        }
        (firsts.into_iter().collect(), true)
    }

    /// Returns the writes of shared values, one for each key and writer.
    pub fn shared_writes(&self) -> impl Iterator<Item = &SharedWrite> {
        self.writes.values()
    }

    /// Sets the write of `writer` under `key`, or deletes it with `None`.
    fn set_shared(&mut self, key: SharedKey, writer: NodeId, write: Option<SharedWrite>) {
        let slot = |writer: NodeId| (key.clone(), writer);
        match write {
            Some(write) => self.writes.insert(slot(writer), write),
            None => self.writes.remove(&slot(writer)),
        };
        let writes = self.writes.range(slot(NodeId([0; 32]))..=slot(NodeId([u8::MAX; 32])));
        match writes.map(|(_, write)| write).max_by_key(|write| write.stamp) {
            Some(latest) => self.shared.insert(key, (latest.stamp, latest.value.clone())),
            None => self.shared.remove(&key),
        };
    }

    /// Applies a record at once, without a node.
    ///
    /// # Panics
    ///
    /// If the events of an origin are not written in order and without gaps.
    pub fn write(&mut self, record: StoreRecord) {
        match record {
            StoreRecord::Shared(write) => {
                self.set_shared(write.key.clone(), write.stamp.node, Some(write));
            }
            StoreRecord::ForgetShared(key, writer) => self.set_shared(key, writer, None),
            StoreRecord::ClearShared => {
                self.shared.clear();
                self.writes.clear();
                self.writes_since = None;
            }
            StoreRecord::WritesSince(since) => self.writes_since = Some(since),
            StoreRecord::Local(name, Some(variable)) => drop(self.locals.insert(name, variable)),
            StoreRecord::Local(name, None) => drop(self.locals.remove(&name)),
            StoreRecord::Snapshot(name, Some(snapshot)) => {
                drop(self.snapshots.insert(name, snapshot));
            }
            StoreRecord::Snapshot(name, None) => drop(self.snapshots.remove(&name)),
            StoreRecord::Profile(profile) => self.profile = Some(profile),
            StoreRecord::Event(event) => {
                let range = self.event_extents.entry(event.origin).or_default();
                let states_gap = matches!(event.payload, EventKind::EventsLost { .. });
                assert!(
                    event.seq == range.next() || states_gap && event.seq > range.next(),
                    "disk: events of {:?} are written in order, without gaps",
                    event.origin
                );
                range.last = event.seq;
                self.event_bytes += size(&event);
                self.events.push(event);
            }
            StoreRecord::EventsFrom { origin, first } => {
                self.event_extents.insert(origin, SeqRange { first, last: first - 1 });
                self.events
                    .retain(|event| event.origin != origin || event.seq >= first);
                self.event_bytes = self.events.iter().map(size).sum();
            }
        }
    }
}

fn size(event: &Arc<EventRecord>) -> u64 {
    event.weight() as u64
}
