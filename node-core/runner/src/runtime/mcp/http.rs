//! Session with an MCP server at a port of this computer (Streamable HTTP).
//!
//! Each request is one HTTP POST. Its response is either a single message, or a stream of
//! server-sent events that carries progress notifications before the result. A server is either
//! *stateless*, or keeps a *session* that begins with `initialize`; the first request finds out
//! which kind it is.

use std::{
    collections::BTreeMap,
    mem,
    net::Ipv4Addr,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use covey_os::task::TaskSet;
use covey_types::mcp::{self, McpLifecycle, Members, headers};
use http_body_util::BodyExt as _;
use hyper::{
    HeaderMap, Method, Response, StatusCode,
    header::{ACCEPT, CONTENT_TYPE, HOST, HeaderName, HeaderValue},
};
use reqwest::Body;
use serde::Deserialize;
use serde_json::{json, value::RawValue};
use tokio::{runtime::Handle, sync::Mutex, time::timeout};

use super::{
    MAX_MESSAGE_LEN, McpRequest, ProgressClient, SERVER_LOST, answer_as_client, api_error, failure,
};
use crate::{
    http_client::{self, HttpClientError},
    node_api::{NodeApiError, NodeApiResult},
    runtime::{
        json_rpc::{self, ProgramMessage},
        lines::OutputLine,
    },
};

/// Path of the endpoint; the default of the MCP libraries.
const PATH: &str = "/mcp";
/// Timeout for opening a session, for listing the schemas of all tools, and for posting a message
/// that has no result. These are quick, because the server is running already.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);
/// Id of the requests that the node makes itself, such as `initialize`. Clients' ids start at 1.
const OWN_REQUEST_ID: u64 = 0;

const REVISION_HEADER: HeaderName = HeaderName::from_static("mcp-protocol-version");
const SESSION_HEADER: HeaderName = HeaderName::from_static("mcp-session-id");

/// Session with a server over HTTP; opened by the first request.
#[derive(Debug, Default)]
pub(super) struct HttpSession {
    /// Locked while a session is being opened, so that concurrent requests share that session.
    open: Mutex<Option<Arc<OpenSession>>>,
    /// Id of the latest request that was sent for a client.
    last_id: AtomicU64,
}

/// Settings that were agreed with the server, and that every request needs.
#[derive(Clone, Debug)]
struct OpenSession {
    /// Port of the server on loopback.
    port: u16,
    /// The server's response to `initialize` or `server/discover`, as JSON.
    description: Bytes,
    lifecycle: McpLifecycle,
    /// Negotiated protocol revision; `None` until `initialize` has completed.
    revision: Option<HeaderValue>,
    /// Session id that the server assigned; `None` for servers that need none.
    id: Option<HeaderValue>,
    /// Schemas that tell which tool arguments are repeated as headers. Loaded only once the server
    /// rejects a request for a missing header.
    schemas: ToolSchemas,
    /// Tasks that send the cancellations of dropped requests.
    tasks: TaskSet,
}

/// JSON Schemas of the arguments of tools, by the names of the tools.
type ToolSchemas = BTreeMap<String, Box<RawValue>>;

/// Request to a server; cancelled on drop, unless it was answered.
struct HttpRequest {
    session: Arc<OpenSession>,
    id: u64,
    is_answered: bool,
}

/// Member of the response to `initialize` that the node uses.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Initialized {
    protocol_version: String,
}

/// Page of the list of tools.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ToolPage {
    tools: Vec<ListedTool>,
    next_cursor: Option<Box<RawValue>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ListedTool {
    name: String,
    input_schema: Box<RawValue>,
}

/// JSON text of one message.
type MessageText = Vec<u8>;

/// Decoder for the body of a response, which is either a single message or a stream of server-sent
/// events.
#[derive(Debug, Default)]
pub(crate) struct ResponseMessages {
    pub(crate) is_stream: bool,
    /// Current line of a stream, or the whole body of a single message.
    line: Vec<u8>,
    /// Content of the `data:` lines of the current event.
    data: Vec<u8>,
}

