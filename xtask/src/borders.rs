//! Crates that a package must not link, not even through another crate.
//!
//! The stage `borders` of `lint` asks cargo for the whole tree of each package. The rules for
//! direct dependencies need only the manifests, and are in `tidy/crates.rs`.

use std::collections::BTreeSet;

use crate::shell::{Failure, cargo, print_line};

/// Packages with their banned dependencies. A name that ends with `*` is a prefix.
const RULES: &[(&str, &[&str])] = &[
    ("covey-node-logic", IMPURE),
    // Authors of agents compile this crate, and must not compile the node with it.
    ("covey-agent", &["covey*"]),
    ("covey-api", PARTS_OF_A_NODE),
    ("covey-desktop", PARTS_OF_A_NODE),
    // These large libraries belong to extensions, and the node compiles without waiting for them.
    ("covey-node", &["rustic*", "russh*", "object_store", "instant-acme", "dns-update"]),
];

/// Forbidden dependencies of a client, which an edit of the node must not compile again.
const PARTS_OF_A_NODE: &[&str] =
    &["covey-node", "covey-raft", "covey-net", "covey-database", "covey-runner"];

/// Forbidden dependencies of the logic: crates that perform I/O.
const IMPURE: &[&str] = &[
    "tokio",
    "libp2p",
    "sqlx-core",
    "mio",
    "socket2",
    "async-std",
    "smol",
    "rustix",
    "libc",
    "rand",
    "getrandom",
    "wasmtime",
];

/// Checks every rule.
pub(crate) fn check() -> Result<(), Failure> {
    let mut lines = Vec::new();
    for (package, banned) in RULES {
        let call = cargo().words("tree -e normal --prefix none -p").arg(package);
        print_line(&format!("  $ {}", call.line()));

        for name in banned_in(&call.read()?, banned) {
            lines.push(format!(
                "{package} depends on {name}; see `cargo tree -p {package} -i {name}`"
            ));
        }
    }

    if lines.is_empty() {
        Ok(())
    } else {
        Err(Failure::Findings { check: "borders", lines })
    }
}

/// Returns the `banned` crates in the output of `cargo tree`.
fn banned_in<'a>(tree: &'a str, banned: &[&str]) -> BTreeSet<&'a str> {
    // The first line is the package itself.
    tree.lines()
        .skip(1)
        .filter_map(|line| line.split(' ').next())
        .filter(|name| banned.iter().any(|pattern| is_match(pattern, name)))
        .collect()
}

fn is_match(pattern: &str, name: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some(prefix) => name.starts_with(prefix),
        None => name == pattern,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ban_matches_a_whole_name_unless_it_ends_with_a_star() {
        let tree = "russh v1\ncovey-node-logic v0.1.0\ncovey-node v0.1.0\nrussh-sftp v2.0.0 (*)\n";

        let found = banned_in(tree, &["covey-node", "russh*"]);

        assert_eq!(found, BTreeSet::from(["covey-node", "russh-sftp"]));
    }
}
