//! Options of auction kinds: integers with a name, a unit and a range.
//!
//! Each kind of auction declares its options, such as a reserve price. The seller's values are
//! validated against these declarations once, when the auction is created.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{DurationExt as _, credits::Credits};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::market::auction::{AuctionError, AuctionKind};

/// Option of an auction kind. The command line, the panel's form and the documentation are derived
/// from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuctionOptionSpec {
    pub name: &'static str,
    pub unit: AuctionUnit,
    /// Default value; `None` if the option is required.
    pub default: Option<u64>,
    /// Minimum.
    pub min: u64,
    /// Maximum.
    pub max: u64,
    /// Description, in a sentence.
    pub doc: &'static str,
}

/// Unit of an option.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum AuctionUnit {
    /// Credits.
    Credits,
    /// Milliseconds.
    Ms,
}

impl AuctionOptionSpec {
    /// Defines an option that is an amount of credits. If `default` is `None`, it is required.
    #[must_use]
    pub const fn credits(name: &'static str, default: Option<u64>, doc: &'static str) -> Self {
        // Zero is valid only for an option whose default is zero.
        let min = if matches!(default, Some(0)) { 0 } else { 1 };
        // The largest integer that JavaScript represents exactly.
        let max = (1 << 53) - 1;
        Self { name, unit: AuctionUnit::Credits, default, min, max, doc }
    }

    /// Defines an option that is a duration in milliseconds.
    #[must_use]
    pub const fn ms(
        name: &'static str,
        default: u64,
        min: u64,
        max: u64,
        doc: &'static str,
    ) -> Self {
        Self { name, unit: AuctionUnit::Ms, default: Some(default), min, max, doc }
    }
}

/// Validated option values, with defaults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuctionOptions(BTreeMap<&'static str, u64>);

impl AuctionOptions {
    /// Validates the given options of a kind, and adds defaults.
    ///
    /// # Errors
    ///
    /// [`AuctionError::UnknownOption`] and [`AuctionError::OptionOutOfRange`].
    pub fn new(
        kind: &AuctionKind,
        requested: &BTreeMap<String, u64>,
    ) -> Result<Self, AuctionError> {
        for name in requested.keys() {
            let is_known = kind.options.iter().any(|option| option.name == name);
            if !is_known {
                return Err(AuctionError::UnknownOption {
                    kind: kind.name.to_owned(),
                    option: name.clone(),
                });
            }
        }

        let mut values = BTreeMap::new();
        for option in kind.options {
            let given = requested.get(option.name).copied();
            if let Some(value) = given.or(option.default)
                && (option.min..=option.max).contains(&value)
            {
                values.insert(option.name, value);
            } else {
                // A required option that is missing is reported with the value zero.
                return Err(AuctionError::OptionOutOfRange {
                    option: option.name.to_owned(),
                    value: given.unwrap_or_default(),
                    min: option.min,
                    max: option.max,
                });
            }
        }

        Ok(Self(values))
    }

    /// Returns an option as credits.
    #[must_use]
    pub fn credits(&self, name: &str) -> Credits {
        self.0
            .get(name)
            .and_then(|value| Credits::new(*value).ok())
            .unwrap_or_default()
    }

    /// Returns a duration in nanoseconds.
    #[must_use]
    pub fn nanos(&self, name: &str) -> u64 {
        let ms = self.0.get(name).copied().unwrap_or_default();
        Duration::from_millis(ms).saturating_nanos()
    }
}
