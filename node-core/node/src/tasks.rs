//! Steward of tasks: calls the assigned agents, and proposes the results.
//!
//! Each task queue has one *steward*: the live member that rendezvous hashing selects for it. The
//! steward may fail at any time, so all state is in the Raft log. An attempt is committed before
//! the agent is called, and each task has one idempotency key. A new steward therefore joins the
//! call in progress instead of running the task again. If the old steward is still working, it does
//! no harm, since the log accepts only one result per task.
//!
//! # Out of scope
//!
//! - The choice of an agent for a task is in `covey_cluster_logic::tasks`.
//! - Idempotent calls are in `rpc`.
//! - Jobs are run and reported by the nodes that they are assigned to, in `jobs`.

mod attempt;
mod dispatcher;
mod results;

pub(crate) use dispatcher::start;
pub(crate) use results::propose_results;
