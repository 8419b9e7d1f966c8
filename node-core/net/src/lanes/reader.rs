//! Task that reads a stream of a member.
//!
//! The stream is a sequence of length-prefixed messages. Messages for the node's state machine are
//! decoded and queued for its event loop, the *driver*. Messages of agents and of Raft (*frames*)
//! are passed on undecoded.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use bytes::{Buf as _, Bytes, BytesMut};
use covey_node_logic::{Input, message::Message};
use covey_types::{NodeId, wire};
use futures::{AsyncRead, AsyncReadExt as _};
use tokio::sync::mpsc;

use super::{LENGTH_PREFIX_BYTES, Lane};
use crate::event::{FrameSink, NetEvent, TrafficClass};

/// Bytes per read: one Noise message.
const READ_BYTES: usize = 64 * 1024;

/// Splits a stream into messages.
#[derive(Debug)]
pub(crate) struct LaneReader<S> {
    stream: S,
    lane: Lane,
    /// Tells the fabric that the peer writes on this connection, so that older ones can be closed.
    is_active: Arc<AtomicBool>,
    /// Destination of a single read.
    scratch: Vec<u8>,
    /// Received bytes that do not form a complete message yet.
    buffer: BytesMut,
}

/// Reason why reading a stream ended early.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LaneReadError {
    /// Reading from the stream failed, for example because the connection broke.
    #[error("the stream broke")]
    Io(#[from] io::Error),
    /// Announced length exceeds the maximum of the lane.
    #[error("a message of {0} bytes is too long")]
    TooLong(usize),
    /// Message cannot be decoded.
    #[error("a message cannot be read")]
    Message(#[from] wire::DecodeError),
    /// Message belongs on another lane.
    #[error("a message came on the wrong lane")]
    WrongLane,
}

impl<S: AsyncRead + Unpin> LaneReader<S> {
    /// Creates a reader of `stream` that sets `is_active` when data arrives, and clears it at the
    /// end of the stream.
    pub(crate) fn new(stream: S, lane: Lane, is_active: Arc<AtomicBool>) -> Self {
        let scratch = match lane {
            Lane::Detect => vec![0; lane.max_len()],
            Lane::Repair | Lane::Move | Lane::Group | Lane::Frames => vec![0; READ_BYTES],
        };
        let buffer = BytesMut::with_capacity(2 * scratch.len());
        Self { stream, lane, is_active, scratch, buffer }
    }

    /// Returns the next messages, at least one; empty at the end of the stream. Not cancel safe.
    async fn next(&mut self) -> Result<Vec<Bytes>, LaneReadError> {
        let mut messages = Vec::new();
        while messages.is_empty() {
            let bytes_read = self.stream.read(&mut self.scratch).await?;
            self.is_active.store(bytes_read > 0, Ordering::Relaxed);
            if bytes_read == 0 {
                break;
            }

            self.buffer
                .extend_from_slice(self.scratch.get(..bytes_read).unwrap_or_default());
            while let Some(message) = self.take_message()? {
                messages.push(message);
            }
        }

        Ok(messages)
    }

    /// Takes the first message out of the buffer; `None` until it has arrived completely.
    fn take_message(&mut self) -> Result<Option<Bytes>, LaneReadError> {
        let Some(prefix) = self.buffer.first_chunk::<LENGTH_PREFIX_BYTES>() else {
            return Ok(None);
        };

        let length = usize::try_from(u32::from_be_bytes(*prefix)).unwrap_or(usize::MAX);
        if length > self.lane.max_len() {
            return Err(LaneReadError::TooLong(length));
        }
        if self.buffer.len() < LENGTH_PREFIX_BYTES + length {
            return Ok(None);
        }

        self.buffer.advance(LENGTH_PREFIX_BYTES);
        Ok(Some(self.buffer.split_to(length).freeze()))
    }
}

/// Passes frames of a member to `sink` until the stream ends.
pub(crate) async fn read_frames<S: AsyncRead + Unpin>(
    mut reader: LaneReader<S>,
    from: NodeId,
    sink: Arc<dyn FrameSink>,
) -> Result<(), LaneReadError> {
    let class = if reader.lane == Lane::Group {
        TrafficClass::Group
    } else {
        TrafficClass::Agents
    };
    loop {
        let frames = reader.next().await?;
        if frames.is_empty() {
            return Ok(());
        }

        sink.deliver(class, from, frames);
        // Reading a stream that is always ready would starve the other tasks of this thread.
        tokio::task::coop::consume_budget().await;
    }
}

/// Passes messages of a member to the driver until the stream ends; waits while the driver is busy.
pub(crate) async fn read_messages<S: AsyncRead + Unpin>(
    mut reader: LaneReader<S>,
    from: NodeId,
    events: mpsc::Sender<NetEvent>,
) -> Result<(), LaneReadError> {
    loop {
        let messages = reader.next().await?;
        if messages.is_empty() {
            return Ok(());
        }

        for bytes in messages {
            let message: Message = match wire::decode(&bytes) {
                Ok(message) => message,
                // A later version may send message types that this version does not know.
                Err(error @ wire::DecodeError::Unknown) => {
                    tracing::debug!(peer = ?from, %error, "skipping a message of an unknown type");
                    continue;
                }
                Err(error) => return Err(error.into()),
            };
            if Lane::from(message.lane()) != reader.lane {
                return Err(LaneReadError::WrongLane);
            }

            if events.send(Ok(Input::Message { from, message })).await.is_err() {
                // The driver has stopped.
                return Ok(());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::io::Cursor;

    use super::*;

    async fn read_all(bytes: Vec<u8>, lane: Lane) -> Result<Vec<Bytes>, LaneReadError> {
        let mut reader = LaneReader::new(Cursor::new(bytes), lane, Arc::default());
        let mut all_messages = Vec::new();
        loop {
            let messages = reader.next().await?;
            if messages.is_empty() {
                return Ok(all_messages);
            }
            all_messages.extend(messages);
        }
    }

    #[tokio::test]
    async fn messages_across_reads_come_out_whole_and_in_order() {
        let sizes = [0, 1, 70_000, 3, 200_000];
        let mut bytes = Vec::new();
        for size in sizes {
            bytes.extend(u32::try_from(size).unwrap().to_be_bytes());
            bytes.extend(vec![7; size]);
        }

        let messages = read_all(bytes, Lane::Frames).await.unwrap();

        assert_eq!(messages.iter().map(Bytes::len).collect::<Vec<_>>(), sizes);
    }

    #[tokio::test]
    async fn announced_length_above_the_limit_ends_the_stream() {
        let result = read_all(vec![0xff; 100], Lane::Detect).await;

        assert!(matches!(result, Err(LaneReadError::TooLong(_))));
    }

    #[tokio::test]
    async fn truncated_message_is_not_delivered() {
        let messages = read_all(vec![0, 0, 0, 9, 1, 2], Lane::Frames).await.unwrap();

        assert!(messages.is_empty());
    }
}
