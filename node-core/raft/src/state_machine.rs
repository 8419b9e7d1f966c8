//! Cluster state as the state machine of openraft, and its snapshots.
//!
//! openraft applies committed entries here, and the rest of the node reads the resulting state or
//! subscribes to its changes. Only snapshots are written to disk. After a restart, the state begins
//! at the last snapshot and *replays* the log. Until the replay ends, the state may be older than
//! before the restart, so the node must not start work based on it (invariant G8 in the crate
//! docs).

use std::{io, sync::Arc};

use covey_cluster_logic::cluster_state::{ClusterState, StatePart};
use covey_types::wire;
use futures::{Stream, TryStreamExt as _};
use openraft::{
    EntryPayload, RaftSnapshotBuilder,
    storage::{EntryResponder, RaftStateMachine},
};
use parking_lot::RwLock;
use tokio::sync::{Mutex, watch};

use super::{
    clock::IdleTime,
    disk::{LoadedLog, LogDisk, SnapshotOrigin},
    log::encode,
    types::{
        AppliedResults, LogEntry, LogId, Membership, ProposalBatch, RaftId, Snapshot, SnapshotMeta,
        Types,
    },
};

/// Handle of openraft, which runs this state machine.
pub(super) type Raft = openraft::Raft<Types, StateMachine>;

/// Cluster state of one group; clones share it.
#[derive(Clone, Debug)]
pub(super) struct StateMachine {
    disk: LogDisk,
    machine: Arc<RwLock<MachineState>>,
    /// Index of the last applied entry.
    applied: watch::Sender<u64>,
    /// Number of applied proposals. One entry may contain several proposals.
    revision: watch::Sender<u64>,
    notifier: Arc<PartNotifier>,
    /// Held while a snapshot is built or installed. openraft runs the two in parallel, and a built
    /// snapshot must not replace a later, received one, whose entries are purged.
    snapshot_turn: Arc<Mutex<()>>,
    /// End of the log on disk at startup.
    initial_end: LogEnd,
}

/// Notifies the subscribers of individual parts of the state, so that they are not woken by the
/// many entries that do not concern them.
#[derive(Debug, Default)]
struct PartNotifier {
    /// Sequence number of the latest item in the state's change log.
    changes: watch::Sender<u64>,
    /// For each part, the last entry that may have changed it.
    names: watch::Sender<u64>,
    settings: watch::Sender<u64>,
    market_state: watch::Sender<u64>,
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
            StatePart::Market => &self.market_state,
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
    /// Time since an entry last advanced the Raft clock (the time that the leader writes into
    /// each entry). Used to estimate that clock between entries.
    idle: IdleTime,
    applied: Option<LogId>,
    membership: Membership,
    /// Latest snapshot: its metadata, and the encoded `ClusterState`.
    snapshot: Option<(SnapshotMeta, Vec<u8>)>,
    /// Point that the state must reach after a start; `None` once the state has reached it.
    replay: Option<ReplayTarget>,
}

/// Condition for the end of the replay.
#[derive(Debug)]
struct ReplayTarget {
    /// Raft id of this member, which the group must have admitted.
    id: RaftId,
    /// Last log entry at startup, which the state must have applied.
    last_entry: Option<LogId>,
}

impl MachineState {
    /// Ends the replay if it is complete, and returns `true` in that case.
    ///
    /// Usually the replay is complete once the last entry found at startup is applied. A new leader
    /// may have overwritten that entry. Any entry from the new leader then ends the replay, because
    /// log ids compare by term first.
    ///
    /// A node that lost its store starts with an empty log, so it waits for the entry that admits
    /// its new Raft id. That entry comes after everything that the node applied before the loss.
    fn end_replay(&mut self) -> bool {
        let Some(target) = &self.replay else { return false };

        let is_admitted = self.membership.membership().get_node(&target.id).is_some();
        let is_complete = is_admitted && self.applied >= target.last_entry;
        if is_complete {
            self.replay = None;
        }

        is_complete
    }

