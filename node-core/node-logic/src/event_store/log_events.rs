//! Events derived from the cluster state: each member writes them itself.
//!
//! All members derive the same events with the same numbers from the Raft log (invariant E6 of
//! `event_store`). A member that has missed a part of the log cannot derive the events of that
//! part, so its later events wait briefly while other members supply the missing ones.

use std::sync::Arc;

use covey_types::{
    event::EventRecord,
    ids::NodeId,
    time::{Instant, Now},
};

use super::EventStore;
use crate::{
    message::SeqRange,
    outbox::{Outbox, StoreRecord},
};

impl EventStore {
    /// Maximum number of events that wait for earlier ones to arrive. It exceeds the length of the
    /// cluster state's change log.
    const MAX_AHEAD: usize = 4_096;

    /// Adds events derived from the Raft log; events already received from other members are
    /// skipped.
    pub fn on_log_events(&mut self, now: Now, events: Vec<Arc<EventRecord>>, out: &mut Outbox) {
        self.pending_log_events.extend(events);
        let excess = self.pending_log_events.len().saturating_sub(Self::MAX_AHEAD);
        self.pending_log_events.drain(..excess);

        self.store_pending_log_events(now, out);
    }

    /// Stores the waiting events up to the first gap. Other members get `GAP_TIMEOUT` to deliver
    /// the missing events; after that, the gap is skipped.
    pub(super) fn store_pending_log_events(&mut self, now: Now, out: &mut Outbox) {
        while let Some(event) = self.pending_log_events.pop_front() {
            let next = self.next_seq(event.origin);
            if event.seq < next {
                continue;
            }

            if event.seq > next {
                if !self.gap_expired(now, event.origin) {
                    self.pending_log_events.push_front(event);
                    return;
                }
                self.skip_to(event.origin, event.seq, out);
            }

            self.gaps.remove(&event.origin);
            self.ranges.entry(event.origin).or_default().last = event.seq;
            self.step_events.push(Arc::clone(&event));
            self.store(event, out);
        }
    }

    /// Returns `true` if the wait for missing events of `origin` is over. The first call starts it.
    fn gap_expired(&mut self, now: Now, origin: NodeId) -> bool {
        let since = *self.gaps.entry(origin).or_insert(now.at);
        now.at.since(since) >= Self::GAP_TIMEOUT
    }

    /// Gives up on the missing events: the origin's range becomes empty, and restarts at `first`.
    pub(super) fn skip_to(&mut self, origin: NodeId, first: u64, out: &mut Outbox) {
        self.ranges
            .insert(origin, SeqRange { first, last: first.saturating_sub(1) });
        out.record(StoreRecord::EventsFrom { origin, first });
    }

    /// Returns the time at which missing events are abandoned.
    pub(super) fn gap_timeout(&self) -> Option<Instant> {
        let waiting = self.pending_log_events.front()?;
        let since = self.gaps.get(&waiting.origin)?;
        Some(*since + Self::GAP_TIMEOUT)
    }
}
