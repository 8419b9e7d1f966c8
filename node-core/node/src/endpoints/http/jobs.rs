//! WebSocket for clients that run jobs, such as `covey run` and `covey map`.
//!
//! A job is one run of a command on one node; a map is a set of jobs, one for each input. The
//! client sends `JobRequest`s, and receives `JobReply`s as text and the output of jobs as binary
//! messages. The jobs are cancelled when the connection closes, even if the client crashed.

mod map;

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use axum::{
    extract::{
        Request, State,
        ws::{Message, WebSocket},
    },
    response::Response,
};
use covey_cluster_logic::tasks::{JobView, Tasks};
use covey_raft::ProposeError;
use futures::{
    SinkExt as _, StreamExt as _,
    stream::{SplitSink, SplitStream},
};
use tokio::{
    sync::mpsc,
    task::JoinSet,
    time::{Instant, sleep, sleep_until},
};

use self::map::{AttachedMap, MapUpload};
use super::{HttpState, socket};
use crate::{
    base::json::to_json,
    control::{
        ApiResult, Control, ErrorCode, TasksSubmitted, command,
        job::{self, FRAME_QUEUE_CAPACITY, JobReply, JobRequest, RunMap},
    },
    jobs::{OutputForm, OutputPart},
};

/// Maximum size of a client message in bytes; fits 32 jobs of twice the maximum size.
const MAX_MESSAGE_LEN: usize = 2 << 20;
/// Minimum interval between two searches for ended jobs. It batches the work when thousands of jobs
/// end in a second.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// Maximum number of jobs in one message. At 64 KiB per job, the message has half the size that the
/// client accepts.
const MAX_JOBS_PER_MESSAGE: usize = 128;
/// Number of attempts to cancel the jobs of a disconnected client. Cancelling needs a Raft
/// majority, so we keep trying for a minute, which is long enough for a voter to reboot.
const CANCEL_ATTEMPTS: u32 = 60;
/// Pause between two attempts to cancel jobs; about the duration of a leader change.
const CANCEL_PAUSE: Duration = Duration::from_secs(1);

/// Jobs of a connected client.
struct ClientJobs {
    /// Control interface with the rights of the client.
    control: Control,
    /// Ids of the client's jobs that have not ended.
    open: BTreeSet<u64>,
    map: Option<ClientMap>,
    /// Queue of the messages to the client.
    messages: mpsc::Sender<Message>,
    /// Tokio tasks that stream output or fetch files for the client.
    tasks: JoinSet<()>,
}

/// The one map that a connection may run.
enum ClientMap {
    /// Running map, which ends with the connection.
    Attached(AttachedMap),
    /// Map that will run on without the client, once the client has uploaded all of its jobs.
    Upload(MapUpload),
}

/// Opens a socket for a client that sends the token among the WebSocket protocols.
pub(super) async fn open(
    State(shared): State<Arc<HttpState>>,
    request: Request,
) -> ApiResult<Response> {
    let control = socket::authenticate(&shared, request.headers())?;
    control.check_command("job.run").await?;

    socket::accept(shared, request, MAX_MESSAGE_LEN, move |shared, socket| {
        serve(shared, control, socket)
    })
    .await
}

/// Serves a client until it disconnects or loses its access, and then cancels its jobs.
async fn serve(shared: Arc<HttpState>, control: Control, socket: WebSocket) {
    let (messages, queue) = mpsc::channel(FRAME_QUEUE_CAPACITY);
    let access_ended = shared.access_ended();
    // A client that is an agent or a job has its own token, so it keeps its access when the node's
    // token is replaced.
    let has_node_token = control.caller.program.is_none();
    let open = BTreeSet::new();
    let mut jobs = ClientJobs { control, open, map: None, messages, tasks: JoinSet::new() };

    // Reading continues while a write waits, because the client may be writing as well.
    let (writer, reader) = socket.split();
    tokio::select! {
        () = Box::pin(jobs.run(reader)) => {}
        () = write(writer, queue) => {}
        () = access_ended, if has_node_token => {}
        () = shared.closed() => {}
    }

    Box::pin(jobs.cancel()).await;
}

