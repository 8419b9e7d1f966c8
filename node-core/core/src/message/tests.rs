//! Bytes from outside.

use std::{fmt::Debug, sync::Arc};

use covey_state::{cluster_state::ProposalEntry, coordination::CoordinationCommand};
use covey_types::{
    agent::{AgentSpec, Builtin, Intent, Runtime},
    event::{EventKind, EventRecord},
    hlc::Stamp,
    ids::{Incarnation, Name, NodeId},
    name_claim::NameClaimRecord,
    node_summary::NodeSummary,
    time::Wall,
    wire::{DecodeError, VERSION, decode, encode},
};
use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    message::{
        DetectorMessage, Digest, GossipDelta, HoldingDigest, LivenessStamp, LobbyAnswer,
        LobbyRequest, Message, Publication, SeqRange, ShardDelta, ShardDigest, SyncMessage,
    },
    records::{NodeRecord, NodeRecordKey, RecordKind, SharedKey, SharedValue},
};

#[test]
fn message_survives_the_wire() {
    let origin = NodeId([3; 32]);
    let shards = [ShardDigest { version: 5, hash: 6 }; 3];
    let holding = HoldingDigest { origin, incarnation: Incarnation(4), shards };
    let digest = Digest {
        groups: vec![3],
        holdings: vec![holding],
        events: vec![(origin, SeqRange::up_to(7))],
    };
    let message = Message::Repair(SyncMessage::Compare { turn: 1, digest });

    assert_eq!(decode(&encode(&message)), Ok(message));
}

#[test]
fn heartbeat_keeps_its_bytes() {
    let sign = LivenessStamp { incarnation: Incarnation(7), refuted: 2 };
    let message = Message::Detect(DetectorMessage::Heartbeat { sign, seq: 300, waking: true });

    assert_eq!(encode(&message), [VERSION, 1, 8, 1, 6, 2, 7, 2, 0xac, 2, 1]);
}

#[test]
fn other_version_is_refused_by_name() {
    let mut bytes = encode(&Publication::Delta(GossipDelta::Shared(Vec::new())));
    bytes[0] = 9;

    assert_eq!(decode::<Publication>(&bytes), Err(DecodeError::Version(9)));
}

#[test]
fn trailing_bytes_are_refused() {
    let mut bytes = encode(&Publication::Delta(GossipDelta::Shared(Vec::new())));
    bytes.push(0);

    assert_eq!(decode::<Publication>(&bytes), Err(DecodeError::Garbled));
}

#[test]
fn any_bytes_give_a_value_or_an_error() {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    for round in 0..20_000_u32 {
        let mut bytes = vec![0; usize::try_from(round % 300).unwrap()];
        rng.fill_bytes(&mut bytes);
        if let Some(first) = bytes.first_mut() {
            *first = VERSION;
        }

        drop(decode::<Message>(&bytes));
        drop(decode::<Publication>(&bytes));
        drop(decode::<LobbyRequest>(&bytes));
        drop(decode::<LobbyAnswer>(&bytes));
    }
}

/// Bytes that version 2 wrote: each line has a name and the bytes. Every later version reads them.
const KEPT: &str = include_str!("kept.txt");

/// Checks that a value that was written once is read the same; what was added since has its default.
/// Returns the line that `kept.txt` lacks.
fn check_kept<T>(name: &str, value: &T) -> Option<String>
where
    T: Serialize + DeserializeOwned + PartialEq + Debug,
{
    let line = KEPT.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    let Some(line) = line else {
        let digits = encode(value).iter().map(|byte| format!("{byte:02x}")).collect::<String>();
        return Some(format!("{name} {digits}"));
    };
    let digits = line.as_bytes().as_chunks::<2>().0.iter();
    let byte = |pair: &[u8; 2]| u8::from_str_radix(str::from_utf8(pair).unwrap(), 16).unwrap();

    assert_eq!(decode::<T>(&digits.map(byte).collect::<Vec<_>>()).as_ref(), Ok(value), "{name}");
    None
}

#[test]
fn messages_of_version_2_are_read() {
    let name = |text| Name::new(text).unwrap();
    let (origin, stamp) =
        (NodeId([3; 32]), Stamp { wall: Wall(9), counter: 1, node: NodeId([3; 32]) });
    let sign = LivenessStamp { incarnation: Incarnation(7), refuted: 2 };
    let summary = NodeRecord::Summary(Arc::new(NodeSummary::placeholder(origin)));
    let claim = NodeRecord::Claim(Arc::new(NameClaimRecord::without_metadata((Wall(5), 1))));
    let shard = |kind, key, value| {
        let changes = vec![(1, key, Some(value))];
        let (incarnation, from, to, whole) = (Incarnation(7), 0, 1, false);
        let delta = ShardDelta { origin, incarnation, kind, from, to, whole, changes };
        Publication::Delta(GossipDelta::Shard(delta))
    };
    let spec = AgentSpec::new(name("a"), Runtime::Builtin { agent: Builtin::Echo });
    let intent = Intent {
        run: true,
        generation: 2,
        moves: 0,
        pin: None,
        owner: origin,
        data_set: covey_types::agent::DataSetId::default(),
    };
    let shared = vec![
        (SharedKey::Spec(name("a")), stamp, SharedValue::Spec(Arc::new(spec))),
        (SharedKey::Intent(name("a")), stamp, SharedValue::Intent(Arc::new(intent))),
        (SharedKey::Spec(name("b")), stamp, SharedValue::Deleted),
    ];
    let fact = EventKind::AgentStarted { name: name("a") };
    let event = Arc::new(EventRecord { origin, seq: 4, stamp, actor: Some(origin), fact });

    let heartbeat = DetectorMessage::Heartbeat { sign, seq: 300, waking: true };
    let lacking = [
        check_kept("heartbeat", &Message::Detect(heartbeat)),
        check_kept("summary", &shard(RecordKind::Node, NodeRecordKey::Summary, summary)),
        check_kept("claim", &shard(RecordKind::Names, NodeRecordKey::Claim(name("a")), claim)),
        check_kept("shared", &Publication::Delta(GossipDelta::Shared(shared))),
        check_kept("events", &Publication::Events(vec![event])),
    ];
    assert_eq!(lacking, [const { None }; 5], "add these lines to kept.txt");
}

#[test]
fn entry_of_version_2_is_read() {
    let act = CoordinationCommand::Add { counter: Name::new("hits").unwrap(), by: 3 };
    let entry = ProposalEntry::new(NodeId([1; 32]), Wall(7), act);

    assert_eq!(check_kept("entry", &entry), None, "add this line to kept.txt");
}
