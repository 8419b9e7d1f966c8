//! Acquires and renews this node's leases from the Raft group.
//!
//! An exclusive agent must never run on two nodes at once, so it runs only while its node holds a
//! lease. One further lease covers all names that this node has registered through Raft.
//!
//! A *claim* is one request of the node's state machine for a lease, and is identified by an
//! `Epoch`. Each claim gets a task that acquires the lease and keeps renewing it. The task reports
//! every renewal to the state machine, and also the loss of the lease.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_cluster_logic::{
    cluster_state::{ApplyError, ApplyResponse, LeaseUpdate, NameCommandError, Voters},
    coordination::{CoordinationCommand, CoordinationError, CoordinationResponse},
    name_leases,
};
use covey_node_logic::Input;
use covey_os::{
    clock::{self, Clock},
    task::TaskSet,
    timer,
};
use covey_raft::{ConsensusHandle, PROPOSE_TIMEOUT, ProposeError};
use covey_runner::Host;
use covey_types::{
    Epoch, Name, Ticket,
    lease::{LeaseHolder, LockKey, LockKind},
};
use parking_lot::Mutex;
use tokio::{
    sync::{mpsc, oneshot},
    time::Instant,
};

use super::{NodeParts, name_lease_clock::NameLeaseClock};
use crate::base::{Base, supervisor::Supervisor};

/// Starts and stops the tasks that hold this node's leases; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct LeaseTasks {
    consensus: ConsensusHandle,
    host: Host,
    name_lease: NameLeaseClock,
    /// Active claims by id. Dropping a sender tells the claim's task to release its lease.
    claims: Arc<Mutex<BTreeMap<Epoch, oneshot::Sender<()>>>>,
    supervisor: Supervisor,
    /// Owner of the tasks, which release their leases while the node stops.
    tasks: TaskSet,
}

/// Request for a lease.
#[derive(Clone, Debug)]
pub(super) struct LeaseClaim {
    pub(super) lock: LockKey,
    /// Id of this claim.
    pub(super) claim: Epoch,
    /// Duration of the lease after each grant or renewal.
    pub(super) lease: Duration,
}

/// Task that acquires and renews one lease.
struct LeaseTask {
    claim: LeaseClaim,
    consensus: ConsensusHandle,
    host: Host,
    name_lease: NameLeaseClock,
    clock: Clock,
    inputs: mpsc::Sender<Input>,
    /// End of the lease, counted from the last successful request.
    expires_at: Instant,
}

/// Interval for counting the reachable voters. The failure detector is no faster than this.
const VOTERS_INTERVAL: Duration = Duration::from_millis(100);

/// Reports the number of reachable voters to the node, until the node stops.
pub(super) async fn watch_voters(base: Base) {
    let mut reported = Voters::default();
    let mut reported_members = BTreeSet::new();

    while !base.inputs.is_closed() {
        let voters = base.consensus.group().map(|group| group.voters()).unwrap_or_default();
        if voters != reported && base.inputs.send(Input::Voters(voters)).await.is_err() {
            return;
        }
        reported = voters;

        let members = base
            .consensus
            .group()
            .map(|group| group.voting_members())
            .unwrap_or_default();
        if members != reported_members {
            reported_members.clone_from(&members);
            // A closed queue ends the loop.
            let _ = base.inputs.send(Input::VotingMembers(members)).await;
        }

        timer::pause_lazily(VOTERS_INTERVAL).await;
    }
}

impl LeaseTasks {
    pub(super) fn new(parts: &NodeParts) -> Self {
        let NodeParts { consensus, host, name_lease, supervisor, tasks, .. } = parts.clone();
        Self { consensus, host, name_lease, claims: Arc::default(), supervisor, tasks }
    }

    /// Acquires a lease, and renews it until the claim is released.
    pub(super) fn claim(&self, request: LeaseClaim, clock: Clock, inputs: &mpsc::Sender<Input>) {
        let (release_sender, release_signal) = oneshot::channel();
        self.claims.lock().insert(request.claim, release_sender);

        let claims = Arc::clone(&self.claims);
        let Self { consensus, host, name_lease, .. } = self.clone();
        let inputs = inputs.clone();
        let expires_at = Instant::now();
        let task =
            LeaseTask { claim: request, consensus, host, name_lease, clock, inputs, expires_at };

        self.tasks.spawn(self.supervisor.critical("lease", async move {
            let claim_id = task.claim.claim;
            task.run(release_signal).await;
            claims.lock().remove(&claim_id);
        }));
    }

    /// Releases a claim.
    pub(super) fn release(&self, claim: Epoch) {
        // The task observes the dropped sender.
        self.claims.lock().remove(&claim);
    }

