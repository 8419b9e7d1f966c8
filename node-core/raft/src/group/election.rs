//! Election timer, with a pre-vote (Ongaro, 2014, section 9.6).
//!
//! openraft has a timer with a constant timeout, which we use only while there is a single voter.
//! With several voters, a node first asks the others whether they have lost contact with the
//! leader too, and starts an election only if a majority has. That way one slow or badly connected
//! node cannot depose a healthy leader.

use std::{
    collections::BTreeSet,
    sync::{
        Weak,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use covey_os::timer;
use futures::{StreamExt as _, stream::FuturesUnordered};
use openraft::{
    Instant as _, ServerState,
    raft::{VoteRequest, VoteResponse},
};
use tokio::{sync::watch, time::Instant};

use super::{RaftGroup, leader_of, votes_alone};
use crate::{
    packet::{RaftRequest, RaftResponse, RemoteError},
    timing::Timing,
    types::{Metrics, RaftId, ServerMetrics, Types},
};

/// Permission of a node to start elections.
#[derive(Debug, Default)]
pub(crate) struct Eligibility {
    /// Set if it may compete with other voters.
    is_allowed: AtomicBool,
    /// Set if it is the only voter, and may elect itself.
    is_allowed_alone: AtomicBool,
}

/// Interval of the timer.
const TICK_INTERVAL: Duration = Duration::from_millis(100);
/// Silence of the leader up to which the timer may rest. A rest takes at most 550 ms, so it ends
/// before [`Timing::MIN_ELECTION_TIMEOUT`].
const MAX_SILENCE_AT_REST: Duration = Duration::from_millis(250);
/// Limit of the exponential backoff: the timeout doubles after each election without a winner.
const MAX_DOUBLINGS: u32 = 3;

/// Starts elections until the Raft group is closed.
pub(super) async fn run(group: Weak<RaftGroup>, mut role: watch::Receiver<ServerMetrics>) {
    let mut failures = 0;
    let mut may_rest = false;
    let mut was_leader = false;
    let mut replaced_vote = None;

    loop {
        let stall = if may_rest {
            rest(&mut role).await
        } else {
            timer::pause(TICK_INTERVAL).await
        };
        let Some(group) = group.upgrade() else { return };
        let timing = group.calls.timing();
        // If this process was stalled, it could not have heard the leader, so that time must not
        // count as silence.
        timing.exclude_stall(stall);

        let metrics = group.metrics();
        if metrics.running_state.is_err() {
            return;
        }
        if metrics.current_leader.is_some() {
            failures = 0;
        }

        // The silence of a deposed leader begins now, and not with its last rest.
        let is_leader = metrics.state == ServerState::Leader;
        if is_leader || was_leader {
            timing.reset_silence();
        }
        was_leader = is_leader;
        may_rest = metrics.current_leader.is_some() && timing.silence() <= MAX_SILENCE_AT_REST;

        // The only voter need not wait for a leader that has passed its vote on, but the timer of
        // openraft would. One request is enough: after it, the vote is this node's own.
        let follows_former_voter =
            votes_alone(&metrics) && metrics.vote.leader_id.node_id != group.id;
        may_rest &= !follows_former_voter;
        if follows_former_voter
            && group.eligibility.is_allowed_alone.load(Ordering::Relaxed)
            && replaced_vote.replace(metrics.vote) != Some(metrics.vote)
        {
            group.start_election().await;
        }

        let base_timeout = group.election_timeout(&metrics) * (1 << failures);
        let timeout = base_timeout + jitter(base_timeout, group.id, metrics.current_term);
        if !group.is_election_due(timeout) || !group.wins_pre_vote(&metrics).await {
            continue;
        }

        // The leader may have sent a message during the pre-vote.
        if group.is_election_due(timeout) {
            failures = MAX_DOUBLINGS.min(failures + 1);
            group.start_election().await;
        }
    }
}

/// Waits for a wake-up of the node, or for a change of `role`. Returns for how long this process
/// may have been stalled.
async fn rest(role: &mut watch::Receiver<ServerMetrics>) -> Duration {
    let start = Instant::now();
    let lateness = tokio::select! {
        biased;
        lateness = timer::pause_lazily(TICK_INTERVAL) => lateness,
        Ok(()) = role.changed() => Duration::ZERO,
    };

    // A stall may have begun at any time during the rest.
    if lateness > TICK_INTERVAL {
        start.elapsed()
    } else {
        lateness
    }
}

/// Returns a jitter of up to a third of `timeout`, different for each member and term, so that two
/// voters seldom start an election at once (Ongaro and Ousterhout, 2014, section 5.2).
fn jitter(timeout: Duration, id: RaftId, term: u64) -> Duration {
    let hash = blake3::hash([id.to_le_bytes(), term.to_le_bytes()].as_flattened());
    let [share, ..] = *hash.as_bytes();
    timeout / 3 * u32::from(share) / u32::from(u8::MAX)
}

impl RaftGroup {
    /// Allows or forbids elections by this node.
    pub(super) fn allow_elections(&self, metrics: &Metrics, is_allowed: bool) {
        // A single voter uses the timer of openraft, and several voters use the timer in `run`.
        let is_alone = votes_alone(metrics);
        let is_allowed_alone = is_allowed && is_alone;
        let switch = &self.eligibility.is_allowed_alone;
        // Each call would wake openraft.
        if switch.swap(is_allowed_alone, Ordering::Relaxed) != is_allowed_alone {
            self.raft.runtime_config().elect(is_allowed_alone);
        }
        self.eligibility
            .is_allowed
            .store(is_allowed && !is_alone, Ordering::Relaxed);
    }

    /// Returns `true` if no leader was heard for `timeout`, and this node may start an election.
    fn is_election_due(&self, timeout: Duration) -> bool {
        self.calls.timing().silence() >= timeout
            && self.eligibility.is_allowed.load(Ordering::Relaxed)
    }

    /// Starts an election; returns `false` if Raft has stopped.
    pub(crate) async fn start_election(&self) -> bool {
        self.calls.timing().reset_silence();
        let with_pre_vote = false;
        self.raft.trigger().elect(with_pre_vote).await.is_ok()
    }

    /// Responds to a candidate. No vote is granted within [`Self::LEADER_LEASE`] of a leader's
    /// message.
    pub(crate) async fn vote(
        &self,
        mut request: VoteRequest<Types>,
    ) -> Result<VoteResponse<Types>, RemoteError> {
        let (vote, renewed_at) = self
            .raft
            .with_raft_state(|state| (*state.vote_ref(), state.vote_last_modified()))
            .await?;

        // openraft waives its own, far longer lease for a candidate whom the leader has named. It
        // still compares terms and logs, and only these make a vote safe.
        let is_lease_over = renewed_at.is_none_or(|at| at.elapsed() > Self::LEADER_LEASE);
        request.leadership_transfer_from = is_lease_over.then_some(vote);
        Ok(self.raft.vote(request).await?)
    }

    /// Returns `true` if this node has not heard from a leader for a while either, and the
    /// candidate's log is at least as recent as ours. `last` is its last entry's term and index.
    pub(crate) fn grants_pre_vote(&self, last: (u64, u64)) -> bool {
        let metrics = self.metrics();
        if metrics.running_state.is_err() || metrics.state == ServerState::Leader {
            return false;
        }

        let min_silence = self.election_timeout(&metrics) * 3 / 4;
        let is_leader_silent = self.calls.timing().silence() >= min_silence;
        is_leader_silent && last >= self.log.last()
    }

    /// Returns the time without a leader's message after which this node wants a new leader.
    fn election_timeout(&self, metrics: &Metrics) -> Duration {
        let timing = self.calls.timing();
        match leader_of(metrics) {
            Some((id, node)) if self.is_reachable(id, node) => timing.election_timeout(),
            // The leader is known to be unreachable, so there is no reason to wait longer.
            Some(_) => Timing::MIN_ELECTION_TIMEOUT,
            // Without a leader, allows time for a round of votes and the winner's first heartbeat.
            None => Self::VOTE_TIMEOUT + 2 * timing.delay(),
        }
    }

    /// Returns `true` if a majority of the voters would vote for this node.
    async fn wins_pre_vote(&self, metrics: &Metrics) -> bool {
        // A voter stays a candidate until it knows that its removal is committed: it may have the
        // longest log, while the others still need its vote (Ongaro, 2014, section 4.2.2).
        let members = metrics.membership_config.membership();
        let former_voters = metrics.committed_membership_config.voter_ids();
        if !members.voter_ids().chain(former_voters).any(|id| id == self.id) {
            return false;
        }

        let last = self.log.last();
        let mut responses = FuturesUnordered::new();
        for id in members.voter_ids().filter(|id| *id != self.id) {
            let Some(peer) = members.get_node(&id) else { continue };

            let request = RaftRequest::PreVote { last };
            let call = self.calls.request(peer.node(), Some(id), request, Self::VOTE_TIMEOUT);
            responses.push(async move { (id, call.await) });
        }

        let mut supporters = BTreeSet::from([self.id]);
        while let Some((id, response)) = responses.next().await {
            if matches!(response, Ok(RaftResponse::PreVote { is_granted: true })) {
                supporters.insert(id);
            }

            // During a membership change, both the old and the new voters must agree.
            let has_majority = members
                .get_joint_config()
                .iter()
                .all(|voters| 2 * voters.intersection(&supporters).count() > voters.len());
            if has_majority {
                return true;
            }
        }

        false
    }
}
