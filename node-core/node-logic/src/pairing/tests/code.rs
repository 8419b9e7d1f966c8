//! The confirmation code on both screens, which an attacker cannot make equal.

use std::collections::BTreeSet;

use super::world::{MaliciousHost, SECOND, World, id};
use crate::{
    message::{Commitment, Hello, LobbyAnswer, LobbyRequest, Nonce, Refusal},
    pairing::{OwnRequestPhase, PairingSettings, Transcript, words::WORDS},
};

/// Number of the attacker's node.
const MALLORY: u8 = 60;

#[test]
fn code_words_are_distinct() {
    let prefixes: BTreeSet<&str> = WORDS.iter().map(|word| &word[..3]).collect();
    assert_eq!(prefixes.len(), 256);
    for (number, word) in WORDS.iter().enumerate() {
        assert!((4..=6).contains(&word.len()), "{word}");
        assert!(word.bytes().all(|byte| byte.is_ascii_lowercase()), "{word}");
        for other_word in &WORDS[..number] {
            let same_length = other_word.len() == word.len();
            let differences = word.bytes().zip(other_word.bytes()).filter(|(a, b)| a != b).count();
            assert!(!same_length || differences > 1, "{word} and {other_word}");
        }
    }
}

#[test]
fn code_depends_on_every_part_of_the_transcript() {
    let base = Transcript {
        joiner: id(1),
        host: id(2),
        cluster: covey_types::ids::ClusterId([3; 32]),
        joiner_nonce: Nonce([4; 32]),
        host_nonce: Nonce([5; 32]),
    };
    let variants = [
        base,
        Transcript { joiner: id(9), ..base },
        Transcript { host: id(9), ..base },
        Transcript { cluster: covey_types::ids::ClusterId([9; 32]), ..base },
        Transcript { joiner_nonce: Nonce([9; 32]), ..base },
        Transcript { host_nonce: Nonce([9; 32]), ..base },
        Transcript { joiner: base.host, host: base.joiner, ..base },
    ];

    let digits: BTreeSet<String> =
        variants.iter().map(|transcript| transcript.code().digits).collect();
    let words: BTreeSet<Vec<String>> =
        variants.iter().map(|transcript| transcript.code().words).collect();

    assert_eq!((digits.len(), words.len()), (7, 7));
    assert!(digits.iter().all(|digits| digits.len() == 6));
    assert!(words.iter().all(|words| words.len() == 4));
}

#[test]
fn both_screens_show_one_code() {
    let mut world = World::new(1, 2, &PairingSettings::default());
    world.discover_all(SECOND);
    world.run(SECOND);

    world.ask(1, 0);
    world.run(SECOND);

    let host = world.nodes[0].pairing.view();
    let joiner = world.nodes[1].pairing.view();
    let own_request = joiner.own_request.unwrap();
    assert_eq!(host.requests.len(), 1);
    assert_eq!(own_request.digits.as_ref(), Some(&host.requests[0].digits));
    assert_eq!(own_request.words, host.requests[0].words);
}

/// Mallory has his own key, and acts as host to the joiner and as joiner to the host. He claims the
/// host's cluster, and relays the host's nonce as his own.
#[test]
fn codes_differ_with_a_man_in_the_middle() {
    let mut world = World::new(2, 2, &PairingSettings::default());
    let host_nonce = open_request(&mut world, MALLORY, Nonce([8; 32])).unwrap();
    let cluster = world.nodes[0].identity.certificate.cluster;
    world.attacker = Some(MaliciousHost::new(MALLORY).relaying(cluster, host_nonce));
    world.discover_attacker();
    world.run(SECOND);

    let ticket = world.ticket();
    world.with_pairing(1, |pairing, now| pairing.request_to_join(now, ticket, id(MALLORY)));
    world.run(SECOND);
    let reveal = LobbyRequest::Reveal { nonce: Nonce([8; 32]) };
    world.send_request(0, id(MALLORY), reveal);

    let at_host = world.nodes[0].pairing.view().requests.remove(0);
    let at_joiner = world.nodes[1].pairing.view().own_request.unwrap();
    assert_eq!(at_joiner.phase, OwnRequestPhase::Waiting);
    assert_ne!(at_joiner.digits, Some(at_host.digits));
    assert_ne!(at_joiner.words, at_host.words);
}

