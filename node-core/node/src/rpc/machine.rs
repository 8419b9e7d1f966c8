//! Calling side of agent messages, and updates of routes and peers by the driver.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use covey_cluster_logic::call_limits::BreakerChange;
use covey_node_logic::outbox::Route;
use covey_os::task::TaskSet;
use covey_types::{
    Epoch, Name, NodeId,
    agent::TaskPriority,
    certificate::{NodeSignature, Role},
};
use ed25519_dalek::SigningKey;
use parking_lot::RwLock;
use tokio::{
    runtime::Handle,
    sync::{mpsc, oneshot, watch},
    task::coop::consume_budget,
    time::{Instant, timeout_at},
};

use super::{
    AgentCallError, AgentMessage, Agents, CallReply, FrameTransport, MAX_BODY_LEN, PreviousAttempt,
    RouteError, RouteRequest, Routes, RpcCall, UnsentReason, error,
    frame::{self, FrameHead},
    link::{PeerLink, PeerResponse},
    queries::QueryHandler,
    serve::CallLimits,
    window::KeyWindow,
};
use crate::{base::handlers::Handlers, call_limits::Guard};

/// RPC layer of one node, which sends and serves the messages of agents; cheap to clone.
#[derive(Debug)]
pub(crate) struct Rpc<A, W> {
    pub(super) shared: Arc<RpcShared<A, W>>,
}

impl<A, W> Clone for Rpc<A, W> {
    fn clone(&self) -> Self {
        Self { shared: Arc::clone(&self.shared) }
    }
}

#[derive(Debug)]
pub(super) struct RpcShared<A, W> {
    pub(super) id: NodeId,
    /// Key that signs the responses of local agents.
    pub(super) identity: SigningKey,
    pub(super) agents: A,
    transport: W,
    routes: Arc<Routes>,
    links: RwLock<BTreeMap<NodeId, Arc<PeerLink>>>,
    /// Guard that outgoing calls pass.
    pub(super) guard: Guard,
    /// Roles of this node and of the members admitted to the fabric.
    roles: watch::Sender<BTreeMap<NodeId, Role>>,
    route_requests: mpsc::Sender<RouteRequest>,
    pub(super) queries: Handlers<QueryHandler>,
    runtime: Handle,
    /// Calls and queries that this node serves.
    tasks: TaskSet,
    pub(super) window: KeyWindow,
}

/// Numbers of messages `(sent, received)` for each peer since the node started.
pub(crate) type MessageCounts = BTreeMap<NodeId, (u64, u64)>;

/// Extra time for the transfer of a response, beyond the agent's timeout.
const TRANSFER_MARGIN: Duration = Duration::from_secs(1);

/// Response, with the signature of its node if requested.
type SignedValue = (Bytes, Option<NodeSignature>);

/// Failure of one attempt of a call.
pub(super) enum FailedAttempt {
    /// No agent received the call, so it may be retried on another route.
    Undelivered(PreviousAttempt),
    /// The call has failed permanently.
    Permanent(AgentCallError),
}

impl<A: Agents, W: FrameTransport> Rpc<A, W> {
    /// Creates the RPC layer of node `id`. Outgoing calls pass `guard`, and calls of peers run on
    /// the current runtime.
    pub(crate) fn new(
        id: NodeId,
        identity: SigningKey,
        agents: A,
        transport: W,
        routes: Arc<Routes>,
        route_requests: mpsc::Sender<RouteRequest>,
        guard: Guard,
    ) -> Self {
        let shared = RpcShared {
            id,
            identity,
            agents,
            transport,
            routes,
            links: RwLock::default(),
            guard,
            roles: watch::Sender::new(BTreeMap::new()),
            route_requests,
            queries: Handlers::default(),
            tasks: TaskSet::default(),
            runtime: Handle::current(),
            window: KeyWindow::default(),
        };
        Self { shared: Arc::new(shared) }
    }

