//! People as participants, in the whole cluster state.

use covey_types::{certificate::Role, ids::NodeId, time::Wall, wire};

use super::{
    OTHER, STEWARD, Session, SessionCommand, SessionPlan, SessionResponse, ballot, name, plan,
    response_of,
};
use crate::{
    cluster_state::{ApplyResponse, ApplyResult, ClusterState, Proposal, ProposalEntry},
    questions::{PersonQuestion, QuestionCommand, Questions},
    sessions::{ParticipantKind, SessionState},
};

/// Checks K7.
#[test]
fn only_the_answer_of_the_addressed_person_is_a_ballot() {
    let mut state = ClusterState::default();
    let session = start(&mut state, "vote", 1, "a");
    let responses = vec![response_of("a", &ballot("approve"))];
    let forged = SessionCommand::RecordResponses { session, round: 1, responses };
    apply(&mut state, STEWARD, forged).unwrap();
    answer(&mut state, STEWARD, r#""approve""#).unwrap_err();
    let bytes = wire::to_bytes(&state).unwrap();
    assert_eq!(wire::from_bytes::<ClusterState>(&bytes).unwrap(), state);

    answer(&mut state, OTHER, r#""reject""#).unwrap();

    assert_eq!(get(&state, session).result_text(), "reject");
    assert_eq!(state.sessions().iter_running().count(), 0);
}

#[test]
fn reviewer_is_asked_in_turn_and_sees_the_text() {
    let mut state = ClusterState::default();
    let session = start(&mut state, "review", 2, "b");
    assert!(open_question(&state).is_none());
    let responses = vec![response_of("a", &serde_json::json!({ "proposal": "draft" }))];
    apply(&mut state, STEWARD, SessionCommand::RecordResponses { session, round: 1, responses })
        .unwrap();
    let details = open_question(&state).unwrap().plan.details.as_deref();
    assert_eq!(details, Some("Proposed text:\ndraft"));

    answer(&mut state, OTHER, r#"{"accept":false}"#).unwrap();

    assert_eq!(get(&state, session).phase, "revising");
}

#[test]
fn sessions_are_numbered_without_gaps_and_show_the_deadline_of_their_question() {
    let mut state = ClusterState::default();
    let first = start(&mut state, "vote", 1, "a");
    answer(&mut state, OTHER, r#""reject""#).unwrap();
    apply(&mut state, STEWARD, SessionCommand::Start(Box::new(plan("vote", 0, &[])))).unwrap_err();

    let second = start(&mut state, "vote", 1, "a");

    assert_eq!([first, second], [1, 2]);
    let question = &open_question(&state).unwrap().plan;
    assert_eq!((question.text.as_str(), question.session), ("Deploy?", Some(second)));
    assert_eq!(get(&state, second).row(0).remaining_ms, question.timeout_ms);
}

#[test]
fn cancelled_session_withdraws_its_question() {
    let mut state = ClusterState::default();
    let session = start(&mut state, "majority", 2, "a");
    assert!(open_question(&state).is_some());

    apply(&mut state, OTHER, SessionCommand::Cancel { session, reason: String::new() }).unwrap();

    assert!(open_question(&state).is_none());
}

#[test]
fn sessions_keep_to_the_limit_of_open_questions() {
    let mut state = ClusterState::default();
    for _ in 0..Questions::MAX_OPEN_PER_ASKER {
        start(&mut state, "vote", 1, "a");
    }

    let session = start(&mut state, "vote", 1, "a");

    assert_eq!(get(&state, session).state(), SessionState::NoQuorum);
}

/// Starts a session in which the participant `person` is the user of the node `OTHER`.
fn start(state: &mut ClusterState, protocol: &str, participants: usize, person: &str) -> u64 {
    let kinds = [(name(person), ParticipantKind::Person { node: Some(OTHER), name: None })].into();
    let subject = "Deploy?".to_owned();
    let plan = SessionPlan { subject, kinds, ..plan(protocol, participants, &[]) };
    let response = apply(state, STEWARD, SessionCommand::Start(Box::new(plan)));
    let Ok(ApplyResponse::Sessions(SessionResponse::Started { session })) = response else {
        panic!("a session starts: {response:?}");
    };
    session
}

fn answer(state: &mut ClusterState, by: NodeId, answer: &str) -> ApplyResult {
    let question = open_question(state).unwrap().id;
    let answer = answer.to_owned();
    apply(state, by, QuestionCommand::Answer { question, role: Role::Worker, answer, device: None })
}

fn apply(state: &mut ClusterState, by: NodeId, command: impl Into<Proposal>) -> ApplyResult {
    state.apply_checked(ProposalEntry::new(by, Wall(1), command))
}

fn open_question(state: &ClusterState) -> Option<&PersonQuestion> {
    state.questions().iter_open().next()
}

fn get(state: &ClusterState, session: u64) -> &Session {
    state.sessions().get(session).unwrap()
}
