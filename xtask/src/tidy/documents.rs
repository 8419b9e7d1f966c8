//! Finds broken references in the Markdown pages.
//!
//! A relative link must lead to an existing file, folder or heading. A code span such as
//! `a/b.rs::item` must name an existing Rust file that contains the item. Code blocks and links to
//! other sites are not checked.

use std::collections::{BTreeMap, BTreeSet};

/// Broken references in all pages. `files` are the paths of the tree, `contents` the texts of its
/// source files.
pub(super) fn findings(files: &[String], contents: &BTreeMap<String, String>) -> Vec<String> {
    let mut out = Vec::new();
    for (path, page) in contents.iter().filter(|(path, _)| path.ends_with(".md")) {
        for (number, line) in prose_lines(page) {
            for target in link_targets(line) {
                if !link_resolves(path, &target, files, contents) {
                    out.push(format!("{path}:{number}: {target} leads nowhere"));
                }
            }

            for (file, item) in rust_items(line) {
                if !item_exists(file, item, contents) {
                    let missing_name = if item.is_empty() { file } else { item };
                    out.push(format!("{path}:{number}: {missing_name} is not in the tree"));
                }
            }
        }
    }

    out
}

/// Lines of a page outside its code blocks, with their numbers.
fn prose_lines(page: &str) -> Vec<(usize, &str)> {
    let mut lines = Vec::new();
    let mut in_block = false;

    for (number, line) in (1..).zip(page.lines()) {
        if line.trim_start().starts_with("```") {
            in_block = !in_block;
        } else if !in_block {
            lines.push((number, line));
        }
    }

    lines
}

/// Returns the targets of the links in `line`, ignoring code spans.
fn link_targets(line: &str) -> Vec<String> {
    let text: String = line.split('`').step_by(2).collect();

    // Inline links have the form `[text](target)`.
    let mut targets = Vec::new();
    for rest in text.split("](").skip(1) {
        if let Some((target, _)) = rest.split_once(')') {
            targets.push(target);
        }
    }

    // A link definition has the form `[label]: target`.
    if text.starts_with('[')
        && let Some((_, target)) = text.split_once("]: ")
    {
        targets.push(target);
    }

    // A title may follow the target.
    targets
        .into_iter()
        .filter_map(|target| target.split_whitespace().next())
        .map(str::to_owned)
        .collect()
}

/// Returns `true` for links to other sites, and for links from `page` to an existing file, folder
/// or heading.
fn link_resolves(
    page: &str,
    target: &str,
    files: &[String],
    contents: &BTreeMap<String, String>,
) -> bool {
    if target.contains("://") || target.starts_with("mailto:") {
        return true;
    }

    let (path, anchor) = target.split_once('#').unwrap_or((target, ""));
    let Some(path) = resolve_path(page, path) else {
        return false;
    };

    if anchor.is_empty() {
        let as_folder = format!("{path}/");
        return files.iter().any(|file| *file == path || file.starts_with(&as_folder));
    }

    let Some(text) = contents.get(&path) else { return false };
    path.ends_with(".md") && anchors(text).contains(anchor)
}

/// Path of the link target `path` relative to the root of the tree; the page itself for an empty
/// path, `None` outside the tree.
fn resolve_path(page: &str, path: &str) -> Option<String> {
    if path.is_empty() {
        return Some(page.to_owned());
    }

    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." => {
                parts.pop()?;
            }
            name => parts.push(name),
        }
    }

    Some(parts.join("/"))
}

