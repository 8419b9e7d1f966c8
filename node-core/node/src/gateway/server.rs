//! Server for HTTP/1.1, and for HTTP/2 with prior knowledge (RFC 9113, section 3.3).
//!
//! The HTTP endpoints of the node run `serve` with their own listener and handler. It uses hyper
//! directly, so that requests to agents bypass axum's router, whose layers would cost a fifth of
//! the throughput.

use std::{
    future::poll_fn,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::Poll,
    time::Duration,
};

use axum::{
    body::Body,
    extract::Request,
    http::{HeaderValue, Method, Version, header},
    response::Response,
    serve::Listener,
};
use covey_node_logic::outbox::Entrance;
use covey_os::task::TaskSet;
use futures::{FutureExt as _, future::BoxFuture};
use hyper::{
    body::{Body as _, Incoming},
    service::service_fn,
};
use hyper_util::{
    rt::{TokioExecutor, TokioIo, TokioTimer},
    server::{conn::auto::Builder, graceful::GracefulShutdown},
};
use tokio::{sync::watch, time::timeout};

use super::{
    ClientLimits, Gateway,
    clients::ClientSlots,
    entrance::TrustedProxies,
    grpc::GrpcConnections,
    outside_access::{OutsideAccess, until_revoked},
};

/// Time for the head of a request, from the start of the connection or the end of the previous
/// response: the default of nginx. An HTTP/2 connection has this limit for its first request only.
const HEAD_TIMEOUT: Duration = Duration::from_mins(1);
/// Flow-control window of an HTTP/2 stream in bytes, equal to the window of a tunnel. The
/// connection's window covers all its streams, so an unread stream blocks no other.
pub(super) const STREAM_WINDOW: u32 = 256 << 10;

/// Settings that apply to all clients of one endpoint.
#[derive(Clone, Debug)]
pub(crate) struct EndpointRules {
    limits: ClientLimits,
    /// Scheme by which clients connect, as agents get it in `X-Forwarded-Proto`.
    pub(super) scheme: HeaderValue,
    proxies: TrustedProxies,
    /// Current sites, at an endpoint that admits clients from the internet.
    pub(super) sites: Option<watch::Receiver<Entrance>>,
}

impl Gateway {
    /// Returns the rules of an endpoint without TLS.
    pub(crate) fn endpoint_rules(&self, limits: ClientLimits) -> EndpointRules {
        let scheme = HeaderValue::from_static("http");
        EndpointRules { limits, scheme, proxies: self.entrance.proxies(), sites: None }
    }
}

/// State of one client's connection to the gateway, shared by all requests on that connection.
#[derive(Debug)]
pub struct Downstream {
    /// Address of the client, as agents get it in `X-Forwarded-For`.
    pub(super) address: HeaderValue,
    /// Address of the client's socket; `None` for a request that the node makes itself.
    pub(crate) peer: Option<SocketAddr>,
    /// Scheme of the connection, as agents get it in `X-Forwarded-Proto`.
    pub(super) scheme: HeaderValue,
    proxies: TrustedProxies,
    /// Connections to agents that were opened for this client's gRPC calls.
    pub(super) grpc: GrpcConnections,
    /// `None` at an endpoint that admits no clients from the internet.
    pub(super) outside: Option<OutsideAccess>,
}

impl Downstream {
    /// Creates the state of a client on this machine.
    pub fn local() -> Self {
        Self::new(Ipv4Addr::LOCALHOST.into())
    }

    /// Creates the state of a client at `ip`. Every loopback address is reported as `127.0.0.1`.
    pub(super) fn new(ip: IpAddr) -> Self {
        let address = if ip.is_loopback() {
            HeaderValue::from_static("127.0.0.1")
        } else {
            // `unknown` is the placeholder of RFC 7239, section 6.2.
            HeaderValue::try_from(ip.to_string()).unwrap_or(HeaderValue::from_static("unknown"))
        };

        Self {
            address,
            peer: None,
            scheme: HeaderValue::from_static("http"),
            proxies: TrustedProxies::default(),
            grpc: GrpcConnections::default(),
            outside: None,
        }
    }

    /// Creates the state of a connection that an endpoint has accepted from `peer`.
    fn accepted(peer: SocketAddr, rules: &EndpointRules) -> Self {
        let EndpointRules { scheme, proxies, sites, .. } = rules.clone();
        let outside = sites.map(OutsideAccess::new);
        Self { peer: Some(peer), scheme, proxies, outside, ..Self::new(peer.ip()) }
    }

    /// Returns `true` if the current settings list the client as a trusted proxy.
    pub(super) fn is_trusted_proxy(&self) -> bool {
        self.peer.is_some_and(|peer| self.proxies.contains(peer.ip()))
    }
}

