//! gRPC calls, which reach their agent by HTTP/2. All other requests reach it by HTTP/1.1.
//!
//! Each client has separate connections to agents, so its flow control and the agent's limit on
//! streams delay no other client.

use std::{collections::BTreeMap, sync::Arc};

use axum::{
    body::Body,
    extract::Request,
    http::{HeaderValue, StatusCode, Uri, Version, header, request::Parts, uri::Scheme},
};
use covey_node_logic::outbox::Route;
use covey_types::Name;
use futures::FutureExt as _;
use hyper::{
    body::Incoming,
    client::conn::http2::{Builder, SendRequest},
    rt::Executor,
};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{
    AgentPort, CONNECT_TIMEOUT, Caller, Downstream, Gateway, NewConnection, RETRY_INTERVAL,
    clients::ClientLimits,
    connections::{InFlight, Instance},
    headers::prepare,
    http::{GatewayError, MAX_ATTEMPTS},
    server::STREAM_WINDOW,
};
use crate::observe::traffic::{PendingCount, TrafficMeter};

/// Connection to an instance, with the meter of that instance.
#[derive(Clone, Debug)]
struct GrpcSender {
    requests: SendRequest<Body>,
    meter: Arc<TrafficMeter>,
}

/// Connections of one client.
#[derive(Debug, Default)]
pub(super) struct GrpcConnections(Mutex<GrpcTable>);

#[derive(Debug, Default)]
struct GrpcTable {
    /// Connection to each instance, with the route over which it was opened.
    open: BTreeMap<Name, (Route, GrpcSender)>,
    /// Last time at which a call skipped the open connections to try a less busy instance.
    last_rebalance: Option<Instant>,
}

impl GrpcConnections {
    /// Returns the first of `instances` that has an open connection, with that connection; `None`
    /// if the caller has to open one.
    ///
    /// `instances` has the least busy first. If that one has no connection, opening one would
    /// balance the load, but it may also be refusing connections, and would then delay every call.
    /// So only one call per [`RETRY_INTERVAL`] gets `None` in order to try it.
    fn choose(&self, instances: Vec<Instance>) -> Option<(Name, GrpcSender)> {
        let mut table = self.0.lock();
        table.open.retain(|_, (_, sender)| !sender.requests.is_closed());

        for (index, instance) in instances.into_iter().enumerate() {
            let sender = match table.open.get(&instance.name) {
                Some((route, sender)) if *route == instance.route => sender.clone(),
                _ => continue,
            };

            let is_least_busy = index == 0;
            if !is_least_busy
                && table
                    .last_rebalance
                    .is_none_or(|time| time.elapsed() >= RETRY_INTERVAL)
            {
                table.last_rebalance = Some(Instant::now());
                return None;
            }
            return Some((instance.name, sender));
        }

        None
    }

    /// Stores a connection for later calls. An earlier connection to the same instance closes after
    /// its last call.
    fn keep(&self, instance: Instance, sender: GrpcSender) {
        self.0.lock().open.insert(instance.name, (instance.route, sender));
    }
}

/// Returns `true` for a gRPC call, but not for gRPC-Web.
pub(super) fn is_grpc(request: &Request) -> bool {
    if request.version() != Version::HTTP_2 {
        return false;
    }
    let Some(content_type) = request.headers().get(header::CONTENT_TYPE) else {
        return false;
    };

    // A format such as `+proto`, or parameters, may follow.
    let suffix = content_type.as_bytes().strip_prefix(b"application/grpc");
    matches!(suffix, Some([] | [b'+' | b';', ..]))
}

impl Gateway {
    /// Sends a call, and waits for the head of its response. A call is retried only if it was never
    /// sent, because the agent had closed the connection.
    pub(super) async fn forward_grpc(
        &self,
        agent: &Name,
        port: AgentPort,
        request: Request,
        client: &Downstream,
        count: &mut PendingCount<'_>,
    ) -> Result<(hyper::Response<Incoming>, InFlight), GatewayError> {
        let caller = Caller::of(request.headers(), client);
        let (mut parts, body) = request.into_parts();
        prepare_call(&mut parts, client);
        let mut request = Request::from_parts(parts, body);

        let deadline = Instant::now() + CONNECT_TIMEOUT;
        let mut attempts = 0;
        loop {
            attempts += 1;
            let (mut sender, in_flight) =
                self.grpc_connection(agent, port, caller, client, deadline).await?;
            let mut failure = match sender.requests.try_send_request(request).await {
                Ok(response) => {
                    count.finish_in(&sender.meter, response.status().as_u16());
                    return Ok((response, in_flight));
                }
                Err(failure) => failure,
            };

            // hyper gives the request back only if none of it was sent, so a retry can never make
            // the agent execute the call twice.
            match failure.take_message() {
                Some(unsent_request) if attempts < MAX_ATTEMPTS => request = unsent_request,
                _ => {
                    count.finish_in(&sender.meter, StatusCode::BAD_GATEWAY.as_u16());
                    return Err(failure.into_error().into());
                }
            }
        }
    }

