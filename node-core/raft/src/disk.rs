//! Store of a Raft group: a single task writes, and commits waiting jobs together.

mod checksum;
mod durable;
mod header;
mod journal;
mod purge;
mod quarantine;
mod store;

use std::{
    collections::BTreeMap,
    future::{pending, ready},
    io,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use covey_os::task::TaskSet;
use tokio::sync::{mpsc, oneshot};

use durable::DurableLog;
use purge::LogPurge;

use super::{
    error::ConsensusError,
    types::{LogEntry, LogId, RaftId, SnapshotMeta, Vote},
};

pub(super) use quarantine::quarantine_store;

/// Waiting jobs before openraft blocks.
const QUEUE: usize = 1_024;
/// Writes of one commit.
const MAX_BATCH: usize = 4_096;

/// Change of the store.
#[derive(Clone, Debug)]
pub(super) enum LogWrite {
    /// Adds a log entry.
    Entry(u64, Vec<u8>),
    /// Removes the entries from this index on.
    Truncate(u64),
    /// Removes the entries up to this index.
    Purge(u64),
    /// Sets the value of a key.
    Meta(&'static str, Vec<u8>),
}

/// Target of commits: a store, or its substitute in tests.
pub(super) trait Medium: Send + 'static {
    /// Commits all jobs or none; the writes are durable on return.
    fn commit(&mut self, batch: &[LogJob]) -> impl Future<Output = io::Result<()>> + Send;

    /// Waits until [`Self::note`] has work; may be cancelled.
    fn is_due(&self) -> impl Future<Output = ()> + Send {
        pending()
    }

    /// Writes data beside the store that need not follow each commit.
    fn note(&mut self) -> impl Future<Output = ()> + Send {
        ready(())
    }
}

/// Reply channel of a job; `None` for appends, whose callers use `LogDisk::wait_for_appends`.
type WriteWaiter = Option<oneshot::Sender<Result<(), io::Error>>>;

/// Writes that are committed together.
pub(super) struct LogJob {
    pub(super) writes: Vec<LogWrite>,
    /// Set for entries of the leader, which the followers write in parallel.
    leads: bool,
    reply: WriteWaiter,
}

/// Request to the writing task.
enum DiskOrder {
    Write(LogJob),
    /// Stops writing, and releases the store.
    Close(oneshot::Sender<()>),
}

/// Handle to the writing task; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct LogDisk {
    jobs: mpsc::Sender<DiskOrder>,
    /// Owner of the writing task.
    pub(super) tasks: TaskSet,
    durable: Arc<DurableLog>,
    /// Number of append requests.
    requested: Arc<AtomicU64>,
    purge: Arc<LogPurge>,
}

/// Content of a store.
#[derive(Debug)]
pub(super) struct LoadedLog {
    pub(super) id: RaftId,
    pub(super) vote: Option<Vote>,
    pub(super) purged: Option<LogId>,
    pub(super) entries: BTreeMap<u64, LogEntry>,
    pub(super) snapshot: Option<(SnapshotMeta, Vec<u8>)>,
}

impl LoadedLog {
    /// Index of the last entry, or of the last purged one.
    pub(super) fn last_index(&self) -> u64 {
        let last = self.entries.last_key_value().map(|(index, _)| *index);
        last.or_else(|| self.purged.map(|id| id.index)).unwrap_or(0)
    }
}

impl LogDisk {
    /// Key of the vote.
    pub(super) const VOTE: &str = "vote";
    /// Key of the last purged entry.
    pub(super) const PURGED: &str = "purged";
    /// Key of the snapshot.
    pub(super) const SNAPSHOT: &str = "snapshot";
    const ID: &str = "id";
    const SUM: &str = "sum";
    pub(super) const FORMAT: &str = "format";

    /// Opens or creates the store in the folder `path`, and reads it.
    pub(super) async fn open(path: &Path) -> Result<(Self, LoadedLog), ConsensusError> {
        let (store, loaded) = store::open(path).await?;
        let (disk, serve) = Self::serve(store, &loaded);
        disk.tasks.spawn_critical("Raft store", serve);
        Ok((disk, loaded))
    }

