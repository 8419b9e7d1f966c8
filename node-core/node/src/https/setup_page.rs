//! Answers to plain HTTP at the port of HTTPS: the certificate of the authority, and the steps that
//! install it.

use axum::{
    http::{StatusCode, header},
    response::{Html, IntoResponse as _, Response},
};
use covey_node_logic::records::TlsAuthority;

/// The page omits the fingerprint on purpose: an attacker in the network would replace it together
/// with the certificate.
const PAGE: &str = include_str!("setup_page.html");

/// Returns the response to a request for `path` without TLS.
pub(super) fn respond(path: &str, authority: Option<&TlsAuthority>) -> Response {
    match (path, authority) {
        ("/", Some(_)) => Html(PAGE).into_response(),
        ("/covey.crt", Some(authority)) => {
            // With this type, Safari offers to install the certificate.
            let headers = [
                (header::CONTENT_TYPE, "application/x-x509-ca-cert"),
                (header::CACHE_CONTROL, "no-store"),
            ];
            (headers, authority.certificate.clone()).into_response()
        }
        _ => (StatusCode::BAD_REQUEST, "This address needs https:// before it.\n").into_response(),
    }
}
