//! Ports of servers on loopback, and their health checks.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};

use covey_types::agent::{ExitReason, HealthCheck, LogStream, Port, PortProtocol};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    sync::mpsc,
    time::{Instant, sleep, sleep_until, timeout},
};

use super::instance::{TerminateOrder, ended_by};
use crate::log::InstanceLog;

/// Port of a server on loopback.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LocalPort {
    name: String,
    pub(crate) number: u16,
    pub(crate) speaks: PortProtocol,
    /// `true` if the engine of a container publishes the port.
    pub(crate) is_published: bool,
    health: HealthCheck,
}

/// Maximum length of the first line of an HTTP response that is read, in bytes.
const STATUS_LEN: usize = 64;
/// Time in which the proxy of a container engine closes a connection to a port at which nothing in
/// the container listens.
const PROXY_TIME: Duration = Duration::from_millis(100);

impl LocalPort {
    /// Describes the port `stated` of a specification, which has the number `number` on this node.
    pub(crate) fn new(stated: &Port, number: u16) -> Self {
        Self {
            name: stated.name.clone(),
            number,
            speaks: stated.speaks,
            is_published: false,
            health: stated.health.clone(),
        }
    }

    /// Runs an instance whose server is not started by the host, until the server fails its health
    /// check or an order ends the instance. Calls `started` once the server answers, however long
    /// that takes: a person starts it.
    pub(crate) async fn live(
        &self,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        log: &InstanceLog,
        started: impl FnOnce() + Send,
    ) -> ExitReason {
        let served = async {
            self.until_healthy(self.interval()).await;
            log.write(LogStream::Host, format!("the server at port {} answers", self.number));
            started();
            self.until_unhealthy().await
        };
        let reason = tokio::select! {
            reason = served => reason,
            order = orders.recv() => ended_by(order),
        };
        log.write(LogStream::Host, format!("ended: {reason}"));
        reason
    }

    /// Waits until the check passes, with at most `longest` between two attempts.
    pub(crate) async fn until_healthy(&self, longest: Duration) {
        while self.check().await.is_err() {
            sleep(longest.min(self.interval())).await;
        }
    }

    /// Waits until the check has failed too often in a row. Checks of a node that is itself too
    /// slow to make them in time do not count.
    pub(crate) async fn until_unhealthy(&self) -> ExitReason {
        let interval = self.interval();
        let mut failures = 0;
        loop {
            let due = Instant::now() + interval;
            sleep_until(due).await;
            let is_late = due.elapsed() > interval / 2;
            match self.check().await {
                Ok(()) => failures = 0,
                Err(_) if is_late => {}
                Err(error) => {
                    failures += 1;
                    if failures >= self.health.failures {
                        return ExitReason::Unhealthy { port: self.name.clone(), error };
                    }
                }
            }
        }
    }

    /// Describes what the check expects of the server at `place`.
    pub(crate) fn expectation(&self, place: &str) -> String {
        match &self.health.path {
            Some(path) => format!("answer GET {path} on {place} with a status below 400"),
            None => format!("listen on {place}"),
        }
    }

    fn interval(&self) -> Duration {
        Duration::from_millis(self.health.every_ms)
    }

    /// Makes one check; returns the reason of a failure.
    async fn check(&self) -> Result<(), String> {
        let check = async {
            let at = SocketAddr::from((Ipv4Addr::LOCALHOST, self.number));
            let mut stream = TcpStream::connect(at).await?;
            match &self.health.path {
                Some(path) => status(&mut stream, path).await.map(Some),
                None if self.is_published => {
                    let wait = PROXY_TIME.min(self.interval() / 2);
                    match timeout(wait, stream.read_u8()).await {
                        Ok(Err(_closed)) => Err(io::Error::other("nothing listens there")),
                        Ok(Ok(_)) | Err(_) => Ok(None),
                    }
                }
                None => Ok(None),
            }
        };
        let limit = self.health.timeout_ms.map_or(self.interval(), Duration::from_millis);
        match timeout(limit, check).await {
            Ok(Ok(None | Some(100..=399))) => Ok(()),
            Ok(Ok(Some(status))) => Err(format!("status {status}")),
            Ok(Err(error)) => Err(error.to_string()),
            // Loopback refuses a connection at once unless a server listens. This one is busy, and
            // its backlog is full, if only of earlier checks.
            Err(_) if self.health.path.is_none() => Ok(()),
            Err(_) => Err(format!(
                "no answer within {limit:?}; a server that is busy for longer needs `--health-timeout`"
            )),
        }
    }
}

