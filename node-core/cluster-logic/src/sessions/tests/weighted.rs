//! Weighted votes: weights, support, and early termination.

use serde_json::{Value, json};

use super::{Log, plan};
use crate::sessions::{SessionCommand, SessionFeedback};

#[test]
fn weights_follow_earlier_sessions_and_none_exceeds_half() {
    let mut log = Log::default();
    assess(&mut log, "a", 100);
    assess(&mut log, "b", 0);

    let vote = log.start(plan("weighted", 3, &[("weights", "performance")]));
    let responses = ["a", "b", "c"].map(|agent| (agent, response_for("approve", 100)));
    log.submit_responses(vote, &responses).unwrap();

    // 2 · 1^0.7 is capped at the sum of the others: the minimum 0.1, and 1.2 · 0.5.
    let (settled, result) = log.result(vote);
    assert_eq!(result["weights_permille"], json!({ "a": 700, "b": 100, "c": 600 }));
    assert!(settled && result["support_permille"] == 1_000, "{result}");
}

#[test]
fn expertise_is_made_of_accuracy_consistency_domain_and_performance() {
    let mut log = Log::default();
    let first = log.start(plan("vote", 2, &[("early", "no")]));
    let approve = |agent| (agent, super::ballot("approve"));
    log.submit_responses(first, &[approve("a"), approve("b")]).unwrap();

    let vote = log.start(plan("weighted", 3, &[]));

    // 0.3 · 1 + 0.2 · 1 + 0.3 · 0.5 + 0.2 · 0.5 = 0.75, times 1.5; c is unknown: 0.5 times 1.2.
    let view = log.session(vote).view(0);
    let remarks: Vec<_> = view
        .participants
        .iter()
        .map(|participant| participant.remark.as_str())
        .collect();
    assert_eq!(remarks[0], "counts for 39.4 % of the result", "1.125 of 2.85");
    assert_eq!(remarks[2], "counts for 21 % of the result", "0.6 of 2.85");
}

#[test]
fn weights_are_fixed_at_the_start_of_a_session() {
    let mut log = Log::default();
    let first = log.start(plan("vote", 2, &[]));
    let responses = ["a", "b"].map(|agent| (agent, super::ballot("approve")));
    log.submit_responses(first, &responses).unwrap();
    let options = [("weights", "performance"), ("early", "no")];
    let vote = log.start(plan("weighted", 2, &options));
    let before = log.session(vote).view(0).participants;

    let feedback = SessionFeedback { accuracy: 100, efficiency: 100 };
    log.apply(
        super::OTHER,
        SessionCommand::Assess { session: first, agent: super::name("a"), feedback },
    )
    .unwrap();

    assert_eq!(log.session(vote).view(0).participants, before);
}

#[test]
fn support_is_weight_times_confidence_times_vote_over_total_weight() {
    let mut log = Log::default();
    let vote = log.start(plan("weighted", 4, &[("weights", "equal"), ("early", "no")]));
    log.submit_responses(
        vote,
        &[("a", response_for("approve", 80)), ("b", response_for("neutral", 100))],
    )
    .unwrap();
    log.submit_responses(vote, &[("c", response_for("reject", 100)), ("d", json!({ "vote": 90 }))])
        .unwrap();

    let (settled, result) = log.result(vote);
    assert!(!settled, "{result}");
    assert_eq!(result["support_permille"], 550, "(80 + 50 + 0 + 90) / 400");
    assert_eq!(
        (&result["decision"], &result["confidence_permille"]),
        (&json!("approve"), &json!(950))
    );
}

/// Checks K4 with every combination of five ballots, out of four typical ones.
#[test]
fn weighted_vote_ends_early_only_when_the_verdict_is_certain() {
    let responses = [("approve", 100), ("approve", 50), ("neutral", 100), ("reject", 100)];
    let mut early_ends = 0;
    for combination in 0..4_usize.pow(5) {
        let mut log = Log::default();
        let mut reference_log = Log::default();
        let vote = log.start(plan("weighted", 5, &[]));
        let reference_vote = reference_log.start(plan("weighted", 5, &[("early", "no")]));
        for (index, agent) in (0..).zip(super::agents(5)) {
            let (approval, confidence) = responses[combination / 4_usize.pow(index) % 4];
            let answer = [(agent, response_for(approval, confidence))];
            reference_log.submit_responses(reference_vote, &answer).unwrap();
            if log.session(vote).end.is_none() {
                log.submit_responses(vote, &answer).unwrap();
                early_ends += u32::from(index < 4 && log.session(vote).end.is_some());
            }
        }

        let early_result = log.result(vote);
        let reference_result = reference_log.result(reference_vote);
        assert_eq!(
            (early_result.0, &early_result.1["decision"]),
            (reference_result.0, &reference_result.1["decision"]),
            "{combination}"
        );
    }
    assert!(early_ends > 20, "some votes end early: {early_ends}");
}

fn assess(log: &mut Log, agent: &str, percent: u8) {
    let session = log.start(plan("vote", 2, &[]));
    log.apply(super::OTHER, SessionCommand::Cancel { session, reason: String::new() })
        .unwrap();
    let feedback = SessionFeedback { accuracy: percent, efficiency: percent };
    log.apply(
        super::OTHER,
        SessionCommand::Assess { session, agent: super::name(agent), feedback },
    )
    .unwrap();
}

fn response_for(vote: &str, confidence: u64) -> Value {
    json!({ "vote": vote, "confidence": confidence })
}