/// Sends the queued messages. Errors are ignored, because returning would also cancel the reader,
/// which may be in the middle of a submission. The reader notices the disconnect by itself.
async fn write(mut socket: SplitSink<WebSocket, Message>, mut queue: mpsc::Receiver<Message>) {
    while let Some(message) = queue.recv().await {
        let _ = socket.send(message).await;
    }
}

impl ClientJobs {
    /// Serves the socket until the client closes it.
    async fn run(&mut self, mut socket: SplitStream<WebSocket>) {
        let Ok(mut changes) = self.control.caller.task_client.changes().await else {
            return;
        };

        let mut next_check = Instant::now();
        loop {
            let replies = tokio::select! {
                incoming = socket.next() => match incoming {
                    Some(Ok(Message::Text(text))) => {
                        let Ok(request) = serde_json::from_str(text.as_str()) else { return };
                        match self.on_request(request).await {
                            Ok(Some(answer)) => vec![answer],
                            Ok(None) => Vec::new(),
                            Err(error) => vec![JobReply::Error(error)],
                        }
                    }
                    Some(Ok(Message::Ping(_) | Message::Pong(_))) => Vec::new(),
                    Some(Ok(Message::Binary(_) | Message::Close(_)) | Err(_)) | None => return,
                },
                // Any change to the cluster's task queues may be the end of one of our jobs.
                changed = async {
                    sleep_until(next_check).await;
                    changes.changed().await
                }, if !self.open.is_empty() => {
                    if changed.is_err() {
                        return;
                    }

                    next_check = Instant::now() + CHECK_INTERVAL;
                    self.take_ended_jobs()
                }
            };

            for answer in replies {
                reply(&self.messages, answer).await;
            }
        }
    }

    /// Handles a request of the client, and returns the immediate reply if there is one.
    async fn on_request(&mut self, request: JobRequest) -> ApiResult<Option<JobReply>> {
        // A `JoinSet` keeps its finished tasks until they are joined.
        while self.tasks.try_join_next().is_some() {}

        let control = &self.control;
        match request {
            JobRequest::Run(jobs) => {
                let response = control.call("job.run", to_json(&jobs)).await?;
                let TasksSubmitted { tasks } = command::read(response)?;
                self.open.extend(&tasks);
                Ok(Some(JobReply::Accepted(tasks)))
            }
            JobRequest::Map(request) => self.start_map(request).await,
            JobRequest::Supply(jobs) => match &mut self.map {
                Some(ClientMap::Attached(map)) => {
                    map.supply(control, jobs).await?;
                    Ok(None)
                }
                Some(ClientMap::Upload(upload)) => {
                    let started_map = upload.add(control, jobs).await?;
                    Ok(started_map.map(JobReply::Detached))
                }
                None => {
                    Err(ErrorCode::BadArguments { reason: "no map has begun".to_owned() }.into())
                }
            },
            JobRequest::Wait(id) => {
                self.tasks
                    .spawn(map::send_results(control.clone(), id, self.messages.clone()));
                Ok(None)
            }
            JobRequest::Read { job, follows, is_exact } => {
                control.caller.check_job_access(job)?;

                let part = if follows {
                    OutputPart::Whole
                } else {
                    OutputPart::Written
                };
                let form = if is_exact {
                    OutputForm::Exact
                } else {
                    OutputForm::Masked
                };
                self.tasks.spawn(send_output(
                    control.clone(),
                    job,
                    part,
                    form,
                    self.messages.clone(),
                ));
                Ok(None)
            }
        }
    }

    /// Begins the connection's map, and returns the immediate reply if there is one.
    async fn start_map(&mut self, request: RunMap) -> ApiResult<Option<JobReply>> {
        if self.map.is_some() {
            let reason = "a connection runs only one map".to_owned();
            return Err(ErrorCode::BadArguments { reason }.into());
        }

        // A detached map runs without its client, so it needs all of its jobs in advance.
        if request.detach {
            let indexes = 0..request.size;
            self.map = Some(ClientMap::Upload(MapUpload::begin(&self.control, request).await?));
            return Ok(Some(JobReply::Wanted(indexes.collect())));
        }

        let map = AttachedMap::start(&self.control, request, self.messages.clone()).await?;
        self.map = Some(ClientMap::Attached(map));
        Ok(None)
    }

