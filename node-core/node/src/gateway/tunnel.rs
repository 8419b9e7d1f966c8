//! Tunnels to agents on other nodes.
//!
//! The node of the client opens the tunnel and requests a port. The agent's node responds, and then
//! both nodes relay the bytes of the connection.

use std::{
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
    time::Duration,
};

use covey_net::Tunnel;
use covey_node_logic::outbox::Route;
use covey_os::task::TaskSet;
use covey_runner::Host;
use covey_types::{
    Epoch, Name, NodeId,
    agent::{PortProtocol, probe::is_web_port},
    certificate::Role,
};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use tokio::{
    io::{AsyncRead, AsyncWrite, copy_bidirectional_with_sizes},
    net::TcpStream,
    time::timeout,
};

use super::{
    AgentPort, CommitFilters, ConnectFailure, Gateway,
    caller::{Caller, lan_address},
    entrance::EntranceTable,
    first_client::FirstClient,
    keep_alive::STOP_DELAY,
    model_filter::filtered,
    upload::LingeringStream,
};
use crate::base::tunnel::{TunnelRequest, open_lasting, read, write};

/// Request for a connection to a port of an instance.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct PortRequest {
    agent: Name,
    epoch: Epoch,
    port: AgentPort,
    /// `true` for [`Caller::Proxy`]. Every other client of another node is a device.
    #[serde(default)]
    is_for_proxy: bool,
}

/// Part of the gateway that serves the tunnels of other members.
#[derive(Clone, Debug)]
pub(super) struct PortServer {
    pub(super) host: Host,
    pub(super) tasks: TaskSet,
    pub(super) entrance: EntranceTable,
}

impl TunnelRequest for PortRequest {
    const NAME: &'static str = "port";
    const ROLE: Role = Role::Worker;
}

/// Response to a [`PortRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum TunnelAnswer {
    /// The agent accepted the connection.
    Connected,
    /// The instance does not run here, or accepts no connection.
    NotHere,
    /// The agent has no such port.
    NoPort,
}

/// Timeout for the response to a `PortRequest`. It covers a round trip, and the connection from the
/// agent's node to the agent.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Timeout of one connection within this machine, which takes some microseconds.
const LOCAL_CONNECT_TIMEOUT: Duration = Duration::from_millis(40);
/// Number of attempts to connect to a local port; together they fit into [`RESPONSE_TIMEOUT`].
const CONNECT_ATTEMPTS: u32 = 40;
/// Buffer for each direction of a connection in bytes, which holds two tunnel frames. A smaller
/// buffer would shrink the frames of large bodies. At this size, a thousand connections already
/// take 64 MiB.
const BUFFER_LEN: usize = 32 << 10;

