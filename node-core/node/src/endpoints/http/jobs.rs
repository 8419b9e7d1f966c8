//! WebSocket for clients that run jobs. The jobs are cancelled when the connection closes, even if
//! the client crashed.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use axum::{
    extract::{
        Request, State,
        ws::{Message, WebSocket},
    },
    response::Response,
};
use covey_raft::ProposeError;
use covey_state::balancer::{JobView, Tasks};
use tokio::{
    sync::mpsc,
    task::JoinSet,
    time::{Instant, sleep, sleep_until},
};

use super::{HttpState, socket};
use crate::{
    base::json::to_json,
    control::{
        ApiResult, Control, TasksSubmitted, command,
        job::{self, FRAME_QUEUE_CAPACITY, JobReply, JobRequest},
    },
    work::jobs::OutputPart,
};

/// Maximum size of a client message in bytes; fits the jobs of one submission.
const MAX_MESSAGE_LEN: usize = 256 << 10;
/// Minimum interval between two searches for ended jobs. It maps the work when thousands of jobs
/// end in a second.
const CHECK_INTERVAL: Duration = Duration::from_millis(5);
/// Maximum number of jobs in one message. At 64 KiB per job, the message has half the size that the
/// client accepts.
const MAX_JOBS_PER_MESSAGE: usize = 128;
/// Number of attempts to cancel the jobs of a disconnected client, and the pause between them. A
/// leader change takes a second, and the reboot of a voter a minute.
const CANCEL_ATTEMPTS: (u32, Duration) = (60, Duration::from_secs(1));

/// Jobs of a connected client.
struct ClientJobs {
    /// Control interface with the rights of the client.
    control: Control,
    /// Ids of the client's jobs that have not ended.
    open: BTreeSet<u64>,
    /// Map of the latest submission, until its cancellation is reported.
    map: Option<u64>,
    messages: mpsc::Sender<Message>,
    /// Tasks that stream output or fetch files for the client.
    tasks: JoinSet<()>,
}

/// Opens a socket for a client that sends the token among the WebSocket protocols.
pub(super) async fn open(
    State(shared): State<Arc<HttpState>>,
    request: Request,
) -> ApiResult<Response> {
    let control = socket::authenticate(&shared, request.headers())?;
    control.caller.check_command("job.run").await?;
    let serve_client = move |shared, socket| serve(shared, control, socket);
    socket::accept(shared, request, MAX_MESSAGE_LEN, serve_client).await
}

async fn serve(shared: Arc<HttpState>, control: Control, socket: WebSocket) {
    let (messages, queue) = mpsc::channel(FRAME_QUEUE_CAPACITY);
    let access_ended = shared.access_ended();
    // A program has its own token, which outlasts a replacement of the node's.
    let has_node_token = control.caller.program.is_none();
    let open = BTreeSet::new();
    let mut jobs = ClientJobs { control, open, map: None, messages, tasks: JoinSet::new() };
    tokio::select! {
        () = jobs.run(socket, queue) => {}
        () = access_ended, if has_node_token => {}
        () = shared.closed() => {}
    }
    Box::pin(jobs.cancel()).await;
}

