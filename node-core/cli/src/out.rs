//! Terminal output: results to standard output, progress and errors to standard error.

use std::{
    error::Error as _,
    io::{self, Write as _},
    process::ExitCode,
    sync::atomic::{AtomicBool, Ordering},
};

use covey_host::JobStream;
use covey_node::{control::ErrorCode, driver::StartError};
use covey_store::StoreError;
use serde::Serialize;
use serde_json::{Map, Value, json};
use unicode_width::UnicodeWidthStr as _;

use super::CliError;

/// Writer for results, progress and errors.
#[derive(Debug)]
pub(super) struct Out {
    /// Results are printed as JSON.
    pub(super) json: bool,
    /// `true` once a write of output has failed.
    closed: AtomicBool,
    /// `true` once a whole JSON document is printed; a second one would make the output invalid.
    has_document: AtomicBool,
}

impl Out {
    pub(super) fn new(json: bool) -> Self {
        Self { json, closed: AtomicBool::new(false), has_document: AtomicBool::new(false) }
    }

    /// Prints lines of a result. Control characters are replaced, because the text may contain
    /// names from other machines.
    pub(super) fn line(&self, text: &str) {
        self.text(&clean_lines(text));
    }

    /// Prints a result unchanged.
    pub(super) fn text(&self, text: &str) {
        let mut stdout = io::stdout().lock();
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
        drop(writeln!(io::stderr().lock(), "{}", clean_lines(text)));
    }

    /// Asks a question on standard error; returns `true` if the answer is yes.
    pub(super) fn confirm(&self, question: &str) -> bool {
        let mut stderr = io::stderr().lock();
        let prompt_result = write!(stderr, "{question} [y/N] ").and_then(|()| stderr.flush());
        let mut answer = String::new();
        let read_result = prompt_result.and_then(|()| io::stdin().read_line(&mut answer));
        read_result.is_ok() && ["y", "yes"].contains(&answer.trim().to_lowercase().as_str())
    }

    /// Writes output of a job unchanged.
    pub(super) fn job_output(&self, stream: JobStream, bytes: &[u8]) {
        let result = match stream {
            JobStream::Stdout => {
                let mut stdout = io::stdout().lock();
                stdout.write_all(bytes).and_then(|()| stdout.flush())
            }
            JobStream::Stderr => io::stderr().lock().write_all(bytes),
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

/// Describes an error with its causes, as [`Out::fail`] prints it.
pub(super) fn failure(error: &CliError) -> String {
    let mut text = format!("covey: {error}");
    let mut source = error.source();
    while let Some(cause) = source {
        text = format!("{text}: {cause}");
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
        // The command that the error suggests lacks `--data`, and would act on the default profile.
        text = format!("{text}\nhere: covey --data \"{}\" node store quarantine", folder.display());
    }
    clean_lines(&text)
}

/// Formats a table with aligned columns; columns whose title starts with `>` are right-aligned.
pub(super) fn table(head: &[&str], rows: &[Vec<String>]) -> String {
    let titles = head.iter().map(|title| title.trim_start_matches('>').to_owned()).collect();
    let clean_row = |row: &Vec<String>| row.iter().map(|cell| clean(cell)).collect();
    let lines: Vec<Vec<String>> = [titles].into_iter().chain(rows.iter().map(clean_row)).collect();
    let width = |column: usize| {
        let cells = lines.iter().filter_map(|line| line.get(column));
        cells.map(|cell| cell.width()).max().unwrap_or(0)
    };
    let columns: Vec<(usize, bool)> =
        head.iter().enumerate().map(|(i, title)| (width(i), title.starts_with('>'))).collect();
    let pad = |(cell, (width, is_right_aligned)): (&String, &(usize, bool))| {
        let space = " ".repeat(width.saturating_sub(cell.width()));
        if *is_right_aligned { format!("{space}{cell}") } else { format!("{cell}{space}") }
    };
    let text = |line: &Vec<String>| {
        let cells: Vec<_> = line.iter().zip(&columns).map(pad).collect();
        cells.join("  ").trim_end().to_owned()
    };
    lines.iter().map(text).collect::<Vec<_>>().join("\n")
}

/// Applies [`clean`] to each line.
pub(super) fn clean_lines(text: &str) -> String {
    text.lines().map(clean).collect::<Vec<_>>().join("\n")
}

/// Replaces control characters, which could steer the terminal: names and lines come from other
/// machines.
pub(super) fn clean(text: &str) -> String {
    text.chars().map(|c| if c.is_control() && c != '\t' { '\u{fffd}' } else { c }).collect()
}
