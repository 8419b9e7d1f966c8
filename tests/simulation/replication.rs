//! Replication across a cluster: no loss, no resurrection, and bounded traffic.

use std::time::Duration;

use covey_node_logic::{
    Command, CommandOutcome,
    gossip::shard::Shard,
    records::{NodeRecord, NodeRecordKey},
};
use covey_simulator::{
    Setup, World,
    fault::{Fault, Faults},
    invariant::{self, Violation},
    network::LinkQuality,
    workload::{self, Workload},
};
use covey_types::{Name, NodeId, wire};

use crate::harness::{each_seed, name, run_while, settle, setup};

/// No replica skips a change, and no machine reuses a version after a power loss.
#[test]
fn replicas_of_one_version_are_equal_under_faults_for_every_seed() {
    each_seed("replication::replicas_of_one_version", 0..1_000, |seed| {
        let machines = 3 + usize::try_from(seed % 2).unwrap();
        let mut setup = setup(seed, machines);
        setup.link_quality = LinkQuality::STORM;
        let mut world = World::cluster(setup);
        world.start_workload(Workload::new(seed));
        world.start_faults(Faults::new(seed, &[Fault::Kill, Fault::Partition, Fault::PowerOff]));

        run_while(&mut world, Duration::from_secs(10), invariant::contiguous::check)
    });
}

/// More names are removed during the partition than tombstones are kept.
#[test]
fn name_removed_during_a_split_does_not_come_back() {
    each_seed("replication::name_removed", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let removed_names = names("gone", Shard::MAX_REMOVALS + 500);
        let retained_names = names("kept", 20);
        register(&mut world, 0, &removed_names);
        register(&mut world, 0, &retained_names);
        settle(&mut world, Duration::from_secs(10))?;
        let cut = world.isolate(&[2]);
        for batch in removed_names.chunks(1_000) {
            world.ask(0, Command::Deregister { names: batch.to_vec() });
        }
        world.run_for(Duration::from_secs(8));

        world.restore_link(cut);

        settle(&mut world, Duration::from_secs(20))?;
        let owner = |name: &Name| world.route(2, name).map(|route| route.node);
        let resurrected_name = removed_names.iter().find(|name| owner(name).is_some());
        let lost_name = retained_names.iter().find(|name| owner(name) != Some(world.id(0)));
        match (resurrected_name, lost_name) {
            (None, None) => Ok(()),
            pair => Err(Violation::new("removal", format!("(resurrected, lost): {pair:?}"))),
        }
    });
}

/// Bytes on the wire, including all protocol overhead.
#[test]
fn ten_idle_nodes_with_ten_thousand_names_send_little() {
    let mut world = measured_cluster(1, 10);
    for index in 0..10 {
        register(&mut world, index, &names(&format!("n{index}"), 1_000));
    }
    assert!(world.run_until(Duration::from_secs(20), has_converged));
    world.run_for(Duration::from_secs(5));
    let before = world.total_traffic();

    world.run_for(Duration::from_secs(30));

    let traffic = world.total_traffic() - before;
    let rate = (traffic.repair.bytes + traffic.gossip.bytes) / (30 * 10);
    assert!(rate < 3_000, "{rate} bytes a second a node");
}

/// Each round trip is longer than the timeout of a sync session on a fast network.
#[test]
fn slow_network_repairs_what_a_node_missed() {
    each_seed("replication::slow_network", 0..20, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let missed_agent = name("missed");
        world.kill(2);
        world.ask(0, workload::start(missed_agent.clone(), false));
        world.run_for(Duration::from_secs(20));
        world.network.slow_down(Duration::from_millis(1_200));

        world.boot(2);

        if world.run_until(Duration::from_mins(2), |world| world.agent(2, &missed_agent).is_some())
        {
            return Ok(());
        }
        Err(Violation::new("repair", format!("n2 does not know {missed_agent}")))
    });
}

/// The partitioned member receives the thousand changes, not the twenty thousand older names.
#[test]
fn returning_node_gets_the_changes() {
    let mut world = measured_cluster(1, 3);
    register(&mut world, 0, &names("before", 20_000));
    assert!(world.run_until(Duration::from_secs(30), has_converged));
    let cut = world.isolate(&[2]);
    world.run_for(Duration::from_secs(10));
    let missed_names = names("missed", 1_000);
    register(&mut world, 0, &missed_names);
    world.run_for(Duration::from_secs(2));
    let before = world.total_traffic();

    world.restore_link(cut);
    assert!(world.run_until(Duration::from_secs(10), has_converged));

    let traffic = world.total_traffic() - before;
    let id = world.id(0);
    let size: usize = missed_names.iter().map(|name| size_of_claim(&world, id, name)).sum();
    let sent_bytes = usize::try_from(traffic.repair.bytes + traffic.gossip.bytes).unwrap();
    assert!(sent_bytes < 2 * size, "{sent_bytes} bytes for changes of {size}");
}

fn size_of_claim(world: &World, node: NodeId, name: &Name) -> usize {
    let key = NodeRecordKey::Claim(name.clone());
    let claim = world
        .node(2)
        .and_then(|node_2| node_2.registry().claim(name, node))
        .cloned();
    let value = claim.map(|claim| NodeRecord::Claim(std::sync::Arc::new(claim)));
    wire::encode(&(1_u64, key, value)).len()
}

/// Returns a measured cluster without pairing and workload.
fn measured_cluster(seed: u64, machines: usize) -> World {
    let mut world = World::preformed(Setup { measured: true, ..Setup::new(seed, machines) });
    world.rest();
    world.boot_all();
    assert!(world.run_until(Duration::from_secs(10), |world| {
        world.live().all(|(_, process)| process.node.present() == machines)
    }));
    world
}

fn has_converged(world: &World) -> bool {
    let mut fingerprints = world.live().map(|(_, process)| process.node.fingerprint());
    let first = fingerprints.next();
    fingerprints.all(|fingerprint| Some(fingerprint) == first)
}

fn names(prefix: &str, count: usize) -> Vec<Name> {
    (0..count).map(|number| name(&format!("{prefix}-{number}"))).collect()
}

fn register(world: &mut World, index: usize, names: &[Name]) {
    for batch in names.chunks(1_000) {
        let names = batch.iter().map(|name| (name.clone(), Default::default())).collect();
        let result = world.ask(index, Command::Register { names });
        let are_all_ok = |outcomes: &Vec<Result<(), _>>| outcomes.iter().all(Result::is_ok);
        assert!(
            matches!(result, Some(Ok(CommandOutcome::Names(outcomes))) if are_all_ok(&outcomes))
        );
    }
}
