//! Terminal output: results to standard output, progress and errors to standard error.
//!
//! Every command prints through `Out`, which chooses between text and JSON. Much of the output
//! comes from other machines, such as names and the output of jobs, so control characters are made
//! harmless before they reach a terminal.

use std::{
    borrow::Cow,
    error::Error as _,
    io::{self, IsTerminal, Write},
    process::ExitCode,
    sync::atomic::{AtomicBool, Ordering},
};

use covey_database::StoreError;
use covey_node::{control::ErrorCode, driver::StartError};
use covey_runner::JobStream;
use covey_types::ansi;
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::{Map, Value, json};
use unicode_width::UnicodeWidthStr as _;

use super::{CliError, CliResult};

/// Writer for results, progress and errors.
#[derive(Debug)]
pub(super) struct Out {
    /// Whether results are printed as JSON.
    pub(super) json: bool,
    /// `true` once a write of output has failed.
    closed: AtomicBool,
    /// `true` once a whole JSON document is printed; a second one would make the output invalid.
    has_document: AtomicBool,
    job_stdout: Mutex<TerminalFilter>,
    job_stderr: Mutex<TerminalFilter>,
}

/// Removes control sequences from a job's standard output or standard error, which arrives in
/// pieces.
#[derive(Debug, Default)]
struct TerminalFilter {
    /// First bytes of a UTF-8 character that was split between two pieces.
    pending: Vec<u8>,
}

impl Out {
    pub(super) fn new(json: bool) -> Self {
        Self {
            json,
            closed: AtomicBool::new(false),
            has_document: AtomicBool::new(false),
            job_stdout: Mutex::default(),
            job_stderr: Mutex::default(),
        }
    }

    /// Prints lines of a result. Control characters are replaced, because the text may contain
    /// names from other machines.
    pub(super) fn line(&self, text: &str) {
        self.text(&clean_lines(text));
    }

    /// Prints a result for programs, such as JSON or CSV. A pipe or file gets it unchanged; on a
    /// terminal, control characters are escaped.
    pub(super) fn text(&self, text: &str) {
        let mut stdout = io::stdout().lock();
        let text = if stdout.is_terminal() {
            Cow::Owned(escape(text))
        } else {
            Cow::Borrowed(text)
        };

        if writeln!(stdout, "{text}").and_then(|()| stdout.flush()).is_err() {
            self.closed.store(true, Ordering::Relaxed);
        }
    }

    /// Returns `true` once the reader of standard output is gone, as in `covey event tail | head`.
    pub(super) fn closed(&self) -> bool {
        self.closed.load(Ordering::Relaxed)
    }

    /// Prints a result as one line of JSON.
    pub(super) fn json_line<T: Serialize>(&self, value: &T) {
        self.text(&covey_node::control::to_json(value).to_string());
    }

    /// Prints a result: `value` with `--json`, otherwise `text`.
    pub(super) fn result<T: Serialize>(&self, value: &T, text: impl FnOnce() -> String) {
        if self.json {
            self.has_document.store(true, Ordering::Relaxed);
            self.text(&format!("{:#}", covey_node::control::to_json(value)));
        } else {
            self.line(&text());
        }
    }

    /// Confirms a change: prints an empty object with `--json`, otherwise `text`.
    pub(super) fn done(&self, text: &str) {
        self.result(&Map::new(), || text.to_owned());
    }

    /// Prints progress or a hint to standard error.
    pub(super) fn note(&self, text: &str) {
        // A failure of standard error cannot be reported anywhere.
        let _ = writeln!(io::stderr().lock(), "{}", clean_lines(text));
    }

    /// Asks a question on standard error; returns `true` if the answer is yes.
    pub(super) fn confirm(&self, question: &str) -> bool {
        let mut stderr = io::stderr().lock();
        let question = clean_lines(question);
        if write!(stderr, "{question} [y/N] ").is_err() || stderr.flush().is_err() {
            return false;
        }

        let mut answer = String::new();
        if io::stdin().read_line(&mut answer).is_err() {
            return false;
        }

        matches!(answer.trim().to_lowercase().as_str(), "y" | "yes")
    }

    /// Returns `true` if a person can answer a question.
    pub(super) fn can_ask(&self) -> bool {
        !self.json && io::stdin().is_terminal()
    }

    /// Fails unless the user agrees, with `--yes` or in a terminal.
    pub(super) fn require_consent(&self, yes: bool, question: &str) -> CliResult<()> {
        if yes {
            return Ok(());
        }
        if !self.can_ask() {
            return Err(CliError::Usage(format!(
                "nothing was changed. {question} Add `--yes` to confirm."
            )));
        }
        if !self.confirm(question) {
            return Err(CliError::Failed("nothing was changed".to_owned()));
        }
        Ok(())
    }

