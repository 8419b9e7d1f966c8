//! Parsing of typed addresses, multiaddress helpers, and selection of addresses to dial or publish.

use std::{
    net::{IpAddr, SocketAddr, SocketAddrV6},
    time::Duration,
};

use libp2p::{Multiaddr, PeerId, multiaddr::Protocol};

use super::{
    config::DEFAULT_LOBBY_PORT,
    error::DialAddressError,
    interfaces::{self, is_link_local},
    limits::{MAX_DIAL_ADDRESSES, MAX_LISTED_ADDRESSES},
};

/// Timeout of a name lookup.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Address typed by a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum TypedAddress {
    /// Multiaddress with an IP address.
    Exact(Multiaddr),
    /// Host name or IP address, and a port.
    Host(String, u16),
}

impl TypedAddress {
    /// Parses `host`, `host:port`, `[v6]:port`, an IP address, or a multiaddress.
    pub(super) fn parse(text: &str) -> Result<Self, DialAddressError> {
        let text = text.trim();
        let bad_address = || DialAddressError::BadAddress(text.to_owned());
        if text.starts_with('/') {
            return text.parse().ok().and_then(Self::from_multiaddr).ok_or_else(bad_address);
        }
        let parse_host = |host: &str, port| {
            let is_host_char = |c: char| c.is_ascii_alphanumeric() || ".-_:%".contains(c);
            let is_valid = !host.is_empty() && host.len() <= 253 && host.chars().all(is_host_char);
            is_valid.then(|| Self::Host(host.to_owned(), port)).ok_or_else(bad_address)
        };
        if let Some(rest) = text.strip_prefix('[') {
            let (ip, port) = rest.split_once(']').ok_or_else(bad_address)?;
            let port = match port.strip_prefix(':') {
                Some(port) => parse_port(port).ok_or_else(bad_address)?,
                None if port.is_empty() => DEFAULT_LOBBY_PORT,
                None => return Err(bad_address()),
            };
            return parse_host(ip, port);
        }
        match text.rsplit_once(':') {
            // Without brackets, further colons mean a bare IPv6 address. The exception is an
            // address with a zone, which may be followed by a port.
            Some((name, port)) if !name.contains(':') || name.contains('%') => {
                parse_host(name, parse_port(port).ok_or_else(bad_address)?)
            }
            Some(_) | None => parse_host(text, DEFAULT_LOBBY_PORT),
        }
    }

    fn from_multiaddr(address: Multiaddr) -> Option<Self> {
        if let Some(Protocol::Ip6zone(zone)) = address.iter().next() {
            return Some(Self::Host(format!("{}%{zone}", ip_of(&address)?), tcp_port(&address)?));
        }
        if ip_of(&address).is_some() {
            return is_tcp(&address).then_some(Self::Exact(address));
        }
        let mut parts = address.iter();
        let host = match parts.next()? {
            Protocol::Dns(host) | Protocol::Dns4(host) | Protocol::Dns6(host) => host.into_owned(),
            _ => return None,
        };
        match parts.next()? {
            Protocol::Tcp(port) => Some(Self::Host(host, port)),
            _ => None,
        }
    }

    /// Returns the multiaddresses to dial; host names are looked up.
    pub(super) async fn resolve(&self) -> Result<Vec<Multiaddr>, DialAddressError> {
        let (host, port) = match self {
            Self::Exact(address) => return Ok(vec![address.clone()]),
            Self::Host(host, port) => (host, *port),
        };
        if let Ok(ip) = host.parse::<IpAddr>() {
            let zones = if is_link_local(ip) { interfaces::zones() } else { Vec::new() };
            return Ok(multiaddrs(ip, port, &zones));
        }
        let unknown_host = || DialAddressError::UnknownHost(host.clone());
        let lookup = tokio::net::lookup_host((host.as_str(), port));
        let result = tokio::time::timeout(LOOKUP_TIMEOUT, lookup).await;
        let sockets = result.ok().and_then(Result::ok).ok_or_else(unknown_host)?;
        let addresses: Vec<_> = sockets.map(from_socket_addr).take(MAX_DIAL_ADDRESSES).collect();
        if addresses.is_empty() { Err(unknown_host()) } else { Ok(addresses) }
    }
}

