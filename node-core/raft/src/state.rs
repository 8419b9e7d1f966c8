//! Cluster state as the state machine of openraft, and its snapshots.

use std::{io::Cursor, sync::Arc};

use covey_state::cluster_state::{ClusterState, StatePart};
use covey_types::wire;
use openraft::{
    EntryPayload, ErrorSubject, RaftSnapshotBuilder, StorageIOError, storage::RaftStateMachine,
};
use parking_lot::RwLock;
use tokio::sync::watch;

use super::{
    clock::IdleTime,
    disk::{LoadedLog, LogDisk, LogWrite},
    log::{encode, failed},
    types::{
        AppliedResults, LogEntry, LogId, Membership, ProposalBatch, RaftId, RaftNode, Snapshot,
        SnapshotMeta, StorageError, Types,
    },
};

/// Cluster state of one group; clones share it.
#[derive(Clone, Debug)]
pub(super) struct StateMachine {
    disk: LogDisk,
    stored: Arc<RwLock<StoredSnapshot>>,
    applied: watch::Sender<u64>,
    revision: watch::Sender<u64>,
    notifier: Arc<PartNotifier>,
    initial_end: AppliedEnd,
}

/// Notifies the subscribers of single parts: most entries do not concern them.
#[derive(Debug, Default)]
struct PartNotifier {
    /// Number of the last published change.
    changes: watch::Sender<u64>,
    /// For each part, the last entry that may have changed it.
    names: watch::Sender<u64>,
    settings: watch::Sender<u64>,
    economics: watch::Sender<u64>,
    sessions: watch::Sender<u64>,
    tasks: watch::Sender<u64>,
    schedules: watch::Sender<u64>,
    questions: watch::Sender<u64>,
}

impl PartNotifier {
    fn of(&self, part: StatePart) -> &watch::Sender<u64> {
        match part {
            StatePart::Names => &self.names,
            StatePart::Settings => &self.settings,
            StatePart::Economics => &self.economics,
            StatePart::Sessions => &self.sessions,
            StatePart::Tasks => &self.tasks,
            StatePart::Schedules => &self.schedules,
            StatePart::Questions => &self.questions,
        }
    }
}

/// End of a log.
#[derive(Clone, Copy, Debug)]
pub(super) struct AppliedEnd {
    /// Index of the last entry.
    pub(super) index: u64,
    /// Number of proposals since the first entry.
    pub(super) revision: u64,
}

#[derive(Debug, Default)]
struct StoredSnapshot {
    state: ClusterState,
    idle: IdleTime,
    applied: Option<LogId>,
    membership: Membership,
    snapshot: Option<(SnapshotMeta, Vec<u8>)>,
    /// Raft id of this member and its last entry at startup, until the state has reached both.
    replay: Option<(RaftId, Option<LogId>)>,
}

impl StoredSnapshot {
    /// Ends the replay if it is complete, and returns `true` in that case. An entry of a later term
    /// follows all entries that were ever applied here, also if the end of the log was replaced. The
    /// admission of this member follows all entries that its node applied with an earlier store.
    fn end_replay(&mut self) -> bool {
        let Self { applied, membership, replay, .. } = self;
        let is_complete = |(id, last): &mut (RaftId, Option<LogId>)| {
            *applied >= *last && membership.membership().get_node(id).is_some()
        };
        replay.take_if(is_complete).is_some()
    }
}

