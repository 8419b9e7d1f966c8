//! System calls that raise and announce addresses, and those that read the network's state.

use std::{
    collections::BTreeMap,
    future::pending,
    io,
    net::{IpAddr, Ipv4Addr, SocketAddrV4},
    os::fd::AsRawFd as _,
    path::Path,
    time::Duration,
};

use futures::TryStreamExt as _;
use nix::{
    ifaddrs::getifaddrs,
    libc,
    net::if_::InterfaceFlags,
    sys::socket::{
        self, AddressFamily, LinkAddr, MsgFlags, NetlinkAddr, SockFlag, SockProtocol, SockType,
        SockaddrStorage,
    },
};
use rtnetlink::{
    AddressMessageBuilder, Handle,
    packet_route::{
        self,
        address::{AddressAttribute, AddressHeaderFlags, AddressMessage},
        route::{
            RouteAddress, RouteAttribute, RouteHeader, RouteMessage, RouteNextHop,
            RouteNextHopAttribute,
        },
    },
};
use rustix::{
    io::Errno,
    net::{RecvFlags, recv},
    thread::{self, CapabilitySet, CapabilitySets},
};
use socket2::{Domain, Socket, Type};
use tokio::io::{Interest, unix::AsyncFd};

use super::{
    arp::{Arp, FRAME_LENGTH},
    claim::Effect,
    network::{Address, Gateway, Interface, Network},
};
use crate::transport;

/// Limit of the packets that are read at once, so that a flood delays no renewal.
const BATCH: usize = 512;

/// Gives up all capabilities but three, for good. Must precede the start of any thread.
pub(super) fn drop_privileges() -> io::Result<()> {
    let kept = CapabilitySet::NET_ADMIN | CapabilitySet::NET_RAW | CapabilitySet::NET_BIND_SERVICE;
    let sets =
        CapabilitySets { effective: kept, permitted: kept, inheritable: CapabilitySet::empty() };

    thread::set_no_new_privs(true)?;
    thread::set_capabilities(None, sets).map_err(|error| {
        io::Error::other(format!(
            "the helper needs NET_ADMIN, NET_RAW and NET_BIND_SERVICE: {error}"
        ))
    })
}

/// Listens at an address that this computer need not have yet.
pub(super) fn listen(address: SocketAddrV4) -> io::Result<Socket> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM.nonblocking(), None)?;
    socket.set_freebind_v4(true)?;
    socket.set_reuse_address(true)?;
    socket.bind(&address.into())?;
    socket.listen(libc::SOMAXCONN)?;
    Ok(socket)
}

/// Waits until `socket` has a packet or an error; forever for `None`. Cancel safe.
pub(super) async fn readable(socket: Option<&AsyncFd<Socket>>) {
    let Some(socket) = socket else {
        return pending().await;
    };

    let peek = |socket: &Socket| Ok(recv(socket, &mut [0], RecvFlags::PEEK)?.0);
    let _reader_decides = socket.async_io(Interest::READABLE, peek).await;
}

#[derive(Debug)]
pub(super) struct Kernel {
    netlink: Handle,
    /// Socket for the ARP packets of all interfaces; `None` while the helper is idle.
    packets: Option<AsyncFd<Socket>>,
    /// Socket for changes of links, addresses and routes; `None` while the helper is idle.
    changes: Option<AsyncFd<Socket>>,
    /// Socket addresses that select each interface for sending.
    destinations: BTreeMap<u32, LinkAddr>,
    pub(super) network: Network,
    is_stale: bool,
}

impl Kernel {
    pub(super) fn new(netlink: Handle) -> Self {
        Self {
            netlink,
            packets: None,
            changes: None,
            destinations: BTreeMap::new(),
            network: Network::default(),
            is_stale: true,
        }
    }

