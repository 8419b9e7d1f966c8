//! Listeners of the networks.

use std::{
    io,
    net::{IpAddr, TcpListener},
    time::{Duration, Instant},
};

use libp2p::{Swarm, TransportError, core::transport::ListenerId, swarm::NetworkBehaviour};

use super::{
    address,
    config::{DEFAULT_FABRIC_PORT, DEFAULT_LOBBY_PORT},
    error::{NetError, Network},
};

/// Interval of checks for a port that another program holds. The port must be free twice in a row,
/// because the program may be a Covey instance that restarts.
const PORT_POLL_INTERVAL: Duration = Duration::from_secs(15);
/// Attempts to find a port that is free on every address.
const BIND_ATTEMPTS: usize = 16;

/// Listeners of one network.
#[derive(Debug)]
pub(super) struct Listeners {
    network: Network,
    ips: Vec<IpAddr>,
    ids: Vec<ListenerId>,
    /// Configured port, while another program holds it.
    missing: Option<MissingPort>,
}

#[derive(Debug)]
struct MissingPort {
    port: u16,
    /// Time of the next check.
    next: Instant,
    /// Result of the last check.
    free: bool,
}

impl Listeners {
    /// Listens on `ips`: at port `wanted`, or at any port if `wanted` is 0 or a default port that
    /// another program holds.
    pub(super) fn open<B: NetworkBehaviour>(
        swarm: &mut Swarm<B>,
        network: Network,
        ips: &[IpAddr],
        wanted: u16,
    ) -> Result<Self, NetError> {
        let default = match network {
            Network::Lobby => DEFAULT_LOBBY_PORT,
            Network::Fabric => DEFAULT_FABRIC_PORT,
        };
        let ips = of_this_machine(ips);
        if wanted == 0 {
            return Self::begin(swarm, network, ips, any_port, None);
        }
        match check_free(network, &ips, wanted) {
            Ok(()) => Self::begin(swarm, network, ips, |_| wanted, None),
            Err(error) if wanted == default && concerns_port(&error) => {
                tracing::info!(%network, %error, "default port refused: using another");
                Self::begin(swarm, network, ips, any_port, Some(wanted))
            }
            Err(error) => Err(error),
        }
    }

    fn begin<B: NetworkBehaviour>(
        swarm: &mut Swarm<B>,
        network: Network,
        ips: Vec<IpAddr>,
        port: impl FnOnce(&[IpAddr]) -> u16,
        missing: Option<u16>,
    ) -> Result<Self, NetError> {
        let ids = listen(swarm, network, &ips, port(&ips))?;
        let next = Instant::now() + PORT_POLL_INTERVAL;
        let missing = missing.map(|port| MissingPort { port, next, free: false });
        Ok(Self { network, ips, ids, missing })
    }

    /// Moves to the configured port once another program has released it; connections stay.
    pub(super) fn reclaim<B: NetworkBehaviour>(&mut self, swarm: &mut Swarm<B>, now: Instant) {
        let Self { network, ips, ids, missing } = self;
        let Some(MissingPort { port, next, free }) = missing else { return };
        if now < *next {
            return;
        }
        *next = now + PORT_POLL_INTERVAL;
        let was_free = std::mem::replace(free, check_free(*network, ips, *port).is_ok());
        if !(was_free && *free) {
            return;
        }
        match listen(swarm, *network, ips, *port) {
            Ok(new) => {
                tracing::info!(%network, port, "wanted port is free again");
                for old in std::mem::replace(ids, new) {
                    swarm.remove_listener(old);
                }
                *missing = None;
            }
            Err(error) => tracing::debug!(%network, %error, "wanted port not taken"),
        }
    }
}

/// Removes `0.0.0.0` or `::` if the machine lacks that address family, unless no address would
/// remain.
fn of_this_machine(ips: &[IpAddr]) -> Vec<IpAddr> {
    let there = |ip: &&IpAddr| !ip.is_unspecified() || TcpListener::bind((**ip, 0)).is_ok();
    let usable: Vec<_> = ips.iter().filter(there).copied().collect();
    if usable.is_empty() { ips.to_vec() } else { usable }
}

