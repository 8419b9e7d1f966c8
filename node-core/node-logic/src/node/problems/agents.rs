//! Problems of agents that should run.
//!
//! Each agent gets at most one problem here. An agent with a host may crash, have a failing
//! service, or lack a node to fail over to. An agent without a host is a problem only if waiting
//! will not help.

use covey_types::{
    agent::{AgentExit, AgentPhase, AgentStatus, probe::ProbeState},
    alert::Subject,
    ids::{Name, NodeId},
    time::Wall,
};

use crate::{
    node::{
        Node,
        headline::list_or_count,
        health::{crash_state, has_failed_check, service_fault},
        requirements::{failed_move_problem, no_failover_problem},
    },
    problems::{ProblemKind, ProblemView, Remedy},
    supervision::{DecisionInputs, DesiredState, HoldReason, desired_state},
};

impl Node {
    /// Returns the problems of the agents that should run.
    pub(super) fn agent_problems(&self) -> Vec<ProblemView> {
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);

        let mut problems = Vec::new();
        for name in self.specs().flat_map(|spec| spec.instances()) {
            let Some(desired) = desired_state(&self.gossip, &name) else {
                continue;
            };
            if !desired.intent.run {
                continue;
            }

            let problem = match inputs.reported_host(&desired) {
                Some((host, status)) => self.hosted_problem(&desired, host, status, inputs),
                // A laptop that is away from home cannot tell whether the agent runs at home.
                None if self.is_away() => None,
                None => self.unplaced_problem(&desired, inputs),
            };
            problems.extend(problem);
            problems.extend(failed_move_problem(&name, inputs));
        }

