//! HTTP and WebSocket endpoint on loopback, for browsers and the command line.
//!
//! One port serves the panel, the commands and subscriptions under `/api`, and, through the
//! gateway, the agents at `NAME.localhost`. The command line finds the port and the access token in
//! the *endpoint file* of the data folder.
//!
//! A foreign web page cannot control the node: the page knows no token, its `Origin` is rejected,
//! and DNS rebinding fails at the `Host` check.

pub mod auth;
mod content;
mod devices;
mod jobs;
mod login;
mod panel;
pub mod socket;

pub use content::StoredTree;
pub use content::streamed;
pub use panel::{PanelFile, install as install_panel, serve as serve_panel};

pub use crate::gateway::{LoopbackListener, is_loopback};

use std::{io, net::SocketAddr, ops::RangeInclusive, sync::Arc, time::Duration};

use axum::{
    Extension, Json, Router,
    body::Bytes,
    extract::{DefaultBodyLimit, Path, Request, State, rejection::BytesRejection},
    http::{StatusCode, header},
    middleware,
    response::{IntoResponse, Response},
    routing::{any, get, post},
    serve::{Listener as _, ListenerExt as _},
};
use covey_cluster_logic::call_limits::GuardError;
use covey_os::{
    entropy::{self, EntropyError},
    task::{Task, TaskSet},
};
use covey_types::{agent::Port, ids::unhex};
use futures::future::BoxFuture;
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use serde_json::Value;
use tokio::sync::watch;

use self::login::LoginCodes;
use crate::{
    control::{
        ApiError, ApiResult, Control, ErrorCode, Token,
        access::CurrentToken,
        command::bad_arguments,
        endpoint::{Endpoint, EndpointFile, PersistedEndpoint},
    },
    gateway::{self, ClientSource, Downstream, Gateway, agent_of, is_local_model_request},
    scrape,
};

/// Maximum size of a request in bytes. The files of an agent take up to 1 MiB, and base64 adds a
/// third.
pub const MAX_BODY_LEN: usize = 2 << 20;

/// Ports to try in order if the port of the last run is unknown or taken. The range begins after
/// the two default ports for connections between nodes, and no agent may use it.
const PORTS: RangeInclusive<u16> = 4702..=4708;

/// Time for pending requests to finish after the endpoint closes.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Running HTTP endpoint.
#[derive(Debug)]
pub struct HttpEndpoint {
    address: SocketAddr,
    token: Arc<CurrentToken>,
    close: watch::Sender<bool>,
    task: Task,
}

/// State shared by all request handlers.
#[derive(Debug)]
pub struct HttpState {
    gateway: Gateway,
    pub control: Control,
    token: Arc<CurrentToken>,
    address: SocketAddr,
    /// Becomes `true` when the endpoint closes.
    close: watch::Receiver<bool>,
    logins: LoginCodes,
    /// Owner of the connection tasks. They outlive the node, so that a client that stops the node
    /// still gets its response.
    connections: TaskSet,
}

/// Handlers between which `route_request` chooses.
struct RequestTargets {
    gateway: Gateway,
    routes: TowerToHyperService<Router>,
}

type HttpContext = State<Arc<HttpState>>;

impl HttpState {
    /// Returns a future that completes when the endpoint closes.
    pub fn closed(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut close = self.close.clone();
        async move {
            // An error means that the endpoint was dropped, which closes it too.
            let _ = close.wait_for(|close| *close).await;
        }
    }

    /// Returns a future that completes when the endpoint closes or the current access token is
    /// replaced. Long-lived WebSocket connections are authenticated only once, so they use
    /// this to learn that they must end.
    pub fn access_ended(&self) -> impl Future<Output = ()> + Send + use<> {
        let closed = self.closed();
        let replaced = self.token.replaced();
        async move {
            tokio::select! {
                () = replaced => {}
                () = closed => {}
            }
        }
    }
}

