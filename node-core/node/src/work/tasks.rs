//! Steward of tasks: calls the assigned agents, and proposes the results.
//!
//! Every node runs a steward for the queues that rendezvous hashing assigns to it. All state is in
//! the Raft log: an attempt is committed before its call, with one idempotency key per task. A new
//! steward therefore resumes the same call under the same key. A replaced steward does no harm,
//! since the log accepts only one result per task.
//!
//! # Out of scope
//!
//! - The choice of an agent for a task is in `covey_cluster_logic::tasks`.
//! - Idempotent calls are in `rpc`.
//! - Jobs are run and reported by the nodes that they are assigned to, in `jobs`.

mod attempt;
mod check;
mod dispatcher;
mod results;

pub(crate) use check::SchemaValidator;
pub(crate) use dispatcher::start;
pub(crate) use results::propose_results;
