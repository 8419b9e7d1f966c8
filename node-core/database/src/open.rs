//! Opens the store, and defines the handle through which the node uses it.
//!
//! Writes are queued as jobs for a single writer, which reports their outcomes as `StoreEvent`s.
//! Reads go through a small pool of read-only connections. A reader that finds damage tells the
//! writer, which then rejects all further writes.

use std::{io, path::Path, sync::Arc, time::Duration};

use covey_node_logic::{
    node::StoredState,
    outbox::{Expiry, StoreRecord},
};
use covey_os::task::{Task, spawn_blocking};
use covey_types::{Incarnation, NodeId, Ticket, Wall, event::EventRecord};
use tokio::sync::{mpsc, oneshot, watch};

use super::{
    columns::StoredAddresses,
    error::{Damage, EventReadError, StoreError, StoreFault},
    event_tail::{self, FollowPage, FollowPosition},
    events::Ids,
    integrity,
    load::{self, load},
    query::{self, StoreEventPage, StoreEventQuery},
    recovery_file::RecoveryFileWriter,
    schema,
    sql::{
        self, ConnectOptions as _, Connection as _, SqliteAutoVacuum, SqliteConnectOptions,
        SqliteConnection, SqliteJournalMode, SqlitePool, SqlitePoolOptions, SqliteSynchronous,
    },
    statistics::{self, EventCheck, StoreEventStatistics},
    upgrade,
    writer::{DatabaseFile, StoreEvent, StoreWriter, WriterJob},
};

/// Number of jobs that can be queued for the writer before [`Store::append`] has to wait.
const QUEUE_CAPACITY: usize = 4_096;
/// Number of reading connections. Few suffice, because users run few queries at a time.
const MAX_READERS: u32 = 2;
/// Number of rows that a reader buffers for the caller. With fewer, the two threads would keep
/// waking each other.
const ROW_BUFFER_SIZE: usize = 1_024;
/// Time that a connection waits for a lock.
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);
/// Number of 4 KiB pages in the write-ahead log before a checkpoint. A page that a burst writes
/// many times is then copied into the database only once.
const CHECKPOINT_PAGES: &str = "4096";
/// Bytes of the write-ahead log that stay on disk between two checkpoints.
const MAX_LOG_BYTES: &str = "67108864";

/// Delay of the check for damage, which lets a starting node read its other data first.
const CHECK_DELAY: Duration = Duration::from_secs(5);

/// One of the two ends of the stored events.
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
    /// Queue of the writer.
    jobs: mpsc::Sender<WriterJob>,
    /// Channel for the outcomes of appends; the handle uses it only after the writer has ended.
    events: mpsc::Sender<StoreEvent>,
    readers: SqlitePool,
    path: Arc<Path>,
    /// Number of commits that contained events.
    commits: watch::Receiver<u64>,
    /// Why writes currently fail; `None` while they succeed.
    fault: watch::Receiver<Option<StoreFault>>,
    /// Background task that checks the events for damage. It is aborted with the last handle.
    _check: Arc<Task>,
}

impl Store {
    /// Opens or creates the database of node `own_id` at `path`, and reads the data for the start
    /// of the node. The outcomes of appends are sent to `events`, in order.
    ///
    /// A database of an earlier format is migrated. The next start undoes the migration and all
    /// later writes, unless the caller has called [`commit_upgrade`](crate::commit_upgrade).
    ///
    /// # Errors
    ///
    /// See [`StoreError`].
    pub async fn open(
        path: &Path,
        own_id: NodeId,
        events: mpsc::Sender<StoreEvent>,
    ) -> Result<(Self, StoredState), StoreError> {
        Self::open_with(path, own_id, events, writer_options, schema::STEPS).await
    }

