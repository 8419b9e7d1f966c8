//! Errors for calls that a *guard* refuses: a rate limit, a circuit breaker or a bulkhead.

use covey_types::ids::{Name, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Error of a guard; the call was not made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(tag = "guard", rename_all = "snake_case")]
pub enum GuardError {
    /// The rate limit is exceeded: retry after `retry_ms`.
    #[error("{}", rate_limit_message(actor, operation, *retry_ms, *shortage))]
    Rate {
        actor: String,
        /// Operations that the rule covers.
        operation: String,
        /// Time until the next attempt, in milliseconds.
        retry_ms: u64,
        shortage: Shortage,
    },
    /// The circuit breaker is open: retry after `retry_ms`.
    #[error("the circuit breaker of {name} is open: the next attempt is in {retry_ms} ms")]
    Breaker {
        name: Name,
        /// Node whose failed calls opened the breaker.
        by: NodeId,
        /// Time since the opening, in milliseconds.
        elapsed_ms: u64,
        /// Time until the first probe, in milliseconds.
        retry_ms: u64,
    },
    /// The bulkhead is full: reduce the concurrency.
    #[error("too many calls of {name} from this computer: {running} running, {queued} queued")]
    Bulkhead {
        name: Name,
        /// Running calls from this node.
        running: u32,
        queued: u32,
        /// Maximum number of running calls.
        concurrency: u32,
        /// Maximum number of queued calls.
        queue: u32,
        /// Time in the queue, in milliseconds.
        waited_ms: u64,
    },
}

/// Reason why a rate limit refused a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
#[ts(rename = "RateShortage")]
pub enum Shortage {
    /// The rate is used up.
    Rate,
    /// The rate is cluster-wide, and no majority of the voters is reachable to grant tokens.
    Majority,
    /// The limiter already tracks as many callers as it can.
    Room,
}

/// Refusal by a rate limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RateLimited {
    /// Time until the next attempt.
    pub retry: std::time::Duration,
    pub shortage: Shortage,
}

fn rate_limit_message(actor: &str, operation: &str, retry_ms: u64, shortage: Shortage) -> String {
    match shortage {
        Shortage::Rate => {
            format!("the rate limit of {operation} is reached for {actor}; retry in {retry_ms} ms")
        }
        Shortage::Majority => {
            format!(
                "the rate limit of {operation} for {actor} needs more than half of the computers"
            )
        }
        Shortage::Room => format!("the rate limit of {operation} has too many callers"),
    }
}
