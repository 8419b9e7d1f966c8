//! Joiner side of pairing: join requests of this node.

use std::time::Duration;

use covey_types::{
    certificate::{Certificate, Role},
    ids::{ClusterId, NodeId, Ticket},
    time::{Instant, Now, Wall},
};

use super::{
    LocalIdentity, OwnRequestPhase, OwnRequestView, Pairing, PairingCode, PairingOutput,
    Transcript,
    machine::PendingRequestKind,
    nearby::sanitize,
    secret::{PairingSecret, ProofSide},
};
use crate::{
    message::{
        Commitment, DiscoveryMethod, Hello, LobbyAnswer, LobbyFailure, LobbyRequest, Nonce, Proof,
        Refusal, sanitize_addresses,
    },
    outbox::{CommandError, CommandOutcome},
};

/// Join request of this node to a host.
#[derive(Debug)]
pub(super) struct JoinAttempt {
    host: NodeId,
    name: String,
    cluster_name: String,
    secret: Option<PairingSecret>,
    /// Cluster that a user chose, unless the host alone forms the cluster and may have left.
    chosen: Option<ClusterId>,
    /// `true` for the answer to an offer, until a user of this node has compared the code: a
    /// stranger that offers the membership would accept at once.
    unconfirmed: bool,
    nonce: Nonce,
    step: JoinStep,
    code: Option<PairingCode>,
    /// Pending lobby request.
    in_flight: Option<Ticket>,
    /// Time of the next lobby request, if none is pending.
    next: Instant,
    /// Time of the host's latest response.
    last_answer: Instant,
    /// Time at which this node gives up.
    deadline: Instant,
}

#[derive(Clone, Copy, Debug)]
enum JoinStep {
    Asking,
    Revealing(Transcript),
    Waiting(Transcript),
    Ended(OwnRequestPhase),
}

/// Response of a host that admits this node.
struct Acceptance {
    certificate: Certificate,
    host: Certificate,
    cluster_name: String,
    founded: Wall,
    proof: Option<Proof>,
    addresses: Vec<String>,
}

impl JoinAttempt {
    /// Interval at which a joiner polls for the decision of a user.
    const WAIT_INTERVAL: Duration = Duration::from_millis(300);
    /// Delay before a failed lobby request is repeated.
    const RETRY_INTERVAL: Duration = Duration::from_secs(1);
    /// Time without a response after which a host is considered gone.
    const SILENCE_TIMEOUT: Duration = Duration::from_secs(10);
    /// [`Self::SILENCE_TIMEOUT`] once both screens show the code: a user may have accepted, so the
    /// request survives five consecutive lost responses, with a timeout of five seconds per
    /// response.
    const WAITING_SILENCE_TIMEOUT: Duration = Duration::from_secs(30);
    /// Timeout for the steps before the code is shown.
    const OPENING_TIMEOUT: Duration = Duration::from_secs(30);
    /// Delay until the expiry at the host is known to the joiner.
    const GRACE: Duration = Duration::from_secs(5);

    pub(super) const fn host(&self) -> NodeId {
        self.host
    }

    /// Returns `true` if a response may still arrive.
    pub(super) const fn is_live(&self) -> bool {
        !matches!(self.step, JoinStep::Ended(_))
    }

    pub(super) fn next_timeout(&self) -> Option<Instant> {
        let next = if self.in_flight.is_none() { self.next } else { self.deadline };
        self.is_live().then_some(next.min(self.deadline))
    }

    pub(super) fn view(&self) -> OwnRequestView {
        let code = self.code.clone();
        let (digits, words) = code.map_or((None, Vec::new()), |c| (Some(c.digits), c.words));
        OwnRequestView {
            node: self.host,
            name: self.name.clone(),
            cluster_name: self.cluster_name.clone(),
            digits,
            words,
            phase: match self.step {
                JoinStep::Asking | JoinStep::Revealing(_) => OwnRequestPhase::Sent,
                JoinStep::Waiting(_) => OwnRequestPhase::Waiting,
                JoinStep::Ended(phase) => phase,
            },
            unconfirmed: self.unconfirmed,
        }
    }

