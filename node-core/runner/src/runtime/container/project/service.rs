//! Supervision of one service of a project: its start, its readiness, and its restarts.
//!
//! A service waits for the services that it depends on, and then starts its container. After a
//! crash it restarts alone, with a growing delay. A service that has finished, or that a person has
//! stopped, is *halted* instead: it stays off while the rest of the project keeps running.

mod failed_up;
mod halts;

use std::{future::pending, time::Duration};

use covey_os::task::Task;
use covey_types::agent::{
    AgentLimits, ExitReason, LogStream, Project, ProjectService, RestartPolicy, ServiceCondition,
    ServicePhase,
};
use futures::future::select_all;
use tokio::{
    sync::mpsc,
    time::{Instant, sleep},
};

use super::{
    ProjectContainers, RunningProject,
    containers::{ServiceExit, commands::ServiceCommand},
    health::CommandCheck,
    volumes,
};
use crate::{
    log::InstanceLog,
    program_name,
    runtime::{
        container::{InstanceContainer, engine::EngineError, exit_reason, output::OutputCursor},
        lifecycle::ProgramStartError,
        ports::AssignedPort,
        stack_table::Halt,
    },
};

/// Time after which a service without a health check may count as ready. A service that cannot work
/// usually exits sooner.
const SETTLE_TIME: Duration = Duration::from_secs(2);
/// Longest interval between the checks of the ports of a starting service.
const PORT_CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// Longest delay before a restart. A service may be crashing because its database or network share
/// is not up yet, and should recover soon after it is.
const MAX_RESTART_DELAY: Duration = Duration::from_secs(10);
/// Number of consecutive exits from which a service counts as crashing.
const CRASH_LOOP_EXITS: u32 = 3;
/// Time that those exits must span. Many services exit until their database has started.
const CRASH_LOOP_TIME: Duration = Duration::from_secs(20);

/// Service of a running project.
#[derive(Debug)]
pub(super) struct RunningService<'a> {
    project: &'a RunningProject<'a>,
    name: &'a str,
    service: &'a ProjectService,
    container: InstanceContainer,
    log: InstanceLog,
    /// Task that copies the output of the latest run to the log.
    output: Option<Task>,
    cursor: OutputCursor,
    /// `true` if the container has to be started.
    needs_start: bool,
}

/// Consecutive exits of a service, without a long run between them.
#[derive(Clone, Copy, Debug)]
struct CrashLoop {
    /// Time of the first exit.
    since: Instant,
    /// Delay before the next restart.
    delay: Duration,
    exits: u32,
}

impl<'a> RunningService<'a> {
    /// Begins to supervise a new container, or one that the previous instance has left.
    pub(super) async fn new(
        project: &'a RunningProject<'a>,
        name: &'a str,
        service: &'a ProjectService,
    ) -> Self {
        let container = project.containers.container(name);
        let mut log = project.log_of(name);
        let mut cursor = OutputCursor::default();
        if let Some(stacks) = &project.containers.stacks {
            cursor = OutputCursor::load(stacks.cursor_file(&project.context.spec.name, name)).await;
        }

        let is_kept = project.kept.contains(name);
        let entry = project
            .containers
            .record()
            .services
            .get(name)
            .cloned()
            .unwrap_or_default();
        let needs_start = !is_kept && entry.halt.is_none();
        if !is_kept && entry.former_start_ns.is_some() {
            cursor.skip_to_now().await;
        }
        if is_kept && let Ok(Some(found)) = container.engine.find_container(&container.name).await {
            // The container may still have earlier values of its secrets, which are masked as well.
            let own_secrets = found.secrets(&service.secrets);
            log = log.masking(&[project.context.secrets, &own_secrets].concat());

            let has_started = project.containers.record().has_started;
            let phase = if has_started {
                ServicePhase::Running
            } else {
                ServicePhase::Starting
            };
            project.containers.update(name, |status| status.phase = phase);

            // If the node died during a snapshot, the watchdog resumes the container. If the
            // watchdog died too, the container is still paused.
            let _no_snapshot = project.containers.gate.read().await;
            let _not_paused = container.engine.resume(&container.name).await;
        }

        Self { project, name, service, container, log, output: None, cursor, needs_start }
    }