        problems
    }

    /// Returns the most serious problem of an agent that is placed on `host`.
    fn hosted_problem(
        &self,
        desired: &DesiredState<'_>,
        host: NodeId,
        status: &AgentStatus,
        inputs: DecisionInputs<'_>,
    ) -> Option<ProblemView> {
        if let Some(problem) = crash_problem(&desired.name, status, self.now.wall) {
            return Some(with_move_remedy(problem, desired, host, inputs));
        }

        let failed_probe =
            || probe_problem(&desired.name, status, &self.stopped_services(&desired.name));
        if desired.spec.handoff.state {
            return state_problem(&desired.name, status).or_else(failed_probe);
        }
        service_problem(&desired.name, status)
            .or_else(failed_probe)
            .or_else(|| self.missing_services_problem(desired, host))
            .or_else(|| no_failover_problem(desired, host, inputs))
    }

    /// Returns the problem of a stack that runs on `host` without its home services.
    fn missing_services_problem(
        &self,
        desired: &DesiredState<'_>,
        host: NodeId,
    ) -> Option<ProblemView> {
        let services = desired.spec.services_missing_on(host);
        if services.is_empty() {
            return None;
        }
        let name = &desired.name;
        let home = desired.spec.compose_project()?.home?;
        let computer = self.computer_name(home);

        let text = format!("{name} runs without {}", list_or_count(&services, "services"));
        let detail = format!(
            "Only {computer} has {}. The whole stack runs again when it is back there.",
            desired.spec.home_causes()?
        );
        let problem = placement_problem(name, text).detail(detail).waiting_for(home);
        Some(if self.membership.is_present(home) {
            problem.remedy(Remedy::move_group_back(name, home, &computer))
        } else {
            problem
        })
    }

    /// Returns the problem of an agent without a node; `None` if the agent will start without
    /// action by a person.
    fn unplaced_problem(
        &self,
        desired: &DesiredState<'_>,
        inputs: DecisionInputs<'_>,
    ) -> Option<ProblemView> {
        if let Some((_, exit)) = inputs.failure(desired) {
            return Some(self.failed_start_problem(desired, &exit));
        }

        let name = &desired.name;
        // This node catches up with the members by itself, so that wait is never a problem.
        let assume_caught_up = true;
        let reasons = inputs.waiting_reasons(desired, assume_caught_up);
        for reason in &reasons {
            if let HoldReason::OtherSide(partner) = reason {
                return Some(other_side_problem(name, partner));
            }
            if let Some(problem) = self.dependency_problem(name, reason, inputs) {
                return Some(problem);
            }
        }

        let lasting_reason = reasons.iter().find(|reason| is_lasting(reason))?;
        let mut problem = placement_problem(name, format!("No computer can run {name}"))
            .detail(inputs.sentence(lasting_reason));
        problem.waits_for = reasons.iter().find_map(|reason| match reason {
            HoldReason::PinAway(node) | HoldReason::Frozen(node) => Some(*node),
            _ => None,
        });

        if reasons.contains(&HoldReason::Nowhere)
            && let Some(remedy) = self.uncordon_remedy()
        {
            problem = problem.remedy(remedy);
        }
        Some(problem)
    }

    /// Returns the problem of an agent whose start has failed on every node that may run it.
    fn failed_start_problem(&self, desired: &DesiredState<'_>, exit: &AgentExit) -> ProblemView {
        let name = &desired.name;
        let problem = placement_problem(name, format!("{name} cannot start"));

        if let Some(secret) = self.unset_secret(desired) {
            let detail = format!("The secret {secret} is not set.");
            return problem.detail(detail).remedy(Remedy::set_secret(secret));
        }

        // If the error mentions a secret, its value is probably wrong. This happens when a hosted
        // API rejects its key.
        let detail = exit.reason.to_string();
        let secret = desired
            .spec
            .secrets
            .iter()
            .find(|secret| detail.contains(secret.as_str()));
        match secret {
            Some(secret) => problem.detail(detail).remedy(Remedy::set_secret(secret)),
            None => problem.detail(detail),
        }
    }

    /// Returns the problem of an agent that waits for another agent, which only a person can start.
    fn dependency_problem(
        &self,
        name: &Name,
        reason: &HoldReason,
        inputs: DecisionInputs<'_>,
    ) -> Option<ProblemView> {
        let (HoldReason::Dependency(other)
        | HoldReason::Affinity(other)
        | HoldReason::Provider(other)) = reason
        else {
            return None;
        };

        // `other` names either a single instance, or a specification with replicas.
        let needs_person = is_stopped_or_finished(other, inputs)
            || self
                .spec(other)?
                .instances()
                .all(|instance| is_stopped_or_finished(&instance, inputs));
        if !needs_person {
            return None;
        }

        let text = format!("{name} waits for {other}, which is not running");
        let problem =
            ProblemView::new(ProblemKind::AgentUnplaced, Subject::Agent(name.clone()), text)
                .detail(format!("Start {other}, or stop {name} too."));
        Some(problem.remedy(Remedy::resume_agent(other)))
    }

    /// Suggests letting a cordoned member accept agents again, if one is online. A cordon is easily
    /// left behind, for example by an interrupted retirement.
    fn uncordon_remedy(&self) -> Option<Remedy> {
        let node = self
            .nodes()
            .into_iter()
            .find(|node| self.membership.is_present(node.id) && node.scheduling.is_some())?;
        Some(Remedy::uncordon(node.id, &node.name))
    }
}

/// Returns the problem of two stacks whose data comes from different sides of a partition.
fn other_side_problem(name: &Name, partner: &Name) -> ProblemView {
    let text = format!("{name} waits for your decision: its data may not fit that of {partner}");
    let detail = "While your network was split, both stacks ran on two computers, and they would now \
         continue with the data of different ones. Restore the other version of one stack. To \
         continue as it is, discard that version instead. Both stacks then start.";

    ProblemView::new(ProblemKind::AgentUnplaced, Subject::Agent(name.clone()), text)
        .detail(detail)
        .remedy(Remedy::view_conflicts(name))
}

fn placement_problem(name: &Name, text: String) -> ProblemView {
    ProblemView::new(ProblemKind::AgentUnplaced, Subject::Agent(name.clone()), text)
        .remedy(Remedy::view_placement(name))
}

/// Returns `true` if an instance was stopped or has finished.
fn is_stopped_or_finished(instance: &Name, inputs: DecisionInputs<'_>) -> bool {
    let is_stopped = inputs
        .desired_state(instance)
        .is_some_and(|desired| !desired.intent.run);
    is_stopped
        || inputs
            .host_of(instance)
            .is_some_and(|(_, status)| status.phase == AgentPhase::Finished)
}

