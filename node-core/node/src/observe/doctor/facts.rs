//! Facts for the checks.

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
    pub(crate) evidence: &'a Evidence,
    pub(crate) views: &'a Views,
    /// Configuration of the node.
    pub(crate) config: &'a DoctorConfig,
    pub(crate) machine: &'a MachineEvidence,
}

impl DoctorFacts<'_> {
    /// Returns the name of a node, or the start of its id.
    pub(super) fn name(&self, node: NodeId) -> String {
        let member = self.views.nodes.iter().find(|row| row.id == node).map(|row| &row.name);
        let nearby = || self.views.pairing.nearby.iter().find(|row| row.node == node);
        let name = member.or_else(|| nearby().map(|row| &row.name));
        let short = || node.to_string().chars().take(8).collect();
        name.filter(|name| !name.is_empty()).map_or_else(short, |name| format!("“{name}”"))
    }

    /// Reports the state of each discovery source, and of the join key.
    pub(super) fn sources(&self) -> Vec<SourceReport> {
        let mut sources = self.evidence.sources.clone();
        sources.push(self.join_key_report());
        sources
    }

    /// Reports the nearby members of the join key's cluster, and their refusal of the key.
    fn join_key_report(&self) -> SourceReport {
        let pairing = &self.views.pairing;
        let cluster = self.config.join_key.filter(|cluster| *cluster != self.views.status.cluster);
        let hosts = || pairing.nearby.iter().filter(|near| Some(near.cluster) == cluster);
        let request = pairing
            .own_request
            .as_ref()
            .filter(|request| hosts().any(|host| host.node == request.node));
        let error = request.and_then(|request| match request.phase {
            OwnRequestPhase::Refused { reason } => Some(reason.to_string()),
            OwnRequestPhase::Sent | OwnRequestPhase::Waiting | OwnRequestPhase::Unreachable => None,
        });
        let found = u32::try_from(hosts().count()).unwrap_or(u32::MAX);
        let state = match (cluster, &error, found) {
            (None, ..) => SourceState::Off,
            (Some(_), Some(_), _) => SourceState::Failing,
            (Some(_), None, 0) => SourceState::NoneFound,
            (Some(_), None, _) => SourceState::Found,
        };
        let kind = SourceKind::JoinKey;
        SourceReport { kind, target: String::new(), state, tried_ms_ago: None, found, error }
    }

    /// Checks if `listen` excludes the address at which `peer` reaches this machine.
    ///
    /// Returns the excluded address or address family as text, and the address to add to `listen`.
    /// Returns `None` if this node listens there, as far as known.
    pub(super) fn excluded_address(&self, peer: IpAddr) -> Option<(String, IpAddr)> {
        let listen = &self.config.listen;
        if !listen.is_empty() && !listen.iter().any(|local_ip| local_ip.is_ipv4() == peer.is_ipv4())
        {
            return Some(match peer {
                IpAddr::V4(_) => ("IPv4".to_owned(), Ipv4Addr::UNSPECIFIED.into()),
                IpAddr::V6(_) => ("IPv6".to_owned(), Ipv6Addr::UNSPECIFIED.into()),
            });
        }
        let local_ip = self
            .machine
            .sources
            .get(&peer)
            .copied()
            .filter(|local_ip| !self.listens_on(*local_ip))?;
        Some((local_ip.to_string(), local_ip))
    }

    /// Returns `true` if this node listens on `ip`, an address of this machine.
    pub(super) fn listens_on(&self, ip: IpAddr) -> bool {
        let covers = |listen_ip: &IpAddr| {
            *listen_ip == ip || listen_ip.is_unspecified() && listen_ip.is_ipv4() == ip.is_ipv4()
        };
        self.config.listen.is_empty() || self.config.listen.iter().any(covers)
    }

    /// Formats the ports of the lobby and the fabric: the bound ones, otherwise the configured
    /// ones.
    pub(super) fn ports(&self) -> String {
        let ports =
            self.evidence.ports.iter().map(|port| port.bound_port.unwrap_or(port.configured_port));
        ports.map(|port| port.to_string()).collect::<Vec<_>>().join(" and ")
    }

    /// Formats the commands that open ports in this machine's firewall.
    pub(super) fn firewall_commands(&self, protocol: &str, ports: &str) -> String {
        let for_each_port = |command: &dyn Fn(&str) -> String| {
            let commands: Vec<_> = ports.split(" and ").map(command).collect();
            commands.join(" and ")
        };
        match self.machine.firewall {
            Some(Firewall::Ufw) => {
                format!(
                    ": {}",
                    for_each_port(&|port| format!("`sudo ufw allow {port}/{protocol}`"))
                )
            }
            Some(Firewall::Windows) => {
                let rule = "netsh advfirewall firewall add rule name=Covey dir=in action=allow";
                let command = |port: &str| {
                    format!("`{rule} profile=private protocol={protocol} localport={port}`")
                };
                let commands = for_each_port(&command);
                format!(": mark the network as private, and run as administrator {commands}")
            }
            Some(Firewall::Firewalld) => {
                let command = |port: &str| {
                    format!("`sudo firewall-cmd --permanent --add-port={port}/{protocol}`")
                };
                format!(": {}, then `sudo firewall-cmd --reload`", for_each_port(&command))
            }
            None => String::new(),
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
