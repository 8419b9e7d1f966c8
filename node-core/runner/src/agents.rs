//! The [`Host`], which runs the agents of one node.
//!
//! The node's event loop, the *driver*, tells the host which agents to start and stop, and learns
//! the results from [`HostEvent`]s. One run of an agent is an *instance*, identified by the agent's
//! name and an epoch. Each instance has a task that follows it from its start to its exit. This
//! file has that life cycle and the delivery of calls; the submodules add the other methods.
//!
//! Some agents have a state or a data folder, which moves with them to another node. This is a
//! *hand-off*, and only instances of such agents have a `handoff`.

mod commit;
mod data;
mod disks;
mod exec;
mod handoff;
mod images;
mod leftovers;
mod measure;
mod places;
mod requirements;
mod stacks;
mod state;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use covey_os::task::{Task, TaskSet};
use covey_types::{
    Epoch, Name, NodeId,
    agent::{AgentExit, AgentSpec, AgentState, ExitReason, MethodDescription, PortProtocol},
    job::JobExit,
};
use serde_json::value::RawValue;
use tokio::{
    io::DuplexStream,
    sync::{Notify, mpsc, watch},
    time::{Instant, timeout_at},
};
use tracing::{Instrument as _, Span};

pub use self::measure::{AgentMeasure, HealthReport};
pub use self::requirements::{
    abandoned_folder, check_requirement, engine_folder, foreign_containers,
};
pub use self::stacks::StoppedServicesReport;
use crate::{
    call::{LocalCall, LocalCallError},
    config::HostConfig,
    container_network::ContainerNetworks,
    event::HostEvent,
    identity::ProgramIdentity,
    job::{JobError, JobProgram, JobSpool},
    log::AgentLogStore,
    node_api::AgentIdentity,
    runtime::{
        agent::{EndpointServer, InstanceRuntime, RunningAgent},
        backlog::{MailboxSlot, SlotKind},
        builtin,
        commit::CommitTable,
        disks::DiskMonitor,
        host_state::{ExitCounts, HostInner},
        instance::Instance,
        launch,
        lifecycle::{TerminateOrder, ended_by},
        mailbox::{Mailbox, PendingAnswer},
        mcp::{self, McpServer},
        program, resources,
        state::KeyedCall,
        table::{InstanceLookup, InstanceTable},
    },
    span::agent_span,
};

/// Runs agents; cheap to clone. Dropping the last clone kills its programs.
#[derive(Clone, Debug)]
pub struct Host {
    inner: Arc<HostInner>,
    table: Arc<InstanceTable>,
    commits: Arc<CommitTable>,
}

/// Buffer size in bytes of the pipe to a client of an MCP server or an API. It holds many typical
/// messages.
const PIPE_LEN: usize = 64 << 10;
/// Capacity of the event queue to the driver.
const EVENT_CAPACITY: usize = 1_024;
/// Time for a program to end after its grace period: one second between `SIGTERM` and `SIGKILL`,
/// plus time for the cleanup.
const KILL_TIMEOUT: Duration = Duration::from_millis(1_500);

impl Host {
    /// Starts a host without agents, and removes the folders that a killed host left behind.
    #[must_use]
    pub fn start(config: HostConfig) -> (Self, mpsc::Receiver<HostEvent>) {
        let (events, receiver) = mpsc::channel(EVENT_CAPACITY);
        let container_networks = watch::Sender::new(ContainerNetworks::new());
        let tasks = TaskSet::default();

        let inner = HostInner {
            logs: AgentLogStore::new(config.node, config.wall, config.log_dir.clone()),
            events,
            node: config.node,
            closed: AtomicBool::new(false),
            exits: ExitCounts::default(),
            disks: DiskMonitor::default(),
            ended: Notify::new(),
            programs: launch::start_programs(config, container_networks.clone(), &tasks),
            tasks,
            container_networks,
        };

        (Self { inner: Arc::new(inner), table: Arc::default(), commits: Arc::default() }, receiver)
    }

    /// Returns the tasks of the host. After a [panic](TaskSet::panic) in one of them, the host no
    /// longer tracks its agents reliably.
    #[must_use]
    pub fn tasks(&self) -> &TaskSet {
        &self.inner.tasks
    }

