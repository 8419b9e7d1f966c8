//! Client of a running node's control endpoint.

use std::{
    collections::{BTreeMap, VecDeque},
    error::Error as _,
    fs,
    io::{self, Write as _},
    path::Path,
    time::Duration,
};

use axum::body::{Body, Bytes};
use covey_node::{
    control::{
        ApiError, CommandRequest, Frame, FrameError, McpAccess, Token, Topic, TopicView,
        endpoint::Endpoint,
        http::{StoredTree, streamed},
    },
    driver::Holder,
};
use covey_os::{entropy, task::TaskSet};
use covey_types::{Name, ids::hex};
use futures::{SinkExt as _, StreamExt as _, TryStreamExt as _};
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use hyper::{
    Method, Response, StatusCode,
    body::Incoming,
    client::conn::http1,
    header::{AUTHORIZATION, CONTENT_TYPE, HOST, SEC_WEBSOCKET_PROTOCOL},
};
use hyper_util::rt::TokioIo;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tar::{Archive, Builder};
use tokio::{io::DuplexStream, net::TcpStream, task::spawn_blocking, time::timeout};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{Message, client::IntoClientRequest as _},
};
use tokio_util::io::{StreamReader, SyncIoBridge};

use super::{CliError, CliResult, out::Out};

/// Connection for sequential HTTP requests.
type Sender = http1::SendRequest<Body>;
/// Archive on its way to the node.
pub(super) type SentArchive = Builder<SyncIoBridge<DuplexStream>>;

/// Client of one running node.
#[derive(Debug)]
pub(super) struct Client {
    endpoint: Endpoint,
    folder: String,
    /// Process that holds the folder.
    holder: Holder,
    connections: TaskSet,
}

/// Timeout of requests that wait for no agent and no person: the node's own limit plus a margin.
pub(super) const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
/// Timeout of requests that may wait as long as the node permits: an hour, plus a margin.
pub(super) const LONGEST_TIMEOUT: Duration = Duration::from_hours(1).saturating_add(ANSWER_TIMEOUT);
/// Timeout of the token proof, which the node answers alone.
const PROOF_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum size of a proof in bytes; leaves room for the page of an unrelated program.
const MAX_PROOF_LEN: usize = 4 << 10;
/// Maximum size of a response in bytes: a thousand events or log lines are about 1 MiB, and the
/// response of an agent is limited as well.
const MAX_ANSWER_LEN: usize = 16 << 20;

impl Client {
    /// Returns a client of the node that runs with the data folder `data`.
    ///
    /// A crash can leave a control file behind: the file counts only while a process holds the
    /// folder.
    pub(super) fn find(data: &Path) -> CliResult<Self> {
        let folder = data.display().to_string();
        let Some(holder) = Holder::find(data) else { return Err(CliError::NoNode { folder }) };
        match Endpoint::find(data) {
            Ok(Some(endpoint)) => {
                Ok(Self { endpoint, folder, holder, connections: TaskSet::default() })
            }
            Ok(None) => Err(no_node_error(folder, holder)),
            Err(source) => Err(CliError::Io { what: "read control.json", source }),
        }
    }

    /// Sends a request with the default timeout.
    pub(super) async fn request<R: CommandRequest>(&self, request: &R) -> CliResult<R::Reply> {
        self.request_within(request, ANSWER_TIMEOUT).await
    }

    /// Sends a request with the default timeout, and confirms the change by `text`.
    pub(super) async fn change<R: CommandRequest>(
        &self,
        out: &Out,
        request: &R,
        text: &str,
    ) -> CliResult<()> {
        self.request(request).await?;
        out.done(text);
        Ok(())
    }

    /// Sends a request with the default timeout, and prints the reply: `text` for people.
    pub(super) async fn show<R: CommandRequest>(
        &self,
        out: &Out,
        request: &R,
        text: impl FnOnce(&R::Reply) -> String,
    ) -> CliResult<()> {
        let reply = self.request(request).await?;
        out.result(&reply, || text(&reply));
        Ok(())
    }

    /// Sends a request with the timeout `limit`.
    pub(super) async fn request_within<R: CommandRequest>(
        &self,
        request: &R,
        limit: Duration,
    ) -> CliResult<R::Reply> {
        let arguments = covey_node::control::to_json(request);
        let reply = self.call(R::COMMAND, &arguments, limit).await?;
        serde_json::from_value(reply).map_err(|_| CliError::Garbled)
    }

