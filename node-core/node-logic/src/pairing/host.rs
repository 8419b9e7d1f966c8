//! Host side of pairing: answers to joining nodes and members, and decisions of users.
//!
//! The *host* is the admin that a *joiner* asks for admission. The joiner drives the exchange: it
//! commits to a nonce (`Ask`), reveals it (`Reveal`), and then polls while both users compare the
//! code (`Wait`, `Confirm`). A joiner with an invite needs only one request (`Redeem`). Responses
//! can be lost, so the host keeps each certificate that it issues for the joiner to fetch again.
//!
//! These requests travel over the *lobby*, the network that is open to non-members. A *hello* is
//! the message with which a node introduces itself there.

use std::{net::IpAddr, time::Duration};

use covey_types::{
    certificate::{Certificate, Role},
    event::EventKind,
    ids::{NodeId, Ticket, hex, unhex},
    node_summary::{RequestProgress, RequestView},
    time::Now,
};
use rand_chacha::rand_core::Rng as _;

use super::{
    LocalIdentity, Pairing, PairingOutput, Transcript,
    invite::Invites,
    join_requests::{Approval, IssuedCertificate, JoinRequest, Redemption, RequestStage, later},
    machine::PendingRequestKind,
    secret::{ProofContext, Verifier},
};
use crate::{
    message::{
        Commitment, DiscoveryMethod, Hello, JoinerProof, LobbyAnswer, LobbyFailure, LobbyRequest,
        Nonce, Refusal,
    },
    outbox::{CommandError, CommandOutcome},
    records::{InviteId, InviteKey, InviteRecord},
};

impl Pairing {
    /// Answers a request in the lobby, which may come from any node on the LAN.
    pub(super) fn answer(
        &mut self,
        now: Now,
        from: NodeId,
        source: IpAddr,
        request: LobbyRequest,
    ) -> LobbyAnswer {
        let Some(hello) = self.hello.clone() else {
            return LobbyAnswer::Refused(Refusal::Busy);
        };

        let result = match request {
            LobbyRequest::Hello(peer_hello) => {
                self.record_hello(now, from, DiscoveryMethod::Inbound, peer_hello);
                Ok(LobbyAnswer::Hello(hello))
            }
            LobbyRequest::Ask { hello: peer_hello, commitment } => self
                .answer_ask(now, from, source, peer_hello, commitment)
                .map(|nonce| LobbyAnswer::Asked { hello, nonce }),
            LobbyRequest::Reveal { nonce } => self.answer_reveal(now, from, nonce),
            LobbyRequest::Wait => self.answer_wait(from),
            LobbyRequest::Confirm => self.answer_confirm(now, from),
            LobbyRequest::Withdraw => {
                self.join_requests.close(from);
                Ok(LobbyAnswer::Done)
            }
            LobbyRequest::Admit { certificate, addresses } => {
                self.answer_admit(now, from, certificate, addresses)
            }
            LobbyRequest::Offer => self.answer_offer(from),
            LobbyRequest::Redeem { hello: peer_hello, nonce, proof } => {
                self.answer_redeem(now, from, peer_hello, nonce, &proof)
            }
        };

        result.unwrap_or_else(LobbyAnswer::Refused)
    }

    /// Opens a join request, and returns the nonce of this node for it.
    fn answer_ask(
        &mut self,
        now: Now,
        from: NodeId,
        source: IpAddr,
        peer_hello: Hello,
        commitment: Commitment,
    ) -> Result<Nonce, Refusal> {
        self.check_joiner(now, from, &peer_hello)?;

        let nonce = self.nonce();
        self.join_requests
            .open(now, from, source, peer_hello.sanitized(), commitment, nonce)?;
        Ok(nonce)
    }

