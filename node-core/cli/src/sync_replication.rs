//! Prints the state of synchronous replication, and the writes that it does not cover.

use std::collections::BTreeSet;

use covey_node::control::{ListAgents, ListData};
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
/// status, for all agents that have the option.
pub(crate) async fn print(client: &Client, out: &Out, name: Option<&Name>) -> CliResult<()> {
    if out.json {
        return Ok(());
    }

    let mut agents = client.request(&ListAgents {}).await?;
    agents.retain(|agent| agent.replication.is_some());

    // Every state is replicated, so a line for each would bury the rest. A program's token may not
    // list the data, and then gets those lines.
    if name.is_none()
        && !agents.is_empty()
        && let Ok(histories) = client.request(&ListData {}).await
    {
        let states = histories.into_iter().filter(|data| data.holds_state);
        let states: BTreeSet<Name> = states.map(|data| data.name).collect();
        agents.retain(|agent| !states.contains(&agent.id));
    }

    for AgentView { id, replica_of, replication, .. } in agents {
        let Some(SyncReplicationView { text, uncovered, .. }) = replication else {
            continue;
        };

        let is_named = name.is_some_and(|name| *name == id || replica_of.as_ref() == Some(name));
        if is_named || name.is_none() {
            out.line(&format!("Synchronous replication of {id}: {text}"));
        }
        if is_named && !uncovered.is_empty() {
            out.line(&format!("Not covered: {}.", uncovered.join("; ")));
        }
    }

    Ok(())
}
