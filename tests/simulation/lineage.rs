//! Data with which an agent continues after restarts, edits and updates.

use std::time::Duration;

use covey_node_logic::{Command, CommandOutcome, data_folders::DataStatus, problems::ProblemKind};
use covey_simulator::World;
use covey_types::{
    Name,
    agent::{
        AgentSpec, Confirmation, DataSetId, PartitionClass, Program, ProgramPolicy, ProjectService,
        Runtime,
    },
};

use crate::harness::{all_run, each_seed, machine_of, name, setup, start_agent};

/// Time within which an update ends, and its snapshots are copied.
const SOON: Duration = Duration::from_secs(20);
/// Time within which an agent starts without an absent member.
const TAKEOVER_TIME: Duration = Duration::from_secs(150);

#[test]
fn primary_that_starts_alone_yields_at_first_for_every_seed() {
    each_seed("lineage::primary_that_starts_alone", 0..20, |seed| {
        let (mut world, primary) = replaced_primary_alone(seed);
        assert!(has_problem(&world, primary, ProblemKind::DataUnconfirmed), "seed {seed}");
        assert!(
            world
                .node(primary)
                .unwrap()
                .status()
                .summary
                .ends_with("may be out of date.")
        );

        world.boot_all();
        world.run_for(2 * SOON);

        assert_eq!((world.count(&notes()), conflicts(&world)), (Some(3), vec![2]), "seed {seed}");
        assert!(!has_problem(&world, primary, ProblemKind::DataUnconfirmed), "seed {seed}");
        Ok(())
    });
}

#[test]
fn primary_that_ran_alone_for_an_hour_continues() {
    let (mut world, primary) = replaced_primary_alone(1);
    world.run_for(Confirmation::TIMEOUT + SOON);

    world.boot_all();
    world.run_for(2 * SOON);

    assert_eq!((world.count(&notes()), conflicts(&world)), (Some(2), vec![3]));
    assert!(!has_problem(&world, primary, ProblemKind::DataUnconfirmed));
}

#[test]
fn writes_of_an_undone_trial_are_a_conflict_for_every_seed() {
    each_seed("lineage::writes_of_an_undone_trial", 0..20, |seed| {
        let mut world = cluster_with_one_write(seed, 2);
        let starts = world.starts.len();
        execute(&mut world, 0, update(version("second")));
        assert!(world.run_until(SOON, |world| world.starts.len() > starts), "seed {seed}");
        assert!(all_run(&mut world, &[notes()], SOON), "seed {seed}");
        assert_eq!(world.call(0, &notes()), Some(2), "seed {seed}");

        if seed.is_multiple_of(2) {
            assert!(world.crash_agent(machine_of(&world, &notes()), &notes()), "seed {seed}");
        } else {
            execute(&mut world, 0, update(version("first")));
        }
        world.run_for(SOON);

        assert_eq!((world.count(&notes()), conflicts(&world)), (Some(1), vec![2]), "seed {seed}");
        assert_eq!(status(&world).conflicts[0].nodes.len(), 2, "seed {seed}");
        assert!(has_problem(&world, 0, ProblemKind::DataConflict), "seed {seed}");
        Ok(())
    });
}

#[test]
fn restore_of_one_file_is_refused_during_a_trial() {
    let mut world = cluster_with_one_write(1, 1);
    let before = world.catalog(0, &notes()).folder_snapshot().cloned().unwrap();
    let starts = world.starts.len();
    execute(&mut world, 0, update(version("second")));
    assert!(world.run_until(SOON, |world| world.starts.len() > starts));
    assert!(all_run(&mut world, &[notes()], SOON));
    let (_, mut command) = world.restore_command(&notes(), &before, false);
    let Command::ReplaceData { replacement, .. } = &mut command else {
        panic!("{command:?}")
    };
    replacement.paths = vec![b"todo".to_vec()];

    execute(&mut world, 0, command);
    world.run_for(SOON);

    assert!(has_problem(&world, 0, ProblemKind::OperationFailed));
}

