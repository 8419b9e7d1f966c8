//! Agents that are projects: one container for each service, usually in a network of their own.
//!
//! An *instance* is one run of such an agent. It starts the services in order, and restarts one
//! that exits while the others keep running.
//!
//! When the node restarts or the agent is updated, the old instance *detaches*: it ends, but leaves
//! its containers running. The new instance *attaches* to those that still fit its specification,
//! and replaces the rest. If an instance ends for any other reason, all containers stop. Those of a
//! stack stay in the engine for its next start; see `reuse`.
//!
//! A *standalone* project is an agent with a single container. Any other project is a *stack*.

mod addresses;
mod changes;
mod containers;
mod group;
mod health;
pub(super) mod image_volumes;
mod inline_files;
mod mount_sources;
pub(crate) mod network;
pub(crate) mod obstacles;
mod outage;
mod proxies;
mod relays;
mod request;
mod reuse;
mod service;
mod sockets;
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
/// In an update, `begin_trial` takes the snapshot to which a rollback would return. It is awaited
/// after the outdated containers have stopped, and before the new ones are created.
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

    // A stack keeps its record for as long as any of its containers may run.
    let keeps_running = programs.stacks.get(&context.spec.name).is_some();

    let reason = match result {
        Ok(reason) => reason,
        // `CannotRun` would make the node try another computer. The old services still run here,
        // so this is reported as an ordinary failed start instead.
        Err(ProgramStartError::CannotRun(error)) if keeps_running => {
            ExitReason::NotStarted { error }
        }
        Err(error) => ExitReason::from(error),
    };

    // A detaching instance leaves its containers running for the next instance.
    if !context.instance.is_detaching() {
        network::stop_listening(programs, &context.spec.name);

        // The last lines of a stack are those of the services that stopped last, so the log names
        // the service whose output explains the failure.
        let is_stack = context.instance.project().is_some_and(|it| it.statuses().len() > 1);
        if is_stack && let Some(service) = context.instance.failed_service.get() {
            context
                .log
                .for_service(service)
                .write(LogStream::Host, reason.to_string());
        }
        context.log.write(LogStream::Host, format!("ended: {reason}"));
    }

    reason
}

