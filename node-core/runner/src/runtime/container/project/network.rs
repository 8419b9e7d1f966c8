//! Networks of a project in the engine.
//!
//! A network that exists is used as it is, so that containers keep their subnet and their
//! neighbours. The node removes only networks that it has created, and that no container needs.

mod attachment;
mod definition;
pub(crate) mod preparation;

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Project, ProjectNetwork, ServiceNetwork},
};
use hyper::Method;
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::runtime::{
    container::{
        compose::PARKED_LABEL,
        engine::{Engine, EngineError, NODE_LABEL, node_filter},
        route::NodeRoute,
    },
    resources::RuntimeResources,
};

/// Suffix of an `extra_hosts` entry that points to the computer on which the container runs.
pub(super) const HOST_GATEWAY: &str = ":host-gateway";

/// Names of the networks in which containers are about to be created. Such a network looks unused,
/// so this reservation keeps `clear_networks` from removing it. An entry lapses when its
/// `ProjectNetworks` is dropped. The lock also serializes all creations and removals of networks.
static RESERVATIONS: Mutex<Vec<Weak<str>>> = Mutex::const_new(Vec::new());

/// Networks of a project, which the node does not remove while this value lives.
#[derive(Debug, Default)]
pub(super) struct ProjectNetworks {
    /// The node's address in each network, by the network's key in the compose file; empty if no
    /// service connects to the node.
    pub(super) node_addresses: BTreeMap<String, String>,
    /// Route to the node from the default network of the engine.
    pub(super) bridge_route: Option<NodeRoute>,
    /// Keeps the entries of these networks in `RESERVATIONS` alive.
    reservations: Vec<Arc<str>>,
}

/// Creates the networks that the engine lacks, and lets the node listen in the networks from which
/// services connect to it. May be called while the containers run.
pub(super) async fn ensure(
    programs: &RuntimeResources,
    engine: &Engine,
    spec: &AgentSpec,
    project: &Project,
    prefix: &str,
) -> Result<ProjectNetworks, EngineError> {
    let uses_host_gateway = project
        .services
        .values()
        .flat_map(|service| &service.extra_hosts)
        .any(|host| host.ends_with(HOST_GATEWAY));
    let needs_node = !spec.depends_on.is_empty() || uses_host_gateway;
    let mut networks = ProjectNetworks::default();

    for (key, network) in project.used_networks() {
        let name: Arc<str> = project.network_name(prefix, key).into();
        let network = definition::with_labels(network, key, project, programs.node);

        // Drop the lapsed reservations, and reserve this network before it is created.
        let mut reservations = RESERVATIONS.lock().await;
        reservations.retain(|reservation| reservation.strong_count() > 0);
        reservations.push(Arc::downgrade(&name));
        let wanted = preparation::required_definition(project, key, &name, &network);
        engine
            .free_subnets(programs.node, &name, wanted, &reservations)
            .await?;
        preparation::create_external(engine, project, key, &name).await?;
        let description = engine.ensure_network(&name, &network).await?;
        drop(reservations);

        if needs_node && definition::reaches_computer(&description) {
            let route = engine.route_from(&name).await?;
            // `stop_listening` finds this key by the agent's name at its start.
            listen(programs, format!("{} {name}", spec.name), &route);

            // A route that needs a special network mode cannot be used from a project's network.
            if route.network_mode.is_none() {
                networks.node_addresses.insert(key.to_owned(), route.address);
            }
        }
        networks.reservations.push(name);
    }

    let is_on_bridge = project
        .services
        .values()
        .any(|it| it.network == ServiceNetwork::Bridge);
    if is_on_bridge && (needs_node || project.compose_name.is_none()) {
        let route = engine.route_from("bridge").await?;
        listen(programs, "bridge".to_owned(), &route);
        networks.bridge_route = Some(route);
    }

    Ok(networks)
}

/// Asks the node to listen on the bridge of `route`, if there is one. Does not wait for that, so
/// the node opens its ports while the engine creates the containers.
fn listen(programs: &RuntimeResources, key: String, route: &NodeRoute) {
    let Some(bridge) = route.bridge else { return };

    programs.container_networks.send_if_modified(|networks| {
        let previous = networks.insert(key, bridge);
        previous != Some(bridge)
    });
}

