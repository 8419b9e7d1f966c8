//! Client of the HTTP API that Docker and Podman share.
//!
//! Callers give paths without a version of the API, and `version` adds the negotiated one. The
//! structs contain only the fields that the node uses, because the engines disagree on the values
//! of the others.

pub(super) mod report;
mod version;

use std::{
    env,
    ffi::OsStr,
    fmt::Display,
    io, mem,
    path::{Path, PathBuf},
    time::Duration,
};

use bytes::Bytes;
use covey_os::task::TaskSet;
use covey_types::NodeId;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::{
    Method, Request, Response, StatusCode,
    body::{Body, Incoming},
    client::conn::http1,
    header::{CONTENT_TYPE, HOST},
    http::request,
};
use hyper_util::rt::TokioIo;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;
use tokio::time::{sleep, timeout};

pub(super) use self::version::ApiVersion;
use self::version::is_version_refusal;
use super::socket::connect;
use crate::runtime::{lifecycle::ProgramStartError, usage::GroupUsage};

/// Label with the id of the node that created a container.
pub(super) const NODE_LABEL: &str = "covey.node";

/// Client of a container engine that listens on a Unix socket.
#[derive(Clone, Debug)]
pub(super) struct Engine {
    pub(super) socket: PathBuf,
    /// Tasks that drive the connections. Each request has its own connection.
    pub(super) connections: TaskSet,
}

/// Error of a request to an engine.
#[derive(Debug, thiserror::Error)]
pub(super) enum EngineError {
    /// The container or image does not exist.
    #[error("{0}")]
    Missing(String),
    /// The engine refuses the request.
    #[error("{0}")]
    Reported(String),
    /// The connection broke, or the response is unreadable.
    #[error("the container engine does not answer: {0}")]
    NoResponse(String),
}

/// Reason why the node has no engine. The messages have the remedy.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum SearchError {
    /// `DOCKER_HOST` names no socket of this computer.
    #[error(
        "DOCKER_HOST is {host}, and the engine has to run on this computer: set it to `unix://` \
         and the path of a socket, or to nothing"
    )]
    Remote { host: String },
    /// Docker's socket exists, and is closed to the node's user.
    #[error("the user who runs Covey may not use Docker; {ACCESS_REMEDY} ({causes})")]
    Denied { causes: String },
    /// No socket accepts a connection.
    #[error(
        "there is no container engine on this computer; install Podman or Docker, or start it, as \
         with `{START_COMMAND}` ({causes})"
    )]
    Absent { causes: String },
}

/// Description of a container.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct ContainerDescription {
    state: ContainerState,
}

/// State of a container.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct ContainerState {
    pub(super) running: bool,
    #[serde(default)]
    pub(super) paused: bool,
    pub(super) exit_code: i32,
    #[serde(default, rename = "OOMKilled")]
    pub(super) oom_killed: bool,
}

/// Sockets of Podman and of rootless Docker, in a user's runtime folder.
const USER_SOCKETS: [&str; 2] = ["podman/podman.sock", "docker.sock"];
/// Sockets of engines that run as root.
const SYSTEM_SOCKETS: [&str; 2] = ["/run/podman/podman.sock", "/var/run/docker.sock"];
/// Command that makes Podman listen.
const START_COMMAND: &str = if cfg!(target_os = "macos") {
    "podman machine start"
} else {
    "systemctl --user start podman.socket"
};
/// Remedy for a socket of Docker that is closed to the node's user.
const ACCESS_REMEDY: &str = if cfg!(target_os = "linux") {
    "run `sudo covey setup` on this computer"
} else {
    "give that user access to Docker's socket"
};
/// Long enough for an engine that was swapped out, or that systemd has to start.
const PING_TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout of a request that does not wait for a container, which takes a busy engine seconds.
const REQUEST_TIMEOUT: Duration = Duration::from_mins(1);
/// Longest wait for a creation, a start or a stop while the engine answers pings. It only ends the
/// wait for a container that hangs in the engine.
const PATIENT_TIMEOUT: Duration = Duration::from_hours(1);
/// Maximum size of a response in bytes: the description of an image is some 10 KiB.
const MAX_RESPONSE_LEN: usize = 4 << 20;
/// Maximum length in bytes of an error text for `CannotRun`. It is bounded because every node
/// receives it.
const MAX_ERROR_LEN: usize = 1 << 10;
/// Substrings of the errors for a port that another program took after the node had chosen it.
const PORT_TAKEN_PATTERNS: [&str; 2] = ["address already in use", "port is already allocated"];

