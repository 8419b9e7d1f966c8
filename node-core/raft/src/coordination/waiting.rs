//! Waits for coordination: in a queue, at a barrier, or for a change.
//!
//! The cluster state never blocks: it only records that a request waits. The requesting node then
//! watches its own copy of the state for the outcome. A request that is given up has to be
//! withdrawn by another proposal, because other clients would otherwise keep waiting behind it.
//!
//! The state's *revision* is the number of proposals applied so far. Fencing tokens, versions of
//! variables and rounds of barriers are all revisions.

use std::time::Duration;

use covey_cluster_logic::{
    coordination::{
        Coordination, CoordinationCommand, CoordinationResponse, LockState, VariableWrite,
    },
    request_key::IdempotencyKey,
};
use covey_types::{
    Name,
    event::{BarrierBreak, BarrierOutcome},
    lease::{LeaseHolder, LockKey},
};
use tokio::time::{Instant, timeout_at};

use super::{Freshness, Primitives};
use crate::ProposeError;

/// Request for the lease of a lock, an election or a semaphore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acquire {
    /// Lock, election or semaphore.
    pub lock: LockKey,
    /// Session that identifies the holder on this node.
    pub session: Name,
    /// Maximum number of concurrent holders.
    pub permits: u32,
    /// Duration of the lease without renewal.
    pub lease: Duration,
    /// Maximum time in the queue.
    pub wait: Duration,
    /// Idempotency key: a repeated request returns the first response.
    pub key: Option<IdempotencyKey>,
}

/// Request to wait at a barrier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Arrive {
    pub barrier: Name,
    /// Session that identifies the party on this node.
    pub session: Name,
    /// Number of parties that open the barrier.
    pub parties: u32,
    /// Time after which the barrier breaks for all parties.
    pub wait: Duration,
    /// Idempotency key: a repeated request returns the first response.
    pub key: Option<IdempotencyKey>,
}

/// Writes of a watched variable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VariableWrites {
    /// Writes after the known version, oldest first.
    pub writes: Vec<VariableWrite>,
    /// `false` if writes are missing: old ones were dropped, or the variable was removed meanwhile.
    pub is_complete: bool,
    /// Revision of the state that was read.
    pub index: u64,
}

/// Minimum interval between two checks of a waiting request. Thousands of requests may wait while
/// thousands of entries are applied per second, so checking after every entry would cost too much.
/// In return, passing a lock on may take some 10 ms.
const MIN_CHECK_INTERVAL: Duration = Duration::from_millis(5);

impl Primitives {
    /// Acquires a lease, waiting in the queue if none is free, and returns the fencing token.
    ///
    /// Dropping the future withdraws the request from the queue.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`]. If no lease is free by the timeout, the error is a refusal that names
    /// the current holder.
    pub async fn acquire(&self, request: Acquire) -> Result<u64, ProposeError> {
        let Acquire { lock, session, permits, lease, wait, key } = request;
        let deadline = Instant::now() + wait;
        let holder = self.holder(session);
        let acquire_command = |may_queue| CoordinationCommand::Acquire {
            lock: lock.clone(),
            holder: holder.clone(),
            permits,
            lease,
            wait: may_queue,
        };

        let may_queue = !wait.is_zero();
        let response = self
            .propose_with_timeout(acquire_command(may_queue), key.clone(), wait)
            .await?;
        let queued_revision = match response {
            CoordinationResponse::Held { token } => return Ok(token),
            CoordinationResponse::Queued { request_revision, .. } => request_revision,
            _ => return Err(ProposeError::Unknown),
        };

        // The lease may be granted just before a withdrawal. If the caller is gone (this future was
        // dropped), nobody would use that lease, so the withdrawal releases it too.
        let withdraw_request = |is_caller_gone| CoordinationCommand::Withdraw {
            lock: lock.clone(),
            holder: holder.clone(),
            request_revision: queued_revision,
            gone: is_caller_gone,
        };
        let is_caller_gone = true;
        let guard = WithdrawOnDrop::new(self, withdraw_request(is_caller_gone));

        let grant = self
            .wait_until(deadline, queued_revision, |state| {
                token_of(state.lock_state(&lock), &holder)
            })
            .await?;
        if let Some((token, _)) = grant {
            guard.disarm();
            return Ok(token);
        }

        // The wait has timed out. If the lease is granted before the withdrawal commits, we still
        // want it.
        let is_caller_gone = false;
        let Ok(withdrawal) = self.propose(withdraw_request(is_caller_gone), None).await else {
            return Err(ProposeError::Unknown);
        };
        guard.disarm();
        if let CoordinationResponse::Held { token } = withdrawal {
            return Ok(token);
        }

        // A last attempt without waiting either gets the lease, or fails with the name of the
        // holder.
        let may_queue = false;
        match self.propose(acquire_command(may_queue), key).await? {
            CoordinationResponse::Held { token } => Ok(token),
            _ => Err(ProposeError::Unknown),
        }
    }

