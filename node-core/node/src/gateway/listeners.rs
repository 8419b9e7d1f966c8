//! Listeners at the port numbers of agents: on loopback, in the container network for containers,
//! and in the local network for devices.
//!
//! These listeners make a port reachable at the same number on every member, wherever its agent
//! runs. Each port has a task that accepts clients and relays them to the agent. A port that this
//! node cannot bind is listed in `BlockedPorts`, so that a person learns of the problem.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    io::{self, ErrorKind},
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use axum::serve::{Listener, ListenerExt as _};
use covey_net::Tunnel;
use covey_os::task::Task;
use covey_types::{Name, agent::Port};
use parking_lot::Mutex;
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt as _},
    net::TcpStream,
    sync::Semaphore,
    time::{Instant, sleep},
};

use super::{
    AgentPort, CONNECT_TIMEOUT, Caller, ClientLimits, Downstream, Gateway, LoopbackListener,
    browser::{Opening, read_opening},
    clients::ClientSlots,
    headers::{FOREIGN_PAGE_TEXT, is_from_listed_origin, is_local},
    lan_listener::LanListener,
    names::is_private_host,
    tunnel::relay_bytes,
};

/// Interval between attempts to listen at a port that is in use.
pub(super) const BIND_INTERVAL: Duration = Duration::from_millis(200);
/// Number of failed attempts, 5 s in all, after which a port is reported as blocked. The delay lets
/// the killed processes of an agent that ran on this node close their sockets.
pub(super) const FAILURES_BEFORE_PROBLEM: u32 = 25;

/// Limit on concurrent clients, equal to the limit on tunnels. Further clients wait in the listen
/// backlog, so that no user of the computer can exhaust the node's file descriptors.
static CLIENT_PERMITS: Semaphore = Semaphore::const_new(1_024);

/// Kind of client that a listener serves. The `Http` kinds are proxied request by request; for the
/// others, the listener relays raw TCP.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PortClients {
    /// Programs of this machine, on loopback.
    Programs,
    /// Containers of this node.
    Containers,
    /// Devices on the local network.
    Devices,
    /// Programs of this machine, at the published number of an HTTP port.
    HttpPrograms,
    /// Devices on the local network, at the published number of an HTTP port.
    HttpDevices,
}

/// TCP port of an agent at which this node cannot listen.
#[derive(Clone, Debug)]
pub(crate) struct BlockedPort {
    pub(crate) number: u16,
    pub(crate) agent: Name,
    pub(crate) cause: ErrorKind,
    /// Whether the port is blocked in the local network, rather than on loopback.
    pub(crate) is_on_lan: bool,
}

/// Blocked ports of this node; cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct BlockedPorts(Arc<Mutex<BTreeMap<BlockedPortKey, BlockedPort>>>);

/// Identity of a blocked port. One number can be blocked both on loopback and in the local network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct BlockedPortKey {
    number: u16,
    is_on_lan: bool,
}

/// Guard that removes a port from the blocked ports when the attempts to listen end.
#[derive(Debug)]
pub(super) struct BlockedEntry {
    ports: BlockedPorts,
    key: BlockedPortKey,
}

/// Set of listeners for one kind of client. Each relays one port to its agent.
#[derive(Debug)]
pub(crate) struct TcpListeners {
    gateway: Gateway,
    clients: PortClients,
    /// Listeners by their port number.
    open: BTreeMap<u16, PortListener>,
}

/// Task that listens at one port of an agent.
#[derive(Debug)]
struct PortListener {
    agent: Name,
    task: Task,
}

impl TcpListeners {
    pub(crate) fn new(gateway: Gateway, clients: PortClients) -> Self {
        Self { gateway, clients, open: BTreeMap::new() }
    }

    /// Listens at exactly these ports. Returns once all other ports are closed, so that a program
    /// can bind them. Accepted connections stay open.
    pub(crate) async fn set(&mut self, ports: BTreeMap<u16, Name>) {
        let obsolete_tasks: Vec<Task> = self
            .open
            .extract_if(.., |number, listener| ports.get(number) != Some(&listener.agent))
            .map(|(_, listener)| listener.task)
            .collect();
        for task in obsolete_tasks {
            task.abort();
            // Waits until the task has dropped its socket. The result only reports the abort.
            let _ = task.await;
        }

        for (number, agent) in ports {
            let Entry::Vacant(entry) = self.open.entry(number) else {
                continue;
            };

            let gateway = self.gateway.clone();
            let clients = self.clients;
            let target = agent.clone();
            let task = Task::spawn(self.gateway.supervisor.supervise("TCP listener", move || {
                gateway.clone().listen_unless_needed(clients, number, target.clone())
            }));
            entry.insert(PortListener { agent, task });
        }
    }
}

