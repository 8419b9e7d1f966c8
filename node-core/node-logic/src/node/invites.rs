//! Invites as shared values.

use std::sync::Arc;

use covey_types::{certificate::Role, time::Now};

use crate::{
    node::Node,
    records::{InviteId, InviteRecord, SharedKey, SharedValue},
};

impl Node {
    /// Passes the invites to pairing, without those of nodes that are no longer admins: the user of
    /// such a node may still know the secret.
    pub(super) fn update_invites(&mut self, now: Now) {
        let mut invites = self.stored_invites();
        invites.retain(|(_, invite)| self.roster.role(invite.creator) == Some(Role::Admin));
        self.pairing.set_invites(now, invites);
    }

    /// Writes an invite, or deletes it if `invite` is `None`.
    pub(super) fn share_invite(&mut self, now: Now, id: InviteId, invite: Option<InviteRecord>) {
        let value = invite.map(Arc::new).map_or(SharedValue::Deleted, SharedValue::Invite);
        self.gossip.share(now, SharedKey::Invite(id), value, &mut self.out);
    }

    /// Revokes all invites and join keys that this node knows, also those of other admins.
    pub(super) fn revoke_all_invites(&mut self, now: Now) {
        for (id, _) in self.stored_invites() {
            self.share_invite(now, id, None);
        }
    }

    fn stored_invites(&self) -> Vec<(InviteId, InviteRecord)> {
        let keys =
            SharedKey::Invite(InviteId([0; 16]))..=SharedKey::Invite(InviteId([u8::MAX; 16]));
        let invites = self.gossip.shared().range(keys).filter_map(|entry| match entry {
            (SharedKey::Invite(id), SharedValue::Invite(invite)) => Some((*id, **invite)),
            _ => None,
        });
        invites.collect()
    }
}
