//! On-disk store of a Raft group. A single task does all writes, and batches those that are queued.
//!
//! The log and the state machine keep their data in memory, so the store is read only when it
//! opens. Both send their changes through a `LogDisk` handle. An append returns as soon as it is
//! queued, and the caller waits for the disk separately; every other write returns once it is
//! durable.
//!
//! In this module, a *commit* is an atomic, synced write to the local store. It has nothing to do
//! with an entry being committed by a Raft majority.

mod durable;
mod file;
pub(crate) mod format;
mod header;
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
use openraft::LogIdOptionExt as _;
use tokio::sync::{mpsc, oneshot};

use durable::DurableLog;

use super::{
    error::ConsensusError,
    types::{LogEntry, LogId, RaftId, SnapshotMeta, Vote},
};

pub(super) use purge::SnapshotOrigin;
pub(super) use quarantine::quarantine_store;
pub use store::{STORE_FORMAT, check_store};
#[cfg(test)]
pub(super) use {file::log_path, store::create_with_format};

/// Number of jobs that may be queued before openraft blocks.
const QUEUE_CAPACITY: usize = 1_024;
/// Number of writes at which a commit accepts no further jobs.
const MAX_BATCH_WRITES: usize = 4_096;

/// Change of the store.
#[derive(Clone, Debug)]
pub(super) enum LogWrite {
    /// Adds a log entry, given as its index and its encoding.
    Entry(u64, Vec<u8>),
    /// Removes the entries from this index on.
    Truncate(u64),
    /// Removes the entries up to this index.
    Purge(u64),
    /// Sets a metadata value, under a key such as `LogDisk::VOTE`.
    Meta(&'static str, Vec<u8>),
}

/// Target of commits: a store, or its substitute in tests.
pub(super) trait CommitTarget: Send + 'static {
    /// Commits all jobs or none; the writes are durable on return.
    fn commit(&mut self, batch: &[LogJob]) -> impl Future<Output = io::Result<()>> + Send;

    /// Waits until the header file is due to be synced; may be cancelled.
    fn wait_for_header_due(&self) -> impl Future<Output = ()> + Send {
        pending()
    }

    /// Syncs the header file, which records the number of commits so that their loss is noticed.
    fn sync_header(&mut self) -> impl Future<Output = ()> + Send {
        ready(())
    }
}

/// Reply channel of a job; `None` for appends, whose callers use `LogDisk::wait_for_appends`.
type WriteWaiter = Option<oneshot::Sender<Result<(), io::Error>>>;

/// Writes that are committed together.
pub(super) struct LogJob {
    pub(super) writes: Vec<LogWrite>,
    /// Set if the job appends entries that this node created as the leader. Such a write must not
    /// block the runtime, which is sending the same entries to the followers.
    is_from_leader: bool,
    reply: WriteWaiter,
}

/// Request to the writing task.
enum DiskRequest {
    Write(LogJob),
    /// Stops writing, and releases the store.
    Close(oneshot::Sender<()>),
}

/// Requests that the writing task handles in one round.
#[derive(Default)]
struct RequestBatch {
    jobs: Vec<LogJob>,
    /// Set if the store is to be closed after these jobs.
    close_reply: Option<oneshot::Sender<()>>,
}

/// Handle to the writing task; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct LogDisk {
    jobs: mpsc::Sender<DiskRequest>,
    /// Owner of the writing task.
    pub(super) tasks: TaskSet,
    durable: Arc<DurableLog>,
    /// Number of append requests.
    append_count: Arc<AtomicU64>,
    /// Index of the first entry that the snapshot on disk lacks; 0 without a snapshot.
    snapshot_end: Arc<AtomicU64>,
}

/// Content of a store, as read when the store was opened.
#[derive(Debug)]
pub(super) struct LoadedLog {
    pub(super) id: RaftId,
    pub(super) vote: Option<Vote>,
    /// Last entry that was removed from the start of the log.
    pub(super) purged: Option<LogId>,
    pub(super) entries: BTreeMap<u64, LogEntry>,
    /// Latest snapshot, with the encoded cluster state.
    pub(super) snapshot: Option<(SnapshotMeta, Vec<u8>)>,
}

impl LoadedLog {
    /// Index of the last entry, or of the last purged one.
    pub(super) fn last_index(&self) -> u64 {
        match self.entries.last_key_value() {
            Some((index, _)) => *index,
            None => self.purged.map_or(0, |id| id.index),
        }
    }
}

impl LogDisk {
    /// Key of the vote.
    pub(super) const VOTE: &str = "vote";
    /// Key of the last purged entry.
    pub(super) const PURGED: &str = "purged";
    /// Key of the snapshot.
    pub(super) const SNAPSHOT: &str = "snapshot";

    /// Opens or creates the store in the folder `path`, and reads it.
    pub(super) async fn open(path: &Path) -> Result<(Self, LoadedLog), ConsensusError> {
        let (store, loaded) = store::open(path).await?;
        let (disk, writer) = Self::serve(store, &loaded);
        disk.tasks.spawn_critical("Raft store", writer);
        Ok((disk, loaded))
    }

