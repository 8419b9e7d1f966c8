//! State machine of all sessions.
//!
//! A session is one run of a protocol, such as a vote, by which agents, models and people reach a
//! common result. This file passes each committed command to its session, whose rules are in
//! `engine.rs`. When a session ends, the track records of its participants are updated. The session
//! itself is kept until newer sessions push it out.

use std::collections::{BTreeMap, VecDeque};

use covey_types::{
    event::{EventKind, Excerpt, SessionOutcome},
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};

use crate::{
    questions::Questions,
    sessions::{
        AgentInstance, InvalidOption, JournalEvent, ParticipantHistory, ParticipantState, Session,
        SessionCommand, SessionEnd, SessionError, SessionFeedback, SessionPlan, SessionResponse,
        SessionResult, engine::SubmittedAnswer, people::PersonTurns,
    },
};

/// Running sessions, recently ended sessions, and the records of participants.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sessions {
    running: BTreeMap<u64, Session>,
    /// Recently ended sessions by id.
    ended: BTreeMap<u64, Session>,
    /// Id and size in bytes of each session in `ended`, in the order in which they ended.
    order: VecDeque<(u64, usize)>,
    /// Sum of the sizes in `order`.
    kept_bytes: usize,
    history: ParticipantHistory,
    /// Revision of the last change.
    step: u64,
    /// Open questions by which running sessions ask people.
    #[serde(default)]
    people: PersonTurns,
    /// Id of the latest session.
    #[serde(default)]
    last: u64,
}

/// Revision, author and time of a command.
#[derive(Clone, Copy, Debug)]
pub struct SessionContext {
    /// Revision of the cluster state.
    pub revision: u64,
    /// Node that proposed the command.
    pub actor: NodeId,
    /// Time by the clock of that node.
    pub at: Wall,
    /// Raft clock in nanoseconds.
    pub clock: u64,
}

impl Sessions {
    /// Maximum number of ended sessions kept; of older sessions only events remain.
    pub const MAX_ENDED: usize = 1_000;
    /// Approximate limit for the total size of the ended sessions, in bytes. Each snapshot contains
    /// these sessions.
    pub const MAX_ENDED_BYTES: usize = 8 * 1024 * 1024;
    /// Maximum length of a cancellation reason in bytes.
    pub const MAX_REASON_BYTES: usize = 256;

    /// Applies a command and appends its events to `events`.
    ///
    /// # Errors
    ///
    /// See [`SessionError`].
    pub fn apply(
        &mut self,
        context: SessionContext,
        command: SessionCommand,
        events: &mut Vec<EventKind>,
    ) -> SessionResult {
        let response = match command {
            SessionCommand::Start(plan) => self.start(context, *plan, events)?,
            SessionCommand::Answer { session, round, agent, epoch, response } => {
                let instance = AgentInstance { node: context.actor, epoch };
                let answer = SubmittedAnswer { agent: &agent, instance, json: &response };
                self.running_mut(session)?.apply_submission(context, round, &answer)?;
                SessionResponse::ResponsesRecorded { taken: 1 }
            }
            SessionCommand::RecordResponses { session, round, responses } => {
                let taken = self
                    .running_mut(session)?
                    .apply_responses(context, round, &responses)?;
                SessionResponse::ResponsesRecorded { taken }
            }
            SessionCommand::ExpireRound { session, round } => {
                self.running_mut(session)?.expire_round(context, round)?;
                SessionResponse::RoundExpired
            }
            SessionCommand::Cancel { session, mut reason } => {
                reason.truncate(reason.floor_char_boundary(Self::MAX_REASON_BYTES));
                self.running_mut(session)?.cancel(context, reason)?;
                SessionResponse::Cancelled
            }
            SessionCommand::Assess { session, agent, feedback } => {
                self.assess(session, agent, feedback)?
            }
        };

        self.step = context.revision;
        self.archive_ended(events);
        Ok(response)
    }

    /// Keeps sessions in step with the questions through which they ask people: passes answers on
    /// to the sessions, and opens or withdraws questions as needed. Called after either has
    /// changed.
    pub fn reconcile_questions(
        &mut self,
        context: SessionContext,
        questions: &mut Questions,
        events: &mut Vec<EventKind>,
    ) {
        self.people.reconcile(context, &mut self.running, questions, events);

        // A session's `step` is the revision at which it last changed.
        let has_changed = self.running.values().any(|session| session.step == context.revision);
        if has_changed {
            self.step = context.revision;
            self.archive_ended(events);
        }
    }

    /// Returns a running or ended session.
    #[must_use]
    pub fn get(&self, session: u64) -> Option<&Session> {
        self.running.get(&session).or_else(|| self.ended.get(&session))
    }

    /// Returns `true` if the session was started, even if it is forgotten.
    #[must_use]
    pub fn was_started(&self, session: u64) -> bool {
        session <= self.last
    }

    /// Returns the running sessions by id.
    pub fn iter_running(&self) -> impl Iterator<Item = &Session> {
        self.running.values()
    }

    /// Returns the kept ended sessions, highest id first.
    pub fn iter_ended(&self) -> impl Iterator<Item = &Session> {
        self.ended.values().rev()
    }

    /// Returns the records of participants.
    #[must_use]
    pub fn history(&self) -> &ParticipantHistory {
        &self.history
    }

