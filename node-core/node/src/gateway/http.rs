//! Reverse proxy for HTTP requests to agents.
//!
//! Every endpoint calls `Gateway::serve` once it knows which agent a request is for. That method
//! refuses requests from other sites' web pages (invariant G3 in `gateway`), selects an instance,
//! and streams the request and the response. It also relays upgraded connections.

use std::{io, mem, time::Duration};

use axum::{
    body::Body,
    extract::Request,
    http::{HeaderMap, StatusCode, Version, header::USER_AGENT},
    response::{IntoResponse as _, Response},
};
use covey_types::{Name, agent::probe::is_probe};
use futures::FutureExt as _;
use hyper::{client::conn::http1, upgrade::OnUpgrade};
use hyper_util::rt::TokioIo;
use tokio::{
    io::copy_bidirectional,
    time::{Instant, sleep},
};

use super::{
    AgentPort, Caller, ConnectError, Downstream, Gateway, NewConnection, agent_of,
    audience::host_of,
    connections::{HttpConnection, InFlight, Instance},
    exchange::{AgentResponseBody, HttpExchange},
    grpc::is_grpc,
    headers::{
        FOREIGN_PAGE_TEXT, client_address, is_from_another_site, is_from_listed_origin, is_upgrade,
        port_of, prepare, remove_hop_by_hop, set_framing_headers, strip_domain,
    },
    outside_access::until_revoked,
    upload::{LingeringStream, expect_early_response},
};
use crate::rpc::{AgentCallError, Routes};

/// Maximum number of attempts of a repeatable request. A request that crashes its agent must not
/// crash every following instance too.
pub(super) const MAX_ATTEMPTS: u32 = 3;
/// Maximum number of headers of a response: above the 180 cookies that a browser keeps for a host.
const MAX_RESPONSE_HEADERS: usize = 256;
/// Interval at which a pending request checks the route to its instance. It is far shorter than the
/// seconds of silence after which a node counts as down.
pub(super) const ROUTE_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Interval at which an open connection checks that its instance still exists. An instance that
/// moves or stops has five seconds to finish its responses, and is killed within two more, so after
/// this long nothing more can arrive.
const LOSS_CHECK_INTERVAL: Duration = Duration::from_secs(8);

impl Gateway {
    /// Forwards a request to an agent's first HTTP port, and returns the agent's response.
    pub(crate) fn serve(
        &self,
        agent: &Name,
        request: Request,
        client: &Downstream,
    ) -> impl Future<Output = Response> {
        self.serve_port(agent, AgentPort::Http, request, client)
    }

    /// Like [`Self::serve`], for any port that speaks HTTP.
    pub(super) async fn serve_port(
        &self,
        agent: &Name,
        port: AgentPort,
        mut request: Request,
        client: &Downstream,
    ) -> Response {
        if is_from_another_site(request.method(), request.headers())
            && !self.entrance.is_public(agent, port)
        {
            let origins = Box::pin(self.origins(agent, port)).await;
            let page_port = self.port_of_agent_pages(request.headers());
            if !is_from_listed_origin(request.headers(), &origins, page_port) {
                return (StatusCode::FORBIDDEN, FOREIGN_PAGE_TEXT).into_response();
            }
        }

        let user_agent = request.headers().get(USER_AGENT);
        let is_client =
            user_agent.is_none_or(|value| !is_probe(request.method().as_str(), value.as_bytes()));

        // `count` records the request in the traffic metrics once its status is known.
        let mut count = self.meters.begin(is_client.then_some(agent));
        let span = if is_client { self.begin_span(&mut request) } else { None };
        let wants_upgrade = is_upgrade(request.headers());
        let upgrade = if wants_upgrade {
            Some(hyper::upgrade::on(&mut request))
        } else {
            None
        };
        let replica = self.replica_for(agent, client_address(request.headers(), client));
        let target = replica.as_ref().unwrap_or(agent);

        // Rare paths are boxed to keep this future small, because it is moved for each request.
        let result = if is_grpc(&request) {
            let call = Box::pin(self.forward_grpc(target, port, request, client, &mut count));
            call.await.map(|(response, in_flight)| {
                response.map(|rest| AgentResponseBody { first: None, rest, in_flight })
            })
        } else {
            let caller = Caller::of(request.headers(), client);
            self.rewrite_request(&mut request, client, wants_upgrade);
            let exchange = HttpExchange {
                agent: target,
                wants_upgrade,
                routes: self.rpc.routes(),
                connections: &self.connections,
                tasks: &self.tasks,
            };
            let idle = self.take_idle_connection(target, port, caller);
            let open = |deadline| self.open_http(target, port, caller, wants_upgrade, deadline);
            exchange.run(&mut request, idle, open, &mut count).await
        };

        let (instance, response) = match result {
            Ok(response) => {
                let instance = response.body().in_flight.instance.clone();
                (instance, self.relay_response(response, upgrade, client))
            }
            Err(error) => {
                let response = error.into_response();
                // Only a 5xx error counts as the agent's traffic. Other errors, such as an unknown
                // name, concern no agent, so `assign(None)` leaves them uncounted.
                if response.status().is_server_error() {
                    count.finish(response.status().as_u16());
                } else {
                    count.assign(None);
                }
                (agent.clone(), response)
            }
        };

        if let Some(span) = span {
            self.end_span(span, agent, &instance, response.status());
        }
        response
    }

