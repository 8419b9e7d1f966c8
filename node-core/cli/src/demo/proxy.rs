//! Reverse proxy at the address of the demo.
//!
//! The demo runs three nodes, its "computers", which the user can switch off and on. The proxy
//! gives them a single address that keeps working throughout. It serves the panel and the `demo.*`
//! commands itself, even while all computers are off, and forwards everything else to the running
//! computer that currently acts as the user's own.

use std::{net::SocketAddr, sync::Arc};

use axum::{
    Json, Router,
    body::to_bytes,
    extract::{ConnectInfo, Request, State},
    response::{IntoResponse as _, Redirect, Response},
    serve::ListenerExt as _,
};
use covey_node::{
    control::{ApiError, ErrorCode, Token, WakeNode},
    endpoints::http::{LoopbackListener, MAX_BODY_LEN, is_loopback, serve_panel},
};
use covey_os::{sockets, task::TaskSet};
use covey_types::ids::unhex;
use hyper::{
    StatusCode,
    header::{AUTHORIZATION, HOST, HeaderName},
};
use parking_lot::Mutex;
use tokio::{
    sync::{oneshot, watch},
    time::Instant,
};

use super::{
    cluster::Cluster,
    computer::Computer,
    failover, http,
    view::{ComputerView, DemoView, Step, SwitchComputer},
};
use crate::CliResult;

/// Commands that would connect the demo to other computers, or remove one of its computers.
const REFUSED_COMMANDS: [&str; 17] = [
    "cluster.join",
    "cluster.leave",
    "demo.start",
    "device.pair",
    "doctor.run",
    "invite.create",
    "member.revoke",
    "member.role",
    "node.allow_management",
    "node.home",
    "node.manage",
    "node.rename",
    "node.retire",
    "node.stop",
    "pairing.accept",
    "pairing.request",
    "token.replace",
];
/// Prefixes of the paths that a node answers. All other paths are files of the panel.
const NODE_PATHS: [&str; 5] = ["/api/", "/login/", "/mcp", "/metrics", "/v1/"];

/// Stage in the life of the demo. The demo only ever advances to a later phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    Starting,
    Running,
    Ending,
    /// The nodes have ended, and the folder is deleted.
    Ended,
}

/// State that all requests to the demo share.
#[derive(Debug)]
pub(super) struct Proxy {
    pub(super) cluster: Cluster,
    /// Current steps of the tour.
    pub(super) steps: watch::Sender<Vec<Step>>,
    phase: watch::Sender<Phase>,
    pub(super) last_request: Mutex<Instant>,
    /// Held while a computer is switched, so that switches take effect in order.
    switching: tokio::sync::Mutex<()>,
    token: Token,
    port: u16,
    /// Forwarded connections, and switches that are under way.
    tasks: TaskSet,
}

impl Proxy {
    pub(super) fn new(cluster: Cluster, token: Token, port: u16) -> Self {
        Self {
            cluster,
            steps: watch::Sender::default(),
            phase: watch::Sender::new(Phase::Starting),
            last_request: Mutex::new(Instant::now()),
            switching: tokio::sync::Mutex::default(),
            token,
            port,
            tasks: TaskSet::default(),
        }
    }

    /// Waits until the demo is in `phase`, or past it.
    pub(super) async fn reached(&self, phase: Phase) {
        // This cannot fail, because `self` has the sender.
        let _ = self.phase.subscribe().wait_for(|current| *current >= phase).await;
    }

    /// Advances to `phase`, unless the demo is past it already.
    pub(super) fn enter(&self, phase: Phase) {
        self.phase.send_modify(|current| *current = phase.max(*current));
    }

    /// Serves requests until the demo has ended and the last response is sent.
    pub(super) async fn serve(self: Arc<Self>, listener: LoopbackListener) {
        let listener = listener.tap_io(|stream| drop(stream.set_nodelay(true)));
        let routes = Router::new().fallback(route).with_state(Arc::clone(&self));
        let service = routes.into_make_service_with_connect_info::<SocketAddr>();
        let ended = async move { self.reached(Phase::Ended).await };

        // The server retries after errors, and never returns one.
        let _ = axum::serve(listener, service).with_graceful_shutdown(ended).await;
    }

    fn view(&self) -> DemoView {
        let computers = self
            .cluster
            .computers()
            .map(|computer| ComputerView { name: computer.name.into(), on: computer.is_on() });
        DemoView { computers: computers.to_vec(), steps: self.steps.borrow().clone() }
    }

    /// Answers, refuses or forwards the command `name`, after checking the client's token.
    async fn command(self: Arc<Self>, name: &str, request: Request) -> Response {
        let token = header(&request, &AUTHORIZATION).strip_prefix("Bearer ");
        if !token.is_some_and(|token| self.token.is(token)) {
            return ApiError::from(ErrorCode::Unauthorized).into_response();
        }

        match name {
            "demo.get" => {
                self.reached(Phase::Running).await;
                Json(self.view()).into_response()
            }
            "demo.switch" | "node.wake" => {
                let body = to_bytes(request.into_body(), MAX_BODY_LEN).await.unwrap_or_default();
                let Some(switch) = self.parse_switch(&body) else {
                    return refusal("The request is invalid.", "Name a computer of the demo.");
                };

                // A task completes the switch even if the client leaves.
                let (sender, response) = oneshot::channel();
                let proxy = Arc::clone(&self);
                self.tasks.spawn(async move {
                    let _ = sender.send(proxy.switch(switch).await);
                });

                response
                    .await
                    .map_err(|_ended| ApiError::from(ErrorCode::Stopping))
                    .into_response()
            }
            "demo.end" => {
                self.enter(Phase::Ending);
                self.reached(Phase::Ended).await;
                Json(()).into_response()
            }
            _ if REFUSED_COMMANDS.contains(&name) => refusal(
                "The demo keeps its three computers as they are, and stays off your network.",
                "Do this in your own cluster.",
            ),
            _ => self.forward(request).await,
        }
    }

