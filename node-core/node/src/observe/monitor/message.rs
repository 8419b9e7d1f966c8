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
    pub(super) fn ntfy_priority_and_tag(self) -> (&'static str, &'static str) {
        match self {
            Self::Critical => ("urgent", "rotating_light"),
            Self::Warning => ("high", "warning"),
            Self::Resolved => ("default", "white_check_mark"),
            Self::Test => ("default", "wave"),
        }
    }
}

impl AlertMessage {
    /// Creates the message about a change of an alert. `name` is the display name of the alert's
    /// subject. If one of the open `problems` belongs to the alert, its text is used.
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
                let rule_text = || alert_raised(*rule, subject, *value).to_text(node_name);
                (level, problem.map_or_else(rule_text, |problem| problem.text.clone()))
            }
        };
        // Names and reasons come from other nodes, and a line break would add a header to an email.
        let [text, name] = [text.as_str(), name].map(|text| text.replace(char::is_control, " "));
        let subject_kind = subject.kind();
        let value = value.map(|value| rule.amount(value));
        let details = json!({
            "id": id, "change": change_name(notice.change), "text": text, "rule": rule.name(),
            "severity": severity, "subject_kind": subject_kind, "subject": name, "value": value,
            "raised": raised, "cleared": cleared,
        });
        Self { id, level, text, details }
    }

    /// Creates a test notification from the node called `name`.
    pub(crate) fn test(now: Wall, name: &str) -> Self {
        let id = format!("test/{}", now.0);
        let text = format!("Test from {name}");
        let details = json!({ "id": id, "change": "test", "text": text });
        Self { id, level: MessageLevel::Test, text, details }
    }
}

/// Returns the id of a notification, which is the same on every node.
///
/// The id contains the time of raising and not the episode: a node that is lost twice within one
/// run has only one episode, and receivers would drop the second message.
pub(super) fn id_of(notice: &AlertNotice) -> String {
    let AlertView { rule, subject, raised, .. } = &notice.alert;
    format!(
        "{}/{}/{subject}/{}/{}",
        rule.name(),
        subject.kind(),
        raised.0,
        change_name(notice.change)
    )
}

fn change_name(change: AlertChange) -> &'static str {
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

        let raised_message = AlertMessage::new(&notice(AlertChange::Raised), "worker", &[]);
        let cleared_message = AlertMessage::new(&notice(AlertChange::Cleared), "worker", &[]);

        assert_eq!(raised_message.text, "late on worker: 200.5");
        assert_eq!(raised_message.id, "late/agent/worker/7/raised");
        assert_eq!(
            (&raised_message.details["value"], &raised_message.details["raised"]),
            (&json!(200.5), &json!(7))
        );
        assert_eq!(cleared_message.text, "Resolved: late on worker");
        assert_ne!(cleared_message.id, raised_message.id);
        let second_raise = AlertView { raised: Wall(9), ..alert.clone() };
        let second_raise = AlertNotice { alert: second_raise, ..notice(AlertChange::Raised) };
        assert_ne!(id_of(&second_raise), raised_message.id, "the same episode is raised again");
        let node_alert = AlertView { subject: Subject::Node(NodeId([1; 32])), ..alert.clone() };
        let node_alert = AlertNotice { alert: node_alert, ..notice(AlertChange::Raised) };
        let forged = AlertMessage::new(&node_alert, "attic\nBcc: ann@example.org", &[]);
        assert!(!forged.text.contains('\n'), "{}", forged.text);
    }
}
