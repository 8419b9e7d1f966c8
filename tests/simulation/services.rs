//! Moves of services, whose second instance runs before the first one stops.

use std::time::Duration;

use covey_node_logic::Command;
use covey_simulator::{World, invariant::Violation, workload};
use covey_types::{
    Name,
    agent::{AgentSpec, Port, Program, Runtime},
};

use crate::harness::{all_run, each_seed, machine_of, name, settle, setup, start_agent, starts};

/// Every node has a route to a running instance, in a move and in a drain.
#[test]
fn moved_service_answers_at_every_moment_for_every_seed() {
    each_seed("services::moved_service_answers", 0..300, |seed| {
        let (mut world, service) = cluster_with_service(seed);
        let source = machine_of(&world, &service);
        let node = world.id(source);
        let to = Some(world.id((source + 1) % 3));
        let deadline = Duration::from_secs(60);
        let request = if seed.is_multiple_of(2) {
            Command::MoveAgent { name: service.clone(), to }
        } else {
            Command::Drain { node, deadline }
        };

        world.command(0, request);

        for _ in 0..2_500 {
            world.run_for(Duration::from_millis(1));
            if let Some(index) = (0..3).find(|index| world.call(*index, &service).is_none()) {
                let details = format!("n{index} has no answer at {:?}", world.now());
                return Err(Violation::new("no gap", details));
            }
        }
        assert_ne!(machine_of(&world, &service), source, "seed {seed}");
        assert_eq!(
            (world.instances(&service).len(), starts(&world, &service)),
            (1, 2),
            "seed {seed}"
        );
        Ok(())
    });
}

/// The loss of either node and each request of a user end in the desired state.
#[test]
fn interrupted_move_of_a_service_leaves_one_instance_for_every_seed() {
    each_seed("services::interrupted_move", 0..1_000, |seed| {
        let (mut world, service) = cluster_with_service(seed);
        let source = machine_of(&world, &service);
        let target = (source + 1) % 3;
        let move_to = |node| Command::MoveAgent { name: service.clone(), to: Some(node) };
        let move_to_target = move_to(world.id(target));
        let move_back = move_to(world.id(source));
        world.command(source, move_to_target);
        // The second instance runs after some 20 ms, and the first one stops a second later.
        let range_micros = if (seed / 6).is_multiple_of(2) {
            50_000
        } else {
            1_200_000
        };
        world.run_for(Duration::from_micros(seed * 6_131 % range_micros));

        let name = service.clone();
        let request = match seed % 6 {
            0 => {
                world.kill(source);
                None
            }
            1 => {
                world.kill(target);
                None
            }
            2 => Some(Command::StopAgent { name }),
            3 => Some(Command::RemoveAgent { name }),
            4 => Some(Command::RestartAgent { name }),
            _ => Some(move_back),
        };
        if let Some(request) = request {
            world.command(source, request);
        }
        world.run_for(Duration::from_secs(3));
        world.boot_all();

        settle(&mut world, Duration::from_secs(20))?;
        if seed % 6 == 5 {
            assert_eq!(
                machine_of(&world, &service),
                source,
                "seed {seed}: the last request counts"
            );
        }
        Ok(())
    });
}

/// Returns a cluster of three nodes that runs a service.
fn cluster_with_service(seed: u64) -> (World, Name) {
    let mut world = World::cluster(setup(seed, 3));
    let service = name("site");
    let program = Program { command: vec!["server".to_owned()], ..Program::default() };
    let spec = AgentSpec {
        runtime: Runtime::Program(program),
        ports: vec![Port::default()],
        ..workload::spec(service.clone())
    };
    start_agent(&mut world, 0, spec);
    assert!(all_run(&mut world, std::slice::from_ref(&service), Duration::from_secs(5)));
    (world, service)
}
