//! Publication of this node's view of its peers.

use std::{sync::Arc, time::Duration};

use covey_types::{
    ids::NodeId,
    time::{Instant, Now},
};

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
    /// Minimum interval of publications: views are for display, and no decision depends on them.
    const MIN_SEND_INTERVAL: Duration = Duration::from_millis(1_000);

    /// Returns the members that this node does not consider alive, except those that still have
    /// time to connect.
    #[must_use]
    pub fn views(&self, now: Now) -> MemberViews {
        let view_unless_alive = |node: &NodeId| {
            let state = self.reported(now, *node);
            (!matches!(state, PeerState::Alive | PeerState::Unseen)).then_some((*node, state))
        };
        self.peers.keys().filter_map(view_unless_alive).collect()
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
        let value = (!views.is_empty()).then(|| NodeRecord::Views(Arc::new(views.clone())));
        self.published = PublishedViews { views, at: now.at };
        out.publish_record(NodeRecordKey::Views, value);
    }
}
