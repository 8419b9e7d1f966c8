//! An instance of an agent: its backlog, its counters, and its termination.
//!
//! An instance is one run of an agent. `Instance` is shared between the host, which delivers calls
//! and orders stops, and the task that runs the program or the containers. It is the same for all
//! runtimes. A *project* is an agent that consists of several containers; users call it a stack.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use covey_types::{
    Epoch, Name,
    agent::{AgentKind, AgentLimits, AgentSpec, ExitReason, ProjectHealth, wait::StartProgress},
};
use parking_lot::Mutex;
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep_until},
};

use super::{
    backlog::Backlog,
    exec::InstanceExecs,
    handoff::HandOffState,
    lifecycle::TerminateOrder,
    ports::AssignedPort,
    process::tree::{self, GroupSignal},
    state::SavedState,
    workload::{ContainerGroup, Workload},
};
use crate::{meter::InstanceMeter, node_api::AgentIdentity};

/// One run of an agent.
#[derive(Debug)]
pub(crate) struct Instance {
    pub(crate) name: Name,
    /// Number of this run. A later run of the same agent has a higher epoch.
    pub(crate) epoch: Epoch,
    capabilities: Arc<[String]>,
    /// Fencing token, if the agent is *exclusive*: it must never run twice at the same time.
    pub(crate) token: Option<u64>,
    pub(crate) limits: AgentLimits,
    pub(crate) meter: InstanceMeter,
    /// Holds calls back until the instance has its data; `None` if the agent keeps none.
    pub(crate) handoff: Option<HandOffState>,
    /// Saves the agent's state; `None` if it keeps none.
    pub(crate) state: Option<Arc<SavedState>>,
    /// Messages in the mailbox or in progress.
    pub(crate) backlog: Backlog,
    pub(crate) kind: AgentKind,
    /// See [`AgentSpec::accepts_no_messages`].
    pub(crate) accepts_no_messages: bool,
    /// See [`AgentSpec::outlives_node`].
    pub(crate) outlives_node: bool,
    /// Commands that people run in the instance.
    pub(crate) execs: InstanceExecs,
    ports: OnceLock<Vec<AssignedPort>>,
    /// Containers of a project, once they exist.
    project: OnceLock<Arc<dyn ContainerGroup>>,
    /// `true` while a project waits for a data folder.
    pub(crate) needs_data_folder: AtomicBool,
    /// Service whose failure has ended a project.
    pub(crate) failed_service: OnceLock<String>,
    /// Progress of the start, while its timeout is running.
    pub(crate) start_progress: Mutex<Option<StartProgress>>,
    /// `true` while the node lets the start go on beyond its timeout.
    pub(crate) is_start_held: AtomicBool,
    workload: Mutex<Option<Workload>>,
    /// Set once the program or the containers have started.
    pub(crate) is_ready: AtomicBool,
    /// Length of the finished pauses for snapshots, and the start of the current pause.
    pauses: Mutex<(Duration, Option<Instant>)>,
    /// Set once the instance rejects calls.
    stopping: AtomicBool,
    /// Time until which other nodes may send requests without asking whether the instance stops.
    requests_until: Mutex<Option<Instant>>,
    /// Set if the containers are to keep running after the end of the instance.
    detaching: AtomicBool,
    /// Orders to the task that runs the instance.
    orders: mpsc::Sender<TerminateOrder>,
    ended: watch::Sender<bool>,
}

/// Capacity of the queue of orders. It has room for a stop and for several kills with different
/// reasons, which may all arrive at once. Only the first kill has an effect.
const ORDER_CAPACITY: usize = 8;

impl Instance {
    /// Creates an instance, and the receiver on which its runtime gets the orders to terminate.
    pub(crate) fn new(
        spec: &AgentSpec,
        epoch: Epoch,
        token: Option<u64>,
    ) -> (Arc<Self>, mpsc::Receiver<TerminateOrder>) {
        let (orders, order_receiver) = mpsc::channel(ORDER_CAPACITY);
        let instance = Self {
            name: spec.name.clone(),
            epoch,
            capabilities: spec.capabilities.clone().into(),
            token,
            limits: spec.limits,
            meter: InstanceMeter::new(),
            handoff: HandOffState::new(spec),
            state: spec.handoff.state.then(|| Arc::new(SavedState::new())),
            backlog: Backlog::new(spec.limits.mailbox),
            kind: spec.kind(),
            accepts_no_messages: spec.accepts_no_messages(),
            outlives_node: spec.outlives_node(),
            execs: InstanceExecs::default(),
            ports: OnceLock::new(),
            project: OnceLock::new(),
            needs_data_folder: AtomicBool::new(false),
            failed_service: OnceLock::new(),
            start_progress: Mutex::default(),
            is_start_held: AtomicBool::new(false),
            workload: Mutex::default(),
            is_ready: AtomicBool::new(false),
            pauses: Mutex::default(),
            stopping: AtomicBool::new(false),
            requests_until: Mutex::default(),
            detaching: AtomicBool::new(false),
            orders,
            ended: watch::Sender::new(false),
        };

        (Arc::new(instance), order_receiver)
    }

