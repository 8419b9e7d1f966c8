//! Lines of bounded length from a pipe.
//!
//! The host reads the output of programs line by line. The bound keeps a program that never ends
//! its line from using up the node's memory.

use std::io;

use bytes::Bytes;
use serde::de::IgnoredAny;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncRead, BufReader},
    task::coop::consume_budget,
};

/// Reader of lines. A line longer than `max_len` is truncated, but its last `TAIL_LEN` bytes are
/// kept separately.
#[derive(Debug)]
pub(crate) struct Lines<R> {
    reader: BufReader<R>,
    max_len: usize,
    /// Remainder of a line after its first JSON object, which is returned as the next line.
    rest: Bytes,
}

/// Bytes that are kept from the end of a truncated line. A JSON-RPC message may have its id there,
/// and we need the id to tell the right caller that the response was too long.
const TAIL_LEN: usize = 128;

/// Line without its terminator.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct OutputLine {
    pub(crate) bytes: Vec<u8>,
    /// Length of the whole line, in bytes.
    pub(crate) length: usize,
    /// Last bytes of a truncated line.
    pub(crate) end: Vec<u8>,
}

impl OutputLine {
    pub(crate) fn new(bytes: &[u8]) -> Self {
        Self { bytes: bytes.to_vec(), length: bytes.len(), end: Vec::new() }
    }

    /// Returns `true` if the line was truncated.
    pub(crate) fn is_truncated(&self) -> bool {
        self.length > self.bytes.len()
    }

    /// Appends `chunk`. Of the bytes beyond `max_len`, only the last `TAIL_LEN` are kept.
    fn add(&mut self, chunk: &[u8], max_len: usize) {
        self.length += chunk.len();

        let room = max_len - self.bytes.len();
        let (head, overflow) = chunk.split_at(chunk.len().min(room));
        self.bytes.extend(head);

        self.end.extend(overflow);
        self.end.drain(..self.end.len().saturating_sub(TAIL_LEN));
    }

    /// Removes the `\r` of a line that ended in `\r\n`.
    fn strip_carriage_return(&mut self) {
        if !self.is_truncated() && self.bytes.last() == Some(&b'\r') {
            self.bytes.pop();
            self.length -= 1;
        }
    }
}

impl<R: AsyncRead + Unpin> Lines<R> {
    pub(crate) fn new(reader: R, max_len: usize) -> Self {
        Self { reader: BufReader::new(reader), max_len, rest: Bytes::new() }
    }

    /// Reads the next line; `None` at the end of the input. An unterminated last line is returned
    /// too. Text that follows a JSON object on the same line is returned as a separate line.
    pub(crate) async fn next(&mut self) -> io::Result<Option<OutputLine>> {
        if self.rest.is_empty() {
            let Some(line) = self.read().await? else {
                return Ok(None);
            };
            if line.is_truncated() {
                return Ok(Some(line));
            }
            self.rest = line.bytes.into();
        }

        // Yields to the runtime, so that thousands of objects on one line do not starve other
        // tasks.
        consume_budget().await;

        let first = self.rest.split_to(first_object_len(&self.rest));
        Ok(Some(OutputLine::new(&first)))
    }

    /// Reads up to the next line break, or to the end of the input.
    async fn read(&mut self) -> io::Result<Option<OutputLine>> {
        let mut line = OutputLine::default();

        loop {
            let chunk = self.reader.fill_buf().await?;
            if chunk.is_empty() {
                // The input has ended, possibly in the middle of a line.
                return Ok(if line.length > 0 { Some(line) } else { None });
            }

            let line_break = chunk.iter().position(|byte| *byte == b'\n');
            let length = line_break.unwrap_or(chunk.len());
            line.add(chunk.get(..length).unwrap_or_default(), self.max_len);

            if line_break.is_some() {
                self.reader.consume(length + 1);
                line.strip_carriage_return();
                return Ok(Some(line));
            }
            self.reader.consume(length);
        }
    }
}

/// Returns the length of the first JSON object if other text follows it, or else the length of the
/// whole line. Threads of a program that print concurrently may put several messages on one line.
fn first_object_len(line: &[u8]) -> usize {
    if line.trim_ascii_start().first() != Some(&b'{') {
        return line.len();
    }

    let mut values = serde_json::Deserializer::from_slice(line).into_iter::<IgnoredAny>();
    let Some(Ok(_)) = values.next() else { return line.len() };

    let end = values.byte_offset().min(line.len());
    let has_more_text = line.iter().skip(end).any(|byte| !byte.is_ascii_whitespace());
    if has_more_text { end } else { line.len() }
}

#[cfg(test)]
mod tests {
    use super::{Lines, OutputLine};

    #[tokio::test]
    async fn messages_without_a_line_end_between_them_are_read_one_by_one() {
        let text = br#"{"id":7,"result":1} {"id":8,"result":"}{"}done
"#;
        let mut lines = Lines::new(&text[..], 100);
        let mut next = async || {
            let line = lines.next().await.unwrap()?;
            Some(String::from_utf8(line.bytes).unwrap().trim().to_owned())
        };

        assert_eq!(next().await.unwrap(), r#"{"id":7,"result":1}"#);
        assert_eq!(next().await.unwrap(), r#"{"id":8,"result":"}{"}"#);
        assert_eq!(next().await.unwrap(), "done");
        assert_eq!(next().await, None);
    }

    #[tokio::test]
    async fn long_line_is_cut_and_the_next_one_whole() {
        let mut lines = Lines::new(&b"abcdef\n\r\nxyz"[..], 4);
        let truncated_line = OutputLine { bytes: b"abcd".to_vec(), length: 6, end: b"ef".to_vec() };

        assert_eq!(lines.next().await.unwrap(), Some(truncated_line));
        assert_eq!(lines.next().await.unwrap(), Some(OutputLine::new(b"")));
        assert_eq!(lines.next().await.unwrap(), Some(OutputLine::new(b"xyz")));
        assert_eq!(lines.next().await.unwrap(), None);
    }
}
