//! Nodes that join by their join key, without a user.

use std::time::Duration;

use covey_types::{certificate::Role, time::Wall};

use super::world::{MaliciousHost, SECOND, World, id, lone_identity};
use crate::{
    message::{LobbyRequest, Nonce, Refusal},
    pairing::{OwnRequestPhase, PairingSettings},
    records::InviteKey,
};

#[test]
fn join_key_admits_any_number_of_nodes_with_its_role() {
    for seed in 0..10 {
        let (mut world, _) = founder_and_joiners(seed, 6);
        world.latency = Duration::from_millis(200);
        world.discover_all(Duration::from_secs(3));

        world.run(Duration::from_secs(30));

        assert_eq!(world.clusters().len(), 1, "seed {seed}");
        assert!(world.nodes[1..].iter().all(|node| node.joins == 1), "seed {seed}");
        assert!((1..7).all(|node| world.role(node) == Role::Worker), "seed {seed}");
    }
}

/// A lost acceptance is sent again.
#[test]
fn lossy_lobby_ends_in_one_cluster_too() {
    for seed in 0..20 {
        let (mut world, _) = founder_and_joiners(seed, 4);
        (world.latency, world.loss) = (Duration::from_millis(100), 20);
        for _ in 0..60 {
            world.discover_all(SECOND);
            world.run(2 * SECOND);
        }

        assert_eq!(world.clusters().len(), 1, "seed {seed}");
        assert!(world.nodes[1..].iter().all(|node| node.joins == 1), "seed {seed}");
    }
}

#[test]
fn node_that_knows_only_a_worker_is_referred_to_an_admin() {
    let (mut world, _) = founder_and_joiners(1, 2);
    world.discover_one_way(1, 0);
    world.run(3 * SECOND);

    world.discover_one_way(2, 1);
    world.run(3 * SECOND);

    assert!(!world.nodes[2].located.is_empty());
    assert_eq!(world.clusters().len(), 1);
}

#[test]
fn hello_does_not_depend_on_the_join_key() {
    let (mut world, _) = founder_and_joiners(2, 1);
    let mut without_keys = World::new(2, 2, &PairingSettings::default());
    let request = LobbyRequest::Hello(lone_identity(9, Wall(1)).hello());

    for node in 0..2 {
        let answer = world.send_request(node, id(9), request.clone());
        assert_eq!(answer, without_keys.send_request(node, id(9), request.clone()));
    }
}

#[test]
fn expired_join_key_admits_nobody() {
    let (mut world, _) = founder_and_joiners(3, 1);
    world.run(Duration::from_hours(1));

    world.discover_all(Duration::ZERO);
    world.run(SECOND);

    assert_eq!(world.phase(1), Some(OwnRequestPhase::Refused { reason: Refusal::BadProof }));
    assert_eq!(world.clusters().len(), 2);
}

#[test]
fn stranger_that_claims_the_cluster_does_not_keep_the_node_out() {
    let (mut world, key) = founder_and_joiners(4, 1);
    world.attacker = Some(MaliciousHost::new(60).relaying(key.cluster, Nonce([1; 32])));
    world.discover_attacker();
    world.run(2 * SECOND);
    assert_eq!(world.nodes[1].joins, 0);

    world.discover_all(SECOND);
    world.run(3 * SECOND);

    assert_eq!(world.nodes[1].identity.cluster(), key.cluster);
    assert!(world.attacker.unwrap().asks > 0);
}

#[test]
fn node_drops_its_key_after_use() {
    let (mut world, _) = founder_and_joiners(5, 1);
    world.discover_all(SECOND);
    world.run(3 * SECOND);
    assert_eq!(world.nodes[1].joins, 1);

    world.nodes[1].identity = lone_identity(1, Wall(1));
    world.update_identity(1);
    world.discover_all(SECOND);
    world.run(Duration::from_secs(60));

    assert_eq!(world.nodes[1].joins, 1);
}

#[test]
fn node_asks_no_cluster_but_that_of_its_key() {
    let (mut world, _) = founder_and_joiners(6, 1);
    let stranger = world.add(2, &PairingSettings::default());
    world.nodes[0].reachable = false;
    world.discover_all(SECOND);

    world.run(Duration::from_secs(60));

    assert!(world.nodes[stranger].asked.is_empty());
}

#[test]
fn node_without_a_key_asks_nobody() {
    let mut world = World::new(7, 3, &PairingSettings::default());
    world.discover_all(SECOND);

    world.run(Duration::from_secs(60));

    assert!(world.nodes.iter().all(|node| node.asked.is_empty()));
}

#[test]
fn member_of_a_cluster_asks_nobody() {
    let (mut world, _) = founder_and_joiners(8, 1);
    world.nodes[1].identity.members.insert(id(80));
    world.update_identity(1);
    world.discover_all(SECOND);

    world.run(Duration::from_secs(30));

    assert!(world.nodes[0].asked.is_empty());
}

/// Returns a founder with `count` lone nodes that hold its join key for workers, and the key.
fn founder_and_joiners(seed: u64, count: u8) -> (World, InviteKey) {
    let mut world = World::new(seed, 1, &PairingSettings::default());
    let key = world.join_key(0, Role::Worker);
    for _ in 0..count {
        world.add_with_key(key);
    }
    (world, key)
}
