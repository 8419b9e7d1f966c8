//! Variables, counters and questions: versions, rules, bounds.

use covey_types::{ids::NodeId, wire};

use super::{Log, NODE, acquire, name, register, write};
use crate::coordination::{
    Coordination, CoordinationCommand, CoordinationError, CoordinationResponse, ValueRule, Variable,
};

#[test]
fn variable_enforces_its_rule_and_its_writers() {
    let other_node = NodeId([2; 32]);
    let mut log = Log::default();
    let invalid_value = Err(CoordinationError::InvalidValue { variable: name("mode") });
    let rule = || ValueRule::Integer { min: 1, max: 9 };
    assert_eq!(log.execute(register("10", rule(), &[])), invalid_value);
    assert_eq!(
        log.execute(register("5", ValueRule::Integer { min: 2, max: 1 }, &[])),
        Err(CoordinationError::InvalidTerms)
    );
    log.execute(register("5", rule(), &[NODE])).unwrap();

    assert!(matches!(
        log.execute(register("6", rule(), &[])),
        Err(CoordinationError::VersionConflict { .. })
    ));
    assert_eq!(log.execute(write("ten", None)), invalid_value);
    let not_writer = Err(CoordinationError::NotWriter { variable: name("mode") });
    assert_eq!(log.execute_as_node(other_node, write("6", None)), not_writer);
    let erase = CoordinationCommand::Erase { variable: name("mode"), expected: None };
    assert_eq!(log.execute_as_node(other_node, erase), not_writer);
    assert!(matches!(log.execute(write("9", None)), Ok(CoordinationResponse::Wrote { .. })));
}

#[test]
fn write_rules_admit_only_permitted_values() {
    let one_of = ValueRule::OneOf { values: ["red".to_owned(), "green".to_owned()].into() };
    let allowed =
        [(ValueRule::Boolean, "true"), (one_of.clone(), "red"), (ValueRule::Json, "{\"a\":[1]}")];
    let refused = [(ValueRule::Boolean, "yes"), (one_of, "blue"), (ValueRule::Json, "{a}")];

    assert!(allowed.iter().all(|(rule, value)| rule.allows(value)));
    assert!(refused.iter().all(|(rule, value)| !rule.allows(value)));
}

#[test]
fn writes_since_returns_every_write_or_reports_a_gap() {
    let mut log = Log::default();
    let first_version = log.expect_version(write("0", None));
    let versions: Vec<_> = (1..=Variable::HISTORY)
        .map(|number| log.expect_version(write(&number.to_string(), None)))
        .collect();
    let count_writes_since = |log: &Log, version| {
        let (writes, is_complete) =
            log.state.variable(&name("mode")).unwrap().writes_since(version);
        (writes.len(), is_complete)
    };

    assert_eq!(count_writes_since(&log, first_version), (Variable::HISTORY, true));
    assert_eq!(count_writes_since(&log, *versions.last().unwrap()), (0, true));
    log.execute(write("late", None)).unwrap();
    assert_eq!(count_writes_since(&log, first_version), (Variable::HISTORY + 1, true));
    log.execute(write("later", None)).unwrap();
    assert_eq!(
        count_writes_since(&log, first_version),
        (Variable::HISTORY + 1, false),
        "the next write is no longer in the history"
    );
    log.execute(CoordinationCommand::Erase { variable: name("mode"), expected: None })
        .unwrap();
    let recreated_version = log.expect_version(write("second", None));
    assert_eq!(
        count_writes_since(&log, versions[0]),
        (1, false),
        "the variable was removed in between"
    );
    assert_eq!(count_writes_since(&log, recreated_version), (0, true));
}

#[test]
fn question_is_settled_by_the_first_proposal() {
    let mut log = Log::default();
    let decide = |value: &str| CoordinationCommand::Decide {
        question: name("leader"),
        value: value.to_owned(),
    };
    let Ok(CoordinationResponse::Decided { version, first: true }) = log.execute(decide("a"))
    else {
        panic!()
    };

    assert_eq!(
        log.execute(decide("b")),
        Ok(CoordinationResponse::Decided { version, first: false })
    );
    assert_eq!(log.state.decision(&name("leader")).unwrap().value, "a");
    log.execute(CoordinationCommand::Reopen { question: name("leader") })
        .unwrap();
    assert!(matches!(
        log.execute(decide("b")),
        Ok(CoordinationResponse::Decided { first: true, .. })
    ));
}

