//! State machine of the event store.
//!
//! The node appends its events here, and calls `finish_step` after each *step*, the handling of one
//! input. An event gets the next number of its *origin*, the node that created it, is written to
//! disk at the end of the step, and is pushed to the members once that write has completed.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use covey_types::{
    event::{AppEvent, BatchPosition, EventClass, EventId, EventKind, EventRecord, ReportError},
    hlc::Stamp,
    ids::{NodeId, Ticket},
    limits::PUSH_DELAY,
    time::{Instant, Now, Wall},
};

use super::{
    EventLag, Retention, aggregator::Aggregator, batch, copies::EventCopies, exchange::PendingLoad,
    recovery::EventRecovery, retention::Schedule,
};
use crate::{
    message::{EventSync, SeqRange},
    outbox::{Effect, Outbox, Receipt, StoreRecord},
};

/// Ranges of held events, the latest events, and their replicas on other disks.
#[derive(Debug)]
pub struct EventStore {
    /// Nodes whose latest event is dated in the future, with the time of its arrival.
    fast_clocks: BTreeMap<NodeId, Instant>,
    pub(super) me: NodeId,
    /// Numbers of the events that this node holds, per origin.
    pub(super) ranges: BTreeMap<NodeId, SeqRange>,
    /// Latest events of all origins, in the order of their arrival.
    pub(super) recent: VecDeque<Arc<EventRecord>>,
    /// Approximate size of the latest events in bytes.
    recent_weight: usize,
    /// Events of the current step. Like those in `unsynced`, they are published only once they are
    /// on disk. Otherwise a crash could make this node reuse a number that others have seen.
    pub(super) step_events: Vec<Arc<EventRecord>>,
    /// Events of pending disk writes.
    unsynced: BTreeMap<Ticket, Vec<Arc<EventRecord>>>,
    /// Events of this node that are on disk and wait for the push at `push_at`.
    pub(super) unpushed: Vec<Arc<EventRecord>>,
    pub(super) push_at: Option<Instant>,
    /// Disk reads that are under way for other members.
    pub(super) loading: BTreeMap<Ticket, PendingLoad>,
    /// Time of the last request for missing events, per origin.
    pub(super) requested: BTreeMap<NodeId, Instant>,
    /// For each origin, the time since which members have reported its next event as dropped.
    pub(super) gaps: BTreeMap<NodeId, Instant>,
    /// Events derived from the Raft log that wait for earlier events to arrive.
    pub(super) pending_log_events: VecDeque<Arc<EventRecord>>,
    /// Number at which this node continued its own events after losing its disk; otherwise 1.
    pub(super) first_own_seq: u64,
    /// Set while this node fetches its own lost events back from the members.
    pub(super) recovery: Option<EventRecovery>,
    /// `true` once a member has reported events of this node that the disk has lost.
    pub(super) is_disk_rolled_back: bool,
    pub(super) copies: EventCopies,
    pub(super) aggregator: Aggregator,
    /// Schedule of the retention, which drops old events.
    schedule: Schedule,
}

impl EventStore {
    /// Maximum number of events in memory, over all origins.
    pub const RECENT_CAPACITY: usize = 2_000;
    /// Extra time for which own events stay in memory while a member lacks them, in milliseconds.
    /// At thousands of events per second, disk reads for each member would slow the node down.
    const UNACKED_RETENTION_MS: u64 = 10_000;
    /// Approximate maximum size of all events in memory, in bytes.
    const MAX_RECENT_BYTES: usize = 16 * 1024 * 1024;
    /// Time to collect events before a push. Users do not notice the delay, and no node waits for
    /// the events of another.
    const COLLECT_DELAY: Duration = Duration::from_millis(20);
    /// Duration of the warning after an event from the future. By then the clock alert, which
    /// compares clocks continuously, has taken over.
    const CLOCK_WARNING_DURATION: Duration = Duration::from_secs(45);

