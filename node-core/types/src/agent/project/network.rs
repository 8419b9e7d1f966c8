//! Networks of a project, and the ties to other projects that they create.
//!
//! A network has a *key*, by which the compose file refers to it, and a name in the engine. Covey
//! can create most networks on any computer, also the external ones that a plan has recorded. A
//! *tie* is a network or an address that exists on one computer only, and so keeps the project there.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{Ipv4Addr, Ipv6Addr},
};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{Project, ProjectService, ServiceNetwork};

/// Name prefix to use where the real one is unknown. Only projects without a `compose_name` have a
/// prefix, which their node chooses.
const NO_PREFIX: &str = "";

/// Network of a project, as under `networks` at the top of a compose file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default)]
pub struct ProjectNetwork {
    /// Name in the engine; `None`: `PROJECT_KEY`, or the key of an external network.
    pub name: Option<String>,
    /// `true` if the network exists already, and the project neither creates nor changes it.
    pub external: bool,
    /// `true` if no traffic leaves the network.
    pub internal: bool,
    pub attachable: bool,
    pub enable_ipv6: bool,
    /// Driver, such as `macvlan`; `None`: `bridge`.
    pub driver: Option<String>,
    pub driver_opts: BTreeMap<String, String>,
    /// Address ranges; empty: the engine chooses one.
    pub subnets: Vec<NetworkSubnet>,
    pub labels: BTreeMap<String, String>,
}

/// Address range of a network, as under `ipam.config` in a compose file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default, deny_unknown_fields)]
pub struct NetworkSubnet {
    /// Range such as `172.28.0.0/16`.
    pub subnet: String,
    /// Part of the range from which containers get their addresses.
    pub ip_range: Option<String>,
    pub gateway: Option<String>,
    /// Reserved addresses, which no container gets. The keys are arbitrary names.
    pub aux_addresses: BTreeMap<String, String>,
}

/// Interface of a service in one network.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default)]
pub struct NetworkEndpoint {
    /// Names in addition to those of the service and of its container.
    pub aliases: BTreeSet<String>,
    pub ipv4_address: Option<Ipv4Addr>,
    pub ipv6_address: Option<Ipv6Addr>,
    pub link_local_ips: Vec<String>,
    pub mac_address: Option<String>,
    pub driver_opts: BTreeMap<String, String>,
    /// Rank in the order in which the service joins its networks; the highest comes first.
    pub priority: i32,
    /// Rank in the choice of the default route; the highest wins.
    pub gw_priority: i32,
}

impl ProjectNetwork {
    /// Key of the network that a service joins if it lists no networks.
    pub const DEFAULT: &str = "default";

    /// Returns `true` if the definition cannot simply be used on another computer.
    ///
    /// Drivers such as `macvlan` use a particular network card, and options such as
    /// `host_binding_ipv4` name one of the computer's addresses.
    #[must_use]
    pub fn belongs_to_computer(&self) -> bool {
        self.driver.as_ref().is_some_and(|driver| driver != "bridge")
            || self.driver_opts.keys().any(|option| option.contains("host_"))
    }
}

impl ProjectService {
    /// Returns the keys of the service's networks with its interfaces, in the order of joining.
    #[must_use]
    pub fn endpoints(&self) -> Vec<(&str, NetworkEndpoint)> {
        if self.network != ServiceNetwork::Project {
            return Vec::new();
        }
        if self.networks.is_empty() {
            return vec![(ProjectNetwork::DEFAULT, NetworkEndpoint::default())];
        }

        let mut endpoints: Vec<_> = self
            .networks
            .iter()
            .map(|(key, endpoint)| (key.as_str(), endpoint.clone()))
            .collect();
        endpoints.sort_by_key(|(_, endpoint)| std::cmp::Reverse(endpoint.priority));
        endpoints
    }

