//! Containers of one instance of a project: their record and their status.
//!
//! The supervisors of the services share one `ProjectContainers` with the code that takes snapshots
//! and reports health. The *record* says which container belongs to which service; a stack stores
//! it, so that the next instance can take the containers over. The statuses live only in memory.

pub(super) mod commands;
mod pause;
mod readiness;

use std::{
    collections::{BTreeMap, BTreeSet},
    future::pending,
    sync::Arc,
    time::Duration,
};

use covey_os::timer;
use covey_types::{
    NodeId,
    agent::{AgentSpec, Project, ProjectHealth, ServiceCondition, ServicePhase, ServiceStatus},
};
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::{
    sync::{RwLock, mpsc, watch},
    time::{Instant, timeout},
};

use self::{commands::ServiceCommand, pause::Pause, readiness::Readiness};
use crate::runtime::{
    container::{
        InstanceContainer,
        engine::Engine,
        instance_prefix,
        writers::{OtherWriter, WriterScope, can_have_other_writer},
    },
    instance::Instance,
    resources::{RunContext, RuntimeResources},
    stack_table::{Halt, StackRecord, StackTable, boot_id},
};

/// Interval at which a working project with one service is measured.
const SINGLE_MEASURE_INTERVAL: Duration = Duration::from_secs(1);
/// Longer interval for a project with several services, because each service costs a request.
const MEASURE_INTERVAL: Duration = Duration::from_secs(5);
/// Interval for an idle project. Each request costs Docker about 3 ms of CPU time.
const IDLE_MEASURE_INTERVAL: Duration = Duration::from_secs(10);
/// A project is idle while it uses less than one part in this many of a CPU.
const IDLE_CPU_DIVISOR: u32 = 200;
/// Interval at which the engine is asked, for each service, whether it is paused.
const PAUSE_CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Time without a response from which a container counts as hanging.
const STATE_TIMEOUT: Duration = Duration::from_secs(45);

/// Containers of one instance of a project.
#[derive(Debug)]
pub(crate) struct ProjectContainers {
    pub(super) engine: Engine,
    pub(super) node: NodeId,
    record: Mutex<Arc<StackRecord>>,
    /// Table that stores the record; `None` if the containers end with their instance.
    pub(super) stacks: Option<Arc<StackTable>>,
    /// Write-locked during a pause. Requests that must not overlap with a pause take a read lock.
    pub(super) gate: Arc<RwLock<()>>,
    /// Status of each service, by name.
    statuses: watch::Sender<BTreeMap<String, ServiceStatus>>,
    /// Channel to the supervisor of each service.
    commands: Mutex<BTreeMap<String, mpsc::Sender<ServiceCommand>>>,
    /// Pause for a snapshot, while one is in progress.
    pause: Mutex<Option<Pause>>,
    /// Progress of each service towards its readiness, once its container has started.
    readiness: Mutex<BTreeMap<String, Readiness>>,
    /// Latest exit of each service that was restarted.
    exits: Mutex<BTreeMap<String, ServiceExit>>,
    /// Container outside of this project that writes to the project's files.
    other_writer: Mutex<Option<OtherWriter>>,
    /// Description of a service that hangs, or is paused for another reason than a snapshot.
    paused_service: Mutex<Option<String>>,
    /// For each service, the ids of the `exec` commands that have finished launching. A pause must
    /// wait for any other command; see `launches`.
    settled_commands: Mutex<BTreeMap<String, BTreeSet<String>>>,
}

/// Exit of a service that starts again.
#[derive(Clone, Debug)]
pub(super) struct ServiceExit {
    pub(super) cause: String,
    /// Time until which the service is reported as crashing; `None` unless it is in a crash loop.
    pub(super) loops_until: Option<Instant>,
    /// Time by which the service must be ready again.
    pub(super) ready_by: Instant,
}

