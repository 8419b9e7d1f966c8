//! Prints the state of synchronous replication, and the writes that it does not cover.

use covey_node::control::ListAgents;
use covey_node_logic::node::{AgentView, SyncReplicationView};
use covey_types::Name;

use crate::{CliResult, client::Client, out::Out};

/// Prints the replication of the agent `name` and its replicas. Without a name, prints only the
/// state, for all agents that have the option.
pub(crate) async fn print(client: &Client, out: &Out, name: Option<&Name>) -> CliResult<()> {
    if out.json {
        return Ok(());
    }

    for AgentView { id, replica_of, replication, .. } in client.request(&ListAgents {}).await? {
        let Some(SyncReplicationView { text, uncovered, .. }) = replication else {
            continue;
        };

        let is_named = name.is_some_and(|name| *name == id || replica_of.as_ref() == Some(name));
        if is_named || name.is_none() {
            out.line(&format!("Synchronous replication of {id}: {text}"));
        }
        if is_named {
            out.line(&format!("Not covered: {}.", uncovered.join("; ")));
        }
    }

    Ok(())
}