/// Closes the ports of the node in the networks of an agent that has ended.
pub(super) fn stop_listening(programs: &RuntimeResources, agent: &Name) {
    let prefix = format!("{agent} ");
    programs.container_networks.send_if_modified(|networks| {
        let removed = networks.extract_if(.., |key, _| key.starts_with(&prefix)).count();
        removed > 0
    });
}

impl Engine {
    /// Makes the network `name` fit its definition, and returns its description.
    async fn ensure_network(
        &self,
        name: &str,
        network: &ProjectNetwork,
    ) -> Result<Value, EngineError> {
        if let Some(existing) = self.find_network(name).await? {
            let Some(key) = definition::difference(network, &existing) else {
                return Ok(existing);
            };
            self.remove_outdated_network(name, key).await?;
            tracing::info!(network = name, setting = key, "removed an outdated network");
        } else if network.external {
            return Err(EngineError::Missing(describe_missing(name)));
        }

        self.create_network(name, network).await?;
        self.get(&format!("/networks/{name}")).await
    }

    /// Removes the other networks of `node` that overlap with the network `name`, and have only
    /// discarded members, such as the retained containers of a stopped stack. The caller holds the
    /// lock of `RESERVATIONS`, whose content is `reservations`.
    async fn free_subnets(
        &self,
        node: NodeId,
        name: &str,
        network: &ProjectNetwork,
        reservations: &[Weak<str>],
    ) -> Result<(), EngineError> {
        if network.subnets.is_empty() {
            return Ok(());
        }

        let managed: Vec<Value> =
            self.get(&format!("/networks?filters={}", node_filter(node))).await?;
        for existing in &managed {
            let other = network_name(existing);
            let is_reserved = reservations.iter().filter_map(Weak::upgrade).any(|it| *it == *other);
            if other == name || is_reserved || definition::overlap(network, existing).is_none() {
                continue;
            }

            // If the network stays, the engine reports the overlap at the creation.
            if let Err(error) = self.remove_outdated_network(other, "subnet").await {
                tracing::info!(network = other, %error, "cannot remove an overlapping network");
            }
        }
        Ok(())
    }

