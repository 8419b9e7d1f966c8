//! Runs each instance with the runtime that fits it: a program, containers, or an *endpoint* (an
//! existing server that Covey only monitors and forwards requests to).
//!
//! The host calls `start_programs` once, and then `run_builtin`, `run_process` or
//! `follow_endpoint` for each instance. A stack's containers can outlive their instance, for example
//! while the node restarts. The instance then *detaches* from them, and the next instance may
//! *attach* to them.

use std::{fs, io, sync::Arc};

use covey_os::{profile, task::TaskSet};
use covey_types::agent::{DataStart, ExitReason, Runtime};
use futures::future::BoxFuture;
use tokio::sync::{mpsc, watch};

use super::{
    agent::{EndpointServer, RunningAgent},
    builtin::Builtins,
    container::{cleanup, detached, places::check_no_container, project, proxy::ProxyContainer},
    ended_instances::EndedInstances,
    folders::ProxySource,
    host_state::HostInner,
    lifecycle::TerminateOrder,
    preflight,
    process::tree,
    program::{files, run},
    resources::{RunContext, RuntimeResources},
    stack_table::StackTable,
};
use crate::{config::HostConfig, container_network::ContainerNetworks, log::InstanceLog};

/// Cleans up after earlier processes of this node, and starts the state that programs and
/// containers share.
pub(crate) fn start_programs(
    config: HostConfig,
    container_networks: watch::Sender<ContainerNetworks>,
    tasks: &TaskSet,
) -> RuntimeResources {
    // Asking the login shell takes seconds, so it is done now, before it could block a running
    // node.
    #[cfg(target_os = "macos")]
    crate::login_shell::search_path();

    // Delete the address that the node's previous run has published. Another user may be listening
    // on that port by now, and clients would send them their token. The file may not exist.
    let _ = fs::remove_file(profile::address_file(&config.home));

    let data_dir = config.data_dir.clone();
    let stacks = Arc::new(StackTable::load(&config.home.join("running")));
    tasks.spawn_critical("leases of stacks", stacks.feed_watchdog(config.guard.clone()));

    let ended = Arc::new(EndedInstances::new(stacks));
    let proxy = ProxyContainer::new(config.node, config.guard.clone(), Arc::clone(&ended))
        .map(|proxy| -> Box<dyn ProxySource> { Box::new(proxy) });
    let programs = RuntimeResources::start(
        config,
        Arc::clone(&ended),
        proxy,
        check_no_container,
        container_networks,
        tasks,
    );

    // If the node was killed, it may have left processes behind, or paused for a snapshot.
    for folder in programs.folders.disks.folders().iter().chain([&data_dir]) {
        #[cfg(target_os = "linux")]
        crate::process_guard::daemons::kill_orphans_below(folder);
        tree::resume_below(folder);
    }

    tasks.spawn(cleanup::run(ended, programs.node, programs.leftovers.clone()));
    files::sweep(&programs.work_dir, &programs.leftovers);
    programs
}

