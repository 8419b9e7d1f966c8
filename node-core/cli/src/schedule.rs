//! Implements `covey schedule`, the cron of the cluster.
//!
//! At the times of its cron expression, a schedule starts either a job, which runs a command, or a
//! task for an agent with certain capabilities. It also keeps a record of its recent runs.

use std::{
    env,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_cluster_logic::schedules::{AloneRule, RunState, ScheduledRun};
use covey_node::control::{
    AddSchedule, ListSchedules, NewTaskRequest, RemoveSchedule, RunSchedule, ScheduleView,
    ScheduledWork,
};
use covey_os::clock;
use covey_types::{
    Wall,
    agent::{TaskPriority, relative_program},
    event::Excerpt,
    job::JobSpec,
};

use super::{
    CliError, CliResult,
    args::{ScheduleArgs, ScheduleVerb},
    client::Client,
    job::{self, files},
    out::{Out, table},
    text,
};

pub(super) async fn run(client: &Client, out: &Out, verb: ScheduleVerb) -> CliResult<()> {
    match verb {
        ScheduleVerb::Add(args) => add(client, out, *args).await?,
        ScheduleVerb::Ls => {
            let schedules = client.request(&ListSchedules {}).await?;
            out.result(&schedules, || schedule_table(&schedules, clock::wall()));
        }
        ScheduleVerb::Show { name } => {
            let schedules = client.request(&ListSchedules {}).await?;
            let Some(schedule) = schedules.into_iter().find(|schedule| schedule.name == name)
            else {
                return Err(CliError::Failed(format!("there is no schedule {name}")));
            };
            out.result(&schedule, || schedule_details(&schedule));
        }
        ScheduleVerb::Rm { name } => {
            client.request(&RemoveSchedule { name: name.clone() }).await?;
            out.done(&format!("removed {name}"));
        }
        ScheduleVerb::Run { name } => {
            let response = client.request(&RunSchedule { name: name.clone() }).await?;
            out.result(&response, || format!("started {name} as task {}", response.task));
        }
    }

    Ok(())
}

async fn add(client: &Client, out: &Out, args: ScheduleArgs) -> CliResult<()> {
    let ScheduleArgs { name, cron, tz, missed, overlap, alone, replace, send, job, cap, command } =
        args;

    // With `--cap`, the words after `--` are a method and its parameters instead of a command.
    let work = if cap.is_empty() {
        if let [word] = command.as_slice()
            && word.contains(char::is_whitespace)
        {
            out.note(
                "the whole command is quoted as one word; remove the quotes, or use `-- sh -c \
                 LINE` for a crontab line",
            );
        }

        // The job may run on any computer, so a script such as `./backup.sh` is uploaded with it.
        let mut paths = send;
        if let Some(program) = local_program(&command, &paths) {
            paths.push(program);
        }
        let uploaded = files::send(client, paths).await?;
        let base_spec = job::spec(client, job).await?;
        ScheduledWork::Job(JobSpec { command, send: uploaded, ..base_spec })
    } else {
        let timeout_ms = job.timeout.map(text::millis);
        ScheduledWork::Task(NewTaskRequest { timeout_ms, ..parse_task(cap, &command)? })
    };

    let zone = tz.or_else(|| env::var("TZ").ok().filter(|zone| is_zone_name(zone)));
    let request =
        AddSchedule { name: name.clone(), cron, zone, missed, overlap, alone, work, replace };
    let response = client.request(&request).await?;

    out.result(&response, || {
        format!(
            "{name} runs next at {}; time zone {}",
            text::format_time(response.next),
            response.zone
        )
    });
    Ok(())
}

/// Returns the program of a command such as `./backup.sh`, if it exists here and is not yet among
/// the `sent` paths.
fn local_program(command: &[String], sent: &[PathBuf]) -> Option<PathBuf> {
    let program = Path::new(relative_program(command.first()?)?);
    if !program.is_file() {
        return None;
    }

    let is_sent = sent.iter().any(|path| program.starts_with(path.trim_prefix(".")));
    if is_sent { None } else { Some(program.to_owned()) }
}

/// Whether a value of `TZ` is a zone name such as `Europe/Berlin`. The variable may also hold a
/// path (`:/etc/localtime`) or a POSIX rule (`CET-1CEST,M3.5.0,M10.5.0/3`), which we don't pass on.
fn is_zone_name(text: &str) -> bool {
    let is_name = text.starts_with(char::is_uppercase) && text.contains('/') && !text.contains(',');
    is_name || text == "UTC"
}

/// Builds a task from the words `METHOD [JSON]`, with defaults for all other options.
fn parse_task(capabilities: Vec<String>, words: &[String]) -> CliResult<NewTaskRequest> {
    let (method, params) = match words {
        [method] => (method, "null"),
        [method, params] => (method, params.as_str()),
        _ => return Err(CliError::Usage("with --cap, give `-- METHOD [JSON]`".to_owned())),
    };
    let params = serde_json::from_str(params)
        .map_err(|error| CliError::Usage(format!("the parameters are no JSON: {error}")))?;

    Ok(NewTaskRequest {
        capabilities,
        method: method.clone(),
        params,
        priority: TaskPriority::default(),
        ttl_ms: None,
        timeout_ms: None,
        attempts: None,
        key: None,
        pay: None,
    })
}

fn schedule_table(schedules: &[ScheduleView], now: Wall) -> String {
    if schedules.is_empty() {
        return "No schedules yet. Add one: covey schedule add NAME '0 2 * * *' -- COMMAND"
            .to_owned();
    }

    let mut rows = Vec::new();
    for schedule in schedules {
        let latest_run = schedule
            .runs
            .last()
            .map(|run| format!("{} {} ago", state_label(run), text::ago(now, run.planned)));
        rows.push(vec![
            schedule.name.to_string(),
            schedule.cron.clone(),
            schedule.zone.clone(),
            text::or_dash(schedule.next.map(text::format_time)),
            text::or_dash(latest_run),
            schedule.work.clone(),
        ]);
    }

    table(&["NAME", "CRON", "ZONE", "NEXT", "LATEST", "RUNS"], &rows)
}

/// Describes a schedule, followed by its runs with the newest first.
fn schedule_details(schedule: &ScheduleView) -> String {
    let mut rows = Vec::new();
    for run in schedule.runs.iter().rev() {
        rows.push(vec![
            text::format_time(run.planned),
            state_label(run).to_owned(),
            run.count.to_string(),
            text::or_dash(run.task),
            run.reason.as_ref().map_or("", Excerpt::as_str).to_owned(),
        ]);
    }
    let runs = table(&["PLANNED", "STATE", ">TIMES", ">TASK", "REASON"], &rows);

    let mut lines = vec![schedule_table(std::slice::from_ref(schedule), clock::wall())];
    if let Some(timeout) = schedule.timeout_ms.map(Duration::from_millis) {
        lines.push(format!("A run is ended after {}.", text::span(timeout)));
    }
    if schedule.alone == AloneRule::Wait {
        lines.push("Runs wait for a majority of the voters.".to_owned());
    }

    format!("{}\n\n{runs}", lines.join("\n"))
}

fn state_label(run: &ScheduledRun) -> &'static str {
    let is_cancelled = run
        .reason
        .as_ref()
        .is_some_and(|reason| reason.as_str() == "cancelled");
    match run.state {
        RunState::Waiting => "waiting",
        RunState::Queued => "queued",
        RunState::Running => "running",
        RunState::Done => "done",
        RunState::Failed if is_cancelled => "cancelled",
        RunState::Failed => "failed",
        RunState::Missed => "missed",
        RunState::Skipped => "skipped",
    }
}
