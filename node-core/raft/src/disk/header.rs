//! Header file beside a Raft store, with the store's Raft id and its number of commits (writes).
//!
//! Some data loss cannot be seen from inside the store: an emptied store looks new, and a truncated
//! one looks as if the process had simply ended earlier. Comparing it with the header reveals both.
//! The header is written a few seconds after a commit, so losing just the commits of those last
//! seconds can still go unnoticed.

use std::{
    fs,
    future::pending,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    time::Duration,
};

use covey_os::{task::spawn_blocking, volume};
use tokio::time::{Instant, sleep_until};

use crate::types::RaftId;

/// Delay from a commit to the next write of the header. All commits in that time share the write.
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
    next_write: Option<ScheduledWrite>,
}

#[derive(Clone, Copy, Debug)]
struct ScheduledWrite {
    due_at: Instant,
    header: StoreHeader,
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

        let (chunks, _rest) = bytes.as_chunks::<8>();
        let mut numbers = chunks.iter().copied().map(u64::from_be_bytes);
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
        // If a write is scheduled already, we keep its due time. Otherwise a steady stream of
        // commits would postpone it forever.
        let due_at = match self.next_write {
            Some(scheduled) => scheduled.due_at,
            None => Instant::now() + WRITE_DELAY,
        };
        self.next_write = Some(ScheduledWrite { due_at, header });
    }

    /// Waits until the scheduled write is due.
    pub(super) async fn wait_until_due(&self) {
        match self.next_write {
            Some(scheduled) => sleep_until(scheduled.due_at).await,
            None => pending().await,
        }
    }

    /// Performs the scheduled write, if any. A failure is only logged: the next commit schedules
    /// another write, and the store itself reports faults of the disk.
    pub(super) async fn flush(&mut self) {
        let Some(ScheduledWrite { header, .. }) = self.next_write.take() else {
            return;
        };

        let path = self.path.clone();
        let result = spawn_blocking(move || write(&path, header)).await;
        if let Err(error) = result.map_err(io::Error::other).flatten() {
            tracing::debug!(%error, "cannot record the commit count of the Raft store");
        }
    }
}

fn write(path: &Path, header: StoreHeader) -> io::Result<()> {
    let numbers = [header.id.to_be_bytes(), header.commits.to_be_bytes()];
    volume::replace(path, numbers.as_flattened())
}

/// Path of a store's header file.
pub(super) fn header_path(path: &Path) -> PathBuf {
    path.with_extension("number")
}
