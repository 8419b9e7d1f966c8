//! API of a running node, for programs and for the control interface.
//!
//! The event loop owns the state of the node, so most methods of [`NodeHandle`] send it a request
//! and wait for the reply. The submodules add the methods for one feature each. Those that change
//! the cluster state, such as tasks and settings, make proposals to the Raft group instead.

mod archive;
mod call_limits;
mod crdt;
mod jobs;
mod logs;
mod parts;
mod replay;
mod sessions;
mod settings;
mod tasks;
mod workflows;

use std::{sync::Arc, time::Duration};

use covey_database::{EventReadError, StoreEventPage, StoreEventQuery};
use covey_net::MulticastFailure;
use covey_node_logic::{
    Command, CommandOutcome, Node,
    name_registry::NameCommand,
    node::PlacementView,
    outbox::{NameOutcome, NameOwner, Route},
    supervision::DetachReason,
};
use covey_os::task::spawn_blocking;
use covey_types::{Name, NodeId};
use tokio::{
    sync::{mpsc, watch},
    time::timeout,
};

use crate::{
    auctions::Market,
    base::{
        requests::{AskError, COMMAND_TIMEOUT, DriverRequest},
        views::Views,
    },
    driver::{NodeParts, StopCause},
    messages::Messages,
    observe::doctor::{self, DoctorReport},
    rpc::{AgentCallError, CallReply, RpcCall},
    settings::NodeSettings,
};

pub use covey_net::DialAddressError;
pub use crdt::{ScopedPrimitives, ScopedValueKind};
pub use replay::{ArchivedKind, ReplayConflict, ReplayError, Replayed, ReplayedItem};
pub use sessions::SessionClient;
pub use settings::{ChangeError, SettingRequest, SettingsChanged};
pub use tasks::TaskClient;

/// Handle of a running node; cheap to clone.
///
/// Dropping the last handle makes the node leave gracefully and stop.
#[derive(Clone, Debug)]
pub struct NodeHandle {
    pub(crate) id: NodeId,
    /// Queue of the event loop.
    pub(crate) requests: mpsc::Sender<DriverRequest>,
    pub(crate) parts: NodeParts,
    pub(crate) views: watch::Sender<Arc<Views>>,
    /// Number of the latest change in the name registry.
    pub(crate) names: watch::Receiver<u64>,
    /// Addresses at which the node listens in the lobby, the network through which nodes join.
    pub(crate) lobby: watch::Receiver<Vec<String>>,
    pub(crate) settings: NodeSettings,
    pub(crate) messages: Messages,
    pub(crate) doctor_config: Arc<doctor::DoctorConfig>,
    /// Cause of the stop; `None` while the node runs.
    pub(crate) stopped: watch::Receiver<Option<Arc<StopCause>>>,
}

/// Handle that does not keep the node running, for a task of the node itself.
#[derive(Clone, Debug)]
pub struct WeakNodeHandle {
    /// Handle whose queue is closed.
    detached: NodeHandle,
    requests: mpsc::WeakSender<DriverRequest>,
}

impl WeakNodeHandle {
    /// Returns a handle; `None` once the last one was dropped.
    #[must_use]
    pub fn upgrade(&self) -> Option<NodeHandle> {
        Some(NodeHandle { requests: self.requests.upgrade()?, ..self.detached.clone() })
    }
}

impl NodeHandle {
    /// Returns the id of the node.
    #[must_use]
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Returns a handle that does not keep the node running.
    #[must_use]
    pub fn downgrade(&self) -> WeakNodeHandle {
        let (closed, _) = mpsc::channel(1);
        let detached = Self { requests: closed, ..self.clone() };
        WeakNodeHandle { detached, requests: self.requests.downgrade() }
    }

    /// Returns the messaging interface.
    #[must_use]
    pub fn messages(&self) -> Messages {
        self.messages.clone()
    }

    /// Returns the client for the ledger and the auctions.
    #[must_use]
    pub fn market(&self) -> Market {
        Market::new(self.primitives(), self.parts.sealed_bids.clone())
    }

