//! Agents run again without a person once the cause of their failure is gone.

use std::{slice, time::Duration};

use covey_node_logic::{
    Command, Input,
    migration::HandOverReason,
    node::AgentHealth,
    problems::{Operation, ProblemKind},
};
use covey_simulator::{World, workload};
use covey_types::{
    Name,
    agent::{AgentSpec, DataFolder, PlacementStrategy, Program, Runtime},
};

use crate::harness::{all_run, each_seed, machine_of, name, setup, start_agent, starts};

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

#[test]
fn failed_start_is_reported_and_repeated_for_every_seed() {
    each_seed("retries::failed_start", 0..12, |seed| {
        let machines = 1 + usize::try_from(seed % 3).unwrap();
        let (mut world, notes, first) = cluster_with_notes(seed, machines);
        world
            .lacking
            .extend((0..machines).map(|machine| (machine, notes.clone())));
        world.crash_agent(first, &notes);
        world.run_for(SOON);
        let is_unreported = |world: &World| {
            let problems = world.node(0).unwrap().problems();
            problems
                .iter()
                .all(|problem| problem.kind != ProblemKind::AgentUnplaced)
        };
        assert!(!world.run_until(Duration::from_secs(30 + seed), is_unreported));

        world.lacking.clear();

        assert!(all_run(&mut world, slice::from_ref(&notes), SOON));
        assert_eq!(world.count(&notes), Some(1));
        Ok(())
    });
}

#[test]
fn missing_file_is_awaited_without_further_starts() {
    let (mut world, notes, _) = cluster_with_notes(0, 1);
    let requirements = world.node(0).unwrap().requirements().into_iter();
    let unmet = requirements.map(|requirement| (requirement, "it is missing".to_owned()));
    world.send_input(0, Input::Unmet(unmet.collect()));
    world.lacking.insert((0, notes.clone()));
    world.crash_agent(0, &notes);
    world.run_for(MINUTE);

    world.lacking.clear();
    world.send_input(0, Input::Unmet([].into()));

    assert!(all_run(&mut world, slice::from_ref(&notes), Duration::from_secs(5)));
    assert_eq!(starts(&world, &notes), 3);
}

#[test]
fn program_that_exits_until_its_share_is_mounted_runs_soon() {
    for seconds in (60..90).step_by(5) {
        let (mut world, notes, _) = cluster_with_notes(seconds, 1);
        world.crashing.insert((0, notes.clone()));
        world.crash_agent(0, &notes);
        world.run_for(Duration::from_secs(seconds));
        assert!(world.run_until(SOON, |world| world.instances(&notes).is_empty()));

        world.crashing.clear();

        assert!(all_run(&mut world, slice::from_ref(&notes), SOON));
    }
}

#[test]
fn crashing_agent_returns_to_where_it_ran_well_for_every_seed() {
    each_seed("retries::crashing_agent_returns", 0..12, |seed| {
        let machines = 2 + usize::from(seed % 2 == 1);
        let (mut world, notes, first) = cluster_with_notes(seed, machines);
        let others = (0..machines).filter(|machine| *machine != first);
        world.crashing.extend(others.map(|machine| (machine, notes.clone())));
        shut_down(&mut world, first);
        world.run_for(MINUTE);
        if seed % 3 == 0 {
            (0..machines).for_each(|machine| world.power_off(machine));
        }

        world.boot_all();
        world.run_for(SOON * 2);

        assert_eq!((machine_of(&world, &notes), world.count(&notes)), (first, Some(1)));
        assert_eq!(world.agent(first, &notes).unwrap().health, AgentHealth::Healthy);
        Ok(())
    });
}

#[test]
fn crashing_agent_returns_also_after_an_update() {
    let (mut world, notes, first) = cluster_with_notes(0, 2);
    let other = 1 - first;
    world.crashing.insert((other, notes.clone()));
    shut_down(&mut world, first);
    let mut spec = AgentSpec::clone(world.node(other).unwrap().spec(&notes).unwrap());
    spec.restart.max_restarts -= 1;
    world
        .ask(other, Command::UpdateAgent { spec: Box::new(spec) })
        .unwrap()
        .unwrap();
    world.run_for(MINUTE);

    world.boot_all();
    world.run_for(SOON * 2);

    assert_eq!((machine_of(&world, &notes), world.count(&notes)), (first, Some(1)));
}