/// Returns the multiaddresses of a TCP port; a link-local address yields one per interface in
/// `zones`.
fn multiaddrs(ip: IpAddr, port: u16, zones: &[u32]) -> Vec<Multiaddr> {
    match ip {
        IpAddr::V6(v6) if is_link_local(ip) => {
            let in_zone =
                |zone: &u32| from_socket_addr(SocketAddrV6::new(v6, port, 0, *zone).into());
            zones.iter().map(in_zone).collect()
        }
        IpAddr::V4(_) | IpAddr::V6(_) => vec![tcp(ip, port)],
    }
}

/// Parses a port other than 0.
fn parse_port(text: &str) -> Option<u16> {
    text.parse().ok().filter(|port| *port != 0)
}

pub(super) fn tcp(ip: IpAddr, port: u16) -> Multiaddr {
    Multiaddr::from(ip).with(Protocol::Tcp(port))
}

/// Returns the multiaddress of a TCP port, with the interface of a link-local address as zone.
pub(super) fn from_socket_addr(socket: SocketAddr) -> Multiaddr {
    let without_zone = tcp(socket.ip(), socket.port());
    match socket {
        SocketAddr::V6(v6) if v6.scope_id() != 0 => {
            let zone = Protocol::Ip6zone(v6.scope_id().to_string().into());
            std::iter::once(zone).chain(without_zone.iter()).collect()
        }
        SocketAddr::V4(_) | SocketAddr::V6(_) => without_zone,
    }
}

/// Returns the socket address of a multiaddress with a zone, as built by [`from_socket_addr`].
pub(super) fn zoned_socket_addr(address: &Multiaddr) -> Option<SocketAddr> {
    let Some(Protocol::Ip6zone(zone)) = address.iter().next() else { return None };
    let IpAddr::V6(ip) = ip_of(address)? else { return None };
    Some(SocketAddrV6::new(ip, tcp_port(address)?, 0, zone.parse().ok()?).into())
}

/// Replaces the TCP port of an address; `None` without a TCP port.
pub(super) fn with_tcp_port(address: &Multiaddr, port: u16) -> Option<Multiaddr> {
    tcp_port(address)?;
    let replace_port =
        |part| if matches!(part, Protocol::Tcp(_)) { Protocol::Tcp(port) } else { part };
    Some(address.iter().map(replace_port).collect())
}

/// Returns the IP address at the start of a multiaddress, after an optional zone.
pub(super) fn ip_of(address: &Multiaddr) -> Option<IpAddr> {
    match address.iter().find(|part| !matches!(part, Protocol::Ip6zone(_)))? {
        Protocol::Ip4(ip) => Some(ip.into()),
        Protocol::Ip6(ip) => Some(ip.into()),
        _ => None,
    }
}

pub(super) fn tcp_port(address: &Multiaddr) -> Option<u16> {
    address.iter().find_map(|part| if let Protocol::Tcp(port) = part { Some(port) } else { None })
}

pub(super) fn is_loopback(address: &Multiaddr) -> bool {
    ip_of(address).is_some_and(|ip| ip.is_loopback())
}

fn is_tcp(address: &Multiaddr) -> bool {
    address.iter().any(|part| matches!(part, Protocol::Tcp(_)))
}

/// Returns the peer id in a multiaddress.
pub(super) fn peer_in(address: &Multiaddr) -> Option<PeerId> {
    address.iter().find_map(|part| if let Protocol::P2p(peer) = part { Some(peer) } else { None })
}

/// Removes the peer id from a multiaddress.
pub(super) fn without_peer(address: &Multiaddr) -> Multiaddr {
    address.iter().filter(|part| !matches!(part, Protocol::P2p(_))).collect()
}

