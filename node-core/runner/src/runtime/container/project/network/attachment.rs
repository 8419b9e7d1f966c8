//! Facts about the network of a running service that its file does not show.

use std::{io, time::Duration};

use covey_types::agent::{ExitReason, Project};
use serde_json::Value;
use tokio::time::sleep;

use crate::runtime::{
    container::{InstanceContainer, engine::Engine, project::ProjectContainers},
    lifecycle::ProgramStartError,
};

/// Interval of the checks of joined containers, and so the longest time without their network.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

impl ProjectContainers {
    /// Waits until a container whose namespaces a service has joined, such as a VPN, starts again.
    /// The service is left without a network then, and only a new container can join the new one.
    pub(in crate::runtime::container) async fn until_cut_off(
        &self,
        project: &Project,
    ) -> ExitReason {
        let mut pairs = Vec::new();
        for (name, service) in &project.services {
            pairs.extend(service.joined_containers().map(|owner| (name, owner)));
        }

        loop {
            sleep(CHECK_INTERVAL).await;
            for (name, owner) in &pairs {
                let own_start = running_since(&self.engine, &self.container(name).name).await;
                if own_start.is_some() && running_since(&self.engine, owner).await > own_start {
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
        let Ok(found) = self.engine.get::<Value>(&path).await else { return false };
        let bindings = |pointer: &str| {
            let ports = found.pointer(pointer).and_then(Value::as_object);
            ports.into_iter().flatten().filter_map(|(_, bindings)| bindings.as_array()).flatten()
        };
        let is_on_loopback = |binding: &Value| {
            matches!(
                binding.get("HostIp").and_then(Value::as_str),
                Some("" | "0.0.0.0" | "127.0.0.1")
            )
        };

        found.pointer("/State/Running") == Some(&Value::Bool(true))
            && bindings("/HostConfig/PortBindings").next().is_some()
            && !bindings("/NetworkSettings/Ports").any(is_on_loopback)
    }
}

async fn running_since(engine: &Engine, container: &str) -> Option<i64> {
    let found = engine.find_container(container).await.ok()??;
    found.started_ns().filter(|_| found.is_running())
}
