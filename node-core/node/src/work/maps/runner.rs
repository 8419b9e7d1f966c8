//! Runner of one map: submits a job for each input without an outcome, and delivers the results.
//!
//! Each round compares the record with the cluster state. After a restart, the runner therefore
//! finds the jobs that continued meanwhile, and does not submit them again.

use std::{collections::BTreeMap, io, sync::Arc, time::Duration};

use covey_raft::{PROPOSE_TIMEOUT, ProposeError, RaftGroup};
use covey_state::{
    balancer::{JobClass, MapPosition, NewTask, Task, TaskCommand, TaskError, TaskPhase, Tasks},
    cluster_state::{ApplyError, ApplyResponse},
};
use covey_types::job::{JobResult, JobSpec};
use tokio::{
    task::spawn_blocking,
    time::{Instant, sleep},
};

use super::{
    Downloads, FetchPattern, MapItemView, MapJob, MapPlan, MapRecord, Maps, check_paths,
    download::remove_unchanged,
    files::{sent_name, store_files},
};

/// Pattern of the files that a job returns to the results folder.
const ALL_RESULTS: &str = "*";
/// Pause between two rounds; a quarter of the interval at which the panel reads the progress.
const ROUND_INTERVAL: Duration = Duration::from_millis(250);
/// Time after which a round submits the jobs that are ready, instead of storing further files.
const STORING_TIME: Duration = Duration::from_secs(1);
/// Pause after a full content store or a failed proposal.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Number of attempts to store files in a full store without any open job. The node releases the
/// files of ended jobs within 15 seconds.
const MAX_IDLE_RETRIES: u32 = 4;
/// Maximum number of open jobs, all of which one proposal can cancel.
const MAX_OPEN_JOBS: usize = Tasks::MAX_SUBMISSION;
/// Size in bytes at which a submission is closed, so that its last job still fits into a log entry.
const SUBMISSION_SIZE: usize = 24 << 10;
/// Size in bytes that a job adds to a submission besides [`NewTask::size`].
const JOB_OVERHEAD: usize = 128;

/// Runner of a map of this node.
pub(super) struct MapRunner {
    maps: Maps,
    id: u64,
    downloads: Downloads,
    /// Consecutive attempts to store files that failed while no job was open.
    idle_retries: u32,
    /// Time before which no job is submitted.
    retry_at: Instant,
    /// `true` while the local state may lack submitted jobs: after a start or a failed proposal.
    may_lack_jobs: bool,
}

/// Reason why an input has not become a job.
enum InputError {
    /// The content store is full; ending jobs may free space.
    Full(String),
    /// The input fails.
    Unusable(String),
}

impl MapRunner {
    pub(super) fn new(maps: Maps, id: u64) -> Self {
        let downloads = Downloads::without_replacing();
        Self { maps, id, downloads, idle_retries: 0, retry_at: Instant::now(), may_lack_jobs: true }
    }

    /// Runs until every input has an outcome.
    pub(super) async fn run(mut self) {
        while let Some(record) = self.record().filter(MapRecord::is_open) {
            let is_current = |group: &Arc<RaftGroup>| group.has_overlay() || !group.is_replaying();
            if let Some(group) = self.maps.consensus.group().filter(is_current)
                && (record.is_cancelled || self.catch_up(&group).await)
            {
                let outcomes = self.round(&group, &record).await;
                if self.enter(outcomes).await == Some(false) {
                    return;
                }
            }
            sleep(ROUND_INTERVAL).await;
        }
    }

    /// Returns `true` once the local state has all submitted jobs, so that none is submitted again.
    async fn catch_up(&mut self, group: &RaftGroup) -> bool {
        if self.may_lack_jobs && self.retry_at <= Instant::now() {
            self.may_lack_jobs = !group.has_overlay()
                && group.read_linearizable(PROPOSE_TIMEOUT, |_| ()).await.is_err();
        }
        !self.may_lack_jobs
    }

    fn record(&self) -> Option<MapRecord> {
        self.maps.records.lock().get(&self.id).cloned()
    }

    /// Records outcomes. Returns `Some(false)` if the map has ended with them.
    async fn enter(&self, outcomes: Vec<(usize, MapItemView)>) -> Option<bool> {
        if outcomes.is_empty() {
            return None;
        }
        let is_open = self.maps.update(self.id, |record| {
            for (index, outcome) in outcomes {
                if let Some(slot) = record.outcomes.get_mut(index) {
                    *slot = Some(outcome);
                }
            }
            record.is_open()
        });
        self.maps.save_or_warn(self.id).await;
        is_open
    }

