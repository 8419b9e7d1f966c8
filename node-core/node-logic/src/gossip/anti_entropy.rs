//! Anti-entropy: two nodes compare digests and send each other the missing data.

use std::collections::BTreeMap;

use covey_types::{hlc::Stamp, ids::NodeId, limits::REPAIR_SIZE, time::Now};

use crate::{
    gossip::{
        GossipState,
        hash::{mix, words},
        push::split_writes,
        shard::Shard,
        sync_session::SyncState,
    },
    message::{
        Digest, GossipDelta, Message, NodeDigest, SeqRange, ShardDelta, StateOutline, SyncMessage,
    },
    outbox::{Effect, InternalEvent, Outbox},
    records::{RecordKind, SharedKey},
};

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
                self.sessions.on_answer(now, None);
                self.sessions.finish_equal(from);
                self.sessions.set_equal(from, true);
                out.internal_event(InternalEvent::Synced(from));
            }
            SyncMessage::Busy { session } => {
                self.sessions.on_answer(now, Some(session));
                if self.sessions.state(now, from, session) == SyncState::Current {
                    self.sessions.on_busy(now, from, out);
                }
            }
            SyncMessage::Differ { session, outline } => {
                self.sessions.on_answer(now, Some(session));
                self.sessions.set_equal(from, false);
                if self.is_current(now, from, session, out) {
                    self.on_outline(from, session, &outline, events, out);
                }
            }
            SyncMessage::Compare { session, digest } => {
                if self.is_current(now, from, session, out) {
                    self.send_missing(from, &digest, out);
                    let own_digest = self.digest_of(digest.groups, events);
                    send(from, SyncMessage::Lack(own_digest), out);
                }
            }
            SyncMessage::Lack(peer_state) => {
                self.send_missing(from, &peer_state, out);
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
            SyncMessage::Buckets(peer_state) => self.on_buckets(from, &peer_state, out),
            SyncMessage::WantShared(keys) => self.send_shared(from, &keys, out),
            SyncMessage::WantShard { origin, incarnation, kind, from: version } => {
                if let Some(replica) = self.holdings.get(&origin)
                    && replica.incarnation() >= incarnation
                {
                    let start = if replica.incarnation() == incarnation { version } else { 0 };
                    send_shard(from, replica.shard(kind), start, out);
                }
            }
            SyncMessage::WantWhole { origin, kind } => {
                if let Some(replica) = self.holdings.get(&origin) {
                    send_delta(from, replica.shard(kind).full_copy(), out);
                }
            }
            SyncMessage::Changes(_) | SyncMessage::WantEvents { .. } | SyncMessage::Events(_) => {}
        }
        self.start_next_session(now, events, out);
    }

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

    /// Returns `true` if the session is active on this node too. If this node is busy with another
    /// peer, postpones the session instead.
    fn is_current(&mut self, now: Now, peer: NodeId, turn: u64, out: &mut Outbox) -> bool {
        match self.sessions.state(now, peer, turn) {
            SyncState::Current => true,
            SyncState::Busy => {
                self.postpone_session(peer, turn, out);
                false
            }
            SyncState::Over => false,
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
        let peer_copies: BTreeMap<NodeId, &NodeDigest> =
            peer_digest.nodes.iter().map(|digest| (digest.origin, digest)).collect();
        let mut diverged_shards = Vec::new();
        for (shard_index, kind) in RecordKind::ALL.into_iter().enumerate() {
            for group in &peer_digest.groups {
                for (origin, replica) in
                    self.holdings.range(lowest_of_group(*group)..=highest_of_group(*group))
                {
                    let shard = replica.shard(kind);
                    let peer_shard = match peer_copies.get(origin) {
                        Some(peer_copy) if peer_copy.incarnation > replica.incarnation() => {
                            continue;
                        }
                        Some(peer_copy) if peer_copy.incarnation == replica.incarnation() => {
                            peer_copy.shards.get(shard_index).copied()
                        }
                        Some(_) | None => None,
                    };
                    let Some(peer_shard) = peer_shard else {
                        send_shard(to, shard, 0, out);
                        continue;
                    };
                    let own_shard = shard.digest();
                    if peer_shard.version != own_shard.version || peer_shard.hash == own_shard.hash
                    {
                        send_shard(to, shard, peer_shard.version, out);
                        continue;
                    }
                    // With equal versions but different hashes, the origin is right; between two
                    // other nodes, the greater hash wins.
                    if *origin != self.me && (*origin == to || peer_shard.hash > own_shard.hash) {
                        diverged_shards.push((*origin, kind));
                    } else {
                        send_delta(to, shard.full_copy(), out);
                    }
                }
            }
        }
        for (origin, kind) in diverged_shards {
            send(to, SyncMessage::WantWhole { origin, kind }, out);
        }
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
        let newer_keys: Vec<SharedKey> = self
            .shared
            .buckets(&bucket_ids)
            .into_iter()
            .flat_map(|(_, keys)| keys)
            .filter(|(key, stamp)| peer_stamps.get(key).is_none_or(|peer_stamp| peer_stamp < stamp))
            .map(|(key, _)| key)
            .collect();
        self.send_shared(from, &newer_keys, out);
        let older_keys: Vec<SharedKey> = peer_stamps
            .into_iter()
            .filter(|(key, stamp)| {
                self.shared.stamp(key).is_none_or(|own_stamp| own_stamp < *stamp)
            })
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
        let shared =
            self.shared.digest().into_iter().map(|(bucket, hash)| mix([bucket.into(), hash]));
        let events = events.iter().map(|(origin, range)| event_mark(*origin, *range));
        mix([
            self.records_hash,
            shared.fold(0, std::ops::BitXor::bitxor),
            events.fold(0, std::ops::BitXor::bitxor),
        ])
    }

    /// Returns a hash for each group of nodes and each bucket of shared values. A group consists of
    /// the nodes whose ids have the same first byte.
    fn outline(&self, events: &SeqRanges) -> StateOutline {
        let mut groups: BTreeMap<u8, u64> = BTreeMap::new();
        let holdings = self.holdings.iter().map(|(origin, replica)| (*origin, replica.mark()));
        let event_marks =
            events.iter().map(|(origin, range)| (*origin, event_mark(*origin, *range)));
        for (origin, mark) in holdings.chain(event_marks).filter(|(_, mark)| *mark > 0) {
            *groups.entry(group_of(origin)).or_default() ^= mark;
        }
        StateOutline { groups: groups.into_iter().collect(), shared: self.shared.digest() }
    }

    /// Returns the digest of the nodes in some groups.
    pub(super) fn digest_of(&self, groups: Vec<u8>, events: &SeqRanges) -> Digest {
        let mut digest = Digest { groups, ..Digest::default() };
        for group in &digest.groups {
            let first = lowest_of_group(*group);
            let last = highest_of_group(*group);
            let holdings = self.holdings.range(first..=last);
            digest.nodes.extend(holdings.filter_map(|(_, replica)| replica.digest()));
            let event_ranges = events.range(first..=last);
            digest.events.extend(event_ranges.map(|(origin, range)| (*origin, *range)));
        }
        digest
    }
}

fn group_of(origin: NodeId) -> u8 {
    let [group, ..] = origin.0;
    group
}

/// Returns the lowest node id of a group.
fn lowest_of_group(group: u8) -> NodeId {
    let mut id = [0; 32];
    id[0] = group;
    NodeId(id)
}

/// Returns the highest node id of a group.
fn highest_of_group(group: u8) -> NodeId {
    let mut id = [u8::MAX; 32];
    id[0] = group;
    NodeId(id)
}

/// Returns the hash of an origin's events. Only the end of the range counts, because each node has
/// its own retention.
fn event_mark(origin: NodeId, range: SeqRange) -> u64 {
    // The input has fewer words than that of a hash of node records, so the two kinds of hashes
    // differ.
    mix(words(&origin.0).chain([range.last]))
}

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
