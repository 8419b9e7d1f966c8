//! Client of a running node's control endpoint.
//!
//! Commands reach the node on this computer over HTTP, and subscribe to topics over a WebSocket.
//! The address and the access token come from `control.json` in the node's data folder. Before the
//! client sends that token, the node must prove that it knows the token too, because another
//! program may have taken over the port.

mod managed;

use std::{
    collections::{BTreeMap, VecDeque},
    error::Error as _,
    fs,
    io::{self, Write as _},
    path::Path,
    thread,
    time::{Duration, Instant, UNIX_EPOCH},
};

use axum::body::{Body, Bytes};
use cap_std::{
    ambient_authority,
    fs::{Dir, OpenOptions},
};
use covey_node::{
    control::{
        ApiError, CommandReply, CommandRequest, Frame, FrameError, ManageNode, Token, Topic,
        TopicView, endpoint::Endpoint,
    },
    driver::Holder,
    endpoints::http::{StoredTree, streamed},
};
use covey_os::{
    entropy,
    task::{TaskSet, spawn_blocking},
};
use covey_types::{Name, ids::hex};
use futures::{SinkExt as _, StreamExt as _, TryStreamExt as _, future::BoxFuture};
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use hyper::{
    Method, Response, StatusCode,
    body::Incoming,
    client::conn::http1,
    header::{AUTHORIZATION, CONTENT_TYPE, HOST, HeaderValue, SEC_WEBSOCKET_PROTOCOL},
};
use hyper_util::rt::TokioIo;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tar::{Archive, Builder};
use tokio::{io::DuplexStream, net::TcpStream, time::timeout};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{self, Message, client::IntoClientRequest as _, error::ProtocolError},
};
use tokio_util::io::{StreamReader, SyncIoBridge};

use self::managed::ManagedComputer;
use super::{CliError, CliResult, out::Out, package};

/// Connection for sequential HTTP requests.
type Sender = http1::SendRequest<Body>;
/// Tar archive that is streamed to the node while it is written.
pub(super) type UploadArchive = Builder<SyncIoBridge<DuplexStream>>;

/// Client of one running node.
#[derive(Clone, Debug)]
pub(super) struct Client {
    endpoint: Endpoint,
    /// Path of the data folder, for error messages.
    folder: String,
    /// The node's process, which holds the lock on the data folder. `None` if this client runs
    /// inside an agent or job; see `of_program`.
    holder: Option<Holder>,
    /// Tasks that drive the open HTTP connections.
    connections: TaskSet,
    /// Other computer on which the commands that act on one computer run; see `managed`.
    managed: Option<ManagedComputer>,
}

/// Timeout of ordinary requests, which don't wait for an agent or a person. It is a little longer
/// than the node's own limit, so that the node's more specific error arrives first.
pub(super) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);
/// Timeout of requests for which the node probes the network or asks DNS servers.
pub(super) const PROBE_TIMEOUT: Duration = Duration::from_mins(1);
/// Timeout of requests that may wait as long as the node permits: an hour, plus a margin.
pub(super) const MAX_TIMEOUT: Duration = Duration::from_hours(1).saturating_add(RESPONSE_TIMEOUT);
/// Time for the node to prove that it knows the access token. It can be short, because the node
/// computes the proof without asking other members.
const PROOF_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum size of a proof in bytes. The limit leaves room for the error page of an unrelated
/// program that listens on the port.
const MAX_PROOF_LEN: usize = 4 << 10;
/// Maximum size of a response in bytes. The largest is an export of metrics, with up to 1 MiB for
/// each agent.
const MAX_RESPONSE_LEN: usize = 256 << 20;

impl Client {
    /// Returns a client of the node that runs with the data folder `data`.
    ///
    /// A crashed node can leave `control.json` behind, so the file is trusted only while a process
    /// holds the lock of the folder.
    pub(super) fn find(data: &Path) -> CliResult<Self> {
        let folder = data.display().to_string();
        let Some(holder) = Holder::find(data) else {
            return Err(stopped_node_error(folder));
        };

        match Endpoint::find(data) {
            Ok(Some(endpoint)) => Ok(Self {
                endpoint,
                folder,
                holder: Some(holder),
                connections: TaskSet::default(),
                managed: None,
            }),
            Ok(None) => Err(no_node_error(folder, holder)),
            Err(source) => Err(CliError::Io { what: "read control.json", source }),
        }
    }

