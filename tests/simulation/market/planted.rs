//! Planted bugs in clients and stewards: the invariants detect each.

use super::world::{FaultRates, MarketWorld, Planted};
use crate::harness::first_failure;

#[test]
fn retry_under_another_key_doubles_an_acknowledged_request() {
    let reason = first_violation(Planted::FreshNumbers);

    assert!(reason.is_some_and(|text| text.contains("acknowledged")));
}

#[test]
fn steward_without_a_successor_leaves_auctions_open() {
    let reason = first_violation(Planted::NoSuccessor);

    assert!(reason.is_some_and(|text| text.contains("ends")));
}

#[test]
fn local_clock_instead_of_entry_time_makes_nodes_diverge() {
    let reason = first_violation(Planted::OwnClock);

    assert!(reason.is_some_and(|text| text.contains("same state")));
}

fn first_violation(planted: Planted) -> Option<String> {
    let failure = first_failure(0..50, |seed| {
        let mut world = MarketWorld::new(
            seed,
            FaultRates { planted: Some(planted), ..FaultRates::everything() },
        );
        world.start_mixed_traffic();
        world.run()?;
        world.check_final_state()
    });
    failure.map(|(_, text)| text)
}
