//! Agents run again without a person once the cause of their failure is gone.

use std::{slice, time::Duration};

use covey_core::{Command, node::AgentHealth};
use covey_sim::{World, workload};
use covey_types::{
    Name,
    agent::{AgentSpec, DataFolder, Program, Runtime},
};

use crate::harness::{all_run, machine_of, name, setup, start_agent};

/// Longest time from the end of a cause until the agent runs.
const SOON: Duration = Duration::from_secs(15);
const MINUTE: Duration = Duration::from_mins(1);

#[test]
fn recovered_agent_is_healthy_on_its_next_node() {
    for is_orderly in [true, false] {
        let (mut world, notes, first) = cluster_with_notes(0, 2);
        for _ in 0..4 {
            assert!(world.crash_agent(first, &notes));
            world.run_for(Duration::from_secs(3));
        }
        world.run_for(MINUTE + SOON);

        if is_orderly {
            shut_down(&mut world, first);
        } else {
            world.kill(first);
        }

        assert!(all_run(&mut world, slice::from_ref(&notes), MINUTE));
        assert_eq!(world.agent(1 - first, &notes).unwrap().health, AgentHealth::Healthy);
    }
}

/// Returns a cluster with a running agent that has one write, and the machine of that agent.
fn cluster_with_notes(seed: u64, machines: usize) -> (World, Name, usize) {
    let mut world = World::cluster(setup(seed, machines));
    let notes = name("notes");
    let program = Program { command: vec!["notes".to_owned()], ..Program::default() };
    let spec = AgentSpec {
        runtime: Runtime::Program(program),
        data: Some(DataFolder::default()),
        ..workload::spec(notes.clone())
    };
    start_agent(&mut world, 0, spec);
    assert!(all_run(&mut world, slice::from_ref(&notes), SOON));
    assert!(world.call(0, &notes).is_some());
    world.run_for(SOON);

    let machine = machine_of(&world, &notes);
    (world, notes, machine)
}

/// Stops a node gracefully, and switches its machine off.
fn shut_down(world: &mut World, machine: usize) {
    let ticket = world.command(machine, Command::Leave);
    let end = world.now() + MINUTE * 3;
    while world.reply(ticket).is_none() {
        assert!(world.now() < end, "the node does not stop");
        world.run_for(Duration::from_millis(100));
    }
    world.run_for(Duration::from_millis(100));
    world.power_off(machine);
}
