//! Thread that writes log lines to the disk, so that no agent waits for the disk.
//!
//! Lines reach the thread through a bounded queue. If the disk cannot keep up, further lines are
//! dropped, and the file gets a notice with their number. The thread also keeps the total size of
//! the log files within its limit.

use std::{
    collections::BTreeMap,
    iter,
    sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel},
    thread,
};

use covey_types::{
    Name, NodeId,
    agent::{LogLine, LogStream},
};

use super::files::{LogFiles, SEGMENT_LEN, space_of};

/// Queue of the writing thread; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct LogWriter(SyncSender<WriterOrder>);

/// Line for the disk.
#[derive(Debug)]
pub(super) struct QueuedLine {
    /// Agent, and the node that ran the agent.
    pub(super) log: (Name, NodeId),
    /// Number of lines directly before this one that were dropped because the queue was full.
    pub(super) dropped: u64,
    pub(super) line: LogLine,
}

#[derive(Debug)]
enum WriterOrder {
    Write(QueuedLine),
    /// Ends the thread once the earlier lines are written. The thread signals its end by dropping
    /// the sender.
    Close(SyncSender<()>),
}

impl LogWriter {
    /// Capacity of the queue in lines, enough for a burst of output while the thread waits for the
    /// disk. A full queue takes 1 MiB with typical lines, and 16 MiB with the longest.
    const CAPACITY: usize = 4_096;
    /// Maximum number of lines per batch, which keeps a batch small compared with a segment.
    const MAX_BATCH_LINES: usize = 256;

    /// Starts the thread, which ends with the last clone of the queue at the latest.
    pub(super) fn start(files: LogFiles) -> Self {
        let (queue, orders) = sync_channel(Self::CAPACITY);
        let spawned = thread::Builder::new()
            .name("covey-logs".to_owned())
            .spawn(move || write_all(&files, &orders));
        if let Err(error) = spawned {
            tracing::warn!(
                %error,
                "agent logs are kept in memory only: cannot start the writer thread"
            );
        }

        Self(queue)
    }

    /// Queues a line; returns `false` if the queue is full. Without the thread, lines are ignored.
    pub(super) fn write(&self, line: QueuedLine) -> bool {
        !matches!(self.0.try_send(WriterOrder::Write(line)), Err(TrySendError::Full(_)))
    }

    /// Waits until the queued lines are written, and ends the thread.
    pub(super) fn close(&self) {
        let (done_sender, done_receiver) = sync_channel(0);
        if self.0.send(WriterOrder::Close(done_sender)).is_ok() {
            let _thread_ended = done_receiver.recv();
        }
    }
}

/// Writes queued lines in batches until the queue is closed.
fn write_all(files: &LogFiles, orders: &Receiver<WriterOrder>) {
    // Counts the bytes written since the total size was last checked. The initial value forces a
    // check after the first batch, because the files of the previous run may exceed the limit.
    let mut unchecked_bytes = SEGMENT_LEN;

    while let Ok(first) = orders.recv() {
        // The waiting lines are grouped by their log, so that each file is opened once per batch.
        let mut batch = BTreeMap::<(Name, NodeId), Vec<u8>>::new();
        let mut close_signal = None;
        for order in iter::once(first)
            .chain(orders.try_iter())
            .take(LogWriter::MAX_BATCH_LINES)
        {
            match order {
                WriterOrder::Write(QueuedLine { log, dropped, line }) => {
                    append(batch.entry(log).or_default(), dropped, line);
                }
                WriterOrder::Close(sender) => close_signal = Some(sender),
            }
        }

        for ((name, node), lines) in batch {
            unchecked_bytes += space_of(lines.len() as u64);
            if let Err(error) = files.append(&name, node, &lines) {
                // The warning omits the agent's name, so that repeats for different agents are
                // folded into one.
                tracing::warn!(%error, "cannot write agent logs; lines are kept in memory only");
            }
        }

        if unchecked_bytes >= SEGMENT_LEN {
            unchecked_bytes = 0;
            files.shrink(LogFiles::MAX_LEN);
        }

        if close_signal.is_some() {
            return;
        }
    }
}

/// Appends a line to a batch. If lines were dropped before it, first appends a line that says how
/// many.
fn append(batch: &mut Vec<u8>, dropped: u64, line: LogLine) {
    // The name of the file states the node, so the line need not.
    let line = LogLine { node: None, ..line };

    if dropped > 0 {
        let notice = LogLine {
            // Reuses the sequence number of the last dropped line.
            seq: line.seq.saturating_sub(1),
            stream: LogStream::Host,
            text: format!("the disk was too slow for {dropped} lines"),
            times: 1,
            ..line.clone()
        };
        append_json(batch, &notice);
    }

    append_json(batch, &line);
}

fn append_json(batch: &mut Vec<u8>, line: &LogLine) {
    if serde_json::to_writer(&mut *batch, line).is_ok() {
        batch.push(b'\n');
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{Wall, agent::LogFilter};

    use super::*;

    #[test]
    fn closed_writer_has_flushed_and_reports_dropped_lines() {
        let folder = tempfile::tempdir().unwrap();
        let files = LogFiles::new(folder.path().join("logs"));
        let writer = LogWriter::start(files.clone());
        let name = Name::new("shop/web.1").unwrap();
        let node = NodeId([1; 32]);
        for (seq, dropped) in [(1, 0), (5, 3)] {
            let stream = LogStream::Stdout;
            let text = format!("line {seq}");
            let line = LogLine { seq, at: Wall(seq), stream, text, times: 1, node: Some(node) };
            assert!(writer.write(QueuedLine { log: (name.clone(), node), dropped, line }));
        }

        writer.close();

        let lines = files.read(&name, 10, &LogFilter::default());
        let lines: Vec<_> = lines.into_iter().map(|line| (line.seq, line.text)).collect();
        let texts = [(1, "line 1"), (4, "the disk was too slow for 3 lines"), (5, "line 5")];
        assert_eq!(lines, texts.map(|(seq, text)| (seq, text.to_owned())));
    }
}
