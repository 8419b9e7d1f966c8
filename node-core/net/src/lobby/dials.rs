//! Dial attempts that determine the node at an address.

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
    targets::{SearchPlace, TargetId, Targets},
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
    /// Description of this node, sent to addresses typed by a person.
    pub(super) hello: Option<Hello>,
    attempts: BTreeMap<DialId, DialAttempt>,
    connections: BTreeMap<ConnectionId, DialId>,
    next_id: u64,
    resolved: mpsc::Sender<Resolved>,
    /// Tasks that resolve addresses or remove the files of dead instances.
    tasks: TaskSet,
}

/// Dial attempt: several addresses are dialled in parallel until a connection succeeds.
#[derive(Debug)]
struct DialAttempt {
    purpose: DialPurpose,
    open_dials: usize,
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
        let tasks = TaskSet::default();
        (
            Self {
                targets,
                hello: None,
                attempts: BTreeMap::new(),
                connections: BTreeMap::new(),
                next_id: 1,
                resolved,
                tasks,
            },
            receiver,
        )
    }

    fn begin(&mut self, purpose: DialPurpose) -> DialId {
        let id = DialId(self.next_id);
        self.next_id += 1;
        let failure = DialAddressError::Unreachable;
        self.attempts.insert(id, DialAttempt { purpose, open_dials: 0, failure });
        id
    }

    /// Resolves an address in a separate task.
    fn resolve(&self, target: TargetId, typed: TypedAddress) {
        let resolved = self.resolved.clone();
        self.tasks.spawn(async move {
            let addresses = typed.resolve().await;
            // Sending fails only after the lobby has stopped.
            drop(resolved.send(Resolved { target, addresses }).await);
        });
    }
}

impl Lobby {
    /// Dials every target that is due.
    pub(super) fn dial_due_targets(&mut self) {
        let now = Instant::now();
        let table = &self.table;
        let due_targets = self.dials.targets.take_due(now, |node| table.contains(node));
        for (target, place, node) in due_targets {
            if let Some(node) = node
                && peer_of(node).is_some_and(|peer| self.swarm.is_connected(&peer))
            {
                self.on_target_found(target, node);
                continue;
            }
            match place {
                SearchPlace::Address { typed, .. } => self.dials.resolve(target, typed),
                SearchPlace::Dns { address, .. } => {
                    let attempt = self.dials.begin(DialPurpose::Search(target));
                    self.dial_unknown_peers(attempt, &[address]);
                }
                SearchPlace::Book(node) => self.dial_target(target, node, self.book.lobby(node)),
                SearchPlace::SameMachine { node, addresses, .. } => {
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
        let dial = peer_of(node).filter(|_| !addresses.is_empty()).map(|peer| {
            let dial = DialOpts::peer_id(peer).condition(PeerCondition::NotDialing);
            dial.addresses(addresses).build()
        });
        self.dial_all(attempt, dial);
    }

    /// Dials addresses without an expected node.
    fn dial_unknown_peers(&mut self, attempt: DialId, addresses: &[Multiaddr]) {
        let dials =
            addresses.iter().take(MAX_DIAL_ADDRESSES).map(|address| {
                match address::peer_in(address) {
                    Some(peer) => DialOpts::peer_id(peer)
                        .condition(PeerCondition::Always)
                        .addresses(vec![address.clone()])
                        .build(),
                    None => DialOpts::unknown_peer_id().address(address.clone()).build(),
                }
            });
        self.dial_all(attempt, dials.collect::<Vec<_>>());
    }

    fn dial_all(&mut self, id: DialId, dials: impl IntoIterator<Item = DialOpts>) {
        for dial in dials {
            let connection = dial.connection_id();
            let result = self.swarm.dial(dial);
            let Some(attempt) = self.dials.attempts.get_mut(&id) else { return };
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

    /// Handles an established connection, which may complete a dial attempt.
    pub(super) fn on_opened(
        &mut self,
        connection: ConnectionId,
        node: Option<NodeId>,
        remote_address: &Multiaddr,
    ) {
        let Some(id) = self.dials.connections.remove(&connection) else { return };
        let Some(node) = node else {
            return self.fail_dial(id, DialAddressError::NotCovey);
        };
        self.book.add_lobby_addresses(
            node,
            AddressOrigin::Reached,
            vec![address::without_peer(remote_address)],
        );
        let Some(attempt) = self.dials.attempts.get_mut(&id) else { return };
        match (&attempt.purpose, peer_of(node), &self.dials.hello) {
            (DialPurpose::Person(_), Some(peer), Some(hello)) => {
                let hello = LobbyRequest::Hello(hello.clone());
                self.send_request(peer, RequestOrigin::Person(id, node), &hello);
            }
            _ => self.on_dial_completed(id, node),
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
        if let Some(id) = self.dials.connections.remove(&connection) {
            tracing::debug!(%error, "nobody opened");
            if let DialError::LocalPeerId { address } = error {
                self.report_duplicate_identity(address);
            }
            self.fail_dial(id, dial_error(error));
        }
    }

    fn on_dial_completed(&mut self, id: DialId, node: NodeId) {
        match self.dials.attempts.remove(&id).map(|attempt| attempt.purpose) {
            Some(DialPurpose::Search(target)) => self.on_target_found(target, node),
            Some(DialPurpose::Person(reply)) => {
                self.report_found(node, DiscoveryMethod::Address);
                // The person may have given up.
                drop(reply.send(Ok(node)));
            }
            None => {}
        }
    }

    fn fail_dial(&mut self, id: DialId, failure: DialAddressError) {
        if let Some(attempt) = self.dials.attempts.get_mut(&id) {
            attempt.open_dials = attempt.open_dials.saturating_sub(1);
            attempt.failure = failure;
            self.end_if_failed(id);
        }
    }

    fn end_if_failed(&mut self, id: DialId) {
        if self.dials.attempts.get(&id).is_none_or(|attempt| attempt.open_dials > 0) {
            return;
        }
        match self.dials.attempts.remove(&id) {
            Some(DialAttempt { purpose: DialPurpose::Search(target), failure, .. }) => {
                self.on_target_failed(target, &failure);
            }
            Some(DialAttempt { purpose: DialPurpose::Person(reply), failure, .. }) => {
                // The person may have given up.
                drop(reply.send(Err(failure)));
            }
            None => {}
        }
    }

    fn on_target_found(&mut self, target: TargetId, node: NodeId) {
        if let Some(by) = self.dials.targets.record_success(target, node, Instant::now()) {
            self.report_found(node, by);
        }
    }

    fn on_target_failed(&mut self, target: TargetId, failure: &DialAddressError) {
        let Some(place) = self.dials.targets.record_failure(target, failure, Instant::now()) else {
            return;
        };
        tracing::debug!(?place, %failure, "dial attempt found no node");
        if let (SearchPlace::SameMachine { file, .. }, DialAddressError::Refused) = (place, failure)
        {
            self.dials.tasks.spawn(same_machine::remove_stale(file.clone()));
        }
    }
}

impl Lobby {
    /// Reports a suspected duplicate identity if a peer with this node's key is at an address of
    /// another machine.
    pub(super) fn report_duplicate_identity(&self, address: &Multiaddr) {
        let (Some(ip), Some(port)) = (address::ip_of(address), address::tcp_port(address)) else {
            return;
        };
        let is_own_address = ip.is_loopback()
            || self.listening.iter().any(|listening| address::ip_of(listening) == Some(ip));
        if !is_own_address {
            // A full queue already holds a sighting.
            let _full =
                self.sightings.try_send(DuplicateSighting { lobby: SocketAddr::new(ip, port) });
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
