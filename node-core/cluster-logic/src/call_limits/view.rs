//! State of the rate limits, circuit breakers and bulkheads of a node, as shown to users.
//!
//! *Guard* is the common term for all three. A *gate* is the breaker and the bulkhead of one agent.

use covey_types::ids::{Name, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::call_limits::{RateScope, RateSharing};

/// Guards for calls from one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct GuardView {
    /// Maximum number of concurrent calls of an agent from this node.
    pub concurrency: u32,
    /// Maximum number of queued calls of an agent.
    pub queue: u32,
    /// Agents with running, queued, failed or refused calls, sorted by name; at most 1,000.
    pub gates: Vec<GateView>,
    /// Rate limits for each recent caller; at most 1,000.
    pub rates: Vec<RateView>,
}

/// Breaker and bulkhead of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct GateView {
    pub name: Name,
    pub breaker: BreakerPhase,
    /// Successful calls in the window.
    pub succeeded: u32,
    /// Failed calls in the window.
    pub failed: u32,
    /// Running calls from this node.
    pub running: u32,
    pub queued: u32,
    /// Calls refused by the breaker since this node first tracked the agent.
    pub rejected_by_breaker: u64,
    /// Calls refused by the bulkhead since then.
    pub rejected_by_bulkhead: u64,
}

/// State of a circuit breaker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(tag = "phase", rename_all = "snake_case")]
pub enum BreakerPhase {
    /// Admits calls.
    Closed,
    /// Refuses calls.
    Open {
        /// Node whose failed calls opened the breaker.
        by: NodeId,
        /// Time since the opening, in milliseconds.
        elapsed_ms: u64,
        /// Time until the first probe, in milliseconds.
        retry_ms: u64,
    },
    /// Admits probes.
    HalfOpen {
        /// Node whose failed calls opened the breaker.
        by: NodeId,
        /// Time since the opening, in milliseconds.
        elapsed_ms: u64,
    },
}

/// Rate limit for one caller or for all.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RateView {
    /// Rule in text format.
    pub rule: String,
    /// Operations that the rule covers.
    pub operation: String,
    pub scope: RateScope,
    /// Callers that share the count.
    pub share: RateSharing,
    /// Caller; `None` if all callers share the limit, or if nobody has called recently.
    pub actor: Option<Name>,
    /// Maximum burst.
    pub burst: u32,
    /// Calls that this node can admit at once.
    pub remaining: u32,
    /// Available tokens of a cluster rate, as last reported to this node. Tokens expire one second
    /// after their grant to a node.
    pub cluster_remaining: Option<u32>,
    /// Time until the next token, in milliseconds.
    pub next_ms: u64,
    /// Milliseconds until the bucket is full again. For a cluster rate, this is the shared bucket.
    pub full_ms: u64,
    /// Calls admitted by this node since its start.
    pub admitted: u64,
    /// Calls rejected by this node since its start.
    pub rejected: u64,
    /// `true` while no majority is reachable, and only this node's share applies.
    pub no_majority: bool,
}
