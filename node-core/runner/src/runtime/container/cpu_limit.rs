//! Limit on the CPU time of a container.

use covey_types::agent::{AgentLimits, ProjectService};
use serde_json::Value;

use super::engine::Engine;
use crate::runtime::lifecycle::ProgramStartError;

/// Returns the field `CpuQuota` for a service of an agent: microseconds in each period of
/// 100 ms, the default of the engines, or 0 for no limit. Docker refuses `NanoCpus` above the number
/// of CPUs, which differs between computers.
pub(super) fn quota(service: &ProjectService, limits: &AgentLimits) -> u64 {
    match service.cpu_millis {
        Some(millis) => u64::from(millis) * 100,
        None => limits.cpu_percent.map_or(0, |percent| u64::from(percent) * 1_000),
    }
}

impl Engine {
    /// Checks that a created container has its CPU limit. Engines drop a limit that they cannot
    /// enforce, with a warning alone.
    pub(super) async fn check_cpu_limit(&self, name: &str) -> Result<(), ProgramStartError> {
        let description: Value = self.get(&format!("/containers/{name}/json")).await?;
        let is_set = |field: &str| {
            let value = description.get("HostConfig").and_then(|config| config.get(field));
            value.and_then(Value::as_i64).is_some_and(|value| value > 0)
        };
        if is_set("CpuQuota") || is_set("NanoCpus") {
            return Ok(());
        }
        let error = "the container engine of this computer cannot limit CPU time: remove the limit, \
                     or give the engine the controller `cpu` of cgroups v2";
        Err(ProgramStartError::CannotRun(error.to_owned()))
    }
}
