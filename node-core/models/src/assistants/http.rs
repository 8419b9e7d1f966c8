//! Transports of the Model Context Protocol (MCP): Streamable HTTP at `/mcp`, and a WebSocket for
//! `covey mcp`. Both pass the requests of an AI assistant to a `ClusterServer`.
//!
//! The *scope* of an assistant is the set of servers and tools that it may use. An HTTP client
//! presents a key, which determines its scope. `covey mcp` presents the node's token, and chooses
//! its own scope.
//!
//! MCP calls its protocol versions *revisions*. The *lifecycle* of a revision is either
//! session-based, beginning with an `initialize` handshake, or stateless.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use axum::{
    Extension, Router,
    body::Bytes,
    extract::{
        Request, State,
        rejection::BytesRejection,
        ws::{Message, WebSocket},
    },
    http::{HeaderMap, Method, StatusCode, header::CONTENT_TYPE},
    response::{
        IntoResponse as _, Response,
        sse::{Event, KeepAlive, Sse},
    },
    routing::{any, get},
};
use covey_node::{
    control::{ApiResult, ErrorCode},
    endpoints::http::{HttpState, MAX_BODY_LEN, auth, socket},
};
use covey_os::entropy;
use covey_types::{
    Name,
    ids::hex,
    mcp::{McpLifecycle, Members, headers},
};
use futures::{StreamExt as _, stream};
use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::{
    sync::mpsc,
    task::{AbortHandle, JoinSet},
    time::timeout,
};

use super::{
    McpMessage, answer,
    revision::{lifecycle, stated_revision, status_of},
    server::ClusterServer,
};
use crate::{
    mcp::{McpError, McpKey, McpKeys, McpResult, McpScope, parse_response},
    state::ModelsState,
};

const REVISION_HEADER: &str = "mcp-protocol-version";
const SESSION_HEADER: &str = "mcp-session-id";
/// Number of messages that may wait for a slow client. A full queue delays only the requests of
/// that client.
const MESSAGE_CAPACITY: usize = 16;
/// Maximum number of concurrent requests of one socket, which exceeds what an assistant makes.
/// Further requests are refused instead of blocked, because the socket must still be read for
/// cancellations and disconnects.
const MAX_CALLS: usize = 256;
/// How long we hold back the HTTP headers of a streamed response, in case its first message is an
/// error that needs its own status code. Servers send such errors at once. After this time we begin
/// the stream anyway, to keep the connection alive.
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);
/// Response to a client without a key.
const NO_KEY: &str = "The key is missing, wrong or revoked. Create a key on Covey's Models page, \
                      or with `covey assistant add`; clients that start `covey mcp` need none.\n";

/// Requests in progress, kept so that a client's cancellation can find and abort their tasks.
#[derive(Debug, Default)]
struct OpenMcpCalls {
    calls: Mutex<BTreeMap<CallId, AbortHandle>>,
}

/// Identifies a request among the requests of all clients.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct CallId {
    /// Id of the HTTP session; empty on a socket, and for a client without a session.
    session: String,
    /// JSON text of the id that the client gave to the request.
    request: String,
}

/// Requests of one socket, and the tasks that handle them.
#[derive(Debug, Default)]
struct SocketCalls {
    open: OpenMcpCalls,
    tasks: JoinSet<()>,
}

/// Endpoint and key with which a client has sent an HTTP request.
struct ClientAccess<'a> {
    endpoint: &'a HttpState,
    keys: &'a McpKeys,
    key: McpKey,
}

/// Returns the routes of both transports. Each handler checks the client's key or token itself.
pub(crate) fn routes() -> Router {
    Router::new()
        .route("/mcp", any(serve))
        .route("/api/mcp", get(open))
        .with_state(Arc::new(OpenMcpCalls::default()))
}