    /// Executes a command on behalf of the user of the node `actor`. All changes are durable on
    /// return.
    ///
    /// If the future is dropped, the command may still be executed.
    ///
    /// # Errors
    ///
    /// See [`AskError`].
    pub async fn command(
        &self,
        actor: NodeId,
        command: Command,
    ) -> Result<CommandOutcome, AskError> {
        // Before leaving the cluster, hand this node's Raft vote to another member. But if the disk
        // rejects writes, leaving will fail and the node stays a member, so it must keep its vote.
        if command == Command::LeaveCluster && self.view_now().await?.status.writable {
            self.transfer_vote().await;
        }

        self.messages.request_queue().command(actor, command).await
    }

    /// Executes a command on behalf of this node's user. Use it only for commands that return no
    /// data.
    ///
    /// # Panics
    ///
    /// If the outcome is not `Done`.
    ///
    /// # Errors
    ///
    /// See [`AskError`].
    pub async fn execute(&self, command: Command) -> Result<(), AskError> {
        let outcome = self.command(self.id, command).await?;
        assert!(matches!(outcome, CommandOutcome::Done), "C1: unexpected outcome: {outcome:?}");
        Ok(())
    }

    /// Subscribes to the views, the snapshots of the node that user interfaces show. They are
    /// updated at most twenty times a second, and the first value may be stale.
    pub fn views(&self) -> watch::Receiver<Arc<Views>> {
        let views = self.views.subscribe();

        // Wake the event loop, so that it notices the new subscriber. A failure does not matter: if
        // the queue is full the loop wakes anyway, and if it is closed the node has stopped.
        let _ = self.requests.try_send(DriverRequest::Watched);

        views
    }

    /// Returns the current views.
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub async fn view_now(&self) -> Result<Arc<Views>, AskError> {
        self.messages.request_queue().view_now().await
    }

    /// Explains the placement of the agent `name`; `None` if no such agent exists.
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub async fn explain(&self, name: Name) -> Result<Option<PlacementView>, AskError> {
        self.read(move |node| node.explain(&name)).await
    }

    /// Waits until any node registers `name`, and returns the owner.
    ///
    /// If the future is dropped, the node keeps the request until `limit` elapses.
    ///
    /// # Errors
    ///
    /// [`AskError::Refused`] with [`NameError::TimedOut`](covey_node_logic::outbox::NameError)
    /// after `limit`; see [`AskError`].
    pub async fn wait_for(&self, name: Name, limit: Duration) -> Result<NameOwner, AskError> {
        let actor = self.id;
        let command = Command::Name(NameCommand::WaitFor { name, timeout: limit });
        let response = self.messages.request_queue().request(|reply| DriverRequest::Command {
            actor,
            command,
            reply,
        });

        // The node enforces `limit` itself. This timeout covers a node that does not reply at all.
        let Ok(outcome) = timeout(limit.saturating_add(COMMAND_TIMEOUT), response).await else {
            return Err(AskError::TimedOut);
        };

        // The outer error means that the event loop did not reply, the inner that the command
        // failed.
        match outcome?? {
            CommandOutcome::Name(NameOutcome::Owner(owner)) => Ok(owner),
            // `WaitFor` has none of these outcomes.
            CommandOutcome::Done
            | CommandOutcome::Invite { .. }
            | CommandOutcome::Names(_)
            | CommandOutcome::Name(_)
            | CommandOutcome::Crdt(_)
            | CommandOutcome::Reported(_) => Err(AskError::TimedOut),
        }
    }

