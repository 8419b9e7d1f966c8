//! Client of the node's control interface, over the [pipes](pipe) of its process.

use std::{
    collections::BTreeMap,
    fmt,
    io::{self, Write},
    sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc},
    thread,
};

use covey_api::pipe::{self, End, JsonText, Report, Request};
use serde_json::Value;
use tauri::async_runtime;

/// Number of requests that may wait for a node that does not read. Further senders block.
const QUEUE_CAPACITY: usize = 4096;

/// Reply to a command, or its error.
type CallResult = Result<JsonText, JsonText>;
/// Receiver of the frames of a subscription.
type Sink = Arc<Mutex<dyn FnMut(JsonText) + Send>>;

/// Client of one node; cheap to clone.
#[derive(Clone)]
pub(crate) struct Client(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// Queue of the writing thread; `None` once the client is closed.
    requests: Option<mpsc::SyncSender<Request>>,
    /// Id of the latest command or subscription.
    last_id: u64,
    calls: BTreeMap<u64, async_runtime::Sender<CallResult>>,
    sinks: BTreeMap<u64, Sink>,
}

/// Subscription that ends on drop.
#[derive(Debug)]
#[must_use = "dropping it ends the subscription"]
pub(crate) struct Watching {
    pub(crate) id: u64,
    client: Client,
}

impl Client {
    /// Creates a client that writes to `input` on a thread, so that the window does not wait for
    /// the node.
    pub(crate) fn new(mut input: impl Write + Send + 'static) -> io::Result<Self> {
        let (sender, requests) = mpsc::sync_channel(QUEUE_CAPACITY);
        thread::Builder::new().spawn(move || {
            for request in requests {
                let _node_gone = pipe::write_line(&mut input, &request);
            }
        })?;

        let state = State { requests: Some(sender), ..State::default() };
        Ok(Self(Arc::new(Mutex::new(state))))
    }

    /// Executes a command.
    pub(crate) async fn call(&self, command: String, arguments: Value) -> CallResult {
        let id = self.next_id();
        let (sender, mut reply) = async_runtime::channel(1);
        self.lock().calls.insert(id, sender);
        if !self.send(Request::Call { id, command, arguments }) {
            self.lock().calls.remove(&id);
        }

        reply.recv().await.unwrap_or_else(|| Err(pipe::no_reply()))
    }

    /// Passes every frame of a topic to `sink`.
    pub(crate) fn subscribe(
        &self,
        topic: &str,
        params: Value,
        sink: impl FnMut(JsonText) + Send + 'static,
    ) -> Watching {
        let id = self.next_id();
        self.lock().sinks.insert(id, Arc::new(Mutex::new(sink)));
        self.send(Request::Subscribe { id, topic: topic.to_owned(), params });
        Watching { id, client: self.clone() }
    }

    /// Delivers the reports of the node until it ends, and then fails the open commands. Returns
    /// `None` if the node gave no reason for its end.
    pub(crate) fn receive(&self, mut reports: impl Iterator<Item = Report>) -> Option<End> {
        let end = reports.find_map(|report| self.deliver(report));
        self.close();
        self.lock().calls.clear();
        end
    }

    /// Closes the input of the node, which stops the node.
    pub(crate) fn close(&self) {
        self.lock().requests = None;
    }

    /// Passes a report to whoever waits for it. Returns the reason if the node has ended.
    fn deliver(&self, report: Report) -> Option<End> {
        match report {
            Report::Reply { id, result } => {
                let _caller_gone = self.lock().calls.remove(&id)?.try_send(result);
            }
            Report::Frame { id, frame } => {
                // The sink runs without the lock of the client, which the main thread takes too.
                let sink = Arc::clone(self.lock().sinks.get(&id)?);
                sink.lock().unwrap_or_else(PoisonError::into_inner)(frame);
            }
            Report::Ended(end) => return Some(end),
            Report::Started { .. } | Report::Failed(_) => {}
        }

        None
    }

    /// Queues a request; returns `false` if the client is closed.
    fn send(&self, request: Request) -> bool {
        let requests = self.lock().requests.clone();
        requests.is_some_and(|requests| requests.send(request).is_ok())
    }

    fn next_id(&self) -> u64 {
        let mut state = self.lock();
        state.last_id += 1;
        state.last_id
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Client").finish_non_exhaustive()
    }
}

impl Watching {
    /// Tells the node which rows are on screen; `None` stands for all rows.
    pub(crate) fn set_visible(&self, rows: Option<Vec<String>>) {
        self.client.send(Request::See { id: self.id, rows });
    }
}

impl Drop for Watching {
    fn drop(&mut self) {
        let _sink = self.client.lock().sinks.remove(&self.id);
        self.client.send(Request::Unsubscribe { id: self.id });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn end_of_the_node_fails_open_and_later_commands() {
        let client = Client::new(io::sink()).unwrap();
        let call = || client.call("status.get".to_owned(), Value::Null);
        let reports = [Report::Reply { id: 2, result: Ok(JsonText::default()) }];

        let (first, second, end) =
            tokio::join!(biased; call(), call(), async { client.receive(reports.into_iter()) });

        assert!(first.is_err() && second.is_ok() && end.is_none());
        assert!(call().await.is_err());
    }
}
