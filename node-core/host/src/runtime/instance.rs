//! An instance of an agent: its mailbox slots, its counters, and its termination.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
    time::Duration,
};

use covey_types::{
    Epoch, Name,
    agent::{AgentKind, AgentLimits, AgentSpec, ExitReason},
};
use tokio::sync::{mpsc, watch};

use super::{
    builtin::Builtins, container::project::ProjectContainers, handoff::HandOffState,
    lifecycle::TerminateOrder, local_port::LocalPort,
};
use crate::{log::InstanceLog, meter::InstanceMeter, node_api::AgentIdentity};

/// One run of an agent, fenced by its epoch.
#[derive(Debug)]
pub(crate) struct Instance {
    pub(crate) name: Name,
    pub(crate) epoch: Epoch,
    capabilities: Arc<[String]>,
    /// Fencing token of an exclusive agent.
    pub(crate) token: Option<u64>,
    pub(crate) limits: AgentLimits,
    pub(crate) body: InstanceRuntime,
    pub(crate) meter: InstanceMeter,
    /// State hand-off; `None` if the specification does not enable hand-offs.
    pub(crate) handoff: Option<HandOffState>,
    pub(crate) kind: AgentKind,
    /// See [`AgentSpec::accepts_no_messages`].
    pub(crate) accepts_no_messages: bool,
    /// MCP server; `None` for other agents.
    pub(crate) mcp: Option<super::mcp::McpServer>,
    /// Data folder; `None` if the specification has none.
    pub(crate) folder: Option<super::data::InstanceFolder>,
    /// Commands that people run in the instance.
    pub(crate) execs: super::exec::InstanceExecs,
    ports: OnceLock<Vec<super::ports::AssignedPort>>,
    /// Containers of a project, once they exist.
    project: OnceLock<Arc<ProjectContainers>>,
    stopping: AtomicBool,
    orders: mpsc::Sender<TerminateOrder>,
    /// Number of messages in the mailbox or in progress.
    pending_count: AtomicU32,
    ended: watch::Sender<bool>,
}

/// Runtime that handles the calls of an instance.
#[derive(Debug)]
pub(crate) enum InstanceRuntime {
    Builtin(Builtins),
    Process(super::mailbox::Mailbox),
    /// Server that the host neither starts nor ends.
    Endpoint(EndpointServer),
}

/// Server of an endpoint.
#[derive(Debug)]
pub(crate) enum EndpointServer {
    /// Server at a port of this node.
    Port(LocalPort),
    /// API at a URL.
    Api(Arc<super::hosted_api::HostedApi>),
    /// MCP server at a URL.
    Mcp(Arc<super::mcp::remote::RemoteServer>),
}

impl EndpointServer {
    /// Follows the server until it is unusable, or an order ends the instance. Calls `on_started`
    /// once the server answers.
    pub(crate) async fn run_to_end(
        &self,
        instance: &Instance,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        log: &InstanceLog,
        on_started: impl FnOnce() + Send,
    ) -> ExitReason {
        match self {
            Self::Port(port) => port.run_to_end(orders, log, on_started).await,
            Self::Api(api) => api.run_to_end(orders, log, on_started).await,
            // Boxed, because this future would enlarge that of every instance.
            Self::Mcp(server) => {
                Box::pin(server.run_to_end(instance, orders, log, on_started)).await
            }
        }
    }
}

/// Capacity of the queue of orders. A stop and each reason to kill may arrive together, and the
/// first kill counts.
const ORDER_CAPACITY: usize = 8;

