//! CRDT variables, and local variables.

use covey_cluster_logic::coordination::{
    CoordinationError, MergeStrategy, ValueRule, Variable, VariableTerms,
};
use covey_types::{ids::NodeId, scope::ReplicationScope};

use super::{
    name,
    site::{TestNode, write},
};
use crate::{
    crdt::{CrdtCommand, CrdtScope, CrdtState, VariableCommand},
    outbox::CrdtOutcome,
    records::{MergeTerms, SharedValue, VariableEntry},
};

#[test]
fn causally_later_write_supersedes_on_every_node() {
    let (mut first, mut second) = pair(MergeStrategy::KeepAll);
    second.set("two");
    exchange(&mut first, &mut second);

    assert_eq!((first.value(), second.value()), (Some("two".to_owned()), Some("two".to_owned())));
}

#[test]
fn concurrent_writes_are_resolved_by_the_strategy() {
    for (strategy, sides, expected) in [
        (MergeStrategy::LastWriteWins, ["9", "10"], Some("10")),
        (MergeStrategy::Max, ["10", "9"], Some("10")),
        (MergeStrategy::Min, ["9", "10"], Some("9")),
        (MergeStrategy::Max, ["9", "text"], Some("text")),
        (MergeStrategy::Union, ["[1,\"a\"]", "[2,1]"], Some("[\"a\",1,2]")),
        (MergeStrategy::KeepAll, ["a", "b"], None),
    ] {
        let (mut first, mut second) = pair(strategy);
        first.set(sides[0]);
        second.wall += 100;
        second.set(sides[1]);
        exchange(&mut first, &mut second);

        assert_eq!(first.value().as_deref(), expected, "{strategy:?}");
        assert_eq!(first.merged_value(), second.merged_value(), "{strategy:?}");
        assert_eq!(first.values().len(), 2, "{strategy:?}");
    }
}

#[test]
fn write_after_a_conflict_resolves_it() {
    let (mut first, mut second) = pair(MergeStrategy::KeepAll);
    first.set("a");
    second.set("b");
    exchange(&mut first, &mut second);

    second.set("c");
    exchange(&mut first, &mut second);

    assert_eq!((first.values(), second.values()), (vec!["c".to_owned()], vec!["c".to_owned()]));
}

#[test]
fn strategies_are_order_independent() {
    let values = ["3", "[1]", "10", "-2", "text", "[\"b\",1]"];
    for strategy in MergeStrategy::MERGING {
        let expected = strategy.merge(&values);
        let mut rotated = values;
        for _ in 0..values.len() {
            rotated.rotate_left(1);
            if strategy != MergeStrategy::LastWriteWins {
                assert_eq!(strategy.merge(&rotated), expected, "{strategy:?}");
            }
        }
    }
}

#[test]
fn removal_deletes_only_observed_writes() {
    for (strategy, expected) in
        [(MergeStrategy::LastWriteWins, None), (MergeStrategy::Max, Some("7"))]
    {
        let (mut first, mut second) = pair(strategy);
        first.set("7");
        second.wall += 100;
        second.erase();
        assert_eq!(second.value(), None);
        exchange(&mut first, &mut second);

        assert_eq!(first.value().as_deref(), expected, "{strategy:?}");
        assert_eq!(second.value().as_deref(), expected, "{strategy:?}");
    }
}

/// A variable that was removed while a node was away does not return with the node.
#[test]
fn removed_variable_is_not_resurrected_by_a_returning_node() {
    let (mut first, mut second) = pair(MergeStrategy::Max);
    let mut absent_node = TestNode::new(3);
    absent_node.merge_from(&second);
    let old_entries = absent_node.published();
    first.erase();
    exchange(&mut first, &mut second);

    first.merge_entries(old_entries);
    absent_node.merge_from(&first);

    assert_eq!((first.value(), second.value(), absent_node.value()), (None, None, None));
    first.register("second", MergeStrategy::Max);
    exchange(&mut first, &mut second);
    assert_eq!(second.value().as_deref(), Some("second"));
}