impl Gateway {
    /// Makes one attempt to connect to a model server; `None` if it is unreachable.
    pub fn open_model_server<'a>(
        &'a self,
        agent: &'a Name,
        route: Route,
    ) -> BoxFuture<'a, Option<Tunnel>> {
        Box::pin(async move {
            self.open(agent, AgentPort::Models, Caller::Program, route, RESPONSE_TIMEOUT)
                .await
                .ok()
        })
    }

    /// Makes one attempt to connect to an instance. Waits `patience` for another node, but at
    /// least [`RESPONSE_TIMEOUT`].
    pub(super) async fn open(
        &self,
        agent: &Name,
        port: AgentPort,
        caller: Caller,
        route: Route,
        patience: Duration,
    ) -> Result<Tunnel, ConnectFailure> {
        if route.node == self.net.node() {
            let is_remote = false;
            let (host, tasks) = (&self.host, &self.tasks);
            let result = connect_local(host, tasks, agent, route.epoch, port, caller, is_remote);
            return match result.await {
                Ok(stream) => Ok(stream),
                Err(TunnelAnswer::NoPort) => Err(ConnectFailure::NoPort),
                Err(TunnelAnswer::Connected | TunnelAnswer::NotHere) => {
                    Err(ConnectFailure::NotHere)
                }
            };
        }

        // The agent's node refuses too, but its answer does not say why.
        if self.entrance.is_closed_to(self.net.node(), agent, port) {
            return Err(ConnectFailure::Private);
        }

        let handshake = async {
            let is_for_proxy = caller == Caller::Proxy;
            let request =
                PortRequest { agent: agent.clone(), epoch: route.epoch, port, is_for_proxy };
            let mut tunnel = open_lasting(&self.net, route.node, &request).await.ok()?;
            let response = read(&mut tunnel).await.ok()?;
            Some((tunnel, response))
        };
        let Ok(Some((tunnel, answer))) = timeout(patience.max(RESPONSE_TIMEOUT), handshake).await
        else {
            return Err(ConnectFailure::NotConnected);
        };

        match answer {
            // An HTTP agent may respond and close before it has read the whole request.
            TunnelAnswer::Connected if port == AgentPort::Http => {
                Ok(Box::new(LingeringStream::new(tunnel)))
            }
            TunnelAnswer::Connected => Ok(tunnel),
            TunnelAnswer::NotHere => Err(ConnectFailure::NotHere),
            TunnelAnswer::NoPort => Err(ConnectFailure::NoPort),
        }
    }
}

impl PortServer {
    /// Connects a tunnel of the member `from` to a port of an instance, until it is closed.
    pub(super) async fn accept(self, from: NodeId, request: PortRequest, mut tunnel: Tunnel) {
        let Self { host, tasks, entrance } = self;
        let PortRequest { agent, epoch, port, is_for_proxy } = request;

        let result = if entrance.is_closed_to(from, &agent, port) {
            Err(TunnelAnswer::NoPort)
        } else {
            host.expect_requests(&agent, epoch, STOP_DELAY);
            let caller = if is_for_proxy { Caller::Proxy } else { Caller::Device };
            let is_remote = true;
            connect_local(&host, &tasks, &agent, epoch, port, caller, is_remote).await
        };
        let response = match &result {
            Ok(_) => TunnelAnswer::Connected,
            Err(refusal) => *refusal,
        };

        if write(&mut tunnel, &response).await.is_ok()
            && let Ok(mut stream) = result
        {
            relay_bytes(&mut tunnel, &mut stream).await;
        }
    }
}

/// Copies the bytes of each side to the other, until both have closed.
pub(super) async fn relay_bytes(
    client: &mut (impl AsyncRead + AsyncWrite + Unpin),
    agent: &mut Tunnel,
) {
    // Errors are ignored, because either side may close at any time.
    let _ = copy_bidirectional_with_sizes(client, agent, BUFFER_LEN, BUFFER_LEN).await;
}

