//! Files in the results of jobs.
//!
//! A result in the cluster state holds only the ids of its files. The files themselves are in
//! content stores, which may have evicted them. This module finds the jobs to which that has
//! happened.

use std::collections::{BTreeMap, BTreeSet};

use covey_cluster_logic::cluster_state::ClusterState;
use covey_types::{ContentId, NodeId};
use futures::{StreamExt as _, stream};

use super::Jobs;

/// Files in the result of a job.
struct ResultFiles {
    job: u64,
    id: ContentId,
    /// Nodes that may have the files: the one that ran the job, and the one that submitted it.
    nodes: [NodeId; 2],
}

/// Number of content ids in one request to a node. They take 32 KiB, half the limit of a message.
const BATCH_SIZE: usize = 1_000;
/// Number of concurrent requests, so that an unreachable node hardly delays the others.
const MAX_CONCURRENT_REQUESTS: usize = 16;

impl Jobs {
    /// Returns the jobs whose result files are gone from this node, and from the nodes that ran and
    /// submitted them.
    pub(crate) async fn without_files(&self, jobs: Vec<u64>) -> BTreeSet<u64> {
        let Some(group) = self.consensus.group() else {
            return BTreeSet::new();
        };
        let mut files = group.read_tasks(|state| result_files(state, jobs));

        let ids: BTreeSet<ContentId> = files.iter().map(|file| file.id).collect();
        let local_ids = self.find(self.node(), ids).await;
        files.retain(|file| !local_ids.contains(&file.id));

        // Other nodes are asked only for the files that this node lacks.
        let mut ids_by_node = BTreeMap::<NodeId, BTreeSet<ContentId>>::new();
        for ResultFiles { id, nodes, .. } in &files {
            for node in nodes.iter().filter(|node| **node != self.node()) {
                ids_by_node.entry(*node).or_default().insert(*id);
            }
        }

        let remote_ids: Vec<BTreeSet<ContentId>> = stream::iter(ids_by_node)
            .map(|(node, ids)| self.find(node, ids))
            .buffer_unordered(MAX_CONCURRENT_REQUESTS)
            .collect()
            .await;

        files.retain(|file| !remote_ids.iter().any(|ids| ids.contains(&file.id)));
        files.into_iter().map(|file| file.job).collect()
    }

    /// Returns the subset of `ids` that `node` has.
    async fn find(&self, node: NodeId, ids: BTreeSet<ContentId>) -> BTreeSet<ContentId> {
        let ids: Vec<ContentId> = ids.into_iter().collect();

        let mut present_ids = BTreeSet::new();
        for batch in ids.chunks(BATCH_SIZE) {
            present_ids.extend(self.content().find(node, batch.to_vec()).await);
        }

        present_ids
    }
}

/// Lists the stored output and the fetched files of the jobs that have a result.
fn result_files(state: &ClusterState, jobs: Vec<u64>) -> Vec<ResultFiles> {
    let mut files = Vec::new();
    for job in jobs
        .into_iter()
        .filter_map(|job| state.tasks().job(job, state.clock()))
    {
        let Some(result) = job.result else { continue };

        let nodes = [result.node, job.by];
        let ids = result.out.into_iter().chain(result.fetched);
        files.extend(ids.map(|id| ResultFiles { job: job.job, id, nodes }));
    }

    files
}
