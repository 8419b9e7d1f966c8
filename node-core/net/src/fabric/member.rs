//! Connections of a member, and the assignment of lanes to connections.
//!
//! A member can have several connections at once, because both sides may dial at the same time, and
//! because a late heartbeat causes a new dial. Each *lane* (a long-lived stream for one kind of
//! traffic) moves to the newest connection. A *tunnel* (a client's byte stream) cannot move, so an
//! older connection is kept while it has tunnels and answers *probes*: empty streams that are
//! opened only to test that the connection still works.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Instant,
};

use libp2p::{PeerId, Stream, swarm::ConnectionId};
use tokio::sync::{
    OwnedSemaphorePermit, mpsc,
    oneshot::{self, error::TryRecvError},
};

use super::streams::LaneReaders;
use crate::{
    event::TunnelGuard,
    lanes::{Lane, StreamRequest},
    limits::{MAX_DRAINING_CONNECTIONS, REDUNDANT_CONNECTION_GRACE},
};

/// Member with at least one connection.
#[derive(Debug)]
pub(super) struct ConnectedMember {
    pub(super) peer: PeerId,
    /// Writers and readers; `None` until the member is reported to the node as connected.
    pub(super) streams: Option<MemberStreams>,
    /// Streams that the peer opened before the member was reported as connected.
    pub(super) pending_streams: Vec<PendingStream>,
    /// Open connections, oldest first.
    connections: Vec<Connection>,
}

/// Incoming stream that is not being read yet.
#[derive(Debug)]
pub(super) struct PendingStream {
    pub(super) connection: ConnectionId,
    pub(super) lane: Lane,
    pub(super) stream: Stream,
}

/// Writers and readers of a connected member, by lane.
#[derive(Debug)]
pub(super) struct MemberStreams {
    /// Channels that hand a new stream to the writer task of each lane.
    writers: [mpsc::Sender<(ConnectionId, Stream)>; Lane::COUNT],
    /// Connection that the writer of each lane currently uses.
    connections: [Option<ConnectionId>; Lane::COUNT],
    readers: [LaneReaders; Lane::COUNT],
}

#[derive(Debug)]
struct Connection {
    id: ConnectionId,
    /// When the connection was established.
    since: Instant,
    /// Set if the connection comes from a dial that this node's state machine asked for.
    is_requested: bool,
    /// Set while the peer writes on the connection: data has arrived, and no stream ended since.
    is_active: Arc<AtomicBool>,
    streams: [LaneSlot; Lane::COUNT],
    /// Counts the open tunnels: each holds a clone of this `Arc`.
    tunnels: Arc<()>,
    /// Completes when the latest probe is answered; the sender is dropped if the probe fails.
    probe: Option<oneshot::Receiver<()>>,
    /// Set if the latest finished probe got no answer.
    is_silent: bool,
}

impl Connection {
    fn has_tunnels(&self) -> bool {
        Arc::strong_count(&self.tunnels) > 1
    }
}

/// Outgoing stream of a lane on a connection.
#[derive(Debug)]
enum LaneSlot {
    /// Stream is being opened.
    Opening,
    /// Stream is open and unused.
    Ready(Stream),
    /// Stream was passed to the writer, or refused by the peer.
    Spent,
}

impl ConnectedMember {
    pub(super) fn new(peer: PeerId) -> Self {
        Self { peer, streams: None, pending_streams: Vec::new(), connections: Vec::new() }
    }

    /// Adds a new connection as the newest.
    pub(super) fn add_connection(&mut self, id: ConnectionId, is_requested: bool, now: Instant) {
        self.connections.push(Connection {
            id,
            since: now,
            is_requested,
            is_active: Arc::default(),
            streams: Lane::ALL.map(|_| LaneSlot::Opening),
            tunnels: Arc::default(),
            probe: None,
            is_silent: false,
        });
    }

    /// Removes a closed connection. Returns its `is_requested` flag, or `None` if the connection is
    /// unknown.
    pub(super) fn on_closed(&mut self, id: ConnectionId) -> Option<bool> {
        let index = self.connections.iter().position(|connection| connection.id == id)?;
        let connection = self.connections.remove(index);

        for lane in Lane::ALL {
            self.detach_writer(id, lane);
        }
        self.switch_connections();

        Some(connection.is_requested)
    }

    /// Returns `true` if no connection is left.
    pub(super) fn is_gone(&self) -> bool {
        self.connections.is_empty()
    }