    /// Starts an instance of an agent. Emits [`HostEvent::Started`], and finally
    /// [`HostEvent::Exited`]. Does nothing if the instance is already here.
    pub fn start_agent(&self, spec: Arc<AgentSpec>, epoch: Epoch) {
        let fencing_token = None;
        self.start_instance(spec, epoch, fencing_token);
    }

    /// Starts an instance of an exclusive agent, which must never run twice in the cluster. `token`
    /// is the fencing token of its lease. The program is killed when the lease runs out (see
    /// [`Self::extend_lease`]), even if this process is suspended at that time.
    pub fn start_exclusive(&self, spec: Arc<AgentSpec>, epoch: Epoch, token: u64) {
        self.start_instance(spec, epoch, Some(token));
    }

    /// Returns the running program that holds the access token `token`.
    #[must_use]
    pub fn token_owner(&self, token: &str) -> Option<ProgramIdentity> {
        self.inner.programs.tokens.owner(token)
    }

    /// Returns the id of this node.
    #[must_use]
    pub fn node(&self) -> NodeId {
        self.inner.node
    }

    /// Returns the bridge networks on whose gateways the node must listen for its containers.
    ///
    /// The list is empty before the first container starts, and stays empty if containers reach the
    /// node through loopback.
    #[must_use]
    pub fn container_networks(&self) -> watch::Receiver<ContainerNetworks> {
        self.inner.container_networks.subscribe()
    }

    /// Keeps `ports` equal to the TCP ports that this computer's containers need. Never returns.
    pub async fn follow_container_ports(
        &self,
        ports: &watch::Sender<Option<std::collections::BTreeSet<u16>>>,
    ) {
        crate::runtime::container::published_ports::follow(&self.inner.programs.home, ports).await;
    }

    /// Extends the lease of an exclusive agent's program to `until`, in time since the machine
    /// booted.
    pub async fn extend_lease(&self, name: &Name, until: Duration) {
        self.inner.programs.extend_lease(name, until).await;
    }

    /// Drops the lease of an exclusive agent that no longer runs here.
    pub fn drop_lease(&self, name: &Name) {
        self.inner.programs.drop_lease(name);
    }

    /// Starts an instance, or reports its exit at once if it cannot start. `token` is the fencing
    /// token of an exclusive agent.
    fn start_instance(&self, spec: Arc<AgentSpec>, epoch: Epoch, token: Option<u64>) {
        if self.inner.closed.load(Ordering::Acquire) {
            let error = "Covey is stopping".to_owned();
            return self.report_failed_start(&spec, epoch, ExitReason::NotStarted { error });
        }

        let (instance, orders) = Instance::new(&spec, epoch, token);
        let agent = Arc::new(RunningAgent::new(instance, &spec, &self.inner.programs.agent_api));

        match self.table.add(Arc::clone(&agent)) {
            Ok(()) => {
                self.begin_commits(&agent, &spec);

                // Built-in agents come in thousands, and are not worth the memory of a span.
                let is_builtin = matches!(agent.runtime, InstanceRuntime::Builtin(_));
                let span = if is_builtin {
                    Span::none()
                } else {
                    agent_span(&spec.name)
                };
                let run = self.clone().run_instance(agent, spec, orders).instrument(span);
                self.inner.tasks.spawn_critical("agent instance", run);
            }
            Err(latest_epoch) if latest_epoch == epoch => {
                tracing::warn!(
                    agent = %spec.name,
                    epoch = epoch.0,
                    "ignoring the start of an existing instance"
                );
            }
            Err(latest_epoch) => {
                let error = format!(
                    "a later instance, with epoch {}, exists on this computer",
                    latest_epoch.0
                );
                self.report_failed_start(&spec, epoch, ExitReason::NotStarted { error });
            }
        }
    }

    /// Stops an instance gracefully, and kills it after `grace`; does nothing if the instance is
    /// not here.
    pub fn stop_agent(&self, name: &Name, epoch: Epoch, grace: Duration) {
        let InstanceLookup::Found(agent) = self.table.find(name, epoch) else {
            return;
        };

        if agent.instance.state.is_some() {
            let export_and_stop = state::stop(Arc::clone(&self.inner), agent, grace);
            self.inner.tasks.spawn_critical("hand-off", export_and_stop);
        } else {
            agent.instance.stop(grace);
        }
    }

