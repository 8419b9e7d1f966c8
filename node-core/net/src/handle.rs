//! Handle through which the node's event loop (the *driver*) uses the networks.
//!
//! Most methods queue a command for the task of the *lobby* (discovery and joining) or of the
//! *fabric* (traffic between members). Messages to a connected member bypass those tasks, and go
//! straight into the member's send queue.

use std::{collections::BTreeSet, sync::Arc, time::Instant};

use bytes::Bytes;
use covey_node_logic::message::{Hello, LobbyAnswer, LobbyRequest, Message, Publication};
use covey_os::task::TaskSet;
use covey_types::{ContentId, Name, NodeId, Ticket, wire};
use futures::future::BoxFuture;
use tokio::sync::{Semaphore, mpsc, oneshot};

use super::{
    address::TypedAddress,
    address_book::AddressBook,
    config::PeerAddresses,
    diagnostics::{Evidence, PortReport},
    duplicate_identity::DetectedDuplicate,
    error::{DialAddressError, Network, SendError},
    event::Tunnel,
    fabric,
    gone::GoneMembers,
    interfaces,
    lanes::{Lane, SendQueues},
    limits::{MAX_TUNNELS, PROVIDER_QUEUE},
    lobby, local_names,
    multicast::Beacons,
};

/// Handle of the running networks; cheap to clone. Dropping the last clone stops the networks.
///
/// The asynchronous methods wait for room in a bounded queue, not for the network. This wait cannot
/// deadlock, because the networks never wait for the driver. All methods are cancel safe: a
/// cancelled call has no effect. After [`stop`](Self::stop) no method has an effect.
#[derive(Clone, Debug)]
pub struct Net {
    node: NodeId,
    table: SendQueues,
    book: AddressBook,
    lobby: mpsc::Sender<lobby::LobbyCommand>,
    fabric: mpsc::Sender<fabric::FabricCommand>,
    evidence_sources: EvidenceSources,
    tasks: TaskSet,
    /// One permit for each tunnel that this node may still open.
    tunnels: Arc<Semaphore>,
    gone: GoneMembers,
}

/// Inputs of `Net::evidence` that it does not get from the tasks of the lobby and the fabric.
#[derive(Clone, Debug)]
pub(super) struct EvidenceSources {
    /// Multicast beacons, unless multicast is off.
    pub(super) beacons: Option<Beacons>,
    pub(super) duplicates: DetectedDuplicate,
    /// Configured ports of the lobby and the fabric.
    pub(super) ports: (u16, u16),
}

impl Net {
    pub(super) fn new(
        node: NodeId,
        table: SendQueues,
        book: AddressBook,
        lobby: mpsc::Sender<lobby::LobbyCommand>,
        fabric: mpsc::Sender<fabric::FabricCommand>,
        evidence_sources: EvidenceSources,
        tasks: TaskSet,
    ) -> Self {
        let tunnels = Arc::new(Semaphore::new(MAX_TUNNELS));
        let gone = GoneMembers::default();
        Self { node, table, book, lobby, fabric, evidence_sources, tasks, tunnels, gone }
    }

    /// Returns the id of this node.
    #[must_use]
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// Sends a message to a connected member. The message is dropped if the member is not connected
    /// or its queue is full.
    pub fn send(&self, to: NodeId, message: &Message) {
        let bytes = wire::encode(message);
        if let Err(error) = self.table.send(to, message.lane().into(), bytes.into()) {
            tracing::debug!(peer = ?to, %error, "message lost");
        }
    }

    /// Sends a frame (an encoded agent message) to a connected member. This is the hot path: it
    /// takes no lock and never waits.
    ///
    /// Frames arrive in sending order and at most once. Frames in flight are lost with the
    /// connection.
    ///
    /// # Errors
    ///
    /// See [`SendError`].
    pub fn send_frame(&self, to: NodeId, frame: Bytes) -> Result<(), SendError> {
        self.table.send(to, Lane::Frames, frame)
    }

    /// Sends a message of the Raft group to a connected member, as [`Self::send_frame`] does.
    ///
    /// # Errors
    ///
    /// See [`SendError`].
    pub fn send_to_group(&self, to: NodeId, message: Bytes) -> Result<(), SendError> {
        self.table.send(to, Lane::Group, message)
    }

