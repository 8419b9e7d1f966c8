//! People as participants: each turn of a person is a question to people.
//!
//! The log entry that opens a round asks the question, and the entry with the answer records the
//! response. No steward relays it, so the rules for answering questions decide who may respond.

use std::collections::BTreeMap;

use covey_types::{
    certificate::Role,
    event::EventKind,
    ids::{Epoch, Name},
};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::{
    Participant, ParticipantAnswer, ParticipantFailure, ParticipantKind, Session, SessionContext,
    SessionRequest,
};
use crate::{
    questions::{
        AnswerForm, QuestionCommand, QuestionEnd, QuestionPlan, QuestionResponse, Questions,
    },
    tasks::ApplyContext,
};

/// Open questions of running sessions, by the id of the question.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PersonTurns(BTreeMap<u64, PersonTurn>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct PersonTurn {
    session: u64,
    round: u32,
    person: Name,
}

impl PersonTurns {
    /// Records the answers of ended questions, withdraws the questions that no session awaits, and
    /// asks the people whose turn has come.
    pub(super) fn reconcile(
        &mut self,
        context: SessionContext,
        sessions: &mut BTreeMap<u64, Session>,
        questions: &mut Questions,
        events: &mut Vec<EventKind>,
    ) {
        // Each outcome ends a turn, which may end the round and begin the next one.
        while let Some((turn, answer)) = self
            .take_ended(sessions, questions, context, events)
            .or_else(|| self.ask_all(sessions, questions, context, events))
        {
            let Some(session) = sessions.get_mut(&turn.session) else { return };
            session.apply_person_response(context, &turn.person, &answer);
        }
    }

    /// Withdraws obsolete questions, and removes and returns the first turn whose question ended.
    fn take_ended(
        &mut self,
        sessions: &BTreeMap<u64, Session>,
        questions: &mut Questions,
        context: SessionContext,
        events: &mut Vec<EventKind>,
    ) -> Option<(PersonTurn, ParticipantAnswer)> {
        self.0.retain(|question, turn| {
            let is_awaited =
                sessions.get(&turn.session).is_some_and(|session| turn.is_open(session));
            if !is_awaited && let Some(by) = questions.get(*question).map(|asked| asked.by) {
                let context = ApplyContext { clock: context.clock, by, at: context.at };
                // The question may have ended already.
                drop(questions.apply(
                    context,
                    QuestionCommand::Withdraw { question: *question },
                    events,
                ));
            }
            is_awaited
        });
        let (question, end) =
            self.0.keys().find_map(|id| Some((*id, questions.get(*id)?.end.as_ref()?)))?;
        let turn = self.0.remove(&question)?;
        let request = sessions.get(&turn.session).and_then(Session::request);
        let answer = if let (QuestionEnd::Answered { by, answer, .. }, Some(request)) =
            (end, request)
        {
            let response = response_of(&request, answer).to_string();
            ParticipantAnswer::Answered { epoch: Epoch(0), node: *by, response, signature: None }
        } else {
            ParticipantAnswer::Failed(ParticipantFailure::Silent)
        };
        Some((turn, answer))
    }

    /// Asks the awaited people without a question, until a question is refused. Returns that turn,
    /// with the failure.
    fn ask_all(
        &mut self,
        sessions: &BTreeMap<u64, Session>,
        questions: &mut Questions,
        context: SessionContext,
        events: &mut Vec<EventKind>,
    ) -> Option<(PersonTurn, ParticipantAnswer)> {
        let is_asking = |session: &&Session| {
            !session.plan.kinds.is_empty() && context.clock < session.round_deadline
        };
        for session in sessions.values().filter(is_asking) {
            for Participant { agent, .. } in session.pending_participants() {
                let turn =
                    PersonTurn { session: session.id, round: session.round, person: agent.clone() };
                if self.0.values().any(|asked| *asked == turn) {
                    continue;
                }
                let Some(plan) = question_to(session, agent, context.clock) else { continue };
                // The question counts towards the limit of the client that started the session.
                let asker = ApplyContext { clock: context.clock, by: session.by, at: context.at };
                match questions.apply(asker, QuestionCommand::Ask(Box::new(plan)), events) {
                    Ok(QuestionResponse::Asked { question }) => {
                        self.0.insert(question, turn);
                    }
                    Ok(QuestionResponse::Ended) => {}
                    Err(error) => {
                        let failure = ParticipantFailure::NotAsked { reason: error.to_string() };
                        return Some((turn, ParticipantAnswer::Failed(failure)));
                    }
                }
            }
        }
        None
    }
}

