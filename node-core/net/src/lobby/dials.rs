//! Dials addresses to find out which node, if any, listens there.
//!
//! An *attempt* starts when a discovery *target* (an address or a node to look for) is due, or when
//! a person types an address. It consists of one or more parallel dials, and the first handshake
//! reveals the node's id. The attempt fails once its last dial has failed.

use std::{collections::BTreeMap, net::SocketAddr, time::Instant};

use covey_node_logic::{
    message::{DiscoveryMethod, Hello, LobbyRequest},
    outbox::DialFailure,
};
use covey_os::task::TaskSet;
use covey_types::NodeId;
use libp2p::{
    Multiaddr,
    swarm::{
        ConnectionId, DialError,
        dial_opts::{DialOpts, PeerCondition},
    },
};
use tokio::sync::{mpsc, oneshot};

use super::{
    Lobby,
    requests::RequestOrigin,
    targets::{DueTarget, SearchLocation, TargetId, Targets},
};
use crate::{
    address::{self, TypedAddress},
    address_book::AddressOrigin,
    error::DialAddressError,
    fabric::failure_of,
    limits::{MAX_DIAL_ADDRESSES, MAX_DIALS},
    multicast::DuplicateSighting,
    peer_id::peer_of,
    same_machine,
};

/// Identifies a dial attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct DialId(u64);

/// Resolved addresses of a target.
#[derive(Debug)]
pub(super) struct Resolved {
    target: TargetId,
    addresses: Result<Vec<Multiaddr>, DialAddressError>,
}

/// Dial attempts in progress.
#[derive(Debug)]
pub(super) struct DialAttempts {
    pub(super) targets: Targets,
    /// Greeting with which this node introduces itself at an address that a person typed.
    pub(super) hello: Option<Hello>,
    attempts: BTreeMap<DialId, DialAttempt>,
    /// Attempt to which each dial in progress belongs.
    connections: BTreeMap<ConnectionId, DialId>,
    next_id: u64,
    resolved: mpsc::Sender<Resolved>,
    /// Tasks that resolve addresses, or remove address files left by crashed nodes on this machine.
    tasks: TaskSet,
}

/// Dial attempt: several addresses are dialled in parallel until a connection succeeds.
#[derive(Debug)]
struct DialAttempt {
    purpose: DialPurpose,
    /// Number of dials that have not failed yet.
    open_dials: usize,
    /// Latest failure, which is reported if no dial succeeds.
    failure: DialAddressError,
}

#[derive(Debug)]
enum DialPurpose {
    /// Discovery of the node at a target.
    Search(TargetId),
    /// Request of a person, who waits for the result.
    Person(oneshot::Sender<Result<NodeId, DialAddressError>>),
}

impl DialAttempts {
    /// Creates the dial attempts for `targets`, and the queue of resolved addresses.
    pub(super) fn new(targets: Targets) -> (Self, mpsc::Receiver<Resolved>) {
        let (resolved, receiver) = mpsc::channel(MAX_DIALS);
        let attempts = Self {
            targets,
            hello: None,
            attempts: BTreeMap::new(),
            connections: BTreeMap::new(),
            next_id: 1,
            resolved,
            tasks: TaskSet::default(),
        };

        (attempts, receiver)
    }

    /// Registers a new attempt, which has no dials yet.
    fn begin(&mut self, purpose: DialPurpose) -> DialId {
        let id = DialId(self.next_id);
        self.next_id += 1;

        let failure = DialAddressError::Unreachable;
        self.attempts
            .insert(id, DialAttempt { purpose, open_dials: 0, failure });
        id
    }

    /// Resolves an address in a separate task.
    fn resolve(&self, target: TargetId, typed: TypedAddress) {
        let resolved = self.resolved.clone();
        self.tasks.spawn(async move {
            let addresses = typed.resolve().await;
            // Sending fails only after the lobby has stopped.
            let _ = resolved.send(Resolved { target, addresses }).await;
        });
    }
}

