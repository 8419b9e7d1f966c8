//! Exclusive agents: the node logic against a model of the Raft group.

use std::time::Duration;

use covey_node_logic::{Command, CommandError};
use covey_simulator::{World, invariant::Violation, rng::SimRng, workload};
use covey_types::{
    Name,
    agent::{AgentSpec, PartitionClass},
};

use crate::harness::{all_run, each_seed, machine_of, name, settle, setup, start_agent};

const SOON: Duration = Duration::from_secs(8);
/// Duration of a lease, plus the agent's stop timeout and some retries.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(25);

/// Under any partitions, freezes and kills, of any length.
#[test]
fn exclusive_agent_never_runs_twice_for_every_seed() {
    each_seed("exclusive::exclusive_agent_never_runs", 0..1_000, |seed| {
        let (mut world, agent) = cluster_with_running_agent(seed, 5);
        let mut rng = SimRng::new(seed, 11);

        for _ in 0..3 {
            let side: Vec<_> = (0..5).filter(|_| rng.chance(400)).collect();
            let cut = world.isolate(&side);
            let frozen_machine = rng.index(5);
            let killed_machine = rng.index(5);
            if rng.chance(500) {
                world.freeze(frozen_machine);
            }
            if rng.chance(300) {
                world.kill(killed_machine);
            }
            let span = Duration::from_micros(rng.log_micros(500_000, 30_000_000));
            run_checking_single_instance(&mut world, &agent, span)?;
            world.thaw(frozen_machine);
            world.restore_link(cut);
            world.boot(killed_machine);
            run_checking_single_instance(
                &mut world,
                &agent,
                Duration::from_millis(rng.below(6_000)),
            )?;
        }
        settle(&mut world, Duration::from_secs(40))?;
        let has_one_instance = world.instances(&agent).len() == 1;
        if has_one_instance {
            Ok(())
        } else {
            Err(Violation::new("the agent runs again", format!("{:?}", world.instances(&agent))))
        }
    });
}

#[test]
fn majority_starts_the_agent_after_the_minority_stopped_it() {
    each_seed("exclusive::majority_starts_the_agent", 0..1_000, |seed| {
        let (mut world, agent) = cluster_with_running_agent(seed, 3);
        let holder = machine_of(&world, &agent);

        world.isolate(&[holder]);
        let end = world.now() + TAKEOVER_TIMEOUT;
        while world.now() < end && world.instances(&agent).iter().all(|(at, _)| *at == holder) {
            run_checking_single_instance(&mut world, &agent, Duration::from_millis(50))?;
        }

        let copies = world.instances(&agent);
        assert!(copies.len() == 1 && copies[0].0 != holder, "seed {seed}: {copies:?}");
        Ok(())
    });
}

/// The result does not depend on where the agent ran before.
#[test]
fn voter_side_of_two_nodes_runs_the_agent() {
    each_seed("exclusive::voter_side_of_two", 0..1_000, |seed| {
        let (mut world, agent) = cluster_with_running_agent(seed, 2);

        world.isolate(&[0]);
        run_checking_single_instance(&mut world, &agent, TAKEOVER_TIMEOUT)?;

        assert_eq!(world.instances(&agent).len(), 1, "seed {seed}");
        assert_eq!(machine_of(&world, &agent), 0, "seed {seed}: the first machine votes");
        Ok(())
    });
}

/// The rejection is immediate, and the same start succeeds afterwards.
#[test]
fn start_on_a_minority_is_refused_until_the_majority_is_back() {
    each_seed("exclusive::start_on_a_minority", 0..100, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        world.found_group();
        let cut = world.isolate(&[0]);
        world.run_for(Duration::from_secs(10));
        let agent = name("ledger");
        let start = |agent: &Name| Command::StartAgent {
            spec: Box::new(exclusive(agent)),
            pin: None,
            replace: false,
        };

        let minority_reply = world.ask(0, start(&agent));
        world.restore_link(cut);
        world.run_for(SOON);
        let majority_reply = world.ask(0, start(&agent));

        assert_eq!(
            minority_reply,
            Some(Err(CommandError::NoQuorum { have: 1, need: 2 })),
            "seed {seed}"
        );
        assert!(matches!(majority_reply, Some(Ok(_))), "seed {seed}: {majority_reply:?}");
        assert!(all_run(&mut world, std::slice::from_ref(&agent), SOON), "seed {seed}");
        Ok(())
    });
}

/// The source releases the lease, so the target does not wait for its end.
#[test]
fn agent_that_is_moved_starts_as_soon_as_it_has_stopped() {
    each_seed("exclusive::agent_that_is_moved", 0..1_000, |seed| {
        let (mut world, agent) = cluster_with_running_agent(seed, 3);
        let to = (machine_of(&world, &agent) + 1) % 3;
        let pin = Some(world.id(to));

        drop(world.ask(0, Command::MoveAgent { name: agent.clone(), to: pin }));
        let end = world.now() + Duration::from_secs(5);
        while world.now() < end && world.instances(&agent).iter().all(|(at, _)| *at != to) {
            run_checking_single_instance(&mut world, &agent, Duration::from_millis(50))?;
        }

        assert_eq!(machine_of(&world, &agent), to, "seed {seed}");
        Ok(())
    });
}

/// Returns a cluster with a Raft group and a running agent.
fn cluster_with_running_agent(seed: u64, machines: usize) -> (World, Name) {
    let mut world = World::cluster(setup(seed, machines));
    world.found_group();
    world.run_for(Duration::from_secs(1));
    let agent = name("ledger");
    start_agent(&mut world, 0, exclusive(&agent));
    assert!(all_run(&mut world, std::slice::from_ref(&agent), SOON), "seed {seed}: the agent runs");
    (world, agent)
}

fn exclusive(agent: &Name) -> AgentSpec {
    AgentSpec { class: PartitionClass::Exclusive, ..workload::spec(agent.clone()) }
}

/// Runs for `span` and checks that the agent never has two instances.
fn run_checking_single_instance(
    world: &mut World,
    agent: &Name,
    span: Duration,
) -> Result<(), Violation> {
    let end = world.now() + span;
    while world.now() < end {
        world.run_for(Duration::from_millis(20));
        let copies = world.instances(agent);
        if copies.len() > 1 {
            return Err(Violation::new("S8", format!("{copies:?} at {:?}", world.now())));
        }
    }
    Ok(())
}
