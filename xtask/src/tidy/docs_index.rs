//! Checks that the documentation site contains every page.
//!
//! `site/build.mjs` derives the site's table of contents from `docs/README.md` and from the
//! `README.md` of each folder that it lists. A page that none of them links to would be left out.

use std::collections::BTreeMap;

/// Page whose rows are the chapters of the site.
const INDEX: &str = "docs/README.md";

/// Pages of the root and of `docs` that no index lists.
pub(super) fn findings(contents: &BTreeMap<String, String>) -> Vec<String> {
    let mut findings = Vec::new();
    for path in contents.keys() {
        if is_page(path) && !has_row(path, contents) && !is_in_folder_index(path, contents) {
            findings.push(format!(
                "{path}:1: has no row in {INDEX}, nor a link in the index of its folder"
            ));
        }
    }

    findings
}

/// Returns `true` for a Markdown file that an index has to list.
fn is_page(path: &str) -> bool {
    let is_in_docs_or_root = path.starts_with("docs/") || !path.contains('/');
    let is_entry_page = path == "README.md" || path == INDEX;
    path.ends_with(".md") && is_in_docs_or_root && !is_entry_page
}

/// Returns `true` if a row of [`INDEX`] begins with a link to `path`.
fn has_row(path: &str, contents: &BTreeMap<String, String>) -> bool {
    let Some(index) = contents.get(INDEX) else { return false };

    // The links of the index are relative to `docs`.
    let target = match path.strip_prefix("docs/") {
        Some(relative_path) => relative_path.to_owned(),
        None => format!("../{path}"),
    };

    index.lines().filter_map(row_target).any(|link| link == target)
}

/// Returns the target of the link that opens a table row: `a.md` for `| [A](a.md) | … |`.
fn row_target(line: &str) -> Option<&str> {
    let (_, rest) = line.strip_prefix("| [")?.split_once("](")?;
    let (target, _) = rest.split_once(')')?;
    Some(target)
}

/// Returns `true` if the folder of `path` has an index that is a chapter, and links to `path`.
fn is_in_folder_index(path: &str, contents: &BTreeMap<String, String>) -> bool {
    let Some((folder, name)) = path.rsplit_once('/') else {
        return false;
    };
    let index = format!("{folder}/README.md");
    let Some(text) = contents.get(&index) else { return false };

    has_row(&index, contents) && text.contains(&format!("]({name})"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_that_no_index_lists_is_found() {
        let pages = [
            (INDEX, "| [A](a.md) | see [B](b.md) |\n| [C](c/README.md) |\n| [F](../F.md) |"),
            ("docs/a.md", ""),
            ("docs/b.md", ""),
            ("docs/c/README.md", "[D](d.md)"),
            ("docs/c/d.md", ""),
            ("docs/c/e.md", ""),
            ("F.md", ""),
            ("G.md", ""),
        ];

        let lines = findings(&pages.map(|(path, text)| (path.to_owned(), text.to_owned())).into());

        let paths: Vec<&str> = lines.iter().filter_map(|line| line.split(':').next()).collect();
        assert_eq!(paths, ["G.md", "docs/b.md", "docs/c/e.md"]);
    }
}