/// Serves a client over HTTP.
async fn serve(
    Extension(shared): Extension<Arc<HttpState>>,
    State(calls): State<Arc<OpenMcpCalls>>,
    method: Method,
    headers: HeaderMap,
    body: Result<Bytes, BytesRejection>,
) -> ApiResult<Response> {
    let keys = &shared.control.state::<ModelsState>()?.mcp_keys;
    let Some(key) = auth::bearer(&headers).and_then(|secret| keys.find(secret)) else {
        return Ok((StatusCode::UNAUTHORIZED, NO_KEY).into_response());
    };

    let server = ClusterServer::new(shared.control.clone(), key.name.clone(), key.scope.clone())?;
    let access = ClientAccess { endpoint: &shared, keys, key };
    Ok(match (method, body) {
        (Method::POST, Ok(body)) => post(&calls, server, access, &headers, &body).await,
        (Method::POST, Err(error)) => error.into_response(),
        // A GET opens the stream that tells the client when the tools, prompts or resources change.
        // It has no subscription id and no filter, so all changes are reported.
        (Method::GET, _) => {
            let (sender, messages) = mpsc::channel(MESSAGE_CAPACITY);
            let mut tasks = JoinSet::new();
            tasks.spawn(async move { server.notify_changes(None, &[], &sender).await });
            let first_message = None;
            event_stream_response(access, first_message, messages, tasks)
        }
        _ => StatusCode::METHOD_NOT_ALLOWED.into_response(),
    })
}

/// Handles a message that a client has posted.
async fn post(
    calls: &OpenMcpCalls,
    server: ClusterServer,
    access: ClientAccess<'_>,
    request_headers: &HeaderMap,
    body: &[u8],
) -> Response {
    // Replace line breaks, because MCP servers on standard input read one message per line.
    let text: Vec<u8> = body
        .iter()
        .map(|&byte| if matches!(byte, b'\n' | b'\r') { b' ' } else { byte })
        .collect();
    let McpMessage { id, method, params } = match McpMessage::read(&text) {
        Ok(message) => message,
        Err(error) => return json_response(RawValue::NULL.to_owned(), Err(error), 400),
    };

    let session = header(request_headers, SESSION_HEADER).unwrap_or_default().to_owned();

    // Only a request has both an id and a method. Other messages get no response.
    let (Some(id), Some(method)) = (id, &method) else {
        // Without a session, the id could belong to a request of another client.
        if method.as_deref() == Some(McpMessage::CANCELLED) && !session.is_empty() {
            calls.cancel(session, &params);
        }
        return StatusCode::ACCEPTED.into_response();
    };

    let lifecycle = match check_headers(&server, request_headers, method, &params) {
        Ok(lifecycle) => lifecycle,
        Err(error) => return json_response(id, Err(error), 400),
    };

    // These requests may last long and send notifications, so their response is an event stream.
    if matches!(&**method, "tools/call" | "subscriptions/listen") {
        let (sender, mut messages) = mpsc::channel(MESSAGE_CAPACITY);
        let mut tasks = JoinSet::new();
        let call_id = CallId { session, request: id.get().to_owned() };
        let call = tasks.spawn(handle_request(
            server,
            lifecycle,
            id.clone(),
            method.clone(),
            params,
            sender,
        ));
        calls.add(call_id, call);

        // The stateless revision maps some errors to an HTTP status, which cannot change once the
        // stream has begun. Wait briefly for such an error.
        let mut first_message = None;
        if lifecycle == McpLifecycle::Stateless {
            first_message = timeout(STATUS_TIMEOUT, messages.recv()).await.ok().flatten();
            if let Some(Err(error)) = first_message.as_deref().and_then(parse_response) {
                let status = status_of(&error);
                return json_response(id, Err(error), status);
            }
        }

        return event_stream_response(access, first_message, messages, tasks);
    }

    // A plain JSON response cannot carry notifications, so they go to a closed channel.
    let (closed_sender, _) = mpsc::channel(1);
    let result = server.handle(lifecycle, &id, method, params, &closed_sender).await;
    let status = match &result {
        Err(error) if lifecycle == McpLifecycle::Stateless => status_of(error),
        _ => 200,
    };
    let mut response = json_response(id, result, status);

    // Assign a session id, which distinguishes clients that use the same request ids.
    if method == "initialize"
        && let Ok(random) = entropy::bytes::<16>()
        && let Ok(session_id) = hex(&random).parse()
    {
        response.headers_mut().insert(SESSION_HEADER, session_id);
    }

    response
}