    /// Parses the arguments of `demo.switch` or `node.wake`. The demo treats `node.wake` as a
    /// switch, because real wake-up packets would reach the LAN.
    fn parse_switch(&self, body: &[u8]) -> Option<SwitchComputer> {
        // The two commands have different fields, so the body shows which of them this is.
        if let Ok(WakeNode { node }) = serde_json::from_slice::<WakeNode>(body) {
            let computer = self.cluster.with_id(node)?;
            return Some(SwitchComputer { computer: computer.name.to_owned(), on: true });
        }

        serde_json::from_slice::<SwitchComputer>(body).ok()
    }

    /// Switches a computer on or off, after any earlier switches have finished.
    async fn switch(&self, request: SwitchComputer) -> Response {
        let Some(computer) = self.cluster.named(&request.computer) else {
            return refusal("The demo has no such computer.", "Choose desk, attic or studio.");
        };

        self.reached(Phase::Running).await;
        let _in_order = self.switching.lock().await;

        let result = if request.on {
            computer.switch_on(&self.cluster.program).await
        } else {
            self.switch_off_safely(computer).await
        };

        match result {
            Ok(()) => Json(()).into_response(),
            Err(error) => {
                refusal(&format!("The switch failed: {error}."), "Try again in a moment.")
            }
        }
    }

    /// Switches a computer off once the guest book's entries have been copied to another computer,
    /// so that the failover loses none.
    async fn switch_off_safely(&self, computer: &Computer) -> CliResult<()> {
        failover::await_copy(&self.cluster, computer).await?;
        computer.switch_off().await;
        Ok(())
    }

    /// Abandons the switches that are under way, and switches all computers off.
    pub(super) async fn shut_down(&self) {
        self.enter(Phase::Ending);
        self.tasks.shutdown().await;
        self.cluster.switch_all_off().await;
    }

    /// Passes a request on to the computer that acts as the user's own.
    async fn forward(&self, request: Request) -> Response {
        self.reached(Phase::Running).await;

        let is_api = request.uri().path().starts_with("/api/");
        let Some(port) = self.cluster.user_computer().and_then(Computer::port) else {
            let why = "All computers of the demo are off.";
            if is_api {
                return refusal(why, "Switch one on.");
            }
            return (StatusCode::SERVICE_UNAVAILABLE, why).into_response();
        };

        match http::send(port, request, &self.tasks).await {
            Ok(response) => response,
            Err(_) if is_api => ApiError::from(ErrorCode::NoAnswer).into_response(),
            Err(_) => {
                (StatusCode::BAD_GATEWAY, "The computer went off. Try again.").into_response()
            }
        }
    }
}

/// Handles every HTTP request to the demo.
async fn route(
    State(proxy): State<Arc<Proxy>>,
    ConnectInfo(client): ConnectInfo<SocketAddr>,
    request: Request,
) -> Response {
    *proxy.last_request.lock() = Instant::now();

    // Any other host name is either an agent's, such as `guestbook.localhost`, or unknown. The node
    // serves the former and rejects the latter.
    if !is_loopback(header(&request, &HOST)) {
        return proxy.forward(request).await;
    }

    let uri = request.uri().clone();
    if let Some(name) = uri.path().strip_prefix("/api/command/") {
        return proxy.command(name, request).await;
    }

    // Clients make the server prove that it knows the access token before they send that token.
    if let Some(nonce) = uri.path().strip_prefix("/api/proof/").and_then(unhex) {
        return proxy.token.proof(&nonce, proxy.port).into_response();
    }

    // A one-time login address must not work for other users of this machine. A node checks who
    // owns the connection, but here it would see only the proxy, so the proxy has to check.
    if uri.path().starts_with("/login/")
        && cfg!(target_os = "linux")
        && !sockets::is_own_client(client, proxy.port).unwrap_or(false)
    {
        return StatusCode::FORBIDDEN.into_response();
    }
    if NODE_PATHS.iter().any(|prefix| uri.path().starts_with(prefix)) {
        return proxy.forward(request).await;
    }

    // The query tells the panel to show the banner of the demo.
    if matches!(uri.path(), "/" | "/index.html") && uri.query() != Some("demo") {
        return Redirect::temporary("/?demo").into_response();
    }
    let (head, _body) = request.into_parts();
    serve_panel(head.method, uri, head.headers).await
}

/// Returns the value of a header, or an empty string if it is missing or not text.
fn header<'r>(request: &'r Request, name: &HeaderName) -> &'r str {
    request
        .headers()
        .get(name)
        .and_then(|value| value.to_str().ok())
        .unwrap_or_default()
}

/// Builds an error response from its cause and the user's next step.
fn refusal(why: &str, next: &str) -> Response {
    let error = ApiError::from(ErrorCode::Unavailable { reason: why.to_owned() });
    ApiError { why: why.into(), next: next.into(), ..error }.into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refused_commands_exist() {
        for name in REFUSED_COMMANDS {
            assert!(covey_extensions::commands().any(|entry| entry.name == name), "{name}");
        }
    }
}
