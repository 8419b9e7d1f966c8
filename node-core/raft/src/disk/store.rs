//! Raft store in fjall, an embedded key-value store that needs one synced append per commit.
//!
//! A *commit* here is an atomic write to the local disk. The rest of the node uses SQLite, but that
//! takes twice as long per commit, and every proposal waits for a majority of the voters to finish
//! one. See `docs/decisions/0016-raft-log-in-fjall.md`.
//!
//! Raft is only safe if a member never forgets a vote or an acknowledged entry. Opening a store
//! therefore checks fjall's journal, a checksum of the whole content, and a separate header file.

use std::{
    collections::BTreeMap,
    fs, io,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use covey_os::{entropy, task::spawn_blocking};
use covey_types::wire;
use fjall::{Database, Keyspace, KeyspaceCreateOptions, PersistMode};
use serde::de::DeserializeOwned;

use super::{
    CommitTarget, LoadedLog, LogDisk, LogJob, LogWrite,
    checksum::StoreChecksum,
    header::{OpenStoreHeader, StoreHeader, header_path},
    journal,
};
use crate::{
    error::ConsensusError,
    types::{LogEntry, RaftId},
};

/// Store formats that we can read; we write the last one. Add a format whenever Covey begins to
/// store data that older versions must not read, such as a new kind of entry.
const FORMATS: RangeInclusive<u32> = 17..=17;
/// Memory for unsorted data and for cached blocks. It can be small, because the content is read
/// only once, when the store opens.
const MEMTABLE_BYTES: u64 = 4 * 1024 * 1024;
const CACHE_BYTES: u64 = 1024 * 1024;
/// Size limit of all journals; the minimum that fjall allows.
const MAX_JOURNAL_BYTES: u64 = 64 * 1024 * 1024;
/// Attempts to open a store that this process is still closing, and the pause between them.
const OPEN_ATTEMPTS: usize = 50;
const OPEN_RETRY_PAUSE: Duration = Duration::from_millis(20);
/// File that is in the folder of a store only while the store is being created.
const CREATION_MARKER: &str = "unfinished";

/// Size in bytes above which the metadata of a commit, in practice a snapshot, counts as large.
const LARGE_COMMIT_BYTES: usize = 256 * 1024;

/// Store of a Raft group.
pub(super) struct RaftStore {
    tables: RaftTables,
    id: RaftId,
    sum: StoreChecksum,
    /// Number of commits since the store was created.
    commits: u64,
    header_file: OpenStoreHeader,
    /// Until this time, commits run on a blocking thread, because the disk has recently stalled.
    slow_disk_until: Instant,
}

/// Keyspaces of fjall; clones share them.
#[derive(Clone)]
struct RaftTables {
    database: Database,
    /// Entries by their big-endian index.
    log: Keyspace,
    /// Vote, snapshot and other single values, under the keys that `LogDisk` defines.
    meta: Keyspace,
}

/// Store that was just opened, with its content and the format in which it was found.
struct OpenedStore {
    store: RaftStore,
    loaded: LoadedLog,
    format: u32,
}

/// Opens or creates the store in the folder `path`, and reads it.
pub(super) async fn open(path: &Path) -> Result<(RaftStore, LoadedLog), ConsensusError> {
    open_as(path, FORMATS).await
}

/// Opens a store in one of `formats`, and retries for a while if the store is still locked.
async fn open_as(
    path: &Path,
    formats: RangeInclusive<u32>,
) -> Result<(RaftStore, LoadedLog), ConsensusError> {
    let mut attempts = 0;
    loop {
        let folder = path.to_owned();
        let formats = formats.clone();
        let joined = spawn_blocking(move || RaftStore::open(&folder, &formats)).await;
        // fjall may panic on a corrupt store.
        let result = joined.map_err(|error| match error.try_into_panic() {
            Ok(_) => ConsensusError::ReadPanicked { path: path.to_owned() },
            Err(error) => ConsensusError::Thread(error.into()),
        })?;

        match result {
            Err(ConsensusError::Disk { source: fjall::Error::Locked, .. })
                if attempts < OPEN_ATTEMPTS =>
            {
                attempts += 1;
                tokio::time::sleep(OPEN_RETRY_PAUSE).await;
            }
            result => return result,
        }
    }
}

impl RaftStore {
    /// Opens the store. If it has an older format, it is backed up and then upgraded to the latest.
    fn open(
        path: &Path,
        formats: &RangeInclusive<u32>,
    ) -> Result<(Self, LoadedLog), ConsensusError> {
        let latest_format = *formats.end();
        let OpenedStore { store, loaded, format } = Self::open_without_upgrade(path, formats)?;
        if format == latest_format {
            return Ok((store, loaded));
        }

        // The store is closed, so that its files do not change while they are copied.
        drop(store);
        back_up(path, &backup_path(path, format)).map_err(io_error(path))?;

        let OpenedStore { mut store, loaded, .. } = Self::open_without_upgrade(path, formats)?;
        store.set_format(latest_format).map_err(disk_error(path))?;
        tracing::info!(from = format, to = latest_format, "upgraded the format of the Raft store");
        Ok((store, loaded))
    }

    /// Opens and reads the store without upgrading its format.
    fn open_without_upgrade(
        path: &Path,
        formats: &RangeInclusive<u32>,
    ) -> Result<OpenedStore, ConsensusError> {
        // The journal is checked first, because opening the store discards its unreadable part.
        if !is_unfinished(path) && journal::is_damaged(path).map_err(io_error(path))? {
            return Err(ConsensusError::Torn { path: path.to_owned() });
        }

        // If the store was quarantined, or removed by a user, we create a new one. The old header
        // has to go, or the new store would look as if it had lost its data.
        if !path.exists() && header_path(path).exists() {
            fs::remove_file(header_path(path)).map_err(io_error(path))?;
        }

        // `id`, `sum` and `commits` are placeholders until `load` sets them.
        let mut store = Self {
            tables: RaftTables::open_or_create(path).map_err(disk_error(path))?,
            id: 0,
            sum: StoreChecksum::default(),
            commits: 0,
            header_file: OpenStoreHeader::for_store(path),
            slow_disk_until: Instant::now(),
        };

        let format = store.read_format(path, formats)?;
        let loaded = store.load(path)?;
        Ok(OpenedStore { store, loaded, format })
    }

    /// Reads and verifies the content, and sets the id, the checksum and the number of commits.
    fn load(&mut self, path: &Path) -> Result<LoadedLog, ConsensusError> {
        let mut entries = BTreeMap::new();
        for row in self.tables.log.iter() {
            let bytes = row.value().map_err(disk_error(path))?;
            let entry: LogEntry = decode(path, "an entry", &bytes)?;
            self.sum.record_entry(entry.log_id.index, Some(&bytes));
            entries.insert(entry.log_id.index, entry);
        }

        let is_contiguous = entries
            .keys()
            .zip(entries.keys().skip(1))
            .all(|(index, next)| index + 1 == *next);
        if !is_contiguous {
            return Err(ConsensusError::Gap { path: path.to_owned() });
        }

        let header = self.read_or_create_header(path)?;
        self.verify_checksum(path)?;
        if self.commits < header.commits {
            return Err(ConsensusError::CutOff { path: path.to_owned() });
        }

        Ok(LoadedLog {
            id: header.id,
            vote: self.read_meta(path, "the vote", LogDisk::VOTE)?,
            purged: self.read_meta(path, "the start of the log", LogDisk::PURGED)?,
            entries,
            snapshot: self.read_meta(path, "the snapshot", LogDisk::SNAPSHOT)?,
        })
    }

    /// Compares the checksum of the content with the stored one, and reads the number of commits.
    fn verify_checksum(&mut self, path: &Path) -> Result<(), ConsensusError> {
        for row in self.tables.meta.iter() {
            let (key, bytes) = row.into_inner().map_err(disk_error(path))?;
            if *key != *LogDisk::SUM.as_bytes() {
                self.sum.record_meta(&key, &bytes);
            }
        }

        let Some(bytes) = self.tables.meta.get(LogDisk::SUM).map_err(disk_error(path))? else {
            // A new store has no checksum yet.
            return self
                .write_meta(LogDisk::SUM, &self.checksum_and_commits())
                .map_err(disk_error(path));
        };

        // Older stores have only a checksum.
        let (sum, commits) = wire::take::<u64>(&bytes).map_err(|source| {
            ConsensusError::Damaged { path: path.to_owned(), what: "the sum", source }
        })?;
        self.commits = wire::from_bytes(commits).unwrap_or(0);

        if sum == self.sum.total() {
            Ok(())
        } else {
            Err(ConsensusError::ChecksumMismatch { path: path.to_owned() })
        }
    }

    /// Checksum of the content, and number of commits.
    fn checksum_and_commits(&self) -> (u64, u64) {
        (self.sum.total(), self.commits)
    }

    /// Reads the store's Raft id, or draws a random one for a new store, and returns the header.
    /// Writes a new header file if it is missing or belongs to another store.
    fn read_or_create_header(&mut self, path: &Path) -> Result<StoreHeader, ConsensusError> {
        let header = self.header_file.read().map_err(io_error(path))?;

        self.id = match self.read_meta(path, "the number", LogDisk::ID)? {
            Some(id) => id,
            // The header is written after the id, so this store once had an id.
            None if header.is_some() => {
                return Err(ConsensusError::Emptied { path: path.to_owned() });
            }
            None => {
                let id = u64::from_be_bytes(entropy::bytes()?);
                self.write_meta(LogDisk::ID, &id).map_err(disk_error(path))?;
                id
            }
        };

        if let Some(header) = header
            && header.id == self.id
        {
            return Ok(header);
        }

        let new_header = StoreHeader { id: self.id, commits: 0 };
        self.header_file.write(new_header).map_err(io_error(path))?;
        Ok(new_header)
    }

    /// Returns the format of the store, or fails if this version cannot read it. A new store gets
    /// the latest format.
    fn read_format(
        &self,
        path: &Path,
        formats: &RangeInclusive<u32>,
    ) -> Result<u32, ConsensusError> {
        let latest_format = *formats.end();
        match self.read_meta(path, "the format", LogDisk::FORMAT)? {
            Some(stored_format) if formats.contains(&stored_format) => Ok(stored_format),
            None if self.tables.meta.is_empty().map_err(disk_error(path))? => {
                self.write_meta(LogDisk::FORMAT, &latest_format)
                    .map_err(disk_error(path))?;
                Ok(latest_format)
            }
            stored_format => Err(ConsensusError::Format {
                path: path.to_owned(),
                // A store with content but without a format counts as the first format.
                found: stored_format.unwrap_or(1),
                known: latest_format,
            }),
        }
    }

    /// Sets the format: versions that do not know it refuse the store from then on.
    fn set_format(&mut self, format: u32) -> fjall::Result<()> {
        let bytes = wire::to_bytes(&format).map_err(io::Error::other)?;
        let writes = vec![LogWrite::Meta(LogDisk::FORMAT, bytes)];
        let job = LogJob { writes, is_from_leader: false, reply: None };

        let changes = self.merge_writes(&[job])?;
        self.tables.commit(changes)
    }

    /// Reads the metadata value under `key`; `what` names the value in errors.
    fn read_meta<T: DeserializeOwned>(
        &self,
        path: &Path,
        what: &'static str,
        key: &str,
    ) -> Result<Option<T>, ConsensusError> {
        match self.tables.meta.get(key).map_err(disk_error(path))? {
            Some(bytes) => Ok(Some(decode(path, what, &bytes)?)),
            None => Ok(None),
        }
    }

    /// Writes a metadata value durably while the store opens, without updating the checksum.
    fn write_meta(&self, key: &str, value: &impl serde::Serialize) -> fjall::Result<()> {
        let bytes = wire::to_bytes(value).map_err(io::Error::other)?;
        self.tables.meta.insert(key, bytes)?;
        self.tables.database.persist(PersistMode::SyncAll)
    }

    /// Merges the writes of a commit into one change per key, because fjall does not order the
    /// writes within a batch. Also updates the checksum and the number of commits.
    fn merge_writes(&mut self, batch: &[LogJob]) -> fjall::Result<StoreChanges> {
        let mut changes = StoreChanges::default();
        for write in batch.iter().flat_map(|job| &job.writes) {
            match write {
                LogWrite::Entry(index, bytes) => {
                    changes.log.insert(*index, Some(bytes.clone()));
                }
                LogWrite::Truncate(from) => {
                    self.remove_entries(*from, u64::MAX, &mut changes.log)?;
                }
                LogWrite::Purge(upto) => self.remove_entries(0, *upto, &mut changes.log)?,
                LogWrite::Meta(key, bytes) => {
                    changes.meta.insert(*key, bytes.clone());
                }
            }
        }

        for (index, bytes) in &changes.log {
            self.sum.record_entry(*index, bytes.as_deref());
        }
        for (key, bytes) in &changes.meta {
            self.sum.record_meta(key.as_bytes(), bytes);
        }

        self.commits += 1;
        let sum_bytes = wire::to_bytes(&self.checksum_and_commits()).map_err(io::Error::other)?;
        changes.meta.insert(LogDisk::SUM, sum_bytes);
        Ok(changes)
    }

    /// Marks the entries `first..=last` as removed, both those in `log` and those on disk.
    fn remove_entries(&self, first: u64, last: u64, log: &mut LogChanges) -> fjall::Result<()> {
        for (_, value) in log.range_mut(first..=last) {
            *value = None;
        }

        for row in self.tables.log.range(first.to_be_bytes()..=last.to_be_bytes()) {
            let key = row.key()?;
            let index = <[u8; 8]>::try_from(&*key).map_err(io::Error::other)?;
            log.insert(u64::from_be_bytes(index), None);
        }

        Ok(())
    }
}

/// Returns `true` if the creation of the store has not ended. Such a store has no content, because
/// its header is written before the first commit.
fn is_unfinished(path: &Path) -> bool {
    path.join(CREATION_MARKER).exists() && !header_path(path).exists()
}

impl RaftTables {
    /// Starts over if a crash has interrupted the creation, which fjall can't resume.
    fn open_or_create(path: &Path) -> fjall::Result<Self> {
        let marker = path.join(CREATION_MARKER);
        let is_interrupted = is_unfinished(path);
        let create = || -> fjall::Result<Self> {
            fs::create_dir_all(path)?;
            fs::write(&marker, "")?;
            covey_os::folder::sync(path)?;
            Self::open(path)
        };

        let opened = if path.exists() { Self::open(path) } else { create() };
        let tables = match opened {
            Err(error) if is_interrupted && !matches!(error, fjall::Error::Locked) => {
                fs::remove_dir_all(path)?;
                create()?
            }
            opened => opened?,
        };

        if marker.exists() {
            fs::remove_file(&marker)?;
            // After a power loss, the marker must not come back beside real data.
            covey_os::folder::sync(path)?;
        }
        Ok(tables)
    }

    fn open(path: &Path) -> fjall::Result<Self> {
        let database = Database::builder(path)
            .worker_threads(1)
            .cache_size(CACHE_BYTES)
            .max_journaling_size(MAX_JOURNAL_BYTES)
            .open()?;

        let options = || KeyspaceCreateOptions::default().max_memtable_size(MEMTABLE_BYTES);
        let log = database.keyspace("log", options)?;
        let meta = database.keyspace("facts", options)?;
        Ok(Self { database, log, meta })
    }

    fn commit(&self, changes: StoreChanges) -> fjall::Result<()> {
        let mut writes = self.database.batch().durability(Some(PersistMode::SyncData));
        for (index, value) in changes.log {
            match value {
                Some(bytes) => writes.insert(&self.log, index.to_be_bytes(), bytes),
                None => writes.remove(&self.log, index.to_be_bytes()),
            }
        }

        for (key, bytes) in changes.meta {
            writes.insert(&self.meta, key, bytes);
        }

        writes.commit()
    }
}

impl CommitTarget for RaftStore {
    /// A follower's small batch is written on the current thread, because waking another thread
    /// would take as long as the write. We use a blocking thread only where holding up the runtime
    /// would hurt: on the leader, for a snapshot, or if the disk has recently stalled.
    async fn commit(&mut self, batch: &[LogJob]) -> io::Result<()> {
        let changes = self.merge_writes(batch).map_err(io::Error::other)?;

        let is_large = changes.meta.values().map(Vec::len).sum::<usize>() > LARGE_COMMIT_BYTES;
        let started_at = Instant::now();
        let is_from_leader = batch.iter().any(|job| job.is_from_leader);
        let is_disk_slow = started_at < self.slow_disk_until;

        let result = if is_from_leader || is_large || is_disk_slow {
            let tables = self.tables.clone();
            let result = spawn_blocking(move || tables.commit(changes)).await;
            result.map_err(io::Error::other)?
        } else {
            self.tables.commit(changes)
        };

        // A large commit is slow on any disk, so it is no sign of a stall.
        if !is_large {
            let penalty = stall_penalty(started_at.elapsed());
            self.slow_disk_until = self.slow_disk_until.max(Instant::now() + penalty);
        }

        result.map_err(io::Error::other)?;
        self.header_file
            .schedule_write(StoreHeader { id: self.id, commits: self.commits });
        Ok(())
    }

    async fn wait_for_header_due(&self) {
        self.header_file.wait_until_due().await;
    }

    async fn write_header(&mut self) {
        self.header_file.flush().await;
    }
}

/// Returns how long commits stay off the runtime's thread after one that took `commit_time`.
///
/// The penalty grows quadratically: 4 ms after a commit of 2 ms, but 1,000 s after a commit of 1 s.
/// So even a disk that keeps stalling blocks the runtime for only one second in a thousand.
fn stall_penalty(commit_time: Duration) -> Duration {
    commit_time.saturating_mul(u32::try_from(commit_time.as_millis()).unwrap_or(u32::MAX))
}

/// Path of the backup that is made before a format upgrade. An older Covey can still open it.
fn backup_path(path: &Path, format: u32) -> PathBuf {
    path.with_extension(format!("format-{format}"))
}

/// Copies a closed store to `copy` atomically, replacing an earlier copy.
fn back_up(path: &Path, copy: &Path) -> io::Result<()> {
    let partial = copy.with_extension("partial");
    if partial.exists() {
        covey_os::folder::remove(&partial)?;
    }
    copy_folder(path, &partial)?;

    if copy.exists() {
        covey_os::folder::remove(copy)?;
    }
    fs::rename(partial, copy)
}

fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;

    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_folder(&entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), target)?;
        }
    }

    Ok(())
}

