//! Keeps the log on disk until the snapshot on disk covers its entries.
//!
//! If the process crashed between a purge (the deletion of entries) and the write of the snapshot
//! that covers them, it would restart with neither. openraft keeps that order, and the store does
//! not depend on it: it skips a purge that comes too early, and commits the purge for a received
//! snapshot together with the snapshot.

use std::{io, sync::atomic::Ordering};

use covey_types::wire;
use openraft::LogIdOptionExt as _;

use super::{LogDisk, LogWrite};
use crate::types::LogId;

impl LogDisk {
    /// Purges the entries up to `last`, unless the snapshot on disk lacks some of them.
    pub(crate) async fn purge(&self, last: LogId) -> io::Result<()> {
        if last.index >= self.snapshot_end.load(Ordering::Relaxed) {
            return Ok(());
        }

        self.write_durable(purge_writes(last)?.into()).await
    }

    /// Writes an encoded snapshot that covers the entries up to `last`. If it was received from the
    /// leader, the same commit purges these entries.
    pub(crate) async fn write_snapshot(
        &self,
        last: Option<LogId>,
        snapshot: Vec<u8>,
        origin: SnapshotOrigin,
    ) -> io::Result<()> {
        let mut writes = vec![LogWrite::Meta(Self::SNAPSHOT, snapshot)];
        if let (Some(last), SnapshotOrigin::Received) = (last, origin) {
            writes.extend(purge_writes(last)?);
        }

        self.write_durable(writes).await?;
        self.snapshot_end.store(last.next_index(), Ordering::Relaxed);
        Ok(())
    }
}

/// Where a snapshot comes from.
#[derive(Clone, Copy, Debug)]
pub(crate) enum SnapshotOrigin {
    /// From this member's own state. Its entries stay in the log for members that lag.
    Built,
    /// From the leader. This member's log may end before it.
    Received,
}

fn purge_writes(last: LogId) -> io::Result<[LogWrite; 2]> {
    let marker = wire::to_bytes(&last).map_err(io::Error::other)?;
    Ok([LogWrite::Meta(LogDisk::PURGED, marker), LogWrite::Purge(last.index)])
}