    /// Applies one entry, and adds the parts that it may have changed to `changed_parts`.
    fn apply(&mut self, entry: LogEntry, changed_parts: &mut Vec<StatePart>) -> AppliedResults {
        self.applied = Some(entry.log_id);

        let mut results = Vec::new();
        match entry.payload {
            EntryPayload::Blank => {}
            EntryPayload::Normal(ProposalBatch(proposals)) => {
                for proposed in proposals.iter() {
                    changed_parts.extend(proposed.proposal.affected_parts());
                    results.push(self.state.apply(proposed.clone()));
                }
            }
            EntryPayload::Membership(members) => {
                self.membership = Membership::new(Some(entry.log_id), members);
            }
        }

        AppliedResults(results)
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

        let last_entry = loaded.entries.values().next_back().map(|entry| entry.log_id);
        machine.replay = Some(ReplayTarget { id: loaded.id, last_entry });
        // If the snapshot covers the whole log, there may be nothing to replay.
        machine.end_replay();

        // The revision at the end of the log includes the proposals that follow the snapshot.
        let index = machine.applied.map_or(0, |id| id.index);
        let revision = machine.state.revision();
        let mut initial_end = LogEnd { index: loaded.last_index(), revision };
        for (_, entry) in loaded.entries.range(index + 1..) {
            if let EntryPayload::Normal(ProposalBatch(proposals)) = &entry.payload {
                initial_end.revision += proposals.len() as u64;
            }
        }

        let notifier = Arc::new(PartNotifier::default());
        notifier.changes.send_replace(machine.state.change_log().last());

        Ok(Self {
            disk,
            machine: Arc::new(RwLock::new(machine)),
            applied: watch::Sender::new(index),
            revision: watch::Sender::new(revision),
            notifier,
            snapshot_turn: Arc::default(),
            initial_end,
        })
    }

    /// End of the log on disk at startup.
    pub(super) fn initial_end(&self) -> LogEnd {
        self.initial_end
    }

    /// Returns `true` while the state may still be older than it was before the restart.
    pub(super) fn is_replaying(&self) -> bool {
        self.machine.read().replay.is_some()
    }

    /// Wakes the subscribers of tasks and schedules because the *overlay* changed.
    ///
    /// When one of two nodes fails, the other has no majority and cannot write to the log. It keeps
    /// running jobs in a local copy of the state, the overlay.
    pub(super) fn notify_overlay(&self) {
        for subscribers in [&self.notifier.tasks, &self.notifier.schedules, &self.revision] {
            // No entry was applied, so the value stays the same. This only wakes the subscribers.
            subscribers.send_modify(|_| {});
        }
    }

