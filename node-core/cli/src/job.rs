//! Implements `covey run`, `covey map` and `covey job`.
//!
//! A job is one run of a command on one node. `covey run` makes it feel like a local command: it
//! uploads the files and standard input, prints the output as it arrives, downloads the requested
//! files, and exits with the job's exit code. `covey job` inspects jobs afterwards.
//!
//! The cluster queues each job as a task, so a job's number is also valid in requests about tasks.

mod download;
pub(super) mod files;
mod map;
mod socket;

use std::{path::Path, pin::pin, time::Duration};

use covey_cluster_logic::tasks::{JobView, TaskPhase};
use covey_node::{
    control::{
        CancelTasks, GetJob, JobReply, JobRequest, ListJobs, ListLeftovers, RunJobs, WaitForTasks,
    },
    maps::{Downloads, FetchPattern},
};
use covey_types::job::{JobExit, JobSpec};
use socket::JobSocket;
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

pub(super) use map::run as map;

/// Exit code for a job that ended without a result; `ssh` uses the same code for a lost connection.
const NO_RESULT_EXIT_CODE: u8 = 255;
/// Exit code that shells report for a program killed by `SIGPIPE`.
const BROKEN_PIPE_EXIT_CODE: u8 = 141;
/// Exit codes of shells for programs that are missing, or cannot be executed.
const CANNOT_RUN_EXIT_CODES: [u8; 2] = [126, 127];
/// Time after which the command prints why its job is still queued.
const QUEUED_NOTE_DELAY: Duration = Duration::from_secs(2);

/// Implements `covey run`.
pub(super) async fn run(client: &Client, out: &Out, args: RunArgs) -> CliResult<()> {
    let RunArgs { send, fetch, no_input, detach, job, command } = args;
    let base_spec = spec(client, job).await?;
    let patterns = patterns_in_current_folder(&fetch)?;

    let send = files::send(client, send).await?;
    let stdin = if no_input {
        None
    } else {
        files::send_input(client, out).await?
    };
    // This records the time, so that downloads don't overwrite files that the user edits from now
    // on.
    let downloads = Downloads::begin();
    let base_spec = JobSpec { send, stdin, fetch, ..base_spec };
    let job_spec = files::with_command(client, &command, base_spec).await?;
    let jobs = RunJobs { jobs: vec![job_spec] };

    if detach {
        let response = client.request(&jobs).await?;
        let number = response
            .tasks
            .first()
            .copied()
            .ok_or(CliError::MalformedResponse(None))?;
        out.result(&serde_json::json!({ "job": number }), || number.to_string());
        return Ok(());
    }

    // The node cancels the job when this socket closes, for example after Ctrl-C.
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

/// Parses the patterns of `--fetch` for a download into the current folder.
fn patterns_in_current_folder(fetch: &[String]) -> CliResult<Vec<FetchPattern>> {
    let mut patterns = Vec::new();
    for pattern in fetch {
        patterns.push(FetchPattern::new(pattern, Path::new("."))?);
    }
    Ok(patterns)
}

/// Prints the output of a job until its end, and returns its result.
async fn follow(socket: &mut JobSocket, out: &Out, number: u64) -> CliResult<JobView> {
    if !out.json {
        let until_job_ends = true;
        socket.print(out, number, until_job_ends).await?;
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

    let file_error = match fetch_result {
        Ok(()) => describe_missing_files(view),
        Err(error) => Some(failure(&error)),
    };
    if let Some(text) = &file_error {
        out.note(text);
        mention_files(out, view);
    }

    if matches!(result.exit, JobExit::Timeout(_) | JobExit::OverMemory(_)) {
        out.note(&format!("covey: job {} {}", view.job, describe_exit(result.exit)));
    }

    // No files were collected for `--fetch`, but the node may have kept files that the job wrote.
    if result.fetched.is_none() {
        let request = ListLeftovers { agent: None, job: Some(view.job), node: Some(result.node) };
        leftovers::mention(client, out, &request).await;
    }

    let status = match result.exit.status() {
        0 if file_error.is_some() => 1,
        status => status,
    };

    // The program may be installed here, but not on the computer that ran the job.
    if CANNOT_RUN_EXIT_CODES.contains(&status) {
        let names = node::names(client).await?;
        let name = names.of(result.node);
        out.note(&format!("covey: the job ran on {name}; `--on` and `--needs` choose another one"));
    }

    if status == 0 {
        Ok(())
    } else {
        Err(CliError::Exit(status))
    }
}

/// Describes a job that ended without a result.
fn describe_failure(view: &JobView) -> String {
    let reason = view.reason.as_deref().unwrap_or("it has no result");
    format!("job {} is {}: {reason}", view.job, task::phase(view.state))
}

/// Describes how a program ended, as the rest of a sentence that begins like "job 7".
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
    if result.fetched.is_some() || view.spec.fetch.is_empty() {
        return None;
    }

    Some(format!("covey: job {} has left no files that match `--fetch`", view.job))
}

/// Returns the specification of a job without its command and files.
pub(super) async fn spec(client: &Client, args: JobArgs) -> CliResult<JobSpec> {
    let JobArgs { on, needs, env, secret, timeout, memory, cpu_percent, confinement } = args;
    let node = match on {
        Some(name_or_id) => Some(find_node::member(client, &name_or_id).await?),
        None => None,
    };

    let spec = JobSpec {
        node,
        needs: needs.into_iter().collect(),
        env: env.into_iter().collect(),
        secrets: secret,
        timeout_ms: timeout.map(text::millis),
        confinement: confinement.confinement(),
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
            out.result(&view, || job_details(&view, &names));
        }
        JobVerb::Logs { job, follow } => {
            JobSocket::open(client).await?.print(out, job, follow).await?;
        }
        JobVerb::Map { verb } => map::manage(client, out, verb).await?,
        JobVerb::Wait { job } => wait(client, out, job).await?,
        JobVerb::Fetch { job } => fetch_later(client, out, job).await?,
        JobVerb::Cancel { jobs } => {
            let response = client.request(&CancelTasks { tasks: jobs }).await?;
            out.result(&response, || match response.tasks.len() {
                1 => "cancelled 1 job".to_owned(),
                count => format!("cancelled {count} jobs"),
            });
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
            // `covey job wait` downloads nothing, so no download can have failed.
            let fetch_result = Ok(());
            return finish(client, out, &view, fetch_result).await;
        }

        let request = WaitForTasks { tasks: vec![job], wait_ms: text::millis(task::MAX_WAIT) };
        client
            .request_within(&request, task::MAX_WAIT + RESPONSE_TIMEOUT)
            .await?;
    }
}

