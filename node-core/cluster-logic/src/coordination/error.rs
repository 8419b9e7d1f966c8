//! Errors of coordination commands.

use covey_types::{
    ids::Name,
    lease::{LeaseHolder, LockKey},
    scope::ReplicationScope,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Error of a coordination command; nothing changed. For replicated state, every node returns the
/// same error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum CoordinationError {
    /// Another holder has the lock: wait, or retry later.
    #[error("{lock} is held by {holder}")]
    Held {
        lock: LockKey,
        /// Current holder, or one of several.
        holder: LeaseHolder,
    },
    /// The lease has expired or was released: the former holder must stop acting on it.
    #[error("the fencing token {token} of {lock} is no longer valid")]
    Fenced { lock: LockKey, token: u64 },
    /// Only the holder may renew or release the lease; an admin may revoke it.
    #[error("{lock} is held by {holder}, and only the holder can renew or release it")]
    NotHolder { lock: LockKey, holder: LeaseHolder },
    /// The queue is full.
    #[error("the queue of {lock} is full: {capacity} requests")]
    QueueFull {
        lock: LockKey,
        /// Maximum length of the queue.
        capacity: usize,
    },
    /// The lease duration is out of range.
    #[error("a lease lasts {min_ms} to {max_ms} ms")]
    LeaseDuration {
        /// Minimum duration.
        min_ms: u64,
        /// Maximum duration.
        max_ms: u64,
    },
    /// The requested number of permits is out of range, or differs from what the holders asked for.
    #[error("{lock} has {permits} permits")]
    Permits {
        lock: LockKey,
        /// Number of permits of the semaphore, or the maximum.
        permits: u32,
    },
    /// The requested number of parties is out of range, or differs from what earlier arrivals gave.
    #[error("the barrier {barrier} needs {parties} parties")]
    Parties {
        barrier: Name,
        /// Number of parties of the barrier, or the maximum.
        parties: u32,
    },
    /// The barrier has already opened or broken for this round of parties.
    #[error("round {round} of the barrier {barrier} has ended")]
    RoundEnded { barrier: Name, round: u64 },
    /// The counter would overflow, and is unchanged.
    #[error("the counter {counter} would exceed 64 bits")]
    Overflow { counter: Name },
    /// The version has changed: read the variable again and retry.
    #[error("the variable {variable} is at version {version}")]
    VersionConflict {
        variable: Name,
        /// Current version; 0: the variable does not exist.
        version: u64,
    },
    /// The value violates the rule of the variable.
    #[error("the variable {variable} does not allow this value")]
    InvalidValue { variable: Name },
    /// The variable's value rule or its list of writers is too large, or the rule allows no value.
    #[error("the rule or the writers of the variable are invalid")]
    InvalidTerms,
    /// The node is not among the permitted writers.
    #[error("users of this computer may not write the variable {variable}")]
    NotWriter { variable: Name },
    /// A fenced command contains another fenced command.
    #[error("a request can have only one fence")]
    NestedFence,
    /// The value is too large.
    #[error("the value has {bytes} bytes, and the limit is {capacity}")]
    TooLarge {
        bytes: usize,
        /// Maximum size of a value.
        capacity: usize,
    },
    /// The total size limit is reached: remove variables first.
    #[error("variables and decisions already use all of their {capacity} bytes")]
    OutOfSpace {
        /// Maximum total size in bytes.
        capacity: usize,
    },
    /// The maximum number of entries is reached: remove one first.
    #[error("the limit of {capacity} entries is reached")]
    Full {
        /// Maximum number of entries.
        capacity: usize,
    },
    /// The name is in use with another scope: use that scope or another name.
    #[error("the name {name} already exists in scope {scope}")]
    OtherScope {
        name: Name,
        /// Scope in which the name is in use.
        scope: ReplicationScope,
    },
    /// The name is in use with several scopes, after a partition: specify the scope.
    #[error("the name {name} exists in several scopes")]
    Ambiguous { name: Name },
    /// The operation requires consensus: use scope `cluster`.
    #[error("{what} requires consensus, which scope {scope} does not use")]
    RequiresConsensus {
        /// Requested operation.
        what: String,
        scope: ReplicationScope,
    },
    /// Nodes use this lock internally, for an exclusive agent or for their names, and would not
    /// notice in time if a user took it away. Stop or move the agent, or release the names.
    #[error("only computers acquire and release {lock}")]
    NodeOnly { lock: LockKey },
}
