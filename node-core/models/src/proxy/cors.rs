//! Cross-origin access to the models (WHATWG Fetch, CORS protocol).
//!
//! Many chat applications are web pages, and a browser lets them read a response only if its
//! headers permit that. `access` decides which pages are admitted, with these helpers.

use axum::{
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::{IntoResponse as _, Response},
};
use covey_node::gateway::headers::is_loopback;

/// Schemes of the pages of installed applications, which no website can have.
const APPLICATION_SCHEMES: [&str; 5] = ["app", "file", "tauri", "vscode-file", "vscode-webview"];
/// Host of the pages of Tauri applications on Windows. An agent named `tauri` does not match,
/// because the origins of agents include a port.
const TAURI_HOST: &str = "tauri.localhost";

/// Returns `true` for the origin of an application, or of a server on the client's own computer.
///
/// The origin `null` is not local, because any website can obtain it with a sandboxed frame.
pub(super) fn is_local_origin(origin: &str) -> bool {
    match origin.split_once("://") {
        Some(("http" | "https", host)) => is_loopback(host) || host == TAURI_HOST,
        Some((scheme, _)) => APPLICATION_SCHEMES.contains(&scheme),
        None => false,
    }
}

/// Answers a preflight request by allowing all headers that the page asks for. No methods are
/// listed, because browsers always allow `GET` and `POST`.
pub(super) fn answer_preflight(request: &HeaderMap) -> Response {
    let mut response = StatusCode::NO_CONTENT.into_response();
    if let Some(names) = request.get(header::ACCESS_CONTROL_REQUEST_HEADERS) {
        response
            .headers_mut()
            .insert(header::ACCESS_CONTROL_ALLOW_HEADERS, names.clone());
    }
    response
}

/// Lets the page at `origin` read a response.
pub(super) fn permit(response: &mut HeaderMap, origin: HeaderValue) {
    response.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    response.append(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("*"));
    response.append(header::VARY, HeaderValue::from_static("origin"));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn applications_and_loopback_are_local_and_no_website_is() {
        for origin in [
            "http://localhost:5173",
            "https://127.0.0.1",
            "http://[::1]:3000",
            "app://obsidian.md",
            "vscode-webview://0d1f",
            "tauri://localhost",
            "http://tauri.localhost",
            "file://",
        ] {
            assert!(is_local_origin(origin), "{origin}");
        }
        for origin in [
            "null",
            "https://example.org",
            "http://localhost.example.org",
            "http://photos.localhost:4702",
            "http://tauri.localhost:4702",
            "http://192.168.1.7",
            "moz-extension://0d1f",
        ] {
            assert!(!is_local_origin(origin), "{origin}");
        }
    }
}
