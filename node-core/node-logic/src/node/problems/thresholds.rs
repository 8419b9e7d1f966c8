//! Problems of values that this node has measured beyond their thresholds.

use std::time::Duration;

use covey_types::{
    agent::{AgentExit, AgentPhase, AgentStatus},
    alert::{AlertRule, Severity},
    time::Wall,
};

use crate::{
    node::Node,
    problems::{ProblemKind, ProblemSeverity, ProblemView, Remedy, alerts, rule_title},
    records::{AlertState, Breach, PeerState},
    supervision::desired_state,
};

/// Time that gateways take to report their counts, and the node to evaluate them, with a reserve.
const REPORT_DELAY: Duration = Duration::from_secs(30);

impl Node {
    /// Adds a problem for each breach that no other problem explains.
    pub(super) fn add_threshold_problems(&self, problems: &mut Vec<ProblemView>) {
        for breach in &self.breaches {
            let explains = |rule: AlertRule| {
                rule == breach.rule || rule.is_agent_outage() && is_symptom(breach.rule)
            };
            let mut related = problems.iter().filter(|problem| problem.subject == breach.subject);
            if !related.any(|problem| problem.rule.is_some_and(explains)) {
                problems.extend(self.threshold_problem(breach));
            }
        }
    }

    fn threshold_problem(&self, breach: &Breach) -> Option<ProblemView> {
        let Breach { rule, subject, since, value } = breach;
        let name = self.subject_name(subject);
        let text = format!("{} on {name}: reached {}", rule_title(*rule), rule.with_unit(*value));
        let mut problem =
            ProblemView::new(ProblemKind::Threshold, subject.clone(), text).since(*since);
        problem.rule = Some(*rule);
        if rule.severity() == Severity::Critical {
            problem.severity = ProblemSeverity::Critical;
        }

        if let AlertRule::Own(rule) = rule {
            let rule = self.settings.alert_rules.get(*rule)?;
            if subject.node().is_some_and(|node| !rule.covers_node(node, &name)) {
                return None;
            }
            problem.detail = format!("Your rule is “{rule}”.");
        }

        let Some(agent) = subject.agent() else { return Some(problem.remedy(Remedy::view_load())) };
        desired_state(&self.gossip, agent).filter(|desired| desired.intent.run)?;
        let (host, status) = self.supervision.holder(agent, self.local_view())?;
        if is_symptom(*rule) && self.follows_outage(breach, status) {
            return None;
        }

        if *rule == AlertRule::Restarts {
            // A move, or a restart by a person, is a fresh start.
            if host != self.me || status.restarts == 0 {
                return None;
            }
            problem.text = format!("{name} crashed repeatedly");
            problem.detail = status.last_exit.as_ref().map(AgentExit::cause).unwrap_or_default();
        }
        Some(problem.remedy(Remedy::view_logs(agent)))
    }

    /// Returns `true` if a breach may stem from calls that failed while its agent was down.
    fn follows_outage(&self, breach: &Breach, status: &AgentStatus) -> bool {
        let aftermath = AlertRule::ERROR_WINDOW + self.settings.alert_clear_after + REPORT_DELAY;
        let is_recent = |time: Wall| self.now.wall.since(time) < aftermath;
        let had_outage = || {
            alerts(&self.gossip).any(|(key, alert)| {
                let is_related = key.rule == AlertRule::NodeLost
                    || key.rule.is_agent_outage() && key.subject == breach.subject;
                is_related && !matches!(alert.state, AlertState::Ended { at, .. } if !is_recent(at))
            })
        };
        let has_lost_member = || self.members().any(|(_, _, state)| state == PeerState::Down);

        status.phase != AgentPhase::Running
            || is_recent(status.since) && (status.restarts > 0 || has_lost_member() || had_outage())
    }
}

/// Returns `true` for a rule that every outage of an agent breaches.
pub(super) fn is_symptom(rule: AlertRule) -> bool {
    matches!(rule, AlertRule::Errors | AlertRule::Mailbox)
}
