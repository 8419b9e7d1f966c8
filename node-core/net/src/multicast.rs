//! Multicast discovery on the LAN: announces the node, tests whether multicast works, and notices
//! another machine that uses this node's id.
//!
//! A node announces itself with a *beacon*, which has the form of a multicast DNS question for a
//! name that no host owns. Other programs therefore do not answer, and firewalls that pass
//! multicast DNS pass beacons too. We dial a node at the source address of its beacon, because the
//! addresses that the node reports about itself arrive later and may be unreachable from here.
//!
//! Each link (an interface and an address family) has separate sockets, and a failed socket is
//! reopened periodically. A failure on one link thus leaves the other links intact, and its
//! recovery is noticed.

#[cfg(any(test, feature = "fuzz"))]
pub(crate) mod fuzz;
mod packet;
mod socket;
mod state;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::{Duration, Instant},
};

use covey_os::task::Task;
use covey_types::NodeId;
use parking_lot::Mutex;
use tokio::{
    net::UdpSocket,
    sync::{Notify, mpsc},
};

use self::{
    packet::Beacon,
    state::{BeaconMeaning, BeaconState, DueBeacon},
};
use super::{
    address,
    address_book::{AddressBook, AddressOrigin},
    diagnostics::{MulticastCheck, MulticastFailure},
    interfaces::{self, MulticastLink},
};

/// Interval for listing interfaces and retrying failed sockets.
const INTERFACE_POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Time for which a check waits for responses. This exceeds [`state::MIN_INTERVAL`], because a node
/// that has only now sent a beacon waits that long before it responds.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(700);
/// Number of queries per check. A single datagram may be lost.
const QUERIES_PER_CHECK: usize = 2;
/// Polling interval of a check.
const CHECK_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Capacity of the queue of received beacons. All nodes of a large network answer a query at the
/// same time.
const RECEIVE_CAPACITY: usize = 256;

/// Unconfirmed sign that another machine runs with this node's id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct DuplicateSighting {
    /// Address of the other machine's lobby (its port for discovery and joining).
    pub(super) lobby: SocketAddr,
}

/// State of the beacons, cheap to clone; empty while multicast is off.
#[derive(Clone, Debug, Default)]
pub(super) struct Beacons(Arc<BeaconShared>);

#[derive(Debug, Default)]
struct BeaconShared {
    state: Mutex<BeaconState>,
    /// Wakes the task to send beacons and list interfaces.
    wake: Notify,
    /// Signals a beacon of another node.
    received: Notify,
}

impl Beacons {
    /// Sets the listening addresses of the lobby and announces them at once.
    pub(super) fn set_listening(&self, listening: Vec<SocketAddr>) {
        if self.with(|state| state.set_listening(listening, Instant::now())) {
            self.0.wake.notify_one();
        }
    }

    /// Waits for a beacon of another node. Cancel safe.
    pub(super) async fn wait_for_beacon(&self) {
        self.0.received.notified().await;
    }

    /// Returns the nodes heard since `since`, with the source addresses of their beacons.
    pub(super) fn nodes_since(&self, since: Instant) -> BTreeMap<NodeId, Vec<IpAddr>> {
        self.with(|state| state.nodes_since(since))
    }

    /// Returns the nodes that recently announced themselves. A missing announcement may have been
    /// lost and does not mean that the node is gone.
    pub(super) fn recently_heard(&self) -> BTreeSet<NodeId> {
        self.with(|state| state.recently_heard(Instant::now()))
    }

    /// Returns the time of the last beacon sent.
    pub(super) fn last_sent(&self) -> Option<Instant> {
        self.with(|state| state.last_sent())
    }

    /// Returns an error message if multicast fails on every link.
    pub(super) fn fault(&self) -> Option<String> {
        self.with(|state| state.fault())
    }

    /// Asks all nodes to announce themselves, waits for responses, and returns the state of each
    /// link.
    pub(super) async fn check(&self) -> Vec<MulticastCheck> {
        let started_at = Instant::now();
        for _ in 0..QUERIES_PER_CHECK {
            let deadline = Instant::now() + RESPONSE_TIMEOUT;
            self.with(|state| state.schedule_queries(Instant::now()));
            self.0.wake.notify_one();

            // Stop waiting early once all known nodes have answered. If no node is known yet, wait
            // the full time, to give unknown nodes a chance.
            while Instant::now() < deadline && !self.with(|state| state.all_answered(started_at)) {
                tokio::time::sleep(CHECK_POLL_INTERVAL).await;
            }
            if self.with(|state| state.is_complete_since(started_at)) {
                break;
            }
        }

        self.with(|state| state.checks(started_at))
    }

