//! Digests of images: the host of an agent reports them, and the node of its owner records them.

use std::{collections::BTreeMap, time::Duration};

use covey_core::{Command, Node, node::SpecVersionState};
use covey_host::Host;
use covey_types::{
    Name, NodeId,
    agent::{AgentPhase, AgentSpec, image::ImageDigests},
    certificate::Role,
};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::{
    base::{Base, requests::RequestQueue, ticks::Ticks},
    rpc::{NodeRpc, PeerQuery},
};

/// Interval of the search for images without a digest. A tag rarely changes within this time.
const INTERVAL: Duration = Duration::from_secs(20);
/// Time until the same images are asked for again. Their registry may have been unreachable, or may
/// never have them.
const RETRY_INTERVAL: Duration = Duration::from_hours(1);

/// Query for the digests of the images of an agent or a replica, to the node that runs it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct DigestQuery {
    pub(crate) agent: Name,
    /// `true` to pull the images first.
    pub(crate) pulls: bool,
}

impl PeerQuery for DigestQuery {
    const NAME: &'static str = "image_digests";
    const ROLE: Role = Role::Operator;
    /// Enough for some gigabytes on a home connection.
    const TIMEOUT: Duration = Duration::from_mins(30);
    type Response = Result<ImageDigests, String>;
}

/// Answers queries for digests, and fixes the images of this node's agents.
pub(crate) fn start(base: &Base, rpc: &NodeRpc) {
    let (me, host, requests) = (base.id, base.host.clone(), base.requests.clone());
    rpc.register(move |_, query: DigestQuery| digests(me, host.clone(), requests.clone(), query));
    base.supervise_with("image digests", rpc.clone(), fix_images);
}

/// Returns an instance of an agent that runs, with its node.
pub(crate) fn running_instance(node: &Node, spec: &AgentSpec) -> Option<(Name, NodeId)> {
    let mut instances = spec.instances().filter_map(|name| node.agent(&name));
    let agent = instances.find(|agent| agent.phase == Some(AgentPhase::Running))?;
    Some((agent.id, agent.node?))
}

/// Answers a query; refuses it unless this node runs the agent, and so admits its images.
async fn digests(
    me: NodeId,
    host: Host,
    requests: RequestQueue,
    query: DigestQuery,
) -> Option<Result<ImageDigests, String>> {
    let name = query.agent.clone();
    let images = requests.read(move |node| {
        let is_here = node.agent(&name)?.node == Some(me);
        is_here.then_some(image_names(node.spec(&name)?))
    });
    let images = images.await.ok()??;
    Some(host.image_digests(&query.agent, &images, query.pulls).await)
}

fn image_names(spec: &AgentSpec) -> Vec<String> {
    spec.runtime.tagged_images().into_iter().map(|(image, _)| image.to_owned()).collect()
}

/// Running agent with an image that has no digest.
struct UnfixedAgent {
    name: Name,
    /// Number of its latest version.
    version: u32,
    instance: Name,
    host: NodeId,
}

/// Adds the missing digests to the agents of this node's user, until the node stops.
async fn fix_images(base: Base, rpc: NodeRpc) {
    let Base { id: me, requests, inputs, .. } = base;
    let mut asked: BTreeMap<(Name, u32), Instant> = BTreeMap::new();
    let mut ticks = Ticks::new(INTERVAL, &inputs);
    while ticks.next().await {
        let Ok(agents) = requests.read(move |node| unfixed_agents(node, me)).await else { return };
        asked.retain(|_, at| at.elapsed() < RETRY_INTERVAL);
        for UnfixedAgent { name, version, instance, host } in agents {
            if asked.contains_key(&(name.clone(), version)) {
                continue;
            }
            let query = DigestQuery { agent: instance, pulls: false };
            let Some(response) = rpc.query(host, &query).await else { continue };
            asked.insert((name.clone(), version), Instant::now());
            match response {
                Ok(digests) if digests.is_empty() => {}
                Ok(digests) => {
                    let result = requests.command(me, Command::FixImages { name, digests }).await;
                    if let Err(error) = result {
                        tracing::debug!(%error, "digests of images are not recorded");
                    }
                }
                Err(error) => tracing::debug!(agent = %name, %error, "images have no digests"),
            }
        }
    }
}

fn unfixed_agents(node: &Node, me: NodeId) -> Vec<UnfixedAgent> {
    let unfixed =
        |spec: &AgentSpec| {
            spec.runtime.tagged_images().iter().find(|(_, digest)| digest.is_none())?;
            let latest = node.spec_versions(&spec.name).into_iter().next()?;
            let (instance, host) = running_instance(node, spec)?;
            let (name, version) = (spec.name.clone(), latest.number);
            (latest.author == me && latest.state == SpecVersionState::Current)
                .then_some(UnfixedAgent { name, version, instance, host })
        };
    node.specs().filter_map(|spec| unfixed(spec)).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn digest_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<super::DigestQuery>();
    }
}
