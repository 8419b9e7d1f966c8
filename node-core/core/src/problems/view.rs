//! Entry of the list of problems.

use covey_types::{
    alert::{AlertRule, ProblemKind, ProblemSeverity, Severity, Subject},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::Remedy;
use crate::monitor::{AlertState, AlertView};

/// State that needs the attention of a person, or a quiet notice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ProblemView {
    pub kind: ProblemKind,
    pub subject: Subject,
    pub severity: ProblemSeverity,
    /// Sentence that names the subject, without a full stop; the cause follows a colon.
    pub text: String,
    /// Consequence and advice; may be empty.
    pub detail: String,
    /// Start of the state; `None` if unknown.
    pub since: Option<Wall>,
    /// Remedies, the first step first.
    pub remedies: Vec<Remedy>,
    /// Rule of the alert that reports the problem; `None` for a kind without alerts.
    pub rule: Option<AlertRule>,
    /// Time since which a notification is due; `None` before that, for a notice, and while the
    /// alert is muted.
    pub alerted: Option<Wall>,
}

impl ProblemView {
    /// Creates a problem with the usual severity of its kind.
    #[must_use]
    pub fn new(kind: ProblemKind, subject: Subject, text: impl Into<String>) -> Self {
        Self {
            kind,
            subject,
            severity: kind.severity(),
            text: text.into(),
            detail: String::new(),
            since: None,
            remedies: Vec::new(),
            rule: kind.rule(),
            alerted: None,
        }
    }

    /// Creates the problem of an active alert about a threshold; `name` is the name of its subject.
    /// The problem of an acknowledged or muted alert is a notice.
    pub(crate) fn from_threshold_alert(alert: &AlertView, name: &str) -> Self {
        let severity = match alert.severity {
            _ if alert.state == AlertState::Acknowledged || alert.muted.is_some() => {
                ProblemSeverity::Notice
            }
            Severity::Critical => ProblemSeverity::Critical,
            Severity::Warning => ProblemSeverity::Warning,
        };
        let amount = alert.value.map(|value| format!(": {}", alert.rule.with_unit(value)));
        let text = format!("{} on {name}{}", rule_title(alert.rule), amount.unwrap_or_default());
        let problem = Self::new(ProblemKind::Threshold, alert.subject.clone(), text);
        Self { severity, rule: Some(alert.rule), ..problem }
            .since(alert.raised)
            .remedy(Remedy::view_alerts())
    }

    /// Sets the consequence and the advice.
    #[must_use]
    pub fn detail(self, detail: impl Into<String>) -> Self {
        Self { detail: detail.into(), ..self }
    }

    /// Sets the start of the state.
    #[must_use]
    pub fn since(self, since: Wall) -> Self {
        Self { since: Some(since), ..self }
    }

    /// Adds a remedy.
    #[must_use]
    pub fn remedy(mut self, remedy: Remedy) -> Self {
        self.remedies.push(remedy);
        self
    }

    /// Makes the problem a quiet notice.
    #[must_use]
    pub fn quiet(self) -> Self {
        Self { severity: ProblemSeverity::Notice, ..self }
    }

    /// Returns `true` for a quiet notice.
    #[must_use]
    pub fn is_notice(&self) -> bool {
        self.severity == ProblemSeverity::Notice
    }

    /// Returns `true` if `alert` reports this problem.
    #[must_use]
    pub fn is_reported_by(&self, alert: &AlertView) -> bool {
        self.rule == Some(alert.rule) && self.subject == alert.subject
    }
}

/// Returns the name of a rule for people.
#[must_use]
pub fn rule_title(rule: AlertRule) -> String {
    let title = match &rule {
        AlertRule::NodeLost => "Offline",
        AlertRule::NoQuorum => "Too few computers",
        AlertRule::Cpu => "High CPU",
        AlertRule::Memory => "High memory",
        AlertRule::Disk => "Disk almost full",
        AlertRule::Errors => "Failing calls",
        AlertRule::Restarts => "Crashes",
        AlertRule::Mailbox => "Messages pile up",
        AlertRule::ClockSkew => "Clock out of sync",
        AlertRule::Own(name) => name.as_str(),
        AlertRule::Problem(ProblemKind::NoLeader) => "Computers cannot agree",
        AlertRule::Problem(ProblemKind::AgentUnplaced) => "Agent cannot start",
        AlertRule::Problem(kind) => {
            let (initial, rest) = kind.name().split_at(1);
            return format!("{}{}", initial.to_uppercase(), rest.replace('_', " "));
        }
    };
    title.to_owned()
}