    /// Returns the description of the network `name`, if it exists.
    async fn find_network(&self, name: &str) -> Result<Option<Value>, EngineError> {
        match self.get::<Value>(&format!("/networks/{name}")).await {
            // The engine also matches id prefixes, so a name like `db` can find another network.
            Ok(found) if network_name(&found) == name => Ok(Some(found)),
            Ok(_) | Err(EngineError::Missing(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    async fn create_network(
        &self,
        name: &str,
        network: &ProjectNetwork,
    ) -> Result<(), EngineError> {
        let is_podman = self.podman_version().await?.is_some();
        let (creation_path, request) = match definition::for_podman(name, network) {
            Some(request) if is_podman => ("/v4.0.0/libpod/networks/create", request),
            _ => ("/networks/create", definition::for_docker(name, network)),
        };

        self.change(creation_path, &request).await
    }

    /// Removes a network whose setting `key` differs from the compose file. Fails if a container
    /// still needs the network.
    async fn remove_outdated_network(&self, name: &str, key: &str) -> Result<(), EngineError> {
        let containers: Vec<Value> = self.containers(None).await?;
        let members: Vec<&Value> = containers.iter().filter(|it| is_member(it, name)).collect();

        if let Some(member) = members.iter().find(|member| !is_discarded(member)) {
            return Err(EngineError::Reported(describe_outdated(name, key, member)));
        }

        // Podman does not remove a network while ended containers are still connected to it.
        for member in members {
            let request = json!({ "Container": member.get("Id"), "Force": true });
            let path = format!("/networks/{name}/disconnect");
            let _removed_meanwhile = self.call(Method::POST, &path, Some(&request)).await;
        }

        self.call(Method::DELETE, &format!("/networks/{name}"), None)
            .await
            .map(drop)
    }

    /// Removes the unused networks of a node. A stopped container counts as a user, because it
    /// could not start in a new network of the same name.
    pub(in crate::runtime::container) async fn clear_networks(
        &self,
        node: NodeId,
    ) -> Result<(), EngineError> {
        // The lock is held to the end, so that no network is reserved just before its removal.
        let reservations = RESERVATIONS.lock().await;
        let reserved: Vec<Arc<str>> = reservations.iter().filter_map(Weak::upgrade).collect();

        let networks: Vec<Value> =
            self.get(&format!("/networks?filters={}", node_filter(node))).await?;
        if networks.is_empty() {
            return Ok(());
        }

        let containers: Vec<Value> = self.containers(None).await?;
        for network in &networks {
            let Some(name) = network.get("Name").and_then(Value::as_str) else {
                continue;
            };

            let is_reserved = reserved.iter().any(|reservation| **reservation == *name);
            if !is_reserved && !containers.iter().any(|container| is_member(container, name)) {
                // The engine refuses if a container has joined the network meanwhile.
                let _ = self.call(Method::DELETE, &format!("/networks/{name}"), None).await;
            }
        }
        Ok(())
    }
}

/// Describes why [`ensure`] would fail, given the engine's lists of its `networks`, and of the
/// containers that do not belong to the project.
pub(super) fn find_obstacle(
    project: &Project,
    node: NodeId,
    networks: &[Value],
    others: &[Value],
) -> Option<String> {
    for (key, network) in project.used_networks() {
        // A name with a prefix is new at each start, so any prefix will do.
        let name = project.network_name("covey", key);
        let mut network = definition::with_labels(network, key, project, node);
        let existing = networks.iter().find(|it| network_name(it) == name);

        // An external network may have any subnet, unless a service has a fixed address in it.
        if let Some(recorded) = project.external_networks.get(&name) {
            if !project.has_fixed_address_in(key) {
                continue;
            }
            let subnets = recorded.subnets.clone();
            network = ProjectNetwork { subnets, ..ProjectNetwork::default() };
            if existing.is_some_and(|it| !definition::has_fixed_addresses(it, project, key)) {
                return Some(format!(
                    "the network {name} has another subnet here, and a service has a fixed address \
                     in it: remove that network, and Covey creates the right one"
                ));
            }
            if existing.is_some() {
                continue;
            }
        }

        if let Some(existing) = existing {
            let Some(key) = definition::difference(&network, existing) else {
                continue;
            };
            if let Some(member) = others.iter().find(|it| is_member(it, &name)) {
                return Some(describe_outdated(&name, key, member));
            }
        } else if network.external {
            return Some(describe_missing(&name));
        }

        for existing in networks {
            let other = network_name(existing);
            let is_managed = existing.get("Labels").and_then(|it| it.get(NODE_LABEL)).is_some();
            let will_be_removed =
                other == name || (is_managed && !others.iter().any(|it| is_member(it, other)));
            if !will_be_removed && let Some(subnet) = definition::overlap(&network, existing) {
                return Some(format!(
                    "the subnet {subnet} overlaps with the network {other}: remove that network, \
                     or choose another subnet"
                ));
            }
        }
    }

    None
}

fn describe_missing(name: &str) -> String {
    format!(
        "there is no network {name} on this computer: start the stack that creates it, or run \
         `docker network create {name}`"
    )
}

fn describe_outdated(name: &str, key: &str, member: &Value) -> String {
    format!(
        "the network {name} exists with another `{key}`, and the container {} uses it: remove that \
         container, or give the network another name",
        container_name(member)
    )
}

fn network_name(network: &Value) -> &str {
    network.get("Name").and_then(Value::as_str).unwrap_or_default()
}

/// Returns the name in an entry of the engine's list of containers.
pub(super) fn container_name(container: &Value) -> &str {
    let name = container.pointer("/Names/0").and_then(Value::as_str);
    name.unwrap_or_default().trim_start_matches('/')
}

/// Returns `true` for an ended container that Covey no longer needs in its network: one of its own,
/// or the backup copy of a container that it has taken over from Compose.
pub(super) fn is_discarded(container: &Value) -> bool {
    let Some(labels) = container.get("Labels") else {
        return false;
    };

    let is_managed = labels.get(NODE_LABEL).is_some() || labels.get(PARKED_LABEL).is_some();
    let has_ended = container
        .get("State")
        .is_some_and(|state| state != "running" && state != "paused");
    is_managed && has_ended
}

/// Returns `true` if an entry of the engine's list of containers refers to a network.
fn is_member(container: &Value, network: &str) -> bool {
    container
        .pointer("/NetworkSettings/Networks")
        .and_then(|all| all.get(network))
        .is_some()
}