    /// Writes a job's output. A pipe or file gets it unchanged; on a terminal, control sequences
    /// are removed.
    pub(super) fn job_output(&self, stream: JobStream, bytes: &[u8]) {
        let result = match stream {
            JobStream::Stdout => self.job_stdout.lock().write(io::stdout().lock(), bytes),
            JobStream::Stderr => self.job_stderr.lock().write(io::stderr().lock(), bytes),
        };
        if result.is_err() {
            self.closed.store(true, Ordering::Relaxed);
        }
    }

    /// Prints an error to standard error and, with `--json`, also as JSON to standard output.
    pub(super) fn error(&self, error: &CliError) {
        self.note(&failure(error));
        self.json_error(error);
    }

    /// With `--json`, prints an error as JSON, unless a result document is already printed.
    pub(super) fn json_error(&self, error: &CliError) {
        if !self.json || self.has_document.load(Ordering::Relaxed) {
            return;
        }

        let mut fields = Map::new();
        fields.insert("code".to_owned(), error.code().into());
        fields.insert("message".to_owned(), failure(error).trim_start_matches("covey: ").into());
        if let CliError::Refused(refusal) = error
            && let Value::Object(details) = covey_node::control::to_json(refusal)
        {
            fields.extend(details);
        }

        self.text(&json!({ "error": fields }).to_string());
    }

    /// Prints an error and returns the exit code.
    pub(super) fn fail(&self, error: &CliError) -> ExitCode {
        if !matches!(error, CliError::Exit(_)) {
            self.error(error);
        }
        error.exit_code()
    }
}

impl TerminalFilter {
    fn write(&mut self, mut target: impl Write + IsTerminal, bytes: &[u8]) -> io::Result<()> {
        if target.is_terminal() {
            target.write_all(self.apply(bytes).as_bytes())?;
        } else {
            target.write_all(bytes)?;
        }
        target.flush()
    }

    /// Returns the next `bytes` of the stream as text without control sequences.
    fn apply(&mut self, bytes: &[u8]) -> String {
        self.pending.extend_from_slice(bytes);
        let complete_len = self.pending.len() - self.incomplete_len();
        let complete: Vec<u8> = self.pending.drain(..complete_len).collect();

        // Carriage returns are kept, because progress bars need them.
        String::from_utf8_lossy(&complete)
            .split('\r')
            .map(|part| ansi::strip(part).replace(ansi::is_control, "\u{fffd}"))
            .collect::<Vec<_>>()
            .join("\r")
    }

    /// Returns the number of bytes at the end of `pending` that begin an unfinished character.
    fn incomplete_len(&self) -> usize {
        let Some(last_chunk) = self.pending.utf8_chunks().last() else {
            return 0;
        };

        let tail = last_chunk.invalid();
        match str::from_utf8(tail) {
            // An error without a length means that the input ended too early.
            Err(error) if error.error_len().is_none() => tail.len(),
            _ => 0,
        }
    }
}

/// Describes an error with its causes, as [`Out::fail`] prints it.
pub(super) fn failure(error: &CliError) -> String {
    // The reason of a backup's error includes its remedy. The other sentences are for a dialog.
    if let CliError::Refused(refusal) = error
        && matches!(refusal.cause, ErrorCode::BackupRejected { .. })
    {
        return clean_lines(&format!("covey: {}", refusal.why));
    }

    if let CliError::Refused(refusal) = error
        && let ErrorCode::AgentError { remote } = &refusal.cause
        && let Some(traceback) = remote.traceback()
    {
        let text = format!("covey: The agent failed with {}\n\n{traceback}", remote.message);
        return clean_lines(text.trim_end());
    }

    let mut text = format!("covey: {error}");
    let mut source = error.source();
    while let Some(cause) = source {
        // Some errors already include their cause in their own text.
        if !text.ends_with(&cause.to_string()) {
            text = format!("{text}: {cause}");
        }
        source = cause.source();
    }

    if let CliError::Refused(refusal) = error
        && matches!(refusal.cause, ErrorCode::DataAtRisk { .. })
    {
        text.push_str(" `--force` accepts it.");
    }
    if let CliError::Start(StartError::Store(StoreError::Damaged { path, .. })) = error
        && let Some(folder) = path.parent()
    {
        // The error suggests a repair command without `--data`, which would act on the default
        // profile. Add the exact command for this data folder.
        text = format!("{text}\nhere: covey --data \"{}\" node store quarantine", folder.display());
    }

    clean_lines(&text)
}

