//! Listener on both loopback addresses, IPv4 and IPv6.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
};

use axum::serve::Listener;
use tokio::net::{TcpListener, TcpSocket, TcpStream};

/// Listener on the same port of 127.0.0.1 and `::1`. Browsers resolve `NAME.localhost` to both, so
/// another user could otherwise intercept requests by listening on the second address.
#[derive(Debug)]
pub struct LoopbackListener {
    primary: TcpListener,
    /// Listener of the other IP version; `None` on a computer without that version.
    secondary: Option<TcpListener>,
}

/// Length of the listen backlog: the default of Tokio.
pub(super) const BACKLOG: u32 = 1_024;
/// Attempts to find a port that is free on both addresses. One nearly always suffices.
const FREE_PORT_ATTEMPTS: u32 = 16;

impl LoopbackListener {
    /// Listens at `address`, and at the same port of the loopback address of the other IP version.
    ///
    /// # Errors
    ///
    /// Fails if either address is in use. It then listens at neither, not even for a moment.
    pub fn bind(address: SocketAddr) -> io::Result<Self> {
        // With port 0, the system picks a port that may be free on the first address only.
        let mut retries = if address.port() == 0 { FREE_PORT_ATTEMPTS } else { 0 };
        loop {
            match Self::bind_once(address) {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse && retries > 0 => {
                    retries -= 1;
                }
                result => return result,
            }
        }
    }

    fn bind_once(address: SocketAddr) -> io::Result<Self> {
        let primary = bound_socket(address)?;

        let other_ip: IpAddr = match address.ip() {
            IpAddr::V4(_) => Ipv6Addr::LOCALHOST.into(),
            IpAddr::V6(_) => Ipv4Addr::LOCALHOST.into(),
        };
        let port = primary.local_addr()?.port();
        let secondary = match bound_socket((other_ip, port).into()) {
            Ok(socket) => Some(socket.listen(BACKLOG)?),
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => return Err(error),
            // The computer may lack the other IP version.
            Err(_) => None,
        };

        Ok(Self { primary: primary.listen(BACKLOG)?, secondary })
    }
}

/// Returns a socket that is bound to `address`, and does not listen yet.
pub(super) fn bound_socket(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() {
        TcpSocket::new_v4()
    } else {
        TcpSocket::new_v6()
    }?;
    // On Windows, this option would let the socket take a port that is in use.
    socket.set_reuseaddr(cfg!(unix))?;
    socket.bind(address)?;
    Ok(socket)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn port_in_use_on_one_address_is_not_taken_on_the_other() {
        let both = LoopbackListener::bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let address = both.local_addr().unwrap();
        let LoopbackListener { primary: _other_program, secondary } = both;
        drop(secondary);

        for ip in [address.ip(), Ipv6Addr::LOCALHOST.into()] {
            assert!(LoopbackListener::bind((ip, address.port()).into()).is_err(), "{ip}");
        }
    }
}