impl ProjectContainers {
    /// Creates the state of a new instance, with any containers that the previous instance left.
    pub(super) fn new(
        programs: &RuntimeResources,
        engine: Engine,
        context: RunContext<'_>,
        project: &Project,
    ) -> Self {
        let spec = context.spec;
        let record = programs.stacks.get(&spec.name).unwrap_or_else(|| {
            Arc::new(StackRecord {
                spec: spec.clone(),
                boot: boot_id(),
                socket: engine.socket.clone(),
                prefix: instance_prefix(&spec.name, context.instance.epoch),
                has_started: false,
                services: BTreeMap::new(),
            })
        });

        let statuses = project
            .services
            .keys()
            .map(|name| (name.clone(), ServiceStatus::default()))
            .collect();
        let stacks = if spec.outlives_node() {
            Some(Arc::clone(&programs.stacks))
        } else {
            None
        };

        Self {
            engine,
            node: programs.node,
            record: Mutex::new(record),
            stacks,
            gate: Arc::default(),
            statuses: watch::Sender::new(statuses),
            commands: Mutex::default(),
            pause: Mutex::default(),
            readiness: Mutex::default(),
            exits: Mutex::default(),
            other_writer: Mutex::default(),
            paused_service: Mutex::default(),
            settled_commands: Mutex::default(),
        }
    }

    /// Returns the container of a service. Its id is empty if the service has no container yet.
    pub(super) fn container(&self, service: &str) -> InstanceContainer {
        let record = self.record();
        let id = record.services.get(service).map_or("", |entry| &entry.id);
        InstanceContainer::new(&self.engine, id)
    }

    pub(super) fn record(&self) -> Arc<StackRecord> {
        Arc::clone(&self.record.lock())
    }

    /// Changes the record, and stores it if the project is a stack.
    ///
    /// Only the task of the instance may call this.
    pub(super) async fn change(&self, change: impl FnOnce(&mut StackRecord) + Send) {
        let former = self.record();
        change(Arc::make_mut(&mut self.record.lock()));

        let record = self.record();
        if let Some(stacks) = &self.stacks
            && record != former
        {
            stacks.set(&former.spec.name, Some(record)).await;
        }
    }

    /// Records why the selected services are not restarted. `None` lets them restart again.
    pub(super) async fn set_halt(
        &self,
        is_selected: impl Fn(&str) -> bool + Send,
        halt: Option<Halt>,
    ) {
        self.change(move |record| {
            for (name, service) in &mut record.services {
                if is_selected(name) {
                    service.halt = halt;
                }
            }
        })
        .await;
    }

    /// Returns the status of each service.
    pub(crate) fn statuses(&self) -> BTreeMap<String, ServiceStatus> {
        self.statuses.borrow().clone()
    }

    /// Returns the health of all services together.
    pub(crate) fn health(&self) -> ProjectHealth {
        let statuses = self.statuses();
        let exits = self.exits.lock();
        let now = Instant::now();

        let fault = statuses.iter().find_map(|(name, status)| {
            let fault = lasting_fault(status, exits.get(name), now)?;
            Some(format!("the service {name} {fault}"))
        });
        let other_writer = self.other_writer.lock().as_ref().map(|writer| writer.text.clone());
        let pause = self.paused_service.lock().clone();

        match other_writer.or(pause).or(fault) {
            Some(fault) => ProjectHealth::Failing(fault),
            None if statuses.values().all(is_ready) => ProjectHealth::Ready,
            None => ProjectHealth::Starting,
        }
    }

    pub(super) fn record_exit(&self, service: &str, exit: ServiceExit) {
        self.exits.lock().insert(service.to_owned(), exit);
    }

    /// Returns `true` if a service can write to the data folder.
    pub(super) fn is_writer(&self, service: &str) -> bool {
        self.record()
            .services
            .get(service)
            .is_some_and(|it| !it.data_paths.is_empty())
    }

