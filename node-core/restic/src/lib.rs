//! Restic repositories: writing, reading, checking and pruning snapshots.
//!
//! Every function blocks. `rustic_core` reads, writes and prunes the packs and their index. This
//! crate adds what a backup without an operator needs: locks, reading back, retention, and healing.
//!
//! # Invariants
//!
//! - **B1 Verified.** A snapshot is visible only after all that it added has been read back.
//! - **B2 Whole.** A snapshot that lacks a file is partial, or is not published.
//! - **B3 Interruptible.** At every step of pruning, each remaining snapshot can be restored.
//! - **B4 Fenced.** A holder whose lock was removed begins no further write or deletion.

mod backend;
mod blobs;
mod cache;
mod check;
mod entry;
mod error;
mod files;
mod lock;
mod node;
mod progress;
mod prune;
mod reader;
mod repack;
mod repository;
mod retention;
mod session;
mod snapshot;
mod source;
pub mod storage;
mod survey;
mod sweep;
#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
mod writer;

pub use self::{
    check::{CheckPart, CheckReport},
    entry::{Content, Entry, EntryKind, Metadata, Opener, SourceEntry, SourceKind},
    error::RepositoryError,
    progress::Progress,
    prune::PruneReport,
    reader::{FileReader, Reader, Walk},
    repository::{Repository, RepositoryKey},
    retention::Retention,
    snapshot::{Labels, Snapshot, SnapshotList},
    source::Omission,
    storage::{FileKind, Storage, StorageError},
    writer::{StagedSnapshot, Writer},
};
