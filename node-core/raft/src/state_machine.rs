//! Cluster state as the state machine of openraft, and its snapshots.

use std::{io::Cursor, sync::Arc};

use covey_cluster_logic::cluster_state::{ClusterState, StatePart};
use covey_types::wire;
use openraft::{
    EntryPayload, ErrorSubject, RaftSnapshotBuilder, StorageIOError, storage::RaftStateMachine,
};
use parking_lot::RwLock;
use tokio::sync::watch;

use super::{
    clock::IdleTime,
    disk::{LoadedLog, LogDisk, LogWrite},
    log::{encode, storage_error},
    types::{
        AppliedResults, LogEntry, LogId, Membership, ProposalBatch, RaftId, RaftNode, Snapshot,
        SnapshotMeta, StorageError, Types,
    },
};

/// Cluster state of one group; clones share it.
#[derive(Clone, Debug)]
pub(super) struct StateMachine {
    disk: LogDisk,
    machine: Arc<RwLock<MachineState>>,
    applied: watch::Sender<u64>,
    revision: watch::Sender<u64>,
    notifier: Arc<PartNotifier>,
    initial_end: LogEnd,
}

/// Notifies the subscribers of individual parts of the state, so that they are not woken by the
/// many entries that do not concern them.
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
    fn sender(&self, part: StatePart) -> &watch::Sender<u64> {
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

/// Position of the end of a log.
#[derive(Clone, Copy, Debug)]
pub(super) struct LogEnd {
    /// Index of the last entry.
    pub(super) index: u64,
    /// Number of proposals since the first entry.
    pub(super) revision: u64,
}

/// Applied state, and the latest snapshot.
#[derive(Debug, Default)]
struct MachineState {
    state: ClusterState,
    idle: IdleTime,
    applied: Option<LogId>,
    membership: Membership,
    snapshot: Option<(SnapshotMeta, Vec<u8>)>,
    /// Raft id of this member and its last log entry at startup. Cleared once the state has applied
    /// that entry, and has admitted that id.
    replay: Option<(RaftId, Option<LogId>)>,
}

impl MachineState {
    /// Ends the replay if it is complete, and returns `true` in that case.
    ///
    /// Log ids compare by term first, so an entry of a later term ends the replay even if the end
    /// of the log was overwritten. For a member with a new store, the replay ends with its
    /// admission, which follows all entries that its node applied with the earlier store.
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
        let mut machine =
            MachineState { snapshot: loaded.snapshot.take(), ..MachineState::default() };
        if let Some((meta, bytes)) = &machine.snapshot {
            machine.state = wire::from_bytes(bytes)?;
            machine.applied = meta.last_log_id;
            machine.membership = meta.last_membership.clone();
        }
        machine.replay =
            Some((loaded.id, loaded.entries.values().next_back().map(|entry| entry.log_id)));
        machine.end_replay();
        let index = machine.applied.map_or(0, |id| id.index);
        let revision = machine.state.revision();
        let unapplied_counts =
            loaded.entries.range(index + 1..).map(|(_, entry)| match &entry.payload {
                EntryPayload::Normal(ProposalBatch(proposals)) => proposals.len() as u64,
                EntryPayload::Blank | EntryPayload::Membership(_) => 0,
            });
        let initial_end = LogEnd {
            index: loaded.last_index(),
            revision: revision + unapplied_counts.sum::<u64>(),
        };
        let (applied, _) = watch::channel(index);
        let (revision, _) = watch::channel(revision);
        let notifier = Arc::new(PartNotifier::default());
        notifier.changes.send_replace(machine.state.change_log().last());
        Ok(Self {
            disk,
            machine: Arc::new(RwLock::new(machine)),
            applied,
            revision,
            notifier,
            initial_end,
        })
    }

    /// End of the log on disk at startup.
    pub(super) fn initial_end(&self) -> LogEnd {
        self.initial_end
    }

    /// Returns `true` while the state may be older than one that this node has had before (G8).
    pub(super) fn is_replaying(&self) -> bool {
        self.machine.read().replay.is_some()
    }

    /// Wakes the subscribers of tasks and schedules, whose overlay has changed.
    pub(super) fn notify_overlay(&self) {
        for subscribers in [&self.notifier.tasks, &self.notifier.schedules, &self.revision] {
            subscribers.send_modify(|_| {});
        }
    }

    /// Reads the applied state.
    pub(super) fn read<T>(&self, reader: impl FnOnce(&ClusterState) -> T) -> T {
        reader(&self.machine.read().state)
    }

    /// Lower bound of the Raft clock in nanoseconds. If this node becomes the leader, its clock
    /// continues from this value.
    pub(super) fn clock(&self) -> u64 {
        let machine = self.machine.read();
        machine.state.clock().saturating_add(machine.idle.nanos())
    }

    /// Records whether the group has a leader and a majority.
    pub(super) fn record_leader(&self, has_leader: bool) {
        self.machine.write().idle.record_leader(has_leader);
    }

    /// Returns a copy of the applied state, and the index of its last entry.
    pub(super) fn copy(&self) -> (ClusterState, u64) {
        let machine = self.machine.read();
        (machine.state.clone(), machine.applied.map_or(0, |id| id.index))
    }

    /// Subscribes to the index of the last applied entry.
    pub(super) fn applied(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    /// Subscribes to the revision.
    pub(super) fn revision(&self) -> watch::Receiver<u64> {
        self.revision.subscribe()
    }

    /// Subscribes to the number of the last published change.
    pub(super) fn subscribe_changes(&self) -> watch::Receiver<u64> {
        self.notifier.changes.subscribe()
    }

    /// Subscribes to the index of the last entry that may have changed `part`.
    pub(super) fn follow(&self, part: StatePart) -> watch::Receiver<u64> {
        self.notifier.sender(part).subscribe()
    }

    /// Notifies the subscribers of the whole state, and of the changed parts.
    fn notify(&self, changed_parts: &[StatePart]) {
        let (index, revision, last_change) = {
            let machine = self.machine.read();
            let MachineState { state, applied, .. } = &*machine;
            (applied.map_or(0, |id| id.index), state.revision(), state.change_log().last())
        };
        let update = |current: &mut u64, next: u64| std::mem::replace(current, next) != next;
        self.applied.send_replace(index);
        self.revision.send_if_modified(|current| update(current, revision));
        self.notifier.changes.send_if_modified(|current| update(current, last_change));
        for part in changed_parts {
            self.notifier.sender(*part).send_if_modified(|current| update(current, index));
        }
    }

    /// Stores a snapshot, on disk first.
    async fn store_snapshot(&self, meta: SnapshotMeta, bytes: Vec<u8>) -> Result<(), StorageError> {
        let subject = || ErrorSubject::Snapshot(Some(meta.signature()));
        let snapshot = (meta.clone(), bytes);
        let write_meta = LogWrite::Meta(LogDisk::SNAPSHOT, encode(subject(), &snapshot)?);
        let upto = meta.last_log_id.map_or(0, |id| id.index);
        let result = self.disk.write_snapshot(upto, write_meta).await;
        result.map_err(|error| storage_error(subject(), &error))?;
        self.machine.write().snapshot = Some(snapshot);
        Ok(())
    }
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> Result<(Option<LogId>, openraft::StoredMembership<RaftId, RaftNode>), StorageError> {
        let machine = self.machine.read();
        Ok((machine.applied, machine.membership.clone()))
    }

    async fn apply<I>(&mut self, entries: I) -> Result<Vec<AppliedResults>, StorageError>
    where
        I: IntoIterator<Item = LogEntry> + Send,
        I::IntoIter: Send,
    {
        // The majority that committed these entries may include this node, whose sync may still be
        // pending. No entry is applied before it is durable here.
        let sync_result = self.disk.wait_for_appends().await;
        sync_result.map_err(|error| storage_error(ErrorSubject::Logs, &error))?;
        let mut machine = self.machine.write();
        let old_clock = machine.state.clock();
        let mut results = Vec::new();
        let mut changed_parts = Vec::new();
        for entry in entries {
            machine.applied = Some(entry.log_id);
            results.push(AppliedResults(match entry.payload {
                EntryPayload::Blank => Vec::new(),
                EntryPayload::Normal(ProposalBatch(proposals)) => {
                    changed_parts
                        .extend(proposals.iter().flat_map(|entry| entry.proposal.affected_parts()));
                    proposals.iter().map(|proposal| machine.state.apply(proposal.clone())).collect()
                }
                EntryPayload::Membership(members) => {
                    machine.membership = Membership::new(Some(entry.log_id), members);
                    Vec::new()
                }
            }));
        }
        if machine.state.clock() > old_clock {
            // Stewards have set their timers by the lagging clock.
            if machine.idle.lags_behind(machine.state.clock() - old_clock) {
                changed_parts.extend(StatePart::ALL);
            }
            machine.idle = IdleTime::begin();
        }
        if machine.end_replay() {
            changed_parts.extend(StatePart::ALL);
        }
        drop(machine);
        self.notify(&changed_parts);
        Ok(results)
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
            let mut machine = self.machine.write();
            machine.state = state;
            machine.idle = IdleTime::begin();
            machine.applied = meta.last_log_id;
            machine.membership = meta.last_membership.clone();
            machine.end_replay();
        }
        self.notify(&StatePart::ALL);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>, StorageError> {
        let machine = self.machine.read();
        Ok(machine.snapshot.as_ref().map(|(meta, bytes)| Snapshot {
            meta: meta.clone(),
            snapshot: Box::new(Cursor::new(bytes.clone())),
        }))
    }
}

impl RaftSnapshotBuilder<Types> for StateMachine {
    async fn build_snapshot(&mut self) -> Result<Snapshot, StorageError> {
        let (meta, bytes) = {
            let machine = self.machine.read();
            let bytes = encode(ErrorSubject::StateMachine, &machine.state)?;
            let (term, index) = machine.applied.map_or((0, 0), |id| (id.leader_id.term, id.index));
            let meta = SnapshotMeta {
                last_log_id: machine.applied,
                last_membership: machine.membership.clone(),
                snapshot_id: format!("{term}-{index}"),
            };
            (meta, bytes)
        };
        self.store_snapshot(meta.clone(), bytes.clone()).await?;
        Ok(Snapshot { meta, snapshot: Box::new(Cursor::new(bytes)) })
    }
}
