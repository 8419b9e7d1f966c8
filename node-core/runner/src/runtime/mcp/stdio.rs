//! Session with an MCP server on the standard streams of its program.
//!
//! The requests of all clients share one pair of pipes. The session therefore gives each request an
//! id of its own, by which `read` routes the response and the progress back to the right client.

use std::{collections::BTreeMap, io, sync::Arc};

use bytes::Bytes;
use covey_types::{
    agent::{ExitReason, LogStream},
    mcp::{self, McpLifecycle},
};
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::{json, value::RawValue};
use tokio::{
    io::{AsyncRead, AsyncWriteExt as _},
    process::ChildStdin,
    sync::{mpsc, oneshot},
};

use super::{
    MAX_MESSAGE_LEN, McpRequest, McpServer, McpTransport, ProgressClient, answer_as_client,
    api_error, failure, starting_error,
};
use crate::{
    call::LocalCallError,
    log::InstanceLog,
    node_api::{NodeApiError, NodeApiResult},
    runtime::{
        json_rpc::{self, ProgramMessage},
        lifecycle::Signal,
        lines::Lines,
        mailbox::{InputLine, Mailbox},
    },
};

/// Session with a server on standard streams.
#[derive(Debug, Default)]
pub(super) struct StdioSession(Mutex<StdioState>);

#[derive(Debug, Default)]
struct StdioState {
    /// The server's response to `initialize` or `server/discover`; `None` until it has arrived.
    description: Option<Bytes>,
    /// Whether the server keeps a session or is stateless. We assume a session until it refuses.
    lifecycle: McpLifecycle,
    last_id: u64,
    requests: BTreeMap<u64, OpenRequest>,
}

/// Request that waits for its response.
#[derive(Debug)]
struct OpenRequest {
    answer: oneshot::Sender<Result<Bytes, LocalCallError>>,
    /// `None` if the client has not asked for progress notifications.
    progress: Option<ProgressClient>,
}

/// Cancels a request on drop, unless it was answered.
struct Cancellation<'a> {
    session: &'a StdioSession,
    mailbox: &'a Mailbox,
    id: u64,
}

/// Parameters of a log message.
#[derive(Deserialize)]
struct LogMessage {
    data: Box<RawValue>,
}

/// Writes lines until the mailbox closes. Then closes the standard input, which tells the server to
/// exit.
pub(crate) async fn write(
    mut stdin: ChildStdin,
    mut lines: mpsc::Receiver<InputLine>,
) -> io::Result<()> {
    while let Some(line) = lines.recv().await {
        stdin.write_all(&line.bytes).await?;
    }
    Ok(())
}

/// Opens the session, and reads the output of the server until its end. Lines that are not
/// messages go to the log.
pub(crate) async fn read(
    stdout: impl AsyncRead + Unpin,
    server: Arc<McpServer>,
    log: InstanceLog,
    signals: mpsc::Sender<Signal>,
) {
    let McpTransport::Stdio { session, mailbox } = &server.transport else {
        return;
    };
    mailbox.send_line(initialize());

    let mut lines = Lines::new(stdout, MAX_MESSAGE_LEN);
    while let Ok(Some(line)) = lines.next().await {
        match json_rpc::parse(&line) {
            ProgramMessage::Answer { id: Some(json_rpc::INITIALIZE), result } => {
                if let Some(signal) = session.open(mailbox, result, &log)
                    && signals.send(signal).await.is_err()
                {
                    return;
                }
            }
            ProgramMessage::Answer { id: Some(id), result } => session.answer(id, result),
            ProgramMessage::Request { id, method, .. } => {
                mailbox.send_line(json_rpc::answer(&id, answer_as_client(&method)));
            }
            ProgramMessage::Notification { method, params } => match &*method {
                "notifications/progress" => session.report_progress(&params),
                "notifications/message" => log_message(&log, &params),
                method => {
                    let line = json_rpc::finish_notice(json_rpc::begin(method, &params));
                    // There may be no subscriber.
                    let _ = server.notices.send(line.into());
                }
            },
            ProgramMessage::Log(text) => {
                for text_line in text.lines() {
                    log.write(LogStream::Log, text_line.to_owned());
                }
            }
            ProgramMessage::Answer { id: None, .. } | ProgramMessage::Unreadable { .. } => {
                let text = String::from_utf8_lossy(&line.bytes);
                log.write(LogStream::Host, format!("a message cannot be used: {text}"));
            }
            ProgramMessage::NotStarted(error) => {
                let reason = ExitReason::CannotRun { error: log.masked(error) };
                // Sending fails only if the instance has already ended.
                let _ = signals.send(Signal::Failed(reason)).await;
                return;
            }
        }
    }
}

