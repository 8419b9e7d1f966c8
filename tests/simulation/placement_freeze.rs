//! Freeze of placement.

use std::time::Duration;

use covey_node_logic::{Command, CommandError, CommandOutcome};
use covey_simulator::{World, workload};
use covey_types::{
    Name,
    agent::{AgentSpec, Handoff},
};

use crate::harness::{all_run, machine_of, name, setup, start_agent, waiting_reasons};

const TIMEOUT: Duration = Duration::from_secs(30);

/// Checks the invariant `supervision.S9`.
#[test]
fn frozen_agent_waits_for_its_node_and_resumes_there() {
    let (mut world, agent) = frozen_cluster(1);
    let home = machine_of(&world, &agent);
    let other = (home + 1) % 3;

    world.kill(home);
    world.run_for(TIMEOUT);
    assert!(world.instances(&agent).is_empty());
    let reasons = waiting_reasons(&world, &agent).unwrap();
    assert!(reasons[0].starts_with("placement is frozen"), "{reasons:?}");

    world.boot(home);
    assert!(all_run(&mut world, std::slice::from_ref(&agent), TIMEOUT));
    assert_eq!(machine_of(&world, &agent), home);

    let drain = Command::Drain { node: world.id(home), deadline: TIMEOUT };
    assert_eq!(world.ask(other, drain), Some(Err(CommandError::Frozen)));
}

#[test]
fn users_and_the_end_of_a_freeze_place_agents_again() {
    for command in [Command::RestartAgent { name: name("counter") }, Command::Freeze { on: false }]
    {
        let (mut world, agent) = frozen_cluster(2);
        let home = machine_of(&world, &agent);
        world.kill(home);
        world.run_for(TIMEOUT);

        let reply = world.ask((home + 1) % 3, command);

        assert_eq!(reply, Some(Ok(CommandOutcome::Done)));
        assert!(all_run(&mut world, &[agent], TIMEOUT));
    }
}

/// Returns a cluster with an agent, after a freeze that every node knows.
fn frozen_cluster(seed: u64) -> (World, Name) {
    let mut world = World::cluster(setup(seed, 3));
    let agent = name("counter");
    let handoff = Handoff::STATE;
    start_agent(&mut world, 0, AgentSpec { handoff, ..workload::spec(agent.clone()) });
    assert!(all_run(&mut world, std::slice::from_ref(&agent), TIMEOUT));
    assert_eq!(world.ask(0, Command::Freeze { on: true }), Some(Ok(CommandOutcome::Done)));
    world.run_for(Duration::from_secs(2));
    (world, agent)
}
