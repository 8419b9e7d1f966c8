//! Current addresses of agents on this node, and the clients that are admitted to them.
//!
//! The *entrance* is the part of a node that serves agents to devices without Covey. A *home
//! network* is one that the node trusts, such as the network in which it was paired. The entrance
//! admits devices that are directly attached to a home network, or are in a subnet that the
//! settings allow. While the computer is in no home network, it admits no device.

use std::net::IpAddr;

use covey_cluster_logic::settings::Subnets;
use covey_node_logic::outbox::{Entrance, StackPort};
use covey_types::{Name, NodeId, network::NetworkId};
use tokio::sync::watch;

use super::AgentPort;
use crate::{address::LocalAddresses, settings::NodeSettings};

/// Addresses of agents, with the networks and settings that admit clients; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct EntranceTable {
    pub(super) addresses: watch::Sender<Entrance>,
    /// Home networks to which the computer was connected at the node's last check.
    pub(super) homes: watch::Sender<Vec<NetworkId>>,
    pub(super) settings: NodeSettings,
    /// Virtual addresses of the cluster and of its stacks.
    pub(super) virtual_ips: watch::Receiver<LocalAddresses>,
}

/// Networks that decide whether a device is admitted.
#[derive(Clone, Copy, Debug)]
struct Networks<'a> {
    homes: &'a [NetworkId],
    /// Networks to which this computer is connected right now.
    current: &'a [NetworkId],
    /// Further subnets that the settings admit, such as a VPN.
    allowed: &'a Subnets,
}

/// Reverse proxies whose `X-Forwarded-*` headers are trusted. The list is read from the settings;
/// the default value has no settings, and trusts no proxy.
#[derive(Clone, Debug, Default)]
pub(super) struct TrustedProxies(Option<NodeSettings>);

impl EntranceTable {
    pub(super) fn new(
        settings: NodeSettings,
        virtual_ips: watch::Receiver<LocalAddresses>,
    ) -> Self {
        Self {
            addresses: watch::Sender::default(),
            homes: watch::Sender::default(),
            settings,
            virtual_ips,
        }
    }

    /// Returns the trusted proxies. The result follows later changes of the settings.
    pub(super) fn proxies(&self) -> TrustedProxies {
        TrustedProxies(Some(self.settings.clone()))
    }

    /// Returns `true` if the device at `peer`, connected to this machine's address `local_ip`, may
    /// use the agents that are open to the local network.
    pub(super) fn admits(&self, local_ip: IpAddr, peer: IpAddr) -> bool {
        // A stack's address may be the target of port forwarding, and leads to that stack alone.
        if self.virtual_ips.borrow().stacks.iter().any(|ip| local_ip == *ip) {
            return false;
        }

        let is_on_link = covey_net::is_on_link(local_ip, peer);
        self.with_networks(|networks| {
            let is_neighbour_at_home = is_on_link && networks.is_home(local_ip);
            is_neighbour_at_home || networks.allows(local_ip, peer)
        })
    }

    /// Returns `true` if a client of the cluster's address is at home. A public address outside
    /// the home network never is, even if the settings allow its subnet.
    pub(super) fn is_at_home(&self, peer: IpAddr) -> bool {
        let (Some(local_ip), IpAddr::V4(ip)) = (self.cluster_ip(), peer) else {
            return false;
        };
        let is_in_home_subnet = self.homes.borrow().iter().any(|home| home.contains(ip));
        if !is_in_home_subnet && !is_private(peer, &self.settings.values().allowed_subnets) {
            return false;
        }

        // Containers of other computers arrive under their computer's address, so those of this
        // one count too. Otherwise they would lose access whenever the address moves here.
        self.admits(local_ip, peer) || covey_net::is_guest(peer)
    }

    /// Returns a port of a stack; `None` for other agents, and for models and MCP servers. A number
    /// also selects the HTTP port that is forwarded there.
    pub(super) fn stack_port(&self, agent: &Name, port: AgentPort) -> Option<StackPort> {
        let entrance = self.addresses.borrow();
        entrance
            .stack_ports
            .get(agent)?
            .iter()
            .copied()
            .find(|candidate| match port {
                AgentPort::Http => candidate.is_http,
                AgentPort::Tcp(number) => candidate.number == Some(number),
                AgentPort::Mcp | AgentPort::Models => false,
            })
    }

    /// Returns `true` for a port that a stack opens to the network. The container engine admits
    /// every web page and every container there, so the gateway does too.
    pub(super) fn is_public(&self, agent: &Name, port: AgentPort) -> bool {
        self.stack_port(agent, port).is_some_and(|port| port.is_public)
    }

    /// Returns `true` for a port of a stack that only the programs of two computers may use.
    pub(super) fn is_private(&self, agent: &Name, port: AgentPort) -> bool {
        self.stack_port(agent, port).is_some_and(|port| port.is_private)
    }

    /// Returns `true` if `node`, which does not run `agent`, may not connect to its port.
    pub(super) fn is_closed_to(&self, node: NodeId, agent: &Name, port: AgentPort) -> bool {
        // Without a port for models, their requests lead to the first HTTP port.
        let port = if port == AgentPort::Models {
            AgentPort::Http
        } else {
            port
        };
        self.stack_port(agent, port)
            .is_some_and(|port| port.is_private && port.home != Some(node))
    }

    /// Returns the cluster's address, whichever computer holds it.
    pub(super) fn cluster_ip(&self) -> Option<IpAddr> {
        self.virtual_ips.borrow().cluster.map(IpAddr::V4)
    }

