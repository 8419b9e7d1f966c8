//! Filter in front of a model server. It passes the requests that use a model, and refuses requests
//! that would manage the server, such as the deletion of a model (invariant G5 in `gateway`).
//!
//! The filter runs on the server's own node, at the end of every tunnel, so neither a client nor
//! another member can bypass it. A connection carries a single request and is never upgraded, so no
//! unchecked request can follow the checked one.

use std::{future::pending, mem};

use axum::{
    Json,
    body::{Body, to_bytes},
    extract::Request,
    http::{HeaderValue, Method, StatusCode, Uri, Version, header},
    response::{IntoResponse as _, Response},
};
use covey_net::Tunnel;
use covey_os::task::TaskSet;
use covey_types::model_api::{OVERRIDE_HEADERS, is_use};
use hyper::{
    body::{Body as _, Incoming},
    client, server,
    service::service_fn,
};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream, duplex};

use super::headers::{remove_hop_by_hop, set_framing_headers};

/// Buffer between the gateway and the filter in bytes, equal to the buffer of a relayed tunnel.
const PIPE_LEN: usize = 32 << 10;
/// Maximum number of bytes to read and discard from a refused request. A client that is still
/// writing when the connection closes may miss the refusal. Management requests are far shorter.
const MAX_REFUSED_LEN: usize = 1 << 20;

/// Refusal of a request that would manage a model server.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{request} is not shared: Covey shares the use of a model server; manage the server at its \
    own port, on its computer"
)]
pub struct NotShared {
    /// Method and path.
    pub request: String,
}

impl NotShared {
    /// Returns the refusal in the format of the OpenAI API.
    pub fn body(&self) -> Value {
        json!({ "error": {
            "message": self.to_string(),
            "type": "invalid_request_error",
            "param": null,
            "code": "not_shared",
        } })
    }
}

/// Returns a connection that leads through the filter to `model_server`.
pub(super) fn filtered(
    model_server: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    tasks: &TaskSet,
) -> Tunnel {
    let (client_end, filter_end) = duplex(PIPE_LEN);
    tasks.spawn(serve(filter_end, model_server));
    Box::new(client_end)
}

/// Serves the request of a client. The connection to the server closes when the client leaves, and
/// the connection to the client breaks when the server fails.
async fn serve(client_stream: DuplexStream, model_server: impl AsyncRead + AsyncWrite + Unpin) {
    let handshake = client::conn::http1::handshake::<_, Body>(TokioIo::new(model_server));
    let Ok((sender, upstream)) = handshake.await else {
        return;
    };

    // The service is an `Fn`, but sending needs mutable access.
    let sender = Mutex::new(sender);
    let service = service_fn(move |request: Request<Incoming>| {
        let outcome = check(request).map(|request| sender.lock().send_request(request));
        async move {
            match outcome {
                Ok(response) => response.await.map(relay_response),
                Err(refusal) => Ok(refusal.respond().await),
            }
        }
    });
    let downstream = server::conn::http1::Builder::new()
        .keep_alive(false)
        .serve_connection(TokioIo::new(client_stream), service);

    let upstream = async {
        // Drive the connection to the server, but never complete: that would end the `select!`
        // before the client has the whole response. Errors reach the client through that response.
        let _ = upstream.without_shutdown().await;
        pending::<()>().await;
    };
    tokio::select! {
        _ = downstream => {}
        () = upstream => {}
    }
}

/// Request that is not passed on.
struct RefusedRequest {
    /// Method and path.
    line: String,
    body: Body,
}

impl RefusedRequest {
    /// Discards the body of the request, and returns the refusal.
    async fn respond(self) -> Response {
        let _ = to_bytes(self.body, MAX_REFUSED_LEN).await;

        let error = NotShared { request: self.line };
        (StatusCode::FORBIDDEN, Json(error.body())).into_response()
    }
}

