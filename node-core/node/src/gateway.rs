//! Gateway: connections to the ports of agents, under one address on every member.
//!
//! `http://NAME.localhost:PORT`, at the port of the panel, reaches the first HTTP port of the agent
//! `NAME` wherever the agent runs. An agent's TCP port is reached at its own number, where
//! `TcpListeners` relay it. They listen on the container networks of every node, and on loopback
//! of every node except the agent's, where the agent itself listens.
//!
//! - `server` accepts requests, and `http` or `grpc` forwards them.
//! - `exchange` retries requests, and `keep_alive` lets a `POST` reuse a connection.
//! - `connect` opens a connection to the agent's port, through a tunnel of the
//!   fabric (the network of the members) if the agent runs on another node.
//! - `caller` decides from which address a stack gets that connection.
//! - `spare_routing` leads requests around members that have fallen silent.
//! - `lan` serves agents to devices without Covey, and `entrance` decides who gets in.
//! - `tls` does the same with HTTPS.
//! - `domain` serves the names under a domain, and `visitors` tells home from the internet.
//! - `outside_access` disconnects outsiders from a site that is closed to them.
//! - `stack_ports` gives up a port when a local container needs it.
//! - `names` selects the agent by the host name, and the replica by the client.
//! - `upload` lets an agent refuse a body early.
//! - [`model_requests`] recognises requests to language models, and passes them to a [`ModelHook`].
//! - `model_filter` refuses requests that would manage a model server.
//! - `output_commit` holds responses for synchronous replication, also at `relayed_ports`.
//! - `reserved` keeps requests from the servers that are reserved for others.
//! - `mcp` sends requests to MCP servers.
//! - `reports` sends the counts of requests and connections to the members.
//!
//! # Invariants
//!
//! - **G1 Never twice.** A request that an agent may have received is sent again only if it is safe
//!   (RFC 9110, section 9.2.1) and has no body, or if it is a request to a model.
//! - **G2 Streamed.** Only the body of a request to a model is buffered, and a piece of a held
//!   response. A slow reader slows down its own connection, and no other.
//! - **G3 Apart.** A web page reaches only the agent that served it, and agents that list its
//!   origin. No agent's page reaches the control interface, which has another origin. A stack that
//!   is open to the network decides about web pages by itself, at all its addresses.
//! - **G4 Within the machine.** Containers reach only agents. The local network reaches only the
//!   agents that a person opened to it, and with a key the models.
//! - **G5 Use alone.** A model server gets only requests that use its models, and none that manage
//!   them, whichever address the client uses.
//! - **G6 Opened by an admin.** At the ports 80 and 443, a client outside the home reaches only the
//!   sites that an admin opened to the internet, and never under a private address of a relay.
//! - **G7 Committed first.** With synchronous replication, no part of the response to an unsafe
//!   request leaves the agent's node before a commit that began after that part had arrived.
//! - **G8 No more than the engine.** A port that the engine opens only on loopback, or not at a
//!   fixed number, serves only the programs of the stack's home and of the computer that runs it.
//!   A stack sees a forwarded device at an address of the LAN, except with synchronous replication.

mod audience;
mod browser;
mod caller;
mod clients;
mod coalesce;
mod connections;
mod containers;
mod domain;
mod entrance;
mod exchange;
mod first_client;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod fuzz;
mod grpc;
pub mod headers;
mod http;
mod keep_alive;
mod lan;
mod lan_listener;
mod listeners;
mod loopback;
mod mcp;
mod model_filter;
mod model_hook;
pub mod model_requests;
mod names;
mod output_commit;
mod outside_access;
mod relayed_ports;
mod reports;
mod reserved;
mod server;
mod spare_routing;
mod spread;
mod stack_ports;
mod tls;
mod trace;
mod tunnel;
mod upload;
mod visitors;

use std::{
    io::ErrorKind,
    sync::{Arc, OnceLock},
    time::Duration,
};

