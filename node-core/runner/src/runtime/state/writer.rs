//! Commits of a state: its pending records become the next snapshot of the agent's data set.

use std::io;

use covey_blobs::{ContentError, ContentStore, StoredFolder};
use covey_types::Name;

use super::{files::StateFiles, saved::SavedState};

/// Catalog and store of the agent's data set.
pub(crate) trait StateStore {
    fn content(&self) -> &ContentStore;

    /// Makes the tree that `put` stores the snapshot of the open folder, durably. `put` is called
    /// again if old snapshots had to make room for about `len` bytes.
    fn commit_state(
        &self,
        name: &Name,
        len: usize,
        put: &mut dyn FnMut() -> Result<StoredFolder, ContentError>,
    ) -> io::Result<()>;
}

/// Extent of a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CommitScope {
    /// The changes that outputs wait for.
    Awaited,
    /// All records.
    All,
    /// All records, for the last time: the next instance may open the folder afterwards.
    Final,
}

#[derive(Debug, Default)]
pub(super) struct StateWriter {
    /// Files of the last commit; `None` before the first one, and after a failure.
    files: Option<StateFiles>,
    /// Number of the last change in a commit.
    committed: u64,
    /// `true` if a failed commit has taken records, which only a compaction still saves.
    is_behind: bool,
    is_sealed: bool,
}

impl SavedState {
    /// Returns `true` if a commit of the awaited changes would do nothing. Does not block.
    pub(crate) fn has_committed_awaited(&self) -> bool {
        self.writer
            .try_lock()
            .is_some_and(|writer| writer.committed >= self.gate.target())
    }

    /// Makes changes durable on this node. Returns `false` if there were none. Blocks.
    ///
    /// # Errors
    ///
    /// The previous commit stays in effect, and the next one tries again.
    pub(crate) fn commit(
        &self,
        store: &impl StateStore,
        name: &Name,
        scope: CommitScope,
    ) -> io::Result<bool> {
        let mut writer = self.writer.lock();
        if scope == CommitScope::Awaited && writer.committed >= self.gate.target() {
            return Ok(false);
        }
        let was_sealed = writer.is_sealed;
        writer.is_sealed |= scope == CommitScope::Final;

        let step = self.atomically();
        let mut ledger = self.ledger.lock();
        let latest = self.gate.latest();
        if ledger.pending.is_empty() && !writer.is_behind {
            writer.committed = latest;
            return Ok(false);
        }
        if was_sealed {
            return Err(io::Error::other("the agent has ended"));
        }

        let pending = std::mem::take(&mut ledger.pending);
        let last_files = writer.files.take();
        let is_due = last_files
            .as_ref()
            .is_none_or(|files| files.is_outgrown_by(pending.len()));
        let compacted = if is_due { ledger.compact() } else { None };
        drop(ledger);
        drop(step);

        writer.is_behind = true;
        if compacted.is_none() && last_files.is_none() {
            return Err(io::Error::other("the agent has sent an invalid change"));
        }

        let content = store.content();
        let len = compacted
            .as_ref()
            .map_or(pending.len(), |(state, records)| state.len() + records.len());
        let mut stored = None;
        store.commit_state(name, len, &mut || {
            let files = match &compacted {
                Some((state, records)) => StateFiles::new(content, state, records)?,
                None => last_files.clone().unwrap_or_default().append(content, &pending)?,
            };
            stored.insert(files).put(content, name)
        })?;

        writer.files = stored;
        writer.committed = latest;
        writer.is_behind = false;
        Ok(true)
    }
}