    /// Returns a client for a `covey` command that an agent or job has started. `token` is the
    /// access token that the node gave to that agent or job, and `address_file` has the node's URL.
    ///
    /// Waits for the address, because a node starts its agents before it opens its endpoint.
    pub(super) fn of_program(address_file: &Path, token: String) -> CliResult<Self> {
        /// Interval of the attempts to read the address; the endpoint opens within milliseconds.
        const RETRY_INTERVAL: Duration = Duration::from_millis(20);

        let folder = address_file.parent().unwrap_or(address_file).display().to_string();
        let deadline = Instant::now() + PROOF_TIMEOUT;
        let url = loop {
            match fs::read_to_string(address_file) {
                Ok(url) => break url,
                Err(source) if source.kind() != io::ErrorKind::NotFound => {
                    return Err(CliError::Io { what: "read Covey's address", source });
                }
                Err(_) if Instant::now() >= deadline => return Err(stopped_node_error(folder)),
                Err(_) => thread::sleep(RETRY_INTERVAL),
            }
        };

        // The address file has no process id, and the client does not need one.
        let endpoint = Endpoint { url, token, pid: 0 };
        Ok(Self { endpoint, folder, holder: None, connections: TaskSet::default(), managed: None })
    }

    /// Sends a request with the default timeout.
    pub(super) async fn request<R: CommandRequest>(&self, request: &R) -> CliResult<R::Reply> {
        self.request_within(request, RESPONSE_TIMEOUT).await
    }

    /// Sends a request with the default timeout, and prints `text` as the confirmation.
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