/// Parses the multiaddresses with an IP address, without peer ids and duplicates.
pub(super) fn parse_all(texts: &[String]) -> Vec<Multiaddr> {
    let mut addresses = Vec::new();
    for text in texts {
        if let Ok(address) = text.parse::<Multiaddr>() {
            let address = without_peer(&address);
            if ip_of(&address).is_some() && !addresses.contains(&address) {
                addresses.push(address);
            }
        }
    }
    addresses
}

/// Selects the addresses of `candidates` to dial, in their order. `own_addresses` are those that
/// this node listens on.
///
/// - TCP addresses only.
/// - Loopback addresses only if the peer may run on this machine. Otherwise they would lead to a
///   wrong node.
/// - None of `own_addresses`, because container bridges on two machines often have the same
///   address.
/// - Link-local addresses only with a zone.
pub(super) fn dialable_addresses(
    candidates: Vec<Multiaddr>,
    own_addresses: &[Multiaddr],
) -> Vec<Multiaddr> {
    let may_be_local = candidates.iter().all(is_loopback)
        || candidates.iter().any(|candidate| {
            !is_loopback(candidate)
                && own_addresses.iter().any(|address| ip_of(address) == ip_of(candidate))
        });
    let is_dialable = |address: &Multiaddr| {
        (may_be_local || !is_loopback(address))
            && !own_addresses.contains(address)
            && (!ip_of(address).is_some_and(is_link_local) || zoned_socket_addr(address).is_some())
    };
    candidates.into_iter().filter(is_tcp).filter(is_dialable).take(MAX_DIAL_ADDRESSES).collect()
}

