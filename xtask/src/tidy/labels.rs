//! Checks that each invariant label that opens a doc comment is defined in the head of a module.
//!
//! A module states its invariants in its head, each under a label such as `S1`. Code and tests in
//! that module and its submodules cite the label at the start of a doc comment.

use std::collections::{BTreeMap, BTreeSet};

/// Doc comments that open with a label that neither the file nor a module above it defines.
pub(super) fn findings(contents: &BTreeMap<String, String>) -> Vec<String> {
    let mut out = Vec::new();
    for (path, text) in contents {
        if !path.ends_with(".rs") {
            continue;
        }

        let defined = labels_in_scope(path, contents);
        for (number, line) in (1..).zip(text.lines()) {
            if let Some(label) = opening_label(line)
                && !defined.contains(label)
            {
                out.push(format!("{path}:{number}: {label} is defined by no module above"));
            }
        }
    }

    out
}

/// Returns the labels that the file at `path` or a module above it defines.
fn labels_in_scope<'c>(path: &str, contents: &'c BTreeMap<String, String>) -> BTreeSet<&'c str> {
    let mut labels = BTreeSet::new();
    let mut ancestor = module(path);

    loop {
        for file in [format!("{ancestor}.rs"), format!("{ancestor}/lib.rs")] {
            if let Some(text) = contents.get(&file) {
                labels.extend(labels_of(text));
            }
        }

        let Some((parent, _)) = ancestor.rsplit_once('/') else {
            return labels;
        };
        ancestor = parent;
    }
}

/// Returns the label with which a line of a doc comment begins, if any.
fn opening_label(line: &str) -> Option<&str> {
    let line = line.trim_start();
    let comment = line.strip_prefix("/// ").or_else(|| line.strip_prefix("//! "))?;
    comment
        .split([' ', ':', ',', '.'])
        .next()
        .filter(|word| is_label(word))
}

/// Path of a module: `a/b` for `a/b.rs` and for the root file `a/b/lib.rs`.
fn module(path: &str) -> &str {
    let module = path.trim_suffix(".rs");
    module.trim_suffix("/lib")
}

/// Labels that the head of a module defines: `S1` in `- **S1 Whole.** …`.
fn labels_of(text: &str) -> BTreeSet<&str> {
    let mut labels = BTreeSet::new();
    for line in text.lines().take_while(|line| line.starts_with("//!")) {
        if let Some(bold_text) = line.split("**").nth(1)
            && let Some(word) = bold_text.split(' ').next()
            && is_label(word)
        {
            labels.insert(word);
        }
    }

    labels
}

/// Returns `true` for a capital letter with a number.
fn is_label(word: &str) -> bool {
    let Some(number) = word.strip_prefix(|c: char| c.is_ascii_uppercase()) else {
        return false;
    };
    matches!(number.len(), 1..=3) && number.chars().all(|c| c.is_ascii_digit())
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
