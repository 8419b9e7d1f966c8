//! One HTTP/1.1 request to an agent: its connection, its attempts, and the start of its response.
//!
//! A request is *repeatable* if it has a safe method, such as `GET`, and no body. Any other request
//! gets a further attempt only if not a byte of it was written (invariant G1 in `gateway`).

use std::{
    mem,
    pin::Pin,
    task::{Context, Poll},
};

use axum::{
    body::{Body, Bytes},
    extract::Request,
    http::{Response, StatusCode},
};
use covey_os::task::TaskSet;
use covey_types::Name;
use futures::FutureExt as _;
use http_body_util::BodyExt as _;
use hyper::{
    body::{Body as _, Frame, Incoming},
    client::conn::http1::SendRequest,
};
use tokio::time::Instant;

use super::{
    CONNECT_TIMEOUT,
    connections::{Connections, HttpConnection, InFlight},
    http::{GatewayError, MAX_ATTEMPTS},
    keep_alive::KeepAlive,
    spare_routing::wait_for_detour_or_loss,
};
use crate::{observe::traffic::PendingCount, rpc::Routes};

/// Context of one request to `agent`.
pub(super) struct HttpExchange<'a> {
    pub(super) agent: &'a Name,
    pub(super) wants_upgrade: bool,
    pub(super) routes: &'a Routes,
    pub(super) connections: &'a Connections,
    pub(super) tasks: &'a TaskSet,
}

/// Body of an agent's response. The request is in flight until the body is dropped.
pub(super) struct AgentResponseBody {
    /// First part of the body, if it was read ahead.
    pub(super) first: Option<Bytes>,
    pub(super) rest: Incoming,
    pub(super) in_flight: InFlight,
}

/// Failure of one attempt to send a request.
enum AttemptFailure {
    /// The connection closed before any of the request was written.
    Unsent(hyper::Error),
    /// The agent may have received the request.
    Broken(hyper::Error),
    /// The gateway no longer waits for the instance, which may have received the request.
    Abandoned,
}

impl HttpExchange<'_> {
    /// Takes the request and sends it, over the `idle` connection if that is safe. `open` opens a
    /// new connection before a deadline.
    pub(super) async fn run<F>(
        &self,
        request: &mut Request,
        mut idle: Option<(HttpConnection, InFlight)>,
        open: impl Fn(Instant) -> F,
        count: &mut PendingCount<'_>,
    ) -> Result<Response<AgentResponseBody>, GatewayError>
    where
        F: Future<Output = Result<(HttpConnection, InFlight), GatewayError>>,
    {
        let started_at = Instant::now();
        let is_repeatable = request.method().is_safe() && request.body().is_end_stream();
        if self.wants_upgrade {
            idle = None;
        } else if !is_repeatable {
            idle = idle.and_then(|(connection, in_flight)| {
                Some((connection.if_reliable(started_at, self.tasks)?, in_flight))
            });
        }

        let mut attempts = 0;
        loop {
            attempts += 1;
            let (mut connection, in_flight) = match idle.take() {
                Some(idle) => idle,
                None => Box::pin(open(started_at + CONNECT_TIMEOUT)).await?,
            };
            let sent_at = started_at.max(connection.opened);
            let may_repeat = is_repeatable && attempts < MAX_ATTEMPTS;

            // A node that loses its power or its cable does not close the connection, so the
            // request also watches the route.
            let watches_route = may_repeat || connection.is_remote;
            let HttpConnection { sender, instance, route_check, keep_alive, .. } = &mut connection;
            let give_up =
                wait_for_detour_or_loss(self.routes, self.agent, instance, may_repeat, route_check);
            let result = tokio::select! {
                biased;
                result = attempt(sender, keep_alive, request, may_repeat, in_flight) => result,
                () = give_up, if watches_route => Err(AttemptFailure::Abandoned),
            };

            let (error, may_retry) = match result {
                Ok(response) => {
                    count.finish_in(&connection.meter, response.status().as_u16());
                    if !self.wants_upgrade {
                        connection.record_response(sent_at, &response);
                        self.connections.keep(connection);
                    }
                    return Ok(response);
                }
                Err(AttemptFailure::Unsent(error)) => (error, attempts < MAX_ATTEMPTS),
                Err(AttemptFailure::Broken(error)) => (error, may_repeat),
                Err(AttemptFailure::Abandoned) if may_repeat => continue,
                Err(AttemptFailure::Abandoned) => {
                    count.finish_in(&connection.meter, StatusCode::BAD_GATEWAY.as_u16());
                    return Err(GatewayError::NodeLost);
                }
            };

            // An upload that its client aborts says nothing about the server.
            if !error.is_user() {
                connection.record_break(sent_at);
            }
            if !may_retry || error.is_parse() {
                count.finish_in(&connection.meter, StatusCode::BAD_GATEWAY.as_u16());
                return Err(error.into());
            }
        }
    }
}

/// Sends a request, and waits for the head of its response. `request` remains usable if it was not
/// sent, or if `may_repeat` is set.
async fn attempt(
    sender: &mut SendRequest<Body>,
    keep_alive: &KeepAlive,
    request: &mut Request,
    may_repeat: bool,
    in_flight: InFlight,
) -> Result<Response<AgentResponseBody>, AttemptFailure> {
    let mut response = match sender.try_send_request(take_request(request, may_repeat)).await {
        Ok(response) => response,
        Err(mut error) => {
            let Some(unsent) = error.take_message() else {
                return Err(AttemptFailure::Broken(error.into_error()));
            };
            *request = unsent;
            return Err(AttemptFailure::Unsent(error.into_error()));
        }
    };

    // A body of known length follows its head at once. Until it begins, nothing is sent to the
    // client, so the request can still be repeated.
    let mut first = None;
    let has_length = response.body().size_hint().exact().is_some_and(|length| length > 0);
    if has_length && let Some(frame) = first_frame(response.body_mut(), keep_alive).await {
        first = frame.map_err(AttemptFailure::Broken)?.into_data().ok();
    }
    Ok(response.map(|rest| AgentResponseBody { first, rest, in_flight }))
}

/// Returns the first frame of a body, and records how long it took, unless it came with the head.
async fn first_frame(
    body: &mut Incoming,
    keep_alive: &KeepAlive,
) -> Option<hyper::Result<Frame<Bytes>>> {
    if let Some(frame) = body.frame().now_or_never() {
        return frame;
    }

    let started_at = Instant::now();
    let frame = body.frame().await;
    keep_alive.record_body_delay(started_at.elapsed());
    frame
}

/// Takes a request, and leaves a copy of its head if `leaves_copy` is set. The original is the one
/// to send, because hyper reuses the memory of its headers for the response.
fn take_request(request: &mut Request, leaves_copy: bool) -> Request {
    let original = mem::take(request);
    if leaves_copy {
        request.method_mut().clone_from(original.method());
        request.uri_mut().clone_from(original.uri());
        request.headers_mut().clone_from(original.headers());
    }
    original
}

impl hyper::body::Body for AgentResponseBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<hyper::Result<Frame<Bytes>>>> {
        match self.first.take() {
            Some(first) => Poll::Ready(Some(Ok(Frame::data(first)))),
            None => Pin::new(&mut self.rest).poll_frame(context),
        }
    }

    fn is_end_stream(&self) -> bool {
        self.first.is_none() && self.rest.is_end_stream()
    }
}

#[cfg(test)]
mod tests;
