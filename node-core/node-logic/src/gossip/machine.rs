//! State of replication on a node: local writes, and timers for gossip and anti-entropy.
//!
//! The other services read all replicated data from `GossipState`. It holds the *records* that each
//! node publishes about itself during one run, its *incarnation*, and the *shared values*, which
//! any member may write. Among the writes of a value, the latest hybrid-clock *stamp* wins.
//!
//! Revoking a member can make its writes *void* after the fact, and the values that they replaced
//! must then come back. Replaced and void writes are therefore kept as *hidden* writes.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    agent::AgentStatus,
    hlc::Stamp,
    ids::{Incarnation, Name, NodeId},
    limits::{REPAIR_INTERVAL, TIMER_SLACK},
    time::{Instant, Now},
};

use crate::{
    gossip::{
        node_copy::NodeCopy, push_timer::PushTimer, shared::SharedValues,
        sync_session::SyncSessions,
    },
    message::{Digest, SeqRange},
    outbox::{InternalEvent, Outbox, StoreRecord},
    records::{
        NodeRecord, NodeRecordKey, RecordKind, RecordVersion, SharedKey, SharedValue, SharedWrite,
        WriteSignature,
    },
};

/// Replicated state on a node.
#[derive(Debug)]
pub struct GossipState {
    pub(super) me: NodeId,
    /// Replica of the records of each node, including this one.
    pub(super) replicas: BTreeMap<NodeId, NodeCopy>,
    /// XOR of the hashes of all node records.
    pub(super) records_hash: u64,
    pub(super) shared: SharedValues,
    /// Versions of this node's shards that gossip has pushed.
    pub(super) pushed: BTreeMap<RecordKind, u64>,
    /// Shared values to push.
    pub(super) unpushed: BTreeSet<SharedKey>,
    pub(super) sessions: SyncSessions,
    /// Time of the last request for each shard with a gap.
    pub(super) requested: BTreeMap<(NodeId, RecordKind), Instant>,
    push_timer: PushTimer,
    /// Time at which the next periodic sync session is scheduled.
    repair_at: Instant,
    /// Time of the next search for expired hidden writes.
    expire_at: Instant,
}

impl GossipState {
    /// How long a write is kept after another member has overwritten it.
    ///
    /// The old write is needed again only if an admin who has seen neither write removes that
    /// member. The lifetime therefore has to cover an admin who was offline for a long time.
    const REPLACED_LIFETIME: Duration = Duration::from_hours(30 * 24);
    const EXPIRY_INTERVAL: Duration = Duration::from_hours(1);

    /// Creates the state with the shared values on disk and empty shards for a new incarnation.
    #[must_use]
    pub fn new(now: Now, me: NodeId, incarnation: Incarnation, shared: Vec<SharedWrite>) -> Self {
        let own_replica = NodeCopy::new(me, incarnation);
        Self {
            me,
            records_hash: own_replica.fingerprint(),
            replicas: BTreeMap::from([(me, own_replica)]),
            shared: SharedValues::restore(shared),
            pushed: BTreeMap::new(),
            unpushed: BTreeSet::new(),
            sessions: SyncSessions::new(me),
            requested: BTreeMap::new(),
            push_timer: PushTimer::default(),
            repair_at: now.at + REPAIR_INTERVAL,
            expire_at: now.at,
        }
    }

    /// Returns a record of `origin`, live or not.
    #[must_use]
    pub fn record_of(&self, origin: NodeId, key: &NodeRecordKey) -> Option<&NodeRecord> {
        self.replicas.get(&origin)?.get(key)
    }

    /// Iterates over all records of `origin`.
    pub fn records_of(
        &self,
        origin: NodeId,
    ) -> impl Iterator<Item = (&NodeRecordKey, &NodeRecord)> {
        self.replicas.get(&origin).into_iter().flat_map(NodeCopy::iter)
    }

    /// Iterates over the agents that `origin` hosts, with their status.
    pub fn agents_of(&self, origin: NodeId) -> impl Iterator<Item = (&Name, &AgentStatus)> {
        self.records_of(origin).filter_map(|record| match record {
            (NodeRecordKey::Agent(name), NodeRecord::Agent(status)) => Some((name, &**status)),
            _ => None,
        })
    }

    /// Returns the shared values.
    #[must_use]
    pub fn shared(&self) -> &SharedValues {
        &self.shared
    }

