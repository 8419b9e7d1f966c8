//! Anti-entropy: two nodes compare digests and send each other the missing data.

use std::collections::BTreeMap;

use covey_types::{hlc::Stamp, ids::NodeId, limits::REPAIR_SIZE, time::Now};

use crate::{
    gossip::{
        GossipState,
        hash::{mix, words},
        push::split_into_batches,
        shard::Shard,
        sync_session::SyncState,
    },
    message::{
        Digest, GossipDelta, HoldingDigest, Message, SeqRange, ShardDelta, StateOutline,
        SyncMessage,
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
        self.sessions.call(peer);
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
        if let Some((peer, turn)) = self.sessions.next(now, out) {
            send(peer, SyncMessage::Offer { turn, hash: self.hash(events) }, out);
        }
    }

    /// Handles an anti-entropy message, except event transfers, which the event store handles.
    pub fn on_sync_message(
        &mut self,
        now: Now,
        from: NodeId,
        repair: SyncMessage,
        events: &SeqRanges,
        out: &mut Outbox,
    ) {
        // Only messages of the session extend its timeout, since a peer may send other messages
        // indefinitely.
        if !matches!(repair, SyncMessage::Offer { .. } | SyncMessage::Busy { .. }) {
            self.sessions.extend_timeout(now, from);
        }
        match repair {
            SyncMessage::Offer { turn, hash } => {
                self.on_offer(now, from, turn, hash, events, out);
            }
            SyncMessage::Equal => {
                self.sessions.on_answer(now, None);
                self.sessions.finish_equal(from);
                self.sessions.note(from, true);
                out.internal_event(InternalEvent::Synced(from));
            }
            SyncMessage::Busy { turn } => {
                self.sessions.on_answer(now, Some(turn));
                if self.sessions.state(now, from, turn) == SyncState::Current {
                    self.sessions.on_busy(now, from, out);
                }
            }
            SyncMessage::Differ { turn, outline } => {
                self.sessions.on_answer(now, Some(turn));
                self.sessions.note(from, false);
                if self.is_current(now, from, turn, out) {
                    self.on_outline(from, turn, &outline, events, out);
                }
            }
            SyncMessage::Compare { turn, digest } => {
                if self.is_current(now, from, turn, out) {
                    self.send_missing(from, &digest, out);
                    let mine = self.digest_of(digest.groups, events);
                    send(from, SyncMessage::Lack(mine), out);
                }
            }
            SyncMessage::Lack(theirs) => {
                self.send_missing(from, &theirs, out);
                send(from, SyncMessage::Complete, out);
                // The peer has already sent all data missing here.
                self.sessions.finish_different(now, from);
                out.internal_event(InternalEvent::Synced(from));
            }
            SyncMessage::Complete => {
                self.sessions.finish_different(now, from);
                out.internal_event(InternalEvent::Synced(from));
            }
            SyncMessage::Buckets(theirs) => self.on_buckets(from, &theirs, out),
            SyncMessage::WantShared(keys) => self.send_shared(from, &keys, out),
            SyncMessage::WantShard { origin, incarnation, kind, from: version } => {
                if let Some(held) = self.holdings.get(&origin)
                    && held.incarnation() >= incarnation
                {
                    let start = if held.incarnation() == incarnation { version } else { 0 };
                    send_shard(from, held.shard(kind), start, out);
                }
            }
            SyncMessage::WantWhole { origin, kind } => {
                if let Some(held) = self.holdings.get(&origin) {
                    send_delta(from, held.shard(kind).full_copy(), out);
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
        turn: u64,
        hash: u64,
        events: &SeqRanges,
        out: &mut Outbox,
    ) {
        let equal = self.hash(events) == hash;
        self.sessions.note(from, equal);
        if equal {
            out.internal_event(InternalEvent::Synced(from));
            send(from, SyncMessage::Equal, out);
        } else if self.sessions.has_precedence(now, from) {
            // The offers crossed. This node's offer takes precedence, so the peer responds to it.
        } else if self.sessions.accept(now, from, turn) {
            send(from, SyncMessage::Differ { turn, outline: self.outline(events) }, out);
        } else {
            self.postpone_session(from, turn, out);
        }
    }

    fn on_outline(
        &self,
        from: NodeId,
        turn: u64,
        theirs: &StateOutline,
        events: &SeqRanges,
        out: &mut Outbox,
    ) {
        // Shared values first: certificates, specifications and intents are small, and the rest
        // depends on them.
        let buckets = self.shared.differing(&theirs.shared);
        if !buckets.is_empty() {
            send(from, SyncMessage::Buckets(self.shared.buckets(&buckets)), out);
        }
        let groups = self.outline(events).differing(theirs);
        let digest = self.digest_of(groups, events);
        send(from, SyncMessage::Compare { turn, digest }, out);
    }

    /// Returns `true` if the session is active on this node too. A peer that this node made wait is
    /// notified that this node will start a session.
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
    fn postpone_session(&mut self, peer: NodeId, turn: u64, out: &mut Outbox) {
        self.sessions.call(peer);
        send(peer, SyncMessage::Busy { turn }, out);
    }

    /// Sends the changes that `theirs` lacks, smallest and most important kinds first, and requests
    /// shards with a wrong content.
    fn send_missing(&self, to: NodeId, theirs: &Digest, out: &mut Outbox) {
        let known: BTreeMap<NodeId, &HoldingDigest> =
            theirs.holdings.iter().map(|digest| (digest.origin, digest)).collect();
        let mut wrong = Vec::new();
        for (place, kind) in RecordKind::ALL.into_iter().enumerate() {
            for group in &theirs.groups {
                for (origin, holding) in self.holdings.range(lowest_of_group(*group)..=last(*group))
                {
                    let shard = holding.shard(kind);
                    let held = match known.get(origin) {
                        Some(held) if held.incarnation > holding.incarnation() => continue,
                        Some(held) if held.incarnation == holding.incarnation() => {
                            held.shards.get(place).copied()
                        }
                        Some(_) | None => None,
                    };
                    let Some(held) = held else {
                        send_shard(to, shard, 0, out);
                        continue;
                    };
                    let mine = shard.digest();
                    if held.version != mine.version || held.hash == mine.hash {
                        send_shard(to, shard, held.version, out);
                        continue;
                    }
                    // With equal versions but different hashes, the origin is right; between two
                    // other nodes, the greater hash wins.
                    if *origin != self.me && (*origin == to || held.hash > mine.hash) {
                        wrong.push((*origin, kind));
                    } else {
                        send_delta(to, shard.full_copy(), out);
                    }
                }
            }
        }
        for (origin, kind) in wrong {
            send(to, SyncMessage::WantWhole { origin, kind }, out);
        }
    }

    fn on_buckets(
        &mut self,
        from: NodeId,
        theirs: &[(u8, Vec<(SharedKey, Stamp)>)],
        out: &mut Outbox,
    ) {
        let wanted: Vec<u8> = theirs.iter().map(|(bucket, _)| *bucket).collect();
        let held: BTreeMap<&SharedKey, Stamp> =
            theirs.iter().flat_map(|(_, keys)| keys).map(|(key, stamp)| (key, *stamp)).collect();
        let newer: Vec<SharedKey> = self
            .shared
            .buckets(&wanted)
            .into_iter()
            .flat_map(|(_, keys)| keys)
            .filter(|(key, stamp)| held.get(key).is_none_or(|theirs| theirs < stamp))
            .map(|(key, _)| key)
            .collect();
        self.send_shared(from, &newer, out);
        let older: Vec<SharedKey> = held
            .into_iter()
            .filter(|(key, stamp)| self.shared.stamp(key).is_none_or(|mine| mine < *stamp))
            .map(|(key, _)| key.clone())
            .collect();
        if !older.is_empty() {
            send(from, SyncMessage::WantShared(older), out);
        }
    }

    fn send_shared(&self, to: NodeId, keys: &[SharedKey], out: &mut Outbox) {
        let entries = keys.iter().filter_map(|key| {
            let (stamp, value) = self.shared.entry(key)?;
            Some((key.clone(), stamp, value.clone()))
        });
        for batch in split_into_batches(entries, REPAIR_SIZE) {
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
            self.sum,
            shared.fold(0, std::ops::BitXor::bitxor),
            events.fold(0, std::ops::BitXor::bitxor),
        ])
    }

    fn outline(&self, events: &SeqRanges) -> StateOutline {
        let mut groups: BTreeMap<u8, u64> = BTreeMap::new();
        let holdings = self.holdings.iter().map(|(origin, held)| (*origin, held.mark()));
        let counts = events.iter().map(|(origin, range)| (*origin, event_mark(*origin, *range)));
        for (origin, mark) in holdings.chain(counts).filter(|(_, mark)| *mark > 0) {
            *groups.entry(group_of(origin)).or_default() ^= mark;
        }
        StateOutline { groups: groups.into_iter().collect(), shared: self.shared.digest() }
    }

    /// Returns the digest of the nodes in some groups.
    pub(super) fn digest_of(&self, groups: Vec<u8>, events: &SeqRanges) -> Digest {
        let mut digest = Digest { groups, ..Digest::default() };
        for group in &digest.groups {
            let first = lowest_of_group(*group);
            let last = last(*group);
            let holdings = self.holdings.range(first..=last);
            digest.holdings.extend(holdings.filter_map(|(_, held)| held.digest()));
            let counts = events.range(first..=last);
            digest.events.extend(counts.map(|(origin, range)| (*origin, *range)));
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
fn last(group: u8) -> NodeId {
    let mut id = [u8::MAX; 32];
    id[0] = group;
    NodeId(id)
}

/// Hashes only the end of a range, as each node has its own retention.
fn event_mark(origin: NodeId, range: SeqRange) -> u64 {
    // Distinct from the hash of node records, which has more words.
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

pub(super) fn send(to: NodeId, repair: SyncMessage, out: &mut Outbox) {
    out.effect(Effect::Send { to, message: Message::Repair(repair) });
}