    fn request(&self, me: NodeId, hello: Hello) -> Option<LobbyRequest> {
        Some(match &self.step {
            JoinStep::Asking => {
                LobbyRequest::Ask { hello, commitment: Commitment::seal(me, self.nonce) }
            }
            JoinStep::Revealing(transcript) => LobbyRequest::Reveal {
                nonce: self.nonce,
                proof: self.secret.as_ref().map(|s| s.prove(ProofSide::Joiner, transcript)),
            },
            JoinStep::Waiting(_) => LobbyRequest::Wait,
            JoinStep::Ended(_) => return None,
        })
    }

    /// Checks that both certificates of `acceptance` are valid in the cluster of the code, and that
    /// a host that received a proof returned its own. A different admin may have issued the
    /// certificate of this node.
    fn check(&self, me: NodeId, wall: Wall, acceptance: &Acceptance) -> Result<(), Refusal> {
        let (JoinStep::Revealing(transcript) | JoinStep::Waiting(transcript)) = &self.step else {
            return Err(Refusal::NoRequest);
        };
        let Acceptance { certificate, host, proof, .. } = acceptance;
        let mine = certificate.verify(transcript.cluster, wall).is_ok_and(|(node, _)| node == me);
        let theirs = host.verify(transcript.cluster, wall) == Ok((self.host, Role::Admin));
        if !(mine && theirs) {
            return Err(Refusal::BadCertificate);
        }
        let proven = self.secret.as_ref().is_none_or(|secret| {
            proof.as_ref().is_some_and(|proof| secret.confirms(ProofSide::Host, transcript, proof))
        });
        if proven { Ok(()) } else { Err(Refusal::BadProof) }
    }
}

impl Pairing {
    /// Requests to join the cluster of a nearby node; the view shows the progress. A pending
    /// request is withdrawn. If both nodes have the same join key, the key is proven.
    ///
    /// An admin of a cluster with other members offers a lone node the membership instead, and the
    /// reply waits for the response of that node.
    pub fn request_to_join(&mut self, now: Now, ticket: Ticket, peer: NodeId) {
        self.advance(now);
        if let Some(result) = self.request_join(now, ticket, peer).transpose() {
            self.reply(ticket, result);
        }
        self.advance(now);
    }

    /// Returns `None` if the reply follows later.
    fn request_join(
        &mut self,
        now: Now,
        ticket: Ticket,
        peer: NodeId,
    ) -> Result<Option<CommandOutcome>, CommandError> {
        let known = self.nearby.get(peer).ok_or(CommandError::NoNode { node: peer })?;
        if Some(known.hello.cluster) == self.cluster() {
            return Err(CommandError::Invalid { field: "peer", value: peer.to_string() });
        }
        let shares_key =
            known.hello.join_key.is_some() && known.hello.join_key == self.join_key_id();
        let is_host = |own: &LocalIdentity| own.members.len() > 1 && own.may_admit(now.wall);
        if self.identity.as_ref().is_some_and(is_host) {
            self.offer_membership(now, ticket, peer)?;
            return Ok(None);
        }
        if self.attempt.as_ref().is_some_and(|ask| ask.is_live() && ask.host == peer) {
            return Ok(Some(CommandOutcome::Done));
        }
        let secret = self.join_key.clone().filter(|_| shares_key);
        self.start_join_request(now, peer, secret)?;
        Ok(Some(CommandOutcome::Done))
    }

    /// Requests to join with an invite, at the node that created it; no user there needs to accept.
    pub fn use_invite(&mut self, now: Now, ticket: Ticket, host: NodeId, secret: [u8; 16]) {
        self.advance(now);
        let result = if host == self.me {
            Err(CommandError::Invalid { field: "host", value: host.to_string() })
        } else {
            let secret = Some(PairingSecret::of_invite(secret));
            self.start_join_request(now, host, secret).map_err(CommandError::Pairing)
        };
        self.reply(ticket, result.map(|()| CommandOutcome::Done));
        self.advance(now);
    }

    /// Withdraws the join request, or clears the result of the last one.
    pub fn withdraw(&mut self, now: Now, ticket: Ticket) {
        self.drop_join_request(now);
        self.reply(ticket, Ok(CommandOutcome::Done));
        self.advance(now);
    }

