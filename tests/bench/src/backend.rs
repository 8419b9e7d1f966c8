//! Service behind the gateway: an HTTP server that a node runs as an agent, or that is shared as a model
//! server.
//!
//! `GET /` answers with 1 KiB, `GET /bulk/LENGTH` with that many bytes, and an upload with 1 KiB
//! after its end. `GET /wait` gets no response; `GET /waits` returns the number of those requests,
//! and the time at which the last of them ended. An upgraded connection returns what it receives.
//! In the API of OpenAI, the model [`MODEL`] streams the same words in every chat.

use std::{
    future::pending,
    net::Ipv4Addr,
    sync::{
        LazyLock,
        atomic::{AtomicU64, Ordering},
    },
};

use bytes::Bytes;
use covey_os::descriptors;
use covey_types::DurationExt as _;
use futures::{StreamExt as _, stream};
use http_body_util::{BodyExt as _, Full, StreamBody, combinators::UnsyncBoxBody};
use hyper::{
    Request, Response, StatusCode,
    body::{Frame, Incoming},
    header::{CONNECTION, CONTENT_LENGTH, CONTENT_TYPE, HeaderValue, UPGRADE},
    server::conn::http1,
    service::service_fn,
};
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tokio::{io, net::TcpListener, task::yield_now};

use crate::{error::BenchError, machine::shared_now};

/// Size of a small response body.
const SMALL_BODY_BYTES: usize = 1_024;
/// Size of one part of a large body, in bytes. The length of a large body is a multiple of this
/// size.
pub(crate) const PART_BYTES: usize = 64 << 10;
/// Id of the model.
pub(crate) const MODEL: &str = "bench";
/// Path of chats with the model.
pub(crate) const CHAT_PATH: &str = "/v1/chat/completions";
/// Last event of a chat.
pub(crate) const CHAT_END: &str = "data: [DONE]\n\n";

/// Number of requests to `/wait`.
static WAIT_REQUESTS: AtomicU64 = AtomicU64::new(0);
/// End of the last request to `/wait`, in nanoseconds on the shared clock.
static LAST_WAIT_END_NS: AtomicU64 = AtomicU64::new(0);
/// Events of a chat.
static CHAT_EVENTS: LazyLock<Vec<Bytes>> = LazyLock::new(|| {
    let event = |delta: Value, finish_reason: Option<&str>| {
        let choice = json!({ "index": 0, "delta": delta, "finish_reason": finish_reason });
        let kind = "chat.completion.chunk";
        let chunk = json!({
            "id": "chat", "object": kind, "created": 1, "model": MODEL, "choices": [choice],
        });
        format!("data: {chunk}\n\n")
    };
    let words = ["One", " two", " three", " four"];
    let words = words.map(|word| event(json!({ "role": "assistant", "content": word }), None));
    let end = [event(json!({}), Some("stop")), CHAT_END.to_owned()];
    words.into_iter().chain(end).map(Bytes::from).collect()
});

type BackendResponse = Response<UnsyncBoxBody<Bytes, !>>;

/// Serves a port of loopback until the process is killed.
pub(crate) async fn serve(port: u16) -> Result<(), BenchError> {
    descriptors::raise();
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await;
    let listener = listener.map_err(BenchError::io("listen"))?;
    loop {
        let (stream, _) = listener.accept().await.map_err(BenchError::io("accept a client"))?;
        // Fails only if the client has disconnected already.
        let _gone_already = stream.set_nodelay(true);
        let connection =
            http1::Builder::new().serve_connection(TokioIo::new(stream), service_fn(respond));
        drop(tokio::spawn(connection.with_upgrades()));
    }
}

async fn respond(request: Request<Incoming>) -> Result<BackendResponse, hyper::Error> {
    if request.headers().contains_key(UPGRADE) {
        drop(tokio::spawn(echo(request)));
        let mut response = text(Bytes::new());
        *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
        response
            .headers_mut()
            .insert(CONNECTION, HeaderValue::from_static("upgrade"));
        response
            .headers_mut()
            .insert(UPGRADE, HeaderValue::from_static("websocket"));
        return Ok(response);
    }
    let path = request.uri().path().to_owned();
    if let Some(length) = path.strip_prefix("/bulk/").and_then(|length| length.parse().ok()) {
        return Ok(bulk(length));
    }
    match path.as_str() {
        "/wait" => {
            let _waiting = WaitingRequest::begin();
            pending().await
        }
        "/waits" => {
            let waits = WAIT_REQUESTS.load(Ordering::SeqCst);
            let end = LAST_WAIT_END_NS.load(Ordering::SeqCst);
            Ok(text(format!("{waits} {end}")))
        }
        "/v1/models" => {
            let models = json!({ "object": "list", "data": [{ "id": MODEL, "object": "model" }] });
            Ok(text(models.to_string()))
        }
        path => {
            let mut body = request.into_body();
            while let Some(frame) = body.frame().await {
                frame?;
            }
            Ok(if path == CHAT_PATH {
                chat()
            } else {
                text(vec![b'x'; SMALL_BODY_BYTES])
            })
        }
    }
}

fn text(body: impl Into<Bytes>) -> BackendResponse {
    Response::new(Full::new(body.into()).boxed_unsync())
}

/// Answers with `length` bytes, in parts.
fn bulk(length: usize) -> BackendResponse {
    let part = Bytes::from(vec![b'x'; PART_BYTES]);
    let parts = stream::repeat(part)
        .take(length / PART_BYTES)
        .map(|part| Ok::<_, !>(Frame::data(part)));
    let mut response = Response::new(StreamBody::new(parts).boxed_unsync());
    response.headers_mut().insert(CONTENT_LENGTH, length.into());
    response
}

/// Answers a chat. Each event is sent on its own, as by a model.
fn chat() -> BackendResponse {
    let events = stream::iter(CHAT_EVENTS.iter().cloned()).then(|event| async {
        yield_now().await;
        Ok::<_, !>(Frame::data(event))
    });
    let mut response = Response::new(StreamBody::new(events).boxed_unsync());
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static("text/event-stream"));
    response
}

async fn echo(request: Request<Incoming>) -> io::Result<()> {
    let upgraded = hyper::upgrade::on(request).await.map_err(io::Error::other)?;
    let (mut from, mut to) = io::split(TokioIo::new(upgraded));
    io::copy(&mut from, &mut to).await?;
    Ok(())
}

/// Guard for a request that gets no response. Its drop, when the client disconnects, records the
/// time.
struct WaitingRequest;

impl WaitingRequest {
    fn begin() -> Self {
        WAIT_REQUESTS.fetch_add(1, Ordering::SeqCst);
        Self
    }
}

impl Drop for WaitingRequest {
    fn drop(&mut self) {
        let now = shared_now().saturating_nanos();
        LAST_WAIT_END_NS.store(now, Ordering::SeqCst);
    }
}