    /// Provides the encoded `DataStart` that a starting instance waits for. Emits
    /// [`HostEvent::Started`] or [`HostEvent::Exited`].
    pub fn restore_agent(&self, name: &Name, epoch: Epoch, state: Option<AgentState>) {
        if let Some(agent) = self.stateful_agent(name, epoch)
            && let Some(handoff) = &agent.instance.handoff
        {
            handoff.provide_state(state);
        }
    }

    /// Ends an instance that moves, after the calls in progress. Emits [`HostEvent::Suspended`] with
    /// its last snapshot, and then [`HostEvent::Exited`].
    pub fn suspend_agent(&self, name: &Name, epoch: Epoch) {
        if let Some(agent) = self.stateful_agent(name, epoch) {
            let suspend = handoff::suspend(Arc::clone(&self.inner), agent);
            self.inner.tasks.spawn_critical("hand-off", suspend);
        }
    }

    /// Returns an instance if it is here and has a state that can be handed off to another node.
    fn stateful_agent(&self, name: &Name, epoch: Epoch) -> Option<Arc<RunningAgent>> {
        match self.table.find(name, epoch) {
            InstanceLookup::Found(agent) if agent.instance.handoff.is_some() => Some(agent),
            _ => None,
        }
    }

    /// Returns an instance if it is here and is not stopping.
    fn active_agent(&self, name: &Name, epoch: Epoch) -> Option<Arc<RunningAgent>> {
        match self.table.find(name, epoch) {
            InstanceLookup::Found(agent) if !agent.instance.is_stopping() => Some(agent),
            _ => None,
        }
    }

    /// Rejects new agents, stops all running ones, and kills the rest at `deadline`. The containers
    /// of stacks keep running, unless their stop has begun.
    ///
    /// [`HostEvent`]s are still emitted; the caller need not receive them meanwhile.
    pub async fn stop_all(&self, deadline: Instant) {
        self.inner.closed.store(true, Ordering::Release);

        // The grace period leaves enough time to kill a program before the deadline.
        let grace = deadline
            .saturating_duration_since(Instant::now())
            .saturating_sub(KILL_TIMEOUT);
        for agent in self.table.all() {
            // Detaching first makes a stack leave its containers running.
            agent.instance.detach();
            agent.instance.stop(grace);
        }
        if timeout_at(deadline, self.wait_until_empty()).await.is_ok() {
            return;
        }

        tracing::info!("killing the agents that have not stopped in time");
        for agent in self.table.all() {
            agent.instance.kill(ExitReason::Stopped);
        }

        let kill_deadline = Instant::now() + KILL_TIMEOUT;
        if timeout_at(kill_deadline, self.wait_until_empty()).await.is_err() {
            tracing::warn!("agents were still running when the host stopped");
        }
    }

    /// Calls an agent. Dropping the future withdraws the message, unless the agent has begun it.
    ///
    /// # Errors
    ///
    /// See [`LocalCallError`], which states for each case whether the call may have been executed.
    pub async fn call(
        &self,
        name: &Name,
        epoch: Epoch,
        call: LocalCall,
    ) -> Result<Bytes, LocalCallError> {
        let agent = match self.table.find(name, epoch) {
            InstanceLookup::Found(agent) => agent,
            InstanceLookup::OtherEpoch => return Err(LocalCallError::StaleEpoch),
            InstanceLookup::Missing => return Err(LocalCallError::Unknown),
        };

        let size = call.params.len();
        if size > LocalCall::MAX_SIZE {
            return Err(LocalCallError::TooBig { size, max: LocalCall::MAX_SIZE });
        }
        if size > 0 && serde_json::from_slice::<&RawValue>(&call.params).is_err() {
            return Err(LocalCallError::NotJson);
        }

        // If this data later conflicts with another copy, having served clients counts in its
        // favour.
        if let Some(folder) = &agent.folder {
            folder.mark_served();
        }

        let start_time = Instant::now();
        let metered_method = if call.expects_response {
            Some(Arc::clone(&call.method))
        } else {
            None
        };

        // `admit` waits until the agent has its data. It may begin to stop before we deliver the
        // call, in which case we go back to waiting.
        let delivery = loop {
            if agent.instance.is_stopping() {
                return Err(LocalCallError::Stopping);
            }
            let Some(handoff) = &agent.instance.handoff else {
                break deliver(&agent, &call);
            };
            handoff.admit(call.deadline).await?;
            if let Some(delivery) = handoff.try_deliver(|| deliver(&agent, &call)) {
                break delivery;
            }
        };

        let result = self.complete(&agent, &call, delivery).await;

        if let Some(method) = metered_method {
            agent.instance.meter.count(&method, start_time.elapsed(), &result);
        }
        // An error that the agent itself returned is an answer too.
        if matches!(result, Ok(_) | Err(LocalCallError::Agent { .. })) {
            self.table.count(name);
        }

        result
    }

