//! Refusal of edits after which a service would find a mount empty.

use covey_node_logic::Node;
use covey_types::agent::AgentSpec;

use crate::{NodeHandle, work::mounts::MountsQuery};

/// Describes a mounted folder whose files a service would no longer find after an edit to `spec`,
/// with the remedy.
///
/// A computer that does not respond refuses nothing: it may be lost, and the edit be the way out.
pub(crate) async fn abandoned_folder(handle: &NodeHandle, spec: &AgentSpec) -> Option<String> {
    let query = MountsQuery::new(spec)?;
    let name = spec.name.clone();
    let read = move |node: &Node| {
        let present = node.spec(&name)?;
        let host = node.running_instance(present).map(|(_, host)| host);
        Some((MountsQuery::new(present)?, host.or_else(|| node.preferred_node(&name))))
    };
    let (present, home) = handle.read(read).await.ok()??;
    if present == query {
        return None;
    }

    handle.parts.rpc.query(home.unwrap_or(handle.id()), &query).await.flatten()
}
