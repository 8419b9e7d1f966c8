//! Note beside a store: its Raft id, and the least number of its commits.
//!
//! Without the note, an emptied store would look new, and a truncated journal like that of a
//! process that ended earlier. The note follows the commits by some seconds: a crash can lose only
//! the commits of that time unnoticed.

use std::{
    fs,
    future::pending,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    time::Duration,
};

use covey_os::volume;
use tokio::{
    task::spawn_blocking,
    time::{Instant, sleep_until},
};

use crate::types::RaftId;

/// Delay between a commit and its note, which includes the commits in between.
const DELAY: Duration = Duration::from_secs(5);

/// Expected state of a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct StoreHeader {
    pub(super) id: RaftId,
    /// Least number of commits.
    pub(super) commits: u64,
}

/// Note of an open store.
#[derive(Debug)]
pub(super) struct OpenStoreHeader {
    path: PathBuf,
    /// Time and content of the next write.
    next: Option<(Instant, StoreHeader)>,
}

impl OpenStoreHeader {
    /// Returns the note of the store in the folder `path`.
    pub(super) fn for_store(path: &Path) -> Self {
        Self { path: header_path(path), next: None }
    }

    /// Reads the note; `None` if there is no file. Older notes lack the number of commits.
    pub(super) fn read(&self) -> io::Result<Option<StoreHeader>> {
        let bytes = match fs::read(&self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            bytes => bytes?,
        };
        let mut numbers = bytes.as_chunks().0.iter().map(|number| u64::from_be_bytes(*number));
        let id = numbers.next().unwrap_or(0);
        let commits = numbers.next().unwrap_or(0);
        Ok(Some(StoreHeader { id, commits }))
    }

    /// Writes the note, and returns once it is on disk.
    pub(super) fn write(&self, noted: StoreHeader) -> io::Result<()> {
        write(&self.path, noted)
    }

    /// Schedules the note of a durable commit.
    pub(super) fn committed(&mut self, noted: StoreHeader) {
        let at = self.next.map_or_else(|| Instant::now() + DELAY, |(at, _)| at);
        self.next = Some((at, noted));
    }

    /// Waits until the note is due.
    pub(super) async fn is_due(&self) {
        match self.next {
            Some((at, _)) => sleep_until(at).await,
            None => pending().await,
        }
    }

    /// Writes the note if commits followed the last write. After a failure, the next commit
    /// schedules the note again: the store itself reports faults of the disk.
    pub(super) async fn follow(&mut self) {
        let Some((_, noted)) = self.next.take() else { return };
        let path = self.path.clone();
        let written = spawn_blocking(move || write(&path, noted)).await;
        if let Err(error) = written.map_err(io::Error::other).flatten() {
            tracing::debug!(%error, "it is not noted how far the group's store is");
        }
    }
}

fn write(path: &Path, StoreHeader { id, commits }: StoreHeader) -> io::Result<()> {
    volume::replace(path, [id, commits].map(u64::to_be_bytes).as_flattened())
}

/// Path of a store's note.
pub(super) fn header_path(path: &Path) -> PathBuf {
    path.with_extension("number")
}
