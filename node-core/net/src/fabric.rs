//! The *fabric*: the network that connects the members of a cluster.
//!
//! A single task owns the libp2p swarm. It executes the commands of the `Net` handle, and reports
//! connections and gossip to the *driver*, the node's event loop. Messages between two members do
//! not pass through this task: they travel on *lanes*, long-lived streams with their own tasks.
//!
//! # Invariants
//!
//! - **F1 Members only.** A connection of a peer outside the allow list is closed before any
//!   protocol handles it.
//! - **F2 Reported once.** The driver gets `Input::Connected` when a member first accepts a stream,
//!   and `Input::Disconnected` when its last connection closes. Each further connection in between
//!   is reported as `Input::Renewed`. A peer that closes at once is never reported as connected.

mod behaviour;
mod dials;
mod gossip;
mod member;
mod members;
mod providers;
mod streams;

pub(super) use behaviour::{FabricBehaviour, swarm};
pub(super) use dials::failure_of;

use std::{collections::BTreeSet, sync::Arc, time::Instant};

use covey_node_logic::{Input, message::Publication, outbox::DialFailure};
use covey_os::timer::Ticker;
use covey_types::{ContentId, DurationExt as _, NodeId};
use futures::StreamExt as _;
use libp2p::{
    Multiaddr, PeerId, Swarm,
    swarm::{
        ConnectionId, DialError, SwarmEvent,
        dial_opts::{DialOpts, PeerCondition},
    },
};
use libp2p_gossipsub as gossipsub;
use libp2p_identify as identify;
use libp2p_kad as kad;
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};

use self::{
    behaviour::FabricBehaviourEvent,
    dials::{Dials, PendingDial},
    members::{ConnectedMembers, MemberEnd},
    providers::Providers,
};
use super::{
    address,
    address_book::{AddressBook, AddressOrigin},
    diagnostics::{SourceKind, SourceReport, SourceState},
    event::{FabricTunnel, FrameSink, NetEvent},
    lanes::{self, BrokenStream, Lane, SendQueues, StreamRequest},
    limits::TICK_INTERVAL,
    listen::Listeners,
    outbox::DriverOutbox,
    peer_id::{node_of, peer_of},
};

/// Command to the fabric.
#[derive(Debug)]
pub(super) enum FabricCommand {
    /// Publishes to all members.
    Publish(Publication),
    /// Replaces the allow list.
    Allow(BTreeSet<NodeId>),
    /// Opens a connection, in addition to any existing one. The strings are multiaddresses to try.
    Dial(NodeId, Vec<String>),
    /// Closes every connection to a member.
    Disconnect(NodeId),
    /// Opens a tunnel (a raw byte stream) to a member. On failure, `reply` is dropped.
    OpenTunnel {
        to: NodeId,
        permit: Option<OwnedSemaphorePermit>,
        reply: oneshot::Sender<FabricTunnel>,
    },
    /// Tells the other members that they can download this content from this node.
    Provide(ContentId),
    /// Searches for members that have this content. The sender is dropped when the search ends.
    FindProviders(ContentId, mpsc::Sender<NodeId>),
    /// Reports the state of the routing table and the TCP port of the fabric.
    Report(oneshot::Sender<(SourceReport, Option<u16>)>),
    Stop,
}

/// Components of the fabric's task.
pub(super) struct FabricParts {
    pub(super) swarm: Swarm<FabricBehaviour>,
    pub(super) listeners: Listeners,
    pub(super) node: NodeId,
    /// Send queues of connected members.
    pub(super) table: SendQueues,
    pub(super) book: AddressBook,
    /// Queue to the driver.
    pub(super) events: mpsc::Sender<NetEvent>,
    /// Receives the messages of agents and of Raft, which bypass the driver.
    pub(super) sink: Arc<dyn FrameSink>,
    /// `true` if loopback addresses are published too, for other instances on this machine.
    pub(super) same_machine: bool,
}

