//! Import rules between modules that crate boundaries do not enforce.
//!
//! The module also has the small reader of `use` declarations and paths that `cycles` and `spawns`
//! share. It splits the source text into tokens, and does not parse Rust.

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
        banned: &[
            "covey_node_logic::Node",
            "covey_node::driver",
            "covey_node::start",
            "covey_extensions",
        ],
    },
];

/// Violations of the import rules in one file.
pub(super) fn findings(path: &str, content: &str) -> Vec<String> {
    if !path.ends_with(".rs") {
        return Vec::new();
    }

    let mut out = Vec::new();
    for Rule { folder, banned } in RULES {
        if !covers(folder, path) {
            continue;
        }

        for (number, name) in banned_uses(content, banned) {
            out.push(format!("{path}:{number}: {folder} does not know {name}"));
        }
    }

    out
}

/// Returns each use of a `banned` name in `content`, with its line number.
fn banned_uses(content: &str, banned: &[&'static str]) -> BTreeSet<(usize, &'static str)> {
    // A `use` declaration may split a path into groups, so its expanded paths are searched in
    // addition to the lines of code.
    let mut texts = imports(content);
    for (number, line) in (1..).zip(content.lines()) {
        texts.push((number, strip_comment(line).to_owned()));
    }

    let mut uses = BTreeSet::new();
    for (number, text) in texts {
        for &name in banned {
            if text.contains(name) {
                uses.insert((number, name));
            }
        }
    }

    uses
}

fn strip_comment(line: &str) -> &str {
    line.split("//").next().unwrap_or(line)
}

/// Every path that a `use` declaration imports, with groups expanded, and its line. Each path ends
/// with `::`, so an imported module matches too.
pub(super) fn imports(content: &str) -> Vec<(usize, String)> {
    let mut out = Vec::new();
    let mut words = numbered_tokens(content).into_iter();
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
    numbered_tokens(content)
        .into_iter()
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

/// Returns the tokens of a file outside its comments, each with its line number.
fn numbered_tokens(content: &str) -> Vec<(usize, &str)> {
    let mut tokens = Vec::new();
    for (number, line) in (1..).zip(content.lines()) {
        for word in tokenize(strip_comment(line)) {
            tokens.push((number, word));
        }
    }

    tokens
}

/// Splits a line into paths, colons included, and single characters.
fn tokenize(line: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut rest = line.trim_start();

    while let Some(first) = rest.chars().next() {
        let length = if is_path_char(first) {
            rest.find(|c| !is_path_char(c)).unwrap_or(rest.len())
        } else {
            first.len_utf8()
        };

        let (word, after) = rest.split_at(length);
        words.push(word);
        rest = after.trim_start();
    }

    words
}

fn is_path_char(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | ':' | '*' | '#')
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
                // Expand the members of the group up to its closing brace.
                while expand_use_tree(&path, words, out) == "," {}
            }
            "," | "}" | ";" => return word,
            "as" => {
                // Skip the alias, which is not part of the path.
                words.next();
            }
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
    path.strip_prefix(folder)
        .is_some_and(|rest| rest.starts_with('/') || rest == ".rs")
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
