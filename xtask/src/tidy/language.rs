//! Language of the code: openings and pronouns of comments, missing docs, phrases that the glossary
//! replaces, and type names that are defined twice.
//!
//! The shares of vague openings and of pronouns are measured separately for the Rust code, its
//! tests, and the panel. The limits may only be lowered.

use std::collections::BTreeMap;

/// Words that must not open a doc comment, which begins with a verb or a noun phrase.
const VAGUE_OPENINGS: [&str; 10] =
    ["what", "who", "whom", "whose", "which", "whether", "how", "it", "where", "if"];
/// Greatest share of doc comments that open with one of [`VAGUE_OPENINGS`], in per mille.
const MAX_VAGUE_PER_MILLE: usize = 20;

const PRONOUNS: [&str; 44] = [
    "it",
    "its",
    "itself",
    "they",
    "them",
    "their",
    "theirs",
    "he",
    "him",
    "his",
    "she",
    "her",
    "hers",
    "who",
    "whom",
    "whose",
    "i",
    "we",
    "us",
    "our",
    "you",
    "your",
    "one",
    "ones",
    "nobody",
    "somebody",
    "anybody",
    "everybody",
    "none",
    "someone",
    "anyone",
    "everyone",
    "nothing",
    "something",
    "anything",
    "everything",
    "whoever",
    "whatever",
    "whichever",
    "other",
    "others",
    "another",
    "what",
    "which",
];
/// Greatest share of pronouns among the words of comments, in per mille.
const MAX_PRONOUNS_PER_MILLE: usize = 50;

/// Keywords after `pub` that begin an item that needs a doc comment. Fields need no doc comment.
const ITEM_KEYWORDS: [&str; 9] =
    ["async", "const", "enum", "fn", "static", "struct", "trait", "type", "union"];

/// Number of uses of [`REPLACED_PHRASES`] that the check tolerates.
const MAX_REPLACED_LINES: usize = 0;
/// Phrases that `docs/glossary.md` replaces, in documents, in texts that people read, and as parts of
/// identifiers.
const REPLACED_PHRASES: [&str; 30] = [
    "anew",
    "afresh",
    "whoever",
    "somebody",
    "nought",
    "lately",
    "keepsake",
    "knock",
    "knocks",
    "tidings",
    "landlord",
    "in sight",
    "twin",
    "twins",
    "errand",
    "errands",
    "chronicle",
    "farewell",
    "passage",
    "presentness",
    "lifesign",
    "tenancy",
    "vault",
    "undrawn",
    "surroundings",
    "strain",
    "woke",
    "tending",
    "of its own accord",
    "goes on anew",
];

/// Type names that a crate may define several times, and why.
const SHARED_NAMES: [(&str, &str); 3] = [
    ("Channel", "one definition for each platform"),
    ("ChannelListener", "one definition for each platform"),
    ("Chooser", "the table of strategies names them by their modules"),
];

/// Violations in the source files, by path.
pub(super) fn findings(contents: &BTreeMap<String, String>) -> Vec<String> {
    let code = || contents.iter().filter(|(path, _)| is_code(path));
    let mut out = Vec::new();
    let mut comments = Comments::default();
    for (path, content) in code() {
        comments.add(path, without_tests(content));
        out.extend(undocumented_items(path, without_tests(content)));
    }
    out.extend(comments.findings());
    out.extend(test_findings(contents));
    out.extend(panel_findings(contents));
    let texts = contents.iter().filter(|(path, _)| has_texts(path));
    let phrase_findings: Vec<String> =
        texts.flat_map(|(path, content)| replaced_phrases(path, content)).collect();
    if phrase_findings.len() > MAX_REPLACED_LINES {
        out.extend(phrase_findings);
    }
    out.extend(duplicate_type_names(code()));
    out
}

fn is_code(path: &str) -> bool {
    let tests = ["tests/", "examples/"].iter().any(|folder| path.starts_with(folder));
    path.ends_with(".rs") && !tests && !path.contains("/tests/") && !path.ends_with("/tests.rs")
}

/// Returns `true` for files with texts that people read, and for code.
fn has_texts(path: &str) -> bool {
    let page = path.ends_with(".md") && path != "docs/glossary.md";
    page || is_panel(path) || path.ends_with(".rs") && !path.starts_with("xtask/src/tidy/")
}

fn is_panel(path: &str) -> bool {
    path.starts_with("ui/src/") && !path.ends_with("/bindings.ts")
}

