//! Resource use under ten thousand non-members.

use std::{net::IpAddr, time::Duration};

use covey_types::{certificate::Role, ids::NodeId, time::Wall};

use super::world::{SECOND, World, lone_identity};
use crate::{
    message::{Commitment, Hello, JoinerProof, LobbyAnswer, LobbyRequest, Nonce},
    pairing::{OwnRequestPhase, PairingSettings},
    records::InviteId,
};

#[test]
fn ten_thousand_strangers_leave_sixteen_requests() {
    let mut world = World::new(1, 2, &PairingSettings::default());
    world.discover_all(SECOND);
    world.run(2 * SECOND);
    for number in 0..10_000 {
        let (stranger, hello) = stranger(number);
        let nonce = Nonce([1; 32]);
        let commitment = Commitment::seal(stranger, nonce);
        world.send_request(0, stranger, LobbyRequest::Ask { hello, commitment });
        world.send_request(0, stranger, LobbyRequest::Reveal { nonce });
    }

    let view = world.nodes[0].pairing.view();

    assert_eq!(view.requests.len(), 16);
    assert_eq!(view.nearby.len(), 256);
    assert!(
        view.nearby
            .iter()
            .any(|neighbour| neighbour.node == world.nodes[1].id),
        "a discovered node is not evicted"
    );
    assert!(
        view.nearby
            .iter()
            .all(|neighbour| neighbour.name.chars().count() <= 40)
    );
    assert!(world.nodes[0].events.len() <= 16);
}

#[test]
fn stranger_with_many_keys_and_one_address_blocks_no_request() {
    let mut world = World::new(5, 2, &PairingSettings::default());
    world.discover_all(SECOND);
    world.run(2 * SECOND);
    let source = IpAddr::from([10, 0, 0, 66]);
    for number in 0..100 {
        let stranger = open_request(&mut world, number, source);
        // Withdrawn requests count against the share, too.
        if number > 0 {
            world.send_request_from(0, stranger, source, LobbyRequest::Withdraw);
        }
    }

    world.ask(1, 0);
    world.run(SECOND);

    assert_eq!(world.phase(1), Some(OwnRequestPhase::Waiting));
    assert_eq!(world.nodes[0].pairing.view().requests.len(), 2);
}

#[test]
fn invite_admits_while_strangers_occupy_every_slot() {
    let mut world = World::new(6, 2, &PairingSettings::default());
    let invite = world.invite(0, Role::Worker, Duration::from_hours(1));
    for number in 0..100_u8 {
        open_request(&mut world, number.into(), IpAddr::from([10, 0, 0, number]));
    }
    assert_eq!(world.nodes[0].pairing.view().requests.len(), 16);

    world.use_invite(1, 0, invite);
    world.run(SECOND);

    assert_eq!(world.clusters().len(), 1);
}

#[test]
fn request_slots_are_freed_when_requests_end() {
    let mut world = World::new(2, 1, &PairingSettings::default());
    for number in 0..100 {
        let (stranger, hello) = stranger(number);
        let commitment = Commitment([0; 32]);
        world.send_request(0, stranger, LobbyRequest::Ask { hello, commitment });
    }

    // Unrevealed requests expire after ten seconds, which frees their slots.
    world.run(11 * SECOND);
    let (last_stranger, hello) = stranger(200);
    let commitment = Commitment([0; 32]);
    let answer = world.send_request(0, last_stranger, LobbyRequest::Ask { hello, commitment });

    assert!(matches!(answer, LobbyAnswer::Asked { .. }));
}

#[test]
fn all_pairing_state_expires() {
    let mut world = World::new(3, 1, &PairingSettings::default());
    for number in 0..1000 {
        let (stranger, hello) = stranger(number);
        let commitment = Commitment([0; 32]);
        world.send_request(0, stranger, LobbyRequest::Hello(hello.clone()));
        world.send_request(0, stranger, LobbyRequest::Ask { hello, commitment });
        world.send_request(0, stranger, LobbyRequest::Reveal { nonce: Nonce([1; 32]) });
    }

    world.run(Duration::from_hours(3));

    assert_eq!(world.nodes[0].pairing.view(), Default::default());
    assert_eq!(world.nodes[0].pairing.next_timeout(), None);
}

/// `send_request` asserts that each request gets exactly one response, in the same step.
#[test]
fn every_request_gets_one_response_in_every_state() {
    let mut world = World::new(4, 2, &PairingSettings::default());
    world.discover_all(SECOND);
    world.run(2 * SECOND);
    for state in 0..3 {
        for seed in 0..200 {
            let (stranger, hello) = stranger(seed % 20);
            let request = match seed % 8 {
                0 => LobbyRequest::Hello(hello),
                1 | 2 => {
                    let commitment = Commitment::seal(stranger, Nonce([1; 32]));
                    LobbyRequest::Ask { hello, commitment }
                }
                3 => LobbyRequest::Reveal { nonce: Nonce([1; 32]) },
                4 => {
                    let proof = JoinerProof { invite: InviteId([0; 16]), signature: [[0; 32]; 2] };
                    LobbyRequest::Redeem { hello, nonce: Nonce([1; 32]), proof }
                }
                5 => LobbyRequest::Wait,
                6 => LobbyRequest::Offer,
                _ => LobbyRequest::Withdraw,
            };
            world.send_request(1, stranger, request);
        }
        match state {
            0 => world.ask(1, 0),
            _ => world.accept(0, 1, Role::Worker),
        }
        world.run(SECOND);
    }
    let me = world.nodes[1].id;
    world.send_request(1, me, LobbyRequest::Wait);
}

/// Sends both steps of a stranger's join request to the first node, and returns the stranger.
fn open_request(world: &mut World, number: u32, source: IpAddr) -> NodeId {
    let (stranger, hello) = stranger(number);
    let nonce = Nonce([1; 32]);
    let commitment = Commitment::seal(stranger, nonce);
    world.send_request_from(0, stranger, source, LobbyRequest::Ask { hello, commitment });
    world.send_request_from(0, stranger, source, LobbyRequest::Reveal { nonce });
    stranger
}

fn stranger(number: u32) -> (NodeId, Hello) {
    let mut node = [0xaa; 32];
    node[..4].copy_from_slice(&number.to_be_bytes());
    let mut hello = lone_identity(40, Wall(1)).hello();
    hello.name = "x\u{202e}\n".repeat(1000);
    (NodeId(node), hello)
}
