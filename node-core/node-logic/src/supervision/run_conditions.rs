//! Preconditions for starting an agent, and for keeping it running.
//!
//! An agent that should run may still have to wait, for example for a dependency, a majority or its
//! data. Each such cause is a [`HoldReason`], which both delays the start and explains the delay to
//! the user. A running instance is stopped or restarted when a precondition ceases to hold.

use std::time::Duration;

use covey_cluster_logic::cluster_state::Voters;
use covey_types::{
    agent::{AgentPhase, OnLoss, PartitionClass},
    ids::{Name, NodeId},
};

use crate::{
    outbox::StopReason,
    supervision::{
        DataGate, DesiredState, HostedAgent, Lineage, decision_inputs::DecisionInputs,
        majority::PartitionSide, stored_agent,
    },
};

/// Reason why an agent does not run although it should.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HoldReason {
    /// This node has not synchronized with the members yet.
    Settling,
    /// A dependency does not run.
    Dependency(Name),
    /// A related agent does not exist.
    Unknown(Name),
    /// An agent that must run on the same node does not run.
    Affinity(Name),
    /// The stack needs a container or a folder of this stack, which has not arrived.
    Provider(Name),
    /// The stack shares data with this one, which has continued on the other side of a partition.
    OtherSide(Name),
    /// The standby has too little memory for the stack, beside more important ones.
    NoMemory { node: NodeId, needed_mib: u32 },
    /// Another agent in the same supervision group has to start first.
    Earlier(Name),
    /// Another agent in the same supervision group has exceeded its restart limit.
    FailedSibling(Name),
    /// This partition has no majority.
    Minority(PartitionSide),
    /// The partition without a majority may still run the agent for this long.
    Margin(Duration),
    /// An offline member may still run the agent, and has this long to return.
    MayReturn { node: NodeId, left: Duration },
    /// The containers of a stack may run on an offline member for this long.
    StackLease { node: NodeId, left: Duration },
    /// Covey is not running on this member, but its computer is on and still runs the containers.
    RunsWithoutNode(NodeId),
    /// We reach neither this member nor our own router, so we may be the ones who are cut off.
    NoRouter(NodeId),
    /// Too few voters are reachable to rule out a second instance.
    NoQuorum(Voters),
    /// The Raft group denied the lease, because a different node, if known, may still run the
    /// agent.
    Lease(Option<NodeId>),
    /// The agent runs only on a chosen node, and no node was chosen.
    NoPin,
    /// The agent runs only on the chosen node, which cannot run it now.
    PinAway(NodeId),
    /// The chosen node is about to connect.
    Awaited(NodeId),
    /// The steward, the member that places the agents of this namespace, has not decided yet.
    Steward(NodeId),
    /// Placement is frozen, and the agent's node cannot run the agent now.
    Frozen(NodeId),
    /// This computer is away, and the agent may run on a member at home.
    Away,
    /// Constraints exclude every node.
    Nowhere,
    /// Every permitted node except `node` lacks something that the agent needs.
    OnlyOn {
        node: NodeId,
        /// Unmet requirements, each with the names of its nodes.
        causes: String,
    },
    /// The given node was selected and is about to start the agent.
    Starts(NodeId),
    /// The target would be drawn from these nodes.
    AnyOf(Vec<NodeId>),
    /// The agent ended and waits for its restart.
    BackingOff,
    /// The agent exceeded its restart limit.
    Failed,
    /// The agent exceeded its restart limit, and starts again at a long interval.
    Retrying,
    /// The given node is offline, and may have newer data than any online node.
    DataAway(NodeId),
    /// The given node has not reported the last snapshot of the agent's data yet.
    LastSnapshot(NodeId),
    /// The node with the data of a synchronous agent has not named a standby yet.
    NoStandby,
    /// This node has become an admin, and has yet to get the private parts of the specification.
    Redacted,
}

/// Decision about a hosted agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum HostedDecision {
    /// Continues to run.
    Keep,
    /// Stops until the preconditions hold again.
    Stop(StopReason),
    /// Restarts on this node.
    Restart(StopReason),
}

