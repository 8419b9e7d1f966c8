//! Join requests at a host: open requests, remembered refusals, and certificates in delivery.

use std::{collections::BTreeMap, net::IpAddr, time::Duration};

use covey_types::{
    DurationExt as _,
    certificate::{Certificate, Role},
    ids::NodeId,
    node_summary::{RequestProgress, RequestView},
    time::{Instant, Now, Wall},
};

use super::{Pairing, PairingCode};
use crate::message::{Commitment, Hello, HostProof, Nonce, Refusal};

/// State of the join requests at a host.
#[derive(Debug, Default)]
pub(super) struct JoinRequests {
    requests: BTreeMap<NodeId, JoinRequest>,
    /// Slots of requests that ended early: the source address, and the time at which the slot
    /// becomes free.
    cooldowns: Vec<(IpAddr, Instant)>,
    refusals: BTreeMap<NodeId, RefusedRequest>,
    issued: BTreeMap<NodeId, IssuedCertificate>,
}

/// Join request of a node.
#[derive(Clone, Debug)]
pub(super) struct JoinRequest {
    pub(super) hello: Hello,
    pub(super) host_nonce: Nonce,
    pub(super) stage: RequestStage,
    pub(super) approval: Approval,
    source: IpAddr,
    requested_at: Instant,
    expires: Instant,
    expires_wall: Wall,
}

/// Stage of a join request.
#[derive(Clone, Debug)]
pub(super) enum RequestStage {
    /// The joiner committed to a nonce.
    Sealed(Commitment),
    /// The joiner revealed its nonce, and the code is shown to users.
    Shown(Nonce, PairingCode),
}

/// First of the two decisions that admit a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Approval {
    Open,
    /// A user of this node accepted the joiner with a role.
    Accepted(Role),
    /// The user of the joiner confirmed the code.
    Confirmed,
}

/// Certificate issued by this node, kept until its delivery is certain.
#[derive(Clone, Debug)]
pub(super) struct IssuedCertificate {
    pub(super) certificate: Certificate,
    /// `None` if a user accepted the node.
    pub(super) redemption: Option<Redemption>,
    /// Time at which the certificate is dropped.
    until: Instant,
}

/// Admission by an invite.
#[derive(Clone, Copy, Debug)]
pub(super) struct Redemption {
    /// Nonce of the joiner, which identifies a repeated request.
    pub(super) nonce: Nonce,
    /// Proof of this node.
    pub(super) proof: HostProof,
}

/// Latest refusal of a node.
#[derive(Clone, Copy, Debug)]
struct RefusedRequest {
    reason: Refusal,
    /// Number of refusals so far, which determines the back-off.
    count: u32,
    /// End of the back-off.
    until: Instant,
    /// Time at which the refusal is forgotten.
    expires: Instant,
}

impl JoinRequests {
    /// Maximum number of open requests.
    ///
    /// The number is more than a user would review at once, and small enough that an attacker
    /// cannot find a matching code by opening and abandoning requests; see [`Self::SLOT_COOLDOWN`].
    pub(super) const CAPACITY: usize = 16;
    /// Maximum number of slots per source address: one request, and its repetition.
    const MAX_PER_SOURCE: usize = 2;
    /// Time for which a request that ended early occupies its slot. With 16 slots, 192 attempts are
    /// possible in the two minutes for which a code is shown, against 2^52 codes.
    const SLOT_COOLDOWN: Duration = Duration::from_secs(10);
    /// Timeout for the joiner's nonce, which follows the commitment at once.
    const REVEAL_TIMEOUT: Duration = Duration::from_secs(10);
    const MIN_BACK_OFF: Duration = Duration::from_mins(1);
    const MAX_BACK_OFF: Duration = Duration::from_hours(1);
    /// Maximum number of remembered refusals; beyond, the refusal with the earliest end is dropped.
    const REFUSALS_CAPACITY: usize = 256;

    /// Opens a request, in place of an earlier request of the same node.
    pub(super) fn open(
        &mut self,
        now: Now,
        node: NodeId,
        source: IpAddr,
        hello: Hello,
        commitment: Commitment,
        host_nonce: Nonce,
    ) -> Result<(), Refusal> {
        self.check_room(now.at, node, source)?;
        self.close(node);
        self.issued.remove(&node);
        let expires = now.at + Self::REVEAL_TIMEOUT;
        let requested_at = now.at;
        let expires_wall = now.wall;
        let stage = RequestStage::Sealed(commitment);
        let request = JoinRequest {
            hello,
            host_nonce,
            stage,
            approval: Approval::Open,
            source,
            requested_at,
            expires,
            expires_wall,
        };
        self.requests.insert(node, request);
        Ok(())
    }

    fn check_room(&self, at: Instant, node: NodeId, source: IpAddr) -> Result<(), Refusal> {
        let is_backing_off = self.refusals.get(&node).is_some_and(|refusal| refusal.until > at);
        let is_full = self.requests.len() + self.cooldowns.len() >= Self::CAPACITY;
        let open = self.requests.values().filter(|request| request.source == source).count();
        let cooling = self.cooldowns.iter().filter(|(address, _)| *address == source).count();
        let exceeds_share = open + cooling >= Self::MAX_PER_SOURCE;
        if is_backing_off || is_full || exceeds_share { Err(Refusal::Busy) } else { Ok(()) }
    }

    pub(super) fn request(&self, node: NodeId) -> Option<&JoinRequest> {
        self.requests.get(&node)
    }

