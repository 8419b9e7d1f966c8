//! The gate at which the outputs of an agent wait for its earlier changes (output commit).
//!
//! Changes are numbered. One task per instance makes them safe, as many at a time as have gathered,
//! and an output waits for the number that was the latest when it arrived.

use std::sync::{
    LazyLock,
    atomic::{AtomicU64, Ordering},
};

use tokio::sync::{Notify, watch};

/// Lets the tests of unoptimised builds show that they notice a loss without the gate.
static IS_OPEN: LazyLock<bool> =
    LazyLock::new(|| cfg!(debug_assertions) && std::env::var_os("COVEY_TEST_OPEN_GATE").is_some());

/// Gate of one instance.
#[derive(Debug)]
pub(crate) struct OutputGate {
    /// Number of the latest change. The loaded state is number 1: an earlier instance may have
    /// committed it here without reaching the standby.
    latest: AtomicU64,
    /// Number up to which the running attempt must commit.
    target: AtomicU64,
    demand: Notify,
    progress: watch::Sender<GateProgress>,
}

#[derive(Clone, Copy, Debug, Default)]
struct GateProgress {
    /// Number of the latest change that is safe.
    safe: u64,
    failures: u64,
    is_closed: bool,
}

/// The changes before an output may be lost, so it must not leave.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the agent's state could not be saved")]
pub(crate) struct UnsavedError;

impl OutputGate {
    const LOADED: u64 = 1;

    pub(super) fn new() -> Self {
        Self {
            latest: AtomicU64::new(Self::LOADED),
            target: AtomicU64::new(0),
            demand: Notify::new(),
            progress: watch::Sender::default(),
        }
    }

    /// Counts a change, and has it saved.
    pub(super) fn count_change(&self) {
        self.latest.fetch_add(1, Ordering::AcqRel);
        self.demand.notify_one();
    }

    pub(super) fn latest(&self) -> u64 {
        self.latest.load(Ordering::Acquire)
    }

    pub(super) fn target(&self) -> u64 {
        self.target.load(Ordering::Acquire)
    }

    /// Returns the number that an output has to wait for now; `None` if all is safe.
    pub(crate) fn pending(&self) -> Option<u64> {
        let latest = self.latest();
        (self.progress.borrow().safe < latest && !*IS_OPEN).then_some(latest)
    }

    /// Returns `true` if a change of this instance itself is not safe yet.
    pub(crate) fn has_unsafe_change(&self) -> bool {
        self.pending().is_some_and(|number| number > Self::LOADED)
    }

    /// Waits until all changes so far are safe. Cancel safe.
    pub(crate) async fn pass(&self) -> Result<(), UnsavedError> {
        match self.pending() {
            Some(number) => self.wait_for(number).await,
            None => Ok(()),
        }
    }

    /// Waits until the change with this number is safe. Cancel safe.
    pub(crate) async fn wait_for(&self, number: u64) -> Result<(), UnsavedError> {
        let mut progress = self.progress.subscribe();
        let failures = progress.borrow().failures;
        // Nothing else asks for the loaded state, or repeats a failed attempt.
        self.demand.notify_one();

        let is_decided =
            |now: &GateProgress| now.safe >= number || now.failures > failures || now.is_closed;
        match progress.wait_for(is_decided).await {
            Ok(now) if now.safe >= number => Ok(()),
            _ => Err(UnsavedError),
        }
    }

    /// Makes changes safe for as long as it is polled. `secure` returns `true` if it has done so up
    /// to [`Self::target`].
    pub(crate) async fn serve<F: Future<Output = bool>>(&self, secure: impl Fn() -> F) {
        loop {
            self.demand.notified().await;
            let target = self.latest();
            if self.progress.borrow().safe >= target {
                continue;
            }

            self.target.store(target, Ordering::Release);
            if secure().await {
                self.progress.send_modify(|progress| progress.safe = target);
            } else {
                self.progress.send_modify(|progress| progress.failures += 1);
            }
        }
    }

    /// Fails all outputs that wait, and all later ones that would have to.
    pub(crate) fn close(&self) {
        self.progress.send_modify(|progress| progress.is_closed = true);
    }
}
