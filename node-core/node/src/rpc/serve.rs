//! Serving side of agent messages: handles the frames of peers.
//!
//! The transport passes all frames of a peer to `Rpc::deliver`. A frame is usually a request, which
//! this node serves and answers, or the response to one of this node's own requests. A request
//! needs a permit from the `PeerLink`, which bounds the work that one peer can cause here.

use std::{
    sync::{Arc, atomic::Ordering},
    task::{Context, Waker},
    time::Duration,
};

use bytes::Bytes;
use covey_cluster_logic::call_limits::RemoteBreakerChange;
use covey_types::{
    Epoch, Name, NodeId, agent::TaskPriority, attestation::Attestation, trace::TraceContext, wire,
};
use tokio::time::{Instant, sleep, timeout_at};

use super::{
    AgentMessage, Agents, FrameTransport, MAX_BODY_LEN, Rpc, RpcFault, UnsentReason,
    frame::{self, FrameHead},
    link::{AdmittedCall, PeerLink, PeerResponse},
    window::{KeyAdmission, KeyedExecution, KeyedProgress},
};

/// Call of a peer as decoded from its frame, before admission.
struct IncomingCall {
    from: NodeId,
    /// Id by which the caller matches the response to its call.
    id: u64,
    name: Name,
    epoch: Epoch,
    message: AgentMessage,
    /// `true` if the caller requests a signed response.
    signed: bool,
    /// Time until the caller's deadline.
    left_ms: u32,
    /// Limit on the agent's handling time.
    handling_ms: Option<u32>,
}

/// Admitted call of a peer to an agent here.
struct ServedCall {
    from: NodeId,
    id: u64,
    name: Name,
    epoch: Epoch,
    message: AgentMessage,
    timeouts: CallTimeouts,
    signed: bool,
    /// Counts the call against the limits of its link until the response is sent.
    _permit: AdmittedCall,
}

/// How long a caller waits.
#[derive(Clone, Copy, Debug)]
pub(super) enum CallTimeouts {
    /// One deadline covers both the wait in the agent's mailbox and the agent's work.
    Total { respond_by: Instant },
    /// The agent has to begin the call by `begin_by`, and then has the time `handling` to respond.
    /// Only a call with an idempotency key gets that extra time.
    Split { begin_by: Instant, handling: Duration },
}

impl CallTimeouts {
    pub(super) fn new(deadline: Instant, handling: Option<Duration>) -> Self {
        match handling {
            Some(handling) => Self::Split { begin_by: deadline, handling },
            None => Self::Total { respond_by: deadline },
        }
    }

    /// Returns the time at which the caller gives up if the call is still in the mailbox.
    fn first_deadline(self) -> Instant {
        match self {
            Self::Total { respond_by } => respond_by,
            Self::Split { begin_by, .. } => begin_by,
        }
    }
}

/// Minimum time for an agent to begin a call with an idempotency key. Such a call always runs to
/// its end, so that a retry with the same key can wait for its result.
const KEYED_TIMEOUT: Duration = Duration::from_mins(1);

/// Pause before another attempt if a peer's send queue is full: roughly the time it takes to drain.
const FULL_QUEUE_PAUSE: Duration = Duration::from_millis(2);

/// Minimum time for which a response is retried while the peer's send queue is full.
pub(super) const RESPONSE_SEND_TIMEOUT: Duration = Duration::from_secs(5);

impl<A: Agents, W: FrameTransport> Rpc<A, W> {
    /// Handles frames of a peer in order. Never blocks, and tolerates any content.
    pub(crate) fn deliver(&self, from: NodeId, frames: Vec<Bytes>) {
        let link = self.link(from);
        for frame in frames {
            link.received.fetch_add(1, Ordering::Relaxed);
            if let Err(error) = self.serve_frame(from, &link, &frame) {
                tracing::debug!(peer = ?from, %error, "frame refused");
            }
        }
    }

