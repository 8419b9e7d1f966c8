//! Change log of the cluster state, recorded once for the whole cluster.
//!
//! Changes such as a granted lock appear in the cluster's event history. Events are normally
//! numbered by the node that creates them, their *origin*. Here every node derives the same changes
//! with the same numbers from the Raft log, and stores them under a made-up origin that stands for
//! the Raft group. Each change thus has one event id on all nodes, and survives the loss of any
//! node. Raft snapshots contain the latest changes, for nodes that did not apply the entries.

use std::collections::VecDeque;

use covey_types::{
    event::{BudgetVerdict, EventBudget, EventKind, EventRecord},
    hlc::Stamp,
    ids::{ClusterId, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};

/// Latest changes, and their total number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeLog {
    /// Number of the last change.
    last: u64,
    /// Time of the last change, by the clocks of the proposing nodes. It goes back only to recover
    /// from a clock that was far ahead.
    wall: Wall,
    changes: VecDeque<LoggedChange>,
    /// Rate limit of the current minute.
    minute: EventBudget,
}

/// Recorded change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct LoggedChange {
    wall: Wall,
    /// Orders the changes that have the same `wall` time.
    counter: u32,
    /// Node that proposed the change; `None` for a note that changes were omitted.
    actor: Option<NodeId>,
    #[serde(with = "covey_types::event::text")]
    payload: EventKind,
}

impl ChangeLog {
    /// Number of changes retained for nodes that miss them. It covers one minute at the highest
    /// rate, and takes at most a megabyte.
    pub const MAX_CHANGES: usize = 1_000;

    /// Returns the origin of the changes of a Raft group; no node has this id.
    #[must_use]
    pub fn origin(cluster: ClusterId, generation: u64) -> NodeId {
        let mut hasher = blake3::Hasher::new_derive_key("covey 1 origin of what a group agrees on");
        hasher.update(&cluster.0);
        hasher.update(&generation.to_be_bytes());
        NodeId(*hasher.finalize().as_bytes())
    }

    /// Returns the number of the last change.
    #[must_use]
    pub fn last(&self) -> u64 {
        self.last
    }

    /// Returns the retained changes after number `last_known`, as events of `origin`.
    #[must_use]
    pub fn after(&self, last_known: u64, origin: NodeId) -> Vec<EventRecord> {
        let last_evicted = self.last.saturating_sub(self.changes.len() as u64);
        let skip_count =
            usize::try_from(last_known.saturating_sub(last_evicted)).unwrap_or(usize::MAX);

        let numbered_changes = (last_evicted + 1..).zip(&self.changes);
        let mut events = Vec::new();
        for (seq, change) in numbered_changes.skip(skip_count) {
            events.push(EventRecord {
                origin,
                seq,
                stamp: Stamp { wall: change.wall, counter: change.counter, node: origin },
                actor: change.actor,
                payload: change.payload.clone(),
            });
        }

        events
    }

    /// Advances the Raft clock to `clock`. The rate limit counts per minute; when a minute ends,
    /// this records how many changes were omitted during it.
    pub(super) fn advance(&mut self, clock: u64, at: Wall) {
        for (name, count) in self.minute.advance(clock) {
            self.push(None, at, EventKind::ChangesOmitted { name, count: Some(count) });
        }
    }

    /// Records changes, up to the rate limit.
    pub(super) fn record(&mut self, actor: NodeId, at: Wall, events: Vec<EventKind>) {
        for kind in events {
            let Some(name) = kind.changed_object() else { continue };

            match self.minute.count(name) {
                BudgetVerdict::Recorded => self.push(Some(actor), at, kind),
                BudgetVerdict::FirstOmitted(name) => {
                    // The number of omitted changes is not known until the minute ends.
                    self.push(None, at, EventKind::ChangesOmitted { name, count: None });
                }
                BudgetVerdict::Omitted => {}
            }
        }
    }

    /// Restarts the numbering: a group recovered by force publishes its changes under a new origin.
    pub fn begin_generation(&mut self) {
        *self = Self { wall: self.wall, ..Self::default() };
    }

    /// Appends a change under the next number, and evicts the oldest change if the log is full.
    fn push(&mut self, actor: Option<NodeId>, at: Wall, kind: EventKind) {
        // Timestamps normally only grow. But if an earlier proposer's clock was far ahead, all
        // later changes would be dated in the future. Forget that time, so that `at` is used below.
        if at.is_far_behind(self.wall) {
            self.wall = Wall(0);
        }

        // As in a hybrid clock, the counter keeps the order while the time does not advance.
        let counter = match self.changes.back() {
            Some(previous) if at <= self.wall => previous.counter.saturating_add(1),
            _ => 0,
        };
        self.wall = self.wall.max(at);

        self.last += 1;
        if self.changes.len() == Self::MAX_CHANGES {
            self.changes.pop_front();
        }
        self.changes
            .push_back(LoggedChange { wall: self.wall, counter, actor, payload: kind });
        debug_assert!(self.changes.len() as u64 <= self.last, "A3: a change has no number");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clock_far_ahead_does_not_affect_the_dates_of_later_changes() {
        let mut log = ChangeLog::default();
        let today = 1_750_000_000_000;
        for at in [today + 3_600_000, today, today - 5, 9] {
            log.push(None, Wall(at), EventKind::ClockAhead { node: NodeId([1; 32]) });
        }

        let dates: Vec<u64> = log.changes.iter().map(|change| change.wall.0).collect();
        assert_eq!(dates, [today + 3_600_000, today, today, today]);
    }
}
