//! Slots of the bulkhead, and its queue.

use std::time::Duration;

use super::SimRng;
use crate::call_limits::{Bulkhead, BulkheadEntry, BulkheadFull, BulkheadRule};

const RULE: BulkheadRule = BulkheadRule { concurrency: 2, queue: 2, wait: Duration::from_secs(1) };

#[test]
fn calls_beyond_slots_and_queue_are_refused() {
    let mut bulkhead = Bulkhead::default();

    let results: Vec<_> = (0..5).map(|number| bulkhead.enter(&RULE, || number)).collect();

    assert_eq!(results[..2], [Ok(BulkheadEntry::Runs), Ok(BulkheadEntry::Runs)]);
    assert!(
        results[2..4]
            .iter()
            .all(|results| matches!(results, Ok(BulkheadEntry::Waits(_))))
    );
    assert_eq!(results[4], Err(BulkheadFull { running: 2, queued: 2 }));
}

#[test]
fn queue_is_first_in_first_out() {
    let mut bulkhead = full_bulkhead();

    bulkhead.leave();
    bulkhead.leave();
    let next: Vec<u32> = std::iter::from_fn(|| bulkhead.advance(&RULE)).collect();

    assert_eq!(next, [2, 3]);
    assert_eq!(bulkhead.counts(), (2, 0));
}

#[test]
fn cancelled_call_leaves_the_queue() {
    let mut bulkhead = full_bulkhead();
    bulkhead.cancel(foreign_ticket(&mut bulkhead.clone()));
    let Ok(BulkheadEntry::Waits(ticket)) = bulkhead.enter(&BulkheadRule { queue: 9, ..RULE }, || 9)
    else {
        panic!("it waits")
    };

    assert!(bulkhead.cancel(ticket));
    assert!(!bulkhead.cancel(ticket), "it is gone");

    assert_eq!(bulkhead.counts(), (2, 2));
}

/// A new call does not overtake queued calls, even after a slot was added.
#[test]
fn wider_bulkhead_admits_queued_calls_first() {
    let wide = BulkheadRule { concurrency: 4, ..RULE };
    let mut bulkhead = full_bulkhead();
    bulkhead.cancel(foreign_ticket(&mut bulkhead.clone()));

    assert_eq!(bulkhead.enter(&wide, || 7), Err(BulkheadFull { running: 2, queued: 2 }));
    assert_eq!((bulkhead.advance(&wide), bulkhead.advance(&wide)), (Some(2), Some(3)));

    assert!(bulkhead.enter(&RULE, || 7).is_ok(), "the queue has room again");
}

/// Q4 against a model, for any order of inputs.
#[test]
fn bulkhead_never_exceeds_its_limit_for_every_seed() {
    for seed in 1..=200 {
        let mut rng = SimRng(seed);
        let mut bulkhead = Bulkhead::default();
        let mut running = 0_u32;
        let mut queue = Vec::new();
        let mut number = 0_u32;
        for _ in 0..400 {
            match rng.below(3) {
                0 => {
                    number += 1;
                    match bulkhead.enter(&RULE, || number) {
                        Ok(BulkheadEntry::Runs) => running += 1,
                        Ok(BulkheadEntry::Waits(ticket)) => queue.push((ticket, number)),
                        Err(_) => assert_eq!(queue.len(), 2, "seed {seed}"),
                    }
                }
                1 if running > 0 => {
                    bulkhead.leave();
                    running -= 1;
                    while let Some(next) = bulkhead.advance(&RULE) {
                        assert_eq!(queue.remove(0).1, next, "seed {seed}: in FIFO order");
                        running += 1;
                    }
                }
                _ if !queue.is_empty() => {
                    let index = usize::try_from(rng.below(queue.len() as u64)).unwrap();
                    assert!(bulkhead.cancel(queue.remove(index).0), "seed {seed}");
                }
                _ => {}
            }
            assert!(running <= 2 && queue.len() <= 2, "seed {seed}");
            assert_eq!(bulkhead.counts(), (running, u32::try_from(queue.len()).unwrap()));
        }
    }
}

/// Returns a bulkhead with two running and two queued calls.
fn full_bulkhead() -> Bulkhead<u32> {
    let mut bulkhead = Bulkhead::default();
    for number in 0..4 {
        bulkhead.enter(&RULE, || number).unwrap();
    }
    bulkhead
}

/// Queues a call in `bulkhead` and returns its ticket. Tests pass a clone, to obtain a ticket that
/// the original never issued.
fn foreign_ticket(bulkhead: &mut Bulkhead<u32>) -> crate::call_limits::QueueTicket {
    match bulkhead.enter(&BulkheadRule { queue: 9, ..RULE }, || 9) {
        Ok(BulkheadEntry::Waits(ticket)) => ticket,
        other => panic!("{other:?}"),
    }
}
