//! Simulated network: links with latency and loss, and connections over them.
//!
//! A link is one direction between two machines. A cut link neither delivers frames nor closes
//! connections, like a pulled cable. Streams deliver late if the link heals, and the sender breaks
//! a connection with too much undelivered data.
//!
//! The end of a process closes all its connections at once. A machine without power closes none,
//! and its peers notice the loss at their next attempt to reach the machine.

use std::collections::{BTreeMap, VecDeque};

use covey_node_logic::message::{Lane, Message, Publication};
use covey_types::NodeId;

use crate::{mesh::Meshes, rng::SimRng};

/// Connection id; grows with each connection.
pub type ConnectionId = u64;

/// Unit that a stream carries.
#[derive(Clone, Debug)]
pub(crate) enum Frame {
    /// Message from the peer.
    Message(Message),
    /// Gossip delayed in the stream.
    Gossip { from: NodeId, publication: Publication },
    /// Close by the peer.
    Close,
}

/// One end of a connection.
#[derive(Debug)]
pub(crate) struct End {
    pub(crate) machine: usize,
    pub(crate) open: bool,
    /// Frames for this end that wait for a cut link to heal.
    pub(crate) queued_frames: VecDeque<Frame>,
    /// Last delivery time on each lane: failure detection, anti-entropy and migration.
    arrivals: [u64; 3],
}

/// Connection; a lane delivers messages in order, or not at all.
#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) ends: [End; 2],
}

impl Connection {
    /// Maximum number of frames held for a broken path before the sender closes the connection.
    pub(crate) const MAX_QUEUED_FRAMES: usize = 1_000;

    pub(crate) fn new(dialer: usize, listener: usize) -> Self {
        let end = |machine| End {
            machine,
            open: false,
            queued_frames: VecDeque::new(),
            arrivals: [0; 3],
        };
        Self { ends: [end(dialer), end(listener)] }
    }

    pub(crate) fn end_mut(&mut self, machine: usize) -> Option<&mut End> {
        self.ends.iter_mut().find(|end| end.machine == machine)
    }

    pub(crate) fn is_open_at(&self, machine: usize) -> bool {
        self.ends.iter().any(|end| end.machine == machine && end.open)
    }

    pub(crate) fn peer_of(&self, machine: usize) -> usize {
        let [a, b] = &self.ends;
        if a.machine == machine { b.machine } else { a.machine }
    }
}

impl End {
    /// Opens this end at `at`; nothing is delivered earlier.
    pub(crate) fn opens_at(&mut self, at: u64) {
        self.arrivals = [at; 3];
    }

    /// Returns the delivery time of `frame`: not before `earliest`, and after the previous frames
    /// of its lane. A close arrives after the frames of all lanes.
    pub(crate) fn arrival(&mut self, frame: &Frame, earliest: u64) -> u64 {
        let [detect, repair, moves] = &mut self.arrivals;
        match frame {
            Frame::Message(message) => {
                let last = match message.lane() {
                    Lane::Detect => detect,
                    Lane::Repair => repair,
                    Lane::Move => moves,
                };
                *last = earliest.max(*last + 1);
                *last
            }
            Frame::Gossip { .. } => earliest.max(*detect + 1),
            Frame::Close => earliest.max(*detect + 1).max(*repair + 1).max(*moves + 1),
        }
    }
}

/// One direction between two machines.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Link {
    /// Base latency, in microseconds.
    latency: u64,
    /// Number of cuts in effect; the link works only at zero.
    cuts: u32,
    pub(crate) cut_since: u64,
}

/// Fault rates of the network, per thousand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkQuality {
    /// Lost gossip messages, and stream segments that are retransmitted late.
    pub loss: u32,
    /// Duplicated gossip messages.
    pub duplication: u32,
    /// Transmissions that arrive 200 ms late.
    pub spikes: u32,
    /// Failure-detection messages that are lost without retransmission, as if sent by datagram.
    pub heartbeat_loss: u32,
    /// Maximum random delay, in milliseconds rather than per thousand.
    pub jitter_ms: u32,
}

impl LinkQuality {
    /// Idle LAN.
    pub const CALM: Self =
        Self { loss: 0, duplication: 0, spikes: 0, heartbeat_loss: 0, jitter_ms: 0 };
    /// Busy LAN, in which the queue of a peer overflows occasionally.
    pub const FAIR: Self = Self { loss: 5, duplication: 5, spikes: 2, ..Self::CALM };
    /// Poor radio link.
    pub const STORM: Self = Self { loss: 300, duplication: 100, spikes: 50, ..Self::CALM };
}

/// Links and connections.
#[derive(Debug)]
pub struct Network {
    /// Current fault rates.
    pub link_quality: LinkQuality,
    machines: usize,
    links: Vec<Link>,
    pub(crate) connections: BTreeMap<ConnectionId, Connection>,
    /// Open connections of each machine, by peer.
    open: Vec<BTreeMap<usize, Vec<ConnectionId>>>,
    pub(crate) meshes: Meshes,
    rng: SimRng,
    last_connection_id: ConnectionId,
}

impl Network {
    /// Timeout of a dial attempt, in microseconds.
    pub const DIAL_TIMEOUT: u64 = 2_000_000;
    /// Delay of a latency spike and of a retransmission (Linux's minimum retransmission timeout),
    /// in microseconds.
    const DELAY_MICROS: u64 = 200_000;

