//! One job for each argument, with the outputs in the order of the arguments.

use std::{
    collections::{BTreeMap, VecDeque},
    ffi::OsString,
    io::{self, Read as _},
    pin::pin,
    time::Duration,
};

use covey_host::JobStream;
use covey_node::control::{ErrorCode, RunJobs, to_json};
use covey_state::balancer::JobView;
use covey_types::{Name, job::JobSpec};
use futures::{FutureExt as _, StreamExt as _, stream};
use indicatif::{ProgressBar, ProgressStyle};
use tokio::{sync::watch, task::spawn_blocking, time::sleep};

use super::{
    describe_failure, describe_missing_files,
    download::Downloads,
    expansion::{MapCommand, MapJob, split_input},
    files, parent,
    socket::{JobMessage, JobSocket},
    spec,
};
use crate::{
    CliError, CliResult,
    args::MapArgs,
    client::Client,
    out::{Out, failure},
};

/// Default number of jobs that are pending or running at a time. The cluster accepts ten times as
/// many, and a hundred computers have fewer CPUs.
const OPEN: usize = 2_000;
/// Size in bytes after which a submission is complete. One more job fits into the 64 KiB of a
/// submission.
const BATCH_SIZE: usize = 28 << 10;
/// Size in bytes of a job besides its specification.
const JOB_SIZE: usize = 64;
/// Number of attempts, for jobs whose computers are lost.
const ATTEMPTS: u32 = 5;
/// Interval between attempts to send files to a full node, and the maximum number of attempts after
/// all jobs have ended. The node releases their files within 15 seconds.
const ROOM_ATTEMPTS: (Duration, u32) = (Duration::from_secs(5), 4);
/// Highest exit code, as in GNU parallel. It means that more than 100 jobs have failed.
const MANY: usize = 101;

/// Source of the specifications of the jobs.
struct JobSource<'a> {
    common: JobSpec,
    command: &'a MapCommand,
    /// Number of open jobs; `None` before the first.
    open: watch::Receiver<Option<usize>>,
}

/// Jobs of one call.
struct JobSeries<'a> {
    client: &'a Client,
    out: &'a Out,
    socket: JobSocket,
    command: &'a MapCommand,
    downloads: Downloads,
    name: Option<Name>,
    /// Number of all jobs.
    total: usize,
    /// Places of submitted jobs that the node has not numbered yet.
    submitted: VecDeque<Vec<usize>>,
    /// Places of open jobs; equal jobs may share a result.
    open: BTreeMap<u64, Vec<usize>>,
    /// Jobs that have ended before an earlier one, or whose files cannot be read.
    ended: BTreeMap<usize, CliResult<JobView>>,
    /// Number of printed jobs.
    printed: usize,
    failed: usize,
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
    let unknown = format!("{{{}}}", command.lists.len() + 1);
    if words.iter().any(|word| word == &*unknown) {
        out.note(&format!("covey: {unknown} stays as it is: each list of arguments follows ':::'"));
    }
    let (count, open) = watch::channel(None);
    let source = JobSource { common: spec(client, job).await?, command: &command, open };
    let most = jobs.map_or(OPEN, usize::from);
    let mut series = JobSeries {
        client,
        out,
        socket: JobSocket::open(client).await?,
        command: &command,
        downloads: Downloads::begin(),
        name,
        total: command.count(),
        submitted: VecDeque::new(),
        open: BTreeMap::new(),
        ended: BTreeMap::new(),
        printed: 0,
        failed: 0,
        progress: None,
    };
    let specs = stream::iter(0..series.total);
    let mut specs = pin!(specs.then(|place| source.spec(client, place)));
    while series.printed < series.total {
        let open = series.count_open();
        let has_begun = series.printed + series.ended.len() + open > 0;
        count.send_replace(has_begun.then_some(open));
        let room = most.saturating_sub(open);
        tokio::select! {
            Some(first) = specs.next(), if room > 0 => {
                // Files of the next job may still be on their way.
                let next = || specs.next().now_or_never().flatten();
                let (batch, unsent) = ready_batch(room, first, next);
                if !batch.is_empty() {
                    series.submit(batch).await?;
                }
                match unsent {
                    Some(error) if keep_going && is_unreadable(&error) => series.skip(error),
                    Some(error) => return Err(error),
                    None => {}
                }
            }
            message = series.socket.next() => series.on_message(message?),
        }
        let is_over = series.failed > 0 && !keep_going;
        series.print(is_over).await?;
        if is_over || out.closed() {
            break;
        }
        series.show_progress();
    }
    series.finish()
}

