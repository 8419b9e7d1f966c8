//! Batches concurrent requests: proposals share a log entry, and thus one write per disk; readers
//! share one confirmation of leadership.
//!
//! openraft appends entry by entry and confirms leadership reader by reader, so that a hundred
//! callers would wait for each other's disks.

use std::{sync::Arc, time::Duration};

use covey_state::cluster_state::{ApplyResponse, ApplyResult, ProposalEntry};
use covey_types::wire;
use openraft::error::{ClientWriteError, RaftError};
use tokio::{
    sync::{mpsc, oneshot, watch},
    time::timeout,
};

use super::{RaftGroup, copies::LearnerAcks, voters::MembershipSnapshot};
use crate::{
    calls::RaftCalls,
    error::ProposeError,
    types::{ProposalBatch, Raft},
};

/// Waiting callers before further ones block.
const QUEUE: usize = 4_096;
/// Size in bytes that ends a batch.
const MAX_BYTES: usize = 128 * 1024;
/// Maximum size of a proposal in bytes. A thousand tasks with their parameters take half of it. A
/// full batch plus the largest proposal must fit into a fabric message, since a larger entry would
/// reach no follower and block all later ones.
const MAX_PROPOSAL: usize = 512 * 1024;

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
        let (queue, proposals) = mpsc::channel(QUEUE);
        let copies = LearnerAcks::new(&raft, membership);
        calls.tasks.spawn_critical(
            "Raft proposals",
            write_all(raft, Arc::clone(calls), copies, proposals),
        );
        Self { queue }
    }

    /// Returns the outcome of a proposal. A proposal whose future is dropped may still be applied.
    pub(crate) async fn write(&self, entry: ProposalEntry) -> WriteResult {
        let (sender, written) = oneshot::channel();
        if self.queue.send((entry, sender)).await.is_err() {
            return Err(ProposeError::NoLeader);
        }
        written.await.unwrap_or(Err(ProposeError::Unknown))
    }
}

async fn write_all(
    raft: Raft,
    calls: Arc<RaftCalls>,
    mut copies: LearnerAcks,
    mut proposals: mpsc::Receiver<(ProposalEntry, oneshot::Sender<WriteResult>)>,
) {
    while let Some((entry, reply)) = proposals.recv().await {
        let mut entries = Vec::new();
        let mut waiting = Vec::new();
        let mut bytes = 0;
        let mut next = Some((entry, reply));
        while let Some((entry, reply)) = next {
            match size_of(&entry) {
                // A cancelled proposal is skipped: no member has seen it.
                _ if reply.is_closed() => {}
                Ok(size) => {
                    bytes += size;
                    entries.push(entry);
                    waiting.push(reply);
                }
                // The caller may be gone.
                Err(error) => drop(reply.send(Err(error))),
            }
            next = if bytes < MAX_BYTES { proposals.try_recv().ok() } else { None };
        }
        if entries.is_empty() {
            continue;
        }
        let limit = calls.timing().stretch(RaftGroup::ACK_TIMEOUT);
        let written = write(&raft, ProposalBatch(entries.into()), limit).await;
        let written = match written {
            Ok((index, outcomes)) => {
                copies.made(index, calls.timing()).await;
                Ok(outcomes)
            }
            Err(error) => Err(error),
        };
        for (number, reply) in waiting.into_iter().enumerate() {
            let one = written.as_ref().map_err(Clone::clone).and_then(|outcomes| {
                let outcome = outcomes.get(number).ok_or(ProposeError::Unknown)?;
                Ok(outcome.clone()?)
            });
            // The caller may be gone.
            drop(reply.send(one));
        }
    }
}

async fn write(
    raft: &Raft,
    batch: ProposalBatch,
    limit: Duration,
) -> Result<(u64, Vec<ApplyResult>), ProposeError> {
    match timeout(limit, raft.client_write(batch)).await {
        Err(_) => Err(ProposeError::Unknown),
        Ok(Ok(written)) => Ok((written.log_id.index, written.data.0)),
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
/// [`ProposeError::TooLarge`] above [`MAX_PROPOSAL`].
pub(super) fn size_of(entry: &ProposalEntry) -> Result<usize, ProposeError> {
    let size = wire::to_bytes(entry).map_or(0, |bytes| bytes.len());
    if size > MAX_PROPOSAL {
        return Err(ProposeError::TooLarge { size, max: MAX_PROPOSAL });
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
        let (queue, readers) = mpsc::channel(QUEUE);
        calls.tasks.spawn_critical("Raft reads", read_all(raft, Arc::clone(calls), readers));
        Self { queue }
    }

    /// Returns the index of an entry no older than this call; `None` if this node no longer leads
    /// (Ongaro, 2014, section 6.4).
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
        // Later readers wait for the next round: this round may predate their call.
        let mut waiting = vec![first];
        while let Ok(reader) = readers.try_recv() {
            waiting.push(reader);
        }
        let limit = calls.timing().stretch(RaftGroup::ACK_TIMEOUT);
        let read = timeout(limit, raft.get_read_log_id()).await;
        let Ok(Ok((index, _))) = read else { continue };
        for reader in waiting {
            // The caller may be gone.
            let _gone = reader.send(index.map_or(0, |id| id.index));
        }
    }
}
