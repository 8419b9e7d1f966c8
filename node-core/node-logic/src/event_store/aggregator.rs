//! Aggregation of repeated automatic events: one event with a count stands for many.
//!
//! The first occurrence is recorded at once. Repetitions are deferred: by one second at first, then
//! twice as long each time. If many agents are affected at once, the events beyond the first twenty
//! are deferred by a second. All deferred events are recorded together, in the order of their last
//! occurrence, so the latest event of an agent or node shows its current state. Deferred events are
//! only in memory: a crash loses them, and a graceful leave records them.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    alert::Subject,
    event::{EventKind, Repeats},
    time::{Instant, Now, Wall},
};

/// Identifies what repeats: a group of similar events, and the agent or node that they are about.
type Key = (String, Subject);

/// Schedules the recording of repeated events.
#[derive(Debug, Default)]
pub(super) struct Aggregator {
    backoffs: BTreeMap<Key, Backoff>,
    /// State of the rate limit: the time at which the budget will have refilled completely.
    budget_full_at: Instant,
    /// Events that wait to be recorded, in the order of their last occurrence.
    deferred: Vec<PendingEvent>,
    /// Time at which all deferred events are recorded.
    due: Option<Instant>,
    /// Time at which old backoffs were last removed.
    swept_at: Instant,
}

/// Time at which an event was last recorded, and the delay before its next repetition is recorded.
#[derive(Debug)]
struct Backoff {
    at: Instant,
    wait: Duration,
}

/// Deferred events of one group, merged into one.
#[derive(Debug)]
struct PendingEvent {
    group: String,
    subjects: BTreeSet<Subject>,
    /// Latest occurrence.
    payload: EventKind,
    /// Number of occurrences.
    times: u64,
    /// Time of the first occurrence.
    since: Wall,
}

impl Aggregator {
    /// Delay of the first repetition; short enough for a user who watches the events.
    const FIRST_WAIT: Duration = Duration::from_secs(1);
    /// Maximum delay of a repetition. A condition that lasts a day yields about 150 events.
    const MAX_WAIT: Duration = Duration::from_mins(10);
    /// Time after which an event counts as new again.
    const FORGET_AFTER: Duration = Duration::from_mins(20);
    /// Rate limit of new events: each uses up `INTERVAL` of a budget of `BURST`. This allows twenty
    /// events at once, and then five a second.
    const BURST: Duration = Duration::from_secs(4);
    const INTERVAL: Duration = Duration::from_millis(200);
    /// Maximum number of subjects in one merged event. With the longest names, it takes 64 KiB.
    const MAX_SUBJECTS: usize = 1_000;

    /// Defers the event and returns `true`, or returns `false` if the event should be recorded now.
    pub(super) fn try_defer(&mut self, now: Now, key: Key, kind: &EventKind) -> bool {
        self.forget_old(now.at);

        // A repetition waits for its backoff; a new event waits only if the budget is used up.
        let due = match self.backoffs.get(&key) {
            Some(backoff) => backoff.at + backoff.wait,
            None if self.budget_full_at.since(now.at) < Self::BURST => {
                self.budget_full_at = self.budget_full_at.max(now.at) + Self::INTERVAL;
                now.at
            }
            None => now.at + Self::FIRST_WAIT,
        };
        if due <= now.at {
            self.mark_recorded(now.at, key);
            return false;
        }

        self.defer(now.wall, key, kind);
        self.due = Some(self.due.unwrap_or(due).min(due));
        true
    }

    /// Adds an occurrence to the deferred event of its group, which moves to the end of the queue.
    fn defer(&mut self, now: Wall, key: Key, kind: &EventKind) {
        let (group, subject) = key;
        let mergeable = self.deferred.iter().rposition(|pending| {
            pending.group == group && pending.subjects.len() < Self::MAX_SUBJECTS
        });

        let payload = kind.clone();
        let mut pending = match mergeable {
            Some(index) => PendingEvent { payload, ..self.deferred.remove(index) },
            None => {
                PendingEvent { group, subjects: BTreeSet::new(), payload, times: 0, since: now }
            }
        };

        pending.subjects.insert(subject);
        pending.times += 1;
        self.deferred.push(pending);
    }

    /// Returns `true` if an event about `subject` is deferred.
    pub(super) fn has_deferred(&self, subject: &Subject) -> bool {
        self.deferred.iter().any(|pending| pending.subjects.contains(subject))
    }

    /// Returns the time at which the waiting events are due.
    pub(super) fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Removes and returns the waiting events.
    pub(super) fn take(&mut self, now: Instant) -> Vec<EventKind> {
        self.due = None;
        let deferred = std::mem::take(&mut self.deferred);

        for PendingEvent { group, subjects, .. } in &deferred {
            for subject in subjects {
                self.mark_recorded(now, (group.clone(), subject.clone()));
            }
        }

        deferred.into_iter().map(PendingEvent::into_payload).collect()
    }

    /// Notes that an event was recorded at `at`, and doubles the delay of its next repetition.
    fn mark_recorded(&mut self, at: Instant, key: Key) {
        let wait = match self.backoffs.get(&key) {
            Some(backoff) => (backoff.wait * 2).min(Self::MAX_WAIT),
            None => Self::FIRST_WAIT,
        };
        self.backoffs.insert(key, Backoff { at, wait });
    }

    /// Removes, from time to time, the backoffs of events that have stopped repeating.
    fn forget_old(&mut self, now: Instant) {
        if now.since(self.swept_at) >= Self::MAX_WAIT {
            self.swept_at = now;
            self.backoffs
                .retain(|_, backoff| now.since(backoff.at) < Self::FORGET_AFTER);
        }
    }
}

impl PendingEvent {
    /// Returns the one event that stands for all occurrences.
    fn into_payload(self) -> EventKind {
        let Self { subjects, payload, times, since, .. } = self;

        // A single subject is already named by the event itself.
        let names = if subjects.len() > 1 {
            subjects
                .iter()
                .filter_map(|subject| subject.agent().cloned())
                .collect()
        } else {
            Vec::new()
        };

        payload.repeated(&Repeats { times, since, names })
    }
}