    /// Returns `true` if the holder of a lock is an active claim of this node.
    pub(super) fn holds_claim(&self, holder: &LeaseHolder) -> bool {
        self.claims
            .lock()
            .keys()
            .any(|claim| session_name(*claim).as_ref() == Some(&holder.session))
    }

    /// Proposes a change of name holders, and reports the result to the node.
    pub(super) fn propose_name_lease(
        &self,
        ticket: Ticket,
        command: name_leases::NameLeaseCommand,
        inputs: &mpsc::Sender<Input>,
    ) {
        let consensus = self.consensus.clone();
        let inputs = inputs.clone();

        self.tasks.spawn(async move {
            let result = propose_name_command(&consensus, command).await;
            // A closed queue means that the node has stopped.
            let _ = inputs.send(Input::NameLeaseResponse { ticket, result }).await;
        });
    }
}

impl LeaseTask {
    /// Interval between renewals. Four fit into one lease, so it survives two failed renewals.
    const RENEW_INTERVAL: Duration = Duration::from_millis(1_250);
    /// Timeout of one proposal: longer than a leader election takes.
    const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(1_000);
    /// Pause after a failed attempt.
    const RETRY_DELAY: Duration = Duration::from_millis(100);
    /// Timeout for acquiring the lease. An earlier lease may still be on record after the leader
    /// has failed, and this leaves time for it to expire.
    const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(3);
    /// An exclusive agent must be dead before its lease ends. If it is still running this long
    /// before the end, a separate guard process kills it.
    const GUARD_MARGIN: Duration = Duration::from_millis(500);

    /// Acquires the lease, and renews it until it is released or lost, or the node stops.
    async fn run(mut self, mut release_signal: oneshot::Receiver<()>) {
        let Some(token) = self.acquire().await else { return };

        let mut pause = Self::RENEW_INTERVAL;
        let lock = self.claim.lock.clone();
        loop {
            tokio::select! {
                () = tokio::time::sleep(pause) => {}
                _ = &mut release_signal => return self.release_lease(lock, token).await,
                () = self.inputs.closed() => return,
            }

            let renew = CoordinationCommand::Renew { lock: lock.clone(), token };
            pause = match self.propose(renew).await {
                Ok(_) => Self::RENEW_INTERVAL,
                Err(ProposeError::Refused(_) | ProposeError::Forbidden) => {
                    tracing::warn!(%lock, "a lease is lost: its renewal was refused");
                    return self.report(LeaseUpdate::Lost { holder: None }).await;
                }
                Err(error) if self.expires_at <= Instant::now() => {
                    tracing::warn!(%lock, %error, "a lease is lost: it was not renewed in time");
                    return self.report(LeaseUpdate::Lost { holder: None }).await;
                }
                Err(_) => Self::RETRY_DELAY,
            };
        }
    }

    /// Acquires the lease and returns its fencing token; `None` if refused.
    async fn acquire(&mut self) -> Option<u64> {
        let LeaseClaim { lock, claim, lease } = self.claim.clone();
        let me = self.host.node();
        let session = session_name(claim)?;
        let is_name_lease = lock.kind == LockKind::Names;
        let command = CoordinationCommand::Acquire {
            lock,
            holder: LeaseHolder::session(me, session),
            permits: 1,
            lease,
            wait: false,
        };

        let deadline = Instant::now() + Self::ACQUIRE_TIMEOUT;
        loop {
            match self.propose(command.clone()).await {
                Ok(token) => return Some(token),
                Err(ProposeError::Refused(ApplyError::Coordination(CoordinationError::Held {
                    holder,
                    ..
                }))) => {
                    // Nobody else competes for the lease on this node's names. If it is held, the
                    // holder is an earlier claim of ours, perhaps from before a restart. That will
                    // end soon, so retry.
                    let should_retry = is_name_lease && Instant::now() < deadline;
                    if !should_retry {
                        self.report(LeaseUpdate::Lost { holder: Some(holder.node) }).await;
                        return None;
                    }
                }
                // A retry is safe, because repeating the same claim yields the same response.
                Err(ProposeError::Unknown) if Instant::now() < deadline => {}
                Err(error) => {
                    tracing::debug!(lock = %self.claim.lock, %error, "a lease was not granted");
                    self.report(LeaseUpdate::Lost { holder: None }).await;
                    return None;
                }
            }

            tokio::time::sleep(Self::RETRY_DELAY).await;
        }
    }

