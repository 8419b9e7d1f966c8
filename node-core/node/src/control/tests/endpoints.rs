//! The endpoint of the app and the HTTP endpoint, with real sockets on loopback.

use std::{net::Ipv6Addr, time::Duration};

use covey_api::pipe::{Report, Request};
use covey_os::task::Task;
use covey_types::{Wall, certificate::Role};
use futures::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::mpsc,
    time::{sleep, timeout},
};
use tokio_tungstenite::{
    MaybeTlsStream, WebSocketStream,
    tungstenite::{Message, client::IntoClientRequest as _},
};

use super::{
    Site, TOKEN, eventually, exchange, join, lone_node, open, parse_body, post,
    views::{FakeViews, agent},
};
use crate::{
    control::{
        COMMANDS, ConfirmationLevel, Control, Frame, FrameRows, Subscription, Token,
        endpoint::{Endpoint, PersistedEndpoint},
        to_json,
    },
    endpoints::{
        http::{HttpEndpoint, PanelFile, install_panel},
        pipe::PipeEndpoint,
    },
};

/// The app's end of a [`PipeEndpoint`].
struct App {
    requests: mpsc::Sender<Request>,
    reports: mpsc::Receiver<Report>,
    _server: Task,
}

impl App {
    fn new(control: &Control) -> Self {
        let (requests, request_receiver) = mpsc::channel(8);
        let (report_sender, reports) = mpsc::channel(8);
        let mut endpoint = PipeEndpoint::on_channels(request_receiver, report_sender);
        let control = control.clone();
        let server = Task::spawn(async move { endpoint.serve(&control).await });
        Self { requests, reports, _server: server }
    }

    async fn send(&self, request: Request) {
        self.requests.send(request).await.unwrap();
    }

    async fn call(&mut self, command: &str, arguments: Value) -> Result<Value, Value> {
        self.send(Request::Call { id: 0, command: command.to_owned(), arguments })
            .await;
        let Some(Report::Reply { result, .. }) = self.reports.recv().await else {
            panic!("the next report is no reply")
        };
        result.map(|reply| to_json(&reply)).map_err(|error| to_json(&error))
    }

    async fn subscribe(&self, id: u64, topic: &str) {
        self.send(Request::Subscribe { id, topic: topic.to_owned(), params: json!({}) })
            .await;
    }

    async fn next_frame(&mut self) -> Frame {
        let Some(Report::Frame { frame, .. }) = self.reports.recv().await else {
            panic!("the next report is no frame")
        };
        serde_json::from_str(frame.get()).unwrap()
    }
}

/// Read-only commands without arguments succeed. All others are refused because of their arguments.
#[tokio::test]
async fn every_command_responds_alike_over_http_and_pipes() {
    let (_site, control, endpoint) = node_with_endpoint().await;
    let mut successes = 0;
    for entry in COMMANDS {
        // The doctor's response contains the age of its checks, which differs between calls.
        let is_read = (entry.role, entry.tier) == (Role::Observer, ConfirmationLevel::Read)
            && entry.name != "doctor.run";
        let arguments = if is_read { json!({}) } else { json!({ "no_such": 1 }) };
        // These reports contain times that are computed from the time of the call.
        let is_timed = matches!(entry.name, "agent.availability" | "agent.calls");
        let comparable = |mut reply: Value| if is_timed { reply["agents"].take() } else { reply };
        let call_locally = async || {
            let response = App::new(&control).call(entry.name, arguments.clone()).await;
            response.map_or_else(|error| (false, error), |reply| (true, comparable(reply)))
        };

        // The HTTP call runs between two local calls. If their responses are equal, the state did
        // not change in between.
        let (expected, response) = eventually(&control, async || {
            let before = call_locally().await;
            let (status, http_reply) = post(&endpoint, entry.name, &arguments).await;
            let response = (status == 200, comparable(http_reply));
            (before == call_locally().await).then_some((before, response))
        })
        .await;

        assert_eq!(response, expected, "{}", entry.name);
        successes += u32::from(response.0);
    }
    assert!(successes > 30, "{successes} commands succeeded");
}

#[tokio::test]
async fn errors_are_alike_over_http_and_pipes() {
    let (_site, control, endpoint) = node_with_endpoint().await;
    let mut app = App::new(&control);

    let local_result = app.call("agent.stop", json!({ "nmae": "x" })).await;
    let (status, http_error) = post(&endpoint, "agent.stop", &json!({ "nmae": "x" })).await;

    assert_eq!(status, 400);
    assert_eq!(local_result.unwrap_err(), http_error);
}

