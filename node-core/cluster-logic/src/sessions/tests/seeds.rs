//! Sessions of every protocol by seeds, with two concurrent stewards and duplicated, reordered
//! responses.

use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};
use serde_json::{Value, json};

use super::{
    Log, NAMES, ParticipantAnswer, ParticipantFailure, ParticipantResponse, STEWARD,
    SessionCommand, name, plan, response_of,
};
use crate::sessions::{FailurePolicy, JournalEvent, SessionPlan};

const SEEDS: u64 = 1_000;

/// Checks K1 and K2: each response counts once in its round, however often stewards submit it, and
/// the session ends.
#[test]
fn every_session_ends_once_and_counts_each_response_once_for_every_seed() {
    let mut settled = 0;
    for seed in 0..SEEDS {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut random_below = |end: usize| usize::try_from(rng.next_u64() % end as u64).unwrap();
        let (protocol, options) = SCENARIOS[random_below(SCENARIOS.len())];
        let on_failure = [FailurePolicy::Continue, FailurePolicy::Replace, FailurePolicy::Abort]
            [random_below(3)];
        let spares = if on_failure == FailurePolicy::Replace {
            vec![name("h")]
        } else {
            Vec::new()
        };
        let mut log = Log::default();
        let session = log.start(SessionPlan { on_failure, spares, ..plan(protocol, 5, options) });

        for _ in 0..500 {
            if log.session(session).end.is_some() {
                break;
            }
            let agent = NAMES[random_below(8)];
            let answer = match random_below(12) {
                0 => ParticipantAnswer::Failed(ParticipantFailure::Gone),
                choice => response_of(agent, &response_for(&log, session, choice)).answer,
            };
            let round = log
                .session(session)
                .round
                .saturating_sub(u32::from(random_below(6) == 0));
            let responses = vec![ParticipantResponse { agent: name(agent), answer }];
            let hear = SessionCommand::RecordResponses { session, round, responses };
            // Two stewards submit the same responses. Many of these commands are rejected on
            // purpose, so their results are ignored.
            drop(log.apply(STEWARD, hear.clone()));
            drop(log.apply(STEWARD, hear));
            if random_below(15) == 0 {
                log.clock = log.session(session).round_deadline;
                drop(log.expire_round(session));
            }
        }

        let final_state = log.session(session).clone();
        assert!(final_state.end.is_some(), "seed {seed}: the session ends");
        let mut answers: Vec<_> = final_state
            .journal
            .iter()
            .filter_map(|entry| {
                let JournalEvent::Answered { agent, .. } = &entry.event else {
                    return None;
                };
                Some((entry.round, agent.clone()))
            })
            .collect();
        let answer_count = answers.len();
        answers.sort();
        answers.dedup();
        assert_eq!(answers.len(), answer_count, "seed {seed}: {:?}", final_state.journal);
        log.apply(STEWARD, SessionCommand::Cancel { session, reason: String::new() })
            .unwrap_err();
        assert_eq!(
            log.session(session),
            &final_state,
            "seed {seed}: an ended session does not change"
        );
        assert_eq!(log.events.len(), 2, "seed {seed}");
        settled += u64::from(matches!(
            final_state.end,
            Some(super::SessionEnd::Finished { settled: true, .. })
        ));
    }
    assert!(settled > SEEDS / 20, "some settle: {settled}");
}

/// The order of responses is irrelevant if the session waits for all of them.
#[test]
fn outcome_is_independent_of_the_response_order_for_every_seed() {
    let plans: [(&str, &[(&str, &str)]); 5] = [
        ("vote", &[("early", "no")]),
        ("weighted", &[("early", "no")]),
        ("contract_net", &[]),
        ("allocation", &[("resources", "cpu=7")]),
        ("panel", &[]),
    ];
    for seed in 0..SEEDS {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut random_below = |end: usize| usize::try_from(rng.next_u64() % end as u64).unwrap();
        for (protocol, options) in plans {
            let mut ends = Vec::new();
            let choices: Vec<usize> = (0..5).map(|_| 1 + random_below(11)).collect();
            for rotation in [0, random_below(5), random_below(5)] {
                let mut log = Log::default();
                let session = log.start(plan(protocol, 5, options));
                let mut order: Vec<usize> = (0..5).collect();
                order.rotate_left(rotation);
                for index in order {
                    let answer = response_for(&log, session, choices[index]);
                    log.submit_responses(session, &[(NAMES[index], answer)]).unwrap();
                }
                ends.push((
                    log.session(session).end.clone(),
                    log.session(session).phase.clone(),
                    log.session(session).question(),
                ));
            }
            assert!(ends.array_windows().all(|[a, b]| a == b), "seed {seed}: {ends:?}");
        }
    }
}

/// Protocols with options, from which each seed picks one.
const SCENARIOS: [(&str, &[(&str, &str)]); 9] = [
    ("vote", &[]),
    ("vote", &[("rule", "unanimous")]),
    ("vote", &[("early", "no"), ("rule", "plurality")]),
    ("weighted", &[("weights", "equal")]),
    ("contract_net", &[("limit", "9")]),
    ("allocation", &[("resources", "cpu=7, memory=12")]),
    ("review", &[]),
    ("panel", &[("judges", "d, e")]),
    ("majority", &[]),
];

/// Returns a response to the current request of the session.
fn response_for(log: &Log, session: u64, choice: usize) -> Value {
    let (method, params) = log.session(session).question();
    match method {
        "session.vote" if choice == 11 => json!({ "abstain": true }),
        "session.vote" => super::ballot(["approve", "reject", "approve"][choice % 3]),
        "session.weigh" => json!({ "vote": choice * 9, "confidence": 100 - choice }),
        "session.offer" if choice == 11 => json!({ "decline": "no" }),
        "session.offer" => json!({ "price": choice }),
        "session.accept" => json!({ "accept": choice.is_multiple_of(2) }),
        "session.propose" => json!({ "proposal": format!("text {choice}") }),
        "session.review" => json!({ "accept": choice > 3, "critique": "no", "tokens": choice }),
        "session.solve" => json!({ "answer": format!("answer {choice}") }),
        "session.judge" => {
            let answers = params["body"]["answers"].as_object().unwrap().keys();
            let scores = answers
                .zip(1..)
                .map(|(answer, factor)| (answer.clone(), choice * factor));
            json!({ "scores": scores.collect::<std::collections::BTreeMap<_, _>>() })
        }
        _ => json!({ "demands": { "cpu": choice } }),
    }
}
