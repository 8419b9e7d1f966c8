//! API view of questions to people.
//!
//! The replicated state stores answers as JSON text, and deadlines by the Raft clock. Clients get
//! parsed answers and wall-clock times instead.

use covey_types::{
    certificate::Role,
    event::Excerpt,
    ids::{Name, NodeId},
    json,
    time::Wall,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use ts_rs::TS;

use super::{AnswerForm, PersonQuestion, QuestionEnd};

/// State of a question to people.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum QuestionState {
    /// Waiting for an answer.
    Open,
    /// Answered by a person.
    Answered,
    /// The deadline passed without an answer of a person.
    Expired,
    /// The asker needs no answer any more.
    Withdrawn,
}

/// Open question to people, without its form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct OpenQuestionView {
    pub id: u64,
    /// Text, or its beginning.
    pub text: Excerpt,
    /// Agent that asks; `None` for a person or a program.
    pub agent: Option<Name>,
    /// Time of the question, by the clock of the node that asks.
    pub at: Wall,
    /// Session that awaits the answer; `None` for a question on its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub session: Option<u64>,
}

/// Question to people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct QuestionView {
    pub id: u64,
    pub text: String,
    pub form: AnswerForm,
    /// Agent that asks; `None` for a person or a program.
    pub agent: Option<Name>,
    /// Node of the agent or program that asks.
    pub by: NodeId,
    /// Time of the question, by the clock of that node.
    pub at: Wall,
    /// Deadline. While the question is open, an outage in which nobody can answer postpones it.
    pub deadline: Wall,
    /// Minimum role that a node must have for its user to answer.
    pub role: Role,
    /// If set, only this node's user may answer.
    pub node: Option<NodeId>,
    /// Answer that is used if nobody has answered by the deadline.
    #[ts(type = "unknown")]
    pub default: Option<Value>,
    pub state: QuestionState,
    /// The person's answer, or the default answer if the question has expired.
    #[ts(type = "unknown")]
    pub answer: Option<Value>,
    /// Node of the person that answered.
    pub answered_by: Option<NodeId>,
    /// Device, paired with that node, on which the person answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional, as = "Option<String>")]
    pub answered_on: Option<Name>,
    /// Long text to read before answering; only while the question is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub details: Option<String>,
    /// Session that awaits the answer; `None` for a question on its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub session: Option<u64>,
}

impl From<&PersonQuestion> for OpenQuestionView {
    fn from(PersonQuestion { id, plan, at, .. }: &PersonQuestion) -> Self {
        Self {
            id: *id,
            text: Excerpt::new(&plan.text),
            agent: plan.agent.clone(),
            at: *at,
            session: plan.session,
        }
    }
}

impl From<&PersonQuestion> for QuestionView {
    fn from(question: &PersonQuestion) -> Self {
        let PersonQuestion { id, plan, by, at, end, .. } = question;

        let state = match end {
            None => QuestionState::Open,
            Some(QuestionEnd::Answered { .. }) => QuestionState::Answered,
            Some(QuestionEnd::Expired) => QuestionState::Expired,
            Some(QuestionEnd::Withdrawn) => QuestionState::Withdrawn,
        };
        let (answered_by, answered_on) = match end {
            Some(QuestionEnd::Answered { by, device, .. }) => (Some(*by), device.clone()),
            _ => (None, None),
        };

        Self {
            id: *id,
            text: plan.text.clone(),
            form: plan.form.clone(),
            agent: plan.agent.clone(),
            by: *by,
            at: *at,
            deadline: Wall(at.0.saturating_add(plan.timeout_ms)),
            role: plan.role,
            node: plan.node,
            default: plan.default.as_deref().map(json::for_reply),
            state,
            answer: question.answer().map(json::for_reply),
            answered_by,
            answered_on,
            details: plan.details.clone(),
            session: plan.session,
        }
    }
}
