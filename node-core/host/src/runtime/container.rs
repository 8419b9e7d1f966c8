//! Agents that are containers: run by the engine of the node, Docker or Podman.
//!
//! A container is created for one instance, and removed at the end of the instance. The guard kills
//! the containers of a node that died; the next process of the node removes them.

mod cpu_limit;
pub(crate) mod digest;
mod engine;
mod exec;
mod image;
mod output;
pub(crate) mod project;
pub(crate) mod proxy;
mod request;
mod route;
mod socket;
mod source;
#[cfg(test)]
#[cfg(unix)]
mod tests;

use std::{sync::Arc, time::Duration};

use covey_os::task::Task;
use covey_types::{
    NodeId, Wall,
    agent::{AgentLimits, Container, DataFolder, ExitReason, LogStream, image::reference},
};
use tokio::{
    fs,
    sync::{OnceCell, mpsc, oneshot},
    task::JoinSet,
    time::{self, Instant, MissedTickBehavior, timeout},
};

use self::engine::{ContainerState, Engine, EngineError};
pub(crate) use self::source::{ImageSource, locate_image};
use super::{
    instance::Instance,
    lifecycle::{ProgramStartError, TerminateOrder, ended_by},
    memory::GroupUsage,
    ports::{self, AssignedPort},
    programs::{ProgramParts, Programs},
    supervisor::{Supervisor, Verdict, classify_early_exit, stop_reason, wait_for_kill_order},
    workload::Workload,
};
use crate::log::InstanceLog;

/// Number of `SIGKILL` in a container.
const KILL_SIGNAL: i32 = 9;
/// Name of the network of containers that name none.
const DEFAULT_NETWORK: &str = "bridge";
/// Capacity of the channel of signals. An instance sends at most two: its start and its end.
const SIGNAL_CAPACITY: usize = 2;
/// Interval at which a container with open output is polled for its exit. Podman 4 misses the exit
/// of a container that ends at once.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Time between two requests to an engine that does not respond, or whose output broke off.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// Longest time that an engine is expected to be down for a restart, such as during an update.
const ENGINE_RESTART_TIMEOUT: Duration = Duration::from_secs(30);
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
pub(crate) async fn run_to_end(
    programs: &Programs,
    context: ProgramParts<'_>,
    container: &Container,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    mut started: impl FnMut() + Send,
) -> ExitReason {
    let image = reference(&container.image, container.digest.as_deref());
    let container = Container { image, ..container.clone() };
    let run = run(programs, context, &container, orders, &mut started);
    let reason = run.await.unwrap_or_else(ExitReason::from);
    context.log.write(LogStream::Host, format!("ended: {reason}"));
    reason
}

async fn run(
    programs: &Programs,
    context: ProgramParts<'_>,
    container: &Container,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    started: &mut (impl FnMut() + Send),
) -> Result<ExitReason, ProgramStartError> {
    let preparation = async {
        sweep(&programs.swept, programs.node).await?;
        let engine = Engine::find().await?;
        let secrets = programs.secrets(&context.spec.secrets).await?;
        engine.ensure_image(&container.image, context.log).await?;
        Ok::<_, ProgramStartError>((engine, secrets))
    };
    let (engine, secrets) = tokio::select! {
        result = preparation => result?,
        order = orders.recv() => return Ok(ended_by(order)),
    };
    let log = context.log.masking(&secrets);
    let context = ProgramParts { log: &log, secrets: &secrets, ..context };
    let agent = context.spec.name.as_str().replace('/', ".");
    let name = format!("covey-{agent}-{}", context.instance.epoch.0);
    let instance = InstanceContainer { engine, name };
    let reason = match instance.start(programs, context, container).await {
        Ok(ports) => Ok(instance.follow(programs, context, ports, orders, started).await),
        Err(error) => Err(error),
    };
    instance.remove(programs).await;
    reason
}

/// Removes the containers that earlier processes of this node left behind. After one success,
/// `swept` makes further calls do nothing.
async fn sweep(swept: &OnceCell<()>, node: NodeId) -> Result<(), ProgramStartError> {
    let remove_all = || async move {
        let engine = Engine::find().await?;
        for id in engine.containers_of(node).await? {
            engine.clear(&id).await?;
        }
        if let Err(error) = engine.clear_networks(node).await {
            tracing::warn!(%error, "cannot remove the networks of earlier processes");
        }
        Ok::<_, ProgramStartError>(())
    };
    swept.get_or_try_init(remove_all).await?;
    Ok(())
}

