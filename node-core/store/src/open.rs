//! Opens a store, and offers the operations of an open one.

use std::{path::Path, sync::Arc, time::Duration};

use covey_core::{
    node::StoredState,
    outbox::{Expiry, StoreRecord},
};
use covey_os::task::Task;
use covey_types::{Incarnation, NodeId, Ticket, event::EventRecord};
use tokio::sync::{mpsc, oneshot, watch};

use super::{
    columns::StoredAddresses,
    error::{Damage, EventReadError, StoreError, StoreFault},
    events::Ids,
    follow::{self, FollowPosition, Followed},
    integrity,
    load::{self, load},
    query::{self, StoreEventPage, StoreEventQuery},
    recovery_file::RecoveryFileWriter,
    schema,
    sql::{
        self, ConnectOptions as _, SqliteAutoVacuum, SqliteConnectOptions, SqliteJournalMode,
        SqlitePool, SqlitePoolOptions, SqliteSynchronous,
    },
    statistics::{self, EventCheck, StoreEventStatistics},
    writer::{DatabaseFile, StoreEvent, StoreWriter, WriterJob},
};

/// Appends that wait for the writer before [`Store::append`] waits too.
const QUEUE_CAPACITY: usize = 4_096;
/// Reading connections: users read few things at a time.
const READERS: u32 = 2;
/// Number of rows that a reader buffers for the caller. With fewer, the two threads would keep
/// waking each other.
const ROWS: usize = 1_024;
/// Time that a connection waits for a lock.
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);
/// Number of 4 KiB pages in the write-ahead log before a checkpoint. A page that a burst writes
/// many times is then copied into the database only once.
const CHECKPOINT_PAGES: &str = "4096";
/// Bytes of the write-ahead log that stay on disk between two checkpoints.
const LOG_SIZE: &str = "67108864";

/// Delay of the check for damage: a starting node has other data to read first.
const CHECK_AFTER: Duration = Duration::from_secs(5);

/// End of the stored events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Edge {
    /// Before the oldest events.
    Oldest,
    /// After the newest events.
    Newest,
}

/// Open store; cheap to clone.
#[derive(Clone, Debug)]
pub struct Store {
    jobs: mpsc::Sender<WriterJob>,
    events: mpsc::Sender<StoreEvent>,
    readers: SqlitePool,
    path: Arc<Path>,
    commits: watch::Receiver<u64>,
    fault: watch::Receiver<Option<StoreFault>>,
    /// Search for damage after the start.
    _check: Arc<Task>,
}

impl Store {
    /// Opens or creates the database of node `me` at `path`, and reads the data for the start of
    /// the node. The outcomes of appends are sent to `events`, in order.
    ///
    /// # Errors
    ///
    /// See [`StoreError`].
    pub async fn open(
        path: &Path,
        me: NodeId,
        events: mpsc::Sender<StoreEvent>,
    ) -> Result<(Self, StoredState), StoreError> {
        Self::open_with(path, me, events, writing(path)).await
    }

    pub(super) async fn open_with(
        path: &Path,
        me: NodeId,
        events: mpsc::Sender<StoreEvent>,
        options: SqliteConnectOptions,
    ) -> Result<(Self, StoredState), StoreError> {
        let fail = |source| StoreError::at(path, source);
        let mut recovery_file = RecoveryFileWriter::find(path, me)?;
        check_existing(path, &recovery_file).await?;
        let mut connection = options.clone().connect().await.map_err(fail)?;
        schema::migrate(&mut connection, path).await?;
        integrity::check_all_but_events(&mut connection, path).await?;
        recovery_file.fill(&mut connection).await.map_err(fail)?;
        let loaded = load(&mut connection, path).await?;
        recovery_file.compare(path, &loaded)?;
        let ids = Ids::load(&mut connection).await.map_err(fail)?;
        let readers = SqlitePoolOptions::new()
            .max_connections(READERS)
            .min_connections(0)
            .connect_lazy_with(common(path).read_only(true).row_buffer_size(ROWS));
        let (jobs, queue) = mpsc::channel(QUEUE_CAPACITY);
        let (commits, news) = watch::channel(0);
        let (say, fault) = watch::channel(None);
        let file = DatabaseFile { connection, options, ids, recovery_file };
        let writer = StoreWriter::new(file, queue, events.clone(), commits, say);
        writer.start().map_err(|error| fail(error.into()))?;
        let check = Task::spawn(check_soon(readers.clone(), jobs.downgrade()));
        let store = Self {
            jobs,
            events,
            readers,
            path: path.into(),
            commits: news,
            fault,
            _check: Arc::new(check),
        };
        Ok((store, loaded))
    }

