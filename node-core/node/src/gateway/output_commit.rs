//! Filter in front of an agent with synchronous replication (invariant G7 in `gateway`).
//!
//! The response to a request that may write is held until the agent's files are committed. This is
//! *output commit* (Cully et al., "Remus", NSDI 2008). The filter runs on the agent's own node,
//! where the paths of all clients meet.
//!
//! Each client connection has one connection to the agent, and ends with it, so even hop-by-hop
//! headers pass. A connection that does not begin as HTTP is copied byte for byte.

mod hold;
mod protocol;
#[cfg(test)]
mod tests;

use std::{
    io::{self, Cursor},
    net::IpAddr,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use axum::{
    body::Body,
    extract::Request,
    http::{HeaderMap, HeaderValue, StatusCode, Version, header},
    response::Response,
};
use covey_net::Tunnel;
use covey_os::task::TaskSet;
use futures::{FutureExt as _, future::BoxFuture};
use hyper::{
    body::{Body as _, Incoming},
    client, server,
    service::service_fn,
    upgrade::{self, OnUpgrade},
};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::{
    io::{AsyncReadExt as _, copy_bidirectional, duplex, join, split},
    net::TcpStream,
    sync::Mutex,
};

use self::{hold::hold, protocol::ClientProtocol};
use super::{
    ClientLimits,
    headers::{FORWARDED_FOR, is_upgrade},
    server::STREAM_WINDOW,
    upload::{LingeringStream, expect_early_response},
};

/// Buffer between the gateway and the filter in bytes, equal to the buffer of a relayed tunnel.
const PIPE_LEN: usize = 32 << 10;
/// Maximum number of headers of a message: above the 180 cookies that a browser keeps for a host.
const MAX_HEADERS: usize = 256;

/// Instance whose files can be committed.
pub(super) trait Committer: Send + Sync {
    /// Waits until the instance has ended. Its containers may still answer, but clients must
    /// connect again, because only the next instance can commit their writes.
    fn ended(&self) -> BoxFuture<'_, ()>;

    /// Announces a request that may write, before the instance gets it.
    fn expect_write(&self);

    /// Waits until all that the instance has written before this call is safe.
    fn commit(&self) -> BoxFuture<'_, io::Result<()>>;
}

/// Filter for the connections to one instance; cheap to clone.
#[derive(Clone)]
pub(super) struct CommitFilter {
    pub(super) committer: Arc<dyn Committer>,
    pub(super) tasks: TaskSet,
    /// Address to add to `X-Forwarded-For`; `None` leaves the header as it is.
    pub(super) peer: Option<IpAddr>,
}

impl CommitFilter {
    /// Returns a connection that leads through the filter to `agent`.
    pub(super) fn connect(&self, agent: TcpStream) -> Tunnel {
        let (client_end, filter_end) = duplex(PIPE_LEN);
        self.tasks.spawn(self.clone().serve(Box::new(filter_end), agent));
        Box::new(client_end)
    }

    /// Connects a client to the agent, until either side closes.
    pub(super) async fn serve(self, mut client: Tunnel, mut agent: TcpStream) {
        let Ok((protocol, first_bytes)) = protocol::detect(&mut client, &agent).await else {
            return;
        };
        let (reader, writer) = split(client);
        let mut client: Tunnel = Box::new(join(Cursor::new(first_bytes).chain(reader), writer));

        // Errors are dropped: either side may close at any time, which the other side then sees.
        match protocol {
            ClientProtocol::Http1 => drop(self.serve_http1(client, agent).boxed().await),
            ClientProtocol::Http2 => drop(self.serve_http2(client, agent).boxed().await),
            ClientProtocol::Other => drop(copy_bidirectional(&mut client, &mut agent).await),
        }
    }

    async fn serve_http1(&self, client: Tunnel, agent: TcpStream) -> hyper::Result<()> {
        let (sender, upstream) = client::conn::http1::Builder::new()
            .preserve_header_case(true)
            .allow_spaces_after_header_name_in_responses(true)
            .allow_obsolete_multiline_headers_in_responses(true)
            .max_headers(MAX_HEADERS)
            .handshake(TokioIo::new(LingeringStream::with_quick_ack(agent)))
            .await?;

        let sender = Mutex::new(sender);
        let is_upgrading = AtomicBool::new(false);
        let service = service_fn(|request: Request<Incoming>| {
            is_upgrading.store(is_upgrade(request.headers()), Ordering::Relaxed);
            self.forward_http1(&sender, request.map(Body::new)).boxed()
        });
        let downstream = server::conn::http1::Builder::new()
            .preserve_header_case(true)
            .auto_date_header(false)
            .serve_connection(TokioIo::new(client), service);
        let mut downstream = pin!(downstream.with_upgrades());
        let mut upstream = pin!(upstream.with_upgrades().map(drop).fuse());

        tokio::select! {
            biased;
            result = &mut downstream => return result,
            () = &mut upstream => {}
            () = self.committer.ended() => {}
        }

        // The last response may still be held. A shutdown would replace `Connection: upgrade`.
        if !is_upgrading.load(Ordering::Relaxed) {
            downstream.as_mut().graceful_shutdown();
        }
        finish(downstream, upstream).await
    }

    /// Forwards one request. An error closes the client's connection without a response.
    async fn forward_http1(
        &self,
        sender: &Mutex<client::conn::http1::SendRequest<Body>>,
        mut request: Request,
    ) -> io::Result<Response> {
        let client_upgrade = is_upgrade(request.headers()).then(|| upgrade::on(&mut request));
        if client_upgrade.is_none() {
            // After an upgrade to HTTP/2, requests would pass unseen.
            request.headers_mut().remove(header::UPGRADE);
        }
        expect_early_response(&mut request, &self.tasks);
        let version = request.version();

        let mut sender = sender.lock().await;
        sender.ready().await.map_err(io::Error::other)?;
        let mut response = self.forward(request, |request| sender.send_request(request)).await?;

        let is_last = match client_upgrade {
            Some(client) if response.status() == StatusCode::SWITCHING_PROTOCOLS => {
                self.tasks.spawn(relay_upgraded(client, upgrade::on(&mut response)));
                return Ok(response);
            }
            Some(_) => true,
            None => implies_close(&response),
        };

        let headers = response.headers_mut();
        if is_last {
            headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        // `Transfer-Encoding` overrides `Content-Length` (RFC 9112, section 6.3).
        if headers.contains_key(header::TRANSFER_ENCODING) {
            headers.remove(header::CONTENT_LENGTH);
        }
        // Only HTTP/1.1 has chunks, by which a client tells a failed commit from the end of a body.
        *response.version_mut() = version;
        Ok(response)
    }

    async fn serve_http2(&self, client: Tunnel, agent: TcpStream) -> hyper::Result<()> {
        // The window of a connection covers all its streams, so a held stream blocks no other.
        let streams = ClientLimits::PUBLISHED.streams;
        let (sender, upstream) = client::conn::http2::Builder::new(TokioExecutor::new())
            .initial_stream_window_size(STREAM_WINDOW)
            .initial_connection_window_size(streams * STREAM_WINDOW)
            .handshake::<_, Body>(TokioIo::new(agent))
            .await?;

        let service = service_fn(move |request: Request<Incoming>| {
            let (filter, mut sender) = (self.clone(), sender.clone());
            let request = request.map(Body::new);
            async move { filter.forward(request, |request| sender.send_request(request)).await }
        });
        let downstream = server::conn::http2::Builder::new(TokioExecutor::new())
            .max_concurrent_streams(streams)
            .initial_stream_window_size(STREAM_WINDOW)
            .initial_connection_window_size(streams * STREAM_WINDOW)
            .serve_connection(TokioIo::new(client), service);
        let mut downstream = pin!(downstream);
        let mut upstream = pin!(upstream.map(drop).fuse());

        tokio::select! {
            result = &mut downstream => return result,
            () = &mut upstream => {}
            () = self.committer.ended() => {}
        }

        downstream.as_mut().graceful_shutdown();
        finish(downstream, upstream).await
    }

    /// Sends a request, and holds the response unless the method is safe (RFC 9110, section 9.2.1).
    async fn forward<F: Future<Output = hyper::Result<Response<Incoming>>>>(
        &self,
        mut request: Request,
        send: impl FnOnce(Request) -> F,
    ) -> io::Result<Response> {
        let may_write = !request.method().is_safe();
        if may_write {
            self.committer.expect_write();
        }
        if let Some(peer) = self.peer {
            add_forwarded_for(request.headers_mut(), peer);
        }

        let response = send(request).await.map_err(io::Error::other)?.map(Body::new);
        if may_write {
            hold(response, Arc::clone(&self.committer)).await
        } else {
            Ok(response)
        }
    }
}

/// Runs a client's connection to its end, and meanwhile the connection to the agent.
async fn finish(
    mut downstream: impl Future<Output = hyper::Result<()>> + Unpin,
    upstream: impl Future<Output = ()>,
) -> hyper::Result<()> {
    tokio::select! {
        result = &mut downstream => result,
        () = upstream => downstream.await,
    }
}

/// Returns `true` if the agent closes its connection after a response without having to say so (RFC
/// 9112, sections 6.3 and 9.3).
fn implies_close(response: &Response) -> bool {
    let has = |name| response.headers().contains_key(name);
    let is_delimited = has(header::CONTENT_LENGTH)
        || has(header::TRANSFER_ENCODING)
        || response.body().is_end_stream();

    !is_delimited || (response.version() == Version::HTTP_10 && !has(header::CONNECTION))
}

/// Appends a client to `X-Forwarded-For`.
fn add_forwarded_for(headers: &mut HeaderMap, peer: IpAddr) {
    let peer = peer.to_string();
    let earlier = headers.get_all(FORWARDED_FOR).iter().map(HeaderValue::as_bytes);
    let addresses: Vec<&[u8]> = earlier.chain([peer.as_bytes()]).collect();
    if let Ok(value) = HeaderValue::from_bytes(&addresses.join(&b", "[..])) {
        headers.insert(FORWARDED_FOR, value);
    }
}

/// Connects the two sides of an upgraded connection, such as a WebSocket.
async fn relay_upgraded(client: OnUpgrade, agent: OnUpgrade) {
    if let Ok((client, agent)) = tokio::try_join!(client, agent) {
        // Either side may close at any time.
        let _ = copy_bidirectional(&mut TokioIo::new(client), &mut TokioIo::new(agent)).await;
    }
}
