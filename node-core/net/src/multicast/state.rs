//! Tracks when to send beacons on each *link* (an interface and an address family), and which nodes
//! have been heard.
//!
//! A *beacon* is the multicast packet with which a node announces the port of its lobby, the
//! network that is open to every peer. A *query* is a beacon that asks the other nodes to send
//! theirs at once. This module does no I/O: the multicast task asks it which beacons are due, and
//! reports what was sent and received.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, SocketAddr},
    time::{Duration, Instant},
};

use covey_types::NodeId;

use super::{packet::Beacon, socket};
use crate::{
    diagnostics::{MulticastCheck, MulticastFailure},
    interfaces::MulticastLink,
    limits::{BEACON_INTERVAL, BEACON_TTL, MAX_KNOWN_ADDRESSES, MAX_KNOWN_NODES},
};

/// Minimum time between two beacons on one link.
pub(super) const MIN_INTERVAL: Duration = Duration::from_millis(500);

/// Links, their schedules, and the nodes heard.
#[derive(Debug, Default)]
pub(super) struct BeaconState {
    /// Listening addresses of the lobby.
    listening: Vec<SocketAddr>,
    links: BTreeMap<MulticastLink, LinkState>,
    peers: BTreeMap<NodeId, BeaconSources>,
}

/// Source addresses of a node's beacons, with the time of the last beacon from each.
#[derive(Debug, Default)]
struct BeaconSources {
    last_heard: BTreeMap<IpAddr, Instant>,
}

/// Schedule and health of one link.
#[derive(Debug)]
struct LinkState {
    /// Due time of the next beacon.
    next_due_at: Instant,
    /// Interval after the last beacon. It starts short and doubles up to [`BEACON_INTERVAL`], so
    /// that the loss of the first beacon delays discovery by only one second.
    interval: Duration,
    last_sent_at: Option<Instant>,
    /// Makes the next beacon ask for responses, even if other nodes are known.
    is_query: bool,
    /// When one of this node's own beacons last looped back, which shows that the link works.
    last_own_beacon: Option<Instant>,
    /// Time of the last beacon of another node.
    last_other_beacon: Option<Instant>,
    send_error: Option<String>,
    receive_error: Option<MulticastFailure>,
}

/// Beacon that has to be sent now.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct DueBeacon {
    pub(super) link: MulticastLink,
    /// Port of the lobby on that link; 0 if it does not listen there.
    pub(super) port: u16,
    /// Whether the beacon asks other nodes to respond.
    pub(super) is_query: bool,
}

/// Meaning of a received beacon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BeaconMeaning {
    /// Own beacon, or a beacon without a lobby port.
    Nothing,
    /// Beacon of another node.
    Node,
    /// Beacon of another process with this node's identity.
    Duplicate,
}

impl BeaconSources {
    /// Records a beacon. Removes outdated addresses, and the oldest beyond [`MAX_KNOWN_ADDRESSES`].
    fn add(&mut self, from: IpAddr, now: Instant) {
        self.last_heard.insert(from, now);
        self.last_heard.retain(|_, at| now.duration_since(*at) < BEACON_TTL);

        if self.last_heard.len() > MAX_KNOWN_ADDRESSES
            && let Some((&oldest, _)) = self.last_heard.iter().min_by_key(|(_, at)| **at)
        {
            self.last_heard.remove(&oldest);
        }
    }

    fn is_recent(&self, now: Instant) -> bool {
        self.last_heard
            .values()
            .any(|at| now.duration_since(*at) < BEACON_TTL)
    }

    fn addresses_since(&self, since: Instant) -> Vec<IpAddr> {
        self.last_heard
            .iter()
            .filter(|(_, at)| **at >= since)
            .map(|(ip, _)| *ip)
            .collect()
    }

    fn all_heard_since(&self, since: Instant) -> bool {
        self.last_heard.values().all(|at| *at >= since)
    }
}

impl LinkState {
    fn new(now: Instant) -> Self {
        Self {
            next_due_at: now,
            interval: MIN_INTERVAL,
            last_sent_at: None,
            is_query: true,
            last_own_beacon: None,
            last_other_beacon: None,
            send_error: None,
            receive_error: None,
        }
    }

