//! Splits a snapshot into chunks that fit into a message, and joins them on the receiver.
//!
//! Chunks may be lost, duplicated or overtaken, and two leaders may send at once. The receiver
//! therefore joins only chunks of one leader and one snapshot, and only without a gap.

use serde::{Deserialize, Serialize};

use super::types::{LogId, Membership, Snapshot, SnapshotMeta, Vote};

/// Maximum number of bytes of a snapshot in one chunk.
const MAX_CHUNK_BYTES: usize = 1024 * 1024;

/// Part of a snapshot.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct SnapshotChunk {
    /// Vote of the sending leader.
    pub(super) vote: Vote,
    meta: ChunkMeta,
    /// Position of `data` in the snapshot.
    offset: u64,
    data: Vec<u8>,
    /// Set for the last chunk.
    pub(super) done: bool,
}

/// Snapshot to which a chunk belongs.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct ChunkMeta {
    last_log_id: Option<LogId>,
    last_membership: Membership,
    /// Term and index of the last entry. A leader has only one snapshot for them.
    snapshot_id: String,
}

/// Reason why a chunk was refused.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum ChunkError {
    /// The receiver lacks earlier chunks, so the sender has to start over.
    SnapshotMismatch {},
}

/// Snapshot that is being received.
#[derive(Debug, Default)]
pub(super) struct IncomingSnapshot {
    /// Sender and snapshot of `bytes`.
    source: Option<(Vote, ChunkMeta)>,
    bytes: Vec<u8>,
}

/// Returns the chunk of `snapshot` that begins at `offset`, and the offset of the next one.
pub(super) fn chunk_at(vote: Vote, snapshot: &Snapshot, offset: usize) -> (SnapshotChunk, usize) {
    let Snapshot { meta, snapshot: bytes } = snapshot;
    let end = bytes.len().min(offset + MAX_CHUNK_BYTES);
    let (term, index) = meta.last_log_id.map_or((0, 0), |id| (id.leader_id.term, id.index));

    let chunk = SnapshotChunk {
        vote,
        meta: ChunkMeta {
            last_log_id: meta.last_log_id,
            last_membership: meta.last_membership.clone(),
            snapshot_id: format!("{term}-{index}"),
        },
        offset: offset as u64,
        data: bytes.get(offset..end).unwrap_or_default().to_vec(),
        done: end == bytes.len(),
    };
    (chunk, end)
}

impl IncomingSnapshot {
    /// Adds a chunk, and returns the snapshot if that was the last one.
    pub(super) fn receive(&mut self, chunk: SnapshotChunk) -> Result<Option<Snapshot>, ChunkError> {
        let SnapshotChunk { vote, meta, offset, data, done } = chunk;
        let source = Some((vote, meta));
        if self.source != source {
            if offset != 0 {
                return Err(ChunkError::SnapshotMismatch {});
            }
            *self = Self { source, bytes: Vec::new() };
        }

        // A duplicate adds nothing, and must not cut off the chunks that followed it.
        let known = usize::try_from(offset)
            .ok()
            .and_then(|offset| self.bytes.len().checked_sub(offset))
            .ok_or(ChunkError::SnapshotMismatch {})?;
        self.bytes.extend_from_slice(data.get(known..).unwrap_or_default());
        if !done {
            return Ok(None);
        }

        let Self { source, bytes } = std::mem::take(self);
        Ok(source.map(|(_, ChunkMeta { last_log_id, last_membership, .. })| Snapshot {
            meta: SnapshotMeta { last_log_id, last_membership },
            snapshot: bytes,
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duplicated_chunks_yield_the_snapshot() {
        let sent = snapshot(0);
        let mut incoming = IncomingSnapshot::default();

        for number in [0, 0, 1, 0] {
            assert!(incoming.receive(chunk(1, &sent, number)).unwrap().is_none());
        }
        let received = incoming.receive(chunk(1, &sent, 2)).unwrap().unwrap();

        assert!(received.snapshot == sent.snapshot);
    }

    #[test]
    fn chunk_behind_a_gap_is_refused() {
        let sent = snapshot(0);
        let mut incoming = IncomingSnapshot::default();
        incoming.receive(chunk(1, &sent, 0)).unwrap();

        assert!(incoming.receive(chunk(1, &sent, 2)).is_err());
    }

    /// Snapshots of two members may differ in their bytes, although they end at the same entry.
    #[test]
    fn chunks_of_two_leaders_are_not_mixed() {
        let (first, second) = (snapshot(0), snapshot(1));
        let mut incoming = IncomingSnapshot::default();
        incoming.receive(chunk(1, &first, 0)).unwrap();

        assert!(incoming.receive(chunk(2, &second, 1)).is_err());
        let last = (0..3)
            .map(|number| incoming.receive(chunk(2, &second, number)))
            .collect::<Vec<_>>()
            .pop();

        assert!(last.unwrap().unwrap().unwrap().snapshot == second.snapshot);
    }

    /// Returns a snapshot of three chunks, whose bytes count up from `first`.
    fn snapshot(first: u8) -> Snapshot {
        let bytes = (first..251).cycle().take(2 * MAX_CHUNK_BYTES + 7).collect();
        Snapshot { meta: SnapshotMeta::default(), snapshot: bytes }
    }

    fn chunk(term: u64, snapshot: &Snapshot, number: usize) -> SnapshotChunk {
        chunk_at(Vote::new_committed(term, 1), snapshot, number * MAX_CHUNK_BYTES).0
    }
}
