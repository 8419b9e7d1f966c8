//! Counters that merge.

use covey_state::coordination::CoordinationError;

use super::{name, site::TestNode};
use crate::{
    crdt::{CrdtCommand, CrdtState},
    records::CounterEntry,
};

#[test]
fn counter_sums_the_changes_of_both_sides() {
    let mut one = TestNode::new(1);
    let mut two = TestNode::new(2);

    one.add(5).unwrap();
    two.add(-7).unwrap();
    two.add(3).unwrap();
    one.sync();
    two.sync();
    one.merge_from(&two);
    two.merge_from(&one);

    assert_eq!((one.counter(), two.counter()), (1, 1));
}

#[test]
fn unsynced_change_is_visible_to_its_writer_only() {
    let mut one = TestNode::new(1);
    let mut two = TestNode::new(2);

    assert_eq!(one.add(2), Ok(2));
    assert_eq!(one.add(2), Ok(4));
    two.merge_from(&one);

    assert_eq!((one.counter(), two.counter()), (4, 0));
}

/// C2: a change that a power cut undoes was never published, so later changes are counted once.
#[test]
fn power_cut_loses_only_unpublished_changes() {
    let mut one = TestNode::new(1);
    let mut two = TestNode::new(2);
    one.add(10).unwrap();
    one.sync();
    one.add(5).unwrap();
    two.merge_from(&one);

    one.lose_power();
    one.add(1).unwrap();
    one.sync();
    two.merge_from(&one);
    one.merge_from(&two);

    assert_eq!((one.counter(), two.counter()), (11, 11));
}

/// C1.
#[test]
fn node_with_an_empty_disk_adds_to_its_lost_counts() {
    let mut one = TestNode::new(1);
    let mut two = TestNode::new(2);
    one.add(10).unwrap();
    one.sync();
    two.merge_from(&one);

    let mut later = TestNode::on(1, super::site::Disk::default(), one.wall + 1_000);
    later.add(1).unwrap();
    later.sync();
    two.merge_from(&later);
    later.merge_from(&two);
    later.add(1).unwrap();
    later.sync();
    two.merge_from(&later);

    assert_eq!((later.counter(), two.counter()), (12, 12));
}

/// C1 also holds if the node rejoins within one incarnation and gets its earlier counts from peers.
#[test]
fn rejoined_node_adds_to_its_earlier_counts() {
    let mut one = TestNode::new(1);
    let mut two = TestNode::new(2);
    one.add(10).unwrap();
    one.sync();
    two.merge_from(&one);

    one.reset_for_new_cluster();
    one.sync();
    one.merge_from(&two);
    one.sync();
    one.lose_power();
    one.add(1).unwrap();
    one.sync();
    two.merge_from(&one);

    assert_eq!((one.counter(), two.counter()), (11, 11));
}

#[test]
fn counts_replicate_during_and_after_a_wrong_clock() {
    let mut one = TestNode::new(1);
    let mut two = TestNode::new(2);
    one.wall += 3_600_000;
    one.add(10).unwrap();
    one.sync();
    two.merge_from(&one);
    assert_eq!(two.counter(), 10);

    let mut later = TestNode::on(1, one.disk.clone(), 2_000);
    later.add(5).unwrap();
    later.sync();
    two.merge_from(&later);

    assert_eq!((later.counter(), two.counter()), (15, 15));
}

#[test]
fn counter_overflow_is_refused() {
    let mut one = TestNode::new(1);
    one.add(i64::MAX).unwrap();

    assert_eq!(one.add(1), Err(CoordinationError::Overflow { counter: name("hits") }));
    assert_eq!(one.add(-1), Ok(i128::from(i64::MAX) - 1));
}

#[test]
fn sides_that_overflow_only_together_are_still_summed() {
    let mut one = TestNode::new(1);
    let mut two = TestNode::new(2);
    one.add(i64::MAX).unwrap();
    two.add(i64::MAX).unwrap();
    two.sync();

    one.merge_from(&two);

    assert_eq!(one.counter(), 2 * i128::from(i64::MAX));
    assert!(one.add(1).is_err() && one.add(-1).is_err());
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
    let mut one = TestNode::new(1);
    let add = |n: usize| CrdtCommand::Count { counter: name(&format!("c{n}")), by: 1 };
    assert!((0..CrdtState::CAPACITY).all(|n| one.ask(add(n)).is_ok()));

    let refused = one.ask(add(CrdtState::CAPACITY));

    assert_eq!(refused, Err(CoordinationError::Full { capacity: CrdtState::CAPACITY }));
    assert!(one.ask(add(0)).is_ok());
}
