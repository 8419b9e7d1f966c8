//! Secrets reach the members that may use them, and no others.

use std::time::Duration;

use covey_cluster_logic::tasks::NewTask;
use covey_node_logic::{
    Command, CommandOutcome,
    outbox::CommandError,
    problems::ProblemKind,
    records::{SharedKey, SharedValue},
    secrets::SecretView,
};
use covey_simulator::World;
use covey_types::{
    Name,
    agent::{AgentSpec, Program, ProgramPolicy, Runtime},
    audience::Audience,
    certificate::Role,
    job::JobSpec,
    secret::{SecretName, SecretValue},
};

use crate::{
    harness::{each_seed, setup},
    pairing::ask,
};

const TIMEOUT: Duration = Duration::from_secs(20);

#[test]
fn member_that_becomes_a_reader_gets_the_key_also_after_the_loss_of_the_owner() {
    each_seed("secrets", 0..50, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        set_role(&mut world, 0, 1, Role::Worker);
        run(&mut world, 1, Command::SetPrograms { programs: ProgramPolicy::Cluster });

        run(&mut world, 0, set("first"));
        assert!(world.run_until(TIMEOUT, |world| can_read(world, 2, "first")), "seed {seed}");
        world.run_for(Duration::from_secs(2));
        assert!(
            !can_read(&world, 1, "first"),
            "seed {seed}: a worker is no reader by its own statement"
        );

        world.kill(0);
        set_role(&mut world, 2, 1, Role::Admin);
        assert!(world.run_until(TIMEOUT, |world| can_read(world, 1, "first")), "seed {seed}");

        run(&mut world, 2, set("second"));
        assert!(world.run_until(TIMEOUT, |world| can_read(world, 1, "second")), "seed {seed}");
        world.boot(0);
        assert!(world.run_until(TIMEOUT, |world| can_read(world, 0, "second")), "seed {seed}");
        Ok(())
    });
}

#[test]
fn secret_can_be_reverted_only_after_a_change() {
    let mut world = World::cluster(setup(1, 3));

    run(&mut world, 0, set("first"));
    assert!(!view(&world, 0).can_revert);

    run(&mut world, 0, set("second"));
    assert!(view(&world, 0).can_revert);
}

#[test]
fn removed_member_is_named_until_the_secret_changes() {
    let mut world = World::cluster(setup(1, 3));
    let removed_node = world.id(1);
    run(&mut world, 0, set("first"));
    assert!(world.run_until(TIMEOUT, |world| can_read(world, 1, "first")));

    run(&mut world, 0, Command::Revoke { node: removed_node });

    let key = SharedKey::WrappedKey(token(), removed_node);
    let is_withdrawn = |world: &World| {
        let value = world.node(2).and_then(|node| node.shared().get(&key));
        matches!(value, Some(SharedValue::WrappedKey(key)) if key.sealed.is_none())
    };
    assert!(world.run_until(TIMEOUT, is_withdrawn));
    let view = view(&world, 2);
    assert_eq!(
        (view.exposed_to, view.readers.contains(&removed_node)),
        (vec!["machine 1".to_owned()], false)
    );

    run(&mut world, 0, set("second"));

    assert!(world.run_until(TIMEOUT, |world| can_read(world, 2, "second")));
    assert_eq!(self::view(&world, 2).exposed_to, [""; 0]);
}

#[test]
fn only_admins_change_a_secret_and_its_readers() {
    let mut world = cluster_with_secret_for_admins();
    set_role(&mut world, 0, 1, Role::Worker);
    let forbidden = Some(Err(CommandError::Forbidden { required_role: Role::Admin }));

    for command in [share(Audience::Admins), set("other"), Command::RemoveSecret { name: token() }]
    {
        assert_eq!(world.ask(1, command), forbidden);
    }
    assert!(!can_read(&world, 1, "first"));

    let worker = Audience::Only([world.id(1)].into());
    run(&mut world, 2, share(worker));
    assert!(world.run_until(TIMEOUT, |world| can_read(world, 1, "first")));
}

#[test]
fn demotion_and_a_shorter_list_each_mark_the_secret_until_it_changes() {
    let mut world = World::cluster(setup(1, 3));
    let is_reported = |world: &World| {
        let problems = world.node(0).unwrap().problems();
        problems
            .iter()
            .any(|problem| problem.kind == ProblemKind::SecretExposed)
    };
    run(&mut world, 0, set("first"));
    assert!(world.run_until(TIMEOUT, |world| can_read(world, 1, "first")));

    set_role(&mut world, 0, 1, Role::Worker);
    assert_eq!(view(&world, 0).exposed_to, ["machine 1"]);
    run(&mut world, 0, share(Audience::Only([].into())));
    assert_eq!(view(&world, 0).exposed_to.len(), 2);
    assert!(is_reported(&world));
    assert!(world.run_until(TIMEOUT, |world| (1..3).all(|index| !can_read(world, index, "first"))));

    run(&mut world, 0, set("second"));
    assert_eq!(view(&world, 0).readers, [world.id(0)]);
    assert!(!is_reported(&world));
}

#[test]
fn agent_is_not_placed_on_a_member_that_may_not_read_its_secret() {
    let mut world = cluster_with_secret_for_admins();
    let (spec, pin) = (bot_spec(vec![token()]), Some(world.id(1)));

    let result = world.ask(1, Command::StartAgent { spec, pin, replace: false });

    let Some(Err(CommandError::CannotPlace { reasons, .. })) = &result else {
        panic!("{result:?}")
    };
    assert!(
        reasons
            .iter()
            .any(|it| it.contains("may not read the secret API_TOKEN")),
        "{reasons:?}"
    );
}

