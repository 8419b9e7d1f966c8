//! Reads the jobs of the cluster.
//!
//! A job is one run of a command on one node. The cluster state stores it as a kind of task, so
//! jobs are submitted and cancelled by the methods in `tasks.rs`.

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

    /// Returns a job. If it was just submitted through another node, waits for this node to catch
    /// up.
    ///
    /// # Errors
    ///
    /// [`TaskError::UnknownTask`] if `id` is unknown, is no longer retained, or names a task that
    /// is not a job; see also [`ProposeError`].
    pub async fn job(&self, id: u64) -> Result<JobView, ProposeError> {
        self.wait_until_known(&[id]).await?;

        let view = self.read_tasks(|tasks, clock| tasks.job(id, clock))?;
        view.ok_or_else(|| ProposeError::Refused(TaskError::UnknownTask { task: id }.into()))
    }

    /// Returns how deeply a new job is nested if the job `parent` submits it: 0 without a parent, 1
    /// for the child of a top-level job, and so on.
    pub(crate) fn job_level(&self, parent: Option<u64>) -> Result<usize, ProposeError> {
        match parent {
            Some(job) => self.read_tasks(|tasks, _| tasks.level_within(job)),
            None => Ok(0),
        }
    }

    /// Returns the finished jobs among `jobs`, each with its view unless it was evicted.
    pub(crate) fn ended_jobs(
        &self,
        jobs: &BTreeSet<u64>,
    ) -> Result<Vec<(u64, Option<JobView>)>, ProposeError> {
        self.read_tasks(|tasks, clock| {
            let mut ended = Vec::new();
            for &id in jobs {
                // A job that is missing from the state has ended and was evicted, or this node has
                // not applied its submission yet. `was_accepted` tells the two cases apart.
                if tasks.was_accepted(id) && tasks.get(id).is_none_or(Task::is_over) {
                    ended.push((id, tasks.job(id, clock)));
                }
            }
            ended
        })
    }

    /// Subscribes to changes of tasks; the channel holds the number of the last change.
    pub(crate) async fn changes(&self) -> Result<watch::Receiver<u64>, ProposeError> {
        let group = self.consensus.wait_for_group().await?;
        Ok(group.follow(StatePart::Tasks))
    }
}
