//! Recovery of this node's events after its disk was lost, or restored from an older image.
//!
//! Other members may still hold events that this node has forgotten. The node fetches them first,
//! and buffers its new events meanwhile, so that its numbers have neither gaps nor repetitions.
//! Numbers that no member supplies in time are recorded as lost.

use std::time::Duration;

use covey_types::{
    event::EventKind,
    hlc::Stamp,
    ids::NodeId,
    time::{Instant, Now},
};

use super::EventStore;
use crate::outbox::{Effect, Outbox};

/// Pending recovery.
#[derive(Debug)]
pub(super) struct EventRecovery {
    /// End of the wait.
    until: Instant,
    /// New events, which get their numbers after the recovery.
    buffered: Vec<BufferedEvent>,
}

/// Event of this node that has no number yet.
#[derive(Debug)]
struct BufferedEvent {
    stamp: Stamp,
    actor: Option<NodeId>,
    kind: EventKind,
}

impl EventStore {
    /// Time to wait for the first recovered events: discovery takes seconds.
    const FIRST_RECOVERY_TIMEOUT: Duration = Duration::from_secs(10);
    /// Time to wait for further events after the last: three digest exchanges.
    const QUIET_PERIOD: Duration = Duration::from_secs(3);
    /// Maximum number of events that are buffered during the recovery; they take some megabytes.
    const MAX_BUFFERED: usize = 10_000;
    /// Reported event numbers from here on are ignored, because continuing after them could
    /// overflow.
    const MAX_REPORTED_SEQ: u64 = 1 << 62;

    /// Numbers new events from `from` on; if earlier events may exist that this disk lacks, they
    /// are fetched first.
    #[must_use]
    pub fn with_next_number(mut self, now: Now, from: u64) -> Self {
        self.begin_recovery(now, from);
        self
    }

    fn begin_recovery(&mut self, now: Now, from: u64) {
        self.first_own_seq = from;
        if self.next_seq(self.me) < from {
            let until = now.at + Self::FIRST_RECOVERY_TIMEOUT;
            self.recovery = Some(EventRecovery { until, buffered: Vec::new() });
        }
    }

    /// Returns `true` during the recovery, while no event gets a number.
    #[must_use]
    pub fn is_recovering(&self) -> bool {
        self.recovery.is_some()
    }

    /// Buffers an event during the recovery; returns the event if no recovery is pending.
    pub(super) fn buffer_during_recovery(
        &mut self,
        now: Now,
        actor: Option<NodeId>,
        kind: EventKind,
        out: &mut Outbox,
    ) -> Option<EventKind> {
        let Some(recovery) = &mut self.recovery else {
            return Some(kind);
        };

        recovery
            .buffered
            .push(BufferedEvent { stamp: out.event_stamp(now), actor, kind });
        if recovery.buffered.len() >= Self::MAX_BUFFERED {
            self.complete_recovery(now, out);
        }

        None
    }

    /// Extends the wait, because other members hold further events of this node.
    pub(super) fn extend_recovery(&mut self, now: Now) {
        if let Some(recovery) = &mut self.recovery {
            recovery.until = now.at + Self::QUIET_PERIOD;
        }
    }

    /// Handles a report that another member holds events of this node up to `last`. Events are
    /// published only once they are on disk, so a missing event shows that the disk lost its latest
    /// data, as in a restore from an image. The missing events are then fetched.
    pub(super) fn detect_lost_events(&mut self, now: Now, last: u64, out: &mut Outbox) {
        let is_missing_here = last >= self.next_seq(self.me);
        let is_plausible = last < Self::MAX_REPORTED_SEQ;

        if is_missing_here && is_plausible && !self.is_recovering() {
            self.is_disk_rolled_back = true;
            self.begin_recovery(now, last + 1);
            out.effect(Effect::OwnEventsLost { last });
        }
    }

    /// Returns `true` if events of `origin` are accepted from other members. This node takes its
    /// own events back only during a recovery.
    pub(super) fn accepts(&self, origin: NodeId) -> bool {
        origin != self.me || self.recovery.is_some()
    }

    /// Ends the recovery if no other member exists, or the time is up.
    pub(super) fn end_recovery_if_due(&mut self, now: Now, is_only_member: bool, out: &mut Outbox) {
        if is_only_member || self.recovery_timeout().is_some_and(|until| until <= now.at) {
            self.complete_recovery(now, out);
        }
    }

    pub(super) fn recovery_timeout(&self) -> Option<Instant> {
        self.recovery.as_ref().map(|recovery| recovery.until)
    }

    /// Ends the recovery: records the numbers that stay lost, and numbers the buffered events.
    fn complete_recovery(&mut self, now: Now, out: &mut Outbox) {
        let Some(EventRecovery { buffered, .. }) = self.recovery.take() else {
            return;
        };

        let next = self.next_seq(self.me);
        if next < self.first_own_seq {
            let loss_event = EventKind::EventsLost { from: next, to: self.first_own_seq - 1 };
            self.skip_lost_events(self.me, self.first_own_seq, out);

            // The loss is numbered before the buffered events, so its stamp must not be later.
            let stamp = match buffered.first() {
                Some(first) => first.stamp,
                None => out.event_stamp(now),
            };
            let actor = None;
            self.append_numbered(stamp, actor, loss_event, out);
        }

        for BufferedEvent { stamp, actor, kind } in buffered {
            self.append_numbered(stamp, actor, kind, out);
        }
    }

    /// Makes `seq` the next expected event of `origin`, because the ones in between are lost.
    /// Events that are already stored stay in the range.
    pub(super) fn skip_lost_events(&mut self, origin: NodeId, seq: u64, out: &mut Outbox) {
        let range = self.ranges.get(&origin).copied().unwrap_or_default();
        if range.count() == 0 {
            self.skip_to(origin, seq, out);
        } else {
            self.ranges.entry(origin).or_default().last = seq - 1;
        }
    }
}
