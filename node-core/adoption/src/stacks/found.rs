//! Finds the Compose projects that a member could adopt.
//!
//! To adopt a project is to put it under Covey's control. Each member answers the query of this
//! module with the projects that its container engine knows and that Covey does not run yet.

use std::time::Duration;

use covey_import::ComposeOrigin;
use covey_node::{
    base::{Base, requests::RequestQueue},
    rpc::{NodeRpc, PeerQuery},
};
use covey_node_logic::Node;
use covey_runner::{ComposeEngine, ComposeProject};
use covey_types::{NodeId, certificate::Role};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use ts_rs::TS;

/// Compose project that has containers or volumes on a computer, and that Covey does not run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FoundStack {
    /// Name of the project in Compose.
    pub name: String,
    pub node: NodeId,
    /// Path of the compose file; `None` if no container names it.
    pub file: Option<String>,
    /// Number of containers; 0 if only volumes are left.
    pub containers: u32,
    /// Number of containers that run.
    pub running: u32,
}

/// Asks a member for its adoptable projects. An error says why they could not be listed.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct FoundStacksQuery;

impl PeerQuery for FoundStacksQuery {
    const NAME: &'static str = "found_stacks";
    const ROLE: Role = Role::Admin;
    // Long enough for two listings by a busy engine.
    const TIMEOUT: Duration = Duration::from_secs(8);
    type Response = Result<Vec<FoundStack>, String>;
}

/// Answers the queries of this module.
pub(super) fn register(base: &Base, rpc: &NodeRpc) {
    let (me, requests) = (base.id, base.requests.clone());
    rpc.register(move |_, _: FoundStacksQuery| {
        let list = timeout(FoundStacksQuery::TIMEOUT, list(me, requests.clone()));
        async move { list.await.ok() }
    });
}

/// Lists the projects on this computer that have not been adopted.
async fn list(me: NodeId, requests: RequestQueue) -> Result<Vec<FoundStack>, String> {
    let engine = ComposeEngine::find().await.map_err(|error| error.to_string())?;
    let mut projects = engine.projects().await.map_err(|error| error.to_string())?;

    let adopted = requests
        .read(move |node| adopted_projects(node, me))
        .await
        .map_err(|error| error.to_string())?;
    for name in adopted {
        projects.remove(&name);
    }

    let mut found = Vec::new();
    for (name, ComposeProject { labels, containers, running }) in projects {
        let file = ComposeOrigin::of(&labels).map(|origin| origin.file.display().to_string());
        found.push(FoundStack { name, node: me, file, containers, running });
    }

    Ok(found)
}

/// Returns the Compose names of the stacks that were adopted on this computer.
fn adopted_projects(node: &Node, me: NodeId) -> Vec<String> {
    node.specs()
        .filter_map(|spec| spec.compose_project())
        .filter(|project| project.home == Some(me))
        .filter_map(|project| project.compose_name.clone())
        .collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn query_keeps_its_encoding() {
        covey_harness::corpus::check_query::<super::FoundStacksQuery>();
    }
}
