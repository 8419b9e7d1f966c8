//! Tests of sessions, which apply one log entry at a time.

mod advisers;
mod allocation;
mod contract_net;
mod engine;
mod errors;
mod majority;
mod people;
mod seeds;
mod texts;
mod votes;
mod weighted;

use covey_types::{
    event::EventKind,
    ids::{Epoch, Name, NodeId},
    time::Wall,
};
use serde_json::{Value, json};

use super::{
    AgentInstance, ParticipantAnswer, ParticipantFailure, ParticipantResponse, Session,
    SessionCommand, SessionContext, SessionEnd, SessionError, SessionPlan, SessionResponse,
    SessionResult, Sessions,
};

const STEWARD: NodeId = NodeId([1; 32]);
const OTHER: NodeId = NodeId([2; 32]);
const MS: u64 = 1_000_000;

/// State under test, with the published events and the simulated revision and clock.
#[derive(Clone, Default)]
struct Log {
    state: Sessions,
    events: Vec<EventKind>,
    revision: u64,
    clock: u64,
}

impl Log {
    fn apply(&mut self, actor: NodeId, command: SessionCommand) -> SessionResult {
        self.revision += 1;
        let revision = self.revision;
        let clock = self.clock;
        let context = SessionContext { revision, actor, at: Wall(clock / MS), clock };
        self.state.apply(context, command, &mut self.events)
    }

    fn start(&mut self, plan: SessionPlan) -> u64 {
        let SessionResponse::Started { session } =
            self.apply(STEWARD, SessionCommand::Start(Box::new(plan))).unwrap()
        else {
            panic!("a session starts");
        };
        session
    }

    /// Submits responses as the steward, in one entry.
    fn submit_responses(&mut self, session: u64, answers: &[(&str, Value)]) -> SessionResult {
        let round = self.session(session).round;
        let responses = answers
            .iter()
            .map(|(agent, response)| response_of(agent, response))
            .collect();
        self.apply(STEWARD, SessionCommand::RecordResponses { session, round, responses })
    }

    fn fail(&mut self, session: u64, agent: &str, failure: ParticipantFailure) -> SessionResult {
        let round = self.session(session).round;
        let responses = vec![ParticipantResponse {
            agent: name(agent),
            answer: ParticipantAnswer::Failed(failure),
        }];
        self.apply(STEWARD, SessionCommand::RecordResponses { session, round, responses })
    }

    fn respond(
        &mut self,
        node: NodeId,
        session: u64,
        agent: &str,
        response: &Value,
    ) -> SessionResult {
        let agent = name(agent);
        let epoch = Epoch(1);
        let response = response.to_string();
        self.apply(node, SessionCommand::Answer { session, round: None, agent, epoch, response })
    }

    fn expire_round(&mut self, session: u64) -> SessionResult {
        let round = self.session(session).round;
        self.apply(STEWARD, SessionCommand::ExpireRound { session, round })
    }

    fn session(&self, session: u64) -> &Session {
        self.state.get(session).unwrap()
    }

    /// Returns the `settled` flag and the result of a finished session.
    fn result(&self, session: u64) -> (bool, Value) {
        match self.session(session).end.clone() {
            Some(SessionEnd::Finished { settled, result, .. }) => {
                (settled, serde_json::from_str(&result).unwrap())
            }
            other => panic!("the session has a result: {other:?}"),
        }
    }
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

fn response_of(agent: &str, response: &Value) -> ParticipantResponse {
    let epoch = Epoch(1);
    let node = OTHER;
    let response = response.to_string();
    ParticipantResponse {
        agent: name(agent),
        answer: ParticipantAnswer::Answered { epoch, node, response, signature: None },
    }
}

/// Returns a plan for participants named `a`, `b`, and so on.
fn plan(protocol: &str, participants: usize, options: &[(&str, &str)]) -> SessionPlan {
    let mut plan = SessionPlan::new(protocol, agents(participants).map(name).collect());
    let to_owned_pair = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
    plan.options = options.iter().map(to_owned_pair).collect();
    plan
}

const NAMES: [&str; 8] = ["a", "b", "c", "d", "e", "f", "g", "h"];

fn agents(count: usize) -> impl Iterator<Item = &'static str> + Clone {
    NAMES.into_iter().take(count)
}

fn ballot(option: &str) -> Value {
    json!({ "option": option })
}