/// Returns the problem of an agent that failed, or has not recovered from its exits.
fn crash_problem(name: &Name, status: &AgentStatus, now: Wall) -> Option<ProblemView> {
    crash_state(status, now)?;

    let fault = if has_failed_check(status) {
        "fails its health check"
    } else {
        "keeps crashing"
    };
    let text = format!("{name} {fault}");
    let exit = status.last_exit.as_ref();
    let problem = ProblemView::new(ProblemKind::AgentUnhealthy, Subject::Agent(name.clone()), text)
        .detail(exit.map(AgentExit::cause).unwrap_or_default());
    Some(
        problem
            .remedy(Remedy::view_logs(name))
            .remedy(Remedy::restart_agent(name)),
    )
}

/// Adds the move to another node as a remedy, because the cause of crashes may lie with `host`.
fn with_move_remedy(
    problem: ProblemView,
    desired: &DesiredState<'_>,
    host: NodeId,
    inputs: DecisionInputs<'_>,
) -> ProblemView {
    if desired.spec.is_pinned() {
        return problem;
    }

    // Prefer a computer that stays at home to a laptop; `false` sorts first.
    let ratings = inputs.rate_nodes(desired);
    let target = ratings
        .iter()
        .filter(|rating| rating.node != host && rating.excluded.is_empty())
        .filter_map(|rating| inputs.candidate(rating.node))
        .min_by_key(|candidate| candidate.summary.is_none_or(|summary| summary.portable));

    match target {
        Some(target) => {
            problem.remedy(Remedy::move_agent(&desired.name, target.node, &target.title()))
        }
        None => problem,
    }
}

/// Returns the problem of an agent that cannot export its state. A restart is no remedy, because it
/// would lose the unsaved changes.
fn state_problem(name: &Name, status: &AgentStatus) -> Option<ProblemView> {
    let detail = service_fault(status)?.to_owned();
    let text = format!("{name} cannot save its state");
    let problem = ProblemView::new(ProblemKind::AgentUnhealthy, Subject::Agent(name.clone()), text);
    Some(problem.detail(detail).remedy(Remedy::view_logs(name)))
}

/// Returns the problem of a running project with a service that fails.
fn service_problem(name: &Name, status: &AgentStatus) -> Option<ProblemView> {
    let detail = service_fault(status)?.to_owned();
    let text = format!("{name} has a failing service");
    let problem = ProblemView::new(ProblemKind::AgentUnhealthy, Subject::Agent(name.clone()), text);
    Some(
        problem
            .detail(detail)
            .remedy(Remedy::view_logs(name))
            .remedy(Remedy::restart_agent(name)),
    )
}

/// Returns the problem of a running agent with a port that is down. `stopped` are the services
/// that a person has stopped.
fn probe_problem(name: &Name, status: &AgentStatus, stopped: &[String]) -> Option<ProblemView> {
    let probe = status.probe_in(ProbeState::Down)?;

    // The answer may change during an outage, and a new text would cause a new notification.
    let text = format!("{name} is not working");
    let advice = if stopped.is_empty() {
        "Covey keeps checking, and won't restart it. If you changed that on purpose, set another \
         probe path, or turn the probe off."
            .to_owned()
    } else {
        let services = stopped.join(" and ");
        format!("That may be because you stopped {services}. A restart starts all services again.")
    };
    let detail = format!("It is running, but {probe}. {advice}");
    let problem = ProblemView::new(ProblemKind::AgentUnhealthy, Subject::Agent(name.clone()), text);
    Some(
        problem
            .detail(detail)
            .remedy(Remedy::view_logs(name))
            .remedy(Remedy::restart_agent(name)),
    )
}

/// Returns `true` for a reason to wait that only a person can remove.
fn is_lasting(reason: &HoldReason) -> bool {
    matches!(
        reason,
        HoldReason::Nowhere
            | HoldReason::NoMemory { .. }
            | HoldReason::NoPin
            | HoldReason::OnlyOn { .. }
            | HoldReason::PinAway(_)
            | HoldReason::Unknown(_)
            | HoldReason::Frozen(_)
            | HoldReason::Minority(_)
    )
}