#[test]
fn values_of_all_variables_share_one_bound() {
    let mut log = Log::default();
    let long = "x".repeat(Variable::MAX_LEN);
    let set = |number: usize| CoordinationCommand::Write {
        variable: name(&format!("v{number}")),
        value: long.clone(),
        expected: None,
    };
    let max_variables = Coordination::MAX_BYTES / Variable::MAX_LEN;
    for number in 0..max_variables {
        log.execute(set(number)).unwrap();
    }

    let full = CoordinationError::OutOfSpace { capacity: Coordination::MAX_BYTES };
    assert_eq!(log.execute(set(max_variables)), Err(full));
    log.execute(CoordinationCommand::Erase { variable: name("v0"), expected: None })
        .unwrap();
    assert!(matches!(log.execute(set(max_variables)), Ok(CoordinationResponse::Wrote { .. })));
}

#[test]
fn removed_counter_restarts_at_zero() {
    let mut log = Log::default();
    log.execute(CoordinationCommand::Add { counter: name("hits"), by: 5 })
        .unwrap();

    assert_eq!(
        log.execute(CoordinationCommand::Discard { counter: name("hits") }),
        Ok(CoordinationResponse::Erased)
    );

    assert_eq!(log.state.counters().count(), 0);
    let result = log.execute(CoordinationCommand::Add { counter: name("hits"), by: 1 });
    assert_eq!(result, Ok(CoordinationResponse::Counted { value: 1 }));
}

#[test]
fn counter_stops_at_its_bounds() {
    let mut log = Log::default();
    log.execute(CoordinationCommand::Add { counter: name("hits"), by: i64::MAX })
        .unwrap();

    let result = log.execute(CoordinationCommand::Add { counter: name("hits"), by: 1 });

    assert_eq!(result, Err(CoordinationError::Overflow { counter: name("hits") }));
    assert_eq!(log.state.counter(&name("hits")).value, i64::MAX);
}

#[test]
fn variable_is_written_only_at_the_version_expected() {
    let mut log = Log::default();
    let first_version = log.expect_version(write("one", Some(0)));
    assert!(matches!(
        log.execute(write("two", Some(0))),
        Err(CoordinationError::VersionConflict { version, .. }) if version == first_version
    ));
    let second_version = log.expect_version(write("two", Some(first_version)));
    let stale_erase =
        CoordinationCommand::Erase { variable: name("mode"), expected: Some(first_version) };

    assert!(matches!(
        log.execute(stale_erase),
        Err(CoordinationError::VersionConflict { version, .. }) if version == second_version
    ));
    let current_erase =
        CoordinationCommand::Erase { variable: name("mode"), expected: Some(second_version) };
    assert_eq!(log.execute(current_erase), Ok(CoordinationResponse::Erased));
    assert!(
        log.expect_version(write("three", Some(0))) > second_version,
        "a version is never reused"
    );
}

#[test]
fn variable_keeps_its_history() {
    let mut log = Log::default();
    for number in 0..=Variable::HISTORY + 1 {
        log.execute(write(&number.to_string(), None)).unwrap();
    }

    let variable = log.state.variable(&name("mode")).unwrap();
    let history: Vec<_> = variable.before.iter().map(|entry| entry.value.clone()).collect();
    let expected: Vec<_> = (1..=Variable::HISTORY).map(|number| number.to_string()).collect();
    assert_eq!((history, variable.last.value.as_str()), (expected, "11"));
    let result = log.execute(write(&"x".repeat(Variable::MAX_LEN + 1), None));
    assert!(matches!(result, Err(CoordinationError::TooLarge { .. })));
}

#[test]
fn state_round_trips() {
    let mut log = Log::default();
    log.execute(acquire("a", true)).unwrap();
    log.execute(acquire("b", true)).unwrap();
    log.execute(CoordinationCommand::Add { counter: name("hits"), by: -1 })
        .unwrap();
    log.execute(write("one", None)).unwrap();

    let bytes = wire::to_bytes(&log.state).unwrap();
    assert_eq!(wire::from_bytes::<Coordination>(&bytes).unwrap(), log.state);
}
