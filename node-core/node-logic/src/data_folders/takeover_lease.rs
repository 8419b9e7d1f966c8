//! The standby's side of synchronous replication: its right to take an agent over.
//!
//! The lease exists only in memory, and is counted from the request, so it always ends before the
//! primary believes that it has (Gray and Cheriton, *Leases*, SOSP 1989).

use std::time::Duration;

use covey_types::{
    agent::{Primary, Version},
    ids::NodeId,
    time::{Instant, Now},
    uplink::Witness,
};

use crate::message::{LeaseGrant, LeaseRequest};

/// Takeover lease that this node requests from one primary. Dropping it voids all grants.
#[derive(Debug)]
pub(super) struct TakeoverLease {
    pub(super) primary: NodeId,
    /// See [`LeaseRequest::session`].
    pub(super) session: u64,
    request_at: Instant,
    grant: Option<LeaseGrant>,
}

impl TakeoverLease {
    /// Least time between two requests. Every second sweep of the data service thus sends one.
    const RENEWAL_INTERVAL: Duration = Duration::from_millis(1_500);

    pub(super) fn new(primary: NodeId, session: u64) -> Self {
        Self { primary, session, request_at: Instant::default(), grant: None }
    }

    /// Returns the next request, if one is due.
    pub(super) fn poll_request(&mut self, now: Now, witness: Witness) -> Option<LeaseRequest> {
        // The primary relies on what the request said about the witness.
        let lacks_witness = witness == Witness::None;
        self.grant
            .take_if(|grant| grant.request.lacks_witness && !lacks_witness);
        if now.at < self.request_at {
            return None;
        }

        self.request_at = now.at + Self::RENEWAL_INTERVAL;
        Some(LeaseRequest { session: self.session, at_us: now.at.0, wall: now.wall, lacks_witness })
    }

    pub(super) fn on_grant(&mut self, from: NodeId, grant: LeaseGrant) {
        if from == self.primary && grant.request.session == self.session {
            self.grant = Some(grant);
        }
    }

    /// Returns `true` if the agent may continue from `version` without `primary`.
    pub(super) fn permits(&self, now: Now, primary: &Primary, version: &Version) -> bool {
        let Some(LeaseGrant { request, term, min_version, length_s }) = &self.grant else {
            return false;
        };

        let age = now.at.since(Instant(request.at_us)).max(now.wall.since(request.wall));
        age < Duration::from_secs(*length_s)
            && (primary.node, primary.term) == (self.primary, *term)
            && version.descends_from(min_version)
    }
}
