//! Steps of a node around a sleep or a shutdown, which are the same on every system.

use std::time::Duration;

use covey_node_logic::{Command, Input, migration::HandOverReason};
use tokio::time::{sleep, timeout};

use crate::base::{Base, requests::DriverRequest};

/// Time for this node's announcement of its sleep to reach the other members.
const FLUSH_DELAY: Duration = Duration::from_millis(100);

/// Moves this node's work to other members for at most `limit`, and then announces the sleep.
pub(super) async fn suspend(base: &Base, limit: Duration) {
    tracing::info!("computer is about to sleep");
    hand_over(base, limit).await;

    report(base, Input::Suspending).await;
    sleep(FLUSH_DELAY).await;
}

/// Reports that the computer has resumed, or that its sleep was cancelled.
pub(super) async fn resume(base: &Base) {
    report(base, Input::Resumed).await;
}

/// Hands over the agents and the Raft vote of this node, for at most `limit`.
pub(super) async fn hand_over(base: &Base, limit: Duration) {
    let Base { id: own_id, requests, consensus, .. } = base;

    let command = Command::HandOver { before: HandOverReason::Sleep, limit };
    let agent_hand_over =
        requests.request(|reply| DriverRequest::Command { actor: *own_id, command, reply });
    let vote_hand_over = async {
        if let Some(group) = consensus.group() {
            group.leave_temporarily(limit).await;
        }
    };

    // The computer sleeps whatever the outcome. Agents that remain fail over as usual.
    if timeout(limit, futures::future::join(agent_hand_over, vote_hand_over))
        .await
        .is_err()
    {
        tracing::warn!(?limit, "hand-over before sleep or shutdown timed out");
    }
}

async fn report(base: &Base, input: Input) {
    // A closed queue means that the node has stopped.
    let _ = base.inputs.send(input).await;
}
