//! Raft log: read from memory, persisted on disk.

use std::{collections::BTreeMap, fmt::Debug, io, ops::RangeBounds, sync::Arc};

use covey_types::wire;
use openraft::{
    ErrorSubject, ErrorVerb, LogState, RaftLogReader, StorageIOError,
    storage::{LogFlushed, RaftLogStorage},
};
use parking_lot::Mutex;

use super::{
    disk::{LoadedLog, LogDisk, LogWrite},
    types::{LogEntry, LogId, RaftId, StorageError, Types, Vote},
};

/// Maximum size of an append in bytes, unless a single entry is longer. Heartbeats queue behind an
/// append, and a link of 20 Mbit/s carries this much within one heartbeat interval.
const MAX_APPEND_BYTES: usize = 256 * 1024;

/// Log of one Raft group; clones share it.
#[derive(Clone, Debug)]
pub(super) struct RaftLog {
    id: RaftId,
    disk: LogDisk,
    cache: Arc<Mutex<CachedEntries>>,
}

#[derive(Debug)]
struct CachedEntries {
    /// Entries with their encoded length.
    entries: BTreeMap<u64, (LogEntry, usize)>,
    bytes: usize,
    purged: Option<LogId>,
    vote: Option<Vote>,
}

impl RaftLog {
    pub(super) fn new(disk: LogDisk, loaded: &mut LoadedLog) -> Self {
        let vote = loaded.vote.map(|vote| end_stale_leadership(vote, loaded.id));
        let mut cache =
            CachedEntries { entries: BTreeMap::new(), bytes: 0, purged: loaded.purged, vote };
        for (_, entry) in std::mem::take(&mut loaded.entries) {
            let bytes = wire::to_bytes(&entry).map_or(0, |bytes| bytes.len());
            cache.insert(entry, bytes);
        }
        Self { id: loaded.id, disk, cache: Arc::new(Mutex::new(cache)) }
    }

    pub(super) fn disk(&self) -> &LogDisk {
        &self.disk
    }

    /// Returns the entries after `index`.
    pub(super) fn after(&self, index: u64) -> Vec<LogEntry> {
        self.cache.lock().entries.range(index + 1..).map(|(_, (entry, _))| entry.clone()).collect()
    }

    /// Term and index of the last entry, or of the last purged one.
    pub(super) fn last(&self) -> (u64, u64) {
        let cache = self.cache.lock();
        let last = cache.entries.last_key_value().map(|(_, (entry, _))| entry.log_id);
        last.or(cache.purged).map_or((0, 0), |id| (id.leader_id.term, id.index))
    }

    /// Encoded length of all entries.
    pub(super) fn bytes(&self) -> usize {
        self.cache.lock().bytes
    }
}

impl CachedEntries {
    fn insert(&mut self, entry: LogEntry, bytes: usize) {
        let replaced_entry = self.entries.insert(entry.log_id.index, (entry, bytes));
        self.bytes += bytes;
        self.bytes -= replaced_entry.map_or(0, |(_, bytes)| bytes);
    }

    /// Keeps the entries before `index`, and returns the rest.
    fn split_off(&mut self, index: u64) -> BTreeMap<u64, (LogEntry, usize)> {
        let rest = self.entries.split_off(&index);
        self.bytes -= rest.values().map(|(_, bytes)| bytes).sum::<usize>();
        rest
    }
}

/// Marks this node's own committed vote as uncommitted, so that a former leader needs a new
/// election after a restart.
///
/// Otherwise openraft would continue the old term without knowing the commit index. It would take
/// the first entry of the term for the commit point, and serve reads that lack acknowledged
/// entries.
fn end_stale_leadership(vote: Vote, id: RaftId) -> Vote {
    let was_leader = vote.committed && vote.leader_id.node_id == id;
    Vote { committed: vote.committed && !was_leader, ..vote }
}

/// Converts an error of the disk for openraft.
pub(super) fn storage_error(subject: ErrorSubject<RaftId>, error: &io::Error) -> StorageError {
    StorageIOError::new(subject, ErrorVerb::Write, openraft::AnyError::new(error)).into()
}

