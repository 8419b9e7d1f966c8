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

/// K1, K2: each response counts once in its round, however often stewards submit it, and the
/// session ends.
#[test]
fn every_session_ends_once_and_counts_each_response_once_for_every_seed() {
    let mut settled = 0;
    for seed in 0..SEEDS {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut draw = |end: usize| usize::try_from(rng.next_u64() % end as u64).unwrap();
        let (protocol, options) = PLAYED[draw(PLAYED.len())];
        let on_failure =
            [FailurePolicy::Continue, FailurePolicy::Replace, FailurePolicy::Abort][draw(3)];
        let spares =
            if on_failure == FailurePolicy::Replace { vec![name("h")] } else { Vec::new() };
        let mut log = Log::default();
        let session = log.start(SessionPlan { on_failure, spares, ..plan(protocol, 5, options) });

        for _ in 0..500 {
            if log.session(session).end.is_some() {
                break;
            }
            let agent = NAMES[draw(8)];
            let answer = match draw(12) {
                0 => ParticipantAnswer::Nothing(ParticipantFailure::Gone),
                choice => response_of(agent, &response_for(&log, session, choice)).answer,
            };
            let round = log.session(session).round.saturating_sub(u32::from(draw(6) == 0));
            let responses = vec![ParticipantResponse { agent: name(agent), answer }];
            let hear = SessionCommand::Hear { session, round, heard: responses };
            // Two stewards submit the same responses.
            drop(log.apply(STEWARD, hear.clone()));
            drop(log.apply(STEWARD, hear));
            if draw(15) == 0 {
                log.clock = log.session(session).round_deadline;
                drop(log.time(session));
            }
        }

        let ended = log.session(session).clone();
        assert!(ended.end.is_some(), "seed {seed}: it ends");
        let mut answer: Vec<_> = ended
            .journal
            .iter()
            .filter_map(|note| {
                let JournalEvent::Said { agent, .. } = &note.what else { return None };
                Some((note.round, agent.clone()))
            })
            .collect();
        let all = answer.len();
        answer.sort();
        answer.dedup();
        assert_eq!(answer.len(), all, "seed {seed}: {:?}", ended.journal);
        log.apply(STEWARD, SessionCommand::Cancel { session, reason: String::new() }).unwrap_err();
        assert_eq!(log.session(session), &ended, "seed {seed}: the end stays");
        assert_eq!(log.events.len(), 2, "seed {seed}");
        settled +=
            u64::from(matches!(ended.end, Some(super::SessionEnd::Finished { settled: true, .. })));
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
        let mut draw = |end: usize| usize::try_from(rng.next_u64() % end as u64).unwrap();
        for (protocol, options) in plans {
            let mut ends = Vec::new();
            let choices: Vec<usize> = (0..5).map(|_| 1 + draw(11)).collect();
            for turn in [0, draw(5), draw(5)] {
                let mut log = Log::default();
                let session = log.start(plan(protocol, 5, options));
                let mut order: Vec<usize> = (0..5).collect();
                order.rotate_left(turn);
                for place in order {
                    let answer = response_for(&log, session, choices[place]);
                    log.submit_responses(session, &[(NAMES[place], answer)]).unwrap();
                }
                ends.push((
                    log.session(session).end.clone(),
                    log.session(session).phase.clone(),
                    log.session(session).question(),
                ));
            }
            assert!(ends.array_windows().all(|[one, next]| one == next), "seed {seed}: {ends:?}");
        }
    }
}

const PLAYED: [(&str, &[(&str, &str)]); 8] = [
    ("vote", &[]),
    ("vote", &[("rule", "unanimous")]),
    ("vote", &[("early", "no"), ("rule", "plurality")]),
    ("weighted", &[("weights", "equal")]),
    ("contract_net", &[("limit", "9")]),
    ("allocation", &[("resources", "cpu=7, memory=12")]),
    ("review", &[]),
    ("panel", &[("judges", "d, e")]),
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
            let scores = answers.zip(1..).map(|(answer, place)| (answer.clone(), choice * place));
            json!({ "scores": scores.collect::<std::collections::BTreeMap<_, _>>() })
        }
        _ => json!({ "demands": { "cpu": choice } }),
    }
}
