//! Jobs: programs that run once on one node, and their output, which every node can read.
//!
//! A job is a task whose queue names the constraints on its node (`covey_state::balancer`). The
//! steward of the queue assigns the job, and the assigned node takes it from the cluster state:
//! [`JobRunner`] starts, ends and reports jobs. [`Jobs`] reads their output on any node.
//!
//! # Invariants
//!
//! - **J1 Reconciled.** A node runs the jobs that the cluster state assigns to it, and no others: a
//!   job that is cancelled, or that another node has got, is ended.
//! - **J2 Nothing left.** A job has ended once all processes of its group have, and its files are
//!   deleted.
//! - **J3 At most once.** The program of a job with one attempt begins at most once: a marker is on the
//!   disk before it begins and until its end is, and no job begins while the log is replayed.
//! - **J4 Leased.** The run of a schedule that may start again elsewhere ends with its lease.

mod execution;
mod inputs;
mod lease;
mod output;
mod results;
mod runner;

pub(crate) use execution::JobExecution;
pub(crate) use inputs::keep_inputs;
pub(crate) use output::{JobOutputError, JobOutputRequest, Jobs, OutputPart};
pub(crate) use runner::JobRunner;
