//! Joiner side of pairing: join requests of this node.
//!
//! A node that is alone in its cluster asks an admin of another cluster, the *host*, for a
//! certificate. With an invite, that takes a single request. Otherwise the nodes exchange nonces,
//! and the joiner polls the host while both users compare a code. A node has at most one attempt at
//! a time, and repeats a failed step until the host has been silent for too long.
//!
//! All of this happens in the *lobby*, the network that any node on the LAN may enter. The code is
//! derived from a `Transcript` of the exchange: both node ids, the cluster and both nonces.

use std::time::Duration;

use covey_types::{
    certificate::{Certificate, Role},
    ids::{ClusterId, NodeId, Ticket},
    time::{Instant, Now, Wall},
};

use super::{
    OwnRequestPhase, OwnRequestView, Pairing, PairingCode, PairingOutput, Transcript,
    machine::PendingRequestKind, nearby::sanitize, secret::ProofContext,
};
use crate::{
    message::{
        Commitment, DiscoveryMethod, Hello, HostProof, LobbyAnswer, LobbyFailure, LobbyRequest,
        LogVersion, Nonce, Refusal, sanitize_addresses,
    },
    outbox::{CommandError, CommandOutcome},
    records::InviteKey,
};

/// Join request of this node to a host.
#[derive(Debug)]
pub(super) struct JoinAttempt {
    host: NodeId,
    /// Name of the host, for display.
    name: String,
    cluster_name: String,
    /// Invite or join key; `None` if users compare a code instead.
    key: Option<InviteKey>,
    /// Cluster that the user chose; the request is refused if the host turns out to be in another.
    ///
    /// `None` if an invite identifies the host, or if the host was alone and may have changed its
    /// cluster since.
    chosen_cluster: Option<ClusterId>,
    /// `true` until a user of this node has confirmed that both screens show the same code. Without
    /// that step, an attacker could give its computer a familiar name, accept our request at once,
    /// and then run programs here. Always `false` with an invite, which identifies the host.
    unconfirmed: bool,
    nonce: Nonce,
    step: JoinStep,
    code: Option<PairingCode>,
    /// Pending lobby request.
    in_flight: Option<Ticket>,
    /// Time of the next lobby request, if none is pending.
    next_request_at: Instant,
    /// Time of the host's latest response.
    last_answer: Instant,
    /// Time at which this node gives up.
    deadline: Instant,
}

/// Progress of a join request.
#[derive(Clone, Copy, Debug)]
enum JoinStep {
    /// This node proves that it knows the secret of an invite. No further step is needed.
    Redeeming,
    /// This node sends the commitment to its nonce, and expects the nonce of the host.
    Asking,
    /// This node reveals its nonce.
    Revealing(Transcript),
    /// Both screens show the code, and this node polls for the decision.
    Waiting(Transcript),
    /// The request has failed, and is kept to show the reason.
    Ended(OwnRequestPhase),
}

/// Response of a host that admits this node.
struct Acceptance {
    /// New certificate of this node.
    certificate: Certificate,
    /// Certificate of the host.
    host: Certificate,
    cluster_name: String,
    founded: Wall,
    /// Proof that the host knows the invite, if one was used.
    proof: Option<HostProof>,
    addresses: Vec<String>,
}

impl JoinAttempt {
    /// Interval at which a joiner polls for the decision of a user.
    const WAIT_INTERVAL: Duration = Duration::from_millis(300);
    /// Delay before a failed lobby request is repeated.
    const RETRY_INTERVAL: Duration = Duration::from_secs(1);
    /// Time without a response after which a host is considered gone.
    const SILENCE_TIMEOUT: Duration = Duration::from_secs(10);
    /// Replaces [`Self::SILENCE_TIMEOUT`] once both screens show the code.
    ///
    /// The host's user may already have accepted by then, so we are slower to give up. This is long
    /// enough for five responses in a row to time out, at five seconds each.
    const WAITING_SILENCE_TIMEOUT: Duration = Duration::from_secs(30);
    /// Timeout for the steps before the code is shown.
    const OPENING_TIMEOUT: Duration = Duration::from_secs(30);
    /// Extra time that the joiner waits after its request has expired at the host, so that the
    /// host's refusal can still arrive.
    const EXPIRY_GRACE: Duration = Duration::from_secs(5);

