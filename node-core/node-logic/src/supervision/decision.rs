//! Decisions of this node about agents.

use std::{ops::RangeInclusive, sync::Arc};

use covey_types::{
    agent::{AgentPhase, AgentSpec, replica::base_of},
    certificate::Role,
    event::PlacementReason,
    ids::{Name, NodeId},
};

use crate::{
    records::SharedKey,
    supervision::{
        DesiredState, Lineage, TargetChoice,
        decision_inputs::DecisionInputs,
        hosted_agent::{HostedAgent, MigrationStage},
        placement::{self, MemberReachability, PlacementCandidate},
        rollout::UpdateStep,
        run_conditions::HostedDecision,
        spec_of, summary_of,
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
    /// Stops the local instance, and excludes this node because of the given fault.
    GiveUp(String),
    /// Restarts the local instance.
    Restart,
    /// Replaces the local instance on request of a user. `Some` holds the specification and
    /// generation of the new instance on this node; with `None`, a different node starts it.
    Renew(Option<(Arc<AgentSpec>, u64)>),
    /// Takes a step in the update of the agent.
    Update(UpdateStep),
    /// Marks the agent as complete and no longer wanted.
    Finish,
    /// Starts the agent on this node.
    Start {
        spec: Arc<AgentSpec>,
        /// Generations of the intent. The new instance gets the last one, and exits in any of them
        /// count toward the restart limit.
        generations: RangeInclusive<u64>,
        reason: PlacementReason,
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
    /// Decides what this node does about the agent `name`. `hosted` is its local instance, if any,
    /// and `settled` is `true` if this node may place agents.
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
        let Some(to_run) = desired.as_ref().filter(|desired| desired.intent.run) else {
            // A finished agent stays listed until it is removed or started again.
            return if phase.is_some() && (desired.is_none() || phase != Some(AgentPhase::Finished))
            {
                Decision::Stop
            } else if desired.is_none() && self.must_unassign(name) {
                Decision::Unassign
            } else {
                Decision::Nothing
            };
        };
        if let Some(hosted) = hosted {
            return self.decide_hosted(hosted, to_run);
        }
        if self.holder(name).is_some() {
            return Decision::Nothing;
        }
        if let Some(verdict) = self.judge_unplaced(to_run) {
            return verdict;
        }
        if !settled || self.is_elsewhere(name) || !self.hold_reasons(to_run).is_empty() {
            return Decision::Wait;
        }
        let generation = to_run.intent.generation;
        match self.choose_or_retry(to_run) {
            TargetChoice::Node(node) if node == self.me && !self.may_run(to_run) => Decision::Wait,
            TargetChoice::Node(node) if node == self.me && self.lacks_lease(to_run) => {
                Decision::Claim(to_run.instance_spec())
            }
            TargetChoice::Node(node) if node == self.me => {
                let generations = generation.saturating_sub(to_run.intent.moves)..=generation;
                let reason = self.start_reason(to_run);
                Decision::Start { spec: to_run.instance_spec(), generations, reason }
            }
            TargetChoice::Assign(nodes) => Decision::Assign { nodes, generation },
            TargetChoice::Node(_) | TargetChoice::Nowhere(_) => Decision::Wait,
        }
    }

    fn decide_hosted(&self, hosted: &HostedAgent, desired: &DesiredState<'_>) -> Decision {
        let generation = desired.intent.generation;
        if hosted.migration == MigrationStage::Arriving {
            let is_outdated = hosted.status.generation < generation;
            return if is_outdated { Decision::Stop } else { Decision::Nothing };
        }
        if hosted.status.generation < generation {
            let is_pinned_elsewhere = self.candidates.iter().any(|candidate| {
                desired.intent.pin == Some(candidate.node)
                    && candidate.node != self.me
                    && placement::exclusions(desired.spec, &desired.intent, candidate).is_empty()
            });
            if self.is_refused(desired) {
                return Decision::Stop;
            }
            return Decision::Renew(
                (!is_pinned_elsewhere).then(|| (desired.instance_spec(), generation)),
            );
        }
        if let Some(verdict) = self.judge_trial(hosted, desired) {
            return verdict;
        }
        if hosted.status.phase == AgentPhase::Finished {
            return Decision::Finish;
        }
        // A parked instance is removed too, so that the agent tries the new files at once.
        if desired.spec.data.is_some() && Lineage::of(&desired.name, self.view).is_being_replaced()
        {
            return Decision::Stop;
        }
        // A restart after an exit would give the program the newest value of the secret.
        if !self.may_use_secrets(&hosted.spec, desired.intent.owner) {
            return Decision::Stop;
        }
        match self.check_running_conditions(hosted, desired) {
            HostedDecision::Keep => {
                let step = self.advance_update(hosted, desired);
                if matches!(step, Decision::Nothing) {
                    self.decide_return(hosted, desired)
                } else {
                    step
                }
            }
            HostedDecision::Stop => Decision::Stop,
            HostedDecision::Restart => Decision::Restart,
        }
    }

    /// Returns `true` if this node may not replace its instance of an agent by a new one.
    pub(super) fn is_refused(&self, desired: &DesiredState<'_>) -> bool {
        let role = self.view.roster.role(self.me);
        let is_distrusted = desired.spec.keeps_state()
            && !placement::is_keeper(desired.spec, &desired.intent, self.me, role);
        let is_unsupported = summary_of(self.view.gossip, self.me)
            .is_some_and(|summary| placement::system_limit(desired.spec, &summary.os).is_some());
        is_distrusted
            || is_unsupported
            || !self.may_run(desired)
            || self.lacks_lease(desired)
            || self.is_barred_away(desired)
    }

    /// Returns `true` if the role and the owner of this node allow the program of an agent, and the
    /// owner of the agent may use its secrets. No pin, assignment, freeze or data folder overrides
    /// that.
    fn may_run(&self, desired: &DesiredState<'_>) -> bool {
        self.view.roster.role(self.me) != Some(Role::Observer)
            && summary_of(self.view.gossip, self.me).is_some_and(|summary| {
                placement::is_permitted(desired.spec, &desired.intent, self.me, summary)
            })
            && self.may_use_secrets(desired.spec, desired.intent.owner)
    }

    fn may_use_secrets(&self, spec: &AgentSpec, owner: NodeId) -> bool {
        !spec.secrets.iter().any(|name| self.view.secret_rights().denies_use(name, owner))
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
    fn start_reason(&self, desired: &DesiredState<'_>) -> PlacementReason {
        let was_lost = self.holders.all(&desired.name, self.view.gossip).any(|(_, status)| {
            status.generation == desired.intent.generation
                && matches!(
                    status.phase,
                    AgentPhase::Starting
                        | AgentPhase::Running
                        | AgentPhase::Migrating
                        | AgentPhase::BackingOff
                )
        });
        if was_lost { PlacementReason::NodeDown } else { PlacementReason::Unplaced }
    }

    /// Returns `true` if this node, as steward, has to delete the assignment of a removed agent.
    fn must_unassign(&self, name: &Name) -> bool {
        let gossip = self.view.gossip;
        let is_assigned = gossip.shared().get(&SharedKey::Assignment(name.clone())).is_some();
        let has_spec = |name: &Name| spec_of(gossip, name).is_some();
        is_assigned
            && !has_spec(name)
            && !base_of(name).is_some_and(|base| self.instances(&base).contains(name))
            && self.steward(name.namespace()) == Some(self.me)
    }
}

/// Returns the candidates, with `node` marked as lost.
pub(super) fn with_lost_node<'a>(
    candidates: &[PlacementCandidate<'a>],
    node: NodeId,
) -> Vec<PlacementCandidate<'a>> {
    let mark_if_lost = |candidate: &PlacementCandidate<'a>| {
        let reachability =
            if candidate.node == node { MemberReachability::Away } else { candidate.reachability };
        PlacementCandidate { reachability, ..*candidate }
    };
    candidates.iter().map(mark_if_lost).collect()
}
