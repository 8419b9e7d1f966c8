//! Reconciles the jobs of this node with the cluster state.
//!
//! The steward of a queue, the member that is chosen to assign its jobs, writes each assignment to
//! the cluster state. The runner follows that state: it starts the jobs that are assigned to this
//! node, stops the jobs that no longer are, and proposes each result to the Raft group.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_cluster_logic::{
    cluster_state::ClusterState,
    tasks::{AttemptEnd, Settlement},
};
use covey_os::task::{Task, propagate_panic};
use covey_raft::ConsensusHandle;
use covey_types::Name;
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinSet,
};

use super::execution::JobExecution;
use crate::{base::stewardship::Stewardship, tasks::propose_results};

/// Capacity of the channel for the results of jobs, enough for a burst of short jobs.
const RESULT_CAPACITY: usize = 1_024;
/// Minimum interval between two proposals of results, so that many short jobs share a log entry.
/// The delay does not leave the node idle, because it is assigned 250 ms worth of short jobs.
const REPORT_INTERVAL: Duration = Duration::from_millis(20);

/// Jobs that are assigned to this node.
#[derive(Debug)]
pub(crate) struct JobRunner {
    /// Name under which jobs are assigned to this node.
    name: Name,
    execution: JobExecution,
    /// Reads the cluster state, and wakes the runner when tasks change.
    stewardship: Stewardship,
    jobs: BTreeMap<u64, AssignedJob>,
    /// Attempts in progress. Each yields the id of its job, and its end.
    running: JoinSet<(u64, AttemptEnd)>,
    /// Jobs that had begun before the node's last shutdown, and whose ends were not reported.
    interrupted: BTreeSet<u64>,
    results: mpsc::Sender<Settlement>,
    /// Task that proposes the results.
    proposer: Task,
}

#[derive(Debug)]
struct AssignedJob {
    /// Latest attempt at this node.
    attempt: u32,
    phase: JobPhase,
}

#[derive(Debug)]
enum JobPhase {
    /// Runs until the sender is dropped.
    Running { _stop: oneshot::Sender<()> },
    /// The job was ordered to end.
    Stopping,
    /// Ended, and was reported for the latest attempt.
    Ended(AttemptEnd),
}

impl JobRunner {
    /// Creates the runner of the node named `name`. `interrupted` are the jobs that were running at
    /// the node's last shutdown.
    pub(crate) fn new(
        name: Name,
        execution: JobExecution,
        interrupted: BTreeSet<u64>,
        stewardship: Stewardship,
        consensus: ConsensusHandle,
    ) -> Self {
        let (results, receiver) = mpsc::channel(RESULT_CAPACITY);
        let proposer = Task::spawn(propose_results(consensus, receiver, REPORT_INTERVAL));

        Self {
            name,
            execution,
            stewardship,
            jobs: BTreeMap::new(),
            running: JoinSet::new(),
            interrupted,
            results,
            proposer,
        }
    }

    /// Runs until the node stops.
    pub(crate) async fn run(mut self) {
        let mut needs_reconcile = true;
        loop {
            if needs_reconcile {
                self.reconcile().await;
            }

            needs_reconcile = tokio::select! {
                is_running = self.stewardship.changed() => {
                    if !is_running {
                        return;
                    }
                    true
                }
                Some(outcome) = self.running.join_next() => match propagate_panic(outcome) {
                    Some((id, end)) => self.on_end(id, end).await,
                    None => false,
                },
                outcome = &mut self.proposer => return propagate_panic(outcome).unwrap_or_default(),
            };
        }
    }

    /// Starts, stops and reports jobs, so that this node runs exactly the jobs assigned to it.
    async fn reconcile(&mut self) {
        // An outdated cluster state may show finished jobs as open. Until it is current, we start
        // nothing, and let the running jobs continue.
        let Some(assigned) = self.assigned_jobs() else { return };

        // Leaving the phase `Running` drops its sender, which stops the job.
        for (id, job) in &mut self.jobs {
            if !assigned.contains_key(id) && matches!(job.phase, JobPhase::Running { .. }) {
                job.phase = JobPhase::Stopping;
            }
        }

        // A job that is stopping stays listed until `on_end` has seen its end.
        let finished = self.jobs.extract_if(.., |id, job| {
            !assigned.contains_key(id) && !matches!(job.phase, JobPhase::Stopping)
        });
        for (id, _) in finished {
            self.execution.forget(id);
        }
        self.forget_interrupted();

        for (id, attempt) in assigned {
            let Some(job) = self.jobs.get_mut(&id) else {
                self.start(id, attempt);
                continue;
            };

            // A different attempt means that the steward has assigned the job to this node again.
            if job.attempt == attempt {
                continue;
            }

            match &job.phase {
                // The job continues, or starts again once it has ended.
                JobPhase::Running { .. } | JobPhase::Stopping => job.attempt = attempt,
                // The job has a final result already, which is reported for the new attempt.
                JobPhase::Ended(
                    end @ (AttemptEnd::Done { .. }
                    | AttemptEnd::TooLong
                    | AttemptEnd::Failed { .. }),
                ) => {
                    let end = end.clone();
                    job.attempt = attempt;
                    self.report(id, attempt, end).await;
                }
                JobPhase::Ended(_) => self.start(id, attempt),
            }
        }
    }

