//! Tests this machine's *uplink*: whether its network link is up, and whether its router replies.
//!
//! When a member falls silent, this tells a node whether its own network is to blame. The router is
//! tried with a ping, a TCP connection and a DNS query. None of these needs privileges, and any
//! reply counts, even a refusal. Routes are read only on Linux; other systems judge by the state of
//! the link alone.

use std::{
    fs,
    io::{self, ErrorKind},
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

use covey_os::task::spawn_blocking;
use covey_types::uplink::{Router, Uplink};
use futures::{FutureExt as _, future::select_ok};
use if_addrs::Interface;
use socket2::{Domain, Protocol, Socket, Type};
use tokio::{
    net::{TcpStream, UdpSocket},
    time::{sleep, timeout},
};

use super::interfaces::is_usable;

/// Time for a reply: twice the round trip of the slowest supported network.
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);
/// Delay before the next kind of probe is sent. A router usually replies sooner, so that one packet
/// suffices.
const HEDGE_DELAY: Duration = Duration::from_millis(100);
/// Time in which Linux drops a stale ARP entry that is used: a delay of 5 s, three requests at
/// intervals of 1 s (arp(7)), and a margin.
const STALE_ENTRY_TIMEOUT: Duration = Duration::from_secs(10);
/// ICMP echo request; the kernel fills in identifier and checksum.
const ECHO_REQUEST: [u8; 8] = [8, 0, 0, 0, 0, 0, 0, 0];
/// Non-recursive DNS query for the root name servers. The router answers it without forwarding it.
const DNS_QUERY: [u8; 17] = [0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 1];
const DNS_PORT: u16 = 53;
/// TCP port that is closed on routers, so the reply is a reset (discard, RFC 863).
const CLOSED_PORT: u16 = 9;
/// Name prefixes of bridges to this machine's own containers and virtual machines. macOS counts
/// them from `bridge100`.
const GUEST_BRIDGES: [&str; 10] =
    ["docker", "br-", "podman", "cni", "virbr", "lxcbr", "lxdbr", "vboxnet", "vmnet", "bridge10"];
/// Name prefixes of the ports of those bridges. Linux gives each a link-local IPv6 address.
const GUEST_PORTS: [&str; 3] = ["veth", "vnet", "tap"];
/// MAC prefixes that reveal a virtual router: the "router" is just the computer that hosts this
/// virtual machine or container. They belong to QEMU's user network, the NAT of `VirtualBox`,
/// Docker's bridge, and Hyper-V.
const HOST_MACS: [&[u8]; 4] =
    [&[0x52, 0x55], &[0x52, 0x54, 0x00, 0x12, 0x35], &[0x02, 0x42], &[0x00, 0x15, 0x5d]];

/// Probes the uplink of a node that listens at the addresses `listen`, for at most two seconds.
///
/// A node that listens only on loopback sends nothing, because its link never fails.
pub async fn probe_uplink(listen: &[IpAddr]) -> Uplink {
    if listen.iter().all(IpAddr::is_loopback) {
        return Uplink::Link;
    }

    let listen = listen.to_vec();
    let uplink = spawn_blocking(move || {
        let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
        let routes = fs::read_to_string("/proc/net/route").unwrap_or_default();
        classify(interfaces, &listen, &routes)
    });
    // Here `Silent` only means that there is a router, which has not been probed yet.
    let ip = match uplink.await.unwrap_or(Uplink::Down) {
        Uplink::Silent(router) => router.ip,
        other @ (Uplink::Down
        | Uplink::Link
        | Uplink::DirectCable
        | Uplink::OwnHost
        | Uplink::Replied(_)) => return other,
    };

    // The probe comes first, because it makes the system resolve the router's hardware address.
    let has_replied = probe_neighbour(ip).await;
    let neighbours = spawn_blocking(|| fs::read_to_string("/proc/net/arp").unwrap_or_default());
    let router = Router { ip, mac: mac_of(ip, &neighbours.await.unwrap_or_default()) };

    let is_own_host = router
        .mac
        .is_some_and(|mac| HOST_MACS.iter().any(|prefix| mac.starts_with(prefix)));
    if is_own_host {
        Uplink::OwnHost
    } else if has_replied {
        Uplink::Replied(router)
    } else {
        Uplink::Silent(router)
    }
}

/// Classifies the uplink from the interfaces and the routing table alone. A gateway that still has
/// to be probed is returned as `Uplink::Silent`.
fn classify(mut interfaces: Vec<Interface>, listen: &[IpAddr], routes: &str) -> Uplink {
    interfaces.retain(|interface| {
        let is_used = listen.iter().any(|ip| ip.is_unspecified() || *ip == interface.ip());
        is_used && is_usable(interface)
    });

    let gateway =
        default_gateway(routes, |name| interfaces.iter().any(|interface| interface.name == name));
    if let Some(ip) = gateway {
        let is_own = interfaces.iter().any(|interface| interface.ip() == ip);
        return if is_own {
            Uplink::Link
        } else {
            Uplink::Silent(Router { ip, mac: None })
        };
    }

    // Without a gateway, only the links are left to judge by. A bridge to guests does not count,
    // because it leads to no other computer. Nor do its ports, which look like direct cables.
    interfaces.retain(|interface| !is_guest_bridge(&interface.name) && !is_guest_port(interface));
    if interfaces.is_empty() {
        Uplink::Down
    } else if interfaces.iter().all(Interface::is_link_local) {
        Uplink::DirectCable
    } else {
        Uplink::Link
    }
}