/// Formats a table with aligned columns. A column whose title starts with `>` is right-aligned. One
/// whose title ends with `?` is left out if all its cells are empty or a dash.
pub(super) fn table(head: &[&str], rows: &[Vec<String>]) -> String {
    let has_value = |index: usize| {
        let mut cells = rows.iter().filter_map(|row| row.get(index));
        cells.any(|cell| !cell.is_empty() && cell != "-")
    };
    let (indices, head): (Vec<usize>, Vec<&str>) = head
        .iter()
        .copied()
        .enumerate()
        .filter(|(index, title)| !title.ends_with('?') || has_value(*index))
        .unzip();

    let titles = head
        .iter()
        .map(|title| title.trim_matches(['>', '?']).to_owned())
        .collect();
    let mut grid: Vec<Vec<String>> = vec![titles];
    for row in rows {
        let cells = indices.iter().filter_map(|index| row.get(*index));
        grid.push(cells.map(|cell| clean(cell)).collect());
    }

    let mut columns = Vec::new();
    for (index, title) in head.iter().enumerate() {
        let cells = grid.iter().filter_map(|row| row.get(index));
        let width = cells.map(|cell| cell.width()).max().unwrap_or(0);
        columns.push(TableColumn { width, is_right_aligned: title.starts_with('>') });
    }

    let mut lines = Vec::new();
    for row in &grid {
        let cells: Vec<_> = row
            .iter()
            .zip(&columns)
            .map(|(cell, column)| column.pad(cell))
            .collect();
        lines.push(cells.join("  ").trim_end().to_owned());
    }

    lines.join("\n")
}

/// Layout of one column of a table.
struct TableColumn {
    /// Width of the widest cell on the terminal, where some characters take two positions.
    width: usize,
    is_right_aligned: bool,
}

impl TableColumn {
    fn pad(&self, cell: &str) -> String {
        let space = " ".repeat(self.width.saturating_sub(cell.width()));
        if self.is_right_aligned {
            format!("{space}{cell}")
        } else {
            format!("{cell}{space}")
        }
    }
}

/// Applies [`clean`] to each line.
pub(super) fn clean_lines(text: &str) -> String {
    text.lines().map(clean).collect::<Vec<_>>().join("\n")
}

/// Replaces control characters and newlines with U+FFFD. Text from another machine could otherwise
/// send commands to the user's terminal, or forge a line of output.
pub(super) fn clean(text: &str) -> String {
    text.chars()
        .map(|c| {
            if ansi::is_control(c) || c == '\n' {
                '\u{fffd}'
            } else {
                c
            }
        })
        .collect()
}

/// Replaces control characters with JSON escapes such as `\u001b`, which keeps the meaning of a
/// JSON document. CSV lines end with a carriage return, which is dropped instead of escaped.
fn escape(text: &str) -> String {
    let text = text.trim_end_matches('\r').replace("\r\n", "\n");

    let mut escaped = String::new();
    for character in text.chars() {
        if ansi::is_control(character) {
            escaped.push_str(&format!("\\u{:04x}", u32::from(character)));
        } else {
            escaped.push(character);
        }
    }

    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn traceback_of_an_agent_keeps_its_lines() {
        let data = Some(serde_json::json!({ "traceback": "Traceback:\n  sell\u{1b}\n" }));
        let remote = covey_api::RemoteError { code: 1, message: "KeyError: 7".to_owned(), data };
        let error = CliError::Refused(Box::new(ErrorCode::AgentError { remote }.into()));

        let expected = "covey: The agent failed with KeyError: 7\n\nTraceback:\n  sell\u{fffd}";
        assert_eq!(failure(&error), expected);
    }

    #[test]
    fn output_of_a_job_cannot_drive_a_terminal() {
        let mut filter = TerminalFilter::default();
        let parts: [&[u8]; 5] = [
            b"\x1b]52;c;cm0gLXJm\x07\x1b[31m10 %\r20 %\n",
            b"caf\xc3",
            b"\xa9\xc2",
            b"\x9b2J\x1b",
            b"[2J\x9b",
        ];

        let text = parts.map(|part| filter.apply(part)).concat();

        assert_eq!(text, "10 %\r20 %\ncafé\u{fffd}2J[2J\u{fffd}");
    }

    #[test]
    fn json_for_a_terminal_has_no_controls_and_keeps_its_value() {
        let value = json!({ "name": "\u{9b}2J\u{7f}\u{202e}\x1b" });

        let text = escape(&format!("{value:#}"));

        assert!(!text.contains(ansi::is_control), "{text:?}");
        assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), value);
        assert_eq!(escape("a,\x1b[2J\r\nb\r"), "a,\\u001b[2J\nb");
    }

    #[test]
    fn name_cannot_reverse_the_rest_of_its_line() {
        assert_eq!(clean("a\u{202e}b\nc\td"), "a\u{fffd}b\u{fffd}c\td");
    }
}
