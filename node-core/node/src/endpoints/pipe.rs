//! Endpoint on standard input and output, for the app that has started this node.
//!
//! [`covey_api::pipe`] defines the protocol.

use std::{collections::BTreeMap, io, thread};

use covey_api::pipe::{JsonText, Report, Request, no_reply, write_line};
use covey_os::task::{Task, TaskSet};
use serde::Serialize;
use serde_json::{Value, value::to_raw_value};
use tokio::sync::{mpsc, oneshot};

use crate::control::{Control, Frame, Subscription, to_json};

/// Capacity of the queue in each direction. A sender waits while it is full.
const QUEUE_CAPACITY: usize = 16;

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
                            let frame = to_text(&Frame::Error { id, error: error.into() });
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
