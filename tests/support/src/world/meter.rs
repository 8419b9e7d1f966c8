//! Traffic meter of a measured world, and the transmission delay of gigabit links.

use covey_core::{Input, message::Lane};
use covey_types::wire;
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    network::Frame,
    traffic::{NAMED, Traffic, on_wire},
    world::World,
};

/// Traffic of one machine.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Meter {
    tally: Traffic,
    /// End of the current transmission, in nanoseconds.
    free: u64,
    /// Last gossipsub heartbeat whose announcement was counted.
    announced: u64,
}

impl World {
    /// Gigabit link: eight nanoseconds per byte.
    const NANOS_PER_BYTE: u64 = 8;
    /// Gossipsub heartbeat of the fabric, in microseconds.
    const GOSSIP_BEAT: u64 = 500_000;
    /// Number of heartbeats that announce a message (`history_gossip`), and of peers outside the
    /// mesh that receive the announcement (`gossip_lazy` of the fabric).
    const ANNOUNCED: (u64, usize) = (3, 3);

    /// Traffic of a machine since the start of the world; zero unless the world is measured.
    #[must_use]
    pub fn traffic(&self, machine: usize) -> Traffic {
        self.meters.get(machine).map(|meter| meter.tally).unwrap_or_default()
    }

    /// Traffic of all machines since the start of the world.
    #[must_use]
    pub fn traffic_by_node(&self) -> Traffic {
        let mut sum = Traffic::default();
        self.meters.iter().for_each(|meter| sum += meter.tally);
        sum
    }

    /// Time at which a machine has finished sending a frame.
    pub(super) fn depart(&mut self, machine: usize, frame: &Frame) -> u64 {
        let Frame::Message(message) = frame else { return self.now };
        let Some(meter) = self.meters.get_mut(machine) else { return self.now };
        let body = u64::try_from(wire::encode(message).len()).unwrap_or(u64::MAX);
        let bytes = on_wire(body);
        match message.lane() {
            Lane::Detect => meter.tally.detect.add(1, bytes),
            Lane::Move => meter.tally.moves.add(1, bytes),
            Lane::Repair => meter.tally.repair.add(1, bytes),
        }
        meter.occupy(self.now, bytes)
    }

    /// Time at which a machine that received a gossip message at `at` has finished forwarding a
    /// copy.
    pub(super) fn depart_gossip(&mut self, machine: usize, at: u64, size: u64) -> u64 {
        let Some(meter) = self.meters.get_mut(machine) else { return at };
        let bytes = on_wire(size);
        meter.tally.gossip.add(1, bytes);
        meter.occupy(at, bytes)
    }

    /// Counts the announcements of a message on the next heartbeats after `at`.
    pub(super) fn announce_message(&mut self, machine: usize, at: u64, size: u64) {
        let connected = self.network.meshes.connected(machine).len();
        let outside = connected.saturating_sub(self.network.meshes.of(machine).len());
        let Some(meter) = self.meters.get_mut(machine).filter(|_| size > 0) else { return };
        let (beats, lazy) = Self::ANNOUNCED;
        let peers = u64::try_from(outside.min(lazy)).unwrap_or(0);
        let next = at / Self::GOSSIP_BEAT + 1;
        for beat in next..next + beats {
            if beat > meter.announced && peers > 0 {
                meter.announced = beat;
                meter.tally.gossip.add(peers, on_wire(24));
            }
            meter.tally.gossip.bytes += peers * NAMED;
        }
    }

    /// Returns the input without memory shared with the sender.
    pub(super) fn decoded(&self, machine: usize, input: Input) -> Input {
        if self.setup.decoding != Some(machine) {
            return input;
        }
        #[expect(clippy::wildcard_enum_match_arm, reason = "only these come from other machines")]
        match input {
            Input::Message { from, message } => Input::Message { from, message: again(message) },
            Input::Published { from, publication } => {
                Input::Published { from, publication: again(publication) }
            }
            other => other,
        }
    }
}

/// Encodes and decodes a value.
fn again<T: Serialize + DeserializeOwned>(value: T) -> T {
    wire::decode(&wire::encode(&value)).unwrap_or(value)
}

impl Meter {
    fn occupy(&mut self, at: u64, bytes: u64) -> u64 {
        self.free = self.free.max(at * 1_000) + bytes * World::NANOS_PER_BYTE;
        self.free.div_ceil(1_000)
    }
}
