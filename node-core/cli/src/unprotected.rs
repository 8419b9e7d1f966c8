//! Sentences about the places of agents that no snapshot includes.

use covey_core::node::AgentView;
use covey_node::control::ListAgents;
use covey_types::{Name, agent::UnprotectedPlace};

use crate::{CliResult, client::Client, out::Out};

/// Names the unprotected places of the agent `name`; `None` if it has none.
pub(crate) fn sentence(name: &Name, places: &[UnprotectedPlace]) -> Option<String> {
    let places = UnprotectedPlace::list(places)?;
    Some(format!(
        "{name} has no snapshots of {places}: Covey doesn't copy, export or roll back these files."
    ))
}

/// Tells people about the unprotected places of the agent `name`, or of all agents.
pub(crate) async fn print(client: &Client, out: &Out, name: Option<&Name>) -> CliResult<()> {
    if out.json {
        return Ok(());
    }

    let mut lines = Vec::new();
    for AgentView { id, replica_of, unprotected, .. } in client.request(&ListAgents {}).await? {
        let base = replica_of.as_ref().unwrap_or(&id);
        if name.is_none_or(|name| name == base || *name == id) {
            lines.extend(sentence(base, &unprotected));
        }
    }
    lines.dedup();
    lines.iter().for_each(|line| out.line(line));
    Ok(())
}
