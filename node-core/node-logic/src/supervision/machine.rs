//! State machine of supervision: reconciles the actual with the desired state.
//!
//! Most events only mark the affected agents as dirty. `reconcile` then makes one decision for each
//! dirty agent and carries it out, by writing effects to the outbox. An agent that cannot start yet
//! waits until a relevant change or the next periodic sweep marks it again.
//!
//! After a start or a pause, the node does not know which agents run elsewhere. It starts none
//! until it has *settled*: it has synchronized with the other members, or has given up waiting.

mod changes;
mod instances;
mod retries;
mod spares;
mod stacks;
mod successors;
mod waits;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_cluster_logic::cluster_state::Voters;
use covey_types::{
    agent::{AgentPhase, AgentSpec, AgentStatus},
    certificate::Role,
    event::PlacementReason,
    ids::{Epoch, Name, NodeId},
    lease::LockKey,
    limits::{SETTLE_TIMEOUT, TIMER_SLACK},
    node_summary::NodeSummary,
    time::{Instant, Now},
};

pub use self::stacks::{DetachReason, StackLeases};
use self::{retries::FailedStart, spares::Spares, stacks::LocalStacks};
use crate::{
    gossip::GossipState,
    membership::{Membership, Roster},
    outbox::{Effect, InternalEvent, LogEntry, Outbox, StopReason},
    records::{AgentAssignment, NodeRecord, NodeRecordKey, PeerState, SharedKey, SharedValue},
    supervision::{
        AgentLeases, DecisionInputs, FailoverGroups, HoldReason, HostedAgent, PartitionTracker,
        PendingAssignments, Relations, ReportingNodes,
        decision::Decision,
        desired::amend,
        is_leaving, learned_answers, move_trial,
        moves::MoveTracker,
        needs_restart,
        placement::{MemberReachability, PlacementCandidate, SecretRights},
        proven_host,
        requirements::unmet_of,
        tcp_ports::TcpPorts,
    },
};

/// Inputs of supervision: replicated state, members and their liveness.
#[derive(Clone, Copy, Debug)]
pub struct LocalView<'a> {
    pub now: Now,
    pub gossip: &'a GossipState,
    /// Members and their roles.
    pub roster: &'a Roster,
    /// Liveness of the members.
    pub membership: &'a Membership,
}

impl<'a> LocalView<'a> {
    /// Returns the rights of the members to secrets.
    #[must_use]
    pub fn secret_rights(self) -> SecretRights<'a> {
        SecretRights { shared: self.gossip.shared(), roster: self.roster }
    }

    /// Returns a member as a candidate for agents, as if it ran none.
    pub(crate) fn idle_candidate(self, node: NodeId, role: Role) -> PlacementCandidate<'a> {
        PlacementCandidate {
            node,
            role,
            reachability: reachability(self, node),
            cordoned: is_cordoned(self.gossip, node) || is_leaving(self, node),
            agents: 0,
            summary: summary_of(self.gossip, node),
            name: name_of(self.gossip, node),
            secrets: self.secret_rights(),
            unmet: unmet_of(self.gossip, node),
            is_retried: false,
        }
    }

    /// Returns `true` if a member, online or not, is a portable computer.
    #[must_use]
    pub fn is_portable(self, node: NodeId) -> bool {
        self.gossip.shared().get(&SharedKey::Portable(node)) == Some(&SharedValue::Portable)
    }

    /// Whether this node is probably cut off, because all other members have fallen silent.
    ///
    /// Laptops come and go, so their silence only counts if this node has also lost its witness:
    /// the router or network link that it watches.
    #[must_use]
    pub fn is_isolated(self) -> bool {
        let is_offline = self.membership.has_lost_witness(self.now);
        let relevant_members = self.roster.iter().map(|(node, _)| node).filter(|node| {
            is_offline || self.membership.is_present(*node) || !self.is_portable(*node)
        });
        self.membership.is_isolated(relevant_members)
    }
}

