//! `covey node stop`.

use std::{path::Path, pin::pin, time::Duration};

use covey_core::{Node, node::AgentView};
use covey_node::control::{GetStatus, ListAgents, StopNode, endpoint::Endpoint};
use covey_types::{NodeId, agent::AgentPhase};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    CliError, CliResult,
    client::{self, Client},
    out::Out,
    wait::PROGRESS_DELAY,
};

/// Timeout for the graceful leave of a node, in addition to the stop timeouts of its agents.
const STOP_TIMEOUT: Duration = Node::COPY_TIMEOUT.saturating_add(Duration::from_secs(30));
/// Interval at which the node is checked for its exit.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Stops the node and waits for its exit. Fails if the node had to give up a copy of data.
pub(crate) async fn stop(client: &Client, out: &Out, data: &Path, force: bool) -> CliResult<()> {
    let mut shutdown = pin!(shut_down(client, data, force));
    if let Ok(result) = timeout(PROGRESS_DELAY, &mut shutdown).await {
        return result;
    }

    out.note("waiting: the node stops its agents, and hands their data over ...");
    shutdown.await
}

async fn shut_down(client: &Client, data: &Path, force: bool) -> CliResult<()> {
    // Failures of these requests are ignored, so that a node in any state can be stopped.
    let agents = client.request(&ListAgents {}).await.unwrap_or_default();
    let node = client.request(&GetStatus {}).await.ok().map(|status| status.node);
    let stop_ms = agents.iter().map(|agent| agent.stop_ms).max().unwrap_or(0);
    client.request_within(&StopNode { force }, client::MAX_TIMEOUT).await?;

    let start = Instant::now();
    let mut last_agents = Vec::new();
    while matches!(Endpoint::find(data), Ok(Some(_))) {
        if start.elapsed() > STOP_TIMEOUT + Duration::from_millis(stop_ms) {
            return Err(CliError::TimedOut("the node did not stop in time".to_owned()));
        }
        // The node gives up no copy before its timeout.
        if start.elapsed() + PROGRESS_DELAY > Node::COPY_TIMEOUT {
            last_agents = client.request(&ListAgents {}).await.unwrap_or(last_agents);
        }
        sleep(POLL_INTERVAL).await;
    }

    last_agents.retain(|agent| node.is_some_and(|node| is_stranded(agent, node)));
    if force || last_agents.is_empty() {
        return Ok(());
    }
    let names: Vec<&str> = last_agents.iter().map(|agent| agent.id.as_str()).collect();
    Err(CliError::Failed(format!(
        "Covey has stopped before the newest data of {} reached another computer. Nothing is lost: \
         start Covey here again to finish the copy.",
        names.join(", ")
    )))
}

/// Returns `true` if an agent is placed on another node, and only `node` has its newest data.
fn is_stranded(agent: &AgentView, node: NodeId) -> bool {
    let is_awaited =
        agent.node.is_some_and(|host| host != node) && agent.phase != Some(AgentPhase::Running);
    is_awaited && agent.data.as_ref().is_some_and(|data| data.nodes == [node])
}
