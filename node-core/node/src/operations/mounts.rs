//! Refusal of edits after which a service would find a mount empty.
//!
//! Only the computer with the mounted folders can tell whether they have files, so it is asked
//! whenever an edit changes the mounts of an agent.

use covey_types::agent::AgentSpec;

use crate::{NodeHandle, work::mounts::MountsQuery};

/// Describes a mounted folder whose files a service would no longer find after an edit to `spec`,
/// with the remedy.
///
/// If the computer does not respond, the edit is allowed: the computer may be lost, and the edit
/// may be the only way to run the agent again.
pub(crate) async fn abandoned_folder(handle: &NodeHandle, spec: &AgentSpec) -> Option<String> {
    let query = MountsQuery::new(spec)?;

    let name = spec.name.clone();
    let found = handle
        .read(move |node| {
            let present = node.spec(&name)?;
            let home = match node.running_instance(present) {
                Some((_, host)) => Some(host),
                None => node.preferred_node(&name),
            };
            Some((MountsQuery::new(present)?, home))
        })
        .await;

    let Ok(Some((present, home))) = found else { return None };
    if present == query {
        return None;
    }

    handle.parts.rpc.query(home.unwrap_or(handle.id()), &query).await.flatten()
}