impl HttpEndpoint {
    /// Opens an endpoint for `control` at `address`, authenticated by `token`; port 0 selects a
    /// free port.
    ///
    /// # Errors
    ///
    /// [`HttpEndpointError::NotLoopback`] for an address that other machines can reach, otherwise
    /// I/O errors.
    pub fn open(
        control: Control,
        address: SocketAddr,
        token: Token,
    ) -> BoxFuture<'static, Result<Self, HttpEndpointError>> {
        Box::pin(async move {
            if !address.ip().is_loopback() {
                return Err(HttpEndpointError::NotLoopback { address });
            }

            let to_listen_error = |source| HttpEndpointError::Listen { address, source };
            let listener = LoopbackListener::bind(address).map_err(to_listen_error)?;
            let address = listener.local_addr().map_err(to_listen_error)?;

            let (close, close_receiver) = watch::channel(false);
            let token = Arc::new(CurrentToken::new(token, address));
            // Share the token with the control interface, which has the command that replaces it.
            *control.token.lock() = Some(Arc::clone(&token));
            let state = HttpState {
                gateway: control.node.parts.gateway.with_own_connections(),
                control,
                token: Arc::clone(&token),
                address,
                close: close_receiver,
                logins: LoginCodes::default(),
                connections: TaskSet::default(),
            };

            let gateway = state.gateway.clone();
            gateway.set_endpoint_port(address.port());
            let supervisor = state.control.node.parts.supervisor.clone();
            let https = &state.control.node.parts.https;
            let panel_offer = https.offer_panel(devices::router(state.control.clone()));

            let http_server = serve(listener, Arc::new(state));
            let servers = async move {
                // The panel is offered to paired devices for as long as this task runs.
                let _panel_offer = panel_offer;
                tokio::select! {
                    () = http_server => {}
                    () = gateway.serve_containers(address.port()) => {}
                }
            };
            let task = Task::spawn(supervisor.critical("HTTP endpoint", servers));

            Ok(Self { address, token, close, task })
        })
    }

    /// Opens the endpoint for the data folder `data_dir`, and writes the endpoint file.
    ///
    /// The token and the port are persisted in the folder, so that they survive a restart. If
    /// `address` has port 0, the persisted port is tried first; if that fails, a free port is
    /// chosen and persisted instead.
    ///
    /// # Errors
    ///
    /// See [`Self::open`]; [`HttpEndpointError::Write`] if the folder is not writable.
    pub fn open_in(
        control: Control,
        address: SocketAddr,
        data_dir: &std::path::Path,
    ) -> BoxFuture<'_, Result<(Self, EndpointFile), HttpEndpointError>> {
        Box::pin(async move {
            let (persisted, token) = match PersistedEndpoint::read(data_dir) {
                Some((persisted, token)) => (Some(persisted), token),
                None => (None, Token::new(entropy::bytes()?)),
            };

            let ports = match address.port() {
                0 => candidate_ports(persisted.as_ref()),
                port => vec![port],
            };
            let endpoint = first_available(address, &ports, |address| {
                Self::open(control.clone(), address, token)
            })
            .await?;

            // If the token is replaced later, the files that are written below must be updated.
            endpoint.token.store_in(data_dir);

            let current = PersistedEndpoint::new(endpoint.address.port(), token);
            let is_unchanged = persisted.as_ref() == Some(&current);
            let write_result = if is_unchanged { Ok(()) } else { current.write(data_dir) };

            match write_result.and_then(|()| endpoint.endpoint().write_to(data_dir)) {
                Ok(endpoint_file) => Ok((endpoint, endpoint_file)),
                Err(source) => {
                    endpoint.close().await;
                    Err(HttpEndpointError::Write { source })
                }
            }
        })
    }

    /// Returns the bound address.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the URL `http://127.0.0.1:PORT`.
    #[must_use]
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns the content of the endpoint file, for the command line.
    #[must_use]
    pub fn endpoint(&self) -> Endpoint {
        Endpoint::new(self.address, self.token.get())
    }

    /// Stops accepting requests, ends subscriptions, and waits up to two seconds for pending
    /// requests.
    pub async fn close(self) {
        self.close.send_replace(true);

        let mut task = self.task;
        if tokio::time::timeout(CLOSE_TIMEOUT, &mut task).await.is_err() {
            task.abort();
        }
    }
}

/// Error while opening an endpoint.
#[derive(Debug, thiserror::Error)]
pub enum HttpEndpointError {
    /// The address is reachable from other machines, and the endpoint has no TLS: choose 127.0.0.1.
    #[error(
        "other computers could reach {address}, but the panel and the API must stay private: \
        use a loopback address such as 127.0.0.1"
    )]
    NotLoopback { address: SocketAddr },
    /// The port is not available: choose another port, or 0 for a free port.
    #[error("cannot listen at {address}")]
    Listen { address: SocketAddr, source: io::Error },
    /// The data folder is not writable: free some space.
    #[error("the address of the control interface could not be written to the data folder")]
    Write { source: io::Error },
    /// The operating system provides no random numbers: restart it.
    #[error(transparent)]
    Entropy(#[from] EntropyError),
}