    /// Removes ended jobs from `open`, and returns the messages that report them. A job with result
    /// files is reported later, once the files have been fetched.
    fn take_ended_jobs(&mut self) -> Vec<JobReply> {
        let ended_jobs = self
            .control
            .caller
            .task_client
            .ended_jobs(&self.open)
            .unwrap_or_default();

        let mut jobs_without_files = Vec::new();
        for (id, view) in ended_jobs {
            self.open.remove(&id);

            // A job that was already evicted from the cluster state has no view.
            let Some(job) = view else { continue };

            let has_files = job.result.as_ref().is_some_and(|result| result.fetched.is_some());
            if has_files {
                self.tasks
                    .spawn(report_fetched(self.control.clone(), job, self.messages.clone()));
            } else {
                jobs_without_files.push(job);
            }
        }

        jobs_without_files
            .chunks(MAX_JOBS_PER_MESSAGE)
            .map(|jobs| JobReply::Ended(jobs.to_vec()))
            .collect()
    }

    /// Cancels the jobs of a client that has gone.
    async fn cancel(self) {
        let Self { control, open, map, tasks, .. } = self;
        drop(tasks);
        if let Some(ClientMap::Attached(map)) = map {
            map.cancel().await;
        }

        let open: Vec<u64> = open.into_iter().collect();
        for jobs in open.chunks(Tasks::MAX_SUBMISSION) {
            for _ in 0..CANCEL_ATTEMPTS {
                match control.caller.task_client.cancel(jobs.to_vec()).await {
                    Ok(_) | Err(ProposeError::Refused(_)) => break,
                    Err(error) => {
                        tracing::debug!(%error, "cannot cancel the jobs of a disconnected client");
                    }
                }
                sleep(CANCEL_PAUSE).await;
            }
        }
    }
}

/// Reports the end of a job once its result files are on this node.
async fn report_fetched(control: Control, job: JobView, messages: mpsc::Sender<Message>) {
    fetch_result(&control, &job).await;
    reply(&messages, JobReply::Ended(vec![job])).await;
}

/// Fetches the result files of a job to this node, where the client downloads them.
async fn fetch_result(control: &Control, job: &JobView) {
    if let Some(result) = &job.result
        && let Some(files) = result.fetched
        && let Err(error) = control.node.parts.content.fetch(files, &[result.node]).await
    {
        // Report the job anyway. The client's own download then fails with the reason.
        tracing::debug!(%error, job = job.job, "files of a job did not arrive");
    }
}

/// Queues a reply for the client.
async fn reply(messages: &mpsc::Sender<Message>, reply: JobReply) {
    // Sending fails only if the client has disconnected.
    let _ = messages.send(to_text(&reply)).await;
}

/// Streams a job's output to the client. An empty binary message marks the end of the output; after
/// a failure, the error is sent instead.
async fn send_output(
    control: Control,
    job: u64,
    part: OutputPart,
    form: OutputForm,
    messages: mpsc::Sender<Message>,
) {
    let (frames, mut output) = mpsc::channel(FRAME_QUEUE_CAPACITY);

    let read_output = async move {
        let result = control.node.parts.jobs.read(job, part, form, &frames).await;
        // Closing the channel ends `forward_output`.
        drop(frames);
        result
    };
    let forward_output = async {
        while let Some(frame) = output.recv().await {
            // Sending fails only if the client has disconnected.
            let _ = messages.send(Message::Binary(job::to_message(frame).into())).await;
        }
    };

    let (result, ()) = tokio::join!(read_output, forward_output);

    let last_message = match result {
        Ok(()) => Message::Binary(Vec::new().into()),
        Err(error) => to_text(&JobReply::Error(error.into())),
    };
    let _ = messages.send(last_message).await;
}

fn to_text(reply: &JobReply) -> Message {
    Message::Text(to_json(reply).to_string().into())
}
