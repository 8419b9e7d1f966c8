//! Opens a Raft store, and chooses the thread for each of its commits.
//!
//! A store is a folder with a log file and a lock, and a header file beside that folder. The log
//! and the state machine keep their data in memory, so the file needs no index. See
//! `docs/decisions/0016-raft-log-file.md`.
//!
//! Raft is only safe if a member never forgets a vote or an acknowledged entry. Opening a store
//! therefore verifies every commit, and compares their number with the header file.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    future::pending,
    io::{self, ErrorKind},
    ops::RangeInclusive,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

use covey_cluster_logic::cluster_state::ClusterState;
use covey_os::{entropy, folder, task::spawn_blocking};
use covey_types::wire;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;

use super::{
    CommitTarget, LoadedLog, LogDisk, LogJob, LogWrite,
    file::{LogFile, log_path, replace_log},
    format::{Content, Preamble, StoreHeader, encode_writes},
    header::{header_path, open_for_writing, read_header},
};
use crate::{
    error::ConsensusError,
    types::{LogEntry, RaftId},
};

/// Store formats that we can read; we write the last one. Add a format whenever Covey begins to
/// store data that older versions must not read, such as a new kind of entry.
const FORMATS: RangeInclusive<u32> = 18..=18;
/// Format of the stores that this version writes.
pub const STORE_FORMAT: u32 = *FORMATS.end();
/// Last format without a log file, and a folder that only such stores contain.
const OUTDATED_FORMAT: (u32, &str) = (17, "keyspaces");
/// Attempts to open a store that this process is still closing, and the pause between them.
const OPEN_ATTEMPTS: usize = 50;
const OPEN_RETRY_PAUSE: Duration = Duration::from_millis(20);
/// Size in bytes above which a commit counts as large. In practice, that is a snapshot.
const LARGE_COMMIT_BYTES: usize = 256 * 1024;
/// Delay from a commit to the next sync of the header. All commits in that time share the sync.
const HEADER_SYNC_DELAY: Duration = Duration::from_secs(5);

/// Store of a Raft group.
pub(super) struct RaftStore {
    /// Shared with a blocking thread for the time of one operation.
    file: Arc<Mutex<LogFile>>,
    /// Set while the header file has a change that is not synced.
    header_due_at: Option<tokio::time::Instant>,
    /// Until this time, commits run on a blocking thread, because the disk has recently stalled.
    slow_disk_until: Instant,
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
        let result = spawn_blocking(move || RaftStore::open(&folder, &formats))
            .await
            .map_err(|error| ConsensusError::Thread(error.into()))?;

        match result {
            Err(ConsensusError::Disk { source, .. })
                if source.kind() == ErrorKind::WouldBlock && attempts < OPEN_ATTEMPTS =>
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
        let lock = lock_folder(path).map_err(disk_error(path))?;
        if !log_path(path).try_exists().map_err(disk_error(path))? {
            check_is_new(path, latest_format)?;
            let id = u64::from_be_bytes(entropy::bytes()?);
            replace_log(path, Preamble { format: latest_format, id }, &Content::default())
                .map_err(disk_error(path))?;
        }

        // An upgrade replaces the file, which is then read again.
        loop {
            let header = read_header(path).map_err(disk_error(path))?;
            let bytes = fs::read(log_path(path)).map_err(disk_error(path))?;
            let (preamble, content) = verify(path, &bytes, header, formats)?;
            let loaded = load(path, preamble.id, &content)?;
            if preamble.format != latest_format {
                upgrade(path, preamble, &content, latest_format).map_err(disk_error(path))?;
                continue;
            }

            let file = LogFile::resume(path, lock, preamble, &bytes, &content)
                .map_err(disk_error(path))?;
            let file = Arc::new(Mutex::new(file));
            return Ok((
                Self { file, header_due_at: None, slow_disk_until: Instant::now() },
                loaded,
            ));
        }
    }

    /// Runs `operation` on a blocking thread.
    async fn off_thread(
        &self,
        operation: impl FnOnce(&mut LogFile) -> io::Result<()> + Send + 'static,
    ) -> io::Result<()> {
        let file = Arc::clone(&self.file);
        spawn_blocking(move || operation(&mut file.lock()))
            .await
            .map_err(io::Error::other)?
    }
}

