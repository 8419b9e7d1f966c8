//! CRDT variables, and local variables.

use covey_state::coordination::{
    CoordinationError, MergeStrategy, ValueRule, Variable, VariableTerms,
};
use covey_types::{ids::NodeId, scope::ReplicationScope};

use super::{
    name,
    site::{TestNode, write},
};
use crate::{
    crdt::{CrdtCommand, CrdtScope, VariableCommand},
    outbox::CrdtOutcome,
    records::{MergeTerms, SharedValue, VariableEntry},
};

#[test]
fn causally_later_write_supersedes_on_every_node() {
    let (mut one, mut two) = pair(MergeStrategy::KeepAll);
    two.set("two");
    exchange(&mut one, &mut two);

    assert_eq!((one.value(), two.value()), (Some("two".to_owned()), Some("two".to_owned())));
}

#[test]
fn concurrent_writes_are_resolved_by_the_strategy() {
    for (strategy, sides, merged) in [
        (MergeStrategy::LastWriteWins, ["9", "10"], Some("10")),
        (MergeStrategy::Max, ["10", "9"], Some("10")),
        (MergeStrategy::Min, ["9", "10"], Some("9")),
        (MergeStrategy::Max, ["9", "text"], Some("text")),
        (MergeStrategy::Union, ["[1,\"a\"]", "[2,1]"], Some("[\"a\",1,2]")),
        (MergeStrategy::KeepAll, ["a", "b"], None),
    ] {
        let (mut one, mut two) = pair(strategy);
        one.set(sides[0]);
        two.wall += 100;
        two.set(sides[1]);
        exchange(&mut one, &mut two);

        assert_eq!(one.value().as_deref(), merged, "{strategy:?}");
        assert_eq!(one.reading(), two.reading(), "{strategy:?}");
        assert_eq!(one.values().len(), 2, "{strategy:?}");
    }
}

#[test]
fn write_after_a_conflict_resolves_it() {
    let (mut one, mut two) = pair(MergeStrategy::KeepAll);
    one.set("a");
    two.set("b");
    exchange(&mut one, &mut two);

    two.set("c");
    exchange(&mut one, &mut two);

    assert_eq!((one.values(), two.values()), (vec!["c".to_owned()], vec!["c".to_owned()]));
}

#[test]
fn strategies_are_order_independent() {
    let values = ["3", "[1]", "10", "-2", "text", "[\"b\",1]"];
    for strategy in MergeStrategy::MERGING {
        let merged = strategy.merge(&values);
        let mut turned = values;
        for _ in 0..values.len() {
            turned.rotate_left(1);
            if strategy != MergeStrategy::LastWriteWins {
                assert_eq!(strategy.merge(&turned), merged, "{strategy:?}");
            }
        }
    }
}

#[test]
fn removal_deletes_only_observed_writes() {
    for (strategy, left) in [(MergeStrategy::LastWriteWins, None), (MergeStrategy::Max, Some("7"))]
    {
        let (mut one, mut two) = pair(strategy);
        one.set("7");
        two.wall += 100;
        two.erase();
        assert_eq!(two.value(), None);
        exchange(&mut one, &mut two);

        assert_eq!(one.value().as_deref(), left, "{strategy:?}");
        assert_eq!(two.value().as_deref(), left, "{strategy:?}");
    }
}

/// A variable that was removed while a node was away does not return with the node.
#[test]
fn removed_variable_is_not_resurrected_by_a_returning_node() {
    let (mut one, mut two) = pair(MergeStrategy::Max);
    let mut away = TestNode::new(3);
    away.merge_from(&two);
    let old = away.published();
    one.erase();
    exchange(&mut one, &mut two);

    one.merge_entries(old);
    away.merge_from(&one);

    assert_eq!((one.value(), two.value(), away.value()), (None, None, None));
    one.register("second", MergeStrategy::Max);
    exchange(&mut one, &mut two);
    assert_eq!(two.value().as_deref(), Some("second"));
}

#[test]
fn superseded_write_is_withdrawn_by_its_writer() {
    let (mut one, mut two) = pair(MergeStrategy::LastWriteWins);
    two.set(&"x".repeat(1_000));
    exchange(&mut one, &mut two);

    let held = |node: &TestNode| {
        let is_written = |value: &SharedValue| matches!(value, SharedValue::Variable(is_written) if matches!(**is_written, VariableEntry::Write(_)));
        node.published().iter().filter(|(_, _, value)| is_written(value)).count()
    };

    assert_eq!((held(&one), held(&two)), (1, 1));
}

/// A writer continues its count after a withdrawal. If it restarted at zero, a remote write that
/// had seen the first value would seem to have seen the next.
#[test]
fn writer_keeps_its_sequence_after_a_withdrawal() {
    let (mut one, mut two) = pair(MergeStrategy::KeepAll);
    let mut three = TestNode::new(3);
    three.merge_from(&one);
    three.set("three, which knew of one's first");
    three.sync();
    two.set("two");
    exchange(&mut one, &mut two);

    one.set("one again");
    exchange(&mut one, &mut two);
    one.merge_from(&three);

    let both = vec!["one again".to_owned(), "three, which knew of one's first".to_owned()];
    assert_eq!(one.values(), both);
}