    /// Opens the sockets for packets and changes, unless they are open.
    pub(super) fn watch(&mut self) -> io::Result<()> {
        const ETH_P_ARP: u16 = 0x0806;
        const GROUPS: i32 = libc::RTMGRP_LINK | libc::RTMGRP_IPV4_IFADDR | libc::RTMGRP_IPV4_ROUTE;
        if self.packets.is_some() {
            return Ok(());
        }

        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        let changes = socket::socket(
            AddressFamily::Netlink,
            SockType::Raw,
            flags,
            SockProtocol::NetlinkRoute,
        )?;
        socket::bind(changes.as_raw_fd(), &NetlinkAddr::new(0, GROUPS.cast_unsigned()))?;
        self.changes = Some(transport::register(changes.into())?);
        self.is_stale = true;

        let protocol = i32::from(ETH_P_ARP.to_be()).into();
        let packets = Socket::new(Domain::PACKET, Type::RAW.nonblocking(), Some(protocol))?;
        self.packets = Some(transport::register(packets)?);
        Ok(())
    }

    pub(super) fn unwatch(&mut self) {
        self.packets = None;
        self.changes = None;
    }

    /// Waits for a packet or a change. Cancel safe.
    pub(super) async fn event(&self) {
        tokio::select! {
            () = readable(self.packets.as_ref()) => {}
            () = readable(self.changes.as_ref()) => {}
        }
    }

    /// Brings `network` up to date.
    pub(super) async fn refresh(&mut self) -> io::Result<()> {
        self.is_stale |= self.take_changes() || self.changes.is_none();

        // A listing can miss entries if it overlaps with a change.
        for _ in 0..3 {
            if self.is_stale {
                let network = self.read_network().await?;
                self.network.update(network);
                self.is_stale = self.take_changes();
            }
        }
        Ok(())
    }

    /// Discards the waiting notifications, and returns `true` if there were any.
    fn take_changes(&self) -> bool {
        self.changes.as_ref().is_some_and(|socket| {
            let take = |_: &usize| recv(socket, &mut [0], RecvFlags::empty()) != Err(Errno::AGAIN);
            (0..BATCH).take_while(take).count() > 0
        })
    }

    /// Returns the waiting ARP packets of other hosts, each with the index of its interface.
    pub(super) fn take_packets(&self) -> Vec<(u32, Arp)> {
        let mut packets = Vec::new();
        let Some(descriptor) = self.packets.as_ref().map(AsyncFd::as_raw_fd) else {
            return packets;
        };

        for _ in 0..BATCH {
            let mut frame = [0; FRAME_LENGTH];
            let Ok((length, source)) = socket::recvfrom::<SockaddrStorage>(descriptor, &mut frame)
            else {
                break;
            };
            // Frames of foreign VLANs arrive as packets for another host.
            if let Some(source) = source.as_ref().and_then(SockaddrStorage::as_link_addr)
                && source.pkttype() != libc::PACKET_OTHERHOST
                && let Ok(index) = u32::try_from(source.ifindex())
                && let Some(packet) = frame.get(..length).and_then(Arp::decode)
                && !self.network.is_own(packet.mac)
            {
                packets.push((index, packet));
            }
        }
        packets
    }

    pub(super) fn send(&self, index: u32, packet: Arp) -> io::Result<()> {
        let (packets, destination) = self
            .packets
            .as_ref()
            .zip(self.destinations.get(&index))
            .ok_or(Errno::NODEV)?;
        socket::sendto(packets.as_raw_fd(), &packet.encode(), destination, MsgFlags::empty())?;
        Ok(())
    }

    /// Carries out an effect of the claim on `ip`.
    pub(super) async fn apply(&self, ip: Ipv4Addr, effect: Effect) -> io::Result<()> {
        let addresses = self.netlink.address();
        let expiring = |index, lifetime: Duration| {
            let seconds = u32::try_from(lifetime.as_secs()).unwrap_or(1);
            host_address(index, ip).lifetimes(seconds, seconds).build()
        };

        let outcome = match effect {
            Effect::Send(index, packet) => return self.send(index, packet),
            Effect::Raise(index, lifetime) => {
                addresses.add(expiring(index, lifetime)).execute().await
            }
            Effect::Renew(index, lifetime) => {
                addresses.replace(expiring(index, lifetime)).execute().await
            }
            Effect::Lower(index) if self.network.has_virtual(ip, index) => {
                addresses.del(host_address(index, ip).build()).execute().await
            }
            Effect::Lower(_) => Ok(()),
        };
        outcome.map_err(io::Error::other)
    }

