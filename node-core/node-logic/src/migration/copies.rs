//! Snapshots of agent states: stored on the node that runs the agent and on a backup node, and
//! restored by new instances.
//!
//! A *state* is the bytes that an agent exports in order to continue elsewhere; data folders are
//! handled by `data_folders`. Each node publishes the versions of the snapshots on its disk. That
//! tells the agent's node that its backup is complete, and tells a new instance where to fetch the
//! newest state. An *epoch* identifies one instance of an agent. The state outlasts all
//! instances and versions, until the agent is removed.

mod fetch;
mod spare;
mod sweep;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    agent::{AgentPhase, AgentState, DataSetId, replica::base_of},
    ids::{Epoch, Name, NodeId, Ticket},
    limits::TIMER_SLACK,
    time::{Instant, Now},
};

use self::spare::SpareCopies;
use crate::{
    message::{MigrationMessage, TransferId},
    migration::{
        backup_nodes::BackupNodes,
        transfer::{Chunk, ChunkResult, IncomingTransfer, OutgoingTransfer, new_transfer_id, send},
    },
    outbox::{InternalEvent, Outbox, StoreRecord},
    records::{NodeRecord, NodeRecordKey, Snapshot, SnapshotVersion},
    supervision::{LocalView, desired_state, published_snapshot, status_of, stored_agent},
};

/// Snapshots that this node stores, sends, receives or requests.
#[derive(Debug)]
pub(super) struct SnapshotCopies {
    me: NodeId,
    snapshots: BTreeMap<Name, Snapshot>,
    /// Latest instance on this node of each agent that keeps a state.
    instances: BTreeMap<Name, StatefulInstance>,
    /// Total size of the states in `snapshots`.
    bytes: usize,
    /// Snapshots stored while handling the current input. `on_append` moves them to `unsynced`.
    unwritten: Vec<(Name, SnapshotVersion)>,
    /// Snapshots whose write is in progress, by ticket. A version is published only once it is on
    /// disk.
    unsynced: BTreeMap<Ticket, Vec<(Name, SnapshotVersion)>>,
    backup_nodes: BackupNodes,
    /// Transfers to backup nodes.
    uploads: BTreeMap<Name, SnapshotUpload>,
    /// Time at which each new state goes to further nodes, unless its backup node has it by then.
    spares_due: BTreeMap<Name, Instant>,
    /// Spare copies that this node has sent recently.
    spares_sent: BTreeMap<Name, SpareCopies>,
    /// Origin of each stored snapshot that has arrived since this node started.
    origins: BTreeMap<Name, SnapshotOrigin>,
    /// Transfers to nodes that requested a snapshot.
    serving: BTreeMap<(NodeId, TransferId), OutgoingTransfer>,
    /// Snapshots that this node is receiving as a backup node, by sender and transfer.
    incoming: BTreeMap<(NodeId, TransferId), IncomingSnapshot>,
    /// Instances that wait for their state.
    fetching: BTreeMap<Name, SnapshotFetch>,
    /// Time of the next periodic check.
    sweep_at: Instant,
}

/// Instance on this node whose snapshots are stored.
#[derive(Debug)]
struct StatefulInstance {
    epoch: Epoch,
    /// Data set of the agent when the instance got its state.
    data_set: Option<DataSetId>,
    /// State from a hand-off, until the instance has restored it.
    arrived_state: Option<AgentState>,
}

/// Transfer of a snapshot to its backup node.
#[derive(Debug)]
struct SnapshotUpload {
    id: TransferId,
    version: SnapshotVersion,
    sending: OutgoingTransfer,
    /// Bytes acknowledged at the last periodic check; used to notice a stalled upload.
    last_confirmed: Option<usize>,
}

/// Snapshot that this node is receiving as a backup node.
#[derive(Debug)]
struct IncomingSnapshot {
    name: Name,
    version: SnapshotVersion,
    receiving: IncomingTransfer,
}

/// Transfer that delivered a stored snapshot.
#[derive(Debug)]
struct SnapshotOrigin {
    sender: NodeId,
    id: TransferId,
    /// Whether the snapshot's agent is unknown here, perhaps only because its news is late.
    awaits_agent: bool,
}

