//! gRPC calls, which reach their agent by HTTP/2. All other requests reach it by HTTP/1.1.
//!
//! Each client has separate connections to agents, so its flow control and the agent's limit on streams
//! delay no other client.

use std::collections::BTreeMap;

use axum::{
    body::Body,
    extract::Request,
    http::{HeaderValue, Uri, Version, header, request::Parts, uri::Scheme},
};
use covey_core::outbox::Route;
use covey_types::Name;
use hyper::{
    body::Incoming,
    client::conn::http2::{Builder, SendRequest},
    rt::Executor,
};
use hyper_util::rt::TokioIo;
use tokio::{sync::Mutex, time::Instant};

use super::{
    AgentPort, CONNECT_TIMEOUT, Downstream, Gateway, NewConnection,
    connections::{InFlight, Instance},
    headers::prepare,
    http::{GatewayError, MAX_ATTEMPTS},
};

/// Flow-control window of a stream in bytes: that of a tunnel. Connections have a multiple, so one stream
/// without a reader stops no other.
pub(super) const STREAM_WINDOW: u32 = 256 << 10;

/// Connections of one client, by instance. The lock is held while one is opened, so that simultaneous calls
/// share it.
#[derive(Debug, Default)]
pub(super) struct GrpcConnections(Mutex<BTreeMap<Name, (Route, SendRequest<Body>)>>);

/// Returns `true` for a gRPC call; gRPC-Web is none.
pub(super) fn is_grpc(request: &Request) -> bool {
    let is_grpc_type = |kind: &HeaderValue| {
        let rest = kind.as_bytes().strip_prefix(b"application/grpc");
        matches!(rest, Some([] | [b'+' | b';', ..]))
    };
    request.version() == Version::HTTP_2
        && request.headers().get(header::CONTENT_TYPE).is_some_and(is_grpc_type)
}

impl Gateway {
    /// Sends a call, and waits for the head of its answer. A call is sent again only if the agent had
    /// closed the connection before.
    pub(super) async fn forward_grpc(
        &self,
        agent: &Name,
        request: Request,
        client: &Downstream,
    ) -> Result<(hyper::Response<Incoming>, InFlight), GatewayError> {
        let (mut parts, body) = request.into_parts();
        prepare_call(&mut parts, client);
        let mut request = Request::from_parts(parts, body);
        let deadline = Instant::now() + CONNECT_TIMEOUT;
        let mut attempts = 0;
        loop {
            attempts += 1;
            let (mut sender, in_flight) = self.grpc_connection(agent, client, deadline).await?;
            match sender.try_send_request(request).await {
                Ok(answer) => return Ok((answer, in_flight)),
                Err(mut failure) => match failure.take_message() {
                    Some(unsent) if attempts < MAX_ATTEMPTS => request = unsent,
                    Some(_) | None => return Err(failure.into_error().into()),
                },
            }
        }
    }

    /// Returns the client's connection to the least busy instance, which is opened if there is none.
    async fn grpc_connection(
        &self,
        agent: &Name,
        client: &Downstream,
        deadline: Instant,
    ) -> Result<(SendRequest<Body>, InFlight), GatewayError> {
        let mut open = client.grpc.0.lock().await;
        open.retain(|name, (route, sender)| {
            !sender.is_closed() && self.rpc.routes().get(name) == Some(*route)
        });
        if self.rpc.may_call()
            && let Some((name, _)) = self.instances(agent).first()
            && let Some((_, sender)) = open.get(name)
        {
            return Ok((sender.clone(), self.connections.begin(name)));
        }
        let NewConnection { tunnel, instance, in_flight } =
            self.connect(agent, AgentPort::Http, deadline).await?;
        let mut builder = Builder::new(self.executor(&instance));
        builder.initial_stream_window_size(STREAM_WINDOW);
        let (sender, connection) = builder.handshake(TokioIo::new(tunnel)).await?;
        // Ends with the last sender, or with the tasks of the executor.
        drop(tokio::spawn(connection));
        let (name, route) = instance;
        open.insert(name, (route, sender.clone()));
        Ok((sender, in_flight))
    }

    fn executor(&self, instance: &Instance) -> InstanceExecutor {
        InstanceExecutor { gateway: self.clone(), instance: instance.clone() }
    }
}

/// Runs the tasks of a connection until its instance is lost. hyper keeps the tunnel in one of them, so
/// dropping the connection would end no open call.
#[derive(Clone)]
struct InstanceExecutor {
    gateway: Gateway,
    instance: Instance,
}

impl<F: Future<Output: Send> + Send + 'static> Executor<F> for InstanceExecutor {
    fn execute(&self, task: F) {
        let Self { gateway, instance } = self.clone();
        drop(tokio::spawn(async move { gateway.run_connection(&instance, task).await }));
    }
}

/// Rewrites a call for the connection to the agent.
fn prepare_call(parts: &mut Parts, client: &Downstream) {
    prepare(parts, client, false);
    // Servers refuse a call whose client does not accept trailers.
    parts.headers.insert(header::TE, HeaderValue::from_static("trailers"));
    let mut uri = parts.uri.clone().into_parts();
    uri.scheme = Some(Scheme::HTTP);
    uri.authority =
        parts.headers.remove(header::HOST).and_then(|host| host.as_bytes().try_into().ok());
    if let Ok(uri) = Uri::from_parts(uri) {
        parts.uri = uri;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn call_is_recognized_by_version_and_content_type() {
        let is_call = |version, kind| {
            let request = Request::builder().version(version).header(header::CONTENT_TYPE, kind);
            is_grpc(&request.body(Body::empty()).unwrap())
        };

        assert!(is_call(Version::HTTP_2, "application/grpc"));
        assert!(is_call(Version::HTTP_2, "application/grpc+proto"));
        assert!(!is_call(Version::HTTP_2, "application/grpc-web"));
        assert!(!is_call(Version::HTTP_2, "application/json"));
        assert!(!is_call(Version::HTTP_11, "application/grpc"));
    }
}
