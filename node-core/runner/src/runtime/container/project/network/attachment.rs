//! Facts about the network of a running service that its compose file does not show.
//!
//! A service can lose its network when a container that it has joined restarts, and the engine can
//! silently leave its ports closed. Both are found by inspecting the containers.

use std::{io, time::Duration};

use covey_os::timer;
use covey_types::agent::{ExitReason, Project};
use serde_json::Value;

use crate::runtime::{
    container::{InstanceContainer, engine::Engine, project::ProjectContainers},
    lifecycle::ProgramStartError,
};

/// Interval at which joined containers are checked. A service can lack its network for this long
/// before that is noticed.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

impl ProjectContainers {
    /// Waits until a service loses its network, and returns the reason to restart the project.
    ///
    /// A service can join the namespaces of another container, such as a VPN. If that container
    /// restarts, it gets new namespaces, which the service can only join with a new container.
    pub(in crate::runtime::container) async fn until_cut_off(
        &self,
        project: &Project,
    ) -> ExitReason {
        let mut joins = Vec::new();
        for (name, service) in &project.services {
            joins.extend(service.joined_containers().map(|owner| (name, owner)));
        }

        loop {
            timer::pause(CHECK_INTERVAL).await;

            for (name, owner) in &joins {
                let container = self.container(name).name;
                if let Some(own_start) = running_since(&self.engine, &container).await
                    && let Some(owner_start) = running_since(&self.engine, owner).await
                    && owner_start > own_start
                {
                    let cause =
                        format!("the service {name} must join the restarted container {owner}");
                    return ProgramStartError::Io(io::Error::other(cause)).into();
                }
            }
        }
    }
}

impl InstanceContainer {
    /// Returns `true` if the engine has opened none of the container's ports on loopback. It opens
    /// none for an external network that is internal, or has the driver `macvlan`.
    pub(in crate::runtime::container) async fn has_unpublished_ports(&self) -> bool {
        let path = format!("/containers/{}/json", self.name);
        let Ok(found) = self.engine.get::<Value>(&path).await else {
            return false;
        };

        let is_running = found.pointer("/State/Running") == Some(&Value::Bool(true));
        let requested = port_bindings(&found, "/HostConfig/PortBindings");
        let opened = port_bindings(&found, "/NetworkSettings/Ports");
        is_running && !requested.is_empty() && !opened.into_iter().any(is_on_loopback)
    }
}

/// Returns the bindings of all ports in the map at `pointer` in the description of a container.
fn port_bindings<'a>(description: &'a Value, pointer: &str) -> Vec<&'a Value> {
    let Some(Value::Object(ports)) = description.pointer(pointer) else {
        return Vec::new();
    };
    ports.values().filter_map(Value::as_array).flatten().collect()
}

fn is_on_loopback(binding: &Value) -> bool {
    let address = binding.get("HostIp").and_then(Value::as_str);
    matches!(address, Some("" | "0.0.0.0" | "127.0.0.1"))
}

/// Returns the start time of a container in nanoseconds since 1970; `None` unless it is running.
async fn running_since(engine: &Engine, container: &str) -> Option<i64> {
    match engine.find_container(container).await {
        Ok(Some(found)) if found.is_running() => found.started_ns(),
        _ => None,
    }
}