    /// Changes the status of a service, and wakes the tasks that wait for a status.
    pub(super) fn update(&self, service: &str, change: impl FnOnce(&mut ServiceStatus)) {
        self.statuses.send_modify(|statuses| {
            if let Some(status) = statuses.get_mut(service) {
                change(status);
            }
        });
    }

    /// Sets the phase of a service, and replaces its fault.
    pub(super) fn set_phase(&self, service: &str, phase: ServicePhase, fault: Option<String>) {
        self.update(service, |status| {
            status.phase = phase;
            status.fault = fault;
        });
    }

    /// Waits until a service meets a condition.
    pub(super) async fn until(&self, service: &str, condition: ServiceCondition) {
        let mut receiver = self.statuses.subscribe();
        let wait = receiver.wait_for(|statuses| {
            statuses
                .get(service)
                .is_some_and(|status| status.phase.meets(condition))
        });
        // The wait cannot fail, because the sender lives as long as `self`.
        let _ = wait.await;
    }

    /// Waits until the phases of all services meet a condition at the same time.
    pub(super) async fn until_all(&self, condition: fn(ServicePhase) -> bool) {
        let mut receiver = self.statuses.subscribe();
        let _ = receiver
            .wait_for(|statuses| statuses.values().all(|status| condition(status.phase)))
            .await;
    }

    /// Waits until a service is stopped.
    pub(super) async fn until_any_stops(&self) {
        let mut receiver = self.statuses.subscribe();
        let _ = receiver
            .wait_for(|statuses| {
                statuses.values().any(|status| status.phase == ServicePhase::Stopped)
            })
            .await;
    }

    /// Kills all containers without removing them, so that their last output can still be read.
    pub(super) async fn kill(&self) {
        let names: Vec<String> =
            self.statuses().keys().map(|name| self.container(name).name).collect();
        let requests: Vec<_> = names.iter().map(|name| self.engine.kill(name)).collect();
        let _ended_already = join_all(requests).await;
    }

    /// Reports other containers that write to the files of the project; never returns.
    ///
    /// The other container may be a *duplicate*: a second copy of one of the services, as started
    /// by `docker compose up`. Covey's copy then gives way, and cannot restart until the duplicate
    /// has ended. It is killed, because a graceful stop would flush outdated buffers to the files.
    pub(super) async fn watch_writers(self: Arc<Self>, spec: AgentSpec) {
        if !can_have_other_writer(&spec) {
            pending::<()>().await;
        }

        loop {
            // The next search begins once this one is done and the engine has had another event.
            tokio::join!(self.engine.next_container_event(), self.yield_to_duplicates(&spec));
        }
    }

    /// Looks once for another container that writes to the files, and kills duplicated services.
    async fn yield_to_duplicates(&self, spec: &AgentSpec) {
        let search = self.engine.other_writer(spec, WriterScope::of(spec, self.node));
        let Ok(writer) = search.await else { return };

        let duplicates = writer.as_ref().map(|writer| writer.duplicates.clone());
        *self.other_writer.lock() = writer;

        for service in duplicates.unwrap_or_default() {
            // After an error, the next search finds the duplicate again.
            let _ = self.engine.kill(&self.container(&service).name).await;
        }
    }

    /// Reports services that a person has paused, or that did not resume after a snapshot; never
    /// returns.
    pub(super) async fn watch_pauses(self: Arc<Self>) {
        loop {
            timer::pause(PAUSE_CHECK_INTERVAL).await;
            let paused_service = self.find_paused_service().await;
            *self.paused_service.lock() = paused_service;
        }
    }

    /// Describes the first service that is paused, or about which the engine does not answer.
    async fn find_paused_service(&self) -> Option<String> {
        for name in self.statuses().into_keys() {
            let _no_snapshot = self.gate.read().await;
            let container = self.container(&name).name;

            let fault = match timeout(STATE_TIMEOUT, self.engine.state(&container)).await {
                Ok(Ok(state)) if state.paused => {
                    "is paused; unpause its container, or restart the agent"
                }
                Ok(_) => continue,
                Err(_elapsed) => {
                    "hangs in its container engine; if that lasts, restart the computer"
                }
            };
            return Some(format!("the service {name} {fault}"));
        }

        None
    }

