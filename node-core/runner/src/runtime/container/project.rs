//! Agents that are projects: one container for each service, usually in a network of their own.
//!
//! An instance supervises its services: it starts them in order, and restarts one that exits while
//! the others keep running. After a restart of the node and in an update, it takes over those
//! containers of the previous instance that still fit the specification. After any other end, all
//! containers are removed.
//!
//! A *standalone* project is an agent with a single container. Any other project is a *stack*.

mod changes;
mod containers;
mod group;
mod health;
pub(super) mod image_volumes;
mod inline_files;
mod mount_sources;
mod network;
mod outage;
mod proxies;
mod request;
mod service;
mod start;
mod volume_record;
mod volumes;

use std::{collections::BTreeSet, future::pending, io, sync::Arc, time::Duration};

use covey_types::agent::{
    AgentSpec, ExitReason, LogStream, Project, ServiceCondition, ServicePhase,
};
use futures::{
    TryStreamExt as _,
    future::{BoxFuture, join_all},
    stream::FuturesUnordered,
};
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinSet,
    time::{Instant, timeout},
};

pub(crate) use self::{changes::can_attach, containers::ProjectContainers};
use self::{service::RunningService, start::Preparation};
use super::{ENGINE_RESTART_TIMEOUT, cleanup, engine::Engine};
use crate::{
    log::InstanceLog,
    runtime::{
        ended_instances::EndedInstance,
        lifecycle::{ProgramStartError, Signal, TerminateOrder, ended_by},
        ports::{self, AssignedPort},
        resources::{RunContext, RuntimeResources},
        supervisor::{Supervisor, Verdict, classify_early_exit, stop_reason, wait_for_kill_order},
        workload::Workload,
    },
};

/// Capacity of the channel of signals. An instance sends at most two: its start and its end.
const SIGNAL_CAPACITY: usize = 2;
/// Time for the remaining output to arrive after the end.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs a project until its end, and calls `started` once all its services are ready.
///
/// `begin_trial` is awaited after the services of an earlier version have stopped, and before their
/// successors are created.
pub(crate) async fn run_to_end(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    project: &Project,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    mut started: impl FnMut() + Send,
    begin_trial: BoxFuture<'_, io::Result<()>>,
) -> ExitReason {
    let result = Box::pin(run(programs, context, project, orders, &mut started, begin_trial)).await;
    context.instance.set_workload(None);
    let keeps_running = programs.stacks.get(&context.spec.name).is_some();

    let reason = match result {
        Ok(reason) => reason,
        // An update that cannot begin fails here, and does not move the services that still run.
        Err(ProgramStartError::CannotRun(error)) if keeps_running => {
            ExitReason::NotStarted { error }
        }
        Err(error) => ExitReason::from(error),
    };

    // A detaching instance leaves its containers running for the next instance.
    if !context.instance.is_detaching() {
        network::stop_listening(programs, &context.spec.name);
        context.log.write(LogStream::Host, format!("ended: {reason}"));
    }

    reason
}

/// Creates or takes over the containers, supervises them, and retires them after their end.
async fn run(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    project: &Project,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    started: &mut (impl FnMut() + Send),
    begin_trial: BoxFuture<'_, io::Result<()>>,
) -> Result<ExitReason, ProgramStartError> {
    // Names become paths, and the author of the specification may not have checked them.
    project.check(context.spec).map_err(|error| ProgramStartError::CannotRun(error.to_string()))?;

    let engine = Engine::find().await?;
    let containers = &Arc::new(ProjectContainers::new(programs, engine, context, project));
    let workload = Workload::Containers(Arc::<ProjectContainers>::clone(containers));

    // If the previous instance has left containers, they are the workload from the beginning.
    let is_attached = programs.stacks.get(&context.spec.name).is_some();
    if is_attached {
        context.instance.set_workload(Some(workload.clone()));
    }

    // The preparation can take long, because it pulls images, so an order may interrupt it.
    let Preparation { project, secrets, kept, volumes } = tokio::select! {
        result = start::prepare(programs, context, project, containers) => result?,
        order = orders.recv() => return Ok(ended_by(order)),
    };
    let project = &project;
    let log = context.log.masking(&secrets);
    let context = RunContext { log: &log, secrets: &secrets, ..context };
    start::clear(programs, context, containers, &kept, begin_trial).await?;

    let ports = match start::create(programs, context, project, containers, volumes).await {
        Ok(ports) => ports,
        Err(error) => {
            queue_removal(programs, context, Vec::new());
            return Err(error);
        }
    };
    if !is_attached {
        start::keep_stopped(programs, project, containers).await;
    }

    context.instance.set_ports(ports.clone());
    context.instance.set_project(Arc::<ProjectContainers>::clone(containers));
    context.attach(workload);

    let instance = RunningProject { programs, context, project, containers, ports, kept };
    let Some(reason) = instance.follow(orders, started).await else {
        context.instance.execs.close().await;
        return Ok(ExitReason::Stopped);
    };
    instance.retire(&reason).await;
    Ok(reason)
}