    /// Starts with the events on disk.
    #[must_use]
    pub fn new(
        now: Now,
        me: NodeId,
        ranges: BTreeMap<NodeId, SeqRange>,
        events: Vec<Arc<EventRecord>>,
        retention: Retention,
    ) -> Self {
        let durable = ranges.iter().map(|(origin, range)| (*origin, range.last)).collect();
        let schedule = Schedule::new(now, retention, events.iter().map(|event| event.stamp.wall));

        Self {
            me,
            ranges,
            fast_clocks: BTreeMap::new(),
            recent_weight: batch::weight(&events),
            recent: events.into(),
            step_events: Vec::new(),
            unsynced: BTreeMap::new(),
            unpushed: Vec::new(),
            push_at: None,
            loading: BTreeMap::new(),
            requested: BTreeMap::new(),
            gaps: BTreeMap::new(),
            pending_log_events: VecDeque::new(),
            first_own_seq: 1,
            recovery: None,
            is_disk_rolled_back: false,
            copies: EventCopies::new(durable),
            aggregator: Aggregator::default(),
            schedule,
        }
    }

    /// Returns the held events per origin.
    #[must_use]
    pub fn ranges(&self) -> &BTreeMap<NodeId, SeqRange> {
        &self.ranges
    }

    /// Iterates over the latest events in the order of their arrival, oldest first.
    pub fn recent(&self) -> impl DoubleEndedIterator<Item = &Arc<EventRecord>> {
        self.recent.iter()
    }

    /// Returns the time at which the deferred repetitions are recorded; `None` if there are none.
    #[must_use]
    pub fn deferred_until(&self) -> Option<Instant> {
        self.aggregator.due()
    }

    /// Returns the replication lag of these members.
    #[must_use]
    pub fn lags(&self, members: impl Iterator<Item = NodeId>) -> Vec<EventLag> {
        let own_last = self.copies.durable(self.me);
        members
            .filter(|member| *member != self.me)
            .map(|member| self.copies.lag(member, own_last))
            .collect()
    }

    /// Returns the time against which the age of data is measured for deletion. A wrong wall clock
    /// moves this time only gradually.
    #[must_use]
    pub fn trusted_time(&self, now: Now) -> Wall {
        self.schedule.trusted_time(now).min(now.wall)
    }

    /// Returns `true` if the latest event of `node` arrived recently, with a date in the future.
    #[must_use]
    pub fn is_clock_ahead(&self, node: NodeId, now: Now) -> bool {
        self.fast_clocks
            .get(&node)
            .is_some_and(|at| now.at.since(*at) < Self::CLOCK_WARNING_DURATION)
    }

    /// Raises a warning if another node's event is dated far ahead of the local clock.
    pub(super) fn check_date(&mut self, now: Now, event: &EventRecord, out: &mut Outbox) {
        let node = event.origin;
        if event.payload.is_cluster_change() || !now.wall.is_far_behind(event.stamp.wall) {
            self.fast_clocks.remove(&node);
            return;
        }

        // Only the first of consecutive events from the future is reported.
        if self.fast_clocks.insert(node, now.at).is_none() {
            out.event(EventKind::ClockAhead { node });
        }
    }

    /// Returns the retention limits.
    #[must_use]
    pub fn retention(&self) -> Retention {
        self.schedule.retention
    }

    /// Appends an event of this node. `actor` is the node whose user caused it, or `None` for an
    /// automatic event. Repetitions of an automatic event are deferred and counted.
    pub fn append(&mut self, now: Now, actor: Option<NodeId>, kind: EventKind, out: &mut Outbox) {
        if let Some(subject) = kind.subject() {
            if actor.is_none()
                && let Some(group) = kind.group()
                && self.aggregator.try_defer(now, (group, subject.clone()), &kind)
            {
                return;
            }

            // Deferred events go first, so that the latest event of a subject shows its state.
            if self.aggregator.has_deferred(&subject) {
                self.record_waiting(now, out);
            }
        }

        self.record(now, actor, kind, out);
    }

    /// Records the deferred repetitions.
    pub fn record_waiting(&mut self, now: Now, out: &mut Outbox) {
        // Only automatic events are deferred, and they have no actor.
        let actor = None;
        for kind in self.aggregator.take(now.at) {
            self.record(now, actor, kind, out);
        }
    }

    /// Appends an event of this node without aggregation, or buffers it during a recovery.
    fn record(&mut self, now: Now, actor: Option<NodeId>, kind: EventKind, out: &mut Outbox) {
        if let Some(kind) = self.buffer_during_recovery(now, actor, kind, out) {
            let stamp = out.event_stamp(now);
            self.append_numbered(stamp, actor, kind, out);
        }
    }

