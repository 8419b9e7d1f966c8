//! Variables, counters and questions: versions, rules, bounds.

use covey_types::{ids::NodeId, wire};

use super::{Log, NODE, acquire, name, register, write};
use crate::coordination::{
    Coordination, CoordinationCommand, CoordinationError, CoordinationResponse, ValueRule, Variable,
};

#[test]
fn variable_keeps_its_rule_and_its_writers() {
    let other = NodeId([2; 32]);
    let mut log = Log::default();
    let unfit = Err(CoordinationError::InvalidValue { variable: name("mode") });
    let rule = || ValueRule::Integer { min: 1, max: 9 };
    assert_eq!(log.execute(register("10", rule(), &[])), unfit);
    assert_eq!(
        log.execute(register("5", ValueRule::Integer { min: 2, max: 1 }, &[])),
        Err(CoordinationError::InvalidTerms)
    );
    log.execute(register("5", rule(), &[NODE])).unwrap();

    assert!(matches!(
        log.execute(register("6", rule(), &[])),
        Err(CoordinationError::VersionConflict { .. })
    ));
    assert_eq!(log.execute(write("ten", None)), unfit);
    let stranger = Err(CoordinationError::NotWriter { variable: name("mode") });
    assert_eq!(log.as_node(other, write("6", None)), stranger);
    let erase = CoordinationCommand::Erase { variable: name("mode"), expected: None };
    assert_eq!(log.as_node(other, erase), stranger);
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
fn watcher_gets_every_write_or_a_gap() {
    let mut log = Log::default();
    let made = log.version(write("0", None));
    let versions: Vec<_> = (1..=Variable::HISTORY)
        .map(|number| log.version(write(&number.to_string(), None)))
        .collect();
    let since = |log: &Log, version| {
        let (writes, whole) = log.state.variable(&name("mode")).unwrap().writes_since(version);
        (writes.len(), whole)
    };

    assert_eq!(since(&log, made), (Variable::HISTORY, true));
    assert_eq!(since(&log, *versions.last().unwrap()), (0, true));
    log.execute(write("late", None)).unwrap();
    assert_eq!(since(&log, made), (Variable::HISTORY + 1, true));
    log.execute(write("later", None)).unwrap();
    assert_eq!(since(&log, made), (Variable::HISTORY + 1, false), "the first after it is gone");
    log.execute(CoordinationCommand::Erase { variable: name("mode"), expected: None }).unwrap();
    let second = log.version(write("second", None));
    assert_eq!(since(&log, versions[0]), (1, false), "it was away meanwhile");
    assert_eq!(since(&log, second), (0, true));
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
    log.execute(CoordinationCommand::Reopen { question: name("leader") }).unwrap();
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
    let most = Coordination::MAX_BYTES / Variable::MAX_LEN;
    for number in 0..most {
        log.execute(set(number)).unwrap();
    }

    let full = CoordinationError::OutOfSpace { capacity: Coordination::MAX_BYTES };
    assert_eq!(log.execute(set(most)), Err(full));
    log.execute(CoordinationCommand::Erase { variable: name("v0"), expected: None }).unwrap();
    assert!(matches!(log.execute(set(most)), Ok(CoordinationResponse::Wrote { .. })));
}

#[test]
fn removed_counter_restarts_at_zero() {
    let mut log = Log::default();
    log.execute(CoordinationCommand::Add { counter: name("hits"), by: 5 }).unwrap();

    assert_eq!(
        log.execute(CoordinationCommand::Discard { counter: name("hits") }),
        Ok(CoordinationResponse::Erased)
    );

    assert_eq!(log.state.counters().count(), 0);
    let again = log.execute(CoordinationCommand::Add { counter: name("hits"), by: 1 });
    assert_eq!(again, Ok(CoordinationResponse::Counted { value: 1 }));
}

#[test]
fn counter_stops_at_its_bounds() {
    let mut log = Log::default();
    log.execute(CoordinationCommand::Add { counter: name("hits"), by: i64::MAX }).unwrap();

    let over = log.execute(CoordinationCommand::Add { counter: name("hits"), by: 1 });

    assert_eq!(over, Err(CoordinationError::Overflow { counter: name("hits") }));
    assert_eq!(log.state.counter(&name("hits")).value, i64::MAX);
}

#[test]
fn variable_is_written_only_at_the_version_expected() {
    let mut log = Log::default();
    let made = log.version(write("one", Some(0)));
    assert!(matches!(
        log.execute(write("two", Some(0))),
        Err(CoordinationError::VersionConflict { version, .. }) if version == made
    ));
    let next = log.version(write("two", Some(made)));
    let old = CoordinationCommand::Erase { variable: name("mode"), expected: Some(made) };

    assert!(matches!(
        log.execute(old),
        Err(CoordinationError::VersionConflict { version, .. }) if version == next
    ));
    let gone = CoordinationCommand::Erase { variable: name("mode"), expected: Some(next) };
    assert_eq!(log.execute(gone), Ok(CoordinationResponse::Erased));
    assert!(log.version(write("three", Some(0))) > next, "a version never comes again");
}

#[test]
fn variable_keeps_its_history() {
    let mut log = Log::default();
    for number in 0..=Variable::HISTORY + 1 {
        log.execute(write(&number.to_string(), None)).unwrap();
    }

    let variable = log.state.variable(&name("mode")).unwrap();
    let before: Vec<_> = variable.before.iter().map(|written| written.value.clone()).collect();
    let expected: Vec<_> = (1..=Variable::HISTORY).map(|number| number.to_string()).collect();
    assert_eq!((before, variable.last.value.as_str()), (expected, "11"));
    let long = log.execute(write(&"x".repeat(Variable::MAX_LEN + 1), None));
    assert!(matches!(long, Err(CoordinationError::TooLarge { .. })));
}

#[test]
fn state_round_trips() {
    let mut log = Log::default();
    log.execute(acquire("a", true)).unwrap();
    log.execute(acquire("b", true)).unwrap();
    log.execute(CoordinationCommand::Add { counter: name("hits"), by: -1 }).unwrap();
    log.execute(write("one", None)).unwrap();

    let bytes = wire::to_bytes(&log.state).unwrap();
    assert_eq!(wire::from_bytes::<Coordination>(&bytes).unwrap(), log.state);
}
