//! Dependencies that the crates of `node-core` must not have.

/// Folder of each crate, with prefixes of the names that it must not depend on. The rules also
/// apply to the dependencies of tests.
const RULES: &[(&str, &[&str])] = &[
    ("os", &["covey-cluster-logic", "covey-node-logic"]),
    ("net", &["covey-database", "covey-raft", "covey-runner", "covey-blobs", "covey-restic"]),
    ("database", &["covey-net", "covey-raft", "covey-runner", "covey-blobs", "covey-restic"]),
    ("raft", &["covey-net", "covey-database", "covey-runner", "covey-blobs", "covey-restic"]),
    ("blobs", &["covey-net", "covey-database", "covey-raft", "covey-runner", "covey-restic"]),
    ("runner", &["covey-net", "covey-database", "covey-raft", "covey-restic"]),
    ("import", &["covey-node-logic", "covey-runner"]),
    (
        "restic",
        &["covey-net", "covey-database", "covey-raft", "covey-runner", "covey-blobs", "covey-node"],
    ),
    (
        "acme",
        &["covey-net", "covey-database", "covey-raft", "covey-runner", "covey-blobs", "covey-node"],
    ),
    // Code that runs as root can be audited without the rest of Covey.
    ("vip", &["covey-"]),
    ("node", &["libp2p", "sqlx", "openraft", "rustic_core", "russh", "object_store", "covey-acme"]),
];

/// Returns the banned dependencies in a manifest; nothing for other files.
pub(super) fn findings(path: &str, content: &str) -> Vec<String> {
    let rule = RULES
        .iter()
        .find(|(folder, _)| path == format!("node-core/{folder}/Cargo.toml"));
    let Some((folder, banned)) = rule else {
        return Vec::new();
    };

    let mut findings = Vec::new();
    for (number, line) in (1..).zip(content.lines()) {
        // A dependency is a key, or the name of a table such as `[dependencies.sqlx]`.
        let key = line.split_once("dependencies.").map_or(line, |(_, name)| name);
        // This dev-dependency has no code.
        if key.starts_with("covey-same-features") {
            continue;
        }

        if let Some(name) = banned.iter().find(|name| key.starts_with(**name)) {
            findings.push(format!("{path}:{number}: covey-{folder} must not depend on {name}"));
        }
    }

    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runner_may_depend_on_blobs_but_not_on_its_other_neighbours() {
        let manifest =
            "[dependencies]\ncovey-blobs = {}\ncovey-net = {}\n[dependencies.covey-raft]\n";

        assert_eq!(
            findings("node-core/runner/Cargo.toml", manifest),
            [
                "node-core/runner/Cargo.toml:3: covey-runner must not depend on covey-net",
                "node-core/runner/Cargo.toml:4: covey-runner must not depend on covey-raft",
            ]
        );
    }
}
