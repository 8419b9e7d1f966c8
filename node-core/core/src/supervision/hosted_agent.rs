//! Agent instance on this node.

use std::sync::Arc;

use covey_types::{
    agent::{AgentSpec, AgentStatus},
    event::PlacementReason,
};

/// Agent hosted by this node.
#[derive(Clone, Debug)]
pub struct HostedAgent {
    pub spec: Arc<AgentSpec>,
    pub status: AgentStatus,
    /// Reason for a new instance on this node after the current instance has stopped.
    pub restart_reason: Option<PlacementReason>,
    pub migration: MigrationStage,
}

/// Stage of a migration to or from this node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MigrationStage {
    /// No migration.
    #[default]
    None,
    /// The instance has not run here yet; the agent runs on a remote node.
    Arriving,
    /// The hand-off was sent, so the target may already run the agent. This node does not restart
    /// it.
    Sent,
}
