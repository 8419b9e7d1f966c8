//! Checks between nodes in the lobby: reachability, clock offset and version.
//!
//! To diagnose its network, a node sends a *question* to the nodes that it knows, in one *round*.
//! Each of them tries to connect to the asking node's lobby port (for discovery) and fabric port
//! (for members), and replies with the result, its clock and its version.
//!
//! The answering node probes the two ports of the asking node only at the source address of the
//! question. A node therefore cannot make its peers probe a third machine.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    time::{Duration, Instant},
};

use covey_os::{clock, task::TaskSet};
use covey_types::{DurationExt as _, NodeId, Wall, wire};
use libp2p::{
    PeerId, StreamProtocol,
    request_response::{Event, Message, OutboundFailure, OutboundRequestId, ResponseChannel},
    swarm::{ConnectionId, DialError},
};
use serde::{Deserialize, Serialize};
use tokio::{
    net::TcpStream,
    sync::{mpsc, oneshot},
};

use super::Lobby;
use crate::{
    address,
    diagnostics::{CheckFailure, PeerAnswer, PeerCheck, ProbeResult},
    instance::ProcessInstance,
    interfaces::is_link_local,
    peer_id::{node_of, peer_of},
};

/// Protocol of the checks.
pub(super) const PROTOCOL: StreamProtocol = StreamProtocol::new("/covey/check/1");

/// Maximum number of nodes asked per check. This many suffice to reveal a problem whose cause is on
/// this machine.
const MAX_PEERS: usize = 24;
/// Timeout of a check; a dial to a dead address takes two seconds.
const CHECK_TIMEOUT: Duration = Duration::from_secs(4);
/// Timeout of a port probe: a LAN answers in milliseconds.
const PORT_PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// Concurrent port probes for other nodes.
const MAX_PORT_PROBES: usize = 8;
/// Minimum time between port probes for an address.
const PORT_PROBE_INTERVAL: Duration = Duration::from_millis(500);

/// Question of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CheckQuestion {
    /// Lobby port of the asking node, to be probed; 0 disables the probes.
    lobby: u16,
    /// Fabric port of the asking node, likewise.
    fabric: u16,
    /// Random number that identifies the asking process.
    instance: u64,
    /// Uptime of the asking process, in milliseconds.
    up_ms: u64,
}

/// Response to a [`CheckQuestion`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CheckReply {
    /// Random number that identifies the answering process.
    pub(crate) instance: u64,
    /// Uptime of the answering process, in milliseconds.
    pub(crate) up_ms: u64,
    /// Wall clock of the answering node.
    now: Wall,
    /// Covey version of the answering node.
    version: String,
    /// Results of probing the asking node's lobby and fabric; `None` if not probed.
    reached: Option<(ProbeResult, ProbeResult)>,
}

impl CheckQuestion {
    /// Creates a question without port probes.
    pub(crate) fn without_probes(instance: ProcessInstance) -> Self {
        let up_ms = instance.uptime().saturating_millis();
        Self { lobby: 0, fabric: 0, instance: instance.number, up_ms }
    }
}

/// Question with completed port probes.
#[derive(Debug)]
pub(super) struct ProbedQuestion {
    channel: ResponseChannel<Vec<u8>>,
    /// Results for the asking node's lobby port and fabric port.
    reached: (ProbeResult, ProbeResult),
}

/// Checks in progress, in both directions.
#[derive(Debug)]
pub(super) struct PeerChecks {
    instance: ProcessInstance,
    /// Questions without a response, each with the id of its round.
    pending: BTreeMap<OutboundRequestId, (u64, PendingCheck)>,
    rounds: BTreeMap<u64, CheckRound>,
    next_round: u64,
    active_probes: usize,
    /// Time of the latest probe of each address, for the rate limit.
    last_probes: BTreeMap<IpAddr, Instant>,
    probes: TaskSet,
    probe_results: mpsc::Sender<ProbedQuestion>,
    /// Last failed dial, with the addresses that were tried.
    last_failed_dial: Option<(ConnectionId, Vec<IpAddr>)>,
}

/// Question that waits for its response.
#[derive(Debug)]
struct PendingCheck {
    node: NodeId,
    /// Addresses at which the node is asked, best first.
    addresses: Vec<IpAddr>,
    /// Addresses at which the node announced itself at the start of the check.
    announced_at: Vec<IpAddr>,
    sent_at: Instant,
}

/// Check that asked several nodes at once.
#[derive(Debug)]
struct CheckRound {
    reply: oneshot::Sender<Vec<PeerCheck>>,
    /// Number of questions without a result.
    pending: usize,
    results: Vec<PeerCheck>,
    deadline: Instant,
}

