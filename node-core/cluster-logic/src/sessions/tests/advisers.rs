//! Checks K8: people decide, whatever the agents `a`, `b` and `c` answer. The people are `d`, `e`
//! and `f`.

use covey_types::time::Wall;
use serde_json::{Value, json};

use super::{Log, OTHER, agents, ballot, name, plan, response_of};
use crate::sessions::{
    FailurePolicy, ParticipantFailure, ParticipantHistory, ParticipantKind, Session,
    SessionContext, SessionEnd, SessionPlan, SessionState,
};

const CONTEXT: SessionContext = SessionContext { revision: 1, actor: OTHER, at: Wall(0), clock: 0 };
/// Rules of a vote in which the agents only advise.
const RULES: [&[(&str, &str)]; 5] = [
    &[],
    &[("early", "no")],
    &[("rule", "super_majority")],
    &[("rule", "plurality"), ("ties", "first")],
    &[("rule", "percent"), ("percent", "1")],
];

#[test]
fn one_person_decides_a_vote_under_every_rule_and_advice() {
    let advice =
        [None, Some(ballot("approve")), Some(ballot("reject")), Some(json!({ "abstain": true }))];
    for rule in RULES {
        for (advice, choice) in advice
            .iter()
            .flat_map(|advice| [(advice, "approve"), (advice, "reject")])
        {
            let mut session = begin(with_people("vote", 1, rule));
            if let Some(advice) = advice {
                agents_answer(&mut session, advice);
            }
            assert_eq!(session.end, None, "{rule:?}");

            person_answers(&mut session, "d", &ballot(choice));

            assert_eq!(session.result_text(), choice, "{rule:?} {advice:?}");
        }
    }
}

#[test]
fn unanimous_vote_waits_for_the_person_and_needs_the_agents_too() {
    for (advice, choice) in [("approve", "reject"), ("reject", "approve"), ("approve", "approve")] {
        let mut session = begin(with_people("vote", 1, &[("rule", "unanimous")]));
        agents_answer(&mut session, &ballot(advice));
        assert_eq!(session.end, None);

        person_answers(&mut session, "d", &ballot(choice));

        assert_eq!(session.state() == SessionState::Settled, advice == choice);
    }
}

#[test]
fn people_who_disagree_get_their_own_majority_and_no_agent_breaks_a_tie() {
    let result = |people, choices: &[&str]| {
        let mut session = begin(with_people("vote", people, &[]));
        agents_answer(&mut session, &ballot("approve"));
        for (person, choice) in ["d", "e", "f"].into_iter().zip(choices) {
            person_answers(&mut session, person, &ballot(choice));
        }
        if session.end.is_none() {
            expire(&mut session);
        }
        session.result_text()
    };

    assert_eq!(result(2, &["approve", "reject"]), "no option has the required 2 of 2 votes");
    assert_eq!(result(2, &["approve"]), "no option has the required 2 of 2 votes");
    assert_eq!(result(3, &["approve"]), "too few answers: 1 answered, and 2 are required");
    assert_eq!(result(3, &["reject", "approve", "reject"]), "reject, with 2 of 3 votes");
    assert_eq!(result(3, &["reject", "approve", "approve"]), "approve, with 2 of 3 votes");
}

#[test]
fn silent_person_is_neither_outvoted_nor_replaced_in_any_protocol() {
    let protocols = [
        ("vote", vec![ballot("approve")]),
        ("weighted", vec![json!({ "vote": "approve" })]),
        ("majority", vec![json!({ "answer": "yes" })]),
        ("panel", vec![json!({ "answer": "yes" })]),
        ("review", vec![json!({ "proposal": "draft" }), json!({ "accept": true })]),
    ];
    for (protocol, responses) in protocols {
        let mut session = begin(SessionPlan { quorum_percent: Some(0), ..with_spare(protocol) });
        for response in &responses {
            agents_answer(&mut session, response);
        }

        expire(&mut session);

        assert_eq!(session.end, Some(SessionEnd::Unanswered), "{protocol}");
    }
}

#[test]
fn spare_of_an_adviser_leaves_the_deadline_of_the_person() {
    let mut log = Log::default();
    let vote = log.start(with_spare("vote"));
    let deadline = log.session(vote).round_deadline;
    log.clock = deadline / 2;

    log.fail(vote, "a", ParticipantFailure::Gone).unwrap();

    assert_eq!(log.session(vote).round_deadline, deadline);
}

#[test]
fn rejection_stands_in_a_weighted_vote_and_a_majority() {
    let result = |protocol, field: &str| {
        let mut session = begin(with_people(protocol, 1, &[]));
        agents_answer(&mut session, &json!({ field: "approve" }));
        person_answers(&mut session, "d", &json!({ field: "reject" }));
        session.result_text()
    };

    assert_eq!(result("weighted", "vote"), "not approved: support 0 %, 60 % needed");
    assert_eq!(result("majority", "answer"), "reject, with 1 of 1 answers");
}

#[test]
fn objection_of_a_person_is_not_waited_out_in_a_review() {
    let mut session = begin(with_people("review", 2, &[]));
    let all_but_one_accept = |session: &mut Session| {
        agents_answer(session, &json!({ "proposal": "draft" }));
        agents_answer(session, &json!({ "accept": true }));
        person_answers(session, "d", &json!({ "accept": true }));
    };
    all_but_one_accept(&mut session);
    person_answers(&mut session, "e", &json!({ "accept": false, "critique": "wrong" }));
    all_but_one_accept(&mut session);

    expire(&mut session);

    assert_eq!(session.state(), SessionState::Unsettled);
}

#[test]
fn scores_of_a_person_replace_those_of_other_judges() {
    let mut session = begin(with_people("panel", 1, &[("judges", "c, d")]));
    agents_answer(&mut session, &json!({ "answer": "text" }));
    agents_answer(&mut session, &json!({ "scores": { "1": 100, "2": 0 } }));

    person_answers(&mut session, "d", &json!({ "scores": { "1": 0, "2": 60 } }));

    assert!(session.result_text().starts_with("b wins with 60"), "{:?}", session.end);
}

fn with_people(protocol: &str, people: usize, options: &[(&str, &str)]) -> SessionPlan {
    let person = |person| (name(person), ParticipantKind::Person { node: Some(OTHER), name: None });
    let kinds = agents(3 + people).skip(3).map(person).collect();
    SessionPlan { kinds, ..plan(protocol, 3 + people, options) }
}

fn with_spare(protocol: &str) -> SessionPlan {
    let spares = vec![name("h")];
    SessionPlan { spares, on_failure: FailurePolicy::Replace, ..with_people(protocol, 1, &[]) }
}

fn begin(plan: SessionPlan) -> Session {
    Session::begin(1, CONTEXT, plan, &ParticipantHistory::default()).unwrap()
}

/// Gives the same response for each agent; the session ignores those that it has not asked.
fn agents_answer(session: &mut Session, response: &Value) {
    let responses: Vec<_> = agents(3).map(|agent| response_of(agent, response)).collect();
    session.apply_responses(CONTEXT, session.round, &responses).unwrap();
}

fn person_answers(session: &mut Session, person: &str, response: &Value) {
    session.apply_person_response(CONTEXT, &name(person), &response_of(person, response).answer);
}

fn expire(session: &mut Session) {
    let context = SessionContext { clock: session.round_deadline, ..CONTEXT };
    session.expire_round(context, session.round).unwrap();
}