impl Lobby {
    /// Dials every target that is due.
    pub(super) fn dial_due_targets(&mut self) {
        let now = Instant::now();
        let connected_members = &self.table;
        let due_targets = self
            .dials
            .targets
            .take_due(now, |node| connected_members.contains(node));

        for DueTarget { id: target, location, node } in due_targets {
            // An open connection already shows that the expected node is there.
            if let Some(node) = node
                && peer_of(node).is_some_and(|peer| self.swarm.is_connected(&peer))
            {
                self.on_target_found(target, node);
                continue;
            }

            match location {
                SearchLocation::Address { typed, .. } => self.dials.resolve(target, typed),
                SearchLocation::Dns { address, .. } => {
                    let attempt = self.dials.begin(DialPurpose::Search(target));
                    self.dial_unknown_peers(attempt, &[address]);
                }
                SearchLocation::Book(node) => self.dial_target(target, node, self.book.lobby(node)),
                SearchLocation::SameMachine { node, addresses, .. } => {
                    self.dial_target(target, node, addresses);
                }
            }
        }
    }

    pub(super) fn on_resolved(&mut self, Resolved { target, addresses }: Resolved) {
        match addresses {
            Ok(addresses) => {
                let attempt = self.dials.begin(DialPurpose::Search(target));
                self.dial_unknown_peers(attempt, &addresses);
            }
            Err(error) => self.on_target_failed(target, &error),
        }
    }

    /// Dials addresses typed by a person.
    pub(super) fn dial_for_user(
        &mut self,
        addresses: &[Multiaddr],
        reply: oneshot::Sender<Result<NodeId, DialAddressError>>,
    ) {
        let attempt = self.dials.begin(DialPurpose::Person(reply));
        self.dial_unknown_peers(attempt, addresses);
    }

    /// Dials a node expected at `addresses`.
    fn dial_target(&mut self, target: TargetId, node: NodeId, addresses: Vec<Multiaddr>) {
        let addresses = address::dialable_addresses(addresses, &self.listening);
        let attempt = self.dials.begin(DialPurpose::Search(target));

        match peer_of(node) {
            Some(peer) if !addresses.is_empty() => {
                let dial = DialOpts::peer_id(peer)
                    .condition(PeerCondition::NotDialing)
                    .addresses(addresses)
                    .build();
                self.dial_all(attempt, [dial]);
            }
            // There is nothing to dial, so the attempt fails at once.
            _ => self.end_if_failed(attempt),
        }
    }

    /// Dials each address separately, and accepts any node there, unless the address names a peer
    /// id.
    fn dial_unknown_peers(&mut self, attempt: DialId, addresses: &[Multiaddr]) {
        let mut dials = Vec::new();
        for address in addresses.iter().take(MAX_DIAL_ADDRESSES) {
            let dial = match address::peer_in(address) {
                Some(peer) => DialOpts::peer_id(peer)
                    .condition(PeerCondition::Always)
                    .addresses(vec![address.clone()])
                    .build(),
                None => DialOpts::unknown_peer_id().address(address.clone()).build(),
            };
            dials.push(dial);
        }

        self.dial_all(attempt, dials);
    }

    /// Starts the dials of an attempt. The attempt fails at once if none of them starts.
    fn dial_all(&mut self, id: DialId, dials: impl IntoIterator<Item = DialOpts>) {
        for dial in dials {
            let connection = dial.connection_id();
            let result = self.swarm.dial(dial);
            let Some(attempt) = self.dials.attempts.get_mut(&id) else {
                return;
            };
            match result {
                Ok(()) => {
                    attempt.open_dials += 1;
                    self.dials.connections.insert(connection, id);
                }
                Err(error) => attempt.failure = dial_error(&error),
            }
        }

        self.end_if_failed(id);
    }

    /// Handles an established connection, which may complete a dial attempt. `node` is `None` if
    /// the peer's key is not a Covey node id.
    pub(super) fn on_opened(
        &mut self,
        connection: ConnectionId,
        node: Option<NodeId>,
        remote_address: &Multiaddr,
    ) {
        let Some(id) = self.dials.connections.remove(&connection) else {
            return;
        };
        let Some(node) = node else {
            return self.fail_dial(id, DialAddressError::NotCovey);
        };

        let reached = vec![address::without_peer(remote_address)];
        self.book.add_lobby_addresses(node, AddressOrigin::Reached, reached);

        // A faster dial may have completed the attempt already.
        let Some(attempt) = self.dials.attempts.get(&id) else {
            return;
        };
        if matches!(attempt.purpose, DialPurpose::Person(_))
            && let Some(peer) = peer_of(node)
            && let Some(hello) = &self.dials.hello
        {
            // The attempt continues in `on_hello`.
            let hello = LobbyRequest::Hello(hello.clone());
            self.send_request(peer, RequestOrigin::Person(id, node), &hello);
        } else {
            self.on_dial_completed(id, node);
        }
    }

