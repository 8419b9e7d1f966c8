//! Parsers of the bytes that other members send to the backup, for `cargo xtask fuzz`.

use covey_node::rpc::PeerQuery as _;
use covey_simulator::fuzz::Parser;
use covey_types::backup::BackupProgress;

use crate::{
    remote::FolderRequest,
    service::{StartWorkQuery, WorkProgressQuery, WorkStart},
};

/// Parsers of this crate.
pub const PARSERS: &[Parser] = &[
    Parser::wire::<FolderRequest>("backup_folder-request"),
    Parser::wire::<(StartWorkQuery, WorkStart)>(StartWorkQuery::NAME),
    Parser::wire::<(WorkProgressQuery, Option<BackupProgress>)>(WorkProgressQuery::NAME),
];

#[cfg(test)]
mod tests {
    #[test]
    fn corpus_passes() {
        covey_simulator::fuzz::replay(super::PARSERS);
    }
}
