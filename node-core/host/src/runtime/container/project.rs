//! Agents that are projects: one container for each service, usually in a network of their own.
//!
//! All containers and the network are created for one instance, and removed after it. The instance
//! supervises its services: it starts them in order, and restarts one that exits while the others
//! keep running.

mod containers;
mod group;
mod health;
mod image_volumes;
mod network;
mod outage;
mod request;
mod service;
mod volume_record;
mod volumes;

use std::{io, sync::Arc, time::Duration};

use covey_types::agent::{AgentSpec, ExitReason, LogStream, Project};
use futures::{TryStreamExt as _, future::join_all, stream::FuturesUnordered};
use tokio::{
    sync::{mpsc, oneshot},
    task::{JoinSet, spawn_blocking},
    time::{Instant, timeout},
};

pub(crate) use self::containers::ProjectContainers;
use self::{request::ProjectPlan, service::RunningService};
use super::{ENGINE_RESTART_TIMEOUT, cleanup, cpu_limit, engine::Engine};
use crate::{
    log::InstanceLog,
    runtime::{
        ended_instances::EndedInstance,
        lifecycle::{ProgramStartError, TerminateOrder, ended_by},
        ports::{self, AssignedPort},
        programs::{ProgramParts, Programs},
        supervisor::{Supervisor, Verdict, classify_early_exit, stop_reason, wait_for_kill_order},
        workload::Workload,
    },
};

/// Capacity of the channel of signals. An instance sends at most two: its start and its end.
const SIGNAL_CAPACITY: usize = 2;
/// Time for the remaining output to arrive after the end.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs a project until its end, and calls `started` once all its services are ready.
pub(crate) async fn run_to_end(
    programs: &Programs,
    context: ProgramParts<'_>,
    project: &Project,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    mut started: impl FnMut() + Send,
) -> ExitReason {
    let run = Box::pin(run(programs, context, project, orders, &mut started));
    let reason = run.await.unwrap_or_else(ExitReason::from);
    context.log.write(LogStream::Host, format!("ended: {reason}"));
    reason
}

async fn run(
    programs: &Programs,
    context: ProgramParts<'_>,
    project: &Project,
    orders: &mut mpsc::Receiver<TerminateOrder>,
    started: &mut (impl FnMut() + Send),
) -> Result<ExitReason, ProgramStartError> {
    // Names become paths, and the author of the specification may not have checked them.
    project.check(context.spec).map_err(|error| ProgramStartError::CannotRun(error.to_string()))?;
    let preparation = async {
        cleanup::sweep(&programs.ended, programs.node).await?;
        let engine = Engine::find().await?;
        cleanup::make_way(&engine, &programs.ended, &context.spec.name).await?;
        volumes::check_computer(&engine, project).await?;
        let secrets = programs.secrets(&context.spec.secrets).await?;
        for service in project.services.values() {
            engine.ensure_image(&request::image(service), context.log).await?;
        }
        let (project, record) = image_volumes::add(&engine, context, project).await?;
        volumes::check_writers(&engine, context.spec).await?;
        Ok::<_, ProgramStartError>((engine, secrets, project, record))
    };
    let (engine, secrets, project, record) = tokio::select! {
        result = preparation => result?,
        order = orders.recv() => return Ok(ended_by(order)),
    };
    if context.spec.data.is_some() {
        let (folder, project) = (programs.folders.path(&context.spec.name), project.clone());
        spawn_blocking(move || record.update(&folder, &project))
            .await
            .map_err(io::Error::other)??;
    }

    let project = &project;
    let log = context.log.masking(&secrets);
    let context = ProgramParts { log: &log, secrets: &secrets, ..context };
    let containers = Arc::new(ProjectContainers::new(engine, context, project));
    let reason = match create(programs, context, project, &containers).await {
        Ok(ports) => {
            let instance = RunningProject { context, project, containers: &containers, ports };
            Ok(instance.follow(programs, orders, started).await)
        }
        Err(error) => Err(error),
    };

    // A restarting engine gets time to end the containers before the last snapshot, or a new start.
    let is_given_up =
        matches!(reason, Ok(ExitReason::CannotRun { .. })) && !context.spec.keeps_state();
    let deadline =
        Instant::now() + if is_given_up { Duration::ZERO } else { ENGINE_RESTART_TIMEOUT };
    let ends =
        project.services.keys().map(|name| containers.container(name).end(programs, deadline));
    let ends: Vec<_> = ends.collect();
    let unconfirmed = join_all(ends).await.into_iter().flatten().collect();
    network::remove(programs, &containers).await;

    let (agent, prefix) = (context.spec.name.clone(), containers.prefix.clone());
    programs.ended.push(EndedInstance { agent, prefix, unconfirmed });
    reason
}

