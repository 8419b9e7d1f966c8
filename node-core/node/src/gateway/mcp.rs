//! Connections to the MCP servers of agents, through the node that runs each agent.
//!
//! A connection carries JSON-RPC messages, one per line. It looks the same whether the server
//! listens at a port or uses its standard streams.

use std::time::Duration;

use covey_net::Tunnel;
use covey_types::Name;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    time::{Instant, sleep},
};

use super::{
    AgentPort, CONNECT_TIMEOUT, Caller, ConnectError, Gateway, NewConnection,
    connections::{InFlight, Instance},
};

/// Time after the loss of a route in which a response may still arrive. A server that is being
/// stopped has five seconds to finish.
const GRACE_PERIOD: Duration = Duration::from_secs(6);
/// Maximum length of a line in bytes; more than the longest message that a server's node forwards.
const MAX_LINE_LEN: u64 = 16 << 20;

/// Connection to the MCP server of an agent, for one request.
#[expect(missing_debug_implementations, reason = "a tunnel has none")]
pub struct McpConnection {
    gateway: Gateway,
    stream: BufReader<Tunnel>,
    instance: Instance,
    _in_flight: InFlight,
}

impl Gateway {
    /// Connects to the MCP server of an agent, or of its least busy replica. Waits for a server
    /// that is moving or restarting.
    ///
    /// # Errors
    ///
    /// See [`ConnectError`].
    pub async fn connect_mcp(&self, agent: &Name) -> Result<McpConnection, ConnectError> {
        let deadline = Instant::now() + CONNECT_TIMEOUT;
        let connection = self.connect(agent, AgentPort::Mcp, Caller::Program, deadline).await?;
        let NewConnection { tunnel, instance, in_flight } = connection;

        let stream = BufReader::new(tunnel);
        Ok(McpConnection { gateway: self.clone(), stream, instance, _in_flight: in_flight })
    }
}

impl McpConnection {
    /// Sends a request; `None` if the server is lost.
    pub async fn send(&mut self, line: &str) -> Option<()> {
        self.stream.write_all(line.as_bytes()).await.ok()?;
        self.stream.write_all(b"\n").await.ok()?;
        self.stream.flush().await.ok()
    }

    /// Returns the next message; `None` if the server is lost. Not cancel-safe: the connection
    /// cannot be used after the future was dropped.
    pub async fn next(&mut self) -> Option<String> {
        let Self { gateway, stream, instance, .. } = self;
        let mut stream = stream.take(MAX_LINE_LEN);
        let mut line = Vec::new();

        // A node that loses its power does not close the connection, so the route is watched too.
        let route_loss = async {
            gateway.wait_for_route_loss(instance).await;
            sleep(GRACE_PERIOD).await;
        };
        let length = tokio::select! {
            read = stream.read_until(b'\n', &mut line) => read.ok()?,
            () = route_loss => return None,
        };

        // The newline is missing if the connection closed, or if the line is too long.
        let is_complete = length > 0 && line.pop() == Some(b'\n');
        if !is_complete {
            return None;
        }
        String::from_utf8(line).ok()
    }
}