    /// Iterates over the containers outside the project whose namespaces the service joins.
    pub fn joined_containers(&self) -> impl Iterator<Item = &str> {
        let network = if let ServiceNetwork::Container(name) = &self.network {
            Some(&**name)
        } else {
            None
        };

        ["IpcMode", "PidMode"]
            .into_iter()
            .filter_map(|field| self.options.get(field)?.as_str())
            .filter_map(|mode| mode.strip_prefix("container:"))
            .chain(network)
    }
}

impl Project {
    /// Takes the services out of the namespaces of the `containers` of other projects. A check uses
    /// this for containers that will have arrived by the time the project starts.
    pub fn leave_containers(&mut self, containers: &BTreeSet<String>) {
        for service in self.services.values_mut() {
            if matches!(&service.network, ServiceNetwork::Container(it) if containers.contains(it))
            {
                service.network = ServiceNetwork::None;
            }
            service.options.retain(|_, value| {
                let joined = value.as_str().and_then(|mode| mode.strip_prefix("container:"));
                joined.is_none_or(|name| !containers.contains(name))
            });
        }
    }

    /// Returns the networks that the services are in, by key.
    #[must_use]
    pub fn used_networks(&self) -> BTreeMap<&str, ProjectNetwork> {
        self.services
            .values()
            .flat_map(ProjectService::endpoints)
            .map(|(key, _)| (key, self.networks.get(key).cloned().unwrap_or_default()))
            .collect()
    }

    /// Returns the name of a network in the engine; `prefix` as for [`Self::container_name`].
    #[must_use]
    pub fn network_name(&self, prefix: &str, key: &str) -> String {
        match self.networks.get(key) {
            Some(ProjectNetwork { name: Some(name), .. }) => name.clone(),
            Some(network) if network.external => key.to_owned(),
            _ => format!("{}_{key}", self.compose_name.as_deref().unwrap_or(prefix)),
        }
    }

    /// Names the networks, containers and addresses that keep the project on its computer, such as
    /// "the network proxy".
    #[must_use]
    pub fn network_ties(&self) -> Vec<String> {
        let mut ties = BTreeSet::new();
        for (key, network) in &self.networks {
            if network.belongs_to_computer() {
                ties.insert(format!("the network {}", self.network_name(NO_PREFIX, key)));
            }
        }

        for service in self.services.values() {
            for binding in &service.bindings {
                if let Some(ip) = binding.address
                    && !ip.is_unspecified()
                    && !ip.is_loopback()
                {
                    ties.insert(format!("the address {ip}"));
                }
            }
        }

        ties.into_iter().collect()
    }

    /// Returns the names in the engine of the external networks that the services are in.
    #[must_use]
    pub fn external_network_names(&self) -> BTreeSet<String> {
        let mut networks = self.used_networks();
        networks.retain(|_, network| network.external);
        networks.keys().map(|key| self.network_name(NO_PREFIX, key)).collect()
    }

    /// Returns `true` if a service has a fixed address in the network `key`, which then needs
    /// exactly its subnets.
    #[must_use]
    pub fn has_fixed_address_in(&self, key: &str) -> bool {
        let mut endpoints = self.services.values().filter_map(|service| service.networks.get(key));
        endpoints.any(|it| it.ipv4_address.is_some() || it.ipv6_address.is_some())
    }

    /// Names a network or a container of this project that the project `other` uses too, if both
    /// run on one computer.
    #[must_use]
    pub fn shared_with(&self, other: &Self) -> Option<String> {
        // Prefixed names are private to their project. The two projects get different placeholder
        // prefixes here, so that such names do not match.
        let other_prefix = "other";

        // A project reaches another one only through a network that it declares.
        for key in other.networks.keys() {
            let name = other.network_name(other_prefix, key);
            if self
                .used_networks()
                .keys()
                .any(|own| self.network_name(NO_PREFIX, own) == name)
            {
                return Some(format!("the network {name}"));
            }
        }

        for name in other.services.values().flat_map(ProjectService::joined_containers) {
            if self
                .services
                .keys()
                .any(|own| self.container_name(NO_PREFIX, own) == name)
            {
                return Some(format!("the container {name}"));
            }
        }

        None
    }
}
