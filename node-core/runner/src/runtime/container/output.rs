//! Copies the output of containers to the logs of their agents.
//!
//! The engine interleaves standard output and standard error as frames, each with a timestamp.
//! A container can outlive the node, so a cursor records how much of its output has been logged,
//! and the next request continues from there.

use std::{fs::File, io::Write as _, path::PathBuf, sync::Arc};

use chrono::DateTime;
use covey_os::{clock, task::spawn_blocking};
use covey_types::agent::LogStream;
use http_body_util::BodyExt as _;
use hyper::Method;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::engine::{Engine, EngineError, no_response, read};
use crate::{log::InstanceLog, runtime::output::UnfinishedLine};

/// Length of the head of a frame: the number of the stream, three zeros, and the length of the
/// output in four bytes.
const HEAD_LEN: usize = 8;
/// Number of the standard error stream.
const STDERR: u8 = 2;
/// Highest stream number, which the engine uses for its own errors.
const ENGINE_ERRORS: u8 = 3;
/// Length from which output of a terminal is logged without waiting for the end of its line.
const MAX_TERMINAL_LEN: usize = 64 << 10;

/// Position up to which the output of a container is in the log; clones share it.
#[derive(Clone, Debug, Default)]
pub(super) struct OutputCursor {
    position: Arc<Mutex<OutputPosition>>,
    /// File from which the next instance continues.
    file: Option<PathBuf>,
}

/// Position in the output of a container.
///
/// It counts frames within a second, because the timestamps of Podman 4 have only whole seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct OutputPosition {
    /// Latest timestamp, in seconds since 1970.
    second: u64,
    /// Number of frames with that timestamp.
    frames: u64,
}

/// Decoder for the output of a container, whose bytes may arrive split at any position.
#[derive(Debug)]
struct ContainerOutput {
    stdout: UnfinishedLine,
    stderr: UnfinishedLine,
    /// Bytes of the next frame that have arrived so far.
    pending: Vec<u8>,
    /// Whether the output is from a terminal, which has lines instead of frames; `None` until the
    /// first byte arrives.
    is_terminal: Option<bool>,
    /// Position of the last decoded frame.
    position: OutputPosition,
    /// Position up to which the frames were logged before.
    logged: OutputPosition,
}

/// One piece of output from a single stream.
struct LogFrame<'a> {
    /// Number of the stream; zero for a terminal.
    stream: u8,
    payload: &'a [u8],
}

impl OutputCursor {
    /// Returns the cursor in `file`; without that file, the cursor is before all output.
    pub(super) async fn load(file: PathBuf) -> Self {
        let text = tokio::fs::read(&file).await.unwrap_or_default();
        let position = serde_json::from_slice(&text).unwrap_or_default();
        Self { position: Arc::new(Mutex::new(position)), file: Some(file) }
    }

    /// Moves the cursor past the output of the earlier runs of a container.
    pub(super) async fn skip_to_now(&self) {
        self.set(OutputPosition { second: clock::wall().0 / 1_000, frames: 0 })
            .await;
    }

    /// Moves the cursor. Its file needs no sync, because no run outlasts a power loss.
    async fn set(&self, position: OutputPosition) {
        *self.position.lock() = position;
        let Some(path) = self.file.clone() else { return };

        // An error is ignored, because at worst the next instance logs some lines again.
        let _ = spawn_blocking(move || {
            // The text is padded to a fixed length, so that a single write replaces the old text.
            let text = format!("{:64}", serde_json::to_string(&position)?);
            let mut file = File::options().write(true).create(true).truncate(false).open(path)?;
            file.write_all(text.as_bytes())
        })
        .await;
    }
}

impl Engine {
    /// Copies the output of a container from `cursor` to the log, until the output ends.
    pub(super) async fn copy_output(
        &self,
        name: &str,
        cursor: &OutputCursor,
        log: &InstanceLog,
    ) -> Result<(), EngineError> {
        let mut logged = *cursor.position.lock();
        let now = clock::wall().0 / 1_000;
        if logged.second > now {
            // The clock was set back. New output would seem older than the cursor and be skipped,
            // so the cursor moves back too.
            logged = OutputPosition { second: now, frames: 0 };
        }

        let options = "follow=true&stdout=true&stderr=true&timestamps=true&tail=all";
        let path = format!("/containers/{name}/logs?{options}&since={}", logged.second);
        let mut body = match self.request(Method::GET, &path, None).await {
            // Some log drivers cannot be read. Callers take the return of this function as a sign
            // that the container has ended, so wait for that instead.
            Err(EngineError::Reported(text)) if text.contains("log") && text.contains("driver") => {
                log.write(LogStream::Host, format!("its output is not available: {text}"));
                let path = format!("/containers/{name}/wait");
                let response = self.request(Method::POST, &path, None).await?;
                read(response).await?;
                return Ok(());
            }
            response => response?.into_body(),
        };

        let mut output = ContainerOutput::after(logged);
        while let Some(frame) = body.frame().await {
            if let Ok(bytes) = frame.map_err(no_response)?.into_data() {
                output.append(&bytes, log);
                cursor.set(output.position.max(logged)).await;
            }
        }
        Ok(())
    }
}

/// Returns the text of both streams in complete frames.
pub(super) fn plain_text(mut frames: &[u8]) -> String {
    let mut text = Vec::new();
    while let Some((frame, rest)) = split_frame(frames) {
        text.extend_from_slice(frame.payload);
        frames = rest;
    }
    String::from_utf8_lossy(&text).into_owned()
}

