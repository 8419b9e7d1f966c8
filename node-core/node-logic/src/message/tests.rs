//! Encoding of messages, and decoding of untrusted bytes.

use covey_types::{
    ids::{Incarnation, NodeId},
    wire::{DecodeError, VERSION, decode, encode},
};
use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

use crate::message::{
    DetectorMessage, Digest, GossipDelta, LivenessVersion, LobbyAnswer, LobbyRequest, LogVersion,
    Message, NodeDigest, Publication, SeqRange, ShardDigest, SyncMessage,
};

#[test]
fn message_round_trips() {
    let origin = NodeId([3; 32]);
    let shards = [ShardDigest { version: 5, hash: 6 }; 3];
    let holding = NodeDigest { origin, incarnation: Incarnation(4), shards };
    let digest = Digest {
        groups: vec![3],
        nodes: vec![holding],
        events: vec![(origin, SeqRange::up_to(7))],
    };
    let message = Message::Repair(SyncMessage::Compare { session: 1, digest });

    assert_eq!(decode(&encode(&message)), Ok(message));
}

#[test]
fn heartbeat_encoding_is_stable() {
    let version = LivenessVersion { incarnation: Incarnation(7), refuted: 2 };
    let log = LogVersion::FIRST;
    let message =
        Message::Detector(DetectorMessage::Heartbeat { version, seq: 300, resuming: true, log });

    assert_eq!(encode(&message), [VERSION, 1, 11, 1, 9, 2, 7, 2, 0xac, 2, 1, 2, 1, 1]);
    let without_log_version = [VERSION, 1, 8, 1, 6, 2, 7, 2, 0xac, 2, 1];
    assert_eq!(decode(&without_log_version), Ok(message));
}

#[test]
fn unknown_version_is_refused_with_its_number() {
    let mut bytes = encode(&Publication::Delta(GossipDelta::Shared(Vec::new())));
    bytes[0] = 9;

    assert_eq!(decode::<Publication>(&bytes), Err(DecodeError::Version(9)));
}

#[test]
fn trailing_bytes_are_refused() {
    let mut bytes = encode(&Publication::Delta(GossipDelta::Shared(Vec::new())));
    bytes.push(0);

    assert_eq!(decode::<Publication>(&bytes), Err(DecodeError::Malformed));
}

#[test]
fn arbitrary_bytes_decode_or_fail_without_a_panic() {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    for round in 0..20_000_u32 {
        let mut bytes = vec![0; usize::try_from(round % 300).unwrap()];
        rng.fill_bytes(&mut bytes);
        if let Some(first) = bytes.first_mut() {
            *first = VERSION;
        }

        // Any result is acceptable; only a panic fails the test.
        drop(decode::<Message>(&bytes));
        drop(decode::<Publication>(&bytes));
        drop(decode::<LobbyRequest>(&bytes));
        drop(decode::<LobbyAnswer>(&bytes));
    }
}
