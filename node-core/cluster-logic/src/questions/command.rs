//! Commands of questions to people, and their responses.
//!
//! A question is asked once, and ends in one of three ways: a person answers it, its deadline
//! passes, or the asker withdraws it. Each step is an entry in the Raft log, so all nodes agree on
//! which came first.

use covey_types::{
    certificate::Role,
    ids::{Name, NodeId},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::QuestionPlan;

/// Command that changes questions to people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QuestionCommand {
    /// Asks a question.
    Ask(Box<QuestionPlan>),
    /// Answers a question for the user of the proposing node.
    Answer {
        question: u64,
        /// Role that the question requires. The leader checks that the proposing node has this
        /// role.
        role: Role,
        /// Answer as JSON.
        answer: String,
        /// Paired device on which the person answered.
        #[serde(default)]
        device: Option<Name>,
    },
    /// Ends a question whose deadline has passed.
    Expire { question: u64 },
    /// Ends a question without an answer. Only the node that asked may.
    Withdraw { question: u64 },
}

/// Response to a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum QuestionResponse {
    /// The question is open.
    Asked { question: u64 },
    /// The question has ended.
    Ended,
}

/// Error of a command. Every node computes the same error, and the state is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum QuestionError {
    /// The question never existed, or ended long ago.
    #[error("there is no question {question}")]
    Unknown { question: u64 },
    /// A person answered earlier, and the first answer counts.
    #[error("question {question} is already answered")]
    Answered {
        question: u64,
        /// Node of that person.
        by: NodeId,
    },
    /// The deadline has passed, or the question was withdrawn.
    #[error("the deadline of question {question} has passed")]
    Late { question: u64 },
    /// The question is for the user of another node, or for a higher role.
    #[error("question {question} is for other people")]
    NotAddressed { question: u64 },
    /// The answer has the wrong form.
    #[error("the answer does not fit question {question}")]
    WrongForm { question: u64 },
    /// The deadline has not passed yet.
    #[error("the deadline of question {question} has not passed yet")]
    Early { question: u64 },
    /// The question is empty, too long or contradictory.
    #[error("the question is invalid: {reason}")]
    Invalid { reason: String },
    /// Too many questions are open.
    #[error("the limit of {capacity} open questions is reached")]
    Full {
        /// Maximum number of open questions.
        capacity: usize,
    },
}
