//! Jobs: programs that run once on one node, and their output, which every node can read.
//!
//! A job is a kind of task (`covey_cluster_logic::tasks`). Jobs with the same constraints on where
//! they may run share a queue. One member, the queue's *steward*, assigns each job to a node by
//! writing to the cluster state. On that node, [`JobRunner`] sees the assignment, runs the job and
//! reports its result. [`Jobs`] reads the output from any node.
//!
//! # Invariants
//!
//! - **J1 Reconciled.** A node runs the jobs that the cluster state assigns to it, and no others.
//!   It ends a job that is cancelled, or reassigned to another node.
//! - **J2 Nothing left.** A job counts as ended only once all processes of its group have exited,
//!   and its files are deleted.
//! - **J3 At most once.** A job that allows only one attempt never starts its program twice. A
//!   marker is written to disk before the program starts, and stays until the result is committed.
//!   No job starts while the Raft log is replayed, because finished jobs then look open again.
//! - **J4 Leased.** A scheduled run that may start again on another node is ended when its lease
//!   expires.
//! - **J5 Signed.** A job must be signed by a submitter that may run programs on this node. It
//!   starts no more often than the signature permits, whatever the cluster state says.

mod execution;
mod inputs;
mod lease;
pub(crate) mod output;
mod results;
mod runner;
mod sealed;
mod starts;

pub(crate) use execution::matches_fetch;
pub(crate) use output::{JobOutputError, Jobs, OutputForm, OutputPart};

use std::{io, path::PathBuf};

use covey_cluster_logic::cluster_state::StatePart;
use covey_types::Name;

use self::{execution::JobExecution, inputs::keep_inputs, runner::JobRunner};
use crate::{base::Base, blob_transfer::Content};

/// Starts the runner for the jobs of this node, and serves their output to other members.
///
/// Jobs get their folders below `folder`. At most `cpus` jobs of each class run at a time.
///
/// # Errors
///
/// The folder is unusable; nothing was started.
pub(crate) fn start(base: &Base, content: Content, folder: PathBuf, cpus: u16) -> io::Result<Jobs> {
    let jobs = Jobs::new(base, content);
    let (execution, interrupted) =
        JobExecution::open(folder, jobs.clone(), base.host.clone(), base.requests.clone(), cpus)?;

    let server = jobs.clone();
    base.tunnels
        .register(move |_, request, tunnel| server.clone().serve(request, tunnel));
    base.supervise_with("job inputs", jobs.clone(), |base, jobs| {
        keep_inputs(jobs, base.consensus, base.inputs)
    });

    let stewardship = base.stewardship(StatePart::Tasks);
    let runner = JobRunner::new(
        Name::from_node_id(base.id),
        execution,
        interrupted,
        stewardship,
        base.consensus.clone(),
    );
    // The runner is never restarted. A new one would not know which programs have already started,
    // and could start them twice (invariant J3 above).
    base.supervisor
        .spawn(base.supervisor.critical("job runner", runner.run()));

    Ok(jobs)
}
