//! Snapshot of this computer's network, and the rules for where an address may be raised.

use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};

use crate::protocol::{AddressState, Mac};

/// Limit of the hardware addresses in a status, which every node's record repeats.
const MAX_MACS: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Network {
    /// Ethernet and Wi-Fi interfaces.
    pub(super) interfaces: Vec<Interface>,
    /// Addresses of all interfaces, in the kernel's order.
    pub(super) addresses: Vec<Address>,
    /// Next hops in all routing tables.
    pub(super) gateways: Vec<Gateway>,
}

#[derive(Debug)]
pub(super) struct Interface {
    pub(super) index: u32,
    pub(super) mac: Mac,
    /// The interface has a carrier, and uses ARP.
    pub(super) is_usable: bool,
    pub(super) is_physical: bool,
}

#[derive(Debug)]
pub(super) struct Address {
    pub(super) index: u32,
    pub(super) ip: Ipv4Addr,
    pub(super) prefix: u8,
    pub(super) is_permanent: bool,
}

#[derive(Debug)]
pub(super) struct Gateway {
    pub(super) index: u32,
    pub(super) ip: Ipv4Addr,
    /// Metric of a default route in the main table; `None` for other routes.
    pub(super) default_metric: Option<u32>,
}

/// Attachment of this computer to the subnet of a virtual address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Link {
    pub(super) index: u32,
    pub(super) mac: Mac,
    pub(super) own_ip: Ipv4Addr,
    pub(super) router: Option<Ipv4Addr>,
}

impl Address {
    fn host_mask(&self) -> u32 {
        u32::MAX.checked_shr(self.prefix.into()).unwrap_or(0)
    }

    fn covers(&self, ip: Ipv4Addr) -> bool {
        (self.ip.to_bits() ^ ip.to_bits()) & !self.host_mask() == 0
    }

    /// Returns `true` for the address itself, and for its network and broadcast addresses.
    fn reserves(&self, ip: Ipv4Addr) -> bool {
        let host = ip.to_bits() & self.host_mask();
        self.ip == ip || (self.covers(ip) && (host == 0 || host == self.host_mask()))
    }

    /// Returns `true` if this is `ip` as the helper raised it on the interface `raised_on`.
    fn is_virtual(&self, ip: Ipv4Addr, raised_on: Option<u32>) -> bool {
        self.ip == ip && Some(self.index) == raised_on && self.prefix == 32 && !self.is_permanent
    }
}

impl Network {
    /// Replaces the snapshot. An interface without a default route keeps its former gateways
    /// reserved, because a router that restarts cannot defend its address.
    pub(super) fn update(&mut self, new: Self) {
        for former in std::mem::replace(self, new).gateways {
            let exists = self
                .interfaces
                .iter()
                .any(|interface| interface.index == former.index);
            let is_replaced = self.gateways.iter().any(|gateway| {
                gateway.index == former.index
                    && (gateway.ip == former.ip || gateway.default_metric.is_some())
            });
            if exists && !is_replaced {
                self.gateways.push(Gateway { default_metric: None, ..former });
            }
        }
    }

    /// Returns `true` if the helper must leave `ip` alone, even if root has allowed it.
    pub(super) fn is_reserved(&self, ip: Ipv4Addr, raised_on: Option<u32>) -> bool {
        let mut others = self
            .addresses
            .iter()
            .filter(|address| !address.is_virtual(ip, raised_on));
        ip.is_unspecified()
            || others.any(|address| address.reserves(ip))
            || self.gateways.iter().any(|gateway| gateway.ip == ip)
    }

    pub(super) fn has_virtual(&self, ip: Ipv4Addr, index: u32) -> bool {
        self.addresses
            .iter()
            .any(|address| address.is_virtual(ip, Some(index)))
    }

    /// Returns the link on which `ip` may be raised, or may stay if it is raised on an interface.
    pub(super) fn link_for(
        &self,
        ip: Ipv4Addr,
        raised_on: Option<u32>,
    ) -> Result<Link, AddressState> {
        if self.is_reserved(ip, raised_on) {
            return Err(AddressState::Reserved);
        }
        if raised_on.is_some_and(|index| !self.has_virtual(ip, index)) {
            return Err(AddressState::NoNetwork);
        }

        // The computer's own address must precede the virtual one, because the first address of an
        // interface is the source of multicast. The metric prefers a cable to Wi-Fi.
        self.addresses
            .iter()
            .take_while(|address| address.ip != ip)
            .filter(|address| {
                address.covers(ip) && raised_on.is_none_or(|index| index == address.index)
            })
            .filter_map(|address| self.link_of(address))
            .min_by_key(|(metric, _)| *metric)
            .map(|(_, link)| link)
            .ok_or(AddressState::NoNetwork)
    }

