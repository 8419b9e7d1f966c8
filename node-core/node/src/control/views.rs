//! Commands that read the node's current view of the cluster once, without a subscription.

use covey_node_logic::{
    node::{AgentView, NodeView, StatusView},
    pairing::PairingView,
};
use covey_types::agent::{Program, ProjectService, Runtime};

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
    if is_program {
        agents.iter_mut().for_each(remove_private);
    }

    Ok(agents)
}

/// Removes everything that other programs must not learn about an agent. Its command line,
/// environment and last output may contain secrets. The ids of its stored files are removed too,
/// because a job that knows an id can fetch the files.
fn remove_private(agent: &mut AgentView) {
    match &mut agent.runtime {
        Runtime::Program(Program { command, env, tree, .. }) => {
            command.clear();
            env.clear();
            *tree = None;
        }
        Runtime::Project(project) => {
            for service in project.services.values_mut() {
                *service =
                    ProjectService { image: service.image.clone(), ..ProjectService::default() };
            }
        }
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } => {}
    }

    agent.data = None;
    if let Some(exit) = &mut agent.last_exit {
        exit.tail.clear();
    }
}

pub(super) async fn pairing(control: &Control, _: GetPairing) -> ApiResult<PairingView> {
    Ok(control.view_now().await?.pairing.clone())
}