/// Snapshot that a member has on its disk. Ordered by version, so `max` finds the newest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PublishedCopy {
    version: SnapshotVersion,
    node: NodeId,
}

/// Instance that waits for its state.
#[derive(Debug)]
struct SnapshotFetch {
    epoch: Epoch,
    /// Node that is being asked for the snapshot.
    from: NodeId,
    id: TransferId,
    state: IncomingTransfer,
    /// Time of the request, or of the latest chunk.
    last_message: Instant,
    /// Nodes that did not deliver the snapshot.
    failed: BTreeSet<NodeId>,
    /// Number of timeouts of each node that was asked.
    timeouts: BTreeMap<NodeId, u32>,
}

impl SnapshotCopies {
    /// Maximum size of all stored snapshots in bytes: eight of the maximum length.
    const CAPACITY: usize = 8 * AgentState::MAX_LEN;
    /// Interval of checks for missing backups and obsolete snapshots.
    const SWEEP_INTERVAL: Duration = Duration::from_millis(1_000);
    /// Timeout after which a request is repeated: a lost connection loses the request.
    const RETRY_TIMEOUT: Duration = Duration::from_millis(1_000);
    /// Maximum number of timeouts before a silent node counts as failed.
    const MAX_TIMEOUTS: u32 = 8;

    /// Creates the service with the snapshots on disk.
    pub(super) fn new(now: Now, me: NodeId, snapshots: Vec<(Name, Snapshot)>) -> Self {
        let bytes = snapshots.iter().map(|(_, snapshot)| snapshot.state.len()).sum();
        Self {
            me,
            snapshots: snapshots.into_iter().collect(),
            instances: BTreeMap::new(),
            bytes,
            unwritten: Vec::new(),
            unsynced: BTreeMap::new(),
            backup_nodes: BackupNodes::default(),
            uploads: BTreeMap::new(),
            spares_due: BTreeMap::new(),
            spares_sent: BTreeMap::new(),
            origins: BTreeMap::new(),
            serving: BTreeMap::new(),
            incoming: BTreeMap::new(),
            fetching: BTreeMap::new(),
            sweep_at: now.at + Self::SWEEP_INTERVAL,
        }
    }

    /// Publishes the versions of all stored snapshots.
    pub(super) fn publish_versions(&self, out: &mut Outbox) {
        for (name, snapshot) in &self.snapshots {
            publish_version(name, Some(snapshot.version), out);
        }
    }

    /// Returns the snapshot of `name` on this node.
    pub(super) fn get(&self, name: &Name) -> Option<&Snapshot> {
        self.snapshots.get(name)
    }

    /// Stores the state that a running agent of this node exported.
    pub(super) fn on_snapshot(
        &mut self,
        name: &Name,
        epoch: Epoch,
        state: AgentState,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let Some(status) = status_of(view.gossip, self.me, name) else {
            return;
        };
        let Some(instance) = self.instances.get(name) else {
            return;
        };
        if status.epoch != epoch || instance.epoch != epoch {
            return;
        }

        // The last state of a removed agent must not pass to a new agent of the same name.
        let is_removed =
            status.phase == AgentPhase::Stopping && instance.data_set != data_set_of(name, view);
        if !is_removed {
            self.store_snapshot(name, epoch, state, view, out);
        }
    }

    /// Holds the state from a hand-off until its instance runs.
    ///
    /// If the instance cannot restore it, the source continues under its lower epoch. A snapshot
    /// with this epoch would then hide all later snapshots of the source.
    pub(super) fn on_state_arrived(
        &mut self,
        name: Name,
        epoch: Epoch,
        state: AgentState,
        view: LocalView<'_>,
    ) {
        // The state of an agent with a data folder is saved by the snapshots of that folder
        // instead.
        if desired_state(view.gossip, &name).is_some_and(|desired| desired.spec.data.is_some()) {
            return;
        }

        let data_set = data_set_of(&name, view);
        self.instances
            .insert(name, StatefulInstance { epoch, data_set, arrived_state: Some(state) });
    }

