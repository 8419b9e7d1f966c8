//! Conflict resolution for concurrent writes.
//!
//! A variable of scope `global` can be written without a majority, so two nodes may write it
//! without knowing of each other. Its [`MergeStrategy`] decides which value all nodes then show.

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

        let candidates = values.iter().copied();
        match self {
            Self::LastWriteWins => values.last().copied().map(str::to_owned),
            Self::Max => candidates.max_by_key(|&value| sort_key(value)).map(str::to_owned),
            Self::Min => candidates.min_by_key(|&value| sort_key(value)).map(str::to_owned),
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

/// Order of values for `Max` and `Min`: integers come first, by size, then other text, by bytes.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum ValueOrder<'a> {
    /// The text breaks ties between equal integers such as `1` and `01`.
    Integer {
        number: i128,
        text: &'a str,
    },
    Text(&'a str),
}

fn sort_key(text: &str) -> ValueOrder<'_> {
    match text.parse() {
        Ok(number) => ValueOrder::Integer { number, text },
        Err(_) => ValueOrder::Text(text),
    }
}

/// Parses `value` as a JSON array.
fn parse_array(value: &str) -> Option<Vec<serde_json::Value>> {
    serde_json::from_str(value).ok()
}

/// Returns the distinct elements of all arrays. A value that is not an array counts as one element;
/// such a value may date from before the variable had this strategy.
fn union(values: &[&str]) -> String {
    // The map removes duplicates, and gives the elements the same order on every node.
    let mut by_text = BTreeMap::new();
    for &value in values {
        let elements = parse_array(value).unwrap_or_else(|| vec![value.into()]);
        for element in elements {
            by_text.insert(element.to_string(), element);
        }
    }

    serde_json::Value::Array(by_text.into_values().collect()).to_string()
}
