//! Wire decoders of messages and stored values, and the verification of certificates.

use covey_node_logic::{
    message::{LobbyAnswer, LobbyRequest, Message, Publication},
    metrics::MetricRecord,
    records::{
        LocalVariable, NodeRecord, NodeRecordKey, Profile, SharedKey, SharedValue, Snapshot,
    },
};
use covey_types::{
    Wall,
    agent::{Catalog, LogLine},
    certificate::Certificate,
    event::EventRecord,
    wire,
};

use super::{Parser, consume, must, wire_round_trip};
use crate::{Setup, World, corpus};

/// Parsers of this module.
pub const PARSERS: &[Parser] = &[
    Parser::wire::<Message>("message"),
    Parser::wire::<Publication>("publication"),
    Parser::wire::<LobbyRequest>("lobby-request"),
    Parser::wire::<LobbyAnswer>("lobby-answer"),
    Parser::wire::<EventRecord>("event"),
    Parser::wire::<Vec<LogLine>>("log-lines"),
    Parser::wire::<Profile>("profile"),
    Parser::wire::<Snapshot>("agent-snapshot"),
    Parser::wire::<LocalVariable>("variable"),
    Parser::wire::<Catalog>("catalog"),
    Parser::wire::<MetricRecord>("metric_record"),
    // The generator sees only the bytes of an open enum, so these seeds come from `corpus.txt`.
    Parser::new("record-key", wire_round_trip::<NodeRecordKey>, || stored("presence_key")),
    Parser::new("record", wire_round_trip::<NodeRecord>, || stored("presence")),
    Parser::new("shared-key", wire_round_trip::<SharedKey>, || stored("shared_key")),
    Parser::new("shared", wire_round_trip::<SharedValue>, || stored("shared")),
    Parser::new("certificate", check_certificate, certificates),
];

/// Returns the lines of a corpus without their version byte.
fn stored(name: &str) -> Vec<Vec<u8>> {
    corpus::encodings(name)
        .iter()
        .filter_map(|bytes| bytes.get(1..))
        .map(<[u8]>::to_vec)
        .collect()
}

fn check_certificate(bytes: &[u8]) {
    wire_round_trip::<Certificate>(bytes);
    if let Ok(certificate) = wire::from_bytes::<Certificate>(bytes) {
        consume(certificate.verify(certificate.cluster, Wall(World::EPOCH_MS)));
    }
}

/// Returns the valid chains of a founder and of a member.
fn certificates() -> Vec<Vec<u8>> {
    let world = World::preformed(Setup::new(1, 2));
    let profiles = world
        .machines()
        .iter()
        .filter_map(|machine| machine.disk.profile.as_ref());
    profiles
        .map(|profile| must(wire::to_bytes(&profile.certificate)))
        .collect()
}