    /// Waits for the result of a delivered call, and until the agent's state lets it leave.
    async fn complete(
        &self,
        agent: &RunningAgent,
        call: &LocalCall,
        delivery: DeliveryState,
    ) -> Result<Bytes, LocalCallError> {
        let result = match delivery {
            DeliveryState::Done(result) => result,
            DeliveryState::Sleeping(slot) if call.expects_response => {
                builtin::sleep(&agent.instance, slot, call).await
            }
            // The agent's mailbox had no free slot.
            DeliveryState::Sleeping(None) => Err(LocalCallError::Busy),
            // The caller expects no response, so the sleep continues in the background.
            DeliveryState::Sleeping(slot) => {
                let (instance, call) = (Arc::clone(&agent.instance), call.clone());
                self.inner.tasks.spawn(async move {
                    let _unanswered = builtin::sleep(&instance, slot, &call).await;
                });
                Ok(Bytes::new())
            }
            DeliveryState::Queued(pending_response) => {
                let _measured = agent.instance.meter.waits.begin_call();
                Mailbox::wait_for_answer(pending_response, call).await
            }
            // Boxed, because this future is large and would otherwise enlarge the future of every
            // call.
            DeliveryState::Tool(server) => {
                let _measured = agent.instance.meter.waits.begin_call();
                let node_api = &self.inner.programs.agent_api;
                Box::pin(mcp::call_tool(&server, &agent.instance, node_api, call)).await
            }
        };

        let is_answer = matches!(
            result,
            Ok(_)
                | Err(LocalCallError::Agent { .. }
                    | LocalCallError::TooBig { .. }
                    | LocalCallError::Unfinished)
        );
        if let Some(saved) = &agent.instance.state
            && call.expects_response
            && is_answer
            && saved.gate.pending().is_some()
        {
            Box::pin(state::release(saved, call)).await?;
        }
        result
    }

    /// Returns `true` if an agent's state has an idempotency key, and thus answers its retries.
    #[must_use]
    pub fn has_saved_key(&self, name: &Name, key: &str) -> bool {
        let agent = self.table.latest(name);
        agent.is_some_and(|agent| agent.instance.state.as_ref().is_some_and(|it| it.has_key(key)))
    }

    /// Returns the methods that an agent describes; empty if it describes none, or is not here.
    #[must_use]
    pub fn methods(&self, name: &Name) -> Vec<MethodDescription> {
        let Some(agent) = self.table.latest(name) else {
            return Vec::new();
        };

        match &agent.runtime {
            InstanceRuntime::Builtin(builtin) => builtin.methods(),
            InstanceRuntime::Process(mailbox) => mailbox.methods(),
            InstanceRuntime::Endpoint(_) => Vec::new(),
        }
    }

    /// Runs the program of a job until its end, and appends its output to `spool`. Once `stop`
    /// completes, the processes of the job are asked to end, and killed a second later.
    ///
    /// # Errors
    ///
    /// See [`JobError`].
    pub async fn run_job(
        &self,
        job: JobProgram,
        spool: &JobSpool,
        stop: impl Future<Output = ()> + Send,
    ) -> Result<JobExit, JobError> {
        program::job::run(&self.inner.programs, job, spool, stop).await
    }

    /// Waits until an instance has ended; returns at once if this node does not run the instance.
    pub async fn ended(&self, name: &Name, epoch: Epoch) {
        if let InstanceLookup::Found(agent) = self.table.find(name, epoch) {
            agent.instance.ended().await;
        }
    }