impl PeerChecks {
    pub(super) fn new(instance: ProcessInstance) -> (Self, mpsc::Receiver<ProbedQuestion>) {
        let (probe_results, receiver) = mpsc::channel(MAX_PORT_PROBES);
        let checks = Self {
            instance,
            pending: BTreeMap::new(),
            rounds: BTreeMap::new(),
            next_round: 0,
            active_probes: 0,
            last_probes: BTreeMap::new(),
            probes: TaskSet::default(),
            probe_results,
            last_failed_dial: None,
        };
        (checks, receiver)
    }

    /// Reserves a port probe for an address; returns `false` beyond the limits.
    fn try_reserve_probe(&mut self, ip: IpAddr) -> bool {
        self.last_probes.retain(|_, at| at.elapsed() < PORT_PROBE_INTERVAL);
        if self.active_probes >= MAX_PORT_PROBES || self.last_probes.contains_key(&ip) {
            return false;
        }

        self.last_probes.insert(ip, Instant::now());
        self.active_probes += 1;
        true
    }

    /// Records the result of a question, and closes its round if that was the last one.
    fn finish_question(&mut self, id: OutboundRequestId, result: Result<CheckReply, CheckFailure>) {
        let Some((round_id, pending)) = self.pending.remove(&id) else {
            return;
        };
        let result = result.map(|reply| pending.to_peer_answer(reply));
        let Some(round) = self.rounds.get_mut(&round_id) else {
            return;
        };

        let (address, announced) = pending.addresses();
        round
            .results
            .push(PeerCheck { node: pending.node, address, announced, result });
        round.pending -= 1;
        if round.pending == 0 {
            self.close_round(round_id);
        }
    }

    /// Remembers which addresses a failed dial tried. libp2p next fails the requests that waited
    /// for that dial, and `on_check_event` then reports these addresses for them.
    ///
    /// They may differ from the addresses planned for a question, because a question shares a dial
    /// that is already in progress.
    pub(super) fn record_failed_dial(&mut self, connection: ConnectionId, error: &DialError) {
        if let DialError::Transport(errors) = error {
            let ips = errors.iter().filter_map(|(at, _)| address::ip_of(at)).collect();
            self.last_failed_dial = Some((connection, ips));
        }
    }

    /// Replaces the addresses that were planned for a question by those that were actually used.
    fn set_asked_addresses(&mut self, id: OutboundRequestId, addresses: Vec<IpAddr>) {
        if let Some((_, pending)) = self.pending.get_mut(&id) {
            pending.addresses = addresses;
        }
    }

    fn close_round(&mut self, id: u64) {
        if let Some(round) = self.rounds.remove(&id) {
            // The requester may have given up.
            let _ = round.reply.send(round.results);
        }
    }

    /// Ends checks after their timeout; missing responses count as [`CheckFailure::Silent`].
    pub(super) fn expire_rounds(&mut self) {
        let now = Instant::now();
        let mut unanswered = Vec::new();
        for (request, (round_id, _)) in &self.pending {
            if self.rounds.get(round_id).is_some_and(|round| round.deadline <= now) {
                unanswered.push(*request);
            }
        }

        for request in unanswered {
            self.finish_question(request, Err(CheckFailure::Silent));
        }
    }
}

impl PendingCheck {
    /// Returns the address at which the node was asked, and the one at which it announced itself.
    /// Prefers an address that is in both lists, and one that is not link-local.
    fn addresses(&self) -> (Option<IpAddr>, Option<IpAddr>) {
        let in_both = self.addresses.iter().filter(|ip| self.announced_at.contains(ip));
        match preferred_ip(in_both) {
            Some(ip) => (Some(ip), Some(ip)),
            None => (preferred_ip(self.addresses.iter()), preferred_ip(self.announced_at.iter())),
        }
    }

    fn to_peer_answer(&self, reply: CheckReply) -> PeerAnswer {
        // The peer read its clock about half a round trip ago.
        let round_trip_ms = self.sent_at.elapsed().saturating_millis();
        let own_time_at_reply = clock::wall().0.saturating_sub(round_trip_ms / 2);
        let clock_ms = i128::from(reply.now.0) - i128::from(own_time_at_reply);

        PeerAnswer {
            version: reply.version,
            clock_ms: i64::try_from(clock_ms).unwrap_or(i64::MAX),
            reached: reply.reached,
        }
    }
}