/// Violations in the comments of Rust tests.
fn test_findings(contents: &BTreeMap<String, String>) -> Vec<String> {
    let mut comments = Comments::default();
    for (path, content) in contents.iter().filter(|(path, _)| path.ends_with(".rs")) {
        let product = if is_code(path) { without_tests(content) } else { "" };
        let tests = content.strip_prefix(product).unwrap_or_default();
        // Empty lines replace the product's code, so that the line numbers stay right.
        comments.add(path, &("\n".repeat(product.lines().count()) + tests));
    }
    comments.findings()
}

/// Violations in the comments of the panel.
fn panel_findings(contents: &BTreeMap<String, String>) -> Vec<String> {
    let mut comments = Comments::default();
    for (path, content) in contents.iter().filter(|(path, _)| is_panel(path)) {
        let lines: Vec<String> = content.lines().map(as_rust_comment).collect();
        comments.add(path, &lines.join("\n"));
    }
    comments.findings()
}

/// Rewrites a line of a doc comment of TypeScript or Svelte in the syntax of Rust.
fn as_rust_comment(line: &str) -> String {
    let marks = ["/** ", "* ", "<!-- @component "];
    let text = marks.iter().find_map(|mark| line.trim_start().strip_prefix(mark));
    text.map_or_else(|| line.to_owned(), |text| format!("/// {text}"))
}

fn without_tests(content: &str) -> &str {
    content.split("#[cfg(test)]\nmod tests {").next().unwrap_or(content)
}

/// Counts over the comments of all files.
#[derive(Debug, Default)]
struct Comments {
    /// Number of doc comments.
    openings: usize,
    /// Findings for the doc comments with a vague opening.
    vague: Vec<String>,
    words: usize,
    pronouns: usize,
}

impl Comments {
    fn add(&mut self, path: &str, content: &str) {
        let mut in_doc_comment = false;
        for (number, line) in (1..).zip(content.lines()) {
            let line = line.trim_start();
            let doc = line.strip_prefix("///").or_else(|| line.strip_prefix("//!"));
            let Some(text) = doc.or_else(|| line.strip_prefix("//")) else {
                in_doc_comment = false;
                continue;
            };
            let prose: String = text.split('`').step_by(2).collect();
            let words =
                || prose.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty());
            let is_one_of = |list: &[&str], word: &str| {
                list.iter().any(|entry| word.eq_ignore_ascii_case(entry))
            };
            self.words += words().count();
            self.pronouns += words().filter(|word| is_one_of(&PRONOUNS, word)).count();
            if doc.is_some() && !in_doc_comment {
                self.openings += 1;
                let opens_with_code = text.trim_start().starts_with(['`', '[']);
                if let Some(word) = words().next().filter(|_| !opens_with_code)
                    && is_one_of(&VAGUE_OPENINGS, word)
                {
                    self.vague.push(format!("{path}:{number}: opens with {word:?}"));
                }
            }
            in_doc_comment = doc.is_some();
        }
    }

    fn findings(&self) -> Vec<String> {
        let mut out = Vec::new();
        if self.vague.len() * 1_000 > self.openings * MAX_VAGUE_PER_MILLE {
            out.extend(self.vague.iter().cloned());
        }
        if self.pronouns * 1_000 > self.words * MAX_PRONOUNS_PER_MILLE {
            let pronouns = self.pronouns;
            let words = self.words;
            out.push(format!(
                "{pronouns} of {words} words in comments are pronouns: name the things"
            ));
        }
        out
    }
}

/// Public items of one file without a doc comment.
fn undocumented_items(path: &str, content: &str) -> Vec<String> {
    let mut out = Vec::new();
    let mut has_doc = false;
    for (number, line) in (1..).zip(content.lines()) {
        let line = line.trim();
        // `$(#[` in a macro forwards the doc comments of the macro's input.
        has_doc |= line.starts_with("///") || line.starts_with("$(#[");
        let word = line.strip_prefix("pub ").and_then(|rest| rest.split(' ').next());
        if !has_doc && word.is_some_and(|word| ITEM_KEYWORDS.contains(&word)) {
            out.push(format!("{path}:{number}: a public item needs a doc comment"));
        }
        has_doc &= !line.is_empty() && !line.ends_with(['{', '}', ';']);
    }
    out
}

/// Phrases of [`REPLACED_PHRASES`] in one file, with their lines.
fn replaced_phrases(path: &str, content: &str) -> Vec<String> {
    let mut out = Vec::new();
    for (number, line) in (1..).zip(content.lines()) {
        let line = line.to_lowercase();
        let words: Vec<&str> = line.split(|c: char| !c.is_alphanumeric()).collect();
        for phrase in REPLACED_PHRASES {
            let parts: Vec<&str> = phrase.split(' ').collect();
            if words.windows(parts.len()).any(|window| window == parts) {
                out.push(format!("{path}:{number}: {phrase:?} has a term in docs/glossary.md"));
            }
        }
    }
    out
}

