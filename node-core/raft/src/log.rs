//! Raft log: read from memory, persisted on disk.
//!
//! This is the log storage that openraft calls. Every entry that has not been purged is cached, so
//! reads never wait for the disk. Writes change the cache and go to `LogDisk`, which makes them
//! durable.

use std::{collections::BTreeMap, fmt::Debug, io, ops::RangeBounds, sync::Arc};

use covey_types::wire;
use openraft::{
    LogIdOptionExt as _, LogState, RaftLogReader,
    storage::{IOFlushed, RaftLogStorage},
};
use parking_lot::Mutex;

use super::{
    disk::{LoadedLog, LogDisk, LogWrite},
    types::{LogEntry, LogId, RaftId, Types, Vote},
};

/// Maximum size in bytes of one append message, unless a single entry is longer. Heartbeats have to
/// wait behind it, so it is small enough to send within one heartbeat interval at 20 Mbit/s.
const MAX_APPEND_BYTES: usize = 256 * 1024;

/// Log of one Raft group; clones share it.
#[derive(Clone, Debug)]
pub(super) struct RaftLog {
    /// Raft id of this member.
    id: RaftId,
    disk: LogDisk,
    cache: Arc<Mutex<CachedEntries>>,
}

/// Copy of the log and the vote in memory.
#[derive(Debug)]
struct CachedEntries {
    /// Entries by their index.
    entries: BTreeMap<u64, CachedEntry>,
    /// Encoded length of all entries.
    bytes: usize,
    /// Last entry that was removed because a snapshot covers it.
    purged: Option<LogId>,
    vote: Option<Vote>,
}

#[derive(Debug)]
struct CachedEntry {
    entry: LogEntry,
    /// Encoded length of the entry.
    bytes: usize,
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
        self.cache.lock().copy_range(index + 1..)
    }

    /// Term and index of the last entry, or of the last purged one.
    pub(super) fn last(&self) -> (u64, u64) {
        let last = self.cache.lock().last_log_id();
        last.map_or((0, 0), |id| (id.leader_id.term, id.index))
    }

    /// Encoded length of all entries.
    pub(super) fn bytes(&self) -> usize {
        self.cache.lock().bytes
    }
}

impl CachedEntries {
    /// Returns the id of the last entry, or of the last purged entry if the log is empty.
    fn last_log_id(&self) -> Option<LogId> {
        match self.entries.last_key_value() {
            Some((_, last)) => Some(last.entry.log_id),
            None => self.purged,
        }
    }

    fn copy_range(&self, indexes: impl RangeBounds<u64>) -> Vec<LogEntry> {
        self.entries
            .range(indexes)
            .map(|(_, cached)| cached.entry.clone())
            .collect()
    }

    fn insert(&mut self, entry: LogEntry, bytes: usize) {
        let index = entry.log_id.index;
        self.bytes += bytes;
        if let Some(replaced) = self.entries.insert(index, CachedEntry { entry, bytes }) {
            self.bytes -= replaced.bytes;
        }
    }

    /// Removes the entries up to and including `last`.
    fn purge(&mut self, last: LogId) {
        self.purged = Some(last);
        self.entries = self.entries.split_off(&(last.index + 1));
        self.bytes = self.entries.values().map(|cached| cached.bytes).sum();
    }

    /// Removes the entries from `index` on.
    fn truncate(&mut self, index: u64) {
        let removed = self.entries.split_off(&index);
        self.bytes -= removed.values().map(|cached| cached.bytes).sum::<usize>();
    }
}

/// Makes a node that was the leader before a restart win a new election first.
///
/// In openraft, a *committed* vote for oneself means "I am the leader", so we clear that flag.
/// The old term must not continue: followers may have entries of it that this disk lost, and the
/// commit index is unknown. Seeing the flag, openraft would start an election at once, even without
/// a reachable majority (invariant G4 in the crate docs).
fn end_stale_leadership(vote: Vote, id: RaftId) -> Vote {
    let was_leader = vote.committed && vote.leader_id.node_id == id;
    Vote { committed: vote.committed && !was_leader, ..vote }
}

/// Encodes a value for the store.
pub(super) fn encode<T: serde::Serialize>(value: &T) -> io::Result<Vec<u8>> {
    wire::to_bytes(value).map_err(io::Error::other)
}

impl RaftLogReader<Types> for RaftLog {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<LogEntry>> {
        Ok(self.cache.lock().copy_range(range))
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.cache.lock().vote)
    }

    /// Returns at least one entry, and further ones up to [`MAX_APPEND_BYTES`].
    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<LogEntry>> {
        let cache = self.cache.lock();
        let mut entries = Vec::new();
        let mut bytes = 0;

        for (index, cached) in cache.entries.range(start..end) {
            bytes += cached.bytes;
            if *index != start && bytes > MAX_APPEND_BYTES {
                break;
            }
            entries.push(cached.entry.clone());
        }

        Ok(entries)
    }
}

impl RaftLogStorage<Types> for RaftLog {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let cache = self.cache.lock();
        Ok(LogState { last_purged_log_id: cache.purged, last_log_id: cache.last_log_id() })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let write = LogWrite::Meta(LogDisk::VOTE, encode(vote)?);
        self.disk.write_durable(vec![write]).await?;

        self.cache.lock().vote = Some(*vote);
        Ok(())
    }

    /// Tells openraft that the entries are flushed as soon as they are queued, so that leader and
    /// followers write in parallel (Ongaro, 2014, section 10.2.1). This is safe because we wait for
    /// the disk ourselves before we acknowledge or apply an entry: see
    /// [`LogDisk::wait_for_appends`].
    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = LogEntry> + Send,
        I::IntoIter: Send,
    {
        let mut writes = Vec::new();
        let mut is_from_leader = false;
        for entry in entries {
            let index = entry.log_id.index;
            is_from_leader |= entry.log_id.leader_id.node_id == self.id;
            let bytes = encode(&entry)?;
            self.cache.lock().insert(entry, bytes.len());
            writes.push(LogWrite::Entry(index, bytes));
        }

        self.disk.append(writes, is_from_leader).await?;
        callback.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        let from = last.next_index();
        self.cache.lock().truncate(from);
        self.disk.write_durable(vec![LogWrite::Truncate(from)]).await
    }

    async fn purge(&mut self, log_id: LogId) -> io::Result<()> {
        self.cache.lock().purge(log_id);
        self.disk.purge(log_id).await
    }
}
