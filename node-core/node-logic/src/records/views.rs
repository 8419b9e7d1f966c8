//! States of peers, as judged by one node.

use std::collections::BTreeMap;

use covey_types::ids::NodeId;
use serde::{Deserialize, Serialize};

/// State of a peer, as judged by a failure detector.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum PeerState {
    /// No heartbeat since the start of this node.
    Unseen,
    /// Heartbeats arrive as expected, at this node or at the members that it asked to probe the
    /// peer.
    Alive,
    /// Silent for longer than expected, both at this node and at the members that it asked to probe
    /// the peer.
    Suspect,
    /// Declared failed.
    Down,
    /// Left gracefully.
    Left,
    /// Announced that its machine goes to sleep.
    Sleeping,
}

impl PeerState {
    /// Returns `true` if the peer is alive or suspect, so that its node record is still in effect.
    #[must_use]
    pub fn is_present(self) -> bool {
        matches!(self, Self::Alive | Self::Suspect)
    }

    /// Returns `true` if the peer was present and is gone: no operation needs to wait for it.
    #[must_use]
    pub fn is_gone(self) -> bool {
        matches!(self, Self::Down | Self::Left | Self::Sleeping)
    }
}

/// Members that a node does not consider alive, with their states; usually empty.
pub type MemberViews = BTreeMap<NodeId, PeerState>;
