//! Settings that stand in for what a node does for a container, so that Compose alone can run it.

use std::{collections::BTreeMap, net::Ipv4Addr};

use covey_types::agent::{AgentSpec, DataFolder, PortBinding, PortReach, ProjectService};

/// Source of the mount of a single container's data folder. No volume can have this name.
pub(super) const DATA_SOURCE: &str = "./data";

/// First number for a container that listens wherever `PORT` tells it to.
const FIRST_FREE_PORT: u16 = 8_000;

/// Publishes the ports that the gateway has served. A single container also gets its variables, its
/// data folder, and the rules of its agent.
pub(super) fn detach(service: &mut ProjectService, spec: &AgentSpec) {
    let mut variables = publish_ports(service, spec);
    if spec.runtime.standalone_service().is_none() {
        return;
    }

    if spec.data.is_some() {
        service
            .volumes
            .push(format!("{DATA_SOURCE}:{}:z", DataFolder::CONTAINER_PATH));
        variables.insert(DataFolder::VARIABLE.to_owned(), DataFolder::CONTAINER_PATH.to_owned());
    }
    for (name, value) in variables {
        let words = service.entrypoint.iter_mut().chain(&mut service.command);
        for text in words.chain(service.env.values_mut()) {
            *text = text.replace(&format!("${{{name}}}"), &value);
        }
        service.env.entry(name).or_insert(value);
    }

    service.restart = spec.restart.policy;
    service.stop_ms = service.stop_ms.or(spec.limits.stop_ms);
    if !service
        .extra_hosts
        .iter()
        .any(|host| host.starts_with("host.docker.internal:"))
    {
        service
            .extra_hosts
            .push("host.docker.internal:host-gateway".to_owned());
    }
}

/// Adds a binding for each port that has none, and returns the variables with the ports' numbers.
fn publish_ports(service: &mut ProjectService, spec: &AgentSpec) -> BTreeMap<String, String> {
    let mut variables = BTreeMap::new();
    for (port, free) in spec.ports.iter().zip(FIRST_FREE_PORT..) {
        let Some(link) = service.ports.iter().find(|link| link.name == port.name) else {
            continue;
        };
        let target = link.target.or(port.number).unwrap_or(free);
        variables
            .entry("PORT".to_owned())
            .or_insert_with(|| target.to_string());
        variables.insert(port.variable(), target.to_string());

        let number = port.published.or(port.number);
        if service.network.publishes_ports() && number.is_none_or(|number| !spec.binds(number)) {
            let address = match port.reach {
                PortReach::Cluster => Some(Ipv4Addr::LOCALHOST.into()),
                PortReach::Lan => None,
            };
            service.bindings.push(PortBinding {
                address,
                number,
                target,
                ..PortBinding::default()
            });
        }
    }
    variables
}