    /// Decodes one frame, checks the role of its sender, and passes the frame to its handler.
    fn serve_frame(
        &self,
        from: NodeId,
        link: &Arc<PeerLink>,
        frame: &Bytes,
    ) -> Result<(), Box<dyn std::error::Error>> {
        let (head, body) = frame::decode(frame)?;

        // `received` measures the traffic of agents, which excludes background copies of logs.
        // `deliver` counts every frame before its kind is known, so take this one back.
        if matches!(head, FrameHead::LogCopies { .. }) {
            link.received.fetch_sub(1, Ordering::Relaxed);
        }

        let is_permitted = self.role_of(from).is_some_and(|role| role >= head.required_role());
        if !is_permitted {
            self.refuse_if_request(from, &head);
            return Err("the role of the peer does not permit the frame".into());
        }

        match head {
            FrameHead::Call { id, name, epoch, method, left_ms } => {
                // The short form of a call leaves all options at their defaults.
                let key = None;
                let expects_response = true;
                let priority = TaskPriority::default();
                let trace = None;

                let call = IncomingCall {
                    from,
                    id,
                    name: name.parse()?,
                    epoch,
                    message: new_message(method, key, &body, expects_response, priority, trace),
                    signed: false,
                    left_ms,
                    handling_ms: None,
                };
                self.serve_call(link, call);
            }
            FrameHead::Keyed {
                id,
                name,
                epoch,
                method,
                left_ms,
                key,
                expects_response,
                priority,
                handling_ms,
                signed,
                trace,
            } => {
                let call = IncomingCall {
                    from,
                    id,
                    name: name.parse()?,
                    epoch,
                    message: new_message(method, key, &body, expects_response, priority, trace),
                    signed,
                    left_ms,
                    handling_ms,
                };
                self.serve_call(link, call);
            }
            FrameHead::Value { id, signature } => {
                link.complete(id, PeerResponse::Value(body, signature));
            }
            FrameHead::Fault { id, fault } => link.complete(id, PeerResponse::Fault(fault)),
            FrameHead::Logs { id, name, lines, stored } => {
                self.serve_logs(from, id, name.parse()?, lines, stored);
            }
            FrameHead::LogCopies { name } => {
                let lines = wire::from_bytes(&body)?;
                self.shared.agents.store_log_copies(from, &name.parse()?, lines);
            }
            FrameHead::Ask { id } => self.serve_query(from, id, &body),
            FrameHead::Breaker { name, change } => {
                let change = RemoteBreakerChange { from, change };
                self.shared.guard.apply_remote_change(&name.parse()?, change);
            }
            FrameHead::Lines { id } => {
                link.complete(id, PeerResponse::Lines(wire::from_bytes(&body)?));
            }
        }

        Ok(())
    }

    /// Tells the sender of a request that it was refused, so that it does not wait for its
    /// deadline. Nobody waits for an answer to the other kinds of frames.
    fn refuse_if_request(&self, from: NodeId, head: &FrameHead<'_>) {
        if let FrameHead::Call { id, .. }
        | FrameHead::Keyed { id, .. }
        | FrameHead::Logs { id, .. }
        | FrameHead::Ask { id } = head
        {
            self.refuse(from, *id, RpcFault::Refused);
        }
    }

    /// Begins to serve a call, or refuses it if the link has too much work in progress.
    fn serve_call(&self, link: &Arc<PeerLink>, call: IncomingCall) {
        let IncomingCall { from, id, name, epoch, message, signed, left_ms, handling_ms } = call;
        let Some(_permit) = link.admit(message.params.len()) else {
            return self.refuse(from, id, RpcFault::Busy);
        };

        let deadline = Instant::now() + Duration::from_millis(left_ms.into());
        let handling = handling_ms.map(|ms| Duration::from_millis(ms.into()));
        let timeouts = CallTimeouts::new(deadline, handling);
        let served_call = ServedCall { from, id, name, epoch, message, timeouts, signed, _permit };
        self.poll_or_spawn(self.clone().serve(served_call));
    }

