//! Input files of the jobs that this node submitted.
//!
//! The content store evicts files when it is full. This task protects the inputs until their jobs
//! or workflows have ended, or their schedules are removed.
//!
//! The open jobs are read from the cluster state, and from the *overlay* if there is one. When one
//! of two nodes is down, the survivor keeps running jobs in this local copy of the state.

use std::{collections::BTreeSet, time::Duration};

use covey_cluster_logic::cluster_state::ClusterState;
use covey_node_logic::Input;
use covey_raft::{ConsensusHandle, RaftGroup};
use covey_types::ContentId;
use tokio::sync::mpsc;

use super::Jobs;
use crate::base::ticks::Ticks;

/// Interval at which the protected files are compared with the open jobs and schedules. New files
/// are safe in between, because the store evicts them last.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Name under which this task protects files in the content store.
const OWNER: &str = "jobs";

/// Keeps the files for the jobs and schedules that this node submits, until the node stops.
pub(crate) async fn keep_inputs(
    jobs: Jobs,
    consensus: ConsensusHandle,
    inputs: mpsc::Sender<Input>,
) {
    let mut ticks = Ticks::new(CHECK_INTERVAL, &inputs);
    while ticks.next().await {
        // Without a current state, the open jobs are unknown.
        let Some(group) = consensus.group() else { continue };
        let is_current = group.has_overlay() || !group.is_replaying();
        if !is_current {
            continue;
        }

        let mut needed_ids =
            BTreeSet::from_iter(group.read_tasks(|state| state.job_inputs(jobs.node())));
        if group.has_overlay() {
            // An overlay has no workflows, so their inputs come from the local replica.
            let (replicated_ids, _) = group.read_local(|state| state.job_inputs(jobs.node()));
            needed_ids.extend(replicated_ids);
        }
        needed_ids.extend(fetch_peer_inputs(&jobs, &group).await);

        let mut needed_ids = Vec::from_iter(needed_ids);
        let update = jobs.content().run(move |store| {
            let kept_ids = store.owners()?.remove(OWNER).unwrap_or_default();

            // Only files that are in our store can be protected. The inputs of a workflow step may
            // still be on the node that ran the previous step.
            needed_ids.retain(|id| {
                kept_ids.contains(id) || store.missing(*id).is_ok_and(|missing| missing.is_empty())
            });

            if kept_ids == needed_ids {
                Ok(())
            } else if needed_ids.is_empty() {
                store.release(OWNER)
            } else {
                store.keep(OWNER, &needed_ids)
            }
        });
        if let Err(error) = update.await {
            tracing::warn!(%error, "files may be deleted before their jobs begin");
        }
    }
}

/// Fetches the input files of other members' schedules, so that these schedules can still run while
/// their owners are offline. Returns the ids of the inputs that this node now has.
async fn fetch_peer_inputs(jobs: &Jobs, group: &RaftGroup) -> Vec<ContentId> {
    let membership = jobs.consensus.membership().borrow().clone();
    let Some((_, membership)) = membership else {
        return Vec::new();
    };

    // Only nodes that are eligible to vote keep these copies, which normally excludes laptops. The
    // exception is a laptop that is the *partner* of the only voter, and covers for its schedules.
    let me = jobs.node();
    let keeps_inputs = membership.partner(me).is_some() || membership.electorate().contains(&me);
    if !keeps_inputs {
        return Vec::new();
    }

    let inputs: Vec<_> = group
        .read_tasks(ClusterState::schedule_inputs)
        .into_iter()
        .filter(|(_, owner)| *owner != me)
        .collect();
    let ids = inputs.iter().map(|(files, _)| *files).collect();
    let mut local_ids = jobs.content().find(me, ids).await;

    for (files, owner) in inputs {
        let is_needed = membership.alive.contains(&owner) && !local_ids.contains(&files);
        if is_needed && jobs.content().fetch(files, &[owner]).await.is_ok() {
            local_ids.push(files);
        }
    }

    local_ids
}