    pub(super) const fn host(&self) -> NodeId {
        self.host
    }

    /// Returns `true` if a response may still arrive.
    pub(super) const fn is_live(&self) -> bool {
        !matches!(self.step, JoinStep::Ended(_))
    }

    pub(super) fn next_timeout(&self) -> Option<Instant> {
        if !self.is_live() {
            return None;
        }

        match self.in_flight {
            Some(_) => Some(self.deadline),
            None => Some(self.next_request_at.min(self.deadline)),
        }
    }

    pub(super) fn view(&self) -> OwnRequestView {
        let (digits, words) = match &self.code {
            Some(code) => (Some(code.digits.clone()), code.words.clone()),
            None => (None, Vec::new()),
        };
        let phase = match self.step {
            JoinStep::Redeeming | JoinStep::Asking | JoinStep::Revealing(_) => {
                OwnRequestPhase::Sent
            }
            JoinStep::Waiting(_) => OwnRequestPhase::Waiting,
            JoinStep::Ended(phase) => phase,
        };

        OwnRequestView {
            node: self.host,
            name: self.name.clone(),
            cluster_name: self.cluster_name.clone(),
            digits,
            words,
            phase,
            unconfirmed: self.unconfirmed,
        }
    }

    const fn context(&self, me: NodeId) -> ProofContext {
        ProofContext { joiner: me, host: self.host, nonce: self.nonce }
    }

    /// Returns the lobby request of the current step; `None` once the attempt has ended.
    fn request(&self, me: NodeId, hello: Hello) -> Option<LobbyRequest> {
        Some(match &self.step {
            JoinStep::Asking => {
                LobbyRequest::Ask { hello, commitment: Commitment::seal(me, self.nonce) }
            }
            JoinStep::Redeeming => {
                let proof = self.key?.prove(&self.context(me));
                LobbyRequest::Redeem { hello, nonce: self.nonce, proof }
            }
            JoinStep::Revealing(_) => LobbyRequest::Reveal { nonce: self.nonce },
            JoinStep::Waiting(_) if self.unconfirmed => LobbyRequest::Wait,
            JoinStep::Waiting(_) => LobbyRequest::Confirm,
            JoinStep::Ended(_) => return None,
        })
    }

    /// Checks that `acceptance` comes from the host and the cluster that we meant to join.
    ///
    /// Both certificates must be valid in the cluster that the code or the invite stands for. With
    /// an invite, the host must also prove that it knows that invite. Our own certificate need not
    /// have been issued by this host; any admin will do.
    fn check(&self, me: NodeId, wall: Wall, acceptance: &Acceptance) -> Result<(), Refusal> {
        let Acceptance { certificate, host, proof, .. } = acceptance;
        let cluster = match &self.step {
            JoinStep::Redeeming => self.key.ok_or(Refusal::NoRequest)?.cluster,
            JoinStep::Revealing(transcript) | JoinStep::Waiting(transcript) => transcript.cluster,
            JoinStep::Asking | JoinStep::Ended(_) => return Err(Refusal::NoRequest),
        };

        let is_own_valid = certificate.verify(cluster, wall).is_ok_and(|(node, _)| node == me);
        let is_host_valid = host.verify(cluster, wall) == Ok((self.host, Role::Admin))
            && self.key.is_none_or(|key| key.bound_to(host) == key);
        if !(is_own_valid && is_host_valid) {
            return Err(Refusal::BadCertificate);
        }

        // With an invite no user has compared a code, so only the proof identifies the host.
        if let Some(key) = self.key {
            let proof = proof.ok_or(Refusal::BadProof)?;
            if !key.verifier().confirms_host(&self.context(me), proof) {
                return Err(Refusal::BadProof);
            }
        }

        Ok(())
    }
}

