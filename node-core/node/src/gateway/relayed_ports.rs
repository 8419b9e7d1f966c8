//! Listeners that stand in for the container engine, for agents with synchronous replication.
//!
//! They admit the same clients as the engine would, without the checks of the gateway's other
//! listeners, and lead each through the filter of `output_commit` to a private port on loopback.

use std::{
    collections::BTreeMap,
    io::{self, ErrorKind},
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use axum::serve::ListenerExt as _;
use covey_cluster_logic::settings::Subnets;
use covey_os::task::{Task, TaskSet};
use covey_runner::{Host, PortRelay};
use covey_types::{Epoch, Name};
use futures::future::BoxFuture;
use socket2::{SockRef, TcpKeepalive};
use tokio::{
    net::{TcpListener, TcpSocket},
    time::{Instant, sleep},
};

use super::{
    ClientLimits, Gateway,
    clients::ClientSlots,
    entrance::{TrustedProxies, is_private},
    loopback::BACKLOG,
    output_commit::{CommitFilter, Committer},
    tunnel::connect,
};

/// Wait for a port that the previous instance, or its container, is still closing.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval between attempts to listen at such a port.
const RELEASE_INTERVAL: Duration = Duration::from_millis(20);
/// Silence after which TCP probes a client, so that a phone that has left frees its slot.
const KEEPALIVE_TIME: Duration = Duration::from_mins(1);

/// Source of the filters and listeners of this node's instances.
#[derive(Debug)]
pub(crate) struct CommitFilters {
    pub(super) host: Host,
    pub(super) tasks: TaskSet,
}

/// Instance that this node runs.
struct HostedInstance {
    host: Host,
    name: Name,
    epoch: Epoch,
}

impl Committer for HostedInstance {
    fn ended(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.host.until_ended(&self.name, self.epoch))
    }

    fn expect_write(&self) {
        self.host.expect_write(&self.name, self.epoch);
    }

    fn commit(&self) -> BoxFuture<'_, io::Result<()>> {
        Box::pin(async {
            self.host
                .commit(&self.name, self.epoch)
                .await
                .map_err(io::Error::other)
        })
    }
}

impl Gateway {
    /// Returns the part of the gateway that the host needs for relayed ports.
    pub(crate) fn commit_filters(&self) -> CommitFilters {
        CommitFilters { host: self.host.clone(), tasks: self.tasks.clone() }
    }
}

impl CommitFilters {
    /// Returns the filter for an instance.
    pub(super) fn of(&self, name: &Name, epoch: Epoch) -> CommitFilter {
        let instance = HostedInstance { host: self.host.clone(), name: name.clone(), epoch };
        CommitFilter { committer: Arc::new(instance), tasks: self.tasks.clone(), peer: None }
    }

    /// Listens at all `ports` of an instance, until the returned tasks are dropped.
    pub(crate) async fn listen(
        &self,
        name: &Name,
        epoch: Epoch,
        ports: &[PortRelay],
    ) -> io::Result<Vec<Task>> {
        let mut tasks = Vec::new();
        for (listener, private) in bind_all(ports).await? {
            tasks.push(Task::spawn(accept_clients(listener, private, self.of(name, epoch))));
        }

        Ok(tasks)
    }
}

/// Connects the clients of a listener to the port `private`; never returns.
async fn accept_clients(listener: TcpListener, private: u16, filter: CommitFilter) {
    let slots = ClientSlots::new(ClientLimits::PUBLISHED, TrustedProxies::default());
    let mut listener = listener.tap_io(|client| {
        // Setting an option fails only if the client has disconnected already.
        let keepalive = TcpKeepalive::new().with_time(KEEPALIVE_TIME);
        let _ = SockRef::from(&*client).set_tcp_keepalive(&keepalive);
        let _ = client.set_nodelay(true);
    });

    loop {
        let (client, peer) = slots.accept(&mut listener).await;

        // The engine adds no header, and some applications refuse an unexpected one. Only a client
        // from the internet is named, because it would otherwise pass for a local one.
        let peer = Some(peer.ip()).filter(|ip| !is_private(*ip, &Subnets::NONE));
        let own_filter = CommitFilter { peer, ..filter.clone() };
        filter.tasks.spawn(async move {
            if let Some(agent) = connect(private).await
                && agent.set_nodelay(true).is_ok()
            {
                own_filter.serve(Box::new(client), agent).await;
            }
        });
    }
}

/// Returns a listener, with its private port, for each address of `ports`. The error names the
/// cause and the remedy.
async fn bind_all(ports: &[PortRelay]) -> io::Result<Vec<(TcpListener, u16)>> {
    let mut addresses = BTreeMap::new();
    for port in ports {
        for any in [Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()] {
            addresses.insert(SocketAddr::new(port.address.unwrap_or(any), port.number), *port);
        }
    }

    let mut listeners = Vec::new();
    for (address, port) in addresses {
        // The computer may lack IPv6.
        let is_optional = port.address.is_none() && address.is_ipv6();
        match bind_when_free(address).await {
            Ok(listener) => listeners.push((listener, port.private)),
            Err(error) if is_optional && error.kind() != ErrorKind::AddrInUse => {}
            Err(error) => return Err(explain(address, &error)),
        }
    }

    Ok(listeners)
}

async fn bind_when_free(address: SocketAddr) -> io::Result<TcpListener> {
    let deadline = Instant::now() + RELEASE_TIMEOUT;
    loop {
        match bind(address) {
            Err(error) if error.kind() == ErrorKind::AddrInUse && Instant::now() < deadline => {
                sleep(RELEASE_INTERVAL).await;
            }
            result => return result,
        }
    }
}

fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() {
        let socket = TcpSocket::new_v4()?;
        // After a restart of the node, a stack's virtual address may return later than the stack.
        #[cfg(target_os = "linux")]
        SockRef::from(&socket).set_freebind_v4(true)?;
        socket
    } else {
        let socket = TcpSocket::new_v6()?;
        SockRef::from(&socket).set_only_v6(true)?;
        socket
    };

    // On Windows, this option would let the socket take a port that is in use.
    socket.set_reuseaddr(cfg!(unix))?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

fn explain(address: SocketAddr, error: &io::Error) -> io::Error {
    let number = address.port();
    let cause = match error.kind() {
        ErrorKind::AddrInUse => {
            "it is in use; stop the other program, or publish another port".to_owned()
        }
        ErrorKind::PermissionDenied if cfg!(target_os = "linux") => format!(
            "it lacks the right; publish a port above 1023, or set the sysctl \
             net.ipv4.ip_unprivileged_port_start={number} on each computer"
        ),
        _ => format!("that fails at {}: {error}; publish another port", address.ip()),
    };

    let message =
        format!("for synchronous replication, Covey must open port {number}, but {cause}");
    io::Error::new(error.kind(), message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn taken_port_is_refused_with_the_remedy() {
        let other_program = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let taken = other_program.local_addr().unwrap();
        let port = PortRelay { address: Some(taken.ip()), number: taken.port(), private: 1 };

        let message = bind_all(&[port]).await.unwrap_err().to_string();

        assert!(message.contains(&format!("port {}, but it is in use", taken.port())), "{message}");
    }

    #[tokio::test]
    async fn port_on_loopback_is_open_nowhere_else() {
        let port = PortRelay { address: Some(Ipv4Addr::LOCALHOST.into()), number: 0, private: 1 };

        let listeners = bind_all(&[port]).await.unwrap();

        assert_eq!(listeners.len(), 1);
        assert_eq!(listeners[0].0.local_addr().unwrap().ip(), Ipv4Addr::LOCALHOST);
    }
}
