//! Network interfaces and addresses of this machine.
//!
//! Discovery uses this module to find the links on which it can multicast, and the listeners use it
//! to tell a peer on the local network from a peer on the internet. Nothing is cached, so a change
//! of network takes effect at once.
//!
//! A *virtual address* moves between computers, so it says nothing about this one. It is recognised
//! by its form, a /32 with a lifetime inside the subnet of another address of its interface,
//! because it may already be raised when the node starts. A user's own alias has no lifetime.

use std::{collections::BTreeSet, io, net::IpAddr};

use if_addrs::{IfAddr, IfOperStatus, Interface};

use super::diagnostics::InterfaceAddress;

/// Interface and address family usable for multicast.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct MulticastLink {
    pub(super) interface: String,
    pub(super) index: u32,
    /// Address of the interface; for IPv6 preferably not link-local.
    pub(super) ip: IpAddr,
}

/// Maximum number of links.
const MAX_LINKS: usize = 64;

/// Returns every address of this machine except loopback and virtual addresses.
///
/// # Errors
///
/// Returns the error of the operating system.
pub(super) fn addresses() -> io::Result<Vec<InterfaceAddress>> {
    Ok(interfaces()?
        .into_iter()
        .filter(|interface| !interface.is_loopback())
        .map(|interface| InterfaceAddress {
            ip: interface.ip(),
            up: is_up(&interface),
            interface: interface.name,
        })
        .collect())
}

/// Returns the IPv4 addresses of this machine, including those of VPN interfaces. Loopback and
/// virtual addresses are left out.
#[must_use]
pub fn ipv4_addresses() -> Vec<IpAddr> {
    let addresses = addresses().unwrap_or_default();
    addresses
        .iter()
        .map(|address| address.ip)
        .filter(IpAddr::is_ipv4)
        .collect()
}

/// Returns the IPv4 addresses at which other devices reach only this machine. The bridges of
/// container engines are left out, because every machine has the same addresses there.
#[must_use]
pub fn lan_addresses() -> Vec<IpAddr> {
    let addresses = addresses().unwrap_or_default();
    addresses
        .iter()
        .filter(|address| address.ip.is_ipv4() && !is_engine_bridge(&address.interface))
        .map(|address| address.ip)
        .collect()
}

/// Returns `true` for the names that Docker and Podman give their bridges.
fn is_engine_bridge(interface: &str) -> bool {
    // Docker appends the network's id. A name such as `br-lan` is a bridge of the user.
    let has_network_id = interface
        .strip_prefix("br-")
        .is_some_and(|id| id.len() == 12 && id.chars().all(|c| c.is_ascii_hexdigit()));
    has_network_id
        || ["docker", "podman", "cni-"]
            .iter()
            .any(|name| interface.starts_with(name))
}

/// Returns the links usable for multicast.
///
/// # Errors
///
/// Returns the error of the operating system.
pub(super) fn links() -> io::Result<Vec<MulticastLink>> {
    Ok(links_of(interfaces()?))
}

/// Lists the interfaces, with one entry per address. Virtual addresses and unneeded link-local
/// addresses are left out.
fn interfaces() -> io::Result<Vec<Interface>> {
    Ok(without_unneeded_link_local(without_virtual(&if_addrs::get_if_addrs()?, is_alias)))
}

/// Lists the addresses that define a subnet, which leaves out virtual addresses and aliases alike.
/// This runs for each client of the gateway, and saves the queries that tell the two apart.
pub(super) fn subnet_interfaces() -> Vec<Interface> {
    without_virtual(&if_addrs::get_if_addrs().unwrap_or_default(), |_| false)
}

fn without_virtual(all: &[Interface], is_alias: impl Fn(IpAddr) -> bool) -> Vec<Interface> {
    all.iter()
        .filter(|entry| covering_address(all, entry.ip()).is_none() || is_alias(entry.ip()))
        .cloned()
        .collect()
}

