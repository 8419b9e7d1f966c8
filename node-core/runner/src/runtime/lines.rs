//! Lines of bounded length from a pipe.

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

/// Bytes that are kept from the end of a truncated line. They suffice for an id at the end of a
/// message.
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

    fn add(&mut self, chunk: &[u8], max_len: usize) {
        self.length += chunk.len();
        let (head, rest) = chunk.split_at(chunk.len().min(max_len - self.bytes.len()));
        self.bytes.extend(head);
        self.end.extend(rest);
        self.end.drain(..self.end.len().saturating_sub(TAIL_LEN));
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
            match self.read().await? {
                Some(line) if !line.is_truncated() => self.rest = line.bytes.into(),
                line => return Ok(line),
            }
        }
        // Yields to the runtime, so that thousands of objects on one line do not starve other
        // tasks.
        consume_budget().await;
        let first = self.rest.split_to(first_object_len(&self.rest));
        Ok(Some(OutputLine::new(&first)))
    }

    async fn read(&mut self) -> io::Result<Option<OutputLine>> {
        let mut line = OutputLine::default();
        let mut has_bytes = false;
        loop {
            let chunk = self.reader.fill_buf().await?;
            if chunk.is_empty() {
                return Ok(has_bytes.then_some(line));
            }
            has_bytes = true;
            let end = chunk.iter().position(|byte| *byte == b'\n');
            let length = end.unwrap_or(chunk.len());
            line.add(chunk.get(..length).unwrap_or_default(), self.max_len);
            self.reader.consume(end.map_or(length, |end| end + 1));
            if end.is_some() {
                if !line.is_truncated() && line.bytes.last() == Some(&b'\r') {
                    line.bytes.pop();
                    line.length -= 1;
                }
                return Ok(Some(line));
            }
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
    let is_complete = matches!(values.next(), Some(Ok(_)));
    let end = values.byte_offset().min(line.len());
    if is_complete && line.iter().skip(end).any(|byte| !byte.is_ascii_whitespace()) {
        end
    } else {
        line.len()
    }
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
