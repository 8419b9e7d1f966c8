//! Redacted copy of the log, which an observer gets instead of the whole one.
//!
//! An observer may not read the commands and the output of jobs, so the leader redacts what it sends
//! there. A store with such entries must never decide anything (invariant G12 in the crate docs):
//!
//! - It is marked before the first of them is written.
//! - A marked store takes no whole entry, and grants no vote. When the leader sends it the whole log,
//!   because its node has another role now, it is replaced by an empty one with a new Raft id.
//! - The leader makes no voter of a member that has not acknowledged the whole log since.

use std::{
    fmt,
    fs::File,
    io,
    path::{Path, PathBuf},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
};

use covey_cluster_logic::cluster_state::{ClusterState, ProposalEntry};
use covey_types::{NodeId, wire};
use openraft::{EntryPayload, raft::AppendEntriesRequest};

use super::{
    packet::RaftRequest,
    types::{ProposalBatch, RaftId, Snapshot, Types},
};

/// File in the folder of a store that has redacted entries.
const MARK_FILE: &str = "redacted";

/// Mark of a store that has redacted entries.
#[derive(Debug, Default)]
pub(super) struct RedactionMark {
    /// Folder of the store; unset for a store in memory.
    folder: OnceLock<PathBuf>,
    is_set: AtomicBool,
    /// Set once a leader has sent whole entries to the marked store.
    awaits_replacement: AtomicBool,
}

impl RedactionMark {
    /// Reads the mark of the store in `folder`.
    pub(super) fn load(&self, folder: &Path) {
        // An unreadable mark counts as set, which at worst has the store refilled.
        let is_set = folder.join(MARK_FILE).try_exists().unwrap_or(true);
        self.is_set.store(is_set, Ordering::Relaxed);
        self.folder.get_or_init(|| folder.to_owned());
    }

    pub(super) fn is_set(&self) -> bool {
        self.is_set.load(Ordering::Relaxed)
    }

    pub(super) fn awaits_replacement(&self) -> bool {
        self.awaits_replacement.load(Ordering::Relaxed)
    }

    pub(super) fn request_replacement(&self) {
        self.awaits_replacement.store(true, Ordering::Relaxed);
    }

    /// Sets the mark durably. That blocks for two flushes, once in the life of a store.
    pub(super) fn set(&self) -> io::Result<()> {
        if let Some(folder) = self.folder.get().filter(|_| !self.is_set()) {
            File::create(folder.join(MARK_FILE))?.sync_all()?;
            covey_os::folder::sync(folder)?;
        }
        self.is_set.store(true, Ordering::Relaxed);
        Ok(())
    }
}

/// Decides which members get the redacted log.
#[derive(Clone)]
pub(super) struct RedactionRule(pub(super) Arc<dyn Fn(RaftId, NodeId) -> bool + Send + Sync>);

impl RedactionRule {
    pub(super) fn applies_to(&self, id: RaftId, node: NodeId) -> bool {
        (self.0)(id, node)
    }
}

impl fmt::Debug for RedactionRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RedactionRule")
    }
}

/// Returns the request that appends the redacted form of the entries.
pub(super) fn redact_append(mut append: AppendEntriesRequest<Types>) -> RaftRequest {
    let mut is_altered = false;
    for entry in &mut append.entries {
        if let EntryPayload::Normal(batch) = &mut entry.payload {
            let mut proposals = batch.0.to_vec();
            proposals.iter_mut().for_each(ProposalEntry::redact);
            is_altered |= *proposals != *batch.0;
            *batch = ProposalBatch(proposals.into());
        }
    }

    RaftRequest::RedactedAppend { append, is_altered }
}

/// Redacts a snapshot, and returns `true` if that has altered it.
pub(super) fn redact_snapshot(snapshot: &mut Snapshot) -> Result<bool, wire::FormatError> {
    let whole: ClusterState = wire::from_bytes(&snapshot.snapshot)?;
    let mut state = whole.clone();
    state.redact();

    snapshot.snapshot = wire::to_bytes(&state)?;
    Ok(state != whole)
}