use covey_net::{Net, Tunnel};
use covey_os::task::TaskSet;
use covey_raft::ConsensusHandle;
use covey_runner::Host;
use covey_types::{Name, agent::Port};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use self::{
    caller::Caller,
    connections::{Connections, InFlight},
    entrance::EntranceTable,
    listeners::BlockedPorts,
    spare_routing::wait_for_detour,
    stack_ports::ContainerPorts,
    tunnel::PortServer,
};
use crate::{
    address::Addresses,
    base::{Base, requests::RequestQueue, supervisor::Supervisor},
    observe::{
        traces::Traces,
        traffic::{TrafficMeters, TrafficTable},
    },
    rpc::{AgentCallError, NodeRpc, PreviousAttempt},
    settings::NodeSettings,
    wake_on_lan::WakeOnLan,
};

pub use audience::host_of;
pub(crate) use clients::ClientLimits;
pub use connections::Instance;
pub(crate) use headers::agent_of;
pub use headers::is_loopback;
pub(crate) use lan::LanServices;
pub(crate) use lan_listener::PATH_CHECK_PORT;
pub(crate) use listeners::{BlockedPort, PortClients, TcpListeners};
pub use loopback::LoopbackListener;
pub use mcp::McpConnection;
pub use model_filter::NotShared;
pub use model_hook::{ModelHook, ModelSlot, ModelTraffic, ModelTurn, OwnModel};
pub use model_requests::ClientSource;
pub(crate) use model_requests::is_local_model_request;
pub(crate) use relayed_ports::CommitFilters;
pub use server::Downstream;
pub(crate) use server::serve;
pub use spread::Spread;
pub(crate) use stack_ports::PortClaim;
pub(crate) use tls::TlsSite;

/// Connections to the ports of agents; cheap to clone.
#[derive(Clone, Debug)]
pub struct Gateway {
    net: Net,
    host: Host,
    rpc: NodeRpc,
    requests: RequestQueue,
    consensus: ConsensusHandle,
    connections: Connections,
    blocked_ports: BlockedPorts,
    container_ports: ContainerPorts,
    /// Addresses of agents, and the rules that admit devices on the local network.
    entrance: EntranceTable,
    /// The `PORT` in `http://NAME.localhost:PORT`; set once this node's HTTP endpoint is open.
    endpoint_port: Arc<OnceLock<u16>>,
    meters: TrafficMeters,
    traces: Traces,
    models: ModelSlot,
    wake: WakeOnLan,
    supervisor: Supervisor,
    /// Tasks of single connections.
    tasks: TaskSet,
}

/// Port of an agent, as a client selects it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum AgentPort {
    /// First port for HTTP.
    Http,
    /// TCP port with this number.
    Tcp(u16),
    /// MCP server, at a port or on standard streams; see [`Host::connect_mcp`].
    Mcp,
    /// Language models: at the first port for HTTP, or behind a URL; see [`Host::connect_api`].
    Models,
}

impl AgentPort {
    /// Whether this selection matches a port in an agent's specification.
    fn selects(self, port: &Port) -> bool {
        match self {
            Self::Tcp(number) => port.tcp_number() == Some(number),
            Self::Http | Self::Mcp | Self::Models => port.protocol.is_http(),
        }
    }
}

/// New connection to an instance of an agent.
struct NewConnection {
    tunnel: Tunnel,
    instance: Instance,
    /// Counts the connection as load on the instance until it is dropped.
    in_flight: InFlight,
}

/// Time that a client waits for an agent that is moving or restarting.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// Pause between two rounds of attempts. Without it, `connect` would spin on a node that refuses
/// tunnels, because that node counts as connected and its route is returned at once.
const RETRY_PAUSE: Duration = Duration::from_millis(20);
/// Time after which an agent that refused a connection is tried again, although it has not moved.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Reason why no connection to an agent was opened.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The agent cannot be reached.
    #[error(transparent)]
    Agent(#[from] AgentCallError),
    /// The agent has no such port: add one to its specification.
    #[error("{0} has no such port")]
    NoPort(Name),
    /// The stack does not open the port to other computers: use it at the stack's home.
    #[error(
        "this port of {0} is open only on its home computer and on the computer that runs it; to \
         use it here, publish it for your network, as in `8080:80`"
    )]
    Private(Name),
    /// The agent is a model server that is reserved for another account: wait for the end.
    #[error("{reservation}")]
    Reserved { reservation: String },
}

/// Failure of one attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ConnectFailure {
    /// The agent's node is not connected.
    NotConnected,
    /// The agent does not run on the node of the route, or does not accept connections.
    NotHere,
    /// The agent runs on that node, but has no such port.
    NoPort,
    /// The port is closed to this node.
    Private,
}