    /// Returns the metric of the default route and the link, if the address's interface is usable.
    fn link_of(&self, address: &Address) -> Option<(u32, Link)> {
        let index = address.index;
        let interface = self.interfaces.iter().find(|interface| interface.index == index)?;
        let (metric, router) = self
            .gateways
            .iter()
            .filter(|gateway| gateway.index == index)
            .filter_map(|gateway| Some((gateway.default_metric?, gateway.ip)))
            .min()
            .unzip();

        let link = Link { index, mac: interface.mac, own_ip: address.ip, router };
        interface.is_usable.then_some((metric.unwrap_or(u32::MAX), link))
    }

    pub(super) fn is_own(&self, mac: Mac) -> bool {
        self.interfaces.iter().any(|interface| interface.mac == mac)
    }

    /// Returns the hardware addresses that may answer for any of `ips`. Linux answers on every
    /// interface in the same LAN, even on one without an address.
    pub(super) fn macs_for(&self, ips: &[Ipv4Addr]) -> Vec<Mac> {
        let in_subnet = self.interfaces.iter().filter(|interface| {
            let mut own = self
                .addresses
                .iter()
                .filter(|address| address.index == interface.index);
            own.any(|address| ips.iter().any(|ip| address.covers(*ip)))
        });
        let physical = self.interfaces.iter().filter(|interface| interface.is_physical);

        let mut macs = Vec::new();
        for interface in in_subnet.chain(physical) {
            if macs.len() < MAX_MACS && !macs.contains(&interface.mac) {
                macs.push(interface.mac);
            }
        }
        macs
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_with_another_purpose_are_refused() {
        for host in [0, 1, 21, 22, 255] {
            assert_eq!(home().link_for(ip(host), None), Err(AddressState::Reserved));
        }
        assert_eq!(home().link_for([10, 0, 1, 5].into(), None), Err(AddressState::NoNetwork));
    }

    #[test]
    fn best_interface_with_a_carrier_is_chosen() {
        let mut network = home();
        assert_eq!(network.link_for(ip(5), None).unwrap().index, 2);

        network.interfaces[1].is_usable = false;
        assert_eq!(network.link_for(ip(5), None).unwrap().index, 1);
    }

    #[test]
    fn raised_address_stays_only_as_the_helper_added_it() {
        let mut network = home();
        network
            .addresses
            .push(Address { index: 1, ip: ip(5), prefix: 32, is_permanent: false });
        assert_eq!(network.link_for(ip(5), Some(1)).unwrap().index, 1);
        assert_eq!(network.link_for(ip(5), None), Err(AddressState::Reserved));

        network.addresses.reverse();
        assert_eq!(network.link_for(ip(5), Some(1)), Err(AddressState::NoNetwork));

        network.addresses[0].is_permanent = true;
        assert_eq!(network.link_for(ip(5), Some(1)), Err(AddressState::Reserved));
    }

    #[test]
    fn router_stays_reserved_until_another_replaces_it() {
        let mut network = home();
        for _ in 0..2 {
            network.update(Network { gateways: Vec::new(), ..home() });
            assert!(network.is_reserved(ip(1), None));
        }

        let mut elsewhere = home();
        for gateway in &mut elsewhere.gateways {
            gateway.ip = ip(254);
        }
        network.update(elsewhere);
        assert!(!network.is_reserved(ip(1), None));
    }

    fn ip(host: u8) -> Ipv4Addr {
        Ipv4Addr::new(10, 0, 0, host)
    }

    /// Returns a computer with Wi-Fi and a cable in one subnet.
    fn home() -> Network {
        let mut network = Network::default();
        for (index, host, metric) in [(1, 21, 600), (2, 22, 100)] {
            network.interfaces.push(Interface {
                index,
                mac: [host; 6],
                is_usable: true,
                is_physical: true,
            });
            network.addresses.push(Address {
                index,
                ip: ip(host),
                prefix: 24,
                is_permanent: false,
            });
            network
                .gateways
                .push(Gateway { index, ip: ip(1), default_metric: Some(metric) });
        }
        network
    }
}