    /// Proposes a grant or renewal, reports the new lease to the node, and returns its token.
    async fn propose(&mut self, command: CoordinationCommand) -> Result<u64, ProposeError> {
        let lease = self.claim.lease;

        // Count the lease from before the proposal. The Raft group starts counting later, so we
        // always consider the lease expired before the group can grant it to another node. Each
        // user of the lease has its own clock: this task, the state machine, and the checks that
        // must survive sleep.
        let requested_at = Instant::now();
        let node_time = self.clock.now().at;
        let uptime_at_request = clock::uptime();

        let group = self.consensus.group().ok_or(ProposeError::NoLeader)?;
        let idempotency_key = None;
        let response = group.propose(command, idempotency_key, Self::ATTEMPT_TIMEOUT).await?;
        let ApplyResponse::Coordination(CoordinationResponse::Held { token }) = response else {
            return Err(ProposeError::Unknown);
        };

        self.expires_at = requested_at + lease;
        let LeaseClaim { lock, claim, .. } = &self.claim;
        if lock.kind == LockKind::Names {
            self.name_lease
                .extend_lease(*claim, requested_at, uptime_at_request, lease);
        } else {
            let kill_at = (uptime_at_request + lease).saturating_sub(Self::GUARD_MARGIN);
            self.host.extend_lease(&lock.name, kill_at).await;
        }

        self.report(LeaseUpdate::Granted { token, until: node_time + lease })
            .await;
        Ok(token)
    }

    /// Releases the lease after its agent or names have ended here, so that other nodes need not
    /// wait for its expiry.
    async fn release_lease(self, lock: LockKey, token: u64) {
        match lock.kind {
            LockKind::Names => self.name_lease.end(self.claim.claim),
            LockKind::Agent | LockKind::Lock | LockKind::Election | LockKind::Semaphore => {
                self.host.drop_lease(&lock.name);
            }
        }

        // Once the lease has expired, nothing is left to release.
        while Instant::now() < self.expires_at {
            let Some(group) = self.consensus.group() else { return };
            let release = CoordinationCommand::Release { lock: lock.clone(), token };
            let idempotency_key = None;
            match group.propose(release, idempotency_key, Self::ATTEMPT_TIMEOUT).await {
                Ok(_) | Err(ProposeError::Refused(_) | ProposeError::Forbidden) => return,
                Err(_) => tokio::time::sleep(Self::RETRY_DELAY).await,
            }
        }
    }

    async fn report(&self, lease_update: LeaseUpdate) {
        let LeaseClaim { lock, claim, .. } = self.claim.clone();
        // A closed queue means that the node has stopped.
        let _ = self.inputs.send(Input::Lease { lock, claim, lease_update }).await;
    }
}

/// Returns the name under which a claim holds its lease in the Raft group. Each claim has its own
/// name, so that releasing an old claim can't release the lease of a newer one.
fn session_name(claim: Epoch) -> Option<Name> {
    Name::new(&format!("claim-{}", claim.0)).ok()
}

/// Proposes a change of name holders, and retries while the outcome is unknown. All attempts use
/// the same proposal number, so the change is applied only once.
async fn propose_name_command(
    consensus: &ConsensusHandle,
    command: name_leases::NameLeaseCommand,
) -> Result<name_leases::NameLeaseResponse, NameCommandError> {
    let deadline = Instant::now() + PROPOSE_TIMEOUT;
    let mut proposal_number = None;

    loop {
        let group = consensus
            .wait_for_group()
            .await
            .map_err(|_| NameCommandError::NoLeader)?;
        let number = proposal_number.get_or_insert_with(|| group.number());
        let remaining = deadline.saturating_duration_since(Instant::now());
        let on_behalf_of = None;
        let idempotency_key = None;
        let proposal = command.clone().into();
        let result = group
            .propose_as(number, on_behalf_of, proposal, idempotency_key, remaining)
            .await;

        let error = match result {
            Ok(ApplyResponse::Names(response)) => return Ok(response),
            Err(ProposeError::Refused(ApplyError::Names(reason))) => {
                NameCommandError::Refused(reason)
            }
            Err(ProposeError::NoQuorum { have, need }) => {
                NameCommandError::NoQuorum(Voters { have, need })
            }
            Err(
                ProposeError::NoLeader | ProposeError::Forbidden | ProposeError::Stopped { .. },
            ) => NameCommandError::NoLeader,
            Ok(_)
            | Err(
                ProposeError::Unknown | ProposeError::Refused(_) | ProposeError::TooLarge { .. },
            ) => NameCommandError::Unknown,
        };

        let should_retry = error == NameCommandError::Unknown && Instant::now() < deadline;
        if !should_retry {
            return Err(error);
        }
        tokio::time::sleep(LeaseTask::RETRY_DELAY).await;
    }
}