    /// Returns the connections, oldest first.
    pub(super) fn connection_ids(&self) -> impl Iterator<Item = ConnectionId> + '_ {
        self.connections.iter().map(|connection| connection.id)
    }

    /// Returns the flag that a reader sets when data arrives on the connection.
    pub(super) fn activity_flag(&self, id: ConnectionId) -> Arc<AtomicBool> {
        match self.connection(id) {
            Some(connection) => Arc::clone(&connection.is_active),
            None => Arc::default(),
        }
    }

    /// Returns when a connection was established; `None` if it is unknown.
    pub(super) fn connected_at(&self, id: ConnectionId) -> Option<Instant> {
        Some(self.connection(id)?.since)
    }

    /// Adds an open outgoing stream.
    pub(super) fn on_stream_opened(&mut self, id: ConnectionId, lane: Lane, stream: Stream) {
        if let Some(slot) = self.slot(id, lane) {
            *slot = LaneSlot::Ready(stream);
        }
        self.switch_connections();
    }

    /// Records a broken or refused outgoing stream.
    pub(super) fn on_stream_broken(&mut self, id: ConnectionId, lane: Lane) {
        // A `Ready` stream has not been used yet, so it cannot be the one that broke.
        if let Some(slot) = self.slot(id, lane)
            && !matches!(slot, LaneSlot::Ready(_))
        {
            *slot = LaneSlot::Spent;
        }

        self.detach_writer(id, lane);
        self.switch_connections();
    }

    /// Sets the writers of the member, at the moment when the member is reported as connected.
    pub(super) fn set_writers(
        &mut self,
        writers: [mpsc::Sender<(ConnectionId, Stream)>; Lane::COUNT],
    ) {
        self.streams = Some(MemberStreams {
            writers,
            connections: [None; Lane::COUNT],
            readers: Default::default(),
        });
        self.switch_connections();
    }

    /// Returns the lanes that have no usable stream and must be reopened on the newest connection,
    /// and marks their streams as opening.
    pub(super) fn reopen(&mut self) -> Vec<(ConnectionId, Lane)> {
        let Some(newest) = self.connections.last_mut() else {
            return Vec::new();
        };

        let mut to_open = Vec::new();
        for (lane, slot) in Lane::ALL.into_iter().zip(&mut newest.streams) {
            let has_stream = self.streams.as_ref().is_some_and(|streams| streams.can_write(lane));
            if !has_stream && matches!(slot, LaneSlot::Spent) {
                *slot = LaneSlot::Opening;
                to_open.push((newest.id, lane));
            }
        }

        to_open
    }

    /// Returns the guard for a new tunnel; `None` if the connection is unknown.
    pub(super) fn tunnel_guard(
        &self,
        id: ConnectionId,
        permit: Option<OwnedSemaphorePermit>,
    ) -> Option<TunnelGuard> {
        let connection = self.connection(id)?;
        Some(TunnelGuard::new(&connection.tunnels, permit))
    }

    /// Records the results of probes, and returns the next probes to send: one at a time for each
    /// older connection with tunnels.
    pub(super) fn next_probes(&mut self) -> Vec<(ConnectionId, StreamRequest)> {
        let mut probes = Vec::new();
        let older = self.connections.iter_mut().rev().skip(1);
        for connection in older.filter(|connection| connection.has_tunnels()) {
            let last_result = connection.probe.as_mut().map(oneshot::Receiver::try_recv);
            connection.is_silent = match last_result {
                // The last probe is still on its way.
                Some(Err(TryRecvError::Empty)) => continue,
                // It failed.
                Some(Err(TryRecvError::Closed)) => true,
                // It was answered, or there has been no probe yet.
                Some(Ok(())) | None => false,
            };

            let (reply, probe) = oneshot::channel();
            connection.probe = Some(probe);
            probes.push((connection.id, StreamRequest::Probe(reply)));
        }

        probes
    }

    /// Returns the connections that can be closed, because the peer now writes on a newer one.
    ///
    /// We go by the connection that the peer uses, not by our newest: if both sides dialled at
    /// once, they may disagree about which is newer. Nothing is closed until the newest connection
    /// is [`REDUNDANT_CONNECTION_GRACE`] old, so that both sides have time to move their lanes.
    ///
    /// A working connection with tunnels stays open. For example, a large upload can delay a
    /// heartbeat, which causes a new dial. Closing the old connection would break that upload.
    pub(super) fn redundant_connections(&self, now: Instant) -> Vec<ConnectionId> {
        let Some(newest) = self.connections.last() else {
            return Vec::new();
        };
        if now.saturating_duration_since(newest.since) < REDUNDANT_CONNECTION_GRACE {
            return Vec::new();
        }

        // The index of the newest connection that the peer writes on is the number of older ones.
        let older_count = self
            .connections
            .iter()
            .rposition(|connection| connection.is_active.load(Ordering::Relaxed))
            .unwrap_or(0);

        let mut redundant = Vec::new();
        let mut kept_for_tunnels = 0;
        for connection in self.connections.iter().take(older_count) {
            let is_needed = connection.has_tunnels() && !connection.is_silent;
            if is_needed && kept_for_tunnels < MAX_DRAINING_CONNECTIONS {
                kept_for_tunnels += 1;
            } else {
                redundant.push(connection.id);
            }
        }

        redundant
    }

    fn connection(&self, id: ConnectionId) -> Option<&Connection> {
        self.connections.iter().find(|connection| connection.id == id)
    }

    fn slot(&mut self, id: ConnectionId, lane: Lane) -> Option<&mut LaneSlot> {
        let connection = self.connections.iter_mut().find(|connection| connection.id == id)?;
        connection.streams.get_mut(lane.index())
    }

    /// Records that no writer uses the stream any more.
    fn detach_writer(&mut self, id: ConnectionId, lane: Lane) {
        if let Some(streams) = &mut self.streams
            && let Some(writer_connection) = streams.connections.get_mut(lane.index())
            && *writer_connection == Some(id)
        {
            *writer_connection = None;
        }
    }

    /// Moves each lane's writer to the newest connection that has an open stream for it. An older
    /// connection may be dead without reporting an error (invariant L1 in `lanes`).
    fn switch_connections(&mut self) {
        let Some(streams) = &mut self.streams else { return };

        let writers = streams.writers.iter().zip(&mut streams.connections);
        for (lane, (writer, writer_connection)) in writers.enumerate() {
            // The search starts at the newest connection, and ends at the writer's current one.
            for connection in self.connections.iter_mut().rev() {
                if *writer_connection == Some(connection.id) {
                    break;
                }

                let Some(slot) = connection.streams.get_mut(lane) else {
                    break;
                };
                if !matches!(slot, LaneSlot::Ready(_)) {
                    continue;
                }

                if let LaneSlot::Ready(stream) = std::mem::replace(slot, LaneSlot::Spent)
                    && writer.try_send((connection.id, stream)).is_ok()
                {
                    *writer_connection = Some(connection.id);
                    break;
                }
            }
        }
    }
}

