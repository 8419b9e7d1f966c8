//! Change log of the cluster state, recorded once for the whole cluster.
//!
//! Every node that applies the Raft log derives the same changes with the same numbers, and stores
//! them as events of one origin, which stands for the Raft group. All nodes therefore record each
//! change, under one id, regardless of the loss of any node. Raft snapshots contain the latest
//! changes, for nodes whose disks missed them.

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
    last: u64,
    /// Time of the last change by the clocks of the proposing nodes; decreases only after a clock
    /// that was far ahead.
    wall: Wall,
    kept: VecDeque<LoggedChange>,
    minute: EventBudget,
}

/// Recorded change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct LoggedChange {
    wall: Wall,
    counter: u32,
    actor: Option<NodeId>,
    #[serde(with = "covey_types::event::text")]
    fact: EventKind,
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

    /// Returns the retained changes after number `known`, as events of `origin`.
    #[must_use]
    pub fn after(&self, known: u64, origin: NodeId) -> Vec<EventRecord> {
        let before = self.last.saturating_sub(self.kept.len() as u64);
        let skipped = usize::try_from(known.saturating_sub(before)).unwrap_or(usize::MAX);
        let record = |(seq, reported): (u64, &LoggedChange)| EventRecord {
            origin,
            seq,
            stamp: Stamp { wall: reported.wall, counter: reported.counter, node: origin },
            actor: reported.actor,
            fact: reported.fact.clone(),
        };
        (before + 1..).zip(&self.kept).skip(skipped).map(record).collect()
    }

    /// Advances the Raft clock to `clock`: publishes the omitted changes of a minute that has
    /// ended.
    pub(super) fn advance(&mut self, clock: u64, at: Wall) {
        for (name, count) in self.minute.advance(clock) {
            self.push(None, at, EventKind::ChangesOmitted { name, count: Some(count) });
        }
    }

    /// Records changes, up to the rate limit.
    pub(super) fn note(&mut self, actor: NodeId, at: Wall, events: Vec<EventKind>) {
        for kind in events {
            let Some(name) = kind.changed_object() else { continue };
            match self.minute.count(name) {
                BudgetVerdict::Recorded => self.push(Some(actor), at, kind),
                BudgetVerdict::FirstOmitted(name) => {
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

    fn push(&mut self, actor: Option<NodeId>, at: Wall, kind: EventKind) {
        if at.is_far_behind(self.wall) {
            self.wall = Wall(0);
        }
        let same = at <= self.wall;
        let counter = self.kept.back().map_or(0, |reported| reported.counter.saturating_add(1));
        let counter = if same { counter } else { 0 };
        self.wall = self.wall.max(at);
        self.last += 1;
        if self.kept.len() == Self::MAX_CHANGES {
            self.kept.pop_front();
        }
        self.kept.push_back(LoggedChange { wall: self.wall, counter, actor, fact: kind });
        debug_assert!(self.kept.len() as u64 <= self.last, "A3: a change has no number");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_clock_dates_no_change_of_a_right_one() {
        let mut log = ChangeLog::default();
        let today = 1_750_000_000_000;
        for at in [today + 3_600_000, today, today - 5, 9] {
            log.push(None, Wall(at), EventKind::ClockAhead { node: NodeId([1; 32]) });
        }

        let dates: Vec<u64> = log.kept.iter().map(|change| change.wall.0).collect();
        assert_eq!(dates, [today + 3_600_000, today, today, today]);
    }
}
