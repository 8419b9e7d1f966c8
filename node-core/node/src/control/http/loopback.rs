//! Listener on both loopback addresses, IPv4 and IPv6.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
};

use axum::serve::Listener;
use tokio::net::{TcpListener, TcpStream};

/// Listener on the same port of 127.0.0.1 and `::1`. Browsers resolve `NAME.localhost` to both, so
/// another user could otherwise intercept requests by listening on the second address.
#[derive(Debug)]
pub(super) struct LoopbackListener {
    primary: TcpListener,
    /// Listener of the other IP version; `None` if that address could not be bound.
    secondary: Option<TcpListener>,
}

impl LoopbackListener {
    /// Listens at `address`, and at the same port of the loopback address of the other IP version.
    pub(super) async fn bind(address: SocketAddr) -> io::Result<Self> {
        let primary = TcpListener::bind(address).await?;
        let ip: IpAddr = match address.ip() {
            IpAddr::V4(_) => Ipv6Addr::LOCALHOST.into(),
            IpAddr::V6(_) => Ipv4Addr::LOCALHOST.into(),
        };
        let is_fixed_port = address.port() != 0;
        match TcpListener::bind((ip, primary.local_addr()?.port())).await {
            Err(error) if is_fixed_port && error.kind() == io::ErrorKind::AddrInUse => Err(error),
            secondary => Ok(Self { primary, secondary: secondary.ok() }),
        }
    }
}

impl Listener for LoopbackListener {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TcpStream, SocketAddr) {
        let Some(secondary) = &mut self.secondary else {
            return Listener::accept(&mut self.primary).await;
        };
        tokio::select! {
            client = Listener::accept(&mut self.primary) => client,
            client = Listener::accept(secondary) => client,
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.primary.local_addr()
    }
}
