//! Limits on the calls that a node makes, enforced by its [`Guard`].
//!
//! There are rate limits for operations, and two further limits for each agent that is called. The
//! *circuit breaker* rejects calls for a while after too many have failed. The *bulkhead* limits
//! the number of concurrent calls, and queues further ones.
//!
//! [`Guard::admit`] applies the rate limits of an operation. [`Guard::enter`] does so for an agent
//! call, checks the circuit breaker of the agent, and waits for a slot in the bulkhead. The caller
//! reports the call's result through the returned [`Permit`], and publishes state changes of the
//! circuit breaker to other nodes.
//!
//! A cluster-wide rate limit gets its tokens in batches, called *grants*, from the Raft group
//! ([`TokenSource`]). Calls that wait for the same token bucket share a single request.
//!
//! The limits themselves are implemented in `covey_cluster_logic::call_limits`. This module adds
//! two invariants to those listed there:
//!
//! - **Q6 Explained rejections.** A rejection names the limit that caused it, and the earliest
//!   useful time for a retry.
//! - **Q7 Bounded waits.** A call waits only for a full bulkhead or a token grant, and never beyond
//!   its deadline.
//!
//! Checked by `call_limits/tests.rs` and `tests/cluster/guard.rs`.

mod breaker_events;
mod gates;
mod machine;
mod permit;
mod rates;
#[cfg(test)]
mod tests;
mod unpublished;

pub(crate) use breaker_events::start;
pub(crate) use machine::{Guard, Rules, TokenSource};
pub(crate) use permit::{Outcome, Permit};
