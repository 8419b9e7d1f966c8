//! Input files and results of *detached* maps: batches of jobs started with `covey map --detach`.
//!
//! The client of a detached map puts the files of all jobs into the content store, and exits. This
//! node keeps the files while the map is open. A client may come back later to wait for the
//! results.

use std::{collections::BTreeSet, io};

use covey_cluster_logic::tasks::{JobView, TaskPhase};
use covey_raft::PROPOSE_TIMEOUT;
use covey_types::job::JobSpec;

use super::{MapError, MapItemView, MapPlan, Maps};

/// Outcome of one job of a detached map.
#[derive(Debug)]
pub(crate) enum JobOutcome {
    Ended(Box<JobView>),
    /// The cluster has refused the job, or no longer retains it.
    Missing(String),
    Cancelled,
}

impl Maps {
    /// Returns the number of jobs of a detached map of this node.
    pub(crate) fn detached_size(&self, id: u64) -> Result<usize, MapError> {
        match self.record(id) {
            Some(record) if record.plan.prepared.is_some() => Ok(record.plan.size()),
            _ => Err(MapError::NotDetached),
        }
    }

    /// Waits for the end of the job at `index` of a detached map.
    pub(crate) async fn wait_for_result(
        &self,
        id: u64,
        index: usize,
    ) -> Result<JobOutcome, MapError> {
        let (spec, outcome) = self.wait_for_outcome(id, index).await.ok_or(MapError::Unknown)?;
        if outcome.state == TaskPhase::Cancelled {
            return Ok(JobOutcome::Cancelled);
        }
        let Some(job) = outcome.job else {
            return Ok(JobOutcome::Missing(outcome.note.unwrap_or_default()));
        };

        // While the log is replayed, the local state may lack the job. The empty read waits for it.
        let group = self.consensus.wait_for_group().await?;
        if group.is_replaying() && !group.has_overlay() {
            group.read_linearizable(PROPOSE_TIMEOUT, |_| ()).await?;
        }

        // If this node has joined another cluster, the number may belong to another job.
        let view = group.read_tasks(|state| state.tasks().job(job, state.clock()));
        if let Some(view) = view
            && view.spec.command == spec.command
            && view.spec.fetch == spec.fetch
        {
            return Ok(JobOutcome::Ended(Box::new(view)));
        }

        Ok(JobOutcome::Missing(format!("the cluster no longer has the result of job {job}")))
    }

    /// Waits until the record has an outcome for `index`; `None` if there is no such map or job.
    async fn wait_for_outcome(&self, id: u64, index: usize) -> Option<(JobSpec, MapItemView)> {
        let mut progress = self.progress.subscribe();
        loop {
            // The block releases the lock before the wait.
            {
                let records = self.records.lock();
                let record = records.get(&id)?;
                if let Some(outcome) = record.outcomes.get(index)? {
                    let spec = record.plan.prepared_jobs().get(index)?;
                    return Some((spec.clone(), outcome.clone()));
                }
            }

            progress.changed().await.ok()?;
        }
    }

    /// Protects the input files of the map `id` from eviction from the content store. If `plan` is
    /// `None`, releases them instead. Blocks the thread.
    pub(super) fn keep_files(&self, id: u64, plan: Option<&MapPlan>) -> io::Result<()> {
        let jobs = plan.map(MapPlan::prepared_jobs).unwrap_or_default();
        let files: BTreeSet<_> = jobs.iter().flat_map(JobSpec::files).collect();

        let store = self.jobs.content().store();
        let owner = format!("map/{id}");
        if files.is_empty() {
            return store.release(&owner).map_err(io::Error::other);
        }

        store.keep(&owner, &Vec::from_iter(files)).map_err(io::Error::other)
    }

    /// Checks that the content store has the files that the client has sent for `plan`.
    pub(super) async fn check_files(&self, plan: &MapPlan) -> Result<(), MapError> {
        let files: BTreeSet<_> = plan.prepared_jobs().iter().flat_map(JobSpec::files).collect();
        let count = files.len();

        let present_files = self.jobs.content().find(self.node, Vec::from_iter(files)).await;
        if present_files.len() == count {
            Ok(())
        } else {
            Err(MapError::FilesEvicted)
        }
    }
}
