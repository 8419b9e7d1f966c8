//! Containers, run by the engine of the node: Docker or Podman. `project` supervises them.
//!
//! An *instance* is one run of an agent. A single container is created for one instance, and the
//! guard process kills it if its node dies. The containers of a *stack*, an agent from a compose
//! file, pass from one instance to the next: see `detached`. `cleanup` removes both kinds.

pub(crate) mod bind_mounts;
pub(crate) mod cleanup;
pub(crate) mod compose;
mod cpu_limit;
pub(crate) mod detached;
mod engine;
mod exec;
pub(crate) mod foreign;
mod hooks;
pub(crate) mod image;
mod inspection;
mod launches;
pub(crate) mod mount_survey;
mod output;
pub(crate) mod places;
pub(crate) mod project;
pub(crate) mod proxy;
pub(crate) mod published_ports;
mod route;
mod socket;
#[cfg(test)]
#[cfg(unix)]
mod tests;
pub(crate) mod writers;
mod written_files;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use covey_os::{task::Task, timer};
use covey_types::{
    Epoch, Name,
    agent::{AgentLimits, ExitReason, LogStream},
};
use tokio::time::{self, Instant};

pub use self::engine::report::{EngineDescription, EngineReport, engine_report};
use self::engine::{ContainerState, Engine, EngineError};
pub(crate) use self::image::{ImageSource, locate_image};
use super::resources::RuntimeResources;
use crate::log::InstanceLog;

/// Number of `SIGKILL` in a container.
const KILL_SIGNAL: i32 = 9;
/// Interval at which the engine is asked whether a container has exited. The end of the output
/// normally shows that, but Podman 4 keeps the output open if a container exits right away.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Time for which a container is checked at every [`CHECK_INTERVAL`] after its start.
const EARLY_EXIT_TIME: Duration = Duration::from_secs(30);
/// Interval of the later checks, which are only a safety net.
const LATE_CHECK_INTERVAL: Duration = Duration::from_mins(1);
/// Time between two requests to an engine that does not respond, or whose output broke off.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// Longest time that an engine is expected to be down for a restart, such as during an update.
const ENGINE_RESTART_TIMEOUT: Duration = Duration::from_secs(30);

/// Container of a service.
#[derive(Clone, Debug)]
pub(crate) struct InstanceContainer {
    engine: Engine,
    /// Id of the container.
    name: String,
    /// `true` if the engine has failed to respond since the container was last seen running.
    was_engine_down: Arc<AtomicBool>,
}

/// Returns the name of an instance's network, which is also the prefix of its containers' names.
fn instance_prefix(agent: &Name, epoch: Epoch) -> String {
    format!("covey-{}-{}", agent.as_str().replace('/', "."), epoch.0)
}

/// Returns `true` if an engine answers on this computer.
pub(crate) async fn has_engine() -> bool {
    let Ok(engine) = Engine::find().await else { return false };
    engine.answers().await
}

/// Returns the folder in which the engine stores images, containers and volumes.
pub(crate) async fn storage_folder() -> Option<String> {
    let engine = Engine::find().await.ok()?;
    let description: serde_json::Value = engine.get("/info").await.ok()?;
    Some(description.get("DockerRootDir")?.as_str()?.to_owned())
}

impl InstanceContainer {
    fn new(engine: &Engine, id: &str) -> Self {
        Self { engine: engine.clone(), name: id.to_owned(), was_engine_down: Arc::default() }
    }

    /// Requests a graceful stop. Returns `true` if the container has ended within `grace`.
    async fn stop(&self, grace: Duration) -> bool {
        /// Exit code that engines report after `SIGKILL`.
        const KILLED: i32 = 128 + KILL_SIGNAL;

        if let Err(error) = self.engine.stop(&self.name, grace).await {
            tracing::warn!(container = %self.name, %error, "killed, not stopped");
            return self.engine.has_ended(&self.name).await;
        }

        // The engine reports success even if it had to kill the container after `grace`.
        let state = self.engine.state(&self.name).await;
        let was_killed = state.is_ok_and(|state| state.exit_code == KILLED);
        !was_killed
    }

    /// Pauses the container. Some engines without root cannot do that.
    pub(crate) async fn pause(&self) -> Result<(), String> {
        let result = self.engine.pause(&self.name).await;
        if matches!(result, Err(EngineError::NoResponse(_))) {
            // The engine may have paused the container, with only its response lost.
            self.resume().await;
        }

        result.map_err(|error| error.to_string())
    }

