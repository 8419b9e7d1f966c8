//! Content store of a node: folders and files as chunks, each stored once under its hash.
//!
//! A file is cut into chunks by content-defined chunking (`FastCDC`), so that versions of a file
//! share most chunks. The sorted list of a folder's files is cut into *pages* in the same way, and
//! so is the list of these pages, until a single root page remains (a Merkle tree). Chunks and
//! pages are both stored as *objects*, and the root's hash identifies the folder as a whole.
//!
//! # Terms
//!
//! - A *tree* is a stored folder, and a *scan* reads a folder from the disk into a tree.
//! - An *owner* is a name under which trees are *kept*, which protects them from eviction.
//! - A *fingerprint* is a hash of a file's metadata, by which a scan skips unchanged files.
//! - A *place* is a folder or file elsewhere on the computer that counts as part of an agent's data
//!   folder.
//!
//! # Example
//!
//! A stored file is restored from its content id.
//!
//! ```
//! use covey_blobs::ContentStore;
//!
//! let folder = tempfile::tempdir()?;
//! let store = ContentStore::open(folder.path().join("store"), 1 << 30)?;
//! let id = store.put_bytes("greeting.txt", b"hello")?;
//!
//! let restored = folder.path().join("restored");
//! store.restore(id, &restored)?;
//! assert_eq!(std::fs::read(restored.join("greeting.txt"))?, b"hello");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Invariants
//!
//! - **O1 Intact.** The store returns an object only if its bytes match the hash that is its id. A
//!   damaged object is deleted and counts as missing.
//! - **O2 Complete.** An object appears under its name once all bytes are written.
//! - **O3 Kept.** Eviction deletes no object of a tree with an owner or a pin, and none that an
//!   operation in progress has used. The exception is what a [`Journal`] has superseded a gigabyte
//!   ago, so a long read of such a tree needs a pin.
//! - **O4 Inside.** Restoring a tree writes no file outside of its folder, and follows no link. A
//!   scan reads no file outside of its folder. Both hold while a program changes the folder.
//! - **O5 Durable.** A tree gets an owner only after all of its objects are synced.
//! - **O6 In place.** An update of a place follows no link, not even in the path of the place, and
//!   enters no other file system. It deletes or overwrites a file only if the preceding scan has
//!   saved it.
//! - **O7 Never empty.** A store whose disk is not mounted fails each operation, and writes nothing.
//!
//! Objects without an owner are not synced, and the newest may be only in memory. A power failure
//! may damage or lose them, which O1 then detects.
//!
//! # Not here
//!
//! Transfers between members, and the schedule of verification and repair: `covey_node`.

mod archive;
mod builder;
mod database_files;
mod delta;
mod disk;
mod error;
mod excluded_files;
mod extract;
mod file;
mod file_proxy;
mod fingerprints;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod growing;
mod in_place;
mod incremental;
mod index;
mod install;
mod journal;
mod journal_damage;
mod links;
mod listing;
mod location;
mod lost_files;
mod merge_paths;
mod open_entry;
mod outside_place;
mod owners;
mod ownership;
mod page;
mod path;
mod program;
mod quota;
mod record;
mod record_cache;
mod relocation;
mod restore;
mod scan;
mod store;
mod stream;
#[cfg(test)]
mod tests;
mod tree;
mod update;
mod verify;
mod walk;

pub use covey_types::content::ObjectId;
pub use delta::Delta;
pub use error::ContentError;
pub use excluded_files::{FileSelection, move_files};
pub use extract::extract_files;
pub use file::FileChunk;
pub use file_proxy::FileProxy;
pub use file_proxy::outside::OutsideFiles;
pub use fingerprints::FolderFingerprints;
pub use growing::GrowingFile;
pub use in_place::{PlaceUpdate, TreeOrigin};
pub use install::Installation;
pub use journal::Journal;
pub use journal_damage::{DamagedJournal, JournalDamage};
pub use links::LinkSearch;
pub use listing::{FileChange, FileInfo, FileKind};
pub use location::StoreLocation;
pub use outside_place::{OutsidePlace, PathKind, PathProbe};
pub use owners::TreePin;
pub use page::{Attributes, FileOwner};
pub use path::{Bytes, is_same_database};
pub use program::append_files;
pub use scan::{CopyProgress, FirstPass, FirstPassOutcome, FolderWatch, FrozenFolder, ScanSource};
pub use store::{ContentStore, EvictionGuard};
pub use stream::draft::{Draft, DraftTarget};
pub use stream::live::{LiveConnection, LiveExclusions, LiveFolder, LiveReader, LiveReport};
pub use stream::tree::{ObjectSource, StreamedTree};
pub use stream::{FileOpener, StreamEntry, StreamFile, StreamKind};
pub use tree::{LeftOut, StoredFolder};
pub use verify::DamagedTree;
