//! Traffic meter of a measured world, and the transmission delay of gigabit links.

use covey_node_logic::{Input, message::Lane};
use covey_types::wire;
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    network::Frame,
    traffic::{MESSAGE_ID_BYTES, Traffic, wire_bytes},
    world::World,
};

/// Traffic of one machine.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Meter {
    traffic: Traffic,
    /// End of the current transmission, in nanoseconds.
    busy_until_nanos: u64,
    /// Last gossipsub heartbeat whose announcement was counted.
    last_announced_beat: u64,
}

impl World {
    /// Gigabit link: eight nanoseconds per byte.
    const NANOS_PER_BYTE: u64 = 8;
    /// Gossipsub heartbeat of the fabric, in microseconds.
    const GOSSIP_HEARTBEAT_INTERVAL: u64 = 500_000;
    /// Number of heartbeats that announce a message (`history_gossip`), and number of peers outside
    /// the mesh that receive each announcement (`gossip_lazy` of the fabric).
    const ANNOUNCEMENTS: (u64, usize) = (3, 3);

    /// Traffic of a machine since the start of the world; zero unless the world is measured.
    #[must_use]
    pub fn traffic(&self, machine: usize) -> Traffic {
        self.meters
            .get(machine)
            .map(|meter| meter.traffic)
            .unwrap_or_default()
    }

    /// Total traffic of all machines since the start of the world.
    #[must_use]
    pub fn total_traffic(&self) -> Traffic {
        let mut sum = Traffic::default();
        self.meters.iter().for_each(|meter| sum += meter.traffic);
        sum
    }

    /// Counts a frame as traffic, and returns the time at which the machine has finished sending
    /// it.
    pub(super) fn depart(&mut self, machine: usize, frame: &Frame) -> u64 {
        let Frame::Message(message) = frame else {
            return self.now;
        };
        let Some(meter) = self.meters.get_mut(machine) else {
            return self.now;
        };
        let body = u64::try_from(wire::encode(message).len()).unwrap_or(u64::MAX);
        let bytes = wire_bytes(body);
        match message.lane() {
            Lane::Detect => meter.traffic.detect.add(1, bytes),
            Lane::Move => meter.traffic.moves.add(1, bytes),
            Lane::Repair => meter.traffic.repair.add(1, bytes),
        }
        meter.occupy(self.now, bytes)
    }

    /// Time at which a machine that received a gossip message at `at` has finished forwarding a
    /// copy.
    pub(super) fn depart_gossip(&mut self, machine: usize, at: u64, size: u64) -> u64 {
        let Some(meter) = self.meters.get_mut(machine) else {
            return at;
        };
        let bytes = wire_bytes(size);
        meter.traffic.gossip.add(1, bytes);
        meter.occupy(at, bytes)
    }

    /// Counts the traffic by which gossipsub announces a message (IHAVE) on its next heartbeats
    /// after `at`.
    pub(super) fn announce_message(&mut self, machine: usize, at: u64, size: u64) {
        let peer_count = self.network.meshes.connected(machine).len();
        let outside_mesh = peer_count.saturating_sub(self.network.meshes.members_of(machine).len());
        let Some(meter) = self.meters.get_mut(machine).filter(|_| size > 0) else {
            return;
        };
        let (beats, max_peers) = Self::ANNOUNCEMENTS;
        let peers = u64::try_from(outside_mesh.min(max_peers)).unwrap_or(0);
        let next_beat = at / Self::GOSSIP_HEARTBEAT_INTERVAL + 1;
        for beat in next_beat..next_beat + beats {
            // All announcements of one heartbeat share a message, whose overhead is counted once.
            if beat > meter.last_announced_beat && peers > 0 {
                meter.last_announced_beat = beat;
                meter.traffic.gossip.add(peers, wire_bytes(24));
            }
            meter.traffic.gossip.bytes += peers * MESSAGE_ID_BYTES;
        }
    }

    /// Re-encodes the input if `machine` is `Setup::decoding`, so that it shares no memory with its
    /// sender.
    pub(super) fn decoded(&self, machine: usize, input: Input) -> Input {
        if self.setup.decoding != Some(machine) {
            return input;
        }
        match input {
            Input::Message { from, message } => {
                Input::Message { from, message: round_trip(message) }
            }
            Input::Published { from, publication } => {
                Input::Published { from, publication: round_trip(publication) }
            }
            other => other,
        }
    }
}

/// Encodes and decodes a value.
fn round_trip<T: Serialize + DeserializeOwned>(value: T) -> T {
    wire::decode(&wire::encode(&value)).unwrap_or(value)
}

impl Meter {
    /// Occupies the link with `bytes`, from `at` at the earliest, and returns the end of the
    /// transmission in microseconds.
    fn occupy(&mut self, at: u64, bytes: u64) -> u64 {
        self.busy_until_nanos =
            self.busy_until_nanos.max(at * 1_000) + bytes * World::NANOS_PER_BYTE;
        self.busy_until_nanos.div_ceil(1_000)
    }
}