    /// Opens a byte stream to a connected member, and waits while too many are open. The member
    /// receives the stream by [`FrameSink::accept`](super::FrameSink::accept).
    ///
    /// # Errors
    ///
    /// [`SendError::NotConnected`], also if the member refuses the stream.
    pub async fn open_tunnel(&self, to: NodeId) -> Result<Tunnel, SendError> {
        // The semaphore is never closed, so this cannot fail.
        let permit = Arc::clone(&self.tunnels).acquire_owned().await.ok();
        let (reply, tunnel) = oneshot::channel();
        self.send_to_fabric(fabric::FabricCommand::OpenTunnel { to, permit, reply })
            .await;

        let tunnel = tunnel.await.map_err(|_| SendError::NotConnected)?;
        Ok(Box::new(tunnel))
    }

    /// Replaces the members that the failure detector regards as down, asleep or left.
    pub fn set_gone(&self, members: BTreeSet<NodeId>) {
        self.gone.set(members);
    }

    /// Waits until `peer` has been [gone](Self::set_gone) for a few seconds.
    pub fn until_gone(&self, peer: NodeId) -> BoxFuture<'static, ()> {
        self.gone.until_gone(peer)
    }

    /// Makes a tunnel to `peer` fail instead of waiting beyond [`Self::until_gone`].
    #[must_use]
    pub fn watch_tunnel(&self, peer: NodeId, tunnel: Tunnel) -> Tunnel {
        self.gone.watch(peer, tunnel)
    }

    /// Tells the members that they can download `content` from this node. The announcement is
    /// dropped if the queue is full.
    pub fn provide(&self, content: ContentId) {
        let _ = self.fabric.try_send(fabric::FabricCommand::Provide(content));
    }

    /// Searches for nodes that have announced `content`. They arrive on the channel as they are
    /// found, within about three seconds.
    pub async fn providers(&self, content: ContentId) -> mpsc::Receiver<NodeId> {
        let (provider_sender, providers) = mpsc::channel(PROVIDER_QUEUE);
        self.send_to_fabric(fabric::FabricCommand::FindProviders(content, provider_sender))
            .await;
        providers
    }

    /// Returns `true` if the member can receive messages.
    #[must_use]
    pub fn is_connected(&self, peer: NodeId) -> bool {
        self.table.contains(peer)
    }

    /// Publishes to all members. The publication is dropped if the queue is full.
    pub fn publish(&self, publication: Publication) {
        let _ = self.fabric.try_send(fabric::FabricCommand::Publish(publication));
    }

    /// Replaces the allow list of the fabric and closes the connections of all other peers.
    pub async fn allow(&self, members: BTreeSet<NodeId>) {
        self.send_to_fabric(fabric::FabricCommand::Allow(members)).await;
    }

    /// Opens a connection to a member, in addition to any existing one, at `addresses` or at known
    /// addresses.
    ///
    /// A dial to an unreachable member fails within about two seconds, and a stalled handshake
    /// within eight. Looking up the address takes about four seconds more.
    pub async fn dial(&self, peer: NodeId, addresses: Vec<String>) {
        self.send_to_fabric(fabric::FabricCommand::Dial(peer, addresses))
            .await;
    }

    /// Closes every fabric connection to a peer.
    pub async fn disconnect(&self, peer: NodeId) {
        self.send_to_fabric(fabric::FabricCommand::Disconnect(peer)).await;
    }

    /// Sets the greeting with which this node introduces itself at an address that a user entered.
    pub async fn set_hello(&self, hello: Hello) {
        self.send_to_lobby(lobby::LobbyCommand::SetHello(hello)).await;
    }

    /// Sends a request to a node in the lobby; the result is reported as
    /// [`LobbyAnswered`](covey_node_logic::Input::LobbyAnswered).
    pub async fn lobby_request(&self, ticket: Ticket, to: NodeId, request: LobbyRequest) {
        self.send_to_lobby(lobby::LobbyCommand::Request { ticket, to, request })
            .await;
    }

    /// Records lobby addresses at which `node` is said to listen, for later dials.
    pub async fn lobby_located(&self, node: NodeId, addresses: Vec<String>) {
        self.send_to_lobby(lobby::LobbyCommand::Located(node, addresses))
            .await;
    }

    /// Answers a lobby request of another node.
    pub async fn lobby_answer(&self, ticket: Ticket, answer: LobbyAnswer) {
        self.send_to_lobby(lobby::LobbyCommand::Answer(ticket, answer)).await;
    }

    /// Returns the node at an address typed by a person: `host`, `host:port`, an IP address, or a
    /// multiaddress. The node is also reported as [`Found`](covey_node_logic::Input::Found).
    ///
    /// # Errors
    ///
    /// See [`DialAddressError`], within about ten seconds.
    pub async fn lobby_dial(&self, address: &str) -> Result<NodeId, DialAddressError> {
        let addresses = TypedAddress::parse(address)?.resolve().await?;
        let (reply, answer) = oneshot::channel();
        self.send_to_lobby(lobby::LobbyCommand::Dial(addresses, reply)).await;
        answer.await.unwrap_or(Err(DialAddressError::Stopped))
    }

    /// Returns the known addresses of members, to be stored on disk for the next start.
    #[must_use]
    pub fn address_book(&self) -> Vec<PeerAddresses> {
        self.book.snapshot()
    }

    /// Collects evidence about discovery: interfaces, multicast, ports, discovery sources, and the
    /// paths to and from each node known in the lobby.
    ///
    /// Asks all nodes on the LAN to announce themselves, and each known node to dial this one; ends
    /// within about six seconds. After [`stop`](Self::stop) the networks contribute no evidence.
    pub async fn evidence(&self) -> Evidence {
        let (reply, fabric_receiver) = oneshot::channel();
        self.send_to_fabric(fabric::FabricCommand::Report(reply)).await;
        let (routing_report, fabric_port) = match fabric_receiver.await {
            Ok((report, port)) => (Some(report), port),
            Err(_) => (None, None),
        };

        // Check multicast first. The nodes answer with fresh announcements, which tell the peer
        // check below who is really on the LAN now, and at which address.
        let started_at = Instant::now();
        let multicast = match &self.evidence_sources.beacons {
            Some(beacons) => Some(beacons.check().await),
            None => None,
        };

        let (reply, peers_receiver) = oneshot::channel();
        let check = lobby::LobbyCommand::Check {
            // Port 0 stands for a fabric that is not listening.
            fabric_port: fabric_port.unwrap_or_default(),
            started_at,
            reply,
        };
        self.send_to_lobby(check).await;
        let peers = peers_receiver.await;

        let (reply, lobby_receiver) = oneshot::channel();
        self.send_to_lobby(lobby::LobbyCommand::Report(reply)).await;
        let mut lobby = lobby_receiver.await.unwrap_or_default();
        lobby.sources.extend(routing_report);
        lobby
            .sources
            .sort_by(|a, b| (a.kind, &a.target).cmp(&(b.kind, &b.target)));

        let (configured_lobby_port, configured_fabric_port) = self.evidence_sources.ports;
        Evidence {
            interfaces: interfaces::addresses().unwrap_or_default(),
            multicast,
            ports: vec![
                PortReport {
                    network: Network::Lobby,
                    configured_port: configured_lobby_port,
                    bound_port: lobby.port,
                },
                PortReport {
                    network: Network::Fabric,
                    configured_port: configured_fabric_port,
                    bound_port: fabric_port,
                },
            ],
            sources: lobby.sources,
            peers: peers.unwrap_or_default(),
            other_versions: lobby.other_versions,
            duplicate: self.evidence_sources.duplicates.get(),
        }
    }

    /// Acts as if another process with this node's id had been seen at the address `lobby`.
    #[cfg(test)]
    pub(super) async fn on_duplicate_identity(&self, lobby: std::net::SocketAddr) {
        self.send_to_lobby(lobby::LobbyCommand::Suspect(lobby)).await;
    }

    /// Announces an agent by multicast DNS as `NAME.local`, with a service at `port`, until
    /// the future is dropped. Returns at once if multicast is off.
    pub async fn announce(&self, agent: &Name, port: u16) {
        if self.evidence_sources.beacons.is_some() {
            local_names::announce(agent, port).await;
        }
    }

    /// Closes every connection and stops listening; returns when both networks have ended.
    pub async fn stop(&self) {
        self.send_to_fabric(fabric::FabricCommand::Stop).await;
        self.send_to_lobby(lobby::LobbyCommand::Stop).await;
        self.tasks.join().await;
    }

    /// Returns the long-lived tasks of the networks. The networks no longer work once one of these
    /// tasks has [panicked](TaskSet::panic).
    #[must_use]
    pub fn tasks(&self) -> &TaskSet {
        &self.tasks
    }

    async fn send_to_lobby(&self, command: lobby::LobbyCommand) {
        if self.lobby.send(command).await.is_err() {
            tracing::debug!("the lobby has stopped");
        }
    }

    async fn send_to_fabric(&self, command: fabric::FabricCommand) {
        if self.fabric.send(command).await.is_err() {
            tracing::debug!("the fabric has stopped");
        }
    }
}