    /// Resumes the container. Retries while the engine does not respond, because it may be
    /// restarting. Returns `false` if that fails, also because the container was not paused.
    pub(crate) async fn resume(&self) -> bool {
        let deadline = Instant::now() + ENGINE_RESTART_TIMEOUT;
        while let Err(error) = self.engine.resume(&self.name).await {
            let may_be_restarting = matches!(error, EngineError::NoResponse(_));
            if !may_be_restarting || Instant::now() > deadline {
                tracing::warn!(container = %self.name, %error, "cannot resume the container");
                return false;
            }
            time::sleep(RETRY_INTERVAL).await;
        }

        true
    }

    /// Waits until the container has ended. The end of the `output` task shows that; the engine is
    /// also polled in case the output stays open.
    async fn wait_for_exit(&self, output: &mut Task) {
        let start = Instant::now();
        let mut checked_at = start;

        loop {
            tokio::select! {
                biased;
                _ = &mut *output => return,
                _ = timer::pause(CHECK_INTERVAL) => {}
            }

            // After an outage, only a check records that the engine is back.
            let is_due = checked_at < start + EARLY_EXIT_TIME
                || checked_at.elapsed() >= LATE_CHECK_INTERVAL
                || self.was_engine_down.load(Ordering::Acquire);
            if is_due {
                if self.has_ended().await {
                    return;
                }
                checked_at = Instant::now();
            }
        }
    }

    /// Like [`Engine::has_ended`], and records an outage of the engine.
    async fn has_ended(&self) -> bool {
        let is_down = match self.engine.state(&self.name).await {
            Ok(ContainerState { running: false, .. }) | Err(EngineError::Missing(_)) => {
                return true;
            }
            Ok(_) | Err(EngineError::Reported(_)) => false,
            Err(EngineError::NoResponse(_)) => true,
        };

        self.was_engine_down.store(is_down, Ordering::Release);
        false
    }

    /// Returns the state of the ended container.
    ///
    /// An engine that shuts down stops its containers, and a server then exits with code 0. That
    /// would look as if it had finished its work, so it is reported as terminated instead.
    async fn final_state(&self) -> Result<ContainerState, EngineError> {
        /// Exit code that engines report after `SIGTERM`.
        const TERMINATED: i32 = 143;

        let was_engine_down = self.was_engine_down.swap(false, Ordering::AcqRel);
        let mut state = self.engine.state(&self.name).await?;
        if was_engine_down && state.exit_code == 0 {
            state.exit_code = TERMINATED;
        }

        Ok(state)
    }

    /// Copies the output from `cursor` to the log, until the container has ended.
    async fn copy_output(self, log: InstanceLog, cursor: output::OutputCursor) {
        loop {
            if let Err(error) = self.engine.copy_output(&self.name, &cursor, &log).await {
                tracing::debug!(
                    container = %self.name,
                    %error,
                    "container output ended unexpectedly"
                );
            }

            // The output also ends if the connection to the engine breaks.
            if self.has_ended().await {
                return;
            }
            time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Kills the container, if it runs. Returns its name if the engine has not confirmed the end
    /// by `deadline`; the container then stays registered with the guard.
    async fn end(self, programs: &RuntimeResources, deadline: Instant) -> Option<String> {
        if let Err(error) = self.engine.end(&self.name, deadline).await {
            tracing::warn!(%error, "the container may still run");
            return Some(self.name);
        }

        // Passing no socket tells the guard process that it no longer has to kill this container.
        if let Ok(spawner) = programs.spawner() {
            spawner.guard_container(self.name, None).await;
        }
        None
    }
}

/// Returns the exit reason of a container that ended without being told to stop.
fn exit_reason(
    state: Result<ContainerState, EngineError>,
    limits: AgentLimits,
    log: &InstanceLog,
) -> ExitReason {
    let limit_mib = limits.memory_mib;
    match state {
        // `MAX_MEMORY_MIB` stands for no limit, which the container cannot have exceeded.
        Ok(state) if state.oom_killed && limit_mib < AgentLimits::MAX_MEMORY_MIB => {
            ExitReason::OverMemory { used_mib: limit_mib, limit_mib }
        }
        Ok(state) => ExitReason::Exited { code: state.exit_code },
        Err(error) => {
            log.write(LogStream::Host, format!("the container was removed: {error}"));
            ExitReason::Killed { signal: KILL_SIGNAL }
        }
    }
}
