//! Reconciles the voters with the cluster: founds the Raft group, admits members, and adapts the
//! number of voters.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Weak},
    time::Duration,
};

use covey_core::supervision::placement::steward;
use covey_state::{
    cluster_state::ClusterState,
    coordination::{ActiveLease, CoordinationCommand},
};
use covey_types::{NodeId, certificate::Role, lease::LeaseHolder};
use openraft::{ChangeMembers, ServerState};
use tokio::{
    sync::watch,
    time::{Instant, MissedTickBehavior},
};

use super::{RaftGroup, copies::matched, leader_of, overlay::PeerLoss};
use crate::{
    packet::{RaftRequest, RaftResponse},
    state::AppliedEnd,
    types::{Metrics, RaftId, RaftNode},
};

/// Membership of the cluster, as the Raft group needs it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MembershipSnapshot {
    /// Roles of all members, including this node.
    pub members: BTreeMap<NodeId, Role>,
    /// Live members, without this node.
    pub alive: BTreeSet<NodeId>,
    /// Members that are portable computers; they vote only for lack of fixed ones.
    pub portable: BTreeSet<NodeId>,
    pub founder: bool,
    /// Progress of this node's anti-entropy.
    pub progress: PeerProgress,
    /// Current generation of the cluster's Raft group.
    pub generation: u64,
    /// Evidence about the other member of a cluster of two.
    pub peer_loss: PeerLoss,
}

impl MembershipSnapshot {
    /// Returns `true` if the node `me` is the steward for `key`: selected among the live members,
    /// without observers. Always `false` until this node has compared its data with the other
    /// members.
    #[must_use]
    pub fn is_steward(&self, me: NodeId, key: &str) -> bool {
        self.progress == PeerProgress::Compared && self.steward(me, key) == Some(me)
    }

    /// Returns the other member of a cluster of two, as the node `me` sees it.
    #[must_use]
    pub fn only_peer(&self, me: NodeId) -> Option<NodeId> {
        self.members.keys().copied().find(|node| *node != me).filter(|_| self.members.len() == 2)
    }

    /// Steward for `key`, as the node `me` sees it.
    pub(crate) fn steward(&self, me: NodeId, key: &str) -> Option<NodeId> {
        steward(key, self.able_members(me))
    }

    /// Returns the live members without observers, as the node `me` sees them.
    pub fn able_members(&self, me: NodeId) -> impl Iterator<Item = NodeId> {
        let up = move |node: &NodeId| *node == me || self.alive.contains(node);
        let eligible =
            self.members.iter().filter(move |(node, role)| up(node) && **role != Role::Observer);
        eligible.map(|(node, _)| *node)
    }
}

/// Progress of the comparison of shared data with the other members.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PeerProgress {
    /// Complete, or the time for it has passed.
    #[default]
    Compared,
    /// Pending since the start: a node that is the only voter may have been replaced while it was
    /// away.
    Starting,
    /// Pending since the node resumed from sleep.
    Waking,
}

/// Delays before a change of voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VoterThresholds {
    /// Uptime with a complete log after which a learner may vote.
    pub probation: Duration,
    /// Absence after which a voter is replaced.
    pub absence: Duration,
}

impl Default for VoterThresholds {
    /// Half a minute, longer than a restart, and a minute.
    fn default() -> Self {
        Self { probation: Duration::from_secs(30), absence: Duration::from_secs(60) }
    }
}

/// Reconciles the voters of one group until the Raft group is closed.
#[derive(Debug)]
pub(crate) struct VoterReconciler {
    group: Weak<RaftGroup>,
    thresholds: watch::Receiver<VoterThresholds>,
    /// Start of each member's uptime with a complete log.
    healthy: BTreeMap<RaftId, Instant>,
    /// Start of each member's absence.
    missing: BTreeMap<RaftId, Instant>,
    /// Revision at the last check of the leases.
    checked_revision: u64,
    /// Set once the queued requests of this node's earlier process are withdrawn.
    is_cleaned_up: bool,
    /// Raft id that each node reported.
    reported_ids: BTreeMap<NodeId, RaftId>,
    /// Last known leader.
    leader: Option<RaftId>,
    /// Time of the next request to nodes outside the Raft group, and to all nodes.
    query_at: (Instant, Instant),
}

