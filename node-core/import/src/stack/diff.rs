//! Line-by-line diffs between two versions of a stack's files, with passwords masked.
//!
//! Lines are compared by their real text, but shown with a mask. The user thus sees that a password
//! changes, without seeing its old or new value.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::PathBuf,
};

use serde::{Deserialize, Serialize};
use similar::{Algorithm, ChangeTag};
use ts_rs::TS;

use super::{StackSources, sources::is_public};
use crate::{
    credential::is_credential,
    files::{FileRole, SourceFile},
};

/// Number of unchanged lines around a change, as in `diff -u`.
const CONTEXT_LINES: usize = 3;
/// Text in place of a value that is not shown.
const MASK: &str = "••••••";

/// Changed lines of a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FileDiff {
    /// Path, relative to the folder of the stack if it is inside.
    pub name: String,
    /// Groups of neighbouring changes, each with the lines around it.
    pub hunks: Vec<Vec<DiffLine>>,
}

/// One line of a diff.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DiffLine {
    pub kind: DiffLineKind,
    pub text: String,
}

/// Whether a line is in both versions, only in the old one, or only in the new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum DiffLineKind {
    Same,
    Removed,
    Added,
}

impl fmt::Display for DiffLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = match self.kind {
            DiffLineKind::Same => ' ',
            DiffLineKind::Removed => '-',
            DiffLineKind::Added => '+',
        };
        write!(f, "{sign} {}", self.text)
    }
}

/// A line of a file.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Line {
    /// The real text, which is only compared.
    actual: String,
    /// The text with its passwords masked.
    shown: String,
}

impl StackSources {
    /// Returns a diff for each file that differs in `new`, compose files first.
    ///
    /// `public` holds the stack's specifications, which every member can read. A variable's value
    /// is masked unless it is visible there anyway.
    #[must_use]
    pub fn diff(&self, new: &Self, public: &impl Serialize) -> Vec<FileDiff> {
        let public_text = serde_json::to_string(public).unwrap_or_default();
        let old_files = self.merged_files();
        let new_files = new.merged_files();

        // `false` sorts before `true`, which puts the compose files first.
        let mut names = BTreeSet::new();
        for (sources, files) in [(self, &old_files), (new, &new_files)] {
            for (path, file) in files {
                let is_hidden = file.kind != FileRole::Compose;
                names.insert((is_hidden, sources.label(path)));
            }
        }

        let mut diffs = Vec::new();
        for (is_hidden, name) in names {
            let old_lines = self.lines(&old_files, &name, &public_text);
            let new_lines = new.lines(&new_files, &name, &public_text);
            let context = if is_hidden { 0 } else { CONTEXT_LINES };

            let hunks = hunks(&old_lines, &new_lines, context);
            if !hunks.is_empty() {
                diffs.push(FileDiff { name, hunks });
            }
        }

        diffs
    }

    /// Returns the lines of the file `name` among `files`; a missing file has none.
    fn lines(
        &self,
        files: &BTreeMap<PathBuf, SourceFile>,
        name: &str,
        public_text: &str,
    ) -> Vec<Line> {
        let Some(file) = files.get(&self.folder.join(name)) else {
            return Vec::new();
        };
        let Some(text) = &file.text else { return Vec::new() };

        match file.kind {
            FileRole::Compose => compose_lines(text),
            FileRole::Secret => vec![Line { actual: text.clone(), shown: MASK.to_owned() }],
            FileRole::Variables => {
                let mut lines = Vec::new();
                for (variable, value) in self.pairs(file) {
                    let shown = if is_public(&variable, &value, public_text) {
                        &value
                    } else {
                        MASK
                    };
                    lines.push(Line {
                        actual: format!("{variable}={value}"),
                        shown: format!("{variable}={shown}"),
                    });
                }

                // A comment may hold a password too.
                for comment in text.lines().filter(|line| line.starts_with('#')) {
                    lines.push(Line { actual: comment.to_owned(), shown: format!("# {MASK}") });
                }
                lines
            }
        }
    }
}

/// Returns the lines of YAML, with a mask for each value that looks like a credential.
fn compose_lines(text: &str) -> Vec<Line> {
    let mut lines = Vec::new();
    // Set while we may be inside a multi-line credential: lines indented this far are masked.
    let mut hidden_indent: Option<usize> = None;

    for line in text.lines() {
        let content = line.trim_start();
        let indent = line.len() - content.len();
        let continues_credential =
            hidden_indent.is_some_and(|least| indent >= least || content.is_empty());

        let mask_start = if continues_credential {
            Some(indent)
        } else if content.starts_with("-----BEGIN") {
            // The rest of a private key follows at the same indentation.
            hidden_indent = Some(indent);
            Some(indent)
        } else if let Some(start) = credential_start(line) {
            // The value may continue on lines that are indented further.
            hidden_indent = Some(indent + 1);
            Some(start)
        } else {
            hidden_indent = None;
            None
        };

        let shown = match mask_start {
            Some(start) => {
                let (visible, _) = line.split_at(start);
                format!("{visible}{MASK}")
            }
            None => line.to_owned(),
        };
        lines.push(Line { actual: line.to_owned(), shown });
    }

    lines
}

/// Returns the position of the first value in `line` that looks like a credential.
fn credential_start(line: &str) -> Option<usize> {
    for (position, separator) in line.match_indices([':', '=']) {
        // The key is the last word before the separator, and the value is all that follows it.
        let (before, rest) = line.split_at(position);
        let key = before
            .trim_end_matches(['"', '\'', ' '])
            .rsplit([' ', '"', '\'', '/'])
            .next()?;
        let after = rest.strip_prefix(separator)?.trim_start();
        let value = after.trim_matches(['"', '\'', ' ']);

        if !value.is_empty() && !is_reference(value) && is_credential(key, value) {
            return Some(line.len() - after.len());
        }
    }

    None
}

/// Whether `value` is only `$NAME` or `${NAME}`, which reveals nothing.
fn is_reference(value: &str) -> bool {
    let Some(name) = value.strip_prefix('$') else {
        return false;
    };
    name.trim_matches(['{', '}'])
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Returns the groups of changed lines, each with `context` unchanged lines around it.
fn hunks(old: &[Line], new: &[Line], context: usize) -> Vec<Vec<DiffLine>> {
    let operations = similar::capture_diff_slices(Algorithm::Myers, old, new);

    let mut hunks = Vec::new();
    for group in similar::group_diff_ops(operations, context) {
        let mut hunk = Vec::new();
        for change in group.iter().flat_map(|operation| operation.iter_changes(old, new)) {
            let kind = match change.tag() {
                ChangeTag::Equal => DiffLineKind::Same,
                ChangeTag::Delete => DiffLineKind::Removed,
                ChangeTag::Insert => DiffLineKind::Added,
            };
            let line: Line = change.value();
            hunk.push(DiffLine { kind, text: line.shown });
        }
        hunks.push(hunk);
    }

    hunks
}
