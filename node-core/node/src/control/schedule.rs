//! Commands about schedules, which start a job or a task at the times of a cron line.
//!
//! Schedules are part of the cluster state, so every change is proposed to the Raft log. This
//! module validates the requests; `schedules` starts the runs when they are due.

use std::iter::successors;

use covey_cluster_logic::{
    cluster_state::ApplyResponse,
    schedules::{
        AloneRule, MissedRule, OverlapRule, Schedule, ScheduleCommand, SchedulePlan,
        ScheduleResponse, ScheduledRun,
    },
    tasks::{JobClass, NewTask, TaskPayload, Tasks},
};
use covey_os::clock;
use covey_raft::{PROPOSE_TIMEOUT, ProposeError};
use covey_types::{Name, NodeId, Wall, job::JobSpec};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    ApiResult, Control, ErrorCode, ListSchedules, requests::requests_with, task::NewTaskRequest,
};
use crate::schedules::Calendar;

/// Adds a schedule, whose work starts at each planned time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct AddSchedule {
    pub name: Name,
    /// Cron line: minute, hour, day of the month, month, day of the week; optionally seconds first.
    pub cron: String,
    /// Name of the time zone, such as `Europe/Berlin`; default: the zone of this computer.
    pub zone: Option<String>,
    /// What to do about runs that no node could start on time.
    #[serde(default)]
    #[ts(as = "Option<MissedRule>", optional)]
    pub missed: MissedRule,
    /// What to do if a run is due while the previous run has not ended.
    #[serde(default)]
    #[ts(as = "Option<OverlapRule>", optional)]
    pub overlap: OverlapRule,
    /// What to do if one of two computers is lost, so that the other has no majority.
    #[serde(default)]
    #[ts(as = "Option<AloneRule>", optional)]
    pub alone: AloneRule,
    pub work: ScheduledWork,
    /// `true` changes the existing schedule of this name, which keeps its runs.
    #[serde(default)]
    #[ts(as = "Option<bool>", optional)]
    pub replace: bool,
}

/// Computes the next planned times of a cron line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct PreviewSchedule {
    pub cron: String,
    /// Name of the time zone; default: the zone of this computer.
    pub zone: Option<String>,
}

/// Next planned times of a cron line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SchedulePreview {
    pub times: Vec<Wall>,
    pub zone: String,
    /// Reason why the line has no planned times.
    pub problem: Option<String>,
}

/// Work of a schedule.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ScheduledWork {
    /// Command, without standard input. A run whose computer is lost starts again on another one.
    Job(#[ts(type = "Partial<JobSpec>")] JobSpec),
    /// Task for an agent, without an idempotency key or a payment.
    Task(NewTaskRequest),
}

/// Added schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ScheduleAdded {
    /// First planned time.
    pub next: Wall,
    pub zone: String,
}

requests_with! {
    { pub name: Name }
    /// Removes a schedule; its current run continues.
    RemoveSchedule
    /// Starts the work of a schedule at once, besides the planned times.
    RunSchedule
}

/// Started run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ScheduleStarted {
    pub task: u64,
}

/// Schedule with its next planned time and its latest runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ScheduleView {
    pub name: Name,
    pub cron: String,
    pub zone: String,
    pub missed: MissedRule,
    pub overlap: OverlapRule,
    pub alone: AloneRule,
    /// Time after which a run is aborted, in milliseconds; `None` means 30 days.
    pub timeout_ms: Option<u64>,
    /// Command line of the job, or method and capabilities of the task.
    pub work: String,
    /// Job of each run; `None` for a task.
    pub job: Option<JobSpec>,
    /// Node whose user added the schedule.
    pub owner: NodeId,
    /// Next planned time.
    pub next: Option<Wall>,
    /// Latest runs, oldest first, at most 30.
    pub runs: Vec<ScheduledRun>,
}

/// Number of planned times in a preview.
const PREVIEWED_TIMES: usize = 3;

pub(super) async fn add(control: &Control, request: AddSchedule) -> ApiResult<ScheduleAdded> {
    let AddSchedule { name, cron, zone, missed, overlap, alone, work, replace } = request;
    let zone = zone.unwrap_or_else(local_zone);
    let now = clock::wall();
    let next = Calendar::new(&cron, &zone)
        .and_then(|calendar| calendar.next(now))
        .map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;

    // The task's `session` names its submitter. It is left empty at first, and then set to the name
    // of the schedule for both kinds of work.
    let task = match work {
        ScheduledWork::Job(job) => job_task(&job, control.node.id(), alone)?,
        ScheduledWork::Task(task) => task.into_task(None, &control.caller)?,
    };
    let task = NewTask { session: Some(name.clone()), ..task };
    let plan = Box::new(SchedulePlan { cron, zone: zone.clone(), missed, overlap, task, alone });

    let command = if replace {
        // Replacing a schedule makes this node its owner, and the owner keeps the job's files.
        // Fetch them from whichever members have announced that they have them.
        let files: Vec<_> = match plan.task.payload.job() {
            Some(job) => job.files().collect(),
            None => Vec::new(),
        };
        let known_providers: &[NodeId] = &[];
        for id in files {
            control.node.parts.content.fetch(id, known_providers).await?;
        }
        ScheduleCommand::Change { name, plan, after: now }
    } else {
        ScheduleCommand::Add { name, plan, after: now }
    };
    propose(control, command).await?;

    Ok(ScheduleAdded { next, zone })
}

