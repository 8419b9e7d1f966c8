//! Limits on the calls that a node makes, enforced by its [`Guard`].
//!
//! There are rate limits for operations, and two guards for each agent that the node calls. The
//! *circuit breaker* rejects calls for a while after too many have failed. The *bulkhead* limits
//! the number of concurrent calls, and queues further ones.
//!
//! [`Guard::admit`] applies the rate limits of an operation. [`Guard::enter`] does so for an agent
//! call, checks the circuit breaker of the agent, and waits for a slot in the bulkhead. The caller
//! settles the resulting [`Permit`] with the result of the call, and publishes state changes of the
//! circuit breaker to other nodes.
//!
//! A cluster-wide rate limit requests token grants from the Raft group ([`TokenSource`]). Each rule
//! and actor has at most one request in progress, however many calls wait.
//!
//! The rules are values of `covey_cluster_logic::call_limits`, whose invariants apply here as well.
//! In addition:
//!
//! - **Q6 Told.** A rejection names the guard that rejected, and the earliest useful time for a
//!   retry.
//! - **Q7 At once.** A call waits only for a full bulkhead or a token grant, and never beyond its
//!   deadline.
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
