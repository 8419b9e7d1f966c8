//! Load counts of agent instances, and the pool of idle HTTP connections.
//!
//! The gateway counts the requests and connections that it has in flight to each instance, and
//! prefers the least busy replica. After a response, an HTTP connection stays in the pool for a
//! moment, so that a burst of requests need not open a tunnel for each request.

use std::{
    collections::{BTreeMap, VecDeque},
    pin::Pin,
    sync::Arc,
    time::Duration,
};

use axum::body::Body;
use covey_node_logic::outbox::Route;
use covey_os::task::Task;
use covey_types::{Name, NodeId};
use hyper::client::conn::http1::SendRequest;
use parking_lot::Mutex;
use tokio::time::{Instant, Sleep, sleep};

use super::{AgentPort, Caller, http::ROUTE_CHECK_INTERVAL, keep_alive::KeepAlive};
use crate::{base::supervisor::Supervisor, observe::traffic::TrafficMeter};

/// Lifetime of a pooled connection. It is long enough for a page or a burst, and short because some
/// servers accept only one connection at a time.
const LIFETIME: Duration = Duration::from_secs(1);
/// Maximum number of idle connections: a quarter of the tunnels that a node may open.
const MAX_IDLE: usize = 256;
/// Maximum number of ports whose [`KeepAlive`] is remembered. A forgotten port is probed again.
const MAX_KNOWN_PORTS: usize = 256;

/// Running instance of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instance {
    /// Name of the agent, or of its replica.
    pub name: Name,
    pub route: Route,
}

/// Connections of one gateway; cheap to clone.
#[derive(Clone, Debug, Default)]
pub(super) struct Connections(Arc<Mutex<ConnectionTable>>);

#[derive(Debug, Default)]
struct ConnectionTable {
    /// Number of requests so far; the round-robin offset among instances with equal load.
    round_robin: usize,
    /// Requests and open TCP connections of each instance.
    in_flight: BTreeMap<Name, usize>,
    /// Pooled connections, oldest first. Some still transfer the end of a response.
    idle: VecDeque<HttpConnection>,
    /// Ports to which connections were opened, the least recent first.
    known_ports: VecDeque<(Instance, AgentPort, KeepAlive)>,
    /// Task that closes pooled connections at the end of their lifetime; `None` once the pool is
    /// empty.
    expiry: Option<Task>,
    supervisor: Supervisor,
}

/// HTTP connection to an instance.
#[derive(Debug)]
pub(super) struct HttpConnection {
    pub(super) instance: Instance,
    pub(super) port: AgentPort,
    pub(super) caller: Caller,
    pub(super) opened: Instant,
    /// `true` if the instance is on another node.
    pub(super) is_remote: bool,
    pub(super) sender: SendRequest<Body>,
    pub(super) meter: Arc<TrafficMeter>,
    pub(super) keep_alive: KeepAlive,
    /// Time at which the previous request was sent; `None` unless it succeeded.
    pub(super) last_success: Option<Instant>,
    /// Timer of the next check of the route. The requests share it, so that none has to set one.
    pub(super) route_check: Pin<Box<Sleep>>,
}

impl ConnectionTable {
    /// Returns what is known about a port, and marks the port as the most recent one.
    fn keep_alive(&mut self, instance: &Instance, port: AgentPort) -> KeepAlive {
        let ports = &mut self.known_ports;
        let index = ports
            .iter()
            .rposition(|known| known.0 == *instance && known.1 == port);
        let keep_alive = match index.and_then(|index| ports.remove(index)) {
            Some((.., keep_alive)) => keep_alive,
            None => KeepAlive::default(),
        };

        if ports.len() == MAX_KNOWN_PORTS {
            ports.pop_front();
        }
        ports.push_back((instance.clone(), port, keep_alive.clone()));
        keep_alive
    }
}

impl Connections {
    pub(super) fn new(supervisor: Supervisor) -> Self {
        Self(Arc::new(Mutex::new(ConnectionTable { supervisor, ..ConnectionTable::default() })))
    }