    /// Returns `true` if `member` votes according to the applied entries.
    pub(super) fn is_voter(&self, member: RaftId) -> bool {
        self.machine.read().membership.voter_ids().any(|id| id == member)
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

    /// Returns the index of the last entry that a read can see. The subscribers learn of it later.
    pub(super) fn applied_index(&self) -> u64 {
        self.machine.read().applied.map_or(0, |id| id.index)
    }

    /// Subscribes to the index of the last applied entry.
    pub(super) fn applied(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    /// Subscribes to the revision.
    pub(super) fn revision(&self) -> watch::Receiver<u64> {
        self.revision.subscribe()
    }

    /// Subscribes to the sequence number of the latest item in the state's change log.
    pub(super) fn subscribe_changes(&self) -> watch::Receiver<u64> {
        self.notifier.changes.subscribe()
    }

    /// Subscribes to the index of the last entry that may have changed `part`.
    pub(super) fn follow(&self, part: StatePart) -> watch::Receiver<u64> {
        self.notifier.sender(part).subscribe()
    }

    /// Notifies the subscribers of the whole state, and of the changed parts.
    fn notify(&self, changed_parts: &[StatePart]) {
        let machine = self.machine.read();
        let index = machine.applied.map_or(0, |id| id.index);
        let revision = machine.state.revision();
        let last_change = machine.state.change_log().last();
        drop(machine);

        self.applied.send_replace(index);
        send_if_changed(&self.revision, revision);
        send_if_changed(&self.notifier.changes, last_change);
        for part in changed_parts {
            send_if_changed(self.notifier.sender(*part), index);
        }
    }

    /// Stores a snapshot, on disk first.
    async fn store_snapshot(
        &self,
        meta: SnapshotMeta,
        bytes: Vec<u8>,
        origin: SnapshotOrigin,
    ) -> io::Result<()> {
        let snapshot = (meta.clone(), bytes);
        let encoded = encode(&snapshot)?;
        self.disk.write_snapshot(meta.last_log_id, encoded, origin).await?;

        self.machine.write().snapshot = Some(snapshot);
        Ok(())
    }
}

/// Publishes `value`, but wakes the subscribers only if it differs from the previous value.
fn send_if_changed(sender: &watch::Sender<u64>, value: u64) {
    sender.send_if_modified(|current| std::mem::replace(current, value) != value);
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotBuilder = Self;
    type SnapshotData = Vec<u8>;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, Membership)> {
        let machine = self.machine.read();
        Ok((machine.applied, machine.membership.clone()))
    }

    async fn apply<S>(&mut self, entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        let entries: Vec<_> = entries.try_collect().await?;

        // The majority that committed these entries may include this node, whose sync may still be
        // pending. No entry is applied before it is durable here.
        self.disk.wait_for_appends().await?;

        let mut machine = self.machine.write();
        let old_clock = machine.state.clock();
        let mut results = Vec::new();
        let mut changed_parts = Vec::new();
        for (entry, responder) in entries {
            let outcomes = machine.apply(entry, &mut changed_parts);
            results.extend(responder.map(|responder| (responder, outcomes)));
        }

        if machine.state.clock() > old_clock {
            // Subscribers set their timers by this node's estimate of the clock. If the estimate
            // lagged, they must all wake up and set their timers again.
            if machine.idle.lags_behind(machine.state.clock() - old_clock) {
                changed_parts.extend(StatePart::ALL);
            }
            machine.idle = IdleTime::begin();
        }

        // Subscribers hold back their work during the replay, so wake them all when it ends.
        if machine.end_replay() {
            changed_parts.extend(StatePart::ALL);
        }
        drop(machine);

        // A caller that has its outcome must find its change in the state, and in the revision.
        self.notify(&changed_parts);
        for (responder, outcomes) in results {
            responder.send(outcomes);
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, bytes: Vec<u8>) -> io::Result<()> {
        let state = wire::from_bytes(&bytes).map_err(io::Error::other)?;

        let _turn = self.snapshot_turn.lock().await;
        self.store_snapshot(meta.clone(), bytes, SnapshotOrigin::Received)
            .await?;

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

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        let machine = self.machine.read();
        Ok(machine
            .snapshot
            .as_ref()
            .map(|(meta, bytes)| Snapshot { meta: meta.clone(), snapshot: bytes.clone() }))
    }
}

impl RaftSnapshotBuilder<Types> for StateMachine {
    type SnapshotData = Vec<u8>;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let _turn = self.snapshot_turn.lock().await;
        let (meta, bytes) = {
            let machine = self.machine.read();
            // No purge would follow a second copy, so the log file would grow with each request.
            if let Some((meta, bytes)) = &machine.snapshot
                && meta.last_log_id == machine.applied
            {
                return Ok(Snapshot { meta: meta.clone(), snapshot: bytes.clone() });
            }

            let bytes = encode(&machine.state)?;
            let meta = SnapshotMeta {
                last_log_id: machine.applied,
                last_membership: machine.membership.clone(),
            };
            (meta, bytes)
        };

        self.store_snapshot(meta.clone(), bytes.clone(), SnapshotOrigin::Built)
            .await?;
        Ok(Snapshot { meta, snapshot: bytes })
    }
}
