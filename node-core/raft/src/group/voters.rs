//! Reconciles the voters with the cluster: founds the Raft group, admits members, and adapts the
//! number of voters.
//!
//! Gossip decides who belongs to the cluster, and the leader makes the Raft group follow, one
//! change at a time. A new member starts as a *learner*, which receives the log without voting.
//! Once it has been online and caught up for a while (its *probation*), it is a *spare*, which may
//! be promoted to voter. *Portable* computers, such as laptops, may vanish at any moment, so they
//! vote only in a cluster without *fixed* (stationary) ones. *Observers*, whose role is read-only,
//! never vote.
//!
//! The same periodic task expires leases, and withdraws the lock and barrier requests of nodes that
//! are offline or have restarted.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Weak},
    time::Duration,
};

use covey_cluster_logic::coordination::{ActiveLease, CoordinationCommand};
use covey_node_logic::supervision::placement::steward;
use covey_os::timer;
use covey_types::{NodeId, certificate::Role, lease::LeaseHolder};
use openraft::{ChangeMembers, ServerState};
use tokio::{
    sync::watch,
    time::{Instant, sleep_until},
};

use super::{LeaseTime, RaftGroup, ack_age, copies::matched_index, leader_of, overlay::PeerLoss};
use crate::{
    packet::{RaftRequest, RaftResponse},
    state_machine::LogEnd,
    types::{Metrics, RaftId, RaftNode},
};

/// Membership of the cluster, as the Raft group needs it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MembershipSnapshot {
    /// Roles of all members, including this node.
    pub members: BTreeMap<NodeId, Role>,
    /// Live members, without this node.
    pub alive: BTreeSet<NodeId>,
    /// Live members that have been silent for a moment, and may soon count as down.
    pub suspect: BTreeSet<NodeId>,
    /// Members that have not stated a matching log version, other than the `refused` ones.
    pub unchecked: BTreeSet<NodeId>,
    /// Members that are online, but could apply the log differently. They are not `alive`.
    pub refused: BTreeSet<NodeId>,
    /// Members that are portable computers. They vote only in a cluster without fixed ones.
    pub portable: BTreeSet<NodeId>,
    /// Set if this node founded the cluster.
    pub founder: bool,
    /// Whether this node has caught up on gossip since it started or woke up.
    pub progress: PeerProgress,
    /// Current generation of the Raft group. A forced recovery replaces the group with a new one.
    pub generation: u64,
    /// Evidence that this node's [partner](Self::partner) is lost.
    pub peer_loss: PeerLoss,
}

impl MembershipSnapshot {
    /// Returns `true` if the node `me` is the steward for `key`, that is, the one member in charge
    /// of that work. It is chosen by rendezvous hashing among the live members except observers.
    /// Always `false` until this node has caught up on gossip.
    #[must_use]
    pub fn is_steward(&self, me: NodeId, key: &str) -> bool {
        self.progress == PeerProgress::Compared && self.steward(me, key) == Some(me)
    }

    /// Returns the two members that each run jobs and schedules when the other is lost; `None`
    /// unless the cluster has a single voter. Members that may vote are preferred, and among them
    /// fixed computers.
    pub(crate) fn pair(&self) -> Option<[NodeId; 2]> {
        if voters_for(self.electorate().len()) > 1 {
            return None;
        }

        let mut members: Vec<NodeId> = self.members.keys().copied().collect();
        members.sort_by_key(|node| (!self.may_vote(*node), self.portable.contains(node)));
        members.first_chunk().copied()
    }

    /// Returns the other half of the pair that covers for each other's jobs and schedules in a
    /// cluster with a single voter; `None` if `me` is not part of such a pair.
    #[must_use]
    pub fn partner(&self, me: NodeId) -> Option<NodeId> {
        match self.pair()? {
            [first, second] if first == me => Some(second),
            [first, second] if second == me => Some(first),
            _ => None,
        }
    }

