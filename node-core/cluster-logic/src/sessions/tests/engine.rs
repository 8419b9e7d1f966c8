//! Rounds, failures, budgets and outcomes, independent of the protocol.

use covey_types::{
    event::{EventKind, SessionOutcome},
    wire,
};
use serde_json::json;

use super::{
    Log, MS, OTHER, ParticipantFailure, SessionCommand, SessionEnd, SessionPlan, ballot, name, plan,
};
use crate::sessions::{FailurePolicy, JournalEvent, PROTOCOLS, ParticipantState, Sessions};

#[test]
fn lost_participant_is_skipped_or_replaced_or_ends_the_session() {
    let plan_with = |on_failure, spares: &[&str]| {
        let spares = spares.iter().map(|spare| name(spare)).collect();
        SessionPlan { on_failure, spares, ..plan("vote", 3, &[]) }
    };
    let mut log = Log::default();
    let continued = log.start(plan_with(FailurePolicy::Continue, &[]));
    let replaced = log.start(plan_with(FailurePolicy::Replace, &["x"]));
    let aborted = log.start(plan_with(FailurePolicy::Abort, &[]));
    for session in [continued, replaced, aborted] {
        log.fail(session, "a", ParticipantFailure::Gone).unwrap();
    }
    let responses = ["b", "c"].map(|agent| (agent, ballot("approve")));
    log.submit_responses(continued, &responses).unwrap();
    log.submit_responses(replaced, &[("x", ballot("approve")), ("b", ballot("approve"))])
        .unwrap();

    assert!(log.result(continued).0 && log.result(replaced).0);
    let end = SessionEnd::Aborted { agent: name("a"), failure: ParticipantFailure::Gone };
    assert_eq!(log.session(aborted).end, Some(end));
    let journal = &log.session(replaced).journal;
    let replacement = JournalEvent::Replaced { agent: name("a"), by: name("x") };
    assert!(journal.iter().any(|entry| entry.event == replacement), "{journal:?}");
    let record = log.state.history().record_of(&name("a"));
    assert_eq!((record.asked, record.answered), (3, 0), "it failed in each session");
}

#[test]
fn replacement_has_as_long_to_answer_as_the_one_that_failed() {
    let mut log = Log::default();
    let spares = vec![name("x")];
    let vote = log.start(SessionPlan {
        on_failure: FailurePolicy::Replace,
        spares,
        ..plan("vote", 1, &[])
    });
    log.clock = log.session(vote).round_deadline;

    log.expire_round(vote).unwrap();

    let session = log.session(vote);
    assert_eq!(session.participants[0].state, ParticipantState::Awaited);
    assert_eq!(session.round_deadline, log.clock + SessionPlan::DEFAULT_ANSWER_TIMEOUT_MS * MS);
}

#[test]
fn too_few_answers_are_no_result() {
    let mut log = Log::default();
    let vote = log.start(plan("vote", 4, &[]));
    log.submit_responses(vote, &[("a", ballot("approve"))]).unwrap();
    log.clock = log.session(vote).round_deadline;

    log.expire_round(vote).unwrap();

    assert_eq!(log.session(vote).end, Some(SessionEnd::NoQuorum { have: 1, need: 2 }));
}

#[test]
fn message_budget_is_a_hard_stop_with_its_own_outcome() {
    let mut log = Log::default();
    let vote = log.start(SessionPlan { messages: Some(4), ..plan("vote", 3, &[("early", "no")]) });
    log.submit_responses(vote, &[("a", ballot("approve")), ("b", ballot("approve"))])
        .unwrap();
    let unaffordable = log.start(SessionPlan { messages: Some(2), ..plan("vote", 3, &[]) });

    assert_eq!(log.session(vote).end, Some(SessionEnd::OverBudget { messages: 4 }));
    assert_eq!(log.session(unaffordable).end, Some(SessionEnd::OverBudget { messages: 2 }));
}

#[test]
fn session_expires_instead_of_asking_past_its_deadline() {
    let mut log = Log::default();
    let deal = log.start(SessionPlan { timeout_ms: 10_000, ..plan("contract_net", 2, &[]) });
    log.submit_responses(deal, &[("a", json!({ "price": 1 }))]).unwrap();
    log.clock = log.session(deal).deadline;

    log.expire_round(deal).unwrap();

    assert_eq!(log.session(deal).end, Some(SessionEnd::Expired));
}

#[test]
fn start_and_end_are_published_once() {
    let mut log = Log::default();
    let vote = log.start(plan("vote", 2, &[]));
    log.apply(OTHER, SessionCommand::Cancel { session: vote, reason: "enough".to_owned() })
        .unwrap();
    log.apply(OTHER, SessionCommand::Cancel { session: vote, reason: "enough".to_owned() })
        .unwrap_err();

    let [
        EventKind::SessionStarted { session, .. },
        EventKind::SessionEnded { outcome, summary, .. },
    ] = log.events.as_slice()
    else {
        panic!("two events: {:?}", log.events);
    };
    assert_eq!((*session, *outcome), (vote, SessionOutcome::Cancelled));
    assert_eq!(summary.as_str(), "enough");
}

#[test]
fn latest_finished_sessions_are_retained() {
    let mut log = Log::default();
    let first = log.start(plan("vote", 1, &[]));
    log.submit_responses(first, &[("a", ballot("approve"))]).unwrap();
    for _ in 0..Sessions::MAX_ENDED {
        let vote = log.start(plan("vote", 1, &[]));
        log.submit_responses(vote, &[("a", ballot("approve"))]).unwrap();
    }

    assert_eq!(log.state.get(first), None);
    assert_eq!(log.state.iter_ended().count(), Sessions::MAX_ENDED);
    assert_eq!(log.state.history().record_of(&name("a")).answered, 1_001);
}

#[test]
fn sessions_round_trip() {
    let mut log = Log::default();
    for description in PROTOCOLS {
        let resources = [("resources", "cpu=8")];
        let options = if description.name == "allocation" {
            &resources[..]
        } else {
            &[]
        };
        log.start(plan(description.name, 3, options));
    }
    let ended_session = log.start(plan("vote", 1, &[]));
    log.submit_responses(ended_session, &[("a", ballot("approve"))])
        .unwrap();

    let bytes = wire::to_bytes(&log.state).unwrap();
    assert_eq!(wire::from_bytes::<Sessions>(&bytes).unwrap(), log.state);
}

/// The descriptions and defaults fill the form of each protocol in the panel.
#[test]
fn every_protocol_option_has_a_description_and_a_valid_value() {
    for description in PROTOCOLS {
        assert!(description.doc.ends_with('.'), "{}", description.name);
        for field in description.options {
            let options = [(field.name.to_owned(), field.default.to_owned())].into();
            let result = crate::sessions::SessionOptions::new(description.options, &options);
            assert!(field.doc.ends_with('.') && result.is_ok(), "{} {result:?}", field.name);
        }
    }
}
