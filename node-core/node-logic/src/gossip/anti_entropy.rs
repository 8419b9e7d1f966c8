//! Anti-entropy: two nodes compare digests and send each other the missing data.
//!
//! This repairs whatever gossip has lost. A sync session narrows the differences down in three
//! steps: one hash of all data, then an *outline* with a hash per group of nodes and per bucket of
//! shared values, and finally a *digest* with the exact versions in the groups that differ. The
//! documentation of `SyncMessage` shows the order of the messages.
//!
//! A *shard* holds one kind of records of one node, its *origin*, during one run of that node, its
//! *incarnation*. Changes to a shard are numbered, and the last number is its version.

use std::{collections::BTreeMap, ops::RangeInclusive};

use covey_types::{hlc::Stamp, ids::NodeId, limits::REPAIR_SIZE, time::Now};

use crate::{
    gossip::{
        GossipState,
        hash::{mix, words},
        push::split_writes,
        shard::Shard,
        sync_session::{SyncState, SyncStep},
    },
    message::{
        Digest, GossipDelta, Message, NodeDigest, SeqRange, ShardDelta, ShardDigest, StateOutline,
        SyncMessage,
    },
    outbox::{Effect, InternalEvent, Outbox},
    records::{RecordKind, SharedKey},
};

/// Numbers of the events that the event store holds, per origin.
type SeqRanges = BTreeMap<NodeId, SeqRange>;

impl GossipState {
    /// Schedules a sync session with a newly connected peer.
    pub fn on_connected(&mut self, now: Now, peer: NodeId, events: &SeqRanges, out: &mut Outbox) {
        self.schedule_sync(now, peer, events, out);
    }

    /// Schedules a sync session with `peer`.
    pub fn schedule_sync(&mut self, now: Now, peer: NodeId, events: &SeqRanges, out: &mut Outbox) {
        self.sessions.schedule(peer);
        self.start_next_session(now, events, out);
    }

    /// Ends the sync sessions with a disconnected peer.
    pub fn on_disconnected(
        &mut self,
        now: Now,
        peer: NodeId,
        events: &SeqRanges,
        out: &mut Outbox,
    ) {
        self.sessions.forget(peer);
        self.start_next_session(now, events, out);
    }

    /// Starts the next scheduled sync session, unless one is active.
    pub(super) fn start_next_session(&mut self, now: Now, events: &SeqRanges, out: &mut Outbox) {
        if let Some((peer, session)) = self.sessions.start_next(now, out) {
            send(peer, SyncMessage::Offer { session, hash: self.hash(events) }, out);
        }
    }

