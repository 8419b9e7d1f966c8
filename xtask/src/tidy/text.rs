//! Text rules for one file: module head, wording, and forbidden text.

/// Filler words that the style guide forbids.
const FILLER_WORDS: [&str; 11] = [
    "comprehensive",
    "robust",
    "powerful",
    "seamless",
    "sophisticated",
    "simply",
    "just",
    "various",
    "leverage",
    "utilize",
    "utilise",
];

/// Parts of type names that carry no meaning.
const VAGUE_NAME_PARTS: [&str; 6] = ["Manager", "Processor", "Helper", "Util", "Common", "Misc"];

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

/// Number of lines before the inner tests.
pub(super) fn length(content: &str) -> usize {
    content.lines().take_while(|line| *line != "#[cfg(test)]").count()
}

/// Violations of the text rules in one file.
pub(super) fn findings(path: &str, content: &str) -> Vec<String> {
    let mut out = Vec::new();
    if !has_head(path, content) {
        out.push(format!("{path}:1: opens with one sentence on what it is for"));
    }
    for (number, line) in (1..).zip(content.lines()) {
        let mut report = |message: String| out.push(format!("{path}:{number}: {message}"));
        for folder in MACHINE_SPECIFIC_FOLDERS.iter().filter(|folder| line.contains(**folder)) {
            report(format!("names a folder of one machine: {folder}"));
        }
        if path.ends_with(".rs") {
            for attribute in
                SUPPRESSING_ATTRIBUTES.iter().filter(|attribute| line.contains(**attribute))
            {
                report(format!("hides a finding: {attribute}"));
            }
            if let Some(name) = vague_name(line) {
                report(format!("{name} does not say what it is"));
            }
        }
        for word in filler_words(path, line) {
            report(format!("{word:?} says nothing"));
        }
    }
    out
}

fn has_head(path: &str, content: &str) -> bool {
    if path.ends_with(".rs") {
        content.starts_with("//!")
    } else if path.ends_with(".mjs") {
        content.starts_with("//") || content.starts_with("#!")
    } else {
        true
    }
}

/// Returns the name of the type or module that `line` declares, if the name contains one of
/// `VAGUE_NAME_PARTS`.
fn vague_name(line: &str) -> Option<&str> {
    let mut words = line.split([' ', '(', '<', '{', ';', ':']).filter(|word| !word.is_empty());
    words.find(|word| ["struct", "enum", "trait", "mod"].contains(word))?;
    let name = words.next()?;
    let first = line.trim_start().split(' ').next()?;
    let declaration_keywords =
        ["struct", "enum", "trait", "mod", "pub", "pub(crate)", "pub(super)"];
    let is_vague =
        VAGUE_NAME_PARTS.iter().any(|part| name.contains(part) || name.eq_ignore_ascii_case(part));
    (declaration_keywords.contains(&first) && is_vague).then_some(name)
}

/// Returns the filler words in the prose of a line: the whole line in Markdown, the comment in
/// Rust.
fn filler_words<'l>(path: &str, line: &'l str) -> Vec<&'l str> {
    let prose = if path.ends_with(".md") {
        line
    } else if path.ends_with(".rs") {
        line.split_once("//").map_or("", |(_, comment)| comment)
    } else {
        ""
    };
    let is_filler =
        |word: &&str| FILLER_WORDS.iter().any(|filler| word.eq_ignore_ascii_case(filler));
    prose.split(|c: char| !c.is_alphanumeric() && c != '`' && c != '_').filter(is_filler).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filler_word_is_found_in_prose_and_not_in_code() {
        assert_eq!(filler_words("a.rs", concat!("let just = 1; /", "/ Simply one.")), ["Simply"]);
        assert_eq!(filler_words("a.md", "A robust thing, `just` as robustness."), ["robust"]);
        assert!(filler_words("a.rs", "let just = 1;").is_empty());
    }

    #[test]
    fn vague_name_is_found_where_it_is_declared() {
        assert_eq!(vague_name("pub(crate) struct NodeManager {"), Some("NodeManager"));
        assert_eq!(vague_name("mod util;"), Some("util"));
        assert_eq!(vague_name("    let mod_util = NodeManager::new();"), None);
        assert_eq!(vague_name("pub struct Community;"), None);
    }

    #[test]
    fn length_stops_at_the_inner_tests() {
        assert_eq!(length("//! A.\nfn a() {}\n#[cfg(test)]\nmod tests {}\n"), 2);
    }

    #[test]
    fn file_without_a_head_is_found() {
        assert_eq!(findings("a.rs", "fn a() {}\n").len(), 1);
        assert!(findings("a.rs", "//! A.\nfn a() {}\n").is_empty());
    }
}
