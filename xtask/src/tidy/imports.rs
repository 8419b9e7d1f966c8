//! Import rules between modules that crate boundaries do not enforce.

use std::collections::BTreeSet;

/// Names that files below `folder` must not use.
struct Rule {
    folder: &'static str,
    banned: &'static [&'static str],
}

/// The event loop and the control interface use networks and storage through their crates, the window
/// uses the control interface, the simulation no real time, the cluster tests no internals.
const RULES: &[Rule] = &[
    Rule { folder: "node-core/node/src/driver", banned: &["libp2p", "sqlx"] },
    Rule { folder: "node-core/node/src/control", banned: &["covey_net", "libp2p", "sqlx"] },
    Rule {
        folder: "src-tauri/src",
        banned: &["covey_types", "covey_state", "covey_core", "libp2p", "sqlx", "tokio::sync"],
    },
    Rule { folder: "tests/support", banned: &["tokio::", "SystemTime::now", "Instant::now"] },
    Rule { folder: "tests/simulation", banned: &["tokio::", "SystemTime::now", "Instant::now"] },
    Rule { folder: "tests/cluster", banned: &["covey_core::node"] },
];

/// Violations of the import rules in one file.
pub(super) fn findings(path: &str, content: &str) -> Vec<String> {
    let mut out = Vec::new();
    let rules = RULES.iter().filter(|rule| path.ends_with(".rs") && covers(rule.folder, path));
    for rule in rules {
        // Imports may split a path into groups; other code names the path in one piece.
        let code = (1..).zip(content.lines()).map(|(number, line)| (number, code(line).to_owned()));
        let named: BTreeSet<(usize, &str)> = code
            .chain(imports(content))
            .flat_map(|(number, text)| {
                let banned = rule.banned.iter().filter(move |name| text.contains(**name));
                banned.map(move |name| (number, *name))
            })
            .collect();
        let folder = rule.folder;
        let found = named.into_iter();
        out.extend(
            found.map(|(number, name)| format!("{path}:{number}: {folder} does not know {name}")),
        );
    }
    out
}

fn code(line: &str) -> &str {
    line.split("//").next().unwrap_or(line)
}

/// Every path that a `use` declaration imports, with groups expanded, and its line. Each path ends
/// with `::`, so an imported module matches too.
pub(super) fn imports(content: &str) -> Vec<(usize, String)> {
    let mut out = Vec::new();
    let mut words = (1..)
        .zip(content.lines())
        .flat_map(|(number, line)| split(code(line)).into_iter().map(move |word| (number, word)));
    let mut before = ";";
    while let Some((_, word)) = words.next() {
        // `use<…>` of a type follows other tokens.
        let begins = matches!(before, ";" | "{" | "}" | "]" | ")" | "pub");
        if word == "use" && begins {
            written_out("", &mut words, &mut out);
            before = ";";
        } else {
            before = word;
        }
    }
    out
}

/// Every path with several parts in the code, and its line. A group of imports ends its path.
pub(super) fn paths_in_code(content: &str) -> Vec<(usize, String)> {
    let lines = (1..).zip(content.lines());
    let words = lines
        .flat_map(|(number, line)| split(code(line)).into_iter().map(move |word| (number, word)));
    words
        .filter(|(_, word)| word.contains("::"))
        .map(|(number, word)| (number, word.to_owned()))
        .collect()
}

/// Returns the text of a file before its inner tests.
pub(super) fn without_tests(content: &str) -> &str {
    content.split("#[cfg(test)]\nmod tests {").next().unwrap_or(content)
}

/// Returns `true` for the path of a module `tests`, and of the files below one.
pub(super) fn is_test(path: &str) -> bool {
    path.split(['/', '.']).any(|part| part == "tests")
}

/// Splits a line into paths, colons included, and single characters.
fn split(mut line: &str) -> Vec<&str> {
    let is_path = |c: char| c.is_alphanumeric() || matches!(c, '_' | ':' | '*' | '#');
    let mut words = Vec::new();
    while let Some(first) = line.trim_start().chars().next() {
        line = line.trim_start();
        let end = if is_path(first) { line.find(|c| !is_path(c)) } else { Some(first.len_utf8()) };
        let (word, rest) = line.split_at(end.unwrap_or(line.len()));
        words.push(word);
        line = rest;
    }
    words
}

/// Expands one tree of imports below `above`. Returns the token that ended the tree: a comma, a
/// brace or a semicolon.
fn written_out<'c>(
    above: &str,
    words: &mut impl Iterator<Item = (usize, &'c str)>,
    out: &mut Vec<(usize, String)>,
) -> &'c str {
    let mut path = above.to_owned();
    let mut is_group = false;
    while let Some((number, word)) = words.next() {
        match word {
            "{" => {
                is_group = true;
                while written_out(&path, words, out) == "," {}
            }
            "," | "}" | ";" => return word,
            "as" => drop(words.next()),
            part if !is_group => {
                path.push_str(part);
                if !part.ends_with("::") {
                    out.push((number, format!("{path}::")));
                }
            }
            _ => {}
        }
    }
    ";"
}

/// Returns `true` for files in the folder and for the module file beside it.
fn covers(folder: &str, path: &str) -> bool {
    path.strip_prefix(folder).is_some_and(|rest| rest.starts_with('/') || rest == ".rs")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forbidden_import_is_found() {
        let content = "//! A.\nuse covey_net::Net;\n// sqlx::query\n";

        assert_eq!(findings("node-core/node/src/control/agent.rs", content).len(), 1);
        assert_eq!(findings("node-core/node/src/control.rs", content).len(), 1);
        assert!(findings("node-core/node/src/driver/io.rs", content).is_empty());
        assert!(findings("node-core/node/src/controls.rs", content).is_empty());
    }

    #[test]
    fn import_in_a_group_is_found_on_its_line() {
        let content = "//! A.\npub(crate) use {\n    clock,\n    covey_core::{net::{self as disk, Row}, node}, // sqlx::\n    wire::{a::{b}, c},\n};\n";

        let found = findings("tests/cluster/agent.rs", content);

        assert_eq!(
            found,
            ["tests/cluster/agent.rs:4: tests/cluster does not know covey_core::node"]
        );
    }

    #[test]
    fn imports_are_written_out() {
        let content =
            "use {a::b, c};\nuse d::{self, e::{f, g as h}, i::*};\nfn x() -> impl use<'a> T {}\n";

        let paths: Vec<String> = imports(content).into_iter().map(|(_, path)| path).collect();

        assert_eq!(paths, ["a::b::", "c::", "d::self::", "d::e::f::", "d::e::g::", "d::i::*::"]);
    }
}
