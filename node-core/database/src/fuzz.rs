//! Fuzz targets for the recovery file and for positions in the events.
//!
//! The values in rows are types of `covey-node-logic`, which `covey_simulator::fuzz` covers.

use covey_simulator::fuzz::{Parser, text_round_trip};
use covey_types::NodeId;

use crate::{EventCursor, FollowPosition, recovery_file::RecoveryFile};

/// Parsers of this crate.
pub const PARSERS: &[Parser] = &[
    Parser::wire::<RecoveryFile>("recovery-file"),
    Parser::new("follow-position", text_round_trip::<FollowPosition>, || {
        vec![FollowPosition::default().to_string().into_bytes()]
    }),
    Parser::new("event-cursor", text_round_trip::<EventCursor>, || {
        vec![format!("7.7.{}/7", NodeId([7; 32])).into_bytes()]
    }),
];

#[cfg(test)]
mod tests {
    #[test]
    fn corpus_passes() {
        covey_simulator::fuzz::replay(super::PARSERS);
    }
}