    /// Returns the incarnation of the records of `origin`.
    #[must_use]
    pub fn incarnation(&self, origin: NodeId) -> Option<Incarnation> {
        self.replicas.get(&origin).map(NodeCopy::incarnation)
    }

    /// Returns the version of the agent records of `origin`.
    #[must_use]
    pub fn agent_records_version(&self, origin: NodeId) -> Option<RecordVersion> {
        let replica = self.replicas.get(&origin)?;
        let version = replica.shard(RecordKind::Agents).version();
        Some(RecordVersion { incarnation: replica.incarnation(), version })
    }

    /// Returns `true` if the last sync session with `peer` found no differences.
    #[must_use]
    pub fn is_equal(&self, peer: NodeId) -> bool {
        self.sessions.is_equal(peer)
    }

    /// Returns the digest of all data; `events` are the ranges in the event store.
    #[must_use]
    pub fn digest(&self, events: &BTreeMap<NodeId, SeqRange>) -> Digest {
        self.digest_of((0..=u8::MAX).collect(), events)
    }

    /// Writes a record of this node; `None` removes it.
    pub fn write_record(
        &mut self,
        now: Now,
        key: NodeRecordKey,
        value: Option<NodeRecord>,
        out: &mut Outbox,
    ) {
        let has_changed = self.update_replica(self.me, |own_replica| {
            own_replica.shard_mut(key.kind()).write(key.clone(), value)
        });

        if has_changed == Some(true) {
            self.push_timer.on_change(now.at);
            out.internal_event(InternalEvent::RecordChanged(self.me, key));
        }
    }

    /// Writes a shared value. It replaces the current value, even if the stamp of that value is
    /// ahead of this node's clock.
    pub fn share(&mut self, now: Now, key: SharedKey, value: SharedValue, out: &mut Outbox) {
        let mut stamp = out.stamp(now);
        if let Some(current) = self.shared.stamp(&key)
            && current >= stamp
        {
            stamp = current.successor(self.me);
        }

        self.adopt(now, key, stamp, value, out);
    }

    /// Writes a shared value with an existing stamp.
    pub fn adopt(
        &mut self,
        now: Now,
        key: SharedKey,
        stamp: Stamp,
        value: SharedValue,
        out: &mut Outbox,
    ) {
        if self.publish_stored(now, key.clone(), stamp, value.clone(), out) {
            out.record(StoreRecord::Shared(SharedWrite::new(key, stamp, value)));
        }
    }

    /// Publishes a shared value that is already on disk; returns `true` if it is newer than the
    /// current one.
    pub fn publish_stored(
        &mut self,
        now: Now,
        key: SharedKey,
        stamp: Stamp,
        value: SharedValue,
        out: &mut Outbox,
    ) -> bool {
        if !self.shared.merge(key.clone(), stamp, value) {
            return false;
        }

        self.unpushed.insert(key.clone());
        self.push_timer.on_change(now.at);
        out.internal_event(InternalEvent::SharedChanged(key));
        true
    }

    /// Checks the writes of the keys that `select` picks again, and makes the latest valid write of
    /// each key current. Returns the values that have become void.
    ///
    /// Void writes stay on disk, because a later revocation may list them as valid again. Void
    /// *limits* (revocations and departures) are deleted instead, because two of them could
    /// otherwise take turns voiding each other.
    pub(crate) fn review_shared(
        &mut self,
        select: fn(&SharedKey) -> bool,
        is_valid: impl FnMut(&SharedKey, Stamp, &SharedValue, Option<&WriteSignature>) -> bool,
        out: &mut Outbox,
    ) -> Vec<(SharedKey, SharedValue)> {
        let mut void_values = Vec::new();
        for (key, void_value) in self.shared.review(select, is_valid) {
            if let Some(value) = void_value {
                void_values.push((key.clone(), value));
            }
            out.internal_event(InternalEvent::SharedChanged(key));
        }

        // A hidden write that is later than the current one can only be hidden because it is void.
        self.forget_hidden(|key, stamp, current| key.is_limit() && Some(stamp) > current, out);
        void_values
    }

    /// Drops the private parts of the specifications under `keys`, from memory and disk, and the
    /// writes that these have replaced.
    pub(crate) fn redact(&mut self, keys: &BTreeSet<SharedKey>, out: &mut Outbox) {
        for write in keys.iter().filter_map(|key| self.shared.redact(key)) {
            out.internal_event(InternalEvent::SharedChanged(write.key.clone()));
            out.record(StoreRecord::Shared(write));
        }
        if !keys.is_empty() {
            self.forget_hidden(|key, _, _| keys.contains(key), out);
        }
    }

