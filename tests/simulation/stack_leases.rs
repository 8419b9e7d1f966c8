//! Stacks, whose containers outlive their node: no takeover precedes the end of their lease (S17).

use std::time::Duration;

use covey_node_logic::{
    Command, Input,
    records::{ImageFinding, ImagePresence},
    supervision::DetachReason,
};
use covey_simulator::{World, invariant::Violation};
use covey_types::{
    Name,
    agent::{DataFolder, LeaseTimes, Project, ProjectService},
    event::Excerpt,
};

use crate::harness::{all_run, each_seed, machine_of, name, setup, start_agent};

const SOON: Duration = Duration::from_secs(10);
/// Ways in which a node falls silent while its containers run.
const ENDS: [fn(&mut World, usize); 3] = [World::kill, World::freeze, announce_restart];

#[test]
fn takeover_follows_the_end_of_the_lease_for_every_seed() {
    each_seed("stack_leases::takeover_follows", 0..12, |seed| {
        for (end, kill_s) in ENDS.into_iter().zip([28, 28, 68]) {
            let (mut world, stack, holder) = cluster_with_stack(seed);
            assert_eq!(lease_of(&world, holder, &stack).unwrap().kill.as_secs(), 28);

            end(&mut world, holder);
            world.run_for(Duration::from_secs(kill_s));
            let is_early = runs_elsewhere(&world, &stack, holder);
            world.run_for(SOON);

            if is_early || !runs_elsewhere(&world, &stack, holder) {
                return Err(Violation::new("S17", format!("{kill_s} s, early: {is_early}")));
            }
        }
        Ok(())
    });
}

#[test]
fn node_that_returns_in_time_keeps_its_stack_for_every_seed() {
    each_seed("stack_leases::node_that_returns", 0..12, |seed| {
        for (end, away_s) in ENDS.into_iter().zip([0, 15, 55]) {
            let (mut world, stack, holder) = cluster_with_stack(seed);
            end(&mut world, holder);
            world.run_for(Duration::from_secs(away_s));

            world.kill(holder);
            world.disk_mut(holder).running_stacks = vec![stack.clone()];
            world.boot(holder);
            assert!(all_run(&mut world, std::slice::from_ref(&stack), SOON), "seed {seed}");
            let attached = world.instances(&stack);

            for _ in 0..400 {
                let folder = world.catalog(holder, &stack).folder.clone();
                let has_moved = runs_elsewhere(&world, &stack, holder);
                if has_moved || folder.is_some_and(|folder| !folder.is_open()) {
                    return Err(Violation::new("S17", format!("{away_s} s, moved: {has_moved}")));
                }
                world.run_for(Duration::from_millis(100));
            }
            assert_eq!(world.instances(&stack), attached, "seed {seed}");
        }
        Ok(())
    });
}

/// Until the first renewal, the watchdog counts from the crash. Here, a round trip takes longer than
/// the timeout of a sync session, as between overloaded computers.
#[test]
fn node_renews_its_leases_in_time_after_a_crash_on_a_slow_network() {
    const RESTART_TIME: Duration = Duration::from_secs(8);

    each_seed("stack_leases::node_renews", 0..20, |seed| {
        // These two seeds give two and three computers.
        for cluster_seed in [4 * seed, 4 * seed + 2] {
            let (mut world, stack, holder) = cluster_with_stack(cluster_seed);
            let lease = lease_of(&world, holder, &stack).unwrap();
            world.kill(holder);
            world.network.slow_down(Duration::from_millis(1_200));
            world.run_for(RESTART_TIME);

            world.disk_mut(holder).running_stacks = vec![stack.clone()];
            world.boot(holder);

            let time_left = lease.stop.saturating_sub(RESTART_TIME);
            if !world.run_until(time_left, |world| renews_leases(world, holder)) {
                let reason = "the watchdog stops the stack of a running node";
                return Err(Violation::new("lease", reason.to_owned()));
            }

            if world.run_until(lease.takeover, |world| runs_elsewhere(world, &stack, holder)) {
                return Err(Violation::new("S17", "the stack runs twice".to_owned()));
            }
        }
        Ok(())
    });
}

