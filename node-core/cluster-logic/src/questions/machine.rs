//! State machine of all questions to people.
//!
//! An agent or a program asks a question, and people see it on their computers. The first valid
//! answer in the log ends the question. Ended questions are kept for a while, so that the
//! asker can still fetch the answer after a restart.

use std::collections::{BTreeMap, VecDeque};

use covey_types::{
    event::{EventKind, Excerpt},
    ids::{Name, NodeId},
};
use serde::{Deserialize, Serialize};

use super::{
    AnswerForm, PersonQuestion, QuestionCommand, QuestionEnd, QuestionError, QuestionPlan,
    QuestionResponse,
};
use crate::tasks::ApplyContext;

/// Questions to people: all open ones, and the latest ended ones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Questions {
    open: BTreeMap<u64, PersonQuestion>,
    /// Ended questions, in the order of their end.
    ended: VecDeque<PersonQuestion>,
    /// Id of the latest question.
    last: u64,
}

impl Questions {
    /// Maximum number of open questions. People cannot keep track of more.
    pub const CAPACITY: usize = 100;
    /// Maximum number of open questions from one agent, or from the programs on one node. Otherwise
    /// an agent that keeps crashing and asking again would use up the whole capacity.
    pub const MAX_OPEN_PER_ASKER: usize = 20;
    /// Maximum number of ended questions, which are kept so that a restarted agent finds its
    /// answer. With the open questions they take at most 8 MB of a Raft snapshot.
    pub const MAX_ENDED: usize = 200;
    /// Key that selects the steward: the member that proposes the expiry of overdue questions.
    pub const STEWARD_KEY: &str = "questions";

    /// Applies a command and appends its events to `events`.
    ///
    /// # Errors
    ///
    /// See [`QuestionError`].
    pub fn apply(
        &mut self,
        context: ApplyContext,
        command: QuestionCommand,
        events: &mut Vec<EventKind>,
    ) -> Result<QuestionResponse, QuestionError> {
        match command {
            QuestionCommand::Ask(plan) => self.ask(context, *plan, events),
            QuestionCommand::Answer { question, role, answer, device } => {
                let open_question = self.find_open(question)?;
                if !open_question.plan.is_for(context.by, role) {
                    return Err(QuestionError::NotAddressed { question });
                }
                // The deadline applies even if the expiry has not been proposed yet.
                if context.clock >= open_question.deadline {
                    return Err(QuestionError::Late { question });
                }
                if !open_question.plan.accepts(&answer) {
                    return Err(QuestionError::WrongForm { question });
                }

                self.end(question, QuestionEnd::Answered { by: context.by, answer, device }, events)
            }
            QuestionCommand::Expire { question } => {
                if context.clock < self.find_open(question)?.deadline {
                    return Err(QuestionError::Early { question });
                }

                self.end(question, QuestionEnd::Expired, events)
            }
            QuestionCommand::Withdraw { question } => {
                if self.find_open(question)?.by != context.by {
                    return Err(QuestionError::NotAddressed { question });
                }

                self.end(question, QuestionEnd::Withdrawn, events)
            }
        }
    }

    /// Returns an open or ended question.
    #[must_use]
    pub fn get(&self, question: u64) -> Option<&PersonQuestion> {
        self.open
            .get(&question)
            .or_else(|| self.ended.iter().find(|entry| entry.id == question))
    }

    /// Returns the open questions by id.
    pub fn iter_open(&self) -> impl Iterator<Item = &PersonQuestion> {
        self.open.values()
    }

    /// Returns the ended questions, latest first.
    pub fn iter_ended(&self) -> impl Iterator<Item = &PersonQuestion> {
        self.ended.iter().rev()
    }

    /// Returns `true` if the question was asked, even if it is forgotten.
    #[must_use]
    pub fn was_asked(&self, question: u64) -> bool {
        question <= self.last
    }

    fn ask(
        &mut self,
        context: ApplyContext,
        plan: QuestionPlan,
        events: &mut Vec<EventKind>,
    ) -> Result<QuestionResponse, QuestionError> {
        if self.open.len() >= Self::CAPACITY {
            return Err(QuestionError::Full { capacity: Self::CAPACITY });
        }
        if self.count_open_of_asker(plan.agent.as_ref(), context.by) >= Self::MAX_OPEN_PER_ASKER {
            return Err(QuestionError::Full { capacity: Self::MAX_OPEN_PER_ASKER });
        }
        plan.check()?;

        self.last += 1;
        let id = self.last;
        events.push(EventKind::PersonAsked {
            question: id,
            text: Excerpt::new(&plan.text),
            agent: plan.agent.clone(),
        });

        let deadline = context
            .clock
            .saturating_add(plan.timeout_ms.saturating_mul(1_000_000));
        let question =
            PersonQuestion { id, plan, by: context.by, at: context.at, deadline, end: None };
        self.open.insert(id, question);
        debug_assert!(self.open.len() <= Self::CAPACITY, "Q4: too many open questions");

        Ok(QuestionResponse::Asked { question: id })
    }

    /// Counts the open questions of one asker. An agent is the same asker on any node; all other
    /// programs on `node` count as one asker.
    fn count_open_of_asker(&self, agent: Option<&Name>, node: NodeId) -> usize {
        self.iter_open()
            .filter(|question| question.plan.agent.as_ref() == agent)
            .filter(|question| agent.is_some() || question.by == node)
            .count()
    }

    /// Returns an open question, or the error that explains why it is not open.
    fn find_open(&self, question: u64) -> Result<&PersonQuestion, QuestionError> {
        if let Some(open_question) = self.open.get(&question) {
            return Ok(open_question);
        }

        Err(match self.get(question).and_then(|entry| entry.end.as_ref()) {
            Some(QuestionEnd::Answered { by, .. }) => QuestionError::Answered { question, by: *by },
            Some(QuestionEnd::Expired | QuestionEnd::Withdrawn) => QuestionError::Late { question },
            None => QuestionError::Unknown { question },
        })
    }

    /// Ends an open question. At the limit of ended questions, the oldest is forgotten.
    fn end(
        &mut self,
        question: u64,
        end: QuestionEnd,
        events: &mut Vec<EventKind>,
    ) -> Result<QuestionResponse, QuestionError> {
        let entry = self
            .open
            .remove(&question)
            .ok_or(QuestionError::Unknown { question })?;
        debug_assert!(entry.end.is_none(), "Q1: question {question} ends twice");

        let (by, device) = match &end {
            QuestionEnd::Answered { by, device, .. } => (Some(*by), device.clone()),
            QuestionEnd::Expired | QuestionEnd::Withdrawn => (None, None),
        };
        let in_time = by.is_some();

        // The details were only needed for answering, and can be large.
        let plan = QuestionPlan { details: None, ..entry.plan };
        let entry = PersonQuestion { plan, end: Some(end), ..entry };

        // Every node stores events for a month, and a form may ask for personal data, so the event
        // omits the answer to a form.
        let is_public = !matches!(entry.plan.form, AnswerForm::Fields { .. });
        let answer = if is_public {
            entry.answer().map(Excerpt::new)
        } else {
            None
        };
        events.push(EventKind::PersonAnswered { question, answer, in_time, by, device });

        self.ended.push_back(entry);
        if self.ended.len() > Self::MAX_ENDED {
            self.ended.pop_front();
        }

        Ok(QuestionResponse::Ended)
    }
}
