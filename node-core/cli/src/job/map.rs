//! Implements `covey map`: runs one job for each argument, and prints the outputs in the order of
//! the arguments.

mod manage;

pub(super) use manage::run as manage;

use std::{
    collections::{BTreeMap, VecDeque},
    ffi::OsString,
    io::{self, Read as _},
    pin::pin,
    time::Duration,
};

use covey_host::JobStream;
use covey_node::{
    control::{ErrorCode, RunJobs, to_json},
    work::maps::{Downloads, MapCommand, MapJob, split_input},
};
use covey_os::clock;
use covey_state::balancer::{JobView, MapPosition};
use covey_types::{Name, job::JobSpec};
use futures::{FutureExt as _, StreamExt as _, stream};
use indicatif::{ProgressBar, ProgressStyle};
use tokio::{sync::watch, task::spawn_blocking, time::sleep};

use super::{
    describe_failure, describe_missing_files, download, files,
    socket::{JobMessage, JobSocket},
    spec,
};
use crate::{
    CliError, CliResult,
    args::MapArgs,
    client::Client,
    out::{Out, failure},
};

/// Default limit on jobs that are queued or running at a time. It is a tenth of the cluster's
/// limit, and more than the CPUs of a hundred computers.
const DEFAULT_MAX_OPEN_JOBS: usize = 2_000;
/// Size in bytes at which a batch of jobs is closed. The job that crosses this size still fits into
/// the limit of 64 KiB for a submission.
const BATCH_SIZE: usize = 28 << 10;
/// Size in bytes that a job adds to a submission besides its specification.
const JOB_OVERHEAD: usize = 64;
/// Maximum number of attempts of a job; a job is retried if its computer is lost.
const MAX_ATTEMPTS: u32 = 5;
/// Interval between attempts to upload files while the node's content store is full.
const UPLOAD_RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum number of retries of an upload after all open jobs have ended. The node releases the
/// files of ended jobs within 15 seconds.
const MAX_IDLE_UPLOAD_RETRIES: u32 = 4;
/// Highest exit code, as in GNU parallel. It means that more than 100 jobs have failed.
const MAX_EXIT_CODE: usize = 101;

/// Source of the specifications of the jobs.
struct JobSource<'a> {
    common: JobSpec,
    command: &'a MapCommand,
    /// Number of open jobs; `None` until the first job is submitted.
    open: watch::Receiver<Option<usize>>,
}

/// Jobs of one `covey map`. The *index* of a job is its position in the order of the arguments; its
/// *number* is assigned by the node.
struct JobSeries<'a> {
    client: &'a Client,
    out: &'a Out,
    socket: JobSocket,
    command: &'a MapCommand,
    downloads: Downloads,
    name: Option<Name>,
    /// Id of the batch that the jobs form.
    id: u64,
    /// `true` once the whole map was cancelled; no further job is submitted then.
    is_cancelled: bool,
    /// Number of all jobs.
    total: usize,
    /// Indexes of the jobs of each submission for which the node has not returned numbers yet.
    submitted: VecDeque<Vec<usize>>,
    /// Indexes of the open jobs by job number; identical jobs may share a number.
    open: BTreeMap<u64, Vec<usize>>,
    /// Results that are not printed yet, by index; an error if the job's files cannot be read.
    ended: BTreeMap<usize, CliResult<JobView>>,
    /// Number of printed jobs.
    printed_count: usize,
    /// Number of failed jobs.
    failed_count: usize,
    /// Progress line on a terminal; dropping it clears the line.
    progress: Option<ProgressBar>,
}

