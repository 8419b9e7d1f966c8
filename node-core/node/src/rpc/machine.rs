//! The `Rpc` type and its calling side. The module `serve` has the side that answers peers.
//!
//! A call first passes the *guard*, which applies this node's rate limits and circuit breakers. It
//! then follows the *route* of the agent, the node and instance behind its name, and is sent again
//! on a new route for as long as no agent has received it. The *driver*, the event loop of the
//! node, keeps the routes and the roles up to date.

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use bytes::Bytes;
use covey_cluster_logic::call_limits::BreakerChange;
use covey_node_logic::outbox::{Detours, Route};
use covey_os::{entropy, task::TaskSet};
use covey_types::{
    Epoch, Name, NodeId,
    agent::TaskPriority,
    certificate::{NodeSignature, Role},
    ids::hex,
};
use ed25519_dalek::SigningKey;
use futures::future::BoxFuture;
use parking_lot::RwLock;
use tokio::{
    runtime::Handle,
    sync::{mpsc, oneshot, watch},
    task::coop::consume_budget,
    time::{Instant, sleep, timeout_at},
};

use super::{
    AgentCallError, AgentMessage, Agents, CallReply, FrameTransport, MAX_BODY_LEN, PreviousAttempt,
    RouteError, RouteRequest, Routes, RpcCall, UnsentReason,
    counts::CallCounter,
    error,
    frame::{self, FrameHead},
    link::{PeerLink, PeerResponse, PendingCall},
    queries::QueryHandler,
    serve::CallTimeouts,
    window::KeyWindow,
};
use crate::{base::handlers::Handlers, call_limits::Guard};

/// RPC layer of one node, which sends and serves the messages of agents; cheap to clone.
#[derive(Debug)]
pub struct Rpc<A, W> {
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
    /// Roles of this node and of the other members.
    roles: watch::Sender<BTreeMap<NodeId, Role>>,
    /// Queue to the driver, for callers that wait for a route.
    route_requests: mpsc::Sender<RouteRequest>,
    pub(super) queries: Handlers<QueryHandler>,
    runtime: Handle,
    /// Calls and queries that this node serves.
    tasks: TaskSet,
    /// Recent responses by idempotency key.
    pub(super) window: KeyWindow,
    call_counter: Arc<CallCounter>,
}

/// Numbers of messages `(sent, received)` for each peer since the node started.
pub(crate) type MessageCounts = BTreeMap<NodeId, (u64, u64)>;

/// Extra time for the transfer of a response, beyond the agent's timeout.
const TRANSFER_MARGIN: Duration = Duration::from_secs(1);

/// Pause before the first retry of an interrupted call; each further pause is twice as long. The
/// call itself may be what crashes the agent, and each crash also interrupts other callers.
const FIRST_RETRY_PAUSE: Duration = Duration::from_millis(100);
/// Longest pause between retries: about the time that a failover takes.
const MAX_RETRY_PAUSE: Duration = Duration::from_secs(10);