#[tokio::test]
async fn frames_are_alike_over_http_and_pipes() {
    let (_site, views, control, endpoint) = node_with_fake_views().await;
    let mut app = App::new(&control);

    app.subscribe(1, "agents").await;
    let mut http_socket = subscribe_socket(&endpoint, "agents").await;

    assert_eq!(
        without_times(app.next_frame().await),
        without_times(next_frame(&mut http_socket).await)
    );
    views.change(|views| views.agents.clear());
    assert_eq!(
        without_times(app.next_frame().await),
        without_times(next_frame(&mut http_socket).await)
    );
}

#[tokio::test]
async fn hidden_rows_are_deferred_over_http_and_pipes() {
    let (_site, views, control, endpoint) = node_with_fake_views().await;
    views.change(|views| views.agents = (0..9).map(|i| agent(&format!("agent-{i}"))).collect());
    let mut app = App::new(&control);
    app.subscribe(1, "agents").await;
    let mut http_socket = subscribe_socket(&endpoint, "agents").await;
    assert_eq!(
        without_times(app.next_frame().await),
        without_times(next_frame(&mut http_socket).await)
    );

    app.send(Request::See { id: 1, rows: Some(vec!["agent-4".to_owned()]) })
        .await;
    send_json(&mut http_socket, &json!({ "see": { "id": 1, "rows": ["agent-4"] } })).await;
    // The error frame for the unknown topic proves that the server has read the earlier messages.
    send_json(&mut http_socket, &json!({ "subscribe": { "id": 2, "topic": "weather" } })).await;
    next_frame(&mut http_socket).await;
    app.subscribe(2, "weather").await;
    app.next_frame().await;
    views.change(|views| views.agents.iter_mut().for_each(|agent| agent.restarts += 1));

    for patch in [app.next_frame().await, next_frame(&mut http_socket).await] {
        let Frame::Patch(FrameRows { rows, .. }) = patch else {
            panic!("{patch:?}")
        };
        assert!(rows.len() < 9 && rows.iter().any(|row| row["id"] == "agent-4"), "{rows:?}");
    }
}

#[tokio::test]
async fn ended_subscription_of_the_app_gets_no_frames() {
    let (_site, views, control, _endpoint) = node_with_fake_views().await;
    let mut app = App::new(&control);
    app.subscribe(1, "agents").await;
    app.next_frame().await;

    app.send(Request::Unsubscribe { id: 1 }).await;
    app.subscribe(2, "agents").await;
    app.next_frame().await;
    views.change(|views| views.agents.clear());

    assert!(matches!(app.next_frame().await, Frame::Patch(FrameRows { id: 2, .. })));
    app.call("status.get", json!({})).await.unwrap();
}

#[tokio::test]
async fn request_without_the_token_of_this_launch_is_refused() {
    let (_site, control, endpoint) = node_with_endpoint().await;
    let host = endpoint.address().to_string();
    let wrong_token = Token::new([0xac; 32]).reveal();

    for header in [
        String::new(),
        "Authorization: Bearer \r\n".to_owned(),
        format!("Authorization: Bearer {wrong_token}\r\n"),
        format!("Authorization: Basic {}\r\n", Token::new(TOKEN).reveal()),
    ] {
        let head = format!("POST /api/command/node.stop HTTP/1.1\r\nHost: {host}\r\n{header}");
        let (status, body) = exchange(&endpoint, &head, "{}").await;

        assert_eq!(status, 401, "{header}");
        assert_eq!(parse_body(&body)["code"], "unauthorized");
    }
    assert!(
        timeout(Duration::from_millis(1), control.stop_requested())
            .await
            .is_err()
    );
}

#[tokio::test]
async fn worker_cannot_upload_or_download_files() {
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
    let (_site, _, endpoint) = node_with_endpoint().await;
    let host = endpoint.address();
    let token = Token::new(TOKEN).reveal();
    let head = format!("GET /metrics HTTP/1.1\r\nHost: {host}\r\n");

    let (anonymous_status, _) = exchange(&endpoint, &head, "").await;
    let head_with_token = format!("{head}Authorization: Bearer {token}\r\n");
    let (status, response) = exchange(&endpoint, &head_with_token, "").await;

    assert_eq!((anonymous_status, status), (401, 200), "{response}");
    assert!(
        response.contains("content-type: text/plain; version=0.0.4; charset=utf-8"),
        "{response}"
    );
    assert!(response.contains("\ncovey_build_info{"), "{response}");
}