    /// Runs `change` with the state locked.
    fn with<R>(&self, change: impl FnOnce(&mut BeaconState) -> R) -> R {
        change(&mut self.0.state.lock())
    }
}

/// Received beacon with its link and source address.
#[derive(Debug)]
struct ReceivedBeacon {
    link: MulticastLink,
    beacon: Beacon,
    from: SocketAddr,
}

/// Sends beacons and receives those of other nodes, forever. Cancel safe.
pub(super) async fn run(
    node: NodeId,
    instance: u64,
    beacons: Beacons,
    book: AddressBook,
    sightings: mpsc::Sender<DuplicateSighting>,
) {
    let (beacon_sender, mut beacon_receiver) = mpsc::channel(RECEIVE_CAPACITY);
    let mut listeners = BTreeMap::new();
    let mut next_poll = Instant::now();

    loop {
        let now = Instant::now();
        if now >= next_poll {
            next_poll = now + INTERFACE_POLL_INTERVAL;
            update_listeners(&beacons, &mut listeners, &beacon_sender);
        }
        send_due_beacons(&beacons, node, instance, now);

        let wake_at = match beacons.with(|state| state.next_due()) {
            Some(next_beacon) => next_beacon.min(next_poll),
            None => next_poll,
        };
        tokio::select! {
            () = tokio::time::sleep_until(wake_at.into()) => {}
            // This machine's addresses may have changed, so list the interfaces again at once.
            () = beacons.0.wake.notified() => next_poll = now,
            Some(ReceivedBeacon { link, beacon, from: mut lobby }) = beacon_receiver.recv() => {
                // The sender's lobby is at the datagram's source address and the announced
                // port.
                lobby.set_port(beacon.port);
                let from = lobby.ip();

                match beacons.with(|state| state.on_beacon(node, instance, &link, &beacon, from)) {
                    BeaconMeaning::Nothing => {}
                    BeaconMeaning::Node => {
                        let addresses = vec![address::from_socket_addr(lobby)];
                        book.add_lobby_addresses(beacon.node, AddressOrigin::Heard, addresses);
                        beacons.0.received.notify_one();
                    }
                    BeaconMeaning::Duplicate => {
                        // If the queue is full, it already holds a sighting of the
                        // duplicate.
                        let _ = sightings.try_send(DuplicateSighting { lobby });
                    }
                }
            }
        }
    }
}

/// Sends a beacon on each link on which one is due, and records the results for the diagnosis.
fn send_due_beacons(beacons: &Beacons, node: NodeId, instance: u64, now: Instant) {
    for DueBeacon { link, port, is_query } in beacons.with(|state| state.take_due_beacons(now)) {
        let beacon = Beacon { node, instance, port, index: link.index, is_query };
        let error = socket::send(&link, &beacon.encode())
            .err()
            .map(|error| error.to_string());
        beacons.with(|state| state.record_send_result(&link, error));
    }
}

/// Updates the set of links and opens missing sockets.
fn update_listeners(
    beacons: &Beacons,
    listeners: &mut BTreeMap<MulticastLink, Task>,
    arrivals: &mpsc::Sender<ReceivedBeacon>,
) {
    let links = interfaces::links().unwrap_or_else(|error| {
        tracing::debug!(%error, "interfaces cannot be listed");
        Vec::new()
    });

    // A task that has finished has lost its socket, which is reopened below.
    listeners.retain(|link, task| links.contains(link) && !task.is_finished());
    beacons.with(|state| state.set_links(&links, Instant::now()));

    for link in links {
        if listeners.contains_key(&link) {
            continue;
        }

        let receive_error = match socket::open(&link) {
            Ok(socket) => {
                let task_handle =
                    Task::spawn(receive_beacons(socket, link.clone(), arrivals.clone()));
                listeners.insert(link.clone(), task_handle);
                None
            }
            Err(error) => Some(MulticastFailure::from(&error)),
        };
        beacons.with(|state| state.set_receive_state(&link, receive_error, Instant::now()));
    }
}

/// Reads beacons until the socket fails.
async fn receive_beacons(
    socket: UdpSocket,
    link: MulticastLink,
    arrivals: mpsc::Sender<ReceivedBeacon>,
) {
    // Other programs send longer datagrams, and on Windows one that does not fit is an error.
    let mut buffer = vec![0; usize::from(u16::MAX)];
    while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
        let Some(beacon) = buffer.get(..length).and_then(Beacon::decode) else {
            continue;
        };
        if arrivals
            .send(ReceivedBeacon { link: link.clone(), beacon, from })
            .await
            .is_err()
        {
            return;
        }
    }
}
