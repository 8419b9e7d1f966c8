//! Line-by-line diffs between two versions of a stack's files.
//!
//! The values in environment files are compared by their real text, but shown with a mask. The user
//! thus sees that a password changes, without seeing its old or new value.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::PathBuf,
};

use covey_types::agent::AgentSpec;
use serde::{Deserialize, Serialize};
use similar::{Algorithm, ChangeTag};
use ts_rs::TS;

use super::{
    StackSources,
    sources::{is_public, public_text},
};
use crate::files::{FileRole, MASK, SourceFile};

/// Number of unchanged lines around a change, as in `diff -u`.
const CONTEXT_LINES: usize = 3;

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
    /// The value of a variable is masked unless every member can read it in one of `specs`, as with
    /// the tag of an image.
    #[must_use]
    pub fn diff(&self, new: &Self, specs: &[&AgentSpec]) -> Vec<FileDiff> {
        let public_text = public_text(specs);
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
            FileRole::Compose => text
                .lines()
                .map(|line| Line { actual: line.to_owned(), shown: line.to_owned() })
                .collect(),
            FileRole::Secret => vec![Line { actual: text.clone(), shown: MASK.to_owned() }],
            FileRole::Variables => {
                let mut lines = Vec::new();
                for (variable, value) in self.pairs(file) {
                    let shown = if is_public(&value, public_text) { &value } else { MASK };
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
