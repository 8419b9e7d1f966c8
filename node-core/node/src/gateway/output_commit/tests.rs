//! Connections through the filter, to an agent whose bytes and commits the test controls.

use std::net::Ipv4Addr;

use futures::stream;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::{Bytes, Frame};
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt as _},
    net::TcpListener,
    sync::{Notify, mpsc, oneshot},
};

use super::*;

const GET: &str = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
const POST: &str = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n";
const DONE: &str = "HTTP/1.1 204 No Content\r\n\r\n";
const END_OF_HEAD: &str = "\r\n\r\n";

#[tokio::test]
async fn only_responses_to_unsafe_methods_wait() {
    let mut link = Link::open().await;

    for _ in 0..2 {
        link.exchange(GET, DONE).await;
        assert_eq!(read_until(&mut link.client, END_OF_HEAD).await, DONE);

        link.exchange(POST, DONE).await;
        link.commit().await;
        assert_eq!(read_until(&mut link.client, END_OF_HEAD).await, DONE);
    }
}

#[tokio::test]
async fn write_is_announced_before_the_agent_responds() {
    for request in [GET, POST] {
        let mut link = Link::open().await;

        link.exchange(request, "").await;

        assert_eq!(link.instance.expects_write.load(Ordering::Relaxed), request == POST);
    }
}

#[tokio::test]
async fn failed_commit_hides_the_success() {
    let mut link = Link::open().await;

    link.exchange(POST, DONE).await;
    drop(link.commits.recv().await);

    assert!(link.rest().await.starts_with("HTTP/1.1 502 "));
}

#[tokio::test]
async fn each_later_piece_and_the_end_wait_again() {
    let mut link = Link::open().await;
    link.exchange(POST, "HTTP/1.0 200 OK\r\n\r\n").await;
    link.commit().await;
    let head = read_until(&mut link.client, END_OF_HEAD).await;

    write(&mut link.agent, "saved").await;
    link.commit().await;
    read_until(&mut link.client, "saved\r\n").await;
    link.agent.shutdown().await.unwrap();
    drop(link.commits.recv().await);

    assert!(head.contains("chunked") && head.contains("close"), "{head}");
    assert_eq!(link.rest().await, "", "the last chunk is missing");
}

#[tokio::test(start_paused = true)]
async fn complete_response_needs_one_commit() {
    let (instance, mut commits) = FakeInstance::new();
    let body = Body::from_stream(stream::iter(["a", "b"].map(io::Result::Ok)));
    let commit_once = async move { commits.recv().await.unwrap().send(()).unwrap() };

    let (response, ()) = tokio::join!(hold(Response::new(body), instance), commit_once);

    assert_eq!(response.unwrap().collect().await.unwrap().to_bytes(), "ab");
}

#[tokio::test]
async fn held_response_outlasts_the_connection_of_the_agent() {
    let mut link = Link::open().await;

    link.exchange(POST, DONE).await;
    link.agent.shutdown().await.unwrap();
    link.commit().await;

    assert!(link.rest().await.starts_with("HTTP/1.1 204 "));
}

#[tokio::test]
async fn idle_connection_ends_with_its_instance() {
    let mut link = Link::open().await;
    link.exchange(GET, DONE).await;
    read_until(&mut link.client, END_OF_HEAD).await;

    link.instance.end.notify_one();

    assert_eq!(link.rest().await, "");
}

#[tokio::test]
async fn request_gains_its_client_and_loses_an_upgrade_to_http2() {
    let mut link = Link::open().await;
    let request = "GET / HTTP/1.1\r\nHOST: a:81\r\nX-Forwarded-For: b\r\nUpgrade: h2c\r\n\r\n";

    let received = link.exchange(request, DONE).await;

    assert_eq!(received, "GET / HTTP/1.1\r\nHOST: a:81\r\nX-Forwarded-For: b, 192.0.2.7\r\n\r\n");
}

#[tokio::test]
async fn websocket_passes() {
    let mut link = Link::open().await;
    let headers = "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n";
    let response = format!("HTTP/1.1 101 Switching Protocols\r\n{headers}hello");

    link.exchange(&format!("GET / HTTP/1.1\r\n{headers}"), &response)
        .await;

    assert_eq!(read_until(&mut link.client, "hello").await, response);
    write(&mut link.client, "bye").await;
    assert_eq!(read_until(&mut link.agent, "bye").await, "bye");
}