    /// Returns the port that other agents' pages have in this client's browser. It is needed to
    /// recognise such a page by its origin.
    fn port_of_agent_pages(&self, headers: &HeaderMap) -> Option<u16> {
        // Under `NAME.localhost` and `NAME.local`, other agents have the port of this request.
        if let Some(host) = host_of(headers)
            && (agent_of(host).is_some() || strip_domain(host, ".local").is_some())
        {
            return port_of(host);
        }

        self.endpoint_port.get().copied()
    }

    /// Converts a client's request into the HTTP/1.1 request for the agent.
    fn rewrite_request(&self, request: &mut Request, client: &Downstream, wants_upgrade: bool) {
        let (mut parts, body) = mem::take(request).into_parts();
        prepare(&mut parts, client, wants_upgrade);
        set_framing_headers(&mut parts, &body);
        parts.version = Version::HTTP_11;
        parts.extensions.clear();

        *request = Request::from_parts(parts, body);
        expect_early_response(request, &self.tasks);
    }

    /// Converts an agent's response into the response for the client. The request is in flight
    /// until the end of the body, or of the upgraded connection.
    fn relay_response(
        &self,
        mut response: hyper::Response<AgentResponseBody>,
        client_upgrade: Option<OnUpgrade>,
        client: &Downstream,
    ) -> Response {
        if response.status() != StatusCode::SWITCHING_PROTOCOLS {
            remove_hop_by_hop(response.headers_mut());
            // The HTTP version is hop-by-hop (RFC 9110, section 2.5).
            *response.version_mut() = Version::HTTP_11;
            return response.map(Body::new);
        }

        let server_upgrade = hyper::upgrade::on(&mut response);
        let (head, AgentResponseBody { in_flight, .. }) = response.into_parts();
        if let Some(client_upgrade) = client_upgrade
            && let Some(route) = self.rpc.routes().serving(&in_flight.instance)
        {
            let gateway = self.clone();
            let outside = client.outside.clone();
            self.tasks.spawn(async move {
                let instance = Instance { name: in_flight.instance.clone(), route };
                let relay = until_revoked(outside, relay_upgraded(client_upgrade, server_upgrade));
                gateway.run_connection(&instance, relay).await;
                drop(in_flight);
            });
        }

        Response::from_parts(head, Body::empty())
    }

    /// Waits until the route to an instance is gone: its node is down, or the agent moved or ended.
    pub async fn wait_for_route_loss(&self, instance: &Instance) {
        while self.rpc.routes().leads_to(&instance.name, instance.route) {
            sleep(ROUTE_CHECK_INTERVAL).await;
        }
    }

    /// Runs a connection to an instance until it ends, or the instance is lost. The second check is
    /// needed because a node that loses its power or its cable does not close the connection.
    pub(super) async fn run_connection(&self, instance: &Instance, connection: impl Future) {
        tokio::select! {
            biased;
            () = wait_for_instance_loss(self.rpc.routes(), instance) => {}
            _ = connection => {}
        }
    }

    /// Takes a pooled connection to the least busy instance of `agent`, if there is one.
    fn take_idle_connection(
        &self,
        agent: &Name,
        port: AgentPort,
        caller: Caller,
    ) -> Option<(HttpConnection, InFlight)> {
        // This node may have lost the right to call agents since it opened the connection.
        if !self.rpc.may_call() {
            return None;
        }

        let instance = match self.rpc.routes().serving(agent) {
            Some(route) => Instance { name: agent.clone(), route },
            None => self.instances(agent).into_iter().next()?,
        };

        // The route outlasts the beginning of a stop. A new connection waits for the next instance.
        let is_local = instance.route.node == self.net.node();
        if is_local && !self.host.accepts_requests(&instance.name, instance.route.epoch) {
            return None;
        }
        self.connections.take(&instance, port, caller)
    }

    /// Opens an HTTP/1.1 connection to an instance of `agent`, and drives it in a new task.
    async fn open_http(
        &self,
        agent: &Name,
        port: AgentPort,
        caller: Caller,
        wants_upgrade: bool,
        deadline: Instant,
    ) -> Result<(HttpConnection, InFlight), GatewayError> {
        let NewConnection { mut tunnel, instance, in_flight } =
            self.connect(agent, port, caller, deadline).await?;
        // The agent may respond and close early. Tunnels to HTTP ports allow for that already.
        if port != AgentPort::Http {
            tunnel = Box::new(LingeringStream::new(tunnel));
        }

        // Browsers accept slightly malformed headers, so the gateway does too. hyper writes them to
        // the client in the standard form.
        let mut builder = http1::Builder::new();
        builder
            .allow_spaces_after_header_name_in_responses(true)
            .allow_obsolete_multiline_headers_in_responses(true)
            .max_headers(MAX_RESPONSE_HEADERS);
        let (sender, connection) = builder.handshake(TokioIo::new(tunnel)).await?;
        let connection = if wants_upgrade {
            connection.with_upgrades().map(drop).boxed()
        } else {
            // Dropping an open tunnel resets the other end, which stops the response to a client
            // that left. After a graceful shutdown, the agent could keep writing without a reader.
            connection.without_shutdown().map(drop).boxed()
        };

        let gateway = self.clone();
        let target = instance.clone();
        self.tasks
            .spawn(async move { gateway.run_connection(&target, connection).await });

        let meter = self.meters.meter(&instance.name);
        let mut connection = self.connections.wrap(instance, port, caller, sender, meter);
        connection.is_remote = connection.instance.route.node != self.net.node();
        Ok((connection, in_flight))
    }
}