/// Task of the fabric.
pub(super) struct Fabric {
    swarm: Swarm<FabricBehaviour>,
    listeners: Listeners,
    node: NodeId,
    book: AddressBook,
    outbox: DriverOutbox,
    members: ConnectedMembers,
    /// Allow list: connections from any other peer are closed at once.
    allowed: BTreeSet<NodeId>,
    dials: Dials,
    providers: Providers,
    /// Addresses on which the fabric currently listens.
    listening: Vec<Multiaddr>,
    same_machine: bool,
    /// Time at which the last Kademlia query ended.
    last_query: Option<Instant>,
    /// Reports from the lanes' writer tasks about streams that they can no longer write to.
    broken_streams: mpsc::Receiver<BrokenStream>,
}

impl Fabric {
    pub(super) fn new(parts: FabricParts) -> Self {
        let (members, broken_streams) =
            ConnectedMembers::new(parts.table, parts.events.clone(), parts.sink);
        Self {
            swarm: parts.swarm,
            listeners: parts.listeners,
            node: parts.node,
            book: parts.book,
            outbox: DriverOutbox::new(parts.events),
            members,
            allowed: BTreeSet::new(),
            dials: Dials::default(),
            providers: Providers::default(),
            listening: Vec::new(),
            same_machine: parts.same_machine,
            last_query: None,
            broken_streams,
        }
    }

    /// Runs until stopped or until the last handle is dropped.
    pub(super) async fn run(mut self, mut commands: mpsc::Receiver<FabricCommand>) {
        let mut tick = Ticker::new(TICK_INTERVAL);
        loop {
            tokio::select! {
                command = commands.recv() => match command {
                    None | Some(FabricCommand::Stop) => break,
                    Some(command) => self.on_command(command),
                },
                event = self.swarm.select_next_some() => self.on_event(event),
                Some(broken) = self.broken_streams.recv() => self.members.on_stream_broken(broken),
                () = tick.tick() => self.on_tick(),
                () = self.outbox.drain() => {}
            }
        }

        self.members.forget_all();
    }

    fn on_command(&mut self, command: FabricCommand) {
        match command {
            FabricCommand::Publish(publication) => {
                gossip::publish(&mut self.swarm.behaviour_mut().gossip, &publication);
            }
            FabricCommand::Allow(allowed) => self.allow(allowed),
            FabricCommand::Dial(node, addresses) => self.dial(node, &addresses),
            FabricCommand::Disconnect(node) => self.disconnect(node),
            FabricCommand::OpenTunnel { to, permit, reply } => {
                if let Some((peer, connection)) = self.members.newest_connection(to)
                    && let Some(guard) = self.members.tunnel_guard(connection, permit)
                {
                    let request = StreamRequest::Tunnel(guard, reply);
                    self.swarm.behaviour_mut().lanes.open(peer, connection, request);
                }
            }
            FabricCommand::Provide(content) => {
                let own_peer = *self.swarm.local_peer_id();
                self.providers
                    .provide(&mut self.swarm.behaviour_mut().routing, own_peer, content);
            }
            FabricCommand::FindProviders(content, provider_sender) => {
                let routing = &mut self.swarm.behaviour_mut().routing;
                self.providers.search(routing, content, provider_sender);
            }
            FabricCommand::Report(reply) => {
                // The requester may have given up.
                let _ = reply.send(self.report());
            }
            // `run` handles this command.
            FabricCommand::Stop => {}
        }
    }

    /// Replaces the allow list, and disconnects the nodes that are no longer on it.
    fn allow(&mut self, allowed: BTreeSet<NodeId>) {
        let allow_list = &mut self.swarm.behaviour_mut().allowed;
        for peer in allowed.difference(&self.allowed).filter_map(|node| peer_of(*node)) {
            allow_list.allow_peer(peer);
        }

        let removed_nodes: Vec<_> = self.allowed.difference(&allowed).copied().collect();
        for peer in removed_nodes.iter().filter_map(|node| peer_of(*node)) {
            allow_list.disallow_peer(peer);
        }

        self.book.set_members(allowed.clone());
        self.allowed = allowed;
        for node in removed_nodes {
            self.disconnect(node);
        }
    }