#[tokio::test]
async fn token_for_metrics_reads_only_the_documented_metrics() {
    let (_site, control, endpoint) = node_with_endpoint().await;
    control.node.primitives().wait_for_group().await.unwrap();
    let reply = control.call("metrics.token", json!({})).await.unwrap();
    let token = reply["token"].as_str().unwrap();
    let host = endpoint.address();
    let head = |line: &str| {
        format!("{line} HTTP/1.1\r\nHost: {host}\r\nAuthorization: Bearer {token}\r\n")
    };

    let (status, page) = exchange(&endpoint, &head("GET /metrics"), "").await;

    assert!(status == 200 && page.contains("\ncovey_raft_term{node="), "{page}");
    let guide = include_str!("../../../../../docs/reference/metrics.md");
    for name in page
        .lines()
        .filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next())
    {
        assert!(guide.contains(&format!("`{name}`")), "{name}");
    }
    for line in ["POST /api/command/status.get", "POST /api/login/x", "GET /api/content/tree/x"] {
        assert_eq!(exchange(&endpoint, &head(line), "").await.0, 401, "{line}");
    }
}

#[tokio::test]
async fn foreign_host_or_origin_is_refused_even_with_the_token() {
    let (_site, _, endpoint) = node_with_endpoint().await;
    let own_host = endpoint.address().to_string();
    let port = endpoint.address().port();
    let token = Token::new(TOKEN).reveal();

    for (host, origin, expected) in [
        (own_host.clone(), None, 200),
        (format!("localhost:{port}"), Some(format!("http://localhost:{port}")), 200),
        (own_host.clone(), Some(format!("http://{own_host}")), 200),
        (format!("evil.example:{port}"), None, 403),
        ("127.0.0.1:8080".to_owned(), Some("http://127.0.0.1:8080".to_owned()), 200),
        (format!("LOCALHOST:{port}"), Some(format!("http://localhost:{port}")), 200),
        ("[::1]:8080".to_owned(), None, 200),
        ("127.0.0.1".to_owned(), None, 200),
        ("127.0.0.1.evil.example:8080".to_owned(), None, 403),
        ("localhost:evil.example".to_owned(), None, 403),
        (own_host.clone(), Some("http://evil.example".to_owned()), 403),
        (own_host.clone(), Some("null".to_owned()), 403),
        (own_host.clone(), Some(format!("https://{own_host}")), 403),
        (own_host.clone(), Some(format!("http://localhost:{port}")), 403),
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
    let (_site, _, endpoint) = node_with_endpoint().await;
    let head = "GET / HTTP/1.1\r\nHost: photos.localhost\r\n";

    // The agent does not exist, so a request that passes the origin check gets 404.
    let (status_without_origin, _) = exchange(&endpoint, head, "").await;
    let (status, response) =
        exchange(&endpoint, &format!("{head}Origin: http://evil.example\r\n"), "").await;

    assert_eq!((status_without_origin, status), (404, 403), "{response}");
}

#[tokio::test]
async fn page_of_an_agent_reaches_no_command_even_with_the_token() {
    let (_site, _, endpoint) = node_with_endpoint().await;
    let page = format!("photos.localhost:{}", endpoint.address().port());
    let token = Token::new(TOKEN).reveal();

    // The address of the page leads to its agent, which does not exist here.
    for (host, expected) in [(page.clone(), 404), (endpoint.address().to_string(), 403)] {
        let head = format!(
            "POST /api/command/status.get HTTP/1.1\r\nHost: {host}\r\nOrigin: http://{page}\r\n\
             Authorization: Bearer {token}\r\n"
        );
        let (status, response) = exchange(&endpoint, &head, "{}").await;

        assert_eq!(status, expected, "{response}");
        assert!(!response.to_lowercase().contains("access-control-"), "{response}");
    }
}

#[tokio::test]
async fn socket_without_the_token_is_refused() {
    let (_site, _, endpoint) = node_with_endpoint().await;
    let wrong_token = Token::new([0; 32]).reveal();

    for protocols in [format!("covey, {wrong_token}"), "covey".to_owned(), wrong_token.clone()] {
        let mut request = format!("ws://{}/api/subscribe", endpoint.address())
            .into_client_request()
            .unwrap();
        request
            .headers_mut()
            .insert("sec-websocket-protocol", protocols.parse().unwrap());

        let result = tokio_tungstenite::connect_async(request).await;

        assert!(result.unwrap_err().to_string().contains("401"), "{protocols}");
    }
}

#[tokio::test]
async fn body_over_the_limit_is_refused() {
    let (_site, _, endpoint) = node_with_endpoint().await;
    let body = json!({ "name": "x".repeat(3 << 20) });

    let (status, refusal) = post(&endpoint, "agent.stop", &body).await;

    assert_eq!(status, 413);
    assert_eq!(refusal["code"], "request_too_large");
}

#[tokio::test]
async fn panel_is_served_with_a_same_origin_content_policy() {
    install_one_page_panel();
    let (_site, _, endpoint) = node_with_endpoint().await;
    let head = format!("GET / HTTP/1.1\r\nHost: {}\r\n", endpoint.address());

    let (status, page) = exchange(&endpoint, &head, "").await;

    assert_eq!(status, 200);
    assert!(
        page.to_lowercase()
            .contains("content-security-policy: default-src 'self'"),
        "{page}"
    );
    assert!(page.contains("<html"), "{page}");
}

#[tokio::test]
async fn panel_accepts_a_forwarded_port_and_shows_other_hosts_its_url() {
    install_one_page_panel();
    let (_site, _, endpoint) = node_with_endpoint().await;

    let (status, page) =
        exchange(&endpoint, "GET / HTTP/1.1\r\nHost: localhost:8080\r\n", "").await;
    assert_eq!(status, 200);
    assert!(
        page.contains("connect-src 'self' ws://localhost:8080 wss://localhost:8080;"),
        "{page}"
    );

    let (status, page) = exchange(&endpoint, "GET / HTTP/1.1\r\nHost: shelf.lan\r\n", "").await;
    assert_eq!(status, 403);
    assert!(page.contains(&format!("at {}\n", endpoint.url())), "{page}");
}

#[tokio::test]
async fn endpoint_proves_the_token_without_revealing_it() {
    let (_site, _, endpoint) = node_with_endpoint().await;
    let token = Token::new(TOKEN);
    let nonce = [7; 32];
    let port = endpoint.address().port();
    let path = covey_types::ids::hex(&nonce);
    let head = format!("GET /api/proof/{path} HTTP/1.1\r\nHost: {}\r\n", endpoint.address());

    let (status, response) = exchange(&endpoint, &head, "").await;

    assert_eq!((status, response.ends_with(&token.proof(&nonce, port))), (200, true), "{response}");
    assert!(!response.contains(&token.reveal()), "{response}");
    assert_ne!(token.proof(&nonce, port), Token::new([0; 32]).proof(&nonce, port));
}

#[tokio::test]
async fn login_link_opens_the_panel_only_once() {
    let (_site, _, endpoint) = node_with_endpoint().await;
    let host = endpoint.address();
    let token = Token::new(TOKEN).reveal();
    let use_link = format!("GET /login/7f HTTP/1.1\r\nHost: {host}\r\n");
    let create_link = format!("POST /api/login/7f HTTP/1.1\r\nHost: {host}\r\n");

    assert_eq!(exchange(&endpoint, &create_link, "").await.0, 401);
    assert_eq!(exchange(&endpoint, &use_link, "").await.0, 410);
    let create_link = format!("{create_link}Authorization: Bearer {token}\r\n");
    assert_eq!(exchange(&endpoint, &create_link, "").await.0, 200);
    // Only `root`, as which the whole check runs, can give a socket to another user.
    #[cfg(target_os = "linux")]
    if rustix::process::geteuid().is_root() {
        let mut stream = TcpStream::connect(host).await.unwrap();
        std::os::unix::fs::fchown(&stream, Some(65_534), None).unwrap();
        stream
            .write_all(format!("{use_link}Connection: close\r\n\r\n").as_bytes())
            .await
            .unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).await.unwrap();
        assert!(response.starts_with("HTTP/1.1 403"), "{response}");
    }

    let (status, response) = exchange(&endpoint, &use_link, "").await;

    assert_eq!(status, 303);
    assert!(
        response
            .to_lowercase()
            .contains(&format!("location: /#token={token}\r\n")),
        "{response}"
    );
    assert_eq!(exchange(&endpoint, &use_link, "").await.0, 410);
}

