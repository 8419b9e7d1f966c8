//! Exchange of events between nodes: push, announcement, request and transfer.
//!
//! The *origin* of new events pushes them by gossip, or only announces their last number if they
//! are many. Events are stored strictly in order. A node that learns of missing events, from a
//! push, an announcement or a member's digest, requests them from that member in chunks.

use std::{sync::Arc, time::Duration};

use covey_types::{
    event::EventRecord,
    ids::{NodeId, Ticket},
    limits::{PUSH_SIZE, REPAIR_INTERVAL, REPAIR_SIZE},
    time::Now,
};

use super::{EventStore, batch};
use crate::{
    message::{Digest, EventBatch, Message, Publication, SeqRange, SyncMessage},
    outbox::{Effect, Outbox},
};

/// Disk read that serves the request of a member.
#[derive(Debug)]
pub(super) struct PendingLoad {
    requester: NodeId,
    origin: NodeId,
}

/// First event of a gap that keeps received events from being stored.
struct MissingEvent {
    origin: NodeId,
    seq: u64,
}

impl EventStore {
    /// Maximum number of events in one message or disk read. Events that were reported together (a
    /// *batch*) are never split, so this has to fit the largest batch.
    const CHUNK_SIZE: usize = 1_000;
    /// Maximum number of events pushed by gossip, which signs and forwards each message several
    /// times; more events are only announced.
    const MAX_PUSH_EVENTS: usize = 500;
    /// Maximum number of concurrent disk reads for other members; further requests wait for the
    /// next digest.
    const MAX_LOADING: usize = 64;
    /// Time to search for missing events after a member reports them as dropped: three digest
    /// exchanges.
    pub(super) const GAP_TIMEOUT: Duration = Duration::from_secs(3);

    /// Stores events of another node, which their origin or a third node has pushed.
    pub fn on_events(
        &mut self,
        now: Now,
        from: NodeId,
        events: Vec<Arc<EventRecord>>,
        out: &mut Outbox,
    ) {
        if let Err(missing) = self.append_contiguous(now, events, out) {
            self.request_events(now, from, missing.origin, missing.seq, out);
        }
    }

    /// Handles the announcement that `from` has its own events up to `last` on disk.
    pub fn on_head(&mut self, now: Now, from: NodeId, last: u64, out: &mut Outbox) {
        let next = self.next_seq(from);
        if from != self.me && next <= last {
            self.request_events(now, from, from, next, out);
        }
    }

    /// Stores requested events, and requests the next ones if `from` has more.
    pub fn on_chunk(&mut self, now: Now, from: NodeId, batch: EventBatch, out: &mut Outbox) {
        let EventBatch { origin, held: peer_range, events } = batch;
        if !self.accepts(origin) {
            return;
        }

        let next_before = self.next_seq(origin);
        // A gap needs no handling here: the missing events are requested below.
        let _ = self.append_contiguous(now, events, out);
        if self.next_seq(origin) < peer_range.first {
            self.on_gap(now, origin, peer_range, out);
        }

        // Without progress, another request would only bring the same chunk again.
        let next = self.next_seq(origin);
        if next <= next_before {
            return;
        }

        if origin == self.me {
            self.extend_recovery(now);
        }
        if next <= peer_range.last {
            self.requested.remove(&origin);
            self.request_events(now, from, origin, next, out);
        }
    }

    /// Stores the events that directly follow the stored ones, and fails at the first gap.
    fn append_contiguous(
        &mut self,
        now: Now,
        events: Vec<Arc<EventRecord>>,
        out: &mut Outbox,
    ) -> Result<(), MissingEvent> {
        for event in batch::complete_batches(events) {
            let next = self.next_seq(event.origin);
            let is_duplicate = event.seq < next;
            let has_foreign_stamp = event.stamp.node != event.origin;
            if !self.accepts(event.origin) || is_duplicate || has_foreign_stamp {
                continue;
            }
            if !event.follows(next) {
                return Err(MissingEvent { origin: event.origin, seq: next });
            }

            // An event may follow a gap if it records that its origin lost the events in between.
            if event.seq > next {
                self.skip_lost_events(event.origin, event.seq, out);
            }

            self.requested.remove(&event.origin);
            self.gaps.remove(&event.origin);
            out.follow(now, event.stamp);
            self.check_date(now, &event, out);

            self.ranges.entry(event.origin).or_default().last = event.seq;
            self.step_events.push(Arc::clone(&event));
            self.store(event, out);
        }

        // Events derived from the Raft log may have been waiting for the ones just stored.
        self.store_pending_log_events(now, out);
        Ok(())
    }

    /// Handles a member that has already dropped the next event of `origin`. If no other member
    /// supplies the event within [`Self::GAP_TIMEOUT`], it is skipped.
    fn on_gap(&mut self, now: Now, origin: NodeId, peer_range: SeqRange, out: &mut Outbox) {
        let since = *self.gaps.entry(origin).or_insert(now.at);
        if now.at.since(since) < Self::GAP_TIMEOUT {
            return;
        }

        self.gaps.remove(&origin);
        self.skip_to(origin, peer_range.first, out);
    }

    /// Returns the number of the next event of `origin`.
    pub(super) fn next_seq(&self, origin: NodeId) -> u64 {
        self.ranges.get(&origin).copied().unwrap_or_default().next()
    }

