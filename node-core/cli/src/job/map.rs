//! One job for each argument, with the outputs in the order of the arguments.

use std::{
    collections::{BTreeMap, VecDeque},
    io,
    path::PathBuf,
    pin::pin,
    time::Duration,
};

use covey_host::JobStream;
use covey_node::control::{ErrorCode, RunJobs, to_json};
use covey_state::balancer::JobView;
use covey_types::{Name, job::JobSpec};
use futures::{FutureExt as _, StreamExt as _, stream};
use glob::Pattern;
use tokio::{sync::watch, task::spawn_blocking, time::sleep};

use super::{
    describe_failure, describe_missing_files, files, parent,
    replacement::Replacement,
    socket::{JobMessage, JobSocket},
    spec,
};
use crate::{
    CliError, CliResult,
    args::MapArgs,
    client::Client,
    out::{Out, failure},
};

/// Word between the command and the arguments.
const ARGUMENTS: &str = ":::";
/// Jobs that wait or run at the same time by default: the cluster accepts ten times as many, and a
/// hundred computers have fewer processors.
const OPEN: usize = 2_000;
/// Size in bytes after which a submission is complete. One more job fits into the 64 KiB of a
/// submission.
const BATCH_SIZE: usize = 28 << 10;
/// Size in bytes of a job besides its specification.
const JOB_SIZE: usize = 64;
/// Number of attempts, for jobs whose computers are lost.
const ATTEMPTS: u32 = 5;
/// Interval between attempts to send files to a node without room, and the maximum number of attempts
/// after the end of all jobs: the node releases their files within 15 seconds.
const ROOM_ATTEMPTS: (Duration, u32) = (Duration::from_secs(5), 4);
/// Greatest exit code, as of GNU parallel: more jobs have failed than the code can state.
const MANY: usize = 101;

/// Specification with replacement strings.
struct Template {
    common: JobSpec,
    send: Vec<String>,
    fetch: Vec<String>,
    /// Number of open jobs; `None` before the first.
    open: watch::Receiver<Option<usize>>,
}

/// Jobs of one call.
struct JobSeries<'a> {
    client: &'a Client,
    out: &'a Out,
    socket: JobSocket,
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
}

/// Runs a job for each argument. The exit code is the number of failed jobs.
pub(crate) async fn run(client: &Client, out: &Out, args: MapArgs) -> CliResult<()> {
    let MapArgs { send, fetch, jobs, keep_going, name, job, mut command } = args;
    let arguments: Vec<String> = match command.iter().position(|word| word == ARGUMENTS) {
        Some(place) => command.split_off(place).into_iter().skip(1).collect(),
        None => read_lines().await?,
    };
    if command.is_empty() {
        return Err(CliError::Usage(format!("a command is missing before '{ARGUMENTS}'")));
    }
    let (count, open) = watch::channel(None);
    let common = JobSpec { command, ..spec(client, job).await? };
    let template = Template { common, send, fetch, open };
    let most = jobs.map_or(OPEN, usize::from);
    let mut series = JobSeries {
        client,
        out,
        socket: JobSocket::open(client).await?,
        name,
        total: arguments.len(),
        submitted: VecDeque::new(),
        open: BTreeMap::new(),
        ended: BTreeMap::new(),
        printed: 0,
        failed: 0,
    };
    let specs = stream::iter(arguments.iter().enumerate());
    let mut specs = pin!(specs.then(|argument| template.spec(client, argument)));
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
    }
    series.finish()
}

