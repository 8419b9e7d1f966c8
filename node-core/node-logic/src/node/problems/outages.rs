//! Consequences of a lost member, summarized in a single problem.
//!
//! One lost computer can cause many problems: agents without a node, data without a second copy, a
//! lost majority. People should get a single notification. The problem of the lost member therefore
//! tells what became of its agents, and the problems that merely follow from it raise no alert.

use std::{collections::BTreeSet, time::Duration};

use covey_types::{
    agent::AgentPhase,
    alert::AlertRule,
    ids::{Name, NodeId},
};

use super::data::name_of;
use crate::{
    membership::Loss,
    node::{Node, NodeView, headline::list_or_count},
    problems::{ProblemKind, ProblemView},
    records::PeerState,
    supervision::{DecisionInputs, DesiredState, HoldReason, Lineage, desired_state, primary_loss},
};

/// Agents of a lost member, by their fate.
#[derive(Debug, Default)]
struct Fates<'a> {
    all: Vec<Name>,
    /// Agents that run on another node already.
    moved: Vec<&'a str>,
    /// Moved agents whose data was restored from a snapshot.
    restored: Vec<&'a str>,
    /// Moved agents whose standby had every acknowledged write. They are not in `restored`.
    replicated: Vec<&'a str>,
    /// Nodes to which the agents have moved.
    targets: BTreeSet<NodeId>,
    /// Agents that will be taken over when a waiting period ends.
    delayed: Vec<&'a str>,
    /// Longest remaining wait among the `delayed` agents.
    countdown: Duration,
    /// Agents that are being started on another node.
    starting: Vec<&'a str>,
    /// Agents that cannot run until the member returns or a person steps in.
    stranded: Vec<&'a str>,
}

impl Node {
    /// Adds to the problem of each lost member what has become of its agents.
    pub(super) fn add_consequences(&self, problems: &mut [ProblemView], nodes: &[NodeView]) {
        // Two passes are needed, because each new text reads the whole list of problems.
        let completed: Vec<Option<ProblemView>> = problems
            .iter()
            .map(|problem| self.with_consequences(problem, problems, nodes))
            .collect();

        for (problem, completed) in problems.iter_mut().zip(completed) {
            if let Some(completed) = completed {
                *problem = completed;
            }
        }
    }

    /// Returns the problem of a lost member with its consequences; `None` for any other problem.
    fn with_consequences(
        &self,
        problem: &ProblemView,
        all: &[ProblemView],
        nodes: &[NodeView],
    ) -> Option<ProblemView> {
        if problem.kind != ProblemKind::NodeDown {
            return None;
        }
        let lost = problem.subject.node()?;

        let fates = self.fates(lost, all);
        let mut sentences = fates.sentences(&name_of(lost, nodes), nodes);
        if all.iter().any(|other| self.lacks_second_computer(other)) {
            sentences.push("New data has no second copy.".to_owned());
        }
        sentences.push(problem.detail.clone());

        Some(ProblemView { detail: sentences.join(" "), affects: fates.all, ..problem.clone() })
    }

    /// Returns `true` if the message about a lost connection covers `problem`.
    pub(super) fn is_consequence(&self, problem: &ProblemView) -> bool {
        use ProblemKind::{AgentUnplaced, DataUnprotected, DataWaiting, NoQuorum};

        if !matches!(problem.kind, AgentUnplaced | DataUnprotected | DataWaiting | NoQuorum) {
            return false;
        }

        if self.local_view().is_isolated() {
            return true;
        }

        self.members()
            .any(|(node, _, state)| state == PeerState::Down && self.is_caused_by(problem, node))
    }

    /// Returns `true` if the loss of the member `lost` explains a problem.
    fn is_caused_by(&self, problem: &ProblemView, lost: NodeId) -> bool {
        if problem.waits_for == Some(lost) || self.lacks_second_computer(problem) {
            return true;
        }

        problem.kind == ProblemKind::AgentUnplaced
            && self
                .gossip
                .agents_of(lost)
                .any(|(name, _)| problem.subject.agent() == Some(name))
    }

    /// Returns `true` while agents of a lost member are on their way to other nodes.
    pub(super) fn is_failing_over(&self, lost: NodeId, problems: &[ProblemView]) -> bool {
        let fates = self.fates(lost, problems);
        !fates.delayed.is_empty() || !fates.starting.is_empty()
    }

    /// Returns `true` if data lacks a second copy simply because no other member is online.
    fn lacks_second_computer(&self, problem: &ProblemView) -> bool {
        problem.kind == ProblemKind::DataUnprotected && self.present() == 1
    }

