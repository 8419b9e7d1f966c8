//! Invalid requests, each with a specific error.

use serde_json::json;

use super::{
    AgentInstance, Epoch, Log, OTHER, STEWARD, Session, SessionCommand, SessionError, SessionPlan,
    SessionResponse, ballot, name, plan, response_of,
};
use crate::sessions::{
    FailurePolicy, InvalidOption, ParticipantFailure, SessionFeedback, SessionPriority,
};

#[test]
fn second_ballot_is_refused_and_the_first_counts() {
    let mut log = Log::default();
    let vote = log.start(plan("vote", 3, &[("early", "no")]));
    log.respond(OTHER, vote, "a", &ballot("approve")).unwrap();

    let second_ballot = log.respond(OTHER, vote, "a", &ballot("reject"));
    let relayed = log.submit_responses(vote, &[("a", ballot("reject"))]);

    assert_eq!(second_ballot, Err(SessionError::AlreadyAnswered { agent: name("a") }));
    assert_eq!(relayed, Ok(SessionResponse::ResponsesRecorded { taken: 0 }));
    assert_eq!(log.session(vote).view(0).participants[0].remark, "approve");
}

#[test]
fn non_participant_is_refused() {
    let mut log = Log::default();
    let vote = log.start(plan("vote", 3, &[]));

    let result = log.respond(OTHER, vote, "z", &ballot("approve"));

    assert_eq!(result, Err(SessionError::NotParticipant { agent: name("z"), session: vote }));
}

#[test]
fn ballot_for_an_agent_of_another_node_is_refused() {
    let mut log = Log::default();
    let mut plan = plan("vote", 3, &[]);
    plan.participants[0].1 = Some(AgentInstance { node: OTHER, epoch: Epoch(1) });
    let vote = log.start(plan);

    let result = log.respond(STEWARD, vote, "a", &ballot("approve"));

    assert_eq!(result, Err(SessionError::WrongNode { agent: name("a"), node: OTHER }));
    log.respond(OTHER, vote, "a", &ballot("approve")).unwrap();
}

#[test]
fn ballot_of_an_older_instance_is_refused() {
    let mut log = Log::default();
    let mut plan = plan("vote", 3, &[]);
    plan.participants[0].1 = Some(AgentInstance { node: STEWARD, epoch: Epoch(2) });
    let vote = log.start(plan);

    let result = log.respond(OTHER, vote, "a", &ballot("approve"));

    assert_eq!(result, Err(SessionError::StaleInstance { agent: name("a") }));
}

#[test]
fn late_ballot_is_refused_before_and_after_the_steward_closes_the_round() {
    let mut log = Log::default();
    let vote = log.start(plan("vote", 3, &[("early", "no")]));
    log.submit_responses(vote, &[("a", ballot("approve")), ("b", ballot("approve"))])
        .unwrap();
    assert_eq!(log.expire_round(vote), Err(SessionError::TooEarly));

    log.clock = log.session(vote).round_deadline;
    let after_deadline = log.respond(OTHER, vote, "c", &ballot("approve"));
    log.expire_round(vote).unwrap();
    let after_end = log.respond(OTHER, vote, "c", &ballot("approve"));

    assert_eq!(after_deadline, Err(SessionError::TooLate { agent: name("c") }));
    assert_eq!(after_end, Err(SessionError::Ended { session: vote }));
    assert_eq!(log.expire_round(vote), Err(SessionError::Ended { session: vote }));
}

#[test]
fn response_for_another_round_or_from_an_unasked_agent_is_refused() {
    let mut log = Log::default();
    let deal = log.start(plan("contract_net", 2, &[]));
    log.submit_responses(deal, &[("a", json!({ "price": 1 })), ("b", json!({ "price": 2 }))])
        .unwrap();

    let responses = vec![response_of("a", &json!({ "price": 3 }))];
    let old_round =
        log.apply(STEWARD, SessionCommand::RecordResponses { session: deal, round: 1, responses });
    let not_asked = log.respond(OTHER, deal, "b", &json!({ "accept": true }));

    assert_eq!(old_round, Err(SessionError::WrongRound { round: 1, current: 2 }));
    assert_eq!(not_asked, Err(SessionError::NotAsked { agent: name("b") }));
}

#[test]
fn unknown_session_and_protocol_and_options_are_refused() {
    let mut log = Log::default();
    let start = |plan| SessionCommand::Start(Box::new(plan));

    assert_eq!(
        log.respond(OTHER, 99, "a", &ballot("x")),
        Err(SessionError::UnknownSession { session: 99 })
    );
    let unknown = log.apply(OTHER, start(plan("pbft", 3, &[])));
    assert_eq!(unknown, Err(SessionError::UnknownProtocol { protocol: "pbft".to_owned() }));
    for (options, problem) in [
        (("colour", "red"), InvalidOption::Unknown),
        (("percent", "60"), InvalidOption::NoEffect),
        (("options", "one"), InvalidOption::ItemCount { min: 2, max: 10 }),
        (("options", "one, one"), InvalidOption::Duplicate),
    ] {
        let result = log.apply(OTHER, start(plan("vote", 3, &[options])));
        assert_eq!(result, Err(SessionError::Option { option: options.0.to_owned(), problem }));
    }
    let missing = log.apply(OTHER, start(plan("allocation", 3, &[])));
    assert!(matches!(missing, Err(SessionError::Option { problem: InvalidOption::Missing, .. })));
}

