//! Fuzz targets for the packets, stored entries and log files of the Raft group.

use covey_simulator::fuzz::Parser;

use crate::{
    disk::format::{self, Content},
    packet::RaftPacket,
    types::LogEntry,
};

/// Parsers of this crate.
pub const PARSERS: &[Parser] = &[
    Parser::wire::<RaftPacket>("raft-packet"),
    Parser::wire::<LogEntry>("raft-entry"),
    Parser::new("raft-log", |bytes| drop(Content::decode(bytes)), || vec![format::example()]),
];

#[cfg(test)]
mod tests {
    #[test]
    fn corpus_passes() {
        covey_simulator::fuzz::replay(super::PARSERS);
    }
}
