//! Local networks of this machine, each with the hardware address of its router.
//!
//! A portable computer uses them to tell its home networks from foreign ones. The address range
//! alone would not do, because many networks use the same private range.

use std::{
    fs,
    net::{IpAddr, Ipv4Addr},
};

use covey_types::network::NetworkId;
use if_addrs::{IfAddr, Interface};

use super::{
    interfaces::{self, is_usable},
    uplink::{default_gateway, is_guest_bridge, parse_mac},
};

/// Returns the networks with a default gateway. If there are none, returns all networks except
/// those of containers and virtual machines, which are the same wherever the computer is.
///
/// This only reads the system's tables, and sends no packets. A network is therefore missing until
/// the system has learned its router's hardware address, at the latest during the next
/// `probe_uplink`. Routers are found only on Linux.
#[must_use]
pub fn local_networks() -> Vec<NetworkId> {
    let interfaces = interfaces::subnet_interfaces();
    let routes = fs::read_to_string("/proc/net/route").unwrap_or_default();
    let neighbours = fs::read_to_string("/proc/net/arp").unwrap_or_default();

    networks_of(&interfaces, &routes, &neighbours)
}

/// Returns `true` if `peer` is the address of a container or a virtual machine of this computer.
#[must_use]
pub fn is_guest(peer: IpAddr) -> bool {
    // A foreign network may overlap with a bridge. As in routing, the longest prefix decides.
    interfaces::subnet_interfaces()
        .iter()
        .filter(|interface| interfaces::is_in_subnet(interface, peer))
        .max_by_key(|interface| {
            let prefix_len = match &interface.addr {
                IfAddr::V4(address) => address.prefixlen,
                IfAddr::V6(address) => address.prefixlen,
            };
            (prefix_len, !is_guest_bridge(&interface.name))
        })
        .is_some_and(|interface| is_guest_bridge(&interface.name))
}

/// Returns this computer's address and the prefix length on each bridge to its containers and
/// virtual machines. A bridge with a default gateway leads to the LAN, whatever its name.
#[must_use]
pub fn guest_bridges() -> Vec<(Ipv4Addr, u8)> {
    let routes = fs::read_to_string("/proc/net/route").unwrap_or_default();

    let mut bridges = Vec::new();
    for interface in interfaces::subnet_interfaces() {
        if let IfAddr::V4(address) = &interface.addr
            && is_guest_bridge(&interface.name)
            && default_gateway(&routes, |name| name == interface.name).is_none()
        {
            bridges.push((address.ip, address.prefixlen));
        }
    }

    bridges
}

/// Derives the networks from the interfaces and the text of the routing and ARP tables.
fn networks_of(interfaces: &[Interface], routes: &str, neighbours: &str) -> Vec<NetworkId> {
    let mut has_gateway = false;
    let mut routed_networks = Vec::new();
    let mut unrouted_networks = Vec::new();

    for interface in interfaces.iter().filter(|interface| is_usable(interface)) {
        let IfAddr::V4(address) = &interface.addr else { continue };
        let name = interface.name.as_str();

        if let Some(gateway) = default_gateway(routes, |route_interface| route_interface == name) {
            has_gateway = true;
            if let Some(mac) = last_mac_of(neighbours, name, gateway) {
                routed_networks.push(NetworkId::new(address.ip, address.prefixlen, Some(mac)));
            }
        } else if !address.ip.is_link_local() && !is_guest_bridge(name) {
            let router_mac = None;
            unrouted_networks.push(NetworkId::new(address.ip, address.prefixlen, router_mac));
        }
    }

    let mut networks = if has_gateway {
        routed_networks
    } else {
        unrouted_networks
    };
    networks.sort();
    networks.dedup();
    networks
}

/// Returns the last known hardware address of a neighbour, from the text of `/proc/net/arp`.
///
/// Unconfirmed entries count too, so that a network is still recognised while its router restarts.
/// They cannot stem from another network, because the system drops them when the link goes down.
fn last_mac_of(neighbours: &str, interface: &str, ip: Ipv4Addr) -> Option<[u8; 6]> {
    for line in neighbours.lines() {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let &[address, _, _, hardware, _, name] = fields.as_slice() else {
            continue;
        };
        if name != interface || address.parse() != Ok(ip) {
            continue;
        }

        // An entry that was never resolved has an address of zeros.
        if let Some(mac) = parse_mac(hardware)
            && mac != [0; 6]
        {
            return Some(mac);
        }
    }

    None
}

#[cfg(test)]
#[cfg(all(unix, target_endian = "little"))]
mod tests {
    use if_addrs::{IfOperStatus, Ifv4Addr};

    use super::*;

    const ROUTES: &str = "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\n\
        wlan0\t00000000\t0101A8C0\t0003\t0\t0\t600\t00000000\t0\n\
        wlan0\t0001A8C0\t00000000\t0001\t0\t0\t600\t00FFFFFF\t0\n";

    #[test]
    fn network_is_known_by_its_subnet_and_its_router() {
        let neighbours = "IP address  HW type  Flags  HW address  Mask  Device\n\
            192.168.1.7  0x1  0x2  00:00:00:00:00:07  *  wlan0\n\
            192.168.1.1  0x1  0x2  3c:a6:2f:00:00:01  *  wlan0\n";

        let networks = networks_of(&laptop(), ROUTES, neighbours);

        let names: Vec<_> = networks.iter().map(ToString::to_string).collect();
        assert_eq!(names, ["192.168.1.0/24, router 3c:a6:2f:00:00:01"]);
    }

    #[test]
    fn network_is_unknown_until_its_router_is_resolved() {
        let neighbours = "192.168.1.1  0x1  0x0  00:00:00:00:00:00  *  wlan0\n";

        let networks = networks_of(&laptop(), ROUTES, neighbours);

        assert_eq!(networks, []);
    }

    #[test]
    fn container_bridge_is_not_a_network() {
        let networks = networks_of(&laptop(), "", "");

        assert_eq!(networks, [NetworkId::new([192, 168, 1, 0].into(), 24, None)]);
    }

    fn laptop() -> [Interface; 2] {
        [("docker0", [172, 17, 0, 1]), ("wlan0", [192, 168, 1, 20])].map(|(name, ip)| {
            let ip = Ipv4Addr::from(ip);
            let netmask = Ipv4Addr::new(255, 255, 255, 0);
            Interface {
                name: name.to_owned(),
                addr: IfAddr::V4(Ifv4Addr { ip, netmask, prefixlen: 24, broadcast: None }),
                index: None,
                oper_status: IfOperStatus::Up,
                is_p2p: false,
                mac_addr: None,
            }
        })
    }
}
