//! Entries of the Raft log, applied to the cluster state, and snapshots of that state.

use covey_cluster_logic::cluster_state::{ClusterState, Overlay, ProposalEntry};
use covey_types::wire;

use super::{Parser, consume, join, must, split};
use crate::corpus;

/// Parsers of this module.
pub const PARSERS: &[Parser] = &[
    Parser::new("log", check_log, logs),
    Parser::wire::<ProposalEntry>("entry"),
    // A snapshot is only decoded. Its content is trusted, like the leader that wrote it.
    Parser::wire::<ClusterState>("snapshot"),
    Parser::wire::<Overlay>("overlay"),
];

/// Entries of a seed. Neighbouring entries belong to one service, and refer to the same names.
const ENTRIES_PER_SEED: usize = 8;

/// Applies a log. A node that restores a snapshot before the last entry must reach the same state.
fn check_log(input: &[u8]) {
    let decode = |part: &[u8]| wire::from_bytes::<ProposalEntry>(part).ok();
    let mut entries: Vec<ProposalEntry> = split(input).into_iter().filter_map(decode).collect();
    let Some(last) = entries.pop() else { return };
    let mut state = ClusterState::default();
    for entry in entries {
        consume(state.apply(entry));
    }
    let snapshot = must(wire::to_bytes(&state));
    let mut restored: ClusterState = must(wire::from_bytes(&snapshot));

    consume(state.apply(last.clone()));
    consume(restored.apply(last));

    assert_eq!(restored, state);
}

fn logs() -> Vec<Vec<u8>> {
    // All samples have the same id and key, and would count as repetitions of the first.
    let encode = |entry: ProposalEntry| {
        must(wire::to_bytes(&ProposalEntry { id: None, key: None, ..entry }))
    };
    let entries: Vec<Vec<u8>> = corpus::samples().into_iter().map(encode).collect();
    entries.chunks(ENTRIES_PER_SEED).map(join).collect()
}