    /// Starts the next incarnation: its number is on disk, and was never issued before.
    ///
    /// # Errors
    ///
    /// See [`StoreError`]; the number may be used up nevertheless.
    pub async fn next_incarnation(&self) -> Result<Incarnation, StoreError> {
        let (reply, answer) = oneshot::channel();
        // A rejected job drops its reply channel here, which ends the wait below.
        drop(self.jobs.send(WriterJob::NextIncarnation(reply)).await);
        answer
            .await
            .unwrap_or(Err(sql::Error::WorkerCrashed))
            .map_err(|source| StoreError::at(&self.path, source))
    }

    /// Queues records for an atomic write after those queued before; a [`StoreEvent`] reports the
    /// outcome. Waits while the queue is full, never for a reader of the events.
    pub async fn append(&self, ticket: Ticket, records: Vec<StoreRecord>) {
        if self.jobs.send(WriterJob::Append { ticket, records }).await.is_err() {
            let reason = "the store's writer ended".to_owned();
            let _receiver_gone = self.events.try_send(StoreEvent::Failed { ticket, reason });
        }
    }

    /// Replaces the address book: a hint, written with the next commit and not acknowledged.
    pub async fn save_addresses(&self, addresses: Vec<StoredAddresses>) {
        let _writer_gone = self.jobs.send(WriterJob::Addresses(addresses)).await;
    }

    /// Returns events of `origin` from number `from` on, without gaps: at most `limit`, and not
    /// many more than a message to another node holds.
    ///
    /// # Errors
    ///
    /// See [`EventReadError`].
    pub async fn load_events(
        &self,
        origin: NodeId,
        from: u64,
        limit: u32,
    ) -> Result<Vec<Arc<EventRecord>>, EventReadError> {
        self.report_damage(query::load(&self.readers, origin, from, limit).await)
    }

    /// Returns a page of the events that match `query`.
    ///
    /// # Errors
    ///
    /// See [`EventReadError`].
    pub async fn query_events(
        &self,
        query: &StoreEventQuery,
    ) -> Result<StoreEventPage, EventReadError> {
        self.report_damage(query::page(&self.readers, query).await)
    }

    /// Returns at most `limit` events after a position.
    ///
    /// # Errors
    ///
    /// See [`EventReadError`].
    pub async fn follow_events(
        &self,
        position: &FollowPosition,
        limit: u32,
    ) -> Result<Followed, EventReadError> {
        self.report_damage(follow::follow(&self.readers, position, limit).await)
    }

    /// Returns the position before the oldest or after the newest events.
    ///
    /// # Errors
    ///
    /// See [`EventReadError`].
    pub async fn event_position(&self, edge: Edge) -> Result<FollowPosition, EventReadError> {
        self.report_damage(match edge {
            Edge::Oldest => follow::start(&self.readers).await,
            Edge::Newest => follow::end(&self.readers).await,
        })
    }

    /// Number of commits with events, as it grows.
    #[must_use]
    pub fn subscribe_events(&self) -> watch::Receiver<u64> {
        self.commits.clone()
    }

    /// Reason for rejected writes, if any.
    #[must_use]
    pub fn fault(&self) -> Option<StoreFault> {
        self.fault.borrow().clone()
    }

    /// Path of the database.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the range of stored events of each node, and their size.
    ///
    /// # Errors
    ///
    /// See [`EventReadError`].
    pub async fn event_statistics(&self) -> Result<StoreEventStatistics, EventReadError> {
        self.report_damage(statistics::statistics(&self.readers, &self.path).await)
    }

    /// Reads all stored events, and reports damage.
    ///
    /// # Errors
    ///
    /// See [`EventReadError`].
    pub async fn check_events(&self) -> Result<EventCheck, EventReadError> {
        statistics::check(&self.readers).await
    }

