//! Waits for coordination: in a queue, at a barrier, or for a change.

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
    /// Log index of the read.
    pub index: u64,
}

/// Minimum interval between two checks of a waiting request. Thousands of requests may wait while
/// thousands of entries are applied per second, and a hand-over of 10 ms is acceptable.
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
        let command = |wait| CoordinationCommand::Acquire {
            lock: lock.clone(),
            holder: holder.clone(),
            permits,
            lease,
            wait,
        };
        let response =
            self.propose_with_timeout(command(!wait.is_zero()), key.clone(), wait).await?;
        if let CoordinationResponse::Held { token } = response {
            return Ok(token);
        }
        let CoordinationResponse::Queued { request_revision: queued_revision, .. } = response
        else {
            return Err(ProposeError::Unknown);
        };
        let withdraw_request = |gone| CoordinationCommand::Withdraw {
            lock: lock.clone(),
            holder: holder.clone(),
            request_revision: queued_revision,
            gone,
        };
        let guard = WithdrawOnDrop::new(self, withdraw_request(true));
        let granted_token = |state: &Coordination| token_of(state.lock_state(&lock), &holder);
        if let Some((token, _)) = self.wait_until(deadline, queued_revision, granted_token).await? {
            guard.disarm();
            return Ok(token);
        }
        // Without a committed withdrawal the lease may still be granted.
        let Ok(withdrawal) = self.propose(withdraw_request(false), None).await else {
            return Err(ProposeError::Unknown);
        };
        guard.disarm();
        if let CoordinationResponse::Held { token } = withdrawal {
            return Ok(token);
        }
        // The wait has timed out. A last attempt without waiting either gets the lease, or fails
        // with the name of the holder.
        let response = self.propose(command(false), key).await?;
        if let CoordinationResponse::Held { token } = response {
            Ok(token)
        } else {
            Err(ProposeError::Unknown)
        }
    }

    /// Waits until a barrier opens or breaks; returns the generation and the outcome.
    ///
    /// Dropping the future or a timeout breaks the barrier for all parties.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`]; [`ProposeError::Unknown`] if the outcome of the generation is no
    /// longer retained.
    pub async fn arrive(&self, request: Arrive) -> Result<(u64, BarrierOutcome), ProposeError> {
        let Arrive { barrier, session, parties, wait, key } = request;
        let deadline = Instant::now() + wait;
        let party = self.holder(session);
        let command =
            CoordinationCommand::Arrive { barrier: barrier.clone(), party: party.clone(), parties };
        let response = self.propose_with_timeout(command, key, wait).await?;
        let CoordinationResponse::Arrived { generation, .. } = response else {
            return Err(ProposeError::Unknown);
        };
        let leave = |cause| CoordinationCommand::Leave {
            barrier: barrier.clone(),
            generation,
            party: party.clone(),
            cause,
        };
        let guard = WithdrawOnDrop::new(self, leave(BarrierBreak::Left));
        let final_outcome = |state: &Coordination| {
            let barrier = state.barrier(&barrier)?;
            let is_over = barrier.generation != generation;
            is_over.then(|| barrier.outcome(generation).cloned())
        };
        if let Some((outcome, _)) = self.wait_until(deadline, generation, &final_outcome).await? {
            guard.disarm();
            return outcome.map(|outcome| (generation, outcome)).ok_or(ProposeError::Unknown);
        }
        self.propose(leave(BarrierBreak::TimedOut), None).await?;
        guard.disarm();
        // The barrier broke by this timeout, or opened right before.
        let (outcome, _) = self.read(Freshness::Linearizable, final_outcome).await?;
        outcome.flatten().map(|outcome| (generation, outcome)).ok_or(ProposeError::Unknown)
    }

    /// Waits until the lease of `lock` has a token other than `known_token`; returns the leases and
    /// the log index. After `wait`, returns the current state.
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
        let changed_state = |state: &Coordination| {
            let lock_state = state.lock_state(lock);
            let token = lock_state
                .and_then(|lock_state| lock_state.leases.first())
                .map(|lease| lease.token);
            (token != known_token).then(|| lock_state.cloned())
        };
        match self
            .wait_until(Instant::now() + wait, known_token.unwrap_or(0), changed_state)
            .await?
        {
            Some(result) => Ok(result),
            None => self.lock_state(lock, Freshness::Stale).await,
        }
    }

    /// Waits for writes of a variable after version `known_version`, zero for none; returns `None` after
    /// `wait`. Without the variable, waits until it is created again.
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
        let new_writes = |state: &Coordination| {
            let (writes, is_complete) = state.variable(variable)?.writes_since(known_version);
            let writes: Vec<VariableWrite> = writes.into_iter().cloned().collect();
            (!writes.is_empty()).then_some((writes, is_complete))
        };
        let result = self.wait_until(Instant::now() + wait, known_version, new_writes).await?;
        Ok(result.map(|((writes, is_complete), index)| VariableWrites {
            writes,
            is_complete,
            index,
        }))
    }

    /// Evaluates `probe` after each applied entry until it returns a value, and returns that value
    /// with its revision; `None` at the deadline.
    ///
    /// States before the revision `since` are skipped: the caller has seen that revision, but this
    /// node may lag behind it.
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
            value.filter(|_| read_revision >= since).map(|value| (value, read_revision))
        };
        loop {
            // Marked before the check, so that no change between check and wait is missed.
            revision.mark_unchanged();
            if let Some(value) = check() {
                return Ok(Some(value));
            }
            if !matches!(timeout_at(deadline, revision.changed()).await, Ok(Ok(()))) {
                return Ok(None);
            }
            if let Some(value) = check() {
                return Ok(Some(value));
            }
            tokio::time::sleep_until(deadline.min(Instant::now() + MIN_CHECK_INTERVAL)).await;
        }
    }
}

/// Withdraws a waiting request when its future is dropped.
struct WithdrawOnDrop<'a> {
    primitives: &'a Primitives,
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

    /// Disarms the withdrawal.
    fn disarm(mut self) {
        self.command = None;
    }
}

impl Drop for WithdrawOnDrop<'_> {
    fn drop(&mut self) {
        if let Some(command) = self.command.take() {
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
}

/// Returns the fencing token of `holder`, if any.
fn token_of(lock_state: Option<&LockState>, holder: &LeaseHolder) -> Option<u64> {
    lock_state?.leases.iter().find(|lease| lease.holder == *holder).map(|lease| lease.token)
}
