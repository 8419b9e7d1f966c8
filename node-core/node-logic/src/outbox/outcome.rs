//! Results of commands.
//!
//! The node answers every command with a [`CommandOutcome`] or a [`CommandError`]. Where a user can
//! do something about an error, its description names the remedy after a colon.

use covey_cluster_logic::coordination;
use covey_types::{
    address::AddressError,
    agent::SpecError,
    certificate::Role,
    event::ReportError,
    ids::{Name, NodeId},
    secret::SecretName,
};

use crate::{
    message::Refusal,
    outbox::{NameError, NameOwner},
    records::InviteKey,
};

/// Result of a successful command; durable when reported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommandOutcome {
    /// Completed, or accepted as desired state; the view shows the progress.
    Done,
    /// Invite, with a secret that is shown once.
    Invite {
        key: InviteKey,
        /// Identifier of the invite in lists.
        id: String,
    },
    /// Result per name, in the order of the request.
    Names(Vec<Result<(), CommandError>>),
    /// Result of a `NameCommand`.
    Name(NameOutcome),
    /// Result of a change of a CRDT counter or variable.
    Crdt(CrdtOutcome),
    /// Receipt for stored events.
    Reported(Receipt),
}

/// Error of a command. Nothing changed, except after [`Self::Unconfirmed`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    /// The user's role is too low: ask a member with the stated role.
    #[error("this requires the role {required_role:?}")]
    Forbidden {
        /// Least role that permits the command.
        required_role: Role,
    },
    /// No successor of the admins was accepted; the inner error states the remedy.
    #[error(transparent)]
    Succession(#[from] SuccessionError),
    /// Agent name in use: choose a different name, or permit the replacement.
    #[error("an agent named {name} already exists")]
    AgentExists { name: Name },
    /// Unknown agent.
    #[error("there is no agent {name}")]
    NoAgent { name: Name },
    /// The chosen node cannot run the agent.
    #[error("{node:?} cannot run {name}: {}", reasons.join("; "))]
    CannotPlace { name: Name, node: NodeId, reasons: Vec<String> },
    /// The stack would be parted from `other`, with which it shares `part`: move the whole group.
    #[error("{name} shares {part} with {other}, which does not run on {node:?}")]
    Tied { name: Name, node: NodeId, other: Name, part: String },
    /// No drill can begin, for this reason.
    #[error("{reason}")]
    NoDrill { reason: String },
    /// Too few reachable voters to rule out that a different node runs an exclusive agent or holds
    /// a name.
    #[error("too few computers are reachable: the cluster needs {need} and has {have}")]
    NoQuorum { have: u32, need: u32 },
    /// Name owned by a different node.
    #[error("{name} is registered by {owner:?}")]
    NameTaken { name: Name, owner: NodeId },
    /// Name not registered by this node.
    #[error("{name} is not registered here")]
    NotRegistered { name: Name },
    /// This node has reached its limit of names.
    #[error("this computer already holds {capacity} names, the maximum")]
    Full {
        /// Maximum number of names.
        capacity: usize,
    },
    /// The problem is not open.
    #[error("there is no such problem")]
    NoProblem,
    /// No planned moves in a state that permits the command.
    #[error("there is no rebalancing in that state")]
    NoPlan,
    /// Frozen placement: resume placement first.
    #[error("placement is frozen")]
    Frozen,
    /// No local network, or its router has not answered yet: connect the computer first.
    #[error("this computer is in no local network")]
    NoNetwork,
    /// The network cannot stop being a home network while another member is in it, unless both
    /// computers are declared portable.
    #[error("another member is in this network")]
    SharedNetwork,
    /// Unknown secret.
    #[error("there is no secret {name}")]
    NoSecret { name: SecretName },
    /// Maximum number of secrets reached: remove one first.
    #[error("the cluster has {max} secrets, the maximum")]
    TooManySecrets {
        /// Maximum number of secrets.
        max: usize,
    },
    /// Error of a `NameCommand`.
    #[error(transparent)]
    Name(#[from] NameError),
    /// Error of a change of a CRDT counter or variable.
    #[error(transparent)]
    Crdt(#[from] coordination::CoordinationError),
    /// Refused command about the data of an agent.
    #[error(transparent)]
    Data(#[from] super::DataError),
    /// Refused change of a virtual address, or of a stack that has one.
    #[error(transparent)]
    Address(#[from] AddressError),
    /// Invalid event report.
    #[error(transparent)]
    Report(#[from] ReportError),
    /// The events are on the disk of this node, but no other member confirmed a copy in time.
    /// They are copied once a member is reachable.
    #[error("no other member confirmed the {count} events from number {first} in time")]
    Unconfirmed {
        /// Sequence number of the first event.
        first: u64,
        count: u32,
    },
    /// Unknown member or nearby node.
    #[error("computer {node:?} is not known")]
    NoNode { node: NodeId },
    /// Invalid specification.
    #[error("invalid specification")]
    Spec(#[from] SpecError),
    /// Invalid value.
    #[error("{field} cannot be {value:?}")]
    Invalid { field: &'static str, value: String },
    /// Refused by pairing.
    #[error("pairing was refused")]
    Pairing(#[from] Refusal),
    /// A node tried to remove itself or to change its own role. That is forbidden, so that an admin
    /// always remains.
    #[error("a computer cannot remove itself or change its own role")]
    Itself,
    /// This node lost its events from its disk, and is restoring them from other members: try again
    /// in a moment.
    #[error("this computer is fetching its own events from the other computers")]
    EventsMissing,
    /// The store cannot write: free space or repair the disk, and the node resumes. Changes in
    /// progress at the time of the fault may still be written.
    #[error("the disk rejects writes")]
    ReadOnly { reason: String },
}

/// Result of a [`NameCommand`](crate::name_registry::NameCommand).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameOutcome {
    /// New revision of the metadata.
    Revision(u64),
    /// Number of names released.
    Count(u32),
    /// Owner of the name.
    Owner(NameOwner),
}

/// Reason why a member cannot take the place of the cluster's lost admins. Nothing changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SuccessionError {
    /// An admin is reachable, or may connect in a moment: change the role there.
    #[error("computer {admin:?} is an admin and does not count as lost")]
    AdminPresent { admin: NodeId },
    /// Another reachable member has made itself an admin: accept that one, or switch it off.
    #[error(
        "computer {claimant:?} has already made itself an admin; confirm that, or switch it off"
    )]
    AlreadyClaimed { claimant: NodeId },
    /// The member has no valid succession: begin it on that member.
    #[error("computer {node:?} has not made itself an admin")]
    NotClaimed { node: NodeId },
    /// This node's certificate is invalid, or its chain cannot be extended: use another member.
    #[error("this computer cannot become an admin; choose another one")]
    NotEligible,
}

/// Result of a change of a CRDT counter or variable, returned once the change is on the disk of
/// this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CrdtOutcome {
    /// The counter was changed.
    Counted {
        /// New value, as known to this node.
        value: i128,
    },
    /// The variable was written.
    Wrote {
        /// New version on this node.
        version: u64,
    },
    /// The variable no longer exists.
    Erased,
}

/// Receipt for published events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Receipt {
    /// Node that accepted the events.
    pub origin: NodeId,
    /// Number of the first event.
    pub first: u64,
    /// Number of events, with consecutive numbers.
    pub count: u32,
    /// Number of disks known to hold the events.
    pub copies: u32,
}
