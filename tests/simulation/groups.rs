//! Supervision groups: an exit restarts siblings on other nodes, and the restarts eventually stop.

use std::time::Duration;

use covey_node_logic::Command;
use covey_simulator::{
    World,
    fault::{Fault, Faults},
    invariant::Violation,
    workload,
};
use covey_types::{
    Name,
    agent::{AgentPhase, AgentSpec, GroupStrategy, SupervisionGroup},
};

use crate::harness::{
    all_run, each_seed, machine_of, name, settle, setup, start_agent, starts, waiting_reasons,
};

const SOON: Duration = Duration::from_secs(5);

#[test]
fn exit_restarts_the_siblings_that_the_strategy_selects() {
    for (strategy, expected) in [
        (GroupStrategy::OneForOne, [1, 2, 1]),
        (GroupStrategy::OneForAll, [2, 2, 2]),
        (GroupStrategy::RestForOne, [1, 2, 2]),
    ] {
        for seed in 0..10 {
            let (mut world, members) = group(seed, strategy);
            let host = machine_of(&world, &members[1]);

            world.crash_agent(host, &members[1]);
            world.run_for(Duration::from_secs(2));

            assert!(all_run(&mut world, &members, SOON), "seed {seed} {strategy:?}");
            let counts: Vec<_> = members.iter().map(|member| starts(&world, member)).collect();
            assert_eq!(counts, expected, "seed {seed} {strategy:?}");
        }
    }
}

#[test]
fn node_loss_counts_as_an_exit_of_its_agents() {
    each_seed("groups::node_loss_counts_as", 0..1_000, |seed| {
        let (mut world, members) = group(seed, GroupStrategy::OneForAll);
        let host = machine_of(&world, &members[0]);
        let old_epochs: Vec<_> = members.iter().map(|agent| world.instances(agent)[0].1).collect();

        world.kill(host);
        world.run_for(Duration::from_secs(3));

        assert!(all_run(&mut world, &members, SOON), "seed {seed}");
        for (member, old_epoch) in members.iter().zip(old_epochs) {
            assert!(world.instances(member)[0].1 > old_epoch, "seed {seed}: {member} kept running");
        }
        Ok(())
    });
}

#[test]
fn members_start_in_their_order() {
    each_seed("groups::members_start_in_their_order", 0..1_000, |seed| {
        let (world, members) = group(seed, GroupStrategy::RestForOne);
        let first_start_time =
            |name: &Name| world.starts.iter().find(|start| start.name == *name).unwrap().at;
        let start_times: Vec<_> = members.iter().map(first_start_time).collect();
        assert!(start_times.is_sorted(), "seed {seed}: {start_times:?}");
        Ok(())
    });
}

#[test]
fn parked_sibling_stops_those_that_need_it_until_a_person_restarts_it() {
    let mut world = World::cluster(setup(1, 3));
    let members: Vec<_> = ["a", "b", "c"].map(name).to_vec();
    for (order, member) in (0..).zip(&members) {
        let mut spec = member_of(member, GroupStrategy::RestForOne, order);
        spec.restart.max_restarts = 1;
        start_agent(&mut world, 0, spec);
    }
    assert!(all_run(&mut world, &members, SOON));
    for _ in 0..2 {
        let host = machine_of(&world, &members[1]);
        world.crash_agent(host, &members[1]);
        world.run_for(Duration::from_secs(2));
    }

    assert_eq!(world.agent(0, &members[1]).unwrap().phase, Some(AgentPhase::Failed));
    assert_eq!(world.instances(&members[0]).len(), 1);
    assert_eq!(world.instances(&members[2]), []);
    let reason = waiting_reasons(&world, &members[2]).unwrap();
    assert_eq!(reason[0], "b of its group keeps crashing");
    world.ask(2, Command::RestartAgent { name: members[1].clone() });
    assert!(all_run(&mut world, &members, SOON));
}

/// All members run in the end, and no further restart follows.
#[test]
fn groups_stabilize_for_every_seed() {
    each_seed("groups::groups_stabilize_for_every", 0..1_000, |seed| {
        let strategies =
            [GroupStrategy::OneForAll, GroupStrategy::RestForOne, GroupStrategy::OneForOne];
        let pick = usize::try_from(seed % 3).unwrap();
        let (mut world, members) = group(seed, strategies[pick]);
        let kinds = [Fault::Kill, Fault::AgentCrash, Fault::AgentCrash, Fault::Partition];
        world.start_faults(Faults::new(seed, &kinds));
        world.run_for(Duration::from_secs(6));
        world.heal();
        settle(&mut world, Duration::from_secs(30))?;
        let start_count = world.starts.len();

        world.run_for(Duration::from_secs(3));

        let is_stable = world.starts.len() == start_count
            && members.iter().all(|member| world.instances(member).len() == 1);
        if is_stable {
            return Ok(());
        }
        let late_starts =
            format!("{:?}", world.starts.iter().skip(start_count).collect::<Vec<_>>());
        Err(Violation::new("groups rest", late_starts))
    });
}

/// Returns three running members on three nodes.
fn group(seed: u64, strategy: GroupStrategy) -> (World, Vec<Name>) {
    let mut world = World::cluster(setup(seed, 3));
    let members: Vec<_> = ["a", "b", "c"].map(name).to_vec();
    for (order, member) in (0..).zip(&members) {
        let spec = Box::new(member_of(member, strategy, order));
        world.command(0, Command::StartAgent { spec, pin: None, replace: false });
    }
    assert!(all_run(&mut world, &members, SOON), "seed {seed}");
    (world, members)
}

fn member_of(member: &Name, strategy: GroupStrategy, order: u32) -> AgentSpec {
    let group = Some(SupervisionGroup { name: name("team"), strategy, order });
    let mut spec = AgentSpec { group, ..workload::spec(member.clone()) };
    spec.placement.strategy = covey_types::agent::PlacementStrategy::Spread;
    spec
}