    /// Returns the identity under which the agent calls its node.
    pub(crate) fn identity(&self) -> AgentIdentity {
        AgentIdentity {
            name: self.name.clone(),
            epoch: self.epoch,
            capabilities: Arc::clone(&self.capabilities),
        }
    }

    /// Sets the ports of the program. Only the first call has an effect.
    pub(crate) fn set_ports(&self, ports: Vec<AssignedPort>) {
        let _ = self.ports.set(ports);
    }

    /// Returns the ports of the program; empty before its start.
    pub(crate) fn ports(&self) -> &[AssignedPort] {
        self.ports.get().map_or(&[], Vec::as_slice)
    }

    /// Sets the containers of the project. Only the first call has an effect.
    pub(crate) fn set_project(&self, containers: Arc<dyn ContainerGroup>) {
        let _ = self.project.set(containers);
    }

    /// Returns the containers of the project; `None` before they exist, and for other agents.
    pub(crate) fn project(&self) -> Option<&Arc<dyn ContainerGroup>> {
        self.project.get()
    }

    /// Returns the health of the project; `None` during its preparation. Other agents report
    /// their health only once an export of their state has failed.
    pub(crate) fn project_health(&self) -> Option<ProjectHealth> {
        if self.needs_data_folder.load(Ordering::Acquire) {
            return Some(ProjectHealth::NeedsDataFolder);
        }
        match self.project() {
            Some(project) => Some(project.health()),
            None => self.state.as_ref()?.health(),
        }
    }

    /// Sets the processes or containers of the instance.
    ///
    /// Call this with `None` before reaping an ended program. The system may reuse the process id
    /// afterwards, and [`Self::signal`] would then hit an unrelated process.
    pub(crate) fn set_workload(&self, workload: Option<Workload>) {
        *self.workload.lock() = workload;
    }

    /// Returns the processes or containers; `None` before their start and after their end.
    pub(crate) fn workload(&self) -> Option<Workload> {
        self.workload.lock().clone()
    }

    /// Sends a signal to the program's process group, unless the program has ended and its id may
    /// have been reused.
    pub(crate) fn signal(&self, signal: GroupSignal) {
        if let Some(Workload::Program(group)) = &*self.workload.lock() {
            tree::signal_group(*group, signal);
        }
    }

    /// Counts the time as paused for a snapshot, until the result is dropped.
    pub(crate) fn time_pause(&self) -> PauseTimer<'_> {
        self.pauses.lock().1 = Some(Instant::now());
        PauseTimer(self)
    }

    /// Returns the total time for which snapshots have paused the instance.
    pub(crate) fn paused_time(&self) -> Duration {
        let (finished, since) = *self.pauses.lock();
        finished + since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// Requests a graceful stop, and rejects calls from then on.
    pub(crate) fn stop(&self, grace: Duration) {
        self.refuse_calls();
        // If the queue is full or closed, the instance is already ending.
        let _ = self.orders.try_send(TerminateOrder::Stop(grace));
    }

    /// Records that requests may arrive for `time`, even if a stop begins meanwhile.
    pub(crate) fn expect_requests(&self, time: Duration) {
        *self.requests_until.lock() = Some(Instant::now() + time);
    }

    /// Waits until the time of [`Self::expect_requests`] has passed.
    pub(crate) async fn wait_for_expected_requests(&self) {
        let until = self.requests_until.lock().filter(|until| Instant::now() < *until);
        if let Some(until) = until {
            sleep_until(until).await;
        }
    }

    /// Lets the containers of a stack keep running through the next stop. Has no effect if a stop
    /// has already begun.
    pub(crate) fn detach(&self) {
        let may_detach = self.outlives_node && !self.is_stopping();
        self.detaching.fetch_or(may_detach, Ordering::AcqRel);
    }

    /// Returns `true` if the containers outlast this instance.
    pub(crate) fn is_detaching(&self) -> bool {
        self.detaching.load(Ordering::Acquire)
    }

    /// Kills the instance, and rejects calls from then on.
    pub(crate) fn kill(&self, reason: ExitReason) {
        self.refuse_calls();
        // If the queue is full or closed, the instance is already ending.
        let _ = self.orders.try_send(TerminateOrder::Kill(reason));
    }

    /// Marks the instance as ended; pending calls get no response.
    pub(crate) fn end(&self) {
        self.refuse_calls();
        self.ended.send_replace(true);
    }

    /// Rejects calls from now on.
    pub(crate) fn refuse_calls(&self) {
        self.stopping.store(true, Ordering::Release);
        if let Some(handoff) = &self.handoff {
            handoff.close();
        }
    }

    /// Waits until the instance has ended.
    pub(crate) async fn ended(&self) {
        let mut ended = self.ended.subscribe();
        // Cannot fail: the sender lives as long as `self`.
        let _ = ended.wait_for(|ended| *ended).await;
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Acquire)
    }
}

/// Measures a pause of an instance until it is dropped.
#[derive(Debug)]
pub(crate) struct PauseTimer<'a>(&'a Instance);

impl Drop for PauseTimer<'_> {
    fn drop(&mut self) {
        let total = self.0.paused_time();
        *self.0.pauses.lock() = (total, None);
    }
}
