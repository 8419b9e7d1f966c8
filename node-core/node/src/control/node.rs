//! Commands about this node and about members.
//!
//! Most handlers pass a single command to the node's state machine. Revoking a member and stopping
//! this node take more care: they first check that no data would be lost, and hand the agents over
//! to other members, with the help of `operations::retire`.

use std::collections::BTreeMap;

use covey_node_logic::{
    Command,
    node::{FailoverTargetView, NodeState, SuccessionView},
    problems::Operation,
};
use covey_types::{NodeId, agent::ProgramPolicy, certificate::Role};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode, GetSuccession};
use crate::{
    observe::inspect::NodeLogQuery,
    operations::retire::{drain, last_copies, precondition},
    wake_on_lan::WakeTarget,
};

/// Revokes the membership of a node permanently.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RevokeMember {
    pub node: NodeId,
    /// `true` proceeds even if data would be lost or stranded; default `false`.
    #[serde(default)]
    #[ts(as = "Option<bool>", optional)]
    pub force: bool,
    /// `true` for a computer that is lost or stolen: it is removed without a hand-over, and all
    /// invites and join keys are revoked; default `false`.
    #[serde(default)]
    #[ts(as = "Option<bool>", optional)]
    pub lost: bool,
}

/// Accepts a member as the new admin after all admins were lost. This affects only this node; each
/// member has to accept the successor itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct AcceptSuccessor {
    /// This node, or a member that has made itself an admin.
    pub node: NodeId,
}

/// Stops this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct StopNode {
    /// `true` proceeds even if data would be lost or stranded; default `false`.
    #[serde(default)]
    #[ts(as = "Option<bool>", optional)]
    pub force: bool,
}

/// Changes the role of a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetRole {
    pub node: NodeId,
    #[serde(deserialize_with = "super::pairing::granted_role")]
    pub role: Role,
}

/// Shows where each agent of a node would move if that node were lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct WhatIfLost {
    pub node: NodeId,
}

/// Reads the newest log lines of a node, since its start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct ReadNodeLog {
    pub node: NodeId,
    /// Maximum number of lines; default: all that the node keeps.
    pub lines: Option<u32>,
    /// Text that the lines contain, regardless of case; default: all lines.
    pub search: Option<String>,
}

/// Renames this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RenameNode {
    /// New name, 1 to 40 characters.
    pub name: String,
}

/// Replaces the labels of this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct LabelNode {
    /// New labels: at most 32, with keys and values of at most 40 characters.
    pub labels: BTreeMap<String, String>,
}

/// Sets which users' programs this node runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetPrograms {
    pub programs: ProgramPolicy,
}

/// Declares this computer portable or fixed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct SetPortable {
    /// `true` for a computer that is carried around; default: `true` if it has a battery.
    pub portable: Option<bool>,
}

/// Marks the network that this computer is in now as one of its home networks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetHome {
    /// `false` to forget the network.
    pub home: bool,
}

/// Sends a wake-up signal to a member that is not up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct WakeNode {
    pub node: NodeId,
}

pub(super) async fn revoke(control: &Control, request: RevokeMember) -> ApiResult<()> {
    let RevokeMember { node: member, force, lost } = request;
    precondition::check(&control.node, Operation::Retire(member), force).await?;

    if lost {
        // The computer may be in a thief's hands, so skip the hand-over. The thief could use it to
        // delay the removal, or to give us forged data.
        control.execute(Command::Revoke { node: member }).await?;
        return control.execute(Command::UninviteAll).await;
    }

    let hand_over = drain::drain(&control.node, member).await;
    precondition::check_hand_over(hand_over, force)?;

    // If the member is still reachable, let it leave in good order: copy the snapshots that exist
    // only on its disk to other members, and then ask it to leave by itself.
    if is_alive(control, member).await? && member != control.node.id() && !force {
        last_copies::evacuate(&control.node, member).await?;

        let has_left = drain::dismiss(&control.node, member).await?;
        if has_left {
            return Ok(());
        }
    }

    control.execute(Command::Revoke { node: member }).await
}