/// Prepares the data folder, runs the program or containers until they end, and takes the folder's
/// last snapshot. Calls `started` once they accept calls or connections. A project awaits
/// `snapshot_databases` between the stop of its old containers and the start of the new ones.
///
/// Returns the exit reason, and `true` if a message was in progress.
pub(crate) async fn run_process(
    host: &HostInner,
    agent: &RunningAgent,
    context: RunContext<'_>,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    started: impl FnMut() + Send,
    snapshot_databases: BoxFuture<'_, io::Result<()>>,
) -> (ExitReason, bool) {
    let programs = &host.programs;
    let instance = context.instance;
    // This is asked anew at each step, because containers start and stop in between.
    let has_containers = || programs.stacks.get(&instance.name).is_some();

    // Only one instance or clean-up task at a time may control a stack's containers.
    let _stack_lock = if instance.outlives_node || has_containers() {
        Some(programs.stacks.lock_of(&instance.name).lock_owned().await)
    } else {
        None
    };

    let attached_start = match Box::pin(prepare(host, agent, context, orders)).await {
        Ok(start) => start,
        Err(reason) => {
            stop_unless_detaching(host, context).await;
            let was_handling = false;
            return (reason, was_handling);
        }
    };

    let (reason, was_handling) = match &context.spec.runtime {
        Runtime::Project(services) => {
            // If running containers are updated, the project awaits this future to take the
            // snapshot that a failed update is rolled back to.
            let begin_trial = Box::pin(async move {
                snapshot_databases.await?;
                match (&agent.folder, attached_start) {
                    (Some(folder), Some(start)) => folder.begin_trial(host, instance, start).await,
                    _ => Ok(()),
                }
            });
            let reason =
                project::run_to_end(programs, context, services, orders, started, begin_trial)
                    .await;
            let was_handling = false;
            (reason, was_handling)
        }
        Runtime::Program(_) | Runtime::Builtin { .. } | Runtime::Endpoint { .. } => {
            run::run_to_end(programs, context, agent.mcp.as_ref(), orders, started).await
        }
    };

    // Containers that are still running may write to the data folder, so it has to stay marked as
    // open, which means in use (invariant H5 in the crate's documentation).
    if has_containers() {
        if let Some(folder) = &agent.folder {
            folder.detach(host, instance).await;
        }
        if instance.is_stopping() {
            stop_unless_detaching(host, context).await;
        }
    }

    if let Some(folder) = &agent.folder
        && !has_containers()
    {
        folder.close(host, instance, &reason).await;
    }

    (reason, was_handling)
}

/// Runs a built-in agent until it ends, between the opening and the last snapshot of its state, if
/// it keeps one. Calls `started` once it accepts calls.
pub(crate) async fn run_builtin(
    host: &HostInner,
    agent: &RunningAgent,
    builtin: &Builtins,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    started: impl FnOnce() + Send,
) -> ExitReason {
    let instance = &agent.instance;
    let open_log = || host.logs.open(&instance.name);

    // These futures are boxed, because built-in agents come in thousands, and few keep a state.
    if let Some(folder) = &agent.folder {
        let (log, no_obstacle) = (open_log(), Box::pin(async { None }));
        if let Err(reason) =
            Box::pin(folder.prepare(host, instance, &log, orders, no_obstacle)).await
        {
            return reason;
        }
    }

    started();
    let reason = builtin.run_to_end(orders, open_log).await;

    if let Some(folder) = &agent.folder {
        Box::pin(folder.close(host, instance, &reason)).await;
    }
    reason
}

/// Stops any containers that the instance cannot take over, and prepares the data folder.
///
/// Returns `Some` only if the instance attaches to running containers that have a data folder. The
/// value says which data the node has chosen for this start.
async fn prepare(
    host: &HostInner,
    agent: &RunningAgent,
    context: RunContext<'_>,
    orders: &mut mpsc::Receiver<TerminateOrder>,
) -> Result<Option<DataStart>, ExitReason> {
    let stacks = &host.programs.stacks;
    let name = &context.spec.name;

    let attaches = stacks
        .get(name)
        .is_some_and(|stack| project::can_attach(&stack, context.spec))
        && !stacks.has_ended(name).await;
    if !attaches {
        detached::stop(host, name).await?;
        cleanup::stop_retained(&host.programs, name).await?;
    }

    let Some(folder) = &agent.folder else { return Ok(None) };
    if attaches {
        let start = folder.attach(host, context, orders).await?;
        return Ok(Some(start));
    }

    let arrival_check = Box::pin(preflight::check_arrival(&host.programs, context));
    folder
        .prepare(host, context.instance, context.log, orders, arrival_check)
        .await?;
    Ok(None)
}

/// Stops the agent's remaining containers, unless they are meant to outlive this instance.
async fn stop_unless_detaching(host: &HostInner, context: RunContext<'_>) {
    if !context.instance.is_detaching() {
        // A stop that fails is tried again later.
        let _ = Box::pin(detached::stop(host, &context.spec.name)).await;
    }
}

/// Monitors an endpoint's server until it is unusable, or an order ends the instance. Calls
/// `started` once the server answers.
pub(crate) async fn follow_endpoint(
    server: &EndpointServer,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    log: &InstanceLog,
    started: impl FnOnce() + Send,
) -> ExitReason {
    match server {
        EndpointServer::Port(port) => port.run_to_end(orders, log, started).await,
        EndpointServer::Api(api) => api.run_to_end(orders, log, started).await,
    }
}
