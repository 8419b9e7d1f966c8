//! Hand-over of the agents of a running node, before it stops, leaves the cluster or is removed.

use std::time::Duration;

use covey_node_logic::{Command, Node, migration::HandOverReason, problems::Operation};
use covey_types::{Name, NodeId, agent::AgentPhase};
use tokio::{
    task::spawn_blocking,
    time::{Instant, sleep},
};

use super::{RetireError, last_copies, precondition};
use crate::{
    NodeHandle,
    base::requests::{AskError, DriverRequest},
    work::retirement,
};

/// Timeout of a hand-over, in which agents stop and send the last changes of their data.
const HAND_OVER_TIMEOUT: Duration = Duration::from_mins(2);
/// Timeout for the transfer of this node's vote.
const VOTE_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval between two checks of a drain.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Passes the agents of other users and the snapshots on, before this node leaves its cluster. With
/// `force`, what cannot be passed on is no error.
pub(crate) async fn prepare_leave(handle: &NodeHandle, force: bool) -> Result<(), RetireError> {
    precondition::check(handle, Operation::Leave, force).await?;

    // The history goes first: it may take long, and agents can return here after a hand-over.
    handle.parts.host.snapshot_changed_folders().await;
    let history = last_copies::pass_on_history(handle).await;
    if !force {
        history?;
    }

    precondition::check_hand_over(hand_over_foreign_agents(handle).await, force)?;
    // An agent that has stopped for the hand-over leaves a last snapshot behind.
    precondition::check(handle, Operation::Leave, force)
        .await
        .map_err(RetireError::after_hand_over)?;
    stash_foreign_files(handle).await
}

/// Turns the excluded files of agents that stay behind into leftovers, so that a person finds them.
async fn stash_foreign_files(handle: &NodeHandle) -> Result<(), RetireError> {
    let (me, host) = (handle.id(), handle.parts.host.clone());
    let foreign_agents = move |node: &Node| {
        let mut names = node.data_names();
        names.retain(|name| node.agent_owner(name) != Some(me));
        names
    };
    let agents = handle.read(foreign_agents).await?;

    let stash = move || {
        for agent in agents {
            if let Err(error) = host.stash_excluded(&agent) {
                tracing::warn!(%agent, %error, "excluded files stay in their data folder");
            }
        }
    };
    drop(spawn_blocking(stash).await);
    Ok(())
}

/// Hands over the agents on this node that belong to other users. The agents of this node's user
/// move with the node to its new cluster.
async fn hand_over_foreign_agents(handle: &NodeHandle) -> Result<(), RetireError> {
    let actor = handle.id();
    let start = Instant::now();
    hand_over(handle, HandOverReason::Departure, HAND_OVER_TIMEOUT).await?;
    let remaining_foreign_agents = move |node: &Node| {
        let mut agents = movable_agents(node, actor);
        agents.retain(|name| node.agent_owner(name) != Some(actor));
        agents
    };
    let agents = handle.read(remaining_foreign_agents).await?;
    if !agents.is_empty() && start.elapsed() >= HAND_OVER_TIMEOUT {
        return Err(RetireError::HandOverIncomplete { agents });
    }
    Ok(())
}

/// Hands over the agents with data, and waits until their last snapshots are on other members. After
/// an error, the agents may run here again; otherwise the caller must stop the node.
pub(crate) async fn hand_over_before_stop(handle: &NodeHandle) -> Result<(), RetireError> {
    let limit = HAND_OVER_TIMEOUT + handle.read(Node::longest_stop_grace).await?;
    // A full disk can fail either command after it has taken effect, so only the check decides.
    drop(hand_over(handle, HandOverReason::Shutdown, limit).await);

    let result = precondition::check(handle, Operation::Stop, false).await;
    if result.is_err() {
        drop(handle.execute(Command::EndHandOver).await);
    }
    result.map_err(RetireError::after_hand_over)
}

async fn hand_over(
    handle: &NodeHandle,
    before: HandOverReason,
    limit: Duration,
) -> Result<(), RetireError> {
    let (actor, command) = (handle.id(), Command::HandOver { before, limit });
    let queue = handle.messages.request_queue();
    let outcome = queue.request(|reply| DriverRequest::Command { actor, command, reply }).await?;
    outcome.map_err(AskError::from)?;
    Ok(())
}

/// Passes this node's vote on, so that the remaining members keep their majority.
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
        let retain_pending = move |node: &Node| {
            agents.retain(|name| !has_left(node, name, member));
            agents
        };
        agents = handle.read(retain_pending).await?;
        if agents.is_empty() {
            return Ok(());
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(RetireError::HandOverIncomplete { agents })
}

/// Returns the running agents of a present member that another node can run.
fn movable_agents(node: &Node, member: NodeId) -> Vec<Name> {
    let agents = node.agents().into_iter().filter(|agent| {
        agent.node == Some(member) && agent.phase == Some(AgentPhase::Running) && agent.should_run
    });
    agents.map(|agent| agent.id).filter(|name| node.has_other_node(name, member)).collect()
}

/// Returns `true` if the agent `name` is off `member`, and is no longer starting elsewhere.
fn has_left(node: &Node, name: &Name, member: NodeId) -> bool {
    node.agent(name).is_none_or(|agent| {
        let is_under_way =
            matches!(agent.phase, None | Some(AgentPhase::Starting | AgentPhase::Arriving));
        agent.node != Some(member) && !(agent.should_run && is_under_way)
    })
}