async fn is_alive(control: &Control, member: NodeId) -> ApiResult<bool> {
    let views = control.view_now().await?;
    Ok(views
        .nodes
        .iter()
        .any(|node| node.id == member && node.state == NodeState::Alive))
}

pub(super) async fn succession(control: &Control, _: GetSuccession) -> ApiResult<SuccessionView> {
    Ok(control.node.read(covey_node_logic::Node::succession).await?)
}

pub(super) async fn accept_successor(control: &Control, request: AcceptSuccessor) -> ApiResult<()> {
    control.execute(Command::AcceptSuccessor { node: request.node }).await
}

pub(super) async fn set_role(control: &Control, request: SetRole) -> ApiResult<()> {
    control
        .execute(Command::SetRole { node: request.node, role: request.role })
        .await
}

pub(super) async fn rename(control: &Control, request: RenameNode) -> ApiResult<()> {
    control.execute(Command::Rename { name: request.name }).await
}

pub(super) async fn label(control: &Control, request: LabelNode) -> ApiResult<()> {
    control.execute(Command::SetLabels { labels: request.labels }).await
}

pub(super) async fn programs(control: &Control, request: SetPrograms) -> ApiResult<()> {
    control
        .execute(Command::SetPrograms { programs: request.programs })
        .await
}

pub(super) async fn portable(control: &Control, request: SetPortable) -> ApiResult<()> {
    control
        .execute(Command::SetPortable { portable: request.portable })
        .await
}

pub(super) async fn home(control: &Control, request: SetHome) -> ApiResult<()> {
    control.execute(Command::SetHome { home: request.home }).await
}

pub(super) async fn stop(control: &Control, request: StopNode) -> ApiResult<()> {
    precondition::check(&control.node, Operation::Stop, request.force).await?;
    if request.force {
        control.request_stop();
        return Ok(());
    }

    // Run the hand-over in its own task, so that it finishes even if the client disconnects. A
    // hand-over that was abandoned halfway would leave the node running, but refusing all agents.
    let (reply, outcome) = oneshot::channel();
    let task_control = control.clone();
    control.node.parts.tasks.spawn(async move {
        let result = drain::hand_over_before_stop(&task_control.node).await;
        if result.is_ok() {
            task_control.request_stop();
        }

        // The client may have disconnected in the meantime.
        let _ = reply.send(result);
    });

    // The task ends without a reply only if the node has stopped, which is what was asked for.
    let Ok(result) = outcome.await else { return Ok(()) };
    Ok(result?)
}

pub(super) async fn wake(control: &Control, request: WakeNode) -> ApiResult<()> {
    let node = request.node;
    let Some(target) = control.node.read(move |state| WakeTarget::find(state, node)).await? else {
        return Err(ErrorCode::UnknownNode { node }.into());
    };

    let result = control.node.parts.wake.wake(&target).await;
    result.map_err(|reason| ErrorCode::WakeRejected { reason }.into())
}

/// Returns log lines, oldest first.
pub(super) async fn log(control: &Control, request: ReadNodeLog) -> ApiResult<Vec<String>> {
    let ReadNodeLog { node, lines, search } = request;
    // By default there is no limit, and the empty search text matches every line.
    let query =
        NodeLogQuery { lines: lines.unwrap_or(u32::MAX), search: search.unwrap_or_default() };

    let Some(log_lines) = control.node.parts.rpc.query(node, &query).await else {
        let reason = format!("computer {} did not answer", node.short());
        return Err(ErrorCode::Unavailable { reason }.into());
    };
    Ok(log_lines)
}

pub(super) async fn what_if(
    control: &Control,
    request: WhatIfLost,
) -> ApiResult<Vec<FailoverTargetView>> {
    let lost_node = request.node;
    let targets = control
        .node
        .read(move |node| node.failover_targets(lost_node))
        .await?;
    targets.ok_or_else(|| ErrorCode::UnknownNode { node: lost_node }.into())
}
