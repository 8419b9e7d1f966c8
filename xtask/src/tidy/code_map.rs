//! Compares the code map of the documents with the folders of the tree.
//!
//! The code map is an indented list of folders in a code block. Every folder in it must exist, and
//! it must list every crate and every subfolder of `FULLY_LISTED_FOLDERS`.

use std::collections::BTreeSet;

/// Page and heading of the code map.
pub(super) const PAGE: &str = "docs/internals/code-map.md";
const HEADING: &str = "# Code map";
/// Indentation of each level of the map.
const INDENT: usize = 2;

/// Folders whose direct subfolders must all appear in the map. The empty path is the root.
const FULLY_LISTED_FOLDERS: &[&str] = &[
    "",
    "node-core/types/src",
    "node-core/cluster-logic/src",
    "node-core/node-logic/src",
    "node-core/node/src",
    "tests",
    "ui/src",
    "ui/src/lib",
];

/// Differences between the code map and the tree of `files`.
pub(super) fn findings(page: &str, files: &[String]) -> Vec<String> {
    let map_entries = match folders_of(page) {
        Ok(map_entries) => map_entries,
        Err(finding) => return vec![finding],
    };

    let tree_folders: BTreeSet<&str> = files.iter().flat_map(|file| parent_folders(file)).collect();
    let map_folders: BTreeSet<&str> =
        map_entries.iter().map(|(_, folder)| folder.as_str()).collect();

    let mut findings = Vec::new();
    for (number, folder) in &map_entries {
        if !tree_folders.contains(folder.as_str()) {
            findings.push(format!("{PAGE}:{number}: {folder} is drawn and does not exist"));
        }
    }

    for folder in tree_folders {
        if must_be_in_map(folder, files) && !map_folders.contains(folder) {
            findings.push(format!("{PAGE}: {folder} exists and is not drawn"));
        }
    }

    findings
}

/// Folders in the code map, each with its line number.
fn folders_of(page: &str) -> Result<Vec<(usize, String)>, String> {
    // The map is the first code block below the heading.
    let block: Vec<(usize, &str)> = (1..)
        .zip(page.lines())
        .skip_while(|(_, line)| *line != HEADING)
        .skip_while(|(_, line)| !line.starts_with("```"))
        .skip(1)
        .take_while(|(_, line)| !line.starts_with("```"))
        .collect();
    if block.is_empty() {
        return Err(format!("{PAGE}: there is no drawing below \"{HEADING}\""));
    }

    let mut ancestors: Vec<&str> = Vec::new();
    let mut folders = Vec::new();
    for (number, line) in block {
        let word = line.split_whitespace().next().unwrap_or_default();
        let Some(name) = word.strip_suffix('/').filter(|name| !name.is_empty()) else {
            return Err(format!("{PAGE}:{number}: a line begins with a folder: `name/`"));
        };

        let indent = line.len() - line.trim_start().len();
        let depth = indent / INDENT;
        if !indent.is_multiple_of(INDENT) || depth > ancestors.len() {
            return Err(format!("{PAGE}:{number}: {name} hangs on no folder above it"));
        }

        ancestors.truncate(depth);
        ancestors.push(name);
        folders.push((number, ancestors.join("/")));
    }

    Ok(folders)
}

/// Parent folders: `a` and `a/b` of `a/b/c.rs`.
fn parent_folders(file: &str) -> impl Iterator<Item = &str> {
    file.match_indices('/').filter_map(|(end, _)| file.get(..end))
}

/// Returns `true` for every crate and every direct subfolder of [`FULLY_LISTED_FOLDERS`]. Hidden
/// folders belong to tools and are exempt.
fn must_be_in_map(folder: &str, files: &[String]) -> bool {
    let (parent, name) = folder.rsplit_once('/').unwrap_or(("", folder));
    if name.starts_with('.') {
        return false;
    }

    let manifest = format!("{folder}/Cargo.toml");
    FULLY_LISTED_FOLDERS.contains(&parent) || files.contains(&manifest)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(drawing: &str) -> String {
        format!("# A\n\n```text\nelsewhere\n```\n\n{HEADING}\n\n```text\n{drawing}```\n")
    }

    fn files(paths: &[&str]) -> Vec<String> {
        paths.iter().map(|&path| path.to_owned()).collect()
    }

    #[test]
    fn drawing_that_matches_the_tree_passes() {
        let drawing = "node-core/      the shell\n  src/\n    rpc/  calls\ntests/\n";
        let tree = files(&["node-core/src/rpc/serve/a.rs", "tests/a.rs", ".ci/run", "README.md"]);

        assert_eq!(findings(&page(drawing), &tree), [""; 0]);
    }

    #[test]
    fn folder_missing_from_drawing_or_tree_is_found() {
        let drawing = "node-core/\n  node/src/\n    rpc/\n    gone/\n";
        let tree = files(&[
            "node-core/node/src/rpc/a.rs",
            "node-core/node/src/call_limits/a.rs",
            "ui/a.ts",
        ]);

        assert_eq!(
            findings(&page(drawing), &tree),
            [
                "docs/internals/code-map.md:13: node-core/node/src/gone is drawn and does not exist",
                "docs/internals/code-map.md: node-core/node/src/call_limits exists and is not drawn",
                "docs/internals/code-map.md: ui exists and is not drawn",
            ]
        );
    }

    #[test]
    fn nested_crate_must_be_in_the_map() {
        let tree = files(&["a/b/c/Cargo.toml", "a/b/d/e.rs"]);

        assert_eq!(
            findings(&page("a/\n"), &tree),
            ["docs/internals/code-map.md: a/b/c exists and is not drawn"]
        );
    }

    #[test]
    fn missing_or_malformed_map_is_found() {
        assert_eq!(findings("# A\n", &[]).len(), 1);
        assert_eq!(findings(&page("    a/\n"), &[]).len(), 1);
        assert_eq!(findings(&page("a.rs\n"), &[]).len(), 1);
    }
}
