//! Jobs: programs that run once on one node, and their output, which every node can read.
//!
//! A job is a task whose queue names the constraints on its node (`covey_cluster_logic::tasks`).
//! Each queue has a steward, the member that is chosen to assign its jobs. The assigned node takes
//! the job from the cluster state: [`JobRunner`] starts, ends and reports jobs. [`Jobs`] reads
//! their output on any node.
//!
//! # Invariants
//!
//! - **J1 Reconciled.** A node runs the jobs that the cluster state assigns to it, and no others.
//!   It ends a job that is cancelled, or reassigned to another node.
//! - **J2 Nothing left.** A job counts as ended only once all processes of its group have exited,
//!   and its files are deleted.
//! - **J3 At most once.** The program of a job with one attempt begins at most once. A marker is on
//!   disk from before the program begins until its end is committed, and no job begins while the
//!   log is replayed.
//! - **J4 Leased.** A scheduled run that may start again on another node is ended when its lease
//!   expires.
//! - **J5 Signed.** A job begins only with the signature of a submitter whose programs this node
//!   runs, and no more often than the signature permits, regardless of the cluster state.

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
    base.tunnels.register(move |_, request, tunnel| server.clone().serve(request, tunnel));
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
    // The runner is never restarted, because a new one would not know which programs have begun
    // (J3).
    base.supervisor.spawn(base.supervisor.critical("job runner", runner.run()));

    Ok(jobs)
}
