//! Listeners of the networks.
//!
//! Each network listens at one TCP port on all configured addresses. If its default port is taken,
//! for example by another node on this machine, it uses a free port, and moves to the default port
//! once that is released.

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

/// Interval of checks for a port that another program holds. The port is reclaimed only if it is
/// free twice in a row, because the program may be a Covey instance that is restarting.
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
    missing_port: Option<MissingPort>,
}

/// Port that the network should listen at, but that another program holds.
#[derive(Debug)]
struct MissingPort {
    port: u16,
    /// Time of the next check.
    next_check: Instant,
    /// `true` if the port was free at the last check.
    is_free: bool,
}

impl Listeners {
    /// Listens on `ips` at `configured_port`. Uses any free port instead if `configured_port` is 0,
    /// or is the default port and unavailable.
    pub(super) fn open<B: NetworkBehaviour>(
        swarm: &mut Swarm<B>,
        network: Network,
        ips: &[IpAddr],
        configured_port: u16,
    ) -> Result<Self, NetError> {
        let default_port = match network {
            Network::Lobby => DEFAULT_LOBBY_PORT,
            Network::Fabric => DEFAULT_FABRIC_PORT,
        };
        let ips = supported_ips(ips);
        if configured_port == 0 {
            let missing_port = None;
            return Self::bind_all(swarm, network, ips, any_port, missing_port);
        }

        match check_free(network, &ips, configured_port) {
            Ok(()) => {
                let missing_port = None;
                Self::bind_all(swarm, network, ips, |_| configured_port, missing_port)
            }
            Err(error) if configured_port == default_port && is_port_unavailable(&error) => {
                tracing::info!(%network, %error, "default port refused: using another");
                Self::bind_all(swarm, network, ips, any_port, Some(configured_port))
            }
            Err(error) => Err(error),
        }
    }

    /// Listens on all `ips` at the port that `choose_port` returns. `missing_port` is the port to
    /// move to once it is free.
    fn bind_all<B: NetworkBehaviour>(
        swarm: &mut Swarm<B>,
        network: Network,
        ips: Vec<IpAddr>,
        choose_port: impl FnOnce(&[IpAddr]) -> u16,
        missing_port: Option<u16>,
    ) -> Result<Self, NetError> {
        let ids = listen(swarm, network, &ips, choose_port(&ips))?;

        let next_check = Instant::now() + PORT_POLL_INTERVAL;
        let missing_port =
            missing_port.map(|port| MissingPort { port, next_check, is_free: false });
        Ok(Self { network, ips, ids, missing_port })
    }

    /// Moves to the configured port once the other program has released it. Open connections are
    /// not affected.
    pub(super) fn reclaim<B: NetworkBehaviour>(&mut self, swarm: &mut Swarm<B>, now: Instant) {
        let Self { network, ips, ids, missing_port } = self;
        let Some(MissingPort { port, next_check, is_free }) = missing_port else {
            return;
        };
        if now < *next_check {
            return;
        }

        // The port must be free twice in a row, in case its owner is only restarting.
        *next_check = now + PORT_POLL_INTERVAL;
        let was_free = *is_free;
        *is_free = check_free(*network, ips, *port).is_ok();
        if !(was_free && *is_free) {
            return;
        }

        match listen(swarm, *network, ips, *port) {
            Ok(new_ids) => {
                tracing::info!(%network, port, "configured port is free again");
                for old_id in std::mem::replace(ids, new_ids) {
                    swarm.remove_listener(old_id);
                }
                *missing_port = None;
            }
            Err(error) => tracing::debug!(%network, %error, "cannot bind the configured port"),
        }
    }
}

/// Removes `0.0.0.0` or `::` if the machine lacks that address family, unless no address would
/// remain.
fn supported_ips(ips: &[IpAddr]) -> Vec<IpAddr> {
    let mut usable_ips = ips.to_vec();
    usable_ips.retain(|ip| !ip.is_unspecified() || TcpListener::bind((*ip, 0)).is_ok());

    if usable_ips.is_empty() {
        ips.to_vec()
    } else {
        usable_ips
    }
}

/// Listens at `port` on all `ips`, or on none of them if one fails.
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

/// Returns a port that is free on all `ips`. Returns 0, which lets the system choose, if there is
/// only one address or if no common port was found.
fn any_port(ips: &[IpAddr]) -> u16 {
    let [first_ip, other_ips @ ..] = ips else { return 0 };
    if other_ips.is_empty() {
        return 0;
    }

    for _ in 0..BIND_ATTEMPTS {
        // The system picks a port on the first address. That socket is closed at once.
        let picked = TcpListener::bind((*first_ip, 0)).and_then(|listener| listener.local_addr());
        let Ok(address) = picked else { continue };

        let port = address.port();
        if other_ips.iter().all(|ip| TcpListener::bind((*ip, port)).is_ok()) {
            return port;
        }
    }

    0
}

/// Checks that a port is free on all `ips`.
///
/// The check binds a separate socket, because libp2p sets `SO_REUSEPORT` on its sockets. Two nodes
/// could otherwise listen on one port, and each would receive connections meant for the other.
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
fn is_port_unavailable(error: &NetError) -> bool {
    match error {
        NetError::PortTaken { .. } => true,
        NetError::Listen { source, .. } => source.kind() == io::ErrorKind::PermissionDenied,
        NetError::Setup { .. } => false,
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use futures::StreamExt as _;
    use libp2p::{identity::Keypair, swarm::SwarmEvent};

    use super::*;
    use crate::{config::SourceScope, lobby};

    #[tokio::test]
    async fn preferred_port_is_bound_once_its_owner_exits() {
        let port_owner = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let preferred_port = port_owner.local_addr().unwrap().port();
        let mut swarm = lobby::swarm(&Keypair::generate_ed25519(), SourceScope::Local).unwrap();
        let ips = vec![Ipv4Addr::LOCALHOST.into()];
        let mut listeners =
            Listeners::bind_all(&mut swarm, Network::Lobby, ips, any_port, Some(preferred_port))
                .unwrap();
        let mut now = Instant::now();
        let mut is_still_missing = |swarm: &mut _| {
            now += 2 * PORT_POLL_INTERVAL;
            listeners.reclaim(swarm, now);
            listeners.missing_port.is_some()
        };

        assert!(
            is_still_missing(&mut swarm) && is_still_missing(&mut swarm),
            "the port is still in use"
        );
        drop(port_owner);
        assert!(is_still_missing(&mut swarm), "the port is free for the first time");
        assert!(!is_still_missing(&mut swarm));

        loop {
            if let SwarmEvent::NewListenAddr { address, .. } = swarm.select_next_some().await
                && address::tcp_port(&address) == Some(preferred_port)
            {
                return;
            }
        }
    }

    #[test]
    fn reserved_default_port_is_replaced_like_a_taken_one() {
        let allows_other_port = |kind: io::ErrorKind| {
            let ip = Ipv4Addr::LOCALHOST.into();
            let port = 4_700;
            let network = Network::Lobby;
            is_port_unavailable(&NetError::Listen { ip, port, network, source: kind.into() })
        };

        assert!(allows_other_port(io::ErrorKind::PermissionDenied));
        assert!(!allows_other_port(io::ErrorKind::AddrNotAvailable));
    }

    #[test]
    fn port_is_free_on_every_address() {
        let ips = [Ipv4Addr::new(127, 0, 0, 1).into(), Ipv4Addr::new(127, 0, 0, 2).into()];

        let port = any_port(&ips);

        assert_ne!(port, 0);
        assert!(check_free(Network::Lobby, &ips, port).is_ok());
    }
}
