//! Reasons that effects carry, so that the node's log explains its decisions.
//!
//! The state machine cannot log. Each rule names its reason where it decides, and the shell writes
//! the line. No decision depends on these values, and they are neither stored nor sent.

use std::time::Duration;

use covey_types::{
    event::{EventKind, MoveCause, PlacementReason},
    ids::{Name, NodeId},
};

/// Decision or observation that has no effect of its own to carry its reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogEntry {
    /// Event of this node. The event store may merge it with others, or leave it to other members.
    Event(Box<EventKind>),
    /// An agent should run, but cannot start. Repeated only when the reason changes.
    Waits { name: Name, reason: String },
    /// An agent that has waited does not start here, because it is on `host`.
    RunsElsewhere { name: Name, host: NodeId },
    /// The data of the offline member `from` cannot be taken over yet.
    TakeoverDelayed { name: Name, from: NodeId, reason: TakeoverDelay },
    /// This node lets an agent continue from a copy, without the offline member `from`.
    TakeoverAllowed { name: Name, from: NodeId, reason: TakeoverReason },
    /// Placement has chosen this node. In a takeover, `lost` is the agent's previous node.
    Placed { name: Name, rule: PlacementRule, lost: Option<NodeId> },
    /// A hand-off from or to this node begins.
    HandOff { name: Name, from: NodeId, to: NodeId, cause: MoveCause },
}

/// Reason to start an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartReason {
    /// This node has decided on the start.
    Placed(PlacementReason),
    /// Another node hands the agent over.
    HandOff,
}

/// Reason to stop an instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StopReason {
    /// The intent says that the agent should not run.
    Requested,
    /// A restart or a move was requested after the start of the instance.
    Outdated,
    /// The agent or the replica no longer exists.
    Removed,
    /// Another version of the specification takes effect.
    Update,
    /// The instance was started for an update that does not continue.
    UpdateCancelled,
    /// The instance is outdated, and this node may not run the next one.
    NotPermitted,
    /// The specification or the intent is void, because its author has lost the right to write it.
    Voided,
    /// The cluster that this node has joined has another agent of the same name.
    NameTaken,
    /// The instance on this member has precedence.
    Duplicate(NodeId),
    /// A hand-off to another node is complete.
    Moved,
    /// A hand-off to this node was cancelled.
    MoveCancelled,
    /// This node gives the agent up without a hand-off.
    Released(MoveCause),
    /// The agent keeps crashing here, and returns to another node.
    KeepsCrashing,
    /// The instance is a spare that is no longer needed.
    SpareUnneeded,
    /// The agent needs a majority, and this partition has none.
    Minority,
    /// The agent is exclusive, and its lease is lost or about to expire.
    LeaseLost,
    /// This computer is in a foreign network.
    Away,
    /// This dependency does not run.
    DependencyLost(Name),
    /// This stack no longer has a container, or current data, that the agent uses.
    ProviderLost(Name),
    /// The stack shares data with this one, which has continued on the other side of a partition.
    OtherSide(Name),
    /// The stack must run only once, and this node reaches neither its router nor a member.
    CutOff,
    /// This dependency has restarted.
    DependencyRestarted(Name),
    /// Another agent of the supervision group has exited.
    SiblingFailed,
    /// Another node has taken the data over, or has data that prevails.
    DataSuperseded,
    /// A user replaces the agent's files.
    DataReplaced,
    /// The instance gets no data, because it may no longer start from the data on this node.
    DataWithheld,
    /// This node cannot use the agent's storage, and has stepped down.
    SteppedDown,
}

/// Rule of placement that has chosen a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlacementRule {
    /// The node has the agent's data folder, or the files that become its first one.
    Data,
    /// Placement is frozen, and the agent ran on the node.
    Frozen,
    /// The stack shares a network, a container or a folder with stacks that belong on the node.
    Tied,
    /// The agent is pinned to the node.
    Preferred,
    /// A start has failed, and the agent last ran well on the node.
    ProvenHost,
    /// The steward has assigned the agent to the node.
    Steward,
    /// The stack's compose file was applied on the node.
    Origin,
    /// The node ranks first by rendezvous hashing.
    Hashing,
    /// Every permitted node lacks a requirement, or has failed to start the agent.
    LastResort,
}

/// Reason why an agent may continue without the offline member that used its data last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TakeoverReason {
    /// The specification accepts any copy.
    AnyCopy,
    /// The member announced its leave or its sleep, after a final snapshot.
    Announced,
    /// This node saw the member fail, and a current copy is online.
    Seen { silent_for: Duration },
}

/// Reason why an agent may not continue without the offline member that used its data last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TakeoverDelay {
    /// The member has not yet been silent for this long.
    Silence(Duration),
    /// This node did not see the member fail.
    Unseen,
    /// The agent is pinned to the member, which may be a laptop.
    Portable,
    /// The member announced its leave or its sleep, but no final snapshot is known.
    NoFinalSnapshot,
    /// No online member has a copy that is known to be recent enough.
    NoCurrentCopy,
    /// Synchronous replication leaves the takeover to a standby that is in sync.
    NotInSync,
}

impl LogEntry {
    /// Returns the entry for an event, if the event helps to explain where an agent runs, or with
    /// which data. Starts and stops are left out, because their effects carry more exact reasons.
    pub(crate) fn of_event(event: &EventKind) -> Option<Self> {
        match event {
            EventKind::MemberUp { .. }
            | EventKind::MemberDown { .. }
            | EventKind::MemberLeft { .. }
            | EventKind::MemberSleeping { .. }
            | EventKind::AgentMoved { .. }
            | EventKind::AgentHandedOver { .. }
            | EventKind::HandOverFailed { .. }
            | EventKind::AgentUpdateFailed { .. }
            | EventKind::StateRestored { .. }
            | EventKind::StateLost { .. }
            | EventKind::DataRestored { .. }
            | EventKind::DataCompared { .. }
            | EventKind::DataConflicted { .. }
            | EventKind::DataLossAccepted { .. }
            | EventKind::DataOperationFailed { .. } => Some(Self::Event(Box::new(event.clone()))),
            _ => None,
        }
    }
}