/// Returns `true` if `ip` is a virtual address that this machine holds.
pub(super) fn is_virtual(ip: IpAddr) -> bool {
    cfg!(target_os = "linux")
        && ip.is_ipv4()
        && covering_address(&if_addrs::get_if_addrs().unwrap_or_default(), ip).is_some()
        && !is_alias(ip)
}

/// Returns `true` if the /32 `ip` is the user's own. If the kernel does not say, it counts as such.
#[cfg(target_os = "linux")]
fn is_alias(ip: IpAddr) -> bool {
    super::permanent_addresses::contains(ip).unwrap_or(true)
}

/// Returns `true`, because only Linux holds virtual addresses.
#[cfg(not(target_os = "linux"))]
fn is_alias(_: IpAddr) -> bool {
    true
}

/// Returns the machine's own address in the subnet of `ip`; `None` unless `ip` is a /32.
fn covering_address(all: &[Interface], ip: IpAddr) -> Option<IpAddr> {
    let is_single = |entry: &Interface| matches!(&entry.addr, IfAddr::V4(v4) if v4.prefixlen == 32);
    let single = all.iter().find(|entry| entry.ip() == ip && is_single(entry))?;

    all.iter()
        .find(|entry| entry.index == single.index && !is_single(entry) && is_in_subnet(entry, ip))
        .map(Interface::ip)
}

/// Removes the link-local IPv6 addresses, unless the machine has no other usable address. That
/// happens with a direct cable between two computers, where no router assigns addresses.
fn without_unneeded_link_local(mut interfaces: Vec<Interface>) -> Vec<Interface> {
    let has_other_address = interfaces
        .iter()
        .any(|interface| !is_link_local(interface.ip()) && is_usable(interface));

    if has_other_address {
        interfaces.retain(|interface| !is_link_local(interface.ip()));
    } else {
        interfaces.retain(|interface| !is_link_local(interface.ip()) || is_usable(interface));
    }

    interfaces
}

/// Returns `true` if `peer` is on the same LAN as this machine's IPv4 address `own_ip`, and so is
/// neither behind a router nor at the other end of a VPN. `own_ip` may be a virtual address.
#[must_use]
pub fn is_on_link(own_ip: IpAddr, peer: IpAddr) -> bool {
    is_on_link_of(&if_addrs::get_if_addrs().unwrap_or_default(), own_ip, peer)
}

fn is_on_link_of(all: &[Interface], own_ip: IpAddr, peer: IpAddr) -> bool {
    let own_ip = covering_address(all, own_ip).unwrap_or(own_ip);
    all.iter().any(|interface| contains(interface, own_ip, peer))
}

/// Returns `true` if `interface` is a LAN interface with `own_ip`, and its subnet contains `peer`.
fn contains(interface: &Interface, own_ip: IpAddr, peer: IpAddr) -> bool {
    let (IfAddr::V4(address), IpAddr::V4(peer)) = (&interface.addr, peer) else {
        return false;
    };
    if own_ip != IpAddr::V4(address.ip) || interface.is_loopback() || interface.is_p2p() {
        return false;
    }

    let netmask = address.netmask.to_bits();
    (address.ip.to_bits() & netmask) == (peer.to_bits() & netmask)
}

/// Returns `true` if `peer` is a private address, or lies in a subnet of this machine.
pub(super) fn is_local(peer: IpAddr) -> bool {
    let peer = peer.to_canonical();
    if is_private(peer) {
        return true;
    }

    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    interfaces.iter().any(|interface| is_in_subnet(interface, peer))
}

/// Returns `true` for addresses that the internet does not route: loopback, link-local, private
/// (RFC 1918, RFC 4193), and the shared range that overlay networks use (RFC 6598).
fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => {
            let is_shared = matches!(ip.octets(), [100, 64..=127, _, _]);
            ip.is_loopback() || ip.is_link_local() || ip.is_private() || is_shared
        }
        IpAddr::V6(ip) => ip.is_loopback() || ip.is_unicast_link_local() || ip.is_unique_local(),
    }
}

