//! The barrier at which the responses of an instance wait.
//!
//! Each response draws a growing number, its *ticket*. A flush or a round notes the last ticket
//! before it begins, and covers all tickets up to that one when it ends.

use std::{collections::BTreeMap, sync::Arc};

use covey_types::{Epoch, Name, agent::CommitPolicy};
use parking_lot::Mutex;
use tokio::sync::watch;

/// Why the writes of an instance are not known to be safe. They may or may not last.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommitError {
    /// The instance is gone: the client may repeat its request, which reaches the next one.
    #[error("the agent ended before its changes were safe")]
    Ended,
    /// This computer cannot vouch for its data folder, for this reason.
    #[error("the agent's changes are not safe: {0}")]
    NotFlushed(String),
}

/// State of synchronous replication for the agents of a host.
#[derive(Debug, Default)]
pub(crate) struct CommitTable(Mutex<BTreeMap<Name, AgentCommits>>);

#[derive(Debug, Default)]
struct AgentCommits {
    policy: Option<CommitPolicy>,
    /// Latest instance, if it is synchronous.
    instance: Option<(Epoch, Barrier)>,
    reception: Arc<Reception>,
}

/// Work of this node as the standby of one agent, which all tunnels of that agent share.
#[derive(Debug, Default)]
pub(crate) struct Reception {
    /// Held while a commit is stored.
    pub(super) storing: tokio::sync::Mutex<()>,
    /// Held while the objects of a commit, or of the newest snapshot, are fetched.
    pub(crate) fetching: tokio::sync::Mutex<()>,
}

/// Barrier of one instance; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Barrier {
    progress: watch::Sender<Progress>,
    /// Wakes the responses. If they watched `progress`, each new one would wake all others.
    verdicts: watch::Sender<()>,
}

#[derive(Debug, Default)]
pub(super) struct Progress {
    pub(super) policy: Option<CommitPolicy>,
    pub(super) phase: Phase,
    /// Last ticket that was drawn.
    pub(super) requested: u64,
    /// Last ticket whose round has begun.
    begun: u64,
    /// Last ticket whose flush has ended.
    pub(super) flushed: u64,
    /// Last ticket whose flush has failed, and the reason.
    pub(super) flush_failure: Option<(u64, String)>,
    /// Last ticket that a standby has acknowledged.
    pub(super) replicated: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    #[default]
    Running,
    /// The instance has ended, but its last responses may still be on their way.
    Ended,
    /// No further work is done.
    Closed,
}

impl CommitTable {
    /// Sets the policy of the running instance, and of later ones.
    pub(crate) fn set_policy(&self, name: &Name, policy: CommitPolicy) {
        let mut agents = self.0.lock();
        let agent = agents.entry(name.clone()).or_default();
        agent.policy = Some(policy);

        // An instance may have ended because another node takes over. A weaker policy would then
        // acknowledge writes that the successor lacks.
        if let Some((_, barrier)) = &agent.instance {
            barrier.update(|progress| {
                if progress.phase == Phase::Running {
                    progress.policy = Some(policy);
                }
            });
        }
    }

    /// Closes the barrier of an agent, whose next instance may replace the files of the folder.
    pub(crate) fn close(&self, name: &Name) {
        let instance = self.0.lock().get_mut(name).and_then(|agent| agent.instance.take());
        if let Some((_, barrier)) = instance {
            barrier.enter(Phase::Closed);
        }
    }

    /// Creates the barrier of a synchronous instance.
    pub(crate) fn open(&self, name: &Name, epoch: Epoch) -> Barrier {
        let mut agents = self.0.lock();
        let agent = agents.entry(name.clone()).or_default();

        let progress = Progress { policy: agent.policy, ..Progress::default() };
        let barrier =
            Barrier { progress: watch::Sender::new(progress), verdicts: watch::Sender::new(()) };
        agent.instance = Some((epoch, barrier.clone()));
        barrier
    }

