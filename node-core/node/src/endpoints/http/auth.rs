//! Access checks of the HTTP endpoint: host name, origin and token.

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
    serve::gateway::is_loopback,
};

/// Rejects requests with a foreign host name or origin.
///
/// Loopback names pass with any port, because a forwarded port may have another number.
pub(super) async fn origin(
    State(shared): State<Arc<HttpState>>,
    request: Request,
    next: Next,
) -> ApiResult<Response> {
    let headers = request.headers();
    let host = single_header(headers, &header::HOST);
    let host_is_ours = host.is_some_and(is_loopback);
    let origin_is_ours = !headers.contains_key(header::ORIGIN)
        || single_header(headers, &header::ORIGIN)
            .and_then(|origin| origin.strip_prefix("http://"))
            .zip(host)
            .is_some_and(|(origin, host)| origin.eq_ignore_ascii_case(host));
    if host_is_ours && origin_is_ours {
        Ok(next.run(request).await)
    } else if request.uri().path().starts_with("/api/") {
        Err(ErrorCode::ForeignOrigin.into())
    } else {
        Ok((StatusCode::FORBIDDEN, access_help(shared.address)).into_response())
    }
}

/// Aborts a pending request with the token of the node once that token is replaced, except for the
/// request that replaces it.
pub(super) async fn until_replaced(
    State(shared): State<Arc<HttpState>>,
    request: Request,
    next: Next,
) -> ApiResult<Response> {
    let replaced = shared.token.replaced();
    let has_token = bearer(request.headers()).is_some_and(|text| shared.token.is(text));
    let command = request.uri().path().strip_prefix("/api/command/");
    let can_end = has_token && command != Some(ReplaceToken::COMMAND);
    tokio::select! {
        response = next.run(request) => Ok(response),
        () = replaced, if can_end => Err(ErrorCode::Unauthorized.into()),
    }
}

/// Returns the help text for a browser that used a machine name.
fn access_help(address: SocketAddr) -> String {
    format!(
        "This is the panel of a Covey node. It opens on its own machine alone, at http://{address}\n\
         \n\
         To use it from another machine, forward its port there:\n\
         \n\
         ssh -L {port}:{address} USER@MACHINE\n\
         \n\
         Then open the address that `covey open` prints in a terminal there.\n",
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

/// Rejects requests without the token for metrics, or the token of the node.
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

/// Returns the control interface with the rights of the first valid token: that of the node, or that
/// of a running program.
pub(super) fn authenticate(
    shared: &HttpState,
    tokens: impl IntoIterator<Item = impl AsRef<str>>,
) -> ApiResult<Control> {
    let control_for = |text: &str| {
        if shared.token.is(text) {
            Some(shared.control.clone())
        } else {
            shared.control.for_token(text)
        }
    };
    let control = tokens.into_iter().find_map(|token| control_for(token.as_ref()));
    control.ok_or_else(|| ErrorCode::Unauthorized.into())
}

/// Rejects programs.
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
pub(super) fn bearer(headers: &HeaderMap) -> Option<&str> {
    single_header(headers, &header::AUTHORIZATION)?.strip_prefix("Bearer ")
}

/// Returns the value of a header that occurs exactly once.
pub(super) fn single_header<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    let mut values = headers.get_all(name).iter();
    values.next().filter(|_| values.next().is_none()).and_then(|value| value.to_str().ok())
}
