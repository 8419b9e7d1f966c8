//! Stacks whose data is in original folders on their home computer, which is machine 0.

use std::time::Duration;

use covey_node_logic::{Command, CommandOutcome, node::DataLocation, problems::Operation};
use covey_simulator::World;
use covey_types::{
    Name, NodeId,
    agent::{
        AgentSpec, DataSnapshot, MountRecord, ProgramPolicy, Project, ProjectService, RestartPolicy,
    },
};

use crate::harness::{all_run, each_seed, machine_of, name, setup, starts};

/// Time within which a move or an update ends, and its snapshots are copied.
const SOON: Duration = Duration::from_secs(30);
/// Time within which a stack is taken over, or has returned.
const LATER: Duration = Duration::from_secs(170);

#[test]
fn stack_never_starts_without_a_copy_of_its_folders_for_every_seed() {
    each_seed("originals::stack_never_starts", 0..10, |seed| {
        let mut world = cluster(seed);
        world.slow_links.insert(1, LATER);
        adopt(&mut world);

        world.power_off(0);
        world.run_for(LATER);

        assert_eq!(starts(&world, &notes()), 1);
        assert!(matches!(world.ask(1, Command::AcceptDataLoss { name: notes() }), Some(Err(_))));
        world.boot(0);
        assert!(all_run(&mut world, &[notes()], LATER));
        assert_eq!(world.count(&notes()), Some(1));
        Ok(())
    });
}

#[test]
fn stack_returns_by_itself_after_a_crash_for_every_seed() {
    each_seed("originals::stack_returns", 0..10, |seed| {
        let mut world = taken_over(seed);
        world.write_unasked(0, &notes());
        world.write_unasked(1, &notes());
        assert!(has_problem(&world, "are out of date"));
        assert!(
            !world
                .node(1)
                .unwrap()
                .data_at_stake(&Operation::Remove(notes()))
                .is_empty()
        );
        let current = world.folder(1, &notes());

        world.boot(0);
        world.run_for(LATER);

        assert_eq!((machine_of(&world, &notes()), world.folder(0, &notes())), (0, current));
        assert_eq!(conflicts(&world).len(), 1);
        assert!(!has_problem(&world, "are out of date"));
        Ok(())
    });
}

/// The edit comes before or after the start of the node, and is then restored or discarded.
#[test]
fn edit_waits_for_a_person_even_beside_an_idle_stack_for_every_seed() {
    each_seed("originals::edit_waits", 0..20, |seed| {
        let mut world = taken_over(seed);
        let instance = world.instances(&notes());
        if seed % 2 == 1 {
            world.boot(0);
            world.run_for(SOON);
        }

        let edit = world.edit_original(0, &notes()).unwrap();
        world.boot_all();
        world.run_for(LATER);

        assert_eq!(world.instances(&notes()), instance);
        assert!(has_problem(&world, "have changes"));
        let spec = Box::new(stack(world.id(0), "serve", 1));
        execute(&mut world, Command::UpdateAgent { spec });
        world.run_for(SOON);
        assert_eq!(machine_of(&world, &notes()), 1);

        let side = conflicts(&world).remove(0);
        let is_wanted = seed % 4 < 2;
        let decision = if is_wanted {
            world.restore_command(&notes(), &side, true).1
        } else {
            Command::DiscardSnapshot { name: notes(), id: side.id() }
        };
        execute(&mut world, decision);
        world.run_for(LATER);

        assert_eq!((machine_of(&world, &notes()), conflicts(&world).len()), (0, 0));
        assert_eq!(world.folder(0, &notes()).contains(&edit), is_wanted);
        Ok(())
    });
}

#[test]
fn stack_without_a_restart_policy_outlives_a_failed_return() {
    let mut world = taken_over(0);
    let mut spec = Box::new(stack(world.id(0), "serve", 0));
    spec.restart.policy = RestartPolicy::Transient;
    execute(&mut world, Command::UpdateAgent { spec });
    world.boot(0);
    world.run_for(SOON);

    world.full_disks.insert(1);
    world.write_unasked(1, &notes());
    let to = Some(world.id(0));
    execute(&mut world, Command::MoveAgent { name: notes(), to });
    world.run_for(SOON);

    assert_eq!((machine_of(&world, &notes()), world.count(&notes())), (1, Some(2)));
}

#[test]
fn stack_is_still_updated_after_its_home_is_revoked() {
    let mut world = cluster(0);
    adopt(&mut world);
    let (home, to) = (world.id(0), world.id(1));
    execute(&mut world, Command::Drain { node: home, deadline: SOON });
    world.run_for(SOON);

    execute(&mut world, Command::Revoke { node: home });
    world.power_off(0);
    world.run_for(SOON);
    execute(&mut world, Command::UpdateAgent { spec: Box::new(stack(home, "serve", 1)) });
    world.run_for(SOON);

    assert_eq!(world.agent(1, &notes()).unwrap().node, Some(to));
    assert_eq!((world.count(&notes()), world.original_folder(0, &notes()).len()), (Some(1), 1));
    assert!(has_problem(&world, "are out of date"));
}

