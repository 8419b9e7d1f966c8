//! Snapshots of agent states: stored on the node that runs the agent and on a backup node, and
//! restored by new instances.

mod fetch;
mod sweep;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    agent::AgentState,
    ids::{Epoch, Name, NodeId, Ticket},
    limits::TIMER_SLACK,
    time::{Instant, Now},
};

use crate::{
    gossip::GossipState,
    message::{MigrationMessage, TransferId},
    migration::{
        backup_nodes::BackupNodes,
        transfer::{Chunk, ChunkResult, IncomingTransfer, OutgoingTransfer, new_transfer_id, send},
    },
    outbox::{InternalEvent, Outbox, StoreRecord},
    records::{NodeRecord, NodeRecordKey, Snapshot, SnapshotVersion},
    supervision::{LocalView, desired_state, status_of},
};

/// Snapshots that this node stores, sends, receives or requests.
#[derive(Debug)]
pub(super) struct SnapshotCopies {
    me: NodeId,
    snapshots: BTreeMap<Name, Snapshot>,
    /// Total size of the states in `snapshots`.
    bytes: usize,
    /// Snapshots stored in this step. `on_append` moves them to `unsynced`.
    unwritten: Vec<(Name, SnapshotVersion)>,
    /// Snapshots whose write is in progress, by ticket. A version is published only once it is on
    /// disk.
    unsynced: BTreeMap<Ticket, Vec<(Name, SnapshotVersion)>>,
    backup_nodes: BackupNodes,
    /// Transfers to backup nodes.
    uploads: BTreeMap<Name, SnapshotUpload>,
    /// Transfers to nodes that requested a snapshot.
    serving: BTreeMap<(NodeId, TransferId), OutgoingTransfer>,
    /// Snapshots that this node is receiving as a backup node: agent, version and the bytes so far.
    incoming: BTreeMap<(NodeId, TransferId), (Name, SnapshotVersion, IncomingTransfer)>,
    /// Instances that wait for their state.
    fetching: BTreeMap<Name, SnapshotFetch>,
    sweep_at: Instant,
}

/// Transfer of a snapshot to its backup node.
#[derive(Debug)]
struct SnapshotUpload {
    id: TransferId,
    version: SnapshotVersion,
    sending: OutgoingTransfer,
    /// Bytes acknowledged at the last sweep.
    last_confirmed: Option<usize>,
}

