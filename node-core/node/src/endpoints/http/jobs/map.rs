//! Maps that a client runs through the job socket. A map is a set of jobs, one for each input.
//!
//! The client builds the jobs, because the node may run as another user who cannot read their
//! files. An *attached* map asks the client for jobs as it needs them, and ends with the
//! connection. A *detached* map receives all jobs first, and then runs without the client.

use std::time::Duration;

use axum::extract::ws::Message;
use covey_cluster_logic::tasks::{JobClass, NewTask, Tasks};
use covey_os::task::Task;
use covey_types::{certificate::Role, job::JobSpec};
use tokio::{sync::mpsc, time::timeout};

use super::{MAX_JOBS_PER_MESSAGE, fetch_result, reply};
use crate::{
    control::{
        ApiResult, Control, ErrorCode,
        job::{JobReply, RunMap, new_task},
    },
    maps::{
        EndedJob, JobOutcome, JobSupply, MapChannels, MapEvent, MapOptions, MapPlan, PreparedJobs,
    },
};

/// Timeout for cancelling the jobs of a disconnected client. Cancelling needs a Raft majority, so
/// this leaves time for a voter to reboot, which takes about a minute.
const CANCEL_TIMEOUT: Duration = Duration::from_mins(2);

/// Map that ends with the connection of its client.
pub(super) struct AttachedMap {
    /// Determines which of a node's job slots the jobs compete for.
    class: JobClass,
    /// Channel that hands the client's jobs to the runner.
    supply: JobSupply,
    /// Task that submits the supplied jobs and waits for them.
    runner: Task,
    /// Task that passes the events of the runner on to the client.
    reporter: Task,
}

/// A detached map whose jobs are still being uploaded. It starts once all of them have arrived.
pub(super) struct MapUpload {
    request: RunMap,
    jobs: Vec<JobSpec>,
    /// Size of `jobs` in bytes.
    size: usize,
}

impl AttachedMap {
    /// Starts a map, which requests jobs and reports results through `messages`.
    pub(super) async fn start(
        control: &Control,
        request: RunMap,
        messages: mpsc::Sender<Message>,
    ) -> ApiResult<Self> {
        control.authorise(Role::Admin).await?;
        control.node.primitives().wait_for_group().await?;

        // The client may itself be a job, which occupies a slot while it waits for this map. Each
        // nesting level has its own slots, so that parents cannot starve their children. Level 0
        // means that the client is not a job.
        let parent = control.caller.job().map(|job| job.id);
        let class = match control.caller.task_client.job_level(parent)? {
            0 => JobClass::Map,
            level => JobClass::Level(level),
        };

        let RunMap { name, size, max_open, .. } = request;
        let options = MapOptions { name, size, max_open, reuses_jobs: true };
        let (runner, MapChannels { supply, events }) = control.node.parts.maps.attach(options);
        let reporter = Task::spawn(report_events(control.clone(), events, messages));

        Ok(Self { class, supply, runner: Task::spawn(runner.run()), reporter })
    }

    /// Passes jobs of the client to the runner, by index. `None` skips an index.
    pub(super) async fn supply(
        &self,
        control: &Control,
        jobs: Vec<(usize, Option<JobSpec>)>,
    ) -> ApiResult<()> {
        // A job that runs a map may have ended, or lost its rights, since the start of the map.
        control.check_command("job.run").await?;
        control.caller.check_submitter().await?;

        for (index, spec) in jobs {
            let Some(spec) = spec else {
                self.supply.send(index, None);
                continue;
            };

            let task = new_task(control, spec, self.class)?;
            self.supply
                .send(index, Some(NewTask { attempts: NewTask::ATTEMPTS, ..task }));
        }

        Ok(())
    }

    /// Cancels the open jobs, and waits for their ends.
    pub(super) async fn cancel(self) {
        // Dropping the supply tells the runner to cancel the map.
        drop(self.supply);
        drop(self.reporter);

        if timeout(CANCEL_TIMEOUT, self.runner).await.is_err() {
            tracing::debug!("cannot cancel the map of a disconnected client");
        }
    }
}

impl MapUpload {
    /// Checks that the client may start this detached map, and begins to collect its jobs.
    pub(super) async fn begin(control: &Control, request: RunMap) -> ApiResult<Self> {
        // A detached map runs on after its client has gone, when the client's rights can no longer
        // be checked. The permission to run jobs is therefore not enough.
        control.check_command("map.start").await?;
        control.authorise(Role::Admin).await?;
        control.node.primitives().wait_for_group().await?;

        // The cluster retains at most this many results.
        let max = Tasks::MAX_ENDED;
        if !(1..=max).contains(&request.size) {
            let reason = format!("a detached map needs 1 to {max} jobs, not {}", request.size);
            return Err(ErrorCode::BadArguments { reason }.into());
        }

        Ok(Self { request, jobs: Vec::new(), size: 0 })
    }