#[test]
fn failed_move_is_undone_for_every_seed() {
    each_seed("retries::failed_move_is_undone", 0..16, |seed| {
        let (mut world, notes, first) = cluster_with_notes(seed, 3);
        let (target, client) = ((first + 1) % 3, (first + 2) % 3);
        if seed % 4 < 2 {
            pin_strictly(&mut world, &notes, first);
        }
        let pin = world.agent(first, &notes).unwrap().pin;
        let faults = if seed % 2 == 0 {
            &mut world.lacking
        } else {
            &mut world.crashing
        };
        faults.insert((target, notes.clone()));

        request_move(&mut world, client, &notes, target);
        world.run_for(MINUTE);

        assert_eq!((machine_of(&world, &notes), world.count(&notes)), (first, Some(1)));
        assert_eq!(world.agent(client, &notes).unwrap().pin, pin);
        assert!(reports_failed_move(&world));

        world.lacking.clear();
        world.crashing.clear();
        request_move(&mut world, client, &notes, target);
        world.run_for(SOON);

        assert_eq!((machine_of(&world, &notes), world.count(&notes)), (target, Some(1)));
        assert!(!reports_failed_move(&world));
        Ok(())
    });
}

#[test]
fn failed_move_back_home_is_undone_for_every_seed() {
    each_seed("retries::failed_move_back_home", 0..8, |seed| {
        let (mut world, notes, home, standby) = failover_from_broken_home(seed);

        if seed % 2 == 0 {
            request_move(&mut world, standby, &notes, home);
        }
        let is_home = |world: &World| world.instances(&notes).iter().any(|(at, _)| *at == home);
        assert!(world.run_until(MINUTE * 3, is_home));
        world.run_for(MINUTE);

        assert_eq!((machine_of(&world, &notes), world.count(&notes)), (standby, Some(2)));
        assert!(!world.run_until(MINUTE * 5, is_home));

        world.crashing.clear();
        world.run_for(MINUTE * 6);

        assert_eq!((machine_of(&world, &notes), world.count(&notes)), (home, Some(2)));
        Ok(())
    });
}

#[test]
fn agent_that_crashes_everywhere_stays_at_home() {
    let (mut world, notes, home, standby) = failover_from_broken_home(0);

    world.crashing.insert((standby, notes.clone()));
    world.run_for(MINUTE * 5);

    let is_away = |world: &World| world.instances(&notes).iter().any(|(at, _)| *at != home);
    assert!(!world.run_until(MINUTE * 12, is_away));
}

#[test]
fn forecast_skips_a_computer_only_if_the_agent_crashes_there_alone() {
    let (mut world, notes, first) = cluster_with_notes(0, 2);
    let other = 1 - first;
    let takeover = |world: &World| {
        let forecast = world.node(first).unwrap().forecast();
        forecast.takeovers.get(&notes).and_then(|node| world.index(*node))
    };
    world.crashing.insert((other, notes.clone()));
    shut_down(&mut world, first);
    world.run_for(MINUTE);
    world.boot_all();
    world.run_for(MINUTE * 2);
    assert_eq!((machine_of(&world, &notes), takeover(&world)), (first, None));

    world.crashing.insert((first, notes.clone()));
    world.crash_agent(first, &notes);
    world.run_for(SOON * 2);
    assert_eq!(takeover(&world), Some(other));

    // The forecast comes true.
    world.crashing.clear();
    world.power_off(first);
    world.run_for(MINUTE * 2);
    assert_eq!(machine_of(&world, &notes), other);
}

#[test]
fn failed_move_during_an_outage_lets_the_agent_start_at_home() {
    let (mut world, notes, first) = cluster_with_notes(0, 2);
    let other = 1 - first;
    pin_strictly(&mut world, &notes, first);
    world.lacking.insert((other, notes.clone()));
    shut_down(&mut world, first);

    request_move(&mut world, other, &notes, other);
    world.run_for(MINUTE);
    world.boot_all();

    assert!(all_run(&mut world, slice::from_ref(&notes), MINUTE));
    assert_eq!((machine_of(&world, &notes), world.count(&notes)), (first, Some(1)));
}

#[test]
fn crashes_long_after_a_move_do_not_undo_it() {
    let (mut world, notes, first) = cluster_with_notes(0, 2);
    let other = 1 - first;
    request_move(&mut world, first, &notes, other);
    world.run_for(MINUTE * 2);

    world.crashing.insert((other, notes.clone()));
    world.crash_agent(other, &notes);
    world.run_for(MINUTE);

    let agent = world.agent(first, &notes).unwrap();
    assert_eq!([agent.node, agent.pin], [Some(world.id(other)); 2]);
}