pub(super) async fn preview(_: &Control, request: PreviewSchedule) -> ApiResult<SchedulePreview> {
    let zone = request.zone.unwrap_or_else(local_zone);
    let times = Calendar::new(&request.cron, &zone).and_then(|calendar| {
        let first = calendar.next(clock::wall())?;
        let times = successors(Some(first), |time| calendar.next(*time).ok());
        Ok(times.take(PREVIEWED_TIMES).collect::<Vec<_>>())
    });

    // An invalid line is a result of the preview, not a failure of the command.
    Ok(match times {
        Ok(times) => SchedulePreview { times, zone, problem: None },
        Err(error) => SchedulePreview { times: Vec::new(), zone, problem: Some(error.to_string()) },
    })
}

/// Returns the time zone of this computer; UTC for a system without a time zone.
fn local_zone() -> String {
    iana_time_zone::get_timezone().unwrap_or_else(|_| "UTC".to_owned())
}

pub(super) async fn list(control: &Control, _: ListSchedules) -> ApiResult<Vec<ScheduleView>> {
    let group = control.node.primitives().wait_for_group().await?;
    let now = clock::wall();

    let mut views: Vec<ScheduleView> = group.read_tasks(|state| {
        state
            .schedules()
            .iter()
            .map(|(name, schedule)| view(name, schedule, state.tasks(), now))
            .collect()
    });
    control.caller.redact_jobs(&mut views).await?;
    Ok(views)
}

pub(super) async fn remove(control: &Control, request: RemoveSchedule) -> ApiResult<()> {
    propose(control, ScheduleCommand::Remove { name: request.name }).await?;
    Ok(())
}

pub(super) async fn run(control: &Control, request: RunSchedule) -> ApiResult<ScheduleStarted> {
    match propose(control, ScheduleCommand::Start { name: request.name }).await? {
        ScheduleResponse::Started { task } => Ok(ScheduleStarted { task }),
        ScheduleResponse::Done => Err(ProposeError::Unknown.into()),
    }
}

/// Proposes a change, and waits until this node has applied it.
async fn propose(control: &Control, command: ScheduleCommand) -> ApiResult<ScheduleResponse> {
    let group = control.node.primitives().wait_for_group().await?;
    let idempotency_key = None;
    let ApplyResponse::Schedules(response) =
        group.propose(command, idempotency_key, PROPOSE_TIMEOUT).await?
    else {
        return Err(ProposeError::Unknown.into());
    };

    // An empty linearizable read waits until this node has applied the change, so that the client's
    // next read shows it. A failure is ignored, because the change is already committed.
    //
    // The wait is skipped if this node works in an overlay: a local copy of the state that it uses
    // while it has no majority. A linearizable read would need that majority.
    if !group.has_overlay() {
        let _ = group.read_linearizable(PROPOSE_TIMEOUT, |_| ()).await;
    }

    Ok(response)
}

/// Validates the job of a schedule, and wraps it in the task that is submitted for each run.
fn job_task(job: &JobSpec, owner: NodeId, alone: AloneRule) -> ApiResult<NewTask> {
    job.check()
        .map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;
    if job.command.is_empty() || job.stdin.is_some() || job.arguments.is_some() {
        let reason =
            "the job of a schedule has a command, and neither standard input nor stored arguments"
                .to_owned();
        return Err(ErrorCode::BadArguments { reason }.into());
    }

    NewTask::job_of_class(job, owner, JobClass::Scheduled(alone))
        .map_err(|error| ErrorCode::BadArguments { reason: error.to_string() }.into())
}

fn view(name: &Name, schedule: &Schedule, tasks: &Tasks, now: Wall) -> ScheduleView {
    let Schedule { plan, owner, last, .. } = schedule;
    let SchedulePlan { cron, zone, missed, overlap, task, alone } = plan;

    // `last` is the latest planned time that has been handled. It is later than `now` if this
    // node's clock is behind, and must not be shown as the next run then.
    let next = Calendar::new(cron, zone).and_then(|calendar| calendar.next(now.max(*last)));
    let timeout_ms = task.stated_timeout_ms();

    ScheduleView {
        name: name.clone(),
        cron: cron.clone(),
        zone: zone.clone(),
        missed: *missed,
        overlap: *overlap,
        alone: *alone,
        timeout_ms,
        work: work_text(task),
        job: task.payload.job().map(|job| JobSpec { timeout_ms, ..job.clone() }),
        owner: *owner,
        next: next.ok(),
        runs: schedule.run_views(tasks),
    }
}

/// Describes the work of a schedule for people: as a command line, or as a method and its queue.
fn work_text(task: &NewTask) -> String {
    match &task.payload {
        TaskPayload::Job(job) => {
            let words = job.command.iter().map(String::as_str);
            shlex::try_join(words).unwrap_or_else(|_| job.command.join(" "))
        }
        TaskPayload::Call { method, .. } => format!("{method} ({})", task.queue),
    }
}
