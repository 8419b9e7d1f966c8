//! Headline and summary of the cluster, which the panel, the tray and the command line show.
//!
//! The headline is one line about the health of the agents. The summary tells which computers are
//! on, and whether all data has a second copy. Both are worded here so that every client shows the
//! same text.

use std::collections::BTreeSet;

use covey_types::{Name, agent::Runtime};

use crate::{
    data_folders::Protection,
    node::{AgentHealth, AgentView, Node, NodeState, NodeView},
    problems::{ProblemKind, ProblemView},
    supervision::Lineage,
};

/// Maximum number of names that a sentence lists. Beyond that, it only says how many there are.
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
        let problem_count = problems.iter().filter(|problem| !problem.is_notice()).count();
        health_line(&healths, problem_count)
    }

    /// Returns a sentence about the computers, and sentences about the data if any agent has some.
    pub(super) fn status_summary(
        &self,
        nodes: &[NodeView],
        agents: &[AgentView],
        problems: &[ProblemView],
    ) -> String {
        let mut folders = Vec::new();
        for agent in agents {
            if let Some(protection) = self.protection(agent) {
                folders.push((agent.id.as_str(), protection));
            }
        }

        let mut sentences = missing_copy_sentences(&folders, nodes.len());
        sentences.extend(unconfirmed_sentence(problems));
        sentences.extend(unprotected_sentence(agents));

        if sentences.is_empty() && !folders.is_empty() {
            sentences.push(self.all_copied_sentence());
        }
        sentences.insert(0, computers_sentence(nodes));
        sentences.join(" ")
    }

    /// Returns the sentence that all data is protected.
    ///
    /// The data of a removed agent is kept, but is no longer copied. If its last snapshot is on
    /// only one computer, the sentence names that agent as an exception.
    fn all_copied_sentence(&self) -> String {
        const ALL_COPIED: &str = "All data has a snapshot on a second computer";

        let mut names = Vec::new();
        for name in self.data.names() {
            // The lineage is the history of all snapshots under this name. `earlier` yields the
            // last snapshot of each data set that is no longer in use.
            let lineage = Lineage::of(name, self.local_view());
            let lacks_copy = lineage
                .earlier()
                .any(|tip| lineage.intact_copies(&tip.version).count() < 2);
            if lacks_copy {
                names.push(name.as_str());
            }
        }

        if names.is_empty() {
            format!("{ALL_COPIED}.")
        } else {
            let names = list_or_count(&names, "agents");
            format!("{ALL_COPIED}, except the last changes of {names} (removed).")
        }
    }

    /// Returns `true` if two members that are online have a current snapshot of an agent.
    #[must_use]
    pub fn has_second_copy(&self, name: &Name) -> bool {
        Protection::of(&Lineage::of(name, self.local_view())) == Some(Protection::Copied)
    }

    /// Returns the protection of an agent's data; `None` if there is nothing to protect.
    fn protection(&self, agent: &AgentView) -> Option<Protection> {
        if !self.spec(&agent.id)?.keeps_state() {
            return None;
        }
        Protection::of(&Lineage::of(&agent.id, self.local_view()))
    }
}

/// Returns a sentence for each way in which data folders lack a second copy, the gravest first.
fn missing_copy_sentences(folders: &[(&str, Protection)], computer_count: usize) -> Vec<String> {
    let mut sentences = Vec::new();
    for (protection, subject, predicate) in [
        (Protection::Damaged, "A snapshot", "is damaged"),
        (Protection::Awaited, "The newest data", "may be on a computer that isn't reachable"),
        (Protection::OneComputer, "The newest data", "is on one computer only"),
        (Protection::NoSnapshot, "The data", "has no snapshot yet"),
        (Protection::CopyAbsent, "The second copy", "is on a computer that isn't available"),
        (Protection::Lagging, "The latest changes", "may not be copied yet"),
    ] {
        let mut names = Vec::new();
        for &(name, actual) in folders {
            // Without a second computer, a copy that lags will never catch up.
            let shown = match actual {
                Protection::Lagging if computer_count == 1 => Protection::OneComputer,
                other => other,
            };
            if shown == protection {
                names.push(name);
            }
        }

        if !names.is_empty() {
            let agents = list_or_count(&names, "agents");
            sentences.push(format!("{subject} of {agents} {predicate}."));
        }
    }
    sentences
}

