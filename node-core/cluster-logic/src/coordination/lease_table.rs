//! Lease table of all locks, elections and semaphores.
//!
//! The three are one mechanism: a *lock* with a number of permits, each of which is granted as a
//! lease. The table validates requests, and passes them to the [`LockState`] concerned. It has an
//! entry only for a lock that is held: the first lease creates the entry, and the last removes it.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    DurationExt as _,
    ids::{Name, NodeId},
    lease::{LeaseHolder, LockKey, LockKind},
};
use serde::{Deserialize, Serialize};

use crate::coordination::{
    CoordinationError, CoordinationResponse, CoordinationResult, Lease, LockState,
    machine::check_capacity,
};

/// All held locks, with their leases and queues.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LeaseTable(BTreeMap<LockKey, LockState>);

/// Identifies a lease and its latest renewal. The Raft leader times each of these, and proposes the
/// lease's expiry if no further renewal arrives.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ActiveLease {
    pub lock: LockKey,
    pub token: u64,
    /// Revision of the last grant or renewal.
    pub renewed: u64,
}

impl LeaseTable {
    pub(super) fn get(&self, lock: &LockKey) -> Option<&LockState> {
        self.0.get(lock)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&LockKey, &LockState)> {
        self.0.iter()
    }

    /// Gives each lease a token above `revision`, and returns the highest one.
    ///
    /// The lock may have had later holders in a lost log, so the old token must not be renewed. The
    /// lease still keeps the waiters out, because its holder may be working until it expires.
    pub(super) fn renumber(&mut self, mut revision: u64) -> u64 {
        for lease in self.0.values_mut().flat_map(|lock_state| &mut lock_state.leases) {
            revision += 1;
            lease.token = revision;
            lease.renew(revision);
        }
        revision
    }

    /// Returns the active leases of all locks, each with its duration.
    pub(super) fn leases(&self) -> impl Iterator<Item = (ActiveLease, Duration)> {
        self.0.iter().flat_map(|(lock, lock_state)| {
            lock_state.leases.iter().map(|lease| {
                let Lease { token, renewed, lease: duration, .. } = *lease;
                (ActiveLease { lock: lock.clone(), token, renewed }, duration)
            })
        })
    }

    /// Grants `holder` a lease for the duration `lease`. If no permit is free, the request is
    /// queued if `wait` is set, and fails otherwise.
    pub(super) fn acquire(
        &mut self,
        revision: u64,
        lock: LockKey,
        holder: LeaseHolder,
        lease: Duration,
        permits: u32,
        wait: bool,
    ) -> CoordinationResult {
        let (min, max) = LockState::LEASE_BOUNDS;
        if !(min..=max).contains(&lease) {
            return Err(CoordinationError::LeaseDuration {
                min_ms: min.saturating_millis(),
                max_ms: max.saturating_millis(),
            });
        }

        let max_permits = if lock.kind == LockKind::Semaphore {
            LockState::MAX_PERMITS
        } else {
            1
        };
        if !(1..=max_permits).contains(&permits) {
            return Err(CoordinationError::Permits { lock, permits: max_permits });
        }

        // The first holder has fixed the number of permits, and later requests must agree.
        if let Some(lock_state) = self.0.get_mut(&lock) {
            if lock_state.permits != permits {
                return Err(CoordinationError::Permits { permits: lock_state.permits, lock });
            }
            return lock_state.acquire(revision, &lock, holder, lease, wait);
        }

        check_capacity(self.0.len())?;
        let lock_state = self.0.entry(lock.clone()).or_insert_with(|| LockState::new(permits));
        lock_state.acquire(revision, &lock, holder, lease, wait)
    }

    pub(super) fn renew(
        &mut self,
        revision: u64,
        lock: &LockKey,
        token: u64,
    ) -> CoordinationResult {
        let lease = self
            .0
            .get_mut(lock)
            .and_then(|lock_state| lock_state.lease_mut(token));
        let Some(lease) = lease else {
            return Err(CoordinationError::Fenced { lock: lock.clone(), token });
        };

        lease.renew(revision);
        Ok(CoordinationResponse::Held { token })
    }

    pub(super) fn release(
        &mut self,
        revision: u64,
        lock: &LockKey,
        token: u64,
    ) -> CoordinationResult {
        // Fail if the lease has already ended, so that the holder learns that it had lost the lock.
        self.lease(lock, token)?;
        self.end_lease(revision, lock, token);
        Ok(CoordinationResponse::Free)
    }

    /// Ends a lease, unless it was renewed after the revision `renewed`.
    pub(super) fn expire(
        &mut self,
        revision: u64,
        lock: &LockKey,
        token: u64,
        renewed: u64,
    ) -> CoordinationResult {
        if self.lease(lock, token)?.renewed == renewed {
            self.end_lease(revision, lock, token);
        }
        Ok(CoordinationResponse::Free)
    }

    /// Removes the request that `holder` queued at `request_revision`.
    ///
    /// The holder may have obtained the lease meanwhile, and then keeps it. If `client_gone` is
    /// set, the lease is released instead, unless it was renewed or another request shares it.
    pub(super) fn withdraw_request(
        &mut self,
        revision: u64,
        lock: &LockKey,
        holder: &LeaseHolder,
        request_revision: u64,
        client_gone: bool,
    ) -> CoordinationResponse {
        let Some(lock_state) = self.0.get_mut(lock) else {
            return CoordinationResponse::Free;
        };
        lock_state.remove_queued(|waiter, since| waiter == holder && since == request_revision);

        let Some(lease) = lock_state.leases.iter_mut().find(|lease| lease.holder == *holder) else {
            return CoordinationResponse::Free;
        };
        let token = lease.token;
        if !client_gone {
            return CoordinationResponse::Held { token };
        }

        // Several queued requests by one holder share one lease. It ends with the last of them.
        if lease.was_granted_for(holder, request_revision) {
            lease.request_revisions.retain(|other| *other != request_revision);
            if lease.request_revisions.is_empty() {
                self.end_lease(revision, lock, token);
            }
        }

        CoordinationResponse::Free
    }

    /// Removes the requests that `node` queued up to and including the revision `before`.
    pub(super) fn remove_node(&mut self, node: NodeId, before: u64) {
        for lock_state in self.0.values_mut() {
            lock_state.remove_queued(|waiter, revision| waiter.node == node && revision <= before);
        }
    }

    /// Checks that the caller (`agent`, or a user at `node`) holds the lease. Knowing the token
    /// proves nothing, because every member can read it.
    pub(super) fn check_holder(
        &self,
        node: NodeId,
        agent: Option<&Name>,
        lock: &LockKey,
        token: u64,
    ) -> Result<(), CoordinationError> {
        let holder = &self.lease(lock, token)?.holder;
        if holder.permits_caller(node, agent) {
            return Ok(());
        }
        Err(CoordinationError::NotHolder { lock: lock.clone(), holder: holder.clone() })
    }

    /// Returns the lease with this token, or the error `Fenced` if that lease is not active.
    pub(super) fn lease(&self, lock: &LockKey, token: u64) -> Result<&Lease, CoordinationError> {
        self.0
            .get(lock)
            .and_then(|lock_state| lock_state.lease(token))
            .ok_or_else(|| CoordinationError::Fenced { lock: lock.clone(), token })
    }

    fn end_lease(&mut self, revision: u64, lock: &LockKey, token: u64) {
        let Some(lock_state) = self.0.get_mut(lock) else { return };
        lock_state.end_lease(revision, token);

        // A waiter would have received the permit, so a lock without leases has no queue either.
        if lock_state.leases.is_empty() {
            self.0.remove(lock);
        }
    }
}
