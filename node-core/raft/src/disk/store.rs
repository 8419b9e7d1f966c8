//! Store in fjall, whose journal needs one synced append per commit.
//!
//! SQLite, which stores all queried data, takes twice as long per commit, and every write waits for
//! the commits of a majority: `docs/decisions/0016-raft-log-in-fjall.md`.

use std::{
    collections::BTreeMap,
    fs, io,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use covey_os::entropy;
use covey_types::wire;
use fjall::{Database, Keyspace, KeyspaceCreateOptions, PersistMode};
use serde::de::DeserializeOwned;

use super::{
    LoadedLog, LogDisk, LogJob, LogWrite, Medium,
    checksum::StoreChecksum,
    header::{OpenStoreHeader, StoreHeader, header_path},
    journal,
};
use crate::{
    error::ConsensusError,
    types::{LogEntry, RaftId},
};

/// Readable formats, from the oldest to the one that is written. A version with data that an older
/// one must not read, such as a new kind of entry, adds a format.
const FORMATS: RangeInclusive<u32> = 16..=16;
/// Memory for unsorted data and for cached blocks. It can be small, because the content is read
/// only once, when the store opens.
const MEMTABLE: u64 = 4 * 1024 * 1024;
const CACHE: u64 = 1024 * 1024;
/// Minimum that fjall allows.
const JOURNALS: u64 = 64 * 1024 * 1024;
/// Attempts to open a store that this process is still closing, and the pause between them.
const OPEN_ATTEMPTS: usize = 50;
const PAUSE: Duration = Duration::from_millis(20);

/// Size in bytes above which the facts of a commit count as large.
const LARGE: usize = 256 * 1024;

/// Store of a Raft group.
pub(super) struct RaftStore {
    tables: RaftTables,
    id: RaftId,
    sum: StoreChecksum,
    /// Number of commits since the store was created.
    commits: u64,
    note: OpenStoreHeader,
    /// End of the time in which a slow commit is expected again.
    distrusted_until: Instant,
}

/// Keyspaces of fjall; clones share them.
#[derive(Clone)]
struct RaftTables {
    database: Database,
    log: Keyspace,
    meta: Keyspace,
}

/// Opens or creates the store in the folder `path`, and reads it.
pub(super) async fn open(path: &Path) -> Result<(RaftStore, LoadedLog), ConsensusError> {
    open_as(path, FORMATS).await
}

async fn open_as(
    path: &Path,
    formats: RangeInclusive<u32>,
) -> Result<(RaftStore, LoadedLog), ConsensusError> {
    let mut tries = 0;
    loop {
        let folder = path.to_owned();
        let formats = formats.clone();
        let opened = tokio::task::spawn_blocking(move || RaftStore::open(&folder, &formats)).await;
        let opened = opened.map_err(|error| match error.try_into_panic() {
            Ok(_) => ConsensusError::Senseless { path: path.to_owned() },
            Err(error) => ConsensusError::Thread(error.into()),
        })?;
        match opened {
            Err(ConsensusError::Disk { source: fjall::Error::Locked, .. })
                if tries < OPEN_ATTEMPTS =>
            {
                tries += 1;
                tokio::time::sleep(PAUSE).await;
            }
            opened => return opened,
        }
    }
}

impl RaftStore {
    /// Opens the store in the last of `formats`, and first backs up a store in an earlier format.
    fn open(
        path: &Path,
        formats: &RangeInclusive<u32>,
    ) -> Result<(Self, LoadedLog), ConsensusError> {
        let (store, loaded, found) = Self::open_unchanged(path, formats)?;
        if found == *formats.end() {
            return Ok((store, loaded));
        }
        drop(store);
        keep_copy(path, &copy_of(path, found)).map_err(fjall::Error::Io).map_err(disk(path))?;
        let (mut store, loaded, _) = Self::open_unchanged(path, formats)?;
        store.set_format(*formats.end()).map_err(disk(path))?;
        Ok((store, loaded))
    }

    fn open_unchanged(
        path: &Path,
        formats: &RangeInclusive<u32>,
    ) -> Result<(Self, LoadedLog, u32), ConsensusError> {
        // Checked first: opening the store discards its unreadable part.
        let torn = journal::is_damaged(path).map_err(fjall::Error::Io).map_err(disk(path))?;
        if torn {
            return Err(ConsensusError::Torn { path: path.to_owned() });
        }
        // A store that was quarantined, or removed by a user, is created again.
        if !path.exists() && header_path(path).exists() {
            fs::remove_file(header_path(path)).map_err(fjall::Error::Io).map_err(disk(path))?;
        }
        let tables = RaftTables::open(path).map_err(disk(path))?;
        let sum = StoreChecksum::default();
        let note = OpenStoreHeader::for_store(path);
        let wary_until = Instant::now();
        let mut store = Self { tables, id: 0, sum, commits: 0, note, distrusted_until: wary_until };
        let found = store.format(path, formats)?;
        let loaded = store.load(path)?;
        Ok((store, loaded, found))
    }

    fn load(&mut self, path: &Path) -> Result<LoadedLog, ConsensusError> {
        let mut entries = BTreeMap::new();
        for row in self.tables.log.iter() {
            let bytes = row.value().map_err(disk(path))?;
            let entry: LogEntry = decode(path, "an entry", &bytes)?;
            self.sum.entry(entry.log_id.index, Some(&bytes));
            entries.insert(entry.log_id.index, entry);
        }
        let whole = entries.keys().zip(entries.keys().skip(1)).all(|(one, next)| one + 1 == *next);
        if !whole {
            return Err(ConsensusError::Gap { path: path.to_owned() });
        }
        let noted = self.read_header(path)?;
        self.verify_checksum(path)?;
        if self.commits < noted.commits {
            return Err(ConsensusError::CutOff { path: path.to_owned() });
        }
        Ok(LoadedLog {
            id: noted.id,
            vote: self.meta(path, "the vote", LogDisk::VOTE)?,
            purged: self.meta(path, "the start of the log", LogDisk::PURGED)?,
            entries,
            snapshot: self.meta(path, "the snapshot", LogDisk::SNAPSHOT)?,
        })
    }

    /// Compares the checksum of the content with the stored one, and reads the number of commits.
    fn verify_checksum(&mut self, path: &Path) -> Result<(), ConsensusError> {
        for row in self.tables.meta.iter() {
            let (key, bytes) = row.into_inner().map_err(disk(path))?;
            if *key != *LogDisk::SUM.as_bytes() {
                self.sum.meta(&key, &bytes);
            }
        }
        let Some(bytes) = self.tables.meta.get(LogDisk::SUM).map_err(disk(path))? else {
            return self.write_meta(LogDisk::SUM, &self.tally()).map_err(disk(path));
        };
        // Older stores have only a checksum.
        let (sum, commits) = wire::take::<u64>(&bytes).map_err(|source| {
            ConsensusError::Damaged { path: path.to_owned(), what: "the sum", source }
        })?;
        self.commits = wire::from_bytes(commits).unwrap_or(0);
        if sum == self.sum.total() {
            Ok(())
        } else {
            Err(ConsensusError::Mixed { path: path.to_owned() })
        }
    }

    /// Checksum of the content, and number of commits.
    fn tally(&self) -> (u64, u64) {
        (self.sum.total(), self.commits)
    }

    /// Returns the Raft id, drawn at random for a new store, and the least number of commits.
    fn read_header(&mut self, path: &Path) -> Result<StoreHeader, ConsensusError> {
        let on_disk = |error| disk(path)(fjall::Error::Io(error));
        let noted = self.note.read().map_err(on_disk)?;
        self.id = match self.meta(path, "the number", LogDisk::ID)? {
            Some(id) => id,
            None if noted.is_some() => {
                return Err(ConsensusError::Emptied { path: path.to_owned() });
            }
            None => {
                let id = u64::from_be_bytes(entropy::bytes()?);
                self.write_meta(LogDisk::ID, &id).map_err(disk(path))?;
                id
            }
        };
        match noted {
            Some(noted) if noted.id == self.id => Ok(noted),
            Some(_) | None => {
                let noted = StoreHeader { id: self.id, commits: 0 };
                self.note.write(noted).map_err(on_disk)?;
                Ok(noted)
            }
        }
    }

    /// Returns the format of the store, if readable; a new store gets the last format.
    fn format(&self, path: &Path, formats: &RangeInclusive<u32>) -> Result<u32, ConsensusError> {
        let known = *formats.end();
        match self.meta(path, "the format", LogDisk::FORMAT)? {
            Some(found) if formats.contains(&found) => Ok(found),
            None if self.tables.meta.is_empty().map_err(disk(path))? => {
                self.write_meta(LogDisk::FORMAT, &known).map_err(disk(path))?;
                Ok(known)
            }
            found => {
                let path = path.to_owned();
                let found = found.unwrap_or(1);
                Err(ConsensusError::Format { path, found, known })
            }
        }
    }

    /// Sets the format: versions that do not know it refuse the store from then on.
    fn set_format(&mut self, format: u32) -> fjall::Result<()> {
        let bytes = wire::to_bytes(&format).map_err(io::Error::other)?;
        let writes = vec![LogWrite::Meta(LogDisk::FORMAT, bytes)];
        let changes = self.changes(&[LogJob { writes, leads: false, reply: None }])?;
        self.tables.commit(changes)
    }

    fn meta<T: DeserializeOwned>(
        &self,
        path: &Path,
        what: &'static str,
        key: &str,
    ) -> Result<Option<T>, ConsensusError> {
        let bytes = self.tables.meta.get(key).map_err(disk(path))?;
        bytes.map(|bytes| decode(path, what, &bytes)).transpose()
    }

    fn write_meta(&self, key: &str, value: &impl serde::Serialize) -> fjall::Result<()> {
        let bytes = wire::to_bytes(value).map_err(io::Error::other)?;
        self.tables.meta.insert(key, bytes)?;
        self.tables.database.persist(PersistMode::SyncAll)
    }

    /// Merges the writes of a commit into one change per key: a batch of fjall has no order.
    fn changes(&mut self, batch: &[LogJob]) -> fjall::Result<StoreChanges> {
        let mut changes = StoreChanges::default();
        for write in batch.iter().flat_map(|job| &job.writes) {
            match write {
                LogWrite::Entry(index, bytes) => {
                    changes.log.insert(*index, Some(bytes.clone()));
                }
                LogWrite::Truncate(from) => self.remove(*from, u64::MAX, &mut changes.log)?,
                LogWrite::Purge(upto) => self.remove(0, *upto, &mut changes.log)?,
                LogWrite::Meta(key, bytes) => {
                    changes.meta.insert(*key, bytes.clone());
                }
            }
        }
        for (index, bytes) in &changes.log {
            self.sum.entry(*index, bytes.as_deref());
        }
        for (key, bytes) in &changes.meta {
            self.sum.meta(key.as_bytes(), bytes);
        }
        self.commits += 1;
        let tally = wire::to_bytes(&self.tally()).map_err(io::Error::other)?;
        changes.meta.insert(LogDisk::SUM, tally);
        Ok(changes)
    }

    fn remove(&self, first: u64, last: u64, log: &mut RaftLogTable) -> fjall::Result<()> {
        for value in log.range_mut(first..=last).map(|(_, value)| value) {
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

impl RaftTables {
    fn open(path: &Path) -> fjall::Result<Self> {
        let database = Database::builder(path)
            .worker_threads(1)
            .cache_size(CACHE)
            .max_journaling_size(JOURNALS)
            .open()?;
        let options = || KeyspaceCreateOptions::default().max_memtable_size(MEMTABLE);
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

impl Medium for RaftStore {
    /// Commits a short batch of a follower on the current thread, since waking another thread would
    /// take as long. All other batches would block the runtime for too long: those of a leader,
    /// those as large as a snapshot, and any on a disk that recently stalled.
    async fn commit(&mut self, batch: &[LogJob]) -> io::Result<()> {
        let changes = self.changes(batch).map_err(io::Error::other)?;
        let large = changes.meta.values().map(Vec::len).sum::<usize>() > LARGE;
        let begun = Instant::now();
        let leads = batch.iter().any(|job| job.leads);
        let done = if leads || large || begun < self.distrusted_until {
            let tables = self.tables.clone();
            let done = tokio::task::spawn_blocking(move || tables.commit(changes)).await;
            done.map_err(io::Error::other)?
        } else {
            self.tables.commit(changes)
        };
        if !large {
            self.distrusted_until =
                self.distrusted_until.max(Instant::now() + distrust_time(begun.elapsed()));
        }
        if done.is_ok() {
            self.note.committed(StoreHeader { id: self.id, commits: self.commits });
        }
        done.map_err(io::Error::other)
    }

    async fn is_due(&self) {
        self.note.is_due().await;
    }

    async fn note(&mut self) {
        self.note.follow().await;
    }
}

/// Time for which a disk is not trusted after a slow commit: the duration of the commit, times its
/// milliseconds. A disk that stalls for a second again and again thus blocks the runtime for one
/// second in a thousand.
fn distrust_time(took: Duration) -> Duration {
    took.saturating_mul(u32::try_from(took.as_millis()).unwrap_or(u32::MAX))
}

/// Path of the backup of a store in an earlier format, which an earlier version can open.
fn copy_of(path: &Path, format: u32) -> PathBuf {
    path.with_extension(format!("format-{format}"))
}

/// Copies a closed store, completely or not at all, in place of an earlier copy.
fn keep_copy(path: &Path, copy: &Path) -> io::Result<()> {
    let partial = copy.with_extension("partial");
    if partial.exists() {
        fs::remove_dir_all(&partial)?;
    }
    copy_folder(path, &partial)?;
    if copy.exists() {
        fs::remove_dir_all(copy)?;
    }
    fs::rename(partial, copy)
}

fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let to = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_folder(&entry.path(), &to)?;
        } else {
            fs::copy(entry.path(), to)?;
        }
    }
    Ok(())
}

type RaftLogTable = BTreeMap<u64, Option<Vec<u8>>>;

/// Changes of a commit: facts, and entries, of which those without bytes are removed.
#[derive(Default)]
struct StoreChanges {
    log: RaftLogTable,
    meta: BTreeMap<&'static str, Vec<u8>>,
}

fn disk(path: &Path) -> impl FnOnce(fjall::Error) -> ConsensusError {
    let path: PathBuf = path.to_owned();
    move |source| ConsensusError::Disk { path, source }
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
    async fn store_of_an_earlier_format_is_migrated_and_backed_up() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("group");
        let format = *FORMATS.end();
        let vote = Vote::new(3, 7);
        let (mut store, _) = open_as(&path, format..=format).await.unwrap();
        let writes = vec![LogWrite::Meta(LogDisk::VOTE, wire::to_bytes(&vote).unwrap())];
        store.commit(&[LogJob { writes, leads: false, reply: None }]).await.unwrap();
        drop(store);
        fs::create_dir(copy_of(&path, format)).unwrap();

        for _ in 0..2 {
            let (_, loaded) = open_as(&path, format..=format + 1).await.unwrap();
            assert_eq!(loaded.vote, Some(vote));
        }

        let refused = open_as(&path, format..=format).await.err().unwrap().to_string();
        let reason = format!("has format {}, and this version of Covey reads only", format + 1);
        assert!(refused.contains(&reason), "{refused}");
        let (_, copy) = open_as(&copy_of(&path, format), format..=format).await.unwrap();
        assert_eq!(copy.vote, Some(vote));
    }

    #[test]
    fn disk_distrust_time_grows_with_the_stall() {
        let after = |millis| distrust_time(Duration::from_millis(millis));

        assert_eq!(distrust_time(Duration::from_micros(900)), Duration::ZERO);
        assert_eq!(after(10), Duration::from_millis(100));
        assert_eq!(after(1_000), Duration::from_secs(1_000));
    }
}
