//! Keeps jobs and schedules running when a small cluster loses its only voter.
//!
//! A cluster of two has a single voter, so Raft stops when that node is lost. The voter and one
//! other member are therefore *partners* that stand in for each other. When the survivor has
//! evidence that the voter is lost, it creates an [`Overlay`]: a copy of its latest cluster state,
//! which it changes alone and saves in a journal file. Proposals and reads of tasks and schedules
//! go to the overlay, so the code that runs jobs need not know about it. The voters do not change,
//! and all other proposals keep failing.
//!
//! Once a majority is back, the survivor *merges* the overlay: it submits the overlay's changes to
//! the Raft log, and deletes the overlay.
//!
//! A *job* is a task that runs a program, and a *run* is a job that a schedule has started.

mod journal;

use std::{
    io,
    path::{Path, PathBuf},
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use covey_cluster_logic::{
    cluster_state::{ApplyResponse, ClusterState, Overlay, Proposal, ProposalEntry},
    schedules::AloneRule,
    tasks::Queue,
};
use covey_os::{
    clock,
    task::{Task, spawn_blocking},
    timer,
};
use covey_types::{ClusterId, NodeId};
use parking_lot::{Mutex, RwLock};
use tokio::{
    sync::OwnedMutexGuard,
    time::{Instant, sleep, timeout},
};

use self::journal::Journal;
use super::{PROPOSE_TIMEOUT, RaftGroup, batch::checked_size, voters::MembershipSnapshot};
use crate::{
    error::{ConsensusError, ProposeError},
    packet::{RaftRequest, RaftResponse},
};

/// Interval between two checks whether the majority is lost, or back. It is twice the interval of
/// the failure detector, so that both timers share their wake-ups.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// Time for which a damaged journal is reported.
const DAMAGE_REPORT_TIME: Duration = Duration::from_hours(24);
/// Pause after a write of the overlay to the disk has failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Evidence that the partner of this node is lost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PeerLoss {
    /// No evidence: the partner is online or may return soon, or this node is the one cut off.
    #[default]
    Unconfirmed,
    /// We did not see the partner go, but its machine refuses connections.
    Presumed,
    /// We did not see the partner go, but it has been offline too long to be on its way back.
    Lasting,
    /// We saw the partner go offline, or it announced that it would.
    Seen,
}

/// Overlay of a member, if it has one, and its journal.
#[derive(Debug, Default)]
pub(crate) struct OverlayStore {
    current: RwLock<Option<RunningOverlay>>,
    /// Locked during each change of `current`, and while the overlay is merged into the log.
    journal: Arc<tokio::sync::Mutex<Journal>>,
    task: Mutex<Option<Task>>,
    /// Set once there is evidence that the partner is lost. It stays set until the partner returns,
    /// even if the evidence lapses.
    was_alone: AtomicBool,
    /// Where and when a damaged journal was set aside.
    quarantine: Option<(PathBuf, Instant)>,
}

/// Overlay with a clock of its own, because no leader advances the Raft clock.
#[derive(Debug)]
struct RunningOverlay {
    overlay: Overlay,
    /// Clock of the overlay at `since`, in nanoseconds.
    clock: u64,
    since: Instant,
}

type LockedJournal = OwnedMutexGuard<Journal>;

impl RunningOverlay {
    fn new(overlay: Overlay) -> Self {
        Self { clock: overlay.state().clock(), overlay, since: Instant::now() }
    }

    fn clock(&self) -> u64 {
        let elapsed = u64::try_from(self.since.elapsed().as_nanos()).unwrap_or(0);
        self.clock.saturating_add(elapsed)
    }
}

impl OverlayStore {
    /// Opens the journal beside the Raft store at `store`. Recovering from a lost majority or from
    /// damage replaces that store. The journal must survive this, so it is named after the cluster
    /// and not after the store.
    pub(crate) async fn open(
        store: &Path,
        cluster: ClusterId,
        me: NodeId,
    ) -> Result<Self, ConsensusError> {
        let path = store.with_file_name(format!("{cluster}-{:.8}.overlay", me.to_string()));
        let journal_path = path.clone();
        let (journal, overlay) = run_blocking(move || Journal::open(&journal_path))
            .await
            .map_err(|source| ConsensusError::Disk { path, source })?;
        let current = RwLock::new(overlay.map(RunningOverlay::new));

        let mut quarantine = None;
        if let Some(path) = &journal.quarantine_path {
            tracing::error!(path = %path.display(), "records of jobs are damaged");
            quarantine = Some((path.clone(), Instant::now()));
        }

        Ok(Self { current, quarantine, journal: Arc::new(journal.into()), ..Self::default() })
    }

