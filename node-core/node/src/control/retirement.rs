//! Commands that retire a member: its agents and snapshots move away before it is removed.

use covey_types::{NodeId, certificate::Role};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, requests::requests_with};
use crate::operations::retire;
pub use crate::operations::retire::{RetirementObstacle, RetirementObstacleKind, RetirementView};

requests_with! {
    { pub node: NodeId }
    /// Lists the agents, snapshots and duties that still depend on a member.
    GetRetirement
    /// Moves the agents and snapshots of a member to other members, and then removes the member.
    RetireNode
}

pub(super) async fn get(control: &Control, request: GetRetirement) -> ApiResult<RetirementView> {
    Ok(retire::preview(&control.node, request.node).await?)
}

pub(super) async fn retire(control: &Control, request: RetireNode) -> ApiResult<()> {
    // Only an admin may retire another member.
    if request.node != control.node.id() {
        control.authorise(Role::Admin).await?;
    }

    Ok(retire::run(&control.node, request.node).await?)
}
