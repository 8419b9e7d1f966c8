//! Problems of agents that should run.

use covey_types::{
    agent::{AgentExit, AgentPhase, AgentStatus},
    alert::Subject,
    ids::{Name, NodeId},
    time::Wall,
};

use crate::{
    node::{
        Node, NodeView,
        health::{CrashState, crash_state, has_failed_check, service_fault},
        requirements::no_failover_problem,
    },
    problems::{ProblemKind, ProblemView, Remedy},
    supervision::{DecisionInputs, DesiredState, HoldReason, desired_state},
};

impl Node {
    /// Returns the problems of the agents that should run.
    pub(super) fn agent_problems(&self) -> Vec<ProblemView> {
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);
        self.specs()
            .flat_map(|spec| spec.instances())
            .filter_map(|name| desired_state(&self.gossip, &name))
            .filter(|desired| desired.intent.run)
            .filter_map(|desired_agent| match inputs.reported_holder(&desired_agent) {
                Some((host, status)) => crash_problem(&desired_agent.name, status, self.now.wall)
                    .map(|problem| offer_move(problem, &desired_agent, host, inputs))
                    .or_else(|| service_problem(&desired_agent.name, status))
                    .or_else(|| no_failover_problem(&desired_agent, host, inputs)),
                // A computer that is away cannot tell whether its agents run on the nodes at home.
                None if self.is_away() => None,
                None => self.unplaced_problem(&desired_agent, inputs),
            })
            .collect()
    }

    /// Returns the problem of an agent without a node; `None` if the agent will start without action
    /// by a person.
    fn unplaced_problem(
        &self,
        desired: &DesiredState<'_>,
        inputs: DecisionInputs<'_>,
    ) -> Option<ProblemView> {
        let name = &desired.name;
        let problem = |text: String| {
            ProblemView::new(ProblemKind::AgentUnplaced, Subject::Agent(name.clone()), text)
                .remedy(Remedy::view_placement(name))
        };
        let Some((_, exit)) = inputs.failure(desired) else {
            let reasons = inputs.waiting_reasons(desired, true);
            if let Some(problem) =
                reasons.iter().find_map(|reason| self.dependency_problem(name, reason, inputs))
            {
                return Some(problem);
            }
            let detail = inputs.sentence(reasons.iter().find(|reason| is_lasting(reason))?);
            let mut problem = problem(format!("No computer can run {name}")).detail(detail);
            problem.waits_for = reasons.iter().find_map(|reason| {
                let (HoldReason::PinAway(node) | HoldReason::Frozen(node)) = reason else {
                    return None;
                };
                Some(*node)
            });
            let remedy = reasons.contains(&HoldReason::Nowhere).then(|| self.uncordon_remedy());
            return Some(remedy.flatten().into_iter().fold(problem, ProblemView::remedy));
        };
        let problem = problem(format!("{name} cannot start"));
        if let Some(secret) = self.unset_secret(desired) {
            let detail = format!("The secret {secret} is not set.");
            return Some(problem.detail(detail).remedy(Remedy::set_secret(secret)));
        }
        // A hosted API that refuses its key names the secret in the error.
        let detail = exit.reason.to_string();
        let secret = desired.spec.secrets.iter().find(|secret| detail.contains(secret.as_str()));
        let remedy = secret.map(Remedy::set_secret);
        Some(remedy.into_iter().fold(problem.detail(detail), ProblemView::remedy))
    }

    /// Returns the problem of an agent that waits for one which only a person can start.
    fn dependency_problem(
        &self,
        name: &Name,
        reason: &HoldReason,
        inputs: DecisionInputs<'_>,
    ) -> Option<ProblemView> {
        let (HoldReason::Dependency(other) | HoldReason::Affinity(other)) = reason else {
            return None;
        };
        let is_at_rest = |instance: Name| {
            inputs.desired_state(&instance).is_some_and(|desired| !desired.intent.run)
                || inputs
                    .holder(&instance)
                    .is_some_and(|(_, status)| status.phase == AgentPhase::Finished)
        };
        if !is_at_rest(other.clone()) && !self.spec(other)?.instances().all(is_at_rest) {
            return None;
        }

        let text = format!("{name} waits for {other}, which is not running");
        let problem =
            ProblemView::new(ProblemKind::AgentUnplaced, Subject::Agent(name.clone()), text)
                .detail(format!("Start {other}, or stop {name} too."));
        Some(problem.remedy(Remedy::resume_agent(other)))
    }

    /// Returns the remedy for a live member that takes no agents, as after an interrupted retirement.
    fn uncordon_remedy(&self) -> Option<Remedy> {
        let is_cordoned =
            |node: &NodeView| self.membership.is_present(node.id) && node.scheduling.is_some();
        let node = self.nodes().into_iter().find(is_cordoned)?;
        Some(Remedy::uncordon(node.id, &node.name))
    }
}

/// Returns the problem of an agent that failed, or has not recovered from its exits.
fn crash_problem(name: &Name, status: &AgentStatus, now: Wall) -> Option<ProblemView> {
    let kind = match crash_state(status, now)? {
        CrashState::Failed => ProblemKind::AgentFailed,
        CrashState::FailedCheck => ProblemKind::AgentUnhealthy,
        CrashState::Looping => ProblemKind::AgentRestarting,
    };
    let fault = if has_failed_check(status) { "fails its health check" } else { "keeps crashing" };
    let text = format!("{name} {fault}");
    let exit = status.last_exit.as_ref();
    let problem = ProblemView::new(kind, Subject::Agent(name.clone()), text)
        .detail(exit.map(AgentExit::cause).unwrap_or_default());
    Some(problem.remedy(Remedy::view_logs(name)).remedy(Remedy::restart_agent(name)))
}

/// Adds the move to another node as a remedy, because the cause of crashes may lie with `host`.
fn offer_move(
    problem: ProblemView,
    desired: &DesiredState<'_>,
    host: NodeId,
    inputs: DecisionInputs<'_>,
) -> ProblemView {
    let ratings = inputs.rate_nodes(desired);
    let others = ratings.iter().filter(|rating| rating.node != host && rating.excluded.is_empty());
    let target = others
        .filter_map(|rating| inputs.candidate(rating.node))
        .min_by_key(|candidate| candidate.summary.is_none_or(|summary| summary.portable));

    match target.filter(|_| !desired.spec.is_pinned()) {
        Some(target) => {
            problem.remedy(Remedy::move_agent(&desired.name, target.node, &target.title()))
        }
        None => problem,
    }
}

/// Returns the problem of a running project with a service that fails.
fn service_problem(name: &Name, status: &AgentStatus) -> Option<ProblemView> {
    let detail = service_fault(status)?.to_owned();
    let text = format!("{name} has a failing service");
    let problem = ProblemView::new(ProblemKind::AgentUnhealthy, Subject::Agent(name.clone()), text);
    Some(problem.detail(detail).remedy(Remedy::view_logs(name)).remedy(Remedy::restart_agent(name)))
}

/// Returns `true` for a reason to wait that only a person can remove.
fn is_lasting(reason: &HoldReason) -> bool {
    matches!(
        reason,
        HoldReason::Nowhere
            | HoldReason::NoPin
            | HoldReason::PinAway(_)
            | HoldReason::Unknown(_)
            | HoldReason::Frozen(_)
            | HoldReason::Minority(_)
    )
}