impl PersonTurn {
    fn is_open(&self, session: &Session) -> bool {
        session.round == self.round
            && session.pending_participants().any(|participant| participant.agent == self.person)
    }
}

/// Returns the question of the current round to a participant; `None` unless that is a person.
fn question_to(session: &Session, participant: &Name, clock: u64) -> Option<QuestionPlan> {
    let Some(&ParticipantKind::Person { node }) = session.plan.kinds.get(participant) else {
        return None;
    };
    let request = session.request()?;

    let subject = session.plan.subject.trim();
    let (title, rest) = subject.split_once('\n').unwrap_or((subject, ""));
    let rest = (!rest.is_empty()).then(|| rest.trim_start_matches('\n').to_owned());
    let details: Vec<String> = rest.into_iter().chain(request.material()).collect();

    let remaining_ms = session.round_deadline.saturating_sub(clock) / 1_000_000;
    Some(QuestionPlan {
        text: title.to_owned(),
        form: form_of(&request),
        agent: session.plan.requester.clone(),
        role: if node.is_some() { Role::Worker } else { Role::Operator },
        node,
        timeout_ms: remaining_ms.max(QuestionPlan::TIMEOUT_RANGE_MS.0),
        default: None,
        details: (!details.is_empty()).then(|| details.join("\n\n")),
        link: None,
        session: Some(session.id),
    })
}

fn form_of(request: &SessionRequest) -> AnswerForm {
    let text = |title: &str| json!({ "type": "string", "title": title, "minLength": 1 });
    let (properties, required) = match request {
        SessionRequest::Vote { options } => return AnswerForm::Choice { options: options.clone() },
        SessionRequest::Weigh {} => {
            return AnswerForm::Choice { options: SessionRequest::VOTES.map(String::from).into() };
        }
        SessionRequest::Solve { .. } => (json!({ "answer": text("Your answer") }), vec!["answer"]),
        SessionRequest::Propose { .. } => {
            (json!({ "proposal": text("Your text") }), vec!["proposal"])
        }
        SessionRequest::Review { .. } => {
            let accept = json!({ "type": "boolean", "title": "Accept the text" });
            (json!({ "accept": accept, "critique": text("Objection") }), vec!["accept"])
        }
        SessionRequest::Judge { answers } => {
            let points = |number: &String| {
                let title = format!("Points for answer {number}, 0 to 100");
                let field =
                    json!({ "type": "integer", "title": title, "minimum": 0, "maximum": 100 });
                (number.clone(), field)
            };
            let properties: Map<String, Value> = answers.keys().map(points).collect();
            (properties.into(), answers.keys().map(String::as_str).collect())
        }
    };
    let schema = json!({
        "properties": properties, "required": required, "additionalProperties": false,
    });
    AnswerForm::Fields { schema: schema.to_string() }
}

/// Converts the answer of a person to the response that the protocol expects.
fn response_of(request: &SessionRequest, answer: &str) -> Value {
    let mut answer: Value = serde_json::from_str(answer).unwrap_or_default();
    match request {
        SessionRequest::Vote { .. } => json!({ "option": answer }),
        SessionRequest::Weigh {} => json!({ "vote": answer }),
        SessionRequest::Judge { .. } => json!({ "scores": answer }),
        SessionRequest::Solve { .. } | SessionRequest::Propose { .. } => answer,
        SessionRequest::Review { .. } => {
            // The protocol refuses an objection without a text, and would drop the reviewer.
            if let Some(fields) = answer.as_object_mut()
                && fields.get("accept") == Some(&Value::Bool(false))
            {
                fields.entry("critique").or_insert_with(|| "no reason given".into());
            }
            answer
        }
    }
}
