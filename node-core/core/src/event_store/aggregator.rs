//! Aggregation of repeated automatic events: one event with a count stands for many.
//!
//! The first occurrence is recorded at once. Repetitions wait: one second at first, then twice as
//! long each time. If many agents are affected at once, those beyond the first twenty wait a
//! second. All waiting events are recorded together, in the order of their last occurrence, so the
//! latest event of an agent or node shows its current state. Waiting events are only in memory: a
//! crash loses them, and a graceful leave records them.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    alert::Subject,
    event::{EventKind, Repeats},
    time::{Instant, Now, Wall},
};

/// Group of similar events, and their subject.
type Key = (String, Subject);

/// Schedules the recording of repeated events.
#[derive(Debug, Default)]
pub(super) struct Aggregator {
    recorded: BTreeMap<Key, Pace>,
    /// Moment at which the full burst of new events is available again.
    rested: Instant,
    waiting: Vec<PendingFact>,
    due: Option<Instant>,
    /// Last removal of old entries.
    swept: Instant,
}

/// Moment of the last record of an event, and the delay of its repetitions.
#[derive(Debug)]
struct Pace {
    at: Instant,
    wait: Duration,
}

/// Similar events that wait.
#[derive(Debug)]
struct PendingFact {
    group: String,
    subjects: BTreeSet<Subject>,
    /// Latest occurrence.
    fact: EventKind,
    times: u64,
    since: Wall,
}

impl Aggregator {
    /// Short enough for a user who watches the events.
    const FIRST_WAIT: Duration = Duration::from_secs(1);
    /// A condition that lasts a day yields about 150 events.
    const MAX_WAIT: Duration = Duration::from_mins(10);
    /// Time after which an event counts as new again.
    const MEMORY: Duration = Duration::from_mins(20);
    /// New events that are recorded at once: twenty, and then five a second.
    const BURST: Duration = Duration::from_secs(4);
    const INTERVAL: Duration = Duration::from_millis(200);
    /// Maximum number of subjects of one event: with the longest names the event takes 64 KiB.
    const MAX_SUBJECTS: usize = 1_000;

    /// Returns `true` if the event has to wait, and stores it.
    pub(super) fn defers(&mut self, now: Now, (group, subject): Key, kind: &EventKind) -> bool {
        self.forget(now.at);
        let key = (group, subject);
        let due = match self.recorded.get(&key) {
            Some(pace) => pace.at + pace.wait,
            None if self.rested.since(now.at) < Self::BURST => {
                self.rested = self.rested.max(now.at) + Self::INTERVAL;
                now.at
            }
            None => now.at + Self::FIRST_WAIT,
        };
        if due <= now.at {
            self.note(now.at, key);
            return false;
        }
        let (group, subject) = key;
        let alike = |it: &PendingFact| it.group == group && it.subjects.len() < Self::MAX_SUBJECTS;
        let found = self.waiting.iter().rposition(alike).map(|index| self.waiting.remove(index));
        let (times, since) = found.as_ref().map_or((0, now.wall), |it| (it.times, it.since));
        let mut subjects = found.map(|it| it.subjects).unwrap_or_default();
        subjects.insert(subject);
        let kind = kind.clone();
        self.waiting.push(PendingFact { group, subjects, fact: kind, times: times + 1, since });
        self.due = Some(self.due.map_or(due, |at| at.min(due)));
        true
    }

    /// Returns `true` if an event about `subject` waits.
    pub(super) fn holds(&self, subject: &Subject) -> bool {
        self.waiting.iter().any(|it| it.subjects.contains(subject))
    }

    /// Returns the time at which the waiting events are due.
    pub(super) fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Removes and returns the waiting events.
    pub(super) fn take(&mut self, now: Instant) -> Vec<EventKind> {
        self.due = None;
        let waiting = std::mem::take(&mut self.waiting);
        for PendingFact { group, subjects, .. } in &waiting {
            for subject in subjects {
                self.note(now, (group.clone(), subject.clone()));
            }
        }
        waiting.into_iter().map(PendingFact::into_fact).collect()
    }

    fn note(&mut self, at: Instant, key: Key) {
        let wait = self.recorded.get(&key).map(|pace| (pace.wait * 2).min(Self::MAX_WAIT));
        self.recorded.insert(key, Pace { at, wait: wait.unwrap_or(Self::FIRST_WAIT) });
    }

    fn forget(&mut self, now: Instant) {
        if now.since(self.swept) >= Self::MAX_WAIT {
            self.swept = now;
            self.recorded.retain(|_, pace| now.since(pace.at) < Self::MEMORY);
        }
    }
}

impl PendingFact {
    fn into_fact(self) -> EventKind {
        let Self { subjects, fact: kind, times, since, .. } = self;
        let names = subjects.iter().filter_map(|subject| subject.agent().cloned());
        let names = if subjects.len() > 1 { names.collect() } else { Vec::new() };
        kind.repeated(&Repeats { times, since, names })
    }
}