#[test]
fn node_in_a_crash_loop_renews_no_lease_while_it_is_cut_off() {
    let (mut world, stack, holder) = cluster_with_stack(0);
    world.freeze(1 - holder);

    for _ in 0..5 {
        world.kill(holder);
        world.disk_mut(holder).running_stacks = vec![stack.clone()];
        world.boot(holder);

        assert!(!world.run_until(Duration::from_secs(5), |world| renews_leases(world, holder)));
    }
}

/// The other members may not have heard the node, so they still count from its crash.
#[test]
fn node_that_hangs_after_its_start_renews_no_lease_when_it_wakes() {
    let (mut world, stack, holder) = cluster_with_stack(0);
    world.freeze(1 - holder);
    world.kill(holder);
    world.disk_mut(holder).running_stacks = vec![stack];
    world.boot(holder);

    world.freeze(holder);
    world.run_for(Duration::from_secs(14));
    world.thaw(holder);

    assert!(!world.run_until(Duration::from_secs(5), |world| renews_leases(world, holder)));
}

#[test]
fn stop_hands_a_stack_over_if_another_computer_can_take_it() {
    let (mut world, stack, holder) = cluster_with_stack(0);

    world.command(holder, Command::Detach(DetachReason::Stop));
    world.run_for(SOON);

    assert!(runs_elsewhere(&world, &stack, holder));
}

#[test]
fn stack_that_no_watchdog_stops_is_not_taken_over_while_its_computer_is_on() {
    let (mut world, stack, holder) = cluster_with_stack(0);
    let node = world.id(1 - holder);
    world.ask(0, Command::Cordon { node, on: true }).unwrap().unwrap();
    world.run_for(SOON);
    assert_eq!(lease_of(&world, holder, &stack), None);

    world.kill(holder);
    world
        .ask(1 - holder, Command::Cordon { node, on: false })
        .unwrap()
        .unwrap();
    world.run_for(Duration::from_mins(2));

    assert!(!runs_elsewhere(&world, &stack, holder));
}

#[test]
fn standby_is_ready_only_while_it_has_the_images() {
    let (mut world, stack, holder) = cluster_with_stack(0);
    let images = world.node(holder).unwrap().spec(&stack).unwrap().runtime.images();
    let is_ready =
        |world: &World| world.node(holder).unwrap().forecast().takeovers.contains_key(&stack);
    assert!(!is_ready(&world));

    let pruned = ImagePresence::Missing(Excerpt::new("the registry is down"));
    for presence in [ImagePresence::Pending, ImagePresence::Present, pruned] {
        let finding = ImageFinding::Presence(images.clone(), presence.clone());
        world.send_input(1 - holder, Input::Images { name: stack.clone(), finding });
        world.run_for(SOON);

        assert_eq!(is_ready(&world), presence == ImagePresence::Present, "{presence:?}");
    }
}

/// Returns two or three computers with a stack that has data or none, and the index of its host.
fn cluster_with_stack(seed: u64) -> (World, Name, usize) {
    let mut world = World::cluster(setup(seed, if seed % 4 < 2 { 2 } else { 3 }));
    world.found_group();
    let stack = name("wiki");
    let service = ProjectService { image: "wiki".to_owned(), ..ProjectService::default() };
    let project = Project { services: [("web".to_owned(), service)].into(), ..Project::default() };
    let mut spec = project.into_spec(stack.clone(), Vec::new());
    spec.data = seed.is_multiple_of(2).then(DataFolder::default);

    start_agent(&mut world, 0, spec);
    assert!(all_run(&mut world, std::slice::from_ref(&stack), SOON), "seed {seed}");
    assert!(world.call(0, &stack).is_some(), "seed {seed}");
    world.run_for(SOON);
    let holder = machine_of(&world, &stack);
    (world, stack, holder)
}

fn announce_restart(world: &mut World, machine: usize) {
    world
        .ask(machine, Command::Detach(DetachReason::Restart))
        .unwrap()
        .unwrap();
    world.run_for(Duration::from_millis(100));
    world.kill(machine);
}

fn lease_of(world: &World, machine: usize, stack: &Name) -> Option<LeaseTimes> {
    world.node(machine).unwrap().stack_leases().stacks[stack]
}

fn renews_leases(world: &World, machine: usize) -> bool {
    world.node(machine).unwrap().stack_leases().is_decided
}

fn runs_elsewhere(world: &World, stack: &Name, holder: usize) -> bool {
    world.instances(stack).iter().any(|(machine, _)| *machine != holder)
}
