//! Choice of the host that a lone node with a join key asks to join.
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
    /// Returns the next node to ask among those that claim the cluster of the join key; `None` if
    /// this node asks no host.
    ///
    /// Among the nodes that are due at `at`, admins come first, since the remaining members only
    /// refer to them. Then comes the node with the fewest failures.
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
        let Some(candidate) = self.candidate(now.at) else { return };
        if candidate.due > now.at {
            return;
        }

        // A request fails only on a node that has no identity yet or is changing its cluster, and
        // such a node has no candidate.
        let result = self.start_join_request(now, candidate.node, self.join_key);
        assert!(result.is_ok(), "P3: a node that cannot send a join request selected a host");
    }

    /// Records a failed join request. No refusal is final, because an admin may lack a new key for
    /// a moment.
    pub(super) fn record_request_end(&mut self, at: Instant, host: NodeId) {
        let jitter = Duration::from_millis(self.rng.next_u64() % 1000);
        if let Some(neighbour) = self.nearby.get_mut(host) {
            neighbour.back_off(at, jitter);
        }
    }
}
