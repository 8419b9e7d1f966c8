//! Implements `covey run`, `covey map` and `covey job`.

mod download;
pub(super) mod files;
mod map;
mod socket;

use std::{path::Path, pin::pin, time::Duration};

use covey_cluster_logic::tasks::{JobView, TaskPhase};
use covey_node::{
    control::{
        CancelTasks, GetJob, JobReply, JobRequest, ListJobs, ListLeftovers, ListNodes, RunJobs,
        WaitForTasks,
    },
    work::maps::{Downloads, FetchPattern},
};
use covey_types::job::{JobExit, JobSpec};
use tokio::time::sleep;

use super::{
    CliError, CliResult,
    args::{JobArgs, JobVerb, RunArgs},
    client::{Client, RESPONSE_TIMEOUT},
    data::leftovers,
    find_node, node,
    out::{Out, failure, table},
    task,
    text::{self, NodeNameTable},
};
use socket::JobSocket;

pub(super) use map::run as map;

/// Exit code for a job that ended without a result; `ssh` uses the same code for a lost connection.
const NO_RESULT_EXIT_CODE: u8 = 255;
/// Exit code that shells report for a program killed by `SIGPIPE`.
const BROKEN_PIPE_EXIT_CODE: u8 = 141;
/// Exit codes of shells for programs that are missing, or cannot be executed.
const CANNOT_RUN_EXIT_CODES: [u8; 2] = [126, 127];
/// Time after which the command prints why its job is still queued.
const QUEUED_NOTE_DELAY: Duration = Duration::from_secs(2);

/// Runs one command.
pub(super) async fn run(client: &Client, out: &Out, args: RunArgs) -> CliResult<()> {
    let RunArgs { send, fetch, no_input, detach, job, command } = args;
    let base_spec = spec(client, job).await?;
    let patterns = fetch.iter().map(|pattern| FetchPattern::new(pattern, Path::new(".")));
    let patterns = patterns.collect::<Result<Vec<_>, _>>()?;
    let send = files::send(client, send).await?;
    let stdin = if no_input { None } else { files::send_input(client, out).await? };
    let downloads = Downloads::begin();
    let base_spec = JobSpec { send, stdin, fetch, ..base_spec };
    let jobs = vec![files::with_command(client, &command, base_spec).await?];
    let jobs = RunJobs { jobs };
    if detach {
        let response = client.request(&jobs).await?;
        let number = response.tasks.first().copied().ok_or(CliError::MalformedResponse(None))?;
        out.result(&serde_json::json!({ "job": number }), || number.to_string());
        return Ok(());
    }
    let mut socket = JobSocket::open(client).await?;
    socket.send(&JobRequest::Run(jobs)).await?;
    let JobReply::Accepted(numbers) = socket.next().await? else {
        return Err(CliError::MalformedResponse(None));
    };
    let number = numbers.first().copied().ok_or(CliError::MalformedResponse(None))?;
    let view = {
        let mut job_end = pin!(follow(&mut socket, out, number));
        tokio::select! {
            view = &mut job_end => view?,
            () = sleep(QUEUED_NOTE_DELAY) => {
                explain_wait(client, out, number).await;
                job_end.await?
            }
        }
    };
    let fetch_result = download::fetch(client, &downloads, &view, &patterns).await;
    finish(client, out, &view, fetch_result).await
}

/// Prints the output of a job until its end, and returns its result.
async fn follow(socket: &mut JobSocket, out: &Out, number: u64) -> CliResult<JobView> {
    if !out.json {
        socket.print(out, number, true).await?;
    }
    if out.closed() {
        // The reader has left, for example `head` in `covey run … | head`.
        return Err(CliError::Exit(BROKEN_PIPE_EXIT_CODE));
    }
    loop {
        if let JobReply::Ended(views) = socket.next().await?
            && let Some(view) = views.into_iter().find(|view| view.job == number)
        {
            return Ok(view);
        }
    }
}

/// Explains why a job has not begun.
async fn explain_wait(client: &Client, out: &Out, job: u64) {
    if let Ok(JobView { state: TaskPhase::Queued, reason: Some(reason), .. }) =
        client.request(&GetJob { job }).await
    {
        out.note(&format!("waiting: {reason} ..."));
    }
}