/// Answers the requests of a listener's clients until `shutdown` is ready, then waits for the
/// responses that have begun. If the future is dropped, these responses are finished by `tasks`.
pub(crate) async fn serve<F>(
    mut listener: impl Listener<Addr = SocketAddr>,
    tasks: &TaskSet,
    rules: EndpointRules,
    shutdown: impl Future<Output = ()>,
    handler: impl Fn(Request, Arc<Downstream>) -> F + Clone + Send + Sync + 'static,
) where
    F: Future<Output = Response> + Send + 'static,
{
    let builder = connection_builder(rules.limits);
    let slots = ClientSlots::new(rules.limits, rules.proxies.clone());
    let connections = GracefulShutdown::new();
    let mut shutdown = pin!(shutdown);

    loop {
        let (stream, peer) = tokio::select! {
            client = slots.accept(&mut listener) => client,
            () = &mut shutdown => break,
        };

        let handler = handler.clone();
        let downstream = Arc::new(Downstream::accepted(peer, &rules));
        let outside = downstream.outside.clone();
        let has_request = Arc::new(AtomicBool::new(false));
        let request_flag = Arc::clone(&has_request);
        let service = service_fn(move |request: Request<Incoming>| {
            request_flag.store(true, Ordering::Relaxed);

            // hyper omits the body of a response to `HEAD` only in HTTP/1.1.
            let omits_body =
                request.method() == Method::HEAD && request.version() == Version::HTTP_2;
            let response = handler(normalize_request(request), Arc::clone(&downstream));
            response.map(move |mut response: Response| {
                if omits_body {
                    *response.body_mut() = Body::empty();
                }
                Ok::<_, !>(response)
            })
        });

        let connection = builder.serve_connection_with_upgrades(TokioIo::new(stream), service);
        // Errors are dropped: each concerns only this client, which may disconnect at any time.
        let connection = connections.watch(connection.into_owned()).map(drop).boxed();
        tasks.spawn(until_revoked(outside, close_if_silent(connection, has_request)));
    }

    // Close the port at once, because the open responses may take long.
    drop(listener);
    connections.shutdown().await;
}

/// Configures the timeout of HTTP/1.1, and the streams and windows of HTTP/2.
fn connection_builder(limits: ClientLimits) -> Builder<TokioExecutor> {
    let mut builder = Builder::new(TokioExecutor::new());
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(HEAD_TIMEOUT);
    builder
        .http2()
        .max_concurrent_streams(limits.streams)
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(limits.streams * STREAM_WINDOW);

    builder
}

/// Runs a connection, but closes it if no request has arrived within [`HEAD_TIMEOUT`]. The timeout
/// of hyper begins only once the first bytes have shown that the protocol is HTTP/1.1.
async fn close_if_silent(mut connection: BoxFuture<'static, ()>, has_request: Arc<AtomicBool>) {
    // The timer ends with the first request, so that later requests need not poll it.
    let first_request = poll_fn(|context| match connection.poll_unpin(context) {
        Poll::Ready(()) => Poll::Ready(false),
        Poll::Pending if has_request.load(Ordering::Relaxed) => Poll::Ready(true),
        Poll::Pending => Poll::Pending,
    });

    let is_in_use = timeout(HEAD_TIMEOUT, first_request).await.unwrap_or(false);
    if is_in_use {
        connection.await;
    }
}

/// Converts a request for the handlers. In HTTP/2, copies the authority into the `Host` header (RFC
/// 9113, section 8.3.1).
fn normalize_request(mut request: Request<Incoming>) -> Request {
    if request.version() == Version::HTTP_2
        && let Some(authority) = request.uri().authority()
        && let Ok(host) = HeaderValue::from_str(authority.as_str())
    {
        request.headers_mut().insert(header::HOST, host);
    }

    request.map(|body| {
        if body.is_end_stream() {
            Body::empty()
        } else {
            Body::new(body)
        }
    })
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::{TcpListener, TcpStream},
    };

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn client_without_a_whole_head_is_disconnected() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let tasks = TaskSet::default();
        let handler = |_: Request, _: Arc<Downstream>| ready(Response::new(Body::empty()));
        let scheme = HeaderValue::from_static("http");
        let rules = EndpointRules {
            limits: ClientLimits::LAN,
            scheme,
            sites: None,
            proxies: TrustedProxies::default(),
        };
        let clients = async {
            for start in ["", "PRI * HT", "GET / HTTP/1.1\r\n", "GET / HTTP/1.1\r\n\r\nGET /"] {
                let mut client = TcpStream::connect(address).await.unwrap();
                client.write_all(start.as_bytes()).await.unwrap();
                // Returns at the end of the connection, which may be a reset.
                drop(client.read_to_end(&mut Vec::new()).await);
            }
        };

        tokio::select! {
            () = serve(listener, &tasks, rules, pending(), handler) => panic!(),
            () = clients => {}
        }
    }
}
