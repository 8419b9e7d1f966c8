//! State machine of pairing.
//!
//! Nodes meet in the lobby, a network that any node on the LAN may enter. A node that asks to be
//! admitted to a cluster is the joiner, and the member that it asks is the host. This file takes
//! the inputs, exchanges hellos, and lets the members of one cluster recognize each other. After
//! each input, the node collects the resulting work with `take_output`.
//!
//! A *hello* is a node's unverified description of itself and its cluster. A *ticket* is a number
//! that matches a request or a command with its answer.

use std::{
    collections::{BTreeMap, VecDeque},
    net::IpAddr,
    time::Duration,
};

use covey_types::{
    certificate::Certificate,
    ids::{ClusterId, NodeId, Ticket},
    time::{Instant, Now},
};
use rand_chacha::{
    ChaCha20Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

use super::{
    LocalIdentity, PairingOutput, PairingSettings, PairingView, invite::Invites,
    join_attempt::JoinAttempt, join_requests::JoinRequests, nearby::Nearby,
};
use crate::{
    message::{
        DiscoveredNode, DiscoveryMethod, Hello, LobbyAnswer, LobbyFailure, LobbyRequest, Nonce,
        Referral, Refusal, sanitize_addresses,
    },
    outbox::{CommandError, CommandOutcome},
    records::{InviteId, InviteKey, InviteRecord},
};

/// Pairing of a node, as a host and as a joiner.
#[derive(Debug)]
pub struct Pairing {
    pub(super) me: NodeId,
    /// Invite from the configuration, with which this node joins without a user. It is dropped once
    /// the node is in the key's cluster, or has moved to any other cluster.
    pub(super) join_key: Option<InviteKey>,
    pub(super) rng: ChaCha20Rng,
    /// Membership, names and addresses of this node; `None` until `set_identity` is called.
    pub(super) identity: Option<LocalIdentity>,
    /// Description of this node for the lobby, derived from `identity`.
    pub(super) hello: Option<Hello>,
    pub(super) nearby: Nearby,
    /// Requests that this node has received as a host.
    pub(super) join_requests: JoinRequests,
    pub(super) invites: Invites,
    /// Request that this node has made as a joiner.
    pub(super) attempt: Option<JoinAttempt>,
    /// Certificate for the cluster that this node is joining, until `identity` contains it.
    pub(super) new_certificate: Option<Certificate>,
    pending: BTreeMap<Ticket, PendingRequest>,
    /// Number of tickets issued so far.
    tickets: u64,
    outputs: VecDeque<PairingOutput>,
}

/// Lobby request of this node that has not been answered yet.
#[derive(Clone, Copy, Debug)]
struct PendingRequest {
    to: NodeId,
    kind: PendingRequestKind,
    sent_at: Instant,
}

/// Purpose of a request, which decides how its answer is handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PendingRequestKind {
    /// Hello to a node that was discovered by this method.
    Greet(DiscoveryMethod),
    /// Proof of membership to a node of the same cluster.
    Prove,
    Join,
    Withdraw,
    /// Offer of the membership, with the ticket of the command.
    Offer(Ticket),
}

impl Pairing {
    /// Timeout for the decision of a user about a request.
    pub const REQUEST_TIMEOUT: Duration = Duration::from_mins(2);
    /// Minimum interval of membership proofs to the same node.
    const PROVE_INTERVAL: Duration = Duration::from_secs(5);
    /// Minimum time before a node that is discovered again gets another hello.
    const MIN_HELLO_INTERVAL: Duration = Duration::from_secs(5);
    /// Maximum number of pending lobby requests. At the limit, a discovered node is not contacted
    /// until it is discovered again.
    const PENDING_CAPACITY: usize = 256;
    /// Time after which a pending request is dropped; the lobby reports a failure long before.
    const PENDING_TIMEOUT: Duration = Duration::from_secs(60);