    /// Records the hello of a joiner, and checks that this node may admit the joiner now.
    fn check_joiner(&mut self, now: Now, from: NodeId, peer_hello: &Hello) -> Result<(), Refusal> {
        self.record_hello(now, from, DiscoveryMethod::Inbound, peer_hello.clone());
        self.check_version(peer_hello)?;
        self.check_may_admit(now, from)?;
        self.resolve_crossing_requests(now, from, peer_hello)
    }

    /// Returns the identity of this node if it may issue a certificate to `node` now.
    fn check_may_admit(&self, now: Now, node: NodeId) -> Result<&LocalIdentity, Refusal> {
        let identity = self.identity.as_ref().ok_or(Refusal::Busy)?;
        if identity.revoked.is_revoked(node) {
            return Err(Refusal::Revoked);
        }
        if !identity.may_admit(now.wall) {
            return Err(Refusal::CannotAdmit);
        }
        // This node is about to join another cluster itself.
        if self.new_certificate.is_some() {
            return Err(Refusal::Busy);
        }

        Ok(identity)
    }

    /// Resolves a join request that arrives while this node has its own request pending.
    ///
    /// A lone node that is waiting to join another admits nobody. Otherwise A could ask B, B ask C
    /// and C ask A, and all three would wait for each other. If two nodes ask each other, the one
    /// whose `host_precedence` sorts first withdraws its request and becomes the host.
    fn resolve_crossing_requests(
        &mut self,
        now: Now,
        from: NodeId,
        peer_hello: &Hello,
    ) -> Result<(), Refusal> {
        let own_host = match &self.attempt {
            Some(attempt) if attempt.is_live() => attempt.host(),
            _ => return Ok(()),
        };
        if own_host != from {
            return if self.is_alone() { Err(Refusal::Busy) } else { Ok(()) };
        }

        // The two nodes have asked each other.
        let has_precedence = self
            .hello
            .as_ref()
            .is_some_and(|own_hello| own_hello.host_precedence() < peer_hello.host_precedence());
        if !has_precedence {
            return Err(Refusal::Busy);
        }

        self.drop_join_request(now);
        Ok(())
    }

    /// Checks the joiner's nonce against its commitment, and shows the resulting code.
    fn answer_reveal(
        &mut self,
        now: Now,
        from: NodeId,
        nonce: Nonce,
    ) -> Result<LobbyAnswer, Refusal> {
        let Some(request) = self.join_requests.request(from).cloned() else {
            // The request may be over already, so the joiner is told how it ended.
            return self.answer_wait(from);
        };

        let is_valid = match &request.stage {
            // A joiner repeats its request if the response was lost.
            RequestStage::Shown(revealed_nonce, _) if *revealed_nonce == nonce => {
                return Ok(LobbyAnswer::Pending);
            }
            // A second, different nonce would let the joiner try for another code.
            RequestStage::Shown(..) => false,
            RequestStage::Sealed(commitment) => *commitment == Commitment::seal(from, nonce),
        };
        if !is_valid {
            self.join_requests.refuse(now.at, from, Refusal::BadReveal);
            return Err(Refusal::BadReveal);
        }

        let cluster = self.cluster().ok_or(Refusal::Busy)?;
        let transcript = Transcript {
            joiner: from,
            host: self.me,
            cluster,
            joiner_nonce: nonce,
            host_nonce: request.host_nonce,
        };
        Ok(self.show_code(now, from, &request, &transcript))
    }

