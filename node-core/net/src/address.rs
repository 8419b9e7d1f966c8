//! Parses addresses that users enter, and selects the addresses to dial or publish.
//!
//! A *multiaddress* is libp2p's form of an address, such as `/ip4/192.168.1.5/tcp/4000`. A
//! link-local IPv6 address also needs a *zone*, the local interface through which it is reached.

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
/// Longest host name that DNS permits, in bytes.
const MAX_HOST_LENGTH: usize = 253;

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
        let parsed = if text.starts_with('/') {
            text.parse().ok().and_then(Self::from_multiaddr)
        } else {
            Self::from_host_and_port(text)
        };

        parsed.ok_or_else(|| DialAddressError::BadAddress(text.to_owned()))
    }

    fn from_host_and_port(text: &str) -> Option<Self> {
        let (host, port) = split_host_and_port(text)?;
        let has_valid_chars =
            host.chars().all(|c| c.is_ascii_alphanumeric() || ".-_:%".contains(c));
        if host.is_empty() || host.len() > MAX_HOST_LENGTH || !has_valid_chars {
            return None;
        }

        Some(Self::Host(host.to_owned(), port))
    }

    fn from_multiaddr(address: Multiaddr) -> Option<Self> {
        if let Some(Protocol::Ip6zone(zone)) = address.iter().next() {
            return Some(Self::Host(format!("{}%{zone}", ip_of(&address)?), tcp_port(&address)?));
        }
        if ip_of(&address).is_some() {
            return if is_tcp(&address) {
                Some(Self::Exact(address))
            } else {
                None
            };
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
            // The user gave no zone, so a link-local address is tried on every interface.
            let zones = if is_link_local(ip) {
                interfaces::zones()
            } else {
                Vec::new()
            };
            return Ok(multiaddrs(ip, port, &zones));
        }

        let lookup = tokio::net::lookup_host((host.as_str(), port));
        let addresses: Vec<_> = match tokio::time::timeout(LOOKUP_TIMEOUT, lookup).await {
            Ok(Ok(sockets)) => sockets.map(from_socket_addr).take(MAX_DIAL_ADDRESSES).collect(),
            _ => Vec::new(),
        };
        if addresses.is_empty() {
            return Err(DialAddressError::UnknownHost(host.clone()));
        }

        Ok(addresses)
    }
}

/// Splits off the port, which defaults to the lobby's. Returns `None` if the text is malformed.
fn split_host_and_port(text: &str) -> Option<(&str, u16)> {
    if let Some(rest) = text.strip_prefix('[') {
        let (ip, suffix) = rest.split_once(']')?;
        if suffix.is_empty() {
            return Some((ip, DEFAULT_LOBBY_PORT));
        }
        return Some((ip, parse_port(suffix.strip_prefix(':')?)?));
    }

    match text.rsplit_once(':') {
        // Without brackets, further colons mean a bare IPv6 address. The exception is an address
        // with a zone, which may be followed by a port.
        Some((host, port)) if !host.contains(':') || host.contains('%') => {
            Some((host, parse_port(port)?))
        }
        _ => Some((text, DEFAULT_LOBBY_PORT)),
    }
}

/// Returns the multiaddresses of a TCP port; a link-local address yields one per interface in
/// `zones`.
fn multiaddrs(ip: IpAddr, port: u16, zones: &[u32]) -> Vec<Multiaddr> {
    let flow_info = 0;
    match ip {
        IpAddr::V6(v6) if is_link_local(ip) => zones
            .iter()
            .map(|zone| from_socket_addr(SocketAddrV6::new(v6, port, flow_info, *zone).into()))
            .collect(),
        _ => vec![tcp(ip, port)],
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
        _ => without_zone,
    }
}

/// Returns the socket address of a multiaddress with a zone, as built by [`from_socket_addr`].
pub(super) fn zoned_socket_addr(address: &Multiaddr) -> Option<SocketAddr> {
    let Some(Protocol::Ip6zone(zone)) = address.iter().next() else {
        return None;
    };
    let IpAddr::V6(ip) = ip_of(address)? else { return None };
    let flow_info = 0;
    Some(SocketAddrV6::new(ip, tcp_port(address)?, flow_info, zone.parse().ok()?).into())
}

/// Replaces the TCP port of an address; `None` without a TCP port.
pub(super) fn with_tcp_port(address: &Multiaddr, port: u16) -> Option<Multiaddr> {
    if !is_tcp(address) {
        return None;
    }

    let parts = address.iter().map(|part| match part {
        Protocol::Tcp(_) => Protocol::Tcp(port),
        other => other,
    });
    Some(parts.collect())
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
    address.iter().find_map(|part| {
        if let Protocol::Tcp(port) = part {
            Some(port)
        } else {
            None
        }
    })
}

pub(super) fn is_loopback(address: &Multiaddr) -> bool {
    ip_of(address).is_some_and(|ip| ip.is_loopback())
}

fn is_tcp(address: &Multiaddr) -> bool {
    address.iter().any(|part| matches!(part, Protocol::Tcp(_)))
}

/// Returns the peer id in a multiaddress.
pub(super) fn peer_in(address: &Multiaddr) -> Option<PeerId> {
    address.iter().find_map(|part| {
        if let Protocol::P2p(peer) = part {
            Some(peer)
        } else {
            None
        }
    })
}

/// Removes the peer id from a multiaddress.
pub(super) fn without_peer(address: &Multiaddr) -> Multiaddr {
    address
        .iter()
        .filter(|part| !matches!(part, Protocol::P2p(_)))
        .collect()
}

/// Parses multiaddresses and strips their peer ids. Skips duplicates, malformed texts, and
/// addresses without an IP address.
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
    let may_be_local = may_be_on_this_machine(&candidates, own_addresses);

    candidates
        .into_iter()
        .filter(is_tcp)
        .filter(|address| may_be_local || !is_loopback(address))
        .filter(|address| !own_addresses.contains(address))
        .filter(|address| !has_link_local_ip(address) || zoned_socket_addr(address).is_some())
        .take(MAX_DIAL_ADDRESSES)
        .collect()
}

/// Returns `true` if a peer has only loopback addresses, or has a non-loopback IP address that this
/// node has too.
fn may_be_on_this_machine(peer_addresses: &[Multiaddr], own_addresses: &[Multiaddr]) -> bool {
    if peer_addresses.iter().all(is_loopback) {
        return true;
    }

    peer_addresses
        .iter()
        .filter(|address| !is_loopback(address))
        .any(|address| own_addresses.iter().any(|own| ip_of(own) == ip_of(address)))
}

fn has_link_local_ip(address: &Multiaddr) -> bool {
    ip_of(address).is_some_and(is_link_local)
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
        external.into_iter().partition(|address| has_link_local_ip(address));

    let mut published = if routable.is_empty() { link_local } else { routable };
    published.truncate(MAX_LISTED_ADDRESSES);
    if same_machine || published.is_empty() {
        published.extend(loopback);
    }

    published.into_iter().map(ToString::to_string).collect()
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