    /// Adds the next jobs. After the last job, starts the map and returns its id.
    pub(super) async fn add(
        &mut self,
        control: &Control,
        jobs: Vec<(usize, Option<JobSpec>)>,
    ) -> ApiResult<Option<u64>> {
        for (index, spec) in jobs {
            // A detached map needs every job, in order.
            let is_next = index == self.jobs.len() && index < self.request.size;
            let spec = match spec {
                Some(spec) if is_next => spec,
                _ => return Err(ErrorCode::bad_value("index", index.to_string()).into()),
            };

            self.size += new_task(control, spec.clone(), JobClass::Map)?.size();
            if self.size > Tasks::MAX_BYTES {
                let max_mib = Tasks::MAX_BYTES >> 20;
                let reason = format!("the commands of a detached map must fit into {max_mib} MiB");
                return Err(ErrorCode::BadArguments { reason }.into());
            }

            self.jobs.push(spec);
        }

        if self.jobs.len() < self.request.size {
            return Ok(None);
        }

        let RunMap { name, max_open, keep_going, .. } = self.request.clone();
        let prepared = PreparedJobs { jobs: std::mem::take(&mut self.jobs), max_open, keep_going };
        let id = control
            .node
            .parts
            .maps
            .add(MapPlan::from_jobs(name, prepared))
            .await?;
        Ok(Some(id))
    }
}

/// Passes the events of a runner on to the client.
async fn report_events(
    control: Control,
    mut events: mpsc::Receiver<MapEvent>,
    messages: mpsc::Sender<Message>,
) {
    while let Some(event) = events.recv().await {
        match event {
            MapEvent::Wanted(indexes) => reply(&messages, JobReply::Wanted(indexes)).await,
            MapEvent::Submitted(jobs) => grant_access(&control, &jobs),
            MapEvent::Ended(jobs) => report_ends(&control, jobs, &messages).await,
            MapEvent::Refused { error, .. } | MapEvent::Delayed(error) => {
                reply(&messages, JobReply::Error(error.into())).await;
            }
            MapEvent::Cancelled => reply(&messages, JobReply::Cancelled).await,
        }
    }

    reply(&messages, JobReply::MapEnded).await;
}

/// Fetches the result files of ended jobs, and then reports the jobs to the client.
async fn report_ends(control: &Control, jobs: Vec<EndedJob>, messages: &mpsc::Sender<Message>) {
    let mut views = Vec::new();
    for EndedJob { index, view, .. } in jobs {
        // The runner may reuse an identical job that succeeded earlier. Such a job was never
        // reported as submitted, so the client has no access to it yet.
        grant_access(control, &[view.job]);
        fetch_result(control, &view).await;
        views.push((index, view));
    }

    for batch in views.chunks(MAX_JOBS_PER_MESSAGE) {
        reply(messages, JobReply::Results(batch.to_vec())).await;
    }
}

/// Lets a client that is a job itself read the output of `jobs`.
fn grant_access(control: &Control, jobs: &[u64]) {
    if let Some(parent) = control.caller.job() {
        parent.add_children(jobs);
    }
}

/// Sends the results of a detached map in order, each as soon as it is recorded.
pub(super) async fn send_results(control: Control, id: u64, messages: mpsc::Sender<Message>) {
    let last_reply = match try_send_results(&control, id, &messages).await {
        Ok(()) => JobReply::MapEnded,
        Err(error) => JobReply::Error(error),
    };
    reply(&messages, last_reply).await;
}

async fn try_send_results(
    control: &Control,
    id: u64,
    messages: &mpsc::Sender<Message>,
) -> ApiResult<()> {
    control.check_command("map.items").await?;
    let maps = &control.node.parts.maps;

    for index in 0..maps.detached_size(id)? {
        let result = match maps.wait_for_result(id, index).await? {
            JobOutcome::Ended(view) => {
                fetch_result(control, &view).await;
                JobReply::Results(vec![(index, *view)])
            }
            JobOutcome::Missing(reason) => JobReply::Missing { index, reason },
            JobOutcome::Cancelled => JobReply::Cancelled,
        };
        reply(messages, result).await;
    }

    Ok(())
}