/// Runs a job for each argument. The exit code is the number of failed jobs.
pub(crate) async fn run(client: &Client, out: &Out, args: MapArgs) -> CliResult<()> {
    let MapArgs { send, fetch, jobs, keep_going, null, name, job, command: words } = args;
    let mut command = MapCommand::parse(&words, &send, &fetch)?;
    if command.lists.is_empty() {
        command.lists.push(read_arguments(if null { 0 } else { b'\n' }).await?);
    } else if null {
        return Err(CliError::Usage("`--null` is for arguments on standard input".to_owned()));
    }
    let excess_placeholder = format!("{{{}}}", command.lists.len() + 1);
    if words.iter().any(|word| word == &*excess_placeholder) {
        out.note(&format!(
            "covey: {excess_placeholder} stays as it is: each list of arguments follows ':::'"
        ));
    }
    let (open_count_sender, open) = watch::channel(None);
    let source = JobSource { common: spec(client, job).await?, command: &command, open };
    let max_open = jobs.map_or(DEFAULT_MAX_OPEN_JOBS, usize::from);
    let mut series = JobSeries {
        client,
        out,
        socket: JobSocket::open(client).await?,
        command: &command,
        downloads: Downloads::begin(),
        name,
        id: clock::wall().0,
        is_cancelled: false,
        total: command.count(),
        submitted: VecDeque::new(),
        open: BTreeMap::new(),
        ended: BTreeMap::new(),
        printed_count: 0,
        failed_count: 0,
        progress: None,
    };
    let specs = stream::iter(0..series.total);
    let mut specs = pin!(specs.then(|index| source.spec(client, index)));
    while series.printed_count < series.total {
        let open = series.count_open();
        let has_begun = series.printed_count + series.ended.len() + open > 0;
        open_count_sender.send_replace(has_begun.then_some(open));
        let free_slots = max_open.saturating_sub(open);
        tokio::select! {
            Some(first_spec) = specs.next(), if free_slots > 0 && !series.is_cancelled => {
                // Batch only the jobs that are ready; the files of the next one may still be
                // uploading.
                let next = || specs.next().now_or_never().flatten();
                let (batch, spec_error) = ready_batch(free_slots, first_spec, next);
                if !batch.is_empty() {
                    series.submit(batch).await?;
                }
                match spec_error {
                    Some(error) if keep_going && is_unreadable(&error) => series.skip(error),
                    Some(error) => return Err(error),
                    None => {}
                }
            }
            message = series.socket.next() => series.on_message(message?),
        }
        let should_stop = series.failed_count > 0 && !keep_going;
        series.print(should_stop).await?;
        if should_stop || out.closed() || series.is_cancelled && series.count_open() == 0 {
            break;
        }
        series.show_progress();
    }
    series.finish()
}

/// Reads the arguments from standard input.
async fn read_arguments(separator: u8) -> CliResult<Vec<OsString>> {
    let read_task = spawn_blocking(move || {
        let mut input = Vec::new();
        io::stdin().read_to_end(&mut input).map(|_| split_input(&input, separator))
    });
    let read_error = |source| CliError::Io { what: "read standard input", source };
    read_task.await.map_err(io::Error::other).flatten().map_err(read_error)
}

/// Collects the jobs that are ready into a batch of at most `free_slots`. Also returns the error of
/// the job that ended the batch, if any.
fn ready_batch(
    free_slots: usize,
    first: CliResult<JobSpec>,
    mut next: impl FnMut() -> Option<CliResult<JobSpec>>,
) -> (Vec<JobSpec>, Option<CliError>) {
    let mut size = 0;
    let mut batch = Vec::new();
    let mut next_spec = Some(first);
    while let Some(spec) = next_spec {
        match spec {
            Ok(spec) => {
                size += to_json(&spec).to_string().len() + JOB_OVERHEAD;
                batch.push(spec);
            }
            Err(error) => return (batch, Some(error)),
        }
        next_spec = if batch.len() < free_slots && size < BATCH_SIZE { next() } else { None };
    }
    (batch, None)
}

/// Returns `true` if the files of a single job are the cause of an error.
fn is_unreadable(error: &CliError) -> bool {
    matches!(error, CliError::Usage(_) | CliError::Failed(_))
}