    /// Executes a command by its wire name, with the timeout `limit`.
    pub(super) async fn call(
        &self,
        command: &str,
        arguments: &Value,
        limit: Duration,
    ) -> CliResult<Value> {
        self.post(&format!("command/{command}"), arguments, limit).await
    }

    /// Sends a request to an address below `/api`, with the timeout `limit`.
    async fn post(&self, path: &str, arguments: &Value, limit: Duration) -> CliResult<Value> {
        let late = |_| CliError::TimedOut("the node did not answer in time".to_owned());
        let body = Body::from(arguments.to_string());
        timeout(limit, self.exchange(path, "application/json", body)).await.map_err(late)?
    }

    /// Stores the files that `add` adds to an archive; `add` may block.
    pub(super) async fn store_files(
        &self,
        add: impl FnOnce(&mut SentArchive) -> io::Result<()> + Send + 'static,
    ) -> CliResult<StoredTree> {
        let body = streamed(move |pipe| {
            let mut archive = Builder::new(pipe);
            add(&mut archive)?;
            archive.into_inner()?.flush()
        });
        let stored = self.exchange("content/tree", "application/x-tar", body).await?;
        serde_json::from_value(stored).map_err(|_| CliError::Garbled)
    }

    /// Writes the stored files at an address below `/api` into `folder`, which may exist. Existing
    /// files are replaced, or fail the call.
    pub(super) async fn fetch_files(
        &self,
        path: &str,
        folder: &Path,
        replaces: bool,
    ) -> CliResult<()> {
        let (answer, _connection) =
            self.send(Method::GET, path, "application/x-tar", Body::empty()).await?;
        let body = answer.into_body().into_data_stream().map_err(io::Error::other);
        let files = SyncIoBridge::new(StreamReader::new(body));
        let folder = folder.to_owned();
        let unpacked = spawn_blocking(move || unpack(files, &folder, replaces));
        let failed = |source| CliError::Io { what: "write the files", source };
        unpacked.await.map_err(io::Error::other).flatten().map_err(failed)
    }

    async fn exchange(&self, path: &str, media_type: &str, body: Body) -> CliResult<Value> {
        let (answer, _connection) = self.send(Method::POST, path, media_type, body).await?;
        let body = collect(answer.into_body()).await?;
        serde_json::from_slice(&body).map_err(|_| CliError::Garbled)
    }

    /// Sends a request to an address below `/api`, and returns the successful response. Its body
    /// ends with the connection.
    pub(super) async fn send(
        &self,
        method: Method,
        path: &str,
        media_type: &str,
        body: Body,
    ) -> CliResult<(Response<Incoming>, Sender)> {
        let (authority, mut sender) = self.connect().await?;
        let request = hyper::Request::builder()
            .method(method)
            .uri(format!("/api/{path}"))
            .header(HOST, authority)
            .header(AUTHORIZATION, format!("Bearer {}", self.endpoint.token))
            .header(CONTENT_TYPE, media_type)
            .body(body)
            .map_err(|_| CliError::Garbled)?;
        let answer =
            sender.send_request(request).await.map_err(|error| self.lost_response_error(&error))?;
        if answer.status() == StatusCode::OK {
            return Ok((answer, sender));
        }
        let refusal = serde_json::from_slice::<ApiError>(&collect(answer.into_body()).await?);
        Err(refusal.map_or(CliError::Garbled, CliError::from))
    }

    /// Subscribes to a topic.
    pub(super) async fn watch(&self, topic: &Topic) -> CliResult<Feed> {
        let mut socket = self.socket("subscribe").await?;
        let request = serde_json::json!({
            "subscribe": { "id": 1, "topic": topic.name(), "params": topic.params() }
        });
        let sent = socket.send(Message::text(request.to_string())).await;
        sent.map_err(|_lost| CliError::Garbled)?;
        Ok(Feed { socket, frames: VecDeque::new() })
    }

    /// Opens a WebSocket at an address below `/api`.
    pub(super) async fn socket(&self, path: &str) -> CliResult<WebSocketStream<TcpStream>> {
        let (authority, _proven) = self.connect().await?;
        let stream = TcpStream::connect(authority).await.map_err(|_| self.no_node_error())?;
        // Without the option, short messages wait for an acknowledgement.
        stream.set_nodelay(true).map_err(|source| CliError::Io { what: "connect", source })?;
        let garbled = |_| CliError::Garbled;
        let address = format!("ws://{authority}/api/{path}");
        let mut request = address.into_client_request().map_err(garbled)?;
        let protocols = format!("covey, {}", self.endpoint.token);
        let protocols = protocols.parse().map_err(|_| CliError::Garbled)?;
        request.headers_mut().insert(SEC_WEBSOCKET_PROTOCOL, protocols);
        let connected = tokio_tungstenite::client_async(request, stream).await;
        Ok(connected.map_err(garbled)?.0)
    }