/// Selects the listening addresses to publish: [`MAX_LISTED_ADDRESSES`] at most.
///
/// Loopback addresses are appended if `same_machine` is set or no other address exists. Link-local
/// addresses are published only if there is no better address: they lack their zone, so a peer can
/// use only their port.
pub(super) fn publishable_addresses(listening: &[Multiaddr], same_machine: bool) -> Vec<String> {
    let (loopback, external): (Vec<_>, Vec<_>) =
        listening.iter().partition(|address| is_loopback(address));
    let (link_local, routable): (Vec<_>, Vec<_>) =
        external.into_iter().partition(|address| ip_of(address).is_some_and(is_link_local));
    let mut routable = if routable.is_empty() { link_local } else { routable };
    routable.truncate(MAX_LISTED_ADDRESSES);
    let includes_loopback = same_machine || routable.is_empty();
    let loopback = loopback.into_iter().filter(|_| includes_loopback);
    routable.into_iter().chain(loopback).map(ToString::to_string).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses(texts: &[&str]) -> Vec<Multiaddr> {
        texts.iter().map(|text| text.parse().unwrap()).collect()
    }

    #[test]
    fn typed_addresses_parse_to_host_and_port() {
        let host = |host: &str, port| Ok(TypedAddress::Host(host.to_owned(), port));

        assert_eq!(TypedAddress::parse("box"), host("box", 4700));
        assert_eq!(TypedAddress::parse(" box.local:5000 "), host("box.local", 5000));
        assert_eq!(TypedAddress::parse("1.2.3.4"), host("1.2.3.4", 4700));
        assert_eq!(TypedAddress::parse("1.2.3.4:4001"), host("1.2.3.4", 4001));
        assert_eq!(TypedAddress::parse("[fe80::1]:4001"), host("fe80::1", 4001));
        assert_eq!(TypedAddress::parse("fd77::1"), host("fd77::1", 4700));
        assert_eq!(TypedAddress::parse("fe80::1"), host("fe80::1", 4700));
        assert_eq!(TypedAddress::parse("fe80::1%eth0"), host("fe80::1%eth0", 4700));
        assert_eq!(TypedAddress::parse("fe80::1%eth0:4001"), host("fe80::1%eth0", 4001));
        assert_eq!(TypedAddress::parse("/dns4/box/tcp/7"), host("box", 7));
    }

    #[test]
    fn invalid_address_is_refused() {
        for text in ["", "a b", "box:", "box:0", "box:70000", "/ip4/1.2.3.4", "/nonsense", "[::1"] {
            assert_eq!(
                TypedAddress::parse(text),
                Err(DialAddressError::BadAddress(text.to_owned())),
                "{text}"
            );
        }
    }

    #[test]
    fn loopback_of_another_machine_is_not_dialled() {
        let own_addresses = addresses(&["/ip4/10.0.0.1/tcp/4701"]);
        let peer_addresses = addresses(&["/ip4/10.0.0.2/tcp/4701", "/ip4/127.0.0.1/tcp/4701"]);

        assert_eq!(dialable_addresses(peer_addresses.clone(), &own_addresses), peer_addresses[..1]);
        let same_host_addresses = addresses(&["/ip4/10.0.0.2/tcp/5000"]);
        assert_eq!(
            dialable_addresses(peer_addresses.clone(), &same_host_addresses),
            peer_addresses
        );
        assert_eq!(
            dialable_addresses(peer_addresses[1..].to_vec(), &own_addresses),
            peer_addresses[1..]
        );
    }

    #[test]
    fn own_addresses_and_link_local_addresses_without_zone_are_not_dialled() {
        let bridge = "/ip4/172.17.0.1/tcp/4701";
        let own_addresses =
            addresses(&["/ip4/10.0.0.1/tcp/4701", bridge, "/ip4/127.0.0.1/tcp/4701"]);
        let peer_addresses = addresses(&[
            bridge,
            "/ip4/127.0.0.1/tcp/4701",
            "/ip6/fe80::2/tcp/4701",
            "/ip6zone/3/ip6/fe80::2/tcp/4701",
            "/ip4/10.0.0.2/tcp/4701",
        ]);

        assert_eq!(dialable_addresses(peer_addresses.clone(), &own_addresses), peer_addresses[3..]);
    }

    #[test]
    fn link_local_address_keeps_its_interface() {
        let socket: SocketAddr = SocketAddrV6::new("fe80::2".parse().unwrap(), 4_700, 0, 3).into();
        let address = from_socket_addr(socket);

        assert_eq!(address.to_string(), "/ip6zone/3/ip6/fe80::2/tcp/4700");
        assert_eq!(
            (zoned_socket_addr(&address), ip_of(&address)),
            (Some(socket), Some(socket.ip()))
        );
        assert_eq!(multiaddrs(socket.ip(), 4_700, &[3]), [address]);
        let typed = TypedAddress::parse("/ip6zone/eth0/ip6/fe80::2/tcp/7");
        assert_eq!(typed, Ok(TypedAddress::Host("fe80::2%eth0".to_owned(), 7)));
    }

    #[test]
    fn loopback_is_announced_last_and_only_where_usable() {
        let listening = addresses(&["/ip4/127.0.0.1/tcp/1", "/ip4/10.0.0.2/tcp/1"]);

        assert_eq!(
            publishable_addresses(&listening, true),
            ["/ip4/10.0.0.2/tcp/1", "/ip4/127.0.0.1/tcp/1"]
        );
        assert_eq!(publishable_addresses(&listening, false), ["/ip4/10.0.0.2/tcp/1"]);
        assert_eq!(publishable_addresses(&listening[..1], false), ["/ip4/127.0.0.1/tcp/1"]);
    }

    /// Truncation is harmless: a dialer needs only the port from the list, and takes the IP address
    /// from the node's beacon.
    #[test]
    fn list_of_many_addresses_is_bounded() {
        let tcp = (0..100).map(|n| format!("/ip4/172.17.{n}.1/tcp/4701"));
        let listening: Vec<_> = tcp.map(|text| text.parse().unwrap()).collect();

        assert_eq!(publishable_addresses(&listening, false).len(), MAX_LISTED_ADDRESSES);
    }
}