/// Response, with the signature of its node if requested.
struct SignedValue {
    value: Bytes,
    signature: Option<NodeSignature>,
}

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
            call_counter: Arc::new(CallCounter::new()),
        };
        Self { shared: Arc::new(shared) }
    }

    /// Calls an agent on any node.
    ///
    /// Dropping the future does not prevent the execution of the call.
    pub(crate) async fn call(&self, mut call: RpcCall) -> Result<CallReply, AgentCallError> {
        // A call to a local agent may complete without suspending. Yields now and then, so that a
        // loop of such calls does not starve other tasks.
        consume_budget().await;

        if call.retry && call.key.is_none() {
            let random: [u8; 16] =
                entropy::bytes().map_err(|_| AgentCallError::Busy { name: call.name.clone() })?;
            call.key = Some(hex(&random).into());
        }

        let counted = call
            .origin
            .take()
            .map(|origin| self.call_counter().begin(origin, &call));
        let result = self.call_guarded(&call).await;
        if let Some(counted) = counted {
            counted.finish(result.as_ref().err());
        }

        result
    }

    /// Executes a call if the guard admits it, and reports the outcome to the guard.
    async fn call_guarded(&self, call: &RpcCall) -> Result<CallReply, AgentCallError> {
        let start = Instant::now();
        let deadline = start + call.timeout;
        self.check(call)?;

        let (permit, breaker_change) = self
            .shared
            .guard
            .enter(call.actor.as_ref(), &call.name, &call.method, start, deadline)
            .await
            .map_err(Box::new)?;
        self.publish_breaker_change(&call.name, breaker_change);

        let result = match self.execute(call, deadline).await {
            Err(error) if call.retry && error.is_interruption() => {
                self.retry(call, error, deadline).await
            }
            result => result,
        };
        let end = Instant::now();
        let breaker_change = permit.finish(error::outcome(&result), end);
        self.publish_breaker_change(&call.name, breaker_change);

        let (SignedValue { value, signature }, Route { node, epoch, .. }) = result?;
        Ok(CallReply { value, node, epoch, took: end.duration_since(start), signature })
    }

    /// Rejects a call that is malformed, or that the role of this node does not allow.
    fn check(&self, call: &RpcCall) -> Result<(), AgentCallError> {
        if call.params.len() > MAX_BODY_LEN {
            return Err(AgentCallError::TooBig);
        }

        let is_key_valid = match &call.key {
            Some(key) => (1..=RpcCall::MAX_KEY_LEN).contains(&key.len()),
            None => call.handling_timeout.is_none(),
        };
        if !is_key_valid {
            return Err(AgentCallError::BadKey);
        }

        if self.may_call() {
            Ok(())
        } else {
            Err(AgentCallError::Refused)
        }
    }

    /// Executes a call that passed the guard. Returns the response and the route.
    async fn execute(
        &self,
        call: &RpcCall,
        deadline: Instant,
    ) -> Result<(SignedValue, Route), AgentCallError> {
        let mut route = match self.shared.routes.get(&call.name) {
            Some(route) => route,
            None => {
                self.request_route(&call.name, PreviousAttempt::Nothing, deadline)
                    .await?
            }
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

    /// Repeats a call after `interruption`, until its outcome is known or `deadline` has come.
    fn retry<'a>(
        &'a self,
        call: &'a RpcCall,
        mut interruption: AgentCallError,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<(SignedValue, Route), AgentCallError>> {
        Box::pin(async move {
            let mut pause = FIRST_RETRY_PAUSE;
            while Instant::now() + pause < deadline {
                tracing::debug!(agent = %call.name, error = %interruption, ?pause, "retrying a call");
                sleep(pause).await;
                pause = MAX_RETRY_PAUSE.min(2 * pause);

                match self.execute(call, deadline).await {
                    Err(error) if error.is_interruption() => interruption = error,
                    // A new instance gets the calls of all who waited for it at once.
                    Err(AgentCallError::Busy { .. }) => {}
                    // Such an error would tell the caller that the call has had no effect, which
                    // is true only of the last attempt.
                    Err(error) if !error.may_have_run() => break,
                    result => return result,
                }
            }

            Err(interruption)
        })
    }

    /// Tells all peers that an agent's circuit breaker has changed state. This is best effort: a
    /// peer that misses the message opens its own breaker once its own calls fail.
    fn publish_breaker_change(&self, name: &Name, change: Option<BreakerChange>) {
        let Some(change) = change else { return };

        tracing::info!(agent = %name, turn = ?change, "breaker turned");
        self.shared.guard.queue_breaker_event(name, change);
        self.broadcast_breaker_change(name, change);
    }

    fn broadcast_breaker_change(&self, name: &Name, change: BreakerChange) {
        let head = FrameHead::Breaker { name: name.as_str(), change };
        let Some(frame) = frame::encode(&head, &[]) else { return };

        for peer in self.peers() {
            if let Err(unsent) = self.send(peer, frame.clone()) {
                tracing::debug!(
                    ?peer,
                    ?unsent,
                    "cannot notify a peer of a circuit breaker transition"
                );
            }
        }
    }

    /// Returns the counter of outgoing calls.
    pub(crate) fn call_counter(&self) -> &Arc<CallCounter> {
        &self.shared.call_counter
    }

    /// Returns the guard that outgoing calls pass.
    pub(crate) fn guard(&self) -> &Guard {
        &self.shared.guard
    }

    /// Closes the circuit breaker of `name`, or all of them, here and on reachable nodes. Returns
    /// the names whose breakers this call has closed on this node.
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

    /// Returns the other members to which this node has a link, whether or not they are connected.
    pub fn peers(&self) -> Vec<NodeId> {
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
    pub(super) fn send_query<'a>(
        &'a self,
        node: NodeId,
        query: &'a [u8],
        timeout: Duration,
    ) -> BoxFuture<'a, Option<Bytes>> {
        Box::pin(async move {
            let link = self.link(node);
            let mut pending = link.open()?;
            let frame = frame::encode(&FrameHead::Ask { id: pending.id }, query)?;
            self.shared.transport.send(node, frame).ok()?;
            link.sent.fetch_add(1, Ordering::Relaxed);

            match timeout_at(Instant::now() + timeout, self.response(node, &mut pending)).await {
                Ok(Some(PeerResponse::Value(value, _))) => Some(value),
                _ => None,
            }
        })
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
        let timeouts = CallTimeouts::new(deadline, call.handling_timeout);

        let result = if node == self.shared.id {
            let delivered = self.deliver_message(name, epoch, call.into(), timeouts).await;
            delivered.map(|value| SignedValue { value, signature: None })
        } else {
            // With a handling timeout, the agent's node enforces both timeouts and reports a fault.
            // This node therefore waits for their sum, plus the transfer of the response.
            let response_deadline = match call.handling_timeout {
                Some(handling) => deadline + handling + TRANSFER_MARGIN,
                None => deadline,
            };

            let head = |id| call_head(call, id, epoch, left_ms(deadline));
            match self
                .request(node, name, head, &call.params, response_deadline)
                .await?
            {
                PeerResponse::Value(value, signature) => Ok(SignedValue { value, signature }),
                PeerResponse::Fault(fault) => Err(fault),
                // A response of the wrong kind counts as a lost response.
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

    /// Sends a request about the agent `name` to a peer, and waits for the response. `head` builds
    /// the head of the frame from the id of the request.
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

        // The connection to a member that lost power stays open, and swallows what is sent. This
        // check follows `open`, so that a later verdict finds the request pending.
        let sent = if self.shared.routes.is_down(node) {
            Err(UnsentReason::NotConnected)
        } else {
            self.shared.transport.send(node, frame)
        };
        match sent {
            Ok(()) => {}
            Err(UnsentReason::Busy) => return Err(busy()),
            Err(UnsentReason::NotConnected) => {
                // Report the route as failed only if it still leads to `node`. If it has changed
                // meanwhile, the new route deserves an attempt.
                let previous = match self.shared.routes.get(name) {
                    Some(route) if route.node == node => PreviousAttempt::NotConnected(route),
                    _ => PreviousAttempt::Nothing,
                };
                return Err(FailedAttempt::Undelivered(previous));
            }
        }
        link.sent.fetch_add(1, Ordering::Relaxed);

        match timeout_at(deadline, self.response(node, &mut pending)).await {
            Ok(Some(response)) => Ok(response),
            Ok(None) => Err(FailedAttempt::Permanent(AgentCallError::Lost { node })),
            Err(_elapsed) => {
                Err(FailedAttempt::Permanent(AgentCallError::TimedOut { name: name.clone(), node }))
            }
        }
    }

    /// Waits for the response to a request; `None` once `node` is disconnected, down, asleep or has
    /// left.
    async fn response(&self, node: NodeId, pending: &mut PendingCall) -> Option<PeerResponse> {
        tokio::select! {
            biased;
            response = &mut pending.response => response.ok(),
            () = self.shared.transport.until_lost(node) => None,
        }
    }

    /// Asks the driver for a route that the `previous` attempt has not tried, and waits for it
    /// until `deadline`.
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

        let Ok(response) = timeout_at(deadline, exchange).await else {
            let node = match previous {
                PreviousAttempt::Nothing => None,
                PreviousAttempt::NotHere(route) | PreviousAttempt::NotConnected(route) => {
                    Some(route.node)
                }
            };
            return Err(AgentCallError::Unreachable { name: name.clone(), node });
        };
        let Some(result) = response else {
            return Err(AgentCallError::NodeStopped);
        };

        result.map_err(|error| match error {
            RouteError::Unknown => AgentCallError::Unknown { name: name.clone() },
            RouteError::Stopped => AgentCallError::Stopped { name: name.clone() },
            RouteError::Busy => AgentCallError::Busy { name: name.clone() },
        })
    }

    /// Waits until calls to `name` reach its instance `epoch`.
    ///
    /// # Errors
    ///
    /// See [`Self::request_route`].
    pub(crate) async fn await_instance(
        &self,
        name: &Name,
        epoch: Epoch,
        timeout: Duration,
    ) -> Result<(), AgentCallError> {
        let deadline = Instant::now() + timeout;
        let mut route = self.request_route(name, PreviousAttempt::Nothing, deadline).await?;
        while route.epoch != epoch {
            route = self
                .request_route(name, PreviousAttempt::NotHere(route), deadline)
                .await?;
        }
        Ok(())
    }

    /// Returns the agents on this node.
    pub(crate) fn agents(&self) -> &A {
        &self.shared.agents
    }

    /// Returns `true` if the role of this node allows calls.
    pub fn may_call(&self) -> bool {
        self.role_of(self.shared.id) >= Some(Role::Worker)
    }

    /// Returns the role of a node; `None` unless it is a member.
    pub(crate) fn role_of(&self, node: NodeId) -> Option<Role> {
        self.shared.roles.borrow().get(&node).copied()
    }

    /// Subscribes to the roles of the members.
    pub(crate) fn roles(&self) -> watch::Receiver<BTreeMap<NodeId, Role>> {
        self.shared.roles.subscribe()
    }

    /// Returns the routing table.
    pub fn routes(&self) -> &Routes {
        &self.shared.routes
    }

    /// Sets or removes the route to `name`; a route to another node closes the circuit breaker.
    pub(crate) fn set_route(&self, name: &Name, route: Option<Route>) {
        let previous_node = self.shared.routes.get(name).map(|route| route.node);
        self.shared.routes.set(name.clone(), route);
        let change = self
            .shared
            .guard
            .on_route(name, previous_node, route.map(|route| route.node));
        self.publish_breaker_change(name, change);
    }

    /// Replaces the silent members and the spares, and fails the pending requests to each member
    /// that has just been declared down. Returns the members that are no longer down.
    pub(crate) fn set_detours(&self, detours: Detours) -> Vec<NodeId> {
        let down = detours.down.clone();
        let previous = self.shared.routes.set_detours(detours);

        for peer in down.difference(&previous.down) {
            self.link(*peer).fail_pending();
        }
        previous.down.difference(&down).copied().collect()
    }

    /// Fails all pending requests to `peer`, whose connection was lost.
    pub(crate) fn disconnected(&self, peer: NodeId) {
        self.link(peer).fail_pending();
    }

    /// Fails all pending requests to every peer, because the members' network has shut down.
    pub(crate) fn fail_pending(&self) {
        let links = self.shared.links.read();
        for link in links.values() {
            link.fail_pending();
        }
    }

    /// Sets the roles of the members, this node included. All other nodes get no response.
    pub(crate) fn set_roles(&self, roles: BTreeMap<NodeId, Role>) {
        if *self.shared.roles.borrow() == roles {
            return;
        }

        let callers: Vec<NodeId> = roles
            .iter()
            .filter(|(_, role)| **role >= Role::Worker)
            .map(|(node, _)| *node)
            .collect();
        // Without a Raft majority, these nodes split each cluster-wide rate limit among themselves.
        self.shared.guard.set_parties(callers.len());

        // Create the missing links now. `peers` lists the members that have a link, and must
        // include those with which no message has been exchanged yet.
        let mut links = self.shared.links.write();
        for peer in callers {
            links.entry(peer).or_default();
        }
        drop(links);

        self.shared.roles.send_replace(roles);
    }

    /// Returns the message counts per peer since the node started.
    pub(crate) fn counts(&self) -> MessageCounts {
        let links = self.shared.links.read();

        let mut counts = MessageCounts::new();
        for (peer, link) in links.iter() {
            let sent = link.sent.load(Ordering::Relaxed);
            let received = link.received.load(Ordering::Relaxed);
            counts.insert(*peer, (sent, received));
        }
        counts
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

    /// Queues a frame for a peer, without waiting for its delivery.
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
            expects_response: call.expects_response,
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
