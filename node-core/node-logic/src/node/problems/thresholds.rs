//! Problems of values that this node has measured beyond their thresholds.
//!
//! `covey-node` reports a *breach* for each value, such as the CPU load or an error rate, that has
//! stayed beyond its limit. A breach becomes a problem unless it is only the symptom of an outage,
//! which has a problem of its own.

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

/// Generous bound on the time until a failed call has been reported by its gateway and evaluated.
const REPORT_DELAY: Duration = Duration::from_secs(30);

impl Node {
    /// Adds a problem for each breach that no other problem explains.
    pub(super) fn add_threshold_problems(&self, problems: &mut Vec<ProblemView>) {
        for breach in &self.breaches {
            if !problems.iter().any(|problem| explains(problem, breach)) {
                problems.extend(self.threshold_problem(breach));
            }
        }
    }

    /// Turns a breach into a problem; `None` if it no longer applies, or follows from an outage.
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

        if let AlertRule::Own(rule_name) = rule {
            let own_rule = self.settings.alert_rules.get(*rule_name)?;
            if subject.node().is_some_and(|node| !own_rule.covers_node(node, &name)) {
                return None;
            }
            problem.detail = format!("Your rule is “{own_rule}”.");
        }

        let Some(agent) = subject.agent() else {
            return Some(problem.remedy(Remedy::view_load()));
        };

        // The breach of an agent counts only while the agent should run and has a host.
        if !desired_state(&self.gossip, agent)?.intent.run {
            return None;
        }
        let (host, status) = self.supervision.host_of(agent, self.local_view())?;
        if is_symptom(*rule) && self.follows_outage(breach, status) {
            return None;
        }

        if *rule == AlertRule::Restarts {
            // The crashes no longer matter once the agent has moved, or a person has restarted it.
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
        if status.phase != AgentPhase::Running {
            return true;
        }

        // Failed calls show in the measurements for this long after the agent is back.
        let aftermath = AlertRule::ERROR_WINDOW + self.settings.alert_clear_after + REPORT_DELAY;
        let is_recent = |time: Wall| self.now.wall.since(time) < aftermath;
        if !is_recent(status.since) {
            return false;
        }

        // The agent started recently, so look for a sign that an outage came before.
        let has_lost_member = self.members().any(|(_, _, state)| state == PeerState::Down);
        if status.restarts > 0 || has_lost_member {
            return true;
        }

        alerts(&self.gossip).any(|(key, alert)| {
            let is_own_outage = key.rule.is_agent_outage() && key.subject == breach.subject;
            let is_related = is_own_outage || key.rule == AlertRule::NodeLost;
            let is_long_over =
                matches!(alert.state, AlertState::Ended { at, .. } if !is_recent(at));
            is_related && !is_long_over
        })
    }
}

/// Returns `true` if a problem reports the breach itself, or an outage that causes it.
fn explains(problem: &ProblemView, breach: &Breach) -> bool {
    let Some(rule) = problem.rule else { return false };

    let is_cause = rule.is_agent_outage() && is_symptom(breach.rule);
    problem.subject == breach.subject && (rule == breach.rule || is_cause)
}

/// Returns `true` for the rules that an agent's outage triggers as a side effect: its calls fail,
/// and its messages pile up.
pub(super) fn is_symptom(rule: AlertRule) -> bool {
    matches!(rule, AlertRule::Errors | AlertRule::Mailbox)
}
