//! Ports of servers on loopback, and their health checks.
//!
//! A check connects to the port, and requests a path over HTTP if the specification names one.
//! Programs and containers are checked in this way. For an endpoint, whose server already runs on
//! this computer, the checks are all that the instance does.

use std::{
    io,
    net::{Ipv4Addr, Ipv6Addr},
    time::Duration,
};

use covey_os::timer;
use covey_types::agent::{ExitReason, HealthCheck, LogStream, Port, PortProtocol};
use tokio::{
    io::AsyncReadExt as _,
    net::TcpStream,
    sync::mpsc,
    time::{sleep, timeout},
};

use super::lifecycle::{TerminateOrder, ended_by};
use crate::{log::InstanceLog, probe};

/// Port of a server on loopback.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LocalPort {
    name: String,
    pub(crate) number: u16,
    pub(crate) protocol: PortProtocol,
    /// `true` if the server runs in a container, and the engine forwards this port to it.
    pub(crate) is_published: bool,
    health: HealthCheck,
}

/// Time to wait for a container engine's proxy to close a connection. The proxy accepts every
/// connection, and closes it if nothing in the container listens.
const PROXY_CLOSE_TIMEOUT: Duration = Duration::from_millis(100);

impl LocalPort {
    /// Creates the local port for `spec_port`, which has the number `number` on this node.
    pub(crate) fn new(spec_port: &Port, number: u16) -> Self {
        Self {
            name: spec_port.name.clone(),
            number,
            protocol: spec_port.protocol,
            is_published: false,
            health: spec_port.health.clone(),
        }
    }

    /// Runs an instance whose server the host does not start, until the server fails its health
    /// check or an order ends the instance. Calls `on_started` once the server responds. There is
    /// no timeout, because a person starts the server.
    pub(crate) async fn run_to_end(
        &self,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        log: &InstanceLog,
        on_started: impl FnOnce() + Send,
    ) -> ExitReason {
        let monitor = async {
            self.until_healthy(self.interval()).await;
            log.write(LogStream::Host, format!("the server at port {} answers", self.number));
            on_started();
            self.until_unhealthy().await
        };

        let reason = tokio::select! {
            reason = monitor => reason,
            order = orders.recv() => ended_by(order),
        };

        log.write(LogStream::Host, format!("ended: {reason}"));
        reason
    }

    /// Waits until the check passes, with at most `max_interval` between two attempts.
    pub(crate) async fn until_healthy(&self, max_interval: Duration) {
        while self.check().await.is_err() {
            sleep(max_interval.min(self.interval())).await;
        }
    }