impl ClientJobs {
    /// Serves the socket until the client closes it.
    async fn run(&mut self, mut socket: WebSocket, mut queue: mpsc::Receiver<Message>) {
        let Ok(mut changes) = self.control.caller.task_client.changes().await else {
            return;
        };
        let mut next_check = Instant::now();
        loop {
            let messages = tokio::select! {
                incoming = socket.recv() => match incoming {
                    Some(Ok(Message::Text(text))) => match serde_json::from_str(text.as_str()) {
                        Ok(request) => {
                            // Force a check, because the request may reuse earlier jobs that have
                            // already ended.
                            changes.mark_changed();
                            self.on_request(request).await.into_iter().collect()
                        }
                        Err(_) => return,
                    },
                    Some(Ok(Message::Ping(_) | Message::Pong(_))) => Vec::new(),
                    Some(Ok(Message::Binary(_) | Message::Close(_)) | Err(_)) | None => return,
                },
                Some(message) = queue.recv() => vec![message],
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
            // The cancellation goes first, so that the client does not replace the ended jobs.
            let cancellation = self.take_cancellation().await;
            for message in cancellation.into_iter().chain(messages) {
                if socket.send(message).await.is_err() {
                    return;
                }
            }
        }
    }

    /// Cancels the open jobs if their map was cancelled, and returns the message that reports it.
    /// The canceller misses the jobs that were submitted at the same time.
    async fn take_cancellation(&mut self) -> Option<Message> {
        let control = &self.control;
        self.map.take_if(|id| control.node.parts.maps.is_cancelled(*id))?;
        let open: Vec<u64> = self.open.iter().copied().collect();
        for jobs in open.chunks(Tasks::MAX_SUBMISSION) {
            if let Err(error) = control.caller.task_client.cancel(jobs.to_vec()).await {
                tracing::debug!(%error, "cannot cancel the jobs of a map");
            }
        }
        Some(to_text(&JobReply::Cancelled))
    }

    async fn on_request(&mut self, request: JobRequest) -> Option<Message> {
        match request {
            JobRequest::Run(jobs) => {
                self.map = jobs.map.map(|position| position.id);
                let result = self.control.call("job.run", to_json(&jobs)).await;
                let result = result.and_then(command::read::<TasksSubmitted>);
                Some(to_text(&match result {
                    Ok(TasksSubmitted { tasks }) => {
                        self.open.extend(&tasks);
                        JobReply::Accepted(tasks)
                    }
                    Err(error) => JobReply::Error(error),
                }))
            }
            JobRequest::Read { job, follows } => {
                if let Err(error) = self.control.caller.check_job_access(job) {
                    return Some(to_text(&JobReply::Error(error)));
                }
                let part = if follows { OutputPart::Whole } else { OutputPart::Written };
                let control = self.control.clone();
                self.tasks.spawn(send_output(control, job, part, self.messages.clone()));
                None
            }
        }
    }

    /// Removes ended jobs from `open`, and returns the messages that report them. A job with result
    /// files is reported later, once the files have been fetched.
    fn take_ended_jobs(&mut self) -> Vec<Message> {
        while self.tasks.try_join_next().is_some() {}
        let ended_jobs = self.control.caller.task_client.ended_jobs(&self.open).unwrap_or_default();
        for (id, _) in &ended_jobs {
            self.open.remove(id);
        }
        let (jobs_with_files, other_jobs): (Vec<JobView>, Vec<JobView>) = ended_jobs
            .into_iter()
            .filter_map(|(_, job)| job)
            .partition(|job| job.result.as_ref().is_some_and(|result| result.fetched.is_some()));
        for job in jobs_with_files {
            self.tasks.spawn(report_fetched(self.control.clone(), job, self.messages.clone()));
        }
        other_jobs
            .chunks(MAX_JOBS_PER_MESSAGE)
            .map(|jobs| to_text(&JobReply::Ended(jobs.to_vec())))
            .collect()
    }

    /// Cancels the jobs of a client that has gone.
    async fn cancel(self) {
        let Self { control, open, tasks, .. } = self;
        drop(tasks);
        let open: Vec<u64> = open.into_iter().collect();
        let (attempts, pause) = CANCEL_ATTEMPTS;
        for jobs in open.chunks(Tasks::MAX_SUBMISSION) {
            for _ in 0..attempts {
                match control.caller.task_client.cancel(jobs.to_vec()).await {
                    Ok(_) | Err(ProposeError::Refused(_)) => break,
                    Err(error) => {
                        tracing::debug!(%error, "cannot cancel the jobs of a disconnected client");
                    }
                }
                sleep(pause).await;
            }
        }
    }
}

/// Fetches the result files of a job to this node, where the client downloads them, and then
/// reports the end of the job.
async fn report_fetched(control: Control, job: JobView, messages: mpsc::Sender<Message>) {
    if let Some(result) = &job.result
        && let Some(files) = result.fetched
        && let Err(error) = control.node.parts.content.fetch(files, &[result.node]).await
    {
        // Report the job anyway. The client's own download then fails with the reason.
        tracing::debug!(%error, job = job.job, "files of a job did not arrive");
    }
    // Sending fails only if the client has disconnected.
    drop(messages.send(to_text(&JobReply::Ended(vec![job]))).await);
}

/// Sends the output of a job, followed by an empty message or by the error.
async fn send_output(
    control: Control,
    job: u64,
    part: OutputPart,
    messages: mpsc::Sender<Message>,
) {
    let (frames, mut output) = mpsc::channel(FRAME_QUEUE_CAPACITY);
    let read_output = async move {
        let result = control.node.parts.jobs.read(job, part, &frames).await;
        drop(frames);
        result
    };
    let forward_output = async {
        while let Some(frame) = output.recv().await {
            drop(messages.send(Message::Binary(job::to_message(frame).into())).await);
        }
    };
    let last_message = match tokio::join!(read_output, forward_output) {
        (Ok(()), ()) => Message::Binary(Vec::new().into()),
        (Err(error), ()) => to_text(&JobReply::Error(error.into())),
    };
    drop(messages.send(last_message).await);
}

fn to_text(reply: &JobReply) -> Message {
    Message::Text(to_json(reply).to_string().into())
}
