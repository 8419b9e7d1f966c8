//! The *lobby*: the network in which nodes discover each other and ask to join a cluster.
//!
//! It is open to every peer on the LAN, and exchanges requests and responses of at most 16 KiB. A
//! single task owns its libp2p swarm, and reports requests and discovered nodes to the *driver*,
//! the node's event loop. The node decides how to react.
//!
//! By default, connections from the internet are closed before the handshake.
//!
//! # Resource bounds
//!
//! - 128 connections, 32 per address and 4 per peer. Each has up to 8 streams that buffer 256 KiB,
//!   so the worst case is 256 MiB. In practice, readers drain the buffers continuously.
//! - 256 connections in their handshake, 32 per address, for eight seconds at most.
//! - 20 requests a second per address and 200 in total; 64 may wait for the driver.

mod behaviour;
mod checks;
mod codec;
mod dials;
mod discovery;
mod requests;
mod sources;
mod targets;

pub(super) use behaviour::{LobbyBehaviour, LobbyBehaviourEvent, swarm};
pub(super) use checks::{CheckQuestion, CheckReply};
pub(super) use discovery::Search;

use std::{net::SocketAddr, time::Instant};

use covey_node_logic::{
    Input,
    message::{Hello, LobbyAnswer, LobbyRequest},
};
use covey_os::timer::Ticker;
use covey_types::{NodeId, Ticket};
use futures::StreamExt as _;
use libp2p::{
    Multiaddr, Swarm,
    swarm::{DialError, ListenError, SwarmEvent},
};
use tokio::sync::{mpsc, oneshot, watch};

use self::{
    checks::{PeerChecks, ProbedQuestion},
    dials::{DialAttempts, Resolved},
    discovery::Discovery,
    requests::LobbyRequests,
};
use super::{
    address,
    address_book::{AddressBook, AddressOrigin},
    diagnostics::{PeerCheck, SourceReport},
    dns::DnsLookup,
    error::DialAddressError,
    event::NetEvent,
    instance::ProcessInstance,
    lanes::SendQueues,
    limits::TICK_INTERVAL,
    listen::Listeners,
    multicast::{Beacons, DuplicateSighting},
    outbox::DriverOutbox,
    peer_id::node_of,
    same_machine,
};

/// Command to the lobby.
#[derive(Debug)]
pub(super) enum LobbyCommand {
    /// Sends a request to a node. The result is reported to the driver under `ticket`.
    Request {
        ticket: Ticket,
        to: NodeId,
        request: LobbyRequest,
    },
    /// Records lobby addresses at which a node is said to listen.
    Located(NodeId, Vec<String>),
    /// Answers the incoming request that was passed to the driver with this ticket.
    Answer(Ticket, LobbyAnswer),
    /// Sets the greeting with which this node introduces itself at an address that a user entered.
    SetHello(Hello),
    /// Tests whether this node can reach the nodes that it knows, and whether they can reach it.
    Check {
        fabric_port: u16,
        /// Start of the multicast check that preceded this command.
        started_at: Instant,
        reply: oneshot::Sender<Vec<PeerCheck>>,
    },
    /// Reports the state of discovery.
    Report(oneshot::Sender<LobbyReport>),
    /// Acts as if another process with this node's id had been seen at this address.
    #[cfg(test)]
    Suspect(SocketAddr),
    /// Finds the node at one of these addresses.
    Dial(Vec<Multiaddr>, oneshot::Sender<Result<NodeId, DialAddressError>>),
    Stop,
}

/// State of the lobby, for diagnosis.
#[derive(Debug, Default)]
pub(super) struct LobbyReport {
    pub(super) sources: Vec<SourceReport>,
    /// Nodes that recently spoke a protocol version that this node does not support.
    pub(super) other_versions: Vec<NodeId>,
    pub(super) port: Option<u16>,
}