/// Types that one crate defines under the same name in several modules.
fn duplicate_type_names<'c>(code: impl Iterator<Item = (&'c String, &'c String)>) -> Vec<String> {
    let mut types: BTreeMap<(&str, &str), Vec<&str>> = BTreeMap::new();
    for (path, content) in code {
        let Some((folder, _)) = path.split_once("/src/") else { continue };
        // The modules in a folder `windows` replace those of Unix, and define the same types.
        let folder = path.split_once("/windows/").map_or(folder, |(parent, _)| parent);
        for name in without_tests(content).lines().filter_map(defined_type_name) {
            types.entry((folder, name)).or_default().push(path);
        }
    }
    let is_shared = |name: &str| SHARED_NAMES.iter().any(|(shared_name, _)| *shared_name == name);
    let duplicates = types.iter().filter(|((_, name), paths)| paths.len() > 1 && !is_shared(name));
    duplicates
        .map(|((_, name), paths)| format!("{name} is defined in {}", paths.join(", ")))
        .collect()
}

/// Name of the type that a line at the top level of a module defines.
fn defined_type_name(line: &str) -> Option<&str> {
    let declaration = line.strip_prefix("pub").map_or(line, |rest| {
        rest.split_once(") ").filter(|_| rest.starts_with('(')).map_or(rest, |(_, rest)| rest)
    });
    let kinds = ["struct ", "enum ", "trait ", "type ", "union "];
    let rest =
        kinds.iter().find_map(|kind| declaration.trim_start_matches(' ').strip_prefix(kind))?;
    let is_top_level = !line.starts_with(' ');
    rest.split(|c: char| !c.is_alphanumeric() && c != '_').next().filter(|_| is_top_level)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(content: &str) -> BTreeMap<String, String> {
        BTreeMap::from([("a/src/b.rs".to_owned(), content.to_owned())])
    }

    #[test]
    fn vague_opening_is_found() {
        let violations = findings(&files("/// Whether a peer\n/// has a name.\nfn a() {}\n"));
        assert_eq!(violations, [r#"a/src/b.rs:1: opens with "Whether""#]);
        assert!(findings(&files("/// Returns a peer\n/// of a name.\nfn a() {}\n")).is_empty());
    }

    #[test]
    fn vague_opening_is_found_in_the_panel() {
        let source = "/**\n * Whether a peer\n * has a name.\n */\nlet a;\n".to_owned();
        let violations = findings(&BTreeMap::from([("ui/src/a.ts".to_owned(), source)]));
        assert_eq!(violations, [r#"ui/src/a.ts:2: opens with "Whether""#]);
    }

    #[test]
    fn rust_tests_are_checked_too() {
        let inner = files("#[cfg(test)]\nmod tests {\n    /// Whether a peer has a name.\n}\n");
        assert_eq!(findings(&inner), [r#"a/src/b.rs:3: opens with "Whether""#]);
        let outer = BTreeMap::from([("tests/a.rs".to_owned(), "fn begin_anew() {}\n".to_owned())]);
        assert_eq!(findings(&outer).len(), 1);
    }

    #[test]
    fn pronouns_are_counted() {
        assert_eq!(findings(&files("// Another takes it.\n")).len(), 1);
        assert!(findings(&files("// `it` takes the lease.\n")).is_empty());
    }

    #[test]
    fn public_item_without_docs_is_found() {
        let violations =
            findings(&files("/// Lease.\n#[derive(Debug)]\npub struct A;\npub fn b() {}\n"));
        assert_eq!(violations, ["a/src/b.rs:4: a public item needs a doc comment"]);
        assert!(findings(&files("/// Lease.\npub struct A {\n    pub b: u64,\n}\n")).is_empty());
    }

    #[test]
    fn replaced_phrase_is_found_in_texts_and_identifiers() {
        assert_eq!(replaced_phrases("a.rs", "fn begin_anew() {}\n").len(), 1);
        assert_eq!(replaced_phrases("a.rs", "const A: &str = \"not in sight\";\n").len(), 1);
        assert!(replaced_phrases("a.rs", "fn renewed() {}\n").is_empty());
    }

    #[test]
    fn type_that_is_defined_twice_is_found() {
        let mut contents = files("pub(crate) struct Lease;\n");
        assert!(findings(&contents).is_empty());
        contents.insert("a/src/c.rs".to_owned(), "enum Lease {}\n".to_owned());
        assert_eq!(findings(&contents), ["Lease is defined in a/src/b.rs, a/src/c.rs"]);
    }
}
