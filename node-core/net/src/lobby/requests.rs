//! Lobby requests in both directions.
//!
//! The lobby (the network for discovery and joining) does not interpret requests. It passes each
//! incoming request to the *driver*, the node's event loop, with a *ticket* by which the driver
//! later answers it. For an outgoing request the driver chooses the ticket, and gets the result
//! under it.

use std::{collections::BTreeMap, net::IpAddr, time::Instant};

use covey_node_logic::{
    Input,
    message::{LobbyAnswer, LobbyFailure, LobbyRequest, Refusal},
};
use covey_types::{
    NodeId, Ticket,
    wire::{
        self,
        DecodeError::{Unknown, Version},
    },
};
use libp2p::{
    Multiaddr, PeerId,
    request_response::{Event, Message, OutboundFailure, OutboundRequestId, ResponseChannel},
    swarm::ConnectionId,
};

use super::{Lobby, dials::DialId};
use crate::{
    address,
    limits::{MAX_LOBBY_MESSAGE, MAX_OUTSTANDING_REQUESTS, MAX_UNANSWERED_REQUESTS},
    peer_id::{node_of, peer_of},
    rate_limit::RequestRates,
};

/// Lobby requests in progress, in both directions.
#[derive(Debug)]
pub(super) struct LobbyRequests {
    rates: RequestRates,
    /// Peers and their addresses by connection.
    remotes: BTreeMap<ConnectionId, (PeerId, IpAddr)>,
    /// Incoming requests that wait for a response of the driver.
    unanswered: BTreeMap<Ticket, ResponseChannel<Vec<u8>>>,
    /// Outgoing requests that wait for a response.
    outstanding: BTreeMap<OutboundRequestId, RequestOrigin>,
    next_ticket: u64,
}

/// Origin of an outgoing request.
#[derive(Clone, Copy, Debug)]
pub(super) enum RequestOrigin {
    /// Request of the driver.
    Driver(Ticket),
    /// Greeting to the node at an address typed by a person.
    Person(DialId, NodeId),
}

impl LobbyRequests {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            rates: RequestRates::new(now),
            remotes: BTreeMap::new(),
            unanswered: BTreeMap::new(),
            outstanding: BTreeMap::new(),
            next_ticket: 1,
        }
    }

    pub(super) fn on_connected(&mut self, id: ConnectionId, peer: PeerId, from: &Multiaddr) {
        if let Some(ip) = address::ip_of(from) {
            self.remotes.insert(id, (peer, ip));
        }
    }

    /// Returns the remote address of a connection.
    pub(super) fn address_of(&self, connection: ConnectionId) -> Option<IpAddr> {
        self.remotes.get(&connection).map(|(_, ip)| *ip)
    }

    /// Returns the remote addresses of the connections to a peer.
    pub(super) fn addresses_of(&self, peer: PeerId) -> Vec<IpAddr> {
        self.remotes
            .values()
            .filter(|(remote_peer, _)| *remote_peer == peer)
            .map(|(_, ip)| *ip)
            .collect()
    }

    pub(super) fn on_closed(&mut self, id: ConnectionId) {
        self.remotes.remove(&id);
    }

    /// Counts a request against the rate limits. Returns the source address of the connection, or
    /// `None` if the request exceeds the limits.
    pub(super) fn admit_request(&mut self, connection: ConnectionId) -> Option<IpAddr> {
        let address = self.address_of(connection)?;
        if self.rates.take(address, Instant::now()) {
            Some(address)
        } else {
            None
        }
    }

    /// Forgets incoming requests that can no longer be answered, because their stream has closed.
    pub(super) fn forget_closed(&mut self) {
        self.unanswered.retain(|_, channel| channel.is_open());
    }
}

impl Lobby {
    /// Sends a request of the driver to a node, at any known address.
    pub(super) fn request(&mut self, ticket: Ticket, to: NodeId, request: &LobbyRequest) {
        let Some(peer) = peer_of(to) else {
            return self.report_result(ticket, Err(LobbyFailure::Unreachable));
        };
        if self.requests.outstanding.len() >= MAX_OUTSTANDING_REQUESTS {
            return self.report_result(ticket, Err(LobbyFailure::Timeout));
        }

        self.send_request(peer, RequestOrigin::Driver(ticket), request);
    }

    /// Sends a request on behalf of `origin`.
    pub(super) fn send_request(
        &mut self,
        peer: PeerId,
        origin: RequestOrigin,
        request: &LobbyRequest,
    ) {
        let known_addresses = node_of(&peer).map(|node| self.book.lobby(node)).unwrap_or_default();
        let addresses = address::dialable_addresses(known_addresses, &self.listening);

        let bytes = wire::encode(request);
        let requests = &mut self.swarm.behaviour_mut().requests;
        let id = requests.send_request_with_addresses(&peer, bytes, addresses);
        self.requests.outstanding.insert(id, origin);
    }

    /// Answers a request, unless the requester has given up.
    pub(super) fn answer(&mut self, ticket: Ticket, answer: &LobbyAnswer) {
        if let Some(channel) = self.requests.unanswered.remove(&ticket) {
            self.respond(channel, answer);
        }
    }

