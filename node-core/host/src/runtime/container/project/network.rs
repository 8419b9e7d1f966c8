//! Networks of a project: its private one, and the default one of the engine.

use covey_types::{
    NodeId,
    agent::{AgentSpec, Project, ServiceNetwork},
};
use hyper::Method;
use serde_json::{Value, json};

use super::{ProjectContainers, request::HOST_GATEWAY};
use crate::runtime::{
    container::{
        engine::{Engine, EngineError, NODE_LABEL, node_filter},
        route::NodeRoute,
    },
    programs::Programs,
};

/// Returns the route to the node from the default network; `None` if no service is in that network.
pub(super) async fn bridge_route(
    programs: &Programs,
    engine: &Engine,
    project: &Project,
) -> Result<Option<NodeRoute>, EngineError> {
    const DEFAULT_NETWORK: &str = "bridge";

    if project.services.values().all(|service| service.network != ServiceNetwork::Bridge) {
        return Ok(None);
    }

    let route = engine.route_from(DEFAULT_NETWORK).await?;
    if let Some(bridge) = route.bridge {
        // The node opens its ports on the bridge while the engine creates the containers.
        programs.container_networks.send_if_modified(|networks| {
            networks.insert(DEFAULT_NETWORK.to_owned(), bridge) != Some(bridge)
        });
    }
    Ok(Some(route))
}

/// Creates the private network, if a service uses it. Returns the address at which the services reach the
/// node; `None` if they need none, or the engine has no such route.
pub(super) async fn create(
    programs: &Programs,
    spec: &AgentSpec,
    project: &Project,
    containers: &ProjectContainers,
) -> Result<Option<String>, EngineError> {
    if project.services.values().all(|service| service.network != ServiceNetwork::Project) {
        return Ok(None);
    }
    let (engine, name) = (&containers.engine, &containers.prefix);
    engine.create_network(name, programs.node).await?;
    let mut hosts = project.services.values().flat_map(|service| &service.extra_hosts);
    let names_computer = hosts.any(|host| host.ends_with(HOST_GATEWAY));
    if spec.depends_on.is_empty() && !names_computer {
        return Ok(None);
    }
    let route = engine.route_from(name).await?;
    if let Some(bridge) = route.bridge {
        programs.container_networks.send_modify(|networks| {
            networks.insert(name.clone(), bridge);
        });
    }
    Ok(route.network_mode.is_none().then_some(route.address))
}

/// Removes the network, if it was created. Podman refuses that until the containers are removed.
pub(super) async fn remove(programs: &Programs, containers: &ProjectContainers) {
    let name = &containers.prefix;
    programs.container_networks.send_if_modified(|networks| networks.remove(name).is_some());
    let _tried_again = containers.engine.remove_network(name).await;
}

impl Engine {
    /// Creates a network that no other network of the engine reaches. Docker does so by default;
    /// Podman needs an option that only its own API accepts.
    async fn create_network(&self, name: &str, node: NodeId) -> Result<(), EngineError> {
        let labels = json!({ NODE_LABEL: node });
        let (path, request) = if self.podman_version().await?.is_some() {
            let request = json!({
                "name": name,
                "driver": "bridge",
                "dns_enabled": true,
                "options": { "isolate": "true" },
                "labels": labels,
            });
            ("/v4.0.0/libpod/networks/create", request)
        } else {
            ("/networks/create", json!({ "Name": name, "Driver": "bridge", "Labels": labels }))
        };
        self.call(Method::POST, path, Some(&request)).await.map(drop)
    }

    pub(in crate::runtime::container) async fn remove_network(
        &self,
        name: &str,
    ) -> Result<(), EngineError> {
        match self.call(Method::DELETE, &format!("/networks/{name}"), None).await {
            Ok(_) | Err(EngineError::Missing(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Removes the networks of a node, except those that Podman keeps for ended containers.
    pub(in crate::runtime::container) async fn clear_networks(
        &self,
        node: NodeId,
    ) -> Result<(), EngineError> {
        let networks: Vec<Value> =
            self.get(&format!("/networks?filters={}", node_filter(node))).await?;
        for network in &networks {
            if let Some(name) = network.get("Name").and_then(Value::as_str) {
                let _in_use = self.remove_network(name).await;
            }
        }
        Ok(())
    }
}