    /// Returns the numbers and protocols of an agent's ports on loopback, in the order of its
    /// specification; `None` if this node does not run the instance.
    #[must_use]
    pub fn ports(&self, name: &Name, epoch: Epoch) -> Option<Vec<(u16, PortProtocol)>> {
        let agent = self.active_agent(name, epoch)?;

        let ports = match &agent.runtime {
            InstanceRuntime::Builtin(_) | InstanceRuntime::Endpoint(EndpointServer::Api(_)) => {
                Vec::new()
            }
            InstanceRuntime::Endpoint(EndpointServer::Port(port)) => {
                vec![(port.number, port.protocol)]
            }
            InstanceRuntime::Process(_) => agent
                .instance
                .ports()
                .iter()
                .map(|port| (port.local.number, port.local.protocol))
                .collect(),
        };
        Some(ports)
    }

    /// Returns `true` if an instance is here and is not stopping.
    #[must_use]
    pub fn accepts_requests(&self, name: &Name, epoch: Epoch) -> bool {
        self.active_agent(name, epoch).is_some()
    }

    /// Lets the program of an instance run for `time` from now, even if a graceful stop begins
    /// meanwhile. `time` must be short, because it also delays a kill that follows that stop.
    pub fn expect_requests(&self, name: &Name, epoch: Epoch, time: Duration) {
        if let Some(agent) = self.active_agent(name, epoch) {
            agent.instance.expect_requests(time);
        }
    }

    /// Connects a client to the MCP server of an agent; `None` if this node does not run the
    /// instance, or the agent is not an MCP server.
    ///
    /// Each message is one line. The client first receives the response to `initialize`, and may
    /// then send one request.
    #[must_use]
    pub fn connect_mcp(&self, name: &Name, epoch: Epoch) -> Option<DuplexStream> {
        let agent = self.active_agent(name, epoch)?;
        let server = Arc::clone(agent.mcp.as_ref()?);

        let (client_end, server_end) = tokio::io::duplex(PIPE_LEN);
        let node = Arc::clone(&self.inner.programs.agent_api);
        self.inner
            .tasks
            .spawn(mcp::serve(server, Arc::clone(&agent.instance), node, server_end));
        Some(client_end)
    }

    /// Connects a client to a hosted API; `None` if this node does not run the instance, or the
    /// agent is not a hosted API.
    ///
    /// The client may send one request, to which the host adds the API key.
    #[must_use]
    pub fn connect_api(&self, name: &Name, epoch: Epoch) -> Option<DuplexStream> {
        let agent = self.active_agent(name, epoch)?;
        let api = Arc::clone(agent.api()?);

        let (client_end, server_end) = tokio::io::duplex(PIPE_LEN);
        self.inner.tasks.spawn(async move { api.serve(server_end).await });
        Some(client_end)
    }

    /// Returns the latest list of language models that a hosted API has sent, unchanged; see
    /// [`Self::connect_api`].
    #[must_use]
    pub fn models_of_api(&self, name: &Name, epoch: Epoch) -> Option<Bytes> {
        let agent = self.active_agent(name, epoch)?;
        agent.api().map(|api| api.models())
    }

    /// Whether the agent is a hosted API whose URL points to this computer.
    #[must_use]
    pub fn is_api_on_loopback(&self, name: &Name, epoch: Epoch) -> bool {
        let Some(agent) = self.active_agent(name, epoch) else {
            return false;
        };
        agent.api().is_some_and(|api| api.is_on_loopback())
    }

    /// Returns the logs of the agents here, also of those that ended.
    #[must_use]
    pub fn logs(&self) -> &AgentLogStore {
        &self.inner.logs
    }

    /// Returns the number of calls answered by agents here since the host started.
    #[must_use]
    pub fn handled(&self) -> u64 {
        self.table.handled()
    }

    /// Returns all agents here that are not stopping, sorted by name.
    #[must_use]
    pub fn active_agents(&self) -> Vec<AgentIdentity> {
        self.active_agents_with(|_| true)
    }

    /// Returns the agents of [`Self::active_agents`] that accept messages.
    #[must_use]
    pub fn message_agents(&self) -> Vec<AgentIdentity> {
        self.active_agents_with(|instance| !instance.accepts_no_messages)
    }