    /// Returns the address of an agent at this node's port.
    pub(super) fn url_of(&self, agent: &Name) -> CliResult<String> {
        let port = self.endpoint.url.rsplit(':').next().ok_or(CliError::Garbled)?;
        Ok(format!("http://{agent}.localhost:{port}"))
    }

    /// Returns the address for MCP clients, and their key.
    pub(super) fn mcp_address(&self, access: McpAccess) -> CliResult<(String, String)> {
        let port = self.endpoint.url.rsplit(':').next().ok_or(CliError::Garbled)?;
        let token = Token::read(&self.endpoint.token).ok_or(CliError::Garbled)?;
        Ok((format!("http://localhost:{port}/mcp"), token.mcp_key(access).reveal()))
    }

    /// Returns the address of the panel, with the access token, after verifying the node's identity.
    pub(super) async fn panel(&self) -> CliResult<String> {
        drop(self.connect().await?);
        Ok(self.endpoint.panel())
    }

    /// Returns an address that opens the panel once, for the command line of a browser: other users
    /// can read command lines, and must not find the access token there.
    pub(super) async fn login(&self) -> CliResult<String> {
        let code = entropy::bytes::<32>().map_err(|error| CliError::Failed(error.to_string()))?;
        let code = hex(&code);
        self.post(&format!("login/{code}"), &Value::Null, ANSWER_TIMEOUT).await?;
        Ok(format!("{}/login/{code}", self.endpoint.url))
    }

    /// Opens a connection to the node after verifying its identity: another program may have taken
    /// over the port, and must not receive the token.
    async fn connect(&self) -> CliResult<(&str, Sender)> {
        let authority = self.endpoint.url.strip_prefix("http://").ok_or(CliError::Garbled)?;
        let late = |_| CliError::TimedOut("the node did not answer in time".to_owned());
        let proven = timeout(PROOF_TIMEOUT, self.prove(authority)).await.map_err(late)?;
        Ok((authority, proven.ok_or_else(|| self.no_node_error())?))
    }

    /// Verifies that the peer knows the token; returns `None` if the proof fails.
    async fn prove(&self, authority: &str) -> Option<Sender> {
        let token = Token::read(&self.endpoint.token)?;
        let nonce = entropy::bytes().ok()?;
        let port = authority.rsplit(':').next()?.parse().ok()?;
        let stream = TcpStream::connect(authority).await.ok()?;
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.ok()?;
        // Requests on the connection report its failure.
        self.connections.spawn(async move {
            let _reported = connection.await;
        });
        let path = format!("/api/proof/{}", hex(&nonce));
        let request = hyper::Request::get(path).header(HOST, authority).body(Body::empty()).ok()?;
        let answer = sender.send_request(request).await.ok()?;
        let body = Limited::new(answer.into_body(), MAX_PROOF_LEN).collect().await.ok()?;
        sender.ready().await.ok()?;
        (body.to_bytes() == token.proof(&nonce, port)).then_some(sender)
    }

    fn no_node_error(&self) -> CliError {
        no_node_error(self.folder.clone(), self.holder.clone())
    }

    /// Returns the error for a request that got no response.
    fn lost_response_error(&self, error: &hyper::Error) -> CliError {
        tracing::debug!(%error, "connection to the node was lost");
        if let Some(cause) = error.source().and_then(|cause| cause.downcast_ref::<axum::Error>()) {
            return CliError::Failed(format!("the files cannot be read: {cause}"));
        }
        // A cancelled request was never sent.
        if error.is_canceled() { self.no_node_error() } else { CliError::Lost }
    }
}

/// Returns the error for a held folder whose node does not respond on this machine.
///
/// Another machine name in the lock alone does not show that the node runs elsewhere: a laptop may
/// get another name with each network.
fn no_node_error(folder: String, holder: Holder) -> CliError {
    if holder.remote_machine().is_some() {
        CliError::Elsewhere { folder, holder }
    } else {
        CliError::NoNode { folder }
    }
}

/// Reads the whole body of a response.
async fn collect(body: Incoming) -> CliResult<Bytes> {
    let failure = |error: Box<dyn std::error::Error + Send + Sync>| {
        if error.is::<LengthLimitError>() { CliError::Garbled } else { CliError::Lost }
    };
    Ok(Limited::new(body, MAX_ANSWER_LEN).collect().await.map_err(failure)?.to_bytes())
}

