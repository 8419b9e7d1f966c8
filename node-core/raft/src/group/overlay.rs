//! Jobs and schedules on the survivor of two nodes, without a majority.
//!
//! A small cluster has a single voter, and one other member is that voter's *partner*. When the
//! partner has evidence that the voter is lost, it creates an [`Overlay`]: a copy of its latest
//! cluster state, which it changes alone and keeps in a journal file. Proposals and reads of tasks
//! and schedules go to the overlay, so the code that schedules and runs jobs continues unchanged.
//!
//! Once a majority is back, the member *enters* the overlay: it submits the overlay's changes to
//! the log, and deletes the overlay. The voters never change, and all other proposals fail as
//! before.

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
use covey_os::{clock, task::Task, timer};
use covey_types::{ClusterId, NodeId};
use parking_lot::{Mutex, RwLock};
use tokio::{
    sync::OwnedMutexGuard,
    task::spawn_blocking,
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
    /// The member is present, or may return soon, or this node is the one that is cut off.
    #[default]
    Unconfirmed,
    /// The loss was not observed, but the member's machine refuses connections.
    Presumed,
    /// The loss was not observed, but the member has been absent for longer than a return takes.
    Lasting,
    /// This node observed the loss, or the member announced it.
    Seen,
}

/// Overlay of a member, if it has one, and its journal.
#[derive(Debug, Default)]
pub(crate) struct OverlayStore {
    current: RwLock<Option<RunningOverlay>>,
    /// Locked during each change of `current`, and while the overlay is entered into the log.
    journal: Arc<tokio::sync::Mutex<Journal>>,
    task: Mutex<Option<Task>>,
    /// Set from the evidence of a loss until the return of the other member.
    was_alone: AtomicBool,
    /// Path and time of the quarantine of a damaged journal.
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
    /// Opens the journal beside the Raft store `store`. The journal is named after the cluster, not
    /// the generation, so it outlasts a forced recovery and the quarantine of the store.
    pub(crate) async fn open(
        store: &Path,
        cluster: ClusterId,
        me: NodeId,
    ) -> Result<Self, ConsensusError> {
        let path = store.with_file_name(format!("{cluster}-{:.8}.overlay", me.to_string()));
        let journal_path = path.clone();
        let (journal, overlay) = run_blocking(move || Journal::open(&journal_path))
            .await
            .map_err(|error| ConsensusError::Disk { path, source: error.into() })?;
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

    /// Returns the clock of the overlay; `None` unless an overlay admits the proposal.
    fn clock_if_admitted(&self, proposal: &Proposal) -> Option<u64> {
        match &*self.current.read() {
            Some(running) if running.overlay.admits(proposal) => Some(running.clock()),
            _ => None,
        }
    }

    /// Stores an entry, and applies it; `None` unless an overlay admits the entry.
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
    /// Returns `true` if this node runs jobs and schedules outside the log, or has not entered them
    /// into the log yet.
    #[must_use]
    pub fn has_overlay(&self) -> bool {
        self.overlay.current.read().is_some()
    }

    /// Returns the path to which a damaged journal of the overlay was moved within the last day.
    #[must_use]
    pub fn damaged_journal(&self) -> Option<&Path> {
        let (path, at) = self.overlay.quarantine.as_ref()?;
        if at.elapsed() < DAMAGE_REPORT_TIME { Some(path.as_path()) } else { None }
    }

    /// Reads tasks and schedules from the overlay if there is one, and otherwise like
    /// [`Self::read_local`].
    pub fn read_tasks<T>(&self, reader: impl FnOnce(&ClusterState) -> T) -> T {
        match &*self.overlay.current.read() {
            Some(running) => reader(running.overlay.state()),
            None => self.state.read(reader),
        }
    }

    /// Returns the clock of [`Self::read_tasks`] in nanoseconds.
    #[must_use]
    pub fn task_clock(&self) -> u64 {
        self.overlay.read(RunningOverlay::clock).unwrap_or_else(|| self.raft_clock())
    }

    /// Returns `true` if the program of a job must not begin before a majority is back.
    #[must_use]
    pub fn withholds(&self, job: u64) -> bool {
        self.overlay.read(|running| running.overlay.withholds(job)).unwrap_or(false)
    }

    /// Returns `true` if this node may start runs of a schedule. `runs_alone_on` states whether the
    /// schedule runs on a given node without a majority.
    ///
    /// With a single voter, this needs evidence that no other member starts runs in an overlay, or
    /// has started some that are not in the log.
    pub async fn may_start_runs(&self, runs_alone_on: impl Fn(NodeId) -> bool) -> bool {
        let membership = self.membership.borrow().clone();
        if self.has_overlay() {
            let is_alone = membership.peer_loss != PeerLoss::Unconfirmed;
            return (is_alone || self.needs_recovery()) && runs_alone_on(self.me);
        }

        let Some(pair) = membership.pair() else { return true };
        let peers: Vec<NodeId> = pair
            .into_iter()
            .filter(|peer| self.may_have_overlay(&membership, *peer))
            .filter(|peer| membership.may_vote(*peer) && runs_alone_on(*peer))
            .collect();

        // Each of these members must confirm that it has no overlay; silence is not enough.
        for peer in peers {
            let response = self.calls.request(peer, None, RaftRequest::HasOverlay, PROPOSE_TIMEOUT);
            if !matches!(response.await, Ok(RaftResponse::HasOverlay(false))) {
                return false;
            }
        }

        true
    }

    /// Returns `true` if `peer`, one of the two members that stand in for each other, has to be
    /// asked whether it has an overlay.
    fn may_have_overlay(&self, membership: &MembershipSnapshot, peer: NodeId) -> bool {
        let Some(partner) = membership.partner(self.me) else {
            return membership.alive.contains(&peer);
        };
        if peer != partner || membership.peer_loss != PeerLoss::Unconfirmed {
            return false;
        }

        // A failure of the router voids the evidence of a loss, but a laptop that was seen to leave
        // is still away.
        let has_left = membership.portable.contains(&peer)
            && !membership.portable.contains(&self.me)
            && self.stays_alone();
        !has_left
    }

    /// Returns `true` from the evidence of the partner's loss until its return.
    fn stays_alone(&self) -> bool {
        self.overlay.was_alone.load(Ordering::Relaxed) && self.is_partner_absent()
    }

    fn is_partner_absent(&self) -> bool {
        let membership = self.membership.borrow();
        membership.partner(self.me).is_some_and(|partner| !membership.alive.contains(&partner))
    }

    /// Returns `true` if this node has the evidence to continue in place of the voter. A laptop
    /// must have observed the loss, because its state may be weeks old.
    fn may_stand_in(&self) -> bool {
        let needs_recovery = self.needs_recovery();
        let membership = self.membership.borrow();

        match membership.peer_loss {
            PeerLoss::Seen => true,
            PeerLoss::Lasting => !membership.portable.contains(&self.me),
            // The last member has no partner, and so no evidence.
            PeerLoss::Presumed | PeerLoss::Unconfirmed => {
                let is_last_member = membership.members.keys().eq([&self.me]);
                needs_recovery && is_last_member
            }
        }
    }

    /// Returns `true` if the scheduled run `job` was assigned to this node at some moment during
    /// the call. A `true` result renews the run's lease.
    pub async fn confirms_run(&self, job: u64, queue: &Queue) -> bool {
        let is_assigned_here =
            |state: &ClusterState| state.tasks().get(job).is_some_and(|job| job.runs_on(self.me));
        let runs_alone = queue.alone_rule() == Some(AloneRule::Run);
        let overlay_verdict =
            self.overlay.read(|running| is_assigned_here(running.overlay.state()));

        // Once the other member's loss was evident, this node keeps the run until that member
        // returns, even if the evidence lapses, for example because the router restarts.
        let stays_alone = runs_alone && self.stays_alone();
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

    /// Starts the task that creates and enters overlays, until the group is closed.
    pub(super) fn start_overlay_task(self: &Arc<Self>) {
        let task =
            self.calls.tasks.critical("Raft overlay", run_overlay_task(Arc::downgrade(self)));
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

    /// Creates an overlay after the loss of the voter, and enters it after the voter's return.
    async fn reconcile_overlay(&self) -> io::Result<()> {
        let loss = self.membership.borrow().peer_loss;
        // The flag keeps its value while the partner is absent without evidence of its loss.
        if !self.is_partner_absent() {
            self.overlay.was_alone.store(false, Ordering::Relaxed);
        } else if loss != PeerLoss::Unconfirmed {
            self.overlay.was_alone.store(true, Ordering::Relaxed);
        }

        if self.has_overlay() {
            if self.catch_up_with_leader().await {
                self.enter_overlay().await?;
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

    /// Enters the overlay into the log and deletes it; it stays if the majority is lost meanwhile.
    async fn enter_overlay(&self) -> io::Result<()> {
        let store = Arc::clone(&self.overlay);
        let mut journal = self.lock_journal().await;
        let Some(overlay) = store.read(|running| running.overlay.clone()) else { return Ok(()) };

        // Sealing records that the log may apply the proposals from now on, so it must be on disk
        // before the first proposal is sent. The journal stays locked until the end.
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

        timer::pause(CHECK_INTERVAL).await;
    }
}

async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    spawn_blocking(work).await.map_err(io::Error::other)?
}
