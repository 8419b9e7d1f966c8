//! Sentences about the end of a problem, for alerts and notifications.
//!
//! A problem that leaves the list is not always solved: it also disappears when its computer is
//! lost, or its agent is stopped. Each sentence therefore needs evidence of its own. Without that
//! evidence the functions here return `None`, and the alert stays pending.

use covey_types::{
    alert::{AlertRule, Subject},
    ids::{Name, NodeId},
};

use super::thresholds::is_symptom;
use crate::{
    metrics::AlertThresholds,
    node::{AgentHealth, Node, People},
    problems::{ProblemKey, ProblemKind, ProblemView, rule_title},
    records::PeerState,
    supervision::name_of,
};

impl Node {
    /// Returns the name of a subject for people.
    #[must_use]
    pub fn subject_name(&self, subject: &Subject) -> String {
        match subject {
            Subject::Node(node) if *node == self.me => self.profile.name.clone(),
            Subject::Node(node) => match name_of(&self.gossip, *node) {
                Some(name) => name.to_owned(),
                None => node.short(),
            },
            Subject::Agent(name) | Subject::Schedule(name) => name.to_string(),
            Subject::Cluster(_) => self.cluster_name(),
        }
    }

    /// Returns a sentence that says how a problem has ended; `None` while this node cannot tell.
    pub(super) fn ending(&self, key: &ProblemKey, problems: &[ProblemView]) -> Option<String> {
        let name = self.subject_name(&key.subject);
        let text = match &key.subject {
            Subject::Node(node) => self.node_ending(key.rule, *node, &name)?,
            Subject::Agent(agent) => self.agent_ending(key, agent)?,
            Subject::Schedule(_) => {
                if problems.iter().any(|problem| problem.subject == key.subject) {
                    return None;
                }

                // This wording fits both a successful run and the removal of the schedule.
                format!("Schedule {name} no longer needs attention")
            }
            Subject::Cluster(_) => self.cluster_ending(key.rule)?,
        };

        // The problem is not open, so anything still listed under its key is a notice. That of a
        // returned member only repeats the ending.
        let notice = problems
            .iter()
            .find(|problem| problem.has_key(key) && key.rule != AlertRule::NodeLost);
        match notice {
            Some(notice) => Some(format!("Now only a notice: {}", notice.text)),
            None => Some(text),
        }
    }

    fn node_ending(&self, rule: AlertRule, node: NodeId, name: &str) -> Option<String> {
        if self.roster.role(node).is_none() {
            return Some(format!("{name} is no longer in the cluster"));
        }
        if rule == AlertRule::Problem(ProblemKind::ReservationContested) {
            let holder = People::new(&self.nodes()).name(node, None);
            return Some(format!("No auction is waiting for a bid from {holder} any more"));
        }

        // Nothing is known about the problems of a member that does not answer.
        if node != self.me && self.membership.state(node) != PeerState::Alive {
            return None;
        }

        if rule == AlertRule::NodeLost {
            return Some(format!("{name} is back"));
        }
        if rule == AlertRule::Problem(ProblemKind::CutOff) && self.present() > 1 {
            return Some(format!("{name} is connected again"));
        }
        Some(self.generic_ending(rule, name))
    }

    fn agent_ending(&self, key: &ProblemKey, name: &Name) -> Option<String> {
        let generic = self.generic_ending(key.rule, name.as_str());
        let Some(agent) = self.agent(name) else {
            // A specification with replicas has no agent under its own name.
            let is_removed = self.spec(name).is_none();
            return Some(if is_removed {
                format!("{name} was removed")
            } else {
                generic
            });
        };

        // An outage or an exceeded threshold also disappears when the agent is merely stopped. For
        // these rules, only the agent's health tells whether it has really recovered.
        let needs_health = key.rule.is_agent_outage() || !matches!(key.rule, AlertRule::Problem(_));

        match agent.health {
            AgentHealth::Stopped if needs_health && agent.should_run => {
                Some(format!("{name} has finished"))
            }
            AgentHealth::Stopped if needs_health => Some(format!("{name} was stopped")),
            AgentHealth::Healthy if key.rule.is_agent_outage() => {
                Some(format!("{name} is healthy again"))
            }
            // After an outage, a high error rate or a long queue is hidden from the list for a
            // while, although it is still there.
            AgentHealth::Healthy if is_symptom(key.rule) && self.is_breached(key) => None,
            AgentHealth::Unhealthy if needs_health => None,
            AgentHealth::Waiting | AgentHealth::Starting => None,
            AgentHealth::Stopped | AgentHealth::Healthy | AgentHealth::Unhealthy => Some(generic),
        }
    }

    /// Returns `true` if the measured value behind a problem is still beyond its threshold.
    fn is_breached(&self, key: &ProblemKey) -> bool {
        self.breaches
            .iter()
            .any(|breach| breach.rule == key.rule && breach.subject == key.subject)
    }

    fn cluster_ending(&self, rule: AlertRule) -> Option<String> {
        match rule {
            AlertRule::NoQuorum => {
                if self.supervision.voters().is_lost() {
                    return None;
                }
                Some("The cluster accepts changes again".to_owned())
            }
            AlertRule::Problem(ProblemKind::NotificationsFailing) => {
                let targets = self.settings.alert_targets.as_slice();
                if targets.iter().any(|target| self.deliveries.failure(target).is_some()) {
                    return None;
                }
                Some("Notifications are no longer held up".to_owned())
            }
            _ => Some(self.generic_ending(rule, "the cluster")),
        }
    }

    /// Returns a generic sentence for a problem that has ended for no known reason.
    fn generic_ending(&self, rule: AlertRule, name: &str) -> String {
        let is_off = AlertThresholds::of(rule, &self.settings).is_none();
        let measure = match rule {
            AlertRule::Problem(kind) => return kind_ending(kind, name),
            AlertRule::NodeLost => return kind_ending(ProblemKind::NodeDown, name),
            AlertRule::NoQuorum => return kind_ending(ProblemKind::NoQuorum, name),
            AlertRule::Restarts => return kind_ending(ProblemKind::AgentUnhealthy, name),
            _ if is_off => return format!("The rule “{}” is now off for {name}", rule_title(rule)),
            AlertRule::Own(rule) => return format!("{name} no longer triggers your rule “{rule}”"),
            AlertRule::Cpu => "CPU load",
            AlertRule::Memory => "memory use",
            AlertRule::Disk => "disk use",
            AlertRule::Errors => "error rate",
            AlertRule::Mailbox => "message queue",
            AlertRule::ClockSkew => "clock difference",
        };

        format!("The {measure} of {name} is no longer above the limit")
    }
}

/// Says that a fault is no longer reported, without claiming that it was repaired.
fn kind_ending(kind: ProblemKind, name: &str) -> String {
    format!("Covey no longer reports {} for {name}", kind.fault())
}