/// Agents hosted by this node, and agents that this node may have to start.
#[derive(Debug)]
pub struct Supervision {
    me: NodeId,
    hosted: BTreeMap<Name, HostedAgent>,
    /// Agents whose state or intent changed since their last evaluation.
    dirty: BTreeSet<Name>,
    /// Agents that were told to wait, usually because they cannot start yet. Appending this set to
    /// `dirty` has them all evaluated again.
    waiting: BTreeSet<Name>,
    /// Reasons why agents cannot start, as last logged.
    logged_waits: BTreeMap<Name, HoldReason>,
    reporters: ReportingNodes,
    moves: MoveTracker,
    pub(super) relations: Relations,
    tcp_ports: TcpPorts,
    partition: PartitionTracker,
    assignments: PendingAssignments,
    agent_leases: AgentLeases,
    /// Latest status of ended agents: their restart counts move with them to the next node.
    ended_agents: BTreeMap<Name, Arc<AgentStatus>>,
    /// Agents whose programs cannot run on this node.
    start_failures: BTreeMap<Name, FailedStart>,
    /// Time at which this node gives up waiting for the members; `None` once it has settled.
    settles_at: Option<Instant>,
    /// `true` if that wait has no other cause than a stall, which is too short to miss much.
    is_only_stalled: bool,
    /// Start of the current wait for members.
    waiting_since: Instant,
    /// Members with which this node has synchronized since `waiting_since`.
    synced: BTreeSet<NodeId>,
    /// Restart times of agents in back-off.
    restart_timers: BTreeSet<(Instant, Name)>,
    /// Services that have moved to another node, but may finish their open requests here until the
    /// given time.
    finishing: BTreeMap<Name, Instant>,
    /// Instances that an update no longer needs, but that have not exited yet.
    retired: BTreeMap<(Name, Epoch), successors::RetiredInstance>,
    /// Stand-ins for services whose nodes have fallen silent.
    spares: Spares,
    stacks: LocalStacks,
    /// Time of the next sweep.
    sweep_at: Instant,
    /// `true` while this node synchronizes after a resume from sleep: nothing starts meanwhile.
    is_resuming: bool,
    /// `true` once this node has begun to shut down; it starts no further agents.
    leaving: bool,
}

impl Supervision {
    /// Interval at which waiting agents are evaluated without a known change.
    const SWEEP_INTERVAL: Duration = Duration::from_millis(1_000);
    /// Time for which a service keeps running after its replacement runs on another node. Gossip
    /// updates the routes of all nodes within milliseconds, and most requests end within a second.
    const FINISH_TIME: Duration = Duration::from_millis(1_000);

    /// Creates an empty state; the node waits for the members before it places agents, unless it is
    /// alone.
    #[must_use]
    pub fn new(now: Now, me: NodeId, alone: bool) -> Self {
        Self {
            me,
            hosted: BTreeMap::new(),
            dirty: BTreeSet::new(),
            waiting: BTreeSet::new(),
            logged_waits: BTreeMap::new(),
            reporters: ReportingNodes::default(),
            moves: MoveTracker::default(),
            relations: Relations::default(),
            tcp_ports: TcpPorts::default(),
            partition: PartitionTracker::new(now),
            assignments: PendingAssignments::default(),
            agent_leases: AgentLeases::default(),
            ended_agents: BTreeMap::new(),
            start_failures: BTreeMap::new(),
            settles_at: if alone { None } else { Some(now.at + SETTLE_TIMEOUT) },
            is_only_stalled: false,
            waiting_since: now.at,
            synced: BTreeSet::new(),
            restart_timers: BTreeSet::new(),
            finishing: BTreeMap::new(),
            retired: BTreeMap::new(),
            spares: Spares::default(),
            stacks: LocalStacks::default(),
            sweep_at: now.at + Self::SWEEP_INTERVAL,
            is_resuming: false,
            leaving: false,
        }
    }