/// Returns `true` if the interface is a bridge to this machine's containers or virtual machines.
pub(super) fn is_guest_bridge(interface_name: &str) -> bool {
    GUEST_BRIDGES.iter().any(|prefix| interface_name.starts_with(prefix))
}

/// Returns `true` if the interface connects one container or virtual machine to its bridge.
fn is_guest_port(interface: &Interface) -> bool {
    interface.is_link_local() && GUEST_PORTS.iter().any(|prefix| interface.name.starts_with(prefix))
}

/// Returns the gateway of the default route with the lowest metric, from the text of
/// `/proc/net/route`. Only the interfaces whose name `is_up` accepts are considered.
pub(super) fn default_gateway(routes: &str, is_up: impl Fn(&str) -> bool) -> Option<Ipv4Addr> {
    routes
        .lines()
        .filter_map(parse_default_route)
        .filter(|route| is_up(route.interface) && !route.gateway.is_unspecified())
        .min_by_key(|route| (route.metric, route.gateway))
        .map(|route| route.gateway)
}

/// Returns the gateways of all default routes; none on systems other than Linux.
#[must_use]
pub fn routers() -> Vec<Ipv4Addr> {
    let routes = fs::read_to_string("/proc/net/route").unwrap_or_default();
    routes
        .lines()
        .filter_map(parse_default_route)
        .map(|route| route.gateway)
        .filter(|gateway| !gateway.is_unspecified())
        .collect()
}

/// Returns `true` if a machine in the local network has the address `ip`. Needs no privileges, and
/// takes two seconds for a free address, or ten if a machine had it recently.
///
/// A firewall may drop all probes, but its machine still answers the ARP requests that they cause.
/// Only Linux shows those answers.
pub async fn is_address_in_use(ip: Ipv4Addr) -> bool {
    let is_resolved =
        || mac_of(ip, &fs::read_to_string("/proc/net/arp").unwrap_or_default()).is_some();

    let may_be_stale = is_resolved();
    if probe_neighbour(ip).await {
        return true;
    }

    if may_be_stale {
        sleep(STALE_ENTRY_TIMEOUT.saturating_sub(REPLY_TIMEOUT)).await;
    }
    is_resolved()
}

/// Route whose destination and mask are both zero.
struct DefaultRoute<'a> {
    interface: &'a str,
    gateway: Ipv4Addr,
    metric: u32,
}

/// Parses a line of `/proc/net/route`; `None` unless the line is a default route.
fn parse_default_route(line: &str) -> Option<DefaultRoute<'_>> {
    let fields: Vec<&str> = line.split_whitespace().collect();
    let &[interface, "00000000", gateway, _, _, _, metric, "00000000", ..] = fields.as_slice()
    else {
        return None;
    };

    // The kernel prints the four bytes of an address as one number in the machine's byte order.
    let gateway = Ipv4Addr::from(u32::from_str_radix(gateway, 16).ok()?.to_ne_bytes());
    Some(DefaultRoute { interface, gateway, metric: metric.parse().ok()? })
}

/// Returns the hardware address of a neighbour, from the text of `/proc/net/arp`.
fn mac_of(ip: Ipv4Addr, neighbours: &str) -> Option<[u8; 6]> {
    neighbours.lines().find_map(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let [address, _, flags, mac, ..] = fields[..] else {
            return None;
        };
        let is_unresolved = flags == "0x0";
        if address.parse() != Ok(ip) || is_unresolved {
            return None;
        }

        parse_mac(mac)
    })
}

/// Parses a hardware address such as `3c:a6:2f:00:00:01`.
pub(super) fn parse_mac(text: &str) -> Option<[u8; 6]> {
    let mut bytes = Vec::new();
    for byte in text.split(':') {
        bytes.push(u8::from_str_radix(byte, 16).ok()?);
    }
    bytes.try_into().ok()
}

/// Returns `true` if the machine at `ip` replies to an echo request, a connection or a DNS query.
async fn probe_neighbour(ip: Ipv4Addr) -> bool {
    let echo = async { exchange(echo_socket()?, ip, &ECHO_REQUEST).await };
    let reset = async {
        sleep(HEDGE_DELAY).await;
        TcpStream::connect((ip, CLOSED_PORT))
            .await
            .map(drop)
            .or_else(accept_refusal)
    };
    let dns = async {
        sleep(HEDGE_DELAY * 2).await;
        exchange(UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).await?, ip, &DNS_QUERY).await
    };

    let first_reply = select_ok([echo.boxed(), reset.boxed(), dns.boxed()]);
    matches!(timeout(REPLY_TIMEOUT, first_reply).await, Ok(Ok(_)))
}

