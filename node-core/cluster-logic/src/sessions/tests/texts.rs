//! Reviews and panels of judges: results, dissent, failures half way, and token budgets.

use serde_json::{Value, json};

use super::{
    Log, ParticipantFailure, STEWARD, SessionCommand, SessionError, SessionPlan, name, plan,
};
use crate::sessions::FailurePolicy;

#[test]
fn proposer_revises_until_all_reviewers_accept() {
    let mut log = Log::default();
    let review = log.start(plan("review", 3, &[]));
    log.submit_responses(review, &[("a", json!({ "proposal": "draft", "tokens": 7 }))])
        .unwrap();
    log.submit_responses(review, &[("b", acceptance()), ("c", objection("too long"))])
        .unwrap();

    let (method, question) = log.session(review).question();
    assert_eq!((method, &question["phase"]), ("session.propose", &json!("revising")));
    assert_eq!(question["body"]["critiques"], json!({ "c": "too long" }));
    log.submit_responses(review, &[("a", json!({ "proposal": "final", "tokens": 5 }))])
        .unwrap();
    log.submit_responses(review, &[("b", acceptance()), ("c", acceptance())])
        .unwrap();

    let result = json!({ "text": "final", "author": "a", "dissent": {}, "tokens": 12 });
    assert_eq!(log.result(review), (true, result));
}

/// A reviewer that fails is not waited for again, and the last objection stays.
#[test]
fn review_without_agreement_keeps_its_dissent() {
    let mut log = Log::default();
    let review = log.start(plan("review", 3, &[("rounds", "2")]));
    log.submit_responses(review, &[("a", json!({ "proposal": "one" }))])
        .unwrap();
    log.fail(review, "c", ParticipantFailure::Gone).unwrap();
    log.submit_responses(review, &[("b", objection("one"))]).unwrap();
    log.submit_responses(review, &[("a", json!({ "proposal": "two" }))])
        .unwrap();
    log.submit_responses(review, &[("b", objection("two"))]).unwrap();

    let dissent = json!({ "b": "two" });
    let result = json!({ "text": "two", "author": "a", "dissent": dissent, "tokens": null });
    assert_eq!(log.result(review), (false, result));
    assert_eq!(log.session(review).round, 4);
}

#[test]
fn best_peer_rated_answer_wins_and_dissenting_judges_are_named() {
    let mut log = Log::default();
    let panel = log.start(plan("panel", 3, &[]));
    let answers = ["a", "b", "c"].map(|agent| (agent, json!({ "answer": agent })));
    log.submit_responses(panel, &answers).unwrap();
    let scores = |scores: Value| json!({ "scores": scores, "reason": "shorter" });
    log.submit_responses(
        panel,
        &[
            // The score of the own answer does not count.
            ("a", scores(json!({ "1": 100, "2": 60, "3": 50 }))),
            ("b", scores(json!({ "1": 40, "3": 50 }))),
            ("c", scores(json!({ "1": 70, "2": 60 }))),
        ],
    )
    .unwrap();

    let dissent = json!({ "c": "prefers a: shorter" });
    let result = json!({ "text": "b", "author": "b", "dissent": dissent, "tokens": null });
    assert_eq!(log.result(panel), (true, result));
}

#[test]
fn separate_judges_see_all_answers_without_their_authors() {
    let mut log = Log::default();
    let panel = log.start(plan("panel", 4, &[("judges", "d")]));
    let answers = ["x", "y"].map(|text| json!({ "answer": text }));
    let [x, y] = answers;
    log.submit_responses(panel, &[("b", y), ("a", x)]).unwrap();
    log.fail(panel, "c", ParticipantFailure::Silent).unwrap();

    let (method, question) = log.session(panel).question();
    assert_eq!(
        (method, &question["body"]["answers"]),
        ("session.judge", &json!({ "1": "x", "2": "y" }))
    );
    log.submit_responses(panel, &[("d", json!({ "scores": { "1": 10, "2": 90 } }))])
        .unwrap();

    assert_eq!(log.result(panel).1["author"], "b");
    let single_solver =
        SessionPlan { options: [("judges".into(), "b".into())].into(), ..plan("panel", 2, &[]) };
    let result = log.apply(STEWARD, SessionCommand::Start(Box::new(single_solver)));
    assert_eq!(result, Err(SessionError::TooFewParticipants { have: 1, min: 2 }));
}