    /// Stops the overlay task and closes the journal, so that no further write reaches the file.
    pub(crate) async fn close(&self) {
        let task = self.task.lock().take();
        if let Some(task) = task {
            task.abort();
            // The task was aborted, so its result is only the cancellation.
            let _ = task.await;
        }

        self.journal.lock().await.close();
    }

    /// Reads the current overlay; `None` if there is no overlay.
    fn read<T>(&self, reader: impl FnOnce(&RunningOverlay) -> T) -> Option<T> {
        self.current.read().as_ref().map(reader)
    }

    /// Returns the overlay's clock; `None` if there is no overlay, or if the proposal is of a kind
    /// that needs a majority.
    fn clock_if_admitted(&self, proposal: &Proposal) -> Option<u64> {
        match &*self.current.read() {
            Some(running) if running.overlay.admits(proposal) => Some(running.clock()),
            _ => None,
        }
    }

    /// Writes an entry to the journal, applies it to the overlay, and returns the outcome. Returns
    /// `None` if the entry must go to the Raft log instead.
    fn apply(
        &self,
        journal: &mut Journal,
        mut entry: ProposalEntry,
    ) -> Option<Result<ApplyResponse, ProposeError>> {
        entry.clock = self.clock_if_admitted(&entry.proposal)?;
        // The entry is applied only here and never resubmitted, so it needs no id for
        // deduplication.
        entry.id = None;

        if let Err(error) = journal.append(&entry) {
            return Some(Err(ProposeError::Stopped { reason: error.to_string() }));
        }
        let outcome = self.current.write().as_mut()?.overlay.apply(entry);

        // The entry is on disk already, so a failed compaction does not fail the proposal.
        if journal.needs_compaction()
            && let Err(error) = self.read(|running| journal.replace(&running.overlay))?
        {
            tracing::warn!(%error, "journal of the overlay was not compacted");
        }

        Some(outcome.map_err(Into::into))
    }

    /// Applies `change` to `overlay`, writes the result to the journal, and only then makes it the
    /// current overlay.
    fn replace<T>(
        &self,
        journal: &mut Journal,
        mut overlay: Overlay,
        change: impl FnOnce(&mut Overlay) -> T,
    ) -> io::Result<T> {
        let result = change(&mut overlay);
        journal.replace(&overlay)?;
        *self.current.write() = Some(RunningOverlay::new(overlay));
        Ok(result)
    }
}

impl RaftGroup {
    /// Returns `true` if this node runs jobs and schedules without a majority, or has done so and
    /// has yet to merge the results into the log.
    #[must_use]
    pub fn has_overlay(&self) -> bool {
        self.overlay.current.read().is_some()
    }

    /// Returns the path to which a damaged journal of the overlay was moved within the last day.
    #[must_use]
    pub fn damaged_journal(&self) -> Option<&Path> {
        let (path, at) = self.overlay.quarantine.as_ref()?;
        if at.elapsed() < DAMAGE_REPORT_TIME {
            Some(path.as_path())
        } else {
            None
        }
    }

    /// Reads tasks and schedules from the overlay if there is one, and otherwise like
    /// [`Self::read_local`].
    pub fn read_tasks<T>(&self, reader: impl FnOnce(&ClusterState) -> T) -> T {
        match &*self.overlay.current.read() {
            Some(running) => reader(running.overlay.state()),
            None => self.state.read(reader),
        }
    }

    /// Returns the current time, in nanoseconds, for the state that [`Self::read_tasks`] reads.
    #[must_use]
    pub fn task_clock(&self) -> u64 {
        self.overlay
            .read(RunningOverlay::clock)
            .unwrap_or_else(|| self.raft_clock())
    }

    /// Returns `true` if a job must not start until a majority is back. That happens after an
    /// interrupted merge, when the job may be in the log too, and could otherwise run twice.
    #[must_use]
    pub fn withholds(&self, job: u64) -> bool {
        self.overlay
            .read(|running| running.overlay.withholds(job))
            .unwrap_or(false)
    }

    /// Returns `true` if this node may start runs of a schedule. `runs_alone_on` tells whether the
    /// schedule is allowed to run on a given node while that node has no majority.
    ///
    /// In a cluster with a single voter, another member may already have started the same run in
    /// its overlay, where we cannot see it. To avoid running it twice, we ask that member first.
    pub async fn may_start_runs(&self, runs_alone_on: impl Fn(NodeId) -> bool) -> bool {
        let membership = self.membership.borrow().clone();
        if self.has_overlay() {
            let is_alone = membership.peer_loss != PeerLoss::Unconfirmed;
            return (is_alone || self.needs_recovery()) && runs_alone_on(self.me);
        }

        let Some(pair) = membership.pair() else { return true };
        let peers: Vec<NodeId> = pair
            .into_iter()
            .filter(|peer| self.must_ask_about_overlay(&membership, *peer))
            .filter(|peer| membership.may_vote(*peer) && runs_alone_on(*peer))
            .collect();

        // Each of these members must confirm that it has no overlay; silence is not enough.
        for peer in peers {
            let expected_raft_id = None;
            let response = self.calls.request(
                peer,
                expected_raft_id,
                RaftRequest::HasOverlay,
                PROPOSE_TIMEOUT,
            );
            if !matches!(response.await, Ok(RaftResponse::HasOverlay(false))) {
                return false;
            }
        }

        true
    }