    /// Returns the links among `machines`, with latencies from 50 µs to 5 ms.
    #[must_use]
    pub fn new(machines: usize, mut rng: SimRng, link_quality: LinkQuality) -> Self {
        let mut link = || Link { latency: rng.log_micros(50, 5_000), cuts: 0, cut_since: 0 };
        let links = (0..machines * machines).map(|_| link()).collect();
        Self {
            link_quality,
            machines,
            links,
            connections: BTreeMap::new(),
            open: vec![BTreeMap::new(); machines],
            meshes: Meshes::new(machines),
            rng,
            last_connection_id: 0,
        }
    }

    fn link(&self, from: usize, to: usize) -> Option<&Link> {
        self.links.get(from * self.machines + to)
    }

    fn link_mut(&mut self, from: usize, to: usize) -> Option<&mut Link> {
        self.links.get_mut(from * self.machines + to)
    }

    /// Gives every link a latency between half of `max_latency` and `max_latency`.
    pub fn slow_down(&mut self, max_latency: std::time::Duration) {
        // A transmission takes between one and two times the base latency.
        let half = u64::try_from(max_latency.as_micros() / 2).unwrap_or(u64::MAX);
        self.links.iter_mut().for_each(|link| link.latency = half);
    }

    /// Returns `true` if the link is not cut.
    #[must_use]
    pub fn passes(&self, from: usize, to: usize) -> bool {
        self.link(from, to).is_some_and(|link| link.cuts == 0)
    }

    /// Cuts one direction. Cuts may overlap, and each needs its own `restore_link`.
    pub(crate) fn cut(&mut self, now: u64, from: usize, to: usize) {
        if let Some(link) = self.link_mut(from, to) {
            if link.cuts == 0 {
                link.cut_since = now;
            }
            link.cuts += 1;
        }
    }

    /// Removes one cut. Returns the duration of the outage if that was the last cut of the link.
    pub(crate) fn restore_link(&mut self, now: u64, from: usize, to: usize) -> Option<u64> {
        let link = self.link_mut(from, to)?;
        link.cuts = link.cuts.checked_sub(1)?;
        (link.cuts == 0).then(|| now - link.cut_since)
    }

    /// Latency of the next transmission.
    pub(crate) fn latency(&mut self, from: usize, to: usize) -> u64 {
        let base = self.link(from, to).map_or(1_000, |link| link.latency);
        let spike = if self.rng.chance(self.link_quality.spikes) {
            Self::DELAY_MICROS
        } else {
            0
        };
        let jitter = match self.link_quality.jitter_ms {
            0 => 0,
            max_ms => self.rng.below(u64::from(max_ms) * 1_000),
        };
        base + self.rng.below(base) + spike + jitter
    }

    /// Latency of the next stream segment, retransmissions included.
    pub(crate) fn stream_latency(&mut self, from: usize, to: usize) -> u64 {
        let mut latency = self.latency(from, to);
        let mut backoff = Self::DELAY_MICROS;
        while self.rng.chance(self.link_quality.loss) && backoff < 8 * Self::DELAY_MICROS {
            latency += backoff;
            backoff *= 2;
        }
        latency
    }

    /// Random numbers of the network.
    pub(crate) fn rng(&mut self) -> &mut SimRng {
        &mut self.rng
    }

    /// Creates a connection with both ends closed.
    pub(crate) fn connect(&mut self, dialer: usize, listener: usize) -> ConnectionId {
        self.last_connection_id += 1;
        self.connections
            .insert(self.last_connection_id, Connection::new(dialer, listener));
        self.last_connection_id
    }

    /// Opens one end of a connection.
    pub(crate) fn open_end(&mut self, connection: ConnectionId, machine: usize) {
        let Some(entry) = self.connections.get_mut(&connection) else {
            return;
        };
        let peer = entry.peer_of(machine);
        let Some(end) = entry.end_mut(machine).filter(|end| !end.open) else {
            return;
        };
        end.open = true;
        if let Some(by_peer) = self.open.get_mut(machine) {
            by_peer.entry(peer).or_default().push(connection);
        }
        if self.is_adjacent(machine, peer) {
            self.meshes.connect(machine, peer);
        }
    }

    /// Closes one end of a connection and returns the peer; `None` if the end was not open.
    pub(crate) fn close_end(&mut self, connection: ConnectionId, machine: usize) -> Option<usize> {
        let entry = self.connections.get_mut(&connection)?;
        let peer = entry.peer_of(machine);
        let end = entry.end_mut(machine).filter(|end| end.open)?;
        end.open = false;
        end.queued_frames.clear();
        if !entry.ends.iter().any(|end| end.open) {
            self.connections.remove(&connection);
        }
        if let Some(open) = self.open.get_mut(machine)
            && let Some(ids) = open.get_mut(&peer)
        {
            ids.retain(|id| *id != connection);
            if ids.is_empty() {
                open.remove(&peer);
            }
        }
        if !self.is_adjacent(machine, peer) {
            self.meshes.disconnect(machine, peer);
        }
        Some(peer)
    }

    /// Open connections of `machine` to `peer`, oldest first.
    pub(crate) fn open(&self, machine: usize, peer: usize) -> &[ConnectionId] {
        let ids = self.open.get(machine).and_then(|open| open.get(&peer));
        ids.map_or(&[], Vec::as_slice)
    }

    /// Open connections of `machine`, oldest first.
    pub(crate) fn open_of(&self, machine: usize) -> Vec<ConnectionId> {
        let open = self.open.get(machine).into_iter().flat_map(BTreeMap::values);
        let mut open: Vec<ConnectionId> = open.flatten().copied().collect();
        open.sort_unstable();
        open
    }

    /// Returns `true` if gossip passes directly between two machines.
    pub(crate) fn is_adjacent(&self, from: usize, to: usize) -> bool {
        let open_at_receiver = self.open(to, from);
        self.open(from, to)
            .iter()
            .any(|connection| open_at_receiver.contains(connection))
    }
}
