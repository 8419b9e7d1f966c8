//! JSON-RPC 2.0 between nodes and agents: described and reserved methods, and error codes.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Method that an agent offers to its callers, as the agent describes it when it starts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MethodDescription {
    pub name: String,
    /// Explanation for people; may be empty.
    pub description: String,
    /// JSON Schema of the parameters; empty if unknown. It stays text, so that its properties keep
    /// their order.
    pub params: String,
}

/// Returns `true` if only nodes may send `method` to agents: a caller with access to such a method
/// could impersonate a node.
#[must_use]
pub fn is_reserved(method: &str) -> bool {
    const METHODS: [&str; 2] = ["initialize", "shutdown"];
    const NAMESPACES: [&str; 5] = ["covey/", "topic.", "session.", "auction.", "event."];
    METHODS.contains(&method) || NAMESPACES.iter().any(|namespace| method.starts_with(namespace))
}

/// Returns `true` if `code` reports a mistake of the caller: invalid JSON, invalid request, unknown
/// method or invalid parameters. Such an error is no failure of the agent.
#[must_use]
pub fn is_callers_mistake(code: i64) -> bool {
    matches!(code, -32_700 | -32_602..=-32_600)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn methods_of_nodes_are_reserved() {
        for method in ["initialize", "covey/snapshot", "topic.message", "event.message"] {
            assert!(is_reserved(method), "{method}");
        }
        assert!(!is_reserved("topics") && !is_reserved("echo"));
    }

    #[test]
    fn only_request_errors_count_as_mistakes_of_the_caller() {
        assert!(
            [-32_700, -32_600, -32_601, -32_602]
                .into_iter()
                .all(is_callers_mistake)
        );
        assert!(![-32_603, -32_599, -32_000, 1].into_iter().any(is_callers_mistake));
    }
}