    /// Returns the online host of `name`, with the status. If several nodes report the agent, an
    /// active instance ranks first, then the higher epoch.
    #[must_use]
    pub fn host_of<'a>(
        &self,
        name: &Name,
        view: LocalView<'a>,
    ) -> Option<(NodeId, &'a AgentStatus)> {
        self.reporters.host_of(name, view)
    }

    /// Returns `true` if `name` runs on this node, and would have to restart to switch to `spec`.
    pub(crate) fn runs_other_version(&self, name: &Name, spec: &AgentSpec) -> bool {
        self.hosted.get(name).is_some_and(|hosted| {
            hosted.status.phase == AgentPhase::Running && needs_restart(&hosted.spec, spec)
        })
    }

    /// Returns the online node that prepares to receive the state of `name`.
    #[must_use]
    pub fn migration_target(&self, name: &Name, view: LocalView<'_>) -> Option<NodeId> {
        self.reporters.migration_target(name, view)
    }

    /// Returns `true` if this node has synchronized with the members, or waited long enough to
    /// start agents again.
    pub(crate) fn is_settled(&self) -> bool {
        self.settles_at.is_none() && !self.is_resuming
    }

    /// Like [`Self::is_settled`], but stays `true` after a stall.
    pub(crate) fn has_caught_up(&self) -> bool {
        self.is_settled() || self.is_only_stalled
    }

    /// Whether this node may start agents. It must have settled, and must not be in the middle of
    /// reconnecting after a partition, when it knows the agents of only some members.
    #[must_use]
    pub fn may_place(&self, view: LocalView<'_>) -> bool {
        self.is_settled() && !self.partition.is_healing(view)
    }

    /// Returns every member as a candidate for agents.
    #[must_use]
    pub fn candidates<'a>(&self, view: LocalView<'a>) -> Vec<PlacementCandidate<'a>> {
        let mut candidates = Vec::new();
        for (node, role) in view.roster.iter() {
            let agents = if node == self.me {
                saturating_u32(self.hosted.len())
            } else {
                self.reporters.count(node)
            };

            candidates.push(PlacementCandidate { agents, ..view.idle_candidate(node, role) });
        }

        candidates
    }

    /// Returns the inputs of decisions about agents.
    #[must_use]
    pub fn decision_inputs<'a>(
        &'a self,
        view: LocalView<'a>,
        candidates: &'a [PlacementCandidate<'a>],
    ) -> DecisionInputs<'a> {
        let Self { me, reporters, relations, partition, assignments, agent_leases, .. } = self;
        DecisionInputs {
            me: *me,
            view,
            candidates,
            reporters,
            relations,
            partition,
            assignments,
            agent_leases,
        }
    }

    /// Returns the stacks by their home computer, with their ties.
    #[must_use]
    pub fn failover_groups(&self) -> &FailoverGroups {
        &self.relations.failover_groups
    }

    /// Returns the node that runs most stacks of the largest failover group after `moves`.
    #[must_use]
    pub fn main_site(
        &self,
        moves: &BTreeMap<&Name, NodeId>,
        view: LocalView<'_>,
    ) -> Option<NodeId> {
        let no_candidates = [];
        self.decision_inputs(view, &no_candidates).main_site(moves)
    }

    /// Returns the reachable voters of the Raft group.
    #[must_use]
    pub fn voters(&self) -> Voters {
        self.agent_leases.voters()
    }

    /// Returns `true` if this node is about to leave.
    #[must_use]
    pub fn is_leaving(&self) -> bool {
        self.leaving
    }

    /// Handles an internal event.
    pub fn on_internal_event(
        &mut self,
        now: Now,
        event: &InternalEvent,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        match event {
            // Changes of the replicated state.
            InternalEvent::RecordChanged(origin, key) => self.on_record(*origin, key, view, out),
            InternalEvent::SharedChanged(SharedKey::Scheduling(_) | SharedKey::Freeze) => {
                self.dirty.append(&mut self.waiting);
            }
            InternalEvent::SharedChanged(SharedKey::Secret(_) | SharedKey::SecretReaders(..)) => {
                self.on_readers_change();
            }
            InternalEvent::SharedChanged(SharedKey::Portable(_)) => {
                self.on_partition_change(now, view);
            }
            InternalEvent::MembersChanged => {
                self.on_partition_change(now, view);
                self.on_readers_change();
                if view.roster.role(self.me) == Some(Role::Observer) {
                    self.dirty.extend(self.hosted.keys().cloned());
                }
            }
            InternalEvent::SharedChanged(
                SharedKey::Spec(name)
                | SharedKey::SpecVersion(name, _)
                | SharedKey::Update(name)
                | SharedKey::UpdateFailure(name),
            ) => self.on_spec(name, view, out),
            InternalEvent::SharedChanged(
                SharedKey::ServiceAccess(_)
                | SharedKey::DomainConfig
                | SharedKey::DomainCertificate,
            ) => self.schedule_port_update(view.gossip),
            InternalEvent::SharedChanged(SharedKey::UpdatePass(instance)) => {
                self.on_pass(instance, view, out);
            }
            InternalEvent::SharedChanged(
                SharedKey::Intent(name)
                | SharedKey::Amendment(name)
                | SharedKey::UpdateDecision(name),
            ) => {
                // A user who repeats a move has probably removed the cause of its failure.
                if move_trial::on_trial(view.gossip, name, self.me).is_some() {
                    self.clear_start_failures(|agent, _| agent == name, out);
                }
                self.schedule_evaluation(name, view.gossip);
            }
            InternalEvent::SharedChanged(
                SharedKey::Assignment(name)
                | SharedKey::Replacement(name)
                | SharedKey::StepDown(_, name)
                | SharedKey::Conversion(name),
            ) => {
                self.dirty.insert(name.clone());
            }

            // Changes in what this node knows about the members.
            InternalEvent::LivenessChanged(node, liveness) => {
                self.partition.record_liveness(*node, *liveness, view);
                self.on_liveness_change(now, *node, view);
            }
            InternalEvent::Synced(node) => self.on_synced(*node, view),
            InternalEvent::Stalled => self.on_stall(now),
            InternalEvent::Resumed => {
                self.is_resuming = true;
                self.is_only_stalled = false;
                // Leases may have run out during the sleep, while the clock stood still.
                self.agent_leases.invalidate();
                self.stop_expiring_agents(now, out);
            }
            InternalEvent::Awake => {
                self.is_resuming = false;
                self.schedule_all_evaluations(view.gossip);
            }

            // Instances that lose their name or move between nodes.
            InternalEvent::ClaimLost { name, epoch, winner } => {
                self.on_claim_lost(now, name, *epoch, StopReason::Duplicate(*winner), out);
            }
            InternalEvent::ArrivalCancelled(name, epoch) => {
                self.on_claim_lost(now, name, *epoch, StopReason::MoveCancelled, out);
            }
            InternalEvent::HandOff(name, epoch, step) => {
                self.on_hand_off(now, name, *epoch, *step, out);
            }
            InternalEvent::Arrives(name, epoch, serial) => {
                self.on_incoming_agent(now, name, *epoch, *serial, view, out);
            }
            InternalEvent::Arrived(name, epoch) => self.on_state_arrived(now, name, *epoch, out),
            InternalEvent::AgentReleased(name, reason) => {
                self.stop(now, name, reason.clone(), out);
            }
            _ => {}
        }
    }

    /// Handles the end of a synchronization, after which we have all records of `node`.
    fn on_synced(&mut self, node: NodeId, view: LocalView<'_>) {
        if self.partition.record_sync(node) {
            self.dirty.append(&mut self.waiting);
        }
        if view.membership.is_present(node) {
            self.reporters.forget_returning_stacks(node);
        }

        if self.settles_at.is_some() {
            self.synced.insert(node);
            self.settle_if_synced(view);
        }
    }

    /// Marks the agents of a member for evaluation after it has come or gone.
    fn on_liveness_change(&mut self, now: Now, node: NodeId, view: LocalView<'_>) {
        for (name, _) in view.gossip.agents_of(node) {
            self.schedule_related_evaluations(name, view.gossip);
            self.dirty.insert(name.clone());
        }

        self.on_partition_change(now, view);
        if self.settles_at.is_some() {
            self.settle_if_synced(view);
        }
    }

    /// Marks the agents for evaluation whose right to a secret may have changed.
    fn on_readers_change(&mut self) {
        self.dirty.append(&mut self.waiting);
        for (name, hosted) in &self.hosted {
            if !hosted.spec.secrets.is_empty() {
                self.dirty.insert(name.clone());
            }
        }
    }

    /// Evaluates changed agents, and restarts agents whose back-off has ended.
    pub fn on_timeout(&mut self, now: Now, view: LocalView<'_>, out: &mut Outbox) {
        if self.settles_at.is_some_and(|at| at <= now.at) {
            self.on_settle_timeout(view);
        }
        if self.sweep_at <= now.at {
            self.sweep(now, view, out);
        }

        self.stop_expiring_agents(now, out);
        self.stop_retired_instances(now, out);
        let finished_services: Vec<_> =
            self.finishing.extract_if(.., |_, until| *until <= now.at).collect();
        for (name, _) in finished_services {
            self.on_finished(now, &name, view, out);
        }

        while self.next_restart().is_some_and(|at| at <= now.at) {
            if let Some((_, name)) = self.restart_timers.pop_first() {
                self.on_restart_due(now, &name, out);
            }
        }

        self.reconcile(now, view, out);
        self.update_spares(view, out);
    }

    /// Does the periodic work, and marks the waiting agents for another evaluation.
    fn sweep(&mut self, now: Now, view: LocalView<'_>, out: &mut Outbox) {
        self.sweep_at = now.at + Self::SWEEP_INTERVAL;

        self.reporters.sweep(view);
        self.forget_old_exits(now, out);
        for hosted in self.hosted.values() {
            proven_host::record(self.me, hosted, view, out);
            move_trial::judge(self.me, hosted, view, out);
            move_trial::follow_failure(&hosted.spec.name, self.failover_groups(), view, out);
            learned_answers::record(hosted, view.gossip, out);
        }
        self.undo_failed_moves(view, out);
        self.offer_retries(view, out);
        self.update_leases(view, out);
        self.schedule_fencing(view);

        self.dirty.append(&mut self.waiting);
    }

    /// Returns the time of the next restart. Nothing restarts before this node has settled.
    fn next_restart(&self) -> Option<Instant> {
        if !self.is_settled() {
            return None;
        }

        self.restart_timers.first().map(|(at, _)| *at)
    }

    /// Returns the due time of [`Self::on_timeout`].
    #[must_use]
    pub fn next_timeout(&self, now: Now) -> Instant {
        let next_sweep = self.sweep_at + TIMER_SLACK;
        let deadlines = [
            self.next_restart(),
            self.agent_leases.next_expiry(now.at),
            self.settles_at,
            self.retired.values().filter_map(|instance| instance.stops_at).min(),
            self.finishing.values().copied().min(),
        ];

        deadlines.into_iter().flatten().fold(next_sweep, Instant::min)
    }

    /// Reconciles every changed agent on this node with its desired state.
    pub fn reconcile(&mut self, now: Now, view: LocalView<'_>, out: &mut Outbox) {
        if self.leaving || self.dirty.is_empty() {
            return;
        }

        let mut candidates = self.candidates(view);
        let own_index = candidates.iter().position(|candidate| candidate.node == self.me);
        let may_place = self.may_place(view);

        // The sort is stable, and moves only stacks.
        let mut names = Vec::from_iter(std::mem::take(&mut self.dirty));
        names.sort_by_cached_key(|name| self.failover_groups().importance(name));

        for name in names {
            // If we have just offered to retry a failed start, other nodes may have done the same.
            // We hold back until their offers have arrived, so that only one node starts the agent.
            let is_announcing =
                self.start_failures.get(&name).is_some_and(FailedStart::is_announced);
            let inputs = self.decision_inputs(view, &candidates);
            let may_start = may_place && !is_announcing && self.may_start(&name, view);
            let decision = inputs.decide(&name, self.hosted.get(&name), may_start);
            if !is_announcing {
                self.log_wait(&name, &decision, view, &candidates, out);
            }
            self.execute(now, &name, decision, view.gossip, out);

            // An unused lease would keep every other node from running the agent.
            if self.agent_leases.was_granted(&name) && !self.hosted.contains_key(&name) {
                self.release(&name, out);
            }

            // The next decision must see the agents that this loop has started or removed.
            if let Some(own_candidate) = own_index.and_then(|index| candidates.get_mut(index)) {
                own_candidate.agents = saturating_u32(self.hosted.len());
            }
        }

        self.tcp_ports
            .update(self.me, &self.hosted, &self.reporters, view, out);
    }

    /// Carries out a decision about the agent `name`.
    fn execute(
        &mut self,
        now: Now,
        name: &Name,
        decision: Decision,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        match decision {
            Decision::Nothing => self.assignments.remove(name),
            Decision::Wait | Decision::Hold(_) => {
                self.waiting.insert(name.clone());
            }
            Decision::Stop(reason) => {
                self.stop(now, name, reason, out);
            }
            Decision::GiveUp(fault) => {
                proven_host::withdraw(self.me, name, gossip, out);
                self.give_up(now, name, fault, out);
            }
            Decision::Restart(reason) => {
                let Some(hosted) = self.hosted.get(name) else { return };
                let grace = hosted.spec.stop_grace();
                self.end_instance(now, name, reason, Some(PlacementReason::Relation), grace, out);
            }
            Decision::Renew(Some((spec, serial))) => self.renew(now, name, spec, serial, out),
            Decision::Renew(None) => self.stop(now, name, StopReason::Outdated, out),
            Decision::Update(step) => self.execute_update(now, name, step, gossip, out),
            Decision::Finish => amend(gossip, name, |amendment| amendment.finished = true, out),
            Decision::Start { lost: Some(_), .. } if self.yields_to_starting_stack(name, now) => {
                self.waiting.insert(name.clone());
            }
            Decision::Start { spec, serials, rule, lost } => {
                out.log(LogEntry::Placed { name: name.clone(), rule, lost });
                let reason = match lost {
                    Some(_) => PlacementReason::NodeDown,
                    None => PlacementReason::Unplaced,
                };
                self.start(now, spec, serials, reason, out);
            }
            Decision::Claim(spec) => {
                // Request the lease of an exclusive agent, unless we have done so already. A fresh
                // epoch serves as the id of the request.
                self.waiting.insert(name.clone());
                if !self.agent_leases.has_claim(name) {
                    let claim = out.epoch(now);
                    let lease = AgentLeases::lease(&spec);
                    self.agent_leases.add_claim(&spec, claim);
                    let lock = LockKey::agent(name.clone());
                    out.effect(Effect::Claim { lock, claim, lease });
                }
            }
            Decision::Assign { nodes, serial } => {
                let index = usize::try_from(out.random_below(nodes.len() as u64)).unwrap_or(0);
                let Some(node) = nodes.get(index).copied() else { return };

                self.assignments.assign(name, node);
                let value = SharedValue::Assignment(Arc::new(AgentAssignment { node, serial }));
                out.write_shared(SharedKey::Assignment(name.clone()), value);
                self.waiting.insert(name.clone());
            }
            Decision::Unassign => {
                let key = SharedKey::Assignment(name.clone());
                out.write_shared(key, SharedValue::Deleted);
            }
        }
    }
}