/// Creates the gateway, and accepts the tunnels of other members to the agents of this node.
pub(crate) fn start(
    base: &Base,
    rpc: NodeRpc,
    traces: Traces,
    wake: WakeOnLan,
    settings: NodeSettings,
    traffic: TrafficTable,
    addresses: &Addresses,
) -> Gateway {
    let entrance = EntranceTable::new(settings, addresses.watch());
    let server = PortServer {
        host: base.host.clone(),
        tasks: base.tasks.clone(),
        entrance: entrance.clone(),
    };
    base.tunnels
        .register(move |from, request, stream| server.clone().accept(from, request, stream));

    let Base { net, host, requests, supervisor, tasks, .. } = base.clone();
    let connections = Connections::new(supervisor.clone());
    let meters = TrafficMeters::default();
    let gateway = Gateway {
        net,
        host,
        rpc,
        requests,
        consensus: base.consensus.clone(),
        connections,
        blocked_ports: BlockedPorts::default(),
        container_ports: ContainerPorts::default(),
        entrance,
        endpoint_port: Arc::default(),
        meters,
        traces,
        models: ModelSlot::default(),
        wake,
        supervisor,
        tasks,
    };

    base.supervise_with("traffic reports", (gateway.clone(), traffic), |base, (gateway, table)| {
        reports::send_reports(base, gateway, table)
    });
    base.supervise_with("ports of containers", gateway.clone(), stack_ports::follow);

    gateway
}

impl Gateway {
    /// Returns the place where the extension for language models installs its hook.
    pub fn models(&self) -> &ModelSlot {
        &self.models
    }

    /// Returns the calls to agents, which know their routes.
    pub fn rpc(&self) -> &NodeRpc {
        &self.rpc
    }

    /// Returns the sender of wake-up packets.
    pub fn wake(&self) -> &WakeOnLan {
        &self.wake
    }

    /// Returns the meters of the requests that enter the cluster by this node.
    pub fn meters(&self) -> &TrafficMeters {
        &self.meters
    }

    /// Returns the TCP ports of agents at which this node cannot listen.
    pub(crate) fn blocked_ports(&self) -> Vec<BlockedPort> {
        let mut ports = self.blocked_ports.list();
        let stacks = &self.entrance.addresses.borrow().stacks;

        // Do not report a stack's privileged ports, such as 80. They need root, so only the
        // container engine on the stack's own computer is expected to open them.
        ports.retain(|port| {
            let needs_root = port.cause == ErrorKind::PermissionDenied;
            !(needs_root && stacks.contains(&port.agent))
        });
        ports
    }

    /// Records the port at which this node serves the pages of agents. Later calls have no effect.
    pub(crate) fn set_endpoint_port(&self, port: u16) {
        self.endpoint_port.get_or_init(|| port);
    }

    /// Returns a copy of this gateway with a separate connection pool and separate load counts.
    pub fn with_own_connections(&self) -> Self {
        Self { connections: Connections::new(self.supervisor.clone()), ..self.clone() }
    }

    /// Returns the other origins whose web pages may use an agent's port. The list is empty if the
    /// node has stopped.
    async fn origins(&self, agent: &Name, port: AgentPort) -> Vec<String> {
        let agent = agent.clone();
        let lookup = self.requests.read(move |node| {
            let spec = node.spec(&agent)?;
            let selected = spec.ports.iter().find(|candidate| port.selects(candidate))?;
            Some(selected.origins.clone())
        });

        let mut origins = lookup.await.ok().flatten().unwrap_or_default();

        // The name of an agent also stands for its page under the domain.
        for (name, site) in &self.entrance.addresses.borrow().sites {
            if origins.iter().any(|listed| listed == name.as_str()) {
                origins.push(format!("https://{}", site.host));
            }
        }
        origins
    }

    /// Returns `true` if an empty connection reaches the web port that is forwarded at `number`.
    pub(crate) async fn reaches(&self, agent: &Name, number: u16, limit: Duration) -> bool {
        let port = match self.entrance.stack_port(agent, AgentPort::Tcp(number)) {
            Some(port) if !port.is_http => AgentPort::Tcp(number),
            _ => AgentPort::Http,
        };
        self.connect(agent, port, Caller::Device, Instant::now() + limit)
            .await
            .is_ok()
    }

