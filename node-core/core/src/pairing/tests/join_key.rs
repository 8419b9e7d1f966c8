//! Nodes that join by their join key, without a user.

use std::time::Duration;

use covey_types::{certificate::Role, time::Wall};

use super::world::{KEY, SECOND, World, with_key};
use crate::pairing::PairingSettings;

#[test]
fn seven_lone_nodes_with_one_key_end_in_one_cluster() {
    for seed in 0..50 {
        let mut world = World::new(seed, 7, &with_key(KEY));
        world.latency = Duration::from_millis(200);
        world.discover_all(Duration::from_secs(3));

        world.run(Duration::from_secs(30));

        assert_eq!(world.clusters().len(), 1, "seed {seed}");
        assert!(world.nodes[1..].iter().all(|node| node.joins == 1), "seed {seed}");
    }
}

/// No node discovers the oldest node, but the oldest discovers all others, so they join through it.
#[test]
fn lone_nodes_found_one_way_only_end_in_one_cluster() {
    for seed in 0..20 {
        let mut world = World::new(seed, 4, &with_key(KEY));
        world.latency = Duration::from_millis(100);
        world.discover_all_one_way(0);

        world.run(Duration::from_secs(60));

        assert_eq!(world.clusters().len(), 1, "seed {seed}");
    }
}

/// A lost acceptance is sent again.
#[test]
fn lossy_lobby_ends_in_one_cluster_too() {
    for seed in 0..20 {
        let mut world = World::new(seed, 5, &with_key(KEY));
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
fn late_node_joins_through_the_founder() {
    let mut world = World::new(1, 3, &with_key(KEY));
    world.discover_all(SECOND);
    world.run(Duration::from_secs(20));
    let late_node = world.add(3, &with_key(KEY));
    world.discover_all(SECOND);

    world.run(Duration::from_secs(60));

    assert_eq!(world.clusters().len(), 1);
    assert_eq!(world.nodes[late_node].joins, 1);
}

/// The one node whose address the others know need not be the oldest. It then joins another node,
/// may not admit members itself, and refers joiners to an admin.
#[test]
fn nodes_that_know_one_address_form_one_cluster_whichever_is_oldest() {
    for seed in 0..50 {
        let mut world = World::new(seed, 4, &with_key(KEY));
        world.latency = Duration::from_millis(100);
        for node in 0..4 {
            world.nodes[node].identity.default_role = Role::Operator;
            world.update_identity(node);
        }
        for _ in 0..8 {
            for finder in [0, 1, 3] {
                world.discover_one_way(finder, 2);
            }
            world.run(Duration::from_secs(10));
        }

        assert_eq!(world.role(2), Role::Operator, "seed {seed}");
        assert!(!world.nodes[3].located.is_empty(), "seed {seed}");
        assert_eq!(world.clusters().len(), 1, "seed {seed}");
    }
}

#[test]
fn two_clusters_with_one_key_stay_apart() {
    let mut world = World::new(2, 2, &with_key(KEY));
    for node in 0..2 {
        let absent_member = super::world::id(80 + u8::try_from(node).unwrap());
        world.nodes[node].identity.members.insert(absent_member);
        world.update_identity(node);
    }
    world.discover_all(SECOND);

    world.run(Duration::from_secs(30));

    assert_eq!(world.clusters().len(), 2);
    assert!(world.nodes.iter().all(|node| node.asked.is_empty()));
}

#[test]
fn lone_node_asks_the_largest_cluster_then_the_oldest() {
    for (members, expected) in [([2, 2, 2], 0), ([2, 3, 4], 2), ([2, 3, 3], 1)] {
        let mut world = World::new(3, 4, &with_key(KEY));
        for (node, count) in members.into_iter().enumerate() {
            let absent_members = (0..count - 1).map(|number| super::world::id(80 + number));
            world.nodes[node].identity.members.extend(absent_members);
            world.update_identity(node);
        }
        world.discover_all(SECOND);

        world.run(Duration::from_secs(30));

        assert_eq!(world.clusters().len(), 3, "{members:?}");
        let cluster = |node: usize| world.nodes[node].identity.cluster();
        assert_eq!(cluster(3), cluster(expected), "{members:?}");
    }
}

#[test]
fn oldest_of_lone_nodes_asks_nobody() {
    let mut world = World::new(4, 3, &with_key(KEY));
    world.discover_all(SECOND);

    world.run(Duration::from_secs(30));

    assert_eq!(world.phase(0), None);
    assert_eq!(world.nodes[0].joins, 0);
    assert_eq!(world.clusters().len(), 1);
}

#[test]
fn nobody_is_asked_before_two_seconds() {
    let mut world = World::new(5, 2, &with_key(KEY));
    world.discover_all(Duration::ZERO);

    world.run(Duration::from_millis(1900));
    assert_eq!(world.phase(1), None);
    world.run(Duration::from_millis(400));

    assert!(world.phase(1).is_some());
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
    let mut world = World::new(8, 2, &with_key(KEY));
    world.nodes[1].identity.members.insert(super::world::id(80));
    world.nodes[1].identity.founded = Wall(u64::MAX);
    world.update_identity(1);
    world.nodes[0].identity.members.extend([81, 82].map(super::world::id));
    world.update_identity(0);
    world.discover_all(SECOND);

    world.run(Duration::from_secs(30));

    assert!(world.nodes[0].asked.is_empty());
    assert_eq!(world.role(1), Role::Admin);
}
