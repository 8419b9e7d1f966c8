//! The private parts of a specification reach the members that may run or edit it, and no others.

use std::time::Duration;

use covey_node_logic::{
    Command, CommandOutcome, Input,
    message::{GossipDelta, Message, SyncMessage},
    records::SharedKey,
};
use covey_simulator::{World, invariant::converged};
use covey_types::{
    agent::{AgentSpec, DataFolder, Program, ProgramPolicy, Runtime},
    audience::Audience,
    certificate::Role,
    secret::{SecretName, SecretValue},
};

use crate::harness::{each_seed, name, settle_to, setup};

const TIMEOUT: Duration = Duration::from_secs(30);
const PASSWORD: &str = "hunter2";
const ADMIN: usize = 0;
const WORKER: usize = 1;
const OBSERVER: usize = 2;
const SECOND_ADMIN: usize = 3;
const AGENTS: [&str; 3] = ["open", "with-secret", "with-data"];

#[test]
fn worker_reads_what_it_may_run_and_an_observer_nothing_for_every_seed() {
    each_seed("private_specs::readers", 0..20, |seed| {
        let mut world = cluster_with_agents(seed);
        assert_eq!(whole(&world, SECOND_ADMIN), [true; 3]);
        assert_eq!(whole(&world, WORKER), [true, false, false]);
        assert_eq!(whole(&world, OBSERVER), [false; 3]);
        assert!(!format!("{:?}", world.machine(OBSERVER).disk).contains(PASSWORD));

        // A worker that becomes a reader of the secret gets the agent, and runs it.
        let worker = world.id(WORKER);
        let audience = Audience::Only([worker].into());
        run(&mut world, Command::ShareSecret { name: token(), audience });
        assert!(world.run_until(TIMEOUT, |world| whole(world, WORKER) == [true, true, false]));
        run(&mut world, Command::MoveAgent { name: name("with-secret"), to: Some(worker) });
        assert!(world.run_until(TIMEOUT, |world| {
            world
                .agent(ADMIN, &name("with-secret"))
                .is_some_and(|it| it.node == Some(worker))
        }));
        settle_to(&mut world, TIMEOUT, converged::check)
    });
}

#[test]
fn copies_follow_the_role_also_after_a_restart_for_every_seed() {
    each_seed("private_specs::roles", 0..20, |seed| {
        let mut world = cluster_with_agents(seed);

        set_role(&mut world, OBSERVER, Role::Admin);
        set_role(&mut world, SECOND_ADMIN, Role::Observer);

        let has_changed = |world: &World| {
            whole(world, OBSERVER) == [true; 3] && whole(world, SECOND_ADMIN) == [false; 3]
        };
        let is_changed = world.run_until(TIMEOUT, has_changed);
        assert!(
            is_changed,
            "seed {seed}: {:?}",
            [OBSERVER, SECOND_ADMIN].map(|it| whole(&world, it))
        );
        world.run_for(Duration::from_secs(2));
        for index in [OBSERVER, SECOND_ADMIN] {
            world.kill(index);
            world.boot(index);
        }
        assert!(has_changed(&world), "seed {seed}");
        settle_to(&mut world, TIMEOUT, converged::check)
    });
}

#[test]
fn observer_keeps_the_agents_of_a_removed_admin() {
    let mut world = cluster_with_agents(1);

    let removal = world.ask(SECOND_ADMIN, Command::Revoke { node: world.id(ADMIN) });
    world.run_for(TIMEOUT);

    assert_eq!(removal, Some(Ok(CommandOutcome::Done)));
    assert!(
        AGENTS
            .iter()
            .all(|agent| world.node(OBSERVER).unwrap().spec(&name(agent)).is_some())
    );
}

#[test]
fn redacted_write_counts_only_from_an_admin() {
    let mut world = cluster_with_agents(1);
    let key = SharedKey::Spec(name("open"));
    let mut write = world.node(OBSERVER).unwrap().shared().write_of(&key).unwrap();
    write.stamp.counter += 1;
    let mut is_taken_from = |sender| {
        let changes = SyncMessage::Changes(GossipDelta::Shared(vec![write.clone()]));
        let from = world.id(sender);
        world.send_input(WORKER, Input::Message { from, message: Message::Repair(changes) });
        world.node(WORKER).unwrap().shared().stamp(&key) == Some(write.stamp)
    };

    assert_eq!([OBSERVER, SECOND_ADMIN].map(&mut is_taken_from), [false, true]);
}

#[test]
fn observer_that_succeeds_the_last_admin_starts_no_redacted_agent_and_says_why() {
    let mut world = cluster_with_agents(1);
    for index in [ADMIN, WORKER, SECOND_ADMIN] {
        world.power_off(index);
    }
    assert!(world.run_until(2 * TIMEOUT, |it| it.node(OBSERVER).unwrap().succession().is_possible));

    let node = world.id(OBSERVER);
    assert_eq!(
        world.ask(OBSERVER, Command::AcceptSuccessor { node }),
        Some(Ok(CommandOutcome::Done))
    );
    for node in [ADMIN, WORKER, SECOND_ADMIN].map(|index| world.id(index)) {
        assert_eq!(world.ask(OBSERVER, Command::Revoke { node }), Some(Ok(CommandOutcome::Done)));
    }
    world.run_for(4 * TIMEOUT);

    assert!(world.instances(&name("open")).is_empty());
    let waiting = world.agent(OBSERVER, &name("open")).unwrap().waiting;
    assert!(waiting.iter().any(|it| it.contains("command and variables")), "{waiting:?}");
}

/// Returns a member of each role, and the [`AGENTS`], each with the password.
fn cluster_with_agents(seed: u64) -> World {
    let mut world = World::cluster(setup(seed, 4));
    for index in 0..4 {
        world.command(index, Command::SetPrograms { programs: ProgramPolicy::Cluster });
    }
    set_role(&mut world, WORKER, Role::Worker);
    set_role(&mut world, OBSERVER, Role::Observer);
    let value = SecretValue::new("value".to_owned()).unwrap();
    run(&mut world, Command::SetSecret { name: token(), value, audience: None });

    let command = ["serve", PASSWORD].map(str::to_owned).to_vec();
    let runtime = Runtime::Program(Program { command, ..Program::default() });
    let [open, with_secret, with_data] = AGENTS.map(|it| AgentSpec::new(name(it), runtime.clone()));
    for spec in [
        open,
        AgentSpec { secrets: vec![token()], ..with_secret },
        AgentSpec { data: Some(DataFolder::default()), ..with_data },
    ] {
        run(&mut world, Command::StartAgent { spec: Box::new(spec), pin: None, replace: false });
    }

    settle_to(&mut world, TIMEOUT, converged::check).unwrap();
    world.run_for(Duration::from_secs(3));
    world
}

/// Returns for each of the [`AGENTS`] whether a machine has its password.
fn whole(world: &World, index: usize) -> [bool; 3] {
    AGENTS.map(|agent| {
        let spec = world.node(index).unwrap().spec(&name(agent)).unwrap();
        format!("{spec:?}").contains(PASSWORD)
    })
}

fn set_role(world: &mut World, index: usize, role: Role) {
    let node = world.id(index);
    run(world, Command::SetRole { node, role });
    assert!(world.run_until(TIMEOUT, |world| {
        world
            .live()
            .all(|(_, process)| process.node.role_of(node) == Some(role))
    }));
}

fn run(world: &mut World, command: Command) {
    assert_eq!(world.ask(ADMIN, command), Some(Ok(CommandOutcome::Done)));
}

fn token() -> SecretName {
    SecretName::new("API_TOKEN").unwrap()
}
