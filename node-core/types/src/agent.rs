//! Agents: specification, desired state, and status of their instances.
//!
//! An agent is a program, a set of containers or a built-in service that the cluster keeps running
//! under a name. Its [`AgentSpec`] describes what to run, and its [`Intent`] says whether it should
//! run. Both are replicated to all nodes. The node that runs an instance reports the result as an
//! [`AgentStatus`].

pub mod address;
pub(crate) mod blob;
mod catalog;
mod closed_ports;
mod confinement;
mod continuity;
pub(crate) mod cpu_limit;
mod data;
pub mod difference;
mod endpoint;
pub mod image;
mod kind;
mod lineage;
mod log;
mod loss;
mod mcp;
mod placement;
mod port;
mod precedence;
pub mod probe;
mod project;
mod protocol;
mod queue;
mod redaction;
mod relation;
mod replacement;
pub mod replica;
mod requirement;
mod restart;
mod runtime;
mod spare;
mod spec;
mod start_size;
mod state;
mod status;
mod sync_coverage;
mod unprotected;
pub mod wait;

use serde::{Deserialize, Serialize};

pub use catalog::{
    Attrition, BeforeUpdate, Capture, Catalog, ClientUpdate, CrashWindow, FolderState, KnownCopies,
    LostFiles, MassChange, OutsideEdits,
};
pub use confinement::{Confinement, Isolation};
pub use continuity::ContinuityError;
pub use data::{CommitPolicy, DataFolder, DataOperation, DataOutcome, DataReport, DataStart};
pub use kind::AgentKind;
pub use lineage::{
    Amendment, Change, DataSetId, DataSnapshot, DataTrial, Primary, PrimaryState, SnapshotCause,
    SnapshotFiles, SnapshotId, Version,
};
pub use log::{LogFilter, LogLine, LogPosition, LogStream};
pub use loss::DataLoss;
pub use mcp::McpOptions;
pub use placement::{Placement, PlacementStrategy, ProgramPolicy};
pub use port::{HealthCheck, Port, PortProtocol, PortReach};
pub use precedence::{Confirmation, ReplicatedSince, SideRecord};
pub use project::{
    AdoptedContainer, BindingProtocol, ComposeContainer, ComposeMount, ComposeState, DataRoot,
    InlineFile, LeaseTimes, Mount, MountClass, MountReason, MountRecord, NamedHosts,
    NetworkEndpoint, NetworkSubnet, PortBinding, PortScope, Project, ProjectDocument,
    ProjectHealth, ProjectNetwork, ProjectService, PublishedPort, RelayedPort, ServiceAction,
    ServiceCheck, ServiceCondition, ServiceGpus, ServiceHook, ServiceNetwork, ServicePhase,
    ServicePrivileges, ServiceStatus, ServiceUlimit, SharedFolder, StackLease, SystemPath,
    path_within,
};
pub use protocol::{MethodDescription, is_callers_mistake, is_reserved};
pub use queue::{MessageQueue, MessageRank, TaskPriority};
pub use relation::{Dependency, GroupStrategy, Handoff, OnLoss, PartitionClass, SupervisionGroup};
pub use replacement::{Replacement, ReplacementStage, ReplacementStep};
pub use requirement::{Requirement, UnmetRequirements};
pub use restart::{ExitConsequence, RestartPolicy, RestartRule};
pub use runtime::{Builtin, Program, Runtime, RuntimeKind, SpecFile, Stdio, relative_program};
pub use spec::{AgentLimits, AgentSpec, SpecError};
pub use state::AgentState;
pub use status::{AgentExit, AgentPhase, AgentStatus, ExitReason};
pub use sync_coverage::SyncCoverage;
pub use unprotected::{UnprotectedLocation, may_hold_data};

use crate::ids::NodeId;

/// Desired state of an agent.
///
/// This is kept apart from the specification, which may contain files. Stopping an agent thus does
/// not send those files to all nodes again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Intent {
    /// `true` if the agent should run.
    pub run: bool,
    /// Incremented to restart a running agent.
    pub serial: u64,
    /// How many of the latest increments of `serial` were moves to another node. A restart
    /// command resets the count of exits towards the restart limit, but a move must not.
    pub moves: u64,
    /// Preferred node, chosen by a user; used while that node is up.
    pub pin: Option<NodeId>,
    /// Node whose user started the agent. The stored value cannot be trusted, because any admin
    /// can write an intent. Readers replace it with the node that signed the specification.
    pub owner: NodeId,
    /// Random id of the agent's data or state; zero for an agent that cannot have a data folder,
    /// and was created without a state.
    pub data_set: DataSetId,
    /// `true` if the agent was created with existing data, as by a restore. Other nodes then wait
    /// for the owner's node to report that data, instead of starting the agent with an empty
    /// folder.
    #[serde(default)]
    pub has_first_data: bool,
    /// Placement before the move to `pin`; `None` once that move has passed its trial or failed.
    #[serde(default)]
    pub moved_from: Option<MoveOrigin>,
}

/// Placement of an agent before a user moved it. A failed move returns to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveOrigin {
    /// Preferred node before the move.
    pub pin: Option<NodeId>,
    /// Node that hosted the agent; `None` during an outage.
    pub host: Option<NodeId>,
    /// `true` if the agent was failing already, so that crashes say nothing about the new node.
    pub was_failing: bool,
}
