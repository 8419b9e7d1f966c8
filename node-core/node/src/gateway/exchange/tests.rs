//! Requests to servers with various habits of closing connections, in simulated time.

use std::{sync::Arc, time::Duration};

use axum::http::Method;
use covey_node_logic::outbox::{Detours, Route};
use covey_types::{Epoch, NodeId};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex},
    sync::Semaphore,
    time::{sleep, timeout},
};

use super::{
    super::{AgentPort, Caller, connections::Instance, keep_alive::STOP_DELAY},
    *,
};
use crate::observe::traffic::TrafficMeters;

/// Time that the close of a connection takes to reach the gateway.
const CLOSE_DELAY: Duration = Duration::from_millis(20);
/// Number of requests, a millisecond apart, that outlast the probe.
const BURST_LEN: usize = 500;
const USUAL: Habits = Habits { idle_ms: 500, max_requests: usize::MAX, threads: 100 };

#[tokio::test(start_paused = true)]
async fn posts_share_a_connection() {
    let proxy = TestProxy::after_burst(USUAL).await;
    let opened = proxy.opened();

    assert_eq!(proxy.count_failed_posts(100).await, 0);

    assert_eq!(proxy.opened(), opened);
}

#[tokio::test(start_paused = true)]
async fn post_avoids_a_tunnel_whose_instance_may_have_stopped() {
    for (age, new_connections) in [(Duration::ZERO, 0), (STOP_DELAY, 1)] {
        let proxy = TestProxy::after_burst(USUAL).await;
        let opened = proxy.opened();
        let (mut tunnel, in_flight) = proxy.take_idle().unwrap();
        tunnel.is_remote = true;
        tunnel.opened = Instant::now() - age;

        proxy
            .send_over(Some((tunnel, in_flight)), Method::POST, "/")
            .await
            .unwrap();

        assert_eq!(proxy.opened(), opened + new_connections);
    }
}