    /// Returns `true` if we have to ask `peer`, one of the two partners, whether it has an overlay.
    /// We do not ask a partner that is known to be lost, because it could never answer.
    fn must_ask_about_overlay(&self, membership: &MembershipSnapshot, peer: NodeId) -> bool {
        // A node that is not one of the partners asks whichever of them is online.
        let Some(partner) = membership.partner(self.me) else {
            return membership.alive.contains(&peer);
        };
        if peer != partner || membership.peer_loss != PeerLoss::Unconfirmed {
            return false;
        }

        // When the router fails, `peer_loss` falls back to `Unconfirmed`, because we may be the one
        // that is cut off. But if we are stationary and saw a laptop leave, it is still away.
        let has_left = membership.portable.contains(&peer)
            && !membership.portable.contains(&self.me)
            && self.is_partner_still_lost();
        !has_left
    }

    /// Returns `true` if the partner was found to be lost at some point, and has not returned.
    fn is_partner_still_lost(&self) -> bool {
        self.overlay.was_alone.load(Ordering::Relaxed) && self.is_partner_absent()
    }

    fn is_partner_absent(&self) -> bool {
        let membership = self.membership.borrow();
        membership
            .partner(self.me)
            .is_some_and(|partner| !membership.alive.contains(&partner))
    }

    /// Returns `true` if the evidence is strong enough for this node to take over from the voter.
    /// A laptop must have seen the loss itself. Otherwise it may just have been away, with a state
    /// that is weeks old.
    fn may_stand_in(&self) -> bool {
        let needs_recovery = self.needs_recovery();
        let membership = self.membership.borrow();

        match membership.peer_loss {
            PeerLoss::Seen => true,
            PeerLoss::Lasting => !membership.portable.contains(&self.me),
            // If all other members were removed, there is no partner to have evidence about. The
            // last member then takes over if no majority can ever return.
            PeerLoss::Presumed | PeerLoss::Unconfirmed => {
                let is_last_member = membership.members.keys().eq([&self.me]);
                needs_recovery && is_last_member
            }
        }
    }

    /// Returns `true` if the scheduled run `job` was assigned to this node at some moment during
    /// the call. The caller may then renew the run's lease.
    pub async fn confirms_run(&self, job: u64, queue: &Queue) -> bool {
        let is_assigned_here =
            |state: &ClusterState| state.tasks().get(job).is_some_and(|job| job.runs_on(self.me));
        let runs_alone = queue.alone_rule() == Some(AloneRule::Run);
        let overlay_verdict =
            self.overlay.read(|running| is_assigned_here(running.overlay.state()));

        // Once we know that the partner is lost, we keep the run until the partner returns. A
        // restart of the router makes the evidence lapse, and that must not stop the run.
        let stays_alone = runs_alone && self.is_partner_still_lost();
        if !stays_alone && !self.may_start_runs(|_| runs_alone).await {
            return false;
        }

        if let Some(verdict) = overlay_verdict {
            return verdict;
        }
        match self.read_linearizable(PROPOSE_TIMEOUT, is_assigned_here).await {
            Ok((verdict, _revision)) => verdict,
            Err(_) => false,
        }
    }

    /// Applies an entry to the overlay; `None` if the entry must go to the Raft log instead.
    pub(super) async fn apply_to_overlay(
        &self,
        entry: &ProposalEntry,
        limit: Duration,
    ) -> Option<Result<ApplyResponse, ProposeError>> {
        let is_work = matches!(entry.proposal, Proposal::Tasks(_) | Proposal::Schedules(_));
        if !is_work || entry.key.is_some() || !self.has_overlay() {
            return None;
        }
        if let Err(error) = checked_size(entry) {
            return Some(Err(error));
        }

        let Ok(mut journal) = timeout(limit, self.lock_journal()).await else {
            return Some(Err(ProposeError::NoLeader));
        };

        // The blocking task owns the lock, so it completes even if the caller is cancelled.
        let store = Arc::clone(&self.overlay);
        let state = self.state.clone();
        let entry = entry.clone();
        let task = spawn_blocking(move || {
            let outcome = store.apply(&mut journal, entry)?;
            state.notify_overlay();
            Some(outcome)
        });
        task.await.unwrap_or(Some(Err(ProposeError::Unknown)))
    }