    /// Stores the state that an instance has restored in a hand-off.
    pub(super) fn on_instance_running(
        &mut self,
        name: &Name,
        epoch: Epoch,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        if let Some(instance) = self.instances.get_mut(name)
            && instance.epoch == epoch
            && let Some(state) = instance.arrived_state.take()
        {
            self.store_snapshot(name, epoch, state, view, out);
        }
    }

    /// Stores the next snapshot of an instance on this node, and sends it to the backup node.
    fn store_snapshot(
        &mut self,
        name: &Name,
        epoch: Epoch,
        state: AgentState,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let Some(data_set) = data_set_of(name, view) else {
            return;
        };

        // The numbering restarts with each instance.
        let seq = match self.snapshots.get(name).map(|snapshot| snapshot.version) {
            Some(last) if last.epoch == epoch => last.seq + 1,
            _ => 1,
        };
        let version = SnapshotVersion { epoch, seq, data_set };

        // If there is no room, nothing needs undoing: only stored snapshots are published or sent.
        self.store(name, Snapshot { version, state }, out);
        self.send_copy(name, view, out);
        self.schedule_spare_copies(name, view);
    }

    /// Stores a snapshot; returns `true` if this or a later one is now stored.
    fn store(&mut self, name: &Name, snapshot: Snapshot, out: &mut Outbox) -> bool {
        if self.has_at_least(name, snapshot.version) {
            return true;
        }

        let size = snapshot.state.len();
        let freed_bytes = self.snapshots.get(name).map_or(0, |previous| previous.state.len());
        let total_bytes = self.bytes - freed_bytes + size;
        if size > AgentState::MAX_LEN || total_bytes > Self::CAPACITY {
            return false;
        }

        self.bytes = total_bytes;
        self.origins.remove(name);
        self.unwritten.push((name.clone(), snapshot.version));
        out.record(StoreRecord::Snapshot(name.clone(), Some(snapshot.clone())));
        self.snapshots.insert(name.clone(), snapshot);
        true
    }

    /// Whether this node stores `version` of the snapshot of `name`, or a later version.
    fn has_at_least(&self, name: &Name, version: SnapshotVersion) -> bool {
        self.snapshots
            .get(name)
            .is_some_and(|snapshot| snapshot.version >= version)
    }

    /// Deletes the snapshot of `name`, also from the disk, and withdraws its published version.
    fn drop_copy(&mut self, name: &Name, out: &mut Outbox) {
        if let Some(snapshot) = self.snapshots.remove(name) {
            self.bytes -= snapshot.state.len();
            self.uploads.remove(name);
            self.origins.remove(name);
            out.record(StoreRecord::Snapshot(name.clone(), None));
            publish_version(name, None, out);
        }
    }

    /// Deletes all snapshots when this node joins another cluster.
    pub(super) fn clear(&mut self, out: &mut Outbox) {
        let names: Vec<Name> = self.snapshots.keys().cloned().collect();
        for name in &names {
            self.drop_copy(name, out);
        }
    }

    /// Notes that the disk write `ticket` holds the snapshots stored during the current input.
    pub(super) fn on_append(&mut self, ticket: Ticket) {
        if !self.unwritten.is_empty() {
            self.unsynced.insert(ticket, std::mem::take(&mut self.unwritten));
        }
    }

    /// Publishes the snapshots whose records are on disk.
    pub(super) fn on_appended(&mut self, ticket: Ticket, out: &mut Outbox) {
        for (name, version) in self.unsynced.remove(&ticket).unwrap_or_default() {
            // The snapshot may have been dropped during the write.
            if self.has_at_least(&name, version) {
                publish_version(&name, Some(version), out);
            }
        }
    }