    /// Assigns the next number to an event of this node, and stores it.
    pub(super) fn append_numbered(
        &mut self,
        stamp: Stamp,
        actor: Option<NodeId>,
        kind: EventKind,
        out: &mut Outbox,
    ) {
        let range = self.ranges.entry(self.me).or_default();
        range.last += 1;

        let event =
            Arc::new(EventRecord { origin: self.me, seq: range.last, stamp, actor, payload: kind });
        self.step_events.push(Arc::clone(&event));
        self.store(event, out);
    }

    /// Appends the events of a user or a program, either all of them or none.
    ///
    /// Returns the receipt, or `Ok(None)` if `class` requires a second replica. In that case the
    /// request `ticket` is answered later, once the replica exists.
    ///
    /// # Errors
    ///
    /// See [`ReportError`].
    pub fn report(
        &mut self,
        now: Now,
        ticket: Ticket,
        actor: NodeId,
        reports: Vec<AppEvent>,
        class: EventClass,
        out: &mut Outbox,
    ) -> Result<Option<Receipt>, ReportError> {
        AppEvent::check(&reports)?;
        for report in &reports {
            if let Some(parent) = report.parent
                && !self.is_known(parent)
            {
                return Err(ReportError::UnknownParent { parent });
            }
        }

        let first = self.next_seq(self.me);
        let count = u32::try_from(reports.len()).unwrap_or(u32::MAX);
        for (index, report) in (0..).zip(reports) {
            let batch = if count > 1 {
                Some(BatchPosition { index, size: count })
            } else {
                None
            };
            let kind = EventKind::Reported(AppEvent { class, batch, ..report });
            // Bypasses `append`, because deferred repetitions must not be recorded between the
            // events of a batch.
            self.record(now, Some(actor), kind, out);
        }

        let receipt = Receipt { origin: self.me, first, count, copies: 1 };
        if class == EventClass::Local {
            return Ok(Some(receipt));
        }

        self.copies.add_waiter(now, ticket, receipt);
        Ok(None)
    }

    /// Returns `true` if the event is known to exist, even if dropped since.
    fn is_known(&self, event: EventId) -> bool {
        self.ranges
            .get(&event.origin)
            .is_some_and(|range| (1..=range.last).contains(&event.seq))
    }

    /// Associates the events of the step with the disk write `ticket`.
    pub fn on_append(&mut self, ticket: Ticket) {
        if !self.step_events.is_empty() {
            self.unsynced.insert(ticket, std::mem::take(&mut self.step_events));
        }
    }

    /// Releases events for publication once they are on disk.
    pub fn on_appended(&mut self, now: Now, ticket: Ticket) {
        let Some(events) = self.unsynced.remove(&ticket) else {
            return;
        };

        for event in events {
            self.copies.on_written(self.me, event.origin, event.seq);
            if event.payload.is_cluster_change() {
                self.copies.cancel_ack(event.origin);
            }

            // Own events with lower numbers were recovered from the members, so they need no push.
            if event.origin == self.me && event.seq >= self.first_own_seq {
                self.schedule_push(now, event);
            }
        }
    }

    /// Queues an event for the next push, which comes sooner if a client waits for a replica.
    fn schedule_push(&mut self, now: Now, event: Arc<EventRecord>) {
        let is_urgent = event
            .report()
            .is_some_and(|report| report.class == EventClass::Replicated);
        let delay = if is_urgent { PUSH_DELAY } else { Self::COLLECT_DELAY };
        let due = now.at + delay;

        self.push_at = Some(self.push_at.unwrap_or(due).min(due));
        self.unpushed.push(event);
    }

    /// Handles a failed disk write.
    pub fn on_append_failed(&mut self, reason: &str, out: &mut Outbox) {
        self.copies.fail(self.me, reason, out);
    }

    /// Handles a message of a member about events.
    pub fn on_event_sync(&mut self, now: Now, from: NodeId, sync: &EventSync, out: &mut Outbox) {
        let EventSync::Ack(last) = sync;
        self.detect_lost_events(now, *last, out);
        self.copies.on_ack(from, *last, self.copies.durable(self.me));
    }