    /// Shows the code of a request to users for two minutes.
    pub(super) fn show(&mut self, now: Now, node: NodeId, nonce: Nonce, code: PairingCode) {
        if let Some(request) = self.requests.get_mut(&node) {
            request.stage = RequestStage::Shown(nonce, code);
            request.expires = now.at + Pairing::REQUEST_TIMEOUT;
            request.expires_wall = later(now.wall, Pairing::REQUEST_TIMEOUT);
        }
    }

    pub(super) fn approve(&mut self, node: NodeId, approval: Approval) {
        if let Some(request) = self.requests.get_mut(&node) {
            request.approval = approval;
        }
    }

    /// Closes a request without a result.
    pub(super) fn close(&mut self, node: NodeId) -> bool {
        let request = self.requests.remove(&node);
        self.cooldowns.extend(
            request
                .iter()
                .map(|request| (request.source, request.requested_at + Self::SLOT_COOLDOWN)),
        );
        request.is_some()
    }

    /// Refuses a request; the back-off before the next request doubles with every refusal.
    pub(super) fn refuse(&mut self, at: Instant, node: NodeId, reason: Refusal) {
        self.close(node);
        let count = self.refusals.get(&node).map_or(0, |refusal| refusal.count);
        let back_off = Self::MIN_BACK_OFF.saturating_mul(1 << count.min(6)).min(Self::MAX_BACK_OFF);
        let until = at + back_off;
        let count = count.saturating_add(1);
        let expires = until + Self::MAX_BACK_OFF;
        self.add_refusal(node, RefusedRequest { reason, count, until, expires });
    }

    fn add_refusal(&mut self, node: NodeId, refusal: RefusedRequest) {
        self.refusals.insert(node, refusal);
        if self.refusals.len() > Self::REFUSALS_CAPACITY {
            let earliest_refusal = self.refusals.iter().min_by_key(|(_, refusal)| refusal.until);
            if let Some(node) = earliest_refusal.map(|(node, _)| *node) {
                self.refusals.remove(&node);
            }
        }
    }

    /// Completes a request with a certificate; its slot is free at once.
    pub(super) fn issue(
        &mut self,
        at: Instant,
        node: NodeId,
        certificate: Certificate,
        redemption: Option<Redemption>,
    ) {
        self.requests.remove(&node);
        self.refusals.remove(&node);
        let until = at + Pairing::REQUEST_TIMEOUT;
        self.issued.insert(node, IssuedCertificate { certificate, redemption, until });
    }

    pub(super) fn issued(&self, node: NodeId) -> Option<&IssuedCertificate> {
        self.issued.get(&node)
    }

    /// Returns `true` if a node was admitted within the last two minutes.
    pub(super) fn admitted_recently(&self) -> bool {
        !self.issued.is_empty()
    }

    /// Returns the reason for the end of a node's last request.
    pub(super) fn refusal(&self, node: NodeId) -> Refusal {
        self.refusals.get(&node).map_or(Refusal::NoRequest, |refusal| refusal.reason)
    }

    /// Closes all requests: this node joins a different cluster.
    pub(super) fn clear(&mut self) {
        let nodes: Vec<NodeId> = self.requests.keys().copied().collect();
        for node in nodes {
            self.close(node);
        }
        self.issued.clear();
    }

    /// Removes expired entries.
    pub(super) fn sweep(&mut self, at: Instant) {
        let expired_nodes: Vec<NodeId> = self
            .requests
            .iter()
            .filter(|(_, request)| request.expires <= at)
            .map(|(node, _)| *node)
            .collect();
        for node in expired_nodes {
            self.close(node);
            let count = self.refusals.get(&node).map_or(0, |refusal| refusal.count);
            let reason = Refusal::Expired;
            let expires = at + Self::MAX_BACK_OFF;
            self.add_refusal(node, RefusedRequest { reason, count, until: at, expires });
        }
        self.cooldowns.retain(|(_, free_at)| *free_at > at);
        self.refusals.retain(|_, refusal| refusal.expires > at);
        self.issued.retain(|_, issued| issued.until > at);
    }

    pub(super) fn next_timeout(&self) -> Option<Instant> {
        let requests = self.requests.values().map(|request| request.expires);
        let refusals = self.refusals.values().map(|refusal| refusal.expires);
        let issued = self.issued.values().map(|issued| issued.until);
        let cooldowns = self.cooldowns.iter().map(|(_, free_at)| *free_at);
        requests.chain(refusals).chain(issued).chain(cooldowns).min()
    }

    pub(super) fn view(&self) -> Vec<RequestView> {
        self.requests
            .iter()
            .filter_map(|(node, request)| match &request.stage {
                RequestStage::Shown(_, code) => Some(RequestView {
                    node: *node,
                    name: request.hello.name.clone(),
                    os: request.hello.os.clone(),
                    digits: code.digits.clone(),
                    words: code.words.clone(),
                    expires: request.expires_wall,
                    host: None,
                    progress: match request.approval {
                        Approval::Open => RequestProgress::Open,
                        Approval::Accepted(_) => RequestProgress::Accepted,
                        Approval::Confirmed => RequestProgress::Confirmed,
                    },
                }),
                RequestStage::Sealed(_) => None,
            })
            .collect()
    }
}

/// Returns the wall-clock time `span` after `wall`.
pub(super) fn later(wall: Wall, span: Duration) -> Wall {
    Wall(wall.0.saturating_add(span.saturating_millis()))
}
