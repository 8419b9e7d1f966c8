//! The facts on which the checks of `covey doctor` are based, and helpers that the checks share.
//!
//! A node listens on two ports: one for the *lobby*, the network that any node may enter to join a
//! cluster, and one for the *fabric*, the network of the members. A *join key* is an invite in the
//! configuration, with which a node joins a cluster by itself.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use covey_net::{Evidence, Network, SourceKind, SourceReport, SourceState};
use covey_node_logic::pairing::OwnRequestPhase;
use covey_types::{ClusterId, NodeId};

use super::machine::{Firewall, MachineEvidence};
use crate::{Views, base::options::UnusableSetting};

/// Configuration relevant to the checks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DoctorConfig {
    /// Cluster of the configured join key, unless the key was used in an earlier run.
    pub(crate) join_key: Option<ClusterId>,
    /// Settings that were ignored.
    pub(crate) unusable: Vec<UnusableSetting>,
    /// Addresses to listen on; empty: all.
    pub(crate) listen: Vec<IpAddr>,
}

/// All facts for the checks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DoctorFacts<'a> {
    /// Results of the probes of the network.
    pub(crate) evidence: &'a Evidence,
    pub(crate) views: &'a Views,
    /// Configuration of the node.
    pub(crate) config: &'a DoctorConfig,
    pub(crate) machine: &'a MachineEvidence,
}

impl DoctorFacts<'_> {
    /// Returns the name of a node, or the start of its id.
    pub(super) fn name(&self, node: NodeId) -> String {
        let name = match self.views.nodes.iter().find(|member| member.id == node) {
            Some(member) => Some(&member.name),
            None => self
                .views
                .pairing
                .nearby
                .iter()
                .find(|row| row.node == node)
                .map(|row| &row.name),
        };

        match name {
            Some(name) if !name.is_empty() => format!("“{name}”"),
            _ => node.to_string().chars().take(8).collect(),
        }
    }

    /// Reports the state of each discovery source, and of the join key.
    pub(super) fn sources(&self) -> Vec<SourceReport> {
        let mut sources = self.evidence.sources.clone();
        sources.push(self.join_key_report());
        sources
    }

    /// Reports on the join key as if it were a discovery source: whether members of its cluster are
    /// nearby, and whether one of them has refused the key.
    fn join_key_report(&self) -> SourceReport {
        let pairing = &self.views.pairing;

        // The key has no use once this node is in its cluster.
        let cluster = self
            .config
            .join_key
            .filter(|cluster| *cluster != self.views.status.cluster);
        let members: Vec<NodeId> = pairing
            .nearby
            .iter()
            .filter(|neighbour| Some(neighbour.cluster) == cluster)
            .map(|neighbour| neighbour.node)
            .collect();

        let error = match &pairing.own_request {
            Some(request) if members.contains(&request.node) => match request.phase {
                OwnRequestPhase::Refused { reason } => Some(reason.to_string()),
                OwnRequestPhase::Sent | OwnRequestPhase::Waiting | OwnRequestPhase::Unreachable => {
                    None
                }
            },
            _ => None,
        };

        let state = if cluster.is_none() {
            SourceState::Off
        } else if error.is_some() {
            SourceState::Failing
        } else if members.is_empty() {
            SourceState::NoneFound
        } else {
            SourceState::Found
        };

        SourceReport {
            kind: SourceKind::JoinKey,
            target: String::new(),
            state,
            tried_ms_ago: None,
            found: u32::try_from(members.len()).unwrap_or(u32::MAX),
            error,
        }
    }

    /// Checks whether the `listen` setting leaves out the local address that `peer` would connect
    /// to.
    ///
    /// Returns the excluded address or address family as text, and the address to add to `listen`.
    /// Returns `None` if this node listens there, as far as known.
    pub(super) fn excluded_address(&self, peer: IpAddr) -> Option<(String, IpAddr)> {
        let listen = &self.config.listen;
        let listens_on_family =
            listen.is_empty() || listen.iter().any(|ip| ip.is_ipv4() == peer.is_ipv4());
        if !listens_on_family {
            return Some(match peer {
                IpAddr::V4(_) => ("IPv4".to_owned(), Ipv4Addr::UNSPECIFIED.into()),
                IpAddr::V6(_) => ("IPv6".to_owned(), Ipv6Addr::UNSPECIFIED.into()),
            });
        }

        let local_ip = *self.machine.sources.get(&peer)?;
        if self.listens_on(local_ip) {
            return None;
        }

        Some((local_ip.to_string(), local_ip))
    }

    /// Returns `true` if this node listens on `ip`, an address of this machine.
    pub(super) fn listens_on(&self, ip: IpAddr) -> bool {
        if self.config.listen.is_empty() {
            return true;
        }

        self.config.listen.iter().any(|listen_ip| {
            let covers_family = listen_ip.is_unspecified() && listen_ip.is_ipv4() == ip.is_ipv4();
            *listen_ip == ip || covers_family
        })
    }

    /// Formats the ports of the lobby and the fabric: the bound ones, otherwise the configured
    /// ones.
    pub(super) fn ports(&self) -> String {
        let mut numbers = Vec::new();
        for port in &self.evidence.ports {
            numbers.push(port.bound_port.unwrap_or(port.configured_port).to_string());
        }
        numbers.join(" and ")
    }

    /// Formats the commands that open `ports`, such as "4700 and 4701", in this machine's firewall.
    /// The text continues a sentence, and is empty if no firewall was detected.
    pub(super) fn firewall_commands(&self, protocol: &str, ports: &str) -> String {
        self.machine
            .firewall
            .map(|it| it.commands(protocol, ports))
            .unwrap_or_default()
    }
}

impl Firewall {
    /// Formats the commands that open `ports`, such as "80 and 443", to continue a sentence.
    pub(crate) fn commands(self, protocol: &str, ports: &str) -> String {
        let commands = ports
            .split(" and ")
            .map(|port| open_port_command(self, protocol, port))
            .collect::<Vec<_>>()
            .join(" and ");

        match self {
            Self::Ufw => format!(": {commands}"),
            Self::Windows => {
                format!(": mark the network as private, and run as administrator {commands}")
            }
            Self::Firewalld => format!(": {commands}, then `sudo firewall-cmd --reload`"),
        }
    }
}

fn open_port_command(firewall: Firewall, protocol: &str, port: &str) -> String {
    match firewall {
        Firewall::Ufw => format!("`sudo ufw allow {port}/{protocol}`"),
        Firewall::Windows => {
            let rule = "netsh advfirewall firewall add rule name=Covey dir=in action=allow";
            format!("`{rule} profile=private protocol={protocol} localport={port}`")
        }
        Firewall::Firewalld => {
            format!("`sudo firewall-cmd --permanent --add-port={port}/{protocol}`")
        }
    }
}

/// Describes the purpose of the port of `network`.
pub(super) fn port_usage(network: Network) -> &'static str {
    match network {
        Network::Lobby => "for joining",
        Network::Fabric => "for members",
    }
}