    /// Deletes hidden writes from memory and disk if `select(key, stamp, current_stamp)` is `true`.
    fn forget_hidden(
        &mut self,
        select: impl Fn(&SharedKey, Stamp, Option<Stamp>) -> bool,
        out: &mut Outbox,
    ) {
        for (key, writer) in self.shared.forget_hidden(select) {
            out.record(StoreRecord::ForgetShared(key, writer));
        }
    }

    /// Changes the records of `origin`, if there are any, and updates the hash.
    pub(super) fn update_replica<T>(
        &mut self,
        origin: NodeId,
        change: impl FnOnce(&mut NodeCopy) -> T,
    ) -> Option<T> {
        let replica = self.replicas.get_mut(&origin)?;
        let old_fingerprint = replica.fingerprint();
        let result = change(replica);

        // XOR takes the old hash of the replica out, and puts the new hash in.
        self.records_hash ^= old_fingerprint ^ replica.fingerprint();
        Some(result)
    }

    /// Pushes due changes, and schedules sync sessions.
    pub fn on_timeout(
        &mut self,
        now: Now,
        peers: &[NodeId],
        events: &BTreeMap<NodeId, SeqRange>,
        out: &mut Outbox,
    ) {
        if self.push_timer.take_due(now.at) {
            self.push(out);
        }

        if self.repair_at <= now.at {
            self.repair_at = now.at + REPAIR_INTERVAL;
            self.requested.retain(|_, at| now.at.since(*at) < REPAIR_INTERVAL);
            self.sessions.run_round(peers, out);
        }

        if self.expire_at <= now.at {
            self.expire_at = now.at + Self::EXPIRY_INTERVAL;
            self.expire_replaced_writes(now, out);
        }

        self.start_next_session(now, events, out);
    }

    /// Deletes the hidden writes that were replaced longer than `REPLACED_LIFETIME` ago.
    fn expire_replaced_writes(&mut self, now: Now, out: &mut Outbox) {
        self.forget_hidden(
            |_, stamp, current| {
                let Some(current) = current else { return false };
                current > stamp && now.wall.since(current.wall) > Self::REPLACED_LIFETIME
            },
            out,
        );
    }

    /// Returns the time at which [`Self::on_timeout`] is due.
    #[must_use]
    pub fn next_timeout(&self) -> Instant {
        let mut next = self.repair_at + TIMER_SLACK;
        if let Some(push_at) = self.push_timer.due() {
            next = next.min(push_at);
        }
        if let Some(session_at) = self.sessions.next_timeout() {
            next = next.min(session_at);
        }
        next
    }

    /// Removes the records of a node that is no longer a member.
    pub fn forget(&mut self, node: NodeId, out: &mut Outbox) {
        self.sessions.forget(node);
        if node == self.me {
            return;
        }
        self.drop_records(node, out);
    }

    /// Handles the news that `node` has restarted as `incarnation`. Its old records are dropped at
    /// once, and are rejected from now on if a peer that still holds them sends them again.
    pub fn fence_incarnation(&mut self, node: NodeId, incarnation: Incarnation, out: &mut Outbox) {
        let is_outdated = self.incarnation(node).is_some_and(|stored| stored < incarnation);
        if !is_outdated || node == self.me {
            return;
        }

        // An empty replica has the hash 0, so it does not affect comparisons, but it blocks the
        // records of earlier incarnations.
        self.drop_records(node, out);
        self.replicas.insert(node, NodeCopy::new(node, incarnation));
    }

    /// Drops the records of `node`.
    pub(super) fn drop_records(&mut self, node: NodeId, out: &mut Outbox) {
        self.requested.retain(|(origin, _), _| *origin != node);

        if let Some(replica) = self.replicas.remove(&node) {
            self.records_hash ^= replica.fingerprint();
            for (key, _) in replica.iter() {
                out.internal_event(InternalEvent::RecordChanged(node, key.clone()));
            }
        }
    }

    /// Drops all data except this node's own shards, because the node joins another cluster.
    pub fn reset_for_new_cluster(&mut self, out: &mut Outbox) {
        let nodes: Vec<NodeId> = self.replicas.keys().copied().collect();
        for node in nodes {
            self.forget(node, out);
        }

        self.shared = SharedValues::default();
        self.unpushed.clear();
        out.record(StoreRecord::ClearShared);

        // New peers get the shards from the start by anti-entropy.
        self.pushed.clear();
    }
}
