//! Simulated network: links with latency and loss, and connections over them.
//!
//! A link is one direction between two machines. A cut link neither delivers nor closes, like a
//! pulled
//! cable: streams deliver late if the link heals, and the sender breaks a connection with too much
//! undelivered data. The end of a process closes all its connections at once. A machine without
//! power
//! closes none; peers notice at the next attempt to reach the machine.

use std::collections::{BTreeMap, VecDeque};

use covey_core::message::{Lane, Message, Publication};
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

/// An end of a connection, and the frames on the way there.
#[derive(Debug)]
pub(crate) struct End {
    pub(crate) machine: usize,
    pub(crate) open: bool,
    pub(crate) held: VecDeque<Frame>,
    arrivals: [u64; 3],
}

/// Connection; a lane delivers messages in order, or not at all.
#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) ends: [End; 2],
}

impl Connection {
    /// Maximum number of frames held for a broken path before the sender closes the connection.
    pub(crate) const HELD_CAPACITY: usize = 1_000;

    pub(crate) fn new(dialer: usize, listener: usize) -> Self {
        let end = |machine| End { machine, open: false, held: VecDeque::new(), arrivals: [0; 3] };
        Self { ends: [end(dialer), end(listener)] }
    }

    pub(crate) fn end_mut(&mut self, machine: usize) -> Option<&mut End> {
        self.ends.iter_mut().find(|end| end.machine == machine)
    }

    pub(crate) fn open_at(&self, machine: usize) -> bool {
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

    /// Delivery time of `frame`, `earliest` at the earliest: after all previous frames.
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
    latency: u64,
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
    /// Liveness messages of members that are lost without retransmission, as if sent by datagram.
    pub heartbeat_loss: u32,
    /// Maximum random delay, in milliseconds rather than per thousand.
    pub jitter_ms: u32,
}

impl LinkQuality {
    /// Idle LAN.
    pub const CALM: Self =
        Self { loss: 0, duplication: 0, spikes: 0, heartbeat_loss: 0, jitter_ms: 0 };
    /// Busy LAN: the queue of a peer overflows now and then.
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
    made: ConnectionId,
}

impl Network {
    /// Timeout of a dial attempt, in microseconds.
    pub const DIAL_TIMEOUT: u64 = 2_000_000;
    /// Delay of a latency spike and of a retransmission (Linux's minimum retransmission timeout),
    /// in microseconds.
    const LATE: u64 = 200_000;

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
            made: 0,
        }
    }

    fn link(&self, from: usize, to: usize) -> Option<&Link> {
        self.links.get(from * self.machines + to)
    }

    fn link_mut(&mut self, from: usize, to: usize) -> Option<&mut Link> {
        self.links.get_mut(from * self.machines + to)
    }

    /// Gives every link a latency between half of `most` and `most`.
    pub fn slow_down(&mut self, most: std::time::Duration) {
        let half = u64::try_from(most.as_micros() / 2).unwrap_or(u64::MAX);
        self.links.iter_mut().for_each(|link| link.latency = half);
    }

    /// Returns `true` if the link is not cut.
    #[must_use]
    pub fn passes(&self, from: usize, to: usize) -> bool {
        self.link(from, to).is_some_and(|link| link.cuts == 0)
    }

    /// Cuts one direction; cuts are counted.
    pub(crate) fn cut(&mut self, now: u64, from: usize, to: usize) {
        if let Some(link) = self.link_mut(from, to) {
            if link.cuts == 0 {
                link.cut_since = now;
            }
            link.cuts += 1;
        }
    }

    /// Removes one cut. Returns the duration of the outage if the direction passes again.
    pub(crate) fn restore_link(&mut self, now: u64, from: usize, to: usize) -> Option<u64> {
        let link = self.link_mut(from, to)?;
        link.cuts = link.cuts.checked_sub(1)?;
        (link.cuts == 0).then(|| now - link.cut_since)
    }

    /// Latency of the next transmission.
    pub(crate) fn latency(&mut self, from: usize, to: usize) -> u64 {
        let base = self.link(from, to).map_or(1_000, |link| link.latency);
        let spike = if self.rng.chance(self.link_quality.spikes) { Self::LATE } else { 0 };
        let jitter = match self.link_quality.jitter_ms {
            0 => 0,
            most => self.rng.below(u64::from(most) * 1_000),
        };
        base + self.rng.below(base) + spike + jitter
    }

    /// Latency of the next stream segment, retransmissions included.
    pub(crate) fn stream_latency(&mut self, from: usize, to: usize) -> u64 {
        let mut latency = self.latency(from, to);
        let mut again = Self::LATE;
        while self.rng.chance(self.link_quality.loss) && again < 8 * Self::LATE {
            latency += again;
            again *= 2;
        }
        latency
    }

    /// Random numbers of the network.
    pub(crate) fn rng(&mut self) -> &mut SimRng {
        &mut self.rng
    }

    /// Creates a connection with both ends closed.
    pub(crate) fn connect(&mut self, dialer: usize, listener: usize) -> ConnectionId {
        self.made += 1;
        self.connections.insert(self.made, Connection::new(dialer, listener));
        self.made
    }

    /// Opens one end of a connection.
    pub(crate) fn open_end(&mut self, connection: ConnectionId, machine: usize) {
        let Some(found) = self.connections.get_mut(&connection) else { return };
        let peer = found.peer_of(machine);
        let Some(end) = found.end_mut(machine).filter(|end| !end.open) else { return };
        end.open = true;
        if let Some(open) = self.open.get_mut(machine) {
            open.entry(peer).or_default().push(connection);
        }
        if self.adjacent(machine, peer) {
            self.meshes.join(machine, peer);
        }
    }

    /// Closes one end of a connection and returns the peer; `None` if the end was not open.
    pub(crate) fn close_end(&mut self, connection: ConnectionId, machine: usize) -> Option<usize> {
        let found = self.connections.get_mut(&connection)?;
        let peer = found.peer_of(machine);
        let end = found.end_mut(machine).filter(|end| end.open)?;
        end.open = false;
        end.held.clear();
        if !found.ends.iter().any(|end| end.open) {
            self.connections.remove(&connection);
        }
        if let Some(open) = self.open.get_mut(machine)
            && let Some(with) = open.get_mut(&peer)
        {
            with.retain(|other| *other != connection);
            if with.is_empty() {
                open.remove(&peer);
            }
        }
        if !self.adjacent(machine, peer) {
            self.meshes.part(machine, peer);
        }
        Some(peer)
    }

    /// Open connections of `machine` to `peer`, oldest first.
    pub(crate) fn open(&self, machine: usize, peer: usize) -> &[ConnectionId] {
        let with = self.open.get(machine).and_then(|open| open.get(&peer));
        with.map_or(&[], Vec::as_slice)
    }

    /// Open connections of `machine`, oldest first.
    pub(crate) fn open_of(&self, machine: usize) -> Vec<ConnectionId> {
        let open = self.open.get(machine).into_iter().flat_map(BTreeMap::values);
        let mut open: Vec<ConnectionId> = open.flatten().copied().collect();
        open.sort_unstable();
        open
    }

    /// Returns `true` if gossip passes directly between two machines.
    pub(crate) fn adjacent(&self, from: usize, to: usize) -> bool {
        let there = self.open(to, from);
        self.open(from, to).iter().any(|connection| there.contains(connection))
    }
}