    /// Opens a connection to an agent, or to its least busy replica. Waits until `deadline` for an
    /// agent that is moving or restarting.
    async fn connect(
        &self,
        agent: &Name,
        port: AgentPort,
        caller: Caller,
        deadline: Instant,
    ) -> Result<NewConnection, ConnectError> {
        if !self.rpc.may_call() {
            return Err(AgentCallError::Refused.into());
        }

        let start = Instant::now();
        loop {
            let mut last_failure = None;
            for instance in self.unreserved_instances(agent, port).await? {
                let route = instance.route;
                let in_flight = self.connections.begin(&instance.name);

                // Each attempt may take as long as all earlier ones. With a fixed timeout, none
                // would succeed while a large snapshot fills a slow link.
                let patience = start
                    .elapsed()
                    .min(deadline.saturating_duration_since(Instant::now()));

                // Give up on this instance if its node falls silent while another one can answer.
                let opened = tokio::select! {
                    biased;
                    opened = self.open(&instance.name, port, caller, route, patience) => opened,
                    () = self.wait_for_route_loss(&instance) => Err(ConnectFailure::NotConnected),
                    () = wait_for_detour(self.rpc.routes(), agent, route.node) => {
                        Err(ConnectFailure::NotConnected)
                    }
                };

                let attempt = match opened {
                    Ok(tunnel) => return Ok(NewConnection { tunnel, instance, in_flight }),
                    Err(ConnectFailure::NoPort) => return Err(ConnectError::NoPort(instance.name)),
                    Err(ConnectFailure::Private) => {
                        return Err(ConnectError::Private(instance.name));
                    }
                    Err(ConnectFailure::NotConnected) => PreviousAttempt::NotConnected(route),
                    Err(ConnectFailure::NotHere) => PreviousAttempt::NotHere(route),
                };
                last_failure = Some((instance.name, attempt));
            }

            // No instance accepted the connection, or none is running.
            let (awaited, previous) = match last_failure {
                Some(last_failure) => last_failure,
                None => (self.instance_to_await(agent, deadline).await?, PreviousAttempt::Nothing),
            };
            sleep(RETRY_PAUSE).await;

            // Waits briefly for a new route. The next round reads the routes from the table again.
            let until = deadline.min(Instant::now() + RETRY_INTERVAL);
            match self.rpc.request_route(&awaited, previous, until).await {
                Ok(_) => {}
                Err(AgentCallError::Unreachable { .. }) if until < deadline => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Returns an agent's running instances, best first.
    ///
    /// An agent without replicas has one: itself, or the spare that stands in for it. Replicas are
    /// sorted by load, except that those on members with late heartbeats come last.
    fn instances(&self, agent: &Name) -> Vec<Instance> {
        let routes = self.rpc.routes();
        if let Some(route) = routes.serving(agent) {
            return vec![Instance { name: agent.clone(), route }];
        }

        let mut replicas: Vec<Instance> = routes
            .replicas(agent)
            .into_iter()
            .map(|(name, route)| Instance { name, route })
            .collect();
        self.connections.sort(&mut replicas, self.net.node());
        // This sort is stable, so both groups stay ordered by load.
        replicas.sort_by_key(|replica| routes.is_overdue(replica.route.node));
        replicas
    }

    /// Returns the instance to wait for if none runs: the agent, or its first replica.
    async fn instance_to_await(
        &self,
        agent: &Name,
        deadline: Instant,
    ) -> Result<Name, AgentCallError> {
        let until = deadline.min(Instant::now() + RETRY_INTERVAL);
        let unknown = match self.rpc.request_route(agent, PreviousAttempt::Nothing, until).await {
            Ok(_) | Err(AgentCallError::Unreachable { .. }) => return Ok(agent.clone()),
            Err(error @ AgentCallError::Unknown { .. }) => error,
            Err(error) => return Err(error),
        };

        // A service with replicas has no instance under its own name.
        let Ok(first_replica) = Name::new(&format!("{agent}.1")) else {
            return Err(unknown);
        };
        let result = self
            .rpc
            .request_route(&first_replica, PreviousAttempt::Nothing, until)
            .await;
        match result {
            Err(AgentCallError::Unknown { .. }) => Err(unknown),
            _ => Ok(first_replica),
        }
    }
}