/// Browsers resolve `NAME.localhost` to both `127.0.0.1` and `::1`, so no other program may get the
/// port on either address.
#[tokio::test]
async fn endpoint_also_occupies_its_port_on_ipv6_loopback() {
    let (_site, _, endpoint) = node_with_endpoint().await;

    let bind_result = TcpListener::bind((Ipv6Addr::LOCALHOST, endpoint.address().port())).await;

    assert!(bind_result.is_err());
}

#[tokio::test]
async fn subscription_ends_on_request_and_errors_are_frames() {
    let (_site, views, _, endpoint) = node_with_fake_views().await;
    let mut socket = subscribe_socket(&endpoint, "agents").await;
    next_frame(&mut socket).await;

    send_json(&mut socket, &json!({ "unsubscribe": 1 })).await;
    send_json(&mut socket, &json!({ "subscribe": { "id": 2, "topic": "weather" } })).await;

    let Frame::Error { id: 2, error } = next_frame(&mut socket).await else {
        panic!("no error")
    };
    assert!(error.to_string().contains("weather"), "{error}");
    views.change(|views| views.agents.clear());
    assert!(timeout(Duration::from_millis(200), socket.next()).await.is_err());
}

#[tokio::test]
async fn topics_that_change_together_share_one_message() {
    let (_site, views, _, endpoint) = node_with_fake_views().await;
    let mut socket = subscribe_socket(&endpoint, "agents").await;
    next_frame(&mut socket).await;
    send_json(&mut socket, &json!({ "subscribe": { "id": 2, "topic": "nodes" } })).await;
    next_frame(&mut socket).await;
    // Waits out the frame interval, so that both subscriptions may send the next change at once.
    sleep(Subscription::FRAME_INTERVAL).await;

    views.change(|views| {
        views.agents.clear();
        views.nodes.clear();
    });

    assert_eq!(next_frames(&mut socket).await.len(), 2);
}

