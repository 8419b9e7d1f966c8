//! Choice of the *host*: the member that a node with a join key asks for admission.
//!
//! A *join key* is a reusable invite, with which a node joins without any user. The node asks one
//! nearby member of the key's cluster after another, and backs off from each that fails.

use std::time::Duration;

use covey_types::{
    ids::NodeId,
    time::{Instant, Now},
};
use rand_chacha::rand_core::Rng as _;

use super::{Pairing, join_attempt::JoinAttempt};

/// Host that this node is about to ask without a user.
#[derive(Clone, Copy, Debug)]
pub(super) struct HostCandidate {
    node: NodeId,
    /// Earliest time of the request.
    pub(super) due: Instant,
}

impl Pairing {
    /// Returns the next node to ask among the nearby nodes that announce the join key's cluster;
    /// `None` if there is none, or if this node is not looking for a host now.
    ///
    /// Among the nodes that may be asked at `at`, admins come first, because other members can only
    /// refer the joiner to an admin. After that, the node with the fewest failures is preferred.
    pub(super) fn candidate(&self, at: Instant) -> Option<HostCandidate> {
        let cluster = self.join_key?.cluster;
        let is_asking = self.attempt.as_ref().is_some_and(JoinAttempt::is_live);
        if is_asking || self.new_certificate.is_some() || !self.is_alone() {
            return None;
        }

        let (node, neighbour) = self
            .nearby
            .iter()
            .filter(|(_, neighbour)| neighbour.hello.cluster == cluster)
            .min_by_key(|(node, neighbour)| {
                let due = neighbour.retry_at.max(at);
                let only_refers = !neighbour.hello.admits;
                (due, only_refers, neighbour.failures, *node)
            })?;

        Some(HostCandidate { node, due: neighbour.retry_at.max(at) })
    }

    /// Starts a join request with the join key, if a host is due.
    pub(super) fn start_automatic_join(&mut self, now: Now) {
        let Some(candidate) = self.candidate(now.at) else {
            return;
        };
        if candidate.due > now.at {
            return;
        }

        // A request fails only on a node that has no identity yet or is changing its cluster, and
        // such a node has no candidate.
        let result = self.start_join_request(now, candidate.node, self.join_key);
        assert!(result.is_ok(), "P3: a node that cannot send a join request selected a host");
    }

    /// Delays the next request to a host after a failure. The host is never given up, because a new
    /// join key may simply not have reached it yet.
    pub(super) fn record_request_end(&mut self, at: Instant, host: NodeId) {
        let jitter = Duration::from_millis(self.rng.next_u64() % 1000);
        if let Some(neighbour) = self.nearby.get_mut(host) {
            neighbour.back_off(at, jitter);
        }
    }
}
