//! Planted bugs: the invariants detect each within a few seeds.

use std::{ops::Range, time::Duration};

use covey_simulator::{
    World,
    fault::{Fault, Faults},
    invariant::{self, Violation},
    network::LinkQuality,
    planted::Planted,
    workload::Workload,
};

use crate::harness::{first_failure, run_while, settle_to, setup};

const SEEDS: Range<u64> = 0..10;

#[test]
fn missing_repair_breaks_convergence() {
    let failure =
        first_failure(SEEDS, |seed| storm(seed, Planted::NoRepair, invariant::converged::check));

    assert!(failure.is_some());
}

#[test]
fn surviving_loser_violates_one_instance() {
    let failure = first_failure(SEEDS, |seed| {
        storm(seed, Planted::LoserRunsOn, invariant::one_instance::check)
    });

    assert!(failure.is_some());
}

#[test]
fn early_acknowledgement_breaks_durability() {
    let failure = first_failure(SEEDS, |seed| {
        storm(seed, Planted::EarlyAcknowledgement, invariant::durable::check)
    });

    assert!(failure.is_some());
}

#[test]
fn range_that_skips_changes_breaks_contiguity() {
    let failure = first_failure(SEEDS, |seed| {
        let mut setup = setup(seed, 3);
        setup.link_quality = LinkQuality::STORM;
        let mut world = World::cluster(setup);
        world.plant(Planted::SkippedChanges);
        world.start_workload(Workload::new(seed));

        run_while(&mut world, Duration::from_secs(10), invariant::contiguous::check)
    });

    assert!(failure.is_some_and(|(_, reason)| reason.starts_with("contiguous")));
}

#[test]
fn cleanup_by_a_later_incarnation_violates_one_winner() {
    let failure = first_failure(SEEDS, |seed| {
        storm(seed, Planted::StaleCleanup, invariant::one_winner::check)
    });

    assert!(failure.is_some());
}

fn storm(seed: u64, planted: Planted, property: invariant::Invariant) -> Result<(), Violation> {
    let mut setup = setup(seed, 5);
    setup.link_quality = LinkQuality::FAIR;
    let mut world = World::cluster(setup);
    world.plant(planted);
    world.start_workload(Workload::new(seed));
    world.start_faults(Faults::new(seed, &[Fault::Partition, Fault::Kill]));
    world.run_for(Duration::from_secs(20));
    world.heal();

    settle_to(&mut world, Duration::from_secs(20), property)
}
