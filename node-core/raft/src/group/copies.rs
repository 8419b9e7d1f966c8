//! Makes a single voter wait until the learners have a copy of each entry.
//!
//! A cluster of two has only one voter, so that it keeps working while the other node is off. That
//! other node is a *learner*: it receives the log, but Raft does not wait for it. If the voter dies
//! for good, the cluster is recovered from the learner's log, and any entry that had not reached it
//! is lost. So as long as the learner is up, we wait for it before we acknowledge a proposal.

use std::{collections::BTreeSet, time::Duration};

use openraft::async_runtime::WatchReceiver as _;
use tokio::{sync::watch, time::timeout};

use super::voters::MembershipSnapshot;
use crate::{
    state_machine::Raft,
    timing::Timing,
    types::{Metrics, RaftId, Watched},
};

/// Waits for the disks of the learners, if there is a single voter.
pub(crate) struct LearnerAcks {
    metrics: Watched<Metrics>,
    membership: watch::Receiver<MembershipSnapshot>,
    /// Learners that missed the deadline, and have not caught up since.
    lagging: BTreeSet<RaftId>,
}

impl LearnerAcks {
    /// Timeout for a reachable learner to write an entry. It is several times the latency of a slow
    /// disk, and shorter than it takes to detect a dead machine.
    const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

    pub(super) fn new(raft: &Raft, membership: watch::Receiver<MembershipSnapshot>) -> Self {
        Self { metrics: raft.metrics(), membership, lagging: BTreeSet::new() }
    }

    /// Waits until every reachable learner has the entry at `index` on disk. Learners that are
    /// known to lag are not awaited.
    pub(super) async fn wait_for_entry(&mut self, index: u64, timing: &Timing) {
        let Self { metrics, membership, lagging } = self;

        // A learner that has caught up to the previous entry is awaited again.
        {
            let metrics = metrics.borrow_watched();
            let previous_index = index.saturating_sub(1);
            lagging.retain(|id| matched_index(&metrics, *id) < previous_index);
        }

        let replication = metrics
            .wait_until(|metrics| awaited_learners(metrics, membership, lagging, index).is_empty());
        if timeout(timing.stretch(Self::WRITE_TIMEOUT), replication)
            .await
            .is_err()
        {
            let missing = awaited_learners(&metrics.borrow_watched(), membership, lagging, index);
            tracing::warn!(members = ?missing, "learner is reachable but does not replicate");
            lagging.extend(missing);
        }
    }
}

/// Returns the live learners that lack the entry at `index`, except the `lagging` ones.
fn awaited_learners(
    metrics: &Metrics,
    membership: &watch::Receiver<MembershipSnapshot>,
    lagging: &BTreeSet<RaftId>,
    index: u64,
) -> BTreeSet<RaftId> {
    let members = metrics.membership_config.membership();
    // With several voters, a committed entry is on more than one disk already.
    if members.voter_ids().count() != 1 {
        return BTreeSet::new();
    }

    let membership = membership.borrow();
    let mut awaited = BTreeSet::new();
    for id in members.non_write_voter_ids() {
        let Some(peer) = members.get_node(&id) else { continue };

        let is_alive = membership.alive.contains(&peer.node());
        if is_alive && !lagging.contains(&id) && matched_index(metrics, id) < index {
            awaited.insert(id);
        }
    }

    awaited
}

/// Index of the last entry on the disk of `member`, as far as the leader knows; 0 if unknown.
pub(crate) fn matched_index(metrics: &Metrics, member: RaftId) -> u64 {
    let Some(replication) = &metrics.replication else {
        return 0;
    };

    match replication.get(&member) {
        Some(Some(log_id)) => log_id.index,
        _ => 0,
    }
}