    /// Admits a node that proves that it knows an invite.
    ///
    /// An invalid proof is refused, but not remembered for a back-off. The list of refusals has a
    /// limited size, so a stranger could otherwise flood it and push out the refusals made by
    /// users.
    fn answer_redeem(
        &mut self,
        now: Now,
        from: NodeId,
        peer_hello: Hello,
        nonce: Nonce,
        proof: &JoinerProof,
    ) -> Result<LobbyAnswer, Refusal> {
        // A repeated request gets the same certificate, although its invite may be used up by now.
        if let Some(issued) = self.join_requests.issued(from)
            && let Some(redemption) = issued.redemption
            && redemption.nonce == nonce
        {
            return self.answer_wait(from);
        }

        self.check_joiner(now, from, &peer_hello)?;
        let context = ProofContext { joiner: from, host: self.me, nonce };
        let invite = self.invites.get(proof.invite).ok_or(Refusal::BadProof)?;
        let verifier = Verifier(invite.verifier);
        if !verifier.confirms_joiner(&context, proof) {
            return Err(Refusal::BadProof);
        }

        // A single-use invite works only at the admin that created it. Otherwise, two admins that
        // cannot reach each other could each admit a node with it.
        if !invite.reusable && invite.creator != self.me {
            return Err(Refusal::NotCreator);
        }

        let redemption = Redemption { nonce, proof: verifier.prove(&context) };
        self.issue_certificate(
            now,
            from,
            &peer_hello.sanitized().name,
            invite.role,
            Some(redemption),
        )?;
        if !invite.reusable {
            self.delete_invite(proof.invite);
        }

        self.answer_wait(from)
    }

    /// Shows the code of a request to users, and records the request as an event.
    fn show_code(
        &mut self,
        now: Now,
        from: NodeId,
        request: &JoinRequest,
        transcript: &Transcript,
    ) -> LobbyAnswer {
        let code = transcript.code();
        self.push(PairingOutput::Event(EventKind::JoinRequested {
            node: from,
            name: request.hello.name.clone(),
            code: code.digits.clone(),
        }));
        self.join_requests.show(now, from, transcript.joiner_nonce, code);
        LobbyAnswer::Pending
    }

    /// Records that the joiner's user has confirmed the code. If this node's user has already
    /// accepted the request, the joiner is admitted.
    fn answer_confirm(&mut self, now: Now, from: NodeId) -> Result<LobbyAnswer, Refusal> {
        if let Ok(request) = self.displayed_request(from).cloned() {
            match request.approval {
                Approval::Accepted(role) => {
                    let no_invite = None;
                    self.issue_certificate(now, from, &request.hello.name, role, no_invite)?;
                }
                Approval::Open | Approval::Confirmed => {
                    self.join_requests.approve(from, Approval::Confirmed);
                }
            }
        }

        self.answer_wait(from)
    }

    /// Tells a joiner the state of its request: pending, refused, or accepted with a certificate.
    fn answer_wait(&self, from: NodeId) -> Result<LobbyAnswer, Refusal> {
        match self.join_requests.request(from).map(|request| &request.stage) {
            Some(RequestStage::Shown(..)) => return Ok(LobbyAnswer::Pending),
            Some(RequestStage::Sealed(_)) => return Err(Refusal::NoRequest),
            None => {}
        }

        let Some(issued) = self.join_requests.issued(from) else {
            return Err(self.join_requests.refusal(from));
        };

        // The node may have been removed before it fetched its certificate.
        let identity = self.identity.as_ref().ok_or(Refusal::Busy)?;
        if identity.revoked.is_revoked(from) {
            return Err(Refusal::Revoked);
        }

        Ok(accepted_response(identity, issued))
    }

    /// Verifies a node that is a member already, and proves the membership of this node in return.
    fn answer_admit(
        &mut self,
        now: Now,
        from: NodeId,
        certificate: Certificate,
        addresses: Vec<String>,
    ) -> Result<LobbyAnswer, Refusal> {
        let identity = self.identity.as_ref().ok_or(Refusal::Busy)?;
        identity.check_member(now.wall, from, &certificate)?;

        let answer = LobbyAnswer::Admitted {
            certificate: identity.certificate.clone(),
            addresses: identity.addresses.clone(),
        };
        self.on_member_verified(now, from, certificate, addresses);
        Ok(answer)
    }

