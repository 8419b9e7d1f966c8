//! Admission in the lobby: valid certificates are accepted, all others refused.

use std::{sync::Arc, time::Duration};

use covey_types::{
    certificate::{Certificate, Role},
    time::Wall,
};

use super::world::{SECOND, World, id, key};
use crate::{
    message::{LobbyAnswer, LobbyRequest, LogVersion, Refusal},
    outbox::CommandError,
    pairing::{OwnRequestPhase, PairingSettings},
};

#[test]
fn members_of_one_cluster_meet() {
    let mut world = two_members(1);
    world.discover_all(SECOND);

    world.run(3 * SECOND);

    let first = world.nodes[0].id;
    let second = world.nodes[1].id;
    assert!(world.nodes[0].met.contains(&second));
    assert!(world.nodes[1].met.contains(&first));
    assert!(world.nodes.iter().all(|node| node.pairing.view().nearby.is_empty()));
}

#[test]
fn only_nodes_with_matching_log_versions_pair() {
    let next = LogVersion { writes: 1, applies: 2 };
    let after_next = LogVersion { writes: 2, applies: 3 };
    let refused = OwnRequestPhase::Refused { reason: Refusal::Version };

    for (joiner, host, phase) in [
        (LogVersion::FIRST, next, OwnRequestPhase::Waiting),
        (after_next, next, OwnRequestPhase::Waiting),
        (LogVersion::FIRST, after_next, refused),
        (after_next, LogVersion::FIRST, refused),
    ] {
        let mut world = World::new(1, 2, &PairingSettings::default());
        for (node, log) in [host, joiner].into_iter().enumerate() {
            world.nodes[node].identity.log = log;
            world.update_identity(node);
        }
        world.discover_all(SECOND);
        world.run(3 * SECOND);

        world.ask(1, 0);
        world.run(3 * SECOND);

        assert_eq!(world.phase(1), Some(phase), "{joiner:?} asks {host:?}");
        assert_eq!(world.nodes[0].pairing.view().nearby[0].incompatible, phase == refused);
    }
}

#[test]
fn member_with_a_hello_from_before_its_join_is_not_listed_as_nearby() {
    let mut world = World::new(1, 2, &PairingSettings::default());
    world.discover_all(SECOND);
    world.run(3 * SECOND);
    let first = world.nodes[0].id;
    let second = world.nodes[1].id;
    let nearby = |world: &World| {
        let view = world.nodes[0].pairing.view();
        view.nearby.iter().map(|neighbour| neighbour.node).collect::<Vec<_>>()
    };
    assert_eq!(nearby(&world), [second]);

    world.nodes[0].identity.members = [first, second].into();
    world.update_identity(0);

    assert_eq!(nearby(&world), []);
}

#[test]
fn rediscovered_members_meet_at_most_every_five_seconds() {
    let mut world = two_members(2);
    for _ in 0..100 {
        world.discover_all(Duration::ZERO);
        world.run(Duration::from_millis(100));
    }

    let meetings = world.nodes[0].met.len();

    assert!((1..=4).contains(&meetings), "{meetings}");
}

#[test]
fn certificate_of_another_node_is_refused() {
    let mut world = two_members(3);
    let certificate = world.nodes[1].identity.certificate.clone();

    let answer = admit(&mut world, 7, certificate);

    assert_eq!(answer, LobbyAnswer::Refused(Refusal::BadCertificate));
    assert!(world.nodes[0].met.is_empty());
}

/// The lobby is the only endpoint that a non-member reaches. The attempt leaves no state behind.
#[test]
fn certificate_of_another_cluster_is_refused() {
    let mut world = two_members(4);
    let certificate = super::world::lone_identity(7, Wall(1)).certificate;

    let answer = admit(&mut world, 7, certificate);

    assert_eq!(answer, LobbyAnswer::Refused(Refusal::BadCertificate));
    assert!(world.nodes[0].met.is_empty());
}

#[test]
fn revoked_member_and_the_nodes_it_admitted_are_refused() {
    let mut world = two_members(5);
    let admitted_by_revoked =
        world.nodes[1]
            .identity
            .certificate
            .issue(&key(1), id(7), Role::Worker, 9, Wall(1), None);
    world.nodes[0].identity.revoked.insert(id(1), Arc::default());
    world.update_identity(0);

    let revoked_certificate = world.nodes[1].identity.certificate.clone();

    assert_eq!(admit(&mut world, 1, revoked_certificate), LobbyAnswer::Refused(Refusal::Revoked));
    assert_eq!(admit(&mut world, 7, admitted_by_revoked), LobbyAnswer::Refused(Refusal::Revoked));
}

#[test]
fn revoked_node_cannot_be_admitted() {
    let mut world = World::new(6, 2, &PairingSettings::default());
    world.discover_all(SECOND);
    world.run(2 * SECOND);
    world.ask(1, 0);
    world.run(SECOND);
    world.nodes[0].identity.revoked.insert(id(1), Arc::default());
    world.update_identity(0);

    world.accept(0, 1, Role::Worker);
    let ticket = world.ticket();
    world.with_pairing(1, |pairing, now| pairing.withdraw(now, ticket));
    world.run(SECOND);
    world.ask(1, 0);
    world.run(SECOND);

    let refusal = Err(CommandError::Pairing(Refusal::Revoked));
    assert_eq!(world.nodes[0].replies, [refusal]);
    assert_eq!(world.phase(1), Some(OwnRequestPhase::Refused { reason: Refusal::Revoked }));
    assert_eq!(world.clusters().len(), 2);
}

#[test]
fn only_an_admin_below_the_chain_limit_admits() {
    let mut world = World::new(7, 2, &PairingSettings::default());
    world.discover_all(SECOND);
    world.run(2 * SECOND);
    let founder = world.nodes[0].identity.certificate.clone();
    let mut chain = founder.clone();
    while chain.links.len() < Certificate::MAX_LINKS {
        chain = chain.issue(&key(0), id(0), Role::Admin, 3, Wall(1), None);
    }
    let worker = founder.issue(&key(0), id(0), Role::Worker, 3, Wall(1), None);

    for certificate in [chain, worker] {
        world.nodes[0].identity.certificate = certificate;
        world.update_identity(0);
        world.ask(1, 0);
        world.run(SECOND);
        let expected_phase = OwnRequestPhase::Refused { reason: Refusal::CannotAdmit };
        assert_eq!(world.phase(1), Some(expected_phase));
    }
    let ticket = world.ticket();
    world.with_pairing(0, |pairing, now| pairing.invite(now, ticket, Role::Worker, SECOND, false));
    let refusal = Err(CommandError::Pairing(Refusal::CannotAdmit));
    assert_eq!(world.nodes[0].replies, [refusal]);
}

/// Returns two nodes of one cluster. The second is an admin that the first admitted.
fn two_members(seed: u64) -> World {
    let mut world = World::new(seed, 2, &PairingSettings::default());
    let host = world.nodes[0].identity.clone();
    let certificate = host
        .certificate
        .issue(&host.key, id(1), Role::Admin, 2, Wall(1), None);
    world.nodes[1].identity.certificate = certificate;
    for node in 0..2 {
        world.nodes[node].identity.members = [id(0), id(1)].into();
        world.update_identity(node);
    }
    world
}

fn admit(world: &mut World, from: u8, certificate: Certificate) -> LobbyAnswer {
    world.send_request(0, id(from), LobbyRequest::Admit { certificate, addresses: Vec::new() })
}
