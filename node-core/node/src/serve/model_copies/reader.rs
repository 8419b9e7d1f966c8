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

/// Maximum number of bytes of one chunk, which is the most that one read of a tunnel returns.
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
        let tunnel = in_time(tunnel::open(net, source.node, &request)).await?;
        Self::start(tunnel).await
    }

    /// Reads the contents of a model from an open tunnel.
    pub(super) async fn start(mut tunnel: Tunnel) -> Result<(Self, ModelListing), CopyError> {
        let listing = in_time(tunnel::read::<ListingResponse>(&mut tunnel)).await??;
        Ok((Self { tunnel, remaining: 0 }, listing))
    }

    /// Returns the BLAKE3 hash of a range.
    pub(super) async fn checksum(&mut self, range: FileRange) -> Result<[u8; 32], CopyError> {
        in_time(tunnel::write(&mut self.tunnel, &FileRequest::Checksum(range))).await?;
        in_time(tunnel::read(&mut self.tunnel)).await
    }

    /// Requests the bytes of a range, which [`Self::chunk`] then returns.
    pub(super) async fn request(&mut self, range: FileRange) -> Result<(), CopyError> {
        self.remaining = range.length;
        in_time(tunnel::write(&mut self.tunnel, &FileRequest::Read(range))).await
    }

    /// Returns the next bytes of the requested range; `None` at its end.
    pub(super) async fn chunk(&mut self) -> Result<Option<Bytes>, CopyError> {
        if self.remaining == 0 {
            return Ok(None);
        }

        let mut chunk = BytesMut::with_capacity(CHUNK_LEN);
        let mut rest = (&mut self.tunnel).take(self.remaining);
        let length = in_time(rest.read_buf(&mut chunk)).await?;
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

/// One step of `stream`: returns the next chunk, and the reader for the following step. `reader` is
/// `None` in the first step.
async fn next_chunk(
    reader: Option<SourceReader>,
    net: Net,
    source: CopySource,
    range: FileRange,
) -> Result<Option<(Bytes, Option<SourceReader>)>, CopyError> {
    let mut reader = if let Some(reader) = reader {
        reader
    } else {
        let (mut reader, _) = SourceReader::open(&net, &source).await?;
        reader.request(range).await?;
        reader
    };

    let chunk = reader.chunk().await?;
    Ok(chunk.map(|chunk| (chunk, Some(reader))))
}

/// Returns the error for a source that is absent or silent.
pub(super) fn unreachable_source() -> CopyError {
    CopyError::interrupted("the sending computer does not answer")
}

/// Runs one operation on a tunnel, which must succeed within `SILENCE_TIMEOUT`.
async fn in_time<T>(step: impl Future<Output = io::Result<T>>) -> Result<T, CopyError> {
    match timeout(SILENCE_TIMEOUT, step).await {
        Ok(Ok(value)) => Ok(value),
        _ => Err(unreachable_source()),
    }
}
