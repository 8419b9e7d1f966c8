//! Kind and traffic of an agent, as text.

use covey_core::node::AgentView;
use covey_node::control::to_json;

/// Returns the name of the agent's kind.
pub(super) fn kind(agent: &AgentView) -> String {
    to_json(&agent.kind).as_str().unwrap_or_default().to_owned()
}

/// Returns the measured figures with their units, the most specific first.
pub(super) fn figures(agent: &AgentView) -> Vec<String> {
    let traffic = agent.traffic.unwrap_or_default();
    let figures = [
        (traffic.tokens_per_s, "token", "/s"),
        (traffic.tools, "tool", ""),
        (traffic.requests_per_min, "request", "/min"),
        (traffic.errors_per_min, "error", "/min"),
        (traffic.connections, "connection", ""),
    ];
    let format = |(count, noun, period): (Option<u32>, &str, &str)| {
        let count = count?;
        let ending = if count == 1 { "" } else { "s" };
        Some(format!("{count} {noun}{ending}{period}"))
    };
    figures.into_iter().filter_map(format).collect()
}

/// Returns a sentence with all figures; `None` for an agent that is not a service.
pub(super) fn line(agent: &AgentView) -> Option<String> {
    agent.traffic.map(|_| format!("Traffic of {}: {}.", agent.id, figures(agent).join(", ")))
}
