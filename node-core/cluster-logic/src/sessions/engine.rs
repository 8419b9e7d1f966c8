//! Session engine, common to all protocols: rounds, responses, failures, deadlines and results.

use covey_types::{
    ids::{Epoch, Name, NodeId},
    time::Wall,
};
use serde_json::json;

use crate::sessions::{
    AgentInstance, FailurePolicy, JournalEntry, JournalEvent, Participant, ParticipantAnswer,
    ParticipantFailure, ParticipantResponse, ParticipantState, Session, SessionContext, SessionEnd,
    SessionError, SessionOptions, SessionPlan,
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
    pub(super) fn begin(
        id: u64,
        context: SessionContext,
        mut plan: SessionPlan,
        history: &super::ParticipantHistory,
    ) -> Result<Self, SessionError> {
        let unknown_protocol = || SessionError::UnknownProtocol { protocol: plan.protocol.clone() };
        let description = protocol::protocol(&plan.protocol).ok_or_else(unknown_protocol)?;
        plan.check(description.participant_range)?;
        if description.agents_only && !plan.kinds.is_empty() {
            return Err(SessionError::AgentsOnly { protocol: plan.protocol });
        }
        let options = SessionOptions::new(description.options, &plan.options)?;
        let agents: Vec<Name> = plan.participants.iter().map(|(name, _)| name.clone()).collect();
        let table = ParticipantTable { agents: &agents, history, plan: &plan };
        let run = (description.begin)(&options, &table)?;
        plan.options.clone_from(options.texts());
        plan.quorum_percent = Some(plan.quorum_percent.unwrap_or(description.quorum));
        let participants = plan.participants.iter().map(|(agent, instance)| Participant {
            agent: agent.clone(),
            instance: *instance,
            state: ParticipantState::Idle,
            answered: false,
        });
        let mut session = Self {
            id,
            version: description.version,
            by: context.actor,
            at: context.at,
            began: context.clock,
            deadline: context.clock.saturating_add(plan.timeout_ms.saturating_mul(NANOS_PER_MS)),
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
            assessed: std::collections::BTreeMap::new(),
            run,
            plan,
        };
        session.open_round(context);
        Ok(session)
    }

    /// Returns the current question: agent method and parameters, the same on every node.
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
        let is_awaited = |participant: &&Participant| {
            self.end.is_none() && participant.state == ParticipantState::Awaited
        };
        self.participants.iter().filter(is_awaited)
    }

    /// Returns the maximum length of a response in bytes.
    #[must_use]
    pub fn max_answer(&self) -> usize {
        let description = protocol::protocol(&self.plan.protocol);
        description.map_or(Self::MAX_ANSWER_BYTES, |description| description.max_answer)
    }

    /// Applies a response submitted by the node of the agent.
    pub(super) fn apply_submission(
        &mut self,
        context: SessionContext,
        round: Option<u32>,
        answer: &SubmittedAnswer<'_>,
    ) -> Result<(), SessionError> {
        // An agent may have the same name as a model or a person of the session.
        if self.plan.kinds.contains_key(answer.agent) {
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
            // People respond only through their questions (K7).
            if !self.plan.is_person(agent) {
                accepted += u32::from(self.apply_response(context, agent, answer));
            }
        }
        self.advance(context);
        Ok(accepted)
    }

    /// Applies the outcome of the question to a person.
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
        let silent: Vec<Name> =
            self.pending_participants().map(|participant| participant.agent.clone()).collect();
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
        if self.end.is_none() { Ok(()) } else { Err(SessionError::Ended { session: self.id }) }
    }

    /// Applies a response collected by the steward; returns `true` if it was accepted.
    fn apply_response(
        &mut self,
        context: SessionContext,
        agent: &Name,
        answer: &ParticipantAnswer,
    ) -> bool {
        match answer {
            ParticipantAnswer::Answered { epoch, node, response: answer, signature: _ } => {
                let instance = AgentInstance { node: *node, epoch: *epoch };
                match self.record_answer(
                    context,
                    self.round,
                    &SubmittedAnswer { agent, instance, json: answer },
                ) {
                    Ok(()) => true,
                    Err(SessionError::Malformed { problem, .. }) => {
                        self.fail(context, agent, ParticipantFailure::Malformed { problem })
                    }
                    // A duplicate, late or unauthorized response is skipped; it is no failure of
                    // the participant.
                    Err(_rejected) => false,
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
        self.check_running()?;
        let agent = || answer.agent.clone();
        let not_participant = || SessionError::NotParticipant { agent: agent(), session: self.id };
        let (index, participant) =
            self.find_participant(answer.agent).ok_or_else(not_participant)?;
        // A model or a person has no instance, and may respond on another node in each round.
        if !self.plan.kinds.contains_key(answer.agent) {
            check_instance(participant, answer.instance.node, answer.instance.epoch)?;
        }
        if round != self.round {
            return Err(SessionError::WrongRound { round, current: self.round });
        }
        match participant.state {
            ParticipantState::Awaited => {}
            ParticipantState::Idle => return Err(SessionError::NotAsked { agent: agent() }),
            ParticipantState::Answered => {
                return Err(SessionError::AlreadyAnswered { agent: agent() });
            }
            ParticipantState::Failed => {
                return Err(SessionError::ParticipantFailed { agent: agent() });
            }
        }
        if context.clock >= self.round_deadline {
            return Err(SessionError::TooLate { agent: agent() });
        }
        let max = self.max_answer();
        if answer.json.len() > max {
            let problem = super::InvalidOption::TooLong { max };
            return Err(SessionError::Malformed { agent: agent(), problem });
        }
        if self.is_over_budget(1) {
            let messages = self.plan.messages.unwrap_or(u32::MAX);
            self.finish(context, SessionEnd::OverBudget { messages });
            return Ok(());
        }
        let result = self.run.accept_answer(index, answer.json);
        result.map_err(|problem| SessionError::Malformed { agent: agent(), problem })?;
        self.messages += 1;
        self.step = context.revision;
        if let Some(participant) = self.participants.get_mut(index) {
            participant.state = ParticipantState::Answered;
            participant.answered = true;
            participant.instance = Some(answer.instance);
        }
        let instance = answer.instance;
        let submitted_by = context.actor;
        self.append_journal(
            context,
            JournalEvent::Answered {
                agent: agent(),
                instance,
                submitted_by,
                response: answer.json.to_owned(),
            },
        );
        Ok(())
    }

    fn find_participant(&self, agent: &Name) -> Option<(usize, &Participant)> {
        self.participants.iter().enumerate().find(|(_, participant)| participant.agent == *agent)
    }

    /// Records the failure of a pending participant; returns `false` if no response was pending.
    fn fail(&mut self, context: SessionContext, agent: &Name, failure: ParticipantFailure) -> bool {
        let entry = self.participants.iter_mut().find(|participant| participant.agent == *agent);
        let Some(participant) =
            entry.filter(|participant| participant.state == ParticipantState::Awaited)
        else {
            return false;
        };
        if self.end.is_some() {
            return false;
        }
        self.step = context.revision;
        let is_replaceable = !participant.answered && !self.plan.is_person(agent);
        let in_time = context.clock < self.deadline;
        let spare = (self.plan.on_failure == FailurePolicy::Replace && is_replaceable && in_time)
            .then(|| self.spares.pop_front())
            .flatten();
        match &spare {
            Some(spare) => (participant.agent, participant.instance) = (spare.clone(), None),
            None => participant.state = ParticipantState::Failed,
        }
        self.append_journal(
            context,
            JournalEvent::Failed { agent: agent.clone(), failure: failure.clone() },
        );
        if let Some(spare) = spare {
            self.append_journal(
                context,
                JournalEvent::Replaced { agent: agent.clone(), by: spare },
            );
            // The open question of a person states the deadline, which therefore stays.
            if !self.has_person_in(ParticipantState::Awaited) {
                self.set_round_deadline(context);
            }
            self.charge_messages(context, 1);
        } else if self.plan.on_failure == FailurePolicy::Abort {
            self.finish(context, SessionEnd::Aborted { agent: agent.clone(), failure });
        }
        true
    }

    /// Advances the session as far as possible without further responses.
    fn advance(&mut self, context: SessionContext) {
        while self.end.is_none() {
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

    fn open_round(&mut self, context: SessionContext) {
        let question = self.run.question();
        self.round += 1;
        question.phase.clone_into(&mut self.phase);
        self.set_round_deadline(context);
        self.step = context.revision;
        for (index, participant) in self.participants.iter_mut().enumerate() {
            let is_asked = question.recipients.contains(&index);
            participant.state =
                if is_asked { ParticipantState::Awaited } else { ParticipantState::Idle };
        }
        let recipient_names: Vec<Name> =
            self.pending_participants().map(|participant| participant.agent.clone()).collect();
        let message_count = u32::try_from(recipient_names.len()).unwrap_or(u32::MAX);
        let phase = question.phase.to_owned();
        if self.charge_messages(context, message_count) {
            self.append_journal(
                context,
                JournalEvent::Asked { phase, participants: recipient_names },
            );
        }
    }

    fn set_round_deadline(&mut self, context: SessionContext) {
        let answer_deadline =
            context.clock.saturating_add(self.plan.answer_timeout_ms.saturating_mul(NANOS_PER_MS));
        self.round_deadline = answer_deadline.min(self.deadline);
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
        self.plan.messages.is_some_and(|max| self.messages.saturating_add(extra_messages) > max)
    }

    fn finish(&mut self, context: SessionContext, end: SessionEnd) {
        self.step = context.revision;
        debug_assert!(self.end.is_none(), "K1: a session ends twice");
        self.end = Some(end);
        self.append_journal(context, JournalEvent::Ended);
    }

    fn append_journal(&mut self, context: SessionContext, event: JournalEvent) {
        let round = self.round;
        self.journal.push(JournalEntry { at: context.at, clock: context.clock, round, event });
    }
}

/// Returns an error if the response comes from an outdated instance, or from another node than that
/// of the known instance.
fn check_instance(
    participant: &Participant,
    node: NodeId,
    epoch: Epoch,
) -> Result<(), SessionError> {
    match participant.instance {
        Some(instance) if epoch < instance.epoch => {
            Err(SessionError::StaleInstance { agent: participant.agent.clone() })
        }
        Some(instance) if epoch == instance.epoch && node != instance.node => {
            Err(SessionError::WrongNode { agent: participant.agent.clone(), node: instance.node })
        }
        Some(_) | None => Ok(()),
    }
}
