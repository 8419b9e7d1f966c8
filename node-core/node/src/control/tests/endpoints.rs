//! The in-process endpoint and the HTTP endpoint, with real sockets on loopback.

use std::{net::Ipv6Addr, time::Duration};

use covey_types::{Wall, certificate::Role};
use futures::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    runtime::Handle,
    sync::mpsc,
    time::{sleep, timeout},
};
use tokio_tungstenite::{
    MaybeTlsStream, WebSocketStream,
    tungstenite::{Message, client::IntoClientRequest as _},
};

use super::{
    Site, alone, eventually, join,
    views::{Published, agent},
};
use crate::control::{
    COMMANDS, ConfirmationLevel, Control, Frame, FrameRows, Local, Subscription, Token,
    endpoint::PersistedEndpoint, http::HttpEndpoint, to_json,
};

const TOKEN: [u8; 32] = [0xab; 32];

/// Read-only commands without arguments succeed. All others are refused because of their arguments.
#[tokio::test]
async fn every_command_responds_alike_over_http_and_in_process() {
    let (_site, control, endpoint) = opened().await;
    let local = Local::new(control.clone(), Handle::current());
    let mut done = 0;
    for entry in COMMANDS {
        // The doctor's response contains the age of its checks, which differs between calls.
        let reads = (entry.role, entry.tier) == (Role::Observer, ConfirmationLevel::T0)
            && entry.name != "doctor.run";
        let arguments = if reads { json!({}) } else { json!({ "no_such": 1 }) };
        let here = async || {
            let answer = local.call(entry.name.to_owned(), arguments.clone()).await;
            answer.map_or_else(|error| (false, to_json(&error)), |reply| (true, reply))
        };

        // Two equal local responses show that the state did not change in between.
        let (expected, answer) = eventually(&control, async || {
            let before = here().await;
            let (status, there) = post(&endpoint, entry.name, &arguments).await;
            (before == here().await).then_some((before, (status == 200, there)))
        })
        .await;

        assert_eq!(answer, expected, "{}", entry.name);
        done += u32::from(answer.0);
    }
    assert!(done > 30, "{done} commands were done");
}

#[tokio::test]
async fn errors_are_alike_over_http_and_in_process() {
    let (_site, control, endpoint) = opened().await;
    let local = Local::new(control, Handle::current());

    let here = local.call("agent.stop".to_owned(), json!({ "nmae": "x" })).await;
    let (status, there) = post(&endpoint, "agent.stop", &json!({ "nmae": "x" })).await;

    assert_eq!(status, 400);
    assert_eq!(to_json(&here.unwrap_err()), there);
}

#[tokio::test]
async fn frames_are_alike_over_http_and_in_process() {
    let (_site, views, control, endpoint) = published().await;
    let local = Local::new(control, Handle::current());
    let (sender, mut here) = mpsc::channel(8);

    let _watching =
        local.subscribe(1, "agents", json!({}), move |frame| sender.try_send(frame).is_ok());
    let mut there = socket(&endpoint, "agents").await;

    assert_eq!(without_times(here.recv().await.unwrap()), without_times(frame(&mut there).await));
    views.change(|views| views.agents.clear());
    assert_eq!(without_times(here.recv().await.unwrap()), without_times(frame(&mut there).await));
}

#[tokio::test]
async fn hidden_rows_are_deferred_over_http_and_in_process() {
    let (_site, views, control, endpoint) = published().await;
    views.change(|views| views.agents = (0..9).map(|i| agent(&format!("agent-{i}"))).collect());
    let local = Local::new(control, Handle::current());
    let (sender, mut here) = mpsc::channel(8);
    let watching = local
        .subscribe(1, "agents", json!({}), move |frame| sender.try_send(frame).is_ok())
        .unwrap();
    let mut there = socket(&endpoint, "agents").await;
    assert_eq!(without_times(here.recv().await.unwrap()), without_times(frame(&mut there).await));

    watching.viewport().set_visible(Some(vec!["agent-4".to_owned()]));
    send_json(&mut there, &json!({ "see": { "id": 1, "rows": ["agent-4"] } })).await;
    // A response proves that the earlier messages were read.
    send_json(&mut there, &json!({ "subscribe": { "id": 2, "topic": "weather" } })).await;
    frame(&mut there).await;
    views.change(|views| views.agents.iter_mut().for_each(|agent| agent.restarts += 1));

    for reported in [here.recv().await.unwrap(), frame(&mut there).await] {
        let Frame::Patch(FrameRows { rows, .. }) = reported else { panic!("{reported:?}") };
        assert!(rows.len() < 9 && rows.iter().any(|row| row["id"] == "agent-4"), "{rows:?}");
    }
}

