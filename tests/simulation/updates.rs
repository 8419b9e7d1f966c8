//! Updates of agents: trials, the way back, and the history of versions.

use std::time::Duration;

use covey_node_logic::{
    Command, CommandOutcome, Input, node::SpecVersionState, problems::ProblemKind,
};
use covey_simulator::{World, invariant::Violation, workload};
use covey_types::{
    Name,
    agent::{
        AgentSpec, DataFolder, Port, Program, ProgramPolicy, ProjectService, Runtime,
        wait::{ClientAccess, StartProgress},
    },
};

use crate::harness::{all_run, each_seed, machine_of, name, settle, setup, start_agent, starts};

/// Time within which three replicas are updated, or a trial has failed.
const UPDATE_TIME: Duration = Duration::from_secs(25);
/// Time within which an agent runs again after the loss of its node.
const TAKEOVER_TIME: Duration = Duration::from_secs(150);

#[test]
fn service_answers_at_every_moment_of_any_update_for_every_seed() {
    each_seed("updates::service_answers", 0..60, |seed| {
        let replicas = if seed.is_multiple_of(2) { 1 } else { 3 };
        let mut world = cluster_with(seed, &service("first", replicas));
        let instances: Vec<Name> = service("first", replicas).instances().collect();

        for (command, in_effect) in
            [("second", "second"), ("crash", "second"), ("hang", "second"), ("first", "first")]
        {
            replace(&mut world, 0, service(command, replicas));

            for _ in 0..2_500 {
                world.run_for(UPDATE_TIME / 2_500);
                let is_silent =
                    |name: &&Name| (0..3).any(|index| world.call(index, name).is_none());
                if let Some(name) = instances.iter().find(is_silent) {
                    return Err(Violation::new("no gap", format!("{name} during {command}")));
                }
            }
            assert!(
                has_everywhere(&world, &service(in_effect, replicas)),
                "seed {seed}: {command}"
            );
            assert_eq!(reports_failure(&world), command != in_effect, "seed {seed}: {command}");
        }
        // Only the first replica has tried the two broken versions.
        let start_counts: Vec<usize> = instances.iter().map(|name| starts(&world, name)).collect();
        assert_eq!(start_counts, [5, 3, 3][..instances.len()], "seed {seed}");
        // A replaced instance may take its whole stop timeout.
        settle(&mut world, Duration::from_secs(40))
    });
}

#[test]
fn replicas_that_cannot_overlap_restart_one_at_a_time_for_every_seed() {
    each_seed("updates::replicas_that_cannot_overlap", 0..50, |seed| {
        let bot = |command| AgentSpec { ports: Vec::new(), ..service(command, 3) };
        let mut world = cluster_with(seed, &bot("first"));
        let instances: Vec<Name> = bot("first").instances().collect();

        replace(&mut world, 0, bot("second"));

        let is_complete = world.run_until(TAKEOVER_TIME, |world| {
            let has_answer = |name: &&Name| world.route(0, name).is_some();
            assert!(instances.iter().filter(has_answer).count() >= 2, "seed {seed}");
            assert!(instances.iter().all(|name| world.instances(name).len() < 2), "seed {seed}");
            state(world, 0) == SpecVersionState::Current
        });
        assert!(is_complete, "seed {seed}");
        Ok(())
    });
}

#[test]
fn update_reaches_its_verdict_although_a_node_is_killed_for_every_seed() {
    each_seed("updates::update_reaches_its_verdict", 0..200, |seed| {
        let replicas = if seed.is_multiple_of(2) { 1 } else { 3 };
        let (command, in_effect) = match seed % 3 {
            0 => ("second", "second"),
            1 => ("crash", "first"),
            _ => ("hang", "first"),
        };
        let mut world = cluster_with(seed, &service("first", replicas));
        let instances: Vec<Name> = service("first", replicas).instances().collect();
        let victim = machine_of(&world, &instances[0]);
        let survivor = (victim + 1) % 3;
        replace(&mut world, survivor, service(command, replicas));
        world.run_for(Duration::from_millis(seed * 97 % 8_000));

        world.kill(victim);

        let has_ended = |world: &World| {
            !matches!(state(world, survivor), SpecVersionState::Updating { .. })
                && has_everywhere(world, &service(in_effect, replicas))
        };
        assert!(world.run_until(TAKEOVER_TIME, has_ended), "seed {seed}");
        assert!(all_run(&mut world, &instances, TAKEOVER_TIME), "seed {seed}");
        world.boot_all();
        settle(&mut world, Duration::from_secs(60))
    });
}

