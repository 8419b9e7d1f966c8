//! Votes: the winner, and early termination.

use serde_json::json;

use super::{Log, ballot, plan};

#[test]
fn majority_is_counted_on_all_participants() {
    let mut log = Log::default();
    let decided = log.start(plan("vote", 5, &[]));
    log.submit_responses(decided, &[("a", ballot("approve")), ("b", ballot("reject"))])
        .unwrap();
    log.submit_responses(decided, &[("c", ballot("approve")), ("d", ballot("approve"))])
        .unwrap();
    let undecided = log.start(plan("vote", 5, &[]));
    log.submit_responses(undecided, &[("a", ballot("approve")), ("b", ballot("approve"))])
        .unwrap();
    log.submit_responses(undecided, &[("c", ballot("reject")), ("d", json!({ "abstain": true }))])
        .unwrap();
    log.clock = log.session(undecided).round_deadline;
    log.expire_round(undecided).unwrap();

    assert_eq!(
        (log.result(decided).0, log.result(decided).1["winner"].clone()),
        (true, json!("approve"))
    );
    assert_eq!(
        (log.result(undecided).0, log.result(undecided).1["needed"].clone()),
        (false, json!(3))
    );
    assert_eq!(log.result(undecided).1["absent"], json!(["e"]));
}

#[test]
fn super_majority_takes_two_thirds() {
    let mut log = Log::default();
    let vote = log.start(plan("vote", 6, &[("rule", "super_majority"), ("early", "no")]));
    let responses = ["a", "b", "c", "d"].map(|agent| (agent, ballot("approve")));
    log.submit_responses(vote, &responses).unwrap();
    log.submit_responses(vote, &[("e", ballot("reject")), ("f", ballot("reject"))])
        .unwrap();

    let (settled, result) = log.result(vote);
    assert!(settled && result["needed"] == 4, "{result}");
}

#[test]
fn dissent_or_absence_blocks_a_unanimous_vote_and_is_reported() {
    let mut log = Log::default();
    let dissent = log.start(plan("vote", 3, &[("rule", "unanimous")]));
    log.submit_responses(dissent, &[("a", ballot("approve")), ("b", ballot("reject"))])
        .unwrap();
    let absent = log.start(plan("vote", 3, &[("rule", "unanimous")]));
    log.submit_responses(absent, &[("a", ballot("approve")), ("b", ballot("approve"))])
        .unwrap();
    log.clock = log.session(absent).round_deadline;
    log.expire_round(absent).unwrap();

    let (settled, result) = log.result(dissent);
    assert!(!settled && result["dissent"] == json!(["b"]), "{result}");
    let (settled, result) = log.result(absent);
    assert!(!settled && result["absent"] == json!(["c"]), "{result}");
}

#[test]
fn tie_has_no_winner_or_goes_to_the_first_option() {
    for (ties, winner) in [("none", json!(null)), ("first", json!("red"))] {
        let mut log = Log::default();
        let options = [("options", "red, blue"), ("rule", "plurality"), ("ties", ties)];
        let vote = log.start(plan("vote", 4, &options));
        log.submit_responses(vote, &[("a", ballot("blue")), ("b", ballot("red"))])
            .unwrap();
        log.submit_responses(vote, &[("c", ballot("blue")), ("d", ballot("red"))])
            .unwrap();

        assert_eq!(log.result(vote).1["winner"], winner, "{ties}");
    }
}

/// Checks K4 with every combination of five ballots.
#[test]
fn vote_ends_early_only_when_the_winner_is_certain() {
    let responses = [ballot("x"), ballot("y"), json!({ "abstain": true })];
    let mut early_ends = 0;
    let rules = ["majority", "super_majority", "unanimous", "plurality"];
    for (rule, ties) in rules.iter().flat_map(|rule| [(rule, "first"), (rule, "none")]) {
        for combination in 0..3_usize.pow(5) {
            let options = [("options", "x, y"), ("rule", rule), ("ties", ties)];
            let waiting_options = [&options[..], &[("early", "no")]].concat();
            let mut log = Log::default();
            let mut reference_log = Log::default();
            let vote = log.start(plan("vote", 5, &options));
            let reference_vote = reference_log.start(plan("vote", 5, &waiting_options));
            let response = |index: u32| responses[combination / 3_usize.pow(index) % 3].clone();
            for (index, agent) in (0..).zip(super::agents(5)) {
                reference_log
                    .submit_responses(reference_vote, &[(agent, response(index))])
                    .unwrap();
                if log.session(vote).end.is_none() {
                    log.submit_responses(vote, &[(agent, response(index))]).unwrap();
                    early_ends += u32::from(index < 4 && log.session(vote).end.is_some());
                }
            }

            let [early_winner, reference_winner] =
                [log.result(vote), reference_log.result(reference_vote)]
                    .map(|(_, result)| result["winner"].clone());
            assert_eq!(early_winner, reference_winner, "{rule} {ties} {combination}");
        }
    }
    assert!(early_ends > 500, "some votes end early: {early_ends}");
}
