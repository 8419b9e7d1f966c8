//! Join requests at a host: open requests, remembered refusals, and certificates in delivery.
//!
//! The *host* is the admin that a *joiner* asks for admission. Any stranger on the LAN can ask, so
//! requests are limited and expire. Each request takes one of a few *slots*, which stays occupied
//! for a moment if the request ends early. The `host` module runs the protocol on top of this
//! bookkeeping.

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
    cooldowns: Vec<Cooldown>,
    refusals: BTreeMap<NodeId, RefusedRequest>,
    issued: BTreeMap<NodeId, IssuedCertificate>,
}

/// Slot that stays occupied for a moment after its request has ended early.
#[derive(Debug)]
struct Cooldown {
    /// Address from which the request came.
    source: IpAddr,
    free_at: Instant,
}

/// Join request of a node.
#[derive(Clone, Debug)]
pub(super) struct JoinRequest {
    pub(super) hello: Hello,
    pub(super) host_nonce: Nonce,
    pub(super) stage: RequestStage,
    pub(super) approval: Approval,
    /// Address from which the request came.
    source: IpAddr,
    requested_at: Instant,
    expires: Instant,
    /// Expiry by the wall clock, for display; meaningful once the code is shown.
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

/// Decision that has been made so far. A node is admitted once the users of both sides agree, in
/// either order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Approval {
    /// Neither user has decided.
    Open,
    /// A user of this node accepted the joiner with a role.
    Accepted(Role),
    /// The user of the joiner confirmed the code.
    Confirmed,
}

/// Certificate that this node has issued. It is kept for a while, so that it can be sent again if
/// the response to the joiner is lost.
#[derive(Clone, Debug)]
pub(super) struct IssuedCertificate {
    pub(super) certificate: Certificate,
    /// Details of the invite's use; `None` if a user accepted the node instead.
    pub(super) redemption: Option<Redemption>,
    /// Time at which the certificate is dropped.
    until: Instant,
}

/// Admission by an invite.
#[derive(Clone, Copy, Debug)]
pub(super) struct Redemption {
    /// Nonce of the joiner, which identifies a repeated request.
    pub(super) nonce: Nonce,
    /// Proof, for the joiner, that this node knows the invite.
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

        let request = JoinRequest {
            hello,
            host_nonce,
            stage: RequestStage::Sealed(commitment),
            approval: Approval::Open,
            source,
            requested_at: now.at,
            expires: now.at + Self::REVEAL_TIMEOUT,
            expires_wall: now.wall,
        };
        self.requests.insert(node, request);
        Ok(())
    }

    /// Checks that a node may open a request now, and that a slot is free for it.
    fn check_room(&self, at: Instant, node: NodeId, source: IpAddr) -> Result<(), Refusal> {
        let is_backing_off = self.refusals.get(&node).is_some_and(|refusal| refusal.until > at);
        let is_full = self.requests.len() + self.cooldowns.len() >= Self::CAPACITY;

        // The limit applies per IP address. A limit per node would not help, because an attacker
        // can create any number of node keys.
        let open = self
            .requests
            .values()
            .filter(|request| request.source == source)
            .count();
        let cooling = self
            .cooldowns
            .iter()
            .filter(|cooldown| cooldown.source == source)
            .count();
        let exceeds_share = open + cooling >= Self::MAX_PER_SOURCE;

        if is_backing_off || is_full || exceeds_share {
            Err(Refusal::Busy)
        } else {
            Ok(())
        }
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

    /// Closes a request without a result; returns `false` if the node has no request.
    pub(super) fn close(&mut self, node: NodeId) -> bool {
        let Some(request) = self.requests.remove(&node) else {
            return false;
        };

        let free_at = request.requested_at + Self::SLOT_COOLDOWN;
        self.cooldowns.push(Cooldown { source: request.source, free_at });
        true
    }

    /// Refuses a request; the back-off before the next request doubles with every refusal.
    pub(super) fn refuse(&mut self, at: Instant, node: NodeId, reason: Refusal) {
        self.close(node);

        let earlier_refusals = self.refusal_count(node);
        // Six doublings already exceed the maximum, and the cap keeps the shift from overflowing.
        let factor = 1 << earlier_refusals.min(6);
        let back_off = Self::MIN_BACK_OFF.saturating_mul(factor).min(Self::MAX_BACK_OFF);

        // The refusal outlives its back-off, so that the next refusal can double it.
        let until = at + back_off;
        let expires = until + Self::MAX_BACK_OFF;
        let count = earlier_refusals.saturating_add(1);
        self.add_refusal(node, RefusedRequest { reason, count, until, expires });
    }

    fn refusal_count(&self, node: NodeId) -> u32 {
        self.refusals.get(&node).map_or(0, |refusal| refusal.count)
    }

    fn add_refusal(&mut self, node: NodeId, refusal: RefusedRequest) {
        self.refusals.insert(node, refusal);
        if self.refusals.len() <= Self::REFUSALS_CAPACITY {
            return;
        }

        let earliest = self.refusals.iter().min_by_key(|(_, refusal)| refusal.until);
        if let Some((&evicted, _)) = earliest {
            self.refusals.remove(&evicted);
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
        self.issued
            .insert(node, IssuedCertificate { certificate, redemption, until });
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
        self.refusals
            .get(&node)
            .map_or(Refusal::NoRequest, |refusal| refusal.reason)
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

            // The expiry is remembered so that the joiner learns of it, but it causes no back-off.
            let refusal = RefusedRequest {
                reason: Refusal::Expired,
                count: self.refusal_count(node),
                until: at,
                expires: at + Self::MAX_BACK_OFF,
            };
            self.add_refusal(node, refusal);
        }

        self.cooldowns.retain(|cooldown| cooldown.free_at > at);
        self.refusals.retain(|_, refusal| refusal.expires > at);
        self.issued.retain(|_, issued| issued.until > at);
    }

    pub(super) fn next_timeout(&self) -> Option<Instant> {
        let requests = self.requests.values().map(|request| request.expires);
        let refusals = self.refusals.values().map(|refusal| refusal.expires);
        let issued = self.issued.values().map(|issued| issued.until);
        let cooldowns = self.cooldowns.iter().map(|cooldown| cooldown.free_at);

        requests.chain(refusals).chain(issued).chain(cooldowns).min()
    }

    /// Returns the requests whose codes are shown to users.
    pub(super) fn view(&self) -> Vec<RequestView> {
        let mut views = Vec::new();
        for (node, request) in &self.requests {
            let RequestStage::Shown(_, code) = &request.stage else {
                continue;
            };

            views.push(RequestView {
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
            });
        }

        views
    }
}

/// Returns the wall-clock time `span` after `wall`.
pub(super) fn later(wall: Wall, span: Duration) -> Wall {
    Wall(wall.0.saturating_add(span.saturating_millis()))
}
