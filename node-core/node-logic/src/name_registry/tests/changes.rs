//! Notifications of watchers and waiters.

use std::time::Duration;

use covey_types::{
    ids::{NodeId, Ticket},
    name_claim::Precedence,
    time::Instant,
};

use super::world::{LARGE, ME, SMALL, World, key, name, named};
use crate::{
    name_registry::{ChangeKind, RecentChanges, changes::MAX_CHANGES_PAGE},
    outbox::{Liveness, NameError},
};

/// A conflict is a separate kind of change, and precedes the resulting change of owner.
#[test]
fn conflict_is_reported_once_and_before_its_consequence() {
    let mut world = World::new();
    world.claim(LARGE, 1, (0, 200));

    world.claim(SMALL, 1, (0, 100));
    world.set_liveness(SMALL, Liveness::Present);

    let changes = changes_after(&world, 0);
    assert_eq!(
        changes,
        ["registered LARGE", "conflict SMALL beats LARGE", "removed LARGE", "registered SMALL"]
    );
}

/// The change states the reason.
#[test]
fn conflict_names_its_reason() {
    for (winner, expected_reason) in [
        ((1, 100), Precedence::Epoch),
        ((0, 100), Precedence::Earlier),
        ((0, 200), Precedence::SmallerId),
    ] {
        let mut world = World::new();
        world.claim(LARGE, 1, (0, 200));

        world.claim(SMALL, 1, winner);

        let reported_reason = world.changes(0).into_iter().find_map(|change| {
            if let ChangeKind::Conflict { reason, .. } = change.change {
                Some(reason)
            } else {
                None
            }
        });
        assert_eq!(reported_reason, Some(expected_reason));
    }
}

#[test]
fn winning_incumbent_is_not_reported_as_new() {
    let mut world = World::new();
    world.claim(SMALL, 1, (0, 100));

    world.claim(LARGE, 1, (0, 200));
    world.receive_record(LARGE, 1, key(), None);

    assert_eq!(changes_after(&world, 0), ["registered SMALL", "conflict SMALL beats LARGE"]);
}

#[test]
fn slow_watcher_is_notified_of_missed_changes() {
    let mut world = World::new();
    let rounds = RecentChanges::CAPACITY / 2 + 10;
    for _ in 0..rounds {
        world.register().unwrap();
        world.deregister().unwrap();
    }

    let (changes, next) = world.registry.changes().after(3, "");

    let missed = u64::try_from(rounds * 2 - RecentChanges::CAPACITY - 3).unwrap();
    assert_eq!(changes.first().map(|change| &change.change), Some(&ChangeKind::Gap { missed }));
    assert_eq!(changes.first().map(|change| change.seq), Some(missed + 3));
    assert_eq!(changes.get(1).map(|change| change.seq), Some(missed + 4));
    assert_eq!(next, missed + 3 + u64::try_from(MAX_CHANGES_PAGE).unwrap());
}

#[test]
fn position_from_another_incarnation_is_a_gap() {
    let mut world = World::new();
    world.register().unwrap();

    let (changes, next) = world.registry.changes().after(900, "");

    assert_eq!(changes.len(), 1);
    assert_eq!(changes.first().map(|change| &change.change), Some(&ChangeKind::Gap { missed: 0 }));
    assert_eq!(next, 1);
}

#[test]
fn wait_ends_exactly_at_its_deadline() {
    let mut world = World::new();
    world.wait(&name(), 1, Duration::from_millis(250));
    let deadline = Instant(world.now.at.0 + 250_000);
    assert_eq!(world.registry.next_timeout(), Some(deadline));

    world.now.at = Instant(deadline.0 - 1);
    world.registry.on_timeout(world.now, &mut world.out);
    let early_answers = world.registry.take_answers();
    world.now.at = deadline;
    world.registry.on_timeout(world.now, &mut world.out);

    assert_eq!(early_answers, []);
    let refusal = Err(NameError::TimedOut { name: name() }.into());
    assert_eq!(world.registry.take_answers(), [(Ticket(1), refusal)]);
    assert_eq!(world.registry.next_timeout(), None);
}

#[test]
fn wait_for_an_existing_name_ends_at_once() {
    let mut world = World::new();
    world.claim(SMALL, 1, (0, 100));

    let answer = world.wait(&name(), 1, Duration::from_secs(5));

    assert!(answer.is_some());
    assert_eq!(world.wait(&named("nobody"), 2, Duration::from_secs(5)), None);
}

/// Returns the changes after sequence number `after`, each as a short text.
fn changes_after(world: &World, after: u64) -> Vec<String> {
    let label = |node: NodeId| match node {
        SMALL => "SMALL",
        LARGE => "LARGE",
        ME => "ME",
        _ => "nobody",
    };
    let describe = |change: ChangeKind| match change {
        ChangeKind::Registered { owner } => format!("registered {}", label(owner.node)),
        ChangeKind::Updated { owner } => format!("updated {}", label(owner.node)),
        ChangeKind::Removed { owner } => format!("removed {}", label(owner.node)),
        ChangeKind::Conflict { winner, loser, .. } => {
            format!("conflict {} beats {}", label(winner.node), label(loser.node))
        }
        ChangeKind::Joined { .. } | ChangeKind::Left { .. } | ChangeKind::Gap { .. } => {
            "something else".to_owned()
        }
    };
    world
        .changes(after)
        .into_iter()
        .map(|change| describe(change.change))
        .collect()
}
