//! Injected faults.

use std::time::Duration;

use covey_simulator::rng::SimRng;

/// Fault of one machine, or between machines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// A machine loses power and restarts.
    PowerCut { machine: usize, off: Duration },
    /// All machines lose power at once, and restart at different times.
    PowerCutOfAll,
    /// A process is paused and resumed.
    Stop { machine: usize, span: Duration },
    /// A machine sleeps, and its monotonic clock pauses.
    Sleep { machine: usize, span: Duration },
    /// A monotonic clock jumps ahead of all others.
    Leap { machine: usize, ahead: Duration },
    /// One machine is cut off from all others.
    Isolate { machine: usize },
    /// Messages from `from` to `to` are dropped.
    OneWay { from: usize, to: usize },
    /// Machines below `at` are cut off from the rest.
    Split { at: usize },
    /// Random message loss.
    Loss { permille: u32 },
    /// A disk is slow.
    Slow { machine: usize, by: Duration },
    /// A disk rejects writes, while its node stays reachable.
    Refuse { machine: usize, span: Duration },
    /// All faults end, except for power cuts.
    Heal,
}

impl Fault {
    /// Draws the next fault.
    pub(super) fn draw(rng: &mut SimRng, machines: usize) -> Self {
        let machine = rng.index(machines);
        let span = rng.duration(Duration::from_millis(100), Duration::from_secs(7));
        match rng.below(16) {
            0..=2 => Self::PowerCut { machine, off: span / 2 },
            3 => Self::PowerCutOfAll,
            4..=5 => Self::Stop { machine, span },
            6 => Self::Sleep { machine, span },
            7 => Self::Leap { machine, ahead: span / 2 },
            8..=9 => Self::Isolate { machine },
            10 => Self::OneWay { from: machine, to: rng.index(machines) },
            11 => Self::Split { at: 1 + rng.index(machines - 1) },
            12 => Self::Loss { permille: u32::try_from(rng.below(400)).unwrap() },
            13 => Self::Slow { machine, by: span / 20 },
            _ => Self::Heal,
        }
    }

    /// Returns a write failure of a disk, half of the time that of the leader.
    pub(super) fn draw_disk_failure(
        rng: &mut SimRng,
        machines: usize,
        leader: Option<usize>,
    ) -> Self {
        let machine = leader.filter(|_| rng.chance(500)).unwrap_or(rng.index(machines));
        Self::Refuse { machine, span: rng.duration(Duration::ZERO, Duration::from_secs(5)) }
    }

    /// Returns `true` if the fault lets machines disagree on the expiry of a lease.
    pub(super) fn skews_clocks(self) -> bool {
        matches!(self, Self::Sleep { .. } | Self::Leap { .. })
    }
}