/// Returns the lifecycle of the request's protocol revision. For a stateless request, also checks
/// that the headers repeat the required parts of the body.
fn check_headers(
    server: &ClusterServer,
    request_headers: &HeaderMap,
    method: &str,
    params: &Members,
) -> Result<McpLifecycle, McpError> {
    let lifecycle = lifecycle(header(request_headers, REVISION_HEADER), params)?;
    if lifecycle != McpLifecycle::Stateless {
        return Ok(lifecycle);
    }

    for (name, expected) in headers::for_request(method, params, |tool| server.schema(tool)) {
        let actual = header(request_headers, &name).and_then(headers::decode);
        if actual.as_ref() != Some(&expected) {
            let message = format!("the header {name} must repeat {expected:?} of the request");
            return Err(McpError { code: headers::MISMATCH, message, data: None });
        }
    }

    Ok(lifecycle)
}

fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).and_then(|value| value.to_str().ok())
}

/// Opens a socket for `covey mcp`, which presents the token of the node. The query states the
/// name of the assistant and its scope.
async fn open(
    Extension(shared): Extension<Arc<HttpState>>,
    request: Request,
) -> ApiResult<Response> {
    let query = request.uri().query().unwrap_or_default();
    let scope = McpScope::from_query_value(query_value(query, "scope="))
        .map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;
    let client = query_value(query, "client=");
    let client = Name::new(client).map_err(|_| ErrorCode::bad_value("client", client))?;
    let server = ClusterServer::new(shared.control.clone(), client, scope)?;

    let serve = |shared: Arc<HttpState>, socket| async move {
        let access_ended = shared.access_ended();
        tokio::select! {
            () = serve_socket(server, socket) => {}
            () = access_ended => {}
        }
    };
    Box::pin(socket::upgrade(shared, request, MAX_BODY_LEN, serve)).await
}

/// Returns the value of the query parameter that begins with `prefix`; empty if it is missing.
fn query_value<'a>(query: &'a str, prefix: &str) -> &'a str {
    query
        .split('&')
        .find_map(|part| part.strip_prefix(prefix))
        .unwrap_or_default()
}

/// Serves a socket until the client closes it, which ends its requests.
async fn serve_socket(server: ClusterServer, mut socket: WebSocket) {
    let (sender, mut messages) = mpsc::channel(MESSAGE_CAPACITY);
    let mut calls = SocketCalls::default();

    loop {
        let message = tokio::select! {
            incoming = socket.recv() => match incoming {
                Some(Ok(Message::Text(text))) => {
                    let refusal = match McpMessage::read(text.as_str().as_bytes()) {
                        Ok(message) => on_message(&server, message, &mut calls, &sender),
                        Err(error) => Some(answer(RawValue::NULL.to_owned(), Err(error))),
                    };
                    let Some(refusal) = refusal else { continue };
                    refusal
                }
                Some(Ok(Message::Ping(_) | Message::Pong(_))) => continue,
                Some(Ok(Message::Binary(_) | Message::Close(_)) | Err(_)) | None => return,
            },
            Some(message) = messages.recv() => message,
        };

        if socket.send(Message::Text(message.into())).await.is_err() {
            return;
        }
    }
}

/// Starts to handle a message from the socket. Returns a response only if a request is refused at
/// once; all other responses go to `sender`.
fn on_message(
    server: &ClusterServer,
    McpMessage { id, method, params }: McpMessage,
    calls: &mut SocketCalls,
    sender: &mpsc::Sender<String>,
) -> Option<String> {
    let server = server.clone();
    let sender = sender.clone();

    match (id, method.as_deref()) {
        (Some(id), Some(method)) => {
            let lifecycle = match lifecycle(stated_revision(&params).as_deref(), &params) {
                Ok(lifecycle) => lifecycle,
                Err(error) => return Some(answer(id, Err(error))),
            };

            let call =
                handle_request(server, lifecycle, id.clone(), method.to_owned(), params, sender);
            calls.begin(id, call)
        }
        (None, Some(McpMessage::INITIALIZED)) if calls.has_capacity() => {
            // The handshake is complete, so report all list changes from now on, without a filter.
            calls
                .tasks
                .spawn(async move { server.notify_changes(None, &[], &sender).await });
            None
        }
        (None, Some(McpMessage::CANCELLED)) => {
            let no_session = String::new();
            calls.open.cancel(no_session, &params);
            None
        }
        // Covey sends no requests to clients, so it expects no responses.
        _ => None,
    }
}

