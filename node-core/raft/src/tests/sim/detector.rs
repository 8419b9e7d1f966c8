//! Simulated failure detector: reports the true reachability after a delay.

use std::collections::{BTreeMap, BTreeSet};

use covey_sim::rng::SimRng;

/// Each machine's view of every other machine.
#[derive(Debug)]
pub(super) struct Detector {
    rng: SimRng,
    views: BTreeMap<(usize, usize), PeerView>,
}

#[derive(Debug, Default)]
struct PeerView {
    up: bool,
    /// Time at which the view changes.
    turns: Option<u64>,
}

/// Reachability of one machine from another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reach {
    Whole,
    /// Its kernel refuses.
    Refused,
    /// Messages are dropped without an error.
    Silent,
}

impl Detector {
    /// Bounds of `docs/internals/membership.md`, in microseconds.
    const UP: (u64, u64) = (500_000, 1_500_000);
    const REFUSED: (u64, u64) = (200_000, 3_000_000);
    const SILENT: (u64, u64) = (7_000_000, 9_000_000);

    pub(super) fn new(rng: SimRng) -> Self {
        Self { rng, views: BTreeMap::new() }
    }

    /// Updates one machine's view of another from their actual reachability.
    pub(super) fn look(&mut self, now: u64, pair: (usize, usize), reach: Reach) {
        let view = self.views.entry(pair).or_default();
        if view.up == (reach == Reach::Whole) {
            view.turns = None;
            return;
        }
        let (least, most) = match reach {
            Reach::Whole => Self::UP,
            Reach::Refused => Self::REFUSED,
            Reach::Silent => Self::SILENT,
        };
        let turns = *view.turns.get_or_insert_with(|| now + self.rng.micros(least, most));
        if turns <= now {
            *view = PeerView { up: !view.up, turns: None };
        }
    }

    /// Resets the view of a starting machine, which sees no peers.
    pub(super) fn forget(&mut self, machine: usize) {
        self.views.retain(|(one, _), _| *one != machine);
    }

    /// Returns the peers that a machine considers alive.
    pub(super) fn alive(&self, machine: usize) -> BTreeSet<usize> {
        let up = self.views.iter().filter(|((one, _), view)| *one == machine && view.up);
        up.map(|((_, other), _)| *other).collect()
    }
}