    fn active_agents_with(&self, is_selected: fn(&Instance) -> bool) -> Vec<AgentIdentity> {
        let instances = self.table.all();
        let mut agents: Vec<AgentIdentity> = instances
            .iter()
            .filter(|agent| !agent.instance.is_stopping() && is_selected(&agent.instance))
            .map(|agent| agent.instance.identity())
            .collect();

        agents.sort_by(|a, b| a.name.cmp(&b.name));
        agents
    }

    /// Returns the number of instances here.
    #[must_use]
    pub fn count(&self) -> usize {
        self.table.all().len()
    }

    /// Runs one instance from its start to its end.
    async fn run_instance(
        self,
        agent: Arc<RunningAgent>,
        spec: Arc<AgentSpec>,
        mut orders: mpsc::Receiver<TerminateOrder>,
    ) {
        let name = agent.instance.name.clone();
        let epoch = agent.instance.epoch;
        let handoff_task = if agent.instance.handoff.is_some() {
            let handoff = handoff::run_handoff(Arc::clone(&self.inner), Arc::clone(&agent));
            Some(Task::spawn(self.inner.tasks.critical("hand-off", handoff.in_current_span())))
        } else {
            None
        };

        // Run the instance until it exits. `handling` says whether it ended in the middle of a
        // call. The exit reaches every member, so it has no output.
        let mut start_event = StartNotifier::new(&self.inner.events, &name, epoch);
        let exit = match &agent.runtime {
            InstanceRuntime::Builtin(builtin) => {
                let on_started = || start_event.report_ready(&agent.instance);
                let reason =
                    launch::run_builtin(&self.inner, &agent, builtin, &mut orders, on_started)
                        .await;
                let handling = matches!(reason, ExitReason::OverTime { .. });
                AgentExit { reason, tail: Vec::new(), handling }
            }
            InstanceRuntime::Process(mailbox) => {
                // Another instance may still hold the ports. An order to stop ends the wait.
                let early_exit = tokio::select! {
                    biased;
                    () = self.table.ports_released(&spec.ports) => None,
                    order = orders.recv() => Some(ended_by(order)),
                };

                let log = self.inner.logs.open(&name);
                let context = resources::RunContext {
                    instance: &agent.instance,
                    spec: &spec,
                    mailbox,
                    log: &log,
                    // The secrets are looked up later, during the start.
                    secrets: &[],
                };

                let on_started = || start_event.report_ready(&agent.instance);
                let (reason, handling) = match early_exit {
                    Some(reason) => (reason, mailbox.fail_pending_calls()),
                    None => {
                        let databases = Box::pin(self.snapshot_databases(&name));
                        launch::run_process(
                            &self.inner,
                            &agent,
                            context,
                            &mut orders,
                            on_started,
                            databases,
                        )
                        .await
                    }
                };

                AgentExit { reason, tail: Vec::new(), handling }
            }
            InstanceRuntime::Endpoint(server) => {
                let log = self.inner.logs.open(&name);
                let on_started = || start_event.report_ready(&agent.instance);
                let reason = launch::follow_endpoint(server, &mut orders, &log, on_started).await;
                AgentExit { reason, tail: Vec::new(), handling: false }
            }
        };
        drop(spec);

        self.inner.exits.record(&name, &exit.reason);
        self.commits.end(&name, epoch);
        agent.instance.end();
        self.table.remove(&name, epoch);
        self.inner.ended.notify_waiters();

        // Both tasks may still emit events, which must reach the driver before `Exited`.
        if let Some(handoff_task) = handoff_task {
            let _runtime_gone = handoff_task.await;
        }
        start_event.finish().await;

        let _driver_gone = self.inner.events.send(HostEvent::Exited { name, epoch, exit }).await;
    }

    /// Reports the exit of an instance that was never started.
    fn report_failed_start(&self, spec: &AgentSpec, epoch: Epoch, reason: ExitReason) {
        let exit = AgentExit { reason, tail: Vec::new(), handling: false };
        let event = HostEvent::Exited { name: spec.name.clone(), epoch, exit };
        let host = Arc::clone(&self.inner);
        self.inner.tasks.spawn(async move { host.emit(event).await });
    }

    /// Waits until all instances have ended.
    async fn wait_until_empty(&self) {
        loop {
            // Subscribing before the check ensures that an exit in between is not missed.
            let ended = self.inner.ended.notified();
            tokio::pin!(ended);
            ended.as_mut().enable();

            if self.table.all().is_empty() {
                return;
            }
            ended.await;
        }
    }
}

