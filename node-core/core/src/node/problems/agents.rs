//! Problems of agents that should run.

use std::time::Duration;

use covey_types::{
    agent::{AgentExit, AgentPhase, AgentStatus, ExitReason},
    alert::Subject,
    ansi,
    event::Excerpt,
    ids::Name,
    time::Wall,
};

use crate::{
    node::Node,
    problems::{ProblemKind, ProblemView, Remedy},
    records::SharedValue,
    supervision::{DecisionInputs, DesiredState, HoldReason, desired_state},
};

/// Number of exits within the restart window that count as a crash loop. It equals the default
/// threshold of the alert `restarts`.
const CRASH_LOOP_EXITS: usize = 3;
/// Running time after which a restarted agent has recovered: the default window of the restart rule.
const RECOVERY_TIME: Duration = Duration::from_mins(1);
/// Time after an exit in which a new instance counts as a restart rather than a move. It exceeds
/// every backoff.
const RECENT_EXIT_WINDOW: Duration = Duration::from_mins(15);

impl Node {
    /// Returns the problems of the agents that should run.
    pub(super) fn agent_problems(&self) -> Vec<ProblemView> {
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);
        let specs = self.gossip.shared().iter().filter_map(|(_, value)| {
            if let SharedValue::Spec(spec) = value { Some(spec) } else { None }
        });
        specs
            .flat_map(|spec| spec.instances())
            .filter_map(|name| desired_state(&self.gossip, &name))
            .filter(|desired| desired.intent.run)
            .filter_map(|desired_agent| match inputs.holder(&desired_agent.name) {
                Some((_, status)) => crash_problem(&desired_agent.name, status, self.now.wall),
                // A computer that is away cannot tell whether its agents run on the nodes at home.
                None if self.is_away() => None,
                None => unplaced_problem(&desired_agent, inputs),
            })
            .collect()
    }
}

/// Returns the problem of an agent that failed, or has not recovered from its exits.
fn crash_problem(name: &Name, status: &AgentStatus, now: Wall) -> Option<ProblemView> {
    let age = |then: Wall| Duration::from_millis(now.0.saturating_sub(then.0));
    let has_exited = status.exit_times.last().is_some_and(|end| age(*end) < RECENT_EXIT_WINDOW);
    let is_unstable = match status.phase {
        AgentPhase::BackingOff => true,
        AgentPhase::Starting => has_exited,
        AgentPhase::Running => has_exited && age(status.since) < RECOVERY_TIME,
        AgentPhase::Migrating
        | AgentPhase::Arriving
        | AgentPhase::Stopping
        | AgentPhase::Finished
        | AgentPhase::Failed => false,
    };
    let exit = status.last_exit.as_ref();
    let is_unhealthy = exit.is_some_and(|exit| matches!(exit.reason, ExitReason::Unhealthy { .. }));
    let (kind, text) = if status.phase == AgentPhase::Failed {
        (ProblemKind::AgentFailed, format!("{name} keeps crashing"))
    } else if is_unstable && is_unhealthy {
        (ProblemKind::AgentUnhealthy, format!("{name} fails its health check"))
    } else if is_unstable && status.exit_times.len() >= CRASH_LOOP_EXITS {
        (ProblemKind::AgentRestarting, format!("{name} keeps crashing"))
    } else {
        return None;
    };
    let problem = ProblemView::new(kind, Subject::Agent(name.clone()), text)
        .detail(exit.map(exit_cause).unwrap_or_default());
    Some(problem.remedy(Remedy::view_logs(name)).remedy(Remedy::restart_agent(name)))
}

/// Returns the reason of an exit, with the last line of output.
fn exit_cause(exit: &AgentExit) -> String {
    match exit.tail.iter().map(|line| ansi::strip(line)).rfind(|line| !line.trim().is_empty()) {
        Some(line) => format!("{}: {}", exit.reason, Excerpt::new(line.trim()).as_str()),
        None => exit.reason.to_string(),
    }
}

/// Returns the problem of an agent without a node; `None` if the agent will start without action by
/// a person.
fn unplaced_problem(desired: &DesiredState<'_>, inputs: DecisionInputs<'_>) -> Option<ProblemView> {
    let is_lasting = |reason: &&HoldReason| {
        matches!(
            reason,
            HoldReason::Nowhere
                | HoldReason::NoPin
                | HoldReason::PinAway(_)
                | HoldReason::Unknown(_)
                | HoldReason::Frozen(_)
                | HoldReason::Minority(_)
        )
    };
    let detail = match inputs.failure(desired) {
        Some((_, exit)) => exit.reason.to_string(),
        None => inputs.sentence(inputs.waiting_reasons(desired, true).iter().find(is_lasting)?),
    };
    let name = &desired.name;
    let text = format!("No node can run {name}");
    let problem = ProblemView::new(ProblemKind::AgentUnplaced, Subject::Agent(name.clone()), text);
    Some(problem.detail(detail).remedy(Remedy::view_placement(name)))
}