    /// Waits until the check has failed too often in a row. A failure does not count if the check
    /// ran late, because then the node itself is overloaded.
    pub(crate) async fn until_unhealthy(&self) -> ExitReason {
        let interval = self.interval();
        let mut failures = 0;

        loop {
            let timer_lateness = timer::pause(interval).await;
            let is_late = timer_lateness > interval / 2;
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

    /// Describes what the check expects of the server at `address`. The path may hold a token, and
    /// is left out.
    pub(crate) fn expectation(&self, address: &str) -> String {
        match &self.health.path {
            Some(_) => format!("answer its health check on {address} with a status below 400"),
            None => format!("listen on {address}"),
        }
    }

    /// Describes a server at `address` that has not passed the check.
    pub(crate) fn silence(&self, address: &str) -> String {
        match &self.health.path {
            Some(_) => format!("its health check fails at {address}"),
            None => format!("nothing listens at {address}"),
        }
    }

    /// Returns `true` if the check requests a path.
    pub(crate) fn has_path(&self) -> bool {
        self.health.path.is_some()
    }

    /// Returns the interval of the checks.
    pub(crate) fn interval(&self) -> Duration {
        Duration::from_millis(self.health.every_ms)
    }

    /// Connects to `127.0.0.1`, or else to `::1`, because a program that listens at `localhost` may
    /// bind either address. A container engine publishes only at `127.0.0.1`.
    async fn connect(&self) -> io::Result<TcpStream> {
        match TcpStream::connect((Ipv4Addr::LOCALHOST, self.number)).await {
            Err(error) if !self.is_published => {
                TcpStream::connect((Ipv6Addr::LOCALHOST, self.number))
                    .await
                    .or(Err(error))
            }
            result => result,
        }
    }

    /// Makes one check; returns the reason of a failure.
    pub(crate) async fn check(&self) -> Result<(), String> {
        let limit = self.health.timeout_ms.map_or(self.interval(), Duration::from_millis);

        match timeout(limit, self.probe()).await {
            // The connection succeeded, and the HTTP status is good if the check asks for one.
            Ok(Ok(None | Some(200..=399))) => Ok(()),
            Ok(Ok(Some(status))) => Err(format!("status {status}")),
            Ok(Err(error)) => Err(error.to_string()),
            // A check that only connects passes even on a timeout. If no server were listening,
            // loopback would have refused at once. So the server is there, but its backlog is full,
            // possibly just from our earlier checks.
            Err(_) if self.health.path.is_none() => Ok(()),
            Err(_) => Err(format!(
                "no answer within {limit:?}; a server that is busy for longer needs a higher \
                 `health.timeout_ms` for its port"
            )),
        }
    }

    /// Connects to the server. Returns the HTTP status if the check requests a path.
    async fn probe(&self) -> io::Result<Option<u16>> {
        let mut stream = self.connect().await?;
        if let Some(path) = &self.health.path {
            let (status, _) = probe::request(&mut stream, "localhost", path).await?;
            return Ok(Some(status));
        }

        // The engine's proxy accepts every connection, so the connection also has to stay open.
        if self.is_published {
            let wait = PROXY_CLOSE_TIMEOUT.min(self.interval() / 2);
            if let Ok(Err(_closed)) = timeout(wait, stream.read_u8()).await {
                return Err(io::Error::other("nothing listens there"));
            }
        }

        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use tokio::{io::AsyncWriteExt as _, net::TcpListener, time::Instant};

    use super::*;

    /// The proxy of an engine accepts connections to a port at which nothing in the container
    /// listens.
    #[tokio::test]
    async fn published_port_is_healthy_if_its_connections_stay_open() {
        let proxy = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let number = proxy.local_addr().unwrap().port();
        tokio::spawn(async move {
            let (connection, _) = proxy.accept().await.unwrap();
            drop(connection);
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
                let response = format!("HTTP/1.1 {status}\r\ncontent-length: 0\r\n\r\n");
                client.write_all(response.as_bytes()).await.unwrap();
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
        let listener = socket.listen(1).unwrap();
        let health = HealthCheck { every_ms: 100, ..HealthCheck::default() };
        let number = listener.local_addr().unwrap().port();
        let port = LocalPort::new(&Port { health, ..Port::default() }, number);

        for _ in 0..5 {
            assert_eq!(port.check().await, Ok(()));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn check_with_a_path_waits_for_its_timeout() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let path = Some("/".to_owned());
        let timeout_ms = Some(600_000);
        let health = HealthCheck { path, timeout_ms, ..HealthCheck::default() };
        let number = listener.local_addr().unwrap().port();
        let port = LocalPort::new(&Port { health, ..Port::default() }, number);
        let start_time = Instant::now();

        let error = port.check().await.unwrap_err();

        assert!(start_time.elapsed() >= Duration::from_mins(10), "{error}");
    }

    /// If a server listens but rejects the path, the error must not claim that nothing listens.
    #[test]
    fn expectation_names_the_check_but_not_its_path() {
        let health = HealthCheck { path: Some("/health".to_owned()), ..HealthCheck::default() };
        let expected =
            |health| LocalPort::new(&Port { health, ..Port::default() }, 80).expectation("port 80");

        assert_eq!(expected(HealthCheck::default()), "listen on port 80");
        assert_eq!(expected(health), "answer its health check on port 80 with a status below 400");
    }
}
