//! Ownership, lookup, watches and waits of names.

mod backends;
mod bounds;
mod changes;
mod groups;
mod name_leases;
mod paused;
mod search;
mod world;

use covey_types::{event::EventKind, ids::Epoch, metadata::Metadata, name_claim::Precedence};
use world::{LARGE, ME, SMALL, World, key, name};

use crate::outbox::{CommandError, InternalEvent, Liveness, NameError, NameOwner};

#[test]
fn earlier_claim_keeps_the_name() {
    let mut world = World::new();

    world.claim(LARGE, 1, (0, 100));
    world.claim(SMALL, 1, (0, 200));

    assert_eq!(world.owner(), Some(NameOwner { node: LARGE, epoch: Epoch(0), token: None }));
}

#[test]
fn higher_epoch_takes_the_name_from_an_earlier_claim() {
    let mut world = World::new();

    world.claim(LARGE, 1, (4, 100));
    world.claim(SMALL, 1, (5, 200));

    assert_eq!(world.owner(), Some(NameOwner { node: SMALL, epoch: Epoch(5), token: None }));
}

#[test]
fn smaller_node_wins_between_equal_claims() {
    let mut world = World::new();

    world.claim(LARGE, 1, (0, 100));
    world.claim(SMALL, 1, (0, 100));

    assert_eq!(world.owner(), Some(NameOwner { node: SMALL, epoch: Epoch(0), token: None }));
}

#[test]
fn claim_of_a_node_that_is_down_does_not_count() {
    let mut world = World::new();
    world.claim(SMALL, 1, (0, 100));

    world.set_liveness(SMALL, Liveness::Absent);

    assert_eq!(world.owner(), None);
}

#[test]
fn loser_is_notified_and_withdraws() {
    let mut world = World::new();
    world.register().unwrap();

    world.claim(SMALL, 1, (0, 100));

    assert!(world.internal_events.iter().any(|event| {
        matches!(event, InternalEvent::ClaimLost { winner, .. } if *winner == SMALL)
    }));
    assert_eq!(world.gossip.record_of(ME, &key()), None);
}

#[test]
fn taken_name_is_refused_with_its_owner() {
    let mut world = World::new();
    world.claim(SMALL, 1, (0, 100));

    assert_eq!(world.register(), Err(CommandError::NameTaken { name: name(), owner: SMALL }));
}

#[test]
fn owner_may_register_again_and_keeps_its_precedence() {
    let mut world = World::new();
    world.register().unwrap();
    let before = world.registry.claim(&name(), ME).cloned();

    world.register().unwrap();

    assert_eq!(world.registry.claim(&name(), ME).cloned(), before);
}

#[test]
fn unregistered_name_cannot_be_released() {
    let mut world = World::new();

    let result = world.deregister();

    assert_eq!(result, Err(CommandError::NotRegistered { name: name() }));
}

/// The loser learns the winner, the reason, and the metadata of both claims.
#[test]
fn loser_learns_both_values_and_the_reason() {
    let mut world = World::new();
    world.register_with(&[("room", "3")]).unwrap();

    world.claim_with(SMALL, 1, (0, 100), &[("room", "7")]);

    let loss = world.events.iter().find_map(|kind| {
        let EventKind::ClaimLost { winner, reason, lost, won, .. } = kind else {
            return None;
        };
        Some((*winner, *reason, lost.clone(), won.clone()))
    });
    let values = |room: &str| Metadata::from([("room".to_owned(), room.into())]);
    assert_eq!(loss, Some((SMALL, Precedence::Earlier, values("3"), values("7"))));
}

/// A hundred agents on one node claim one name. One wins, and 99 get the winner's id.
#[test]
fn hundred_concurrent_claims_have_one_winner() {
    let mut world = World::new();
    let agents: Vec<_> = (0..100).map(|n| world::named(&format!("agent-{n}"))).collect();
    for agent in &agents {
        world.start_agent(agent, 7);
    }

    let outcomes: Vec<_> = agents
        .iter()
        .map(|agent| world.register_for(agent, &name()))
        .collect();

    let held_error = NameError::HeldHere { name: name(), holder: agents.first().cloned() };
    assert_eq!(outcomes.iter().filter(|outcome| outcome.is_ok()).count(), 1);
    assert!(
        outcomes
            .iter()
            .skip(1)
            .all(|outcome| *outcome == Err(held_error.clone().into()))
    );
}

/// An agent's names are released when it exits. Names of other agents stay.
#[test]
fn names_of_an_agent_end_with_it() {
    let mut world = World::new();
    let agent = world::named("printer");
    world.start_agent(&agent, 7);
    for n in 0..50 {
        world
            .register_for(&agent, &world::named(&format!("queue-{n}")))
            .unwrap();
    }
    world.register().unwrap();

    world.end_agent(&agent, 7);

    let remaining_names: Vec<_> = world.registry.owners().map(|(name, _)| name.clone()).collect();
    assert_eq!(remaining_names, [name()]);
}

/// The exit of an earlier instance keeps the claims of the later one.
#[test]
fn late_exit_of_an_earlier_instance_releases_nothing() {
    let mut world = World::new();
    let agent = world::named("printer");
    world.start_agent(&agent, 7);
    world.start_agent(&agent, 8);

    world.end_agent(&agent, 7);

    assert_eq!(
        world.registry.owner(&agent),
        Some(NameOwner { node: ME, epoch: Epoch(8), token: None })
    );
}

/// Metadata changes only from the revision that the writer saw.
#[test]
fn stale_revision_changes_nothing() {
    let mut world = World::new();
    world.register().unwrap();
    let first = world.revision();
    let second = world.set_metadata(Some(first), &[("room", "3")]).unwrap();

    let result = world.set_metadata(Some(first), &[("room", "7")]);

    let conflict = NameError::Conflict { name: name(), revision: second };
    assert_eq!(result, Err(conflict.into()));
    assert_eq!(world.revision(), second);
}

/// A name that is released and claimed again gets a new revision.
#[test]
fn revision_is_never_reused() {
    let mut world = World::new();
    world.register().unwrap();
    let first = world.revision();
    world.deregister().unwrap();
    world.register().unwrap();

    let result = world.set_metadata(Some(first), &[("room", "7")]);

    let conflict = NameError::Conflict { name: name(), revision: world.revision() };
    assert_eq!(result, Err(conflict.into()));
}

/// A node that does not own a name gets the id of the owner.
#[test]
fn metadata_of_another_node_is_refused_with_its_owner() {
    let mut world = World::new();
    world.claim(SMALL, 1, (0, 100));

    let result = world.set_metadata(None, &[("room", "7")]);

    assert_eq!(result, Err(NameError::NotOwner { name: name(), owner: SMALL }.into()));
}

/// A field without values, a field with an empty value and a missing field all differ.
#[test]
fn missing_field_is_not_an_empty_one() {
    let mut world = World::new();
    world.register_with(&[("empty", "")]).unwrap();

    let metadata = world.registry.claim(&name(), ME).unwrap().metadata.clone();

    assert_eq!(metadata.get("empty"), Some(&"".into()));
    assert_eq!(metadata.get("missing"), None);
    assert_eq!(serde_json::to_string(&metadata).unwrap(), r#"{"empty":""}"#);
}
