//! Endpoint on standard input and output, for the app that has started this node.
//!
//! The app writes [`Request`]s and reads [`Report`]s, each as one line of JSON. It stops the node by
//! closing the input, which the system also does if the app crashes. Both programs come from one
//! package, so the protocol has no version.

use std::{
    collections::BTreeMap,
    io::{self, Write},
    thread,
};

use covey_os::task::{Task, TaskSet};
use serde::{Deserialize, Serialize};
use serde_json::{
    Value,
    value::{RawValue, to_raw_value},
};
use tokio::sync::{mpsc, oneshot};

use crate::control::{
    ApiError, Control, ErrorCode, Frame, Subscription, endpoint::Endpoint, to_json,
};

/// Hidden command of `covey` that runs a node with this endpoint. Its argument is the profile.
pub const COMMAND: &str = "app-node";

/// Capacity of the queue in each direction. A sender waits while it is full.
const QUEUE_CAPACITY: usize = 16;

/// JSON text, which the app passes to its page without parsing it.
pub type JsonText = Box<RawValue>;

/// Message from the app. The app chooses the ids.
#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    /// Executes a command.
    Call { id: u64, command: String, arguments: Value },
    /// Subscribes to a topic. An invalid topic yields an error frame.
    Subscribe { id: u64, topic: String, params: Value },
    /// Names the visible rows of a subscription; `None` stands for all rows.
    See { id: u64, rows: Option<Vec<String>> },
    /// Ends a subscription.
    Unsubscribe { id: u64 },
}

/// Message to the app.
#[derive(Debug, Serialize, Deserialize)]
pub enum Report {
    /// First message: the node runs, with this HTTP endpoint.
    Started { endpoint: Endpoint, port: u16 },
    /// Only message of a node that did not start.
    Failed(StartFailure),
    /// Reply to a command, or its [`ApiError`].
    Reply { id: u64, result: Result<JsonText, JsonText> },
    /// [`Frame`] of a subscription.
    Frame { id: u64, frame: JsonText },
    /// Last message: the node has stopped.
    Ended(End),
}

/// Failed start of a node.
#[derive(Debug, Serialize, Deserialize)]
pub struct StartFailure {
    pub kind: FailureKind,
    /// The error and its causes, one per line.
    pub detail: String,
}

/// Cause of a [`StartFailure`].
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum FailureKind {
    /// The settings file or the profile is invalid.
    Settings,
    /// Another node uses the data folder.
    Locked,
    /// The data folder has an older format.
    Outdated,
    /// Any other cause.
    Other,
}

/// Reason for the end of a node.
#[derive(Debug, Serialize, Deserialize)]
pub enum End {
    /// Requested by a person, a command or the system.
    Requested,
    /// Another machine runs a copy of the data folder (duplicate identity). Holds the description.
    Duplicate(String),
    /// The node failed, or stopped without a request. Holds the description.
    Fault(String),
}

/// The node's end of the pipes. Two threads do the blocking I/O, so that an app that hangs does not
/// stall the node.
#[derive(Debug)]
pub struct PipeEndpoint {
    requests: mpsc::Receiver<Request>,
    reports: mpsc::Sender<Report>,
    /// Completes when the writing thread has ended.
    written: oneshot::Receiver<()>,
    /// Running commands. They continue while the node stops.
    commands: TaskSet,
}

impl StartFailure {
    /// Describes `error` with its causes.
    #[must_use]
    pub fn new(kind: FailureKind, error: &dyn std::error::Error) -> Self {
        let mut lines = vec![error.to_string()];
        let mut cause = error.source();
        while let Some(error) = cause {
            lines.push(error.to_string());
            cause = error.source();
        }

        Self { kind, detail: lines.join(":\n") }
    }
}