/// Mallory claims the host's cluster, and admits the joiner to his own.
#[test]
fn host_in_another_cluster_than_the_chosen_one_is_refused() {
    let mut world = World::new(6, 2, &PairingSettings::default());
    let cluster = world.nodes[0].identity.certificate.cluster;
    world.discover_all(SECOND);
    world.attacker = Some(MaliciousHost::new(MALLORY).relaying(cluster, Nonce([1; 32])));
    world.discover_attacker();
    world.run(2 * SECOND);
    world.attacker = Some(MaliciousHost::new(MALLORY));

    let ticket = world.ticket();
    world.with_pairing(1, |pairing, now| pairing.request_to_join(now, ticket, id(MALLORY)));
    world.run(SECOND);

    let expected_phase = OwnRequestPhase::Refused { reason: Refusal::ClusterChanged };
    assert_eq!(world.phase(1), Some(expected_phase));
}

#[test]
fn committed_nonce_cannot_be_chosen_again() {
    let mut world = World::new(3, 1, &PairingSettings::default());
    open_request(&mut world, 50, Nonce([0; 32])).unwrap();

    let wrong_reveal = LobbyRequest::Reveal { nonce: Nonce([1; 32]) };

    let answer = world.send_request(0, id(50), wrong_reveal);
    assert_eq!(answer, LobbyAnswer::Refused(Refusal::BadReveal));
    for byte in 2..=255 {
        let reveal = LobbyRequest::Reveal { nonce: Nonce([byte; 32]) };
        assert!(matches!(world.send_request(0, id(50), reveal), LobbyAnswer::Refused(_)));
    }
    assert!(world.nodes[0].pairing.view().requests.is_empty());
    assert_eq!(open_request(&mut world, 50, Nonce([0; 32])), Err(Refusal::Busy));
}

/// To try nonces, an attacker must abandon requests, and each of them still occupies a slot for a
/// while.
#[test]
fn thousand_attempts_at_a_code_are_limited_to_sixteen() {
    let mut world = World::new(4, 1, &PairingSettings::default());

    let tries = (0..1000)
        .filter(|number: &u32| {
            let byte = u8::try_from(number % 250).unwrap();
            let opened = open_request(&mut world, 50 + byte % 100, Nonce([byte; 32])).is_ok();
            world.send_request(0, id(50 + byte % 100), LobbyRequest::Withdraw);
            opened
        })
        .count();

    assert_eq!(tries, 16);
}

#[test]
fn shown_nonce_cannot_be_changed() {
    let mut world = World::new(5, 1, &PairingSettings::default());
    open_request(&mut world, 50, Nonce([1; 32])).unwrap();
    let reveal = |byte| LobbyRequest::Reveal { nonce: Nonce([byte; 32]) };
    assert_eq!(world.send_request(0, id(50), reveal(1)), LobbyAnswer::Pending);

    let repeated_response = world.send_request(0, id(50), reveal(1));
    let changed_response = world.send_request(0, id(50), reveal(2));

    assert_eq!(repeated_response, LobbyAnswer::Pending);
    assert_eq!(changed_response, LobbyAnswer::Refused(Refusal::BadReveal));
}

/// Sends a join request of `stranger` that commits to `nonce`, and returns the nonce of the host.
fn open_request(world: &mut World, stranger: u8, nonce: Nonce) -> Result<Nonce, Refusal> {
    let hello: Hello = super::world::lone_identity(stranger, covey_types::time::Wall(1)).hello();
    let commitment = Commitment::seal(id(stranger), nonce);
    let answer = world.send_request(0, id(stranger), LobbyRequest::Ask { hello, commitment });
    if let LobbyAnswer::Refused(reason) = answer {
        return Err(reason);
    }
    let LobbyAnswer::Asked { nonce, .. } = answer else {
        panic!("{answer:?}")
    };
    Ok(nonce)
}