    /// Makes a beacon due now, or [`MIN_INTERVAL`] after the last one if that is later.
    fn schedule_now(&mut self, now: Instant) {
        let earliest = self.last_sent_at.map_or(now, |at| now.max(at + MIN_INTERVAL));
        self.next_due_at = self.next_due_at.min(earliest);
    }

    /// Returns `true` if one of this node's own beacons has come back since `since`.
    fn has_echo_since(&self, since: Instant) -> bool {
        self.last_own_beacon.is_some_and(|at| at >= since)
    }

    fn is_broken(&self) -> bool {
        self.send_error.is_some() || self.receive_error.is_some()
    }

    /// Describes why the link cannot receive, or else why it cannot send.
    fn fault(&self) -> Option<String> {
        match &self.receive_error {
            Some(error) => Some(error.to_string()),
            None => self.send_error.clone(),
        }
    }
}

impl BeaconState {
    /// Sets the listening addresses of the lobby; returns `false` if they are unchanged.
    pub(super) fn set_listening(&mut self, listening: Vec<SocketAddr>, now: Instant) -> bool {
        if self.listening == listening {
            return false;
        }

        // Other nodes should learn of a new port without waiting for the next regular beacon.
        for (link, state) in &mut self.links {
            if lobby_port(&self.listening, link) != lobby_port(&listening, link) {
                state.schedule_now(now);
            }
        }

        self.listening = listening;
        true
    }

    /// Replaces the set of links.
    pub(super) fn set_links(&mut self, links: &[MulticastLink], now: Instant) {
        self.links.retain(|link, _| links.contains(link));
        for link in links {
            self.links.entry(link.clone()).or_insert_with(|| LinkState::new(now));
        }
    }

    /// Records the result of opening the receiving socket of a link. A link that has recovered
    /// sends a query.
    pub(super) fn set_receive_state(
        &mut self,
        link: &MulticastLink,
        receive_error: Option<MulticastFailure>,
        now: Instant,
    ) {
        let Some(state) = self.links.get_mut(link) else { return };

        let has_recovered = state.receive_error.is_some() && receive_error.is_none();
        if has_recovered {
            state.is_query = true;
            state.schedule_now(now);
        }
        state.receive_error = receive_error;
    }

    /// Returns the beacons that are due, and records them as sent.
    pub(super) fn take_due_beacons(&mut self, now: Instant) -> Vec<DueBeacon> {
        if self.listening.is_empty() {
            return Vec::new();
        }

        let mut beacons = Vec::new();
        for (link, state) in &mut self.links {
            if state.next_due_at > now {
                continue;
            }

            let port = lobby_port(&self.listening, link);
            let is_alone = state
                .last_other_beacon
                .is_none_or(|at| now.duration_since(at) >= BEACON_TTL);
            // Port 0 means that the lobby does not listen on this link, and then we never query.
            // Receivers ignore such a beacon, so two such nodes would both stay "alone", and would
            // query each other forever.
            let is_query = port != 0 && (state.is_query || is_alone);
            beacons.push(DueBeacon { link: link.clone(), port, is_query });

            state.is_query = false;
            state.last_sent_at = Some(now);
            state.interval = (state.interval * 2).min(BEACON_INTERVAL);
            state.next_due_at = now + state.interval;
        }

        beacons
    }

    /// Returns the time of the next beacon; `None` if no beacon is scheduled.
    pub(super) fn next_due(&self) -> Option<Instant> {
        if self.listening.is_empty() {
            return None;
        }

        self.links.values().map(|state| state.next_due_at).min()
    }

    /// Records the result of sending a beacon.
    pub(super) fn record_send_result(&mut self, link: &MulticastLink, error: Option<String>) {
        if let Some(state) = self.links.get_mut(link) {
            state.send_error = error;
        }
    }