/// Returns `true` if `peer` is in the subnet of an interface. A prefix of length 0 matches nothing.
pub(super) fn is_in_subnet(interface: &Interface, peer: IpAddr) -> bool {
    let (common_bits, prefix_len) = match (&interface.addr, peer) {
        (IfAddr::V4(own), IpAddr::V4(peer)) => {
            ((own.ip.to_bits() ^ peer.to_bits()).leading_zeros(), own.prefixlen)
        }
        (IfAddr::V6(own), IpAddr::V6(peer)) => {
            ((own.ip.to_bits() ^ peer.to_bits()).leading_zeros(), own.prefixlen)
        }
        (IfAddr::V4(_), IpAddr::V6(_)) | (IfAddr::V6(_), IpAddr::V4(_)) => return false,
    };

    prefix_len > 0 && common_bits >= u32::from(prefix_len)
}

/// Returns one link for each IPv4 address, and one for each interface with IPv6. If there are too
/// many, those with only a link-local address are dropped first, because they typically belong to
/// virtual machines and containers.
fn links_of(interfaces: Vec<Interface>) -> Vec<MulticastLink> {
    let mut links: Vec<MulticastLink> = Vec::new();
    for interface in interfaces.into_iter().filter(is_usable) {
        let link = MulticastLink {
            ip: interface.ip(),
            index: interface.index.unwrap_or(0),
            interface: interface.name,
        };

        if link.ip.is_ipv4() {
            links.push(link);
            continue;
        }

        // One IPv6 address per interface is enough, preferably one that is not link-local.
        match links
            .iter_mut()
            .find(|known| known.index == link.index && known.ip.is_ipv6())
        {
            Some(known) if is_link_local(known.ip) => *known = link,
            Some(_) => {}
            None => links.push(link),
        }
    }

    links.sort_by_key(|link| is_link_local(link.ip));
    links.truncate(MAX_LINKS);
    links
}

/// Returns the indices of the interfaces that a link-local address may belong to.
pub(super) fn zones() -> Vec<u32> {
    zones_of(&if_addrs::get_if_addrs().unwrap_or_default())
}

fn zones_of(interfaces: &[Interface]) -> Vec<u32> {
    let zones: BTreeSet<u32> = interfaces
        .iter()
        .filter(|interface| is_link_local(interface.ip()) && is_usable(interface))
        .filter_map(|interface| interface.index)
        .collect();
    zones.into_iter().collect()
}

/// Returns `true` if the interface leads to a LAN.
pub(super) fn is_usable(interface: &Interface) -> bool {
    !interface.is_loopback() && !interface.is_p2p() && is_up(interface)
}

/// Returns `true` if the interface is up; Windows reports some interfaces as unknown.
fn is_up(interface: &Interface) -> bool {
    interface.is_oper_up() || (cfg!(windows) && interface.oper_status == IfOperStatus::Unknown)
}