/// Writes a log notification of the server to the agent's log. Data other than a string is logged
/// as JSON.
fn log_message(log: &InstanceLog, params: &[u8]) {
    let Ok(LogMessage { data }) = serde_json::from_slice(params) else {
        return;
    };

    let text = serde_json::from_str(data.get()).unwrap_or_else(|_| data.get().to_owned());
    log.write(LogStream::Log, text);
}

/// Encodes the request that opens a session. It announces no client capabilities, so that the
/// server sends no requests of its own; the node could not tell which client they are meant for.
fn initialize() -> Vec<u8> {
    let [revision, ..] = mcp::SESSION_REVISIONS;
    let client = json!({ "name": "covey", "version": env!("CARGO_PKG_VERSION") });
    let params = json!({ "protocolVersion": revision, "capabilities": {}, "clientInfo": client });

    let line = json_rpc::begin("initialize", params.to_string().as_bytes());
    json_rpc::finish(line, json_rpc::INITIALIZE)
}

impl StdioSession {
    /// Handles the response to `initialize`. A stateless server refuses that request, and then gets
    /// `server/discover`, whose response is handled here too. Returns the signal for the instance's
    /// supervisor, once it is clear whether the server has started.
    fn open(
        &self,
        mailbox: &Mailbox,
        result: Result<Bytes, LocalCallError>,
        log: &InstanceLog,
    ) -> Option<Signal> {
        let mut state = self.0.lock();
        if state.description.is_some() {
            // The session is already open.
            return None;
        }

        match (result, state.lifecycle) {
            (Ok(description), lifecycle) => {
                state.description = Some(description);
                if lifecycle == McpLifecycle::Session {
                    let line = json_rpc::begin("notifications/initialized", b"");
                    mailbox.send_line(json_rpc::finish_notice(line));
                }
                Some(Signal::Ready)
            }
            (Err(_), McpLifecycle::Session) => {
                state.lifecycle = McpLifecycle::Stateless;
                let no_params = b"";
                let (params, _) =
                    mcp::for_server(no_params, state.lifecycle, json_rpc::INITIALIZE).ok()?;
                let line = json_rpc::begin("server/discover", params.as_bytes());
                mailbox.send_line(json_rpc::finish(line, json_rpc::INITIALIZE));
                None
            }
            (Err(error), McpLifecycle::Stateless) => {
                log.write(LogStream::Log, error.to_string());
                let error = "it is not an MCP server of a known revision".to_owned();
                Some(Signal::Failed(ExitReason::NotStarted { error }))
            }
        }
    }

    pub(super) fn description(&self) -> NodeApiResult {
        self.0.lock().description.clone().ok_or_else(starting_error)
    }

    /// Sends a request, and waits for the response; see [`McpServer::request`].
    pub(super) async fn request(
        &self,
        mailbox: &Mailbox,
        request: McpRequest<'_>,
    ) -> NodeApiResult {
        let McpRequest { method, params, progress } = request;
        let (id, lifecycle) = {
            let mut state = self.0.lock();
            state.last_id += 1;
            (state.last_id, state.lifecycle)
        };
        let (params, token) = mcp::for_server(params, lifecycle, id)
            .map_err(|error| NodeApiError::invalid_params(&error.to_string()))?;

        // The request is registered before it is sent, so that its response cannot arrive first.
        let (answer, response_receiver) = oneshot::channel();
        let progress = token.map(|token| ProgressClient { token, lines: progress });
        self.0.lock().requests.insert(id, OpenRequest { answer, progress });
        let _cancellation = Cancellation { session: self, mailbox, id };

        let line = json_rpc::finish(json_rpc::begin(method, params.as_bytes()), id);
        if !mailbox.send_line(line) {
            return Err(failure("the server is stopping, or has too many requests"));
        }

        match response_receiver.await {
            Ok(result) => result.map_err(api_error),
            Err(_ended) => Err(failure("the server has ended")),
        }
    }

    /// Passes a response to the client of the request `id`, if that client still waits.
    fn answer(&self, id: u64, result: Result<Bytes, LocalCallError>) {
        let Some(request) = self.0.lock().requests.remove(&id) else {
            return;
        };
        let _ = request.answer.send(result);
    }

    /// Forwards a progress notification to the client of its request.
    fn report_progress(&self, params: &[u8]) {
        let Some((id, params)) = mcp::parse_progress(params) else {
            return;
        };

        if let Some(request) = self.0.lock().requests.get(&id)
            && let Some(client) = &request.progress
        {
            client.report(params);
        }
    }
}

impl Drop for Cancellation<'_> {
    fn drop(&mut self) {
        let is_unanswered = self.session.0.lock().requests.remove(&self.id).is_some();
        if is_unanswered {
            let params = format!(r#"{{"requestId":{}}}"#, self.id);
            let line = json_rpc::begin("notifications/cancelled", params.as_bytes());
            self.mailbox.send_line(json_rpc::finish_notice(line));
        }
    }
}