#[tokio::test]
async fn dropped_watch_ends_its_subscription() {
    let (_site, control) = alone().await;
    let local = Local::new(control, Handle::current());
    let (sender, mut frames) = mpsc::channel(8);
    let watching =
        local.subscribe(1, "agents", json!({}), move |frame| sender.try_send(frame).is_ok());
    assert!(frames.recv().await.is_some());

    drop(watching);

    assert_eq!(frames.recv().await, None);
}

#[tokio::test]
async fn request_without_the_token_of_this_launch_is_refused() {
    let (_site, control, endpoint) = opened().await;
    let host = endpoint.address().to_string();
    let other = Token::new([0xac; 32]).reveal();

    for header in [
        String::new(),
        "Authorization: Bearer \r\n".to_owned(),
        format!("Authorization: Bearer {other}\r\n"),
        format!("Authorization: Basic {}\r\n", Token::new(TOKEN).reveal()),
    ] {
        let head = format!("POST /api/command/node.stop HTTP/1.1\r\nHost: {host}\r\n{header}");
        let (status, body) = exchange(&endpoint, &head, "{}").await;

        assert_eq!(status, 401, "{header}");
        assert_eq!(parsed(&body)["code"], "unauthorized");
    }
    assert!(timeout(Duration::from_millis(1), control.stop_requested()).await.is_err());
}

#[tokio::test]
async fn worker_exchanges_no_files() {
    let site = Site::new();
    let host = site.start("otter").await;
    let worker = site.start("heron").await;
    join(&worker, &host, "worker").await;
    let endpoint = open(&worker).await;
    let token = Token::new(TOKEN).reveal();

    for request in ["POST /api/content/tree".to_owned(), format!("GET /api/content/tree/{token}")] {
        let head = format!(
            "{request} HTTP/1.1\r\nHost: {}\r\nAuthorization: Bearer {token}\r\n",
            endpoint.address()
        );

        assert_eq!(exchange(&endpoint, &head, "").await.0, 403, "{request}");
    }
}

#[tokio::test]
async fn prometheus_metrics_require_the_token() {
    let (_site, _, endpoint) = opened().await;
    let host = endpoint.address();
    let token = Token::new(TOKEN).reveal();
    let head = format!("GET /metrics HTTP/1.1\r\nHost: {host}\r\n");

    let (refused, _) = exchange(&endpoint, &head, "").await;
    let shown = format!("{head}Authorization: Bearer {token}\r\n");
    let (status, answer) = exchange(&endpoint, &shown, "").await;

    assert_eq!((refused, status), (401, 200), "{answer}");
    assert!(answer.contains("content-type: text/plain; version=0.0.4; charset=utf-8"), "{answer}");
    assert!(answer.contains("\ncovey_build_info{"), "{answer}");
}

#[tokio::test]
async fn foreign_host_or_origin_is_refused_even_with_the_token() {
    let (_site, _, endpoint) = opened().await;
    let ours = endpoint.address().to_string();
    let port = endpoint.address().port();
    let token = Token::new(TOKEN).reveal();

    for (host, origin, expected) in [
        (ours.clone(), None, 200),
        (format!("localhost:{port}"), Some(format!("http://localhost:{port}")), 200),
        (ours.clone(), Some(format!("http://{ours}")), 200),
        (format!("evil.example:{port}"), None, 403),
        ("127.0.0.1:8080".to_owned(), Some("http://127.0.0.1:8080".to_owned()), 200),
        (format!("LOCALHOST:{port}"), Some(format!("http://localhost:{port}")), 200),
        ("[::1]:8080".to_owned(), None, 200),
        ("127.0.0.1".to_owned(), None, 200),
        ("127.0.0.1.evil.example:8080".to_owned(), None, 403),
        ("localhost:evil.example".to_owned(), None, 403),
        (ours.clone(), Some("http://evil.example".to_owned()), 403),
        (ours.clone(), Some("null".to_owned()), 403),
        (ours.clone(), Some(format!("https://{ours}")), 403),
        (ours.clone(), Some(format!("http://localhost:{port}")), 403),
    ] {
        let origin = origin.map_or_else(String::new, |origin| format!("Origin: {origin}\r\n"));
        let head = format!(
            "POST /api/command/status.get HTTP/1.1\r\nHost: {host}\r\n{origin}\
             Authorization: Bearer {token}\r\n"
        );
        let (status, _) = exchange(&endpoint, &head, "{}").await;

        assert_eq!(status, expected, "{host} {origin}");
    }
}