impl PipeEndpoint {
    /// Takes over the standard input and output of this process.
    ///
    /// # Errors
    ///
    /// The system refuses another thread.
    pub fn open() -> io::Result<Self> {
        let (request_sender, requests) = mpsc::channel(QUEUE_CAPACITY);
        thread::Builder::new().spawn(move || read_requests(&request_sender))?;

        let (reports, mut report_receiver) = mpsc::channel(QUEUE_CAPACITY);
        let (written_sender, written) = oneshot::channel();
        thread::Builder::new().spawn(move || {
            while let Some(report) = report_receiver.blocking_recv() {
                let _app_gone = write_line(&mut io::stdout(), &report);
            }
            drop(written_sender);
        })?;

        Ok(Self { requests, reports, written, commands: TaskSet::default() })
    }

    /// Creates an endpoint on channels instead of pipes.
    #[cfg(test)]
    pub(crate) fn on_channels(
        requests: mpsc::Receiver<Request>,
        reports: mpsc::Sender<Report>,
    ) -> Self {
        Self { requests, reports, written: oneshot::channel().1, commands: TaskSet::default() }
    }

    /// Sends a report, unless the app has gone.
    pub async fn send(&self, report: Report) {
        let _app_gone = self.reports.send(report).await;
    }

    /// Answers requests until the app closes the input. The subscriptions end with this future.
    pub async fn serve(&mut self, control: &Control) {
        let mut subscriptions = BTreeMap::new();

        while let Some(request) = self.requests.recv().await {
            match request {
                Request::Call { id, command, arguments } => {
                    self.start_command(control.clone(), id, command, arguments);
                }
                Request::Subscribe { id, topic, params } => {
                    match control.subscribe(id, &topic, params) {
                        Ok(subscription) => {
                            let viewport = subscription.viewport();
                            let task = Task::spawn(forward(id, subscription, self.reports.clone()));
                            subscriptions.insert(id, (viewport, task));
                        }
                        Err(error) => {
                            let frame = to_text(&Frame::Error { id, error });
                            self.send(Report::Frame { id, frame }).await;
                        }
                    }
                }
                Request::See { id, rows } => {
                    if let Some((viewport, _)) = subscriptions.get(&id) {
                        viewport.set_visible(rows);
                    }
                }
                Request::Unsubscribe { id } => drop(subscriptions.remove(&id)),
            }
        }
    }

    /// Aborts the running commands, and waits until the `last` report is written.
    pub async fn close(self, last: Report) {
        self.commands.shutdown().await;
        self.send(last).await;

        drop(self.reports);
        let _ended = self.written.await;
    }

    fn start_command(&self, control: Control, id: u64, command: String, arguments: Value) {
        let reports = self.reports.clone();
        self.commands.spawn(async move {
            // In a task of its own, a command that panics still gets a reply.
            let call = Task::spawn(async move { control.call(&command, arguments).await });
            let result = match call.await {
                Ok(Ok(reply)) => Ok(to_text(&reply)),
                Ok(Err(error)) => Err(to_text(&error)),
                Err(_panic) => Err(no_reply()),
            };
            let _app_gone = reports.send(Report::Reply { id, result }).await;
        });
    }
}

/// Returns the error of a command that has ended without a reply, and with an unknown outcome.
#[must_use]
pub fn no_reply() -> JsonText {
    to_text(&ApiError::from(ErrorCode::Stopping))
}

/// Writes a message as one line.
///
/// # Errors
///
/// The other program has closed the pipe.
pub fn write_line(pipe: &mut impl Write, message: &impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(message)?;
    line.push(b'\n');
    pipe.write_all(&line)?;
    pipe.flush()
}

/// Passes on the requests of standard input, until it ends.
fn read_requests(requests: &mpsc::Sender<Request>) {
    for line in io::stdin().lines().map_while(Result::ok) {
        match serde_json::from_str(&line) {
            Ok(request) => drop(requests.blocking_send(request)),
            Err(error) => tracing::warn!(%error, "request of the app is unreadable"),
        }
    }
}

/// Sends the frames of a subscription.
async fn forward(id: u64, mut subscription: Subscription, reports: mpsc::Sender<Report>) {
    while let Some(frame) = subscription.next().await {
        let _app_gone = reports.send(Report::Frame { id, frame: to_text(&frame) }).await;
    }
}

fn to_text(value: &impl Serialize) -> JsonText {
    // A `Value` can always be serialised.
    to_raw_value(&to_json(value)).unwrap_or_default()
}