/// Rewrites a request for the server, or refuses it if it does more than use a model.
fn check(request: Request<Incoming>) -> Result<Request, RefusedRequest> {
    let (mut parts, body) = request.into_parts();
    let body = Body::new(body);

    // Some servers ignore the body of a GET request, and would read that body as the next request.
    let has_stray_body = parts.method != Method::POST && !body.is_end_stream();
    if has_stray_body || !is_use(parts.method.as_str(), parts.uri.path()) {
        return Err(RefusedRequest {
            line: format!("{} {}", parts.method, parts.uri.path()),
            body,
        });
    }

    // The server gets only the path and the query of an absolute URI.
    let target = mem::take(&mut parts.uri).into_parts().path_and_query;
    parts.uri = target.map(Uri::from).unwrap_or_default();

    remove_hop_by_hop(&mut parts.headers);
    // These headers could make the server act on something other than what was checked above.
    for name in OVERRIDE_HEADERS {
        parts.headers.remove(name);
    }

    // The framing is derived from the body, so the server and the filter agree on its end.
    parts.headers.remove(header::CONTENT_LENGTH);
    set_framing_headers(&mut parts, &body);

    parts
        .headers
        .insert(header::CONNECTION, HeaderValue::from_static("close"));
    parts.version = Version::HTTP_11;
    Ok(Request::from_parts(parts, body))
}

fn relay_response(mut response: Response<Incoming>) -> Response {
    remove_hop_by_hop(response.headers_mut());
    // The HTTP version is hop-by-hop (RFC 9110, section 2.5).
    *response.version_mut() = Version::HTTP_11;
    response.map(Body::new)
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    const PULL: &str = "POST /api/pull HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\n{}";

    #[tokio::test]
    async fn chat_passes_without_upgrade_override_or_second_request() {
        let chat = "POST http://other/api/chat?a=b HTTP/1.1\r\nhost: a\r\nupgrade: websocket\r\n\
                    x-original-url: /api/pull\r\ncontent-length: 2\r\n\r\n{}";

        let (received, response) = exchange(&format!("{chat}{PULL}")).await;

        assert!(received.starts_with("POST /api/chat?a=b HTTP/1.1\r\n"), "{received}");
        assert!(received.contains("\r\ncontent-length: 2\r\n"), "{received}");
        assert!(!received.contains("pull") && !received.contains("upgrade"), "{received}");
        assert!(response.starts_with("HTTP/1.1 200 ") && response.ends_with("hello"), "{response}");
    }

    #[tokio::test]
    async fn management_does_not_reach_the_server() {
        let in_body =
            format!("GET / HTTP/1.1\r\nhost: a\r\ncontent-length: {}\r\n\r\n{PULL}", PULL.len());

        for request in [PULL, in_body.as_str()] {
            let (received, response) = exchange(request).await;

            assert_eq!(received, "");
            assert!(response.starts_with("HTTP/1.1 403 "), "{response}");
            assert!(response.contains("not_shared"), "{response}");
        }
    }

    #[tokio::test]
    async fn http2_does_not_reach_the_server() {
        assert_eq!(exchange("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.0, "");
    }

    /// Sends bytes through the filter to a server that answers the first body `{}`. Returns all
    /// that the server and the client have received.
    async fn exchange(request: &str) -> (String, String) {
        let tasks = TaskSet::default();
        let (connection, mut model_server) = duplex(PIPE_LEN);
        let mut client_stream = filtered(connection, &tasks);
        client_stream.write_all(request.as_bytes()).await.unwrap();
        let mut received = Vec::<u8>::new();
        while model_server.read_buf(&mut received).await.unwrap() > 0 {
            if received.ends_with(b"{}") {
                let answer = b"HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello";
                model_server.write_all(answer).await.unwrap();
            }
        }
        let mut response = String::new();
        client_stream.read_to_string(&mut response).await.unwrap();
        (String::from_utf8(received).unwrap(), response)
    }
}