    /// Handles an anti-entropy message, except event transfers, which the event store handles.
    pub fn on_sync_message(
        &mut self,
        now: Now,
        from: NodeId,
        message: SyncMessage,
        events: &SeqRanges,
        out: &mut Outbox,
    ) {
        // Only messages of the session extend its timeout, since a peer may send other messages
        // indefinitely.
        if !matches!(message, SyncMessage::Offer { .. } | SyncMessage::Busy { .. }) {
            self.sessions.extend_timeout(now, from);
        }

        match message {
            SyncMessage::Offer { session, hash } => {
                self.on_offer(now, from, session, hash, events, out);
            }
            SyncMessage::Equal => {
                // `Equal` carries no session number, so it is taken to answer the latest offer.
                self.sessions.on_answer(now, None);
                self.sessions.finish_equal(from);
                self.sessions.set_equal(from, true);
                out.internal_event(InternalEvent::Synced(from));
            }
            SyncMessage::Busy { session } => {
                self.sessions.on_answer(now, Some(session));
                if self.sessions.state(from, session) == SyncState::Current {
                    self.sessions.on_busy(now, from, out);
                }
            }
            SyncMessage::Differ { session, outline } => {
                self.sessions.on_answer(now, Some(session));
                self.sessions.set_equal(from, false);
                self.sessions.advance(from, session, SyncStep::Differ);
                if self.continue_or_postpone(from, session, out) {
                    self.on_outline(from, session, &outline, events, out);
                }
            }
            SyncMessage::Compare { session, digest } => {
                self.sessions.advance(from, session, SyncStep::Compare);
                if self.continue_or_postpone(from, session, out) {
                    self.send_missing(from, &digest, out);
                    let own_digest = self.digest_of(digest.groups, events);
                    send(from, SyncMessage::Lack(own_digest), out);
                }
            }
            SyncMessage::Lack(peer_digest) => {
                self.send_missing(from, &peer_digest, out);
                send(from, SyncMessage::Complete, out);

                // The peer sent the data that this node lacked before its `Lack` message, so the
                // session is complete.
                self.sessions.finish_different(now, from);
                out.internal_event(InternalEvent::Synced(from));
            }
            SyncMessage::Complete => {
                self.sessions.finish_different(now, from);
                out.internal_event(InternalEvent::Synced(from));
            }
            SyncMessage::Buckets(peer_buckets) => self.on_buckets(from, &peer_buckets, out),
            SyncMessage::WantShared(keys) => self.send_shared(from, &keys, out),
            SyncMessage::WantShard { origin, incarnation, kind, from: version } => {
                if let Some(replica) = self.replicas.get(&origin)
                    && replica.incarnation() >= incarnation
                {
                    // Versions start over when the origin restarts. If it has, send everything.
                    let start = if replica.incarnation() == incarnation {
                        version
                    } else {
                        0
                    };
                    send_shard(from, replica.shard(kind), start, out);
                }
            }
            SyncMessage::WantWhole { origin, kind } => {
                if let Some(replica) = self.replicas.get(&origin) {
                    send_delta(from, replica.shard(kind).full_copy(), out);
                }
            }
            // The caller passes these to `on_delta` or to the event store.
            SyncMessage::Changes(_) | SyncMessage::WantEvents { .. } | SyncMessage::Events(_) => {}
        }

        // The message may have ended the active session.
        self.start_next_session(now, events, out);
    }

    /// Answers the offer of a session, which carries the hash of all data of the peer.
    fn on_offer(
        &mut self,
        now: Now,
        from: NodeId,
        session: u64,
        hash: u64,
        events: &SeqRanges,
        out: &mut Outbox,
    ) {
        let is_equal = self.hash(events) == hash;
        self.sessions.set_equal(from, is_equal);

        if is_equal {
            out.internal_event(InternalEvent::Synced(from));
            send(from, SyncMessage::Equal, out);
        } else if self.sessions.has_precedence(now, from) {
            // The offers crossed. This node's offer takes precedence, so the peer responds to it.
        } else if self.sessions.accept(now, from, session) {
            send(from, SyncMessage::Differ { session, outline: self.outline(events) }, out);
        } else {
            self.postpone_session(from, session, out);
        }
    }

    /// Answers the peer's outline with the details of the buckets and groups that differ.
    fn on_outline(
        &self,
        from: NodeId,
        session: u64,
        peer_outline: &StateOutline,
        events: &SeqRanges,
        out: &mut Outbox,
    ) {
        // Shared values first: certificates, specifications and intents are small, and the rest
        // depends on them.
        let buckets = self.shared.differing_buckets(&peer_outline.shared);
        if !buckets.is_empty() {
            send(from, SyncMessage::Buckets(self.shared.buckets(&buckets)), out);
        }

        let groups = self.outline(events).differing_groups(peer_outline);
        let digest = self.digest_of(groups, events);
        send(from, SyncMessage::Compare { session, digest }, out);
    }

    /// Returns `true` if the session is active on this node too. If this node has given it up,
    /// postpones it instead, so that the peer is free for others.
    fn continue_or_postpone(&mut self, peer: NodeId, session: u64, out: &mut Outbox) -> bool {
        match self.sessions.state(peer, session) {
            SyncState::Current => true,
            SyncState::Abandoned => {
                self.postpone_session(peer, session, out);
                false
            }
            SyncState::Replaced => false,
        }
    }