/// Tries to remove leftover containers at the start of the node. If no engine is available, the
/// next start of a container tries again.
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
        context: ProgramParts<'_>,
        container: &Container,
    ) -> Result<Vec<AssignedPort>, ProgramStartError> {
        let mut container = container.clone();
        if let Some((_, folder)) = programs.folder_variable(context.spec) {
            // The option `Z` relabels the folder, so that SELinux lets the container access it.
            container.volumes.push(format!("{folder}:{}:Z", DataFolder::CONTAINER_PATH));
        }
        for path in container.node_paths() {
            // Fails early, because the engine would create an empty folder for a missing path.
            if !fs::try_exists(path).await? {
                let error =
                    format!("there is no {path} on this computer, a volume of the container");
                return Err(ProgramStartError::CannotRun(error));
            }
        }
        let route = self.engine.route_from(DEFAULT_NETWORK).await?;
        if let Some(bridge) = route.bridge {
            // Publishes the bridge now, so that the node opens its ports on it while the engine
            // creates the container.
            programs.container_networks.send_if_modified(|networks| {
                networks.insert(DEFAULT_NETWORK.to_owned(), bridge) != Some(bridge)
            });
        }
        let ports = ports::publish(&context.spec.ports).await?;
        let request = request::creation_body(context, &container, programs.node, &route, &ports);
        let socket = Some(self.engine.socket.clone());
        programs.spawner()?.guard_container(self.name.clone(), socket).await;
        self.engine.create(&self.name, &request).await?;
        if context.spec.limits.cpu_percent.is_some() {
            self.engine.check_cpu_limit(&self.name).await?;
        }
        self.engine.start(&self.name).await?;
        context.instance.set_ports(ports.clone());
        context.attach(Workload::Containers(Arc::new(self.clone())));
        context.log.write(LogStream::Host, format!("started as container {}", self.name));
        Ok(ports)
    }

    /// Follows the running container until it has ended, and returns the exit reason.
    async fn follow(
        &self,
        programs: &Programs,
        context: ProgramParts<'_>,
        ports: Vec<AssignedPort>,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        started: &mut (impl FnMut() + Send),
    ) -> ExitReason {
        let (signal_sender, signals) = mpsc::channel(SIGNAL_CAPACITY);
        let (ready, _no_writer) = oneshot::channel();
        let start_timeout = programs.begin_start_timeout(context.instance.limits.start_ms);
        let mut supervisor = Supervisor::new(signals, ready, start_timeout);
        // The tasks are aborted when this function returns.
        let mut tasks = JoinSet::new();
        tasks.spawn(ports::watch_start(ports, signal_sender));
        tasks.spawn(self.clone().measure(Arc::clone(context.instance)));
        let mut output = Task::spawn(self.clone().copy_output(context.log.clone(), None));

        let end = self.wait_for_exit(&mut output);
        let verdict = supervisor.follow(context, orders, started, end).await;
        let reason = match verdict {
            Verdict::Ended => exit_reason(
                self.engine.state(&self.name).await,
                context.instance.limits,
                context.log,
            ),
            Verdict::Kill(reason) => reason,
            Verdict::Stop(grace, reason) => {
                let kill_reason = tokio::select! {
                    in_time = self.stop(grace) => (!in_time).then(|| ExitReason::stop_timeout(grace)),
                    kill_reason = wait_for_kill_order(orders) => Some(kill_reason),
                };
                stop_reason(reason, kill_reason, context.log)
            }
        };
        // Kills the container without removing it yet, so that its last output can still be read.
        let _ended_already = self.engine.kill(&self.name).await;
        context.instance.execs.close().await;
        context.instance.set_workload(None);
        if !output.is_finished() && timeout(DRAIN_TIMEOUT, &mut output).await.is_err() {
            output.abort();
        }
        if supervisor.has_started() { reason } else { classify_early_exit(reason, context.log) }
    }

    /// Requests a graceful stop. Returns `true` if the container has ended within `grace`.
    async fn stop(&self, grace: Duration) -> bool {
        /// Exit code that engines report after `SIGKILL`.
        const KILLED: i32 = 128 + KILL_SIGNAL;

        if let Err(error) = self.engine.stop(&self.name, grace).await {
            tracing::warn!(container = %self.name, %error, "killed, not stopped");
            return self.engine.has_ended(&self.name).await;
        }
        !self.engine.state(&self.name).await.is_ok_and(|state| state.exit_code == KILLED)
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
    /// restarting.
    pub(crate) async fn resume(&self) {
        let deadline = Instant::now() + ENGINE_RESTART_TIMEOUT;
        while let Err(error) = self.engine.resume(&self.name).await {
            if !matches!(error, EngineError::NoResponse(_)) || Instant::now() > deadline {
                return tracing::warn!(
                    container = %self.name,
                    %error,
                    "cannot resume the paused container"
                );
            }
            time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Waits until the container has ended. The end of the `output` task shows that; the engine is
    /// also polled in case the output stays open.
    async fn wait_for_exit(&self, output: &mut Task) {
        while timeout(CHECK_INTERVAL, &mut *output).await.is_err() {
            if self.engine.has_ended(&self.name).await {
                return;
            }
        }
    }

    /// Copies the output to the log until the container has ended; with `since`, only the output from
    /// that time on.
    async fn copy_output(self, log: InstanceLog, since: Option<Wall>) {
        let mut tail = "all";
        loop {
            if let Err(error) = self.engine.copy_output(&self.name, tail, since, &log).await {
                tracing::debug!(
                    container = %self.name,
                    %error,
                    "container output ended unexpectedly"
                );
            }
            if self.engine.has_ended(&self.name).await {
                return;
            }
            // After a reconnect, only new lines are requested.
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
                Ok(GroupUsage { kib, cpu }) => instance.meter.set_usage(cpu, kib),
                Err(EngineError::NoResponse(_)) => {}
                Err(EngineError::Missing(_) | EngineError::Reported(_)) => return,
            }
        }
    }

    /// Removes the container, if it was created. A container that cannot be removed stays
    /// registered with the guard.
    async fn remove(&self, programs: &Programs) {
        let deadline = Instant::now() + ENGINE_RESTART_TIMEOUT;
        while let Err(error) = self.engine.remove(&self.name).await {
            if !matches!(error, EngineError::NoResponse(_)) || Instant::now() > deadline {
                return tracing::warn!(
                    container = %self.name,
                    %error,
                    "cannot remove the container"
                );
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
            ExitReason::Killed { signal: KILL_SIGNAL }
        }
    }
}
