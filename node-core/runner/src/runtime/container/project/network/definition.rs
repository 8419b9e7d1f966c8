//! Definitions of networks, in the terms of the engines.
//!
//! This module translates a network of a compose file into a request for Docker or Podman, and
//! compares it with the engine's description of a network that already exists.

use std::{collections::BTreeMap, net::IpAddr};

use covey_types::{
    NodeId,
    agent::{NetworkSubnet, Project, ProjectNetwork},
};
use serde_json::{Value, json};

use crate::runtime::container::engine::NODE_LABEL;

/// Driver of a network that states none.
const DEFAULT_DRIVER: &str = "bridge";
/// Label with the key under which a compose file defines a network.
const KEY_LABEL: &str = "com.docker.compose.network";

/// Adds the labels of Compose and of the node.
///
/// A network with an explicit `name` does not get the node's label, and is therefore never cleaned
/// up, because other stacks may join it at any time.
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
        network.labels.insert(KEY_LABEL.to_owned(), key.to_owned());
    }
    network
}

/// Returns the request that creates a network through the API of Docker.
pub(super) fn for_docker(name: &str, network: &ProjectNetwork) -> Value {
    let mut ranges = Vec::new();
    for subnet in &network.subnets {
        ranges.push(json!({
            "Subnet": subnet.subnet,
            "IPRange": subnet.ip_range,
            "Gateway": subnet.gateway,
            "AuxiliaryAddresses": subnet.aux_addresses,
        }));
    }
    let ipam = if ranges.is_empty() {
        Value::Null
    } else {
        json!({ "Driver": "default", "Config": ranges })
    };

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

/// Returns the request that creates a plain bridge through Podman's own API; `None` for any other
/// network. Only that API can isolate the bridge from other networks, as Docker does by default.
pub(super) fn for_podman(name: &str, network: &ProjectNetwork) -> Option<Value> {
    let is_plain = driver(network) == DEFAULT_DRIVER
        && network.subnets.is_empty()
        && network.driver_opts.is_empty();
    if !is_plain {
        return None;
    }

    Some(json!({
        "name": name,
        "driver": DEFAULT_DRIVER,
        "dns_enabled": true,
        "internal": network.internal,
        "ipv6_enabled": network.enable_ipv6,
        "options": { "isolate": "true" },
        "labels": network.labels,
    }))
}

/// Returns the first key of the compose file that an existing network does not honour.
pub(super) fn difference(network: &ProjectNetwork, existing: &Value) -> Option<&'static str> {
    if network.external {
        return None;
    }

    // Another project may have created the network, with settings that this compose file omits.
    // An omitted `internal` or `driver` must match the default only in the project's own network.
    let project = network.labels.get(Project::COMPOSE_LABEL).map(String::as_str);
    let is_own = text_in(existing, "Labels", Project::COMPOSE_LABEL) == project;

    if (network.internal || is_own) && network.internal != is_on(existing, "Internal") {
        return Some("internal");
    }

    let has_driver = existing.get("Driver").is_some_and(|found| found == driver(network));
    if (network.driver.is_some() || is_own) && !has_driver {
        return Some("driver");
    }

    if network.enable_ipv6 && !is_on(existing, "EnableIPv6") {
        return Some("enable_ipv6");
    }

    if !network.subnets.iter().all(|subnet| has_subnet(existing, subnet)) {
        return Some("ipam");
    }

    for (key, value) in &network.driver_opts {
        if text_in(existing, "Options", key) != Some(value.as_str()) {
            return Some("driver_opts");
        }
    }
    None
}

/// Returns a subnet of the bridge `network` that shares addresses with an existing bridge.
pub(super) fn overlap<'a>(network: &'a ProjectNetwork, existing: &Value) -> Option<&'a str> {
    if driver(network) != DEFAULT_DRIVER || existing.get("Driver")? != DEFAULT_DRIVER {
        return None;
    }

    let ranges = existing.pointer("/IPAM/Config")?.as_array()?;
    let taken: Vec<&str> = ranges
        .iter()
        .filter_map(|range| range.get("Subnet")?.as_str())
        .collect();
    network
        .subnets
        .iter()
        .map(|subnet| subnet.subnet.as_str())
        .find(|own| taken.iter().any(|other| contains(own, other) || contains(other, own)))
}

