//! Limits on the clients of an HTTP endpoint.
//!
//! An endpoint has a fixed number of *slots*, and each connection holds one until it closes. This
//! keeps clients from exhausting the node's file descriptors. A second limit for each IP address
//! keeps one client from taking all slots.

use std::{
    collections::BTreeMap,
    io,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use axum::serve::Listener;
use parking_lot::Mutex;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    sync::{OwnedSemaphorePermit, Semaphore},
};

use super::{coalesce::poll_write_coalesced, entrance::TrustedProxies};

/// Limits of one endpoint.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ClientLimits {
    /// Maximum number of connections. Further clients wait in the listen backlog.
    connections: usize,
    /// Maximum number of connections from one address. Further ones are closed at once.
    per_address: usize,
    /// Maximum number of open requests on an HTTP/2 connection.
    pub(super) streams: u32,
}

impl ClientLimits {
    /// Limits on loopback: twice the connections that the benchmark holds, and hyper's default for
    /// streams. All local clients share one address, so that address may use every connection.
    pub(crate) const LOOPBACK: Self =
        Self { connections: 16_384, per_address: 16_384, streams: 200 };
    /// Limits for containers, and at the forwarded ports of stacks. The total is the same as for
    /// agents' TCP ports, and one address may use half of it.
    pub(super) const CONTAINERS: Self =
        Self { connections: 1_024, per_address: 512, ..Self::LOOPBACK };
    /// Limits at a port that the node opens in place of the container engine. One address may be a
    /// reverse proxy with all its clients.
    pub(super) const PUBLISHED: Self =
        Self { connections: 4_096, per_address: 2_048, ..Self::LOOPBACK };
    /// Limits for the untrusted devices on the LAN. A browser opens six connections to a host. Each
    /// request may take a file descriptor, so a connection carries one request at a time, as in
    /// HTTP/1.1.
    pub(super) const LAN: Self = Self { connections: 1_024, per_address: 64, streams: 1 };
    /// Limits for each of the three ways in from the internet. Together they leave a quarter of a
    /// node's 1,024 tunnels to the home.
    pub(super) const INTERNET: Self = Self { connections: 256, ..Self::LAN };
}

/// Slots for the connections of one endpoint.
#[derive(Debug)]
pub(super) struct ClientSlots {
    per_address: usize,
    /// Reverse proxies, which are exempt from `per_address` because each serves many clients.
    proxies: TrustedProxies,
    /// One permit for each free slot.
    permits: Arc<Semaphore>,
    /// Number of connections from each address that has any.
    counts: Arc<Mutex<BTreeMap<IpAddr, usize>>>,
}

/// Client connection. It keeps its slot until it is dropped, even after an upgrade to WebSocket.
#[derive(Debug)]
pub(super) struct HttpClient<S> {
    stream: S,
    _slot: ClientSlot,
}

/// Slot of one connection, which is released on drop.
#[derive(Debug)]
struct ClientSlot {
    address: IpAddr,
    counts: Arc<Mutex<BTreeMap<IpAddr, usize>>>,
    _permit: Option<OwnedSemaphorePermit>,
}

impl ClientSlots {
    pub(super) fn new(limits: ClientLimits, proxies: TrustedProxies) -> Self {
        let permits = Arc::new(Semaphore::new(limits.connections));
        Self { per_address: limits.per_address, proxies, permits, counts: Arc::default() }
    }

    /// Returns the next client that is within the limits. Cancel safe.
    pub(super) async fn accept<L: Listener<Addr = SocketAddr>>(
        &self,
        listener: &mut L,
    ) -> (HttpClient<L::Io>, SocketAddr) {
        loop {
            // The permit is taken first, so that excess clients wait in the listen backlog. This
            // cannot fail, because the semaphore is never closed.
            let permit = Arc::clone(&self.permits).acquire_owned().await.ok();
            let (stream, peer) = listener.accept().await;
            if let Some(slot) = self.take(peer.ip(), permit) {
                return (HttpClient { stream, _slot: slot }, peer);
            }
        }
    }

    /// Takes a slot for a client, unless its address has reached the limit.
    fn take(&self, ip: IpAddr, permit: Option<OwnedSemaphorePermit>) -> Option<ClientSlot> {
        // A program can choose any address of loopback, so they all count as one.
        let address = if ip.is_loopback() {
            Ipv4Addr::LOCALHOST.into()
        } else {
            ip
        };

        let mut counts = self.counts.lock();
        let count = counts.entry(address).or_default();
        if *count >= self.per_address && !self.proxies.contains(ip) {
            return None;
        }

        *count += 1;
        Some(ClientSlot { address, counts: Arc::clone(&self.counts), _permit: permit })
    }
}

impl Drop for ClientSlot {
    fn drop(&mut self) {
        let mut counts = self.counts.lock();
        if let Some(count) = counts.remove(&self.address)
            && count > 1
        {
            counts.insert(self.address, count - 1);
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for HttpClient<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for HttpClient<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        poll_write_coalesced(&mut self.stream, context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_device_leaves_places_for_the_others() {
        let slots = ClientSlots::new(ClientLimits::LAN, TrustedProxies::default());
        let take = |host: u8| slots.take(IpAddr::from([192, 168, 1, host]), None);

        let mut taken: Vec<ClientSlot> = (0..1_024).filter_map(|_| take(7)).collect();

        assert_eq!(taken.len(), 64);
        assert!(take(8).is_some());
        taken.truncate(63);
        assert!(take(7).is_some());
        drop(taken);
        assert!(slots.counts.lock().is_empty());
    }
}
