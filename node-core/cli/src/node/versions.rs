//! Finds the members that run an older version of Covey, for a hint below the table of nodes.

use covey_node_logic::node::NodeView;

/// Returns a line that names the members with an older version; `None` without such members.
pub(super) fn behind_line(nodes: &[NodeView]) -> Option<String> {
    let members: Vec<_> = nodes.iter().map(|node| (&*node.name, &*node.version)).collect();
    describe_behind(&members)
}

/// Does the work of `behind_line` on `(name, version)` pairs. A member whose version is unknown has
/// an empty string, and is not listed.
fn describe_behind(members: &[(&str, &str)]) -> Option<String> {
    let (_, newest) = members.iter().max_by_key(|(_, version)| numbers(version))?;
    let behind: Vec<String> = members
        .iter()
        .filter(|(_, version)| !version.is_empty() && numbers(version) < numbers(newest))
        .map(|(name, version)| format!("{name} ({version})"))
        .collect();
    if behind.is_empty() {
        return None;
    }

    Some(format!("Behind version {newest}: {}. Update one computer at a time.", behind.join(", ")))
}

/// Splits a version into its numbers, so that `0.10` compares as newer than `0.9`.
fn numbers(version: &str) -> Vec<u64> {
    version.split('.').map_while(|part| part.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_compare_by_number_and_unknown_is_not_behind() {
        let members = [("attic", "0.9.0"), ("studio", "0.10.0"), ("off", "")];

        let line = describe_behind(&members).unwrap();

        assert!(line.starts_with("Behind version 0.10.0: attic (0.9.0). "), "{line}");
        assert_eq!(describe_behind(&members[1..]), None);
    }
}