    /// Returns the client's connection to the least busy instance, and opens one if necessary.
    async fn grpc_connection(
        &self,
        agent: &Name,
        port: AgentPort,
        caller: Caller,
        client: &Downstream,
        deadline: Instant,
    ) -> Result<(GrpcSender, InFlight), GatewayError> {
        if self.rpc.may_call()
            && let Some((instance, sender)) = client.grpc.choose(self.instances(agent))
        {
            return Ok((sender, self.connections.begin(&instance)));
        }

        let NewConnection { tunnel, instance, in_flight } =
            self.connect(agent, port, caller, deadline).await?;

        let executor = InstanceExecutor { gateway: self.clone(), instance: instance.clone() };
        let mut builder = Builder::new(executor);
        builder.initial_stream_window_size(STREAM_WINDOW);
        builder.initial_connection_window_size(ClientLimits::LOOPBACK.streams * STREAM_WINDOW);
        let (requests, connection) = builder.handshake(TokioIo::new(tunnel)).await?;
        // The task ends when the last sender is dropped, or when the tasks of the executor end.
        self.tasks.spawn(connection.map(drop));

        let sender = GrpcSender { requests, meter: self.meters.meter(&instance.name) };
        client.grpc.keep(instance, sender.clone());
        Ok((sender, in_flight))
    }
}

/// Executor that cancels the tasks of a connection when its instance is lost. hyper keeps the
/// tunnel in one of these tasks, so dropping the connection alone would not end the open calls.
#[derive(Clone)]
struct InstanceExecutor {
    gateway: Gateway,
    instance: Instance,
}

impl<F: Future<Output: Send> + Send + 'static> Executor<F> for InstanceExecutor {
    fn execute(&self, task: F) {
        let Self { gateway, instance } = self.clone();
        self.gateway
            .tasks
            .spawn(async move { gateway.run_connection(&instance, task).await });
    }
}

/// Rewrites a call for the connection to the agent.
fn prepare_call(parts: &mut Parts, client: &Downstream) {
    let wants_upgrade = false;
    prepare(parts, client, wants_upgrade);
    // Servers refuse a call whose client does not accept trailers.
    parts.headers.insert(header::TE, HeaderValue::from_static("trailers"));

    // HTTP/2 carries the scheme and the host in the URI, instead of a `Host` header.
    let mut uri = parts.uri.clone().into_parts();
    uri.scheme = Some(Scheme::HTTP);
    uri.authority = parts
        .headers
        .remove(header::HOST)
        .and_then(|host| host.as_bytes().try_into().ok());
    if let Ok(uri) = Uri::from_parts(uri) {
        parts.uri = uri;
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{Epoch, NodeId};
    use hyper_util::rt::TokioExecutor;
    use tokio::{io::duplex, time::advance};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn instance_without_a_connection_is_tried_by_few_calls() {
        let instance = |name: &str, epoch| {
            let route = Route { node: NodeId([1; 32]), epoch: Epoch(epoch), token: None };
            Instance { name: Name::new(name).unwrap(), route }
        };
        let (client, _server) = duplex(1_024);
        let builder = Builder::new(TokioExecutor::new());
        let (sender, _connection) = builder.handshake(TokioIo::new(client)).await.unwrap();
        let connections = GrpcConnections::default();
        connections
            .keep(instance("api.2", 1), GrpcSender { requests: sender, meter: Arc::default() });
        let is_reused = || {
            connections
                .choose(vec![instance("api.1", 1), instance("api.2", 1)])
                .is_some()
        };

        assert_eq!([is_reused(), is_reused(), is_reused()], [false, true, true]);
        advance(RETRY_INTERVAL).await;
        assert_eq!([is_reused(), is_reused()], [false, true]);
        assert!(connections.choose(vec![instance("api.2", 2)]).is_none(), "a later instance");
    }

    #[test]
    fn call_is_recognized_by_version_and_content_type() {
        let is_call = |version, content_type| {
            let request = Request::builder()
                .version(version)
                .header(header::CONTENT_TYPE, content_type);
            is_grpc(&request.body(Body::empty()).unwrap())
        };

        assert!(is_call(Version::HTTP_2, "application/grpc"));
        assert!(is_call(Version::HTTP_2, "application/grpc+proto"));
        assert!(!is_call(Version::HTTP_2, "application/grpc-web"));
        assert!(!is_call(Version::HTTP_2, "application/json"));
        assert!(!is_call(Version::HTTP_11, "application/grpc"));
    }
}
