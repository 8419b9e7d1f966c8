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
    limits::{LISTED_ADDRESSES, MAX_DIAL_ADDRESSES},
};

/// Timeout of a name lookup.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Address typed by a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Typed {
    /// Multiaddress with an IP address.
    Exact(Multiaddr),
    /// Host name or IP address, and a port.
    Host(String, u16),
}

impl Typed {
    /// Parses `host`, `host:port`, `[v6]:port`, an IP address, or a multiaddress.
    pub(super) fn parse(text: &str) -> Result<Self, DialAddressError> {
        let text = text.trim();
        let bad = || DialAddressError::BadAddress(text.to_owned());
        if text.starts_with('/') {
            return text.parse().ok().and_then(Self::from_multiaddr).ok_or_else(bad);
        }
        let host = |host: &str, port| {
            let plain = |c: char| c.is_ascii_alphanumeric() || ".-_:%".contains(c);
            let fits = !host.is_empty() && host.len() <= 253 && host.chars().all(plain);
            fits.then(|| Self::Host(host.to_owned(), port)).ok_or_else(bad)
        };
        if let Some(rest) = text.strip_prefix('[') {
            let (ip, port) = rest.split_once(']').ok_or_else(bad)?;
            let port = match port.strip_prefix(':') {
                Some(port) => parse_port(port).ok_or_else(bad)?,
                None if port.is_empty() => DEFAULT_LOBBY_PORT,
                None => return Err(bad()),
            };
            return host(ip, port);
        }
        match text.rsplit_once(':') {
            // Further colons without brackets mean a bare IPv6 address, unless a zone precedes the
            // port.
            Some((name, port)) if !name.contains(':') || name.contains('%') => {
                host(name, parse_port(port).ok_or_else(bad)?)
            }
            Some(_) | None => host(text, DEFAULT_LOBBY_PORT),
        }
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "libp2p knows some forty protocols")]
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
        let unknown = || DialAddressError::UnknownHost(host.clone());
        let lookup = tokio::net::lookup_host((host.as_str(), port));
        let found = tokio::time::timeout(LOOKUP_TIMEOUT, lookup).await;
        let found = found.ok().and_then(Result::ok).ok_or_else(unknown)?;
        let found: Vec<_> = found.map(tcp_at).take(MAX_DIAL_ADDRESSES).collect();
        if found.is_empty() { Err(unknown()) } else { Ok(found) }
    }
}

