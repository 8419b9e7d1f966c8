//! Traffic statistics: messages and bytes as on a real wire.

use std::ops::{AddAssign, Sub};

/// Number of messages and bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Count {
    /// Number of messages.
    pub messages: u64,
    /// Bytes, including all protocol overhead.
    pub bytes: u64,
}

/// Traffic by purpose.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Failure detection.
    pub detect: Count,
    /// Anti-entropy.
    pub repair: Count,
    /// Migration of agents, and snapshots of their states.
    pub moves: Count,
    /// Gossip, all copies on all hops.
    pub gossip: Count,
}

/// Maximum stream payload of a segment: Ethernet's 1,500 bytes less IPv4, TCP and its timestamps.
const SEGMENT_PAYLOAD_BYTES: u64 = 1_448;
/// Headers of IPv4 and TCP with timestamps.
const HEADER_BYTES: u64 = 52;
/// Yamux frame, the surrounding Noise frame (length and tag), and the length of the message.
const FRAMING_BYTES: u64 = 12 + 18 + 4;
/// Overhead of a signed gossipsub message: author, sequence number, topic, signature, tags.
pub(crate) const GOSSIP_OVERHEAD_BYTES: u64 = 40 + 10 + 18 + 66 + 6;
/// Size of a message id in an announcement (IHAVE), with tag and length.
pub(crate) const MESSAGE_ID_BYTES: u64 = 22;

/// Bytes on the wire for a single message of `body` bytes.
pub(crate) fn wire_bytes(body: u64) -> u64 {
    let stream = body + FRAMING_BYTES;
    stream + stream.div_ceil(SEGMENT_PAYLOAD_BYTES) * HEADER_BYTES
}

impl Count {
    /// Adds `messages` of `bytes` each.
    pub(crate) fn add(&mut self, messages: u64, bytes: u64) {
        self.messages += messages;
        self.bytes += messages * bytes;
    }
}

impl Traffic {
    /// Total traffic.
    #[must_use]
    pub fn total(&self) -> Count {
        let parts = [self.detect, self.repair, self.moves, self.gossip];
        let sum = |field: fn(&Count) -> u64| parts.iter().map(field).sum();
        Count { messages: sum(|count| count.messages), bytes: sum(|count| count.bytes) }
    }
}

impl AddAssign for Count {
    fn add_assign(&mut self, other: Self) {
        self.messages += other.messages;
        self.bytes += other.bytes;
    }
}

impl Sub for Count {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self { messages: self.messages - other.messages, bytes: self.bytes - other.bytes }
    }
}

impl AddAssign for Traffic {
    fn add_assign(&mut self, other: Self) {
        self.detect += other.detect;
        self.repair += other.repair;
        self.moves += other.moves;
        self.gossip += other.gossip;
    }
}

impl Sub for Traffic {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self {
            detect: self.detect - other.detect,
            repair: self.repair - other.repair,
            moves: self.moves - other.moves,
            gossip: self.gossip - other.gossip,
        }
    }
}