impl JobSource<'_> {
    /// Returns the specification of the job at `index`, after sending its files to the node.
    async fn spec(&self, client: &Client, index: usize) -> CliResult<JobSpec> {
        let MapJob { command, send, fetch } = self.command.job(index)?;
        let send = retry_while_full(&self.open, || files::send(client, send.clone())).await?;
        let fetch = fetch.into_iter().map(|fetch| fetch.pattern).collect();
        let spec = JobSpec { send, fetch, ..self.common.clone() };
        retry_while_full(&self.open, || files::with_command(client, &command, spec.clone())).await
    }
}

/// Runs `send`, and retries it while the node's content store is full and open jobs may still free
/// space. `open` is the number of these jobs.
async fn retry_while_full<T, S: Future<Output = CliResult<T>>>(
    open: &watch::Receiver<Option<usize>>,
    mut send: impl FnMut() -> S,
) -> CliResult<T> {
    let mut idle_retries = 0;
    loop {
        let result = send().await;
        let is_full = matches!(
            &result,
            Err(CliError::Refused(error))
                if matches!(error.cause, ErrorCode::Unavailable { .. } | ErrorCode::ReadOnly { .. })
        );
        let open = *open.borrow();
        let Some(count) = open.filter(|_| is_full && idle_retries < MAX_IDLE_UPLOAD_RETRIES) else {
            return result;
        };
        idle_retries = if count > 0 { 0 } else { idle_retries + 1 };
        sleep(UPLOAD_RETRY_INTERVAL).await;
    }
}

impl JobSeries<'_> {
    fn count_open(&self) -> usize {
        self.submitted.iter().chain(self.open.values()).map(Vec::len).sum()
    }

    /// Returns the index of the next job to submit.
    fn next_index(&self) -> usize {
        self.printed_count + self.ended.len() + self.count_open()
    }

    fn show_progress(&mut self) {
        let bar = self.progress.get_or_insert_with(|| {
            let style = ProgressStyle::with_template("{bar:20} {pos} of {len} jobs ended, {msg}");
            let style = style.unwrap_or_else(|_| ProgressStyle::default_bar());
            ProgressBar::new(self.total as u64).with_style(style)
        });
        bar.update(|state| state.set_pos((self.printed_count + self.ended.len()) as u64));
        bar.set_message(format!("{} failed", self.failed_count));
    }

    /// Counts the next job as failed.
    fn skip(&mut self, error: CliError) {
        self.failed_count += 1;
        self.ended.insert(self.next_index(), Err(error));
    }

    async fn submit(&mut self, jobs: Vec<JobSpec>) -> CliResult<()> {
        let first = self.next_index();
        self.submitted.push_back((first..first + jobs.len()).collect());
        let name = self.name.clone();
        let attempts = Some(MAX_ATTEMPTS);
        let map = Some(MapPosition { id: self.id, index: first, size: self.total });
        self.socket.run(RunJobs { jobs, name, attempts, map }).await
    }

    fn on_message(&mut self, message: JobMessage) {
        match message {
            JobMessage::Accepted(numbers) => {
                let indexes = self.submitted.pop_front().unwrap_or_default();
                for (number, index) in numbers.into_iter().zip(indexes) {
                    self.open.entry(number).or_default().push(index);
                }
            }
            JobMessage::Ended(views) => {
                for view in views {
                    let indexes = self.open.remove(&view.job).unwrap_or_default();
                    if !is_success(&view) {
                        self.failed_count += indexes.len();
                    }
                    self.ended.extend(indexes.into_iter().map(|index| (index, Ok(view.clone()))));
                }
            }
            JobMessage::Cancelled => self.is_cancelled = true,
            // Only `JobSocket::print` requests output.
            JobMessage::Output(..) | JobMessage::OutputEnd => {}
        }
    }

    /// Prints the ended jobs in order, up to the first job that is still open. With `skip_open`,
    /// prints those after it too.
    async fn print(&mut self, skip_open: bool) -> CliResult<()> {
        while let Some(entry) = self.ended.first_entry()
            && (skip_open || *entry.key() == self.printed_count)
        {
            let (index, result) = entry.remove_entry();
            self.progress = None;
            match result {
                Ok(view) => self.print_one(index, &view).await?,
                Err(error) => self.out.error(&error),
            }
            self.printed_count += 1;
        }
        Ok(())
    }

    async fn print_one(&mut self, index: usize, view: &JobView) -> CliResult<()> {
        if self.out.json {
            self.out.json_line(view);
        }
        let Some(result) = &view.result else {
            self.out.note(&format!("covey: {}", describe_failure(view)));
            return Ok(());
        };
        if !self.out.json && result.out.is_some() {
            for message in self.socket.print(self.out, view.job, false).await? {
                self.on_message(message);
            }
        } else if !self.out.json {
            self.out.job_output(JobStream::Stdout, result.stdout.as_bytes());
            self.out.job_output(JobStream::Stderr, result.stderr.as_bytes());
        }
        if let Some(text) = describe_missing_files(view) {
            self.out.note(&text);
        }
        let patterns = self.command.job(index)?.fetch;
        if let Err(error) = download::fetch(self.client, &self.downloads, view, &patterns).await {
            self.out.note(&failure(&error));
            // A job that failed by itself is counted already.
            self.failed_count += usize::from(is_success(view));
        }
        Ok(())
    }

    fn finish(mut self) -> CliResult<()> {
        self.progress = None;
        let unfinished_count = self.total - self.printed_count;
        if unfinished_count > 0 && self.is_cancelled {
            self.out.note(&format!(
                "covey: cancelled: {unfinished_count} jobs were not run to their end"
            ));
            // A map may be cancelled between two jobs, and is incomplete even then.
            self.failed_count = self.failed_count.max(1);
        } else if unfinished_count > 0 && !self.out.closed() {
            let rest = format!(
                "{unfinished_count} jobs were not run to their end; `--keep-going` runs all"
            );
            self.out.note(&format!("covey: stopped after a failure: {rest}"));
        }
        match u8::try_from(self.failed_count.min(MAX_EXIT_CODE)) {
            Ok(0) => Ok(()),
            exit_code => Err(CliError::Exit(exit_code.unwrap_or(u8::MAX))),
        }
    }
}