    /// Handles a new connection to a member.
    pub fn on_connected(&mut self, peer: NodeId) {
        self.copies.on_connected(peer);
    }

    /// Handles a change of the members.
    pub fn on_members(&mut self, is_member: impl Fn(NodeId) -> bool) {
        self.copies.retain(is_member);
    }

    /// Sets the retention limits.
    pub fn on_retention(&mut self, now: Now, retention: Retention) {
        self.schedule.retention = retention;
        self.schedule.schedule_now(now);
    }

    /// Handles a report that the events on disk have grown considerably.
    pub fn on_store_growth(&mut self, now: Now) {
        self.schedule.schedule_now(now);
    }

    /// Updates the ranges after the disk dropped the oldest events. `firsts` has the first
    /// remaining number of each origin; `has_more` is set if more events are due to be dropped.
    pub fn on_dropped(&mut self, now: Now, firsts: &[(NodeId, u64)], has_more: bool) {
        for (origin, first) in firsts {
            if let Some(range) = self.ranges.get_mut(origin) {
                range.first = range.first.max(*first);
            }
        }

        self.schedule.on_run_finished(now, has_more);
    }

    /// Ends a step: sends acknowledgements, answers clients that wait for a replica, and drops
    /// expired events. `context` tells whether other members are up, and is called only if needed.
    pub fn finish_step(&mut self, now: Now, context: impl Fn() -> StoreContext, out: &mut Outbox) {
        if self.is_recovering() {
            self.end_recovery_if_due(now, context() == StoreContext::Single, out);
        }

        self.copies
            .finish_step(now, self.me, || context() == StoreContext::PeerUp, out);

        if self.schedule.next_timeout().is_some_and(|at| at <= now.at) {
            // Retention must not drop this node's events before another member has a copy, unless
            // there is no other member (invariant E4 in `event_store`).
            let is_only_member = context() == StoreContext::Single;
            let own_limit = if is_only_member {
                self.copies.durable(self.me)
            } else {
                self.copies.replicated_up_to()
            };
            if let Some(expiry) = self.schedule.take_due(now, self.me, own_limit) {
                out.effect(Effect::DropEvents(expiry));
            }
        }
    }

    /// Returns the time at which [`Self::on_timeout`] or [`Self::finish_step`] is due.
    #[must_use]
    pub fn next_timeout(&self) -> Option<Instant> {
        let timeouts = [
            self.push_at,
            self.copies.next_timeout(self.me),
            self.gap_timeout(),
            self.recovery_timeout(),
            self.aggregator.due(),
            self.schedule.next_timeout(),
        ];
        timeouts.into_iter().flatten().min()
    }

    /// Adds an event to the disk write of this step, and to the latest events in memory.
    pub(super) fn store(&mut self, event: Arc<EventRecord>, out: &mut Outbox) {
        out.record(StoreRecord::Event(Arc::clone(&event)));
        self.recent_weight += event.weight();

        // Make room first, because growing the deque beyond its capacity would double its memory.
        while let Some(oldest) = self.recent.front()
            && self.is_evictable(oldest, &event)
        {
            self.recent_weight = self.recent_weight.saturating_sub(oldest.weight());
            self.recent.pop_front();
        }

        self.recent.push_back(event);
    }

    /// Returns `true` if the oldest event in memory may be dropped for the newest.
    fn is_evictable(&self, oldest: &EventRecord, newest: &EventRecord) -> bool {
        if self.recent_weight > Self::MAX_RECENT_BYTES {
            return true;
        }
        if self.recent.len() < Self::RECENT_CAPACITY {
            return false;
        }

        // A young event of this node stays beyond the capacity while a member still lacks it.
        let age_ms = newest.stamp.wall.0.saturating_sub(oldest.stamp.wall.0);
        let is_awaited = oldest.origin == self.me
            && age_ms < Self::UNACKED_RETENTION_MS
            && self.copies.has_pending_acks(oldest.seq);
        !is_awaited
    }
}

/// Reachability of other members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreContext {
    /// The cluster has no other member.
    Single,
    /// No other member is up.
    PeersDown,
    /// Another member is up.
    PeerUp,
}
