//! Status of the services of a running project.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::agent::ServiceCondition;

/// Status of a service in the current instance of its project.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ServiceStatus {
    pub phase: ServicePhase,
    /// Restarts since the start of the project.
    pub restarts: u32,
    /// Last exit or failed health check of a service that is not ready, such as "exited with code
    /// 1".
    pub fault: Option<String>,
    /// Memory in use, in KiB; `None` if not measured.
    pub memory_kib: Option<u64>,
}

/// Phase of a service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ServicePhase {
    /// The service waits for those that it depends on.
    #[default]
    Waiting,
    /// The container runs, and is not ready yet.
    Starting,
    /// The service is ready.
    Running,
    /// The container runs, and fails its health check.
    Unhealthy,
    /// The container has exited, and waits for its restart.
    BackingOff,
    /// The container has exited with code 0, and does not restart.
    Finished,
    /// A person or a script has stopped or removed the container.
    Stopped,
}

/// Action on one service of a stack, which leaves the other services running.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ServiceAction {
    /// Starts the service, unless it runs.
    Start,
    /// Stops the service until it is started or changed, or a person restarts the stack.
    Stop,
    /// Stops the service if it runs, and starts it.
    Restart,
}

/// Health of all services of a project together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ProjectHealth {
    /// All services are ready, or have completed.
    Ready,
    /// A service starts, or waits for its restart.
    Starting,
    /// A service has a lasting fault, such as "the service db fails its health check".
    Failing(String),
    /// No service has started: an image declares a volume, and the project has no data folder.
    NeedsDataFolder,
}

impl ServiceStatus {
    /// Phrase in `fault` which shows that someone stopped the service directly, for example with
    /// `docker stop`. Such a fault is no reason to move the stack.
    pub const BY_HAND: &str = "outside of Covey";
    /// Fault of a service that runs, but is unhealthy. Unlike a crash, it may pass with time.
    pub const FAILS_CHECK: &str = "fails its health check";
}

impl ServicePhase {
    /// Returns `true` if a service in this phase meets the condition.
    #[must_use]
    pub fn meets(self, condition: ServiceCondition) -> bool {
        // A service that was stopped on purpose must not hold up the others.
        if self == Self::Stopped {
            return true;
        }

        match condition {
            ServiceCondition::Started => self.is_active() || self == Self::Finished,
            ServiceCondition::Healthy => matches!(self, Self::Running | Self::Finished),
            ServiceCondition::Completed => self == Self::Finished,
        }
    }

    /// Returns `true` if the container runs.
    #[must_use]
    pub fn is_active(self) -> bool {
        matches!(self, Self::Starting | Self::Running | Self::Unhealthy)
    }
}
