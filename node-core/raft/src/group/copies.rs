//! Makes a single voter wait until the learners have a copy of each entry.
//!
//! A cluster of two has one voter, so that the other node may be away. Entries acknowledged while
//! both nodes were up must survive the loss of the voter, or a forced recovery would lose them.

use std::{collections::BTreeSet, time::Duration};

use tokio::{sync::watch, time::timeout};

use super::voters::MembershipSnapshot;
use crate::{
    timing::Timing,
    types::{Metrics, Raft, RaftId},
};

/// Waits for the disks of the learners, if there is a single voter.
#[derive(Debug)]
pub(crate) struct LearnerAcks {
    metrics: watch::Receiver<Metrics>,
    membership: watch::Receiver<MembershipSnapshot>,
    /// Learners that missed the deadline, and have not caught up since.
    lagging: BTreeSet<RaftId>,
}

impl LearnerAcks {
    /// Timeout for a reachable learner to write an entry. It is several times the latency of a slow
    /// disk, and shorter than the detection of a dead machine.
    const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

    pub(super) fn new(raft: &Raft, membership: watch::Receiver<MembershipSnapshot>) -> Self {
        Self { metrics: raft.metrics(), membership, lagging: BTreeSet::new() }
    }

    /// Waits until every reachable learner has the entry at `index` on disk. Learners that are
    /// known to lag are not awaited.
    pub(super) async fn wait_for_entry(&mut self, index: u64, timing: &Timing) {
        let Self { metrics, membership, lagging } = self;
        let awaited_learners = |metrics: &Metrics, lagging: &BTreeSet<RaftId>| {
            let members = metrics.membership_config.membership();
            if members.voter_ids().count() != 1 {
                return BTreeSet::new();
            }
            let membership = membership.borrow();
            let learners = members.learner_ids().filter(|id| {
                let node = members.get_node(id).map(|peer| peer.node());
                let is_alive = node.is_some_and(|node| membership.alive.contains(&node));
                is_alive && !lagging.contains(id) && matched_index(metrics, *id) < index
            });
            learners.collect::<BTreeSet<RaftId>>()
        };
        {
            let metrics = metrics.borrow();
            let previous_index = index.saturating_sub(1);
            lagging.retain(|id| matched_index(&metrics, *id) < previous_index);
        }
        let replication = metrics.wait_for(|metrics| awaited_learners(metrics, lagging).is_empty());
        if timeout(timing.stretch(Self::WRITE_TIMEOUT), replication).await.is_err() {
            let missing = awaited_learners(&metrics.borrow(), lagging);
            tracing::warn!(members = ?missing, "voter is reachable but does not replicate");
            lagging.extend(missing);
        }
    }
}

/// Index of the last entry on the disk of `member`, as far as the leader knows.
pub(super) fn matched_index(metrics: &Metrics, member: RaftId) -> u64 {
    let log_id = metrics.replication.as_ref().and_then(|replication| *replication.get(&member)?);
    log_id.map_or(0, |log_id| log_id.index)
}
