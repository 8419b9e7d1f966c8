//! Implements `covey map`: runs one job for each argument, and prints the outputs in the order of
//! the arguments.
//!
//! Such a set of jobs is called a *map*. The node drives it, by requesting jobs by their index as
//! it has room for them. This command builds the requested jobs, uploads their files, and
//! downloads their results. A *detached* map gets all its jobs at once, and outlives the command.

mod manage;
mod output;

pub(super) use manage::run as manage;

use std::{
    collections::BTreeSet,
    ffi::OsString,
    io::{self, Read as _},
    pin::pin,
};

use covey_node::{
    control::{ErrorCode, JobReply, JobRequest, RunMap},
    maps::{MapCommand, MapJob, UploadRetries, split_input},
};
use covey_os::task::spawn_blocking;
use covey_types::job::JobSpec;
use futures::{Stream, StreamExt as _, stream};
use tokio::{
    sync::{mpsc, watch},
    time::sleep,
};

use self::output::MapOutput;
use super::{files, socket::JobSocket, spec};
use crate::{CliError, CliResult, args::MapArgs, client::Client, out::Out};

/// Maximum number of jobs in a message. The node accepts this many even of the largest jobs.
const MAX_JOBS_PER_MESSAGE: usize = 32;

/// Builds the specification of each job when the node asks for it.
struct JobSource<'a> {
    client: &'a Client,
    /// Settings that all jobs of the map share.
    common: JobSpec,
    command: &'a MapCommand,
    /// Number of *open* jobs, which are submitted but have not ended. `None` until the first job is
    /// submitted.
    open: watch::Sender<Option<usize>>,
}

/// Runs a job for each argument. The exit code is the number of failed jobs.
pub(crate) async fn run(client: &Client, out: &Out, args: MapArgs) -> CliResult<()> {
    let MapArgs { send, fetch, jobs, keep_going, null, name, detach, job, command: words } = args;
    let mut command = MapCommand::parse(&words, &send, &fetch)?;

    // Without a list of arguments after `:::`, the arguments come from standard input.
    if command.lists.is_empty() {
        let separator = if null { b'\0' } else { b'\n' };
        command.lists.push(read_arguments(separator).await?);
    } else if null {
        return Err(CliError::Usage("`--null` is for arguments on standard input".to_owned()));
    }

    // A placeholder such as `{2}` with only one list suggests that the user forgot a `:::`.
    let excess_placeholder = format!("{{{}}}", command.lists.len() + 1);
    if words.iter().any(|word| word == &*excess_placeholder) {
        out.note(&format!(
            "covey: {excess_placeholder} stays as it is: each list of arguments follows ':::'"
        ));
    }

    let common = spec(client, job).await?;
    let source = JobSource { client, common, command: &command, open: watch::Sender::new(None) };
    let request = RunMap { name, size: command.count(), max_open: jobs, keep_going, detach };
    let mut socket = JobSocket::open(client).await?;
    socket.send(&JobRequest::Map(request)).await?;

    if detach {
        let id = upload(&source, &mut socket).await?;
        out.result(&serde_json::json!({ "map": id }), || id.to_string());
        return Ok(());
    }
    follow(&source, &mut socket, out, keep_going).await
}

/// Sends all jobs of a detached map, and returns its id.
async fn upload(source: &JobSource<'_>, socket: &mut JobSocket) -> CliResult<u64> {
    let JobReply::Wanted(indexes) = socket.next().await? else {
        return Err(CliError::MalformedResponse(None));
    };

    for batch in indexes.chunks(MAX_JOBS_PER_MESSAGE) {
        let mut jobs = Vec::new();
        for &index in batch {
            jobs.push((index, Some(source.spec(index).await?)));
        }
        socket.send(&JobRequest::Supply(jobs)).await?;
    }

    let JobReply::Detached(id) = socket.next().await? else {
        return Err(CliError::MalformedResponse(None));
    };
    Ok(id)
}

