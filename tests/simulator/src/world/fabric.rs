//! Dial attempts, connections, streams and gossip among members.

use std::collections::BTreeSet;

use covey_node_logic::{
    Input,
    message::{Lane, Message},
    outbox::DialFailure,
};
use covey_types::NodeId;

use crate::{
    network::{Connection, ConnectionId, Frame, Network},
    world::{World, shell::SimEvent},
};

/// Pending dial attempt.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Dial {
    from: usize,
    boot_count: u64,
    to: usize,
    deadline: u64,
}

impl World {
    /// Maximum connections of a process to one peer; a further connection closes the oldest.
    const MAX_PER_PEER: usize = 4;
    /// Retry interval for dialling a frozen process, in microseconds.
    const FROZEN_RETRY: u64 = 20_000;

    pub(super) fn dial(&mut self, from: usize, peer: NodeId) {
        let boot_count = self.machine(from).boot_count;
        let Some(to) = self.index(peer) else {
            let input = Input::DialFailed { peer, failure: DialFailure::Unreachable };
            self.after(0, SimEvent::Deliver { machine: from, boot_count, input });
            return;
        };
        let dial = Dial { from, boot_count, to, deadline: self.now + Network::DIAL_TIMEOUT };
        let latency = self.network.stream_latency(from, to);
        self.after(latency, SimEvent::DialArrives(dial));
    }

    pub(super) fn dial_arrives(&mut self, dial: Dial) {
        let Dial { from, to, deadline, .. } = dial;
        let dialer = self.id(from);
        let frozen = self.machine(to).process.as_ref().is_some_and(super::Process::frozen);
        if !self.passes(from, to) || !self.passes(to, from) || (frozen && self.now >= deadline) {
            let result = Err(DialFailure::Unreachable);
            self.at(deadline, SimEvent::DialReturns { dial, result });
            return;
        }
        if frozen {
            self.after(Self::FROZEN_RETRY, SimEvent::DialArrives(dial));
            return;
        }
        let result = match &self.machine(to).process {
            None => Err(DialFailure::Refused),
            Some(process) if !process.allowed.contains(&dialer) => Err(DialFailure::Denied),
            Some(_) => Ok(self.network.connect(from, to)),
        };
        let at = self.now + self.network.stream_latency(to, from);
        if let Ok(connection) = result {
            self.open(connection, to);
            let entry = self.network.connections.get_mut(&connection);
            if let Some(end) = entry.and_then(|entry| entry.end_mut(from)) {
                end.opens_at(at);
            }
        }
        self.at(at, SimEvent::DialReturns { dial, result });
    }

    pub(super) fn dial_returns(&mut self, dial: Dial, result: Result<ConnectionId, DialFailure>) {
        let Dial { from, boot_count, to, deadline } = dial;
        let peer = self.id(to);
        let is_response_lost = !self.passes(to, from) && self.now < deadline;
        if is_response_lost {
            if let Ok(connection) = result {
                self.transmit(connection, to, Frame::Close);
            }
            let result = Err(DialFailure::Unreachable);
            self.at(deadline, SimEvent::DialReturns { dial, result });
            return;
        }
        let Some(process) = self.process_mut(from, boot_count) else {
            if let Ok(connection) = result {
                self.transmit(connection, to, Frame::Close);
            }
            return;
        };
        let is_allowed = process.allowed.contains(&peer);
        match result {
            Ok(connection) if is_allowed => self.open(connection, from),
            Ok(connection) => {
                self.transmit(connection, to, Frame::Close);
                let failure = DialFailure::Denied;
                self.deliver(from, boot_count, Input::DialFailed { peer, failure });
            }
            Err(failure) => self.deliver(from, boot_count, Input::DialFailed { peer, failure }),
        }
    }

    /// Opens one end of a connection. The node receives `Connected` for its first connection to the
    /// peer, and `Renewed` for any further one.
    fn open(&mut self, connection: ConnectionId, machine: usize) {
        let Some(entry) = self.network.connections.get(&connection) else {
            return;
        };
        let peer = entry.peer_of(machine);
        self.network.open_end(connection, machine);
        let open_connections = self.network.open(machine, peer);
        let is_first = open_connections.len() == 1;
        let surplus = open_connections
            .first()
            .filter(|_| open_connections.len() > Self::MAX_PER_PEER)
            .copied();
        let boot_count = self.machine(machine).boot_count;
        let peer = self.id(peer);
        let input = if is_first {
            Input::Connected { peer }
        } else {
            Input::Renewed { peer }
        };
        self.after(0, SimEvent::Deliver { machine, boot_count, input });
        if let Some(oldest) = surplus {
            self.close(oldest, machine);
        }
    }

    /// Closes one end of a connection and notifies the peer. The node receives `Disconnected` if
    /// this was its last connection to the peer.
    pub(super) fn close(&mut self, connection: ConnectionId, machine: usize) {
        if let Some(peer) = self.close_silently(connection, machine) {
            self.transmit(connection, peer, Frame::Close);
        }
    }

