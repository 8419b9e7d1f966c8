//! Hand-over of the agents of a running node, before it stops, leaves the cluster or is removed.
//!
//! A node *hands over* its own agents, while a *drain* orders any member to give up its agents. The
//! node's state machine moves the agents in both cases. The functions here give the order, wait for
//! the result, and check that no data is left behind.

use std::time::Duration;

use covey_node_logic::{Command, Node, migration::HandOverReason, problems::Operation};
use covey_os::task::spawn_blocking;
use covey_types::{Name, NodeId, agent::AgentPhase};
use tokio::time::{Instant, sleep};

use super::{RetireError, last_copies, precondition};
use crate::{
    NodeHandle,
    base::requests::{AskError, DriverRequest},
    retirement,
};

/// Timeout of a hand-over, in which agents stop and send the last changes of their data.
const HAND_OVER_TIMEOUT: Duration = Duration::from_mins(2);
/// Timeout for passing this node's Raft vote to another member.
const VOTE_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval between two checks of a drain.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Prepares this node to leave its cluster, by passing its snapshots and its *foreign* agents
/// (those of other users) to other members. With `force`, it may leave even if some cannot be
/// passed on.
pub(crate) async fn prepare_leave(handle: &NodeHandle, force: bool) -> Result<(), RetireError> {
    precondition::check(handle, Operation::Leave, force).await?;

    // Copy the snapshots before handing the agents over. Copying may take long, and agents that
    // were handed over earlier could move back here in the meantime.
    handle.parts.host.snapshot_changed_folders().await;
    if let Err(error) = last_copies::pass_on_history(handle).await {
        if !force {
            return Err(error);
        }
        tracing::warn!(%error, "leaving by force although some snapshots were not passed on");
    }

    precondition::check_hand_over(hand_over_foreign_agents(handle).await, force)?;

    // Check again: each agent that stopped for the hand-over has made a final snapshot, which must
    // reach another member too.
    precondition::check(handle, Operation::Leave, force)
        .await
        .map_err(RetireError::after_hand_over)?;
    stash_foreign_files(handle).await
}

/// Sets aside the files that snapshots exclude, for the agents that stay in the cluster. They
/// become *leftovers*, which a person can list and download.
async fn stash_foreign_files(handle: &NodeHandle) -> Result<(), RetireError> {
    let me = handle.id();
    let agents = handle
        .read(move |node| {
            let mut names = node.data_names();
            names.retain(|name| node.agent_owner(name) != Some(me));
            names
        })
        .await?;

    let host = handle.parts.host.clone();
    let stashing = spawn_blocking(move || {
        for agent in agents {
            if let Err(error) = host.stash_excluded(&agent) {
                tracing::warn!(%agent, %error, "excluded files stay in their data folder");
            }
        }
    });
    if let Err(error) = stashing.await {
        tracing::warn!(%error, "task that sets excluded files aside has failed");
    }

    Ok(())
}

/// Hands over the agents on this node that belong to other users. The agents of this node's user
/// move with the node to its new cluster.
async fn hand_over_foreign_agents(handle: &NodeHandle) -> Result<(), RetireError> {
    let me = handle.id();
    let start = Instant::now();
    hand_over(handle, HandOverReason::Departure, HAND_OVER_TIMEOUT).await?;

    let agents = handle
        .read(move |node| {
            let mut agents = movable_agents(node, me);
            agents.retain(|name| node.agent_owner(name) != Some(me));
            agents
        })
        .await?;
    if !agents.is_empty() && start.elapsed() >= HAND_OVER_TIMEOUT {
        return Err(RetireError::HandOverIncomplete { agents });
    }

    Ok(())
}

