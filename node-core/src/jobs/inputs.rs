//! Files for jobs of this node's users: kept until the jobs, or their workflows, have ended, and
//! their schedules are removed.

use std::time::Duration;

use covey_core::Input;
use covey_raft::ConsensusHandle;
use tokio::sync::mpsc;

use super::Jobs;
use crate::ticks::Ticks;

/// Interval between two comparisons with open jobs and schedules. The store evicts new files last.
const INTERVAL: Duration = Duration::from_secs(5);
/// Owner of the files in the content store.
const OWNER: &str = "jobs";

/// Keeps the files for the jobs and schedules that this node submits, until the node stops.
pub(crate) async fn keep_inputs(
    jobs: Jobs,
    consensus: ConsensusHandle,
    inputs: mpsc::Sender<Input>,
) {
    let mut ticks = Ticks::new(INTERVAL, &inputs);
    while ticks.next().await {
        // Without a Raft group, the open jobs are unknown.
        let Some(group) = consensus.group() else { continue };
        let mut needed = group.read_local(|state| state.job_inputs(jobs.node())).0;
        let kept = jobs.content().run(move |store| {
            let kept = store.owners()?.remove(OWNER).unwrap_or_default();
            // The files of a step may be on the node that ran the previous one.
            let is_here = |id| store.missing(id).is_ok_and(|missing| missing.is_empty());
            needed.retain(|id| kept.contains(id) || is_here(*id));
            if kept == needed {
                Ok(())
            } else if needed.is_empty() {
                store.release(OWNER)
            } else {
                store.keep(OWNER, &needed)
            }
        });
        if let Err(error) = kept.await {
            tracing::warn!(%error, "files may be deleted before their jobs begin");
        }
    }
}