impl Engine {
    /// Connects to the first socket at which an engine listens. The result is not cached, so that
    /// an engine that was started later is found.
    pub(super) async fn find() -> Result<Self, ProgramStartError> {
        Self::search()
            .await
            .map_err(|error| ProgramStartError::CannotRun(error.to_string()))
    }

    async fn search() -> Result<Self, SearchError> {
        let host = env::var("DOCKER_HOST").unwrap_or_default();
        let runtime_folder = env::var_os("XDG_RUNTIME_DIR");
        let candidates = sockets(&host, runtime_folder.as_deref())?;

        let mut failures = Vec::new();
        for socket in candidates {
            match connect(&socket).await {
                Ok(_answers) => return Ok(Self { socket, connections: TaskSet::default() }),
                Err(error) => failures.push((socket, error)),
            }
        }

        Err(search_error(&failures))
    }

    /// Returns `true` if the engine responds to a request that costs it no work.
    pub(super) async fn answers(&self) -> bool {
        matches!(timeout(PING_TIMEOUT, self.ping()).await, Ok(Ok(_)))
    }

    /// Creates a container; `request` describes it. Returns the engine's warnings, which name the
    /// settings that it has dropped.
    pub(super) async fn create(
        &self,
        name: &str,
        request: &Value,
    ) -> Result<Vec<String>, EngineError> {
        let path = format!("/containers/create?name={name}");
        let mut result = self.call_patiently(&path, Some(request), Duration::ZERO).await;

        // If the power fails while Podman creates a container, storage is left that occupies the
        // name although the container does not exist. Remove that storage, and try again.
        if let Err(EngineError::Reported(error)) = &result
            && let Some(id) = owner_of_name(error)
            && matches!(self.state(id).await, Err(EngineError::Missing(_)))
        {
            tracing::info!(container = name, "removing the remains of an interrupted creation");
            self.call(Method::DELETE, &format!("/containers/{id}"), None).await?;
            result = self.call_patiently(&path, Some(request), Duration::ZERO).await;
        }

        Ok(log_warnings(&path, &result?))
    }

    /// Posts a change whose response has nothing but warnings of interest, and logs them.
    pub(super) async fn change(&self, path: &str, request: &Value) -> Result<(), EngineError> {
        log_warnings(path, &self.call(Method::POST, path, Some(request)).await?);
        Ok(())
    }

    pub(super) async fn start(&self, name: &str) -> Result<(), EngineError> {
        self.call_patiently(&format!("/containers/{name}/start"), None, Duration::ZERO)
            .await
            .map(drop)
    }

    /// Requests a graceful stop. The engine kills the container after `grace`, which is rounded up
    /// to whole seconds.
    pub(super) async fn stop(&self, name: &str, grace: Duration) -> Result<(), EngineError> {
        let seconds = grace.as_secs() + u64::from(grace.subsec_nanos() > 0);
        self.call_patiently(&format!("/containers/{name}/stop?t={seconds}"), None, grace)
            .await
            .map(drop)
    }

    /// Freezes all processes of a container.
    pub(super) async fn pause(&self, name: &str) -> Result<(), EngineError> {
        self.call(Method::POST, &format!("/containers/{name}/pause"), None)
            .await
            .map(drop)
    }

    pub(super) async fn resume(&self, name: &str) -> Result<(), EngineError> {
        self.call(Method::POST, &format!("/containers/{name}/unpause"), None)
            .await
            .map(drop)
    }

    /// Kills a running container.
    pub(super) async fn kill(&self, name: &str) -> Result<(), EngineError> {
        self.call(Method::POST, &format!("/containers/{name}/kill"), None)
            .await
            .map(drop)
    }