impl MemberStreams {
    /// Returns `true` if the writer of a lane has a stream.
    fn can_write(&self, lane: Lane) -> bool {
        self.connections.get(lane.index()).is_some_and(Option::is_some)
    }

    /// Returns the readers of a lane.
    pub(super) fn readers(&mut self, lane: Lane) -> Option<&mut LaneReaders> {
        self.readers.get_mut(lane.index())
    }

    /// Ends the writers, and returns a future in which the readers deliver what has arrived.
    pub(super) fn finish_reading(self) -> impl Future<Output = ()> {
        let readers = self.readers;
        async move {
            for lane in readers {
                lane.finish().await;
            }
        }
    }

    /// Stops reading from the member.
    pub(super) fn stop_reading(&self) {
        for lane in &self.readers {
            lane.abort();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn older_connection_is_closed_after_its_last_tunnel() {
        let (member, tunnels) = member_with_tunnels(2);
        assert_eq!(redundant(&member), []);

        drop(tunnels);

        assert_eq!(redundant(&member), [ConnectionId::new_unchecked(0)]);
    }

    #[test]
    fn older_connection_is_closed_when_a_probe_fails() {
        let (mut member, _tunnels) = member_with_tunnels(2);
        let probes = member.next_probes();
        assert!(member.next_probes().is_empty());
        assert_eq!(redundant(&member), []);

        drop(probes);
        member.next_probes();

        assert_eq!(redundant(&member), [ConnectionId::new_unchecked(0)]);
    }

    #[test]
    fn connection_on_which_the_peer_writes_stays_open() {
        let (member, _) = member_with_tunnels(3);

        member
            .activity_flag(ConnectionId::new_unchecked(2))
            .store(false, Ordering::Relaxed);

        assert_eq!(redundant(&member), [ConnectionId::new_unchecked(0)]);
    }

    #[test]
    fn tunnels_leave_room_for_new_connections() {
        let (member, _tunnels) = member_with_tunnels(MAX_DRAINING_CONNECTIONS + 2);

        assert_eq!(redundant(&member), [ConnectionId::new_unchecked(MAX_DRAINING_CONNECTIONS)]);
    }

    /// Returns a member with `count` active connections, and a tunnel on each.
    fn member_with_tunnels(count: usize) -> (ConnectedMember, Vec<TunnelGuard>) {
        let mut member = ConnectedMember::new(PeerId::random());
        let mut tunnels = Vec::new();
        for id in (0..count).map(ConnectionId::new_unchecked) {
            member.add_connection(id, true, Instant::now());
            member.activity_flag(id).store(true, Ordering::Relaxed);
            tunnels.extend(member.tunnel_guard(id, None));
        }
        (member, tunnels)
    }

    fn redundant(member: &ConnectedMember) -> Vec<ConnectionId> {
        member.redundant_connections(Instant::now() + REDUNDANT_CONNECTION_GRACE)
    }
}