    /// Forgets interrupted jobs that have ended without this node, such as cancelled ones.
    fn forget_interrupted(&mut self) {
        if self.interrupted.is_empty() {
            return;
        }

        let finished = self.stewardship.read_local(|state| {
            self.interrupted
                .iter()
                .copied()
                .filter(|id| is_over(state, *id))
                .collect::<Vec<u64>>()
        });
        for id in finished.unwrap_or_default() {
            self.interrupted.remove(&id);
            self.execution.forget(id);
        }
    }

    /// Returns the jobs of this node with their attempts; `None` without a Raft group.
    fn assigned_jobs(&self) -> Option<BTreeMap<u64, u32>> {
        self.stewardship.read_local(|state| {
            let tasks = state.tasks();
            let running = tasks
                .open_queues()
                .filter(|(queue, _)| queue.is_job())
                .flat_map(|(_, jobs)| jobs.running());

            // The jobs that the runner knows are checked too, because a job that waits for its next
            // attempt on this node is not listed as running.
            let mut assigned = BTreeMap::new();
            for id in running.chain(self.jobs.keys().copied()) {
                if let Some(task) = tasks.get(id)
                    && task.is_assigned_to(&self.name)
                {
                    assigned.insert(id, task.attempt);
                }
            }

            assigned
        })
    }

    /// Starts an attempt. A job that a restart interrupted may already have had effects, so it is
    /// reported as lost instead of being run again (invariant J3 in `jobs`).
    fn start(&mut self, id: u64, attempt: u32) {
        let Some(group) = self.stewardship.group() else { return };
        let Some(task) = group.read_tasks(|state| state.tasks().get(id).cloned()) else {
            return;
        };

        // A job is withheld while it is unclear whether another node could run it too. It must not
        // start until a majority is back. Reporting an interrupted job starts nothing, so is safe.
        if group.withholds(id) && !self.interrupted.contains(&id) {
            return;
        }

        let (stop, stopped) = oneshot::channel();
        let execution = self.execution.clone();
        let is_interrupted = self.interrupted.remove(&id);
        self.running.spawn(async move {
            if is_interrupted {
                tracing::info!(job = id, "job was interrupted by a restart");
                let reason = "its computer was restarted".to_owned();
                return (id, AttemptEnd::Lost { reason });
            }
            (id, execution.run(id, &task, stopped).await)
        });

        self.jobs
            .insert(id, AssignedJob { attempt, phase: JobPhase::Running { _stop: stop } });
    }

    /// Records and reports the end of a job. Returns `true` if the runner has to reconcile, because
    /// a job that it stopped may have been assigned to this node again.
    async fn on_end(&mut self, id: u64, end: AttemptEnd) -> bool {
        let Some(job) = self.jobs.get_mut(&id) else {
            return false;
        };
        if matches!(job.phase, JobPhase::Stopping) {
            self.jobs.remove(&id);
            self.execution.forget(id);
            return true;
        }

        job.phase = JobPhase::Ended(end.clone());
        let attempt = job.attempt;
        self.report(id, attempt, end).await;
        false
    }

    async fn report(&self, task: u64, attempt: u32, end: AttemptEnd) {
        let settlement = Settlement { task, attempt, agent: self.name.clone(), end: end.bounded() };
        // The channel is closed when the node stops.
        let _ = self.results.send(settlement).await;
    }
}

/// Whether a job has ended, according to the cluster state.
fn is_over(state: &ClusterState, id: u64) -> bool {
    match state.tasks().get(id) {
        Some(task) => task.is_over(),
        // The task was evicted, unless this node's state is too old to contain it yet.
        None => state.tasks().was_accepted(id),
    }
}