impl StateMachine {
    /// Restores the state of the snapshot; the log continues from there.
    pub(super) fn new(disk: LogDisk, loaded: &mut LoadedLog) -> Result<Self, wire::FormatError> {
        let mut kept =
            StoredSnapshot { snapshot: loaded.snapshot.take(), ..StoredSnapshot::default() };
        if let Some((meta, bytes)) = &kept.snapshot {
            kept.state = wire::from_bytes(bytes)?;
            kept.applied = meta.last_log_id;
            kept.membership = meta.last_membership.clone();
        }
        kept.replay =
            Some((loaded.id, loaded.entries.values().next_back().map(|entry| entry.log_id)));
        kept.end_replay();
        let index = kept.applied.map_or(0, |id| id.index);
        let revision = kept.state.revision();
        let later = loaded.entries.range(index + 1..).map(|(_, entry)| match &entry.payload {
            EntryPayload::Normal(ProposalBatch(proposals)) => proposals.len() as u64,
            EntryPayload::Blank | EntryPayload::Membership(_) => 0,
        });
        let began =
            AppliedEnd { index: loaded.last_index(), revision: revision + later.sum::<u64>() };
        let (applied, _) = watch::channel(index);
        let (revision, _) = watch::channel(revision);
        let news = Arc::new(PartNotifier::default());
        news.changes.send_replace(kept.state.change_log().last());
        Ok(Self {
            disk,
            stored: Arc::new(RwLock::new(kept)),
            applied,
            revision,
            notifier: news,
            initial_end: began,
        })
    }

    /// End of the log on disk at startup.
    pub(super) fn initial_end(&self) -> AppliedEnd {
        self.initial_end
    }

    /// Returns `true` while the state may be older than one that this node has had before (G8).
    pub(super) fn is_replaying(&self) -> bool {
        self.stored.read().replay.is_some()
    }

    /// Wakes the subscribers of tasks and schedules, whose overlay has changed.
    pub(super) fn notify_overlay(&self) {
        for subscribers in [&self.notifier.tasks, &self.notifier.schedules, &self.revision] {
            subscribers.send_modify(|_| {});
        }
    }

    /// Reads the applied state.
    pub(super) fn read<T>(&self, look: impl FnOnce(&ClusterState) -> T) -> T {
        look(&self.stored.read().state)
    }

    /// Lower bound of the Raft clock, in nanoseconds, from which this node continues as the next leader.
    pub(super) fn clock(&self) -> u64 {
        let kept = self.stored.read();
        kept.state.clock().saturating_add(kept.idle.nanos())
    }

    /// Records whether the group has a leader and a majority.
    pub(super) fn note_leader(&self, has_leader: bool) {
        self.stored.write().idle.note(has_leader);
    }

    /// Returns a copy of the applied state, and the index of its last entry.
    pub(super) fn copy(&self) -> (ClusterState, u64) {
        let kept = self.stored.read();
        (kept.state.clone(), kept.applied.map_or(0, |id| id.index))
    }