/// Changes of log entries by index; `None` removes the entry.
type LogChanges = BTreeMap<u64, Option<Vec<u8>>>;

/// Changes of one commit to the log entries and to the metadata.
#[derive(Default)]
struct StoreChanges {
    log: LogChanges,
    meta: BTreeMap<&'static str, Vec<u8>>,
}

/// Returns a function that wraps an error of fjall for the store at `path`.
fn disk_error(path: &Path) -> impl FnOnce(fjall::Error) -> ConsensusError {
    let path: PathBuf = path.to_owned();
    move |source| ConsensusError::Disk { path, source }
}

/// Returns a function that wraps an error of the operating system for the store at `path`.
fn io_error(path: &Path) -> impl FnOnce(io::Error) -> ConsensusError {
    let path = path.to_owned();
    move |error| ConsensusError::Disk { path, source: fjall::Error::Io(error) }
}

fn decode<T: DeserializeOwned>(
    path: &Path,
    what: &'static str,
    bytes: &[u8],
) -> Result<T, ConsensusError> {
    wire::from_bytes(bytes).map_err(|source| ConsensusError::Damaged {
        path: path.to_owned(),
        what,
        source,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Vote;

    #[tokio::test]
    async fn only_an_interrupted_creation_starts_over() {
        for files in [&["lock", "0.jnl"][..], &["lock", "0.jnl", "version"]] {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().join("group");
            fs::create_dir(&path).unwrap();
            for name in files {
                fs::write(path.join(name), "").unwrap();
            }
            assert!(open(&path).await.is_err());

            fs::write(path.join(CREATION_MARKER), "").unwrap();
            let _store = open(&path).await.unwrap();
            assert!(!path.join(CREATION_MARKER).exists());
        }
    }

    #[tokio::test]
    async fn store_with_a_header_is_kept_despite_a_creation_marker() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("group");
        fs::create_dir(&path).unwrap();
        fs::write(path.join(CREATION_MARKER), "").unwrap();
        fs::write(path.join("version"), "damaged").unwrap();
        fs::write(header_path(&path), [1; 16]).unwrap();

        assert!(open(&path).await.is_err());

        assert_eq!(fs::read(path.join("version")).unwrap(), b"damaged");
    }

    #[tokio::test]
    async fn store_of_an_earlier_format_is_migrated_and_backed_up() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("group");
        let format = *FORMATS.end();
        let vote = Vote::new(3, 7);
        let (mut store, _) = open_as(&path, format..=format).await.unwrap();
        let writes = vec![LogWrite::Meta(LogDisk::VOTE, wire::to_bytes(&vote).unwrap())];
        store
            .commit(&[LogJob { writes, is_from_leader: false, reply: None }])
            .await
            .unwrap();
        drop(store);
        fs::create_dir(backup_path(&path, format)).unwrap();

        for _ in 0..2 {
            let (_, loaded) = open_as(&path, format..=format + 1).await.unwrap();
            assert_eq!(loaded.vote, Some(vote));
        }

        let message = open_as(&path, format..=format).await.err().unwrap().to_string();
        let reason = format!("has format {}, and this version of Covey reads only", format + 1);
        assert!(message.contains(&reason), "{message}");
        let (_, copy) = open_as(&backup_path(&path, format), format..=format).await.unwrap();
        assert_eq!(copy.vote, Some(vote));
    }

    #[test]
    fn stall_penalty_grows_with_the_stall() {
        let penalty_after = |millis| stall_penalty(Duration::from_millis(millis));

        assert_eq!(stall_penalty(Duration::from_micros(900)), Duration::ZERO);
        assert_eq!(penalty_after(10), Duration::from_millis(100));
        assert_eq!(penalty_after(1_000), Duration::from_secs(1_000));
    }
}
