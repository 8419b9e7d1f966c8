//! Progress and cancellation of long operations.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use parking_lot::Mutex;

use crate::error::{RepositoryError, Result};

/// Counters and the cancellation flag of an operation. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Progress(Arc<Counters>);

#[derive(Debug, Default)]
struct Counters {
    files: AtomicU64,
    bytes: AtomicU64,
    uploaded_bytes: AtomicU64,
    cancelled: AtomicBool,
    awaited_lock: Mutex<Option<(String, Duration)>>,
}

impl Progress {
    /// Makes the operation fail with `Cancelled` once its current transfer has ended.
    pub fn cancel(&self) {
        self.0.cancelled.store(true, Ordering::Relaxed);
    }

    /// Returns `true` after `cancel`.
    pub fn is_cancelled(&self) -> bool {
        self.0.cancelled.load(Ordering::Relaxed)
    }

    /// Returns the number of files that were backed up, including unchanged files.
    pub fn files(&self) -> u64 {
        self.0.files.load(Ordering::Relaxed)
    }

    /// Returns the bytes that were backed up or checked, including those of unchanged files.
    pub fn bytes(&self) -> u64 {
        self.0.bytes.load(Ordering::Relaxed)
    }

    /// Returns the bytes that were written to the target and read back.
    pub fn uploaded_bytes(&self) -> u64 {
        self.0.uploaded_bytes.load(Ordering::Relaxed)
    }

    /// Returns the holder of a lock that the operation waits for, and the time until that lock
    /// counts as stale.
    pub fn awaited_lock(&self) -> Option<(String, Duration)> {
        self.0.awaited_lock.lock().clone()
    }

    /// Counts a file as done.
    pub fn add_file(&self) {
        self.0.files.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts bytes as done.
    pub fn add_bytes(&self, bytes: u64) {
        self.0.bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(crate) fn ensure_active(&self) -> Result<()> {
        if self.is_cancelled() {
            return Err(RepositoryError::Cancelled);
        }
        Ok(())
    }

    pub(crate) fn set_awaited_lock(&self, lock: Option<(String, Duration)>) {
        *self.0.awaited_lock.lock() = lock;
    }

    pub(crate) fn add_uploaded(&self, bytes: u64) {
        self.0.uploaded_bytes.fetch_add(bytes, Ordering::Relaxed);
    }
}
