//! Suppression of repeated warnings.
//!
//! A lasting fault can produce the same warning many times a second, and so bury all other lines.
//! The writer in this module receives each formatted event from `tracing`, and counts the repeats
//! instead of writing them all.

use std::{
    collections::{BTreeMap, BTreeSet},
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
/// The first one about each agent is written too, because `web1` and `web2` differ only in digits.
#[derive(Debug, Default)]
pub(super) struct FoldingLogWriter {
    repeats: Mutex<Repeats>,
}

/// Writer of a single event.
#[derive(Debug)]
pub(super) struct LogEventWriter<'a> {
    /// `None` unless the event is a warning or an error; other events are never suppressed.
    repeats: Option<&'a Mutex<Repeats>>,
}

/// Warnings of the last minute.
#[derive(Debug, Default)]
struct Repeats {
    /// The key is the text of the warning without its digits.
    by_text: BTreeMap<Vec<u8>, Occurrences>,
}

#[derive(Debug)]
struct Occurrences {
    first_seen: Instant,
    count: u32,
    /// Agents about which the warning was written.
    agents: BTreeSet<String>,
}

impl<'a> MakeWriter<'a> for FoldingLogWriter {
    type Writer = LogEventWriter<'a>;

    fn make_writer(&'a self) -> LogEventWriter<'a> {
        LogEventWriter { repeats: None }
    }

    fn make_writer_for(&'a self, event: &Metadata<'_>) -> LogEventWriter<'a> {
        // `tracing` orders levels by verbosity, so this selects warnings and errors.
        let repeats = if *event.level() <= Level::WARN {
            Some(&self.repeats)
        } else {
            None
        };
        LogEventWriter { repeats }
    }
}

impl Write for LogEventWriter<'_> {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let count = match self.repeats {
            Some(repeats) => repeats.lock().record(event, Instant::now()),
            // Other events are always written, like a warning's first occurrence.
            None => Some(1),
        };

        match count {
            // The event is suppressed.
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

/// Replaces control characters, except for the log's own colour codes. An event may quote text from
/// another node, which must not be able to send commands to the operator's terminal.
fn without_controls(event: &str) -> String {
    let mut safe = String::with_capacity(event.len());
    for (index, character) in event.char_indices() {
        let (_, rest) = event.split_at(index);
        if ansi::is_control(character) && !starts_with_colour(rest) {
            safe.push(char::REPLACEMENT_CHARACTER);
        } else {
            safe.push(character);
        }
    }

    safe
}

/// Whether `text` begins with one of the colour or style codes that the log itself uses.
fn starts_with_colour(text: &str) -> bool {
    let Some(sequence) = text.strip_prefix("\x1b[") else {
        return false;
    };
    let Some((code, _)) = sequence.split_once('m') else {
        return false;
    };

    matches!(code, "0" | "1" | "2" | "3" | "31" | "32" | "33" | "34" | "35")
}

/// Returns the agent that a formatted event names, in its span or in a field.
fn agent_of(event: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(event);
    let text = ansi::strip(&text);
    let (_, rest) = text
        .split_once(" agent{name=")
        .or_else(|| text.split_once(" agent="))?;
    rest.split([' ', '}', '\n']).next().map(str::to_owned)
}

impl Repeats {
    const WINDOW: Duration = Duration::from_mins(1);
    /// Maximum number of distinct warnings; more than a node emits.
    const CAPACITY: usize = 256;
    /// Maximum number of agents that get their own line of one warning. If more have the same fault,
    /// it is not theirs.
    const MAX_AGENTS: usize = 32;

    /// Counts an event. Returns the count of its repeats so far if the event should be written, and
    /// `None` if it is suppressed.
    fn record(&mut self, event: &[u8], now: Instant) -> Option<u32> {
        self.by_text
            .retain(|_, seen| now.duration_since(seen.first_seen) < Self::WINDOW);

        let key: Vec<u8> = event.iter().copied().filter(|byte| !byte.is_ascii_digit()).collect();
        if self.by_text.len() >= Self::CAPACITY && !self.by_text.contains_key(&key) {
            // A warning that cannot be counted is written rather than lost.
            return Some(1);
        }

        let seen = self.by_text.entry(key).or_insert(Occurrences {
            first_seen: now,
            count: 0,
            agents: BTreeSet::new(),
        });
        seen.count = seen.count.saturating_add(1);

        if seen.agents.len() < Self::MAX_AGENTS
            && let Some(agent) = agent_of(event)
            && seen.agents.insert(agent)
        {
            return Some(1);
        }

        let is_power_of_ten = 10_u32.pow(seen.count.ilog10()) == seen.count;
        if is_power_of_ten { Some(seen.count) } else { None }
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
    fn warning_about_a_second_agent_is_no_repeat() {
        for form in ["WARN \x1b[1magent\x1b[0m{name=NAME}: fell\n", "WARN fell agent=NAME\n"] {
            let mut repeats = Repeats::default();
            let now = Instant::now();

            let counts = ["web1", "web2", "web1", "web2"]
                .map(|name| repeats.record(form.replace("NAME", name).as_bytes(), now));

            assert_eq!(counts, [Some(1), Some(1), None, None], "{form}");
        }
    }

    #[test]
    fn field_of_an_event_cannot_drive_a_terminal() {
        let event = "\x1b[33m WARN\x1b[0m name=\x1b[2J\u{9b}\r\n";

        let expected = "\x1b[33m WARN\x1b[0m name=\u{fffd}[2J\u{fffd}\u{fffd}\n";
        assert_eq!(without_controls(event), expected);
    }
}
