//! Implements `covey node stop`, which stops the local node gracefully and waits for its exit.

use std::{path::Path, pin::pin, time::Duration};

use covey_node::control::{ListAgents, StopNode, endpoint::Endpoint};
use covey_node_logic::Node;
use covey_types::agent::Runtime;
use tokio::time::{Instant, sleep, timeout};

use crate::{
    CliError, CliResult,
    client::{self, Client},
    out::Out,
    wait::PROGRESS_DELAY,
};

/// Time for a node to hand over its data and exit. The time that its agents may take to stop is
/// added to this.
const STOP_TIMEOUT: Duration = Node::COPY_TIMEOUT.saturating_add(Duration::from_secs(30));
/// Interval at which the node is checked for its exit.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Stops the node whose data folder is `data`, and waits for its exit. Unless `force` is set, the
/// node refuses if an agent's data would be left on this computer only.
pub(crate) async fn stop(client: &Client, out: &Out, data: &Path, force: bool) -> CliResult<()> {
    let mut shutdown = pin!(shut_down(client, out, data, force));
    if let Ok(result) = timeout(PROGRESS_DELAY, &mut shutdown).await {
        return result;
    }

    out.note("waiting: Covey is stopping its agents and handing over their data ...");
    shutdown.await
}

async fn shut_down(client: &Client, out: &Out, data: &Path, force: bool) -> CliResult<()> {
    // The agents only affect the timeout and the final note. A failure of this request is ignored,
    // so that a node in any state can be stopped.
    let agents = client.request(&ListAgents {}).await.unwrap_or_default();
    let stop_ms = agents.iter().map(|agent| agent.stop_ms).max().unwrap_or(0);
    client
        .request_within(&StopNode { force }, client::MAX_TIMEOUT)
        .await?;

    // The node removes its control file last, so it has stopped once no endpoint is found.
    let start = Instant::now();
    while matches!(Endpoint::find(data), Ok(Some(_))) {
        if start.elapsed() > STOP_TIMEOUT + Duration::from_millis(stop_ms) {
            return Err(CliError::TimedOut(
                "Covey did not stop in time; it may still be handing over data".to_owned(),
            ));
        }
        sleep(POLL_INTERVAL).await;
    }

    let has_stacks = agents
        .iter()
        .any(|agent| matches!(&agent.runtime, Runtime::Project(stack) if !stack.standalone));
    if has_stacks {
        out.note("stacks that could not move keep running, without snapshots until Covey is back");
    }
    Ok(())
}
