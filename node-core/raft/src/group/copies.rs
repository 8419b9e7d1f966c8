//! Holds the responses of a single voter until a second disk has what they report.
//!
//! A cluster of two has only one voter, so that it keeps working while the other node is off. That
//! other node is a *learner*: it receives the log, but Raft does not wait for it. If the voter dies
//! for good, the cluster is recovered from the learner's log, and any entry that had not reached it
//! is lost. So responses to proposals and to linearizable reads wait for a learner that is up
//! (invariant G10 in the crate docs).
//!
//! Only the responses wait. The log goes on, so that leases are renewed meanwhile.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_cluster_logic::{cluster_state::Proposal, coordination::CoordinationCommand};
use covey_types::NodeId;
use openraft::async_runtime::WatchReceiver as _;
use parking_lot::Mutex;
use tokio::{
    sync::{mpsc, oneshot, watch},
    time::{Instant, timeout},
};

use super::{voters::MembershipSnapshot, votes_alone};
use crate::{
    peer_client::RaftCalls,
    state_machine::Raft,
    types::{Metrics, RaftId, Watched},
};

/// Time after which a learner that is up, but stores nothing, counts as *lagging*, and is no longer
/// awaited. It covers the stalls of an SD card. A full disk must not stop the voter for longer.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval at which a wait looks at the failure detector, which is no faster than this.
const LIVENESS_INTERVAL: Duration = Duration::from_millis(100);
/// Number of responses that may be queued before further ones block.
const QUEUE_CAPACITY: usize = 4_096;

/// Waits for the disks of the learners, if there is a single voter.
pub(super) struct LearnerAcks {
    learners: Learners,
    /// One task serves all waits, because every change of the metrics wakes each subscriber.
    queue: mpsc::Sender<HeldResponse>,
}

/// Response that waits for the entry at `index`.
struct HeldResponse {
    index: u64,
    deadline: Instant,
    release: oneshot::Sender<()>,
}

/// Progress and liveness of the learners; clones share the state.
#[derive(Clone)]
struct Learners {
    metrics: Watched<Metrics>,
    membership: watch::Receiver<MembershipSnapshot>,
    calls: Arc<RaftCalls>,
    /// Index of the entry whose deadline a learner has missed. It lags until it has that entry.
    missed: Arc<Mutex<BTreeMap<RaftId, u64>>>,
}

impl LearnerAcks {
    pub(super) fn new(
        raft: &Raft,
        membership: watch::Receiver<MembershipSnapshot>,
        calls: &Arc<RaftCalls>,
    ) -> Self {
        let metrics = raft.metrics();
        let learners =
            Learners { metrics, membership, calls: Arc::clone(calls), missed: Arc::default() };
        let (queue, responses) = mpsc::channel(QUEUE_CAPACITY);
        calls
            .tasks
            .spawn_critical("Raft copies", learners.clone().release_all(responses));
        Self { learners, queue }
    }

    /// Waits until the learners that are up, and do not lag, have the entry at `index` on disk.
    /// Returns `false` if Raft has stopped before that.
    pub(super) async fn wait_for_entry(&self, index: u64) -> bool {
        if self.learners.awaited(index).is_empty() {
            return true;
        }

        let (release, released) = oneshot::channel();
        let response = HeldResponse { index, deadline: Instant::now() + STALL_TIMEOUT, release };
        self.queue.send(response).await.is_ok() && released.await.is_ok()
    }

    /// Returns the nodes that are up, but lag.
    pub(super) fn lagging(&self) -> Vec<NodeId> {
        let metrics = self.learners.metrics.borrow_watched();
        let mut learners = self.learners.up(&metrics);
        learners.retain(|id, _| self.learners.lags(&metrics, *id));
        learners.into_values().collect()
    }
}

impl Learners {
    /// Releases the responses in order, until the queue closes.
    async fn release_all(mut self, mut responses: mpsc::Receiver<HeldResponse>) {
        // A wait goes on after its caller has timed out, or no stall would ever reach its deadline.
        while let Some(HeldResponse { index, deadline, release }) = responses.recv().await {
            if self.wait(index, deadline).await {
                // The caller may be gone.
                let _ = release.send(());
            }
        }
    }

    /// Waits until no learner is awaited for the entry at `index`; `false` if Raft stops first.
    async fn wait(&mut self, index: u64, deadline: Instant) -> bool {
        loop {
            let awaited = self.awaited(index);
            if awaited.is_empty() {
                return true;
            }

            if deadline <= Instant::now() {
                tracing::warn!(members = ?awaited, "learner is reachable but does not replicate");
                self.missed.lock().extend(awaited.into_iter().map(|id| (id, index)));
                return true;
            }

            if let Ok(Err(_)) = timeout(LIVENESS_INTERVAL, self.metrics.changed()).await {
                return false;
            }
        }
    }

    /// Returns the learners that are up and lack the entry at `index`, except lagging ones.
    fn awaited(&self, index: u64) -> BTreeSet<RaftId> {
        let metrics = self.metrics.borrow_watched();
        self.up(&metrics)
            .into_keys()
            .filter(|id| matched_index(&metrics, *id) < index && !self.lags(&metrics, *id))
            .collect()
    }

    fn lags(&self, metrics: &Metrics, id: RaftId) -> bool {
        let missed = self.missed.lock();
        missed
            .get(&id)
            .is_some_and(|index| matched_index(metrics, id) < *index)
    }

    /// Returns the learners that are up and should have the second copy.
    fn up(&self, metrics: &Metrics) -> BTreeMap<RaftId, NodeId> {
        // With several voters, a committed entry is on more than one disk already.
        if !votes_alone(metrics) {
            return BTreeMap::new();
        }

        let membership = self.membership.borrow();
        let mut learners = BTreeMap::new();
        for (&id, peer) in metrics.membership_config.membership().nodes() {
            let node = peer.node();
            // A suspect is down only seconds after the deadline of a proposal.
            let is_up = membership.alive.contains(&node) && !membership.suspect.contains(&node);
            // An observer must not be able to hold up the group.
            if is_up && membership.may_vote(node) && !self.calls.is_replaced(id) {
                learners.insert(id, node);
            }
        }

        // A laptop on weak Wi-Fi is worth the wait only if no fixed computer takes a copy.
        let is_fixed = |node: &NodeId| !membership.portable.contains(node);
        if learners.values().any(is_fixed) {
            learners.retain(|_, node| is_fixed(node));
        }
        learners
    }
}

/// Returns `true` if the response to `proposal` has to wait for a second disk.
///
/// A recovery restarts all leases and may refill a rate limit, so these proposals leave nothing that
/// could be missed. A delayed renewal, however, would stop an exclusive agent.
pub(super) fn needs_copy(proposal: &Proposal) -> bool {
    !matches!(
        proposal,
        Proposal::Quota(_)
            | Proposal::Coordination(
                CoordinationCommand::Renew { .. } | CoordinationCommand::Expire { .. }
            )
    )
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