/// Components of the lobby's task.
pub(super) struct LobbyParts {
    pub(super) swarm: Swarm<LobbyBehaviour>,
    pub(super) listeners: Listeners,
    pub(super) node: NodeId,
    /// Send queues of the fabric (the members' network). The lobby only checks them to see which
    /// members are connected already, and so need not be searched for.
    pub(super) table: SendQueues,
    pub(super) book: AddressBook,
    /// Queue to the driver.
    pub(super) events: mpsc::Sender<NetEvent>,
    /// Passes the lobby's addresses to the `same_machine` task; `None` if that discovery is off.
    pub(super) published_addresses: Option<watch::Sender<Vec<String>>>,
    /// Lists of the other nodes on this machine, from the `same_machine` task.
    pub(super) neighbours: mpsc::Receiver<same_machine::LocalInstances>,
    /// Discovery settings: the addresses and DNS names at which to look for nodes.
    pub(super) search: Search,
    /// Results of DNS lookups.
    pub(super) lookups: mpsc::Receiver<DnsLookup>,
    pub(super) instance: ProcessInstance,
    /// Dropped with the lobby, which ends dependent tasks.
    pub(super) alive: watch::Sender<()>,
    /// Reports addresses at which another process seems to use this node's id.
    pub(super) sightings: mpsc::Sender<DuplicateSighting>,
    /// State of multicast discovery.
    pub(super) beacons: Beacons,
}

/// Task of the lobby. Fields without a comment are described in `LobbyParts`, or by their type.
pub(super) struct Lobby {
    swarm: Swarm<LobbyBehaviour>,
    listeners: Listeners,
    node: NodeId,
    table: SendQueues,
    book: AddressBook,
    outbox: DriverOutbox,
    published_addresses: Option<watch::Sender<Vec<String>>>,
    neighbours: mpsc::Receiver<same_machine::LocalInstances>,
    /// Results of resolving the configured addresses, which may contain host names.
    resolved: mpsc::Receiver<Resolved>,
    requests: LobbyRequests,
    discovery: Discovery,
    dials: DialAttempts,
    checks: PeerChecks,
    /// Finished tests of other nodes' ports, which those nodes asked for.
    probe_results: mpsc::Receiver<ProbedQuestion>,
    search: Search,
    lookups: mpsc::Receiver<DnsLookup>,
    sightings: mpsc::Sender<DuplicateSighting>,
    beacons: Beacons,
    _alive: watch::Sender<()>,
    /// Addresses on which the lobby currently listens.
    listening: Vec<Multiaddr>,
}

impl Lobby {
    pub(super) fn new(parts: LobbyParts) -> Self {
        let now = Instant::now();
        let mut search = parts.search;
        let (dials, resolved) = DialAttempts::new(search.take_targets(now));
        let (checks, probe_results) = PeerChecks::new(parts.instance);

        Self {
            swarm: parts.swarm,
            listeners: parts.listeners,
            node: parts.node,
            table: parts.table,
            book: parts.book,
            outbox: DriverOutbox::new(parts.events),
            published_addresses: parts.published_addresses,
            neighbours: parts.neighbours,
            resolved,
            requests: LobbyRequests::new(now),
            discovery: Discovery::default(),
            dials,
            checks,
            probe_results,
            search,
            lookups: parts.lookups,
            sightings: parts.sightings,
            beacons: parts.beacons,
            _alive: parts.alive,
            listening: Vec::new(),
        }
    }

    /// Runs until stopped or until the last handle is dropped.
    pub(super) async fn run(mut self, mut commands: mpsc::Receiver<LobbyCommand>) {
        let mut tick = Ticker::new(TICK_INTERVAL);
        loop {
            tokio::select! {
                command = commands.recv() => match command {
                    None | Some(LobbyCommand::Stop) => break,
                    Some(command) => self.on_command(command),
                },
                event = self.swarm.select_next_some() => self.on_event(event),
                Some(question) = self.probe_results.recv() => self.on_probe_result(question),
                Some(lookup) = self.lookups.recv() => {
                    self.dials.targets.set_dns(lookup, Instant::now());
                    self.dial_due_targets();
                }
                Some(resolved) = self.resolved.recv() => self.on_resolved(resolved),
                Some(listing) = self.neighbours.recv() => self.on_neighbours(listing),
                () = self.beacons.wait_for_beacon() => self.report_nearby(),
                () = tick.tick() => self.on_tick(),
                () = self.outbox.drain() => {}
            }
        }
    }

    /// Handles a new list of the other nodes on this machine.
    fn on_neighbours(&mut self, listing: same_machine::LocalInstances) {
        let (instances, error) = match listing {
            Ok(instances) => (instances, None),
            Err(error) => (Vec::new(), Some(error)),
        };

        self.dials.targets.set_neighbours(instances, Instant::now());
        self.search.same_machine_error = error;
    }