/// Creates the volumes, the network and all containers, and starts none: a project that this
/// computer cannot run thus changes no data. Returns the published ports.
async fn create(
    programs: &Programs,
    context: ProgramParts<'_>,
    project: &Project,
    containers: &Arc<ProjectContainers>,
) -> Result<Vec<AssignedPort>, ProgramStartError> {
    let engine = &containers.engine;
    let volumes = volumes::prepare(programs, engine, &context.spec.name, project).await?;
    let is_podman = engine.podman_version().await?.is_some();
    let node_address = network::create(programs, context.spec, project, containers).await?;
    let bridge_route = network::bridge_route(programs, engine, project).await?;
    let ports = ports::publish_project(&context.spec.ports, project).await?;
    let plan = ProjectPlan {
        context,
        project,
        node: programs.node,
        prefix: &containers.prefix,
        volumes: &volumes,
        ports: &ports,
        node_address: node_address.as_deref(),
        bridge_route: bridge_route.as_ref(),
        is_podman,
    };
    for name in project.stages().concat() {
        let Some(service) = project.services.get(name) else { continue };
        let container = containers.container(name).name;
        programs.spawner()?.guard_container(container.clone(), Some(engine.socket.clone())).await;
        let result = engine.create(&container, &plan.creation_body(name, service)).await;
        result.map_err(|error| service::start_error(name, error.into()))?;
        if cpu_limit::quota(service, &context.spec.limits) > 0 {
            let result = engine.check_cpu_limit(&container).await;
            result.map_err(|error| service::start_error(name, error))?;
        }
    }
    context.instance.set_ports(ports.clone());
    context.instance.set_project(Arc::<ProjectContainers>::clone(containers));
    context.attach(Workload::Containers(Arc::<ProjectContainers>::clone(containers)));
    context.log.write(LogStream::Host, format!("started as project {}", containers.prefix));
    Ok(ports)
}

/// Instance of a project whose containers exist.
#[derive(Debug)]
struct RunningProject<'a> {
    context: ProgramParts<'a>,
    project: &'a Project,
    containers: &'a Arc<ProjectContainers>,
    ports: Vec<AssignedPort>,
}

impl RunningProject<'_> {
    /// Runs the services until the project has ended, and returns the exit reason.
    async fn follow(
        &self,
        programs: &Programs,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        started: &mut (impl FnMut() + Send),
    ) -> ExitReason {
        let context = self.context;
        let (signal_sender, signals) = mpsc::channel(SIGNAL_CAPACITY);
        let (ready, _no_writer) = oneshot::channel();
        let start_timeout = programs.begin_start_timeout(context.instance.limits.start_ms);
        let mut supervisor = Supervisor::new(signals, ready, start_timeout);
        // The tasks are aborted when this function returns.
        let mut tasks = JoinSet::new();
        let containers = Arc::clone(self.containers);
        // Compose files publish ports at which nothing listens, so only stated checks are made.
        let mut checked_ports = self.ports.clone();
        checked_ports.retain(|port| self.project.standalone || port.local.has_path());
        tasks.spawn(async move {
            containers.until_ready().await;
            ports::watch_start(checked_ports, signal_sender).await;
        });
        tasks.spawn(Arc::clone(self.containers).measure(Arc::clone(context.instance)));
        tasks.spawn(Arc::clone(self.containers).watch_writers(AgentSpec::clone(context.spec)));
        tasks.spawn(Arc::clone(self.containers).watch_pauses());

        let mut services = Vec::new();
        for (name, service) in &self.project.services {
            services.push(RunningService::new(self, name, service));
        }
        let mut failure = None;
        let runs: FuturesUnordered<_> = services.iter_mut().map(RunningService::run).collect();
        let outage = outage::until_given_up(&self.containers.engine, context.spec, &self.ports);
        let end = async {
            failure = tokio::select! {
                result = runs.try_collect::<()>() => result.err(),
                reason = outage => Some(reason),
            };
        };
        let verdict = supervisor.follow(context, orders, started, end).await;

        let grace = context.spec.stop_grace();
        let reason = match verdict {
            Verdict::Ended => {
                self.stop(grace, failure.unwrap_or(ExitReason::Exited { code: 0 }), orders).await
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
            return classify_early_exit(reason, context.log);
        }
        reason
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

    /// Stops each service before those that it depends on. Returns a reason if a service that writes
    /// to the data folder had to be killed.
    async fn stop_services(&self, grace: Duration) -> Option<ExitReason> {
        let _not_paused = self.containers.gate.read().await;
        let mut kill_reason = None;
        for stage in self.project.stages().into_iter().rev() {
            let stops: Vec<_> =
                stage.into_iter().map(|name| self.stop_service(name, grace)).collect();
            kill_reason = join_all(stops).await.into_iter().flatten().next().or(kill_reason);
        }
        kill_reason
    }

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
        self.containers.is_writer(name).then_some(reason)
    }
}
