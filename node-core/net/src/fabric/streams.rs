//! Reader tasks of members' streams, one at a time per lane.

use std::sync::Arc;

use covey_os::task::Task;
use covey_types::NodeId;
use libp2p::Stream;
use tokio::sync::mpsc;

use crate::{
    event::{FrameSink, NetEvent},
    lanes::{LaneReadError, LaneReader, read_frames, read_messages},
    limits::READER_HANDOVER_TIMEOUT,
};

/// Reads frames after the previous reader has ended.
pub(super) fn spawn_frames(
    reader: LaneReader<Stream>,
    from: NodeId,
    sink: Arc<dyn FrameSink>,
    previous_reader: Option<Task>,
) -> Task {
    Task::spawn(read_after(previous_reader, from, read_frames(reader, from, sink)))
}

/// Reads messages after the previous reader has ended.
pub(super) fn spawn_messages(
    reader: LaneReader<Stream>,
    from: NodeId,
    events: mpsc::Sender<NetEvent>,
    previous_reader: Option<Task>,
) -> Task {
    Task::spawn(read_after(previous_reader, from, read_messages(reader, from, events)))
}

/// Runs `read` after the previous reader has drained its stream, which keeps the order of messages
/// when the peer moves to a newer connection.
///
/// The previous reader is aborted after [`READER_HANDOVER_TIMEOUT`], because on a dead connection it would
/// never end.
async fn read_after(
    previous_reader: Option<Task>,
    from: NodeId,
    read: impl Future<Output = Result<(), LaneReadError>>,
) {
    /// Parts of the timeout. A stall of this process uses up only one of them, so that the previous
    /// reader still gets to read what has arrived.
    const STEPS: u32 = 20;

    if let Some(mut previous_reader) = previous_reader {
        let step = READER_HANDOVER_TIMEOUT / STEPS;
        for _ in 0..STEPS {
            if tokio::time::timeout(step, &mut previous_reader).await.is_ok() {
                break;
            }
        }
        previous_reader.abort();
    }

    match read.await {
        Ok(()) => {}
        Err(LaneReadError::Io(error)) => tracing::debug!(peer = ?from, %error, "stream broke"),
        Err(
            error @ (LaneReadError::TooLong(_)
            | LaneReadError::Message(_)
            | LaneReadError::WrongLane),
        ) => {
            tracing::warn!(peer = ?from, %error, "stream closed: it cannot be read");
        }
    }
}
