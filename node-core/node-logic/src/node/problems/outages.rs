//! Consequences of the loss of a member, which its problem states in one message.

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
    supervision::{DecisionInputs, DesiredState, HoldReason, desired_state, holder_loss},
};

/// Agents of a lost member, by their fate.
#[derive(Debug, Default)]
struct Fates<'a> {
    all: Vec<Name>,
    moved: Vec<&'a str>,
    /// Moved agents with a data folder.
    restored: Vec<&'a str>,
    targets: BTreeSet<NodeId>,
    /// Agents that wait for a timer, the longest of which is `countdown`.
    delayed: Vec<&'a str>,
    countdown: Duration,
    /// Agents that are between two steps of their start.
    starting: Vec<&'a str>,
    /// Agents that need the member, or a person.
    stranded: Vec<&'a str>,
}

impl Node {
    /// Puts the consequences before the advice of each problem of a lost member.
    pub(super) fn add_consequences(&self, problems: &mut [ProblemView], nodes: &[NodeView]) {
        let consequences = |problem: &ProblemView| {
            let lost = problem.subject.node().filter(|_| problem.kind == ProblemKind::NodeDown)?;
            let fates = self.fates(lost, problems);
            let mut sentences = fates.sentences(&name_of(lost, nodes), nodes);
            if problems.iter().any(|other| self.lacks_second_computer(other)) {
                sentences.push("New data has no second copy.".to_owned());
            }

            sentences.push(problem.detail.clone());
            Some(ProblemView { detail: sentences.join(" "), affects: fates.all, ..problem.clone() })
        };

        let completed: Vec<Option<ProblemView>> = problems.iter().map(consequences).collect();
        for (problem, completed) in problems.iter_mut().zip(completed) {
            if let Some(completed) = completed {
                *problem = completed;
            }
        }
    }

    /// Returns `true` if the message about a lost connection covers `problem`.
    pub(super) fn is_consequence(&self, problem: &ProblemView) -> bool {
        use ProblemKind::{AgentUnplaced, DataUnprotected, DataWaiting, NoQuorum};

        if !matches!(problem.kind, AgentUnplaced | DataUnprotected | DataWaiting | NoQuorum) {
            return false;
        }

        let is_caused_by = |lost: NodeId| {
            let mut agents = self.gossip.agents_of(lost);
            problem.waits_for == Some(lost)
                || self.lacks_second_computer(problem)
                || problem.kind == AgentUnplaced
                    && agents.any(|(name, _)| problem.subject.agent() == Some(name))
        };
        self.local_view().is_isolated()
            || self.members().any(|(node, _, state)| state == PeerState::Down && is_caused_by(node))
    }

    /// Returns `true` while agents of a lost member are on their way to other nodes.
    pub(super) fn is_failing_over(&self, lost: NodeId, problems: &[ProblemView]) -> bool {
        let fates = self.fates(lost, problems);
        !fates.delayed.is_empty() || !fates.starting.is_empty()
    }

    fn lacks_second_computer(&self, problem: &ProblemView) -> bool {
        problem.kind == ProblemKind::DataUnprotected && self.present() == 1
    }

    fn fates<'a>(&'a self, lost: NodeId, problems: &'a [ProblemView]) -> Fates<'a> {
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);
        let agents_with = |wanted: &dyn Fn(&ProblemView) -> bool| -> BTreeSet<&'a Name> {
            problems.iter().filter(|it| wanted(it)).filter_map(|it| it.subject.agent()).collect()
        };
        let stranded = agents_with(&|problem| problem.rule.is_some_and(AlertRule::is_agent_outage));

        // A node that started after the loss has no record of the member's agents.
        let mut names = agents_with(&|problem| problem.waits_for == Some(lost));
        let hosted = self.gossip.agents_of(lost);
        names.extend(
            hosted.filter(|(_, it)| it.phase != AgentPhase::Finished).map(|(name, _)| name),
        );

        let mut fates = Fates::default();
        for name in names {
            let desired = desired_state(&self.gossip, name).filter(|desired| desired.intent.run);
            let Some(desired) = desired else { continue };
            let host = inputs.holder(name).filter(|(_, status)| {
                matches!(
                    status.phase,
                    AgentPhase::Running | AgentPhase::Migrating | AgentPhase::Finished
                )
            });

            fates.all.push(name.clone());
            if let Some((node, _)) = host {
                fates.moved.push(name.as_str());
                fates.restored.extend(desired.spec.data.as_ref().map(|_| name.as_str()));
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
        let for_data = desired.spec.data.as_ref().and_then(|folder| {
            let Loss::Seen { silent_for } = holder_loss(self.local_view(), desired, lost)? else {
                return None;
            };
            Duration::from_secs(folder.takeover_after_s).checked_sub(silent_for)
        });

        let timers = inputs.waiting_reasons(desired, true).into_iter().filter_map(|reason| {
            let (HoldReason::Margin(left)
            | HoldReason::MayReturn { left, .. }
            | HoldReason::StackLease { left, .. }) = reason
            else {
                return None;
            };
            Some(left)
        });
        timers.chain(for_data).max()
    }
}

impl Fates<'_> {
    /// Words the fates; `lost` is the name of the member.
    fn sentences(&self, lost: &str, nodes: &[NodeView]) -> Vec<String> {
        let list = |names: &[&str]| (!names.is_empty()).then(|| list_or_count(names, "agents"));
        let targets = nodes.iter().filter(|node| self.targets.contains(&node.id));
        let targets: Vec<&str> = targets.map(|node| node.name.as_str()).collect();
        let targets = list_or_count(&targets, "computers");
        let seconds = self.countdown.as_secs() + 1;
        let down = [self.stranded.as_slice(), self.starting.as_slice()].concat();
        let verb = if down.len() == 1 { "does" } else { "do" };

        let sentences = [
            list(&self.moved).map(|names| format!("{names} moved to {targets}.")),
            list(&self.restored).map(|names| {
                format!("{names} continued from the last snapshot; any later changes are only on {lost}.")
            }),
            list(&self.delayed).map(|names| format!("Covey tries to move {names} in {seconds} s.")),
            list(&down).map(|names| format!("{names} {verb} not run.")),
        ];
        sentences.into_iter().flatten().collect()
    }
}
