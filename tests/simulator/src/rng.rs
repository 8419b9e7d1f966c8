//! Seeded randomness.

use std::time::Duration;

use covey_types::DurationExt as _;
use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

/// Random number generator that uses only integers, so that a seed yields the same results on every
/// platform.
#[derive(Clone, Debug)]
pub struct SimRng(ChaCha8Rng);

impl SimRng {
    /// Returns the generator for one `stream` of `seed`. Streams are independent: an additional
    /// draw by the network does not change the workload.
    #[must_use]
    pub fn new(seed: u64, stream: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        rng.set_stream(stream);
        Self(rng)
    }

    /// Returns 64 random bits.
    pub fn bits(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns 32 random bytes.
    pub fn bytes(&mut self) -> [u8; 32] {
        let mut bytes = [0; 32];
        self.0.fill_bytes(&mut bytes);
        bytes
    }

    /// Returns a number below `end`; zero if `end` is zero.
    pub fn below(&mut self, end: u64) -> u64 {
        // The bias is at most end / 2^64, far below what a simulation could detect.
        let wide = u128::from(self.bits()) * u128::from(end);
        u64::try_from(wide >> 64).unwrap_or(0)
    }

    /// Returns an index into a collection of `len` items; zero if the collection is empty.
    pub fn index(&mut self, len: usize) -> usize {
        let end = u64::try_from(len).unwrap_or(u64::MAX);
        usize::try_from(self.below(end)).unwrap_or(0)
    }

    /// Returns `true` with a probability of `permille` / 1,000.
    pub fn chance(&mut self, permille: u32) -> bool {
        self.below(1_000) < u64::from(permille)
    }

    /// Returns a duration from `min` to `max`, in microseconds.
    pub fn micros(&mut self, min: u64, max: u64) -> u64 {
        min + self.below(max.saturating_sub(min) + 1)
    }

    /// Returns a duration from `min` to `max` with a uniform order of magnitude, in
    /// microseconds.
    pub fn log_micros(&mut self, min: u64, max: u64) -> u64 {
        let low = min.max(1).ilog2();
        let high = max.max(1).ilog2();
        let bits = low + u32::try_from(self.below(u64::from(high - low) + 1)).unwrap_or(0);
        let floor = 1_u64 << bits;
        (floor + self.below(floor)).clamp(min, max)
    }

    /// Returns a duration from `min` to `max`.
    pub fn duration(&mut self, min: Duration, max: Duration) -> Duration {
        Duration::from_micros(self.micros(micros(min), micros(max)))
    }

    /// Returns a random element of `choices`; `None` if there is none.
    pub fn pick<'a, T>(&mut self, choices: &'a [T]) -> Option<&'a T> {
        choices.get(self.index(choices.len()))
    }
}

pub(crate) fn micros(duration: Duration) -> u64 {
    duration.saturating_micros()
}
