//! Published state of migrations and conversions, rebalance plans, and the freeze of placement.
//!
//! Each node moves its own agents, and publishes its progress as a `MigrationStatus`. A rebalance
//! plan and a freeze apply to the whole cluster, so they are shared values.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::{AgentState, DataSetId},
    event::{MoveCause, PlanPhase},
    ids::{Epoch, Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Version of a checkpoint; the greater is the newer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SnapshotVersion {
    /// Epoch of the instance that exported the state.
    pub epoch: Epoch,
    /// Sequence number within the instance.
    pub seq: u64,
    /// Tells the agent from a removed agent of the same name.
    pub data_set: DataSetId,
}

/// Checkpoint: the state of an agent in a database of format 13.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    pub version: SnapshotVersion,
    pub state: AgentState,
}

/// Conversion of the checkpoints of an agent into its data set; see `migration::conversion`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conversion {
    /// Data set of the agent, which tells it from a later agent of the same name.
    pub set: DataSetId,
    /// Member that has claimed the work.
    pub importer: Option<NodeId>,
    pub stage: ConversionStage,
    /// Offline members whose checkpoints the agent does not wait for.
    pub skipped: BTreeSet<NodeId>,
}

/// Progress of the importer of a [`Conversion`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConversionStage {
    /// The newest checkpoint is not known yet.
    #[default]
    Claimed,
    /// No member has a checkpoint, so the agent starts without a state.
    Empty,
    /// The data set begins with this checkpoint, or with a later one of the same instance.
    Imported(SnapshotVersion),
}

/// Migration status of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MigrationStatus {
    /// `true` if the node is shutting down or about to sleep, and accepts no agents.
    pub leaving: bool,
    /// Progress of the last drain.
    pub drained: Option<DrainProgress>,
    /// [`RebalancePlan::id`](crate::records::RebalancePlan::id) of the plan that this node follows,
    /// and the moves of that plan that failed on this node.
    pub plan: Option<(u64, Vec<MigrationFailure>)>,
    /// `true` if the node is about to leave its cluster, so that no agent waits for its return.
    pub departing: bool,
    /// Reason why the node gives up its agents; `None` while it keeps them.
    #[serde(default)]
    pub cause: Option<MoveCause>,
}

/// Progress of a drain, in which a node hands all its agents off to other nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrainProgress {
    /// Deadline of the drain.
    pub until: Wall,
    /// Number of agents that have left the node.
    pub moved: u32,
    /// Agents whose last hand-off failed; at most [`Self::MAX_FAILED`].
    pub failed: Vec<MigrationFailure>,
}

impl DrainProgress {
    /// Maximum number of reported failures.
    pub const MAX_FAILED: usize = 20;
}

/// Failed migration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MigrationFailure {
    pub name: Name,
    pub reason: String,
}

/// Rebalance plan; each node performs the moves of its own agents, in order, at their due times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RebalancePlan {
    /// Identifies the plan, also across pauses; never zero.
    pub id: u64,
    pub moves: Vec<PlannedMove>,
    /// Due time of the first move.
    pub started: Wall,
    /// Time between two moves in milliseconds.
    pub interval_ms: u64,
    pub phase: PlanPhase,
    /// Time at which the plan was paused; `None` unless it is paused.
    pub paused: Option<Wall>,
}

impl RebalancePlan {
    /// Maximum number of moves in a plan: about 150 bytes each, stored on every node.
    pub const MAX_MOVES: usize = 1_000;

    /// Returns the due time of the move at `index`.
    #[must_use]
    pub fn due(&self, index: usize) -> Wall {
        let index = u64::try_from(index).unwrap_or(u64::MAX);
        Wall(self.started.0.saturating_add(index.saturating_mul(self.interval_ms)))
    }
}

/// A user's order to keep all running agents where they are. Its author and time are not stored
/// here, because every shared value carries them anyway.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Freeze {
    /// Agents that each node held at the time of the freeze. They stay on that node.
    pub agents: BTreeMap<NodeId, BTreeSet<Name>>,
}

/// Planned move of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PlannedMove {
    pub name: Name,
    pub from: NodeId,
    pub to: NodeId,
    /// Reason for the move, as shown to the user.
    pub reason: String,
}
