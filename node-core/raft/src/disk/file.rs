//! Writes to the log file of a Raft store. All functions block the thread.
//!
//! A commit appends one record and syncs it. After a purge, a file with the remaining content
//! replaces the old one atomically (a *compaction*).

use std::{
    fs::{self, File},
    io::{self, Seek as _, SeekFrom, Write as _},
    path::{Path, PathBuf},
};

use covey_os::{entropy, folder};

use super::{
    format::{Content, Preamble, StoreHeader, Tag, encode_record},
    header::HeaderFile,
};

/// The file grows by zeros to a multiple of this size in bytes. A sync within these zeros is
/// faster, because the file system has no new size and no new block to record.
const GROWTH_BYTES: usize = 64 * 1024;
/// Appended bytes below which a compaction is not worth its syncs.
const MIN_COMPACTION_BYTES: usize = 1024 * 1024;

/// Log file of an open store. After an error it must not be used again.
#[derive(Debug)]
pub(super) struct LogFile {
    /// Folder of the store.
    path: PathBuf,
    file: File,
    header_file: HeaderFile,
    preamble: Preamble,
    tag: Tag,
    /// Number of commits since the store was created.
    commits: u64,
    /// Offsets at which the first record, the last record, and the zeros end.
    first_end: usize,
    end: usize,
    len: usize,
    /// Keeps other writers out for as long as a write may be running.
    _lock: File,
}

impl LogFile {
    /// Continues the log file in the folder `path`, whose `bytes` hold `content`, and cuts off a
    /// torn record. All of `content` is durable on return.
    pub(super) fn resume(
        path: &Path,
        lock: File,
        preamble: Preamble,
        bytes: &[u8],
        content: &Content<'_>,
    ) -> io::Result<Self> {
        let end = content.last_record.end;
        let mut file = File::options().write(true).open(log_path(path))?;
        file.set_len(end as u64)?;

        // The last record may be only in the system's cache: the process died before the sync, or
        // the sync failed. In the second case, Linux syncs it only if it is written again.
        if end > content.first_end {
            file.seek(SeekFrom::Start(content.last_record.start as u64))?;
            file.write_all(bytes.get(content.last_record.clone()).unwrap_or_default())?;
        }
        file.sync_all()?;

        // The same holds for the names of the file, of the store, and of the folder of all stores.
        // The header comes afterwards, because it must not count what a power cut can still undo.
        for ancestor in path.ancestors().take(3).filter(|ancestor| ancestor.is_dir()) {
            folder::sync(ancestor)?;
        }
        let mut header_file = HeaderFile::open(path)?;
        header_file.write(StoreHeader { id: preamble.id, commits: content.commits })?;
        header_file.sync()?;
        folder::sync(path.parent().unwrap_or(path))?;

        Ok(Self {
            path: path.to_owned(),
            file,
            header_file,
            preamble,
            tag: content.tag,
            commits: content.commits,
            first_end: content.first_end,
            end,
            len: end,
            _lock: lock,
        })
    }

    /// Appends encoded writes as one commit, which is durable on return.
    pub(super) fn commit(&mut self, writes: &[u8]) -> io::Result<()> {
        let mut record = encode_record(self.tag, self.commits + 1, writes);
        let end = self.end + record.len();
        if end > self.len {
            self.len = end.next_multiple_of(GROWTH_BYTES);
            record.resize(self.len - self.end, 0);
        }

        self.file.seek(SeekFrom::Start(self.end as u64))?;
        self.file.write_all(&record)?;
        self.file.sync_data()?;
        self.end = end;
        self.commits += 1;

        self.header_file
            .write(StoreHeader { id: self.preamble.id, commits: self.commits })
    }

    pub(super) fn sync_header(&self) -> io::Result<()> {
        self.header_file.sync()
    }

    /// Frees the space of purged entries and earlier snapshots, if there is enough of it.
    pub(super) fn compact(&mut self) -> io::Result<()> {
        if self.end - self.first_end < MIN_COMPACTION_BYTES {
            return Ok(());
        }

        // Damage must not get a new seal.
        let old_bytes = fs::read(log_path(&self.path))?;
        let content = Content::decode(&old_bytes)
            .filter(|content| content.commits == self.commits)
            .ok_or_else(|| io::Error::other("the log file is damaged"))?;

        let draft = match Draft::write(&self.path, self.preamble, &content) {
            Ok(draft) => draft,
            Err(error) => {
                // The disk may still have room for commits, and the next purge tries again.
                tracing::warn!(%error, "cannot compact the Raft store");
                return Ok(());
            }
        };
        publish_draft(&self.path)?;

        Draft { file: self.file, tag: self.tag, len: self.len } = draft;
        self.first_end = self.len;
        self.end = self.len;
        Ok(())
    }
}

/// Complete and synced log file under a temporary name.
struct Draft {
    file: File,
    tag: Tag,
    len: usize,
}

impl Draft {
    fn write(path: &Path, preamble: Preamble, content: &Content<'_>) -> io::Result<Self> {
        let tag = entropy::bytes().map_err(io::Error::other)?;
        let bytes = content.encode(preamble, tag);

        let mut file = File::create(draft_path(path))?;
        if let Err(error) = file.write_all(&bytes).and_then(|()| file.sync_all()) {
            // This only frees space; the next draft overwrites the file anyway.
            let _ = fs::remove_file(draft_path(path));
            return Err(error);
        }

        Ok(Self { file, tag, len: bytes.len() })
    }
}

fn publish_draft(path: &Path) -> io::Result<()> {
    fs::rename(draft_path(path), log_path(path))?;
    folder::sync(path)
}

/// Creates or replaces the log file in the folder `path`, atomically and durably.
pub(super) fn replace_log(
    path: &Path,
    preamble: Preamble,
    content: &Content<'_>,
) -> io::Result<()> {
    Draft::write(path, preamble, content)?;
    publish_draft(path)
}

/// Path of the log file of the store in the folder `path`.
pub(crate) fn log_path(path: &Path) -> PathBuf {
    path.join("log")
}

fn draft_path(path: &Path) -> PathBuf {
    path.join("log.draft")
}