/// Number of voters for a cluster of `members` nodes: tolerates the loss of one of three and two of
/// five. More voters would only add disks to wait for.
pub(crate) fn voters_for(members: usize) -> usize {
    match members {
        0..=2 => 1,
        3 | 4 => 3,
        _ => 5,
    }
}

impl VoterReconciler {
    const INTERVAL: Duration = Duration::from_millis(100);
    /// Intervals at which nodes outside the Raft group, and all nodes, are asked for their Raft id.
    /// A node that lost its store reports a new id.
    const ASK_INTERVAL: Duration = Duration::from_millis(500);
    const ASK_ALL_INTERVAL: Duration = Duration::from_secs(5);
    const ASK_TIMEOUT: Duration = Duration::from_secs(1);
    /// Entries in transit, which a member with a complete log may lack.
    pub(crate) const BEHIND: u64 = 100;
    /// Downtime after which a node's queued requests are withdrawn. The delay gives a new leader
    /// time to see every member.
    const GONE: Duration = Duration::from_secs(2);
    /// Timeout of a membership change.
    const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);

    pub(super) fn new(
        group: &Arc<RaftGroup>,
        thresholds: watch::Receiver<VoterThresholds>,
    ) -> Self {
        let (healthy, missing, numbers, leader, looked_at, awake) = Default::default();
        let ask_at = (Instant::now(), Instant::now());
        Self {
            group: Arc::downgrade(group),
            thresholds,
            healthy,
            missing,
            checked_revision: looked_at,
            is_cleaned_up: awake,
            reported_ids: numbers,
            leader,
            query_at: ask_at,
        }
    }

    pub(super) async fn run(mut self) {
        let mut tick = tokio::time::interval(Self::INTERVAL);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tick.tick().await;
            let Some(group) = self.group.upgrade() else { return };
            let metrics = group.raft.metrics().borrow().clone();
            if metrics.running_state.is_err() {
                return;
            }
            self.reconcile(&group, &metrics).await;
        }
    }

    async fn reconcile(&mut self, group: &RaftGroup, metrics: &Metrics) {
        if metrics.current_leader != self.leader {
            self.leader = metrics.current_leader;
            let leader = leader_of(metrics).map(|(_, node)| node);
            tracing::info!(?leader, term = metrics.current_term, "leader of the group changed");
        }
        let alone = metrics.membership_config.membership().voter_ids().count() == 1;
        let knows = match group.membership.borrow().progress {
            PeerProgress::Compared => true,
            PeerProgress::Starting => !alone,
            PeerProgress::Waking => false,
        };
        let has_majority = group.quorum(metrics).is_reached();
        group.allow_elections(metrics, knows && has_majority);
        // Voters with a full disk are up, and acknowledge nothing.
        let accepts_proposals = group.check_quorum(metrics).is_ok();
        group.state.note_leader(accepts_proposals && metrics.current_leader.is_some());
        if !accepts_proposals {
            // A leader without a majority keeps its term, and its outage counts no more than others.
            group.clock.restart();
        }
        Self::purge_log(group, metrics).await;
        self.watch_leases(group);
        self.withdraw_stale_requests(group, metrics).await;
        if metrics.membership_config.membership().voter_ids().next().is_none() {
            self.found(group).await;
        } else if metrics.state == ServerState::Leader {
            Self::expire(group).await;
            self.update_uptimes(group, metrics);
            self.withdraw_lost_requests(group, metrics).await;
            if let Some(change) = self.change(group, metrics).await {
                tracing::info!(?change, "changing the members of the group");
                let changed = group.raft.change_membership(change, true);
                match tokio::time::timeout(group.stretch(Self::CHANGE_TIMEOUT), changed).await {
                    Ok(Ok(_)) => {}
                    Ok(Err(error)) => tracing::debug!(%error, "members not changed"),
                    Err(_) => tracing::debug!("members not changed in time"),
                }
            }
        } else {
            self.healthy.clear();
            self.missing.clear();
            self.probe_voters(group, metrics).await;
        }
    }

    /// Asks the reachable voters for their Raft ids. A voter with an emptied disk has a new id, and
    /// does not count towards a majority. The leader detects such voters by itself.
    async fn probe_voters(&mut self, group: &RaftGroup, metrics: &Metrics) {
        let doubtful = metrics.current_leader.is_none() || group.calls.any_replaced();
        let all = self.query_at.1 <= Instant::now();
        if !(all || doubtful && self.is_query_due()) {
            return;
        }
        self.query_at.1 = Instant::now() + Self::ASK_ALL_INTERVAL;
        let members = metrics.membership_config.membership();
        let voters = members.voter_ids().filter_map(|id| Some((id, members.get_node(&id)?.node())));
        let alive = group.membership.borrow().alive.clone();
        let asked = voters.filter(|(_, node)| alive.contains(node)).map(|(id, node)| {
            group.calls.request(node, Some(id), RaftRequest::Who, Self::ASK_TIMEOUT)
        });
        // `Calls` records the responses.
        drop(futures::future::join_all(asked).await);
    }

    /// Purges the start of a log that is too long, up to the snapshot; if that frees no entries,
    /// requests the next snapshot.
    async fn purge_log(group: &RaftGroup, metrics: &Metrics) {
        if group.log.bytes() <= RaftGroup::LOG_BYTES {
            return;
        }
        let trigger = group.raft.trigger();
        let asked = match metrics.snapshot {
            Some(at) if metrics.purged < Some(at) => trigger.purge_log(at.index).await,
            Some(_) | None => trigger.snapshot().await,
        };
        if let Err(error) = asked {
            tracing::debug!(%error, "the log was not shortened");
        }
    }

    /// Founds the Raft group, if this node founded the cluster and no other member has a group.
    async fn found(&mut self, group: &RaftGroup) {
        let membership = group.membership.borrow().clone();
        let others: Vec<NodeId> =
            membership.members.keys().copied().filter(|node| *node != group.me).collect();
        let all_up = others.iter().all(|node| membership.alive.contains(node));
        if !membership.founder || !all_up || !self.is_query_due() {
            return;
        }
        for node in others {
            match group.calls.request(node, None, RaftRequest::Who, Self::ASK_TIMEOUT).await {
                Ok(RaftResponse::Who { founded: false, .. }) => {}
                Ok(_) | Err(_) => return,
            }
        }
        let founder = BTreeMap::from([(group.id, RaftNode::from(group.me))]);
        match group.raft.initialize(founder).await {
            Ok(()) => tracing::info!(cluster = ?group.cluster(), "group founded"),
            Err(error) => tracing::debug!(%error, "group not founded"),
        }
    }

    fn is_query_due(&mut self) -> bool {
        let now = Instant::now();
        let due = self.query_at.0 <= now;
        if due {
            self.query_at.0 = now + Self::ASK_INTERVAL;
        }
        due
    }

    /// Records the start of each member's uptime with a complete log, or of its absence.
    fn update_uptimes(&mut self, group: &RaftGroup, metrics: &Metrics) {
        let now = Instant::now();
        let membership = group.membership.borrow();
        let last = metrics.last_log_index.unwrap_or(0);
        let mut there = BTreeSet::new();
        let leavers = std::mem::take(&mut *group.leavers());
        self.healthy.retain(|id, _| !leavers.contains(id));
        for (id, peer) in metrics.membership_config.membership().nodes() {
            there.insert(*id);
            let up = *id == group.id || membership.alive.contains(&peer.node());
            if up {
                self.missing.remove(id);
            } else {
                self.missing.entry(*id).or_insert(now);
            }
            if *id == group.id || up && matched(metrics, *id) + Self::BEHIND >= last {
                self.healthy.entry(*id).or_insert(now);
            } else {
                self.healthy.remove(id);
            }
        }
        self.healthy.retain(|id, _| there.contains(id));
        self.missing.retain(|id, _| there.contains(id));
    }

    /// Returns the next membership change, if one is due.
    async fn change(
        &mut self,
        group: &RaftGroup,
        metrics: &Metrics,
    ) -> Option<ChangeMembers<RaftId, RaftNode>> {
        let members = metrics.membership_config.membership();
        // A former leader completed only half of a change of voters.
        if let [_, .., wanted] = members.get_joint_config().as_slice() {
            return Some(ChangeMembers::ReplaceAllVoters(wanted.clone()));
        }
        let membership = group.membership.borrow().clone();
        let voters: BTreeSet<RaftId> = members.voter_ids().collect();
        let nodes: BTreeMap<RaftId, NodeId> =
            members.nodes().map(|(id, peer)| (*id, peer.node())).collect();
        if self.is_query_due()
            && let Some(newcomer) = self.find_learner(group, &nodes).await
        {
            return Some(ChangeMembers::AddNodes(BTreeMap::from([newcomer])));
        }
        // The node left the cluster, or lost its store and has a new Raft id.
        let gone = |id: &RaftId| {
            nodes.get(id).is_none_or(|node| {
                let renumbered = self.reported_ids.get(node).is_some_and(|number| number != id);
                !membership.members.contains_key(node) || renumbered
            })
        };
        let strangers: BTreeSet<RaftId> =
            nodes.keys().filter(|id| gone(id) && !voters.contains(id)).copied().collect();
        if !strangers.is_empty() {
            return Some(ChangeMembers::RemoveNodes(strangers));
        }
        let now = Instant::now();
        let VoterThresholds { probation, absence } = *self.thresholds.borrow();
        let since = |times: &BTreeMap<RaftId, Instant>, id: &RaftId, span| {
            times.get(id).is_some_and(|at| now.duration_since(*at) >= span)
        };
        let mut spares: Vec<RaftId> = nodes
            .keys()
            .filter(|id| !voters.contains(id) && since(&self.healthy, id, probation))
            .copied()
            .collect();
        let is_portable =
            |id: &RaftId| nodes.get(id).is_some_and(|node| membership.portable.contains(node));
        // Fixed computers first, then the longest uptime.
        spares.sort_by_key(|id| (is_portable(id), self.healthy.get(id).copied()));
        let lost = voters.iter().find(|id| gone(id) || since(&self.missing, id, absence)).copied();
        let wanted = voters_for(membership.members.len());
        let mut chosen = voters.clone();
        match (lost, spares.first()) {
            (Some(lost), Some(spare)) => {
                chosen.remove(&lost);
                chosen.insert(*spare);
            }
            // A voter that left the cluster is removed without a replacement.
            (Some(lost), None) if gone(&lost) && voters.len() > 1 => {
                chosen.remove(&lost);
            }
            // Only three of four members vote, because an even number of voters tolerates no
            // additional failure.
            (None, Some(_)) if voters.len() < wanted && voters.len() + spares.len() >= wanted => {
                chosen.extend(spares.iter().take(wanted - voters.len()));
            }
            (None, _) if voters.len() > wanted => {
                let last = voters.iter().rev().find(|id| **id != group.id)?;
                chosen.remove(last);
            }
            // A portable computer passes its vote to a fixed one, and the leader its lead with it.
            (None, Some(spare)) if !is_portable(spare) => {
                match voters.iter().find(|id| is_portable(id)) {
                    Some(id) if *id == group.id => group.leave(Self::CHANGE_TIMEOUT).await,
                    Some(id) => {
                        chosen.remove(id);
                        chosen.insert(*spare);
                    }
                    None => {}
                }
            }
            _ => {}
        }
        (chosen != voters).then_some(ChangeMembers::ReplaceAllVoters(chosen))
    }

    /// Finds a live node outside the Raft group, which becomes a learner.
    async fn find_learner(
        &mut self,
        group: &RaftGroup,
        nodes: &BTreeMap<RaftId, NodeId>,
    ) -> Option<(RaftId, RaftNode)> {
        let now = Instant::now();
        let all = self.query_at.1 <= now;
        if all {
            self.query_at.1 = now + Self::ASK_ALL_INTERVAL;
        }
        let known: BTreeSet<NodeId> = nodes.values().copied().collect();
        let alive = group.membership.borrow().alive.clone();
        for node in alive.into_iter().filter(|node| all || !known.contains(node)) {
            let answer = group.calls.request(node, None, RaftRequest::Who, Self::ASK_TIMEOUT).await;
            let Ok(RaftResponse::Who { id, .. }) = answer else { continue };
            self.reported_ids.insert(node, id);
            if !nodes.contains_key(&id) {
                return Some((id, RaftNode::from(node)));
            }
        }
        None
    }

    /// Records the start of each lease by the monotonic clock of this node. A new leader continues
    /// from its observations as a follower, which are later than those of the old leader, never
    /// earlier.
    fn watch_leases(&mut self, group: &RaftGroup) {
        let revision = *group.revision().borrow();
        if revision == self.checked_revision {
            return;
        }
        self.checked_revision = revision;
        let now = Instant::now();
        let (running, _) =
            group.read_local(|state| state.coordination().leases().collect::<BTreeMap<_, _>>());
        let mut leases = group.leases();
        leases.retain(|lease, _| running.contains_key(lease));
        for (lease, span) in running {
            leases.entry(lease).or_insert((now, span));
        }
    }

    /// Withdraws the queued requests of this node's earlier process, once the Raft group has a
    /// leader.
    async fn withdraw_stale_requests(&mut self, group: &RaftGroup, metrics: &Metrics) {
        let AppliedEnd { index, revision: before } = group.initial_end;
        if self.is_cleaned_up || metrics.current_leader.is_none() || group.applied() < index {
            return;
        }
        let waits = |holder: &LeaseHolder, since| holder.node == group.me && since <= before;
        self.is_cleaned_up = !waiting(group, waits).contains(&group.me)
            || withdraw_requests_of(group, group.me, before).await;
    }

    /// Withdraws the queued requests of nodes that are gone.
    async fn withdraw_lost_requests(&self, group: &RaftGroup, metrics: &Metrics) {
        let now = Instant::now();
        let away =
            |id| self.missing.get(id).is_some_and(|since| now.duration_since(*since) >= Self::GONE);
        let members = metrics.membership_config.membership().nodes();
        let there = members.filter(|(id, _)| !away(*id)).map(|(_, peer)| peer.node());
        let there: BTreeSet<NodeId> = there.chain([group.me]).collect();
        let before = *group.revision().borrow();
        for node in waiting(group, |holder, _| !there.contains(&holder.node)) {
            withdraw_requests_of(group, node, before).await;
        }
    }

    /// Proposes the end of each expired lease.
    async fn expire(group: &RaftGroup) {
        let now = Instant::now();
        let ended = |(_, (since, span)): &(&ActiveLease, &(Instant, Duration))| {
            now.duration_since(*since) >= *span
        };
        let over: Vec<ActiveLease> =
            group.leases().iter().filter(ended).map(|(lease, _)| lease.clone()).collect();
        // A lost node may have had a thousand exclusive agents, so one commit ends all their
        // leases.
        let ends = over.into_iter().map(|ActiveLease { lock, token, renewed }| async move {
            let command = CoordinationCommand::Expire { lock, token, renewed };
            if let Err(error) = group.propose(command, None, Self::ASK_TIMEOUT).await {
                tracing::debug!(%error, "the end of a lease was not said");
            }
        });
        drop(futures::future::join_all(ends).await);
    }
}

/// Nodes with queued requests that `which` selects.
fn waiting(group: &RaftGroup, which: impl Fn(&LeaseHolder, u64) -> bool) -> BTreeSet<NodeId> {
    let look = |state: &ClusterState| {
        let waiting =
            state.coordination().waiting().filter(|(holder, since)| which(holder, *since));
        waiting.map(|(holder, _)| holder.node).collect()
    };
    group.read_local(look).0
}

/// Proposes to withdraw the requests that a node queued up to the revision `before`; returns `true`
/// if applied.
async fn withdraw_requests_of(group: &RaftGroup, node: NodeId, before: u64) -> bool {
    let departed = group
        .propose(CoordinationCommand::Depart { node, before }, None, VoterReconciler::ASK_TIMEOUT)
        .await;
    if let Err(error) = &departed {
        tracing::debug!(%error, ?node, "the end of a wait was not said");
    }
    departed.is_ok()
}