/// Queues the containers of this instance for removal. The `unconfirmed` containers may still run.
fn queue_removal(programs: &RuntimeResources, context: RunContext<'_>, unconfirmed: Vec<String>) {
    programs.ended.push(EndedInstance {
        agent: context.spec.name.clone(),
        epoch: Some(context.instance.epoch),
        containers: Vec::new(),
        unconfirmed,
    });
}

/// Instance of a project whose containers exist.
#[derive(Debug)]
struct RunningProject<'a> {
    programs: &'a RuntimeResources,
    context: RunContext<'a>,
    project: &'a Project,
    containers: &'a Arc<ProjectContainers>,
    ports: Vec<AssignedPort>,
    /// Services whose containers the previous instance has left.
    kept: BTreeSet<String>,
}

impl RunningProject<'_> {
    /// Runs the services until the project has ended, and returns the exit reason; `None` if the
    /// containers keep running for the next instance.
    async fn follow(
        &self,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        started: &mut (impl FnMut() + Send),
    ) -> Option<ExitReason> {
        let Self { programs, context, .. } = *self;
        let (signal_sender, signals) = mpsc::channel(SIGNAL_CAPACITY);
        let (ready, _no_writer) = oneshot::channel();
        let start_timeout = programs.begin_start_timeout(context.instance.limits.start_ms);
        let mut supervisor = Supervisor::new(signals, ready, start_timeout);

        // The tasks are aborted when this function returns.
        let mut tasks = JoinSet::new();
        tasks.spawn(Arc::clone(self.containers).measure(Arc::clone(context.instance)));
        tasks.spawn(Arc::clone(self.containers).watch_writers(AgentSpec::clone(context.spec)));
        tasks.spawn(Arc::clone(self.containers).watch_pauses());

        let mut services = Vec::new();
        for (name, service) in &self.project.services {
            services.push(RunningService::new(self, name, service).await);
        }

        // The project ends by itself when all services have finished, or with the first failure.
        let mut failure = None;
        let runs: FuturesUnordered<_> = services.iter_mut().map(RunningService::run).collect();
        let outage = outage::until_given_up(&self.containers.engine, context.spec, &self.ports);
        let end = async {
            failure = tokio::select! {
                result = runs.try_collect::<()>() => result.err(),
                reason = outage => Some(reason),
                reason = self.containers.until_cut_off(self.project) => Some(reason),
                () = self.containers.until_all(|phase| phase == ServicePhase::Finished) => None,
                () = self.watch_ports(signal_sender) => None,
            };
        };
        let verdict = supervisor.follow(context, orders, started, end).await;

        if context.instance.is_detaching() && matches!(verdict, Verdict::Stop(..)) {
            return None;
        }
        programs.stacks.mark_ended(&context.spec.name).await;

        let grace = context.spec.stop_grace();
        let reason = match verdict {
            Verdict::Ended => {
                let reason = failure.unwrap_or(ExitReason::Exited { code: 0 });
                self.stop(grace, reason, orders).await
            }
            // The services that did start are stopped in order, because they may be databases.
            Verdict::Kill(ExitReason::NotStarted { error }) => {
                let error = self.containers.describe_wait(context).unwrap_or(error);
                let reason = ExitReason::NotStarted { error };
                if self.project.standalone {
                    reason
                } else {
                    self.stop(grace, reason, orders).await
                }
            }
            Verdict::Kill(reason) => reason,
            Verdict::Stop(grace, reason) => self.stop(grace, reason, orders).await,
        };

        self.containers.kill().await;
        context.instance.execs.close().await;
        context.instance.set_workload(None);

        let drains: Vec<_> = services.iter_mut().map(RunningService::drain).collect();
        let _incomplete = timeout(DRAIN_TIMEOUT, join_all(drains)).await;

        // The last line of the log explains an exit only if no other service writes there.
        if self.project.standalone && !supervisor.has_started() {
            return Some(classify_early_exit(reason, context.log));
        }
        Some(reason)
    }

    /// Signals the start of the project, and a port that fails its checks; never returns.
    async fn watch_ports(&self, signals: mpsc::Sender<Signal>) {
        let containers = self.containers;

        // Compose files publish ports at which nothing listens, so only stated checks are made.
        let mut ports = self.ports.clone();
        ports.retain(|port| self.project.standalone || port.local.has_path());

        // A service that has become unhealthy since the start must not end the next instance.
        if !containers.record().has_started {
            containers.until_all(|phase| phase.meets(ServiceCondition::Healthy)).await;
            tokio::select! {
                () = ports::wait_for_start(&ports) => {}
                () = containers.until_any_stops() => {}
            }
            containers.change(|record| record.has_started = true).await;
        }
        let _supervisor_gone = signals.send(Signal::Ready).await;

        // The checks pause while a service is stopped, because its ports cannot answer.
        loop {
            containers.until_all(|phase| phase != ServicePhase::Stopped).await;
            tokio::select! {
                () = ports::watch(ports.clone(), signals.clone()) => pending().await,
                () = containers.until_any_stops() => {}
            }
        }
    }

    /// Confirms the end of all containers, and queues their removal. A stack whose engine does not
    /// answer keeps its record.
    async fn retire(&self, reason: &ExitReason) {
        let (programs, spec) = (self.programs, self.context.spec);

        // A restarting engine gets time to end the containers before the last snapshot.
        let is_given_up = matches!(reason, ExitReason::CannotRun { .. }) && !spec.keeps_state();
        let patience = if is_given_up { Duration::ZERO } else { ENGINE_RESTART_TIMEOUT };
        let deadline = Instant::now() + patience;

        let ends: Vec<_> = self
            .project
            .services
            .keys()
            .map(|name| self.containers.container(name).end(programs, deadline))
            .collect();
        let unconfirmed: Vec<String> = join_all(ends).await.into_iter().flatten().collect();

        if !spec.outlives_node() {
            queue_removal(programs, self.context, unconfirmed);
        } else if unconfirmed.is_empty() {
            let engine = &self.containers.engine;
            // After an error, the clean-up tries again later.
            let _ = cleanup::retire_stack(engine, programs, &spec.name).await;
        }
    }

    /// Returns the log of a service, whose lines begin with its name unless it stands alone.
    fn log_of(&self, service: &str) -> InstanceLog {
        let log = self.context.log;
        if self.project.standalone { log.clone() } else { log.for_service(service) }
    }

    /// Stops the services for `reason`, within `grace` in total. Returns the exit reason.
    async fn stop(
        &self,
        grace: Duration,
        reason: ExitReason,
        orders: &mut mpsc::Receiver<TerminateOrder>,
    ) -> ExitReason {
        self.context.instance.refuse_calls();

        let kill_reason = tokio::select! {
            result = timeout(grace, self.stop_services(grace)) => {
                result.unwrap_or_else(|_elapsed| Some(ExitReason::stop_timeout(grace)))
            }
            kill_reason = wait_for_kill_order(orders) => Some(kill_reason),
        };

        stop_reason(reason, kill_reason, self.context.log)
    }

    /// Stops each service before the services that it depends on. Returns a reason if a service
    /// that writes to the data folder had to be killed.
    async fn stop_services(&self, grace: Duration) -> Option<ExitReason> {
        let _not_paused = self.containers.gate.read().await;

        let mut kill_reason = None;
        for stage in self.project.stages().into_iter().rev() {
            let stops: Vec<_> =
                stage.into_iter().map(|name| self.stop_service(name, grace)).collect();
            let kill_reasons = join_all(stops).await;
            if let Some(reason) = kill_reasons.into_iter().flatten().next() {
                kill_reason = Some(reason);
            }
        }

        kill_reason
    }

    /// Stops one service. Returns a reason if it writes to the data folder and had to be killed.
    async fn stop_service(&self, name: &str, total_grace: Duration) -> Option<ExitReason> {
        let service = self.project.services.get(name)?;
        let inherits_grace = self.project.standalone && service.stop_ms.is_none();
        let grace = if inherits_grace { total_grace } else { service.stop_grace() };

        let container = self.containers.container(name);
        if container.engine.has_ended(&container.name).await || container.stop(grace).await {
            return None;
        }

        let reason = ExitReason::stop_timeout(grace);
        self.log_of(name).write(LogStream::Host, reason.to_string());
        if self.containers.is_writer(name) { Some(reason) } else { None }
    }
}