/// Reads the arguments from standard input.
async fn read_arguments(separator: u8) -> CliResult<Vec<OsString>> {
    let reading = spawn_blocking(move || {
        let mut input = Vec::new();
        io::stdin().read_to_end(&mut input).map(|_| split_input(&input, separator))
    });
    let failed = |source| CliError::Io { what: "read standard input", source };
    reading.await.map_err(io::Error::other).flatten().map_err(failed)
}

/// Returns the jobs that can be submitted together, at most `room`, and the reason why the one after them
/// cannot be submitted.
fn ready_batch(
    room: usize,
    first: CliResult<JobSpec>,
    mut next: impl FnMut() -> Option<CliResult<JobSpec>>,
) -> (Vec<JobSpec>, Option<CliError>) {
    let mut size = 0;
    let mut batch = Vec::new();
    let mut ready = Some(first);
    while let Some(spec) = ready {
        match spec {
            Ok(spec) => {
                size += to_json(&spec).to_string().len() + JOB_SIZE;
                batch.push(spec);
            }
            Err(error) => return (batch, Some(error)),
        }
        ready = if batch.len() < room && size < BATCH_SIZE { next() } else { None };
    }
    (batch, None)
}

/// Returns `true` if the files of a single job are the cause of an error.
fn is_unreadable(error: &CliError) -> bool {
    matches!(error, CliError::Usage(_) | CliError::Failed(_))
}

impl JobSource<'_> {
    /// Returns the specification of the job at `place`, after sending its files to the node.
    async fn spec(&self, client: &Client, place: usize) -> CliResult<JobSpec> {
        let MapJob { command, send, fetch } = self.command.job(place)?;
        let send = await_room(&self.open, || files::send(client, send.clone())).await?;
        let fetch = fetch.into_iter().map(|fetch| fetch.pattern).collect();
        let spec = JobSpec { send, fetch, ..self.common.clone() };
        await_room(&self.open, || files::with_command(client, &command, spec.clone())).await
    }
}

/// Repeats `send` while other jobs, whose number is `open`, use the room for files on the node.
async fn await_room<T, S: Future<Output = CliResult<T>>>(
    open: &watch::Receiver<Option<usize>>,
    mut send: impl FnMut() -> S,
) -> CliResult<T> {
    let (interval, max_idle) = ROOM_ATTEMPTS;
    let mut idle = 0;
    loop {
        let sent = send().await;
        let is_full = matches!(
            &sent,
            Err(CliError::Refused(error))
                if matches!(error.cause, ErrorCode::Unavailable { .. } | ErrorCode::ReadOnly { .. })
        );
        let open = *open.borrow();
        let Some(count) = open.filter(|_| is_full && idle < max_idle) else { return sent };
        idle = if count > 0 { 0 } else { idle + 1 };
        sleep(interval).await;
    }
}

