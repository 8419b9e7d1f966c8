//! Questions to people: an agent or a program asks, and a person answers on any computer.
//!
//! A person approves, chooses, or fills in a form. The question specifies its deadline, and the
//! default answer that counts if no person answers. These questions are unrelated to the write-once
//! decisions in [`crate::coordination`], whose names are also called questions.
//!
//! # Invariants
//!
//! - **Q1 One answer.** Only the first valid answer in the log counts, whichever nodes answer at
//!   the same moment.
//! - **Q2 In time.** No answer counts after the deadline; the default answer counts then, if the
//!   question has one.
//! - **Q3 Addressed.** An answer counts only from a node whose user the question addresses.
//! - **Q4 Bounded.** Open and ended questions, their texts and their answers have bounds.
//!
//! Checked by `questions/tests.rs`, and on real nodes by `tests/cluster/questions.rs`.
//!
//! # Out of scope
//!
//! - Timers: one member, selected by [`Questions::STEWARD_KEY`], proposes the expiry of overdue
//!   questions. That code is in `covey_node::questions`.
//! - JSON Schema: the node of the answering person validates the fields of a form.

mod command;
mod machine;
mod question;
#[cfg(test)]
mod tests;
mod view;

pub use command::{QuestionCommand, QuestionError, QuestionResponse};
pub use machine::Questions;
pub use question::{AnswerForm, PersonQuestion, QuestionEnd, QuestionPlan};
pub use view::{OpenQuestionView, QuestionState, QuestionView};