/// Returns `true` for addresses valid on a single interface only (RFC 4291, section 2.5.6).
pub(super) fn is_link_local(ip: IpAddr) -> bool {
    matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local())
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::net::{Ipv4Addr, Ipv6Addr};

    use if_addrs::{Ifv4Addr, Ifv6Addr};

    use super::*;

    fn interface(index: u32, addr: IfAddr) -> Interface {
        let oper_status = IfOperStatus::Up;
        Interface {
            name: format!("if{index}"),
            addr,
            index: Some(index),
            oper_status,
            is_p2p: false,
            mac_addr: None,
        }
    }

    fn v4(index: u32, ip: [u8; 4]) -> Interface {
        let ip = Ipv4Addr::from(ip);
        let netmask = Ipv4Addr::new(255, 255, 255, 0);
        interface(index, IfAddr::V4(Ifv4Addr { ip, netmask, prefixlen: 24, broadcast: None }))
    }

    fn v6(index: u32, ip: &str) -> Interface {
        let ip = ip.parse().unwrap();
        let netmask = Ipv6Addr::UNSPECIFIED;
        interface(index, IfAddr::V6(Ifv6Addr { ip, netmask, prefixlen: 64, broadcast: None }))
    }

    fn single(index: u32, ip: [u8; 4]) -> Interface {
        let (ip, netmask) = (Ipv4Addr::from(ip), Ipv4Addr::BROADCAST);
        interface(index, IfAddr::V4(Ifv4Addr { ip, netmask, prefixlen: 32, broadcast: None }))
    }

    #[test]
    fn single_address_is_virtual_only_inside_a_subnet_of_its_interface() {
        let all = [
            single(1, [10, 0, 0, 200]),
            v4(1, [10, 0, 0, 1]),
            single(1, [198, 51, 100, 1]),
            single(2, [10, 0, 0, 9]),
        ];

        assert_eq!(without_virtual(&all, |_| false), all[1..]);
        assert_eq!(without_virtual(&all, |_| true), all, "a permanent alias stays");
    }

    #[test]
    fn neighbour_is_on_link_at_a_virtual_address() {
        let all = [v4(1, [10, 0, 0, 1]), single(1, [10, 0, 0, 200])];

        assert!(is_on_link_of(&all, all[1].ip(), [10, 0, 0, 7].into()));
        assert!(!is_on_link_of(&all, all[1].ip(), [10, 0, 1, 7].into()));
    }

    #[test]
    fn peer_is_on_link_only_in_the_same_subnet() {
        let lan = v4(1, [10, 0, 0, 1]);
        let is_on_link = |peer: &str| contains(&lan, lan.ip(), peer.parse().unwrap());

        assert!(is_on_link("10.0.0.7"));
        assert!(!is_on_link("10.0.1.7"), "behind a router");
        let tunnel = Interface { is_p2p: true, ..v4(2, [10, 0, 0, 1]) };
        assert!(!contains(&tunnel, tunnel.ip(), "10.0.0.7".parse().unwrap()));
    }

    #[test]
    fn public_address_is_local_only_in_a_subnet_of_this_machine() {
        let interfaces = [v4(1, [198, 51, 100, 1]), v6(1, "2001:db8:1::1")];
        let is_neighbour = |peer: &str| {
            interfaces
                .iter()
                .any(|interface| is_in_subnet(interface, peer.parse().unwrap()))
        };

        assert!(is_neighbour("198.51.100.7") && is_neighbour("2001:db8:1::7"));
        assert!(!is_neighbour("198.51.101.7") && !is_neighbour("2001:db8:2::7"));
    }

    #[test]
    fn link_local_address_is_used_only_without_other_addresses() {
        let tunnel = Interface { is_p2p: true, ..v4(1, [10, 8, 0, 1]) };
        let ips = |interfaces: &[Interface]| {
            without_unneeded_link_local(interfaces.to_vec())
                .iter()
                .map(Interface::ip)
                .collect::<Vec<_>>()
        };

        assert_eq!(ips(&[tunnel.clone(), v6(2, "fe80::1")]), [tunnel.ip(), v6(2, "fe80::1").ip()]);
        assert_eq!(ips(&[v6(2, "fe80::1"), v4(2, [10, 0, 0, 1])]), [v4(2, [10, 0, 0, 1]).ip()]);
    }

    #[test]
    fn interface_with_ipv4_and_a_link_local_address_is_a_zone() {
        let interfaces = [v4(2, [10, 0, 0, 1]), v6(2, "fe80::1"), v4(4, [10, 1, 0, 1])];

        assert_eq!(zones_of(&interfaces), [2]);
    }

    #[test]
    fn lan_interface_is_used_among_any_number_of_others() {
        let containers = (10..200).map(|index| v6(index, &format!("fe80::{index}")));
        let lan = [v4(1, [10, 0, 0, 1]), v6(2, "fe80::1"), v6(2, "fd77::1"), v6(2, "fd78::1")];

        let links = links_of(containers.chain(lan).collect());

        assert_eq!(links.len(), MAX_LINKS);
        let first: Vec<_> = links.iter().take(3).map(|link| (link.index, link.ip)).collect();
        assert_eq!(first[..2], [(1, [10, 0, 0, 1].into()), (2, "fd77::1".parse().unwrap())]);
        assert!(is_link_local(first[2].1));
    }
}
