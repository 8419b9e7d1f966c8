//! Checks that each invariant label that opens a doc comment is defined in the head of a module.

use std::collections::{BTreeMap, BTreeSet};

/// Doc comments that open with a label that neither the file nor a module above it defines.
pub(super) fn findings(contents: &BTreeMap<String, String>) -> Vec<String> {
    let rust_files = || contents.iter().filter(|(path, _)| path.ends_with(".rs"));
    let definitions: Vec<(&str, BTreeSet<&str>)> =
        rust_files().map(|(path, text)| (module(path), labels_of(text))).collect();
    let mut out = Vec::new();
    for (path, text) in rust_files() {
        let is_ancestor = |folder: &str| {
            module(path)
                .strip_prefix(folder)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let is_defined = |label: &str| {
            definitions.iter().any(|(folder, labels)| labels.contains(label) && is_ancestor(folder))
        };
        for (number, line) in (1..).zip(text.lines()) {
            let comment = line.trim_start();
            let comment = comment.strip_prefix("/// ").or_else(|| comment.strip_prefix("//! "));
            let opening = comment.and_then(|text| text.split([' ', ':', ',', '.']).next());
            if let Some(label) = opening.filter(|word| is_label(word) && !is_defined(word)) {
                out.push(format!("{path}:{number}: {label} is defined by no module above"));
            }
        }
    }
    out
}

/// Path of a module: `a/b` for `a/b.rs` and for the root file `a/b/lib.rs`.
fn module(path: &str) -> &str {
    let module = path.strip_suffix(".rs").unwrap_or(path);
    module.strip_suffix("/lib").unwrap_or(module)
}

/// Labels that the head of a module defines: `S1` in `- **S1 Whole.** …`.
fn labels_of(text: &str) -> BTreeSet<&str> {
    let head = text.lines().take_while(|line| line.starts_with("//!"));
    head.filter_map(|line| line.split("**").nth(1)?.split(' ').next())
        .filter(|word| is_label(word))
        .collect()
}

/// Returns `true` for a capital letter with a number.
fn is_label(word: &str) -> bool {
    let number = word.strip_prefix(|c: char| c.is_ascii_uppercase());
    number.is_some_and(|number| {
        matches!(number.len(), 1..=3) && number.chars().all(|c| c.is_ascii_digit())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn label_without_a_definition_is_found() {
        let files = [
            ("a/src/lib.rs", "//! Store.\n//!\n//! - **S1 Whole.** All or none.\n"),
            (
                "a/src/rows/tests.rs",
                "/// S1, by a model.\nfn a() {}\n\n/// K12: or not.\nfn b() {}\n",
            ),
            ("b/src/lib.rs", "//! Net.\n\n/// S1 of another crate.\nfn c() {}\n"),
        ];
        let files = files.map(|(path, text)| (path.to_owned(), text.to_owned()));

        assert_eq!(
            findings(&files.into()),
            [
                "a/src/rows/tests.rs:4: K12 is defined by no module above",
                "b/src/lib.rs:3: S1 is defined by no module above",
            ]
        );
    }
}