fn is_success(view: &JobView) -> bool {
    view.result.as_ref().is_some_and(|result| result.exit.is_success())
        && describe_missing_files(view).is_none()
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;
    use covey_node::control::ApiError;

    #[tokio::test(start_paused = true)]
    async fn uploads_wait_for_space_that_other_jobs_use() {
        let (open_count_sender, open) = watch::channel(Some(1));
        let full_error = || -> Result<(), CliError> {
            let reason = "the content store is full".to_owned();
            Err(ApiError::from(ErrorCode::Unavailable { reason }).into())
        };
        let mut attempts = 0;

        let upload = retry_while_full(&open, || {
            attempts += 1;
            ready(if attempts < 9 { full_error() } else { Ok(()) })
        });

        upload.await.unwrap();
        assert_eq!(attempts, 9);
        for open_count in [Some(0), None] {
            open_count_sender.send_replace(open_count);
            assert!(retry_while_full(&open, || ready(full_error())).await.is_err());
        }
    }

    #[test]
    fn job_with_missing_files_ends_the_batch() {
        let job = || Ok(JobSpec::default());
        let unreadable = || Err(CliError::Usage("cannot read a".to_owned()));
        let mut next_specs = [job(), unreadable(), job()].into_iter();

        let (batch, spec_error) = ready_batch(9, job(), || next_specs.next());

        assert_eq!((batch.len(), next_specs.len()), (2, 1));
        assert!(spec_error.is_some_and(|error| is_unreadable(&error)));
        assert_eq!(ready_batch(2, job(), || Some(job())).0.len(), 2);
        assert!(!is_unreadable(&CliError::Lost));
    }
}