    /// Creates the state machine, which stays idle until [`Self::set_identity`] is called. `seed`
    /// must come from the operating system and be used for nothing else.
    #[must_use]
    pub fn new(me: NodeId, settings: &PairingSettings, seed: [u8; 32]) -> Self {
        Self {
            me,
            join_key: settings.join_key,
            rng: ChaCha20Rng::from_seed(seed),
            identity: None,
            hello: None,
            nearby: Nearby::default(),
            join_requests: JoinRequests::default(),
            invites: Invites::default(),
            attempt: None,
            new_certificate: None,
            pending: BTreeMap::new(),
            tickets: 0,
            outputs: VecDeque::new(),
        }
    }

    /// Replaces the known invites with the invites stored in the shared values. Call this after
    /// every [`Self::set_identity`].
    pub fn set_invites(&mut self, now: Now, invites: Vec<(InviteId, InviteRecord)>) {
        self.invites.clear();
        for (id, invite) in invites {
            self.invites.add(now, id, invite);
        }
    }

    /// Applies a change of the membership, the names or the addresses. A change of the cluster ends
    /// all requests and invites of the previous cluster.
    pub fn set_identity(&mut self, now: Now, identity: LocalIdentity) {
        if self.new_certificate.as_ref() == Some(&identity.certificate) {
            self.new_certificate = None;
        }

        let has_changed_cluster =
            self.cluster().is_some_and(|cluster| cluster != identity.cluster());
        if has_changed_cluster {
            self.reset_requests();
        }
        let is_in_cluster_of_key =
            self.join_key.is_some_and(|key| key.cluster == identity.cluster());
        if has_changed_cluster || is_in_cluster_of_key {
            self.join_key = None;
        }

        let hello = identity.hello();
        if self.hello.as_ref() != Some(&hello) {
            self.outputs.push_back(PairingOutput::SetHello(hello.clone()));
        }
        self.hello = Some(hello);
        self.identity = Some(identity);

        // With the new identity, some nearby nodes may turn out to be members of our cluster.
        let neighbours: Vec<NodeId> = self.nearby.iter().map(|(node, _)| node).collect();
        for node in neighbours {
            self.send_proof_if_same_cluster(now, node);
        }

        self.advance(now);
    }

    /// Handles a node found by discovery.
    pub fn on_found(&mut self, now: Now, discovered_node: DiscoveredNode) {
        let DiscoveredNode { node, by } = discovered_node;
        if node != self.me {
            self.nearby.record_discovery(node, by);
            if self.claims_same_cluster(node) {
                self.send_proof(now, node);
            } else if !self.was_greeted_recently(now, node) {
                self.send_hello(now, node, by);
            }
        }

        self.advance(now);
    }

    /// Handles a lobby request; exactly one [`PairingOutput::Answer`] follows. If this node may not
    /// admit members, it refers a joiner to `admins`.
    pub fn on_lobby_request(
        &mut self,
        now: Now,
        from: NodeId,
        source: IpAddr,
        ticket: Ticket,
        request: LobbyRequest,
        admins: Vec<Referral>,
    ) {
        self.sweep(now);

        let mut answer = self.answer(now, from, source, request);
        if answer == LobbyAnswer::Refused(Refusal::CannotAdmit) && !admins.is_empty() {
            answer = LobbyAnswer::Referred(admins);
        }
        self.outputs.push_back(PairingOutput::Answer { ticket, answer });

        self.advance(now);
    }

    /// Handles the result of a [`PairingOutput::Request`].
    pub fn on_answered(
        &mut self,
        now: Now,
        ticket: Ticket,
        result: Result<LobbyAnswer, LobbyFailure>,
    ) {
        self.sweep(now);

        if let Some(request) = self.pending.remove(&ticket) {
            match request.kind {
                PendingRequestKind::Greet(by) => self.on_greeted(now, request.to, by, result),
                PendingRequestKind::Prove => self.on_proven(now, request.to, result),
                PendingRequestKind::Join => self.on_join_answer(now, ticket, result),
                PendingRequestKind::Withdraw => {}
                PendingRequestKind::Offer(command_ticket) => {
                    self.on_offer_answered(command_ticket, &result);
                }
            }
        }

        self.advance(now);
    }

    /// Runs the timers that are due.
    pub fn on_timeout(&mut self, now: Now) {
        self.advance(now);
    }

