//! Drives a map (one job for each input) that runs without a connected client.
//!
//! The map's runner submits jobs to the cluster, and relies on an *owner* to create them. This
//! module is that owner. The runner asks for jobs by index, the position of their input. The owner
//! makes each job from the plan, and delivers its files to the results folder. It saves the
//! outcomes in the map's record on disk, from which the map continues after a restart.

use std::{
    collections::{BTreeSet, VecDeque},
    io,
    sync::Arc,
    time::Duration,
};

use covey_cluster_logic::tasks::{JobClass, NewTask, TaskPhase};
use covey_os::task::spawn_blocking;
use covey_types::job::{JobResult, JobSpec};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep_until},
};

use super::{
    Downloads, EndedJob, FetchPattern, JobSupply, MapChannels, MapEvent, MapItemView, MapJob,
    MapPlan, Maps, UploadRetries, check_paths,
    download::remove_unchanged,
    files::{sent_name, store_files},
    runner::MapRunner,
};

/// Pattern of the files that a job returns to the results folder.
const ALL_RESULTS: &str = "*";
/// Delay before new outcomes are saved. A record may take megabytes, so we save in batches. After a
/// crash, the runner finds the unsaved outcomes in the cluster state.
const SAVE_DELAY: Duration = Duration::from_secs(2);

/// State of the owner while its map is open.
struct RecordedMap {
    maps: Maps,
    id: u64,
    plan: Arc<MapPlan>,
    supply: JobSupply,
    downloads: Downloads,
    /// Indexes without an outcome.
    unfinished: BTreeSet<usize>,
    /// Indexes whose jobs the runner has asked for, and that we still have to create.
    wanted: VecDeque<usize>,
    /// Indexes whose jobs were handed to the runner, and have not ended.
    supplied: BTreeSet<usize>,
    is_cancelled: bool,
    retries: UploadRetries,
    /// Earliest time to create the next job; in the future after the content store was full.
    retry_at: Instant,
    /// Time at which the record is saved; `None` without changes.
    save_at: Option<Instant>,
}

/// Reason why an input has not become a job.
enum InputError {
    /// The content store is full; ending jobs may free space.
    Full(String),
    /// The input fails without a retry.
    Unusable(String),
}

/// Runs the map with the record `id` until every input has an outcome.
pub(super) async fn run(maps: Maps, id: u64) {
    let Some(record) = maps.record(id) else { return };
    let unfinished = record.unfinished_indexes();
    let (runner, MapChannels { supply, events }) = MapRunner::new(&maps, id, record.plan.options());
    let runner = runner.continuing(unfinished.clone(), record.first_job);

    let map = RecordedMap {
        maps,
        id,
        plan: record.plan,
        supply,
        downloads: Downloads::without_replacing(),
        unfinished,
        wanted: VecDeque::new(),
        supplied: BTreeSet::new(),
        is_cancelled: false,
        retries: UploadRetries::default(),
        retry_at: Instant::now(),
        save_at: None,
    };
    tokio::join!(Box::pin(runner.run()), Box::pin(map.follow(events)));
}

impl RecordedMap {
    /// Handles the events of the runner, and supplies its jobs, until the map has ended.
    async fn follow(mut self, mut events: mpsc::Receiver<MapEvent>) {
        while !self.unfinished.is_empty() {
            let has_wanted_jobs = !self.wanted.is_empty() && !self.is_cancelled;
            let save_at = self.save_at.unwrap_or_else(Instant::now);

            tokio::select! {
                biased;
                () = sleep_until(save_at), if self.save_at.is_some() => {
                    self.save_at = None;
                    self.maps.save_or_warn(self.id).await;
                }
                event = events.recv() => match event {
                    Some(event) => self.on_event(event).await,
                    None => break,
                },
                () = sleep_until(self.retry_at), if has_wanted_jobs => self.supply_next().await,
            }
        }

        // Inputs may still be unfinished for two reasons. If the map was cancelled, they are marked
        // as such. Otherwise the node is stopping, and they stay open for its next start.
        if self.is_cancelled {
            for index in self.unfinished.clone() {
                let no_label = String::new();
                self.record_outcome(
                    index,
                    MapItemView::without_job(no_label, TaskPhase::Cancelled),
                );
            }
        }

        self.maps.save_or_warn(self.id).await;
    }

    async fn on_event(&mut self, event: MapEvent) {
        match event {
            MapEvent::Wanted(indexes) => self.wanted.extend(indexes),
            MapEvent::Submitted(jobs) => self.lower_first_job(&jobs).await,
            MapEvent::Ended(jobs) => {
                for job in jobs {
                    let outcome = self.finish(&job).await;
                    self.record_outcome(job.index, outcome);
                }
            }
            MapEvent::Refused { indexes, error } => {
                for index in indexes {
                    self.fail(index, error.to_string());
                }
            }
            MapEvent::Cancelled => self.is_cancelled = true,
            MapEvent::Delayed(_) => {}
        }
    }

    /// Lowers the record's `first_job` to include `jobs`.
    ///
    /// After a restart, the runner ignores jobs with numbers below `first_job`. Numbers normally
    /// only grow, but they can go back, for example when this node joins another cluster. The
    /// runner would then miss these jobs, and submit them a second time.
    async fn lower_first_job(&self, jobs: &[u64]) {
        let Some(&lowest_job) = jobs.iter().min() else { return };
        let is_lowered = self.maps.update(self.id, |record| {
            let is_lower = lowest_job < record.first_job;
            record.first_job = record.first_job.min(lowest_job);
            is_lower
        });

        if is_lowered == Some(true) {
            self.maps.save_or_warn(self.id).await;
        }
    }