    /// Runs the service, and executes the commands for it.
    ///
    /// # Errors
    ///
    /// Returns the exit reason of the project if the service has failed for good: it cannot start,
    /// or it has failed and cannot restart alone.
    pub(super) async fn run(&mut self) -> Result<(), ExitReason> {
        let result = self.run_with_commands().await;
        if result.is_err() {
            self.project
                .context
                .instance
                .failed_service
                .get_or_init(|| self.name.to_owned());
        }
        result
    }

    async fn run_with_commands(&mut self) -> Result<(), ExitReason> {
        let mut commands = self.containers().commands(self.name);
        if self.needs_start {
            self.await_prerequisites(&mut commands).await;
            // Commands must not interrupt this start, because the engine would complete it even if
            // the request were cancelled.
            self.start().await.map_err(|error| start_error(self.name, error))?;
        }

        loop {
            let (action, reply) = tokio::select! {
                result = self.supervise() => return result,
                Some(command) = commands.recv() => command,
            };

            // The client may have stopped waiting for the result.
            let _ = reply.send(self.act(action).await);
        }
    }

    /// Waits for the services that this one depends on, and refuses commands meanwhile.
    async fn await_prerequisites(&self, commands: &mut mpsc::Receiver<ServiceCommand>) {
        let prerequisites: Vec<_> = self.service.prerequisites().collect();
        for (other, condition) in prerequisites {
            loop {
                let (_, reply) = tokio::select! {
                    biased;
                    () = self.containers().until(other, condition) => break,
                    Some(command) = commands.recv() => command,
                };
                let _client_gone = reply.send(Err(format!("it waits for the service {other}")));
            }
        }
    }

    /// Keeps the service running unless it is halted; returns only errors. Cancel safe.
    async fn supervise(&mut self) -> Result<(), ExitReason> {
        let spec = self.project.context.spec;
        let mut crash_loop: Option<CrashLoop> = None;

        loop {
            self.wait_while_halted().await?;

            let start = Instant::now();
            let reason = self.run_once().await.map_err(|error| start_error(self.name, error))?;
            self.log.write(LogStream::Host, reason.to_string());
            self.set_phase(ServicePhase::BackingOff, None);

            if self.has_ended_by_hand().await? {
                continue;
            }
            if reason.is_clean() && self.service.restart != RestartPolicy::Permanent {
                // A set-up step has finished, but a server that exits is reported as a fault.
                let is_needed = is_server(self.project.project, self.name, start.elapsed());
                self.set_halt(Some(if is_needed { Halt::Quit } else { Halt::Finished }))
                    .await;
                continue;
            }

            self.needs_start = true;
            self.set_phase(ServicePhase::BackingOff, Some(reason.to_string()));

            // A restart gives the container new network interfaces. Services that share its network
            // would be left with the old ones, so the whole project has to end instead.
            let shares_network = self
                .project
                .project
                .services
                .values()
                .any(|other| other.network.owner() == Some(self.name));
            if self.service.restart == RestartPolicy::Temporary || shares_network {
                return Err(reason);
            }

            // After a long run, the counting and the delays begin again.
            let was_stable = start.elapsed() >= Duration::from_millis(spec.restart.window_ms);
            let current_loop = match crash_loop {
                Some(ongoing) if !was_stable => ongoing,
                _ => CrashLoop {
                    since: Instant::now(),
                    delay: Duration::from_millis(spec.restart.backoff_ms),
                    exits: 1,
                },
            };
            self.record_crash(&reason, current_loop);

            sleep(current_loop.delay).await;
            crash_loop = Some(CrashLoop {
                since: current_loop.since,
                delay: (current_loop.delay * 2).min(MAX_RESTART_DELAY),
                exits: current_loop.exits.saturating_add(1),
            });
            self.containers().update(self.name, |status| status.restarts += 1);
        }
    }