impl JobSeries<'_> {
    fn count_open(&self) -> usize {
        self.submitted.iter().chain(self.open.values()).map(Vec::len).sum()
    }

    /// Returns the place of the next job.
    fn next_place(&self) -> usize {
        self.printed + self.ended.len() + self.count_open()
    }

    fn show_progress(&mut self) {
        let bar = self.progress.get_or_insert_with(|| {
            let style = ProgressStyle::with_template("{bar:20} {pos} of {len} jobs ended, {msg}");
            let style = style.unwrap_or_else(|_| ProgressStyle::default_bar());
            ProgressBar::new(self.total as u64).with_style(style)
        });
        bar.update(|state| state.set_pos((self.printed + self.ended.len()) as u64));
        bar.set_message(format!("{} failed", self.failed));
    }

    /// Counts the next job as failed.
    fn skip(&mut self, error: CliError) {
        self.failed += 1;
        self.ended.insert(self.next_place(), Err(error));
    }

    async fn submit(&mut self, jobs: Vec<JobSpec>) -> CliResult<()> {
        let first = self.next_place();
        self.submitted.push_back((first..first + jobs.len()).collect());
        let name = self.name.clone();
        let attempts = Some(ATTEMPTS);
        self.socket.run(RunJobs { jobs, name, attempts, parent: parent() }).await
    }

    fn on_message(&mut self, message: JobMessage) {
        match message {
            JobMessage::Accepted(numbers) => {
                let places = self.submitted.pop_front().unwrap_or_default();
                for (number, place) in numbers.into_iter().zip(places) {
                    self.open.entry(number).or_default().push(place);
                }
            }
            JobMessage::Ended(views) => {
                for view in views {
                    let places = self.open.remove(&view.job).unwrap_or_default();
                    if !is_success(&view) {
                        self.failed += places.len();
                    }
                    self.ended.extend(places.into_iter().map(|place| (place, Ok(view.clone()))));
                }
            }
            // Only `JobSocket::print` requests output.
            JobMessage::Output(..) | JobMessage::OutputEnd => {}
        }
    }

    /// Prints the jobs that have ended, in order; with `all`, also those after an open one.
    async fn print(&mut self, all: bool) -> CliResult<()> {
        while let Some(entry) = self.ended.first_entry()
            && (all || *entry.key() == self.printed)
        {
            let (place, ended) = entry.remove_entry();
            self.progress = None;
            match ended {
                Ok(view) => self.print_one(place, &view).await?,
                Err(error) => self.out.error(&error),
            }
            self.printed += 1;
        }
        Ok(())
    }

    async fn print_one(&mut self, place: usize, view: &JobView) -> CliResult<()> {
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
        let patterns = self.command.job(place)?.fetch;
        if let Err(error) = self.downloads.fetch(self.client, view, &patterns).await {
            self.out.note(&failure(&error));
            // A job that failed by itself is counted already.
            self.failed += usize::from(is_success(view));
        }
        Ok(())
    }

    fn finish(mut self) -> CliResult<()> {
        self.progress = None;
        let open = self.total - self.printed;
        if open > 0 && !self.out.closed() {
            let rest = format!("{open} jobs were not run to their end; `--keep-going` runs all");
            self.out.note(&format!("covey: stopped after a failure: {rest}"));
        }
        match u8::try_from(self.failed.min(MANY)) {
            Ok(0) => Ok(()),
            failed => Err(CliError::Exit(failed.unwrap_or(u8::MAX))),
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
        let (count, open) = watch::channel(Some(1));
        let full = || -> Result<(), CliError> {
            let reason = "the content store is full".to_owned();
            Err(ApiError::from(ErrorCode::Unavailable { reason }).into())
        };
        let mut attempts = 0;

        let sent = await_room(&open, || {
            attempts += 1;
            ready(if attempts < 9 { full() } else { Ok(()) })
        });

        sent.await.unwrap();
        assert_eq!(attempts, 9);
        for without_jobs in [Some(0), None] {
            count.send_replace(without_jobs);
            assert!(await_room(&open, || ready(full())).await.is_err());
        }
    }

    #[test]
    fn job_with_missing_files_ends_the_batch() {
        let job = || Ok(JobSpec::default());
        let unreadable = || Err(CliError::Usage("cannot read a".to_owned()));
        let mut following = [job(), unreadable(), job()].into_iter();

        let (batch, unsent) = ready_batch(9, job(), || following.next());

        assert_eq!((batch.len(), following.len()), (2, 1));
        assert!(unsent.is_some_and(|error| is_unreadable(&error)));
        assert_eq!(ready_batch(2, job(), || Some(job())).0.len(), 2);
        assert!(!is_unreadable(&CliError::Lost));
    }
}