    /// Returns the members among which the voters are chosen: the fixed computers that may vote,
    /// or the portable ones if there are none.
    #[must_use]
    pub fn electorate(&self) -> BTreeSet<NodeId> {
        let (portable, fixed): (BTreeSet<_>, BTreeSet<_>) = self
            .members
            .keys()
            .copied()
            .filter(|node| self.may_vote(*node))
            .partition(|node| self.portable.contains(node));

        if fixed.is_empty() { portable } else { fixed }
    }

    /// Returns `true` if the role of `node` allows it to vote and to lead.
    pub(crate) fn may_vote(&self, node: NodeId) -> bool {
        self.members.get(&node).is_some_and(|role| *role >= Role::Worker)
    }

    /// Steward for `key`, as the node `me` sees it.
    pub(crate) fn steward(&self, me: NodeId, key: &str) -> Option<NodeId> {
        steward(key, self.eligible_members(me))
    }

    /// Returns the live members without observers, as the node `me` sees them.
    pub fn eligible_members(&self, me: NodeId) -> impl Iterator<Item = NodeId> {
        self.members
            .iter()
            .filter(|(_, role)| **role != Role::Observer)
            .map(|(node, _)| *node)
            .filter(move |node| *node == me || self.alive.contains(node))
    }
}

/// Progress of catching up on gossip, which a node does by comparing its data with other members.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PeerProgress {
    /// The comparison is complete, or has timed out.
    #[default]
    Compared,
    /// The comparison is pending since the start. A node that was the only voter may have been
    /// replaced while it was down.
    Starting,
    /// The comparison is pending since the node resumed from sleep.
    Resuming,
}

/// Delays before a change of voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VoterThresholds {
    /// Time for which a learner must be online and caught up before it may become a voter.
    pub probation: Duration,
    /// Absence after which a voter is replaced.
    pub absence: Duration,
}

impl Default for VoterThresholds {
    /// Returns a probation of half a minute, which is longer than a restart takes, and an absence
    /// of one minute.
    fn default() -> Self {
        Self { probation: Duration::from_secs(30), absence: Duration::from_secs(60) }
    }
}

/// Reconciles the voters of one group until the Raft group is closed.
#[derive(Debug)]
pub(crate) struct VoterReconciler {
    group: Weak<RaftGroup>,
    thresholds: watch::Receiver<VoterThresholds>,
    /// Time since which each member has been online and caught up with the log.
    healthy_since: BTreeMap<RaftId, Instant>,
    /// Start of each member's absence.
    missing_since: BTreeMap<RaftId, Instant>,
    /// Revision at the last check of the leases.
    checked_revision: u64,
    /// Set once the queued requests of this node's earlier process are withdrawn.
    is_cleaned_up: bool,
    /// Raft id that each node reported.
    reported_ids: BTreeMap<NodeId, RaftId>,
    /// Last known leader.
    leader: Option<RaftId>,
    /// Earliest time at which nodes outside the Raft group are asked for their Raft id again.
    next_query_at: Instant,
    /// Earliest time at which all nodes are asked for their Raft id again.
    next_full_query_at: Instant,
    /// Earliest time at which a node with an empty store asks why it is not admitted.
    next_recovery_query_at: Instant,
}

/// Returns how many of `members` eligible nodes should be voters. Three voters survive the loss of
/// one, and five the loss of two. More would only add disks to wait for.
pub(crate) fn voters_for(members: usize) -> usize {
    match members {
        0..=2 => 1,
        3 | 4 => 3,
        _ => 5,
    }
}