    /// Calls an agent on any node.
    ///
    /// Dropping the future does not prevent the execution of the call.
    pub(crate) async fn call(&self, call: RpcCall) -> Result<CallReply, AgentCallError> {
        // A call to a local agent may complete without suspending. Yields now and then, so that a
        // loop of such calls does not starve other tasks.
        consume_budget().await;
        let start = Instant::now();
        let deadline = start + call.timeout;
        if call.params.len() > MAX_BODY_LEN {
            return Err(AgentCallError::TooBig);
        }
        if call.key.as_ref().is_some_and(|key| !(1..=RpcCall::MAX_KEY_LEN).contains(&key.len())) {
            return Err(AgentCallError::BadKey);
        }
        if call.handling_timeout.is_some() && call.key.is_none() {
            return Err(AgentCallError::BadKey);
        }
        if !self.may_call() {
            return Err(AgentCallError::Refused);
        }
        let (permit, breaker_change) = self
            .shared
            .guard
            .enter(call.actor.as_ref(), &call.name, &call.method, start, deadline)
            .await
            .map_err(Box::new)?;
        self.publish_breaker_change(&call.name, breaker_change);
        let result = self.execute(&call, deadline).await;
        let end = Instant::now();
        let breaker_change = permit.finish(error::outcome(&result), end);
        self.publish_breaker_change(&call.name, breaker_change);
        let ((value, signature), Route { node, epoch, .. }) = result?;
        Ok(CallReply { value, node, epoch, took: end.duration_since(start), signature })
    }

    /// Executes a call that passed the guard. Returns the response and the route.
    async fn execute(
        &self,
        call: &RpcCall,
        deadline: Instant,
    ) -> Result<(SignedValue, Route), AgentCallError> {
        let mut route = match self.shared.routes.get(&call.name) {
            Some(route) => route,
            None => self.request_route(&call.name, PreviousAttempt::Nothing, deadline).await?,
        };
        loop {
            if call.latest.is_some_and(|latest| latest < route.epoch) {
                return Err(AgentCallError::Stopped { name: call.name.clone() });
            }
            match self.attempt(route, call, deadline).await {
                Ok(value) => return Ok((value, route)),
                Err(FailedAttempt::Permanent(error)) => return Err(error),
                Err(FailedAttempt::Undelivered(previous)) => {
                    route = self.request_route(&call.name, previous, deadline).await?;
                }
            }
        }
    }

    /// Publishes a state change of the circuit breaker for an agent to all peers. A peer that
    /// misses the change opens its breaker by the failures of its own calls.
    fn publish_breaker_change(&self, name: &Name, turn: Option<BreakerChange>) {
        let Some(turn) = turn else { return };
        tracing::info!(agent = %name, ?turn, "breaker turned");
        self.shared.guard.queue_breaker_event(name, turn);
        self.broadcast_breaker_change(name, turn);
    }

    fn broadcast_breaker_change(&self, name: &Name, change: BreakerChange) {
        let Some(frame) = frame::encode(&FrameHead::Breaker { name: name.as_str(), change }, &[])
        else {
            return;
        };
        let peers: Vec<NodeId> = {
            let links = self.shared.links.read();
            links.keys().copied().filter(|peer| *peer != self.shared.id).collect()
        };
        for peer in peers {
            if let Err(unsent) = self.send(peer, frame.clone()) {
                tracing::debug!(
                    ?peer,
                    ?unsent,
                    "cannot notify a peer of a circuit breaker transition"
                );
            }
        }
    }

    /// Returns the guard that outgoing calls pass.
    pub(crate) fn guard(&self) -> &Guard {
        &self.shared.guard
    }

    /// Closes the circuit breaker of `name`, or all of them, here and on reachable nodes. Returns
    /// the names whose breaker was not closed here.
    pub(crate) fn reset_breakers(&self, name: Option<&Name>) -> Vec<Name> {
        let closed_names = self.shared.guard.reset(name);
        // The breaker of `name` may be open only on other nodes.
        let remote_only = name.filter(|name| !closed_names.contains(name));
        for name in closed_names.iter().chain(remote_only) {
            self.shared.guard.queue_reset_event(name);
            self.broadcast_breaker_change(name, BreakerChange::Closed);
        }
        closed_names
    }

    /// Returns the other members admitted to the fabric.
    pub(crate) fn peers(&self) -> Vec<NodeId> {
        let links = self.shared.links.read();
        links.keys().copied().filter(|peer| *peer != self.shared.id).collect()
    }

