//! Writing task: commits queued jobs together, and reports once they are on disk.
//!
//! `Store` queues the jobs, and the driver (the node's event loop) receives the reports. A *ticket*
//! identifies an append in its report. If the disk rejects a write, the writer keeps the records in
//! memory, adds all later records to them, and retries until the disk recovers. A damaged database
//! is never written again.

use std::{collections::VecDeque, future::pending, io, path::Path, thread, time::Duration};

use covey_node_logic::{
    event_store::Retention,
    outbox::{Expiry, StoreRecord},
};
use covey_os::{
    task::spawn_blocking,
    volume::{self, VolumeRefusal},
};
use covey_types::{Incarnation, NodeId, Ticket, Wall};
use tokio::{
    runtime,
    sync::{mpsc, oneshot, watch},
    time::{Instant, sleep_until},
};

use super::{
    columns::StoredAddresses,
    error::{BadRow, StoreFault, is_damage},
    events::Ids,
    load::{self, LoadError},
    recovery_file::RecoveryFileWriter,
    retention::{self, ExpiredEvents},
    rows::{self, RecordBatch},
    sql::{self, ConnectOptions as _, Connection as _, SqliteConnectOptions, SqliteConnection},
};

/// Maximum number of records in one commit. Larger commits gain little (measured: 225,000 rows/s at
/// 1,000). The writer never waits for a batch to fill. Records simply queue up while the previous
/// commit syncs, which takes about 1 ms.
const MAX_BATCH_RECORDS: usize = 1_000;

/// Report from the writer to the driver. Not to be confused with the cluster's events, which are
/// among the records that it writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreEvent {
    /// The records are on disk.
    Appended { ticket: Ticket },
    /// The records could not be written. The store keeps and retries them. Once the disk accepts
    /// writes again, they are reported as [`Appended`](Self::Appended) before any later records.
    Failed { ticket: Ticket, reason: String },
    /// The disk accepts writes again, and all failed records were written.
    Recovered,
    /// The disk has rejected writes for so long that the waiting records exceed their limit.
    Overrun,
    /// Old events were removed, as many as fit into one commit.
    Dropped {
        /// Number of the first remaining event, for each affected node.
        firsts: Vec<(NodeId, u64)>,
        /// Set if there may be more to remove.
        more: bool,
    },
    /// So many events were written since the last removal that it is time to remove old ones again.
    Grown,
}

/// Request to the writer.
#[derive(Debug)]
pub(super) enum WriterJob {
    Append {
        ticket: Ticket,
        records: Vec<StoreRecord>,
    },
    /// Replaces the address book.
    Addresses(Vec<StoredAddresses>),
    /// Issues the number that identifies this start of the node, given the current time.
    NextIncarnation(Wall, oneshot::Sender<Result<Incarnation, sql::Error>>),
    /// Removes old events.
    Drop(Expiry),
    /// Replies once all earlier jobs are on disk or have failed.
    Flush(oneshot::Sender<()>),
    Close(oneshot::Sender<()>),
    /// Reports damage that a reader found.
    Damaged(String),
}

/// Open database, and the recovery file beside it, which keeps what the node must not forget if the
/// database is lost.
#[derive(Debug)]
pub(super) struct DatabaseFile {
    pub(super) connection: SqliteConnection,
    /// Options of the connection, to open another one.
    pub(super) options: SqliteConnectOptions,
    pub(super) ids: Ids,
    pub(super) recovery_file: RecoveryFileWriter,
}

/// Records whose write failed, and that wait for a retry.
#[derive(Debug)]
struct UnwrittenRecords {
    /// Appends to acknowledge once `batch` is on disk.
    tickets: Vec<Ticket>,
    batch: RecordBatch,
    /// Reason for the latest failure.
    reason: String,
    retry_at: Instant,
}

