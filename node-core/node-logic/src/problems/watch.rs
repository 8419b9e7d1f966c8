//! Times for which this node has seen problems open, or ended.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::time::{Instant, Now};

use super::ProblemKey;

/// Uninterrupted observation of the list of problems. A restart, a sleep or a loss of the network
/// starts a new one.
#[derive(Debug, Default)]
pub(crate) struct ProblemWatch {
    started: Instant,
    evaluated: Option<Now>,
    steward_since: Option<Instant>,
    open_since: BTreeMap<ProblemKey, Instant>,
    ended_since: BTreeMap<ProblemKey, Instant>,
    /// Problems that were open during this observation. Bounded by the rules and subjects.
    seen: BTreeSet<ProblemKey>,
}

impl ProblemWatch {
    /// Interval between evaluations, each of which visits every agent. It is a tenth of the default
    /// of `alerts.after`.
    const EVALUATION_INTERVAL: Duration = Duration::from_secs(3);
    /// Longest pause between evaluations that counts as overload and not as sleep.
    const MAX_GAP: Duration = Duration::from_secs(20);
    /// Time for which a new steward sends nothing. The last attempt of its predecessor may take ten
    /// seconds, and the receipt has to arrive.
    const HAND_OVER_TIME: Duration = Duration::from_secs(12);

    /// Returns `true` if the next evaluation is due.
    pub(crate) fn is_due(&self, now: Instant) -> bool {
        self.evaluated.is_none_or(|last| now.since(last.at) >= Self::EVALUATION_INTERVAL)
    }

    /// Records the open problems, and those with an active alert that appear to have ended.
    pub(crate) fn observe<'a>(
        &mut self,
        now: Now,
        is_steward: bool,
        open: impl Iterator<Item = &'a ProblemKey>,
        ended: impl Iterator<Item = &'a ProblemKey>,
    ) {
        if !self.is_current(now) {
            *self = Self { started: now.at, ..Self::default() };
        }
        self.evaluated = Some(now);
        self.steward_since = is_steward.then(|| self.steward_since.unwrap_or(now.at));

        let with_start = |starts: &BTreeMap<ProblemKey, Instant>, key: &ProblemKey| {
            (key.clone(), starts.get(key).copied().unwrap_or(now.at))
        };
        self.open_since = open.map(|key| with_start(&self.open_since, key)).collect();
        self.ended_since = ended.map(|key| with_start(&self.ended_since, key)).collect();
        self.seen.extend(self.open_since.keys().cloned());
    }

    pub(crate) fn is_open_for(&self, key: &ProblemKey, span: Duration, now: Instant) -> bool {
        self.open_since.get(key).is_some_and(|since| now.since(*since) >= span)
    }

    pub(crate) fn is_ended_for(&self, key: &ProblemKey, span: Duration, now: Instant) -> bool {
        self.ended_since.get(key).is_some_and(|since| now.since(*since) >= span)
    }

    /// Returns `true` if the absence of a problem is evidence: this observation has found the
    /// problem before, or has lasted for the `detection_time` that it takes to find it.
    pub(crate) fn would_see(
        &self,
        key: &ProblemKey,
        detection_time: Duration,
        now: Instant,
    ) -> bool {
        self.seen.contains(key) || now.since(self.started) >= detection_time
    }

    /// Returns `true` if this node has been the steward for long enough to know all receipts.
    pub(crate) fn may_send(&self, now: Now) -> bool {
        self.is_current(now)
            && self.steward_since.is_some_and(|since| now.at.since(since) >= Self::HAND_OVER_TIME)
    }

    /// Compares both clocks, because the monotonic one may stand still during a sleep.
    fn is_current(&self, now: Now) -> bool {
        let gap = |last: Now| now.at.since(last.at).max(now.wall.since(last.wall));
        self.evaluated.is_some_and(|last| gap(last) <= Self::MAX_GAP)
    }
}