impl Pairing {
    /// Requests to join the cluster of a nearby node; the view shows the progress. A pending
    /// request is withdrawn.
    ///
    /// An admin of a cluster with other members offers a lone node the membership instead, and the
    /// reply waits for the response of that node.
    pub fn request_to_join(&mut self, now: Now, ticket: Ticket, peer: NodeId) {
        self.advance(now);

        match self.request_join(now, ticket, peer) {
            Ok(Some(outcome)) => self.reply(ticket, Ok(outcome)),
            // An offer was sent, and `on_offer_answered` replies.
            Ok(None) => {}
            Err(error) => self.reply(ticket, Err(error)),
        }

        self.advance(now);
    }

    /// Starts a join request or sends an offer; returns `None` if the reply follows later.
    fn request_join(
        &mut self,
        now: Now,
        ticket: Ticket,
        peer: NodeId,
    ) -> Result<Option<CommandOutcome>, CommandError> {
        let neighbour = self.nearby.get(peer).ok_or(CommandError::NoNode { node: peer })?;
        if Some(neighbour.hello.cluster) == self.cluster() {
            return Err(CommandError::Invalid { field: "peer", value: peer.to_string() });
        }

        // An admin with other members stays in its cluster, and invites the peer instead.
        if let Some(identity) = &self.identity
            && identity.members.len() > 1
            && identity.may_admit(now.wall)
        {
            self.offer_membership(now, ticket, peer)?;
            return Ok(None);
        }

        // Repeating the command leaves a pending request, and thus its code, unchanged.
        if self
            .attempt
            .as_ref()
            .is_some_and(|attempt| attempt.is_live() && attempt.host == peer)
        {
            return Ok(Some(CommandOutcome::Done));
        }

        let invite = None;
        self.start_join_request(now, peer, invite)?;
        Ok(Some(CommandOutcome::Done))
    }