    /// Waits until a barrier opens or breaks; returns the round and the outcome.
    ///
    /// Dropping the future or a timeout breaks the barrier for all parties.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`]; [`ProposeError::Unknown`] if the outcome of the round is no
    /// longer retained.
    pub async fn arrive(&self, request: Arrive) -> Result<(u64, BarrierOutcome), ProposeError> {
        let Arrive { barrier, session, parties, wait, key } = request;
        let deadline = Instant::now() + wait;
        let party = self.holder(session);

        let command =
            CoordinationCommand::Arrive { barrier: barrier.clone(), party: party.clone(), parties };
        let response = self.propose_with_timeout(command, key, wait).await?;
        let CoordinationResponse::Arrived { round, .. } = response else {
            return Err(ProposeError::Unknown);
        };

        let leave = |cause| CoordinationCommand::Leave {
            barrier: barrier.clone(),
            round,
            party: party.clone(),
            cause,
        };
        let guard = WithdrawOnDrop::new(self, leave(BarrierBreak::Left));

        let ending = self
            .wait_until(deadline, round, |state| final_outcome(state, &barrier, round))
            .await?;
        if let Some((outcome, _)) = ending {
            guard.disarm();
            return Ok((round, outcome?));
        }

        self.propose(leave(BarrierBreak::TimedOut), None).await?;
        guard.disarm();

        // Either our timeout broke the barrier, or it opened just before. Read which it was.
        let (outcome, _) = self
            .read(Freshness::Linearizable, |state| final_outcome(state, &barrier, round))
            .await?;
        match outcome {
            Some(outcome) => Ok((round, outcome?)),
            None => Err(ProposeError::Unknown),
        }
    }