#[test]
fn snapshot_before_an_update_reaches_a_new_standby_for_every_seed() {
    each_seed("lineage::snapshot_before_an_update", 0..10, |seed| {
        let mut world = cluster_with_one_write(seed, 3);
        execute(&mut world, 0, update(version("second")));
        world.run_for(SOON);
        for _ in 0..10 {
            assert!(world.call(0, &notes()).is_some(), "seed {seed}");
            world.run_for(Duration::from_secs(2));
        }

        world.power_off(machine_of(&world, &notes()));
        world.run_for(TAKEOVER_TIME);

        for (index, _) in world.live() {
            let catalog = world.catalog(index, &notes());
            let sizes: Vec<u64> = catalog.ways_back().map(|before| before.files.size).collect();
            assert_eq!(sizes, [1], "seed {seed}");
        }
        Ok(())
    });
}

#[test]
fn edits_that_would_start_an_agent_without_its_data_are_refused() {
    let mut world = cluster_with_one_write(1, 1);
    let container = ProjectService { image: "notes".to_owned(), ..ProjectService::default() };

    for spec in [
        AgentSpec { replicas: 2, ..version("first") },
        AgentSpec { data: None, ..version("first") },
        AgentSpec { runtime: Runtime::standalone(container), ..version("first") },
    ] {
        let replace =
            Command::StartAgent { spec: Box::new(spec.clone()), pin: None, replace: true };
        for command in [replace, update(spec)] {
            let error = world.ask(0, command).unwrap().unwrap_err();

            assert!(format!("{error:?}").contains("OtherData"), "{error:?}");
        }
    }
}

#[test]
fn first_data_folder_is_added_only_where_the_program_ran() {
    let mut world = cluster(1, 2);
    start_agent(&mut world, 0, AgentSpec { data: None, ..version("first") });
    world.run_for(SOON);
    let host = machine_of(&world, &notes());
    let pin = Some(world.id(1 - host));

    for command in [
        Command::StartAgent { spec: Box::new(version("first")), pin, replace: true },
        update(AgentSpec { replicas: 2, ..version("first") }),
    ] {
        let error = world.ask(0, command).unwrap().unwrap_err();
        assert!(format!("{error:?}").contains("FirstFolder"), "{error:?}");
    }
    execute(&mut world, 0, update(version("first")));
    world.run_for(SOON);

    assert_eq!(status(&world).primary, Some(world.id(host)));
}

#[test]
fn agent_waits_for_the_record_of_its_first_files() {
    let mut world = cluster(1, 2);
    let spec = Box::new(version("first"));

    execute(&mut world, 1, Command::StartAgentWithData { spec, pin: None, set: DataSetId(7) });
    world.run_for(SOON);
    world.power_off(1);
    world.run_for(TAKEOVER_TIME);
    execute(&mut world, 0, update(version("second")));
    world.run_for(TAKEOVER_TIME);

    assert!(world.starts.is_empty() && has_problem(&world, 0, ProblemKind::DataWaiting));
    execute(&mut world, 0, Command::AcceptDataLoss { name: notes() });
    assert!(all_run(&mut world, &[notes()], SOON));
}

#[test]
fn overwritten_update_is_reported_until_the_next_one() {
    let mut world = cluster_with_one_write(1, 2);
    let primary = machine_of(&world, &notes());
    world.unplug(1 - primary);
    for (index, command) in [(1 - primary, "second"), (primary, "third"), (primary, "fourth")] {
        execute(&mut world, index, update(version(command)));
        world.run_for(SOON);
    }

    world.plug(1 - primary);
    world.run_for(TAKEOVER_TIME);
    assert!((0..2).all(|index| has_problem(&world, index, ProblemKind::UpdateFailed)));

    execute(&mut world, 1 - primary, update(version("second")));
    world.run_for(SOON);
    assert!(!has_problem(&world, primary, ProblemKind::UpdateFailed));
}

#[test]
fn stale_command_that_switches_the_data_is_a_conflict() {
    let mut world = cluster_with_one_write(1, 3);
    let stale = (machine_of(&world, &notes()) + 1) % 3;
    let user = (stale + 1) % 3;
    world.unplug(stale);
    world.run_for(SOON);
    execute(&mut world, user, Command::RemoveAgent { name: notes() });
    start_agent(&mut world, user, version("first"));
    world.run_for(SOON);
    assert_eq!(world.call(user, &notes()), Some(1));
    assert!(!has_problem(&world, user, ProblemKind::DataConflict));

    execute(&mut world, stale, Command::RestartAgent { name: notes() });
    world.plug(stale);
    world.run_for(TAKEOVER_TIME);

    assert!(has_problem(&world, user, ProblemKind::DataConflict));
}

