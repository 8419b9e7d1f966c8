//! The client's end of the helper's socket.

use std::{io, net::TcpListener, path::Path};

use nix::sys::socket::{getsockopt, sockopt::PeerCredentials};
use socket2::{SockAddr, Socket};
use tokio::io::{Interest, unix::AsyncFd};

use super::ClientError;
use crate::{
    protocol::{Reply, Request},
    transport::{self, Admission, VERSION},
    users,
};

#[derive(Debug)]
pub(super) struct Connection {
    socket: AsyncFd<Socket>,
    last_id: u64,
}

impl Connection {
    pub(super) async fn open(path: &Path) -> Result<Self, ClientError> {
        let socket = transport::socket()?;
        socket
            .connect(&SockAddr::unix(path)?)
            .map_err(|error| match error.kind() {
                io::ErrorKind::NotFound | io::ErrorKind::ConnectionRefused => ClientError::Missing,
                io::ErrorKind::PermissionDenied => ClientError::NotAllowed,
                _ => error.into(),
            })?;
        if getsockopt(&socket, PeerCredentials).map_err(io::Error::from)?.uid() != 0 {
            return Err(io::Error::other("the server does not run as root").into());
        }

        let socket = transport::register(socket)?;
        let (greeting, _) = socket.async_io(Interest::READABLE, transport::receive).await?;
        match serde_json::from_slice(&greeting) {
            Ok((VERSION, Admission::Admitted)) => Ok(Self { socket, last_id: 0 }),
            Ok((VERSION, Admission::NotAllowed)) => Err(ClientError::NotAllowed),
            Ok((VERSION, Admission::Busy)) => Err(ClientError::Busy),
            _ => Err(ClientError::Outdated),
        }
    }

    pub(super) async fn call(
        &mut self,
        request: &Request,
    ) -> io::Result<(Reply, Option<TcpListener>)> {
        self.last_id += 1;
        transport::send(self.socket.get_ref(), &(self.last_id, request), None)?;

        // Replies to cancelled calls are skipped.
        loop {
            let (bytes, descriptor) =
                self.socket.async_io(Interest::READABLE, transport::receive).await?;
            let (id, reply): (u64, Reply) = serde_json::from_slice(&bytes)?;
            if id == self.last_id {
                return Ok((reply, descriptor.map(TcpListener::from)));
            }
        }
    }
}

pub(super) fn user_name() -> String {
    users::name_of(rustix::process::geteuid().as_raw())
}
