//! Notifications in the form in which they leave the node.
//!
//! A message has a title, a detail and a link to the panel, whatever its destination. `delivery`
//! renders it as JSON for a webhook, as headers for ntfy, or as an email.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use covey_cluster_logic::questions::QuestionView;
use covey_node_logic::{
    Node,
    node::People,
    problems::{NotificationContent, ProblemKey, ProblemSeverity},
};
use covey_types::{Wall, alert::Subject};
use serde_json::{Value, json};

use super::panels::PairedPanels;

/// Maximum length of a title or a body in bytes: ntfy refuses longer titles.
const MAX_TEXT_BYTES: usize = 1_024;

/// Message about a problem or a question, or a test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OutgoingMessage {
    /// Id that stays the same in every attempt, even if another node makes the attempt.
    pub(super) id: String,
    pub(super) level: MessageLevel,
    /// Title of the message: one sentence for people.
    pub(super) text: String,
    /// Cause and consequence; may be empty.
    detail: String,
    /// Link to the relevant page of the panel; `None` if no paired device could open it.
    pub(super) link: Option<String>,
    problem: Option<ProblemKey>,
    /// Name of the problem's subject.
    subject: Option<String>,
}

/// Urgency of a notification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MessageLevel {
    Critical,
    Warning,
    Ended,
    Question,
    Info,
}

impl MessageLevel {
    /// Returns the priority and the tag for ntfy.
    pub(super) fn ntfy_priority_and_tag(self) -> (&'static str, &'static str) {
        match self {
            Self::Critical => ("urgent", "rotating_light"),
            Self::Warning => ("high", "warning"),
            Self::Question => ("high", "question"),
            Self::Ended | Self::Info => ("default", "information_source"),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Warning => "warning",
            Self::Ended => "ended",
            Self::Question => "question",
            Self::Info => "info",
        }
    }
}

impl OutgoingMessage {
    /// Creates the message with this content; `None` for a question that is not among `questions`.
    pub(super) fn from_content(
        content: &NotificationContent,
        node: &Node,
        questions: &[QuestionView],
        panels: &PairedPanels,
    ) -> Option<Self> {
        let message = match content {
            NotificationContent::Problem { key, episode, problem } => {
                let is_critical = problem.severity == ProblemSeverity::Critical;
                let level = if is_critical {
                    MessageLevel::Critical
                } else {
                    MessageLevel::Warning
                };
                Self::new(format!("{episode}/open"), level, &problem.text, &problem.detail)
                    .about_problem(key, node, panels)
            }
            NotificationContent::Ending { key, episode, text, detail } => {
                Self::new(format!("{episode}/ended"), MessageLevel::Ended, text, detail)
                    .about_problem(key, node, panels)
            }
            NotificationContent::Question { id, .. } => {
                let question = questions.iter().find(|question| question.id == *id)?;
                Self::question(question, node, panels)
            }
            NotificationContent::Missed { since } => Self::new(
                format!("missed/{}", since.0),
                MessageLevel::Info,
                "Notifications from Covey arrive again",
                "You may have missed some. The Activity page shows what happened.",
            ),
        };

        Some(message)
    }

    /// Creates a test notification from the node called `name`.
    pub(crate) fn test(now: Wall, name: &str) -> Self {
        let no_detail = "";
        Self::new(
            format!("test/{}", now.0),
            MessageLevel::Info,
            &format!("Test from {name}"),
            no_detail,
        )
    }

    /// Returns the text below the title, which is never empty.
    pub(super) fn body(&self) -> &str {
        if self.detail.is_empty() {
            &self.text
        } else {
            &self.detail
        }
    }

    /// Returns the title as the value of an HTTP header, if necessary encoded as in RFC 2047.
    pub(super) fn title_header(&self) -> String {
        if self.text.is_ascii() {
            return self.text.clone();
        }
        format!("=?UTF-8?B?{}?=", STANDARD.encode(&self.text))
    }

    /// Returns the body for webhooks.
    pub(super) fn to_json(&self) -> Value {
        let problem = self.problem.as_ref();
        json!({
            "id": self.id,
            "level": self.level.name(),
            "text": self.text,
            "detail": self.detail,
            "link": self.link,
            "rule": problem.map(|key| key.rule.name()),
            "subject_kind": problem.map(|key| key.subject.kind()),
            "subject": self.subject,
        })
    }

    /// Attaches the problem to a message, and prefixes the id so that it is unique to that problem.
    fn about_problem(self, key: &ProblemKey, node: &Node, panels: &PairedPanels) -> Self {
        let ProblemKey { rule, subject } = key;
        Self {
            id: format!("{}/{}/{subject}/{}", node.cluster(), rule.name(), self.id),
            link: panels.home_link(),
            problem: Some(key.clone()),
            subject: Some(node.subject_name(subject)),
            ..self
        }
    }

    /// Creates the message for a question. Its details, such as the arguments of a tool, are left
    /// out because they may be private.
    fn question(question: &QuestionView, node: &Node, panels: &PairedPanels) -> Self {
        let asker = match (question.session, &question.agent) {
            (Some(session), _) => format!("in session {session}"),
            (None, Some(agent)) => format!("by {agent}"),
            (None, None) => {
                format!("on {}", node.subject_name(&Subject::Node(question.by)))
            }
        };
        let on_computer = match question.node {
            Some(addressee) => format!(" on {}", node.subject_name(&Subject::Node(addressee))),
            None => String::new(),
        };
        let nodes = node.nodes();
        let addressee = question
            .node
            .and_then(|addressee| People::new(&nodes).label(addressee, None));

        // Several people may read a receiver, so the message names the person and never says "you".
        let for_person = addressee.map(|name| format!("For {name}. ")).unwrap_or_default();
        let mut detail = format!("{for_person}Asked {asker}. Open Covey{on_computer} to answer.");

        let link = panels.question_link(question, |member| node.role_of(member));
        if link.is_none() {
            detail.push_str(" To answer from a phone, pair it in Covey's settings.");
        }

        let id = format!("question/{}/{}", question.id, question.at.0);
        let message = Self::new(id, MessageLevel::Question, &question.text, &detail);
        Self { link, ..message }
    }

    fn new(id: String, level: MessageLevel, text: &str, detail: &str) -> Self {
        Self {
            id,
            level,
            text: single_line(text),
            detail: single_line(detail),
            link: None,
            problem: None,
            subject: None,
        }
    }
}

/// Replaces the control characters of a text, and limits its length.
///
/// Names and reasons come from other nodes, and a line break would add a header to an email.
fn single_line(text: &str) -> String {
    let mut line = text.replace(char::is_control, " ");
    line.truncate(line.floor_char_boundary(MAX_TEXT_BYTES));
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_name_makes_one_valid_header() {
        let title = |name| OutgoingMessage::test(Wall(1), name).title_header();

        assert_eq!(title("attic\nBcc: ann"), "Test from attic Bcc: ann");
        assert_eq!(title("Büro"), "=?UTF-8?B?VGVzdCBmcm9tIELDvHJv?=");
    }
}