#[test]
fn superseded_write_is_withdrawn_by_its_writer() {
    let (mut first, mut second) = pair(MergeStrategy::LastWriteWins);
    second.set(&"x".repeat(1_000));
    exchange(&mut first, &mut second);

    let write_count = |node: &TestNode| {
        let is_written = |value: &SharedValue| matches!(value, SharedValue::Variable(entry) if matches!(**entry, VariableEntry::Write(_)));
        node.published()
            .iter()
            .filter(|(_, _, value)| is_written(value))
            .count()
    };

    assert_eq!((write_count(&first), write_count(&second)), (1, 1));
}

/// A writer continues its count after a withdrawal. If it restarted at zero, a remote write that
/// had seen the first value would seem to have seen the next.
#[test]
fn writer_keeps_its_sequence_after_a_withdrawal() {
    let (mut first, mut second) = pair(MergeStrategy::KeepAll);
    let mut third = TestNode::new(3);
    third.merge_from(&first);
    third.set("three, which knew of one's first");
    third.sync();
    second.set("two");
    exchange(&mut first, &mut second);

    first.set("one again");
    exchange(&mut first, &mut second);
    first.merge_from(&third);

    let expected = vec!["one again".to_owned(), "three, which knew of one's first".to_owned()];
    assert_eq!(first.values(), expected);
}

#[test]
fn version_grows_with_every_received_write() {
    let (mut first, mut second) = pair(MergeStrategy::LastWriteWins);
    let first_version = first.version();
    let conflict =
        Err(CoordinationError::VersionConflict { variable: name("mode"), version: first_version });
    assert_eq!(first.apply(write("no", Some(first_version + 1))), conflict);

    let second_version = first.apply(write("yes", Some(first_version))).unwrap();
    second.set("beside");
    exchange(&mut first, &mut second);

    assert!(second_version > first_version && first.version() > second_version);
    assert_eq!(first.version(), second.version());
}

#[test]
fn terms_replicate_with_the_variable() {
    let mut first = TestNode::new(1);
    let mut second = TestNode::new(2);
    let terms =
        VariableTerms { rule: ValueRule::Integer { min: 1, max: 9 }, writers: [first.me].into() };
    let merge = MergeTerms { terms, strategy: MergeStrategy::Max };
    first
        .apply(VariableCommand::Register { value: "5".to_owned(), merge })
        .unwrap();
    exchange(&mut first, &mut second);

    assert_eq!(
        first.apply(write("ten", None)),
        Err(CoordinationError::InvalidValue { variable: name("mode") })
    );
    assert_eq!(
        second.apply(write("6", None)),
        Err(CoordinationError::NotWriter { variable: name("mode") })
    );
    assert!(first.apply(write("6", None)).is_ok());
}

#[test]
fn write_that_the_merge_strategy_cannot_handle_is_refused() {
    let mut first = TestNode::new(1);
    let register = |value: &str, rule, strategy| {
        let merge =
            MergeTerms { terms: VariableTerms { rule, ..VariableTerms::default() }, strategy };
        VariableCommand::Register { value: value.to_owned(), merge }
    };
    let invalid_value = Err(CoordinationError::InvalidValue { variable: name("mode") });
    let max_len = Variable::MAX_LEN;

    assert_eq!(
        first.apply(register("no array", ValueRule::Text, MergeStrategy::Union)),
        invalid_value
    );
    assert_eq!(
        first.apply(register("true", ValueRule::Boolean, MergeStrategy::Union)),
        Err(CoordinationError::InvalidTerms)
    );
    assert_eq!(
        first.apply(register("a", ValueRule::Text, MergeStrategy::Consensus)),
        Err(CoordinationError::InvalidTerms)
    );
    let large = register(&"x".repeat(max_len + 1), ValueRule::Text, MergeStrategy::KeepAll);
    let too_large = Err(CoordinationError::TooLarge { bytes: max_len + 1, capacity: max_len });
    assert_eq!(first.apply(large), too_large);
}