/// State of the writing task.
#[derive(Debug)]
pub(super) struct StoreWriter {
    file: DatabaseFile,
    jobs: mpsc::Receiver<WriterJob>,
    /// Channel for reports to the driver.
    events: mpsc::Sender<StoreEvent>,
    /// Reports that wait for space in `events`. The writer must not block on that channel, because
    /// the driver may be blocked on `jobs` at the same time.
    waiting_reports: VecDeque<StoreEvent>,
    /// Records that wait for the disk.
    unwritten: Option<UnwrittenRecords>,
    /// Description of the damage, once the database is found damaged. All later appends fail.
    damage: Option<String>,
    /// Reason for rejected writes, for users.
    fault: watch::Sender<Option<StoreFault>>,
    /// Size limit of the events, in bytes.
    size_limit: u64,
    /// Bytes of events that were written since the last removal.
    growth: u64,
    /// Counts the commits with events, for subscribers.
    commits: watch::Sender<u64>,
}

impl StoreWriter {
    /// A removal is triggered when the events have grown by their size limit divided by this
    /// number.
    const GROWTH_DIVISOR: u64 = 32;

    /// Interval between two attempts to write to a disk that rejects writes.
    const RETRY_INTERVAL: Duration = Duration::from_secs(1);
    /// Maximum number of events that may wait for the disk. They take about 100 MiB of memory.
    const MAX_UNWRITTEN_EVENTS: usize = 200_000;

    pub(super) fn new(
        file: DatabaseFile,
        jobs: mpsc::Receiver<WriterJob>,
        events: mpsc::Sender<StoreEvent>,
        commits: watch::Sender<u64>,
        fault: watch::Sender<Option<StoreFault>>,
    ) -> Self {
        Self {
            file,
            jobs,
            events,
            waiting_reports: VecDeque::new(),
            unwritten: None,
            damage: None,
            fault,
            size_limit: Retention::default().bytes,
            growth: 0,
            commits,
        }
    }

    /// Runs the writer on a separate thread until the store is closed or its last handle is
    /// dropped, and all queued jobs are on disk.
    ///
    /// Encoding rows takes half as long as storing them. On a separate thread, that work does not
    /// delay the tasks of the node.
    pub(super) fn start(self) -> io::Result<()> {
        let runtime = runtime::Builder::new_current_thread().enable_time().build()?;
        thread::Builder::new()
            .name("store".to_owned())
            .spawn(move || runtime.block_on(self.run()))?;
        Ok(())
    }

    async fn run(mut self) {
        let mut close_reply = None;
        while let Some(job) = self.next_job().await {
            // Appends are committed in batches. Any other job ends the batch, and is handled here.
            let control_job = self.write_queued(job).await;
            match control_job {
                Some(WriterJob::NextIncarnation(now, reply)) => {
                    let next = self.next_incarnation(now).await;
                    let _caller_gone = reply.send(next);
                }
                Some(WriterJob::Flush(reply)) => {
                    let _caller_gone = reply.send(());
                }
                Some(WriterJob::Drop(expiry)) => self.drop_events(expiry).await,
                Some(WriterJob::Close(reply)) => {
                    close_reply = Some(reply);
                    break;
                }
                Some(WriterJob::Damaged(fault)) => self.on_damage(fault),
                Some(WriterJob::Append { .. } | WriterJob::Addresses(_)) | None => {}
            }
        }

        // This is the last chance for records that are still unwritten.
        self.retry().await;
        self.update_recovery_file().await;

        // From here on, the queue is closed for all handles.
        drop(self.jobs);
        if let Err(error) = self.file.connection.close().await {
            tracing::warn!(%error, "store did not close cleanly");
        }
        if let Some(reply) = close_reply {
            let _caller_gone = reply.send(());
        }

        for event in self.waiting_reports {
            if self.events.send(event).await.is_err() {
                break;
            }
        }
    }