/// Names the agents that may have newer data on an offline computer; `None` if there are none.
fn unconfirmed_sentence(problems: &[ProblemView]) -> Option<String> {
    let mut names = Vec::new();
    for problem in problems {
        if problem.kind == ProblemKind::DataUnconfirmed
            && let Some(agent) = problem.subject.agent()
        {
            names.push(agent.as_str());
        }
    }
    if names.is_empty() {
        return None;
    }

    Some(format!("The data of {} may be out of date.", list_or_count(&names, "agents")))
}

/// Names the storage that agents use but snapshots do not cover, and the agents that use it;
/// `None` if there is no such storage.
fn unprotected_sentence(agents: &[AgentView]) -> Option<String> {
    let mut names = BTreeSet::new();
    let mut places = BTreeSet::new();
    for agent in agents {
        // Read-only mounts count too: a photo library matters even if a stack only reads it.
        let mut unprotected = agent.unprotected.clone();
        if let Runtime::Project(project) = &agent.runtime {
            unprotected.extend(project.places_without_snapshots(|mount| mount.is_read_only));
        }

        for place in unprotected {
            names.insert(agent.replica_of.as_ref().unwrap_or(&agent.id).as_str());
            places.insert(place.to_string());
        }
    }
    if names.is_empty() {
        return None;
    }

    let places = list_or_count(&Vec::from_iter(places.iter().map(String::as_str)), "places");
    let names = list_or_count(&Vec::from_iter(names), "agents");
    Some(format!("Covey takes no snapshots of {places}, used by {names}."))
}

/// Describes the health of the agents. The line never has only good news while a problem is open.
fn health_line(healths: &[AgentHealth], problem_count: usize) -> String {
    let count = |health: AgentHealth| healths.iter().filter(|each| **each == health).count();
    let total = healths.len() - count(AgentHealth::Stopped);
    let healthy = count(AgentHealth::Healthy);
    let open_problems = match problem_count {
        1 => "1 problem is open".to_owned(),
        _ => format!("{problem_count} problems are open"),
    };

    match (total, healthy, problem_count) {
        (0, _, 0) => "No agents are running".to_owned(),
        (0, _, _) => open_problems,
        (1, 0, 0) if count(AgentHealth::Starting) == 1 => "1 agent is starting".to_owned(),
        (1, 0, _) => "1 agent is not healthy".to_owned(),
        (1, _, 0) => "1 agent is healthy".to_owned(),
        (1, _, _) => format!("1 agent is running, but {open_problems}"),
        (_, 1, _) => format!("1 of {total} agents is healthy"),
        _ if healthy < total => format!("{healthy} of {total} agents are healthy"),
        (2, _, 0) => "Both agents are healthy".to_owned(),
        (_, _, 0) => format!("All {total} agents are healthy"),
        _ => format!("{total} agents are running, but {open_problems}"),
    }
}

/// Counts the computers that are on, and names the others with their state.
fn computers_sentence(nodes: &[NodeView]) -> String {
    let on_count = nodes
        .iter()
        .filter(|node| matches!(node.state, NodeState::Alive | NodeState::Resuming))
        .count();
    let first_part = match on_count {
        1 => "1 computer is on".to_owned(),
        count => format!("{count} computers are on"),
    };

    let mut parts = vec![first_part];
    for (state, singular, plural) in [
        (NodeState::Suspect, "is slow to answer", "are slow to answer"),
        (NodeState::Down, "is unreachable", "are unreachable"),
        (NodeState::Sleeping, "sleeps", "sleep"),
        (NodeState::Left, "is off", "are off"),
        (NodeState::Unseen, "has not answered yet", "have not answered yet"),
    ] {
        let names: Vec<&str> = nodes
            .iter()
            .filter(|node| node.state == state)
            .map(|node| node.name.as_str())
            .collect();
        if !names.is_empty() {
            let verb = if names.len() == 1 { singular } else { plural };
            parts.push(format!("{} {verb}", list_or_count(&names, "computers")));
        }
    }

    format!("{}.", parts.join(", "))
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
        assert_eq!(health_line(&[Stopped], 0), "No agents are running");
    }

    #[test]
    fn headline_is_not_all_good_while_a_problem_is_open() {
        assert_eq!(
            health_line(&[Healthy, Healthy], 1),
            "2 agents are running, but 1 problem is open"
        );
        assert_eq!(health_line(&[Healthy], 2), "1 agent is running, but 2 problems are open");
        assert_eq!(health_line(&[], 1), "1 problem is open");
    }

    #[test]
    fn few_names_are_listed_and_many_are_counted() {
        assert_eq!(list_or_count(&["a", "b", "c"], "agents"), "a, b and c");
        assert_eq!(list_or_count(&["a", "b", "c", "d"], "agents"), "4 agents");
    }
}
