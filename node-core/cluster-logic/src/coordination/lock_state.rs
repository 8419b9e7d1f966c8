//! Leases and waiter queue of a lock, election or semaphore.
//!
//! Each lease has a *fencing token*: the revision (log entry number) at which it was granted.
//! Tokens only grow, so a resource can reject a former holder that has not noticed the end of its
//! lease.
//!
//! Leases follow Gray and Cheriton, *Leases* (1989). Fencing tokens follow Burrows, *The Chubby
//! lock service* (2006), section 2.4, where they are called sequencers. Elections follow section
//! 2.1 of that paper: the lock holder is the leader, and the token is the term.

use std::{collections::VecDeque, time::Duration};

use covey_types::lease::{LeaseHolder, LockKey};
use serde::{Deserialize, Serialize};

use crate::coordination::{CoordinationError, CoordinationResponse, CoordinationResult};

/// Leases and queue of a held lock; a free lock has no entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockState {
    /// Maximum number of leases at a time: 1 except for semaphores.
    pub permits: u32,
    /// Active leases, in the order of their grants.
    pub leases: Vec<Lease>,
    /// Queued waiters, first come, first served.
    pub queue: VecDeque<Waiter>,
}

/// Lease of one holder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lease {
    pub holder: LeaseHolder,
    /// Fencing token: revision of the grant.
    pub token: u64,
    /// Duration of the lease after a grant or renewal.
    pub lease: Duration,
    /// Revision of the last grant or renewal.
    pub renewed: u64,
    /// Revisions of the queued requests that this lease was granted to. The list is cleared by the
    /// first renewal, which shows that the holder has learned of the grant.
    pub request_revisions: Vec<u64>,
}

/// Waiter in the queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waiter {
    pub holder: LeaseHolder,
    /// Duration of the lease without renewal.
    pub lease: Duration,
    /// Revisions of this holder's requests, oldest first. Repeated requests share one position in
    /// the queue, but each can be withdrawn separately.
    pub request_revisions: Vec<u64>,
}

impl Lease {
    /// Records a renewal at `revision`.
    pub(super) fn renew(&mut self, revision: u64) {
        self.renewed = revision;
        self.request_revisions.clear();
    }

    /// Returns `true` if this lease was granted to the request that `holder` queued at
    /// `request_revision`.
    pub(super) fn was_granted_for(&self, holder: &LeaseHolder, request_revision: u64) -> bool {
        self.holder == *holder && self.request_revisions.contains(&request_revision)
    }
}

impl Waiter {
    /// Returns the holder and the revision of each queued request.
    pub(super) fn requests(&self) -> impl Iterator<Item = (&LeaseHolder, u64)> {
        self.request_revisions
            .iter()
            .map(|revision| (&self.holder, *revision))
    }
}

impl LockState {
    /// Minimum and maximum lease duration. A shorter lease would expire during a pause of the Raft
    /// group; with a longer one, a lost machine would block the waiters for most of a day.
    pub const LEASE_BOUNDS: (Duration, Duration) =
        (Duration::from_secs(1), Duration::from_hours(12));
    /// Maximum number of queued requests for one lock.
    pub const QUEUE_CAPACITY: usize = 1_024;
    /// Maximum number of permits of a semaphore.
    pub const MAX_PERMITS: u32 = 1_024;

    pub(super) fn new(permits: u32) -> Self {
        Self { permits, leases: Vec::new(), queue: VecDeque::new() }
    }

    /// Grants a lease or queues the request. A current holder keeps its token and has its lease
    /// renewed.
    pub(super) fn acquire(
        &mut self,
        revision: u64,
        lock: &LockKey,
        holder: LeaseHolder,
        lease: Duration,
        wait: bool,
    ) -> CoordinationResult {
        if let Some(current_lease) = self.leases.iter_mut().find(|lease| lease.holder == holder) {
            current_lease.lease = lease;
            current_lease.renew(revision);
            return Ok(CoordinationResponse::Held { token: current_lease.token });
        }

        if self.has_free_permit() {
            debug_assert!(self.queue.is_empty(), "L2: a request passes the queue");
            self.grant(revision, Waiter { holder, lease, request_revisions: Vec::new() });
            return Ok(CoordinationResponse::Held { token: revision });
        }

        if !wait {
            // No permit is free, so there is a first lease, and the fallback is never used.
            let current_holder = self.leases.first().map_or(holder, |lease| lease.holder.clone());
            return Err(CoordinationError::Held { lock: lock.clone(), holder: current_holder });
        }

        self.enqueue(revision, lock, holder, lease)
    }

    /// Gives a free permit to `waiter`, with `revision` as the fencing token.
    fn grant(&mut self, revision: u64, waiter: Waiter) {
        let Waiter { holder, lease, request_revisions } = waiter;
        self.leases.push(Lease {
            holder,
            token: revision,
            lease,
            renewed: revision,
            request_revisions,
        });
        debug_assert!(self.is_within_permits(), "L1: more leases than permits");
    }

    /// Adds a request to the queue, unless the queue is full.
    fn enqueue(
        &mut self,
        revision: u64,
        lock: &LockKey,
        holder: LeaseHolder,
        lease: Duration,
    ) -> CoordinationResult {
        let queued_requests: usize =
            self.queue.iter().map(|waiter| waiter.request_revisions.len()).sum();
        if queued_requests >= Self::QUEUE_CAPACITY {
            return Err(CoordinationError::QueueFull {
                lock: lock.clone(),
                capacity: Self::QUEUE_CAPACITY,
            });
        }

        // A holder that is queued already keeps its position, and the request joins that entry.
        let position = self.queue.iter().position(|waiter| waiter.holder == holder);
        let ahead = position.unwrap_or(self.queue.len());
        if let Some(waiter) = self.queue.get_mut(ahead) {
            waiter.request_revisions.push(revision);
        } else {
            self.queue
                .push_back(Waiter { holder, lease, request_revisions: vec![revision] });
        }

        Ok(CoordinationResponse::Queued {
            ahead: u32::try_from(ahead).unwrap_or(u32::MAX),
            request_revision: revision,
        })
    }

    /// Returns the lease with this fencing token.
    #[must_use]
    pub fn lease(&self, token: u64) -> Option<&Lease> {
        self.leases.iter().find(|lease| lease.token == token)
    }

    pub(super) fn lease_mut(&mut self, token: u64) -> Option<&mut Lease> {
        self.leases.iter_mut().find(|lease| lease.token == token)
    }

    /// Ends a lease and grants the permit to the first waiter.
    pub(super) fn end_lease(&mut self, revision: u64, token: u64) {
        self.leases.retain(|lease| lease.token != token);

        if self.has_free_permit()
            && let Some(waiter) = self.queue.pop_front()
        {
            self.grant(revision, waiter);
        }
    }

    /// Removes the queued requests for which `should_remove`, called with the holder and the
    /// revision of the request, returns `true`.
    pub(super) fn remove_queued(&mut self, should_remove: impl Fn(&LeaseHolder, u64) -> bool) {
        for Waiter { holder, request_revisions, .. } in &mut self.queue {
            request_revisions.retain(|revision| !should_remove(holder, *revision));
        }

        // A waiter keeps its place as long as one of its requests remains.
        self.queue.retain(|waiter| !waiter.request_revisions.is_empty());
    }

    fn has_free_permit(&self) -> bool {
        u32::try_from(self.leases.len()).is_ok_and(|holders| holders < self.permits)
    }

    fn is_within_permits(&self) -> bool {
        u32::try_from(self.leases.len()).is_ok_and(|holders| holders <= self.permits)
    }
}
