//! HTTP endpoints that serve only agents and models: for the containers of this node, for the
//! devices on a home network, and at the port numbers that agents publish.
//!
//! The *audience* of an endpoint is the kind of client that it admits. The audience decides which
//! connections are accepted, how a host name selects an agent, and which limits apply.

use std::{
    future::pending,
    io,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use axum::{
    extract::Request,
    http::{HeaderMap, StatusCode, header::HOST},
    response::{IntoResponse as _, Response},
    serve::Listener,
};
use covey_runner::ContainerNetwork;
use covey_types::Name;
use socket2::{SockRef, TcpKeepalive};
use tokio::net::{TcpListener, TcpStream};

use super::{
    AgentPort, ClientLimits, ClientSource, Downstream, Gateway, agent_of,
    entrance::EntranceTable,
    model_requests::{has_model_key, is_model_request},
    names::lan_agent,
    serve,
    server::EndpointRules,
};

/// Clients of an endpoint, and the agents that they reach.
#[derive(Clone, Debug)]
pub(super) enum Audience {
    /// Containers of this node, which reach every agent at its usual address.
    Containers(ContainerNetwork),
    /// Devices on a home network, or in an allowed subnet.
    Lan(EntranceTable),
}

/// Listener that accepts only the connections of its audience.
#[derive(Debug)]
pub(super) struct AudienceListener {
    pub(super) listener: TcpListener,
    pub(super) audience: Audience,
}

/// Response to a client with a public address that asks for a stack.
const PUBLIC_CLIENT_TEXT: &str = "From a public address, use the port that this stack publishes, on the computer that runs it.\n";
/// Response to a container that asks for a private port of a stack.
const CONTAINER_TEXT: &str = "This stack doesn't open its port to other containers. Put both in one network, as with Compose.\n";
/// Idle time after which TCP keepalive probes check that a client is still connected.
const KEEPALIVE_TIME: Duration = Duration::from_mins(1);

impl Gateway {
    /// Forwards each request to the agent that its `Host` header names, until the future is
    /// dropped.
    pub(super) async fn serve_audience(&self, listener: AudienceListener) {
        let audience = listener.audience.clone();
        let rules = self.endpoint_rules(audience.limits());
        self.serve_admitted(listener, audience, rules).await;
    }

    /// Like [`Self::serve_audience`], for any kind of listener. The listener must accept only the
    /// clients that belong to `audience`.
    pub(super) async fn serve_admitted(
        &self,
        listener: impl Listener<Addr = SocketAddr>,
        audience: Audience,
        rules: EndpointRules,
    ) {
        let state = Arc::new((self.clone(), audience));
        let handler = move |request, client: Arc<Downstream>| {
            let state = Arc::clone(&state);
            async move {
                let (gateway, audience) = &*state;
                gateway.serve_host(audience, request, &client).await
            }
        };

        let never_shut_down = pending();
        serve(listener, &self.tasks, rules, never_shut_down, handler).await;
    }

    /// Serves a fixed port that `agent` publishes, until the future is dropped.
    ///
    /// To prevent DNS rebinding, the `Host` header must be one of the agent's host names, or a name
    /// that `is_own_host` accepts.
    pub(super) async fn serve_published(
        &self,
        listener: impl Listener<Addr = SocketAddr>,
        limits: ClientLimits,
        agent: Name,
        is_own_host: fn(&str) -> bool,
    ) {
        let state = Arc::new((self.clone(), agent));
        let handler = move |request: Request, client: Arc<Downstream>| {
            let state = Arc::clone(&state);
            async move {
                let (gateway, agent) = &*state;
                let has_valid_host = host_of(request.headers()).is_some_and(|host| {
                    is_own_host(host) || gateway.owner_of(host).as_ref() == Some(agent)
                });
                if !has_valid_host {
                    return no_agent();
                }

                gateway.serve(agent, request, &client).await
            }
        };

        let never_shut_down = pending();
        serve(listener, &self.tasks, self.endpoint_rules(limits), never_shut_down, handler).await;
    }

    /// Passes a request to the agent that its `Host` header names, or else to the models.
    pub(super) async fn serve_host(
        &self,
        audience: &Audience,
        request: Request,
        client: &Downstream,
    ) -> Response {
        let host = host_of(request.headers()).unwrap_or_default();
        let agent = match (audience, agent_of(host)) {
            (Audience::Containers(_), Some(labels)) => self.agent_at(labels).await,
            (Audience::Containers(_), None) => self.owner_of(host),
            (Audience::Lan(table), _) => lan_agent(host, &table.addresses.borrow()),
        };

        // A stack sees every client of the gateway at a private address, and may trust it for that.
        // So a client from the internet must not reach a stack this way.
        if let Audience::Lan(table) = audience
            && let Some(agent) = &agent
            && let Some(peer) = client.peer
            && table.would_disguise(peer.ip(), agent)
        {
            return (StatusCode::FORBIDDEN, PUBLIC_CLIENT_TEXT).into_response();
        }

        if let Audience::Containers(_) = audience
            && let Some(agent) = &agent
            && self.entrance.is_private(agent, AgentPort::Http)
        {
            return (StatusCode::FORBIDDEN, CONTAINER_TEXT).into_response();
        }

        // A device's key for the models must not reach an agent, whatever host the request names.
        let source = audience.source();
        let is_for_models_only = source == ClientSource::Lan && has_model_key(&request);
        if let Some(agent) = agent
            && !is_for_models_only
        {
            return self.serve(&agent, request, client).await;
        }

        if is_model_request(&request) {
            return Box::pin(self.serve_model_client(request, client, source)).await;
        }
        no_agent()
    }
}

/// Returns the `Host` header as text.
pub fn host_of(headers: &HeaderMap) -> Option<&str> {
    headers.get(HOST)?.to_str().ok()
}

pub(super) fn no_agent() -> Response {
    (StatusCode::NOT_FOUND, "No agent has this address.\n").into_response()
}

/// Sets the options of a client's socket; fails if the client has disconnected already.
pub(super) fn set_options(client: &TcpStream) -> io::Result<()> {
    // Without `TCP_NODELAY`, the parts of a streamed response wait for acknowledgements.
    client.set_nodelay(true)?;
    // A phone that leaves the network does not close its connection. Without keepalive, it would
    // count against the connection limit forever.
    SockRef::from(client).set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE_TIME))
}

impl Audience {
    /// Returns `true` if the client at `peer`, connected to the address `local_ip`, belongs to the
    /// audience.
    fn admits(&self, local_ip: IpAddr, peer: IpAddr) -> bool {
        match self {
            Self::Containers(network) => network.is_container(peer),
            Self::Lan(table) => table.admits(local_ip, peer),
        }
    }

    fn source(&self) -> ClientSource {
        match self {
            Self::Containers(_) => ClientSource::Computer,
            Self::Lan(_) => ClientSource::Lan,
        }
    }

    fn limits(&self) -> ClientLimits {
        match self {
            Self::Containers(_) => ClientLimits::CONTAINERS,
            Self::Lan(_) => ClientLimits::LAN,
        }
    }
}

impl Listener for AudienceListener {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TcpStream, SocketAddr) {
        loop {
            let (client, peer) = Listener::accept(&mut self.listener).await;
            if let Ok(local_addr) = client.local_addr()
                && self.audience.admits(local_addr.ip(), peer.ip())
                && set_options(&client).is_ok()
            {
                return (client, peer);
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn client_sockets_have_keepalive() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();

        set_options(&client).unwrap();

        assert!(SockRef::from(&client).keepalive().unwrap());
    }
}
