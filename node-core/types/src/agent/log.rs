//! Log lines of agents.
//!
//! The log of an agent is spread over the nodes that have run it or store a copy. [`LogPosition`]
//! orders the lines of all these nodes, and [`LogFilter::newest`] merges them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{ids::NodeId, time::Wall};

/// Log line of an agent, written by the agent or by its host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct LogLine {
    /// Sequence number among the agent's log lines on its node; increases across instances.
    pub seq: u64,
    /// Time of writing, by the clock of the agent's node.
    pub at: Wall,
    pub stream: LogStream,
    /// Text without the line end.
    pub text: String,
    /// Number of times that the line was repeated in a row, counting the first.
    pub times: u32,
    /// Node that ran the agent; `None` if the source of the line implies the node.
    pub node: Option<NodeId>,
}

/// Source of a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum LogStream {
    /// Standard error of the agent.
    Stderr,
    /// `log` notification, or output that is not a message.
    Log,
    /// Note from Covey itself, for example that the agent started or exited.
    Host,
    /// Standard output of a program that accepts no messages.
    Stdout,
}

/// Position of a line among all log lines of an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
pub struct LogPosition {
    pub at: Wall,
    pub node: Option<NodeId>,
    pub seq: u64,
}

/// Selects log lines of an agent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogFilter {
    /// Text that a line contains, regardless of case; `None` for all lines.
    pub search: Option<String>,
    /// Selects only lines before this position; `None` for lines up to the end of the log.
    pub before: Option<LogPosition>,
}

impl LogLine {
    /// Maximum length of the text, in bytes; longer lines are truncated.
    pub const MAX_LEN: usize = 4 << 10;

    /// Returns the position of the line.
    #[must_use]
    pub fn position(&self) -> LogPosition {
        LogPosition { at: self.at, node: self.node, seq: self.seq }
    }
}

impl LogFilter {
    /// Merges lines of several sources, and returns the newest `limit` of the selected lines,
    /// oldest first. If several sources have the same line, the copy with the highest repeat count
    /// is kept.
    #[must_use]
    pub fn newest(&self, lines: impl IntoIterator<Item = LogLine>, limit: usize) -> Vec<LogLine> {
        let search = self.search.as_ref().map(|text| text.to_lowercase());

        let mut lines_by_position = BTreeMap::<LogPosition, LogLine>::new();
        for line in lines {
            let position = line.position();
            if self.before.is_some_and(|before| position >= before) {
                continue;
            }
            if let Some(text) = &search
                && !line.text.to_lowercase().contains(text)
            {
                continue;
            }

            if lines_by_position
                .get(&position)
                .is_none_or(|existing| existing.times < line.times)
            {
                lines_by_position.insert(position, line);
            }
        }

        let surplus = lines_by_position.len().saturating_sub(limit);
        lines_by_position.into_values().skip(surplus).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(node: u8, seq: u64, text: &str) -> LogLine {
        let stream = LogStream::Log;
        let text = text.to_owned();
        let node = Some(NodeId([node; 32]));
        LogLine { seq, at: Wall(seq), stream, text, times: 1, node }
    }

    #[test]
    fn lines_of_several_sources_are_merged_searched_and_paged() {
        let repeated = LogLine { times: 7, ..line(1, 2, "Refused") };
        let copies = [line(1, 1, "started"), line(1, 2, "Refused"), line(2, 4, "refused again")];
        let lines = || {
            [repeated.clone(), line(1, 3, "accepted")]
                .into_iter()
                .chain(copies.clone())
        };
        let find = |search: Option<&str>, before, limit| {
            let filter = LogFilter { search: search.map(str::to_owned), before };
            let matches = filter.newest(lines(), limit);
            matches
                .into_iter()
                .map(|line| (line.seq, line.times))
                .collect::<Vec<_>>()
        };

        assert_eq!(find(None, None, 3), [(2, 7), (3, 1), (4, 1)]);
        assert_eq!(find(Some("REFUSED"), None, 9), [(2, 7), (4, 1)]);
        assert_eq!(find(None, Some(line(1, 3, "").position()), 1), [(2, 7)]);
    }
}