    /// Commits `first` and the appends queued behind it, or defers them while the disk rejects
    /// writes. Returns the first job that cannot be batched, if there is one.
    async fn write_queued(&mut self, first: WriterJob) -> Option<WriterJob> {
        let mut tickets = Vec::new();

        // Records must reach the disk in order, so new ones wait behind those that failed.
        if let Some(mut unwritten) = self.unwritten.take() {
            let control_job = self.collect(first, &mut tickets, &mut unwritten.batch);
            self.defer_records(unwritten, tickets);
            return control_job;
        }

        let mut batch = RecordBatch::default();
        let control_job = self.collect(first, &mut tickets, &mut batch);
        self.commit(tickets, batch).await;
        control_job
    }

    /// Waits for the next job. Meanwhile retries failed writes, updates the recovery file when due,
    /// and sends waiting reports.
    async fn next_job(&mut self) -> Option<WriterJob> {
        loop {
            let now = Instant::now();
            if self
                .unwritten
                .as_ref()
                .is_some_and(|unwritten| unwritten.retry_at <= now)
            {
                self.retry().await;
            }
            if self.file.recovery_file.due().is_some_and(|at| at <= now) {
                self.update_recovery_file().await;
            }

            let deadline = self.next_deadline();
            let timer = async {
                match deadline {
                    Some(at) => sleep_until(at).await,
                    None => pending().await,
                }
            };

            let has_reports = !self.waiting_reports.is_empty();
            tokio::select! {
                () = timer => {}
                permit = self.events.reserve(), if has_reports => match permit {
                    Ok(permit) => {
                        if let Some(event) = self.waiting_reports.pop_front() {
                            permit.send(event);
                        }
                    }
                    Err(_receiver_gone) => self.waiting_reports.clear(),
                },
                job = self.jobs.recv() => return job,
            }
        }
    }

    /// Returns the time of the next retry or update of the recovery file, whichever is earlier.
    fn next_deadline(&self) -> Option<Instant> {
        let update_at = self.file.recovery_file.due();
        let Some(unwritten) = &self.unwritten else {
            return update_at;
        };

        match update_at {
            Some(update_at) => Some(update_at.min(unwritten.retry_at)),
            None => Some(unwritten.retry_at),
        }
    }

    /// Adds `first` and the appends queued behind it to `batch`. Returns the first job that cannot
    /// be batched, if there is one.
    fn collect(
        &mut self,
        first: WriterJob,
        tickets: &mut Vec<Ticket>,
        batch: &mut RecordBatch,
    ) -> Option<WriterJob> {
        let mut count = 0;
        let mut next = Some(first);
        while let Some(job) = next {
            match job {
                WriterJob::Append { ticket, records } => {
                    count += records.len();
                    tickets.push(ticket);
                    for record in records {
                        batch.add(record);
                    }
                }
                WriterJob::Addresses(addresses) => batch.set_addresses(addresses),
                WriterJob::NextIncarnation(..)
                | WriterJob::Drop(_)
                | WriterJob::Flush(_)
                | WriterJob::Close(_)
                | WriterJob::Damaged(_) => return Some(job),
            }

            next = if count < MAX_BATCH_RECORDS {
                self.jobs.try_recv().ok()
            } else {
                None
            };
        }

        None
    }

    /// Writes `batch` and acknowledges its appends. After a failure, keeps the batch for a retry.
    async fn commit(&mut self, tickets: Vec<Ticket>, batch: RecordBatch) {
        if !batch.is_empty() {
            match self.write(&batch).await {
                Ok(size) => self.on_written(size, &batch),
                Err(error) => {
                    let reason = self.publish_failure(&error).await;
                    let retry_at = Instant::now() + Self::RETRY_INTERVAL;
                    // `defer_records` adds the tickets, after it has reported them as failed.
                    let unwritten =
                        UnwrittenRecords { tickets: Vec::new(), batch, reason, retry_at };
                    self.defer_records(unwritten, tickets);
                    return;
                }
            }
        }

        for ticket in tickets {
            self.waiting_reports.push_back(StoreEvent::Appended { ticket });
        }
        self.send_reports();
    }

