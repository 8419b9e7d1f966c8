//! Restores: the agent runs again whichever computer is lost, with all old or all new files.

use std::time::Duration;

use covey_node_logic::{Command, data_folders::ReplacementProgress, problems::ProblemKind};
use covey_simulator::{World, invariant::Violation};
use covey_types::{
    Name,
    agent::{PartitionClass, ProgramPolicy},
};

use crate::{
    data::spec,
    harness::{all_run, each_seed, name, setup},
};

const SOON: Duration = Duration::from_secs(8);
const SERVER: usize = 0;
const LAPTOP: usize = 1;
/// Number of writes after the restore.
const RESTORED: Option<u64> = Some(1);
/// Number of writes without the restore.
const PRESENT: Option<u64> = Some(2);

#[test]
fn restore_ends_without_the_commanding_computer_for_every_seed() {
    each_seed("restore::restore_ends", 0..10, |seed| {
        let (mut world, _, command) = cluster(seed);
        run_until_prepared(&mut world, command);

        world.power_off(LAPTOP);
        world.run_for(SOON);

        expect(&world, SERVER, (RESTORED, false))
    });
}

#[test]
fn restore_outlasts_a_power_loss_at_any_step_for_every_seed() {
    each_seed("restore::restore_outlasts", 0..16, |seed| {
        let (mut world, _, command) = cluster(seed);
        drop(world.ask(LAPTOP, command));
        world.run_for(Duration::from_millis((seed % 8).pow(3)));

        world.power_off(SERVER);
        if seed % 16 >= 8 {
            world.power_off(LAPTOP);
        }
        world.run_for(SOON);
        world.boot_all();
        world.run_until(Duration::from_secs(90), |world| world.count(&notes()) == RESTORED);

        expect(&world, SERVER, (RESTORED, false))
    });
}

#[test]
fn restore_does_not_undo_the_work_after_a_takeover() {
    let (mut world, _, command) = cluster(0);
    run_until_prepared(&mut world, command);
    world.power_off(SERVER);
    world.run_for(Duration::from_secs(60));
    expect(&world, LAPTOP, (PRESENT, true)).unwrap();
    assert!(world.call(LAPTOP, &notes()).is_some());

    world.boot(SERVER);
    world.run_for(Duration::from_secs(120));

    expect(&world, SERVER, (Some(3), true)).unwrap();
    assert_eq!(world.catalog(SERVER, &notes()).replacement, None);
}

#[test]
fn order_that_arrives_late_does_not_undo_newer_work() {
    let (mut world, _, command) = cluster(0);
    world.power_off(SERVER);
    drop(world.ask(LAPTOP, command));
    world.power_off(LAPTOP);
    world.run_for(SOON);
    world.boot(SERVER);
    world.run_for(Duration::from_secs(120));
    assert!(world.call(SERVER, &notes()).is_some());
    world.run_for(Duration::from_secs(120));

    world.boot(LAPTOP);
    world.run_for(Duration::from_secs(30));

    expect(&world, SERVER, (Some(3), true)).unwrap();
}

#[test]
fn failure_after_the_stop_starts_the_agent_and_is_a_problem() {
    let (mut world, id, command) = cluster(0);
    run_until_prepared(&mut world, command);

    world.full_disks.insert(SERVER);
    world.run_for(SOON);

    let progress = world.node(LAPTOP).unwrap().replacement_progress(&notes(), id);
    assert!(matches!(progress, ReplacementProgress::Failed(_)), "{progress:?}");
    expect(&world, LAPTOP, (PRESENT, true)).unwrap();
}

#[test]
fn stop_during_a_restore_stays_in_effect() {
    let (mut world, id, command) = cluster(0);
    drop(world.ask(LAPTOP, command));

    drop(world.ask(SERVER, Command::StopAgent { name: notes() }));
    world.run_for(SOON);

    let progress = world.node(LAPTOP).unwrap().replacement_progress(&notes(), id);
    assert_eq!((progress, world.count(&notes())), (ReplacementProgress::Done, None));
}