    /// Requests to join with an invite, at an admin of its cluster; no user there needs to accept.
    pub fn use_invite(&mut self, now: Now, ticket: Ticket, host: NodeId, key: InviteKey) {
        self.advance(now);

        let result = if host == self.me {
            Err(CommandError::Invalid { field: "host", value: host.to_string() })
        } else {
            self.start_join_request(now, host, Some(key))
                .map_err(CommandError::Pairing)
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

    /// Confirms that the host shows the same code: this node joins once the host accepts it.
    pub fn confirm(&mut self, now: Now, ticket: Ticket) {
        self.advance(now);

        let result = match &mut self.attempt {
            Some(attempt) if matches!(attempt.step, JoinStep::Waiting(_)) => {
                attempt.unconfirmed = false;
                attempt.next_request_at = now.at;
                Ok(CommandOutcome::Done)
            }
            _ => Err(CommandError::Pairing(Refusal::NoRequest)),
        };
        self.reply(ticket, result);

        self.advance(now);
    }

    /// Returns the cluster of `host`, or `None` if the host seems to be alone in it.
    fn cluster_unless_alone(&self, host: NodeId) -> Option<ClusterId> {
        let Hello { cluster, members, .. } = self.nearby.get(host)?.hello;
        let has_other_member_nearby = self
            .nearby
            .iter()
            .any(|(node, neighbour)| node != host && neighbour.hello.cluster == cluster);

        if members > 1 || has_other_member_nearby {
            Some(cluster)
        } else {
            None
        }
    }

    /// Forgets the join request of this node, and tells the host if the request was still pending.
    pub(super) fn drop_join_request(&mut self, now: Now) {
        if let Some(attempt) = self.attempt.take()
            && attempt.is_live()
        {
            self.send(now, attempt.host, PendingRequestKind::Withdraw, LobbyRequest::Withdraw);
        }
    }

    /// Starts a join request in place of any earlier one; `advance_join_request` sends it.
    pub(super) fn start_join_request(
        &mut self,
        now: Now,
        host: NodeId,
        key: Option<InviteKey>,
    ) -> Result<(), Refusal> {
        let identity = self.identity.as_ref().ok_or(Refusal::Busy)?;
        if self.new_certificate.is_some() {
            return Err(Refusal::Busy);
        }
        if identity.members.len() > 1 {
            return Err(Refusal::Member);
        }

        self.drop_join_request(now);

        // An invite identifies the host by its proof. Without an invite, users compare the code.
        let is_by_code = key.is_none();
        let (name, cluster_name) = match self.nearby.get(host) {
            Some(neighbour) => (neighbour.hello.name.clone(), neighbour.hello.cluster_name.clone()),
            // We have no hello from this host, so there are no names to display.
            None => (String::new(), String::new()),
        };

        self.attempt = Some(JoinAttempt {
            host,
            name,
            cluster_name,
            key,
            chosen_cluster: if is_by_code {
                self.cluster_unless_alone(host)
            } else {
                None
            },
            unconfirmed: is_by_code,
            nonce: self.nonce(),
            step: if is_by_code {
                JoinStep::Asking
            } else {
                JoinStep::Redeeming
            },
            code: None,
            in_flight: None,
            next_request_at: now.at,
            last_answer: now.at,
            deadline: now.at + JoinAttempt::OPENING_TIMEOUT,
        });
        Ok(())
    }

    /// Handles the host's response to a step of the join request, or the lack of a response.
    pub(super) fn on_join_answer(
        &mut self,
        now: Now,
        ticket: Ticket,
        result: Result<LobbyAnswer, LobbyFailure>,
    ) {
        let Some(attempt) = &mut self.attempt else { return };

        // The response may belong to an attempt that has been replaced since.
        if attempt.in_flight != Some(ticket) {
            return;
        }
        attempt.in_flight = None;

        let result = match result {
            // An honest host accepts only after our user has confirmed the code, but an attacker
            // would not wait for that. We therefore treat an early acceptance as no decision yet.
            Ok(LobbyAnswer::Accepted { .. }) if attempt.unconfirmed => Ok(LobbyAnswer::Pending),
            other => other,
        };

        match (result, attempt.step) {
            (Ok(LobbyAnswer::Asked { hello, nonce }), JoinStep::Asking) => {
                self.on_nonce(now, hello, nonce);
            }
            (Ok(LobbyAnswer::Pending), JoinStep::Revealing(transcript)) => {
                attempt.code = Some(transcript.code());
                attempt.step = JoinStep::Waiting(transcript);
                attempt.last_answer = now.at;
                attempt.deadline = now.at + Self::REQUEST_TIMEOUT + JoinAttempt::EXPIRY_GRACE;
                attempt.next_request_at = now.at + JoinAttempt::WAIT_INTERVAL;
            }
            (Ok(LobbyAnswer::Pending), JoinStep::Waiting(_)) => {
                attempt.last_answer = now.at;
                attempt.next_request_at = now.at + JoinAttempt::WAIT_INTERVAL;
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
                // The host cannot admit nodes, and has named the admins that can.
                let reason = Refusal::CannotAdmit;
                self.end_join_request(now, OwnRequestPhase::Refused { reason });
                self.follow_referrals(now, admins);
            }
            // There was no response, or one that does not fit the current step.
            (Ok(_) | Err(_), _) => self.on_join_failed(now),
        }
    }

    /// Completes the transcript with the nonce of the host, and moves on to revealing.
    fn on_nonce(&mut self, now: Now, hello: Hello, host_nonce: Nonce) {
        // A host that states no log version does not check ours either.
        if let Err(reason) = self.check_version(&hello) {
            self.end_join_request(now, OwnRequestPhase::Refused { reason });
            return;
        }

        let Some(attempt) = &mut self.attempt else { return };
        let hello = hello.sanitized();

        if attempt.chosen_cluster.is_some_and(|cluster| cluster != hello.cluster) {
            let host = attempt.host;
            let reason = Refusal::ClusterChanged;
            self.end_join_request(now, OwnRequestPhase::Refused { reason });
            self.record_hello(now, host, DiscoveryMethod::Inbound, hello);
            return;
        }

        let transcript = Transcript {
            joiner: self.me,
            host: attempt.host,
            cluster: hello.cluster,
            joiner_nonce: attempt.nonce,
            host_nonce,
        };
        attempt.step = JoinStep::Revealing(transcript);
        attempt.name = hello.name;
        attempt.cluster_name = hello.cluster_name;
        attempt.last_answer = now.at;
        attempt.next_request_at = now.at;
    }

    /// Joins the cluster of the host, if its acceptance is valid.
    fn on_accepted(&mut self, now: Now, acceptance: Acceptance) {
        let Some(attempt) = &self.attempt else { return };
        if let Err(reason) = attempt.check(self.me, now.wall, &acceptance) {
            self.end_join_request(now, OwnRequestPhase::Refused { reason });
            return;
        }

        let host_id = attempt.host;
        let Acceptance { certificate, host, cluster_name, founded, addresses, proof: _ } =
            acceptance;

        // Requests and invites belong to the cluster that this node leaves.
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

    /// Schedules a retry of the current step, unless the host has been silent for too long.
    fn on_join_failed(&mut self, now: Now) {
        let Some(attempt) = &mut self.attempt else { return };
        let timeout = match attempt.step {
            JoinStep::Waiting(_) => JoinAttempt::WAITING_SILENCE_TIMEOUT,
            JoinStep::Redeeming
            | JoinStep::Asking
            | JoinStep::Revealing(_)
            | JoinStep::Ended(_) => JoinAttempt::SILENCE_TIMEOUT,
        };

        if now.at.since(attempt.last_answer) >= timeout {
            self.end_join_request(now, OwnRequestPhase::Unreachable);
        } else {
            attempt.next_request_at = now.at + JoinAttempt::RETRY_INTERVAL;
        }
    }

    fn end_join_request(&mut self, now: Now, phase: OwnRequestPhase) {
        let Some(attempt) = &mut self.attempt else { return };
        attempt.step = JoinStep::Ended(phase);
        let host = attempt.host;
        self.record_request_end(now.at, host);
    }

    /// Sends the next step of the join request, or ends the request if its deadline has passed. A
    /// node with a configured join key also starts its request here.
    pub(super) fn advance_join_request(&mut self, now: Now) {
        self.start_automatic_join(now);

        let Some(attempt) = self.attempt.as_ref().filter(|attempt| attempt.is_live()) else {
            return;
        };

        if attempt.deadline <= now.at {
            let phase = match attempt.step {
                JoinStep::Waiting(_) => OwnRequestPhase::Refused { reason: Refusal::Expired },
                JoinStep::Redeeming
                | JoinStep::Asking
                | JoinStep::Revealing(_)
                | JoinStep::Ended(_) => OwnRequestPhase::Unreachable,
            };
            self.end_join_request(now, phase);
            return;
        }

        if attempt.in_flight.is_some() || attempt.next_request_at > now.at {
            return;
        }

        let Some(hello) = self.hello.clone() else { return };
        let Some(request) = attempt.request(self.me, hello) else {
            return;
        };

        // A host that states no log version would accept an invite without a check.
        let host = attempt.host;
        if let Some(neighbour) = self.nearby.get(host)
            && neighbour.hello.log == LogVersion::FIRST
            && let Err(reason) = self.check_version(&neighbour.hello)
        {
            self.end_join_request(now, OwnRequestPhase::Refused { reason });
            return;
        }

        let ticket = self.send(now, host, PendingRequestKind::Join, request);
        if let Some(attempt) = &mut self.attempt {
            attempt.in_flight = Some(ticket);
        }
    }
}
