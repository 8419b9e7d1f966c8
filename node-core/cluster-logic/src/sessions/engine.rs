//! Session engine, common to all protocols: rounds, responses, failures, deadlines and results.
//!
//! In each round, the protocol of a session names a question and its recipients. The engine checks
//! and records their responses, and then asks the protocol whether to wait, to open another round,
//! or to end with a result. A participant that fails may be replaced by a *spare*, a substitute
//! that the plan lists.
//!
//! Nothing is sent from here. The *steward*, the member that acts for the session, calls the
//! participants, and proposes their responses and the expiry of rounds.

use std::collections::BTreeMap;

use covey_types::{ids::Name, time::Wall};
use serde_json::json;

use crate::sessions::{
    AgentInstance, FailurePolicy, InvalidOption, JournalEntry, JournalEvent, Participant,
    ParticipantAnswer, ParticipantFailure, ParticipantHistory, ParticipantResponse,
    ParticipantState, Session, SessionContext, SessionEnd, SessionError, SessionOptions,
    SessionPlan,
    protocol::{self, ParticipantTable, RunResult, RunStep},
    turnout::Turnout,
};

const NANOS_PER_MS: u64 = 1_000_000;

/// Response of a participant, with the agent instance that gave it.
pub(super) struct SubmittedAnswer<'a> {
    pub(super) agent: &'a Name,
    pub(super) instance: AgentInstance,
    pub(super) json: &'a str,
}

impl Session {
    /// Validates `plan`, and starts a session with its first round open.
    pub(super) fn begin(
        id: u64,
        context: SessionContext,
        mut plan: SessionPlan,
        history: &ParticipantHistory,
    ) -> Result<Self, SessionError> {
        let Some(description) = protocol::protocol(&plan.protocol) else {
            return Err(SessionError::UnknownProtocol { protocol: plan.protocol });
        };
        plan.check(description.participant_range)?;
        // `kinds` lists only the participants that are not agents: models and people.
        if description.agents_only && !plan.kinds.is_empty() {
            return Err(SessionError::AgentsOnly { protocol: plan.protocol });
        }

        let options = SessionOptions::new(description.options, &plan.options)?;
        let agents: Vec<Name> = plan.participants.iter().map(|(name, _)| name.clone()).collect();
        let table = ParticipantTable { agents: &agents, history, plan: &plan };
        let run = (description.begin)(&options, &table)?;

        // The stored plan spells out the defaults that apply to this session.
        plan.options.clone_from(options.texts());
        plan.quorum_percent = Some(plan.quorum_percent.unwrap_or(description.quorum));

        let participants = plan.participants.iter().map(|(agent, instance)| Participant {
            agent: agent.clone(),
            instance: *instance,
            state: ParticipantState::Idle,
            answered: false,
            device: None,
        });
        let mut session = Self {
            id,
            version: description.version,
            by: context.actor,
            at: context.at,
            began: context.clock,
            deadline: context
                .clock
                .saturating_add(plan.timeout_ms.saturating_mul(NANOS_PER_MS)),
            // `open_round` below fills in the round, its phase and its deadlines.
            round: 0,
            phase: String::new(),
            round_deadline: 0,
            answer_by: Wall::default(),
            participants: participants.collect(),
            spares: plan.spares.iter().cloned().collect(),
            messages: 0,
            step: context.revision,
            journal: Vec::new(),
            end: None,
            assessed: BTreeMap::new(),
            run,
            plan,
        };

        session.open_round(context);
        Ok(session)
    }

    /// Returns the current question, as the method to call on an agent and the call's parameters.
    #[must_use]
    pub fn question(&self) -> (&'static str, serde_json::Value) {
        let question = self.run.question();
        let params = json!({
            "session": self.id,
            "protocol": self.plan.protocol,
            "version": self.version,
            "subject": self.plan.subject,
            "phase": self.phase,
            "round": self.round,
            "deadline": self.answer_by,
            "body": question.body,
        });
        (question.method, params)
    }

    /// Returns the participants with pending responses.
    pub fn pending_participants(&self) -> impl Iterator<Item = &Participant> {
        self.participants.iter().filter(|participant| {
            self.end.is_none() && participant.state == ParticipantState::Awaited
        })
    }

