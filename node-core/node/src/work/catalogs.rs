//! Catalogs of the members: the snapshots of an agent's data that each one stores.

use std::{io, time::Duration};

use covey_host::Host;
use covey_net::Tunnel;
use covey_types::{Name, NodeId, agent::DataSnapshot};
use tokio::time::timeout;

use crate::{
    base::{
        requests::RequestQueue,
        tunnel::{self, TunnelRequest},
    },
    driver::NodeParts,
};

/// Time limit for the answer of a member, which it has in memory: some round trips on a slow network.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the snapshots of an agent on `node`.
///
/// # Errors
///
/// `node` is unreachable, or does not answer in time.
pub(crate) async fn snapshots_on(
    parts: &NodeParts,
    node: NodeId,
    agent: &Name,
) -> io::Result<Vec<DataSnapshot>> {
    if node == parts.net.node() {
        return Ok(stored(&parts.host, agent));
    }
    let ask = async {
        let mut tunnel = parts.net.open_tunnel(node).await.map_err(io::Error::other)?;
        tunnel::write(&mut tunnel, &TunnelRequest::Snapshots { agent: agent.clone() }).await?;
        let mut snapshots = Vec::new();
        while let Some(snapshot) = tunnel::read(&mut tunnel).await? {
            snapshots.push(snapshot);
        }
        Ok(snapshots)
    };
    timeout(ANSWER_TIMEOUT, ask).await?
}

/// Sends the snapshots of an agent to the member `from`, if that member may have the agent's data.
pub(crate) async fn serve(
    host: &Host,
    requests: &RequestQueue,
    from: NodeId,
    agent: Name,
    mut tunnel: Tunnel,
) -> io::Result<()> {
    let snapshots = stored(host, &agent);
    if requests.read(move |node| node.may_read_data(&agent, from)).await.unwrap_or(false) {
        for snapshot in &snapshots {
            tunnel::write(&mut tunnel, &Some(snapshot)).await?;
        }
    }
    tunnel::write(&mut tunnel, &None::<DataSnapshot>).await
}

fn stored(host: &Host, agent: &Name) -> Vec<DataSnapshot> {
    host.catalog(agent).snapshots.clone()
}
