//! Task that sends one lane's messages to a member, over the newest connection.
//!
//! A *lane* is one kind of traffic, with its own send queue. The writer gathers queued messages
//! into batches, and outlives any single stream: when it gets a new stream, it continues there with
//! the first message that it has not written completely.

use std::{future::poll_fn, pin::Pin, time::Duration};

use bytes::{Buf as _, BufMut as _, BytesMut};
use covey_os::task::TaskSet;
use covey_types::NodeId;
use futures::{AsyncWrite as _, AsyncWriteExt as _};
use libp2p::{Stream, swarm::ConnectionId};
use tokio::sync::mpsc;

use super::{LENGTH_PREFIX_BYTES, Lane, table::SendQueueEnd};
use crate::limits::BATCH_BYTES;

/// Timeout for closing an abandoned stream.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Broken stream; its lane must be reopened.
#[derive(Clone, Copy, Debug)]
pub(crate) struct BrokenStream {
    pub(crate) peer: NodeId,
    pub(crate) connection: ConnectionId,
    pub(crate) lane: Lane,
}

/// Writes the messages of one lane to one member.
#[derive(Debug)]
pub(crate) struct LaneWriter {
    pub(crate) peer: NodeId,
    pub(crate) lane: Lane,
    pub(crate) queue: SendQueueEnd,
    /// Streams to write on; the latest replaces earlier ones.
    pub(crate) streams: mpsc::Receiver<(ConnectionId, Stream)>,
    /// Reports a broken stream to the fabric's task, which then supplies a new one.
    pub(crate) broken: mpsc::Sender<BrokenStream>,
}

impl LaneWriter {
    /// Writes until the member's queues or connections are dropped.
    pub(crate) async fn run(mut self) {
        let mut batch = FrameBatch::default();
        let close_tasks = TaskSet::default();
        let Some((mut connection, mut stream)) = self.streams.recv().await else {
            return;
        };

        loop {
            match self.drain_into(&mut batch, &mut stream).await {
                WriterExit::Move(next_connection, next_stream) => {
                    // The old connection may be dead, so its stream is closed in the background.
                    close_tasks.spawn(close(stream));
                    connection = next_connection;
                    stream = next_stream;
                }
                WriterExit::Broken => {
                    let broken = BrokenStream { peer: self.peer, connection, lane: self.lane };
                    if self.broken.send(broken).await.is_err() {
                        return;
                    }

                    let Some(replacement) = self.streams.recv().await else {
                        return;
                    };
                    (connection, stream) = replacement;
                }
                WriterExit::Done => return,
            }

            batch.rewind();
        }
    }

    /// Writes queued messages on `stream`; returns the reason for stopping.
    async fn drain_into(&mut self, batch: &mut FrameBatch, stream: &mut Stream) -> WriterExit {
        loop {
            if batch.is_empty() {
                tokio::select! {
                    biased;
                    next = self.streams.recv() => return WriterExit::for_next_stream(next),
                    message = self.queue.receiver.recv() => {
                        let Some(message) = message else { return WriterExit::Done };
                        self.queue.release(message.len());
                        batch.push(&message);
                    }
                }

                // Messages that are already waiting share the write.
                while batch.len() < BATCH_BYTES
                    && let Ok(message) = self.queue.receiver.try_recv()
                {
                    self.queue.release(message.len());
                    batch.push(&message);
                }
            }

            // The stream is flushed only if no further batch follows. A newer stream interrupts the
            // write, which could hang for minutes on a dead connection.
            let is_queue_empty = self.queue.receiver.is_empty();
            tokio::select! {
                biased;
                next = self.streams.recv() => return WriterExit::for_next_stream(next),
                result = batch.write(stream, is_queue_empty) => if result.is_err() {
                    return WriterExit::Broken;
                },
            }
        }
    }
}

/// Reason why a writer leaves a stream.
enum WriterExit {
    /// Newer connection has an open stream.
    Move(ConnectionId, Stream),
    /// Stream is broken.
    Broken,
    /// Queues or connections were dropped.
    Done,
}

impl WriterExit {
    fn for_next_stream(next: Option<(ConnectionId, Stream)>) -> Self {
        match next {
            Some((connection, stream)) => Self::Move(connection, stream),
            None => Self::Done,
        }
    }
}

/// Buffer of length-prefixed messages, of which the first `written` bytes are already on the
/// stream.
#[derive(Debug, Default)]
struct FrameBatch {
    bytes: BytesMut,
    written: usize,
}

impl FrameBatch {
    fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    fn len(&self) -> usize {
        self.bytes.len()
    }

    fn push(&mut self, message: &[u8]) {
        let Ok(length) = u32::try_from(message.len()) else {
            return;
        };
        self.bytes.put_u32(length);
        self.bytes.extend_from_slice(message);
    }

    /// Writes the remaining bytes and, if `flush` is set, flushes. Cancellation keeps the written
    /// position.
    async fn write(&mut self, stream: &mut Stream, flush: bool) -> std::io::Result<()> {
        while self.written < self.bytes.len() {
            let rest = self.bytes.get(self.written..).unwrap_or_default();
            let n = poll_fn(|cx| Pin::new(&mut *stream).poll_write(cx, rest)).await?;
            if n == 0 {
                return Err(std::io::ErrorKind::WriteZero.into());
            }
            self.written += n;
        }

        self.bytes.clear();
        self.written = 0;
        if flush { stream.flush().await } else { Ok(()) }
    }

    /// Prepares the batch for a new stream. Completely written messages are dropped, so that none
    /// arrives twice (invariant L2 in `lanes`). A partly written message starts again.
    fn rewind(&mut self) {
        while let Some(prefix) = self.bytes.first_chunk::<LENGTH_PREFIX_BYTES>() {
            let length = usize::try_from(u32::from_be_bytes(*prefix)).unwrap_or(usize::MAX);
            let frame_len = length.saturating_add(LENGTH_PREFIX_BYTES);
            if self.written < frame_len {
                break;
            }

            self.bytes.advance(frame_len.min(self.bytes.len()));
            self.written -= frame_len;
        }

        self.written = 0;
    }
}

/// Closes an abandoned stream, so that its reader ends at once.
async fn close(mut stream: Stream) {
    // Dropping a stream that cannot be closed ends the stream as well.
    let _ = tokio::time::timeout(CLOSE_TIMEOUT, stream.close()).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch_of(messages: &[&[u8]], written: usize) -> FrameBatch {
        let mut batch = FrameBatch::default();
        for message in messages {
            batch.push(message);
        }
        batch.written = written;
        batch
    }

    #[test]
    fn half_written_message_is_sent_again_on_the_next_stream() {
        let mut batch = batch_of(&[b"abc", b"defg", b"h"], 7 + 5);

        batch.rewind();

        assert_eq!(&batch.bytes[..], b"\0\0\0\x04defg\0\0\0\x01h");
        assert_eq!(batch.written, 0);
    }

    #[test]
    fn whole_messages_are_not_written_twice() {
        let mut batch = batch_of(&[b"abc", b"defg"], 7);

        batch.rewind();

        assert_eq!(&batch.bytes[..], b"\0\0\0\x04defg");
    }

    #[test]
    fn rewind_keeps_an_unwritten_batch() {
        let mut batch = batch_of(&[b"abc"], 0);

        batch.rewind();

        assert_eq!(&batch.bytes[..], b"\0\0\0\x03abc");
    }
}