    /// Closes the connections to a member. The disconnect is reported at once, because a dead
    /// connection may take minutes to close.
    fn disconnect(&mut self, node: NodeId) {
        let Some((peer, was_reported)) = self.members.forget(node) else {
            return;
        };

        if self.swarm.disconnect_peer_id(peer).is_err() {
            tracing::debug!(peer = ?node, "peer was already disconnected");
        }
        if was_reported {
            self.outbox.send(Input::Disconnected { peer: node });
        }
    }

    /// Dials a member at `addresses` and at the addresses in the address book.
    fn dial(&mut self, node: NodeId, addresses: &[String]) {
        if self.dials.is_dial_throttled(node, Instant::now()) {
            return;
        }
        let Some(peer) = peer_of(node) else {
            return self.dial_failed(node, DialFailure::Unreachable);
        };

        let attempt = self.dials.count_dial(node);
        let candidates = self.book.fabric(node, address::parse_all(addresses), attempt);
        if candidates.is_empty() {
            // Other members may know an address. The dial continues in `on_lookup`.
            let query = self.swarm.behaviour_mut().routing.get_closest_peers(peer);
            self.dials.record_lookup(query, node);
            return;
        }

        self.dial_at(node, peer, candidates);
    }

    /// Starts one dial, which tries all usable `candidates` in parallel.
    fn dial_at(&mut self, node: NodeId, peer: PeerId, candidates: Vec<Multiaddr>) {
        let addresses = address::dialable_addresses(candidates, &self.listening);
        if addresses.is_empty() {
            return self.dial_failed(node, DialFailure::Unreachable);
        }

        tracing::debug!(peer = ?node, ?addresses, "dialling a member");
        // The dial uses a new local port. From the listening port, a second connection to the same
        // address would have the same TCP endpoints as the first.
        let dial = DialOpts::peer_id(peer)
            .condition(PeerCondition::Always)
            .addresses(addresses.clone())
            .allocate_new_port()
            .build();
        let id = dial.connection_id();

        match self.swarm.dial(dial) {
            Ok(()) => self
                .dials
                .record_dial(id, PendingDial::new(node, addresses, Instant::now())),
            Err(error) => self.dial_failed(node, failure_of(&error)),
        }
    }

    fn dial_failed(&mut self, peer: NodeId, failure: DialFailure) {
        self.outbox.send(Input::DialFailed { peer, failure });
    }

    fn on_event(&mut self, event: SwarmEvent<FabricBehaviourEvent>) {
        match event {
            SwarmEvent::Behaviour(event) => self.on_behaviour(event),

            SwarmEvent::ConnectionEstablished { peer_id, connection_id, endpoint, .. } => {
                self.on_established(peer_id, connection_id, endpoint.get_remote_address());
            }
            SwarmEvent::ConnectionClosed { connection_id, cause, .. } => {
                let cause = cause.map(|cause| cause.to_string());
                self.on_closed(connection_id, cause.as_deref());
            }
            SwarmEvent::OutgoingConnectionError { connection_id, error, .. } => {
                self.on_dial_error(connection_id, &error);
            }
            SwarmEvent::IncomingConnectionError { send_back_addr, error, .. } => {
                tracing::debug!(address = %send_back_addr, %error, "incoming connection failed");
            }

            SwarmEvent::NewListenAddr { address, .. } => {
                self.listening.push(address);
                self.publish_listen_addresses();
            }
            SwarmEvent::ExpiredListenAddr { address, .. } => {
                self.listening.retain(|listening| *listening != address);
                self.publish_listen_addresses();
            }
            SwarmEvent::ListenerClosed { addresses, reason, .. } => {
                if let Err(error) = reason {
                    tracing::warn!(?addresses, %error, "fabric stopped listening on an address");
                }
                self.listening.retain(|listening| !addresses.contains(listening));
                self.publish_listen_addresses();
            }
            _ => {}
        }
    }