/// Reports the outcome of a finished job, and returns a nonzero exit code as `CliError::Exit`. The
/// job counts as failed if `fetch_result` is an error.
async fn finish(
    client: &Client,
    out: &Out,
    view: &JobView,
    fetch_result: CliResult<()>,
) -> CliResult<()> {
    if out.json {
        out.json_line(view);
    }
    let Some(result) = &view.result else {
        out.note(&format!("covey: {}", describe_failure(view)));
        return Err(CliError::Exit(NO_RESULT_EXIT_CODE));
    };
    let file_error =
        fetch_result.err().map(|error| failure(&error)).or_else(|| describe_missing_files(view));
    if let Some(text) = &file_error {
        out.note(text);
        mention_files(out, view);
    }
    if matches!(result.exit, JobExit::Timeout(_) | JobExit::OverMemory(_)) {
        out.note(&format!("covey: job {} {}", view.job, describe_exit(result.exit)));
    }
    if result.fetched.is_none() {
        let request = ListLeftovers { agent: None, job: Some(view.job), node: Some(result.node) };
        leftovers::mention(client, out, &request).await;
    }
    let status = result.exit.status().max(u8::from(file_error.is_some()));
    if CANNOT_RUN_EXIT_CODES.contains(&status) {
        let names = node::names(client).await?;
        let name = names.of(result.node);
        out.note(&format!("covey: the job ran on {name}; `--on` and `--needs` choose another one"));
    }
    if status == 0 { Ok(()) } else { Err(CliError::Exit(status)) }
}

/// Describes a job that ended without a result.
fn describe_failure(view: &JobView) -> String {
    let reason = view.reason.as_deref().unwrap_or("it has no result");
    format!("job {} is {}: {reason}", view.job, task::phase(view.state))
}

/// Describes the end of a program, in words that follow the name of its job.
fn describe_exit(exit: JobExit) -> String {
    match exit {
        JobExit::Code(code) => format!("ended with exit code {code}"),
        JobExit::Signal(signal) => format!("was ended by signal {signal}"),
        JobExit::Timeout(ms) => {
            format!("was ended after its timeout of {}", text::span(Duration::from_millis(ms)))
        }
        JobExit::OverMemory(mib) => format!("was killed above its memory limit of {mib} MiB"),
    }
}

/// Returns a message if a job with a result has produced none of the requested files.
fn describe_missing_files(view: &JobView) -> Option<String> {
    let result = view.result.as_ref()?;
    let is_missing = result.fetched.is_none() && !view.spec.fetch.is_empty();
    is_missing.then(|| format!("covey: job {} has left no files that match `--fetch`", view.job))
}

/// Returns the specification of a job without its command and files.
pub(super) async fn spec(client: &Client, args: JobArgs) -> CliResult<JobSpec> {
    let JobArgs { on, needs, env, secret, timeout, memory, cpu_percent, confinement } = args;
    let node = match on {
        Some(text) => {
            let nodes = client.request(&ListNodes {}).await?;
            Some(find_node::node(&text, &find_node::named(&nodes))?)
        }
        None => None,
    };
    let needs = needs.into_iter().collect();
    let env = env.into_iter().collect();
    let timeout_ms = timeout.map(text::millis);
    let confinement = confinement.confinement();
    let spec = JobSpec {
        node,
        needs,
        env,
        secrets: secret,
        timeout_ms,
        confinement,
        memory_mib: memory,
        cpu_percent,
        ..JobSpec::default()
    };
    spec.check().map_err(|error| CliError::Usage(error.to_string()))?;
    Ok(spec)
}

/// Implements `covey job`.
pub(super) async fn manage(client: &Client, out: &Out, verb: JobVerb) -> CliResult<()> {
    match verb {
        JobVerb::Ls { limit } => {
            let jobs = client.request(&ListJobs { before: None, limit: Some(limit) }).await?;
            let names = node::names_for(client, out).await?;
            out.result(&jobs, || job_table(&jobs, &names));
        }
        JobVerb::Show { job } => {
            let view = client.request(&GetJob { job }).await?;
            let names = node::names_for(client, out).await?;
            out.result(&view, || {
                let details = view
                    .result
                    .as_ref()
                    .map(|result| format!("{:#}", covey_node::control::to_json(result)));
                let parts =
                    [Some(job_table(std::slice::from_ref(&view), &names)), view.reason.clone()];
                parts.into_iter().chain([details]).flatten().collect::<Vec<_>>().join("\n")
            });
        }
        JobVerb::Logs { job, follow } => {
            JobSocket::open(client).await?.print(out, job, follow).await?;
        }
        JobVerb::Map { verb } => map::manage(client, out, verb).await?,
        JobVerb::Wait { job } => wait(client, out, job).await?,
        JobVerb::Fetch { job } => fetch_again(client, out, job).await?,
        JobVerb::Cancel { jobs } => {
            let response = client.request(&CancelTasks { tasks: jobs }).await?;
            out.result(&response, || format!("cancelled {} jobs", response.tasks.len()));
        }
    }
    Ok(())
}

