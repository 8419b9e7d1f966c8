//! Devices that are paired for the domain: one key for each code, and no way back from a revocation.

use covey_node_logic::{
    CommandError,
    node::{DeviceCommand, DeviceFault, DomainCommand},
    records::{DeviceId, DeviceRecord, DeviceRole},
};

use super::{domain::configure, *};

const CODE: [u8; 32] = [1; 32];
const KEY: [u8; 32] = [2; 32];
const OTHER_KEY: [u8; 32] = [3; 32];

#[test]
fn code_of_an_admin_that_is_off_pairs_once_at_another() {
    let mut world = cluster_with_code();
    world.kill(0);
    assert_eq!(admits(&world, CODE), [false; 2]);

    assert!(finish(&mut world, 1, KEY));

    assert!(!finish(&mut world, 1, OTHER_KEY) && !finish(&mut world, 2, OTHER_KEY));
    world.boot(0);
    world.run_for(TIMEOUT);
    assert_eq!(admits(&world, KEY), [true; 3]);
}

#[test]
fn unused_code_expires_and_closes_the_panel() {
    let mut world = cluster_with_code();

    world.run_for(DeviceRecord::PAIRING_TIME);

    assert!(!finish(&mut world, 1, KEY));
    assert!(!node(&world, 1).is_domain_panel_open(node(&world, 1).trusted_time()));
}

#[test]
fn code_used_on_both_sides_of_a_partition_leaves_one_key() {
    let mut world = cluster_with_code();
    world.isolate(&[2]);
    assert!(finish(&mut world, 1, KEY) && finish(&mut world, 2, OTHER_KEY));

    world.heal();
    world.run_for(TIMEOUT);

    assert_eq!(admits(&world, KEY), [false; 3]);
    assert_eq!(admits(&world, OTHER_KEY), [true; 3]);
}

#[test]
fn revocation_beats_a_later_pairing_and_names_the_absent_admin() {
    let mut world = cluster_with_code();
    world.isolate(&[2]);
    revoke(&mut world, 0);
    assert!(finish(&mut world, 2, KEY));
    assert_eq!(node(&world, 0).admins_yet_to_revoke(&name("phone")), Some(vec![world.id(2)]));

    world.heal();
    world.run_for(TIMEOUT);

    assert_eq!(admits(&world, KEY), [false; 3]);
    assert_eq!(node(&world, 0).admins_yet_to_revoke(&name("phone")), Some(Vec::new()));
}

#[test]
fn revocation_outlasts_a_concurrent_demotion_of_its_writer() {
    let mut world = cluster_with_code();
    assert!(finish(&mut world, 0, KEY));
    world.isolate(&[0]);
    revoke(&mut world, 1);
    demote(&mut world, 0, 1);

    world.heal();
    world.run_for(TIMEOUT);

    assert_eq!(admits(&world, KEY), [false; 3]);
}

#[test]
fn worker_forges_no_key_and_no_admin_deletes_a_revocation() {
    let mut world = cluster_with_code();
    assert!(finish(&mut world, 0, KEY));
    let record = node(&world, 0).domain_device(KEY).unwrap().record;
    revoke(&mut world, 1);
    demote(&mut world, 0, 2);

    for (liar, key, value) in [
        (2, SharedKey::Device(DeviceId([9; 8])), SharedValue::Device(record)),
        (1, SharedKey::DeviceRevoked(DeviceId::of(&CODE), world.id(1)), SharedValue::Deleted),
    ] {
        let stamp = fresh_stamp(&world, liar);
        let write = signed(&world, liar, SharedWrite::new(key.clone(), stamp, value));
        send(&mut world, liar, 0, GossipDelta::Shared(vec![write]));
        let before = node(&world, 1).shared().stamp(&key);
        world.run_for(Duration::from_secs(1));
        assert_eq!(node(&world, 0).shared().stamp(&key), before, "{key:?}");
    }

    let refusal = world.ask(2, Command::Device(DeviceCommand::Revoke { name: name("phone") }));
    assert_eq!(refusal, Some(Err(CommandError::Forbidden { required_role: Role::Admin })));
}

#[test]
fn key_ends_with_the_role_of_an_admin_that_took_part_in_the_pairing() {
    let former_admin = Some(DeviceFault::FormerAdmin);
    for (by, demoted, expected) in [(2, 0, former_admin), (0, 1, former_admin), (0, 2, None)] {
        let mut world = cluster_with_code();
        assert!(finish(&mut world, 1, KEY));

        demote(&mut world, by, demoted);

        assert_eq!(node(&world, by).domain_devices().next().unwrap().fault, expected);
        assert_eq!(node(&world, by).domain_device(KEY).is_some(), expected.is_none());
    }
}

#[test]
fn key_is_valid_only_under_its_domain() {
    let mut world = cluster_with_code();
    assert!(finish(&mut world, 1, KEY));

    spread(&mut world, 0, Command::Domain(Box::new(DomainCommand::Remove)));
    assert_eq!(admits(&world, KEY), [false; 3]);

    for (domain, is_valid) in [("example.net", false), ("example.org", true)] {
        configure(&mut world, 0, domain, "token");
        assert_eq!(admits(&world, KEY), [is_valid; 3], "{domain}");
    }
}

#[test]
fn device_runs_no_program_where_its_admin_may_not() {
    let mut world = cluster_with_code();
    assert!(finish(&mut world, 1, KEY));

    refuse_foreign_programs(&mut world, 1);

    let roles = [0, 1].map(|index| node(&world, index).domain_device(KEY).unwrap().local_role);
    assert_eq!(roles, [DeviceRole::Admin, DeviceRole::Responder]);
}

/// Returns three admins with a domain, of which the first has begun to pair a phone.
fn cluster_with_code() -> World {
    let mut world = World::cluster(setup(1, 3));
    configure(&mut world, 0, "example.org", "token");

    let begin = DeviceCommand::Begin { name: name("phone"), role: DeviceRole::Admin, code: CODE };
    spread(&mut world, 0, Command::Device(begin));
    world
}

/// Presents the code to an admin; `true` if that accepts it.
fn finish(world: &mut World, index: usize, key: [u8; 32]) -> bool {
    let reply = world.ask(index, Command::Device(DeviceCommand::Finish { code: CODE, key }));
    world.run_for(TIMEOUT);
    reply.unwrap().is_ok()
}

fn revoke(world: &mut World, index: usize) {
    spread(world, index, Command::Device(DeviceCommand::Revoke { name: name("phone") }));
}

fn demote(world: &mut World, by: usize, index: usize) {
    let command = Command::SetRole { node: world.id(index), role: Role::Worker };
    spread(world, by, command);
}

/// Executes a command, and lets its writes reach the connected members.
fn spread(world: &mut World, index: usize, command: Command) {
    run(world, index, command);
    world.run_for(TIMEOUT);
}

/// Returns the verdict of each running node on a key.
fn admits(world: &World, key: [u8; 32]) -> Vec<bool> {
    world
        .live()
        .map(|(index, _)| node(world, index).domain_device(key).is_some())
        .collect()
}
