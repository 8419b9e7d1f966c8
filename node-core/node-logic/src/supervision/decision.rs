//! Decisions of this node about agents.
//!
//! `decide` compares the desired state of one agent with the instances that the members report, and
//! returns what this node should do. It changes nothing; the state machine in `machine` carries the
//! decision out. A few decisions fall to the steward, the one member that assigns nodes to the
//! agents of a namespace.
//!
//! The *intent* is the part of the desired state that says whether and where the agent should run.
//! Its *serial number* grows each time a restart is requested.

use std::{ops::RangeInclusive, sync::Arc};

use covey_types::{
    agent::{AgentPhase, AgentSpec, replica::base_of},
    certificate::Role,
    ids::{Name, NodeId},
};

use crate::{
    outbox::{PlacementRule, StopReason},
    records::SharedKey,
    supervision::{
        DesiredState, HoldReason, Lineage, TargetChoice,
        decision_inputs::DecisionInputs,
        hosted_agent::{HostedAgent, MigrationStage},
        placement::{self, MemberReachability, PlacementCandidate},
        rollout::UpdateStep,
        run_conditions::HostedDecision,
        spec_of, step_down, summary_of,
    },
};

/// Action of this node for an agent.
#[derive(Clone, Debug)]
pub(super) enum Decision {
    Nothing,
    /// Evaluates the agent again after a change or a while.
    Wait,
    /// Like `Wait`, for an agent whose start is held back.
    Hold(HoldReason),
    /// Stops the local instance.
    Stop(StopReason),
    /// Stops the local instance, and excludes this node because of the given fault.
    GiveUp(String),
    /// Restarts the local instance.
    Restart(StopReason),
    /// Replaces the local instance on request of a user. `Some` holds the specification and
    /// serial number of the new instance on this node; with `None`, a different node starts it.
    Renew(Option<(Arc<AgentSpec>, u64)>),
    /// Takes a step in the update of the agent.
    Update(UpdateStep),
    /// Marks the agent as complete and no longer wanted.
    Finish,
    /// Starts the agent on this node.
    Start {
        spec: Arc<AgentSpec>,
        /// Serial numbers since a user last restarted the agent; each move in between has added
        /// one. The new instance gets the last, and exits in any of them count toward the restart
        /// limit.
        serials: RangeInclusive<u64>,
        rule: PlacementRule,
        /// Offline node with which the agent went down, if this is a takeover.
        lost: Option<NodeId>,
    },
    /// Requests the lease of an exclusive agent from the Raft group.
    Claim(Arc<AgentSpec>),
    /// Assigns the agent to a random node, as steward.
    Assign {
        nodes: Vec<NodeId>,
        serial: u64,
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
            && let Some(winner) = self.superseding_host(hosted)
        {
            return Decision::Stop(StopReason::Duplicate(winner));
        }

        let Some(desired) = self.desired_state(name) else {
            // The agent has been removed.
            return match hosted {
                Some(_) => Decision::Stop(StopReason::Removed),
                None if self.must_unassign(name) => Decision::Unassign,
                None => Decision::Nothing,
            };
        };

        if !desired.intent.run {
            // A finished agent stays listed until it is removed or started again.
            let must_stop =
                hosted.is_some_and(|hosted| hosted.status.phase != AgentPhase::Finished);
            return if must_stop {
                Decision::Stop(StopReason::Requested)
            } else {
                Decision::Nothing
            };
        }

        if let Some(hosted) = hosted {
            return self.decide_hosted(hosted, &desired);
        }

        // An agent stays on its node for as long as that node is online.
        if self.host_of(name).is_some() {
            return Decision::Nothing;
        }

        self.decide_unhosted(&desired, settled)
    }

    /// Decides about an agent that should run, but that no online node hosts.
    fn decide_unhosted(&self, desired: &DesiredState<'_>, settled: bool) -> Decision {
        if let Some(verdict) = self.judge_unplaced(desired) {
            return verdict;
        }
        if !settled {
            return Decision::Hold(HoldReason::Settling);
        }
        if self.is_elsewhere(&desired.name) {
            return Decision::Wait;
        }
        if let Some(hold) = self.hold_reasons(desired).into_iter().next() {
            return Decision::Hold(hold);
        }

        let serial = desired.intent.serial;
        let target = match self.choose_or_retry(desired) {
            TargetChoice::Node(node) => node,
            TargetChoice::Assign(nodes) => return Decision::Assign { nodes, serial },
            TargetChoice::Nowhere(hold) => return Decision::Hold(hold),
        };

        // Every node computes the target, and only the target itself starts the agent.
        if target != self.me || !self.may_run(desired) {
            return Decision::Wait;
        }
        if desired.spec.is_synchronous()
            && Lineage::of(&desired.name, self.view).awaits_standby(self.me)
        {
            return Decision::Hold(HoldReason::NoStandby);
        }
        if self.lacks_lease(desired) {
            return Decision::Claim(desired.instance_spec());
        }

        let serials = serial.saturating_sub(desired.intent.moves)..=serial;
        let rule = self.own_placement_rule(desired);
        let lost = self.lost_host(desired);
        Decision::Start { spec: desired.instance_spec(), serials, rule, lost }
    }