/// Waits until a job has ended, and returns a nonzero exit code as `CliError::Exit`.
async fn wait(client: &Client, out: &Out, job: u64) -> CliResult<()> {
    loop {
        let view = client.request(&GetJob { job }).await?;
        if !matches!(view.state, TaskPhase::Queued | TaskPhase::Running) {
            mention_files(out, &view);
            return finish(client, out, &view, Ok(())).await;
        }
        let request = WaitForTasks { tasks: vec![job], wait_ms: text::millis(task::MAX_WAIT) };
        client.request_within(&request, task::MAX_WAIT + RESPONSE_TIMEOUT).await?;
    }
}

/// Downloads the files of a job whose submitter has not received them.
async fn fetch_again(client: &Client, out: &Out, job: u64) -> CliResult<()> {
    let view = client.request(&GetJob { job }).await?;
    if !has_files(&view) {
        let state = state_label(&view);
        return Err(CliError::Failed(format!("job {job} is {state}, and has no files to fetch")));
    }

    let patterns = view.spec.fetch.iter().map(|pattern| FetchPattern::new(pattern, Path::new(".")));
    let patterns = patterns.collect::<Result<Vec<_>, _>>()?;
    download::fetch(client, &Downloads::without_replacing(), &view, &patterns).await?;
    out.result(&view, || format!("fetched the files of job {job}"));
    Ok(())
}

/// Names the command that downloads the files of a job, if it has any.
fn mention_files(out: &Out, view: &JobView) {
    if has_files(view) {
        out.note(&format!("`covey job fetch {}` brings its files to the current folder", view.job));
    }
}

fn has_files(view: &JobView) -> bool {
    view.result.as_ref().is_some_and(|result| result.fetched.is_some())
}

fn job_table(jobs: &[JobView], names: &NodeNameTable) -> String {
    let dash = || "-".to_owned();
    let row = |job: &JobView| {
        let duration = job.result.as_ref().map(|result| Duration::from_millis(result.took_ms));
        vec![
            job.job.to_string(),
            state_label(job).to_owned(),
            job.node.map_or_else(dash, |node| names.of(node)),
            job.result.as_ref().map_or_else(dash, |result| result.exit.status().to_string()),
            duration.map_or_else(dash, text::span),
            text::format_time(job.at),
            shlex::try_join(job.spec.command.iter().map(String::as_str)).unwrap_or_default()
                + job.spec.arguments.map_or("", |_| " …"),
        ]
    };
    let rows: Vec<_> = jobs.iter().map(row).collect();
    table(&[">JOB", "STATE", "NODE", ">EXIT", ">TOOK", "SUBMITTED", "COMMAND"], &rows)
}

/// Returns the state of a job. Its task is done after any exit of the program, also a failed one.
fn state_label(job: &JobView) -> &'static str {
    let has_failed = job.result.as_ref().is_some_and(|result| !result.exit.is_success());
    task::phase(if has_failed { TaskPhase::Failed } else { job.state })
}

#[cfg(test)]
mod tests {
    use covey_types::{
        ContentId, NodeId, Wall,
        job::{JobOutput, JobResult},
    };

    use super::*;

    #[test]
    fn missing_files_are_reported_if_any_were_requested() {
        let view = |fetch, fetched| ended_job(JobExit::Code(0), fetch, fetched);

        assert!(describe_missing_files(&view(&["*.gz"], None)).is_some());
        assert_eq!(describe_missing_files(&view(&["*.gz"], Some(ContentId([1; 32])))), None);
        assert_eq!(describe_missing_files(&view(&[], None)), None);
    }

    #[test]
    fn only_a_job_with_exit_code_zero_is_listed_as_done() {
        let label = |exit| state_label(&ended_job(exit, &[], None));

        assert_eq!(label(JobExit::Code(0)), "done");
        for exit in [JobExit::Code(1), JobExit::Signal(9), JobExit::Timeout(1_000)] {
            assert_eq!(label(exit), "failed");
        }
    }

    fn ended_job(exit: JobExit, fetch: &[&str], fetched: Option<ContentId>) -> JobView {
        let node = NodeId([1; 32]);
        let stdout = JobOutput::default();
        let stderr = JobOutput::default();
        let result = JobResult { exit, node, took_ms: 1, stdout, stderr, out: None, fetched };
        let fetch = fetch.iter().map(|pattern| (*pattern).to_owned()).collect();
        JobView {
            job: 7,
            spec: JobSpec { fetch, ..JobSpec::default() },
            state: TaskPhase::Done,
            node: Some(node),
            name: None,
            by: node,
            at: Wall(0),
            elapsed_ms: 1,
            result: Some(result),
            reason: None,
        }
    }
}
