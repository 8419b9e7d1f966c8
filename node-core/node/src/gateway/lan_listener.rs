//! Listener that offers one of an agent's ports to the devices on the local network.
//!
//! It binds each of the machine's addresses separately. Binding `0.0.0.0` would fail, because the
//! agent or the node already listens at the same port on loopback. The cluster's address is bound
//! in advance, so that the port answers from the moment at which this computer takes it over.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    future::poll_fn,
    io,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    task::Poll,
    time::Duration,
};

use axum::serve::Listener;
use covey_types::{Name, agent::Port};
use tokio::{
    net::{TcpListener, TcpSocket, TcpStream},
    sync::watch,
    time::{Instant, sleep, timeout_at},
};

use super::{
    AgentPort, Gateway,
    audience::set_options,
    listeners::{BIND_INTERVAL, BlockedEntry, BlockedPort, FAILURES_BEFORE_PROBLEM},
    loopback::{BACKLOG, bound_socket},
};
use crate::address::LocalAddresses;

/// Interval at which the listener checks the addresses of the machine. The node gets no event when
/// a VPN comes up, so a person on that VPN waits up to this long.
pub(super) const REFRESH_INTERVAL: Duration = Duration::from_secs(5);

/// Source port of the connections by which members look for a firewall. They end at the listener, so
/// that no agent gets them or counts as used. The number is one of those reserved for the nodes.
pub(crate) const PATH_CHECK_PORT: u16 = 4_709;

/// Listener that accepts only admitted devices.
#[derive(Debug)]
pub(super) struct LanListener {
    gateway: Gateway,
    number: u16,
    agent: Name,
    sockets: BTreeMap<IpAddr, TcpListener>,
    refresh_at: Instant,
    virtual_ips: watch::Receiver<LocalAddresses>,
    /// Refreshes in a row at which an address could not be bound.
    failures: u32,
    /// Keeps the port listed as blocked while binding fails.
    blocked: Option<BlockedEntry>,
}

impl LanListener {
    pub(super) fn new(gateway: Gateway, number: u16, agent: Name) -> Self {
        let sockets = BTreeMap::new();
        let refresh_at = Instant::now();
        let virtual_ips = gateway.entrance.virtual_ips.clone();
        Self {
            gateway,
            number,
            agent,
            sockets,
            refresh_at,
            virtual_ips,
            failures: 0,
            blocked: None,
        }
    }

    /// Listens at exactly the addresses at which devices may be admitted.
    fn refresh(&mut self) {
        match self.bind_addresses() {
            Err(cause) if !self.agent_may_hold_port() => self.record_failure(cause),
            // Devices reach the port, through our sockets or the agent's own, so clear any problem.
            _ => {
                self.failures = 0;
                self.blocked = None;
            }
        }

        // Retry quickly after the first failures, and slowly once the port is reported as blocked.
        let is_retrying = (1..FAILURES_BEFORE_PROBLEM).contains(&self.failures);
        let interval = if is_retrying { BIND_INTERVAL } else { REFRESH_INTERVAL };
        self.refresh_at = Instant::now() + interval;
    }

    /// Closes the sockets of obsolete addresses, and tries to bind all missing addresses. Returns
    /// the last error, if any.
    fn bind_addresses(&mut self) -> Result<(), io::ErrorKind> {
        let mut ips = self.gateway.entrance.local_ips();
        // The gateway addresses of container networks have their own listeners.
        let networks = self.gateway.networks_for_port(self.number, &self.agent);
        ips.retain(|ip| networks.iter().all(|network| *ip != network.gateway));
        let cluster_ip = self.cluster_ip();
        ips.extend(cluster_ip);
        self.sockets.retain(|ip, _| ips.contains(ip));

        let mut result = Ok(());
        for ip in ips {
            let Entry::Vacant(entry) = self.sockets.entry(ip) else {
                continue;
            };

            let address = SocketAddr::from((ip, self.number));
            let socket = if Some(ip) == cluster_ip {
                bound_in_advance(address)
            } else {
                bound_socket(address)
            };
            match socket.and_then(|socket| socket.listen(BACKLOG)) {
                Ok(listener) => {
                    entry.insert(listener);
                }
                Err(error) => result = Err(error.kind()),
            }
        }

        result
    }