#[tokio::test]
async fn page_of_another_site_reaches_no_agent() {
    let (_site, _, endpoint) = opened().await;
    let head = "GET / HTTP/1.1\r\nHost: photos.localhost\r\n";

    // There is no such agent.
    let (without, _) = exchange(&endpoint, head, "").await;
    let (status, answer) =
        exchange(&endpoint, &format!("{head}Origin: http://evil.example\r\n"), "").await;

    assert_eq!((without, status), (404, 403), "{answer}");
}

#[tokio::test]
async fn page_of_an_agent_reaches_no_command_even_with_the_token() {
    let (_site, _, endpoint) = opened().await;
    let page = format!("photos.localhost:{}", endpoint.address().port());
    let token = Token::new(TOKEN).reveal();

    // The address of the page leads to its agent, which does not exist here.
    for (host, expected) in [(page.clone(), 404), (endpoint.address().to_string(), 403)] {
        let head = format!(
            "POST /api/command/status.get HTTP/1.1\r\nHost: {host}\r\nOrigin: http://{page}\r\n\
             Authorization: Bearer {token}\r\n"
        );
        let (status, answer) = exchange(&endpoint, &head, "{}").await;

        assert_eq!(status, expected, "{answer}");
        assert!(!answer.to_lowercase().contains("access-control-"), "{answer}");
    }
}

#[tokio::test]
async fn socket_without_the_token_is_refused() {
    let (_site, _, endpoint) = opened().await;
    let other = Token::new([0; 32]).reveal();

    for protocols in [format!("covey, {other}"), "covey".to_owned(), other.clone()] {
        let mut request =
            format!("ws://{}/api/subscribe", endpoint.address()).into_client_request().unwrap();
        request.headers_mut().insert("sec-websocket-protocol", protocols.parse().unwrap());

        let opened = tokio_tungstenite::connect_async(request).await;

        assert!(opened.unwrap_err().to_string().contains("401"), "{protocols}");
    }
}

#[tokio::test]
async fn body_over_the_limit_is_refused() {
    let (_site, _, endpoint) = opened().await;
    let body = json!({ "name": "x".repeat(3 << 20) });

    let (status, refusal) = post(&endpoint, "agent.stop", &body).await;

    assert_eq!(status, 413);
    assert_eq!(refusal["code"], "request_too_large");
}

#[tokio::test]
async fn panel_is_served_with_a_same_origin_content_policy() {
    let (_site, _, endpoint) = opened().await;
    let head = format!("GET / HTTP/1.1\r\nHost: {}\r\n", endpoint.address());

    let (status, page) = exchange(&endpoint, &head, "").await;

    assert_eq!(status, 200);
    assert!(page.to_lowercase().contains("content-security-policy: default-src 'self'"), "{page}");
    assert!(page.contains("<html"), "{page}");
}

#[tokio::test]
async fn panel_opens_by_a_forwarded_port_and_guides_other_host_names() {
    let (_site, _, endpoint) = opened().await;

    let (status, page) =
        exchange(&endpoint, "GET / HTTP/1.1\r\nHost: localhost:8080\r\n", "").await;
    assert_eq!(status, 200);
    assert!(page.contains("connect-src 'self' ws://localhost:8080;"), "{page}");

    let (status, page) = exchange(&endpoint, "GET / HTTP/1.1\r\nHost: shelf.lan\r\n", "").await;
    assert_eq!(status, 403);
    assert!(page.contains(&format!("at {}\n", endpoint.url())), "{page}");
}

#[tokio::test]
async fn endpoint_proves_the_token_without_revealing_it() {
    let (_site, _, endpoint) = opened().await;
    let token = Token::new(TOKEN);
    let nonce = [7; 32];
    let port = endpoint.address().port();
    let path = covey_types::ids::hex(&nonce);
    let head = format!("GET /api/proof/{path} HTTP/1.1\r\nHost: {}\r\n", endpoint.address());

    let (status, answer) = exchange(&endpoint, &head, "").await;

    assert_eq!((status, answer.ends_with(&token.proof(&nonce, port))), (200, true), "{answer}");
    assert!(!answer.contains(&token.reveal()), "{answer}");
    assert_ne!(token.proof(&nonce, port), Token::new([0; 32]).proof(&nonce, port));
}