/// Creates or takes over the containers, supervises them, and has them removed after their end.
async fn run(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    project: &Project,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    started: &mut (impl FnMut() + Send),
    begin_trial: BoxFuture<'_, io::Result<()>>,
) -> Result<ExitReason, ProgramStartError> {
    // Names from the specification end up in file paths, so they must be valid. The node that wrote
    // the specification may not have checked them.
    project
        .check(context.spec)
        .map_err(|error| ProgramStartError::CannotRun(error.to_string()))?;

    let engine = Engine::find().await?;
    let local_part = project.part_on(programs.node);
    let containers = &Arc::new(ProjectContainers::new(programs, engine, context, &local_part));
    let workload = Workload::Containers(Arc::<ProjectContainers>::clone(containers));

    // The workload is what a snapshot pauses. Containers that the previous instance has left are
    // writing already, so they are registered before the preparation.
    let is_attached = programs.stacks.get(&context.spec.name).is_some();
    if is_attached {
        context.instance.set_workload(Some(workload.clone()));
    }

    let kept_listeners =
        relays::open_kept(programs, context, &containers.engine, &containers.record()).await;

    // Pulling images can take long, so an order to stop or kill may interrupt the preparation.
    let Preparation { project, secrets, kept, volumes } = tokio::select! {
        result = start::prepare(programs, context, project, containers) => result?,
        order = orders.recv() => return Ok(ended_by(order)),
    };
    let project = &project;
    let log = context.log.masking(&secrets);
    let context = RunContext { log: &log, secrets: &secrets, ..context };
    let former_addresses = addresses::of_replaced(containers, project, &kept).await;
    start::clear(programs, context, containers, &kept, begin_trial).await?;
    drop(kept_listeners);

    let creation = start::create(programs, context, project, containers, volumes);
    let (ports, _listeners) = match creation.await {
        Ok(created) => created,
        Err(error) => {
            // No new container has started, so none can still be running.
            let unconfirmed = Vec::new();
            queue_removal(programs, context, unconfirmed);
            return Err(error);
        }
    };

    if context.spec.outlives_node() {
        cleanup::discard_replaced(&containers.engine, programs, &context.spec.name).await;
    }

    // Services that a person has stopped stay off. An attached stack has recorded that already.
    if !is_attached {
        start::keep_stopped(programs, project, containers).await;
    }

    context.instance.set_ports(ports.clone());
    context
        .instance
        .set_project(Arc::<ProjectContainers>::clone(containers));
    context.attach(workload);

    let instance =
        RunningProject { programs, context, project, containers, ports, kept, former_addresses };
    let Some(reason) = instance.supervise(orders, started).await else {
        // The instance is detaching, so its containers stay.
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
        // The clean-up finds the containers by their epoch, so no ids are needed.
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
    /// Addresses of the containers that this instance has replaced.
    former_addresses: addresses::ServiceAddresses,
}

impl RunningProject<'_> {
    /// Runs the services until the project has ended, and returns the exit reason; `None` if the
    /// containers keep running for the next instance.
    async fn supervise(
        &self,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        started: &mut (impl FnMut() + Send),
    ) -> Option<ExitReason> {
        let Self { programs, context, .. } = *self;
        let (signal_sender, signals) = mpsc::channel(SIGNAL_CAPACITY);
        // For a program, this channel tells the writer of its input that it is ready. Containers
        // have no such writer.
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
            // The start has failed. A stack is still stopped gracefully, because the services that
            // did start may be databases.
            Verdict::Kill(ExitReason::NotStarted { error }) => {
                let error = match self.containers.awaited_service() {
                    Some((service, reason)) => {
                        context.instance.failed_service.get_or_init(|| service);
                        let limit = Duration::from_millis(context.instance.limits.start_ms);
                        format!("not ready within {limit:?}: {reason}")
                    }
                    None => error,
                };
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

        if let ExitReason::Unhealthy { port, .. } = &reason
            && let Some((service, _)) = self.project.target_of(port)
        {
            context.instance.failed_service.get_or_init(|| service.to_owned());
        }

        self.containers.kill().await;
        context.instance.execs.close().await;
        context.instance.set_workload(None);

        let drains: Vec<_> = services.iter_mut().map(RunningService::drain).collect();
        let _incomplete = timeout(DRAIN_TIMEOUT, join_all(drains)).await;

        // If a single container exits early, the last line of the log may tell why. In a stack,
        // that line could be from any service.
        if self.project.standalone && !supervisor.has_started() {
            return Some(classify_early_exit(reason, context.log));
        }
        Some(reason)
    }

    /// Tells the supervisor when the project is ready, and later if a port fails its checks. Never
    /// returns.
    async fn watch_ports(&self, signals: mpsc::Sender<Signal>) {
        let containers = self.containers;

        // Compose files often publish ports at which nothing listens. A stack's port is therefore
        // only checked if the specification gives it a path to check.
        let mut ports = Vec::new();
        for (port, declared) in self.ports.iter().zip(&self.context.spec.ports) {
            let has_service = self.project.target_of(&declared.name).is_some();
            if self.project.standalone || (port.local.has_path() && has_service) {
                ports.push(port.clone());
            }
        }

        // Readiness is awaited only once for a set of containers. Otherwise a service that has
        // become unhealthy later would fail the start of an instance that merely attaches.
        if !containers.record().has_started {
            self.restart_stale_clients().await;
            containers
                .until_all(|phase| phase.meets(ServiceCondition::Healthy))
                .await;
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

    /// Confirms that all containers have ended, and retains or removes them. If the engine does not
    /// answer, a stack keeps its record, so that the node can stop its containers later.
    async fn retire(&self, reason: &ExitReason) {
        let (programs, spec) = (self.programs, self.context.spec);

        // The engine may be restarting. It is worth waiting for, so that no container writes during
        // the last snapshot. An agent that has no state and cannot run here moves on without delay.
        let is_given_up = matches!(reason, ExitReason::CannotRun { .. }) && !spec.keeps_state();
        let patience = if is_given_up {
            Duration::ZERO
        } else {
            ENGINE_RESTART_TIMEOUT
        };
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

    /// Returns the log of a service. In a stack, each line is prefixed with the service's name.
    fn log_of(&self, service: &str) -> InstanceLog {
        let log = self.context.log;
        if self.project.standalone {
            log.clone()
        } else {
            log.for_service(service)
        }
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
        let grace = if inherits_grace {
            total_grace
        } else {
            service.stop_grace()
        };

        let container = self.containers.container(name);
        container.run_pre_stop(service, &self.log_of(name)).await;
        if container.engine.has_ended(&container.name).await || container.stop(grace).await {
            return None;
        }

        let reason = ExitReason::stop_timeout(grace);
        self.log_of(name).write(LogStream::Host, reason.to_string());
        if self.containers.is_writer(name) {
            Some(reason)
        } else {
            None
        }
    }
}