impl HttpSession {
    pub(super) async fn description(&self, port: u16) -> NodeApiResult {
        Ok(self.open(port).await?.description.clone())
    }

    /// Sends a request, and waits for the response; see [`McpServer::request`](super::McpServer).
    pub(super) async fn request(&self, port: u16, request: McpRequest<'_>) -> NodeApiResult {
        let result = self.attempt(port, &request).await;
        let lacks_header = matches!(&result, Err(error) if error.code == headers::MISMATCH);
        if !lacks_header {
            return result;
        }

        let session = self.open(port).await?;
        // A server with sessions may use this code for any failure of a tool. The request is not
        // retried, because the tool must not run twice.
        if session.lifecycle == McpLifecycle::Session {
            return result;
        }

        // The server rejected the request because the header of an argument is missing. Load the
        // schemas that name these headers, and retry.
        let Ok(Ok(schemas)) = timeout(OPEN_TIMEOUT, session.read_schemas()).await else {
            return result;
        };

        let session = OpenSession { schemas, ..OpenSession::clone(&session) };
        *self.open.lock().await = Some(Arc::new(session));
        self.attempt(port, &request).await
    }

    /// Sends a request and reads its result, opening a new session if the server has lost ours.
    async fn attempt(&self, port: u16, request: &McpRequest<'_>) -> NodeApiResult {
        let McpRequest { method, params, progress } = request;
        let id = self.last_id.fetch_add(1, Ordering::Relaxed) + 1;
        let mut in_flight = HttpRequest { session: self.open(port).await?, id, is_answered: false };

        let (mut response, mut token) = in_flight.session.send(method, params, id).await?;
        if in_flight.session.is_session_lost(response.status()) {
            // The server has forgotten the session and has not handled the request, so a retry in a
            // new session is safe.
            tracing::debug!("MCP server has lost the session; opening a new one");
            // Discard the lost session, unless another request has already replaced it.
            self.open
                .lock()
                .await
                .take_if(|current| Arc::ptr_eq(current, &in_flight.session));
            in_flight.session = self.open(port).await?;
            (response, token) = in_flight.session.send(method, params, id).await?;
        }

        let progress = token.map(|token| ProgressClient { token, lines: progress.clone() });
        let result = in_flight.session.read(response, id, progress).await;
        in_flight.is_answered = true;
        result
    }

    /// Returns the current session, and opens a session first if there is none.
    async fn open(&self, port: u16) -> Result<Arc<OpenSession>, NodeApiError> {
        let mut cached_session = self.open.lock().await;
        if let Some(session) = &*cached_session {
            return Ok(Arc::clone(session));
        }

        let session = Arc::new(OpenSession::begin(port).await?);
        *cached_session = Some(Arc::clone(&session));
        Ok(session)
    }
}

impl OpenSession {
    /// Opens a session. First tries `server/discover`, which a stateless server supports, and falls
    /// back to `initialize`.
    async fn begin(port: u16) -> Result<Self, NodeApiError> {
        let stateless = Self {
            port,
            description: Bytes::new(),
            lifecycle: McpLifecycle::Stateless,
            revision: Some(HeaderValue::from_static(mcp::STATELESS_REVISION)),
            id: None,
            schemas: ToolSchemas::new(),
            tasks: TaskSet::default(),
        };

        let discovery = async {
            let no_params = b"";
            let (response, _) =
                stateless.send("server/discover", no_params, OWN_REQUEST_ID).await?;
            stateless.read(response, OWN_REQUEST_ID, None).await
        };
        if let Ok(Ok(description)) = timeout(OPEN_TIMEOUT, discovery).await {
            return Ok(Self { description, ..stateless });
        }

        let session = Self { lifecycle: McpLifecycle::Session, revision: None, ..stateless };
        match timeout(OPEN_TIMEOUT, session.initialize()).await {
            Ok(result) => result,
            Err(_elapsed) => Err(failure("the server does not answer `initialize`")),
        }
    }