    /// Processes a beacon that arrived on `link` from the address `from`. `node` and `instance`
    /// identify this node and its process.
    pub(super) fn on_beacon(
        &mut self,
        node: NodeId,
        instance: u64,
        link: &MulticastLink,
        beacon: &Beacon,
        from: IpAddr,
    ) -> BeaconMeaning {
        let now = Instant::now();
        let listens = lobby_port(&self.listening, link) != 0;
        let Some(state) = self.links.get_mut(link) else {
            return BeaconMeaning::Nothing;
        };

        if beacon.node == node && beacon.instance == instance {
            // This node's own beacon also arrives on its other interfaces in the same network. Only
            // its return on the sending interface shows that the link works.
            if beacon.index == link.index {
                state.last_own_beacon = Some(now);
            }
            return BeaconMeaning::Nothing;
        }

        // A process with this node's identity gets a response even without a query, so that it
        // notices the duplicate too.
        if listens && (beacon.is_query || beacon.node == node) {
            state.schedule_now(now);
        }

        if beacon.port == 0 {
            return BeaconMeaning::Nothing;
        }
        if beacon.node == node {
            return BeaconMeaning::Duplicate;
        }

        state.last_other_beacon = Some(now);
        self.peers.retain(|_, sources| sources.is_recent(now));
        if self.peers.len() < MAX_KNOWN_NODES || self.peers.contains_key(&beacon.node) {
            self.peers.entry(beacon.node).or_default().add(from, now);
        }

        BeaconMeaning::Node
    }

    /// Returns the nodes heard within [`BEACON_TTL`].
    pub(super) fn recently_heard(&self, now: Instant) -> BTreeSet<NodeId> {
        self.peers
            .iter()
            .filter(|(_, sources)| sources.is_recent(now))
            .map(|(node, _)| *node)
            .collect()
    }

    /// Returns the time of the last beacon sent.
    pub(super) fn last_sent(&self) -> Option<Instant> {
        self.links.values().filter_map(|state| state.last_sent_at).max()
    }

    /// Returns the nodes heard since `since`, with the source addresses of their beacons.
    pub(super) fn nodes_since(&self, since: Instant) -> BTreeMap<NodeId, Vec<IpAddr>> {
        self.peers
            .iter()
            .map(|(node, sources)| (*node, sources.addresses_since(since)))
            .filter(|(_, addresses)| !addresses.is_empty())
            .collect()
    }

    /// Schedules a beacon that asks for responses on every link.
    pub(super) fn schedule_queries(&mut self, now: Instant) {
        for state in self.links.values_mut() {
            state.is_query = true;
            state.schedule_now(now);
        }
    }

    /// Returns `true` if other nodes are known and no further response is expected.
    pub(super) fn all_answered(&self, since: Instant) -> bool {
        !self.peers.is_empty() && self.is_complete_since(since)
    }

    /// Returns `true` if all expected beacons have arrived since `since`: our own on every working
    /// link, and one from each address of every known node.
    pub(super) fn is_complete_since(&self, since: Instant) -> bool {
        self.links
            .values()
            .all(|state| state.has_echo_since(since) || state.is_broken())
            && self.peers.values().all(|sources| sources.all_heard_since(since))
    }

    /// Returns a diagnostic report for each link, for a check that started at `since`.
    pub(super) fn checks(&self, since: Instant) -> Vec<MulticastCheck> {
        self.links
            .iter()
            .map(|(link, state)| MulticastCheck {
                interface: link.interface.clone(),
                ip: link.ip,
                group: socket::group(link).ip(),
                received: state.has_echo_since(since),
                send_error: state.send_error.clone(),
                receive_error: state.receive_error.clone(),
            })
            .collect()
    }

    /// Returns the first fault if all links are faulty.
    pub(super) fn fault(&self) -> Option<String> {
        if !self.links.values().all(LinkState::is_broken) {
            return None;
        }

        self.links.values().find_map(LinkState::fault)
    }
}

