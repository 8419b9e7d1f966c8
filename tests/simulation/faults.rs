//! All faults at once, then none: the cluster must recover.

use std::time::Duration;

use covey_node_logic::Command;
use covey_simulator::{
    World,
    fault::{Fault, Faults},
    invariant::{self, Violation},
    network::LinkQuality,
    workload::Workload,
};

use crate::harness::{each_seed, run_while, settle, settle_to, setup};

/// Duration of the faults.
const FAULT_DURATION: Duration = Duration::from_secs(30);
/// Time to recover: six seconds of a stale view, dial backoff, and ten rounds of anti-entropy.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum stream messages per second of five settled nodes: heartbeats and echoes in each of the
/// 20 directions, and one anti-entropy exchange per node and second.
const QUIET_MESSAGES_PER_S: u64 = 600;

#[test]
fn cluster_recovers_from_every_fault_for_every_seed() {
    each_seed("faults::cluster_recovers_from_every", 0..1_000, |seed| storm(seed, 5, &Fault::ALL));
}

#[test]
fn small_and_large_clusters_recover_too() {
    each_seed("faults::small_and_large", 0..1_000, |seed| {
        let machines = [2, 3, 8, 12];
        let pick = usize::try_from(seed % 4).unwrap();
        storm(seed, machines[pick], &Fault::ALL)
    });
}

#[test]
fn cluster_settles_without_a_member_that_never_comes_back() {
    each_seed("faults::cluster_settles", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 5));
        world.start_workload(Workload::new(seed));
        world.start_faults(Faults::new(seed, &[Fault::Partition, Fault::Storm]));
        world.run_for(Duration::from_secs(10));

        world.heal();
        world.power_off(4);
        // Every node detects the death at a different time.
        world.rest();
        world.run_for(Duration::from_secs(15));

        // An agent whose state was not in sync at that moment waits for a person.
        for agent in world.node(0).unwrap().agents() {
            let node = world.node(0).unwrap();
            let has_state = node.spec(&agent.id).is_some_and(|spec| spec.handoff.state);
            if has_state && agent.should_run {
                let command = Command::AcceptDataLoss { name: agent.id };
                let _refused_unless_waiting = world.ask(0, command);
            }
        }

        // A node that was cut off at that moment gives the member a minute to return.
        settle_to(&mut world, SETTLE_TIMEOUT + Duration::from_mins(1), |world| {
            invariant::converged::check(world)?;
            invariant::one_winner::check(world)?;
            invariant::one_instance::check(world)
        })
    });
}

#[test]
fn settled_cluster_is_quiet() {
    each_seed("faults::settled", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 5));
        world.start_workload(Workload::new(seed));
        world.run_for(Duration::from_secs(10));
        settle(&mut world, SETTLE_TIMEOUT)?;

        let before = world.sent;
        world.run_for(Duration::from_secs(10));

        let rate = (world.sent - before) / 10;
        if rate > QUIET_MESSAGES_PER_S {
            return Err(Violation::new("bounded", format!("{rate} messages a second at rest")));
        }
        Ok(())
    });
}

pub(crate) fn storm(seed: u64, machines: usize, kinds: &[Fault]) -> Result<(), Violation> {
    let mut setup = setup(seed, machines);
    setup.link_quality = LinkQuality::FAIR;
    let mut world = World::cluster(setup);
    world.start_workload(Workload::new(seed));
    world.start_faults(Faults::new(seed, kinds));
    run_while(&mut world, FAULT_DURATION, invariant::contiguous::check)?;
    world.heal();

    settle(&mut world, SETTLE_TIMEOUT)
}
