//! Connection to the socket of a container engine.
//!
//! Docker and Podman listen on a Unix socket. Covey runs no containers on Windows, where the types
//! and functions of this module only let the rest of the crate compile.

use std::{io, path::Path};

#[cfg(windows)]
pub(super) use tokio::net::{
    TcpStream as EngineStream,
    tcp::{OwnedReadHalf, OwnedWriteHalf},
};
#[cfg(unix)]
pub(super) use tokio::net::{
    UnixStream as EngineStream,
    unix::{OwnedReadHalf, OwnedWriteHalf},
};

#[cfg(unix)]
pub(super) async fn connect(socket: &Path) -> io::Result<EngineStream> {
    EngineStream::connect(socket).await
}

/// Always fails. Windows has no guard process that would kill the containers if the node died.
#[cfg(windows)]
pub(super) async fn connect(_: &Path) -> io::Result<EngineStream> {
    std::future::ready(Err(io::Error::other("Covey runs no containers on Windows"))).await
}

/// Returns `true` if the engine runs as `root`.
#[cfg(unix)]
pub(super) fn is_of_root(engine: &EngineStream) -> io::Result<bool> {
    Ok(engine.peer_cred()?.uid() == 0)
}

#[cfg(windows)]
pub(super) fn is_of_root(_: &EngineStream) -> io::Result<bool> {
    Err(io::ErrorKind::Unsupported.into())
}
