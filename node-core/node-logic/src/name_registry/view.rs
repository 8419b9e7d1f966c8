//! Views of names, groups and namespaces for clients.

use covey_types::{
    agent::{AgentPhase, RuntimeKind},
    ids::{Epoch, Name, NodeId},
    metadata::Metadata,
    name_claim::{NameBackend, Precedence},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// State of a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum NameState {
    /// Held by a node, for itself or for one of its agents.
    Registered,
    /// The agent of this name accepts messages.
    Running,
    /// The agent of this name is starting, or its claim has not arrived yet.
    Starting,
    /// The agent of this name ended and waits for its restart.
    BackingOff,
    /// The agent of this name is being stopped.
    Stopping,
    /// The agent of this name completed.
    Finished,
    /// The agent of this name exhausted its restarts.
    Failed,
}

impl NameState {
    /// Returns `true` if look-ups and messages reach an owner.
    #[must_use]
    pub fn is_live(self) -> bool {
        matches!(self, Self::Registered | Self::Running)
    }
}

impl From<AgentPhase> for NameState {
    fn from(phase: AgentPhase) -> Self {
        match phase {
            // A name is `Running` only once the agent's claim on it has arrived. The phase is used
            // while there is no such claim, so even a running agent still counts as starting.
            AgentPhase::Starting
            | AgentPhase::Running
            | AgentPhase::Migrating
            | AgentPhase::Arriving => Self::Starting,
            AgentPhase::BackingOff => Self::BackingOff,
            AgentPhase::Stopping => Self::Stopping,
            AgentPhase::Finished => Self::Finished,
            AgentPhase::Failed => Self::Failed,
        }
    }
}

/// Name with its owner and metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NameView {
    /// Full name.
    pub id: Name,
    pub node: NodeId,
    pub state: NameState,
    /// Epoch of the agent of this name; "0" for a name without an agent.
    pub epoch: Epoch,
    /// Agent that the name is held for, unless it is the agent's own name.
    pub holder: Option<Name>,
    /// Runtime of the agent of this name.
    pub kind: Option<RuntimeKind>,
    pub capabilities: Vec<String>,
    /// Metadata set by the owner.
    pub metadata: Metadata,
    /// Revision of the metadata; 0 while the name has no owner.
    pub revision: u64,
    /// Time of the claim.
    pub since: Wall,
    /// Fencing token, which grows with every grant. `None` unless the namespace has the backend
    /// `consensus` and the name has been granted.
    pub token: Option<u64>,
}

/// Page of search results, in order of names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NamePage {
    pub names: Vec<NameView>,
    /// Cursor for the next page: pass it as `after`. A page may be short, even empty, and still
    /// have a next one.
    pub next: Option<Name>,
    /// Names scanned for this page; at most 10,000.
    pub scanned: u32,
    /// `true` if an index selected the names, `false` after a full scan.
    pub indexed: bool,
}

/// Number of names that match a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NameCount {
    pub count: u32,
    /// `false` if the scan stopped at its limit of 200,000 names.
    pub exact: bool,
}

/// Change of a name or of the members of a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ChangeView {
    /// Sequence number, from 1 and without gaps; it restarts with the node.
    pub seq: u64,
    /// Name or group that changed; `None` for a gap.
    pub name: Option<Name>,
    pub change: ChangeKind,
}

/// Kind of a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum ChangeKind {
    /// The name got this owner.
    Registered { owner: ClaimView },
    /// The owner changed the metadata.
    Updated { owner: ClaimView },
    /// The name lost this owner.
    Removed { owner: ClaimView },
    /// Two nodes claim the name; `reason` is the rule that decided.
    Conflict { winner: ClaimView, loser: ClaimView, reason: Precedence },
    /// A member joined the group.
    Joined { member: MemberView },
    /// A member left the group, or ended.
    Left { member: MemberView },
    /// Changes up to this sequence number were dropped: read the current state again.
    #[serde(rename = "gap")]
    Gap { missed: u64 },
}

/// Claim in a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ClaimView {
    /// Node that made the claim.
    pub node: NodeId,
    /// Epoch of the agent of this name; "0" for a name without an agent.
    pub epoch: Epoch,
    /// Revision of the metadata.
    pub revision: u64,
    pub metadata: Metadata,
}

/// Member of a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MemberView {
    pub node: NodeId,
    /// Agent that is the member; `None` is the node itself.
    pub agent: Option<Name>,
    /// Epoch of the agent; "0" for a node.
    pub epoch: Epoch,
    pub metadata: Metadata,
    /// Time of joining.
    pub since: Wall,
}

/// Statistics of a namespace; each name counts once, for its owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NamespaceView {
    pub id: String,
    pub backend: NameBackend,
    /// Names held by nodes.
    pub names: u32,
    /// Running agents.
    pub agents: u32,
    /// Statistics per node, sorted by node id.
    pub nodes: Vec<NodeNames>,
}

/// Statistics of one node in a namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NodeNames {
    pub node: NodeId,
    pub names: u32,
    pub agents: u32,
}
