//! Differences between two texts of a stack, line by line and without their passwords.

use std::{collections::BTreeSet, fmt};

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

/// Line of a difference.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DiffLine {
    pub kind: DiffLineKind,
    pub text: String,
}

/// Side of a difference that has a line.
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

/// Line as it is compared, and as it is shown.
type Line = (String, String);

impl StackSources {
    /// Returns the files that differ in `new`, compose files first. Values of variables are hidden
    /// unless they occur in `public`, which are specifications.
    #[must_use]
    pub fn diff(&self, new: &Self, public: &impl Serialize) -> Vec<FileDiff> {
        let public_text = serde_json::to_string(public).unwrap_or_default();
        let sides = [self, new].map(|sources| (sources, sources.merged_files()));
        let mut names = BTreeSet::new();
        for (sources, files) in &sides {
            let keys = files.iter().map(|(path, file)| (file.kind, sources.label(path)));
            names.extend(keys.map(|(kind, name)| (kind != FileRole::Compose, name)));
        }

        let mut diffs = Vec::new();
        for (is_hidden, name) in names {
            let [old, new] = sides.each_ref().map(|(sources, files)| {
                let file = files.get(&sources.folder.join(&name));
                file.map(|file| sources.lines(file, &public_text)).unwrap_or_default()
            });
            let hunks = hunks(&old, &new, if is_hidden { 0 } else { CONTEXT_LINES });
            if !hunks.is_empty() {
                diffs.push(FileDiff { name, hunks });
            }
        }
        diffs
    }

    fn lines(&self, file: &SourceFile, public_text: &str) -> Vec<Line> {
        let Some(text) = &file.text else { return Vec::new() };
        match file.kind {
            FileRole::Compose => compose_lines(text),
            FileRole::Secret => vec![(text.clone(), MASK.to_owned())],
            FileRole::Variables => {
                let variables = self.pairs(file).into_iter().map(|(name, value)| {
                    let shown = if is_public(&name, &value, public_text) { &value } else { MASK };
                    (format!("{name}={value}"), format!("{name}={shown}"))
                });
                let comments = text.lines().filter(|line| line.starts_with('#'));
                let comments = comments.map(|line| (line.to_owned(), format!("# {MASK}")));
                variables.chain(comments).collect()
            }
        }
    }
}

/// Returns the lines of YAML, with a mask for each value that looks like a credential.
fn compose_lines(text: &str) -> Vec<Line> {
    let mut lines = Vec::new();
    // Least indentation of the lines that continue a credential, such as a private key.
    let mut hidden_from = None;
    for line in text.lines() {
        let indent = line.len() - line.trim_start().len();
        hidden_from = hidden_from.filter(|least| indent >= *least || line.trim().is_empty());
        if hidden_from.is_none() && line.trim_start().starts_with("-----BEGIN") {
            hidden_from = Some(indent);
        }

        let start = hidden_from.map(|_| indent).or_else(|| credential_start(line));
        hidden_from = hidden_from.or(start.map(|_| indent + 1));
        let masked = start.map(|start| format!("{}{MASK}", line.split_at(start).0));
        lines.push((line.to_owned(), masked.unwrap_or_else(|| line.to_owned())));
    }
    lines
}

/// Returns the position of the first value in `line` that looks like a credential.
fn credential_start(line: &str) -> Option<usize> {
    line.match_indices([':', '=']).find_map(|(position, separator)| {
        let (before, rest) = line.split_at(position);
        let key = before.trim_end_matches(['"', '\'', ' ']).rsplit([' ', '"', '\'', '/']).next()?;
        let rest = rest.strip_prefix(separator)?.trim_start();
        let value = rest.trim_matches(['"', '\'', ' ']);

        let is_name = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let reference = value.strip_prefix('$').map(|name| name.trim_matches(['{', '}']));
        let is_literal = !value.is_empty() && !reference.is_some_and(is_name);
        (is_literal && is_credential(key, value)).then_some(line.len() - rest.len())
    })
}

fn hunks(old: &[Line], new: &[Line], context: usize) -> Vec<Vec<DiffLine>> {
    let operations = similar::capture_diff_slices(Algorithm::Myers, old, new);
    let mut hunks = Vec::new();
    for group in similar::group_diff_ops(operations, context) {
        let changes = group.iter().flat_map(|operation| operation.iter_changes(old, new));
        let lines = changes.map(|change| {
            let kind = match change.tag() {
                ChangeTag::Equal => DiffLineKind::Same,
                ChangeTag::Delete => DiffLineKind::Removed,
                ChangeTag::Insert => DiffLineKind::Added,
            };
            let (_, text): Line = change.value();
            DiffLine { kind, text }
        });
        hunks.push(lines.collect());
    }
    hunks
}
