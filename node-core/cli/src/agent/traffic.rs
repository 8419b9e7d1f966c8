//! Kind and traffic of an agent, as text for `covey ls` and `covey show`.
//!
//! Traffic is counted by the gateways of the nodes. The figures are *partial* if clients can also
//! reach the agent's ports directly.

use covey_node::control::to_json;
use covey_node_logic::node::{AgentTraffic, AgentView};
use covey_types::agent::Runtime;

/// Returns the name of the agent's kind.
pub(super) fn kind(agent: &AgentView) -> String {
    if matches!(&agent.runtime, Runtime::Project(project) if !project.standalone) {
        return "stack".to_owned();
    }
    to_json(&agent.kind).as_str().unwrap_or_default().to_owned()
}

/// Returns the figures with their units, the most specific first.
fn format_figures(traffic: AgentTraffic) -> Vec<String> {
    let figures = [
        (traffic.tokens_per_s, "token", "/s"),
        (traffic.tools, "tool", ""),
        (traffic.requests_per_min, "request", "/min"),
        (traffic.errors_per_min, "error", "/min"),
        (traffic.connections, "connection", ""),
    ];

    let mut texts = Vec::new();
    for (count, noun, period) in figures {
        let Some(count) = count else { continue };
        let ending = if count == 1 { "" } else { "s" };
        texts.push(format!("{count} {noun}{ending}{period}"));
    }
    texts
}

/// Returns a sentence with all figures; `None` if the agent's traffic is not measured.
pub(super) fn line(agent: &AgentView) -> Option<String> {
    let traffic = agent.traffic?;
    let scope = partial_remark(traffic);
    Some(format!("Traffic of {}{scope}: {}.", agent.id, format_figures(traffic).join(", ")))
}

/// Returns a sentence with the sums over the replicas of a service; `None` for a single agent.
pub(super) fn total_line(replicas: &[AgentView]) -> Option<String> {
    if replicas.len() < 2 {
        return None;
    }

    let service = replicas.first()?.replica_of.as_ref()?;
    let total = replicas.iter().filter_map(|replica| replica.traffic).reduce(add)?;
    let scope = partial_remark(total);
    Some(format!("Traffic of {service} in total{scope}: {}.", format_figures(total).join(", ")))
}

/// Returns a remark that direct clients are not counted; empty if the figures are complete.
fn partial_remark(traffic: AgentTraffic) -> &'static str {
    if traffic.is_partial {
        ", without direct clients of its ports"
    } else {
        ""
    }
}

fn add(first: AgentTraffic, second: AgentTraffic) -> AgentTraffic {
    AgentTraffic {
        requests_per_min: sum(first.requests_per_min, second.requests_per_min),
        errors_per_min: sum(first.errors_per_min, second.errors_per_min),
        connections: sum(first.connections, second.connections),
        tokens_per_s: sum(first.tokens_per_s, second.tokens_per_s),
        // Replicas have the same tools.
        tools: first.tools.max(second.tools),
        is_partial: first.is_partial || second.is_partial,
    }
}

/// Adds two figures; `None` only if neither was measured.
fn sum(first: Option<u32>, second: Option<u32>) -> Option<u32> {
    match (first, second) {
        (Some(first), Some(second)) => Some(first.saturating_add(second)),
        _ => first.or(second),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replicas_add_their_requests_but_not_their_tools() {
        let replica =
            AgentTraffic { requests_per_min: Some(7), tools: Some(3), ..AgentTraffic::default() };

        assert_eq!(format_figures(add(replica, replica)), ["3 tools", "14 requests/min"]);
    }
}
