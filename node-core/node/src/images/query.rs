//! Requests about the images of an agent, to the node that runs it.
//!
//! Any node may change a specification, but the container engine with the images is on the agent's
//! host. `ask_host` finds that node and sends the query, and `answer` handles the query there.

use std::time::Duration;

use covey_node_logic::Node;
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Runtime, image::ServiceImages},
    certificate::Role,
};
use serde::{Deserialize, Serialize};

use super::{
    copies::{NodeImages, check_room},
    upkeep,
};
use crate::{
    base::requests::RequestQueue,
    rpc::{NodeRpc, PeerQuery},
};

/// Query about the images of an agent or a replica.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ImageQuery {
    agent: Name,
    action: ImageAction,
}

/// Work that an [`ImageQuery`] asks for.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ImageAction {
    /// Responds with pins (the exact ids and digests) of the images that are running.
    Pin,
    /// Looks for newer images, and publishes the result.
    Check,
    /// Pulls the newest images of these services, and responds with those that differ.
    Pull(Vec<String>),
    /// Downloads the images that this version of the agent's specification needs.
    Fetch(u32),
}

impl PeerQuery for ImageQuery {
    const NAME: &'static str = "images";
    const ROLE: Role = Role::Admin;
    /// Enough for some gigabytes on a home connection.
    const TIMEOUT: Duration = Duration::from_mins(30);
    type Response = Result<ServiceImages, String>;
}

/// Asks the node that runs the agent `name`, or would start it. The error is a phrase for people.
pub(crate) async fn ask_host(
    requests: &RequestQueue,
    rpc: &NodeRpc,
    name: &Name,
    action: ImageAction,
) -> Result<ServiceImages, String> {
    let name = name.clone();
    let found = requests
        .read(move |node| find_host(node, &name))
        .await
        .map_err(|error| error.to_string())?;
    let (agent, host) = found.ok_or("the agent was removed")?;

    let response = rpc.query(host, &ImageQuery { agent, action }).await;
    response.ok_or("the agent's computer did not answer")?
}

/// Returns a running instance of an agent with its node, or else the first instance with the node
/// that would start it.
fn find_host(node: &Node, name: &Name) -> Option<(Name, NodeId)> {
    let spec = node.spec(name)?;
    if let Some(running) = node.running_instance(spec) {
        return Some(running);
    }

    let first_instance = spec.instances().next()?;
    let agent = node.agent(&first_instance)?;
    // `agent.pin` is the node that the agent is pinned to; it has nothing to do with image pins.
    let host = agent.node.or(agent.pin).unwrap_or(agent.owner);
    Some((agent.id, host))
}

/// Answers a query. Returns `None` if `from` is not allowed to run this agent on this node.
pub(super) async fn answer(
    images: NodeImages,
    from: NodeId,
    query: ImageQuery,
) -> Option<Result<ServiceImages, String>> {
    let name = query.agent.clone();
    let version = if let ImageAction::Fetch(number) = query.action {
        Some(number)
    } else {
        None
    };

    let request = images.requests.read(move |node| {
        // The rights are checked against the current version, even if another one is fetched.
        let current = node.spec_to_check(&name, from)?;
        match version {
            Some(number) => node.spec_version(&name, number).map(|spec| AgentSpec::clone(spec)),
            None => Some(current),
        }
    });
    let Ok(Some(spec)) = request.await else { return None };

    Some(Box::pin(execute(&images, &spec, query)).await)
}

/// Performs the action of a query. The result is empty for actions that yield no pins.
async fn execute(
    images: &NodeImages,
    spec: &AgentSpec,
    query: ImageQuery,
) -> Result<ServiceImages, String> {
    let mut pins = ServiceImages::new();
    let Runtime::Project(project) = &spec.runtime else {
        return Ok(pins);
    };

    let store = images
        .host
        .images(Some(&query.agent))
        .await
        .map_err(|error| error.to_string())?;
    let mut spec_images = spec.runtime.images();

    match query.action {
        ImageAction::Pin => {
            pins = store
                .running(&query.agent, project)
                .await
                .map_err(|error| error.to_string())?;
        }
        ImageAction::Check => upkeep::check(images, &store, &spec.name, spec_images).await,
        ImageAction::Fetch(_) => images.fetch(&spec.name, &spec_images).await?,
        ImageAction::Pull(services) => {
            spec_images.retain(|service, image| services.contains(service) && image.has_tag());
            for (service, image) in spec_images {
                check_room().await?;
                let newer = store.pull_newer(&image).await.map_err(|error| error.to_string())?;
                if let Some(pin) = newer {
                    pins.insert(service, pin);
                }
            }

            // The pull found nothing new. That happens if the check could not compare the
            // platforms of a tag. Check again, so that the reported updates are current.
            if pins.is_empty() {
                upkeep::check(images, &store, &spec.name, spec.runtime.images()).await;
            }
        }
    }

    Ok(pins)
}

#[cfg(test)]
mod tests {
    #[test]
    fn query_keeps_its_encoding() {
        crate::rpc::check_corpus::<super::ImageQuery>();
    }
}