    /// Completes a dial attempt that a person requested. Only a Covey node answers the `Hello`, so
    /// without an answer the attempt fails.
    pub(super) fn on_hello(&mut self, id: DialId, node: NodeId, answered: bool) {
        if answered {
            self.on_dial_completed(id, node);
        } else {
            self.fail_dial(id, DialAddressError::NotCovey);
        }
    }

    pub(super) fn on_dial_failed(&mut self, connection: ConnectionId, error: &DialError) {
        let Some(id) = self.dials.connections.remove(&connection) else {
            return;
        };
        tracing::debug!(%error, "lobby dial failed");

        if let DialError::LocalPeerId { address } = error {
            self.report_duplicate_identity(address);
        }
        self.fail_dial(id, dial_error(error));
    }

    fn on_dial_completed(&mut self, id: DialId, node: NodeId) {
        let Some(attempt) = self.dials.attempts.remove(&id) else {
            return;
        };

        match attempt.purpose {
            DialPurpose::Search(target) => self.on_target_found(target, node),
            DialPurpose::Person(reply) => {
                self.report_found(node, DiscoveryMethod::Address);
                // The person may have given up.
                let _ = reply.send(Ok(node));
            }
        }
    }

    fn fail_dial(&mut self, id: DialId, failure: DialAddressError) {
        if let Some(attempt) = self.dials.attempts.get_mut(&id) {
            attempt.open_dials = attempt.open_dials.saturating_sub(1);
            attempt.failure = failure;
            self.end_if_failed(id);
        }
    }

    /// Ends an attempt with its latest failure, unless one of its dials is still in progress.
    fn end_if_failed(&mut self, id: DialId) {
        if self
            .dials
            .attempts
            .get(&id)
            .is_some_and(|attempt| attempt.open_dials > 0)
        {
            return;
        }
        let Some(attempt) = self.dials.attempts.remove(&id) else {
            return;
        };

        match attempt.purpose {
            DialPurpose::Search(target) => self.on_target_failed(target, &attempt.failure),
            DialPurpose::Person(reply) => {
                // The person may have given up.
                let _ = reply.send(Err(attempt.failure));
            }
        }
    }

    fn on_target_found(&mut self, target: TargetId, node: NodeId) {
        if let Some(by) = self.dials.targets.record_success(target, node, Instant::now()) {
            self.report_found(node, by);
        }
    }

    fn on_target_failed(&mut self, target: TargetId, failure: &DialAddressError) {
        let Some(location) = self.dials.targets.record_failure(target, failure, Instant::now())
        else {
            return;
        };
        tracing::debug!(?location, %failure, "dial attempt found no node");

        // A node on this machine that refuses connections has exited without removing its address
        // file.
        if let SearchLocation::SameMachine { file, .. } = location
            && *failure == DialAddressError::Refused
        {
            self.dials.tasks.spawn(same_machine::remove_stale(file.clone()));
        }
    }

    /// Handles a peer at `address` that has this node's own key. Either we dialled ourselves, or
    /// another machine runs a copy of this node. The latter is passed on to `duplicate_identity`.
    pub(super) fn report_duplicate_identity(&self, address: &Multiaddr) {
        let Some(ip) = address::ip_of(address) else { return };
        let Some(port) = address::tcp_port(address) else { return };
        let is_own_address = ip.is_loopback()
            || self
                .listening
                .iter()
                .any(|listening| address::ip_of(listening) == Some(ip));

        if !is_own_address {
            // A full queue already holds a sighting.
            let _ = self
                .sightings
                .try_send(DuplicateSighting { lobby: SocketAddr::new(ip, port) });
        }
    }
}

fn dial_error(error: &DialError) -> DialAddressError {
    // `NoAddresses` also means this node, because the swarm removes its own addresses before
    // dialling.
    if matches!(error, DialError::LocalPeerId { .. } | DialError::NoAddresses) {
        return DialAddressError::Itself;
    }

    match failure_of(error) {
        DialFailure::Refused => DialAddressError::Refused,
        DialFailure::Unreachable => DialAddressError::Unreachable,
        DialFailure::Denied => DialAddressError::NotCovey,
    }
}