    /// Answers a request for events of `origin`.
    pub fn on_event_request(&mut self, from: NodeId, origin: NodeId, first: u64, out: &mut Outbox) {
        let Some(&range) = self.ranges.get(&origin) else { return };
        if first > range.last {
            return;
        }

        if first < range.first {
            // An empty response tells the member that the events were dropped here.
            let batch = EventBatch { origin, held: range, events: Vec::new() };
            send(from, batch, out);
        } else if let Some(events) = self.cached_events(origin, first) {
            send_event_batch(from, origin, range, events, out);
        } else if self.loading.len() < Self::MAX_LOADING {
            let ticket = out.ticket();
            self.loading.insert(ticket, PendingLoad { requester: from, origin });
            let limit = u32::try_from(Self::CHUNK_SIZE).unwrap_or(u32::MAX);
            out.effect(Effect::LoadEvents { ticket, origin, from: first, limit });
        }
    }

    /// Sends events read from disk to the member that requested them.
    pub fn on_loaded(&mut self, ticket: Ticket, events: Vec<Arc<EventRecord>>, out: &mut Outbox) {
        let Some(PendingLoad { requester, origin }) = self.loading.remove(&ticket) else {
            return;
        };
        let Some(&range) = self.ranges.get(&origin) else { return };

        send_event_batch(requester, origin, range, events, out);
    }

    /// Returns the events of `origin` from number `first` on, if they are still in memory. This
    /// usually saves a disk read, because a lagging member lacks only the latest events.
    ///
    /// Events that have not reached this node's disk yet are left out.
    fn cached_events(&self, origin: NodeId, first: u64) -> Option<Vec<Arc<EventRecord>>> {
        let durable = self.copies.durable(origin);
        let mut events = Vec::new();
        let mut next = first;

        for event in self.recent.range(self.position_of(origin, first)..) {
            if event.origin != origin || !(first..=durable).contains(&event.seq) {
                continue;
            }
            if !event.follows(next) {
                break;
            }

            next = event.seq + 1;
            events.push(Arc::clone(event));
            if events.len() == Self::CHUNK_SIZE {
                break;
            }
        }

        let events = batch::complete_batches(events);
        if events.is_empty() { None } else { Some(events) }
    }

    /// Returns a position in `recent` at or before event `first` of `origin`.
    ///
    /// If the origin has `n` events from `first` on, event `first` must be at least `n` places from
    /// the end. The search starts there and runs backwards.
    fn position_of(&self, origin: NodeId, first: u64) -> usize {
        let later_count = self.next_seq(origin).saturating_sub(first);
        let upper_bound = self
            .recent
            .len()
            .saturating_sub(usize::try_from(later_count).unwrap_or(usize::MAX));

        self.recent
            .iter()
            .take(upper_bound + 1)
            .rposition(|event| event.origin == origin && event.seq <= first)
            .unwrap_or(0)
    }

    /// Requests the events in `peer_digest` that this node lacks.
    pub fn on_digest(&mut self, now: Now, from: NodeId, peer_digest: &Digest, out: &mut Outbox) {
        for &(origin, range) in &peer_digest.events {
            if origin == self.me {
                self.detect_lost_events(now, range.last, out);
            }

            let next = self.next_seq(origin);
            if next > range.last || !self.accepts(origin) {
                continue;
            }

            // The member has more of this node's own events, so the recovery should wait for them.
            // But after a restore from an old image, the local events may end in the middle of one
            // of the member's batches. The fetch then never advances, and waiting would never end.
            if origin == self.me && !self.is_disk_rolled_back {
                self.extend_recovery(now);
            }
            self.request_events(now, from, origin, next, out);
        }
    }

    /// Requests events, unless they were requested a moment ago: the response needs a disk read,
    /// and the events may arrive from other members meanwhile.
    fn request_events(
        &mut self,
        now: Now,
        from: NodeId,
        origin: NodeId,
        first: u64,
        out: &mut Outbox,
    ) {
        if let Some(&requested_at) = self.requested.get(&origin)
            && now.at.since(requested_at) < REPAIR_INTERVAL / 4
        {
            return;
        }

        self.requested.insert(origin, now.at);
        let request = SyncMessage::WantEvents { origin, from: first };
        out.effect(Effect::Send { to: from, message: Message::Repair(request) });
    }

    /// Records and pushes the events that are due.
    pub fn on_timeout(&mut self, now: Now, out: &mut Outbox) {
        if self.aggregator.due().is_some_and(|at| at <= now.at) {
            self.record_waiting(now, out);
        }

        if self.push_at.is_some_and(|at| at <= now.at) {
            self.push_at = None;
            self.push(out);
        }

        self.store_pending_log_events(now, out);
    }

    /// Publishes the events of this node that have reached the disk since the last push.
    fn push(&mut self, out: &mut Outbox) {
        let events = std::mem::take(&mut self.unpushed);
        let last = events.last().map_or(0, |event| event.seq);
        let messages = batch::split_into_messages(events, Self::MAX_PUSH_EVENTS, PUSH_SIZE);

        // If the events are too much for gossip, only the last number is announced, and the members
        // fetch the events.
        if messages.len() > 1 || messages.iter().any(|message| batch::weight(message) > PUSH_SIZE) {
            out.effect(Effect::Publish(Publication::EventNews(last)));
            return;
        }

        for message in messages {
            out.effect(Effect::Publish(Publication::Events(message)));
        }
    }
}

/// Sends as many events as fit into a message, and only whole batches.
fn send_event_batch(
    to: NodeId,
    origin: NodeId,
    range: SeqRange,
    events: Vec<Arc<EventRecord>>,
    out: &mut Outbox,
) {
    let events = batch::complete_batches(events);
    let messages = batch::split_into_messages(events, EventStore::CHUNK_SIZE, REPAIR_SIZE);
    let first_message = messages.into_iter().next().unwrap_or_default();

    send(to, EventBatch { origin, held: range, events: first_message }, out);
}

fn send(to: NodeId, batch: EventBatch, out: &mut Outbox) {
    out.effect(Effect::Send { to, message: Message::Repair(SyncMessage::Events(batch)) });
}
