//! Removal and leaving end the rights of a node, whatever it did meanwhile.

use std::time::Duration;

use covey_node_logic::{Command, records::SharedKey};
use covey_simulator::World;
use covey_types::{agent::AgentSpec, certificate::Role};

use super::{TIMEOUT, agree, node, program, run, start_program, starts_on};
use crate::{
    harness::{each_seed, name, setup},
    pairing::ask,
};

/// Machine 2 is removed while machine 3 is cut off together with it. It starts an agent there,
/// replaces an earlier one of its own, and removes one that the remover has never seen.
#[test]
fn changes_of_a_removed_admin_are_undone_on_a_member_that_was_away() {
    each_seed("lying::limits::changes_of_a_removed", 0..200, |seed| {
        remove_admin_during_a_split(seed);
        Ok(())
    });
}

/// With this seed, machine 3 spent all its sync sessions on machine 2, which was off.
#[test]
fn computer_that_lost_power_blocks_no_sync_with_the_others() {
    remove_admin_during_a_split(44);
}

fn remove_admin_during_a_split(seed: u64) {
    let mut world = World::cluster(setup(seed, 4));
    let [early, unseen, late] = ["early", "unseen", "late"].map(name);
    let kept_specs = [program(&early, "kept"), program(&unseen, "kept")];
    start_program(&mut world, 2, kept_specs[0].clone(), Some(3));
    let is_running = |world: &World| starts_on(world, &early, 3) == 1;
    assert!(world.run_until(TIMEOUT, |world| is_running(world) && agree(world, [0, 1, 2])));
    let cut = world.isolate(&[2, 3]);
    world.run_for(Duration::from_secs(10));
    let removed_node = world.id(2);
    run(&mut world, 0, Command::Revoke { node: removed_node });
    start_program(&mut world, 3, kept_specs[1].clone(), Some(3));
    assert!(world.run_until(TIMEOUT, |world| world.agent(2, &unseen).is_some()));
    run(&mut world, 2, Command::RemoveAgent { name: unseen.clone() });
    start_program(&mut world, 2, program(&early, "void"), Some(3));
    start_program(&mut world, 2, program(&late, "void"), Some(3));
    assert!(world.run_until(TIMEOUT, |world| {
        starts_on(world, &early, 3) == 2
            && starts_on(world, &late, 3) == 1
            && node(world, 3).spec(&unseen).is_none()
    }));
    let void_instance = world.instances(&early).into_iter().find(|(at, _)| *at == 3).unwrap();
    world.power_off(2);

    world.restore_link(cut);

    let is_undone = |world: &World| {
        let is_kept = |spec: &AgentSpec| {
            node(world, 3)
                .spec(&spec.name)
                .is_some_and(|stored| **stored == *spec)
                && world.instances(&spec.name).len() == 1
        };
        agree(world, [0, 1, 3])
            && kept_specs.iter().all(is_kept)
            && node(world, 3).spec(&late).is_none()
            && world.instances(&late).is_empty()
            && !world.instances(&early).contains(&void_instance)
    };
    assert!(world.run_until(TIMEOUT, is_undone), "seed {seed}");
    assert_eq!(node(&world, 0).agent_owner(&early), Some(removed_node));
    world.run_for(Duration::from_secs(1));
    world.kill(3);
    world.boot(3);
    assert!(node(&world, 3).spec(&late).is_none(), "seed {seed}: back after a restart");
    assert!(node(&world, 3).spec(&unseen).is_some(), "seed {seed}: lost in a restart");
}

#[test]
fn removal_by_a_stale_admin_reverts_no_later_change() {
    let mut world = World::cluster(setup(1, 4));
    let agent = name("notes");
    start_program(&mut world, 1, program(&agent, "first"), None);
    assert!(world.run_until(TIMEOUT, |world| world.agent(0, &agent).is_some()));
    assert!(world.run_until(TIMEOUT, |world| world.agent(3, &agent).is_some()));
    let cut = world.isolate(&[0]);
    start_program(&mut world, 3, program(&agent, "second"), None);
    world.run_for(Duration::from_secs(10));
    let removed_node = world.id(1);

    run(&mut world, 0, Command::Revoke { node: removed_node });
    world.restore_link(cut);

    assert!(world.run_until(TIMEOUT, |world| agree(world, [0, 2, 3])));
    assert_eq!(node(&world, 0).spec(&agent).map(|spec| &**spec), Some(&program(&agent, "second")));
}

#[test]
fn admin_that_left_returns_with_the_role_of_its_new_admission() {
    let mut world = cluster_without_former_admin();
    let former_admin = world.id(1);
    let request = ask(&mut world);

    world.command(0, Command::Accept { node: request.node, role: Role::Worker });

    assert!(world.run_until(TIMEOUT, |world| {
        (0..3).all(|index| node(world, index).role_of(former_admin) == Some(Role::Worker))
            && agree(world, [0, 1, 2])
    }));
    assert_eq!(node(&world, 2).shared().get(&SharedKey::Left(former_admin, 0)), None);
    run(&mut world, 1, Command::LeaveCluster);
    assert!(world.run_until(TIMEOUT, |world| node(world, 2).role_of(former_admin).is_none()));
}

#[test]
fn node_that_left_can_be_removed_for_good() {
    let mut world = cluster_without_former_admin();
    let former_admin = world.id(1);

    run(&mut world, 0, Command::Revoke { node: former_admin });

    let key = SharedKey::Revoked(former_admin);
    let stamp = node(&world, 0).shared().stamp(&key);
    assert!(world.run_until(TIMEOUT, |world| node(world, 2).shared().stamp(&key) == stamp));
}

/// Returns a cluster of three that machine 1 has left as an admin.
fn cluster_without_former_admin() -> World {
    let mut world = World::cluster(setup(1, 3));
    let admin = world.id(1);
    run(&mut world, 0, Command::SetRole { node: admin, role: Role::Admin });
    assert!(world.run_until(TIMEOUT, |world| node(world, 1).role_of(admin) == Some(Role::Admin)));
    run(&mut world, 1, Command::LeaveCluster);
    world.run_for(Duration::from_secs(10));
    assert_eq!(node(&world, 0).role_of(admin), None);
    world
}