#[test]
fn participants_and_times_have_bounds() {
    let mut log = Log::default();
    let mut start_error =
        |plan: SessionPlan| log.apply(OTHER, SessionCommand::Start(Box::new(plan))).unwrap_err();
    let too_many = (0..=Session::MAX_PARTICIPANTS)
        .map(|number| name(&format!("a{number}")))
        .collect();

    assert_eq!(
        start_error(plan("vote", 0, &[])),
        SessionError::TooFewParticipants { have: 0, min: 1 }
    );
    assert_eq!(
        start_error(SessionPlan::new("vote", too_many)),
        SessionError::TooManyParticipants { have: 51, max: 50 }
    );
    let duplicate = SessionPlan::new("vote", vec![name("a"), name("a")]);
    assert_eq!(start_error(duplicate), SessionError::DuplicateParticipant { agent: name("a") });
    let short_timeout = SessionPlan { timeout_ms: 5, ..plan("vote", 2, &[]) };
    assert!(matches!(start_error(short_timeout), SessionError::Timeouts { .. }));
    let unusable_spare = SessionPlan { spares: vec![name("z")], ..plan("vote", 2, &[]) };
    assert!(matches!(
        start_error(unusable_spare),
        SessionError::Option { problem: InvalidOption::NoEffect, .. }
    ));
}

#[test]
fn running_sessions_are_limited_by_priority() {
    let mut log = Log::default();
    for priority in [SessionPriority::Low, SessionPriority::Normal, SessionPriority::High] {
        while log.state.iter_running().count() < priority.capacity() {
            log.start(SessionPlan { priority, ..plan("vote", 1, &[]) });
        }
        let running = priority.capacity();
        let capacity = priority.capacity();
        let extra_plan = SessionPlan { priority, ..plan("vote", 1, &[]) };
        let result = log.apply(OTHER, SessionCommand::Start(Box::new(extra_plan)));
        assert_eq!(result, Err(SessionError::TooManySessions { running, capacity }));
    }
}

#[test]
fn invalid_response_is_refused_or_counts_as_a_failure() {
    let mut log = Log::default();
    let vote = log.start(plan("vote", 2, &[]));

    let invalid_choice = log.respond(OTHER, vote, "a", &ballot("maybe"));
    log.submit_responses(vote, &[("b", ballot("maybe"))]).unwrap();
    let after_failure = log.respond(OTHER, vote, "b", &ballot("approve"));
    let too_long = log.respond(OTHER, vote, "a", &json!({ "option": "x".repeat(2_000) }));

    let choices = || vec!["approve".to_owned(), "reject".to_owned()];
    let problem = InvalidOption::InvalidChoice { choices: choices() };
    assert_eq!(invalid_choice, Err(SessionError::Malformed { agent: name("a"), problem }));
    assert_eq!(after_failure, Err(SessionError::ParticipantFailed { agent: name("b") }));
    let problem = InvalidOption::TooLong { max: 1_024 };
    assert_eq!(too_long, Err(SessionError::Malformed { agent: name("a"), problem }));
}

#[test]
fn only_participants_of_a_finished_session_are_assessed_and_once() {
    let mut log = Log::default();
    let vote = log.start(plan("vote", 1, &[]));
    let assess = |agent: &str, accuracy| {
        let feedback = SessionFeedback { accuracy, efficiency: 50 };
        SessionCommand::Assess { session: vote, agent: name(agent), feedback }
    };
    let while_running = log.apply(OTHER, assess("a", 50));
    log.submit_responses(vote, &[("a", ballot("approve"))]).unwrap();

    assert_eq!(while_running, Err(SessionError::StillRunning { session: vote }));
    let not_participant = SessionError::NotParticipant { agent: name("z"), session: vote };
    assert_eq!(log.apply(OTHER, assess("z", 50)), Err(not_participant));
    assert!(matches!(log.apply(OTHER, assess("a", 101)), Err(SessionError::Option { .. })));
    log.apply(OTHER, assess("a", 50)).unwrap();
    let already_assessed = SessionError::AlreadyAssessed { agent: name("a"), session: vote };
    assert_eq!(log.apply(OTHER, assess("a", 50)), Err(already_assessed));
}

#[test]
fn failure_of_a_participant_that_is_not_awaited_changes_nothing() {
    let mut log = Log::default();
    let abort = SessionPlan { on_failure: FailurePolicy::Abort, ..plan("vote", 3, &[]) };
    let vote = log.start(abort);
    log.submit_responses(vote, &[("a", ballot("approve"))]).unwrap();

    assert_eq!(
        log.fail(vote, "a", ParticipantFailure::Gone),
        Ok(SessionResponse::ResponsesRecorded { taken: 0 })
    );
    assert_eq!(
        log.fail(vote, "z", ParticipantFailure::Gone),
        Ok(SessionResponse::ResponsesRecorded { taken: 0 })
    );
    assert_eq!(log.session(vote).end, None);
}
