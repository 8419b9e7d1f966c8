//! Stacks without an instance: after a restart of the node, or between two versions.
//!
//! The containers of such a *detached* stack keep running while nothing supervises them. The node
//! knows them from the stack's record on the disk. It either attaches a new instance to them, or
//! stops them with the functions here.

use std::time::Duration;

use covey_os::task::TaskSet;
use covey_types::{Name, agent::LogStream};
use futures::future::join_all;
use tokio::time::{Instant, timeout};

use super::{
    ENGINE_RESTART_TIMEOUT, InstanceContainer, cleanup,
    engine::{Engine, EngineError},
    output::OutputCursor,
};
use crate::{
    log::InstanceLog,
    runtime::{
        host_state::HostInner,
        lifecycle::ProgramStartError,
        stack_table::{StackRecord, StackTable},
    },
};

/// Longest time for which a busy engine delays the start of the node.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for logging the output that a container wrote while nothing supervised it.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns the stacks to which the node can attach, and marks the others as ended.
pub(crate) async fn running(stacks: &StackTable) -> Vec<Name> {
    let records = stacks.all();
    let checks: Vec<_> = records.iter().map(|record| check_stack(stacks, record)).collect();
    join_all(checks).await.into_iter().flatten().collect()
}

/// Returns the name of a stack to which the node can attach, or else marks the stack as ended.
async fn check_stack(stacks: &StackTable, record: &StackRecord) -> Option<Name> {
    let name = &record.spec.name;
    if !stacks.has_ended(name).await && timeout(SEARCH_TIMEOUT, is_up(record)).await == Ok(true) {
        return Some(name.clone());
    }

    tracing::debug!(agent = %name, "the stack was not found running; marking it as ended");
    stacks.mark_ended(name).await;
    None
}

/// Returns `true` if a container of the stack runs. A stack also counts as up if all its services
/// were stopped on purpose, and the computer has not rebooted since.
async fn is_up(record: &StackRecord) -> bool {
    let engine = Engine { socket: record.socket.clone(), connections: TaskSet::default() };
    for service in record.services.values() {
        if engine.state(&service.id).await.is_ok_and(|state| state.running) {
            return true;
        }
    }

    record.boot.is_some() && record.services.values().all(|service| service.halt.is_some())
}

/// Stops a recorded stack gracefully. The caller holds its [lock](StackTable::lock_of).
///
/// # Errors
///
/// Containers may still run.
pub(crate) async fn stop(host: &HostInner, name: &Name) -> Result<(), ProgramStartError> {
    let programs = &host.programs;
    let Some(record) = programs.stacks.get(name) else {
        return Ok(());
    };
    programs.stacks.mark_ended(name).await;

    let engine = Engine::find().await?;
    stop_services(&engine, &programs.stacks, &record, &host.logs.open(name)).await?;
    Ok(cleanup::retire_stack(&engine, programs, name).await?)
}

/// Stops the containers of `record`, each before those that it depends on, and logs their output.
pub(super) async fn stop_services(
    engine: &Engine,
    stacks: &StackTable,
    record: &StackRecord,
    log: &InstanceLog,
) -> Result<(), EngineError> {
    let Some(project) = record.project() else { return Ok(()) };

    for stage in project.stages().into_iter().rev() {
        let stops: Vec<_> = stage
            .into_iter()
            .map(|name| stop_service(engine, stacks, record, name, log))
            .collect();
        for result in join_all(stops).await {
            result?;
        }
    }

    Ok(())
}

/// Stops the container of the service `name`, and copies its unread output to the log.
async fn stop_service(
    engine: &Engine,
    stacks: &StackTable,
    record: &StackRecord,
    name: &str,
    log: &InstanceLog,
) -> Result<(), EngineError> {
    let Some(project) = record.project() else { return Ok(()) };
    let Some(service) = project.services.get(name) else {
        return Ok(());
    };
    let Some(entry) = record.services.get(name) else {
        return Ok(());
    };
    let Some(found) = engine.find_container(&entry.id).await? else {
        return Ok(());
    };
    let log = log.masking(&found.secrets(&service.secrets)).for_service(name);

    let container = InstanceContainer::new(engine, &entry.id);
    if found.is_running() {
        // The node may have ended while the container was paused for a snapshot.
        let _not_paused = engine.resume(&entry.id).await;
        container.run_pre_stop(service, &log).await;
        container.stop(service.stop_grace()).await;
        engine.end(&entry.id, Instant::now() + ENGINE_RESTART_TIMEOUT).await?;
    }

    let cursor = OutputCursor::load(stacks.cursor_file(&record.spec.name, name)).await;
    let _incomplete = timeout(DRAIN_TIMEOUT, container.copy_output(log.clone(), cursor)).await;
    log.write(LogStream::Host, "stopped".to_owned());
    Ok(())
}
