//! Tracks how long this node has seen each problem open or ended.
//!
//! The node consults these times before it raises or resolves an alert, so that a brief change
//! causes no notification. They also tell when a new steward, the one member that sends the
//! notifications of the cluster, may begin to send.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    ids::{Name, NodeId},
    time::{Instant, Now},
};

use super::ProblemKey;

/// Uninterrupted observation of the list of problems. A restart, a sleep or a loss of the network
/// starts a new one.
#[derive(Debug, Default)]
pub(crate) struct ProblemWatch {
    started: Instant,
    /// Time of the latest evaluation.
    evaluated: Option<Now>,
    /// Time at which this node became the steward; `None` while it is not the steward.
    steward_since: Option<Instant>,
    open_since: BTreeMap<ProblemKey, Instant>,
    ended_since: BTreeMap<ProblemKey, Instant>,
    /// Problems that were open during this observation. Bounded by the rules and subjects.
    seen: BTreeSet<ProblemKey>,
    /// Lost members, each with an agent that has settled on another computer since.
    pub(crate) resettled: BTreeSet<(NodeId, Name)>,
}

impl ProblemWatch {
    /// Interval between evaluations, each of which visits every agent. It is a tenth of the default
    /// of `alerts.after`.
    const EVALUATION_INTERVAL: Duration = Duration::from_secs(3);
    /// Longest pause between evaluations that we put down to a busy computer. After a longer pause,
    /// we assume that the computer was asleep.
    const MAX_GAP: Duration = Duration::from_secs(20);
    /// Time for which a new steward sends nothing, to avoid duplicates. The previous steward's last
    /// delivery may take ten seconds, and the record of its success still has to reach us.
    const HAND_OVER_TIME: Duration = Duration::from_secs(12);

    /// Returns `true` if the next evaluation is due.
    pub(crate) fn is_due(&self, now: Instant) -> bool {
        self.evaluated
            .is_none_or(|last| now.since(last.at) >= Self::EVALUATION_INTERVAL)
    }

    /// Records the open problems, and those with an active alert that appear to have ended.
    pub(crate) fn observe<'a>(
        &mut self,
        now: Now,
        is_steward: bool,
        open: impl Iterator<Item = &'a ProblemKey>,
        ended: impl Iterator<Item = &'a ProblemKey>,
    ) {
        // We don't know what happened during an interruption, so all durations start over.
        if !self.is_current(now) {
            *self = Self { started: now.at, ..Self::default() };
        }

        self.evaluated = Some(now);
        if !is_steward {
            self.steward_since = None;
        } else if self.steward_since.is_none() {
            self.steward_since = Some(now.at);
        }

        self.open_since = start_times(open, &self.open_since, now.at);
        self.ended_since = start_times(ended, &self.ended_since, now.at);
        self.seen.extend(self.open_since.keys().cloned());
    }

    pub(crate) fn is_open_for(&self, key: &ProblemKey, span: Duration, now: Instant) -> bool {
        self.open_since
            .get(key)
            .is_some_and(|since| now.since(*since) >= span)
    }

    pub(crate) fn is_ended_for(&self, key: &ProblemKey, span: Duration, now: Instant) -> bool {
        self.ended_since
            .get(key)
            .is_some_and(|since| now.since(*since) >= span)
    }

    /// Whether this node would see the problem if it still existed. A node that has just started
    /// needs `detection_time` to find a problem, and must not take it for solved in the meantime.
    /// There is no need to wait if the node has found the problem once already.
    pub(crate) fn would_see(
        &self,
        key: &ProblemKey,
        detection_time: Duration,
        now: Instant,
    ) -> bool {
        self.seen.contains(key) || now.since(self.started) >= detection_time
    }

    /// Whether this node has been the steward for long enough to know what was already delivered.
    pub(crate) fn may_send(&self, now: Now) -> bool {
        self.is_current(now)
            && self
                .steward_since
                .is_some_and(|since| now.at.since(since) >= Self::HAND_OVER_TIME)
    }

    /// Whether the latest evaluation is recent enough for the observation to be uninterrupted.
    fn is_current(&self, now: Now) -> bool {
        let Some(last) = self.evaluated else { return false };

        // Both clocks are compared, because the monotonic clock may stand still during a sleep.
        let gap = now.at.since(last.at).max(now.wall.since(last.wall));
        gap <= Self::MAX_GAP
    }
}

/// Maps each of `keys` to its time in `previous`, or to `now` if the key is new.
fn start_times<'a>(
    keys: impl Iterator<Item = &'a ProblemKey>,
    previous: &BTreeMap<ProblemKey, Instant>,
    now: Instant,
) -> BTreeMap<ProblemKey, Instant> {
    keys.map(|key| (key.clone(), previous.get(key).copied().unwrap_or(now)))
        .collect()
}
