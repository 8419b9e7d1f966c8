//! Commands about jobs, and the messages of a client that runs them.
//!
//! A *job* is one run of a command on one computer, and the cluster queues it as a task. A *map* is
//! a set of jobs with one job for each input. A client that stays connected to its jobs, such as
//! the command line, exchanges [`JobRequest`] and [`JobReply`] with the node over a socket.

use covey_cluster_logic::tasks::{JobClass, JobView, NewTask, Queue, TaskPhase};
use covey_os::task::Task;
use covey_runner::{JobSpool, JobStream, OutputFrame};
use covey_types::{
    Name,
    certificate::Role,
    job::{JobOutput, JobSpec},
};
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use ts_rs::TS;

use super::{ApiError, ApiResult, Control, ErrorCode, TasksSubmitted, dispatch::up_to};
use crate::{
    jobs::{JobOutputError, OutputForm, OutputPart},
    reservations::{describe, held_by_other},
};

/// Runs commands, each once on the least busy computer. They continue without the client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RunJobs {
    /// Jobs: at most 1,000, and 64 KiB in total.
    #[ts(type = "Array<Partial<JobSpec>>")]
    pub jobs: Vec<JobSpec>,
}

/// Runs a map. The client supplies the jobs bit by bit, whenever it gets [`JobReply::Wanted`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunMap {
    /// Name of the map. If an equal job has succeeded under this name before, its result is reused,
    /// unless files of that result were deleted.
    pub name: Option<Name>,
    /// Number of jobs.
    pub size: usize,
    /// Maximum number of jobs that are queued or running; default 2,000.
    pub max_open: Option<u16>,
    /// Whether a detached map continues after a job has failed. If the map is not detached, its
    /// client decides when to stop, because the client's download of a result can fail too.
    pub keep_going: bool,
    /// `true` if the map continues without the client, which first sends all jobs.
    pub detach: bool,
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

/// Reads the end of the output that a job has written so far.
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

/// Message from a client to the node, on the job socket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JobRequest {
    /// Runs jobs, which are cancelled when the socket closes.
    Run(RunJobs),
    /// Starts a map. A socket can run only one.
    Map(RunMap),
    /// Supplies the jobs that [`JobReply::Wanted`] asked for, by index; `None` skips an index.
    Supply(Vec<(usize, Option<JobSpec>)>),
    /// Asks for the results of the detached map with this id, until the map has ended.
    Wait(u64),
    /// Asks for the output of a job. If `follows` is set, output keeps coming until the job ends.
    ///
    /// The output arrives in binary messages, whose first byte is 1 for standard output and 2 for
    /// standard error. An empty message marks the end. Unless `is_exact` is set, secrets in the
    /// standard output appear as `***`.
    Read { job: u64, follows: bool, is_exact: bool },
}

/// Message from the node to a client, on the job socket.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JobReply {
    /// Numbers of the jobs of a [`JobRequest::Run`], in order.
    Accepted(Vec<u64>),
    /// Jobs that have ended.
    Ended(Vec<JobView>),
    /// The map has room for the jobs with these indexes.
    Wanted(Vec<usize>),
    /// Jobs of the map that have ended, by index.
    Results(Vec<(usize, JobView)>),
    /// A job of a detached map has no result.
    Missing { index: usize, reason: String },
    /// The map was cancelled, so some of its jobs have no result.
    Cancelled,
    /// No further results of the map follow.
    MapEnded,
    /// The map continues under this id, without the client.
    Detached(u64),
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
    control.caller.check_submitter().await?;
    control.node.primitives().wait_for_group().await?;

    // A job may itself submit jobs. Their level says how deeply they are nested.
    let parent = control.caller.job();
    let task_client = &control.caller.task_client;
    let class = JobClass::Level(task_client.job_level(parent.map(|job| job.id))?);
    let mut jobs = Vec::new();
    for spec in request.jobs {
        jobs.push(new_task(control, spec, class)?);
    }

    let tasks = task_client.submit(jobs).await?;
    if let Some(parent) = parent {
        parent.add_children(&tasks);
    }

    Ok(TasksSubmitted { tasks })
}

/// Returns the task for a job of the caller, with no more rights than the caller has.
pub(crate) fn new_task(control: &Control, spec: JobSpec, class: JobClass) -> ApiResult<NewTask> {
    if spec.command.first().is_none_or(String::is_empty) {
        return Err(ErrorCode::bad_value("command", "").into());
    }

    let spec = control.caller.restrict_job(spec)?;
    NewTask::job_of_class(&spec, control.node.id(), class)
        .map_err(|_invalid| ErrorCode::bad_value("needs", describe_needs(&spec)).into())
}

