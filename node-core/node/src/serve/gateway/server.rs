//! Server for HTTP/1.1, and for HTTP/2 with prior knowledge (RFC 9113, section 3.3).
//!
//! Requests to agents pass no router: its layers would cost a fifth of the rate.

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
    /// Address of the client, as agents get it.
    pub(super) address: HeaderValue,
    pub(super) grpc: GrpcConnections,
}

impl Downstream {
    /// Creates the state of a client on this machine.
    pub(crate) fn local() -> Self {
        Self::new(Ipv4Addr::LOCALHOST.into())
    }

    /// Creates the state of a client at `ip`. Agents get one address for all of loopback.
    pub(super) fn new(ip: IpAddr) -> Self {
        let address = if ip.is_loopback() {
            HeaderValue::from_static("127.0.0.1")
        } else {
            // RFC 7239, section 6.2.
            HeaderValue::try_from(ip.to_string()).unwrap_or(HeaderValue::from_static("unknown"))
        };
        Self { address, grpc: GrpcConnections::default() }
    }
}

/// Answers the requests of a listener's clients until `closed` is ready, then waits for the
/// responses that have begun. If the future is dropped, these responses are finished by `tasks`.
///
/// `streams` is the maximum number of open requests on an HTTP/2 connection.
pub(crate) async fn serve<F>(
    mut listener: impl Listener<Addr = SocketAddr>,
    tasks: &TaskSet,
    streams: u32,
    closed: impl Future<Output = ()>,
    answer: impl Fn(Request, Arc<Downstream>) -> F + Clone + Send + Sync + 'static,
) where
    F: Future<Output = Response> + Send + 'static,
{
    let mut builder = Builder::new(TokioExecutor::new());
    builder
        .http2()
        .max_concurrent_streams(streams)
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(streams * STREAM_WINDOW);
    let connections = GracefulShutdown::new();
    let mut closed = pin!(closed);
    loop {
        let (stream, peer) = tokio::select! {
            client = listener.accept() => client,
            () = &mut closed => break,
        };
        let answer = answer.clone();
        let downstream = Arc::new(Downstream::new(peer.ip()));
        let service = service_fn(move |request: Request<Incoming>| {
            // hyper omits the body in HTTP/1.1 alone.
            let omits_body =
                request.method() == Method::HEAD && request.version() == Version::HTTP_2;
            answer(normalized(request), Arc::clone(&downstream)).map(move |answer| {
                Ok::<_, Infallible>(if omits_body { answer.map(|_| Body::empty()) } else { answer })
            })
        });
        let connection = builder.serve_connection_with_upgrades(TokioIo::new(stream), service);
        // An error concerns the one client, which may leave at any time.
        tasks.spawn(connections.watch(connection.into_owned()).map(drop));
    }
    drop(listener);
    connections.shutdown().await;
}

/// Returns a request that names its host in the header `Host`, also in HTTP/2 (RFC 9113, section 8.3.1).
fn normalized(mut request: Request<Incoming>) -> Request {
    if request.version() == Version::HTTP_2
        && let Some(authority) = request.uri().authority()
        && let Ok(host) = HeaderValue::from_str(authority.as_str())
    {
        request.headers_mut().insert(header::HOST, host);
    }
    request.map(|body| if body.is_end_stream() { Body::empty() } else { Body::new(body) })
}
