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
//! - 128 connections, 32 per address and 4 per peer, with 8 streams of a 256 KiB window: 256 MiB if
//!   all windows fill at once, although readers drain them continuously.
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
    /// Sends a request to a node.
    Request {
        ticket: Ticket,
        to: NodeId,
        request: LobbyRequest,
    },
    /// Records lobby addresses listed for a node.
    Located(NodeId, Vec<String>),
    /// Answers a request.
    Answer(Ticket, LobbyAnswer),
    /// Sets the description of this node that is sent to addresses typed by a person.
    SetHello(Hello),
    /// Checks the paths to and from all known nodes.
    Check {
        fabric_port: u16,
        /// Start of the multicast check that preceded this command.
        started_at: Instant,
        reply: oneshot::Sender<Vec<PeerCheck>>,
    },
    /// Reports the state of discovery.
    Report(oneshot::Sender<LobbyReport>),
    /// Processes a sighting of a duplicate identity.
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
    pub(super) other_versions: Vec<NodeId>,
    pub(super) port: Option<u16>,
}

/// Components of the lobby's task.
pub(super) struct LobbyParts {
    pub(super) swarm: Swarm<LobbyBehaviour>,
    pub(super) listeners: Listeners,
    pub(super) node: NodeId,
    /// Send queues of members connected in the fabric.
    pub(super) table: SendQueues,
    pub(super) book: AddressBook,
    /// Queue to the driver.
    pub(super) events: mpsc::Sender<NetEvent>,
    /// Publishes the addresses of the lobby to instances on this machine.
    pub(super) published_addresses: Option<watch::Sender<Vec<String>>>,
    /// Other instances on this machine.
    pub(super) neighbours: mpsc::Receiver<same_machine::LocalInstances>,
    /// Configured places to search for nodes.
    pub(super) search: Search,
    /// Results of DNS lookups.
    pub(super) lookups: mpsc::Receiver<DnsLookup>,
    pub(super) instance: ProcessInstance,
    /// Dropped with the lobby, which ends dependent tasks.
    pub(super) alive: watch::Sender<()>,
    /// Queue of sightings of a duplicate identity.
    pub(super) sightings: mpsc::Sender<DuplicateSighting>,
    pub(super) beacons: Beacons,
}

/// Task of the lobby.
pub(super) struct Lobby {
    swarm: Swarm<LobbyBehaviour>,
    listeners: Listeners,
    node: NodeId,
    table: SendQueues,
    book: AddressBook,
    outbox: DriverOutbox,
    published_addresses: Option<watch::Sender<Vec<String>>>,
    neighbours: mpsc::Receiver<same_machine::LocalInstances>,
    resolved: mpsc::Receiver<Resolved>,
    requests: LobbyRequests,
    discovery: Discovery,
    dials: DialAttempts,
    checks: PeerChecks,
    probe_results: mpsc::Receiver<ProbedQuestion>,
    search: Search,
    lookups: mpsc::Receiver<DnsLookup>,
    sightings: mpsc::Sender<DuplicateSighting>,
    beacons: Beacons,
    _alive: watch::Sender<()>,
    listening: Vec<Multiaddr>,
}

impl Lobby {
    pub(super) fn new(parts: LobbyParts) -> Self {
        let now = Instant::now();
        let mut search = parts.search;
        let (dials, resolved) = DialAttempts::new(search.targets(now));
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

    /// Handles a new listing of the other instances on this machine.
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
                    // Another node has this address now. Its response ends the attempts at all
                    // other addresses, so the address must not be dialled again.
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

    /// Passes the lobby's addresses to multicast, to this machine's instances and to the driver.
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

        let addresses = address::publishable_addresses(&self.listening, true);
        if let Some(sender) = &self.published_addresses {
            sender.send_replace(addresses.clone());
        }
        self.outbox.send(Input::LobbyListening { addresses });
    }
}