    /// Returns the due time of [`Self::on_timeout`].
    #[must_use]
    pub fn next_timeout(&self) -> Option<Instant> {
        let pending = self
            .pending
            .values()
            .map(|request| request.sent_at + Self::PENDING_TIMEOUT)
            .min();
        let nearby = self.nearby.next_timeout(self.cluster());
        let attempt_timeout = self.attempt.as_ref().and_then(JoinAttempt::next_timeout);

        // `candidate` never returns a time before its argument. Passing the earliest possible time
        // therefore gives the real due time of the next automatic join request.
        let automatic_join = self.candidate(Instant::default()).map(|candidate| candidate.due);

        [
            pending,
            nearby,
            attempt_timeout,
            automatic_join,
            self.join_requests.next_timeout(),
            self.invites.next_timeout(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// Returns the next output, in order.
    pub fn take_output(&mut self) -> Option<PairingOutput> {
        self.outputs.pop_front()
    }

    /// Returns the state of pairing for display.
    #[must_use]
    pub fn view(&self) -> PairingView {
        PairingView {
            nearby: self.nearby.view(self.identity.as_ref()),
            requests: self.join_requests.view(),
            own_request: self.attempt.as_ref().map(JoinAttempt::view),
            invites: self.invites.view(),
        }
    }

    pub(super) fn cluster(&self) -> Option<ClusterId> {
        self.identity.as_ref().map(LocalIdentity::cluster)
    }

    /// Returns `true` if this node is the only member of its cluster and is not admitting a node.
    pub(super) fn is_alone(&self) -> bool {
        self.hello.as_ref().is_some_and(|hello| hello.members < 2)
            && !self.join_requests.admitted_recently()
    }

    /// Refuses a node that could not share a Raft log with this one.
    pub(super) fn check_version(&self, hello: &Hello) -> Result<(), Refusal> {
        match &self.hello {
            Some(own) if !own.log.matches(hello.log) => Err(Refusal::Version),
            _ => Ok(()),
        }
    }

    pub(super) fn push(&mut self, output: PairingOutput) {
        self.outputs.push_back(output);
    }

    pub(super) fn reply(&mut self, ticket: Ticket, result: Result<CommandOutcome, CommandError>) {
        self.outputs.push_back(PairingOutput::Reply { ticket, result });
    }

    pub(super) fn nonce(&mut self) -> Nonce {
        let mut bytes = [0; 32];
        self.rng.fill_bytes(&mut bytes);
        Nonce(bytes)
    }

    /// Queues a lobby request, and returns its ticket. The top bit of the ticket is set, so that it
    /// cannot collide with the tickets of other services.
    pub(super) fn send(
        &mut self,
        now: Now,
        to: NodeId,
        kind: PendingRequestKind,
        request: LobbyRequest,
    ) -> Ticket {
        let ticket = Ticket(1 << 63 | self.tickets);
        self.tickets += 1;

        self.pending
            .insert(ticket, PendingRequest { to, kind, sent_at: now.at });
        self.outputs.push_back(PairingOutput::Request { ticket, to, request });
        ticket
    }

    /// Records a hello, and proves the membership of this node to a sender of the same cluster.
    pub(super) fn record_hello(
        &mut self,
        now: Now,
        node: NodeId,
        by: DiscoveryMethod,
        hello: Hello,
    ) {
        if node == self.me || self.identity.is_none() {
            return;
        }

        self.nearby.record_hello(now, node, by, hello);
        self.send_proof_if_same_cluster(now, node);
    }

    fn reset_requests(&mut self) {
        self.join_requests.clear();
        self.invites.clear();
        self.attempt = None;
    }

    /// Whether the latest hello of `node` named this node's cluster. A hello is not a proof.
    fn claims_same_cluster(&self, node: NodeId) -> bool {
        let Some(neighbour) = self.nearby.get(node) else {
            return false;
        };
        Some(neighbour.hello.cluster) == self.cluster()
    }

    fn was_greeted_recently(&self, now: Now, node: NodeId) -> bool {
        let Some(neighbour) = self.nearby.get(node) else {
            return false;
        };
        now.at < neighbour.last_hello + Self::MIN_HELLO_INTERVAL
    }

    fn send_proof_if_same_cluster(&mut self, now: Now, node: NodeId) {
        if self.claims_same_cluster(node) {
            self.send_proof(now, node);
        }
    }

    /// Sends a hello to the admins named by a remote node; those that answer become nearby nodes.
    pub(super) fn follow_referrals(&mut self, now: Now, referrals: Vec<Referral>) {
        for Referral { node, addresses } in referrals.into_iter().take(Referral::MAX) {
            if node != self.me {
                let addresses = sanitize_addresses(addresses);
                self.push(PairingOutput::Located { node, addresses });
                self.send_hello(now, node, DiscoveryMethod::Referred);
            }
        }
    }

    fn send_hello(&mut self, now: Now, node: NodeId, by: DiscoveryMethod) {
        let Some(hello) = self.hello.clone() else { return };

        // The time is recorded even if no hello is sent below, or the hello would stay due.
        if let Some(neighbour) = self.nearby.get_mut(node) {
            neighbour.last_hello = now.at;
        }

        let is_under_way = self.pending.values().any(|request| {
            request.to == node && matches!(request.kind, PendingRequestKind::Greet(_))
        });
        if is_under_way || self.pending.len() >= Self::PENDING_CAPACITY {
            return;
        }

        self.send(now, node, PendingRequestKind::Greet(by), LobbyRequest::Hello(hello));
    }

    fn on_greeted(
        &mut self,
        now: Now,
        from: NodeId,
        by: DiscoveryMethod,
        result: Result<LobbyAnswer, LobbyFailure>,
    ) {
        if let Ok(LobbyAnswer::Hello(hello)) = result {
            self.record_hello(now, from, by, hello);
        }
    }

    /// Sends our certificate to a nearby node of the same cluster, as proof of our membership.
    fn send_proof(&mut self, now: Now, node: NodeId) {
        let Some(identity) = &self.identity else { return };
        let Some(neighbour) = self.nearby.get_mut(node) else {
            return;
        };

        let is_too_early = neighbour
            .proven_at
            .is_some_and(|proven_at| now.at < proven_at + Self::PROVE_INTERVAL);
        if is_too_early || self.pending.len() >= Self::PENDING_CAPACITY {
            return;
        }

        neighbour.proven_at = Some(now.at);
        let certificate = identity.certificate.clone();
        let request = LobbyRequest::Admit { certificate, addresses: identity.addresses.clone() };
        self.send(now, node, PendingRequestKind::Prove, request);
    }

    /// Handles the answer to a proof of membership, in which the other node proves its own.
    fn on_proven(&mut self, now: Now, from: NodeId, result: Result<LobbyAnswer, LobbyFailure>) {
        let Some(identity) = &self.identity else { return };

        match result {
            Ok(LobbyAnswer::Admitted { certificate, addresses }) => {
                if identity.check_member(now.wall, from, &certificate).is_ok() {
                    self.on_member_verified(now, from, certificate, addresses);
                }
            }
            // The node has changed its cluster, or rejects this node. A hello fetches its current
            // state.
            Ok(_) => self.send_hello(now, from, DiscoveryMethod::Inbound),
            // An unreachable node is tried again at its next discovery or hello.
            Err(_) => {}
        }
    }

    pub(super) fn on_member_verified(
        &mut self,
        now: Now,
        node: NodeId,
        certificate: Certificate,
        addresses: Vec<String>,
    ) {
        if let Some(neighbour) = self.nearby.get_mut(node) {
            neighbour.proven_at = Some(now.at);
        }

        let addresses = sanitize_addresses(addresses);
        self.push(PairingOutput::MemberMet { node, certificate, addresses });
    }

    /// Drops the nearby nodes, requests and invites that have expired.
    fn sweep(&mut self, now: Now) {
        self.nearby.sweep(now.at);
        self.join_requests.sweep(now.at);
        self.invites.sweep(now);
        self.pending
            .retain(|_, request| request.sent_at + Self::PENDING_TIMEOUT > now.at);
    }

    /// Runs the steps that are due, at the end of every input.
    pub(super) fn advance(&mut self, now: Now) {
        self.sweep(now);

        if let Some(cluster) = self.cluster() {
            for (node, by) in self.nearby.due(now.at, cluster) {
                self.send_hello(now, node, by);
            }
        }

        self.advance_join_request(now);
    }
}