    /// Sends a request with the default timeout, and prints the reply: as JSON with `--json`,
    /// otherwise as formatted by `text`.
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
        serde_json::from_value(reply).map_err(CliError::malformed)
    }

    /// Executes a command by its wire name, with the timeout `limit`.
    pub(super) async fn call(
        &self,
        command: &str,
        arguments: &Value,
        limit: Duration,
    ) -> CliResult<Value> {
        if let Some(request) = self.for_managed_computer(command, arguments) {
            let path = format!("command/{}", ManageNode::COMMAND);
            let reply = self
                .post(&path, &covey_node::control::to_json(&request), limit)
                .await?;
            let CommandReply { reply } =
                serde_json::from_value(reply).map_err(CliError::malformed)?;
            return Ok(reply);
        }

        self.post(&format!("command/{command}"), arguments, limit).await
    }

    /// Sends a request to an address below `/api`, with the timeout `limit`.
    fn post<'a>(
        &'a self,
        path: &'a str,
        arguments: &'a Value,
        limit: Duration,
    ) -> BoxFuture<'a, CliResult<Value>> {
        Box::pin(async move {
            let body = Body::from(arguments.to_string());
            timeout(limit, self.post_body(path, "application/json", body))
                .await
                .map_err(|_| timeout_error())?
        })
    }

    /// Uploads files to the node's content store. `add` appends them to an archive, and may block.
    pub(super) async fn store_files(
        &self,
        add: impl FnOnce(&mut UploadArchive) -> io::Result<()> + Send + 'static,
    ) -> CliResult<StoredTree> {
        let body = streamed(move |pipe| {
            let mut archive = Builder::new(pipe);
            add(&mut archive)?;
            archive.into_inner()?.flush()
        });

        let response = self.post_body("content/tree", "application/x-tar", body).await?;
        serde_json::from_value(response).map_err(CliError::malformed)
    }

    /// Downloads the archive at `path` below `/api`, and unpacks it into `folder`; see [`unpack`].
    pub(super) async fn fetch_files(&self, path: &str, folder: &Path) -> CliResult<()> {
        let (response, _connection) = self
            .send(Method::GET, path, "application/x-tar", Body::empty())
            .await?;
        let body = response.into_body().into_data_stream().map_err(io::Error::other);
        let files = SyncIoBridge::new(StreamReader::new(body));

        let folder = folder.to_owned();
        let result = match spawn_blocking(move || unpack(files, &folder)).await {
            Ok(result) => result,
            Err(join_error) => Err(io::Error::other(join_error)),
        };
        result.map_err(|source| CliError::Io { what: "write the files", source })
    }

    /// Posts `body` to `path` below `/api`, without a timeout, and parses the response as JSON.
    async fn post_body(&self, path: &str, media_type: &str, body: Body) -> CliResult<Value> {
        let (response, _connection) = self.send(Method::POST, path, media_type, body).await?;
        let body = read_body(response.into_body()).await?;
        serde_json::from_slice(&body).map_err(CliError::malformed)
    }

    /// Sends a request to `path` below `/api`, and returns the successful response with its
    /// connection. The caller must keep the connection until it has read the body.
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
            .map_err(CliError::malformed)?;

        let response = sender
            .send_request(request)
            .await
            .map_err(|error| self.lost_response_error(&error))?;
        if response.status() == StatusCode::OK {
            return Ok((response, sender));
        }

        let error_body = read_body(response.into_body()).await?;
        let refusal: ApiError = serde_json::from_slice(&error_body).map_err(CliError::malformed)?;
        Err(refusal.into())
    }

    /// Subscribes to a topic.
    pub(super) async fn watch(&self, topic: &Topic) -> CliResult<Feed> {
        let mut socket = self.socket("subscribe").await?;
        let request = serde_json::json!({
            "subscribe": { "id": 1, "topic": topic.name(), "params": topic.params() }
        });
        socket
            .send(Message::text(request.to_string()))
            .await
            .map_err(|_| CliError::Lost)?;

        Ok(Feed { socket, frames: VecDeque::new() })
    }

    /// Opens a WebSocket at an address below `/api`.
    pub(super) async fn socket(&self, path: &str) -> CliResult<WebSocketStream<TcpStream>> {
        // The first connection serves only to verify the node's identity.
        let (authority, _connection) = self.connect().await?;

        let stream = TcpStream::connect(authority)
            .await
            .map_err(|_| self.no_node_error())?;
        // Disable Nagle's algorithm, which delays short messages until the previous one is
        // acknowledged.
        stream
            .set_nodelay(true)
            .map_err(|source| CliError::Io { what: "connect", source })?;

        // The node expects the access token in the list of subprotocols.
        let address = format!("ws://{authority}/api/{path}");
        let mut request = address.into_client_request().map_err(CliError::malformed)?;
        let protocols = format!("covey, {}", self.endpoint.token)
            .parse::<HeaderValue>()
            .map_err(CliError::malformed)?;
        request.headers_mut().insert(SEC_WEBSOCKET_PROTOCOL, protocols);

        let (socket, _response) = tokio_tungstenite::client_async(request, stream)
            .await
            .map_err(handshake_error)?;
        Ok(socket)
    }

    /// Returns the address of an agent at this node's port.
    pub(super) fn url_of(&self, agent: &Name) -> CliResult<String> {
        let port = self
            .endpoint
            .url
            .rsplit(':')
            .next()
            .ok_or(CliError::MalformedResponse(None))?;
        Ok(format!("http://{agent}.localhost:{port}"))
    }

    /// Returns the address at which AI assistants reach the node's MCP server over HTTP.
    pub(super) fn mcp_url(&self) -> CliResult<String> {
        let port = self
            .endpoint
            .url
            .rsplit(':')
            .next()
            .ok_or(CliError::MalformedResponse(None))?;
        Ok(format!("http://localhost:{port}/mcp"))
    }

    /// Verifies the node's identity, and returns the address of the panel with the access token.
    pub(super) async fn panel_url(&self) -> CliResult<String> {
        // Connecting verifies the identity; the connection itself is not needed.
        drop(self.connect().await?);
        Ok(self.endpoint.panel())
    }

    /// Returns a one-time address that opens the panel, to be passed to a browser as an argument.
    ///
    /// Other users can read the arguments of a process, so the address must not contain the access
    /// token.
    pub(super) async fn login_url(&self) -> CliResult<String> {
        let random = entropy::bytes::<32>().map_err(|error| CliError::Failed(error.to_string()))?;
        let code = hex(&random);

        self.post(&format!("login/{code}"), &Value::Null, RESPONSE_TIMEOUT)
            .await?;
        Ok(format!("{}/login/{code}", self.endpoint.url))
    }

    /// Opens a connection to the node, and returns it with the node's `host:port`.
    ///
    /// The node's identity is verified first: another program may have taken over the port, and
    /// must not receive the token.
    async fn connect(&self) -> CliResult<(&str, Sender)> {
        let authority = self
            .endpoint
            .url
            .strip_prefix("http://")
            .ok_or(CliError::MalformedResponse(None))?;

        match timeout(PROOF_TIMEOUT, self.verify_identity(authority)).await {
            Ok(Some(sender)) => Ok((authority, sender)),
            Ok(None) => Err(self.no_node_error()),
            Err(_) => Err(timeout_error()),
        }
    }

    /// Connects, and challenges the peer with a random nonce to prove that it knows the token.
    /// Returns `None` if the connection or the proof fails.
    async fn verify_identity(&self, authority: &str) -> Option<Sender> {
        let token = Token::read(&self.endpoint.token)?;
        let nonce = entropy::bytes().ok()?;
        let port = authority.rsplit(':').next()?.parse().ok()?;

        let stream = TcpStream::connect(authority).await.ok()?;
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.ok()?;

        // The result can be ignored: if the connection fails, the requests on it fail too.
        self.connections.spawn(async move {
            let _result = connection.await;
        });

        // Agents and jobs skip the proof. Another program can only get the port once the node has
        // stopped, and by then their tokens have expired.
        if self.holder.is_none() {
            sender.ready().await.ok()?;
            return Some(sender);
        }

        let path = format!("/api/proof/{}", hex(&nonce));
        let request = hyper::Request::get(path)
            .header(HOST, authority)
            .body(Body::empty())
            .ok()?;
        let response = sender.send_request(request).await.ok()?;
        let body = Limited::new(response.into_body(), MAX_PROOF_LEN)
            .collect()
            .await
            .ok()?;
        sender.ready().await.ok()?;

        if body.to_bytes() != token.proof(&nonce, port) {
            return None;
        }
        Some(sender)
    }

    fn no_node_error(&self) -> CliError {
        let folder = self.folder.clone();
        match self.holder.clone() {
            Some(holder) => no_node_error(folder, holder),
            None => stopped_node_error(folder),
        }
    }

    /// Returns the error for a request that got no response.
    fn lost_response_error(&self, error: &hyper::Error) -> CliError {
        tracing::debug!(%error, "the connection to Covey was lost; check that it is running with `covey status`");

        // An `axum::Error` comes from the body of an upload, so the node is not at fault.
        if let Some(cause) = error.source().and_then(|cause| cause.downcast_ref::<axum::Error>()) {
            return CliError::Failed(format!("the files cannot be read: {cause}"));
        }

        // A cancelled request was never sent.
        if error.is_canceled() {
            self.no_node_error()
        } else {
            CliError::Lost
        }
    }
}

