//! Routes of the panel for paired devices, which arrive over HTTPS.
//!
//! A paired device, such as a phone, uses the panel without running Covey. It authenticates with
//! its own key, which it got in exchange for a pairing code. The tokens of the node and of programs
//! are not accepted here, and only the routes listed below are reachable.
//!
//! Under a domain, the services are *same-site* with the panel (RFC 6265bis, section 5.2). The key
//! is therefore never a cookie, and a request has to come from the panel's exact origin.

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
use crate::control::{
    ApiResult, Control, ErrorCode,
    device::{AdmittedDevice, DevicePanel, call_as_device, finish_pairing},
};

/// Returns the routes. The listener has checked that the host is a name of a [`DevicePanel`].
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
/// are always rejected. The handlers get the [`DevicePanel`] as an extension of the request.
async fn admit(
    State(control): State<Control>,
    mut request: Request,
    next: Next,
) -> ApiResult<Response> {
    let host = auth::single_header(request.headers(), &header::HOST).unwrap_or_default();
    let panel = DevicePanel::at(control.node.id(), host);
    if !panel.is_open(&control).await? {
        if request.uri().path().starts_with("/api/") {
            return Err(ErrorCode::Unauthorized.into());
        }

        let text = "This device is not paired. Pair it in the settings of Covey on a computer.\n";
        return Ok((StatusCode::UNAUTHORIZED, text).into_response());
    }

    if !is_from_own_page(request.headers()) {
        return Err(ErrorCode::ForeignOrigin.into());
    }

    request.extensions_mut().insert(panel);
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
/// handler gets the [`AdmittedDevice`] as an extension of the request.
async fn until_revoked(
    State(control): State<Control>,
    Extension(panel): Extension<DevicePanel>,
    mut request: Request,
    next: Next,
) -> ApiResult<Response> {
    let secret = presented_key(request.headers()).ok_or(ErrorCode::Unauthorized)?;
    let device = panel.admit(&control, secret).await?;
    request.extensions_mut().insert(device.clone());

    tokio::select! {
        biased;
        error = device.access_ended(&control) => Err(error),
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
async fn pair(
    State(control): State<Control>,
    Extension(panel): Extension<DevicePanel>,
    headers: HeaderMap,
) -> ApiResult<Json<Value>> {
    let code = auth::bearer(&headers).ok_or(ErrorCode::Unauthorized)?.to_owned();
    let key = finish_pairing(&control, panel, code).await?;
    Ok(Json(json!({ "key": key })))
}

/// Tells a device its name and its role.
async fn describe(Extension(device): Extension<AdmittedDevice>) -> Json<Value> {
    Json(json!({ "name": device.name, "role": device.role }))
}

/// Executes a command with the rights of the device.
async fn command(
    State(control): State<Control>,
    Extension(device): Extension<AdmittedDevice>,
    Path(name): Path<String>,
    body: Result<Bytes, BytesRejection>,
) -> ApiResult<Json<Value>> {
    let arguments = super::parse_arguments(body)?;
    call_as_device(control, device, &name, arguments).await.map(Json)
}

/// Opens a socket for subscriptions, each of which checks the role of the device.
async fn subscribe(
    State(control): State<Control>,
    Extension(device): Extension<AdmittedDevice>,
    upgrade: WebSocketUpgrade,
) -> Response {
    // The socket outlives the request, so the `until_revoked` middleware cannot close it. We close
    // it here when the key is revoked, or when the node stops offering the panel over HTTPS.
    let withdrawn = control.node.parts.https.panel_withdrawn();

    let upgrade = upgrade.protocols(["covey"]).max_message_size(socket::MAX_MESSAGE_LEN);
    upgrade.on_upgrade(|stream| async move {
        tokio::select! {
            biased;
            _ = device.access_ended(&control) => {}
            () = withdrawn => {}
            () = socket::run_socket(device.restrict(control.clone()), stream) => {}
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn service_under_the_same_domain_is_a_foreign_origin() {
        let is_accepted = |origin: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(header::HOST, "covey.example.org".parse().unwrap());
            headers.insert(header::ORIGIN, origin.parse().unwrap());
            is_from_own_page(&headers)
        };

        assert!(is_accepted("https://covey.example.org"));
        for origin in [
            "https://photos.example.org",
            "https://example.org",
            "https://covey.example.org:8443",
            "http://covey.example.org",
            "null",
        ] {
            assert!(!is_accepted(origin), "{origin}");
        }
    }
}