    /// Sorts instances by load, the least busy first. Among instances with equal load, those on the
    /// node `own_id` come first, and the others rotate round-robin.
    pub(super) fn sort(&self, instances: &mut [Instance], own_id: NodeId) {
        let table = self.0.lock();

        // The sort is stable, so the rotation decides the order of instances that tie.
        if let Some(offset) = table.round_robin.checked_rem(instances.len()) {
            instances.rotate_left(offset);
        }
        instances.sort_by_key(|instance| {
            let load = table.in_flight.get(&instance.name).copied().unwrap_or_default();
            let is_remote = instance.route.node != own_id;
            (load, is_remote)
        });
    }

    /// Counts a request or a TCP connection until the returned value is dropped.
    pub(super) fn begin(&self, instance: &Name) -> InFlight {
        self.begin_in(&mut self.0.lock(), instance)
    }

    fn begin_in(&self, table: &mut ConnectionTable, instance: &Name) -> InFlight {
        table.round_robin = table.round_robin.wrapping_add(1);
        *table.in_flight.entry(instance.clone()).or_default() += 1;
        InFlight { connections: self.clone(), instance: instance.clone() }
    }

    /// Returns the number of requests and TCP connections in flight, for each instance with any.
    pub(super) fn in_flight(&self) -> BTreeMap<Name, usize> {
        self.0.lock().in_flight.clone()
    }

    /// Wraps the sender of a connection that was just opened.
    pub(super) fn wrap(
        &self,
        instance: Instance,
        port: AgentPort,
        caller: Caller,
        sender: SendRequest<Body>,
        meter: Arc<TrafficMeter>,
    ) -> HttpConnection {
        let keep_alive = self.0.lock().keep_alive(&instance, port);
        HttpConnection {
            instance,
            port,
            caller,
            opened: Instant::now(),
            is_remote: false,
            sender,
            meter,
            keep_alive,
            last_success: None,
            route_check: Box::pin(sleep(ROUTE_CHECK_INTERVAL)),
        }
    }

    /// Adds a connection to the pool, even if it still transfers the end of a response. A
    /// connection that is older than `LIFETIME` is dropped instead.
    pub(super) fn keep(&self, connection: HttpConnection) {
        if connection.opened.elapsed() >= LIFETIME {
            return;
        }

        let mut table = self.0.lock();
        if table.idle.len() == MAX_IDLE {
            table.idle.pop_front();
        }
        table.idle.push_back(connection);

        if table.expiry.is_none() {
            let connections = self.clone();
            let expiry = table
                .supervisor
                .supervise("connection expiry", move || connections.clone().expire());
            let task = Task::spawn(expiry);
            table.expiry = Some(task);
        }
    }

    /// Removes from the pool the newest idle connection to this port of `instance`, and counts a
    /// request like [`Self::begin`].
    pub(super) fn take(
        &self,
        instance: &Instance,
        port: AgentPort,
        caller: Caller,
    ) -> Option<(HttpConnection, InFlight)> {
        let mut table = self.0.lock();
        let index = table.idle.iter().rposition(|idle| {
            idle.instance == *instance
                && idle.port == port
                && idle.caller == caller
                && idle.sender.is_ready()
        })?;
        let connection = table.idle.remove(index)?;
        Some((connection, self.begin_in(&mut table, &instance.name)))
    }

    /// Closes pooled connections at the end of their lifetime, until the pool is empty.
    async fn expire(self) {
        loop {
            sleep(LIFETIME).await;

            let mut table = self.0.lock();
            table.idle.retain(|idle| idle.opened.elapsed() < LIFETIME);
            if table.idle.is_empty() {
                // This task ends here. Clearing its handle makes `keep` start a new one.
                table.expiry = None;
                return;
            }
        }
    }
}

/// Guard that counts a request or a TCP connection as load of an instance, until it is dropped.
#[derive(Debug)]
pub(super) struct InFlight {
    connections: Connections,
    pub(super) instance: Name,
}

