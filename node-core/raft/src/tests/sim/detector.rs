//! Simulated failure detector: reports the true reachability after a delay.

use std::collections::{BTreeMap, BTreeSet};

use covey_simulator::rng::SimRng;

/// Each machine's view of every other machine.
#[derive(Debug)]
pub(super) struct Detector {
    rng: SimRng,
    /// Views by observing machine and observed machine.
    views: BTreeMap<(usize, usize), PeerView>,
}

#[derive(Debug, Default)]
struct PeerView {
    is_up: bool,
    /// Time at which `is_up` flips, if the view differs from the true reachability.
    flips_at: Option<u64>,
}

/// Reachability of one machine from another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reach {
    Connected,
    /// The machine is off, and connections to it are refused.
    Refused,
    /// Messages are dropped without an error.
    Silent,
}

impl Detector {
    /// Ranges of the detection delay in microseconds, from `docs/internals/membership.md`.
    const UP_DELAY: (u64, u64) = (500_000, 1_500_000);
    const REFUSED_DELAY: (u64, u64) = (200_000, 3_000_000);
    const SILENT_DELAY: (u64, u64) = (7_000_000, 9_000_000);

    pub(super) fn new(rng: SimRng) -> Self {
        Self { rng, views: BTreeMap::new() }
    }

    /// Updates one machine's view of another from their actual reachability.
    pub(super) fn observe(&mut self, now: u64, pair: (usize, usize), reach: Reach) {
        let view = self.views.entry(pair).or_default();
        if view.is_up == (reach == Reach::Connected) {
            view.flips_at = None;
            return;
        }
        let (min_delay, max_delay) = match reach {
            Reach::Connected => Self::UP_DELAY,
            Reach::Refused => Self::REFUSED_DELAY,
            Reach::Silent => Self::SILENT_DELAY,
        };
        let flips_at = *view
            .flips_at
            .get_or_insert_with(|| now + self.rng.micros(min_delay, max_delay));
        if flips_at <= now {
            *view = PeerView { is_up: !view.is_up, flips_at: None };
        }
    }

    /// Resets the view of a starting machine, which sees no peers.
    pub(super) fn forget(&mut self, machine: usize) {
        self.views.retain(|(observer, _), _| *observer != machine);
    }

    /// Returns the peers that a machine considers alive.
    pub(super) fn alive(&self, machine: usize) -> BTreeSet<usize> {
        let live_views = self
            .views
            .iter()
            .filter(|((observer, _), view)| *observer == machine && view.is_up);
        live_views.map(|((_, peer), _)| *peer).collect()
    }
}
