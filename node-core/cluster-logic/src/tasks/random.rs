//! Seeded random numbers.
//!
//! This crate has no source of randomness of its own. Strategies draw from a generator whose seed
//! the caller provides, so that the same seed repeats the same choices.

/// Random number generator `SplitMix64` (Steele, Lea, Flood, *Fast splittable pseudorandom number
/// generators*, 2014, section 5), which accepts any seed.
#[derive(Clone, Copy, Debug)]
pub struct RandomSource(u64);

impl RandomSource {
    /// Returns the generator for `seed`.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Returns the next number.
    pub fn draw(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);

        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a number below `bound`, with a bias of at most `bound` / 2⁶⁴; 0 if `bound` is 0.
    pub fn below(&mut self, bound: usize) -> usize {
        // The high half of the product is below `bound` (Lemire, 2019, section 3). His rejection
        // step, which would remove the bias, is left out.
        let product = u128::from(self.draw()) * (bound as u128);
        usize::try_from(product >> 64).unwrap_or(0)
    }
}
