//! Check of edited bind mounts, on the computer that has their folders.
//!
//! If an edit points a stack's mount at another folder, its containers may start without their
//! data, which is still in the old folder. Only the computer with the folders can tell, so
//! `operations::mounts` asks it with a `MountsQuery`.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Project, ProjectService, Runtime},
    certificate::Role,
};
use serde::{Deserialize, Serialize};

use crate::{
    base::{Base, requests::RequestQueue},
    rpc::{NodeRpc, PeerQuery},
};

/// Asks whether the services of an agent would find their files after an edit. The response
/// describes a folder that they would abandon, with the remedy.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MountsQuery {
    agent: Name,
    /// Mounts of each service after the edit.
    volumes: BTreeMap<String, Vec<String>>,
}

impl PeerQuery for MountsQuery {
    const NAME: &'static str = "mounts";
    const ROLE: Role = Role::Admin;
    // A hard disk may have to spin up.
    const TIMEOUT: Duration = Duration::from_secs(10);
    type Response = Option<String>;
}

impl MountsQuery {
    /// Returns the query for an edit to `spec`; `None` if it has no containers.
    pub(crate) fn new(spec: &AgentSpec) -> Option<Self> {
        let Runtime::Project(project) = &spec.runtime else {
            return None;
        };

        let volumes = project
            .services
            .iter()
            .map(|(name, service)| (name.clone(), service.volumes.clone()))
            .collect();
        Some(Self { agent: spec.name.clone(), volumes })
    }

    /// Describes a folder that the edit would abandon. Returns `None` if there is no such folder,
    /// or if `editor` is not allowed to run the agent on this node.
    async fn answer(self, requests: RequestQueue, editor: NodeId) -> Option<String> {
        let Self { agent, volumes } = self;
        let old = requests
            .read(move |node| node.spec_to_check(&agent, editor))
            .await
            .ok()??;

        // The check needs only the mounts, so the rest of the edited project stays empty.
        let services = volumes
            .into_iter()
            .map(|(name, volumes)| (name, ProjectService { volumes, ..ProjectService::default() }))
            .collect();
        let new = Project { services, ..Project::default() };

        Box::pin(covey_runner::abandoned_folder(&old, &new)).await
    }
}

/// Answers the queries of this module.
pub(crate) fn start(base: &Base, rpc: &NodeRpc) {
    let requests = base.requests.clone();
    rpc.register(move |editor, query: MountsQuery| {
        let answer = query.answer(requests.clone(), editor);
        async move { Some(answer.await) }
    });
}

#[cfg(test)]
mod tests {
    #[test]
    fn query_keeps_its_encoding() {
        crate::rpc::check_corpus::<super::MountsQuery>();
    }
}
