//! The loops that do what the policy demands for the responses at a barrier.
//!
//! Flushes and rounds run side by side, so that a long transfer delays no response that needs only
//! a flush.

use std::{io, time::Duration};

use covey_types::{
    NodeId,
    agent::{CommitPolicy, DataOutcome, Version},
};
use futures::future::BoxFuture;
use tokio::time::{Instant, sleep, timeout};

use super::barrier::{Barrier, Phase};

/// Duration of a round after which a standby counts as close behind. The first responses under
/// `Replicate` wait about as long.
const SHORT_ROUND: Duration = Duration::from_secs(1);
/// Rounds of a catch-up. A standby that has not come closer by then never will.
const MAX_CATCH_UP_ROUNDS: u32 = 3;
/// Pause after the first failed round. It doubles up to [`MAX_RETRY_PAUSE`].
const MIN_RETRY_PAUSE: Duration = Duration::from_millis(20);
const MAX_RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Time for which rounds must keep failing to count as a stall; enough to replace a connection.
const FAILURE_TIMEOUT: Duration = Duration::from_secs(2);
/// Longest wait for the clients of a round to write again, however long that round took.
const MAX_GROUP_DELAY: Duration = Duration::from_millis(50);

/// Steps of a round.
pub(super) trait Replication: Send {
    type Commit: Send;

    /// Takes a commit, and makes it durable on this node. Not cancel safe.
    fn record(&mut self) -> BoxFuture<'_, io::Result<Self::Commit>>;

    /// Returns the version of a commit once `standby` has acknowledged it. Fails with `TimedOut`
    /// if the standby makes no progress. Cancel safe.
    fn push(&mut self, standby: NodeId, commit: Self::Commit)
    -> BoxFuture<'_, io::Result<Version>>;

    /// Prepares for another policy, under which no earlier acknowledgement counts.
    fn begin(&mut self, standby: Option<NodeId>);

    fn report(&mut self, outcome: DataOutcome) -> BoxFuture<'_, ()>;
}

/// Flushes the folder for the responses that wait, until the barrier is closed.
pub(super) async fn flush_on_demand<F>(barrier: &Barrier, flush: impl Fn() -> F)
where
    F: Future<Output = io::Result<()>>,
{
    loop {
        barrier
            .until(|now| now.is_flush_due() || now.phase == Phase::Closed)
            .await;
        let (ticket, phase) = barrier.read(|now| (now.requested, now.phase));
        if phase == Phase::Closed {
            return;
        }

        let result = flush().await;
        if let Err(error) = &result {
            tracing::warn!(%error, "cannot flush the data folder to the disk");
        }

        barrier.update(|progress| {
            progress.flushed = ticket;
            // The system reports a failed write only once, and it may belong to a later ticket.
            if let Err(error) = result {
                progress.flush_failure = Some((progress.requested, error.to_string()));
            }
        });
    }
}

/// Makes the rounds that the latest policy demands, until the barrier is closed.
pub(super) async fn follow_policy(barrier: &Barrier, steps: &mut impl Replication) {
    while barrier.read(|now| now.phase) != Phase::Closed {
        let policy = barrier.read(|now| now.policy);
        match policy {
            None | Some(CommitPolicy::Alone) => steps.begin(None),
            Some(CommitPolicy::CatchUp { standby, attempt }) => {
                steps.begin(Some(standby));
                Rounds { barrier, policy, standby, attempt }.catch_up(steps).await;
            }
            Some(CommitPolicy::Replicate { standby, attempt }) => {
                steps.begin(Some(standby));
                Rounds { barrier, policy, standby, attempt }.replicate(steps).await;
                continue;
            }
        }
        superseded(barrier, policy).await;
    }
}

/// Waits until `policy` no longer applies.
async fn superseded(barrier: &Barrier, policy: Option<CommitPolicy>) {
    barrier
        .until(move |now| now.policy != policy || now.phase == Phase::Closed)
        .await;
}

/// Rounds under one policy. The methods return `None` once it no longer applies.
struct Rounds<'a> {
    barrier: &'a Barrier,
    policy: Option<CommitPolicy>,
    standby: NodeId,
    attempt: u64,
}

impl Rounds<'_> {
    async fn catch_up(&self, steps: &mut impl Replication) -> Option<()> {
        for _ in 0..MAX_CATCH_UP_ROUNDS {
            let start = Instant::now();
            self.round(steps).await?;
            if start.elapsed() <= SHORT_ROUND {
                break;
            }
        }

        steps.report(DataOutcome::CaughtUp { attempt: self.attempt }).await;
        Some(())
    }

    async fn replicate(&self, steps: &mut impl Replication) -> Option<()> {
        let version = self.round(steps).await?;
        steps
            .report(DataOutcome::InSync { attempt: self.attempt, version })
            .await;

        loop {
            let demand = self.barrier.until(|now| now.requested > now.replicated);
            self.unless_superseded(demand).await?;

            let start = Instant::now();
            let earlier = self.barrier.read(|now| now.replicated);
            self.round(steps).await?;

            // The released clients are likely to write again at once. Without a wait, they would
            // just miss the next round, and two groups would take turns. A single client loses no
            // time, because its own response ends the wait.
            let expected = self.barrier.read(|now| now.requested + (now.replicated - earlier));
            let group = self.barrier.until(move |now| now.requested >= expected);
            let delay = MAX_GROUP_DELAY.min(start.elapsed());
            let _ = self.unless_superseded(timeout(delay, group)).await?;
        }
    }

    /// Repeats a round until it succeeds, and returns the version that the standby has.
    async fn round(&self, steps: &mut impl Replication) -> Option<Version> {
        let mut pause = MIN_RETRY_PAUSE;
        let mut first_failure = None;
        let mut is_reported = false;

        loop {
            let (ticket, phase) = self.barrier.begin_round();
            let recorded = steps.record().await;
            let result = match recorded {
                Ok(commit) => self.unless_superseded(steps.push(self.standby, commit)).await?,
                Err(error) => Err(error),
            };
            let error = match result {
                Ok(version) => {
                    self.barrier.update(|progress| progress.replicated = ticket);
                    return Some(version);
                }
                Err(error) => error,
            };
            tracing::warn!(%error, "commit has not reached the standby");

            // The last snapshot of an instance gets one attempt.
            if phase != Phase::Running {
                self.barrier.enter(Phase::Closed);
                return None;
            }

            let is_stalled = error.kind() == io::ErrorKind::TimedOut
                || first_failure.get_or_insert_with(Instant::now).elapsed() >= FAILURE_TIMEOUT;
            if is_stalled && !is_reported {
                is_reported = true;
                let reason = error.to_string();
                steps
                    .report(DataOutcome::CommitStalled { attempt: self.attempt, reason })
                    .await;
            }

            self.unless_superseded(sleep(pause)).await?;
            pause = MAX_RETRY_PAUSE.min(pause * 2);
        }
    }

    async fn unless_superseded<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = superseded(self.barrier, self.policy) => None,
            result = work => Some(result),
        }
    }
}
