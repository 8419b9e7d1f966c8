//! Dispatch of an instance to its runtime.

use std::{fs, sync::Arc};

use covey_os::task::TaskSet;
use covey_types::agent::{ExitReason, Runtime};
use tokio::sync::{mpsc, watch};

use super::{
    agent::{EndpointServer, RunningAgent},
    container::{cleanup, project, proxy::ProxyContainer},
    folders::ProxySource,
    host_state::HostInner,
    lifecycle::TerminateOrder,
    process::tree,
    program::{files, run},
    programs::{ProgramParts, Programs},
};
use crate::{config::HostConfig, container_network::ContainerNetworks, log::InstanceLog};

/// Cleans up after earlier processes of this node, and starts the state that programs and containers
/// share.
pub(crate) fn start_programs(
    config: HostConfig,
    container_networks: watch::Sender<ContainerNetworks>,
    tasks: &TaskSet,
) -> Programs {
    // The shell takes seconds, for which a running node must not block.
    #[cfg(target_os = "macos")]
    crate::login_shell::search_path();
    // The port of the last run may belong to another user by now, who must get no token.
    let _missing = fs::remove_file(HostConfig::address_file(&config.home));
    #[cfg(target_os = "linux")]
    crate::guard::daemons::kill_orphans_below(&config.data_dir);
    tree::resume_below(&config.data_dir);

    let ended = Arc::default();
    let proxy = ProxyContainer::new(config.node, config.guard.clone(), Arc::clone(&ended));
    let proxy = proxy.map(|proxy| -> Box<dyn ProxySource> { Box::new(proxy) });
    let programs = Programs::start(config, Arc::clone(&ended), proxy, container_networks, tasks);
    tasks.spawn(cleanup::run(ended, programs.node, programs.leftovers.clone()));
    files::sweep(&programs.work_dir, &programs.leftovers);
    programs
}

/// Runs a program or containers until their end, between the preparation of their data folder and its
/// last snapshot. Calls `started` once they accept calls or connections.
///
/// Returns the exit reason, and `true` if a message was in progress.
pub(crate) async fn run_process(
    host: &HostInner,
    agent: &RunningAgent,
    context: ProgramParts<'_>,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    started: impl FnMut() + Send,
) -> (ExitReason, bool) {
    if let Some(folder) = &agent.folder
        && let Err(reason) = folder.prepare(host, context, orders).await
    {
        return (reason, false);
    }

    let programs = &host.programs;
    let (reason, was_handling) = match &context.spec.runtime {
        Runtime::Project(services) => {
            (project::run_to_end(programs, context, services, orders, started).await, false)
        }
        Runtime::Program(_) | Runtime::Builtin { .. } | Runtime::Endpoint { .. } => {
            run::run_to_end(programs, context, agent.mcp.as_ref(), orders, started).await
        }
    };

    // A node that is shutting down skips the last snapshot. The folder stays open, and is
    // snapshotted at the next start of the node.
    if let Some(folder) = &agent.folder
        && !host.is_closed()
    {
        folder.close(host, context.instance, &reason).await;
    }
    (reason, was_handling)
}

/// Follows the server of an endpoint until it is unusable, or an order ends the instance. Calls
/// `started` once the server answers.
pub(crate) async fn follow_endpoint(
    agent: &RunningAgent,
    server: &EndpointServer,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    log: &InstanceLog,
    started: impl FnOnce() + Send,
) -> ExitReason {
    match server {
        EndpointServer::Port(port) => port.run_to_end(orders, log, started).await,
        EndpointServer::Api(api) => api.run_to_end(orders, log, started).await,
        EndpointServer::Mcp(remote) => {
            let Some(mcp) = &agent.mcp else {
                return ExitReason::NotStarted { error: "it is no MCP server".to_owned() };
            };
            // Boxed, because this future would enlarge that of every instance.
            Box::pin(remote.run_to_end(mcp, &agent.instance, orders, log, started)).await
        }
    }
}
