//! Exchange of events between nodes: push, announcement, request and transfer.

use std::{sync::Arc, time::Duration};

use covey_types::{
    event::EventRecord,
    ids::{NodeId, Ticket},
    limits::{PUSH_SIZE, REPAIR_INTERVAL, REPAIR_SIZE},
    time::{Instant, Now},
};

use super::{EventStore, batch};
use crate::{
    message::{Digest, EventBatch, Message, Publication, SeqRange, SyncMessage},
    outbox::{Effect, Outbox},
};

impl EventStore {
    /// Maximum number of events in one message, and of one disk read: the maximum size of a batch,
    /// since batches are never split.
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
        if let Err((origin, first)) = self.append_contiguous(now, events, out) {
            self.request_events(now, from, origin, first, out);
        }
    }

    /// Handles the announcement that `from` has its own events up to `last` on disk.
    pub fn on_head(&mut self, now: Now, from: NodeId, last: u64, out: &mut Outbox) {
        let next = self.next(from);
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
        let next_before = self.next(origin);
        // A gap needs no handling here: the missing events are requested below.
        let _gap = self.append_contiguous(now, events, out);
        let next = self.next(origin);
        if next < peer_range.first {
            self.on_gap(now, origin, peer_range, out);
        }
        let next = self.next(origin);
        if next > next_before && origin == self.me {
            self.extend_recovery(now);
        }
        if next > next_before && next <= peer_range.last {
            self.requested.remove(&origin);
            self.request_events(now, from, origin, next, out);
        }
    }

    /// Stores the events that directly follow the stored ones. At a gap, fails with the origin and
    /// the number of the first missing event.
    fn append_contiguous(
        &mut self,
        now: Now,
        events: Vec<Arc<EventRecord>>,
        out: &mut Outbox,
    ) -> Result<(), (NodeId, u64)> {
        for event in batch::complete_batches(events) {
            let next = self.next(event.origin);
            if !self.accepts(event.origin) || event.seq < next || event.stamp.node != event.origin {
                continue;
            }
            if !event.follows(next) {
                return Err((event.origin, next));
            }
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
        self.store_contiguous(now, out);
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
    pub(super) fn next(&self, origin: NodeId) -> u64 {
        self.ranges.get(&origin).copied().unwrap_or_default().next()
    }

    /// Answers a request for events of `origin`.
    pub fn on_event_request(&mut self, from: NodeId, origin: NodeId, first: u64, out: &mut Outbox) {
        let Some(range) = self.ranges.get(&origin).copied().filter(|range| range.last >= first)
        else {
            return;
        };
        if first < range.first {
            let batch = EventBatch { origin, held: range, events: Vec::new() };
            send(from, batch, out);
        } else if let Some(events) = self.cached_events(origin, first) {
            send_event_batch(from, origin, range, events, out);
        } else if self.loading.len() < Self::MAX_LOADING {
            let ticket = out.ticket();
            self.loading.insert(ticket, (from, origin));
            let limit = u32::try_from(Self::CHUNK_SIZE).unwrap_or(u32::MAX);
            out.effect(Effect::LoadEvents { ticket, origin, from: first, limit });
        }
    }

    /// Sends events read from disk to the member that requested them.
    pub fn on_loaded(&mut self, ticket: Ticket, events: Vec<Arc<EventRecord>>, out: &mut Outbox) {
        let Some((to, origin)) = self.loading.remove(&ticket) else { return };
        let Some(range) = self.ranges.get(&origin).copied() else { return };
        send_event_batch(to, origin, range, events, out);
    }

    /// Returns the events of `origin` from number `first` on, if they are in memory and on this
    /// disk: a member that lags usually lacks only the latest.
    fn cached_events(&self, origin: NodeId, first: u64) -> Option<Vec<Arc<EventRecord>>> {
        let durable = self.copies.durable(origin);
        let is_requested = |event: &&Arc<EventRecord>| {
            event.origin == origin && (first..=durable).contains(&event.seq)
        };
        let mut next = first;
        let is_contiguous = |event: &&Arc<EventRecord>| {
            let follows = event.follows(next);
            next = event.seq + 1;
            follows
        };
        let events = self.recent.range(self.position_of(origin, first)..);
        let events = events.filter(is_requested).take_while(is_contiguous).take(Self::CHUNK_SIZE);
        let events = batch::complete_batches(events.cloned().collect());
        (!events.is_empty()).then_some(events)
    }

    /// Returns a position in `recent` at or before event `first` of `origin`.
    ///
    /// All later events of the origin lie behind that event, which bounds its position. The search
    /// runs backwards from that bound.
    fn position_of(&self, origin: NodeId, first: u64) -> usize {
        let later_count = self.next(origin).saturating_sub(first);
        let upper_bound =
            self.recent.len().saturating_sub(usize::try_from(later_count).unwrap_or(usize::MAX));
        let is_at_or_before =
            |event: &Arc<EventRecord>| event.origin == origin && event.seq <= first;
        self.recent.iter().take(upper_bound + 1).rposition(is_at_or_before).unwrap_or(0)
    }

    /// Requests the events in `peer_digest` that this node lacks.
    pub fn on_digest(&mut self, now: Now, from: NodeId, peer_digest: &Digest, out: &mut Outbox) {
        for (origin, range) in &peer_digest.events {
            if *origin == self.me {
                self.detect_lost_events(now, range.last, out);
            }
            let next = self.next(*origin);
            if next <= range.last && self.accepts(*origin) {
                // The events of a disk that went back may end within a batch of the member, and
                // the fetch then never advances.
                if *origin == self.me && !self.has_gone_back {
                    self.extend_recovery(now);
                }
                self.request_events(now, from, *origin, next, out);
            }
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
        let is_recent = |at: &Instant| now.at.since(*at) < REPAIR_INTERVAL / 4;
        if self.requested.get(&origin).is_some_and(is_recent) {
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
        self.store_contiguous(now, out);
    }

    fn push(&mut self, out: &mut Outbox) {
        let events = std::mem::take(&mut self.unpushed);
        let last = events.last().map_or(0, |event| event.seq);
        let batches = batch::split_into_messages(events, Self::MAX_PUSH_EVENTS, PUSH_SIZE);
        // Too much for gossip: only the last number is announced, and the members fetch the events.
        if batches.len() > 1 || batches.iter().any(|batch| batch::weight(batch) > PUSH_SIZE) {
            return out.effect(Effect::Publish(Publication::EventNews(last)));
        }
        for batch in batches {
            out.effect(Effect::Publish(Publication::Events(batch)));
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
    let events = batch::split_into_messages(
        batch::complete_batches(events),
        EventStore::CHUNK_SIZE,
        REPAIR_SIZE,
    )
    .into_iter()
    .next();
    send(to, EventBatch { origin, held: range, events: events.unwrap_or_default() }, out);
}

fn send(to: NodeId, batch: EventBatch, out: &mut Outbox) {
    out.effect(Effect::Send { to, message: Message::Repair(SyncMessage::Events(batch)) });
}
