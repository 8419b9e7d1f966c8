//! Explains the failure of an agent with its last lines of output.
//!
//! The status of an agent has only the reason. The lines come from its log, which not every member
//! may read.

use covey_node::control::AgentLogs;
use covey_node_logic::node::AgentView;
use covey_types::{Name, agent::AgentExit};

use crate::{client::Client, text};

/// Returns what an agent wrote before its latest failure; nothing if its log cannot be read.
pub(crate) async fn read(client: &Client, name: &Name) -> Vec<String> {
    let page = client.request(&AgentLogs::of_last_failure(name.clone())).await;
    let lines = page.map(|page| page.lines).unwrap_or_default();
    lines.into_iter().map(|line| line.text).collect()
}

/// Explains why an agent is in `state`; see [`text::describe_exit`].
pub(crate) async fn describe_exit(client: &Client, agent: &AgentView, state: &str) -> String {
    let mut exit = agent.last_exit.clone();
    if let Some(exit) = &mut exit {
        exit.tail = read(client, &agent.id).await;
    }
    text::describe_exit(&agent.id, state, exit.as_ref())
}

/// Appends the line that explains the latest failure of an agent to `reason`.
pub(crate) async fn explain(client: &Client, name: &Name, reason: &str) -> String {
    match AgentExit::error_line(&read(client, name).await) {
        Some(line) => format!("{reason}: {line}"),
        None => reason.to_owned(),
    }
}