#[test]
fn rollback_with_data_needs_its_computer_alone_for_every_seed() {
    each_seed("lineage::rollback_with_data", 0..20, |seed| {
        let mut world = cluster_with_one_write(seed, 3);
        let primary = machine_of(&world, &notes());
        let user = if primary == 1 { 2 } else { 1 };
        execute(&mut world, user, update(version("second")));
        world.run_for(SOON);
        assert_eq!(world.call(0, &notes()), Some(2), "seed {seed}");
        let rollback = rollback_with_data(&mut world, primary);
        world.writing_at_start.insert(notes());

        execute(&mut world, user, rollback);
        assert!(
            world.run_until(SOON, |world| world.route(primary, &notes()).is_none()),
            "seed {seed}"
        );
        world.power_off(user);
        world.run_for(3 * SOON);

        assert_eq!((world.count(&notes()), conflicts(&world)), (Some(1), vec![2]), "seed {seed}");
        assert_eq!(world.writes().len(), 3, "seed {seed}: one start, on the restored files");
        let problems = world.node(0).unwrap().problems();
        assert!(problems.iter().any(|it| it.text.starts_with("You undid")), "seed {seed}");
        assert_eq!(**world.node(0).unwrap().spec(&notes()).unwrap(), version("first"));
        Ok(())
    });
}

#[test]
fn rollback_with_data_fails_with_the_loss_of_its_computer_for_every_seed() {
    each_seed("lineage::rollback_with_data_fails", 0..10, |seed| {
        let mut world = cluster_with_one_write(seed, 3);
        let primary = machine_of(&world, &notes());
        let user = (primary + 1) % 3;
        execute(&mut world, user, update(version("second")));
        world.run_for(SOON);
        assert_eq!(world.call(user, &notes()), Some(2), "seed {seed}");
        world.run_for(SOON);
        let rollback = rollback_with_data(&mut world, primary);

        world.power_off(primary);
        execute(&mut world, user, rollback);
        world.run_for(TAKEOVER_TIME);
        assert!(has_problem(&world, user, ProblemKind::UpdateFailed), "seed {seed}");
        world.boot(primary);
        world.run_for(2 * SOON);

        assert_eq!(**world.node(user).unwrap().spec(&notes()).unwrap(), version("second"));
        assert_eq!(world.count(&notes()), Some(2), "seed {seed}");
        Ok(())
    });
}

#[test]
fn version_fits_the_side_that_continues_after_a_rollback_for_every_seed() {
    each_seed("lineage::version_fits_the_side", 0..12, |seed| {
        let mut world = cluster_with_one_write(seed, 3);
        let primary = machine_of(&world, &notes());
        let other = (primary + 1) % 3;
        execute(&mut world, primary, update(version("second")));
        world.run_for(SOON);
        assert_eq!(world.call(other, &notes()), Some(2), "seed {seed}");
        world.run_for(SOON);
        let rollback = rollback_with_data(&mut world, primary);
        let successor_works = seed.is_multiple_of(2);

        world.unplug(primary);
        execute(&mut world, primary, rollback);
        world.run_for(TAKEOVER_TIME);
        if successor_works {
            assert_eq!(world.call(other, &notes()), Some(3), "seed {seed}");
        }
        world.run_for(SOON);
        world.plug(primary);
        world.run_for(TAKEOVER_TIME);

        let (command, count) = if successor_works { ("second", 3) } else { ("first", 1) };
        let spec = world.node(other).unwrap().spec(&notes()).unwrap();
        assert_eq!(**spec, version(command), "seed {seed}");
        assert_eq!(world.count(&notes()), Some(count), "seed {seed}");
        assert_eq!(has_problem(&world, other, ProblemKind::UpdateFailed), successor_works);
        Ok(())
    });
}