    /// Returns a handle to `target`, whose content is `loaded`, and the future of the writing task.
    pub(super) fn serve<M: CommitTarget>(
        target: M,
        loaded: &LoadedLog,
    ) -> (Self, impl Future<Output = ()> + Send + use<M>) {
        let (requests, queue) = mpsc::channel(QUEUE_CAPACITY);
        let durable = Arc::new(DurableLog::new(loaded.last_index()));
        let snapshot = loaded.snapshot.as_ref().and_then(|(meta, _)| meta.last_log_id);
        let snapshot_end = Arc::new(AtomicU64::new(snapshot.next_index()));

        let disk = Self {
            jobs: requests,
            tasks: TaskSet::default(),
            durable: Arc::clone(&durable),
            append_count: Arc::default(),
            snapshot_end,
        };
        (disk, run_writer(target, queue, durable))
    }

    /// Queues log entries after all earlier writes; `is_from_leader` is set if this node created
    /// them as the leader. The entries become durable later: see [`Self::wait_for_appends`].
    pub(super) async fn append(
        &self,
        entries: Vec<LogWrite>,
        is_from_leader: bool,
    ) -> io::Result<()> {
        self.durable.check()?;

        self.append_count.fetch_add(1, Ordering::Relaxed);
        let job = LogJob { writes: entries, is_from_leader, reply: None };
        self.jobs
            .send(DiskRequest::Write(job))
            .await
            .map_err(|_unsent| closed_error())
    }

    /// Writes all or none, after all earlier writes, and waits until they are durable.
    pub(super) async fn write_durable(&self, writes: Vec<LogWrite>) -> io::Result<()> {
        let (sender, result) = oneshot::channel();
        let job = LogJob { writes, is_from_leader: false, reply: Some(sender) };
        self.jobs
            .send(DiskRequest::Write(job))
            .await
            .map_err(|_unsent| closed_error())?;

        result.await.unwrap_or_else(|_| Err(closed_error()))
    }

    /// Waits until all earlier appends are durable.
    pub(super) async fn wait_for_appends(&self) -> io::Result<()> {
        let append_count = self.append_count.load(Ordering::Relaxed);
        self.durable.wait_for(|end| end.appended >= append_count).await
    }

    /// Waits until the log is durable up to `index`.
    pub(super) async fn wait_until_durable(&self, index: u64) -> io::Result<()> {
        self.durable.wait_for(|end| end.upto >= index).await
    }

    /// Returns `true` if the store accepts no more writes.
    pub(super) fn has_failed(&self) -> bool {
        self.durable.check().is_err()
    }

    /// Completes the queued writes, and releases the store for another handle.
    pub(super) async fn close(&self) {
        let (sender, closed) = oneshot::channel();
        if self.jobs.send(DiskRequest::Close(sender)).await.is_ok() {
            // The task drops the channel at the latest when it ends.
            let _ = closed.await;
        }
    }
}

fn closed_error() -> io::Error {
    io::Error::other("the Raft store is closed")
}

/// Runs the writing task until the store is closed or the last handle is dropped. Once a write has
/// failed, all later ones fail too, because they would leave a gap in the log.
async fn run_writer(
    mut target: impl CommitTarget,
    mut requests: mpsc::Receiver<DiskRequest>,
    durable: Arc<DurableLog>,
) {
    loop {
        // The header comes first, because the queue of a busy disk may never be empty.
        let first = tokio::select! {
            biased;
            () = target.wait_for_header_due() => {
                target.sync_header().await;
                continue;
            }
            first = requests.recv() => first,
        };
        let Some(first) = first else { return };
        let RequestBatch { jobs, close_reply } = collect_batch(first, &mut requests);

        if durable.check().is_ok() {
            match target.commit(&jobs).await {
                Ok(()) => durable.record_batch(&jobs),
                Err(error) => {
                    tracing::warn!(%error, "the Raft store rejects writes");
                    durable.fail(error.to_string());
                }
            }
        }

        for reply in jobs.into_iter().filter_map(|job| job.reply) {
            // The caller may be gone.
            let _ = reply.send(durable.check());
        }

        if let Some(reply) = close_reply {
            target.sync_header().await;
            // The store is released before the reply, so that the caller can open it again.
            drop(target);
            durable.fail(closed_error().to_string());
            // The caller may be gone.
            let _ = reply.send(());
            return;
        }
    }
}

/// Takes `first` and the requests queued behind it, up to `MAX_BATCH_WRITES` or a request to close.
fn collect_batch(first: DiskRequest, requests: &mut mpsc::Receiver<DiskRequest>) -> RequestBatch {
    let mut batch = RequestBatch::default();
    let mut write_count = 0;

    let mut next = Some(first);
    while let Some(request) = next {
        match request {
            DiskRequest::Write(job) => {
                write_count += job.writes.len();
                batch.jobs.push(job);
            }
            DiskRequest::Close(reply) => {
                batch.close_reply = Some(reply);
                break;
            }
        }

        if write_count >= MAX_BATCH_WRITES {
            break;
        }
        next = requests.try_recv().ok();
    }

    batch
}
