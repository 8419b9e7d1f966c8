//! Reader tasks of members' streams, one at a time per lane.

use std::sync::Arc;

use covey_os::task::Task;
use covey_types::NodeId;
use libp2p::Stream;
use tokio::sync::mpsc;

use crate::{
    event::{FrameSink, NetEvent},
    lanes::{LaneReadError, LaneReader, read_frames, read_messages},
    limits::READER_HANDOVER,
};

/// Reads frames after the previous reader has ended.
pub(super) fn spawn_frames(
    reader: LaneReader<Stream>,
    from: NodeId,
    sink: Arc<dyn FrameSink>,
    before: Option<Task>,
) -> Task {
    Task::spawn(after(before, from, read_frames(reader, from, sink)))
}

/// Reads messages after the previous reader has ended.
pub(super) fn spawn_messages(
    reader: LaneReader<Stream>,
    from: NodeId,
    events: mpsc::Sender<NetEvent>,
    before: Option<Task>,
) -> Task {
    Task::spawn(after(before, from, read_messages(reader, from, events)))
}

/// Lets the previous reader drain its stream for up to [`READER_HANDOVER`], which keeps the order
/// when the peer moves to a newer connection. The reader of a dead connection would never end.
async fn after(
    before: Option<Task>,
    from: NodeId,
    read: impl Future<Output = Result<(), LaneReadError>>,
) {
    if let Some(mut before) = before
        && tokio::time::timeout(READER_HANDOVER, &mut before).await.is_err()
    {
        before.abort();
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
