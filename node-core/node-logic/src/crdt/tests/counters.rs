//! Tests of CRDT counters.

use covey_cluster_logic::coordination::CoordinationError;

use super::{name, site::TestNode};
use crate::{
    crdt::{CrdtCommand, CrdtState},
    records::CounterEntry,
};

#[test]
fn counter_sums_the_changes_of_both_sides() {
    let mut first = TestNode::new(1);
    let mut second = TestNode::new(2);

    first.add(5).unwrap();
    second.add(-7).unwrap();
    second.add(3).unwrap();
    first.sync();
    second.sync();
    first.merge_from(&second);
    second.merge_from(&first);

    assert_eq!((first.counter(), second.counter()), (1, 1));
}

#[test]
fn unsynced_change_is_visible_to_its_writer_only() {
    let mut first = TestNode::new(1);
    let mut second = TestNode::new(2);

    assert_eq!(first.add(2), Ok(2));
    assert_eq!(first.add(2), Ok(4));
    second.merge_from(&first);

    assert_eq!((first.counter(), second.counter()), (4, 0));
}

/// C2: a change that a power cut undoes was never published, so later changes are counted once.
#[test]
fn power_cut_loses_only_unpublished_changes() {
    let mut first = TestNode::new(1);
    let mut second = TestNode::new(2);
    first.add(10).unwrap();
    first.sync();
    first.add(5).unwrap();
    second.merge_from(&first);

    first.lose_power();
    first.add(1).unwrap();
    first.sync();
    second.merge_from(&first);
    first.merge_from(&second);

    assert_eq!((first.counter(), second.counter()), (11, 11));
}

/// C1: a node that lost its disk is a new writer, so its new counts do not overwrite its lost ones.
#[test]
fn node_with_an_empty_disk_adds_to_its_lost_counts() {
    let mut first = TestNode::new(1);
    let mut second = TestNode::new(2);
    first.add(10).unwrap();
    first.sync();
    second.merge_from(&first);

    let mut reinstalled = TestNode::restore(1, super::site::Disk::default(), first.wall + 1_000);
    reinstalled.add(1).unwrap();
    reinstalled.sync();
    second.merge_from(&reinstalled);
    reinstalled.merge_from(&second);
    reinstalled.add(1).unwrap();
    reinstalled.sync();
    second.merge_from(&reinstalled);

    assert_eq!((reinstalled.counter(), second.counter()), (12, 12));
}

/// C1 also holds if the node rejoins within one incarnation and gets its earlier counts from peers.
#[test]
fn rejoined_node_adds_to_its_earlier_counts() {
    let mut first = TestNode::new(1);
    let mut second = TestNode::new(2);
    first.add(10).unwrap();
    first.sync();
    second.merge_from(&first);

    first.reset_for_new_cluster();
    first.sync();
    first.merge_from(&second);
    first.sync();
    first.lose_power();
    first.add(1).unwrap();
    first.sync();
    second.merge_from(&first);

    assert_eq!((first.counter(), second.counter()), (11, 11));
}

#[test]
fn counts_replicate_during_and_after_a_wrong_clock() {
    let mut first = TestNode::new(1);
    let mut second = TestNode::new(2);
    first.wall += 3_600_000;
    first.add(10).unwrap();
    first.sync();
    second.merge_from(&first);
    assert_eq!(second.counter(), 10);

    let mut restarted = TestNode::restore(1, first.disk.clone(), 2_000);
    restarted.add(5).unwrap();
    restarted.sync();
    second.merge_from(&restarted);

    assert_eq!((restarted.counter(), second.counter()), (15, 15));
}

#[test]
fn counter_overflow_is_refused() {
    let mut first = TestNode::new(1);
    first.add(i64::MAX).unwrap();

    assert_eq!(first.add(1), Err(CoordinationError::Overflow { counter: name("hits") }));
    assert_eq!(first.add(-1), Ok(i128::from(i64::MAX) - 1));
}

#[test]
fn sides_that_overflow_only_together_are_still_summed() {
    let mut first = TestNode::new(1);
    let mut second = TestNode::new(2);
    first.add(i64::MAX).unwrap();
    second.add(i64::MAX).unwrap();
    second.sync();

    first.merge_from(&second);

    assert_eq!(first.counter(), 2 * i128::from(i64::MAX));
    assert!(first.add(1).is_err() && first.add(-1).is_err());
}

#[test]
fn tally_is_limited_to_64_bits() {
    let full = CounterEntry { added: u64::MAX - 1, ..CounterEntry::default() };

    assert_eq!(full.change(1).map(|tally| tally.added), Some(u64::MAX));
    assert_eq!(full.change(2), None);
    assert_eq!(
        CounterEntry::default().change(i64::MIN).map(CounterEntry::value),
        Some(i64::MIN.into())
    );
}

#[test]
fn counter_beyond_the_maximum_number_is_refused() {
    let mut first = TestNode::new(1);
    let add = |n: usize| CrdtCommand::Count { counter: name(&format!("c{n}")), by: 1 };
    assert!((0..CrdtState::CAPACITY).all(|n| first.execute(add(n)).is_ok()));

    let result = first.execute(add(CrdtState::CAPACITY));

    assert_eq!(result, Err(CoordinationError::Full { capacity: CrdtState::CAPACITY }));
    assert!(first.execute(add(0)).is_ok());
}
