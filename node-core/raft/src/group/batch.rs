//! Batches concurrent proposals, and concurrent linearizable reads.
//!
//! Each log entry and each confirmation of the leadership has a fixed cost in openraft, on the disk
//! and in the network. So we pack all waiting proposals into one log entry, and let all waiting
//! readers share one confirmation.

use std::{sync::Arc, time::Duration};

use covey_cluster_logic::cluster_state::{ApplyResponse, ApplyResult, ProposalEntry};
use covey_types::wire;
use openraft::{
    errors::{ClientWriteError, RaftError},
    raft::linearizable_read::LinearizerOption,
};
use tokio::{
    sync::{mpsc, oneshot},
    time::timeout,
};

use super::RaftGroup;
use crate::{
    error::ProposeError, peer_client::RaftCalls, state_machine::Raft, types::ProposalBatch,
};

/// Number of callers that may be queued before further ones block.
const QUEUE_CAPACITY: usize = 4_096;
/// Size in bytes at which a batch accepts no further proposals.
const MAX_BATCH_BYTES: usize = 128 * 1024;
/// Maximum size of a proposal in bytes; a thousand tasks with their parameters take half of it. A
/// full batch plus the largest proposal must fit into one network message. A larger entry could
/// never be sent to the followers, and would block all entries after it.
const MAX_PROPOSAL_BYTES: usize = 512 * 1024;

type WriteResult = Result<ApplyResponse, ProposeError>;

/// Proposal that waits for its batch, and the channel for its outcome.
struct QueuedProposal {
    entry: ProposalEntry,
    reply: oneshot::Sender<WriteResult>,
}

/// Proposals of one log entry, and their reply channels in the same order.
#[derive(Default)]
struct PendingBatch {
    entries: Vec<ProposalEntry>,
    replies: Vec<oneshot::Sender<WriteResult>>,
}

/// Submits proposals to the local leader in batches, until dropped.
#[derive(Debug)]
pub(crate) struct ProposalBatcher {
    queue: mpsc::Sender<QueuedProposal>,
}

impl ProposalBatcher {
    pub(super) fn new(raft: Raft, calls: &Arc<RaftCalls>) -> Self {
        let (queue, proposals) = mpsc::channel(QUEUE_CAPACITY);
        calls.tasks.spawn_critical(
            "Raft proposals",
            run_proposal_batches(raft, Arc::clone(calls), proposals),
        );
        Self { queue }
    }

    /// Returns the outcome of a proposal. A proposal whose future is dropped may still be applied.
    pub(crate) async fn write(&self, entry: ProposalEntry) -> WriteResult {
        let (reply, receiver) = oneshot::channel();
        if self.queue.send(QueuedProposal { entry, reply }).await.is_err() {
            return Err(ProposeError::NoLeader);
        }

        receiver.await.unwrap_or(Err(ProposeError::Unknown))
    }
}

/// Writes the queued proposals in batches, one log entry per batch, until the queue closes.
async fn run_proposal_batches(
    raft: Raft,
    calls: Arc<RaftCalls>,
    mut proposals: mpsc::Receiver<QueuedProposal>,
) {
    while let Some(first) = proposals.recv().await {
        let PendingBatch { entries, replies } = collect_batch(first, &mut proposals);
        if entries.is_empty() {
            continue;
        }

        let limit = calls.timing().stretch(RaftGroup::ACK_TIMEOUT);
        let batch_result = write(&raft, ProposalBatch(entries.into()), limit).await;

        for (position, reply) in replies.into_iter().enumerate() {
            let result = match &batch_result {
                Ok(outcomes) => match outcomes.get(position) {
                    Some(outcome) => outcome.clone().map_err(ProposeError::Refused),
                    None => Err(ProposeError::Unknown),
                },
                Err(error) => Err(error.clone()),
            };
            // The caller may be gone.
            let _ = reply.send(result);
        }
    }
}

/// Takes `first` and the proposals queued behind it, up to `MAX_BATCH_BYTES`. A proposal that is
/// too large is rejected at once.
fn collect_batch(
    first: QueuedProposal,
    proposals: &mut mpsc::Receiver<QueuedProposal>,
) -> PendingBatch {
    let mut batch = PendingBatch::default();
    let mut bytes = 0;

    let mut next = Some(first);
    while let Some(QueuedProposal { entry, reply }) = next {
        match checked_size(&entry) {
            // A cancelled proposal can be skipped, because no member has seen it.
            Ok(_) if reply.is_closed() => {}
            Ok(size) => {
                bytes += size;
                batch.entries.push(entry);
                batch.replies.push(reply);
            }
            Err(error) => {
                // The caller may be gone.
                let _ = reply.send(Err(error));
            }
        }

        if bytes >= MAX_BATCH_BYTES {
            break;
        }
        next = proposals.try_recv().ok();
    }

    batch
}

/// Appends a batch; returns the outcome of each proposal.
async fn write(
    raft: &Raft,
    batch: ProposalBatch,
    limit: Duration,
) -> Result<Vec<ApplyResult>, ProposeError> {
    let Ok(result) = timeout(limit, raft.client_write(batch)).await else {
        // The entry may be in the log already, and be committed later.
        return Err(ProposeError::Unknown);
    };

    match result {
        Ok(response) => Ok(response.data.0),
        Err(RaftError::APIError(
            ClientWriteError::ForwardToLeader(_)
            | ClientWriteError::ChangeMembershipError(_)
            | ClientWriteError::PreconditionFailed(_),
        )) => Err(ProposeError::NoLeader),
        // The followers may have the entry, even if this log has dropped it, or its sync failed.
        Err(RaftError::APIError(ClientWriteError::LogEntryDiscarded(_)) | RaftError::Fatal(_)) => {
            Err(ProposeError::Unknown)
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
        calls
            .tasks
            .spawn_critical("Raft reads", run_read_batches(raft, Arc::clone(calls), readers));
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

/// Confirms the leadership once for each batch of queued readers, until the queue closes.
async fn run_read_batches(
    raft: Raft,
    calls: Arc<RaftCalls>,
    mut readers: mpsc::Receiver<oneshot::Sender<u64>>,
) {
    while let Some(first) = readers.recv().await {
        // Only the readers that are queued by now share this confirmation. A later reader needs a
        // confirmation that starts after its call.
        let mut batch = vec![first];
        while let Ok(reader) = readers.try_recv() {
            batch.push(reader);
        }

        let limit = calls.timing().stretch(RaftGroup::ACK_TIMEOUT);
        // No acknowledgement of an earlier message counts, so the read depends on no clock.
        let (max_ack_age, sends_heartbeat) = (Some(Duration::ZERO), true);
        let option = LinearizerOption::new(max_ack_age, sends_heartbeat).with_wait_timeout(limit);
        let result = timeout(limit, raft.get_read_linearizer(option)).await;
        // Dropping the senders tells the readers that the leadership was not confirmed.
        let Ok(Ok(linearizer)) = result else {
            continue;
        };

        let index = linearizer.read_log_id().index();
        for reader in batch {
            // The caller may be gone.
            let _ = reader.send(index);
        }
    }
}