    /// Records that `from` offers this node a place in its cluster. The offer is only displayed;
    /// joining is up to the user.
    fn answer_offer(&mut self, from: NodeId) -> Result<LobbyAnswer, Refusal> {
        if !self.is_alone() {
            return Err(Refusal::Member);
        }

        let neighbour = self.nearby.get_mut(from).ok_or(Refusal::Busy)?;
        neighbour.offers = true;
        Ok(LobbyAnswer::Done)
    }

    /// Issues a certificate to `node`, and keeps it for the node to fetch.
    fn issue_certificate(
        &mut self,
        now: Now,
        node: NodeId,
        name: &str,
        role: Role,
        redemption: Option<Redemption>,
    ) -> Result<(), Refusal> {
        let serial = self.rng.next_u64();
        let identity = self.check_may_admit(now, node)?;
        let expires = None;
        let certificate =
            identity
                .certificate
                .issue(&identity.key, node, role, serial, now.wall, expires);

        self.join_requests
            .issue(now.at, node, certificate.clone(), redemption);
        self.push(PairingOutput::Admitted { node, name: name.to_owned(), certificate });
        Ok(())
    }

    /// Offers a lone node the membership, if this node may admit members.
    pub(super) fn offer_membership(
        &mut self,
        now: Now,
        ticket: Ticket,
        peer: NodeId,
    ) -> Result<(), Refusal> {
        self.check_may_admit(now, peer)?;
        if let Some(neighbour) = self.nearby.get(peer) {
            self.check_version(&neighbour.hello)?;
            if neighbour.hello.members > 1 {
                return Err(Refusal::Member);
            }
        }

        self.send(now, peer, PendingRequestKind::Offer(ticket), LobbyRequest::Offer);
        Ok(())
    }

    /// Answers the command that offered the membership to a lone node.
    pub(super) fn on_offer_answered(
        &mut self,
        ticket: Ticket,
        result: &Result<LobbyAnswer, LobbyFailure>,
    ) {
        let result = match result {
            Ok(LobbyAnswer::Done) => Ok(CommandOutcome::Done),
            Ok(LobbyAnswer::Refused(reason)) => Err(CommandError::Pairing(*reason)),
            Ok(_) | Err(_) => Err(CommandError::Pairing(Refusal::Expired)),
        };
        self.reply(ticket, result);
    }

    /// Accepts a node whose code a user compared. The certificate is issued once the joiner's user
    /// has confirmed the code too, so that a request that is abandoned leaves no member behind.
    pub fn accept(&mut self, now: Now, ticket: Ticket, node: NodeId, role: Role) {
        self.advance(now);
        let result = self.accept_request(now, node, role);
        self.reply(ticket, result.map(|()| CommandOutcome::Done).map_err(CommandError::Pairing));
        self.advance(now);
    }

    fn accept_request(&mut self, now: Now, node: NodeId, role: Role) -> Result<(), Refusal> {
        let request = self.displayed_request(node)?.clone();
        if request.approval == Approval::Confirmed {
            let no_invite = None;
            return self.issue_certificate(now, node, &request.hello.name, role, no_invite);
        }

        self.check_may_admit(now, node)?;
        self.join_requests.approve(node, Approval::Accepted(role));
        Ok(())
    }

    /// Admits a node that sent its join request to a remote admin, after the users of both nodes
    /// compared the code.
    pub fn admit_forwarded(&mut self, now: Now, ticket: Ticket, request: &RequestView, role: Role) {
        let result = if request.progress == RequestProgress::Confirmed {
            let no_invite = None;
            self.issue_certificate(now, request.node, &request.name, role, no_invite)
        } else {
            Err(Refusal::Unconfirmed)
        };

        self.reply(ticket, result.map(|()| CommandOutcome::Done).map_err(CommandError::Pairing));
        self.advance(now);
    }

    /// Keeps a certificate that a remote admin issued, until the node that requested to join here
    /// fetches it.
    pub fn store_remote_certificate(&mut self, now: Now, node: NodeId, certificate: Certificate) {
        let no_invite = None;
        self.join_requests.issue(now.at, node, certificate, no_invite);
    }

