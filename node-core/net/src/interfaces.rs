//! Network interfaces and addresses of this machine.

use std::{collections::BTreeSet, io, net::IpAddr};

use if_addrs::{IfAddr, IfOperStatus, Interface};

use super::report::InterfaceAddress;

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

/// Returns every address of this machine except loopback.
///
/// # Errors
///
/// Returns the error of the operating system.
pub(super) fn addresses() -> io::Result<Vec<InterfaceAddress>> {
    Ok(interfaces()?
        .into_iter()
        .filter(|found| !found.is_loopback())
        .map(|found| InterfaceAddress { ip: found.ip(), up: is_up(&found), interface: found.name })
        .collect())
}

/// Returns the links usable for multicast.
///
/// # Errors
///
/// Returns the error of the operating system.
pub(super) fn links() -> io::Result<Vec<MulticastLink>> {
    Ok(links_of(interfaces()?))
}

/// Lists the interfaces with each of their addresses, except link-local ones of IPv6 that are not
/// needed.
fn interfaces() -> io::Result<Vec<Interface>> {
    Ok(select(if_addrs::get_if_addrs()?))
}

/// Removes link-local addresses of IPv6, unless the machine has no others: as with a cable between
/// two computers, where no router assigns any.
fn select(mut found: Vec<Interface>) -> Vec<Interface> {
    let is_local = |found: &Interface| is_link_local(found.ip());
    let is_needed = !found.iter().any(|found| !is_local(found) && is_usable(found));
    found.retain(|found| !is_local(found) || is_needed && is_usable(found));
    found
}

/// Returns `true` if `peer` is in the network of this machine's IPv4 address `own`: neither behind
/// a router, nor at the other end of a tunnel.
#[must_use]
pub fn is_on_link(own: IpAddr, peer: IpAddr) -> bool {
    interfaces().unwrap_or_default().iter().any(|found| contains(found, own, peer))
}

fn contains(interface: &Interface, own: IpAddr, peer: IpAddr) -> bool {
    let (IfAddr::V4(address), IpAddr::V4(peer)) = (&interface.addr, peer) else { return false };
    let difference = address.ip.to_bits() ^ peer.to_bits();
    own == IpAddr::V4(address.ip)
        && !interface.is_loopback()
        && !interface.is_p2p()
        && difference & address.netmask.to_bits() == 0
}

/// Returns a link per IPv4 address, and a link per interface for IPv6. Links beyond the maximum are
/// dropped, first those with only a link-local address, typical of virtual machines and containers.
fn links_of(found: Vec<Interface>) -> Vec<MulticastLink> {
    let mut links: Vec<MulticastLink> = Vec::new();
    for found in found.into_iter().filter(is_usable) {
        let link = MulticastLink {
            ip: found.ip(),
            index: found.index.unwrap_or(0),
            interface: found.name,
        };
        let same = |known: &&mut MulticastLink| {
            known.index == link.index && known.ip.is_ipv6() && link.ip.is_ipv6()
        };
        match links.iter_mut().find(same) {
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

fn zones_of(found: &[Interface]) -> Vec<u32> {
    let local = found.iter().filter(|found| is_link_local(found.ip()) && is_usable(found));
    let zones: BTreeSet<u32> = local.filter_map(|found| found.index).collect();
    zones.into_iter().collect()
}

/// Returns `true` if the interface leads to a LAN.
pub(super) fn is_usable(found: &Interface) -> bool {
    !found.is_loopback() && !found.is_p2p() && is_up(found)
}

/// Returns `true` if the interface is up; Windows reports some interfaces as unknown.
fn is_up(found: &Interface) -> bool {
    found.is_oper_up() || (cfg!(windows) && found.oper_status == IfOperStatus::Unknown)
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

    #[test]
    fn peer_is_on_link_in_the_same_subnet_alone() {
        let lan = v4(1, [10, 0, 0, 1]);
        let is_on_link = |peer: &str| contains(&lan, lan.ip(), peer.parse().unwrap());

        assert!(is_on_link("10.0.0.7"));
        assert!(!is_on_link("10.0.1.7"), "behind a router");
        let tunnel = Interface { is_p2p: true, ..v4(2, [10, 0, 0, 1]) };
        assert!(!contains(&tunnel, tunnel.ip(), "10.0.0.7".parse().unwrap()));
    }

    #[test]
    fn link_local_address_counts_only_without_another_one() {
        let tunnel = Interface { is_p2p: true, ..v4(1, [10, 8, 0, 1]) };
        let ips = |found: &[Interface]| {
            select(found.to_vec()).iter().map(Interface::ip).collect::<Vec<_>>()
        };

        assert_eq!(ips(&[tunnel.clone(), v6(2, "fe80::1")]), [tunnel.ip(), v6(2, "fe80::1").ip()]);
        assert_eq!(ips(&[v6(2, "fe80::1"), v4(2, [10, 0, 0, 1])]), [v4(2, [10, 0, 0, 1]).ip()]);
    }

    #[test]
    fn link_local_address_may_belong_to_a_lan_without_other_addresses_of_ipv6() {
        let found = [v4(2, [10, 0, 0, 1]), v6(2, "fe80::1"), v4(4, [10, 1, 0, 1])];

        assert_eq!(zones_of(&found), [2]);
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