    /// Records an exit that a restart will follow, so that the health of the project reflects it.
    fn record_crash(&self, reason: &ExitReason, crash_loop: CrashLoop) {
        let spec = self.project.context.spec;
        let CrashLoop { since, delay, exits } = crash_loop;
        let restart = Instant::now() + delay;

        let is_looping = exits >= CRASH_LOOP_EXITS && since.elapsed() >= CRASH_LOOP_TIME;
        let window = Duration::from_millis(spec.restart.window_ms);
        let exit = ServiceExit {
            cause: reason.to_string(),
            loops_until: if is_looping { Some(restart + window) } else { None },
            ready_by: restart + Duration::from_millis(spec.limits.start_ms),
        };
        self.containers().record_exit(self.name, exit);
    }

    /// Waits for the rest of the output of an ended container.
    pub(super) async fn drain(&mut self) {
        if let Some(output) = self.output.take()
            && !output.is_finished()
        {
            let _aborted = output.await;
        }
    }

    /// Removes arguments from an error in which the engine quotes the program that it cannot run.
    fn without_arguments(&self, mut error: EngineError) -> EngineError {
        if let EngineError::Missing(text) | EngineError::Reported(text) = &mut error
            && let Some(program) = self.service.entrypoint.first().or(self.service.command.first())
        {
            *text = program_name::hide_arguments(text, program);
        }
        error
    }

    /// Starts the container, after checking that its files are safe to use.
    async fn start(&mut self) -> Result<(), ProgramStartError> {
        let InstanceContainer { engine, name, .. } = &self.container;
        let RunningProject { programs, context, project, .. } = *self.project;
        volumes::check_writers(engine, context.spec, programs.node).await?;

        // The mounts were checked just before the container's first start. Any later start checks
        // them again, because a disk may have been unmounted since.
        let is_later_start = self.output.is_some() || !self.needs_start;
        if is_later_start {
            volumes::check_computer(engine, project, programs.node).await?;
            volumes::find_sources(programs, &context.spec.name, project).await?;
        }

        let not_paused = self.containers().gate.read().await;
        let result = engine.start(name).await;
        drop(not_paused);
        if !is_later_start
            && matches!(result, Err(EngineError::Missing(_) | EngineError::Reported(_)))
        {
            self.give_up_retained().await;
        }
        result.map_err(|error| self.without_arguments(error))?;
        self.log.write(LogStream::Host, "started".to_owned());

        // As in Compose, a failed hook fails the start of the stack, and dependent services wait
        // for the hooks. Later on, it would end the other services, so it is only logged.
        if !self.run_post_start().await && !is_later_start {
            // Observers can read this error, so the hook's output goes only to the log.
            return Err(std::io::Error::other("its post_start hook failed").into());
        }

        self.needs_start = false;
        self.containers().update(self.name, |status| {
            // The fault of a crash stays visible until the service is ready again.
            if status.phase == ServicePhase::Stopped {
                status.fault = None;
            }
            status.phase = ServicePhase::Starting;
        });
        Ok(())
    }

    /// Lets the next start replace a retained container that the engine has refused to start, as
    /// after damage by a power loss. It stays if it has written files, because the cause may pass.
    async fn give_up_retained(&self) {
        let InstanceContainer { engine, name: id, .. } = &self.container;
        let record = self.containers().record();
        if record
            .services
            .get(self.name)
            .is_none_or(|it| it.former_start_ns.is_none())
        {
            return;
        }

        let is_dispensable = match engine.written_paths(id).await {
            Ok(paths) => paths.is_empty(),
            Err(error) => !matches!(error, EngineError::NoResponse(_)),
        };
        if is_dispensable {
            let _tried_again_at_the_next_start = engine.rename_ended(id).await;
        }
    }

    /// Runs the `post_start` hooks up to the first failure; returns `true` if all have succeeded.
    async fn run_post_start(&self) -> bool {
        let limit = Duration::from_millis(self.project.context.spec.limits.start_ms);

        for hook in &self.service.post_start {
            if let Err(cause) = self.containers().run_command(self.name, hook, limit).await {
                self.log.write(LogStream::Host, format!("post_start failed: {cause}"));
                return false;
            }
        }
        true
    }