/// Reads the arguments from standard input.
async fn read_lines() -> CliResult<Vec<String>> {
    let reading = spawn_blocking(|| io::stdin().lines().collect::<io::Result<Vec<String>>>());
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
    let (mut size, mut batch, mut ready) = (0, Vec::new(), Some(first));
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

impl Template {
    /// Returns the specification for an argument, after sending its files to the node.
    async fn spec(
        &self,
        client: &Client,
        (place, argument): (usize, &String),
    ) -> CliResult<JobSpec> {
        let replacement = Replacement { argument, number: place + 1 };
        let paths: Vec<PathBuf> =
            self.send.iter().map(|text| replacement.apply(text).into()).collect();
        Ok(JobSpec {
            command: replacement.apply_to_command(&self.common.command),
            send: await_room(&self.open, || files::send(client, paths.clone())).await?,
            fetch: fetch_patterns(&self.fetch, replacement),
            ..self.common.clone()
        })
    }
}

/// Returns the patterns of the files to fetch for an argument, whose characters stand for themselves, as the
/// brackets in `a [1].wav`.
fn fetch_patterns(templates: &[String], replacement: Replacement<'_>) -> Vec<String> {
    let argument = &Pattern::escape(replacement.argument);
    let replacement = Replacement { argument, ..replacement };
    templates.iter().map(|text| replacement.apply(text)).collect()
}

/// Repeats `send` while other jobs, whose number is `open`, use the room for files on the node.
async fn await_room<T, S: Future<Output = CliResult<T>>>(
    open: &watch::Receiver<Option<usize>>,
    mut send: impl FnMut() -> S,
) -> CliResult<T> {
    let ((interval, max_idle), mut idle) = (ROOM_ATTEMPTS, 0);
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

    /// Counts the next job as failed.
    fn skip(&mut self, error: CliError) {
        self.failed += 1;
        self.ended.insert(self.next_place(), Err(error));
    }

    async fn submit(&mut self, jobs: Vec<JobSpec>) -> CliResult<()> {
        let first = self.next_place();
        self.submitted.push_back((first..first + jobs.len()).collect());
        let (name, attempts) = (self.name.clone(), Some(ATTEMPTS));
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
                let (done, failed) = (self.printed + self.ended.len(), self.failed);
                self.out.progress(&format!("{done} of {} jobs ended, {failed} failed", self.total));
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
            let ended = entry.remove();
            self.out.progress("");
            match ended {
                Ok(view) => self.print_one(&view).await?,
                Err(error) => self.out.note(&failure(&error)),
            }
            self.printed += 1;
        }
        Ok(())
    }

    async fn print_one(&mut self, view: &JobView) -> CliResult<()> {
        if self.out.json {
            self.out.json_line(view);
        }
        let Some(result) = &view.result else {
            self.out.note(&format!("covey: {}", describe_failure(view)));
            return Ok(());
        };
        if !self.out.json && result.out.is_some() {
            for message in self.socket.print(self.out, (view.job, false)).await? {
                self.on_message(message);
            }
        } else if !self.out.json {
            self.out.job_output(JobStream::Stdout, result.stdout.as_bytes());
            self.out.job_output(JobStream::Stderr, result.stderr.as_bytes());
        }
        if let Some(text) = describe_missing_files(view) {
            self.out.note(&text);
        }
        if let Some(fetched) = result.fetched
            && let Err(error) = files::fetch(self.client, fetched).await
        {
            self.out.note(&failure(&error));
            // A job that failed by itself is counted already.
            self.failed += usize::from(is_success(view));
        }
        Ok(())
    }

    fn finish(self) -> CliResult<()> {
        self.out.progress("");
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
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;
    use covey_node::control::ApiError;

    #[tokio::test(start_paused = true)]
    async fn files_wait_for_the_room_that_other_jobs_use() {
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
    fn job_without_its_files_ends_a_batch() {
        let job = || Ok(JobSpec::default());
        let unreadable = || Err(CliError::Usage("cannot read a".to_owned()));
        let mut following = [job(), unreadable(), job()].into_iter();

        let (batch, unsent) = ready_batch(9, job(), || following.next());

        assert_eq!((batch.len(), following.len()), (2, 1));
        assert!(unsent.is_some_and(|error| is_unreadable(&error)));
        assert_eq!(ready_batch(2, job(), || Some(job())).0.len(), 2);
        assert!(!is_unreadable(&CliError::Lost));
    }

    #[test]
    fn file_with_brackets_in_its_name_is_fetched() {
        let replacement = Replacement { argument: "a [1].wav", number: 1 };

        let patterns = fetch_patterns(&["{.}.*".to_owned()], replacement);

        assert!(Pattern::new(&patterns[0]).unwrap().matches("a [1].mp3"));
    }
}
