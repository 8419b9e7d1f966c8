//! Definitions of networks, in the terms of the engines.

use covey_types::{
    NodeId,
    agent::{NetworkSubnet, Project, ProjectNetwork},
};
use serde_json::{Value, json};

use crate::runtime::container::engine::NODE_LABEL;

/// Driver of a network that states none.
const DEFAULT_DRIVER: &str = "bridge";

/// Adds the labels of Compose and of the node. A network with a stated name does not become the
/// node's, and so stays, because other stacks may join it at any time.
pub(super) fn with_labels(
    mut network: ProjectNetwork,
    key: &str,
    project: &Project,
    node: NodeId,
) -> ProjectNetwork {
    if network.name.is_none() {
        network.labels.insert(NODE_LABEL.to_owned(), node.to_string());
    }
    if let Some(name) = &project.compose_name {
        network.labels.insert(Project::COMPOSE_LABEL.to_owned(), name.clone());
        network.labels.insert("com.docker.compose.network".to_owned(), key.to_owned());
    }
    network
}

/// Returns the request that creates a network through the API of Docker.
pub(super) fn for_docker(name: &str, network: &ProjectNetwork) -> Value {
    let range = |subnet: &NetworkSubnet| {
        json!({
            "Subnet": subnet.subnet,
            "IPRange": subnet.ip_range,
            "Gateway": subnet.gateway,
            "AuxiliaryAddresses": subnet.aux_addresses,
        })
    };
    let ranges: Vec<Value> = network.subnets.iter().map(range).collect();
    let ipam = (!ranges.is_empty()).then(|| json!({ "Driver": "default", "Config": ranges }));

    json!({
        "Name": name,
        "CheckDuplicate": true,
        "Driver": driver(network),
        "Internal": network.internal,
        "Attachable": network.attachable,
        "EnableIPv6": network.enable_ipv6.then_some(true),
        "IPAM": ipam,
        "Options": network.driver_opts,
        "Labels": network.labels,
    })
}

/// Returns the request for a plain bridge in Podman's own API. Only that API has the option that
/// keeps other networks out, as Docker does by default.
pub(super) fn for_podman(name: &str, network: &ProjectNetwork) -> Option<Value> {
    let is_plain = driver(network) == DEFAULT_DRIVER
        && network.subnets.is_empty()
        && network.driver_opts.is_empty();
    is_plain.then(|| {
        json!({
            "name": name,
            "driver": DEFAULT_DRIVER,
            "dns_enabled": true,
            "internal": network.internal,
            "ipv6_enabled": network.enable_ipv6,
            "options": { "isolate": "true" },
            "labels": network.labels,
        })
    })
}

/// Returns the key of the compose file that an existing network does not honour.
pub(super) fn difference(network: &ProjectNetwork, existing: &Value) -> Option<&'static str> {
    let text = |section: &str, key: &str| existing.get(section)?.get(key)?.as_str();
    let ranges = existing.pointer("/IPAM/Config").and_then(Value::as_array);
    let has_subnet = |subnet: &NetworkSubnet| {
        let mut found = ranges.into_iter().flatten().filter_map(|it| it.get("Subnet")?.as_str());
        found.any(|text| address_range(text) == address_range(&subnet.subnet))
    };
    let has_option = |(key, value): (&String, &String)| text("Options", key) == Some(value);

    // Another project may have created the network, with more settings than this one states.
    let project = network.labels.get(Project::COMPOSE_LABEL).map(String::as_str);
    let is_own = text("Labels", Project::COMPOSE_LABEL) == project;
    let has_driver = existing.get("Driver").is_some_and(|found| found == driver(network));
    let rules = [
        (
            "internal",
            network.internal == is_on(existing, "Internal") || !network.internal && !is_own,
        ),
        ("driver", has_driver || network.driver.is_none() && !is_own),
        ("enable_ipv6", !network.enable_ipv6 || is_on(existing, "EnableIPv6")),
        ("ipam", network.subnets.iter().all(has_subnet)),
        ("driver_opts", network.driver_opts.iter().all(has_option)),
    ];
    rules.into_iter().find(|(_, is_met)| !is_met && !network.external).map(|(key, _)| key)
}

/// Returns `true` if the computer has an address in a network, at which it may serve agents.
pub(super) fn reaches_computer(existing: &Value) -> bool {
    !is_on(existing, "Internal") && existing.get("Driver").is_some_and(|it| it == DEFAULT_DRIVER)
}

fn driver(network: &ProjectNetwork) -> &str {
    network.driver.as_deref().unwrap_or(DEFAULT_DRIVER)
}

fn is_on(existing: &Value, field: &str) -> bool {
    existing.get(field) == Some(&Value::Bool(true))
}

/// Returns the significant bits of a subnet and their number, since engines respell subnets.
fn address_range(text: &str) -> Option<(u128, u32)> {
    let (address, length) = text.split_once('/')?;
    let (bits, width) = match address.parse().ok()? {
        std::net::IpAddr::V4(ip) => (u128::from(ip.to_bits()), u32::BITS),
        std::net::IpAddr::V6(ip) => (ip.to_bits(), u128::BITS),
    };
    let length = length.parse().ok()?;
    Some((bits.checked_shr(width.checked_sub(length)?)?, length))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn existing_network_must_honour_what_the_file_states() {
        let existing =
            json!({ "Driver": "bridge", "IPAM": { "Config": [{ "Subnet": "10.5.0.0/24" }] } });

        for (stated, key) in [
            (json!({}), None),
            (json!({ "subnets": [{ "subnet": "10.5.0.1/24" }] }), None),
            (json!({ "subnets": [{ "subnet": "10.6.0.0/24" }] }), Some("ipam")),
            (json!({ "internal": true }), Some("internal")),
            (json!({ "driver": "macvlan" }), Some("driver")),
            (json!({ "driver_opts": { "enable_icc": "false" } }), Some("driver_opts")),
        ] {
            let network = serde_json::from_value(stated.clone()).unwrap();

            assert_eq!(difference(&network, &existing), key, "{stated}");
        }
    }
}
