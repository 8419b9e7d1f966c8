//! Simulated machine: an identity, a disk, a clock, and a process while it runs.

use covey_types::NodeId;
use ed25519_dalek::SigningKey;

use crate::{disk::Disk, process::Process, rng::SimRng};

/// Simulated machine.
pub struct Machine {
    /// Number of the machine.
    pub index: usize,
    /// Id of its node.
    pub id: NodeId,
    /// Persistent state.
    pub disk: Disk,
    /// Running process.
    pub process: Option<Process>,
    /// Power state. A powered machine without a process refuses connections; a machine without
    /// power does not answer.
    pub powered: bool,
    /// Offset of the wall clock, in milliseconds.
    pub clock_offset_ms: i64,
    /// Drift of the wall clock, in microseconds per second.
    pub clock_drift_ppm: i64,
    /// Number of processes started so far.
    pub(crate) boot_count: u64,
    pub(crate) unpowered_since: u64,
    pub(crate) key: SigningKey,
}

impl Machine {
    /// Returns a machine that was never started. Its clock is up to a second off, and drifts like
    /// quartz.
    pub(crate) fn new(index: usize, rng: &mut SimRng) -> Self {
        let key = SigningKey::from_bytes(&rng.bytes());
        let random_offset = |rng: &mut SimRng, max: u64| {
            i64::try_from(rng.below(2 * max + 1)).unwrap_or(0) - i64::try_from(max).unwrap_or(0)
        };
        Self {
            index,
            id: NodeId(key.verifying_key().to_bytes()),
            disk: Disk::new(),
            process: None,
            powered: true,
            clock_offset_ms: random_offset(rng, 1_000),
            clock_drift_ppm: random_offset(rng, 50),
            boot_count: 0,
            unpowered_since: 0,
            key,
        }
    }

    /// Returns the private key of its node, as a thief or a modified node has it.
    #[must_use]
    pub fn key(&self) -> &SigningKey {
        &self.key
    }

    /// Returns the wall clock in milliseconds. `now` is in microseconds since the start of the
    /// world, and `epoch_ms` is the wall time of that start.
    pub(crate) fn wall_ms(&self, epoch_ms: u64, now: u64) -> u64 {
        let drift = i64::try_from(now / 1_000_000).unwrap_or(0) * self.clock_drift_ppm / 1_000;
        (epoch_ms + now / 1_000).saturating_add_signed(self.clock_offset_ms + drift)
    }
}

impl std::fmt::Debug for Machine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Machine")
            .field("index", &self.index)
            .field("id", &self.id)
            .finish_non_exhaustive()
    }
}