/// Downloads the files of an earlier job, for example one that ran with `--detach`.
async fn fetch_later(client: &Client, out: &Out, job: u64) -> CliResult<()> {
    let view = client.request(&GetJob { job }).await?;
    if !has_files(&view) {
        let state = state_label(&view);
        return Err(CliError::Failed(format!("job {job} is {state}, and has no files to fetch")));
    }

    let patterns = patterns_in_current_folder(&view.spec.fetch)?;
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

fn job_details(view: &JobView, names: &NodeNameTable) -> String {
    let mut parts = vec![job_table(std::slice::from_ref(view), names)];
    if let Some(reason) = &view.reason {
        parts.push(reason.clone());
    }
    if let Some(result) = &view.result {
        let job = view.job;
        let ending = describe_exit(result.exit);
        parts.push(format!("job {job} {ending}; `covey job logs {job}` prints its output"));
    }

    parts.join("\n")
}

fn job_table(jobs: &[JobView], names: &NodeNameTable) -> String {
    let rows: Vec<_> = jobs.iter().map(|job| job_row(job, names)).collect();
    table(&[">JOB", "STATE", "COMPUTER", ">EXIT", ">TOOK", "SUBMITTED", "COMMAND"], &rows)
}

fn job_row(job: &JobView, names: &NodeNameTable) -> Vec<String> {
    let exit_status = job.result.as_ref().map(|result| result.exit.status());
    let duration = job
        .result
        .as_ref()
        .map(|result| Duration::from_millis(result.took_ms));

    let words = job.spec.command.iter().map(String::as_str);
    let mut command = shlex::try_join(words).unwrap_or_default();
    if job.spec.arguments.is_some() {
        // The remaining arguments did not fit into the specification; see `files::with_command`.
        command.push_str(" …");
    }

    vec![
        job.job.to_string(),
        state_label(job).to_owned(),
        text::or_dash(job.node.map(|node| names.of(node))),
        text::or_dash(exit_status),
        text::or_dash(duration.map(text::span)),
        text::format_time(job.at),
        command,
    ]
}

/// Returns the state of a job. The state of its task is not enough, because the task counts as
/// done even if the program has failed.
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
