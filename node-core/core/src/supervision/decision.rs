//! Decisions of this node about agents.

use std::{ops::RangeInclusive, sync::Arc};

use covey_types::{
    agent::{AgentPhase, AgentSpec, Intent, replica::base_of},
    event::PlacedFor,
    ids::{Name, NodeId},
};

use crate::{
    records::SharedKey,
    supervision::{
        DesiredState, TargetChoice,
        decision_inputs::DecisionInputs,
        gate::HostedDecision,
        hosted_agent::{HostedAgent, MigrationStage},
        intent_of,
        placement::{self, MemberReachability, PlacementCandidate},
        spec_of,
    },
};

/// Action of this node for an agent.
#[derive(Clone, Debug)]
pub(super) enum Decision {
    Nothing,
    /// Evaluates the agent again after a change or a while.
    Wait,
    /// Stops the local instance.
    Stop,
    /// Restarts the local instance.
    Restart,
    /// Replaces the local instance on request of a user: on this node with a specification,
    /// otherwise on a different node.
    Renew(Option<(Arc<AgentSpec>, u64)>),
    /// Marks the agent as complete and no longer wanted.
    Finish(Intent),
    /// Starts the agent on this node.
    Start {
        spec: Arc<AgentSpec>,
        /// Generations of the intent: the last is started, and exits since the first count as
        /// restarts.
        generations: RangeInclusive<u64>,
        reason: PlacedFor,
    },
    /// Requests the lease of an exclusive agent from the Raft group.
    Claim(Arc<AgentSpec>),
    /// Assigns the agent to a random node, as steward.
    Assign {
        nodes: Vec<NodeId>,
        generation: u64,
    },
    /// Deletes the assignment of a removed agent, as steward.
    Unassign,
}

impl DecisionInputs<'_> {
    pub(super) fn decide(
        &self,
        name: &Name,
        hosted: Option<&HostedAgent>,
        settled: bool,
    ) -> Decision {
        if let Some(hosted) = hosted
            && !self.has_precedence(hosted)
        {
            return Decision::Stop;
        }
        let desired = self.desired_state(name);
        let phase = hosted.map(|hosted| hosted.status.phase);
        let Some(wanted) = desired.as_ref().filter(|desired| desired.intent.run) else {
            // A finished agent stays listed until it is removed or started again.
            return if phase.is_some() && (desired.is_none() || phase != Some(AgentPhase::Finished))
            {
                Decision::Stop
            } else if desired.is_none() && self.leaves_assignment(name) {
                Decision::Unassign
            } else {
                Decision::Nothing
            };
        };
        if let Some(hosted) = hosted {
            return self.decide_hosted(hosted, wanted);
        }
        if self.holder(name).is_some() {
            return Decision::Nothing;
        }
        if !settled || self.is_elsewhere(name) || !self.hold_reasons(wanted).is_empty() {
            return Decision::Wait;
        }
        let generation = wanted.intent.generation;
        match self.choose(wanted, false) {
            TargetChoice::Node(node) if node == self.me && self.lacks_lease(wanted) => {
                Decision::Claim(wanted.own_spec())
            }
            TargetChoice::Node(node) if node == self.me => {
                let generations = generation.saturating_sub(wanted.intent.moves)..=generation;
                let reason = self.reason(wanted);
                Decision::Start { spec: wanted.own_spec(), generations, reason }
            }
            TargetChoice::Assign(nodes) => Decision::Assign { nodes, generation },
            TargetChoice::Node(_) | TargetChoice::Nowhere(_) => Decision::Wait,
        }
    }

    fn decide_hosted(&self, hosted: &HostedAgent, desired: &DesiredState<'_>) -> Decision {
        let generation = desired.intent.generation;
        if hosted.migration == MigrationStage::Arriving {
            let outdated = hosted.status.generation < generation;
            return if outdated { Decision::Stop } else { Decision::Nothing };
        }
        if hosted.status.generation < generation {
            let elsewhere = self.candidates.iter().any(|candidate| {
                desired.intent.pin == Some(candidate.node)
                    && candidate.node != self.me
                    && placement::exclusions(desired.spec, &desired.intent, candidate).is_empty()
            });
            if self.lacks_lease(desired) || self.is_barred_away(desired) {
                return Decision::Stop;
            }
            return Decision::Renew((!elsewhere).then(|| (desired.own_spec(), generation)));
        }
        if hosted.status.phase == AgentPhase::Finished {
            return Decision::Finish(self.done(desired));
        }
        match self.rule(hosted, desired) {
            HostedDecision::Keep => Decision::Nothing,
            HostedDecision::Stop => Decision::Stop,
            HostedDecision::Restart => Decision::Restart,
        }
    }

    /// Returns `false` if a remote instance takes precedence: a parked instance yields to a running
    /// one. Conflicts between running instances are resolved by their claims.
    fn has_precedence(&self, hosted: &HostedAgent) -> bool {
        hosted.status.phase.is_active()
            || hosted.migration == MigrationStage::Arriving
            || self.holder(&hosted.spec.name).is_none_or(|(node, _)| node == self.me)
    }

    /// Returns the reason for starting an agent without a present host. The loss of its node counts
    /// as an exit of the previous instance, unless the intent changed since.
    fn reason(&self, desired: &DesiredState<'_>) -> PlacedFor {
        let lost = self.holders.all(&desired.name, self.view.gossip).any(|(_, status)| {
            status.generation == desired.intent.generation
                && matches!(
                    status.phase,
                    AgentPhase::Starting
                        | AgentPhase::Running
                        | AgentPhase::Migrating
                        | AgentPhase::BackingOff
                )
        });
        if lost { PlacedFor::NodeDown } else { PlacedFor::Unplaced }
    }

    /// Returns the intent that marks the agent as complete, stored under its own name.
    fn done(&self, desired: &DesiredState<'_>) -> Intent {
        match intent_of(self.view.gossip, &desired.name) {
            Some(own) => Intent { run: false, ..**own },
            None => Intent { run: false, generation: 0, ..desired.intent },
        }
    }

    /// Returns `true` if this node, as steward, has to delete the assignment of a removed agent.
    fn leaves_assignment(&self, name: &Name) -> bool {
        let gossip = self.view.gossip;
        let assigned = gossip.shared().get(&SharedKey::Assignment(name.clone())).is_some();
        let stands = |name: &Name| spec_of(gossip, name).is_some();
        assigned
            && !stands(name)
            && !base_of(name).is_some_and(|base| self.instances(&base).contains(name))
            && self.steward(name.namespace()) == Some(self.me)
    }
}

/// Returns the candidates, with `node` marked as lost.
pub(super) fn with_lost_node<'a>(
    candidates: &[PlacementCandidate<'a>],
    node: NodeId,
) -> Vec<PlacementCandidate<'a>> {
    let lost = |candidate: &PlacementCandidate<'a>| {
        let reachability =
            if candidate.node == node { MemberReachability::Away } else { candidate.reachability };
        PlacementCandidate { reachability, ..*candidate }
    };
    candidates.iter().map(lost).collect()
}