    /// Confirms that the host shows the same code: this node accepts the membership that it was
    /// offered.
    pub fn confirm(&mut self, now: Now, ticket: Ticket) {
        self.advance(now);
        let result = match &mut self.attempt {
            Some(ask) if matches!(ask.step, JoinStep::Waiting(_)) => {
                ask.unconfirmed = false;
                Ok(CommandOutcome::Done)
            }
            Some(_) | None => Err(CommandError::Pairing(Refusal::NoRequest)),
        };
        self.reply(ticket, result);
        self.advance(now);
    }

    /// Returns the cluster of `host` if several nodes form the cluster.
    fn shared_cluster(&self, host: NodeId) -> Option<ClusterId> {
        let Hello { cluster, members, .. } = self.nearby.get(host)?.hello;
        let mut others = self.nearby.iter().filter(|(node, _)| *node != host);
        let shared = members > 1 || others.any(|(_, other)| other.hello.cluster == cluster);
        shared.then_some(cluster)
    }

    pub(super) fn drop_join_request(&mut self, now: Now) {
        if let Some(ask) = self.attempt.take().filter(JoinAttempt::is_live) {
            self.send(now, ask.host, PendingRequestKind::Withdraw, LobbyRequest::Withdraw);
        }
    }

    pub(super) fn start_join_request(
        &mut self,
        now: Now,
        host: NodeId,
        secret: Option<PairingSecret>,
    ) -> Result<(), Refusal> {
        let Some(identity) = self.identity.as_ref().filter(|_| self.new_certificate.is_none())
        else {
            return Err(Refusal::Busy);
        };
        if identity.members.len() > 1 {
            return Err(Refusal::Member);
        }
        self.drop_join_request(now);
        // The proof of a secret identifies the host.
        let by_code = secret.is_none();
        let known = self.nearby.get(host);
        let offers = known.is_some_and(|known| known.offers);
        let (name, cluster_name) = known.map_or_else(Default::default, |known| {
            (known.hello.name.clone(), known.hello.cluster_name.clone())
        });
        self.attempt = Some(JoinAttempt {
            host,
            name,
            cluster_name,
            secret,
            chosen: self.shared_cluster(host).filter(|_| by_code),
            unconfirmed: by_code && offers,
            nonce: self.nonce(),
            step: JoinStep::Asking,
            code: None,
            in_flight: None,
            next: now.at,
            last_answer: now.at,
            deadline: now.at + JoinAttempt::OPENING_TIMEOUT,
        });
        Ok(())
    }

    pub(super) fn on_join_answer(
        &mut self,
        now: Now,
        ticket: Ticket,
        result: Result<LobbyAnswer, LobbyFailure>,
    ) {
        let Some(ask) = self.attempt.as_mut().filter(|ask| ask.in_flight == Some(ticket)) else {
            return;
        };
        ask.in_flight = None;
        let result = match result {
            // The host keeps the certificate, and returns it again.
            Ok(LobbyAnswer::Accepted { .. }) if ask.unconfirmed => Ok(LobbyAnswer::Pending),
            other => other,
        };
        match (result, ask.step) {
            (Ok(LobbyAnswer::Asked { hello, nonce }), JoinStep::Asking) => {
                self.on_nonce(now, hello, nonce);
            }
            (Ok(LobbyAnswer::Pending), JoinStep::Revealing(transcript)) => {
                ask.code = Some(transcript.code());
                ask.step = JoinStep::Waiting(transcript);
                ask.last_answer = now.at;
                ask.deadline = now.at + Self::REQUEST_TIMEOUT + JoinAttempt::GRACE;
                ask.next = now.at + JoinAttempt::WAIT_INTERVAL;
            }
            (Ok(LobbyAnswer::Pending), JoinStep::Waiting(_)) => {
                ask.last_answer = now.at;
                ask.next = now.at + JoinAttempt::WAIT_INTERVAL;
            }
            (
                Ok(LobbyAnswer::Accepted {
                    certificate,
                    host,
                    cluster_name,
                    founded,
                    proof,
                    addresses,
                }),
                _,
            ) => {
                let acceptance =
                    Acceptance { certificate, host, cluster_name, founded, proof, addresses };
                self.on_accepted(now, acceptance);
            }
            (Ok(LobbyAnswer::Refused(reason)), _) => {
                self.end_join_request(now, OwnRequestPhase::Refused { reason });
            }
            (Ok(LobbyAnswer::Referred(admins)), _) => {
                self.end_join_request(
                    now,
                    OwnRequestPhase::Refused { reason: Refusal::CannotAdmit },
                );
                self.follow(now, admins);
            }
            (Ok(_) | Err(_), _) => self.on_join_failed(now),
        }
    }