/// State of a message after its delivery to an agent.
enum DeliveryState {
    /// The call has completed with this result.
    Done(Result<Bytes, LocalCallError>),
    /// The call is a `sleep` of a builtin agent, which completes later. The slot is `None` if the
    /// mailbox was full.
    Sleeping(Option<MailboxSlot>),
    /// Queued for a program, or rejected.
    Queued(Result<PendingAnswer, LocalCallError>),
    /// The call must be sent to the agent's MCP server as a tool call.
    Tool(Arc<McpServer>),
}

/// Hands a call to the runtime of an agent, without waiting for the response.
fn deliver(agent: &RunningAgent, call: &LocalCall) -> DeliveryState {
    if agent.instance.accepts_no_messages {
        // An MCP server accepts no messages, but its tools can be called.
        return match &agent.mcp {
            Some(server) if call.expects_response => DeliveryState::Tool(Arc::clone(server)),
            _ => refuse_message(),
        };
    }

    let Instance { state, backlog, .. } = &*agent.instance;
    if let Some(state) = state
        && let Some(outcome) = KeyedCall::of(call).and_then(|keyed| state.recall(&keyed))
    {
        return DeliveryState::Done(match outcome {
            // A notice has no answer, so its change is all that it needs.
            Err(LocalCallError::Unfinished) | Ok(_) if !call.expects_response => Ok(Bytes::new()),
            outcome => outcome,
        });
    }

    match &agent.runtime {
        InstanceRuntime::Endpoint(_) => refuse_message(),
        InstanceRuntime::Builtin(builtin) => {
            let result = match state {
                Some(saved) => state::call_builtin(builtin, saved, call),
                None => builtin.handle(&call.method, &call.params),
            };
            match result {
                Some(_nobody_waits) if !call.expects_response => {
                    DeliveryState::Done(Ok(Bytes::new()))
                }
                Some(result) => DeliveryState::Done(result),
                None => DeliveryState::Sleeping(backlog.reserve(SlotKind::Message, 0)),
            }
        }
        InstanceRuntime::Process(mailbox) if call.expects_response => {
            DeliveryState::Queued(mailbox.enqueue(backlog, call))
        }
        InstanceRuntime::Process(mailbox) => {
            DeliveryState::Done(mailbox.notify(backlog, call).map(|()| Bytes::new()))
        }
    }
}

fn refuse_message() -> DeliveryState {
    let text = "the agent accepts no messages; a program that does is started with `--messages`";
    let error = LocalCallError::agent(LocalCallError::METHOD_NOT_FOUND, text.to_owned());
    DeliveryState::Done(Err(error))
}

/// Emits [`HostEvent::Started`] without waiting for the driver, which may itself wait for the end
/// of this instance.
struct StartNotifier<'a> {
    events: &'a mpsc::Sender<HostEvent>,
    /// The event, until it is emitted.
    event: Option<HostEvent>,
    /// Task that waits for room in the queue, if the queue was full.
    sending: Option<Task>,
}

impl<'a> StartNotifier<'a> {
    fn new(events: &'a mpsc::Sender<HostEvent>, name: &Name, epoch: Epoch) -> Self {
        let event = HostEvent::Started { name: name.clone(), epoch };
        Self { events, event: Some(event), sending: None }
    }

    /// Emits the event. For an agent with hand-offs, only marks the instance as ready; the hand-off
    /// task emits the event once the state is restored.
    fn report_ready(&mut self, instance: &Instance) {
        instance.is_ready.store(true, Ordering::Release);

        match &instance.handoff {
            Some(handoff) => handoff.mark_ready(),
            None => self.emit(),
        }
    }

    fn emit(&mut self) {
        let Some(event) = self.event.take() else { return };

        if let Err(mpsc::error::TrySendError::Full(event)) = self.events.try_send(event) {
            let events = self.events.clone();
            let send_event = async move {
                let _driver_gone = events.send(event).await;
            };
            self.sending = Some(Task::spawn(send_event));
        }
    }

    /// Waits until a delayed event is sent, so that it precedes `HostEvent::Exited`.
    async fn finish(self) {
        if let Some(task) = self.sending {
            let _runtime_gone = task.await;
        }
    }
}