/// Opens an ICMP socket; fails unless `net.ipv4.ping_group_range` includes a group of the user.
fn echo_socket() -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::ICMPV4))?;
    socket.set_nonblocking(true)?;
    UdpSocket::from_std(socket.into())
}

/// Sends a datagram and waits for any reply. An ICMP socket ignores the port.
async fn exchange(socket: UdpSocket, ip: Ipv4Addr, request: &[u8]) -> io::Result<()> {
    socket.connect((ip, DNS_PORT)).await?;
    socket.send(request).await?;
    socket.recv(&mut [0; 1]).await.map(drop).or_else(accept_refusal)
}

/// Counts a refused connection as a reply, because only the other machine can have sent the
/// refusal.
fn accept_refusal(error: io::Error) -> io::Result<()> {
    if error.kind() == ErrorKind::ConnectionRefused {
        Ok(())
    } else {
        Err(error)
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use if_addrs::{IfAddr, IfOperStatus, Ifv4Addr};

    use super::*;

    const ANY: [IpAddr; 1] = [IpAddr::V4(Ipv4Addr::UNSPECIFIED)];

    #[tokio::test]
    async fn node_on_loopback_has_its_link_as_witness() {
        assert_eq!(probe_uplink(&[Ipv4Addr::LOCALHOST.into()]).await, Uplink::Link);
    }

    #[test]
    fn gateway_is_that_of_the_best_route_with_a_carrier() {
        let cable = interface("eth0", [10, 0, 0, 5]);
        let radio = interface("wlan0", [10, 1, 0, 5]);
        let tunnel = Interface { is_p2p: true, ..interface("tun0", [10, 8, 0, 5]) };
        let unplugged = Interface { oper_status: IfOperStatus::Down, ..cable.clone() };
        let routes = [
            route("tun0", [10, 8, 0, 1], 50),
            route("wlan0", [10, 1, 0, 1], 600),
            route("eth0", [10, 0, 0, 1], 100),
        ]
        .concat();
        let silent = |ip: [u8; 4]| Uplink::Silent(Router { ip: ip.into(), mac: None });
        let interfaces = vec![tunnel, cable, radio.clone()];

        assert_eq!(classify(interfaces.clone(), &ANY, &routes), silent([10, 0, 0, 1]));
        assert_eq!(classify(interfaces, &[radio.ip()], &routes), silent([10, 1, 0, 1]));
        assert_eq!(classify(vec![unplugged.clone(), radio], &ANY, &routes), silent([10, 1, 0, 1]));
        assert_eq!(classify(vec![unplugged], &ANY, &routes), Uplink::Down);
    }

    #[test]
    fn link_without_a_gateway_is_distinguished_from_a_cable_and_a_bridge() {
        let bridge = interface("docker0", [172, 17, 0, 1]);
        let classify_with_bridge =
            |ip| classify(vec![bridge.clone(), interface("eth0", ip)], &ANY, "");

        assert_eq!(classify_with_bridge([10, 0, 0, 5]), Uplink::Link);
        assert_eq!(classify_with_bridge([169, 254, 3, 4]), Uplink::DirectCable);
        assert_eq!(classify(vec![bridge], &ANY, ""), Uplink::Down);
    }

    #[test]
    fn running_container_does_not_hide_a_lost_link() {
        let classify_port = |ip| classify(vec![interface("veth1a2b3c4", ip)], &ANY, "");

        assert_eq!(classify_port([169, 254, 3, 4]), Uplink::Down);
        assert_eq!(classify_port([10, 0, 0, 5]), Uplink::Link);
    }

    #[test]
    fn incomplete_neighbour_has_no_hardware_address() {
        let table = "IP address  HW type  Flags  HW address  Mask  Device\n\
                     10.0.0.1  0x1  0x2  3c:a6:2f:00:00:01  *  eth0\n\
                     10.0.0.2  0x1  0x0  00:00:00:00:00:00  *  eth0\n";

        assert_eq!(mac_of([10, 0, 0, 1].into(), table), Some([0x3c, 0xa6, 0x2f, 0, 0, 1]));
        assert_eq!(mac_of([10, 0, 0, 2].into(), table), None);
    }

    fn interface(name: &str, ip: [u8; 4]) -> Interface {
        let netmask = Ipv4Addr::new(255, 255, 255, 0);
        Interface {
            name: name.to_owned(),
            addr: IfAddr::V4(Ifv4Addr { ip: ip.into(), netmask, prefixlen: 24, broadcast: None }),
            index: None,
            oper_status: IfOperStatus::Up,
            is_p2p: false,
            mac_addr: None,
        }
    }

    fn route(name: &str, gateway: [u8; 4], metric: u32) -> String {
        let gateway = u32::from_ne_bytes(gateway);
        format!("{name}\t00000000\t{gateway:08X}\t0003\t0\t0\t{metric}\t00000000\t0\t0\t0\n")
    }
}
