//! Graceful leave, restarts, and members that discovery rediscovers or loses.

use std::time::Duration;

use covey_node_logic::{
    Command,
    node::NodeState,
    problems::{ProblemKind, ProblemView},
};
use covey_simulator::{World, invariant::Violation, network::LinkQuality, rng::SimRng};
use covey_types::event::EventKind;

use super::{check_no_node_down, everyone_sees, expect, sees};
use crate::harness::{each_seed, name, register, run_agent, setup};

/// With two to six nodes.
#[test]
fn leave_shows_as_left_everywhere_within_a_second_and_alarms_nobody() {
    each_seed("membership::leave::leave", 0..1_000, |seed| {
        let machines = 2 + usize::try_from(seed % 5).unwrap();
        let mut world = World::cluster(setup(seed, machines));
        world.network.link_quality = LinkQuality::FAIR;
        let leaver = SimRng::new(seed, 8).index(machines);
        let start = world.now();

        world.command(leaver, Command::Leave);

        let has_left = |world: &World| {
            (0..machines).filter(|index| *index != leaver).all(|index| {
                world
                    .node_view(index, leaver)
                    .is_some_and(|view| view.state == NodeState::Left)
            })
        };
        let is_known_everywhere =
            world.run_until(start + Duration::from_secs(1) - world.now(), has_left);
        expect(&sees(&world, leaver), is_known_everywhere)?;
        world.kill(leaver);
        world.run_for(Duration::from_secs(10));
        expect(&sees(&world, leaver), has_left(&world))?;
        for (index, process) in world.live() {
            let problems = process.node.status().problems;
            let is_alarm = |problem: &ProblemView| problem.kind == ProblemKind::NodeDown;
            expect(&(index, &problems), !problems.iter().any(is_alarm))?;
        }
        check_no_node_down(&world)
    });
}

/// A member is partitioned meanwhile and keeps the records of the earlier incarnation, which must
/// not return.
#[test]
fn earlier_incarnation_is_gone_within_two_seconds_and_never_comes_back() {
    each_seed("membership::leave::earlier", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        let names: Vec<_> = (0..5).map(|number| name(&format!("name-{number}"))).collect();
        for name in &names {
            world.ask(2, register(name));
        }
        world.run_for(Duration::from_secs(1));
        world.network.link_quality = LinkQuality::FAIR;
        let route_count = |world: &World, index: usize| {
            names.iter().filter(|name| world.route(index, name).is_some()).count()
        };
        expect(&"names", route_count(&world, 3) == names.len())?;
        let cut = world.isolate(&[3]);

        world.kill(2);
        world.boot(2);

        let are_gone =
            |world: &World| [0, 1, 2].iter().all(|index| route_count(world, *index) == 0);
        expect(
            &"routes of an earlier incarnation are removed",
            world.run_until(Duration::from_secs(2), are_gone),
        )?;
        let are_back = world.run_until(Duration::from_secs(1), |world| !are_gone(world));
        expect(&"back", !are_back)?;
        world.restore_link(cut);
        let are_back = world.run_until(Duration::from_secs(8), |world| !are_gone(world));
        expect(&"routes returned with the node that was cut off", !are_back)?;
        expect(&route_count(&world, 3), route_count(&world, 3) == 0)
    });
}

/// Discovery reports every node again every ten seconds.
#[test]
fn rediscovered_member_is_neither_reconnected_nor_reported() {
    each_seed("membership::leave::rediscovered_member_is_neither", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        world.run_for(Duration::from_secs(12));
        let before = (connections(&world), events(&world));

        world.run_for(Duration::from_secs(60));

        expect(&connections(&world), connections(&world) == before.0)?;
        expect(&events(&world), events(&world) == before.1)
    });
}

/// Discovery stops; the members still send heartbeats, and stay.
#[test]
fn empty_discovery_source_removes_no_member() {
    each_seed("membership::leave::empty_discovery_source_removes", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        run_agent(&mut world, 0, &name("counter"));
        world.run_for(Duration::from_secs(12));
        let before = events(&world);

        world.silence_discovery();
        world.run_for(Duration::from_mins(5));

        expect(&events(&world), events(&world) == before)?;
        for index in 0..4 {
            expect(&sees(&world, index), everyone_sees(&world, index, &[NodeState::Alive]))?;
        }
        Ok::<(), Violation>(())
    });
}

fn connections(world: &World) -> Vec<usize> {
    let pairs = (0..4).flat_map(|index| (0..4).map(move |other| (index, other)));
    pairs.map(|(index, other)| world.connections(index, other)).collect()
}

fn events(world: &World) -> Vec<EventKind> {
    world
        .machine(0)
        .disk
        .events
        .iter()
        .map(|event| event.payload.clone())
        .collect()
}
