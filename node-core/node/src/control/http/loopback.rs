//! Listener at both addresses of loopback.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
};

use axum::serve::Listener;
use tokio::net::{TcpListener, TcpStream};

/// Listener at a port of 127.0.0.1 and of `::1`. Browsers resolve `NAME.localhost` to both, so another
/// user who listened at one of them would get their requests.
#[derive(Debug)]
pub(super) struct LoopbackListener {
    stated: TcpListener,
    /// `None` on a machine without the address.
    other: Option<TcpListener>,
}

impl LoopbackListener {
    /// Listens at `address`, and at the same port of the other address.
    pub(super) async fn bind(address: SocketAddr) -> io::Result<Self> {
        let stated = TcpListener::bind(address).await?;
        let ip: IpAddr = match address.ip() {
            IpAddr::V4(_) => Ipv6Addr::LOCALHOST.into(),
            IpAddr::V6(_) => Ipv4Addr::LOCALHOST.into(),
        };
        let is_stated = address.port() != 0;
        match TcpListener::bind((ip, stated.local_addr()?.port())).await {
            Err(error) if is_stated && error.kind() == io::ErrorKind::AddrInUse => Err(error),
            other => Ok(Self { stated, other: other.ok() }),
        }
    }
}

impl Listener for LoopbackListener {
    type Io = TcpStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (TcpStream, SocketAddr) {
        let Some(other) = &mut self.other else {
            return Listener::accept(&mut self.stated).await;
        };
        tokio::select! {
            client = Listener::accept(&mut self.stated) => client,
            client = Listener::accept(other) => client,
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.stated.local_addr()
    }
}
