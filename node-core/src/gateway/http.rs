//! HTTP requests to agents.

use std::{io, time::Duration};

use axum::{
    body::{Body, Bytes},
    extract::Request,
    http::{Method, StatusCode, Version},
    response::{IntoResponse as _, Response},
};
use covey_types::Name;
use futures::{FutureExt as _, StreamExt as _, stream};
use http_body_util::{BodyExt as _, BodyStream, StreamBody, combinators::UnsyncBoxBody};
use hyper::{
    body::{Body as _, Incoming},
    client::conn::http1,
    upgrade::OnUpgrade,
};
use hyper_util::rt::TokioIo;
use tokio::{
    io::copy_bidirectional,
    time::{Instant, sleep},
};

use super::{
    AgentPort, CONNECT_TIMEOUT, ConnectError, Gateway, NewConnection,
    connections::{HttpConnection, InFlight, Instance},
    headers::{is_from_another_site, is_upgrade, prepare, remove_hop_by_hop, state_chunks},
};
use crate::rpc::{AgentCallError, Routes};

/// Attempts to send a request without an effect: one that ends its agent must not end every next
/// instance, too.
const MAX_ATTEMPTS: u32 = 3;
/// Interval at which a request without an answer checks the route: far below the seconds of silence
/// after which a node is down.
const ROUTE_INTERVAL: Duration = Duration::from_millis(250);

/// Interval of checks for lost instances. One that moves or stops has five seconds to finish its answers,
/// and is killed within two more.
const LOSS_INTERVAL: Duration = Duration::from_secs(8);

/// Body of an agent's answer.
type AnswerBody = UnsyncBoxBody<Bytes, hyper::Error>;

impl Gateway {
    /// Passes a request on to an agent, and its answer back.
    pub(crate) async fn serve(&self, agent: &Name, mut request: Request) -> Response {
        if is_from_another_site(request.method(), request.headers()) {
            let text = "Pages of other sites have no access to the agents of this cluster.\n";
            return (StatusCode::FORBIDDEN, text).into_response();
        }
        let span = self.begin_span(&mut request);
        let upgrades = is_upgrade(request.headers());
        let client = upgrades.then(|| (self.clone(), hyper::upgrade::on(&mut request)));
        let (instance, answer) = match self.forward(agent, request, upgrades).await {
            Ok((answer, in_flight)) => {
                (in_flight.instance.clone(), pass_on(answer, in_flight, client))
            }
            Err(error) => (agent.clone(), error.into_response()),
        };
        if let Some(span) = span {
            self.end_span(span, (agent, &instance), answer.status());
        }
        answer
    }

    /// Sends the request, again if it has no effect and its connection breaks or its instance is lost
    /// before the answer.
    async fn forward(
        &self,
        agent: &Name,
        request: Request,
        upgrades: bool,
    ) -> Result<(hyper::Response<AnswerBody>, InFlight), GatewayError> {
        let (mut parts, mut body) = request.into_parts();
        prepare(&mut parts, upgrades);
        state_chunks(&mut parts.headers, &body);
        let is_repeatable = parts.method.is_safe() && body.is_end_stream();
        let deadline = Instant::now() + CONNECT_TIMEOUT;
        // The server may close a waiting connection at the same moment, so only a request that can
        // be repeated uses it. Any other closes it: some servers accept the next only then.
        let waiting = self.waiting(agent);
        let mut waiting = waiting.filter(|_| is_repeatable && !upgrades);
        let mut attempts = 0;
        loop {
            attempts += 1;
            let (mut connection, in_flight) = match waiting.take() {
                Some(waiting) => waiting,
                None => self.open_http(agent, upgrades, deadline).await?,
            };
            let mut request = Request::new(std::mem::take(&mut body));
            *request.method_mut() = parts.method.clone();
            *request.uri_mut() = parts.uri.clone();
            *request.headers_mut() = parts.headers.clone();
            let is_last = !is_repeatable || attempts == MAX_ATTEMPTS;
            let answer = async {
                begun(&parts.method, connection.sender.send_request(request).await?).await
            };
            // A node that lost its power or its cable closes no connection.
            let answer = tokio::select! {
                answer = answer => answer,
                () = self.end_of_route(&connection.instance), if !is_last => continue,
            };
            match answer {
                Err(broken) if !is_last && !broken.is_parse() => {}
                answer => {
                    let answer = answer?;
                    if !upgrades {
                        self.connections.keep(connection);
                    }
                    return Ok((answer, in_flight));
                }
            }
        }
    }

