//! The stream of entries that the archiver of `rustic_core` reads.
//!
//! The archiver skips an entry that fails, and stores a file at whatever length it has. Every
//! failure is therefore recorded here, and the writer consults that record.

use std::{
    io::{self, ErrorKind, Read},
    path::{Component, PathBuf},
    sync::Arc,
};

use parking_lot::{Condvar, Mutex};
use rustic_core::{ReadSource, ReadSourceEntry, RusticResult, repofile::SnapshotSummary};

use crate::{
    Opener, Progress, SourceEntry, SourceKind,
    backend::Backend,
    error::{RepositoryError, Result},
    node,
};

/// The archiver would open one file for each core, which slows a hard disk and costs memory.
const MAX_OPEN_FILES: usize = 4;

pub(crate) type Entries = Box<dyn Iterator<Item = io::Result<SourceEntry>> + Send>;

/// A live file that could not be read, and that its snapshot therefore lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Omission {
    pub path: PathBuf,
    pub reason: String,
}

/// The contents that the snapshot must have, and the failures so far.
#[derive(Default)]
struct Tally {
    files: u64,
    bytes: u64,
    open_files: usize,
    is_exhausted: bool,
    omitted: Vec<Omission>,
    failure: Option<RepositoryError>,
}

/// State that the threads of the archiver share.
struct Monitor {
    backend: Arc<Backend>,
    progress: Progress,
    tally: Mutex<Tally>,
    file_closed: Condvar,
}

impl Monitor {
    fn status(&self) -> Result<()> {
        self.progress.ensure_active()?;
        self.backend.status()?;
        self.tally.lock().failure.clone().map_or(Ok(()), Err)
    }
}

/// The entries of one snapshot.
pub(crate) struct Source {
    entries: Mutex<Option<Entries>>,
    monitor: Arc<Monitor>,
}

impl Source {
    pub(crate) fn new(entries: Entries, backend: Arc<Backend>, progress: Progress) -> Self {
        let monitor =
            Monitor { backend, progress, tally: Mutex::default(), file_closed: Condvar::new() };
        Self { entries: Mutex::new(Some(entries)), monitor: Arc::new(monitor) }
    }

    /// Confirms that the archiver has stored every entry except the returned omissions.
    pub(crate) fn finish(self, stored: &SnapshotSummary) -> Result<Vec<Omission>> {
        self.monitor.status()?;

        let mut tally = std::mem::take(&mut *self.monitor.tally.lock());
        if !tally.is_exhausted
            || stored.total_files_processed != tally.files
            || stored.total_bytes_processed != tally.bytes
        {
            return Err(RepositoryError::internal("the archiver skipped a file"));
        }
        tally.omitted.sort_by(|left, right| left.path.cmp(&right.path));
        Ok(tally.omitted)
    }
}

impl ReadSource for Source {
    type Open = LazyFile;
    type Iter = Nodes;

    fn size(&self) -> RusticResult<Option<u64>> {
        Ok(None)
    }

    fn entries(&self) -> Nodes {
        Nodes {
            entries: self.entries.lock().take(),
            monitor: Arc::clone(&self.monitor),
            previous: PathBuf::new(),
            previous_is_directory: true,
        }
    }
}

/// Iterator that ends at the first failure.
pub(crate) struct Nodes {
    entries: Option<Entries>,
    monitor: Arc<Monitor>,
    previous: PathBuf,
    previous_is_directory: bool,
}

impl Nodes {
    fn convert(&mut self, entry: io::Result<SourceEntry>) -> Result<ReadSourceEntry<LazyFile>> {
        let entry = entry.map_err(|error| RepositoryError::Source { reason: error.to_string() })?;
        let node = node::from_source(&entry)?;
        let path = entry.path;

        // The archiver would write a tree with duplicate names, which restic cannot restore.
        let is_relative = path.components().all(|part| matches!(part, Component::Normal(_)));
        let is_below_file = !self.previous_is_directory && path.starts_with(&self.previous);
        if !is_relative || is_below_file || path <= self.previous {
            let order = format!("{} follows {}", path.display(), self.previous.display());
            return Err(RepositoryError::Internal(order));
        }
        self.previous.clone_from(&path);
        self.previous_is_directory = node.is_dir();

        let mut tally = self.monitor.tally.lock();
        tally.files += u64::from(!node.is_dir());
        tally.bytes += node.meta.size;

        let SourceKind::File(content) = entry.kind else {
            return Ok(ReadSourceEntry { path, node, open: None });
        };
        let file = LazyFile {
            monitor: Arc::clone(&self.monitor),
            path: path.clone(),
            size: content.size,
            remaining: content.size,
            live: content.live,
            opener: Some(content.open),
            reader: Box::new(io::empty()),
        };
        Ok(ReadSourceEntry { path, node, open: Some(file) })
    }
}

