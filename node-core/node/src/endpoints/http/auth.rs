//! Access checks of the HTTP endpoint: host name, origin and token.
//!
//! The checks of host name and origin keep foreign web pages out, and apply to every route. The
//! token then decides what a client may do. The node's token grants the full rights of its user. A
//! *program*, meaning a running agent or job, has its own token with fewer rights. The metrics
//! token can only read `/metrics`.

use std::{net::SocketAddr, sync::Arc};

use axum::{
    extract::{Request, State},
    http::{HeaderMap, HeaderName, StatusCode, header},
    middleware::Next,
    response::{IntoResponse as _, Response},
};

use super::HttpState;
use crate::{
    control::{ApiResult, CommandRequest as _, Control, ErrorCode, ReplaceToken, program::refusal},
    gateway::is_loopback,
};

/// Rejects requests with a foreign host name or origin.
///
/// Loopback names pass with any port, because a forwarded port may have another number.
pub(super) async fn origin(
    State(shared): State<Arc<HttpState>>,
    request: Request,
    next: Next,
) -> ApiResult<Response> {
    if is_own_origin(request.headers()) {
        return Ok(next.run(request).await);
    }
    if request.uri().path().starts_with("/api/") {
        return Err(ErrorCode::ForeignOrigin.into());
    }

    // Outside the API, the reader is probably a person with a browser.
    Ok((StatusCode::FORBIDDEN, access_help(shared.address)).into_response())
}

/// Returns `true` if `Host` is a loopback name, and `Origin` is absent or names that same host.
fn is_own_origin(headers: &HeaderMap) -> bool {
    let Some(host) = single_header(headers, &header::HOST) else {
        return false;
    };
    if !is_loopback(host) {
        return false;
    }

    // Clients such as the command line send no origin.
    if !headers.contains_key(header::ORIGIN) {
        return true;
    }

    let Some(origin) = single_header(headers, &header::ORIGIN) else {
        return false;
    };
    origin
        .strip_prefix("http://")
        .is_some_and(|origin_host| origin_host.eq_ignore_ascii_case(host))
}

/// Aborts a request that carries the node's token if that token is replaced while the request is
/// pending. The request that does the replacing is exempt, because it would abort itself.
pub(super) async fn until_replaced(
    State(shared): State<Arc<HttpState>>,
    request: Request,
    next: Next,
) -> ApiResult<Response> {
    let replaced = shared.token.replaced();
    let has_node_token = bearer(request.headers()).is_some_and(|text| shared.token.is(text));
    let command = request.uri().path().strip_prefix("/api/command/");
    let should_abort = has_node_token && command != Some(ReplaceToken::COMMAND);

    tokio::select! {
        response = next.run(request) => Ok(response),
        () = replaced, if should_abort => Err(ErrorCode::Unauthorized.into()),
    }
}

/// Returns the help text for a browser that used a host name other than a loopback name.
fn access_help(address: SocketAddr) -> String {
    format!(
        "This is Covey's panel. You can only open it on its own computer, at \
         http://{address}\n\nTo use it from another computer, forward its port there:\n\nssh -L \
         {port}:{address} USER@COMPUTER\n\nThen open the address that `covey open` prints in a \
         terminal there.\n",
        port = address.port()
    )
}

/// Rejects requests without the bearer token of the node (RFC 6750, section 2.1).
pub(super) async fn token(
    State(shared): State<Arc<HttpState>>,
    request: Request,
    next: Next,
) -> ApiResult<Response> {
    require_user(&authenticate(&shared, bearer(request.headers()))?)?;
    Ok(next.run(request).await)
}

/// Rejects requests that have neither the token for metrics nor the token of the node.
pub(super) async fn metrics_token(
    State(shared): State<Arc<HttpState>>,
    request: Request,
    next: Next,
) -> ApiResult<Response> {
    if bearer(request.headers()).is_some_and(|text| shared.token.get().for_metrics().is(text)) {
        return Ok(next.run(request).await);
    }

    token(State(shared), request, next).await
}

/// Returns the control interface with the rights of the first valid token, which belongs either to
/// the node or to a running program.
pub(super) fn authenticate(
    shared: &HttpState,
    tokens: impl IntoIterator<Item = impl AsRef<str>>,
) -> ApiResult<Control> {
    for token in tokens {
        let text = token.as_ref();
        if shared.token.is(text) {
            return Ok(shared.control.clone());
        }
        if let Some(control) = shared.control.for_token(text) {
            return Ok(control);
        }
    }

    Err(ErrorCode::Unauthorized.into())
}

/// Rejects agents and jobs, so that only the user of the node passes.
pub(super) fn require_user(control: &Control) -> ApiResult<()> {
    if control.caller.program.is_none() {
        return Ok(());
    }
    Err(refusal("Programs may not use this part of Covey".to_owned()))
}

/// Rejects requests without the bearer token of the node or of a running program. The handler gets
/// the [`Control`] with the rights of that token as an extension of the request.
pub(super) async fn any_token(
    State(shared): State<Arc<HttpState>>,
    mut request: Request,
    next: Next,
) -> ApiResult<Response> {
    let control = authenticate(&shared, bearer(request.headers()))?;
    request.extensions_mut().insert(control);
    Ok(next.run(request).await)
}

/// Returns the bearer token of a request.
pub fn bearer(headers: &HeaderMap) -> Option<&str> {
    single_header(headers, &header::AUTHORIZATION)?.strip_prefix("Bearer ")
}

/// Returns the value of a header that occurs exactly once.
pub(super) fn single_header<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    let mut values = headers.get_all(name).iter();
    let value = values.next()?;
    if values.next().is_some() {
        return None;
    }

    value.to_str().ok()
}
