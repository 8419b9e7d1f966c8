//! Asks the primary of an agent, the node that used its data folder last, for a fresh snapshot. If
//! that node is lost, its successor is asked.

use std::time::Duration;

use covey_node::{
    NodeHandle,
    base::requests::AskError,
    operations::data::refresh::{RefreshFailure, refresh},
};
use covey_types::{Name, NodeId};
use tokio::time::{Instant, sleep};

/// Interval at which the state of a takeover is read.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Timeout for the failure detector's verdict on a silent primary, which takes up to nine seconds.
const VERDICT_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for the start of an agent after a takeover. A starting agent takes no snapshot.
const START_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout for the repetitions of a postponed snapshot.
const RETRY_TIMEOUT: Duration = Duration::from_secs(15);
/// Interval between those repetitions, each of which scans the whole folder.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// Returns the primary of an agent, if it is present.
pub(super) async fn present(node: &NodeHandle, name: &Name) -> Result<Option<NodeId>, AskError> {
    let name = name.clone();
    node.read(move |node| node.present_primary(&name)).await
}

/// Has the primary take a snapshot. Returns `None` on success, and without a present primary.
pub(super) async fn take_snapshot(
    node: &NodeHandle,
    name: &Name,
) -> Result<Option<RefreshFailure>, AskError> {
    let Some(primary) = await_takeover(node, name).await? else {
        return Ok(None);
    };
    let failure = refresh_with_retries(node, name, primary).await?;

    let is_silent = matches!(failure, Some(RefreshFailure::Silent | RefreshFailure::Unreported));
    if !is_silent || !await_loss(node, name, primary).await? {
        return Ok(failure);
    }

    match await_takeover(node, name).await? {
        Some(successor) => refresh_with_retries(node, name, successor).await,
        None => Ok(None),
    }
}

/// Returns `true` if the folder has to be read live after `failure`. A live copy may be torn, so a
/// starting agent is backed up from its last snapshot, if it has one.
pub(super) async fn needs_live_read(
    node: &NodeHandle,
    name: &Name,
    failure: Option<&RefreshFailure>,
) -> Result<bool, AskError> {
    // The folder of a state is out of date while its agent runs.
    let agent = name.clone();
    if node
        .read(move |node| node.spec(&agent).is_some_and(|spec| spec.handoff.state))
        .await?
    {
        return Ok(false);
    }

    match failure {
        Some(RefreshFailure::Failed(_)) => Ok(true),
        Some(RefreshFailure::Postponed) => {
            let name = name.clone();
            node.read(move |node| node.data_status(&name).unwrap_or_default().newest.is_none())
                .await
        }
        Some(RefreshFailure::Silent | RefreshFailure::Unreported) | None => Ok(false),
    }
}

/// Has `member` take a snapshot, and repeats a postponed one until [`RETRY_TIMEOUT`].
async fn refresh_with_retries(
    node: &NodeHandle,
    name: &Name,
    member: NodeId,
) -> Result<Option<RefreshFailure>, AskError> {
    let deadline = Instant::now() + RETRY_TIMEOUT;
    loop {
        let failure = refresh(node, name, member).await?;
        if failure != Some(RefreshFailure::Postponed) || Instant::now() >= deadline {
            return Ok(failure);
        }
        sleep(RETRY_INTERVAL).await;
    }
}

/// Returns `true` once `primary` is absent or replaced, and `false` if it stays.
async fn await_loss(node: &NodeHandle, name: &Name, primary: NodeId) -> Result<bool, AskError> {
    let deadline = Instant::now() + VERDICT_TIMEOUT;
    while Instant::now() < deadline {
        if present(node, name).await? != Some(primary) {
            return Ok(true);
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(false)
}

/// Waits for a takeover that is about to happen, and returns the present primary.
async fn await_takeover(node: &NodeHandle, name: &Name) -> Result<Option<NodeId>, AskError> {
    let mut has_waited = false;
    loop {
        let agent = name.clone();
        if !node.read(move |node| node.expects_takeover(&agent)).await? {
            break;
        }
        has_waited = true;
        sleep(POLL_INTERVAL).await;
    }

    let primary = present(node, name).await?;
    if has_waited && primary.is_some() {
        let deadline = Instant::now() + START_TIMEOUT;
        let serving_node = || node.rpc().routes().get(name).map(|route| route.node);
        while serving_node() != primary && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
        }
    }
    Ok(primary)
}