/// Hands over the agents with data, and waits until their last snapshots are on other members.
/// After an error, the agents may run here again; otherwise the caller must stop the node.
pub(crate) async fn hand_over_before_stop(handle: &NodeHandle) -> Result<(), RetireError> {
    let limit = HAND_OVER_TIMEOUT + handle.read(Node::longest_stop_grace).await?;

    // On a full disk, `HandOver` and `EndHandOver` can report an error although they took effect.
    // So their errors are only logged, and the check below decides whether it is safe to stop.
    if let Err(error) = hand_over(handle, HandOverReason::Shutdown, limit).await {
        tracing::debug!(%error, "hand-over before the stop has reported an error");
    }

    let force = false;
    let result = precondition::check(handle, Operation::Stop, force).await;
    if result.is_err()
        && let Err(error) = handle.execute(Command::EndHandOver).await
    {
        tracing::debug!(%error, "end of the hand-over has reported an error");
    }

    result.map_err(RetireError::after_hand_over)
}

/// Orders this node to hand over its agents within `limit`, and waits for the end of the hand-over.
async fn hand_over(
    handle: &NodeHandle,
    reason: HandOverReason,
    limit: Duration,
) -> Result<(), RetireError> {
    let actor = handle.id();
    let command = Command::HandOver { before: reason, limit };

    let queue = handle.messages.request_queue();
    let outcome = queue
        .request(|reply| DriverRequest::Command { actor, command, reply })
        .await?;
    outcome.map_err(AskError::from)?;
    Ok(())
}

/// Passes this node's Raft vote on, so that the remaining members keep their majority.
pub(crate) async fn transfer_vote(handle: &NodeHandle) {
    if let Some(group) = handle.parts.consensus.group() {
        group.leave(VOTE_TIMEOUT).await;
    }
}

/// Asks another member to retire. Returns `true` if it is no longer a member.
pub(crate) async fn dismiss(handle: &NodeHandle, member: NodeId) -> Result<bool, RetireError> {
    retirement::dismiss(&handle.parts.net, member).await;
    Ok(handle.read(move |node| node.role_of(member).is_none()).await?)
}

/// Drains another member, and waits until its agents run elsewhere. The member must stay in the
/// cluster until then, because the new nodes may need its files.
pub(crate) async fn drain(handle: &NodeHandle, member: NodeId) -> Result<(), RetireError> {
    let agents = handle.read(move |node| movable_agents(node, member)).await?;
    if agents.is_empty() || member == handle.id() {
        return Ok(());
    }

    move_agents(handle, member, agents).await
}

/// Drains a member, and waits until `agents` run elsewhere.
pub(crate) async fn move_agents(
    handle: &NodeHandle,
    member: NodeId,
    mut agents: Vec<Name>,
) -> Result<(), RetireError> {
    let deadline = handle.settings().values().drain_deadline;
    handle.execute(Command::Drain { node: member, deadline }).await?;

    let timeout_at = Instant::now() + HAND_OVER_TIMEOUT;
    while Instant::now() < timeout_at {
        agents = handle
            .read(move |node| {
                agents.retain(|name| !has_left(node, name, member));
                agents
            })
            .await?;
        if agents.is_empty() {
            return Ok(());
        }

        sleep(POLL_INTERVAL).await;
    }

    Err(RetireError::HandOverIncomplete { agents })
}

/// Returns the agents that are running on `member`, and that another node could run instead.
fn movable_agents(node: &Node, member: NodeId) -> Vec<Name> {
    node.agents()
        .into_iter()
        .filter(|agent| agent.node == Some(member))
        .filter(|agent| agent.should_run && agent.phase == Some(AgentPhase::Running))
        .map(|agent| agent.id)
        .filter(|name| node.has_other_node(name, member))
        .collect()
}

/// Returns `true` if the agent `name` is off `member`, and is no longer starting elsewhere.
fn has_left(node: &Node, name: &Name, member: NodeId) -> bool {
    let Some(agent) = node.agent(name) else { return true };

    let is_starting = agent.should_run
        && matches!(agent.phase, None | Some(AgentPhase::Starting | AgentPhase::Arriving));
    agent.node != Some(member) && !is_starting
}