    /// Polls the work once, and spawns a task for the rest, so that immediate responses need no
    /// task.
    fn poll_or_spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        let mut work = Box::pin(work);
        // A no-op waker is safe here: the spawned task polls the work again, with a real waker.
        let mut context = Context::from_waker(Waker::noop());
        if work.as_mut().poll(&mut context).is_pending() {
            self.spawn(work);
        }
    }

    /// Delivers an admitted call to its agent, and sends the response to the caller.
    async fn serve(self, call: ServedCall) {
        let ServedCall { from, id, name, epoch, message, timeouts, signed, _permit } = call;

        // The signature covers the idempotency key, so only a call with a key gets one.
        let key_to_sign = if signed { message.key.clone() } else { None };
        let result = match self.deliver_message(&name, epoch, message, timeouts).await {
            Ok(value) if value.len() > MAX_BODY_LEN => Err(RpcFault::TooBig),
            result => result,
        };

        let frame = match &result {
            Ok(value) => {
                let signature = key_to_sign.as_ref().map(|key| {
                    Attestation { key, agent: &name, epoch, value }.sign(&self.shared.identity)
                });
                frame::encode(&FrameHead::Value { id, signature }, value)
            }
            Err(fault) => frame::encode(&FrameHead::Fault { id, fault: fault.clone() }, &[]),
        };
        let Some(frame) = frame else { return };

        let send_deadline = timeouts.first_deadline().max(Instant::now() + RESPONSE_SEND_TIMEOUT);
        self.send_response(from, frame, send_deadline).await;
    }

    /// Delivers a message to an agent here within the caller's timeouts. A message with a key is
    /// delivered only once.
    pub(super) async fn deliver_message(
        &self,
        name: &Name,
        epoch: Epoch,
        message: AgentMessage,
        timeouts: CallTimeouts,
    ) -> Result<Bytes, RpcFault> {
        let Some(key) = message.key.clone() else {
            let deadline = timeouts.first_deadline();
            let response = self.shared.agents.call((name, epoch), message, deadline);
            return timeout_at(deadline, response)
                .await
                .unwrap_or(Err(RpcFault::TimedOut));
        };

        let progress = match self.shared.window.enter(name, &key, &message) {
            KeyAdmission::Reused => return Err(RpcFault::KeyReused),
            KeyAdmission::Retry(progress) => progress,
            KeyAdmission::First(execution, progress) => {
                let work =
                    self.clone()
                        .execute_keyed(execution, name.clone(), epoch, message, timeouts);
                self.poll_or_spawn(work);
                progress
            }
        };

        wait_for_result(progress, timeouts).await
    }

    /// Executes the first call under a key, even after its caller has given up.
    async fn execute_keyed(
        self,
        execution: KeyedExecution,
        name: Name,
        epoch: Epoch,
        message: AgentMessage,
        timeouts: CallTimeouts,
    ) {
        let begin_by = match timeouts {
            CallTimeouts::Split { begin_by, .. } => begin_by,
            // Keep the call queued after this caller has given up, because it may retry.
            CallTimeouts::Total { respond_by } => respond_by.max(Instant::now() + KEYED_TIMEOUT),
        };

        // With `begun` set, the deadline limits only the wait in the mailbox.
        let message = AgentMessage { begun: Some(execution.begun.clone()), ..message };
        let result = self.shared.agents.call((&name, epoch), message, begin_by).await;

        // A saved key goes back together with its state, which a response here would not.
        if self.shared.agents.has_saved_key(&name, execution.key()) {
            execution.publish(result);
        } else {
            execution.finish(result);
        }
    }

    /// Rejects a request. If the send queue is full, the rejection is dropped, and the peer's call
    /// times out instead.
    pub(super) fn refuse(&self, to: NodeId, id: u64, fault: RpcFault) {
        let frame = frame::encode(&FrameHead::Fault { id, fault }, &[]);
        let is_sent = frame.is_some_and(|frame| self.send(to, frame).is_ok());
        if !is_sent {
            tracing::debug!(peer = ?to, "refusal not sent");
        }
    }

    /// Answers a query to this member in a new task, or refuses it if the link is busy.
    fn serve_query(&self, from: NodeId, id: u64, query: &Bytes) {
        let link = self.link(from);
        let Some(permit) = link.admit(query.len()) else {
            return self.refuse(from, id, RpcFault::Busy);
        };

        // The query is copied, so that a slow handler does not keep the read buffer alive.
        let query = Bytes::copy_from_slice(query);
        let rpc = self.clone();
        self.spawn(async move {
            let response = rpc.answer_query(from, &query).await;
            let frame = match &response {
                Some(response) if response.len() <= MAX_BODY_LEN => {
                    frame::encode(&FrameHead::Value { id, signature: None }, response)
                }
                // The sender of a query treats all faults alike, so the kind does not matter.
                _ => frame::encode(&FrameHead::Fault { id, fault: RpcFault::NotHere }, &[]),
            };

            if let Some(frame) = frame {
                rpc.send_response(from, frame, Instant::now() + RESPONSE_SEND_TIMEOUT)
                    .await;
            }
            drop(permit);
        });
    }

    /// Sends a response. While the peer's send queue is full, retries until `until`.
    pub(super) async fn send_response(&self, to: NodeId, frame: Bytes, until: Instant) {
        loop {
            match self.send(to, frame.clone()) {
                Ok(()) => {
                    self.link(to).sent.fetch_add(1, Ordering::Relaxed);
                    return;
                }
                Err(UnsentReason::Busy) if Instant::now() < until => sleep(FULL_QUEUE_PAUSE).await,
                Err(unsent) => {
                    tracing::debug!(peer = ?to, ?unsent, "answer not sent");
                    return;
                }
            }
        }
    }
}

/// Builds the message for an agent from the fields of a frame.
fn new_message(
    method: &str,
    key: Option<&str>,
    params: &[u8],
    expects_response: bool,
    priority: TaskPriority,
    trace: Option<TraceContext>,
) -> AgentMessage {
    AgentMessage {
        method: method.into(),
        // Frames share a large read buffer, which a slow agent must not keep alive.
        params: Bytes::copy_from_slice(params),
        key: key.map(Into::into),
        expects_response,
        priority,
        begun: None,
        trace,
    }
}

/// Waits for the result of a call with a key, within the timeouts.
async fn wait_for_result(
    progress: KeyedProgress,
    timeouts: CallTimeouts,
) -> Result<Bytes, RpcFault> {
    let KeyedProgress { mut begun, mut result } = progress;
    let respond_by = match timeouts {
        CallTimeouts::Total { respond_by } => respond_by,
        CallTimeouts::Split { handling, .. } => {
            // This wait needs no timeout: `execute_keyed` ends at the deadline if the agent has not
            // begun, and dropping its `KeyedExecution` sets `begun`.
            let _ = begun.wait_for(|begun| *begun).await;
            Instant::now() + handling
        }
    };

    match timeout_at(respond_by, result.wait_for(Option::is_some)).await {
        Ok(Ok(result)) => result.clone().unwrap_or(Err(RpcFault::TimedOut)),
        // The executing task was dropped: the node is stopping.
        Ok(Err(_)) => Err(RpcFault::Crashed),
        Err(_) => Err(RpcFault::TimedOut),
    }
}
