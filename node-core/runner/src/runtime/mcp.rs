//! MCP (Model Context Protocol) servers: one session with each server, which all clients share.
//!
//! Clients connect from any node, as [`serve`] describes. A client that closes its connection
//! cancels its request. [`call_tool`] exposes the tools of the server as methods of the agent.

mod approval;
pub(crate) mod http;
mod stdio;

use std::{io, pin::pin, sync::Arc};

use bytes::Bytes;
use covey_types::{
    agent::{AgentSpec, PortProtocol},
    mcp,
};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::value::RawValue;
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt as _, split},
    sync::{broadcast, mpsc},
    time::timeout_at,
};

use self::{approval::Approvals, http::HttpSession, stdio::StdioSession};
use super::{
    instance::Instance,
    json_rpc::{self, ProgramMessage},
    lines::Lines,
    mailbox::Mailbox,
};
use crate::{
    call::{LocalCall, LocalCallError},
    node_api::{NodeApi, NodeApiError, NodeApiResult},
};

pub(crate) use stdio::{read, write};

/// MCP server of an instance.
#[derive(Debug)]
pub(crate) struct McpServer {
    transport: McpTransport,
    /// Encoded notifications that are not about a particular request, and so go to all clients.
    notices: broadcast::Sender<Bytes>,
    approvals: Approvals,
}

/// Connection of the node to an MCP server.
#[derive(Debug)]
enum McpTransport {
    /// Standard streams of the program.
    Stdio { session: StdioSession, mailbox: Mailbox },
    /// Streamable HTTP, at `port` or else at the agent's first port whose protocol is MCP.
    Http { session: HttpSession, port: Option<u16> },
}

/// Request of a client.
struct McpRequest<'a> {
    method: &'a str,
    /// Parameters as JSON; empty if absent.
    params: &'a [u8],
    /// Receives the notifications about the progress, as lines.
    progress: mpsc::Sender<Vec<u8>>,
}

/// Client that has asked for notifications about the progress of its request.
#[derive(Debug)]
struct ProgressClient {
    /// Progress token that the client chose. Two clients could choose the same token, so the server
    /// gets our unique request id in its place.
    token: Box<RawValue>,
    /// Carries the notifications to the client.
    lines: mpsc::Sender<Vec<u8>>,
}

impl ProgressClient {
    /// Forwards a progress notification of the server, with the client's own token put back.
    fn report(&self, params: mcp::Members) {
        let params = mcp::with_token(params, &self.token);
        let line = json_rpc::begin("notifications/progress", params.as_bytes());
        // A slow client misses the notification.
        let _ = self.lines.try_send(json_rpc::finish_notice(line));
    }
}

/// Maximum length of a message in bytes. It is large because results may contain images and
/// documents, and stays below the 16 MiB of a WebSocket frame.
const MAX_MESSAGE_LEN: usize = 12 << 20;
/// Error code that means: we lost the server, and it may or may not have executed the request. No
/// revision of MCP uses this code.
const SERVER_LOST: i64 = -32_099;
/// Number of notifications that are buffered for a slow client. The client misses any further ones.
const NOTIFICATION_CAPACITY: usize = 16;

impl McpServer {
    /// Creates a server on the standard streams of the program that reads `mailbox`.
    pub(crate) fn on_stdio(spec: &AgentSpec, mailbox: Mailbox) -> Self {
        Self::new(spec, McpTransport::Stdio { session: StdioSession::default(), mailbox })
    }

    /// Creates a server that is reached over HTTP: at `port`, or else at the agent's own port.
    pub(crate) fn on_http(spec: &AgentSpec, port: Option<u16>) -> Self {
        Self::new(spec, McpTransport::Http { session: HttpSession::default(), port })
    }

    fn new(spec: &AgentSpec, transport: McpTransport) -> Self {
        let notices = broadcast::Sender::new(NOTIFICATION_CAPACITY);
        Self { transport, notices, approvals: Approvals::new(spec) }
    }

    /// Returns the result of `initialize` or `server/discover`.
    async fn describe(&self, instance: &Instance) -> NodeApiResult {
        match &self.transport {
            McpTransport::Stdio { session, .. } => session.description(),
            McpTransport::Http { session, port } => {
                session.description(http_port(*port, instance)?).await
            }
        }
    }

