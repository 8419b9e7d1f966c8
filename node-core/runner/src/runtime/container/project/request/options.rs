//! Health check, log and further options in the request that creates a container.
//!
//! The *options* of a service are keys of its compose file that are already translated to fields of
//! the engine's API. They are merged into the request last.

use covey_types::agent::{ProjectService, ServiceNetwork};
use serde_json::{Value, json};

use super::ProjectPlan;
use crate::runtime::container::project::volumes::writes_data;

/// Maximum size of the log that the engine keeps. It can be small, because the node reads it at
/// once and keeps its own.
const LOG_SIZE: &str = "10m";

impl ProjectPlan<'_> {
    /// Returns the field `Healthcheck`, whose result `docker ps` and proxies read.
    ///
    /// A service that is paused for snapshots has none. Docker calls a container unhealthy from
    /// each pause until its next check, and a proxy would send it no requests for that long.
    pub(super) fn health_check(&self, service: &ProjectService) -> Value {
        if !self.is_compose_on_docker() || writes_data(self.project, service) {
            return json!({ "Test": ["NONE"] });
        }

        let check = &service.health;
        json!({
            "Test": check.test,
            "Interval": nanoseconds(check.every_ms),
            "Timeout": nanoseconds(check.timeout_ms),
            "StartPeriod": nanoseconds(check.start_period_ms),
            "Retries": check.failures,
        })
    }

    /// Returns the field `LogConfig` of a service without `logging`; `None` for the engine's
    /// default.
    pub(super) fn default_log(&self) -> Option<Value> {
        if self.is_compose_on_docker() {
            return None;
        }

        Some(json!({ "Type": "json-file", "Config": { "max-size": LOG_SIZE } }))
    }

    /// Returns the request `body` with the options of a service.
    pub(super) fn with_options(&self, mut body: Value, service: &ProjectService) -> Value {
        for (field, value) in &service.options {
            let value = match field.as_str() {
                "IpcMode" | "PidMode" => self.resolve(value, "container:"),
                // In the networks of a project, links belong to the interfaces.
                "Links" if service.network == ServiceNetwork::Project => continue,
                "Links" | "VolumesFrom" => self.resolve(value, ""),
                _ => value.clone(),
            };

            // The empty JSON pointer selects the top level of the request.
            let section = if ProjectService::is_host_option(field) {
                "/HostConfig"
            } else {
                ""
            };
            let Some(Value::Object(fields)) = body.pointer_mut(section) else {
                continue;
            };

            // Two objects are merged; any other option replaces the field.
            match (fields.entry(field.as_str()).or_insert(Value::Null), value) {
                (Value::Object(entries), Value::Object(further)) => entries.extend(further),
                (entry, value) => *entry = value,
            }
        }

        body
    }

    /// Replaces a leading `service:NAME` by `marker` and the name of that service's container, in a
    /// string or in each string of a list. With the marker `container:`, for example, `service:db`
    /// becomes `container:shop-db-1`. With an empty marker, it becomes `shop-db-1`.
    pub(super) fn resolve(&self, value: &Value, marker: &str) -> Value {
        if let Value::Array(items) = value {
            return items.iter().map(|item| self.resolve(item, marker)).collect();
        }
        let Some(text) = value.as_str().and_then(|text| text.strip_prefix("service:")) else {
            return value.clone();
        };

        let name_len = text.find(':').unwrap_or(text.len());
        let (service, rest) = text.split_at(name_len);
        let container = self.project.container_name(self.prefix, service);
        Value::String(format!("{marker}{container}{rest}"))
    }

    /// Returns `true` if the engine's own checks and logs apply. Podman needs systemd for both.
    fn is_compose_on_docker(&self) -> bool {
        self.project.compose_name.is_some() && !self.is_podman
    }
}

fn nanoseconds(milliseconds: Option<u64>) -> Option<u64> {
    milliseconds.map(|ms| ms.saturating_mul(1_000_000))
}