impl Drop for InFlight {
    fn drop(&mut self) {
        let mut table = self.connections.0.lock();
        let Some(count) = table.in_flight.get_mut(&self.instance) else {
            return;
        };

        *count -= 1;
        if *count == 0 {
            table.in_flight.remove(&self.instance);
        }
    }
}

#[cfg(test)]
mod tests {
    use covey_types::Epoch;
    use hyper::client::conn::http1;
    use hyper_util::rt::TokioIo;
    use tokio::{io::AsyncReadExt as _, task::yield_now, time::timeout};

    use super::*;

    const PORT: AgentPort = AgentPort::Http;
    const CALLER: Caller = Caller::Device;
    const OWN_ID: NodeId = NodeId([1; 32]);

    fn instance(name: &str, node: u8, epoch: u64) -> Instance {
        let route = Route { node: NodeId([node; 32]), epoch: Epoch(epoch), token: None };
        Instance { name: Name::new(name).unwrap(), route }
    }

    #[tokio::test(start_paused = true)]
    async fn idle_connection_is_reused_briefly_for_its_instance() {
        let (client, mut server) = tokio::io::duplex(64);
        let (mut sender, connection) = http1::handshake(TokioIo::new(client)).await.unwrap();
        drop(tokio::spawn(connection.without_shutdown()));
        sender.ready().await.unwrap();
        let connections = Connections::default();

        connections.keep(connections.wrap(
            instance("photos", 1, 1),
            PORT,
            CALLER,
            sender,
            Arc::default(),
        ));
        assert!(
            connections.take(&instance("photos", 1, 2), PORT, CALLER).is_none(),
            "it is a later instance"
        );
        assert!(
            connections
                .take(&instance("photos", 1, 1), AgentPort::Tcp(81), CALLER)
                .is_none()
        );
        assert!(
            connections
                .take(&instance("photos", 1, 1), PORT, Caller::Proxy)
                .is_none()
        );
        let (connection, _) = connections.take(&instance("photos", 1, 1), PORT, CALLER).unwrap();
        assert!(
            connections.take(&instance("photos", 1, 1), PORT, CALLER).is_none(),
            "it is in use"
        );

        connections.keep(connection);
        assert_eq!(server.read(&mut [0]).await.unwrap(), 0, "it is closed after a while");
        assert!(connections.take(&instance("photos", 1, 1), PORT, CALLER).is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn idle_connection_is_closed_after_a_panic_of_the_expiry() {
        let (client, mut server) = tokio::io::duplex(64);
        let (sender, connection) = http1::handshake(TokioIo::new(client)).await.unwrap();
        drop(tokio::spawn(connection.without_shutdown()));
        let supervisor = Supervisor::default();
        let connections = Connections::new(supervisor.clone());
        connections.keep(connections.wrap(
            instance("photos", 1, 1),
            PORT,
            CALLER,
            sender,
            Arc::default(),
        ));
        yield_now().await;

        supervisor.faults.plant_panic("connection expiry");

        let read_len = timeout(10 * LIFETIME, server.read(&mut [0])).await.unwrap().unwrap();
        assert_eq!((read_len, supervisor.recent_panics().len()), (0, 1));
    }

    #[test]
    fn request_goes_to_the_least_busy_replica_and_first_to_the_own_node() {
        let connections = Connections::default();
        let least_busy = || {
            let replicas = [("photos.1", 2), ("photos.2", 1), ("photos.3", 3)];
            let mut replicas = replicas.map(|(name, node)| instance(name, node, 1));
            connections.sort(&mut replicas, OWN_ID);
            replicas[0].name.clone()
        };

        let requests: Vec<_> = (0..3)
            .map(|_| (least_busy(), connections.begin(&least_busy())))
            .collect();
        let mut names: Vec<_> = requests.iter().map(|(name, _)| name.as_str()).collect();
        assert_eq!(names[0], "photos.2");
        names.sort_unstable();
        assert_eq!(names, ["photos.1", "photos.2", "photos.3"]);

        drop(requests);
        assert_eq!(least_busy().as_str(), "photos.2");
    }
}