/// Handles a request, and sends the response after the notifications about its progress.
async fn handle_request(
    server: ClusterServer,
    lifecycle: McpLifecycle,
    id: Box<RawValue>,
    method: String,
    params: Members,
    sender: mpsc::Sender<String>,
) {
    let result = server.handle(lifecycle, &id, &method, params, &sender).await;
    // The client may have gone.
    let _ = sender.send(answer(id, result)).await;
}

fn json_response(id: Box<RawValue>, result: McpResult, status: u16) -> Response {
    let status = StatusCode::from_u16(status).unwrap_or_default();
    (status, [(CONTENT_TYPE, "application/json")], answer(id, result)).into_response()
}

/// Streams messages as server-sent events. Dropping the response aborts `tasks`, and the
/// response ends when the endpoint closes or the key is revoked.
fn event_stream_response(
    access: ClientAccess<'_>,
    first_message: Option<String>,
    messages: mpsc::Receiver<String>,
    tasks: JoinSet<()>,
) -> Response {
    // The stream owns `tasks` only to keep them alive.
    let later_messages = stream::unfold((messages, tasks), |(mut messages, tasks)| async move {
        let message = messages.recv().await?;
        Some((message, (messages, tasks)))
    });
    let events = stream::iter(first_message)
        .chain(later_messages)
        .map(|message| Ok::<_, !>(Event::default().data(message)));

    let revocation = access.keys.clone().wait_for_revocation(access.key);
    let endpoint_closed = access.endpoint.closed();
    let closed = async move {
        tokio::select! {
            () = revocation => {}
            () = endpoint_closed => {}
        }
    };

    Sse::new(events.take_until(closed))
        .keep_alive(KeepAlive::default())
        .into_response()
}

impl OpenMcpCalls {
    /// Registers a request, and forgets the requests that have finished.
    fn add(&self, id: CallId, call: AbortHandle) {
        let mut calls = self.calls.lock();
        calls.retain(|_, call| !call.is_finished());
        calls.insert(id, call);
    }

    /// Aborts a request in `session`. `params` come from the client's cancellation, and contain the
    /// request's id.
    fn cancel(&self, session: String, params: &Members) {
        let Some(id) = McpMessage::cancelled(params) else {
            return;
        };

        let mut calls = self.calls.lock();
        if let Some(call) = calls.remove(&CallId { session, request: id.get().to_owned() }) {
            call.abort();
        }
    }
}

impl SocketCalls {
    /// Returns `true` if another task may begin.
    fn has_capacity(&mut self) -> bool {
        // Finished tasks count until they are joined.
        while self.tasks.try_join_next().is_some() {}
        self.tasks.len() < MAX_CALLS
    }

    /// Begins to handle the request `id`. Returns an error response if too many requests are open.
    fn begin(
        &mut self,
        id: Box<RawValue>,
        call: impl Future<Output = ()> + Send + 'static,
    ) -> Option<String> {
        if !self.has_capacity() {
            let text = format!("{MAX_CALLS} requests are open: wait for an answer, or cancel one");
            return Some(answer(id, Err(McpError::failed(text))));
        }

        let call = self.tasks.spawn(call);
        self.open
            .add(CallId { session: String::new(), request: id.get().to_owned() }, call);
        None
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use covey_types::mcp::encode;

    use super::*;

    #[tokio::test]
    async fn further_request_is_refused_until_an_open_one_is_cancelled() {
        let mut calls = SocketCalls::default();
        for id in 0..MAX_CALLS {
            assert_eq!(calls.begin(encode(&id), pending()), None);
        }

        let refusal = calls.begin(encode("further"), pending()).unwrap();
        calls
            .open
            .cancel(String::new(), &Members::from([("requestId".to_owned(), encode(&7))]));
        let join_result = calls.tasks.join_next().await.unwrap();

        assert!(refusal.contains(r#""id":"further""#), "{refusal}");
        assert!(join_result.unwrap_err().is_cancelled());
        assert_eq!(calls.begin(encode("next"), pending()), None);
    }
}
