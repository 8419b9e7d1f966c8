//! Replicas of an agent, each supervised separately.

use std::{collections::BTreeMap, time::Duration};

use covey_node_logic::{Command, CommandError, CommandOutcome};
use covey_simulator::{World, workload};
use covey_types::{
    Name,
    agent::{AgentSpec, PlacementStrategy, SpecError},
};

use crate::harness::{
    all_run, each_seed, machine_of, name, runs_everywhere, settle, setup, start_agent, starts,
};

const SOON: Duration = Duration::from_secs(5);

#[test]
fn replicas_are_spread_and_scale_up_and_down() {
    each_seed("replicas::replicas_are_spread_and", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        start_agent(&mut world, 0, replicated("web", 6));
        assert!(all_run(&mut world, &names("web", 6), SOON), "seed {seed}");
        assert_eq!(shares(&world, 6), [2, 2, 2], "seed {seed}");
        assert_eq!(world.node(1).unwrap().agents().len(), 6);

        scale(&mut world, "web", 2);
        let is_scaled_down = world.run_until(SOON, |world| world.running().len() == 2);
        assert!(is_scaled_down, "seed {seed}: {:?}", world.running());
        assert_eq!(world.node(2).unwrap().agents().len(), 2);

        scale(&mut world, "web", 9);
        assert!(all_run(&mut world, &names("web", 9), SOON), "seed {seed}");
        assert_eq!(shares(&world, 9), [3, 3, 3], "seed {seed}");
        world.kill(1);
        assert!(all_run(&mut world, &names("web", 9), SOON), "seed {seed}");

        world.boot(1);
        settle(&mut world, Duration::from_secs(15)).unwrap();
        world.ask(2, Command::RemoveAgent { name: name("web") });
        assert!(world.run_until(SOON, |world| world.running().is_empty()));
        settle(&mut world, Duration::from_secs(15)).unwrap();
        assert_eq!(world.node(0).unwrap().agents(), []);
        Ok(())
    });
}

/// Both replicas are on one node after the others failed, or after its cable was cut.
#[test]
fn replicas_on_one_node_move_apart_once_another_is_free() {
    each_seed("replicas::replicas_on_one_node_move", 0..100, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let replicas = names("web", 2);
        start_agent(&mut world, 0, replicated("web", 2));
        assert!(all_run(&mut world, &replicas, SOON), "seed {seed}");

        world.kill(1);
        world.kill(2);
        let all_run_once =
            |world: &World| replicas.iter().all(|name| world.instances(name).len() == 1);
        assert!(world.run_until(SOON * 4, all_run_once), "seed {seed}");
        world.boot(1);
        world.boot(2);
        wait_until_apart(&mut world, seed);

        let cut = world.cut(vec![(0, 1), (1, 0), (0, 2), (2, 0)]);
        world.run_for(SOON * 4);
        world.restore_link(cut);
        wait_until_apart(&mut world, seed);
        Ok(())
    });
}

#[test]
fn replicas_are_spread_over_the_values_of_a_label() {
    let mut world = World::cluster(setup(3, 4));
    for (index, room) in ["lab", "lab", "lab", "attic"].into_iter().enumerate() {
        let labels = BTreeMap::from([("room".to_owned(), room.to_owned())]);
        world.ask(index, Command::SetLabels { labels });
    }
    world.run_for(Duration::from_secs(1));
    let mut spec = replicated("web", 4);
    spec.placement.strategy = PlacementStrategy::Spread;
    spec.placement.spread_by = Some("room".to_owned());

    start_agent(&mut world, 0, spec);

    assert!(all_run(&mut world, &names("web", 4), SOON));
    assert_eq!(shares(&world, 4)[3], 2, "{:?}", shares(&world, 4));
}

