//! Limit on the CPU time of a container.

use covey_types::agent::{AgentLimits, ProjectService};
use serde_json::Value;

use super::engine::Engine;
use crate::runtime::lifecycle::ProgramStartError;

/// Returns the engine's `CpuQuota` for a service: the microseconds of CPU time that it may use in
/// each period of 100 ms, or 0 for no limit. The service's own limit overrides the agent's.
///
/// The simpler field `NanoCpus` would not do, because Docker refuses values above the number of
/// CPUs, which differs between computers.
pub(super) fn quota(service: &ProjectService, limits: &AgentLimits) -> u64 {
    match (service.cpu_millis, limits.cpu_percent) {
        (Some(millis), _) => u64::from(millis) * 100,
        (None, Some(percent)) => u64::from(percent) * 1_000,
        (None, None) => 0,
    }
}

impl Engine {
    /// Checks that a created container has its CPU limit. Engines drop a limit that they cannot
    /// enforce, and only warn about it.
    pub(super) async fn check_cpu_limit(&self, name: &str) -> Result<(), ProgramStartError> {
        let description: Value = self.get(&format!("/containers/{name}/json")).await?;

        for pointer in ["/HostConfig/CpuQuota", "/HostConfig/NanoCpus"] {
            let limit = description.pointer(pointer).and_then(Value::as_i64).unwrap_or(0);
            if limit > 0 {
                return Ok(());
            }
        }

        let error = "the container engine of this computer cannot limit CPU time: remove the limit, \
                     or give the engine the controller `cpu` of cgroups v2";
        Err(ProgramStartError::CannotRun(error.to_owned()))
    }
}
