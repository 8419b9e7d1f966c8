//! JSON-RPC 2.0 over lines: writes messages, and matches answers to open requests.

use std::{
    collections::HashMap,
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
};

use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::{mpsc, oneshot};

use crate::{
    BoxFuture,
    changes::{CHANGED, Changes},
    client::{Origin, Transport},
    error::{Error, Result},
    locked,
};

/// Lines on their way in one direction, enough for a burst of calls. A further sender waits.
pub(crate) const LINE_CAPACITY: usize = 64;
/// Limit of the protocol for one line.
const MAX_MESSAGE_BYTES: usize = 1 << 20;

/// Incoming call, notice (which has no `id`) or answer (which has no `method`).
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Message {
    pub(crate) id: Option<u64>,
    /// Number under which Covey expects a notice to be acknowledged.
    pub(crate) notice: Option<u64>,
    pub(crate) method: String,
    pub(crate) params: Value,
    pub(crate) key: Option<String>,
    pub(crate) traceparent: Option<String>,
    pub(crate) result: Value,
    pub(crate) error: Option<Value>,
}

impl Message {
    pub(crate) fn has_flag(&self, name: &str) -> bool {
        self.params.get(name) == Some(&Value::Bool(true))
    }

    /// Returns the topic on which this message was published.
    pub(crate) fn topic(&self) -> Option<&str> {
        self.params
            .get("topic")?
            .as_str()
            .filter(|_| self.method == "topic.message")
    }

    /// Parses a line. If its payload is unreadable, for example nested too deeply, the message has
    /// an `error` instead, so that nobody waits in vain.
    fn parse(line: &str) -> Self {
        #[derive(Default, Deserialize)]
        #[serde(default)]
        struct Envelope {
            id: Option<u64>,
            notice: Option<u64>,
            method: String,
        }

        serde_json::from_str(line).unwrap_or_else(|error| {
            let Envelope { id, notice, method } = serde_json::from_str(line).unwrap_or_default();
            let error = json!({ "message": format!("unreadable message: {error}") });
            Self { id, notice, method, error: Some(error), ..Self::default() }
        })
    }
}

/// One end of the connection between an agent and Covey.
#[derive(Debug)]
pub(crate) struct Connection {
    /// Weak, so that a client that outlives its agent does not keep the output open.
    output: mpsc::WeakSender<String>,
    /// Changes that travel on the lines of an agent with a state.
    changes: Option<&'static Changes>,
    next_id: AtomicU64,
    /// Requests that await their answer; `None` once the input has ended.
    open_requests: Mutex<Option<HashMap<u64, oneshot::Sender<Message>>>>,
}

impl Connection {
    pub(crate) fn new(output: &mpsc::Sender<String>, changes: Option<&'static Changes>) -> Self {
        Self {
            output: output.downgrade(),
            changes,
            next_id: AtomicU64::new(0),
            open_requests: Mutex::new(Some(HashMap::new())),
        }
    }

    /// Sends a request, and returns its answer.
    pub(crate) async fn exchange(
        &self,
        method: &str,
        params: &Value,
        origin: &Origin,
    ) -> Result<Message> {
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let mut members = format!(r#""id":{id},"method":{},"params":{params}"#, json!(method));
        if let Some(traceparent) = &origin.traceparent {
            members += &format!(r#","traceparent":{}"#, json!(traceparent));
        }
        if let Some(call) = origin.open_number() {
            members += &format!(r#","call":{call}"#);
        }
        // A state may be larger than other messages.
        if method != "covey/restore" {
            check_size(&members)?;
        }

        let (sender, answer) = oneshot::channel();
        locked(&self.open_requests)
            .as_mut()
            .ok_or_else(disconnected)?
            .insert(id, sender);
        self.send(&members).await;
        answer.await.map_err(|_| disconnected())
    }

    pub(crate) async fn notify(&self, method: &str, params: &Value) {
        self.send(&format!(r#""method":{},"params":{params}"#, json!(method)))
            .await;
    }

    /// Answers a request with JSON text, or with an error. The id comes first, so that Covey finds
    /// it in an oversized answer too, and fails the call with `answer_too_large`.
    pub(crate) async fn answer(&self, id: u64, outcome: std::result::Result<String, Value>) {
        let members = match outcome {
            Ok(result) => format!(r#""id":{id},"result":{result}"#),
            Err(error) => format!(r#""id":{id},"error":{error}"#),
        };
        self.send(&members).await;
    }

    /// Tells Covey that the handler of a notice has ended, if Covey wants to know.
    pub(crate) async fn acknowledge(&self, notice: Option<u64>) {
        if let Some(number) = notice {
            self.answer(number, Ok("null".to_owned())).await;
        }
    }

    /// Sends the changes that still wait for a line.
    pub(crate) async fn flush(&self) {
        if self.changes.is_some_and(|changes| !changes.is_empty()) {
            self.send(CHANGED).await;
        }
    }

    async fn send(&self, members: &str) {
        // If the other end is gone, the input ends too, which fails the open requests.
        let Some(output) = self.output.upgrade() else { return };

        while let Ok(permit) = output.reserve().await {
            let send = |members: &str| permit.send(format!(r#"{{"jsonrpc":"2.0",{members}}}"#));
            let Some(changes) = self.changes else {
                return send(members);
            };
            if changes.attach(members, send) {
                return;
            }
        }
    }

    /// Returns the next call or notice, and meanwhile delivers answers. Safe to cancel.
    pub(crate) async fn receive(&self, input: &mut mpsc::Receiver<String>) -> Option<Message> {
        while let Some(line) = input.recv().await {
            let message = Message::parse(&line);
            if !message.method.is_empty() {
                return Some(message);
            }

            if let Some(id) = message.id
                && let Some(request) = locked(&self.open_requests).as_mut()?.remove(&id)
            {
                let _cancelled = request.send(message);
            }
        }

        self.close();
        None
    }

    /// Fails all open and future requests.
    pub(crate) fn close(&self) {
        *locked(&self.open_requests) = None;
    }
}

impl Transport for Connection {
    fn request<'a>(
        &'a self,
        command: &'a str,
        params: Value,
        origin: &'a Origin,
    ) -> BoxFuture<'a, Result<Value>> {
        Box::pin(async move {
            let answer = self.exchange(command, &params, origin).await?;
            match answer.error {
                Some(error) => Err(Error::from_rpc(&error)),
                None => Ok(answer.result),
            }
        })
    }
}

/// Refuses a message that exceeds the limit of the protocol.
pub(crate) fn check_size(message: &str) -> Result<()> {
    if message.len() <= MAX_MESSAGE_BYTES {
        return Ok(());
    }

    let reason = format!("the message has {} bytes, and the limit is 1 MiB", message.len());
    Err(Error::with_code("message_too_large", reason))
}

fn disconnected() -> Error {
    Error::with_code("interrupted", "the agent is stopping")
}
