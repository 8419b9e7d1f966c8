//! Log of a program's output, with line endings interpreted as by a terminal.
//!
//! A line appears in the log before it is complete, and a carriage return overwrites it. A progress
//! bar therefore takes a single line of the log.

use covey_types::agent::{LogLine, LogStream};
use tokio::io::{AsyncRead, AsyncReadExt as _};

use super::json_rpc;
use crate::{log::InstanceLog, process_guard::NOT_STARTED};

/// Buffer size of one read, in bytes.
const READ_SIZE: usize = 8 << 10;

/// Current, unterminated line of a program.
#[derive(Debug)]
pub(crate) struct UnfinishedLine {
    stream: LogStream,
    line: Vec<u8>,
    /// Set after a carriage return. The next character then overwrites the line, as in a progress
    /// bar.
    is_after_carriage_return: bool,
}

/// Logs an output stream of a program, including unterminated lines.
pub(crate) async fn log(mut pipe: impl AsyncRead + Unpin, stream: LogStream, log: InstanceLog) {
    let mut output = UnfinishedLine::new(stream);
    let mut bytes = vec![0; READ_SIZE];

    while let Ok(length @ 1..) = pipe.read(&mut bytes).await {
        output.append(bytes.get(..length).unwrap_or_default(), &log);
    }
}

impl UnfinishedLine {
    pub(crate) fn new(stream: LogStream) -> Self {
        Self { stream, line: Vec::new(), is_after_carriage_return: false }
    }

    /// Appends output; each line end completes a line of the log.
    pub(crate) fn append(&mut self, bytes: &[u8], log: &InstanceLog) {
        for byte in bytes {
            match byte {
                b'\n' => self.finish(log),
                b'\r' => self.is_after_carriage_return = true,
                byte => self.push(*byte),
            }
        }

        // Show the unfinished line already. Later output replaces it in the log.
        if !self.line.is_empty() {
            log.show(self.stream, self.text());
        }
    }

    /// Adds a byte to the line, unless the line is already as long as the log allows.
    fn push(&mut self, byte: u8) {
        if self.is_after_carriage_return {
            self.is_after_carriage_return = false;
            self.line.clear();
        }

        if self.line.len() < LogLine::MAX_LEN {
            self.line.push(byte);
        }
    }

    /// Writes the line to the log, and begins the next line.
    fn finish(&mut self, log: &InstanceLog) {
        let mut text = self.text();
        // If the process guard could not execute the program, it prints a JSON message. Only the
        // error text of that message is logged.
        if text.contains(NOT_STARTED)
            && let Some(error) = json_rpc::start_error(&text)
        {
            text = error;
        }

        log.write(self.stream, text);
        *self = Self::new(self.stream);
    }

    fn text(&self) -> String {
        String::from_utf8_lossy(&self.line).into_owned()
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{Name, NodeId, Wall};

    use super::*;
    use crate::log::AgentLogStore;

    #[test]
    fn output_without_a_line_end_is_shown_as_on_a_terminal() {
        let folder = tempfile::tempdir().unwrap();
        let logs = AgentLogStore::new(NodeId([7; 32]), || Wall(7), folder.path().join("logs"));
        let name = Name::new("a").unwrap();
        let log = logs.open(&name);
        let mut output = UnfinishedLine::new(LogStream::Stderr);
        let mut append_and_read = |text: &str| {
            output.append(text.as_bytes(), &log);
            logs.recent(&name, 10)
                .into_iter()
                .map(|line| line.text)
                .collect::<Vec<_>>()
        };

        assert_eq!(append_and_read("loading … "), ["loading … "]);
        assert_eq!(append_and_read("done\r\n10%\r20%\r"), ["loading … done", "20%"]);
        assert_eq!(append_and_read("100%"), ["loading … done", "100%"]);
        assert_eq!(append_and_read("\n\nend"), ["loading … done", "100%", "", "end"]);
    }
}