    fn on_command(&mut self, command: LobbyCommand) {
        match command {
            LobbyCommand::Request { ticket, to, request } => self.request(ticket, to, &request),
            LobbyCommand::Located(node, addresses) => {
                let addresses = address::parse_all(&addresses);
                self.book.add_lobby_addresses(node, AddressOrigin::Listed, addresses);
            }
            LobbyCommand::Answer(ticket, answer) => self.answer(ticket, &answer),
            LobbyCommand::SetHello(hello) => self.dials.hello = Some(hello),
            LobbyCommand::Check { fabric_port, started_at, reply } => {
                self.check_peers(fabric_port, started_at, reply);
            }
            #[cfg(test)]
            LobbyCommand::Suspect(lobby) => {
                let _ = self.sightings.try_send(DuplicateSighting { lobby });
            }
            LobbyCommand::Report(reply) => {
                // The requester may have given up.
                let _ = reply.send(self.report());
            }
            LobbyCommand::Dial(addresses, reply) => self.dial_for_user(&addresses, reply),
            // `run` handles this command.
            LobbyCommand::Stop => {}
        }
    }

    fn on_event(&mut self, event: SwarmEvent<LobbyBehaviourEvent>) {
        match event {
            SwarmEvent::Behaviour(event) => self.on_behaviour(event),
            SwarmEvent::ConnectionEstablished { peer_id, connection_id, endpoint, .. } => {
                let remote_address = endpoint.get_remote_address();
                self.requests.on_connected(connection_id, peer_id, remote_address);
                self.on_opened(connection_id, node_of(&peer_id), remote_address);
            }
            SwarmEvent::ConnectionClosed { connection_id, .. } => {
                self.requests.on_closed(connection_id);
            }
            SwarmEvent::OutgoingConnectionError { connection_id, peer_id, error } => {
                if let DialError::WrongPeerId { address, .. } = &error
                    && let Some(peer) = peer_id
                    && let Some(node) = node_of(&peer)
                {
                    // Another node has this address now. The first answer to a dial cancels the
                    // attempts at all other addresses, so keeping it could fail every later dial.
                    self.book.remove_lobby_address(node, &address::without_peer(address));
                }

                self.checks.record_failed_dial(connection_id, &error);
                self.on_dial_failed(connection_id, &error);
            }
            SwarmEvent::IncomingConnectionError { send_back_addr, error, .. } => {
                tracing::debug!(
                    address = %send_back_addr,
                    %error,
                    "incoming lobby connection failed"
                );

                // A peer with this node's key may be a copy of this node on another machine.
                if matches!(error, ListenError::LocalPeerId { .. }) {
                    self.report_duplicate_identity(&send_back_addr);
                }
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
                    tracing::warn!(?addresses, %error, "lobby stopped listening on an address");
                }
                self.listening.retain(|listening| !addresses.contains(listening));
                self.publish_listen_addresses();
            }
            _ => {}
        }
    }

    fn on_behaviour(&mut self, event: LobbyBehaviourEvent) {
        match event {
            LobbyBehaviourEvent::Requests(event) => self.on_request_event(event),
            LobbyBehaviourEvent::Checks(event) => self.on_check_event(event),
            LobbyBehaviourEvent::Limits(never) | LobbyBehaviourEvent::Sources(never) => {
                match never {}
            }
        }
    }

    fn on_tick(&mut self) {
        self.listeners.reclaim(&mut self.swarm, Instant::now());
        self.requests.forget_closed();
        self.checks.expire_rounds();
        self.report_nearby();
        self.dial_due_targets();
    }

    fn report(&self) -> LobbyReport {
        LobbyReport {
            sources: self.source_reports(),
            other_versions: self.discovery.other_versions(),
            port: self.listening.iter().find_map(address::tcp_port),
        }
    }

    /// Passes the lobby's addresses to multicast, to other nodes on this machine, and to the
    /// driver.
    fn publish_listen_addresses(&mut self) {
        let mut sockets = Vec::new();
        for listening in &self.listening {
            if let Some(ip) = address::ip_of(listening)
                && let Some(port) = address::tcp_port(listening)
            {
                sockets.push(SocketAddr::new(ip, port));
            }
        }
        self.beacons.set_listening(sockets);

        let include_loopback = true;
        let addresses = address::publishable_addresses(&self.listening, include_loopback);
        if let Some(sender) = &self.published_addresses {
            sender.send_replace(addresses.clone());
        }
        self.outbox.send(Input::LobbyListening { addresses });
    }
}