    /// Returns `true` if forwarding would make a client from the internet look local to `agent`. A
    /// stack sees all clients of the gateway at a private address, which its access rules may
    /// trust.
    pub(super) fn would_disguise(&self, peer: IpAddr, agent: &Name) -> bool {
        self.addresses.borrow().stacks.contains(agent)
            && !is_private(peer, &self.settings.values().allowed_subnets)
    }

    /// Returns the addresses of this machine at which devices may be admitted.
    pub(super) fn local_ips(&self) -> Vec<IpAddr> {
        let ips = covey_net::ipv4_addresses();
        self.with_networks(|networks| ips.into_iter().filter(|ip| networks.is_open(*ip)).collect())
    }

    /// Runs `decide` on the current networks.
    ///
    /// They are read again for each call, because a computer that resumes in a foreign network
    /// accepts connections before its node notices the change.
    fn with_networks<T>(&self, decide: impl FnOnce(Networks<'_>) -> T) -> T {
        let current = covey_net::local_networks();
        let values = self.settings.values();
        let homes = self.homes.borrow();
        decide(Networks { homes: &homes, current: &current, allowed: &values.allowed_subnets })
    }
}

impl Networks<'_> {
    /// Returns `true` if this machine's address `local_ip` lies in a home network, and in no other.
    fn is_home(self, local_ip: IpAddr) -> bool {
        let IpAddr::V4(local_ip) = local_ip else { return false };

        let mut is_in_home_network = false;
        for network in self.current.iter().filter(|network| network.contains(local_ip)) {
            if !self.homes.contains(network) {
                return false;
            }
            is_in_home_network = true;
        }

        is_in_home_network
    }

    /// Returns `true` if devices may connect to this machine's address `local_ip`, because it lies
    /// in a home network or an allowed subnet. Allowed subnets count only while the computer is at
    /// home, because a foreign network may use the same address range.
    fn is_open(self, local_ip: IpAddr) -> bool {
        let is_at_home = self.current.iter().any(|network| self.homes.contains(network));
        self.is_home(local_ip) || (is_at_home && self.allowed.contains(local_ip))
    }

    /// Returns `true` for a device in an allowed subnet that has connected to an open address.
    fn allows(self, local_ip: IpAddr, peer: IpAddr) -> bool {
        self.allowed.contains(peer) && self.is_open(local_ip)
    }
}

impl TrustedProxies {
    /// Returns `true` if a proxy at `ip` is trusted.
    pub(super) fn contains(&self, ip: IpAddr) -> bool {
        self.0
            .as_ref()
            .is_some_and(|settings| settings.values().trusted_proxies.contains(ip))
    }
}

/// Returns `true` for an address that no client on the internet has.
pub(super) fn is_private(peer: IpAddr, allowed: &Subnets) -> bool {
    const BELOW_SHARED_RANGE: [u8; 4] = [100, 63, 255, 255];

    let ip = match peer.to_canonical() {
        IpAddr::V4(ip) => ip,
        IpAddr::V6(ip) => {
            return ip.is_loopback() || ip.is_unique_local() || ip.is_unicast_link_local();
        }
    };

    // Both VPNs and internet providers use 100.64.0.0/10 (RFC 6598). A user who allows just this
    // range means a VPN. With a wider subnet, such as 0.0.0.0/0, the peer may be a stranger at the
    // same provider. The address just below the range tells the two cases apart.
    let is_in_shared_range = matches!(ip.octets(), [100, 64..128, ..]);
    if is_in_shared_range {
        return !allowed.contains(BELOW_SHARED_RANGE.into());
    }

    ip.is_private() || ip.is_loopback() || ip.is_link_local()
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOCAL_IP: [u8; 4] = [192, 168, 1, 20];

    #[test]
    fn same_subnet_behind_another_router_is_not_admitted() {
        let is_home = |current: &[NetworkId]| {
            Networks { homes: &[network(1)], current, allowed: &Subnets::NONE }
                .is_home(LOCAL_IP.into())
        };

        assert!(is_home(&[network(1)]));
        assert!(!is_home(&[network(2)]));
        assert!(!is_home(&[]), "the router is not resolved yet");
    }

    #[test]
    fn allowed_subnet_is_admitted_at_home_alone() {
        let allowed: Subnets = "10.8.0.0/24".parse().unwrap();
        let allows = |router, local_ip: [u8; 4], peer: [u8; 4]| {
            Networks { homes: &[network(1)], current: &[network(router)], allowed: &allowed }
                .allows(local_ip.into(), peer.into())
        };

        assert!(allows(1, LOCAL_IP, [10, 8, 0, 2]), "through the router");
        assert!(allows(1, [10, 8, 0, 1], [10, 8, 0, 2]), "through a tunnel");
        assert!(!allows(1, LOCAL_IP, [10, 9, 0, 2]));
        assert!(!allows(1, [172, 16, 0, 1], [10, 8, 0, 2]), "at another interface");
        assert!(!allows(2, [10, 8, 0, 1], [10, 8, 0, 2]), "in a foreign network");
    }

    #[test]
    fn allowing_everybody_makes_no_outsider_private() {
        let check =
            |peer: [u8; 4], allowed: &str| is_private(peer.into(), &allowed.parse().unwrap());

        assert!(check([10, 8, 0, 2], "0.0.0.0/0"));
        assert!(check([100, 70, 0, 2], "100.64.0.0/10"));
        assert!(!check([100, 70, 0, 2], "0.0.0.0/0"));
        assert!(!check([203, 0, 113, 7], "0.0.0.0/0"));
    }

    fn network(router: u8) -> NetworkId {
        NetworkId::new(LOCAL_IP.into(), 24, Some([router; 6]))
    }
}
