//! Value rules and write permissions of variables.
//!
//! Together they are the *terms* of a variable. The terms are set when the variable is registered,
//! and every write is checked against them.

use std::collections::BTreeSet;

use covey_types::ids::NodeId;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Rule for the values of a variable, all of which are text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ValueRule {
    /// Any text.
    #[default]
    Text,
    /// Decimal integer from `min` to `max`.
    Integer {
        /// Minimum.
        min: i64,
        /// Maximum.
        max: i64,
    },
    /// `true` or `false`.
    Boolean,
    /// One value of a fixed set.
    OneOf { values: BTreeSet<String> },
    /// JSON document.
    Json,
}

/// Terms of a variable: value rule and permitted writers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct VariableTerms {
    pub rule: ValueRule,
    /// Nodes whose users may write the variable. An empty set admits all nodes.
    pub writers: BTreeSet<NodeId>,
}

impl ValueRule {
    /// Maximum number of values in a `OneOf` rule.
    pub const MAX_VALUES: usize = 100;
    /// Maximum total size of the values in a `OneOf` rule, in bytes.
    pub const MAX_VALUES_BYTES: usize = 4_096;

    /// Returns `true` if `value` satisfies the rule.
    #[must_use]
    pub fn allows(&self, value: &str) -> bool {
        match self {
            Self::Text => true,
            Self::Integer { min, max } => value
                .parse::<i64>()
                .is_ok_and(|number| (*min..=*max).contains(&number)),
            Self::Boolean => matches!(value, "true" | "false"),
            Self::OneOf { values } => values.contains(value),
            Self::Json => serde_json::from_str::<serde::de::IgnoredAny>(value).is_ok(),
        }
    }

    /// Returns `true` if the rule can be satisfied and is within the size limits.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        match self {
            Self::Text | Self::Boolean | Self::Json => true,
            Self::Integer { min, max } => min <= max,
            Self::OneOf { values } => {
                let total_bytes: usize = values.iter().map(String::len).sum();
                (1..=Self::MAX_VALUES).contains(&values.len())
                    && total_bytes <= Self::MAX_VALUES_BYTES
            }
        }
    }
}

impl VariableTerms {
    /// Maximum number of listed writers.
    pub const MAX_WRITERS: usize = 100;

    /// Returns `true` if users of `node` may write.
    #[must_use]
    pub fn admits(&self, node: NodeId) -> bool {
        self.writers.is_empty() || self.writers.contains(&node)
    }

    /// Returns `true` if the terms can be satisfied and are within the size limits.
    #[must_use]
    pub fn are_valid(&self) -> bool {
        self.rule.is_valid() && self.writers.len() <= Self::MAX_WRITERS
    }
}
