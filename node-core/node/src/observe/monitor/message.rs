//! Content of notifications about alerts.

use covey_core::{
    monitor::{AlertNotice, AlertView},
    problems::ProblemView,
    records::AlertChange,
};
use covey_types::{Wall, alert::Severity};
use serde_json::{Value, json};

use crate::observe::sentence::{alert_raised, alert_resolved};

/// Notification about a change of an alert, or a test.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct AlertMessage {
    /// Id that all deliveries of the notification share.
    pub(super) id: String,
    pub(super) level: MessageLevel,
    /// Sentence for people.
    pub(super) text: String,
    /// JSON object for programs.
    pub(super) details: Value,
}

/// Urgency of a notification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MessageLevel {
    Critical,
    Warning,
    Resolved,
    Test,
}

impl MessageLevel {
    /// Returns the title of the notification.
    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Critical => "Covey: critical",
            Self::Warning => "Covey: warning",
            Self::Resolved => "Covey: resolved",
            Self::Test => "Covey: test",
        }
    }

    /// Returns the priority and the tag for ntfy.
    pub(super) fn of_ntfy(self) -> (&'static str, &'static str) {
        match self {
            Self::Critical => ("urgent", "rotating_light"),
            Self::Warning => ("high", "warning"),
            Self::Resolved => ("default", "white_check_mark"),
            Self::Test => ("default", "wave"),
        }
    }
}

impl AlertMessage {
    /// Describes a change of an alert whose subject has this name; `problems` are the open ones.
    pub(super) fn new(notice: &AlertNotice, name: &str, problems: &[ProblemView]) -> Self {
        let AlertView { rule, subject, severity, value, raised, cleared, .. } = &notice.alert;
        let id = id_of(notice);
        let node_name = |_| name.to_owned();
        let problem = problems.iter().find(|problem| problem.is_reported_by(&notice.alert));
        let (level, text) = match notice.change {
            AlertChange::Cleared => {
                (MessageLevel::Resolved, alert_resolved(*rule, subject).to_text(node_name))
            }
            AlertChange::Raised => {
                let level = match severity {
                    Severity::Critical => MessageLevel::Critical,
                    Severity::Warning => MessageLevel::Warning,
                };
                let of_rule = || alert_raised(*rule, subject, *value).to_text(node_name);
                (level, problem.map_or_else(of_rule, |problem| problem.text.clone()))
            }
        };
        // Names and reasons come from other nodes, and a line break would add a header to an email.
        let [text, name] = [text.as_str(), name].map(|text| text.replace(char::is_control, " "));
        let subject_kind = subject.kind();
        let value = value.map(|value| rule.amount(value));
        let details = json!({
            "id": id, "change": word(notice.change), "text": text, "rule": rule.name(),
            "severity": severity, "subject_kind": subject_kind, "subject": name, "value": value,
            "raised": raised, "cleared": cleared,
        });
        Self { id, level, text, details }
    }

    /// Creates a test from a node with this name.
    pub(crate) fn test(now: Wall, name: &str) -> Self {
        let id = format!("test/{}", now.0);
        let text = format!("Test from {name}");
        let details = json!({ "id": id, "change": "test", "text": text });
        Self { id, level: MessageLevel::Test, text, details }
    }
}

/// Returns the id of a notification, which is the same on every node. A node that is lost twice
/// within one run has one episode, and receivers drop a second message with the same id.
pub(super) fn id_of(notice: &AlertNotice) -> String {
    let AlertView { rule, subject, raised, .. } = &notice.alert;
    format!("{}/{}/{subject}/{}/{}", rule.name(), subject.kind(), raised.0, word(notice.change))
}

fn word(change: AlertChange) -> &'static str {
    match change {
        AlertChange::Raised => "raised",
        AlertChange::Cleared => "cleared",
    }
}

#[cfg(test)]
mod tests {
    use covey_core::monitor::AlertState;
    use covey_types::{
        NodeId,
        alert::{AlertRule, Subject},
    };

    use super::*;

    #[test]
    fn alert_message_describes_the_problem_and_its_resolution() {
        let alert = AlertView {
            rule: AlertRule::Own("late".parse().unwrap()),
            subject: Subject::Agent("worker".parse().unwrap()),
            severity: Severity::Warning,
            state: AlertState::Active,
            value: Some(200_500),
            raised: Wall(7),
            cleared: None,
            acknowledged: None,
            muted: None,
            times: 1,
        };
        let notice = |change| AlertNotice { alert: alert.clone(), change, episode: 5 };

        let raised = AlertMessage::new(&notice(AlertChange::Raised), "worker", &[]);
        let cleared = AlertMessage::new(&notice(AlertChange::Cleared), "worker", &[]);

        assert_eq!(raised.text, "late on worker: 200.5");
        assert_eq!(raised.id, "late/agent/worker/7/raised");
        assert_eq!(
            (&raised.details["value"], &raised.details["raised"]),
            (&json!(200.5), &json!(7))
        );
        assert_eq!(cleared.text, "Resolved: late on worker");
        assert_ne!(cleared.id, raised.id);
        let again = AlertView { raised: Wall(9), ..alert.clone() };
        let again = AlertNotice { alert: again, ..notice(AlertChange::Raised) };
        assert_ne!(id_of(&again), raised.id, "the same episode is raised again");
        let of_node = AlertView { subject: Subject::Node(NodeId([1; 32])), ..alert.clone() };
        let of_node = AlertNotice { alert: of_node, ..notice(AlertChange::Raised) };
        let forged = AlertMessage::new(&of_node, "attic\nBcc: ann@example.org", &[]);
        assert!(!forged.text.contains('\n'), "{}", forged.text);
    }
}