#[test]
fn job_with_a_secret_runs_only_on_its_readers() {
    let mut world = cluster_with_secret_for_admins();
    for index in 0..3 {
        run(&mut world, index, Command::SetPrograms { programs: ProgramPolicy::Cluster });
    }
    let candidates = |world: &World, submitter: usize, secrets: Vec<SecretName>| {
        let spec = JobSpec { command: vec!["true".to_owned()], secrets, ..JobSpec::default() };
        let queue = NewTask::job(&spec, world.id(submitter)).unwrap().queue;
        let candidates = world.node(0).unwrap().task_candidates(&queue);
        let is_candidate = |index| candidates.iter().any(|entry| entry.node == world.id(index));
        [0, 1, 2].map(is_candidate)
    };
    assert!(world.run_until(TIMEOUT, |world| candidates(world, 0, Vec::new()) == [true; 3]));

    assert_eq!(candidates(&world, 0, vec![token()]), [true, false, true]);
}

#[test]
fn only_admins_run_commands_in_an_instance() {
    let mut world = cluster_with_secret_for_admins();
    run(&mut world, 0, Command::SetPrograms { programs: ProgramPolicy::Cluster });
    run(
        &mut world,
        0,
        Command::StartAgent { spec: bot_spec(Vec::new()), pin: None, replace: true },
    );
    let verdicts = |world: &World, secrets: Vec<SecretName>| {
        let (host, spec) = (world.node(0).unwrap(), bot_spec(secrets));
        [0, 1, 2].map(|index| host.check_exec(&spec, world.id(index)).is_ok())
    };
    assert!(world.run_until(TIMEOUT, |world| verdicts(world, Vec::new()) == [true; 3]));

    set_role(&mut world, 0, 1, Role::Worker);
    assert_eq!(verdicts(&world, Vec::new()), [true, false, true]);
}

#[test]
fn worker_reads_a_log_unless_the_owner_names_other_keepers() {
    let mut world = World::cluster(setup(1, 3));
    set_role(&mut world, 0, 1, Role::Worker);
    let (bot, worker, admin) = (Name::new("bot").unwrap(), world.id(1), world.id(2));

    for (keepers, expected) in [
        (Audience::Admins, true),
        (Audience::Only([].into()), false),
        (Audience::Only([worker].into()), true),
    ] {
        let mut spec = bot_spec(Vec::new());
        spec.placement.keepers = keepers;
        run(&mut world, 0, Command::StartAgent { spec, pin: None, replace: true });

        let may_read = |member| world.node(0).unwrap().may_read_log(&bot, member);
        assert_eq!([worker, admin].map(may_read), [expected, true]);
    }
}

#[test]
fn secrets_of_a_user_join_another_cluster_with_the_node() {
    let mut world = World::new(setup(1, 2));
    world.boot_all();
    run(&mut world, 1, set("first"));
    let request = ask(&mut world);

    world.command(0, Command::Accept { node: request.node, role: Role::Admin });

    assert!(world.run_until(TIMEOUT, |world| can_read(world, 0, "first")));
}

/// Returns a cluster whose secret the admins 0 and 2 read, and the admin 1 only knows of.
fn cluster_with_secret_for_admins() -> World {
    let mut world = World::cluster(setup(1, 3));
    let audience = Some(Audience::Only([world.id(2)].into()));
    let value = SecretValue::new("first".to_owned()).unwrap();
    run(&mut world, 0, Command::SetSecret { name: token(), value, audience });
    let has_arrived = |world: &World| {
        let secrets = world.node(1).unwrap().secrets();
        let is_complete = secrets.first().is_some_and(|secret| {
            secret.readers.len() == 2 && secret.audience == Audience::Only([world.id(2)].into())
        });
        is_complete && can_read(world, 2, "first")
    };
    assert!(world.run_until(TIMEOUT, has_arrived));
    world.run_for(Duration::from_secs(2));
    world
}

fn bot_spec(secrets: Vec<SecretName>) -> Box<AgentSpec> {
    let program = Program { command: vec!["true".to_owned()], ..Program::default() };
    let spec = AgentSpec::new(Name::new("bot").unwrap(), Runtime::Program(program));
    Box::new(AgentSpec { secrets, ..spec })
}

fn set_role(world: &mut World, admin: usize, index: usize, role: Role) {
    let node = world.id(index);
    assert!(matches!(world.ask(admin, Command::SetRole { node, role }), Some(Ok(_))));
    let has_role = |world: &World| {
        [admin, index]
            .iter()
            .all(|at| world.node(*at).unwrap().role_of(node) == Some(role))
    };
    assert!(world.run_until(TIMEOUT, has_role));
}

fn share(audience: Audience) -> Command {
    Command::ShareSecret { name: token(), audience }
}

fn token() -> SecretName {
    SecretName::new("API_TOKEN").unwrap()
}

fn set(value: &str) -> Command {
    let value = SecretValue::new(value.to_owned()).unwrap();
    Command::SetSecret { name: token(), value, audience: None }
}

/// Executes a command that must succeed.
fn run(world: &mut World, index: usize, command: Command) {
    assert_eq!(world.ask(index, command), Some(Ok(CommandOutcome::Done)));
}

fn can_read(world: &World, index: usize, value: &str) -> bool {
    let opened = world.node(index).and_then(|node| node.open_secrets(&[token()]).ok());
    opened.is_some_and(|secrets| secrets.iter().all(|(_, secret)| secret.reveal() == value))
}

fn view(world: &World, index: usize) -> SecretView {
    world.node(index).unwrap().secrets().remove(0)
}
