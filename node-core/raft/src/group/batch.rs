//! Batches concurrent requests: proposals share a log entry, and thus one write per disk; readers
//! share one confirmation of leadership.
//!
//! openraft appends entry by entry and confirms leadership reader by reader, so that a hundred
//! callers would wait for each other's disks.

use std::{sync::Arc, time::Duration};

use covey_cluster_logic::cluster_state::{ApplyResponse, ApplyResult, ProposalEntry};
use covey_types::wire;
use openraft::error::{ClientWriteError, RaftError};
use tokio::{
    sync::{mpsc, oneshot, watch},
    time::timeout,
};

use super::{RaftGroup, copies::LearnerAcks, voters::MembershipSnapshot};
use crate::{
    error::ProposeError,
    peer_client::RaftCalls,
    types::{ProposalBatch, Raft},
};

/// Number of callers that may be queued before further ones block.
const QUEUE_CAPACITY: usize = 4_096;
/// Size in bytes at which a batch accepts no further proposals.
const MAX_BATCH_BYTES: usize = 128 * 1024;
/// Maximum size of a proposal in bytes. A thousand tasks with their parameters take half of it. A
/// full batch plus the largest proposal must fit into a fabric message, since a larger entry would
/// reach no follower and block all later ones.
const MAX_PROPOSAL_BYTES: usize = 512 * 1024;

type WriteResult = Result<ApplyResponse, ProposeError>;

/// Submits proposals to the local leader in batches, until dropped.
#[derive(Debug)]
pub(crate) struct ProposalBatcher {
    queue: mpsc::Sender<(ProposalEntry, oneshot::Sender<WriteResult>)>,
}

impl ProposalBatcher {
    pub(super) fn new(
        raft: Raft,
        membership: watch::Receiver<MembershipSnapshot>,
        calls: &Arc<RaftCalls>,
    ) -> Self {
        let (queue, proposals) = mpsc::channel(QUEUE_CAPACITY);
        let learner_acks = LearnerAcks::new(&raft, membership);
        calls.tasks.spawn_critical(
            "Raft proposals",
            write_all(raft, Arc::clone(calls), learner_acks, proposals),
        );
        Self { queue }
    }

    /// Returns the outcome of a proposal. A proposal whose future is dropped may still be applied.
    pub(crate) async fn write(&self, entry: ProposalEntry) -> WriteResult {
        let (sender, receiver) = oneshot::channel();
        if self.queue.send((entry, sender)).await.is_err() {
            return Err(ProposeError::NoLeader);
        }
        receiver.await.unwrap_or(Err(ProposeError::Unknown))
    }
}

/// Writes the queued proposals in batches, one log entry per batch, until the queue closes.
async fn write_all(
    raft: Raft,
    calls: Arc<RaftCalls>,
    mut learner_acks: LearnerAcks,
    mut proposals: mpsc::Receiver<(ProposalEntry, oneshot::Sender<WriteResult>)>,
) {
    while let Some((entry, reply)) = proposals.recv().await {
        let mut entries = Vec::new();
        let mut replies = Vec::new();
        let mut bytes = 0;
        let mut next = Some((entry, reply));
        while let Some((entry, reply)) = next {
            match checked_size(&entry) {
                // A cancelled proposal is skipped: no member has seen it.
                _ if reply.is_closed() => {}
                Ok(size) => {
                    bytes += size;
                    entries.push(entry);
                    replies.push(reply);
                }
                // The caller may be gone.
                Err(error) => drop(reply.send(Err(error))),
            }
            next = if bytes < MAX_BATCH_BYTES { proposals.try_recv().ok() } else { None };
        }
        if entries.is_empty() {
            continue;
        }
        let limit = calls.timing().stretch(RaftGroup::ACK_TIMEOUT);
        let batch_result = write(&raft, ProposalBatch(entries.into()), limit).await;
        let batch_result = match batch_result {
            Ok((index, outcomes)) => {
                learner_acks.wait_for_entry(index, calls.timing()).await;
                Ok(outcomes)
            }
            Err(error) => Err(error),
        };
        for (position, reply) in replies.into_iter().enumerate() {
            let result = batch_result.as_ref().map_err(Clone::clone).and_then(|outcomes| {
                let outcome = outcomes.get(position).ok_or(ProposeError::Unknown)?;
                Ok(outcome.clone()?)
            });
            // The caller may be gone.
            drop(reply.send(result));
        }
    }
}

/// Appends a batch; returns its log index and the outcome of each proposal.
async fn write(
    raft: &Raft,
    batch: ProposalBatch,
    limit: Duration,
) -> Result<(u64, Vec<ApplyResult>), ProposeError> {
    match timeout(limit, raft.client_write(batch)).await {
        Err(_) => Err(ProposeError::Unknown),
        Ok(Ok(response)) => Ok((response.log_id.index, response.data.0)),
        Ok(Err(RaftError::APIError(
            ClientWriteError::ForwardToLeader(_) | ClientWriteError::ChangeMembershipError(_),
        ))) => Err(ProposeError::NoLeader),
        Ok(Err(RaftError::Fatal(fatal))) => {
            Err(ProposeError::Stopped { reason: fatal.to_string() })
        }
    }
}

/// Returns the encoded size of an entry in bytes; zero if the encoding fails.
///
/// # Errors
///
/// [`ProposeError::TooLarge`] above [`MAX_PROPOSAL_BYTES`].
pub(super) fn checked_size(entry: &ProposalEntry) -> Result<usize, ProposeError> {
    let size = wire::to_bytes(entry).map_or(0, |bytes| bytes.len());
    if size > MAX_PROPOSAL_BYTES {
        return Err(ProposeError::TooLarge { size, max: MAX_PROPOSAL_BYTES });
    }
    Ok(size)
}

/// Confirms the leadership of this node for batches of readers, until dropped.
#[derive(Debug)]
pub(crate) struct ReadIndexBatcher {
    queue: mpsc::Sender<oneshot::Sender<u64>>,
}

impl ReadIndexBatcher {
    pub(super) fn new(raft: Raft, calls: &Arc<RaftCalls>) -> Self {
        let (queue, readers) = mpsc::channel(QUEUE_CAPACITY);
        calls.tasks.spawn_critical("Raft reads", read_all(raft, Arc::clone(calls), readers));
        Self { queue }
    }

    /// Returns the index that a linearizable read must wait for; `None` if this node no longer
    /// leads (Ongaro, 2014, section 6.4).
    pub(crate) async fn index(&self) -> Option<u64> {
        let (sender, index) = oneshot::channel();
        self.queue.send(sender).await.ok()?;
        index.await.ok()
    }
}

async fn read_all(
    raft: Raft,
    calls: Arc<RaftCalls>,
    mut readers: mpsc::Receiver<oneshot::Sender<u64>>,
) {
    while let Some(first) = readers.recv().await {
        // Readers that arrive from here on wait for the next round, because this round may start
        // before their call.
        let mut batch = vec![first];
        while let Ok(reader) = readers.try_recv() {
            batch.push(reader);
        }
        let limit = calls.timing().stretch(RaftGroup::ACK_TIMEOUT);
        let result = timeout(limit, raft.get_read_log_id()).await;
        // Dropping the senders tells the readers that the leadership was not confirmed.
        let Ok(Ok((index, _))) = result else { continue };
        for reader in batch {
            // The caller may be gone.
            let _gone = reader.send(index.map_or(0, |id| id.index));
        }
    }
}