#[test]
fn version_grows_with_every_received_write() {
    let (mut one, mut two) = pair(MergeStrategy::LastWriteWins);
    let first = one.version();
    let conflict =
        Err(CoordinationError::VersionConflict { variable: name("mode"), version: first });
    assert_eq!(one.apply(write("no", Some(first + 1))), conflict);

    let second = one.apply(write("yes", Some(first))).unwrap();
    two.set("beside");
    exchange(&mut one, &mut two);

    assert!(second > first && one.version() > second);
    assert_eq!(one.version(), two.version());
}

#[test]
fn terms_replicate_with_the_variable() {
    let mut one = TestNode::new(1);
    let mut two = TestNode::new(2);
    let terms =
        VariableTerms { rule: ValueRule::Integer { min: 1, max: 9 }, writers: [one.me].into() };
    let merge = MergeTerms { terms, strategy: MergeStrategy::Max };
    one.apply(VariableCommand::Register { value: "5".to_owned(), merge }).unwrap();
    exchange(&mut one, &mut two);

    assert_eq!(
        one.apply(write("ten", None)),
        Err(CoordinationError::InvalidValue { variable: name("mode") })
    );
    assert_eq!(
        two.apply(write("6", None)),
        Err(CoordinationError::NotWriter { variable: name("mode") })
    );
    assert!(one.apply(write("6", None)).is_ok());
}

#[test]
fn write_that_fits_no_strategy_is_refused() {
    let mut one = TestNode::new(1);
    let register = |value: &str, rule, strategy| {
        let merge =
            MergeTerms { terms: VariableTerms { rule, ..VariableTerms::default() }, strategy };
        VariableCommand::Register { value: value.to_owned(), merge }
    };
    let unfit = Err(CoordinationError::InvalidValue { variable: name("mode") });
    let most = Variable::MAX_LEN;

    assert_eq!(one.apply(register("no array", ValueRule::Text, MergeStrategy::Union)), unfit);
    assert_eq!(
        one.apply(register("true", ValueRule::Boolean, MergeStrategy::Union)),
        Err(CoordinationError::InvalidTerms)
    );
    assert_eq!(
        one.apply(register("a", ValueRule::Text, MergeStrategy::Consensus)),
        Err(CoordinationError::InvalidTerms)
    );
    let large = register(&"x".repeat(most + 1), ValueRule::Text, MergeStrategy::KeepAll);
    let refused = Err(CoordinationError::TooLarge { bytes: most + 1, capacity: most });
    assert_eq!(one.apply(large), refused);
}

#[test]
fn values_share_one_size_limit() {
    let mut one = TestNode::new(1);
    let value = "x".repeat(Variable::MAX_LEN);
    let full = (0..=256).find(|n| {
        let variable = name(&format!("v{n}"));
        let command = write(&value, None);
        one.ask(CrdtCommand::Variable { variable, reach: CrdtScope::Global, command }).is_err()
    });

    assert_eq!(full, Some(256));
}

#[test]
fn local_variable_is_not_replicated() {
    let mut one = TestNode::new(1);
    let mut two = TestNode::new(2);
    let made = one.local(write("mine", None));
    let Ok(CrdtOutcome::Wrote { version }) = made else { panic!("{made:?}") };
    one.sync();
    two.merge_from(&one);
    one.lose_power();

    assert_eq!(one.local_value().map(|it| it.value.as_str()), Some("mine"));
    assert_eq!(two.local_value(), None);
    let stale = one.local(write("again", Some(version + 1)));
    assert_eq!(stale, Err(CoordinationError::VersionConflict { variable: name("own"), version }));
    assert!(one.local(write("again", Some(version))).is_ok());
    assert_eq!(one.local(VariableCommand::Erase { expected: None }), Ok(CrdtOutcome::Erased));
    assert_eq!(one.local_value(), None);
}

#[test]
fn name_has_one_scope_on_a_node() {
    let mut one = TestNode::new(1);
    one.set("global");
    one.local(write("local", None)).unwrap();
    let ask = |variable, reach| CrdtCommand::Variable {
        variable: name(variable),
        reach,
        command: write("other", None),
    };
    let other = |text, scope| Err(CoordinationError::OtherScope { name: name(text), scope });

    assert_eq!(one.ask(ask("mode", CrdtScope::Local)), other("mode", ReplicationScope::Global));
    assert_eq!(one.ask(ask("own", CrdtScope::Global)), other("own", ReplicationScope::Local));
}

/// Returns two nodes that both have one write of the first.
fn pair(strategy: MergeStrategy) -> (TestNode, TestNode) {
    let mut one = TestNode::new(1);
    let mut two = TestNode::new(2);
    one.register(if strategy == MergeStrategy::Union { "[]" } else { "0" }, strategy);
    exchange(&mut one, &mut two);
    assert_eq!(one.reading().map(|it| it.writes[0].0.node), Some(NodeId([1; 32])));
    (one, two)
}

/// Syncs both disks and exchanges all changes until nothing is pending.
fn exchange(one: &mut TestNode, two: &mut TestNode) {
    for _ in 0..3 {
        one.sync();
        two.sync();
        one.merge_from(two);
        two.merge_from(one);
    }
}