    /// Returns a handle to `medium`, which holds `loaded`, and the future that writes.
    pub(super) fn serve<M: Medium>(
        medium: M,
        loaded: &LoadedLog,
    ) -> (Self, impl Future<Output = ()> + Send + use<M>) {
        let (orders, queue) = mpsc::channel(QUEUE);
        let durable = Arc::new(DurableLog::new(loaded.last_index()));
        let snapshot = loaded.snapshot.as_ref().and_then(|(meta, _)| meta.last_log_id);
        let purging = Arc::new(LogPurge::new(snapshot));
        let disk = Self {
            jobs: orders,
            tasks: TaskSet::default(),
            durable: Arc::clone(&durable),
            requested: Arc::default(),
            purge: purging,
        };
        (disk, write(medium, queue, durable))
    }

    /// Queues log entries after all earlier writes; `leads` marks those of the leader. The entries
    /// become durable later: see [`Self::wait_for_appends`].
    pub(super) async fn append(&self, entries: Vec<LogWrite>, leads: bool) -> io::Result<()> {
        self.durable.check()?;
        self.requested.fetch_add(1, Ordering::Relaxed);
        let job = LogJob { writes: entries, leads, reply: None };
        self.jobs.send(DiskOrder::Write(job)).await.map_err(|_unsent| closed())
    }

    /// Writes all or none, after all earlier writes, and waits until they are durable.
    pub(super) async fn write_durable(&self, writes: Vec<LogWrite>) -> io::Result<()> {
        let (sender, result) = oneshot::channel();
        let job = LogJob { writes, leads: false, reply: Some(sender) };
        self.jobs.send(DiskOrder::Write(job)).await.map_err(|_unsent| closed())?;
        result.await.unwrap_or_else(|_| Err(closed()))
    }

    /// Waits until all earlier appends are durable.
    pub(super) async fn wait_for_appends(&self) -> io::Result<()> {
        let asked = self.requested.load(Ordering::Relaxed);
        self.durable.wait_for(|end| end.appended >= asked).await
    }

    /// Waits until the log is durable up to `index`.
    pub(super) async fn wait_until_durable(&self, index: u64) -> io::Result<()> {
        self.durable.wait_for(|end| end.upto >= index).await
    }

    /// Completes the queued writes, and releases the store for another handle.
    pub(super) async fn close(&self) {
        let (sender, closed) = oneshot::channel();
        if self.jobs.send(DiskOrder::Close(sender)).await.is_ok() {
            // The task drops the channel at the latest when it ends.
            drop(closed.await);
        }
    }
}

fn closed() -> io::Error {
    io::Error::other("the group's store is closed")
}

/// Serves until the store is closed or the last handle is dropped. After a failure, all further
/// writes fail: the disk holds a prefix of the requested writes.
async fn write(
    mut medium: impl Medium,
    mut orders: mpsc::Receiver<DiskOrder>,
    durable: Arc<DurableLog>,
) {
    loop {
        let first = tokio::select! {
            biased;
            first = orders.recv() => first,
            () = medium.is_due() => {
                medium.note().await;
                continue;
            }
        };
        let Some(first) = first else { return };
        let mut batch = Vec::<LogJob>::new();
        let mut writes = 0;
        let mut closing = None;
        let mut next = Some(first);
        while let Some(order) = next {
            match order {
                DiskOrder::Write(job) => {
                    writes += job.writes.len();
                    batch.push(job);
                }
                DiskOrder::Close(reply) => closing = Some(reply),
            }
            let more = writes < MAX_BATCH && closing.is_none();
            next = if more { orders.try_recv().ok() } else { None };
        }
        if durable.check().is_ok() {
            match medium.commit(&batch).await {
                Ok(()) => durable.count(&batch),
                Err(error) => {
                    tracing::warn!(%error, "the group's store takes no more");
                    durable.fail(error.to_string());
                }
            }
        }
        for reply in batch.into_iter().filter_map(|job| job.reply) {
            // The caller may be gone.
            drop(reply.send(durable.check()));
        }
        if let Some(reply) = closing {
            medium.note().await;
            drop(medium);
            durable.fail(closed().to_string());
            // The caller may be gone.
            let _gone = reply.send(());
            return;
        }
    }
}
