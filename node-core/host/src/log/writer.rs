//! Thread that writes log lines to the disk, so that no agent waits for the disk.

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
    /// Number of lines before this line that found the queue full.
    pub(super) dropped: u64,
    pub(super) line: LogLine,
}

#[derive(Debug)]
enum WriterOrder {
    Write(QueuedLine),
    /// Ends the thread after the lines before; the sender is dropped at the end.
    Close(SyncSender<()>),
}

impl LogWriter {
    /// Capacity in lines, for a burst during one write. It takes 1 MiB with typical lines, and 16
    /// MiB with the longest.
    const CAPACITY: usize = 4_096;
    /// Lines per batch, so that a batch is short beside a segment.
    const BATCH: usize = 256;

    /// Starts the thread, which ends with the last clone of the queue at the latest.
    pub(super) fn start(files: LogFiles) -> Self {
        let (queue, orders) = sync_channel(Self::CAPACITY);
        let run = move || write_all(&files, &orders);
        if let Err(error) = thread::Builder::new().name("covey-logs".to_owned()).spawn(run) {
            tracing::warn!(%error, "logs of agents stay in memory alone: there is no thread");
        }
        Self(queue)
    }

    /// Queues a line; returns `false` if the queue is full. Without the thread, lines are ignored.
    pub(super) fn write(&self, line: QueuedLine) -> bool {
        !matches!(self.0.try_send(WriterOrder::Write(line)), Err(TrySendError::Full(_)))
    }

    /// Waits until the queued lines are written, and ends the thread.
    pub(super) fn close(&self) {
        let (closing, closed) = sync_channel(0);
        if self.0.send(WriterOrder::Close(closing)).is_ok() {
            let _thread_ended = closed.recv();
        }
    }
}

/// Writes queued lines in batches until the queue is closed.
fn write_all(files: &LogFiles, orders: &Receiver<WriterOrder>) {
    // The files of the last run may exceed the limit.
    let mut unchecked = SEGMENT_LEN;
    while let Ok(first) = orders.recv() {
        let mut batch = BTreeMap::<(Name, NodeId), Vec<u8>>::new();
        let mut closing = None;
        for order in iter::once(first).chain(orders.try_iter()).take(LogWriter::BATCH) {
            match order {
                WriterOrder::Write(QueuedLine { log, dropped, line }) => {
                    append(batch.entry(log).or_default(), dropped, line);
                }
                WriterOrder::Close(sender) => closing = Some(sender),
            }
        }
        for ((name, node), lines) in batch {
            unchecked += space_of(lines.len() as u64);
            if let Err(error) = files.append(&name, node, &lines) {
                // Without the agent, so that equal warnings are counted.
                tracing::warn!(%error, "log lines of agents stay in memory alone");
            }
        }
        if unchecked >= SEGMENT_LEN {
            unchecked = 0;
            files.shrink(LogFiles::MAX_LEN);
        }
        if closing.is_some() {
            return;
        }
    }
}

/// Appends a line to a batch, after a remark on dropped lines.
fn append(batch: &mut Vec<u8>, dropped: u64, line: LogLine) {
    let line = LogLine { node: None, ..line };
    let remark = (dropped > 0).then(|| LogLine {
        // The number of the last dropped line is free.
        seq: line.seq.saturating_sub(1),
        stream: LogStream::Host,
        text: format!("the disk was too slow for {dropped} lines"),
        times: 1,
        ..line.clone()
    });
    for line in remark.iter().chain([&line]) {
        if serde_json::to_writer(&mut *batch, line).is_ok() {
            batch.push(b'\n');
        }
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
