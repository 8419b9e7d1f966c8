//! Agent instance on this node.
//!
//! Supervision keeps one `HostedAgent` for each agent placed here, across restarts of its program.
//! Only the status is published to the other members; the remaining fields are local.

use std::{sync::Arc, time::Duration};

use covey_types::{
    agent::{
        AgentExit, AgentPhase, AgentSpec, AgentStatus, probe::ProbeStatus, wait::StartProgress,
    },
    event::PlacementReason,
    ids::Epoch,
    time::Instant,
};

use super::trial::Trial;

/// Agent hosted by this node.
#[derive(Clone, Debug)]
pub struct HostedAgent {
    pub spec: Arc<AgentSpec>,
    pub status: AgentStatus,
    /// Set while the current instance is being stopped in order to restart it on this node.
    pub restart_reason: Option<PlacementReason>,
    pub migration: MigrationStage,
    /// Time since which the latest instance has been fully up (for a stack, with all its
    /// containers); `None` before the first run.
    pub running_since: Option<Instant>,
    pub successor: Option<Successor>,
    /// Number of crashes on this node since the agent last recovered.
    pub crashes: u32,
    /// Progress of the newest instance while it starts, which may be the successor.
    pub(super) start: Option<StartProgress>,
    /// Trial that this node has seen from its beginning.
    pub(super) trial: Option<Trial>,
}

impl HostedAgent {
    /// Running time after which a restarted agent has recovered: the default window of the restart
    /// rule.
    pub(crate) const RECOVERY_TIME: Duration = Duration::from_mins(1);

    /// Creates an agent whose first instance on this node has not run yet.
    pub(super) fn new(
        spec: Arc<AgentSpec>,
        status: AgentStatus,
        migration: MigrationStage,
    ) -> Self {
        Self {
            spec,
            status,
            restart_reason: None,
            migration,
            running_since: None,
            successor: None,
            crashes: 0,
            start: None,
            trial: None,
        }
    }

    /// Returns `true` if the instance has been running for `span`, with all its services.
    pub(super) fn has_run_for(&self, span: Duration, now: Instant) -> bool {
        self.status.phase == AgentPhase::Running
            && self.status.service_fault.is_none()
            && self.running_since.is_some_and(|since| now.since(since) >= span)
    }
}

/// Instance of a new version that an update runs beside the current one. It gets no requests yet.
#[derive(Clone, Debug)]
pub struct Successor {
    pub spec: Arc<AgentSpec>,
    pub epoch: Epoch,
    pub stage: SuccessorStage,
    pub probes: Vec<ProbeStatus>,
}

/// Stage of a [`Successor`].
#[derive(Clone, Debug)]
pub enum SuccessorStage {
    /// The runner is starting the instance.
    Starting,
    /// The instance has run since this time.
    Running(Instant),
    /// The instance has exited on its own.
    Ended(AgentExit),
}

/// Stage of a migration to or from this node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MigrationStage {
    /// No migration.
    #[default]
    None,
    /// The instance has not run here yet; the agent runs on a remote node.
    Arriving,
    /// The agent's state was sent to the target, which may already be running it. This node must
    /// not restart the agent.
    Sent,
}