    /// Waits until the route to an instance is gone: its node is down, or the agent moved or ended.
    pub(super) async fn end_of_route(&self, (name, route): &Instance) {
        while self.rpc.routes().get(name) == Some(*route) {
            sleep(ROUTE_INTERVAL).await;
        }
    }

    /// Runs a connection to an instance until it ends, or the instance is lost: a node that lost its
    /// power or its cable closes no connection.
    pub(super) async fn run_connection(&self, instance: &Instance, connection: impl Future) {
        tokio::select! {
            _ = connection => {}
            () = loss(self.rpc.routes(), instance) => {}
        }
    }

    /// Returns the connection that waits for a request to the least busy instance.
    fn waiting(&self, agent: &Name) -> Option<(HttpConnection, InFlight)> {
        let instance = self.instances(agent).into_iter().next()?;
        let connection = self.connections.take(&instance).filter(|_| self.rpc.may_call())?;
        Some((connection, self.connections.begin(&instance.0)))
    }

    async fn open_http(
        &self,
        agent: &Name,
        upgrades: bool,
        deadline: Instant,
    ) -> Result<(HttpConnection, InFlight), GatewayError> {
        let NewConnection { tunnel, instance, in_flight } =
            self.connect(agent, AgentPort::Http, deadline).await?;
        let (sender, connection) = http1::handshake(TokioIo::new(tunnel)).await?;
        let connection = if upgrades {
            connection.with_upgrades().map(drop).boxed()
        } else {
            // A tunnel that is dropped open resets the other end, so the answer to a client that
            // left ends there, too; after a shutdown, the agent could write on without a reader.
            connection.without_shutdown().map(drop).boxed()
        };
        let (gateway, to) = (self.clone(), instance.clone());
        drop(tokio::spawn(async move { gateway.run_connection(&to, connection).await }));
        Ok((HttpConnection { instance, opened: Instant::now(), sender }, in_flight))
    }
}

/// Waits until an instance has had no route at two checks in a row.
async fn loss(routes: &Routes, (name, route): &Instance) {
    let mut missed = 0;
    while missed < 2 {
        sleep(LOSS_INTERVAL).await;
        missed = if routes.get(name) == Some(*route) { 0 } else { missed + 1 };
    }
}

/// Waits for the first bytes of a body of known length, which follow the head at once. Until then, the
/// client has nothing, and the request can be repeated.
async fn begun(
    method: &Method,
    answer: hyper::Response<Incoming>,
) -> hyper::Result<hyper::Response<AnswerBody>> {
    let (head, mut body) = answer.into_parts();
    let body = if body.size_hint().exact().is_some_and(|length| length > 0) {
        let first = body.frame().await.transpose()?;
        let first = stream::iter(first.map(Ok));
        AnswerBody::new(StreamBody::new(first.chain(BodyStream::new(body))))
    } else if *method == Method::HEAD {
        // A stream has no known length: axum would state the length 0, which is not that of the page.
        AnswerBody::new(StreamBody::new(BodyStream::new(body)))
    } else {
        AnswerBody::new(body)
    };
    Ok(hyper::Response::from_parts(head, body))
}

