//! Hostile non-members: the protocols that they reach, and the memory that they cost.

#![expect(unreachable_code, reason = "the derive macro forwards events that can never occur")]

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use covey_node_logic::Input;
use covey_types::wire;
use futures::{AsyncReadExt as _, AsyncWriteExt as _, StreamExt as _};
use libp2p::{
    Multiaddr, PeerId, StreamProtocol, Swarm,
    identity::Keypair,
    swarm::{Config as SwarmConfig, DialError, NetworkBehaviour, SwarmEvent, dial_opts::DialOpts},
    yamux,
};
use libp2p_gossipsub as gossipsub;
use libp2p_identify as identify;
use libp2p_kad as kad;
use tokio::net::TcpStream;

use super::support::{WAIT_TIMEOUT, connected_pair, heartbeat};
use crate::{peer_id::peer_of, transport};

/// Allowed memory growth of the process under attack, in bytes: a quarter of the lobby's stated
/// worst case. The attackers run in the same process.
const MAX_GROWTH_BYTES: usize = 64 * 1024 * 1024;

/// Messages that an attacker sends.
const FLOOD_MESSAGES: usize = 10_000;

#[derive(NetworkBehaviour)]
struct Stranger {
    gossip: gossipsub::Behaviour,
    routing: kad::Behaviour<kad::store::MemoryStore>,
    identify: identify::Behaviour,
    streams: libp2p_stream::Behaviour,
}

#[tokio::test]
async fn intruder_reaches_no_protocol_of_the_fabric() {
    let (_a, b) = connected_pair().await;
    let mut stranger = stranger();
    let member = peer_of(b.node()).unwrap();
    let address: Multiaddr = over_tcp(b.fabric_port());
    stranger.behaviour_mut().routing.add_address(&member, address.clone());
    let mut control = stranger.behaviour().streams.new_control();
    stranger
        .dial(DialOpts::peer_id(member).addresses(vec![address]).build())
        .unwrap();
    let streams = tokio::spawn(async move {
        let mut opened_count = 0;
        for protocol in ["/covey/detect/1", "/covey/repair/1", "/covey/frames/1", "/covey/lobby/1"]
        {
            let protocol = StreamProtocol::new(protocol);
            opened_count += usize::from(control.open_stream(member, protocol).await.is_ok());
        }
        opened_count
    });

    // Collects all events until shortly after the connection is closed.
    let mut was_connected = false;
    let mut was_closed = false;
    let deadline = tokio::time::Instant::now() + Duration::from_secs(3);
    while let Ok(event) = tokio::time::timeout_at(deadline, stranger.select_next_some()).await {
        match event {
            SwarmEvent::Behaviour(StrangerEvent::Gossip(gossipsub::Event::Subscribed {
                ..
            })) => panic!("the intruder learned of a topic"),
            SwarmEvent::Behaviour(StrangerEvent::Identify(identify::Event::Received {
                ..
            })) => panic!("the intruder learned the node's identity"),
            SwarmEvent::Behaviour(StrangerEvent::Routing(
                kad::Event::OutboundQueryProgressed { stats, .. },
            )) => assert_eq!(stats.num_successes(), 0, "the intruder learned of members"),
            SwarmEvent::ConnectionClosed { .. } => was_closed = true,
            SwarmEvent::OutgoingConnectionError { error, .. } => {
                // Closed in the middle of the handshake, or dialled again by a protocol.
                assert!(
                    matches!(error, DialError::Transport(_) | DialError::NoAddresses),
                    "{error}"
                );
            }
            SwarmEvent::ConnectionEstablished { .. } => {
                was_connected = true;
                let own_peer = *stranger.local_peer_id();
                stranger.behaviour_mut().routing.get_closest_peers(own_peer);
            }
            _ => {}
        }
    }

    assert!(
        was_connected && was_closed,
        "the intruder gets a response, and its connection is closed"
    );
    assert_eq!(stranger.network_info().connection_counters().num_established(), 0);
    drop(stranger);
    assert_eq!(streams.await.unwrap(), 0, "the intruder opened a stream");
}

