//! Choice of the host that a lone node with a join key asks to join.

use std::time::Duration;

use covey_types::{
    ids::NodeId,
    time::{Instant, Now},
};
use rand_chacha::rand_core::Rng as _;

use super::{
    OwnRequestPhase, Pairing, join_attempt::JoinAttempt, nearby::NearbyNode, secret::PairingSecret,
};
use crate::message::{Hello, Refusal, SecretId};

/// Host that this node is about to ask without a user.
#[derive(Clone, Copy, Debug)]
pub(super) struct HostCandidate {
    node: NodeId,
    pub(super) due: Instant,
}

impl Pairing {
    pub(super) fn join_key_id(&self) -> Option<SecretId> {
        self.join_key.as_ref().map(PairingSecret::id)
    }

    /// Returns `true` if this node has observed the lobby long enough to admit nodes with its join
    /// key: without the delay, nodes started together would end in as many clusters as first met.
    pub(super) fn has_settled(&self, at: Instant) -> bool {
        let seen = self.first_sighting.is_none_or(|first| first + Self::SETTLE_TIMEOUT <= at);
        seen && self.started + Self::HOST_SETTLE_TIMEOUT <= at
    }

    /// Returns `true` if a nearby node with the same join key should admit this node, and not the
    /// reverse.
    pub(super) fn defers(&self) -> bool {
        self.preferred_hosts().any(|(_, known)| self.shares_key(&known.hello) && known.may_admit())
    }

    fn shares_key(&self, hello: &Hello) -> bool {
        hello.join_key.is_some() && hello.join_key == self.join_key_id()
    }

    /// Returns the nearby nodes of clusters that take precedence over the cluster of this node.
    fn preferred_hosts(&self) -> impl Iterator<Item = (NodeId, &NearbyNode)> {
        self.nearby.iter().filter(|(_, known)| {
            self.hello.as_ref().is_some_and(|mine| {
                known.hello.cluster != mine.cluster
                    && known.hello.host_precedence() < mine.host_precedence()
            })
        })
    }

    /// Returns the next host with the same join key to ask; `None` if this node asks no host. Of
    /// several that are due at `at`, the node in the cluster with most members comes first, then the
    /// oldest, then the smallest id.
    pub(super) fn candidate(&self, at: Instant) -> Option<HostCandidate> {
        let asking = self.attempt.as_ref().is_some_and(JoinAttempt::is_live);
        let bound = self.has_left || self.new_certificate.is_some();
        if asking || bound || !self.is_alone() {
            return None;
        }
        let settled = self.first_sighting? + Self::SETTLE_TIMEOUT;
        let due = |known: &NearbyNode| known.retry_at.max(settled).max(at);
        self.preferred_hosts()
            .filter(|(_, known)| self.shares_key(&known.hello))
            .min_by_key(|(node, known)| (due(known), known.hello.join_preference(), *node))
            .map(|(node, known)| HostCandidate { node, due: due(known) })
    }

    pub(super) fn start_automatic_join(&mut self, now: Now) {
        let Some(candidate) = self.candidate(now.at).filter(|next| next.due <= now.at) else {
            return;
        };
        let secret = self.join_key.clone();
        // Only a node without a standing, or between two clusters, cannot ask; such a node has no
        // candidate.
        let started = self.start_join_request(now, candidate.node, secret);
        assert!(started.is_ok(), "P3: a node that cannot ask chose whom to ask");
    }

    /// Records the end of a join request, so that this node neither repeats refused requests nor
    /// gives up on a busy host.
    pub(super) fn record_request_end(&mut self, at: Instant, host: NodeId, phase: OwnRequestPhase) {
        let reason = match phase {
            OwnRequestPhase::Refused { reason } => Some(reason),
            OwnRequestPhase::Unreachable | OwnRequestPhase::Sent | OwnRequestPhase::Waiting => None,
        };
        let passing = matches!(
            reason,
            None | Some(
                Refusal::Busy | Refusal::NoRequest | Refusal::CannotAdmit | Refusal::ClusterChanged
            )
        );
        let jitter = Duration::from_millis(self.rng.next_u64() % 1000);
        if let Some(known) = self.nearby.get_mut(host) {
            if passing { known.hold(at, jitter) } else { known.bar(at) }
        }
    }
}