/// Returns the port of the lobby on a link; 0 if the lobby does not listen there.
fn lobby_port(listening: &[SocketAddr], link: &MulticastLink) -> u16 {
    listening
        .iter()
        .find(|address| address.ip() == link.ip)
        .map_or(0, SocketAddr::port)
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;

    const ME: (NodeId, u64) = (NodeId([1; 32]), 7);
    const OTHER: Beacon =
        Beacon { node: NodeId([2; 32]), instance: 8, port: 4_700, index: 1, is_query: false };
    const FROM: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 9));

    fn link(index: u8) -> MulticastLink {
        let ip = IpAddr::from([10, 0, 0, index]);
        MulticastLink { interface: format!("eth{index}"), index: index.into(), ip }
    }

    /// Returns the state of a node with two links whose lobby listens on the first, and the start
    /// time.
    fn two_links() -> (BeaconState, Instant) {
        let now = Instant::now();
        let mut state = BeaconState::default();
        state.set_links(&[link(1), link(2)], now);
        state.set_listening(vec!["10.0.0.1:4700".parse().unwrap()], now);
        (state, now)
    }

    #[test]
    fn beacons_name_the_port_of_their_link_and_become_rarer() {
        let (mut state, mut now) = two_links();
        assert_eq!(
            state.take_due_beacons(now),
            [
                DueBeacon { link: link(1), port: 4_700, is_query: true },
                DueBeacon { link: link(2), port: 0, is_query: false }
            ]
        );
        let mut pauses = Vec::new();

        for _ in 0..8 {
            let due_at = state.next_due().unwrap();
            pauses.push((due_at - now).as_secs());
            now = due_at;
            state.take_due_beacons(now);
        }

        assert_eq!(pauses, [1, 2, 4, 8, 16, 30, 30, 30]);
    }

    #[test]
    fn new_address_is_announced_at_once_on_its_link_only() {
        let (mut state, now) = two_links();
        state.take_due_beacons(now);
        let listening = ["10.0.0.1:4700", "10.0.0.2:4700"].map(|at| at.parse().unwrap());

        assert!(state.set_listening(listening.to_vec(), now));

        assert!(state.take_due_beacons(now).is_empty(), "two beacons are {MIN_INTERVAL:?} apart");
        assert_eq!(
            state.take_due_beacons(now + MIN_INTERVAL),
            [DueBeacon { link: link(2), port: 4_700, is_query: true }]
        );
        assert!(!state.set_listening(listening.to_vec(), now));
    }

    #[test]
    fn only_query_beacons_are_answered() {
        let (mut state, _) = two_links();
        let now = Instant::now();
        state.take_due_beacons(now);

        assert_eq!(state.on_beacon(ME.0, ME.1, &link(1), &OTHER, FROM), BeaconMeaning::Node);
        assert!(state.take_due_beacons(now + MIN_INTERVAL).is_empty());
        assert_eq!(
            state.on_beacon(ME.0, ME.1, &link(1), &Beacon { is_query: true, ..OTHER }, FROM),
            BeaconMeaning::Node
        );

        assert_eq!(
            state.take_due_beacons(now + MIN_INTERVAL),
            [DueBeacon { link: link(1), port: 4_700, is_query: false }],
            "the response is not a query: the peer is already known"
        );
        assert_eq!(state.nodes_since(now), BTreeMap::from([(OTHER.node, vec![FROM])]));
        let duplicate = Beacon { node: ME.0, ..OTHER };
        assert_eq!(
            state.on_beacon(ME.0, ME.1, &link(1), &duplicate, FROM),
            BeaconMeaning::Duplicate
        );
    }

    #[test]
    fn multicast_failure_on_one_link_spares_the_others() {
        let (mut state, start) = two_links();
        let failure = MulticastFailure::from(&io::Error::from(io::ErrorKind::AddrInUse));
        state.take_due_beacons(start);
        state.set_receive_state(&link(1), Some(failure.clone()), start);
        let own_beacon = Beacon { node: ME.0, instance: ME.1, index: 2, ..OTHER };

        assert_eq!(
            state.on_beacon(ME.0, ME.1, &link(2), &own_beacon, FROM),
            BeaconMeaning::Nothing
        );

        let checks = state.checks(start);
        let results: Vec<_> = checks
            .iter()
            .map(|check| (check.received, check.receive_error.clone()))
            .collect();
        assert_eq!(results, [(false, Some(failure.clone())), (true, None)]);
        assert_eq!((state.fault(), state.is_complete_since(start)), (None, true));

        state.set_receive_state(&link(2), Some(failure.clone()), start);
        assert_eq!(state.fault(), Some(failure.to_string()));
        // Once the fault is gone, the link sends a query.
        state.set_receive_state(&link(1), None, start + MIN_INTERVAL);
        assert_eq!(
            state.take_due_beacons(start + MIN_INTERVAL),
            [DueBeacon { link: link(1), port: 4_700, is_query: true }]
        );
        assert_eq!(state.fault(), None);
    }
}