    fn respond(&mut self, channel: ResponseChannel<Vec<u8>>, answer: &LobbyAnswer) {
        let bytes = wire::encode(answer);
        if bytes.len() > MAX_LOBBY_MESSAGE {
            tracing::warn!(bytes = bytes.len(), "lobby answer too long to be read");
        }

        if self
            .swarm
            .behaviour_mut()
            .requests
            .send_response(channel, bytes)
            .is_err()
        {
            tracing::debug!("lobby requester is no longer waiting");
        }
    }

    pub(super) fn on_request_event(&mut self, event: Event<Vec<u8>, Vec<u8>>) {
        match event {
            Event::Message { peer, connection_id, message } => match message {
                Message::Request { request, channel, .. } => {
                    self.on_request(peer, connection_id, &request, channel);
                }
                Message::Response { request_id, response } => {
                    let result = decode_answer(&response);
                    if matches!(result, Ok(LobbyAnswer::Refused(Refusal::Version))) {
                        self.discovery.record_unsupported_peer(peer);
                    }
                    self.on_answer(request_id, result);
                }
            },
            Event::OutboundFailure { peer, connection_id, request_id, error } => {
                let failure = match &error {
                    OutboundFailure::DialFailure | OutboundFailure::ConnectionClosed => {
                        LobbyFailure::Unreachable
                    }
                    OutboundFailure::Timeout => LobbyFailure::Timeout,
                    OutboundFailure::UnsupportedProtocols | OutboundFailure::Io(_) => {
                        LobbyFailure::Malformed
                    }
                };
                tracing::debug!(%peer, %error, "lobby request failed");

                // The failure may be temporary. Reporting the node again prompts a retry.
                if failure != LobbyFailure::Malformed
                    && let Some(node) = node_of(&peer)
                {
                    self.discovery.report_soon(node, Instant::now());
                }
                if failure == LobbyFailure::Timeout {
                    // TCP keeps a dead connection for minutes: the next request must open a new
                    // connection.
                    self.swarm.close_connection(connection_id);
                }

                self.on_answer(request_id, Err(failure));
            }
            Event::InboundFailure { peer, error, .. } => {
                tracing::debug!(%peer, %error, "incoming lobby request failed");
            }
            Event::ResponseSent { .. } => {}
        }
    }

    /// Passes an incoming request to the driver. The request is dropped if it exceeds the rate
    /// limits, and refused if the driver is busy.
    fn on_request(
        &mut self,
        peer: PeerId,
        connection: ConnectionId,
        request: &[u8],
        channel: ResponseChannel<Vec<u8>>,
    ) {
        let source = self.requests.admit_request(connection);
        let (Some(from), Some(source)) = (node_of(&peer), source) else {
            tracing::debug!(%peer, "lobby request dropped");
            return;
        };

        let request = match wire::decode(request) {
            Ok(request) => request,
            Err(Version(_) | Unknown) => {
                self.discovery.record_unsupported_peer(peer);
                return self.respond(channel, &LobbyAnswer::Refused(Refusal::Version));
            }
            Err(error @ (wire::DecodeError::Empty | wire::DecodeError::Malformed)) => {
                tracing::debug!(peer = ?from, %error, "lobby request cannot be read");
                return;
            }
        };

        let ticket = Ticket(self.requests.next_ticket);
        let has_room = self.requests.unanswered.len() < MAX_UNANSWERED_REQUESTS;
        if has_room && self.outbox.offer(Input::LobbyAsked { from, source, ticket, request }) {
            self.requests.next_ticket += 1;
            self.requests.unanswered.insert(ticket, channel);
        } else {
            self.respond(channel, &LobbyAnswer::Refused(Refusal::Busy));
        }
    }

    /// Passes the result of an outgoing request to its origin.
    fn on_answer(&mut self, id: OutboundRequestId, result: Result<LobbyAnswer, LobbyFailure>) {
        match self.requests.outstanding.remove(&id) {
            Some(RequestOrigin::Driver(ticket)) => self.report_result(ticket, result),
            Some(RequestOrigin::Person(dial, node)) => self.on_hello(dial, node, result.is_ok()),
            None => {}
        }
    }

    fn report_result(&mut self, ticket: Ticket, result: Result<LobbyAnswer, LobbyFailure>) {
        self.outbox.send(Input::LobbyAnswered { ticket, result });
    }
}

/// Decodes a response. If we do not support its version, it is treated as `Refusal::Version`.
fn decode_answer(bytes: &[u8]) -> Result<LobbyAnswer, LobbyFailure> {
    match wire::decode(bytes) {
        Ok(answer) => Ok(answer),
        Err(Version(_) | Unknown) => Ok(LobbyAnswer::Refused(Refusal::Version)),
        // The peer closed the stream without a response, as after a timeout.
        Err(wire::DecodeError::Empty) => Err(LobbyFailure::Timeout),
        Err(wire::DecodeError::Malformed) => Err(LobbyFailure::Malformed),
    }
}