impl Lobby {
    /// Sends a question to each known node. `started_at` is the start of the multicast check that
    /// preceded this call.
    pub(super) fn check_peers(
        &mut self,
        fabric_port: u16,
        started_at: Instant,
        reply: oneshot::Sender<Vec<PeerCheck>>,
    ) {
        // Ask every node known from multicast, from the other discovery sources, or as a member.
        let mut announced_ips = self.beacons.nodes_since(started_at);
        let mut peers = self.beacons.recently_heard();
        peers.extend(self.dials.targets.found_nodes());
        peers.extend(self.book.members());
        peers.remove(&self.node);

        let lobby = self.listening.iter().find_map(address::tcp_port).unwrap_or_default();
        let instance = self.checks.instance;
        let question =
            CheckQuestion { lobby, fabric: fabric_port, ..CheckQuestion::without_probes(instance) };
        let bytes = wire::encode(&question);

        let round = self.checks.next_round;
        self.checks.next_round += 1;
        let mut pending_count = 0;
        for node in peers.into_iter().take(MAX_PEERS) {
            let Some(peer) = peer_of(node) else { continue };
            let lobby_addresses =
                address::dialable_addresses(self.book.lobby(node), &self.listening);
            if lobby_addresses.is_empty() && !self.swarm.is_connected(&peer) {
                // The member is known only from the fabric, and no address of its lobby is known.
                continue;
            }

            // The question uses an existing connection if there is one.
            let mut asked_ips = self.requests.addresses_of(peer);
            if asked_ips.is_empty() {
                asked_ips = lobby_addresses.iter().filter_map(address::ip_of).collect();
            }

            let checks = &mut self.swarm.behaviour_mut().checks;
            let id = checks.send_request_with_addresses(&peer, bytes.clone(), lobby_addresses);
            let announced_at = announced_ips.remove(&node).unwrap_or_default();
            let pending =
                PendingCheck { node, addresses: asked_ips, announced_at, sent_at: Instant::now() };
            self.checks.pending.insert(id, (round, pending));
            pending_count += 1;
        }

        let deadline = Instant::now() + CHECK_TIMEOUT;
        self.checks.rounds.insert(
            round,
            CheckRound { reply, pending: pending_count, results: Vec::new(), deadline },
        );
        if pending_count == 0 {
            self.checks.close_round(round);
        }
    }

    pub(super) fn on_check_event(&mut self, event: Event<Vec<u8>, Vec<u8>>) {
        match event {
            Event::Message { peer, connection_id, message } => match message {
                Message::Request { request, channel, .. } => {
                    self.on_question(peer, connection_id, &request, channel);
                }
                Message::Response { request_id, response } => {
                    if let Some(ip) = self.requests.address_of(connection_id) {
                        self.checks.set_asked_addresses(request_id, vec![ip]);
                    }

                    let result = wire::decode(&response).map_err(|error| match error {
                        wire::DecodeError::Version(_) | wire::DecodeError::Unknown => {
                            CheckFailure::Version
                        }
                        wire::DecodeError::Empty | wire::DecodeError::Malformed => {
                            CheckFailure::Silent
                        }
                    });
                    self.checks.finish_question(request_id, result);
                }
            },
            Event::OutboundFailure { connection_id, request_id, error, .. } => {
                if let Some((failed_connection, dialled_ips)) = &self.checks.last_failed_dial
                    && *failed_connection == connection_id
                {
                    let dialled_ips = dialled_ips.clone();
                    self.checks.set_asked_addresses(request_id, dialled_ips);
                }

                let failure = match &error {
                    OutboundFailure::DialFailure => CheckFailure::Unreachable,
                    OutboundFailure::UnsupportedProtocols => CheckFailure::Version,
                    OutboundFailure::ConnectionClosed
                    | OutboundFailure::Timeout
                    | OutboundFailure::Io(_) => CheckFailure::Silent,
                };
                self.checks.finish_question(request_id, Err(failure));
            }
            Event::InboundFailure { .. } | Event::ResponseSent { .. } => {}
        }
    }