    /// Performs the `initialize` handshake, and returns the session that it has negotiated.
    async fn initialize(&self) -> Result<Self, NodeApiError> {
        let [revision, ..] = mcp::SESSION_REVISIONS;
        let client = json!({ "name": "covey", "version": env!("CARGO_PKG_VERSION") });
        let params =
            json!({ "protocolVersion": revision, "capabilities": {}, "clientInfo": client });

        let (response, _) = self
            .send("initialize", params.to_string().as_bytes(), OWN_REQUEST_ID)
            .await?;
        let id = response.headers().get(SESSION_HEADER).cloned();
        let description = self.read(response, OWN_REQUEST_ID, None).await?;

        let Initialized { protocol_version } =
            serde_json::from_slice(&description).map_err(|error| {
                failure(&format!("the server reported no protocol revision: {error}"))
            })?;
        let revision = protocol_version.parse().ok();

        let session = Self { description, revision, id, ..self.clone() };
        session.post(Vec::new(), notification("initialized", "{}")).await?;
        Ok(session)
    }

    /// Reads the schemas from the list of tools.
    async fn read_schemas(&self) -> Result<ToolSchemas, NodeApiError> {
        let mut schemas = ToolSchemas::new();
        let mut params = Members::new();

        for _ in 0..mcp::MAX_PAGES {
            let encoded_params = mcp::encode(&params);
            let (response, _) = self
                .send("tools/list", encoded_params.get().as_bytes(), OWN_REQUEST_ID)
                .await?;
            let page = self.read(response, OWN_REQUEST_ID, None).await?;
            let ToolPage { tools, next_cursor } = serde_json::from_slice(&page)
                .map_err(|error| failure(&format!("the server has no list of tools: {error}")))?;
            schemas.extend(tools.into_iter().map(|tool| (tool.name, tool.input_schema)));

            let Some(cursor) = next_cursor else { break };
            params.insert("cursor".to_owned(), cursor);
        }

        Ok(schemas)
    }

    /// Returns `true` if the `status` of a response reports that the server has no such session.
    fn is_session_lost(&self, status: StatusCode) -> bool {
        self.id.is_some() && matches!(status, StatusCode::NOT_FOUND | StatusCode::BAD_REQUEST)
    }

    /// Sends a request, and returns the response as soon as its headers have arrived. Also returns
    /// the progress token that the client has put into `params`, if any.
    async fn send(
        &self,
        method: &str,
        params: &[u8],
        id: u64,
    ) -> Result<(Response<Body>, Option<Box<RawValue>>), NodeApiError> {
        let (params, token) = mcp::for_server(params, self.lifecycle, id)
            .map_err(|error| NodeApiError::invalid_params(&error.to_string()))?;
        let body = json_rpc::finish(json_rpc::begin(method, params.as_bytes()), id);

        let response = self.post(self.mirrored_headers(method, &params), body).await?;
        Ok((response, token))
    }

    /// Returns the headers in which a stateless server expects copies of the method and of some
    /// parameters.
    fn mirrored_headers(&self, method: &str, params: &str) -> Vec<(HeaderName, HeaderValue)> {
        if self.lifecycle == McpLifecycle::Session {
            return Vec::new();
        }

        let params: Members = serde_json::from_str(params).unwrap_or_default();
        let expected =
            headers::for_request(method, &params, |tool| self.schemas.get(tool).cloned());

        let mut mirrored = Vec::new();
        for (name, text) in expected {
            // A header with an invalid name or value is skipped; the server then refuses the
            // request.
            if let Ok(name) = HeaderName::try_from(name)
                && let Ok(value) = HeaderValue::try_from(headers::encode(&text))
            {
                mirrored.push((name, value));
            }
        }
        mirrored
    }

