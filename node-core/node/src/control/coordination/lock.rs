//! Commands about locks, elections and semaphores.
//!
//! All three grant *leases*, which expire unless their holder renews them. Each grant comes with a
//! fencing token, by which later commands refer to the lease.

use std::time::Duration;

use covey_cluster_logic::coordination::{CoordinationCommand, LockView};
use covey_raft::Acquire;
use covey_types::{
    Name,
    lease::{LockKey, LockKind},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{NO_IDEMPOTENCY_KEY, check_wait, key, propose, session};
use crate::control::{ApiResult, Control, caller::Caller};

/// Acquires a lock, an election or a permit of a semaphore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct AcquireLease {
    /// Lock, election or semaphore.
    pub lock: LockKey,
    /// Maximum number of concurrent holders; default 1. Only a semaphore may have more, and all of
    /// its clients must pass the same number.
    pub permits: Option<u32>,
    /// Session that identifies the holder on this node, or within the calling agent. A repeated
    /// request of one session is granted once. Default: a new session, or on an agent's standard
    /// output the agent as a whole.
    pub session: Option<Name>,
    /// Duration of the lease without renewal, in milliseconds, from 1,000 to 43,200,000; default
    /// `locks.lease`.
    pub lease_ms: Option<u64>,
    /// Maximum time in the queue, in milliseconds: default 0, at most 3,600,000.
    pub wait_ms: Option<u64>,
    /// Idempotency key: a repeated request returns the first response. Requires `session`.
    pub key: Option<String>,
}

/// Acquired lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct LeaseHeld {
    /// Fencing token, which increases with every grant. For an election, this is the term.
    pub token: u64,
}

/// Renews a lease. Only its holder may do so.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RenewLease {
    /// Lock, election or semaphore.
    pub lock: LockKey,
    /// Fencing token with which the lease was granted.
    pub token: u64,
}

/// Revokes a lease; the next client in the queue acquires it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RevokeLease {
    /// Lock, election or semaphore.
    pub lock: LockKey,
    /// Fencing token of the lease to revoke; later leases are unaffected.
    pub token: u64,
}

/// Releases a lease. Only its holder may do so.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReleaseLease {
    /// Lock, election or semaphore.
    pub lock: LockKey,
    /// Fencing token with which the lease was granted.
    pub token: u64,
    /// Idempotency key: a repeated request returns the first response.
    #[ts(optional)]
    pub key: Option<String>,
}

/// Waits for a change of the holder, such as a new leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct WatchLease {
    /// Lock, election or semaphore.
    pub lock: LockKey,
    /// Fencing token of the lease that the client last saw; omitted if it saw no holder.
    pub known: Option<u64>,
    /// Time to wait for a change, in milliseconds: default 0, at most 3,600,000.
    pub wait_ms: Option<u64>,
}

/// State of a lock, an election or a semaphore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct LockRead {
    /// Holders and queue; `None` if there is no holder.
    pub found: Option<LockView>,
    /// Log index of the read.
    pub index: u64,
}

pub(crate) async fn acquire(caller: &Caller, request: AcquireLease) -> ApiResult<LeaseHeld> {
    let acquire = Acquire {
        lock: request.lock,
        session: session(caller.holder_name(request.session), request.key.as_ref())?,
        permits: request.permits.unwrap_or(1),
        lease: request
            .lease_ms
            .map_or(caller.settings.values().lock_lease, Duration::from_millis),
        wait: check_wait(request.wait_ms)?,
        key: key(request.key)?,
    };

    // A candidate waits in the background, perhaps for hours, and delays none of its callers.
    let is_election = acquire.lock.kind == LockKind::Election;
    let _waiting = if is_election { None } else { caller.begin_wait() };

    let token = caller.primitives.consensus.acquire(acquire).await?;
    Ok(LeaseHeld { token })
}

pub(crate) async fn renew(caller: &Caller, request: RenewLease) -> ApiResult<()> {
    let RenewLease { lock, token } = request;
    propose(caller, CoordinationCommand::Renew { lock, token }, NO_IDEMPOTENCY_KEY).await?;
    Ok(())
}

pub(crate) async fn release(caller: &Caller, request: ReleaseLease) -> ApiResult<()> {
    let ReleaseLease { lock, token, key } = request;
    let _waiting = caller.begin_wait();
    propose(caller, CoordinationCommand::Release { lock, token }, key).await?;
    Ok(())
}

pub(crate) async fn revoke(control: &Control, request: RevokeLease) -> ApiResult<()> {
    let RevokeLease { lock, token } = request;
    let command = CoordinationCommand::Revoke { lock, token };
    propose(&control.caller, command, NO_IDEMPOTENCY_KEY).await?;
    Ok(())
}

pub(crate) async fn watch_lease(caller: &Caller, request: WatchLease) -> ApiResult<LockRead> {
    let WatchLease { lock, known: known_token, wait_ms } = request;
    let wait = check_wait(wait_ms)?;

    let (state, index) = caller
        .primitives
        .consensus
        .watch_lock(&lock, known_token, wait)
        .await?;
    let found = state.map(|state| LockView::new(&lock, &state));
    Ok(LockRead { found, index })
}