/// Returns the multiaddresses of a TCP port; a link-local address yields one per interface in
/// `zones`.
fn multiaddrs(ip: IpAddr, port: u16, zones: &[u32]) -> Vec<Multiaddr> {
    match ip {
        IpAddr::V6(v6) if is_link_local(ip) => {
            let at = |zone: &u32| tcp_at(SocketAddrV6::new(v6, port, 0, *zone).into());
            zones.iter().map(at).collect()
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
pub(super) fn tcp_at(at: SocketAddr) -> Multiaddr {
    let plain = tcp(at.ip(), at.port());
    match at {
        SocketAddr::V6(v6) if v6.scope_id() != 0 => {
            let zone = Protocol::Ip6zone(v6.scope_id().to_string().into());
            std::iter::once(zone).chain(plain.iter()).collect()
        }
        SocketAddr::V4(_) | SocketAddr::V6(_) => plain,
    }
}

/// Returns the socket address of a multiaddress with a zone, as built by [`tcp_at`].
pub(super) fn zoned(address: &Multiaddr) -> Option<SocketAddr> {
    let Some(Protocol::Ip6zone(zone)) = address.iter().next() else { return None };
    let IpAddr::V6(ip) = ip_of(address)? else { return None };
    Some(SocketAddrV6::new(ip, tcp_port(address)?, 0, zone.parse().ok()?).into())
}

/// Replaces the TCP port of an address; `None` without a TCP port.
pub(super) fn with_tcp_port(address: &Multiaddr, port: u16) -> Option<Multiaddr> {
    tcp_port(address)?;
    let other = |part| if matches!(part, Protocol::Tcp(_)) { Protocol::Tcp(port) } else { part };
    Some(address.iter().map(other).collect())
}

/// Returns the IP address at the start of a multiaddress, after an optional zone.
#[expect(clippy::wildcard_enum_match_arm, reason = "libp2p knows some forty protocols")]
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

/// Selects the addresses of `candidates` to dial, in their order.
///
/// - TCP addresses only.
/// - Loopback addresses only if the peer may run on this machine; elsewhere they lead to a wrong
///   node.
/// - No address that this node listens on, as the bridges of two machines share an address.
/// - Link-local addresses only with a zone.
pub(super) fn dialable_addresses(candidates: Vec<Multiaddr>, own: &[Multiaddr]) -> Vec<Multiaddr> {
    let here = candidates.iter().all(is_loopback)
        || candidates.iter().any(|candidate| {
            !is_loopback(candidate) && own.iter().any(|own| ip_of(own) == ip_of(candidate))
        });
    let leads_there = |address: &Multiaddr| {
        (here || !is_loopback(address))
            && !own.contains(address)
            && (!ip_of(address).is_some_and(is_link_local) || zoned(address).is_some())
    };
    candidates.into_iter().filter(is_tcp).filter(leads_there).take(MAX_DIAL_ADDRESSES).collect()
}

/// Selects the listening addresses to publish: [`LISTED_ADDRESSES`] at most.
///
/// Loopback addresses follow if `same_machine` is set or no other address exists. Link-local
/// addresses lack their zone and serve for their port only, without any better address.
pub(super) fn publishable_addresses(listening: &[Multiaddr], same_machine: bool) -> Vec<String> {
    let (here, others): (Vec<_>, Vec<_>) =
        listening.iter().partition(|address| is_loopback(address));
    let (local, reachable): (Vec<_>, Vec<_>) =
        others.into_iter().partition(|address| ip_of(address).is_some_and(is_link_local));
    let mut reachable = if reachable.is_empty() { local } else { reachable };
    reachable.truncate(LISTED_ADDRESSES);
    let tell_here = same_machine || reachable.is_empty();
    let here = here.into_iter().filter(|_| tell_here);
    reachable.into_iter().chain(here).map(ToString::to_string).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses(texts: &[&str]) -> Vec<Multiaddr> {
        texts.iter().map(|text| text.parse().unwrap()).collect()
    }

    #[test]
    fn typed_forms_name_host_and_port() {
        let host = |host: &str, port| Ok(Typed::Host(host.to_owned(), port));

        assert_eq!(Typed::parse("box"), host("box", 4700));
        assert_eq!(Typed::parse(" box.local:5000 "), host("box.local", 5000));
        assert_eq!(Typed::parse("1.2.3.4"), host("1.2.3.4", 4700));
        assert_eq!(Typed::parse("1.2.3.4:4001"), host("1.2.3.4", 4001));
        assert_eq!(Typed::parse("[fe80::1]:4001"), host("fe80::1", 4001));
        assert_eq!(Typed::parse("fd77::1"), host("fd77::1", 4700));
        assert_eq!(Typed::parse("fe80::1"), host("fe80::1", 4700));
        assert_eq!(Typed::parse("fe80::1%eth0"), host("fe80::1%eth0", 4700));
        assert_eq!(Typed::parse("fe80::1%eth0:4001"), host("fe80::1%eth0", 4001));
        assert_eq!(Typed::parse("/dns4/box/tcp/7"), host("box", 7));
    }

    #[test]
    fn invalid_address_is_refused() {
        for text in ["", "a b", "box:", "box:0", "box:70000", "/ip4/1.2.3.4", "/nonsense", "[::1"] {
            assert_eq!(
                Typed::parse(text),
                Err(DialAddressError::BadAddress(text.to_owned())),
                "{text}"
            );
        }
    }

    #[test]
    fn loopback_of_another_machine_is_not_dialled() {
        let own = addresses(&["/ip4/10.0.0.1/tcp/4701"]);
        let peer = addresses(&["/ip4/10.0.0.2/tcp/4701", "/ip4/127.0.0.1/tcp/4701"]);

        assert_eq!(dialable_addresses(peer.clone(), &own), peer[..1]);
        let here = addresses(&["/ip4/10.0.0.2/tcp/5000"]);
        assert_eq!(dialable_addresses(peer.clone(), &here), peer);
        assert_eq!(dialable_addresses(peer[1..].to_vec(), &own), peer[1..]);
    }

    #[test]
    fn own_address_and_link_local_one_without_interface_are_not_dialled() {
        let bridge = "/ip4/172.17.0.1/tcp/4701";
        let own = addresses(&["/ip4/10.0.0.1/tcp/4701", bridge, "/ip4/127.0.0.1/tcp/4701"]);
        let peer = addresses(&[
            bridge,
            "/ip4/127.0.0.1/tcp/4701",
            "/ip6/fe80::2/tcp/4701",
            "/ip6zone/3/ip6/fe80::2/tcp/4701",
            "/ip4/10.0.0.2/tcp/4701",
        ]);

        assert_eq!(dialable_addresses(peer.clone(), &own), peer[3..]);
    }

    #[test]
    fn link_local_address_keeps_its_interface() {
        let at: SocketAddr = SocketAddrV6::new("fe80::2".parse().unwrap(), 4_700, 0, 3).into();
        let address = tcp_at(at);

        assert_eq!(address.to_string(), "/ip6zone/3/ip6/fe80::2/tcp/4700");
        assert_eq!((zoned(&address), ip_of(&address)), (Some(at), Some(at.ip())));
        assert_eq!(multiaddrs(at.ip(), 4_700, &[3]), [address]);
        let typed = Typed::parse("/ip6zone/eth0/ip6/fe80::2/tcp/7");
        assert_eq!(typed, Ok(Typed::Host("fe80::2%eth0".to_owned(), 7)));
    }

    #[test]
    fn loopback_is_announced_last_and_only_where_usable() {
        let all = addresses(&["/ip4/127.0.0.1/tcp/1", "/ip4/10.0.0.2/tcp/1"]);

        assert_eq!(
            publishable_addresses(&all, true),
            ["/ip4/10.0.0.2/tcp/1", "/ip4/127.0.0.1/tcp/1"]
        );
        assert_eq!(publishable_addresses(&all, false), ["/ip4/10.0.0.2/tcp/1"]);
        assert_eq!(publishable_addresses(&all[..1], false), ["/ip4/127.0.0.1/tcp/1"]);
    }

    /// A dialer that knows the port uses the address of the announcement.
    #[test]
    fn list_of_many_addresses_is_bounded() {
        let tcp = (0..100).map(|n| format!("/ip4/172.17.{n}.1/tcp/4701"));
        let all: Vec<_> = tcp.map(|text| text.parse().unwrap()).collect();

        assert_eq!(publishable_addresses(&all, false).len(), LISTED_ADDRESSES);
    }
}