    /// Records the outcome of an input.
    fn record_outcome(&mut self, index: usize, outcome: MapItemView) {
        if outcome.state != TaskPhase::Done && self.plan.stops_at_failure() {
            self.is_cancelled = true;
            self.maps.signal_cancellation(self.id);
        }

        self.unfinished.remove(&index);
        self.supplied.remove(&index);
        self.maps.update(self.id, |record| {
            if let Some(slot) = record.outcomes.get_mut(index) {
                *slot = Some(outcome);
            }
        });

        self.maps.progress.send_replace(());
        self.save_at.get_or_insert_with(|| Instant::now() + SAVE_DELAY);
    }

    fn fail(&mut self, index: usize, reason: String) {
        // Outcomes are stored without a label; `view` takes it from the plan.
        let no_label = String::new();
        let failure = MapItemView::without_job(no_label, TaskPhase::Failed);
        self.record_outcome(index, MapItemView { note: Some(reason), ..failure });
    }

    /// Passes the next wanted job to the runner, unless its files have to wait for space.
    async fn supply_next(&mut self) {
        let Some(index) = self.wanted.pop_front() else { return };
        let result = self.new_task(index).await;

        if matches!(result, Err(InputError::Full(_)))
            && let Some(pause) = self.retries.next_pause(self.supplied.len())
        {
            self.wanted.push_front(index);
            self.retry_at = Instant::now() + pause;
            return;
        }

        match result {
            Ok(task) => {
                // The store has room again, so the next job starts with fresh retries.
                self.retries = UploadRetries::default();
                self.supplied.insert(index);
                self.supply.send(index, Some(task));
            }
            Err(InputError::Full(reason) | InputError::Unusable(reason)) => {
                // `None` tells the runner to skip this index.
                self.supply.send(index, None);
                self.fail(index, reason);
            }
        }
    }

    /// Makes the task for the input at `index`.
    async fn new_task(&self, index: usize) -> Result<NewTask, InputError> {
        let spec = match self.plan.prepared_jobs().get(index) {
            Some(spec) => spec.clone(),
            None => self.store_input(index).await?,
        };

        // A single command may have side effects, so it gets only one attempt. Level 0 is the class
        // of ordinary jobs, which were not submitted by another job.
        let (class, attempts) = if self.plan.is_single_job() {
            (JobClass::Level(0), 1)
        } else {
            (JobClass::Map, NewTask::ATTEMPTS)
        };

        let task = NewTask::job_of_class(&spec, self.maps.node, class)
            .map_err(|error| InputError::Unusable(error.to_string()))?;
        Ok(NewTask { attempts, ..task })
    }

    /// Stores the files of an input, and returns its job.
    async fn store_input(&self, index: usize) -> Result<JobSpec, InputError> {
        let MapJob { command, send: paths, .. } = self
            .plan
            .job(index)
            .map_err(|error| InputError::Unusable(error.to_string()))?;

        let content = self.maps.jobs.content();
        let stored = content.run(move |store| {
            check_paths(&paths).map_err(io::Error::other)?;
            if paths.is_empty() {
                return Ok(None);
            }

            store_files(store, &paths).map(Some)
        });
        let send = match stored.await {
            Ok(send) => send,
            Err(error) if error.is_full() => return Err(InputError::Full(error.to_string())),
            Err(error) => return Err(InputError::Unusable(error.to_string())),
        };
        if let Some(files) = send {
            content.provide(files);
        }

        let command = command
            .iter()
            .map(|word| word.to_string_lossy().into_owned())
            .collect();
        let fetch = if self.plan.results.is_some() {
            vec![ALL_RESULTS.to_owned()]
        } else {
            Vec::new()
        };
        Ok(JobSpec { command, send, fetch, ..self.plan.common.clone() })
    }

    /// Delivers the results of an ended job, and returns the outcome of its input. The files of a
    /// failed job are not delivered, because they may be incomplete.
    async fn finish(&self, job: &EndedJob) -> MapItemView {
        let outcome = job.outcome.clone();
        if outcome.state != TaskPhase::Done {
            return outcome;
        }

        let expects_files = self.plan.prepared.is_some() && !job.view.spec.fetch.is_empty();
        let delivery = match &job.view.result {
            Some(result) if expects_files && result.fetched.is_none() => {
                Err(io::Error::other("no file matches `--fetch`"))
            }
            Some(result) => self.deliver(job.index, job.view.job, result).await,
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
    async fn deliver(&self, index: usize, job: u64, result: &JobResult) -> io::Result<Vec<String>> {
        let Some(folder) = self.plan.results.clone() else {
            return Ok(Vec::new());
        };
        let Some(files) = result.fetched else {
            return Ok(Vec::new());
        };

        let sent_paths = self.plan.job(index).map_err(io::Error::other)?.send;

        // The files are staged inside the results folder, so that a rename can deliver them.
        let staging_folder = tempfile::tempdir_in(&folder)?;
        let fetched = staging_folder.path().join("files");
        let providers = [result.node];

        self.maps
            .jobs
            .content()
            .restore(files, &providers, fetched.clone())
            .await
            .map_err(io::Error::other)?;

        let downloads = self.downloads.clone();
        let exit = result.exit;
        let move_task = spawn_blocking(move || {
            // A job returns its whole folder, including the inputs that it has not changed.
            for path in sent_paths {
                if let Ok(original) = path.canonicalize() {
                    remove_unchanged(&fetched.join(sent_name(&path)), &original);
                }
            }

            let patterns =
                [FetchPattern { pattern: ALL_RESULTS.to_owned(), folder: folder.clone() }];
            let conflicts = downloads.deliver(job, exit, &fetched, &folder, &patterns);

            // The closure owns the staging folder, so that it is not deleted during the move.
            drop(staging_folder);
            conflicts
        });
        move_task.await.map_err(io::Error::other)?
    }
}