    /// Closes one end of a connection without notifying the peer. Returns the peer.
    fn close_silently(&mut self, connection: ConnectionId, machine: usize) -> Option<usize> {
        let peer = self.network.close_end(connection, machine)?;
        if self.network.open(machine, peer).is_empty() {
            let boot_count = self.machine(machine).boot_count;
            let peer = self.id(peer);
            self.after(
                0,
                SimEvent::Deliver { machine, boot_count, input: Input::Disconnected { peer } },
            );
        }
        Some(peer)
    }

    /// Closes all connections of a machine whose process has ended. The peers are notified only if
    /// the machine has power.
    pub(super) fn close_connections(&mut self, machine: usize) {
        for connection in self.network.open_of(machine) {
            let peer = self.close_silently(connection, machine);
            if self.machine(machine).powered
                && let Some(peer) = peer
            {
                self.transmit(connection, peer, Frame::Close);
            }
        }
    }

    pub(super) fn allow(&mut self, machine: usize, peers: BTreeSet<NodeId>) {
        for connection in self.network.open_of(machine) {
            let entry = self.network.connections.get(&connection);
            let peer = entry.map(|entry| self.id(entry.peer_of(machine)));
            if peer.is_some_and(|peer| !peers.contains(&peer)) {
                self.close(connection, machine);
            }
        }
        if let Some(process) = &mut self.machine_mut(machine).process {
            process.allowed = peers;
        }
    }

    pub(super) fn disconnect(&mut self, machine: usize, peer: NodeId) {
        let Some(peer) = self.index(peer) else { return };
        for connection in self.network.open(machine, peer).to_vec() {
            self.close(connection, machine);
        }
    }

    pub(super) fn send(&mut self, machine: usize, to: NodeId, message: Message) {
        let Some(to) = self.index(to) else { return };
        if let Some(connection) = self.network.open(machine, to).last().copied() {
            self.sent += 1;
            let heartbeat_loss = self.network.link_quality.heartbeat_loss;
            let may_be_lost = heartbeat_loss > 0 && message.lane() == Lane::Detect;
            if may_be_lost && self.network.rng().chance(heartbeat_loss) {
                return;
            }
            self.transmit(connection, to, Frame::Message(message));
        }
    }

    /// Sends a frame to the end of a connection at `to`.
    fn transmit(&mut self, connection: ConnectionId, to: usize, frame: Frame) {
        let Some(entry) = self.network.connections.get_mut(&connection) else {
            return;
        };
        let from = entry.peer_of(to);
        if self.passes(from, to) {
            let latency = self.network.stream_latency(from, to);
            let departure = self.depart(from, &frame);
            self.schedule(connection, to, frame, departure + latency);
        } else if self.queue_frame(connection, to, frame) {
            self.close_silently(connection, from);
        }
    }

    /// Queues a frame until the link heals. Returns `true` if the queue is now too long, so that
    /// the connection must break.
    pub(super) fn queue_frame(
        &mut self,
        connection: ConnectionId,
        to: usize,
        frame: Frame,
    ) -> bool {
        let Some(entry) = self.network.connections.get_mut(&connection) else {
            return false;
        };
        let Some(end) = entry.end_mut(to) else { return false };
        end.queued_frames.push_back(frame);
        end.queued_frames.len() > Connection::MAX_QUEUED_FRAMES
    }

    fn schedule(&mut self, connection: ConnectionId, to: usize, frame: Frame, at: u64) {
        let Some(entry) = self.network.connections.get_mut(&connection) else {
            return;
        };
        let Some(end) = entry.end_mut(to) else { return };
        let at = end.arrival(&frame, at);
        self.at(at, SimEvent::Arrive { connection, side: to, frame });
    }

    pub(super) fn arrive(&mut self, connection: ConnectionId, side: usize, frame: Frame) {
        let Some(entry) = self.network.connections.get(&connection) else {
            return;
        };
        let from = entry.peer_of(side);
        if !self.passes(from, side) {
            self.queue_frame(connection, side, frame);
            return;
        }
        if !entry.is_open_at(side) {
            // This end is closed: the kernel resets the connection.
            if !matches!(frame, Frame::Close) {
                self.transmit(connection, from, Frame::Close);
            }
            return;
        }
        let boot_count = self.machine(side).boot_count;
        let from_id = self.id(from);
        match frame {
            Frame::Message(message) => {
                self.deliver(side, boot_count, Input::Message { from: from_id, message });
            }
            Frame::Gossip { from, publication } => {
                self.deliver(side, boot_count, Input::Published { from, publication });
            }
            Frame::Close => {
                self.close_silently(connection, side);
            }
        }
    }

    /// Delivers the frames that were queued during an `outage`, in microseconds, when the sender
    /// next retransmits. The longer the outage, the longer the wait for that retransmission.
    pub(super) fn flush(&mut self, from: usize, to: usize, outage: u64) {
        let mut queues = Vec::new();
        for (id, connection) in &mut self.network.connections {
            if connection.peer_of(to) == from
                && let Some(end) = connection.end_mut(to)
            {
                queues.push((*id, std::mem::take(&mut end.queued_frames)));
            }
        }
        for (connection, frames) in queues {
            let wait = self.network.rng().below(outage.min(3_000_000) + 1);
            let at = self.now + wait + self.network.latency(from, to);
            for frame in frames {
                self.schedule(connection, to, frame, at);
            }
        }
    }
}