#[tokio::test]
async fn garbage_leaves_memory_bounded_and_members_unaffected() {
    let (a, mut b) = connected_pair().await;
    let member = peer_of(b.node()).unwrap();
    let address: Multiaddr = over_tcp(b.lobby_port());
    let mut attacker = stranger();
    let control = attacker.behaviour().streams.new_control();
    let dial = move || DialOpts::peer_id(member).addresses(vec![address.clone()]).build();
    attacker.dial(dial()).unwrap();
    let initial_bytes = resident_bytes();
    // The lobby closes a connection with too many streams; the attacker opens another.
    let swarm = tokio::spawn(async move {
        loop {
            let event = attacker.select_next_some().await;
            if let SwarmEvent::ConnectionClosed { .. } | SwarmEvent::OutgoingConnectionError { .. } =
                event
                && let Err(error) = attacker.dial(dial())
            {
                assert!(matches!(error, DialError::DialPeerConditionFalse(_)), "{error}");
            }
        }
    });

    let stream_count = Arc::new(AtomicUsize::new(0));
    let floods: Vec<_> = (0..3)
        .map(|_| tokio::spawn(flood(control.clone(), member, Arc::clone(&stream_count))))
        .collect();
    let mut heartbeat_count = 0;
    let deadline = Instant::now() + 6 * WAIT_TIMEOUT;
    while stream_count.load(Ordering::Relaxed) < FLOOD_MESSAGES {
        assert!(Instant::now() < deadline, "{stream_count:?} messages were accepted");
        a.net.send(b.node(), &heartbeat(heartbeat_count));
        assert_eq!(b.heartbeat().await, heartbeat_count);
        heartbeat_count += 1;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }

    for flood in floods {
        flood.await.unwrap();
    }
    assert!(heartbeat_count > 0);
    let growth = resident_bytes().saturating_sub(initial_bytes);
    assert!(growth < MAX_GROWTH_BYTES, "grew by {growth}");
    swarm.abort();
}

#[tokio::test]
async fn half_open_connections_leave_memory_bounded_and_members_unaffected() {
    let (mut a, mut b) = connected_pair().await;
    let initial_bytes = resident_bytes();
    let mut open_streams = Vec::new();

    for n in 0..1_000 {
        let port = if n % 2 == 0 { b.lobby_port() } else { b.fabric_port() };
        if let Ok(stream) = TcpStream::connect(("127.0.0.1", port)).await {
            open_streams.push(stream);
        }
    }
    a.net.send(b.node(), &heartbeat(1));
    assert_eq!(b.heartbeat().await, 1);
    let growth = resident_bytes().saturating_sub(initial_bytes);

    assert!(open_streams.len() >= 900, "{} connections were open", open_streams.len());
    assert!(growth < MAX_GROWTH_BYTES, "grew by {growth}");
    // Silent connections are closed after `DIAL_TIMEOUT`, so a member from the same address can
    // connect again.
    a.net.disconnect(b.node()).await;
    a.disconnected().await;
    let deadline = Instant::now() + WAIT_TIMEOUT;
    loop {
        a.net.dial(b.node(), b.fabric.clone()).await;
        match a.next().await {
            Ok(Input::Connected { .. }) => break,
            _ => assert!(Instant::now() < deadline, "the member comes back"),
        }
    }
}

/// Alternates garbage and oversized requests, each on a new stream, until the lobby has accepted
/// [`FLOOD_MESSAGES`] streams.
async fn flood(mut control: libp2p_stream::Control, to: PeerId, stream_count: Arc<AtomicUsize>) {
    let garbage = vec![wire::VERSION; 200];
    let oversized = vec![wire::VERSION; 64 * 1024];
    while stream_count.load(Ordering::Relaxed) < FLOOD_MESSAGES {
        let protocol = StreamProtocol::new("/covey/lobby/1");
        let Ok(mut stream) = control.open_stream(to, protocol).await else {
            tokio::time::sleep(Duration::from_millis(1)).await;
            continue;
        };
        let nth = stream_count.fetch_add(1, Ordering::Relaxed);
        let message = if nth.is_multiple_of(2) { &garbage } else { &oversized };
        // The lobby closes the stream when it has read enough, or when too many streams are unread.
        if stream.write_all(message).await.is_ok() && stream.close().await.is_ok() {
            let mut answer = Vec::new();
            let read = stream.read_to_end(&mut answer);
            drop(tokio::time::timeout(Duration::from_secs(5), read).await);
            assert!(answer.is_empty(), "garbage was answered");
        }
    }
}

fn over_tcp(port: u16) -> Multiaddr {
    format!("/ip4/127.0.0.1/tcp/{port}").parse().unwrap()
}

fn stranger() -> Swarm<Stranger> {
    let key = Keypair::generate_ed25519();
    let peer = key.public().to_peer_id();
    let routing = kad::Config::new(StreamProtocol::new("/covey/kad/1"));
    let mut gossip = gossipsub::Behaviour::new(
        gossipsub::MessageAuthenticity::Signed(key.clone()),
        gossipsub::Config::default(),
    )
    .unwrap();
    gossip
        .subscribe(&gossipsub::IdentTopic::new("covey/replica/1"))
        .unwrap();
    let identify = identify::Config::new("covey/1".to_owned(), key.public());
    let stranger = Stranger {
        gossip,
        routing: kad::Behaviour::with_config(peer, kad::store::MemoryStore::new(peer), routing),
        identify: identify::Behaviour::new(identify),
        streams: libp2p_stream::Behaviour::new(),
    };
    let config = SwarmConfig::with_tokio_executor();
    transport::swarm(&key, yamux::Config::default(), stranger, config).unwrap()
}

/// Returns the resident memory of the process. `/proc/self/statm` counts pages of 4 KiB.
fn resident_bytes() -> usize {
    let statm = std::fs::read_to_string("/proc/self/statm").unwrap();
    let pages: usize = statm.split_whitespace().nth(1).unwrap().parse().unwrap();
    pages * 4096
}