    /// Returns the cluster's address, unless this system cannot hold it, or the port belongs to the
    /// domain there.
    fn cluster_ip(&self) -> Option<IpAddr> {
        let table = &self.gateway.entrance;
        let is_for_domain =
            Port::WEB.contains(&self.number) && table.addresses.borrow().domain.is_some();
        if is_for_domain || !cfg!(target_os = "linux") {
            return None;
        }
        table.cluster_ip()
    }

    /// Whether the agent itself may have bound the port. A program that listens at all addresses
    /// serves the devices directly, so a failure to bind is no problem.
    fn agent_may_hold_port(&self) -> bool {
        let own_id = self.gateway.net.node();
        let instances = self.gateway.instances(&self.agent);
        let runs_here = instances.iter().any(|instance| instance.route.node == own_id);
        let is_tcp = self
            .gateway
            .entrance
            .addresses
            .borrow()
            .lan_tcp
            .contains_key(&self.number);

        runs_here && is_tcp
    }

    /// Counts a failure to bind, and lists the port as blocked once the failures persist.
    fn record_failure(&mut self, cause: io::ErrorKind) {
        self.failures = self.failures.saturating_add(1);

        if self.failures == FAILURES_BEFORE_PROBLEM {
            let agent = self.agent.clone();
            let port = BlockedPort { number: self.number, agent, cause, is_on_lan: true };
            self.blocked = Some(self.gateway.blocked_ports.add(port));
        }
    }

    /// Whether the device at `peer` may use the agent.
    fn admits(&self, client: &TcpStream, peer: IpAddr) -> bool {
        let Ok(local_addr) = client.local_addr() else {
            return false;
        };

        let entrance = &self.gateway.entrance;
        if entrance.admits(local_addr.ip(), peer) {
            return !entrance.would_disguise(peer, &self.agent);
        }
        entrance.is_public(&self.agent, AgentPort::Tcp(self.number)) && covey_net::is_guest(peer)
    }
}

/// Returns `true` for a member's check. Beyond the local network, NAT may give a client that port.
fn is_path_check(client: &TcpStream, peer: SocketAddr) -> bool {
    peer.port() == PATH_CHECK_PORT
        && client
            .local_addr()
            .is_ok_and(|own| covey_net::is_on_link(own.ip(), peer.ip()))
}

/// Returns a socket that is bound to an IPv4 address that this computer need not have yet.
fn bound_in_advance(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    #[cfg(target_os = "linux")]
    socket2::SockRef::from(&socket).set_freebind_v4(true)?;
    socket.bind(address)?;
    Ok(socket)
}

impl Listener for LanListener {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TcpStream, SocketAddr) {
        loop {
            if Instant::now() >= self.refresh_at {
                self.refresh();
            }

            // Accept from whichever socket has a client first.
            let next_client = poll_fn(|context| {
                self.sockets
                    .values()
                    .map(|socket| socket.poll_accept(context))
                    .find(Poll::is_ready)
                    .unwrap_or(Poll::Pending)
            });

            let accepted = tokio::select! {
                accepted = timeout_at(self.refresh_at, next_client) => accepted,
                Ok(()) = self.virtual_ips.changed() => {
                    self.refresh_at = Instant::now();
                    continue;
                }
            };

            match accepted {
                Ok(Ok((client, peer))) => {
                    if !is_path_check(&client, peer)
                        && self.admits(&client, peer.ip())
                        && set_options(&client).is_ok()
                    {
                        return (client, peer);
                    }
                }
                // Without a pause, a lack of file descriptors would make this loop spin.
                Ok(Err(_)) => sleep(BIND_INTERVAL).await,
                Err(_refresh_is_due) => {}
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok((Ipv4Addr::UNSPECIFIED, self.number).into())
    }
}
