//! HTTPS port for the devices of the local network.
//!
//! It admits the same devices to the same agents as the plain LAN port. The `https` module provides
//! the certificates and a `TlsSite`, which serves the node's own pages, such as the panel.

use std::{
    future::{pending, ready},
    io,
    net::SocketAddr,
    pin::Pin,
    sync::Arc,
    task::{self, Context, Poll},
};

use axum::{
    Router,
    extract::Request,
    http::HeaderValue,
    response::{IntoResponse as _, Response},
    serve::Listener,
};
use covey_types::network::NetworkId;
use futures::{FutureExt as _, future::BoxFuture};
use hyper::{
    body::Incoming,
    server::conn::http1,
    service::{Service as _, service_fn},
};
use hyper_util::{rt::TokioIo, service::TowerToHyperService};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::{TcpListener, TcpStream},
    sync::watch,
};
use tokio_rustls::{TlsAcceptor, server::TlsStream};

use super::{
    ClientLimits, Downstream, Gateway,
    audience::{Audience, AudienceListener, host_of},
    headers::without_port,
    model_requests::is_model_request,
    serve,
};

/// First byte of a TLS connection: the type of a handshake record (RFC 8446, section 5.1).
const HANDSHAKE: u8 = 22;

/// The node's own web pages at the HTTPS port.
pub(crate) trait TlsSite: Clone + Send + Sync + 'static {
    /// Returns the routes for a host name of the node; `None` leaves the request to the agents.
    fn routes_for(&self, host: &str) -> Option<Router>;

    /// Returns the response to a request for `path` without TLS.
    fn plain_response(&self, path: &str) -> Response;
}

/// Listener whose connections begin with a handshake.
struct TlsListener<S> {
    devices: AudienceListener,
    acceptor: TlsAcceptor,
    site: S,
}

/// Connection that performs the handshake at its first use. A client that stalls the handshake
/// therefore delays no other client, and falls under the limits and timeouts of the server.
pub(super) enum TlsClient {
    Opening(BoxFuture<'static, io::Result<TlsStream<TcpStream>>>),
    Open(Box<TlsStream<TcpStream>>),
    Failed,
}

impl Gateway {
    /// Subscribes to the home (trusted) networks to which this computer is connected.
    pub(crate) fn homes(&self) -> watch::Receiver<Vec<NetworkId>> {
        self.entrance.homes.subscribe()
    }

    /// Serves `site` and the agents to the devices of the local network, until the future is
    /// dropped.
    pub(crate) async fn serve_tls(
        &self,
        listener: TcpListener,
        acceptor: TlsAcceptor,
        site: impl TlsSite,
    ) {
        let audience = Audience::Lan(self.entrance.clone());
        let devices = AudienceListener { listener, audience: audience.clone() };
        let listener = TlsListener { devices, acceptor, site: site.clone() };

        let mut rules = self.endpoint_rules(ClientLimits::LAN);
        rules.scheme = HeaderValue::from_static("https");

        let state = Arc::new((self.clone(), audience, site));
        let handler = move |request: Request, client: Arc<Downstream>| {
            let state = Arc::clone(&state);
            async move {
                let (gateway, audience, site) = &*state;
                let Some(routes) = site_routes(site, &request) else {
                    return gateway.serve_host(audience, request, &client).await;
                };

                let response = Box::pin(TowerToHyperService::new(routes).call(request));
                response.await.into_response()
            }
        };

        let never_shut_down = pending();
        serve(listener, &self.tasks, rules, never_shut_down, handler).await;
    }
}

/// Returns the routes of the node's own pages, unless the request is for an agent or a model.
fn site_routes(site: &impl TlsSite, request: &Request) -> Option<Router> {
    if is_model_request(request) {
        return None;
    }

    let host = host_of(request.headers())?;
    site.routes_for(without_port(host))
}

impl<S: TlsSite> Listener for TlsListener<S> {
    type Io = TlsClient;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TlsClient, SocketAddr) {
        let (stream, peer) = self.devices.accept().await;
        let handshake = open(stream, self.acceptor.clone(), self.site.clone());
        (TlsClient::Opening(handshake.boxed()), peer)
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.devices.local_addr()
    }
}

/// Performs the TLS handshake. A client that speaks plain HTTP gets the site's `plain_response`
/// instead, and the function then fails, so that the server drops the connection.
async fn open(
    stream: TcpStream,
    acceptor: TlsAcceptor,
    site: impl TlsSite,
) -> io::Result<TlsStream<TcpStream>> {
    let mut first_byte = [0];
    stream.peek(&mut first_byte).await?;
    if first_byte == [HANDSHAKE] {
        return acceptor.accept(stream).await;
    }

    let service = service_fn(move |request: Request<Incoming>| {
        ready(Ok::<_, !>(site.plain_response(request.uri().path())))
    });
    let connection = http1::Builder::new()
        .keep_alive(false)
        .serve_connection(TokioIo::new(stream), service);
    connection.await.map_err(io::Error::other)?;

    Err(io::ErrorKind::InvalidData.into())
}

impl TlsClient {
    /// Returns the stream once the handshake is complete.
    fn poll_open(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<io::Result<Pin<&mut TlsStream<TcpStream>>>> {
        if let Self::Opening(opening) = self {
            let result = task::ready!(opening.poll_unpin(context));
            *self = match result {
                Ok(stream) => Self::Open(Box::new(stream)),
                Err(_) => Self::Failed,
            };
        }

        Poll::Ready(match self {
            Self::Open(stream) => Ok(Pin::new(&mut **stream)),
            Self::Opening(_) | Self::Failed => Err(io::ErrorKind::NotConnected.into()),
        })
    }
}

impl AsyncRead for TlsClient {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        task::ready!(self.get_mut().poll_open(context))?.poll_read(context, buffer)
    }
}

impl AsyncWrite for TlsClient {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        task::ready!(self.get_mut().poll_open(context))?.poll_write(context, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        task::ready!(self.get_mut().poll_open(context))?.poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        task::ready!(self.get_mut().poll_open(context))?.poll_shutdown(context)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        task::ready!(self.get_mut().poll_open(context))?.poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }
}
