//! Question to people, with its answer.
//!
//! A [`QuestionPlan`] is what the asker submits: the text, the form of the answer, who may answer,
//! and for how long. Every node stores it, so each of its parts has a size limit.

use std::collections::BTreeSet;

use covey_types::{
    certificate::Role,
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use ts_rs::TS;

use super::QuestionError;

/// Question, as asked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuestionPlan {
    pub text: String,
    pub form: AnswerForm,
    /// Agent that asks; `None` for a person or a program.
    pub agent: Option<Name>,
    /// Minimum role that a node must have for its user to answer.
    pub role: Role,
    /// If set, only this node's user may answer.
    pub node: Option<NodeId>,
    /// Time for an answer in milliseconds.
    pub timeout_ms: u64,
    /// Answer, as JSON, that is used if nobody has answered by the deadline.
    pub default: Option<String>,
    /// Long text that people read before they answer. No event contains it, and it is deleted when
    /// the question ends.
    #[serde(default)]
    pub details: Option<String>,
    /// Session, such as a vote, that has asked this question, if any.
    #[serde(default)]
    pub session: Option<u64>,
}

/// Form of an answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum AnswerForm {
    /// `true` to approve, or `false` to reject.
    Approval,
    /// Text of one option.
    Choice { options: Vec<String> },
    /// Object with the fields of a JSON Schema.
    Fields {
        /// JSON Schema as JSON.
        schema: String,
    },
}

/// Question to people, with its deadline and, once it has ended, its outcome.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PersonQuestion {
    pub id: u64,
    pub plan: QuestionPlan,
    /// Node of the agent or program that asks.
    pub by: NodeId,
    /// Time of the question, by the clock of that node.
    pub at: Wall,
    /// Deadline by the Raft clock, in nanoseconds.
    pub deadline: u64,
    /// End of the question; `None` while open.
    pub end: Option<QuestionEnd>,
}

/// End of a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QuestionEnd {
    /// A person answered.
    Answered {
        /// Node of that person.
        by: NodeId,
        /// Answer as JSON.
        answer: String,
        /// Paired device on which the person answered.
        #[serde(default)]
        device: Option<Name>,
    },
    /// The deadline passed: the default answer counts, if there is one.
    Expired,
    /// The asker no longer needs an answer. The default answer is not used.
    Withdrawn,
}

impl AnswerForm {
    /// Minimum and maximum number of options. The panel shows a button for each.
    const OPTION_COUNT_RANGE: (usize, usize) = (2, 10);

    /// Returns `true` if an answer has this form. An answer to `Fields` only has to be a JSON
    /// object; it is not validated against the schema here.
    pub(super) fn accepts(&self, answer: &str) -> bool {
        match self {
            Self::Approval => matches!(answer, "true" | "false"),
            Self::Choice { options } => {
                serde_json::from_str::<String>(answer).is_ok_and(|answer| options.contains(&answer))
            }
            Self::Fields { .. } => serde_json::from_str::<Map<String, Value>>(answer).is_ok(),
        }
    }

    /// Returns the size of the options or the schema in bytes.
    fn size(&self) -> usize {
        match self {
            Self::Approval => 0,
            Self::Choice { options } => options.iter().map(String::len).sum(),
            Self::Fields { schema } => schema.len(),
        }
    }
}

impl QuestionPlan {
    /// Maximum length of the text in bytes, small enough for a notification.
    pub const MAX_TEXT_BYTES: usize = 1_024;
    /// Maximum size of the options or the schema, and of an answer, in bytes.
    pub const MAX_FORM_BYTES: usize = 4_096;
    /// Maximum length of the details in bytes: about ten pages, more than people check.
    pub const MAX_DETAILS_BYTES: usize = 32 << 10;
    /// Minimum and maximum time for an answer in milliseconds; the maximum is 30 days.
    pub const TIMEOUT_RANGE_MS: (u64, u64) = (1_000, 30 * 24 * 60 * 60 * 1_000);

    /// Returns `true` if the user of a node with this role may answer.
    #[must_use]
    pub fn is_for(&self, node: NodeId, role: Role) -> bool {
        role >= self.role && self.node.is_none_or(|addressee| addressee == node)
    }

    /// Validates the question, and reports the first problem.
    pub(super) fn check(&self) -> Result<(), QuestionError> {
        if self.text.trim().is_empty() || self.text.len() > Self::MAX_TEXT_BYTES {
            return invalid(format!("its text has 1 to {} bytes", Self::MAX_TEXT_BYTES));
        }

        if let AnswerForm::Choice { options } = &self.form {
            let (min, max) = AnswerForm::OPTION_COUNT_RANGE;
            let distinct: BTreeSet<&String> = options.iter().collect();
            if !(min..=max).contains(&options.len()) || distinct.len() < options.len() {
                return invalid(format!("a choice has {min} to {max} different options"));
            }
        }
        if self.form.size() > Self::MAX_FORM_BYTES {
            let max = Self::MAX_FORM_BYTES;
            return invalid(format!("its options or schema have at most {max} bytes"));
        }

        let (min_ms, max_ms) = Self::TIMEOUT_RANGE_MS;
        if !(min_ms..=max_ms).contains(&self.timeout_ms) {
            return invalid(format!("its timeout is {min_ms} to {max_ms} ms"));
        }

        if let Some(details) = &self.details
            && details.len() > Self::MAX_DETAILS_BYTES
        {
            return invalid(format!("its details have at most {} bytes", Self::MAX_DETAILS_BYTES));
        }

        if let Some(answer) = &self.default
            && !self.accepts(answer)
        {
            return invalid("the default answer does not fit".to_owned());
        }

        Ok(())
    }

    /// Whether `answer`, given as JSON, has the requested form and is not too long.
    pub(super) fn accepts(&self, answer: &str) -> bool {
        answer.len() <= Self::MAX_FORM_BYTES && self.form.accepts(answer)
    }
}

impl PersonQuestion {
    /// Returns the person's answer as JSON, or the default answer if the question has expired.
    #[must_use]
    pub fn answer(&self) -> Option<&str> {
        match self.end.as_ref()? {
            QuestionEnd::Answered { answer, .. } => Some(answer),
            QuestionEnd::Expired => self.plan.default.as_deref(),
            QuestionEnd::Withdrawn => None,
        }
    }
}

/// Rejects a question for `reason`.
fn invalid(reason: String) -> Result<(), QuestionError> {
    Err(QuestionError::Invalid { reason })
}
