//! Invites and join keys.

use std::time::Duration;

use covey_types::certificate::Role;

use super::world::{KEY, MaliciousHost, SECOND, World, id, lone_identity, with_key};
use crate::{
    message::{LobbyAnswer, LobbyRequest, Nonce, Refusal},
    outbox::CommandError,
    pairing::{
        OwnRequestPhase, PairingSettings, PairingSettingsError,
        secret::{ProofContext, ProofSide},
    },
};

const REFUSED: Option<OwnRequestPhase> =
    Some(OwnRequestPhase::Refused { reason: Refusal::BadProof });
const HOUR: Duration = Duration::from_hours(1);

#[test]
fn invite_admits_without_a_person_and_once() {
    let mut world = discovered_world(1, 3, &PairingSettings::default());
    let secret = world.invite(0, Role::Operator, HOUR);

    world.use_invite(1, 0, secret);
    world.run(SECOND);
    world.use_invite(2, 0, secret);
    world.run(SECOND);

    assert_eq!(world.role(1), Role::Operator);
    assert_eq!(world.nodes[0].identity.members.len(), 2);
    assert_eq!(world.phase(2), REFUSED);
    assert!(world.nodes[0].pairing.view().invites.is_empty());
}

#[test]
fn expired_invite_admits_nobody() {
    let mut world = discovered_world(2, 2, &PairingSettings::default());
    let secret = world.invite(0, Role::Worker, HOUR);

    world.run(HOUR);
    world.use_invite(1, 0, secret);
    world.run(SECOND);

    assert_eq!(world.phase(1), REFUSED);
    assert_eq!(world.nodes[1].joins, 0);
}

#[test]
fn wrong_secret_admits_nobody() {
    let mut world = discovered_world(3, 2, &PairingSettings::default());
    world.invite(0, Role::Worker, HOUR);

    world.use_invite(1, 0, [0; 16]);
    world.run(SECOND);

    assert_eq!(world.phase(1), REFUSED);
    assert_eq!(world.nodes[0].pairing.view().invites.len(), 1);
}

#[test]
fn revoked_invite_admits_nobody() {
    let mut world = discovered_world(4, 2, &PairingSettings::default());
    let secret = world.invite(0, Role::Worker, HOUR);
    let id = world.nodes[0].pairing.view().invites[0].id.clone();

    let ticket = world.ticket();
    world.with_pairing(0, |pairing, now| pairing.uninvite(now, ticket, &id));
    world.use_invite(1, 0, secret);
    world.run(SECOND);

    assert_eq!(world.phase(1), REFUSED);
}

#[test]
fn invites_are_bounded_in_number_and_time() {
    let mut world = World::new(5, 1, &PairingSettings::default());
    for _ in 0..32 {
        world.invite(0, Role::Worker, HOUR);
    }

    let ttls = [HOUR, Duration::ZERO, Duration::from_hours(24 * 31)];
    for ttl in ttls {
        let ticket = world.ticket();
        world.with_pairing(0, |pairing, now| pairing.invite(now, ticket, Role::Worker, ttl));
    }

    let replies = &world.nodes[0].replies;
    assert_eq!(replies[0], Err(CommandError::Pairing(Refusal::Busy)));
    assert!(matches!(replies[1], Err(CommandError::Invalid { field: "ttl", .. })));
    assert!(matches!(replies[2], Err(CommandError::Invalid { field: "ttl", .. })));
}

#[test]
fn lost_acceptance_is_sent_again() {
    let mut world = discovered_world(6, 2, &PairingSettings::default());
    let secret = world.invite(0, Role::Worker, HOUR);
    world.latency = Duration::ZERO;
    world.use_invite(1, 0, secret);
    world.run(SECOND);

    let first = world.send_request(0, id(1), LobbyRequest::Wait);
    let second = world.send_request(0, id(1), LobbyRequest::Wait);

    assert!(matches!(first, LobbyAnswer::Accepted { .. }));
    assert_eq!(first, second);
    assert_eq!(
        world.send_request(0, id(9), LobbyRequest::Wait),
        LobbyAnswer::Refused(Refusal::NoRequest)
    );
}

