//! Text rules for one file: missing docs, silenced checks, and paths of one machine.

/// Attributes that hide a finding. Each is split by `concat!`, so that this file passes the check.
const SUPPRESSING_ATTRIBUTES: [&str; 4] = [
    concat!("#[ig", "nore"),
    concat!("#[al", "low("),
    concat!("#![al", "low("),
    concat!("#[should_", "panic"),
];

/// Folders that exist only on one developer's machine; split like `SUPPRESSING_ATTRIBUTES`.
const MACHINE_SPECIFIC_FOLDERS: [&str; 3] =
    [concat!("/wo", "rk/"), concat!("/ro", "ot/"), concat!("/Us", "ers/")];

/// Returns `true` for kinds of files that people write.
pub(super) fn is_source(path: &str) -> bool {
    const KINDS: [&str; 13] = [
        ".rs", ".toml", ".md", ".ts", ".svelte", ".js", ".mjs", ".css", ".html", ".sql", ".py",
        ".sh", ".json",
    ];

    let generated = path.ends_with("package-lock.json") || path.starts_with("src-tauri/gen/");
    !generated && (KINDS.iter().any(|kind| path.ends_with(kind)) || path == ".ci/run")
}

/// Violations of the text rules in one file.
pub(super) fn findings(path: &str, content: &str) -> Vec<String> {
    let mut out = Vec::new();
    if !has_head(path, content) {
        out.push(format!("{path}:1: opens with one sentence on what it is for"));
    }
    if is_product_code(path) {
        out.extend(undocumented_items(path, content));
    }

    let is_rust = path.ends_with(".rs");
    for (number, line) in (1..).zip(content.lines()) {
        for folder in MACHINE_SPECIFIC_FOLDERS {
            if mentions_folder(line, folder) {
                out.push(format!("{path}:{number}: names a folder of one machine: {folder}"));
            }
        }

        for attribute in SUPPRESSING_ATTRIBUTES {
            if is_rust && line.contains(attribute) {
                out.push(format!("{path}:{number}: hides a finding: {attribute}"));
            }
        }
    }

    out
}

/// Returns `true` if `line` mentions `folder`, other than as a module below `src`.
fn mentions_folder(line: &str, folder: &str) -> bool {
    line.split("/src/").any(|part| part.contains(folder))
}

/// Returns `true` if a file opens with a comment, or is of a kind that needs none.
fn has_head(path: &str, content: &str) -> bool {
    if path.ends_with(".rs") {
        content.starts_with("//!")
    } else if path.ends_with(".mjs") {
        content.starts_with("//") || content.starts_with("#!")
    } else {
        true
    }
}

fn is_product_code(path: &str) -> bool {
    let is_test = path
        .split('/')
        .any(|part| ["tests", "tests.rs", "examples"].contains(&part));
    path.ends_with(".rs") && !is_test
}

/// Finds public items without a doc comment. Unlike the lint `missing_docs`, this spares fields.
fn undocumented_items(path: &str, content: &str) -> Vec<String> {
    const ITEM_KEYWORDS: [&str; 9] =
        ["async", "const", "enum", "fn", "static", "struct", "trait", "type", "union"];

    let mut out = Vec::new();
    let mut has_doc = false;
    for (number, line) in (1..).zip(content.lines().take_while(|line| *line != "mod tests {")) {
        let line = line.trim();
        // `$(#[` in a macro forwards the doc comments of the macro's input.
        has_doc |= line.starts_with("///") || line.starts_with("$(#[");

        let keyword = line.strip_prefix("pub ").and_then(|rest| rest.split(' ').next());
        if !has_doc && keyword.is_some_and(|keyword| ITEM_KEYWORDS.contains(&keyword)) {
            out.push(format!("{path}:{number}: a public item needs a doc comment"));
        }

        // A doc comment covers only the item that follows it.
        if line.is_empty() || line.ends_with(['{', '}', ';']) {
            has_doc = false;
        }
    }

    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_item_without_docs_is_found() {
        let content = "//! A.\n/// B.\npub struct B {\n    pub c: u64,\n}\npub fn d() {}\n";

        assert_eq!(findings("a.rs", content), ["a.rs:6: a public item needs a doc comment"]);
    }

    #[test]
    fn file_without_a_head_is_found() {
        assert_eq!(findings("a.rs", "fn a() {}\n").len(), 1);
        assert!(findings("a.rs", "//! A.\nfn a() {}\n").is_empty());
    }
}