impl Instance {
    pub(crate) fn new(
        spec: &AgentSpec,
        epoch: Epoch,
        token: Option<u64>,
        body: InstanceRuntime,
    ) -> (Arc<Self>, mpsc::Receiver<TerminateOrder>) {
        let (orders, order_receiver) = mpsc::channel(ORDER_CAPACITY);
        let instance = Self {
            name: spec.name.clone(),
            epoch,
            capabilities: spec.capabilities.clone().into(),
            token,
            limits: spec.limits,
            body,
            meter: InstanceMeter::new(),
            handoff: HandOffState::new(spec),
            kind: spec.kind(),
            accepts_no_messages: spec.accepts_no_messages(),
            mcp: super::mcp::McpServer::new(spec),
            folder: super::data::InstanceFolder::new(spec),
            execs: super::exec::InstanceExecs::default(),
            ports: OnceLock::new(),
            project: OnceLock::new(),
            stopping: AtomicBool::new(false),
            orders,
            pending_count: AtomicU32::new(0),
            ended: watch::Sender::new(false),
        };
        (Arc::new(instance), order_receiver)
    }

    /// Returns the identity under which the agent calls its node.
    pub(crate) fn identity(&self) -> AgentIdentity {
        let name = self.name.clone();
        let capabilities = Arc::clone(&self.capabilities);
        AgentIdentity { name, epoch: self.epoch, capabilities }
    }

    /// Sets the ports of the program, once.
    pub(crate) fn set_ports(&self, ports: Vec<super::ports::AssignedPort>) {
        let _set_before = self.ports.set(ports);
    }

    /// Returns the ports of the program; empty before its start.
    pub(crate) fn ports(&self) -> &[super::ports::AssignedPort] {
        self.ports.get().map_or(&[], Vec::as_slice)
    }

    /// Sets the containers of the project, once.
    pub(crate) fn set_project(&self, containers: Arc<ProjectContainers>) {
        let _set_before = self.project.set(containers);
    }

    /// Returns the containers of the project; `None` before they exist, and for other agents.
    pub(crate) fn project(&self) -> Option<&Arc<ProjectContainers>> {
        self.project.get()
    }

    /// Returns the API at a URL that the instance stands for; `None` for other agents.
    pub(crate) fn api(&self) -> Option<&Arc<super::hosted_api::HostedApi>> {
        match &self.body {
            InstanceRuntime::Endpoint(EndpointServer::Api(api)) => Some(api),
            InstanceRuntime::Endpoint(EndpointServer::Port(_) | EndpointServer::Mcp(_))
            | InstanceRuntime::Builtin(_)
            | InstanceRuntime::Process(_) => None,
        }
    }

    /// Requests a graceful stop, and rejects calls from then on.
    pub(crate) fn stop(&self, grace: Duration) {
        self.refuse_calls();
        let _already_ordered = self.orders.try_send(TerminateOrder::Stop(grace));
    }

    /// Kills the instance, and rejects calls from then on.
    pub(crate) fn kill(&self, reason: ExitReason) {
        self.refuse_calls();
        let _already_ordered = self.orders.try_send(TerminateOrder::Kill(reason));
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

    /// Returns the number of messages in the mailbox or in progress.
    pub(crate) fn pending_messages(&self) -> u32 {
        self.pending_count.load(Ordering::Acquire)
    }

    /// Waits until the instance has ended.
    pub(crate) async fn ended(&self) {
        let mut ended = self.ended.subscribe();
        // Cannot fail: the sender lives as long as `self`.
        let _ended = ended.wait_for(|ended| *ended).await;
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Acquire)
    }

    /// Reserves a slot in the mailbox; `None` if the mailbox is full.
    pub(crate) fn reserve_slot(self: &Arc<Self>) -> Option<MailboxSlot> {
        let occupied_slots = self.pending_count.fetch_add(1, Ordering::AcqRel);
        // If the mailbox is full, dropping the slot undoes the increment.
        let slot = MailboxSlot(Arc::clone(self));
        (occupied_slots < self.limits.mailbox).then_some(slot)
    }
}

/// Slot in the mailbox of an instance; released on drop.
#[derive(Debug)]
pub(crate) struct MailboxSlot(Arc<Instance>);

impl Drop for MailboxSlot {
    fn drop(&mut self) {
        let previous_count = self.0.pending_count.fetch_sub(1, Ordering::AcqRel);
        if let Some(handoff) = self.0.handoff.as_ref().filter(|_| previous_count == 1) {
            handoff.idle.notify_waiters();
        }
    }
}
