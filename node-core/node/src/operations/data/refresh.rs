//! Takes a fresh snapshot for an operation that must see the latest changes, such as a backup.

use std::time::Duration;

use covey_runner::STARTING_OR_ENDING;
use covey_types::{Name, NodeId};
use tokio::time::{Instant, sleep};

use crate::{NodeHandle, base::requests::AskError, data_folders::snapshots::SnapshotQuery};

/// Timeout for the gossip about a new snapshot, which usually takes milliseconds.
const GOSSIP_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval at which to check whether that gossip has arrived.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Reason why the latest changes of an agent may be in no known snapshot.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RefreshFailure {
    /// The member works, but could not take the snapshot.
    #[error("a new snapshot failed: {0}")]
    Failed(String),
    /// The store works, but the snapshot has to wait for the program.
    #[error("the program is starting or ending")]
    Postponed,
    /// The member may be lost.
    #[error("its computer does not respond")]
    Silent,
    /// The member has taken the snapshot, and may have been lost since.
    #[error("its computer has not reported the new snapshot")]
    Unreported,
}

/// Asks `member` for a new snapshot of an agent's folder, and waits until this node knows of it.
/// Returns `None` on success, and otherwise the reason for the failure.
///
/// # Errors
///
/// If the node has stopped.
pub async fn refresh(
    handle: &NodeHandle,
    name: &Name,
    member: NodeId,
) -> Result<Option<RefreshFailure>, AskError> {
    let version = match handle.parts.rpc.query(member, &SnapshotQuery(name.clone())).await {
        Some(Ok(Some(version))) => version,
        // The member has no version of this folder, so there is nothing to wait for.
        Some(Ok(None)) => return Ok(None),
        Some(Err(reason)) if reason == STARTING_OR_ENDING => {
            return Ok(Some(RefreshFailure::Postponed));
        }
        Some(Err(reason)) => return Ok(Some(RefreshFailure::Failed(reason))),
        None => return Ok(Some(RefreshFailure::Silent)),
    };

    // Callers read the history from gossip, which may arrive later than the response.
    let deadline = Instant::now() + GOSSIP_TIMEOUT;
    while Instant::now() < deadline {
        let name = name.clone();
        let version = version.clone();
        if handle
            .read(move |node| node.has_heard_of(&name, member, &version))
            .await?
        {
            return Ok(None);
        }
        sleep(POLL_INTERVAL).await;
    }

    Ok(Some(RefreshFailure::Unreported))
}