    fn on_established(&mut self, peer: PeerId, connection: ConnectionId, remote: &Multiaddr) {
        // A connection is *requested* if it comes from a dial that the driver asked for.
        let is_requested = self.dials.end_dial(connection).is_some();
        let Some(node) = node_of(&peer) else { return };

        // Only a dialled address is worth remembering. An incoming connection does not show at
        // which port the member listens.
        if is_requested {
            let reached = vec![address::without_peer(remote)];
            self.book.add_fabric_addresses(node, AddressOrigin::Reached, reached);
            self.dials.reset(node);
        }

        self.members.add_connection(node, peer, connection, is_requested);
    }

    fn open_lane(&mut self, peer: PeerId, connection: ConnectionId, lane: Lane) {
        self.swarm
            .behaviour_mut()
            .lanes
            .open(peer, connection, StreamRequest::Lane(lane));
    }

    fn on_closed(&mut self, connection: ConnectionId, cause: Option<&str>) {
        let Some(closed) = self.members.on_closed(connection) else {
            return;
        };
        tracing::debug!(peer = ?closed.node, ?cause, end = ?closed.end, "connection closed");

        for (connection, lane) in closed.reopen {
            self.open_lane(closed.peer, connection, lane);
        }

        match closed.end {
            MemberEnd::Disconnected => self.outbox.send(Input::Disconnected { peer: closed.node }),
            MemberEnd::Denied => self.dial_failed(closed.node, DialFailure::Denied),
            MemberEnd::Remains | MemberEnd::Unnoticed => {}
        }
    }

    fn on_dial_error(&mut self, connection: ConnectionId, error: &DialError) {
        let Some(dial) = self.dials.end_dial(connection) else {
            return;
        };
        let node = dial.node;
        let failure = failure_of(error);
        tracing::debug!(peer = ?node, ?failure, %error, "dial failed");

        // If a different node answered at one address, the other addresses get another try.
        let remaining = dial.remaining_addresses(error);
        match peer_of(node) {
            Some(peer) if !remaining.is_empty() => self.dial_at(node, peer, remaining),
            _ => self.dial_failed(node, failure),
        }
    }

    fn on_behaviour(&mut self, event: FabricBehaviourEvent) {
        match event {
            FabricBehaviourEvent::Lanes(event) => self.on_stream(event),
            FabricBehaviourEvent::Gossip(gossipsub::Event::Message {
                propagation_source,
                message_id,
                message,
            }) => {
                let (acceptance, valid_publication) =
                    gossip::check(&message, |node| self.allowed.contains(&node));
                self.swarm.behaviour_mut().gossip.report_message_validation_result(
                    &message_id,
                    &propagation_source,
                    acceptance,
                );

                // Gossip is dropped if the driver is busy. Members regularly compare their state,
                // which repairs the loss.
                if let Some((from, publication)) = valid_publication {
                    self.outbox.offer(Input::Published { from, publication });
                }
            }
            FabricBehaviourEvent::Routing(event) => self.on_routing(event),
            FabricBehaviourEvent::Identify(identify::Event::Received { peer_id, info, .. }) => {
                self.on_identified(peer_id, &info.listen_addrs);
            }
            FabricBehaviourEvent::Gossip(_) | FabricBehaviourEvent::Identify(_) => {}
            FabricBehaviourEvent::Allowed(never)
            | FabricBehaviourEvent::Limits(never)
            | FabricBehaviourEvent::Sources(never) => match never {},
        }
    }

    fn on_routing(&mut self, event: kad::Event) {
        match event {
            kad::Event::OutboundQueryProgressed { id, result, step, .. } => match result {
                kad::QueryResult::GetClosestPeers(result) if step.last => {
                    self.last_query = Some(Instant::now());
                    self.on_lookup(id, result);
                }
                kad::QueryResult::Bootstrap(_) if step.last => {
                    self.last_query = Some(Instant::now());
                }
                kad::QueryResult::GetProviders(result) => {
                    self.providers.on_result(id, result, step.last);
                }
                _ => {}
            },
            kad::Event::InboundRequest {
                request: kad::InboundRequest::AddProvider { record: Some(announcement) },
            } => self
                .providers
                .add(&mut self.swarm.behaviour_mut().routing, announcement),
            _ => {}
        }
    }

