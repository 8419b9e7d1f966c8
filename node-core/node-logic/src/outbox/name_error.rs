//! Errors of the name registry.

use covey_types::{
    ids::{Name, NodeId},
    metadata::MetadataError,
};

/// Error of a registry command; nothing has changed, except possibly after [`Self::Unknown`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NameError {
    /// The metadata changed in the meantime: read it again and retry.
    #[error("{name} is at revision {revision}")]
    Conflict {
        name: Name,
        /// Current revision.
        revision: u64,
    },
    /// Another node owns the name: send the command there.
    #[error("{name} is owned by {owner:?}")]
    NotOwner { name: Name, owner: NodeId },
    /// This node already holds the name for another holder.
    #[error("{name} is held here for {}", holder.as_ref().map_or("the node itself", Name::as_str))]
    HeldHere {
        name: Name,
        /// Agent that holds the name; `None` is the node itself.
        holder: Option<Name>,
    },
    /// An agent can hold names only while it runs, on its own node.
    #[error("{agent} does not run on this computer")]
    NotRunningHere { agent: Name },
    /// The node or agent is not a member of the group.
    #[error("{} is not in {group}", agent.as_ref().map_or("this node", Name::as_str))]
    NotJoined {
        group: Name,
        /// Agent to remove; `None` is the node itself.
        agent: Option<Name>,
    },
    /// The name was not registered before the timeout.
    #[error("no node registered {name} in time")]
    TimedOut { name: Name },
    /// The node has reached its limit of waiting commands: try again later.
    #[error("{capacity} requests already wait for names")]
    TooManyWait {
        /// Maximum number of waiting commands.
        capacity: usize,
    },
    /// The node is draining: register the name on another node.
    #[error("this computer is moving its agents away")]
    Draining,
    /// The Raft group has no leader yet; nothing changed. Try again in a few seconds.
    #[error("the Raft group has no leader yet")]
    NoLeader,
    /// Consensus timed out; the command may still take effect. Check, or repeat it, which is safe.
    #[error("the outcome is unknown")]
    Unknown,
    /// The query is invalid.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// The metadata is invalid.
    #[error(transparent)]
    Metadata(#[from] MetadataError),
}

/// Error of a query.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    /// The query has too many terms.
    #[error("{count} terms are more than {max}")]
    TooManyTerms {
        count: usize,
        /// Maximum number of terms.
        max: usize,
    },
    /// The page size is outside the limits.
    #[error("a page of {limit} is not within 1 to {max}")]
    Limit {
        limit: u32,
        /// Maximum page size.
        max: u32,
    },
    /// The text is empty or too long.
    #[error("{what} cannot be {value:?}")]
    Text {
        /// Part of the query.
        what: &'static str,
        value: String,
    },
    /// The range has no bound, or its lower bound exceeds its upper bound.
    #[error("no number is between the bounds given for {field}")]
    Bounds { field: String },
    /// The query negates a negated term: remove both negations.
    #[error("a negated term cannot be negated again")]
    Nested,
}