/// Subscription to a topic.
#[derive(Debug)]
pub(super) struct Feed {
    socket: WebSocketStream<TcpStream>,
    /// Frames of the last message that are not delivered yet.
    frames: VecDeque<Frame>,
}

impl Feed {
    /// Returns the next frame; `None` once the node has stopped.
    pub(super) async fn next(&mut self) -> CliResult<Option<Frame>> {
        loop {
            if let Some(frame) = self.frames.pop_front() {
                return Ok(Some(frame));
            }
            match self.socket.next().await {
                Some(Ok(Message::Text(text))) => {
                    let frames = serde_json::from_str(text.as_str());
                    self.frames = frames.map_err(|_| CliError::Garbled)?;
                }
                Some(Ok(Message::Ping(_) | Message::Pong(_))) => {}
                Some(Ok(Message::Binary(_) | Message::Close(_) | Message::Frame(_)) | Err(_))
                | None => return Ok(None),
            }
        }
    }

    /// Returns the rows of the next frame; `None` once the reader of the output is gone.
    pub(super) async fn next_rows(&mut self, out: &Out) -> CliResult<Option<Vec<Value>>> {
        if out.closed() {
            return Ok(None);
        }
        match self.next().await? {
            Some(Frame::Snapshot(rows) | Frame::Patch(rows)) => Ok(Some(rows.rows)),
            Some(Frame::Error { error, .. }) => Err(error.into()),
            None => Err(CliError::Failed("the node stopped".to_owned())),
        }
    }
}

/// Rows of a topic, as built from its frames.
#[derive(Debug)]
pub(super) struct TopicTable<T> {
    view: TopicView,
    pub(super) rows: BTreeMap<String, T>,
}

impl<T: DeserializeOwned> TopicTable<T> {
    pub(super) fn new() -> Self {
        Self { view: TopicView::default(), rows: BTreeMap::new() }
    }

    /// Applies a frame.
    pub(super) fn apply(&mut self, frame: Frame) -> CliResult<()> {
        self.view.apply(frame).map_err(|error| match error {
            FrameError::Said(error) => CliError::from(*error),
            FrameError::NoId => CliError::Garbled,
        })?;
        let typed = |(id, row): (&String, &Value)| Some((id.clone(), T::deserialize(row).ok()?));
        let rows = self.view.0.iter().map(typed).collect::<Option<_>>();
        self.rows = rows.ok_or(CliError::Garbled)?;
        Ok(())
    }
}

/// Writes the files of an archive into `folder`. Folders that exist keep their access rights.
fn unpack(files: impl io::Read, folder: &Path, replaces: bool) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    let mut archive = Archive::new(files);
    archive.set_overwrite(replaces);
    let mut new_folders = Vec::new();
    for entry in archive.entries()? {
        let mut entry = entry?;
        if !entry.header().entry_type().is_dir() {
            entry.unpack_in(folder)?;
        } else if !folder.join(entry.path()?).exists() {
            new_folders.push(entry);
        }
    }
    // From the innermost outwards: a folder may forbid changes to its files.
    for mut entry in new_folders.into_iter().rev() {
        entry.unpack_in(folder)?;
    }
    Ok(())
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use tar::{EntryType, Header};

    use super::*;

    #[test]
    fn fetched_files_leave_the_access_rights_of_existing_folders() {
        let folder = tempfile::tempdir().unwrap();
        let mode = |name: &str| {
            fs::metadata(folder.path().join(name)).unwrap().permissions().mode() & 0o777
        };
        fs::create_dir(folder.path().join("old")).unwrap();
        fs::set_permissions(folder.path().join("old"), fs::Permissions::from_mode(0o750)).unwrap();
        let mut archive = Builder::new(Vec::new());
        for (name, kind) in [
            ("new", EntryType::Directory),
            ("new/a", EntryType::Regular),
            ("old", EntryType::Directory),
            ("old/a", EntryType::Regular),
        ] {
            let mut header = Header::new_gnu();
            header.set_entry_type(kind);
            header.set_mode(0o700);
            header.set_size(0);
            archive.append_data(&mut header, name, io::empty()).unwrap();
        }

        unpack(&*archive.into_inner().unwrap(), folder.path(), false).unwrap();

        assert_eq!(["new", "new/a", "old", "old/a"].map(mode), [0o700, 0o700, 0o750, 0o700]);
    }
}
