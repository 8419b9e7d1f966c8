//! Files in the results of jobs.

use std::collections::{BTreeMap, BTreeSet};

use covey_state::cluster_state::ClusterState;
use covey_types::{ContentId, NodeId};
use futures::{StreamExt as _, stream};

use super::Jobs;

/// Files in the result of a job.
struct ResultFiles {
    job: u64,
    id: ContentId,
    /// Nodes that have had the files: those that ran and that submitted the job.
    nodes: [NodeId; 2],
}

/// Number of trees in one request to a node. Their ids take 32 KiB, half the maximum size of a
/// message.
const BATCH: usize = 1_000;
/// Number of concurrent requests, so that an unreachable node hardly delays the others.
const MAX_CONCURRENT: usize = 16;

impl Jobs {
    /// Returns the jobs whose result files are gone both from this node and from the nodes that ran
    /// them.
    pub(crate) async fn without_files(&self, jobs: Vec<u64>) -> BTreeSet<u64> {
        let Some(group) = self.consensus.group() else { return BTreeSet::new() };
        let mut files = group.read_tasks(|state| result_files(state, jobs));
        let ids: BTreeSet<ContentId> = files.iter().map(|file| file.id).collect();
        let here = self.find(self.node(), ids).await;
        files.retain(|file| !here.contains(&file.id));
        let mut elsewhere = BTreeMap::<NodeId, BTreeSet<ContentId>>::new();
        for ResultFiles { id, nodes, .. } in &files {
            for node in nodes.iter().filter(|node| **node != self.node()) {
                elsewhere.entry(*node).or_default().insert(*id);
            }
        }
        let found = stream::iter(elsewhere).map(|(node, ids)| self.find(node, ids));
        let found: Vec<BTreeSet<ContentId>> =
            found.buffer_unordered(MAX_CONCURRENT).collect().await;
        files.retain(|file| !found.iter().any(|ids| ids.contains(&file.id)));
        files.into_iter().map(|file| file.job).collect()
    }

    async fn find(&self, node: NodeId, ids: BTreeSet<ContentId>) -> BTreeSet<ContentId> {
        let ids: Vec<ContentId> = ids.into_iter().collect();
        let mut found = BTreeSet::new();
        for ids in ids.chunks(BATCH) {
            found.extend(self.content().find(node, ids.to_vec()).await);
        }
        found
    }
}

fn result_files(state: &ClusterState, jobs: Vec<u64>) -> Vec<ResultFiles> {
    let mut files = Vec::new();
    for job in jobs.into_iter().filter_map(|job| state.tasks().job(job, state.clock())) {
        let Some(result) = job.result else { continue };
        let nodes = [result.node, job.by];
        let ids = result.out.into_iter().chain(result.fetched);
        files.extend(ids.map(|id| ResultFiles { job: job.job, id, nodes }));
    }
    files
}