    /// Returns the agents that a lost member hosted, or that wait for it.
    fn agents_affected_by<'a>(
        &'a self,
        lost: NodeId,
        problems: &'a [ProblemView],
    ) -> BTreeSet<&'a Name> {
        let mut names = BTreeSet::new();
        for (name, status) in self.gossip.agents_of(lost) {
            if status.phase != AgentPhase::Finished {
                names.insert(name);
            }
        }

        // If this node started after the loss, it never saw the member's list of agents. The
        // problems still reveal the agents that wait for that member.
        for problem in problems {
            if problem.waits_for == Some(lost)
                && let Some(name) = problem.subject.agent()
            {
                names.insert(name);
            }
        }

        names
    }

    /// Sorts the agents of a lost member that should run by what has become of them.
    fn fates<'a>(&'a self, lost: NodeId, problems: &'a [ProblemView]) -> Fates<'a> {
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);
        let stranded: BTreeSet<&Name> = problems
            .iter()
            .filter(|problem| problem.rule.is_some_and(AlertRule::is_agent_outage))
            .filter_map(|problem| problem.subject.agent())
            .collect();

        let mut fates = Fates::default();
        for name in self.agents_affected_by(lost, problems) {
            let Some(desired) = desired_state(&self.gossip, name) else {
                continue;
            };
            if !desired.intent.run {
                continue;
            }

            let host = inputs.host_of(name).filter(|(_, status)| {
                matches!(
                    status.phase,
                    AgentPhase::Running | AgentPhase::Migrating | AgentPhase::Finished
                )
            });

            fates.all.push(name.clone());
            if let Some((node, _)) = host {
                fates.moved.push(name.as_str());
                let lineage = Lineage::of(name, self.local_view());
                if lineage.leased_verdicts().any(|verdict| verdict.node == lost) {
                    fates.replicated.push(name.as_str());
                } else if desired.spec.data.is_some() {
                    fates.restored.push(name.as_str());
                }
                fates.targets.insert(node);
            } else if stranded.contains(name) {
                fates.stranded.push(name.as_str());
            } else if let Some(left) = self.time_to_takeover(&desired, lost, inputs) {
                fates.delayed.push(name.as_str());
                fates.countdown = fates.countdown.max(left);
            } else {
                fates.starting.push(name.as_str());
            }
        }

        fates
    }

    /// Returns the time for which an agent still waits for its lost host; `None` if no timer runs.
    fn time_to_takeover(
        &self,
        desired: &DesiredState<'_>,
        lost: NodeId,
        inputs: DecisionInputs<'_>,
    ) -> Option<Duration> {
        let mut timers = Vec::new();

        // An agent with data is taken over only once its host has been silent for long enough.
        if let Some(folder) = &desired.spec.data
            && let Some(Loss::Seen { silent_for }) = primary_loss(self.local_view(), desired, lost)
            && let Some(left) = folder.takeover_wait().checked_sub(silent_for)
        {
            timers.push(left);
        }

        let assume_caught_up = true;
        for reason in inputs.waiting_reasons(desired, assume_caught_up) {
            match reason {
                HoldReason::Margin(left)
                | HoldReason::MayReturn { left, .. }
                | HoldReason::StackLease { left, .. } => timers.push(left),
                _ => {}
            }
        }

        timers.into_iter().max()
    }
}

impl Fates<'_> {
    /// Describes what has become of the agents; `lost` is the name of the member.
    fn sentences(&self, lost: &str, nodes: &[NodeView]) -> Vec<String> {
        let mut sentences = Vec::new();

        if !self.moved.is_empty() {
            let names = list_or_count(&self.moved, "agents");
            let target_names: Vec<&str> = nodes
                .iter()
                .filter(|node| self.targets.contains(&node.id))
                .map(|node| node.name.as_str())
                .collect();
            let targets = list_or_count(&target_names, "computers");
            sentences.push(format!("{names} moved to {targets}."));
        }

        if !self.replicated.is_empty() {
            let names = list_or_count(&self.replicated, "agents");
            sentences.push(format!("{names} continued with every confirmed HTTP write."));
        }

        if !self.restored.is_empty() {
            let names = list_or_count(&self.restored, "agents");
            sentences.push(format!(
                "{names} continued from the last snapshot; any later changes are only on {lost}."
            ));
        }

        if !self.delayed.is_empty() {
            let names = list_or_count(&self.delayed, "agents");
            // Round up, so that the countdown never shows 0 s.
            let seconds = self.countdown.as_secs() + 1;
            sentences.push(format!("Covey tries to move {names} in {seconds} s."));
        }

        let down = [self.stranded.as_slice(), self.starting.as_slice()].concat();
        if !down.is_empty() {
            let names = list_or_count(&down, "agents");
            let verb = if down.len() == 1 { "does" } else { "do" };
            sentences.push(format!("{names} {verb} not run."));
        }

        sentences
    }
}
