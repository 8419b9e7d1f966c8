//! Majorities of answers, and models as participants.

use serde_json::{Value, json};

use super::{
    Epoch, Log, OTHER, ParticipantAnswer, ParticipantFailure, ParticipantResponse, STEWARD,
    SessionCommand, SessionError, SessionPlan, name, plan,
};
use crate::sessions::{PROTOCOLS, ParticipantKind};

#[test]
fn answers_that_differ_only_in_spelling_form_a_majority() {
    let mut log = Log::default();
    let session = log.start(plan("majority", 5, &[]));
    let first = [("a", answer("Lyon")), ("b", answer("Paris")), ("c", answer(" **paris**."))];
    log.submit_responses(session, &first).unwrap();
    assert_eq!(log.session(session).end, None);

    log.submit_responses(session, &[("e", answer("\"PARIS\""))]).unwrap();

    let dissent = json!({ "a": "Lyon" });
    let result = json!({ "text": "Paris", "author": "b", "dissent": dissent, "tokens": null });
    assert_eq!(log.result(session), (true, result));
}

#[test]
fn signs_and_symbols_keep_answers_apart() {
    for answers in [["5", "-5", ".5"], ["C", "C++", "C#"]] {
        let mut log = Log::default();
        let session = log.start(plan("majority", 3, &[]));
        let responses: Vec<_> = ["a", "b", "c"].into_iter().zip(answers.map(answer)).collect();

        log.submit_responses(session, &responses).unwrap();

        assert!(!log.result(session).0, "{answers:?}");
    }
}

#[test]
fn nonsense_and_failures_cost_only_their_own_ballots() {
    let outcome = |last: &str| {
        let mut log = Log::default();
        let session = log.start(plan("majority", 5, &[]));
        log.fail(session, "a", ParticipantFailure::Gone).unwrap();
        let responses =
            [("b", json!([1])), ("c", answer("4")), ("d", answer("4")), ("e", answer(last))];
        log.submit_responses(session, &responses).unwrap();
        log.result(session).0
    };

    assert!(outcome("4"));
    assert!(!outcome("5"), "two of five are no majority");
}

#[test]
fn model_responds_on_any_node_and_no_agent_responds_for_it() {
    let mut log = Log::default();
    let review = log.start(with_model(plan("review", 2, &[])));
    let refusal = log.respond(OTHER, review, "a", &json!({ "proposal": "forged" }));
    assert!(matches!(refusal, Err(SessionError::NotParticipant { .. })));
    log.submit_responses(review, &[("a", json!({ "proposal": "one" }))])
        .unwrap();
    log.submit_responses(review, &[("b", json!({ "accept": false, "critique": "no" }))])
        .unwrap();

    let response = json!({ "proposal": "two" }).to_string();
    let answer =
        ParticipantAnswer::Answered { epoch: Epoch(1), node: STEWARD, response, signature: None };
    let responses = vec![ParticipantResponse { agent: name("a"), answer }];
    log.apply(STEWARD, SessionCommand::RecordResponses { session: review, round: 3, responses })
        .unwrap();

    assert_eq!(log.session(review).question().1["body"]["proposal"], "two");
}

#[test]
fn each_protocol_has_a_request_for_models_or_refuses_them() {
    for description in PROTOCOLS {
        let mut log = Log::default();
        if description.agents_only {
            let start = SessionCommand::Start(Box::new(with_model(plan(description.name, 3, &[]))));
            assert!(matches!(log.apply(STEWARD, start), Err(SessionError::AgentsOnly { .. })));
        } else {
            let session = log.start(with_model(plan(description.name, 3, &[])));
            assert!(log.session(session).request().is_some(), "{}", description.name);
        }
    }
}

fn answer(text: &str) -> Value {
    json!({ "answer": text })
}

/// Makes the participant `a` a model.
fn with_model(plan: SessionPlan) -> SessionPlan {
    let kinds = [(name("a"), ParticipantKind::Model { model: "smol".to_owned() })].into();
    SessionPlan { kinds, ..plan }
}
