//! Messages between a primary and its standby, each preceded by its length in four bytes,
//! big-endian.

use std::{io, time::Duration};

use covey_blobs::Delta;
use covey_types::{
    agent::{DataSnapshot, Primary},
    wire,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};

/// Interval at which a standby reports its progress with a slow commit.
pub(super) const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum length of a message in bytes: a delta, and ample room for the rest.
const MAX_LEN: u64 = Delta::MAX_SIZE + (1 << 20);

/// Commit that a primary sends. It sends the next one after the final [`Reply`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Push {
    pub(super) primary: Primary,
    pub(super) snapshot: DataSnapshot,
    /// Objects that the standby probably lacks. It fetches any others that it needs.
    pub(super) objects: Delta,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Reply {
    /// The standby has made progress, and another reply follows.
    Working,
    /// The commit is durable on the standby.
    Stored,
    /// The commit is not stored, for this reason.
    Refused(String),
}

pub(super) async fn write(
    writer: &mut (impl AsyncWrite + Unpin),
    message: &impl Serialize,
) -> io::Result<()> {
    let body = wire::to_bytes(message).map_err(io::Error::other)?;
    let length = u32::try_from(body.len()).map_err(io::Error::other)?;

    // One write, so that the length does not take a packet of its own.
    let bytes = [length.to_be_bytes().as_slice(), body.as_slice()].concat();
    drop(body);
    writer.write_all(&bytes).await?;
    writer.flush().await
}

/// Reads the message that follows a `length`. Calls `on_progress` whenever bytes arrive.
pub(super) async fn read_body<T: DeserializeOwned>(
    reader: &mut (impl AsyncRead + Unpin),
    length: u32,
    on_progress: impl Fn(),
) -> io::Result<T> {
    if u64::from(length) > MAX_LEN {
        return Err(io::ErrorKind::InvalidData.into());
    }

    let mut body = Vec::with_capacity(usize::try_from(length).map_err(io::Error::other)?);
    let mut rest = reader.take(u64::from(length));
    while rest.limit() > 0 {
        if rest.read_buf(&mut body).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        on_progress();
    }
    wire::from_bytes(&body).map_err(io::Error::other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn push_keeps_its_encoding() {
        check_corpus::<Push>("commit_push");
    }

    #[test]
    fn reply_keeps_its_encoding() {
        check_corpus::<Reply>("commit_reply");
    }

    fn check_corpus<T: Serialize + DeserializeOwned + std::fmt::Debug>(name: &str) {
        let write = |message: &T| wire::to_bytes(message).unwrap();
        let read = |bytes| wire::from_bytes(bytes).ok();
        covey_simulator::corpus::check(name, |from| T::deserialize(from), write, read);
    }
}
