//! Jobs of the cluster, as tasks.

use std::collections::BTreeSet;

use covey_cluster_logic::{
    cluster_state::StatePart,
    tasks::{JobView, Task, TaskError},
};
use covey_raft::ProposeError;
use tokio::sync::watch;

use super::TaskClient;

impl TaskClient {
    /// Returns at most `limit` jobs with numbers below `before` from the local state, newest first.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`] if this node has no Raft group.
    pub fn jobs(&self, before: Option<u64>, limit: usize) -> Result<Vec<JobView>, ProposeError> {
        self.read_tasks(|tasks, clock| tasks.jobs(before, limit, clock))
    }

    /// Returns a job; includes every job that any node accepted before the request.
    ///
    /// # Errors
    ///
    /// [`TaskError::UnknownTask`], also for other tasks and for jobs that are no longer retained;
    /// see [`ProposeError`].
    pub async fn job(&self, id: u64) -> Result<JobView, ProposeError> {
        self.wait_until_known(&[id]).await?;
        let unknown = || ProposeError::Refused(TaskError::UnknownTask { task: id }.into());
        self.read_tasks(|tasks, clock| tasks.job(id, clock))?.ok_or_else(unknown)
    }

    /// Returns the level of jobs that the program of the job `parent` submits; 0 without `parent`.
    pub(crate) fn job_level(&self, parent: Option<u64>) -> Result<usize, ProposeError> {
        parent.map_or(Ok(0), |job| self.read_tasks(|tasks, _| tasks.level_within(job)))
    }

    /// Returns the finished jobs among `jobs`, each with its view unless it was evicted.
    pub(crate) fn ended_jobs(
        &self,
        jobs: &BTreeSet<u64>,
    ) -> Result<Vec<(u64, Option<JobView>)>, ProposeError> {
        self.read_tasks(|tasks, clock| {
            // A job that is missing from the state has ended and was evicted, or this node has not
            // applied its submission yet. `was_accepted` tells the two cases apart.
            let has_ended =
                |id: &&u64| tasks.was_accepted(**id) && tasks.get(**id).is_none_or(Task::is_over);
            jobs.iter().filter(has_ended).map(|id| (*id, tasks.job(*id, clock))).collect()
        })
    }

    /// Subscribes to changes of tasks; the channel holds the number of the last change.
    pub(crate) async fn changes(&self) -> Result<watch::Receiver<u64>, ProposeError> {
        Ok(self.consensus.wait_for_group().await?.follow(StatePart::Tasks))
    }
}