    /// Sends a request, after its approval if that is needed, and waits for the response. Dropping
    /// the future cancels the request.
    async fn request(
        &self,
        instance: &Instance,
        node: &Arc<dyn NodeApi>,
        request: McpRequest<'_>,
    ) -> NodeApiResult {
        if let Err(reason) = self.approvals.check(node, &request).await {
            return Ok(approval::refusal(&reason));
        }

        match &self.transport {
            McpTransport::Stdio { session, mailbox } => session.request(mailbox, request).await,
            McpTransport::Http { session, port } => {
                session.request(http_port(*port, instance)?, request).await
            }
        }
    }
}

/// Serves a client until either side closes the connection.
///
/// Each message is one line. The client first gets the response to `initialize`, and then the
/// notifications that concern no request. It may send one request, and then gets the progress
/// notifications and the response.
///
/// If the server ends, the connection closes without a response. An error without an id means that
/// the server never got the request.
pub(crate) async fn serve(
    server: Arc<McpServer>,
    instance: Arc<Instance>,
    node: Arc<dyn NodeApi>,
    client: impl AsyncRead + AsyncWrite,
) {
    // I/O errors are ignored, because either side may close the connection at any time.
    let _ = serve_client(&server, &instance, &node, client).await;
}

async fn serve_client(
    server: &McpServer,
    instance: &Instance,
    node: &Arc<dyn NodeApi>,
    client: impl AsyncRead + AsyncWrite,
) -> io::Result<()> {
    let (reader, mut writer) = split(client);
    let mut notices = server.notices.subscribe();
    let initialize_id = "0";
    writer
        .write_all(&json_rpc::answer(initialize_id, server.describe(instance).await))
        .await?;

    // Pass on the server's notifications until the client sends its request.
    let mut lines = Lines::new(reader, MAX_MESSAGE_LEN);
    let line = {
        // The read lives outside the loop, because cancelling it would lose a partial line.
        let mut next = pin!(lines.next());
        loop {
            tokio::select! {
                line = &mut next => break line?,
                notice = notices.recv() => if let Ok(notice) = notice {
                    writer.write_all(&notice).await?;
                },
                () = instance.ended() => return refuse(&mut writer).await,
            }
        }
    };

    let Some(line) = line else { return Ok(()) };
    let ProgramMessage::Request { id, method, params, .. } = json_rpc::parse(&line) else {
        return Ok(());
    };
    if instance.is_stopping() {
        return refuse(&mut writer).await;
    }

    // Pass on the progress until the response arrives. Returning early cancels the request.
    let (progress, mut progress_receiver) = mpsc::channel(NOTIFICATION_CAPACITY);
    let request = McpRequest { method: &method, params: &params, progress };
    let mut response = pin!(server.request(instance, node, request));
    let mut client_closed = pin!(lines.next());
    let response = loop {
        tokio::select! {
            biased;
            Some(line) = progress_receiver.recv() => writer.write_all(&line).await?,
            response = &mut response => break response,
            _ = &mut client_closed => return Ok(()),
            () = instance.ended() => return Ok(()),
        }
    };

    if response
        .as_ref()
        .is_err_and(|error| is_loss(error, instance.is_stopping()))
    {
        // Closes the connection without a response. The client thus learns that the server is lost,
        // and retries the request if that is safe.
        return Ok(());
    }

    writer.write_all(&json_rpc::answer(&id, response)).await?;
    writer.shutdown().await
}

/// Tells a client that its request did not reach the server and may be repeated, and closes the
/// connection.
async fn refuse(client: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
    let no_id = "null";
    client
        .write_all(&json_rpc::answer(no_id, Err(failure("the server is stopping"))))
        .await?;
    client.shutdown().await
}

