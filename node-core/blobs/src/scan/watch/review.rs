//! Second half of a scan with a watch: checks that nothing changed meanwhile, and prunes suspects.

use std::{cmp::Reverse, io::Read as _, sync::Arc};

use covey_types::{ContentId, Wall};

use super::{
    MANY_SUSPECTS,
    listing::{FEW_SUSPECTS, WatchedScan},
};
use crate::{
    ContentError,
    disk::StatKind,
    incremental::matching_chunks,
    open_entry::{OpenEntry, Source},
    page::FileContent,
    record::FolderRecord,
    record_cache::RecordReader,
    scan::Scan,
    walk::DiskEntry,
};

/// Maximum total size of the files that are read a second time, in bytes. Reading more would take
/// longer than a pause of the program.
const MAX_COMPARED_BYTES: u64 = 32 << 20;

impl WatchedScan {
    /// Makes the finished `scan`, with its tree and its record, the base of the next one.
    pub(crate) fn conclude(&self, scan: &Scan, content: ContentId, record: &Arc<FolderRecord>) {
        let mut changes = self.changes.lock();
        changes.content = Some(content);
        changes.record = Arc::clone(record);
        changes.taken.clear();
        drop(changes);

        let is_frozen = scan.started == Wall(0) || scan.captured_files.is_some();
        if is_frozen {
            return;
        }

        let is_instant = self.is_unchanged(scan, record).unwrap_or(false);
        self.watch.0.state.lock().is_instant = is_instant;

        if let Err(error) = self.prune(MANY_SUSPECTS / 2) {
            tracing::debug!(%error, "open files of a data folder are unknown");
        }
    }

    /// Returns `true` if no file has changed between its listing and this call.
    fn is_unchanged(&self, scan: &Scan, record: &FolderRecord) -> Result<bool, ContentError> {
        if self.has_pending_change() {
            return Ok(false);
        }

        let suspects = self.changes.lock().suspects.keys().cloned().collect();
        let mut files = self.inspector.stat(suspects)?;
        files.retain(|file| !record.is_current(file));

        let changes = self.changes.lock();
        for file in &files {
            let listed = changes
                .suspects
                .get(&file.path)
                .and_then(|suspect| suspect.listed.as_ref());
            if listed.is_none_or(|listed| listed.fingerprint != file.fingerprint) {
                return Ok(false);
            }
        }

        // A file without a fingerprint was not synced, so a write through `mmap` may have left its
        // times alone. SQLite never maps its write-ahead log.
        files.retain(|file| {
            let is_log = file.path.as_bytes().ends_with(b"-wal")
                && changes
                    .suspects
                    .get(&file.path)
                    .is_some_and(|suspect| suspect.reports_writes);
            let has_fingerprint = file
                .with_early_fingerprint()
                .is_some_and(|early| record.is_current(&early));
            file.stat.kind == StatKind::File && !is_log && !has_fingerprint
        });
        drop(changes);
        if files.iter().map(DiskEntry::file_size).sum::<u64>() > MAX_COMPARED_BYTES {
            return Ok(false);
        }

        let mut reader = RecordReader::new(&scan.store, record);
        for file in &files {
            let stored = reader.entry(file)?;
            let Some(content) = stored.as_ref().and_then(|stored| stored.entry.content()) else {
                return Ok(false);
            };
            if !has_content(scan, file, content)? {
                return Ok(false);
            }
        }

        Ok(!self.has_pending_change())
    }

    fn has_pending_change(&self) -> bool {
        let mut changes = self.changes.lock();
        changes.drain();
        !changes.pending.is_empty()
    }

    /// Drops the suspects that cannot change without an event. The search for writers visits all
    /// processes, so it is made only if more than `min_gain` suspects may go.
    pub(super) fn prune(&self, min_gain: usize) -> Result<(), ContentError> {
        let mut changes = self.changes.lock();
        changes.drain();
        let record = Arc::clone(&changes.record);
        let is_settled =
            |entry: &DiskEntry| !entry.stat.has_hard_links() && record.is_current(entry);

        let mut candidates = Vec::new();
        for (path, suspect) in &mut changes.suspects {
            suspect.has_event = false;
            if suspect.listed.as_ref().is_some_and(is_settled) {
                candidates.push(path.clone());
            }
        }

        changes.unpruned = changes.unpruned.min(candidates.len());
        if candidates.len() <= changes.unpruned.max(FEW_SUSPECTS) + min_gain {
            return Ok(());
        }
        drop(changes);

        // The order matters. A writer that the search misses has either closed the file before, and
        // shows in the fingerprint, or has opened it since, and shows in the queue.
        let mut unpruned = candidates.len();
        let Some(written) = self.inspector.written_inodes()? else {
            // Maintenance tries again.
            self.changes.lock().unpruned = unpruned.saturating_sub(2 * FEW_SUSPECTS);
            return Ok(());
        };
        let mut entries = self.inspector.stat(candidates)?;
        entries.retain(|entry| {
            is_settled(entry) && entry.stat.id().is_some_and(|id| !written.contains(&id.number))
        });

        // The files that changed last stay, in case that `/proc` hides their writer.
        entries.sort_by_key(|entry| {
            Reverse((
                entry.stat.kind == StatKind::File,
                entry.stat.inode.map(|inode| inode.changed),
            ))
        });

        let mut changes = self.changes.lock();
        changes.drain();
        for entry in entries.iter().skip(FEW_SUSPECTS) {
            if changes
                .suspects
                .get(&entry.path)
                .is_some_and(|suspect| !suspect.has_event)
            {
                changes.suspects.remove(&entry.path);
            }
            unpruned = unpruned.saturating_sub(1);
        }
        changes.unpruned = unpruned;

        Ok(())
    }
}

/// Returns `true` if `file` still has the stored bytes.
fn has_content(scan: &Scan, file: &DiskEntry, content: &FileContent) -> Result<bool, ContentError> {
    let Some(OpenEntry { source: Source::File(handle), .. }) = scan.open(file)? else {
        return Ok(false);
    };

    match content {
        FileContent::Inline(stored) => {
            let mut bytes = Vec::new();
            handle.take(content.size() + 1).read_to_end(&mut bytes)?;
            Ok(bytes == stored.0)
        }
        FileContent::Parts(parts) => {
            let chunks = scan.store.chunks(parts)?;
            let is_same_size = content.size() == file.stat.size;
            Ok(is_same_size && matching_chunks(&handle, &chunks)?.len() == chunks.len())
        }
    }
}
