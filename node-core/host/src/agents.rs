//! The [`Host`]: interface of the agent runtime for the driver and for callers.

mod data;
mod exec;
mod images;
mod measure;
mod requirements;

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
    agent::{AgentExit, AgentSpec, AgentState, ExitReason, PortProtocol, Runtime},
    job::JobExit,
};
use serde_json::value::RawValue;
use tokio::{
    io::DuplexStream,
    sync::{Notify, mpsc, watch},
    time::{Instant, timeout_at},
};

pub use self::measure::AgentMeasure;
pub use self::requirements::check_requirement;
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
        builtin::{self, Builtins},
        handoff,
        host_state::{ExitCounts, HostInner},
        hosted_api,
        instance::{EndpointServer, Instance, InstanceRuntime, MailboxSlot},
        lifecycle::{TerminateOrder, ended_by},
        local_port::LocalPort,
        mailbox, mcp, programs,
        table::{InstanceLookup, InstanceTable},
    },
};

/// Runs agents; cheap to clone. Dropping the last clone kills its programs.
#[derive(Clone, Debug)]
pub struct Host(Arc<HostInner>);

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
            table: InstanceTable::default(),
            logs: AgentLogStore::new(config.node, config.wall, config.log_dir.clone()),
            events,
            node: config.node,
            closed: AtomicBool::new(false),
            exits: ExitCounts::default(),
            ended: Notify::new(),
            programs: programs::Programs::start(config, container_networks.clone(), &tasks),
            tasks,
            container_networks,
        };
        (Self(Arc::new(inner)), receiver)
    }

    /// Returns the tasks of the host. After a [panic](TaskSet::panic) in one of them, the host no
    /// longer tracks its agents reliably.
    #[must_use]
    pub fn tasks(&self) -> &TaskSet {
        &self.0.tasks
    }

    /// Starts an instance of an agent. Emits [`HostEvent::Started`], and finally
    /// [`HostEvent::Exited`]. Does nothing if the instance is already here.
    pub fn start_agent(&self, spec: Arc<AgentSpec>, epoch: Epoch) {
        self.start_instance(spec, epoch, None);
    }

    /// Starts an instance of an exclusive agent under a fencing token. Its program is killed at the
    /// end of the lease that [`Self::extend_lease`] set last, even while this process is suspended.
    pub fn start_exclusive(&self, spec: Arc<AgentSpec>, epoch: Epoch, token: u64) {
        self.start_instance(spec, epoch, Some(token));
    }

    /// Returns the running program that holds the access token `token`.
    #[must_use]
    pub fn token_holder(&self, token: &str) -> Option<ProgramIdentity> {
        self.0.programs.tokens.holder(token)
    }

    /// Returns the id of this node.
    #[must_use]
    pub fn node(&self) -> NodeId {
        self.0.node
    }

    /// Returns the bridge networks on whose gateway addresses the node must listen for its containers.
    ///
    /// There is none before the first container starts, and if containers reach the node
    /// through loopback.
    #[must_use]
    pub fn container_networks(&self) -> watch::Receiver<ContainerNetworks> {
        self.0.container_networks.subscribe()
    }

    /// Extends the lease of an exclusive agent's program to `until`, in time since the machine
    /// booted.
    pub async fn extend_lease(&self, name: &Name, until: Duration) {
        self.0.programs.extend_lease(name, until).await;
    }

    /// Drops the lease of an exclusive agent that no longer runs here.
    pub fn drop_lease(&self, name: &Name) {
        self.0.programs.drop_lease(name);
    }

    /// Starts an instance, or reports its exit at once if it cannot start. `token` is the fencing
    /// token of an exclusive agent.
    fn start_instance(&self, spec: Arc<AgentSpec>, epoch: Epoch, token: Option<u64>) {
        let runtime = match &spec.runtime {
            Runtime::Builtin { agent } => InstanceRuntime::Builtin(Builtins::new(*agent)),
            Runtime::Endpoint { port, url: None } => {
                let spec_port = spec.ports.first().cloned().unwrap_or_default();
                InstanceRuntime::Endpoint(EndpointServer::Port(LocalPort::new(&spec_port, *port)))
            }
            Runtime::Endpoint { url: Some(url), .. } if spec.is_remote_mcp() => {
                let node = Arc::clone(&self.0.programs.agent_api);
                let server = mcp::remote::RemoteServer::new(url, &spec, node);
                InstanceRuntime::Endpoint(EndpointServer::Mcp(Arc::new(server)))
            }
            Runtime::Endpoint { url: Some(url), .. } => {
                let api = hosted_api::HostedApi::new(url, &spec.secrets, &self.0.programs);
                InstanceRuntime::Endpoint(EndpointServer::Api(Arc::new(api)))
            }
            Runtime::Program(_) | Runtime::Container(_) | Runtime::Project(_) => {
                InstanceRuntime::Process(mailbox::Mailbox::new(&spec.limits))
            }
        };
        if self.0.closed.load(Ordering::Acquire) {
            let error = "Covey is stopping".to_owned();
            return self.report_failed_start(&spec, epoch, ExitReason::NotStarted { error });
        }
        let (instance, orders) = Instance::new(&spec, epoch, token, runtime);
        match self.0.table.add(Arc::clone(&instance)) {
            Ok(()) => {
                self.0.tasks.spawn_critical(
                    "agent instance",
                    self.clone().run_instance(instance, spec, orders),
                );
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
        let InstanceLookup::Found(instance) = self.0.table.find(name, epoch) else { return };
        if instance.handoff.is_some() {
            self.0
                .tasks
                .spawn_critical("hand-off", handoff::stop(Arc::clone(&self.0), instance, grace));
        } else {
            instance.stop(grace);
        }
    }

    /// Provides the state that a starting instance waits for, or lets it begin without one. Emits
    /// [`HostEvent::Started`] or [`HostEvent::Exited`].
    pub fn restore_agent(&self, name: &Name, epoch: Epoch, state: Option<AgentState>) {
        if let Some(instance) = self.stateful_instance(name, epoch)
            && let Some(handoff) = &instance.handoff
        {
            handoff.provide_state(state);
        }
    }

    /// Asks an instance to merge the state of a duplicate that lost the agent's name to it.
    ///
    /// The merge happens between two calls. An instance that cannot merge the state continues
    /// unchanged.
    pub fn merge_agent(&self, name: &Name, epoch: Epoch, state: AgentState) {
        if let Some(instance) = self.stateful_instance(name, epoch) {
            self.0.tasks.spawn_critical("hand-off", handoff::merge(instance, state));
        }
    }

    /// Returns the current state of an agent that exports one; `None` for other agents.
    pub async fn state(&self, name: &Name) -> Option<Result<AgentState, String>> {
        let instance = self.0.table.latest(name).filter(|instance| instance.handoff.is_some())?;
        Some(instance.snapshot().await)
    }

    /// Holds back new calls to an instance, and lets it finish those in progress. Emits
    /// [`HostEvent::Suspended`] unless the instance is resumed first, or [`HostEvent::Exited`] if
    /// it ends.
    pub fn suspend_agent(&self, name: &Name, epoch: Epoch) {
        if let Some(instance) = self.stateful_instance(name, epoch) {
            self.0
                .tasks
                .spawn_critical("hand-off", handoff::suspend(Arc::clone(&self.0), instance));
        }
    }

    /// Resumes a suspended instance and delivers the calls that were held back.
    pub fn resume_agent(&self, name: &Name, epoch: Epoch) {
        if let Some(instance) = self.stateful_instance(name, epoch)
            && let Some(handoff) = &instance.handoff
        {
            handoff.resume();
        }
    }

    fn stateful_instance(&self, name: &Name, epoch: Epoch) -> Option<Arc<Instance>> {
        match self.0.table.find(name, epoch) {
            InstanceLookup::Found(instance) => {
                Some(instance).filter(|instance| instance.handoff.is_some())
            }
            InstanceLookup::OtherEpoch | InstanceLookup::Missing => None,
        }
    }

    /// Rejects new agents, stops all running ones, and kills the rest at `deadline`.
    ///
    /// [`HostEvent`]s are still emitted; the caller need not receive them meanwhile.
    pub async fn stop_all(&self, deadline: Instant) {
        self.0.closed.store(true, Ordering::Release);
        let grace = deadline.saturating_duration_since(Instant::now()).saturating_sub(KILL_TIMEOUT);
        self.0.table.all().iter().for_each(|instance| instance.stop(grace));
        if timeout_at(deadline, self.wait_until_empty()).await.is_err() {
            self.0.table.all().iter().for_each(|instance| instance.kill(ExitReason::Stopped));
            let kill_deadline = Instant::now() + KILL_TIMEOUT;
            if timeout_at(kill_deadline, self.wait_until_empty()).await.is_err() {
                tracing::warn!("agents were still running when the host stopped");
            }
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
        let instance = match self.0.table.find(name, epoch) {
            InstanceLookup::Found(instance) => instance,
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
        if let Some(folder) = &instance.folder {
            folder.mark_served();
        }
        let start_time = Instant::now();
        let metered_method = call.expects_response.then(|| Arc::clone(&call.method));
        // An agent with hand-offs may be suspended between the admission and the delivery. The call
        // then waits for admission again.
        let delivery = loop {
            if instance.is_stopping() {
                return Err(LocalCallError::Stopping);
            }
            let Some(handoff) = &instance.handoff else { break deliver(&instance, &call) };
            handoff.admit(&instance, call.deadline).await?;
            if let Some(delivery) = handoff.try_deliver(|| deliver(&instance, &call)) {
                break delivery;
            }
        };
        let result = match delivery {
            DeliveryState::Done(result) => result,
            DeliveryState::Sleeping(slot) if call.expects_response => {
                builtin::sleep(&instance, slot, &call).await
            }
            DeliveryState::Sleeping(None) => Err(LocalCallError::Busy),
            DeliveryState::Sleeping(slot) => {
                let instance = Arc::clone(&instance);
                self.0.tasks.spawn(async move {
                    let _unanswered = builtin::sleep(&instance, slot, &call).await;
                });
                Ok(Bytes::new())
            }
            DeliveryState::Queued(pending_response) => {
                mailbox::Mailbox::wait_for_answer(pending_response, &call).await
            }
            // Boxed, because this future is large and would otherwise enlarge the future of every
            // call.
            DeliveryState::Tool => {
                Box::pin(mcp::call_tool(&instance, &self.0.programs.agent_api, &call)).await
            }
        };
        if let Some(method) = metered_method {
            instance.meter.count(&method, start_time.elapsed(), &result);
        }
        if matches!(result, Ok(_) | Err(LocalCallError::Agent { .. })) {
            self.0.table.count(name);
        }
        result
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
        self.0.programs.run_job(job, spool, stop).await
    }

    /// Waits until an instance has ended; returns at once if this node does not run the instance.
    pub async fn ended(&self, name: &Name, epoch: Epoch) {
        if let InstanceLookup::Found(instance) = self.0.table.find(name, epoch) {
            instance.ended().await;
        }
    }

    /// Returns the numbers and protocols of an agent's ports on loopback, in the order of its
    /// specification; `None` if this node does not run the instance.
    #[must_use]
    pub fn ports(&self, name: &Name, epoch: Epoch) -> Option<Vec<(u16, PortProtocol)>> {
        let InstanceLookup::Found(instance) = self.0.table.find(name, epoch) else { return None };
        if instance.is_stopping() {
            return None;
        }
        let number = |port: &LocalPort| (port.number, port.protocol);
        Some(match &instance.body {
            InstanceRuntime::Builtin(_) => Vec::new(),
            InstanceRuntime::Endpoint(EndpointServer::Port(port)) => vec![number(port)],
            InstanceRuntime::Endpoint(EndpointServer::Api(_) | EndpointServer::Mcp(_)) => {
                Vec::new()
            }
            InstanceRuntime::Process(_) => {
                instance.ports().iter().map(|port| number(&port.local)).collect()
            }
        })
    }

    /// Connects a client to the MCP server of an agent; `None` if this node does not run the
    /// instance, or the agent is not an MCP server.
    ///
    /// Each message is one line. The client first receives the response to `initialize`, and may
    /// then send one request.
    #[must_use]
    pub fn connect_mcp(&self, name: &Name, epoch: Epoch) -> Option<DuplexStream> {
        match self.0.table.find(name, epoch) {
            InstanceLookup::Found(instance)
                if !instance.is_stopping() && instance.mcp.is_some() =>
            {
                let (client_end, server_end) = tokio::io::duplex(PIPE_LEN);
                let node = Arc::clone(&self.0.programs.agent_api);
                self.0.tasks.spawn(mcp::serve(instance, node, server_end));
                Some(client_end)
            }
            InstanceLookup::Found(_) | InstanceLookup::OtherEpoch | InstanceLookup::Missing => None,
        }
    }

    /// Connects a client to a hosted API; `None` if this node does not run the instance, or the
    /// agent is not a hosted API.
    ///
    /// The client may send one request, to which the host adds the API key.
    #[must_use]
    pub fn connect_api(&self, name: &Name, epoch: Epoch) -> Option<DuplexStream> {
        match self.0.table.find(name, epoch) {
            InstanceLookup::Found(instance) if !instance.is_stopping() => {
                let api = Arc::clone(instance.api()?);
                let (client_end, server_end) = tokio::io::duplex(PIPE_LEN);
                self.0.tasks.spawn(async move { api.serve(server_end).await });
                Some(client_end)
            }
            InstanceLookup::Found(_) | InstanceLookup::OtherEpoch | InstanceLookup::Missing => None,
        }
    }

    /// Returns the latest list of models of an API at a URL, as the API sent it; see
    /// [`Self::connect_api`].
    #[must_use]
    pub fn models_of_api(&self, name: &Name, epoch: Epoch) -> Option<Bytes> {
        match self.0.table.find(name, epoch) {
            InstanceLookup::Found(instance) if !instance.is_stopping() => {
                instance.api().map(|api| api.models())
            }
            InstanceLookup::Found(_) | InstanceLookup::OtherEpoch | InstanceLookup::Missing => None,
        }
    }

    /// Returns `true` for an API at a URL of this computer.
    #[must_use]
    pub fn is_api_on_loopback(&self, name: &Name, epoch: Epoch) -> bool {
        match self.0.table.find(name, epoch) {
            InstanceLookup::Found(instance) if !instance.is_stopping() => {
                instance.api().is_some_and(|api| api.is_on_loopback())
            }
            InstanceLookup::Found(_) | InstanceLookup::OtherEpoch | InstanceLookup::Missing => {
                false
            }
        }
    }

    /// Returns the logs of the agents here, also of those that ended.
    #[must_use]
    pub fn logs(&self) -> &AgentLogStore {
        &self.0.logs
    }

    /// Returns the number of calls answered by agents here since the host started.
    #[must_use]
    pub fn handled(&self) -> u64 {
        self.0.table.handled()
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
        let instances = self.0.table.all();
        let mut agents: Vec<AgentIdentity> = instances
            .iter()
            .filter(|instance| !instance.is_stopping() && is_selected(instance))
            .map(|instance| instance.identity())
            .collect();
        agents.sort_by(|a, b| a.name.cmp(&b.name));
        agents
    }

    /// Returns the number of instances here.
    #[must_use]
    pub fn count(&self) -> usize {
        self.0.table.all().len()
    }

    /// Runs one instance from its start to its end.
    async fn run_instance(
        self,
        instance: Arc<Instance>,
        spec: Arc<AgentSpec>,
        mut orders: mpsc::Receiver<TerminateOrder>,
    ) {
        let name = instance.name.clone();
        let epoch = instance.epoch;
        let handoff_task = instance.handoff.is_some().then(|| {
            let handoff = handoff::run_handoff(Arc::clone(&self.0), Arc::clone(&instance));
            Task::spawn(self.0.tasks.critical("hand-off", handoff))
        });
        let mut start_event = StartedEvents::new(&self.0.events, &name, epoch);
        let exit = match &instance.body {
            InstanceRuntime::Builtin(agent) => {
                start_event.emit_if_ready(&instance);
                let reason = agent.run_to_end(&mut orders, || self.0.logs.open(&name)).await;
                let handling = matches!(reason, ExitReason::OverTime { .. });
                AgentExit { reason, tail: Vec::new(), handling }
            }
            InstanceRuntime::Process(mailbox) => {
                let early_exit = tokio::select! {
                    biased;
                    () = self.0.ports_released(&spec.ports) => None,
                    order = orders.recv() => Some(ended_by(order)),
                };
                let log = self.0.logs.open(&name);
                let context = programs::ProgramParts {
                    instance: &instance,
                    spec: &spec,
                    mailbox,
                    log: &log,
                    secrets: &[],
                };
                let on_started = || start_event.emit_if_ready(&instance);
                let (reason, handling) = match (early_exit, &instance.folder) {
                    (Some(reason), _) => (reason, mailbox.fail_pending_calls()),
                    (None, Some(folder)) => {
                        folder.run_to_end(&self.0, context, &mut orders, on_started).await
                    }
                    (None, None) => {
                        self.0.programs.run_to_end(context, &mut orders, on_started).await
                    }
                };
                AgentExit { reason, tail: log.last_lines(), handling }
            }
            InstanceRuntime::Endpoint(server) => {
                let log = self.0.logs.open(&name);
                let on_started = || start_event.emit_if_ready(&instance);
                let reason = server.run_to_end(&instance, &mut orders, &log, on_started).await;
                AgentExit { reason, tail: Vec::new(), handling: false }
            }
        };
        drop(spec);
        self.0.exits.record(&name, &exit.reason);
        instance.end();
        self.0.table.remove(&name, epoch);
        self.0.ended.notify_waiters();
        if let Some(handoff_task) = handoff_task {
            let _runtime_gone = handoff_task.await;
        }
        start_event.finish().await;
        let _driver_gone = self.0.events.send(HostEvent::Exited { name, epoch, exit }).await;
    }

    /// Reports the exit of an instance that was never started.
    fn report_failed_start(&self, spec: &AgentSpec, epoch: Epoch, reason: ExitReason) {
        let exit = AgentExit { reason, tail: Vec::new(), handling: false };
        let event = HostEvent::Exited { name: spec.name.clone(), epoch, exit };
        let host = Arc::clone(&self.0);
        self.0.tasks.spawn(async move { host.emit(event).await });
    }

    async fn wait_until_empty(&self) {
        loop {
            let ended = self.0.ended.notified();
            tokio::pin!(ended);
            ended.as_mut().enable();
            if self.0.table.all().is_empty() {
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
    Queued(Result<mailbox::PendingAnswer, LocalCallError>),
    /// The call must be sent to the agent's MCP server as a tool call.
    Tool,
}

fn deliver(instance: &Arc<Instance>, call: &LocalCall) -> DeliveryState {
    if instance.accepts_no_messages && instance.mcp.is_some() && call.expects_response {
        return DeliveryState::Tool;
    }
    if instance.accepts_no_messages {
        return refuse_message();
    }
    match &instance.body {
        InstanceRuntime::Endpoint(_) => refuse_message(),
        InstanceRuntime::Builtin(agent) => match agent.handle(&call.method, &call.params) {
            Some(_nobody_waits) if !call.expects_response => DeliveryState::Done(Ok(Bytes::new())),
            Some(result) => DeliveryState::Done(result),
            None => DeliveryState::Sleeping(instance.reserve_slot()),
        },
        InstanceRuntime::Process(mailbox) if call.expects_response => {
            DeliveryState::Queued(mailbox.enqueue(instance, call))
        }
        InstanceRuntime::Process(mailbox) => {
            DeliveryState::Done(mailbox.notify(instance, call).map(|()| Bytes::new()))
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
struct StartedEvents<'a> {
    events: &'a mpsc::Sender<HostEvent>,
    event: Option<HostEvent>,
    sending: Option<Task>,
}

impl<'a> StartedEvents<'a> {
    fn new(events: &'a mpsc::Sender<HostEvent>, name: &Name, epoch: Epoch) -> Self {
        let event = HostEvent::Started { name: name.clone(), epoch };
        Self { events, event: Some(event), sending: None }
    }

    /// Emits the event. For an agent with hand-offs, only marks the instance as ready; the hand-off
    /// task emits the event once the state is restored.
    fn emit_if_ready(&mut self, instance: &Instance) {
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
