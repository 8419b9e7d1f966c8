//! Lets a node leave gracefully, so that the others still have a majority and a leader.
//!
//! The node first hands its vote to a *spare*: a member that is no voter, but has an up-to-date
//! log. *Fixed* (stationary) computers are preferred to *portable* ones, such as laptops.
//!
//! A leader then hands over its leadership too (Ongaro, 2014, section 3.10). It rejects proposals
//! and stops its heartbeats. Once its lease has run out, it asks the voter with the longest log to
//! start an election.

use std::{collections::BTreeSet, sync::atomic::Ordering, time::Duration};

use covey_types::NodeId;
use openraft::{ChangeMembers, async_runtime::WatchReceiver as _};
use tokio::time::{Instant, sleep, timeout};

use super::{
    group::{
        RaftGroup,
        copies::matched_index,
        leader_of,
        voters::{MembershipSnapshot, VoterReconciler},
    },
    packet::{RaftRequest, RaftResponse},
    types::{Metrics, RaftId},
};

impl RaftGroup {
    /// Interval between two checks of the progress.
    const POLL_INTERVAL: Duration = Duration::from_millis(50);
    /// Time that a voter has to start an election.
    const ELECTION_START_TIMEOUT: Duration = Duration::from_millis(200);

    /// Leaves like [`Self::leave`] before a sleep or a stop.
    ///
    /// There is one exception. If this is the only voter, and a fixed computer, it does not hand
    /// its vote to a laptop, which might be carried away before this node returns.
    pub async fn leave_temporarily(&self, limit: Duration) {
        let has_successor = {
            let membership = self.membership.borrow();
            !membership.electorate().is_disjoint(&membership.alive)
        };

        if has_successor || voters(&self.metrics()).len() > 1 {
            self.leave(limit).await;
        }
    }

    /// Gives up the vote and the leadership, so that the remaining members still have a majority.
    /// Returns on success, if no other member is up, or after `limit`.
    pub async fn leave(&self, limit: Duration) {
        let deadline = Instant::now() + limit;
        while Instant::now() < deadline {
            let metrics = self.metrics();
            let is_voter = voters(&metrics).contains(&self.id);
            // Without a majority, a transfer is impossible, and waiting is useless.
            if metrics.running_state.is_err() || !is_voter || !self.quorum(&metrics).is_reached() {
                return;
            }

            let remaining = deadline.saturating_duration_since(Instant::now());
            match leader_of(&metrics) {
                Some((id, _)) if id == self.id => {
                    let is_vote_transferred = self.transfer_vote(self.id, remaining).await;
                    if is_vote_transferred {
                        self.step_down(deadline).await;
                        return;
                    }
                }
                Some((id, node)) => {
                    let call = self.calls.request(node, Some(id), RaftRequest::Leave, remaining);
                    if let Ok(RaftResponse::Left) = call.await {
                        return;
                    }
                }
                None => {}
            }

            sleep(Self::POLL_INTERVAL).await;
        }
    }

    /// As the leader, passes all votes to `new_voters`, and the leadership to one of them.
    pub(crate) async fn resign_for(&self, new_voters: BTreeSet<RaftId>, limit: Duration) {
        let retain_as_learners = true;
        let change = self
            .raft
            .change_membership(ChangeMembers::ReplaceAllVoters(new_voters), retain_as_learners);
        if matches!(timeout(limit, change).await, Ok(Ok(_))) {
            self.step_down(Instant::now() + limit).await;
        }
    }

    /// As the leader, changes the voters so that a majority remains without `leaver`. Returns
    /// `false` if the change failed and is worth retrying.
    ///
    /// A spare with a complete log takes over the vote. Without a spare, nothing changes if the
    /// other voters still form a majority. If even the new set has no reachable majority, its
    /// unreachable members lose their vote too.
    async fn transfer_vote(&self, leaver: RaftId, limit: Duration) -> bool {
        let metrics = self.metrics();
        let old_voters = voters(&metrics);
        if !old_voters.contains(&leaver) {
            return true;
        }

        let mut new_voters = old_voters.clone();
        new_voters.remove(&leaver);
        if let Some(spare) = self.find_spare(&metrics, leaver) {
            new_voters.insert(spare);
        } else if self.reachable_members(&metrics, &new_voters).count() > old_voters.len() / 2 {
            return true;
        }

        let reachable: BTreeSet<RaftId> = self.reachable_members(&metrics, &new_voters).collect();
        if reachable.len() <= new_voters.len() / 2 {
            new_voters = reachable;
        }
        // If nobody can take the vote, another attempt would not help.
        if new_voters.is_empty() {
            return true;
        }

        self.leavers().insert(leaver);
        let change = ChangeMembers::ReplaceAllVoters(new_voters.clone());
        let retain_as_learners = true;
        match timeout(limit, self.raft.change_membership(change, retain_as_learners)).await {
            Ok(Ok(_)) => {
                tracing::info!(
                    leaver,
                    voters = ?new_voters,
                    "removed a leaving node from the voters"
                );
                return true;
            }
            Ok(Err(error)) => {
                tracing::debug!(%error, "cannot remove the leaving node from the voters");
            }
            Err(_) => tracing::debug!("removal of the leaving node from the voters timed out"),
        }

        false
    }

