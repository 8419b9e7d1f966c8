//! Commands that read the node's current view of the cluster once, without a subscription.

use covey_node_logic::{
    node::{AgentView, NodeView, StatusView},
    pairing::PairingView,
};

use super::{ApiResult, Control, GetPairing, GetStatus, ListAgents, ListNodes, caller::Caller};

pub(super) async fn status(control: &Control, _: GetStatus) -> ApiResult<StatusView> {
    Ok(control.view_now().await?.status.clone())
}

pub(super) async fn nodes(control: &Control, _: ListNodes) -> ApiResult<Vec<NodeView>> {
    Ok(control.view_now().await?.nodes.clone())
}

pub(super) async fn agents(caller: &Caller, _: ListAgents) -> ApiResult<Vec<AgentView>> {
    let mut agents = caller.view_now().await?.agents.clone();

    let is_program = caller.name().is_some();
    if is_program || caller.is_restricted_device() {
        agents.iter_mut().for_each(AgentView::redact);
    }
    if is_program {
        // A job that knows the id of a snapshot can fetch its files.
        agents.iter_mut().for_each(|agent| agent.data = None);
    }

    Ok(agents)
}

pub(super) async fn pairing(control: &Control, _: GetPairing) -> ApiResult<PairingView> {
    Ok(control.view_now().await?.pairing.clone())
}
