//! Valid invites of the cluster.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    ids::hex,
    time::{Instant, Now},
};

use super::InviteView;
use crate::records::{InviteId, InviteRecord};

/// Valid invites: a copy of the shared values.
#[derive(Debug, Default)]
pub(super) struct Invites {
    /// Each invite, with the time at which to remove it from the list.
    invites: BTreeMap<InviteId, (InviteRecord, Instant)>,
}

impl Invites {
    const CAPACITY: usize = 32;
    /// Maximum time to live, which limits the harm of a forgotten copy.
    pub(super) const MAX_TTL: Duration = Duration::from_hours(24 * 30);

    pub(super) fn is_full(&self) -> bool {
        self.invites.len() >= Self::CAPACITY
    }

    /// Adds an invite, unless it has expired.
    pub(super) fn add(&mut self, now: Now, id: InviteId, invite: InviteRecord) {
        let ttl = Duration::from_millis(invite.expires.0.saturating_sub(now.wall.0));
        if !ttl.is_zero() {
            self.invites.insert(id, (invite, now.at + ttl.min(Self::MAX_TTL)));
        }
    }

    pub(super) fn get(&self, id: InviteId) -> Option<InviteRecord> {
        self.invites.get(&id).map(|(invite, _)| *invite)
    }

    pub(super) fn remove(&mut self, id: InviteId) {
        self.invites.remove(&id);
    }

    pub(super) fn clear(&mut self) {
        self.invites.clear();
    }

    /// Removes expired invites. Both clocks count, because the monotonic clock may stop in sleep.
    pub(super) fn sweep(&mut self, now: Now) {
        self.invites.retain(|_, (invite, until)| *until > now.at && invite.expires > now.wall);
    }

    pub(super) fn next_timeout(&self) -> Option<Instant> {
        self.invites.values().map(|(_, until)| *until).min()
    }

    pub(super) fn view(&self) -> Vec<InviteView> {
        self.invites
            .iter()
            .map(|(id, (invite, _))| InviteView {
                id: hex(&id.0),
                role: invite.role,
                expires: invite.expires,
                reusable: invite.reusable,
            })
            .collect()
    }
}