    /// Sends the snapshot of `name` to its backup node, unless that node has it or is receiving it.
    fn send_copy(&mut self, name: &Name, view: LocalView<'_>, out: &mut Outbox) {
        let Some(snapshot) = self.snapshots.get(name) else {
            return;
        };
        let version = snapshot.version;
        let has_version = |node| published_snapshot(view.gossip, node, name) >= Some(version);

        // A large upload may itself delay the heartbeats, so it goes on until it stalls.
        let receiver = self
            .uploads
            .get(name)
            .filter(|upload| !upload.sending.may_be_complete())
            .map(|upload| upload.sending.to);
        let overdue: Vec<NodeId> = view.membership.overdue(view.now).collect();
        let is_out_of_reach =
            |node| overdue.contains(&node) && !has_version(node) && receiver != Some(node);
        let Some(backup_node) = self.backup_nodes.choose(name, self.me, view, is_out_of_reach)
        else {
            return;
        };

        // An older upload finishes first. Otherwise a large state that changes all the time would
        // never arrive.
        let is_under_way = self.uploads.get(name).is_some_and(|upload| {
            upload.sending.to == backup_node
                && (upload.version == version || !upload.sending.may_be_complete())
        });
        if has_version(backup_node) || is_under_way {
            return;
        }

        let upload = start_upload(backup_node, name, snapshot, out);
        self.uploads.insert(name.clone(), upload);
    }

    /// Handles a request to store a snapshot.
    pub(super) fn on_store_request(
        &mut self,
        from: NodeId,
        id: TransferId,
        name: Name,
        version: SnapshotVersion,
        out: &mut Outbox,
    ) {
        // A new request replaces the sender's unfinished transfer for the same agent.
        self.incoming
            .retain(|(sender, _), incoming| *sender != from || incoming.name != name);

        if self.has_at_least(&name, version) {
            let reason = "a newer copy is stored on this computer".to_owned();
            send(from, MigrationMessage::Failed { id, reason }, out);
            return;
        }

        let receiving = IncomingTransfer::default();
        self.incoming
            .insert((from, id), IncomingSnapshot { name, version, receiving });
    }

    /// Handles a request for the snapshot of `name`.
    pub(super) fn on_fetch(&mut self, from: NodeId, id: TransferId, name: &Name, out: &mut Outbox) {
        let Some(snapshot) = self.snapshots.get(name) else {
            let reason = "no copy is stored on this computer".to_owned();
            send(from, MigrationMessage::Failed { id, reason }, out);
            return;
        };

        let mut sending = OutgoingTransfer::new(from, id, snapshot.state.clone());
        sending.advance(out);
        self.keep_serving(id, sending);
    }

    /// Remembers a transfer to a fetching node if it has chunks left to send. The last chunk is
    /// never acknowledged, so there is nothing to wait for after that.
    fn keep_serving(&mut self, id: TransferId, sending: OutgoingTransfer) {
        if !sending.may_be_complete() {
            self.serving.insert((sending.to, id), sending);
        }
    }