#[tokio::test]
async fn closed_endpoint_ends_its_sockets() {
    let (_site, _, endpoint) = node_with_endpoint().await;
    let mut socket = subscribe_socket(&endpoint, "status").await;
    next_frame(&mut socket).await;

    timeout(Duration::from_secs(1), endpoint.close()).await.unwrap();

    assert!(matches!(socket.next().await, None | Some(Ok(Message::Close(_)) | Err(_))));
}

#[tokio::test]
async fn endpoint_listens_on_loopback_only() {
    let address = "0.0.0.0:0".parse().unwrap();
    let (_site, control) = lone_node().await;

    let result = HttpEndpoint::open(control, address, Token::new(TOKEN)).await;

    assert!(result.is_err());
}

#[tokio::test]
async fn panel_keeps_its_port_and_token_over_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let other_folder = tempfile::tempdir().unwrap();
    // Stores a free port, so that this test does not compete with others for the default port.
    let (_site, control, probe) = node_with_endpoint().await;
    PersistedEndpoint::new(probe.address().port(), Token::new(TOKEN))
        .write(folder.path())
        .unwrap();
    probe.close().await;
    let open = async |data: &tempfile::TempDir| {
        HttpEndpoint::open_in(control.clone(), local_address(), data.path())
            .await
            .unwrap()
    };
    let (endpoint, record) = open(&folder).await;
    let first_url = record.endpoint().panel();
    let (_neighbour, neighbour_record) = open(&other_folder).await;
    assert_ne!(neighbour_record.endpoint().url, record.endpoint().url);
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        let metadata = std::fs::metadata(folder.path().join("panel.json")).unwrap();
        assert_eq!(metadata.permissions().mode() & 0o777, 0o600);
    }
    endpoint.close().await;
    drop(record);

    let (endpoint, record) = open(&folder).await;

    assert_eq!(record.endpoint().panel(), first_url);
    // A second node on a copy of the folder finds the port taken.
    std::fs::copy(folder.path().join("panel.json"), other_folder.path().join("panel.json"))
        .unwrap();
    let (copy, _) = open(&other_folder).await;
    assert_ne!(copy.address(), endpoint.address());
}

