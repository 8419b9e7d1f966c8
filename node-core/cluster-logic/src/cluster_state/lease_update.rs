//! What the Raft layer reports to a node's own state machine: whether a majority of the voters is
//! reachable, and how the node's requests for leases and names have ended.

use std::time::Duration;

use covey_types::{ids::NodeId, time::Instant};

use crate::name_leases;

/// Time for which renewals of a lease may fail before the holder must stop. It outlasts a leader
/// election.
pub const RENEWAL_TIMEOUT: Duration = Duration::from_secs(5);

/// Reachable voters of the Raft group, and the size of a majority. Unknown by default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Voters {
    /// Number of reachable voters.
    pub have: u32,
    /// Number of voters in a majority; 0 while the Raft group is unknown.
    pub need: u32,
}

/// Outcome of a lease request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseUpdate {
    /// Granted or renewed.
    Granted {
        /// Fencing token: greater than that of every earlier grant.
        token: u64,
        /// End of the lease, measured from the request.
        until: Instant,
    },
    /// Rejected, or expired.
    Lost { holder: Option<NodeId> },
}

impl Voters {
    /// Returns `true` if a majority is known to be reachable.
    #[must_use]
    pub fn has_quorum(self) -> bool {
        self.need > 0 && self.have >= self.need
    }

    /// Returns `true` if a majority is known to be unreachable: requests that need consensus fail.
    #[must_use]
    pub fn is_lost(self) -> bool {
        self.have < self.need
    }
}

/// Reason why a `NameLeaseCommand` has failed, or why its outcome is unknown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NameCommandError {
    /// Rejected by the cluster state.
    Refused(name_leases::NameLeaseError),
    /// Too few voters are reachable; nothing changed.
    NoQuorum(Voters),
    /// No leader accepts proposals of this node yet; nothing changed.
    NoLeader,
    /// No response in time: the change may still be applied.
    Unknown,
}
