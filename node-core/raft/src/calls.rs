//! Requests to other members, each with a deadline.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    fmt,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use covey_os::{entropy, task::TaskSet};
use covey_state::cluster_state::Assertion;
use covey_types::{Epoch, Name, NodeId, limits::SILENCE_TIMEOUT};
use futures::future::{BoxFuture, ready};
use openraft::raft::AppendEntriesRequest;
use parking_lot::Mutex;
use tokio::{sync::oneshot, time::Instant};

use super::{
    packet::{RaftPacket, RaftRequest, RaftResponse},
    timing::Timing,
    types::{RaftGroupId, RaftId, Types},
};

/// Transport for messages between members.
pub trait RaftTransport: fmt::Debug + Send + Sync + 'static {
    /// Sends a message, which may be lost. Returns `false` if the member is not connected.
    fn send(&self, to: NodeId, message: Bytes) -> bool;

    /// Node and epoch of an agent's instance, if known to this node.
    fn host_of(&self, _agent: &Name) -> Option<(NodeId, Epoch)> {
        None
    }

    /// Returns `true` if an assertion about an agent holds, as far as this node knows.
    fn confirms(&self, _assertion: Assertion) -> BoxFuture<'_, bool> {
        Box::pin(ready(false))
    }
}

/// Bytes that the slowest supported link (2 Mbit/s) carries within [`BLOCK_TIME`]. Smaller messages
/// get no extra time. Their exact length depends on random numbers, which must not affect simulated
/// runs.
const BLOCK_LEN: usize = 16 << 10;
const BLOCK_TIME: Duration = Duration::from_millis(65);

/// Pending requests.
#[derive(Debug)]
pub(super) struct RaftCalls {
    transport: Arc<dyn RaftTransport>,
    group: RaftGroupId,
    next: AtomicU64,
    waiting: Mutex<HashMap<u64, oneshot::Sender<RaftResponse>>>,
    /// Members whose nodes reported a new Raft id.
    replaced: Mutex<BTreeSet<RaftId>>,
    /// Requests whose response measures a round trip, also after their timeout.
    measured: Mutex<BTreeMap<u64, MeasuredRequest>>,
    timing: Timing,
    /// Tasks of the group. They end when Raft stops or their queues close.
    pub(super) tasks: TaskSet,
}

#[derive(Debug)]
struct MeasuredRequest {
    node: NodeId,
    /// Time at which the slowest supported link has carried the request.
    sent: Instant,
    /// Greatest round trip that the response counts as. Timeouts thus double at most per round
    /// trip, and a node that was frozen once does not count as slow.
    most: Duration,
}

/// Reason for a missing response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum RaftCallError {
    /// No request was sent.
    #[error("the member is not connected")]
    NotConnected,
    #[error("no answer came in time")]
    TimedOut,
    /// The request had no effect.
    #[error("the member is another one by now")]
    Elsewhere,
}

impl RaftCalls {
    /// Node and epoch of an agent's instance, if known to this node.
    pub(super) fn host_of(&self, agent: &Name) -> Option<(NodeId, Epoch)> {
        self.transport.host_of(agent)
    }

    /// Returns `true` if an assertion about an agent holds, as far as this node knows.
    pub(super) async fn confirms(&self, assertion: Assertion) -> bool {
        self.transport.confirms(assertion).await
    }

    /// Numbers requests from a random start: a late response to an earlier process of this node
    /// must not match a request of this process.
    pub(super) fn new(
        transport: Arc<dyn RaftTransport>,
        group_id: RaftGroupId,
    ) -> Result<Self, entropy::EntropyError> {
        let next = AtomicU64::new(u64::from_be_bytes(entropy::bytes()?));
        Ok(Self {
            transport,
            group: group_id,
            tasks: TaskSet::default(),
            next,
            waiting: Mutex::default(),
            replaced: Mutex::default(),
            measured: Mutex::default(),
            timing: Timing::new(),
        })
    }