fn listen<B: NetworkBehaviour>(
    swarm: &mut Swarm<B>,
    network: Network,
    ips: &[IpAddr],
    port: u16,
) -> Result<Vec<ListenerId>, NetError> {
    let mut ids = Vec::new();
    for ip in ips.iter().copied() {
        match swarm.listen_on(address::tcp(ip, port)) {
            Ok(id) => ids.push(id),
            Err(error) => {
                for id in ids {
                    swarm.remove_listener(id);
                }
                let source = match error {
                    TransportError::Other(source) => source,
                    TransportError::MultiaddrNotSupported(_) => io::ErrorKind::Unsupported.into(),
                };
                return Err(NetError::Listen { ip, port, network, source });
            }
        }
    }
    Ok(ids)
}

/// Returns a port that is free on all `ips`; 0, which selects any port, for a single address or
/// after too many attempts.
fn any_port(ips: &[IpAddr]) -> u16 {
    let [first, others @ ..] = ips else { return 0 };
    if others.is_empty() {
        return 0;
    }
    let candidate = || TcpListener::bind((*first, 0)).and_then(|bound| bound.local_addr()).ok();
    let mut candidates = (0..BIND_ATTEMPTS).filter_map(|_| candidate()).map(|at| at.port());
    let free = |port: &u16| others.iter().all(|ip| TcpListener::bind((*ip, *port)).is_ok());
    candidates.find(free).unwrap_or(0)
}

/// Checks that a port is free on all `ips`.
///
/// The check uses a separate socket, because sockets of libp2p share their port: two nodes would
/// both listen, and both would receive connections meant for the other.
fn check_free(network: Network, ips: &[IpAddr], port: u16) -> Result<(), NetError> {
    for ip in ips.iter().copied() {
        if let Err(source) = TcpListener::bind((ip, port)) {
            return Err(if source.kind() == io::ErrorKind::AddrInUse {
                NetError::PortTaken { ip, port, network }
            } else {
                NetError::Listen { ip, port, network, source }
            });
        }
    }
    Ok(())
}

/// Returns `true` if another port may work: the port is taken, or reserved, as on Windows.
fn concerns_port(error: &NetError) -> bool {
    let denied = |source: &io::Error| source.kind() == io::ErrorKind::PermissionDenied;
    matches!(error, NetError::PortTaken { .. })
        || matches!(error, NetError::Listen { source, .. } if denied(source))
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use futures::StreamExt as _;
    use libp2p::{identity::Keypair, swarm::SwarmEvent};

    use super::*;
    use crate::lobby;

    #[tokio::test]
    async fn preferred_port_is_bound_once_its_holder_exits() {
        let other = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let wanted = other.local_addr().unwrap().port();
        let mut swarm = lobby::swarm(&Keypair::generate_ed25519()).unwrap();
        let ips = vec![Ipv4Addr::LOCALHOST.into()];
        let mut listeners =
            Listeners::begin(&mut swarm, Network::Lobby, ips, any_port, Some(wanted)).unwrap();
        let mut now = Instant::now();
        let mut look = |swarm: &mut _| {
            now += 2 * PORT_POLL_INTERVAL;
            listeners.reclaim(swarm, now);
            listeners.missing.is_some()
        };

        assert!(look(&mut swarm) && look(&mut swarm), "it is taken");
        drop(other);
        assert!(look(&mut swarm), "it is free for the first time");
        assert!(!look(&mut swarm));

        loop {
            if let SwarmEvent::NewListenAddr { address, .. } = swarm.select_next_some().await
                && address::tcp_port(&address) == Some(wanted)
            {
                return;
            }
        }
    }

    #[test]
    fn reserved_default_port_is_replaced_like_a_taken_one() {
        let refused = |kind: io::ErrorKind| {
            let ip = Ipv4Addr::LOCALHOST.into();
            let port = 4_700;
            let network = Network::Lobby;
            concerns_port(&NetError::Listen { ip, port, network, source: kind.into() })
        };

        assert!(refused(io::ErrorKind::PermissionDenied));
        assert!(!refused(io::ErrorKind::AddrNotAvailable));
    }

    #[test]
    fn port_is_free_on_every_address() {
        let ips = [Ipv4Addr::new(127, 0, 0, 1).into(), Ipv4Addr::new(127, 0, 0, 2).into()];

        let port = any_port(&ips);

        assert_ne!(port, 0);
        assert!(check_free(Network::Lobby, &ips, port).is_ok());
    }
}
