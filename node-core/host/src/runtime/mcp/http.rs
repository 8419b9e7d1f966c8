//! Session with an MCP server at a port of its program (Streamable HTTP).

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
    Method, Response, StatusCode,
    header::{ACCEPT, CONTENT_TYPE, HOST, HeaderName, HeaderValue},
};
use reqwest::Body;
use serde::Deserialize;
use serde_json::{json, value::RawValue};
use tokio::{
    runtime::Handle,
    sync::{Mutex, mpsc},
    time::timeout,
};

use super::{LOST, MAX_MESSAGE_LEN, McpRequest, answer_as_client, api_error, failure};
use crate::{
    http_client::{self, HttpClientError},
    node_api::{NodeApiError, NodeApiResult},
    runtime::{
        lines::OutputLine,
        message::{self, ProgramMessage},
    },
};

/// Path of the endpoint, as in the libraries of the protocol.
const PATH: &str = "/mcp";
/// Timeout for each request that opens a session, for the schemas of all tools, and for each
/// message that the server only accepts: the program is running already.
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);

const REVISION: HeaderName = HeaderName::from_static("mcp-protocol-version");
const SESSION: HeaderName = HeaderName::from_static("mcp-session-id");

/// Session with a server at a port; opened by the first request.
#[derive(Debug, Default)]
pub(super) struct HttpSession {
    open: Mutex<Option<Arc<OpenSession>>>,
    last_id: AtomicU64,
}

#[derive(Clone, Debug)]
struct OpenSession {
    port: u16,
    /// Description of the server.
    description: Bytes,
    lifecycle: McpLifecycle,
    /// Negotiated revision; `None` before.
    revision: Option<HeaderValue>,
    /// Id from the server; `None` for servers that need none.
    id: Option<HeaderValue>,
    /// Empty until the server misses the header of an argument.
    schemas: ToolSchemas,
    /// Cancellations of requests.
    tasks: TaskSet,
}

/// JSON Schemas of the arguments of tools, by the names of the tools.
type ToolSchemas = BTreeMap<String, Box<RawValue>>;

/// Progress token of a client, and the receiver of the notifications.
type ProgressClient = (Box<RawValue>, mpsc::Sender<Vec<u8>>);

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

/// Messages in the body of a response: a single one, or server-sent events.
#[derive(Debug, Default)]
struct ResponseMessages {
    is_stream: bool,
    line: Vec<u8>,
    data: Vec<u8>,
}

impl HttpSession {
    pub(super) async fn description(&self, port: u16) -> NodeApiResult {
        Ok(self.open(port).await?.description.clone())
    }

    /// Sends a request, and waits for the response; see [`McpServer::request`](super::McpServer).
    pub(super) async fn request(&self, port: u16, request: McpRequest<'_>) -> NodeApiResult {
        let answer = self.attempt(port, &request).await;
        if !matches!(&answer, Err(error) if error.code == headers::MISMATCH) {
            return answer;
        }
        let session = self.open(port).await?;
        // With sessions, the code may report any failure of a tool, which must not run twice.
        if session.lifecycle == McpLifecycle::Session {
            return answer;
        }
        // The server has not handled the request: the header of an argument is missing.
        let read = timeout(OPEN_TIMEOUT, session.read_schemas()).await;
        let Ok(Ok(schemas)) = read else { return answer };
        let session = OpenSession { schemas, ..OpenSession::clone(&session) };
        *self.open.lock().await = Some(Arc::new(session));
        self.attempt(port, &request).await
    }

    async fn attempt(&self, port: u16, request: &McpRequest<'_>) -> NodeApiResult {
        let McpRequest { method, params, progress } = request;
        let id = self.last_id.fetch_add(1, Ordering::Relaxed) + 1;
        let mut sent = HttpRequest { session: self.open(port).await?, id, is_answered: false };
        let (mut response, mut token) = sent.session.send(method, params, id).await?;
        if sent.session.is_lost(response.status()) {
            // The server has not handled the request.
            self.open.lock().await.take_if(|open| Arc::ptr_eq(open, &sent.session));
            sent.session = self.open(port).await?;
            (response, token) = sent.session.send(method, params, id).await?;
        }
        let progress = token.map(|token| (token, progress.clone()));
        let answer = sent.session.read(response, id, progress).await;
        sent.is_answered = true;
        answer
    }