/// Returns `true` if an existing network contains the addresses that the services of `project` have
/// in their network `key`.
pub(super) fn has_fixed_addresses(existing: &Value, project: &Project, key: &str) -> bool {
    let subnets = from_engine(existing).subnets;

    let mut addresses = Vec::new();
    for endpoint in project
        .services
        .values()
        .filter_map(|service| service.networks.get(key))
    {
        addresses.extend(endpoint.ipv4_address.map(|ip| format!("{ip}/32")));
        addresses.extend(endpoint.ipv6_address.map(|ip| format!("{ip}/128")));
    }
    addresses
        .iter()
        .all(|address| subnets.iter().any(|it| contains(&it.subnet, address)))
}

/// Returns the settings with which another engine creates a network like an existing one.
pub(super) fn from_engine(existing: &Value) -> ProjectNetwork {
    let texts = |value: Option<&Value>| -> BTreeMap<String, String> {
        value
            .and_then(|it| serde_json::from_value(it.clone()).ok())
            .unwrap_or_default()
    };

    let mut subnets = Vec::new();
    let ranges = existing.pointer("/IPAM/Config").and_then(Value::as_array);
    for range in ranges.into_iter().flatten() {
        let text = |field| {
            range
                .get(field)?
                .as_str()
                .filter(|it| !it.is_empty())
                .map(str::to_owned)
        };
        let Some(subnet) = text("Subnet") else { continue };

        let aux_addresses = texts(range.get("AuxiliaryAddresses"));
        let (ip_range, gateway) = (text("IPRange"), text("Gateway"));
        subnets.push(NetworkSubnet { subnet, ip_range, gateway, aux_addresses });
    }

    // Compose refuses a network of its project that lacks these labels. Others may hold anything.
    let mut labels = texts(existing.get("Labels"));
    labels.retain(|label, _| [Project::COMPOSE_LABEL, KEY_LABEL].contains(&label.as_str()));

    ProjectNetwork {
        internal: is_on(existing, "Internal"),
        attachable: is_on(existing, "Attachable"),
        enable_ipv6: is_on(existing, "EnableIPv6"),
        driver: existing.get("Driver").and_then(Value::as_str).map(str::to_owned),
        driver_opts: texts(existing.get("Options")),
        subnets,
        labels,
        ..ProjectNetwork::default()
    }
}

/// Returns `true` if all addresses of the subnet `inner` are in the subnet `outer`.
fn contains(outer: &str, inner: &str) -> bool {
    let (Some((outer_prefix, outer_len)), Some((inner_prefix, inner_len))) =
        (address_range(outer), address_range(inner))
    else {
        return false;
    };

    let is_same_family = outer.contains(':') == inner.contains(':');
    let shortened = inner_len
        .checked_sub(outer_len)
        .and_then(|bits| inner_prefix.checked_shr(bits));
    is_same_family && shortened == Some(outer_prefix)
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

/// Returns the text under `key` in one `section` of the description of a network.
fn text_in<'a>(existing: &'a Value, section: &str, key: &str) -> Option<&'a str> {
    existing.get(section)?.get(key)?.as_str()
}

fn has_subnet(existing: &Value, subnet: &NetworkSubnet) -> bool {
    let Some(Value::Array(ranges)) = existing.pointer("/IPAM/Config") else {
        return false;
    };

    ranges
        .iter()
        .filter_map(|range| range.get("Subnet")?.as_str())
        .any(|text| address_range(text) == address_range(&subnet.subnet))
}

/// Returns the prefix of a subnet and its length in bits.
///
/// Subnets are compared in this form, because engines change their spelling.
fn address_range(text: &str) -> Option<(u128, u32)> {
    let (address, length) = text.split_once('/')?;
    let (bits, width) = match address.parse().ok()? {
        IpAddr::V4(ip) => (u128::from(ip.to_bits()), u32::BITS),
        IpAddr::V6(ip) => (ip.to_bits(), u128::BITS),
    };

    let prefix_len: u32 = length.parse().ok()?;
    let host_len = width.checked_sub(prefix_len)?;
    let prefix = bits.checked_shr(host_len)?;
    Some((prefix, prefix_len))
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
