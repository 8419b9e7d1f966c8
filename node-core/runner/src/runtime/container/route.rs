//! Route by which containers reach their node, and through the node the agents of the cluster.
//!
//! A container has its own loopback, so it needs another address for the node. That address depends
//! on whether the engine runs as root, without root, or in a virtual machine.

use std::net::Ipv4Addr;

use serde_json::Value;

use super::{
    engine::{Engine, EngineError, no_response},
    socket::{connect, is_of_root},
};
use crate::container_network::ContainerNetwork;

/// Route from a container to the ports of its node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NodeRoute {
    /// Address of the node, or `host-gateway`, which the engine replaces by the address.
    pub(super) address: String,
    /// Network mode that the container needs for this route; `None` for the default mode.
    pub(super) network_mode: Option<&'static str>,
    /// Bridge network on whose gateway address the node must listen; `None` if the route leads to
    /// loopback.
    pub(super) bridge: Option<ContainerNetwork>,
}

impl Engine {
    /// Returns the route from new containers in a network of the engine to this node.
    pub(super) async fn route_from(&self, network: &str) -> Result<NodeRoute, EngineError> {
        // On other systems, the engine runs in a virtual machine.
        if !cfg!(target_os = "linux") {
            return Ok(NodeRoute::via_host_gateway());
        }

        let socket = connect(&self.socket).await.map_err(no_response)?;
        if is_of_root(&socket).map_err(no_response)? {
            let description: Value = self.get(&format!("/networks/{network}")).await?;
            return NodeRoute::over_bridge(&description);
        }

        let podman_version = self.podman_version().await?;
        Ok(NodeRoute::for_rootless_engine(podman_version.as_deref()))
    }
}

impl NodeRoute {
    /// Returns the route through `host-gateway`, which the engine resolves itself.
    fn via_host_gateway() -> Self {
        Self { address: "host-gateway".to_owned(), network_mode: None, bridge: None }
    }

    /// Returns the route over a bridge network of an engine that runs as root.
    fn over_bridge(network: &Value) -> Result<Self, EngineError> {
        let configs = network.pointer("/IPAM/Config").and_then(Value::as_array);
        let Some(bridge) = configs.and_then(|configs| configs.iter().find_map(ipv4_network)) else {
            let message = "the network of the engine has no IPv4 address";
            return Err(EngineError::Reported(message.to_owned()));
        };

        Ok(Self { address: bridge.gateway.to_string(), network_mode: None, bridge: Some(bridge) })
    }

    /// Returns the route for a rootless engine, whose gateway is in a private network namespace.
    /// Podman can map a special address to the loopback of the machine; the address depends on
    /// `podman_version`, which is `None` for Docker.
    fn for_rootless_engine(podman_version: Option<&str>) -> Self {
        let Some(version) = podman_version else {
            return Self::via_host_gateway();
        };

        let major = version.split('.').next().and_then(|major| major.parse::<u32>().ok());
        let (address, mode) = if major.is_some_and(|major| major < 5) {
            ("10.0.2.2", "slirp4netns:allow_host_loopback=true")
        } else {
            ("169.254.1.3", "pasta:--map-host-loopback,169.254.1.3")
        };

        Self { address: address.to_owned(), network_mode: Some(mode), bridge: None }
    }
}

/// Parses one entry of the `IPAM.Config` of a network; `None` unless it is an IPv4 subnet.
fn ipv4_network(config: &Value) -> Option<ContainerNetwork> {
    let (base, prefix) = config.get("Subnet")?.as_str()?.split_once('/')?;
    let base: Ipv4Addr = base.parse().ok()?;

    // Docker reports no gateway until its first restart. The gateway is then the first address of
    // the subnet.
    let first_address = Ipv4Addr::from_bits(base.to_bits() | 1);
    let gateway = config
        .get("Gateway")
        .and_then(Value::as_str)
        .and_then(|text| text.parse().ok())
        .unwrap_or(first_address);

    Some(ContainerNetwork { gateway, prefix: prefix.parse().ok()? })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn node_listens_at_the_gateway_of_the_default_network() {
        let bridge = |config: &Value| {
            let route = NodeRoute::over_bridge(&json!({ "IPAM": { "Config": config } }));
            route.ok().and_then(|route| route.bridge)
        };
        let with_ipv6 = json!([
            { "Subnet": "fd00::/64", "Gateway": "fd00::1" },
            { "Subnet": "172.17.0.0/16", "Gateway": "172.17.0.9" },
        ]);
        let network_with_gateway = |last_octet| {
            Some(ContainerNetwork { gateway: [172, 17, 0, last_octet].into(), prefix: 16 })
        };

        assert_eq!(bridge(&with_ipv6), network_with_gateway(9));
        assert_eq!(bridge(&json!([{ "Subnet": "172.17.0.0/16" }])), network_with_gateway(1));
        assert_eq!(bridge(&json!([])), None);
    }

    #[test]
    fn podman_without_root_needs_a_network_that_reaches_loopback() {
        let mode = |version| {
            NodeRoute::for_rootless_engine(version)
                .network_mode
                .unwrap_or_default()
        };

        assert!(mode(Some("4.9.3")).starts_with("slirp4netns:"));
        assert!(mode(Some("5.4.2")).starts_with("pasta:"));
        assert_eq!(mode(None), "");
    }
}