    /// Opens the store with the given options for its writing connection, and the migrations `steps`.
    pub(super) async fn open_with(
        path: &Path,
        own_id: NodeId,
        events: mpsc::Sender<StoreEvent>,
        options: impl FnOnce(&Path) -> SqliteConnectOptions,
        steps: &[&'static str],
    ) -> Result<(Self, StoredState), StoreError> {
        let sql_error = |source| StoreError::from_sql(path, source);
        upgrade::undo_upgrade(upgrade::folder_of(path)).map_err(|error| sql_error(error.into()))?;
        let options = options(path);

        // The first checks only read, so that a damaged or incompatible database is left unchanged.
        // They use the recovery file, which lies beside the database and records how far it had
        // got.
        let mut recovery_file = RecoveryFileWriter::find(path, own_id)?;
        let format = check_existing(path, &recovery_file).await?;

        if schema::needs_migration(format, steps) {
            tracing::info!(from = format, "migrating the database to a later format");
            upgrade::check_room(path)?;
            let database = path.to_owned();
            let result = spawn_blocking(move || upgrade::begin(&database)).await;
            let result = result.map_err(io::Error::other).flatten();
            result.map_err(|error| sql_error(error.into()))?;
        }

        let mut connection = options.clone().connect().await.map_err(sql_error)?;
        if let Err(error) = schema::migrate(&mut connection, steps).await {
            // A connection that closes in the background could delete the log that an undo restores.
            drop(connection.close().await);
            return Err(sql_error(error));
        }
        integrity::check_all_but_events(&mut connection, path).await?;

        // If a damaged database was moved aside, the new one starts with the recovery file's data.
        recovery_file.fill(&mut connection).await.map_err(sql_error)?;
        let stored_state = load(&mut connection, path).await?;
        recovery_file.verify_and_adopt(path, &stored_state)?;
        let ids = Ids::load(&mut connection).await.map_err(sql_error)?;

        let readers = SqlitePoolOptions::new()
            .max_connections(MAX_READERS)
            .min_connections(0)
            .connect_lazy_with(base_options(path).read_only(true).row_buffer_size(ROW_BUFFER_SIZE));

        let (jobs, queue) = mpsc::channel(QUEUE_CAPACITY);
        let (commits, commit_receiver) = watch::channel(0);
        let (fault_sender, fault) = watch::channel(None);
        let file = DatabaseFile { connection, options, ids, recovery_file };
        let writer = StoreWriter::new(file, queue, events.clone(), commits, fault_sender);
        writer.start().map_err(|error| sql_error(error.into()))?;

        let check = Task::spawn(check_after_start(readers.clone(), jobs.downgrade()));
        let store = Self {
            jobs,
            events,
            readers,
            path: path.into(),
            commits: commit_receiver,
            fault,
            _check: Arc::new(check),
        };
        Ok((store, stored_state))
    }

    /// Issues the next *incarnation*, the number that identifies this start of the node. On return
    /// the number is on disk, and it was never issued before.
    ///
    /// Members ignore a node that repeats a number, and a disk restored from an image has forgotten
    /// its latest numbers. The number is therefore at least `now` in milliseconds.
    ///
    /// # Errors
    ///
    /// See [`StoreError`]; the number may be used up nevertheless.
    pub async fn next_incarnation(&self, now: Wall) -> Result<Incarnation, StoreError> {
        let (reply, answer) = oneshot::channel();
        // If the writer has ended, the failed send drops the reply channel, which ends the wait
        // below.
        let _ = self.jobs.send(WriterJob::NextIncarnation(now, reply)).await;

        answer
            .await
            .unwrap_or(Err(sql::Error::WorkerCrashed))
            .map_err(|source| StoreError::from_sql(&self.path, source))
    }

    /// Queues records to be written atomically, after all records queued earlier. The outcome is
    /// reported as a [`StoreEvent`] with the same `ticket`.
    ///
    /// Waits while the queue is full, but never for the receiver of the `StoreEvent`s.
    pub async fn append(&self, ticket: Ticket, records: Vec<StoreRecord>) {
        if self.jobs.send(WriterJob::Append { ticket, records }).await.is_err() {
            let reason = "the store's writer ended".to_owned();
            let _receiver_gone = self.events.try_send(StoreEvent::Failed { ticket, reason });
        }
    }

    /// Replaces the address book. Addresses are only hints, so they are written with the next
    /// commit and not acknowledged.
    pub async fn save_addresses(&self, addresses: Vec<StoredAddresses>) {
        let _writer_gone = self.jobs.send(WriterJob::Addresses(addresses)).await;
    }

    /// Returns events of `origin` from number `from` on, without gaps: at most `limit`, and not
    /// much more than fits into one message to another node.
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
    ) -> Result<FollowPage, EventReadError> {
        self.report_damage(event_tail::follow(&self.readers, position, limit).await)
    }

    /// Returns the position before the oldest or after the newest events.
    ///
    /// # Errors
    ///
    /// See [`EventReadError`].
    pub async fn event_position(&self, edge: Edge) -> Result<FollowPosition, EventReadError> {
        self.report_damage(match edge {
            Edge::Oldest => event_tail::start(&self.readers).await,
            Edge::Newest => event_tail::end(&self.readers).await,
        })
    }

    /// Returns a receiver of the number of commits that contained events, which changes whenever
    /// new events are stored.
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

    /// Passes a result on, and reports damage to the writer.
    fn report_damage<T>(&self, result: Result<T, EventReadError>) -> Result<T, EventReadError> {
        if let Err(error) = &result
            && let Some(fault) = error.damage()
        {
            self.on_damage(fault);
        }

        result
    }

