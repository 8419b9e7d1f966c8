//! Commands about jobs, and the messages of a client that runs them.

use covey_host::{JobSpool, JobStream, OutputFrame};
use covey_os::task::Task;
use covey_state::balancer::{JobClass, JobView, MapPosition, NewTask, TaskPhase};
use covey_types::{Name, job::JobSpec};
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use ts_rs::TS;

use super::{ApiError, ApiResult, Control, ErrorCode, TasksSubmitted, core::up_to};
use crate::work::jobs::{JobOutputError, OutputPart};

/// Runs commands, each once on the least busy computer. They continue without the client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct RunJobs {
    /// Jobs: at most 1,000, and 64 KiB in total.
    #[ts(type = "Array<Partial<JobSpec>>")]
    pub jobs: Vec<JobSpec>,
    /// Name of the jobs: an equal job that succeeded under the name before is not run again, but
    /// takes part with its result, unless files of the result were deleted.
    pub name: Option<Name>,
    /// Number of attempts that may end with the loss of the computer: default 1, at most 100.
    pub attempts: Option<u32>,
    /// Position of the first job in its map; the other jobs follow in order.
    pub map: Option<MapPosition>,
}

/// Lists jobs, newest first, without their output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default)]
#[ts(optional_fields)]
pub struct ListJobs {
    /// Upper bound of the job numbers, exclusive: for the next page.
    pub before: Option<u64>,
    /// Maximum number of jobs: default 100, at most 1,000.
    pub limit: Option<u32>,
}

/// Reads a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetJob {
    pub job: u64,
}

/// Reads the end of the output of a job, as far as the job has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetJobOutput {
    pub job: u64,
}

/// End of the output of a job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct JobOutputView {
    /// Standard output and standard error in the order of the writes, at most 64 KiB.
    pub text: String,
    /// `true` if earlier output is left out.
    pub is_cut: bool,
}

/// Message of a client at the socket for jobs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JobRequest {
    /// Runs jobs, which are cancelled when the socket closes.
    Run(RunJobs),
    /// Sends the output of a job, with `follows` until the job has ended. Each binary message holds
    /// the number of a stream, 1 or 2, and output; an empty one follows the last.
    Read { job: u64, follows: bool },
}

/// Message to a client at the socket for jobs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JobReply {
    /// Numbers of the jobs of a [`JobRequest::Run`], in order.
    Accepted(Vec<u64>),
    /// Jobs that have ended.
    Ended(Vec<JobView>),
    /// The map of the jobs was cancelled; the client submits no further ones.
    Cancelled,
    /// A request failed.
    Error(ApiError),
}

/// Default number of listed jobs.
const DEFAULT_LIST_LIMIT: u32 = 100;
/// Maximum number of listed jobs.
const MAX_LIST_LIMIT: u32 = 1_000;
/// Capacity of the channels that carry frames of output to a reader.
pub(crate) const FRAME_QUEUE_CAPACITY: usize = 16;

pub(super) async fn run(control: &Control, request: RunJobs) -> ApiResult<TasksSubmitted> {
    let RunJobs { jobs, name, attempts, map } = request;
    control.caller.check_submitter().await?;
    let parent = control.caller.job();
    control.node.primitives().wait_for_group().await?;
    let task_client = &control.caller.task_client;
    let level = task_client.job_level(parent.map(|job| job.id))?;
    let class = if map.is_some() && level == 0 { JobClass::Map } else { JobClass::Level(level) };
    let task = |(offset, spec): (usize, JobSpec)| -> ApiResult<NewTask> {
        if spec.command.first().is_none_or(String::is_empty) {
            return Err(ErrorCode::bad_value("command", "").into());
        }
        let spec = control.caller.restrict_job(spec)?;
        let task = NewTask::job_of_class(&spec, control.node.id(), class);
        let invalid = |_| ErrorCode::bad_value("needs", describe_needs(&spec));
        let task = task.map_err(invalid)?;
        let map =
            map.map(|first| MapPosition { index: first.index.saturating_add(offset), ..first });
        Ok(NewTask {
            attempts: attempts.unwrap_or(task.attempts),
            session: name.clone(),
            map,
            ..task
        })
    };
    let jobs: Vec<NewTask> = jobs.into_iter().enumerate().map(task).collect::<Result<_, _>>()?;
    // For each job, the id of an equal job that succeeded under `name` and can be reused.
    let mut reused_ids = match &name {
        Some(name) => task_client.successful_jobs(name, &jobs)?,
        None => vec![None; jobs.len()],
    };
    // A job whose result files were evicted must run again.
    let successful_ids = reused_ids.iter().flatten().copied().collect();
    let evicted_ids = control.node.parts.jobs.without_files(successful_ids).await;
    for job in &mut reused_ids {
        *job = job.filter(|job| !evicted_ids.contains(job));
    }
    let new_jobs = jobs.into_iter().zip(&reused_ids).filter(|(_, id)| id.is_none());
    let new_jobs: Vec<NewTask> = new_jobs.map(|(job, _)| job).collect();
    let are_all_reused = new_jobs.is_empty() && !reused_ids.is_empty();
    let new_ids = if are_all_reused { Vec::new() } else { task_client.submit(new_jobs).await? };
    let mut new_ids = new_ids.into_iter();
    let tasks: Vec<u64> =
        reused_ids.into_iter().filter_map(|id| id.or_else(|| new_ids.next())).collect();
    if let Some(parent) = parent {
        parent.add_children(&tasks);
    }
    Ok(TasksSubmitted { tasks })
}