/// Waits until an instance has had no route at two checks in a row. The interval between the two
/// lets a stopping instance finish its responses.
async fn wait_for_instance_loss(routes: &Routes, instance: &Instance) {
    let mut missed_checks = 0;
    while missed_checks < 2 {
        sleep(LOSS_CHECK_INTERVAL).await;
        if routes.leads_to(&instance.name, instance.route) {
            missed_checks = 0;
        } else {
            missed_checks += 1;
        }
    }
}

/// Reason why a request got no response from an agent.
#[derive(Debug, thiserror::Error)]
pub(super) enum GatewayError {
    #[error(transparent)]
    Connect(#[from] ConnectError),
    /// The connection broke before the response began, or the response was not valid HTTP.
    #[error(
        "the connection to the agent broke before its answer: {0}. The request may or may not \
         have taken effect. If this happens every time, the program may speak HTTPS or another \
         protocol: switch it to plain HTTP, or give it a TCP port (`--tcp` instead of `--port`)"
    )]
    Broken(#[from] hyper::Error),
    /// The agent's node was declared down under a request that cannot be repeated.
    #[error(
        "the agent's computer went offline before it answered. The request may or may not have \
         taken effect: check that before you send it again"
    )]
    NodeLost,
}

impl GatewayError {
    fn into_response(self) -> Response {
        let status = match &self {
            Self::Connect(ConnectError::NoPort(_)) => StatusCode::NOT_FOUND,
            Self::Connect(ConnectError::Agent(AgentCallError::Unknown { .. })) => {
                StatusCode::NOT_FOUND
            }
            Self::Connect(
                ConnectError::Agent(AgentCallError::Refused) | ConnectError::Private(_),
            ) => StatusCode::FORBIDDEN,
            Self::Connect(ConnectError::Agent(_) | ConnectError::Reserved { .. }) => {
                StatusCode::SERVICE_UNAVAILABLE
            }
            Self::Broken(_) | Self::NodeLost => StatusCode::BAD_GATEWAY,
        };

        (status, format!("Covey: {self}.\n")).into_response()
    }
}

/// Connects the two sides of an upgraded connection, such as a WebSocket.
async fn relay_upgraded(client: OnUpgrade, server: OnUpgrade) -> io::Result<()> {
    let client = client.await.map_err(io::Error::other)?;
    let server = server.await.map_err(io::Error::other)?;
    copy_bidirectional(&mut TokioIo::new(client), &mut TokioIo::new(server)).await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use covey_node_logic::outbox::Route;
    use covey_types::{Epoch, NodeId};
    use futures::stream;
    use tokio::io::{AsyncReadExt as _, duplex};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn instance_is_lost_after_two_checks_without_a_route() {
        let route = Route { node: NodeId([1; 32]), epoch: Epoch(1), token: None };
        let routes = Routes::default();
        let name = Name::new("photos").unwrap();
        let start = Instant::now();
        let changes = async {
            for (seconds, route) in [(0, Some(route)), (12, None), (8, Some(route)), (8, None)] {
                sleep(Duration::from_secs(seconds)).await;
                routes.set(name.clone(), route);
            }
        };

        let instance = Instance { name: name.clone(), route };
        tokio::join!(changes, wait_for_instance_loss(&routes, &instance));

        assert_eq!(start.elapsed().as_secs(), 40, "the agent had a route at the third check");
    }

    #[tokio::test]
    async fn get_request_keeps_its_body_in_chunks() {
        let (client, mut server) = duplex(1_024);
        let (mut sender, connection) = http1::handshake(TokioIo::new(client)).await.unwrap();
        drop(tokio::spawn(connection));
        let body = Body::from_stream(stream::iter([Ok::<_, io::Error>("query")]));
        let (mut parts, body) = Request::new(body).into_parts();
        set_framing_headers(&mut parts, &body);
        let request = Request::from_parts(parts, body);

        let mut received = Vec::<u8>::new();
        let receive = async {
            while !received.ends_with(b"\r\n0\r\n\r\n") {
                assert_ne!(server.read_buf(&mut received).await.unwrap(), 0);
            }
        };
        tokio::select! {
            response = sender.send_request(request) => panic!("{response:?}"),
            () = receive => {}
        }

        assert!(String::from_utf8_lossy(&received).contains("\r\n\r\n5\r\nquery\r\n"));
    }
}