    pub(super) fn timing(&self) -> &Timing {
        &self.timing
    }

    pub(super) fn of(&self) -> RaftGroupId {
        self.group
    }

    /// Sends a request to a member, and waits for the response: for `timeout` or as the round
    /// trips to the member require, and as long as the slowest supported link takes to carry the
    /// request.
    pub(super) async fn request(
        &self,
        node: NodeId,
        to: Option<RaftId>,
        question: RaftRequest,
        mut timeout: Duration,
    ) -> Result<RaftResponse, RaftCallError> {
        let is_measured = question.takes_one_round_trip();
        let id = self.next.fetch_add(1, Ordering::Relaxed);
        let packet = RaftPacket::Ask { id, of: self.group, to, question };
        let (sender, answer) = oneshot::channel();
        self.waiting.lock().insert(id, sender);
        // Removes the entry however the call ends, even if the future is dropped.
        let _place = PendingReply(self, id);
        let Some(bytes) = packet.encode() else { return Err(RaftCallError::NotConnected) };
        let blocks = u32::try_from(bytes.len() / BLOCK_LEN).unwrap_or(u32::MAX);
        if is_measured {
            let most = self.timing.request_timeout(node);
            timeout = timeout.max(most);
            let sent = Instant::now() + BLOCK_TIME * blocks;
            self.measure(id, MeasuredRequest { node, sent, most });
        }
        if !self.transport.send(node, bytes) {
            return Err(RaftCallError::NotConnected);
        }
        match tokio::time::timeout(timeout + BLOCK_TIME * blocks, answer).await {
            Ok(Ok(RaftResponse::Elsewhere)) => {
                self.replaced.lock().extend(to);
                Err(RaftCallError::Elsewhere)
            }
            Ok(Ok(answer)) => {
                self.replaced.lock().retain(|id| Some(*id) != to);
                Ok(answer)
            }
            Ok(Err(_)) | Err(_) => Err(RaftCallError::TimedOut),
        }
    }

    fn measure(&self, id: u64, request: MeasuredRequest) {
        let mut measured = self.measured.lock();
        while let Some(oldest) = measured.first_entry()
            && oldest.get().sent.elapsed() > 2 * SILENCE_TIMEOUT
        {
            oldest.remove();
        }
        measured.insert(id, request);
    }

    /// Returns `true` if the node of `member` reported a new Raft id: the member's store is gone.
    pub(super) fn is_replaced(&self, member: RaftId) -> bool {
        self.replaced.lock().contains(&member)
    }

    /// Returns `true` if any member was replaced.
    pub(super) fn any_replaced(&self) -> bool {
        !self.replaced.lock().is_empty()
    }

    /// Sends a response.
    pub(super) fn answer(&self, to: NodeId, id: u64, answer: RaftResponse) {
        if let Some(bytes) = (RaftPacket::Answer { id, answer }).encode() {
            self.transport.send(to, bytes);
        }
    }

    /// Sends entries without expecting a response; the message may be lost.
    pub(super) fn send_one_way(
        &self,
        node: NodeId,
        to: RaftId,
        append: AppendEntriesRequest<Types>,
    ) {
        if let Some(bytes) = (RaftPacket::Tell { of: self.group, to, append }).encode() {
            self.transport.send(node, bytes);
        }
    }

    /// Delivers a response, or drops it if no caller waits.
    pub(super) fn answered(&self, id: u64, answer: RaftResponse) {
        if let Some(MeasuredRequest { node, sent, most }) = self.measured.lock().remove(&id) {
            self.timing.record_round_trip(node, sent.elapsed().min(most));
        }
        if let Some(sender) = self.waiting.lock().remove(&id) {
            drop(sender.send(answer));
        }
    }
}

/// Entry of a pending request, removed on drop.
struct PendingReply<'a>(&'a RaftCalls, u64);

impl Drop for PendingReply<'_> {
    fn drop(&mut self) {
        self.0.waiting.lock().remove(&self.1);
    }
}
