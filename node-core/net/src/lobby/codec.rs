//! Framing of lobby messages. Each request has its own stream, so a message needs no length prefix:
//! it ends when the sender closes its side.

use std::io;

use futures::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use libp2p::{StreamProtocol, request_response};

use crate::limits::MAX_LOBBY_MESSAGE;

/// Protocol of lobby requests.
pub(super) const PROTOCOL: StreamProtocol = StreamProtocol::new("/covey/lobby/1");

/// Codec that transfers messages as bytes. They are decoded later, where the lobby can respond to a
/// decoding error.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LobbyCodec;

impl request_response::Codec for LobbyCodec {
    type Protocol = StreamProtocol;
    type Request = Vec<u8>;
    type Response = Vec<u8>;

    async fn read_request<T>(&mut self, _: &StreamProtocol, io: &mut T) -> io::Result<Vec<u8>>
    where
        T: AsyncRead + Unpin + Send,
    {
        read(io).await
    }

    async fn read_response<T>(&mut self, _: &StreamProtocol, io: &mut T) -> io::Result<Vec<u8>>
    where
        T: AsyncRead + Unpin + Send,
    {
        read(io).await
    }

    async fn write_request<T>(
        &mut self,
        _: &StreamProtocol,
        io: &mut T,
        bytes: Vec<u8>,
    ) -> io::Result<()>
    where
        T: AsyncWrite + Unpin + Send,
    {
        io.write_all(&bytes).await
    }

    async fn write_response<T>(
        &mut self,
        _: &StreamProtocol,
        io: &mut T,
        bytes: Vec<u8>,
    ) -> io::Result<()>
    where
        T: AsyncWrite + Unpin + Send,
    {
        io.write_all(&bytes).await
    }
}

/// Reads one message, which ends with its stream.
async fn read<T: AsyncRead + Unpin + Send>(io: &mut T) -> io::Result<Vec<u8>> {
    let limit = u64::try_from(MAX_LOBBY_MESSAGE).unwrap_or(u64::MAX);
    let mut bytes = Vec::new();

    // One extra byte is enough to detect a message that exceeds the limit.
    io.take(limit + 1).read_to_end(&mut bytes).await?;
    if bytes.len() > MAX_LOBBY_MESSAGE {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "a lobby message is too long"));
    }

    Ok(bytes)
}