    /// Handles a question; a question beyond the request rates is dropped.
    fn on_question(
        &mut self,
        peer: PeerId,
        connection: ConnectionId,
        question: &[u8],
        channel: ResponseChannel<Vec<u8>>,
    ) {
        let Some(ip) = self.requests.admit_request(connection) else {
            tracing::debug!(%peer, "question dropped");
            return;
        };
        let Ok(question) = wire::decode::<CheckQuestion>(question) else {
            return;
        };

        let wants_probes = question.lobby != 0 && question.fabric != 0;
        if wants_probes
            && let Some(node) = node_of(&peer)
            && let Some(target) = self.probe_target(node, ip)
            && self.checks.try_reserve_probe(ip)
        {
            // The probes take up to a second, so `on_probe_result` sends the reply later.
            let result_sender = self.checks.probe_results.clone();
            self.checks.probes.spawn(async move {
                let lobby = probe_port(target, question.lobby);
                let fabric = probe_port(target, question.fabric);
                let reached = tokio::join!(lobby, fabric);

                // Sending fails only after the lobby has stopped.
                let _ = result_sender.send(ProbedQuestion { channel, reached }).await;
            });
        } else {
            // No probes were requested, or none can be made now.
            let reached = None;
            self.reply(channel, reached);
        }
    }

    /// Returns the address for probing the ports of a node that asked from `ip`; `None` for a
    /// link-local address with an unknown interface.
    fn probe_target(&self, node: NodeId, ip: IpAddr) -> Option<SocketAddr> {
        if !is_link_local(ip) {
            // The port is a placeholder, which `probe_port` replaces.
            return Some(SocketAddr::new(ip, 0));
        }

        // A link-local address is useless without its interface, which the address book may know.
        let lobby_addresses = self.book.lobby(node);
        lobby_addresses
            .iter()
            .filter_map(address::zoned_socket_addr)
            .find(|socket| socket.ip() == ip)
    }

    pub(super) fn on_probe_result(&mut self, ProbedQuestion { channel, reached }: ProbedQuestion) {
        self.checks.active_probes = self.checks.active_probes.saturating_sub(1);
        self.reply(channel, Some(reached));
    }

    fn reply(
        &mut self,
        channel: ResponseChannel<Vec<u8>>,
        reached: Option<(ProbeResult, ProbeResult)>,
    ) {
        let instance = self.checks.instance;
        let reply = CheckReply {
            instance: instance.number,
            up_ms: instance.uptime().saturating_millis(),
            now: clock::wall(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            reached,
        };

        let bytes = wire::encode(&reply);
        if self
            .swarm
            .behaviour_mut()
            .checks
            .send_response(channel, bytes)
            .is_err()
        {
            tracing::debug!("requester is no longer waiting");
        }
    }
}

/// Tries to open a TCP connection to `port` at the address of `target`.
async fn probe_port(mut target: SocketAddr, port: u16) -> ProbeResult {
    target.set_port(port);
    match tokio::time::timeout(PORT_PROBE_TIMEOUT, TcpStream::connect(target)).await {
        Ok(Ok(_)) => ProbeResult::Open,
        Ok(Err(error)) if error.kind() == std::io::ErrorKind::ConnectionRefused => {
            ProbeResult::Refused
        }
        Ok(Err(_)) | Err(_) => ProbeResult::Silent,
    }
}

/// Returns the first address that is not link-local, or else the first address.
fn preferred_ip<'a>(ips: impl Iterator<Item = &'a IpAddr>) -> Option<IpAddr> {
    ips.copied().min_by_key(|ip| is_link_local(*ip))
}

#[cfg(test)]
mod tests {
    use covey_simulator::corpus::check;

    use super::*;

    #[test]
    fn address_that_was_announced_and_queried_is_reported() {
        let ip = |text: &str| text.parse::<IpAddr>().unwrap();
        let addresses = |asked_texts: &[&str], announced_texts: &[&str]| {
            let ips = |texts: &[&str]| texts.iter().map(|text| ip(text)).collect();
            let asked_at = ips(asked_texts);
            let announced_at = ips(announced_texts);
            let node = NodeId([1; 32]);
            PendingCheck { node, addresses: asked_at, announced_at, sent_at: Instant::now() }
                .addresses()
        };
        let bridge = "172.17.0.1";
        let lan = "10.0.0.2";
        let link = "fe80::2";

        assert_eq!(addresses(&[bridge, link, lan], &[lan, link]), (Some(ip(lan)), Some(ip(lan))));
        assert_eq!(addresses(&[bridge], &[lan, link]), (Some(ip(bridge)), Some(ip(lan))));
        assert_eq!(addresses(&[link, bridge], &[]), (Some(ip(bridge)), None));
    }

    #[test]
    fn every_stored_request_encoding_is_read() {
        let read = |bytes| wire::decode(bytes).ok();
        check("check", |from| CheckQuestion::deserialize(from), wire::encode, read);
    }

    #[test]
    fn every_stored_response_encoding_is_read() {
        let read = |bytes| wire::decode(bytes).ok();
        check("reply", |from| CheckReply::deserialize(from), wire::encode, read);
    }
}
