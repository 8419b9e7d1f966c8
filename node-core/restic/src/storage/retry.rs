//! Runs the asynchronous operations of an adapter for blocking callers, with retries and
//! cancellation.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use tokio::{
    runtime::{Builder, Handle, Runtime},
    sync::Semaphore,
    time::{Instant, sleep},
};

use super::{FileKind, Patience, Result, StorageError, adapter::within};

/// Longest outage that a backup waits for. A router restarts and dials in again within it.
const MAX_OUTAGE: Duration = Duration::from_secs(300);
/// Longest pause between two attempts.
const MAX_PAUSE: Duration = Duration::from_secs(15);
/// Time for which a person waits for the first answer of a target.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// Time that a cancelled operation gets for removing its lock.
const CLEAN_UP_TIME: Duration = Duration::from_secs(10);
const CANCEL_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Number of operations that run at once. Further ones wait in order.
const MAX_OPERATIONS: usize = 8;

/// Runtime and retry state of one target.
#[derive(Debug)]
pub struct Retrier {
    /// Runtime that owns the tasks of the libraries; `None` only during the drop.
    runtime: Option<Runtime>,
    handle: Handle,
    patience: Patience,
    cancelled: Arc<AtomicBool>,
    /// `true` from an answer until an operation gives up. Only then are failures retried, so a
    /// wrong address is reported at once, and a long outage is not waited for by every agent.
    is_reachable: AtomicBool,
    /// `true` from a failed attempt until the next answer.
    is_failing: AtomicBool,
    operations: Semaphore,
}

impl Retrier {
    /// Starts the runtime.
    ///
    /// # Errors
    ///
    /// Returns an error if the operating system refuses the runtime.
    pub fn new(patience: Patience, cancelled: Arc<AtomicBool>) -> Result<Self> {
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("backup-storage")
            .enable_all()
            .build()
            .map_err(|error| StorageError::Other(error.to_string()))?;

        Ok(Self {
            handle: runtime.handle().clone(),
            runtime: Some(runtime),
            patience,
            cancelled,
            is_reachable: AtomicBool::new(false),
            is_failing: AtomicBool::new(false),
            operations: Semaphore::new(MAX_OPERATIONS),
        })
    }

    /// Runs `attempt` until the target answers, patience runs out, or the caller cancels.
    ///
    /// # Errors
    ///
    /// Returns the error of the last attempt, or [`StorageError::Cancelled`].
    pub fn run<T, F: Future<Output = Result<T>>>(&self, attempt: impl Fn() -> F) -> Result<T> {
        self.block_on(self.retry(attempt), self.cancellation())
    }

    /// Runs `attempt` to remove a file, by the rules of [`super::Storage::remove`].
    ///
    /// # Errors
    ///
    /// Returns the error of the last attempt, or [`StorageError::Cancelled`].
    pub fn remove<F: Future<Output = Result<()>>>(
        &self,
        kind: FileKind,
        attempt: impl Fn() -> F,
    ) -> Result<()> {
        match kind {
            FileKind::Lock => self.clean_up(attempt),
            // Even the wait for a permit could outlast the lock.
            FileKind::Pack | FileKind::Index => {
                self.block_on(self.attempt_once(Box::pin(attempt())), self.cancellation())
            }
            _ => self.run(attempt),
        }
    }

    /// Runs `attempt` as [`Self::run`] does, but continues for a moment after cancellation, unless
    /// the target is unreachable.
    fn clean_up<F: Future<Output = Result<()>>>(&self, attempt: impl Fn() -> F) -> Result<()> {
        self.block_on(self.retry(attempt), self.end_of_clean_up())
    }

    async fn end_of_clean_up(&self) {
        self.cancellation().await;

        let started = Instant::now();
        while !self.is_failing.load(Ordering::Relaxed) && started.elapsed() < CLEAN_UP_TIME {
            sleep(CANCEL_POLL_INTERVAL).await;
        }

        // A silent target is waited for once, and not for each lock file.
        self.is_failing.store(true, Ordering::Relaxed);
    }

    fn block_on<T>(
        &self,
        work: impl Future<Output = Result<T>>,
        end: impl Future<Output = ()>,
    ) -> Result<T> {
        self.handle.block_on(async {
            tokio::select! {
                biased;
                () = end => Err(StorageError::Cancelled),
                result = work => result,
            }
        })
    }

    async fn cancellation(&self) {
        while !self.cancelled.load(Ordering::Relaxed) {
            sleep(CANCEL_POLL_INTERVAL).await;
        }
    }