    /// Returns the maximum length of a response in bytes.
    #[must_use]
    pub fn max_answer(&self) -> usize {
        match protocol::protocol(&self.plan.protocol) {
            Some(description) => description.max_answer,
            None => Self::MAX_ANSWER_BYTES,
        }
    }

    /// Applies a response submitted by the node of the agent.
    pub(super) fn apply_submission(
        &mut self,
        context: SessionContext,
        round: Option<u32>,
        answer: &SubmittedAnswer<'_>,
    ) -> Result<(), SessionError> {
        // An agent that has the same name as a model or a person must not answer in their place.
        let is_model_or_person = self.plan.kinds.contains_key(answer.agent);
        if is_model_or_person {
            let agent = answer.agent.clone();
            return Err(SessionError::NotParticipant { agent, session: self.id });
        }

        let round = round.unwrap_or(self.round);
        self.record_answer(context, round, answer)?;
        self.advance(context);
        Ok(())
    }

    /// Applies the responses and failures collected by the steward; returns the number accepted.
    pub(super) fn apply_responses(
        &mut self,
        context: SessionContext,
        round: u32,
        responses: &[ParticipantResponse],
    ) -> Result<u32, SessionError> {
        self.check_running()?;
        if round != self.round {
            return Err(SessionError::WrongRound { round, current: self.round });
        }

        let mut accepted = 0;
        for ParticipantResponse { agent, answer } in responses {
            // The steward must not speak for people. They answer through `apply_person_response`.
            if self.plan.is_person(agent) {
                continue;
            }
            if self.apply_response(context, agent, answer) {
                accepted += 1;
            }
        }

        self.advance(context);
        Ok(accepted)
    }

    /// Applies a person's answer, or the person's failure to answer.
    pub(super) fn apply_person_response(
        &mut self,
        context: SessionContext,
        person: &Name,
        answer: &ParticipantAnswer,
    ) {
        self.apply_response(context, person, answer);
        self.advance(context);
    }

    /// Ends the round if its deadline has passed: pending participants fail.
    pub(super) fn expire_round(
        &mut self,
        context: SessionContext,
        round: u32,
    ) -> Result<(), SessionError> {
        self.check_running()?;
        if round != self.round {
            return Err(SessionError::WrongRound { round, current: self.round });
        }
        if context.clock < self.round_deadline {
            return Err(SessionError::TooEarly);
        }

        self.step = context.revision;
        let silent: Vec<Name> = self
            .pending_participants()
            .map(|participant| participant.agent.clone())
            .collect();
        for agent in silent {
            self.fail(context, &agent, ParticipantFailure::Silent);
        }

        self.advance(context);
        Ok(())
    }

    pub(super) fn cancel(
        &mut self,
        context: SessionContext,
        reason: String,
    ) -> Result<(), SessionError> {
        self.check_running()?;
        self.finish(context, SessionEnd::Cancelled { by: context.actor, reason });
        Ok(())
    }

    pub(super) fn check_running(&self) -> Result<(), SessionError> {
        if self.end.is_none() {
            Ok(())
        } else {
            Err(SessionError::Ended { session: self.id })
        }
    }

    /// Records one participant's response or failure; returns `true` if it was accepted.
    fn apply_response(
        &mut self,
        context: SessionContext,
        agent: &Name,
        answer: &ParticipantAnswer,
    ) -> bool {
        match answer {
            ParticipantAnswer::Answered { epoch, node, response, signature: _ } => {
                let instance = AgentInstance { node: *node, epoch: *epoch };
                let submitted = SubmittedAnswer { agent, instance, json: response };

                match self.record_answer(context, self.round, &submitted) {
                    Ok(()) => true,
                    Err(SessionError::Malformed { problem, .. }) => {
                        self.fail(context, agent, ParticipantFailure::Malformed { problem })
                    }
                    // A duplicate, late or unauthorized response is skipped; it is no failure of
                    // the participant.
                    Err(_) => false,
                }
            }
            ParticipantAnswer::Failed(failure) => self.fail(context, agent, failure.clone()),
        }
    }

