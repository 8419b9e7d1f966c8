//! Detects edits to an agent that would leave a service with an empty mount instead of its files.
//!
//! Only the computer with the mounted folders can tell whether they have files, so it is asked
//! whenever an edit changes the mounts of an agent.

use covey_types::agent::AgentSpec;

use crate::{NodeHandle, data_folders::mounts::MountsQuery};

/// Checks whether changing an agent to `spec` would cut a service off from a folder with its files.
/// If so, returns a message that names the folder and the remedy.
///
/// If the computer does not respond, the edit is allowed: the computer may be lost, and the edit
/// may be the only way to run the agent again.
pub async fn abandoned_folder(handle: &NodeHandle, spec: &AgentSpec) -> Option<String> {
    let query = MountsQuery::new(spec)?;

    let name = spec.name.clone();
    let found = handle
        .read(move |node| {
            let current = node.spec(&name)?;
            let host = match node.running_instance(current) {
                Some((_, host)) => Some(host),
                None => node.preferred_node(&name),
            };
            Some((MountsQuery::new(current)?, host))
        })
        .await;

    let Ok(Some((current_query, host))) = found else {
        return None;
    };
    // A query lists the agent's mounts, so equal queries mean that the edit changes no mount.
    if current_query == query {
        return None;
    }

    handle
        .parts
        .rpc
        .query(host.unwrap_or(handle.id()), &query)
        .await
        .flatten()
}
