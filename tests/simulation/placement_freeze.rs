//! Freeze of placement.

use std::time::Duration;

use covey_core::{Command, CommandError, CommandOutcome};
use covey_sim::{World, workload};
use covey_types::{
    Name,
    agent::{AgentSpec, Handoff},
};

use crate::harness::{all_run, name, place, setup, waiting, want};

const LIMIT: Duration = Duration::from_secs(30);

/// `supervision.S9`
#[test]
fn frozen_agent_waits_for_its_node_and_resumes_there() {
    let (mut world, agent) = frozen(1);
    let home = place(&world, &agent);
    let other = (home + 1) % 3;

    world.kill(home);
    world.run_for(LIMIT);
    assert!(world.copies(&agent).is_empty());
    let reasons = waiting(&world, &agent).unwrap();
    assert!(reasons[0].starts_with("placement is frozen"), "{reasons:?}");

    world.boot(home);
    assert!(all_run(&mut world, std::slice::from_ref(&agent), LIMIT));
    assert_eq!(place(&world, &agent), home);

    let drain = Command::Drain { node: world.id(home), deadline: LIMIT };
    assert_eq!(world.ask(other, drain), Some(Err(CommandError::Frozen)));
}

#[test]
fn users_and_the_end_of_a_freeze_place_agents_again() {
    for command in [Command::RestartAgent { name: name("counter") }, Command::Freeze { on: false }]
    {
        let (mut world, agent) = frozen(2);
        let home = place(&world, &agent);
        world.kill(home);
        world.run_for(LIMIT);

        let done = world.ask((home + 1) % 3, command);

        assert_eq!(done, Some(Ok(CommandOutcome::Done)));
        assert!(all_run(&mut world, &[agent], LIMIT));
    }
}

/// Returns a cluster with an agent, after a freeze that every node knows.
fn frozen(seed: u64) -> (World, Name) {
    let mut world = World::cluster(setup(seed, 3));
    let agent = name("counter");
    let handoff = Handoff { state: true, ..Handoff::default() };
    want(&mut world, 0, AgentSpec { handoff, ..workload::spec(agent.clone()) });
    assert!(all_run(&mut world, std::slice::from_ref(&agent), LIMIT));
    assert_eq!(world.ask(0, Command::Freeze { on: true }), Some(Ok(CommandOutcome::Done)));
    world.run_for(Duration::from_secs(2));
    (world, agent)
}