    /// Notifies a peer that this node is busy and will start a session later.
    fn postpone_session(&mut self, peer: NodeId, session: u64, out: &mut Outbox) {
        self.sessions.schedule(peer);
        send(peer, SyncMessage::Busy { session }, out);
    }

    /// Sends the changes that the peer lacks according to `peer_digest`, smallest and most
    /// important kinds first. Requests the shards whose content has diverged on this node.
    fn send_missing(&self, to: NodeId, peer_digest: &Digest, out: &mut Outbox) {
        let peer_copies: BTreeMap<NodeId, &NodeDigest> = peer_digest
            .nodes
            .iter()
            .map(|digest| (digest.origin, digest))
            .collect();
        let mut diverged_shards = Vec::new();

        for (shard_index, kind) in RecordKind::ALL.into_iter().enumerate() {
            let replicas = peer_digest
                .groups
                .iter()
                .flat_map(|group| self.replicas.range(nodes_of_group(*group)));

            for (&origin, replica) in replicas {
                let shard = replica.shard(kind);
                let peer_shard = match peer_copies.get(&origin) {
                    // The records on this node are obsolete, so there is nothing to send.
                    Some(copy) if copy.incarnation > replica.incarnation() => continue,
                    Some(copy) if copy.incarnation == replica.incarnation() => {
                        copy.shards.get(shard_index).copied()
                    }
                    _ => None,
                };
                let Some(peer_shard) = peer_shard else {
                    // The peer has nothing from this incarnation, so it needs every change.
                    send_shard(to, shard, 0, out);
                    continue;
                };

                let own_shard = shard.digest();
                let has_diverged =
                    peer_shard.version == own_shard.version && peer_shard.hash != own_shard.hash;
                if !has_diverged {
                    send_shard(to, shard, peer_shard.version, out);
                } else if self.yields_to(to, origin, own_shard, peer_shard) {
                    diverged_shards.push((origin, kind));
                } else {
                    send_delta(to, shard.full_copy(), out);
                }
            }
        }

        for (origin, kind) in diverged_shards {
            send(to, SyncMessage::WantWhole { origin, kind }, out);
        }
    }

    /// Whether this node's copy of a diverged shard of `origin` gives way to the copy of `peer`.
    fn yields_to(
        &self,
        peer: NodeId,
        origin: NodeId,
        own_shard: ShardDigest,
        peer_shard: ShardDigest,
    ) -> bool {
        // The origin is always right. Between two other nodes, the greater hash wins.
        origin != self.me && (origin == peer || peer_shard.hash > own_shard.hash)
    }

    /// Compares the stamps in the peer's buckets: sends the values that are newer here, and
    /// requests those that are older.
    fn on_buckets(
        &mut self,
        from: NodeId,
        peer_buckets: &[(u8, Vec<(SharedKey, Stamp)>)],
        out: &mut Outbox,
    ) {
        let bucket_ids: Vec<u8> = peer_buckets.iter().map(|(bucket, _)| *bucket).collect();
        let peer_stamps: BTreeMap<&SharedKey, Stamp> = peer_buckets
            .iter()
            .flat_map(|(_, keys)| keys)
            .map(|(key, stamp)| (key, *stamp))
            .collect();

        let mut newer_keys = Vec::new();
        for (_, own_stamps) in self.shared.buckets(&bucket_ids) {
            for (key, own_stamp) in own_stamps {
                if peer_stamps.get(&key).is_none_or(|peer_stamp| *peer_stamp < own_stamp) {
                    newer_keys.push(key);
                }
            }
        }
        self.send_shared(from, &newer_keys, out);

        let older_keys: Vec<SharedKey> = peer_stamps
            .into_iter()
            .filter(|(key, peer_stamp)| self.shared.is_newer(key, *peer_stamp))
            .map(|(key, _)| key.clone())
            .collect();
        if !older_keys.is_empty() {
            send(from, SyncMessage::WantShared(older_keys), out);
        }
    }

