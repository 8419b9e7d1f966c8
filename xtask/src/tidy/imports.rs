//! Import rules between modules that crate boundaries do not enforce.

use std::collections::BTreeSet;

/// Names that files below `folder` must not use.
struct Rule {
    folder: &'static str,
    banned: &'static [&'static str],
}

/// Import rules:
/// - The event loop and the control interface reach networks and storage only through Covey's
///   crates.
/// - The window uses only the control interface.
/// - The simulation uses no real time.
/// - The cluster tests use no internals of the node.
const RULES: &[Rule] = &[
    Rule { folder: "node-core/node/src/driver", banned: &["libp2p", "sqlx"] },
    Rule { folder: "node-core/node/src/control", banned: &["covey_net", "libp2p", "sqlx"] },
    Rule { folder: "node-core/node/src/endpoints", banned: &["covey_net", "libp2p", "sqlx"] },
    Rule {
        folder: "src-tauri/src",
        banned: &[
            "covey_types",
            "covey_cluster_logic",
            "covey_node_logic",
            "libp2p",
            "sqlx",
            "tokio::sync",
        ],
    },
    Rule { folder: "tests/simulator", banned: &["tokio::", "SystemTime::now", "Instant::now"] },
    Rule { folder: "tests/simulation", banned: &["tokio::", "SystemTime::now", "Instant::now"] },
    Rule {
        folder: "tests/cluster",
        banned: &["covey_node_logic::Node", "covey_node::driver", "covey_node::start"],
    },
];

/// Violations of the import rules in one file.
pub(super) fn findings(path: &str, content: &str) -> Vec<String> {
    let mut out = Vec::new();
    let rules = RULES.iter().filter(|rule| path.ends_with(".rs") && covers(rule.folder, path));
    for rule in rules {
        // A `use` declaration may split a path into groups, so its expanded paths are searched in
        // addition to the lines of code.
        let code = (1..)
            .zip(content.lines())
            .map(|(number, line)| (number, strip_comment(line).to_owned()));
        let banned_uses: BTreeSet<(usize, &str)> = code
            .chain(imports(content))
            .flat_map(|(number, text)| {
                let banned = rule.banned.iter().filter(move |name| text.contains(**name));
                banned.map(move |name| (number, *name))
            })
            .collect();
        let folder = rule.folder;
        let violations = banned_uses.into_iter();
        out.extend(
            violations
                .map(|(number, name)| format!("{path}:{number}: {folder} does not know {name}")),
        );
    }
    out
}

fn strip_comment(line: &str) -> &str {
    line.split("//").next().unwrap_or(line)
}

/// Every path that a `use` declaration imports, with groups expanded, and its line. Each path ends
/// with `::`, so an imported module matches too.
pub(super) fn imports(content: &str) -> Vec<(usize, String)> {
    let mut out = Vec::new();
    let mut words = (1..).zip(content.lines()).flat_map(|(number, line)| {
        tokenize(strip_comment(line)).into_iter().map(move |word| (number, word))
    });
    let mut previous_word = ";";
    while let Some((_, word)) = words.next() {
        // The `use<…>` bound of a type is no declaration; it never stands at the start of an item.
        let starts_item = matches!(previous_word, ";" | "{" | "}" | "]" | ")" | "pub");
        if word == "use" && starts_item {
            expand_use_tree("", &mut words, &mut out);
            previous_word = ";";
        } else {
            previous_word = word;
        }
    }
    out
}

/// Returns every path in the code that contains `::`, with its line number. For a group of imports,
/// only the prefix before the brace is returned.
pub(super) fn paths_in_code(content: &str) -> Vec<(usize, String)> {
    let lines = (1..).zip(content.lines());
    let words = lines.flat_map(|(number, line)| {
        tokenize(strip_comment(line)).into_iter().map(move |word| (number, word))
    });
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
fn tokenize(mut line: &str) -> Vec<&str> {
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

/// Expands one `use` tree into `out`, with `prefix` before each path. Returns the token that ended
/// the tree: a comma, a brace or a semicolon.
fn expand_use_tree<'c>(
    prefix: &str,
    words: &mut impl Iterator<Item = (usize, &'c str)>,
    out: &mut Vec<(usize, String)>,
) -> &'c str {
    let mut path = prefix.to_owned();
    let mut is_group = false;
    while let Some((number, word)) = words.next() {
        match word {
            "{" => {
                is_group = true;
                while expand_use_tree(&path, words, out) == "," {}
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
        let content = "//! A.\npub(crate) use {\n    clock,\n    covey_node_logic::{net::{self as disk, Row}, Node}, // sqlx::\n    wire::{a::{b}, c},\n};\n";

        let violations = findings("tests/cluster/agent.rs", content);

        assert_eq!(
            violations,
            ["tests/cluster/agent.rs:4: tests/cluster does not know covey_node_logic::Node"]
        );
    }

    #[test]
    fn import_groups_are_expanded() {
        let content =
            "use {a::b, c};\nuse d::{self, e::{f, g as h}, i::*};\nfn x() -> impl use<'a> T {}\n";

        let paths: Vec<String> = imports(content).into_iter().map(|(_, path)| path).collect();

        assert_eq!(paths, ["a::b::", "c::", "d::self::", "d::e::f::", "d::e::g::", "d::i::*::"]);
    }
}
