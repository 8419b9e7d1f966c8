//! Serves the files of the panel, Covey's web interface.
//!
//! The program `covey` embeds the files, and installs them here at its start. This handler answers
//! every path that is not a route of the API, both on the loopback endpoint and for paired devices.

use std::sync::OnceLock;

use axum::{
    http::{HeaderMap, HeaderValue, Method, StatusCode, Uri, header},
    response::{IntoResponse as _, Response},
};

/// Files of the panel. They are part of the executable, so all servers of a process share them.
static FILES: OnceLock<&[PanelFile]> = OnceLock::new();

/// A file of the panel.
#[derive(Debug)]
pub struct PanelFile {
    /// Path below the folder of the panel.
    pub name: &'static str,
    /// Entity tag: a quoted hash of the content.
    pub tag: &'static str,
    /// Content, compressed with Zstandard.
    pub compressed: &'static [u8],
}

/// Sets the panel that this process serves. Only the first call has an effect.
pub fn install(files: &'static [PanelFile]) {
    FILES.get_or_init(|| files);
}

/// Responds with a file of the panel. The caller has checked the `Host` header.
pub async fn serve(method: Method, uri: Uri, headers: HeaderMap) -> Response {
    if method != Method::GET && method != Method::HEAD {
        return StatusCode::METHOD_NOT_ALLOWED.into_response();
    }

    let path = match uri.path().trim_start_matches('/') {
        "" => "index.html",
        path => path,
    };
    let files = FILES.get().copied().unwrap_or_default();
    let mut response = match files.iter().find(|file| file.name == path) {
        Some(file) => file_response(file, &headers),
        None => (StatusCode::NOT_FOUND, "There is no such page.\n").into_response(),
    };

    // The origin check has validated the header, and browsers always send a host.
    let host = headers
        .get(header::HOST)
        .and_then(|host| host.to_str().ok())
        .unwrap_or_default();
    add_security_headers(response.headers_mut(), host);
    response
}

/// Responds with `file`, or with "not modified" if the browser has cached this version.
fn file_response(file: &PanelFile, request_headers: &HeaderMap) -> Response {
    let is_cached = request_headers
        .get(header::IF_NONE_MATCH)
        .is_some_and(|tag| tag == file.tag);
    let mut response = if is_cached {
        StatusCode::NOT_MODIFIED.into_response()
    } else if let Ok(content) = zstd::decode_all(file.compressed) {
        content.into_response()
    } else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };

    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type(file.name)));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(cache_control(file.name)));
    headers.insert(header::ETAG, HeaderValue::from_static(file.tag));
    response
}

/// Restricts the page to this endpoint, at the `host` of the request, and prevents embedding in
/// other pages.
fn add_security_headers(headers: &mut HeaderMap, host: &str) {
    // In older browsers, `'self'` does not cover WebSockets.
    let policy = format!(
        "default-src 'self'; connect-src 'self' ws://{host} wss://{host}; \
         img-src 'self' data:; object-src 'none'; base-uri 'none'; form-action 'none'; \
         frame-ancestors 'none'"
    );
    if let Ok(policy) = policy.try_into() {
        headers.insert(header::CONTENT_SECURITY_POLICY, policy);
    }

    for (name, value) in [
        ("x-content-type-options", "nosniff"),
        ("referrer-policy", "no-referrer"),
        ("cross-origin-opener-policy", "same-origin"),
        ("cross-origin-resource-policy", "same-origin"),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
}

/// Returns the `Cache-Control` value. Files under `assets/` never change, because their names
/// contain a content hash.
fn cache_control(path: &str) -> &'static str {
    if path.starts_with("assets/") {
        "public, max-age=31536000, immutable"
    } else {
        "no-cache"
    }
}

/// Returns the media type of a panel file.
fn media_type(path: &str) -> &'static str {
    let (_, extension) = path.rsplit_once('.').unwrap_or_default();
    match extension {
        "html" => "text/html; charset=utf-8",
        "js" | "mjs" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "json" | "map" => "application/json",
        "webmanifest" => "application/manifest+json",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "gif" => "image/gif",
        "ico" => "image/x-icon",
        "woff2" => "font/woff2",
        "txt" => "text/plain; charset=utf-8",
        _ => "application/octet-stream",
    }
}
