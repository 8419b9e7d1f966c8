//! Headline and summary of the cluster, which the panel, the tray and the command line show.

use crate::{
    node::{AgentHealth, AgentView, Node, NodeState, NodeView},
    problems::{ProblemKind, ProblemView},
};

/// Number of names that a sentence lists; more are counted.
const MAX_NAMES: usize = 3;

impl Node {
    /// Returns the state of the cluster in one line.
    pub(super) fn headline(&self, agents: &[AgentView], problems: &[ProblemView]) -> String {
        // Without a connection, this node knows nothing current about the agents.
        if self.is_away() {
            return "This computer is away from home".to_owned();
        }
        if problems.iter().any(|problem| problem.kind == ProblemKind::CutOff) {
            return "Only this computer is reachable".to_owned();
        }
        let healths: Vec<AgentHealth> = agents.iter().map(|agent| agent.health).collect();
        health_line(&healths, problems.iter().filter(|problem| !problem.is_notice()).count())
    }

    /// Returns a sentence about the computers, and one about the data if any agent has some.
    pub(super) fn status_summary(
        &self,
        nodes: &[NodeView],
        agents: &[AgentView],
        problems: &[ProblemView],
    ) -> String {
        let computers = computers_sentence(nodes);
        let has_folder =
            |agent: &&AgentView| self.spec(&agent.id).is_some_and(|spec| spec.data.is_some());
        let with_data: Vec<&AgentView> = agents.iter().filter(has_folder).collect();
        let unprotected = with_data.iter().filter(|agent| !is_protected(agent, problems));
        let names: Vec<&str> = unprotected.map(|agent| agent.id.as_str()).collect();
        if with_data.is_empty() {
            computers
        } else if names.is_empty() {
            format!("{computers} All data has a snapshot on a second computer.")
        } else {
            let names = list_or_count(&names, "agents");
            format!("{computers} The newest data of {names} is on one computer only.")
        }
    }
}

/// Words the health of the agents. The line never reports only good news while a problem is open.
fn health_line(healths: &[AgentHealth], problem_count: usize) -> String {
    let count = |health: AgentHealth| healths.iter().filter(|each| **each == health).count();
    let total = healths.len() - count(AgentHealth::Stopped);
    let healthy = count(AgentHealth::Healthy);
    let open_problems = match problem_count {
        1 => "1 problem is open".to_owned(),
        _ => format!("{problem_count} problems are open"),
    };
    match (total, healthy, problem_count) {
        (0, _, 0) => "No agents run".to_owned(),
        (0, _, _) => open_problems,
        (1, 0, 0) if count(AgentHealth::Starting) == 1 => "1 agent is starting".to_owned(),
        (1, 0, _) => "1 agent is not healthy".to_owned(),
        (1, _, 0) => "1 agent is healthy".to_owned(),
        (1, _, _) => format!("1 agent runs, but {open_problems}"),
        (_, 1, _) => format!("1 of {total} agents is healthy"),
        _ if healthy < total => format!("{healthy} of {total} agents are healthy"),
        (2, _, 0) => "Both agents are healthy".to_owned(),
        (_, _, 0) => format!("All {total} agents are healthy"),
        _ => format!("{total} agents run, but {open_problems}"),
    }
}

fn computers_sentence(nodes: &[NodeView]) -> String {
    let names_in = |states: &[NodeState]| -> Vec<&str> {
        let matching = nodes.iter().filter(|node| states.contains(&node.state));
        matching.map(|node| node.name.as_str()).collect()
    };
    let mut parts = vec![match names_in(&[NodeState::Alive, NodeState::Resuming]).len() {
        1 => "1 computer is on".to_owned(),
        count => format!("{count} computers are on"),
    }];
    for (state, singular, plural) in [
        (NodeState::Suspect, "is slow to answer", "are slow to answer"),
        (NodeState::Down, "is unreachable", "are unreachable"),
        (NodeState::Sleeping, "sleeps", "sleep"),
        (NodeState::Left, "is off", "are off"),
        (NodeState::Unseen, "has not answered yet", "have not answered yet"),
    ] {
        let names = names_in(&[state]);
        if !names.is_empty() {
            let verb = if names.len() == 1 { singular } else { plural };
            parts.push(format!("{} {verb}", list_or_count(&names, "computers")));
        }
    }
    format!("{}.", parts.join(", "))
}

/// Returns `true` if two computers have the data of an agent, and no problem says otherwise.
fn is_protected(agent: &AgentView, problems: &[ProblemView]) -> bool {
    const RISKS: [ProblemKind; 3] =
        [ProblemKind::DataWaiting, ProblemKind::SnapshotFailing, ProblemKind::DataUnprotected];
    let is_at_risk = problems
        .iter()
        .any(|problem| RISKS.contains(&problem.kind) && problem.subject.agent() == Some(&agent.id));
    let copies = agent.data.as_ref().map_or(0, |data| data.nodes.len());
    !is_at_risk && copies + usize::from(agent.node.is_some()) >= 2
}

/// Lists a few names as `a, b and c`, and counts more as `4 agents`.
pub(super) fn list_or_count(names: &[&str], plural: &str) -> String {
    match names {
        [] => String::new(),
        [only] => (*only).to_owned(),
        [first @ .., last] if names.len() <= MAX_NAMES => {
            format!("{} and {last}", first.join(", "))
        }
        _ => format!("{} {plural}", names.len()),
    }
}

#[cfg(test)]
mod tests {
    use AgentHealth::{Healthy, Starting, Stopped, Unhealthy, Waiting};

    use super::*;

    #[test]
    fn headline_counts_only_agents_that_should_run() {
        assert_eq!(health_line(&[Healthy, Healthy, Stopped], 0), "Both agents are healthy");
        assert_eq!(health_line(&[Healthy, Healthy, Unhealthy], 1), "2 of 3 agents are healthy");
        assert_eq!(health_line(&[Healthy, Waiting], 0), "1 of 2 agents is healthy");
        assert_eq!(health_line(&[Starting], 0), "1 agent is starting");
        assert_eq!(health_line(&[Stopped], 0), "No agents run");
    }

    #[test]
    fn headline_is_not_all_good_while_a_problem_is_open() {
        assert_eq!(health_line(&[Healthy, Healthy], 1), "2 agents run, but 1 problem is open");
        assert_eq!(health_line(&[Healthy], 2), "1 agent runs, but 2 problems are open");
        assert_eq!(health_line(&[], 1), "1 problem is open");
    }

    #[test]
    fn few_names_are_listed_and_many_are_counted() {
        assert_eq!(list_or_count(&["a", "b", "c"], "agents"), "a, b and c");
        assert_eq!(list_or_count(&["a", "b", "c", "d"], "agents"), "4 agents");
    }
}