#[tokio::test]
async fn replaced_token_ends_its_requests_sockets_and_login_codes() {
    let (_site, control, endpoint) = node_with_endpoint().await;
    let head = |line: &str| {
        let token = Token::new(TOKEN).reveal();
        format!("{line} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\n")
    };
    let mut socket = subscribe_socket(&endpoint, "status").await;
    next_frame(&mut socket).await;
    assert_eq!(exchange(&endpoint, &head("POST /api/login/code"), "").await.0, 200);
    let question = json!({ "question": "Go on?" });
    let replace_while_asked = async {
        let questions = async || control.call("person.questions", json!({})).await.ok();
        eventually(&control, async || questions().await.filter(|list| list[0].is_object())).await;
        post(&endpoint, "token.replace", &json!({})).await
    };

    let (pending, (status, reply)) =
        tokio::join!(post(&endpoint, "person.ask", &question), replace_while_asked);

    assert_eq!((status, pending.0), (200, 401));
    assert_eq!(reply["token"], endpoint.endpoint().token);
    assert_eq!(post(&endpoint, "status.get", &json!({})).await.0, 401);
    assert_eq!(exchange(&endpoint, &head("GET /login/code"), "").await.0, 410);
    let end_of_socket = async { while let Some(Ok(_)) = socket.next().await {} };
    timeout(super::TEST_TIMEOUT, end_of_socket).await.unwrap();
}

#[tokio::test]
async fn new_token_reaches_the_command_line_and_the_next_start() {
    let folder = tempfile::tempdir().unwrap();
    let (_site, control, probe) = node_with_endpoint().await;
    PersistedEndpoint::new(probe.address().port(), Token::new(TOKEN))
        .write(folder.path())
        .unwrap();
    probe.close().await;
    let (_endpoint, file) = HttpEndpoint::open_in(control.clone(), local_address(), folder.path())
        .await
        .unwrap();

    let reply = control.call("token.replace", json!({})).await.unwrap();

    assert_ne!(reply["token"], Token::new(TOKEN).reveal());
    assert_eq!(reply["token"], Endpoint::find(folder.path()).unwrap().unwrap().token);
    assert_eq!(reply["token"], PersistedEndpoint::read(folder.path()).unwrap().1.reveal());
    drop(file);
    assert_eq!(Endpoint::find(folder.path()).unwrap(), None);
}

#[tokio::test]
async fn stop_request_is_answered_and_signalled() {
    let (_site, control, endpoint) = node_with_endpoint().await;

    let (status, _) = post(&endpoint, "node.stop", &json!({})).await;

    assert_eq!(status, 200);
    timeout(Duration::from_secs(1), control.stop_requested())
        .await
        .unwrap();
}

type Socket = WebSocketStream<MaybeTlsStream<TcpStream>>;

fn local_address() -> std::net::SocketAddr {
    "127.0.0.1:0".parse().unwrap()
}

/// Starts a lone node with its HTTP endpoint.
async fn node_with_endpoint() -> (Site, Control, HttpEndpoint) {
    let (site, control) = lone_node().await;
    let endpoint = open(&control).await;
    (site, control, endpoint)
}

/// Starts a node whose subscribers see the views that the test publishes.
async fn node_with_fake_views() -> (Site, FakeViews, Control, HttpEndpoint) {
    let (site, control) = lone_node().await;
    let views = FakeViews::new();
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

async fn subscribe_socket(endpoint: &HttpEndpoint, topic: &str) -> Socket {
    let mut request = format!("ws://{}/api/subscribe", endpoint.address())
        .into_client_request()
        .unwrap();
    let protocols = format!("covey, {}", Token::new(TOKEN).reveal());
    request
        .headers_mut()
        .insert("sec-websocket-protocol", protocols.parse().unwrap());
    let (mut socket, _) = tokio_tungstenite::connect_async(request).await.unwrap();
    send_json(&mut socket, &json!({ "subscribe": { "id": 1, "topic": topic, "params": {} } }))
        .await;
    socket
}

async fn send_json(socket: &mut Socket, message: &Value) {
    socket.send(Message::text(message.to_string())).await.unwrap();
}

async fn next_frames(socket: &mut Socket) -> Vec<Frame> {
    let next = timeout(Duration::from_secs(5), socket.next()).await;
    let message = next.unwrap().unwrap().unwrap();
    serde_json::from_str(message.to_text().unwrap()).unwrap()
}

/// Returns the only frame of the next message.
async fn next_frame(socket: &mut Socket) -> Frame {
    let [frame] = <[Frame; 1]>::try_from(next_frames(socket).await).unwrap();
    frame
}

/// Stands in for the program `covey`, which installs the real panel.
fn install_one_page_panel() {
    let compressed = zstd::bulk::compress(b"<html></html>", 0).unwrap().leak();
    install_panel(vec![PanelFile { name: "index.html", tag: "\"1\"", compressed }].leak());
}