/// Returns the published summary of a node.
#[must_use]
pub fn summary_of(gossip: &GossipState, node: NodeId) -> Option<&NodeSummary> {
    match gossip.record_of(node, &NodeRecordKey::Summary)? {
        NodeRecord::Summary(summary) => Some(summary),
        _ => None,
    }
}

/// Returns the last known name of a node.
///
/// A summary is not stored on disk, so after a restart only the shared value names a member that is
/// offline.
#[must_use]
pub fn name_of(gossip: &GossipState, node: NodeId) -> Option<&str> {
    if let Some(summary) = summary_of(gossip, node) {
        return Some(&summary.name);
    }

    match gossip.shared().get(&SharedKey::NodeName(node))? {
        SharedValue::NodeName(name) => Some(name),
        _ => None,
    }
}

/// Returns the reachability of a member.
fn reachability(view: LocalView<'_>, node: NodeId) -> MemberReachability {
    let membership = view.membership;
    let is_present = membership.is_present(node);

    if is_present && membership.is_resuming(node) {
        MemberReachability::Resuming
    } else if is_present {
        MemberReachability::Present
    } else if membership.state(node) == PeerState::Left {
        MemberReachability::Left
    } else if membership.is_awaited(view.now, node) {
        MemberReachability::Awaited
    } else {
        MemberReachability::Away
    }
}

/// Returns `true` if an admin cordoned the node.
fn is_cordoned(gossip: &GossipState, node: NodeId) -> bool {
    let value = gossip.shared().get(&SharedKey::Scheduling(node));
    matches!(value, Some(SharedValue::Scheduling(scheduling)) if scheduling.cordoned)
}

fn saturating_u32(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
