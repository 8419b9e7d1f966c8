//! Reader tasks of a lane, and the handover between them when a member opens a new stream.
//!
//! A *lane* carries one kind of traffic between two members. When the sender moves it to a newer
//! connection, messages may still be in flight on the old stream. The new reader therefore waits
//! briefly for the old reader to finish.

use std::time::Instant;

use covey_os::task::Task;
use covey_types::NodeId;
use libp2p::swarm::ConnectionId;
use tokio::sync::watch;

use crate::{
    lanes::LaneReadError,
    limits::{DIAL_TIMEOUT, READER_HANDOVER_TIMEOUT},
};

/// Readers of one lane of a member, at most one for each connection.
#[derive(Debug, Default)]
pub(super) struct LaneReaders {
    readers: Vec<Reader>,
}

#[derive(Debug)]
struct Reader {
    connection: ConnectionId,
    connected_at: Instant,
    task: Task,
    /// Closed when the task ends.
    end: watch::Receiver<()>,
}

impl LaneReaders {
    /// Runs `read` after the earlier readers have drained their streams, which keeps the order of
    /// messages when the peer moves to a newer connection.
    ///
    /// The wait ends after [`READER_HANDOVER_TIMEOUT`], because a stream on a dead connection never
    /// ends. Readers on clearly older connections are then aborted. Readers on connections of about
    /// the same age keep running: if both sides dialled at once, the peer may regard any of these
    /// connections as the newest, and write there.
    pub(super) fn start(
        &mut self,
        from: NodeId,
        connection: ConnectionId,
        connected_at: Instant,
        read: impl Future<Output = Result<(), LaneReadError>> + Send + 'static,
    ) {
        self.readers.retain(|reader| !reader.task.is_finished());
        let earlier_ends = self.readers.iter().map(|reader| reader.end.clone()).collect();
        let outdated: Vec<_> = self
            .readers
            .extract_if(.., |reader| {
                let is_clearly_older = reader.connected_at + DIAL_TIMEOUT < connected_at;
                reader.connection == connection || is_clearly_older
            })
            .collect();

        let (running, end) = watch::channel(());
        let task = Task::spawn(async move {
            await_handover(earlier_ends).await;
            // Dropping a reader aborts its task.
            drop(outdated);

            if let Err(error) = read.await {
                log_failure(from, &error);
            }

            // This tells any later reader that it may start.
            drop(running);
        });
        self.readers.push(Reader { connection, connected_at, task, end });
    }

    /// Waits until all streams are read to their end.
    pub(super) async fn finish(self) {
        for reader in self.readers {
            // A reader that was aborted or has panicked has nothing more to deliver.
            let _ = reader.task.await;
        }
    }

    /// Stops reading.
    pub(super) fn abort(&self) {
        for reader in &self.readers {
            reader.task.abort();
        }
    }
}

/// Waits until all `ends` are closed, for at most [`READER_HANDOVER_TIMEOUT`].
async fn await_handover(ends: Vec<watch::Receiver<()>>) {
    /// The timeout is split into this many short waits. If this process is frozen for a while, a
    /// single timeout would expire before the earlier readers could run. This way only one step
    /// does.
    const STEPS: u32 = 20;

    let mut all_ended = std::pin::pin!(async {
        for mut end in ends {
            // No value is ever sent, so this returns when the reader drops its sender.
            let _ = end.changed().await;
        }
    });

    for _ in 0..STEPS {
        if tokio::time::timeout(READER_HANDOVER_TIMEOUT / STEPS, &mut all_ended)
            .await
            .is_ok()
        {
            break;
        }
    }
}

fn log_failure(from: NodeId, error: &LaneReadError) {
    match error {
        LaneReadError::Io(error) => tracing::debug!(peer = ?from, %error, "stream broke"),
        LaneReadError::TooLong(_) | LaneReadError::Message(_) | LaneReadError::WrongLane => {
            tracing::warn!(peer = ?from, %error, "stream closed: it cannot be read");
        }
    }
}