#[test]
fn judge_that_was_never_asked_has_no_missed_answer() {
    let mut log = Log::default();
    let panel = log.start(plan("panel", 3, &[("judges", "c")]));

    for solver in ["a", "b"] {
        log.fail(panel, solver, ParticipantFailure::Gone).unwrap();
    }

    assert!(log.session(panel).end.is_some());
    let asked = ["a", "b", "c"].map(|agent| log.state.history().record_of(&name(agent)).asked);
    assert_eq!(asked, [1, 1, 0]);
}

#[test]
fn no_round_starts_once_the_tokens_are_used_up() {
    let mut log = Log::default();
    let review = log.start(plan("review", 2, &[("tokens", "100")]));
    assert_eq!(log.session(review).question().1["body"]["max_tokens"], 100);
    log.submit_responses(review, &[("a", json!({ "proposal": "draft", "tokens": 90 }))])
        .unwrap();
    assert_eq!(log.session(review).question().1["body"]["max_tokens"], 10);

    log.submit_responses(
        review,
        &[("b", json!({ "accept": false, "critique": "no", "tokens": 10 }))],
    )
    .unwrap();

    let (settled, result) = log.result(review);
    assert_eq!(
        (settled, &result["tokens"], &result["text"]),
        (false, &json!(100), &json!("draft"))
    );
}

/// A participant that fails may have used its whole part, which no later round gets.
#[test]
fn budget_share_of_a_lost_participant_stays_reserved() {
    let mut log = Log::default();
    let options = [("credits", "10"), ("prices", "a=1, b=2, c=3"), ("rounds", "2")];
    let review = log.start(plan("review", 3, &options));
    let max_tokens = |log: &Log| log.session(review).question().1["body"]["max_tokens"].clone();
    assert_eq!(max_tokens(&log), 10_000);
    log.submit_responses(review, &[("a", json!({ "proposal": "draft", "tokens": 5_000 }))])
        .unwrap();
    assert_eq!(max_tokens(&log), 1_000);
    log.fail(review, "c", ParticipantFailure::Gone).unwrap();
    log.submit_responses(
        review,
        &[("b", json!({ "accept": false, "critique": "no", "tokens": 100 }))],
    )
    .unwrap();

    // 10 credits without 5 of `a`, 0.2 of `b`, and the 3 that were reserved for `c`.
    assert_eq!(max_tokens(&log), 1_800);
    log.fail(review, "a", ParticipantFailure::Silent).unwrap();
    let (_, result) = log.result(review);
    assert_eq!((&result["tokens"], &result["cost_thousandths"]), (&json!(5_100), &json!(10_000)));
}

#[test]
fn budget_that_cannot_be_kept_is_refused() {
    let rejected_option = |options: &[(&str, &str)], spares: &[&str]| {
        let spares: Vec<_> = spares.iter().map(|spare| name(spare)).collect();
        let on_failure = FailurePolicy::Replace;
        let plan = SessionPlan { spares, on_failure, ..plan("panel", 2, options) };
        let result = Log::default().apply(STEWARD, SessionCommand::Start(Box::new(plan)));
        let Err(SessionError::Option { option, .. }) = result else {
            panic!("{result:?}")
        };
        option
    };

    assert_eq!(rejected_option(&[("credits", "9"), ("prices", "a=1")], &[]), "prices");
    assert_eq!(rejected_option(&[("prices", "a=1, z=1")], &[]), "prices");
    assert_eq!(rejected_option(&[("credits", "1"), ("prices", "a=600, b=600")], &[]), "credits");
    assert_eq!(rejected_option(&[("tokens", "1")], &[]), "tokens");
    // A spare would use the part of a lost participant once more.
    assert_eq!(rejected_option(&[("tokens", "900")], &["z"]), "spares");
}

fn acceptance() -> Value {
    json!({ "accept": true })
}

fn objection(critique: &str) -> Value {
    json!({ "accept": false, "critique": critique })
}
