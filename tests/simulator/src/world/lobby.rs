//! Discovery, and requests between nodes of different clusters.

use std::net::Ipv4Addr;

use covey_node_logic::{
    Input,
    message::{DiscoveredNode, DiscoveryMethod, LobbyAnswer, LobbyFailure, LobbyRequest},
};
use covey_types::{NodeId, Ticket};

use crate::world::{World, shell::SimEvent};

impl World {
    /// Timeout of a lobby request, in microseconds.
    const LOBBY_TIMEOUT: u64 = 5_000_000;

    /// Announces every node to every node that multicast reaches.
    pub(super) fn discover(&mut self) {
        if self.setup.measured {
            return;
        }
        for machine in 0..self.setup.machines {
            self.announce(machine);
        }
        self.after(Self::DISCOVERY_INTERVAL, SimEvent::Discover);
    }

    /// Announces one node to every node that multicast reaches.
    pub(super) fn announce(&mut self, from: usize) {
        let is_silent = self.machine(from).process.as_ref().is_none_or(super::Process::frozen);
        if is_silent || !self.is_discovery_enabled {
            return;
        }
        let discovered_node = DiscoveredNode { node: self.id(from), by: DiscoveryMethod::Mdns };
        for to in (0..self.setup.machines).filter(|to| *to != from) {
            if self.machine(to).process.is_some() && self.passes(from, to) {
                let boot_count = self.machine(to).boot_count;
                let delay = self.network.latency(from, to);
                let input = Input::Found(discovered_node);
                self.after(delay, SimEvent::Deliver { machine: to, boot_count, input });
            }
        }
    }

    pub(super) fn lobby_request(
        &mut self,
        from: usize,
        ticket: Ticket,
        to: NodeId,
        request: LobbyRequest,
    ) {
        let boot_count = self.machine(from).boot_count;
        let is_new = self.pending_lobby_requests.insert((from, boot_count, ticket));
        assert!(is_new, "lobby: n{from} uses {ticket:?} twice");
        let failure = LobbyFailure::Timeout;
        let timeout_event = SimEvent::LobbyFails { machine: from, boot_count, ticket, failure };
        self.after(Self::LOBBY_TIMEOUT, timeout_event);
        let Some(to) = self.index(to) else { return };
        let latency = self.network.stream_latency(from, to);
        let loss_permille = self.network.link_quality.loss / 4;
        if !self.network.rng().chance(loss_permille) {
            self.after(latency, SimEvent::LobbyArrives { from, boot_count, ticket, to, request });
        }
    }

    pub(super) fn lobby_arrives(
        &mut self,
        from: usize,
        boot_count: u64,
        ticket: Ticket,
        to: usize,
        request: LobbyRequest,
    ) {
        if !self.passes(from, to) || !self.passes(to, from) {
            return;
        }
        let Some(process) = &self.machine(to).process else {
            let failure = LobbyFailure::Unreachable;
            self.after(1_000, SimEvent::LobbyFails { machine: from, boot_count, ticket, failure });
            return;
        };
        if process.frozen() {
            let retry = SimEvent::LobbyArrives { from, boot_count, ticket, to, request };
            self.after(50_000, retry);
            return;
        }
        self.last_ticket += 1;
        let receiver_ticket = Ticket(self.last_ticket);
        self.current_lobby_request = Some((receiver_ticket, from, boot_count, ticket));
        let source = Ipv4Addr::from_bits(u32::try_from(from).unwrap_or(u32::MAX)).into();
        let input =
            Input::LobbyAsked { from: self.id(from), source, ticket: receiver_ticket, request };
        self.feed(to, input);
        assert!(self.current_lobby_request.is_none(), "lobby: n{to} owes an answer to n{from}");
    }

    pub(super) fn lobby_answer(&mut self, machine: usize, ticket: Ticket, answer: LobbyAnswer) {
        let Some((_, to, boot_count, ticket)) = self
            .current_lobby_request
            .take_if(|(receiver_ticket, ..)| *receiver_ticket == ticket)
        else {
            assert!(
                self.machine(machine).process.is_none(),
                "lobby: no request has the ticket {ticket:?}"
            );
            return;
        };
        let latency = self.network.stream_latency(machine, to);
        self.after(
            latency,
            SimEvent::LobbyReturns { to, boot_count, ticket, from: machine, answer },
        );
    }

    pub(super) fn lobby_returns(
        &mut self,
        to: usize,
        boot_count: u64,
        ticket: Ticket,
        from: usize,
        answer: LobbyAnswer,
    ) {
        if self.passes(from, to) {
            self.complete_lobby_request(to, boot_count, ticket, Ok(answer));
        }
    }

    pub(super) fn complete_lobby_request(
        &mut self,
        machine: usize,
        boot_count: u64,
        ticket: Ticket,
        result: Result<LobbyAnswer, LobbyFailure>,
    ) {
        if self.pending_lobby_requests.remove(&(machine, boot_count, ticket)) {
            self.deliver(machine, boot_count, Input::LobbyAnswered { ticket, result });
        }
    }
}