    /// Index of the last applied entry, as it grows.
    pub(super) fn applied(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    /// Revision, as it grows.
    pub(super) fn revision(&self) -> watch::Receiver<u64> {
        self.revision.subscribe()
    }

    /// Number of the last published change, as it grows.
    pub(super) fn subscribe_changes(&self) -> watch::Receiver<u64> {
        self.notifier.changes.subscribe()
    }

    /// Index of the last entry that may have changed `part`, as it grows.
    pub(super) fn follow(&self, part: StatePart) -> watch::Receiver<u64> {
        self.notifier.of(part).subscribe()
    }

    /// Notifies the subscribers of the whole state, and of the changed parts.
    fn notify(&self, changed: &[StatePart]) {
        let (index, revision, last) = {
            let kept = self.stored.read();
            let StoredSnapshot { state, applied, .. } = &*kept;
            (applied.map_or(0, |id| id.index), state.revision(), state.change_log().last())
        };
        let differs = |now: &mut u64, next: u64| std::mem::replace(now, next) != next;
        self.applied.send_replace(index);
        self.revision.send_if_modified(|now| differs(now, revision));
        self.notifier.changes.send_if_modified(|now| differs(now, last));
        for part in changed {
            self.notifier.of(*part).send_if_modified(|now| differs(now, index));
        }
    }

    /// Stores a snapshot, on disk first.
    async fn store_snapshot(&self, meta: SnapshotMeta, bytes: Vec<u8>) -> Result<(), StorageError> {
        let subject = || ErrorSubject::Snapshot(Some(meta.signature()));
        let both = (meta.clone(), bytes);
        let write_meta = LogWrite::Meta(LogDisk::SNAPSHOT, encode(subject(), &both)?);
        let upto = meta.last_log_id.map_or(0, |id| id.index);
        let written = self.disk.write_snapshot(upto, write_meta).await;
        written.map_err(|error| failed(subject(), &error))?;
        self.stored.write().snapshot = Some(both);
        Ok(())
    }
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> Result<(Option<LogId>, openraft::StoredMembership<RaftId, RaftNode>), StorageError> {
        let kept = self.stored.read();
        Ok((kept.applied, kept.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<AppliedResults>, StorageError>
    where
        I: IntoIterator<Item = LogEntry> + Send,
        I::IntoIter: Send,
    {
        // The majority may count this disk, whose sync is still pending.
        let lasts = self.disk.wait_for_appends().await;
        lasts.map_err(|error| failed(ErrorSubject::Logs, &error))?;
        let mut kept = self.stored.write();
        let before = kept.state.clock();
        let mut answers = Vec::new();
        let mut changed = Vec::new();
        for entry in entries {
            kept.applied = Some(entry.log_id);
            answers.push(AppliedResults(match entry.payload {
                EntryPayload::Blank => Vec::new(),
                EntryPayload::Normal(ProposalBatch(proposals)) => {
                    changed
                        .extend(proposals.iter().flat_map(|entry| entry.proposal.affected_parts()));
                    proposals.iter().map(|proposal| kept.state.apply(proposal.clone())).collect()
                }
                EntryPayload::Membership(members) => {
                    kept.membership = Membership::new(Some(entry.log_id), members);
                    Vec::new()
                }
            }));
        }
        if kept.state.clock() > before {
            kept.idle = IdleTime::begin();
        }
        if kept.end_replay() {
            changed.extend(StatePart::ALL);
        }
        drop(kept);
        self.notify(&changed);
        Ok(answers)
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<Cursor<Vec<u8>>>, StorageError> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: Box<Cursor<Vec<u8>>>,
    ) -> Result<(), StorageError> {
        let bytes = snapshot.into_inner();
        let state = wire::from_bytes(&bytes).map_err(|error| {
            StorageIOError::read_snapshot(Some(meta.signature()), openraft::AnyError::new(&error))
        })?;
        self.store_snapshot(meta.clone(), bytes).await?;
        {
            let mut kept = self.stored.write();
            kept.state = state;
            kept.idle = IdleTime::begin();
            kept.applied = meta.last_log_id;
            kept.membership = meta.last_membership.clone();
            kept.end_replay();
        }
        self.notify(&StatePart::ALL);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>, StorageError> {
        let kept = self.stored.read();
        Ok(kept.snapshot.as_ref().map(|(meta, bytes)| Snapshot {
            meta: meta.clone(),
            snapshot: Box::new(Cursor::new(bytes.clone())),
        }))
    }
}

impl RaftSnapshotBuilder<Types> for StateMachine {
    async fn build_snapshot(&mut self) -> Result<Snapshot, StorageError> {
        let (meta, bytes) = {
            let kept = self.stored.read();
            let bytes = encode(ErrorSubject::StateMachine, &kept.state)?;
            let place = kept.applied.map_or((0, 0), |id| (id.leader_id.term, id.index));
            let meta = SnapshotMeta {
                last_log_id: kept.applied,
                last_membership: kept.membership.clone(),
                snapshot_id: format!("{}-{}", place.0, place.1),
            };
            (meta, bytes)
        };
        self.store_snapshot(meta.clone(), bytes.clone()).await?;
        Ok(Snapshot { meta, snapshot: Box::new(Cursor::new(bytes)) })
    }
}
