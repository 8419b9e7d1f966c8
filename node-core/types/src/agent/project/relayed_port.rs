//! Published ports at which the node listens in place of the engine.
//!
//! Synchronous replication holds HTTP responses back, so they must pass through the node. A compose
//! file rarely says which ports speak HTTP. The node therefore *relays* each port that may do so,
//! and recognises the protocol of each connection. The engine publishes such a port only at a
//! private number on loopback.

use std::net::{IpAddr, Ipv4Addr};

use super::{BindingProtocol, PortBinding};
use crate::agent::{AgentSpec, Runtime};

/// Container ports of well-known protocols other than plain HTTP. They stay with the engine, which
/// needs no further rights for them, and preserves the addresses of their clients.
const OTHER_PROTOCOLS: [&[u16]; 5] = [
    // FTP, SSH, Telnet, DNS, SMB, LDAP, RTSP and NFS.
    &[21, 22, 23, 53, 139, 389, 445, 554, 636, 853, 2_049, 2_222],
    // Mail.
    &[25, 110, 143, 465, 587, 993, 995, 4_190],
    // HTTPS.
    &[443],
    // Databases and message brokers.
    &[1_433, 1_883, 3_306, 5_432, 5_672, 6_379, 8_883, 11_211, 27_017],
    // BitTorrent, Syncthing and Minecraft.
    &[6_881, 22_000, 25_565, 51_413],
];
/// Maximum number of ports in a relayed range. Longer ranges carry media streams or FTP data.
const MAX_RANGE_LEN: u16 = 16;

/// TCP port of a service that clients reach through the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RelayedPort<'a> {
    pub service: &'a str,
    /// Address of the computer; `None`: all addresses.
    pub address: Option<IpAddr>,
    /// Port number on the computer.
    pub number: u16,
    /// Port number in the container.
    pub target: u16,
}

impl RelayedPort<'_> {
    /// Returns `true` if the node opens `binding` of `service`, starting with this port.
    #[must_use]
    pub fn replaces(&self, service: &str, binding: PortBinding) -> bool {
        binding.protocol == BindingProtocol::Tcp
            && self.service == service
            && self.address == binding.address
            && Some(self.number) == binding.number
    }
}

impl AgentSpec {
    /// Returns the ports that the node relays; none without synchronous replication.
    #[must_use]
    pub fn relayed_ports(&self) -> Vec<RelayedPort<'_>> {
        if self.is_synchronous() {
            self.relayable_ports()
        } else {
            Vec::new()
        }
    }

    /// Returns the ports that the node would relay with synchronous replication.
    pub(crate) fn relayable_ports(&self) -> Vec<RelayedPort<'_>> {
        let Runtime::Project(project) = &self.runtime else {
            return Vec::new();
        };

        let mut bindings = Vec::new();
        for (name, service) in &project.services {
            bindings.extend(service.bindings.iter().map(|binding| (name.as_str(), *binding)));
        }

        // A port of the agent that has a number but no binding is published on loopback.
        for port in self.ports.iter().filter(|port| project.bound_number(port).is_none()) {
            if let Some(number) = port.number
                && let Some((service, target)) = project.target_of(&port.name)
            {
                let binding = PortBinding {
                    address: Some(Ipv4Addr::LOCALHOST.into()),
                    number: Some(number),
                    target: target.unwrap_or(number),
                    ..PortBinding::default()
                };
                bindings.push((service, binding));
            }
        }

        let mut ports = Vec::new();
        for (service, binding) in bindings {
            let may_speak_http = self.leads_to_http(service, binding)
                || !OTHER_PROTOCOLS.iter().any(|group| group.contains(&binding.target));
            if may_speak_http
                && binding.protocol == BindingProtocol::Tcp
                && binding.further < MAX_RANGE_LEN
            {
                ports.extend(binding.pairs().filter_map(|(number, target)| {
                    Some(RelayedPort { service, address: binding.address, number: number?, target })
                }));
            }
        }

        ports
    }

    /// Returns `true` if `binding` of `service` has the same target as an HTTP port of the agent.
    pub(crate) fn leads_to_http(&self, service: &str, binding: PortBinding) -> bool {
        let Runtime::Project(project) = &self.runtime else {
            return false;
        };

        let mut http_targets = self
            .ports
            .iter()
            .filter(|port| port.protocol.is_http())
            .filter_map(|port| project.target_of(&port.name));
        binding.protocol == BindingProtocol::Tcp
            && http_targets.any(|(owner, target)| {
                owner == service && binding.pairs().any(|(_, bound)| Some(bound) == target)
            })
    }
}
