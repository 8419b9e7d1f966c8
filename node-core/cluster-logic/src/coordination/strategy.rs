//! Conflict resolution for concurrent writes.

use std::{collections::BTreeMap, fmt};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Resolution of concurrent writes: deterministic, and independent of the order in which a node
/// receives the writes.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS,
)]
#[serde(rename_all = "snake_case")]
pub enum MergeStrategy {
    /// Keeps the last write, by the hybrid clocks of the writers; a removal counts as a write.
    #[default]
    LastWriteWins,
    /// Keeps the greatest value: integers by size, then other text by bytes.
    Max,
    /// Keeps the least value, in the same order.
    Min,
    /// Merges JSON arrays: each distinct element once, sorted by its text.
    Union,
    /// Keeps all values until a write that is aware of them resolves the conflict.
    KeepAll,
    /// Avoids concurrent writes: a majority commits each write. The strategy of scope `cluster`.
    Consensus,
}

impl MergeStrategy {
    /// Strategies of scope `global`.
    pub const MERGING: [Self; 5] =
        [Self::LastWriteWins, Self::Max, Self::Min, Self::Union, Self::KeepAll];

    /// Returns `true` if the strategy can merge `value`.
    #[must_use]
    pub fn supports(self, value: &str) -> bool {
        self != Self::Union || parse_array(value).is_some()
    }

    /// Merges concurrent values, which are ordered from oldest to newest. Returns `None` if the
    /// strategy leaves the conflict unresolved.
    #[must_use]
    pub fn merge(self, values: &[&str]) -> Option<String> {
        if let [value] = values {
            return Some((*value).to_owned());
        }
        match self {
            Self::LastWriteWins => values.last().copied().map(str::to_owned),
            Self::Max => {
                values.iter().max_by_key(|text| sort_key(text)).copied().map(str::to_owned)
            }
            Self::Min => {
                values.iter().min_by_key(|text| sort_key(text)).copied().map(str::to_owned)
            }
            Self::Union => Some(union(values)),
            Self::KeepAll | Self::Consensus => None,
        }
    }
}

impl fmt::Display for MergeStrategy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::LastWriteWins => "last_write_wins",
            Self::Max => "max",
            Self::Min => "min",
            Self::Union => "union",
            Self::KeepAll => "keep_all",
            Self::Consensus => "consensus",
        })
    }
}

/// Returns the sort key of a value: integers come first, by size, then other text, by bytes. The
/// text breaks ties between equal integers such as `1` and `01`.
fn sort_key<'a>(value: &&'a str) -> (bool, Option<i128>, &'a str) {
    let number = value.parse().ok();
    (number.is_none(), number, value)
}

/// Parses `value` as a JSON array.
fn parse_array(value: &str) -> Option<Vec<serde_json::Value>> {
    serde_json::from_str(value).ok()
}

/// Returns the distinct elements of all arrays. A value that is not an array counts as one element;
/// such a value may date from before the variable had this strategy.
fn union(values: &[&str]) -> String {
    let elements_of = |value: &&str| parse_array(value).unwrap_or_else(|| vec![(*value).into()]);
    let by_text: BTreeMap<String, serde_json::Value> =
        values.iter().flat_map(elements_of).map(|element| (element.to_string(), element)).collect();
    serde_json::Value::Array(by_text.into_values().collect()).to_string()
}
