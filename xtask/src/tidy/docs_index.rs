//! Checks that the site contains every page. `site/build.mjs` derives its summary from the same
//! indexes.

use std::collections::BTreeMap;

/// Page whose rows are the chapters of the site.
const INDEX: &str = "docs/README.md";

/// Pages of the root and of `docs` that no index lists.
pub(super) fn findings(contents: &BTreeMap<String, String>) -> Vec<String> {
    let is_page = |path: &&String| {
        path.ends_with(".md")
            && (path.starts_with("docs/") || !path.contains('/'))
            && !["README.md", INDEX].contains(&path.as_str())
    };
    let pages = contents.keys().filter(is_page);
    pages
        .filter(|path| !has_row(path, contents) && !is_in_folder_index(path, contents))
        .map(|path| {
            format!("{path}:1: has no row in {INDEX}, nor a link in the index of its folder")
        })
        .collect()
}

/// Returns `true` if a row of [`INDEX`] begins with a link to `path`.
fn has_row(path: &str, contents: &BTreeMap<String, String>) -> bool {
    let target = path.strip_prefix("docs/").map_or_else(|| format!("../{path}"), str::to_owned);
    let lines = contents.get(INDEX).into_iter().flat_map(|index| index.lines());
    lines
        .filter_map(|line| line.strip_prefix("| [")?.split_once("](")?.1.split_once(')'))
        .any(|(link, _)| link == target)
}

/// Returns `true` if the folder of `path` has an index that is a chapter, and links to `path`.
fn is_in_folder_index(path: &str, contents: &BTreeMap<String, String>) -> bool {
    let Some((folder, name)) = path.rsplit_once('/') else { return false };
    let index = format!("{folder}/README.md");
    has_row(&index, contents)
        && contents.get(&index).is_some_and(|text| text.contains(&format!("]({name})")))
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
