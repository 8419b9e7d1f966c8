//! Messages between nodes.
//!
//! Members talk on the *fabric*, the network that only certified nodes may enter: a [`Message`]
//! goes to one member, and a [`Publication`] to all. The *lobby* is open to any node on the LAN,
//! and carries the requests by which nodes find and join a cluster.

mod detector;
mod events;
mod gossip;
mod lobby;
mod log_version;
mod migration;
mod seq_range;
mod takeover_lease;
#[cfg(test)]
mod tests;

pub use detector::{DetectorMessage, LivenessVersion, Reachability};
pub use events::{EventBatch, EventSync};
pub use gossip::{
    Digest, GossipDelta, NodeDigest, ShardDelta, ShardDigest, StateOutline, SyncMessage,
};
pub(crate) use lobby::sanitize_addresses;
pub use lobby::{
    Commitment, DiscoveredNode, DiscoveryMethod, Hello, HostProof, JoinerProof, LobbyAnswer,
    LobbyFailure, LobbyRequest, Nonce, Referral, Refusal,
};
pub use log_version::LogVersion;
pub use migration::{MigrationMessage, TransferId};
pub use seq_range::SeqRange;
pub use takeover_lease::{LeaseGrant, LeaseMessage, LeaseRequest};

use std::sync::Arc;

use covey_types::{agent::Change, event::EventRecord, ids::Name};
use serde::{Deserialize, Serialize};

/// Message to one member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Message {
    /// Failure detection.
    Detector(DetectorMessage),
    /// Anti-entropy.
    Repair(SyncMessage),
    /// Migration, or transfer of a snapshot.
    Migration(MigrationMessage),
    /// Acknowledgements of events.
    Events(EventSync),
    /// Takeover lease of the named agent.
    TakeoverLease(Name, Box<LeaseMessage>),
    /// Lag of the copies of data folders.
    CopyLag(LagMessage),
}

/// Question of a standby, and the answer of a primary, about the copies of data folders.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LagMessage {
    /// Names the last change in each copy. `at_us` is the standby's monotonic time.
    Request { at_us: u64, copies: Vec<(Name, Change)> },
    /// Repeats `at_us`, and gives the milliseconds since each copy was last known to be current.
    Reply { at_us: u64, lags_ms: Vec<(Name, u64)> },
}

/// Message to all members by gossip, without guaranteed delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Publication {
    /// Changes of replicated data.
    Delta(GossipDelta),
    /// Events of the publisher, in order, without gaps.
    Events(Vec<Arc<EventRecord>>),
    /// Number of the publisher's latest event on disk; members request missing events.
    EventNews(u64),
}

/// Stream of a message; separate streams keep large repairs from delaying heartbeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Lane {
    /// Small and urgent messages.
    Detect,
    /// Large messages without urgency.
    Repair,
    /// Large messages that callers wait for: the transfers of agent states.
    Move,
}

impl Message {
    /// Returns the lane of the message.
    #[must_use]
    pub fn lane(&self) -> Lane {
        match self {
            Self::TakeoverLease(..) | Self::Detector(_) | Self::Events(_) => Lane::Detect,
            Self::Repair(_) | Self::CopyLag(_) => Lane::Repair,
            Self::Migration(_) => Lane::Move,
        }
    }
}