/// Returns the ports to try if none was requested: the persisted port, then `PORTS` without those
/// that Covey uses on the LAN, and finally 0, which lets the system choose.
fn candidate_ports(persisted: Option<&PersistedEndpoint>) -> Vec<u16> {
    let mut ports = Vec::new();
    if let Some(persisted) = persisted {
        ports.push(persisted.port);
    }
    ports.extend(PORTS.filter(|&port| port != Port::LAN && port != Port::HTTPS));
    ports.push(0);
    ports
}

/// Returns `true` if another port may work after this error of binding.
fn is_port_taken(error: &io::Error) -> bool {
    // Windows denies access to ports that are reserved, or held exclusively.
    matches!(error.kind(), io::ErrorKind::AddrInUse | io::ErrorKind::PermissionDenied)
}

/// Calls `open` with each of `ports` in turn, and returns the first result other than "in use" or
/// "denied".
async fn first_available<T, F>(
    mut address: SocketAddr,
    ports: &[u16],
    open: impl Fn(SocketAddr) -> F,
) -> Result<T, HttpEndpointError>
where
    F: Future<Output = Result<T, HttpEndpointError>>,
{
    let mut last_error = io::Error::from(io::ErrorKind::AddrInUse);
    for port in ports {
        address.set_port(*port);
        match open(address).await {
            Err(HttpEndpointError::Listen { source, .. }) if is_port_taken(&source) => {
                last_error = source;
            }
            result => return result,
        }
    }

    Err(HttpEndpointError::Listen { address, source: last_error })
}

/// Builds the routes of the endpoint. A `route_layer` guards only the routes that precede it.
fn router(shared: Arc<HttpState>) -> Router {
    let metrics = Router::new()
        .route("/metrics", get(prometheus))
        .route_layer(middleware::from_fn_with_state(Arc::clone(&shared), auth::metrics_token));

    // Running agents and jobs may use these routes too, with their own tokens.
    let for_programs_too = Router::new()
        .route("/command/{name}", post(command))
        .route("/content/tree", post(content::put))
        .route("/content/tree/{id}", get(content::get))
        .route_layer(middleware::from_fn_with_state(Arc::clone(&shared), auth::any_token));

    let api = Router::new()
        .route("/login/{code}", post(login::add))
        .route_layer(middleware::from_fn_with_state(Arc::clone(&shared), auth::token))
        .merge(for_programs_too)
        // These handlers check the token themselves, because a browser cannot set the headers of a
        // WebSocket request.
        .route("/subscribe", get(socket::open))
        .route("/jobs", get(jobs::open))
        .route("/proof/{nonce}", get(proof))
        .route("/{*rest}", any(no_such_route));

    Router::new()
        .nest("/api", api)
        .merge(metrics)
        .merge(extension_routes(&shared))
        .route("/login/{code}", get(login::open))
        .fallback(serve_panel)
        .layer(DefaultBodyLimit::max(MAX_BODY_LEN))
        .layer(middleware::from_fn_with_state(Arc::clone(&shared), auth::until_replaced))
        .layer(middleware::from_fn_with_state(Arc::clone(&shared), auth::origin))
        .with_state(shared)
}

/// Returns the routes of all extensions. Their handlers get the state as a request extension.
fn extension_routes(shared: &Arc<HttpState>) -> Router<Arc<HttpState>> {
    let mut router = Router::new();
    for routes in shared
        .control
        .extensions
        .iter()
        .filter_map(|extension| extension.routes)
    {
        router = router.merge(routes());
    }

    router.layer(Extension(Arc::clone(shared))).with_state(())
}

/// Accepts connections until the endpoint closes.
async fn serve(listener: LoopbackListener, shared: Arc<HttpState>) {
    let closed = shared.closed();

    // Without `TCP_NODELAY`, each part of a streamed response would wait for the acknowledgement of
    // the previous part.
    let listener = listener.tap_io(|stream| {
        // This fails only if the client is gone already.
        let _ = stream.set_nodelay(true);
    });

    let connections = shared.connections.clone();
    let rules = shared.gateway.endpoint_rules(gateway::ClientLimits::LOOPBACK);
    let targets = Arc::new(RequestTargets {
        gateway: shared.gateway.clone(),
        routes: TowerToHyperService::new(router(shared)),
    });

    let handle = move |request, client: Arc<Downstream>| {
        let targets = Arc::clone(&targets);
        async move { route_request(&targets.gateway, &targets.routes, request, &client).await }
    };
    gateway::serve(listener, &connections, rules, closed, handle).await;
}