pub(super) async fn list(control: &Control, request: ListJobs) -> ApiResult<Vec<JobView>> {
    let limit = up_to("limit", request.limit.unwrap_or(DEFAULT_LIST_LIMIT), MAX_LIST_LIMIT)?;
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    control.node.primitives().wait_for_group().await?;
    let mut jobs = control.caller.task_client.jobs(request.before, limit)?;
    for result in jobs.iter_mut().filter_map(|job| job.result.as_mut()) {
        (result.stdout, result.stderr) = Default::default();
    }
    Ok(jobs)
}

/// Returns a job, with the reason if it waits for a computer.
pub(super) async fn get(control: &Control, request: GetJob) -> ApiResult<JobView> {
    control.caller.check_job_access(request.job)?;
    let mut view = control.caller.task_client.job(request.job).await?;
    if view.state == TaskPhase::Queued
        && view.reason.is_none()
        && let Ok(NewTask { queue, .. }) = NewTask::job(&view.spec, view.by)
    {
        let mut candidates = control.caller.messages().task_candidates(vec![queue]).await?;
        let blocked_queues = control.caller.task_client.apply_reservations(&mut candidates)?;
        let is_busy = candidates.values().any(|candidates| !candidates.is_empty());
        let reason = if is_busy {
            "all computers that may run it are busy"
        } else if !blocked_queues.is_empty() {
            "all computers that may run it are reserved for others"
        } else if !view.spec.secrets.is_empty() {
            "no computer may run it: check that the submitter and a computer that runs its \
             programs may read its secrets, and check the labels"
        } else {
            "no computer may run it: check the labels, which computers run programs of others, \
             that one has Linux or macOS and can confine a confined job, and that the submitter \
             is an operator"
        };
        view.reason = Some(reason.to_owned());
    }
    Ok(view)
}

pub(super) async fn output(control: &Control, request: GetJobOutput) -> ApiResult<JobOutputView> {
    control.caller.check_job_access(request.job)?;
    let (frames, mut output) = mpsc::channel::<OutputFrame>(FRAME_QUEUE_CAPACITY);
    let jobs = control.node.parts.jobs.clone();
    let reader = Task::spawn(async move { jobs.read(request.job, OutputPart::End, &frames).await });
    let max_len = usize::try_from(JobSpool::END_LEN).unwrap_or(usize::MAX);
    let mut text = Vec::new();
    let mut is_cut = false;
    while let Some(frame) = output.recv().await {
        text.extend(frame.bytes);
        let excess = text.len().saturating_sub(max_len);
        is_cut |= excess > 0;
        text.drain(..excess);
    }
    reader.await.map_err(|_ended| ErrorCode::Stopping)??;
    Ok(JobOutputView { text: String::from_utf8_lossy(&text).into_owned(), is_cut })
}

impl From<JobOutputError> for ApiError {
    fn from(error: JobOutputError) -> Self {
        match error {
            JobOutputError::State(error) => error.into(),
            JobOutputError::Content(error) => error.into(),
        }
    }
}

fn describe_needs(spec: &JobSpec) -> String {
    let labels = spec.needs.iter().map(|(label, value)| format!("{label}={value}"));
    labels.collect::<Vec<_>>().join(", ")
}

/// Returns the binary message for a piece of output.
pub(crate) fn to_message(frame: OutputFrame) -> Vec<u8> {
    let number = match frame.stream {
        JobStream::Stdout => 1,
        JobStream::Stderr => 2,
    };
    std::iter::once(number).chain(frame.bytes).collect()
}

/// Reads a binary message; `None` at the end of the output.
pub fn from_message(message: &[u8]) -> Option<(JobStream, &[u8])> {
    let (number, bytes) = message.split_first()?;
    Some((if *number == 1 { JobStream::Stdout } else { JobStream::Stderr }, bytes))
}