    /// Removes a container with its unnamed volumes, if it exists. Podman first requests a graceful
    /// stop of a running one, and waits for ten seconds.
    pub(super) async fn remove(&self, name: &str) -> Result<(), EngineError> {
        let path = format!("/containers/{name}?force=true&v=true");
        match self.call(Method::DELETE, &path, None).await {
            Ok(_) | Err(EngineError::Missing(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Kills and removes a container. A failed removal of an ended container is ignored, because
    /// the engine may be removing it already.
    pub(super) async fn clear(&self, name: &str) -> Result<(), EngineError> {
        let _ended_already = self.kill(name).await;
        let result = self.remove(name).await;
        if result.is_err() && self.has_ended(name).await {
            Ok(())
        } else {
            result
        }
    }

    pub(super) async fn state(&self, name: &str) -> Result<ContainerState, EngineError> {
        let description: ContainerDescription =
            self.get(&format!("/containers/{name}/json")).await?;
        Ok(description.state)
    }

    /// Returns `true` if a container has ended or was removed; `false` if the engine does not
    /// respond.
    pub(super) async fn has_ended(&self, name: &str) -> bool {
        match self.state(name).await {
            Ok(state) => !state.running,
            Err(EngineError::Missing(_)) => true,
            Err(EngineError::Reported(_) | EngineError::NoResponse(_)) => false,
        }
    }

    /// Returns the resource usage of a container, without memory that only caches files.
    pub(super) async fn usage(&self, name: &str) -> Result<GroupUsage, EngineError> {
        let path = format!("/containers/{name}/stats?stream=false&one-shot=true");
        let stats: Value = self.get(&path).await?;

        let number = |pointer: &str| stats.pointer(pointer).and_then(Value::as_u64);
        let Some(used_bytes) = number("/memory_stats/usage") else {
            return Err(no_response("the memory usage is missing"));
        };
        // The counter has the first name with cgroups v2, and the second with cgroups v1.
        let cached_bytes = number("/memory_stats/stats/inactive_file")
            .or_else(|| number("/memory_stats/stats/total_inactive_file"));

        Ok(GroupUsage {
            kib: used_bytes.saturating_sub(cached_bytes.unwrap_or(0)) / 1_024,
            cpu: number("/cpu_stats/cpu_usage/total_usage").map(Duration::from_nanos),
        })
    }

    pub(super) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, EngineError> {
        let body = self.call(Method::GET, path, None).await?;
        serde_json::from_slice(&body).map_err(no_response)
    }

    /// Lists the containers, ended ones included: all of them, or those of one node.
    ///
    /// Docker may still list a container that it has removed, without a name. Such entries are
    /// left out, because nobody can stop or remove them.
    pub(super) async fn containers<T: DeserializeOwned>(
        &self,
        node: Option<NodeId>,
    ) -> Result<Vec<T>, EngineError> {
        let filter = node
            .map(|node| format!("&filters={}", node_filter(node)))
            .unwrap_or_default();
        let mut entries: Vec<Value> =
            self.get(&format!("/containers/json?all=true{filter}")).await?;

        entries.retain(|entry| entry.get("Names") != Some(&Value::Array(Vec::new())));
        serde_json::from_value(entries.into()).map_err(no_response)
    }

    /// Sends a request, and returns the whole response.
    pub(super) async fn call(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Bytes, EngineError> {
        let response = async { read(self.request(method, path, body).await?).await };
        timeout(REQUEST_TIMEOUT, response).await.map_err(no_response)?
    }

    /// Posts to `path`, and waits for as long as the engine answers pings. A slow computer can take
    /// minutes to create, start or stop a container, and would do so even if the request were given
    /// up. The timeouts begin after `grace`.
    pub(super) async fn call_patiently(
        &self,
        path: &str,
        body: Option<&Value>,
        grace: Duration,
    ) -> Result<Bytes, EngineError> {
        let request = async { read(self.request(Method::POST, path, body).await?).await };
        let request = Box::pin(timeout(grace + PATIENT_TIMEOUT, request));
        let silence = Box::pin(async {
            sleep(grace + REQUEST_TIMEOUT).await;
            while self.answers().await {
                sleep(REQUEST_TIMEOUT).await;
            }
        });

        tokio::select! {
            biased;
            response = request => response.map_err(no_response)?,
            () = silence => Err(no_response("it has stopped answering pings")),
        }
    }

    /// Sends a request, and returns the response as soon as its head has arrived. An error status
    /// becomes an `EngineError`.
    pub(super) async fn request(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Response<Incoming>, EngineError> {
        let body = Bytes::from(body.map(Value::to_string).unwrap_or_default());
        self.send(method, path, "application/json", body).await
    }

    /// Sends a tar archive, and waits for the whole response.
    pub(super) async fn upload(
        &self,
        method: Method,
        path: &str,
        archive: Bytes,
    ) -> Result<(), EngineError> {
        let request = self.send(method, path, "application/x-tar", archive);
        let response = async { read(request.await?).await };
        timeout(REQUEST_TIMEOUT, response)
            .await
            .map_err(no_response)?
            .map(drop)
    }

    async fn send(
        &self,
        method: Method,
        path: &str,
        content_type: &str,
        body: Bytes,
    ) -> Result<Response<Incoming>, EngineError> {
        let mut version = self.version().await?;
        loop {
            let request = Request::builder().method(&method).uri(version.path(path));
            let request = request.header(CONTENT_TYPE, content_type);
            let result = self.transmit(request, Full::new(body.clone())).await;
            if !result.as_ref().is_err_and(is_version_refusal) {
                return result;
            }

            // Another engine has taken over the socket since the negotiation.
            let refused = mem::replace(&mut version, self.negotiate().await?);
            if version == refused {
                return result;
            }
        }
    }

    /// Like [`Self::request`], with any headers and body. Negotiates first, because a stream cannot
    /// be sent twice.
    pub(super) async fn exchange<B>(
        &self,
        request: request::Builder,
        body: B,
    ) -> Result<Response<Incoming>, EngineError>
    where
        B: Body<Data = Bytes> + Send + 'static,
        B::Error: std::error::Error + Send + Sync + 'static,
    {
        let path = request.uri_ref().map(ToString::to_string).unwrap_or_default();
        let version = self.negotiate().await?;
        self.transmit(request.uri(version.path(&path)), body).await
    }

    /// Sends a request with its path as it is, on a new connection.
    async fn transmit<B>(
        &self,
        request: request::Builder,
        body: B,
    ) -> Result<Response<Incoming>, EngineError>
    where
        B: Body<Data = Bytes> + Send + 'static,
        B::Error: std::error::Error + Send + Sync + 'static,
    {
        let stream = connect(&self.socket).await.map_err(no_response)?;
        let (mut sender, connection) =
            http1::handshake(TokioIo::new(stream)).await.map_err(no_response)?;

        // The result is ignored, because a failure of the connection also fails its request.
        self.connections.spawn(async move {
            let _reported = connection.await;
        });

        let request = request.header(HOST, "localhost").body(body).map_err(no_response)?;
        let response = sender.send_request(request).await.map_err(no_response)?;

        // `Not Modified` means that a container is already started or stopped, as requested.
        let status = response.status();
        if status.is_success() || status == StatusCode::NOT_MODIFIED {
            return Ok(response);
        }

        let error_body = read(response).await?;
        Err(response_error(status, &error_body))
    }
}

/// Returns the error for a response with a failure status, with the engine's message if it has one.
fn response_error(status: StatusCode, body: &[u8]) -> EngineError {
    let details: Value = serde_json::from_slice(body).unwrap_or_default();
    let message = match details.get("message").and_then(Value::as_str) {
        Some(message) => message.to_owned(),
        None => format!("status {status}"),
    };

    match status {
        StatusCode::NOT_FOUND => EngineError::Missing(message),
        _ => EngineError::Reported(message),
    }
}

/// Returns the error that one line of a streamed response reports. Docker has deprecated the field
/// `error`, and Podman 4 may leave `errorDetail` empty.
pub(super) fn stream_error(line: &Value) -> Option<&str> {
    ["/errorDetail/message", "/error"]
        .into_iter()
        .find_map(|pointer| line.pointer(pointer)?.as_str().filter(|text| !text.is_empty()))
}

/// Logs and returns the warnings in the response to the request `path`. A container has a list of
/// them, and a network has at most one.
fn log_warnings(path: &str, response: &[u8]) -> Vec<String> {
    let response: Value = serde_json::from_slice(response).unwrap_or_default();
    let list = response.get("Warnings").and_then(Value::as_array);

    let mut warnings = Vec::new();
    for entry in list.into_iter().flatten().chain(response.get("Warning")) {
        let warning = one_line(entry.as_str().unwrap_or_default());
        if !warning.is_empty() {
            tracing::warn!(request = path, warning, "the container engine warns");
            warnings.push(warning);
        }
    }
    warnings
}

/// Returns a warning of the engine on one line, without its prefix.
fn one_line(warning: &str) -> String {
    let words: Vec<&str> = warning.trim_start_matches("WARNING:").split_whitespace().collect();
    words.join(" ")
}

/// Returns the filter for the objects of a node: `{"label":["LABEL=NODE"]}`, URL-encoded.
pub(super) fn node_filter(node: NodeId) -> String {
    format!("%7B%22label%22%3A%5B%22{NODE_LABEL}%3D{node}%22%5D%7D")
}

/// Reads the whole body of a response, up to `MAX_RESPONSE_LEN` bytes.
pub(super) async fn read(response: Response<Incoming>) -> Result<Bytes, EngineError> {
    let body = Limited::new(response.into_body(), MAX_RESPONSE_LEN).collect().await;
    Ok(body.map_err(no_response)?.to_bytes())
}

pub(super) fn no_response(error: impl Display) -> EngineError {
    EngineError::NoResponse(error.to_string())
}

/// Returns the sockets at which an engine may answer. `host` is the value of `DOCKER_HOST`, which
/// replaces the usual sockets unless it is empty.
fn sockets(host: &str, runtime_folder: Option<&OsStr>) -> Result<Vec<PathBuf>, SearchError> {
    if let Some(socket) = host.strip_prefix("unix://") {
        return Ok(vec![socket.into()]);
    }
    if !host.is_empty() {
        return Err(SearchError::Remote { host: host.to_owned() });
    }

    let mut candidates: Vec<PathBuf> = Vec::new();
    if let Some(folder) = runtime_folder {
        candidates.extend(USER_SOCKETS.map(|socket| Path::new(folder).join(socket)));
    }
    #[cfg(target_os = "macos")]
    candidates.extend(crate::macos::engines::sockets());
    candidates.extend(SYSTEM_SOCKETS.map(PathBuf::from));

    Ok(candidates)
}

/// Returns the reason why no socket accepted a connection.
fn search_error(failures: &[(PathBuf, io::Error)]) -> SearchError {
    let causes = failures
        .iter()
        .map(|(socket, error)| format!("{}: {error}", socket.display()))
        .collect::<Vec<_>>()
        .join("; ");

    // A denial by Docker means that the user lacks a permission. A denial by Podman's system socket
    // proves nothing, because ordinary users get it even if that socket is not enabled.
    let is_docker_denied = failures.iter().any(|(socket, error)| {
        socket.ends_with("docker.sock") && error.kind() == io::ErrorKind::PermissionDenied
    });
    if is_docker_denied {
        SearchError::Denied { causes }
    } else {
        SearchError::Absent { causes }
    }
}

impl From<EngineError> for ProgramStartError {
    fn from(error: EngineError) -> Self {
        // A refusal would happen again, but a taken port or a silent engine may be temporary.
        match error {
            EngineError::Missing(mut text) | EngineError::Reported(mut text)
                if !is_port_taken(&text) =>
            {
                text.truncate(text.floor_char_boundary(MAX_ERROR_LEN));
                Self::CannotRun(text)
            }
            EngineError::Missing(_) | EngineError::Reported(_) | EngineError::NoResponse(_) => {
                Self::Io(io::Error::other(error))
            }
        }
    }
}

fn is_port_taken(error: &str) -> bool {
    PORT_TAKEN_PATTERNS.iter().any(|pattern| error.contains(pattern))
}

/// Extracts the id of the container that has the name from Podman's "name is already in use" error.
fn owner_of_name(error: &str) -> Option<&str> {
    const ID_LEN: usize = 64;

    let (_, rest) = error.split_once("is already in use by ")?;
    let id = rest.trim_start_matches('"').get(..ID_LEN)?;
    let is_id = id.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_id { Some(id) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closed_socket_of_docker_is_not_taken_for_a_missing_engine() {
        let describe = |socket: &str, kind: io::ErrorKind| {
            search_error(&[(socket.into(), kind.into())]).to_string()
        };
        let [podman, docker] = SYSTEM_SOCKETS;

        assert!(describe(docker, io::ErrorKind::PermissionDenied).contains(ACCESS_REMEDY));
        assert!(describe(docker, io::ErrorKind::NotFound).contains("install Podman or Docker"));
        assert!(describe(podman, io::ErrorKind::PermissionDenied).contains(START_COMMAND));
    }

    #[test]
    fn engine_is_looked_for_at_the_stated_socket_or_the_usual_ones() {
        let folder = Some(OsStr::new("/run/user/1000"));

        assert_eq!(sockets("unix:///tmp/engine.sock", folder), Ok(vec!["/tmp/engine.sock".into()]));
        assert!(sockets("tcp://10.0.0.7:2375", folder).is_err());
        let default_sockets = sockets("", folder).unwrap();
        assert_eq!(
            default_sockets.first(),
            Some(&PathBuf::from("/run/user/1000/podman/podman.sock"))
        );
        assert_eq!(default_sockets.last(), Some(&PathBuf::from("/var/run/docker.sock")));
        assert_eq!(sockets("", None).unwrap().len(), SYSTEM_SOCKETS.len());
    }
}
