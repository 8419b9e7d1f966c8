//! Graceful leave: the remaining voters form a majority, and one of them takes the lead.
//!
//! openraft 0.9 has no leadership transfer; this module replaces that of Ongaro's dissertation
//! (2014, section 3.10). The leader rejects proposals and stops its heartbeats; after the end of
//! its lease, the voter with the longest log starts an election.

use std::{collections::BTreeSet, sync::atomic::Ordering, time::Duration};

use covey_types::NodeId;
use openraft::ChangeMembers;
use tokio::time::{Instant, sleep, timeout};

use super::{
    group::{
        RaftGroup, leader_of,
        voters::{MembershipSnapshot, VoterReconciler},
    },
    packet::{RaftRequest, RaftResponse},
    types::{Metrics, RaftId},
};

impl RaftGroup {
    /// Interval between two checks of the progress.
    const PAUSE: Duration = Duration::from_millis(50);
    /// Time that a voter has to start an election.
    const ELECTION_START_TIMEOUT: Duration = Duration::from_millis(200);

    /// Leaves like [`Self::leave`] before a sleep or a stop, unless this fixed computer is the only
    /// voter among portable ones: they would carry the vote out of the house.
    pub async fn leave_for_a_while(&self, limit: Duration) {
        let keeps_vote = {
            let membership = self.membership.borrow();
            let is_fixed = |node: &&NodeId| !membership.portable.contains(node);
            membership.members.keys().filter(is_fixed).eq([&self.me])
        };
        if !keeps_vote || voters(&self.raft.metrics().borrow()).len() > 1 {
            self.leave(limit).await;
        }
    }

    /// Gives up the vote and the leadership, so that the remaining members still have a majority.
    /// Returns on success, if no other member is up, or after `limit`.
    pub async fn leave(&self, limit: Duration) {
        let deadline = Instant::now() + limit;
        while Instant::now() < deadline {
            let metrics = self.raft.metrics().borrow().clone();
            let votes = voters(&metrics).contains(&self.id);
            // Without a majority, a transfer is impossible, and waiting is useless.
            if metrics.running_state.is_err() || !votes || !self.quorum(&metrics).is_reached() {
                return;
            }
            let left = deadline.saturating_duration_since(Instant::now());
            match leader_of(&metrics) {
                Some((id, _)) if id == self.id => {
                    let given_up = self.transfer_vote(self.id, left).await;
                    if given_up {
                        self.step_down(deadline).await;
                        return;
                    }
                }
                Some((id, node)) => {
                    let asked = self.calls.request(node, Some(id), RaftRequest::Leave, left);
                    if let Ok(RaftResponse::Left) = asked.await {
                        return;
                    }
                }
                None => {}
            }
            sleep(Self::PAUSE).await;
        }
    }

    /// As the leader, forms a majority without `leaver`. A spare with a complete log gets the vote.
    /// Without a spare, and if the other voters have no majority, only those that are up keep their
    /// vote. Returns `false` if the voters could not be changed now.
    async fn transfer_vote(&self, leaver: RaftId, limit: Duration) -> bool {
        let metrics = self.raft.metrics().borrow().clone();
        let before = voters(&metrics);
        let replication = metrics.replication.as_ref();
        let held =
            |id: RaftId| replication.and_then(|held| *held.get(&id)?).map_or(0, |at| at.index);
        let last = metrics.last_log_index.unwrap_or(0);
        let spare = self.best_successor(&metrics, |id| !before.contains(&id));
        let spare = spare.filter(|spare| held(*spare) + VoterReconciler::BEHIND >= last);
        let members = metrics.membership_config.membership();
        let up = |id: &RaftId| {
            members.get_node(id).is_some_and(|peer| self.is_reachable(*id, peer.node()))
        };
        let mut chosen: BTreeSet<RaftId> =
            before.iter().copied().filter(|id| *id != leaver).chain(spare).collect();
        let agree = |voters: usize| chosen.iter().filter(|id| up(id)).count() > voters / 2;
        if !before.contains(&leaver) || spare.is_none() && agree(before.len()) {
            return true;
        }
        if !agree(chosen.len()) {
            chosen.retain(up);
        }
        if chosen.is_empty() {
            return true;
        }
        self.leavers().insert(leaver);
        let change = ChangeMembers::ReplaceAllVoters(chosen.clone());
        match timeout(limit, self.raft.change_membership(change, true)).await {
            Ok(Ok(_)) => {
                tracing::info!(leaver, voters = ?chosen, "voters changed for one that leaves");
                return true;
            }
            Ok(Err(error)) => tracing::debug!(%error, "the vote was not given up"),
            Err(_) => tracing::debug!("the vote was not given up in time"),
        }
        false
    }

    /// As the leader, removes the vote of the leaving member `from`.
    pub(super) async fn remove_leaving_voter(&self, from: NodeId) -> RaftResponse {
        let metrics = self.raft.metrics().borrow().clone();
        if metrics.current_leader != Some(self.id) {
            return RaftResponse::NotLeader;
        }
        let mut members = metrics.membership_config.membership().nodes();
        let leaver = members.find(|(_, peer)| peer.node() == from).map(|(id, _)| *id);
        match leaver {
            Some(leaver) if !self.transfer_vote(leaver, self.ack_timeout()).await => {
                RaftResponse::Changing
            }
            Some(_) | None => RaftResponse::Left,
        }
    }

    /// Transfers the leadership to another voter, if one is reachable.
    async fn step_down(&self, deadline: Instant) {
        let metrics = self.raft.metrics().borrow().clone();
        let votes = voters(&metrics);
        let Some(next) = self.best_successor(&metrics, |id| votes.contains(&id) && id != self.id)
        else {
            return;
        };
        let peer = metrics.membership_config.membership().get_node(&next).copied();
        let Some(node) = peer.map(super::types::RaftNode::node) else { return };
        self.is_transferring.store(true, Ordering::Relaxed);
        self.raft.runtime_config().heartbeat(false);
        // Before that, no voter supports a new leader.
        sleep(Self::LEADER_LEASE + Self::PAUSE).await;
        while Instant::now() < deadline {
            let leader = self.raft.metrics().borrow().current_leader;
            if leader.is_some_and(|leader| leader != self.id) {
                tracing::info!(leader = ?node, "another leads the group");
                return;
            }
            let asked = self.calls.request(
                node,
                Some(next),
                RaftRequest::Stand,
                Self::ELECTION_START_TIMEOUT,
            );
            if let Err(error) = asked.await {
                tracing::debug!(%error, "the next leader does not stand");
            }
            // Another request would end the election that this one began.
            sleep(Self::PAUSE + self.calls.timing().delay()).await;
        }
        self.raft.runtime_config().heartbeat(true);
        self.is_transferring.store(false, Ordering::Relaxed);
    }

    /// Reachable member with the longest log among those that `will_do` accepts.
    fn best_successor(
        &self,
        metrics: &Metrics,
        will_do: impl Fn(RaftId) -> bool,
    ) -> Option<RaftId> {
        let MembershipSnapshot { alive, portable, .. } = self.membership.borrow().clone();
        let replication = metrics.replication.as_ref()?;
        let members = metrics.membership_config.membership().nodes();
        members
            .filter(|(id, peer)| will_do(**id) && alive.contains(&peer.node()))
            .max_by_key(|(id, peer)| {
                (replication.get(id).copied().flatten(), !portable.contains(&peer.node()))
            })
            .map(|(id, _)| *id)
    }
}

fn voters(metrics: &Metrics) -> BTreeSet<RaftId> {
    metrics.membership_config.membership().voter_ids().collect()
}