/// Passes a request on to an agent, to the language model API, or to the routes of this endpoint.
async fn route_request(
    gateway: &Gateway,
    routes: &TowerToHyperService<Router>,
    mut request: Request,
    client: &Downstream,
) -> Response {
    // An agent is addressed as `NAME.localhost` or by a custom host name. Browsers thus treat its
    // pages as a different origin from the panel.
    let host = auth::single_header(request.headers(), &header::HOST).unwrap_or_default();
    let agent = if let Some(labels) = agent_of(host) {
        let Some(agent) = gateway.agent_at(labels).await else {
            return (StatusCode::NOT_FOUND, "No agent can have this name.\n").into_response();
        };
        Some(agent)
    } else {
        gateway.owner_of(host)
    };
    if let Some(agent) = agent {
        return gateway.serve(&agent, request, client).await;
    }

    if is_local_model_request(&request) {
        return Box::pin(gateway.serve_model_client(request, client, ClientSource::Computer)).await;
    }

    request.extensions_mut().insert(login::ClientSocket(client.peer));
    Box::pin(routes.call(request)).await.into_response()
}

/// Executes the command `name` with the rights of the client's token.
async fn command(
    Extension(control): Extension<Control>,
    Path(name): Path<String>,
    body: Result<Bytes, BytesRejection>,
) -> ApiResult<Json<Value>> {
    control.call(&name, parse_arguments(body)?).await.map(Json)
}

/// Reads the arguments of a command from the body of its request.
fn parse_arguments(body: Result<Bytes, BytesRejection>) -> ApiResult<Value> {
    let body = body.map_err(|rejection| {
        if rejection.status() == StatusCode::PAYLOAD_TOO_LARGE {
            ErrorCode::RequestTooLarge { max: MAX_BODY_LEN }
        } else {
            ErrorCode::BadArguments { reason: rejection.body_text() }
        }
    })?;
    if body.is_empty() {
        return Ok(Value::Null);
    }

    covey_types::json::parse(&body).map_err(|error| bad_arguments(&error))
}