    fn send_shared(&self, to: NodeId, keys: &[SharedKey], out: &mut Outbox) {
        let writes = keys.iter().filter_map(|key| self.shared.write_of(key));
        for batch in split_writes(writes, REPAIR_SIZE) {
            send(to, SyncMessage::Changes(GossipDelta::Shared(batch)), out);
        }
    }

    /// Returns a hash of all data; `events` are the ranges in the event store.
    #[must_use]
    pub fn hash(&self, events: &SeqRanges) -> u64 {
        let mut shared_hash = 0;
        for (bucket, hash) in self.shared.digest() {
            shared_hash ^= mix([u64::from(bucket), hash]);
        }

        let mut events_hash = 0;
        for (origin, range) in events {
            events_hash ^= event_fingerprint(*origin, *range);
        }

        mix([self.records_hash, shared_hash, events_hash])
    }

    /// Returns a hash for each group of nodes and each bucket of shared values. A group consists of
    /// the nodes whose ids have the same first byte.
    fn outline(&self, events: &SeqRanges) -> StateOutline {
        let record_fingerprints = self
            .replicas
            .iter()
            .map(|(origin, replica)| (*origin, replica.fingerprint()));
        let event_fingerprints = events
            .iter()
            .map(|(origin, range)| (*origin, event_fingerprint(*origin, *range)));

        let mut groups: BTreeMap<u8, u64> = BTreeMap::new();
        for (origin, fingerprint) in record_fingerprints.chain(event_fingerprints) {
            // An empty replica has the hash 0, and must look the same as a missing replica.
            if fingerprint > 0 {
                *groups.entry(group_of(origin)).or_default() ^= fingerprint;
            }
        }

        StateOutline { groups: groups.into_iter().collect(), shared: self.shared.digest() }
    }

    /// Returns the digest of the nodes in some groups.
    pub(super) fn digest_of(&self, groups: Vec<u8>, events: &SeqRanges) -> Digest {
        let mut digest = Digest { groups, ..Digest::default() };

        for &group in &digest.groups {
            let replicas = self.replicas.range(nodes_of_group(group));
            digest
                .nodes
                .extend(replicas.filter_map(|(_, replica)| replica.digest()));

            let event_ranges = events.range(nodes_of_group(group));
            digest
                .events
                .extend(event_ranges.map(|(origin, range)| (*origin, *range)));
        }

        digest
    }
}

fn group_of(origin: NodeId) -> u8 {
    let [group, ..] = origin.0;
    group
}

/// Returns the range of the node ids whose first byte is `group`.
fn nodes_of_group(group: u8) -> RangeInclusive<NodeId> {
    let mut lowest = [0; 32];
    let mut highest = [u8::MAX; 32];
    lowest[0] = group;
    highest[0] = group;

    NodeId(lowest)..=NodeId(highest)
}

/// Returns the hash of an origin's events. Only the end of the range counts, because each node has
/// its own retention.
fn event_fingerprint(origin: NodeId, range: SeqRange) -> u64 {
    // The hash of node records mixes more words than this, so the two kinds of hashes differ.
    mix(words(&origin.0).chain([range.last]))
}

/// Sends the changes of a shard after version `from`, if there are any.
fn send_shard(to: NodeId, shard: &Shard, from: u64, out: &mut Outbox) {
    for delta in shard.changes_after(from, REPAIR_SIZE) {
        send_delta(to, delta, out);
    }
}

fn send_delta(to: NodeId, delta: ShardDelta, out: &mut Outbox) {
    send(to, SyncMessage::Changes(GossipDelta::Shard(delta)), out);
}

pub(super) fn send(to: NodeId, message: SyncMessage, out: &mut Outbox) {
    out.effect(Effect::Send { to, message: Message::Repair(message) });
}
