//! Publication of this node's view of its peers.
//!
//! Each node judges liveness by itself, so members can disagree, as in a partial partition. A node
//! publishes the peers that it does not consider alive, so that people can see who reaches whom.

use std::{sync::Arc, time::Duration};

use covey_types::time::{Instant, Now};

use crate::{
    membership::Membership,
    outbox::Outbox,
    records::{MemberViews, NodeRecord, NodeRecordKey, PeerState},
};

/// Latest published views, with the time.
#[derive(Debug, Default)]
pub(super) struct PublishedViews {
    views: MemberViews,
    at: Instant,
}

impl Membership {
    /// Minimum interval of publications. A member is declared down only after several seconds.
    const MIN_SEND_INTERVAL: Duration = Duration::from_millis(1_000);

    /// Returns the members that this node does not consider alive, except those that still have
    /// time to connect.
    #[must_use]
    pub fn views(&self, now: Now) -> MemberViews {
        self.peers
            .keys()
            .map(|&node| (node, self.reported(now, node)))
            .filter(|(_, state)| !matches!(state, PeerState::Alive | PeerState::Unseen))
            .collect()
    }

    /// Publishes the views of this node, if changed.
    pub(super) fn publish_views(&mut self, now: Now, out: &mut Outbox) {
        if now.at.since(self.published.at) < Self::MIN_SEND_INTERVAL || !self.may_accuse() {
            return;
        }

        let views = self.views(now);
        if views == self.published.views {
            return;
        }

        // A node that reaches all its peers withdraws the record.
        let value = if views.is_empty() {
            None
        } else {
            Some(NodeRecord::Views(Arc::new(views.clone())))
        };
        self.published = PublishedViews { views, at: now.at };
        out.publish_record(NodeRecordKey::Views, value);
    }
}
