//! Messages about the takeover lease of an agent with synchronous replication.
//!
//! While the lease runs, the primary of the data acknowledges no write that its standby lacks, so
//! the standby may take over. Any of these messages may be lost, repeated or late.

use covey_types::{
    agent::{Primary, Version},
    time::Wall,
};
use serde::{Deserialize, Serialize};

/// Message between the primary of an agent's data and its standby.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LeaseMessage {
    /// The standby asks for a lease, or for its renewal.
    Request(LeaseRequest),
    /// The primary answers a request.
    Grant(LeaseGrant),
    /// The standby has given up the leases of `session`, because it sleeps or leaves.
    Return { session: u64 },
    /// The primary asks the standby to give up all leases.
    Revoke { attempt: u64 },
    /// The standby has done so. `primary` is the latest one that it knows.
    Revoked { attempt: u64, primary: Option<Primary> },
}

/// Request for a lease. Only the standby interprets its times.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaseRequest {
    /// Random number, which the standby draws again to void all earlier requests.
    pub session: u64,
    /// Monotonic time of the request, in microseconds.
    pub at_us: u64,
    /// Wall time of the request. Unlike the monotonic clock, it runs during a sleep.
    pub wall: Wall,
    /// `true` if the standby has neither a router nor a link to probe. It then never takes over from
    /// a primary that is merely silent.
    #[serde(default)]
    pub lacks_witness: bool,
}

/// Lease that runs from the time of its request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaseGrant {
    pub request: LeaseRequest,
    /// [`Primary::term`] of the sender.
    pub term: u64,
    /// Version with all writes that the primary has acknowledged alone.
    pub min_version: Version,
    /// Length of the lease, in seconds.
    pub length_s: u64,
}
