//! Invites as shared values.
//!
//! An invite admits a node that knows its secret. Invites spread by gossip, so that every admin
//! knows them. This module writes them, and passes them to the pairing service.

use std::sync::Arc;

use covey_types::{certificate::Role, time::Now};

use crate::{
    node::Node,
    records::{InviteId, InviteRecord, SharedKey, SharedValue},
};

impl Node {
    /// Passes the invites to pairing. An invite whose creator is no longer an admin is left out,
    /// because the user of that node may still know the secret.
    pub(super) fn update_invites(&mut self, now: Now) {
        let mut invites = self.stored_invites();
        invites.retain(|(_, invite)| self.roster.role(invite.creator) == Some(Role::Admin));
        self.pairing.set_invites(now, invites);
    }

    /// Writes an invite, or deletes it if `invite` is `None`.
    pub(super) fn share_invite(&mut self, now: Now, id: InviteId, invite: Option<InviteRecord>) {
        let value = match invite {
            Some(invite) => SharedValue::Invite(Arc::new(invite)),
            None => SharedValue::Deleted,
        };
        self.gossip.share(now, SharedKey::Invite(id), value, &mut self.out);
    }

    /// Revokes all invites and join keys that this node knows, also those of other admins.
    pub(super) fn revoke_all_invites(&mut self, now: Now) {
        for (id, _) in self.stored_invites() {
            self.share_invite(now, id, None);
        }
    }

    fn stored_invites(&self) -> Vec<(InviteId, InviteRecord)> {
        // Keys are sorted, so the range from the lowest to the highest id contains all invites.
        let first = SharedKey::Invite(InviteId([0; 16]));
        let last = SharedKey::Invite(InviteId([u8::MAX; 16]));

        let mut invites = Vec::new();
        for entry in self.gossip.shared().range(first..=last) {
            if let (SharedKey::Invite(id), SharedValue::Invite(invite)) = entry {
                invites.push((*id, **invite));
            }
        }
        invites
    }
}