/// Reason why a request got no answer of an agent.
#[derive(Debug, thiserror::Error)]
enum GatewayError {
    #[error(transparent)]
    Connect(#[from] ConnectError),
    /// The agent closed the connection before its answer, which was no valid HTTP, or did not begin.
    #[error("the connection to the agent broke before its answer: {0}")]
    Broken(#[from] hyper::Error),
}

impl GatewayError {
    fn into_response(self) -> Response {
        let status = match &self {
            Self::Connect(ConnectError::NoPort(_)) => StatusCode::NOT_FOUND,
            Self::Connect(ConnectError::Agent(AgentCallError::Unknown { .. })) => {
                StatusCode::NOT_FOUND
            }
            Self::Connect(ConnectError::Agent(AgentCallError::Refused)) => StatusCode::FORBIDDEN,
            Self::Connect(ConnectError::Agent(_)) => StatusCode::SERVICE_UNAVAILABLE,
            Self::Broken(_) => StatusCode::BAD_GATEWAY,
        };
        (status, format!("Covey: {self}.\n")).into_response()
    }
}

/// Passes an answer on. The request is in flight until the end of the body, or of the upgraded
/// connection.
fn pass_on(
    mut answer: hyper::Response<AnswerBody>,
    in_flight: InFlight,
    client: Option<(Gateway, OnUpgrade)>,
) -> Response {
    if answer.status() == StatusCode::SWITCHING_PROTOCOLS {
        let server = hyper::upgrade::on(&mut answer);
        if let Some((gateway, client)) = client
            && let Some(route) = gateway.rpc.routes().get(&in_flight.instance)
        {
            drop(tokio::spawn(async move {
                let instance = (in_flight.instance.clone(), route);
                gateway.run_connection(&instance, join(client, server)).await;
                drop(in_flight);
            }));
        }
        return answer.map(Body::new);
    }
    remove_hop_by_hop(answer.headers_mut());
    // The version concerns one connection alone (RFC 9110, section 2.5).
    *answer.version_mut() = Version::HTTP_11;
    // The closure is dropped with the body.
    let with_request = move |error: hyper::Error| {
        let _held = &in_flight;
        error
    };
    answer.map(|body| Body::new(body.map_err(with_request)))
}

/// Connects the two sides of an upgraded connection, such as a WebSocket.
async fn join(client: OnUpgrade, server: OnUpgrade) -> io::Result<()> {
    let client = client.await.map_err(io::Error::other)?;
    let server = server.await.map_err(io::Error::other)?;
    copy_bidirectional(&mut TokioIo::new(client), &mut TokioIo::new(server)).await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use covey_core::outbox::Route;
    use covey_types::{Epoch, NodeId};
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn instance_is_lost_after_two_checks_without_a_route() {
        let route = Route { node: NodeId([1; 32]), epoch: Epoch(1), token: None };
        let (routes, name, begun) =
            (Routes::default(), Name::new("photos").unwrap(), Instant::now());
        let changes = async {
            for (seconds, route) in [(0, Some(route)), (12, None), (8, Some(route)), (8, None)] {
                sleep(Duration::from_secs(seconds)).await;
                routes.set(name.clone(), route);
            }
        };

        let instance = (name.clone(), route);
        tokio::join!(changes, loss(&routes, &instance));

        assert_eq!(begun.elapsed().as_secs(), 40, "it had a route at the third check");
    }

    #[tokio::test]
    async fn get_request_keeps_its_body_in_chunks() {
        let (client, mut server) = duplex(1_024);
        let (mut sender, connection) = http1::handshake(TokioIo::new(client)).await.unwrap();
        drop(tokio::spawn(connection));
        let body = Body::from_stream(stream::iter([Ok::<_, io::Error>("query")]));
        let (mut parts, body) = Request::new(body).into_parts();
        state_chunks(&mut parts.headers, &body);
        let request = Request::from_parts(parts, body);

        let mut received = Vec::<u8>::new();
        let receive = async {
            while !received.ends_with(b"\r\n0\r\n\r\n") {
                assert_ne!(server.read_buf(&mut received).await.unwrap(), 0);
            }
        };
        tokio::select! {
            answer = sender.send_request(request) => panic!("{answer:?}"),
            () = receive => {}
        }

        assert!(String::from_utf8_lossy(&received).contains("\r\n\r\n5\r\nquery\r\n"));
    }

    #[tokio::test]
    async fn answer_to_head_states_no_length_that_the_agent_left_out() {
        let (client, mut server) = duplex(1_024);
        let (mut sender, connection) = http1::handshake(TokioIo::new(client)).await.unwrap();
        drop(tokio::spawn(connection));
        let mut request = Request::new(Body::empty());
        *request.method_mut() = Method::HEAD;

        let serve = async {
            assert_ne!(server.read(&mut [0; 256]).await.unwrap(), 0);
            server.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
        };
        let (answer, ()) = tokio::join!(sender.send_request(request), serve);
        let answer = begun(&Method::HEAD, answer.unwrap()).await.unwrap();

        assert_eq!(answer.body().size_hint().exact(), None);
    }
}
