//! Prints the state of synchronous replication, and the writes that it does not cover.

use covey_node::control::ListAgents;
use covey_node_logic::node::{AgentView, SyncReplicationView};
use covey_types::{Name, agent::AgentSpec};

use crate::{CliError, CliResult, client::Client, out::Out};

/// Asks before the option is switched as in `spec` while one of its `instances` has no computer,
/// because the option decides from which data that instance may start.
pub(crate) fn confirm_switch(
    out: &Out,
    spec: &AgentSpec,
    instances: &[AgentView],
) -> CliResult<()> {
    if !instances.iter().any(|agent| agent.should_run && agent.node.is_none()) {
        return Ok(());
    }

    let name = &spec.name;
    let effect = if spec.is_synchronous() {
        "If its computer is offline, it will wait for that computer instead of failing over"
    } else {
        "It may start without confirmed writes that only an offline computer has"
    };
    if out.confirm(&format!("{name} is not running. {effect}. Continue?")) {
        Ok(())
    } else {
        Err(CliError::Failed(format!("{name} is unchanged")))
    }
}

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
