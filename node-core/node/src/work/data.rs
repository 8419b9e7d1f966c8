//! Import of a user's files as the data of an agent.

use std::io;

use covey_core::{Node, data::DataError};
use covey_host::Host;
use covey_types::{ContentId, Name, agent::SnapshotCause};

use crate::base::requests::RequestQueue;

/// Reason why files did not become the data of an agent. The agent's data is unchanged.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PutError {
    /// The agent has not stopped, or its present state is in no reachable snapshot.
    #[error(transparent)]
    Refused(#[from] DataError),
    /// The files are incomplete, the store has no room, or the node stops.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Makes `content`, which is in the store of this node, the newest snapshot of a stopped agent, as
/// a child of its present state.
///
/// Once this function has returned, a start of the agent by this node uses the new snapshot.
pub(crate) async fn put(
    host: &Host,
    requests: &RequestQueue,
    name: &Name,
    content: ContentId,
    cause: SnapshotCause,
) -> Result<(), PutError> {
    let agent = name.clone();
    let base = requests.read(move |node: &Node| node.data_base(&agent)).await;
    let base = base.map_err(io::Error::other)??;
    host.put_data(name, base, content, cause).await?;
    // Waits until the node has seen the new catalog. The host's report and a following command
    // reach the node through different queues, so the command could overtake the report.
    let revision = host.catalog(name).revision;
    loop {
        let agent = name.clone();
        let node_revision = requests.read(move |node: &Node| node.catalog_revision(&agent)).await;
        if node_revision.map_err(io::Error::other)? >= revision {
            return Ok(());
        }
    }
}