impl Gateway {
    /// Accepts connections to the port `number` of an agent, until the task is aborted.
    pub(super) async fn listen(self, clients: PortClients, number: u16, agent: Name) {
        match clients {
            PortClients::Programs => {
                let mut listener = self.blocked_ports.bind(number, &agent).await;
                loop {
                    let (client, peer) = Listener::accept(&mut listener).await;
                    self.spawn_client(client, peer, clients, number, &agent).await;
                }
            }
            PortClients::Containers => self.listen_for_containers(number, &agent).await,
            PortClients::Devices => self.accept_devices(number, agent).await,
            PortClients::HttpPrograms => {
                let listener = self.blocked_ports.bind(number, &agent).await;
                // Setting the option fails only if the client has disconnected already.
                let listener = listener.tap_io(|client| drop(client.set_nodelay(true)));
                self.serve_published(listener, ClientLimits::LOOPBACK, agent, is_local)
                    .await;
            }
            PortClients::HttpDevices => {
                let listener = LanListener::new(self.clone(), number, agent.clone());
                self.serve_published(listener, ClientLimits::LAN, agent, is_private_host)
                    .await;
            }
        }
    }

    /// Connects a client of this computer to the TCP port `number` of an agent, in a new task.
    /// Waits while there are too many such clients.
    pub(super) async fn spawn_client(
        &self,
        client: TcpStream,
        peer: SocketAddr,
        clients: PortClients,
        number: u16,
        agent: &Name,
    ) {
        // The semaphore is never closed.
        let Ok(permit) = CLIENT_PERMITS.acquire().await else {
            return;
        };

        // Without `TCP_NODELAY`, small messages wait for an acknowledgement. The call fails if the
        // client has disconnected already.
        let _ = client.set_nodelay(true);

        let connection = self
            .clone()
            .serve_client(client, peer, clients, agent.clone(), number);
        self.tasks.spawn(async move {
            connection.await;
            drop(permit);
        });
    }

    /// Connects admitted devices to the TCP port `number` of an agent. Devices have a separate
    /// limit on connections, so that a stranger cannot lock out the programs of this computer.
    async fn accept_devices(&self, number: u16, agent: Name) {
        let mut listener = LanListener::new(self.clone(), number, agent.clone());
        // One client of a stack may be the user's reverse proxy, with all its own clients.
        let limits = if self.entrance.is_public(&agent, AgentPort::Tcp(number)) {
            ClientLimits::CONTAINERS
        } else {
            ClientLimits::LAN
        };
        let slots = ClientSlots::new(limits, self.entrance.proxies());

        loop {
            let (client, peer) = slots.accept(&mut listener).await;
            let connection = self.clone().serve_client(
                client,
                peer,
                PortClients::Devices,
                agent.clone(),
                number,
            );
            self.tasks.spawn(connection);
        }
    }

    /// Copies bytes between a client and an agent in both directions, until both sides have closed.
    async fn serve_client(
        self,
        mut client: impl AsyncRead + AsyncWrite + Unpin,
        peer: SocketAddr,
        clients: PortClients,
        agent: Name,
        number: u16,
    ) {
        let port = match self.entrance.stack_port(&agent, AgentPort::Tcp(number)) {
            Some(port) if port.is_http => AgentPort::Http,
            _ => AgentPort::Tcp(number),
        };

        let deadline = Instant::now() + CONNECT_TIMEOUT;
        // With sticky sessions, the client's address decides the replica. `Downstream` formats the
        // address as it does for HTTP, so that both protocols choose the same replica.
        let address = Downstream::new(peer.ip()).address;
        let replica = self.replica_for(&agent, address.as_bytes());
        let target = replica.as_ref().unwrap_or(&agent);
        let mut connection = match self.connect(target, port, Caller::at(peer), deadline).await {
            Ok(connection) => connection,
            Err(error) => {
                tracing::debug!(%agent, number, %error, "client is disconnected");
                return;
            }
        };

        let tunnel = &mut connection.tunnel;
        let relay = async {
            // Browsers do not reach the listeners for containers, so these need no check.
            let is_admitted = matches!(clients, PortClients::Containers)
                || self.entrance.is_public(&agent, port)
                || self
                    .check_first_bytes(&mut client, clients, tunnel, &agent, port)
                    .await
                    .is_ok();
            if is_admitted {
                relay_bytes(&mut client, tunnel).await;
            }
        };
        self.run_connection(&connection.instance, relay).await;
    }