/// Serves the metrics of the cluster in the text format of Prometheus, version 0.0.4.
async fn prometheus(State(shared): HttpContext) -> ApiResult<Response> {
    let content_type = [(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")];
    let parts = &shared.control.node.parts;
    let views = shared.control.view_now().await?;
    let text = scrape::cluster_page(&views, &parts.rpc, &parts.consensus).await;
    Ok((content_type, text).into_response())
}

/// Proves to a client that this server knows the token. The endpoint file may be stale, and another
/// program may have taken the port, so a client asks for this proof before it sends the token.
async fn proof(State(shared): HttpContext, Path(nonce): Path<String>) -> ApiResult<String> {
    let Some(nonce) = unhex::<32>(&nonce) else {
        let reason = "a nonce has 64 hexadecimal digits".to_owned();
        return Err(ErrorCode::BadArguments { reason }.into());
    };

    Ok(shared.token.get().proof(&nonce, shared.address.port()))
}

async fn no_such_route() -> ApiError {
    ErrorCode::UnknownCommand { command: "of this address".to_owned() }.into()
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        (http_status(&self.cause), Json(self)).into_response()
    }
}

fn http_status(cause: &ErrorCode) -> StatusCode {
    match cause {
        ErrorCode::Unauthorized => StatusCode::UNAUTHORIZED,
        ErrorCode::ForeignOrigin
        | ErrorCode::Forbidden { .. }
        | ErrorCode::ForbiddenToDevice { .. }
        | ErrorCode::ManagementRejected { .. }
        | ErrorCode::ForbiddenToProgram { .. } => StatusCode::FORBIDDEN,
        ErrorCode::UnknownCommand { .. }
        | ErrorCode::UnknownTopic { .. }
        | ErrorCode::ArchiveUnreadable { .. }
        | ErrorCode::UnknownAgent { .. }
        | ErrorCode::UnknownCall { .. }
        | ErrorCode::UnknownNode { .. }
        | ErrorCode::UnknownSecret { .. }
        | ErrorCode::NotRegistered { .. }
        | ErrorCode::NotJoined { .. }
        | ErrorCode::NotRunningHere { .. } => StatusCode::NOT_FOUND,
        ErrorCode::BadArguments { .. }
        | ErrorCode::BadSpec { .. }
        | ErrorCode::BadLink { .. }
        | ErrorCode::BadQuery { .. }
        | ErrorCode::BadMetadata { .. }
        | ErrorCode::BadEvent { .. }
        | ErrorCode::SettingsRejected { .. }
        | ErrorCode::BadValue { .. } => StatusCode::BAD_REQUEST,
        ErrorCode::RequestTooLarge { .. }
        | ErrorCode::MessageTooLarge
        | ErrorCode::AnswerTooLarge
        | ErrorCode::TooManyPoints { .. } => StatusCode::PAYLOAD_TOO_LARGE,
        ErrorCode::AgentExists { .. }
        | ErrorCode::NameTaken { .. }
        | ErrorCode::NotRunning { .. }
        | ErrorCode::CannotPlace { .. }
        | ErrorCode::OutputMasked
        | ErrorCode::ExecRejected { .. }
        | ErrorCode::WakeRejected { .. }
        | ErrorCode::BackupRejected { .. }
        | ErrorCode::DataRejected { .. }
        | ErrorCode::TooManyNames { .. }
        | ErrorCode::TooManySecrets { .. }
        | ErrorCode::RevisionConflict { .. }
        | ErrorCode::NotOwner { .. }
        | ErrorCode::NotHolder { .. }
        | ErrorCode::PairingRejected { .. }
        | ErrorCode::CoordinationRejected { .. }
        | ErrorCode::MarketRejected { .. }
        | ErrorCode::Reserved { .. }
        | ErrorCode::SessionRejected { .. }
        | ErrorCode::UnknownParent { .. }
        | ErrorCode::KeyReused { .. }
        | ErrorCode::TaskRejected { .. }
        | ErrorCode::ScheduleRejected { .. }
        | ErrorCode::QuestionRejected { .. }
        | ErrorCode::WorkflowRejected { .. }
        | ErrorCode::OwnNode
        | ErrorCode::RecoveryImpossible { .. }
        | ErrorCode::SuccessionRejected { .. }
        | ErrorCode::AddressRejected { .. }
        | ErrorCode::NoOpenProblem
        | ErrorCode::NoActiveRebalance
        | ErrorCode::HandOverIncomplete { .. }
        | ErrorCode::NoNetwork
        | ErrorCode::SharedNetwork
        | ErrorCode::DataAtRisk { .. }
        | ErrorCode::PlacementFrozen => StatusCode::CONFLICT,
        ErrorCode::Busy { .. }
        | ErrorCode::TooManyWaiters { .. }
        | ErrorCode::TooManyRequests { .. } => StatusCode::TOO_MANY_REQUESTS,
        ErrorCode::GuardRejected { reason } => match **reason {
            GuardError::Rate { .. } | GuardError::Bulkhead { .. } => StatusCode::TOO_MANY_REQUESTS,
            GuardError::Breaker { .. } => StatusCode::SERVICE_UNAVAILABLE,
        },
        ErrorCode::AgentError { .. } => StatusCode::UNPROCESSABLE_ENTITY,
        ErrorCode::Unreachable { .. }
        | ErrorCode::DialFailed { .. }
        | ErrorCode::Interrupted { .. } => StatusCode::BAD_GATEWAY,
        ErrorCode::NoAnswer | ErrorCode::TimedOut { .. } | ErrorCode::Unconfirmed { .. } => {
            StatusCode::GATEWAY_TIMEOUT
        }
        ErrorCode::ReadOnly { .. }
        | ErrorCode::Unavailable { .. }
        | ErrorCode::Unreadable { .. }
        | ErrorCode::Draining
        | ErrorCode::Stopping
        | ErrorCode::NoQuorum { .. }
        | ErrorCode::NoLeader => StatusCode::SERVICE_UNAVAILABLE,
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    #[tokio::test]
    async fn port_that_is_taken_or_denied_is_skipped() {
        let address = SocketAddr::from(([127, 0, 0, 1], 0));
        let open = |address: SocketAddr| {
            let refusal = match address.port() {
                4_702 => io::ErrorKind::PermissionDenied,
                4_703 => io::ErrorKind::AddrInUse,
                port => return ready(Ok(port)),
            };
            ready(Err(HttpEndpointError::Listen { address, source: refusal.into() }))
        };

        let success = first_available(address, &[4_702, 4_703, 4_704], open).await;
        let failure = first_available(address, &[4_703, 4_702], open).await;

        assert_eq!(success.unwrap(), 4_704);
        let Err(HttpEndpointError::Listen { address, source }) = failure else {
            panic!("{failure:?}")
        };
        assert_eq!((address.port(), source.kind()), (4_702, io::ErrorKind::PermissionDenied));
    }
}