    /// Delivers results, and submits or cancels jobs. Returns the new outcomes by index.
    async fn round(&mut self, group: &RaftGroup, record: &MapRecord) -> Vec<(usize, MapItemView)> {
        let plan = &record.plan;
        let mut jobs = group.read_tasks(|state| self.current_jobs(state.tasks(), record));
        let mut outcomes = Vec::new();
        let mut open_jobs = Vec::new();
        let mut unsubmitted = Vec::new();
        for (index, outcome) in record.outcomes.iter().enumerate() {
            match jobs.remove(&index) {
                Some((job, task)) if task.is_over() => {
                    outcomes.push((index, self.finish(plan, index, job, &task).await));
                }
                Some((job, _)) => open_jobs.push(job),
                None if outcome.is_none() => unsubmitted.push(index),
                None => {}
            }
        }
        if record.is_cancelled {
            let cancel =
                |index| (index, MapItemView::without_job(plan.label(index), TaskPhase::Cancelled));
            outcomes.extend(unsubmitted.into_iter().map(cancel));
        } else if self.retry_at <= Instant::now() {
            unsubmitted.truncate(MAX_OPEN_JOBS.saturating_sub(open_jobs.len()));
            let is_idle = open_jobs.is_empty();
            for (index, reason) in self.submit(group, plan, unsubmitted, is_idle).await {
                let failure = MapItemView::without_job(plan.label(index), TaskPhase::Failed);
                outcomes.push((index, MapItemView { note: Some(reason), ..failure }));
            }
        }
        // These jobs were submitted while a person cancelled the map.
        if record.is_cancelled && !open_jobs.is_empty() {
            let withdraw = TaskCommand::Withdraw { tasks: open_jobs, session: None };
            if let Err(error) = group.propose(withdraw, None, PROPOSE_TIMEOUT).await {
                tracing::debug!(%error, map = self.id, "cannot cancel the jobs of a map");
            }
        }
        outcomes
    }

    /// Returns the latest job of each input without an outcome, by index.
    fn current_jobs(&self, tasks: &Tasks, record: &MapRecord) -> BTreeMap<usize, (u64, Task)> {
        let mut jobs = BTreeMap::new();
        for (job, task) in tasks.iter().rev().take_while(|(job, _)| *job >= record.first_job) {
            if let Some(MapPosition { id, index, .. }) = task.spec.map
                && (id, task.by) == (self.id, self.maps.node)
                && record.outcomes.get(index).is_some_and(Option::is_none)
            {
                jobs.entry(index).or_insert_with(|| (job, task.clone()));
            }
        }
        jobs
    }

    /// Submits jobs for the first of `indexes`. Returns the inputs that failed, with the reasons.
    async fn submit(
        &mut self,
        group: &RaftGroup,
        plan: &MapPlan,
        indexes: Vec<usize>,
        is_idle: bool,
    ) -> Vec<(usize, String)> {
        let deadline = Instant::now() + STORING_TIME;
        let mut failures = Vec::new();
        let mut tasks = Vec::new();
        let mut size = 0;
        for index in indexes {
            match self.new_task(plan, index).await {
                Ok(task) => {
                    self.idle_retries = 0;
                    size += task.size() + JOB_OVERHEAD;
                    tasks.push(task);
                }
                Err(InputError::Full(_)) if self.idle_retries < MAX_IDLE_RETRIES => {
                    self.idle_retries += u32::from(is_idle && tasks.is_empty());
                    self.retry_at = Instant::now() + RETRY_INTERVAL;
                    break;
                }
                Err(InputError::Full(reason) | InputError::Unusable(reason)) => {
                    failures.push((index, reason));
                }
            }
            if size >= SUBMISSION_SIZE || deadline <= Instant::now() {
                break;
            }
        }
        if tasks.is_empty() {
            return failures;
        }
        let submitted: Vec<usize> = tasks.iter().filter_map(|task| Some(task.map?.index)).collect();
        match self.propose_jobs(group, tasks).await {
            Ok(()) => {}
            Err(ProposeError::Refused(ApplyError::Tasks(
                TaskError::Full { .. } | TaskError::OutOfSpace { .. },
            ))) => self.retry_at = Instant::now() + RETRY_INTERVAL,
            Err(
                error @ (ProposeError::Refused(_)
                | ProposeError::Forbidden
                | ProposeError::TooLarge { .. }),
            ) => {
                failures.extend(submitted.into_iter().map(|index| (index, error.to_string())));
            }
            Err(error) => {
                tracing::debug!(%error, map = self.id, "cannot submit the jobs of a map");
                self.may_lack_jobs = true;
                self.retry_at = Instant::now() + RETRY_INTERVAL;
            }
        }
        failures
    }

