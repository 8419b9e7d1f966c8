//! Members with a connection, and the tasks of their lanes.
//!
//! The fabric's task passes its connection and stream events to this module. A member counts as
//! connected once it accepts our stream for failure-detector messages. From then on it has send
//! queues, and tasks that write and read each *lane* (a long-lived stream for one kind of traffic).

use std::{collections::BTreeMap, sync::Arc, time::Instant};

use covey_node_logic::Input;
use covey_os::task::TaskSet;
use covey_types::NodeId;
use libp2p::{PeerId, Stream, swarm::ConnectionId};
use tokio::sync::{OwnedSemaphorePermit, mpsc};

use super::member::{ConnectedMember, PendingStream};
use crate::{
    event::{FabricTunnel, FrameSink, NetEvent, TunnelGuard},
    lanes::{
        BrokenStream, Lane, LaneReader, LaneWriter, PeerQueues, SendQueues, read_frames,
        read_messages,
    },
};

/// Maximum number of new streams that wait for a lane's writer: one for each possible connection.
const STREAM_QUEUE_CAPACITY: usize = 8;
/// Capacity of the queue of broken streams.
const BROKEN_QUEUE_CAPACITY: usize = 64;

/// Members with at least one connection.
pub(super) struct ConnectedMembers {
    members: BTreeMap<NodeId, ConnectedMember>,
    /// Member at the other end of each connection.
    owners: BTreeMap<ConnectionId, NodeId>,
    table: SendQueues,
    /// Queue to the *driver*, the node's event loop.
    events: mpsc::Sender<NetEvent>,
    /// Receives tunnels and *frames* (messages of agents and of Raft), which bypass the driver.
    sink: Arc<dyn FrameSink>,
    broken_streams: mpsc::Sender<BrokenStream>,
    /// Owner of the writers, and of the readers of members that have disconnected.
    tasks: TaskSet,
}

/// Result of closing a connection.
#[derive(Debug)]
pub(super) struct ClosedConnection {
    /// Member at the other end.
    pub(super) node: NodeId,
    pub(super) peer: PeerId,
    pub(super) end: MemberEnd,
    /// Lanes to reopen on the remaining connections.
    pub(super) reopen: Vec<(ConnectionId, Lane)>,
}

/// Lane that has no stream, and the connection on which to open one.
#[derive(Debug)]
pub(super) struct IdleLane {
    pub(super) peer: PeerId,
    pub(super) connection: ConnectionId,
    pub(super) lane: Lane,
}

/// State of a member after closing a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MemberEnd {
    /// Another connection remains.
    Remains,
    /// No connection remains; the member had been reported as connected.
    Disconnected,
    /// No connection remains; we dialled, and the peer closed before it accepted a stream.
    Denied,
    /// No connection remains; the member was never reported as connected.
    Unnoticed,
}

impl ConnectedMembers {
    /// Creates an empty set of members, and the queue of broken streams.
    pub(super) fn new(
        table: SendQueues,
        events: mpsc::Sender<NetEvent>,
        sink: Arc<dyn FrameSink>,
    ) -> (Self, mpsc::Receiver<BrokenStream>) {
        let (broken_streams, receiver) = mpsc::channel(BROKEN_QUEUE_CAPACITY);
        let members = Self {
            members: BTreeMap::new(),
            owners: BTreeMap::new(),
            table,
            events,
            sink,
            broken_streams,
            tasks: TaskSet::default(),
        };

        (members, receiver)
    }

    pub(super) fn add_connection(
        &mut self,
        node: NodeId,
        peer: PeerId,
        id: ConnectionId,
        is_requested: bool,
    ) {
        let member = self.members.entry(node).or_insert_with(|| ConnectedMember::new(peer));
        member.add_connection(id, is_requested, Instant::now());
        self.owners.insert(id, node);
    }

    /// Removes a closed connection, and the member too if that was its last connection.
    pub(super) fn on_closed(&mut self, id: ConnectionId) -> Option<ClosedConnection> {
        let node = self.owners.remove(&id)?;
        let member = self.members.get_mut(&node)?;
        let was_requested = member.on_closed(id)?;
        let reopen = member.reopen();
        let peer = member.peer;

        let end = if !member.is_gone() {
            MemberEnd::Remains
        } else if member.streams.is_some() {
            MemberEnd::Disconnected
        } else if was_requested {
            MemberEnd::Denied
        } else {
            MemberEnd::Unnoticed
        };

        if end != MemberEnd::Remains {
            // Messages that arrived before the connection closed are still delivered.
            if let Some(streams) = self.members.remove(&node).and_then(|member| member.streams) {
                self.tasks.spawn(streams.finish_reading());
            }
            self.table.remove(node);
        }

        Some(ClosedConnection { node, peer, end, reopen })
    }

    /// Adds an open outgoing stream. If the stream is for the failure detector, returns what to
    /// tell the driver: `Connected` for the member's first such stream, and `Renewed` for later
    /// ones.
    pub(super) fn on_stream_opened(
        &mut self,
        id: ConnectionId,
        lane: Lane,
        stream: Stream,
    ) -> Option<Input> {
        let node = *self.owners.get(&id)?;
        let member = self.members.get_mut(&node)?;
        member.on_stream_opened(id, lane, stream);

        if lane != Lane::Detect {
            return None;
        }
        if member.streams.is_some() {
            return Some(Input::Renewed { peer: node });
        }

        // The member has just connected, so each lane gets a send queue and a writer task.
        let (send_queues, queues) = PeerQueues::new();
        let mut queues = queues.into_iter();
        let writers = Lane::ALL.map(|lane| {
            let (streams, receiver) = mpsc::channel(STREAM_QUEUE_CAPACITY);
            if let Some(queue) = queues.next() {
                let broken = self.broken_streams.clone();
                let writer = LaneWriter { peer: node, lane, queue, streams: receiver, broken };
                self.tasks.spawn(writer.run());
            }
            streams
        });
        member.set_writers(writers);
        self.table.insert(node, &send_queues);

        Some(Input::Connected { peer: node })
    }

