//! Everything that the networks deliver to the rest of the node: events, frames and tunnels.
//!
//! Events are queued for the *driver*, the event loop around the node's state machine. *Frames*
//! (messages of agents and of Raft) and *tunnels* (byte streams between two members) carry most of
//! the traffic, so they go directly to a [`FrameSink`].

use std::{
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use covey_node_logic::Input;
use covey_types::NodeId;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    sync::OwnedSemaphorePermit,
};
use tokio_util::compat::{Compat, FuturesAsyncReadCompatExt as _};

use super::diagnostics::DuplicateIdentity;

/// Input for the node, or the error that another machine runs with this node's key. That error is
/// reported at each contact with the other machine.
///
/// [`Input::LobbyAsked`] has to be answered with [`Net::lobby_answer`](super::Net::lobby_answer)
/// within four seconds.
pub type NetEvent = Result<Input, DuplicateIdentity>;

/// Traffic class of frames.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TrafficClass {
    /// Messages of agents.
    Agents,
    /// Messages of the Raft group.
    Group,
}

/// Byte stream in both directions.
pub trait ByteStream: AsyncRead + AsyncWrite + Send + Unpin + 'static {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin + 'static> ByteStream for T {}

/// Byte stream between two members. Back-pressure applies to each tunnel separately.
pub type Tunnel = Box<dyn ByteStream>;

/// Maximum number of bytes of one read from a tunnel: one Noise message.
///
/// Every attempt to read first zeroes the uninitialized part of the buffer that it is given.
/// Without this limit that is costly, because the buffers of HTTP connections grow to 400 KiB.
const MAX_READ_BYTES: usize = 64 << 10;

/// Held by a tunnel for as long as it is open.
#[derive(Debug, Default)]
pub(crate) struct TunnelGuard {
    /// Shared by all tunnels of one connection, so that its reference count tells how many are
    /// open.
    _connection: Arc<()>,
    /// Permit under the limit on outgoing tunnels; `None` for an incoming tunnel.
    _permit: Option<OwnedSemaphorePermit>,
}

impl TunnelGuard {
    pub(crate) fn new(connection: &Arc<()>, permit: Option<OwnedSemaphorePermit>) -> Self {
        Self { _connection: Arc::clone(connection), _permit: permit }
    }
}

/// Tunnel over a stream of libp2p.
#[derive(Debug)]
pub(crate) struct FabricTunnel {
    stream: Compat<libp2p::Stream>,
    _guard: TunnelGuard,
}

impl FabricTunnel {
    pub(crate) fn new(stream: libp2p::Stream, guard: TunnelGuard) -> Self {
        Self { stream: stream.compat(), _guard: guard }
    }
}

impl AsyncRead for FabricTunnel {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        read_part(Pin::new(&mut self.stream), cx, buffer)
    }
}

/// Reads at most [`MAX_READ_BYTES`] bytes, and leaves the rest of the buffer as it is.
fn read_part(
    stream: Pin<&mut impl AsyncRead>,
    cx: &mut Context<'_>,
    buffer: &mut ReadBuf<'_>,
) -> Poll<io::Result<()>> {
    let length = buffer.remaining().min(MAX_READ_BYTES);
    let mut part = ReadBuf::new(buffer.initialize_unfilled_to(length));
    ready!(stream.poll_read(cx, &mut part))?;

    let bytes_read = part.filled().len();
    buffer.advance(bytes_read);
    Poll::Ready(Ok(()))
}

impl AsyncWrite for FabricTunnel {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

/// Receiver of members' frames and tunnels: the hot path, which bypasses the driver.
pub trait FrameSink: Send + Sync + 'static {
    /// Takes frames from a member. Frames of the same traffic class arrive in the order sent.
    ///
    /// Called from the task that reads the member's stream, so it must not block, or later frames
    /// of the member are delayed. A frame is a slice of a read buffer of up to 128 KiB and keeps
    /// that buffer alive, so copy data that is kept for long.
    fn deliver(&self, flow: TrafficClass, from: NodeId, frames: Vec<Bytes>);

    /// Takes a tunnel that a member opened. Must not block.
    fn accept(&self, from: NodeId, tunnel: Tunnel);
}

#[cfg(test)]
mod tests {
    use std::{mem::MaybeUninit, task::Waker};

    use super::*;

    #[test]
    fn read_clears_only_a_part_of_a_large_buffer() {
        let bytes = vec![7_u8; 3 * MAX_READ_BYTES];
        let mut space = vec![MaybeUninit::uninit(); 3 * MAX_READ_BYTES];
        let mut stream = bytes.as_slice();
        let mut buffer = ReadBuf::uninit(&mut space);
        let mut cx = Context::from_waker(Waker::noop());

        let result = read_part(Pin::new(&mut stream), &mut cx, &mut buffer);

        assert!(matches!(result, Poll::Ready(Ok(()))));
        assert!(bytes.starts_with(buffer.filled()));
        assert_eq!(
            (buffer.filled().len(), buffer.initialized().len()),
            (MAX_READ_BYTES, MAX_READ_BYTES)
        );
    }
}