    /// Returns the join requests whose codes are shown to users.
    #[must_use]
    pub fn requests(&self) -> Vec<RequestView> {
        self.join_requests.view()
    }

    /// Returns the request of a node if its code is shown, so that a user can decide about it.
    fn displayed_request(&self, node: NodeId) -> Result<&JoinRequest, Refusal> {
        self.join_requests
            .request(node)
            .filter(|request| matches!(request.stage, RequestStage::Shown(..)))
            .ok_or(Refusal::NoRequest)
    }

    /// Refuses a join request; the back-off before the next request doubles with every refusal.
    pub fn refuse(&mut self, now: Now, ticket: Ticket, node: NodeId) {
        self.advance(now);

        if let Err(reason) = self.displayed_request(node) {
            self.reply(ticket, Err(CommandError::Pairing(reason)));
        } else {
            self.join_requests.refuse(now.at, node, Refusal::Refused);
            self.push(PairingOutput::Event(EventKind::JoinRefused { node }));
            self.reply(ticket, Ok(CommandOutcome::Done));
        }

        self.advance(now);
    }

    /// Creates an invite that admits one node as `role` within `ttl`, or any number of nodes if it
    /// is `reusable`. Only the reply contains the secret.
    pub fn invite(&mut self, now: Now, ticket: Ticket, role: Role, ttl: Duration, reusable: bool) {
        self.advance(now);
        let result = self.add_invite(now, role, ttl, reusable);
        self.reply(ticket, result);
        self.advance(now);
    }

    fn add_invite(
        &mut self,
        now: Now,
        role: Role,
        ttl: Duration,
        reusable: bool,
    ) -> Result<CommandOutcome, CommandError> {
        // The joiner is not known yet, so this only checks that this node may admit members at all.
        let certificate = self.check_may_admit(now, self.me)?.certificate.clone();
        if ttl.is_zero() || ttl > Invites::MAX_TTL {
            return Err(CommandError::Invalid { field: "ttl", value: format!("{ttl:?}") });
        }
        if self.invites.is_full() {
            return Err(CommandError::Pairing(Refusal::Busy));
        }

        let mut secret = [0; 16];
        self.rng.fill_bytes(&mut secret);
        let key = InviteKey { cluster: certificate.cluster, secret }.bound_to(&certificate);
        let id = key.id();

        // The cluster stores only a verifier, never the secret.
        let expires = later(now.wall, ttl);
        let invite =
            InviteRecord { verifier: key.verifier().0, role, expires, reusable, creator: self.me };

        self.invites.add(now, id, invite);
        self.push(PairingOutput::ShareInvite { id, invite: Some(invite) });
        self.push(PairingOutput::Event(EventKind::InviteCreated { role }));

        Ok(CommandOutcome::Invite { key, id: hex(&id.0) })
    }

    /// Revokes an invite.
    pub fn uninvite(&mut self, now: Now, ticket: Ticket, id: &str) {
        self.advance(now);

        let result = match unhex(id).map(InviteId) {
            Some(invite) if self.invites.get(invite).is_some() => {
                self.delete_invite(invite);
                Ok(CommandOutcome::Done)
            }
            _ => Err(CommandError::Invalid { field: "id", value: id.to_owned() }),
        };

        self.reply(ticket, result);
    }

    fn delete_invite(&mut self, id: InviteId) {
        self.invites.remove(id);
        self.push(PairingOutput::ShareInvite { id, invite: None });
    }
}

fn accepted_response(identity: &LocalIdentity, issued: &IssuedCertificate) -> LobbyAnswer {
    LobbyAnswer::Accepted {
        certificate: issued.certificate.clone(),
        host: identity.certificate.clone(),
        cluster_name: identity.cluster_name.clone(),
        founded: identity.founded,
        proof: issued.redemption.map(|redemption| redemption.proof),
        addresses: identity.addresses.clone(),
    }
}