    /// Posts one message with the headers of the session.
    async fn post(
        &self,
        extra_headers: Vec<(HeaderName, HeaderValue)>,
        body: Vec<u8>,
    ) -> Result<Response<Body>, NodeApiError> {
        let mut headers: HeaderMap = [
            (ACCEPT, HeaderValue::from_static("application/json, text/event-stream")),
            (CONTENT_TYPE, HeaderValue::from_static("application/json")),
        ]
        .into_iter()
        .chain(extra_headers)
        .collect();
        if let Some(revision) = &self.revision {
            headers.append(REVISION_HEADER, revision.clone());
        }
        if let Some(id) = &self.id {
            headers.append(SESSION_HEADER, id.clone());
        }

        let port = self.port;
        let host = HeaderValue::try_from(format!("localhost:{port}"));
        headers.insert(HOST, host.map_err(connection_lost)?);
        let url = format!("http://{}:{port}{PATH}", Ipv4Addr::LOCALHOST);
        post_to(&url, headers, body.into()).await
    }

    /// Reads the messages in an HTTP response until the result of the request `id` arrives, and
    /// forwards its progress notifications to `progress`, if a client has asked for them.
    async fn read(
        &self,
        response: Response<Body>,
        id: u64,
        progress: Option<ProgressClient>,
    ) -> NodeApiResult {
        let status = response.status();
        let kind = response.headers().get(CONTENT_TYPE);
        let is_stream = kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/event-stream"));
        let mut messages = ResponseMessages { is_stream, ..ResponseMessages::default() };

        let mut body = response.into_body();
        while let Some(frame) = body.frame().await {
            let Ok(data) = frame.map_err(connection_lost)?.into_data() else {
                continue;
            };
            for message in messages.add(&data)? {
                if let Some(result) = self.handle(&message, id, progress.as_ref()).await {
                    return result;
                }
            }
        }

        // The rest of the body is a single message, or a last event without its closing blank line.
        let last = if is_stream { &messages.data } else { &messages.line };
        match self.handle(last, id, progress.as_ref()).await {
            Some(result) => result,
            None => Err(failure(&format!("the server sent status {status} without an answer"))),
        }
    }

    /// Handles one message from the server. Returns the result if the message is the response to
    /// the request `id`.
    async fn handle(
        &self,
        message: &[u8],
        id: u64,
        progress: Option<&ProgressClient>,
    ) -> Option<NodeApiResult> {
        let message = json_rpc::parse(&OutputLine::new(message));
        match message {
            // An error response may lack an id.
            ProgramMessage::Answer { id: response_id, result }
                if response_id.is_none_or(|number| number == id) =>
            {
                return Some(result.map_err(api_error));
            }
            ProgramMessage::Notification { method, params }
                if method == "notifications/progress" =>
            {
                if let Some(client) = progress
                    && let Some((request_id, params)) = mcp::parse_progress(&params)
                    && request_id == id
                {
                    client.report(params);
                }
            }
            // The server may wait for the response before it continues.
            ProgramMessage::Request { id, method, .. } => {
                let response = json_rpc::answer(&id, answer_as_client(&method));
                // If the server is gone, the caller notices that when it reads on.
                let _ = timeout(OPEN_TIMEOUT, self.post(Vec::new(), response)).await;
            }
            ProgramMessage::Answer { .. }
            | ProgramMessage::Log(_)
            | ProgramMessage::Unreadable { .. }
            | ProgramMessage::NotStarted(_)
            | ProgramMessage::Notification { .. } => {}
        }

        None
    }
}

