//! Suppression of repeated warnings.

use std::{
    collections::BTreeMap,
    io::{self, Write},
    time::{Duration, Instant},
};

use covey_types::ansi;
use parking_lot::Mutex;
use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

use super::recent;

/// Writes the log to standard error, and suppresses repeats. Warnings and errors that differ only
/// in digits count as repeats; only the 1st, 10th, 100th and so on within a minute are written.
#[derive(Debug, Default)]
pub(super) struct FoldingLogWriter(Mutex<Repeats>);

/// Writer of a single event. Holds the repeat counters only if the event is a warning or an error.
#[derive(Debug)]
pub(super) struct LogEventWriter<'a>(Option<&'a Mutex<Repeats>>);

/// Time of the first occurrence and count of each warning of the last minute, by the text of the
/// warning without digits.
#[derive(Debug, Default)]
struct Repeats(BTreeMap<Vec<u8>, (Instant, u32)>);

impl<'a> MakeWriter<'a> for FoldingLogWriter {
    type Writer = LogEventWriter<'a>;

    fn make_writer(&'a self) -> LogEventWriter<'a> {
        LogEventWriter(None)
    }

    fn make_writer_for(&'a self, event: &Metadata<'_>) -> LogEventWriter<'a> {
        LogEventWriter((*event.level() <= Level::WARN).then_some(&self.0))
    }
}

impl Write for LogEventWriter<'_> {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let repeats = self.0.map(Mutex::lock);
        match repeats.map_or(Some(1), |mut repeats| repeats.record(event, Instant::now())) {
            None => {}
            Some(1) => write(event)?,
            Some(count) => {
                let line = event.trim_ascii_end();
                let suffix = format!(" ({count} like this within a minute)\n");
                write(&[line, suffix.as_bytes()].concat())?;
            }
        }
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        io::stderr().flush()
    }
}

/// Writes an event to standard error, and keeps the event for readers on other nodes.
fn write(event: &[u8]) -> io::Result<()> {
    let event = without_controls(&String::from_utf8_lossy(event));
    recent::store(event.as_bytes());
    io::stderr().write_all(event.as_bytes())
}

/// Replaces the control characters of an event, whose fields may contain text of other nodes. The
/// colours of the log itself stay.
fn without_controls(event: &str) -> String {
    let is_colour = |rest: &str| {
        let sequence = rest.strip_prefix("\x1b[").and_then(|rest| rest.split_once('m'));
        sequence.is_some_and(|(code, _)| {
            matches!(code, "0" | "1" | "2" | "3" | "31" | "32" | "33" | "34" | "35")
        })
    };
    let replace = |(index, character): (usize, char)| {
        let is_kept = !ansi::is_control(character) || event.get(index..).is_some_and(is_colour);
        if is_kept { character } else { char::REPLACEMENT_CHARACTER }
    };
    event.char_indices().map(replace).collect()
}

impl Repeats {
    const WINDOW: Duration = Duration::from_mins(1);
    /// Maximum number of distinct warnings; more than a node emits.
    const CAPACITY: usize = 256;

    /// Counts an event. Returns the count of its repeats so far if the event should be written, and
    /// `None` if it is suppressed.
    fn record(&mut self, event: &[u8], now: Instant) -> Option<u32> {
        self.0.retain(|_, (first_seen, _)| now.duration_since(*first_seen) < Self::WINDOW);
        let key: Vec<u8> = event.iter().copied().filter(|byte| !byte.is_ascii_digit()).collect();
        if self.0.len() >= Self::CAPACITY && !self.0.contains_key(&key) {
            return Some(1);
        }
        let (_, count) = self.0.entry(key).or_insert((now, 0));
        *count = count.saturating_add(1);
        (10_u32.pow(count.ilog10()) == *count).then_some(*count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_that_differ_in_numbers_alone_are_written_once_and_then_counted() {
        let mut repeats = Repeats::default();
        let start = Instant::now();
        let mut record_after = |after_s: u64, event: &str| {
            repeats.record(event.as_bytes(), start + Duration::from_secs(after_s))
        };

        let written_counts =
            (0..200).filter_map(|nth| record_after(1, &format!("12:{nth} WARN agent-{nth} fell")));
        assert_eq!(written_counts.collect::<Vec<_>>(), [1, 10, 100]);
        assert_eq!(record_after(2, "12:07 WARN the disk is full"), Some(1));
        assert_eq!(record_after(61, "13:07 WARN agent-7 fell"), Some(1));
    }

    #[test]
    fn field_of_an_event_cannot_drive_a_terminal() {
        let event = "\x1b[33m WARN\x1b[0m name=\x1b[2J\u{9b}\r\n";

        let expected = "\x1b[33m WARN\x1b[0m name=\u{fffd}[2J\u{fffd}\u{fffd}\n";
        assert_eq!(without_controls(event), expected);
    }
}