    /// Starts to read a stream that the peer opened, or defers this until the member is reported as
    /// connected.
    pub(super) fn on_stream_accepted(&mut self, id: ConnectionId, lane: Lane, stream: Stream) {
        let Some(node) = self.owners.get(&id).copied() else {
            return;
        };
        let Some(member) = self.members.get_mut(&node) else {
            return;
        };

        if member.streams.is_some() {
            self.start_reader(node, id, lane, stream);
        } else if member.pending_streams.len() < STREAM_QUEUE_CAPACITY * Lane::COUNT {
            member
                .pending_streams
                .push(PendingStream { connection: id, lane, stream });
        }
    }

    /// Reads the streams that a member opened before being reported as connected.
    pub(super) fn read_pending_streams(&mut self, node: NodeId) {
        let Some(member) = self.members.get_mut(&node) else {
            return;
        };

        for pending in std::mem::take(&mut member.pending_streams) {
            self.start_reader(node, pending.connection, pending.lane, pending.stream);
        }
    }

    /// Spawns a task that passes a stream's messages to the driver, or its frames to the sink.
    fn start_reader(&mut self, node: NodeId, id: ConnectionId, lane: Lane, stream: Stream) {
        let Some(member) = self.members.get_mut(&node) else {
            return;
        };
        let reader = LaneReader::new(stream, lane, member.activity_flag(id));
        let Some(connected_at) = member.connected_at(id) else {
            return;
        };
        let Some(streams) = &mut member.streams else { return };
        let Some(readers) = streams.readers(lane) else { return };

        let events = self.events.clone();
        let sink = Arc::clone(&self.sink);
        readers.start(node, id, connected_at, async move {
            match lane {
                Lane::Detect | Lane::Repair | Lane::Move => {
                    read_messages(reader, node, events).await
                }
                Lane::Group | Lane::Frames => read_frames(reader, node, sink).await,
            }
        });
    }

    /// Returns the newest connection of a member.
    pub(super) fn newest_connection(&self, node: NodeId) -> Option<(PeerId, ConnectionId)> {
        let member = self.members.get(&node)?;
        Some((member.peer, member.connection_ids().last()?))
    }

    /// Returns the guard for a new tunnel; `None` if the connection is unknown.
    pub(super) fn tunnel_guard(
        &self,
        id: ConnectionId,
        permit: Option<OwnedSemaphorePermit>,
    ) -> Option<TunnelGuard> {
        let node = self.owners.get(&id)?;
        self.members.get(node)?.tunnel_guard(id, permit)
    }

    /// Passes a tunnel that a member opened to the sink.
    pub(super) fn accept_tunnel(&self, id: ConnectionId, stream: Stream) {
        // Only the tunnels that this node opens count against its limit.
        let permit = None;
        if let Some(node) = self.owners.get(&id)
            && let Some(guard) = self.tunnel_guard(id, permit)
        {
            self.sink.accept(*node, Box::new(FabricTunnel::new(stream, guard)));
        }
    }

    /// Records a broken stream, reported by a writer.
    pub(super) fn on_stream_broken(&mut self, broken: BrokenStream) {
        if let Some(member) = self.members.get_mut(&broken.peer) {
            member.on_stream_broken(broken.connection, broken.lane);
        }
    }

    /// Records an outgoing stream that the peer refused.
    pub(super) fn on_stream_refused(&mut self, id: ConnectionId, lane: Lane) {
        let Some(peer) = self.owners.get(&id).copied() else {
            return;
        };
        tracing::debug!(?peer, ?lane, "peer refused the stream");
        self.on_stream_broken(BrokenStream { peer, connection: id, lane });
    }

    /// Returns the idle lanes to reopen, and marks their streams as opening.
    pub(super) fn reopen(&mut self) -> Vec<IdleLane> {
        let mut idle_lanes = Vec::new();
        for member in self.members.values_mut() {
            for (connection, lane) in member.reopen() {
                idle_lanes.push(IdleLane { peer: member.peer, connection, lane });
            }
        }

        idle_lanes
    }

    /// Returns the members whose redundant connections this node closes. Only the node with the
    /// smaller id closes connections, so that the two sides never close different ones.
    pub(super) fn pruned_by(
        &mut self,
        own_id: NodeId,
    ) -> impl Iterator<Item = &mut ConnectedMember> {
        self.members.range_mut(own_id..).map(|(_, member)| member)
    }

    /// Removes a member and its connections; returns the peer id, and `true` if the member had been
    /// reported as connected.
    pub(super) fn forget(&mut self, node: NodeId) -> Option<(PeerId, bool)> {
        let member = self.members.remove(&node)?;
        for id in member.connection_ids() {
            self.owners.remove(&id);
        }
        self.table.remove(node);

        if let Some(streams) = &member.streams {
            streams.stop_reading();
        }
        Some((member.peer, member.streams.is_some()))
    }

    /// Removes all members.
    pub(super) fn forget_all(&mut self) {
        let nodes: Vec<_> = self.members.keys().copied().collect();
        for node in nodes {
            self.forget(node);
        }
    }
}
