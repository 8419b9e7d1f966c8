//! Agents that are containers: run by the engine of the node, Docker or Podman.
//!
//! A container is created for one instance, and removed at the end of the instance. The guard kills
//! the containers of a node that died; the next process of the node removes them.

mod engine;
mod image;
mod output;
mod request;
mod route;
#[cfg(test)]
mod tests;

use std::{sync::Arc, time::Duration};

use covey_os::task::Task;
use covey_types::{
    NodeId,
    agent::{AgentLimits, Container, DataFolder, ExitReason, LogStream},
};
use rustix::process::Signal as Kill;
use tokio::{
    fs,
    sync::{OnceCell, mpsc, oneshot},
    task::JoinSet,
    time::{self, Instant, MissedTickBehavior, timeout},
};

use self::engine::{ContainerState, Engine, EngineError};
use super::{
    data::FolderUser,
    instance::{Instance, TerminateOrder, ended_by},
    memory::GroupUsage,
    ports::{self, AssignedPort},
    program::files::ProgramStartError,
    programs::{ProgramParts, Programs},
    supervisor::{Supervisor, Verdict, classify_early_exit, killed, stop_reason},
};
use crate::log::InstanceLog;

/// Capacity of the queue of signals: a start, and an end.
const SIGNALS: usize = 2;
/// Interval at which a container with open output is polled for its exit. Podman 4 misses the exit
/// of a container that ends at once.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Time between two requests to an engine that does not respond, or whose output broke off.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// Time that an engine takes for a restart, such as during an update.
const RESTART_TIME: Duration = Duration::from_secs(30);
/// Time for the remaining output to arrive after the end.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
/// Interval of the metrics.
const MEASURE_INTERVAL: Duration = Duration::from_secs(1);

/// Container of one instance. Its name contains the epoch, so that no other instance has it.
#[derive(Clone, Debug)]
pub(crate) struct InstanceContainer {
    engine: Engine,
    name: String,
}

/// Runs a container until its end, and calls `started` once its ports accept connections.
pub(crate) async fn live(
    programs: &Programs,
    part: ProgramParts<'_>,
    container: &Container,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    mut started: impl FnMut() + Send,
) -> ExitReason {
    let run = run(programs, part, container, orders, &mut started);
    let reason = run.await.unwrap_or_else(ExitReason::from);
    part.log.write(LogStream::Host, format!("ended: {reason}"));
    reason
}

async fn run(
    programs: &Programs,
    part: ProgramParts<'_>,
    container: &Container,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    started: &mut (impl FnMut() + Send),
) -> Result<ExitReason, ProgramStartError> {
    let prepared = async {
        sweep(&programs.swept, programs.node).await?;
        let engine = Engine::find().await?;
        let secrets = programs.secrets(&part.spec.secrets).await?;
        engine.ensure_image(&container.image, part.log).await?;
        Ok::<_, ProgramStartError>((engine, secrets))
    };
    let (engine, secrets) = tokio::select! {
        prepared = prepared => prepared?,
        order = orders.recv() => return Ok(ended_by(order)),
    };
    let log = part.log.masking(&secrets);
    let part = ProgramParts { log: &log, secrets: &secrets, ..part };
    let agent = part.spec.name.as_str().replace('/', ".");
    let name = format!("covey-{agent}-{}", part.instance.epoch.0);
    let instance = InstanceContainer { engine, name };
    let reason = match instance.start(programs, part, container).await {
        Ok(ports) => Ok(instance.follow(programs, part, ports, orders, started).await),
        Err(error) => Err(error),
    };
    instance.remove(programs).await;
    reason
}

/// Removes the containers that earlier processes of this node left behind, once there is an engine.
async fn sweep(swept: &OnceCell<()>, node: NodeId) -> Result<(), ProgramStartError> {
    let remove_all = || async move {
        let engine = Engine::find().await?;
        for id in engine.containers_of(node).await? {
            engine.clear(&id).await?;
        }
        Ok::<_, ProgramStartError>(())
    };
    swept.get_or_try_init(remove_all).await?;
    Ok(())
}

/// Removes the containers that earlier processes of this node left behind. Without an engine, the
/// next start of a container does.
pub(crate) async fn sweep_at_start(swept: Arc<OnceCell<()>>, node: NodeId) {
    if let Err(error) = sweep(&swept, node).await {
        tracing::debug!(?error, "containers of earlier processes are not removed yet");
    }
}

impl InstanceContainer {
    /// Creates and starts the container. Returns its ports.
    async fn start(
        &self,
        programs: &Programs,
        part: ProgramParts<'_>,
        container: &Container,
    ) -> Result<Vec<AssignedPort>, ProgramStartError> {
        let mut container = container.clone();
        if let Some((_, folder)) = programs.folder_variable(part.spec) {
            // `Z` admits the container on systems that label files.
            container.volumes.push(format!("{folder}:{}:Z", DataFolder::CONTAINER_PATH));
        }
        for path in container.node_paths() {
            // An engine would create an empty folder.
            if !fs::try_exists(path).await? {
                let error = format!("there is no {path} on this node, a volume of the container");
                return Err(ProgramStartError::CannotRun(error));
            }
        }
        let route = self.engine.route_to_node().await?;
        if let Some(bridge) = route.bridge {
            // The node opens its ports there while the engine creates the container.
            programs
                .container_network
                .send_if_modified(|known| known.replace(bridge) != Some(bridge));
        }
        let ports = ports::publish(&part.spec.ports).await?;
        let request = request::creation(part, &container, programs.node, &route, &ports);
        let socket = Some(self.engine.socket.clone());
        programs.spawner()?.guard_container(self.name.clone(), socket).await;
        self.engine.create(&self.name, &request).await?;
        self.engine.start(&self.name).await?;
        part.instance.set_ports(ports.clone());
        part.instance.set_folder_user(Some(FolderUser::Container(self.clone())));
        part.log.write(LogStream::Host, format!("started as container {}", self.name));
        Ok(ports)
    }