    /// Waits until the lease of `lock` has a token other than `known_token`; returns the leases and
    /// the revision. After `wait`, returns the current state.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn watch_lock(
        &self,
        lock: &LockKey,
        known_token: Option<u64>,
        wait: Duration,
    ) -> Result<(Option<LockState>, u64), ProposeError> {
        let deadline = Instant::now() + wait;
        let change = self
            .wait_until(deadline, known_token.unwrap_or(0), |state| {
                let lock_state = state.lock_state(lock);
                let token = lock_state
                    .and_then(|lock_state| lock_state.leases.first())
                    .map(|lease| lease.token);
                if token == known_token {
                    None
                } else {
                    Some(lock_state.cloned())
                }
            })
            .await?;

        match change {
            Some(result) => Ok(result),
            None => self.lock_state(lock, Freshness::Stale).await,
        }
    }

    /// Waits for writes of a variable after `known_version`, which is zero if the caller knows no
    /// version; returns `None` after `wait`. If the variable does not exist, waits for its
    /// creation.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn watch_variable(
        &self,
        variable: &Name,
        known_version: u64,
        wait: Duration,
    ) -> Result<Option<VariableWrites>, ProposeError> {
        let deadline = Instant::now() + wait;
        let change = self
            .wait_until(deadline, known_version, |state| {
                let (writes, is_complete) = state.variable(variable)?.writes_since(known_version);
                if writes.is_empty() {
                    return None;
                }

                let writes: Vec<VariableWrite> = writes.into_iter().cloned().collect();
                Some((writes, is_complete))
            })
            .await?;

        let Some(((writes, is_complete), index)) = change else {
            return Ok(None);
        };
        Ok(Some(VariableWrites { writes, is_complete, index }))
    }

    /// Evaluates `probe` after each applied entry until it returns a value, and returns that value
    /// with its revision; `None` at the deadline.
    ///
    /// States before the revision `since` are ignored. The caller may have got that revision from
    /// the leader before this node has applied it, and an older state would give a wrong answer.
    async fn wait_until<T>(
        &self,
        deadline: Instant,
        since: u64,
        probe: impl Fn(&Coordination) -> Option<T>,
    ) -> Result<Option<(T, u64)>, ProposeError> {
        let group = self.wait_for_group().await?;
        let mut revision = group.revision();
        let check = || {
            let (value, read_revision) = group.read_local(|state| probe(state.coordination()));
            if read_revision < since {
                return None;
            }
            Some((value?, read_revision))
        };

        let value = loop {
            // Marked before the check, so that no change between check and wait is missed.
            revision.mark_unchanged();
            if let Some(value) = check() {
                break value;
            }

            if !matches!(timeout_at(deadline, revision.changed()).await, Ok(Ok(()))) {
                return Ok(None);
            }
            // Checking before the pause answers at once if this entry is the awaited one.
            if let Some(value) = check() {
                break value;
            }

            tokio::time::sleep_until(deadline.min(Instant::now() + MIN_CHECK_INTERVAL)).await;
        };

        group.wait_for_copy().await?;
        Ok(Some(value))
    }
}

/// Withdraws a waiting request when its future is dropped.
struct WithdrawOnDrop<'a> {
    primitives: &'a Primitives,
    /// Withdrawal to propose; `None` once disarmed.
    command: Option<CoordinationCommand>,
}

impl<'a> WithdrawOnDrop<'a> {
    /// Time for which the withdrawal is retried. The time is long, because other requests are stuck
    /// in the queue behind this one.
    const WITHDRAW_TIMEOUT: Duration = Duration::from_mins(1);
    const RETRY_PAUSE: Duration = Duration::from_millis(500);

    fn new(primitives: &'a Primitives, command: CoordinationCommand) -> Self {
        Self { primitives, command: Some(command) }
    }

    /// Cancels the withdrawal, because the request no longer waits.
    fn disarm(mut self) {
        self.command = None;
    }
}

impl Drop for WithdrawOnDrop<'_> {
    fn drop(&mut self) {
        let Some(command) = self.command.take() else { return };

        // `drop` cannot await, so a background task proposes the withdrawal.
        let primitives = self.primitives.clone();
        self.primitives.consensus.tasks.spawn(async move {
            let deadline = Instant::now() + Self::WITHDRAW_TIMEOUT;
            while let Err(error) = primitives.propose(command.clone(), None).await {
                tracing::debug!(%error, "cannot withdraw an abandoned wait");
                if matches!(error, ProposeError::Refused(_)) || Instant::now() > deadline {
                    break;
                }
                tokio::time::sleep(Self::RETRY_PAUSE).await;
            }
        });
    }
}

/// Returns the outcome of a round of a barrier; `None` while the round lasts, or if the
/// barrier is unknown. The result is an error if the outcome is no longer retained.
fn final_outcome(
    state: &Coordination,
    name: &Name,
    round: u64,
) -> Option<Result<BarrierOutcome, ProposeError>> {
    let barrier = state.barrier(name)?;
    if barrier.round == round {
        return None;
    }

    Some(barrier.outcome(round).cloned().ok_or(ProposeError::Unknown))
}

/// Returns the fencing token of `holder`, if any.
fn token_of(lock_state: Option<&LockState>, holder: &LeaseHolder) -> Option<u64> {
    lock_state?
        .leases
        .iter()
        .find(|lease| lease.holder == *holder)
        .map(|lease| lease.token)
}