    /// Records the end of an instance.
    pub(crate) fn end(&self, name: &Name, epoch: Epoch) {
        if let Some(barrier) = self.barrier(name, epoch) {
            barrier.enter(Phase::Ended);
        }
    }

    pub(crate) fn barrier(&self, name: &Name, epoch: Epoch) -> Option<Barrier> {
        let agents = self.0.lock();
        let (latest, barrier) = agents.get(name)?.instance.as_ref()?;
        (*latest == epoch).then(|| barrier.clone())
    }

    pub(crate) fn reception(&self, name: &Name) -> Arc<Reception> {
        Arc::clone(&self.0.lock().entry(name.clone()).or_default().reception)
    }
}

impl Barrier {
    /// Waits until all earlier writes are as safe as the policy demands. Cancel safe.
    ///
    /// Without a standby's acknowledgement, `is_primary` must confirm that no other node is known
    /// to have taken over.
    pub(crate) async fn pass(&self, is_primary: impl FnOnce() -> bool) -> Result<(), CommitError> {
        let mut ticket = 0;
        self.progress.send_modify(|progress| {
            progress.requested += 1;
            ticket = progress.requested;
        });

        self.verdict(ticket).await?;
        let is_replicated = self.read(|progress| progress.replicated >= ticket);
        if is_replicated || is_primary() {
            Ok(())
        } else {
            Err(CommitError::Ended)
        }
    }

    /// Returns `true` once the instance has ended.
    pub(crate) fn has_ended(&self) -> bool {
        self.read(|progress| progress.phase != Phase::Running)
    }

    /// Returns the last ticket that a round covers if it begins now, and lets its flush begin.
    pub(super) fn begin_round(&self) -> (u64, Phase) {
        self.progress
            .send_modify(|progress| progress.begun = progress.requested);
        self.read(|progress| (progress.begun, progress.phase))
    }

    pub(super) fn read<T>(&self, read: impl FnOnce(&Progress) -> T) -> T {
        read(&self.progress.borrow())
    }

    pub(super) fn update(&self, change: impl FnOnce(&mut Progress)) {
        self.progress.send_modify(change);
        self.verdicts.send_replace(());
    }

    pub(super) fn enter(&self, phase: Phase) {
        self.update(|progress| progress.phase = progress.phase.max(phase));
    }

    /// Waits until `condition` holds.
    pub(super) async fn until(&self, condition: impl Fn(&Progress) -> bool) {
        let mut changes = self.progress.subscribe();
        while !self.read(&condition) {
            // Cannot fail: `self` is a sender.
            let _ = changes.changed().await;
        }
    }

    /// Waits for the result of a ticket.
    async fn verdict(&self, ticket: u64) -> Result<(), CommitError> {
        let mut changes = self.verdicts.subscribe();
        loop {
            if let Some(verdict) = self.read(|progress| progress.verdict(ticket)) {
                return verdict;
            }
            // Cannot fail: `self` is a sender.
            let _ = changes.changed().await;
        }
    }
}

impl Progress {
    /// Returns `true` if a flush should begin. Responses that need a round share one beside it.
    pub(super) fn is_flush_due(&self) -> bool {
        let needs_round = matches!(self.policy, Some(CommitPolicy::Replicate { .. }));
        let due = if needs_round { self.begun } else { self.requested };
        due > self.flushed
    }

    /// Returns the result for a ticket; `None` while it has to wait.
    fn verdict(&self, ticket: u64) -> Option<Result<(), CommitError>> {
        if self.phase == Phase::Closed {
            return Some(Err(CommitError::Ended));
        }
        if let Some((last, reason)) = &self.flush_failure
            && ticket <= *last
        {
            return Some(Err(CommitError::NotFlushed(reason.clone())));
        }

        let safe = match self.policy? {
            CommitPolicy::Alone | CommitPolicy::CatchUp { .. } => self.flushed,
            CommitPolicy::Replicate { .. } => self.flushed.min(self.replicated),
        };
        (ticket <= safe).then_some(Ok(()))
    }
}
