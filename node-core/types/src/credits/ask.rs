//! Prices of work: a node's asking price per second ([`Ask`]), and the resulting [`Cost`].

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::Credits;

/// Price of one second of an agent's work, in thousandths of a credit; never zero.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[ts(rename = "NodeAsk", type = "number")]
pub struct Ask(u32);

/// Price of a piece of work, in billionths of a credit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cost(u64);

impl Ask {
    /// Creates a price in thousandths per second; `None` for zero.
    #[must_use]
    pub fn new(thousandths: u32) -> Option<Self> {
        if thousandths == 0 {
            None
        } else {
            Some(Self(thousandths))
        }
    }

    /// Returns the price in thousandths per second.
    #[must_use]
    pub fn get(self) -> u32 {
        self.0
    }

    /// Returns the price of a duration in microseconds.
    #[must_use]
    pub fn cost_of(self, duration_us: u64) -> Cost {
        // Microseconds times thousandths per second are billionths of a credit.
        Cost(duration_us.saturating_mul(u64::from(self.0)))
    }
}

impl Cost {
    /// Returns whole credits, rounded up.
    #[must_use]
    pub fn rounded_up(self) -> Credits {
        Credits::new(self.0.div_ceil(1_000_000_000)).unwrap_or(Credits::MAX)
    }

    /// Returns thousandths of a credit, rounded up.
    #[must_use]
    pub fn thousandths(self) -> u64 {
        self.0.div_ceil(1_000_000)
    }
}
