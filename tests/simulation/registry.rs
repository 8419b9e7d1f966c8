//! Names and agents claimed on both sides of a partition: one winner after healing.

use std::time::Duration;

use covey_node_logic::{CommandError, CommandOutcome};
use covey_simulator::{
    World,
    invariant::{self, Violation},
    workload,
};
use covey_types::Name;

use crate::harness::{each_seed, name, register, settle, setup};

#[test]
fn name_claimed_on_both_sides_has_one_winner_for_every_seed() {
    each_seed("registry::name_claimed", 0..1_000, |seed| {
        let name = name("printer");
        let (mut world, cut) = split(seed);
        claim(&mut world, 0, &name)?;
        claim(&mut world, 2, &name)?;

        world.restore_link(cut);

        settle(&mut world, Duration::from_secs(15))?;
        let owner = world.route(0, &name).map(|route| route.node);
        if ![Some(world.id(0)), Some(world.id(2))].contains(&owner) {
            return Err(Violation::new("one winner", format!("{name} goes to {owner:?}")));
        }
        Ok(())
    });
}

#[test]
fn agent_started_on_both_sides_runs_once_for_every_seed() {
    each_seed("registry::agent_started", 0..1_000, |seed| {
        let name = name("ledger");
        let (mut world, cut) = split(seed);
        for index in [0, 2] {
            let result = world.ask(index, workload::start(name.clone(), false));
            expect(&result, matches!(result, Some(Ok(CommandOutcome::Done))))?;
        }
        let runs_twice = world.run_until(Duration::from_secs(2), |w| w.instances(&name).len() == 2);
        expect(&world.instances(&name), runs_twice)?;

        world.restore_link(cut);

        settle(&mut world, Duration::from_secs(15))?;
        expect(&world.instances(&name), world.instances(&name).len() == 1)
    });
}

#[test]
fn agent_that_survives_on_both_sides_runs_once_after_healing() {
    each_seed("registry::agent_that_survives", 0..1_000, |seed| {
        let name = name("ledger");
        let mut world = World::cluster(setup(seed, 5));
        world.ask(0, workload::start(name.clone(), false));
        settle(&mut world, Duration::from_secs(5))?;
        let host = world.instances(&name).first().map_or(0, |(host, _)| *host);
        let cut = world.isolate(&[host, (host + 1) % 5]);
        let runs_twice =
            world.run_until(Duration::from_secs(10), |w| w.instances(&name).len() == 2);
        expect(&world.instances(&name), runs_twice)?;

        world.restore_link(cut);

        settle(&mut world, Duration::from_secs(15))
    });
}

#[test]
fn name_of_another_node_is_refused_until_it_is_released() {
    let mut world = World::cluster(setup(1, 3));
    let name = name("printer");
    claim(&mut world, 0, &name).unwrap();
    world.run_for(Duration::from_secs(1));

    let reply = world.ask(1, register(&name));

    let owner = world.id(0);
    let refusal = CommandError::NameTaken { name: name.clone(), owner };
    assert_eq!(reply, Some(Ok(CommandOutcome::Names(vec![Err(refusal)]))));
    world.ask(0, covey_node_logic::Command::Deregister { names: vec![name.clone()] });
    world.run_for(Duration::from_secs(1));
    claim(&mut world, 1, &name).unwrap();
    world.run_for(Duration::from_secs(1));
    invariant::check(&world).unwrap();
    assert_eq!(world.route(2, &name).map(|route| route.node), Some(world.id(1)));
}

#[test]
fn name_of_a_dead_node_has_no_route() {
    let mut world = World::cluster(setup(1, 3));
    let name = name("printer");
    claim(&mut world, 2, &name).unwrap();
    world.run_for(Duration::from_secs(1));
    assert!(world.route(0, &name).is_some());

    world.kill(2);

    assert!(world.run_until(Duration::from_secs(2), |world| world.route(0, &name).is_none()));
}

/// Returns four nodes in two halves; each half reports the other as down.
fn split(seed: u64) -> (World, u64) {
    let mut world = World::cluster(setup(seed, 4));
    let cut = world.isolate(&[0, 1]);
    world.run_for(Duration::from_secs(9));
    (world, cut)
}

fn claim(world: &mut World, index: usize, name: &Name) -> Result<(), Violation> {
    let result = world.ask(index, register(name));
    let is_registered =
        matches!(&result, Some(Ok(CommandOutcome::Names(names))) if names == &[Ok(())]);
    expect(&result, is_registered)
}

fn expect(details: &dyn std::fmt::Debug, holds: bool) -> Result<(), Violation> {
    if holds {
        Ok(())
    } else {
        Err(Violation::new("arrangement", format!("{details:?}")))
    }
}