/// Supplies the jobs that the node requests, and prints their results, until the map ends.
async fn follow(
    source: &JobSource<'_>,
    socket: &mut JobSocket,
    out: &Out,
    keep_going: bool,
) -> CliResult<()> {
    let mut output = MapOutput::attached(source.client, out, source.command);

    // Requested indexes go into this queue, and come out of `specs` once their files are uploaded.
    // The queue has room for the highest value of `--jobs`.
    let (index_queue, indexes) = mpsc::channel(u16::MAX.into());
    let mut specs = pin!(source.specs(indexes).ready_chunks(MAX_JOBS_PER_MESSAGE));
    let mut open = BTreeSet::new();

    while (keep_going || output.failed_count == 0) && !out.closed() {
        tokio::select! {
            biased;
            Some(batch) = specs.next(), if !output.is_cancelled => {
                let mut jobs = Vec::new();
                for (index, spec) in batch {
                    match spec {
                        Ok(spec) => {
                            open.insert(index);
                            jobs.push((index, Some(spec)));
                        }
                        // Unreadable files fail only their own job. `None` makes the node skip it.
                        Err(error) if keep_going && is_unreadable(&error) => {
                            output.add(index, Err(error));
                            jobs.push((index, None));
                        }
                        Err(error) => return Err(error),
                    }
                }

                source.open.send_replace(Some(open.len()));
                socket.send(&JobRequest::Supply(jobs)).await?;
            }
            reply = socket.next() => match reply? {
                JobReply::Wanted(indexes) => {
                    for index in indexes {
                        index_queue.try_send(index).map_err(CliError::malformed)?;
                    }
                }
                JobReply::Results(jobs) => {
                    for (index, view) in jobs {
                        open.remove(&index);
                        output.add(index, Ok(view));
                    }
                    source.open.send_replace(Some(open.len()));
                }
                JobReply::Cancelled => output.is_cancelled = true,
                JobReply::MapEnded => break,
                JobReply::Accepted(_)
                | JobReply::Ended(_)
                | JobReply::Missing { .. }
                | JobReply::Detached(_)
                | JobReply::Error(_) => return Err(CliError::MalformedResponse(None)),
            },
        }

        output.print(socket).await?;
    }

    output.finish(socket).await
}

/// Reads the arguments from standard input.
async fn read_arguments(separator: u8) -> CliResult<Vec<OsString>> {
    let read_task = spawn_blocking(move || {
        let mut input = Vec::new();
        io::stdin()
            .read_to_end(&mut input)
            .map(|_| split_input(&input, separator))
    });

    let arguments = read_task.await.map_err(io::Error::other).flatten();
    arguments.map_err(|source| CliError::Io { what: "read standard input", source })
}

/// Whether an error comes from one job's own files, rather than from the node or the connection.
fn is_unreadable(error: &CliError) -> bool {
    matches!(error, CliError::Usage(_) | CliError::Failed(_))
}

impl JobSource<'_> {
    /// Yields the specification for each index that arrives, uploading one job's files at a time.
    fn specs(
        &self,
        mut indexes: mpsc::Receiver<usize>,
    ) -> impl Stream<Item = (usize, CliResult<JobSpec>)> {
        stream::poll_fn(move |context| indexes.poll_recv(context))
            .then(move |index| async move { (index, self.spec(index).await) })
    }

    /// Returns the specification of the job at `index`, after sending its files to the node.
    async fn spec(&self, index: usize) -> CliResult<JobSpec> {
        let client = self.client;
        let MapJob { command, send, fetch } = self.command.job(index)?;
        let send = retry_while_full(&self.open, || files::send(client, send.clone())).await?;

        let fetch = fetch.into_iter().map(|fetch| fetch.pattern).collect();
        let spec = JobSpec { send, fetch, ..self.common.clone() };
        retry_while_full(&self.open, || files::with_command(client, &command, spec.clone())).await
    }
}

/// Runs the upload `send`, and retries it while the node has no room for the files.
///
/// The node deletes a job's files after the job has ended, so waiting helps as long as this map has
/// open jobs, which `open` counts. Before the first job, there is nothing to wait for.
async fn retry_while_full<T, S: Future<Output = CliResult<T>>>(
    open: &watch::Sender<Option<usize>>,
    mut send: impl FnMut() -> S,
) -> CliResult<T> {
    let mut retries = UploadRetries::default();
    loop {
        let result = send().await;
        let is_full = matches!(
            &result,
            Err(CliError::Refused(error))
                if matches!(error.cause, ErrorCode::Unavailable { .. } | ErrorCode::ReadOnly { .. })
        );
        if !is_full {
            return result;
        }

        let open_count = *open.borrow();
        match open_count.and_then(|count| retries.next_pause(count)) {
            Some(pause) => sleep(pause).await,
            None => return result,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;
    use covey_node::control::ApiError;

    #[tokio::test(start_paused = true)]
    async fn uploads_wait_for_space_that_other_jobs_use() {
        let open = watch::Sender::new(Some(1));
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
            open.send_replace(open_count);
            assert!(retry_while_full(&open, || ready(full_error())).await.is_err());
        }
    }
}
