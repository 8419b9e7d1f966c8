//! Invites, and the proofs of their secrets.

use std::time::Duration;

use covey_types::{certificate::Role, time::Wall};

use super::world::{MaliciousHost, SECOND, World, id, lone_identity};
use crate::{
    message::{JoinerProof, LobbyAnswer, LobbyRequest, Nonce, Refusal},
    outbox::CommandError,
    pairing::{OwnRequestPhase, PairingSettings, secret::ProofContext},
    records::InviteKey,
};

const REFUSED: Option<OwnRequestPhase> =
    Some(OwnRequestPhase::Refused { reason: Refusal::BadProof });
const HOUR: Duration = Duration::from_hours(1);

#[test]
fn invite_admits_without_a_person_and_once() {
    let mut world = discovered_world(1, 3);
    let secret = world.invite(0, Role::Admin, HOUR);

    world.use_invite(1, 0, secret);
    world.run(SECOND);
    world.use_invite(2, 0, secret);
    world.run(SECOND);

    assert_eq!(world.role(1), Role::Admin);
    assert_eq!(world.nodes[0].identity.members.len(), 2);
    assert_eq!(world.phase(2), REFUSED);
    assert!(world.nodes[0].pairing.view().invites.is_empty());
}

#[test]
fn expired_invite_admits_nobody() {
    let mut world = discovered_world(2, 2);
    let secret = world.invite(0, Role::Worker, HOUR);

    world.run(HOUR);
    world.use_invite(1, 0, secret);
    world.run(SECOND);

    assert_eq!(world.phase(1), REFUSED);
    assert_eq!(world.nodes[1].joins, 0);
}

#[test]
fn wrong_secret_admits_nobody() {
    let mut world = discovered_world(3, 2);
    let key = world.invite(0, Role::Worker, HOUR);

    world.use_invite(1, 0, InviteKey { secret: [0; 16], ..key });
    world.run(SECOND);

    assert_eq!(world.phase(1), REFUSED);
    assert_eq!(world.nodes[0].pairing.view().invites.len(), 1);
}

#[test]
fn revoked_invite_admits_nobody() {
    let mut world = discovered_world(4, 2);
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
        world.with_pairing(0, |pairing, now| pairing.invite(now, ticket, Role::Worker, ttl, false));
    }

    let replies = &world.nodes[0].replies;
    assert_eq!(replies[0], Err(CommandError::Pairing(Refusal::Busy)));
    assert!(matches!(replies[1], Err(CommandError::Invalid { field: "ttl", .. })));
    assert!(matches!(replies[2], Err(CommandError::Invalid { field: "ttl", .. })));
}

#[test]
fn lost_acceptance_is_sent_again() {
    let mut world = discovered_world(6, 2);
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

#[test]
fn single_use_invite_admits_only_at_its_creator() {
    let mut world = discovered_world(7, 3);
    let admin_key = world.invite(0, Role::Admin, HOUR);
    world.use_invite(1, 0, admin_key);
    world.run(SECOND);
    let key = world.invite(0, Role::Worker, HOUR);

    world.use_invite(2, 1, key);
    world.run(SECOND);

    assert_eq!(world.phase(2), Some(OwnRequestPhase::Refused { reason: Refusal::NotCreator }));
}

/// The host has a valid certificate of the cluster, like an admin that was removed.
#[test]
fn host_that_lacks_the_verifier_is_refused() {
    let mut world = World::new(10, 1, &PairingSettings::default());
    world.attacker = Some(MaliciousHost::new(60));
    let key = InviteKey { cluster: lone_identity(60, Wall(1)).cluster(), secret: [9; 16] };

    let ticket = world.ticket();
    world.with_pairing(0, |pairing, now| pairing.use_invite(now, ticket, id(60), key));
    world.run(SECOND);

    assert_eq!(world.phase(0), REFUSED);
    assert_eq!(world.nodes[0].joins, 0);
}

/// A member copies the verifier into a cluster that it controls.
#[test]
fn host_in_another_cluster_than_that_of_the_key_is_refused() {
    let mut world = discovered_world(8, 3);
    let key = world.join_key(0, Role::Worker);
    let (_, record) = world.invites[&key.id()];
    world.with_pairing(1, |pairing, now| pairing.set_invites(now, vec![(key.id(), record)]));

    world.use_invite(2, 1, key);
    world.run(SECOND);

    assert_eq!(world.phase(2), Some(OwnRequestPhase::Refused { reason: Refusal::BadCertificate }));
    assert_eq!(world.nodes[2].joins, 0);
}

#[test]
fn id_of_an_invite_is_not_enough_to_join() {
    let mut world = discovered_world(9, 1);
    let key = world.join_key(0, Role::Worker);
    let nonce = Nonce([3; 32]);
    let context = ProofContext { joiner: id(9), host: id(0), nonce };
    let guess = InviteKey { secret: [0; 16], ..key };
    let proof = JoinerProof { invite: key.id(), ..guess.prove(&context) };
    let hello = lone_identity(9, Wall(1)).hello();

    let answer = world.send_request(0, id(9), LobbyRequest::Redeem { hello, nonce, proof });

    assert_eq!(answer, LobbyAnswer::Refused(Refusal::BadProof));
}

#[test]
fn proof_cannot_be_replayed_in_another_pairing() {
    let mut world = discovered_world(11, 1);
    let key = world.join_key(0, Role::Worker);
    let nonce = Nonce([3; 32]);
    let hello = lone_identity(9, Wall(1)).hello();
    let proof = key.prove(&ProofContext { joiner: id(9), host: id(0), nonce });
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

/// Returns a world of `count` lone nodes that have discovered each other.
fn discovered_world(seed: u64, count: u8) -> World {
    let mut world = World::new(seed, count, &PairingSettings::default());
    world.discover_all(SECOND);
    world.run(SECOND);
    world
}
