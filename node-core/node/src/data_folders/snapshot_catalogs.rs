//! Exchange of *catalogs*. A member's catalog lists the snapshots that it stores for an agent.
//!
//! This module has both sides of the exchange: `snapshots_on` asks a member for its list through
//! a tunnel, and `start` answers such requests.

use std::{io, time::Duration};

use covey_net::{Net, Tunnel};
use covey_runner::Host;
use covey_types::{Name, NodeId, agent::DataSnapshot, certificate::Role};
use futures::FutureExt as _;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::base::{
    Base,
    requests::RequestQueue,
    tunnel::{self, TunnelRequest},
};

/// Timeout for the response of a member. The member has its catalog in memory, so this covers only
/// some round trips on a slow network.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Request for the snapshots of an agent. The response is one `Some` per snapshot, followed by
/// `None`.
#[derive(Debug, Serialize, Deserialize)]
struct CatalogRequest {
    agent: Name,
}

impl TunnelRequest for CatalogRequest {
    const NAME: &'static str = "catalog";
    const ROLE: Role = Role::Worker;
}

/// Serves the catalogs of this node to other members.
pub(crate) fn start(base: &Base) {
    let host = base.host.clone();
    let requests = base.requests.clone();
    base.tunnels.register(move |from, CatalogRequest { agent }, tunnel| {
        // Errors are dropped, because the other side may close the tunnel at any time.
        serve(host.clone(), requests.clone(), from, agent, tunnel).map(drop)
    });
}

/// Returns the snapshots of an agent on `node`.
///
/// # Errors
///
/// `node` is unreachable, or does not respond in time.
pub(crate) async fn snapshots_on(
    net: &Net,
    host: &Host,
    node: NodeId,
    agent: &Name,
) -> io::Result<Vec<DataSnapshot>> {
    if node == net.node() {
        return Ok(local_snapshots(host, agent));
    }

    let exchange = async {
        let mut tunnel = tunnel::open(net, node, &CatalogRequest { agent: agent.clone() }).await?;
        let mut snapshots = Vec::new();
        while let Some(snapshot) = tunnel::read(&mut tunnel).await? {
            snapshots.push(snapshot);
        }
        Ok(snapshots)
    };
    timeout(RESPONSE_TIMEOUT, exchange).await?
}

/// Sends the list of an agent's snapshots to the member `from`, if it may read the agent's data.
async fn serve(
    host: Host,
    requests: RequestQueue,
    from: NodeId,
    agent: Name,
    mut tunnel: Tunnel,
) -> io::Result<()> {
    let snapshots = local_snapshots(&host, &agent);

    // A member without access gets an empty list.
    let may_read = requests
        .read(move |node| node.may_read_data(&agent, from))
        .await
        .unwrap_or(false);
    if may_read {
        for snapshot in &snapshots {
            tunnel::write(&mut tunnel, &Some(snapshot)).await?;
        }
    }

    let end_of_list = None::<DataSnapshot>;
    tunnel::write(&mut tunnel, &end_of_list).await
}

fn local_snapshots(host: &Host, agent: &Name) -> Vec<DataSnapshot> {
    host.catalog(agent).snapshots.clone()
}

#[cfg(test)]
mod tests {
    use crate::base::tunnel::check_corpus;

    #[test]
    fn requests_keep_their_encoding() {
        check_corpus::<super::CatalogRequest>();
    }
}