/// Connects to an instance on this node.
async fn connect_local(
    host: &Host,
    tasks: &TaskSet,
    agent: &Name,
    epoch: Epoch,
    port: AgentPort,
    caller: Caller,
    is_remote: bool,
) -> Result<Tunnel, TunnelAnswer> {
    // A hosted API lies behind a URL, and has no port on this node.
    if port == AgentPort::Models
        && let Some(stream) = host.connect_api(agent, epoch)
    {
        return Ok(Box::new(stream));
    }

    // These come before `ports`, which fails if the instance has ended in the meantime.
    let is_synchronous = host.is_synchronous(agent, epoch);
    let private_port = match port {
        AgentPort::Tcp(number) => host.private_port(agent, epoch, number),
        AgentPort::Http | AgentPort::Mcp | AgentPort::Models => None,
    };
    let ports = host.ports(agent, epoch).ok_or(TunnelAnswer::NotHere)?;

    let matching_port = match port {
        AgentPort::Http | AgentPort::Models => {
            ports.iter().find(|(_, protocol)| protocol.is_http())
        }
        AgentPort::Tcp(tcp_port) => ports.iter().find(|(number, protocol)| {
            *number == private_port.unwrap_or(tcp_port) && !protocol.is_http()
        }),
        AgentPort::Mcp => {
            host.mark_served(agent, epoch);
            let stream = host.connect_mcp(agent, epoch).ok_or(TunnelAnswer::NoPort)?;
            return Ok(Box::new(stream));
        }
    };
    let (number, protocol) = *matching_port.ok_or(TunnelAnswer::NoPort)?;

    let stream = connect_as(caller, is_remote, host, agent, epoch, number).await;
    let stream = stream.ok_or(TunnelAnswer::NotHere)?;
    // Without `TCP_NODELAY`, small messages wait for an acknowledgement.
    stream.set_nodelay(true).map_err(|_| TunnelAnswer::NotHere)?;

    // A relayed TCP port may speak HTTP too.
    let stream: Tunnel = if is_synchronous && (protocol.is_http() || private_port.is_some()) {
        let filters = CommitFilters { host: host.clone(), tasks: tasks.clone() };
        Box::new(LingeringStream::new(filters.of(agent, epoch).connect(stream)))
    } else if protocol.is_http() {
        Box::new(LingeringStream::with_quick_ack(stream))
    } else {
        Box::new(stream)
    };

    let (host, agent) = (host.clone(), agent.clone());
    let mark_served = move || host.mark_served(&agent, epoch);
    let gets_probes =
        protocol.is_http() || matches!(port, AgentPort::Tcp(number) if is_web_port(number));
    let stream: Tunnel = if gets_probes {
        Box::new(FirstClient::new(stream, mark_served))
    } else {
        mark_served();
        stream
    };

    // Every connection to a model server goes through the filter, so that no client can manage the
    // server, for example delete a model.
    if protocol == PortProtocol::Openai {
        return Ok(filtered(stream, tasks));
    }
    Ok(stream)
}

/// Connects to the local port `number` of an instance, from the address that fits the caller.
/// `is_remote` is `true` for a client of another node.
async fn connect_as(
    caller: Caller,
    is_remote: bool,
    host: &Host,
    agent: &Name,
    epoch: Epoch,
    number: u16,
) -> Option<TcpStream> {
    // Through loopback, clients would reach a server in the computer's network that listens only
    // there, and would get the rights that many servers give to `localhost`.
    let is_device = host.is_host_network_port(agent, epoch, number)?
        || (caller == Caller::Device && host.is_bound_on_lan(agent, epoch, number));

    // On other systems, containers run in a virtual machine that only loopback leads to.
    if !is_device || !cfg!(target_os = "linux") {
        return connect(number).await;
    }

    match lan_address() {
        Some(ip) => connect_to_any(&[SocketAddr::new(ip, number)]).await,
        None if is_remote => None,
        // Without such an address, no device reaches this node's listeners.
        None => connect(number).await,
    }
}

/// Connects to a port of this node, at 127.0.0.1 or else at `::1`.
pub(super) async fn connect(number: u16) -> Option<TcpStream> {
    connect_to_any(&[(Ipv4Addr::LOCALHOST, number).into(), (Ipv6Addr::LOCALHOST, number).into()])
        .await
}

/// Connects to the first of this computer's `addresses` that accepts.
///
/// A program that has just started gets all waiting requests at once. Linux drops the connections
/// that exceed its listen backlog, and TCP retries only after a second. Many attempts with a short
/// timeout get through sooner than one long attempt.
async fn connect_to_any(addresses: &[SocketAddr]) -> Option<TcpStream> {
    for _ in 0..CONNECT_ATTEMPTS {
        let attempt = TcpStream::connect(addresses);
        if let Ok(result) = timeout(LOCAL_CONNECT_TIMEOUT, attempt).await {
            return result.ok();
        }
    }

    None
}

#[cfg(test)]
mod tests {
    use crate::base::tunnel::check_corpus;

    #[test]
    fn requests_keep_their_encoding() {
        check_corpus::<super::PortRequest>();
    }
}
