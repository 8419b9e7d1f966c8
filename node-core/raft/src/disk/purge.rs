//! Delays a purge of the log until the snapshot on disk covers the entries.
//!
//! When openraft receives a snapshot, it purges (deletes) the log entries that the snapshot covers,
//! without waiting for the snapshot to reach the disk. If the process crashed in between, it would
//! restart with neither the entries nor the snapshot.

use parking_lot::{Mutex, MutexGuard};

use super::{LogDisk, LogWrite};
use crate::types::LogId;

/// Tracks how far the log may be purged, and holds a purge that waits for a snapshot.
#[derive(Debug)]
pub(super) struct LogPurge(Mutex<Purge>);

#[derive(Debug)]
struct Purge {
    /// Last entry that the snapshot on disk covers.
    snapshot_index: u64,
    pending: Option<DeferredPurge>,
}

/// Purge that waits for a snapshot.
#[derive(Debug)]
struct DeferredPurge {
    /// Index that the snapshot must cover.
    upto: u64,
    writes: Vec<LogWrite>,
}

impl LogPurge {
    pub(super) fn new(snapshot: Option<LogId>) -> Self {
        let snapshot_index = snapshot.map_or(0, |id| id.index);
        Self(Mutex::new(Purge { snapshot_index, pending: None }))
    }

    fn lock(&self) -> MutexGuard<'_, Purge> {
        self.0.lock()
    }
}

impl LogDisk {
    /// Commits `writes`, which purge the entries up to `upto`: at once if the snapshot on disk
    /// covers these entries, and otherwise after such a snapshot has been written.
    pub(crate) async fn purge(&self, upto: u64, writes: Vec<LogWrite>) -> std::io::Result<()> {
        {
            let mut purge = self.purge.lock();
            if upto > purge.snapshot_index {
                purge.pending = Some(DeferredPurge { upto, writes });
                return Ok(());
            }
        }

        self.write_durable(writes).await
    }

    /// Writes a snapshot that covers the entries up to `upto`, and then the purge that waited for
    /// it.
    pub(crate) async fn write_snapshot(
        &self,
        upto: u64,
        snapshot: LogWrite,
    ) -> std::io::Result<()> {
        self.write_durable(vec![snapshot]).await?;

        let deferred_purge = {
            let mut purge = self.purge.lock();
            purge.snapshot_index = purge.snapshot_index.max(upto);
            let snapshot_index = purge.snapshot_index;
            purge.pending.take_if(|pending| pending.upto <= snapshot_index)
        };

        match deferred_purge {
            Some(purge) => self.write_durable(purge.writes).await,
            None => Ok(()),
        }
    }
}