/// Sends a GET request, and returns the status of the response (RFC 9112, section 4).
async fn status(stream: &mut TcpStream, path: &str) -> io::Result<u16> {
    let request = format!(
        "GET {path} HTTP/1.1\r\nHost: localhost\r\nUser-Agent: covey\r\nConnection: close\r\n\r\n"
    );
    stream.write_all(request.as_bytes()).await?;
    let mut line = Vec::with_capacity(STATUS_LEN);
    while line.len() < STATUS_LEN && !line.contains(&b'\n') {
        if stream.read_buf(&mut line).await? == 0 {
            break;
        }
    }
    let text = String::from_utf8_lossy(&line);
    // Some servers omit the space and the text after the status.
    let status = text.split_ascii_whitespace().nth(1).and_then(|status| status.parse().ok());
    status
        .filter(|_| text.starts_with("HTTP/"))
        .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "the answer is not HTTP"))
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// The proxy of an engine accepts connections to a port at which nothing in the container listens.
    #[tokio::test]
    async fn published_port_is_healthy_if_its_connections_stay_open() {
        let proxy = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let number = proxy.local_addr().unwrap().port();
        tokio::spawn(async move {
            let (closed, _) = proxy.accept().await.unwrap();
            drop(closed);
            let _open = proxy.accept().await.unwrap();
            std::future::pending::<()>().await;
        });
        let port = LocalPort { is_published: true, ..LocalPort::new(&Port::default(), number) };

        assert!(port.check().await.is_err());
        assert_eq!(port.check().await, Ok(()));
    }

    #[tokio::test]
    async fn check_with_a_path_needs_a_good_status() {
        let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let number = server.local_addr().unwrap().port();
        tokio::spawn(async move {
            for status in ["200 OK", "200", "503 Service Unavailable"] {
                let (mut client, _) = server.accept().await.unwrap();
                let mut request = [0; 512];
                let _length = client.read(&mut request).await.unwrap();
                let answer = format!("HTTP/1.1 {status}\r\ncontent-length: 0\r\n\r\n");
                client.write_all(answer.as_bytes()).await.unwrap();
            }
        });
        let health = HealthCheck { path: Some("/health".to_owned()), ..HealthCheck::default() };
        let port = LocalPort::new(&Port { health, ..Port::default() }, number);

        assert_eq!(port.check().await, Ok(()));
        assert_eq!(port.check().await, Ok(()));
        assert_eq!(port.check().await, Err("status 503".to_owned()));
        assert!(port.check().await.is_err(), "the server is gone");
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn busy_server_with_a_full_backlog_passes_the_default_check() {
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
        let busy = socket.listen(1).unwrap();
        let health = HealthCheck { every_ms: 100, ..HealthCheck::default() };
        let number = busy.local_addr().unwrap().port();
        let port = LocalPort::new(&Port { health, ..Port::default() }, number);

        for _ in 0..5 {
            assert_eq!(port.check().await, Ok(()));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn check_with_a_path_waits_for_its_timeout() {
        let busy = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let path = Some("/".to_owned());
        let timeout_ms = Some(600_000);
        let health = HealthCheck { path, timeout_ms, ..HealthCheck::default() };
        let number = busy.local_addr().unwrap().port();
        let port = LocalPort::new(&Port { health, ..Port::default() }, number);
        let begun = Instant::now();

        let error = port.check().await.unwrap_err();

        assert!(begun.elapsed() >= Duration::from_mins(10), "{error}");
    }

    /// If a server listens but rejects the path, the error must not claim that nothing listens.
    #[test]
    fn expectation_names_the_path_of_the_check() {
        let health = HealthCheck { path: Some("/health".to_owned()), ..HealthCheck::default() };
        let expected =
            |health| LocalPort::new(&Port { health, ..Port::default() }, 80).expectation("port 80");

        assert_eq!(expected(HealthCheck::default()), "listen on port 80");
        assert_eq!(expected(health), "answer GET /health on port 80 with a status below 400");
    }
}
