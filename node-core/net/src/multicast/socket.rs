//! UDP sockets for the beacons by which nodes announce themselves.
//!
//! Each *link* (an interface and an address family) has its own sockets, so that an interface that
//! refuses multicast does not affect the others.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6},
};

use socket2::{Domain, InterfaceIndexOrAddress, Protocol, Socket, Type};
use tokio::net::UdpSocket;

use crate::interfaces::MulticastLink;

/// Multicast groups and port of multicast DNS (RFC 6762, section 3).
const GROUP_V4: Ipv4Addr = Ipv4Addr::new(224, 0, 0, 251);
const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 0xfb);
const PORT: u16 = 5353;
/// Hop limit required by multicast DNS (RFC 6762, section 11). Despite the high value, no router
/// forwards a beacon, because the groups are link-local.
const TTL: u32 = 255;

/// Opens a socket that receives multicast DNS on a single link and shares the port.
pub(super) fn open(link: &MulticastLink) -> io::Result<UdpSocket> {
    let socket = new_socket(link)?;
    socket.set_reuse_address(true)?;
    #[cfg(unix)]
    socket.set_reuse_port(true)?;

    // On Unix, the socket binds to the group address, so that unicast datagrams to this port still
    // reach the other responders on this machine.
    let bind_ip: IpAddr = match link.ip {
        _ if cfg!(unix) => group(link).ip(),
        IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    socket.bind(&socket_addr(bind_ip, PORT, link.index).into())?;

    // By default, Linux also delivers datagrams for groups that other sockets have joined. We turn
    // that off, so that this socket receives only from its own link.
    match link.ip {
        IpAddr::V4(ip) => {
            #[cfg(target_os = "linux")]
            socket.set_multicast_all_v4(false)?;
            socket.join_multicast_v4_n(&GROUP_V4, &InterfaceIndexOrAddress::Address(ip))?;
        }
        IpAddr::V6(_) => {
            #[cfg(target_os = "linux")]
            socket.set_multicast_all_v6(false)?;
            socket.join_multicast_v6(&GROUP_V6, link.index)?;
        }
    }

    UdpSocket::from_std(socket.into())
}

/// Sends a datagram to the multicast group through `link`, without blocking.
pub(super) fn send(link: &MulticastLink, bytes: &[u8]) -> io::Result<()> {
    let socket = new_socket(link)?;

    // Beacons loop back, because a node tests a link by receiving its own beacon.
    match link.ip {
        IpAddr::V4(ip) => {
            socket.bind(&SocketAddr::from((ip, 0)).into())?;
            socket.set_multicast_if_v4(&ip)?;
            socket.set_multicast_loop_v4(true)?;
            socket.set_multicast_ttl_v4(TTL)?;
        }
        IpAddr::V6(_) => {
            socket.set_multicast_if_v6(link.index)?;
            socket.set_multicast_loop_v6(true)?;
            socket.set_multicast_hops_v6(TTL)?;
        }
    }

    socket.send_to(bytes, &group(link).into())?;
    Ok(())
}

/// Returns the multicast group of the link's address family.
pub(super) fn group(link: &MulticastLink) -> SocketAddr {
    let ip = if link.ip.is_ipv4() {
        GROUP_V4.into()
    } else {
        GROUP_V6.into()
    };
    socket_addr(ip, PORT, link.index)
}

fn new_socket(link: &MulticastLink) -> io::Result<Socket> {
    let domain = if link.ip.is_ipv4() { Domain::IPV4 } else { Domain::IPV6 };
    let socket = Socket::new(domain, Type::DGRAM, Some(Protocol::UDP))?;
    if link.ip.is_ipv6() {
        socket.set_only_v6(true)?;
    }
    socket.set_nonblocking(true)?;
    Ok(socket)
}

fn socket_addr(ip: IpAddr, port: u16, index: u32) -> SocketAddr {
    let flow_info = 0;
    match ip {
        IpAddr::V4(ip) => (ip, port).into(),
        IpAddr::V6(ip) => SocketAddrV6::new(ip, port, flow_info, index).into(),
    }
}