    /// Tells the writer that the database is damaged.
    pub(super) fn on_damage(&self, fault: String) {
        // The report may be dropped if the queue is full, because the next reader finds the damage
        // again.
        let _full_or_gone = self.jobs.try_send(WriterJob::Damaged(fault));
    }

    /// Waits until all jobs queued before are on disk or have failed.
    pub async fn flush(&self) {
        let (reply, answer) = oneshot::channel();
        // Both steps fail only if the writer has ended, and then there is nothing to wait for.
        let _ = self.jobs.send(WriterJob::Flush(reply)).await;
        let _ = answer.await;
    }

    /// Waits until all jobs queued before are on disk or have failed, and closes every connection.
    /// Later operations of other handles fail.
    ///
    /// The writing connection closes last, so that SQLite merges its log into the database.
    pub async fn close(self) {
        self.readers.close().await;

        let (reply, answer) = oneshot::channel();
        // Both steps fail only if the writer has ended already.
        let _ = self.jobs.send(WriterJob::Close(reply)).await;
        let _ = answer.await;
    }
}

/// Searches all events for damage, once after the start of the node.
async fn check_after_start(readers: SqlitePool, jobs: mpsc::WeakSender<WriterJob>) {
    tokio::time::sleep(CHECK_DELAY).await;

    if let Some(fault) = integrity::fault_in_events(&readers).await
        && let Some(jobs) = jobs.upgrade()
    {
        let _writer_gone = jobs.send(WriterJob::Damaged(fault)).await;
    }
}

/// Returns the options that reading and writing connections share.
pub(super) fn base_options(path: &Path) -> SqliteConnectOptions {
    SqliteConnectOptions::new()
        .filename(path)
        .busy_timeout(BUSY_TIMEOUT)
        .disable_statement_logging()
}

/// Returns the options of the writing connection, which syncs every commit.
pub(super) fn writer_options(path: &Path) -> SqliteConnectOptions {
    let mut options = base_options(path).create_if_missing(true);

    // `auto_vacuum` is set only for a new file. Setting it again would write to a file that may be
    // damaged.
    let has_content = path.metadata().is_ok_and(|file| file.len() > 0);
    if !has_content || is_unfinished(path) {
        options = options.auto_vacuum(SqliteAutoVacuum::Incremental);
    }

    options
        .journal_mode(SqliteJournalMode::Wal)
        .synchronous(SqliteSynchronous::Full)
        .pragma("wal_autocheckpoint", CHECKPOINT_PAGES)
        .pragma("journal_size_limit", MAX_LOG_BYTES)
}

/// Returns `true` if a crash has interrupted the creation of the database. SQLite uses a rollback
/// journal only until the new file is in write-ahead mode.
fn is_unfinished(path: &Path) -> bool {
    let mut journal = path.as_os_str().to_owned();
    journal.push("-journal");
    Path::new(&journal).exists()
}

/// Runs [`check_content`] on the database at `path`, if it exists, without changing its data.
pub(super) async fn check_existing(
    path: &Path,
    recovery_file: &RecoveryFileWriter,
) -> Result<i64, StoreError> {
    if !tokio::fs::try_exists(path).await.unwrap_or(false) {
        return Ok(0);
    }

    // SQLite can't read an unfinished database before it has rolled it back.
    let needs_rollback = is_unfinished(path) && !recovery_file.expects_database();
    let sql_error = |source| StoreError::from_sql(path, source);
    let mut connection = base_options(path)
        .read_only(!needs_rollback)
        .connect()
        .await
        .map_err(sql_error)?;

    let format = check_content(&mut connection, path, recovery_file).await?;

    // A migration copies the files next, and closing a file drops all locks of this process on it.
    connection.close().await.map_err(sql_error)?;
    Ok(format)
}

/// Returns the format of a database; 0 is an empty one. Fails if the format is unsupported, or if
/// the recovery file shows that it has lost data. Damaged rows are left for `load` to report.
pub(super) async fn check_content(
    connection: &mut SqliteConnection,
    path: &Path,
    recovery_file: &RecoveryFileWriter,
) -> Result<i64, StoreError> {
    let format_version = schema::format(connection)
        .await
        .map_err(|source| StoreError::from_sql(path, source))?;
    schema::check(path, format_version)?;

    let is_empty = format_version == 0;
    if is_empty && recovery_file.expects_database() {
        return Err(StoreError::Damaged { path: path.to_owned(), source: Damage::Gone });
    }

    if format_version == schema::FORMAT
        && let Ok(Some(incarnation)) = load::incarnation(connection).await
        && let Ok(ranges) = load::extents(connection).await
        && recovery_file.expects_newer_data(incarnation, &ranges)
    {
        return Err(StoreError::Damaged { path: path.to_owned(), source: Damage::Older });
    }

    Ok(format_version)
}
