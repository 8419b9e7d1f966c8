//! Requests to other members, each with a deadline.
//!
//! The transport carries only one-way messages, and may lose them. `RaftCalls` builds calls on top
//! of it: every request gets an id, which its response repeats. The round trips are measured along
//! the way, so that timeouts grow on a slow network.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, btree_map::Entry},
    fmt,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use covey_cluster_logic::cluster_state::{Assertion, Proposal, SigningContext};
use covey_os::{entropy, task::TaskSet};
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
///
/// The provided methods also give the Raft group what only the rest of the node knows: facts about
/// agents, which are needed to check proposals, and the node's signing key.
pub trait RaftTransport: fmt::Debug + Send + Sync + 'static {
    /// Sends a message, which may be lost. Returns `false` if the member is not connected.
    fn send(&self, to: NodeId, message: Bytes) -> bool;

    /// Node and epoch of an agent's instance, if known to this node.
    fn host_of(&self, _agent: &Name) -> Option<(NodeId, Epoch)> {
        None
    }

    /// Returns `true` if this node can confirm a statement about an agent, such as who owns it.
    fn confirms(&self, _assertion: Assertion) -> BoxFuture<'_, bool> {
        Box::pin(ready(false))
    }

    /// Signs the jobs of a proposal with the key that authenticates this node to other members.
    fn sign_jobs(&self, _proposal: &mut Proposal, _context: SigningContext) {}
}

/// Bytes that the slowest supported link (2 Mbit/s) carries within [`BLOCK_TIME`].
///
/// A large request gets a longer timeout, but only in steps of whole blocks. The exact length of a
/// message depends on random ids, so counting bytes would make simulated runs unrepeatable.
const BLOCK_LEN: usize = 16 << 10;
const BLOCK_TIME: Duration = Duration::from_millis(65);

/// Sends requests to other members, and matches their responses.
#[derive(Debug)]
pub(super) struct RaftCalls {
    transport: Arc<dyn RaftTransport>,
    group: RaftGroupId,
    next_id: AtomicU64,
    /// Reply channels of the pending requests, by recipient and request id.
    pending_replies: Mutex<HashMap<(NodeId, u64), oneshot::Sender<RaftResponse>>>,
    /// Raft ids that no longer exist. A node that loses its Raft store comes back with a new id,
    /// and rejects requests that are addressed to the old id.
    replaced: Mutex<BTreeSet<RaftId>>,
    /// Members to which this leader has sent the redacted log, and that have not acknowledged the
    /// whole one since. They must not become voters.
    pub(super) redacted: Mutex<BTreeSet<RaftId>>,
    /// Requests whose response yields a round-trip sample, even if the response arrives after the
    /// timeout.
    measured_requests: Mutex<BTreeMap<u64, MeasuredRequest>>,
    timing: Timing,
    /// Tasks of the group. They end when Raft stops or their queues close.
    pub(super) tasks: TaskSet,
}

#[derive(Debug)]
struct MeasuredRequest {
    node: NodeId,
    /// Time at which the request has been fully sent, assuming the slowest supported link.
    sent_at: Instant,
    /// Longest round trip that may be recorded for this request: the member's timeout when it was
    /// sent. One very late response, say from a node that was briefly frozen, can thus at most
    /// double the timeout.
    max_sample: Duration,
}

/// Reason for a missing response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum RaftCallError {
    /// No request was sent.
    #[error("the member is not connected")]
    NotConnected,
    #[error("no answer came in time")]
    TimedOut,
    /// The node belongs to another Raft group or has another Raft id; the request had no effect.
    #[error("the member has another Raft group or Raft id by now")]
    Elsewhere,
}

impl RaftCalls {
    /// Node and epoch of an agent's instance, if known to this node.
    pub(super) fn host_of(&self, agent: &Name) -> Option<(NodeId, Epoch)> {
        self.transport.host_of(agent)
    }

    /// Returns `true` if this node can confirm a statement about an agent, such as who owns it.
    pub(super) async fn confirms(&self, assertion: Assertion) -> bool {
        self.transport.confirms(assertion).await
    }

    /// Signs the jobs of a proposal of this node.
    pub(super) fn sign_jobs(&self, proposal: &mut Proposal, context: SigningContext) {
        self.transport.sign_jobs(proposal, context);
    }