/// Instance that waits for its state.
#[derive(Debug)]
struct SnapshotFetch {
    epoch: Epoch,
    from: NodeId,
    id: TransferId,
    state: IncomingTransfer,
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
            bytes,
            unwritten: Vec::new(),
            unsynced: BTreeMap::new(),
            backup_nodes: BackupNodes::default(),
            uploads: BTreeMap::new(),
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
        let Some(status) = status_of(view.gossip, self.me, name) else { return };
        let keeps_state =
            desired_state(view.gossip, name).is_some_and(|desired| desired.spec.handoff.state);
        if status.epoch == epoch && keeps_state {
            self.store_snapshot(name, epoch, status.generation, state, view, out);
        }
    }

    /// Stores the next snapshot of an instance on this node, and sends it to the backup node.
    pub(super) fn store_snapshot(
        &mut self,
        name: &Name,
        epoch: Epoch,
        generation: u64,
        state: AgentState,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        // The state of an agent with a data folder is saved by the snapshots of that folder
        // instead.
        if desired_state(view.gossip, name).is_some_and(|desired| desired.spec.data.is_some()) {
            return;
        }
        let previous = self.snapshots.get(name).map(|snapshot| snapshot.version);
        let previous =
            previous.filter(|version| version.epoch == epoch && version.generation == generation);
        let version = SnapshotVersion {
            generation,
            epoch,
            seq: previous.map_or(1, |version| version.seq + 1),
        };
        // The result is not needed, because the version is published only if the snapshot was
        // stored.
        let _is_stored = self.store(name, Snapshot { version, state }, out);
        self.send_copy(name, view, out);
    }

    /// Stores a snapshot; returns `true` if this or a later one is now stored.
    fn store(&mut self, name: &Name, snapshot: Snapshot, out: &mut Outbox) -> bool {
        let previous = self.snapshots.get(name);
        let freed_bytes = previous.map_or(0, |previous| previous.state.len());
        let has_same_or_later =
            previous.is_some_and(|previous| previous.version >= snapshot.version);
        let size = snapshot.state.len();
        if has_same_or_later
            || size > AgentState::MAX_LEN
            || self.bytes - freed_bytes + size > Self::CAPACITY
        {
            return has_same_or_later;
        }
        self.bytes = self.bytes - freed_bytes + size;
        self.unwritten.push((name.clone(), snapshot.version));
        out.record(StoreRecord::Snapshot(name.clone(), Some(snapshot.clone())));
        self.snapshots.insert(name.clone(), snapshot);
        true
    }

    fn drop_copy(&mut self, name: &Name, out: &mut Outbox) {
        if let Some(snapshot) = self.snapshots.remove(name) {
            self.bytes -= snapshot.state.len();
            self.uploads.remove(name);
            out.record(StoreRecord::Snapshot(name.clone(), None));
            publish_version(name, None, out);
        }
    }

    /// Deletes all snapshots when this node joins another cluster.
    pub(super) fn clear(&mut self, out: &mut Outbox) {
        let names: Vec<Name> = self.snapshots.keys().cloned().collect();
        names.iter().for_each(|name| self.drop_copy(name, out));
    }

    /// Assigns the records of this step to write `ticket`.
    pub(super) fn on_append(&mut self, ticket: Ticket) {
        if !self.unwritten.is_empty() {
            self.unsynced.insert(ticket, std::mem::take(&mut self.unwritten));
        }
    }

    /// Publishes the snapshots whose records are on disk.
    pub(super) fn on_appended(&mut self, ticket: Ticket, out: &mut Outbox) {
        for (name, version) in self.unsynced.remove(&ticket).unwrap_or_default() {
            if self.snapshots.get(&name).is_some_and(|snapshot| snapshot.version >= version) {
                publish_version(&name, Some(version), out);
            }
        }
    }

    /// Sends the snapshot of `name` to its backup node, unless that has it or is receiving it.
    fn send_copy(&mut self, name: &Name, view: LocalView<'_>, out: &mut Outbox) {
        let Some(snapshot) = self.snapshots.get(name) else { return };
        let Some(backup_node) = self.backup_nodes.choose(name, self.me, view) else { return };
        if published_snapshot(view.gossip, backup_node, name) >= Some(snapshot.version) {
            return;
        }
        let is_under_way = |upload: &SnapshotUpload| {
            upload.version == snapshot.version && upload.sending.to == backup_node
        };
        if self.uploads.get(name).is_some_and(is_under_way) {
            return;
        }
        let id = new_transfer_id(out);
        let mut sending = OutgoingTransfer::new(backup_node, id, snapshot.state.clone());
        send(
            backup_node,
            MigrationMessage::StoreSnapshot { id, name: name.clone(), version: snapshot.version },
            out,
        );
        sending.advance(out);
        let new_upload =
            SnapshotUpload { id, version: snapshot.version, sending, last_confirmed: None };
        self.uploads.insert(name.clone(), new_upload);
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
        self.incoming
            .retain(|(node, _), (incoming_name, _, _)| *node != from || *incoming_name != name);
        if self.snapshots.get(&name).is_some_and(|snapshot| snapshot.version >= version) {
            let reason = "a newer copy is stored on this node".to_owned();
            return send(from, MigrationMessage::Failed { id, reason }, out);
        }
        self.incoming.insert((from, id), (name, version, IncomingTransfer::default()));
    }

    /// Handles a request for the snapshot of `name`.
    pub(super) fn on_fetch(&mut self, from: NodeId, id: TransferId, name: &Name, out: &mut Outbox) {
        let Some(snapshot) = self.snapshots.get(name) else {
            let reason = "no copy is stored on this node".to_owned();
            return send(from, MigrationMessage::Failed { id, reason }, out);
        };
        let mut sending = OutgoingTransfer::new(from, id, snapshot.state.clone());
        sending.advance(out);
        self.serving.insert((from, id), sending);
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
        if let Some((name, version, receiving)) = self.incoming.get_mut(&(from, id)) {
            match receiving.append_chunk(chunk.at, chunk.total, chunk.bytes) {
                ChunkResult::Part(bytes) => send(from, MigrationMessage::Ack { id, bytes }, out),
                ChunkResult::TooLong => drop(self.incoming.remove(&(from, id))),
                ChunkResult::Whole(state) => {
                    let name = name.clone();
                    let version = *version;
                    self.incoming.remove(&(from, id));
                    send(from, MigrationMessage::Ack { id, bytes: chunk.total }, out);
                    let snapshot = Snapshot { version, state };
                    // Success needs no further response: the sender sees it in the version that
                    // this node publishes.
                    if !self.store(&name, snapshot, out) {
                        self.refuse(view.now, from, name, out);
                    }
                }
            }
            return;
        }
        let is_this_fetch = |fetching: &SnapshotFetch| fetching.from == from && fetching.id == id;
        let Some((name, fetching)) =
            self.fetching.iter_mut().find(|(_, fetching)| is_this_fetch(fetching))
        else {
            return;
        };
        fetching.last_message = view.now.at;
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
    pub(super) fn on_ack(&mut self, from: NodeId, id: TransferId, bytes: u32, out: &mut Outbox) {
        let upload_transfer = self
            .uploads
            .values_mut()
            .find(|upload| upload.id == id)
            .map(|upload| &mut upload.sending);
        if let Some(sending) = upload_transfer.or_else(|| self.serving.get_mut(&(from, id))) {
            sending.on_ack(bytes, out);
        }
    }

    /// Handles the end of a transfer by the other node.
    pub(super) fn on_failed(&mut self, now: Now, from: NodeId, id: TransferId, out: &mut Outbox) {
        if self.uploads.extract_if(.., |_, upload| upload.id == id).next().is_some() {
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
        for fetching in self.fetching.values_mut().filter(|fetching| fetching.from == node) {
            fetching.last_message = Instant(0);
        }
    }

    /// Repeats requests that timed out, and checks the snapshots periodically.
    pub(super) fn on_timeout(&mut self, now: Now, view: LocalView<'_>, out: &mut Outbox) {
        let is_timed_out =
            |fetching: &SnapshotFetch| now.at.since(fetching.last_message) >= Self::RETRY_TIMEOUT;
        let timed_out_fetches = self.fetching.extract_if(.., |_, fetching| is_timed_out(fetching));
        let timed_out_fetches: Vec<(Name, SnapshotFetch)> = timed_out_fetches.collect();
        for (name, mut fetching) in timed_out_fetches {
            let timeouts = fetching.timeouts.entry(fetching.from).or_default();
            *timeouts += 1;
            if *timeouts > Self::MAX_TIMEOUTS {
                fetching.failed.insert(fetching.from);
            }
            self.find_snapshot(
                &name,
                fetching.epoch,
                fetching.failed,
                fetching.timeouts,
                view,
                out,
            );
        }
        if self.sweep_at <= now.at {
            self.sweep_at = now.at + Self::SWEEP_INTERVAL;
            self.sweep(view, out);
        }
    }

    /// Returns the time at which [`Self::on_timeout`] is due.
    pub(super) fn next_timeout(&self) -> Instant {
        let deadlines =
            self.fetching.values().map(|fetching| fetching.last_message + Self::RETRY_TIMEOUT);
        deadlines.fold(self.sweep_at + TIMER_SLACK, Instant::min)
    }
}

/// Returns the newest snapshot of `name` on a live node, and that node.
pub(super) fn newest_snapshot(
    name: &Name,
    view: LocalView<'_>,
) -> Option<(SnapshotVersion, NodeId)> {
    let mut holders = snapshot_holders(name, view);
    holders.retain(|(_, node)| view.membership.is_present(*node));
    holders.into_iter().max()
}

/// Returns every member that publishes a snapshot of `name`, live or not.
fn snapshot_holders(name: &Name, view: LocalView<'_>) -> Vec<(SnapshotVersion, NodeId)> {
    let version_at = |(node, _)| Some((published_snapshot(view.gossip, node, name)?, node));
    view.roster.iter().filter_map(version_at).collect()
}

fn published_snapshot(gossip: &GossipState, node: NodeId, name: &Name) -> Option<SnapshotVersion> {
    let value = gossip.record_of(node, &NodeRecordKey::Snapshot(name.clone()))?;
    if let NodeRecord::Snapshot(version) = value { Some(*version) } else { None }
}

fn publish_version(name: &Name, version: Option<SnapshotVersion>, out: &mut Outbox) {
    let value = version.map(NodeRecord::Snapshot);
    out.publish_record(NodeRecordKey::Snapshot(name.clone()), value);
}
