//! Tunnels to agents on other nodes.
//!
//! The node of the client opens the tunnel and requests a port; the agent's node answers, and both
//! pass on the bytes that follow.

use std::{net::Ipv4Addr, time::Duration};

use covey_core::outbox::Route;
use covey_host::Host;
use covey_net::Tunnel;
use covey_types::{Epoch, Name};
use serde::{Deserialize, Serialize};
use tokio::{
    io::{AsyncRead, AsyncWrite, copy_bidirectional_with_sizes},
    net::TcpStream,
    time::timeout,
};

use super::{AgentPort, ConnectFailure, Gateway};
use crate::base::tunnel::{TunnelRequest, open, read, write};

/// Request for a connection to a port of an instance.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct PortRequest {
    agent: Name,
    epoch: Epoch,
    port: AgentPort,
}

impl TunnelRequest for PortRequest {
    const NAME: &'static str = "port";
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

/// Timeout for the response: a connection within one machine, and a round trip.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Timeout of one connection within this machine, which takes some microseconds.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(40);
/// Attempts within [`ANSWER_TIMEOUT`].
const CONNECT_ATTEMPTS: u32 = 40;
/// Buffer for each direction of a connection in bytes, which holds two tunnel frames. A smaller
/// buffer would shrink the frames of large bodies. At this size, a thousand connections already
/// take 64 MiB.
const BUFFER_LEN: usize = 32 << 10;

impl Gateway {
    /// Makes one attempt to connect to an instance.
    pub(super) async fn open(
        &self,
        agent: &Name,
        port: AgentPort,
        route: Route,
    ) -> Result<Tunnel, ConnectFailure> {
        if route.node == self.net.node() {
            return match local(&self.host, agent, route.epoch, port).await {
                Ok(stream) => Ok(stream),
                Err(TunnelAnswer::NoPort) => Err(ConnectFailure::NoPort),
                Err(TunnelAnswer::Connected | TunnelAnswer::NotHere) => {
                    Err(ConnectFailure::NotHere)
                }
            };
        }
        let opening = async {
            let request = PortRequest { agent: agent.clone(), epoch: route.epoch, port };
            let mut tunnel = open(&self.net, route.node, &request).await.ok()?;
            let answer = read(&mut tunnel).await.ok()?;
            Some((tunnel, answer))
        };
        match timeout(ANSWER_TIMEOUT, opening).await.ok().flatten() {
            Some((tunnel, TunnelAnswer::Connected)) => Ok(tunnel),
            Some((_, TunnelAnswer::NotHere)) => Err(ConnectFailure::NotHere),
            Some((_, TunnelAnswer::NoPort)) => Err(ConnectFailure::NoPort),
            None => Err(ConnectFailure::NotConnected),
        }
    }
}

/// Connects a tunnel that a member opened to a port of an instance, until either side closes it.
pub(super) async fn accept(host: Host, request: PortRequest, mut tunnel: Tunnel) {
    let PortRequest { agent, epoch, port } = request;
    let connected = local(&host, &agent, epoch, port).await;
    let answer = connected.as_ref().err().copied().unwrap_or(TunnelAnswer::Connected);
    if write(&mut tunnel, &answer).await.is_ok()
        && let Ok(mut stream) = connected
    {
        pass_bytes(&mut tunnel, &mut stream).await;
    }
}

/// Passes on the bytes of each side to the other, until both have closed.
pub(super) async fn pass_bytes(
    client: &mut (impl AsyncRead + AsyncWrite + Unpin),
    agent: &mut Tunnel,
) {
    // Either end may close at any time.
    let _closed = copy_bidirectional_with_sizes(client, agent, BUFFER_LEN, BUFFER_LEN).await;
}

/// Connects to an instance on this node.
async fn local(
    host: &Host,
    agent: &Name,
    epoch: Epoch,
    port: AgentPort,
) -> Result<Tunnel, TunnelAnswer> {
    if port == AgentPort::Models
        && let Some(stream) = host.connect_api(agent, epoch)
    {
        return Ok(Box::new(stream));
    }
    let ports = host.ports(agent, epoch).ok_or(TunnelAnswer::NotHere)?;
    host.mark_served(agent, epoch);
    let requested = match port {
        AgentPort::Http | AgentPort::Models => ports.iter().find(|(_, speaks)| speaks.is_http()),
        AgentPort::Tcp(tcp) => {
            ports.iter().find(|(number, speaks)| *number == tcp && !speaks.is_http())
        }
        AgentPort::Mcp => {
            let stream = host.connect_mcp(agent, epoch).ok_or(TunnelAnswer::NoPort)?;
            return Ok(Box::new(stream));
        }
    };
    let (number, _) = *requested.ok_or(TunnelAnswer::NoPort)?;
    let stream = connect(number).await.ok_or(TunnelAnswer::NotHere)?;
    // Without the option, small messages wait for an acknowledgement.
    stream.set_nodelay(true).map_err(|_| TunnelAnswer::NotHere)?;
    Ok(Box::new(stream))
}

/// Connects to a port of this node.
///
/// A program that has started a moment ago gets all waiting requests at once. Linux drops those
/// beyond its queue of connections, and repeats them after a second; a new attempt is sooner.
async fn connect(number: u16) -> Option<TcpStream> {
    for _ in 0..CONNECT_ATTEMPTS {
        let attempt = TcpStream::connect((Ipv4Addr::LOCALHOST, number));
        if let Ok(connected) = timeout(CONNECT_TIMEOUT, attempt).await {
            return connected.ok();
        }
    }
    None
}
