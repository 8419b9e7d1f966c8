//! Runner of one map, a batch with one job for each input.
//!
//! The runner requests jobs from the map's *owner*, submits them to the cluster, and reports back
//! when they end. The owner is either a connected `covey map`, or this node itself (`recorded`).
//! Both refer to a job by its *index* in the map, while the cluster gives each submitted job a
//! *number*.
//!
//! The runner requests a job only when there is room for it. The files of a map therefore need not
//! fit into the content store at once, and memory does not grow with the number of inputs.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    mem,
    ops::Range,
    time::Duration,
};

use covey_cluster_logic::{
    cluster_state::{ApplyError, ApplyResponse, ClusterState, StatePart},
    tasks::{JobView, MapPosition, NewTask, Task, TaskCommand, TaskError, Tasks},
};
use covey_raft::{PROPOSE_TIMEOUT, ProposeError, RaftGroup};
use covey_types::Name;
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep_until},
};

use super::{MapItemView, Maps};

/// Default limit on the open jobs of a map. It is a tenth of the cluster's limit, and more than the
/// CPUs of a hundred computers.
const DEFAULT_MAX_OPEN: u16 = 2_000;
/// Time that the runner waits after starting a round before it reacts to changed tasks again. Tasks
/// may change thousands of times a second.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// Pause after a failed proposal.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Size in bytes after which no more jobs are added to a submission. The job that crosses this
/// limit must still fit into the Raft log entry.
const SUBMISSION_SIZE: usize = 24 << 10;
/// Size in bytes that a job adds to a submission besides [`NewTask::size`].
const JOB_OVERHEAD: usize = 128;
/// Number of queued events at which the runner waits for a slow owner; enough for a few rounds.
const EVENT_QUEUE_CAPACITY: usize = 16;

/// Parameters of a [`MapRunner`].
#[derive(Debug)]
pub(crate) struct MapOptions {
    pub(crate) name: Option<Name>,
    /// Number of all jobs.
    pub(crate) size: usize,
    /// Maximum number of jobs that are requested, queued or running.
    pub(crate) max_open: Option<u16>,
    /// `true` to skip a job if an identical one has already succeeded in a map with this `name`.
    pub(crate) reuses_jobs: bool,
}

/// Report of a runner to the owner of its map. An *index* is the position of a job in the map.
#[derive(Debug)]
pub(crate) enum MapEvent {
    /// There is room for the jobs with these indexes; see [`JobSupply::send`].
    Wanted(Vec<usize>),
    /// The cluster has accepted new jobs under these numbers.
    Submitted(Vec<u64>),
    Ended(Vec<EndedJob>),
    /// The cluster has refused these jobs, and the runner has dropped them.
    Refused {
        indexes: Vec<usize>,
        error: ProposeError,
    },
    /// The cluster accepts no jobs at present; the runner tries again.
    Delayed(ProposeError),
    /// The map was cancelled. The ends of its open jobs follow.
    Cancelled,
}

/// Job of a map that has ended.
#[derive(Debug)]
pub(crate) struct EndedJob {
    pub(crate) index: usize,
    pub(crate) view: JobView,
    /// Outcome, without a label.
    pub(super) outcome: MapItemView,
}

/// Index of a requested job, with the job itself, or `None` if the owner skips that index.
type SuppliedJob = (usize, Option<NewTask>);

/// The owner's ends of the channels to a runner.
pub(crate) struct MapChannels {
    pub(crate) supply: JobSupply,
    pub(crate) events: mpsc::Receiver<MapEvent>,
}

/// Sender of the jobs that a runner has requested. Dropping it cancels the map.
#[derive(Debug)]
pub(crate) struct JobSupply(mpsc::Sender<SuppliedJob>);

/// Runner of a map of this node.
///
/// Each unfinished index is in exactly one of the collections below. Normally it moves from
/// `unrequested` through `requested` and `ready` to `open`. When we do not know whether the cluster
/// has its job, it is `unconfirmed`; a lookup then moves it to `open`, or to `missing`, from where
/// it is requested again.
#[derive(Debug)]
pub(crate) struct MapRunner {
    maps: Maps,
    id: u64,
    options: MapOptions,
    /// Jobs from the owner. The capacity of this channel is also the limit on active jobs.
    supply: mpsc::Receiver<SuppliedJob>,
    events: mpsc::Sender<MapEvent>,
    cancellation: watch::Receiver<bool>,
    is_cancelled: bool,
    /// Indexes that were never requested.
    unrequested: Range<usize>,
    /// Indexes that the cluster turned out to have no job for.
    missing: BTreeSet<usize>,
    /// Indexes whose jobs the owner prepares.
    requested: BTreeSet<usize>,
    /// Jobs that wait for their submission.
    ready: VecDeque<(usize, NewTask)>,
    /// Indexes that may have a job: after a restart, or a proposal with an unknown outcome.
    unconfirmed: BTreeSet<usize>,
    /// Numbers of the queued and running jobs, by index.
    open: BTreeMap<usize, u64>,
    /// Lowest number that a job of this run can have.
    first_job: u64,
    /// Time before which nothing is proposed, after a failure.
    retry_at: Option<Instant>,
}

