//! Messages of the failure detector.
//!
//! Members send each other heartbeats. A node that stops hearing a peer first probes the peer
//! through other members, and then accuses it; a peer that is alive refutes the accusation. An
//! *incarnation* identifies one run of a node. The `membership` module handles these messages.

use covey_types::ids::{Incarnation, NodeId};
use serde::{Deserialize, Serialize};

use super::LogVersion;

/// Message of the failure detector.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DetectorMessage {
    /// Periodic sign of life, sent to every connected member.
    Heartbeat {
        version: LivenessVersion,
        seq: u64,
        /// `true` while the sender synchronizes after a resume from sleep.
        resuming: bool,
        #[serde(default)]
        log: LogVersion,
    },
    /// Echo of the heartbeat `seq`, by which its sender measures the round trip.
    Echo { seq: u64 },
    /// Indirect probe: requests the reachability of `target`.
    Probe {
        target: NodeId,
        /// Latest incarnation known to the sender.
        incarnation: Incarnation,
    },
    /// Response to an indirect probe.
    ProbeAnswer {
        target: NodeId,
        /// Latest incarnation known to the sender.
        incarnation: Incarnation,
        reach: Reachability,
    },
    /// Statement that neither the sender nor the members it asked can hear `target`. Sent to every
    /// member, and to the suspect first.
    Accusation {
        target: NodeId,
        /// Latest liveness version known to the sender.
        version: LivenessVersion,
    },
    /// Refutation of an accusation; sent by the accused node to every member, and relayed to the
    /// accusers.
    Refutation {
        target: NodeId,
        /// Newer liveness version of the accused node.
        version: LivenessVersion,
    },
    /// Announcement that the machine of the sender goes to sleep; its membership continues.
    Sleep {
        incarnation: Incarnation,
        /// Sequence number of the last heartbeat before the sleep; later heartbeats end the sleep.
        seq: u64,
    },
    /// Graceful leave: the sender stops and remains a member.
    Goodbye { incarnation: Incarnation },
}

impl DetectorMessage {
    /// Returns the node that this message reports as up, with its incarnation; `from` is the
    /// sender.
    #[must_use]
    pub fn incarnation(&self, from: NodeId) -> Option<(NodeId, Incarnation)> {
        match self {
            Self::Heartbeat { version, .. } => Some((from, version.incarnation)),
            Self::Refutation { target, version } => Some((*target, version.incarnation)),
            Self::Echo { .. }
            | Self::Probe { .. }
            | Self::ProbeAnswer { .. }
            | Self::Accusation { .. }
            | Self::Sleep { .. }
            | Self::Goodbye { .. } => None,
        }
    }
}

/// Liveness version of a node; the greater version is the later.
///
/// In Das et al. (2002), section 4.2, a node raises its incarnation to refute a suspicion. In Covey
/// an incarnation identifies one run of the node and versions its node record, so the node raises
/// the separate count `refuted` instead.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LivenessVersion {
    pub incarnation: Incarnation,
    /// Number of accusations refuted within the incarnation.
    pub refuted: u32,
}

/// Reachability of a node from a remote member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reachability {
    /// Heartbeats arrive.
    Heard {
        /// Time since the latest heartbeat, in milliseconds.
        silence_ms: u32,
    },
    /// Connections are refused: the process is gone.
    Refused,
    /// No heartbeat arrives.
    Silent,
}