    /// Starts the task that creates and merges overlays, until the group is closed.
    pub(super) fn start_overlay_task(self: &Arc<Self>) {
        let task = self
            .calls
            .tasks
            .critical("Raft overlay", run_overlay_task(Arc::downgrade(self)));
        *self.overlay.task.lock() = Some(Task::spawn(task));
    }

    async fn lock_journal(&self) -> LockedJournal {
        Arc::clone(&self.overlay.journal).lock_owned().await
    }

    /// Waits until this node has applied all committed entries; `false` if no majority confirms
    /// them in time.
    async fn catch_up_with_leader(&self) -> bool {
        self.read_linearizable(PROPOSE_TIMEOUT, |_| ()).await.is_ok()
    }

    /// Creates an overlay when the voter is lost, and merges it when a majority is back.
    async fn reconcile_overlay(&self) -> io::Result<()> {
        let loss = self.membership.borrow().peer_loss;
        // If the partner is offline but the evidence has lapsed, the flag keeps its value.
        if !self.is_partner_absent() {
            self.overlay.was_alone.store(false, Ordering::Relaxed);
        } else if loss != PeerLoss::Unconfirmed {
            self.overlay.was_alone.store(true, Ordering::Relaxed);
        }

        if self.has_overlay() {
            if self.catch_up_with_leader().await {
                self.merge_overlay_into_log().await?;
            }
        } else if self.may_stand_in() && self.voters().is_lost() {
            self.create_overlay().await?;
        }

        Ok(())
    }

    /// Creates an overlay from the latest state that this node has.
    async fn create_overlay(&self) -> io::Result<()> {
        let store = Arc::clone(&self.overlay);
        let mut journal = self.lock_journal().await;
        let (state, _) = self.latest_state();
        let overlay = Overlay::new(self.me, state);
        run_blocking(move || store.replace(&mut journal, overlay, |_| ())).await?;

        self.state.notify_overlay();
        tracing::info!("jobs and schedules continue without a majority");
        Ok(())
    }

    /// Merges the overlay into the log, and deletes it. If the majority is lost again meanwhile,
    /// the overlay stays, and a later round retries.
    async fn merge_overlay_into_log(&self) -> io::Result<()> {
        let store = Arc::clone(&self.overlay);
        let mut journal = self.lock_journal().await;
        let Some(overlay) = store.read(|running| running.overlay.clone()) else {
            return Ok(());
        };

        // `seal` turns the overlay's changes into proposals, and notes in the overlay that the log
        // may have them from now on. That note must be on disk before we send the first one, in
        // case we crash. The journal stays locked, so that the overlay cannot change meanwhile.
        let sealing = run_blocking(move || {
            let proposals = store.replace(&mut journal, overlay, Overlay::seal)?;
            Ok((proposals, journal))
        });
        let (proposals, journal) = sealing.await?;

        for proposal in proposals {
            let entry = ProposalEntry::new(self.me, clock::wall(), proposal);
            match self.submit_to_leader(entry, PROPOSE_TIMEOUT).await {
                Ok(_) => {}
                // The other node has removed the schedule, or has lowered the role of this one.
                Err(error @ (ProposeError::Refused(_) | ProposeError::Forbidden)) => {
                    tracing::warn!(%error, "the log rejected a part of the overlay");
                }
                Err(error) => {
                    tracing::debug!(%error, "retrying to enter the overlay into the log");
                    return Ok(());
                }
            }
        }

        // The local state must include all submitted proposals before reads switch back from the
        // overlay.
        if !self.catch_up_with_leader().await {
            return Ok(());
        }

        let store = Arc::clone(&self.overlay);
        run_blocking(move || {
            journal.remove()?;
            *store.current.write() = None;
            Ok(())
        })
        .await?;

        self.state.notify_overlay();
        tracing::info!("jobs and schedules were entered into the log");
        Ok(())
    }
}

/// Reconciles the overlay at intervals, until the group is dropped.
async fn run_overlay_task(group: Weak<RaftGroup>) {
    while let Some(group) = group.upgrade() {
        let result = group.reconcile_overlay().await;
        // The pauses below must not keep the group alive.
        drop(group);

        if let Err(error) = result {
            tracing::warn!(%error, "overlay cannot be written");
            sleep(RETRY_INTERVAL).await;
        }

        timer::pause_lazily(CHECK_INTERVAL).await;
    }
}

async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    spawn_blocking(work).await.map_err(io::Error::other)?
}
