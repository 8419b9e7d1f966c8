//! Fuzz targets for the packets, stored entries and journals of the Raft group.

use std::fs;

use covey_simulator::fuzz::{Parser, must};
use tempfile::tempdir;

use crate::{disk::journal, packet::RaftPacket, types::LogEntry};

/// Parsers of this crate.
pub const PARSERS: &[Parser] = &[
    Parser::wire::<RaftPacket>("raft-packet"),
    Parser::wire::<LogEntry>("raft-entry"),
    Parser::new("raft-journal", check_journal, || vec![COMMIT.concat()]),
];

/// Commit in a journal of fjall: start, an item with its lengths, key and value, and end.
const COMMIT: [&[u8]; 4] = [
    &[1, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0],
    &[2, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 1, 0, 0, 0, 1, 0, 0, 0],
    b"kv",
    b"\x03checksumFJL\x03",
];

/// Checks that any content of a journal counts as intact or as damaged, and never as an I/O error.
fn check_journal(bytes: &[u8]) {
    let folder = must(tempdir());
    must(fs::write(folder.path().join("0.jnl"), bytes));
    must(journal::is_damaged(folder.path()));
}

#[cfg(test)]
mod tests {
    #[test]
    fn corpus_passes() {
        covey_simulator::fuzz::replay(super::PARSERS);
    }
}