#[tokio::test]
async fn address_without_the_token_opens_the_panel_once() {
    let (_site, _, endpoint) = opened().await;
    let host = endpoint.address();
    let token = Token::new(TOKEN).reveal();
    let open = format!("GET /login/7f HTTP/1.1\r\nHost: {host}\r\n");
    let add = format!("POST /api/login/7f HTTP/1.1\r\nHost: {host}\r\n");

    assert_eq!(exchange(&endpoint, &add, "").await.0, 401);
    assert_eq!(exchange(&endpoint, &open, "").await.0, 410);
    let add = format!("{add}Authorization: Bearer {token}\r\n");
    assert_eq!(exchange(&endpoint, &add, "").await.0, 200);

    let (status, answer) = exchange(&endpoint, &open, "").await;

    assert_eq!(status, 303);
    assert!(answer.to_lowercase().contains(&format!("location: /#token={token}\r\n")), "{answer}");
    assert_eq!(exchange(&endpoint, &open, "").await.0, 410);
}

/// Browsers resolve `NAME.localhost` to both addresses.
#[tokio::test]
async fn no_other_program_gets_the_port_at_the_other_address_of_loopback() {
    let (_site, _, endpoint) = opened().await;

    let other = TcpListener::bind((Ipv6Addr::LOCALHOST, endpoint.address().port())).await;

    assert!(other.is_err());
}

#[tokio::test]
async fn subscription_ends_on_request_and_errors_are_frames() {
    let (_site, views, _, endpoint) = published().await;
    let mut socket = socket(&endpoint, "agents").await;
    frame(&mut socket).await;

    send_json(&mut socket, &json!({ "unsubscribe": 1 })).await;
    send_json(&mut socket, &json!({ "subscribe": { "id": 2, "topic": "weather" } })).await;

    let Frame::Error { id: 2, error } = frame(&mut socket).await else { panic!("no error") };
    assert!(error.to_string().contains("weather"), "{error}");
    views.change(|views| views.agents.clear());
    assert!(timeout(Duration::from_millis(200), socket.next()).await.is_err());
}

#[tokio::test]
async fn topics_that_change_together_share_one_message() {
    let (_site, views, _, endpoint) = published().await;
    let mut socket = socket(&endpoint, "agents").await;
    frame(&mut socket).await;
    send_json(&mut socket, &json!({ "subscribe": { "id": 2, "topic": "nodes" } })).await;
    frame(&mut socket).await;
    // Afterwards either endpoint may send the next change at once.
    sleep(Subscription::FRAME_INTERVAL).await;

    views.change(|views| {
        views.agents.clear();
        views.nodes.clear();
    });

    assert_eq!(frames(&mut socket).await.len(), 2);
}

#[tokio::test]
async fn closed_endpoint_ends_its_sockets() {
    let (_site, _, endpoint) = opened().await;
    let mut socket = socket(&endpoint, "status").await;
    frame(&mut socket).await;

    timeout(Duration::from_secs(1), endpoint.close()).await.unwrap();

    assert!(matches!(socket.next().await, None | Some(Ok(Message::Close(_)) | Err(_))));
}

#[tokio::test]
async fn endpoint_listens_on_loopback_only() {
    let address = "0.0.0.0:0".parse().unwrap();
    let (_site, control) = alone().await;

    let refused = HttpEndpoint::open(control, address, Token::new(TOKEN)).await;

    assert!(refused.is_err());
}

#[tokio::test]
async fn panel_keeps_its_port_and_token_over_a_restart() {
    let one = tempfile::tempdir().unwrap();
    let other = tempfile::tempdir().unwrap();
    // A port that no other test tries first.
    let (_site, control, free) = opened().await;
    PersistedEndpoint::new(free.address().port(), Token::new(TOKEN)).write(one.path()).unwrap();
    free.close().await;
    let open = async |data: &tempfile::TempDir| {
        HttpEndpoint::open_in(control.clone(), local_address(), data.path()).await.unwrap()
    };
    let (endpoint, posted) = open(&one).await;
    let before = posted.endpoint().panel();
    let (_neighbour, beside) = open(&other).await;
    assert_ne!(beside.endpoint().url, posted.endpoint().url);
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        let kept = std::fs::metadata(one.path().join("panel.json")).unwrap();
        assert_eq!(kept.permissions().mode() & 0o777, 0o600);
    }
    endpoint.close().await;
    drop(posted);

    let (endpoint, posted) = open(&one).await;

    assert_eq!(posted.endpoint().panel(), before);
    // A second node on a copy of the folder finds the port taken.
    std::fs::copy(one.path().join("panel.json"), other.path().join("panel.json")).unwrap();
    let (copy, _) = open(&other).await;
    assert_ne!(copy.address(), endpoint.address());
}