/// Calls the tool that the method of `call` names. Returns the structured content of the result if
/// there is any, otherwise its text, otherwise all of its content.
pub(crate) async fn call_tool(
    server: &McpServer,
    instance: &Instance,
    node: &Arc<dyn NodeApi>,
    call: &LocalCall,
) -> Result<Bytes, LocalCallError> {
    let arguments: &[u8] = if call.params.is_empty() { b"{}" } else { &call.params };
    let arguments: Box<RawValue> =
        serde_json::from_slice(arguments).map_err(|_| LocalCallError::NotJson)?;
    let params = mcp::object([("name", mcp::encode(&*call.method)), ("arguments", arguments)]);

    // A call has no use for progress notifications, so the receiver is dropped.
    let (progress, _) = mpsc::channel(1);
    let request = McpRequest { method: "tools/call", params: params.get().as_bytes(), progress };

    let deadline = call.begin();
    let timed_request = async {
        let response = server.request(instance, node, request);
        match deadline {
            Some(deadline) => timeout_at(deadline, response).await,
            None => Ok(response.await),
        }
    };
    let response = tokio::select! {
        response = timed_request => response.map_err(|_elapsed| LocalCallError::TimedOut)?,
        () = instance.ended() => return Err(LocalCallError::Crashed),
    };

    call_result(response, instance.is_stopping())
}

/// Converts a tool's response to the result of a call.
///
/// A lost server is reported as `Crashed`. An ordinary agent error would tell the caller that the
/// call had no effect, and we do not know that.
fn call_result(response: NodeApiResult, is_stopping: bool) -> Result<Bytes, LocalCallError> {
    match response {
        Ok(result) => tool_value(&result),
        Err(error) if is_loss(&error, is_stopping) => Err(LocalCallError::Crashed),
        Err(NodeApiError { code, message, data }) => {
            Err(LocalCallError::Agent { code, message, data })
        }
    }
}

/// Returns `true` if an error reports the loss of the server. A server that is stopping may end its
/// requests with any error.
fn is_loss(error: &NodeApiError, is_stopping: bool) -> bool {
    is_stopping || error.code == SERVER_LOST
}

/// Result of a tool.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ToolResult {
    structured_content: Option<Box<RawValue>>,
    content: Option<Box<RawValue>>,
    #[serde(default)]
    is_error: bool,
}

/// Part of the content of a result; `text` is absent in images and other parts.
#[derive(Deserialize)]
struct ToolContent {
    text: Option<String>,
}

/// Extracts the value that [`call_tool`] returns from the result of a tool.
fn tool_value(result: &[u8]) -> Result<Bytes, LocalCallError> {
    let ToolResult { structured_content, content, is_error } = parse_tool_json(result)?;
    let parts: Vec<ToolContent> = match &content {
        Some(content) => parse_tool_json(content.get().as_bytes())?,
        None => Vec::new(),
    };

    // The result counts as text only if every part of it is text.
    let texts: Option<Vec<String>> = parts.into_iter().map(|part| part.text).collect();
    let text = texts.map(|texts| texts.join("\n"));

    if is_error {
        let message = text.unwrap_or_else(|| "the tool has failed".to_owned());
        return Err(LocalCallError::agent(NodeApiError::FAILED, message));
    }

    let value = match (structured_content, content) {
        (Some(structured), _) => structured,
        (None, Some(content)) if text.is_none() => content,
        (None, _) => mcp::encode(&text),
    };
    Ok(Bytes::copy_from_slice(value.get().as_bytes()))
}

/// Parses the result of a tool, or a part of it.
fn parse_tool_json<T: DeserializeOwned>(json: &[u8]) -> Result<T, LocalCallError> {
    serde_json::from_slice(json).map_err(|error| {
        let message = format!("the result of the tool cannot be read: {error}");
        LocalCallError::agent(LocalCallError::INTERNAL_ERROR, message)
    })
}

/// Returns the port of an HTTP server.
fn http_port(fixed_port: Option<u16>, instance: &Instance) -> Result<u16, NodeApiError> {
    if let Some(port) = fixed_port {
        return Ok(port);
    }

    match instance
        .ports()
        .iter()
        .find(|port| port.local.protocol == PortProtocol::Mcp)
    {
        Some(port) => Ok(port.local.number),
        // An instance gets its ports when its program starts.
        None => Err(starting_error()),
    }
}