    fn on_nonce(&mut self, now: Now, hello: Hello, host_nonce: Nonce) {
        let me = self.me;
        let Some(ask) = &mut self.attempt else { return };
        let hello = hello.sanitized();
        if ask.chosen.is_some_and(|chosen| chosen != hello.cluster) {
            let host = ask.host;
            let reason = Refusal::ClusterChanged;
            self.end_join_request(now, OwnRequestPhase::Refused { reason });
            self.record_hello(now, host, DiscoveryMethod::Inbound, hello);
            return;
        }
        let transcript = Transcript {
            joiner: me,
            host: ask.host,
            cluster: hello.cluster,
            joiner_nonce: ask.nonce,
            host_nonce,
        };
        ask.step = JoinStep::Revealing(transcript);
        (ask.name, ask.cluster_name) = (hello.name, hello.cluster_name);
        (ask.last_answer, ask.next) = (now.at, now.at);
    }

    fn on_accepted(&mut self, now: Now, acceptance: Acceptance) {
        let Some(ask) = &self.attempt else { return };
        if let Err(reason) = ask.check(self.me, now.wall, &acceptance) {
            self.end_join_request(now, OwnRequestPhase::Refused { reason });
            return;
        }
        let host_id = ask.host;
        let Acceptance { certificate, host, cluster_name, founded, addresses, proof: _ } =
            acceptance;
        self.attempt = None;
        self.join_requests.clear();
        self.invites.clear();
        self.new_certificate = Some(certificate.clone());
        self.push(PairingOutput::Joined {
            certificate,
            host,
            host_id,
            cluster_name: sanitize(&cluster_name, Hello::MAX_NAME_LEN),
            founded,
            addresses: sanitize_addresses(addresses),
        });
    }

    fn on_join_failed(&mut self, now: Now) {
        let Some(ask) = &mut self.attempt else { return };
        let patience = match ask.step {
            JoinStep::Waiting(_) => JoinAttempt::WAITING_SILENCE_TIMEOUT,
            JoinStep::Asking | JoinStep::Revealing(_) | JoinStep::Ended(_) => {
                JoinAttempt::SILENCE_TIMEOUT
            }
        };
        if now.at.since(ask.last_answer) >= patience {
            self.end_join_request(now, OwnRequestPhase::Unreachable);
        } else {
            ask.next = now.at + JoinAttempt::RETRY_INTERVAL;
        }
    }

    fn end_join_request(&mut self, now: Now, phase: OwnRequestPhase) {
        let Some(ask) = &mut self.attempt else { return };
        ask.step = JoinStep::Ended(phase);
        let host = ask.host;
        self.record_request_end(now.at, host, phase);
    }

    /// Sends the next step of a pending join request, or starts a request without a user.
    pub(super) fn advance_join_request(&mut self, now: Now) {
        self.start_automatic_join(now);
        let me = self.me;
        let hello = self.hello.clone();
        let Some(ask) = self.attempt.as_ref().filter(|ask| ask.is_live()) else { return };
        if ask.deadline <= now.at {
            let phase = match ask.step {
                JoinStep::Waiting(_) => OwnRequestPhase::Refused { reason: Refusal::Expired },
                JoinStep::Asking | JoinStep::Revealing(_) | JoinStep::Ended(_) => {
                    OwnRequestPhase::Unreachable
                }
            };
            self.end_join_request(now, phase);
            return;
        }
        if ask.in_flight.is_some() || ask.next > now.at {
            return;
        }
        let host = ask.host;
        let Some(request) = hello.and_then(|hello| ask.request(me, hello)) else { return };
        let ticket = self.send(now, host, PendingRequestKind::Join, request);
        if let Some(ask) = &mut self.attempt {
            ask.in_flight = Some(ticket);
        }
    }
}