    /// Follows the running container until it has ended, and returns the exit reason.
    async fn follow(
        &self,
        programs: &Programs,
        part: ProgramParts<'_>,
        ports: Vec<AssignedPort>,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        started: &mut (impl FnMut() + Send),
    ) -> ExitReason {
        let (signal, signals) = mpsc::channel(SIGNALS);
        let (ready, _no_writer) = oneshot::channel();
        let start = programs.starts(part.instance.limits.start_ms);
        let mut supervisor = Supervisor::new(signals, ready, start);
        // Aborted at the end of this function.
        let mut tasks = JoinSet::new();
        tasks.spawn(ports::watch_start(ports, signal));
        tasks.spawn(self.clone().measure(Arc::clone(part.instance)));
        let mut output = Task::spawn(self.clone().copy_output(part.log.clone()));

        let end = self.ended(&mut output);
        let verdict = supervisor.follow(part, orders, started, end).await;
        let reason = match verdict {
            Verdict::Ended => {
                exit_reason(self.engine.state(&self.name).await, part.instance.limits, part.log)
            }
            Verdict::Kill(reason) => reason,
            Verdict::Stop(grace, reason) => {
                let kill = tokio::select! {
                    in_time = self.stop(grace) => (!in_time).then(|| ExitReason::stop_timeout(grace)),
                    kill = killed(orders) => Some(kill),
                };
                stop_reason(reason, kill, part.log)
            }
        };
        // Before the removal, so that the last output is read.
        let _ended_already = self.engine.kill(&self.name).await;
        part.instance.set_folder_user(None);
        if !output.is_finished() && timeout(DRAIN_TIMEOUT, &mut output).await.is_err() {
            output.abort();
        }
        if supervisor.has_started() { reason } else { classify_early_exit(reason, part.log) }
    }

    /// Requests a graceful stop. Returns `true` if the container has ended within `grace`.
    async fn stop(&self, grace: Duration) -> bool {
        /// Exit code that engines report after `SIGKILL`.
        const KILLED: i32 = 128 + Kill::KILL.as_raw();

        if let Err(error) = self.engine.stop(&self.name, grace).await {
            tracing::warn!(container = %self.name, %error, "killed, not stopped");
            return self.engine.has_ended(&self.name).await;
        }
        !self.engine.state(&self.name).await.is_ok_and(|state| state.exit_code == KILLED)
    }

    /// Pauses the container. Some engines without root cannot do that.
    pub(crate) async fn pause(&self) -> Result<(), String> {
        let paused = self.engine.pause(&self.name).await;
        if matches!(paused, Err(EngineError::Silent(_))) {
            // Only the response may be lost.
            self.resume().await;
        }
        paused.map_err(|error| error.to_string())
    }

    /// Lets the container continue; an engine that restarts is asked again.
    pub(crate) async fn resume(&self) {
        let deadline = Instant::now() + RESTART_TIME;
        while let Err(error) = self.engine.resume(&self.name).await {
            if !matches!(error, EngineError::Silent(_)) || Instant::now() > deadline {
                return tracing::warn!(container = %self.name, %error, "container stands still");
            }
            time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Waits until the container has ended, and with it the task that copies its output.
    async fn ended(&self, output: &mut Task) {
        while timeout(CHECK_INTERVAL, &mut *output).await.is_err() {
            if self.engine.has_ended(&self.name).await {
                return;
            }
        }
    }

    /// Copies the output to the log until the container has ended.
    async fn copy_output(self, log: InstanceLog) {
        let mut tail = "all";
        loop {
            if let Err(error) = self.engine.copy_output(&self.name, tail, &log).await {
                tracing::debug!(container = %self.name, %error, "output broke off");
            }
            if self.engine.has_ended(&self.name).await {
                return;
            }
            tail = "0";
            time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Records the resource usage, unless the engine cannot measure it.
    async fn measure(self, instance: Arc<Instance>) {
        let mut ticks = time::interval(MEASURE_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            match self.engine.usage(&self.name).await {
                Ok(GroupUsage { kib, cpu }) => instance.meter.set_use(cpu, kib),
                Err(EngineError::Silent(_)) => {}
                Err(EngineError::Missing(_) | EngineError::Reported(_)) => return,
            }
        }
    }

    /// Removes the container, if it was created. What is left behind remains under guard.
    async fn remove(&self, programs: &Programs) {
        let deadline = Instant::now() + RESTART_TIME;
        while let Err(error) = self.engine.remove(&self.name).await {
            if !matches!(error, EngineError::Silent(_)) || Instant::now() > deadline {
                return tracing::warn!(container = %self.name, %error, "container is left behind");
            }
            time::sleep(RETRY_INTERVAL).await;
        }
        if let Ok(spawner) = programs.spawner() {
            spawner.guard_container(self.name.clone(), None).await;
        }
    }
}

/// Returns the exit reason of a container that ended without an order.
fn exit_reason(
    state: Result<ContainerState, EngineError>,
    limits: AgentLimits,
    log: &InstanceLog,
) -> ExitReason {
    let limit_mib = limits.memory_mib;
    match state {
        Ok(state) if state.oom_killed && limit_mib < AgentLimits::MAX_MEMORY_MIB => {
            ExitReason::OverMemory { used_mib: limit_mib, limit_mib }
        }
        Ok(state) => ExitReason::Exited { code: state.exit_code },
        Err(error) => {
            log.write(LogStream::Host, format!("the container was removed: {error}"));
            ExitReason::Killed { signal: Kill::KILL.as_raw() }
        }
    }
}
