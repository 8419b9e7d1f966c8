//! Damage that a recovery has found in a journal, as the store reports it.

use std::path::PathBuf;

/// Journal in which a recovery has found damage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamagedJournal {
    pub owner: String,
    /// Copy of the file as it was found.
    pub copy: PathBuf,
    pub damage: JournalDamage,
}

/// Extent of the damage to a journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JournalDamage {
    /// Only single bits had flipped, and the checksums have restored them.
    #[error("a bit has flipped, which can be repaired")]
    Repaired,
    /// The states from the damaged record on are lost, although they were durable once.
    #[error("its latest records are lost")]
    LostRecords,
}
