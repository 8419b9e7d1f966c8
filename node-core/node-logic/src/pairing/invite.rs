//! Valid invites of the cluster.
//!
//! Invites are shared values, but pairing has no access to those. The node therefore copies the
//! valid invites into this list, against which a host checks the proofs of joining nodes.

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
    invites: BTreeMap<InviteId, ListedInvite>,
}

#[derive(Debug)]
struct ListedInvite {
    record: InviteRecord,
    /// Time at which the invite is removed from the list.
    until: Instant,
}

impl Invites {
    const CAPACITY: usize = 32;
    /// Maximum lifetime of an invite, which limits the harm if someone finds a forgotten one.
    pub(super) const MAX_TTL: Duration = Duration::from_hours(24 * 30);

    pub(super) fn is_full(&self) -> bool {
        self.invites.len() >= Self::CAPACITY
    }

    /// Adds an invite, unless it has expired.
    pub(super) fn add(&mut self, now: Now, id: InviteId, invite: InviteRecord) {
        let ttl = Duration::from_millis(invite.expires.0.saturating_sub(now.wall.0));
        if ttl.is_zero() {
            return;
        }

        let until = now.at + ttl.min(Self::MAX_TTL);
        self.invites.insert(id, ListedInvite { record: invite, until });
    }

    pub(super) fn get(&self, id: InviteId) -> Option<InviteRecord> {
        self.invites.get(&id).map(|invite| invite.record)
    }

    pub(super) fn remove(&mut self, id: InviteId) {
        self.invites.remove(&id);
    }

    pub(super) fn clear(&mut self) {
        self.invites.clear();
    }

    /// Removes expired invites. Both clocks count, because the monotonic clock may stop in sleep.
    pub(super) fn sweep(&mut self, now: Now) {
        self.invites
            .retain(|_, invite| invite.until > now.at && invite.record.expires > now.wall);
    }

    pub(super) fn next_timeout(&self) -> Option<Instant> {
        self.invites.values().map(|invite| invite.until).min()
    }

    pub(super) fn view(&self) -> Vec<InviteView> {
        self.invites
            .iter()
            .map(|(id, invite)| InviteView {
                id: hex(&id.0),
                role: invite.record.role,
                expires: invite.record.expires,
                reusable: invite.record.reusable,
            })
            .collect()
    }
}
