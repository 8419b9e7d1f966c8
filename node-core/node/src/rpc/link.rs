//! Pending requests between this node and one peer.
//!
//! A link is bookkeeping, not a connection. It matches the responses of a peer to the waiting
//! callers by request id, and limits the calls in progress in both directions (invariant C2 in
//! `rpc`).

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
};

use bytes::Bytes;
use covey_types::{agent::LogLine, certificate::NodeSignature};
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::RpcFault;

/// Maximum number of calls of one peer in progress here: four times the load of a fast link
/// (100,000/s × 10 ms), so that only a flood reaches the limit.
pub const MAX_SERVED_CALLS: usize = 4_096;

/// Maximum total size of the parameters of one peer's calls in progress, in bytes.
pub const MAX_SERVED_LEN: usize = 64 << 20;

/// Maximum number of pending requests to one peer.
pub const MAX_AWAITED_CALLS: usize = 16_384;

/// Response of a peer.
#[derive(Debug)]
pub(super) enum PeerResponse {
    /// Result of a call, with the requested signature.
    Value(Bytes, Option<NodeSignature>),
    /// Failure of the call.
    Fault(RpcFault),
    /// Log lines of an agent.
    Lines(Vec<LogLine>),
}

/// Pending requests and message counts of one peer.
#[derive(Debug, Default)]
pub(super) struct PeerLink {
    /// Id of the next request to the peer.
    next_id: AtomicU64,
    /// Callers that wait for a response, by request id.
    pending: Mutex<HashMap<u64, oneshot::Sender<PeerResponse>>>,
    /// Number of the peer's calls in progress on this node.
    served_calls: AtomicUsize,
    /// Total size of the parameters of these calls, in bytes.
    served_len: AtomicUsize,
    /// Messages sent to the peer since the node started.
    pub(super) sent: AtomicU64,
    /// Messages received from the peer since the node started.
    pub(super) received: AtomicU64,
}

impl PeerLink {
    /// Opens a request; `None` if too many are pending.
    pub(super) fn open(self: &Arc<Self>) -> Option<PendingCall> {
        let (sender, response) = oneshot::channel();
        let mut pending = self.pending.lock();
        if pending.len() >= MAX_AWAITED_CALLS {
            return None;
        }

        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        pending.insert(id, sender);
        drop(pending);

        Some(PendingCall { link: Arc::clone(self), id, response })
    }

    /// Delivers a response to its request. The response is dropped if no caller waits for it.
    pub(super) fn complete(&self, id: u64, response: PeerResponse) {
        let sender = self.pending.lock().remove(&id);
        if let Some(sender) = sender {
            let _ = sender.send(response);
        }
    }

    /// Fails every pending request after the loss of the connection.
    pub(super) fn fail_pending(&self) {
        // Dropping the senders wakes each caller with a closed channel.
        self.pending.lock().clear();
    }

    /// Admits a call of the peer whose parameters have `len` bytes; `None` if the peer has reached
    /// `MAX_SERVED_CALLS` or `MAX_SERVED_LEN`.
    pub(super) fn admit(self: &Arc<Self>, len: usize) -> Option<AdmittedCall> {
        // Created first, so that its drop undoes the two additions if the call is refused.
        let permit = AdmittedCall { link: Arc::clone(self), len };
        let calls = self.served_calls.fetch_add(1, Ordering::Relaxed);
        let bytes = self.served_len.fetch_add(len, Ordering::Relaxed);

        if calls < MAX_SERVED_CALLS && bytes < MAX_SERVED_LEN {
            Some(permit)
        } else {
            None
        }
    }
}

/// Pending request; cancelled on drop.
#[derive(Debug)]
pub(super) struct PendingCall {
    link: Arc<PeerLink>,
    /// Request id, repeated in the response.
    pub(super) id: u64,
    /// Closed without a response if the connection is lost.
    pub(super) response: oneshot::Receiver<PeerResponse>,
}

impl Drop for PendingCall {
    fn drop(&mut self) {
        self.link.pending.lock().remove(&self.id);
    }
}

/// Admitted call of a peer; releases its share of the limits on drop.
#[derive(Debug)]
pub(super) struct AdmittedCall {
    link: Arc<PeerLink>,
    len: usize,
}

impl Drop for AdmittedCall {
    fn drop(&mut self) {
        self.link.served_calls.fetch_sub(1, Ordering::Relaxed);
        self.link.served_len.fetch_sub(self.len, Ordering::Relaxed);
    }
}
