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
    /// key.
    ///
    /// Without the delay, nodes that start together would pair with the first node that they meet,
    /// and end in several clusters.
    pub(super) fn has_settled(&self, at: Instant) -> bool {
        let has_observed = self
            .first_sighting
            .is_none_or(|first_sighting| first_sighting + Self::SETTLE_TIMEOUT <= at);
        has_observed && self.started + Self::HOST_SETTLE_TIMEOUT <= at
    }

    /// Returns `true` if a nearby node with the same join key should admit this node, and not the
    /// reverse.
    pub(super) fn has_better_host(&self) -> bool {
        self.preferred_hosts()
            .any(|(_, neighbour)| self.shares_key(&neighbour.hello) && neighbour.may_admit())
    }

    fn shares_key(&self, hello: &Hello) -> bool {
        hello.join_key.is_some() && hello.join_key == self.join_key_id()
    }

    /// Returns the nearby nodes of clusters that take precedence over the cluster of this node.
    fn preferred_hosts(&self) -> impl Iterator<Item = (NodeId, &NearbyNode)> {
        self.nearby.iter().filter(|(_, neighbour)| {
            self.hello.as_ref().is_some_and(|own_hello| {
                neighbour.hello.cluster != own_hello.cluster
                    && neighbour.hello.host_precedence() < own_hello.host_precedence()
            })
        })
    }

    /// Returns the next host with the same join key to ask; `None` if this node asks no host.
    ///
    /// Among several hosts that are due at `at`, the one in the cluster with most members comes
    /// first, then the oldest cluster, then the smallest id.
    pub(super) fn candidate(&self, at: Instant) -> Option<HostCandidate> {
        let is_asking = self.attempt.as_ref().is_some_and(JoinAttempt::is_live);
        let must_not_join = self.has_left || self.new_certificate.is_some();
        if is_asking || must_not_join || !self.is_alone() {
            return None;
        }
        let settled_at = self.first_sighting? + Self::SETTLE_TIMEOUT;
        let due_time = |neighbour: &NearbyNode| neighbour.retry_at.max(settled_at).max(at);
        self.preferred_hosts()
            .filter(|(_, neighbour)| self.shares_key(&neighbour.hello))
            .min_by_key(|(node, neighbour)| {
                (due_time(neighbour), neighbour.hello.join_preference(), *node)
            })
            .map(|(node, neighbour)| HostCandidate { node, due: due_time(neighbour) })
    }

    pub(super) fn start_automatic_join(&mut self, now: Now) {
        let Some(candidate) = self.candidate(now.at).filter(|host| host.due <= now.at) else {
            return;
        };
        let secret = self.join_key.clone();
        // A request fails only on a node that has no identity yet or is changing its cluster, and
        // such a node has no candidate.
        let result = self.start_join_request(now, candidate.node, secret);
        assert!(result.is_ok(), "P3: a node that cannot send a join request selected a host");
    }

    /// Records the end of a join request, so that this node neither repeats refused requests nor
    /// gives up on a busy host.
    pub(super) fn record_request_end(&mut self, at: Instant, host: NodeId, phase: OwnRequestPhase) {
        let reason = match phase {
            OwnRequestPhase::Refused { reason } => Some(reason),
            OwnRequestPhase::Unreachable | OwnRequestPhase::Sent | OwnRequestPhase::Waiting => None,
        };
        let is_transient = matches!(
            reason,
            None | Some(
                Refusal::Busy | Refusal::NoRequest | Refusal::CannotAdmit | Refusal::ClusterChanged
            )
        );
        let jitter = Duration::from_millis(self.rng.next_u64() % 1000);
        if let Some(neighbour) = self.nearby.get_mut(host) {
            if is_transient { neighbour.back_off(at, jitter) } else { neighbour.back_off_long(at) }
        }
    }
}