    /// Returns the best member to take the vote of `leaver`, provided that its log is complete.
    fn find_spare(&self, metrics: &Metrics, leaver: RaftId) -> Option<RaftId> {
        let voter_ids = voters(metrics);
        let candidates = self.vote_candidates(metrics, leaver);
        let spare = self
            .best_successor(metrics, |id| candidates.contains(&id) && !voter_ids.contains(&id))?;

        let last_index = metrics.last_log_index.unwrap_or(0);
        let is_caught_up = matched_index(metrics, spare) + VoterReconciler::MAX_LAG >= last_index;
        if is_caught_up { Some(spare) } else { None }
    }

    /// Returns the reachable members that could take over the vote of `leaver`. Portable computers
    /// are included only if no fixed one is available.
    fn vote_candidates(&self, metrics: &Metrics, leaver: RaftId) -> BTreeSet<RaftId> {
        let members = metrics.membership_config.membership();
        let mut candidates: Vec<(RaftId, NodeId)> = members
            .nodes()
            .map(|(id, peer)| (*id, peer.node()))
            .filter(|(id, node)| *id != leaver && self.is_reachable(*id, *node))
            .filter(|(id, _)| !self.calls.redacted.lock().contains(id))
            .collect();

        let electorate = self.membership.borrow().electorate();
        if candidates.iter().any(|(_, node)| electorate.contains(node)) {
            candidates.retain(|(_, node)| electorate.contains(node));
        }

        candidates.into_iter().map(|(id, _)| id).collect()
    }

    /// As the leader, removes the vote of the leaving member `from`.
    pub(super) async fn remove_leaving_voter(&self, from: NodeId) -> RaftResponse {
        let metrics = self.metrics();
        if metrics.current_leader != Some(self.id) {
            return RaftResponse::NotLeader;
        }

        let members = metrics.membership_config.membership();
        let Some((&leaver, _)) = members.nodes().find(|(_, peer)| peer.node() == from) else {
            return RaftResponse::Left;
        };

        if self.transfer_vote(leaver, self.ack_timeout()).await {
            RaftResponse::Left
        } else {
            RaftResponse::MembershipChangePending
        }
    }

    /// Transfers the leadership to another voter, if one is reachable.
    async fn step_down(&self, deadline: Instant) {
        let metrics = self.metrics();
        let voter_ids = voters(&metrics);
        let Some(successor) =
            self.best_successor(&metrics, |id| voter_ids.contains(&id) && id != self.id)
        else {
            return;
        };
        let Some(peer) = metrics.membership_config.membership().get_node(&successor) else {
            return;
        };
        let node = peer.node();

        self.is_transferring.store(true, Ordering::Relaxed);
        self.raft.runtime_config().heartbeat(false);
        // Voters grant no vote until the lease of this leader has run out.
        sleep(Self::LEADER_LEASE + Self::POLL_INTERVAL).await;

        while Instant::now() < deadline {
            let leader = self.raft.metrics().borrow_watched().current_leader;
            if leader.is_some_and(|leader| leader != self.id) {
                tracing::info!(leader = ?node, "leadership was transferred");
                break;
            }

            let call = self.calls.request(
                node,
                Some(successor),
                RaftRequest::TimeoutNow,
                Self::ELECTION_START_TIMEOUT,
            );
            if let Err(error) = call.await {
                tracing::debug!(%error, "successor did not start an election");
            }

            // Gives the election time to finish; another request would restart it.
            sleep(Self::POLL_INTERVAL + self.calls.timing().delay()).await;
        }

        // Undo both switches, because this node may lead again, for example after it wakes up.
        self.raft.runtime_config().heartbeat(true);
        self.is_transferring.store(false, Ordering::Relaxed);
    }

    /// Returns the live member with the longest log among the members that may vote and that
    /// `is_eligible` accepts. Between equal logs, a fixed computer wins over a portable one.
    fn best_successor(
        &self,
        metrics: &Metrics,
        is_eligible: impl Fn(RaftId) -> bool,
    ) -> Option<RaftId> {
        let membership = self.membership.borrow().clone();
        let MembershipSnapshot { alive, portable, .. } = &membership;
        let replication = metrics.replication.as_ref()?;

        metrics
            .membership_config
            .membership()
            .nodes()
            .filter(|(id, peer)| is_eligible(**id) && alive.contains(&peer.node()))
            .filter(|(_, peer)| membership.may_vote(peer.node()))
            .max_by_key(|(id, peer)| {
                let last_replicated = replication.get(id).copied().flatten();
                let is_fixed = !portable.contains(&peer.node());
                (last_replicated, is_fixed)
            })
            .map(|(id, _)| *id)
    }
}

fn voters(metrics: &Metrics) -> BTreeSet<RaftId> {
    metrics.membership_config.membership().voter_ids().collect()
}
