//! Lease table of all locks, elections and semaphores.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    DurationExt as _,
    ids::{Name, NodeId},
    lease::{LeaseHolder, LockKey, LockKind},
};
use serde::{Deserialize, Serialize};

use crate::coordination::{
    CoordinationError, CoordinationResponse, CoordinationResult, Lease, LockState, machine::room,
};

/// All held locks, with their leases and queues.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LeaseTable(BTreeMap<LockKey, LockState>);

/// Active lease, as measured by the Raft leader.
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

    pub(super) fn leases(&self) -> impl Iterator<Item = (ActiveLease, Duration)> {
        self.0.iter().flat_map(|(lock, lock_state)| {
            lock_state.leases.iter().map(|lease| {
                let Lease { token, renewed, lease, .. } = *lease;
                (ActiveLease { lock: lock.clone(), token, renewed }, lease)
            })
        })
    }

    pub(super) fn acquire(
        &mut self,
        index: u64,
        lock: LockKey,
        holder: LeaseHolder,
        lease: Duration,
        permits: u32,
        wait: bool,
    ) -> CoordinationResult {
        let (min, max) = LockState::LEASE;
        if !(min..=max).contains(&lease) {
            return Err(CoordinationError::LeaseDuration {
                min_ms: min.saturating_millis(),
                max_ms: max.saturating_millis(),
            });
        }
        let max = if lock.kind == LockKind::Semaphore { LockState::MAX_PERMITS } else { 1 };
        if !(1..=max).contains(&permits) {
            return Err(CoordinationError::Permits { lock, permits: max });
        }
        if let Some(lock_state) = self.0.get_mut(&lock) {
            if lock_state.permits != permits {
                return Err(CoordinationError::Permits { permits: lock_state.permits, lock });
            }
            return lock_state.acquire(index, &lock, holder, lease, wait);
        }
        room(self.0.len())?;
        let lock_state = self.0.entry(lock.clone()).or_insert_with(|| LockState::new(permits));
        lock_state.acquire(index, &lock, holder, lease, wait)
    }

    pub(super) fn renew(&mut self, index: u64, lock: &LockKey, token: u64) -> CoordinationResult {
        self.lease(lock, token)?;
        if let Some(lease) = self.0.get_mut(lock).and_then(|lock_state| lock_state.lease_mut(token))
        {
            lease.renewed = index;
            lease.waited.clear();
        }
        Ok(CoordinationResponse::Held { token })
    }

    pub(super) fn release(&mut self, index: u64, lock: &LockKey, token: u64) -> CoordinationResult {
        self.lease(lock, token)?;
        self.end_lease(index, lock, token);
        Ok(CoordinationResponse::Free)
    }

    /// Ends a lease, unless it was renewed after the revision `renewed`.
    pub(super) fn expire(
        &mut self,
        index: u64,
        lock: &LockKey,
        token: u64,
        renewed: u64,
    ) -> CoordinationResult {
        if self.lease(lock, token)?.renewed == renewed {
            self.end_lease(index, lock, token);
        }
        Ok(CoordinationResponse::Free)
    }

    /// Removes the request `asked` from the queue. A lease that the holder has obtained meanwhile
    /// is kept, or released if `gone`.
    pub(super) fn withdraw_request(
        &mut self,
        index: u64,
        lock: &LockKey,
        who: &LeaseHolder,
        asked: u64,
        gone: bool,
    ) -> CoordinationResponse {
        let Some(lock_state) = self.0.get_mut(lock) else { return CoordinationResponse::Free };
        lock_state.remove_queued(|waiter, since| waiter == who && since == asked);
        let Some(lease) = lock_state.leases.iter_mut().find(|lease| lease.holder == *who) else {
            return CoordinationResponse::Free;
        };
        let token = lease.token;
        if !gone {
            return CoordinationResponse::Held { token };
        }
        if lease.was_granted_for(who, asked) {
            lease.waited.retain(|waited| *waited != asked);
            if lease.waited.is_empty() {
                self.end_lease(index, lock, token);
            }
        }
        CoordinationResponse::Free
    }

    pub(super) fn remove_node(&mut self, node: NodeId, before: u64) {
        let gone = |waiter: &LeaseHolder, asked| waiter.node == node && asked <= before;
        self.0.values_mut().for_each(|lock_state| lock_state.remove_queued(gone));
    }

    /// Returns an error if `caller` is not the holder: every member can read the tokens.
    pub(super) fn is_holder(
        &self,
        node: NodeId,
        agent: Option<&Name>,
        lock: &LockKey,
        token: u64,
    ) -> Result<(), CoordinationError> {
        let holder = &self.lease(lock, token)?.holder;
        if holder.is(node, agent) {
            return Ok(());
        }
        Err(CoordinationError::NotHolder { lock: lock.clone(), holder: holder.clone() })
    }

    pub(super) fn lease(&self, lock: &LockKey, token: u64) -> Result<&Lease, CoordinationError> {
        let lease = self.0.get(lock).and_then(|lock_state| lock_state.lease(token));
        lease.ok_or_else(|| CoordinationError::Fenced { lock: lock.clone(), token })
    }

    fn end_lease(&mut self, index: u64, lock: &LockKey, token: u64) {
        if let Some(lock_state) = self.0.get_mut(lock) {
            lock_state.end_lease(index, token);
            if lock_state.leases.is_empty() {
                self.0.remove(lock);
            }
        }
    }
}