    /// Runs `read` inside the event loop, with access to the node's state, such as
    /// [`Node::registry`] and [`Node::namespaces`]. `read` must be quick, because it blocks the
    /// loop.
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Node) -> T + Send + 'static,
    ) -> impl Future<Output = Result<T, AskError>> {
        self.request_queue().read(read)
    }

    /// Queries the stored events of all nodes.
    ///
    /// # Errors
    ///
    /// See [`EventReadError`].
    pub async fn query_events(
        &self,
        query: &StoreEventQuery,
    ) -> Result<StoreEventPage, EventReadError> {
        self.parts.store.query_events(query).await
    }

    /// Calls an agent on any node; waits for a fail-over within the timeout of the call.
    ///
    /// If the future is dropped, the call may still be executed.
    ///
    /// # Errors
    ///
    /// See [`AgentCallError`], which states whether the agent may have executed the call.
    pub async fn call(&self, call: RpcCall) -> Result<CallReply, AgentCallError> {
        self.parts.rpc.call(call).await
    }

    /// Returns the route to the agent `name` from this node's table, without network traffic.
    #[must_use]
    pub fn lookup(&self, name: &Name) -> Option<Route> {
        let route = self.parts.rpc.routes().get(name)?;

        // An exclusive agent, whose route has a fencing token, must never serve in two places at
        // once. Once our lease has expired, another node may have started it, so hide our instance.
        let is_local_exclusive = route.token.is_some() && route.node == self.id;
        if is_local_exclusive && !self.parts.name_lease.is_valid() {
            return None;
        }

        Some(route)
    }

    /// Dials `address` in the lobby and returns the id of the node there.
    ///
    /// # Errors
    ///
    /// See [`DialAddressError`].
    pub async fn dial_address(&self, address: &str) -> Result<NodeId, DialAddressError> {
        self.parts.net.lobby_dial(address).await
    }

    /// Checks for reasons why nodes cannot discover or reach each other; takes about five seconds
    /// if a check times out.
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub async fn doctor(&self) -> Result<DoctorReport, AskError> {
        let evidence = self.parts.net.evidence().await;
        let views = self.view_now().await?;
        let addresses = self.read(doctor::AddressFacts::read).await?;
        let services = self.read(doctor::check_services).await?;

        // Inspect this machine for the causes of what the network probes found, such as the program
        // that occupies one of our ports.
        let ports = evidence.ports.clone();
        let peers: Vec<_> = evidence.peers.iter().filter_map(|peer| peer.address).collect();
        let multicast_checks = evidence.multicast.as_deref().unwrap_or_default();
        let is_port_taken = multicast_checks
            .iter()
            .any(|check| check.receive_error == Some(MulticastFailure::PortTaken));
        let machine =
            spawn_blocking(move || doctor::collect_evidence(&ports, &peers, is_port_taken))
                .await
                .unwrap_or_default();

        let facts = doctor::DoctorFacts {
            evidence: &evidence,
            views: &views,
            config: &self.doctor_config,
            machine: &machine,
        };
        Ok(doctor::examine(&facts)
            .with_checks(addresses.examine(&facts))
            .with_checks(services))
    }

    /// Timeout for passing this node's vote and leadership to other members.
    const LEAVE_TIMEOUT: Duration = Duration::from_secs(3);

    /// Stops the node with a graceful leave, so that other nodes take over its agents at once.
    /// The containers of stacks that no other computer can take keep running.
    ///
    /// Returns once everything is closed and the data folder is free.
    pub async fn stop(&self, reason: &str) -> Arc<StopCause> {
        self.detach(reason, DetachReason::Stop).await
    }

    /// Like [`Self::stop`], for a node that starts again at once: all stacks keep running, and the
    /// members wait for its return.
    pub async fn stop_for_restart(&self) -> Arc<StopCause> {
        self.detach("restart", DetachReason::Restart).await
    }

    /// Leaves gracefully, and waits until the node has stopped.
    async fn detach(&self, reason: &str, kind: DetachReason) -> Arc<StopCause> {
        self.transfer_vote().await;

        let stop = DriverRequest::Detach { reason: reason.to_owned(), kind };
        // A closed queue means that the node is already stopping.
        let _ = self.requests.send(stop).await;

        self.stopped().await
    }

    /// Passes this node's vote and leadership in the Raft group to other members, if possible.
    async fn transfer_vote(&self) {
        if let Some(group) = self.parts.consensus.group() {
            group.leave_temporarily(Self::LEAVE_TIMEOUT).await;
        }
    }

    /// Stops the node without a graceful leave, like a crash, but also ends its programs.
    ///
    /// Returns once everything is closed and the data folder is free.
    pub async fn kill(&self) -> Arc<StopCause> {
        // A closed queue means that the node is already stopping.
        let _ = self.requests.send(DriverRequest::Kill).await;
        self.stopped().await
    }

    /// Waits until the node has stopped and returns the cause; does not keep the node running.
    pub fn stopped(&self) -> impl Future<Output = Arc<StopCause>> + Send + use<> {
        let mut stopped = self.stopped.clone();
        async move {
            if let Ok(published) = stopped.wait_for(Option::is_some).await
                && let Some(cause) = &*published
            {
                return Arc::clone(cause);
            }

            // The task of the node was dropped before it could publish a cause.
            Arc::new(StopCause::Broken { message: "its runtime was shut down".to_owned() })
        }
    }
}
