//! Memory of a registry after heavy churn.

use covey_types::{metadata::MetadataError, name_claim::NameClaimRecord, time::Wall};

use super::world::{LARGE, ME, World, metadata, name, named};
use crate::{
    name_registry::Registry,
    outbox::{CommandError, NameError},
    records::NodeRecordKey,
};

/// A node that restarts a thousand times leaves no state of earlier incarnations.
#[test]
fn thousand_instances_use_the_memory_of_one() {
    let mut world = World::new();
    for incarnation in 1..=1_000 {
        for n in 0..5 {
            let key = NodeRecordKey::Claim(named(&format!("name-{incarnation}-{n}")));
            let claim = NameClaimRecord {
                metadata: metadata(&[("life", &incarnation.to_string())]),
                ..NameClaimRecord::without_metadata((Wall(5), 0))
            };
            world.receive_record(LARGE, incarnation, key, Some(claim));
        }
    }

    assert_eq!(world.registry.index().len(), 5);
    assert_eq!(world.registry.claims.len(), 5);
    // A namespace, a node, a state, a field and a value.
    assert_eq!(world.registry.index().sets(), 5);
}

#[test]
fn released_names_use_no_memory() {
    let mut world = World::new();
    for n in 0..5_000 {
        let name = named(&format!("name-{n}"));
        world
            .register_name(None, &name, metadata(&[("n", &n.to_string())]))
            .unwrap();
        world.deregister_name(&name).unwrap();
    }

    assert_eq!((world.registry.index().len(), world.registry.index().sets()), (0, 0));
    assert!(world.registry.claims.is_empty());
    assert_eq!(world.registry.own_count, 0);
}

#[test]
fn full_node_refuses_more_names_even_in_a_batch() {
    let mut world = World::new();
    world.registry.own_count = Registry::CAPACITY - 2;
    let names = (0..3).map(|n| (named(&format!("name-{n}")), metadata(&[]))).collect();

    let outcomes = world.register_all(None, names);

    let full = CommandError::Full { capacity: Registry::CAPACITY };
    assert_eq!(outcomes, [Ok(()), Ok(()), Err(full)]);
}

#[test]
fn refused_name_is_refused_again_in_the_same_batch() {
    let mut world = World::new();
    world.registry.own_count = Registry::CAPACITY;

    let outcomes = world.register_all(None, vec![(named("name"), metadata(&[])); 2]);

    let full = || Err(CommandError::Full { capacity: Registry::CAPACITY });
    assert_eq!(outcomes, [full(), full()]);
}

#[test]
fn metadata_beyond_its_bounds_is_refused() {
    let mut world = World::new();

    let result = world.register_with(&[("note", &"x".repeat(5_000))]);

    let error = MetadataError::TooBig { size: 5_004, max: 4_096 };
    assert_eq!(result, Err(NameError::Metadata(error).into()));
    assert_eq!(world.registry.claim(&name(), ME), None);
}