/// Encodes a value of openraft.
#[expect(clippy::result_large_err, reason = "the error type is defined by openraft")]
pub(super) fn encode<T: serde::Serialize>(
    subject: ErrorSubject<RaftId>,
    value: &T,
) -> Result<Vec<u8>, StorageError> {
    wire::to_bytes(value).map_err(|error| storage_error(subject, &io::Error::other(error)))
}

impl RaftLogReader<Types> for RaftLog {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> Result<Vec<LogEntry>, StorageError> {
        Ok(self.cache.lock().entries.range(range).map(|(_, (entry, _))| entry.clone()).collect())
    }

    /// Returns at least one entry, and further ones up to [`MAX_APPEND_BYTES`].
    async fn limited_get_log_entries(
        &mut self,
        start: u64,
        end: u64,
    ) -> Result<Vec<LogEntry>, StorageError> {
        let cache = self.cache.lock();
        let mut bytes = 0;
        let entries = cache.entries.range(start..end).take_while(|(index, (_, size))| {
            bytes += size;
            **index == start || bytes <= MAX_APPEND_BYTES
        });
        Ok(entries.map(|(_, (entry, _))| entry.clone()).collect())
    }
}

impl RaftLogStorage<Types> for RaftLog {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<Types>, StorageError> {
        let cache = self.cache.lock();
        let last = cache.entries.last_key_value().map(|(_, (entry, _))| entry.log_id);
        Ok(LogState { last_purged_log_id: cache.purged, last_log_id: last.or(cache.purged) })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), StorageError> {
        let write = LogWrite::Meta(LogDisk::VOTE, encode(ErrorSubject::Vote, vote)?);
        let result = self.disk.write_durable(vec![write]).await;
        result.map_err(|error| storage_error(ErrorSubject::Vote, &error))?;
        self.cache.lock().vote = Some(*vote);
        Ok(())
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, StorageError> {
        Ok(self.cache.lock().vote)
    }

    /// Completes the callback before the entries are durable, so that leader and followers write in
    /// parallel (Ongaro, 2014, section 10.2.1). No entry is acknowledged or applied before its
    /// sync: see [`LogDisk::wait_for_appends`].
    async fn append<I>(
        &mut self,
        entries: I,
        callback: LogFlushed<Types>,
    ) -> Result<(), StorageError>
    where
        I: IntoIterator<Item = LogEntry> + Send,
        I::IntoIter: Send,
    {
        let mut writes = Vec::new();
        let mut is_from_leader = false;
        for entry in entries {
            let index = entry.log_id.index;
            is_from_leader |= entry.log_id.leader_id.node_id == self.id;
            let bytes = encode(ErrorSubject::Log(entry.log_id), &entry)?;
            self.cache.lock().insert(entry, bytes.len());
            writes.push(LogWrite::Entry(index, bytes));
        }
        callback.log_io_completed(self.disk.append(writes, is_from_leader).await);
        Ok(())
    }

    async fn truncate(&mut self, log_id: LogId) -> Result<(), StorageError> {
        drop(self.cache.lock().split_off(log_id.index));
        let result = self.disk.write_durable(vec![LogWrite::Truncate(log_id.index)]).await;
        result.map_err(|error| storage_error(ErrorSubject::Log(log_id), &error))
    }

    async fn purge(&mut self, log_id: LogId) -> Result<(), StorageError> {
        {
            let mut cache = self.cache.lock();
            cache.purged = Some(log_id);
            let rest = cache.split_off(log_id.index + 1);
            cache.bytes = rest.values().map(|(_, bytes)| bytes).sum();
            cache.entries = rest;
        }
        let subject = || ErrorSubject::Log(log_id);
        let purge_marker = LogWrite::Meta(LogDisk::PURGED, encode(subject(), &log_id)?);
        let writes = vec![purge_marker, LogWrite::Purge(log_id.index)];
        let result = self.disk.purge(log_id.index, writes).await;
        result.map_err(|error| storage_error(subject(), &error))
    }
}