#[test]
fn earlier_version_never_starts_on_newer_data_if_its_computer_returns_only_briefly() {
    // The seeds vary whether the computer counts as online before its rollback is known.
    for seed in 0..4 {
        let mut world = cluster_with_one_write(seed, 3);
        let primary = machine_of(&world, &notes());
        let other = (primary + 1) % 3;
        execute(&mut world, primary, update(version("second")));
        world.run_for(2 * SOON);
        let rollback = rollback_with_data(&mut world, primary);

        world.unplug(primary);
        execute(&mut world, primary, rollback);
        world.run_for(TAKEOVER_TIME);
        assert_eq!(world.call(other, &notes()), Some(2), "seed {seed}");
        world.run_for(SOON);

        let successor = (0..3).find(|index| *index != primary && runs(&world, *index, "second"));
        let successor = successor.unwrap();
        world.plug(primary);
        let knows_rollback = |world: &World| {
            let node = world.node(successor).unwrap();
            **node.spec(&notes()).unwrap() == version("first")
                || has_problem(world, successor, ProblemKind::UpdateFailed)
        };
        assert!(world.run_until(SOON, knows_rollback), "seed {seed}");
        world.power_off(primary);

        let runs_first = |world: &World| (0..3).any(|index| runs(world, index, "first"));
        assert!(!world.run_until(TAKEOVER_TIME, runs_first), "seed {seed}");
        assert!(runs(&world, successor, "second"), "seed {seed}");
        assert_eq!(world.count(&notes()), Some(2), "seed {seed}");
        assert!(has_problem(&world, successor, ProblemKind::UpdateFailed), "seed {seed}");
    }
}

#[test]
fn rollback_fails_if_its_files_are_lost_after_the_trial_for_every_seed() {
    each_seed("lineage::rollback_fails_if_its_files", 0..10, |seed| {
        let mut world = cluster_with_one_write(seed, 2);
        let primary = machine_of(&world, &notes());
        let standby = 1 - primary;
        execute(&mut world, primary, update(version("second")));
        world.run_for(SOON);
        assert_eq!(world.call(standby, &notes()), Some(2), "seed {seed}");
        world.run_for(SOON);
        let rollback = rollback_with_data(&mut world, primary);

        world.slow_copies = Some(3 * SOON);
        execute(&mut world, primary, rollback);
        world.run_for(SOON);
        assert!(runs(&world, primary, "first"), "seed {seed}");
        world.power_off(primary);
        world.run_for(TAKEOVER_TIME);

        assert!(runs(&world, standby, "second"), "seed {seed}");
        assert_eq!(world.count(&notes()), Some(2), "seed {seed}");
        assert!(has_problem(&world, standby, ProblemKind::UpdateFailed), "seed {seed}");
        Ok(())
    });
}

#[test]
fn rollback_fails_if_its_files_are_lost_more_than_a_week_after_the_update() {
    const EIGHT_DAYS_MS: i64 = 8 * 24 * 3_600_000;

    let mut world = cluster_with_one_write(0, 2);
    let primary = machine_of(&world, &notes());
    let standby = 1 - primary;
    execute(&mut world, primary, update(version("second")));
    world.run_for(SOON);
    let rollback = rollback_with_data(&mut world, primary);

    (0..2).for_each(|machine| world.jump_clock(machine, EIGHT_DAYS_MS));
    world.run_for(SOON);
    assert_eq!(world.call(standby, &notes()), Some(2));
    world.run_for(SOON);
    assert_eq!(world.catalog(standby, &notes()).ways_back().count(), 0);

    world.slow_copies = Some(3 * SOON);
    execute(&mut world, primary, rollback);
    world.run_for(SOON);
    assert!(runs(&world, primary, "first"));
    world.power_off(primary);
    world.run_for(TAKEOVER_TIME);

    assert!(!runs(&world, standby, "first"));
    assert!(runs(&world, standby, "second"));
    assert_eq!(world.count(&notes()), Some(2));
    assert!(has_problem(&world, standby, ProblemKind::UpdateFailed));
}

