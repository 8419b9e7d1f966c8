//! Secrets reach the members that may use them, and no others.

use std::time::Duration;

use covey_core::{
    Command, CommandOutcome,
    records::{SharedKey, SharedValue},
    secrets::SecretView,
};
use covey_sim::World;
use covey_types::{
    agent::ProgramPolicy,
    certificate::Role,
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
        run(&mut world, 2, Command::SetPrograms { programs: ProgramPolicy::Own });
        let is_own = |world: &World| {
            world.node_view(0, 2).is_some_and(|node| node.programs == ProgramPolicy::Own)
        };
        assert!(world.run_until(TIMEOUT, is_own), "seed {seed}");

        run(&mut world, 0, set("first"));
        assert!(world.run_until(TIMEOUT, |world| can_read(world, 1, "first")), "seed {seed}");
        world.run_for(Duration::from_secs(2));
        assert!(!can_read(&world, 2, "first"), "seed {seed}");

        world.kill(0);
        run(&mut world, 2, Command::SetPrograms { programs: ProgramPolicy::Cluster });
        assert!(world.run_until(TIMEOUT, |world| can_read(world, 2, "first")), "seed {seed}");

        run(&mut world, 1, set("second"));
        assert!(world.run_until(TIMEOUT, |world| can_read(world, 2, "second")), "seed {seed}");
        world.boot(0);
        assert!(world.run_until(TIMEOUT, |world| can_read(world, 0, "second")), "seed {seed}");
        Ok(())
    });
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
fn secrets_of_a_user_join_another_cluster_with_the_node() {
    let mut world = World::new(setup(1, 2));
    world.boot_all();
    run(&mut world, 1, set("first"));
    let request = ask(&mut world);

    world.command(0, Command::Accept { node: request.node, role: Role::Operator });

    assert!(world.run_until(TIMEOUT, |world| can_read(world, 0, "first")));
}

fn token() -> SecretName {
    SecretName::new("API_TOKEN").unwrap()
}

fn set(value: &str) -> Command {
    Command::SetSecret { name: token(), value: SecretValue::new(value.to_owned()).unwrap() }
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