impl JobSupply {
    /// Passes a requested job to the runner; `None` skips its index.
    pub(crate) fn send(&self, index: usize, job: Option<NewTask>) {
        // The channel has room for every requested job. Sending can fail only if the owner sends
        // jobs that were not requested, or if the runner has ended.
        let _ = self.0.try_send((index, job));
    }
}

impl EndedJob {
    fn read(state: &ClusterState, index: usize, job: u64) -> Option<Self> {
        let view = state.tasks().job(job, state.clock())?;
        let no_label = String::new();
        let outcome = MapItemView::of_job(no_label, job, state.tasks().get(job)?);
        Some(Self { index, view, outcome })
    }
}

impl MapRunner {
    /// Creates the runner of a new map, and the owner's ends of its channels.
    pub(super) fn new(maps: &Maps, id: u64, options: MapOptions) -> (Self, MapChannels) {
        let max_open = options.max_open.unwrap_or(DEFAULT_MAX_OPEN).max(1);
        let (job_sender, supply) = mpsc::channel(max_open.into());
        let (events, event_receiver) = mpsc::channel(EVENT_QUEUE_CAPACITY);

        let runner = Self {
            maps: maps.clone(),
            id,
            supply,
            events,
            cancellation: maps.watch_cancellation(id),
            is_cancelled: false,
            unrequested: 0..options.size,
            missing: BTreeSet::new(),
            requested: BTreeSet::new(),
            ready: VecDeque::new(),
            unconfirmed: BTreeSet::new(),
            open: BTreeMap::new(),
            first_job: 0,
            retry_at: None,
            options,
        };
        (runner, MapChannels { supply: JobSupply(job_sender), events: event_receiver })
    }

    /// Makes the runner continue a map in which only `indexes` are unfinished. If the cluster
    /// already has a job for one of them, numbered `first_job` or higher, the runner adopts that
    /// job instead of submitting it again.
    pub(super) fn continuing(self, indexes: BTreeSet<usize>, first_job: u64) -> Self {
        Self { unrequested: Range::default(), unconfirmed: indexes, first_job, ..self }
    }

    /// Runs until all jobs have ended. Dropping the future leaves the open jobs running.
    pub(crate) async fn run(mut self) {
        let mut group_changes = self.maps.consensus.subscribe();
        loop {
            // Subscribing before the round ensures that no change is missed.
            let group = self.maps.consensus.group();
            let task_changes = group.as_ref().map(|group| group.follow(StatePart::Tasks));
            let next_check = Instant::now() + CHECK_INTERVAL;
            // End the pause after a failed proposal, if its time is up.
            self.retry_at.take_if(|at| *at <= Instant::now());

            match group {
                Some(group) => self.round(&group).await,
                None => self.check_cancellation().await,
            }

            let is_finished =
                self.active_count() == 0 && self.missing.is_empty() && self.unrequested.is_empty();
            if is_finished {
                return;
            }

            let tasks_changed = async {
                sleep_until(next_check).await;
                task_changes?.changed().await.ok()
            };
            let retry_at = self.retry_at.unwrap_or(next_check);
            tokio::select! {
                job = self.supply.recv(), if !self.is_cancelled => {
                    if let Some((index, job)) = job {
                        self.accept(index, job);
                    }
                }
                Some(()) = tasks_changed => {}
                Ok(()) = self.cancellation.changed() => {}
                () = sleep_until(retry_at), if self.retry_at.is_some() => {}
                changed = group_changes.changed() => if changed.is_err() {
                    return;
                },
            }
        }
    }

    /// Reports the jobs that have ended, submits the ready jobs, and requests new jobs.
    async fn round(&mut self, group: &RaftGroup) {
        while let Ok((index, job)) = self.supply.try_recv() {
            self.accept(index, job);
        }

        // Report a cancellation before the ended jobs. Otherwise the owner would mistake the
        // cancelled jobs for failures.
        let ended_jobs = self.take_ended_jobs(group);
        self.check_cancellation().await;
        self.report_ends(ended_jobs).await;

        if self.retry_at.is_none()
            && let Err(error) = self.propose(group).await
        {
            tracing::debug!(%error, map = self.id, "jobs of a map are delayed");
            self.retry_at = Some(Instant::now() + RETRY_INTERVAL);
            // A full queue and an unknown outcome are retried without telling the owner.
            if error != ProposeError::Unknown && !is_queue_full(&error) {
                self.report(MapEvent::Delayed(error)).await;
            }
        }

        self.request_jobs().await;
    }

