//! Planted bugs in clients and stewards: the invariants detect each.

use super::world::{MarketWorld, Planted, Storm};
use crate::harness::first_failure;

#[test]
fn retry_under_another_key_doubles_an_acknowledged_request() {
    let found = found(Planted::FreshNumbers);

    assert!(found.is_some_and(|why| why.contains("acknowledged")));
}

#[test]
fn steward_without_a_successor_leaves_auctions_open() {
    let found = found(Planted::NoSuccessor);

    assert!(found.is_some_and(|why| why.contains("ends")));
}

#[test]
fn local_clock_instead_of_entry_time_makes_nodes_diverge() {
    let found = found(Planted::OwnClock);

    assert!(found.is_some_and(|why| why.contains("alike")));
}

fn found(planted: Planted) -> Option<String> {
    let failure = first_failure(0..50, |seed| {
        let mut world =
            MarketWorld::new(seed, Storm { planted: Some(planted), ..Storm::everything() });
        world.mixed_traffic();
        world.run()?;
        world.all_is_over()
    });
    failure.map(|(_, why)| why)
}
