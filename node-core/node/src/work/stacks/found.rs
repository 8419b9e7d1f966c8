//! Projects of Compose that a member could adopt.

use std::time::Duration;

use covey_import::ComposeOrigin;
use covey_node_logic::Node;
use covey_runner::{ComposeEngine, ComposeProject};
use covey_types::{NodeId, certificate::Role};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use ts_rs::TS;

use crate::{
    base::{Base, requests::RequestQueue},
    rpc::{NodeRpc, PeerQuery},
};

/// Project of which the engine of a computer has containers or volumes, and that Covey does not run.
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

/// Asks for the projects of a member's engine. The error says why the engine was not read.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct FoundStacksQuery;

impl PeerQuery for FoundStacksQuery {
    const NAME: &'static str = "found_stacks";
    const ROLE: Role = Role::Operator;
    // Two lists of a busy engine.
    const TIMEOUT: Duration = Duration::from_secs(8);
    type Response = Result<Vec<FoundStack>, String>;
}

pub(super) fn register(base: &Base, rpc: &NodeRpc) {
    let (me, requests) = (base.id, base.requests.clone());
    rpc.register(move |_, _: FoundStacksQuery| {
        let list = timeout(FoundStacksQuery::TIMEOUT, list(me, requests.clone()));
        async move { list.await.ok() }
    });
}

async fn list(me: NodeId, requests: RequestQueue) -> Result<Vec<FoundStack>, String> {
    let engine = ComposeEngine::find().await.map_err(|error| error.to_string())?;
    let mut projects = engine.projects().await.map_err(|error| error.to_string())?;

    let adopted = move |node: &Node| -> Vec<String> {
        let projects = node.specs().filter_map(|spec| spec.compose_project());
        let own = projects.filter(|project| project.home == Some(me));
        own.filter_map(|project| project.compose_name.clone()).collect()
    };
    for name in requests.read(adopted).await.map_err(|error| error.to_string())? {
        projects.remove(&name);
    }

    let view = |(name, ComposeProject { labels, containers, running })| {
        let file = ComposeOrigin::of(&labels).map(|origin| origin.file.display().to_string());
        FoundStack { name, node: me, file, containers, running }
    };
    Ok(projects.into_iter().map(view).collect())
}

#[cfg(test)]
mod tests {
    #[test]
    fn query_keeps_its_encoding() {
        crate::rpc::check_corpus::<super::FoundStacksQuery>();
    }
}
