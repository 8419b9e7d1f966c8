//! Tunnel of synchronous replication, through which an agent's node sends commits to its standby.
//!
//! After the first message, the tunnel belongs to the hosts of the two nodes.

use std::io;

use covey_net::Net;
use covey_runner::CommitTunnel;
use covey_types::{Name, NodeId, certificate::Role};
use serde::{Deserialize, Serialize};

use crate::base::{
    Base,
    tunnel::{self, TunnelRequest},
};

/// Asks a member to store the commits of an agent.
#[derive(Debug, Serialize, Deserialize)]
struct CommitRequest {
    agent: Name,
}

impl TunnelRequest for CommitRequest {
    const NAME: &'static str = "commit";
    const ROLE: Role = Role::Worker;
}

/// Passes the tunnels of other members to the host, which checks their access to the agent.
pub(crate) fn start(base: &Base) {
    let host = base.host.clone();
    base.tunnels.register(move |from, CommitRequest { agent }, tunnel| {
        host.clone().receive_commits(agent, from, Box::new(tunnel))
    });
}

/// Opens the tunnels through which this node sends commits.
#[derive(Debug)]
pub(crate) struct CommitTunnels(pub(crate) Net);

impl CommitTunnels {
    /// Returns the id of this node.
    pub(crate) fn node(&self) -> NodeId {
        self.0.node()
    }

    /// Opens the tunnel for an agent's commits.
    pub(crate) async fn open(
        &self,
        agent: Name,
        standby: NodeId,
    ) -> io::Result<Box<dyn CommitTunnel>> {
        let tunnel = tunnel::open(&self.0, standby, &CommitRequest { agent }).await?;
        Ok(Box::new(tunnel))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn request_keeps_its_encoding() {
        crate::base::tunnel::check_corpus::<super::CommitRequest>();
    }
}
