//! Network stacks on loopback, and their events.

use std::{
    collections::BTreeSet,
    net::Ipv4Addr,
    sync::{Arc, Mutex},
    time::Duration,
};

use bytes::Bytes;
use covey_node_logic::{
    Input,
    message::{
        DetectorMessage, Hello, LivenessVersion, LobbyAnswer, LobbyRequest, LogVersion, Message,
    },
};
use covey_types::{ClusterId, Incarnation, NodeId, Wall};
use tokio::{
    sync::{Notify, mpsc},
    task::JoinSet,
};

use crate::{FrameSink, Net, NetConfig, NetEvent, StartedNet, TrafficClass, start};

/// Timeout of every wait, with a margin for a busy machine.
pub(super) const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

/// Network stack with all events that it emitted.
pub(super) struct Peer {
    pub(super) net: Net,
    pub(super) events: mpsc::Receiver<NetEvent>,
    pub(super) frames: Arc<Frames>,
    pub(super) fabric: Vec<String>,
    pub(super) lobby: Vec<String>,
}

/// Received frames, in order of arrival.
#[derive(Default)]
pub(super) struct Frames {
    received_frames: Mutex<Vec<Bytes>>,
    arrival: Notify,
    echoes: Mutex<JoinSet<()>>,
}

impl FrameSink for Frames {
    fn deliver(&self, _: TrafficClass, _: NodeId, frames: Vec<Bytes>) {
        self.received_frames.lock().unwrap().extend(frames);
        self.arrival.notify_one();
    }

    /// Echoes all bytes.
    fn accept(&self, _: NodeId, tunnel: crate::Tunnel) {
        self.echoes.lock().unwrap().spawn(async {
            let (mut reader, mut writer) = tokio::io::split(tunnel);
            drop(tokio::io::copy(&mut reader, &mut writer).await);
        });
    }
}

impl Frames {
    /// Waits until at least `count` frames have arrived, and takes all of them.
    pub(super) async fn wait_for(&self, count: usize) -> Vec<Bytes> {
        let wait = async {
            while self.received_frames.lock().unwrap().len() < count {
                self.arrival.notified().await;
            }
        };
        tokio::time::timeout(WAIT_TIMEOUT, wait).await.expect("frames come");
        std::mem::take(&mut *self.received_frames.lock().unwrap())
    }
}

/// Returns the configuration of a network stack on loopback, with any free ports.
pub(super) fn config(seed: u8) -> NetConfig {
    NetConfig {
        lobby_port: 0,
        fabric_port: 0,
        listen: vec![Ipv4Addr::LOCALHOST.into()],
        mdns: false,
        ..NetConfig::new([seed; 32])
    }
}

impl Peer {
    pub(super) async fn start(config: NetConfig) -> Self {
        let frames = Arc::new(Frames::default());
        let StartedNet { net, events, fabric } = start(config).unwrap();
        fabric.start(Arc::clone(&frames) as _);
        let mut peer = Self { net, events, frames, fabric: vec![], lobby: vec![] };
        while peer.fabric.is_empty() || peer.lobby.is_empty() {
            match peer.next().await {
                Ok(Input::Listening { addresses }) => peer.fabric = addresses,
                Ok(Input::LobbyListening { addresses }) => peer.lobby = addresses,
                event => panic!("{event:?} before listening"),
            }
        }
        peer
    }

    pub(super) fn node(&self) -> NodeId {
        self.net.node()
    }

    pub(super) fn lobby_port(&self) -> u16 {
        port_of(&self.lobby)
    }

    pub(super) fn fabric_port(&self) -> u16 {
        port_of(&self.fabric)
    }

    pub(super) async fn next(&mut self) -> NetEvent {
        let event = tokio::time::timeout(WAIT_TIMEOUT, self.events.recv()).await;
        event
            .expect("an event arrives")
            .expect("the network layer is running")
    }

    /// Returns the first event that `extract` accepts, and skips the others.
    pub(super) async fn wait_for<T>(&mut self, extract: impl Fn(NetEvent) -> Option<T>) -> T {
        loop {
            if let Some(value) = extract(self.next().await) {
                return value;
            }
        }
    }

    pub(super) async fn allow(&self, members: &[NodeId]) {
        self.net.allow(members.iter().copied().collect::<BTreeSet<_>>()).await;
    }

    pub(super) async fn connected(&mut self) -> NodeId {
        self.wait_for(|event| match event {
            Ok(Input::Connected { peer }) => Some(peer),
            Ok(Input::DialFailed { failure, .. }) => panic!("dial failed: {failure:?}"),
            _ => None,
        })
        .await
    }

    pub(super) async fn disconnected(&mut self) -> NodeId {
        self.wait_for(|event| match event {
            Ok(Input::Disconnected { peer }) => Some(peer),
            _ => None,
        })
        .await
    }

    /// Waits for the next heartbeat from a member, and returns its sequence number.
    pub(super) async fn heartbeat(&mut self) -> u64 {
        self.wait_for(|event| match event {
            Ok(Input::Message {
                message: Message::Detector(DetectorMessage::Heartbeat { seq, .. }),
                ..
            }) => Some(seq),
            _ => None,
        })
        .await
    }

    /// Answers the next `Hello` in the lobby, and returns its sender.
    pub(super) async fn answer_hello(&mut self) -> NodeId {
        let (from, ticket) = self
            .wait_for(|event| match event {
                Ok(Input::LobbyAsked { from, ticket, request: LobbyRequest::Hello(_), .. }) => {
                    Some((from, ticket))
                }
                _ => None,
            })
            .await;
        self.net
            .lobby_answer(ticket, LobbyAnswer::Hello(hello("answerer")))
            .await;
        from
    }
}

/// Returns two connected members, of which the first dialled the second.
pub(super) async fn connected_pair() -> (Peer, Peer) {
    let mut a = Peer::start(config(1)).await;
    let mut b = Peer::start(config(2)).await;
    a.allow(&[b.node()]).await;
    b.allow(&[a.node()]).await;
    a.net.dial(b.node(), b.fabric.clone()).await;
    assert_eq!(a.connected().await, b.node());
    assert_eq!(b.connected().await, a.node());
    (a, b)
}

pub(super) fn heartbeat(seq: u64) -> Message {
    let version = LivenessVersion { incarnation: Incarnation(1), refuted: 0 };
    let log = LogVersion::CURRENT;
    Message::Detector(DetectorMessage::Heartbeat { version, seq, resuming: false, log })
}

pub(super) fn hello(name: &str) -> Hello {
    Hello {
        name: name.to_owned(),
        cluster: ClusterId([3; 32]),
        cluster_name: "test".to_owned(),
        founded: Wall(1),
        members: 1,
        admits: true,
        version: "0.1.0".to_owned(),
        os: "linux".to_owned(),
        log: LogVersion::CURRENT,
    }
}

fn port_of(addresses: &[String]) -> u16 {
    let tcp = addresses.iter().find_map(|address| address.split("/tcp/").nth(1));
    tcp.unwrap().parse().unwrap()
}
