//! Networks, ports and host names in the request that creates a container.
//!
//! Besides the settings of the compose file, a container gets what connects it to the cluster: a
//! port on loopback for the node's gateway, and host names that lead through the node to the agents
//! that the project depends on.

use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr},
};

use covey_types::agent::{ProjectService, ServiceNetwork};
use serde_json::{Value, json};

use super::ProjectPlan;
use crate::runtime::container::{project::network::HOST_GATEWAY, route::NodeRoute};

/// Host name under which containers in the default network reach the node.
const NODE_NAME: &str = "host.docker.internal";

impl ProjectPlan<'_> {
    /// Returns the field `NetworkMode`; `None` for the default of the engine.
    pub(super) fn network_mode(&self, service: &ProjectService) -> Option<String> {
        match &service.network {
            ServiceNetwork::Project => {
                let endpoints = service.endpoints();
                let (key, _) = endpoints.first()?;
                Some(self.project.network_name(self.prefix, key))
            }
            ServiceNetwork::Bridge => {
                match self.bridge_route_of(service).and_then(|route| route.network_mode) {
                    Some(special_mode) => Some(special_mode.to_owned()),
                    None if self.project.compose_name.is_some() => Some("bridge".to_owned()),
                    None => None,
                }
            }
            ServiceNetwork::Host => Some("host".to_owned()),
            ServiceNetwork::None => Some("none".to_owned()),
            ServiceNetwork::Service(owner) => {
                Some(format!("container:{}", self.project.container_name(self.prefix, owner)))
            }
            ServiceNetwork::Container(name) => Some(format!("container:{name}")),
        }
    }

    /// Returns the field `EndpointsConfig`: the interfaces of a service, by network.
    pub(super) fn endpoints(
        &self,
        name: &str,
        service: &ProjectService,
    ) -> BTreeMap<String, Value> {
        let mut endpoints = BTreeMap::new();
        for (key, mut endpoint) in service.endpoints() {
            // Other services reach this service by its name.
            endpoint.aliases.insert(name.to_owned());

            let has_address = endpoint.ipv4_address.is_some()
                || endpoint.ipv6_address.is_some()
                || !endpoint.link_local_ips.is_empty();
            let addresses = json!({
                "IPv4Address": endpoint.ipv4_address,
                "IPv6Address": endpoint.ipv6_address,
                "LinkLocalIPs": endpoint.link_local_ips,
            });
            let priority = if endpoint.gw_priority == 0 {
                None
            } else {
                Some(endpoint.gw_priority)
            };

            let no_prefix = "";
            let settings = json!({
                "Aliases": endpoint.aliases,
                "Links": service.options.get("Links").map(|links| self.resolve(links, no_prefix)),
                "IPAMConfig": has_address.then_some(addresses),
                "MacAddress": endpoint.mac_address,
                "DriverOpts": endpoint.driver_opts,
                "GwPriority": priority,
            });
            endpoints.insert(self.project.network_name(self.prefix, key), settings);
        }

        endpoints
    }

    /// Returns the field `PortBindings`: the addresses on the computer for each port of the
    /// container, such as `80/tcp`.
    pub(super) fn port_bindings(
        &self,
        name: &str,
        service: &ProjectService,
    ) -> BTreeMap<String, Vec<Value>> {
        let mut bindings = BTreeMap::<String, Vec<Value>>::new();
        if !service.network.publishes_ports() {
            return bindings;
        }

        // All relayed ports with one target have the same private number.
        let relays = self.relays_of(name);
        for relay in &relays {
            let binding = host_binding(Some(Ipv4Addr::LOCALHOST.into()), Some(relay.private));
            bindings.insert(format!("{}/tcp", relay.port.target), vec![binding]);
        }

        for binding in &service.bindings {
            if relays.iter().any(|relay| relay.port.replaces(name, *binding)) {
                continue;
            }

            for (number, target) in binding.pairs() {
                let port = format!("{target}/{}", binding.protocol);
                bindings
                    .entry(port)
                    .or_default()
                    .push(host_binding(binding.address, number));
            }
        }

        // The gateway must reach each port of the agent, even if the service has no binding for it.
        for (port, assigned_port) in self.context.spec.ports.iter().zip(self.ports) {
            let is_own = service.ports.iter().any(|link| link.name == port.name);
            let is_relayed = assigned_port.relayed_from.is_some();
            if is_own && !is_relayed && self.project.bound_number(port).is_none() {
                let target = format!("{}/tcp", assigned_port.own_number());
                let binding = host_binding(
                    Some(Ipv4Addr::LOCALHOST.into()),
                    Some(assigned_port.local.number),
                );
                bindings.entry(target).or_default().push(binding);
            }
        }

        bindings
    }

    /// Returns the field `ExtraHosts`: the hosts from the compose file, and a host that leads to
    /// the node for each agent that the project depends on.
    ///
    /// If a service in the project's network has the same name as such an agent, the name means the
    /// service. The agent is then only reachable as `NAME.localhost`.
    pub(super) fn extra_hosts(&self, service: &ProjectService) -> Vec<String> {
        let Some(address) = self.node_address(service) else {
            return service.extra_hosts.clone();
        };

        let mut hosts = Vec::new();
        for host in &service.extra_hosts {
            match host.strip_suffix(HOST_GATEWAY) {
                Some(name) => hosts.push(format!("{name}:{address}")),
                None => hosts.push(host.clone()),
            }
        }

        let is_on_bridge = service.network == ServiceNetwork::Bridge;
        if is_on_bridge {
            hosts.push(format!("{NODE_NAME}:{address}"));
        }

        for dependency in &self.context.spec.depends_on {
            let agent = dependency.on.as_str().rsplit('/').next().unwrap_or_default();
            hosts.push(format!("{agent}.localhost:{address}"));
            if is_on_bridge || !self.project.services.contains_key(agent) {
                hosts.push(format!("{agent}:{address}"));
            }
        }

        hosts
    }

    /// Returns the address at which a service reaches the node.
    fn node_address(&self, service: &ProjectService) -> Option<&str> {
        match service.network {
            ServiceNetwork::Project => service
                .endpoints()
                .into_iter()
                .find_map(|(key, _)| self.networks.node_addresses.get(key))
                .map(String::as_str),
            ServiceNetwork::Bridge => self.bridge_route_of(service).map(|it| it.address.as_str()),
            ServiceNetwork::Host => Some("127.0.0.1"),
            ServiceNetwork::None | ServiceNetwork::Service(_) | ServiceNetwork::Container(_) => {
                None
            }
        }
    }

    /// Returns the route to the node for a service in the default network.
    ///
    /// With rootless Podman, the route needs a network mode that exposes every loopback port of the
    /// computer to the container. Only a service that connects to agents gets such a route.
    fn bridge_route_of(&self, service: &ProjectService) -> Option<&NodeRoute> {
        let route = self.networks.bridge_route.as_ref()?;
        let connects_to_agents = !self.context.spec.depends_on.is_empty()
            || service.extra_hosts.iter().any(|host| host.ends_with(HOST_GATEWAY));

        if route.network_mode.is_none() || connects_to_agents {
            Some(route)
        } else {
            None
        }
    }
}

/// Returns one entry of `PortBindings`. The engine chooses a missing address or port itself.
fn host_binding(address: Option<IpAddr>, number: Option<u16>) -> Value {
    let host_ip = address.map(|ip| ip.to_string()).unwrap_or_default();
    let host_port = number.map(|number| number.to_string()).unwrap_or_default();
    json!({ "HostIp": host_ip, "HostPort": host_port })
}