/// Splits `bytes` into their first frame and the rest; `None` if that frame is incomplete.
fn split_frame(bytes: &[u8]) -> Option<(LogFrame<'_>, &[u8])> {
    let (head, after_head) = bytes.split_first_chunk::<HEAD_LEN>()?;
    let [stream, _, _, _, length_bytes @ ..] = *head;
    let length = usize::try_from(u32::from_be_bytes(length_bytes)).ok()?;

    let (payload, rest) = after_head.split_at_checked(length)?;
    Some((LogFrame { stream, payload }, rest))
}

/// Like [`split_frame`], for a line of a terminal.
fn split_line(bytes: &[u8]) -> Option<(LogFrame<'_>, &[u8])> {
    let length = match bytes.iter().position(|byte| *byte == b'\n') {
        Some(newline) => newline + 1,
        None => MAX_TERMINAL_LEN,
    };

    let (payload, rest) = bytes.split_at_checked(length)?;
    Some((LogFrame { stream: 0, payload }, rest))
}

/// Returns the second at which a frame was written, and its text.
fn split_timestamp(payload: &[u8]) -> Option<(u64, &[u8])> {
    let mut parts = payload.splitn(2, |byte| *byte == b' ');
    let timestamp = str::from_utf8(parts.next()?).ok()?;
    let text = parts.next()?;

    let time = DateTime::parse_from_rfc3339(timestamp).ok()?;
    let second = u64::try_from(time.timestamp()).ok()?;
    Some((second, text))
}

impl ContainerOutput {
    /// Creates a decoder that skips the frames up to `logged`.
    fn after(logged: OutputPosition) -> Self {
        Self {
            stdout: UnfinishedLine::new(LogStream::Stdout),
            stderr: UnfinishedLine::new(LogStream::Stderr),
            pending: Vec::new(),
            is_terminal: None,
            position: OutputPosition::default(),
            logged,
        }
    }

    /// Logs the frames that `bytes` complete, and keeps the remainder for the next call.
    fn append(&mut self, bytes: &[u8], log: &InstanceLog) {
        let Some(first) = bytes.first() else { return };

        // A frame begins with a stream number, so any higher byte is the text of a terminal.
        let is_terminal = *self.is_terminal.get_or_insert(*first > ENGINE_ERRORS);
        let split = if is_terminal { split_line } else { split_frame };

        let all = [&self.pending, bytes].concat();
        let mut unread = all.as_slice();
        while let Some((frame, rest)) = split(unread) {
            self.log_frame(&frame, log);
            unread = rest;
        }
        self.pending = unread.to_vec();
    }

    /// Advances the position, and logs `frame` unless it was logged before.
    fn log_frame(&mut self, frame: &LogFrame<'_>, log: &InstanceLog) {
        let LogFrame { stream, payload } = *frame;
        let (second, text) = split_timestamp(payload).unwrap_or((self.position.second, payload));
        if second > self.position.second {
            self.position = OutputPosition { second, frames: 0 };
        }

        // The two streams are not strictly ordered, so a frame from an earlier second can arrive
        // late. A request that resumes at the current second will not return that frame, and
        // counting it would make that request skip one frame too many.
        if second == self.position.second {
            self.position.frames += 1;
        }

        if self.position > self.logged {
            let line = if stream == STDERR {
                &mut self.stderr
            } else {
                &mut self.stdout
            };
            line.append(text, log);
        }
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{Name, NodeId, Wall};

    use super::*;
    use crate::log::AgentLogStore;

    #[test]
    fn output_is_the_same_wherever_its_frames_are_divided() {
        let frames = [frame(1, 1, "ready\n"), frame(2, 1, "late\n"), frame(1, 1, "se")].concat();
        let frames = [frames, frame(1, 2, "rving\n")].concat();

        for size in 1..frames.len() {
            let (lines, _) = decode(OutputPosition::default(), &frames, size);
            assert_eq!(lines, ["Stdout ready", "Stderr late", "Stdout serving"], "{size}");
        }
    }

    #[test]
    fn reader_continues_within_a_second_without_a_gap_or_a_repetition() {
        let frames =
            [frame(1, 1, "a\n"), frame(1, 2, "b\n"), frame(1, 2, "c\n"), frame(1, 3, "d\n")];

        let (_, position) = decode(OutputPosition::default(), &frames[..2].concat(), 99);
        let (lines, _) = decode(position, &frames[1..].concat(), 99);

        assert_eq!(lines, ["Stdout c", "Stdout d"]);
    }

    #[test]
    fn output_of_a_terminal_has_no_frames() {
        let output = b"1970-01-01T00:00:01Z a\r\n1970-01-01T00:00:01Z b\r\n";

        assert_eq!(decode(OutputPosition::default(), output, 5).0, ["Stdout a", "Stdout b"]);
    }

    fn frame(stream: u8, second: u8, text: &str) -> Vec<u8> {
        let text = format!("1970-01-01T00:00:0{second}.5Z {text}");
        let length = u32::try_from(text.len()).unwrap().to_be_bytes();
        [&[stream, 0, 0, 0][..], &length[..], text.as_bytes()].concat()
    }

    /// Decodes `bytes` in parts of `size`, and returns the logged lines and the last position.
    fn decode(logged: OutputPosition, bytes: &[u8], size: usize) -> (Vec<String>, OutputPosition) {
        let folder = tempfile::tempdir().unwrap();
        let logs = AgentLogStore::new(NodeId([7; 32]), || Wall(7), folder.path().join("logs"));
        let name = Name::new("a").unwrap();
        let log = logs.open(&name);

        let mut output = ContainerOutput::after(logged);
        bytes.chunks(size).for_each(|part| output.append(part, &log));
        logs.close();
        let lines = logs.recent(&name, 10).into_iter();
        (lines.map(|line| format!("{:?} {}", line.stream, line.text)).collect(), output.position)
    }
}