#[test]
fn one_replica_is_stopped_restarted_and_crashed_alone() {
    let mut world = World::cluster(setup(1, 3));
    start_agent(&mut world, 0, replicated("web", 3));
    let replicas = names("web", 3);
    assert!(all_run(&mut world, &replicas, SOON));

    world.ask(1, Command::StopAgent { name: replicas[1].clone() });
    assert!(world.run_until(SOON, |world| world.instances(&replicas[1]).is_empty()));
    world.ask(2, Command::RestartAgent { name: replicas[1].clone() });
    assert!(all_run(&mut world, &replicas, SOON));
    let host = machine_of(&world, &replicas[2]);
    world.crash_agent(host, &replicas[2]);
    world.run_for(Duration::from_secs(1));
    assert!(all_run(&mut world, &replicas, SOON));

    assert_eq!(
        replicas
            .iter()
            .map(|replica_name| starts(&world, replica_name))
            .collect::<Vec<_>>(),
        [1, 2, 2]
    );
    world.ask(0, Command::RestartAgent { name: name("web") });
    world.run_for(Duration::from_secs(1));
    assert!(all_run(&mut world, &replicas, SOON));
    assert_eq!(
        replicas
            .iter()
            .map(|replica_name| starts(&world, replica_name))
            .collect::<Vec<_>>(),
        [2, 3, 3]
    );
    let reply = world.ask(0, Command::RemoveAgent { name: replicas[0].clone() });
    let replica = SpecError::Replica { of: name("web") };
    assert_eq!(reply, Some(Err(CommandError::Spec(replica))));
}

#[test]
fn names_of_replicas_are_taken_and_must_be_free() {
    let mut world = World::cluster(setup(1, 2));
    start_agent(&mut world, 0, replicated("web", 2));
    start_agent(&mut world, 0, workload::spec(name("db.2")));

    let replica_name_reply = start(&mut world, workload::spec(name("web.2")));
    let agent_name_reply = start(&mut world, replicated("db", 3));
    let free_name_reply = start(&mut world, workload::spec(name("web.3")));

    assert_eq!(replica_name_reply, Err(CommandError::AgentExists { name: name("web.2") }));
    assert_eq!(agent_name_reply, Err(CommandError::AgentExists { name: name("db.2") }));
    assert_eq!(free_name_reply, Ok(CommandOutcome::Done));
}

/// Waits until the two replicas of `web` run on different nodes, and stay there.
fn wait_until_apart(world: &mut World, seed: u64) {
    let replicas = names("web", 2);
    for _ in 0..2 {
        let are_apart = |world: &World| shares(world, 2).into_iter().max() == Some(1);
        let all_run = |world: &World| replicas.iter().all(|name| runs_everywhere(world, name));
        let reached = world.run_until(SOON * 8, |world| all_run(world) && are_apart(world));
        assert!(reached, "seed {seed}: {:?}", world.running());
        world.run_for(SOON * 2);
    }
}

fn start(world: &mut World, spec: AgentSpec) -> Result<CommandOutcome, CommandError> {
    let start = Command::StartAgent { spec: Box::new(spec), pin: None, replace: false };
    world.ask(0, start).unwrap()
}

fn scale(world: &mut World, base: &str, copies: u32) {
    let spec = Box::new(replicated(base, copies));
    let start = Command::StartAgent { spec, pin: None, replace: true };
    assert_eq!(world.ask(1, start), Some(Ok(CommandOutcome::Done)));
    world.run_for(Duration::from_secs(1));
}

fn replicated(base: &str, replicas: u32) -> AgentSpec {
    AgentSpec { replicas, ..workload::spec(name(base)) }
}

fn names(base: &str, copies: u32) -> Vec<Name> {
    (1..=copies).map(|number| name(&format!("{base}.{number}"))).collect()
}

/// Number of replicas on each machine.
fn shares(world: &World, copies: u32) -> Vec<u32> {
    let mut shares = vec![0; world.machines().len()];
    for name in names("web", copies) {
        shares[machine_of(world, &name)] += 1;
    }
    shares
}
