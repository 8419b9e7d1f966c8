//! A few nodes in one lobby, on virtual time, with delayed messages.

use std::{collections::BTreeMap, net::IpAddr, time::Duration};

use covey_types::{
    certificate::{Certificate, Revocations, Role},
    event::EventKind,
    ids::{ClusterId, NodeId, Ticket},
    time::{Instant, Now, Wall},
};
use ed25519_dalek::SigningKey;
use rand_chacha::{
    ChaCha20Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

use crate::{
    message::{
        DiscoveredNode, DiscoveryMethod, HostProof, LobbyAnswer, LobbyFailure, LobbyRequest,
        LogVersion, Nonce, Referral,
    },
    outbox::{CommandError, CommandOutcome},
    pairing::{LocalIdentity, Pairing, PairingOutput, PairingSettings},
    records::{InviteId, InviteKey, InviteRecord},
};

/// Wall-clock time at which a world starts.
const START: Wall = Wall(1_700_000_000_000);

pub(super) struct World {
    pub(super) now: Now,
    pub(super) nodes: Vec<TestNode>,
    pub(super) rng: ChaCha20Rng,
    /// Maximum delay of a message.
    pub(super) latency: Duration,
    /// Message loss, in percent.
    pub(super) loss: u64,
    /// Malicious host.
    pub(super) attacker: Option<MaliciousHost>,
    /// Shared invites of all clusters, which reach every member at once.
    pub(super) invites: BTreeMap<InviteId, (ClusterId, InviteRecord)>,
    /// Messages in transit with their receivers, by time of delivery and sequence number.
    in_transit: BTreeMap<(Instant, u64), (usize, Delivery)>,
    /// Requests in transit: the sender and its own ticket, by the ticket at the receiver.
    open_requests: BTreeMap<Ticket, (usize, Ticket)>,
    /// Source of tickets and sequence numbers.
    count: u64,
}

pub(super) struct TestNode {
    pub(super) id: NodeId,
    pub(super) pairing: Pairing,
    pub(super) identity: LocalIdentity,
    pub(super) events: Vec<EventKind>,
    pub(super) replies: Vec<Result<CommandOutcome, CommandError>>,
    /// Members that proved their membership to this node.
    pub(super) met: Vec<NodeId>,
    pub(super) joins: usize,
    /// Nodes that sent a join request to this node.
    pub(super) asked: Vec<NodeId>,
    pub(super) refusals: Vec<LobbyAnswer>,
    pub(super) located: Vec<(NodeId, Vec<String>)>,
    pub(super) reachable: bool,
}

enum Delivery {
    Found(DiscoveredNode),
    Request { from: NodeId, ticket: Ticket, request: LobbyRequest },
    Answer { ticket: Ticket, result: Result<LobbyAnswer, LobbyFailure> },
}

impl World {
    /// Creates `count` lone nodes; each is older than the next.
    pub(super) fn new(seed: u64, count: u8, settings: &PairingSettings) -> Self {
        let now = Now { at: Instant(0), wall: START };
        let mut world = Self {
            now,
            nodes: Vec::new(),
            rng: ChaCha20Rng::seed_from_u64(seed),
            latency: Duration::from_millis(20),
            loss: 0,
            attacker: None,
            invites: BTreeMap::new(),
            in_transit: BTreeMap::new(),
            open_requests: BTreeMap::new(),
            count: 0,
        };
        for number in 0..count {
            world.add(number, settings);
        }
        world
    }

    pub(super) fn add(&mut self, number: u8, settings: &PairingSettings) -> usize {
        let key = key(number);
        let id = NodeId(key.verifying_key().to_bytes());
        let mut seed = [number; 32];
        self.rng.fill_bytes(&mut seed);
        let mut pairing = Pairing::new(id, settings, seed);
        let identity = lone_identity(number, Wall(START.0 + u64::from(number)));
        pairing.set_identity(self.now, identity.clone());
        self.nodes.push(TestNode {
            id,
            pairing,
            identity,
            events: Vec::new(),
            replies: Vec::new(),
            met: Vec::new(),
            joins: 0,
            asked: Vec::new(),
            refusals: Vec::new(),
            located: Vec::new(),
            reachable: true,
        });
        self.nodes.len() - 1
    }

    /// Lets every node discover every other node within `within`.
    pub(super) fn discover_all(&mut self, within: Duration) {
        let ids: Vec<NodeId> = self.nodes.iter().map(|node| node.id).collect();
        for to in 0..ids.len() {
            for node in ids.iter().filter(|node| **node != ids[to]) {
                let discovery =
                    Delivery::Found(DiscoveredNode { node: *node, by: DiscoveryMethod::Mdns });
                self.post(to, discovery, within);
            }
        }
    }

    /// Lets `finder` discover `target`, but not the reverse.
    pub(super) fn discover_one_way(&mut self, finder: usize, target: usize) {
        let node = self.nodes[target].id;
        self.post(
            finder,
            Delivery::Found(DiscoveredNode { node, by: DiscoveryMethod::Address }),
            SECOND,
        );
    }

    pub(super) fn discover_attacker(&mut self) {
        let node = id(self.attacker.as_ref().unwrap().number);
        for to in 0..self.nodes.len() {
            self.post(
                to,
                Delivery::Found(DiscoveredNode { node, by: DiscoveryMethod::Mdns }),
                SECOND,
            );
        }
    }

    pub(super) fn with_pairing<T>(
        &mut self,
        node: usize,
        action: impl FnOnce(&mut Pairing, Now) -> T,
    ) -> T {
        let result = action(&mut self.nodes[node].pairing, self.now);
        self.drain(node);
        result
    }

    /// Sends a request to a node from an arbitrary sender, and returns the single response. Each
    /// sender has a separate address.
    pub(super) fn send_request(
        &mut self,
        to: usize,
        from: NodeId,
        request: LobbyRequest,
    ) -> LobbyAnswer {
        let source = IpAddr::from(*from.0.first_chunk::<16>().unwrap());
        self.send_request_from(to, from, source, request)
    }

    /// Sends a request from the address `source`, and returns the single response.
    pub(super) fn send_request_from(
        &mut self,
        to: usize,
        from: NodeId,
        source: IpAddr,
        request: LobbyRequest,
    ) -> LobbyAnswer {
        let ticket = self.ticket();
        let admins = self.other_admins(to);
        let node = &mut self.nodes[to];
        node.pairing
            .on_lobby_request(self.now, from, source, ticket, request, admins);
        let mut answers = Vec::new();
        let mut other_outputs = Vec::new();
        while let Some(output) = node.pairing.take_output() {
            if let PairingOutput::Answer { ticket: answer_ticket, answer } = output {
                answers.push((answer_ticket, answer));
            } else {
                other_outputs.push(output);
            }
        }
        for output in other_outputs {
            self.perform(to, output);
        }
        assert_eq!(answers.len(), 1, "one answer to one request");
        let (answer_ticket, answer) = answers.remove(0);
        assert_eq!(answer_ticket, ticket);
        answer
    }

    /// Returns the other admins in the node's cluster.
    fn other_admins(&self, node: usize) -> Vec<Referral> {
        let cluster = self.nodes[node].identity.certificate.cluster;
        let other_nodes = self.nodes.iter().filter(|other| other.id != self.nodes[node].id);
        other_nodes
            .filter(|other| other.identity.certificate.cluster == cluster)
            .filter(|other| other.identity.certificate.role() == Some(Role::Admin))
            .map(|other| Referral { node: other.id, addresses: other.identity.addresses.clone() })
            .collect()
    }

    pub(super) fn run(&mut self, span: Duration) {
        let end = self.now.at + span;
        for _ in 0..1_000_000 {
            let in_transit = self.in_transit.keys().next().map(|(at, _)| *at);
            let timeouts = self.nodes.iter().filter_map(|node| node.pairing.next_timeout());
            let next = timeouts.chain(in_transit).min().filter(|next| *next <= end);
            let Some(next) = next else {
                self.set_time(end);
                return;
            };
            self.set_time(next.max(self.now.at));
            self.step();
        }
        panic!("the simulation does not become idle");
    }

    fn step(&mut self) {
        if let Some(first) = self.in_transit.first_entry()
            && first.key().0 <= self.now.at
        {
            let (to, delivery) = first.remove();
            self.deliver(to, delivery);
            return;
        }
        for node in 0..self.nodes.len() {
            if self.nodes[node]
                .pairing
                .next_timeout()
                .is_some_and(|at| at <= self.now.at)
            {
                self.with_pairing(node, Pairing::on_timeout);
            }
        }
    }

    fn deliver(&mut self, to: usize, delivery: Delivery) {
        match delivery {
            Delivery::Found(discovered_node) => {
                self.with_pairing(to, |pairing, now| pairing.on_found(now, discovered_node));
            }
            Delivery::Answer { ticket, result } => {
                if let Ok(answer @ LobbyAnswer::Refused(_)) = &result {
                    self.nodes[to].refusals.push(answer.clone());
                }
                self.with_pairing(to, |pairing, now| pairing.on_answered(now, ticket, result));
            }
            Delivery::Request { from, ticket, request } => {
                if matches!(request, LobbyRequest::Ask { .. } | LobbyRequest::Redeem { .. }) {
                    self.nodes[to].asked.push(from);
                }
                let answer = self.send_request(to, from, request);
                let (requester, ticket) = self.open_requests.remove(&ticket).unwrap();
                if self.is_lost() {
                    return self.post_timeout(requester, ticket);
                }
                self.post(requester, Delivery::Answer { ticket, result: Ok(answer) }, self.latency);
            }
        }
    }

    fn drain(&mut self, node: usize) {
        while let Some(output) = self.nodes[node].pairing.take_output() {
            self.perform(node, output);
        }
    }

    fn perform(&mut self, node: usize, output: PairingOutput) {
        match output {
            PairingOutput::Request { ticket, to, request } => {
                let from = self.nodes[node].id;
                if let Some(attacker) =
                    self.attacker.as_mut().filter(|attacker| id(attacker.number) == to)
                {
                    let result = Ok(attacker.answer(from, &request));
                    return self.post(node, Delivery::Answer { ticket, result }, self.latency);
                }
                let host = self.nodes.iter().position(|host| host.id == to && host.reachable);
                let Some(host) = host else {
                    let result = Err(LobbyFailure::Unreachable);
                    return self.post(node, Delivery::Answer { ticket, result }, self.latency);
                };
                if self.is_lost() {
                    return self.post_timeout(node, ticket);
                }
                let host_ticket = self.ticket();
                self.open_requests.insert(host_ticket, (node, ticket));
                self.post(
                    host,
                    Delivery::Request { from, ticket: host_ticket, request },
                    self.latency,
                );
            }
            PairingOutput::Answer { .. } => panic!("a response without a request"),
            PairingOutput::SetHello(_) => {}
            PairingOutput::Located { node: located_node, addresses } => {
                self.nodes[node].located.push((located_node, addresses));
            }
            PairingOutput::Joined { certificate, host, host_id, cluster_name, founded, .. } => {
                let me = self.nodes[node].id;
                let identity = &mut self.nodes[node].identity;
                assert!(host.verify(certificate.cluster, self.now.wall).is_ok());
                identity.members = [me, host_id].into();
                identity.revoked = Revocations::default();
                (identity.certificate, identity.founded) = (certificate, founded);
                identity.cluster_name = cluster_name;
                self.nodes[node].joins += 1;
                self.update_identity(node);
            }
            PairingOutput::Admitted { node: joiner, .. } => {
                self.nodes[node].identity.members.insert(joiner);
                self.update_identity(node);
            }
            PairingOutput::ShareInvite { id, invite } => self.share_invite(node, id, invite),
            PairingOutput::MemberMet { node: member, .. } => self.nodes[node].met.push(member),
            PairingOutput::Event(kind) => self.nodes[node].events.push(kind),
            PairingOutput::Reply { result, .. } => self.nodes[node].replies.push(result),
        }
    }

    pub(super) fn update_identity(&mut self, node: usize) {
        let identity = self.nodes[node].identity.clone();
        self.with_pairing(node, |pairing, now| pairing.set_identity(now, identity));
        self.update_invites(node);
    }

    fn share_invite(&mut self, writer: usize, id: InviteId, invite: Option<InviteRecord>) {
        let cluster = self.nodes[writer].identity.cluster();
        self.invites.remove(&id);
        self.invites.extend(invite.map(|invite| (id, (cluster, invite))));
        for node in 0..self.nodes.len() {
            self.update_invites(node);
        }
    }

    fn update_invites(&mut self, node: usize) {
        let own_cluster = self.nodes[node].identity.cluster();
        let invites = self
            .invites
            .iter()
            .filter(|(_, (cluster, _))| *cluster == own_cluster);
        let invites = invites.map(|(id, (_, invite))| (*id, *invite)).collect();
        self.nodes[node].pairing.set_invites(self.now, invites);
    }

    fn post(&mut self, to: usize, delivery: Delivery, within: Duration) {
        let spread = u64::try_from(within.as_micros()).unwrap();
        let at = self.now.at + Duration::from_micros(self.rng.next_u64() % (spread + 1));
        self.count += 1;
        self.in_transit.insert((at, self.count), (to, delivery));
    }

    fn is_lost(&mut self) -> bool {
        self.rng.next_u64() % 100 < self.loss
    }

    fn post_timeout(&mut self, to: usize, ticket: Ticket) {
        let result = Err(LobbyFailure::Timeout);
        self.post(to, Delivery::Answer { ticket, result }, SECOND);
    }

    pub(super) fn ticket(&mut self) -> Ticket {
        self.count += 1;
        Ticket(self.count)
    }

    fn set_time(&mut self, at: Instant) {
        let wall = Wall(START.0 + at.0 / 1000);
        self.now = Now { at, wall };
    }

    /// Returns the distinct clusters.
    pub(super) fn clusters(&self) -> Vec<ClusterId> {
        let mut clusters: Vec<ClusterId> = self
            .nodes
            .iter()
            .map(|node| node.identity.certificate.cluster)
            .collect();
        clusters.sort();
        clusters.dedup();
        clusters
    }

    pub(super) fn ask(&mut self, joiner: usize, host: usize) {
        let ticket = self.ticket();
        let peer = self.nodes[host].id;
        self.with_pairing(joiner, |pairing, now| pairing.request_to_join(now, ticket, peer));
    }

    /// Confirms the code at the joiner.
    pub(super) fn confirm(&mut self, joiner: usize) {
        let ticket = self.ticket();
        self.with_pairing(joiner, |pairing, now| pairing.confirm(now, ticket));
    }

    /// Approves a request on both sides.
    pub(super) fn accept(&mut self, host: usize, joiner: usize, role: Role) {
        self.confirm(joiner);
        self.accept_at_host(host, joiner, role);
    }

    pub(super) fn accept_at_host(&mut self, host: usize, joiner: usize, role: Role) {
        let ticket = self.ticket();
        let node = self.nodes[joiner].id;
        self.with_pairing(host, |pairing, now| pairing.accept(now, ticket, node, role));
    }

    pub(super) fn refuse(&mut self, host: usize, joiner: usize) {
        let ticket = self.ticket();
        let node = self.nodes[joiner].id;
        self.with_pairing(host, |pairing, now| pairing.refuse(now, ticket, node));
    }

    pub(super) fn invite(&mut self, host: usize, role: Role, ttl: Duration) -> InviteKey {
        let ticket = self.ticket();
        self.with_pairing(host, |pairing, now| pairing.invite(now, ticket, role, ttl, false));
        self.created_key(host)
    }

    /// Creates a join key that is valid for an hour.
    pub(super) fn join_key(&mut self, host: usize, role: Role) -> InviteKey {
        let ticket = self.ticket();
        let ttl = Duration::from_hours(1);
        self.with_pairing(host, |pairing, now| pairing.invite(now, ticket, role, ttl, true));
        self.created_key(host)
    }

    fn created_key(&mut self, host: usize) -> InviteKey {
        let outcome = self.nodes[host].replies.pop().unwrap().unwrap();
        let CommandOutcome::Invite { key, .. } = outcome else {
            panic!("{outcome:?}")
        };
        key
    }

    /// Adds a lone node that is configured with a join key.
    pub(super) fn add_with_key(&mut self, key: InviteKey) -> usize {
        let number = u8::try_from(self.nodes.len()).unwrap();
        self.add(number, &PairingSettings { join_key: Some(key) })
    }

    pub(super) fn use_invite(&mut self, joiner: usize, host: usize, key: InviteKey) {
        let ticket = self.ticket();
        let host = self.nodes[host].id;
        self.with_pairing(joiner, |pairing, now| pairing.use_invite(now, ticket, host, key));
    }

    /// Returns the phase of the node's own join request.
    pub(super) fn phase(&self, node: usize) -> Option<crate::pairing::OwnRequestPhase> {
        self.nodes[node]
            .pairing
            .view()
            .own_request
            .map(|request| request.phase)
    }

    /// Returns the role in the certificate of a node.
    pub(super) fn role(&self, node: usize) -> Role {
        self.nodes[node].identity.certificate.role().unwrap()
    }
}

/// Malicious host that admits every node, and claims that its cluster is the oldest.
pub(super) struct MaliciousHost {
    number: u8,
    /// Cluster to claim and nonce to relay, instead of admitting nodes.
    relay: Option<(ClusterId, Nonce)>,
    pub(super) asks: usize,
}

impl MaliciousHost {
    pub(super) fn new(number: u8) -> Self {
        Self { number, relay: None, asks: 0 }
    }

    pub(super) fn relaying(self, cluster: ClusterId, nonce: Nonce) -> Self {
        Self { relay: Some((cluster, nonce)), ..self }
    }

    fn answer(&mut self, from: NodeId, request: &LobbyRequest) -> LobbyAnswer {
        let identity = lone_identity(self.number, Wall(1));
        let mut hello = identity.hello();
        let own_claim = (hello.cluster, Nonce([1; 32]));
        let (cluster, nonce) = self.relay.unwrap_or(own_claim);
        hello.cluster = cluster;
        match request {
            LobbyRequest::Hello(_) => LobbyAnswer::Hello(hello),
            LobbyRequest::Ask { .. } => {
                self.asks += 1;
                LobbyAnswer::Asked { hello, nonce }
            }
            LobbyRequest::Reveal { .. } | LobbyRequest::Wait | LobbyRequest::Confirm
                if self.relay.is_some() =>
            {
                LobbyAnswer::Pending
            }
            LobbyRequest::Reveal { .. } | LobbyRequest::Wait | LobbyRequest::Confirm => {
                acceptance(identity, from, None)
            }
            LobbyRequest::Redeem { proof, .. } => {
                self.asks += 1;
                acceptance(identity, from, Some(HostProof(proof.signature[0])))
            }
            LobbyRequest::Withdraw | LobbyRequest::Admit { .. } | LobbyRequest::Offer => {
                LobbyAnswer::Done
            }
        }
    }
}

/// Returns the response with which the node of `identity` admits `joiner`.
fn acceptance(identity: LocalIdentity, joiner: NodeId, proof: Option<HostProof>) -> LobbyAnswer {
    LobbyAnswer::Accepted {
        certificate: identity.certificate.issue(
            &identity.key,
            joiner,
            Role::Worker,
            7,
            Wall(2),
            None,
        ),
        host: identity.certificate,
        cluster_name: identity.cluster_name,
        founded: identity.founded,
        proof,
        addresses: Vec::new(),
    }
}

/// One second, which is long enough for every message of an exchange to arrive.
pub(super) const SECOND: Duration = Duration::from_secs(1);

pub(super) fn key(number: u8) -> SigningKey {
    SigningKey::from_bytes(&[number + 1; 32])
}

pub(super) fn id(number: u8) -> NodeId {
    NodeId(key(number).verifying_key().to_bytes())
}

/// Returns the identity of a node that founded its own cluster.
pub(super) fn lone_identity(number: u8, founded: Wall) -> LocalIdentity {
    let cluster_key = SigningKey::from_bytes(&[number + 101; 32]);
    LocalIdentity {
        name: format!("node {number}"),
        cluster_name: format!("cluster {number}"),
        founded,
        version: String::from("0.1.0"),
        os: String::from("linux"),
        log: LogVersion::CURRENT,
        certificate: Certificate::for_founder(&cluster_key, id(number), founded),
        key: key(number),
        addresses: vec![format!("/memory/{number}")],
        members: [id(number)].into(),
        revoked: Revocations::default(),
    }
}
