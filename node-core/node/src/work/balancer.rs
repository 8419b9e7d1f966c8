//! Steward of tasks: calls the assigned agents, and proposes the results.
//!
//! Every node runs one for the queues of which it is the steward. All state is in the log:
//! an attempt is committed before the call, with an idempotency key per task. Therefore a new
//! steward resumes the same call under the same key, and a replaced steward does no harm, since the
//! log accepts a single end per task.
//!
//! # Out of scope
//!
//! Assignment: `covey_state::balancer`. Idempotent calls: `comms`. Jobs, which their nodes run and
//! report: `jobs`.

mod attempt;
mod check;
mod follow;
mod results;

pub(crate) use check::Check;
pub(crate) use follow::start;
pub(crate) use results::propose_results;