/// Returns the error for a data folder that `holder` has locked, although no node responds here.
///
/// The folder may be shared with another machine, whose name is then in the lock file. We look at
/// that name only now, after the node has failed to respond. A different name alone does not prove
/// that the node runs elsewhere, because a laptop may get another name in each network.
fn no_node_error(folder: String, holder: Holder) -> CliError {
    if holder.remote_machine().is_some() {
        CliError::Elsewhere { folder, holder }
    } else {
        stopped_node_error(folder)
    }
}

fn timeout_error() -> CliError {
    CliError::TimedOut("Covey did not answer in time; the command may still finish".to_owned())
}

fn stopped_node_error(folder: String) -> CliError {
    CliError::NoNode { start_command: package::start_command(Path::new(&folder)), folder }
}

/// Returns the error for a failed WebSocket handshake.
fn handshake_error(error: tungstenite::Error) -> CliError {
    if let tungstenite::Error::Http(response) = &error
        && let Some(body) = response.body()
        && let Ok(refusal) = serde_json::from_slice::<ApiError>(body)
    {
        return refusal.into();
    }

    let is_lost = matches!(
        error,
        tungstenite::Error::Io(_)
            | tungstenite::Error::Protocol(ProtocolError::HandshakeIncomplete)
    );
    if is_lost {
        CliError::Lost
    } else {
        CliError::malformed(error)
    }
}

/// Reads the whole body of a response.
async fn read_body(body: Incoming) -> CliResult<Bytes> {
    match Limited::new(body, MAX_RESPONSE_LEN).collect().await {
        Ok(collected) => Ok(collected.to_bytes()),
        Err(error) if error.is::<LengthLimitError>() => Err(CliError::malformed(error)),
        Err(_) => Err(CliError::Lost),
    }
}

/// Subscription to a topic, which is a live table such as the list of agents. The node sends it as
/// *frames*: first a snapshot of the rows, then patches with the changes.
#[derive(Debug)]
pub(super) struct Feed {
    socket: WebSocketStream<TcpStream>,
    /// Frames that `next` has yet to return. One WebSocket message can carry several frames.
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
                    self.frames =
                        serde_json::from_str(text.as_str()).map_err(CliError::malformed)?;
                }
                Some(Ok(Message::Ping(_) | Message::Pong(_))) => {}
                Some(Ok(Message::Binary(_) | Message::Close(_) | Message::Frame(_)) | Err(_))
                | None => return Ok(None),
            }
        }
    }

    /// Returns the rows of the next frame; `None` once standard output is closed.
    pub(super) async fn next_rows(&mut self, out: &Out) -> CliResult<Option<Vec<Value>>> {
        if out.closed() {
            return Ok(None);
        }

        match self.next().await? {
            Some(Frame::Snapshot(rows) | Frame::Patch(rows)) => Ok(Some(rows.rows)),
            Some(Frame::Error { error, .. }) => Err(ApiError::from(error).into()),
            None => Err(CliError::Failed("Covey stopped on this computer".to_owned())),
        }
    }
}

