//! Output of containers, as the engine sends it: frames of both streams.

use covey_types::{Wall, agent::LogStream};
use http_body_util::BodyExt as _;
use hyper::Method;

use super::engine::{Engine, EngineError, no_response};
use crate::{log::InstanceLog, runtime::output::UnfinishedLine};

/// Length of the head of a frame: the number of the stream, three zeros, and the length of the
/// output in four bytes.
const HEAD_LEN: usize = 8;
/// Number of the standard error stream.
const STDERR: u8 = 2;

/// Decoder for the output of a container, whose bytes may arrive split at any position.
#[derive(Debug)]
struct ContainerOutput {
    stdout: UnfinishedLine,
    stderr: UnfinishedLine,
    /// Bytes of the next frame head that have arrived so far.
    head: Vec<u8>,
    /// Stream number of the current frame.
    stream: u8,
    /// Bytes of the current frame that have not arrived yet.
    remaining: usize,
}

impl Engine {
    /// Copies the output of a container to the log until the output ends; `tail` is the number of
    /// earlier lines to copy, or `all`. Lines before `since` are left out.
    pub(super) async fn copy_output(
        &self,
        name: &str,
        tail: &str,
        since: Option<Wall>,
        log: &InstanceLog,
    ) -> Result<(), EngineError> {
        let since = since.map(|Wall(ms)| format!("&since={}.{:03}", ms / 1_000, ms % 1_000));
        let path = format!(
            "/containers/{name}/logs?follow=true&stdout=true&stderr=true&tail={tail}{}",
            since.unwrap_or_default()
        );
        let mut body = self.request(Method::GET, &path, None).await?.into_body();
        let mut output = ContainerOutput::new();
        while let Some(frame) = body.frame().await {
            if let Ok(bytes) = frame.map_err(no_response)?.into_data() {
                output.append(&bytes, log);
            }
        }
        Ok(())
    }
}

/// Returns the text of both streams in complete frames.
pub(super) fn plain_text(mut frames: &[u8]) -> String {
    let mut text = Vec::new();
    while let Some((&[_, _, _, _, a, b, c, d], rest)) = frames.split_first_chunk::<HEAD_LEN>() {
        let length = usize::try_from(u32::from_be_bytes([a, b, c, d])).unwrap_or(usize::MAX);
        let (output, rest) = rest.split_at(length.min(rest.len()));
        text.extend_from_slice(output);
        frames = rest;
    }
    String::from_utf8_lossy(&text).into_owned()
}

impl ContainerOutput {
    fn new() -> Self {
        Self {
            stdout: UnfinishedLine::new(LogStream::Stdout),
            stderr: UnfinishedLine::new(LogStream::Stderr),
            head: Vec::with_capacity(HEAD_LEN),
            stream: 0,
            remaining: 0,
        }
    }

    fn append(&mut self, mut bytes: &[u8], log: &InstanceLog) {
        while !bytes.is_empty() {
            if self.remaining > 0 {
                let (text, rest) = bytes.split_at(self.remaining.min(bytes.len()));
                let line = if self.stream == STDERR { &mut self.stderr } else { &mut self.stdout };
                line.append(text, log);
                self.remaining -= text.len();
                bytes = rest;
                continue;
            }
            let missing_len = HEAD_LEN - self.head.len();
            let (head, rest) = bytes.split_at(missing_len.min(bytes.len()));
            self.head.extend(head);
            bytes = rest;
            if let &[stream, _, _, _, a, b, c, d] = self.head.as_slice() {
                self.stream = stream;
                self.remaining = usize::try_from(u32::from_be_bytes([a, b, c, d])).unwrap_or(0);
                self.head.clear();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{Name, NodeId};

    use super::*;
    use crate::log::AgentLogStore;

    #[test]
    fn output_is_the_same_wherever_its_frames_are_divided() {
        let frame = |stream: u8, text: &str| {
            let length = u32::try_from(text.len()).unwrap().to_be_bytes();
            [&[stream, 0, 0, 0][..], &length[..], text.as_bytes()].concat()
        };
        let frames = [frame(1, "ready\nse"), frame(2, "late\n"), frame(1, ""), frame(1, "rving\n")];
        let frames = frames.concat();
        let folder = tempfile::tempdir().unwrap();
        let logs = AgentLogStore::new(NodeId([7; 32]), || Wall(7), folder.path().join("logs"));
        for size in 1..frames.len() {
            let name = Name::new(&format!("a.{size}")).unwrap();
            let log = logs.open(&name);
            let mut output = ContainerOutput::new();
            frames.chunks(size).for_each(|part| output.append(part, &log));

            let lines = logs.recent(&name, 10).into_iter().map(|line| (line.stream, line.text));
            let complete_lines: Vec<_> = lines.filter(|(_, text)| text != "se").collect();
            let line = |stream, text: &str| (stream, text.to_owned());
            assert_eq!(
                complete_lines,
                [
                    line(LogStream::Stdout, "ready"),
                    line(LogStream::Stderr, "late"),
                    line(LogStream::Stdout, "serving"),
                ],
                "{size}"
            );
        }
    }
}