    /// Returns the number of jobs that count towards [`MapOptions::max_open`].
    fn active_count(&self) -> usize {
        self.requested.len() + self.ready.len() + self.unconfirmed.len() + self.open.len()
    }

    /// Asks the owner for as many jobs as there is room for.
    async fn request_jobs(&mut self) {
        let mut indexes = Vec::new();
        while self.active_count() < self.supply.max_capacity()
            && let Some(index) = self.missing.pop_first().or_else(|| self.unrequested.next())
        {
            self.requested.insert(index);
            indexes.push(index);
        }

        if !indexes.is_empty() {
            self.report(MapEvent::Wanted(indexes)).await;
        }
    }

    /// Takes a job from the owner. It is ignored unless its index is still requested.
    fn accept(&mut self, index: usize, job: Option<NewTask>) {
        if !self.requested.remove(&index) {
            return;
        }
        let Some(job) = job else { return };

        let map = Some(MapPosition { id: self.id, index, size: self.options.size });
        let task = NewTask { session: self.options.name.clone(), map, ..job };
        self.ready.push_back((index, task));
    }

    /// Drops the unsubmitted jobs once the map is cancelled, or its owner has gone.
    async fn check_cancellation(&mut self) {
        let should_cancel = *self.cancellation.borrow() || self.supply.is_closed();
        if self.is_cancelled || !should_cancel {
            return;
        }

        self.is_cancelled = true;
        self.retry_at = None;
        self.unrequested = Range::default();
        self.missing.clear();
        self.requested.clear();
        self.ready.clear();
        self.report(MapEvent::Cancelled).await;
    }

    /// Returns the index of a job of this map; `None` for any other task.
    fn index_of(&self, task: &Task) -> Option<usize> {
        let position = task.spec.map?;
        if position.id != self.id || task.by != self.maps.node {
            return None;
        }

        Some(position.index)
    }

    /// Removes and returns the open jobs that have ended. Jobs that have vanished become
    /// unconfirmed.
    fn take_ended_jobs(&mut self, group: &RaftGroup) -> Vec<EndedJob> {
        let mut ended_jobs = Vec::new();
        let mut lost_indexes = Vec::new();
        group.read_tasks(|state| {
            for (&index, &job) in &self.open {
                match state.tasks().get(job) {
                    Some(task) if self.index_of(task) == Some(index) => {
                        if task.is_over() {
                            ended_jobs.extend(EndedJob::read(state, index, job));
                        }
                    }
                    // The job was evicted, or this is the state of another Raft group.
                    _ => lost_indexes.push(index),
                }
            }
        });

        for job in &ended_jobs {
            self.open.remove(&job.index);
        }
        for index in lost_indexes {
            self.open.remove(&index);
            self.unconfirmed.insert(index);
        }

        ended_jobs
    }

    /// Submits the ready jobs, or withdraws the open jobs of a cancelled map.
    async fn propose(&mut self, group: &RaftGroup) -> Result<(), ProposeError> {
        if !self.unconfirmed.is_empty() {
            self.confirm(group).await?;
        }

        if self.is_cancelled {
            let jobs: Vec<u64> = self.open.values().copied().collect();
            // Withdraw the newest jobs first. If the running ones went first, the queued ones would
            // start in the freed slots before we get to them.
            for batch in jobs.rchunks(Tasks::MAX_SUBMISSION) {
                let withdraw = TaskCommand::Withdraw { tasks: batch.to_vec(), session: None };
                let idempotency_key = None;
                group.propose(withdraw, idempotency_key, PROPOSE_TIMEOUT).await?;
            }
            return Ok(());
        }

        self.reuse_jobs(group).await;
        while !self.ready.is_empty() {
            self.submit(group).await?;
        }

        Ok(())
    }

