//! Spares: a service answers soon after its node falls silent, and a short outage stops nothing.

use std::{slice, time::Duration};

use covey_node_logic::{Command, outbox::Route};
use covey_simulator::{World, workload, world::Gateway};
use covey_types::{
    Epoch, Name,
    agent::{AgentSpec, Port, Program, Runtime},
};

use crate::harness::{all_run, each_seed, name, settle, setup, starts};

const SOON: Duration = Duration::from_secs(12);
/// Longest time from a loss to a spare that serves. The gateway needs the rest of three seconds.
const SPARE_TIME: Duration = Duration::from_millis(2_700);

#[test]
fn spare_serves_soon_and_becomes_the_instance_for_every_seed() {
    each_seed("spares::spare_serves_soon", 0..200, |seed| {
        let (mut world, site) = cluster_with_service(seed, 2 + usize::from(seed % 2 == 0));

        world.power_off(0);

        let lost = world.id(0);
        world.run_for(Duration::from_millis(1_200));
        assert!(
            world
                .live()
                .all(|(_, process)| process.detours.overdue.contains(&lost))
        );
        world.run_for(SPARE_TIME - Duration::from_millis(1_200));
        let [spare] = world.instances(&site)[..] else {
            panic!("{:?}", world.instances(&site))
        };
        assert_eq!(served_by(&world, 1, &site), Some(spare));
        world.run_for(SOON);
        assert!(all_run(&mut world, slice::from_ref(&site), SOON));
        assert_eq!((world.instances(&site), starts(&world, &site)), (vec![spare], 2));
        assert!(world.live().all(|(_, process)| process.detours.spares.is_empty()));
        Ok(())
    });
}

#[test]
fn short_outage_stops_only_the_spare_for_every_seed() {
    each_seed("spares::short_outage", 0..200, |seed| {
        let (mut world, site) = cluster_with_service(seed, 3);
        let original = world.instances(&site);

        world.unplug(0);
        world.run_for(Duration::from_millis(3_000 + seed * 131 % 2_000));
        assert_eq!(world.instances(&site).len(), 2);
        world.plug(0);

        settle(&mut world, Duration::from_secs(30))?;
        assert_eq!((world.instances(&site), starts(&world, &site)), (original.clone(), 2));
        assert_eq!(served_by(&world, 1, &site), original.first().copied());
        Ok(())
    });
}

#[test]
fn node_that_may_be_cut_off_starts_no_spare() {
    let faults: [fn(&mut World); 3] = [
        |world| world.stop_router(&[1, 2]),
        |world| (1..3).for_each(|index| world.unplug(index)),
        // Each node keeps its router, but not half of the members.
        |world| {
            world.isolate(&[1]);
            world.isolate(&[2]);
        },
    ];
    for (number, fault) in faults.into_iter().enumerate() {
        // The seed decides which of the silent members is declared down first.
        for seed in 0..4 {
            let (mut world, site) = cluster_with_service(seed, 3);

            fault(&mut world);
            world.run_for(SOON);

            assert_eq!(starts(&world, &site), 1, "fault {number}, seed {seed}");
        }
    }
}

/// Each request of a user, and each further fault, ends in the desired state.
#[test]
fn interrupted_spare_leaves_one_instance_for_every_seed() {
    each_seed("spares::interrupted_spare", 0..600, |seed| {
        let (mut world, site) = cluster_with_service(seed, 3);
        world.unplug(0);
        world.run_for(SPARE_TIME + Duration::from_millis(seed * 613 % 3_000));
        let (host, _) = served_by(&world, 1, &site).unwrap();

        let name = site.clone();
        let request = match seed % 6 {
            0 => {
                world.kill(host);
                None
            }
            1 => {
                world.crash_agent(host, &site);
                None
            }
            2 => Some(Command::StopAgent { name }),
            3 => Some(Command::RemoveAgent { name }),
            4 => Some(Command::RestartAgent { name }),
            _ => Some(Command::MoveAgent { name, to: Some(world.id(host)) }),
        };
        if let Some(request) = request {
            world.command(3 - host, request);
        }
        world.run_for(Duration::from_millis(seed * 977 % 8_000));
        world.plug(0);
        world.boot_all();

        settle(&mut world, Duration::from_secs(90))
    });
}

/// Returns a cluster behind a router, with a service on machine 0.
fn cluster_with_service(seed: u64, machines: usize) -> (World, Name) {
    let mut world = World::new(setup(seed, machines));
    world.set_gateway(Gateway::Router);
    world.boot_all();
    world.pair_all();
    let site = name("site");
    let program = Program { command: vec!["server".to_owned()], ..Program::default() };
    let spec = AgentSpec {
        runtime: Runtime::Program(program),
        ports: vec![Port::default()],
        ..workload::spec(site.clone())
    };
    let start =
        Command::StartAgent { spec: Box::new(spec), pin: Some(world.id(0)), replace: false };
    assert!(world.ask(0, start).is_some_and(|result| result.is_ok()));
    assert!(all_run(&mut world, slice::from_ref(&site), SOON));
    // The fault falls at any moment between two heartbeats, and between two probes of the router.
    world.run_for(SOON + Duration::from_millis(seed * 977 % 5_000));
    (world, site)
}

/// Returns the machine and the epoch to which the gateway of a machine sends requests.
fn served_by(world: &World, index: usize, name: &Name) -> Option<(usize, Epoch)> {
    let (_, process) = world.live().find(|(machine, _)| *machine == index)?;
    let Route { node, epoch, .. } = process.detours.route(name, world.route(index, name))?;
    Some((world.index(node)?, epoch))
}