    /// Records the memory of each service, and the total usage of the instance; never returns.
    pub(super) async fn measure(self: Arc<Self>, instance: Arc<Instance>) {
        let mut cpu_times = BTreeMap::<String, Duration>::new();
        let mut total_cpu: Option<Duration> = None;
        let busy_interval = if self.statuses().len() == 1 {
            SINGLE_MEASURE_INTERVAL
        } else {
            MEASURE_INTERVAL
        };

        let mut interval = busy_interval;
        loop {
            timer::pause(interval).await;

            let idle_limit = total_cpu.map(|cpu| cpu + interval / IDLE_CPU_DIVISOR);
            let mut total_kib = None;
            for (name, status) in self.statuses() {
                let container = self.container(&name).name;
                let is_active = status.phase.is_active();
                let usage = if is_active {
                    self.engine.usage(&container).await.ok()
                } else {
                    None
                };
                self.update(&name, |status| status.memory_kib = usage.map(|usage| usage.kib));
                let Some(usage) = usage else { continue };

                *total_kib.get_or_insert(0) += usage.kib;
                if let Some(cpu) = usage.cpu {
                    // The CPU time of a container begins at zero after each restart.
                    let previous = cpu_times.insert(name, cpu).unwrap_or_default();
                    let increase = cpu.checked_sub(previous).unwrap_or(cpu);
                    *total_cpu.get_or_insert(Duration::ZERO) += increase;
                }
            }

            if let Some(kib) = total_kib {
                instance.meter.set_usage(total_cpu, kib);
            }

            let is_idle = total_kib.is_some() && total_cpu < idle_limit;
            interval = if is_idle { IDLE_MEASURE_INTERVAL } else { busy_interval };
        }
    }
}

fn is_ready(status: &ServiceStatus) -> bool {
    status.phase.meets(ServiceCondition::Healthy)
}

/// Describes the fault of a service, unless its next restart is expected to cure it.
fn lasting_fault(
    status: &ServiceStatus,
    exit: Option<&ServiceExit>,
    now: Instant,
) -> Option<String> {
    match status.phase {
        ServicePhase::Unhealthy => return Some(ServiceStatus::FAILS_CHECK.to_owned()),
        ServicePhase::Stopped => return status.fault.clone(),
        ServicePhase::Finished if status.fault.is_none() => return None,
        ServicePhase::Finished => {
            let text = "has exited; restart the agent, or give the service `restart: always`";
            return Some(text.to_owned());
        }
        _ => {}
    }

    let exit = exit?;
    if exit.loops_until.is_some_and(|until| now < until) {
        return Some(format!("keeps crashing: {}", exit.cause));
    }
    if !is_ready(status) && now > exit.ready_by {
        return Some("is not ready after its restart".to_owned());
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crash_loop_lasts_beyond_a_restart_and_a_single_exit_does_not() {
        let now = Instant::now();
        let [soon, later] = [1, 2].map(|minutes| now + Duration::from_mins(minutes));
        let single = ServiceExit { cause: "killed".to_owned(), loops_until: None, ready_by: soon };
        let looping = ServiceExit { loops_until: Some(soon), ..single.clone() };
        let fails = |phase, exit: Option<&ServiceExit>, at| {
            lasting_fault(&ServiceStatus { phase, ..ServiceStatus::default() }, exit, at).is_some()
        };

        assert!(fails(ServicePhase::Unhealthy, None, now));
        assert!(fails(ServicePhase::Running, Some(&looping), now));
        assert!(!fails(ServicePhase::Running, Some(&looping), later));
        assert!(!fails(ServicePhase::Finished, Some(&looping), now));
        assert!(!fails(ServicePhase::Starting, Some(&single), now));
        assert!(fails(ServicePhase::Starting, Some(&single), later));
    }
}