    /// Returns the revision of the last change.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.step
    }

    fn start(
        &mut self,
        context: SessionContext,
        plan: SessionPlan,
        events: &mut Vec<EventKind>,
    ) -> SessionResult {
        let capacity = plan.priority.capacity();
        if self.running.len() >= capacity {
            return Err(SessionError::TooManySessions { running: self.running.len(), capacity });
        }

        let id = self.last + 1;
        let session = Session::begin(id, context, plan, &self.history)?;
        self.last = id;

        events.push(EventKind::SessionStarted {
            session: id,
            protocol: session.plan.protocol.clone(),
            participants: u32::try_from(session.participants.len()).unwrap_or(u32::MAX),
            subject: Excerpt::new(&session.plan.subject),
        });
        self.running.insert(id, session);
        Ok(SessionResponse::Started { session: id })
    }

    fn running_mut(&mut self, session: u64) -> Result<&mut Session, SessionError> {
        if self.ended.contains_key(&session) {
            return Err(SessionError::Ended { session });
        }
        self.running
            .get_mut(&session)
            .ok_or(SessionError::UnknownSession { session })
    }

    /// Stores the rating of a participant, which is possible once, after the end of the session.
    fn assess(&mut self, session: u64, agent: Name, feedback: SessionFeedback) -> SessionResult {
        if self.running.contains_key(&session) {
            return Err(SessionError::StillRunning { session });
        }
        let ended_session = self
            .ended
            .get_mut(&session)
            .ok_or(SessionError::UnknownSession { session })?;

        if !ended_session
            .participants
            .iter()
            .any(|participant| participant.agent == agent)
        {
            return Err(SessionError::NotParticipant { agent, session });
        }
        if ended_session.assessed.contains_key(&agent) {
            return Err(SessionError::AlreadyAssessed { agent, session });
        }
        if !feedback.is_valid() {
            let problem = InvalidOption::OutOfRange { min: 0, max: 100 };
            return Err(SessionError::Option { option: "feedback".to_owned(), problem });
        }

        self.history
            .record_mut(&agent, session)
            .assess(&ended_session.plan.domain, feedback);
        ended_session.assessed.insert(agent, feedback);
        Ok(SessionResponse::Assessed)
    }

    /// Moves the sessions that have ended from `running` to `ended`, and evicts the oldest ones
    /// beyond the limits.
    fn archive_ended(&mut self, events: &mut Vec<EventKind>) {
        let ended: Vec<(u64, Session)> = self
            .running
            .extract_if(.., |_, session| session.end.is_some())
            .collect();
        for (id, session) in ended {
            self.update_history(&session);
            events.extend(session_event(&session));

            let bytes = session.size_estimate();
            self.kept_bytes += bytes;
            self.order.push_back((id, bytes));
            self.ended.insert(id, session);
        }

        while self.order.len() > Self::MAX_ENDED || self.kept_bytes > Self::MAX_ENDED_BYTES {
            let Some((oldest, bytes)) = self.order.pop_front() else {
                break;
            };
            self.kept_bytes -= bytes;
            self.ended.remove(&oldest);
        }
    }

    /// Updates the records of the participants, unless the session was cancelled or exceeded its
    /// message budget.
    fn update_history(&mut self, session: &Session) {
        let has_result = match &session.end {
            Some(SessionEnd::Finished { .. }) => true,
            Some(
                SessionEnd::NoQuorum { .. }
                | SessionEnd::Unanswered
                | SessionEnd::Expired
                | SessionEnd::Aborted { .. },
            ) => false,
            Some(SessionEnd::OverBudget { .. } | SessionEnd::Cancelled { .. }) | None => return,
        };

        // A participant that was replaced by a spare appears only in the journal.
        for entry in &session.journal {
            if let JournalEvent::Replaced { agent, .. } = &entry.event {
                self.history.record_mut(agent, session.id).asked += 1;
            }
        }

        for (index, participant) in session.participants.iter().enumerate() {
            // The session ended early without this response, which is not held against the agent.
            if participant.state == ParticipantState::Awaited {
                continue;
            }
            // No round asked this participant, or none waited for its response.
            if !participant.answered && !has_failed(session, &participant.agent) {
                continue;
            }

            let record = self.history.record_mut(&participant.agent, session.id);
            record.asked += 1;
            record.answered += u64::from(participant.answered);
            if has_result && let Some(agrees) = session.run.matches_result(index) {
                record.judged += 1;
                record.agreed += u64::from(agrees);
            }
        }
    }
}

/// Returns `true` if `agent` failed in any round of `session`.
fn has_failed(session: &Session, agent: &Name) -> bool {
    session.journal.iter().any(|entry| match &entry.event {
        JournalEvent::Failed { agent: failed, .. } => failed == agent,
        _ => false,
    })
}

/// Returns the event that announces the end of `session`; `None` while it runs.
fn session_event(session: &Session) -> Option<EventKind> {
    let (outcome, summary) = match session.end.as_ref()? {
        SessionEnd::Finished { settled: true, summary, .. } => {
            (SessionOutcome::Settled, summary.clone())
        }
        SessionEnd::Finished { settled: false, summary, .. } => {
            (SessionOutcome::Unsettled, summary.clone())
        }
        SessionEnd::NoQuorum { have, need } => {
            (SessionOutcome::NoQuorum, format!("{have} answered, and {need} are required"))
        }
        SessionEnd::Unanswered => (SessionOutcome::NoQuorum, session.result_text()),
        SessionEnd::Aborted { agent, .. } => {
            (SessionOutcome::Aborted, format!("{} failed", session.plan.label_of(agent)))
        }
        SessionEnd::OverBudget { messages } => {
            (SessionOutcome::OverBudget, format!("it may take {messages} messages"))
        }
        SessionEnd::Expired => (SessionOutcome::Expired, String::new()),
        SessionEnd::Cancelled { reason, .. } => (SessionOutcome::Cancelled, reason.clone()),
    };

    Some(EventKind::SessionEnded {
        session: session.id,
        protocol: session.plan.protocol.clone(),
        outcome,
        summary: Excerpt::new(&summary),
    })
}
