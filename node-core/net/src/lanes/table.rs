//! Send queues of connected members, readable without a lock.
//!
//! Each member has one queue per *lane* (kind of traffic), which the lane's writer task drains.
//! Sending never waits: a queue that is full, in messages or in bytes, refuses the message.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use arc_swap::ArcSwap;
use bytes::Bytes;
use covey_types::NodeId;
use tokio::sync::mpsc;

use super::Lane;
use crate::{
    error::SendError,
    limits::{DETECT_QUEUE, FRAME_QUEUE, GROUP_QUEUE, MOVE_QUEUE, QUEUE_BYTES, REPAIR_QUEUE},
};

/// Send queues of all connected members; cheap to clone, read on every send, written when a member
/// connects or disconnects.
#[derive(Clone, Debug, Default)]
pub(crate) struct SendQueues {
    peers: Arc<ArcSwap<BTreeMap<NodeId, Arc<PeerQueues>>>>,
}

/// Send queues of a member.
#[derive(Debug)]
pub(crate) struct PeerQueues {
    queues: [SendQueue; Lane::COUNT],
}

/// Send queue of a stream.
#[derive(Clone, Debug)]
pub(crate) struct SendQueue {
    sender: mpsc::Sender<Bytes>,
    /// Total length of the queued messages.
    bytes: Arc<AtomicUsize>,
}

/// Receiving end of a [`SendQueue`].
#[derive(Debug)]
pub(crate) struct SendQueueEnd {
    pub(super) receiver: mpsc::Receiver<Bytes>,
    bytes: Arc<AtomicUsize>,
}

impl SendQueues {
    /// Adds the queues of a member.
    pub(crate) fn insert(&self, node: NodeId, peer: &Arc<PeerQueues>) {
        self.peers.rcu(|peers| {
            let mut peers = BTreeMap::clone(peers);
            peers.insert(node, Arc::clone(peer));
            peers
        });
    }

    /// Removes the queues of a member and drops the waiting messages.
    pub(crate) fn remove(&self, node: NodeId) {
        self.peers.rcu(|peers| {
            let mut peers = BTreeMap::clone(peers);
            peers.remove(&node);
            peers
        });
    }

    /// Returns `true` if the member can receive messages.
    pub(crate) fn contains(&self, node: NodeId) -> bool {
        self.peers.load().contains_key(&node)
    }

    /// Queues a message for a member.
    pub(crate) fn send(&self, to: NodeId, lane: Lane, message: Bytes) -> Result<(), SendError> {
        if message.len() > lane.max_len() {
            return Err(SendError::TooLong(message.len()));
        }

        let peers = self.peers.load();
        let peer = peers.get(&to).ok_or(SendError::NotConnected)?;
        let [detect, repair, moves, group, frames] = &peer.queues;
        let queue = match lane {
            Lane::Detect => detect,
            Lane::Repair => repair,
            Lane::Move => moves,
            Lane::Group => group,
            Lane::Frames => frames,
        };

        queue.push(message)
    }
}

impl PeerQueues {
    /// Creates empty queues and their receiving ends, in the order of [`Lane::ALL`].
    pub(crate) fn new() -> (Arc<Self>, [SendQueueEnd; Lane::COUNT]) {
        let (detect, detect_end) = SendQueue::new(DETECT_QUEUE);
        let (repair, repair_end) = SendQueue::new(REPAIR_QUEUE);
        let (moves, moves_end) = SendQueue::new(MOVE_QUEUE);
        let (group, group_end) = SendQueue::new(GROUP_QUEUE);
        let (frames, frames_end) = SendQueue::new(FRAME_QUEUE);

        let peer = Arc::new(Self { queues: [detect, repair, moves, group, frames] });
        (peer, [detect_end, repair_end, moves_end, group_end, frames_end])
    }
}

impl SendQueue {
    fn new(capacity: usize) -> (Self, SendQueueEnd) {
        let (sender, receiver) = mpsc::channel(capacity);
        let bytes = Arc::new(AtomicUsize::new(0));
        (Self { sender, bytes: Arc::clone(&bytes) }, SendQueueEnd { receiver, bytes })
    }

    fn push(&self, message: Bytes) -> Result<(), SendError> {
        let length = message.len();
        if self.bytes.load(Ordering::Relaxed) + length > QUEUE_BYTES {
            return Err(SendError::Busy);
        }

        // The bytes are counted first, because the writer may subtract them right after the send.
        self.bytes.fetch_add(length, Ordering::Relaxed);
        let Err(error) = self.sender.try_send(message) else {
            return Ok(());
        };

        self.bytes.fetch_sub(length, Ordering::Relaxed);
        match error {
            mpsc::error::TrySendError::Full(_) => Err(SendError::Busy),
            mpsc::error::TrySendError::Closed(_) => Err(SendError::NotConnected),
        }
    }
}

impl SendQueueEnd {
    /// Subtracts the length of a dequeued message from the count of queued bytes.
    pub(super) fn release(&self, length: usize) {
        self.bytes.fetch_sub(length, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId([1; 32]);

    #[test]
    fn full_queue_returns_busy_at_once() {
        let table = SendQueues::default();
        let (peer, _ends) = PeerQueues::new();
        table.insert(NODE, &peer);

        let accepted_count = (0..)
            .take_while(|_| table.send(NODE, Lane::Detect, Bytes::new()).is_ok())
            .count();

        assert_eq!(accepted_count, DETECT_QUEUE);
        assert_eq!(table.send(NODE, Lane::Detect, Bytes::new()), Err(SendError::Busy));
    }

    #[test]
    fn queue_is_bounded_in_bytes_too() {
        let table = SendQueues::default();
        let (peer, _ends) = PeerQueues::new();
        table.insert(NODE, &peer);
        let large = Bytes::from(vec![0; crate::MAX_FRAME]);

        let accepted_count = (0..)
            .take_while(|_| table.send(NODE, Lane::Frames, large.clone()).is_ok())
            .count();

        assert_eq!(accepted_count, 4);
    }

    #[test]
    fn send_to_a_removed_member_fails_as_not_connected() {
        let table = SendQueues::default();
        let (peer, _ends) = PeerQueues::new();
        table.insert(NODE, &peer);

        table.remove(NODE);

        assert_eq!(table.send(NODE, Lane::Frames, Bytes::new()), Err(SendError::NotConnected));
    }
}