/// The new version writes at its start, as a migration of a database does.
#[test]
fn failed_update_returns_to_the_data_from_before_for_every_seed() {
    each_seed("updates::failed_update_returns", 0..200, |seed| {
        let database =
            |command| AgentSpec { data: Some(DataFolder::default()), ..service(command, 1) };
        let agent = name("site");
        let mut world = cluster_with(seed, &database("first"));
        assert_eq!(world.call(0, &agent), Some(1), "seed {seed}");
        let host = machine_of(&world, &agent);
        let user = (host + 1) % 3;
        let before = world.folder(host, &agent);
        world.writing_at_start.insert(agent.clone());

        replace(&mut world, user, database(if seed.is_multiple_of(3) { "crash" } else { "hang" }));
        assert!(world.run_until(TAKEOVER_TIME, |world| world.writes().len() == 2), "seed {seed}");
        world.writing_at_start.clear();
        if seed % 3 == 1 {
            // The user does not wait for the failure.
            replace(&mut world, user, database("first"));
        } else if seed % 3 == 2 {
            world.run_for(Duration::from_secs(5));
            world.kill(host);
        }

        let is_back = |world: &World| {
            let has_old_data = |(machine, _)| world.folder(machine, &agent) == before;
            has_everywhere(world, &database("first"))
                && world.route(user, &agent).is_some()
                && world.instances(&agent).into_iter().map(has_old_data).eq([true])
        };
        assert!(world.run_until(TAKEOVER_TIME, is_back), "seed {seed}");
        Ok(())
    });
}

#[test]
fn start_timeout_is_held_while_a_migration_writes() {
    let agent = name("site");
    let (mut world, host) = overdue_update(vec![Port::default()]);

    for _ in 0..30 {
        world.write_unasked(host, &agent);
        world.run_for(Duration::from_secs(3));
        assert!(world.node(host).unwrap().holds_start(&agent), "{:?}", world.agent(host, &agent));
    }

    let wait = world.agent(0, &agent).unwrap().wait.unwrap();
    assert!(wait.next.text.contains("migration") && wait.remedies.len() == 2, "{wait:?}");
    world.run_for(TAKEOVER_TIME);
    assert!(!world.node(host).unwrap().holds_start(&agent));
}

/// An agent without ports fetches its own work, so any write may be that of a client.
#[test]
fn update_asks_before_it_undoes_writes_that_have_no_snapshot() {
    let agent = name("site");
    let (mut world, host) = overdue_update(Vec::new());

    world.full_disks.insert(host);
    world.write_unasked(host, &agent);
    world.run_for(TAKEOVER_TIME);

    let wait = world.agent(0, &agent).unwrap().wait.unwrap();
    assert!(wait.next.text.contains("only if you say so"), "{wait:?}");
    assert!(world.node(host).unwrap().holds_start(&agent));
}

#[test]
fn data_that_a_completed_update_wrote_outlasts_a_later_failure() {
    let database = |command| AgentSpec { data: Some(DataFolder::default()), ..service(command, 1) };
    let agent = name("site");
    let mut world = cluster_with(1, &database("first"));
    replace(&mut world, 0, database("second"));
    assert!(world.run_until(TAKEOVER_TIME, |world| state(world, 0) == SpecVersionState::Current));
    assert_eq!(world.call(0, &agent), Some(1));

    replace(&mut world, 0, database("crash"));

    assert!(world.run_until(TAKEOVER_TIME, reports_failure));
    world.run_for(UPDATE_TIME);
    assert!(all_run(&mut world, std::slice::from_ref(&agent), TAKEOVER_TIME));
    assert_eq!(world.call(0, &agent), Some(2));
}