    /// Starts the container if that is due, and returns the reason of its exit.
    async fn run_once(&mut self) -> Result<ExitReason, ProgramStartError> {
        let container = self.container.clone();
        let record = self.containers().record();
        let image = record.services.get(self.name).map_or("", |entry| &entry.image);
        let check = CommandCheck::of(&container.engine, image, &self.service.health).await?;
        if self.needs_start {
            self.start().await?;
        }

        // The task of the previous run is aborted first, because both would use the same cursor.
        self.output = None;
        let output =
            Task::spawn(container.clone().copy_output(self.log.clone(), self.cursor.clone()));
        let watcher = ServiceWatcher {
            containers: self.containers(),
            name: self.name,
            log: self.log.clone(),
            ports: self.ports(),
            is_standalone: self.project.project.standalone,
        };
        let output = self.output.insert(output);

        tokio::select! {
            () = container.wait_for_exit(output) => {}
            () = watcher.watch(check) => {}
        }

        let limits = self.project.context.instance.limits;
        let memory_mib = self.service.memory_mib.unwrap_or(limits.memory_mib);
        let state = container.final_state().await;
        Ok(exit_reason(state, AgentLimits { memory_mib, ..limits }, &self.log))
    }

    /// Returns the published ports that lead to this service.
    fn ports(&self) -> Vec<AssignedPort> {
        self.project
            .context
            .spec
            .ports
            .iter()
            .zip(&self.project.ports)
            .filter(|(port, _)| self.service.ports.iter().any(|link| link.name == port.name))
            .map(|(_, assigned_port)| assigned_port.clone())
            .collect()
    }

    fn containers(&self) -> &'a ProjectContainers {
        self.project.containers
    }

    /// Sets the phase of the service, and the fault to show; `None` clears the fault.
    fn set_phase(&self, phase: ServicePhase, fault: Option<String>) {
        self.containers().set_phase(self.name, phase, fault);
    }
}

/// Returns `true` if clients or the remaining services still need a service that has ended after
/// `run_time`, and `false` if it was only a set-up step.
fn is_server(project: &Project, name: &str, run_time: Duration) -> bool {
    /// Longest run time of a set-up step. Compose files often depend on such a step in the same way
    /// as on a server, so only the run time tells the two apart.
    const MAX_STEP_TIME: Duration = Duration::from_mins(10);

    let conditions: Vec<_> = project
        .services
        .values()
        .flat_map(ProjectService::prerequisites)
        .filter(|(other, _)| *other == name)
        .map(|(_, condition)| condition)
        .collect();
    if project.services.len() == 1 || conditions.contains(&ServiceCondition::Completed) {
        return false;
    }

    let has_ports = project
        .services
        .get(name)
        .is_some_and(|service| !service.ports.is_empty() || !service.bindings.is_empty());
    let has_dependents = !conditions.is_empty();
    has_ports || (has_dependents && run_time > MAX_STEP_TIME)
}

/// Observer of the readiness and health of a running container.
#[derive(Debug)]
struct ServiceWatcher<'a> {
    containers: &'a ProjectContainers,
    name: &'a str,
    log: InstanceLog,
    ports: Vec<AssignedPort>,
    /// `true` if the instance itself waits for all ports of the service.
    is_standalone: bool,
}