#[tokio::test]
async fn stop_request_is_answered_and_signalled() {
    let (_site, control, endpoint) = opened().await;

    let (status, _) = post(&endpoint, "node.stop", &json!({})).await;

    assert_eq!(status, 200);
    timeout(Duration::from_secs(1), control.stop_requested()).await.unwrap();
}

type Socket = WebSocketStream<MaybeTlsStream<TcpStream>>;

fn local_address() -> std::net::SocketAddr {
    "127.0.0.1:0".parse().unwrap()
}

pub(super) async fn open(control: &Control) -> HttpEndpoint {
    HttpEndpoint::open(control.clone(), local_address(), Token::new(TOKEN)).await.unwrap()
}

/// Starts a lone node with its HTTP endpoint.
async fn opened() -> (Site, Control, HttpEndpoint) {
    let (site, control) = alone().await;
    let endpoint = open(&control).await;
    (site, control, endpoint)
}

/// Starts a node whose subscribers see the views that the test publishes.
async fn published() -> (Site, Published, Control, HttpEndpoint) {
    let (site, control) = alone().await;
    let views = Published::new();
    let control = views.control(&control.node);
    let endpoint = open(&control).await;
    (site, views, control, endpoint)
}

/// Returns the frame with its time reset to zero.
fn without_times(mut frame: Frame) -> Frame {
    if let Frame::Snapshot(rows) | Frame::Patch(rows) = &mut frame {
        rows.at = Wall(0);
    }
    frame
}

pub(super) async fn post(
    endpoint: &HttpEndpoint,
    command: &str,
    arguments: &Value,
) -> (u16, Value) {
    let head = format!(
        "POST /api/command/{command} HTTP/1.1\r\nHost: {}\r\nAuthorization: Bearer {}\r\n",
        endpoint.address(),
        Token::new(TOKEN).reveal()
    );
    let (status, answer) = exchange(endpoint, &head, &arguments.to_string()).await;
    (status, parsed(&answer))
}

/// Sends a raw request, and returns the status and the whole response.
async fn exchange(endpoint: &HttpEndpoint, head: &str, body: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(endpoint.address()).await.unwrap();
    let request =
        format!("{head}Content-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len());
    // The server may respond and close before it has read the whole request.
    drop(stream.write_all(request.as_bytes()).await);
    let mut answer = Vec::new();
    drop(stream.read_to_end(&mut answer).await);
    let answer = String::from_utf8_lossy(&answer).into_owned();
    let status = answer.split(' ').nth(1).unwrap_or("0").parse().unwrap();
    (status, answer)
}

fn parsed(answer: &str) -> Value {
    let body = answer.split_once("\r\n\r\n").unwrap().1;
    serde_json::from_str(body).unwrap()
}

async fn socket(endpoint: &HttpEndpoint, topic: &str) -> Socket {
    let mut request =
        format!("ws://{}/api/subscribe", endpoint.address()).into_client_request().unwrap();
    let protocols = format!("covey, {}", Token::new(TOKEN).reveal());
    request.headers_mut().insert("sec-websocket-protocol", protocols.parse().unwrap());
    let (mut socket, _) = tokio_tungstenite::connect_async(request).await.unwrap();
    send_json(&mut socket, &json!({ "subscribe": { "id": 1, "topic": topic, "params": {} } }))
        .await;
    socket
}

async fn send_json(socket: &mut Socket, message: &Value) {
    socket.send(Message::text(message.to_string())).await.unwrap();
}

async fn frames(socket: &mut Socket) -> Vec<Frame> {
    let next = timeout(Duration::from_secs(5), socket.next()).await;
    let message = next.unwrap().unwrap().unwrap();
    serde_json::from_str(message.to_text().unwrap()).unwrap()
}

/// The only frame of the next message.
async fn frame(socket: &mut Socket) -> Frame {
    let [frame] = <[Frame; 1]>::try_from(frames(socket).await).unwrap();
    frame
}
