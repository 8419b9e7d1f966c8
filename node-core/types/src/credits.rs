//! Amounts of credits, the unit of the cluster's ledger. Credits are not money.

mod ask;

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, de::Error as _};
use ts_rs::TS;

pub use ask::{Ask, Cost};

/// Amount in whole credits, from zero to [`Credits::MAX`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, TS)]
#[ts(type = "number")]
pub struct Credits(u64);

/// Error for an amount above [`Credits::MAX`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{amount} is more than the {most} credits that there can be", most = Credits::MAX)]
pub struct CreditsError {
    pub amount: u64,
}

impl Credits {
    /// Zero credits.
    pub const ZERO: Self = Self(0);
    /// One credit.
    pub const ONE: Self = Self(1);
    /// Maximum total of issued credits, 2^53 − 1. JavaScript represents every amount up to this
    /// exactly, and sums of issued credits fit into 64 bits.
    pub const MAX: Self = Self((1 << 53) - 1);

    /// Creates an amount.
    ///
    /// # Errors
    ///
    /// [`CreditsError`] for an amount above [`Self::MAX`].
    pub fn new(amount: u64) -> Result<Self, CreditsError> {
        if amount > Self::MAX.0 {
            Err(CreditsError { amount })
        } else {
            Ok(Self(amount))
        }
    }

    /// Returns the amount as an integer.
    #[must_use]
    pub fn get(self) -> u64 {
        self.0
    }

    /// Returns the amount as a signed integer, for balances.
    #[must_use]
    pub fn signed(self) -> i64 {
        i64::try_from(self.0).unwrap_or(i64::MAX)
    }

    /// Returns `true` for zero credits.
    #[must_use]
    pub fn is_zero(self) -> bool {
        self.0 == 0
    }

    /// Returns the sum; `None` above [`Self::MAX`].
    #[must_use]
    pub fn checked_add(self, other: Self) -> Option<Self> {
        let sum = self.0.checked_add(other.0)?;
        Self::new(sum).ok()
    }

    /// Returns the difference; `None` below zero.
    #[must_use]
    pub fn checked_sub(self, other: Self) -> Option<Self> {
        self.0.checked_sub(other.0).map(Self)
    }

    /// Returns the difference, or zero if `other` is greater.
    #[must_use]
    pub fn saturating_sub(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0))
    }
}

impl fmt::Display for Credits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<'de> Deserialize<'de> for Credits {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::new(u64::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}
