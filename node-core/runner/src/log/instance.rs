//! The newest log lines of one agent, in memory.
//!
//! All instances of an agent write to the same ring buffer, each through its own `InstanceLog`.
//! Only the last line can still change: a repetition raises its count, and an unterminated line is
//! replaced by its next version. Lines are also queued for the thread that writes them to the disk.

use std::{
    collections::VecDeque,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use covey_types::{
    Name, NodeId, Wall,
    agent::{LogLine, LogStream},
    secret::{SecretName, SecretValue},
};
use parking_lot::Mutex;

use super::writer::{LogWriter, QueuedLine};
use crate::secret_mask::SecretMask;

/// Log writer of one instance.
#[derive(Clone, Debug)]
pub(crate) struct InstanceLog {
    pub(super) name: Name,
    pub(super) node: NodeId,
    pub(super) wall: fn() -> Wall,
    pub(super) ring: Arc<Mutex<LineRing>>,
    /// Maximum number of lines in memory.
    pub(super) lines: Arc<AtomicUsize>,
    pub(super) writer: LogWriter,
    pub(super) mask: SecretMask,
    /// Text that is put in front of each line.
    pub(super) prefix: String,
}

/// Newest lines of an agent.
#[derive(Debug)]
pub(super) struct LineRing {
    /// Sequence number of the last line.
    last_seq: u64,
    lines: VecDeque<LogLine>,
    /// Number of lines at the end of `lines` that the current instance wrote.
    instance_line_count: usize,
    /// Stream of the last line while that line is unterminated.
    open_stream: Option<LogStream>,
    /// `true` if the last line changed since it was queued for the disk.
    is_unsaved: bool,
    /// Number of consecutive lines that were dropped because the queue to the disk was full.
    dropped: u64,
}

impl InstanceLog {
    /// Returns a writer to the same log that masks `secrets`.
    pub(crate) fn masking(&self, secrets: &[(SecretName, SecretValue)]) -> Self {
        Self { mask: SecretMask::new(secrets), ..self.clone() }
    }

    /// Returns a writer to the same log whose lines begin with `[SERVICE] `.
    pub(crate) fn for_service(&self, service: &str) -> Self {
        Self { prefix: format!("[{service}] "), ..self.clone() }
    }

    /// Masks secrets in a text of the agent that is shown outside the log.
    pub(crate) fn masked(&self, text: String) -> String {
        self.mask.apply(text)
    }

    /// Masks secrets in the strings of a JSON text of the agent.
    pub(crate) fn masked_json(&self, json: &[u8]) -> Vec<u8> {
        self.mask.apply_to_json(json)
    }

    /// Masks secrets in the agent's list of methods. Short ones stay, because a secret such as
    /// `admin` would otherwise rename the method `admin_reset`.
    pub(crate) fn masked_announcement(&self, json: &[u8]) -> Vec<u8> {
        self.mask.without_short_secrets().apply_to_json(json)
    }

    /// Appends a line; a repetition of the last line only increments its count.
    pub(crate) fn write(&self, stream: LogStream, text: String) {
        let is_terminated = true;
        self.add_line(stream, text, is_terminated);
    }

    /// Writes an unterminated line, such as a progress bar. The next text on the same stream
    /// replaces it.
    pub(crate) fn show(&self, stream: LogStream, text: String) {
        let is_terminated = false;
        self.add_line(stream, text, is_terminated);
    }

    /// Adds or updates a line. Masks secrets before the text reaches memory, the disk or another
    /// node.
    fn add_line(&self, stream: LogStream, text: String, is_terminated: bool) {
        let text = self.prepare_text(text, is_terminated);
        let max_lines = self.lines.load(Ordering::Relaxed);

        let mut ring = self.ring.lock();
        let continues_line = ring.open_stream == Some(stream);
        ring.open_stream = if is_terminated { None } else { Some(stream) };

        // A line of an earlier instance is never continued or repeated.
        let last_own_line = if ring.instance_line_count > 0 {
            ring.lines.back_mut()
        } else {
            None
        };
        let should_save = match last_own_line {
            Some(last) if continues_line => {
                last.text = text;
                is_terminated
            }
            Some(last) if is_terminated && last.stream == stream && last.text == text => {
                last.times = last.times.saturating_add(1);
                // Saves the line each time its count doubles. A crash then loses at most half of
                // the count, and a flood of equal lines causes few writes.
                last.times.is_power_of_two()
            }
            _ => {
                // The previous line is final now, so its last text and count are saved.
                self.queue_last_line(&mut ring);

                ring.last_seq += 1;
                let seq = ring.last_seq;
                let at = (self.wall)();
                let node = Some(self.node);
                ring.lines
                    .push_back(LogLine { seq, at, stream, text, times: 1, node });
                ring.instance_line_count += 1;
                ring.shrink(max_lines);
                is_terminated
            }
        };

        ring.is_unsaved = true;
        if should_save {
            self.queue_last_line(&mut ring);
        }
    }

    /// Masks the secrets in `text`, adds the prefix, and cuts the result to the maximum length.
    fn prepare_text(&self, text: String, is_terminated: bool) -> String {
        // An incomplete line may end in the middle of a secret.
        let is_complete = is_terminated && text.len() < LogLine::MAX_LEN;
        let mut text = if is_complete {
            self.mask.apply(text)
        } else {
            self.mask.apply_to_start(text)
        };

        text.insert_str(0, &self.prefix);
        text.truncate(text.floor_char_boundary(LogLine::MAX_LEN));
        text
    }

    /// Queues the last line for the disk, if it has changed since it was last queued.
    fn queue_last_line(&self, ring: &mut LineRing) {
        if !std::mem::take(&mut ring.is_unsaved) {
            return;
        }
        let Some(line) = ring.lines.back().cloned() else { return };

        let log = (self.name.clone(), self.node);
        let is_queued = self.writer.write(QueuedLine { log, dropped: ring.dropped, line });
        ring.dropped = if is_queued { 0 } else { ring.dropped + 1 };
    }

    /// Returns the last line that the agent wrote in this instance. The writer of a service returns
    /// only a line of that service.
    pub(crate) fn last_line(&self) -> Option<String> {
        let ring = self.ring.lock();
        ring.lines
            .iter()
            .rev()
            .take(ring.instance_line_count)
            .find(|line| line.stream != LogStream::Host && line.text.starts_with(&self.prefix))
            .map(|line| line.text.clone())
    }
}

impl LineRing {
    /// Creates an empty ring. Its sequence numbers start at `now` in microseconds, so that they
    /// increase across restarts of the node even if the log files are lost.
    pub(super) fn new(now: Wall) -> Self {
        Self {
            last_seq: now.0.saturating_mul(1_000),
            lines: VecDeque::new(),
            instance_line_count: 0,
            open_stream: None,
            is_unsaved: false,
            dropped: 0,
        }
    }

    /// Marks all lines so far as those of earlier instances, so that none of them changes again.
    pub(super) fn begin_instance(&mut self) {
        self.instance_line_count = 0;
        self.open_stream = None;
    }

    /// Drops the oldest lines until at most `max_lines` remain.
    pub(super) fn shrink(&mut self, max_lines: usize) {
        let surplus = self.lines.len().saturating_sub(max_lines);
        self.lines.drain(..surplus);
        self.instance_line_count = self.instance_line_count.min(self.lines.len());
    }

    pub(super) fn tail(&self, count: usize) -> Vec<LogLine> {
        self.lines
            .iter()
            .skip(self.lines.len().saturating_sub(count))
            .cloned()
            .collect()
    }

    /// Returns the terminated lines after `last`, which is a sequence number and a repeat count.
    pub(super) fn after(&self, last: (u64, u32)) -> Vec<LogLine> {
        let unterminated_lines = usize::from(self.open_stream.is_some());
        let mut lines: Vec<_> = self
            .lines
            .iter()
            .rev()
            .skip(unterminated_lines)
            .take_while(|line| (line.seq, line.times) > last)
            .cloned()
            .collect();

        lines.reverse();
        lines
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::log::AgentLogStore;

    fn log() -> (AgentLogStore, Name, InstanceLog, tempfile::TempDir) {
        let folder = tempfile::tempdir().unwrap();
        let logs = AgentLogStore::new(NodeId([7; 32]), || Wall(7), folder.path().join("logs"));
        let name = Name::new("a").unwrap();
        let log = logs.open(&name);
        (logs, name, log, folder)
    }

    #[test]
    fn repeated_line_is_stored_once_with_its_count() {
        let (logs, name, log, _folder) = log();
        for text in ["refused", "refused", "refused", "accepted", "refused"] {
            log.write(LogStream::Stderr, text.to_owned());
        }

        let lines = logs.recent(&name, 10);
        let lines: Vec<_> = lines.iter().map(|line| (line.text.as_str(), line.times)).collect();
        assert_eq!(lines, [("refused", 3), ("accepted", 1), ("refused", 1)]);
        logs.close();
    }

    #[test]
    fn secrets_are_masked_before_they_are_stored() {
        let (logs, name, log, folder) = log();
        let value = SecretValue::new("correct horse".to_owned()).unwrap();
        let log = log.masking(&[(SecretName::new("API_TOKEN").unwrap(), value)]);

        log.show(LogStream::Stdout, "token corr".to_owned());
        log.write(LogStream::Stderr, "token correct horse".to_owned());
        logs.close();

        let lines = logs.recent(&name, 10).into_iter().map(|line| line.text);
        assert_eq!(lines.collect::<Vec<_>>(), ["token ***", "token ***"]);
        let files = fs::read_dir(folder.path().join("logs")).unwrap();
        let disk: String = files
            .map(|file| fs::read_to_string(file.unwrap().path()).unwrap())
            .collect();
        assert_eq!(disk.matches(r#""token ***""#).count(), 2, "{disk}");
        assert!(!disk.contains("corr"), "{disk}");
    }

    #[test]
    fn tail_of_a_service_has_no_lines_of_another() {
        let (logs, _name, log, _folder) = log();
        log.for_service("web").write(LogStream::Stderr, "bad port".to_owned());
        log.for_service("db").write(LogStream::Stderr, "shut down".to_owned());

        assert_eq!(log.for_service("web").last_line().unwrap(), "[web] bad port");
        logs.close();
    }

    #[test]
    fn complete_lines_are_replicated_once_and_again_when_repeated() {
        let (logs, name, log, _folder) = log();
        let mut last = (0, 0);
        let mut take_new_lines = || {
            let lines = logs.after(&name, last);
            last = lines.last().map_or(last, |line| (line.seq, line.times));
            lines
                .into_iter()
                .map(|line| (line.text, line.times))
                .collect::<Vec<_>>()
        };
        let line = |text: &str, times| (text.to_owned(), times);

        log.write(LogStream::Stdout, "one".to_owned());
        log.show(LogStream::Stdout, "10 %".to_owned());
        assert_eq!(take_new_lines(), [line("one", 1)]);
        log.write(LogStream::Stdout, "100 %".to_owned());
        log.write(LogStream::Stdout, "100 %".to_owned());
        assert_eq!(take_new_lines(), [line("100 %", 2)]);
        log.write(LogStream::Stdout, "100 %".to_owned());
        assert_eq!(take_new_lines(), [line("100 %", 3)]);
        assert!(take_new_lines().is_empty());
        logs.close();
    }
}
