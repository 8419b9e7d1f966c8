//! Files of people as the data of agents.

use std::io;

use covey_core::{Node, data::DataError};
use covey_host::Host;
use covey_types::{ContentId, Name, agent::SnapshotCause};

use crate::base::requests::RequestQueue;

/// Reason why files did not become the data of an agent, whose data is as before.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PutError {
    /// The agent has not stopped, or its present state is in no reachable snapshot.
    #[error(transparent)]
    Refused(#[from] DataError),
    /// The files are incomplete, the store has no room, or the node stops.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Makes files in the store of this node the newest snapshot of a stopped agent, as a child of its
/// present state. On return, a start of the agent by this node uses them.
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
    // The report of the host and a following command reach the node through different queues.
    let revision = host.catalog(name).revision;
    loop {
        let agent = name.clone();
        let known = requests.read(move |node: &Node| node.catalog_revision(&agent)).await;
        if known.map_err(io::Error::other)? >= revision {
            return Ok(());
        }
    }
}
