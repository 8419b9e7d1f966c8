//! Timeout for the start of programs.

use std::{
    num::NonZero,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    thread,
    time::Duration,
};

use tokio::time::Instant;

/// Number of programs that have not yet answered `initialize`.
#[derive(Clone, Debug, Default)]
pub(crate) struct PendingStarts(Arc<AtomicU32>);

/// Start of a program, until the response to `initialize`.
///
/// Time counts in full only while each starting program has a CPU to itself. Interpreters and their
/// imports take a second of CPU time, so a hundred simultaneous starts take minutes.
#[derive(Debug)]
pub(crate) struct ProgramStart {
    starts: PendingStarts,
    processors: u32,
    remaining: Duration,
    counted: Instant,
}

impl PendingStarts {
    /// Starts the timeout of a program.
    pub(crate) fn begin(&self, limit: Duration) -> ProgramStart {
        self.0.fetch_add(1, Ordering::Relaxed);
        let processors = thread::available_parallelism().map_or(1, NonZero::get);
        ProgramStart {
            starts: self.clone(),
            processors: u32::try_from(processors).unwrap_or(u32::MAX),
            remaining: limit,
            counted: Instant::now(),
        }
    }
}

impl ProgramStart {
    /// Counts the time since the last call; returns `true` once the timeout has elapsed.
    pub(crate) fn is_overdue(&mut self) -> bool {
        let now = Instant::now();
        let passed = now - std::mem::replace(&mut self.counted, now);
        let programs = self.starts.0.load(Ordering::Relaxed).max(1);
        self.remaining =
            self.remaining.saturating_sub(passed * self.processors.min(programs) / programs);
        self.remaining.is_zero()
    }
}

impl Drop for ProgramStart {
    fn drop(&mut self) {
        self.starts.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::PendingStarts;

    #[tokio::test(start_paused = true)]
    async fn start_timeout_grows_with_concurrent_starts() {
        let starts = PendingStarts::default();
        let limit = Duration::from_secs(10);
        let mut alone = starts.begin(limit);
        alone.processors = 2;
        tokio::time::advance(Duration::from_secs(9)).await;
        assert!(!alone.is_overdue());

        let others: Vec<_> = (1..100).map(|_| starts.begin(limit)).collect();
        tokio::time::advance(Duration::from_secs(49)).await;
        assert!(!alone.is_overdue());

        drop(others);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert!(alone.is_overdue());
    }
}
