//! Rate limit per minute for frequent events.
//!
//! Every node stores every event, so a busy counter or a flapping circuit breaker could flood all
//! logs. Events beyond the limit are dropped. One event marks the first omission, and another gives
//! the number of omitted events when the minute has ended.

use covey_types::{
    event::{BreakerTransition, BudgetVerdict, EventKind},
    ids::{Name, NodeId},
    time::{Instant, Now},
};

use crate::{node::Node, outbox::InternalEvent};

impl Node {
    /// Records events of this node's call guards, such as circuit breakers. Only a manual reset of
    /// a breaker is attributed to `actor`; the other events happen by themselves.
    pub(super) fn record_guard_events(
        &mut self,
        now: Now,
        actor: NodeId,
        events: Vec<(Name, EventKind)>,
    ) {
        for (name, kind) in events {
            let is_manual_reset =
                matches!(kind, EventKind::BreakerChanged { to: BreakerTransition::Reset, .. });
            let actor = if is_manual_reset { Some(actor) } else { None };
            self.record_limited(now, actor, name, kind);
        }
    }

    /// Records an event of `name`, within the limit per minute.
    pub(super) fn record_limited(
        &mut self,
        now: Now,
        actor: Option<NodeId>,
        name: Name,
        kind: EventKind,
    ) {
        // Close a past minute first, so that this event counts towards the current one.
        self.record_omitted(now);

        match self.event_budget.count(name) {
            BudgetVerdict::Recorded => self.out.internal_event(InternalEvent::Event(actor, kind)),
            BudgetVerdict::FirstOmitted(name) => {
                // The count is not known yet; `record_omitted` reports it after the minute.
                self.out.event(EventKind::EventsOmitted { name, count: None });
            }
            BudgetVerdict::Omitted => {}
        }
    }

    /// Records the number of events omitted in a past minute.
    pub(super) fn record_omitted(&mut self, now: Now) {
        for (name, count) in self.event_budget.advance(nanos(now)) {
            self.out.event(EventKind::EventsOmitted { name, count: Some(count) });
        }
    }

    /// Returns the due time of [`Self::record_omitted`].
    pub(super) fn omitted_timeout(&self) -> Option<Instant> {
        if !self.event_budget.has_omitted_events() {
            return None;
        }

        // Round up to microseconds, so that the minute has ended when the timer fires.
        Some(Instant(self.event_budget.ends_at().div_ceil(1_000)))
    }
}

/// Returns the monotonic time in nanoseconds, the unit of the event budget.
fn nanos(now: Now) -> u64 {
    now.at.0.saturating_mul(1_000)
}