    /// Handles a chunk of a snapshot to store, or of a state that an instance waits for.
    pub(super) fn on_chunk(
        &mut self,
        from: NodeId,
        id: TransferId,
        chunk: Chunk<'_>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        if self.incoming.contains_key(&(from, id)) {
            self.on_backup_chunk(from, id, chunk, view, out);
        } else {
            self.on_fetched_chunk(view.now, from, id, chunk, out);
        }
    }

    /// Handles a chunk of a snapshot that this node is to store as a backup node.
    fn on_backup_chunk(
        &mut self,
        from: NodeId,
        id: TransferId,
        chunk: Chunk<'_>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let Some(incoming) = self.incoming.get_mut(&(from, id)) else {
            return;
        };

        match incoming.receiving.append_chunk(chunk.at, chunk.total, chunk.bytes) {
            ChunkResult::Part(bytes) => send(from, MigrationMessage::Ack { id, bytes }, out),
            ChunkResult::TooLong => {
                self.incoming.remove(&(from, id));
            }
            ChunkResult::Whole(state) => {
                let name = incoming.name.clone();
                let snapshot = Snapshot { version: incoming.version, state };
                self.incoming.remove(&(from, id));
                send(from, MigrationMessage::Ack { id, bytes: chunk.total }, out);

                // A copy that is already stored keeps its origin, so that this sender cannot
                // withdraw it.
                if self.has_at_least(&name, snapshot.version) {
                    return;
                }

                // Success needs no further response: the sender sees it in the version that this
                // node publishes.
                let awaits_agent = data_set_of(&name, view) != Some(snapshot.version.data_set);
                if !self.store(&name, snapshot, out) {
                    self.refuse(view.now, from, name, out);
                    return;
                }

                self.origins
                    .insert(name, SnapshotOrigin { sender: from, id, awaits_agent });
                if awaits_agent {
                    out.internal_event(InternalEvent::Outdated(from));
                }
            }
        }
    }

    /// Handles a chunk of a state that an instance on this node waits for.
    fn on_fetched_chunk(
        &mut self,
        now: Now,
        from: NodeId,
        id: TransferId,
        chunk: Chunk<'_>,
        out: &mut Outbox,
    ) {
        let found = self
            .fetching
            .iter_mut()
            .find(|(_, fetch)| fetch.from == from && fetch.id == id);
        let Some((name, fetching)) = found else { return };

        fetching.last_message = now.at;
        match fetching.state.append_chunk(chunk.at, chunk.total, chunk.bytes) {
            ChunkResult::Part(bytes) => send(from, MigrationMessage::Ack { id, bytes }, out),
            ChunkResult::TooLong => {
                fetching.failed.insert(from);
                // Makes the fetch time out at once, so that `on_timeout` asks another node.
                fetching.last_message = Instant(0);
            }
            ChunkResult::Whole(state) => {
                let name = name.clone();
                let epoch = fetching.epoch;
                self.fetching.remove(&name);
                fetch::restore(&name, epoch, from, state, out);
            }
        }
    }

    /// Notifies `from` that this node has no room for the snapshots of an agent.
    fn refuse(&mut self, now: Now, from: NodeId, name: Name, out: &mut Outbox) {
        send(from, MigrationMessage::NoRoom { name: name.clone() }, out);
        self.backup_nodes.on_refusal(name, self.me, now.at);
    }

    /// Sends a snapshot to the next backup node, as `from` has no room for it.
    pub(super) fn on_refusal(
        &mut self,
        from: NodeId,
        name: &Name,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        self.backup_nodes.on_refusal(name.clone(), from, view.now.at);
        self.uploads.remove(name);
        self.send_copy(name, view, out);
    }

    /// Handles an acknowledgement of the receiver.
    pub(super) fn on_ack(
        &mut self,
        from: NodeId,
        id: TransferId,
        bytes: u32,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        if let Some((name, upload)) = self.uploads.iter_mut().find(|(_, upload)| upload.id == id) {
            upload.sending.on_ack(bytes, out);

            // A newer snapshot may have waited for this upload.
            if self
                .snapshots
                .get(name)
                .is_some_and(|snapshot| snapshot.version > upload.version)
            {
                let name = name.clone();
                self.send_copy(&name, view, out);
            }
        } else if let Some(mut sending) = self.serving.remove(&(from, id)) {
            sending.on_ack(bytes, out);
            self.keep_serving(id, sending);
        }
    }

    /// Handles the end of a transfer by the other node.
    pub(super) fn on_failed(&mut self, now: Now, from: NodeId, id: TransferId, out: &mut Outbox) {
        let refused_upload = self.uploads.extract_if(.., |_, upload| upload.id == id).next();
        if refused_upload.is_some() {
            // The backup node refused because it stores a newer snapshot, so this node has missed
            // its published version. Anti-entropy repairs that.
            out.internal_event(InternalEvent::Outdated(from));
        }

        self.serving.remove(&(from, id));
        for fetching in self.fetching.values_mut().filter(|fetching| fetching.id == id) {
            fetching.failed.insert(from);
            // Makes the fetch time out at once, so that `on_timeout` asks another node.
            fetching.last_message = now.at.ago(Self::RETRY_TIMEOUT);
        }
    }

    /// Ends the transfers with a node that is down; waiting instances turn to another node.
    pub(super) fn on_node_down(&mut self, node: NodeId) {
        self.uploads.retain(|_, upload| upload.sending.to != node);
        self.serving.retain(|(to, _), _| *to != node);
        self.incoming.retain(|(from, _), _| *from != node);

        // These fetches time out at once, so that `on_timeout` asks another node.
        for fetching in self.fetching.values_mut().filter(|fetching| fetching.from == node) {
            fetching.last_message = Instant(0);
        }
    }

    /// Repeats requests that timed out, and checks the snapshots periodically.
    pub(super) fn on_timeout(&mut self, now: Now, view: LocalView<'_>, out: &mut Outbox) {
        let timed_out: Vec<(Name, SnapshotFetch)> = self
            .fetching
            .extract_if(.., |_, fetch| now.at.since(fetch.last_message) >= Self::RETRY_TIMEOUT)
            .collect();

        for (name, fetch) in timed_out {
            let SnapshotFetch { epoch, from, mut failed, mut timeouts, .. } = fetch;

            let timeout_count = timeouts.entry(from).or_default();
            *timeout_count += 1;
            if *timeout_count > Self::MAX_TIMEOUTS {
                failed.insert(from);
            }

            self.restore_or_fetch(&name, epoch, failed, timeouts, view, out);
        }

        self.send_spare_copies(view, out);

        if self.sweep_at <= now.at {
            self.sweep_at = now.at + Self::SWEEP_INTERVAL;
            self.sweep(view, out);
        }
    }

    /// Returns the time at which [`Self::on_timeout`] is due.
    pub(super) fn next_timeout(&self) -> Instant {
        let deadlines = self
            .fetching
            .values()
            .map(|fetching| fetching.last_message + Self::RETRY_TIMEOUT)
            .chain(self.spares_due.values().copied());
        deadlines.fold(self.sweep_at + TIMER_SLACK, Instant::min)
    }
}

