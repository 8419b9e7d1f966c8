//! Safety properties of Raft, checked at every step (Ongaro and Ousterhout, 2014, figure 3).
//!
//! openraft orders leaders by term and node id, so a second leader may replace the first within one
//! term. The paper's properties of terms are therefore checked for these pairs.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hasher as _},
    ops::RangeInclusive,
    sync::{Arc, Mutex, MutexGuard},
};

use covey_types::wire;
use futures::FutureExt as _;
use openraft::RaftLogReader as _;

use crate::{
    log::RaftLog,
    types::{LogEntry, LogId, Vote},
};

/// State that all machines and the world share. Clones refer to the same state.
#[derive(Debug, Default)]
pub(super) struct Shared<T>(Arc<Mutex<T>>);

impl<T> Clone for Shared<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> Shared<T> {
    pub(super) fn new(value: T) -> Self {
        Self(Arc::new(Mutex::new(value)))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, T> {
        self.0.lock().unwrap()
    }
}

/// Term and node id of a leader.
type Leader = (u64, u64);

/// Observations so far, and the first violation.
#[derive(Debug, Default)]
pub(super) struct Rules {
    /// Hash of all events so far, by which two runs are compared.
    pub(super) trace: DefaultHasher,
    /// Leaders that have sent an append request.
    leaders: BTreeSet<Leader>,
    /// Hash of each entry that was written, by leader and index.
    written: BTreeMap<(Leader, u64), u64>,
    /// Entries applied on any machine, by index: the hash of the entry, and the leader that
    /// committed it or a later leader.
    applied: BTreeMap<u64, (u64, Leader)>,
    /// Hash of the state after each applied index.
    states: BTreeMap<u64, u64>,
    /// The last vote of each machine.
    votes: BTreeMap<usize, Vote>,
    /// Log of each running machine.
    pub(super) logs: BTreeMap<usize, RaftLog>,
    /// First violation of a rule.
    pub(super) violation: Option<String>,
    /// Set to print each event.
    verbose: bool,
}

impl Rules {
    pub(super) fn new(verbose: bool) -> Self {
        Self { verbose, ..Self::default() }
    }

    fn trace(&self, what: impl FnOnce() -> String) {
        if self.verbose {
            println!("           {}", what());
        }
    }

    fn require(&mut self, holds: bool, what: impl FnOnce() -> String) {
        if !holds && self.violation.is_none() {
            self.violation = Some(what());
        }
    }

    /// Log matching: an entry of one leader and index is equal on all machines.
    pub(super) fn on_entry_written(&mut self, machine: usize, id: LogId, bytes: &[u8]) {
        self.trace(|| format!("n{machine} has {id}"));
        let leader = (id.leader_id.term, id.leader_id.node_id);
        let hash = hash(bytes);
        let first = *self.written.entry((leader, id.index)).or_insert(hash);
        self.require(first == hash, || format!("log matching: {id} differs on n{machine}"));
    }

    /// An entry that any machine applied is never truncated.
    pub(super) fn on_truncate<'a>(
        &mut self,
        machine: usize,
        entries: impl Iterator<Item = (&'a u64, &'a Vec<u8>)>,
    ) {
        for (index, bytes) in entries {
            let is_uncommitted = self
                .applied
                .get(index)
                .is_none_or(|(applied_hash, _)| *applied_hash != hash(bytes));
            self.require(is_uncommitted, || {
                format!("durability: n{machine} discards entry {index}")
            });
        }
    }

    /// A vote is durable, and never decreases.
    pub(super) fn on_vote(&mut self, machine: usize, vote: Vote) {
        self.trace(|| format!("n{machine} votes {vote}"));
        let last = self.votes.insert(machine, vote);
        let grows = last.is_none_or(|last| vote >= last);
        self.require(grows, || format!("n{machine} voted {vote} after {last:?}"));
    }

    /// Leader completeness: a leader has all entries that earlier leaders committed.
    pub(super) fn on_leader_message(&mut self, machine: usize, vote: Vote) {
        let leader = (vote.leader_id.term, vote.leader_id.node_id);
        if !self.leaders.insert(leader) {
            return;
        }
        self.trace(|| format!("n{machine} leads as {vote}"));
        let Some(log) = self.logs.get(&machine).cloned() else {
            return;
        };
        let log_hashes: BTreeMap<u64, u64> = read(&log, 0..=u64::MAX)
            .iter()
            .map(|entry| (entry.log_id.index, hash_entry(entry)))
            .collect();
        // Entries before its first one are in its snapshot.
        let first = log_hashes.first_key_value().map_or(u64::MAX, |(index, _)| *index);
        let missing_entry = self.applied.range(first..).find(|(index, (hash, committer))| {
            *committer < leader && log_hashes.get(index).is_none_or(|own_hash| own_hash != hash)
        });
        let missing_entry = missing_entry.map(|(index, _)| *index);
        self.require(missing_entry.is_none(), || {
            format!("leader completeness: n{machine} leads as {vote} without {missing_entry:?}")
        });
    }

    /// State machine safety: all machines apply the same entries, and reach the same state.
    pub(super) fn on_apply(
        &mut self,
        machine: usize,
        indices: RangeInclusive<u64>,
        state: impl FnOnce() -> Vec<u8>,
    ) {
        let Some(log) = self.logs.get(&machine).cloned() else {
            return;
        };
        self.trace(|| format!("n{machine} applied {indices:?}"));
        let last = *indices.end();
        let entries = read(&log, indices);
        let Some(committer) = entries.last().map(|entry| entry.log_id.leader_id) else {
            return;
        };
        for entry in &entries {
            let index = entry.log_id.index;
            let hash = hash_entry(entry);
            let (first, _) = *self
                .applied
                .entry(index)
                .or_insert((hash, (committer.term, committer.node_id)));
            self.require(first == hash, || format!("n{machine} applied a different entry {index}"));
        }
        let hash = hash(&state());
        let first = *self.states.entry(last).or_insert(hash);
        self.require(first == hash, || format!("n{machine} holds another state at {last}"));
    }
}

fn read(log: &RaftLog, indices: RangeInclusive<u64>) -> Vec<LogEntry> {
    log.clone()
        .try_get_log_entries(indices)
        .now_or_never()
        .unwrap()
        .unwrap()
}

fn hash_entry(entry: &LogEntry) -> u64 {
    hash(&wire::to_bytes(entry).unwrap())
}

fn hash(bytes: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    hasher.finish()
}
