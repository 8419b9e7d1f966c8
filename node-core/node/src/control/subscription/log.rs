//! Feed of the log lines of an agent, wherever the agent runs.
//!
//! The feed polls the agent's node for its latest lines, and sends the lines that the subscriber
//! has not seen. An agent may move, so the position in the log is kept for each node separately.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    Name, NodeId, Wall,
    agent::{LogFilter, LogLine},
};
use tokio::time::{Instant, sleep_until};

use super::FrameWriter;
use crate::{
    NodeHandle,
    control::{
        ApiError, ApiResult, Frame,
        agent::log_error,
        rows::{self, RowChanges},
    },
    rpc::AgentCallError,
};

/// Frames of an agent's log.
#[derive(Debug)]
pub(super) struct LogFeed {
    frames: FrameWriter,
    name: Name,
    tail: LogTail,
    /// Node that wrote the latest lines.
    source: Option<NodeId>,
    /// Error that was sent last, so that it is not repeated; cleared once the log is readable
    /// again.
    last_error: Option<ApiError>,
    /// Time of the next read of the log.
    next_read_at: Instant,
}

/// Position of a subscriber in a log.
#[derive(Debug, Default)]
pub(in crate::control) struct LogTail {
    has_sent_snapshot: bool,
    /// Position in the lines of each node.
    positions: BTreeMap<Option<NodeId>, NodePosition>,
}

/// Position of a subscriber in the lines that one node has written.
#[derive(Debug)]
struct NodePosition {
    last_sent: LogLine,
    /// Highest timestamp among the sent lines.
    latest_time: Wall,
}

impl LogFeed {
    /// Interval between reads of the log.
    const POLL_INTERVAL: Duration = Duration::from_millis(250);
    /// Number of log lines in a snapshot.
    const LOG_LINES: u32 = 500;

    pub(super) fn new(frames: FrameWriter, name: Name) -> Self {
        let tail = LogTail::default();
        let next_read_at = Instant::now();
        Self { frames, name, tail, source: None, last_error: None, next_read_at }
    }

    pub(super) async fn next(&mut self, node: &NodeHandle) -> Frame {
        loop {
            sleep_until(self.next_read_at).await;
            let lines = self.read(node).await;
            self.next_read_at = Instant::now() + Self::POLL_INTERVAL;

            if let Some(frame) = self.frame(lines.map_err(log_error)) {
                return frame;
            }
        }
    }

    /// Reads the latest lines from the agent's node.
    ///
    /// Usually only the agent's current node is asked. The first read, and the first read after the
    /// agent has moved, ask all nodes instead. Logs are replicated, so this also finds the last
    /// lines that the agent wrote on its previous node, even if that node is lost.
    async fn read(&mut self, node: &NodeHandle) -> Result<Vec<LogLine>, AgentCallError> {
        let mut source = None;
        if self.tail.has_sent_snapshot {
            let recent_lines = match node.recent_logs(&self.name, Self::LOG_LINES).await {
                // These errors are temporary: the agent is about to restart elsewhere, or its node
                // will respond again. The next read tries again.
                Err(
                    AgentCallError::Unreachable { .. }
                    | AgentCallError::Lost { .. }
                    | AgentCallError::TimedOut { .. }
                    | AgentCallError::Busy { .. },
                ) => return Ok(Vec::new()),
                recent_lines => recent_lines?,
            };

            source = recent_lines.last().and_then(|line| line.node);
            let has_moved = source.is_some() && source != self.source;
            if !has_moved {
                return Ok(recent_lines);
            }
        }

        let (lines, _unresponsive_nodes) =
            node.logs(&self.name, Self::LOG_LINES, &LogFilter::default()).await?;
        self.source = source.or_else(|| lines.last()?.node);
        Ok(lines)
    }

    /// Returns the frame for the newest lines, or for the error of reading them. Returns `None` if
    /// the subscriber has these lines or this error already, and no keep-alive frame is due.
    fn frame(&mut self, page: ApiResult<Vec<LogLine>>) -> Option<Frame> {
        match page {
            Ok(lines) => {
                self.last_error = None;

                let changes = self.tail.advance(&lines);
                if changes.is_empty() && Instant::now() < self.frames.keep_alive_at {
                    return None;
                }
                Some(self.frames.frame(changes))
            }
            Err(error) if self.last_error.as_ref() == Some(&error) => None,
            Err(error) => {
                self.last_error = Some(error.clone());
                Some(Frame::Error { id: self.frames.id, error: error.into() })
            }
        }
    }
}

impl LogTail {
    /// Returns the lines that are new or have changed since the last call. The first call returns a
    /// snapshot.
    pub(in crate::control) fn advance(&mut self, lines: &[LogLine]) -> RowChanges {
        let is_snapshot = !self.has_sent_snapshot;
        self.has_sent_snapshot = true;

        let mut new_rows = Vec::new();
        for line in lines {
            let latest_time = match self.positions.get(&line.node) {
                None => line.at,
                Some(position) if position.is_unsent(line) => line.at.max(position.latest_time),
                Some(_) => continue, // The subscriber has this line already.
            };

            self.positions
                .insert(line.node, NodePosition { last_sent: line.clone(), latest_time });
            new_rows.push(rows::row(line));
        }

        RowChanges { rows: new_rows, is_snapshot, ..RowChanges::default() }
    }
}

impl NodePosition {
    /// Returns `true` if `line` follows the last sent line, or is a changed version of that line.
    fn is_unsent(&self, line: &LogLine) -> bool {
        // The timestamp is compared too, because sequence numbers decrease if the node restarted
        // with a clock that was set back.
        let is_later = line.seq > self.last_sent.seq || line.at > self.latest_time;
        let has_changed = line.position() == self.last_sent.position() && *line != self.last_sent;

        is_later || has_changed
    }
}

#[cfg(test)]
mod tests {
    use covey_types::agent::LogStream;

    use super::*;
    use crate::control::{ErrorCode, Topic};

    #[test]
    fn lines_after_the_snapshot_arrive_also_after_an_error() {
        let name: Name = "adder".parse().unwrap();
        let frames = FrameWriter::new(1, &Topic::Logs { name: name.clone() });
        let mut feed = LogFeed::new(frames, name);
        let read_error = || Err(ApiError::from(ErrorCode::NoAnswer));

        let pages =
            [Ok(lines(2)), Ok(lines(2)), Ok(lines(3)), read_error(), read_error(), Ok(lines(5))];
        let summaries = pages.map(|page| feed.frame(page).map(summary));

        let patch = |seq, lines: &[u64]| Some(("patch", seq, lines.to_vec()));
        let expected = [
            Some(("snapshot", 1, vec![1, 2])),
            None,
            patch(2, &[3]),
            Some(("error", 0, vec![])),
            None,
            patch(3, &[4, 5]),
        ];
        assert_eq!(summaries, expected);
    }

    /// Kind, sequence number and log lines of a frame.
    fn summary(frame: Frame) -> (&'static str, u64, Vec<u64>) {
        let (kind, rows) = match frame {
            Frame::Snapshot(rows) => ("snapshot", rows),
            Frame::Patch(rows) => ("patch", rows),
            Frame::Error { .. } => return ("error", 0, vec![]),
        };
        (kind, rows.seq, rows.rows.iter().filter_map(|row| row["seq"].as_u64()).collect())
    }

    fn lines(count: u64) -> Vec<LogLine> {
        let line = |seq| LogLine {
            seq,
            at: Wall(seq),
            stream: LogStream::Log,
            text: format!("line {seq}"),
            times: 1,
            node: Some(NodeId([1; 32])),
        };
        (1..=count).map(line).collect()
    }
}
