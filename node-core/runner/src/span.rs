//! The span that names an agent in the node's log.

use covey_types::Name;
use tracing::Span;

/// Returns the span for work on behalf of an agent. Its lines begin with `agent{name=…}`.
#[must_use]
pub fn agent_span(name: &Name) -> Span {
    // A span of a lower level would be missing from a log that has only warnings or errors.
    tracing::error_span!(parent: None, "agent", %name)
}
