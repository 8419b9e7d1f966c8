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

pub(crate) use output::{JobOutputError, Jobs, OutputPart};

use std::{io, path::PathBuf};

use covey_state::cluster_state::StatePart;
use covey_types::Name;

use self::{execution::JobExecution, inputs::keep_inputs, runner::JobRunner};
use crate::{base::Base, content::Content};

/// Starts to run the jobs of this node below `folder`, `cpus` of each class at a time, and serves
/// their output to other members.
///
/// # Errors
///
/// The folder is unusable; nothing was started.
pub(crate) fn start(base: &Base, content: Content, folder: PathBuf, cpus: u16) -> io::Result<Jobs> {
    let jobs = Jobs::new(base, content);
    let execution =
        JobExecution::open(folder, jobs.clone(), base.host.clone(), base.requests.clone(), cpus)?;
    let served = jobs.clone();
    base.tunnels.register(move |_, request, tunnel| served.clone().serve(request, tunnel));
    base.supervise_with("job inputs", jobs.clone(), |base, jobs| {
        keep_inputs(jobs, base.consensus, base.inputs)
    });
    let stewardship = base.stewardship(StatePart::Tasks);
    let runner =
        JobRunner::new(Name::of_node(base.id), execution, stewardship, base.consensus.clone());
    // A new runner would not know which programs have begun (J3).
    base.supervisor.spawn(base.supervisor.critical("job runner", runner.run()));
    Ok(jobs)
}
