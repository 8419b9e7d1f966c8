//! Header file beside a store: the store's Raft id, and a lower bound of its number of commits.
//!
//! Without the header, an emptied store would look new, and a truncated journal would look like
//! that of a process that ended earlier. The header is written some seconds after a commit, so only
//! the loss of the commits of those seconds can go unnoticed.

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

/// Delay between a commit and the write of the header, which also covers the commits in between.
const WRITE_DELAY: Duration = Duration::from_secs(5);

/// Expected state of a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct StoreHeader {
    pub(super) id: RaftId,
    /// Lower bound of the number of commits.
    pub(super) commits: u64,
}

/// Header file of an open store.
#[derive(Debug)]
pub(super) struct OpenStoreHeader {
    path: PathBuf,
    /// Time and content of the next write.
    next_write: Option<(Instant, StoreHeader)>,
}

impl OpenStoreHeader {
    /// Returns the header file of the store in the folder `path`.
    pub(super) fn for_store(path: &Path) -> Self {
        Self { path: header_path(path), next_write: None }
    }

    /// Reads the header; `None` if there is no file. Older headers lack the number of commits.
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

    /// Writes the header, and returns once it is on disk.
    pub(super) fn write(&self, header: StoreHeader) -> io::Result<()> {
        write(&self.path, header)
    }

    /// Schedules a write of the header after a durable commit.
    pub(super) fn schedule_write(&mut self, header: StoreHeader) {
        let at = self.next_write.map_or_else(|| Instant::now() + WRITE_DELAY, |(at, _)| at);
        self.next_write = Some((at, header));
    }

    /// Waits until the scheduled write is due.
    pub(super) async fn wait_until_due(&self) {
        match self.next_write {
            Some((at, _)) => sleep_until(at).await,
            None => pending().await,
        }
    }

    /// Performs the scheduled write, if any. A failure is only logged: the next commit schedules
    /// another write, and the store itself reports faults of the disk.
    pub(super) async fn flush(&mut self) {
        let Some((_, header)) = self.next_write.take() else { return };
        let path = self.path.clone();
        let result = spawn_blocking(move || write(&path, header)).await;
        if let Err(error) = result.map_err(io::Error::other).flatten() {
            tracing::debug!(%error, "cannot record the commit count of the Raft store");
        }
    }
}

fn write(path: &Path, StoreHeader { id, commits }: StoreHeader) -> io::Result<()> {
    volume::replace(path, [id, commits].map(u64::to_be_bytes).as_flattened())
}

/// Path of a store's header file.
pub(super) fn header_path(path: &Path) -> PathBuf {
    path.with_extension("number")
}