/// The second replica may take its turn days later, if its computer sleeps.
#[test]
fn replica_that_has_passed_keeps_its_data_when_a_later_one_fails() {
    let database = |command| AgentSpec { data: Some(DataFolder::default()), ..service(command, 2) };
    let [early, late] = ["site.1", "site.2"].map(name);
    let mut world = cluster_with(1, &database("first"));
    let [host, full_host] = [&early, &late].map(|replica| machine_of(&world, replica));
    assert_ne!(host, full_host);
    world.full_disks.insert(full_host);
    assert_eq!(world.call(0, &late), Some(1));
    world.writing_at_start.insert(early.clone());

    replace(&mut world, 0, database("second"));
    assert!(world.run_until(TAKEOVER_TIME, |world| world.writes().len() == 2));
    world.writing_at_start.clear();

    assert!(world.run_until(TAKEOVER_TIME, reports_failure));
    world.run_for(UPDATE_TIME);
    assert!(all_run(&mut world, std::slice::from_ref(&early), TAKEOVER_TIME));
    assert_eq!(world.folder(machine_of(&world, &early), &early), [1]);
}

#[test]
fn previous_version_never_runs_on_the_data_of_a_trial_that_filled_the_disk() {
    let database = |command| AgentSpec { data: Some(DataFolder::default()), ..service(command, 1) };
    let agent = name("site");
    let mut world = cluster_with(1, &database("first"));
    assert_eq!(world.call(0, &agent), Some(1));
    let host = machine_of(&world, &agent);
    let before = world.folder(host, &agent);
    world.writing_at_start.insert(agent.clone());

    replace(&mut world, 0, database("hang"));
    assert!(world.run_until(TAKEOVER_TIME, |world| world.writes().len() == 2));
    world.writing_at_start.clear();
    world.full_disks.insert(host);
    assert!(world.run_until(TAKEOVER_TIME, reports_failure));
    world.run_for(UPDATE_TIME);
    world.full_disks.clear();

    // A node that could not run an agent is left out for ten minutes.
    assert!(all_run(&mut world, std::slice::from_ref(&agent), Duration::from_mins(15)));
    assert_eq!(world.folder(machine_of(&world, &agent), &agent), before);
}

#[test]
fn unchanged_instances_keep_running() {
    let mut world = cluster_with(1, &service("first", 2));

    replace(&mut world, 1, service("first", 2));
    assert_eq!(world.node(1).unwrap().spec_versions(&name("site")).len(), 1);
    replace(&mut world, 1, service("first", 3));
    world.run_for(UPDATE_TIME);

    assert_eq!(["site.1", "site.2", "site.3"].map(|text| starts(&world, &name(text))), [1; 3]);
}

#[test]
fn first_digest_restarts_no_container_and_the_next_one_does() {
    let container = |digit: Option<&str>| {
        let digest = digit.map(|digit| format!("sha256:{}", digit.repeat(64)));
        let container =
            ProjectService { image: "app:1".to_owned(), digest, ..ProjectService::default() };
        let runtime = Runtime::standalone(container);
        let mut spec = AgentSpec { runtime, ports: Vec::new(), ..service("first", 1) };
        spec.add_port(Port::default());
        spec
    };
    let agent = name("site");
    let mut world = cluster_with(1, &container(None));

    let images = container(Some("a")).runtime.images();
    world.ask(0, Command::FixImages { name: agent.clone(), images });
    replace(&mut world, 0, container(None));
    world.run_for(UPDATE_TIME);
    assert!(has_everywhere(&world, &container(Some("a"))));
    assert_eq!(starts(&world, &agent), 1);

    replace(&mut world, 0, container(Some("b")));
    world.run_for(UPDATE_TIME);
    assert_eq!(starts(&world, &agent), 2);
}

#[test]
fn update_right_after_a_move_ends_on_the_chosen_node_for_every_seed() {
    each_seed("updates::update_right_after", 0..60, |seed| {
        let data = (seed % 3 == 1).then(DataFolder::default);
        // A fixed port number keeps two versions from sharing a node.
        let ports = vec![Port { number: (seed % 3 == 0).then_some(8_080), ..Port::default() }];
        let version =
            |command| AgentSpec { data: data.clone(), ports: ports.clone(), ..service(command, 1) };
        let mut world = cluster_with(seed, &version("first"));
        let site = name("site");
        let target = (machine_of(&world, &site) + 1) % 3;
        world.slow_starts.insert(site.clone(), Duration::from_secs(2));

        world.ask(0, Command::MoveAgent { name: site.clone(), to: Some(world.id(target)) });
        world.run_for(Duration::from_millis(seed * 60));
        world.ask(0, Command::UpdateAgent { spec: Box::new(version("second")) });
        world.run_for(3 * UPDATE_TIME);

        assert_eq!(machine_of(&world, &site), target);
        assert_eq!(state(&world, 0), SpecVersionState::Current);
        Ok(())
    });
}