    /// Describes the first damage among the stored events, if any.
    #[cfg(test)]
    pub(super) async fn fault_in_events(&self) -> Option<String> {
        integrity::fault_in_events(&self.readers).await
    }

    /// Queues the removal of old events; a [`StoreEvent`] reports the outcome.
    pub async fn drop_events(&self, expiry: Expiry) {
        let _writer_gone = self.jobs.send(WriterJob::Drop(expiry)).await;
    }

    /// Reports that other members hold events of this node up to number `last`, which the database
    /// has lost. The store accepts no more writes, even after a restart.
    pub async fn report_missing_events(&self, last: u64) {
        let _writer_gone = self.jobs.send(WriterJob::Forgot { last }).await;
    }

    /// Passes a result on, and reports damage to the writer.
    fn report_damage<T>(&self, read: Result<T, EventReadError>) -> Result<T, EventReadError> {
        if let Err(error) = &read
            && let Some(fault) = error.damage()
        {
            self.on_damage(fault);
        }
        read
    }

    fn on_damage(&self, fault: String) {
        // The next reader finds the damage again.
        let _full_or_gone = self.jobs.try_send(WriterJob::Damaged(fault));
    }

    /// Waits until all jobs queued before are on disk or have failed.
    pub async fn flush(&self) {
        let (reply, answer) = oneshot::channel();
        drop(self.jobs.send(WriterJob::Flush(reply)).await);
        let _writer_gone = answer.await;
    }

    /// Waits until all jobs queued before are on disk or have failed, and closes every connection,
    /// the writing one last: SQLite then merges its log into the database. Later operations of
    /// other handles fail.
    pub async fn close(self) {
        self.readers.close().await;
        let (reply, answer) = oneshot::channel();
        drop(self.jobs.send(WriterJob::Close(reply)).await);
        let _writer_gone = answer.await;
    }
}

/// Searches all events for damage, once after the start of the node.
async fn check_soon(readers: SqlitePool, jobs: mpsc::WeakSender<WriterJob>) {
    tokio::time::sleep(CHECK_AFTER).await;
    if let Some(fault) = integrity::fault_in_events(&readers).await
        && let Some(jobs) = jobs.upgrade()
    {
        let _writer_gone = jobs.send(WriterJob::Damaged(fault)).await;
    }
}

pub(super) fn common(path: &Path) -> SqliteConnectOptions {
    SqliteConnectOptions::new()
        .filename(path)
        .busy_timeout(BUSY_TIMEOUT)
        .disable_statement_logging()
}

pub(super) fn writing(path: &Path) -> SqliteConnectOptions {
    // Set only while there are no tables: a repetition would write to a file that may be damaged.
    let is_new = path.metadata().map_or(true, |file| file.len() == 0);
    let options = common(path).create_if_missing(true);
    let options = if is_new { options.auto_vacuum(SqliteAutoVacuum::Incremental) } else { options };
    options
        .journal_mode(SqliteJournalMode::Wal)
        .synchronous(SqliteSynchronous::Full)
        .pragma("wal_autocheckpoint", CHECKPOINT_PAGES)
        .pragma("journal_size_limit", LOG_SIZE)
}

/// Checks a database before any write. A database of another format stays untouched, and one that
/// lost its content is not silently started empty. Unreadable content is reported later.
pub(super) async fn check_existing(
    path: &Path,
    recovery_file: &RecoveryFileWriter,
) -> Result<(), StoreError> {
    if !tokio::fs::try_exists(path).await.unwrap_or(false) {
        return Ok(());
    }
    let fail = |source| StoreError::at(path, source);
    let mut connection = common(path).read_only(true).connect().await.map_err(fail)?;
    let found = schema::format(&mut connection).await.map_err(fail)?;
    schema::check(path, found)?;
    if found == 0 && recovery_file.expects_database() {
        return Err(StoreError::Damaged { path: path.to_owned(), source: Damage::Gone });
    }
    if found == schema::FORMAT
        && let Ok(Ok(Some(incarnation))) = load::incarnation(&mut connection).await
        && let Ok(Ok(ranges)) = load::extents(&mut connection).await
        && recovery_file.expects_newer_data(incarnation, &ranges)
    {
        return Err(StoreError::Damaged { path: path.to_owned(), source: Damage::Older });
    }
    Ok(())
}
