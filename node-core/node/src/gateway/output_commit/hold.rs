//! Response that is released piece by piece, each piece after a commit.
//!
//! A program may send the head of a response first, write its files then, and report its success
//! at the end of the body. So every byte, and the end, waits for a commit that began after it had
//! arrived. Most responses are a single piece.

use std::{collections::VecDeque, io, sync::Arc, time::Duration};

use axum::{
    body::{Body, Bytes},
    http::{StatusCode, header},
    response::{IntoResponse as _, Response},
};
use futures::stream;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::{Body as _, Frame};
use tokio::time::timeout;

use super::Committer;

/// Size at which a piece is complete, in bytes. With 10 ms for a commit, it allows 100 MB/s.
const PIECE_LEN: usize = 1 << 20;
/// Wait for more of a body of known length, which saves a commit. It covers the 40 ms for which
/// Nagle's algorithm may keep a body behind its head.
const SIZED_WAIT: Duration = Duration::from_millis(100);
/// Wait for more of any other body. It is short, because each event of a stream pays it.
const STREAM_WAIT: Duration = Duration::from_millis(5);

/// Body of a held response.
struct HeldBody {
    source: Body,
    committer: Arc<dyn Committer>,
    /// Frames of the current piece.
    frames: VecDeque<Frame<Bytes>>,
    has_ended: bool,
}

/// Returns a response once its first piece is committed, or status 502 if that commit fails. The
/// failure of a later commit breaks the body off.
pub(super) async fn hold(
    response: Response,
    committer: Arc<dyn Committer>,
) -> io::Result<Response> {
    let (head, source) = response.into_parts();
    let has_no_body = source.is_end_stream();
    let mut body = HeldBody { source, committer, frames: VecDeque::new(), has_ended: has_no_body };

    body.read_piece().await?;
    if let Err(error) = body.committer.commit().await {
        let text =
            format!("Covey: the agent has answered, but its changes may be lost: {error}.\n");
        return Ok((StatusCode::BAD_GATEWAY, [(header::CONNECTION, "close")], text).into_response());
    }

    // The head of a failed gRPC call must itself end its stream.
    if has_no_body {
        return Ok(Response::from_parts(head, Body::empty()));
    }

    let frames = stream::try_unfold(body, HeldBody::next_frame);
    Ok(Response::from_parts(head, Body::new(StreamBody::new(frames))))
}

impl HeldBody {
    /// Returns the next committed frame, and the rest of the body.
    async fn next_frame(mut self) -> io::Result<Option<(Frame<Bytes>, Self)>> {
        if self.frames.is_empty() && !self.has_ended {
            self.read_frame().await?;
            self.read_piece().await?;
            self.committer.commit().await?;
        }

        Ok(self.frames.pop_front().map(|frame| (frame, self)))
    }

    /// Reads the frames that arrive within a short time.
    async fn read_piece(&mut self) -> io::Result<()> {
        let is_sized = self.source.size_hint().exact().is_some();
        let wait = if is_sized { SIZED_WAIT } else { STREAM_WAIT };

        let read = async {
            let mut length = 0;
            while !self.has_ended && length < PIECE_LEN {
                length += self.read_frame().await?;
            }
            Ok(())
        };
        timeout(wait, read).await.unwrap_or(Ok(()))
    }

    /// Waits for a frame or the end, and returns the number of new bytes. Cancel safe.
    async fn read_frame(&mut self) -> io::Result<usize> {
        let frame = self.source.frame().await.transpose().map_err(io::Error::other)?;
        let length = frame.as_ref().and_then(Frame::data_ref).map_or(0, Bytes::len);

        self.has_ended = frame.is_none() || self.source.is_end_stream();
        self.frames.extend(frame);
        Ok(length)
    }
}
