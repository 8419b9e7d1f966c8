//! Swarms over TCP with Noise and yamux; their transport preserves the cause of a failed dial.
//!
//! Both networks of a node build their libp2p swarm here. Two timeouts apply: `CONNECT_TIMEOUT`
//! bounds the TCP connection, and `DIAL_TIMEOUT` also includes the handshakes.

use std::{
    collections::HashSet,
    io,
    net::Ipv4Addr,
    num::NonZeroU8,
    pin::Pin,
    task::{Context, Poll, ready},
};

use futures::FutureExt as _;
use libp2p::{
    Multiaddr, PeerId, Swarm, Transport,
    core::{
        muxing::StreamMuxerBox,
        transport::{
            Boxed, DialOpts, ListenerId, TransportError, TransportEvent,
            timeout::{TransportTimeout, TransportTimeoutError},
        },
        upgrade::Version,
    },
    identity::Keypair,
    multiaddr::Protocol,
    noise,
    swarm::{Config as SwarmConfig, NetworkBehaviour},
    tcp, yamux,
};

use super::{
    address,
    hedged_dial::Hedged,
    interfaces,
    limits::{CONNECT_TIMEOUT, DIAL_TIMEOUT, MAX_DIAL_ADDRESSES},
};

/// Wrapper that keeps a TCP error visible, so that callers can tell "refused" from "timed out".
///
/// libp2p wraps errors in `Either`, whose `source` skips one level. With this extra level in
/// between, the `io::Error` stays in the chain of sources.
#[derive(Debug, thiserror::Error)]
#[error("TCP failed")]
struct TcpError(#[source] io::Error);

/// Creates a swarm without listeners, which tries all addresses of a dial at once.
pub(super) fn swarm<B: NetworkBehaviour>(
    key: &Keypair,
    yamux: yamux::Config,
    behaviour: B,
    config: SwarmConfig,
) -> Result<Swarm<B>, noise::Error> {
    let concurrency = u8::try_from(MAX_DIAL_ADDRESSES).ok().and_then(NonZeroU8::new);
    let config = config.with_dial_concurrency_factor(concurrency.unwrap_or(NonZeroU8::MIN));

    let transport = TransportTimeout::new(tcp(key, yamux)?, DIAL_TIMEOUT).boxed();
    Ok(Swarm::new(transport, behaviour, key.public().to_peer_id(), config))
}

/// Builds the transport: TCP, authenticated by Noise and multiplexed by yamux.
fn tcp(
    key: &Keypair,
    yamux: yamux::Config,
) -> Result<Boxed<(PeerId, StreamMuxerBox)>, noise::Error> {
    let noise = noise::Config::new(key)?;
    let hedged_tcp = Hedged::new(ZonedTransport::new);

    Ok(TransportTimeout::with_outgoing_timeout(hedged_tcp, CONNECT_TIMEOUT)
        .map_err(|error| match error {
            TransportTimeoutError::Timeout => TcpError(io::ErrorKind::TimedOut.into()),
            TransportTimeoutError::TimerError(error) | TransportTimeoutError::Other(error) => {
                TcpError(error)
            }
        })
        .upgrade(Version::V1Lazy)
        .authenticate(noise)
        .multiplex(yamux)
        .map(|(peer, muxer), _| (peer, StreamMuxerBox::new(muxer)))
        .boxed())
}

/// TCP transport that also dials link-local IPv6 addresses. libp2p's transport cannot, because it
/// drops their *zone*, the interface through which they are reached.
///
/// It also hides virtual addresses from the swarm, so that no protocol advertises them.
struct ZonedTransport {
    tcp: tcp::tokio::Transport,
    /// Listeners at `0.0.0.0`. Any other has an address that the user chose, which is not hidden.
    wildcards: HashSet<ListenerId>,
    /// Listening addresses of which the swarm was not told.
    hidden: HashSet<Multiaddr>,
}

impl ZonedTransport {
    fn new() -> Self {
        let tcp = tcp::tokio::Transport::new(tcp::Config::default().nodelay(true));
        Self { tcp, wildcards: HashSet::new(), hidden: HashSet::new() }
    }

    /// Returns `true` if `event` reports that a virtual address has come or gone.
    fn hides<U>(&mut self, event: &TransportEvent<U, io::Error>) -> bool {
        match event {
            TransportEvent::NewAddress { listener_id, listen_addr }
                if self.wildcards.contains(listener_id)
                    && ipv4_of(listen_addr).is_some_and(|ip| interfaces::is_virtual(ip.into())) =>
            {
                self.hidden.insert(listen_addr.clone());
                true
            }
            TransportEvent::AddressExpired { listen_addr, .. } => self.hidden.remove(listen_addr),
            _ => false,
        }
    }
}

fn ipv4_of(address: &Multiaddr) -> Option<Ipv4Addr> {
    match address.iter().next()? {
        Protocol::Ip4(ip) => Some(ip),
        _ => None,
    }
}

impl Transport for ZonedTransport {
    type Dial = <tcp::tokio::Transport as Transport>::Dial;
    type Error = io::Error;
    type ListenerUpgrade = <tcp::tokio::Transport as Transport>::ListenerUpgrade;
    type Output = tcp::tokio::TcpStream;

    fn listen_on(
        &mut self,
        id: ListenerId,
        address: Multiaddr,
    ) -> Result<(), TransportError<io::Error>> {
        if ipv4_of(&address) == Some(Ipv4Addr::UNSPECIFIED) {
            self.wildcards.insert(id);
        }
        self.tcp.listen_on(id, address)
    }

    fn remove_listener(&mut self, id: ListenerId) -> bool {
        self.wildcards.remove(&id);
        self.tcp.remove_listener(id)
    }

    fn dial(
        &mut self,
        address: Multiaddr,
        opts: DialOpts,
    ) -> Result<Self::Dial, TransportError<io::Error>> {
        let Some(socket) = address::zoned_socket_addr(&address) else {
            return self.tcp.dial(address, opts);
        };

        Ok(async move {
            let stream = tokio::net::TcpStream::connect(socket).await?;
            stream.set_nodelay(true)?;
            Ok(tcp::tokio::TcpStream(stream))
        }
        .boxed())
    }

    fn poll(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<TransportEvent<Self::ListenerUpgrade, io::Error>> {
        loop {
            let event = ready!(Pin::new(&mut self.tcp).poll(cx));
            if !self.hides(&event) {
                return Poll::Ready(event);
            }
        }
    }
}