    async fn open(&self, port: u16) -> Result<Arc<OpenSession>, NodeApiError> {
        let mut open = self.open.lock().await;
        if let Some(session) = &*open {
            return Ok(Arc::clone(session));
        }
        let session = Arc::new(OpenSession::begin(port).await?);
        *open = Some(Arc::clone(&session));
        Ok(session)
    }
}

impl OpenSession {
    /// Opens a session. A server without sessions describes itself; any other one refuses the request,
    /// and gets `initialize`.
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
            let (response, _) = stateless.send("server/discover", b"", 0).await?;
            stateless.read(response, 0, None).await
        };
        let discovered = timeout(OPEN_TIMEOUT, discovery).await;
        if let Ok(Ok(description)) = discovered {
            return Ok(Self { description, ..stateless });
        }
        let new = Self { lifecycle: McpLifecycle::Session, revision: None, ..stateless };
        let opened = timeout(OPEN_TIMEOUT, new.initialize()).await;
        opened.unwrap_or_else(|_elapsed| Err(failure("the server does not answer `initialize`")))
    }

    async fn initialize(&self) -> Result<Self, NodeApiError> {
        let [revision, ..] = mcp::SESSION_REVISIONS;
        let client = json!({ "name": "covey", "version": env!("CARGO_PKG_VERSION") });
        let params =
            json!({ "protocolVersion": revision, "capabilities": {}, "clientInfo": client });
        let (response, _) = self.send("initialize", params.to_string().as_bytes(), 0).await?;
        let id = response.headers().get(SESSION).cloned();
        let description = self.read(response, 0, None).await?;
        let Initialized { protocol_version } = serde_json::from_slice(&description)
            .map_err(|error| failure(&format!("the server has no revision: {error}")))?;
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
            let page = mcp::encode(&params);
            let (response, _) = self.send("tools/list", page.get().as_bytes(), 0).await?;
            let page = self.read(response, 0, None).await?;
            let ToolPage { tools, next_cursor } = serde_json::from_slice(&page)
                .map_err(|error| failure(&format!("the server has no list of tools: {error}")))?;
            schemas.extend(tools.into_iter().map(|tool| (tool.name, tool.input_schema)));
            let Some(cursor) = next_cursor else { break };
            params.insert("cursor".to_owned(), cursor);
        }
        Ok(schemas)
    }

    /// Returns `true` if the `status` of a response reports that the server has no such session.
    fn is_lost(&self, status: StatusCode) -> bool {
        self.id.is_some() && matches!(status, StatusCode::NOT_FOUND | StatusCode::BAD_REQUEST)
    }

    /// Sends a request. Returns the beginning of the response, and the progress token of the client.
    async fn send(
        &self,
        method: &str,
        params: &[u8],
        id: u64,
    ) -> Result<(Response<Body>, Option<Box<RawValue>>), NodeApiError> {
        let invalid = |error: serde_json::Error| NodeApiError::invalid_params(&error.to_string());
        let (params, token) = mcp::for_server(params, self.lifecycle, id).map_err(invalid)?;
        let body = message::finish(message::begin(method, params.as_bytes()), id);
        Ok((self.post(self.repeated(method, &params), body).await?, token))
    }

    /// Returns the headers that repeat parts of a request.
    fn repeated(&self, method: &str, params: &str) -> Vec<(HeaderName, HeaderValue)> {
        if self.lifecycle == McpLifecycle::Session {
            return Vec::new();
        }
        let params: Members = serde_json::from_str(params).unwrap_or_default();
        let schema = |tool: &str| self.schemas.get(tool).cloned();
        let repeated = headers::repeated(method, &params, schema).into_iter();
        // A tool may name an impossible header; its server refuses the request.
        let encode = |(name, text): (String, String)| {
            let value = HeaderValue::try_from(headers::encode(&text)).ok()?;
            Some((HeaderName::try_from(name).ok()?, value))
        };
        repeated.filter_map(encode).collect()
    }

    async fn post(
        &self,
        headers: Vec<(HeaderName, HeaderValue)>,
        body: Vec<u8>,
    ) -> Result<Response<Body>, NodeApiError> {
        let fixed = [
            (HOST, HeaderValue::try_from(format!("localhost:{}", self.port)).map_err(broken)?),
            (ACCEPT, HeaderValue::from_static("application/json, text/event-stream")),
            (CONTENT_TYPE, HeaderValue::from_static("application/json")),
        ];
        let revision = self.revision.clone().map(|revision| (REVISION, revision));
        let session = self.id.clone().map(|id| (SESSION, id));
        let headers = fixed.into_iter().chain(headers).chain(revision).chain(session).collect();
        let url = format!("http://{}:{}{PATH}", Ipv4Addr::LOCALHOST, self.port);
        match http_client::send(Method::POST, &url, headers, body.into()).await {
            Err(HttpClientError::Connect(cause)) => {
                Err(failure(&format!("the server accepts no connection: {cause}")))
            }
            sent => sent.map_err(broken),
        }
    }

    /// Reads a response until the response to the request `id`, and passes on the notifications
    /// about its progress.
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
            let Ok(data) = frame.map_err(broken)?.into_data() else { continue };
            for message in messages.add(&data)? {
                if let Some(answer) = self.handle(&message, id, progress.as_ref()).await {
                    return answer;
                }
            }
        }
        // The end of the last event may be missing.
        let last = if is_stream { &messages.data } else { &messages.line };
        let answer = self.handle(last, id, progress.as_ref()).await;
        answer.unwrap_or_else(|| {
            Err(failure(&format!("the server gave no answer, but status {status}")))
        })
    }

    /// Handles a message of a response; returns the response to the request `id`.
    async fn handle(
        &self,
        message: &[u8],
        id: u64,
        progress: Option<&ProgressClient>,
    ) -> Option<NodeApiResult> {
        let message = message::parse(&OutputLine::new(message));
        match message {
            // A refusal may have no id.
            ProgramMessage::Answer { id: answered, result }
                if answered.is_none_or(|it| it == id) =>
            {
                return Some(result.map_err(api_error));
            }
            ProgramMessage::Notification { method, params }
                if method == "notifications/progress" =>
            {
                if let (Some((token, to)), Some((of, params))) = (progress, mcp::progress(&params))
                    && of == id
                {
                    let params = mcp::with_token(params, token);
                    let line = message::begin("notifications/progress", params.as_bytes());
                    let _lost = to.try_send(message::finish_notice(line));
                }
            }
            // The server may wait for the response before it continues.
            ProgramMessage::Request { id, method, .. } => {
                let answer = message::answer(&id, answer_as_client(&method));
                let _program_gone = timeout(OPEN_TIMEOUT, self.post(Vec::new(), answer)).await;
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
        // Servers without sessions notice the end of the connection.
        if self.is_answered || self.session.lifecycle == McpLifecycle::Stateless {
            return;
        }
        let session = Arc::clone(&self.session);
        let id = self.id;
        if let Ok(runtime) = Handle::try_current() {
            let cancel = async move {
                let body = notification("cancelled", &format!(r#"{{"requestId":{id}}}"#));
                let _program_gone = timeout(OPEN_TIMEOUT, session.post(Vec::new(), body)).await;
            };
            self.session.tasks.spawn_on(cancel, &runtime);
        }
    }
}

fn notification(name: &str, params: &str) -> Vec<u8> {
    let method = format!("notifications/{name}");
    message::finish_notice(message::begin(&method, params.as_bytes()))
}

fn broken(error: impl std::fmt::Display) -> NodeApiError {
    let text = "the connection to the server broke; the request may have been executed";
    NodeApiError { code: LOST, ..failure(&format!("{text}: {error}")) }
}

impl ResponseMessages {
    /// Adds a part of the body; returns the messages that are complete. Line ends become spaces, as
    /// messages are lines on their way to the client.
    fn add(&mut self, bytes: &[u8]) -> Result<Vec<Vec<u8>>, NodeApiError> {
        let mut complete = Vec::new();
        for byte in bytes {
            match byte {
                b'\n' if self.is_stream => {
                    let line = mem::take(&mut self.line);
                    if line.trim_ascii().is_empty() && !self.data.is_empty() {
                        complete.push(mem::take(&mut self.data));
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
        Ok(complete)
    }
}

#[cfg(test)]
mod tests {
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::TcpListener,
    };

    use super::*;

    #[test]
    fn events_are_read_in_any_parts() {
        let body = b": hello\r\n\r\nevent: message\r\ndata: {\"a\":\r\ndata: 1}\r\n\r\ndata: 2\n\n";
        let mut messages = ResponseMessages { is_stream: true, ..ResponseMessages::default() };
        let mut found = Vec::new();

        for part in body.chunks(3) {
            found.extend(messages.add(part).unwrap());
        }

        let found: Vec<String> = found
            .into_iter()
            .map(|message| String::from_utf8(message).unwrap().replace(' ', ""))
            .collect();
        assert_eq!(found, [r#"{"a":1}"#, "2"]);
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
            let mut called = accept("\"id\":1}\n").await;
            let head = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n";
            let ping = r#"data: {"jsonrpc":"2.0","id":"p","method":"ping"}"#;
            called.write_all(format!("{head}{ping}\n\n").as_bytes()).await.unwrap();
            let mut answered = accept("\"result\":{},\"id\":\"p\"}\n").await;
            answered
                .write_all(b"HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n")
                .await
                .unwrap();
            let result = r#"data: {"jsonrpc":"2.0","id":1,"result":"done"}"#;
            called.write_all(format!("{result}\n\n").as_bytes()).await.unwrap();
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
        let answers = [
            r#""id":0,"result":{}"#,
            r#""id":1,"error":{"code":-32020,"message":"a header is missing"}"#,
            &format!(r#""id":0,"result":{{"tools":{tools}}}"#),
            r#""id":2,"result":"done""#,
        ];
        let serve = async {
            let mut request = String::new();
            for answer in answers {
                request = reply(&server, answer).await;
            }
            request
        };
        let session = HttpSession::default();
        let progress = mpsc::channel(1).0;
        let params = br#"{"name":"a","arguments":{"b":7}}"#;
        let call = session.request(port, McpRequest { method: "tools/call", params, progress });

        let (answer, last) = tokio::join!(call, serve);

        assert_eq!(answer.unwrap(), r#""done""#);
        assert!(last.contains("\r\nmcp-param-b: 7\r\n"), "{last}");
    }

    #[tokio::test]
    async fn failed_call_of_a_server_with_sessions_is_not_repeated() {
        let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let port = server.local_addr().unwrap().port();
        let serve = async {
            for answer in [
                r#""id":0,"error":{"code":-32601,"message":"there is no such method"}"#,
                r#""id":0,"result":{"protocolVersion":"2025-11-25"}"#,
                r#""id":0,"result":{}"#,
                r#""id":1,"error":{"code":-32020,"message":"out of paper"}"#,
            ] {
                drop(reply(&server, answer).await);
            }
            reply(&server, r#""id":0,"result":{"tools":[]}"#).await
        };
        let session = HttpSession::default();
        let progress = mpsc::channel(1).0;
        let request = McpRequest { method: "tools/call", params: br#"{"name":"a"}"#, progress };

        let answer = tokio::select! {
            answer = session.request(port, request) => answer,
            further = serve => panic!("a further request: {further}"),
        };

        assert_eq!(answer.unwrap_err().message, "out of paper");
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

        let (answer, ()) = tokio::join!(session.request(port, request), serve);

        assert_eq!(answer.unwrap_err().code, LOST);
    }

    /// Answers the next request, and returns the request.
    async fn reply(server: &TcpListener, answer: &str) -> String {
        let (mut stream, _) = server.accept().await.unwrap();
        let mut request = Vec::new();
        while !request.ends_with(b"}\n") {
            assert_ne!(stream.read_buf(&mut request).await.unwrap(), 0);
        }
        let body = format!(r#"{{"jsonrpc":"2.0",{answer}}}"#);
        let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", body.len());
        stream.write_all((head + &body).as_bytes()).await.unwrap();
        String::from_utf8(request).unwrap()
    }
}