    /// Spawns a task that serves a member, and ends with the node at the latest.
    pub(super) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.shared.tasks.spawn_on(task, &self.shared.runtime);
    }

    /// Ends the calls that this node serves.
    pub(crate) async fn shutdown(&self) {
        self.shared.tasks.shutdown().await;
    }

    /// Sends an encoded query to another member, and returns the encoded response.
    pub(super) async fn send_query(
        &self,
        node: NodeId,
        query: &[u8],
        timeout: Duration,
    ) -> Option<Bytes> {
        let link = self.link(node);
        let mut pending = link.open()?;
        let frame = frame::encode(&FrameHead::Ask { id: pending.id }, query)?;
        self.shared.transport.send(node, frame).ok()?;
        link.sent.fetch_add(1, Ordering::Relaxed);
        match timeout_at(Instant::now() + timeout, &mut pending.response).await {
            Ok(Ok(PeerResponse::Value(value, _))) => Some(value),
            Ok(Ok(PeerResponse::Fault(_) | PeerResponse::Lines(_)) | Err(_)) | Err(_) => None,
        }
    }

    /// Makes one attempt to deliver `call` on `route`, to a local agent or to a peer.
    async fn attempt(
        &self,
        route: Route,
        call: &RpcCall,
        deadline: Instant,
    ) -> Result<SignedValue, FailedAttempt> {
        let Route { node, epoch, token: _ } = route;
        let name = &call.name;
        let limits = CallLimits { until: deadline, handling: call.handling_timeout };
        let result = if node == self.shared.id {
            self.deliver_message(name, epoch, call.into(), limits).await.map(|value| (value, None))
        } else {
            let head = |id| call_head(call, id, epoch, left_ms(deadline));
            // With a handling timeout, the agent's node enforces both timeouts and reports a fault.
            // This node therefore waits for their sum, plus the transfer of the response.
            let response_deadline = call
                .handling_timeout
                .map_or(deadline, |handling| deadline + handling + TRANSFER_MARGIN);
            match self.request(node, name, head, &call.params, response_deadline).await? {
                PeerResponse::Value(value, seal) => Ok((value, seal)),
                PeerResponse::Fault(fault) => Err(fault),
                PeerResponse::Lines(_) => {
                    return Err(FailedAttempt::Permanent(AgentCallError::Lost { node }));
                }
            }
        };
        result.map_err(|fault| match fault.into_error(name, node) {
            Some(error) => FailedAttempt::Permanent(error),
            None => FailedAttempt::Undelivered(PreviousAttempt::NotHere(route)),
        })
    }

    /// Sends a request to a peer and waits for the response.
    pub(super) async fn request<'a>(
        &self,
        node: NodeId,
        name: &Name,
        head: impl FnOnce(u64) -> FrameHead<'a>,
        body: &[u8],
        deadline: Instant,
    ) -> Result<PeerResponse, FailedAttempt> {
        let busy = || FailedAttempt::Permanent(AgentCallError::Busy { name: name.clone() });
        let link = self.link(node);
        let mut pending = link.open().ok_or_else(busy)?;
        let frame = frame::encode(&head(pending.id), body).ok_or_else(busy)?;
        self.shared.transport.send(node, frame).map_err(|reason| match reason {
            UnsentReason::Busy => busy(),
            UnsentReason::NotConnected => {
                let route = self.shared.routes.get(name).filter(|route| route.node == node);
                FailedAttempt::Undelivered(
                    route.map_or(PreviousAttempt::Nothing, PreviousAttempt::NotConnected),
                )
            }
        })?;
        link.sent.fetch_add(1, Ordering::Relaxed);
        match timeout_at(deadline, &mut pending.response).await {
            Ok(Ok(response)) => Ok(response),
            Ok(Err(_)) => Err(FailedAttempt::Permanent(AgentCallError::Lost { node })),
            Err(_) => {
                Err(FailedAttempt::Permanent(AgentCallError::TimedOut { name: name.clone(), node }))
            }
        }
    }

    /// Requests a route other than that of the `previous` attempt, and waits for it until
    /// `deadline`.
    pub(crate) async fn request_route(
        &self,
        name: &Name,
        previous: PreviousAttempt,
        deadline: Instant,
    ) -> Result<Route, AgentCallError> {
        let (reply, receiver) = oneshot::channel();
        let request = RouteRequest { name: name.clone(), after: previous, reply };
        let exchange = async {
            self.shared.route_requests.send(request).await.ok()?;
            receiver.await.ok()
        };
        let name = || name.clone();
        match timeout_at(deadline, exchange).await {
            Ok(Some(Ok(route))) => Ok(route),
            Ok(Some(Err(RouteError::Unknown))) => Err(AgentCallError::Unknown { name: name() }),
            Ok(Some(Err(RouteError::Stopped))) => Err(AgentCallError::Stopped { name: name() }),
            Ok(Some(Err(RouteError::Busy))) => Err(AgentCallError::Busy { name: name() }),
            Ok(None) => Err(AgentCallError::NodeStopped),
            Err(_) => {
                let node = match previous {
                    PreviousAttempt::Nothing => None,
                    PreviousAttempt::NotHere(route) | PreviousAttempt::NotConnected(route) => {
                        Some(route.node)
                    }
                };
                Err(AgentCallError::Unreachable { name: name(), node })
            }
        }
    }

    /// Returns the agents on this node.
    pub(crate) fn agents(&self) -> &A {
        &self.shared.agents
    }

    /// Returns `true` if the role of this node allows calls.
    pub(crate) fn may_call(&self) -> bool {
        self.role_of(self.shared.id) >= Some(Role::Worker)
    }

    /// Returns the role of a node; `None` unless it is a member.
    pub(crate) fn role_of(&self, node: NodeId) -> Option<Role> {
        self.shared.roles.borrow().get(&node).copied()
    }

    /// Returns the roles of the members, with their later changes.
    pub(crate) fn roles(&self) -> watch::Receiver<BTreeMap<NodeId, Role>> {
        self.shared.roles.subscribe()
    }

    /// Returns the routing table.
    pub(crate) fn routes(&self) -> &Routes {
        &self.shared.routes
    }

    /// Sets or removes the route to `name`; a route to another node closes the circuit breaker.
    pub(crate) fn set_route(&self, name: &Name, route: Option<Route>) {
        let previous_node = self.shared.routes.get(name).map(|route| route.node);
        self.shared.routes.set(name.clone(), route);
        let change = self.shared.guard.on_route(name, previous_node, route.map(|route| route.node));
        self.publish_breaker_change(name, change);
    }

    /// Fails all pending requests to `peer`, whose connection was lost.
    pub(crate) fn disconnected(&self, peer: NodeId) {
        self.link(peer).fail_pending();
    }

    /// Fails all pending requests to every peer after the end of the fabric.
    pub(crate) fn fail_pending(&self) {
        let links = self.shared.links.read();
        links.values().for_each(|link| link.fail_pending());
    }

    /// Sets the roles of the members, this node included. All other nodes get no response.
    pub(crate) fn set_roles(&self, roles: BTreeMap<NodeId, Role>) {
        if *self.shared.roles.borrow() == roles {
            return;
        }
        let callers = || roles.iter().filter(|(_, role)| **role >= Role::Worker);
        self.shared.guard.set_parties(callers().count());
        let mut links = self.shared.links.write();
        for (peer, _) in callers() {
            links.entry(*peer).or_default();
        }
        drop(links);
        self.shared.roles.send_replace(roles);
    }

    /// Returns the message counts per peer since the node started.
    pub(crate) fn counts(&self) -> MessageCounts {
        let links = self.shared.links.read();
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let link_counts = |link: &PeerLink| (load(&link.sent), load(&link.received));
        links.iter().map(|(peer, link)| (*peer, link_counts(link))).collect()
    }

    /// Returns the link to `peer`, and creates it on first use.
    pub(super) fn link(&self, peer: NodeId) -> Arc<PeerLink> {
        let links = self.shared.links.read();
        if let Some(link) = links.get(&peer) {
            return Arc::clone(link);
        }
        drop(links);
        let mut links = self.shared.links.write();
        Arc::clone(links.entry(peer).or_default())
    }

    pub(super) fn send(&self, to: NodeId, frame: Bytes) -> Result<(), UnsentReason> {
        self.shared.transport.send(to, frame)
    }
}