#[test]
fn temporary_node_starts_nothing_on_folders_that_may_be_outdated() {
    let mut world = taken_over(0);
    world.power_off(1);
    let earlier_starts = starts(&world, &notes());

    boot_temporary_node(&mut world);
    world.run_for(LATER);

    assert_eq!(location(&world), Some(DataLocation::Unconfirmed { standby: world.id(1) }));
    assert_eq!(starts(&world, &notes()), earlier_starts);
}

#[test]
fn temporary_node_learns_of_a_takeover_and_brings_the_stack_home() {
    let mut world = taken_over(0);
    world.write_unasked(1, &notes());
    let current = world.folder(1, &notes());

    boot_temporary_node(&mut world);
    world.run_for(SOON);
    assert_eq!(location(&world), Some(DataLocation::Reachable(world.id(1))));
    let to = Some(world.id(0));
    execute(&mut world, Command::MoveAgent { name: notes(), to });
    world.run_for(SOON);

    assert_eq!(location(&world), Some(DataLocation::Here));
    assert_eq!(world.folder(0, &notes()), current);
}

#[test]
fn stack_that_kept_running_has_its_data_here_without_the_standby() {
    let mut world = cluster(0);
    adopt(&mut world);
    world.run_for(SOON);
    world.power_off(1);
    world.run_for(SOON);

    world.kill(0);
    world.disk_mut(0).running_stacks = vec![notes()];
    boot_temporary_node(&mut world);
    world.run_for(SOON);

    assert_eq!(location(&world), Some(DataLocation::Here));
}

#[test]
fn node_that_is_cut_off_does_not_vouch_for_its_folders() {
    let mut world = cluster(0);
    adopt(&mut world);
    world.run_for(SOON);

    world.unplug(0);
    world.run_for(LATER);

    assert_eq!(location(&world), Some(DataLocation::Unconfirmed { standby: world.id(1) }));
}

fn boot_temporary_node(world: &mut World) {
    world.disk_mut(0).boots_temporary_node = true;
    world.boot(0);
}

fn location(world: &World) -> Option<DataLocation> {
    world.node(0).unwrap().data_location(&notes())
}

/// Returns a stack with one bind mount, whose service runs `script` in a version.
pub(crate) fn stack(home: NodeId, script: &str, version: u32) -> AgentSpec {
    let service = ProjectService {
        image: "notes".to_owned(),
        command: vec![script.to_owned(), version.to_string()],
        volumes: vec!["/srv/notes:/data".to_owned()],
        ..ProjectService::default()
    };
    let project = Project {
        services: [("app".to_owned(), service)].into(),
        mounts: [("/srv/notes".to_owned(), MountRecord::default())].into(),
        home: Some(home),
        ..Project::default()
    };
    project.into_spec(notes(), Vec::new())
}

/// Returns a cluster of two admins.
fn cluster(seed: u64) -> World {
    let mut world = World::new(setup(seed, 2));
    world.rest();
    world.boot_all();
    world.pair(1, 0, covey_types::certificate::Role::Admin);
    world.run_for(SOON);
    for index in 0..2 {
        world.ask(index, Command::SetPrograms { programs: ProgramPolicy::Cluster });
    }
    world.run_for(Duration::from_secs(1));
    world
}

/// Starts the stack on a folder that has one write.
fn adopt(world: &mut World) {
    world.grant_folder(0, &notes());
    world.edit_original(0, &notes());
    let spec = Box::new(stack(world.id(0), "serve", 0));
    execute(world, Command::StartAgent { spec, pin: Some(world.id(0)), replace: false });
    assert!(all_run(world, &[notes()], SOON));
}

fn taken_over(seed: u64) -> World {
    let mut world = cluster(seed);
    adopt(&mut world);
    world.run_for(SOON);

    world.power_off(0);
    assert!(all_run(&mut world, &[notes()], LATER));
    world
}

fn notes() -> Name {
    name("notes")
}

fn execute(world: &mut World, command: Command) {
    assert_eq!(world.ask(1, command), Some(Ok(CommandOutcome::Done)));
}

fn conflicts(world: &World) -> Vec<DataSnapshot> {
    let status = world.node(1).unwrap().data_status(&notes()).unwrap();
    status
        .conflicts
        .into_iter()
        .map(|conflict| conflict.snapshot)
        .collect()
}

fn has_problem(world: &World, words: &str) -> bool {
    world
        .node(1)
        .unwrap()
        .problems()
        .iter()
        .any(|problem| problem.text.contains(words))
}