#[test]
fn agent_that_crashes_where_it_ran_well_stays_there() {
    let (mut world, notes, first) = cluster_with_notes(0, 2);

    world.crashing.insert((first, notes.clone()));
    world.crash_agent(first, &notes);
    world.run_for(MINUTE * 2);

    assert!(world.starts.iter().all(|start| start.machine == first));
}

#[test]
fn stopping_node_waits_for_a_slow_copy() {
    let (mut world, notes, first) = cluster_with_notes(0, 2);
    world.slow_copies = Some(Duration::from_secs(45));
    assert!(world.call(first, &notes).is_some());

    shut_down(&mut world, first);

    assert!(all_run(&mut world, slice::from_ref(&notes), MINUTE));
    assert_eq!(world.count(&notes), Some(2));
}

#[test]
fn agent_runs_again_if_its_standby_first_refuses_during_a_stop() {
    let (mut world, notes, first) = cluster_with_notes(0, 2);
    let stakes = |world: &World| world.node(first).unwrap().data_at_stake(&Operation::Stop);
    world.full_disks.insert(1 - first);
    assert!(world.call(first, &notes).is_some());
    assert!(stakes(&world).is_empty());

    let before = HandOverReason::Shutdown;
    let ticket = world.command(first, Command::HandOver { before, limit: MINUTE });
    world.run_for(SOON * 2);
    assert!(world.reply(ticket).is_some());
    assert!(!stakes(&world).is_empty());
    world.command(first, Command::EndHandOver);

    assert!(all_run(&mut world, slice::from_ref(&notes), SOON));
    assert_eq!((machine_of(&world, &notes), world.count(&notes)), (first, Some(2)));
}

#[test]
fn interrupted_retirement_leaves_a_problem_whose_remedy_works() {
    let (mut world, notes, first) = cluster_with_notes(0, 2);
    let node = world.id(first);
    world.command(1 - first, Command::Drain { node, deadline: MINUTE });
    world.run_for(MINUTE);
    assert_ne!(machine_of(&world, &notes), first);

    world.power_off(1 - first);
    world.run_for(MINUTE * 2);

    let problems = format!("{:?}", world.node(first).unwrap().problems());
    assert!(problems.contains("node uncordon"), "{problems}");
    world.command(first, Command::Cordon { node, on: false });
    assert!(all_run(&mut world, slice::from_ref(&notes), SOON));
    assert_eq!(world.count(&notes), Some(1));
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

/// Returns a cluster whose agent has a second write on a standby, with the home and the standby.
/// The home has just come back, and the agent would crash there.
fn failover_from_broken_home(seed: u64) -> (World, Name, usize, usize) {
    let (mut world, notes, home) = cluster_with_notes(seed, 2 + usize::from(seed % 4 >= 2));
    request_move(&mut world, home, &notes, home);
    world.run_for(SOON);
    shut_down(&mut world, home);
    world.run_for(MINUTE * 2);
    let standby = machine_of(&world, &notes);
    assert!(world.call(standby, &notes).is_some());

    world.crashing.insert((home, notes.clone()));
    world.boot_all();
    world.run_for(SOON);
    (world, notes, home, standby)
}

/// Lets an agent run only on `machine`, as an external network does for a stack.
fn pin_strictly(world: &mut World, agent: &Name, machine: usize) {
    let mut spec = Box::new(AgentSpec::clone(world.node(0).unwrap().spec(agent).unwrap()));
    spec.placement.strategy = PlacementStrategy::Pinned;
    let pin = Some(world.id(machine));
    world
        .ask(0, Command::StartAgent { spec, pin, replace: true })
        .unwrap()
        .unwrap();
    world.run_for(MINUTE);
}

fn request_move(world: &mut World, client: usize, agent: &Name, target: usize) {
    let to = Some(world.id(target));
    world
        .ask(client, Command::MoveAgent { name: agent.clone(), to })
        .unwrap()
        .unwrap();
}

fn reports_failed_move(world: &World) -> bool {
    let problems = world.node(0).unwrap().problems();
    problems
        .iter()
        .any(|problem| problem.text.contains("could not move to"))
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