/// The first joiner becomes an admin, because a cluster that loses its only admin can admit no
/// node.
#[test]
fn join_key_admits_with_the_default_role() {
    let mut world = discovered_world(7, 3, &with_key(KEY));

    world.run(20 * SECOND);

    assert_eq!(world.clusters().len(), 1);
    let mut roles = [1, 2].map(|node| world.role(node));
    roles.sort();
    assert_eq!((world.role(0), roles), (Role::Admin, [Role::Operator, Role::Admin]));
}

#[test]
fn node_with_another_join_key_is_ignored() {
    let mut world = World::new(8, 1, &with_key(KEY));
    world.add(1, &with_key("another long enough key"));
    world.discover_all(SECOND);

    world.run(30 * SECOND);

    assert_eq!(world.clusters().len(), 2);
    assert!(world.nodes.iter().all(|node| node.asked.is_empty()));
}

/// The attacker copies the key's hash from a hello, admits every node, and echoes the proof that it
/// received.
#[test]
fn host_without_the_key_cannot_forge_its_proof() {
    let mut world = World::new(9, 2, &with_key(KEY));
    let secret = with_key(KEY).secret().unwrap().id();
    world.attacker = Some(MaliciousHost::new(60, Some(secret)));
    world.discover_attacker();

    world.run(5 * SECOND);
    assert_eq!(world.phase(1), REFUSED);
    world.discover_all(SECOND);
    world.run(30 * SECOND);

    assert_eq!(
        world.nodes[1].identity.certificate.cluster,
        world.nodes[0].identity.certificate.cluster
    );
    assert_eq!(world.attacker.unwrap().asks, 2);
}

#[test]
fn host_that_lacks_the_invite_is_refused() {
    let mut world = World::new(10, 1, &PairingSettings::default());
    world.attacker = Some(MaliciousHost::new(60, None));
    world.discover_attacker();

    let ticket = world.ticket();
    world.with_pairing(0, |pairing, now| pairing.use_invite(now, ticket, id(60), [9; 16]));
    world.run(SECOND);

    assert_eq!(world.phase(0), REFUSED);
    assert_eq!(world.nodes[0].joins, 0);
}

#[test]
fn proof_cannot_be_replayed_in_another_pairing() {
    let mut world = discovered_world(11, 1, &with_key(KEY));
    world.run(5 * SECOND);
    let nonce = Nonce([3; 32]);
    let hello = lone_identity(9, covey_types::time::Wall(u64::MAX)).hello(None);
    let context = ProofContext { joiner: id(9), host: id(0), nonce };
    let proof = with_key(KEY).secret().unwrap().prove(ProofSide::Joiner, &context);
    let request = LobbyRequest::Redeem { hello, nonce, proof };

    let replayed = world.send_request(0, id(8), request.clone());
    let original = world.send_request(0, id(9), request.clone());

    assert_eq!(replayed, LobbyAnswer::Refused(Refusal::BadProof));
    assert!(matches!(original, LobbyAnswer::Accepted { .. }));
    assert_eq!(
        world.send_request(0, id(9), request),
        original,
        "a repetition gets one certificate"
    );
}

#[test]
fn short_join_key_is_refused_and_no_key_is_printed() {
    let error = PairingSettingsError::ShortJoinKey { found: 15, least: 16 };
    assert_eq!(with_key("  fifteen letters\n").check(), Err(error));
    assert_eq!(with_key("sixteen letters!").check(), Ok(()));
    assert_eq!(PairingSettings::default().check(), Ok(()));
    assert!(!format!("{:?}", with_key(KEY)).contains("horse"));
}

/// Returns a world of `count` lone nodes that have discovered each other.
fn discovered_world(seed: u64, count: u8, settings: &PairingSettings) -> World {
    let mut world = World::new(seed, count, settings);
    world.discover_all(SECOND);
    world.run(SECOND);
    world
}