    /// Validates and records a response.
    fn record_answer(
        &mut self,
        context: SessionContext,
        round: u32,
        answer: &SubmittedAnswer<'_>,
    ) -> Result<(), SessionError> {
        let index = self.check_answer(context, round, answer)?;

        // The plan may limit the number of messages, and a response is one. We check the limit now,
        // but count the response only once the protocol has accepted it.
        if self.is_over_budget(1) {
            let messages = self.plan.messages.unwrap_or(u32::MAX);
            self.finish(context, SessionEnd::OverBudget { messages });
            return Ok(());
        }
        if let Err(problem) = self.run.accept_answer(index, answer.json) {
            return Err(SessionError::Malformed { agent: answer.agent.clone(), problem });
        }
        self.messages += 1;

        self.step = context.revision;
        if let Some(participant) = self.participants.get_mut(index) {
            participant.state = ParticipantState::Answered;
            participant.answered = true;
            participant.instance = Some(answer.instance);
        }

        let event = JournalEvent::Answered {
            agent: answer.agent.clone(),
            instance: answer.instance,
            submitted_by: context.actor,
            response: answer.json.to_owned(),
        };
        self.append_journal(context, event);
        Ok(())
    }

    /// Checks that the session is waiting for this response from this author, and returns the
    /// author's index in `participants`.
    fn check_answer(
        &self,
        context: SessionContext,
        round: u32,
        answer: &SubmittedAnswer<'_>,
    ) -> Result<usize, SessionError> {
        self.check_running()?;

        let agent = answer.agent.clone();
        let Some((index, participant)) = self.find_participant(&agent) else {
            return Err(SessionError::NotParticipant { agent, session: self.id });
        };
        // A model or a person has no instance, and may respond on another node in each round.
        let is_agent = !self.plan.kinds.contains_key(&agent);
        if is_agent {
            check_instance(participant, answer.instance)?;
        }

        if round != self.round {
            return Err(SessionError::WrongRound { round, current: self.round });
        }
        match participant.state {
            ParticipantState::Awaited => {}
            ParticipantState::Idle => return Err(SessionError::NotAsked { agent }),
            ParticipantState::Answered => return Err(SessionError::AlreadyAnswered { agent }),
            ParticipantState::Failed => return Err(SessionError::ParticipantFailed { agent }),
        }
        if context.clock >= self.round_deadline {
            return Err(SessionError::TooLate { agent });
        }

        let max = self.max_answer();
        if answer.json.len() > max {
            return Err(SessionError::Malformed { agent, problem: InvalidOption::TooLong { max } });
        }

        Ok(index)
    }

    fn find_participant(&self, agent: &Name) -> Option<(usize, &Participant)> {
        self.participants
            .iter()
            .enumerate()
            .find(|(_, participant)| participant.agent == *agent)
    }

    /// Records the failure of a pending participant; returns `false` if no response was pending.
    fn fail(&mut self, context: SessionContext, agent: &Name, failure: ParticipantFailure) -> bool {
        let entry = self
            .participants
            .iter_mut()
            .find(|participant| participant.agent == *agent);
        let Some(participant) = entry else { return false };
        if participant.state != ParticipantState::Awaited || self.end.is_some() {
            return false;
        }
        self.step = context.revision;

        let is_replaceable = !participant.answered && !self.plan.is_person(agent);
        let in_time = context.clock < self.deadline;
        let should_replace =
            self.plan.on_failure == FailurePolicy::Replace && is_replaceable && in_time;
        let spare = if should_replace { self.spares.pop_front() } else { None };
        if let Some(spare) = &spare {
            // The spare takes over the same index, so the protocol does not notice the change.
            participant.agent = spare.clone();
            participant.instance = None;
        } else {
            participant.state = ParticipantState::Failed;
        }

        let failed = JournalEvent::Failed { agent: agent.clone(), failure: failure.clone() };
        self.append_journal(context, failed);

        if let Some(spare) = spare {
            let replaced = JournalEvent::Replaced { agent: agent.clone(), by: spare };
            self.append_journal(context, replaced);

            // Give the spare the full time to answer. We can't if a person is still to answer,
            // because the question that the person sees already has a fixed deadline.
            if !self.has_person_in(ParticipantState::Awaited) {
                self.set_round_deadline(context);
            }
            // Asking the spare takes one more message.
            self.charge_messages(context, 1);
        } else if self.plan.on_failure == FailurePolicy::Abort {
            self.finish(context, SessionEnd::Aborted { agent: agent.clone(), failure });
        }

        true
    }

