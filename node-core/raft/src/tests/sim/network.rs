//! Network that delays, reorders, drops and duplicates messages, and can be cut in one direction.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    hash::Hasher as _,
};

use bytes::Bytes;
use covey_simulator::rng::SimRng;
use covey_types::NodeId;

use super::{
    clock::Clock,
    planted::Planted,
    rules::{Rules, Shared},
    world::{STEP, number},
};
use crate::{
    RaftTransport,
    packet::{AppendResponse, RaftPacket, RaftRequest, RaftResponse},
};

/// The network of all machines.
#[derive(Debug)]
pub(super) struct Network {
    rng: SimRng,
    /// Messages by arrival time and send order.
    in_flight: BTreeMap<(u64, u64), Message>,
    sent_count: u64,
    /// Cut links, as pairs of sender and receiver.
    cut: BTreeSet<(usize, usize)>,
    /// Machines without power.
    off: BTreeSet<usize>,
    /// Share of messages that are lost, per thousand.
    pub(super) loss: u32,
    /// Additional delay of every message, in microseconds.
    pub(super) delay: u64,
}

#[derive(Debug)]
pub(super) struct Message {
    pub(super) from: usize,
    to: usize,
    pub(super) bytes: Bytes,
}

impl Network {
    /// Message loss without faults: one percent.
    pub(super) const LOSS: u32 = 10;
    /// Share of messages that are delayed or duplicated, per thousand.
    const DELAYED_PERMILLE: u32 = 30;
    const DUPLICATED_PERMILLE: u32 = 20;

    pub(super) fn new(rng: SimRng) -> Self {
        Self {
            rng,
            in_flight: BTreeMap::new(),
            sent_count: 0,
            cut: BTreeSet::new(),
            off: BTreeSet::new(),
            loss: 0,
            delay: 0,
        }
    }

    /// Sends a message. Returns `true` if the receiver is connected.
    fn send(&mut self, now: u64, from: usize, to: usize, bytes: &Bytes) -> bool {
        if self.off.contains(&to) {
            return false;
        }
        // A cut cable drops the message without an error.
        if self.cut.contains(&(from, to)) || self.rng.chance(self.loss) {
            return true;
        }
        for _ in 0..=u32::from(self.rng.chance(Self::DUPLICATED_PERMILLE)) {
            self.deliver(now, from, to, bytes);
        }
        true
    }

    fn deliver(&mut self, now: u64, from: usize, to: usize, bytes: &Bytes) {
        let max_latency = if self.rng.chance(Self::DELAYED_PERMILLE) {
            40 * STEP
        } else {
            2 * STEP
        };
        // The message arrives no earlier than the receiver's next step.
        let due = now + self.delay + self.rng.micros(STEP, max_latency);
        self.sent_count += 1;
        self.in_flight
            .insert((due, self.sent_count), Message { from, to, bytes: bytes.clone() });
    }

    /// Returns the messages that arrive at a machine before `end`, in order.
    pub(super) fn arrivals(&mut self, machine: usize, end: u64) -> Vec<(u64, Message)> {
        let due: Vec<_> = self
            .in_flight
            .range(..(end, 0))
            .filter(|(_, message)| message.to == machine)
            .map(|(key, _)| *key)
            .collect();
        due.into_iter()
            .map(|key| (key.0, self.in_flight.remove(&key).unwrap()))
            .collect()
    }

    pub(super) fn power(&mut self, machine: usize, on: bool) {
        if on {
            self.off.remove(&machine);
        } else {
            self.off.insert(machine);
            self.in_flight.retain(|_, message| message.to != machine);
        }
    }

    /// Drops all messages from `from` to `to`, including those in flight.
    pub(super) fn cut(&mut self, from: usize, to: usize) {
        self.cut.insert((from, to));
        self.in_flight
            .retain(|_, message| (message.from, message.to) != (from, to));
    }

    pub(super) fn heal(&mut self) {
        self.cut.clear();
        self.loss = Self::LOSS;
    }

    /// Returns `true` if heartbeats between the two machines would pass.
    pub(super) fn connects(&self, first: usize, second: usize) -> bool {
        let cut = |from, to| self.cut.contains(&(from, to));
        !cut(first, second) && !cut(second, first)
    }
}

/// Network port of one machine.
pub(super) struct Port {
    pub(super) machine: usize,
    pub(super) clock: Clock,
    pub(super) network: Shared<Network>,
    pub(super) rules: Shared<Rules>,
    pub(super) planted: Option<Planted>,
}

impl RaftTransport for Port {
    fn send(&self, to: NodeId, message: Bytes) -> bool {
        let now = self.clock.now();
        let from = self.machine;
        let to = number(to);
        {
            let mut rules = self.rules.lock();
            rules.trace.write_u64(now);
            rules.trace.write_usize(from * 8 + to);
        }
        let append = match RaftPacket::decode(&message) {
            Some(RaftPacket::Request { id, request: RaftRequest::Append(append), .. }) => {
                Some((id, append))
            }
            _ => None,
        };
        if let Some((_, append)) = &append {
            self.rules.lock().on_leader_message(from, append.vote);
        }
        let mut network = self.network.lock();
        if let Some((id, _)) = append
            && self.planted == Some(Planted::LeaderAlone)
            && !network.connects(from, to)
        {
            let response = RaftResponse::Append(Ok(AppendResponse::Success));
            let forged_packet = (RaftPacket::Response { id, response }).encode().unwrap();
            network.deliver(now, to, from, &forged_packet);
        }
        network.send(now, from, to, &message)
    }
}

impl fmt::Debug for Port {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Port")
            .field("machine", &self.machine)
            .finish_non_exhaustive()
    }
}