    /// Keeps records that cannot be written, and reports the failure of their appends.
    fn defer_records(&mut self, mut unwritten: UnwrittenRecords, tickets: Vec<Ticket>) {
        for &ticket in &tickets {
            let reason = unwritten.reason.clone();
            self.waiting_reports.push_back(StoreEvent::Failed { ticket, reason });
        }
        if unwritten.batch.event_count() > Self::MAX_UNWRITTEN_EVENTS {
            self.waiting_reports.push_back(StoreEvent::Overrun);
        }

        unwritten.tickets.extend(tickets);
        self.unwritten = Some(unwritten);
        self.send_reports();
    }

    /// Retries the waiting records on a new connection: after a failure of the disk, the state of
    /// the old connection is undefined.
    async fn retry(&mut self) {
        let Some(mut unwritten) = self.unwritten.take() else {
            return;
        };

        match self.reopen_and_write(&unwritten.batch).await {
            Ok(size) => {
                tracing::info!("the store accepts writes again");
                self.on_written(size, &unwritten.batch);

                for ticket in unwritten.tickets {
                    self.waiting_reports.push_back(StoreEvent::Appended { ticket });
                }
                self.waiting_reports.push_back(StoreEvent::Recovered);
                self.fault.send_replace(None);
                self.send_reports();
            }
            Err(error) => {
                unwritten.reason = self.publish_failure(&error).await;
                unwritten.retry_at = Instant::now() + Self::RETRY_INTERVAL;
                self.unwritten = Some(unwritten);
            }
        }
    }

    /// Writes `batch` on a new connection, and returns the approximate size of its events in bytes.
    async fn reopen_and_write(&mut self, batch: &RecordBatch) -> Result<u64, sql::Error> {
        self.ensure_undamaged()?;
        self.probe()
            .await
            .map_err(|refusal| sql::Error::Io(io::Error::other(refusal)))?;

        let mut connection = self.file.options.connect().await?;
        // Ids that the failed transaction assigned were rolled back with it.
        self.file.ids = Ids::load(&mut connection).await?;
        self.file.connection = connection;
        self.write(batch).await
    }

    fn ensure_undamaged(&self) -> Result<(), sql::Error> {
        match &self.damage {
            Some(fault) => Err(sql::Error::Protocol(fault.clone())),
            None => Ok(()),
        }
    }

    /// Stops all writes to a damaged database.
    fn on_damage(&mut self, fault: String) {
        if self.damage.is_none() {
            tracing::error!(fault, "the database is damaged");
            self.fault
                .send_replace(Some(StoreFault::Damaged { reason: fault.clone() }));
            self.damage = Some(fault);
        }
    }

    /// Updates the recovery file. After a failure, the next event triggers the update again.
    async fn update_recovery_file(&mut self) {
        if let Err(error) = self.file.recovery_file.record_last_event().await {
            tracing::debug!(%error, "cannot record the event count of the database");
        }
    }

    /// Tests whether the volume of the database accepts writes.
    async fn probe(&self) -> Result<(), VolumeRefusal> {
        let folder = self
            .file
            .options
            .get_filename()
            .parent()
            .unwrap_or(Path::new("."))
            .to_owned();
        let result = spawn_blocking(move || volume::probe(&folder)).await;
        result.unwrap_or_else(|error| Err(VolumeRefusal::Fails { reason: error.to_string() }))
    }