    /// Creates the client. Request ids start at a random number, so that after a restart a late
    /// response to the previous process is not mistaken for the response to a new request.
    pub(super) fn new(
        transport: Arc<dyn RaftTransport>,
        group_id: RaftGroupId,
    ) -> Result<Self, entropy::EntropyError> {
        let next_id = AtomicU64::new(u64::from_be_bytes(entropy::bytes()?));
        Ok(Self {
            transport,
            group: group_id,
            tasks: TaskSet::default(),
            next_id,
            pending_replies: Mutex::default(),
            replaced: Mutex::default(),
            redacted: Mutex::default(),
            measured_requests: Mutex::default(),
            timing: Timing::new(),
        })
    }

    pub(super) fn timing(&self) -> &Timing {
        &self.timing
    }

    pub(super) fn group_id(&self) -> RaftGroupId {
        self.group
    }

    /// Sends a request to a member, and waits for the response. `to` is the expected Raft id of the
    /// recipient, if any.
    ///
    /// The wait lasts `timeout`, or longer if the measured round trips to the member require it. A
    /// large request also gets the time that the slowest supported link needs to carry it.
    pub(super) async fn request(
        &self,
        node: NodeId,
        to: Option<RaftId>,
        request: RaftRequest,
        mut timeout: Duration,
    ) -> Result<RaftResponse, RaftCallError> {
        let is_measured = request.takes_one_round_trip();
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let packet = RaftPacket::Request { id, group: self.group, to, request };

        let (sender, receiver) = oneshot::channel();
        self.pending_replies.lock().insert((node, id), sender);
        // Removes the entry however the call ends, even if the future is dropped.
        let _guard = PendingReply { calls: self, node, id };

        let Some(bytes) = packet.encode() else {
            return Err(RaftCallError::NotConnected);
        };
        let blocks = u32::try_from(bytes.len() / BLOCK_LEN).unwrap_or(u32::MAX);
        let transfer_time = BLOCK_TIME * blocks;

        if is_measured {
            let max_sample = self.timing.request_timeout(node);
            timeout = timeout.max(max_sample);
            let sent_at = Instant::now() + transfer_time;
            self.track_round_trip(id, MeasuredRequest { node, sent_at, max_sample });
        }

        if !self.transport.send(node, bytes) {
            return Err(RaftCallError::NotConnected);
        }

        let Ok(Ok(response)) = tokio::time::timeout(timeout + transfer_time, receiver).await else {
            return Err(RaftCallError::TimedOut);
        };

        // Every response shows whether the node still has the store with the expected Raft id.
        if matches!(response, RaftResponse::WrongRecipient) {
            if let Some(member) = to {
                self.replaced.lock().insert(member);
            }
            return Err(RaftCallError::Elsewhere);
        }
        if let Some(member) = to {
            self.replaced.lock().remove(&member);
        }

        Ok(response)
    }

    /// Registers a request for a round-trip sample, and forgets old requests that got no response.
    fn track_round_trip(&self, id: u64, request: MeasuredRequest) {
        let mut measured_requests = self.measured_requests.lock();
        while let Some(oldest) = measured_requests.first_entry()
            && oldest.get().sent_at.elapsed() > 2 * SILENCE_TIMEOUT
        {
            oldest.remove();
        }

        measured_requests.insert(id, request);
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
    pub(super) fn send_response(&self, to: NodeId, id: u64, response: RaftResponse) {
        let packet = RaftPacket::Response { id, response };
        if let Some(bytes) = packet.encode() {
            self.transport.send(to, bytes);
        }
    }

    /// Sends a commit notice (an append without entries). It gets no response, and may be lost.
    pub(super) fn send_one_way(
        &self,
        node: NodeId,
        to: RaftId,
        append: AppendEntriesRequest<Types>,
    ) {
        let packet = RaftPacket::CommitNotice { group: self.group, to, append };
        if let Some(bytes) = packet.encode() {
            self.transport.send(node, bytes);
        }
    }

    /// Delivers a response of `from`, or drops it if no caller waits for that node.
    pub(super) fn on_response(&self, from: NodeId, id: u64, response: RaftResponse) {
        if let Entry::Occupied(request) = self.measured_requests.lock().entry(id)
            && request.get().node == from
        {
            let MeasuredRequest { node, sent_at, max_sample } = request.remove();
            self.timing.record_round_trip(node, sent_at.elapsed().min(max_sample));
        }

        if let Some(sender) = self.pending_replies.lock().remove(&(from, id)) {
            // The caller may have timed out just now.
            let _ = sender.send(response);
        }
    }
}

/// Entry of a pending request, removed on drop.
struct PendingReply<'a> {
    calls: &'a RaftCalls,
    node: NodeId,
    id: u64,
}

impl Drop for PendingReply<'_> {
    fn drop(&mut self) {
        self.calls.pending_replies.lock().remove(&(self.node, self.id));
    }
}
