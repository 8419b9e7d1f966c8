//! Lease of a scheduled run, which keeps the run from being active on two nodes at once (invariant
//! J4 in `jobs`).
//!
//! A node renews the lease by having the Raft group confirm that the run is still assigned to it.
//! The steward, the member that assigns the jobs of a queue, reassigns the run of a lost node only
//! after [`Task::RUN_HOLD`]. By then the lease has expired, and the lost node has ended the
//! program.

use std::time::Duration;

use covey_cluster_logic::tasks::Task;
use covey_os::clock;
use tokio::time::{Instant, sleep};

/// Interval at which the lease is checked. If it expires while the computer is suspended, the run
/// is stopped at most this long after the computer wakes.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Pause between two renewals: a small part of the lease.
const RENEW_INTERVAL: Duration = Duration::from_secs(5);

/// Lease, represented by its start: the moment before its confirmation was requested.
#[derive(Clone, Copy, Debug)]
pub(super) struct RunLease {
    at: Instant,
    /// Time since boot, which continues while the computer sleeps.
    uptime: Duration,
}

impl RunLease {
    /// Waits until `confirm` grants a lease.
    pub(super) async fn acquire<F: Future<Output = bool>>(confirm: impl Fn() -> F) -> Self {
        loop {
            // The lease counts from before the request, so a late confirmation grants nothing.
            let lease = Self::now();
            if confirm().await && lease.age() < Task::RUN_LEASE {
                return lease;
            }

            sleep(CHECK_INTERVAL).await;
        }
    }

    /// Renews the lease, and returns once it has expired.
    pub(super) async fn hold<F: Future<Output = bool>>(mut self, confirm: impl Fn() -> F) {
        loop {
            let renewal = async {
                sleep(RENEW_INTERVAL).await;
                Self::acquire(&confirm).await
            };

            // After a suspend, both branches may be ready at once. The expiry must win then.
            self = tokio::select! {
                biased;
                () = self.wait_for_expiry() => return,
                lease = renewal => lease,
            };
        }
    }

    async fn wait_for_expiry(self) {
        while self.age() < Task::RUN_LEASE {
            sleep(CHECK_INTERVAL).await;
        }
    }

    fn now() -> Self {
        Self { at: Instant::now(), uptime: clock::uptime() }
    }

    /// Returns the age of the lease. `Instant` may stand still while the computer is suspended, so
    /// we take whichever clock has advanced more.
    fn age(self) -> Duration {
        self.at.elapsed().max(clock::uptime().saturating_sub(self.uptime))
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn run_outlasts_a_short_gap_and_ends_before_another_node_gets_it() {
        let start = Instant::now();
        let confirm = || async move {
            match start.elapsed().as_secs() {
                100..160 => false,
                1_000.. => pending().await,
                _ => true,
            }
        };

        RunLease::acquire(confirm).await.hold(confirm).await;

        let after_loss = start.elapsed().checked_sub(Duration::from_secs(1_000)).unwrap();
        assert!(after_loss + RENEW_INTERVAL < Duration::from_nanos(Task::RUN_HOLD));
    }
}
