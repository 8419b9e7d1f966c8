//! Input files of the jobs that this node submitted. They are protected from eviction until their
//! jobs or workflows have ended, or their schedules are removed.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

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
/// Owner of the files in the content store.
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
        let is_current = |group: &Arc<RaftGroup>| group.has_overlay() || !group.is_replaying();
        let Some(group) = consensus.group().filter(is_current) else { continue };
        let mut needed_ids =
            BTreeSet::from_iter(group.read_tasks(|state| state.job_inputs(jobs.node())));
        if group.has_overlay() {
            // An overlay has no workflows.
            needed_ids.extend(group.read_local(|state| state.job_inputs(jobs.node())).0);
        }
        needed_ids.extend(fetch_peer_inputs(&jobs, &group).await);
        let mut needed_ids = Vec::from_iter(needed_ids);
        let update = jobs.content().run(move |store| {
            let kept_ids = store.owners()?.remove(OWNER).unwrap_or_default();
            // The inputs of a workflow step may still be on the node that ran the previous step.
            let is_complete = |id| store.missing(id).is_ok_and(|missing| missing.is_empty());
            needed_ids.retain(|id| kept_ids.contains(id) || is_complete(*id));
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

/// Fetches the inputs of other members' schedules, which must run while their owners are absent.
/// Returns the inputs that this node has. A laptop keeps them only as the partner of the voter.
async fn fetch_peer_inputs(jobs: &Jobs, group: &RaftGroup) -> Vec<ContentId> {
    let membership = jobs.consensus.membership().borrow().clone();
    let Some((_, membership)) = membership else { return Vec::new() };
    let me = jobs.node();
    if membership.partner(me).is_none() && !membership.electorate().contains(&me) {
        return Vec::new();
    }

    let inputs = group.read_tasks(ClusterState::schedule_inputs).into_iter();
    let inputs: Vec<_> = inputs.filter(|(_, owner)| *owner != me).collect();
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
