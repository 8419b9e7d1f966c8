//! Join requests: acceptance, refusal, withdrawal and expiry.

use std::time::Duration;

use covey_types::{certificate::Role, event::EventKind, node_summary::RequestProgress};

use super::world::{MaliciousHost, SECOND, World, id};
use crate::{
    message::{LobbyAnswer, Refusal},
    outbox::CommandError,
    pairing::{OwnRequestPhase, Pairing, PairingSettings},
};

#[test]
fn accepted_stranger_is_a_member_within_a_second() {
    let mut world = with_pending_request(1);

    world.accept(0, 1, Role::Admin);
    world.run(SECOND);

    assert_eq!(world.clusters().len(), 1);
    assert_eq!(world.role(1), Role::Admin);
    assert_eq!(world.nodes[0].replies, [Ok(crate::outbox::CommandOutcome::Done)]);
    assert!(world.nodes[0].pairing.view().requests.is_empty());
    assert_eq!(world.phase(1), None);
}

#[test]
fn stranger_that_accepts_at_once_gains_nothing_without_the_confirmation() {
    let mut world = World::new(13, 1, &PairingSettings::default());
    world.attacker = Some(MaliciousHost::new(60));
    world.discover_attacker();
    world.run(2 * SECOND);

    let ticket = world.ticket();
    world.with_pairing(0, |pairing, now| pairing.request_to_join(now, ticket, id(60)));
    world.run(SECOND);
    assert_eq!(world.phase(0), Some(OwnRequestPhase::Waiting));
    world.run(2 * Pairing::REQUEST_TIMEOUT);

    assert_eq!(world.nodes[0].joins, 0);
    assert_eq!(world.phase(0), Some(OwnRequestPhase::Refused { reason: Refusal::Expired }));
}

#[test]
fn either_decision_alone_adds_no_member() {
    for first in [RequestProgress::Accepted, RequestProgress::Confirmed] {
        let mut world = with_pending_request(14);
        let decide = |world: &mut World, is_at_host: bool| {
            if is_at_host {
                world.accept_at_host(0, 1, Role::Worker);
            } else {
                world.confirm(1);
            }
            world.run(SECOND);
        };

        decide(&mut world, first == RequestProgress::Accepted);
        assert_eq!(world.nodes[0].pairing.view().requests[0].progress, first);
        assert_eq!((world.nodes[0].identity.members.len(), world.nodes[1].joins), (1, 0));
        decide(&mut world, first == RequestProgress::Confirmed);

        assert_eq!((world.clusters().len(), world.role(1)), (1, Role::Worker));
    }
}

#[test]
fn host_is_notified_of_a_request_and_its_refusal() {
    let mut world = with_pending_request(2);
    let digits = world.nodes[0].pairing.view().requests[0].digits.clone();

    world.refuse(0, 1);
    world.run(SECOND);

    let node = world.nodes[1].id;
    let name = String::from("node 1");
    let request_event = EventKind::JoinRequested { node, name, code: digits };
    assert_eq!(world.nodes[0].events, [request_event, EventKind::JoinRefused { node }]);
    assert_eq!(world.phase(1), Some(OwnRequestPhase::Refused { reason: Refusal::Refused }));
}

#[test]
fn refused_node_backs_off_exponentially() {
    let mut world = with_pending_request(3);
    world.refuse(0, 1);
    world.run(SECOND);

    for minutes in [1, 2, 4, 8, 16, 32, 60, 60] {
        world.run(Duration::from_mins(minutes) - 3 * SECOND);
        ask_again(&mut world);
        assert_eq!(
            world.phase(1),
            Some(OwnRequestPhase::Refused { reason: Refusal::Busy }),
            "{minutes}"
        );
        world.run(3 * SECOND);
        ask_again(&mut world);
        assert_eq!(world.phase(1), Some(OwnRequestPhase::Waiting), "{minutes}");
        world.refuse(0, 1);
        world.run(Duration::from_millis(500));
    }
}

#[test]
fn request_ends_after_two_minutes() {
    let mut world = with_pending_request(4);

    world.run(Pairing::REQUEST_TIMEOUT + SECOND);

    assert!(world.nodes[0].pairing.view().requests.is_empty());
    assert_eq!(world.phase(1), Some(OwnRequestPhase::Refused { reason: Refusal::Expired }));
    world.accept(0, 1, Role::Worker);
    let refusal = Err(CommandError::Pairing(Refusal::NoRequest));
    assert_eq!(world.nodes[0].replies, [refusal]);
    ask_again(&mut world);
    assert_eq!(world.phase(1), Some(OwnRequestPhase::Waiting));
}

#[test]
fn withdrawn_request_is_removed_at_the_host() {
    let mut world = with_pending_request(5);

    let ticket = world.ticket();
    world.with_pairing(1, |pairing, now| pairing.withdraw(now, ticket));
    world.run(SECOND);

    assert!(world.nodes[0].pairing.view().requests.is_empty());
    assert_eq!(world.phase(1), None);
    ask_again(&mut world);
    assert_eq!(world.nodes[0].pairing.view().requests.len(), 1);
}

#[test]
fn silent_host_is_shown_as_unreachable() {
    let mut world = with_pending_request(6);
    world.nodes[0].reachable = false;

    world.run(Duration::from_secs(32));

    assert_eq!(world.phase(1), Some(OwnRequestPhase::Unreachable));
}

