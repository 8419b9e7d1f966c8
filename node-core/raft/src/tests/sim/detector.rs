//! Simulated failure detector: reports the true reachability after a delay.

use std::collections::{BTreeMap, BTreeSet};

use covey_sim::dice::Dice;

/// Each machine's view of every other machine.
#[derive(Debug)]
pub(super) struct Detector {
    dice: Dice,
    sees: BTreeMap<(usize, usize), Sight>,
}

#[derive(Debug, Default)]
struct Sight {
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

    pub(super) fn new(dice: Dice) -> Self {
        Self { dice, sees: BTreeMap::new() }
    }

    /// Updates one machine's view of another from their actual reachability.
    pub(super) fn look(&mut self, now: u64, pair: (usize, usize), reach: Reach) {
        let sight = self.sees.entry(pair).or_default();
        if sight.up == (reach == Reach::Whole) {
            sight.turns = None;
            return;
        }
        let (least, most) = match reach {
            Reach::Whole => Self::UP,
            Reach::Refused => Self::REFUSED,
            Reach::Silent => Self::SILENT,
        };
        let turns = *sight.turns.get_or_insert_with(|| now + self.dice.micros(least, most));
        if turns <= now {
            *sight = Sight { up: !sight.up, turns: None };
        }
    }

    /// Resets the view of a starting machine, which sees no peers.
    pub(super) fn forget(&mut self, machine: usize) {
        self.sees.retain(|(one, _), _| *one != machine);
    }

    /// Returns the peers that a machine considers alive.
    pub(super) fn alive(&self, machine: usize) -> BTreeSet<usize> {
        let up = self.sees.iter().filter(|((one, _), sight)| *one == machine && sight.up);
        up.map(|((_, other), _)| *other).collect()
    }
}