/// Asks the node `to` to store a snapshot, and sends the first chunks.
fn start_upload(to: NodeId, name: &Name, snapshot: &Snapshot, out: &mut Outbox) -> SnapshotUpload {
    let (id, version) = (new_transfer_id(out), snapshot.version);
    let mut sending = OutgoingTransfer::new(to, id, snapshot.state.clone());
    send(to, MigrationMessage::StoreSnapshot { id, name: name.clone(), version }, out);
    sending.advance(out);

    SnapshotUpload { id, version, sending, last_confirmed: None }
}

/// Returns the newest snapshot of `name` on a live node, and that node.
pub(super) fn newest_snapshot(
    name: &Name,
    view: LocalView<'_>,
) -> Option<(SnapshotVersion, NodeId)> {
    let newest = published_copies(name, view)
        .into_iter()
        .filter(|copy| view.membership.is_present(copy.node))
        .max()?;
    Some((newest.version, newest.node))
}

/// Returns the snapshots of `name` that members publish, whether those members are live or not.
fn published_copies(name: &Name, view: LocalView<'_>) -> Vec<PublishedCopy> {
    let data_set = data_set_of(name, view).unwrap_or_default();

    let mut copies = Vec::new();
    for (node, _) in view.roster.iter() {
        if let Some(version) = published_snapshot(view.gossip, node, name)
            && version.data_set == data_set
        {
            copies.push(PublishedCopy { version, node });
        }
    }
    copies
}

/// Returns the data set of the agent that `name` belongs to; `None` once that agent is removed. A
/// replica that an edit has dropped still belongs to its agent, because the edit may be undone.
fn data_set_of(name: &Name, view: LocalView<'_>) -> Option<DataSetId> {
    let (_, intent) =
        stored_agent(view.gossip, name).or_else(|| stored_agent(view.gossip, &base_of(name)?))?;
    Some(intent.data_set)
}

fn publish_version(name: &Name, version: Option<SnapshotVersion>, out: &mut Outbox) {
    let value = version.map(NodeRecord::Snapshot);
    out.publish_record(NodeRecordKey::Snapshot(name.clone()), value);
}

#[cfg(test)]
mod tests {
    use covey_types::{hlc::Clock, time::Wall};

    use super::*;

    #[test]
    fn served_snapshot_is_forgotten_once_it_is_sent() {
        let me = NodeId([0; 32]);
        let name = Name::new("counter").unwrap();
        let version = SnapshotVersion { epoch: Epoch(1), seq: 1, data_set: DataSetId::default() };
        let snapshot = Snapshot { version, state: AgentState(b"7".as_slice().into()) };
        let now = Now { at: Instant(0), wall: Wall(0) };
        let mut copies = SnapshotCopies::new(now, me, vec![(name.clone(), snapshot)]);
        let mut out = Outbox::new(Clock::new(me, Wall(0)), [1; 32]);

        copies.on_fetch(NodeId([1; 32]), TransferId(1), &name, &mut out);

        assert!(out.poll_effect().is_some());
        assert!(copies.serving.is_empty());
    }
}