#[test]
fn request_survives_a_short_silence_of_the_host() {
    let mut world = with_pending_request(7);
    world.nodes[0].reachable = false;
    world.run(5 * SECOND);
    world.nodes[0].reachable = true;

    world.accept(0, 1, Role::Worker);
    world.run(2 * SECOND);

    assert_eq!(world.clusters().len(), 1);
}

#[test]
fn older_node_hosts_when_two_ask_each_other() {
    for seed in 0..50 {
        let mut world = World::new(seed, 2, &PairingSettings::default());
        world.discover_all(SECOND);
        world.run(2 * SECOND);

        world.ask(0, 1);
        world.ask(1, 0);
        world.run(SECOND);

        let older_view = world.nodes[0].pairing.view();
        let younger_view = world.nodes[1].pairing.view();
        assert_eq!((older_view.requests.len(), younger_view.requests.len()), (1, 0), "seed {seed}");
        world.accept(0, 1, Role::Worker);
        world.run(SECOND);
        assert_eq!(world.clusters().len(), 1, "seed {seed}");
    }
}

#[test]
fn lone_node_with_a_pending_request_admits_no_node() {
    let mut world = World::new(8, 3, &PairingSettings::default());
    world.discover_all(SECOND);
    world.run(2 * SECOND);
    world.ask(1, 0);
    world.run(SECOND);

    world.ask(2, 1);
    world.run(SECOND);

    assert_eq!(world.phase(2), Some(OwnRequestPhase::Refused { reason: Refusal::Busy }));
    assert_eq!(world.nodes[2].refusals, [LobbyAnswer::Refused(Refusal::Busy)]);
}

#[test]
fn lone_node_shows_the_offer_of_an_admin_and_its_user_decides() {
    let mut world = pair_and_lone_node(11);
    let offers = |world: &World| {
        let nearby = world.nodes[2].pairing.view().nearby.into_iter();
        nearby
            .filter(|neighbour| neighbour.offers)
            .map(|neighbour| neighbour.node)
            .collect::<Vec<_>>()
    };

    world.ask(1, 2);
    world.run(SECOND);
    assert_eq!(world.nodes[1].replies.pop(), Some(Err(CommandError::Pairing(Refusal::Member))));
    assert_eq!(offers(&world), []);

    world.ask(0, 2);
    world.run(SECOND);
    assert_eq!(offers(&world), [world.nodes[0].id]);
    assert_eq!(world.phase(2), None);

    world.ask(2, 0);
    world.run(SECOND);
    world.accept_at_host(0, 2, Role::Worker);
    world.run(SECOND);
    assert_eq!(world.phase(2), Some(OwnRequestPhase::Waiting), "nobody compared the code here");

    world.confirm(2);
    world.run(SECOND);
    assert_eq!(world.clusters().len(), 1);
}

#[test]
fn offer_without_an_answer_is_reported_as_failed() {
    let mut world = pair_and_lone_node(12);
    world.nodes[0].replies.clear();
    world.nodes[2].reachable = false;

    world.ask(0, 2);
    world.run(SECOND);

    assert_eq!(world.nodes[0].replies, [Err(CommandError::Pairing(Refusal::Expired))]);
}

#[test]
fn unknown_node_cannot_be_asked() {
    let mut world = World::new(9, 2, &PairingSettings::default());

    world.ask(1, 0);

    let node = world.nodes[0].id;
    assert_eq!(world.nodes[1].replies, [Err(CommandError::NoNode { node })]);
}

#[test]
fn joiner_drops_its_open_requests_and_invites() {
    let mut world = World::new(10, 3, &PairingSettings::default());
    world.discover_all(SECOND);
    world.run(2 * SECOND);
    world.invite(1, Role::Worker, Duration::from_hours(1));
    world.ask(2, 1);
    world.run(SECOND);
    assert_eq!(world.nodes[1].pairing.view().requests.len(), 1);

    world.ask(1, 0);
    world.run(SECOND);
    world.accept(0, 1, Role::Admin);
    world.run(SECOND);

    let view = world.nodes[1].pairing.view();
    assert!(view.requests.is_empty() && view.invites.is_empty());
    assert_eq!(world.phase(2), Some(OwnRequestPhase::Refused { reason: Refusal::NoRequest }));
}

/// Returns a world with an admin, its worker, and a lone node.
fn pair_and_lone_node(seed: u64) -> World {
    let mut world = World::new(seed, 3, &PairingSettings::default());
    world.discover_all(SECOND);
    world.run(2 * SECOND);
    world.ask(1, 0);
    world.run(SECOND);
    world.accept(0, 1, Role::Worker);
    world.run(SECOND);
    world
}

/// Returns two lone nodes. The younger has a pending request to the older.
fn with_pending_request(seed: u64) -> World {
    let mut world = World::new(seed, 2, &PairingSettings::default());
    world.discover_all(SECOND);
    world.run(SECOND + SECOND / 10);
    world.ask(1, 0);
    world.run(SECOND);
    assert_eq!(world.phase(1), Some(OwnRequestPhase::Waiting));
    world.nodes[1].replies.clear();
    world
}

fn ask_again(world: &mut World) {
    world.ask(1, 0);
    world.run(Duration::from_millis(500));
}
