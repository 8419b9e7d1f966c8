//! Listeners at the TCP ports of agents: on loopback for those that run on other nodes, and for
//! containers.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    io::ErrorKind,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
    time::Duration,
};

use axum::serve::Listener;
use covey_os::task::Task;
use covey_types::Name;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{Semaphore, SemaphorePermit},
    time::{Instant, sleep},
};

use super::{AgentPort, CONNECT_TIMEOUT, Gateway, tunnel::pass_bytes};

/// Interval between attempts to listen at a port that is in use.
pub(super) const BIND_INTERVAL: Duration = Duration::from_millis(200);
/// Number of failed attempts before a warning. Killed processes of an agent that ran here close
/// their sockets a moment after its end.
const SILENT_FAILURES: u32 = 5;

/// Places for clients: as many as for tunnels. Further ones wait in the system, so that no user of the
/// computer takes the descriptors that the node needs for its files.
static PLACES: Semaphore = Semaphore::const_new(1_024);

/// Clients that connect to agents by the numbers of their TCP ports.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PortClients {
    /// Programs of this machine, on loopback.
    Programs,
    /// Containers of this node.
    Containers,
}

/// Open ports, each for an agent.
#[derive(Debug)]
pub(crate) struct TcpListeners {
    gateway: Gateway,
    clients: PortClients,
    open: BTreeMap<u16, (Name, Task)>,
}

impl TcpListeners {
    pub(crate) fn new(gateway: Gateway, clients: PortClients) -> Self {
        Self { gateway, clients, open: BTreeMap::new() }
    }

    /// Listens at exactly these ports. Returns once all further ports are closed, so that a program
    /// can listen there; accepted connections stay open.
    pub(crate) async fn set(&mut self, ports: BTreeMap<u16, Name>) {
        let surplus = self.open.extract_if(.., |at, (agent, _)| ports.get(at) != Some(&*agent));
        for (_, (_, task)) in surplus.collect::<Vec<_>>() {
            task.abort();
            // The task was aborted.
            drop(task.await);
        }
        for (number, agent) in ports {
            if let Entry::Vacant(place) = self.open.entry(number) {
                let gateway = self.gateway.clone();
                let clients = self.clients;
                let target = agent.clone();
                let listen = move || gateway.clone().listen(clients, number, target.clone());
                let task = Task::spawn(self.gateway.supervisor.supervise("TCP listener", listen));
                place.insert((agent, task));
            }
        }
    }
}

impl Gateway {
    /// Accepts connections to the TCP port `number` of an agent, until the task is aborted.
    async fn listen(self, clients: PortClients, number: u16, agent: Name) {
        match clients {
            PortClients::Programs => {
                tokio::join!(
                    self.listen_at((Ipv4Addr::LOCALHOST, number).into(), &agent),
                    self.listen_at((Ipv6Addr::LOCALHOST, number).into(), &agent),
                );
            }
            PortClients::Containers => self.listen_for_containers(number, &agent).await,
        }
    }

    async fn listen_at(&self, address: SocketAddr, agent: &Name) {
        if let Some(listener) = bind(address, agent).await {
            self.accept_clients(listener, address.port(), agent).await;
        }
    }

    /// Passes the clients of a listener on to the TCP port `number` of an agent.
    pub(super) async fn accept_clients(
        &self,
        mut listener: impl Listener<Io = TcpStream>,
        number: u16,
        agent: &Name,
    ) {
        loop {
            let (client, _) = Listener::accept(&mut listener).await;
            // The semaphore is never closed.
            let Ok(place) = PLACES.acquire().await else { return };
            self.tasks.spawn(self.clone().serve_client(client, place, agent.clone(), number));
        }
    }

    /// Passes the bytes of a client on to an agent, and back, until both sides have closed.
    async fn serve_client(
        self,
        mut client: TcpStream,
        _place: SemaphorePermit<'static>,
        agent: Name,
        port: u16,
    ) {
        // Without the option, small messages wait for an acknowledgement.
        let _gone_already = client.set_nodelay(true);
        let deadline = Instant::now() + CONNECT_TIMEOUT;
        match self.connect(&agent, AgentPort::Tcp(port), deadline).await {
            Ok(mut agent) => {
                let passing = pass_bytes(&mut client, &mut agent.tunnel);
                self.run_connection(&agent.instance, passing).await;
            }
            Err(error) => tracing::debug!(%agent, port, %error, "client is disconnected"),
        }
    }
}

/// Listens at an address of loopback once the address is free; `None` on a machine without IPv6.
async fn bind(address: SocketAddr, agent: &Name) -> Option<TcpListener> {
    let mut failures = 0_u32;
    loop {
        match TcpListener::bind(address).await {
            Ok(listener) => return Some(listener),
            Err(error) if address.is_ipv6() && error.kind() != ErrorKind::AddrInUse => return None,
            Err(error) if failures == SILENT_FAILURES => {
                tracing::warn!(%agent, %address, %error, "port of an agent is not available here");
            }
            Err(_) => {}
        }
        failures = failures.saturating_add(1);
        sleep(BIND_INTERVAL).await;
    }
}