    async fn read_network(&mut self) -> io::Result<Network> {
        let mut network = Network { interfaces: self.read_interfaces()?, ..Network::default() };

        let mut addresses = self.netlink.address().dump().execute();
        while let Some(AddressMessage { header, attributes, .. }) =
            addresses.try_next().await.map_err(io::Error::other)?
        {
            let is_permanent = header.flags.contains(AddressHeaderFlags::Permanent);
            for attribute in attributes {
                if let AddressAttribute::Local(IpAddr::V4(ip)) = attribute {
                    network.addresses.push(Address {
                        index: header.index,
                        ip,
                        prefix: header.prefix_len,
                        is_permanent,
                    });
                }
            }
        }

        let mut routes = self
            .netlink
            .route()
            .dump()
            .match_family(packet_route::AddressFamily::Inet)
            .execute();
        while let Some(route) = routes.try_next().await.map_err(io::Error::other)? {
            network.gateways.extend(gateways_of(&route));
        }

        Ok(network)
    }

    fn read_interfaces(&mut self) -> io::Result<Vec<Interface>> {
        let entries = getifaddrs()?;
        self.destinations.clear();

        let mut interfaces = Vec::new();
        for entry in entries {
            if let Some(link) = entry.address.as_ref().and_then(SockaddrStorage::as_link_addr)
                && link.hatype() == libc::ARPHRD_ETHER
                && let Some(mac) = link.addr()
                && let Ok(index) = u32::try_from(link.ifindex())
            {
                let is_usable = entry
                    .flags
                    .contains(InterfaceFlags::IFF_RUNNING | InterfaceFlags::IFF_LOWER_UP)
                    && !entry.flags.contains(InterfaceFlags::IFF_NOARP);
                let device = Path::new("/sys/class/net").join(&entry.interface_name).join("device");
                interfaces.push(Interface { index, mac, is_usable, is_physical: device.exists() });
                self.destinations.insert(index, *link);
            }
        }
        Ok(interfaces)
    }
}

/// Describes `ip` as a /32, which adds no route and so is not chosen as a source address.
fn host_address(index: u32, ip: Ipv4Addr) -> AddressMessageBuilder<Ipv4Addr> {
    AddressMessageBuilder::<Ipv4Addr>::new()
        .ifindex(index)
        .address(ip, 32)
}

fn gateways_of(route: &RouteMessage) -> Vec<Gateway> {
    let (mut metric, mut interface, mut gateway) = (0, None, None);
    let mut hops = Vec::new();
    for attribute in &route.attributes {
        match attribute {
            RouteAttribute::Priority(priority) => metric = *priority,
            RouteAttribute::Oif(index) => interface = Some(*index),
            RouteAttribute::Gateway(RouteAddress::Inet(ip)) => gateway = Some(*ip),
            RouteAttribute::MultiPath(paths) => hops.extend(paths.iter().filter_map(hop_of)),
            _ => {}
        }
    }
    hops.extend(interface.zip(gateway));

    let is_default = route.header.destination_prefix_length == 0
        && route.header.table == RouteHeader::RT_TABLE_MAIN;
    let default_metric = is_default.then_some(metric);
    hops.into_iter()
        .map(|(index, ip)| Gateway { index, ip, default_metric })
        .collect()
}

/// Returns the interface and the gateway of one path of a route; `None` if it has no gateway.
fn hop_of(path: &RouteNextHop) -> Option<(u32, Ipv4Addr)> {
    path.attributes.iter().find_map(|attribute| match attribute {
        RouteNextHopAttribute::Gateway(RouteAddress::Inet(ip)) => Some((path.interface_index, *ip)),
        _ => None,
    })
}