/// Checks that this version can open the Raft store in the folder `path`. Changes nothing and takes
/// no lock, so a running node may be using the store. Blocks the thread.
///
/// # Errors
///
/// The error with which the store would be refused.
pub fn check_store(path: &Path) -> Result<(), ConsensusError> {
    let check = || {
        // The header is read first, so that it counts no commit that is later than the bytes.
        let header = read_header(path).map_err(disk_error(path))?;
        let bytes = match fs::read(log_path(path)) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return check_is_new(path, *FORMATS.end());
            }
            bytes => bytes.map_err(disk_error(path))?,
        };

        let (preamble, content) = verify(path, &bytes, header, &FORMATS)?;
        if let Some((_, state)) = load(path, preamble.id, &content)?.snapshot {
            decode::<ClusterState>(path, "the state", &state)?;
        }
        Ok(())
    };

    // Commits that overtake the read look like damage, but real damage stays.
    check().or_else(|_| check()).or_else(|_| check())
}

/// Creates the folder of a store if necessary, and locks it. Fails with `WouldBlock` if it is in
/// use.
fn lock_folder(path: &Path) -> io::Result<File> {
    // If the store was quarantined, or removed by a user, we create a new one. The old header has
    // to go, or the new store would look as if it had lost its data.
    if !path.try_exists()? && header_path(path).try_exists()? {
        fs::remove_file(header_path(path))?;
        folder::sync(path.parent().unwrap_or(path))?;
    }

    fs::create_dir_all(path)?;
    let lock = open_for_writing(&path.join("lock"))?;
    lock.try_lock()?;
    Ok(lock)
}

/// Fails unless the store, which has no log file, has never had any content.
fn check_is_new(path: &Path, latest_format: u32) -> Result<(), ConsensusError> {
    let (found, outdated_folder) = OUTDATED_FORMAT;
    if path.join(outdated_folder).exists() {
        return Err(ConsensusError::Format { path: path.to_owned(), found, known: latest_format });
    }

    // The header file is created after the log file, and before the first commit.
    if header_path(path).try_exists().map_err(disk_error(path))? {
        return Err(ConsensusError::Emptied { path: path.to_owned() });
    }

    Ok(())
}

/// Checks that the log file `bytes` has one of `formats`, and all commits that `header` counts.
fn verify<'a>(
    path: &Path,
    bytes: &'a [u8],
    header: Option<StoreHeader>,
    formats: &RangeInclusive<u32>,
) -> Result<(Preamble, Content<'a>), ConsensusError> {
    let path = path.to_owned();
    let Some(preamble) = Preamble::take(&mut &*bytes) else {
        return Err(ConsensusError::Torn { path });
    };
    if !formats.contains(&preamble.format) {
        return Err(ConsensusError::Format { path, found: preamble.format, known: *formats.end() });
    }

    let Some(content) = Content::decode(bytes) else {
        return Err(ConsensusError::Torn { path });
    };
    // The header of another store says nothing about this one.
    if header.is_some_and(|header| header.id == preamble.id && header.commits > content.commits) {
        return Err(ConsensusError::CutOff { path });
    }

    Ok((preamble, content))
}

/// Decodes the entries and the metadata.
fn load(path: &Path, id: RaftId, content: &Content<'_>) -> Result<LoadedLog, ConsensusError> {
    let mut entries = BTreeMap::<u64, LogEntry>::new();
    for (index, bytes) in &content.entries {
        if entries.last_key_value().is_some_and(|(last, _)| last + 1 != *index) {
            return Err(ConsensusError::Gap { path: path.to_owned() });
        }
        entries.insert(*index, decode(path, "an entry", bytes)?);
    }

    Ok(LoadedLog {
        id,
        vote: decode_meta(path, "the vote", content, LogDisk::VOTE)?,
        purged: decode_meta(path, "the start of the log", content, LogDisk::PURGED)?,
        entries,
        snapshot: decode_meta(path, "the snapshot", content, LogDisk::SNAPSHOT)?,
    })
}

/// Backs up the store, and sets its format: versions that do not know it refuse the store.
fn upgrade(path: &Path, old: Preamble, content: &Content<'_>, format: u32) -> io::Result<()> {
    let backup = backup_path(path, old.format);
    fs::create_dir_all(&backup)?;
    replace_log(&backup, old, content)?;
    folder::sync(path.parent().unwrap_or(path))?;

    replace_log(path, Preamble { format, ..old }, content)?;
    tracing::info!(from = old.format, to = format, "upgraded the format of the Raft store");
    Ok(())
}

