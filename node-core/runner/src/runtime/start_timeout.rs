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

/// Timeout for one program's start.
///
/// Starting an interpreter with its imports can take a second of CPU time. If a hundred programs
/// start at once, they would all miss a fixed timeout through no fault of their own. The timeout
/// therefore runs more slowly while more programs are starting than there are CPUs.
#[derive(Debug)]
pub(crate) struct ProgramStart {
    starts: PendingStarts,
    processors: u32,
    remaining: Duration,
    last_check: Instant,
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
            last_check: Instant::now(),
        }
    }
}

impl ProgramStart {
    /// Returns the rest of the timeout at the last call of [`Self::is_overdue`].
    pub(crate) fn remaining(&self) -> Duration {
        self.remaining
    }

    /// Subtracts the program's share of the time since the last call from the timeout. Returns
    /// `true` once the timeout has elapsed.
    pub(crate) fn is_overdue(&mut self) -> bool {
        let now = Instant::now();
        let elapsed = now - self.last_check;
        self.last_check = now;

        // With twice as many starting programs as CPUs, only half of the time counts.
        let programs = self.starts.0.load(Ordering::Relaxed).max(1);
        let share = elapsed * self.processors.min(programs) / programs;
        self.remaining = self.remaining.saturating_sub(share);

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
        let mut start = starts.begin(limit);
        start.processors = 2;
        tokio::time::advance(Duration::from_secs(9)).await;
        assert!(!start.is_overdue());

        let other_starts: Vec<_> = (1..100).map(|_| starts.begin(limit)).collect();
        tokio::time::advance(Duration::from_secs(49)).await;
        assert!(!start.is_overdue());

        drop(other_starts);
        tokio::time::advance(Duration::from_secs(1)).await;
        assert!(start.is_overdue());
    }
}