impl DecisionInputs<'_> {
    /// Returns all reasons that prevent the start of an agent in this partition.
    #[must_use]
    pub fn hold_reasons(&self, desired: &DesiredState<'_>) -> Vec<HoldReason> {
        let mut holds = Vec::new();
        if self.is_left_at_home(desired) {
            holds.push(HoldReason::Away);
        }
        if desired.spec.redacted
            && self.view.roster.role(self.me) == Some(covey_types::certificate::Role::Admin)
        {
            holds.push(HoldReason::Redacted);
        }

        if desired.spec.class == PartitionClass::MajorityOnly {
            let side = self.side();
            if !side.is_majority() {
                holds.push(HoldReason::Minority(side));
            } else if self.has_remaining_peer() {
                holds.extend(self.margin(desired.spec).map(HoldReason::Margin));
            }
        }

        // Before a takeover, the previous host must have had time to stop or to report its data.
        if self.host_of(&desired.name).is_none() {
            holds.extend(self.wait_for_containers(desired));
            holds.extend(self.awaited_provider(desired).map(HoldReason::Provider));
            holds.extend(self.wait_for_other_copy(&desired.name));
            holds.extend(self.partner_on_other_side(&desired.name).map(HoldReason::OtherSide));
            if desired.spec.keeps_state() {
                holds.extend(self.missing_data(desired));
            } else if desired.spec.class == PartitionClass::Witnessed {
                holds.extend(self.wait_after_unseen_loss(desired));
            }
        }

        let voters = self.agent_leases.voters();
        if desired.spec.class == PartitionClass::Exclusive && !voters.has_quorum() {
            holds.push(HoldReason::NoQuorum(voters));
        }

        for dependency in &desired.spec.depends_on {
            holds.extend(self.missing_dependency(&dependency.on, HoldReason::Dependency));
        }
        for near in &desired.spec.placement.near {
            holds.extend(self.missing_dependency(near, HoldReason::Affinity));
        }
        if desired.spec.group.is_some() {
            holds.extend(self.failed_sibling(desired).map(HoldReason::FailedSibling));
            holds.extend(self.earlier_sibling(desired).map(HoldReason::Earlier));
        }

        holds
    }

    /// Returns `true` if this node lacks the lease of an exclusive agent.
    pub(super) fn lacks_lease(&self, desired: &DesiredState<'_>) -> bool {
        let is_granted = self.agent_leases.token(&desired.name, self.view.now.at).is_some();
        desired.spec.class == PartitionClass::Exclusive && !is_granted
    }

    /// Returns the reason why an agent has to wait for its data, if any. A node that has just
    /// started also waits for the other members, which may have run the agent while it was off.
    fn missing_data(&self, desired: &DesiredState<'_>) -> Option<HoldReason> {
        match Lineage::of(&desired.name, self.view).gate() {
            DataGate::Awaits(node) => Some(HoldReason::DataAway(node)),
            DataGate::Closing(node) => Some(HoldReason::LastSnapshot(node)),
            DataGate::Open | DataGate::Only(_) => self.wait_for_unseen_member(desired),
        }
    }

    /// Returns the reason to wait for the agent `name`, unless it runs. `hold` builds that reason
    /// if the agent exists.
    fn missing_dependency(
        &self,
        name: &Name,
        hold: impl Fn(Name) -> HoldReason,
    ) -> Option<HoldReason> {
        if self.running(name).next().is_some() {
            return None;
        }

        let gossip = self.view.gossip;
        let exists = stored_agent(gossip, name).is_some() || self.desired_state(name).is_some();
        Some(if exists {
            hold(name.clone())
        } else {
            HoldReason::Unknown(name.clone())
        })
    }

    /// Checks whether a local instance may keep running. An instance that has already failed,
    /// finished or begun to stop or move is left alone.
    pub(super) fn check_running_conditions(
        &self,
        hosted: &HostedAgent,
        desired: &DesiredState<'_>,
    ) -> HostedDecision {
        let phase = hosted.status.phase;
        if !matches!(phase, AgentPhase::Starting | AgentPhase::Running | AgentPhase::BackingOff) {
            return HostedDecision::Keep;
        }
        if let Some(reason) = self.lost_precondition(hosted, desired) {
            return HostedDecision::Stop(reason);
        }

        // An instance that is backing off is going to restart anyway.
        if phase == AgentPhase::BackingOff {
            return HostedDecision::Keep;
        }

        // A dependency has restarted if all its running instances are newer than this instance.
        let epoch = hosted.status.epoch;
        if let Some(owner) = self.restarted_owner(&desired.name, epoch) {
            return HostedDecision::Restart(StopReason::DependencyRestarted(owner));
        }
        for dependency in &desired.spec.depends_on {
            if dependency.loss != OnLoss::Restart {
                continue;
            }
            let oldest_epoch = self.running(&dependency.on).map(|(_, epoch)| epoch).min();
            if oldest_epoch > Some(epoch) {
                return HostedDecision::Restart(StopReason::DependencyRestarted(
                    dependency.on.clone(),
                ));
            }
        }

        if desired.spec.group.is_some() && self.has_sibling_failed(desired, epoch) {
            // An agent that cannot restart at once is stopped, which frees its place on this node.
            let must_wait = !self.hold_reasons(desired).is_empty();
            return if must_wait {
                HostedDecision::Stop(StopReason::SiblingFailed)
            } else {
                HostedDecision::Restart(StopReason::SiblingFailed)
            };
        }

        HostedDecision::Keep
    }

    /// Returns the reason why a hosted instance may no longer run on this node, if any.
    fn lost_precondition(
        &self,
        hosted: &HostedAgent,
        desired: &DesiredState<'_>,
    ) -> Option<StopReason> {
        if desired.spec.class == PartitionClass::MajorityOnly && !self.side().is_majority() {
            return Some(StopReason::Minority);
        }
        if self.lacks_lease(desired) {
            return Some(StopReason::LeaseLost);
        }
        if self.is_barred_away(desired) {
            return Some(StopReason::Away);
        }

        // Another node may have taken over the agent's data while we were cut off.
        let uses_folder = hosted.spec.keeps_state() && hosted.status.phase == AgentPhase::Running;
        if uses_folder && Lineage::of(&desired.name, self.view).is_displaced(self.me) {
            return Some(StopReason::DataSuperseded);
        }

        if self.is_fenced(&desired.name) {
            return Some(StopReason::CutOff);
        }
        if let Some(partner) = self.partner_on_other_side(&desired.name) {
            return Some(StopReason::OtherSide(partner));
        }
        if let Some(provider) = self.lost_provider(&desired.name) {
            return Some(StopReason::ProviderLost(provider));
        }
        for dependency in &desired.spec.depends_on {
            if dependency.loss == OnLoss::Stop && self.running(&dependency.on).next().is_none() {
                return Some(StopReason::DependencyLost(dependency.on.clone()));
            }
        }

        if desired.spec.group.is_some() && self.failed_sibling(desired).is_some() {
            return Some(StopReason::SiblingFailed);
        }

        None
    }
}
