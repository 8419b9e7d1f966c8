//! Tracks the durable part of the log, and wakes its waiters.
//!
//! An append returns before its entries are on disk. The writing task records each commit here, so
//! that callers can wait until an entry is durable, or learn that the store has failed.

use std::{io, pin::pin};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::{LogJob, LogWrite};

/// Durable part of the log.
///
/// `Notify` wakes the waiters in order, which keeps simulated runs reproducible; a `watch` channel
/// would wake them in random order.
#[derive(Debug)]
pub(super) struct DurableLog {
    end: Mutex<DurableEnd>,
    changed: Notify,
}

/// End of the log on disk.
#[derive(Debug)]
pub(super) struct DurableEnd {
    /// Index of the last entry.
    pub(super) upto: u64,
    /// Number of completed append requests.
    pub(super) appended: u64,
    /// Reason, if the store has failed.
    fault: Option<String>,
}

impl DurableLog {
    /// Starts with a log that is on disk up to the index `upto`.
    pub(super) fn new(upto: u64) -> Self {
        let end = Mutex::new(DurableEnd { upto, appended: 0, fault: None });
        Self { end, changed: Notify::new() }
    }

    /// Fails if the store has failed.
    pub(super) fn check(&self) -> io::Result<()> {
        self.end.lock().check()
    }

    /// Records a durable batch.
    pub(super) fn record_batch(&self, batch: &[LogJob]) {
        let mut end = self.end.lock();
        for job in batch {
            end.record_job(job);
        }
        drop(end);

        self.changed.notify_waiters();
    }

    /// Marks the store as failed; the first reason is kept.
    pub(super) fn fail(&self, reason: String) {
        self.end.lock().fault.get_or_insert(reason);
        self.changed.notify_waiters();
    }

    /// Waits until the durable end satisfies `is_reached`.
    pub(super) async fn wait_for(
        &self,
        is_reached: impl Fn(&DurableEnd) -> bool,
    ) -> io::Result<()> {
        loop {
            // Registering before the check ensures that no commit in between is missed.
            let mut changed = pin!(self.changed.notified());
            changed.as_mut().enable();

            {
                let end = self.end.lock();
                if is_reached(&end) {
                    return Ok(());
                }
                end.check()?;
            }

            changed.await;
        }
    }
}

impl DurableEnd {
    fn check(&self) -> io::Result<()> {
        match &self.fault {
            Some(reason) => Err(io::Error::other(reason.clone())),
            None => Ok(()),
        }
    }

    fn record_job(&mut self, job: &LogJob) {
        // Only appends have no reply channel.
        if job.reply.is_none() {
            self.appended += 1;
        }

        for write in &job.writes {
            match write {
                LogWrite::Entry(index, _) => self.upto = *index,
                LogWrite::Truncate(from) => self.upto = self.upto.min(from.saturating_sub(1)),
                LogWrite::Purge(upto) => self.upto = self.upto.max(*upto),
                LogWrite::Meta(..) => {}
            }
        }
    }
}