/// Anchors of the headings of a page, formed as on GitHub: a repeated heading gets a number.
fn anchors(page: &str) -> BTreeSet<String> {
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    let mut anchors = BTreeSet::new();

    for (_, line) in prose_lines(page) {
        let heading = line.trim_start_matches('#');
        let is_heading = line.starts_with('#') && heading.starts_with(' ');
        if !is_heading {
            continue;
        }

        let anchor: String = heading
            .trim()
            .chars()
            .filter(|&c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'))
            .flat_map(char::to_lowercase)
            .map(|c| if c == ' ' { '-' } else { c })
            .collect();

        let count = counts.entry(anchor.clone()).or_default();
        anchors.insert(if *count == 0 {
            anchor
        } else {
            format!("{anchor}-{count}")
        });
        *count += 1;
    }

    anchors
}

/// Returns the (file, item) pairs in the code spans of `line`, from `a/b.rs::item`. The item is
/// empty for `a/b.rs`.
fn rust_items(line: &str) -> Vec<(&str, &str)> {
    let code_spans = line.split('`').skip(1).step_by(2);

    let mut items = Vec::new();
    for code in code_spans {
        let (file, item) = code.split_once("::").unwrap_or((code, ""));
        if file.ends_with(".rs") {
            items.push((file, item));
        }
    }

    items
}

/// Returns `true` if a file whose path ends with `file` contains the word `item`. The folder `src`
/// may be left out of `file`.
fn item_exists(file: &str, item: &str, contents: &BTreeMap<String, String>) -> bool {
    contents.iter().any(|(path, text)| {
        let is_named =
            ends_with_path(path, file) || ends_with_path(&path.replace("/src/", "/"), file);
        is_named && has_word(text, item)
    })
}

/// Returns `true` if the last whole components of `path` are `ending`.
fn ends_with_path(path: &str, ending: &str) -> bool {
    path.strip_suffix(ending)
        .is_some_and(|rest| rest.is_empty() || rest.ends_with('/'))
}

/// Returns `true` if `word` is empty, or occurs in `text` outside a longer identifier.
fn has_word(text: &str, word: &str) -> bool {
    if word.is_empty() {
        return true;
    }

    text.match_indices(word).any(|(start, _)| {
        let before = text.get(..start).unwrap_or_default();
        let after = text.get(start + word.len()..).unwrap_or_default();
        !before.ends_with(is_identifier_char) && !after.starts_with(is_identifier_char)
    })
}

fn is_identifier_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Findings in a tree with the page `docs/a.md`.
    fn findings_in(page: &str) -> Vec<String> {
        let contents = [
            ("docs/a.md", page),
            ("README.md", "# Covey\n\n## Two `commands`, one-way\n\n## Two commands one-way\n"),
            ("src/store/writer.rs", "//! Writer.\n\nconst ROOM: u64 = 8;\n"),
        ];
        let contents: BTreeMap<String, String> = contents
            .iter()
            .map(|(path, text)| ((*path).to_owned(), (*text).to_owned()))
            .collect();
        let files: Vec<String> = contents
            .keys()
            .cloned()
            .chain(["docs/panel.png".to_owned()])
            .collect();
        findings(&files, &contents)
    }

    #[test]
    fn link_to_an_existing_file_folder_or_heading_resolves() {
        let page = "# A b\n[a](#a-b) [b](../README.md#two-commands-one-way) [`c`](../src/store)\n\
                    ![d](panel.png) [e](../README.md#two-commands-one-way-1) [f](https://a.b/c#d)\n";

        assert_eq!(findings_in(page), [""; 0]);
    }

    #[test]
    fn link_that_leads_nowhere_is_found_on_its_line() {
        let page =
            "# A\n[a](b.md)\n[b](../README.md#three)\n[c](../../d) [d](../src/sto)\n\n[e]: f.md\n";

        assert_eq!(
            findings_in(page),
            [
                "docs/a.md:2: b.md leads nowhere",
                "docs/a.md:3: ../README.md#three leads nowhere",
                "docs/a.md:4: ../../d leads nowhere",
                "docs/a.md:4: ../src/sto leads nowhere",
                "docs/a.md:6: f.md leads nowhere",
            ]
        );
    }

    #[test]
    fn code_contains_no_links() {
        assert_eq!(findings_in("`[a](b.md)`\n\n```text\n[a](b.md)\n# A\n```\n"), [""; 0]);
        assert_eq!(findings_in("```text\n# A\n```\n[a](#a)\n").len(), 1);
    }

    #[test]
    fn rust_file_is_named_by_the_end_of_its_path() {
        assert_eq!(findings_in("`store/writer.rs` and `writer.rs::ROOM`, `a.py`\n"), [""; 0]);
        assert_eq!(
            findings_in("`iter.rs`\n`writer.rs::SPACE`\n"),
            ["docs/a.md:1: iter.rs is not in the tree", "docs/a.md:2: SPACE is not in the tree"]
        );
    }

    #[test]
    fn part_of_an_identifier_is_no_item() {
        assert_eq!(findings_in("`writer.rs::ROO` and `writer.rs::OOM`\n").len(), 2);
    }
}
