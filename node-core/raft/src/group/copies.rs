//! Second replica of entries that a single voter commits.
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
    const PATIENCE: Duration = Duration::from_secs(1);

    pub(super) fn new(raft: &Raft, membership: watch::Receiver<MembershipSnapshot>) -> Self {
        Self { metrics: raft.metrics(), membership, lagging: BTreeSet::new() }
    }

    /// Waits until every reachable learner has the entry at `index` on disk.
    pub(super) async fn made(&mut self, index: u64, timing: &Timing) {
        let Self { metrics, membership, lagging: late } = self;
        let lacking = |metrics: &Metrics, late: &BTreeSet<RaftId>| {
            let members = metrics.membership_config.membership();
            if members.voter_ids().count() != 1 {
                return BTreeSet::new();
            }
            let membership = membership.borrow();
            let learners = members.learner_ids().filter(|id| {
                let node = members.get_node(id).map(|peer| peer.node());
                let there = node.is_some_and(|node| membership.alive.contains(&node));
                there && !late.contains(id) && matched(metrics, *id) < index
            });
            learners.collect::<BTreeSet<RaftId>>()
        };
        {
            let metrics = metrics.borrow();
            let before = index.saturating_sub(1);
            late.retain(|id| matched(&metrics, *id) < before);
        }
        let whole = metrics.wait_for(|metrics| lacking(metrics, late).is_empty());
        if timeout(timing.stretch(Self::PATIENCE), whole).await.is_err() {
            let missing = lacking(&metrics.borrow(), late);
            tracing::warn!(members = ?missing, "voter is reachable but does not replicate");
            late.extend(missing);
        }
    }
}

/// Index of the last entry on the disk of `member`, as far as the leader knows.
pub(super) fn matched(metrics: &Metrics, member: RaftId) -> u64 {
    let at = metrics.replication.as_ref().and_then(|replication| *replication.get(&member)?);
    at.map_or(0, |at| at.index)
}