impl ServiceWatcher<'_> {
    /// Keeps the phase of the service current; never returns.
    ///
    /// Without a check, the service is ready once one of its ports answers.
    async fn watch(&self, check: Option<CommandCheck>) {
        // A server may serve clients although it fails a check.
        let may_listen = check.is_some() || self.ports.iter().any(|port| port.local.has_path());
        let unhealthy_at = check
            .as_ref()
            .and_then(|check| Instant::now().checked_add(check.start_allowance()));
        self.containers.update_readiness(self.name, |readiness| {
            readiness.may_listen |= may_listen;
            readiness.unhealthy_at = unhealthy_at;
        });

        if let Some(check) = check {
            return self.follow_check(&check).await;
        }

        if !self.is_standalone {
            tokio::join!(sleep(SETTLE_TIME), self.until_any_port_answers());
        }

        self.containers.set_phase(self.name, ServicePhase::Running, None);
        pending::<()>().await;
    }

    /// Waits until a port answers. Returns at once if the node can reach no port of the service.
    async fn until_any_port_answers(&self) {
        let mut waits = Vec::new();
        for port in &self.ports {
            waits.push(Box::pin(port.local.until_healthy(PORT_CHECK_INTERVAL)));
        }

        if !waits.is_empty() && !self.containers.container(self.name).has_unpublished_ports().await
        {
            let silence = self.ports.first().map(|port| {
                port.local
                    .silence(&format!("port {} of {}", port.own_number(), self.name))
            });
            self.containers
                .update_readiness(self.name, |readiness| readiness.silence = silence);
            select_all(waits).await;
        }

        self.containers.update_readiness(self.name, |readiness| {
            readiness.silence = None;
            readiness.may_listen = true;
        });
    }

    /// Runs the check again and again. As under Compose, an unhealthy service keeps running.
    async fn follow_check(&self, check: &CommandCheck) {
        let start = Instant::now();
        let mut phase = ServicePhase::Starting;
        let mut has_passed = false;
        let mut failures = 0_u32;

        loop {
            let failure = check.run(self.containers, self.name).await.err();
            if failure.is_some() {
                failures = failures.saturating_add(1);
            } else {
                failures = 0;
                has_passed = true;
            }

            // Failures are expected while the service is still starting.
            let is_past_start = has_passed || start.elapsed() > check.start_allowance();
            let is_unhealthy = is_past_start && failures >= check.failures;
            if failure.is_none() && phase != ServicePhase::Running {
                phase = ServicePhase::Running;
                self.log.write(LogStream::Host, "passed its health check".to_owned());
            } else if is_unhealthy && phase != ServicePhase::Unhealthy {
                phase = ServicePhase::Unhealthy;
                self.log.write(LogStream::Host, failure.clone().unwrap_or_default());
            }

            // The check's output may be sensitive, and even members with the observer role can read
            // a status. So the status gets a fixed text, and the output goes only to the log.
            let is_failing = failure.is_some() && phase != ServicePhase::Running;
            let fault = if is_failing {
                Some("fails its health check".to_owned())
            } else {
                None
            };
            self.containers.set_phase(self.name, phase, fault);

            sleep(if has_passed {
                check.interval
            } else {
                check.start_interval()
            })
            .await;
        }
    }
}

/// Adds the name of a service to an error of its start.
pub(super) fn start_error(service: &str, error: ProgramStartError) -> ProgramStartError {
    match error {
        ProgramStartError::CannotRun(text) => {
            ProgramStartError::CannotRun(format!("the service {service}: {text}"))
        }
        ProgramStartError::Io(error) => {
            std::io::Error::other(format!("the service {service}: {error}")).into()
        }
        ProgramStartError::Missing(_) => error,
    }
}

#[cfg(test)]
mod tests {
    use covey_types::agent::PublishedPort;

    use super::*;

    #[test]
    fn server_has_a_port_or_has_long_served_another_service() {
        let web = ProjectService {
            ports: vec![PublishedPort { name: "http".to_owned(), target: Some(80) }],
            depends_on: [
                ("db".to_owned(), ServiceCondition::Started),
                ("migration".to_owned(), ServiceCondition::Completed),
            ]
            .into(),
            ..ProjectService::default()
        };
        let mut project =
            Project { services: [("web".to_owned(), web)].into(), ..Project::default() };
        for name in ["db", "migration", "backup"] {
            project.services.insert(name.to_owned(), ProjectService::default());
        }
        let servers_after = |minutes| {
            ["web", "db", "migration", "backup"]
                .map(|name| is_server(&project, name, Duration::from_mins(minutes)))
        };

        assert_eq!(servers_after(1), [true, false, false, false]);
        assert_eq!(servers_after(60), [true, true, false, false]);
    }
}