    /// Finds out which of the unconfirmed indexes have a job in the cluster.
    async fn confirm(&mut self, group: &RaftGroup) -> Result<(), ProposeError> {
        // The empty read brings the local state up to date, so that it shows all our earlier
        // submissions. That is unnecessary with an overlay: the local copy of the state in which
        // one of two nodes continues while the other is down.
        if !group.has_overlay()
            && let Err(error) = group.read_linearizable(PROPOSE_TIMEOUT, |_| ()).await
        {
            // Cancelling must work even without a majority, so it makes do with the local state.
            let can_use_local_state = self.is_cancelled && !group.is_replaying();
            if !can_use_local_state {
                return Err(error);
            }
        }

        let mut indexes = mem::take(&mut self.unconfirmed);
        let mut found_jobs = Vec::new();
        group.read_tasks(|state| {
            // If an index has several jobs, the newest one counts.
            for (job, task) in state.tasks().iter().rev() {
                if job >= self.first_job
                    && let Some(index) = self.index_of(task)
                    && indexes.remove(&index)
                {
                    self.open.insert(index, job);
                    found_jobs.push(job);
                }
            }
        });

        // The remaining indexes have no job, so they are requested from the owner again.
        if !self.is_cancelled {
            self.missing.append(&mut indexes);
        }

        self.report(MapEvent::Submitted(found_jobs)).await;
        let ended_jobs = self.take_ended_jobs(group);
        self.report_ends(ended_jobs).await;
        Ok(())
    }

    /// Replaces ready jobs by equal jobs that have succeeded under the name of the map.
    async fn reuse_jobs(&mut self, group: &RaftGroup) {
        let Some(name) = &self.options.name else { return };
        if !self.options.reuses_jobs || self.ready.is_empty() {
            return;
        }

        let (indexes, tasks): (Vec<usize>, Vec<NewTask>) = self.ready.drain(..).unzip();
        let equal_jobs = group.read_tasks(|state| state.tasks().successful_jobs(name, &tasks));

        // A job whose result files were evicted must run again.
        let candidates = equal_jobs.iter().flatten().copied().collect();
        let evicted_jobs = self.maps.jobs.without_files(candidates).await;

        let mut reused_jobs = Vec::new();
        for ((index, task), equal_job) in indexes.into_iter().zip(tasks).zip(equal_jobs) {
            let reusable_job = equal_job
                .filter(|job| !evicted_jobs.contains(job))
                .and_then(|job| group.read_tasks(|state| EndedJob::read(state, index, job)));
            match reusable_job {
                Some(ended_job) => reused_jobs.push(ended_job),
                None => self.ready.push_back((index, task)),
            }
        }

        self.report_ends(reused_jobs).await;
    }

    /// Submits as many of the ready jobs as fit into one log entry.
    async fn submit(&mut self, group: &RaftGroup) -> Result<(), ProposeError> {
        let mut indexes = Vec::new();
        let mut tasks = Vec::new();
        let mut size = 0;
        while size < SUBMISSION_SIZE
            && let Some((index, task)) = self.ready.pop_front()
        {
            size += task.size() + JOB_OVERHEAD;
            indexes.push(index);
            tasks.push(task);
        }

        let idempotency_key = None;
        let proposal = group.propose(TaskCommand::Submit(tasks), idempotency_key, PROPOSE_TIMEOUT);
        let jobs = match proposal.await {
            Ok(ApplyResponse::Tasks(response)) => response.ids(),
            Err(error) if is_permanent(&error) => {
                self.report(MapEvent::Refused { indexes, error }).await;
                return Ok(());
            }
            // The jobs may have been accepted, so they are looked up before another submission.
            result => {
                self.unconfirmed.extend(indexes);
                return Err(result.err().unwrap_or(ProposeError::Unknown));
            }
        };

        // Job numbers can go back, when an overlay ends or this node joins another cluster. Lower
        // `first_job` in that case, or `confirm` would overlook these jobs.
        self.first_job = jobs.iter().copied().fold(self.first_job, u64::min);
        self.open.extend(indexes.into_iter().zip(jobs.iter().copied()));
        self.report(MapEvent::Submitted(jobs.clone())).await;

        // If the local state still lacks the jobs, the next round counts them as unconfirmed.
        group.follow_tasks(&jobs).await.map_err(|_late| ProposeError::Unknown)
    }

    async fn report_ends(&self, jobs: Vec<EndedJob>) {
        if !jobs.is_empty() {
            self.report(MapEvent::Ended(jobs)).await;
        }
    }

    async fn report(&self, event: MapEvent) {
        // Sending fails only if the owner has gone, which cancels the map.
        let _ = self.events.send(event).await;
    }
}

fn is_queue_full(error: &ProposeError) -> bool {
    matches!(
        error,
        ProposeError::Refused(ApplyError::Tasks(
            TaskError::Full { .. } | TaskError::OutOfSpace { .. }
        ))
    )
}

/// Returns `true` if the same submission would fail again.
fn is_permanent(error: &ProposeError) -> bool {
    let is_refused = matches!(
        error,
        ProposeError::Refused(_) | ProposeError::Forbidden | ProposeError::TooLarge { .. }
    );
    is_refused && !is_queue_full(error)
}