    /// Determines why a write failed, publishes the reason as the fault of the store, and returns
    /// it. Logs only the first failure of a series.
    async fn publish_failure(&mut self, error: &sql::Error) -> String {
        if is_damage(error) {
            self.on_damage(error.to_string());
        }
        if let Some(fault) = &self.damage {
            return format!("the database is damaged: {fault}");
        }

        // A probe of the volume may name the cause more precisely than SQLite does.
        let refusal = match self.probe().await {
            Err(refusal) => refusal,
            Ok(()) => VolumeRefusal::Fails { reason: error.to_string() },
        };
        let reason = refusal.to_string();

        let previous_fault = self.fault.send_replace(Some(StoreFault::Refused(refusal)));
        if previous_fault.is_none() {
            tracing::error!(%error, reason, "store rejects writes");
        }

        reason
    }

    /// Accounts for a committed batch with `size` bytes of events, and wakes the subscribers.
    fn on_written(&mut self, size: u64, batch: &RecordBatch) {
        self.add_growth(size);
        if batch.has_events() {
            self.commits.send_modify(|commits| *commits += 1);
        }
    }

    /// Sends the waiting reports, as far as there is space.
    fn send_reports(&mut self) {
        while let Some(event) = self.waiting_reports.pop_front() {
            if let Err(error) = self.events.try_send(event) {
                self.waiting_reports.push_front(error.into_inner());
                break;
            }
        }
    }

    /// Writes `batch` in one transaction, and returns the approximate size of its events in bytes.
    async fn write(&mut self, batch: &RecordBatch) -> Result<u64, sql::Error> {
        self.ensure_undamaged()?;
        let DatabaseFile { connection, ids, recovery_file, .. } = &mut self.file;
        recovery_file.prepare(batch).await.map_err(sql::Error::Io)?;

        let mut transaction = connection.begin().await?;
        let size = batch.write(ids, &mut transaction).await?;
        transaction.commit().await?;

        recovery_file.on_written(batch);
        Ok(size)
    }

    /// Adds `size` bytes to the growth, and reports `Grown` when the growth first exceeds its
    /// threshold.
    fn add_growth(&mut self, size: u64) {
        let threshold = self.size_limit / Self::GROWTH_DIVISOR;
        let previous_growth = self.growth;
        self.growth = previous_growth.saturating_add(size);

        if previous_growth <= threshold && self.growth > threshold {
            self.waiting_reports.push_back(StoreEvent::Grown);
        }
    }

    /// Removes old events. A failure is only logged, and does not stop writes.
    async fn drop_events(&mut self, expiry: Expiry) {
        // The growth that triggers the next removal is counted from here.
        self.size_limit = expiry.bytes;
        self.growth = 0;

        let mut expired = ExpiredEvents::default();
        let accepts_writes = self.unwritten.is_none() && self.damage.is_none();
        if accepts_writes {
            match retention::expire(&mut self.file.connection, expiry).await {
                Ok(removed) => expired = removed,
                Err(error) => tracing::warn!(%error, "old events cannot be dropped"),
            }
        }

        let ExpiredEvents { firsts, more } = expired;
        self.waiting_reports.push_back(StoreEvent::Dropped { firsts, more });
        self.send_reports();
    }

    /// Stores and returns the number of this start: above the last number, and at least `now`.
    async fn next_incarnation(&mut self, now: Wall) -> Result<Incarnation, sql::Error> {
        self.ensure_undamaged()?;

        let mut transaction = self.file.connection.begin().await?;
        let last = match load::incarnation(&mut transaction).await {
            Ok(last) => last.unwrap_or_default(),
            Err(LoadError::Sql(error)) => return Err(error),
            Err(LoadError::Row(BadRow(table))) => {
                return Err(sql::Error::Protocol(format!("a bad row of {table}")));
            }
        };

        let next = Incarnation(last.0.saturating_add(1).max(now.0));
        let value = next.0.to_be_bytes().to_vec();
        rows::write_single(rows::INCARNATION, value, &mut transaction).await?;
        transaction.commit().await?;

        // The recovery file is written second, because a database that is older than this file
        // counts as damaged.
        self.file
            .recovery_file
            .record_incarnation(next)
            .await
            .map_err(sql::Error::Io)?;
        Ok(next)
    }
}
