//! Server for HTTP/1.1, and for HTTP/2 with prior knowledge (RFC 9113, section 3.3).
//!
//! Requests to agents bypass the router, whose layers would cost a fifth of the throughput.

use std::{
    convert::Infallible,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    pin::pin,
    sync::Arc,
};

use axum::{
    body::Body,
    extract::Request,
    http::{HeaderValue, Method, Version, header},
    response::Response,
    serve::Listener,
};
use covey_os::task::TaskSet;
use futures::FutureExt as _;
use hyper::{
    body::{Body as _, Incoming},
    service::service_fn,
};
use hyper_util::{
    rt::{TokioExecutor, TokioIo},
    server::{conn::auto::Builder, graceful::GracefulShutdown},
};

use super::grpc::GrpcConnections;

/// Maximum number of open requests on an HTTP/2 connection: the default of hyper.
pub(crate) const MAX_STREAMS: u32 = 200;
/// Flow-control window of an HTTP/2 stream in bytes, equal to the window of a tunnel. The
/// connection's window covers all its streams, so an unread stream blocks no other.
pub(super) const STREAM_WINDOW: u32 = 256 << 10;

/// Connection of a client.
#[derive(Debug)]
pub(crate) struct Downstream {
    /// Address of the client, as agents get it in `X-Forwarded-For`.
    pub(super) address: HeaderValue,
    /// Address of the client's socket; `None` for a request that the node makes itself.
    pub(crate) peer: Option<SocketAddr>,
    pub(super) grpc: GrpcConnections,
}

impl Downstream {
    /// Creates the state of a client on this machine.
    pub(crate) fn local() -> Self {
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
        Self { address, peer: None, grpc: GrpcConnections::default() }
    }
}

/// Answers the requests of a listener's clients until `shutdown` is ready, then waits for the
/// responses that have begun. If the future is dropped, these responses are finished by `tasks`.
///
/// `max_streams` is the maximum number of open requests on an HTTP/2 connection.
pub(crate) async fn serve<F>(
    mut listener: impl Listener<Addr = SocketAddr>,
    tasks: &TaskSet,
    max_streams: u32,
    shutdown: impl Future<Output = ()>,
    handler: impl Fn(Request, Arc<Downstream>) -> F + Clone + Send + Sync + 'static,
) where
    F: Future<Output = Response> + Send + 'static,
{
    let mut builder = Builder::new(TokioExecutor::new());
    builder
        .http2()
        .max_concurrent_streams(max_streams)
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(max_streams * STREAM_WINDOW);
    let connections = GracefulShutdown::new();
    let mut shutdown = pin!(shutdown);
    loop {
        let (stream, peer) = tokio::select! {
            client = listener.accept() => client,
            () = &mut shutdown => break,
        };
        let handler = handler.clone();
        let downstream = Arc::new(Downstream { peer: Some(peer), ..Downstream::new(peer.ip()) });
        let service = service_fn(move |request: Request<Incoming>| {
            // hyper omits the body of a response to `HEAD` only in HTTP/1.1.
            let omits_body =
                request.method() == Method::HEAD && request.version() == Version::HTTP_2;
            handler(normalize_request(request), Arc::clone(&downstream)).map(move |response| {
                Ok::<_, Infallible>(if omits_body {
                    response.map(|_| Body::empty())
                } else {
                    response
                })
            })
        });
        let connection = builder.serve_connection_with_upgrades(TokioIo::new(stream), service);
        // Errors are dropped: each concerns only this client, which may disconnect at any time.
        tasks.spawn(connections.watch(connection.into_owned()).map(drop));
    }
    drop(listener);
    connections.shutdown().await;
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
    request.map(|body| if body.is_end_stream() { Body::empty() } else { Body::new(body) })
}
