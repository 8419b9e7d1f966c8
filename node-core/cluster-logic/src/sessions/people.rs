//! Lets people take part in sessions.
//!
//! A person cannot be called like an agent. So when a round needs a person's response (a *turn*),
//! we open a question in the `questions` state machine, and the person answers it like any other
//! question. The answer becomes the person's response within the same log entry. Because no node
//! relays it, the rules about who may answer a question also decide who may respond.
//!
//! `reconcile` runs after each change to sessions or questions. It makes sure that a question is
//! open exactly as long as its session waits for that person (invariant K7 in `sessions`).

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

/// Turn of one person to respond in one round of a session.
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
        // Recording one outcome may finish a round and begin the next, which makes some questions
        // obsolete and calls for new ones. So we start over after each outcome until none is left.
        loop {
            self.withdraw_obsolete(sessions, questions, context, events);

            // An outcome comes from a question that has ended, or else from a failure to ask one.
            let outcome = self
                .take_ended(sessions, questions)
                .or_else(|| self.ask_all(sessions, questions, context, events));
            let Some((turn, answer)) = outcome else { return };

            let Some(session) = sessions.get_mut(&turn.session) else {
                return;
            };
            session.apply_person_response(context, &turn.person, &answer);
        }
    }

    /// Withdraws and forgets the questions whose answer no session awaits any more.
    fn withdraw_obsolete(
        &mut self,
        sessions: &BTreeMap<u64, Session>,
        questions: &mut Questions,
        context: SessionContext,
        events: &mut Vec<EventKind>,
    ) {
        self.0.retain(|&question, turn| {
            if sessions
                .get(&turn.session)
                .is_some_and(|session| turn.is_open(session))
            {
                return true;
            }

            if let Some(asked) = questions.get(question) {
                // Only the node that asked may withdraw a question, so we act in its name.
                let asker = ApplyContext { clock: context.clock, by: asked.by, at: context.at };
                // An error means that the question has ended already, which is just as good.
                let _ = questions.apply(asker, QuestionCommand::Withdraw { question }, events);
            }
            false
        });
    }

    /// Removes the first turn whose question has ended, and returns it with its outcome. Notes the
    /// device of an answer in the session.
    fn take_ended(
        &mut self,
        sessions: &mut BTreeMap<u64, Session>,
        questions: &Questions,
    ) -> Option<(PersonTurn, ParticipantAnswer)> {
        let (question, end) = self.0.keys().find_map(|&question| {
            let end = questions.get(question)?.end.as_ref()?;
            Some((question, end))
        })?;
        let turn = self.0.remove(&question)?;

        let outcome = if let QuestionEnd::Answered { by, answer, device, .. } = end
            && let Some(session) = sessions.get_mut(&turn.session)
            && let Some(request) = session.request()
        {
            let response = response_of(&request, answer).to_string();
            for participant in &mut session.participants {
                if participant.agent == turn.person {
                    participant.device.clone_from(device);
                }
            }

            // The epoch is a placeholder, because only agents have epochs. No signature is needed,
            // because no other node has relayed the answer.
            ParticipantAnswer::Answered { epoch: Epoch(0), node: *by, response, signature: None }
        } else {
            ParticipantAnswer::Failed(ParticipantFailure::Silent)
        };
        Some((turn, outcome))
    }

    /// Asks every awaited person who has no question yet. If a question is refused, stops and
    /// returns that turn with the failure.
    fn ask_all(
        &mut self,
        sessions: &BTreeMap<u64, Session>,
        questions: &mut Questions,
        context: SessionContext,
        events: &mut Vec<EventKind>,
    ) -> Option<(PersonTurn, ParticipantAnswer)> {
        for session in sessions.values() {
            let has_only_agents = session.plan.kinds.is_empty();
            if has_only_agents || context.clock >= session.round_deadline {
                continue;
            }

            for Participant { agent, .. } in session.pending_participants() {
                let turn =
                    PersonTurn { session: session.id, round: session.round, person: agent.clone() };
                if self.0.values().any(|asked| *asked == turn) {
                    continue;
                }
                let Some(plan) = question_to(session, agent, context.clock) else {
                    continue;
                };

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
    /// Whether `session` still awaits the response of this turn.
    fn is_open(&self, session: &Session) -> bool {
        session.round == self.round
            && session
                .pending_participants()
                .any(|participant| participant.agent == self.person)
    }
}

/// Returns the question of the current round to a participant; `None` unless that is a person.
fn question_to(session: &Session, participant: &Name, clock: u64) -> Option<QuestionPlan> {
    let Some(&ParticipantKind::Person { node, .. }) = session.plan.kinds.get(participant) else {
        return None;
    };
    let request = session.request()?;

    // The first line of the subject is the question. The other lines become its details, followed
    // by the texts that the person has to review or judge.
    let subject = session.plan.subject.trim();
    let (title, rest) = subject.split_once('\n').unwrap_or((subject, ""));
    let mut details = Vec::new();
    if !rest.is_empty() {
        details.push(rest.trim_start_matches('\n').to_owned());
    }
    details.extend(request.material());

    let remaining_ms = session.round_deadline.saturating_sub(clock) / 1_000_000;
    Some(QuestionPlan {
        text: title.to_owned(),
        form: form_of(&request),
        agent: session.plan.requester.clone(),
        // A question for a specific node needs only the worker role there. Otherwise, any admin
        // may answer it.
        role: if node.is_some() { Role::Worker } else { Role::Admin },
        node,
        timeout_ms: remaining_ms.max(QuestionPlan::TIMEOUT_RANGE_MS.0),
        default: None,
        details: if details.is_empty() {
            None
        } else {
            Some(details.join("\n\n"))
        },
        session: Some(session.id),
    })
}

/// Returns the form in which a person answers `request`.
fn form_of(request: &SessionRequest) -> AnswerForm {
    match request {
        SessionRequest::Vote { options } => AnswerForm::Choice { options: options.clone() },
        SessionRequest::Weigh {} => {
            AnswerForm::Choice { options: SessionRequest::VOTES.map(String::from).into() }
        }
        SessionRequest::Solve { .. } => {
            fields_form(&json!({ "answer": text_field("Your answer") }), &["answer"])
        }
        SessionRequest::Propose { .. } => {
            fields_form(&json!({ "proposal": text_field("Your text") }), &["proposal"])
        }
        SessionRequest::Review { .. } => {
            let accept = json!({ "type": "boolean", "title": "Accept the text" });
            let properties = json!({ "accept": accept, "critique": text_field("Objection") });
            fields_form(&properties, &["accept"])
        }
        SessionRequest::Judge { answers } => {
            let mut properties = Map::new();
            for number in answers.keys() {
                let title = format!("Points for answer {number}, 0 to 100");
                let field =
                    json!({ "type": "integer", "title": title, "minimum": 0, "maximum": 100 });
                properties.insert(number.clone(), field);
            }

            let required: Vec<&str> = answers.keys().map(String::as_str).collect();
            fields_form(&Value::Object(properties), &required)
        }
    }
}

/// Returns the JSON Schema of a text that must not be empty.
fn text_field(title: &str) -> Value {
    json!({ "type": "string", "title": title, "minLength": 1 })
}

/// Returns a form with the fields `properties`, and no others.
fn fields_form(properties: &Value, required: &[&str]) -> AnswerForm {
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
            // A person may reject a text without saying why. The protocol would treat that as an
            // invalid response and drop the reviewer, so we fill in a critique.
            if let Some(fields) = answer.as_object_mut()
                && fields.get("accept") == Some(&Value::Bool(false))
            {
                fields.entry("critique").or_insert_with(|| "no reason given".into());
            }
            answer
        }
    }
}