pub(super) async fn list(control: &Control, request: ListJobs) -> ApiResult<Vec<JobView>> {
    let limit = up_to("limit", request.limit.unwrap_or(DEFAULT_LIST_LIMIT), MAX_LIST_LIMIT)?;
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);

    control.node.primitives().wait_for_group().await?;
    let mut jobs = control.caller.task_client.jobs(request.before, limit)?;

    // A list carries no output; clients read the output of each job separately.
    for job in &mut jobs {
        if let Some(result) = &mut job.result {
            result.stdout = JobOutput::default();
            result.stderr = JobOutput::default();
        }
    }

    control.caller.redact_jobs(&mut jobs).await?;
    Ok(jobs)
}

/// Returns a job, with the reason if it waits for a computer.
pub(super) async fn get(control: &Control, request: GetJob) -> ApiResult<JobView> {
    control.caller.check_job_access(request.job)?;
    let mut view = control.caller.task_client.job(request.job).await?;

    // Rebuild the job's task only to learn which queue it waits in.
    if view.state == TaskPhase::Queued
        && view.reason.is_none()
        && let Ok(NewTask { queue, .. }) = NewTask::job(&view.spec, view.by)
    {
        let reason = explain_wait(control, &view, queue).await?;
        view.reason = Some(reason);
    }

    control.caller.redact_jobs(std::slice::from_mut(&mut view)).await?;
    Ok(view)
}

/// Explains why no computer has started `job`, which waits in `queue`.
async fn explain_wait(control: &Control, job: &JobView, queue: Queue) -> ApiResult<String> {
    // Find the computers that could run the job, first with and then without those that other users
    // have reserved. The difference shows whether a reservation is the cause.
    let mut candidates = control.caller.messages().task_candidates(vec![queue]).await?;
    let suitable: Vec<_> = candidates.values().flatten().cloned().collect();
    control.caller.task_client.apply_reservations(&mut candidates)?;
    let members = control.caller.read(covey_node_logic::Node::nodes).await?;

    let has_unreserved_candidate = candidates.values().any(|remaining| !remaining.is_empty());
    if has_unreserved_candidate {
        return Ok("all computers that may run it are busy".to_owned());
    }

    // If the suitable computers are reserved for others, name the reservation that ends first.
    let consensus = &control.node.parts.consensus;
    let first_to_end = suitable
        .iter()
        .filter_map(|candidate| held_by_other(consensus, candidate.node, job.by))
        .min_by_key(|reservation| reservation.end);
    if let Some(reservation) = first_to_end {
        return Ok(describe(&reservation, &members));
    }

    let reason = if job.spec.secrets.is_empty() {
        "no computer may run it: check that a computer with Linux or macOS has the required \
         labels, accepts programs from other computers and can confine the job if it is confined, \
         and that the job comes from an admin"
    } else {
        "no computer may run it: check that a computer that runs its programs may read its \
         secrets, and check the labels"
    };
    Ok(reason.to_owned())
}

pub(super) async fn output(control: &Control, request: GetJobOutput) -> ApiResult<JobOutputView> {
    control.caller.check_job_access(request.job)?;

    let (frames, mut output) = mpsc::channel::<OutputFrame>(FRAME_QUEUE_CAPACITY);
    let jobs = control.node.parts.jobs.clone();
    let reader = Task::spawn(async move {
        jobs.read(request.job, OutputPart::End, OutputForm::Masked, &frames)
            .await
    });

    // Keep only the last `max_len` bytes of the frames.
    let max_len = usize::try_from(JobSpool::END_LEN).unwrap_or(usize::MAX);
    let mut text = Vec::new();
    let mut is_cut = false;
    while let Some(frame) = output.recv().await {
        text.extend(frame.bytes);
        let excess = text.len().saturating_sub(max_len);
        if excess > 0 {
            text.drain(..excess);
            is_cut = true;
        }
    }

    // The channel also closes when the reader fails, so its result has to be checked.
    let read_result = reader.await.map_err(|_ended| ErrorCode::Stopping)?;
    read_result?;

    Ok(JobOutputView { text: String::from_utf8_lossy(&text).into_owned(), is_cut })
}

impl From<JobOutputError> for ApiError {
    fn from(error: JobOutputError) -> Self {
        match error {
            JobOutputError::State(error) => error.into(),
            JobOutputError::Content(error) => error.into(),
            JobOutputError::Masked => ErrorCode::OutputMasked.into(),
            JobOutputError::Observer => ErrorCode::Forbidden { required_role: Role::Worker }.into(),
        }
    }
}

/// Lists the labels that a job needs, in the form `label=value`.
fn describe_needs(spec: &JobSpec) -> String {
    let labels: Vec<String> = spec
        .needs
        .iter()
        .map(|(label, value)| format!("{label}={value}"))
        .collect();
    labels.join(", ")
}

/// Encodes a piece of output as a binary message; [`JobRequest::Read`] describes the format.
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
    let stream = if *number == 1 {
        JobStream::Stdout
    } else {
        JobStream::Stderr
    };
    Some((stream, bytes))
}
