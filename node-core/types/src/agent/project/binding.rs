//! Ports that the engine publishes on the computer that runs a project.
//!
//! A *binding* is opened by the container engine itself, as under Compose. The other ports of an
//! agent are opened by the gateway of the node, which must therefore leave the bound numbers alone.

use std::{
    collections::btree_map,
    fmt,
    net::{IpAddr, Ipv4Addr},
    ops::RangeInclusive,
};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::Project;
use crate::agent::{AgentSpec, Port, PortReach, Requirement, Runtime};

/// Port, or range of ports, that the engine publishes: an entry of `ports` in a compose file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default)]
pub struct PortBinding {
    /// Address of the computer; `None`: all addresses.
    pub address: Option<IpAddr>,
    /// First port number on the computer; `None`: the engine chooses free ports.
    pub number: Option<u16>,
    /// First port number in the container.
    pub target: u16,
    /// Number of consecutive ports after the first one.
    pub further: u16,
    pub protocol: BindingProtocol,
}

/// Transport protocol of a published port.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum BindingProtocol {
    /// Transmission Control Protocol.
    #[default]
    Tcp,
    /// User Datagram Protocol.
    Udp,
    /// Stream Control Transmission Protocol.
    Sctp,
}

impl PortBinding {
    /// Iterates over the ports, as `(number on the computer, target)`.
    pub fn pairs(self) -> impl Iterator<Item = (Option<u16>, u16)> {
        (0..=self.further).map(move |offset| {
            let number = self.number.map(|first| first.saturating_add(offset));
            (number, self.target.saturating_add(offset))
        })
    }

    /// Returns `true` if the binding occupies the TCP port `number` at some address of the
    /// computer.
    #[must_use]
    pub fn takes(self, number: u16) -> bool {
        self.protocol == BindingProtocol::Tcp
            && self
                .number
                .is_some_and(|first| self.range_from(first).contains(&number))
    }

    /// Returns `true` if the port `target` of the container is among those of the binding.
    pub(crate) fn leads_to(self, target: u16) -> bool {
        self.range_from(self.target).contains(&target)
    }

    /// Returns `true` if the binding is open only to its own computer.
    pub(crate) fn is_local(self) -> bool {
        self.address.is_some_and(|ip| ip.is_loopback())
    }

    /// Returns `true` if clients reach the binding at 127.0.0.1, as the gateway does.
    #[must_use]
    pub fn is_on_loopback(self) -> bool {
        self.address
            .is_none_or(|ip| ip == Ipv4Addr::UNSPECIFIED || ip == Ipv4Addr::LOCALHOST)
    }

    /// Returns `true` if all numbers are from 1 to 65535, and none is reserved for the nodes.
    pub(super) fn is_valid(self) -> bool {
        let fits = |first: u16| first > 0 && first.checked_add(self.further).is_some();
        let mut reserved = Port::RESERVED_FOR_NODES;
        let takes_reserved_port = reserved.any(|number| self.takes(number));

        fits(self.target) && self.number.is_none_or(fits) && !takes_reserved_port
    }

    pub(crate) fn range_from(self, first: u16) -> RangeInclusive<u16> {
        first..=first.saturating_add(self.further)
    }
}

impl fmt::Display for BindingProtocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Tcp => "tcp",
            Self::Udp => "udp",
            Self::Sctp => "sctp",
        })
    }
}

/// Formats the binding as in a compose file: `127.0.0.1:5353:53/udp`.
impl fmt::Display for PortBinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let range = |first: u16| match self.further {
            0 => first.to_string(),
            _ => format!("{first}-{}", self.range_from(first).end()),
        };

        match self.address {
            Some(IpAddr::V4(ip)) => write!(f, "{ip}:")?,
            Some(IpAddr::V6(ip)) => write!(f, "[{ip}]:")?,
            None => {}
        }
        if self.address.is_some() || self.number.is_some() {
            write!(f, "{}:", self.number.map(range).unwrap_or_default())?;
        }
        write!(f, "{}/{}", range(self.target), self.protocol)
    }
}

impl Project {
    /// Returns the number of `port` if the engine already publishes it on loopback, so that the
    /// gateway can connect there.
    #[must_use]
    pub fn bound_number(&self, port: &Port) -> Option<u16> {
        let number = port.number.or(port.published)?;
        let (service_name, _) = self.target_of(&port.name)?;
        let service = self.services.get(service_name)?;

        let is_bound = service
            .bindings
            .iter()
            .any(|binding| binding.is_on_loopback() && binding.takes(number));
        if is_bound { Some(number) } else { None }
    }
}

impl AgentSpec {
    /// Iterates over the ports that the engine publishes for the agent.
    pub fn bindings(&self) -> impl Iterator<Item = PortBinding> {
        let services = match &self.runtime {
            Runtime::Project(project) => project.services.values(),
            // Other runtimes have no services, so they get an empty iterator of the same type.
            _ => btree_map::Values::default(),
        };
        services.flat_map(|service| service.bindings.iter().copied())
    }

    /// Returns `true` if the engine, rather than the gateway, listens at the TCP port `number` on
    /// the computer that runs the agent.
    #[must_use]
    pub fn binds(&self, number: u16) -> bool {
        self.bindings().any(|binding| binding.takes(number))
    }

    /// Returns the number of `port` if a stack's service in the computer's own network opens it to
    /// the LAN. The service then listens where the engine would for a binding.
    #[must_use]
    pub fn host_network_number(&self, port: &Port) -> Option<u16> {
        let is_on_host = self.compose_project()?.is_on_host_network(port);
        port.number
            .filter(|_| is_on_host && port.reach == PortReach::Lan && !port.belongs_to_nodes())
    }

    /// Iterates over the results of [`Self::host_network_number`] for all ports.
    pub fn host_network_numbers(&self) -> impl Iterator<Item = u16> {
        self.ports.iter().filter_map(|port| self.host_network_number(port))
    }

    /// Returns the agent's ports below 1024 that the engine opens. Other nodes would need root to
    /// listen at these numbers and forward them.
    #[must_use]
    pub fn privileged_ports(&self) -> Vec<u16> {
        self.ports
            .iter()
            .filter_map(|port| port.published.or(port.tcp_number()))
            .filter(|&number| number < 1_024 && self.binds(number))
            .collect()
    }

    /// Returns the requirement that the agent's TCP ports are free on a computer. Only ports that
    /// are bound at all addresses are included, and only the first port of a range.
    pub(crate) fn port_requirement(&self) -> Option<Requirement> {
        let project = self.compose_project()?.compose_name.clone()?;

        let mut numbers = Vec::new();
        for binding in self.bindings() {
            let Some(number) = binding.number else { continue };
            let is_at_all_addresses = binding.address.is_none_or(|ip| ip.is_unspecified());
            // `takes` is false for UDP and SCTP.
            if is_at_all_addresses && binding.takes(number) {
                numbers.push(number);
            }
        }

        if numbers.is_empty() {
            None
        } else {
            Some(Requirement::Ports { project, numbers })
        }
    }

    /// Returns `true` if both agents may use the port `number`, because each binds it on a
    /// different home computer. An example is two DNS servers at port 53.
    #[must_use]
    pub fn may_share_port(&self, other: &Self, number: u16) -> bool {
        let own_home = self.compose_project().and_then(|project| project.home);
        let other_home = other.compose_project().and_then(|project| project.home);
        let (Some(own_home), Some(other_home)) = (own_home, other_home) else {
            return false;
        };

        own_home != other_home && self.binds(number) && other.binds(number)
    }
}