    /// Decides about the local instance of an agent that should run.
    fn decide_hosted(&self, hosted: &HostedAgent, desired: &DesiredState<'_>) -> Decision {
        if step_down(self.view.gossip, self.me, &desired.name).is_some() {
            return Decision::Stop(StopReason::SteppedDown);
        }
        if self.view.roster.role(self.me) == Some(Role::Observer) {
            return Decision::Stop(StopReason::NotPermitted);
        }

        let is_outdated = hosted.status.serial < desired.intent.serial;
        if hosted.migration == MigrationStage::Arriving {
            return if is_outdated {
                Decision::Stop(StopReason::Outdated)
            } else {
                Decision::Nothing
            };
        }
        if is_outdated {
            return self.decide_outdated(desired);
        }

        if let Some(verdict) = self.judge_trial(hosted, desired) {
            return verdict;
        }
        if hosted.status.phase == AgentPhase::Finished {
            return Decision::Finish;
        }

        // A user is replacing the agent's files. We stop even an instance that has already failed,
        // so that the agent starts afresh as soon as the new files are in place.
        if desired.spec.keeps_state() && Lineage::of(&desired.name, self.view).is_being_replaced() {
            return Decision::Stop(StopReason::DataReplaced);
        }

        match self.check_running_conditions(hosted, desired) {
            HostedDecision::Keep => {
                let decision = match self.advance_update(hosted, desired) {
                    Decision::Nothing => self.decide_return(hosted, desired),
                    step => step,
                };
                self.explain_wait(hosted, desired, decision)
            }
            HostedDecision::Stop(reason) => Decision::Stop(reason),
            HostedDecision::Restart(reason) => Decision::Restart(reason),
        }
    }

    /// Decides about a local instance that was started before the latest restart or move.
    fn decide_outdated(&self, desired: &DesiredState<'_>) -> Decision {
        if self.is_refused(desired) {
            return Decision::Stop(StopReason::NotPermitted);
        }

        // If the agent is pinned to another node that can run it, that node starts it.
        if let Some(pin) = desired.intent.pin
            && pin != self.me
            && let Some(candidate) = self.candidate(pin)
            && placement::exclusions(desired.spec, &desired.intent, candidate).is_empty()
        {
            return Decision::Renew(None);
        }

        Decision::Renew(Some((desired.instance_spec(), desired.intent.serial)))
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

    /// Checks the permissions that nothing can override, not even a pin: this node is no observer,
    /// has the whole specification, and its user accepts the agent's program.
    fn may_run(&self, desired: &DesiredState<'_>) -> bool {
        if self.view.roster.role(self.me) == Some(Role::Observer) || desired.spec.redacted {
            return false;
        }
        let Some(summary) = summary_of(self.view.gossip, self.me) else {
            return false;
        };

        placement::is_permitted(desired.spec, &desired.intent, self.me, summary)
    }

    /// Returns the other node that hosts the agent, if the local instance has ended. If both
    /// instances are running, `name_registry` decides which one stays.
    fn superseding_host(&self, hosted: &HostedAgent) -> Option<NodeId> {
        if hosted.status.phase.is_active() || hosted.migration == MigrationStage::Arriving {
            return None;
        }

        let (node, _) = self.host_of(&hosted.spec.name)?;
        if node == self.me { None } else { Some(node) }
    }

    /// Returns the node with which an agent without an online host went down: an offline node that
    /// last reported it as alive, if no restart was requested since.
    fn lost_host(&self, desired: &DesiredState<'_>) -> Option<NodeId> {
        let alive = self
            .reporters
            .all(&desired.name, self.view.gossip)
            .filter(|(_, status)| {
                status.serial == desired.intent.serial
                    && matches!(
                        status.phase,
                        AgentPhase::Starting
                            | AgentPhase::Running
                            | AgentPhase::Migrating
                            | AgentPhase::BackingOff
                    )
            });

        alive.max_by_key(|(_, status)| status.epoch).map(|(node, _)| node)
    }

    /// Returns `true` if this node, as steward, has to delete the assignment of a removed agent.
    fn must_unassign(&self, name: &Name) -> bool {
        let gossip = self.view.gossip;
        let is_assigned = gossip.shared().get(&SharedKey::Assignment(name.clone())).is_some();
        if !is_assigned || spec_of(gossip, name).is_some() {
            return false;
        }

        // A replica has no specification under its own name, but exists all the same.
        let is_replica = base_of(name).is_some_and(|base| self.instances(&base).contains(name));
        !is_replica && self.steward(name.namespace()) == Some(self.me)
    }
}

/// Returns the candidates, with `node` marked as lost.
pub(super) fn with_lost_node<'a>(
    candidates: &[PlacementCandidate<'a>],
    node: NodeId,
) -> Vec<PlacementCandidate<'a>> {
    let mut candidates = candidates.to_vec();
    for candidate in &mut candidates {
        if candidate.node == node {
            candidate.reachability = MemberReachability::Away;
        }
    }
    candidates
}
