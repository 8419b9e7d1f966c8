//! The common contract, tested on each backend.

use std::time::Duration;

use covey_types::{ids::Ticket, name_claim::NameBackend};

use super::world::{ME, World, metadata, name, named};
use crate::{
    name_registry::{ChangeKind, NameQuery, NameTerm, Registry},
    outbox::{CommandError, CommandOutcome, NameError, NameOutcome, NameOwner},
    records::{NodeRecordKey, SharedKey, SharedValue},
};

const BACKENDS: [NameBackend; 3] =
    [NameBackend::Local, NameBackend::Replicated, NameBackend::Consensus];

/// Returns a world whose default namespace uses `backend`.
fn world_with_backend(backend: NameBackend) -> World {
    let mut world = World::new();
    world.share(SharedKey::Namespace("default".to_owned()), SharedValue::Namespace(backend));
    world
}

#[test]
fn name_is_found_at_once() {
    for backend in BACKENDS {
        let mut world = world_with_backend(backend);

        world.register().unwrap();

        assert_eq!(world.owner().map(|owner| owner.node), Some(ME), "{backend:?}");
    }
}

#[test]
fn registering_again_changes_nothing() {
    for backend in BACKENDS {
        let mut world = world_with_backend(backend);
        world.register_with(&[("room", "3")]).unwrap();
        let revision = world.revision();
        let seq = world.registry.changes().head();

        world.register_with(&[("room", "3")]).unwrap();

        assert_eq!((world.revision(), world.registry.changes().head()), (revision, seq));
    }
}

#[test]
fn released_name_is_free() {
    for backend in BACKENDS {
        let mut world = world_with_backend(backend);
        world.register().unwrap();

        world.deregister().unwrap();

        assert_eq!(world.owner(), None, "{backend:?}");
        assert_eq!(world.deregister(), Err(CommandError::NotRegistered { name: name() }));
    }
}

#[test]
fn metadata_supports_compare_and_set() {
    for backend in BACKENDS {
        let mut world = world_with_backend(backend);
        world.register().unwrap();
        let first = world.revision();

        let second = world.set_metadata(Some(first), &[("room", "3")]).unwrap();
        let result = world.set_metadata(Some(first), &[("room", "7")]);

        assert!(second > first, "{backend:?}");
        let conflict = NameError::Conflict { name: name(), revision: second };
        assert_eq!(result, Err(conflict.into()), "{backend:?}");
    }
}

#[test]
fn names_are_released_with_their_agent() {
    for backend in BACKENDS {
        let mut world = world_with_backend(backend);
        let agent = named("printer");
        world.start_agent(&agent, 7);
        world.register_for(&agent, &name()).unwrap();

        world.end_agent(&agent, 7);

        assert!(world.registry.index().is_empty(), "{backend:?}");
    }
}

#[test]
fn every_change_is_watched_and_searched() {
    for backend in BACKENDS {
        let mut world = world_with_backend(backend);
        let term = NameTerm::Equals { field: "room".to_owned(), value: "3".to_owned() };
        let count_matches = |world: &World| {
            let page = world
                .registry
                .index()
                .search(&NameQuery::all(vec![term.clone()]))
                .unwrap();
            page.names.len()
        };

        world.register_with(&[("room", "3")]).unwrap();
        let after_register = count_matches(&world);
        world.set_metadata(None, &[("room", "7")]).unwrap();
        let after_update = count_matches(&world);
        world.deregister().unwrap();

        assert_eq!((after_register, after_update), (1, 0), "{backend:?}");
        let kinds: Vec<_> = world.changes(0).into_iter().map(|change| change.change).collect();
        assert!(
            matches!(
                kinds.as_slice(),
                [
                    ChangeKind::Registered { .. },
                    ChangeKind::Updated { .. },
                    ChangeKind::Removed { .. }
                ]
            ),
            "{backend:?}: {kinds:?}"
        );
    }
}

#[test]
fn wait_ends_when_the_name_is_registered() {
    for backend in BACKENDS {
        let mut world = world_with_backend(backend);
        assert_eq!(world.wait(&name(), 1, Duration::from_secs(5)), None);

        world.register().unwrap();

        let token = world.owner().and_then(|owner| owner.token);
        assert_eq!(token.is_some(), backend == NameBackend::Consensus);
        let owner = NameOutcome::Owner(NameOwner { node: ME, epoch: covey_types::Epoch(0), token });
        let answers = world.answers();
        assert_eq!(answers, [(Ticket(1), Ok(CommandOutcome::Name(owner)))], "{backend:?}");
    }
}

#[test]
fn only_the_replicated_backend_publishes_names() {
    for backend in BACKENDS {
        let mut world = world_with_backend(backend);

        world.register().unwrap();

        let is_published = world.gossip.record_of(ME, &NodeRecordKey::Claim(name())).is_some();
        assert_eq!(is_published, backend == NameBackend::Replicated);
    }
}

/// Agent names are replicated regardless of the namespace's backend, because all nodes must agree
/// where an agent runs.
#[test]
fn agent_name_is_always_published() {
    let mut world = world_with_backend(NameBackend::Local);

    world.start_agent(&name(), 7);

    assert!(world.gossip.record_of(ME, &NodeRecordKey::Claim(name())).is_some());
}

#[test]
fn names_stay_when_their_backend_changes() {
    let mut world = world_with_backend(NameBackend::Replicated);
    world.register_with(&[("room", "3")]).unwrap();
    let before = world.registry.claim(&name(), ME).cloned();

    for backend in BACKENDS {
        world.share(SharedKey::Namespace("default".to_owned()), SharedValue::Namespace(backend));

        assert_eq!(world.registry.claim(&name(), ME).cloned(), before, "{backend:?}");
        let is_published = world.gossip.record_of(ME, &NodeRecordKey::Claim(name())).is_some();
        assert_eq!(is_published, backend == NameBackend::Replicated);
    }
}

#[test]
fn cleanup_removes_only_existing_names() {
    for backend in BACKENDS {
        let mut world = World::new();
        world.share(SharedKey::Namespace("test".to_owned()), SharedValue::Namespace(backend));
        for text in ["test/a", "test/b", "testing/a", "a"] {
            world.register_name(None, &named(text), metadata(&[])).unwrap();
        }

        Registry::clean_up(world.now, ME, "test", &world.gossip, &mut world.out).unwrap();
        world.settle();
        world.register_name(None, &named("test/c"), metadata(&[])).unwrap();

        let remaining_names: Vec<_> =
            world.registry.owners().map(|(name, _)| name.to_string()).collect();
        assert_eq!(remaining_names, ["a", "test/c", "testing/a"], "{backend:?}");
    }
}
