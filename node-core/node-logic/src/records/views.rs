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
    /// Whether the peer counts as online, so that the records it has published still apply.
    #[must_use]
    pub fn is_present(self) -> bool {
        matches!(self, Self::Alive | Self::Suspect)
    }

    /// Whether the peer is known to have gone offline, so that no operation needs to wait for it.
    #[must_use]
    pub fn is_gone(self) -> bool {
        matches!(self, Self::Down | Self::Left | Self::Sleeping)
    }
}

/// Members that a node does not consider alive, with their states; usually empty.
pub type MemberViews = BTreeMap<NodeId, PeerState>;