/// Returns the frame head for `call`: the shorter `Call` if that suffices, otherwise `Keyed`.
fn call_head(call: &RpcCall, id: u64, epoch: Epoch, left_ms: u32) -> FrameHead<'_> {
    let name = call.name.as_str();
    let method = &*call.method;
    let is_plain = call.key.is_none() && call.trace.is_none() && call.expects_response;
    if is_plain && call.priority == TaskPriority::default() {
        return FrameHead::Call { id, name, epoch, method, left_ms };
    }
    FrameHead::Keyed {
        id,
        name,
        epoch,
        method,
        left_ms,
        key: call.key.as_deref(),
        expects_response: call.expects_response,
        priority: call.priority,
        handling_ms: call
            .handling_timeout
            .map(|span| u32::try_from(span.as_millis()).unwrap_or(u32::MAX)),
        signed: call.signed,
        trace: call.trace,
    }
}

impl From<&RpcCall> for AgentMessage {
    fn from(call: &RpcCall) -> Self {
        Self {
            method: Arc::clone(&call.method),
            params: call.params.clone(),
            key: call.key.clone(),
            answered: call.expects_response,
            priority: call.priority,
            begun: None,
            trace: call.trace,
        }
    }
}

/// Returns the milliseconds until `deadline`, rounded up, so that the called node gives up after
/// the caller and not before.
fn left_ms(deadline: Instant) -> u32 {
    let remaining = deadline.duration_since(Instant::now());
    u32::try_from(remaining.as_millis().saturating_add(1)).unwrap_or(u32::MAX)
}
