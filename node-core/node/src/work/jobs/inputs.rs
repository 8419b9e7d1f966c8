//! Files for jobs of this node's users: kept until the jobs, or their workflows, have ended, and
//! their schedules are removed.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use covey_core::Input;
use covey_raft::{ConsensusHandle, RaftGroup};
use covey_state::cluster_state::ClusterState;
use covey_types::ContentId;
use tokio::sync::mpsc;

use super::Jobs;
use crate::base::ticks::Ticks;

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
        // Without a current state, the open jobs are unknown.
        let is_current = |group: &Arc<RaftGroup>| group.has_overlay() || !group.is_replaying();
        let Some(group) = consensus.group().filter(is_current) else { continue };
        let mut needed =
            BTreeSet::from_iter(group.read_tasks(|state| state.job_inputs(jobs.node())));
        if group.has_overlay() {
            // An overlay has no workflows.
            needed.extend(group.read_local(|state| state.job_inputs(jobs.node())).0);
        }
        needed.extend(fetch_peer_inputs(&jobs, &group).await);
        let mut needed = Vec::from_iter(needed);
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

/// Fetches the files of the other member's schedules in a cluster of two, since this node runs them
/// after the loss of that member. Returns those that are here.
async fn fetch_peer_inputs(jobs: &Jobs, group: &RaftGroup) -> Vec<ContentId> {
    let membership = jobs.consensus.membership().borrow().clone();
    let Some((_, membership)) = membership else { return Vec::new() };
    let Some(peer) = membership.only_peer(jobs.node()) else { return Vec::new() };
    let inputs = group.read_tasks(ClusterState::schedule_inputs).into_iter();
    let inputs: Vec<ContentId> =
        inputs.filter_map(|(files, owner)| (owner == peer).then_some(files)).collect();
    let mut here = jobs.content().find(jobs.node(), inputs.clone()).await;
    for files in inputs.into_iter().filter(|_| membership.alive.contains(&peer)) {
        if !here.contains(&files) && jobs.content().fetch(files, &[peer]).await.is_ok() {
            here.push(files);
        }
    }
    here
}
