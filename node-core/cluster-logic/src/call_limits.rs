//! Rate limits, circuit breakers and bulkheads for agent calls.
//!
//! A call passes three *guards* in a fixed order. The rate limit caps the calls per unit of time,
//! the breaker stops calls to a failing agent, and the bulkhead caps concurrent calls. The guards
//! do no I/O, and receive the time as an argument.
//!
//! A calling node keeps one [`Limiter`], and a [`Breaker`] and a [`Bulkhead`] per agent. For a
//! cluster-wide rate, it fetches tokens in batches from the replicated [`Quotas`].
//!
//! # Invariants
//!
//! - **Q1 Rate.** In any period a node admits at most `burst + rate * period` calls. For a
//!   cluster-wide rate the same bound holds for all nodes together, with the period extended by
//!   [`Limiter::TOKEN_GRANT_TTL`]. If the rule is marked `open`, each node that is cut off from the
//!   majority may admit an equal share of the rate on top of that.
//! - **Q2 Returned.** Unused tokens are returned, unless they have expired.
//! - **Q3 Open.** An open breaker admits no calls before its recovery time, and then a limited
//!   number of concurrent probes. The breaker closes after the configured successes, and reopens at
//!   one failure.
//! - **Q4 First in, first out.** Running and queued calls of an agent stay within the limits of its
//!   bulkhead, and the longest-waiting call runs next.
//! - **Q5 Bounded.** All state is bounded, and a call refused at a bound gets an error.
//!
//! Checked by `call_limits/tests`, and with whole nodes by
//! `node-core/node/src/call_limits/tests.rs`.
//!
//! # Out of scope
//!
//! The waiting of calls and the messages to other nodes are in `covey_node::call_limits`.

mod breaker;
mod bucket;
mod bulkhead;
mod error;
mod limiter;
mod quotas;
mod rule;
#[cfg(test)]
mod tests;
mod view;
mod window;

pub use breaker::{
    Breaker, BreakerChange, BreakerRule, BreakerState, CallPass, CallResult, OpenPeriod,
    RemoteBreakerChange,
};
pub use bucket::{Bucket, Quota};
pub use bulkhead::{Bulkhead, BulkheadEntry, BulkheadFull, BulkheadRule, QueueTicket};
pub use error::{GuardError, RateLimited, Shortage};
pub use limiter::{CallerCounters, Limiter, TokenDecision, TokenDraw};
pub use quotas::{QuotaError, QuotaRequest, QuotaState, Quotas, RateReset, TokenGrant, rate_key};
pub use rule::{NoMajorityPolicy, RateRule, RateRules, RateScope, RateSharing, RuleSyntaxError};
pub use view::{BreakerPhase, GateView, GuardView, RateView};