#[tokio::test]
async fn other_protocols_pass_whichever_side_speaks_first() {
    let mut link = Link::open().await;
    write(&mut link.agent, "220 mail\r\n").await;
    assert_eq!(read_until(&mut link.client, "\n").await, "220 mail\r\n");

    for message in ["\x16\x03\x01", "PING"] {
        let mut link = Link::open().await;
        write(&mut link.client, message).await;
        assert_eq!(read_until(&mut link.agent, message).await, message);
    }
}

#[tokio::test]
async fn grpc_call_waits_and_keeps_its_trailers() {
    let Link { client, agent, mut commits, tasks, .. } = Link::open().await;
    let service = service_fn(|_| async {
        let status = ("grpc-status".parse().unwrap(), HeaderValue::from(0));
        let frames =
            [Frame::data(Bytes::from("a")), Frame::trailers(HeaderMap::from_iter([status]))];
        io::Result::Ok(Response::new(StreamBody::new(stream::iter(frames.map(io::Result::Ok)))))
    });
    let server = server::conn::http2::Builder::new(TokioExecutor::new());
    tasks.spawn(server.serve_connection(TokioIo::new(agent), service).map(drop));
    let handshake = client::conn::http2::handshake(TokioExecutor::new(), TokioIo::new(client));
    let (mut sender, connection) = handshake.await.unwrap();
    tasks.spawn(connection.map(drop));

    let call = Request::post("http://a/Save").body(Body::empty()).unwrap();
    let mut response = sender.send_request(call).boxed();
    let first_commit = commits.recv().await.unwrap();
    assert!((&mut response).now_or_never().is_none());
    first_commit.send(()).unwrap();
    tasks.spawn(async move {
        while let Some(commit) = commits.recv().await {
            commit.send(()).unwrap();
        }
    });

    let body = response.await.unwrap().collect().await.unwrap();
    assert_eq!(body.trailers().unwrap()["grpc-status"], "0");
}

/// Commits that have begun. Each succeeds when it is answered, and fails when it is dropped.
type Commits = mpsc::Receiver<oneshot::Sender<()>>;

struct FakeInstance {
    commits: mpsc::Sender<oneshot::Sender<()>>,
    end: Notify,
    expects_write: AtomicBool,
}

impl FakeInstance {
    fn new() -> (Arc<Self>, Commits) {
        let (commits, receiver) = mpsc::channel(1);
        (Arc::new(Self { commits, end: Notify::new(), expects_write: false.into() }), receiver)
    }
}

impl Committer for FakeInstance {
    fn ended(&self) -> BoxFuture<'_, ()> {
        self.end.notified().boxed()
    }

    fn expect_write(&self) {
        self.expects_write.store(true, Ordering::Relaxed);
    }

    fn commit(&self) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(async {
            let (sender, outcome) = oneshot::channel();
            self.commits.send(sender).await.unwrap();
            outcome.await.map_err(io::Error::other)
        })
    }
}

/// Both ends of a connection through the filter.
struct Link {
    client: Tunnel,
    agent: TcpStream,
    instance: Arc<FakeInstance>,
    commits: Commits,
    tasks: TaskSet,
}

impl Link {
    async fn open() -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let (agent, _) = listener.accept().await.unwrap();

        let (instance, commits) = FakeInstance::new();
        let filter = CommitFilter {
            committer: Arc::<FakeInstance>::clone(&instance),
            tasks: TaskSet::default(),
            peer: Some([192, 0, 2, 7].into()),
        };
        Self { client: filter.connect(stream), agent, instance, commits, tasks: filter.tasks }
    }

    /// Sends a request and answers it. Returns the request as the agent has received it.
    async fn exchange(&mut self, request: &str, response: &str) -> String {
        write(&mut self.client, request).await;
        let received = read_until(&mut self.agent, END_OF_HEAD).await;
        write(&mut self.agent, response).await;
        received
    }

    /// Lets the next commit succeed, after checking that the client has received nothing.
    async fn commit(&mut self) {
        let commit = self.commits.recv().await.unwrap();
        assert!(self.client.read_u8().now_or_never().is_none());
        commit.send(()).unwrap();
    }

    /// Returns all that the client receives until its connection closes.
    async fn rest(&mut self) -> String {
        let mut text = String::new();
        self.client.read_to_string(&mut text).await.unwrap();
        text
    }
}

async fn write(stream: &mut (impl AsyncWrite + Unpin), text: &str) {
    stream.write_all(text.as_bytes()).await.unwrap();
}

async fn read_until(stream: &mut (impl AsyncRead + Unpin), end: &str) -> String {
    let mut text = String::new();
    while !text.ends_with(end) {
        text.push(stream.read_u8().await.unwrap().into());
    }
    text
}