/// Rows of a topic, as built from its frames.
#[derive(Debug)]
pub(super) struct TopicTable<T> {
    /// Rows as JSON, to which the frames are applied.
    view: TopicView,
    /// Parsed rows, by id.
    pub(super) rows: BTreeMap<String, T>,
}

impl<T: DeserializeOwned> TopicTable<T> {
    pub(super) fn new() -> Self {
        Self { view: TopicView::default(), rows: BTreeMap::new() }
    }

    /// Applies a frame.
    pub(super) fn apply(&mut self, frame: Frame) -> CliResult<()> {
        self.view.apply(frame).map_err(|error| match error {
            FrameError::Remote(error) => CliError::from(ApiError::from(*error)),
            FrameError::NoId => CliError::MalformedResponse(None),
        })?;

        let mut rows = BTreeMap::new();
        for (id, row) in &self.view.0 {
            // Reading from a reference would compile a second deserialiser for every view.
            let row = serde_json::from_value(row.clone()).map_err(CliError::malformed)?;
            rows.insert(id.clone(), row);
        }

        self.rows = rows;
        Ok(())
    }
}

/// Unpacks a tar archive into `folder`, which must exist.
///
/// No entry can write outside `folder`, not even through `..` or a link. Existing subfolders keep
/// their permissions, and an existing file causes an error instead of being overwritten.
fn unpack(files: impl io::Read, folder: &Path) -> io::Result<()> {
    let folder = Dir::open_ambient_dir(folder, ambient_authority())?;
    let mut archive = Archive::new(files);
    let mut new_folders = Vec::new();

    for entry in archive.entries()? {
        let mut entry = entry?;
        let path = entry.path()?.into_owned();
        let kind = entry.header().entry_type();
        let mode = entry.header().mode()?;
        let target = entry.link_name()?.unwrap_or_default().into_owned();

        if kind.is_dir() {
            if !folder.exists(&path) {
                folder.create_dir(&path)?;
                new_folders.push((path, mode));
            }
        } else if kind.is_hard_link() {
            folder.hard_link(&target, &folder, &path)?;
        } else if kind.is_symlink() {
            #[cfg(unix)]
            folder.symlink_contents(&target, &path)?;
            #[cfg(not(unix))]
            folder.symlink_file(&target, &path)?;
        } else {
            let mut options = OpenOptions::new();
            let mut file = folder
                .open_with(&path, options.write(true).create_new(true))?
                .into_std();
            io::copy(&mut entry, &mut file)?;

            let modified = UNIX_EPOCH.checked_add(Duration::from_secs(entry.header().mtime()?));
            file.set_modified(modified.unwrap_or(UNIX_EPOCH))?;
            #[cfg(unix)]
            set_mode(&folder, &path, mode)?;
        }
    }

    // Apply the modes of new folders last, innermost first, because a mode may forbid writing to
    // the folder.
    #[cfg(unix)]
    for (path, mode) in new_folders.into_iter().rev() {
        set_mode(&folder, &path, mode)?;
    }
    Ok(())
}

/// Sets the access rights of a file or folder, without the set-user-ID and set-group-ID bits.
#[cfg(unix)]
fn set_mode(folder: &Dir, path: &Path, mode: u32) -> io::Result<()> {
    folder.set_permissions(path, cap_std::fs::PermissionsExt::from_mode(mode & 0o777))
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use tar::{EntryType, Header};

    use super::*;

    #[test]
    fn interrupted_handshake_is_a_lost_connection() {
        let error = tungstenite::Error::Io(io::ErrorKind::ConnectionReset.into());

        assert!(matches!(handshake_error(error), CliError::Lost));
    }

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

        unpack(&*archive.into_inner().unwrap(), folder.path()).unwrap();

        assert_eq!(["new", "new/a", "old", "old/a"].map(mode), [0o700, 0o700, 0o750, 0o700]);
    }

    #[test]
    fn archive_writes_nothing_through_its_own_link() {
        let [folder, outside] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let mut archive = Builder::new(Vec::new());
        let mut header = Header::new_gnu();
        header.set_mode(0o600);
        header.set_size(0);
        header.set_entry_type(EntryType::Symlink);
        archive
            .append_link(&mut header.clone(), "out", outside.path())
            .unwrap();
        header.set_entry_type(EntryType::Regular);
        archive.append_data(&mut header, "out/a", io::empty()).unwrap();

        let result = unpack(&*archive.into_inner().unwrap(), folder.path());

        assert!(result.is_err() && folder.path().join("out").is_symlink());
        assert!(!outside.path().join("a").exists());
    }
}
