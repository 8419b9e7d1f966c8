//! Networks in which containers reach their node.
//!
//! A container on a bridge network cannot reach the machine's loopback address, so the node also
//! listens on the gateway address of each bridge.

use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr},
};

/// Bridges by their name in the engine: the default network, and the networks of stacks.
pub type ContainerNetworks = BTreeMap<String, ContainerNetwork>;

/// Bridge between this machine and its containers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ContainerNetwork {
    /// Address of the machine in this network.
    pub gateway: Ipv4Addr,
    /// Number of leading bits that all addresses of the network share.
    pub prefix: u32,
}

impl ContainerNetwork {
    /// Returns `true` if `address` belongs to a container.
    ///
    /// Listening on the gateway address does not ensure that: a computer on the LAN can route
    /// packets to it too.
    #[must_use]
    pub fn is_container(&self, address: IpAddr) -> bool {
        let IpAddr::V4(address) = address else { return false };

        // The address must be in the gateway's subnet, but must not be the gateway itself.
        let difference = address.to_bits() ^ self.gateway.to_bits();
        difference != 0 && difference.leading_zeros() >= self.prefix
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_and_lan_addresses_are_not_containers() {
        let network = ContainerNetwork { gateway: Ipv4Addr::new(10, 88, 0, 1), prefix: 16 };
        let is_container = |text: &str| network.is_container(text.parse().unwrap());

        for address in ["10.88.0.2", "10.88.255.7"] {
            assert!(is_container(address), "{address}");
        }
        for address in ["10.88.0.1", "10.89.0.2", "192.168.1.7", "127.0.0.1", "::1"] {
            assert!(!is_container(address), "{address}");
        }
    }
}
