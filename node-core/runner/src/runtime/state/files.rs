//! The files of a state in its snapshots.
//!
//! | file | contents |
//! | --- | --- |
//! | `state.json` | the whole state at the last compaction |
//! | `changes.jsonl` | the records since then |
//! | `recent.jsonl` | the latest records, while they fit into the tree's own page |
//!
//! A small commit thus stores two pages, and no chunk.

use std::io;

use covey_blobs::{ContentError, ContentStore, GrowingFile, StoredFolder};
use covey_types::{ContentId, Name, agent::AgentState};

use super::ledger::Ledger;

const STATE: &str = "state.json";
const CHANGES: &str = "changes.jsonl";
const RECENT: &str = "recent.jsonl";

/// Least growth in bytes between two compactions, so that a small state is not rewritten often.
const MIN_GROWTH: usize = 256 << 10;

/// Files of the latest commit.
#[derive(Clone, Debug, Default)]
pub(crate) struct StateFiles {
    state: GrowingFile,
    changes: GrowingFile,
    recent: Vec<u8>,
    /// Bytes of all files after the last compaction.
    compact_len: usize,
    /// Bytes that were added since then.
    added_len: usize,
}

impl StateFiles {
    /// Stores a whole state, and the records that follow it.
    pub(crate) fn new(
        store: &ContentStore,
        state: &[u8],
        records: &[u8],
    ) -> Result<Self, ContentError> {
        Ok(Self {
            state: store.grow(GrowingFile::default(), state)?,
            changes: store.grow(GrowingFile::default(), records)?,
            recent: Vec::new(),
            compact_len: state.len() + records.len(),
            added_len: 0,
        })
    }

    /// Returns `true` if `len` more bytes would double the files. A compaction at that point costs
    /// each change no more than its own size again.
    pub(super) fn is_outgrown_by(&self, len: usize) -> bool {
        self.added_len + len > self.compact_len.max(MIN_GROWTH)
    }

    pub(super) fn append(
        mut self,
        store: &ContentStore,
        records: &[u8],
    ) -> Result<Self, ContentError> {
        self.added_len += records.len();
        self.recent.extend_from_slice(records);
        if self.recent.len() > GrowingFile::INLINE_LEN {
            self.changes = store.grow(self.changes, &std::mem::take(&mut self.recent))?;
        }
        Ok(self)
    }

    /// Stores the tree of these files.
    pub(crate) fn put(
        &self,
        store: &ContentStore,
        agent: &Name,
    ) -> Result<StoredFolder, ContentError> {
        let recent = store.grow(GrowingFile::default(), &self.recent)?;
        let files = [(CHANGES, &self.changes), (RECENT, &recent), (STATE, &self.state)];
        store.put_growing(agent, &files)
    }
}

/// Returns the state in a snapshot as JSON text; `None` if the snapshot has none. Blocks.
///
/// # Errors
///
/// [`io::ErrorKind::InvalidData`] if the store lacks a part of the tree; files that are no state;
/// I/O errors.
pub fn read_state(store: &ContentStore, tree: ContentId) -> io::Result<Option<AgentState>> {
    Ok(read_ledger(store, tree)?.state().map(AgentState::from))
}

pub(super) fn read_ledger(store: &ContentStore, tree: ContentId) -> io::Result<Ledger> {
    let read = |name| match store.read_file(tree, name) {
        Err(error @ (ContentError::Missing(_) | ContentError::Corrupt(_))) => {
            Err(io::Error::new(io::ErrorKind::InvalidData, error))
        }
        result => result.map_err(io::Error::other),
    };

    let mut records = read(CHANGES)?.unwrap_or_default();
    records.extend(read(RECENT)?.unwrap_or_default());
    Ledger::replay(read(STATE)?.as_deref(), &records)
}
