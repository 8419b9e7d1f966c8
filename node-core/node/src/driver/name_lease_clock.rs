//! Lease on the names that the Raft group granted to this node.
//!
//! Once the lease has expired, another node may hold these names, so this node must stop using them
//! in time. The monotonic clock alone cannot ensure that, because it may pause while the machine
//! sleeps. So the end of the lease is also measured in the machine's uptime, which includes sleep.

use std::{sync::Arc, time::Duration};

use covey_node_logic::name_registry::Registry;
use covey_os::clock;
use covey_types::Epoch;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

/// End of the lease on this node's names, readable outside the event loop. Clones share the lease.
#[derive(Clone, Debug, Default)]
pub(crate) struct NameLeaseClock(Arc<Mutex<Option<LeaseEnd>>>);

#[derive(Clone, Copy, Debug)]
struct LeaseEnd {
    /// Id of the request for which the lease was granted; see `lease_tasks`.
    claim: Epoch,
    at: Instant,
    /// The same moment as `at`, as time since the machine booted.
    uptime: Duration,
}

impl NameLeaseClock {
    /// Records a grant or renewal; the lease counts from the time of the request.
    pub(super) fn extend_lease(
        &self,
        claim: Epoch,
        requested_at: Instant,
        uptime_at_request: Duration,
        lease: Duration,
    ) {
        // The margin makes the lease end here before it ends in the Raft group.
        let local_lease = lease.saturating_sub(Registry::LEASE_MARGIN);
        *self.lock() = Some(LeaseEnd {
            claim,
            at: requested_at + local_lease,
            uptime: uptime_at_request + local_lease,
        });
    }

    /// Ends the lease of a claim that was released.
    pub(super) fn end(&self, claim: Epoch) {
        self.lock().take_if(|end| end.claim == claim);
    }

    /// Returns `true` while the lease is valid.
    pub(crate) fn is_valid(&self) -> bool {
        self.lock().is_some_and(|end| end.is_valid())
    }

    /// Returns the claim of an expired lease, and forgets it, so that the expiry is reported once.
    pub(super) fn take_expired(&self) -> Option<Epoch> {
        self.lock().take_if(|end| !end.is_valid()).map(|end| end.claim)
    }

    fn lock(&self) -> MutexGuard<'_, Option<LeaseEnd>> {
        self.0.lock()
    }
}

impl LeaseEnd {
    fn is_valid(self) -> bool {
        Instant::now() < self.at && clock::uptime() < self.uptime
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn lease_counts_from_the_request_and_expires_locally_first() {
        let name_lease = NameLeaseClock::default();
        let claim = Epoch(7);
        let lease = Duration::from_secs(6);
        name_lease.extend_lease(claim, Instant::now(), clock::uptime(), lease);

        let local_lease = lease - Registry::LEASE_MARGIN;
        tokio::time::advance(local_lease - Duration::from_millis(1)).await;
        let was_valid = name_lease.is_valid();
        tokio::time::advance(Duration::from_millis(1)).await;

        assert_eq!((was_valid, name_lease.is_valid()), (true, false));
        assert_eq!((name_lease.take_expired(), name_lease.take_expired()), (Some(claim), None));
    }

    /// The monotonic clock paused while the machine slept.
    #[tokio::test(start_paused = true)]
    async fn lease_ends_while_the_machine_sleeps() {
        let name_lease = NameLeaseClock::default();
        let lease = Duration::from_secs(6);
        let uptime_before_sleep = clock::uptime().saturating_sub(Duration::from_secs(10));

        name_lease.extend_lease(Epoch(7), Instant::now(), uptime_before_sleep, lease);

        assert!(!name_lease.is_valid());
    }
}
