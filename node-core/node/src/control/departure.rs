//! Hand-over of the agents of a running node, before it leaves the cluster or is removed from it.

use std::time::Duration;

use covey_core::{Command, Node, migration::HandOverReason};
use covey_types::{Name, NodeId, agent::AgentPhase};
use tokio::time::{Instant, sleep};

use super::{ApiResult, Control, ErrorCode};
use crate::base::requests::{AskError, DriverRequest};

/// Time for a hand-over: agents stop, and send the last changes of their data.
const HAND_OVER_TIMEOUT: Duration = Duration::from_mins(2);
/// Time for the transfer of this node's vote.
const VOTE_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval between two checks of a drain.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Hands the agents of other owners over; those of this node's user move to its new cluster.
pub(super) async fn hand_over_own(control: &Control) -> ApiResult<()> {
    let actor = control.node.id();
    let command = Command::HandOver { before: HandOverReason::Departure, limit: HAND_OVER_TIMEOUT };
    let queue = control.node.messages.request_queue();
    let begun = Instant::now();
    let outcome = queue.request(|reply| DriverRequest::Command { actor, command, reply }).await?;
    outcome.map_err(AskError::from)?;
    let left_behind = move |node: &Node| {
        let mut agents = movable_agents(node, actor);
        agents.retain(|name| node.agent_owner(name) != Some(actor));
        agents
    };
    let agents = control.node.read(left_behind).await?;
    if !agents.is_empty() && begun.elapsed() >= HAND_OVER_TIMEOUT {
        return Err(ErrorCode::HandOverIncomplete { agents }.into());
    }
    Ok(())
}

/// Passes this node's vote on, so that the remaining members keep their majority.
pub(super) async fn transfer_vote(control: &Control) {
    if let Some(group) = control.node.parts.consensus.group() {
        group.leave(VOTE_TIMEOUT).await;
    }
}

/// Drains another member, and waits until its agents run elsewhere: until then, their new nodes may
/// need its files.
pub(super) async fn drain(control: &Control, member: NodeId) -> ApiResult<()> {
    let mut agents = control.node.read(move |node| movable_agents(node, member)).await?;
    if agents.is_empty() || member == control.node.id() {
        return Ok(());
    }
    let deadline = control.node.settings().values().drain_deadline;
    control.done(Command::Drain { node: member, deadline }).await?;
    let until = Instant::now() + HAND_OVER_TIMEOUT;
    while Instant::now() < until {
        let pending = move |node: &Node| {
            agents.retain(|name| !has_left(node, name, member));
            agents
        };
        agents = control.node.read(pending).await?;
        if agents.is_empty() {
            return Ok(());
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(ErrorCode::HandOverIncomplete { agents }.into())
}

/// Returns the running agents of a present member that another node can run.
fn movable_agents(node: &Node, member: NodeId) -> Vec<Name> {
    let agents = node.agents().into_iter().filter(|agent| {
        agent.node == Some(member) && agent.phase == Some(AgentPhase::Running) && agent.should_run
    });
    agents.map(|agent| agent.id).filter(|name| node.has_other_node(name, member)).collect()
}

fn has_left(node: &Node, name: &Name, member: NodeId) -> bool {
    node.agent(name).is_none_or(|agent| {
        let is_under_way =
            matches!(agent.phase, None | Some(AgentPhase::Starting | AgentPhase::Arriving));
        agent.node != Some(member) && !(agent.should_run && is_under_way)
    })
}