impl Drop for HttpRequest {
    fn drop(&mut self) {
        // A stateless server needs no cancellation, because it notices that the connection closes.
        if self.is_answered || self.session.lifecycle == McpLifecycle::Stateless {
            return;
        }
        let Ok(runtime) = Handle::try_current() else { return };

        // `drop` cannot wait, so a task sends the cancellation. The server may be gone by then.
        let session = Arc::clone(&self.session);
        let id = self.id;
        let cancel = async move {
            let body = notification("cancelled", &format!(r#"{{"requestId":{id}}}"#));
            let _ = timeout(OPEN_TIMEOUT, session.post(Vec::new(), body)).await;
        };
        self.session.tasks.spawn_on(cancel, &runtime);
    }
}

/// Posts a message. The error has the code `SERVER_LOST` only if the server may have received the
/// message.
async fn post_to(
    url: &str,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response<Body>, NodeApiError> {
    let result = http_client::send(Method::POST, url, headers, body.into()).await;
    result.map_err(|error| match &error {
        HttpClientError::Connect(cause) => {
            failure(&format!("the server accepts no connection: {cause}"))
        }
        HttpClientError::Invalid(_) | HttpClientError::Certificate(_) => {
            failure(&error.to_string())
        }
        HttpClientError::Broken(_) | HttpClientError::Body(_) => connection_lost(&error),
    })
}

fn notification(name: &str, params: &str) -> Vec<u8> {
    let method = format!("notifications/{name}");
    json_rpc::finish_notice(json_rpc::begin(&method, params.as_bytes()))
}

fn connection_lost(error: impl std::fmt::Display) -> NodeApiError {
    let text = "the connection to the server broke; the request may have been executed";
    NodeApiError { code: SERVER_LOST, ..failure(&format!("{text}: {error}")) }
}

impl ResponseMessages {
    /// Adds the next bytes of the body, and returns the messages that are now complete. Line breaks
    /// within a message become spaces, because each message is forwarded to the client as one line.
    pub(crate) fn add(&mut self, bytes: &[u8]) -> Result<Vec<MessageText>, NodeApiError> {
        let mut messages = Vec::new();
        for byte in bytes {
            match byte {
                b'\n' if self.is_stream => {
                    let line = mem::take(&mut self.line);
                    // A blank line ends an event. Fields other than `data` are ignored.
                    if line.trim_ascii().is_empty() && !self.data.is_empty() {
                        messages.push(mem::take(&mut self.data));
                    } else if let Some(data) = line.strip_prefix(b"data:") {
                        self.data.extend(data);
                    }
                }
                b'\n' | b'\r' => self.line.push(b' '),
                byte => self.line.push(*byte),
            }
        }

        if self.line.len() + self.data.len() > MAX_MESSAGE_LEN {
            let text = format!("the answer has more than the {MAX_MESSAGE_LEN} bytes of a message");
            return Err(failure(&text));
        }

        Ok(messages)
    }
}

#[cfg(test)]
mod tests {
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::TcpListener,
        sync::mpsc,
    };

    use super::*;

    #[test]
    fn server_sent_events_are_decoded_across_chunk_boundaries() {
        let body = b": hello\r\n\r\nevent: message\r\ndata: {\"a\":\r\ndata: 1}\r\n\r\ndata: 2\n\n";
        let mut messages = ResponseMessages { is_stream: true, ..ResponseMessages::default() };
        let mut decoded_messages = Vec::new();

        for part in body.chunks(3) {
            decoded_messages.extend(messages.add(part).unwrap());
        }

        let decoded_messages: Vec<String> = decoded_messages
            .into_iter()
            .map(|message| String::from_utf8(message).unwrap().replace(' ', ""))
            .collect();
        assert_eq!(decoded_messages, [r#"{"a":1}"#, "2"]);
    }

    /// Regression: the server waited for the response to its ping, while the client waited for the
    /// server.
    #[tokio::test]
    async fn ping_within_a_response_is_answered() {
        let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let session = OpenSession {
            port: server.local_addr().unwrap().port(),
            description: Bytes::new(),
            lifecycle: McpLifecycle::Session,
            revision: None,
            id: None,
            schemas: ToolSchemas::new(),
            tasks: TaskSet::default(),
        };
        let accept = async |end: &str| {
            let (mut stream, _) = server.accept().await.unwrap();
            let mut request = Vec::new();
            while !request.ends_with(end.as_bytes()) {
                assert_ne!(stream.read_buf(&mut request).await.unwrap(), 0);
            }
            stream
        };
        let serve = async {
            let mut call_stream = accept("\"id\":1}\n").await;
            let head = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n";
            let ping = r#"data: {"jsonrpc":"2.0","id":"p","method":"ping"}"#;
            call_stream
                .write_all(format!("{head}{ping}\n\n").as_bytes())
                .await
                .unwrap();
            let mut pong_stream = accept("\"result\":{},\"id\":\"p\"}\n").await;
            pong_stream
                .write_all(b"HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n")
                .await
                .unwrap();
            let result = r#"data: {"jsonrpc":"2.0","id":1,"result":"done"}"#;
            call_stream
                .write_all(format!("{result}\n\n").as_bytes())
                .await
                .unwrap();
        };
        let call = async {
            let (response, _) = session.send("tools/call", b"", 1).await?;
            session.read(response, 1, None).await
        };

        let (answer, ()) = tokio::join!(call, serve);

        assert_eq!(answer.unwrap(), r#""done""#);
    }

    #[tokio::test]
    async fn refused_call_is_repeated_with_the_header_of_its_argument() {
        let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let port = server.local_addr().unwrap().port();
        let tools = r#"[{"name":"a","inputSchema":{"properties":{"b":{"x-mcp-header":"B"}}}}]"#;
        let responses = [
            r#""id":0,"result":{}"#,
            r#""id":1,"error":{"code":-32020,"message":"a header is missing"}"#,
            &format!(r#""id":0,"result":{{"tools":{tools}}}"#),
            r#""id":2,"result":"done""#,
        ];
        let serve = async {
            let mut request = String::new();
            for response in responses {
                request = reply(&server, response).await;
            }
            request
        };
        let session = HttpSession::default();
        let progress = mpsc::channel(1).0;
        let params = br#"{"name":"a","arguments":{"b":7}}"#;
        let call = session.request(port, McpRequest { method: "tools/call", params, progress });

        let (response, last_request) = tokio::join!(call, serve);

        assert_eq!(response.unwrap(), r#""done""#);
        assert!(last_request.contains("\r\nmcp-param-b: 7\r\n"), "{last_request}");
    }

    #[tokio::test]
    async fn failed_call_of_a_server_with_sessions_is_not_repeated() {
        let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let port = server.local_addr().unwrap().port();
        let serve = async {
            for response in [
                r#""id":0,"error":{"code":-32601,"message":"there is no such method"}"#,
                r#""id":0,"result":{"protocolVersion":"2025-11-25"}"#,
                r#""id":0,"result":{}"#,
                r#""id":1,"error":{"code":-32020,"message":"out of paper"}"#,
            ] {
                drop(reply(&server, response).await);
            }
            reply(&server, r#""id":0,"result":{"tools":[]}"#).await
        };
        let session = HttpSession::default();
        let progress = mpsc::channel(1).0;
        let request = McpRequest { method: "tools/call", params: br#"{"name":"a"}"#, progress };

        let response = tokio::select! {
            response = session.request(port, request) => response,
            extra_request = serve => panic!("a further request: {extra_request}"),
        };

        assert_eq!(response.unwrap_err().message, "out of paper");
    }

    #[tokio::test]
    async fn server_that_closes_the_connection_within_a_call_is_lost() {
        let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let port = server.local_addr().unwrap().port();
        let serve = async {
            drop(reply(&server, r#""id":0,"result":{}"#).await);
            let (mut stream, _) = server.accept().await.unwrap();
            assert_ne!(stream.read(&mut [0; 1_024]).await.unwrap(), 0);
        };
        let session = HttpSession::default();
        let progress = mpsc::channel(1).0;
        let request = McpRequest { method: "tools/call", params: br#"{"name":"a"}"#, progress };

        let (response, ()) = tokio::join!(session.request(port, request), serve);

        assert_eq!(response.unwrap_err().code, SERVER_LOST);
    }

    /// Answers the next request, and returns the request.
    async fn reply(server: &TcpListener, response: &str) -> String {
        let (mut stream, _) = server.accept().await.unwrap();
        let mut request = Vec::new();
        while !request.ends_with(b"}\n") {
            assert_ne!(stream.read_buf(&mut request).await.unwrap(), 0);
        }
        let body = format!(r#"{{"jsonrpc":"2.0",{response}}}"#);
        let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", body.len());
        stream.write_all((head + &body).as_bytes()).await.unwrap();
        String::from_utf8(request).unwrap()
    }
}
