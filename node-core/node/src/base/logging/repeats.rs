//! Suppression of repeated warnings.

use std::{
    collections::BTreeMap,
    io::{self, Write},
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

use super::recent;

/// Writes the log to standard error. Of warnings and errors that differ only in digits, the first,
/// tenth, hundredth and so on of each minute are written.
#[derive(Debug, Default)]
pub(super) struct FoldingLogWriter(Mutex<Repeats>);

/// Writer of a single event.
#[derive(Debug)]
pub(super) struct LogEventWriter<'a>(Option<&'a Mutex<Repeats>>);

/// Warnings of the last minute without their digits, with the time of the first and their number.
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
        match repeats.map_or(Some(1), |mut repeats| repeats.note(event, Instant::now())) {
            None => {}
            Some(1) => write(event)?,
            Some(count) => {
                let line = event.trim_ascii_end();
                let number = format!(" ({count} like this within a minute)\n");
                write(&[line, number.as_bytes()].concat())?;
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
    recent::store(event);
    io::stderr().write_all(event)
}

impl Repeats {
    const WINDOW: Duration = Duration::from_mins(1);
    /// Maximum number of distinct warnings; more than a node emits.
    const CAPACITY: usize = 256;

    /// Counts an event; returns its number if the event is due for output.
    fn note(&mut self, event: &[u8], now: Instant) -> Option<u32> {
        self.0.retain(|_, (first, _)| now.duration_since(*first) < Self::WINDOW);
        let kind: Vec<u8> = event.iter().copied().filter(|byte| !byte.is_ascii_digit()).collect();
        if self.0.len() >= Self::CAPACITY && !self.0.contains_key(&kind) {
            return Some(1);
        }
        let (_, count) = self.0.entry(kind).or_insert((now, 0));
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
        let mut written = |after_s: u64, event: &str| {
            repeats.note(event.as_bytes(), start + Duration::from_secs(after_s))
        };

        let alike =
            (0..200).filter_map(|nth| written(1, &format!("12:{nth} WARN agent-{nth} fell")));
        assert_eq!(alike.collect::<Vec<_>>(), [1, 10, 100]);
        assert_eq!(written(2, "12:07 WARN the disk is full"), Some(1));
        assert_eq!(written(61, "13:07 WARN agent-7 fell"), Some(1));
    }
}
