//! Rate-limit rules and their text format.
//!
//! Users write rules as text, such as `agent.call:* 100/s burst 200; variable.set 10/m cluster`.
//! This module parses and prints that text, and finds the rules that apply to an operation.

use std::{fmt, str::FromStr, time::Duration};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::call_limits::Quota;

/// Rate limit for an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RateRule {
    /// Operation to limit: a command such as `variable.set`, or `agent.call:AGENT:METHOD`. A
    /// trailing `*` matches any suffix.
    pub operation: String,
    pub quota: Quota,
    pub scope: RateScope,
    /// Whether the limit applies to each caller separately, or to all callers together.
    pub share: RateSharing,
}

/// Scope of a rate limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum RateScope {
    /// Separate count on each node.
    Node,
    /// Common count for the cluster.
    Cluster(NoMajorityPolicy),
}

/// Behaviour of a cluster rate without a majority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum NoMajorityPolicy {
    /// Every node admits an equal share.
    Open,
    /// All calls are refused.
    Closed,
}

/// Callers that share a rate limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum RateSharing {
    /// Separate count for each caller.
    Each,
    /// Common count for all callers.
    Together,
}

/// List of rules. A call must satisfy every matching rule.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RateRules(Vec<RateRule>);

/// Syntax error in a list of rules.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected rules like \"agent.call:* 100/s burst 200; variable.set 10/m cluster\"")]
pub struct RuleSyntaxError;

impl RateRules {
    /// Empty list.
    pub const NONE: Self = Self(Vec::new());

    /// Returns the rules that match an operation.
    pub fn matching(&self, operation: &str) -> impl Iterator<Item = &RateRule> {
        self.0.iter().filter(move |rule| rule.matches(operation))
    }

    /// Returns all rules in order.
    pub fn iter(&self) -> impl Iterator<Item = &RateRule> {
        self.0.iter()
    }

    /// Returns `true` for an empty list.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl RateRule {
    fn matches(&self, operation: &str) -> bool {
        match self.operation.strip_suffix('*') {
            Some(prefix) => operation.starts_with(prefix),
            None => self.operation == operation,
        }
    }
}

/// Supported periods by unit.
const PERIODS: [(&str, Duration); 4] = [
    ("s", Duration::from_secs(1)),
    ("m", Duration::from_mins(1)),
    ("h", Duration::from_hours(1)),
    ("d", Duration::from_hours(24)),
];

/// Maximum count and burst of a rule. Intervals are stored in whole nanoseconds, and a node handles
/// only a few hundred thousand calls per second.
const MAX_COUNT: u32 = 1_000_000;

/// Maximum length of an operation in bytes.
const MAX_OPERATION_BYTES: usize = 128;

/// Parses rules separated by semicolons. A rule consists of an operation, a rate, and options:
///
/// - `burst N` admits up to `N` calls at once.
/// - `cluster` counts the calls of all nodes together.
/// - `open` implies `cluster`, and gives each node an equal share while there is no majority.
/// - `together` counts the calls of all callers together.
impl FromStr for RateRules {
    type Err = RuleSyntaxError;

    fn from_str(text: &str) -> Result<Self, RuleSyntaxError> {
        let mut rules: Vec<RateRule> = Vec::new();
        for rule_text in text.split(';') {
            if rule_text.trim().is_empty() {
                continue;
            }

            // Counts are stored by operation, so two rules for one operation would share a count.
            let rule: RateRule = rule_text.parse()?;
            if rules.iter().any(|earlier| earlier.operation == rule.operation) {
                return Err(RuleSyntaxError);
            }
            rules.push(rule);
        }

        Ok(Self(rules))
    }
}

impl FromStr for RateRule {
    type Err = RuleSyntaxError;

    fn from_str(text: &str) -> Result<Self, RuleSyntaxError> {
        let mut words = text.split_whitespace();
        let operation = words.next().ok_or(RuleSyntaxError)?.to_owned();
        if operation.len() > MAX_OPERATION_BYTES {
            return Err(RuleSyntaxError);
        }

        let rate = words.next().ok_or(RuleSyntaxError)?;
        let (count_text, unit) = rate.split_once('/').ok_or(RuleSyntaxError)?;
        let count = parse_count(count_text)?;
        let (_, per) = PERIODS
            .iter()
            .find(|(name, _)| *name == unit)
            .ok_or(RuleSyntaxError)?;

        let mut burst = count;
        let mut scope = RateScope::Node;
        let mut share = RateSharing::Each;
        while let Some(word) = words.next() {
            match word {
                "burst" => burst = parse_count(words.next().ok_or(RuleSyntaxError)?)?,
                "cluster" if scope == RateScope::Node => {
                    scope = RateScope::Cluster(NoMajorityPolicy::Closed);
                }
                "open" => scope = RateScope::Cluster(NoMajorityPolicy::Open),
                "together" => share = RateSharing::Together,
                _ => return Err(RuleSyntaxError),
            }
        }

        Ok(Self { operation, quota: Quota { count, per: *per, burst }, scope, share })
    }
}

/// Parses a count or a burst, whose digits may be grouped by underscores.
fn parse_count(text: &str) -> Result<u32, RuleSyntaxError> {
    let number = text.replace('_', "").parse().map_err(|_| RuleSyntaxError)?;
    if (1..=MAX_COUNT).contains(&number) {
        Ok(number)
    } else {
        Err(RuleSyntaxError)
    }
}

/// Formats the rules in the syntax of [`FromStr`].
impl fmt::Display for RateRules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rules: Vec<String> = self.0.iter().map(ToString::to_string).collect();
        f.write_str(&rules.join("; "))
    }
}

impl fmt::Display for RateRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Quota { count, per, burst } = self.quota;
        let unit = PERIODS
            .iter()
            .find(|(_, span)| *span == per)
            .map_or("", |(unit, _)| *unit);
        write!(f, "{} {count}/{unit}", self.operation)?;

        // Options are written only if they differ from their defaults.
        if burst != count {
            write!(f, " burst {burst}")?;
        }
        match self.scope {
            RateScope::Node => {}
            RateScope::Cluster(NoMajorityPolicy::Closed) => f.write_str(" cluster")?,
            RateScope::Cluster(NoMajorityPolicy::Open) => f.write_str(" cluster open")?,
        }
        if self.share == RateSharing::Together {
            f.write_str(" together")?;
        }

        Ok(())
    }
}