#[tokio::test(start_paused = true)]
async fn no_post_fails_when_keep_alive_expires() {
    for idle_ms in [10, 50, 100, 290, 500] {
        let proxy = TestProxy::after_burst(Habits { idle_ms, ..USUAL }).await;

        for pause_ms in idle_ms - 10..idle_ms + 30 {
            sleep(Duration::from_millis(pause_ms)).await;
            assert_eq!(proxy.count_failed_posts(1).await, 0, "{pause_ms} of {idle_ms} ms");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn no_post_fails_after_a_delayed_response_or_an_error() {
    let proxy = TestProxy::after_burst(USUAL).await;

    for path in ["/delayed", "/refuse"] {
        proxy.send(Method::POST, path).await.unwrap();
        assert_eq!(proxy.count_failed_posts(1).await, 0, "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn server_that_always_closes_or_has_one_thread_gets_new_connections() {
    for habits in [Habits { max_requests: 1, ..USUAL }, Habits { threads: 1, ..USUAL }] {
        assert_eq!(TestProxy::after_burst(habits).await.opened(), BURST_LEN);
    }
}

#[tokio::test(start_paused = true)]
async fn unannounced_limit_on_requests_fails_one_post() {
    let proxy = TestProxy::new(Habits { max_requests: 5, ..USUAL });

    assert_eq!(proxy.count_failed_posts(2 * BURST_LEN).await, 1);
}

#[tokio::test(start_paused = true)]
async fn only_a_get_is_sent_again_when_a_reused_connection_breaks() {
    for (method, arrivals) in [(Method::POST, 1), (Method::DELETE, 1), (Method::GET, 3)] {
        let proxy = TestProxy::after_burst(USUAL).await;
        let opened = proxy.opened();

        assert!(proxy.send(method, "/drop").await.is_err());

        assert_eq!(proxy.requests.lock().len(), BURST_LEN + arrivals);
        assert_eq!(proxy.opened(), opened + arrivals - 1);
    }
}

#[tokio::test(start_paused = true)]
async fn unsent_post_moves_to_a_new_connection_with_its_body() {
    let mut proxy = TestProxy::after_burst(USUAL).await;
    let idle = proxy.take_idle();
    assert!(idle.is_some());
    mem::take(&mut proxy.servers).shutdown().await;

    proxy.send_over(idle, Method::POST, "/").await.unwrap();

    let requests = proxy.requests.lock();
    assert_eq!(requests.len(), BURST_LEN + 1);
    assert!(requests[BURST_LEN].ends_with("\r\n\r\npay"));
}

#[tokio::test(start_paused = true)]
async fn get_leaves_an_instance_without_a_route() {
    let proxy = TestProxy::new(USUAL);
    proxy.routes.set(proxy.instance.name.clone(), None);

    proxy.send(Method::GET, "/delayed").await.unwrap();

    assert_eq!(proxy.opened(), 3);
}

#[tokio::test(start_paused = true)]
async fn post_fails_without_a_second_attempt_only_when_its_member_is_lost() {
    for (has_route, is_down, is_lost) in
        [(false, true, true), (false, false, false), (true, true, false)]
    {
        let proxy = TestProxy::after_burst(USUAL).await;
        let (mut tunnel, in_flight) = proxy.take_idle().unwrap();
        tunnel.is_remote = true;
        tunnel.opened = Instant::now();
        let Instance { name, route } = proxy.instance.clone();
        let down = is_down.then_some(route.node).into_iter().collect();
        let loss = async {
            sleep(Duration::from_millis(10)).await;
            proxy.routes.set(name, has_route.then_some(route));
            proxy.routes.set_detours(Detours { down, ..Detours::default() });
        };

        let post = proxy.send_over(Some((tunnel, in_flight)), Method::POST, "/delayed");
        let (result, ()) = tokio::join!(post, loss);

        assert_eq!(matches!(result, Err(GatewayError::NodeLost)), is_lost);
        assert_eq!(result.is_err(), is_lost);
        assert_eq!(proxy.requests.lock().len(), BURST_LEN + 1);
    }
}

#[tokio::test(start_paused = true)]
async fn head_response_adds_no_content_length() {
    let response = TestProxy::new(USUAL).send(Method::HEAD, "/").await.unwrap();

    assert_eq!(response.body().size_hint().exact(), None);
}

/// Limits of a server, which announces none of them.
#[derive(Clone, Copy)]
struct Habits {
    idle_ms: u64,
    max_requests: usize,
    threads: usize,
}

/// Connection pool in front of a simulated server.
struct TestProxy {
    habits: Habits,
    instance: Instance,
    routes: Box<Routes>,
    connections: Connections,
    tasks: TaskSet,
    servers: TaskSet,
    threads: Arc<Semaphore>,
    opened: Mutex<usize>,
    /// Requests that the server has read.
    requests: Arc<Mutex<Vec<String>>>,
}

impl TestProxy {
    fn new(habits: Habits) -> Self {
        let name = Name::new("shop").unwrap();
        let route = Route { node: NodeId([1; 32]), epoch: Epoch(1), token: None };
        let routes = Box::<Routes>::default();
        routes.set(name.clone(), Some(route));

        Self {
            habits,
            instance: Instance { name, route },
            routes,
            connections: Connections::default(),
            tasks: TaskSet::default(),
            servers: TaskSet::default(),
            threads: Arc::new(Semaphore::new(habits.threads)),
            opened: Mutex::default(),
            requests: Arc::default(),
        }
    }

    async fn after_burst(habits: Habits) -> Self {
        let proxy = Self::new(habits);
        assert_eq!(proxy.count_failed_posts(BURST_LEN).await, 0);
        proxy
    }

    fn opened(&self) -> usize {
        *self.opened.lock()
    }

    fn take_idle(&self) -> Option<(HttpConnection, InFlight)> {
        self.connections
            .take(&self.instance, AgentPort::Http, Caller::Program)
    }

    async fn count_failed_posts(&self, count: usize) -> usize {
        let mut failures = 0;
        for _ in 0..count {
            failures += usize::from(self.send(Method::POST, "/").await.is_err());
            sleep(Duration::from_millis(1)).await;
        }
        failures
    }

    async fn send(
        &self,
        method: Method,
        path: &str,
    ) -> Result<Response<AgentResponseBody>, GatewayError> {
        self.send_over(self.take_idle(), method, path).await
    }

    async fn send_over(
        &self,
        idle: Option<(HttpConnection, InFlight)>,
        method: Method,
        path: &str,
    ) -> Result<Response<AgentResponseBody>, GatewayError> {
        let body = Body::from(if method == Method::POST { "pay" } else { "" });
        let mut request = Request::builder().method(method).uri(path).body(body).unwrap();

        let Self { instance, routes, connections, tasks, .. } = self;
        let exchange = HttpExchange {
            agent: &instance.name,
            wants_upgrade: false,
            routes,
            connections,
            tasks,
        };
        let meters = TrafficMeters::default();
        exchange
            .run(&mut request, idle, |_| self.open(), &mut meters.begin(None))
            .await
    }

    async fn open(&self) -> Result<(HttpConnection, InFlight), GatewayError> {
        *self.opened.lock() += 1;
        let (client, server) = duplex(1_024);
        self.servers.spawn(serve(
            server,
            self.habits,
            Arc::clone(&self.threads),
            Arc::clone(&self.requests),
        ));

        let (sender, connection) = http1::handshake(TokioIo::new(client)).await?;
        self.tasks.spawn(async move { drop(connection.await) });
        let connection = self.connections.wrap(
            self.instance.clone(),
            AgentPort::Http,
            Caller::Program,
            sender,
            Arc::default(),
        );
        Ok((connection, self.connections.begin(&self.instance.name)))
    }
}

/// Serves one connection, which only a request for `/` leaves open.
async fn serve(
    mut stream: DuplexStream,
    habits: Habits,
    threads: Arc<Semaphore>,
    requests: Arc<Mutex<Vec<String>>>,
) {
    let _thread = threads.acquire().await.unwrap();
    let idle_time = Duration::from_millis(habits.idle_ms);

    for _ in 0..habits.max_requests {
        let mut bytes = Vec::with_capacity(1_024);
        let Ok(Ok(1..)) = timeout(idle_time, stream.read_buf(&mut bytes)).await else {
            break;
        };
        let request = String::from_utf8(bytes).unwrap();
        requests.lock().push(request.clone());

        let path = request.split(' ').nth(1).unwrap();
        match path {
            "/drop" => break,
            // The keep-alive expires while the response is on its way.
            "/delayed" => sleep(idle_time).await,
            _ => {}
        }

        let status = if path == "/refuse" { "413 Too Large" } else { "200 OK" };
        let response = format!("HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n");
        if stream.write_all(response.as_bytes()).await.is_err() || path != "/" {
            break;
        }
    }

    sleep(CLOSE_DELAY).await;
}
