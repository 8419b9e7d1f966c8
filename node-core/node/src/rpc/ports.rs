//! Interfaces through which the RPC layer uses the rest of the node.
//!
//! The layer reaches local agents through `Agents`, and other nodes through `FrameTransport`,
//! so that its tests need neither processes nor a network. For a missing route, it sends a
//! `RouteRequest` to the event loop of the node.

use std::sync::Arc;

use bytes::Bytes;
use covey_node_logic::outbox::Route;
use covey_runner::Host;
use covey_types::{
    Epoch, Name, NodeId,
    agent::{LogFilter, LogLine, TaskPriority},
    trace::TraceContext,
};
use tokio::{
    sync::{oneshot, watch},
    time::Instant,
};

use super::RpcFault;
use crate::base::requests::RequestQueue;

/// Message to an agent.
#[derive(Clone, Debug)]
pub struct AgentMessage {
    pub(crate) method: Arc<str>,
    /// Parameters as JSON.
    pub(crate) params: Bytes,
    /// Idempotency key.
    pub(crate) key: Option<Arc<str>>,
    /// `true` if the caller expects a response; `false` for a notification, which completes once
    /// the agent's mailbox has accepted the message.
    pub(crate) expects_response: bool,
    /// Priority in the agent's mailbox.
    pub(crate) priority: TaskPriority,
    /// Channel that is set to `true` once the agent begins to handle the message. If it is present,
    /// the deadline limits only the wait until then.
    pub(crate) begun: Option<watch::Sender<bool>>,
    pub(crate) trace: Option<TraceContext>,
}

/// Agents on this node.
pub trait Agents: Clone + Send + Sync + 'static {
    /// Delivers a message to an instance of an agent, and waits for the response until `deadline`.
    fn call(
        &self,
        to: (&Name, Epoch),
        message: AgentMessage,
        deadline: Instant,
    ) -> impl Future<Output = Result<Bytes, RpcFault>> + Send;

    /// Returns `true` if the state of an agent has an idempotency key, and thus answers its retries.
    fn has_saved_key(&self, name: &Name, key: &str) -> bool;

    /// Returns the newest `lines` log lines of an agent, oldest first; blocks while it reads the
    /// disk.
    ///
    /// If `stored` has a filter, searches this node's whole stored log; otherwise returns only the
    /// lines in memory.
    fn logs(&self, name: &Name, lines: usize, stored: Option<&LogFilter>) -> Vec<LogLine>;

    /// Returns `true` if another member may read the log of an agent.
    fn may_read_log(&self, name: &Name, member: NodeId) -> impl Future<Output = bool> + Send;

    /// Stores replicated log lines that an agent wrote on the node `from`.
    fn store_log_copies(&self, from: NodeId, name: &Name, lines: Vec<LogLine>);
}

/// Agents of a real node, as opposed to those of tests. `host` runs them, and `requests` asks the
/// event loop what their owners allow.
#[derive(Clone, Debug)]
pub struct HostedAgents {
    pub(crate) host: Host,
    pub(crate) requests: RequestQueue,
}

/// Transport of frames to other nodes, batched and ordered per peer.
pub trait FrameTransport: Clone + Send + Sync + 'static {
    /// Queues a frame for sending.
    ///
    /// # Errors
    ///
    /// See [`UnsentReason`].
    fn send(&self, to: NodeId, frame: Bytes) -> Result<(), UnsentReason>;

    /// Waits until the failure detector has given up on `peer`, whose connection may still be open.
    fn until_lost(&self, peer: NodeId) -> impl Future<Output = ()> + Send;
}

/// Reason why a frame was not sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnsentReason {
    /// The queue of the peer is full.
    Busy,
    /// The peer is not connected.
    NotConnected,
}

/// Request for a route that is missing from the table, or for a better one.
///
/// The node keeps the request until a route appears or is known to be impossible. Dropping the
/// receiver withdraws the request.
#[derive(Debug)]
pub(crate) struct RouteRequest {
    pub(crate) name: Name,
    /// Failed attempt whose route the caller does not want again.
    pub(crate) after: PreviousAttempt,
    pub(crate) reply: oneshot::Sender<Result<Route, RouteError>>,
}

impl RouteRequest {
    /// Answers the request, unless the caller gave up.
    pub(crate) fn answer(self, result: Result<Route, RouteError>) {
        if self.reply.send(result).is_err() {
            tracing::trace!(agent = %self.name, "caller gave up");
        }
    }
}

/// Previous attempt of a caller that requests a route.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PreviousAttempt {
    /// No attempt: the table has no route.
    Nothing,
    /// The node of this route does not run the instance.
    NotHere(Route),
    /// The node of this route is not connected.
    NotConnected(Route),
}

/// Reason why no route will appear.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RouteError {
    /// No agent has the name.
    Unknown,
    /// The agent is stopped, or has ended permanently.
    Stopped,
    /// Too many route requests are pending.
    Busy,
}