#[test]
fn values_share_one_size_limit() {
    let mut first = TestNode::new(1);
    let value = "x".repeat(Variable::MAX_LEN);
    let first_rejected = (0..=256).find(|n| {
        let variable = name(&format!("v{n}"));
        let command = write(&value, None);
        first
            .execute(CrdtCommand::Variable { variable, reach: CrdtScope::Global, command })
            .is_err()
    });

    assert_eq!(first_rejected, Some(256));
}

#[test]
fn local_variable_is_not_replicated() {
    let mut first = TestNode::new(1);
    let mut second = TestNode::new(2);
    let result = first.local(write("mine", None));
    let Ok(CrdtOutcome::Wrote { version }) = result else {
        panic!("{result:?}")
    };
    first.sync();
    second.merge_from(&first);
    first.lose_power();

    assert_eq!(first.local_value().map(|variable| variable.value.as_str()), Some("mine"));
    assert_eq!(second.local_value(), None);
    let stale_result = first.local(write("again", Some(version + 1)));
    assert_eq!(
        stale_result,
        Err(CoordinationError::VersionConflict { variable: name("own"), version })
    );
    assert!(first.local(write("again", Some(version))).is_ok());
    assert_eq!(first.local(VariableCommand::Erase { expected: None }), Ok(CrdtOutcome::Erased));
    assert_eq!(first.local_value(), None);
}

#[test]
fn name_has_one_scope_on_a_node() {
    let mut first = TestNode::new(1);
    first.set("global");
    first.local(write("local", None)).unwrap();
    let write_command = |variable, reach| CrdtCommand::Variable {
        variable: name(variable),
        reach,
        command: write("other", None),
    };
    let scope_error = |text, scope| Err(CoordinationError::OtherScope { name: name(text), scope });

    assert_eq!(
        first.execute(write_command("mode", CrdtScope::Local)),
        scope_error("mode", ReplicationScope::Global)
    );
    assert_eq!(
        first.execute(write_command("own", CrdtScope::Global)),
        scope_error("own", ReplicationScope::Local)
    );
}

#[test]
fn removed_variable_does_not_count_against_the_limit() {
    let mut first = TestNode::new(1);
    let mut second = TestNode::new(2);
    let set = |number: usize| CrdtCommand::Variable {
        variable: name(&format!("v{number}")),
        reach: CrdtScope::Global,
        command: write("1", None),
    };
    let full = Err(CoordinationError::Full { capacity: CrdtState::CAPACITY });
    first.set("1");
    for number in 1..CrdtState::CAPACITY {
        first.execute(set(number)).unwrap();
        first.sync();
    }
    second.merge_from(&first);
    assert_eq!(first.execute(set(0)), full);

    second.erase();
    exchange(&mut first, &mut second);

    assert_eq!(first.crdt.variables().count(), CrdtState::CAPACITY - 1);
    first.lose_power();
    for node in [&mut first, &mut second] {
        node.execute(set(0)).unwrap();
        assert_eq!(node.apply(write("again", None)).err(), full.clone().err());
    }
}

/// Returns two nodes that both have the variable, as created by the first node.
fn pair(strategy: MergeStrategy) -> (TestNode, TestNode) {
    let mut first = TestNode::new(1);
    let mut second = TestNode::new(2);
    first.register(if strategy == MergeStrategy::Union { "[]" } else { "0" }, strategy);
    exchange(&mut first, &mut second);
    assert_eq!(first.merged_value().map(|merged| merged.writes[0].0.node), Some(NodeId([1; 32])));
    (first, second)
}

/// Syncs both disks and exchanges all changes until nothing is pending.
fn exchange(first: &mut TestNode, second: &mut TestNode) {
    for _ in 0..3 {
        first.sync();
        second.sync();
        first.merge_from(second);
        second.merge_from(first);
    }
}