impl CommitTarget for RaftStore {
    /// A follower's small batch is written on the current thread, because waking another thread
    /// would take as long as the write. We use a blocking thread only where holding up the runtime
    /// would hurt: on the leader, for a snapshot, or if the disk has recently stalled.
    async fn commit(&mut self, batch: &[LogJob]) -> io::Result<()> {
        let writes = || batch.iter().flat_map(|job| &job.writes);
        let bytes = encode_writes(writes());
        if bytes.is_empty() {
            return Ok(());
        }

        let is_large = bytes.len() > LARGE_COMMIT_BYTES;
        let started_at = Instant::now();
        let is_from_leader = batch.iter().any(|job| job.is_from_leader);
        let is_disk_slow = started_at < self.slow_disk_until;
        if is_from_leader || is_large || is_disk_slow {
            self.off_thread(move |file| file.commit(&bytes)).await?;
        } else {
            self.file.lock().commit(&bytes)?;
        }

        // A large commit is slow on any disk, so it is no sign of a stall.
        if !is_large {
            let penalty = stall_penalty(started_at.elapsed());
            self.slow_disk_until = self.slow_disk_until.max(Instant::now() + penalty);
        }

        // An earlier due time stays, or a steady stream of commits would postpone the sync forever.
        self.header_due_at
            .get_or_insert_with(|| tokio::time::Instant::now() + HEADER_SYNC_DELAY);

        let has_purged = writes().any(|write| matches!(write, LogWrite::Purge(_)));
        if has_purged {
            self.off_thread(LogFile::compact).await?;
        }
        Ok(())
    }

    async fn wait_for_header_due(&self) {
        match self.header_due_at {
            Some(due_at) => tokio::time::sleep_until(due_at).await,
            None => pending().await,
        }
    }

    /// A failure is only logged: the next commit schedules another sync, and reports faults of the
    /// disk itself.
    async fn sync_header(&mut self) {
        if self.header_due_at.take().is_some()
            && let Err(error) = self.off_thread(|file| file.sync_header()).await
        {
            tracing::debug!(%error, "cannot record the commit count of the Raft store");
        }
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

/// Returns a function that wraps an error of the operating system for the store at `path`.
fn disk_error(path: &Path) -> impl FnOnce(io::Error) -> ConsensusError {
    move |source| ConsensusError::Disk { path: path.to_owned(), source }
}

/// Decodes the metadata value under `key`; `what` names the value in errors.
fn decode_meta<T: DeserializeOwned>(
    path: &Path,
    what: &'static str,
    content: &Content<'_>,
    key: &str,
) -> Result<Option<T>, ConsensusError> {
    let bytes = content.meta.get(key.as_bytes());
    bytes.map(|bytes| decode(path, what, bytes)).transpose()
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

/// Creates an empty store of the given format in the folder `path`.
#[cfg(test)]
pub(crate) async fn create_with_format(path: &Path, format: u32) {
    open_as(path, format..=format).await.unwrap();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Vote;

    #[tokio::test]
    async fn only_an_interrupted_creation_starts_over() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("group");
        fs::create_dir(&path).unwrap();
        fs::write(path.join("log.draft"), "COVEY").unwrap();
        open(&path).await.unwrap();

        fs::remove_file(log_path(&path)).unwrap();

        assert!(matches!(open(&path).await, Err(ConsensusError::Emptied { .. })));
    }

    #[tokio::test]
    async fn store_of_an_outdated_format_is_no_damage() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("group");
        fs::create_dir_all(path.join("keyspaces")).unwrap();

        assert!(matches!(open(&path).await, Err(ConsensusError::Format { found: 17, .. })));
    }

    #[test]
    fn open_store_is_locked_but_can_be_checked() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("group");
        let _store = RaftStore::open(&path, &FORMATS).unwrap();

        assert_eq!(lock_folder(&path).unwrap_err().kind(), ErrorKind::WouldBlock);
        check_store(&path).unwrap();
        fs::write(log_path(&path), "damaged").unwrap();
        assert!(check_store(&path).unwrap_err().is_damage());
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
