//! A member succeeds the last admin, on the nodes whose users confirm that.

use std::time::Duration;

use covey_node_logic::{
    Command,
    outbox::{CommandError, CommandOutcome, SuccessionError},
};
use covey_simulator::{World, invariant::converged};
use covey_types::certificate::Role;

use crate::harness::{each_seed, name, run_agent, settle_to, setup};

const ADMIN: usize = 0;
const HEIR: usize = 1;
const OTHER: usize = 2;
/// Time for the detection of a loss, or for several rounds of anti-entropy.
const LIMIT: Duration = Duration::from_secs(60);

#[test]
fn worker_succeeds_a_lost_admin_where_it_is_confirmed_for_every_seed() {
    each_seed("succession", 0..10, |seed| {
        let mut world = cluster_with_one_admin(seed);
        let agent = name("notes");
        run_agent(&mut world, ADMIN, &agent);
        world.power_off(ADMIN);
        await_loss(&mut world, &[HEIR, OTHER]);

        assert_eq!(accept(&mut world, HEIR), Ok(CommandOutcome::Done));
        let node = world.id(ADMIN);
        execute(&mut world, HEIR, Command::Revoke { node });

        world.run_for(LIMIT);
        assert_eq!(roles(&world, OTHER), [Some(Role::Admin), Some(Role::Worker)], "unconfirmed");
        assert_eq!(world.node(HEIR).unwrap().succession().unconfirmed, [world.id(OTHER)]);
        let rival = world.ask(OTHER, Command::AcceptSuccessor { node: world.id(OTHER) });
        let refusal = SuccessionError::AlreadyClaimed { claimant: world.id(HEIR) };
        assert_eq!(rival, Some(Err(refusal.into())));

        assert_eq!(accept(&mut world, OTHER), Ok(CommandOutcome::Done));
        for index in [HEIR, OTHER] {
            world.kill(index);
            world.boot(index);
        }

        let is_complete = |world: &World| {
            [HEIR, OTHER].iter().all(|index| {
                roles(world, *index) == [None, Some(Role::Admin)]
                    && world.agent(*index, &agent).is_some()
            }) && world.node(HEIR).unwrap().succession().unconfirmed.is_empty()
        };
        assert!(world.run_until(LIMIT, is_complete), "seed {seed}");
        Ok(())
    });
}

#[test]
fn no_successor_is_accepted_while_an_admin_is_reachable() {
    let mut world = cluster_with_one_admin(1);

    let refusal = SuccessionError::AdminPresent { admin: world.id(ADMIN) };

    assert_eq!(accept(&mut world, HEIR), Err(refusal.into()));
}

/// A thief cuts a worker off from the cluster, makes it an admin, and brings it back.
#[test]
fn stolen_worker_gains_nothing_in_a_cluster_whose_admin_lives_for_every_seed() {
    each_seed("succession_of_a_thief", 0..10, |seed| {
        let mut world = cluster_with_one_admin(seed);
        let cut = world.isolate(&[HEIR]);
        await_loss(&mut world, &[HEIR]);
        assert_eq!(accept(&mut world, HEIR), Ok(CommandOutcome::Done));
        let node = world.id(ADMIN);
        execute(&mut world, HEIR, Command::Revoke { node });

        world.restore_link(cut);

        let thief = world.id(HEIR);
        let is_reported =
            |world: &World| world.node(ADMIN).unwrap().succession().claimants == [thief];
        assert!(world.run_until(LIMIT, is_reported), "seed {seed}");
        world.run_for(LIMIT);
        for index in [ADMIN, OTHER] {
            assert_eq!(roles(&world, index), [Some(Role::Admin), Some(Role::Worker)], "{index}");
        }
        let refusal = SuccessionError::AdminPresent { admin: node };
        assert_eq!(accept(&mut world, OTHER), Err(refusal.into()));
        Ok(())
    });
}

#[test]
fn returning_admin_ends_a_succession_by_a_change_of_the_role_for_every_seed() {
    each_seed("succession_ended", 0..10, |seed| {
        let mut world = cluster_with_one_admin(seed);
        let cut = world.isolate(&[ADMIN]);
        await_loss(&mut world, &[HEIR, OTHER]);
        assert_eq!(accept(&mut world, HEIR), Ok(CommandOutcome::Done));
        let has_claim =
            |world: &World| !world.node(OTHER).unwrap().succession().claimants.is_empty();
        assert!(world.run_until(LIMIT, has_claim), "seed {seed}");
        assert_eq!(accept(&mut world, OTHER), Ok(CommandOutcome::Done));
        world.run_for(LIMIT);
        world.restore_link(cut);
        assert!(world.run_until(LIMIT, World::one_cluster), "seed {seed}");

        let node = world.id(HEIR);
        execute(&mut world, ADMIN, Command::SetRole { node, role: Role::Observer });

        settle_to(&mut world, LIMIT, converged::check)?;
        for index in [ADMIN, HEIR, OTHER] {
            assert_eq!(roles(&world, index), [Some(Role::Admin), Some(Role::Observer)], "{index}");
            assert!(world.node(index).unwrap().succession().claimants.is_empty());
        }
        Ok(())
    });
}

/// Returns a cluster of an admin and two workers, whose roles are set by limits.
fn cluster_with_one_admin(seed: u64) -> World {
    let mut world = World::cluster(setup(seed, 3));
    for node in [world.id(HEIR), world.id(OTHER)] {
        execute(&mut world, ADMIN, Command::SetRole { node, role: Role::Worker });
    }
    settle_to(&mut world, LIMIT, converged::check).unwrap();
    world
}

fn await_loss(world: &mut World, survivors: &[usize]) {
    let is_lost = |world: &World| {
        survivors
            .iter()
            .all(|index| world.node(*index).unwrap().succession().is_possible)
    };
    assert!(world.run_until(LIMIT, is_lost));
}

/// Accepts the machine `HEIR` as the successor, on the machine `index`.
fn accept(world: &mut World, index: usize) -> Result<CommandOutcome, CommandError> {
    let node = world.id(HEIR);
    world.ask(index, Command::AcceptSuccessor { node }).unwrap()
}

fn execute(world: &mut World, index: usize, command: Command) {
    assert_eq!(world.ask(index, command), Some(Ok(CommandOutcome::Done)));
}

/// Returns the roles of `ADMIN` and `HEIR`, as the machine `index` sees them.
fn roles(world: &World, index: usize) -> [Option<Role>; 2] {
    [ADMIN, HEIR].map(|member| world.node(index)?.role_of(world.id(member)))
}
