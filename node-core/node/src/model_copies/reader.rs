//! Receiver's end of a tunnel to the source of a model.
//!
//! The source first lists the files of the model. The receiver then asks for one range at a time,
//! either for its bytes or for its hash. Any failure of the tunnel counts as an interruption, after
//! which the copy is tried again.

use std::io;

use bytes::{Bytes, BytesMut};
use covey_net::{Net, Tunnel};
use futures::{Stream, stream::try_unfold};
use tokio::{io::AsyncReadExt as _, time::timeout};

use super::message::{
    CopyError, CopySource, FileRange, FileRequest, ListingResponse, ModelFilesRequest,
    ModelListing, SILENCE_TIMEOUT,
};
use crate::base::tunnel;

/// Maximum size of a chunk in bytes. A single read from a tunnel never returns more.
const CHUNK_LEN: usize = 64 << 10;

/// Tunnel on which the source has listed a model.
pub(super) struct SourceReader {
    tunnel: Tunnel,
    /// Bytes of the last [`Self::request`] that have not arrived.
    remaining: u64,
}

impl SourceReader {
    /// Connects to a source, and returns the contents of its model.
    pub(super) async fn open(
        net: &Net,
        source: &CopySource,
    ) -> Result<(Self, ModelListing), CopyError> {
        let request = ModelFilesRequest(source.item.clone());
        let tunnel = with_timeout(tunnel::open(net, source.node, &request)).await?;
        Self::start(tunnel).await
    }

    /// Reads the contents of a model from an open tunnel.
    pub(super) async fn start(mut tunnel: Tunnel) -> Result<(Self, ModelListing), CopyError> {
        let listing = with_timeout(tunnel::read::<ListingResponse>(&mut tunnel)).await??;
        Ok((Self { tunnel, remaining: 0 }, listing))
    }

    /// Returns the BLAKE3 hash of a range.
    pub(super) async fn checksum(&mut self, range: FileRange) -> Result<[u8; 32], CopyError> {
        with_timeout(tunnel::write(&mut self.tunnel, &FileRequest::Checksum(range))).await?;
        with_timeout(tunnel::read(&mut self.tunnel)).await
    }

    /// Requests the bytes of a range, which [`Self::chunk`] then returns.
    pub(super) async fn request(&mut self, range: FileRange) -> Result<(), CopyError> {
        self.remaining = range.length;
        with_timeout(tunnel::write(&mut self.tunnel, &FileRequest::Read(range))).await
    }

    /// Returns the next bytes of the requested range; `None` at its end.
    pub(super) async fn chunk(&mut self) -> Result<Option<Bytes>, CopyError> {
        if self.remaining == 0 {
            return Ok(None);
        }

        let mut chunk = BytesMut::with_capacity(CHUNK_LEN);
        let mut rest = (&mut self.tunnel).take(self.remaining);
        let length = with_timeout(rest.read_buf(&mut chunk)).await?;
        if length == 0 {
            // The source has closed the tunnel before the end of the range.
            return Err(unreachable_source());
        }

        self.remaining = rest.limit();
        Ok(Some(chunk.freeze()))
    }
}

/// Returns the bytes of a range. The stream opens its own tunnel when it is first polled.
pub(super) fn stream(
    net: Net,
    source: CopySource,
    range: FileRange,
) -> impl Stream<Item = Result<Bytes, CopyError>> + Send + 'static {
    try_unfold(None, move |reader| next_chunk(reader, net.clone(), source.clone(), range.clone()))
}

/// State that `stream` carries from one step to the next; `None` until the tunnel is open.
type StreamState = Option<SourceReader>;

/// One step of `stream`: returns the next chunk and the new state, or `None` at the range's end.
async fn next_chunk(
    reader: StreamState,
    net: Net,
    source: CopySource,
    range: FileRange,
) -> Result<Option<(Bytes, StreamState)>, CopyError> {
    let mut reader = if let Some(reader) = reader {
        reader
    } else {
        let (mut reader, _listing) = SourceReader::open(&net, &source).await?;
        reader.request(range).await?;
        reader
    };

    let chunk = reader.chunk().await?;
    Ok(chunk.map(|chunk| (chunk, Some(reader))))
}

/// Returns the error for a source that cannot be reached or has stopped responding.
pub(super) fn unreachable_source() -> CopyError {
    CopyError::interrupted("the sending computer does not answer")
}

/// Runs one operation on a tunnel, which must succeed within `SILENCE_TIMEOUT`.
async fn with_timeout<T>(step: impl Future<Output = io::Result<T>>) -> Result<T, CopyError> {
    match timeout(SILENCE_TIMEOUT, step).await {
        Ok(Ok(value)) => Ok(value),
        _ => Err(unreachable_source()),
    }
}