    /// Advances the session as far as possible without further responses.
    fn advance(&mut self, context: SessionContext) {
        while self.end.is_none() {
            // The protocol gets to decide only once enough participants have answered.
            match self.turnout() {
                Turnout::Pending => return,
                Turnout::Missed(end) => return self.finish(context, end),
                Turnout::Reached => {}
            }

            let awaited = self.awaited_voters();
            match self.run.next(&awaited) {
                RunStep::Wait => return,
                RunStep::Ask if context.clock >= self.deadline => {
                    self.finish(context, SessionEnd::Expired);
                }
                RunStep::Ask => self.open_round(context),
                RunStep::End(RunResult { settled, summary, result }) => {
                    let result = result.to_string();
                    self.finish(context, SessionEnd::Finished { settled, summary, result });
                }
            }
        }
    }

    /// Starts the next round, and marks the recipients of its question as awaited.
    fn open_round(&mut self, context: SessionContext) {
        let question = self.run.question();
        self.round += 1;
        question.phase.clone_into(&mut self.phase);
        self.set_round_deadline(context);
        self.step = context.revision;

        for (index, participant) in self.participants.iter_mut().enumerate() {
            let is_asked = question.recipients.contains(&index);
            participant.state = if is_asked {
                ParticipantState::Awaited
            } else {
                ParticipantState::Idle
            };
        }

        let recipient_names: Vec<Name> = self
            .pending_participants()
            .map(|participant| participant.agent.clone())
            .collect();
        let message_count = u32::try_from(recipient_names.len()).unwrap_or(u32::MAX);
        if self.charge_messages(context, message_count) {
            let phase = question.phase.to_owned();
            let event = JournalEvent::Asked { phase, participants: recipient_names };
            self.append_journal(context, event);
        }
    }

    /// Restarts the time for an answer, which never extends beyond the deadline of the session.
    fn set_round_deadline(&mut self, context: SessionContext) {
        let answer_deadline = context
            .clock
            .saturating_add(self.plan.answer_timeout_ms.saturating_mul(NANOS_PER_MS));
        self.round_deadline = answer_deadline.min(self.deadline);

        // Participants do not know the Raft clock, so they get the deadline as a wall-clock time.
        let remaining_ms = self.round_deadline.saturating_sub(context.clock) / NANOS_PER_MS;
        self.answer_by = Wall(context.at.0.saturating_add(remaining_ms));
    }

    /// Counts sent messages. If they exceed the budget, ends the session and returns `false`.
    fn charge_messages(&mut self, context: SessionContext, count: u32) -> bool {
        if self.is_over_budget(count) {
            let messages = self.plan.messages.unwrap_or(u32::MAX);
            self.finish(context, SessionEnd::OverBudget { messages });
            return false;
        }

        self.messages = self.messages.saturating_add(count);
        true
    }

    fn is_over_budget(&self, extra_messages: u32) -> bool {
        self.plan
            .messages
            .is_some_and(|max| self.messages.saturating_add(extra_messages) > max)
    }

    fn finish(&mut self, context: SessionContext, end: SessionEnd) {
        self.step = context.revision;
        debug_assert!(self.end.is_none(), "K1: a session ends twice");
        self.end = Some(end);
        self.append_journal(context, JournalEvent::Ended);
    }

    fn append_journal(&mut self, context: SessionContext, event: JournalEvent) {
        let round = self.round;
        self.journal
            .push(JournalEntry { at: context.at, clock: context.clock, round, event });
    }
}

/// Checks that the `author` of a response is the participant's known instance, or a newer one.
/// After a failover, the old instance may still be running, and must not answer for the agent.
fn check_instance(participant: &Participant, author: AgentInstance) -> Result<(), SessionError> {
    let Some(known) = participant.instance else {
        return Ok(());
    };

    if author.epoch < known.epoch {
        return Err(SessionError::StaleInstance { agent: participant.agent.clone() });
    }
    if author.epoch == known.epoch && author.node != known.node {
        return Err(SessionError::WrongNode { agent: participant.agent.clone(), node: known.node });
    }
    Ok(())
}
