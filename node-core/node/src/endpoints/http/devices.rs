//! Routes of the panel for paired devices, which arrive over HTTPS.
//!
//! A paired device, such as a phone, uses the panel without running Covey. It authenticates with
//! its own key, which it got in exchange for a pairing code. The tokens of the node and of programs
//! are not accepted here, and only the routes listed below are reachable.

use axum::{
    Extension, Json, Router,
    body::Bytes,
    extract::{
        DefaultBodyLimit, Path, Request, State, rejection::BytesRejection, ws::WebSocketUpgrade,
    },
    http::{HeaderMap, StatusCode, header},
    middleware::{self, Next},
    response::{IntoResponse as _, Response},
    routing::{any, get, post},
};
use serde_json::{Value, json};

use super::{MAX_BODY_LEN, auth, panel, socket};
use crate::{
    control::{
        ApiResult, Control, ErrorCode,
        device::{call_as_device, finish_pairing},
    },
    serve::https::DeviceKey,
};

/// Returns the routes. The listener has checked that the host is a name of this node's panel.
pub(super) fn router(control: Control) -> Router {
    let for_paired_devices = Router::new()
        .route("/api/device", get(describe))
        .route("/api/command/{name}", post(command))
        .route("/api/subscribe", get(subscribe))
        .route_layer(middleware::from_fn_with_state(control.clone(), until_revoked));

    Router::new()
        .route("/api/pair", post(pair))
        .merge(for_paired_devices)
        .route("/api/{*rest}", any(super::no_such_route))
        .fallback(panel::serve)
        .layer(DefaultBodyLimit::max(MAX_BODY_LEN))
        .layer(middleware::from_fn_with_state(control.clone(), admit))
        .with_state(control)
}

/// Rejects all requests while no device is paired or pairing. Requests from pages of another origin
/// are always rejected.
async fn admit(
    State(control): State<Control>,
    request: Request,
    next: Next,
) -> ApiResult<Response> {
    if !control.node.parts.https.devices().is_panel_open() {
        if request.uri().path().starts_with("/api/") {
            return Err(ErrorCode::Unauthorized.into());
        }

        let text = "This device is not paired. Pair it in the settings of Covey on a computer.\n";
        return Ok((StatusCode::UNAUTHORIZED, text).into_response());
    }

    if !is_from_own_page(request.headers()) {
        return Err(ErrorCode::ForeignOrigin.into());
    }

    Ok(next.run(request).await)
}

/// Returns `true` if the request states no origin, or the origin of the panel itself.
fn is_from_own_page(headers: &HeaderMap) -> bool {
    if !headers.contains_key(header::ORIGIN) {
        return true;
    }

    let Some(origin) = auth::single_header(headers, &header::ORIGIN) else {
        return false;
    };
    let Some(host) = auth::single_header(headers, &header::HOST) else {
        return false;
    };

    origin
        .strip_prefix("https://")
        .is_some_and(|origin_host| origin_host.eq_ignore_ascii_case(host))
}

/// Rejects a request without the key of a device, and aborts it once that key is revoked. The
/// handler gets the [`DeviceKey`] as an extension of the request.
async fn until_revoked(
    State(control): State<Control>,
    mut request: Request,
    next: Next,
) -> ApiResult<Response> {
    let keys = control.node.parts.https.devices().keys.clone();
    let secret = presented_key(request.headers()).ok_or(ErrorCode::Unauthorized)?;
    let key = keys.find(secret).ok_or(ErrorCode::Unauthorized)?;
    request.extensions_mut().insert(key.clone());

    tokio::select! {
        biased;
        () = keys.wait_for_revocation(key) => Err(ErrorCode::Unauthorized.into()),
        response = next.run(request) => Ok(response),
    }
}

/// Returns the device key that a request carries: its bearer token, or for a WebSocket the second
/// entry of `Sec-WebSocket-Protocol: covey, KEY`.
fn presented_key(headers: &HeaderMap) -> Option<&str> {
    if let Some(token) = auth::bearer(headers) {
        return Some(token);
    }

    // A browser cannot set the `Authorization` header on a WebSocket.
    let protocols = auth::single_header(headers, &header::SEC_WEBSOCKET_PROTOCOL)?;
    protocols.strip_prefix("covey,").map(str::trim)
}

/// Exchanges the pairing code, which is the bearer token of the request, for a key.
async fn pair(State(control): State<Control>, headers: HeaderMap) -> ApiResult<Json<Value>> {
    let code = auth::bearer(&headers).ok_or(ErrorCode::Unauthorized)?.to_owned();
    let key = finish_pairing(control, code).await?;
    Ok(Json(json!({ "key": key })))
}

/// Tells a device its role.
async fn describe(Extension(key): Extension<DeviceKey>) -> Json<Value> {
    Json(json!({ "role": key.scope }))
}

/// Executes a command with the rights of the device.
async fn command(
    State(control): State<Control>,
    Extension(key): Extension<DeviceKey>,
    Path(name): Path<String>,
    body: Result<Bytes, BytesRejection>,
) -> ApiResult<Json<Value>> {
    let arguments = super::parse_arguments(body)?;
    call_as_device(control, key, &name, arguments).await.map(Json)
}

/// Opens a socket for subscriptions. The device's role is not checked, because every role may read
/// all topics.
async fn subscribe(
    State(control): State<Control>,
    Extension(key): Extension<DeviceKey>,
    upgrade: WebSocketUpgrade,
) -> Response {
    // The socket outlives the request, so the `until_revoked` middleware cannot close it. We close
    // it here when the key is revoked, or when the node stops offering the panel over HTTPS.
    let revoked = control
        .node
        .parts
        .https
        .devices()
        .keys
        .clone()
        .wait_for_revocation(key);
    let withdrawn = control.node.parts.https.panel_withdrawn();

    let upgrade = upgrade.protocols(["covey"]).max_message_size(socket::MAX_MESSAGE_LEN);
    upgrade.on_upgrade(|stream| async move {
        tokio::select! {
            biased;
            () = revoked => {}
            () = withdrawn => {}
            () = socket::run_socket(control, stream) => {}
        }
    })
}