    /// Submits jobs, and waits until the local state has them, so that the next round finds them.
    async fn propose_jobs(
        &self,
        group: &RaftGroup,
        tasks: Vec<NewTask>,
    ) -> Result<(), ProposeError> {
        let response = group.propose(TaskCommand::Submit(tasks), None, PROPOSE_TIMEOUT).await?;
        let ApplyResponse::Tasks(response) = response else { return Err(ProposeError::Unknown) };
        let jobs = response.ids();
        // The numbers of jobs fall back after the end of an overlay, and in another cluster.
        let lowest_job = jobs.iter().copied().min().unwrap_or(u64::MAX);
        let is_lowered = self.maps.update(self.id, |record| {
            let is_lower = lowest_job < record.first_job;
            record.first_job = record.first_job.min(lowest_job);
            is_lower
        });
        if is_lowered == Some(true) {
            self.maps.save_or_warn(self.id).await;
        }
        group.follow_tasks(&jobs).await
    }

    /// Stores the files of an input, and returns its job.
    async fn new_task(&self, plan: &MapPlan, index: usize) -> Result<NewTask, InputError> {
        let MapJob { command, send: paths, .. } =
            plan.job(index).map_err(|error| InputError::Unusable(error.to_string()))?;
        let stored = self.maps.content.run(move |store| {
            check_paths(&paths).map_err(io::Error::other)?;
            (!paths.is_empty()).then(|| store_files(store, &paths)).transpose()
        });
        let send = stored.await.map_err(|error| {
            if error.is_full() {
                InputError::Full(error.to_string())
            } else {
                InputError::Unusable(error.to_string())
            }
        })?;
        if let Some(files) = send {
            self.maps.content.provide(files);
        }
        let command = command.iter().map(|word| word.to_string_lossy().into_owned()).collect();
        let fetch = plan.results.iter().map(|_| ALL_RESULTS.to_owned()).collect();
        let spec = JobSpec { command, send, fetch, ..plan.common.clone() };
        // A single job never begins twice, since its command may have had its effect.
        let (class, attempts) = if plan.inputs.is_empty() {
            (JobClass::Level(0), 1)
        } else {
            (JobClass::Map, NewTask::ATTEMPTS)
        };
        let task = NewTask::job_of_class(&spec, self.maps.node, class)
            .map_err(|error| InputError::Unusable(error.to_string()))?;
        let map = Some(MapPosition { id: self.id, index, size: plan.size() });
        Ok(NewTask { attempts, session: plan.name.clone(), map, ..task })
    }

    /// Delivers the results of an ended job, and returns the outcome of its input. The files of a
    /// failed job are not delivered, because they may be incomplete.
    async fn finish(&self, plan: &MapPlan, index: usize, job: u64, task: &Task) -> MapItemView {
        let outcome = MapItemView::of_job(plan.label(index), job, task);
        if outcome.state != TaskPhase::Done {
            return outcome;
        }
        let delivery = match task.job_result() {
            Some(result) => self.deliver(plan, index, job, result).await,
            None => Err(io::Error::other("the cluster no longer has them")),
        };
        match delivery {
            Ok(conflicts) if conflicts.is_empty() => outcome,
            Ok(conflicts) => MapItemView { note: Some(conflicts.join("\n")), ..outcome },
            Err(error) => {
                let note = Some(format!("the results were not saved: {error}"));
                MapItemView { state: TaskPhase::Failed, note, ..outcome }
            }
        }
    }

    /// Writes the files that a job created or changed to the results folder. Returns the conflicts.
    async fn deliver(
        &self,
        plan: &MapPlan,
        index: usize,
        job: u64,
        result: &JobResult,
    ) -> io::Result<Vec<String>> {
        let (Some(folder), Some(files)) = (plan.results.clone(), result.fetched) else {
            return Ok(Vec::new());
        };
        let sent_paths = plan.job(index).map_err(io::Error::other)?.send;
        let staging_folder = tempfile::tempdir_in(&folder)?;
        let fetched = staging_folder.path().join("files");
        let holders = [result.node];
        self.maps
            .content
            .restore(files, &holders, fetched.clone())
            .await
            .map_err(io::Error::other)?;
        let downloads = self.downloads.clone();
        let exit = result.exit;
        let move_task = spawn_blocking(move || {
            for path in sent_paths {
                if let Ok(original) = path.canonicalize() {
                    remove_unchanged(&fetched.join(sent_name(&path)), &original);
                }
            }
            let patterns =
                [FetchPattern { pattern: ALL_RESULTS.to_owned(), folder: folder.clone() }];
            let conflicts = downloads.deliver(job, exit, &fetched, &folder, &patterns);
            drop(staging_folder);
            conflicts
        });
        move_task.await.map_err(io::Error::other)?
    }
}