/// Responds to a request from a server. Only `ping` is supported, because the session is shared by
/// several clients and announces no client capabilities.
fn answer_as_client(method: &str) -> NodeApiResult {
    match method {
        "ping" => Ok(Bytes::from_static(b"{}")),
        method => Err(NodeApiError::unknown(method)),
    }
}

fn starting_error() -> NodeApiError {
    failure("the server is starting")
}

/// Creates the error for a request that got no response from the server.
fn failure(message: &str) -> NodeApiError {
    NodeApiError { code: NodeApiError::FAILED, message: message.to_owned(), data: Bytes::new() }
}

/// Converts an error of the server.
fn api_error(error: LocalCallError) -> NodeApiError {
    match error {
        LocalCallError::Agent { code, message, data } => NodeApiError { code, message, data },
        LocalCallError::TooBig { size, .. } => {
            let max = MAX_MESSAGE_LEN;
            failure(&format!("the answer has {size} bytes, more than the {max} of a message"))
        }
        LocalCallError::Unknown
        | LocalCallError::StaleEpoch
        | LocalCallError::Busy
        | LocalCallError::Stopping
        | LocalCallError::Crashed
        | LocalCallError::KeyReused
        | LocalCallError::Unfinished
        | LocalCallError::TimedOut
        | LocalCallError::NotJson => failure(&error.to_string()),
    }
}

#[cfg(test)]
mod fake_node;

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use covey_types::{
        Epoch, Name,
        agent::{Program, Runtime, Stdio},
    };
    use tokio::io::{AsyncReadExt as _, duplex};

    use super::{fake_node::FakeNode, *};

    #[tokio::test]
    async fn request_to_a_stopping_server_may_be_repeated() {
        let program = Program { stdio: Stdio::Mcp, ..Program::default() };
        let spec = AgentSpec::new(Name::new("tools").unwrap(), Runtime::Program(program));
        let server = Arc::new(McpServer::on_stdio(&spec, Mailbox::new(&spec.limits, None)));
        let (instance, _orders) = Instance::new(&spec, Epoch(1), None);
        let (mut client, stream) = duplex(1 << 10);
        let request = "{\"jsonrpc\":\"2.0\",\"method\":\"tools/call\",\"id\":1}\n";
        client.write_all(request.as_bytes()).await.unwrap();
        instance.stop(Duration::ZERO);

        serve(server, instance, Arc::new(FakeNode::default()), stream).await;

        let mut responses = String::new();
        client.read_to_string(&mut responses).await.unwrap();
        assert!(responses.ends_with("\"id\":null}\n"), "{responses}");
    }

    #[test]
    fn value_of_a_tool_is_its_structured_content_or_its_text() {
        let value = |result: &str| {
            tool_value(result.as_bytes()).map(|value| String::from_utf8(value.into()).unwrap())
        };
        let text = r#"{"type":"text","text":"a"}"#;
        let image = r#"{"type":"image","data":"AA==","mimeType":"image/png"}"#;

        let structured = format!(r#"{{"content":[{text}],"structuredContent":{{"b":1,"a":2}}}}"#);
        assert_eq!(value(&structured).as_deref(), Ok(r#"{"b":1,"a":2}"#));
        assert_eq!(value(&format!(r#"{{"content":[{text},{text}]}}"#)).as_deref(), Ok(r#""a\na""#));
        let mixed = format!("[{text},{image}]");
        assert_eq!(value(&format!(r#"{{"content":{mixed}}}"#)), Ok(mixed));
        let failed = value(&format!(r#"{{"content":[{text}],"isError":true}}"#));
        assert_eq!(failed, Err(LocalCallError::agent(NodeApiError::FAILED, "a".to_owned())));
    }

    #[test]
    fn call_of_a_lost_server_may_have_had_its_effect() {
        let loss_error = NodeApiError { code: SERVER_LOST, ..failure("the connection broke") };

        assert_eq!(call_result(Err(loss_error), false), Err(LocalCallError::Crashed));
        assert_eq!(call_result(Err(failure("no")), true), Err(LocalCallError::Crashed));
        let agent_error = LocalCallError::agent(NodeApiError::FAILED, "no".to_owned());
        assert_eq!(call_result(Err(failure("no")), false), Err(agent_error));
    }
}