    /// Checks a client's first bytes, and forwards them to the agent. If they are a request that a
    /// foreign web page has made a browser send, responds with 403 and fails instead.
    async fn check_first_bytes(
        &self,
        client: &mut (impl AsyncRead + AsyncWrite + Unpin),
        clients: PortClients,
        tunnel: &mut Tunnel,
        agent: &Name,
        port: AgentPort,
    ) -> io::Result<()> {
        let is_device = matches!(clients, PortClients::Devices);
        let is_own_host = |host: &str| {
            let cannot_be_rebound = if is_device {
                is_private_host(host)
            } else {
                is_local(host)
            };
            cannot_be_rebound || self.owner_of(host).as_ref() == Some(agent)
        };
        let (bytes, opening) = read_opening(client, tunnel, is_own_host).await?;

        let is_admitted = match opening {
            Opening::Harmless => true,
            Opening::ForeignPage(headers) => {
                let origins = self.origins(agent, port).await;
                let page_port = if is_device {
                    Some(Port::LAN)
                } else {
                    self.endpoint_port.get().copied()
                };
                is_from_listed_origin(&headers, &origins, page_port)
            }
            Opening::Refused => false,
        };
        if is_admitted {
            tunnel.write_all(&bytes).await?;
            return tunnel.flush().await;
        }

        let response =
            format!("HTTP/1.1 403 Forbidden\r\nConnection: close\r\n\r\n{FOREIGN_PAGE_TEXT}");
        client.write_all(response.as_bytes()).await?;
        Err(ErrorKind::PermissionDenied.into())
    }
}

impl BlockedPorts {
    /// Returns the ports at which this node cannot listen.
    pub(crate) fn list(&self) -> Vec<BlockedPort> {
        self.0.lock().values().cloned().collect()
    }

    /// Lists a port until the returned value is dropped.
    pub(super) fn add(&self, port: BlockedPort) -> BlockedEntry {
        let BlockedPort { number, agent, cause, is_on_lan } = &port;
        tracing::warn!(%agent, number, %cause, is_on_lan, "port of an agent is not available here");

        let key = BlockedPortKey { number: *number, is_on_lan: *is_on_lan };
        self.0.lock().insert(key, port);
        BlockedEntry { ports: self.clone(), key }
    }

    /// Listens at the port `number` of both loopback addresses, once both are free. If another
    /// program has `127.0.0.1` and this node took `::1`, some of that program's clients would reach
    /// the agent instead.
    async fn bind(&self, number: u16, agent: &Name) -> LoopbackListener {
        // Once set, this guard keeps the port listed until the function ends.
        let mut blocked = None;
        let mut failures = 0_u32;

        loop {
            match LoopbackListener::bind((Ipv4Addr::LOCALHOST, number).into()) {
                Ok(listener) => return listener,
                Err(error) if failures == FAILURES_BEFORE_PROBLEM => {
                    let port = BlockedPort {
                        number,
                        agent: agent.clone(),
                        cause: error.kind(),
                        is_on_lan: false,
                    };
                    blocked.replace(self.add(port));
                }
                Err(_) => {}
            }

            failures = failures.saturating_add(1);
            sleep(BIND_INTERVAL).await;
        }
    }
}

impl Drop for BlockedEntry {
    fn drop(&mut self) {
        self.ports.0.lock().remove(&self.key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn port_of_another_program_is_listed_until_it_is_free() {
        let other_program = LoopbackListener::bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let number = other_program.local_addr().unwrap().port();
        let ports = BlockedPorts::default();
        let agent = Name::new("db").unwrap();
        let end_other_program = async {
            while ports.list().is_empty() {
                sleep(BIND_INTERVAL).await;
            }
            drop(other_program);
        };

        let (listener, ()) = tokio::join!(ports.bind(number, &agent), end_other_program);

        assert_eq!(listener.local_addr().unwrap().port(), number);
        assert!(ports.list().is_empty());
    }
}
