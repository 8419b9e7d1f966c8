//! Entry of the list of problems.
//!
//! The code that detects a problem also words it: it starts with `ProblemView::new`, and adds
//! details and remedies with the builder methods. Clients show the result as it is.

use covey_types::{
    alert::{AlertRule, ProblemKind, ProblemSeverity, Subject},
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ProblemKey, Remedy, key::short_hash};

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
    /// Remedies, in the order in which a user should try them.
    pub remedies: Vec<Remedy>,
    /// Rule that identifies the problem together with its subject; `None` if the problem cannot be
    /// dismissed.
    pub rule: Option<AlertRule>,
    /// Time since which a notification is due; `None` before that, and for a notice.
    pub alerted: Option<Wall>,
    /// `true` if a user has dismissed the problem, which makes it a notice.
    pub dismissed: bool,
    /// Agents that depend on the computer or the engine that the problem is about.
    pub affects: Vec<Name>,
    /// Next thing that Covey does by itself; `None` if only a person can help.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub next: Option<NextStep>,
    /// Problems that follow from this one, which makes it an incident. They have none themselves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[ts(optional, as = "Option<Vec<ProblemView>>")]
    pub consequences: Vec<Self>,
    /// Problem from which this one follows, if that is open.
    #[serde(skip)]
    pub cause: Option<ProblemKey>,
    /// Member whose absence or refusal causes the problem.
    #[serde(skip)]
    pub waits_for: Option<NodeId>,
    /// Both forms of `text`, if the problem concerns the person at the computer `subject`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub personal: Option<PersonalText>,
    /// Member whose person causes the state on purpose, and therefore does not see it as a problem.
    #[serde(skip)]
    pub wanted_by: Option<NodeId>,
}

/// Announcement of an action that Covey takes by itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NextStep {
    /// Sentence without a full stop, to which clients append the time that is left.
    pub text: String,
    /// Time of the action; `None` if it depends on a condition that `text` names.
    pub at: Option<Wall>,
}

impl NextStep {
    /// Returns the whole sentence, with the time that is left at `now`.
    #[must_use]
    pub fn sentence(&self, now: Wall) -> String {
        let text = &self.text;
        match self.at.map(|at| at.since(now).as_secs()) {
            None => format!("{text}."),
            Some(0) => format!("{text} now."),
            Some(seconds @ 1..60) => format!("{text} in {seconds} s."),
            Some(seconds) => format!("{text} in {} min {} s.", seconds / 60, seconds % 60),
        }
    }
}

/// Sentence about a person. A paired device chooses the form itself, because it may belong to
/// another person than its computer does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PersonalText {
    /// Form for that person, with "you".
    pub own: String,
    /// Form for all others, with the name.
    pub others: String,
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
            dismissed: false,
            affects: Vec::new(),
            next: None,
            consequences: Vec::new(),
            cause: None,
            waits_for: None,
            personal: None,
            wanted_by: None,
        }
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

    /// Announces what Covey does next, and when.
    #[must_use]
    pub fn next(self, text: impl Into<String>, at: Option<Wall>) -> Self {
        Self { next: Some(NextStep { text: text.into(), at }), ..self }
    }

    /// Makes the problem a consequence of another, for as long as that one is open.
    #[must_use]
    pub fn caused_by(self, kind: ProblemKind, subject: Subject) -> Self {
        Self { cause: kind.rule().map(|rule| ProblemKey { rule, subject }), ..self }
    }

    /// Names the member whose absence or refusal causes the problem.
    pub(crate) fn waiting_for(self, node: NodeId) -> Self {
        Self { waits_for: Some(node), ..self }
    }

    /// Replaces the usual severity of the kind.
    #[must_use]
    pub fn severity(self, severity: ProblemSeverity) -> Self {
        Self { severity, ..self }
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

    /// Returns the identity of the problem; `None` for a kind without a rule.
    #[must_use]
    pub fn key(&self) -> Option<ProblemKey> {
        Some(ProblemKey { rule: self.rule?, subject: self.subject.clone() })
    }

    /// Iterates over the problem and its consequences.
    pub fn with_consequences(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(&self.consequences)
    }

    pub(crate) fn has_key(&self, key: &ProblemKey) -> bool {
        self.rule == Some(key.rule) && self.subject == key.subject
    }

    /// Returns `true` if the message about the problem's cause makes another one needless. An
    /// overdue backup is the exception, because it comes days after that message.
    pub(crate) fn is_covered(&self) -> bool {
        let is_overdue =
            self.kind == ProblemKind::BackupFailed && self.severity == ProblemSeverity::Critical;
        self.cause.is_some() && !is_overdue
    }

    /// Returns a hash that tells apart the stages and detectors of a kind, such as an incomplete
    /// and an overdue backup. Neither a dismissal nor a message for one topic covers another.
    pub(crate) fn topic(&self) -> u64 {
        use ProblemKind::{
            BackupFailed, OperationFailed, ScheduleFailed, SecretExposed, UpdateFailed,
        };

        let words = match self.kind {
            // The text changes with each secret that a person replaces.
            SecretExposed => self.detail.as_str(),
            BackupFailed | OperationFailed | ScheduleFailed | UpdateFailed => {
                self.text.split(": ").next().unwrap_or_default()
            }
            _ => "",
        };
        short_hash(&format!("{:?} {words}", self.severity))
    }

    /// Returns a hash that changes when another message is due: with the topic, and with each
    /// repetition of a single event, such as the next failed update.
    pub(crate) fn occurrence(&self) -> u64 {
        let time = self.since.filter(|_| self.is_event());
        self.topic() ^ time.map_or(0, |time| time.0)
    }

    /// Returns a hash that changes when there is something new to see. A one-time dismissal stores
    /// it. A lasting condition stays the same problem while its text changes.
    pub(crate) fn fingerprint(&self) -> u64 {
        let text = if self.is_event() || self.is_notice() {
            self.text.as_str()
        } else {
            ""
        };
        self.occurrence() ^ short_hash(text)
    }

    fn is_event(&self) -> bool {
        use ProblemKind::{
            DataConflict, DataDamaged, FilesLeftBehind, FilesReplaced, OperationFailed,
            SecretExposed, UpdateFailed,
        };

        matches!(
            (self.kind, &self.subject),
            (
                DataConflict
                    | FilesLeftBehind
                    | FilesReplaced
                    | OperationFailed
                    | SecretExposed
                    | UpdateFailed,
                _
            ) | (DataDamaged, Subject::Cluster(_))
        )
    }

    /// Puts the `name` of the reporting computer into the texts, so that they are also true when
    /// another computer shows them.
    pub(crate) fn on_computer(mut self, name: &str) -> Self {
        for text in [&mut self.text, &mut self.detail] {
            *text = text.replace("this computer", name).replace("This computer", name);
        }

        if self.subject.node().is_some() && !self.text.contains(name) {
            // The sentence has the form "fault: cause", and the name belongs to the fault.
            let end_of_fault = self.text.find(": ").unwrap_or(self.text.len());
            self.text.insert_str(end_of_fault, &format!(" on {name}"));
        }

        self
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
        AlertRule::Problem(kind) => kind.name(),
    };
    title.to_owned()
}