    async fn retry<T, F: Future<Output = Result<T>>>(&self, attempt: impl Fn() -> F) -> Result<T> {
        let _permit = self.operations.acquire().await;
        let mut first_failure: Option<Instant> = None;
        let mut pause = Duration::from_millis(500);

        loop {
            let result = self.attempt_once(Box::pin(attempt())).await;
            let Err(StorageError::Unreachable(cause)) = &result else {
                self.is_reachable.store(true, Ordering::Relaxed);
                self.is_failing.store(false, Ordering::Relaxed);
                return result;
            };
            self.is_failing.store(true, Ordering::Relaxed);

            // Even a person waits for a second attempt, since an idle connection may have died.
            let has_patience = first_failure.is_none_or(|since| {
                self.patience == Patience::Background && since.elapsed() < MAX_OUTAGE
            });
            if !has_patience || !self.is_reachable.load(Ordering::Relaxed) {
                self.is_reachable.store(false, Ordering::Relaxed);
                return result;
            }

            if first_failure.is_none() {
                tracing::info!(cause, "backup storage is unreachable; retrying");
                first_failure = Some(Instant::now());
            }
            sleep(pause).await;
            pause = MAX_PAUSE.min(pause * 2);
        }
    }

    async fn attempt_once<T>(&self, attempt: impl Future<Output = Result<T>>) -> Result<T> {
        if self.patience == Patience::Interactive && !self.is_reachable.load(Ordering::Relaxed) {
            return within(FIRST_ANSWER_TIMEOUT, attempt).await?;
        }
        attempt.await
    }
}

impl Drop for Retrier {
    fn drop(&mut self) {
        // An ordinary drop would panic in an asynchronous task, and wait for a dead network share.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{cell::Cell, future};

    use super::{super::adapter::no_answer, *};

    /// Runs an operation during an outage, and returns its result and the number of attempts.
    async fn outage(retrier: &Retrier, seconds: u64) -> (Result<()>, u32) {
        let end = Instant::now() + Duration::from_secs(seconds);
        let attempts = Cell::new(0);

        let result = retrier.retry(|| {
            attempts.set(attempts.get() + 1);
            future::ready(if Instant::now() < end { Err(no_answer()) } else { Ok(()) })
        });
        (result.await, attempts.get())
    }

    #[tokio::test(start_paused = true)]
    async fn backup_outlasts_a_router_restart_and_waits_for_a_long_outage_only_once() {
        let retrier = Retrier::new(Patience::Background, Arc::default()).unwrap();

        assert_eq!(outage(&retrier, 0).await, (Ok(()), 1));
        assert_eq!(outage(&retrier, 240).await.0, Ok(()));
        assert_eq!(outage(&retrier, 3600).await.0, Err(no_answer()));
        assert_eq!(outage(&retrier, 3600).await, (Err(no_answer()), 1));
    }

    #[tokio::test(start_paused = true)]
    async fn person_does_not_wait_for_an_outage() {
        let retrier = Retrier::new(Patience::Interactive, Arc::default()).unwrap();

        assert_eq!(retrier.retry(future::pending::<Result<()>>).await, Err(no_answer()));
        assert_eq!(outage(&retrier, 0).await, (Ok(()), 1));
        assert_eq!(outage(&retrier, 60).await, (Err(no_answer()), 2));
    }

    #[test]
    fn cancelled_work_removes_its_lock_but_does_not_wait_for_an_outage() {
        let retrier = Retrier::new(Patience::Background, Arc::new(AtomicBool::new(true))).unwrap();
        assert_eq!(retrier.clean_up(|| future::ready(Ok(()))), Ok(()));

        let attempts = Cell::new(0);
        for _ in 0..2 {
            let result = retrier.clean_up(|| {
                attempts.set(attempts.get() + 1);
                future::ready(Err(no_answer()))
            });
            assert_eq!(result, Err(StorageError::Cancelled));
        }
        assert_eq!(attempts.get(), 1);
    }

    #[test]
    fn removal_of_data_is_not_retried() {
        let retrier = Retrier::new(Patience::Background, Arc::default()).unwrap();
        retrier.run(|| future::ready(Ok(()))).unwrap();

        for kind in [FileKind::Pack, FileKind::Index] {
            let answer = Cell::new(Err(no_answer()));
            let result = retrier.remove(kind, || future::ready(answer.replace(Ok(()))));
            assert_eq!(result, Err(no_answer()));
        }
    }

    #[test]
    fn cancellation_ends_an_operation_that_hangs() {
        let retrier = Retrier::new(Patience::Background, Arc::default()).unwrap();

        let result = retrier.run(|| {
            retrier.cancelled.store(true, Ordering::Relaxed);
            future::pending::<Result<()>>()
        });

        assert_eq!(result, Err(StorageError::Cancelled));
    }
}