/// Otherwise a member could have its program run as another's, by making that one's update fail.
#[test]
fn fallback_stays_the_program_of_its_author() {
    let mut world = cluster_with(1, &service("first", 1));
    let owner = |world: &World| world.agent(1, &name("site")).unwrap().owner;

    replace(&mut world, 1, service("crash", 1));
    assert_eq!(owner(&world), world.id(1));

    assert!(world.run_until(UPDATE_TIME, |world| has_everywhere(world, &service("first", 1))));
    assert_eq!(owner(&world), world.id(0));
}

#[test]
fn history_keeps_ten_versions_and_among_them_the_last_good_one() {
    let mut world = cluster_with(1, &service("first", 1));

    for attempt in 1..=12 {
        let capabilities = vec![format!("attempt-{attempt}")];
        replace(&mut world, 0, AgentSpec { capabilities, ..service("crash", 1) });
    }

    assert!(world.run_until(UPDATE_TIME, |world| has_everywhere(world, &service("first", 1))));
    let versions = world.node(0).unwrap().spec_versions(&name("site"));
    let numbers: Vec<u32> = versions.iter().map(|version| version.number).collect();
    assert_eq!(numbers, [13, 12, 11, 10, 9, 8, 7, 6, 5, 1]);
    assert_eq!(versions[1].state, SpecVersionState::Abandoned);
    assert_eq!(versions[9].state, SpecVersionState::Current);
}

/// Returns a service whose program is `command`. The simulator lets `crash` and `hang` fail.
fn service(command: &str, replicas: u32) -> AgentSpec {
    let program = Program { command: vec![command.to_owned()], ..Program::default() };
    let runtime = Runtime::Program(program);
    AgentSpec { runtime, ports: vec![Port::default()], replicas, ..workload::spec(name("site")) }
}

/// Returns a cluster of three nodes in which an agent of the first node runs.
fn cluster_with(seed: u64, spec: &AgentSpec) -> World {
    let mut world = World::cluster(setup(seed, 3));
    for index in 0..3 {
        world.ask(index, Command::SetPrograms { programs: ProgramPolicy::Cluster });
    }
    // Replicas would still move while the nodes count as new.
    world.run_for(Duration::from_secs(10));
    start_agent(&mut world, 0, spec.clone());
    let instances: Vec<Name> = spec.instances().collect();
    assert!(all_run(&mut world, &instances, Duration::from_secs(5)), "seed {seed}");
    world
}

/// Returns a cluster in which a new version with data has used up its start timeout, and its host.
fn overdue_update(ports: Vec<Port>) -> (World, usize) {
    let first = AgentSpec { data: Some(DataFolder::default()), ports, ..service("first", 1) };
    let agent = name("site");
    let mut world = cluster_with(1, &first);
    world.run_for(UPDATE_TIME);

    world.slow_starts.insert(agent.clone(), Duration::from_hours(1));
    replace(&mut world, 0, AgentSpec { runtime: service("second", 1).runtime, ..first });
    world.run_for(UPDATE_TIME);

    let (host, epoch) = world.instances(&agent).remove(0);
    let progress = StartProgress {
        reason: "it is not ready".to_owned(),
        left: Duration::ZERO,
        check_left: None,
        access: ClientAccess::Closed,
    };
    world.send_input(host, Input::StartProgress { name: agent, epoch, progress });
    (world, host)
}

fn replace(world: &mut World, index: usize, spec: AgentSpec) {
    let command = Command::StartAgent { spec: Box::new(spec), pin: None, replace: true };
    assert_eq!(world.ask(index, command), Some(Ok(CommandOutcome::Done)));
}

/// Returns the state of the latest version, as a machine sees it.
fn state(world: &World, index: usize) -> SpecVersionState {
    world
        .node(index)
        .unwrap()
        .spec_versions(&name("site"))
        .remove(0)
        .state
}

/// Returns `true` if `spec` is in effect on every live node.
fn has_everywhere(world: &World, spec: &AgentSpec) -> bool {
    let in_effect = |index| world.node(index)?.spec(&spec.name);
    world
        .live()
        .all(|(index, _)| in_effect(index).is_some_and(|in_effect| **in_effect == *spec))
}

fn reports_failure(world: &World) -> bool {
    let problems = world.node(0).unwrap().problems();
    problems
        .iter()
        .any(|problem| problem.kind == ProblemKind::UpdateFailed)
}