#[test]
fn rollback_stays_in_effect_if_the_data_begins_anew() {
    let mut world = cluster(1, 2);
    let (primary, other) = (0, 1);
    world.full_disks.insert(other);
    world.power_off(other);
    world.run_for(SOON);
    start_agent(&mut world, primary, version("first"));
    assert!(all_run(&mut world, &[notes()], TAKEOVER_TIME));
    assert_eq!(world.call(primary, &notes()), Some(1));
    world.boot(other);
    world.run_for(SOON);

    execute(&mut world, primary, update(version("second")));
    world.run_for(SOON);
    let rollback = rollback_with_data(&mut world, primary);
    execute(&mut world, primary, rollback);
    world.run_for(SOON);

    // The other computer has no copy. It starts empty, because the data is so young.
    world.power_off(primary);
    world.full_disks.clear();
    world.run_for(TAKEOVER_TIME);
    assert_eq!(world.call(other, &notes()), Some(1));
    world.run_for(SOON);
    execute(&mut world, other, Command::RestartAgent { name: notes() });
    world.run_for(SOON);

    assert!(runs(&world, other, "first"));
    assert!(!has_problem(&world, other, ProblemKind::UpdateFailed));
}

/// Returns `true` if a machine runs the version with this command.
fn runs(world: &World, machine: usize, command: &str) -> bool {
    let runtime = version(command).runtime;
    world
        .live()
        .filter(|(index, _)| *index == machine)
        .any(|(_, process)| process.host.running().any(|(spec, _)| spec.runtime == runtime))
}

/// Returns the command that restores the first version with its data.
fn rollback_with_data(world: &mut World, primary: usize) -> Command {
    let before = world.catalog(primary, &notes()).ways_back().next().cloned().unwrap();
    let (_, restore) = world.restore_command(&notes(), &before, false);
    let Command::ReplaceData { name, mut replacement } = restore else {
        unreachable!()
    };
    replacement.fork = Some(before.version.position());

    let spec = Box::new(version("first"));
    Command::RollBackWithData {
        spec,
        replacements: vec![(name, *replacement)],
        secrets: Vec::new(),
    }
}

/// Returns a world in which a successor has worked without clients and is off, and the machine of
/// the former primary, which has started alone and has served one write.
fn replaced_primary_alone(seed: u64) -> (World, usize) {
    let mut world = cluster_with_one_write(seed, 2);
    let primary = machine_of(&world, &notes());
    world.power_off(primary);
    world.run_for(TAKEOVER_TIME);
    for _ in 0..2 {
        world.write_unasked(1 - primary, &notes());
    }
    world.run_for(SOON);

    world.power_off(1 - primary);
    world.boot(primary);
    assert!(all_run(&mut world, &[notes()], TAKEOVER_TIME), "seed {seed}");
    assert_eq!(world.call(primary, &notes()), Some(2), "seed {seed}");
    world.run_for(SOON);
    (world, primary)
}

fn cluster(seed: u64, size: usize) -> World {
    let mut world = World::cluster(setup(seed, size));
    for index in 0..size {
        execute(&mut world, index, Command::SetPrograms { programs: ProgramPolicy::Cluster });
    }
    world.run_for(SOON);
    world
}

fn cluster_with_one_write(seed: u64, size: usize) -> World {
    let mut world = cluster(seed, size);
    start_agent(&mut world, 0, version("first"));
    assert!(all_run(&mut world, &[notes()], SOON), "seed {seed}");
    assert_eq!(world.call(0, &notes()), Some(1), "seed {seed}");
    world.run_for(SOON);
    world
}

fn notes() -> Name {
    name("notes")
}

fn version(command: &str) -> AgentSpec {
    let program = Program { command: vec![command.to_owned()], ..Program::default() };
    let runtime = Runtime::Program(program);
    AgentSpec { runtime, ..crate::data::spec(&notes(), PartitionClass::default()) }
}

fn update(spec: AgentSpec) -> Command {
    Command::UpdateAgent { spec: Box::new(spec) }
}

fn execute(world: &mut World, index: usize, command: Command) {
    assert_eq!(world.ask(index, command), Some(Ok(CommandOutcome::Done)));
}

fn status(world: &World) -> DataStatus {
    world.node(0).unwrap().data_status(&notes()).unwrap()
}

/// Returns the number of acknowledged writes in each conflict.
fn conflicts(world: &World) -> Vec<u64> {
    status(world)
        .conflicts
        .iter()
        .map(|conflict| conflict.snapshot.files.size)
        .collect()
}

fn has_problem(world: &World, index: usize, kind: ProblemKind) -> bool {
    world
        .node(index)
        .unwrap()
        .problems()
        .iter()
        .any(|problem| problem.kind == kind)
}
