//! Seeded randomness.

use std::time::Duration;

use covey_types::DurationExt as _;
use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

/// Random number generator with equal results for equal seeds on every platform: integers only.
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

    /// Returns a duration from `least` to `most`, in microseconds.
    pub fn micros(&mut self, least: u64, most: u64) -> u64 {
        least + self.below(most.saturating_sub(least) + 1)
    }

    /// Returns a duration from `least` to `most` with a uniform order of magnitude, in
    /// microseconds.
    pub fn log_micros(&mut self, least: u64, most: u64) -> u64 {
        let low = least.max(1).ilog2();
        let high = most.max(1).ilog2();
        let bits = low + u32::try_from(self.below(u64::from(high - low) + 1)).unwrap_or(0);
        let floor = 1_u64 << bits;
        (floor + self.below(floor)).clamp(least, most)
    }

    /// Returns a duration from `least` to `most`.
    pub fn duration(&mut self, least: Duration, most: Duration) -> Duration {
        Duration::from_micros(self.micros(micros(least), micros(most)))
    }

    /// Returns a random element of `choices`; `None` if there is none.
    pub fn pick<'a, T>(&mut self, choices: &'a [T]) -> Option<&'a T> {
        choices.get(self.index(choices.len()))
    }
}

pub(crate) fn micros(duration: Duration) -> u64 {
    duration.saturating_micros()
}