impl Iterator for Nodes {
    type Item = RusticResult<ReadSourceEntry<LazyFile>>;

    fn next(&mut self) -> Option<Self::Item> {
        self.monitor.status().ok()?;
        let Some(entry) = self.entries.as_mut()?.next() else {
            self.monitor.tally.lock().is_exhausted = true;
            return None;
        };

        match self.convert(entry) {
            Ok(entry) => Some(Ok(entry)),
            Err(error) => {
                self.monitor.tally.lock().failure.get_or_insert(error);
                None
            }
        }
    }
}

/// A file that is opened at the first read, and yields exactly its stated size or an error.
pub(crate) struct LazyFile {
    monitor: Arc<Monitor>,
    path: PathBuf,
    size: u64,
    remaining: u64,
    live: bool,
    /// `None` once the file counts as open.
    opener: Option<Opener>,
    reader: Box<dyn Read + Send>,
}

impl LazyFile {
    fn ensure_open(&mut self) -> io::Result<()> {
        let Some(opener) = self.opener.take() else {
            return Ok(());
        };

        let mut tally = self.monitor.tally.lock();
        self.monitor
            .file_closed
            .wait_while(&mut tally, |tally| tally.open_files >= MAX_OPEN_FILES);
        tally.open_files += 1;
        drop(tally);

        self.monitor.status().map_err(io::Error::other)?;
        self.reader = opener()?;
        Ok(())
    }

    fn read_checked(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.remaining == 0 {
            // A reader may report a wrong checksum only at its end.
            if !self.live && self.reader.read(&mut [0])? > 0 {
                return Err(io::Error::other("the file is longer than expected"));
            }
            return Ok(0);
        }

        // The buffer is filled, because the chunker shrinks its own to the shortest read.
        let count = buffer.len().min(self.remaining.try_into().unwrap_or(usize::MAX));
        self.reader
            .read_exact(buffer.split_at_mut(count).0)
            .map_err(|error| match error.kind() {
                ErrorKind::UnexpectedEof => io::Error::new(error.kind(), "the file ended early"),
                _ => error,
            })?;
        self.remaining -= count as u64;
        self.monitor.progress.add_bytes(count as u64);
        Ok(count)
    }

    /// Records a failure, and returns the error at which the archiver leaves the file out.
    fn fail(&self, error: &io::Error) -> io::Error {
        let mut tally = self.monitor.tally.lock();
        tally.files -= 1;
        tally.bytes -= self.size;

        match error.kind() {
            ErrorKind::NotFound if self.live => {}
            ErrorKind::UnexpectedEof | ErrorKind::PermissionDenied | ErrorKind::InvalidData
                if self.live =>
            {
                tally
                    .omitted
                    .push(Omission { path: self.path.clone(), reason: error.to_string() });
            }
            _ => {
                let reason = format!("{}: {error}", self.path.display());
                tally.failure.get_or_insert(RepositoryError::Source { reason });
            }
        }
        ErrorKind::Other.into()
    }
}

impl Read for LazyFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.monitor.status().map_err(io::Error::other)?;
        self.ensure_open().map_err(|error| self.fail(&error))?;
        match self.read_checked(buffer) {
            Err(error) if error.kind() != ErrorKind::Interrupted => Err(self.fail(&error)),
            result => result,
        }
    }
}

impl Drop for LazyFile {
    fn drop(&mut self) {
        if self.monitor.status().is_ok() {
            self.monitor.progress.add_file();
            self.monitor.progress.add_bytes(self.remaining);
        }

        if self.opener.is_none() {
            // The file is closed before the next one may be opened.
            self.reader = Box::new(io::empty());
            self.monitor.tally.lock().open_files -= 1;
            self.monitor.file_closed.notify_one();
        }
    }
}