    fn on_stream(&mut self, event: lanes::LaneEvent) {
        match event {
            lanes::LaneEvent::Opened { connection, lane, stream } => {
                let Some(input) = self.members.on_stream_opened(connection, lane, stream) else {
                    return;
                };

                if let Input::Connected { peer } = input {
                    // The member is reported before any of its messages are read.
                    self.outbox.send(input);
                    self.members.read_pending_streams(peer);
                } else {
                    self.outbox.send(input);
                }
            }
            lanes::LaneEvent::Accepted { connection, lane, stream } => {
                self.members.on_stream_accepted(connection, lane, stream);
            }
            lanes::LaneEvent::Refused { connection, lane } => {
                self.members.on_stream_refused(connection, lane);
            }
            lanes::LaneEvent::Tunnel { connection, stream } => {
                self.members.accept_tunnel(connection, stream);
            }
        }
    }

    /// Records the addresses at which a connected member says that it listens.
    fn on_identified(&mut self, peer: PeerId, listening: &[Multiaddr]) {
        let Some(node) = node_of(&peer) else { return };
        let listening = listening.iter().map(address::without_peer).collect();
        let addresses = address::dialable_addresses(listening, &self.listening);

        for address in &addresses {
            self.swarm.behaviour_mut().routing.add_address(&peer, address.clone());
        }
        self.book.add_fabric_addresses(node, AddressOrigin::Listed, addresses);
    }

    /// Continues a dial with the addresses that a lookup in the routing table has found.
    fn on_lookup(&mut self, query: kad::QueryId, result: kad::GetClosestPeersResult) {
        let Some(node) = self.dials.end_lookup(query) else {
            return;
        };
        let peers = match result {
            Ok(response) => response.peers,
            Err(kad::GetClosestPeersError::Timeout { peers, .. }) => peers,
        };

        let peer = peer_of(node);
        match peers.into_iter().find(|entry| Some(entry.peer_id) == peer) {
            Some(entry) => {
                let addresses = entry.addrs.iter().map(address::without_peer).collect();
                self.dial_at(node, entry.peer_id, addresses);
            }
            None => self.dial_failed(node, DialFailure::Unreachable),
        }
    }

    /// Reopens broken lanes, and closes connections that a newer connection has replaced.
    fn on_tick(&mut self) {
        // If another program had the configured port, move there once it is free.
        self.listeners.reclaim(&mut self.swarm, Instant::now());

        for idle in self.members.reopen() {
            self.open_lane(idle.peer, idle.connection, idle.lane);
        }

        // Older connections that still carry tunnels are probed, and stay open while they answer.
        for member in self.members.pruned_by(self.node) {
            for (connection, probe) in member.next_probes() {
                self.swarm.behaviour_mut().lanes.open(member.peer, connection, probe);
            }
            for connection in member.redundant_connections(Instant::now()) {
                self.swarm.close_connection(connection);
            }
        }
    }

    /// Returns the state of the routing table (Kademlia) and the TCP port of the fabric.
    fn report(&mut self) -> (SourceReport, Option<u16>) {
        let buckets = self.swarm.behaviour_mut().routing.kbuckets();
        let entry_count = buckets.map(|bucket| bucket.num_entries()).sum::<usize>();
        let found = u32::try_from(entry_count).unwrap_or(u32::MAX);

        let report = SourceReport {
            kind: SourceKind::Routing,
            target: String::new(),
            state: if found > 0 {
                SourceState::Found
            } else {
                SourceState::NoneFound
            },
            tried_ms_ago: self.last_query.map(|at| at.elapsed().saturating_millis()),
            found,
            error: None,
        };

        (report, self.listening.iter().find_map(address::tcp_port))
    }

    fn publish_listen_addresses(&mut self) {
        let addresses = address::publishable_addresses(&self.listening, self.same_machine);
        self.outbox.send(Input::Listening { addresses });
    }
}
