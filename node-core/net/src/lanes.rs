//! Long-lived streams between members: one per lane and direction.
//!
//! A *lane* is one kind of traffic. Each has its own queue and stream, so that a large transfer
//! does not hold up a heartbeat.
//!
//! The side that opens a stream writes, and the peer reads. Both sides open a stream per lane on
//! every connection at once, so that moving to a newer connection costs no round trip. Each message
//! is prefixed by its length in four bytes, big-endian.
//!
//! # Invariants
//!
//! - **L1 Newest first.** Messages go over the newest connection, because an older one may be dead
//!   without an error, as TCP is for minutes after a cable is cut.
//! - **L2 Never twice.** A message is written completely on at most one stream. A stream abandoned
//!   within a message ends there, and the message starts again on the next stream.
//! - **L3 Bounded.** Each queue is bounded in messages and in bytes, and each message in bytes.
//!
//! A *tunnel* is an extra stream that carries one client's connection to an agent. It is opened on
//! the newest connection, but cannot move afterwards. An older connection therefore stays open as
//! long as it has tunnels and still responds.
//!
//! `libp2p-stream` is not used, because it opens a stream on any connection to the peer, and L1
//! requires a specific connection.

mod behaviour;
mod handler;
mod reader;
mod table;
mod writer;

pub(super) use behaviour::{LaneEvent, LanesBehaviour};
pub(super) use handler::StreamRequest;
pub(super) use reader::{LaneReadError, LaneReader, read_frames, read_messages};
pub(super) use table::{PeerQueues, SendQueues};
pub(super) use writer::{BrokenStream, LaneWriter};

use covey_node_logic::message;
use libp2p::StreamProtocol;

use super::limits::{MAX_DETECT_MESSAGE, MAX_FRAME};

/// Size of the length that precedes each message on a stream.
const LENGTH_PREFIX_BYTES: usize = 4;

/// Traffic class of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Lane {
    /// Messages of the failure detector.
    Detect,
    /// Anti-entropy: members compare their state, and send each other what gossip has lost.
    Repair,
    /// Agent migrations, and snapshots of agent state.
    Move,
    /// Messages of the Raft group.
    Group,
    /// Frames of agent messages.
    Frames,
}

impl Lane {
    pub(super) const ALL: [Self; Self::COUNT] =
        [Self::Detect, Self::Repair, Self::Move, Self::Group, Self::Frames];
    pub(super) const COUNT: usize = 5;

    /// Returns the protocol of the lane's streams.
    pub(super) fn protocol(self) -> StreamProtocol {
        StreamProtocol::new(match self {
            Self::Detect => "/covey/detect/1",
            Self::Repair => "/covey/repair/1",
            Self::Move => "/covey/move/1",
            Self::Group => "/covey/group/1",
            Self::Frames => "/covey/frames/1",
        })
    }

    /// Returns the maximum length of a message, in bytes.
    pub(super) fn max_len(self) -> usize {
        match self {
            Self::Detect => MAX_DETECT_MESSAGE,
            Self::Repair | Self::Move | Self::Group | Self::Frames => MAX_FRAME,
        }
    }

    /// Returns the position in [`Self::ALL`] and in arrays by lane.
    pub(super) fn index(self) -> usize {
        match self {
            Self::Detect => 0,
            Self::Repair => 1,
            Self::Move => 2,
            Self::Group => 3,
            Self::Frames => 4,
        }
    }
}

impl From<message::Lane> for Lane {
    fn from(lane: message::Lane) -> Self {
        match lane {
            message::Lane::Detect => Self::Detect,
            message::Lane::Repair => Self::Repair,
            message::Lane::Move => Self::Move,
        }
    }
}