impl VoterReconciler {
    const INTERVAL: Duration = Duration::from_millis(100);
    /// Upper bound of the time between two rounds while the node rests.
    const MAX_REST: Duration = Duration::from_millis(600);
    /// Intervals at which nodes outside the Raft group, and all nodes, are asked for their Raft id.
    /// A node that lost its store reports a new id.
    const QUERY_INTERVAL: Duration = Duration::from_millis(500);
    const FULL_QUERY_INTERVAL: Duration = Duration::from_secs(5);
    const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
    /// Number of entries by which a member may lag, and still count as caught up. The margin covers
    /// the entries in transit.
    pub(crate) const MAX_LAG: u64 = 100;
    /// Downtime after which a node's queued requests are withdrawn. The delay gives a new leader
    /// time to see every member.
    const WITHDRAW_DELAY: Duration = Duration::from_secs(2);
    /// Upper limit on a fixed computer's probation while a laptop is a voter. The laptop may vanish
    /// at any moment, so we wait only until a new member has told us whether it is a laptop too.
    const SHORT_PROBATION: Duration = Duration::from_secs(3);
    /// Timeout of a membership change.
    const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);

    pub(super) fn new(
        group: &Arc<RaftGroup>,
        thresholds: watch::Receiver<VoterThresholds>,
    ) -> Self {
        Self {
            group: Arc::downgrade(group),
            thresholds,
            healthy_since: BTreeMap::new(),
            missing_since: BTreeMap::new(),
            checked_revision: 0,
            is_cleaned_up: false,
            reported_ids: BTreeMap::new(),
            leader: None,
            next_query_at: Instant::now(),
            next_full_query_at: Instant::now(),
            // A healthy group admits a node sooner.
            next_recovery_query_at: Instant::now() + Self::FULL_QUERY_INTERVAL,
        }
    }

    pub(super) async fn run(mut self) {
        loop {
            let next_round_at = Instant::now() + Self::INTERVAL;
            let Some(group) = self.group.upgrade() else { return };
            let mut revision = group.revision();
            let mut role = group.role.clone();
            revision.mark_unchanged();
            role.mark_unchanged();

            let metrics = group.metrics();
            if metrics.running_state.is_err() {
                return;
            }

            self.reconcile(&group, &metrics).await;
            let may_rest = self.may_rest(&group, &metrics);
            // The wait must not keep the group alive.
            drop(group);

            if may_rest {
                // A change of the cluster's membership ends the rest of the node, and so this one.
                tokio::select! {
                    biased;
                    _ = timer::pause_lazily(Self::INTERVAL) => continue,
                    _ = revision.changed() => {}
                    _ = role.changed() => {}
                }
            }
            sleep_until(next_round_at).await;
        }
    }

    /// Returns `true` if the group works, and nothing urgent can become due during a rest.
    fn may_rest(&self, group: &RaftGroup, metrics: &Metrics) -> bool {
        let is_lease_ending = group
            .leases()
            .values()
            .any(|time| time.renewed_at.elapsed() + Self::MAX_REST >= time.duration);

        self.is_cleaned_up
            && metrics.current_leader.is_some()
            && ack_age(metrics) + Self::MAX_REST < RaftGroup::ACK_TIMEOUT
            && !is_lease_ending
    }

    /// Runs one round: first the duties of every member, and then the duties of this member's role.
    async fn reconcile(&mut self, group: &RaftGroup, metrics: &Metrics) {
        if metrics.current_leader != self.leader {
            self.leader = metrics.current_leader;
            let leader = leader_of(metrics).map(|(_, node)| node);
            tracing::info!(?leader, term = metrics.current_term, "Raft leader changed");
        }

        Self::update_eligibility(group, metrics);
        Self::update_clock(group, metrics);
        Self::purge_log(group, metrics).await;
        self.track_leases(group);
        self.withdraw_stale_requests(group, metrics).await;

        let is_founded = metrics.membership_config.membership().voter_ids().next().is_some();
        if !is_founded {
            self.initialize_group(group).await;
            self.find_recovery_source(group).await;
        } else if metrics.state == ServerState::Leader {
            Self::expire_leases(group).await;
            self.update_uptimes(group, metrics);
            self.withdraw_lost_requests(group, metrics).await;
            if let Some(change) = self.next_change(group, metrics).await {
                Self::apply_change(group, change).await;
            }
        } else {
            // Only the leader updates these times, so they would be stale when this node next
            // leads.
            self.healthy_since.clear();
            self.missing_since.clear();
            self.probe_voters(group, metrics).await;
        }
    }

    /// Allows elections only while this node knows the current membership, and reaches a majority.
    /// A node that is cut off would otherwise keep raising its term, and depose the leader when it
    /// returns (invariant G4 in the crate docs).
    fn update_eligibility(group: &RaftGroup, metrics: &Metrics) {
        let is_only_voter = metrics.membership_config.membership().voter_ids().count() == 1;
        let is_membership_current = match group.membership.borrow().progress {
            PeerProgress::Compared => true,
            PeerProgress::Starting => !is_only_voter,
            PeerProgress::Resuming => false,
        };

        let has_majority = group.quorum(metrics).is_reached();
        group.allow_elections(metrics, is_membership_current && has_majority);
    }

    /// Pauses the Raft clock, against which deadlines are measured, while proposals cannot succeed.
    fn update_clock(group: &RaftGroup, metrics: &Metrics) {
        // Being reachable is not enough: voters with a full disk are up, but acknowledge nothing.
        let accepts_proposals = group.check_quorum(metrics).is_ok();
        group
            .state
            .record_leader(accepts_proposals && metrics.current_leader.is_some());

        if !accepts_proposals {
            // A leader without a majority keeps its term, so its clock would keep running. The
            // restart excludes the outage from the Raft clock, like any other time without a
            // leader.
            group.clock.restart();
        }
    }

    /// Proposes a membership change. A failure is only logged, because the next round decides
    /// again.
    async fn apply_change(group: &RaftGroup, change: ChangeMembers<RaftId, RaftNode>) {
        tracing::info!(?change, "changing the Raft membership");

        let limit = group.scale_timeout(Self::CHANGE_TIMEOUT);
        let retain_as_learners = true;
        match tokio::time::timeout(limit, group.raft.change_membership(change, retain_as_learners))
            .await
        {
            Ok(Ok(_)) => {}
            Ok(Err(error)) => tracing::debug!(%error, "Raft membership change failed"),
            Err(_) => tracing::debug!("Raft membership change timed out"),
        }
    }

    /// As a non-leader, asks the live voters for their Raft ids. A voter that has lost its store is
    /// online, but has a new id, and must not count towards a majority.
    async fn probe_voters(&mut self, group: &RaftGroup, metrics: &Metrics) {
        let is_in_doubt = metrics.current_leader.is_none() || group.calls.any_replaced();
        let is_full_query_due = self.next_full_query_at <= Instant::now();
        let should_probe = is_full_query_due || (is_in_doubt && self.take_query_turn());
        if !should_probe {
            return;
        }
        self.next_full_query_at = Instant::now() + Self::FULL_QUERY_INTERVAL;

        let members = metrics.membership_config.membership();
        let alive = group.membership.borrow().alive.clone();
        let mut requests = Vec::new();
        for id in members.voter_ids() {
            if let Some(peer) = members.get_node(&id)
                && alive.contains(&peer.node())
            {
                requests.push(group.calls.request(
                    peer.node(),
                    Some(id),
                    RaftRequest::Identify,
                    Self::REQUEST_TIMEOUT,
                ));
            }
        }

        // The results are not needed here: `RaftCalls` records which members were replaced.
        futures::future::join_all(requests).await;
    }

    /// Shortens a log that has grown too large, by dropping the entries that the snapshot covers.
    /// If there are none, requests a new snapshot, so that a later round can drop more.
    async fn purge_log(group: &RaftGroup, metrics: &Metrics) {
        if group.log.bytes() <= RaftGroup::MAX_LOG_BYTES {
            return;
        }

        let trigger = group.raft.trigger();
        let result = match metrics.snapshot {
            Some(snapshot_id) if metrics.purged < Some(snapshot_id) => {
                trigger.purge_log(snapshot_id.index).await
            }
            _ => trigger.snapshot().await,
        };
        if let Err(error) = result {
            tracing::debug!(%error, "cannot compact the Raft log");
        }
    }

    /// Founds the Raft group, if this node founded the cluster and no other member has a group.
    async fn initialize_group(&mut self, group: &RaftGroup) {
        let membership = group.membership.borrow().clone();
        let peers: Vec<NodeId> = membership
            .members
            .keys()
            .copied()
            .filter(|node| *node != group.me)
            .collect();
        let all_up = peers.iter().all(|node| membership.alive.contains(node));
        if !membership.founder || !all_up || !self.take_query_turn() {
            return;
        }

        // A founder that has lost its store looks like a new one. To avoid founding a second group,
        // every other member must confirm that it has none (invariant G1 in the crate docs).
        let expected_raft_id = None;
        for node in peers {
            let response = group
                .calls
                .request(node, expected_raft_id, RaftRequest::Identify, Self::REQUEST_TIMEOUT)
                .await;
            if !matches!(response, Ok(RaftResponse::Identity { founded: false, .. })) {
                return;
            }
        }

        let founder = BTreeMap::from([(group.id, RaftNode::from(group.me))]);
        match group.raft.initialize(founder).await {
            Ok(()) => tracing::info!(cluster = ?group.cluster(), "initialised the Raft group"),
            Err(error) => tracing::debug!(%error, "cannot initialise the Raft group"),
        }
    }

    /// Looks for a member that waits for a recovery, without which nobody would admit this node.
    async fn find_recovery_source(&mut self, group: &RaftGroup) {
        if self.next_recovery_query_at <= Instant::now() {
            self.next_recovery_query_at = Instant::now() + Self::FULL_QUERY_INTERVAL;
            group.find_recovery_source().await;
        }
    }

    /// Rate-limits the queries for Raft ids: returns `true` at most once per `QUERY_INTERVAL`.
    fn take_query_turn(&mut self) -> bool {
        let now = Instant::now();
        let is_due = self.next_query_at <= now;
        if is_due {
            self.next_query_at = now + Self::QUERY_INTERVAL;
        }
        is_due
    }

    /// Updates `healthy_since` and `missing_since` for all members.
    fn update_uptimes(&mut self, group: &RaftGroup, metrics: &Metrics) {
        let now = Instant::now();
        let membership = group.membership.borrow();
        let last_index = metrics.last_log_index.unwrap_or(0);

        // The probation of a leaving member restarts, so that it does not get its vote back.
        let leavers = std::mem::take(&mut *group.leavers());
        self.healthy_since.retain(|id, _| !leavers.contains(id));

        let mut member_ids = BTreeSet::new();
        for (id, peer) in metrics.membership_config.membership().nodes() {
            member_ids.insert(*id);

            let is_up = *id == group.id || membership.alive.contains(&peer.node());
            if is_up {
                self.missing_since.remove(id);
            } else {
                self.missing_since.entry(*id).or_insert(now);
            }

            let is_caught_up =
                *id == group.id || matched_index(metrics, *id) + Self::MAX_LAG >= last_index;
            let has_whole_log = *id == group.id || !group.calls.redacted.lock().contains(id);
            if is_up && is_caught_up && has_whole_log {
                self.healthy_since.entry(*id).or_insert(now);
            } else {
                self.healthy_since.remove(id);
            }
        }

        self.healthy_since.retain(|id, _| member_ids.contains(id));
        self.missing_since.retain(|id, _| member_ids.contains(id));
    }

    /// Returns `true` if `node` left the cluster, or lost its store and no longer has the Raft id
    /// `id`.
    fn is_gone(&self, id: RaftId, node: NodeId, membership: &MembershipSnapshot) -> bool {
        let has_new_id = self
            .reported_ids
            .get(&node)
            .is_some_and(|reported_id| *reported_id != id);
        !membership.members.contains_key(&node) || has_new_id
    }

    /// Returns the next membership change, if one is due. If this leader has to give up its own
    /// vote, it does so right here, and returns `None`.
    async fn next_change(
        &mut self,
        group: &RaftGroup,
        metrics: &Metrics,
    ) -> Option<ChangeMembers<RaftId, RaftNode>> {
        let members = metrics.membership_config.membership();

        // A joint configuration remains if a former leader completed only the first step of a
        // change of voters. That change has to be completed first.
        if let [_, .., new_voters] = members.get_joint_config().as_slice() {
            return Some(ChangeMembers::ReplaceAllVoters(new_voters.clone()));
        }

        let membership = group.membership.borrow().clone();
        let voters: BTreeSet<RaftId> = members.voter_ids().collect();
        let nodes: BTreeMap<RaftId, NodeId> =
            members.nodes().map(|(id, peer)| (*id, peer.node())).collect();

        // Learners are added and removed before any voter changes.
        if self.take_query_turn()
            && let Some(newcomer) = self.find_learner(group, &nodes).await
        {
            return Some(ChangeMembers::AddNodes(BTreeMap::from([newcomer])));
        }

        let mut gone_learners = BTreeSet::new();
        for (&id, &node) in &nodes {
            if !voters.contains(&id) && self.is_gone(id, node, &membership) {
                gone_learners.insert(id);
            }
        }
        if !gone_learners.is_empty() {
            return Some(ChangeMembers::RemoveNodes(gone_learners));
        }

        // Observers must not vote, so a leader that was demoted to observer hands over its vote.
        if !membership.may_vote(group.me) {
            group.leave(Self::CHANGE_TIMEOUT).await;
            return None;
        }

        // Portable computers hand their votes to fixed ones as soon as possible.
        if let Some(fixed_voters) = self.fixed_voters(group, &membership, &nodes, &voters) {
            if fixed_voters.contains(&group.id) {
                return Some(ChangeMembers::ReplaceAllVoters(fixed_voters));
            }
            group.resign_for(fixed_voters, Self::CHANGE_TIMEOUT).await;
            return None;
        }

        self.next_voters(group, &membership, &nodes, &voters)
    }

    /// Returns the fixed computers that replace all `voters`; `None` unless a portable computer
    /// votes, and a fixed one is ready.
    fn fixed_voters(
        &self,
        group: &RaftGroup,
        membership: &MembershipSnapshot,
        nodes: &BTreeMap<RaftId, NodeId>,
        voters: &BTreeSet<RaftId>,
    ) -> Option<BTreeSet<RaftId>> {
        let has_portable_voter = voters
            .iter()
            .filter_map(|id| nodes.get(id))
            .any(|node| membership.portable.contains(node));
        if !has_portable_voter {
            return None;
        }

        let probation = self.thresholds.borrow().probation.min(Self::SHORT_PROBATION);
        let mut ready = Vec::new();
        for (&id, &node) in nodes {
            let is_eligible = !membership.portable.contains(&node)
                && membership.may_vote(node)
                && !self.is_gone(id, node, membership);
            if is_eligible && self.is_healthy_for(id, probation) {
                ready.push(id);
            }
        }
        if ready.is_empty() {
            return None;
        }

        // This leader comes first and the current voters next, so that as little as possible
        // changes.
        ready.sort_by_key(|id| (*id != group.id, !voters.contains(id)));
        ready.truncate(voters_for(ready.len()));
        Some(ready.into_iter().collect())
    }

    /// Returns `true` if the member has been online and caught up for at least `duration`.
    fn is_healthy_for(&self, id: RaftId, duration: Duration) -> bool {
        self.healthy_since
            .get(&id)
            .is_some_and(|since| since.elapsed() >= duration)
    }

    /// Returns `true` if the member has been absent for at least `duration`.
    fn is_missing_for(&self, id: RaftId, duration: Duration) -> bool {
        self.missing_since
            .get(&id)
            .is_some_and(|since| since.elapsed() >= duration)
    }

    /// Returns the next change of `voters`, if one is due. `nodes` lists voters and learners.
    fn next_voters(
        &self,
        group: &RaftGroup,
        membership: &MembershipSnapshot,
        nodes: &BTreeMap<RaftId, NodeId>,
        voters: &BTreeSet<RaftId>,
    ) -> Option<ChangeMembers<RaftId, RaftNode>> {
        let VoterThresholds { probation, absence } = *self.thresholds.borrow();
        let electorate = membership.electorate();
        let is_excluded = |id: &RaftId| match nodes.get(id) {
            Some(&node) => !membership.may_vote(node) || self.is_gone(*id, node, membership),
            None => true,
        };

        let mut spares: Vec<RaftId> = Vec::new();
        for (id, node) in nodes {
            let is_candidate =
                electorate.contains(node) && !voters.contains(id) && !is_excluded(id);
            if is_candidate && self.is_healthy_for(*id, probation) {
                spares.push(*id);
            }
        }
        // The longest uptime comes first.
        spares.sort_by_key(|id| self.healthy_since.get(id).copied());

        let lost_voter = voters
            .iter()
            .copied()
            .find(|id| is_excluded(id) || self.is_missing_for(*id, absence));
        let target_count = voters_for(electorate.len());

        let mut next_voters = voters.clone();
        match (lost_voter, spares.first()) {
            (Some(lost_voter), Some(spare)) => {
                next_voters.remove(&lost_voter);
                next_voters.insert(*spare);
            }
            // A voter that left the cluster, or became an observer, is removed without a
            // replacement.
            (Some(lost_voter), None) if is_excluded(&lost_voter) && voters.len() > 1 => {
                next_voters.remove(&lost_voter);
            }
            // Voters are added only if that reaches the target count, because an even number of
            // voters tolerates no additional failure.
            (None, Some(_))
                if voters.len() < target_count && voters.len() + spares.len() >= target_count =>
            {
                next_voters.extend(spares.iter().take(target_count - voters.len()));
            }
            // Surplus voters are removed one at a time, and the leader stays.
            (None, _) if voters.len() > target_count => {
                let surplus_voter = voters.iter().rev().find(|id| **id != group.id)?;
                next_voters.remove(surplus_voter);
            }
            _ => {}
        }

        if next_voters == *voters {
            return None;
        }
        Some(ChangeMembers::ReplaceAllVoters(next_voters))
    }

    /// Finds a live node outside the Raft group, which becomes a learner.
    async fn find_learner(
        &mut self,
        group: &RaftGroup,
        nodes: &BTreeMap<RaftId, NodeId>,
    ) -> Option<(RaftId, RaftNode)> {
        let now = Instant::now();
        let is_full_query_due = self.next_full_query_at <= now;
        if is_full_query_due {
            self.next_full_query_at = now + Self::FULL_QUERY_INTERVAL;
        }

        let group_nodes: BTreeSet<NodeId> = nodes.values().copied().collect();
        let alive = group.membership.borrow().alive.clone();
        for node in alive {
            // A full query includes the nodes in the group, which may have lost their store.
            if group_nodes.contains(&node) && !is_full_query_due {
                continue;
            }

            let expected_raft_id = None;
            let response = group
                .calls
                .request(node, expected_raft_id, RaftRequest::Identify, Self::REQUEST_TIMEOUT)
                .await;
            let Ok(RaftResponse::Identity { id, .. }) = response else {
                continue;
            };

            self.reported_ids.insert(node, id);
            if !nodes.contains_key(&id) {
                return Some((id, RaftNode::from(node)));
            }
        }

        None
    }

    /// Records when this node first sees each lease or renewal, by its monotonic clock.
    ///
    /// A new leader continues from the times that it recorded as a follower. These times are never
    /// earlier than the old leader's, so no lease expires too early.
    fn track_leases(&mut self, group: &RaftGroup) {
        let revision = *group.revision().borrow();
        if revision == self.checked_revision {
            return;
        }
        self.checked_revision = revision;

        let now = Instant::now();
        let (active_leases, _) =
            group.read_local(|state| state.coordination().leases().collect::<BTreeMap<_, _>>());

        let mut leases = group.leases();
        leases.retain(|lease, _| active_leases.contains_key(lease));
        for (lease, duration) in active_leases {
            leases.entry(lease).or_insert(LeaseTime { renewed_at: now, duration });
        }
    }

    /// Withdraws the lock and barrier requests that this node queued before it restarted, because
    /// nobody is waiting for them any more. This needs a leader, and a fully replayed log.
    async fn withdraw_stale_requests(&mut self, group: &RaftGroup, metrics: &Metrics) {
        let LogEnd { index, revision: startup_revision } = group.initial_end;
        if self.is_cleaned_up || metrics.current_leader.is_none() || group.applied() < index {
            return;
        }

        let stale_nodes = nodes_with_requests(group, |holder, since| {
            holder.node == group.me && since <= startup_revision
        });
        if stale_nodes.is_empty() {
            self.is_cleaned_up = true;
            return;
        }

        // After a failure, the next round tries again.
        self.is_cleaned_up = withdraw_requests_of(group, group.me, startup_revision).await;
    }

    /// Withdraws the lock and barrier requests of nodes that are offline or have left the group.
    async fn withdraw_lost_requests(&self, group: &RaftGroup, metrics: &Metrics) {
        let mut online_nodes = BTreeSet::from([group.me]);
        for (id, peer) in metrics.membership_config.membership().nodes() {
            if !self.is_missing_for(*id, Self::WITHDRAW_DELAY) {
                online_nodes.insert(peer.node());
            }
        }

        let revision = *group.revision().borrow();
        for node in nodes_with_requests(group, |holder, _| !online_nodes.contains(&holder.node)) {
            withdraw_requests_of(group, node, revision).await;
        }
    }

    /// Proposes the end of each expired lease.
    async fn expire_leases(group: &RaftGroup) {
        let now = Instant::now();
        let expired_leases: Vec<ActiveLease> = group
            .leases()
            .iter()
            .filter(|(_, time)| now.duration_since(time.renewed_at) >= time.duration)
            .map(|(lease, _)| lease.clone())
            .collect();

        // A lost node may have had a thousand exclusive agents. The proposals run concurrently, so
        // that one commit ends all their leases.
        let proposals =
            expired_leases
                .into_iter()
                .map(|ActiveLease { lock, token, renewed }| async move {
                    let command = CoordinationCommand::Expire { lock, token, renewed };
                    if let Err(error) = group.propose(command, None, Self::REQUEST_TIMEOUT).await {
                        tracing::debug!(%error, "cannot commit the expiry of a lease");
                    }
                });
        futures::future::join_all(proposals).await;
    }
}

/// Returns the nodes with a queued request that `filter` accepts. `filter` gets the holder and the
/// revision of the request.
fn nodes_with_requests(
    group: &RaftGroup,
    filter: impl Fn(&LeaseHolder, u64) -> bool,
) -> BTreeSet<NodeId> {
    let (nodes, _revision) = group.read_local(|state| {
        state
            .coordination()
            .waiting()
            .filter(|(holder, since)| filter(holder, *since))
            .map(|(holder, _)| holder.node)
            .collect()
    });
    nodes
}

/// Proposes to withdraw the requests that a node queued up to the revision `before`; returns `true`
/// if applied.
async fn withdraw_requests_of(group: &RaftGroup, node: NodeId, before: u64) -> bool {
    let command = CoordinationCommand::Depart { node, before };
    match group.propose(command, None, VoterReconciler::REQUEST_TIMEOUT).await {
        Ok(_) => true,
        Err(error) => {
            tracing::debug!(%error, ?node, "cannot commit the expiry of a wait");
            false
        }
    }
}