#[test]
fn restore_of_a_conflict_decides_it() {
    let (mut world, ..) = cluster(0);
    let conflicts =
        |world: &World| world.node(LAPTOP).unwrap().data_status(&notes()).unwrap().conflicts;
    world.unplug(SERVER);
    assert!(world.call(SERVER, &notes()).is_some());
    world.run_for(SOON);
    world.power_off(SERVER);
    world.plug(SERVER);
    world.run_for(Duration::from_secs(60));
    for _ in 0..2 {
        assert!(world.call(LAPTOP, &notes()).is_some());
    }
    world.run_for(SOON);
    world.boot(SERVER);
    // The agent moves back after two minutes, which would void an order of that moment.
    world.run_for(Duration::from_secs(150));
    let side = conflicts(&world).remove(0).snapshot;

    let (_, command) = world.restore_command(&notes(), &side, true);
    drop(world.ask(LAPTOP, command));
    world.run_for(SOON);

    assert_eq!((world.count(&notes()), conflicts(&world)), (Some(side.files.size), Vec::new()));
}

#[test]
fn restore_needs_the_right_to_run_commands() {
    let (mut world, _, command) = cluster(0);

    // The laptop has not heard of the policy yet, so the server itself has to refuse.
    world.command(SERVER, Command::SetPrograms { programs: ProgramPolicy::Own });
    let unaware = world.ask(LAPTOP, command.clone());
    world.run_for(SOON);
    let aware = world.ask(LAPTOP, command);

    assert!(matches!((&unaware, &aware), (Some(Ok(_)), Some(Err(_)))), "{unaware:?} {aware:?}");
    expect(&world, SERVER, (PRESENT, true)).unwrap();
}

#[test]
fn snapshot_is_not_current_while_its_primary_is_missing() {
    let (mut world, ..) = cluster(0);
    let lags = |world: &World| world.node(LAPTOP).unwrap().data_lag(&notes()).is_some();
    assert!(!lags(&world));

    world.power_off(SERVER);
    world.run_for(Duration::from_secs(20));

    assert!(lags(&world));
}

/// Returns two computers with an agent that has two writes, and the restore of the first write.
fn cluster(seed: u64) -> (World, u64, Command) {
    let mut world = World::cluster(setup(seed, 2));
    world.found_group();
    world.run_for(Duration::from_secs(1));
    let spec = Box::new(spec(&notes(), PartitionClass::default()));
    let pin = Some(world.id(SERVER));
    drop(world.ask(SERVER, Command::StartAgent { spec, pin, replace: false }));
    assert!(all_run(&mut world, &[notes()], SOON), "seed {seed}");

    let [first, _] = [(); 2].map(|()| {
        assert!(world.call(SERVER, &notes()).is_some(), "seed {seed}");
        world.run_for(SOON);
        world.catalog(SERVER, &notes()).folder_snapshot().cloned().unwrap()
    });
    let (id, command) = world.restore_command(&notes(), &first, false);
    (world, id, command)
}

/// Orders a restore from the laptop, and runs up to the step in which the server has the new files.
fn run_until_prepared(world: &mut World, command: Command) {
    let deadline = world.now() + SOON;
    world.command(LAPTOP, command);
    while world.catalog(SERVER, &notes()).replacement.is_none() {
        assert!(world.now() < deadline, "seed {}", world.seed());
        world.step();
    }
}

/// Checks the number of writes of the running agent, and whether `observer` reports a failure.
fn expect(world: &World, observer: usize, expected: (Option<u64>, bool)) -> Result<(), Violation> {
    let problems = world.node(observer).unwrap().problems();
    let has_failed = problems
        .iter()
        .any(|problem| problem.kind == ProblemKind::OperationFailed);
    let actual = (world.count(&notes()), has_failed);
    if actual == expected {
        Ok(())
    } else {
        Err(Violation::new("restore", format!("{actual:?} {problems:?}")))
    }
}

fn notes() -> Name {
    name("notes")
}
