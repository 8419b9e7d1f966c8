//! Course of a member's outage: what became of its agents, what Covey does next, and what was lost.
//!
//! While the member is lost, its problem tells all this. After its return a notice does, and
//! announces that agents move back.

use std::{collections::BTreeSet, time::Duration};

use covey_types::{
    agent::AgentPhase,
    alert::{AlertRule, Subject},
    ids::{Name, NodeId},
};

use super::data::name_of;
use crate::{
    membership::Loss,
    migration::RETURN_DELAY,
    node::{Node, NodeView, headline::list_or_count},
    problems::{ProblemKey, ProblemKind, ProblemView, Remedy},
    records::AlertState,
    supervision::{
        DecisionInputs, DesiredState, HoldReason, TargetChoice, desired_state, freeze_of,
        primary_loss,
    },
};

/// Time after the end of an outage for which its outcome is listed. The event of the end keeps it.
const OUTCOME_TIME: Duration = Duration::from_mins(10);

/// Agents of a lost member, by their fate.
#[derive(Debug, Default)]
struct Fates<'a> {
    all: Vec<Name>,
    /// Agents that run on another node already.
    moved: Vec<&'a str>,
    /// Moved agents that fail on their new node.
    failing: Vec<&'a str>,
    /// Moved stacks whose home services wait for the member.
    partial: Vec<&'a str>,
    /// Moved agents that go back when the member returns.
    displaced: Vec<&'a str>,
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
    /// `true` if the stacks among them will return at night, rather than soon.
    returns_at_night: bool,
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
        let computer = name_of(lost, nodes);
        let mut sentences = fates.sentences(nodes);
        sentences.extend(self.loss_sentences(lost));
        if self.supervision.voters().is_lost() {
            sentences.push(format!("Settings, sessions and auctions wait for {computer}."));
        }
        if self.backup_waits_for(lost) {
            sentences.push(format!("The backup needs {computer}."));
        }
        sentences.push(problem.detail.clone());

        let mut problem = problem.clone().detail(sentences.join(" "));
        if let Some((text, left)) = fates.next_step(&computer) {
            problem = problem.next(text, left.map(|left| self.now.wall + left));
        }
        Some(ProblemView { affects: fates.all, ..problem })
    }

    /// Returns the notice about a member that is back from an outage. It has neither a detail nor a
    /// next step if the outage is long past, or did not touch any agent.
    pub(super) fn return_notice(&self, node: &NodeView) -> Option<ProblemView> {
        let key = ProblemKey { rule: AlertRule::NodeLost, subject: Subject::Node(node.id) };
        let alert = key.alert(&self.gossip);
        let waits_for_night = self.supervision.returns_at_night(node.id, self.local_view());
        if !self.membership.is_present(node.id) || (alert.is_none() && !waits_for_night) {
            return None;
        }

        let text = format!("{} is back", node.name);
        let mut notice = ProblemView::new(ProblemKind::NodeDown, key.subject, text).quiet();
        if let Some(AlertState::Ended { at, .. }) = alert.map(|alert| &alert.state) {
            notice.since = Some(*at);
            if self.now.wall.since(*at) >= OUTCOME_TIME && !waits_for_night {
                return Some(notice);
            }
        }
        notice.detail = self.loss_sentences(node.id).join(" ");

        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);
        let mut returning = Vec::new();
        for name in self.specs().flat_map(|spec| spec.instances()) {
            let Some(desired) = desired_state(&self.gossip, &name) else {
                continue;
            };
            let belongs_on = desired.intent.pin.or(inputs.groups().shared_home(&name));
            if !desired.intent.run || belongs_on != Some(node.id) {
                continue;
            }

            // The agent's host asks the same question before it sends the agent back.
            let as_steward = true;
            let choice = inputs.choose_capable(&desired, as_steward);
            if inputs.host_of(&name).is_some_and(|(host, _)| host != node.id)
                && matches!(choice, TargetChoice::Node(to) if to == node.id)
            {
                returning.push(name.clone());
            }
            notice.affects.push(name.clone());
        }
        if returning.is_empty() || freeze_of(&self.gossip).is_some() {
            return Some(notice);
        }

        let names = list_or_count(&Vec::from_iter(returning.iter().map(Name::as_str)), "agents");
        let stack = returning
            .iter()
            .find(|it| inputs.groups().home_of(it) == Some(node.id));
        if let Some(stack) = stack.filter(|_| waits_for_night) {
            let text = format!(
                "To disturb nobody, Covey moves your stacks back to {} at about 3 at night",
                node.name
            );
            let remedy = Remedy::move_group_back(stack, node.id, &node.name);
            return Some(notice.next(text, None).remedy(remedy));
        }

        let text = format!("With a short interruption, Covey moves {names} back to {}", node.name);
        let due = node.since + RETURN_DELAY;
        Some(notice.next(text, (due > self.now.wall).then_some(due)))
    }

    /// Returns `true` if no backup can be made without the member `absent`.
    pub(super) fn backup_waits_for(&self, absent: NodeId) -> bool {
        let Some(config) = self.backup_config() else {
            return false;
        };

        self.backup_home() == Some(absent)
            && (config.folder_hash.is_some() || self.backup_admins().is_empty())
    }

    /// Returns `true` while agents of a lost member are on their way to other nodes.
    pub(super) fn is_failing_over(&self, lost: NodeId, problems: &[ProblemView]) -> bool {
        let fates = self.fates(lost, problems);
        !fates.delayed.is_empty() || !fates.starting.is_empty()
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
                && problem.rule.is_some_and(AlertRule::is_agent_outage)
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

        let returns_at_night = self.supervision.returns_at_night(lost, self.local_view());
        let mut fates = Fates { returns_at_night, ..Fates::default() };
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
                if !desired.spec.services_missing_on(node).is_empty() {
                    fates.partial.push(name.as_str());
                } else if stranded.contains(name) {
                    fates.failing.push(name.as_str());
                }
                if desired.intent.pin == Some(lost) && freeze_of(&self.gossip).is_none() {
                    fates.displaced.push(name.as_str());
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
        if let Some(folder) = desired.spec.stored_data()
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
    /// Describes what has become of the agents.
    fn sentences(&self, nodes: &[NodeView]) -> Vec<String> {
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

        for (agents, state) in [
            (&self.failing, "work there yet"),
            (&self.partial, "have all services there"),
            (&self.stranded, "run"),
        ] {
            if !agents.is_empty() {
                let verb = if agents.len() == 1 { "does" } else { "do" };
                sentences.push(format!("{} {verb} not {state}.", list_or_count(agents, "agents")));
            }
        }

        sentences
    }

    /// Returns Covey's next action, and the time until then; `lost` is the name of the member.
    fn next_step(&self, lost: &str) -> Option<(String, Option<Duration>)> {
        let list = |agents: &[&str]| (!agents.is_empty()).then(|| list_or_count(agents, "agents"));

        if let Some(names) = list(&self.delayed) {
            let text = format!("Unless {lost} answers, Covey tries to move {names}");
            return Some((text, Some(self.countdown)));
        }

        let text = if let Some(names) = list(&self.starting) {
            format!("Covey tries to start {names} on another computer")
        } else if let Some(names) = list(&self.stranded) {
            format!("Covey waits for {lost} to run {names}")
        } else if self.returns_at_night {
            format!("Covey moves {} back in the night after {lost} returns", list(&self.displaced)?)
        } else {
            let minutes = RETURN_DELAY.as_secs() / 60;
            format!(
                "Covey moves {} back {minutes} minutes after {lost} returns",
                list(&self.displaced)?
            )
        };
        Some((text, None))
    }
}
