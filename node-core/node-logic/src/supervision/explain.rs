//! Explanations of placements, and fail-over targets.
//!
//! These functions answer two questions of users: why an agent does not run, and where it would go
//! if its node failed. They use the same rules as the real decisions, but change nothing.

use std::cmp::Reverse;

use covey_types::{
    agent::{AgentPhase, PartitionClass},
    ids::{Epoch, Name, NodeId},
};

use crate::supervision::{
    DesiredState, HoldReason, HostedAgent, NodeRating, TargetChoice, decision::with_lost_node,
    decision_inputs::DecisionInputs, placement::Exclusion, start_failure::start_failure, status_of,
};

/// Candidate nodes of an agent, and the reasons why it does not run.
#[derive(Clone, Debug)]
pub struct Explanation {
    /// Every member as a candidate, best first.
    pub candidates: Vec<NodeRating>,
    /// Reasons why the agent does not run; empty if it runs or should not run.
    pub hold_reasons: Vec<HoldReason>,
}

/// Fail-over target of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailoverTarget {
    pub name: Name,
    /// Target node; `None` if no node qualifies, or if the choice is random.
    pub to: Option<NodeId>,
    /// Reasons for the lack of a definite target.
    pub hold_reasons: Vec<HoldReason>,
}

impl DecisionInputs<'_> {
    /// Explains the placement of an agent. For `settled`, see [`Self::waiting_reasons`].
    #[must_use]
    pub fn explain(&self, desired: &DesiredState<'_>, settled: bool) -> Explanation {
        // A tie doesn't keep a person from choosing a node, since the whole group then moves.
        let mut ratings = self.rate_nodes(desired);
        for rating in &mut ratings {
            rating
                .excluded
                .retain(|exclusion| !matches!(exclusion, Exclusion::Tied(..)));
        }
        ratings.sort_by_key(|candidate| {
            let is_excluded = !candidate.excluded.is_empty();
            (
                is_excluded,
                candidate.replicas,
                candidate.is_last_choice,
                Reverse(candidate.rating),
                Reverse(candidate.node),
            )
        });

        Explanation { candidates: ratings, hold_reasons: self.waiting_reasons(desired, settled) }
    }

    /// Returns the reasons why an agent does not run although it should; `settled` is `true` once
    /// this node has synchronized with the members.
    #[must_use]
    pub fn waiting_reasons(&self, desired: &DesiredState<'_>, settled: bool) -> Vec<HoldReason> {
        match self.host_of(&desired.name).map(|(_, status)| status.phase) {
            Some(AgentPhase::Failed) if desired.spec.retries_after_failure() => {
                return vec![HoldReason::Retrying];
            }
            Some(AgentPhase::Failed) => return vec![HoldReason::Failed],
            Some(AgentPhase::BackingOff) => return vec![HoldReason::BackingOff],
            Some(
                AgentPhase::Starting
                | AgentPhase::Running
                | AgentPhase::Migrating
                | AgentPhase::Arriving
                | AgentPhase::Stopping
                | AgentPhase::Finished,
            ) => return Vec::new(),
            None if !desired.intent.run => return Vec::new(),
            None => {}
        }

        let mut holds = self.hold_reasons(desired);
        let as_steward = false;
        match self.choose(desired, as_steward) {
            TargetChoice::Nowhere(hold) => {
                let cause = pinning_cause(desired, &hold);
                holds.push(hold);
                holds.extend(cause);
            }
            // The target is of no interest while something else holds the agent back.
            _ if !holds.is_empty() => {}
            TargetChoice::Node(node) => {
                holds.push(match self.agent_leases.refused(&desired.name) {
                    Some(holder) if node == self.me => HoldReason::Lease(holder),
                    _ => HoldReason::Starts(node),
                });
            }
            TargetChoice::Assign(_) => holds.push(HoldReason::Steward(self.me)),
        }

        if !settled {
            holds.push(HoldReason::Settling);
        }
        holds
    }

    /// Returns the fail-over targets of a node's agents.
    #[must_use]
    pub fn failover_targets(&self, node: NodeId) -> Vec<FailoverTarget> {
        let candidates = with_lost_node(self.candidates, node);
        let mut assignments = self.assignments.clone();
        let mut targets = Vec::new();

        for (name, _) in self.view.gossip.agents_of(node) {
            let is_hosted_there = self.host_of(name).is_some_and(|(host, _)| host == node);
            let Some(desired) = self.desired_state(name) else {
                continue;
            };
            if !is_hosted_there || !desired.intent.run {
                continue;
            }

            let inputs =
                DecisionInputs { candidates: &candidates, assignments: &assignments, ..*self };
            let target = inputs
                .failover_target(&desired, node)
                .or_else(|hold| inputs.retry_target(&desired, node).ok_or(hold));
            let (to, hold_reasons) = match target {
                Ok(to) => {
                    // The forecasts for the remaining agents must take this placement into account.
                    assignments.assign(name, to);
                    (Some(to), Vec::new())
                }
                Err(hold) => (None, vec![hold]),
            };
            targets.push(FailoverTarget { name: name.clone(), to, hold_reasons });
        }

        targets
    }

    /// Returns the node that would try an agent again after the loss of `host`, although the agent
    /// has crashed there. Such a crash says nothing against that node while the agent crashes in
    /// the same way on `host`.
    fn retry_target(&self, desired: &DesiredState<'_>, host: NodeId) -> Option<NodeId> {
        let gossip = self.view.gossip;
        let status = status_of(gossip, host, &desired.name)?;
        let has_recovered = status.phase == AgentPhase::Running
            && self.view.now.wall.since(status.since) >= HostedAgent::RECOVERY_TIME;
        if status.crash_epoch == Epoch(0) || has_recovered {
            return None;
        }

        let cause = status.last_exit.as_ref()?.cause();
        let mut candidates = self.candidates.to_vec();
        for candidate in &mut candidates {
            let failure = start_failure(gossip, desired, candidate.node);
            candidate.is_retried = failure.is_some_and(|failure| failure.error == cause);
        }

        let inputs = DecisionInputs { candidates: &candidates, ..*self };
        inputs.failover_target(desired, host).ok()
    }

    /// Returns the node that would take an agent over from `lost`, or the reason why there is no
    /// definite node.
    fn failover_target(
        &self,
        desired: &DesiredState<'_>,
        lost: NodeId,
    ) -> Result<NodeId, HoldReason> {
        // An agent with data that is pinned to a laptop waits for that laptop's return, unless its
        // specification explicitly allows a takeover.
        let awaits_data = desired.intent.pin == Some(lost)
            && desired.travels(self.view)
            && (desired.spec.class != PartitionClass::AnyPartition || desired.spec.handoff.state)
            && desired.spec.stored_data().is_some_and(|folder| !folder.unattended);
        if awaits_data {
            return Err(HoldReason::DataAway(lost));
        }

        let side = self.side();
        if desired.spec.class == PartitionClass::MajorityOnly && !side.is_majority() {
            return Err(HoldReason::Minority(side));
        }

        // Some agents are placed by a single member, the steward. Predict what it would choose.
        let as_steward = true;
        match self.choose_capable(desired, as_steward) {
            TargetChoice::Node(node) => Ok(node),
            TargetChoice::Assign(nodes) => match nodes.as_slice() {
                [node] => Ok(*node),
                _ => Err(HoldReason::AnyOf(nodes)),
            },
            TargetChoice::Nowhere(HoldReason::Nowhere) => {
                Err(self.only_host(desired, lost).unwrap_or(HoldReason::Nowhere))
            }
            TargetChoice::Nowhere(hold) => Err(pinning_cause(desired, &hold).unwrap_or(hold)),
        }
    }

    fn title_of(&self, node: NodeId) -> String {
        match self.candidate(node) {
            Some(candidate) => candidate.title(),
            None => node.short(),
        }
    }

    /// Returns a hold reason as a text for users.
    #[must_use]
    pub fn sentence(&self, hold: &HoldReason) -> String {
        let title = |node: &NodeId| self.title_of(*node);
        match hold {
            HoldReason::Settling => "this computer is still syncing".to_owned(),
            HoldReason::Dependency(name) => format!("waits for its dependency {name}"),
            HoldReason::Unknown(name) => format!("waits for {name}, which does not exist"),
            HoldReason::Affinity(name) => {
                format!("waits for {name}, which must run on the same computer")
            }
            HoldReason::Provider(name) => {
                format!("waits for {name}, whose folder or container it uses")
            }
            HoldReason::OtherSide(name) => {
                format!("its data may not fit that of {name}; see `covey status`")
            }
            HoldReason::NoMemory { node, needed_mib } => format!(
                "{} has too little memory for its {needed_mib} MiB, beside the other stacks",
                title(node)
            ),
            HoldReason::Earlier(name) => {
                format!("waits for {name}, which starts first in its group")
            }
            HoldReason::FailedSibling(name) => {
                format!("{name} of its group keeps crashing")
            }
            HoldReason::Minority(side) => format!(
                "needs more than half of the computers: {} of {} are reachable",
                side.reachable, side.members
            ),
            HoldReason::Margin(remaining) => format!(
                "an unreachable computer may still run it; starts in {} s at the latest",
                remaining.as_secs() + 1
            ),
            HoldReason::StackLease { node, left } => format!(
                "its containers may still run on {}; Covey there has {} s to come back",
                title(node),
                left.as_secs() + 1
            ),
            HoldReason::RunsWithoutNode(node) => format!(
                "Covey is off on {}, and has left the containers running; start Covey there",
                title(node)
            ),
            HoldReason::MayReturn { node, left } => format!(
                "{} may still run it: this computer did not see it fail; starts in {} s unless it returns",
                title(node),
                left.as_secs() + 1
            ),
            HoldReason::NoRouter(node) => format!(
                "{} may still run it: this computer does not reach its router either; waits for the network",
                title(node)
            ),
            HoldReason::NoQuorum(voters) => format!(
                "too few computers are reachable: the cluster needs {} and has {}",
                voters.need.max(1),
                voters.have
            ),
            HoldReason::Lease(Some(node)) => {
                format!("{} may still run it; starts when that lease ends", title(node))
            }
            HoldReason::Lease(None) => "another computer may still run it".to_owned(),
            HoldReason::NoPin => "runs only on a chosen computer, and none is chosen".to_owned(),
            HoldReason::PinAway(node) => {
                format!("runs only on {}, which cannot run it", title(node))
            }
            HoldReason::Awaited(node) => format!("waits for {} to connect", title(node)),
            HoldReason::Steward(node) => format!("{} selects its computer", title(node)),
            HoldReason::Frozen(node) => {
                format!("placement is frozen: waits for {}", title(node))
            }
            HoldReason::Away => "may run at home, and this computer is away".to_owned(),
            HoldReason::Nowhere => "no computer can run it".to_owned(),
            HoldReason::OnlyOn { node, causes } => {
                format!("can only run on {}: {causes}", title(node))
            }
            HoldReason::Starts(node) => format!("starting on {}", title(node)),
            HoldReason::AnyOf(nodes) => {
                let titles: Vec<String> = nodes.iter().map(title).collect();
                format!("a random one of {}", titles.join(", "))
            }
            HoldReason::BackingOff => "restarting after a delay".to_owned(),
            HoldReason::Retrying => "keeps crashing: starts again after a pause".to_owned(),
            HoldReason::Failed => "keeps crashing: restart it manually".to_owned(),
            HoldReason::NoStandby => "waits for its last computer to choose a standby".to_owned(),
            HoldReason::Redacted => {
                "waits for a computer that has its command and variables; if none is left, restore \
                 it from a backup"
                    .to_owned()
            }
            HoldReason::DataAway(node) => {
                format!("waits for {}, which may have its newest data", title(node))
            }
            HoldReason::LastSnapshot(node) => {
                format!("waits for the last snapshot of its data on {}", title(node))
            }
        }
    }
}

/// Says what keeps a stack on the node for which it waits.
fn pinning_cause(desired: &DesiredState<'_>, hold: &HoldReason) -> Option<HoldReason> {
    let HoldReason::PinAway(node) = hold else { return None };
    let causes = format!("it needs {} there", desired.spec.pinning_causes()?);
    Some(HoldReason::OnlyOn { node: *node, causes })
}
